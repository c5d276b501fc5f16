//! The program under construction, which is thread-local.

use super::closure::{Naming, Texts};
use super::instances::LIBRARY;
use super::names::Names;
use super::places::Places;
use super::{annotate, items, names};
use crate::clients::{Port, Workload};
use crate::native::Make;
use crate::problem::{Place, Problem, Problems};
use crate::stream::Typed;
use crate::text::{self, Missing, Written};
use crate::{Handle, Kind, Location, Protocol};
use std::cell::RefCell;
use std::collections::BTreeMap;
use suki_ir::{Affinity, AffinityKind, Clause, LocationId, Op, Operator, OperatorId, Program, Quoted, Span, TickId};

/// A valid program with its compiled operators, created by [`build`].
#[derive(Clone)]
pub struct Flow {
    /// The representation that the optimizer reads.
    pub program: Program,
    /// The compiled implementation of each operator in `program`.
    pub makes: Vec<Make>,
    /// The name of the flow function.
    pub name: String,
    /// Warnings about the program.
    pub warnings: Vec<Problem>,
    /// What clients do, and what is right.
    pub(crate) workload: Workload,
    /// Where everything stands in the Rust files.
    pub(crate) places: Places,
}

impl std::fmt::Debug for Flow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Flow").field("program", &self.program).finish_non_exhaustive()
    }
}

/// What is known of an operator besides its place in the graph.
pub(super) struct Part {
    pub make: Make,
    /// What rustc calls the type of its elements.
    pub element: &'static str,
    /// Its facts as they are written.
    pub facts: Vec<&'static str>,
    /// The module that its closures are in.
    pub module: &'static str,
}

#[derive(Default)]
pub(super) struct Building {
    pub program: Program,
    pub parts: Vec<Part>,
    pub places: Places,
    pub naming: Naming,
    pub names: Names,
    /// What has been promised, with what it is; until then itself.
    later: BTreeMap<OperatorId, OperatorId>,
    workload: Workload,
    problems: Vec<Problem>,
}

thread_local! {
    static BUILDING: RefCell<Option<Building>> = const { RefCell::new(None) };
}

/// Changes the program under construction. Outside of [`build`] a flow describes nothing.
fn with<R>(change: impl FnOnce(&mut Building) -> R) -> Option<R> {
    BUILDING.with_borrow_mut(|building| building.as_mut().map(change))
}

/// Calls a flow function, and checks the program that it builds.
///
/// # Errors
/// Returns the violations of the language's rules, each with its position in the Rust source.
pub fn build<Places>(protocol: impl Protocol<Places>) -> Result<Flow, Problems> {
    let outer = BUILDING.replace(Some(Building::default()));
    protocol.flow();
    let building = BUILDING.replace(outer).unwrap_or_default();
    finished(building, &protocol)
}

fn finished<P>(building: Building, _: &P) -> Result<Flow, Problems> {
    let path = std::any::type_name::<P>();
    building.finish(path.rsplit("::").next().unwrap_or(path))
}

/// Notes that something is wrong.
pub(crate) fn report(at: Place, message: impl Into<String>, help: impl Into<String>) {
    with(|building| building.problems.push(Problem::new(at, message, help)));
}

/// The text of the call at `at`.
fn written(at: Place) -> Option<Written> {
    match text::written(at) {
        Ok(written) => Some(written),
        // One is enough: all calls of the function lack their text.
        Err(_) if with(|building| !building.problems.is_empty()).unwrap_or(true) => None,
        Err(Missing::Unread) => {
            report(at, "the text of this call is not known", "write `#[suki::flow]` above the function that it is in");
            None
        }
        Err(Missing::Ambiguous) => {
            let message = "`macro_rules!` has written this flow, so that its calls stand at one place";
            report(at, message, "write a function");
            None
        }
    }
}

/// An operator with the handle of its result.
pub(crate) fn operator<H: Handle>(
    at: Place,
    inputs: &[OperatorId],
    make: Make,
    op: impl FnOnce(&mut Texts) -> Op,
) -> H {
    let mut op = Some(op);
    let mut make_op = |texts: &mut Texts| op.take().map(|op| op(texts));
    H::of(push(at, inputs, make, std::any::type_name::<H::Element>(), &mut make_op))
}

/// What does not depend on types, so that it is compiled once.
fn push(
    at: Place,
    inputs: &[OperatorId],
    mut make: Make,
    element: &'static str,
    op: &mut dyn FnMut(&mut Texts) -> Option<Op>,
) -> OperatorId {
    make.at = Some(at);
    let written = written(at);
    let id = with(|building| {
        let id = OperatorId::new(building.program.operators.len());
        let (site, module) =
            (written.as_ref().map(|written| written.site), written.as_ref().map_or("", |one| one.module));
        building.places.operator(at, site);
        let mut texts =
            Texts::new(written, &mut building.naming, &mut building.problems, at, building.places.of_operator(id));
        let made = op(&mut texts).unwrap_or(Op::Union);
        let mut operator = Operator::new(made, inputs.to_vec());
        operator.span = building.places.of_operator(id);
        building.program.operators.push(operator);
        let facts = site.map(|site| site.facts.to_vec()).unwrap_or_default();
        building.parts.push(Part { make, element, facts, module });
        id
    });
    id.unwrap_or(OperatorId(0))
}

