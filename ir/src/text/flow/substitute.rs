//! Writes the arguments of a flow into the closures, types, constants and items of its body.

use crate::membership::CHANGE;
use crate::text::bounds;
use crate::text::fragment::Expression;
use crate::text::groups::Tokens;
use crate::text::literal::milliseconds;
use crate::text::tokens::canonical;
use crate::{Diagnostic, Quoted, Span};
use proc_macro2::{TokenStream, TokenTree};
use std::collections::{HashMap, HashSet};
use std::ops::Range;
use syn::visit::Visit;

/// What stands for the parameters of one use.
#[derive(Default)]
pub(super) struct Substitution {
    /// Locations: they stand in types, `MemberId<members>`.
    pub(super) locations: HashMap<String, String>,
    /// How many members locations have: the texts of `members::COUNT` and `members::SLOTS`.
    pub(super) counts: HashMap<String, [String; 2]>,
    pub(super) constants: HashMap<String, Expression>,
    pub(super) types: HashMap<String, String>,
    /// Items of the flow whose name something else has, with their names at this use.
    pub(super) items: HashMap<String, String>,
}

impl Substitution {
    /// A closure with the arguments in it. A parameter that the closure binds itself is the closure's own.
    ///
    /// # Errors
    /// When the result exceeds a limit.
    pub(super) fn closure(&self, closure: &Quoted) -> Result<Quoted, Diagnostic> {
        self.written(closure, |finder, text| finder.expression(text))
    }

    /// A type with the arguments in it.
    ///
    /// # Errors
    /// When the result exceeds a limit.
    pub(super) fn ty(&self, ty: &Quoted) -> Result<Quoted, Diagnostic> {
        self.written(ty, |finder, text| {
            let Ok(tree) = syn::parse_str::<syn::Type>(text) else { return };
            finder.visit_type(&tree);
        })
    }

    /// A constant with the arguments in it.
    ///
    /// # Errors
    /// When the result exceeds a limit.
    pub(super) fn constant(&self, constant: &Expression) -> Result<Expression, Diagnostic> {
        // One that is the argument needs no parentheses around it.
        if let syn::Expr::Path(path) = &constant.tree
            && let Some(word) = path.path.get_ident()
            && let Some(argument) = self.constants.get(&word.to_string())
        {
            let quoted = Quoted::from_canonical(argument.quoted.text(), constant.quoted.span());
            return Ok(Expression { quoted, ..argument.clone() });
        }
        let quoted = self.written(&constant.quoted, |finder, text| finder.expression(text))?;
        match syn::parse_str(quoted.text()) {
            Ok(tree) if quoted != constant.quoted => Ok(Expression { tree, quoted, offset: None }),
            _ => Ok(constant.clone()),
        }
    }

    /// An item with the arguments in it.
    ///
    /// # Errors
    /// When the result exceeds a limit.
    pub(super) fn item(&self, text: &str, span: Span) -> Result<String, Diagnostic> {
        let text = self.replaced(text, |finder, text| {
            let Ok(tree) = syn::parse_str::<syn::Item>(text) else { return };
            let mut bound = Bound::default();
            bound.visit_item(&tree);
            finder.shadowed = bound.0;
            finder.visit_item(&tree);
        });
        if let Some(tokens) = Tokens::of_rust(&text) {
            let all = 0..tokens.list.len();
            let at = |error| Diagnostic { span, ..error };
            bounds::sized(&tokens, all.clone(), span).map_err(at)?;
            bounds::fragment(&tokens, all, span).map_err(at)?;
        }
        Ok(text)
    }

    /// The text with what `find` finds replaced.
    fn replaced(&self, text: &str, find: impl FnOnce(&mut Finder, &str)) -> String {
        let mentioned = |name: &String| text.contains(name.as_str());
        let (names, texts) = ([&self.locations, &self.types, &self.items], &self.constants);
        if !names.iter().flat_map(|names| names.keys()).any(mentioned) && !texts.keys().any(mentioned) {
            return text.to_string();
        }
        let mut finder = Finder { substitution: self, shadowed: HashSet::new(), found: Vec::new() };
        find(&mut finder, text);
        let mut found = finder.found;
        found.sort_by_key(|(range, _)| range.start);
        let (mut replaced, mut kept) = (String::new(), 0);
        for (range, written) in found {
            replaced.push_str(&text[kept..range.start]);
            replaced.push_str(&written);
            kept = range.end;
        }
        replaced.push_str(&text[kept..]);
        replaced
    }

