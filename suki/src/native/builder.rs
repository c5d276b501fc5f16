//! Builds the operators of one instance of a location, and connects them.

use super::data::Element;
use super::entry::{Entry, Queue};
use super::kept::Owned;
use super::make::{Build, Make};
use super::open_order::Shuffles;
use super::process::Shared;
use super::site::Site;
use super::staged::Driven;
use super::tick::{Emit, Node, Tick};
use std::any::Any;
use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;
use suki_ir::dataflow::Edge;
use suki_ir::state::Annex;
use suki_ir::{Kind, LocationId, Op, OperatorId, TickId};
use suki_physical::PhysicalPlan;
use suki_runtime::{Net, Place};

/// Which elements of a stream an operator in a tick handles.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Mode {
    /// Those of this tick.
    All,
    /// Of a stream that only grows: those that were not there in the tick before.
    New,
}

/// The result of an operator, for others in its tick.
#[derive(Clone, Default)]
pub(super) struct Published {
    /// What must have run before.
    pub node: Option<usize>,
    /// A `Rc<dyn Source<T>>`.
    pub source: Option<Rc<dyn Any>>,
    /// Another form, with what must have run before it is read.
    pub special: Option<(Rc<dyn Any>, Option<usize>)>,
}

/// Connects an argument after all else.
type Later = Box<dyn FnOnce(&mut Site<'_, '_>)>;

/// Queues between locations of one process, by the operator that reads them.
pub(super) type Queues = RefCell<HashMap<OperatorId, Rc<dyn Any>>>;

/// One instance of a location under construction.
pub(super) struct Builder<'g> {
    pub shared: &'g Shared,
    pub plan: &'g PhysicalPlan,
    pub makes: &'g [Option<Make>],
    pub annex: Option<&'g Annex>,
    pub at: LocationId,
    pub me: Place,
    queues: &'g Queues,
    pub inlets: HashMap<Edge, Rc<dyn Any>>,
    results: HashMap<(OperatorId, Mode), Published>,
    pub entries: Vec<(OperatorId, Rc<dyn Entry>)>,
    pub kept: Vec<Owned>,
    pub driven: Driven,
    pub shuffles: Option<Shuffles>,
    ticks: BTreeMap<TickId, Tick>,
    leaving: BTreeMap<(TickId, OperatorId), Emit>,
    pub later: Vec<(OperatorId, TickId, Later)>,
    /// What takes the elements of the next operator that is built in a tick.
    reader: Option<Rc<dyn Any>>,
}

/// One instance of a location.
pub(super) struct Instance {
    /// What comes in, in the order in which it is handled.
    pub entries: Vec<(OperatorId, Rc<dyn Entry>)>,
    pub ticks: Vec<Tick>,
    /// The ticks that run when their stage closes.
    pub stages: BTreeMap<TickId, Tick>,
    pub kept: Vec<Owned>,
    pub driven: Driven,
    /// Present only in a simulation that reorders elements here.
    shuffles: Option<Shuffles>,
}

impl Instance {
    /// Handles all that has come in, and runs ticks until no batch is left.
    pub fn step(&self, net: &mut Net) {
        if let Some(shuffles) = &self.shuffles {
            return shuffles.step(self, net);
        }
        self.entries.iter().for_each(|(_, entry)| entry.release(net));
        while let Some(tick) = self.ticks.iter().find(|tick| tick.is_due()) {
            tick.run(net);
        }
    }
}

impl<'g> Builder<'g> {
    pub fn new(shared: &'g Shared, at: LocationId, me: Place, queues: &'g Queues) -> Self {
        Builder {
            shared,
            plan: &shared.plan,
            makes: &shared.makes,
            annex: shared.annex.as_ref(),
            at,
            me,
            queues,
            inlets: HashMap::new(),
            results: HashMap::new(),
            entries: Vec::new(),
            kept: Vec::new(),
            driven: Driven::default(),
            shuffles: Shuffles::of(shared, at),
            ticks: BTreeMap::new(),
            leaving: BTreeMap::new(),
            later: Vec::new(),
            reader: None,
        }
    }

    /// Builds all operators that run here.
    pub fn build(mut self) -> Instance {
        let plan = self.plan;
        // What leads to another place does not wait for anything here: it is read by operators that come before it.
        let at = self.at;
        for id in plan.topology.channels.iter().filter(|channel| channel.from == at).map(|channel| channel.id) {
            let leave = self.makes[id.index()].as_ref().and_then(|make| make.leave.clone());
            self.outside(id, leave);
        }
        let is_here = |id: &OperatorId| plan.at(*id) == self.at;
        let here: Vec<OperatorId> = plan.order().filter(is_here).collect();
        let is_outside = |id: OperatorId| match plan.op(id) {
            Op::Batch(_) | Op::Snapshot(_) | Op::Number { .. } => true,
            Op::AllTicks | Op::AllTicksAtomic => false,
            _ => plan.clock(id).is_none() || plan.is_carried(id),
        };
        // These may come before their inputs in the order.
        let is_early = |id: &&OperatorId| matches!(plan.op(**id), Op::Snapshot(_)) || plan.is_carried(**id);
        let others = here.iter().rev().filter(|id| !is_early(id));
        for id in here.iter().filter(is_early).chain(others).filter(|id| is_outside(**id)) {
            let build = self.makes[id.index()].as_ref().map(|make| make.build.clone());
            self.outside(*id, build);
        }
        for id in here.iter().filter(|id| !is_outside(**id)) {
            let op = plan.op(*id);
            let runs =
                matches!(op, Op::AllTicks | Op::AllTicksAtomic | Op::Scan { .. } | Op::Delta | Op::DeferTick { .. });
            if runs || op.kind() == Kind::Effect {
                self.result(*id, Mode::All);
            }
        }
        while let Some((id, tick, connect)) = self.later.pop() {
            self.inside(id, tick, Mode::All, |site| {
                site.is_root = true;
                connect(site);
            });
        }
        self.entries.sort_by_key(|(id, _)| suki_ir::dataflow::arrival_rank(&plan.program, *id));
        let mut leaving = Vec::from_iter(std::mem::take(&mut self.leaving));
        leaving.sort_by_key(|((_, id), _)| !suki_ir::barrier::leaves_first(&plan.program, *id));
        for ((tick, _), leave) in leaving {
            self.tick(tick).leaving.push(leave);
        }
        let (stages, ticks): (BTreeMap<_, _>, BTreeMap<_, _>) =
            self.ticks.into_iter().partition(|(id, _)| plan.is_stage(*id));
        Instance {
            entries: self.entries,
            ticks: ticks.into_values().collect(),
            stages,
            kept: self.kept,
            driven: self.driven,
            shuffles: self.shuffles,
        }
    }

