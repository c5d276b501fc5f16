//! The text of closures, so that one text is one function.
//!
//! Names in a closure mean what they mean in its module. Two closures with one text in two modules may call two functions:
//! what the second module calls has the module's name in front. One text with two result types gets its type written.
//! Closures that may still differ are marked by [`Identities`].

use super::identity::{self, Identities, Identity};
use super::instances::LIBRARY;
use super::items::is_standard;
use super::places::argument;
use super::types::Types;
use crate::problem::{Place, Problem};
use crate::text::{Definition, Taken, What, Written};
use proc_macro2::{Group, Punct, Spacing, TokenStream, TokenTree};
use quote::{ToTokens, format_ident, quote};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::limits::MEMBERS_MAX;
use suki_ir::membership::{CHANGE, INCARNATION};
use suki_ir::written::WrittenClosure;
use suki_ir::{Closure, Op, Quoted, Span};

/// What a closure takes and gives.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Signature {
    parameters: usize,
    takes: &'static str,
    gives: &'static str,
}

impl Signature {
    /// A closure of so many parameters from `T` to `U`.
    pub fn of<T, U>(parameters: usize) -> Self {
        Self { parameters, takes: std::any::type_name::<T>(), gives: std::any::type_name::<U>() }
    }
}

/// What names mean.
#[derive(Default)]
pub(crate) struct Naming {
    pub(super) types: Types,
    /// The constants of the program, in order: name, type and value.
    pub(super) constants: Vec<(&'static str, String, String)>,
    /// Names that closures use and the program's text does not declare.
    pub(super) imported: BTreeSet<String>,
    /// Types with a `merge` of the author's.
    pub(super) lattices: BTreeSet<&'static str>,
    /// The types that each closure of the author takes and returns, by the start and the end of its span.
    pub(super) signatures: BTreeMap<(u32, u32), [&'static str; 2]>,
    /// Each closure as it was written, by the start of its span.
    pub(super) written: BTreeMap<u32, WrittenClosure>,
    /// By name: the module in which it was first used.
    names: BTreeMap<&'static str, &'static str>,
    /// By text and what it takes: what the closure gives.
    meanings: BTreeMap<(String, &'static str), &'static str>,
    /// The names of constants whose values are not known.
    opaque: BTreeSet<&'static str>,
    pub(super) identities: Identities,
}

impl Naming {
    /// Notes constants that a text reads.
    pub fn note(&mut self, taken: &[Taken]) {
        for Taken { name, what, .. } in taken {
            if let What::Constant(ty, value) = what
                && self.constants.iter().all(|(known, ..)| known != name)
            {
                self.constants.push((*name, ty.clone(), value.clone()));
            }
        }
    }

    /// Whether another constant with this name was there before.
    pub(super) fn is_other(&self, taken: &Taken) -> bool {
        let What::Constant(ty, value) = &taken.what else { return false };
        self.opaque.contains(taken.name)
            || self.constants.iter().any(|(name, of, is)| *name == taken.name && (of, is) != (ty, value))
    }

    /// Imports a constant of `module` whose value is not known. Returns its path instead if a known constant has its name.
    pub(super) fn opaque(&mut self, name: &'static str, module: &str, is_in_macro: bool) -> Option<String> {
        if self.constants.iter().any(|(known, ..)| *known == name) {
            return Some(format!("{module}::{name}"));
        }
        self.opaque.insert(name);
        self.imported.extend((!is_in_macro).then(|| name.to_string()));
        None
    }

    /// A constant expression: as it is written, or its value.
    pub fn constant(&mut self, text: &str, taken: &[Taken], value: u64) -> String {
        let tokens = text.parse::<TokenStream>().ok().filter(|tokens| !tokens.is_empty());
        match tokens {
            Some(tokens) if !taken.iter().any(|taken| self.is_other(taken)) && is_known(&tokens, taken) => {
                self.note(taken);
                suki_ir::text::tokens(tokens)
            }
            _ => value.to_string(),
        }
    }
}

/// Returns whether an expression has only known constants, and operators that the language evaluates.
fn is_known(tokens: &TokenStream, taken: &[Taken]) -> bool {
    const TYPES: [&str; 5] = ["as", "usize", "u64", "u32", "i32"];
    let constants = || taken.iter().filter(|taken| matches!(taken.what, What::Constant(..)));
    tokens.clone().into_iter().all(|tree| match tree {
        TokenTree::Ident(name) => TYPES.iter().any(|ty| name == ty) || constants().any(|taken| name == taken.name),
        TokenTree::Group(group) => is_known(&group.stream(), taken),
        TokenTree::Punct(sign) => "+-*/%".contains(sign.as_char()),
        TokenTree::Literal(_) => true,
    })
}

/// The texts of one call's arguments.
pub(crate) struct Texts<'a> {
    written: Option<Written>,
    naming: &'a mut Naming,
    pub(super) problems: &'a mut Vec<Problem>,
    at: Place,
    span: Span,
}

impl<'a> Texts<'a> {
    pub(super) fn new(
        written: Option<Written>,
        naming: &'a mut Naming,
        problems: &'a mut Vec<Problem>,
        at: Place,
        span: Span,
    ) -> Self {
        Self { written, naming, problems, at, span }
    }

    /// The closure that is the argument at `at`.
    pub fn closure(&mut self, at: usize, signature: Signature) -> Closure {
        let (closure, identity) = self.read(at, signature.parameters);
        let mut text = closure.text().to_string();
        if self.written.as_ref().is_some_and(|written| written.module.starts_with(LIBRARY)) {
            // What they name follows from what they take and give.
            [signature.takes, signature.gives].into_iter().for_each(|ty| drop(self.naming.types.text(ty)));
            text = printed(self.naming.types.instances.closure(text.parse().unwrap_or_default()));
        } else {
            let Span { start, end } = closure.span();
            self.naming.signatures.insert((start, end), [signature.takes, signature.gives]);
        }
        let closure = Closure::from_canonical(self.unambiguous(text, signature), closure.span());
        // An initializer does not see the arguments of a protocol.
        let taken = self.written.iter().flat_map(|written| &written.taken).map(|taken| &taken.what);
        let arguments = taken.filter(|_| signature.parameters > 0).find(|what| matches!(what, What::Arguments(_)));
        let identity = identity.map(|identity| format!("{identity} {} {arguments:?}", signature.gives));
        self.distinguish(closure, signature.takes, identity)
    }

    /// Returns the closure with a text that no closure of another `identity` has, if it `takes` the same type.
    pub fn distinguish(&mut self, closure: Closure, takes: &'static str, identity: Identity) -> Closure {
        self.naming.identities.distinguish(closure, takes, identity)
    }

    /// Where the argument at `at` is, if its text is not known.
    pub(super) fn unwritten(&self, at: usize) -> Option<Place> {
        let argument = self.written.as_ref()?.site.arguments.get(at)?;
        argument.text.is_empty().then_some(argument.at)
    }

    pub(super) fn read(&mut self, at: usize, parameters: usize) -> (Closure, Identity) {
        let unknown = (Closure::from_canonical("|_| ()", self.span), None);
        let found = self.written.as_ref().and_then(|written| written.argument(at));
        let Some((argument_at, written)) = found else { return unknown };
        if argument_at.text.is_empty() {
            let message = "the source of this closure is not available";
            self.problems.push(Problem::new(argument_at.at, message, "write the closure inline, not in a variable"));
            return unknown;
        }
        let span = argument(self.span, at);
        self.naming
            .written
            .insert(span.start, super::written::closure(argument_at, parameters, written.module, &written.taken));
        let mut others = BTreeMap::new();
        for name in argument_at.names {
            let other = self.qualified(name, &written);
            let bare = other.as_ref().map_or(*name, |(_, other)| other.split("::").next().unwrap_or(other));
            self.naming.imported.insert(bare.trim_start_matches("fn ").to_string());
            others.extend(other);
        }
        let (text, identity) = identity::resolve(argument_at.text, &written, &others, self.naming);
        let own: Vec<Taken> = written.taken.into_iter().filter(|taken| !self.naming.is_other(taken)).collect();
        self.naming.note(&own);
        let tokens = self.naming.types.places(text.parse().unwrap_or_default());
        (Closure::from_canonical(printed(as_closure(tokens, parameters)), span), identity)
    }

    /// The number that is the argument at `at`, as it is written.
    pub fn count(&mut self, at: usize, count: usize) -> Quoted {
        let Some(written) = &self.written else { return Quoted::from_canonical(count.to_string(), self.span) };
        let text = written.site.arguments.get(at).map_or("", |argument| argument.text);
        let text = self.naming.constant(text, &written.taken, count as u64);
        Quoted::from_canonical(text, argument(self.span, at))
    }

    /// How many members; an error where that is no number of members.
    pub fn members(&mut self, count: usize) -> u32 {
        if !(1..=MEMBERS_MAX).contains(&(count as u64)) {
            let message = format!("invalid number of members: {count}");
            self.problems.push(Problem::new(self.at, message, format!("use a number between 1 and {MEMBERS_MAX}")));
        }
        count as u32
    }

    /// The text of the type `T`, which gets its name when all types are known.
    pub fn ty<T>(&mut self) -> Quoted {
        let text = self.naming.types.text(std::any::type_name::<T>()).unwrap_or_else(|| "()".into());
        Quoted::from_canonical(text, self.span)
    }

    /// The closure of a clause. The types of its parameters are those of ports, which the text knows.
    pub fn clause(&mut self, at: usize, signature: Signature) -> Closure {
        let (closure, _) = self.read(at, signature.parameters);
        let Some(parsed) = closure.parsed() else { return closure };
        let mut parsed = (*parsed).clone();
        for input in &mut parsed.inputs {
            if let syn::Pat::Type(typed) = input {
                *input = (*typed.pat).clone();
            }
        }
        Closure::from_canonical(printed(parsed.to_token_stream()), closure.span())
    }

    /// `T` is a lattice.
    pub fn lattice<T>(&mut self) {
        self.naming.lattices.insert(std::any::type_name::<T>());
    }

    /// `enumerate` outside of ticks.
    pub fn counting(&mut self) -> Op {
        let closure = |text: &str| Closure::from_canonical(text, self.span);
        let step = "|next, element, out| { out.push((*next, element)); *next += 1; }";
        Op::Scan { init: closure("|| 0u64"), step: closure(step) }
    }

    /// The last step of `in_order`.
    pub fn in_order(&mut self) -> Op {
        suki_ir::slots::in_order(self.span)
    }

    /// The first half of `unique_until`.
    pub fn vote(&mut self) -> Op {
        Op::Map(Closure::from_canonical("|element| (MemberId::<()>::new(0), element)", self.span))
    }

    /// The second half, with the closure that is the argument at `at`.
    pub fn first_vote(&mut self, at: usize, signature: Signature) -> Op {
        let key = Closure::from_canonical("|element| element.clone()", self.span);
        let count = Quoted::from_canonical("1", self.span);
        Op::Quorum { key, count, members: 1, until: Some(self.closure(at, signature)) }
    }

    /// What a name is in the text, if another module has used it before.
    fn qualified(&mut self, name: &'static str, written: &Written) -> Option<(&'static str, String)> {
        // Types of the program's text are told apart by their paths.
        let is_data = |definition: &Definition| (definition.path)().rsplit("::").next() == Some(name);
        let is_membership =
            [CHANGE, INCARNATION].iter().any(|ty| ty.name == name && self.naming.types.standard.contains_key(name));
        if is_standard(name) || is_membership || inventory::iter::<Definition>.into_iter().any(is_data) {
            return None;
        }
        let (bare, module) = match name.strip_prefix("fn ") {
            Some(bare) => (bare, written.function),
            // Protocols call one thing by one name.
            None if written.module.starts_with(LIBRARY) => (name, LIBRARY),
            None => (name, written.module),
        };
        let first = *self.naming.names.entry(bare).or_insert(module);
        let within = module.split_once("::").map_or(module, |(_, within)| within);
        (first != module).then(|| (bare, format!("{within}::{bare}")))
    }

    /// The text, with its type where the same text is another function already.
    fn unambiguous(&mut self, text: String, signature: Signature) -> String {
        let known = self.naming.meanings.entry((text.clone(), signature.takes)).or_insert(signature.gives);
        if *known == signature.gives {
            return text;
        }
        let Some(gives) = self.naming.types.text(signature.gives) else { return text };
        let (Ok(syn::Expr::Closure(mut closure)), Ok(gives)) =
            (syn::parse_str(&text), syn::parse_str::<syn::Type>(&gives))
        else {
            return text;
        };
        match closure.inputs.last_mut() {
            // Steps give what they push.
            Some(out) if signature.parameters == 3 && !matches!(out, syn::Pat::Type(_)) => {
                *out = syn::Pat::Type(syn::PatType {
                    attrs: Vec::new(),
                    pat: Box::new(out.clone()),
                    colon_token: syn::token::Colon::default(),
                    ty: syn::parse_quote!(&mut Vec<#gives>),
                });
            }
            _ if matches!(closure.output, syn::ReturnType::Default) && signature.parameters < 3 => {
                let body = &closure.body;
                closure.body = syn::parse_quote!({ #body });
                closure.output = syn::parse_quote!(-> #gives);
            }
            _ => return text,
        }
        printed(closure.to_token_stream())
    }
}

/// Returns `function` if it is a closure, and otherwise a closure that calls it.
pub(super) fn as_closure(function: TokenStream, parameters: usize) -> TokenStream {
    if matches!(syn::parse2(function.clone()), Ok(syn::Expr::Closure(_))) {
        return function;
    }
    let names: Vec<_> =
        (0..parameters).map(|at| if parameters == 1 { format_ident!("x") } else { format_ident!("x{at}") }).collect();
    quote!(|#(#names),*| #function(#(#names),*))
}

/// Canonical text.
pub(super) fn printed(tokens: TokenStream) -> String {
    suki_ir::text::tokens(joined(tokens))
}

/// The tokens as people write them. `||`, `&&` and `>>` come apart where syntax trees are printed that have two of a sign.
fn joined(tokens: TokenStream) -> TokenStream {
    let trees: Vec<TokenTree> = tokens.into_iter().collect();
    let is_sign =
        |at: usize, sign: char| matches!(trees.get(at), Some(TokenTree::Punct(punct)) if punct.as_char() == sign);
    // Behind an operand, `a & &b` and `|a| |b| ..` have two signs.
    let ends_operand = |at: usize| match at.checked_sub(1).and_then(|at| trees.get(at)) {
        Some(TokenTree::Ident(word)) => !["move", "return", "match", "in", "if"].iter().any(|keyword| word == keyword),
        Some(TokenTree::Literal(_)) => true,
        Some(TokenTree::Group(_)) => !at.checked_sub(2).is_some_and(|at| is_sign(at, '#')),
        Some(TokenTree::Punct(_)) | None => false,
    };
    let join = |(at, tree): (usize, &TokenTree)| match tree {
        TokenTree::Punct(punct) if punct.spacing() == Spacing::Alone => {
            let sign = punct.as_char();
            let is_pair = is_sign(at + 1, sign) && (sign == '>' || matches!(sign, '|' | '&') && !ends_operand(at));
            TokenTree::Punct(Punct::new(sign, if is_pair { Spacing::Joint } else { Spacing::Alone }))
        }
        TokenTree::Group(group) => TokenTree::Group(Group::new(group.delimiter(), joined(group.stream()))),
        other => other.clone(),
    };
    trees.iter().enumerate().map(join).collect()
}
