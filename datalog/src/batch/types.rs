//! Type inference within one clause, by unification. An integer literal can have any numeric type, and is a `number` by default.

use crate::syntax::Type;
use std::fmt;

/// A type variable.
pub type Slot = usize;

/// A set of types, with one bit for each of [`Type::ALL`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Class(u8);

impl Class {
    /// `number` and `unsigned`.
    pub const INTEGER: Class = Class(0b0011);
    /// All types but `symbol`.
    pub const NUMERIC: Class = Class(0b0111);
    /// All types.
    pub const ANY: Class = Class(0b1111);

    /// Returns the class of one type.
    pub fn of(ty: Type) -> Self {
        Class(1 << ty as u8)
    }

    fn first(self) -> Type {
        Type::ALL[self.0.trailing_zeros() as usize]
    }
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Class::INTEGER => f.write_str("an integer"),
            Class::NUMERIC => f.write_str("a numeric value"),
            _ => write!(f, "`{}`", self.first().name()),
        }
    }
}

/// A union-find structure over type variables.
#[derive(Default)]
pub struct Types {
    parents: Vec<Slot>,
    /// The possible types of each root; never empty.
    classes: Vec<Class>,
}

impl Types {
    /// Adds a variable of some type in `class`.
    pub fn fresh(&mut self, class: Class) -> Slot {
        self.parents.push(self.classes.len());
        self.classes.push(class);
        self.classes.len() - 1
    }

    /// Adds a variable with the type of `other`.
    pub fn like(&mut self, other: Slot) -> Slot {
        let slot = self.fresh(Class::ANY);
        self.parents[slot] = self.root(other);
        slot
    }

    fn root(&self, mut slot: Slot) -> Slot {
        while self.parents[slot] != slot {
            slot = self.parents[slot];
        }
        slot
    }

    /// Gives two variables one type.
    ///
    /// # Errors
    /// Returns their classes if these are disjoint.
    pub fn unify(&mut self, one: Slot, other: Slot) -> Result<(), (Class, Class)> {
        let (one, other) = (self.root(one), self.root(other));
        let common = Class(self.classes[one].0 & self.classes[other].0);
        if common.0 == 0 {
            return Err((self.classes[one], self.classes[other]));
        }
        self.parents[one.max(other)] = one.min(other);
        self.classes[one.min(other)] = common;
        Ok(())
    }

    /// Returns the type of each variable.
    pub fn solved(&self) -> Vec<Type> {
        (0..self.parents.len()).map(|slot| self.classes[self.root(slot)].first()).collect()
    }
}
