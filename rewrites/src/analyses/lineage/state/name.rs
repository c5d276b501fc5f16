//! The key of a table entry, here called its *name*, as a function of the element in a normal form.

use super::library;
use crate::Key;
use std::fmt::Write as _;

/// A function of the element.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Name {
    Element,
    Field(Box<Name>, String),
    /// A field of one variant.
    Payload {
        of: Box<Name>,
        /// The path of the variant, such as `Request::Reserve`.
        variant: String,
        field: String,
    },
    Tuple(Vec<Name>),
    /// A literal or a constant.
    Constant(String),
    /// An operation on values that are copied: `/`, `as u64`; or a method: `.trim`.
    Computed(String, Vec<Name>),
    /// A call of a function of the program that is not inlined.
    Called {
        function: String,
        /// The arguments, each with whether it is borrowed.
        given: Vec<(bool, Name)>,
    },
}

impl Name {
    /// Returns the field called `field`, or `None` if it is unknown.
    pub fn field(&self, field: &str) -> Option<Name> {
        match self {
            Name::Element | Name::Field(..) | Name::Payload { .. } => {
                Some(Name::Field(Box::new(self.clone()), field.to_string()))
            }
            Name::Tuple(items) => field.parse::<usize>().ok().and_then(|index| items.get(index)).cloned(),
            Name::Constant(_) | Name::Computed(..) | Name::Called { .. } => None,
        }
    }

    /// Returns the name of the field, if this is a field access.
    pub(crate) fn last_field(&self) -> Option<&str> {
        match self {
            Name::Field(_, field) | Name::Payload { field, .. } => Some(field),
            _ => None,
        }
    }

    /// Returns the value at a path of fields.
    pub fn at(&self, path: &[String]) -> Option<Name> {
        path.iter().try_fold(self.clone(), |name, field| name.field(field))
    }

    /// Lists the positions at which a partitioning key may be: the whole name and, for a tuple, each of its fields.
    pub fn places(&self) -> Vec<Vec<String>> {
        let items = match self {
            Name::Tuple(items) => items.len(),
            _ => 0,
        };
        std::iter::once(Vec::new()).chain((0..items).map(|index| vec![index.to_string()])).collect()
    }

    fn parts(&self) -> Vec<&Name> {
        match self {
            Name::Element | Name::Constant(_) => Vec::new(),
            Name::Field(of, _) | Name::Payload { of, .. } => vec![of],
            Name::Tuple(items) | Name::Computed(_, items) => items.iter().collect(),
            Name::Called { given, .. } => given.iter().map(|(_, name)| name).collect(),
        }
    }

    /// Counts its nodes.
    pub fn size(&self) -> usize {
        1 + self.parts().into_iter().map(Name::size).sum::<usize>()
    }

    /// Returns whether the name depends on the element.
    pub(crate) fn is_of_element(&self) -> bool {
        *self == Name::Element || self.parts().iter().any(|part| part.is_of_element())
    }

    /// Returns the enum inside the element whose fields the name reads, and its variant. Returns `Some(None)` if it reads no
    /// variant, and `None` if it reads several.
    pub fn sort(&self) -> Option<Option<(Name, String)>> {
        let inside = self.parts().into_iter().map(Name::sort).collect::<Option<Vec<_>>>()?;
        let own = match self {
            Name::Payload { of, variant, .. } => Some(((**of).clone(), variant.clone())),
            _ => None,
        };
        let mut all = inside.into_iter().flatten().chain(own);
        let first = all.next();
        all.all(|other| Some(&other) == first.as_ref()).then_some(first)
    }

    /// Converts a field, or a tuple of fields, to a key.
    pub(crate) fn to_key(&self) -> Option<Key> {
        match self {
            Name::Element => Some(Key::whole()),
            Name::Field(of, field) => match of.to_key()? {
                Key::Path(path) => Some(Key::Path([path.as_slice(), std::slice::from_ref(field)].concat())),
                Key::Tuple(_) | Key::Closure(_) => None,
            },
            Name::Tuple(items) => items.iter().map(Name::to_key).collect::<Option<_>>().map(Key::Tuple),
            Name::Payload { .. } | Name::Constant(_) | Name::Computed(..) | Name::Called { .. } => None,
        }
    }

