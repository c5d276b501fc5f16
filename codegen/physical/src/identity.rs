//! The identity of each state, and hashes of everything that gives its entries their meaning.
//!
//! Both come from the [record](Record) of the program as it was written, so no plan and no expansion changes them. A state is
//! identified by its statement and its operator. A migration accepts an edit without a flag only if each hash of the old version is
//! still there.
//!
//! Snapshots store the hashes, so **they must never change**.

mod branches;
mod code;
mod origins;
mod selection;
#[cfg(test)]
mod tests;

use crate::history::{Effect, unrolled};
use branches::{Branches, Roles};
use code::Code;
use origins::{Demand, Origins, Tracer};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::reach::reached;
use suki_ir::state::{identifier, named_states, names};
use suki_ir::written::{Record, Statement};
use suki_ir::{HASH_START, Kind, Op, OperatorId, Program, Shape, Stream, TickKind, hash_text};

const LEFT: &str = "its left side";
const RIGHT: &str = "its right side";

/// The description of one state in a snapshot, as `suki_runtime::keep` reads it.
#[derive(Debug, Serialize)]
pub(crate) struct Identity {
    /// The version of this description and of its hashes.
    version: u32,
    /// The path of its statement, and its operator as it was written.
    statement: Vec<String>,
    op: &'static str,
    /// If other states have the same statement and operator: the hash of that statement, and its position and their number.
    #[serde(skip_serializing_if = "Option::is_none")]
    among: Option<(u64, usize, usize)>,
    /// Its name in reports and flags.
    label: String,
    /// The hash of its operator and of all operators before it.
    content: u64,
    /// The hashes of the code that computes each stored part of its elements, by a description of that part.
    meanings: BTreeMap<&'static str, Origins>,
    /// The roles of its sides, and of the streams that are united before it.
    roles: Roles,
    /// The inputs that reach it.
    ports: BTreeSet<String>,
    /// The size of a quorum, or 0.
    votes: u32,
    /// The hash of all types of the program.
    types: u64,
    is_library: bool,
    /// Whether the written program is itself a plan, whose closures may be those of a rewrite.
    is_plan: bool,
    /// Whether its meaning depends on code that the [hashes without an identity](crate::state_hashes) omit.
    has_unlisted_code: bool,
}

/// The identities of the states of a program.
pub(crate) struct Identities<'a> {
    record: &'a Record,
    streams: Vec<Stream>,
    code: Code<'a>,
    branches: Branches<'a>,
    /// The hash of all operators that lead to each stream.
    contents: Vec<u64>,
    states: Vec<OperatorId>,
    /// See [`operators_by_name`].
    operators: BTreeMap<String, OperatorId>,
}

/// Returns the name in reports and flags of each state of a `source`, by its name in snapshots.
pub fn state_labels(source: &Program) -> BTreeMap<String, String> {
    let Some(record) = source.written.record() else { return BTreeMap::new() };
    let states = states(record, &suki_ir::infer(&record.program).0);
    let listed = operators_by_name(record).into_iter().filter(|(_, id)| states.contains(id));
    listed.map(|(name, id)| (name, label(record, &states, id))).collect()
}

/// Returns the written operator that each operator of the final program stands for, by the name that it has there and in all plans.
fn operators_by_name(record: &Record) -> BTreeMap<String, OperatorId> {
    let (written, last) = (&record.program, record.expansion.as_ref().unwrap_or(&record.program));
    let by_number =
        BTreeMap::from_iter(written.operator_ids().filter_map(|id| Some((written.operator(id).written?, id))));
    let named = names(last, &[], identifier).into_iter().zip(&last.operators);
    named.filter_map(|(name, operator)| Some((name, *by_number.get(&operator.written?)?))).collect()
}

/// Lists the operators that may store elements.
fn states(record: &Record, streams: &[Stream]) -> Vec<OperatorId> {
    let program = &record.program;
    let mut all = BTreeSet::from_iter(named_states(program, streams).into_keys());
    all.extend(
        program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Read { .. } | Op::Window { .. })),
    );
    all.into_iter().collect()
}

/// Returns the path of a state's statement. Its operator and then its position follow, if a flag would otherwise name several states.
fn label(record: &Record, states: &[OperatorId], id: OperatorId) -> String {
    let statement = path_text(record.statement(id));
    let op = |id: &OperatorId| record.program.operator(*id).op.name();
    let mut namesakes = Vec::from_iter(states.iter().filter(|it| path_text(record.statement(**it)) == statement));
    let inner = format!("{statement}.");
    if namesakes.len() == 1 && !states.iter().any(|it| path_text(record.statement(*it)).starts_with(&inner)) {
        return statement;
    }
    namesakes.retain(|it| op(it) == op(&id));
    match namesakes.iter().position(|it| **it == id).filter(|_| namesakes.len() > 1) {
        Some(position) => format!("{statement}:{}:{}", op(&id), position + 1),
        None => format!("{statement}:{}", op(&id)),
    }
}

