//! Programs and files as arguments of operators, which are written for others.

use super::tokens::tokens;
use crate::connectors::{ALL_FUNCTIONS, APPEND, POLL, PROGRAM, appended_sink, leading_function, polled_file};
use crate::{Closure, ElementType, Op, OperatorId, Program, Quoted, Span, scope};
use quote::{ToTokens, quote};

pub use crate::connectors::READ_MS;

/// What says that a program is a function.
const PURE: &str = "pure";

/// What an operator takes: a program only, or what can be read or written.
pub(super) fn admitted(operator: &str) -> &'static [&'static str] {
    match operator {
        "through" => &ALL_FUNCTIONS[..1],
        "read_from" => &ALL_FUNCTIONS[..ALL_FUNCTIONS.len() - 1],
        _ => &ALL_FUNCTIONS,
    }
}

/// A connector as it is written.
struct Written<'a> {
    /// What stands before it, but for `#[pure]`.
    hints: String,
    is_pure: bool,
    expression: &'a str,
    span: Span,
}

impl<'a> Written<'a> {
    fn of(connector: &'a Closure) -> Self {
        let (attributes, expression) = connector.text().split_once("|| ").unwrap_or(("", connector.text()));
        let hints = attributes.replace(&format!("#[{PURE}] "), "");
        Written { is_pure: hints.len() < attributes.len(), hints, expression, span: connector.span() }
    }

    fn init(&self) -> Closure {
        Quoted::from_canonical(format!("|| {}", self.expression), self.span)
    }

    /// A closure with the hints.
    fn step(&self, text: &str) -> Closure {
        Quoted::from_canonical(format!("{}{text}", self.hints), self.span)
    }
}

/// `x.through::<T>(program(..))`, with the program as a closure such as `#[pure] || program("wc")`: with `#[pure]` it is a function
/// of each element, else a state.
pub fn through(element: &ElementType, connector: &Closure) -> Op {
    let (written, ty) = (Written::of(connector), element.text());
    if written.is_pure {
        return Op::Map(written.step(&format!("|element| {}.call::<{ty}>(&element)", written.expression)));
    }
    let step = format!("|program, element, out| out.push(program.step::<{ty}>(&element))");
    Op::Scan { init: written.init(), step: written.step(&step) }
}

/// The second half of `p.read_from::<T>(csv(..))`, behind an `interval` of [`READ_MS`].
pub fn read_from(element: &ElementType, connector: &Closure) -> Op {
    let written = Written::of(connector);
    let step = [POLL.0, element.text(), POLL.1].concat();
    Op::Scan { init: written.init(), step: written.step(&step) }
}

/// `x.write_to(csv(..))`.
pub fn write_to(connector: &Closure) -> Op {
    let written = Written::of(connector);
    Op::Inspect(written.step(&[APPEND.0, written.expression, APPEND.1].concat()))
}

/// Replaces the `read_from` of each file that feeds an epoch by [`Op::Read`], and each `write_to` of a file or of standard output
/// in a scope by [`Op::Write`]. Parquet files are not published by epoch.
///
/// The timers of those sources are removed, so operators get new ids. Their spans stay.
pub fn bind_to_epochs(program: &mut Program) {
    if !program.has_scopes() {
        return;
    }
    let (scopes, readers) = (scope::of_operators(program), program.consumers());
    let mut feeds = vec![false; scopes.len()];
    let enters = |op: &Op| scope::entered(op).is_some_and(|tick| program.tick_kind(tick).is_epoch());
    let entries = program.operators.iter().filter(|operator| enters(&operator.op));
    let mut open: Vec<OperatorId> = entries.flat_map(|entry| entry.inputs.iter().copied()).collect();
    while let Some(id) = open.pop() {
        if feeds.get_mut(id.index()).is_some_and(|seen| !std::mem::replace(seen, true))
            && scope::is_elementwise(&program.operator(id).op)
        {
            open.extend(&program.operator(id).inputs);
        }
    }
    let mut is_kept = vec![true; scopes.len()];
    for id in program.operator_ids() {
        let operator = program.operator(id);
        let span = operator.op.closures().first().map_or(operator.span, |closure| closure.span());
        let closure = |hints: &str, connector: &str| Quoted::from_canonical(format!("{hints}|| {connector}"), span);
        if let Some((hints, connector)) = appended_sink(&operator.op).filter(|_| scopes[id.index()].is_some()) {
            if !matches!(leading_function(connector), Some(PROGRAM | "parquet")) {
                program.operators[id.index()].op = Op::Write(closure(hints, connector));
            }
        } else if let Some((hints, connector, element)) = polled_file(&operator.op).filter(|_| feeds[id.index()])
            && let [timer] = operator.inputs[..]
            && let Some(Op::Interval { period_ms: READ_MS, at }) = program.operators.get(timer.index()).map(|it| &it.op)
            && readers[timer.index()].len() == 1
        {
            let (element, source) = (Quoted::from_canonical(element, operator.span), closure(hints, connector));
            program.operators[id.index()].op = Op::Read { element, source, at: *at };
            program.operators[id.index()].inputs.clear();
            is_kept[timer.index()] = false;
        }
    }
    let next_id = |count: &mut usize, is_kept: &bool| Some(std::mem::replace(count, *count + usize::from(*is_kept)));
    let ids: Vec<usize> = is_kept.iter().scan(0, next_id).collect();
    let mut is_kept = is_kept.into_iter();
    program.operators.retain(|_| is_kept.next().unwrap_or(true));
    for input in program.operators.iter_mut().flat_map(|operator| &mut operator.inputs) {
        *input = ids.get(input.index()).map_or(*input, |at| OperatorId::new(*at));
    }
}

/// Returns the argument of an [`Op::Read`] or [`Op::Write`] as it is written.
pub(super) fn argument(connector: &Closure) -> String {
    connector.text().replacen("|| ", "", 1)
}

/// The attributes of a connector, which are left out of `expression`.
pub(super) fn take_attributes(expression: &mut syn::Expr) -> Vec<syn::Attribute> {
    match expression {
        syn::Expr::Call(call) => std::mem::take(&mut call.attrs),
        syn::Expr::MethodCall(call) => std::mem::take(&mut call.attrs),
        _ => Vec::new(),
    }
}

/// A connector as a closure without parameters.
pub(super) fn closure(attributes: &[syn::Attribute], expression: &syn::Expr, span: Span) -> Closure {
    let expression = expression.to_token_stream();
    Quoted::from_canonical(tokens(quote!(#(#attributes)* || #expression)), span)
}

/// Returns whether an attribute is one that only connectors have.
pub(super) fn is_own_attribute(attribute: &syn::Attribute) -> bool {
    matches!(&attribute.meta, syn::Meta::Path(path) if path.is_ident(PURE) || path.is_ident(scope::split::ATTRIBUTE))
}
