//! Types, as far as the subset distinguishes them.

use std::fmt;

const INTEGERS: [&str; 12] = ["u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize"];

/// The type of a value. It may have fewer references than the type that rustc infers, but never more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    /// A type that is not known, such as one of another crate.
    Other,
    /// The placeholder `_`, or a missing annotation.
    Infer,
    /// An integer; without a name for a literal whose type is still open.
    Int(Option<&'static str>),
    /// A floating-point number; without a name for a literal whose type is still open.
    Float(Option<&'static str>),
    /// `bool`.
    Bool,
    /// `char`.
    Char,
    /// `String` or `str`, which are compared and encoded alike.
    Text,
    /// `ClientId`, `MemberId`, `Incarnation` or `UniqueIds`.
    Id(&'static str),
    /// A tuple.
    Tuple(Vec<Type>),
    /// A reference or a `Box`.
    Ref(Box<Type>),
    /// A container of the standard library with its type arguments.
    Std(Container, Vec<Type>),
    /// A struct or enum of the program. In the types of its fields, type parameters are [`Type::Other`].
    Own(String),
}

/// A generic type of the standard library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Container {
    Option,
    Result,
    /// `Vec` or a slice.
    Vec,
    Array,
    VecDeque,
    BTreeMap,
    BTreeSet,
    HashMap,
    HashSet,
    /// Any iterator that ends.
    Iterator,
}

impl Container {
    pub(crate) fn is_map(self) -> bool {
        matches!(self, Container::BTreeMap | Container::HashMap)
    }

    pub(crate) fn is_set(self) -> bool {
        matches!(self, Container::BTreeSet | Container::HashSet)
    }
}

impl Type {
    pub(crate) const UNIT: Type = Type::Tuple(Vec::new());
    pub(crate) const IDS: Type = Type::Id(suki_ir::unique_ids::TYPE);

    /// Returns the type that the standard library or the runtime calls `name`.
    pub(crate) fn standard(name: &str, mut arguments: Vec<Type>) -> Type {
        let (container, count) = match name {
            "bool" => return Type::Bool,
            "char" => return Type::Char,
            "String" | "str" => return Type::Text,
            "f32" => return Type::Float(Some("f32")),
            "f64" => return Type::Float(Some("f64")),
            "ClientId" => return Type::Id("ClientId"),
            "MemberId" => return Type::Id("MemberId"),
            "Incarnation" => return Type::Id("Incarnation"),
            "MemberIncarnation" => return Type::Id("MemberIncarnation"),
            suki_ir::unique_ids::TYPE => return Type::IDS,
            "Box" => return arguments.pop().map_or(Type::Other, Type::reference),
            "Option" => (Container::Option, 1),
            "Vec" => (Container::Vec, 1),
            "VecDeque" => (Container::VecDeque, 1),
            "BTreeSet" => (Container::BTreeSet, 1),
            "HashSet" => (Container::HashSet, 1),
            "BTreeMap" => (Container::BTreeMap, 2),
            "HashMap" => (Container::HashMap, 2),
            _ => {
                return INTEGERS.iter().find(|known| **known == name).map_or(Type::Other, |name| Type::Int(Some(name)));
            }
        };
        // A further argument would be a hasher or an allocator.
        if arguments.len() > count {
            return Type::Other;
        }
        arguments.resize(count, Type::Infer);
        Type::Std(container, arguments)
    }

    pub(crate) fn of(container: Container, item: Type) -> Type {
        Type::Std(container, vec![item])
    }

    pub(crate) fn reference(self) -> Type {
        Type::Ref(Box::new(self))
    }

    /// Returns the type behind all outer references.
    pub(crate) fn peeled(&self) -> &Type {
        match self {
            Type::Ref(inner) => inner.peeled(),
            other => other,
        }
    }

    /// Counts the outer references.
    pub(crate) fn references(&self) -> usize {
        match self {
            Type::Ref(inner) => 1 + inner.references(),
            _ => 0,
        }
    }

    /// Removes all references, which affect neither equality nor encoding.
    pub fn owned(&self) -> Type {
        match self {
            Type::Ref(inner) => inner.owned(),
            Type::Tuple(items) => Type::Tuple(items.iter().map(Type::owned).collect()),
            Type::Std(container, items) => Type::Std(*container, items.iter().map(Type::owned).collect()),
            other => other.clone(),
        }
    }

    /// Returns the components of a tuple, the type arguments of a container, or the target of a reference.
    pub fn children(&self) -> &[Type] {
        match self {
            Type::Tuple(items) | Type::Std(_, items) => items,
            Type::Ref(inner) => std::slice::from_ref(inner),
            _ => &[],
        }
    }

    /// Returns the type argument at `index` of the container behind references.
    pub(crate) fn argument(&self, index: usize) -> Type {
        match self.peeled() {
            Type::Std(_, arguments) => arguments.get(index).cloned().unwrap_or(Type::Other),
            _ => Type::Other,
        }
    }

    pub(crate) fn container(&self) -> Option<Container> {
        match self.peeled() {
            Type::Std(container, _) => Some(*container),
            _ => None,
        }
    }

    pub(crate) fn size(&self) -> usize {
        1 + self.children().iter().map(Type::size).sum::<usize>()
    }

    /// Returns whether a part of the type is not known.
    pub(crate) fn has_other(&self) -> bool {
        self.contains(&|ty| *ty == Type::Other)
    }

    /// Returns whether the type or a part of it satisfies `is`.
    pub(crate) fn contains(&self, is: &dyn Fn(&Type) -> bool) -> bool {
        is(self) || self.children().iter().any(|child| child.contains(is))
    }

    /// Returns whether this is a number, `bool` or `char`.
    pub fn is_scalar(&self) -> bool {
        matches!(self, Type::Int(_) | Type::Float(_) | Type::Bool | Type::Char)
    }

    /// Returns whether this is the type of a literal that rustc takes from the context.
    pub(crate) fn is_open(&self) -> bool {
        matches!(self, Type::Int(None) | Type::Float(None))
    }

    /// Returns whether a value of this type can be used as `expected` without a call of `Deref`.
    pub(crate) fn fits(&self, expected: &Type) -> bool {
        let is_borrowed = matches!(expected, Type::Ref(_));
        let all = |a: &[Type], b: &[Type]| a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.fits(b));
        match (self.peeled(), expected.peeled()) {
            (Type::Infer, _) | (_, Type::Infer) => true,
            // Only references are coerced.
            (Type::Other, _) | (_, Type::Other) => !is_borrowed,
            (Type::Int(a), Type::Int(b)) | (Type::Float(a), Type::Float(b)) => a.is_none() || b.is_none() || a == b,
            (Type::Tuple(a), Type::Tuple(b)) => all(a, b),
            (Type::Std(one, a), Type::Std(other, b)) => one == other && all(a, b),
            (a, b) => a == b,
        }
    }

    /// Completes `self`, the type that is stated, with what is known from `actual`.
    pub(crate) fn completed(&self, actual: &Type) -> Type {
        let all = |a: &[Type], b: &[Type]| a.iter().zip(b).map(|(a, b)| a.completed(b)).collect();
        match (self, actual.peeled()) {
            (Type::Infer, _) => actual.clone(),
            (Type::Int(None), known @ Type::Int(_)) | (Type::Float(None), known @ Type::Float(_)) => known.clone(),
            (Type::Ref(inner), actual) => inner.completed(actual).reference(),
            (Type::Tuple(a), Type::Tuple(b)) if a.len() == b.len() => Type::Tuple(all(a, b)),
            (Type::Std(one, a), Type::Std(other, b)) if one == other => Type::Std(*one, all(a, b)),
            _ => self.clone(),
        }
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |items: &[Type]| items.iter().map(Type::to_string).collect::<Vec<_>>().join(", ");
        match self {
            Type::Other | Type::Infer | Type::Int(None) | Type::Float(None) => f.write_str("_"),
            Type::Int(Some(name)) | Type::Float(Some(name)) | Type::Id(name) => f.write_str(name),
            Type::Bool => f.write_str("bool"),
            Type::Char => f.write_str("char"),
            Type::Text => f.write_str("String"),
            Type::Tuple(items) => write!(f, "({})", list(items)),
            Type::Ref(inner) => write!(f, "&{inner}"),
            Type::Std(container, arguments) => write!(f, "{container:?}<{}>", list(arguments)),
            Type::Own(name) => f.write_str(name),
        }
    }
}
