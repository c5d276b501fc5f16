//! Workloads: their clauses name ports and logs of the program, each once, with closures that fit what goes through them.

use super::Vocabulary;
use super::closure::{Flaw, Reader, same_but_references};
use super::graph::Graph;
use super::resolve;
use super::transfer::{component, reference};
use super::type_error::flaw;
use crate::limits::WEIGHT_MAX;
use crate::suggest::closest;
use crate::{Clause, Closure, Code, Diagnostic, Op, OperatorId, Span, Ty};
use std::collections::{BTreeMap, HashMap};

/// Reports clauses that the program cannot be driven or judged by.
pub(super) fn check(graph: &Graph, vocabulary: &Vocabulary, types: &[Ty]) -> Vec<Diagnostic> {
    let closures = graph.program.operators.iter().flat_map(|operator| operator.op.closures());
    let diagnostics = Vec::from_iter(closures.filter(|closure| closure.has_attribute("weight")).map(|closure| {
        Diagnostic::new(Code::WrongAttribute, closure.span(), "only the closure of a `drive` clause has a `#[weight]`")
            .help("remove it; `#[rate]` on a `let` says how many elements a stream has")
    }));
    let Some(workload) = &graph.program.workload else { return diagnostics };
    let mut ports = Ports::default();
    for id in graph.program.operator_ids() {
        match &graph.op(id).op {
            Op::Input { port, .. } => ports.inputs.insert(port, id),
            Op::Output { port, .. } => ports.outputs.insert(port, id),
            Op::PersistTo { log } => ports.logs.insert(log, id),
            _ => None,
        };
    }
    let answers = workload.clauses.iter().filter_map(|clause| match clause {
        Clause::Answer { input, output, .. } => Some((input.as_str(), output.as_str())),
        _ => None,
    });
    let answers: Vec<(&str, &str)> = answers.collect();
    let mut pass = Pass { vocabulary, types, ports, span: Span::NONE, diagnostics };
    let mut first_of: HashMap<(&str, &str, &str), Span> = HashMap::new();
    for (at, clause) in workload.clauses.iter().enumerate() {
        pass.span = workload.span(at);
        if let Some(first) = first_of.get(&subject(clause)).filter(|_| !may_repeat(clause)) {
            pass.diagnostics.push(repeated(clause, pass.span, *first));
            continue;
        }
        first_of.insert(subject(clause), pass.span);
        pass.clause(clause, &answers);
    }
    pass.diagnostics
}

/// What a clause is about; a workload says one thing about it.
fn subject(clause: &Clause) -> (&str, &str, &str) {
    let name = clause.name();
    match clause {
        Clause::Drive { port, .. } | Clause::Redirect { port, .. } | Clause::Observe { port, .. } => (name, port, ""),
        Clause::Unanswered { port, .. } => (name, port, ""),
        Clause::Answer { input, output, .. } | Clause::Deliver { input, output, .. } => (name, input, output),
        Clause::RetryAfter { .. } | Clause::Linearizable { .. } => (name, "", ""),
        Clause::Invariant { .. } | Clause::Atomic { .. } => (name, "", ""),
    }
}

/// Whether a workload may have several such clauses, whatever they are about.
fn may_repeat(clause: &Clause) -> bool {
    matches!(clause, Clause::Invariant { .. } | Clause::Atomic { .. })
}

fn repeated(clause: &Clause, span: Span, first: Span) -> Diagnostic {
    let about = match subject(clause) {
        (_, "", _) => String::new(),
        (_, port, "") => format!(" of \"{port}\""),
        (_, one, two) => format!(" of \"{one}\" and \"{two}\""),
    };
    Diagnostic::new(Code::RepeatedClause, span, format!("duplicate `{}` clause{about}", clause.name()))
        .note(first, "first declared here")
        .help("remove one of them")
}

/// Ports and logs, each with its operator.
#[derive(Default)]
struct Ports<'a> {
    inputs: BTreeMap<&'a str, OperatorId>,
    outputs: BTreeMap<&'a str, OperatorId>,
    logs: BTreeMap<&'a str, OperatorId>,
}

