//! Writes the arguments of a flow into the closures, types, constants and items of its body.
//!
//! Substitution follows Rust's scopes. It replaces only the free occurrences of a name, and renames a local declaration that would
//! otherwise capture a name in an argument. Everything else keeps its text, on which the fingerprints of stored state depend.

mod finder;

use crate::text::bounds;
use crate::text::fragment::Expression;
use crate::text::groups::Tokens;
use crate::text::tokens::canonical;
use crate::{Diagnostic, Quoted, Span};
use std::collections::{HashMap, HashSet};
use suki_names::{Code, Edits};
use syn::visit::Visit;

/// What stands for the parameters of one use.
#[derive(Default)]
pub(super) struct Substitution {
    /// Locations: they stand in types, `MemberId<members>`.
    pub(super) locations: HashMap<String, String>,
    /// How many members locations have: the text and the value of `members::COUNT`, and of `members::SLOTS`.
    pub(super) counts: HashMap<String, [(String, u32); 2]>,
    pub(super) constants: HashMap<String, Expression>,
    /// The values of the constants that are integers. A pattern cannot contain their expressions.
    pub(super) integers: HashMap<String, i128>,
    /// The constants that have the name of a type, which takes precedence in a generic argument.
    pub(super) also_types: HashSet<String>,
    /// The names of constants, and the names in their arguments, that a glob import could hide.
    pub(super) importable: HashSet<String>,
    pub(super) types: HashMap<String, String>,
    /// The new names of the flow's constants and functions whose own names are taken.
    pub(super) values: HashMap<String, String>,
    /// The new names of the flow's types whose own names are taken.
    pub(super) type_names: HashMap<String, String>,
}

/// The syntax of a text.
#[derive(Clone, Copy)]
enum Syntax {
    Expression,
    Type,
    Item,
}

impl Syntax {
    /// Parses a text and passes it to `read`. Returns none if the text is invalid, which is reported elsewhere.
    fn parse<T>(self, text: &str, read: impl FnOnce(Code) -> T) -> Option<T> {
        Some(match self {
            Syntax::Expression => read(Code::Expression(&syn::parse_str(text).ok()?)),
            Syntax::Type => read(Code::Type(&syn::parse_str(text).ok()?)),
            Syntax::Item => read(Code::Item(&syn::parse_str(text).ok()?)),
        })
    }
}

/// The strings in `serde` attributes that contain code.
#[derive(Default)]
struct SerdePaths(Vec<(syn::LitStr, Syntax)>);

impl Visit<'_> for SerdePaths {
    fn visit_attribute(&mut self, attribute: &syn::Attribute) {
        for argument in crate::serde_attribute::arguments(&attribute.meta, &|_| true) {
            let syn::Meta::NameValue(syn::MetaNameValue { path, value: syn::Expr::Lit(value), .. }) = argument else {
                continue;
            };
            let syntax = match path.get_ident().map(ToString::to_string).as_deref() {
                Some("from" | "try_from" | "into" | "remote" | "with") => Syntax::Type,
                Some("default" | "serialize_with" | "deserialize_with" | "skip_serializing_if") => Syntax::Expression,
                _ => continue,
            };
            if let syn::Lit::Str(text) = value.lit {
                self.0.push((text, syntax));
            }
        }
    }
}

impl Substitution {
    /// A closure with the arguments in it.
    ///
    /// # Errors
    /// Fails if the result exceeds a limit, or if an argument cannot stand where its parameter does.
    pub(super) fn closure(&self, closure: &Quoted) -> Result<Quoted, Diagnostic> {
        self.written(closure, Syntax::Expression)
    }

    /// A type with the arguments in it.
    ///
    /// # Errors
    /// Fails if the result exceeds a limit, or if an argument cannot stand where its parameter does.
    pub(super) fn ty(&self, ty: &Quoted) -> Result<Quoted, Diagnostic> {
        self.written(ty, Syntax::Type)
    }

    /// A constant with the arguments in it.
    ///
    /// # Errors
    /// Fails if the result exceeds a limit, or if an argument cannot stand where its parameter does.
    pub(super) fn constant(&self, constant: &Expression) -> Result<Expression, Diagnostic> {
        // One that is the argument needs no parentheses around it.
        if let syn::Expr::Path(path) = &constant.tree
            && let Some(word) = path.path.get_ident()
            && let Some(argument) = self.constants.get(&word.to_string())
        {
            let quoted = Quoted::from_canonical(argument.quoted.text(), constant.quoted.span());
            return Ok(Expression { quoted, ..argument.clone() });
        }
        let quoted = self.written(&constant.quoted, Syntax::Expression)?;
        match syn::parse_str(quoted.text()) {
            Ok(tree) if quoted != constant.quoted => Ok(Expression { tree, quoted, offset: None }),
            _ => Ok(constant.clone()),
        }
    }

    /// An item with the arguments in it.
    ///
    /// # Errors
    /// Fails if the result exceeds a limit, or if an argument cannot stand where its parameter does.
    pub(super) fn item(&self, text: &str, span: Span) -> Result<String, Diagnostic> {
        let text = self.with_serde_paths(&self.replaced(text, Syntax::Item, span)?, span)?;
        if let Some(tokens) = Tokens::of_rust(&text) {
            let all = 0..tokens.list.len();
            let at = |error| Diagnostic { span, ..error };
            bounds::sized(&tokens, all.clone(), span).map_err(at)?;
            bounds::fragment(&tokens, all, span).map_err(at)?;
        }
        Ok(text)
    }

