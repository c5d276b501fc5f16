//! A source and its plan, with common names for their members, their clocks and the operators that make choices.

use crate::layout::{ChannelIx, InstanceIx, Layout};
use crate::machine::StepEvent;
use crate::refine::machines;
use crate::{Bounds, EvalContext, InterpretError, Machine, Store, ValueId};
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;
use suki_ir::reach::reached;
use suki_ir::{Fact, Kind, LocationKind, Op, OperatorId, Program};

/// The number of a process, cluster member or client, which includes its helpers. Those of the source come first.
pub(super) type MemberIx = usize;

/// A delivery, a decision, a tick or a timer event, in terms that both programs share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Choice {
    /// A position in [`Pair::labels`].
    pub label: usize,
    /// The input of the operator.
    pub position: usize,
    pub from: MemberIx,
    pub to: MemberIx,
    pub element: ValueId,
}

/// The description of an operator or a tick.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Label {
    pub kind: &'static str,
    /// The locations of the source, or the tick.
    place: String,
    /// A text that distinguishes operators of one kind and place. It is `None` if the other program has no exact counterpart.
    pub detail: Option<String>,
    /// The kinds of the operators before it at its location, which distinguish equal details. It is `None` if the plan has changed them.
    upstream: Option<Vec<&'static str>>,
}

/// One of the two programs.
pub(super) struct Side<'p> {
    pub machine: Machine<'p>,
    /// The label of each operator that has one, followed by those of the ticks.
    labels: Vec<Option<usize>>,
    /// The member of each instance.
    pub members: Vec<MemberIx>,
    /// The timers of each clock.
    pub clocks: Vec<Vec<usize>>,
}

/// The timers of one member that have the same period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Clock {
    /// The member. One clock without a member has all timers that only one of the programs has.
    pub member: Option<MemberIx>,
    pub period_ms: u64,
}

/// Both programs.
pub(super) struct Pair<'p> {
    pub source: Side<'p>,
    pub plan: Side<'p>,
    pub labels: Vec<Label>,
    pub clocks: Vec<Clock>,
    /// The number of members of the source.
    pub source_members: usize,
    /// Whether both programs declare the same types, functions and constants.
    pub has_same_items: bool,
    /// Whether the plan sends messages in a cycle without ever becoming quiescent, so that only prefixes of its runs can be compared.
    pub is_endless: bool,
    /// The first decision of a step of the source, by the first part of that step.
    pub decisions: FxHashMap<StepEvent, Choice>,
}

/// Returns the position of `item` in `all`, after adding it if it is new.
fn intern<T: PartialEq>(all: &mut Vec<T>, item: T) -> usize {
    all.iter().position(|other| *other == item).unwrap_or_else(|| {
        all.push(item);
        all.len() - 1
    })
}

impl<'p> Pair<'p> {
    pub fn new(
        source: &'p Program,
        plan: &'p Program,
        bounds: &Bounds,
        context: &mut EvalContext,
    ) -> Result<Self, InterpretError> {
        let has_same_items = source.items == plan.items;
        let both =
            machines(source, plan, &Bounds { beats_max: 0, ..bounds.clone() }, context)?.map(Machine::with_names);
        let mut described = both.each_ref().map(|machine| describe(&machine.layout));
        generalize(&mut described, |label| label.upstream = None);
        generalize(&mut described, |label| label.detail = None);
        let (mut labels, mut members) = (Vec::new(), Vec::new());
        let mut side = |machine: Machine<'p>, own: &[Option<Label>]| {
            let labels = own.iter().map(|label| label.clone().map(|label| intern(&mut labels, label))).collect();
            let program = machine.layout.program;
            let names = machine
                .layout
                .instances
                .iter()
                .map(|it| (&program.location(program.root_of(it.location)).name, it.member));
            let members = names.map(|name| intern(&mut members, name)).collect();
            Side { machine, labels, members, clocks: Vec::new() }
        };
        let [source, plan] = both;
        let (mut source, mut plan) = (side(source, &described[0]), side(plan, &described[1]));
        let clocks = connect_clocks([&mut source, &mut plan]);
        let source_members = source.members.iter().max().map_or(0, |last| last + 1);
        Ok(Pair {
            source,
            plan,
            labels,
            clocks,
            source_members,
            has_same_items,
            is_endless: false,
            decisions: FxHashMap::default(),
        })
    }

    /// Lists the queues of the source on these `links` that are lossy, and that the plan has too.
    pub(crate) fn cut_channels(&self, links: &[(MemberIx, MemberIx)]) -> Vec<ChannelIx> {
        let cut = |side: &Side| -> Vec<_> {
            let all = side.machine.layout.channels.iter().enumerate();
            let cut = all.filter(|(ix, _)| links.contains(&side.link(*ix)) && side.is_lossy(*ix));
            cut.filter_map(|(ix, queue)| Some((ix, side.labels[queue.id.index()]?))).collect()
        };
        let of_plan = cut(&self.plan);
        let is_shared =
            |label: usize| self.labels[label].detail.is_some() && of_plan.iter().any(|(_, other)| *other == label);
        cut(&self.source).into_iter().filter(|(_, label)| is_shared(*label)).map(|(ix, _)| ix).collect()
    }

    /// Returns whether the decisions of the plan determine all those of the source.
    pub(crate) fn decide_alike(&self) -> bool {
        let [source, plan] = [&self.source, &self.plan].map(|side| -> BTreeSet<_> {
            let layout = &side.machine.layout;
            let deciders = layout.program.operator_ids().filter(|id| layout.decides(*id));
            let labels = deciders.filter_map(|id| side.labels[id.index()]).map(|label| &self.labels[label]);
            labels.map(|label| (label.kind, &label.place)).collect()
        });
        source == plan && !suki_ir::locks::are_used(self.plan.machine.layout.program)
    }
}