/// A clause of the workload.
pub(crate) fn clause(at: Place, ports: &[Typed], make: impl FnOnce(&mut Texts) -> Clause) -> usize {
    let written = written(at);
    let number = with(|building| {
        let site = written.as_ref().map(|written| written.site);
        let span = building.places.clause(at, site);
        let clause = make(&mut Texts::new(written, &mut building.naming, &mut building.problems, at, span));
        let workload = building.program.workload.get_or_insert_default();
        workload.clauses.push(clause);
        workload.spans.push(span);
        for Typed { port, is_input, ty } in ports {
            let found = building.workload.ports.iter().find(|one| one.name == *port && one.is_input == *is_input);
            let Some(found) = found else {
                let message =
                    format!("no {} above this is called `{port}`", if *is_input { "input" } else { "output" });
                let help = "clauses stand below the inputs and outputs that they speak of";
                building.problems.push(Problem::new(at, message, help));
                continue;
            };
            if let Some(ty) = ty.filter(|ty| *ty != found.ty) {
                let [is, said] = [found.ty, ty].map(|ty| building.naming.types.text(ty).unwrap_or_default());
                let message = format!("this clause says that `{port}` carries `{said}`, but it carries `{is}`");
                let help = format!("the closure has to speak of `{is}`");
                building.problems.push(Problem::new(at, message, help));
            }
        }
        workload.clauses.len() - 1
    });
    number.unwrap_or(0)
}

/// Adds to a clause.
pub(crate) fn amend(at: Place, clause: usize, change: impl FnOnce(&mut Texts, &mut Clause)) {
    let written = written(at);
    with(|building| {
        let workload = building.program.workload.get_or_insert_default();
        let span = workload.span(clause);
        if let Some(clause) = workload.clauses.get_mut(clause) {
            change(&mut Texts::new(written, &mut building.naming, &mut building.problems, at, span), clause);
        }
    });
}

/// Changes what runs of the workload.
pub(crate) fn workload(change: impl FnOnce(&mut Workload)) {
    with(|building| change(&mut building.workload));
}

/// An input or output. Two of them with one name are an error.
pub(crate) fn port(at: Place, port: Port) {
    with(|building| {
        let ports = &mut building.workload.ports;
        if ports.iter().any(|other| (other.name, other.is_input) == (port.name, port.is_input)) {
            let what = if port.is_input { "input" } else { "output" };
            let message = format!("there are two {what}s called `{}`", port.name);
            building.problems.push(Problem::new(at, message, "give one of them another name"));
        }
        ports.push(port);
    });
}

/// Declares a place in the order of the program's parameters.
pub(crate) fn declare<P: crate::Place>() {
    location::<P::At>();
    tick::<P>();
}

/// The location `L`, which is declared when it is first used.
pub(crate) fn location<L: Location>() -> LocationId {
    let path = std::any::type_name::<L>();
    let declared = with(|building| building.naming.types.location(path));
    if let Some(Some(id)) = declared {
        return id;
    }
    let declaration = L::declaration();
    let id = with(|building| {
        let members = declaration.members.map(|(text, members)| {
            let members = u32::try_from(members).unwrap_or(u32::MAX);
            let text = building.naming.constant(text, &declaration.constants, members.into());
            (Quoted::from_canonical(text, Span::NONE), members)
        });
        let locations = &mut building.program.locations;
        let id = LocationId::new(locations.len());
        let name = names::free(declaration.name, |name| locations.iter().any(|other| other.name == name));
        building.naming.types.declare(path, &name, id);
        let span = building.places.declaration(declaration.at);
        let kind = L::Kind::kind(members);
        locations.push(suki_ir::Location { name, kind, wishes: declaration.wishes, span });
        id
    });
    id.unwrap_or(LocationId(0))
}

