//! Source text for a key that has been found as a symbolic value.
//!
//! Values omit references, clones and coercions, so only those forms are printed that are certain to compile. Each expression
//! yields an owned value. The caller confirms the meaning of the text by evaluating it again.

use super::{Cases, Search};
use crate::Key;
use crate::analyses::lineage::Functions;
use suki_ir::{Closure, Span};
use suki_subset::{Container, Type, Value};

/// Returns `cases`, a function with results of type `ty`, as a key. Fails if it does not read the element, or cannot be printed.
pub(super) fn key(search: &Search<'_>, functions: &Functions, cases: &Cases, ty: &Type) -> Option<Key> {
    if !reads_element(cases) {
        return None;
    }
    if let Cases::Value(value) = cases
        && let Some(key) = fields(value)
    {
        return Some(key);
    }
    let mut printer = Printer { search, functions, variants: Vec::new(), bound: Vec::new(), names: 0 };
    let text = suki_ir::text::tokens(format!("|x| {}", printer.cases(cases, ty)?).parse().ok()?);
    Some(Key::Closure(Closure::from_canonical(text, Span::NONE)))
}

/// Returns whether a field can be named without `r#`.
pub(in crate::analyses::lineage) fn is_member(name: &str) -> bool {
    syn::parse_str::<syn::Member>(name).is_ok()
}

fn reads_element(cases: &Cases) -> bool {
    match cases {
        Cases::Value(value) => value.reads_element(),
        Cases::Free => false,
        Cases::Match(_, arms) => arms.iter().any(|(_, arm)| reads_element(arm)),
    }
}

/// Converts a field of the element, or a tuple of fields.
pub(in crate::analyses::lineage) fn fields(value: &Value) -> Option<Key> {
    match value {
        Value::Element => Some(Key::whole()),
        Value::Field(of, name) if is_member(name) => match fields(of)? {
            Key::Path(path) => Some(Key::Path([path, vec![name.clone()]].concat())),
            Key::Tuple(_) | Key::Closure(_) => None,
        },
        Value::Tuple(items) => items.iter().map(fields).collect::<Option<_>>().map(Key::Tuple),
        _ => None,
    }
}

/// Returns whether two values of this type have the same type in Rust.
fn is_exact(ty: &Type) -> bool {
    !matches!(ty, Type::Ref(_) | Type::Std(Container::Array, _) | Type::Id("MemberId"))
        && ty.children().iter().all(is_exact)
}

/// Returns the spelling of a literal or the name of a constant.
fn constant(value: &Value) -> Option<&str> {
    match value {
        Value::Operation(text, _, none) if none.is_empty() && text != "new" && !text.ends_with("()") => Some(text),
        _ => None,
    }
}

fn is_number_literal(value: &Value) -> bool {
    constant(value).is_some_and(|text| text.starts_with(|letter: char| letter.is_ascii_digit()))
}

fn tuple(items: &[String]) -> String {
    format!("({}{})", items.join(", "), if items.len() == 1 { "," } else { "" })
}

struct Printer<'a> {
    search: &'a Search<'a>,
    functions: &'a Functions,
    /// The enum values that the enclosing arms match, each with its variant.
    variants: Vec<(Value, String)>,
    /// The fields of these variants that are read, each with its variable.
    bound: Vec<(Value, String)>,
    /// The number of variables so far.
    names: usize,
}

