//! From chains as written to operators with ids: receiver first, then arguments, then the operator.

use super::binding::Binding;
use super::chain::{Chain, Step, Value, misused};
use super::cursor::Name;
use super::names::{Entity, duplicate};
use super::operators::{self, StartsAt, Values};
use super::reader::Reader;
use crate::limits::{EXPANDED_OPERATORS_MAX, MEMBERS_MAX, RECENT_MAX};
use crate::{Code, Diagnostic, LocationId, Op, Operator, OperatorId, Span, TickId, ask};
use std::collections::HashMap;

/// Where inputs come from that are missing; the checks know nothing of it.
const NOWHERE: OperatorId = OperatorId(u32::MAX);

/// Where an input comes from, before all names have their operators.
#[derive(Clone)]
enum Source {
    Operator(OperatorId),
    Stream(String),
    /// Its error has been reported.
    Broken,
}

/// What a chain starts from.
enum Start {
    Location(LocationId),
    Tick(TickId),
    Stream(Source),
    /// An error about it has been reported.
    Missing,
}

impl Start {
    /// Whether an operator that starts at `expected` may be applied to it.
    fn begins(&self, expected: StartsAt) -> bool {
        match self {
            Start::Location(_) => expected == StartsAt::Location,
            Start::Tick(_) => expected == StartsAt::Tick,
            Start::Stream(_) => false,
            Start::Missing => expected != StartsAt::Stream,
        }
    }
}

/// Lays out the operators of all statements.
pub(super) struct Lowering<'a> {
    reader: &'a mut Reader,
    operators: Vec<Operator>,
    /// For each operator its inputs.
    sources: Vec<Vec<Source>>,
    named: HashMap<String, OperatorId>,
    /// Ports of inputs and outputs, with where they are declared.
    ports: HashMap<(&'static str, String), Span>,
    /// The `number` operators that name no location, and the timers of `ask`.
    numbers: Vec<OperatorId>,
}

impl<'a> Lowering<'a> {
    pub(super) fn new(reader: &'a mut Reader) -> Self {
        Self {
            reader,
            operators: Vec::new(),
            sources: Vec::new(),
            named: HashMap::new(),
            ports: HashMap::new(),
            numbers: Vec::new(),
        }
    }

    /// The operators of all `bindings`; inputs whose error has been reported lead to [`NOWHERE`].
    ///
    /// Also returns the `number` operators that name no location, in ascending order. They are at their clock for now.
    pub(super) fn run(mut self, bindings: Vec<Binding>) -> (Vec<Operator>, Vec<OperatorId>) {
        for binding in bindings {
            let Source::Operator(id) = self.chain(binding.chain, binding.is_output) else { continue };
            let operator = &mut self.operators[id.index()];
            operator.annotation = binding.annotation;
            operator.facts = binding.facts;
            if let Some(name) = binding.names.into_iter().next() {
                operator.name = Some(name.text.clone());
                self.named.insert(name.text, id);
            }
        }
        for (operator, sources) in self.operators.iter_mut().zip(self.sources) {
            operator.inputs = sources
                .into_iter()
                .map(|source| match source {
                    Source::Operator(id) => id,
                    Source::Stream(name) => self.named.get(&name).copied().unwrap_or(NOWHERE),
                    Source::Broken => NOWHERE,
                })
                .collect();
        }
        (self.operators, self.numbers)
    }

