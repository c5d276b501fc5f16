//! Runs a plan on real values, and moves its state to another plan through the runtime's snapshots.
//!
//! Each member and partition has its own state, and each request is handled completely before the next.

use super::{Process, header, label};
use crate::expression;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{HASH_START, Kind, Op, OperatorId, Program, hash_text};
use suki_meaning::Value;
use suki_physical::{PhysicalPlan, StateLayout, Storage};
use suki_rewrites::Key;
use suki_rewrites::analyses::layout::{Route, Tracer};
use suki_rewrites::analyses::lineage::Memo;
use suki_runtime::keep::{Image, Share, Stream};

/// An entry of an operator: a key, the position of the input, and a value.
type Entry = (Value, usize, Value);
/// A member, and one of its partitions.
type Instance = [u32; 2];

/// A plan with its state.
pub struct Execution {
    plan: PhysicalPlan,
    headers: BTreeMap<OperatorId, &'static Stream>,
    states: BTreeMap<(OperatorId, Instance), Vec<Entry>>,
    /// The list of states of each process.
    lists: Vec<String>,
    /// The record of incomplete states of each instance of a process.
    records: BTreeMap<(usize, Instance), Vec<String>>,
    /// Whether joins free their pairs where the plan allows it.
    pub frees: bool,
}

fn partition(key: &Value, parts: u32) -> u32 {
    (hash_text(HASH_START, &key.to_string()) % u64::from(parts)) as u32
}

/// Returns the fields of `key` that a `route` selects, or `None` if it is the key of another state.
fn fields(route: &Key, key: &Value) -> Option<Value> {
    match route {
        Key::Path(path) => {
            path.iter().try_fold(key.clone(), |it, name| it.items().get(name.parse::<usize>().ok()?).cloned())
        }
        Key::Tuple(all) => all.iter().map(|it| fields(it, key)).collect::<Option<_>>().map(Value::Sequence),
        Key::Closure(_) => None,
    }
}

impl Execution {
    pub fn of(program: &Program) -> Self {
        let (plan, names) = (PhysicalPlan::of(program), suki_ir::state::names(program, &[], str::to_string));
        let layout = StateLayout::of(&plan);
        let stateful = plan.order().filter(|id| plan.storage(*id) != Storage::None);
        let headers = stateful.map(|id| (id, header(&plan, &layout, id, &names))).collect();
        let lists = layout.lists(&plan, |id| &names[id.index()]);
        Self { plan, headers, states: BTreeMap::new(), lists, records: BTreeMap::new(), frees: true }
    }

    /// Returns the name of a state in reports and flags.
    pub fn name(&self, id: OperatorId) -> String {
        let list = self.plan.topology.processes.iter().position(|it| it.locations.contains(&self.plan.at(id)));
        label(&self.lists[list.expect("a state has a process")], self.headers[&id])
    }

    /// Returns whether a state has entries at several partitions.
    pub fn has_partitioned_state(&self) -> bool {
        self.states.iter().any(|((_, [_, part]), entries)| *part > 0 && !entries.is_empty())
    }

    /// Gives the operator `new` the state that `id` has in `old`, without the runtime. Neither program may have partitions.
    pub fn copy_state(&mut self, old: &Self, id: OperatorId, new: OperatorId) {
        let own = old.states.iter().filter(|((of, _), _)| *of == id);
        self.states.extend(own.map(|((_, instance), entries)| ((new, *instance), entries.clone())));
    }

