//! The validation of a printed list of keys: for every event, it must name each entry that the step may access.
//!
//! This module reads the closure back from its text, and distinguishes the cases that the text does. It therefore relies neither on the
//! printer nor on the cases that the analysis has chosen.

use super::{Entry, Variants, reads_item};
use crate::eval::{Part, is_fresh_id, list_of};
use crate::limits::CASES_MAX;
use crate::lower::member;
use crate::split::PartitionedTable;
use crate::{Reader, Type, Unknown, Value, unknown};
use std::cell::RefCell;
use suki_ir::Closure;
use syn::{Expr, Pat, Stmt};

/// The tests and variables around a statement.
#[derive(Clone, Default)]
struct Scope {
    /// The enums with the variants that they must have, the outermost first.
    tests: Variants,
    /// The parameters of the closure, and the variables of loops and patterns. The list of keys has the value [`Value::Never`].
    variables: Vec<(syn::Ident, Value)>,
}

/// A call of `keys.entry` or `keys.lock`.
struct Listed {
    scope: Scope,
    lock: Value,
    /// The number of the table, and the key in it.
    entry: Option<(usize, Value)>,
}

fn contains(value: &Value, is: &dyn Fn(&Value) -> bool) -> bool {
    is(value) || value.parts().into_iter().any(|part| contains(part, is))
}

impl Scope {
    /// Adds the calls in a closure of the form `|event, keys| ..` to `listed`.
    fn closure(mut self, closure: &syn::ExprClosure, listed: &mut Vec<Listed>) -> Option<()> {
        self.bind(closure.inputs.first()?, Value::Element)?;
        self.bind(closure.inputs.get(1)?, Value::Never)?;
        self.run(&closure.body, listed)
    }

    fn value(&self, expr: &Expr) -> Option<Value> {
        match expr {
            Expr::Reference(it) => self.value(&it.expr),
            Expr::Field(it) => Some(self.value(&it.base)?.field(&member(&it.member))),
            Expr::Tuple(it) => it.elems.iter().map(|item| self.value(item)).collect::<Option<_>>().map(Value::tuple),
            Expr::Path(it) => self.variables.iter().rfind(|(name, _)| it.path.is_ident(name)).map(|it| it.1.clone()),
            _ => None,
        }
    }

    fn bind(&mut self, pattern: &Pat, value: Value) -> Option<()> {
        let Pat::Ident(syn::PatIdent { ident, subpat: None, .. }) = pattern else { return None };
        self.variables.push((ident.clone(), value));
        Some(())
    }

    fn block(&self, block: &syn::Block, listed: &mut Vec<Listed>) -> Option<()> {
        block
            .stmts
            .iter()
            .try_for_each(|it| if let Stmt::Expr(expr, _) = it { self.clone().run(expr, listed) } else { None })
    }

    /// Adds the calls in `expr` to `listed`.
    fn run(mut self, expr: &Expr, listed: &mut Vec<Listed>) -> Option<()> {
        match expr {
            Expr::Block(it) => self.block(&it.block, listed),
            Expr::Match(it) => {
                let syn::Arm { pat: Pat::Struct(pattern), body, .. } = it.arms.first()? else {
                    return None;
                };
                let segments = pattern.path.segments.iter().map(|it| crate::lower::name(&it.ident));
                let (subject, variant) = (self.value(&it.expr)?, Vec::from_iter(segments).join("::"));
                pattern
                    .fields
                    .iter()
                    .try_for_each(|it| self.bind(&it.pat, subject.payload(&variant, &member(&it.member))))?;
                self.tests.push((subject, variant));
                self.run(body, listed)
            }
            Expr::ForLoop(it) => {
                let Expr::MethodCall(call) = &*it.expr else { return None };
                let list = self.value(&call.receiver).filter(|_| call.method == "iter")?;
                self.bind(&it.pat, crate::eval::item(self.variables.len(), list))?;
                self.block(&it.body, listed)
            }
            Expr::MethodCall(call) if self.value(&call.receiver)? == Value::Never => {
                let entry = match Vec::from_iter(&call.args)[..] {
                    [_] if call.method == "lock" => None,
                    [_, Expr::Lit(syn::ExprLit { lit: syn::Lit::Int(table), .. }), key] if call.method == "entry" => {
                        Some((table.base10_parse().ok()?, self.value(key)?))
                    }
                    _ => return None,
                };
                listed.push(Listed { lock: self.value(&call.args[0])?, entry, scope: self });
                Some(())
            }
            _ => None,
        }
    }
}

impl Listed {
    /// Returns whether the call happens for all elements with these `variants` for which its key is defined.
    fn is_reached(&self, variants: &Variants) -> bool {
        let key = self.entry.as_ref().map_or(&self.lock, |(_, key)| key);
        let is_implied = |(subject, variant): &(Value, String)| {
            contains(key, &|part| matches!(part, Value::Payload(of, own, _) if **of == *subject && own == variant))
        };
        self.scope.tests.iter().all(|test| variants.contains(test) || is_implied(test))
            && self
                .scope
                .variables
                .iter()
                .all(|(_, value)| list_of(value).is_none() || contains(key, &|it| it == value))
    }
}

