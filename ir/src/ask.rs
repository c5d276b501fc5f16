//! Requests to other programs: `x.ask::<Request, Reply>("program", "input", "output", |id, x| .., |reply| id)`.
//!
//! The operator is written for existing ones. Its elements and the events of a timer reach one `scan` in arrival order, whose state
//! is the runtime's `AskState`. That `scan` stays whole in the root process, so plans neither copy nor partition it. An
//! `inspect` follows, so that the requests are sent even if no operator reads the results.

use crate::{Closure, ElementType, Op, Program, Quoted, Span};
use quote::ToTokens;

/// The period of the timer that sends requests and collects replies.
pub const POLL_MS: u64 = 5;
/// The name of the state's type.
pub const STATE: &str = "AskState";
/// The name of the result of a request without a reply.
pub(crate) const UNDECIDED: &str = "Undecided";

/// The start of the `scan`'s initializer.
const INIT: &str = "|| AskState::<_, ";

/// Returns the `map` of the elements, that of the timer, and the final `inspect`.
pub fn adapters(span: Span) -> [Op; 3] {
    let closure = |text: &str| Quoted::from_canonical(text, span);
    [
        Op::Map(closure("|element| Some(element)")),
        Op::Map(closure("|_| None")),
        Op::Inspect(closure("|_| String::new()")),
    ]
}

/// Returns the `scan`, given the types of requests and replies, the callee with its ports, and the two closures.
pub fn scan(types: [&ElementType; 2], target: [&str; 3], closures: [&Closure; 2], span: Span) -> Op {
    let ([request, reply], [callee, input, output]) = (types, target);
    // An attribute is not allowed on a closure within another.
    let [build, id] = closures.map(|closure| match closure.text().find('|') {
        Some(start) if closure.text().starts_with('#') => &closure.text()[start..],
        _ => closure.text(),
    });
    let init = format!("{INIT}{request}, {reply}>::default()");
    let step =
        format!("|state, event, out| out.extend(state.ask([{callee:?}, {input:?}, {output:?}], event, {build}, {id}))");
    Op::Scan { init: Quoted::from_canonical(init, span), step: Quoted::from_canonical(step, span) }
}

/// Returns whether `op` is the `scan` of an `ask`.
pub fn is_ask(op: &Op) -> bool {
    matches!(op, Op::Scan { init, .. } if init.text().starts_with(INIT))
}

/// Returns whether the program has an `ask`.
pub fn is_used(program: &Program) -> bool {
    program.operators.iter().any(|operator| is_ask(&operator.op))
}

/// The arguments of an `ask`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ask {
    /// The callee, its input and its output.
    pub target: [String; 3],
    /// The types of requests and replies.
    pub types: [String; 2],
}

impl Ask {
    /// Reads the arguments back from the `scan`.
    pub fn of(op: &Op) -> Option<Self> {
        let (Op::Scan { init, step }, true) = (op, is_ask(op)) else { return None };
        let listed = init.text().strip_prefix(INIT)?.strip_suffix(">::default()")?;
        let listed: syn::TypeTuple = syn::parse_str(&format!("({listed})")).ok()?;
        let types: Vec<String> = listed.elems.iter().map(|ty| ty.to_token_stream().to_string()).collect();
        let step = step.parsed()?;
        let syn::Expr::MethodCall(extend) = &*step.body else { return None };
        let syn::Expr::MethodCall(call) = extend.args.first()? else { return None };
        let syn::Expr::Array(names) = call.args.first()? else { return None };
        let name = |name: &syn::Expr| syn::parse2::<syn::LitStr>(name.to_token_stream()).ok().map(|name| name.value());
        let target: Vec<String> = names.elems.iter().filter_map(name).collect();
        Some(Ask { target: target.try_into().ok()?, types: types.try_into().ok()? })
    }
}

/// Returns the name of the first program that `program` asks.
pub fn first_callee(program: &Program) -> Option<String> {
    program.operators.iter().find_map(|operator| Ask::of(&operator.op)).map(|Ask { target: [callee, ..], .. }| callee)
}
