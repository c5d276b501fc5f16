//! The classes of types, constructors and patterns.

use super::Reader;
use crate::reliance::classes::{Class, ITEM, Mark};
use suki_subset::code::Pattern;
use suki_subset::{Container, Type};

/// Returns the prefix of the fields of a struct or of an `Enum::Variant`.
fn prefix(constructor: &str) -> String {
    constructor.split_once("::").map_or(String::new(), |(_, variant)| format!("{variant}."))
}

impl Reader<'_> {
    /// Returns a class for the values of a type. All values of a struct or enum of the program have the same one.
    pub fn typed(&mut self, ty: &Type) -> Class {
        let parts = Vec::from_iter(ty.children().iter().map(|ty| self.typed(ty)));
        match (ty, &parts[..]) {
            (Type::Ref(_), [target]) => *target,
            (Type::Tuple(_), components) => self.classes.tuple(components),
            (Type::Std(Container::Option | Container::Result, _), [item]) => self.classes.items(*item),
            (Type::Std(Container::BTreeSet | Container::HashSet, _), [key]) => self.classes.table(*key, None),
            (Type::Std(..), [item]) => self.classes.list(*item),
            (Type::Std(..), [key, value]) => self.classes.table(*key, Some(*value)),
            (Type::Id("MemberId"), _) => self.classes.marked(Mark::Member),
            (Type::Id(suki_ir::unique_ids::TYPE), _) => self.classes.named(suki_ir::unique_ids::TYPE),
            (Type::Own(name), _) if name == "BinaryHeap" => self.classes.marked(Mark::Ordered),
            (Type::Own(name), _) => self.declared(name),
            _ => self.classes.fresh(),
        }
    }

    fn declared(&mut self, name: &str) -> Class {
        if let Some(class) = self.types.get(name) {
            return *class;
        }
        let class = self.classes.named(name);
        self.types.insert(name.into(), class);
        for (constructor, fields) in self.code.constructors(name) {
            for (name, ty) in fields {
                let field = self.typed(ty);
                self.classes.store(class, &(prefix(constructor) + name), field);
            }
        }
        class
    }

    /// Returns the class of the struct or variant that `path` names, and the prefix of its fields.
    pub(super) fn constructor(&mut self, path: &[String]) -> Option<(Class, String)> {
        let (owner, name) = self.code.resolve(path);
        let (ty, constructor) = match (owner.as_str(), name.as_str()) {
            ("", "Some" | "None" | "Ok") => {
                let item = self.classes.fresh();
                return Some((self.classes.record(&[(ITEM, item), ("Some.0", item)]), "Some.".into()));
            }
            ("", "Err") => return Some((self.classes.fresh(), "Err.".into())),
            ("", name) => (name, name.to_string()),
            (owner, name) => (owner, format!("{owner}::{name}")),
        };
        let exists = self.code.constructors(ty).iter().any(|(name, _)| *name == constructor);
        exists.then(|| (self.declared(ty), prefix(&constructor)))
    }

    /// Matches `pattern` against the values of `class`, and adds its variables to the scope.
    pub(super) fn bind(&mut self, pattern: &Pattern, class: Class) {
        match pattern {
            Pattern::Any => {}
            Pattern::Name { name, inner, .. } if !name.starts_with(char::is_uppercase) => {
                self.scope.push((name.clone(), class));
                inner.iter().for_each(|inner| self.bind(inner, class));
            }
            Pattern::Name { .. } | Pattern::Compare(_) => _ = self.classes.mark(class, Mark::Computed),
            Pattern::Fields(Some(_), fields) if fields.is_empty() => _ = self.classes.mark(class, Mark::Computed),
            Pattern::Reference(inner) => self.bind(inner, class),
            Pattern::Typed(inner, ty) => {
                let stated = self.typed(ty);
                self.classes.merge(class, stated);
                self.bind(inner, class);
            }
            Pattern::Or(cases) => {
                let start = self.scope.len();
                cases.iter().for_each(|case| self.bind(case, class));
                for (name, class) in self.scope[start..].iter() {
                    let last = self.variable(std::slice::from_ref(name)).unwrap_or(*class);
                    self.classes.merge(*class, last);
                }
            }
            Pattern::Fields(path, fields) => {
                let prefix = path.as_ref().map(|path| self.construct(path, class)).unwrap_or_default();
                for (name, inner) in fields {
                    let field = self.classes.field(class, &format!("{prefix}{name}"));
                    self.bind(inner, field);
                }
            }
            Pattern::Unplaced(_, all) => {
                self.classes.mark(class, Mark::Opaque);
                for inner in all {
                    let part = self.classes.marked(Mark::Opaque);
                    self.bind(inner, part);
                }
            }
        }
    }

    /// Records that `path` constructs values of `class`, and returns the prefix of its fields.
    pub(super) fn construct(&mut self, path: &[String], class: Class) -> String {
        let (made, prefix) =
            self.constructor(path).unwrap_or_else(|| (self.classes.marked(Mark::Opaque), String::new()));
        self.classes.merge(class, made);
        prefix
    }
}