/// Returns the path of a statement as one word for the command line.
fn path_text(statement: &Statement) -> String {
    let word = |segment: &String| segment.strip_circumfix('"', '"').map_or_else(|| segment.clone(), identifier);
    Vec::from_iter(statement.path.iter().map(word)).join(".")
}

impl<'a> Identities<'a> {
    pub fn of(record: &'a Record) -> Self {
        let program = &record.program;
        let streams = suki_ir::infer(program).0;
        let code = Code::of(record);
        let effect = |id: OperatorId| match &program.operator(id).op {
            Op::Union | Op::Unordered => Effect::Add,
            _ => Effect::Mix(code.hash_with_definitions(id)),
        };
        let contents = unrolled(program, &Vec::from_iter(program.operator_ids().map(effect)));
        let branches = Branches::of(program, &code);
        let states = states(record, &streams);
        Self { record, streams, code, branches, contents, states, operators: operators_by_name(record) }
    }

    /// Returns the identity of the state that has this `name` in the final program and in its plans.
    pub fn get(&self, name: &str) -> Option<Identity> {
        let Self { record, streams, code, branches, contents, states, operators } = self;
        let id = *operators.get(name).filter(|id| states.contains(id))?;
        let program = &record.program;
        let (op, statement) = (&program.operator(id).op, record.statement(id));
        let mut meanings = BTreeMap::new();
        let (mut roles, mut has_unlisted_code) = (Roles::default(), false);
        for (part, demands) in self.stored_parts(id) {
            let mut tracer = Tracer::new(record, streams, code, contents, statement.is_library);
            let mut origins = Origins::new();
            demands.into_iter().for_each(|demand| origins.extend(tracer.trace(id, demand)));
            origins.extend(tracer.implied());
            has_unlisted_code |= tracer.has_unlisted_code();
            tracer.unions.iter().for_each(|united| branches.record(united, &mut roles));
            meanings.insert(part, origins);
        }
        if let (Some(left), Some(right)) = (meanings.get(LEFT), meanings.get(RIGHT))
            && (left.is_subset(right) || right.is_subset(left))
            && !statement.is_library
        {
            let sides =
                program.operator(id).inputs.iter().zip(0..2).map(|(input, side)| (*input, Origins::from([side])));
            branches.record(&Vec::from_iter(sides), &mut roles);
        }
        if let Op::Window { tick, .. } = op
            && let TickKind::Windows { size_ms, .. } = program.tick_kind(*tick)
        {
            meanings.insert("the length of its windows", Origins::from([size_ms]));
        }
        Some(Identity {
            version: 1,
            statement: statement.path.clone(),
            op: op.name(),
            among: self.among(id),
            label: label(record, states, id),
            content: contents[id.index()],
            meanings,
            roles,
            ports: branches.ports(id),
            votes: if let Op::Quorum { members, .. } = op { *members } else { 0 },
            types: code.types,
            is_library: statement.is_library,
            is_plan: program.is_placed(),
            has_unlisted_code,
        })
    }

    /// Returns whether the state with this `name` was written as a `join` that frees its pairs. With shards, it may now be a `scan`.
    pub fn is_freeing_join(&self, name: &str) -> bool {
        let program = &self.record.program;
        let join = self.operators.get(name).filter(|id| matches!(program.operator(**id).op, Op::Join { .. }));
        join.is_some_and(|id| suki_ir::check::operators_that_free(program)[id.index()])
    }

