//! Runs a plan on real values, and moves its state to another plan through the runtime's snapshots.
//!
//! Each location has one instance, and each request is handled completely before the next.

use super::{Process, header};
use crate::expression;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Kind, Op, OperatorId, Program};
use suki_meaning::Value;
use suki_physical::{PhysicalPlan, StateLayout, Storage};
use suki_runtime::keep::{Image, Stream};

/// The entries of one operator: a key, the position of the input, and a value.
type Entries = Vec<(Value, usize, Value)>;

/// A plan with its state.
pub struct Execution {
    plan: PhysicalPlan,
    headers: BTreeMap<OperatorId, &'static Stream>,
    states: BTreeMap<OperatorId, Entries>,
    /// By process: its lineages, and its record of incomplete states.
    records: Vec<(String, Vec<String>)>,
    /// Whether joins free their pairs where the plan allows it.
    pub frees: bool,
}

impl Execution {
    pub fn of(program: &Program) -> Self {
        let (plan, names) = (PhysicalPlan::of(program), suki_ir::state::names(program, &[], str::to_string));
        let layout = StateLayout::of(&plan);
        let stateful = || plan.order().filter(|id| plan.storage(*id) != Storage::None);
        let headers = stateful().map(|id| (id, header(&plan, &layout, id, &names))).collect();
        let states = stateful().map(|id| (id, Vec::new())).collect();
        let records = layout.lineages(&plan, |id| &names[id.index()]).into_iter().map(|it| (it, Vec::new())).collect();
        Self { plan, headers, states, records, frees: true }
    }

    /// Handles the `requests`, each with its port, and returns the sorted outputs.
    pub fn run(&mut self, requests: &[(&str, Value)]) -> Vec<String> {
        let mut outputs = Vec::new();
        for (name, request) in requests {
            let is_port = |id: &OperatorId| matches!(self.plan.op(*id), Op::Input { port, .. } if port == name);
            let tagged = Value::pair(Value::number(0), request.clone());
            let mut open = Vec::from_iter(self.plan.order().filter(is_port).map(|id| (id, 0, tagged.clone())));
            while let Some((id, side, value)) = open.pop() {
                if let Op::Output { port, .. } = self.plan.op(id) {
                    outputs.push(format!("{port} {value}"));
                    continue;
                }
                for result in self.step(id, side, value) {
                    open.extend(self.plan.edges(id).iter().map(|edge| (edge.reader, edge.position, result.clone())));
                }
            }
        }
        outputs.sort();
        outputs
    }

    /// Removes the entries of each `unique`.
    pub fn clear_uniques(&mut self) {
        self.states.iter_mut().filter(|(id, _)| *self.plan.op(**id) == Op::Unique).for_each(|(_, seen)| seen.clear());
    }

    fn step(&mut self, id: OperatorId, side: usize, value: Value) -> Vec<Value> {
        let op = self.plan.op(id);
        let call = |at: usize, arguments: &mut [Value]| {
            expression::call(&op.closures()[at].closure(), arguments).expect("no closure panics")
        };
        let apply = || call(0, &mut [value.clone()]);
        match (op, self.states.get_mut(&id), value.items()) {
            (Op::Map(_), ..) => vec![apply()],
            (Op::Filter(_), ..) => Vec::from_iter((apply() == Value::Bool(true)).then_some(value)),
            (Op::FlatMap(_), ..) => apply().items().to_vec(),
            (Op::KeyBy(_), ..) => vec![Value::pair(apply(), value)],
            (Op::Values, _, [_, own]) => vec![own.clone()],
            (Op::Unique, Some(seen), _) if seen.iter().any(|it| it.0 == value) => Vec::new(),
            (Op::Unique, Some(seen), _) => {
                seen.push((value.clone(), 0, Value::Unit));
                vec![value]
            }
            (Op::Join { .. }, Some(stored), [key, own]) => {
                let partners = stored.iter().filter(|it| it.0 == *key && it.1 != side).map(|it| [own, &it.2]);
                let pairs = partners.map(|both| Value::pair(both[side].clone(), both[1 - side].clone()));
                let pairs = Vec::from_iter(pairs.map(|pair| Value::pair(key.clone(), pair)));
                stored.push((key.clone(), side, own.clone()));
                let is_freed = self.frees && self.plan.frees(id) && !pairs.is_empty();
                stored.retain(|it| !is_freed || it.0 != *key);
                pairs
            }
            (Op::Scan { .. }, Some(states), [key, own]) => {
                let saved = states.iter().position(|it| it.0 == *key).map(|at| states.remove(at).2);
                let mut arguments =
                    [saved.unwrap_or_else(|| call(0, &mut [])), own.clone(), Value::Sequence(Vec::new())];
                call(1, &mut arguments);
                states.push((key.clone(), 0, arguments[0].clone()));
                arguments[2].items().iter().map(|it| Value::pair(key.clone(), it.clone())).collect()
            }
            (Op::Input { .. } | Op::Send { .. } | Op::Union | Op::Unordered | Op::ArrivalOrder | Op::Entries, ..) => {
                vec![value]
            }
            _ if op.kind() == Kind::Move => vec![value],
            _ => panic!("`{}` is not supported in\n{}", op.name(), self.plan.program),
        }
    }

