//! Classes of values, as a union-find structure. The fields of a class are classes too, and are merged with it.

use super::reached;
use std::collections::{BTreeMap, BTreeSet};
use suki_subset::code::Code;

/// The field for the items of a collection, an iterator or an `Option`. Those of a map are pairs.
pub const ITEM: &str = "[item]";
/// The field for the argument of a lookup.
pub const KEY: &str = "[key]";
/// The field for the result of a lookup.
pub const VALUE: &str = "[value]";
/// The field for the values that decide the order of the items.
pub const ORDER: &str = "[order]";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Class(usize);

impl Class {
    pub fn index(self) -> usize {
        self.0
    }
}

/// A property of some value of a class.
#[derive(Clone, Copy)]
pub enum Mark {
    /// It is a constant, or an operand or result of arithmetic.
    Computed,
    /// It is compared by order.
    Ordered,
    /// Code that the analysis cannot read has access to it.
    Opaque,
    /// It comes from a counter or a source of IDs.
    Numbered,
    /// It identifies a member of a cluster.
    Member,
    /// It is a collection for which the relation between [`ITEM`], [`KEY`] and [`VALUE`] is known.
    Collection,
}

struct Data {
    parent: Class,
    size: usize,
    fields: BTreeMap<String, Class>,
    marks: u8,
    type_name: Option<String>,
}

#[derive(Default)]
pub struct Classes(Vec<Data>);

impl Classes {
    pub fn fresh(&mut self) -> Class {
        let parent = Class(self.0.len());
        self.0.push(Data { parent, size: 1, fields: BTreeMap::new(), marks: 0, type_name: None });
        parent
    }

    pub fn marked(&mut self, mark: Mark) -> Class {
        let class = self.fresh();
        self.mark(class, mark)
    }

    pub fn named(&mut self, type_name: &str) -> Class {
        let class = self.fresh();
        self.0[class.0].type_name = Some(type_name.into());
        class
    }

    pub fn record(&mut self, fields: &[(&str, Class)]) -> Class {
        let class = self.fresh();
        self.0[class.0].fields = fields.iter().map(|(name, field)| (name.to_string(), *field)).collect();
        class
    }

    pub fn tuple(&mut self, components: &[Class]) -> Class {
        let class = self.fresh();
        self.0[class.0].fields = components.iter().enumerate().map(|(at, field)| (at.to_string(), *field)).collect();
        class
    }

    /// Creates an iterator, an `Option`, or a collection of unknown kind.
    pub fn items(&mut self, item: Class) -> Class {
        self.record(&[(ITEM, item)])
    }

    /// Creates an iterator over the items of `inner`, in the order of the values of `order`.
    pub fn items_of(&mut self, inner: Class, order: Class) -> Class {
        let item = self.field(inner, ITEM);
        self.record(&[(ITEM, item), (ORDER, order)])
    }

    pub fn list(&mut self, item: Class) -> Class {
        let class = self.record(&[(ITEM, item), (VALUE, item)]);
        self.mark(class, Mark::Collection)
    }

    /// Creates a map, or a set if it has no `value`.
    pub fn table(&mut self, key: Class, value: Option<Class>) -> Class {
        let item = value.map_or(key, |value| self.tuple(&[key, value]));
        let class = self.record(&[(ITEM, item), (KEY, key), (ORDER, key), (VALUE, value.unwrap_or(key))]);
        self.mark(class, Mark::Collection)
    }

    pub fn find(&self, mut class: Class) -> Class {
        while self.0[class.0].parent != class {
            class = self.0[class.0].parent;
        }
        class
    }

    fn data(&self, class: Class) -> &Data {
        &self.0[self.find(class).0]
    }

    pub fn are_same(&self, one: Class, other: Class) -> bool {
        self.find(one) == self.find(other)
    }

