//! Type inference within one clause, by unification. An integer literal can have any numeric type, and is a `number` by default.

use crate::syntax::{Program, Type};
use petgraph::unionfind::UnionFind;

/// A type variable.
pub type Slot = usize;

/// A set of types: one bit for each of [`Type::SCALARS`] and one for records, and the declaration of a record if that is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Class(u8, Option<usize>);

impl Class {
    /// `number` and `unsigned`.
    pub const INTEGER: Class = Class(0b00011, None);
    /// Integers and `float`.
    pub const NUMERIC: Class = Class(0b00111, None);
    /// All types but records, which have no defined order.
    pub const SCALAR: Class = Class(0b01111, None);
    /// All records.
    pub const RECORD: Class = Class(0b10000, None);
    /// All types.
    pub const ANY: Class = Class(0b11111, None);

    /// Returns the class of one type.
    pub fn of(ty: Type) -> Self {
        match ty {
            Type::Record(declaration) => Class(Class::RECORD.0, declaration),
            _ => Class(1 << Type::SCALARS.iter().take_while(|other| **other != ty).count(), None),
        }
    }

    fn first(self) -> Type {
        Type::SCALARS.get(self.0.trailing_zeros() as usize).copied().unwrap_or(Type::Record(self.1))
    }

    /// Returns its name for a message.
    pub fn describe(self, program: &Program) -> String {
        match self {
            Class::INTEGER => "an integer".into(),
            Class::NUMERIC => "a numeric value".into(),
            Class::SCALAR => "a number or a symbol".into(),
            Class::RECORD => "a record".into(),
            Class(_, Some(at)) => format!("`{}`", program.records[at].0),
            _ => format!("`{}`", self.first().name()),
        }
    }
}

/// A union-find structure over type variables.
#[derive(Default)]
pub struct Types {
    sets: UnionFind<Slot>,
    /// The possible types of each root; never empty.
    classes: Vec<Class>,
    /// The variable of each record term, and those of its fields.
    records: Vec<(Slot, Vec<Slot>)>,
}

impl Types {
    /// Adds a variable of some type in `class`.
    pub fn fresh(&mut self, class: Class) -> Slot {
        self.classes.push(class);
        self.sets.new_set()
    }

    /// Adds a variable with the type of `other`.
    pub fn like(&mut self, other: Slot) -> Slot {
        let slot = self.fresh(self.classes[self.root(other)]);
        self.sets.union(other, slot);
        slot
    }

    fn root(&self, slot: Slot) -> Slot {
        self.sets.find(slot)
    }

    /// Gives two variables one type.
    ///
    /// # Errors
    /// Returns their classes if these are disjoint.
    pub fn unify(&mut self, one: Slot, other: Slot) -> Result<(), (Class, Class)> {
        let (one, other) = (self.root(one), self.root(other));
        let (first, second) = (self.classes[one], self.classes[other]);
        let common = Class(first.0 & second.0, first.1.or(second.1));
        if common.0 == 0 || common.1 != second.1.or(first.1) {
            return Err((first, second));
        }
        self.sets.union(one, other);
        self.classes[self.sets.find(one)] = common;
        Ok(())
    }

    /// Adds a variable for a record with these fields.
    pub fn record(&mut self, fields: Vec<Slot>) -> Slot {
        let slot = self.fresh(Class::RECORD);
        self.records.push((slot, fields));
        slot
    }

    /// Unifies the fields of each record with its declaration, or else with those of another record of its type.
    ///
    /// # Errors
    /// Describes the first mismatch.
    pub fn unify_fields(&mut self, program: &Program) -> Result<(), String> {
        let mut open = std::mem::take(&mut self.records);
        loop {
            let declared =
                open.iter().enumerate().rev().find_map(|(at, it)| Some((at, self.classes[self.root(it.0)].1?)));
            let twin = |at: usize| Some((at, open[..at].iter().find(|it| self.root(it.0) == self.root(open[at].0))?));
            let (at, expected): (usize, Vec<Slot>) = if let Some((at, declaration)) = declared {
                (at, program.records[declaration].1.iter().map(|(_, ty)| self.fresh(Class::of(*ty))).collect())
            } else if let Some((at, (_, fields))) = (0..open.len()).find_map(twin) {
                (at, fields.clone())
            } else {
                return Ok(());
            };
            let (slot, fields) = open.remove(at);
            let record = self.classes[self.root(slot)].describe(program);
            if expected.len() != fields.len() {
                return Err(format!("{record} has {} fields, not {}", expected.len(), fields.len()));
            }
            for (number, (due, field)) in (1..).zip(expected.into_iter().zip(fields)) {
                if let Err((due, found)) = self.unify(due, field) {
                    let (due, found) = (due.describe(program), found.describe(program));
                    return Err(format!("expected {due} for field {number} of {record}, but it is {found}"));
                }
            }
        }
    }

    /// Returns the type of each variable.
    pub fn solved(&self) -> Vec<Type> {
        (0..self.classes.len()).map(|slot| self.classes[self.root(slot)].first()).collect()
    }
}
