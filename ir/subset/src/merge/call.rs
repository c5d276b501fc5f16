//! Calls that receive a part of the accumulator: the program's functions, and the listed methods of numbers and collections.

use super::Combine;
use super::step::Step;
use super::store::{Place, Symbol, Write};
use crate::eval::Evaluator;
use crate::names::Resolved;
use crate::syntax::Expr;
use crate::{Container, Type};
use suki_ir::combiner::{CONTENT, VALUES};

impl<'a> Step<'a> {
    pub fn call(&mut self, callee: &'a Expr, arguments: &'a [Expr]) -> Option<Symbol<'a>> {
        let Expr::Path(path) = callee else { return None };
        let arguments = self.values(arguments)?;
        if self.variable(callee).is_some() {
            return self.invoke(callee, arguments);
        }
        match (self.items.names.resolve(path), arguments.as_slice()) {
            (Resolved::Own(name), _) if self.is_plain_struct(&name) => Some(Symbol::tuple(arguments)),
            (Resolved::Own(name), _) if self.items.constructor(&name).is_none() => self.inline(&name, arguments),
            (Resolved::Std(name), [Symbol::Held(held)]) if name == "Some" => Some(Symbol::Present(held.clone())),
            (Resolved::Std(name), [left, right]) => {
                let (of, name) = name.split_once("::").unwrap_or(("Ord", &name));
                (of == "Ord" || Type::standard(of, Vec::new()).is_scalar()).then_some(())?;
                self.operate(name, left.clone(), right.clone())
            }
            _ => None,
        }
    }

    /// Executes a function of the program. With an `impl Deref`, its arguments and its result could be other places.
    pub fn inline(&mut self, path: &str, arguments: Vec<Symbol<'a>>) -> Option<Symbol<'a>> {
        let function = self.items.function(path)?.ok().filter(|_| !self.items.implements("deref"))?;
        self.apply(function, Vec::new(), arguments)
    }

    fn invoke(&mut self, closure: &'a Expr, arguments: Vec<Symbol<'a>>) -> Option<Symbol<'a>> {
        match self.value(closure)? {
            Symbol::Closure { function, scope, .. } if !self.items.implements("deref") => {
                self.apply(function, scope.to_vec(), arguments)
            }
            _ => None,
        }
    }

    pub fn method(&mut self, receiver: &'a Expr, name: &str, arguments: &'a [Expr]) -> Option<Symbol<'a>> {
        if let ("or_insert", [first], Expr::Method { receiver: entry, name, arguments, .. }) =
            (name, arguments, receiver)
            && let ("and_modify", [update]) = (name.as_str(), arguments.as_slice())
        {
            return self.upsert(entry, update, first);
        }
        let receiver = self.evaluate(receiver)?;
        let place = receiver.clone().place();
        if let Some((place, path)) = place.clone().and_then(|it| self.items.method(&it.ty, name).map(|path| (it, path)))
        {
            let is_borrowed = self.items.function(&path)?.ok()?.parameters[0].ty().references() > 0;
            let this = if is_borrowed { Symbol::Reference(place) } else { self.load(receiver) };
            let arguments = std::iter::once(this).chain(self.values(arguments)?).collect();
            return self.inline(&path, arguments);
        }
        match (receiver, place, arguments) {
            _ if self.guard.is_some() => None,
            (Symbol::Entry(place), ..) => self.entry(place, name, arguments),
            (lookup @ Symbol::Lookup(_), _, []) if name == "copied" || name == "cloned" => Some(lookup),
            (Symbol::Lookup(held), ..) if name == "unwrap_or" || name == "unwrap_or_default" => {
                self.starts_as(&held.place, arguments.first()).map(|()| Symbol::Held(held))
            }
            (_, Some(place), _) if place.ty.container().is_some() && name != "max" && name != "min" => {
                self.collection(place, name, arguments)
            }
            // The type of a free receiver is not known.
            (Symbol::Free(_), ..) if self.items.declares_method(name) => None,
            (receiver, _, [argument]) => {
                let (receiver, argument) = (self.load(receiver), self.value(argument)?);
                self.operate(name, receiver, argument)
            }
            _ => None,
        }
    }

    fn collection(&mut self, place: Place, name: &str, arguments: &'a [Expr]) -> Option<Symbol<'a>> {
        let Type::Std(container, types) = &place.ty else { return None };
        // The merging step mentions `Some`.
        let has_option = self.items.names.resolve(&["Some".into()]) == Resolved::Std("Some".into());
        (has_option && self.items.is_key(&types[0]) && !self.items.implements("borrow extend")).then_some(())?;
        let first = self.value(arguments.first()?)?.free()?;
        let entry = place.within(VALUES, Some(first.clone()), place.ty.argument(1));
        match (container, name, &arguments[1..]) {
            (Container::BTreeMap, "entry", []) => Some(Symbol::Entry(entry)),
            (Container::BTreeMap, "get", []) => Some(Symbol::Lookup(self.read(entry))),
            (Container::BTreeMap, "insert", [value]) => match self.value(value)? {
                held @ Symbol::Held(_) => self.write(&entry, held).map(|()| Symbol::Hidden),
                _ => None,
            },
            (Container::BTreeSet, "insert" | "extend", []) => {
                self.store.writes.push(Write { path: place.path.clone(), operand: Some(first) });
                // `extend` runs an iterator, which may change variables.
                self.generation += 1;
                self.store.operations.push((place, Combine::Union));
                Some(Symbol::Hidden)
            }
            (Container::Option, "map_or", [update]) => {
                let content = place.within(CONTENT, None, types[0].clone());
                let Symbol::Held(held) = self.if_present(update, Symbol::Held(self.read(content.clone())), 0)? else {
                    return None;
                };
                self.store.defaults.push((content.path.clone(), None));
                (held.place == content && held.operands == [Some(first)]).then_some(Symbol::Held(held))
            }
            _ => None,
        }
    }

    fn entry(&mut self, place: Place, name: &str, arguments: &'a [Expr]) -> Option<Symbol<'a>> {
        match (name, arguments) {
            ("or_default" | "or_insert", _) => self.starts_as(&place, arguments.first())?,
            ("or_insert_with", [Expr::Closure(make)]) => self.starts_as(&place, Some(&make.body))?,
            ("or_insert_with", [Expr::Path(make)]) => {
                self.starts_as(&place, Some(&Expr::Call(Box::new(Expr::Path(make.clone())), Vec::new())))?
            }
            _ => return None,
        }
        Some(Symbol::Reference(place))
    }

    /// Executes `entry.and_modify(update).or_insert(first)`, if `update` combines the entry with `first`.
    fn upsert(&mut self, entry: &'a Expr, update: &'a Expr, first: &'a Expr) -> Option<Symbol<'a>> {
        let Symbol::Entry(place) = self.value(entry).filter(|_| self.guard.is_none())? else { return None };
        self.if_present(update, Symbol::Reference(place.clone()), 1)?;
        let (write, first) = (self.store.writes.len() - 1, self.value(first)?.free());
        let Write { path, operand } = &self.store.writes[write];
        (*path == place.path && first.is_some() && *operand == first).then_some(())?;
        self.store.defaults.push((place.path.clone(), None));
        Some(Symbol::Reference(place))
    }

    /// Executes a closure that runs only if an entry is present. It must apply one operation, and have no effect but `writes` writes.
    fn if_present(&mut self, closure: &'a Expr, entry: Symbol<'a>, writes: usize) -> Option<Symbol<'a>> {
        let Expr::Closure(function) = closure else { return None };
        // A value that is computed and then dropped could panic.
        let drops = |expr: &Expr| match expr {
            Expr::Block(statements, tail) => statements.len() + usize::from(tail.is_some()) > 1,
            other => matches!(other, Expr::Call(..) | Expr::Tuple(_) | Expr::Struct { .. }),
        };
        let counts =
            |it: &Self| (it.generation, it.store.defaults.len(), it.store.operations.len(), it.store.writes.len());
        let before = counts(self);
        let result = self.invoke(closure, vec![entry]).filter(|_| !function.body.contains(&drops))?;
        (counts(self) == (before.0, before.1, before.2 + 1, before.3 + writes)).then_some(result)
    }

    /// Records that an absent entry starts as the constant `initial`, or else as the default of its type.
    fn starts_as(&mut self, place: &Place, initial: Option<&Expr>) -> Option<()> {
        let varies = |expr: &Expr| {
            self.variable(expr).is_some()
                || matches!(expr, Expr::Return(_) | Expr::Try(_) | Expr::Jump { .. } | Expr::Continue)
        };
        (!initial.is_some_and(|initial| initial.contains(&varies))).then_some(())?;
        let value = Evaluator::new(self.items).constant_of(initial, &place.ty)?;
        self.store.defaults.push((place.path.clone(), Some(value)));
        Some(())
    }
}