    /// Returns the stateful operators of a process, and its stand-in. The label of an entry is its operator and its position.
    fn process(&self, at: usize) -> (Vec<OperatorId>, Process) {
        let locations = &self.plan.topology.processes[at].locations;
        let own = Vec::from_iter(self.states.keys().copied().filter(|id| locations.contains(&self.plan.at(*id))));
        let labels = |id: &OperatorId| (0..self.states[id].len()).map(|at| format!("{} {at}", id.index())).collect();
        let states = own.iter().map(|id| (self.headers[id], labels(id))).collect();
        (own, Process { lineages: Some(self.records[at].0.clone()), states })
    }

    /// Returns whether both plans have the same processes and the same channels between them.
    pub fn can_restart_from(&self, old: &Self) -> bool {
        let [old, new] = [old, self].map(|Self { plan, .. }| {
            let channels = Vec::from_iter(plan.topology.channels.iter().map(|it| (it.from, it.to)));
            (Vec::from_iter(plan.topology.processes.iter().map(|it| &it.name)), channels)
        });
        old == new
    }

    /// Loads the state of `old`, or returns the reason for a refusal. In a restart, each process reads only its own snapshot.
    pub fn load(&mut self, old: &Self, is_restart: bool) -> Result<(), String> {
        let save = |at: usize| Image::with_record(&mut old.process(at).1, &old.records[at].1).expect("it is in memory");
        let (images, mut continued) = (Vec::from_iter((0..old.records.len()).map(save)), BTreeSet::new());
        let entry = |label: &String| {
            let numbers = Vec::from_iter(label.split(' ').map(|it| it.parse::<usize>().expect("it is a number")));
            old.states[&OperatorId::new(numbers[0])][numbers[1]].clone()
        };
        // A restart reports the losses of its own process, and the supervisor those of a whole migration.
        let scope = |at: usize| is_restart.then_some(at);
        for at in 0..self.records.len() {
            let (own, mut process) = self.process(at);
            let (images, part) = if is_restart { (&images[at..=at], None) } else { (&images[..], Some(0)) };
            let (report, record) = Image::load(images, part, &mut process).map_err(|error| error.to_string())?;
            continued.extend(report.into_iter().filter_map(|it| Some((scope(at), it.before?.meaning))));
            self.records[at].1 = record;
            self.states.extend(own.into_iter().zip(process.states.iter().map(|it| it.1.iter().map(entry).collect())));
        }
        let mut saved = (0..images.len()).flat_map(|at| old.process(at).1.states.into_iter().map(move |it| (at, it)));
        let lost =
            saved.find(|(at, (it, labels))| !labels.is_empty() && !continued.contains(&(scope(*at), it.meaning)));
        lost.map_or(Ok(()), |(_, (stream, _))| Err(format!("`{}` is removed", stream.name)))
    }
}
