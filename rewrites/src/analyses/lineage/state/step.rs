//! Lists the table accesses of a step. It visits every use of the state, including those in the program's functions and methods.

use super::functions::{Function, Procedure};
use super::library;
use super::name::Name;
use super::shape::Shape;
use super::syntax::{cases, is_lent, rest_is_last};
use crate::analyses::lineage::{Functions, member_name};
use crate::limits::{CALLS_DEPTH_MAX, ENTRY_NODES_MAX, STEP_EXPRESSIONS_MAX};
use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use suki_ir::syntax::{bound_names, is_assignment};
use syn::{BinOp, Expr, Pat, Stmt};

/// The methods of maps and sets that access only the entry of their first argument.
const ENTRY_METHODS: [&str; 11] = [
    "entry",
    "get",
    "get_mut",
    "insert",
    "remove",
    "contains_key",
    "remove_entry",
    "get_key_value",
    "contains",
    "take",
    "replace",
];

/// An access to one entry of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Access {
    /// The fields that lead to the table in the state.
    pub table: Vec<String>,
    pub name: Name,
}

/// The abstract value of a variable.
#[derive(Clone, Debug)]
enum Meaning {
    /// The state, or the field of it at this path.
    State(Vec<String>),
    Known(Name),
    Unknown,
}

/// The variables in scope. Later ones shadow earlier ones.
type Scope = Vec<(String, Meaning)>;

/// Lists the accesses of `step` to `state`. Returns `None` if it may use the state in any other way.
pub(super) fn accesses(functions: &Functions, state: &Shape, step: &syn::ExprClosure) -> Option<Vec<Access>> {
    let [first, element, out] = step.inputs.iter().collect::<Vec<_>>()[..] else { return None };
    let mut reader = Reader { functions, state, found: Vec::new(), this: None, calls: 0, left: STEP_EXPRESSIONS_MAX };
    let mut scope = Scope::new();
    reader.bind(first, Meaning::State(Vec::new()), &mut scope)?;
    reader.bind(element, Meaning::Known(Name::Element), &mut scope)?;
    reader.bind(out, Meaning::Unknown, &mut scope)?;
    if functions.is_opaque() {
        return None;
    }
    reader.visit(&step.body, &scope)?;
    Some(reader.found)
}

struct Reader<'a> {
    functions: &'a Functions,
    state: &'a Shape,
    found: Vec<Access>,
    /// The type that `Self` names.
    this: Option<String>,
    /// The number of enclosing function calls.
    calls: usize,
    /// The number of expressions that may still be visited.
    left: usize,
}