impl Reader<'_> {
    /// Checks that the closure `keys` lists every entry that a `scan` may access, under the lock for its position in `tables`.
    ///
    /// # Errors
    /// Returns the first access that is not listed.
    pub fn check_listed_keys(
        &self,
        [init, step, keys]: [&Closure; 3],
        tables: &[PartitionedTable],
    ) -> Result<(), Unknown> {
        let (mut state, mut listed) = (self.subset.state(init.text(), step.text())?, Vec::new());
        state.share_constants();
        keys.parsed()
            .and_then(|it| Scope::default().closure(&it, &mut listed))
            .ok_or_else(|| unknown::SYNTAX.at(keys))?;
        let mut open = vec![Variants::new()];
        for _ in 0..CASES_MAX {
            let Some(variants) = open.pop() else { return Ok(()) };
            let is_excluded =
                |(subject, variant): &(Value, String)| variants.iter().any(|it| it.0 == *subject && it.1 != *variant);
            let possible = Vec::from_iter(listed.iter().filter(|it| !it.scope.tests.iter().any(is_excluded)));
            // Only the first open test of a call is certain to have a subject.
            let mut undecided =
                possible.iter().filter_map(|it| it.scope.tests.iter().find(|test| !variants.contains(test)));
            match undecided.find(|(subject, _)| !reads_item(subject) && matches!(self.type_of(subject), Type::Own(_))) {
                Some((subject, variant)) => {
                    // The cases of another enum would exclude every call, and might exclude every access too.
                    self.subset.items.constructor(variant).ok_or_else(|| unknown::SYNTAX.at(keys))?;
                    let cases = self.subset.variants(variant).into_iter();
                    open.extend(cases.map(|case| [&variants[..], &[(subject.clone(), case.into())]].concat()));
                }
                None => self.check_case((&state, step.text()), &variants, &possible, tables)?,
            }
        }
        Err(unknown::TOO_LARGE.at("the step"))
    }

    /// Checks the elements with these `variants`, for which only the calls in `listed` can happen.
    fn check_case(
        &self,
        scan: (&Part, &str),
        variants: &Variants,
        listed: &[&Listed],
        tables: &[PartitionedTable],
    ) -> Result<(), Unknown> {
        let encoded = |parts: &[&Value]| {
            self.encoding(&Value::tuple(parts.iter().copied().cloned().collect()), &RefCell::default())
        };
        // An event with one lock runs at its partition, and so needs no copies of entries.
        let has_one_lock = listed.iter().all(|it| it.lock == listed[0].lock && !reads_item(&it.lock));
        for Entry { table, key, text, .. } in self.entries(scan, variants)? {
            let unlisted = || unknown::UNLISTED_KEY.at(&text);
            let number = tables.iter().position(|(path, _)| path.join(".") == table).ok_or_else(unlisted)?;
            let lock = tables[number].1.iter().fold(key.clone(), |key, field| key.field(field));
            let covers = |it: &Listed| match &it.entry {
                Some((table, entry)) => *table == number && encoded(&[&it.lock, entry]) == encoded(&[&lock, &key]),
                None => has_one_lock && encoded(&[&it.lock]) == encoded(&[&lock]),
            };
            if !is_fresh_id(&lock) && !listed.iter().any(|it| it.is_reached(variants) && covers(it)) {
                return Err(unlisted());
            }
        }
        Ok(())
    }

    /// Normalizes a key: structs become tuples, which have the same encoding, and `items` are numbered by their first occurrence.
    fn encoding(&self, key: &Value, items: &RefCell<Vec<Value>>) -> Value {
        key.rewritten(&|value| match value {
            Value::Made(name, _) if !name.contains("::") && self.subset.items.constructor(name).is_some() => {
                Some(Value::tuple(
                    self.subset.fields_of(name).iter().map(|it| self.encoding(&value.field(it), items)).collect(),
                ))
            }
            _ => {
                let list = self.encoding(list_of(value)?, items);
                items.borrow_mut().push(value.clone());
                Some(crate::eval::item(items.borrow().iter().position(|item| item == value)?, list))
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::Subset;
    use suki_ir::Ty;
    use suki_ir::locks::closure;

    fn covers(arm: &str) -> bool {
        let subset = Subset::of(&suki_ir::parse("use std::collections::BTreeSet; enum Event { Add(u64), Idle }").0);
        let step = "|all, event, out| match event { Event::Add(key) => out.push(all.insert(key)), Event::Idle => {} }";
        let keys = format!("|x, keys| match &x {{ {arm}, _ => {{}} }}");
        let closures = ["|| BTreeSet::<u64>::new()", step, &keys].map(closure);
        subset.over(&Ty::path("Event")).check_listed_keys(closures.each_ref(), &[Default::default()]).is_ok()
    }

    #[test]
    fn a_variant_of_an_unknown_enum_covers_nothing() {
        assert!(covers("Event::Add { 0: key, .. } => keys.lock(&key)"));
        assert!(!covers("Other::Add { 0: key, .. } => keys.lock(&key)"));
    }

    #[test]
    fn variables_are_resolved_by_their_bindings() {
        assert!(covers("Event::Add { 0: x, .. } => keys.lock(&x)"));
        assert!(!covers("Event::Add { 0: key, .. } => x.lock(&key)"));
        assert!(!covers("Event::Add { 0: key @ 7, .. } => keys.lock(&key)"));
    }
}