    /// Lays out a chain. Recursion is bounded by the nesting of its arguments.
    fn chain(&mut self, chain: Chain, is_output: bool) -> Source {
        let start = self.start(&chain);
        let first_name = chain.start;
        let mut steps = chain.steps.into_iter().peekable();
        let mut source = match (start, steps.peek()) {
            (start, Some(step)) if start.begins(step.spec.starts_at) => {
                let Some(step) = steps.next() else { return Source::Broken };
                if step.spec.name == "output" && (!is_output || steps.peek().is_some()) {
                    self.reader.report(output_inside(&step));
                    return Source::Broken;
                }
                self.operator(step, start, Vec::new())
            }
            (Start::Stream(source), _) => source,
            (Start::Missing, _) => Source::Broken,
            (Start::Location(id), step) => {
                let (name, noun) = (&first_name.text, self.reader.noun(id));
                let message = match step {
                    Some(step) => format!("`{}` applies to a stream, but `{name}` is {noun}", step.spec.name),
                    None => format!("expected a stream, but `{name}` is {noun}"),
                };
                self.reader.report(Diagnostic::new(Code::NotAtLocation, first_name.span, message));
                Source::Broken
            }
            (Start::Tick(id), _) => {
                let error = self.reader.names.wrong(&first_name, Entity::Tick(id), "a stream");
                self.reader.report(error);
                Source::Broken
            }
        };
        while let Some(step) = steps.next() {
            if step.spec.starts_at != StartsAt::Stream {
                self.reader.report(if step.spec.name == "output" {
                    output_inside(&step)
                } else {
                    not_at_stream(&step)
                });
                source = Source::Broken;
                continue;
            }
            if step.spec.name == operators::RECENT {
                source = self.recent(&step, source).unwrap_or(Source::Broken);
                continue;
            }
            if step.spec.name == operators::ASK {
                source = self.ask(&step, source).unwrap_or(Source::Broken);
                continue;
            }
            let bounded = matches!(step.spec.name, "join" | "quorum" | "unique");
            let until = steps.next_if(|next| bounded && next.spec.name == "until");
            if step.spec.name == "until" {
                self.reader.report(misused(
                    step.spec,
                    step.name_span,
                    "it must directly follow `join`, `quorum` or `unique`",
                ));
                source = Source::Broken;
                continue;
            }
            let step = match (step.spec.name, &until) {
                ("unique", Some(_)) => {
                    let vote = Step { spec: &operators::VOTE, ..step.clone() };
                    source = self.operator(vote, Start::Stream(source), Vec::new());
                    Step { spec: &operators::FIRST_VOTE, ..step }
                }
                _ => step,
            };
            source = self.operator(step, Start::Stream(source), until.into_iter().collect());
        }
        source
    }

    /// Lays out `x.recent(n)`. Returns `None` if an error has been reported.
    fn recent(&mut self, step: &Step, source: Source) -> Option<Source> {
        let [Value::Count(count)] = &step.values[..] else { return None };
        let count = self.reader.constants.members(count, RECENT_MAX);
        let count = self.reader.checked(count)??;
        self.reader.recent_operators += 2 * (count as usize - 1);
        if self.reader.recent_operators > EXPANDED_OPERATORS_MAX {
            let message = format!("the uses of `recent` add up to more than {EXPANDED_OPERATORS_MAX} operators");
            self.reader.report(Diagnostic::new(Code::Limit, step.span, message));
            return None;
        }
        if count == 1 {
            return Some(self.push(Op::Unordered, step.span, step.statement, vec![source]));
        }
        let (mut all, mut oldest) = (source.clone(), source);
        for _ in 1..count {
            oldest = self.push(Op::DeferTick { init: None }, step.span, step.statement, vec![oldest]);
            all = self.push(Op::Union, step.span, step.statement, vec![all, oldest.clone()]);
        }
        Some(all)
    }

    /// Lays out `x.ask::<Request, Reply>(..)`. Returns `None` if an error has been reported.
    fn ask(&mut self, step: &Step, source: Source) -> Option<Source> {
        use Value::{Closure, Text, Type};
        let [Type(request), Type(reply), Text(callee), Text(input), Text(output), Closure(build), Closure(id)] =
            &step.values[..]
        else {
            return None;
        };
        let (span, [wrap, blank, keep]) = (step.span, ask::adapters(step.span));
        let elements = self.push(wrap, span, step.statement, vec![source]);
        self.numbers.push(OperatorId::new(self.operators.len()));
        let timer =
            self.push(Op::Interval { period_ms: ask::POLL_MS, at: LocationId(0) }, span, step.statement, Vec::new());
        let polls = self.push(blank, span, step.statement, vec![timer]);
        let events = self.push(Op::Union, span, step.statement, vec![elements, polls]);
        let scan = ask::scan([request, reply], [callee, input, output].map(String::as_str), [build, id], span);
        Some(
            [Op::ArrivalOrder, scan, keep]
                .into_iter()
                .fold(events, |source, op| self.push(op, span, step.statement, vec![source])),
        )
    }

    fn start(&mut self, chain: &Chain) -> Start {
        let name = &chain.start;
        match self.reader.names.get(&name.text) {
            Some(Entity::Stream) => Start::Stream(Source::Stream(name.text.clone())),
            Some(Entity::Location(id)) => Start::Location(id),
            Some(Entity::Broken) => Start::Missing,
            Some(Entity::Tick(id)) => Start::Tick(id),
            None => {
                let first = chain.steps.first().map_or(StartsAt::Stream, |step| step.spec.starts_at);
                self.unknown(name, first);
                Start::Missing
            }
        }
    }

