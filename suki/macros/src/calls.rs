//! What applications call: the types of a flow's inputs with those of their answers, and where requests have their numbers.
//!
//! Clauses about ports name the types of their closures, so that this can be read from them. What cannot be read is left out:
//! applications then name the input and the types themselves.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use std::collections::BTreeSet;
use syn::visit::{self, Visit};
use syn::{Expr, ExprClosure, ExprLit, ExprMethodCall, FnArg, GenericArgument, Ident, ItemFn, Lit, Pat, Stmt, Type};

/// What clients may know of a request, in the order in which closures of `drive` get it.
const NUMBERS: [&str; 4] = ["i", "acked", "attempt", "target"];

/// An input of clients, as far as it is written.
struct Input {
    clients: Type,
    name: String,
    element: Option<Type>,
    /// What its answers are, one for each clause.
    answers: Vec<Type>,
    drive: Option<ExprClosure>,
}

/// The items and statements that a flow gets at its beginning.
pub fn expand(function: &ItemFn) -> TokenStream {
    let mut reader = Reader { clients: clients(function), inputs: Vec::new() };
    reader.visit_block(&function.block);
    let generic: BTreeSet<String> = function
        .sig
        .generics
        .params
        .iter()
        .filter_map(|parameter| match parameter {
            syn::GenericParam::Type(parameter) => Some(parameter.ident.to_string()),
            syn::GenericParam::Const(parameter) => Some(parameter.ident.to_string()),
            syn::GenericParam::Lifetime(_) => None,
        })
        .chain(["Self".into(), "_".into()])
        .collect();
    let each = reader.inputs.iter().filter_map(|input| {
        let element = input.element.as_ref()?;
        let leaves = input.drive.as_ref().map(|drive| leaves(drive, element)).unwrap_or_default();
        let numbers = numbers(input, element, &leaves);
        // An item does not know the parameters of the function that it is in.
        let types = [&input.clients, element].into_iter().chain(&input.answers);
        let is_known = types.into_iter().all(|ty| !mentions(ty.to_token_stream(), &generic));
        let calls = is_known.then(|| calls(input, element, &leaves));
        Some(quote!(#calls #numbers))
    });
    quote!(#(#each)*)
}

/// The parameters of a flow that may be clients, with their types.
fn clients(function: &ItemFn) -> Vec<(Ident, Type)> {
    let parameter = |parameter: &FnArg| match parameter {
        FnArg::Typed(typed) => match (&*typed.pat, &*typed.ty) {
            (Pat::Ident(name), ty @ Type::Path(_)) => Some((name.ident.clone(), ty.clone())),
            _ => None,
        },
        FnArg::Receiver(_) => None,
    };
    function.sig.inputs.iter().filter_map(parameter).collect()
}

fn mentions(tokens: TokenStream, names: &BTreeSet<String>) -> bool {
    tokens.into_iter().any(|tree| match tree {
        proc_macro2::TokenTree::Group(group) => mentions(group.stream(), names),
        other => names.contains(&other.to_string()),
    })
}

struct Reader {
    clients: Vec<(Ident, Type)>,
    inputs: Vec<Input>,
}

impl Reader {
    fn input(&mut self, clients: &Type, name: String) -> &mut Input {
        let is_it = |input: &Input| input.name == name && input.clients == *clients;
        let at = self.inputs.iter().position(is_it).unwrap_or_else(|| {
            let (clients, answers) = (clients.clone(), Vec::new());
            self.inputs.push(Input { clients, name, element: None, answers, drive: None });
            self.inputs.len() - 1
        });
        &mut self.inputs[at]
    }

    fn clause(&mut self, clients: &Type, call: &ExprMethodCall) {
        let arguments: Vec<&Expr> = call.args.iter().collect();
        let turbofish = || match &call.turbofish.as_ref()?.args.first()? {
            GenericArgument::Type(ty) => Some(ty.clone()),
            _ => None,
        };
        match (call.method.to_string().as_str(), arguments.as_slice()) {
            ("input", [name]) => {
                if let (Some(name), Some(ty)) = (text(name), turbofish()) {
                    self.input(clients, name).element = Some(ty);
                }
            }
            ("drive" | "drive_again", [name, Expr::Closure(made)]) => {
                if let Some(name) = text(name) {
                    self.input(clients, name).drive = Some(made.clone());
                }
            }
            ("answer", [name, _, Expr::Closure(matches)]) => {
                let types: Vec<Option<Type>> = matches.inputs.iter().map(referred).collect();
                if let (Some(name), [Some(request), Some(reply)]) = (text(name), types.as_slice()) {
                    let input = self.input(clients, name);
                    input.element.get_or_insert_with(|| request.clone());
                    input.answers.push(reply.clone());
                }
            }
            _ => {}
        }
    }
}

impl<'ast> Visit<'ast> for Reader {
    fn visit_stmt(&mut self, statement: &'ast Stmt) {
        // What may not be there has types that may not be there.
        let attributes = match statement {
            Stmt::Local(local) => &local.attrs[..],
            Stmt::Expr(Expr::MethodCall(call), _) => &call.attrs[..],
            _ => &[],
        };
        if !attributes.iter().any(|attribute| attribute.path().is_ident("cfg")) {
            visit::visit_stmt(self, statement);
        }
    }

    fn visit_expr_method_call(&mut self, call: &'ast ExprMethodCall) {
        if let Expr::Path(receiver) = &*call.receiver
            && let Some(name) = receiver.path.get_ident()
            && let Some((_, ty)) = self.clients.iter().find(|(clients, _)| clients == name)
        {
            self.clause(&ty.clone(), call);
        }
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_closure(&mut self, _: &'ast ExprClosure) {}
    fn visit_item(&mut self, _: &'ast syn::Item) {}
}

fn text(expression: &Expr) -> Option<String> {
    match expression {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
        _ => None,
    }
}

/// The `T` of a parameter `name: &T`.
fn referred(pattern: &Pat) -> Option<Type> {
    match pattern {
        Pat::Type(typed) => match &*typed.ty {
            Type::Reference(reference) => Some((*reference.elem).clone()),
            _ => None,
        },
        _ => None,
    }
}

/// A part of a request that its client may know.
struct Leaf {
    /// The fields that lead there.
    path: Vec<String>,
    /// Which of [`NUMBERS`] it is.
    number: usize,
    /// Binds the part as `it`.
    pattern: TokenStream,
}

/// The parts that a closure of `drive` makes of its own parameters alone.
fn leaves(drive: &ExprClosure, element: &Type) -> Vec<Leaf> {
    let count = if drive.inputs.len() == 5 { NUMBERS.len() } else { 1 };
    let name = |pattern: &Pat| match untyped(pattern) {
        Pat::Ident(name) => Some(name.ident.clone()),
        _ => None,
    };
    let names: Vec<Option<Ident>> = drive.inputs.iter().take(count).map(name).collect();
    let mut found = Vec::new();
    if let Some(made) = last(&drive.body, &names) {
        find(made, &names, &mut Vec::new(), &|inner| inner, &mut found);
    }
    // A whole element that is a number is one, too, if the type does not say otherwise.
    found.retain(|leaf: &Leaf| !leaf.path.is_empty() || matches!(element, Type::Path(ty) if ty.path.is_ident("u64")));
    found
}

fn untyped(pattern: &Pat) -> &Pat {
    match pattern {
        Pat::Type(typed) => untyped(&typed.pat),
        other => other,
    }
}

/// What a closure yields, unless its statements give the names another meaning.
fn last<'a>(body: &'a Expr, names: &[Option<Ident>]) -> Option<&'a Expr> {
    match body {
        Expr::Paren(inner) => last(&inner.expr, names),
        Expr::Block(block) => {
            let (Stmt::Expr(end, None), before) = block.block.stmts.split_last()? else { return None };
            let keeps = |statement: &Stmt| match statement {
                Stmt::Local(local) => match untyped(&local.pat) {
                    Pat::Ident(name) => !names.contains(&Some(name.ident.clone())),
                    _ => false,
                },
                _ => false,
            };
            if before.iter().all(keeps) { last(end, names) } else { None }
        }
        other => Some(other),
    }
}

/// The made expression as patterns, one for each part; `outer` puts a pattern into that of what is around it.
fn find(
    made: &Expr,
    names: &[Option<Ident>],
    path: &mut Vec<String>,
    outer: &dyn Fn(TokenStream) -> TokenStream,
    found: &mut Vec<Leaf>,
) {
    match made {
        Expr::Paren(inner) => find(&inner.expr, names, path, outer, found),
        Expr::Path(name) => {
            let number = name.path.get_ident().and_then(|name| names.iter().position(|one| one.as_ref() == Some(name)));
            found.extend(number.map(|number| Leaf { path: path.clone(), number, pattern: outer(quote!(it)) }));
        }
        Expr::Tuple(tuple) => {
            for (at, item) in tuple.elems.iter().enumerate() {
                path.push(at.to_string());
                let items = |inner: TokenStream| {
                    let items = (0..tuple.elems.len()).map(|other| if other == at { inner.clone() } else { quote!(_) });
                    outer(quote!((#(#items,)*)))
                };
                find(item, names, path, &items, found);
                path.pop();
            }
        }
        Expr::Struct(made) if !made.path.is_ident("Self") => {
            for field in &made.fields {
                let (ty, member) = (&made.path, &field.member);
                path.push(member.to_token_stream().to_string());
                find(&field.expr, names, path, &|inner| outer(quote!(#ty { #member: #inner, .. })), found);
                path.pop();
            }
        }
        _ => {}
    }
}

/// Tells the library how the parts of a request are set that clients know.
fn numbers(input: &Input, element: &Type, leaves: &[Leaf]) -> TokenStream {
    let name = &input.name;
    let each = leaves.iter().map(|Leaf { path, number, pattern }| {
        let (path, field) = (path.join("."), format_ident!("{}", NUMBERS[*number]));
        let value = if NUMBERS[*number] == "target" {
            quote!(::suki::MemberId::new(number.target))
        } else {
            quote!(number.#field)
        };
        quote! {
            ::suki::calls::numbered::<#element>(#name, #path, |element, number| {
                #[allow(unreachable_patterns, clippy::all, clippy::pedantic)]
                match element { #pattern => *it = #value, _ => {} }
            });
        }
    });
    quote!(#(#each)*)
}

/// Says in types which answer a request has.
fn calls(input: &Input, element: &Type, leaves: &[Leaf]) -> TokenStream {
    let (clients, name) = (&input.clients, &input.name);
    let answer = match input.answers.as_slice() {
        [] => quote!(()),
        [answer] => answer.to_token_stream(),
        _ => quote!(::suki::calls::Told),
    };
    let call = |request: &Type, made: TokenStream| {
        quote! {
            const _: () = {
                #[allow(missing_docs, missing_debug_implementations, dead_code, unreachable_pub)]
                pub struct By;
                #[allow(non_local_definitions)]
                impl ::suki::Calls<#request, #answer, By> for #clients {
                    fn ask(request: #request) -> ::suki::calls::Asked { ::suki::calls::Asked::new::<#element>(#name, #made) }
                }
            };
        }
    };
    let whole = call(element, quote!(request));
    // The member that is asked is the client's affair where `drive` says so.
    let is_target = |leaf: &&Leaf| NUMBERS[leaf.number] == "target" && leaf.path == ["0"];
    let rest = match element {
        Type::Tuple(parts) if parts.elems.len() == 2 && leaves.iter().any(|leaf| is_target(&leaf)) => {
            Some(call(&parts.elems[1], quote!((::suki::MemberId::new(0), request))))
        }
        _ => None,
    };
    quote!(#whole #rest)
}

#[cfg(test)]
mod tests {
    use super::expand;

    #[track_caller]
    fn check(function: &str, parts: &[&str], count: usize) {
        let text = expand(&syn::parse_str(function).expect("a function")).to_string();
        for part in parts {
            assert!(text.contains(part), "no `{part}` in {text}");
        }
        assert_eq!(text.matches("impl :: suki :: Calls").count(), count, "{text}");
    }

    #[test]
    fn requests_have_the_types_and_numbers_of_their_clauses() {
        check(
            r#"fn shop(clients: Clients) {
                let adds = clients.input::<(MemberId<Nodes>, Add)>("adds").demux(nodes);
                clients.drive_again("adds", |i, acked, _, target, rng| (target, Add { id: i, acked, item: i + 1 }));
                clients.answer("adds", "totals", |(_, add): &(MemberId<Nodes>, Add), total: &Total| add.id == total.id);
            }"#,
            &[
                "Calls < (MemberId < Nodes > , Add) , Total , By > for Clients",
                "Calls < Add , Total , By > for Clients",
                "\"adds\" , \"1.id\"",
                "(_ , Add { id : it , .. } ,) => * it = number . i",
                "(it , _ ,) => * it = :: suki :: MemberId :: new (number . target)",
            ],
            2,
        );
    }

    #[test]
    fn what_is_not_written_is_left_out() {
        check(r#"fn f(clients: Clients) { clients.input("notes").send(leader); }"#, &[], 0);
        check(r#"fn f<T>(clients: Clients) { clients.input::<T>("notes").send(leader); }"#, &[], 0);
        check(r#"fn f(clients: impl External) { clients.input::<u64>("notes").send(leader); }"#, &[], 0);
        check(r#"fn f(clients: Clients) { #[cfg(any())] clients.input::<u64>("notes"); }"#, &[], 0);
        let shadowed = r#"fn f(clients: Clients) {
            clients.input::<Note>("notes").send(leader);
            clients.drive("notes", |i, _| { let i = i as u32; Note { id: i } });
        }"#;
        check(shadowed, &["Calls < Note , () , By >"], 1);
    }
}