/// Removes a part of each label that the two programs do not have equally often.
fn generalize(both: &mut [Vec<Option<Label>>; 2], remove: fn(&mut Label)) {
    let before = both.clone();
    for label in both.iter_mut().flatten().flatten() {
        let [source, plan] = before.each_ref().map(|all| all.iter().flatten().filter(|it| *it == label).count());
        if source != plan {
            remove(label);
        }
    }
}

/// Assigns the timers of both programs to clocks, and returns these.
fn connect_clocks(sides: [&mut Side; 2]) -> Vec<Clock> {
    let own = sides.each_ref().map(|side| -> Vec<Clock> {
        let layout = &side.machine.layout;
        let clock = |(id, instance, _): &(OperatorId, InstanceIx, usize)| Clock {
            member: Some(side.members[*instance]),
            period_ms: period_ms(layout.op(*id)).unwrap_or(1),
        };
        layout.timers.iter().map(clock).collect()
    });
    let is_shared = |clock: &Clock| own.iter().all(|clocks| clocks.contains(clock));
    let shortest = own.iter().flatten().filter(|clock| !is_shared(clock)).map(|clock| clock.period_ms).min();
    let (other, mut clocks) = (Clock { member: None, period_ms: shortest.unwrap_or(1) }, Vec::new());
    let numbers = own.each_ref().map(|own| -> Vec<usize> {
        own.iter().map(|clock| intern(&mut clocks, if is_shared(clock) { *clock } else { other })).collect()
    });
    for (side, numbers) in sides.into_iter().zip(numbers) {
        side.clocks = vec![Vec::new(); clocks.len()];
        numbers.into_iter().enumerate().for_each(|(timer, clock)| side.clocks[clock].push(timer));
    }
    clocks
}

fn period_ms(op: &Op) -> Option<u64> {
    match op {
        Op::Interval { period_ms, .. } | Op::Random { period_ms, .. } => Some((*period_ms).max(1)),
        _ => None,
    }
}

/// Describes the operators that make choices, and then the ticks.
fn describe(layout: &Layout) -> Vec<Option<Label>> {
    let (program, consumers) = (layout.program, layout.program.consumers());
    let domain = |at| program.location(program.root_of(at)).name.clone();
    let operator = |id: OperatorId| {
        let (op, here) = (layout.op(id), domain(layout.runs_at(id)));
        let element = || layout.streams[layout.input(id, 0).index()].element.to_string();
        let (kind, place, detail) = match (op.target(), period_ms(op)) {
            (Some(to), _) if op.kind() == Kind::Hop => {
                (HOPS[usize::from(matches!(op, Op::Broadcast { .. }))], format!("{here} {}", domain(to)), element())
            }
            (_, Some(period_ms)) => (op.name(), here, period_ms.to_string()),
            _ if layout.decides(id) => {
                let only_reader =
                    |id: &OperatorId| Some(&consumers[id.index()]).filter(|all| all.len() == 1).map(|all| all[0]);
                let running = layout.operators[id.index()].running.as_ref().map(|_| layout.input(id, 0));
                let chain = running.into_iter().chain(std::iter::successors(Some(id), only_reader).take(2));
                let closure = chain.filter_map(|id| layout.op(id).closures().pop()).next();
                let place = op.tick().map_or(here, |tick| program.tick(tick).name.clone());
                (op.name(), place, format!("{} {}", element(), closure.map_or("", |it| it.text())))
            }
            _ => return None,
        };
        Some(Label { kind, place, detail: Some(detail), upstream: Some(upstream(layout, id)) })
    };
    let ticks = program.ticks.iter().map(|tick| {
        Some(Label { kind: "tick", place: tick.name.clone(), detail: Some(String::new()), upstream: None })
    });
    program.operator_ids().map(operator).chain(ticks).collect()
}

