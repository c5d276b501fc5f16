//! Runs of stateless operators as functions of one element, spelled out: closures are unfolded into one another, so that
//! equal spellings are equal functions. What cannot be unfolded has no spelling.

use crate::limits::{SPELLING_MAX, UNFOLDED_MAX};
use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use suki_ir::syntax::text_size;
use suki_ir::{Closure, Op};
use syn::visit_mut::{VisitMut, visit_expr_mut, visit_field_value_mut, visit_pat_ident_mut};
use syn::{Expr, Member, Pat};

/// The name of the element in spellings. Closures that use it are not spelled.
const ELEMENT: &str = "element_of_the_run";

/// What a run computes.
#[derive(Clone, Debug, PartialEq)]
pub struct Function {
    /// What elements must satisfy.
    pub conditions: Vec<String>,
    /// What leaves.
    pub result: Made,
    /// Stages behind the first that leaves none or many, or that makes a keyed stream.
    pub rest: Vec<Op>,
}

/// A value made of the element.
#[derive(Clone, Debug, PartialEq)]
pub enum Made {
    /// The part of the element at this path.
    Part(Vec<String>),
    /// A tuple.
    Tuple(Vec<Made>),
    /// A value of which only some fields are known. It has no spelling.
    Record(Vec<(String, Made)>),
    /// Any other expression.
    Computed(String),
}