    /// Lists the parts of its inputs that a state stores as they are, or by which it finds its entries.
    ///
    /// The step of a `scan` or `fold` decides what becomes of any other part, and a step may change.
    fn stored_parts(&self, id: OperatorId) -> Vec<(&'static str, Vec<Demand>)> {
        const KEY: &str = "its key";
        const ELEMENTS: &str = "what it stores";
        let operator = self.record.program.operator(id);
        let is_keyed = operator.inputs.first().is_some_and(|input| self.streams[input.index()].shape == Shape::Keyed);
        let key = |input: usize| Demand::Key(input, &["0"]);
        let value = |input: usize| Demand::Value(input, &["1"]);
        let whole = |input: usize| Demand::Value(input, &[]);
        let mut parts = match &operator.op {
            op if suki_ir::slots::is_in_order(op) => vec![(KEY, vec![key(0)]), (ELEMENTS, vec![value(0)])],
            Op::Scan { .. } | Op::Fold { .. } | Op::Count => Vec::from_iter(is_keyed.then(|| (KEY, vec![key(0)]))),
            Op::Read { .. } => Vec::new(),
            Op::Join { .. } => {
                vec![(LEFT, vec![key(0), value(0)]), (RIGHT, vec![key(1), value(1)])]
            }
            Op::CrossProduct => vec![(LEFT, vec![whole(0)]), (RIGHT, vec![whole(1)])],
            Op::AntiJoin => {
                vec![(LEFT, vec![key(0), value(0)]), (RIGHT, vec![Demand::Key(1, &[])])]
            }
            Op::Quorum { .. } => vec![(KEY, vec![Demand::Result]), ("its voters", vec![key(0)])],
            Op::Unique | Op::Delta => vec![(ELEMENTS, vec![Demand::Key(0, &[])])],
            Op::Window { .. } => vec![(ELEMENTS, vec![whole(0)]), ("its time", vec![Demand::Closure(0)])],
            _ if is_keyed => vec![(KEY, vec![key(0)]), (ELEMENTS, vec![value(0)])],
            _ => vec![(ELEMENTS, Vec::from_iter((0..operator.inputs.len()).map(whole)))],
        };
        if let Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. } = operator.op {
            let position = Demand::Closure(operator.op.closures().len() - 1);
            parts.push(("its watermark", vec![position, whole(operator.inputs.len() - 1)]));
        }
        let statement = self.record.statement(id);
        parts.extend(statement.protocol_key.as_ref().map(|_| ("the key of its protocol", vec![Demand::ProtocolKey])));
        let members = Vec::from_iter(self.last_channels(id).map(Demand::Member));
        // The library places its own entries.
        parts.extend((!members.is_empty() && !statement.is_library).then_some(("its member", members)));
        parts
    }

    /// Lists the channels that choose the members at which a state gets an element.
    fn last_channels(&self, id: OperatorId) -> impl Iterator<Item = OperatorId> {
        let program = &self.record.program;
        let local_inputs = |id| match program.operator(id) {
            operator if operator.op.kind() == Kind::Hop => Vec::new(),
            operator => operator.inputs.clone(),
        };
        reached([id], local_inputs)
            .into_iter()
            .filter(|it| matches!(program.operator(*it).op, Op::Demux { .. } | Op::Broadcast { .. }))
    }

    /// Describes the place of a state among those that names do not distinguish from it, if there are any.
    fn among(&self, id: OperatorId) -> Option<(u64, usize, usize)> {
        let Self { record, streams, code, .. } = self;
        let (program, own) = (&record.program, record.statement(id));
        let kind = |id: OperatorId| (program.operator(id).op.name(), program.root_of(streams[id.index()].at));
        let is_alike = |it: &OperatorId| record.statement(*it).path == own.path && kind(*it) == kind(id);
        let alike = Vec::from_iter(self.states.iter().copied().filter(is_alike));
        let position = alike.iter().position(|it| *it == id).filter(|_| alike.len() > 1)?;
        // Only the outermost statement shows which call of a flow is which.
        let has_one_call = alike.iter().all(|it| record.statement(*it).instance == own.instance);
        let is_within = |it: &OperatorId| match &record.statement(*it).path {
            path if has_one_call => *path == own.path,
            path => path.first() == own.path.first(),
        };
        let within = Vec::from_iter(program.operator_ids().filter(is_within));
        let hash = within.iter().fold(HASH_START, |hash, member| {
            let input = |input: &OperatorId| match within.binary_search(input) {
                Ok(position) => position.to_string(),
                Err(_) => self.reference(*input),
            };
            let inputs = Vec::from_iter(program.operator(*member).inputs.iter().map(input));
            hash_text(hash, &format!("{} {};", code.hash(*member), inputs.join(",")))
        });
        Some((hash, position, alike.len()))
    }

    /// Describes a stream by its statement, and by its position if that statement has several results.
    ///
    /// Where several statements have its name, as in a loop, only its content identifies it.
    fn reference(&self, id: OperatorId) -> String {
        let (program, path) = (&self.record.program, &self.record.statement(id).path);
        let is_result =
            |it: &OperatorId| program.operator(*it).name.is_some() && self.record.statement(*it).path == *path;
        let instance = self.record.statement(id).instance;
        if program.operator_ids().filter(is_result).any(|it| self.record.statement(it).instance != instance) {
            return self.contents[id.index()].to_string();
        }
        format!("{} {}", path.join("."), program.operator_ids().take(id.index()).filter(is_result).count())
    }
}