/// The tick `K`, which is declared when it is first used; nothing for a location. Each use of a protocol has ticks of its own.
pub(crate) fn tick<K: crate::Place>() -> TickId {
    let Some(name) = K::TICK else { return TickId(0) };
    let (at, path, function) = (location::<K::At>(), std::any::type_name::<K>(), text::current());
    let id = with(|building| {
        let by = function.filter(|_| path.starts_with(LIBRARY)).and_then(|at| building.names.protocol(at));
        if let Some(id) = building.naming.types.tick(path, by) {
            return id;
        }
        let Program { ticks, locations, .. } = &mut building.program;
        let is_taken = |name: &str| {
            ticks.iter().any(|other| other.name == name) || locations.iter().any(|other| other.name == name)
        };
        let id = TickId::new(ticks.len());
        if let Some(by) = by {
            building.names.tick(id, name, by);
        }
        let name = names::free(name, is_taken);
        ticks.push(suki_ir::Tick { name, at, span: Span::NONE });
        building.naming.types.declare_tick(path, by, id);
        id
    });
    id.unwrap_or(TickId(0))
}

/// A wish about two locations.
pub(crate) fn affinity<A: Location, B: Location>(kind: AffinityKind, at: Place, _: &A, _: &B) {
    let locations = vec![location::<A>(), location::<B>()];
    with(|building| {
        let span = building.places.declaration(at);
        building.program.affinities.push(Affinity { kind, locations, span });
    });
}

/// A stream that is defined later: its id is beyond all others until then.
pub(crate) fn later() -> OperatorId {
    let id = with(|building| {
        let id = OperatorId(u32::MAX - building.later.len() as u32);
        building.later.insert(id, id);
        id
    });
    id.unwrap_or(OperatorId(0))
}

/// What has been promised is `stream`.
pub(crate) fn define(promised: OperatorId, stream: OperatorId) {
    with(|building| building.later.insert(promised, stream));
}

/// A function that builds a part of the program begins.
pub(crate) fn entered(function: &'static str, docs: &[&'static str], outer: Option<usize>, path: &str) -> usize {
    let number = with(|building| {
        if outer.is_none() {
            building.program.docs = docs.iter().map(ToString::to_string).collect();
        }
        building.names.entered(function, outer, path.starts_with(LIBRARY))
    });
    number.unwrap_or(0)
}

/// A `let` calls a stream `name` and states `facts`.
pub(crate) fn named(stream: OperatorId, name: &'static str, facts: &[&'static str]) {
    let (function, taken) = (text::current(), text::noted());
    with(|building| {
        building.naming.note(&taken);
        building.names.named(stream, name, function);
        if let Some(part) = building.parts.get_mut(stream.index()) {
            part.facts.extend(facts);
        }
    });
}

impl Building {
    fn finish(mut self, name: &str) -> Result<Flow, Problems> {
        self.connect();
        self.names.give(&mut self.program, &self.later);
        items::add(&mut self.program, &self.parts, &mut self.naming, &self.places, &mut self.problems);
        if self.problems.iter().any(Problem::is_error) {
            return Err(Problems(self.problems));
        }
        let elements: Vec<Option<String>> =
            self.parts.iter().map(|part| self.naming.types.text(part.element)).collect();
        for (operator, element) in self.program.operators.iter_mut().zip(&elements) {
            if let (Op::Input { element: ty, .. } | Op::Recover { element: ty, .. }, Some(text)) =
                (&mut operator.op, element)
            {
                *ty = Quoted::from_canonical(text.clone(), ty.span());
            }
        }
        let mut found = annotate::annotate(&mut self.program, &elements);
        let is_in_library = |span| self.parts[Places::operator_of(span)].module.starts_with(super::instances::LIBRARY);
        found.retain(|found| !(suki_ir::check::is_own_growth(&self.program, found) && is_in_library(found.span)));
        let (errors, warnings): (Vec<Problem>, Vec<Problem>) =
            found.into_iter().map(|found| self.places.problem(&found)).partition(Problem::is_error);
        if !errors.is_empty() {
            return Err(Problems(errors));
        }
        // Operators may have other numbers in the text: their places tell which they were.
        let program = suki_ir::canonicalize(self.program);
        let before: Vec<usize> = program.operators.iter().map(|operator| Places::operator_of(operator.span)).collect();
        let makes = before.iter().filter_map(|at| Some(self.parts.get(*at)?.make.clone())).collect();
        Ok(Flow { program, makes, name: name.to_string(), warnings, workload: self.workload, places: self.places })
    }

    /// Puts what has been promised where it is read.
    fn connect(&mut self) {
        let mut missing = Vec::new();
        for operator in &mut self.program.operators {
            for input in &mut operator.inputs {
                // Each promise leads to what was defined after it, so this ends; a promise may only lead to itself.
                for _ in 0..=self.later.len() {
                    match self.later.get(input) {
                        Some(defined) if defined != input => *input = *defined,
                        _ => break,
                    }
                }
                if self.later.contains_key(input) {
                    missing.push(operator.span);
                    *input = OperatorId(0);
                }
            }
        }
        for span in missing {
            if let Some(at) = self.places.place(span) {
                let help = "`let (stream, definition) = later();` needs `definition.is(..)` further below";
                self.problems.push(Problem::new(at, "a stream that is read here is never defined", help));
            }
        }
    }
}