impl Printer<'_> {
    fn ty(&self, value: &Value) -> Type {
        self.search.reader.type_of(value)
    }

    fn cases(&mut self, cases: &Cases, ty: &Type) -> Option<String> {
        let mixes_types = self.search.mixes_types;
        let erased = |key: String| if mixes_types { format!("{}({key})", suki_ir::projection::ANY_KEY) } else { key };
        match cases {
            Cases::Value(value) if mixes_types && !is_exact(&self.ty(value)) => None,
            Cases::Value(value) => self.value(value).map(erased),
            Cases::Free => self.any(ty).map(erased),
            Cases::Match(subject, _) if !is_exact(ty) || matches!(self.ty(subject), Type::Ref(_)) => None,
            Cases::Match(subject, arms) => {
                let place = self.place(subject)?;
                let arms = arms.iter().map(|(variant, cases)| {
                    self.variants.push((subject.clone(), variant.clone()));
                    let body = self.cases(cases, ty)?;
                    self.variants.pop();
                    Some(format!("{} => {body}", self.pattern(subject, variant)?))
                });
                Some(format!("match &{place} {{ {} }}", arms.collect::<Option<Vec<_>>>()?.join(", ")))
            }
        }
    }

    /// Prints the pattern of an arm whose body has been printed, and ends the scope of its variables.
    fn pattern(&mut self, subject: &Value, variant: &str) -> Option<String> {
        let mut fields = Vec::new();
        self.bound.retain(|(value, variable)| match value {
            Value::Payload(of, _, field) if **of == *subject => {
                fields.push((field.clone(), variable.clone()));
                false
            }
            _ => true,
        });
        let Some(last) = fields.iter().filter_map(|(field, _)| field.parse::<usize>().ok()).max() else {
            let named =
                fields.iter().map(|(field, variable)| is_member(field).then(|| format!("{field}: {variable}, ")));
            return Some(format!("{variant} {{ {}.. }}", named.collect::<Option<String>>()?));
        };
        let variable = |index: usize| {
            fields.iter().find(|(field, _)| *field == index.to_string()).map_or("_", |(_, variable)| variable.as_str())
        };
        Some(format!("{variant}({}, ..)", (0..=last).map(variable).collect::<Vec<_>>().join(", ")))
    }

    /// Prints some value of a type. A field of the element spreads the load, which a constant puts on one partition.
    fn any(&mut self, ty: &Type) -> Option<String> {
        let field = self.search.fields_within(&self.variants).find(|field| self.ty(field) == *ty);
        match (field, ty) {
            (Some(field), _) => self.value(&field),
            (None, Type::Int(Some(name))) => Some(format!("0{name}")),
            (None, Type::Text) => Some("String::new()".into()),
            (None, Type::Tuple(items)) => {
                Some(tuple(&items.iter().map(|item| self.any(item)).collect::<Option<Vec<_>>>()?))
            }
            (None, _) => None,
        }
    }

    fn place(&mut self, value: &Value) -> Option<String> {
        match value {
            Value::Element => Some("x".into()),
            Value::Field(of, name) if is_member(name) => Some(format!("{}.{name}", self.place(of)?)),
            Value::Payload(..) => {
                if self.bound.iter().all(|(known, _)| known != value) {
                    self.bound.push((value.clone(), format!("y{}", self.names)));
                    self.names += 1;
                }
                self.bound.iter().find(|(known, _)| known == value).map(|(_, variable)| variable.clone())
            }
            _ => None,
        }
    }

    fn value(&mut self, value: &Value) -> Option<String> {
        match value {
            Value::Element | Value::Field(..) | Value::Payload(..) => {
                let ty = self.ty(value);
                self.place(value).filter(|_| ty == ty.owned()).map(|place| format!("{place}.clone()"))
            }
            Value::Tuple(items) => Some(tuple(&self.all(items)?)),
            Value::Made(name, fields) => self.made(value, name, fields),
            Value::If(parts) if is_exact(&self.ty(value)) => {
                let [condition, then, otherwise] = self.all(parts.as_slice())?.try_into().ok()?;
                Some(format!("if {condition} {{ {then} }} else {{ {otherwise} }}"))
            }
            Value::Operation(_, ty, none) if none.is_empty() => match (constant(value)?, ty) {
                (text, Type::Text) => Some(format!("{text}.to_string()")),
                (digits, Type::Int(Some(suffix)) | Type::Float(Some(suffix))) if is_number_literal(value) => {
                    Some(format!("{digits}{suffix}"))
                }
                (text, ty) => ty.is_scalar().then(|| text.into()),
            },
            Value::Operation(name, ty, operands) => self.operation(name, ty, operands),
            Value::If(_) | Value::Is(..) | Value::Never | Value::Unknown(_) => None,
        }
    }

    fn all(&mut self, values: &[Value]) -> Option<Vec<String>> {
        values.iter().map(|value| self.value(value)).collect()
    }

    /// Prints a value as the operand of an operator, or as a receiver.
    fn operand(&mut self, value: &Value) -> Option<String> {
        let is_compound = match value {
            Value::Operation(name, _, operands) => {
                !operands.is_empty() && !name.starts_with('.') && !name.ends_with(')')
            }
            other => matches!(other, Value::If(_) | Value::Made(..)),
        };
        self.value(value).map(|text| if is_compound { format!("({text})") } else { text })
    }

    /// Prints a struct or variant of the program.
    fn made(&mut self, made: &Value, name: &str, fields: &[(String, Value)]) -> Option<String> {
        let declared = self.search.subset.fields_of(name);
        if !matches!(self.ty(made), Type::Own(_)) {
            return None;
        }
        let mut printed = Vec::new();
        for field in &declared {
            let (_, value) = fields.iter().find(|(other, _)| other == field)?;
            // A field that is declared as a reference cannot take an owned value.
            let ty = self.ty(&Value::Payload(Box::new(made.clone()), name.into(), field.clone()));
            let text = self.value(value).filter(|_| ty == ty.owned() && is_member(field))?;
            printed.push(if declared[0] == "0" { text } else { format!("{field}: {text}") });
        }
        Some(match declared.first().is_some_and(|first| first == "0") {
            true => format!("{name}({})", printed.join(", ")),
            false => format!("{name} {{ {} }}", printed.join(", ")),
        })
    }

    fn operation(&mut self, name: &str, ty: &Type, operands: &[Value]) -> Option<String> {
        let types: Vec<Type> = operands.iter().map(|operand| self.ty(operand)).collect();
        if let Some(template) = name.strip_prefix("format!(").and_then(|rest| rest.strip_suffix(')')) {
            return Some(format!("format!({template}, {})", self.all(operands)?.join(", ")));
        }
        // These results are owned, or become so by `to_owned`.
        if !ty.is_scalar() && *ty != Type::Text {
            return None;
        }
        if let Some(function) = name.strip_suffix("()") {
            let borrows = self.functions.borrows(&syn::parse_str(function).ok()?)?.to_vec();
            let is_plain = |ty: &Type| ty.is_scalar() || matches!(ty, Type::Text | Type::Own(_));
            let arguments = borrows.iter().zip(operands).map(|(is_lent, operand)| match is_lent {
                true => Some(format!("&{}", self.operand(operand)?)),
                false => self.value(operand),
            });
            let arguments = arguments.collect::<Option<Vec<_>>>().filter(|_| types.iter().all(is_plain))?;
            return Some(format!("{function}({}).to_owned()", arguments.join(", ")));
        }
        if name.starts_with('.') {
            return self.method(name, ty, operands);
        }
        // rustc evaluates arithmetic on constants, and refuses an overflow that a call hid from it in the source.
        match operands {
            _ if !types.iter().all(Type::is_scalar) => None,
            [one] if name == "as" => Some(format!("{} as {ty}", self.operand(one)?)),
            [one] if one.reads_element() || is_number_literal(one) => Some(format!("{name}{}", self.operand(one)?)),
            [_, amount] if (name == "<<" || name == ">>") && !is_number_literal(amount) => None,
            [left, right] if left.reads_element() || right.reads_element() => {
                Some(format!("{} {name} {}", self.operand(left)?, self.operand(right)?))
            }
            _ => None,
        }
    }

    /// Prints an iterator over borrowed pieces of a string, or an `Option` of one piece.
    fn pieces(&mut self, value: &Value) -> Option<String> {
        let Value::Operation(name, _, operands) = value else { return None };
        let (receiver, arguments) = operands.split_first()?;
        let receiver = match name.as_str() {
            ".last" | ".next" | ".nth" => self.pieces(receiver)?,
            ".lines" | ".rsplit" | ".split" | ".split_whitespace" | ".splitn" | ".strip_prefix" | ".strip_suffix" => {
                self.operand(receiver)?
            }
            _ => return None,
        };
        let literal =
            |argument| constant(argument).filter(|text| text.starts_with(['"', '\'']) || is_number_literal(argument));
        Some(format!("{receiver}{name}({})", arguments.iter().map(literal).collect::<Option<Vec<_>>>()?.join(", ")))
    }

    /// Prints a listed method whose arguments are scalars, or patterns of a string.
    fn method(&mut self, name: &str, ty: &Type, operands: &[Value]) -> Option<String> {
        let (receiver, arguments) = operands.split_first()?;
        let of = self.ty(receiver);
        let is_plain = match &of {
            Type::Std(Container::Option, content) => content.iter().all(Type::is_scalar),
            other => other.is_scalar() || matches!(other, Type::Text | Type::Id(_)),
        };
        if let (".unwrap_or", [default], Type::Text) = (name, arguments, ty) {
            let default = constant(default).filter(|text| text.starts_with('"'))?;
            return Some(format!("{}.unwrap_or({default}).to_owned()", self.pieces(receiver)?));
        }
        let receiver = self.operand(receiver).filter(|_| is_plain)?;
        let arguments = arguments.iter().map(|argument| match constant(argument) {
            Some(literal) if of == Type::Text && literal.starts_with('"') => Some(literal.to_string()),
            _ => self.value(argument).filter(|_| self.ty(argument).is_scalar()),
        });
        let arguments = arguments.collect::<Option<Vec<_>>>()?.join(", ");
        Some(format!("{receiver}{name}({arguments}){}", if *ty == Type::Text { ".to_owned()" } else { "" }))
    }
}
