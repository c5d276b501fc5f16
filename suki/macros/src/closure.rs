//! The names that a closure takes from its surroundings.
//!
//! The generated code records their values and types, and `suki` writes those into the closure's text when it builds the program.

use crate::{connector, words};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote, quote_spanned};
use std::collections::{BTreeSet, HashMap};
use suki_names::{Code, Event, Kind, Name, Namespace, Role, Scope, is_constant, walk};
use syn::visit::{self, Visit};
use syn::visit_mut::{self, VisitMut};
use syn::{Expr, ExprClosure, Ident, ItemFn, Path};

/// Names that every program has, and Rust's own.
const EVERYWHERE: &[&str] = &[
    "Some",
    "None",
    "Ok",
    "Err",
    "Vec",
    "String",
    "Box",
    "Option",
    "Result",
    "std",
    "core",
    "alloc",
    "drop",
    "self_id",
    "suki",
    "ClientId",
    "MemberId",
    "Max",
    "Min",
    "SetUnion",
    "MapUnion",
    "Pair",
    "Lww",
    "str",
    "bool",
    "char",
    "u8",
    "u16",
    "u32",
    "u64",
    "u128",
    "usize",
    "i8",
    "i16",
    "i32",
    "i64",
    "i128",
    "isize",
    "f32",
    "f64",
    "self_incarnation",
];

/// The scope at each argument of a call in a function.
///
/// An argument is identified by its address, which stays the same while the statements around it are rewritten.
pub struct Scopes(HashMap<*const Expr, Scope>);

impl Scopes {
    pub fn of(function: &ItemFn) -> Self {
        let mut scopes = HashMap::new();
        walk(Code::Function(function), &mut |event, scope| {
            if let Event::Argument(argument) = event {
                scopes.insert(std::ptr::from_ref(argument), scope.clone());
            }
        });
        Self(scopes)
    }

    /// Returns the scope at an argument of the function's own syntax tree.
    pub fn at(&self, argument: &Expr) -> &Scope {
        self.0.get(&std::ptr::from_ref(argument)).expect("the walk reports every argument")
    }
}

/// A closure as the optimizer reads it.
#[derive(Default)]
pub struct Written {
    /// Its tokens.
    pub text: TokenStream,
    /// The variables and const parameters whose values are recorded.
    pub values: BTreeSet<Ident>,
    /// The captured variables whose values may stay unknown.
    pub unresolved: BTreeSet<Ident>,
    /// The type parameters that it names.
    pub types: BTreeSet<Ident>,
    /// The constants that it reads.
    pub constants: BTreeSet<Ident>,
    /// The functions, types and modules that it names outside macros.
    pub names: BTreeSet<String>,
}

/// Reads a closure, or a function in the place of one. `around` is the scope in which it stands.
pub fn read(expression: &Expr, around: &Scope) -> syn::Result<Written> {
    let (mut declared, mut captured) = (BTreeSet::new(), BTreeSet::new());
    walk(Code::Expression(expression), &mut |event, _| match event {
        Event::Name(name) if name.role.is_declaration() => drop(declared.insert(name.ident.clone())),
        Event::Name(Name { ident, binding: None, .. }) if is_variable(ident, around) => {
            captured.insert(std::ptr::from_ref(ident));
        }
        _ => {}
    });
    let mut refusals = Refusals { captured, error: None };
    refusals.visit_expr(expression);
    refusals.error.map_or(Ok(()), Err)?;
    let mut shown = expression.clone();
    Connectors.visit_expr_mut(&mut shown);
    let mut written = Written { text: shown.to_token_stream(), ..Written::default() };
    walk(Code::Expression(expression), &mut |event, _| {
        if let Event::Name(name @ Name { binding: None, .. }) = event {
            written.note(name, around, declared.contains(name.ident));
        }
    });
    Ok(written)
}

/// Returns whether a name is a variable or const parameter of the function. A variable in capitals counts as a constant.
pub fn is_variable(name: &Ident, around: &Scope) -> bool {
    match around.get(&name.to_string(), Namespace::Value) {
        Some(Kind::Parameter | Kind::Variable) => !is_constant(name),
        Some(Kind::Generic) => true,
        Some(Kind::Item) | None => false,
    }
}

impl Written {
    /// Records a free name. `is_rebound` says that the closure also declares this name.
    fn note(&mut self, name: Name, around: &Scope, is_rebound: bool) {
        let (ident, word) = (name.ident.clone(), name.ident.to_string());
        let [as_value, as_type] = [Namespace::Value, Namespace::Type].map(|namespace| around.get(&word, namespace));
        let is_value = name.namespace == Namespace::Value
            || matches!(name.role, Role::GenericArgument(_)) && as_type.is_none() && as_value == Some(Kind::Generic);
        let declaration = if is_value { as_value } else { as_type };
        let is_captured = matches!(declaration, Some(Kind::Parameter | Kind::Variable));
        match name.role {
            // The macro makes the closure differ from all others.
            Role::PossibleFormat => {}
            _ if word == "Self" || !is_value && declaration == Some(Kind::Generic) => drop(self.types.insert(ident)),
            // As in `let table = table.clone()`, such a variable may have any type.
            _ if is_captured && !is_constant(&ident) && (is_rebound || word == "self") => {
                self.unresolved.insert(ident);
                self.import(name, declaration);
            }
            _ if is_value && is_variable(&ident, around) => drop(self.values.insert(ident)),
            _ if is_value && is_constant(&ident) && !matches!(name.role, Role::Type) => {
                self.unresolved.extend(is_captured.then(|| ident.clone()));
                // The optimizer does not read format strings.
                self.constants.extend((!matches!(name.role, Role::Format { .. })).then_some(ident));
            }
            _ => self.import(name, declaration),
        }
    }