    fn unknown(&mut self, name: &Name, expected: StartsAt) {
        let noun = match expected {
            StartsAt::Stream => "stream",
            StartsAt::Location => "location",
            StartsAt::Tick => "tick",
        };
        let wanted = |entity| match entity {
            Entity::Location(_) => expected == StartsAt::Location,
            Entity::Stream => expected == StartsAt::Stream,
            Entity::Tick(_) => expected == StartsAt::Tick,
            Entity::Broken => false,
        };
        let error = match self.reader.is_full() {
            true => Diagnostic::new(Code::UnknownName, name.span, format!("unknown {noun} `{}`", name.text)),
            false => self.reader.names.unknown(name, noun, wanted),
        };
        self.reader.report(error);
    }

    /// Lays out one operator after its inputs.
    fn operator(&mut self, step: Step, start: Start, until: Vec<Step>) -> Source {
        let span = until.last().map_or(step.span, |until| step.span.to(until.span));
        let (spec, name_span) = (step.spec, step.name_span);
        let mut values = Values { operator: spec.name, ..Values::default() };
        let mut sources: Vec<Source> = Vec::new();
        match start {
            Start::Location(at) => values.at = Some(at),
            Start::Tick(tick) => values.tick = Some(tick),
            Start::Stream(source) => sources.push(source),
            Start::Missing => {}
        }
        let mut target = None;
        for value in step.values.into_iter().chain(until.into_iter().flat_map(|until| until.values)) {
            match value {
                Value::Chain(chain) => sources.push(self.chain(chain, false)),
                Value::Location(name) => {
                    let found = self.reader.names.location(&name);
                    let Some(Some(id)) = self.reader.checked(found) else { return Source::Broken };
                    values.location = Some(id);
                    target = Some(name);
                }
                Value::Tick(name) => {
                    let found = self.reader.names.tick(&name);
                    let Some(Some(id)) = self.reader.checked(found) else { return Source::Broken };
                    values.tick = Some(id);
                }
                Value::Type(element) => values.element = Some(element),
                Value::Closure(closure) => values.closures.push_back(closure),
                Value::Text(text) => values.text = Some(text),
                Value::Duration(duration_ms) => values.duration_ms = Some(duration_ms),
                Value::Count(count) => {
                    let members = self.reader.constants.members(&count, MEMBERS_MAX);
                    let Some(Some(members)) = self.reader.checked(members) else { return Source::Broken };
                    values.count = Some((count.quoted, members));
                }
                // Parameters have been written out.
                Value::Parameter(..) | Value::Broken => return Source::Broken,
            }
        }
        let place = target.unwrap_or(Name { text: String::new(), span: name_span });
        if let (operators::NUMBER, None, Some(scope)) = (spec.name, values.location, values.tick) {
            values.location = Some(self.reader.program.tick(scope).at);
            self.numbers.push(OperatorId::new(self.operators.len()));
        }
        let Some(op) = (spec.make)(&mut values) else { return Source::Broken };
        if let Err(error) = self.reader.placed(&op, &place) {
            self.reader.report(error);
        }
        self.port(&op, name_span);
        self.push(op, span, step.statement, sources)
    }

    fn push(&mut self, op: Op, span: Span, statement: Option<usize>, sources: Vec<Source>) -> Source {
        let id = OperatorId::new(self.operators.len());
        self.operators.push(Operator { span, written: Some(id.index()), ..Operator::new(op, Vec::new()) });
        let statement = self.reader.statements[statement.expect("each chain has been assigned")].clone();
        self.reader.notes.statements.push(statement);
        self.sources.push(sources);
        Source::Operator(id)
    }

    /// Reports a port of an input or output that is taken.
    fn port(&mut self, op: &Op, span: Span) {
        if let Op::Input { port, .. } | Op::Output { port, .. } = op
            && let Some(first) = self.ports.insert((op.name(), port.clone()), span)
        {
            self.reader.report(duplicate(&format!("{} {port:?}", op.name()), span, first));
        }
    }
}

fn output_inside(step: &Step) -> Diagnostic {
    Diagnostic::new(Code::Syntax, step.name_span, "`output` must be a separate statement")
        .help("write `clients.output(\"port\", x);`")
}

fn not_at_stream(step: &Step) -> Diagnostic {
    let start = if step.spec.starts_at == StartsAt::Tick { "tick" } else { "location" };
    let message = format!("`{}` is called on a {start}, not on a stream", step.spec.name);
    Diagnostic::new(Code::NotAtLocation, step.name_span, message).help(format!("write it as `{}`", step.spec.usage))
}
