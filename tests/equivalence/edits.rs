//! Neutral edits: changes of a program's text that keep its results and its laws, but not the spelling that an analysis may expect.

use std::ops::Range;
use suki_ir::{Closure, Op, OperatorId, Order, Program, Shape, Span, Stream};
use syn::spanned::Spanned;
use syn::visit::Visit;

/// Replacements of disjoint ranges of a text.
type Splices = Vec<(Range<usize>, String)>;

/// One kind of edit.
pub struct Edit {
    pub name: &'static str,
    /// Whether its result can be translated to Rust.
    pub is_native: bool,
    /// Returns the change at an operator, if it applies there.
    at: fn(&Parsed<'_>, OperatorId) -> Option<Splices>,
}

pub static EDITS: [Edit; 5] = [
    Edit { name: "box", is_native: false, at: wrap_in_box },
    Edit { name: "generic", is_native: false, at: wrap_generically },
    Edit { name: "fuse", is_native: true, at: fuse },
    Edit { name: "early-unordered", is_native: true, at: hoist_unordered },
    Edit { name: "interleave", is_native: false, at: interleave },
];

/// A program with its text.
pub struct Parsed<'a> {
    text: &'a str,
    program: Program,
    streams: Vec<Stream>,
    readers: Vec<Vec<OperatorId>>,
}

fn range(span: Span) -> Range<usize> {
    span.start as usize..span.end as usize
}

fn insert(at: usize, text: impl Into<String>) -> (Range<usize>, String) {
    (at..at, text.into())
}

/// Returns the range in the program of a part of `closure`.
fn within(closure: &Closure, part: &impl Spanned) -> Range<usize> {
    let (offset, part) = (closure.span().start as usize, part.span().byte_range());
    offset + part.start..offset + part.end
}

impl<'a> Parsed<'a> {
    pub fn new(text: &'a str) -> Self {
        let program = suki_ir::parse(text).0;
        Self { text, streams: suki_ir::infer(&program).0, readers: program.consumers(), program }
    }

    /// Lists the program with `edit` at each place where it applies.
    pub fn edited(&self, edit: &Edit) -> Vec<String> {
        let spliced = |mut splices: Splices| {
            let mut text = self.text.to_string();
            splices.sort_by_key(|(range, _)| range.start);
            splices.into_iter().rev().for_each(|(range, new)| text.replace_range(range, &new));
            text
        };
        self.program.operator_ids().filter_map(|id| (edit.at)(self, id)).map(spliced).collect()
    }

    /// Returns an operator if it is written as itself, and yields an unkeyed stream outside ticks and epochs.
    fn op(&self, id: OperatorId) -> Option<&Op> {
        let (op, stream) = (&self.program.operator(id).op, &self.streams[id.index()]);
        let is_plain = stream.shape == Shape::Collection && stream.group().is_none() && stream.scope.is_none();
        (is_plain && self.text[self.range(id)].starts_with(op.name())).then_some(op)
    }

    fn range(&self, id: OperatorId) -> Range<usize> {
        range(self.program.operator(id).span)
    }

    fn input(&self, id: OperatorId) -> OperatorId {
        self.program.operator(id).inputs[0]
    }

    /// Returns whether an operator is `op`, and its statement continues after it.
    fn is_chained(&self, id: OperatorId, op: &Op) -> bool {
        self.op(id) == Some(op) && self.program.operator(id).name.is_none()
    }

    /// Returns the element type of a stream, if it is simple enough to be named anywhere. Inference drops the modules of collections.
    fn type_name(&self, id: OperatorId) -> Option<String> {
        let element = Some(&self.streams[id.index()].element).filter(|ty| !ty.has_unknown())?;
        Some(element.to_string()).filter(|name| !name.contains(['<', '[', '&']) && !name.contains("f64"))
    }

    /// Removes an operator with the dot before it.
    fn remove(&self, id: OperatorId) -> (Range<usize>, String) {
        (self.range(id).start - 1..self.range(id).end, String::new())
    }

    fn syntax(&self, closure: &Closure) -> Option<syn::ExprClosure> {
        match syn::parse_str(&self.text[range(closure.span())]) {
            Ok(syn::Expr::Closure(closure)) => Some(closure),
            _ => None,
        }
    }

    /// Wraps the events of a `scan` before they are ordered, and unwraps them in its step.
    fn wrap(&self, scan: OperatorId, wrapped: &str, unwrapped: &str) -> Option<Splices> {
        let Op::Scan { step, .. } = self.op(scan)? else { return None };
        let order = Some(self.input(scan)).filter(|id| self.is_chained(*id, &Op::ArrivalOrder))?;
        let first = Some(self.input(order)).filter(|id| self.is_chained(*id, &Op::Unordered)).unwrap_or(order);
        let syntax = self.syntax(step)?;
        let (event, body) = (within(step, &syntax.inputs[1]), within(step, &syntax.body));
        Some(vec![
            insert(self.range(first).start, format!("map(|event| {wrapped}).")),
            insert(body.start, format!("{{ let {} = {unwrapped}; ", &self.text[event.clone()])),
            insert(body.end, " }"),
            (event, "wrapped".into()),
        ])
    }
}