/// The visiting methods return `None` if the state may be used in an unknown way.
impl Reader<'_> {
    fn visit(&mut self, expression: &Expr, scope: &Scope) -> Option<()> {
        self.left = self.left.checked_sub(1)?;
        if let Some(place) = place(expression, scope) {
            return (!is_lent(expression) && *self.state.at(&place) == Shape::Literal).then_some(());
        }
        match expression {
            Expr::MethodCall(call) => self.method(call, scope),
            Expr::Call(call) => self.call(call, scope),
            Expr::Index(index) => match place(&index.expr, scope) {
                Some(table) => self.access(table, &index.index, scope),
                None => self.all([&*index.expr, &*index.index], scope),
            },
            Expr::Block(block) => self.block(&block.block, scope),
            Expr::If(branch) => {
                let mut inner = scope.clone();
                self.condition(&branch.cond, &mut inner)?;
                self.block(&branch.then_branch, &inner)?;
                branch.else_branch.as_ref().map_or(Some(()), |(_, other)| self.visit(other, scope))
            }
            Expr::While(repeat) => {
                let mut inner = scope.clone();
                self.condition(&repeat.cond, &mut inner)?;
                self.block(&repeat.body, &inner)
            }
            Expr::ForLoop(repeat) => {
                let mut inner = scope.clone();
                self.visit(&repeat.expr, scope)?;
                self.bind(&repeat.pat, Meaning::Unknown, &mut inner)?;
                self.block(&repeat.body, &inner)
            }
            Expr::Loop(repeat) => self.block(&repeat.body, scope),
            Expr::Match(choice) => choice.arms.iter().try_for_each(|arm| {
                let (pattern, guard) = suki_ir::syntax::pattern_and_guard(arm);
                cases(pattern).into_iter().try_for_each(|case| {
                    let mut inner = scope.clone();
                    self.matched(case, &choice.expr, scope, &mut inner)?;
                    if let Some(guard) = guard {
                        self.condition(guard, &mut inner)?;
                    }
                    self.visit(&arm.body, &inner)
                })
            }),
            Expr::Closure(closure) => {
                let mut inner = scope.clone();
                closure.inputs.iter().try_for_each(|input| self.bind(input, Meaning::Unknown, &mut inner))?;
                self.visit(&closure.body, &inner)
            }
            Expr::Assign(assignment) => self.written([&assignment.left, &assignment.right], scope),
            Expr::Binary(binary) if is_assignment(binary.op) => self.written([&binary.left, &binary.right], scope),
            Expr::Binary(binary) => self.all([&*binary.left, &*binary.right], scope),
            Expr::Macro(call) => (!mentions(call.mac.tokens.clone(), scope)).then_some(()),
            Expr::Array(array) => self.all(&array.elems, scope),
            Expr::Tuple(tuple) => self.all(&tuple.elems, scope),
            Expr::Struct(made) => {
                self.all(made.fields.iter().map(|field| &field.expr).chain(made.rest.as_deref()), scope)
            }
            Expr::Range(range) => self.all(range.start.as_deref().into_iter().chain(range.end.as_deref()), scope),
            Expr::Return(leave) => self.all(leave.expr.as_deref(), scope),
            Expr::Break(leave) => self.all(leave.expr.as_deref(), scope),
            Expr::Repeat(repeat) => self.visit(&repeat.expr, scope),
            Expr::Cast(inner) => self.visit(&inner.expr, scope),
            Expr::Field(inner) => self.visit(&inner.base, scope),
            Expr::Group(inner) => self.visit(&inner.expr, scope),
            Expr::Paren(inner) => self.visit(&inner.expr, scope),
            Expr::Reference(inner) => self.visit(&inner.expr, scope),
            Expr::Try(inner) => self.visit(&inner.expr, scope),
            Expr::Unary(inner) => self.visit(&inner.expr, scope),
            Expr::Continue(_) | Expr::Infer(_) | Expr::Lit(_) | Expr::Path(_) => Some(()),
            _ => None,
        }
    }

    fn all<'e>(&mut self, expressions: impl IntoIterator<Item = &'e Expr>, scope: &Scope) -> Option<()> {
        expressions.into_iter().try_for_each(|expression| self.visit(expression, scope))
    }

    /// Visits an assignment, whose target must not be a field of the state.
    fn written(&mut self, sides: [&Expr; 2], scope: &Scope) -> Option<()> {
        if place(sides[0], scope).is_some() { None } else { self.all(sides, scope) }
    }

    fn block(&mut self, block: &syn::Block, scope: &Scope) -> Option<()> {
        let mut inner = scope.clone();
        for statement in &block.stmts {
            match statement {
                Stmt::Expr(expression, _) => self.visit(expression, &inner)?,
                Stmt::Local(local) => {
                    let before = inner.clone();
                    match &local.init {
                        Some(init) => {
                            self.all(init.diverge.as_ref().map(|(_, leave)| &**leave), &before)?;
                            self.matched(&local.pat, &init.expr, &before, &mut inner)?;
                        }
                        None => self.bind(&local.pat, Meaning::Unknown, &mut inner)?,
                    }
                }
                Stmt::Macro(call) if !mentions(call.mac.tokens.clone(), &inner) => {}
                Stmt::Macro(_) | Stmt::Item(_) => return None,
            }
        }
        Some(())
    }

    /// Visits a condition, and adds the variables of its `let`s to `scope`.
    fn condition(&mut self, condition: &Expr, scope: &mut Scope) -> Option<()> {
        match condition {
            Expr::Paren(inner) => self.condition(&inner.expr, scope),
            Expr::Binary(both) if matches!(both.op, BinOp::And(_)) => {
                self.condition(&both.left, scope)?;
                self.condition(&both.right, scope)
            }
            Expr::Let(binding) => {
                let before = scope.clone();
                self.matched(&binding.pat, &binding.expr, &before, scope)
            }
            other => self.visit(other, scope),
        }
    }

    /// Visits `expression`, and adds the variables that `pattern` binds in it to `inner`.
    fn matched(&mut self, pattern: &Pat, expression: &Expr, scope: &Scope, inner: &mut Scope) -> Option<()> {
        if let (Pat::Tuple(patterns), Expr::Tuple(items)) = (pattern, expression)
            && patterns.elems.len() == items.elems.len()
        {
            let mut both = patterns.elems.iter().zip(&items.elems);
            return both.try_for_each(|(pattern, item)| self.matched(pattern, item, scope, inner));
        }
        let meaning = self.meaning(expression, scope);
        if !matches!(meaning, Meaning::State(_)) {
            self.visit(expression, scope)?;
        }
        self.bind(pattern, meaning, inner)
    }

    fn meaning(&self, expression: &Expr, scope: &Scope) -> Meaning {
        match place(expression, scope) {
            Some(place) if *self.state.at(&place) == Shape::Literal && !is_lent(expression) => Meaning::Unknown,
            Some(place) => Meaning::State(place),
            None => self.name(expression, scope, self.calls).map_or(Meaning::Unknown, Meaning::Known),
        }
    }

    fn method(&mut self, call: &syn::ExprMethodCall, scope: &Scope) -> Option<()> {
        let name = call.method.to_string();
        let arguments = || std::iter::once(&*call.receiver).chain(&call.args).collect::<Vec<_>>();
        let Some(place) = place(&call.receiver, scope) else {
            if !call.args.iter().any(|argument| self.is_state(argument, scope)) {
                return self.all(arguments(), scope);
            }
            let procedure = self.functions.only_procedure(&name)?;
            return self.enter(procedure, &arguments(), scope);
        };
        match self.state.at(&place) {
            Shape::Table if ENTRY_METHODS.contains(&name.as_str()) => {
                self.access(place, call.args.first()?, scope)?;
                self.all(call.args.iter().skip(1), scope)
            }
            Shape::Parts { of: Some(of), .. } => {
                let procedure = self.functions.procedure(Some(of), &name)?;
                self.enter(procedure, &arguments(), scope)
            }
            // A method gets a copy of a number, unless it assigns to its receiver.
            Shape::Literal
                if name != "clone_from" && !name.ends_with("_assign") && !self.functions.has_method(&name) =>
            {
                self.all(&call.args, scope)
            }
            Shape::Literal | Shape::Table | Shape::Parts { .. } | Shape::Other => None,
        }
    }

    fn call(&mut self, call: &syn::ExprCall, scope: &Scope) -> Option<()> {
        if !call.args.iter().any(|argument| self.is_state(argument, scope)) {
            return self.all(std::iter::once(&*call.func).chain(&call.args), scope);
        }
        let Expr::Path(path) = &*call.func else { return None };
        let names: Vec<String> = path.path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        let procedure = match names.as_slice() {
            [name] if !scope.iter().any(|(known, _)| known == name) => self.functions.procedure(None, name)?,
            [of, name] if of == "Self" => self.functions.procedure(self.this.as_deref(), name)?,
            [of, name] => self.functions.procedure(Some(of), name)?,
            _ => return None,
        };
        self.enter(procedure, &call.args.iter().collect::<Vec<_>>(), scope)
    }

    /// Returns whether an argument passes the state or a field of it, other than a copy of a literal.
    fn is_state(&self, argument: &Expr, scope: &Scope) -> bool {
        matches!(self.meaning(argument, scope), Meaning::State(_))
    }

    /// Visits the body of a function that receives the state.
    fn enter(&mut self, procedure: &Procedure, arguments: &[&Expr], scope: &Scope) -> Option<()> {
        if self.calls == CALLS_DEPTH_MAX || procedure.parameters.len() != arguments.len() {
            return None;
        }
        let mut inner = Scope::new();
        for (parameter, argument) in procedure.parameters.iter().zip(arguments) {
            self.matched(parameter, argument, scope, &mut inner)?;
        }
        let outer = std::mem::replace(&mut self.this, procedure.of.clone());
        self.calls += 1;
        let read = self.block(&procedure.body, &inner);
        self.calls -= 1;
        self.this = outer;
        read
    }

    fn access(&mut self, table: Vec<String>, key: &Expr, scope: &Scope) -> Option<()> {
        if *self.state.at(&table) != Shape::Table {
            return None;
        }
        let name = self.name(key, scope, self.calls)?;
        self.found.push(Access { table, name });
        Some(())
    }

    /// Returns an expression as a function of the element, if it can be analyzed.
    fn name(&self, expression: &Expr, scope: &Scope, calls: usize) -> Option<Name> {
        let inner = |expression: &Expr| self.name(expression, scope, calls);
        let computed = |sign: String, of: &[&Expr]| {
            Some(Name::Computed(sign, of.iter().map(|item| inner(item)).collect::<Option<_>>()?))
        };
        match expression {
            Expr::Paren(paren) => inner(&paren.expr),
            Expr::Group(group) => inner(&group.expr),
            Expr::Reference(reference) if reference.mutability.is_none() => inner(&reference.expr),
            Expr::Path(path) => {
                let name = path.path.get_ident()?.to_string();
                match scope.iter().rev().find(|(known, _)| *known == name) {
                    Some((_, Meaning::Known(known))) if known.size() <= ENTRY_NODES_MAX => Some(known.clone()),
                    Some(_) => None,
                    None => self.functions.is_constant(&name).then_some(Name::Constant(name)),
                }
            }
            Expr::Field(field) => inner(&field.base)?.field(&member_name(&field.member)),
            Expr::Lit(literal) => Some(Name::Constant(literal.to_token_stream().to_string())),
            Expr::Tuple(tuple) => tuple.elems.iter().map(inner).collect::<Option<_>>().map(Name::Tuple),
            Expr::Unary(unary) => match unary.op {
                syn::UnOp::Deref(_) => inner(&unary.expr),
                other => computed(other.to_token_stream().to_string(), &[&unary.expr]),
            },
            Expr::Cast(cast) => computed(format!("as {}", cast.ty.to_token_stream()), &[&cast.expr]),
            Expr::Binary(binary) if !is_assignment(binary.op) => {
                computed(binary.op.to_token_stream().to_string(), &[&binary.left, &binary.right])
            }
            Expr::Macro(call) => {
                let (text, given) = library::formatted(&call.mac)?;
                Some(Name::Computed(format!("format!{text}"), given.iter().map(inner).collect::<Option<_>>()?))
            }
            Expr::Block(block) if block.label.is_none() => self.yielded(&block.block, scope, calls),
            Expr::MethodCall(call) => {
                let name = call.method.to_string();
                if call.args.is_empty() && matches!(name.as_str(), "clone" | "to_owned") {
                    return inner(&call.receiver);
                }
                if library::computes(self.functions, &name) || name == "as_str" {
                    let receiver = inner(&call.receiver)?;
                    if library::keeps(self.functions, &name, receiver.last_field()) {
                        return Some(receiver);
                    }
                    // The printed key omits references, so the arguments must not depend on the element.
                    let given = call.args.iter().map(|argument| inner(argument).filter(|name| !name.is_of_element()));
                    let given = given.collect::<Option<Vec<_>>>()?;
                    let all = std::iter::once(receiver).chain(given).collect();
                    return library::computes(self.functions, &name).then(|| Name::Computed(format!(".{name}"), all));
                }
                let arguments = std::iter::once(&*call.receiver).chain(&call.args).map(inner);
                self.applied(self.functions.method(&name)?, arguments.collect::<Option<Vec<_>>>()?, calls)
            }
            Expr::Call(call) => {
                let Expr::Path(path) = &*call.func else { return None };
                let is_hidden = path.path.get_ident().is_some_and(|name| scope.iter().any(|(known, _)| name == known));
                let function = self.functions.at(&path.path).filter(|_| !is_hidden)?;
                let given = call.args.iter().map(inner).collect::<Option<Vec<_>>>()?;
                let called = || {
                    let (name, borrows) = (path.path.to_token_stream().to_string(), function.borrows.clone());
                    let fits = borrows.len() == given.len() && self.functions.is_total(function);
                    fits.then(|| Name::Called {
                        function: name,
                        given: borrows.into_iter().zip(given.clone()).collect(),
                    })
                };
                self.applied(function, given.clone(), calls).or_else(called)
            }
            _ => None,
        }
    }

    /// Returns the result of a function that mutates no argument, by inlining its body.
    fn applied(&self, function: &Function, arguments: Vec<Name>, calls: usize) -> Option<Name> {
        if calls == CALLS_DEPTH_MAX || function.parameters.len() != arguments.len() {
            return None;
        }
        let mut scope = Scope::new();
        for (parameter, argument) in function.parameters.iter().zip(arguments) {
            self.bind(parameter, Meaning::Known(argument), &mut scope)?;
        }
        self.name(&function.body, &scope, calls + 1)
    }

    /// Returns the value of a block that consists of `let`s and a final expression.
    fn yielded(&self, block: &syn::Block, scope: &Scope, calls: usize) -> Option<Name> {
        let (Stmt::Expr(result, None), before) = block.stmts.split_last()? else { return None };
        let mut inner = scope.clone();
        for statement in before {
            let Stmt::Local(syn::Local { pat, init: Some(init), .. }) = statement else { return None };
            let value = self.name(&init.expr, &inner, calls).filter(|_| init.diverge.is_none())?;
            self.bind(pat, Meaning::Known(value), &mut inner)?;
        }
        self.name(result, &inner, calls)
    }

    /// Binds the variables of a pattern. Returns `None` if the analysis would lose track of a field of the state.
    fn bind(&self, pattern: &Pat, meaning: Meaning, scope: &mut Scope) -> Option<()> {
        match (pattern, &meaning) {
            (Pat::Wild(_) | Pat::Rest(_) | Pat::Lit(_) | Pat::Range(_) | Pat::Path(_), _) => Some(()),
            (Pat::Paren(inner), _) => self.bind(&inner.pat, meaning, scope),
            (Pat::Type(inner), _) => self.bind(&inner.pat, meaning, scope),
            (Pat::Reference(inner), _) => self.bind(&inner.pat, meaning, scope),
            (Pat::Ident(ident), _) if ident.subpat.is_none() => {
                let name = ident.ident.to_string();
                let is_mutable = ident.mutability.is_some() && !matches!(meaning, Meaning::State(_));
                if !name.starts_with(char::is_uppercase) {
                    scope.push((name, if is_mutable { Meaning::Unknown } else { meaning }));
                }
                Some(())
            }
            (Pat::Tuple(tuple), _) if rest_is_last(&tuple.elems) => {
                tuple.elems.iter().enumerate().try_for_each(|(index, item)| {
                    self.bind(item, self.part(&meaning, None, &index.to_string())?, scope)
                })
            }
            (Pat::TupleStruct(made), _) if rest_is_last(&made.elems) => {
                made.elems.iter().enumerate().try_for_each(|(index, item)| {
                    self.bind(item, self.part(&meaning, Some(&made.path), &index.to_string())?, scope)
                })
            }
            (Pat::Struct(made), _) => made.fields.iter().try_for_each(|field| {
                self.bind(&field.pat, self.part(&meaning, Some(&made.path), &member_name(&field.member))?, scope)
            }),
            (_, Meaning::State(_)) => None,
            (other, _) => {
                scope.extend(bound_names(other).into_iter().map(|name| (name, Meaning::Unknown)));
                Some(())
            }
        }
    }

    /// Returns the abstract value of a field that a pattern destructures.
    fn part(&self, of: &Meaning, made: Option<&syn::Path>, field: &str) -> Option<Meaning> {
        match of {
            Meaning::State(path) => {
                let is_made_of_parts = matches!(self.state.at(path), Shape::Parts { .. });
                is_made_of_parts.then(|| Meaning::State([path.as_slice(), &[field.to_string()]].concat()))
            }
            Meaning::Unknown => Some(Meaning::Unknown),
            Meaning::Known(name) => {
                let names = made.map(|path| path.segments.iter().map(|segment| segment.ident.to_string()).collect());
                let names: Vec<String> = names.unwrap_or_default();
                let found = match names.as_slice() {
                    [] => name.field(field),
                    [one] if self.functions.is_struct(one) => name.field(field),
                    [of, variant] if self.functions.variants(of).is_some_and(|all| all.contains(variant)) => {
                        let (of, variant) = (Box::new(name.clone()), names.join("::"));
                        Some(Name::Payload { of, variant, field: field.to_string() })
                    }
                    _ => None,
                };
                Some(found.map_or(Meaning::Unknown, Meaning::Known))
            }
        }
    }
}