impl Function {
    /// What `stages` compute of `argument`; an error where some closure cannot be unfolded.
    pub fn of(argument: Made, stages: &[Op]) -> Result<Function, &'static str> {
        Self::unfolded(argument, stages).ok_or("a closure cannot be analyzed")
    }

    /// Whether `value` leaves for each element.
    pub fn only_makes(&self, value: &Made) -> bool {
        self.conditions.is_empty() && self.rest.is_empty() && self.result == *value
    }

    fn unfolded(argument: Made, stages: &[Op]) -> Option<Function> {
        let mut function = Function { conditions: Vec::new(), result: argument, rest: Vec::new() };
        for (index, stage) in stages.iter().enumerate() {
            let applied = |f: &Closure, by_reference| applied(f, by_reference, &function.result);
            match stage {
                Op::Filter(f) => {
                    let condition = applied(f, true)?.into_token_stream().to_string();
                    function.conditions.push(condition);
                }
                Op::Map(f) => function.result = made(applied(f, false)?),
                Op::FilterMap(f) | Op::FlatMap(f) => {
                    // As a call of what no closure can call.
                    let (name, body) = (quote::format_ident!("{ELEMENT}_{}", stage.name()), applied(f, false)?);
                    function.result = made(syn::parse_quote!(#name(#body)));
                    function.rest = stages[index + 1..].to_vec();
                    break;
                }
                _ => {
                    function.rest = stages[index..].to_vec();
                    break;
                }
            }
            if function.result.length() + function.conditions.iter().map(|it| text_size(it)).sum::<usize>()
                > SPELLING_MAX
            {
                return None;
            }
        }
        Some(function)
    }
}

impl Made {
    /// The whole element.
    pub fn element() -> Made {
        Made::Part(Vec::new())
    }

    /// A part of it.
    pub fn part(path: &[&str]) -> Made {
        Made::Part(path.iter().map(ToString::to_string).collect())
    }

    fn length(&self) -> usize {
        match self {
            Made::Part(path) => path.len(),
            Made::Tuple(items) => items.iter().map(|item| 1 + item.length()).sum(),
            Made::Record(fields) => fields.len(),
            Made::Computed(text) => text_size(text),
        }
    }

    fn field(&self, name: &Member) -> Option<Made> {
        match self {
            Made::Part(path) => Some(Made::Part([path.as_slice(), &[name.to_token_stream().to_string()]].concat())),
            Made::Tuple(items) => match name {
                Member::Unnamed(index) => items.get(index.index as usize).cloned(),
                Member::Named(_) => None,
            },
            Made::Record(fields) => {
                let name = name.to_token_stream().to_string();
                Some(
                    fields
                        .iter()
                        .find(|(known, _)| *known == name)
                        .map_or(Made::Record(Vec::new()), |(_, field)| field.clone()),
                )
            }
            Made::Computed(text) => Some(Made::Computed(format!("({text}).{}", name.to_token_stream()))),
        }
    }

    fn spelled(&self) -> Option<Expr> {
        match self {
            Made::Part(path) => {
                let names = path.iter().fold(ELEMENT.to_string(), |text, name| format!("{text}.{name}"));
                syn::parse_str(&names).ok()
            }
            Made::Tuple(items) => {
                let items = items.iter().map(Made::spelled).collect::<Option<Vec<_>>>()?;
                Some(syn::parse_quote!((#(#items,)*)))
            }
            Made::Record(_) => None,
            Made::Computed(text) => syn::parse_str(&format!("({text})")).ok(),
        }
    }
}

/// The value of an expression over the element: parts and tuples stay what they are.
fn made(expression: Expr) -> Made {
    match expression {
        Expr::Paren(inner) => made(*inner.expr),
        Expr::Group(inner) => made(*inner.expr),
        Expr::Tuple(tuple) => Made::Tuple(tuple.elems.into_iter().map(made).collect()),
        Expr::Path(path) if path.path.is_ident(ELEMENT) => Made::Part(Vec::new()),
        Expr::Field(field) => {
            let text = field.to_token_stream().to_string();
            made(*field.base).field(&field.member).unwrap_or(Made::Computed(text))
        }
        other => Made::Computed(other.to_token_stream().to_string()),
    }
}

/// The body of a closure for an argument that is `argument`.
fn applied(closure: &Closure, by_reference: bool, argument: &Made) -> Option<Expr> {
    let text = Some(closure.text()).filter(|text| text_size(text) <= UNFOLDED_MAX)?;
    let Ok(Expr::Closure(closure)) = syn::parse_str::<Expr>(text) else { return None };
    if text.contains(ELEMENT) || !suki_subset::has_plain_names(closure.to_token_stream()) {
        return None;
    }
    // These attributes do not change what it computes.
    let plain = closure
        .attrs
        .iter()
        .all(|attribute| ["monotone", suki_ir::check::PUBLIC_INPUT].iter().any(|name| attribute.path().is_ident(name)));
    let (syn::ReturnType::Default, None, true, 1) = (&closure.output, &closure.asyncness, plain, closure.inputs.len())
    else {
        return None;
    };
    let mut unfolding = Unfolding { names: Vec::new(), by_reference, failed: false };
    unfolding.name(&closure.inputs[0], argument.clone())?;
    let mut body = *closure.body;
    unfolding.visit_expr_mut(&mut body);
    (!unfolding.failed).then_some(body)
}

/// Puts values in the place of names.
struct Unfolding {
    names: Vec<(syn::Ident, Made)>,
    by_reference: bool,
    failed: bool,
}

impl Unfolding {
    /// Notes what the names of a pattern that always matches stand for.
    fn name(&mut self, pattern: &Pat, value: Made) -> Option<()> {
        match pattern {
            Pat::Wild(_) => Some(()),
            Pat::Paren(inner) => self.name(&inner.pat, value),
            Pat::Type(inner) => self.name(&inner.pat, value),
            Pat::Ident(syn::PatIdent { by_ref: None, mutability: None, subpat: None, ident, .. }) => {
                self.names.push((ident.clone(), value));
                Some(())
            }
            Pat::Tuple(tuple) => {
                let last = tuple.elems.len().saturating_sub(1);
                for (index, item) in tuple.elems.iter().enumerate() {
                    match item {
                        Pat::Rest(_) if index == last => {}
                        Pat::Rest(_) => return None,
                        item => self.name(item, value.field(&Member::from(index))?)?,
                    }
                }
                Some(())
            }
            Pat::Struct(record) => {
                record.fields.iter().try_for_each(|item| self.name(&item.pat, value.field(&item.member)?))
            }
            _ => None,
        }
    }

    fn value(&self, expression: &Expr) -> Option<&Made> {
        let Expr::Path(path) = expression else { return None };
        let name = path.path.get_ident()?;
        self.names.iter().find(|(known, _)| known == name).map(|(_, value)| value)
    }

    /// The value of a name, or of fields of one.
    fn part(&self, expression: &Expr) -> Option<Made> {
        match expression {
            Expr::Paren(inner) => self.part(&inner.expr),
            Expr::Group(inner) => self.part(&inner.expr),
            Expr::Field(field) => self.part(&field.base)?.field(&field.member),
            name => self.value(name).cloned(),
        }
    }
}

/// The tokens between commas.
fn arguments(tokens: &TokenStream) -> Vec<TokenStream> {
    let mut groups = vec![TokenStream::new()];
    for token in tokens.clone() {
        match (&token, groups.last_mut()) {
            (TokenTree::Punct(mark), _) if mark.as_char() == ',' => groups.push(TokenStream::new()),
            (_, Some(group)) => group.extend([token]),
            _ => {}
        }
    }
    groups.retain(|group| !group.is_empty());
    groups
}

fn without_parentheses(expression: &Expr) -> &Expr {
    match expression {
        Expr::Paren(inner) => without_parentheses(&inner.expr),
        Expr::Group(inner) => without_parentheses(&inner.expr),
        other => other,
    }
}

fn is_name(expression: &Expr) -> bool {
    matches!(without_parentheses(expression), Expr::Path(_))
}

impl VisitMut for Unfolding {
    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        // A name that a reference is taken apart into is a reference itself.
        let (referred, inner) = match without_parentheses(expression) {
            Expr::Unary(syn::ExprUnary { op: syn::UnOp::Deref(_), expr, .. }) if self.by_reference && is_name(expr) => {
                (false, &**expr)
            }
            other => (self.by_reference && is_name(other), other),
        };
        let Some(value) = self.part(inner) else { return visit_expr_mut(self, expression) };
        match value.spelled() {
            Some(value) if referred => *expression = syn::parse_quote!((&#value)),
            Some(value) => *expression = value,
            None => self.failed = true,
        }
    }

    fn visit_field_value_mut(&mut self, field: &mut syn::FieldValue) {
        if field.colon_token.is_none() {
            field.colon_token = Some(syn::token::Colon::default());
        }
        visit_field_value_mut(self, field);
    }

    /// Names that are bound again hide those of the parameter: then nothing is unfolded.
    fn visit_pat_ident_mut(&mut self, pattern: &mut syn::PatIdent) {
        self.failed |= self.names.iter().any(|(name, _)| *name == pattern.ident);
        visit_pat_ident_mut(self, pattern);
    }

    /// Macros read tokens, and names inside of texts; two of them are known to read expressions.
    fn visit_macro_mut(&mut self, call: &mut syn::Macro) {
        let list = syn::punctuated::Punctuated::<Expr, syn::Token![,]>::parse_terminated;
        let last = if call.path.is_ident("vec") {
            usize::MAX
        } else if call.path.is_ident("matches") {
            1
        } else {
            0
        };
        let groups = arguments(&call.tokens);
        let mut spelled = Vec::new();
        for (index, tokens) in groups.into_iter().enumerate() {
            match syn::parse::Parser::parse2(list, tokens.clone()) {
                Ok(items) if index < last && items.len() == 1 => {
                    let mut item = items[0].clone();
                    self.visit_expr_mut(&mut item);
                    spelled.push(item.into_token_stream());
                }
                _ => {
                    let text = tokens.to_string();
                    self.failed |= self.names.iter().any(|(name, _)| text.contains(&name.to_string()));
                    spelled.push(tokens);
                }
            }
        }
        call.tokens = quote::quote!(#(#spelled),*);
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {
        self.failed = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_ir::Span;

    fn function(text: &str) -> Option<Function> {
        let stage = |text: &str| {
            let (kind, f) = text.split_once(' ').expect("a kind and a closure");
            let f = Closure::from_canonical(f, Span::NONE);
            match kind {
                "map" => Op::Map(f),
                "filter" => Op::Filter(f),
                "filter_map" => Op::FilterMap(f),
                "key_by" => Op::KeyBy(f),
                other => panic!("{other} is no stage"),
            }
        };
        Function::of(Made::element(), &text.split(" >> ").map(stage).collect::<Vec<_>>()).ok()
    }

    #[test]
    fn one_function_in_several_words() {
        let check = |a: &str, b: &str| {
            assert!(function(a).is_some(), "{a}");
            assert_eq!(function(a), function(b), "{a} and {b}");
        };
        check("map |(a, b)| (b, a)", "map |x| (x.1, x.0)");
        check("map |(_, r)| r >> map |r| Vote { id: r.id }", "map |x| (x.0, x.1.id) >> map |y| Vote { id: y.1 }");
        check("map |(_, Request { id, .. })| Vote { id }", "map |(_, r)| Vote { id: r.id }");
        check("map |(a, b)| (a + b, b) >> map |(s, _)| s", "map |x| x.0 + x.1");
        check(
            "filter |(_, r)| r.id > 3 >> map |(c, _)| c",
            "map |x| (x.0, x.1.id) >> filter |x| x.1 > 3 >> map |x| x.0",
        );
        check("filter |(c, _)| *c == ME", "filter |x| x.0 == ME");
        check("filter |(c, _)| (*c) > 1", "filter |x| (x.0) > 1");
        check("filter |(c, _)| known(c)", "filter |x| known((&x.0))");
        check("filter_map |(c, r)| r.ok.then_some(c)", "map |x| (x.1.ok, x.0) >> filter_map |x| x.0.then_some(x.1)");
        check("map |x| x.0 >> key_by |x| *x", "map |(a, _)| a >> key_by |x| *x");
        check("filter |(_, r)| matches!(r.id, 1..=3)", "filter |x| matches!(x.1.id, 1..=3)");
        check("map |(a, b)| vec![f(a), b.c]", "map |x| vec![f(x.0), x.1.c]");
        check("map #[monotone] |(a, _)| a", "map |x| x.0");
    }

    #[test]
    fn other_functions_are_spelled_otherwise() {
        let check = |a: &str, b: &str| {
            let (a, b) = (function(a).expect(a), function(b).expect(b));
            assert_ne!(a, b);
        };
        check("map |(a, b)| (b, a)", "map |x| (x.0, x.1)");
        check("map |(_, r)| r >> map |r| Vote { id: r.id }", "map |x| x.1 >> map |y| Vote { id: y.slot }");
        check("filter |x| x.a >> filter |x| x.b", "filter |x| x.a");
        check("map |x| x.a >> key_by |x| *x", "map |x| x.a >> key_by |x| x.clone()");
        check("filter_map |x| Some(x.a)", "map |x| Some(x.a)");
        check("map |x| f(x.a)", "map |x| g(x.a)");
        check("filter |(c, _)| known(c)", "filter |x| known(x.0)");
    }

    #[test]
    fn what_is_not_spelled() {
        for text in [
            "map |(a, b)| { let a = b; a }",
            "map |(a, b)| format!(\"{a}\")",
            "map |(a, b)| matches!(a, b)",
            "map |mut x| x",
            "map |(a, b)| { let r#a = b; a }",
            "map |(caf\u{e9}, b)| cafe\u{301}",
            "map |(.., b)| b",
            "map #[inline] |x| x",
            "map |x| -> u64 { x }",
            "map |x| { fn f() {} x }",
            "map |element_of_the_run| 3",
            &format!("map |x| {}", vec!["x.a"; 40_000].join(" + ")),
        ] {
            assert_eq!(function(text), None, "{}", &text[..text.len().min(60)]);
        }
    }
}
