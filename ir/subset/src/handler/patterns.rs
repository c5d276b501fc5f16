//! The names that patterns bind in a [`Walk`], and whether they match.

use super::walk::{Operand, Place, Walk, anything};
use crate::syntax::Pattern;
use crate::value::NONE;
use crate::{Container, Type, Value};

impl Walk<'_> {
    /// Binds the names of a pattern. Returns whether it matches, if that is certain. If it cannot match, names may be missing.
    pub fn bind(&mut self, pattern: &Pattern, operand: Operand) -> Option<bool> {
        match (pattern, operand) {
            (Pattern::Any, _) => Some(true),
            (_, Operand::Value(value)) => self.bind_value(pattern, value),
            (Pattern::Typed(inner, Type::Ref(ty)), operand) if self.has_type(&operand, ty) => self.bind(inner, operand),
            (Pattern::Name { name, is_mutable, by_reference: false, inner: None }, operand)
                if !self.may_be_constant(name) && may_be_named(&operand, *is_mutable) =>
            {
                self.scope.push((name.clone(), operand));
                Some(true)
            }
            (Pattern::Fields(_, fields), Operand::State(place @ Place { is_exact: true, references: 1, .. }))
                if self.state.field(&place.path).is_none() && !fields.is_empty() && !pattern.binds_mutably() =>
            {
                for (name, inner) in fields {
                    self.bind(inner, Operand::State(Place { references: 1, ..self.field_of(&place, name) }));
                }
                None
            }
            (_, operand) => {
                let borrows = |it: &Pattern| matches!(it, Pattern::Name { is_mutable: true, by_reference: true, .. });
                if let (Operand::State(place), true) = (&operand, pattern.contains(&borrows)) {
                    self.touch(place, true);
                }
                let value = self.consume(operand);
                self.bind_value(pattern, value)
            }
        }
    }

    /// Returns whether an operand is a reference to exactly this type. Through any other type, a method name may mean another function.
    fn has_type(&self, operand: &Operand, ty: &Type) -> bool {
        match operand {
            Operand::State(place) => place.is_exact && place.references == 1 && self.state.ty(&place.path) == Some(ty),
            Operand::Output => matches!(ty, Type::Std(Container::Vec, _)),
            Operand::Value(_) => false,
        }
    }

    fn may_be_constant(&self, name: &str) -> bool {
        self.items.names.is_taken(name) || self.items.names.may_be_constant(name)
    }

    fn is_unit_variant(&self, name: &str) -> bool {
        self.constructor(&[name.to_string()])
            .is_some_and(|(it, _)| it == NONE || self.items.unit_variants.contains(&it))
    }

    /// Returns a value as a pattern for the type `ty` sees it. If it has another type, a `Deref` has replaced it.
    fn seen_as(&self, value: Value, ty: &Type) -> Value {
        match (self.reader.type_of(&value).peeled(), ty.peeled()) {
            (own @ Type::Own(_), expected) if own != expected => anything(),
            _ => value,
        }
    }

    fn bind_value(&mut self, pattern: &Pattern, value: Value) -> Option<bool> {
        match pattern {
            Pattern::Any => Some(true),
            Pattern::Name { name, .. } if self.is_unit_variant(name) => None,
            Pattern::Name { name, inner, .. } => {
                let matches = inner.as_ref().map_or(Some(true), |inner| self.bind_value(inner, value.clone()));
                let is_variable = !self.may_be_constant(name);
                let value = if is_variable && !pattern.binds_mutably() { value } else { anything() };
                self.scope.push((name.clone(), Operand::Value(value)));
                matches.filter(|_| is_variable)
            }
            Pattern::Compare(_) => None,
            Pattern::Fields(None, fields) => self.bind_fields(fields, &self.seen_as(value, &Type::Other), None),
            Pattern::Fields(Some(path), fields) => match self.constructor(path) {
                Some((name, _)) => {
                    let ty = self.items.constructor(&name).map_or(Type::Other, |(ty, _)| ty);
                    let is_struct = self.items.data.contains_key(&name);
                    self.bind_fields(fields, &self.seen_as(value, &ty), (!is_struct).then_some(&name))
                }
                None => self.bind_fields(fields, &anything(), None).and(None),
            },
            Pattern::Reference(inner) => self.bind_value(inner, value),
            Pattern::Typed(inner, ty) => self.bind_value(inner, self.seen_as(value, ty)),
            Pattern::Or(alternatives) => self.bind_alternatives(alternatives, &value),
            Pattern::Unplaced(_, all) => {
                all.iter().for_each(|inner| _ = self.bind_value(inner, anything()));
                None
            }
        }
    }

    /// Binds the fields of a tuple, a struct or a `variant`.
    fn bind_fields(&mut self, fields: &[(String, Pattern)], value: &Value, variant: Option<&str>) -> Option<bool> {
        let mut matches = variant.map_or(Some(true), |variant| self.is(value, variant));
        for (field, inner) in fields {
            if matches != Some(false) {
                let part = variant.map_or_else(|| value.field(field), |variant| value.payload(variant, field));
                matches = self.bind_value(inner, part).filter(|own| !own || matches.is_some());
            }
        }
        matches
    }

    /// Binds the names of an or-pattern. Their values are known if only one alternative may match.
    fn bind_alternatives(&mut self, alternatives: &[Pattern], value: &Value) -> Option<bool> {
        let (outer, mut possible) = (self.scope.len(), Vec::new());
        for alternative in alternatives {
            let before = self.scope.len();
            match self.bind_value(alternative, value.clone()) {
                Some(false) => self.scope.truncate(before),
                matches => possible.push(matches),
            }
        }
        if possible.len() > 1 {
            self.scope[outer..].iter_mut().for_each(|(_, operand)| *operand = Operand::Value(anything()));
        }
        possible.into_iter().reduce(Option::or).unwrap_or(Some(false))
    }

    /// Returns whether a value is of a variant, if that is certain.
    fn is(&mut self, value: &Value, variant: &str) -> Option<bool> {
        if let Some((_, given)) = self.variants.iter().find(|(subject, _)| subject == value) {
            return Some(given == variant);
        }
        let has_type = || self.items.constructor(variant).is_some_and(|(ty, _)| ty == self.reader.type_of(value));
        if self.trace.undecided.is_none() && self.is_in_every_event(value) && has_type() {
            self.trace.undecided = Some((value.clone(), variant.into()));
        }
        value.is(variant).as_boolean()
    }

    /// Returns whether a value is a part of the element that exists for the given variants.
    fn is_in_every_event(&self, value: &Value) -> bool {
        match value {
            Value::Element => true,
            Value::Field(of, _) => self.is_in_every_event(of),
            Value::Payload(of, variant, _) => self.variants.iter().any(|it| (&it.0, &it.1) == (&**of, variant)),
            _ => false,
        }
    }
}

/// Returns whether a variable can stand for an operand. A place without a reference would be copied instead.
fn may_be_named(operand: &Operand, is_mutable: bool) -> bool {
    // A method could point a `mut` variable with a shared reference elsewhere, and that would count as a read.
    !matches!(operand, Operand::State(place) if place.references == 0 || is_mutable && place.is_shared)
}