    /// The fragment with what `find` finds replaced.
    fn written(&self, quoted: &Quoted, find: impl FnOnce(&mut Finder, &str)) -> Result<Quoted, Diagnostic> {
        let text = self.replaced(quoted.text(), find);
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

/// Names that patterns bind.
#[derive(Default)]
struct Bound(HashSet<String>);

impl<'ast> Visit<'ast> for Bound {
    fn visit_pat_ident(&mut self, pattern: &'ast syn::PatIdent) {
        self.0.insert(pattern.ident.to_string());
        syn::visit::visit_pat_ident(self, pattern);
    }
}

/// Finds the words that stand for parameters, with what is to be written for them.
struct Finder<'a> {
    substitution: &'a Substitution,
    shadowed: HashSet<String>,
    found: Vec<(Range<usize>, String)>,
}

impl Finder<'_> {
    fn expression(&mut self, text: &str) {
        let Ok(tree) = syn::parse_str::<syn::Expr>(text) else { return };
        let mut bound = Bound::default();
        bound.visit_expr(&tree);
        self.shadowed = bound.0;
        self.visit_expr(&tree);
    }

    /// The text of the constant that a word stands for. Rust has no literals for durations, so they become milliseconds.
    fn constant(&self, word: &syn::Ident) -> Option<String> {
        let word = word.to_string();
        let constant = self.substitution.constants.get(&word).filter(|_| !self.shadowed.contains(&word))?;
        let plain = matches!(constant.tree, syn::Expr::Lit(_) | syn::Expr::Path(_) | syn::Expr::Paren(_));
        let text = constant.quoted.text();
        if let Ok(duration_ms) = milliseconds(text, Span::NONE) {
            return Some(duration_ms.to_string());
        }
        Some(if plain { text.to_string() } else { format!("({text})") })
    }

    fn note(&mut self, word: &syn::Ident, written: String) {
        self.found.push((word.span().byte_range(), written));
    }

    /// Notes the name of an item, if it is another one here.
    fn item(&mut self, word: &syn::Ident) {
        if let Some(written) = self.substitution.items.get(&word.to_string()) {
            self.note(word, written.clone());
        }
    }

    /// Notes the start of a path, if it is a type parameter or a renamed item.
    fn first_segment(&mut self, word: &syn::Ident, has_more: bool) {
        match self.substitution.types.get(&word.to_string()) {
            // `T::new()` becomes `<Vec<u64>>::new()`.
            Some(ty) if has_more => self.note(word, format!("<{ty}>")),
            Some(ty) => self.note(word, ty.clone()),
            None => self.item(word),
        }
    }

    fn location(&mut self, word: &syn::Ident) {
        if let Some(location) = self.substitution.locations.get(&word.to_string()) {
            self.note(word, location.clone());
        }
    }

    /// Notes `first::second` if it is the size of a location, `members::COUNT` or `members::SLOTS`. Returns whether it is.
    fn count(&mut self, first: &syn::Ident, second: &syn::Ident) -> bool {
        let counts = self.substitution.counts.get(&first.to_string());
        let Some((counts, at)) = counts.zip(["COUNT", "SLOTS"].iter().position(|name| second == name)) else {
            return false;
        };
        self.found.push((first.span().byte_range().start..second.span().byte_range().end, counts[at].clone()));
        true
    }

    /// Checks whether a pattern binds this name. A capitalized name in a pattern refers to a constant or a unit struct instead.
    fn is_local(&self, word: &syn::Ident) -> bool {
        let word = word.to_string();
        self.shadowed.contains(&word) && !word.starts_with(char::is_uppercase)
    }