    /// Substitutes into the strings by which the `serde` attributes of an item name functions and types.
    fn with_serde_paths(&self, item: &str, span: Span) -> Result<String, Diagnostic> {
        let mut paths = SerdePaths::default();
        if let Some(parsed) = item.contains("serde").then(|| syn::parse_str(item).ok()).flatten() {
            paths.visit_item(&parsed);
        }
        let mut edits = Edits::default();
        for (path, syntax) in paths.0 {
            let written = self.replaced(&path.value(), syntax, span)?;
            if written != path.value() {
                edits.replace(path.span().byte_range(), format!("{written:?}"));
            }
        }
        Ok(edits.apply(item))
    }

    /// Returns the name that an item of the flow has at this use, if that is another one.
    pub(super) fn renamed(&self, name: &str) -> Option<&String> {
        self.values.get(name).or_else(|| self.type_names.get(name))
    }

    fn replaced(&self, text: &str, syntax: Syntax, span: Span) -> Result<String, Diagnostic> {
        let names = [&self.locations, &self.types, &self.values, &self.type_names].into_iter().flat_map(HashMap::keys);
        if !names.chain(self.constants.keys()).any(|name| text.contains(name.as_str())) {
            return Ok(text.to_string());
        }
        syntax.parse(text, |code| finder::substitute(self, code, text, span)).unwrap_or_else(|| Ok(text.to_string()))
    }

    fn written(&self, quoted: &Quoted, syntax: Syntax) -> Result<Quoted, Diagnostic> {
        let text = self.replaced(quoted.text(), syntax, quoted.span())?;
        if text == quoted.text() {
            return Ok(quoted.clone());
        }
        let Some(tokens) = Tokens::of_rust(&text) else { return Ok(quoted.clone()) };
        let all = 0..tokens.list.len();
        let at = |error| Diagnostic { span: quoted.span(), ..error };
        bounds::sized(&tokens, all.clone(), quoted.span()).map_err(at)?;
        bounds::fragment(&tokens, all.clone(), quoted.span()).map_err(at)?;
        Ok(Quoted::from_canonical(canonical(&tokens, all), quoted.span()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_written_where_the_parameter_is_meant() {
        let text = "k";
        let tree = syn::parse_str("N + 1").expect("an expression");
        let quoted = Quoted::from_canonical("N + 1", Span::NONE);
        let constants = HashMap::from([(text.to_string(), Expression { tree, quoted, offset: None })]);
        let locations = HashMap::from([("members".to_string(), "acceptors".to_string())]);
        let types = HashMap::from([("T".to_string(), "Vec<u64>".to_string())]);
        let type_names = HashMap::from([("Log".to_string(), "Log2".to_string())]);
        let counts = HashMap::from([("members".to_string(), [("(2 * F)".to_string(), 2), ("7".to_string(), 7)])]);
        let substitution = Substitution { locations, counts, constants, types, type_names, ..Substitution::default() };
        let check = |text: &str, expect: &str| {
            let closure = Quoted::from_canonical(text, Span::NONE);
            assert_eq!(substitution.closure(&closure).map(|closure| closure.text().to_string()), Ok(expect.into()));
        };
        check("|x| x + k", "|x| x + (N + 1)");
        check("|x| x.k + k", "|x| x.k + (N + 1)");
        check("|k| k", "|k| k");
        check("|x| { let k = 1; k }", "|x| { let k = 1; k }");
        check("|x| S { k, a: k }", "|x| S { k: (N + 1), a: (N + 1) }");
        check("|x| vec![0; k]", "|x| vec![0; (N + 1)]");
        check("|x| format!(\"{} {}\", x.k, k)", "|x| format!(\"{} {}\", x.k, (N + 1))");
        check("|x: MemberId<members>| members", "|x: MemberId<acceptors>| members");
        check("|x| [0u8; k]", "|x| [0u8; (N + 1)]");
        check("|x| x.kk", "|x| x.kk");
        check("|x: T| T::from([members::COUNT])", "|x: Vec<u64>| <Vec<u64>>::from([(2 * F)])");
        check("|x| Log::new(Other::Log, x.Log)", "|x| Log2::new(Other::Log, x.Log)");
        check("|x: Change<members>| members::SLOTS", "|x: Change<acceptors>| 7");
        check("|x| Log { next: 0 }", "|x| Log2 { next: 0 }");
        check("|x| matches!(x, Log::Full | Other::Log)", "|x| matches!(x, Log2::Full | Other::Log)");
        check("|x| vec![T::new(); members::SLOTS]", "|x| vec![<Vec<u64>>::new(); 7]");
        check("|x| vec![None::<(T, MemberId<members>)>]", "|x| vec![None::<(Vec<u64>, MemberId<acceptors>)>]");
        check("|x| assert!(k != S { k: 1 }.k)", "|x| assert!((N + 1) != S { k: 1 }.k)");
        check("|x| match x { Log => Log, other => other }", "|x| match x { Log2 => Log2, other => other }");
        let item = "struct S { #[default(Log::new(k))] log: Log, #[was(Log)] #[default] all: T }";
        let expect = "struct S { #[default(Log2::new((N + 1)))] log: Log2, #[was(Log)] #[default] all: Vec<u64> }";
        assert_eq!(substitution.item(item, Span::NONE), Ok(expect.to_string()));
        let item = "/// One.\nimpl Log { fn new(k: u64, x: T) -> Self { Log { k, x } } }";
        let expect = "/// One.\nimpl Log2 { fn new(k: u64, x: Vec<u64>) -> Self { Log2 { k, x } } }";
        assert_eq!(substitution.item(item, Span::NONE), Ok(expect.to_string()));
    }
}