    /// Merges two classes, and returns the result.
    pub fn merge(&mut self, one: Class, other: Class) -> Class {
        let mut open = vec![[one, other]];
        while let Some(pair) = open.pop() {
            let mut pair = pair.map(|class| self.find(class));
            pair.sort_by_key(|class| self.0[class.0].size);
            let [small, large] = pair;
            if small == large {
                continue;
            }
            let link = Data { parent: large, size: 0, fields: BTreeMap::new(), marks: 0, type_name: None };
            let (small, large) = (std::mem::replace(&mut self.0[small.0], link), &mut self.0[large.0]);
            large.size += small.size;
            large.marks |= small.marks;
            large.type_name = large.type_name.take().or(small.type_name);
            open.extend(
                small.fields.into_iter().map(|(name, field)| [*large.fields.entry(name).or_insert(field), field]),
            );
        }
        one
    }

    /// Returns the class of a field, which it creates if necessary.
    pub fn field(&mut self, class: Class, name: &str) -> Class {
        self.known_field(class, name).unwrap_or_else(|| {
            let (field, class) = (self.fresh(), self.find(class));
            self.0[class.0].fields.insert(name.into(), field);
            field
        })
    }

    /// Merges a field of `class` with `value`, and returns the result.
    pub fn store(&mut self, class: Class, name: &str, value: Class) -> Class {
        let field = self.field(class, name);
        self.merge(field, value)
    }

    pub fn known_field(&self, class: Class, name: &str) -> Option<Class> {
        self.data(class).fields.get(name).map(|field| self.find(*field))
    }

    pub fn fields(&self, class: Class) -> Vec<Class> {
        self.data(class).fields.values().map(|field| self.find(*field)).collect()
    }

    /// Returns a class and its fields at any depth.
    pub fn contents(&self, class: Class) -> BTreeSet<Class> {
        reached([self.find(class)], |class| self.fields(class))
    }

    pub fn type_name(&self, class: Class) -> Option<&str> {
        self.data(class).type_name.as_deref()
    }

    pub fn mark(&mut self, class: Class, mark: Mark) -> Class {
        let class = self.find(class);
        self.0[class.0].marks |= 1 << mark as u8;
        class
    }

    pub fn has(&self, class: Class, mark: Mark) -> bool {
        self.data(class).marks & (1 << mark as u8) != 0
    }

    pub fn all(&self) -> impl Iterator<Item = Class> {
        (0..self.0.len()).map(Class).filter(|class| self.0[class.0].parent == *class)
    }

    /// Passes the marks of compound values on to their fields. No class may be merged afterwards.
    pub fn finish(&mut self, code: &Code) {
        let is_opaque = |class: &Class| {
            let is_looked_up = self.known_field(*class, KEY).is_some();
            self.has(*class, Mark::Opaque) || is_looked_up && !self.has(*class, Mark::Collection)
        };
        let opaque = reached(self.all().filter(is_opaque), |class| self.fields(class));
        let ordered = reached(self.all().filter(|it| self.has(*it, Mark::Ordered)), |it| self.ranking_fields(it, code));
        opaque.into_iter().for_each(|class| _ = self.mark(class, Mark::Opaque));
        ordered.into_iter().for_each(|class| _ = self.mark(class, Mark::Ordered));
    }

    /// Lists the fields whose order matters if values of `class` are compared.
    ///
    /// In a timestamp such as `(time, writer, operation)`, the member's ID already breaks ties arbitrarily, and so do the fields after it.
    fn ranking_fields(&self, class: Class, code: &Code) -> Vec<Class> {
        let mut fields: Vec<Class> = match self.type_name(class).map(|name| code.constructors(name)) {
            Some([(name, fields)]) if !name.contains("::") => {
                fields.iter().filter_map(|(name, _)| self.known_field(class, name)).collect()
            }
            _ if self.known_field(class, "0").is_some() => self.fields(class),
            _ => return self.fields(class),
        };
        if let Some(member) = (1..fields.len()).find(|at| self.has(fields[*at], Mark::Member)) {
            fields.truncate(member);
        }
        fields
    }
}