    /// Words within the brackets of a macro, of which nothing is known but their neighbours.
    fn within_macro(&mut self, stream: TokenStream) {
        let trees: Vec<TokenTree> = stream.into_iter().collect();
        let sign = |at: Option<usize>, c: char| {
            let tree = at.and_then(|at| trees.get(at));
            tree.is_some_and(|tree| matches!(tree, TokenTree::Punct(punct) if punct.as_char() == c))
        };
        for (at, tree) in trees.iter().enumerate() {
            match tree {
                TokenTree::Group(group) => self.within_macro(group.stream()),
                TokenTree::Ident(word) => {
                    let (one, two) = (at.checked_sub(1), at.checked_sub(2));
                    let is_member = sign(one, '.') && !sign(two, '.') || sign(one, ':') && sign(two, ':');
                    if is_member || sign(Some(at + 1), '!') && !sign(Some(at + 2), '=') {
                        continue;
                    }
                    if sign(Some(at + 1), ':') {
                        match trees.get(at + 3).filter(|_| sign(Some(at + 2), ':')) {
                            Some(TokenTree::Ident(next)) if self.count(word, next) => {}
                            Some(_) => self.first_segment(word, true),
                            None => {}
                        }
                    } else if let Some(written) = self.constant(word) {
                        self.note(word, written);
                    } else if sign(one, '<')
                        && matches!(two.map(|at| &trees[at]), Some(TokenTree::Ident(generic)) if takes_location(generic))
                    {
                        self.location(word);
                    } else if !self.is_local(word) {
                        self.first_segment(word, false);
                    }
                }
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
    }
}

/// Checks whether the argument of this generic type is a location.
fn takes_location(generic: &syn::Ident) -> bool {
    ["MemberId", CHANGE.name, CHANGE.long_name].iter().any(|name| generic == name)
}

impl<'ast> Visit<'ast> for Finder<'_> {
    fn visit_expr_path(&mut self, path: &'ast syn::ExprPath) {
        let segments = &path.path.segments;
        if segments.len() == 2 && self.count(&segments[0].ident, &segments[1].ident) {
            return;
        }
        let word = path.path.get_ident().filter(|_| path.qself.is_none());
        match word.and_then(|word| Some((word, self.constant(word)?))) {
            Some((word, written)) => self.note(word, written),
            None if word.is_some_and(|word| self.is_local(word)) => {}
            None => syn::visit::visit_expr_path(self, path),
        }
    }

    /// `let f: fn(u64) = step;`: a closure needs no parentheses there.
    fn visit_local(&mut self, local: &'ast syn::Local) {
        let word = match local.init.as_ref().map(|init| &*init.expr) {
            Some(syn::Expr::Path(path)) => path.path.get_ident().filter(|word| self.constant(word).is_some()),
            _ => None,
        };
        let given = word.and_then(|word| Some((word, self.substitution.constants.get(&word.to_string())?)));
        match given.filter(|(_, given)| matches!(given.tree, syn::Expr::Closure(_))) {
            Some((word, given)) => {
                self.visit_pat(&local.pat);
                self.note(word, given.quoted.text().to_string());
            }
            None => syn::visit::visit_local(self, local),
        }
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let first = path.segments.first().filter(|_| path.leading_colon.is_none());
        if let Some(first) = first {
            self.first_segment(&first.ident, path.segments.len() > 1);
        }
        syn::visit::visit_path(self, path);
    }

    fn visit_pat_ident(&mut self, pattern: &'ast syn::PatIdent) {
        if !self.is_local(&pattern.ident) {
            self.item(&pattern.ident);
        }
        syn::visit::visit_pat_ident(self, pattern);
    }

    /// Visits the value in `#[default(..)]`. No other attribute contains code.
    fn visit_attribute(&mut self, attribute: &'ast syn::Attribute) {
        if attribute.path().is_ident("default")
            && let Ok(value) = attribute.parse_args()
        {
            self.visit_expr(&value);
        }
    }

    fn visit_item_struct(&mut self, item: &'ast syn::ItemStruct) {
        self.item(&item.ident);
        syn::visit::visit_item_struct(self, item);
    }

    fn visit_item_enum(&mut self, item: &'ast syn::ItemEnum) {
        self.item(&item.ident);
        syn::visit::visit_item_enum(self, item);
    }

    fn visit_item_type(&mut self, item: &'ast syn::ItemType) {
        self.item(&item.ident);
        syn::visit::visit_item_type(self, item);
    }

    fn visit_item_const(&mut self, item: &'ast syn::ItemConst) {
        self.item(&item.ident);
        syn::visit::visit_item_const(self, item);
    }

    fn visit_item_fn(&mut self, item: &'ast syn::ItemFn) {
        self.item(&item.sig.ident);
        syn::visit::visit_item_fn(self, item);
    }

    fn visit_field_value(&mut self, field: &'ast syn::FieldValue) {
        let (syn::Member::Named(word), None) = (&field.member, &field.colon_token) else {
            return syn::visit::visit_field_value(self, field);
        };
        // `S { k }` becomes `S { k: 3 }`.
        if let Some(written) = self.constant(word) {
            self.note(word, format!("{word}: {written}"));
        }
    }

    fn visit_path_segment(&mut self, segment: &'ast syn::PathSegment) {
        if let syn::PathArguments::AngleBracketed(list) = &segment.arguments
            && takes_location(&segment.ident)
        {
            for argument in &list.args {
                if let syn::GenericArgument::Type(syn::Type::Path(path)) = argument
                    && let Some(word) = path.path.get_ident()
                {
                    self.location(word);
                }
            }
        }
        syn::visit::visit_path_segment(self, segment);
    }

    fn visit_macro(&mut self, invocation: &'ast syn::Macro) {
        self.within_macro(invocation.tokens.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Span;

    #[test]
    fn arguments_are_written_where_the_parameter_is_meant() {
        let text = "k";
        let tree = syn::parse_str("N + 1").expect("an expression");
        let quoted = Quoted::from_canonical("N + 1", Span::NONE);
        let constants = HashMap::from([(text.to_string(), Expression { tree, quoted, offset: None })]);
        let locations = HashMap::from([("members".to_string(), "acceptors".to_string())]);
        let types = HashMap::from([("T".to_string(), "Vec<u64>".to_string())]);
        let items = HashMap::from([("Log".to_string(), "Log2".to_string())]);
        let counts = HashMap::from([("members".to_string(), ["(2 * F)".to_string(), "7".to_string()])]);
        let substitution = Substitution { locations, counts, constants, types, items };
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
