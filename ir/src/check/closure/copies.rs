//! The parts of a closure's argument that its result contains unchanged.
//!
//! The reader follows variables, fields, tuples, struct literals and `let`. Any other expression has an unknown value, and may change
//! every mutable variable that it names. Rust programs need this analysis when they start, and do not link `suki-subset`.

use super::lineage::{DEPTH_MAX, Origin, Path, bind, field, place};
use crate::check::Vocabulary;
use crate::check::key::type_at;
use crate::syntax::member_name;
use crate::{Op, Ty};
use proc_macro2::{TokenStream, TokenTree};
use suki_names::{Code, Event};
use syn::visit::{self, Visit};
use syn::{Expr, ExprClosure, Stmt};

/// The largest number of fields of one key.
const FIELDS_MAX: usize = 16;
/// The largest depth to which a part is taken apart, to follow it field by field.
const TAKEN_APART_MAX: usize = 4;

/// The attribute with which an author allows a plan to send a closure's input wherever the program sends its results.
pub const PUBLIC_INPUT: &str = "public_input";

/// Returns whether a receiver of the results of `stage` may also get its `input`: the results contain it, or the author allows it.
pub fn may_disclose_input(vocabulary: &Vocabulary, stage: &Op, input: &Ty) -> bool {
    let copies_all =
        |closure: &ExprClosure| Copies::of(vocabulary, input, closure, Passing::Owned).find(&[Path::new()]);
    stage.closures().iter().any(|closure| closure.has_attribute(PUBLIC_INPUT))
        || matches!(stage, Op::Unordered | Op::Entries)
        || matches!(stage, Op::Map(closure) if closure.parsed().is_some_and(|it| copies_all(&it).is_some()))
}

/// The signature of a closure of one element.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::check) enum Passing {
    Owned,
    /// The result is an `Option`, of which only the content counts.
    OwnedToOption,
    Borrowed,
}

/// The copies that one closure makes.
pub(in crate::check) struct Copies<'a> {
    vocabulary: &'a Vocabulary,
    argument: &'a Ty,
    /// Pairs of a path in the result and the path in the argument that it comes from.
    pairs: Vec<(Path, Path)>,
    /// The parts of the argument whose copies may have been changed.
    changed: Vec<Path>,
}

impl<'a> Copies<'a> {
    pub fn of(vocabulary: &'a Vocabulary, argument: &'a Ty, closure: &ExprClosure, passing: Passing) -> Self {
        let (copies, syntax) =
            (Self { vocabulary, argument, pairs: Vec::new(), changed: Vec::new() }, Syntax::of(closure, passing));
        let Some(parameter) = closure.inputs.first().filter(|_| !syntax.is_unreadable) else { return copies };
        let mut names = Vec::new();
        bind(parameter, Origin::Part(Path::new()), &mut names, DEPTH_MAX);
        let references = if passing == Passing::Borrowed && !syntax.has_reference_pattern { names.len() } else { 0 };
        let mut reader = Reader { copies, names, references, mutable: syntax.mutable };
        let result = reader.value(&closure.body, syntax.returns_option, DEPTH_MAX);
        Self { pairs: parts(result), ..reader.copies }
    }

    /// Returns the positions of `fields` in the result, if it contains all of them.
    pub fn find(&self, fields: &[Path]) -> Option<Vec<Path>> {
        let mut found = Vec::new();
        fields.iter().try_for_each(|path| self.follow(path, TAKEN_APART_MAX, &mut found)).map(|()| found)
    }

    fn follow(&self, path: &[String], depth: usize, found: &mut Vec<Path>) -> Option<()> {
        if self.changed.iter().any(|changed| changed.starts_with(path) || path.starts_with(changed)) {
            return None;
        }
        if let Some((to, from)) = self.pairs.iter().find(|(_, from)| path.starts_with(from)) {
            found.push([to, &path[from.len()..]].concat());
            return (found.len() <= FIELDS_MAX).then_some(());
        }
        let (depth, part) = (depth.checked_sub(1)?, type_at(self.vocabulary, self.argument, path));
        let fields = self.vocabulary.fields_of(&part).filter(|_| self.vocabulary.is_closed(&part))?;
        fields.into_iter().try_for_each(|(name, _)| self.follow(&[path, &[name]].concat(), depth, found))
    }
}

/// Lists the parts of the argument in a value, each after its path in that value.
fn parts(value: Origin) -> Vec<(Path, Path)> {
    let within = |(name, inner): (String, Origin)| {
        parts(inner).into_iter().map(move |(to, from)| ([vec![name.clone()], to].concat(), from))
    };
    match value {
        Origin::Part(part) => vec![(Path::new(), part)],
        Origin::Fields(fields) => fields.into_iter().flat_map(within).collect(),
        Origin::Other => Vec::new(),
    }
}

/// The constructs that affect the whole closure, wherever they stand.
#[derive(Default)]
struct Syntax {
    returns_option: bool,
    /// True if it may return another value than its last expression, or change a variable through a pattern.
    is_unreadable: bool,
    has_reference_pattern: bool,
    /// The names that some pattern declares with `mut`.
    mutable: Vec<String>,
}