struct Pass<'a> {
    vocabulary: &'a Vocabulary,
    types: &'a [Ty],
    ports: Ports<'a>,
    /// Where the clause being checked stands.
    span: Span,
    diagnostics: Vec<Diagnostic>,
}

impl Pass<'_> {
    fn clause(&mut self, clause: &Clause, answers: &[(&str, &str)]) {
        match clause {
            Clause::Drive { port, make } => self.drive(port, make),
            Clause::Answer { input, output, matches } | Clause::Deliver { input, output, matches, .. } => {
                let name = clause.name();
                let arguments = [reference(&self.input(input, name)), reference(&self.output(output, name))];
                self.yields(name, matches, &arguments, &Ty::path("bool"));
            }
            Clause::Unanswered { port, may } => {
                let request = reference(&self.input(port, "unanswered"));
                self.yields("unanswered", may, &[request], &Ty::path("bool"));
                if self.ports.inputs.contains_key(port.as_str()) && !answers.iter().any(|(input, _)| input == port) {
                    let error =
                        self.error(format!("\"{port}\" has no `answer` clause, so clients never wait for a reply"));
                    self.diagnostics.push(error.help("remove `unanswered`, or add `answer(..)`"));
                }
            }
            Clause::Invariant { port, init, holds } => self.invariant(port, (init, holds), answers),
            Clause::Redirect { port, target } => {
                let reply = reference(&self.output(port, "redirect"));
                self.yields("redirect", target, &[reply], &Ty::Tuple(vec![Ty::path("u64"), Ty::Unknown]));
            }
            Clause::Observe { port, .. } => {
                self.output(port, "observe");
            }
            Clause::Atomic { logs } => logs.iter().for_each(|log| self.log(log)),
            Clause::Linearizable { key, init, apply, value, place } => {
                let Some((input, output)) = answers.first() else {
                    let error = self.error("`linearizable` checks replies, but there is no `answer` clause".into());
                    self.diagnostics.push(error.help("add `answer(\"requests\", \"replies\", |request, reply| ..);`"));
                    return;
                };
                let type_of =
                    |found: Option<&OperatorId>| found.map_or(Ty::Unknown, |id| self.types[id.index()].clone());
                let request = reference(&type_of(self.ports.inputs.get(*input)));
                let reply = reference(&component(&type_of(self.ports.outputs.get(*output)), 1));
                if let Some(key) = key {
                    self.call("linearizable", key, std::slice::from_ref(&request));
                }
                let state = self.call("linearizable", init, &[]);
                let result = self.call("linearizable", apply, &[reference(&state), request]);
                self.yields("linearizable", value, std::slice::from_ref(&reply), &result);
                if let Some(place) = place {
                    self.yields("linearizable", place, &[reply], &Ty::path("u64"));
                }
            }
            Clause::RetryAfter { .. } => {}
        }
    }

    /// With the state and an element, or with the state, a request and its answer once it is there.
    fn invariant(&mut self, port: &str, (init, holds): (&Closure, &Closure), answers: &[(&str, &str)]) {
        let reply = reference(&self.output(port, "invariant"));
        let state = Ty::Ref(Box::new(self.call("invariant", init, &[])));
        match holds.parsed().map_or(2, |closure| closure.inputs.len()) {
            2 => self.yields("invariant", holds, &[state, reply], &Ty::path("bool")),
            3 => {
                let Some((input, _)) = answers.iter().find(|(_, output)| *output == port) else {
                    let error = self.error(format!("`invariant` takes a request, but \"{port}\" answers none"));
                    let help = format!("add `answer(.., \"{port}\", ..)`, or write `|state, reply| ..`");
                    return self.diagnostics.push(error.help(help));
                };
                let request = reference(&self.input(input, "invariant"));
                let answer = Ty::Path("Option".into(), vec![reply]);
                self.yields("invariant", holds, &[state, request, answer], &Ty::path("bool"));
            }
            found => {
                let message = format!("the closure of `invariant` has {found} parameters, but 2 or 3 are expected");
                self.diagnostics.push(
                    Diagnostic::new(Code::ClosureParameters, holds.span(), message)
                        .label("expected `|state, reply| ..`, or `|state, request, reply| ..`"),
                );
            }
        }
    }

    /// With its number and randomness, or with all that a client knows.
    fn drive(&mut self, port: &str, make: &Closure) {
        let element = self.input(port, "drive");
        if !(1..=WEIGHT_MAX).contains(&make.weight()) {
            let error = Diagnostic::new(Code::WrongAttribute, make.span(), format!("the weight is {}", make.weight()));
            self.diagnostics.push(error.help(format!("write a weight from 1 to {WEIGHT_MAX}")));
        }
        let count = || Ty::path("u64");
        let target = match &element {
            Ty::Tuple(items) if matches!(&items[..], [Ty::Path(name, _), _] if name == "MemberId") => items[0].clone(),
            _ => Ty::path("u32"),
        };
        match make.parsed().map_or(2, |closure| closure.inputs.len()) {
            2 => self.yields("drive", make, &[count(), Ty::Unknown], &element),
            5 => self.yields("drive", make, &[count(), count(), count(), target, Ty::Unknown], &element),
            found => {
                let plural = if found == 1 { "" } else { "s" };
                let message = format!("the closure of `drive` has {found} parameter{plural}, but 2 or 5 are expected");
                self.diagnostics.push(
                    Diagnostic::new(Code::ClosureParameters, make.span(), message)
                        .label("expected `|i, rng| ..`, or `|i, acked, attempt, target, rng| ..`"),
                );
            }
        }
    }

    /// The type of what clients send to an input.
    fn input(&mut self, port: &str, clause: &str) -> Ty {
        match self.ports.inputs.get(port) {
            Some(id) => self.types[id.index()].clone(),
            None => self.unknown("input", port, clause),
        }
    }

    /// The type of what clients get from an output.
    fn output(&mut self, port: &str, clause: &str) -> Ty {
        match self.ports.outputs.get(port) {
            Some(id) => component(&self.types[id.index()], 1),
            None => self.unknown("output", port, clause),
        }
    }

    fn log(&mut self, log: &str) {
        if !self.ports.logs.contains_key(log) {
            self.unknown("log", log, "atomic");
        }
    }

    fn unknown(&mut self, what: &str, name: &str, clause: &str) -> Ty {
        const NAMES_MAX: usize = 12;
        let known = match what {
            "input" => &self.ports.inputs,
            "output" => &self.ports.outputs,
            _ => &self.ports.logs,
        };
        let all: Vec<&str> = known.keys().copied().collect();
        let help = match closest(name, all.iter().copied()) {
            Some(near) => format!("did you mean \"{near}\"?"),
            None if all.is_empty() => format!("the program has no {what}"),
            None => format!("available {what}s: \"{}\"", all[..all.len().min(NAMES_MAX)].join("\", \"")),
        };
        let error = self.error(format!("unknown {what} \"{name}\" in `{clause}`"));
        let article = if what == "log" { "a" } else { "an" };
        self.diagnostics.push(error.word(format!("{name:?}")).label(format!("expected {article} {what}")).help(help));
        Ty::Unknown
    }

    fn error(&self, message: String) -> Diagnostic {
        Diagnostic::new(Code::BadWorkload, self.span, message)
    }

    /// What a closure yields; reports what is wrong inside.
    fn call(&mut self, clause: &str, closure: &Closure, arguments: &[Ty]) -> Ty {
        let Some(parsed) = closure.parsed() else { return Ty::Unknown };
        let mut reader = Reader::new(self.vocabulary, Ty::Unknown);
        let result = reader.call(&parsed, arguments);
        let missing = resolve::in_closure(self.vocabulary, &parsed);
        // What else seems wrong may follow from names that are nowhere.
        let flaws = if missing.is_empty() { reader.flaws } else { missing.into_iter().map(Flaw::Missing).collect() };
        self.diagnostics.extend(flaws.iter().map(|found| flaw(self.vocabulary, clause, closure.span(), found)));
        result
    }

    fn yields(&mut self, clause: &str, closure: &Closure, arguments: &[Ty], expected: &Ty) {
        let found = self.call(clause, closure, arguments);
        if !same_but_references(expected, &found) {
            let message = format!("the closure of `{clause}` returns `{found}`, but must return `{expected}`");
            self.diagnostics.push(
                Diagnostic::new(Code::ClauseType, closure.span(), message).label(format!("expected `{expected}`")),
            );
        }
    }
}