    /// Records a name that the text of the program must declare.
    fn import(&mut self, name: Name, declaration: Option<Kind>) {
        let word = name.ident.to_string();
        let is_checked = !name.is_in_macro && !matches!(name.role, Role::Pattern | Role::Trait | Role::Import);
        if is_checked && !EVERYWHERE.contains(&word.as_str()) {
            // What a function declares within itself is another thing than what its module declares.
            let within = if declaration == Some(Kind::Item) { "fn " } else { "" };
            self.names.insert(format!("{within}{word}"));
        }
    }
}

/// Writes the functions that begin a connector without `suki::`.
struct Connectors;

impl VisitMut for Connectors {
    fn visit_path_mut(&mut self, path: &mut Path) {
        match connector::function(path).cloned() {
            Some(function) => *path = function.into(),
            None => visit_mut::visit_path_mut(self, path),
        }
    }
}

/// Finds what a closure must not do.
struct Refusals {
    /// The occurrences of the function's variables.
    captured: BTreeSet<*const Ident>,
    error: Option<syn::Error>,
}

impl Refusals {
    fn refuse(&mut self, at: &impl ToTokens, message: String) {
        let error = syn::Error::new_spanned(at, message);
        match &mut self.error {
            Some(errors) => errors.combine(error),
            None => self.error = Some(error),
        }
    }

    /// A closure changes something. If that is a variable of the function around, each machine would have its own.
    fn changed(&mut self, target: &Expr) {
        let mut base = target;
        loop {
            base = match base {
                Expr::Field(field) => &field.base,
                Expr::Index(index) => &index.expr,
                Expr::Paren(inner) => &inner.expr,
                _ => break,
            };
        }
        let Expr::Path(path) = base else { return };
        let Some(name) = path.path.get_ident() else { return };
        if self.captured.contains(&std::ptr::from_ref(name)) {
            let message = format!(
                "a closure in a flow cannot modify `{name}`, because each process has its own copy: keep state in `.scan(..)` or `.fold(..)`"
            );
            self.refuse(target, message);
        }
    }
}

impl Visit<'_> for Refusals {
    fn visit_expr_assign(&mut self, assign: &syn::ExprAssign) {
        self.changed(&assign.left);
        visit::visit_expr_assign(self, assign);
    }

    fn visit_expr_binary(&mut self, binary: &syn::ExprBinary) {
        use syn::BinOp::{
            AddAssign, BitAndAssign, BitOrAssign, BitXorAssign, DivAssign, MulAssign, RemAssign, SubAssign,
        };
        if matches!(
            binary.op,
            AddAssign(_)
                | SubAssign(_)
                | MulAssign(_)
                | DivAssign(_)
                | RemAssign(_)
                | BitAndAssign(_)
                | BitOrAssign(_)
                | BitXorAssign(_)
        ) {
            self.changed(&binary.left);
        }
        visit::visit_expr_binary(self, binary);
    }

    fn visit_expr_await(&mut self, waits: &syn::ExprAwait) {
        let message = "a closure in a flow cannot `.await`: send a request to another location, and `join` the reply";
        self.refuse(&waits.await_token, message.into());
    }
}

/// Returns the constants in the arguments of attributes.
pub fn constants_in(attributes: &[syn::Attribute]) -> BTreeSet<Ident> {
    let lists = attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    // The code of an error only looks like a constant.
    let lists = lists.filter(|list| !list.path.is_ident(words::ACCEPT));
    lists.flat_map(|list| constants_of(Code::Tokens(&list.tokens))).collect()
}

/// Returns the constants that code reads.
pub fn constants_of(code: Code) -> BTreeSet<Ident> {
    let mut constants = BTreeSet::new();
    walk(code, &mut |event, _| {
        if let Event::Name(Name { ident, namespace: Namespace::Value, binding: None, .. }) = event {
            constants.extend(is_constant(ident).then(|| ident.clone()));
        }
    });
    constants
}

/// Returns the statements that record the values of constants before the call `id`.
pub fn notes(constants: &BTreeSet<Ident>, id: u32) -> TokenStream {
    let constants = constants.iter().map(|name| {
        let word = name.to_string();
        quote_spanned! {name.span()=>
            { #[allow(unused_imports)] use ::suki::text::{Known as _, Other as _}; (&::suki::text::Constant(&#name)).note(#id, #word); }
        }
    });
    quote!(#(#constants)*)
}

impl Written {
    /// Returns whether the closure may capture a variable. A constant may be a variable that is written like one.
    pub fn may_capture(&self) -> bool {
        !(self.values.is_empty() && self.constants.is_empty() && self.unresolved.is_empty())
    }

    /// Returns the statements that record what the closure takes from `around`, before the call `id`.
    pub fn notes(&self, around: &Scope, id: u32) -> TokenStream {
        let values = self.values.iter().map(|name| {
            let word = name.to_string();
            quote_spanned!(name.span()=> ::suki::text::value(#id, #word, &#name);)
        });
        let types = self.types.iter().map(|name| {
            let word = name.to_string();
            quote!(::suki::text::parameter::<#name>(#id, #word);)
        });
        let (constants, unresolved) = (notes(&self.constants, id), self.unresolved.iter().map(Ident::to_string));
        let block = around.block_with_items().map(|span| {
            let here = quote_spanned!(span=> ::suki::text::here());
            quote!(::suki::text::block(#id, const { #here });)
        });
        quote!(#(#values)* #constants #(#types)* #(::suki::text::unresolved(#id, #unresolved);)* #block)
    }
}

/// A closure without the hints about it, which are no attributes for rustc.
pub fn plain(closure: &mut ExprClosure) -> syn::Result<()> {
    words::hints(&mut closure.attrs).map(|_| ())
}