    /// Builds an operator outside ticks, or at their edge.
    fn outside(&mut self, id: OperatorId, build: Option<Build>) {
        if let Some(build) = build {
            build(&mut Site { id, builder: self, inside: None, node: Node::default(), is_root: false, reader: None });
        }
    }

    /// The result of an operator in a tick, which is built when it is first needed.
    pub fn result(&mut self, id: OperatorId, mode: Mode) -> Published {
        if let Some(known) = self.results.get(&(id, mode)) {
            return known.clone();
        }
        let plan = self.plan;
        if let (Op::Snapshot(_), Some(running)) = (plan.op(id), plan.inputs(id).first()) {
            // A running value is read where it is.
            return self.results.get(&(*running, Mode::All)).cloned().unwrap_or_default();
        }
        let leaves = matches!(plan.op(id), Op::AllTicks | Op::AllTicksAtomic);
        let tick = if leaves { plan.clock(plan.inputs(id)[0]) } else { plan.clock(id) };
        let (Some(tick), Some(make)) = (tick, &self.makes[id.index()]) else { return Published::default() };
        self.inside(id, tick, mode, |site| (make.build)(site));
        self.results.entry((id, mode)).or_default().clone()
    }

    /// Whether an operator in a tick can pass each element to its only reader, as outside ticks. It runs when the reader asks
    /// for its elements, so it must not be one that runs in every tick.
    pub fn passes_at_once(&self, id: OperatorId, mode: Mode) -> bool {
        let passes = match self.plan.op(id) {
            Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_) | Op::Values => true,
            Op::Union | Op::Unordered | Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone => true,
            Op::Enumerate => true,
            Op::Persist => mode == Mode::New,
            _ => false,
        };
        // A `persist` may be built once for each mode, and both read the same elements.
        let has_one_reader = matches!(self.plan.edges(id), [edge] if *self.plan.op(edge.reader) != Op::Persist);
        passes && has_one_reader && !self.plan.is_value(id) && !self.results.contains_key(&(id, mode))
    }

    /// The result of an operator that passes its elements to `reader`; whether it does.
    pub fn result_for(&mut self, id: OperatorId, mode: Mode, reader: Rc<dyn Any>) -> (Published, bool) {
        self.reader = Some(reader);
        let result = self.result(id, mode);
        (result, self.reader.take().is_none())
    }

    /// Builds an operator in a tick.
    fn inside(&mut self, id: OperatorId, tick: TickId, mode: Mode, build: impl FnOnce(&mut Site<'_, 'g>)) {
        let nodes = &mut self.tick(tick).nodes;
        let index = nodes.len();
        nodes.push(Node::default());
        self.results.entry((id, mode)).or_insert(Published { node: Some(index), ..Published::default() });
        let (node, inside, reader) = (Node::default(), Some((tick, mode)), self.reader.take());
        let mut site = Site { id, builder: self, inside, node, is_root: false, reader };
        build(&mut site);
        let Site { node, is_root, reader, .. } = site;
        self.reader = reader;
        let tick = self.tick(tick);
        tick.nodes[index] = node;
        if is_root {
            tick.roots.push(index);
        }
    }

    /// Returns the inlets of the selected readers of a stream outside ticks, in the order in which they get an element.
    pub fn readers(&self, id: OperatorId, is_selected: fn(&Op) -> bool) -> Vec<Rc<dyn Any>> {
        let edges = self.plan.edges(id).iter().filter(|edge| is_selected(self.plan.op(edge.reader)));
        edges.filter_map(|edge| self.inlets.get(edge).cloned()).collect()
    }

    /// The entry for a result.
    pub fn published(&mut self, id: OperatorId, mode: Mode) -> &mut Published {
        self.results.entry((id, mode)).or_default()
    }

    pub fn tick(&mut self, tick: TickId) -> &mut Tick {
        self.ticks.entry(tick).or_default()
    }

    /// What leaves a tick does so after its end, in textual order.
    pub fn leaves(&mut self, id: OperatorId, leave: Emit) {
        if let Some(tick) = self.plan.clock(self.plan.inputs(id)[0]) {
            self.leaving.insert((tick, id), leave);
        }
    }

    /// The elements on their way to an operator.
    pub fn queue<T: Element>(&self, id: OperatorId) -> Rc<Queue<T>> {
        let mut queues = self.queues.borrow_mut();
        if let Some(known) = queues.get(&id)
            && let Ok(known) = known.clone().downcast()
        {
            return known;
        }
        let queue = Rc::new(Queue::<T>::default());
        queues.entry(id).or_insert(queue.clone());
        queue
    }
}
