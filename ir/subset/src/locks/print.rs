//! The closures that give the runtime the keys of an event and the tables of a state. They only borrow, so they cannot panic.

use super::{Entry, Position};
use crate::eval::list_of;
use crate::{Reader, Type, Value};

const END_OF_ARM: &str = "} _ => {} }";

/// Prints one statement. Each field of a variant and each item of a list opens a block, in which it has a variable.
struct Printer<'a> {
    reader: &'a Reader<'a>,
    variables: Vec<Value>,
    opening: String,
    closing: String,
}

fn member(name: &str) -> Option<&str> {
    syn::parse_str::<syn::Member>(name).is_ok().then_some(name)
}

impl<'a> Printer<'a> {
    fn new(reader: &'a Reader<'a>) -> Self {
        Self { reader, variables: Vec::new(), opening: String::new(), closing: String::new() }
    }

    /// Prints an expression that has the encoding of `value`.
    fn key(&mut self, value: &Value) -> Option<String> {
        let parts: Vec<Value> = match value {
            Value::Tuple(items) => items.clone(),
            Value::Made(name, _) if !name.contains("::") => {
                let part = |field: &String| can_serialize(self.reader, name, field).then(|| value.field(field));
                self.reader.subset.fields_of(name).iter().map(part).collect::<Option<_>>()?
            }
            _ => return self.place(value).map(|place| format!("&{place}")),
        };
        let parts = parts.iter().map(|part| Some(self.key(part)? + ", ")).collect::<Option<String>>()?;
        // A key without a part of the element is the same for all events.
        (!parts.is_empty()).then(|| format!("&({parts})"))
    }

    fn place(&mut self, value: &Value) -> Option<String> {
        if let Some(position) = self.variables.iter().position(|known| known == value) {
            return Some(format!("y{position}"));
        }
        let is_boxed = |ty: &Type| matches!(ty, Type::Ref(_));
        let (opening, closing) = match (value, list_of(value)) {
            (Value::Element, _) => return Some("x".into()),
            (Value::Field(of, name), _) if self.reader.type_of(value) != Type::Other => {
                return Some(format!("{}.{}", self.place(of)?, member(name)?));
            }
            (Value::Payload(of, variant, name), _) if !is_boxed(&self.reader.type_of(of)) => {
                let of = self.place(of)?;
                (
                    format!("match &{of} {{ {variant} {{ {}: y{}, .. }} => {{", member(name)?, self.variables.len()),
                    END_OF_ARM,
                )
            }
            (_, Some(list)) if !self.reader.type_of(list).contains(&is_boxed) => {
                let list = self.place(list)?;
                (format!("for y{} in {list}.iter() {{", self.variables.len()), "}")
            }
            _ => return None,
        };
        self.open(&opening, closing);
        self.variables.push(value.clone());
        self.place(value)
    }

    fn open(&mut self, opening: &str, closing: &str) {
        self.opening += opening;
        self.closing.insert_str(0, closing);
    }
}

/// Returns whether a field of the struct `name` can be serialized by itself. A long array has a codec only within its struct.
pub(super) fn can_serialize(reader: &Reader<'_>, name: &str, field: &str) -> bool {
    reader.subset.can_serialize_key(&suki_ir::Ty::path(name), || format!("|x| x.{field}.clone()"))
}

fn reads_payload(value: &Value, subject: &Value) -> bool {
    matches!(value, Value::Payload(of, ..) if **of == *subject)
        || value.parts().into_iter().any(|part| reads_payload(part, subject))
}

/// Returns whether a key consists of parts of the element.
pub(super) fn is_printable(reader: &Reader<'_>, key: &Value) -> bool {
    Printer::new(reader).key(key).is_some()
}

/// Prints the closure that lists `entries`. Fails if the program gives another meaning to the name of a variable.
pub(super) fn keys(reader: &Reader<'_>, entries: &[&Entry], positions: &[Position]) -> Option<String> {
    let statement = |entry: &&Entry| {
        let Some((table, lock)) = entry.lock(positions) else { return Some(String::new()) };
        let mut printer = Printer::new(reader);
        // A field of a variant has its own test.
        for (subject, variant) in entry.variants.iter().filter(|(subject, _)| !reads_payload(&lock, subject)) {
            let opening = format!("match &{} {{ {variant} {{ .. }} => {{", printer.place(subject)?);
            printer.open(&opening, END_OF_ARM);
        }
        let lock = printer.key(&lock)?;
        let call = match is_printable(reader, &entry.key) {
            true => format!("keys.entry({lock}, {}, {});", u8::try_from(table).ok()?, printer.key(&entry.key)?),
            false => format!("keys.lock({lock});"),
        };
        let mut names = (0..printer.variables.len()).map(|position| format!("y{position}"));
        names.all(|name| reader.subset.can_bind(&name)).then(|| printer.opening + &call + &printer.closing)
    };
    let names = ["x", "keys", "state", "table", "message", "out", "event", "effect"];
    let are_free = names.iter().chain(&suki_ir::locks::TYPES).all(|name| reader.subset.can_bind(name));
    let body = entries.iter().map(statement).collect::<Option<String>>()?;
    (are_free && !reader.subset.items.implements("iter")).then(|| format!("|x, keys| {{ {body} }}"))
}

/// Prints the closure that returns each of `tables` by its position.
pub(super) fn table(tables: &[(Vec<String>, Vec<String>)]) -> Option<String> {
    let arm = |(number, (path, _)): (usize, &(Vec<String>, Vec<String>))| {
        let fields = path.iter().map(|field| Some(format!(".{}", member(field)?))).collect::<Option<String>>()?;
        let pattern = if number + 1 == tables.len() { "_".into() } else { number.to_string() };
        Some(format!("{pattern} => &mut (*state){fields}"))
    };
    let arms = tables.iter().enumerate().map(arm).collect::<Option<Vec<_>>>()?;
    (!arms.is_empty()).then(|| format!("|state, table| match table {{ {} }}", arms.join(", ")))
}
