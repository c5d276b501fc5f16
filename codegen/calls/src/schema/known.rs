//! The schemas of types from the standard library, the runtime and common crates.

use super::Schemas;
use serde_json::{Value, json};
use syn::{Item, Type};

/// Returns definitions with the JSON form of the library types that are structs or enums.
pub fn definitions() -> Vec<Item> {
    let file: syn::File = syn::parse_quote! {
        enum Result<T, E> { Ok(T), Err(E) }
        enum Bound<T> { Unbounded, Included(T), Excluded(T) }
        struct Duration { secs: u64, nanos: u32 }
        struct SystemTime { secs_since_epoch: u64, nanos_since_epoch: u32 }
        struct Range<T> { start: T, end: T }
        struct RangeInclusive<T> { start: T, end: T }
        struct Lww<T> { stamp: u64, value: T }
        struct Incarnation { generation: u64, id: u64 }
    };
    file.items
}

/// Checks whether a path that starts with `root` can name one of the [`definitions`]. A path of one segment has an empty root.
pub fn is_standard(root: &str) -> bool {
    ["", "crate", "std", "core", "alloc", "suki", "suki_runtime", "suki_runtime_base"].contains(&root)
}

impl Schemas {
    /// Returns the schema of a type that has no definition. `root` is the first segment of its path.
    pub(super) fn of_known(&mut self, root: &str, name: &str, arguments: &[&Type]) -> Value {
        let bounded = |format: &str, minimum: i64, maximum: i64| json!({ "type": "integer", "format": format, "minimum": minimum, "maximum": maximum });
        let formatted = |format: &str| json!({ "type": "string", "format": format });
        let is_of = |krate: &str| root == krate || is_standard(root);
        match (name, arguments) {
            ("Uuid", _) if is_of("uuid") => formatted("uuid"),
            ("DateTime", _) if is_of("chrono") => formatted("date-time"),
            ("NaiveDate", _) if is_of("chrono") => formatted("date"),
            ("NaiveTime" | "NaiveDateTime", _) if is_of("chrono") => json!({ "type": "string" }),
            ("Decimal", _) if is_of("rust_decimal") => json!({ "type": "string" }),
            ("Bytes", _) if is_of("bytes") => json!({ "type": "array", "items": bounded("int32", 0, 255) }),
            ("IndexMap", [_, value, ..]) if is_of("indexmap") => self.map(value),
            _ if !is_standard(root) => json!({}),
            ("bool", []) => json!({ "type": "boolean" }),
            // `int32` and `int64` are the integer formats that all generators know.
            ("u8", []) => bounded("int32", 0, u8::MAX.into()),
            ("u16", []) => bounded("int32", 0, u16::MAX.into()),
            ("u32" | "MemberId", _) => bounded("int64", 0, u32::MAX.into()),
            ("u64" | "usize" | "ClientId", []) => json!({ "type": "integer", "format": "int64", "minimum": 0 }),
            ("u128", []) => json!({ "type": "integer", "minimum": 0 }),
            ("i8", []) => bounded("int32", i8::MIN.into(), i8::MAX.into()),
            ("i16", []) => bounded("int32", i16::MIN.into(), i16::MAX.into()),
            ("i32", []) => json!({ "type": "integer", "format": "int32" }),
            ("i64" | "isize", []) => json!({ "type": "integer", "format": "int64" }),
            ("i128", []) => json!({ "type": "integer" }),
            ("f32", []) => json!({ "type": "number", "format": "float" }),
            ("f64", []) => json!({ "type": "number", "format": "double" }),
            ("char", []) => json!({ "type": "string", "minLength": 1, "maxLength": 1 }),
            ("String" | "str" | "PathBuf" | "IpAddr" | "SocketAddr", []) => json!({ "type": "string" }),
            ("Ipv4Addr", []) => formatted("ipv4"),
            ("Ipv6Addr", []) => formatted("ipv6"),
            ("PhantomData", _) => json!({ "type": "null" }),
            ("Option", [inner]) => json!({ "anyOf": [self.of_type(inner), { "type": "null" }] }),
            ("Box" | "Arc" | "Rc" | "Cow" | "Reverse" | "Wrapping" | "NonZero" | "Max" | "Min", [inner, ..]) => {
                self.of_type(inner)
            }
            ("Vec" | "VecDeque" | "LinkedList" | "BTreeSet" | "HashSet" | "BinaryHeap" | "SetUnion", [inner, ..]) => {
                json!({ "type": "array", "items": self.of_type(inner) })
            }
            ("BTreeMap" | "HashMap" | "MapUnion", [_, value, ..]) => self.map(value),
            ("Pair", [first, second]) => super::tuple(vec![self.of_type(first), self.of_type(second)]),
            _ => match name.strip_prefix("NonZero") {
                Some(integer) => self.of_known(root, &integer.to_lowercase(), &[]),
                None => json!({}),
            },
        }
    }

    fn map(&mut self, value: &Type) -> Value {
        json!({ "type": "object", "additionalProperties": self.of_type(value) })
    }
}
