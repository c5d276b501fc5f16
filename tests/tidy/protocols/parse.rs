//! Finds the Rust items in an `.ir` module, and the places in them that may depend on the parameters of a flow.

use proc_macro2::TokenTree;
use std::ops::Range;
use syn::parse::{ParseStream, Parser};
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, Expr, Generics, Ident, Item, Member, Pat, Token, Type};

syn::custom_keyword!(flow);

/// A flow, or the top level of a module, which has no name and no parameters.
#[derive(Default)]
pub struct Scope {
    pub name: String,
    pub type_parameters: Vec<String>,
    /// The streams, locations, closures and values that the flow takes.
    pub parameters: Vec<String>,
    /// The parameters with `#[rejoin]`.
    pub rejoining: Vec<String>,
    pub items: Vec<Item>,
}

/// Returns the top level of a module, followed by its flows. All spans refer to `source`.
pub fn scopes(source: &str) -> syn::Result<Vec<Scope>> {
    let module = |input: ParseStream| {
        Attribute::parse_inner(input)?;
        let mut flows = Vec::new();
        let items = items(input, &mut flows)?;
        flows.insert(0, Scope { items, ..Scope::default() });
        Ok(flows)
    };
    module.parse_str(source)
}

/// Parses a block, and returns its items except imports. Dataflow statements are skipped.
fn items(input: ParseStream, flows: &mut Vec<Scope>) -> syn::Result<Vec<Item>> {
    let mut found = Vec::new();
    while !input.is_empty() {
        if input.parse::<Option<flow>>()?.is_some() {
            let (name, generics): (Ident, Generics) = (input.parse()?, input.parse()?);
            let (parameters, body);
            syn::parenthesized!(parameters in input);
            syn::braced!(body in input);
            let parameter =
                |input: ParseStream| Ok((!Attribute::parse_outer(input)?.is_empty(), input.parse::<Ident>()?));
            let parameters = Punctuated::<_, Token![,]>::parse_terminated_with(&parameters, parameter)?;
            let scope = Scope {
                name: name.to_string(),
                type_parameters: generics.type_params().map(|parameter| parameter.ident.to_string()).collect(),
                parameters: parameters.iter().map(|(_, name)| name.to_string()).collect(),
                rejoining: parameters
                    .iter()
                    .filter(|(rejoins, _)| *rejoins)
                    .map(|(_, name)| name.to_string())
                    .collect(),
                items: items(&body, flows)?,
            };
            flows.push(scope);
        } else if input.fork().parse::<Item>().is_ok() {
            found.push(input.parse()?);
        } else {
            while !input.is_empty() && input.parse::<Option<Token![;]>>()?.is_none() {
                input.parse::<TokenTree>()?;
            }
        }
    }
    found.retain(|item| !matches!(item, Item::Use(_)));
    Ok(found)
}

/// Returns the position of a syntax node in the source, in bytes.
pub fn range(node: &impl Spanned) -> Range<usize> {
    node.span().byte_range()
}

/// The syntactic role of a name.
pub enum Role {
    Type,
    Callee,
    Value,
    /// The cluster in `cluster::COUNT`.
    Count,
    /// The cluster in `cluster::SLOTS`.
    Slots,
    /// The field in `request.field`.
    RequestField,
    /// The right side of `let f: fn(..) -> .. = name;`, with that type.
    Closure(Box<syn::TypeFnPtr>),
}

/// One occurrence of a name.
pub struct Mention {
    pub name: String,
    pub role: Role,
    /// The text to replace if the name has to be translated.
    pub range: Range<usize>,
}

/// The names that occur in a piece of code. Macro calls are not inspected.
#[derive(Default)]
pub struct Mentions(pub Vec<Mention>);

impl Mentions {
    /// Collects the names in the nodes that `visit` visits.
    pub fn of(visit: impl FnOnce(&mut Mentions)) -> Vec<Mention> {
        let mut mentions = Mentions::default();
        visit(&mut mentions);
        mentions.0
    }

    fn add(&mut self, name: &Ident, role: Role) {
        self.0.push(Mention { name: name.to_string(), role, range: range(name) });
    }
}

fn as_name(expression: &Expr) -> Option<&Ident> {
    if let Expr::Path(path) = expression { path.path.get_ident() } else { None }
}

/// Checks whether an expression is a variable or a field called `request`.
fn is_request(expression: &Expr) -> bool {
    match expression {
        Expr::Field(field) => matches!(&field.member, Member::Named(name) if name == "request"),
        other => as_name(other).is_some_and(|name| name == "request"),
    }
}

impl Visit<'_> for Mentions {
    fn visit_type_path(&mut self, ty: &syn::TypePath) {
        match ty.path.get_ident() {
            Some(name) => self.add(name, Role::Type),
            None => visit::visit_type_path(self, ty),
        }
    }

    fn visit_expr_call(&mut self, call: &syn::ExprCall) {
        match as_name(&call.func) {
            Some(name) => self.add(name, Role::Callee),
            None => self.visit_expr(&call.func),
        }
        call.args.iter().for_each(|argument| self.visit_expr(argument));
    }

    fn visit_expr_path(&mut self, path: &syn::ExprPath) {
        match path.path.segments.iter().map(|segment| &segment.ident).collect::<Vec<_>>()[..] {
            [name] => self.add(name, Role::Value),
            [cluster, size] if size == "COUNT" || size == "SLOTS" => {
                let role = if size == "COUNT" { Role::Count } else { Role::Slots };
                self.0.push(Mention { name: cluster.to_string(), role, range: range(path) });
            }
            _ => visit::visit_expr_path(self, path),
        }
    }

    fn visit_expr_field(&mut self, field: &syn::ExprField) {
        if let (true, Member::Named(name)) = (is_request(&field.base), &field.member) {
            self.add(name, Role::RequestField);
        }
        visit::visit_expr_field(self, field);
    }

    fn visit_local(&mut self, local: &syn::Local) {
        if let Pat::Type(typed) = &local.pat
            && let Type::FnPtr(signature) = &*typed.ty
            && let Some(name) = local.init.as_ref().and_then(|init| as_name(&init.expr))
        {
            self.add(name, Role::Closure(Box::new(signature.clone())));
        }
        visit::visit_local(self, local);
    }
}