impl Syntax {
    fn of(closure: &ExprClosure, passing: Passing) -> Self {
        let mut syntax = Self { returns_option: passing == Passing::OwnedToOption, ..Self::default() };
        closure.inputs.iter().for_each(|parameter| syntax.visit_pat(parameter));
        syntax.visit_expr(&closure.body);
        suki_names::walk(Code::Closure(closure), &mut |event, _| {
            syntax.is_unreadable |= matches!(event, Event::UnknownMacro(_));
        });
        syntax
    }
}

impl<'ast> Visit<'ast> for Syntax {
    fn visit_expr(&mut self, expression: &'ast Expr) {
        self.is_unreadable |= match expression {
            Expr::Return(exit) => !(self.returns_option && exit.expr.as_ref().is_some_and(|it| is_name(it, "None"))),
            Expr::Try(_) => !self.returns_option,
            _ => false,
        };
        visit::visit_expr(self, expression);
    }

    fn visit_pat(&mut self, pattern: &'ast syn::Pat) {
        self.has_reference_pattern |= matches!(pattern, syn::Pat::Reference(_));
        if let syn::Pat::Ident(syn::PatIdent { mutability: Some(_), by_ref, ident, .. }) = pattern {
            self.is_unreadable |= by_ref.is_some();
            self.mutable.push(ident.to_string());
        }
        visit::visit_pat(self, pattern);
    }

    fn visit_macro(&mut self, call: &'ast syn::Macro) {
        self.is_unreadable |= may_return(call.tokens.clone());
    }

    fn visit_attribute(&mut self, attribute: &'ast syn::Attribute) {
        self.is_unreadable |= ["cfg", "cfg_attr"].iter().any(|name| attribute.path().is_ident(name));
    }
}

fn may_return(tokens: TokenStream) -> bool {
    tokens.into_iter().any(|token| match token {
        TokenTree::Group(group) => may_return(group.stream()),
        TokenTree::Ident(word) => word == "return",
        TokenTree::Punct(sign) => sign.as_char() == '?',
        TokenTree::Literal(_) => false,
    })
}

fn is_name(expression: &Expr, name: &str) -> bool {
    matches!(expression, Expr::Path(path) if path.path.is_ident(name))
}

struct Reader<'a> {
    copies: Copies<'a>,
    /// The variables in scope, the innermost last.
    names: Vec<(String, Origin)>,
    /// The number of the first `names` that are references, unless they are declared with `mut`.
    references: usize,
    mutable: Vec<String>,
}

impl Reader<'_> {
    /// Returns the origin of an expression's value, or with `is_option` that of its content.
    fn value(&mut self, expression: &Expr, is_option: bool, depth: usize) -> Origin {
        let Some(depth) = depth.checked_sub(1) else { return self.unknown(expression) };
        match expression {
            Expr::Paren(inner) => self.value(&inner.expr, is_option, depth),
            Expr::Group(inner) => self.value(&inner.expr, is_option, depth),
            Expr::Block(block) if block.label.is_none() => {
                let scope = self.names.len();
                let value = self.block(&block.block, is_option, depth);
                self.names.truncate(scope);
                value.unwrap_or_else(|| self.unknown(expression))
            }
            Expr::MethodCall(call) if is_option && self.is_standard(call, "then_some") && call.args.len() == 1 => {
                self.unknown(&call.receiver);
                self.value(&call.args[0], false, depth)
            }
            Expr::Call(call) if is_option && is_name(&call.func, "Some") && call.args.len() == 1 => {
                self.value(&call.args[0], false, depth)
            }
            _ if is_option => self.unknown(expression),
            Expr::Reference(inner) if inner.mutability.is_none() => self.value(&inner.expr, false, depth),
            Expr::Unary(syn::ExprUnary { op: syn::UnOp::Deref(_), expr, .. }) if self.is_pointer(expr) => {
                self.value(expr, false, depth)
            }
            Expr::MethodCall(call) if self.is_standard(call, "clone") && call.args.is_empty() => {
                self.value(&call.receiver, false, depth)
            }
            Expr::Path(_) => place(expression, &self.names),
            Expr::Field(part) => field(&self.value(&part.base, false, depth), &member_name(&part.member)),
            Expr::Tuple(tuple) => {
                let items = tuple.elems.iter().enumerate();
                Origin::Fields(items.map(|(at, item)| (at.to_string(), self.value(item, false, depth))).collect())
            }
            Expr::Struct(literal) if literal.path.segments.len() == 1 && literal.rest.is_none() => {
                let fields = literal.fields.iter();
                Origin::Fields(fields.map(|it| (member_name(&it.member), self.value(&it.expr, false, depth))).collect())
            }
            _ => self.unknown(expression),
        }
    }

    /// Returns the value of a block, if only plain `let`s precede it.
    fn block(&mut self, block: &syn::Block, is_option: bool, depth: usize) -> Option<Origin> {
        let (Stmt::Expr(last, None), statements) = block.stmts.split_last()? else { return None };
        for statement in statements {
            let Stmt::Local(local) = statement else { return None };
            let value = self.value(&local.init.as_ref().filter(|init| init.diverge.is_none())?.expr, false, depth);
            bind(&local.pat, value, &mut self.names, depth);
        }
        Some(self.value(last, is_option, depth))
    }

    fn unknown(&mut self, expression: &Expr) -> Origin {
        self.visit_expr(expression);
        Origin::Other
    }

    /// Returns whether `call` calls the method `name`, which no type of the program defines.
    fn is_standard(&self, call: &syn::ExprMethodCall, name: &str) -> bool {
        call.method == name && !self.copies.vocabulary.methods.values().any(|methods| methods.contains_key(name))
    }

    /// Returns whether an expression is a reference or a `Box`. Any other `Deref` may map different values to the same target.
    fn is_pointer(&self, expression: &Expr) -> bool {
        let Copies { vocabulary, argument, .. } = self.copies;
        let variable = self.names.iter().rposition(|(name, _)| is_name(expression, name));
        let is_box = |path: &Path| matches!(type_at(vocabulary, argument, path), Ty::Path(name, _) if name == "Box");
        variable.is_some_and(|at| at < self.references && !self.mutable.contains(&self.names[at].0))
            || matches!(expression, Expr::Path(_) | Expr::Field(_))
                && matches!(place(expression, &self.names), Origin::Part(path) if is_box(&path))
    }

    fn may_change(&mut self, value: Origin) {
        let Copies { vocabulary, argument, .. } = self.copies;
        for (_, mut path) in parts(value) {
            // A field that its type does not declare is reached through `DerefMut`, and may be any other one.
            while !path.is_empty() && type_at(vocabulary, argument, &path) == Ty::Unknown {
                path.pop();
            }
            self.copies.changed.push(path);
        }
    }
}