/// Boxes the events of a `scan` within a struct, which shows their type.
fn wrap_in_box(parsed: &Parsed<'_>, scan: OperatorId) -> Option<Splices> {
    let event = parsed.type_name(*parsed.program.operator(scan).inputs.first()?)?;
    let name = format!("Boxed{:x}", suki_ir::hash_text(suki_ir::HASH_START, &event));
    let mut splices = parsed.wrap(scan, &format!("{name}(Box::new(event))"), "*wrapped.0")?;
    splices.push(insert(0, format!("struct {name}(Box<{event}>);\n")));
    Some(splices)
}

fn wrap_generically(parsed: &Parsed<'_>, scan: OperatorId) -> Option<Splices> {
    let mut splices = parsed.wrap(scan, "Generic { inner: event }", "wrapped.inner")?;
    splices.push(insert(0, "struct Generic<T> { inner: T }\n"));
    Some(splices)
}

/// Moves a `map` into each `push` of the `scan` before it.
fn fuse(parsed: &Parsed<'_>, map: OperatorId) -> Option<Splices> {
    struct Pushed<'a>(Vec<&'a syn::Expr>);

    impl<'a> Visit<'a> for Pushed<'a> {
        fn visit_expr_method_call(&mut self, call: &'a syn::ExprMethodCall) {
            let is_out = matches!(&*call.receiver, syn::Expr::Path(it) if it.path.is_ident("out"));
            self.0.extend(call.args.first().filter(|_| is_out && call.method == "push"));
            syn::visit::visit_expr_method_call(self, call);
        }
    }

    let Op::Map(function) = parsed.op(map).filter(|op| parsed.is_chained(map, op))? else { return None };
    let result = parsed.type_name(map)?;
    let (mut id, mut splices) = (map, vec![parsed.remove(map)]);
    let step = loop {
        id = parsed.input(id);
        let operator = parsed.program.operator(id);
        splices.extend(operator.annotation.iter().map(|ty| (range(ty.span()), result.clone())));
        match parsed.op(id).filter(|_| parsed.readers[id.index()].len() == 1 && operator.facts.is_empty())? {
            Op::Unordered => {}
            Op::Scan { step, .. } => break step,
            _ => return None,
        }
    };
    let (applied, syntax, mut pushed) = (parsed.syntax(function)?, parsed.syntax(step)?, Pushed(Vec::new()));
    pushed.visit_expr(&syntax.body);
    for argument in pushed.0.iter().map(|argument| within(step, argument)) {
        splices.push(insert(argument.start, format!("{{ let {} = ", &parsed.text[within(function, &applied.inputs)])));
        splices.push(insert(argument.end, format!("; {} }}", &parsed.text[within(function, &applied.body)])));
    }
    (parsed.text[range(step.span())].matches("out.").count() == pushed.0.len()).then_some(splices)
}

/// Moves an `unordered` before the stateless operators that compute its input from one stream, which they may fork.
fn hoist_unordered(parsed: &Parsed<'_>, unordered: OperatorId) -> Option<Splices> {
    let mut passed = vec![Some(unordered).filter(|id| parsed.is_chained(*id, &Op::Unordered))?];
    let (mut open, mut sources) = (vec![parsed.input(unordered)], Vec::new());
    while let Some(id) = open.pop() {
        let is_stateless = matches!(parsed.op(id), Some(Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::Union));
        if is_stateless && parsed.readers[id.index()].len() == 1 {
            passed.push(id);
            open.extend(&parsed.program.operator(id).inputs);
        } else if !sources.contains(&id) {
            sources.push(id);
        }
    }
    let [source] = sources[..] else { return None };
    let is_neutral = parsed.readers[source.index()].iter().all(|reader| passed.contains(reader))
        && parsed.program.operator(source).facts.is_empty();
    (is_neutral && passed.len() > 1 && parsed.op(source).is_some())
        .then(|| vec![parsed.remove(unordered), insert(parsed.range(source).end, ".unordered()")])
}

/// Interleaves the sequence before a `send` with an empty one.
fn interleave(parsed: &Parsed<'_>, send: OperatorId) -> Option<Splices> {
    let Op::Send { .. } = parsed.op(send)? else { return None };
    let Stream { at, order, .. } = &parsed.streams[parsed.input(send).index()];
    let location = parsed.program.location(*at);
    let element = parsed.type_name(parsed.input(send))?;
    let idle = format!("interleave({}.source_iter(|| Vec::<{element}>::new())).", location.name);
    (*order == Order::Total && location.kind == suki_ir::LocationKind::Process)
        .then(|| vec![insert(parsed.range(send).start, idle)])
}
