//! The classes of types, constructors and patterns.

use super::{Reader, member};
use crate::reliance::classes::{Class, ITEM, Mark};
use syn::{GenericArgument, Pat, Path, PathArguments, PathSegment, Type};

impl Reader<'_> {
    /// Returns a class for the values of a type. All values of a struct or enum of the program have the same one.
    pub fn typed(&mut self, ty: &Type) -> Class {
        match ty {
            Type::Reference(syn::TypeReference { elem, .. }) | Type::Paren(syn::TypeParen { elem, .. }) => {
                self.typed(elem)
            }
            Type::Array(syn::TypeArray { elem, .. }) | Type::Slice(syn::TypeSlice { elem, .. }) => {
                let item = self.typed(elem);
                self.classes.list(item)
            }
            Type::Tuple(tuple) => {
                let components = Vec::from_iter(tuple.elems.iter().map(|ty| self.typed(ty)));
                self.classes.tuple(&components)
            }
            Type::Path(ty) => self.named(&ty.path.segments[ty.path.segments.len() - 1]),
            _ => self.classes.fresh(),
        }
    }

    pub(super) fn named(&mut self, segment: &PathSegment) -> Class {
        let name = self.resolved(segment);
        let mut arguments = [self.classes.fresh(), self.classes.fresh()];
        if let PathArguments::AngleBracketed(given) = &segment.arguments {
            for (class, argument) in arguments.iter_mut().zip(&given.args) {
                if let GenericArgument::Type(ty) = argument {
                    *class = self.typed(ty);
                }
            }
        }
        let [first, second] = arguments;
        match name.as_str() {
            name if self.items.data.contains_key(name) || self.items.aliases.contains_key(name) => self.declared(name),
            "Box" => first,
            "Option" | "Result" => self.classes.items(first),
            "Vec" | "VecDeque" => self.classes.list(first),
            "BTreeSet" | "HashSet" => self.classes.table(first, None),
            "BTreeMap" | "HashMap" => self.classes.table(first, Some(second)),
            "SequenceMap" => self.classes.table(second, Some(first)),
            "BinaryHeap" => self.classes.marked(Mark::Ordered),
            "MemberId" => self.classes.marked(Mark::Member),
            suki_ir::unique_ids::TYPE => self.classes.named(&name),
            _ => self.classes.fresh(),
        }
    }

    pub(super) fn declared(&mut self, name: &str) -> Class {
        if let Some(class) = self.types.get(name) {
            return *class;
        }
        let (items, alias) = (self.items, self.items.aliases.get(name));
        let class = if alias.is_some() { self.classes.fresh() } else { self.classes.named(name) };
        self.types.insert(name.into(), class);
        if let Some(ty) = alias {
            let aliased = self.typed(ty);
            self.classes.merge(class, aliased);
        }
        for (name, ty) in items.data.get(name).iter().flat_map(|data| &data.fields) {
            let field = self.typed(ty);
            self.classes.store(class, name, field);
        }
        class
    }

    /// Returns the name of a segment, with `Self` replaced.
    pub(super) fn resolved(&self, segment: &PathSegment) -> String {
        let owner = self.calls.last().and_then(|function| function.owner.clone());
        owner.filter(|_| segment.ident == "Self").unwrap_or_else(|| segment.ident.to_string())
    }

    /// Returns the class of the struct or variant that `path` names, and the prefix of its fields.
    pub(super) fn constructor(&mut self, path: &Path) -> Option<(Class, String)> {
        let names = Vec::from_iter(path.segments.iter().rev().map(|segment| self.resolved(segment)));
        let (items, name, owner) = (self.items, &names[0], names.get(1));
        match (owner, name.as_str()) {
            (None, "Some" | "None" | "Ok") => {
                let item = self.classes.fresh();
                Some((self.classes.record(&[(ITEM, item), ("Some.0", item)]), "Some.".into()))
            }
            (None, "Err") => Some((self.classes.fresh(), "Err.".into())),
            (None, name) if items.data.contains_key(name) => Some((self.declared(name), String::new())),
            _ => {
                let mut enums = items.data.iter().filter(|(_, data)| data.variants.contains(name));
                let (ty, _) = enums.find(|(ty, _)| owner.is_none_or(|owner| owner == *ty))?;
                Some((self.declared(ty), format!("{name}.")))
            }
        }
    }

    /// Matches `pattern` against the values of `class`, and adds its variables to the scope.
    pub(super) fn bind(&mut self, pattern: &Pat, class: Class) {
        match pattern {
            Pat::Wild(_) | Pat::Rest(_) => {}
            Pat::Ident(it) if !it.ident.to_string().starts_with(char::is_uppercase) => {
                self.scope.push((it.ident.to_string(), class));
                it.subpat.iter().for_each(|(_, inner)| self.bind(inner, class));
            }
            Pat::Ident(_) | Pat::Path(_) | Pat::Lit(_) | Pat::Range(_) => _ = self.classes.mark(class, Mark::Computed),
            Pat::Reference(syn::PatReference { pat, .. }) | Pat::Paren(syn::PatParen { pat, .. }) => {
                self.bind(pat, class)
            }
            Pat::Type(it) => self.bind_typed(it, class),
            Pat::Or(it) => {
                let start = self.scope.len();
                it.cases.iter().for_each(|case| self.bind(case, class));
                for (name, class) in self.scope[start..].iter() {
                    let last = self.variable(name).unwrap_or(*class);
                    self.classes.merge(*class, last);
                }
            }
            Pat::Slice(it) if !it.elems.iter().any(|it| matches!(it, Pat::Ident(it) if it.subpat.is_some())) => {
                let item = self.classes.field(class, ITEM);
                it.elems.iter().for_each(|pattern| self.bind(pattern, item));
            }
            Pat::Tuple(it) => self.bind_components(&it.elems, class, ""),
            Pat::TupleStruct(it) => {
                let prefix = self.construct(&it.path, class);
                self.bind_components(&it.elems, class, &prefix);
            }
            Pat::Struct(it) => {
                let prefix = self.construct(&it.path, class);
                for field in &it.fields {
                    let inner = self.classes.field(class, &format!("{prefix}{}", member(&field.member)));
                    self.bind(&field.pat, inner);
                }
            }
            _ => _ = self.classes.mark(class, Mark::Opaque),
        }
    }

    pub(super) fn bind_typed(&mut self, pattern: &syn::PatType, class: Class) {
        let stated = self.typed(&pattern.ty);
        self.classes.merge(class, stated);
        self.bind(&pattern.pat, class);
    }

    /// Records that `path` constructs values of `class`, and returns the prefix of its fields.
    pub(super) fn construct(&mut self, path: &Path, class: Class) -> String {
        let (made, prefix) =
            self.constructor(path).unwrap_or_else(|| (self.classes.marked(Mark::Opaque), String::new()));
        self.classes.merge(class, made);
        prefix
    }

    fn bind_components<'p>(&mut self, patterns: impl IntoIterator<Item = &'p Pat>, class: Class, prefix: &str) {
        let mut follows_rest = false;
        for (at, pattern) in patterns.into_iter().enumerate() {
            // The positions after `..` are not known.
            if follows_rest {
                self.classes.mark(class, Mark::Opaque);
            }
            follows_rest |= matches!(pattern, Pat::Rest(_));
            let component = self.classes.field(class, &format!("{prefix}{at}"));
            self.bind(pattern, component);
        }
    }
}
