//! Decides what each function in the `impl` block of a service is.

use proc_macro2::{Group, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::visit::{self, Visit};
use syn::{Error, FnArg, GenericParam, Ident, ImplItemFn, Pat, PatType, PathSegment, ReturnType, Type, Visibility};

/// The length of the longest tuple of arguments that the library supports.
const PARAMETERS_MAX: usize = 12;

/// The role of a function.
pub enum Function {
    /// It can be called by name.
    Method(Method),
    /// It is the handler of an effect.
    Effect,
    /// It is ordinary Rust.
    Helper,
}

/// A function that can be called by name. Its types have no `Self`.
pub struct Method {
    pub is_read: bool,
    pub is_public: bool,
    /// The position of the context among the parameters.
    pub context: Option<usize>,
    pub parameters: Vec<Parameter>,
    pub result: TokenStream,
}

pub struct Parameter {
    pub ident: Ident,
    /// The name in calls. It has no leading underscore, so that a parameter can become unused.
    pub name: String,
    pub is_reference: bool,
    /// The type, without the reference.
    ty: TokenStream,
}

impl Parameter {
    /// Returns the type that a caller passes.
    pub fn declared(&self) -> TokenStream {
        let ty = &self.ty;
        if self.is_reference { quote!(&#ty) } else { ty.clone() }
    }

    /// Returns the type that a replica decodes.
    pub fn owned(&self) -> TokenStream {
        let ty = &self.ty;
        if self.is_reference { quote!(<#ty as ::std::borrow::ToOwned>::Owned) } else { ty.clone() }
    }
}

impl Function {
    /// Classifies a function of the service `owner`.
    ///
    /// A `pub` function with `self` must be a valid method. Any other is one only if it could be the target of a timer or message.
    pub fn classify(function: &ImplItemFn, owner: &Type) -> syn::Result<Self> {
        let Some(receiver) = function.sig.receiver() else { return without_receiver(function) };
        let is_public = matches!(function.vis, Visibility::Public(_));
        let receiver = match &receiver.kind {
            syn::ReceiverKind::Reference(_, _, mutability) => syn::parse_quote!(&#mutability Self),
            syn::ReceiverKind::Typed(_, ty) => (**ty).clone(),
            _ => syn::parse_quote!(Self),
        };
        let method = Method::read(function, &receiver, owner, is_public);
        if is_public {
            let help = "if this is only a helper, remove `pub`, or move it to another `impl` block";
            return method.map(Function::Method).map_err(|error| Error::new(error.span(), format!("{error}; {help}")));
        }
        let is_target = |method: &Method| {
            let is_private_read = method.is_read && function.vis == Visibility::Inherited;
            !is_private_read && method.parameters.iter().all(|it| !it.is_reference || it.ty.to_string() == "str")
        };
        Ok(method.ok().filter(is_target).map_or(Function::Helper, Function::Method))
    }
}

fn without_receiver(function: &ImplItemFn) -> syn::Result<Function> {
    let signature = &function.sig;
    let is_attempt = |first: &FnArg| matches!(first, FnArg::Typed(first) if last_segment(&first.ty).is_some_and(|last| last.ident == "Attempt"));
    if signature.asyncness.is_none() || !signature.inputs.first().is_some_and(is_attempt) {
        return Ok(Function::Helper);
    }
    if signature.inputs.len() != 2 || !signature.generics.params.is_empty() {
        return fail(signature, "the handler of an effect takes an `Attempt` and one value, and is not generic");
    }
    Ok(Function::Effect)
}

fn fail<T>(at: impl ToTokens, message: impl std::fmt::Display) -> syn::Result<T> {
    Err(Error::new_spanned(at, message))
}

impl Method {
    fn read(function: &ImplItemFn, receiver: &Type, owner: &Type, is_public: bool) -> syn::Result<Self> {
        let signature = &function.sig;
        if let Some(word) = signature.asyncness {
            return fail(word, "a method of a service cannot be `async`: use `cx.effect(..)` to call other systems");
        }
        if let syn::Safety::Unsafe(word) = signature.safety {
            return fail(word, "a method of a service cannot be `unsafe`");
        }
        if let Some(generic) = signature.generics.params.iter().find(|it| !matches!(it, GenericParam::Lifetime(_))) {
            return fail(generic, "a method of a service cannot be generic");
        }
        let Type::Reference(receiver) = bare(receiver) else {
            return fail(signature.receiver(), "a method of a service takes `&self` or `&mut self`");
        };
        let result = match &signature.output {
            ReturnType::Default => quote!(()),
            ReturnType::Type(_, ty) => owned(ty, owner)?,
        };
        let is_read = receiver.mutability.is_none();
        let mut method = Method { is_read, is_public, context: None, parameters: Vec::new(), result };
        for input in &signature.inputs {
            if let FnArg::Typed(parameter) = input {
                method.add(parameter, owner)?;
            }
        }
        Ok(method)
    }

    fn add(&mut self, parameter: &PatType, owner: &Type) -> syn::Result<()> {
        if let Some(condition) = parameter.attrs.iter().find(|it| it.path().is_ident("cfg")) {
            return fail(condition, "a parameter of a service cannot be conditional");
        }
        let reference = if let Type::Reference(reference) = bare(&parameter.ty) { Some(reference) } else { None };
        let is_context = |last: &PathSegment| last.ident == "Context" && !last.arguments.is_empty();
        if let Some(context) = reference.filter(|it| last_segment(&it.elem).is_some_and(is_context)) {
            if self.is_read && context.mutability.is_some() {
                return fail(
                    context,
                    "a read cannot set timers or send messages: take `&Context<Self>`, or `&mut self`",
                );
            }
            self.context = Some(self.parameters.len());
            return Ok(());
        }
        let Pat::Ident(pattern) = &*parameter.pat else {
            return fail(&parameter.pat, "a parameter of a service needs a name, which identifies it in calls");
        };
        let name = pattern.ident.unraw().to_string().trim_start_matches('_').to_string();
        if self.parameters.iter().any(|other| other.name == name) {
            return fail(pattern, format!("two parameters are named `{name}`"));
        }
        if self.parameters.len() == PARAMETERS_MAX {
            return fail(
                parameter,
                format!("a method of a service has at most {PARAMETERS_MAX} parameters: use a struct"),
            );
        }
        let reference = reference.filter(|reference| reference.mutability.is_none());
        let ty = owned(reference.map_or(&parameter.ty, |reference| &reference.elem), owner)?;
        self.parameters.push(Parameter { ident: pattern.ident.clone(), name, is_reference: reference.is_some(), ty });
        Ok(())
    }
}

/// Removes the parentheses and invisible groups around a type.
fn bare(ty: &Type) -> &Type {
    match ty {
        Type::Group(inner) => bare(&inner.elem),
        Type::Paren(inner) => bare(&inner.elem),
        other => other,
    }
}

fn last_segment(ty: &Type) -> Option<&PathSegment> {
    if let Type::Path(path) = bare(ty) { path.path.segments.last() } else { None }
}

/// Returns a type with `owner` in place of `Self`. Fails if its syntax shows that it cannot be decoded.
fn owned(ty: &Type, owner: &Type) -> syn::Result<TokenStream> {
    struct Search(bool);
    impl Visit<'_> for Search {
        fn visit_type(&mut self, ty: &Type) {
            use Type::{FnPtr, ImplTrait, Never, Ptr, Reference, TraitObject};
            self.0 |= matches!(ty, FnPtr(_) | ImplTrait(_) | Never(_) | Ptr(_) | Reference(_) | TraitObject(_));
            visit::visit_type(self, ty);
        }

        fn visit_lifetime(&mut self, lifetime: &syn::Lifetime) {
            self.0 |= lifetime.ident != "static";
        }
    }
    let mut search = Search(false);
    search.visit_type(ty);
    if search.0 {
        return fail(
            ty,
            "this must be an owned type, such as `String` or `Vec<T>`, because it travels in a message; a context is written \
             `Context<Self>`, without an alias",
        );
    }
    Ok(without_self(ty.to_token_stream(), owner))
}

fn without_self(tokens: TokenStream, owner: &Type) -> TokenStream {
    let replace = |tree| match tree {
        TokenTree::Ident(name) if name == "Self" => owner.to_token_stream(),
        TokenTree::Group(group) => {
            Group::new(group.delimiter(), without_self(group.stream(), owner)).into_token_stream()
        }
        other => other.into_token_stream(),
    };
    tokens.into_iter().map(replace).collect()
}
