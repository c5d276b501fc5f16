//! Method calls.

use super::library::{self, Needs, Shape};
use super::partial::require_uniform;
use super::{Evaluated, Evaluator, Operand, Typed};
use crate::syntax::Expr;
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::{NONE, Value};

impl<'a> Evaluator<'a> {
    /// Evaluates a method call. `target` is its turbofish, or else the type that the context expects.
    pub(super) fn method(
        &mut self,
        receiver: &Expr,
        name: &str,
        target: &Type,
        arguments: &[Expr],
        at: &Expr,
    ) -> Evaluated {
        if let (Expr::Range(start, end, _), "contains", [item]) = (receiver, name, arguments) {
            return self.range_contains([start.as_deref(), end.as_deref(), Some(item)], at);
        }
        let receiver = match self.place(receiver)? {
            Some(place) if place.is_output() && self.global.is_none() && name == "push" && arguments.len() == 1 => {
                let pushed = self.value(&arguments[0])?.value;
                self.pushed.push(pushed);
                return Ok(Typed::UNIT);
            }
            Some(place) if place.is_ids() && name == "next" && arguments.is_empty() && !self.items.extends(name) => {
                return self.fresh_id(at);
            }
            Some(place) if place.is_table() => return self.table_method(place, name, arguments, at),
            Some(place)
                if place.is_shared() && !(place.is_group() && self.items.method(place.ty(), name).is_some()) =>
            {
                Operand::Value(self.shared_receiver(place, name, at)?)
            }
            Some(place) if place.is_group() => Operand::State(place),
            // The listed methods of numbers take them by value; any other method might borrow the number mutably.
            Some(place) => match place.copied(receiver)? {
                number if name == "clone" || library::find(&number.ty, name).is_some() => Operand::Value(number),
                _ => return Err(place.misused(at)),
            },
            None => Operand::Value(self.value(receiver)?),
        };
        let ty = match &receiver {
            Operand::Value(value) => &value.ty,
            Operand::State(place) => place.ty(),
            Operand::Closure(_) => &Type::Other,
        };
        if let Some(path) = self.items.method(ty, name) {
            let arguments = self.arguments(&path, vec![receiver], arguments)?;
            return self.apply(&path, arguments, at);
        }
        let receiver = match receiver {
            Operand::Value(value) => value,
            Operand::State(place) => return Err(place.misused(at)),
            Operand::Closure(_) => return Err(unknown::SYNTAX.at(at)),
        };
        match (name, receiver.ty.peeled(), arguments) {
            ("clone" | "to_owned", ..)
            | ("to_string" | "as_str", Type::Text, _)
            | ("as_slice", Type::Std(Container::Vec, _), _)
                if arguments.is_empty() =>
            {
                let ty = if let Type::Ref(inner) = receiver.ty { *inner } else { receiver.ty };
                Ok(Typed { value: receiver.value, ty })
            }
            ("into", _, []) if !self.items.declares_method(name) => self.convert(receiver, target, at),
            ("unwrap_or_default", Type::Std(Container::Option | Container::Result, content), []) => {
                let default = match content[0].peeled() {
                    ty @ Type::Int(_) => Typed { value: Value::operation("0", ty, Vec::new()), ty: ty.clone() },
                    Type::Text => Typed { value: Value::operation("\"\"", &Type::Text, Vec::new()), ty: Type::Text },
                    ty @ (Type::Bool | Type::Float(_) | Type::Std(Container::Vec, _)) => self.default(ty, at)?,
                    _ => return Ok(self.unlisted(unknown::UNLISTED, at)),
                };
                self.listed(receiver, "unwrap_or", target, &[default], at)
            }
            // Only `bool` has these methods in the standard library.
            ("then_some" | "then", Type::Bool | Type::Other, [argument]) if !self.items.declares_method(name) => {
                require_uniform(&receiver.value, at)?;
                if *receiver.ty.peeled() == Type::Other {
                    self.may_fail(unknown::UNLISTED, at);
                }
                let content = match (name, argument) {
                    ("then", Expr::Closure(closure)) => self.apply_closure(closure, Vec::new())?,
                    ("then", other) => self.value(other).map(|_| self.unlisted(unknown::UNLISTED, at))?,
                    _ => self.value(argument)?,
                };
                let value = receiver.value.select(content.value.some(), Value::made(NONE, Vec::new()));
                Ok(Typed { value, ty: Type::of(Container::Option, content.ty) })
            }
            _ => self.library(receiver, name, target, arguments, at),
        }
    }

