//! `#[flow]`: a table of the calls in a function with the text of their closures, and the names and facts of `let`s.

use crate::calls;
use crate::closure::{self, Scopes};
use crate::{connector, definitions, overflow, self_id, words};
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote, quote_spanned};
use suki_names::{Kind, Namespace};
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Attribute, Expr, ExprMethodCall, Ident, ItemFn, Lit, Local, Pat, Stmt, parse_quote, parse_quote_spanned};

/// Methods that lead from streams to ordinary iterators: closures behind them are no part of a program.
const ITERATORS: &[&str] = &[
    "iter",
    "iter_mut",
    "into_iter",
    "drain",
    "chars",
    "lines",
    "split",
    "split_whitespace",
    "zip",
    "windows",
    "chunks",
];

/// The function, with the table and a note after each `let`.
pub fn expand(arguments: &TokenStream, item: TokenStream) -> syn::Result<TokenStream> {
    if !arguments.is_empty() {
        return Err(syn::Error::new_spanned(arguments, "`#[suki::flow]` takes no arguments"));
    }
    let shown = item.clone();
    let Ok(mut function) = syn::parse2::<ItemFn>(item) else {
        return Err(syn::Error::new_spanned(shown, "`#[suki::flow]` applies only to functions"));
    };
    if let Some(word) = &function.sig.asyncness {
        return words::error(word.span, "a flow cannot be an `async fn`: it only describes a dataflow");
    }
    let calls = calls::expand(&function);
    let reached = definitions::expand(&function);
    let unchecked = overflow::record();
    let (scopes, parameters) = (Scopes::of(&function), parameters(&function));
    let mut reader = Reader { scopes, parameters, sites: Vec::new(), calls: 0, facts: Vec::new(), errors: None };
    reader.visit_block_mut(&mut function.block);
    if let Some(error) = reader.errors {
        return Err(error);
    }
    let (sites, name, docs) = (&reader.sites, function.sig.ident.to_string(), docs(&function.attrs));
    function.block.stmts.insert(
        0,
        parse_quote! {
            let _flow = {
                #unchecked
                static SITES: &[::suki::text::Site] = &[#(#sites),*];
                let entered = ::suki::text::enter(::core::concat!(::core::module_path!(), "::", #name), ::core::module_path!(), &[#(#docs),*], SITES);
                static REACHED: &[::suki::text::Reached] = &[#(#reached),*];
                ::suki::text::reaches(REACHED);
                ::suki::text::instance(::core::any::type_name_of_val(&|| ()));
                entered
            };
        },
    );
    if !calls.is_empty() {
        function.block.stmts.insert(1, Stmt::Expr(parse_quote!({ #calls }), Some(Default::default())));
    }
    Ok(function.to_token_stream())
}

/// The lines of the documentation.
pub fn docs(attributes: &[Attribute]) -> Vec<String> {
    let line = |attribute: &Attribute| match &attribute.meta {
        syn::Meta::NameValue(meta) if meta.path.is_ident("doc") => match &meta.value {
            Expr::Lit(syn::ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
            _ => None,
        },
        _ => None,
    };
    let all: Vec<String> = attributes.iter().filter_map(line).collect();
    let lines = all.iter().flat_map(|text| text.lines().chain(text.is_empty().then_some("")));
    lines.map(|line| line.strip_prefix(' ').unwrap_or(line).trim_end().to_string()).collect()
}

struct Reader {
    scopes: Scopes,
    /// The parameters of the function, as far as they have a name.
    parameters: Vec<Option<Ident>>,
    sites: Vec<TokenStream>,
    /// Calls so far.
    calls: u32,
    /// The facts of the statement whose outermost call comes next.
    facts: Vec<Attribute>,
    errors: Option<syn::Error>,
}

impl VisitMut for Reader {
    fn visit_block_mut(&mut self, block: &mut syn::Block) {
        for mut statement in std::mem::take(&mut block.stmts) {
            let after = match &mut statement {
                Stmt::Local(local) => self.local(local),
                Stmt::Expr(expression, _) => {
                    self.statement(expression);
                    Vec::new()
                }
                Stmt::Item(_) | Stmt::Macro(_) => Vec::new(),
            };
            block.stmts.push(statement);
            block.stmts.extend(after);
        }
    }

    fn visit_expr_method_call_mut(&mut self, call: &mut ExprMethodCall) {
        let facts = std::mem::take(&mut self.facts);
        if is_ordinary(&call.receiver) || ITERATORS.iter().any(|name| call.method == name) {
            self.visit_expr_mut(&mut call.receiver);
            for argument in &mut call.args {
                // What is done with each of several streams, say.
                match argument {
                    Expr::Closure(closure) => self.visit_expr_mut(&mut closure.body),
                    _ => self.visit_expr_mut(argument),
                }
            }
            return;
        }
        self.visit_expr_mut(&mut call.receiver);
        self.calls += 1;
        let id = self.calls;
        let counts = call.method.to_string().starts_with("quorum") || call.method == "deliver_times";
        let read = connector::read(call);
        let (arguments, notes): (Vec<_>, Vec<_>) = match self.fail(read).flatten() {
            Some(text) => call.args.iter_mut().map(|argument| self.entry(id, argument, &text)).unzip(),
            None => call.args.iter_mut().map(|argument| self.argument(id, argument, counts)).unzip(),
        };
        // rustc checks a block before all bare closures. The first closure therefore gets all notes, so that a step is still checked
        // after the initializer that gives its state a type.
        if let Some(first) = notes.iter().position(Option::is_some) {
            prepend(&quote!(#(#notes)*), &mut call.args[first]);
        }
        let here = here(call.method.span());
        if !facts.is_empty() {
            let (notes, inner) = (closure::notes(&closure::constants_in(&facts), id), call.receiver.clone());
            *call.receiver = parse_quote!({ #notes #inner });
        }
        let facts = texts(&facts);
        self.sites.push(quote!(::suki::text::Site {
            id: #id,
            at: #here,
            facts: &[#(#facts),*],
            arguments: &[#(#arguments),*],
        }));
    }

    fn visit_expr_call_mut(&mut self, call: &mut syn::ExprCall) {
        let callee = match &*call.func {
            Expr::Path(path) => path.path.segments.last().map(|name| name.ident.to_string()).unwrap_or_default(),
            _ => String::new(),
        };
        let is_ours = callee.starts_with(char::is_lowercase) && !is_standard(&call.func);
        for (at, argument) in call.args.iter_mut().enumerate() {
            match argument {
                // A part of a program may be given closures.
                Expr::Closure(_) if is_ours => self.give(&callee, at, argument),
                Expr::Closure(closure) => self.visit_expr_mut(&mut closure.body),
                Expr::Path(_) if is_ours => {
                    let Some(parameter) = self.parameter(argument) else { continue };
                    // A type error in the argument points at the block, so the block has the argument's position.
                    let (span, inner) = (argument.span(), &*argument);
                    *argument = parse_quote_spanned!(span=> { ::suki::text::pass(#callee, #at, #parameter); #inner });
                }
                _ => self.visit_expr_mut(argument),
            }
        }
    }

    // A closure by itself is an ordinary one.
    fn visit_expr_closure_mut(&mut self, _: &mut syn::ExprClosure) {}
    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}

/// The compiler says itself where something is: the same way in which an operator asks for its caller.
fn here(span: Span) -> TokenStream {
    quote_spanned!(span=> ::suki::text::here())
}

/// Makes `argument` a block that begins with `notes`, unless there are none.
fn prepend(notes: &TokenStream, argument: &mut Expr) {
    if !notes.is_empty() {
        *argument = parse_quote!({ #notes #argument });
    }
}

/// Whether a chain begins with something that is no stream.
fn is_ordinary(receiver: &Expr) -> bool {
    match receiver {
        Expr::MethodCall(call) => ITERATORS.iter().any(|name| call.method == name) || is_ordinary(&call.receiver),
        Expr::Paren(inner) => is_ordinary(&inner.expr),
        Expr::Reference(inner) => is_ordinary(&inner.expr),
        Expr::Range(_) | Expr::Array(_) | Expr::Lit(_) | Expr::Macro(_) | Expr::Binary(_) | Expr::Tuple(_) => true,
        _ => false,
    }
}

impl Reader {
    fn fail<T>(&mut self, result: syn::Result<T>) -> Option<T> {
        match result {
            Ok(value) => Some(value),
            Err(error) => {
                match &mut self.errors {
                    Some(errors) => errors.combine(error),
                    None => self.errors = Some(error),
                }
                None
            }
        }
    }

    /// Reads a `let`; gives the notes that name its streams.
    fn local(&mut self, local: &mut Local) -> Vec<Stmt> {
        let facts = words::facts(&mut local.attrs);
        let facts = self.fail(facts).unwrap_or_default();
        visit_mut::visit_local_mut(self, local);
        let is_stream = local.init.as_ref().is_some_and(|init| may_be_stream(&init.expr));
        let mut names = Vec::new();
        if is_stream || !facts.is_empty() {
            bound(&local.pat, &mut names);
        }
        if names.len() != 1
            && let Some(fact) = facts.iter().find(|fact| names.is_empty() || !fact.path().is_ident(words::ACCEPT))
        {
            let error = syn::Error::new_spanned(fact, "a fact applies to a single stream: bind it in a separate `let`");
            self.fail::<()>(Err(error));
        }
        let constants = closure::notes(&closure::constants_in(&facts), 0);
        let (facts, conditions) = (texts(&facts), local.attrs.iter().filter(|one| one.path().is_ident("cfg")));
        let conditions: Vec<&Attribute> = conditions.collect();
        let note = |name: Ident| {
            let word = name.to_string();
            let word = word.trim_start_matches("r#");
            parse_quote! {
                #(#conditions)*
                { #[allow(unused_imports)] use ::suki::text::{Named as _, Unnamed as _}; #constants (&::suki::text::Bound(&#name)).called(#word, &[#(#facts),*]); }
            }
        };
        names.into_iter().map(note).collect()
    }

    /// Reads a statement without `let`: an output may have facts.
    fn statement(&mut self, expression: &mut Expr) {
        if let Expr::MethodCall(call) = expression {
            let facts = words::facts(&mut call.attrs);
            self.facts = self.fail(facts).unwrap_or_default();
        }
        self.visit_expr_mut(expression);
        self.facts.clear();
    }

    /// Tells the function `callee` the text of the closure that is its argument at `at`.
    fn give(&mut self, callee: &str, at: usize, argument: &mut Expr) {
        self.calls += 1;
        let id = self.calls;
        let (entry, notes) = self.argument(id, argument, false);
        let given =
            quote!({ static GIVEN: ::suki::text::Argument = #entry; ::suki::text::give(#id, #callee, #at, &GIVEN); });
        // The closure stays at the end, where rustc knows what is expected of it.
        prepend(&quote!(#notes #given), argument);
    }

    /// Returns the position of the function's parameter that an argument is.
    fn parameter(&self, argument: &Expr) -> Option<usize> {
        let Expr::Path(path) = argument else { return None };
        let is_visible =
            |name: &&Ident| self.scopes.at(argument).get(&name.to_string(), Namespace::Value) == Some(Kind::Parameter);
        let name = path.path.get_ident().filter(is_visible)?;
        self.parameters.iter().position(|parameter| parameter.as_ref() == Some(name))
    }

    /// Returns the entry of an argument. If it has a text, also returns the statements that record what it takes from the function.
    fn argument(&mut self, id: u32, argument: &mut Expr, counts: bool) -> (TokenStream, Option<TokenStream>) {
        let here = here(argument.span());
        // Places and streams are variables; functions are not.
        let is_variable = |name| closure::is_variable(name, self.scopes.at(argument));
        let is_function = matches!(&*argument, Expr::Path(path) if !path.path.get_ident().is_some_and(is_variable));
        if !(matches!(argument, Expr::Closure(_)) || is_function || counts && is_constant(argument)) {
            let parameter = self.parameter(argument);
            self.visit_expr_mut(argument);
            let parameter = parameter
                .map_or_else(|| quote!(::core::option::Option::None), |at| quote!(::core::option::Option::Some(#at)));
            return (quote!(::suki::text::Argument { text: "", names: &[], parameter: #parameter, at: #here }), None);
        }
        let text = argument.clone();
        if let Expr::Closure(closure) = argument {
            let plain = closure::plain(closure);
            self.fail(plain);
        }
        self.entry(id, argument, &text)
    }

    /// Returns the entry and the notes of an argument that is written as `text`.
    fn entry(&mut self, id: u32, argument: &mut Expr, text: &Expr) -> (TokenStream, Option<TokenStream>) {
        let here = here(argument.span());
        let written = closure::read(text, self.scopes.at(argument));
        let Some(written) = self.fail(written) else { return (TokenStream::new(), None) };
        let notes = written.notes(self.scopes.at(argument), id);
        if let Expr::Closure(closure) = argument {
            if written.may_capture() {
                closure.capture = Some(parse_quote!(move));
            }
            self_id::add_locations(&mut closure.body);
        }
        let (text, names) = (written.text.to_string(), &written.names);
        let entry = quote!(::suki::text::Argument { text: #text, names: &[#(#names),*], parameter: ::core::option::Option::None, at: #here });
        (entry, Some(notes))
    }
}

/// The names of parameters.
fn parameters(function: &ItemFn) -> Vec<Option<Ident>> {
    let name = |parameter: &syn::FnArg| match parameter {
        syn::FnArg::Typed(typed) => match &*typed.pat {
            Pat::Ident(name) => Some(name.ident.clone()),
            _ => None,
        },
        syn::FnArg::Receiver(_) => None,
    };
    function.sig.inputs.iter().map(name).collect()
}

/// Whether a function is one of the standard library, which does what it is told with streams.
fn is_standard(function: &Expr) -> bool {
    const ROOTS: [&str; 6] = ["std", "core", "alloc", "array", "iter", "from_fn"];
    let Expr::Path(path) = function else { return true };
    path.path.segments.first().is_some_and(|first| ROOTS.iter().any(|root| first.ident == root))
}

/// Whether an expression is made of numbers and constants.
fn is_constant(expression: &Expr) -> bool {
    match expression {
        Expr::Lit(_) => true,
        Expr::Path(path) => {
            path.path.get_ident().is_some_and(|name| !name.to_string().contains(|letter: char| letter.is_lowercase()))
        }
        Expr::Binary(both) => is_constant(&both.left) && is_constant(&both.right),
        Expr::Paren(inner) => is_constant(&inner.expr),
        Expr::Cast(cast) => is_constant(&cast.expr),
        _ => false,
    }
}

/// Whether a `let` may give a stream its name.
fn may_be_stream(expression: &Expr) -> bool {
    match expression {
        Expr::MethodCall(call) => !is_ordinary(&call.receiver),
        Expr::Call(_) | Expr::Block(_) | Expr::If(_) | Expr::Match(_) => true,
        Expr::Tuple(items) => items.elems.iter().all(may_be_stream) && !items.elems.is_empty(),
        Expr::Paren(inner) => may_be_stream(&inner.expr),
        _ => false,
    }
}

/// The names that a pattern binds, as far as they can be streams.
fn bound(pattern: &Pat, names: &mut Vec<Ident>) {
    match pattern {
        Pat::Ident(name) if name.by_ref.is_none() => {
            names.push(name.ident.clone());
        }
        Pat::Type(typed) => bound(&typed.pat, names),
        Pat::Tuple(items) => items.elems.iter().for_each(|item| bound(item, names)),
        Pat::Paren(inner) => bound(&inner.pat, names),
        _ => {}
    }
}

fn texts(attributes: &[Attribute]) -> Vec<String> {
    attributes.iter().map(|attribute| attribute.to_token_stream().to_string()).collect()
}