/// Returns the path in the state that an expression denotes or borrows.
fn place(expression: &Expr, scope: &Scope) -> Option<Vec<String>> {
    match expression {
        Expr::Paren(inner) => place(&inner.expr, scope),
        Expr::Group(inner) => place(&inner.expr, scope),
        Expr::Reference(inner) => place(&inner.expr, scope),
        Expr::Unary(inner) if matches!(inner.op, syn::UnOp::Deref(_)) => place(&inner.expr, scope),
        Expr::Field(field) => {
            let mut path = place(&field.base, scope)?;
            path.push(member_name(&field.member));
            Some(path)
        }
        Expr::Path(path) => match scope.iter().rev().find(|(name, _)| path.path.is_ident(name))? {
            (_, Meaning::State(path)) => Some(path.clone()),
            _ => None,
        },
        _ => None,
    }
}

/// Returns whether the tokens of a macro call mention the state, even as `{name}` in a string.
fn mentions(tokens: TokenStream, scope: &Scope) -> bool {
    let states = || scope.iter().filter(|(_, meaning)| matches!(meaning, Meaning::State(_)));
    tokens.into_iter().any(|token| match token {
        TokenTree::Ident(ident) => states().any(|(name, _)| ident == name),
        TokenTree::Group(group) => mentions(group.stream(), scope),
        TokenTree::Literal(text) => {
            let text = text.to_string();
            states().any(|(name, _)| text.contains(&format!("{{{name}")))
        }
        TokenTree::Punct(_) => false,
    })
}