/// Records the changes that an unknown expression may make.
impl<'ast> Visit<'ast> for Reader<'_> {
    fn visit_expr(&mut self, expression: &'ast Expr) {
        let mut variable = expression;
        while let Expr::Field(part) = variable {
            variable = &part.base;
        }
        if self.mutable.iter().any(|name| is_name(variable, name)) {
            self.may_change(place(expression, &self.names));
        } else {
            visit::visit_expr(self, variable);
        }
    }

    fn visit_macro(&mut self, _: &'ast syn::Macro) {
        let mutable = self.names.iter().filter(|(name, _)| self.mutable.contains(name));
        self.may_change(Origin::Fields(mutable.cloned().collect()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the position of the field `id` in the result of a closure of an `Order`.
    #[track_caller]
    fn check(closure: &str, passing: Passing, expected: Option<&str>) {
        let vocabulary = Vocabulary::of(&crate::parse("struct Order { id: Id, items: Vec<u64> }").0);
        let (order, closure) = (Ty::path("Order"), syn::parse_str(closure).expect("it is a closure"));
        let found = Copies::of(&vocabulary, &order, &closure, passing).find(&[vec!["id".into()]]);
        assert_eq!(found.map(|paths| paths[0].join(".")).as_deref(), expected);
    }

    #[test]
    fn a_copied_field_is_found() {
        check("|x| x", Passing::Owned, Some("id"));
        check("|x| ((1, x.id.clone()), format!(\"{x:?}\"))", Passing::Owned, Some("0.1"));
        check("|Order { id, items }| Reply { to: id, count: items.len() }", Passing::Owned, Some("to"));
        check("|x| { let (a, b) = (x.id, 1); (b, a) }", Passing::Owned, Some("1"));
        check("|mut x| { let last = x.items.pop(); (x, last) }", Passing::Owned, Some("0.id"));
        check("|x| x.items.is_empty().then_some(x)", Passing::OwnedToOption, Some("id"));
        check("|x| Some((x.id, *x.items.first()?))", Passing::OwnedToOption, Some("0"));
        check("|Order { id, .. }| *id", Passing::Borrowed, Some(""));
    }

    #[test]
    fn a_field_that_may_change_is_not_a_copy() {
        for closure in [
            "|x| { let x = 1; x }",
            "|mut x| { let last = x.id.pop(); (x.id, last) }",
            "|mut x| (x.reset(), x.id)",
            "|mut x| (vec![x.reset()], x.id)",
            "|mut x| ({ x.id = Id(0); 1 }, x.id)",
            "|x| { let mut y = (x, 1); let old = std::mem::take(&mut y.0.id); (y, old) }",
            "|mut x| { let id = &mut x.id; let last = id.pop(); x }",
            "|mut x| { let Order { ref mut id, .. } = x; let alias = id; let last = alias.pop(); x }",
            "|x| { let n = if x.items.is_empty() { return Id(0) } else { 1 }; x.id }",
            "|x| 'all: { let n = if x.items.is_empty() { break 'all Id(0) } else { 1 }; x.id }",
            "|x| { let first = x.items.first()?; x.id }",
            "|x| { let first = first_or_return!(x); x.id }",
            "|x| *x.id",
        ] {
            check(closure, Passing::Owned, None);
        }
        check("|mut x| x.reset().then_some(x)", Passing::OwnedToOption, None);
        check("|&Order { id, .. }| *id", Passing::Borrowed, None);
    }
}