    /// Handles the `requests`, each with its port, and returns the sorted outputs.
    pub fn run(&mut self, requests: &[(&str, Value)]) -> Vec<String> {
        let mut outputs = Vec::new();
        for (name, request) in requests {
            let is_port = |id: &OperatorId| matches!(self.plan.op(*id), Op::Input { port, .. } if port == name);
            let mut open = Vec::from_iter(self.plan.order().filter(is_port).map(|id| (id, 0, [0, 0], request.clone())));
            while let Some((id, side, at, value)) = open.pop() {
                let results = match self.plan.op(id) {
                    Op::Output { port, .. } => {
                        outputs.push(format!("{port} {value}"));
                        continue;
                    }
                    op if matches!(op.kind(), Kind::Hop | Kind::Move) => self.send(id, at, value),
                    _ => self.step(id, side, at, value).into_iter().map(|result| (at, result)).collect(),
                };
                for (at, result) in results {
                    open.extend(
                        self.plan.edges(id).iter().map(|edge| (edge.reader, edge.position, at, result.clone())),
                    );
                }
            }
        }
        outputs.sort();
        outputs
    }

    /// Returns the receivers of an element of a channel, each with the element as it arrives.
    fn send(&self, id: OperatorId, [member, _]: Instance, value: Value) -> Vec<(Instance, Value)> {
        let (Self { plan, .. }, op) = (self, self.plan.op(id));
        let (from, parts) = (plan.at(plan.input(id, 0)), plan.program.parts(plan.at(id)));
        let is_tagged = op.kind() == Kind::Hop && (plan.is_external(from) || plan.is_cluster(from));
        let value = if is_tagged { Value::pair(Value::number(member.into()), value) } else { value };
        let members = match op {
            Op::Broadcast { .. } => 0..plan.program.members(plan.at(id)),
            Op::Send { .. } => 0..1,
            _ => member..member + 1,
        };
        let key = op
            .closures()
            .first()
            .map(|key| expression::call(&key.closure(), &mut [value.clone()]).expect("it is total"));
        let own = key.map_or(0..parts, |key| partition(&key, parts)..partition(&key, parts) + 1);
        members.flat_map(|member| own.clone().map(move |part| [member, part])).map(|at| (at, value.clone())).collect()
    }

    fn step(&mut self, id: OperatorId, side: usize, at: Instance, value: Value) -> Vec<Value> {
        let op = self.plan.op(id);
        let call = |at: usize, arguments: &mut [Value]| {
            expression::call(&op.closures()[at].closure(), arguments).expect("no closure panics")
        };
        let apply = || call(0, &mut [value.clone()]);
        let state = self.headers.contains_key(&id).then(|| self.states.entry((id, at)).or_default());
        match (op, state, value.items()) {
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
            (Op::Input { .. } | Op::Union | Op::Unordered | Op::ArrivalOrder | Op::Entries, ..) => {
                vec![value]
            }
            _ => panic!("`{}` is not supported in\n{}", op.name(), self.plan.program),
        }
    }

    /// Lists the instances of all processes.
    fn instances(&self) -> Vec<(usize, Instance)> {
        let all = self.plan.topology.processes.iter().enumerate();
        let all = all.flat_map(|(at, it)| {
            (0..it.members).flat_map(move |member| (0..it.parts).map(move |part| (at, [member, part])))
        });
        all.collect()
    }

    /// Lists the stateful operators of a process.
    fn operators(&self, process: usize) -> Vec<OperatorId> {
        let locations = &self.plan.topology.processes[process].locations;
        self.headers.keys().copied().filter(|id| locations.contains(&self.plan.at(*id))).collect()
    }

    /// Returns the partition that must have an entry of the state `id`, as both back ends derive it.
    fn share(&self, id: OperatorId) -> impl Fn(&Entry) -> Share {
        let PhysicalPlan { program, streams, .. } = &self.plan;
        let (tracer, parts) =
            (Tracer::new(program, streams, Memo::of(program), false), program.parts(self.plan.at(id)));
        let key = if *self.plan.op(id) == Op::Unique { Key::whole() } else { Key::Path(vec!["0".into()]) };
        let routes = Vec::from_iter(program.operator(id).inputs.iter().map(|input| tracer.route(*input, &key)));
        let has_copies = routes.contains(&Some(Route::Copies));
        move |(key, side, _)| match &routes[*side] {
            _ if parts == 1 => Share::All,
            Some(Route::Copies) => Share::All,
            _ if has_copies => Share::Part(partition(key, parts)),
            Some(Route::Hashed(route)) => {
                fields(route, key).map_or(Share::Unknown, |fields| Share::Part(partition(&fields, parts)))
            }
            None => Share::Unknown,
        }
    }