/// Lists the kinds of the operators from which elements reach `id` within its fault domain, except for those that plans add.
fn upstream(layout: &Layout, id: OperatorId) -> Vec<&'static str> {
    let inputs = |id: OperatorId| layout.program.operator(id).inputs.clone();
    let before = reached(inputs(id), |id| if layout.op(id).kind() == Kind::Hop { Vec::new() } else { inputs(id) });
    let ops = before.into_iter().map(|id| layout.op(id)).filter(|op| op.kind() != Kind::Move && **op != Op::Unordered);
    let mut kinds: Vec<_> = ops.map(Op::name).collect();
    kinds.sort_unstable();
    kinds
}

/// The kinds of the network operators with one receiver and with several.
pub(super) const HOPS: [&str; 2] = ["send", "broadcast"];

impl Side<'_> {
    /// Returns whether one of the operators or ticks has this label.
    pub fn has(&self, label: usize) -> bool {
        self.labels.contains(&Some(label))
    }

    /// Returns whether a label is that of the snapshot of a `max` or `min`. The inputs that a combiner has removed may enter it last.
    pub(crate) fn keeps_extremum(&self, label: usize) -> bool {
        let own = self.labels.iter().zip(&self.machine.layout.operators).filter(|(other, _)| **other == Some(label));
        own.filter_map(|(_, operator)| operator.running.as_ref()).any(|running| matches!(running.op, Op::Max | Op::Min))
    }

    /// Returns whether a schedule may lose the messages of a queue although their sender is alive. That excludes the channels of a
    /// `#[rejoin]` member, because the interpreter would not report the loss to the program.
    pub fn is_lossy(&self, channel: ChannelIx) -> bool {
        let queue = &self.machine.layout.channels[channel];
        queue.lossy && self.machine.layout.program.operator(queue.id).facts.contains(&Fact::Lossy)
    }

    /// Returns the sender and the receiver of a queue.
    pub fn link(&self, channel: ChannelIx) -> (MemberIx, MemberIx) {
        let queue = &self.machine.layout.channels[channel];
        (self.members[queue.from], self.members[queue.to])
    }

    /// Returns the choice that a part of a step makes. For a lost message, that is the delivery which does not take place.
    pub fn choice(&self, event: &StepEvent, store: &mut Store) -> Option<Choice> {
        let layout = &self.machine.layout;
        let (index, position, (from, to), element) = match *event {
            StepEvent::Take { channel, element } | StepEvent::Lose { channel, element } => {
                let queue = Some(&layout.channels[channel]).filter(|queue| queue.position.is_none())?;
                let sender = layout.program.location(layout.program.root_of(layout.instances[queue.from].location));
                let payload = if sender.kind == LocationKind::Process { element } else { store.component(element, 1) };
                (queue.id.index(), 0, (queue.from, queue.to), payload)
            }
            StepEvent::Decided { id, position, instance, element } => {
                (id.index(), position, (instance, instance), element)
            }
            StepEvent::Tick { tick, instance } => {
                (layout.operators.len() + tick.index(), 0, (instance, instance), Store::UNIT)
            }
            StepEvent::TimerFired { timer, choice } => {
                let (id, instance, _) = layout.timers[timer];
                (id.index(), 0, (instance, instance), store.number(choice as u64))
            }
            StepEvent::Ignored | StepEvent::Output { .. } | StepEvent::Observed(_) => return None,
        };
        Some(Choice { label: self.labels[index]?, position, from: self.members[from], to: self.members[to], element })
    }
}