    /// Evaluates the arguments of a method that is not the program's, with the parameter types of closures if it is listed.
    fn library(&mut self, receiver: Typed, name: &str, target: &Type, arguments: &[Expr], at: &Expr) -> Evaluated {
        let shapes = library::find(&receiver.ty, name).map_or(&[][..], |method| method.takes);
        let (mut free, mut found) = (Type::Infer, Vec::new());
        for (index, argument) in arguments.iter().enumerate() {
            let value = match (shapes.get(index), argument) {
                (Some(Shape::Closure(takes, _)), callee) => {
                    // The accumulator of a `fold` comes from an earlier argument.
                    let source = found.iter().fold(receiver.value.clone(), |source, it: &Typed| {
                        if it.value.is_known() { source } else { it.value.clone() }
                    });
                    let parameter = |shape: &Shape| {
                        Operand::Value(match shape {
                            Shape::Item | Shape::Ref(Shape::Item) if self.lists_items => {
                                self.item_in(&receiver.value, shape.of(&receiver.ty, &free), at)
                            }
                            _ => self.item_of(&source, shape.of(&receiver.ty, &free), at),
                        })
                    };
                    let parameters = takes.iter().map(parameter).collect();
                    let ty = self.call_argument(callee, parameters)?.ty;
                    Typed::unknown(unknown::UNLISTED, at, ty)
                }
                _ => self.value(argument)?,
            };
            free = shapes.get(index).map_or(free.clone(), |shape| free.completed(&shape.free(&value.ty)));
            found.push(value);
        }
        self.listed(receiver, name, target, &found, at)
    }

    /// Applies a listed method to its evaluated arguments. The argument for a closure has the type of the closure's result.
    pub(super) fn listed(
        &mut self,
        receiver: Typed,
        name: &str,
        target: &Type,
        arguments: &[Typed],
        at: &Expr,
    ) -> Evaluated {
        let method = library::find(&receiver.ty, name).filter(|method| method.takes.len() == arguments.len());
        let Some(method) = method else { return Ok(self.unlisted(unknown::UNLISTED, at)) };
        let given = || method.takes.iter().zip(arguments);
        let free = match method.needs {
            Needs::Collection | Needs::Number => target.clone(),
            _ => given().fold(Type::Infer, |free, (shape, argument)| free.completed(&shape.free(&argument.ty))),
        };
        let mut operands = vec![receiver.value];
        for (shape, argument) in given() {
            let is_listed = match shape {
                Shape::Pattern => matches!(argument.ty.peeled(), Type::Text | Type::Char),
                Shape::Items => library::item(&argument.ty).is_some(),
                Shape::Closure(_, Shape::Items) => library::item(&argument.ty).is_some(),
                _ => true,
            };
            if !is_listed {
                return Ok(self.unlisted(unknown::UNLISTED, at));
            }
            operands.push(match shape {
                Shape::Pattern | Shape::Items | Shape::Closure(..) => argument.value.clone(),
                _ => self.coerce(argument.clone(), &shape.of(&receiver.ty, &free), at).value,
            });
        }
        let item = library::item(&receiver.ty).unwrap_or_else(|| receiver.ty.clone());
        let is_listed = match method.needs {
            Needs::Nothing | Needs::Overflow | Needs::Positive | Needs::Constant | Needs::Bounds => true,
            Needs::Comparable => self.items.is_comparable(&item),
            Needs::Keys => self.items.is_key(&receiver.ty.argument(0)),
            // The program may implement `Sum` and `FromIterator` of a standard type for items of its own.
            Needs::Number => free.is_scalar() && !free.is_open() && (name != "sum" || item.peeled().is_scalar()),
            Needs::Collection => match &free {
                Type::Text => matches!(item.peeled(), Type::Text | Type::Char),
                Type::Std(Container::Vec | Container::VecDeque, of) => {
                    of[0] == Type::Infer || (!item.has_other() && item.owned().fits(&of[0].owned()))
                }
                Type::Std(Container::BTreeSet, of) => self.items.is_key(&item) && item.owned().fits(&of[0].owned()),
                _ => false,
            },
        };
        if !is_listed {
            return Ok(self.unlisted(unknown::UNLISTED, at));
        }
        match method.needs {
            Needs::Overflow => self.may_overflow(at),
            Needs::Number if name == "sum" => self.may_overflow(at),
            Needs::Positive if self.positive(&operands[1]).is_none() => self.may_fail(unknown::MAY_PANIC, at),
            Needs::Bounds if !self.are_ascending(&operands[1], &operands[2]) => self.may_fail(unknown::MAY_PANIC, at),
            Needs::Constant if !self.is_small(&operands[1]) => self.may_fail(unknown::MAY_PANIC, at),
            _ => {}
        }
        let free = if method.needs == Needs::Collection && free != Type::Text {
            free.completed(&Type::of(free.container().unwrap_or(Container::Vec), item))
        } else {
            free
        };
        let ty = method.gives.of(&receiver.ty, &free);
        Ok(Typed { value: Value::operation(&format!(".{name}"), &ty, operands), ty })
    }
}