    /// Returns whether both plans have the same processes, without partitions, and the same channels between them.
    pub fn can_restart_from(&self, old: &Self) -> bool {
        let [old, new] = [old, self].map(|Self { plan, .. }| {
            let channels = Vec::from_iter(plan.topology.channels.iter().map(|it| (it.from, it.to, it.key())));
            (Vec::from_iter(plan.topology.processes.iter().map(|it| (&it.name, it.parts))), channels)
        });
        old == new && old.0.iter().all(|(_, parts)| *parts == 1)
    }

    /// Loads the state of `old`, or returns the reason for a refusal. In a restart, each process reads only its own snapshot.
    ///
    /// `renamed` and `dropped` are the arguments of `--rename`, and those of `--drop` for removed states.
    pub fn load(
        &mut self,
        old: &Self,
        is_restart: bool,
        renamed: &[(String, String)],
        dropped: &[String],
    ) -> Result<(), String> {
        // The label of an entry is its position in this list.
        let (mut entries, mut images, mut unloaded) = (Vec::new(), Vec::new(), BTreeSet::new());
        for (process, at) in old.instances() {
            let mut labels = |id: OperatorId| {
                let (share, first) = (old.share(id), entries.len());
                let own =
                    old.states.get(&(id, at)).into_iter().flatten().filter(|it| at[1] == 0 || share(it) != Share::All);
                entries.extend(own.cloned());
                unloaded.extend((entries.len() > first).then(|| old.name(id)).filter(|name| !dropped.contains(name)));
                (old.headers[&id], Vec::from_iter((first..entries.len()).map(|label| label.to_string())))
            };
            let states = old.operators(process).into_iter().map(&mut labels).collect();
            let mut node = Process { list: Some(old.lists[process].clone()), states, shares: BTreeMap::new() };
            let record = old.records.get(&(process, at)).map_or(&[][..], Vec::as_slice);
            images.push(((process, at), Image::with_record(&mut node, record).expect("it is in memory")));
        }
        for (process, at @ [member, part]) in self.instances() {
            let (own, mut shares) = (self.operators(process), BTreeMap::new());
            for id in &own {
                let (share, inputs) = (self.share(*id), self.plan.program.operator(*id).inputs.len());
                let fitting = entries.iter().enumerate().filter(|(_, entry)| entry.1 < inputs);
                shares.extend(fitting.map(|(label, entry)| ((self.headers[id].name, label.to_string()), share(entry))));
            }
            let states = own.iter().map(|id| (self.headers[id], Vec::new())).collect();
            let mut node = Process { list: Some(self.lists[process].clone()), states, shares };
            let is_read = |(of, _): &&((usize, Instance), Image)| {
                if is_restart { *of == (process, at) } else { of.1[0] == member }
            };
            let read = Vec::from_iter(images.iter().filter(is_read).map(|(_, image)| image.clone()));
            let (report, record) = Image::load(&read, (!is_restart).then_some(part), renamed, &mut node)
                .map_err(|error| error.to_string())?;
            unloaded.retain(|name| report.iter().all(|it| it.before.as_ref().is_none_or(|old| old.name != *name)));
            self.records.insert((process, at), record);
            let entry = |label: &String| entries[label.parse::<usize>().expect("it is a number")].clone();
            self.states.extend(
                own.iter().zip(&node.states).map(|(id, (_, labels))| ((*id, at), labels.iter().map(entry).collect())),
            );
        }
        unloaded.first().map_or(Ok(()), |name| Err(format!("`{name}` is removed")))
    }
}