    /// Prints the name as an expression over the element `x`. `bound` returns the variable for each field of a variant.
    pub fn text(&self, bound: &dyn Fn(&str) -> Option<String>) -> Option<String> {
        let operand = |name: &Name| {
            let text = name.text(bound)?;
            Some(if matches!(name, Name::Computed(..)) { format!("({text})") } else { text })
        };
        match self {
            Name::Element | Name::Field(..) | Name::Payload { .. } => Some(format!("{}.clone()", self.leaf(bound)?)),
            Name::Constant(text) => Some(text.clone()),
            Name::Tuple(items) => {
                let items = items.iter().map(|item| item.text(bound)).collect::<Option<Vec<_>>>()?;
                Some(if items.len() == 1 { format!("({},)", items[0]) } else { format!("({})", items.join(", ")) })
            }
            Name::Called { function, given } => {
                let one = |(is_lent, name): &(bool, Name)| {
                    Some(format!("{}{}", if *is_lent { "&" } else { "" }, operand(name)?))
                };
                let given = given.iter().map(one).collect::<Option<Vec<_>>>()?;
                Some(format!("{function}({})", given.join(", ")))
            }
            Name::Computed(sign, items) if sign.starts_with("format!") => {
                let items = items.iter().map(operand).collect::<Option<Vec<_>>>()?;
                Some(format!("format!({}, {})", sign.trim_start_matches("format!"), items.join(", ")))
            }
            Name::Computed(sign, items) if sign.starts_with('.') => {
                let (receiver, given) = items.split_first()?;
                let given = given.iter().map(operand).collect::<Option<Vec<_>>>()?.join(", ");
                let owned = if library::borrows(&sign[1..]) { ".to_owned()" } else { "" };
                Some(format!("{}{sign}({given}){owned}", operand(receiver)?))
            }
            Name::Computed(sign, items) => match items.as_slice() {
                [one] if sign.starts_with("as ") => Some(format!("{} {sign}", operand(one)?)),
                [one] => Some(format!("{sign}{}", operand(one)?)),
                [left, right] => Some(format!("{} {sign} {}", operand(left)?, operand(right)?)),
                _ => None,
            },
        }
    }

    /// Prints a field of the element, such as `x.1.id`. The fields of a payload have the names that `bound` gives them.
    pub fn leaf(&self, bound: &dyn Fn(&str) -> Option<String>) -> Option<String> {
        match self {
            Name::Element => Some("x".to_string()),
            Name::Field(of, field) => Some(format!("{}.{field}", of.leaf(bound)?)),
            Name::Payload { field, .. } => bound(field),
            _ => None,
        }
    }

    /// Prints the `match` arm that computes the name for one variant, such as `Put(_, y, ..) => y.key.clone()`.
    pub fn arm(&self, variant: &str) -> Option<String> {
        let mut fields = Vec::new();
        self.payloads(&mut fields);
        let called = |field: &str| {
            let index = fields.iter().position(|known| known == field)?;
            Some(if index == 0 { "y".to_string() } else { format!("y{index}") })
        };
        let mut pattern = String::new();
        if fields.first()?.parse::<usize>().is_ok() {
            let last = fields.iter().filter_map(|field| field.parse::<usize>().ok()).max()?;
            for index in 0..=last {
                let _ = write!(pattern, "{}, ", called(&index.to_string()).unwrap_or_else(|| "_".into()));
            }
            pattern = format!("{variant}({pattern}..)");
        } else {
            for field in &fields {
                let _ = write!(pattern, "{field}: {}, ", called(field)?);
            }
            pattern = format!("{variant} {{ {pattern}.. }}");
        }
        Some(format!("{pattern} => {}", self.text(&called)?))
    }

    /// Adds the fields of variants that the name reads to `found`, in order of first use.
    fn payloads(&self, found: &mut Vec<String>) {
        if let Name::Payload { field, .. } = self
            && !found.contains(field)
        {
            found.push(field.clone());
        }
        self.parts().into_iter().for_each(|part| part.payloads(found));
    }
}
