//! [`PhysicalPlan`], and queries of its dataflow graph.

use crate::stages::{Lowered, lower};
use crate::{BuildSideRule, Edge, Evaluation, Schedule, Stages, Storage, TickPlan, Topology, operators};
use std::cell::LazyCell;
use std::sync::OnceLock;
use suki_ir::check::{Constraint, Transparency, Vocabulary, constraints, streams_with_copies};
use suki_ir::dataflow::Dataflow;
use suki_ir::durability::Durability;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Program, Shape, Stream, TickId, Ty};

/// A checked program with the decisions about its execution.
#[derive(Clone, Debug)]
pub struct PhysicalPlan {
    /// The program, with its scopes lowered.
    pub program: Program,
    /// The result of each operator.
    pub streams: Vec<Stream>,
    /// Processes, channels, timers and logs.
    pub topology: Topology,
    /// The evaluation of operators in ticks.
    pub ticks: TickPlan,
    /// The relation to the [`written`](Self::written) program, if that has scopes.
    pub stages: Option<Stages>,
    /// The input of the progress protocol.
    pub schedule: Schedule,
    dataflow: Dataflow,
    pub(crate) durability: Durability,
    /// By operator: the result of [`has_window`](Self::has_window).
    windows: Vec<bool>,
    /// By operator: whether its result may have copies although all facts are true. Only [`allows_repeats`](Self::allows_repeats)
    /// needs this analysis, so it runs at the first call.
    copies: OnceLock<Vec<bool>>,
}

impl PhysicalPlan {
    /// Derives the physical plan of a checked program, with [`BuildSideRule::AnyView`].
    pub fn of(program: &Program) -> Self {
        Self::with_rule(program, BuildSideRule::AnyView)
    }

    /// Derives the physical plan of a checked program, choosing the build sides of joins by `rule`.
    pub fn with_rule(program: &Program, rule: BuildSideRule) -> Self {
        let written = Self::without_stages(program, rule);
        if !program.has_scopes() {
            return written;
        }
        let Lowered { program, streams, dataflow, stages } = lower(program, &written.streams, &written.dataflow);
        let mut plan = Self::new(program, streams, dataflow, Some(stages), rule);
        plan.schedule = plan.stages.as_ref().map(|it| Schedule::of(&plan, it, &written.streams)).unwrap_or_default();
        plan
    }

    /// Derives a plan that leaves scopes as they are written. It identifies operators, but cannot run a program with scopes.
    pub fn without_stages(program: &Program, rule: BuildSideRule) -> Self {
        let streams = suki_ir::infer(program).0;
        let dataflow = Dataflow::of(program, &streams);
        Self::new(program.clone(), streams, dataflow, None, rule)
    }

    fn new(
        program: Program,
        streams: Vec<Stream>,
        dataflow: Dataflow,
        stages: Option<Stages>,
        rule: BuildSideRule,
    ) -> Self {
        let (durability, (topology, ticks, schedule)) = (Durability::of(&program, &streams), Default::default());
        let windows = windows(&program, &streams);
        let copies = OnceLock::new();
        let mut plan =
            Self { program, streams, topology, ticks, stages, schedule, dataflow, durability, windows, copies };
        (plan.topology, plan.ticks) = (Topology::of(&plan), TickPlan::of(&plan, rule));
        plan
    }

    /// Returns the operators whose results are used. Inputs come first, except where a cycle is cut.
    pub fn order(&self) -> impl DoubleEndedIterator<Item = OperatorId> + Clone + '_ {
        self.dataflow.order.iter().copied()
    }

    /// Returns the readers of a stream whose results are used, in the order in which they receive an element.
    pub fn edges(&self, id: OperatorId) -> &[Edge] {
        &self.dataflow.edges[id.index()]
    }

    /// Returns whether a join can drop a pair after it has matched, or a quorum a key after all members have voted.
    pub fn frees(&self, id: OperatorId) -> bool {
        self.dataflow.frees[id.index()]
    }

    /// Returns whether an operator that [frees](Self::frees) its state may get a key again at the input `position`, although all
    /// facts are true. Otherwise a repeated key is a violation, which the operator reports.
    pub fn allows_repeats(&self, id: OperatorId, position: usize) -> bool {
        let stream = if matches!(self.op(id), Op::Quorum { .. }) { id } else { self.input(id, position) };
        self.copies.get_or_init(|| streams_with_copies(&self.program))[stream.index()]
    }

    /// Returns whether an operator is a quorum that may look its keys up by their positions, instead of hashing them.
    pub fn has_window(&self, id: OperatorId) -> bool {
        self.windows[id.index()]
    }

    /// Returns the declared facts that a simulation can check, given the type of each stream's `element`.
    ///
    /// It leaves out those of unused streams, of values that change, and of streams in scopes, whose facts hold for each of their times.
    pub fn constraints(&self, element: impl Fn(&Vocabulary, OperatorId) -> Ty) -> Vec<Constraint> {
        let repeats = |id| self.ticks[id].is_append_only || self.ticks[id].reads_history;
        let rejoins = |id: OperatorId| self.program.rejoins(self.streams[id.index()].at);
        let mut constraints = constraints(&self.program, element, repeats, rejoins);
        constraints.retain(|Constraint { stream, .. }| {
            let is_stream = matches!(self.shape(*stream), Shape::Collection | Shape::Keyed | Shape::Lattice)
                && !self.is_table(*stream);
            is_stream && self.scope(*stream).is_none() && self.order().any(|id| id == *stream)
        });
        constraints
    }

    /// Returns an operator's kind and parameters.
    pub fn op(&self, id: OperatorId) -> &Op {
        &self.program.operator(id).op
    }

    /// Returns how an operator consumes its inputs in a tick.
    pub fn evaluation(&self, id: OperatorId) -> Evaluation {
        operators::row(self.op(id)).0
    }

    /// Returns the kind of state that an operator can have.
    pub fn storage(&self, id: OperatorId) -> Storage {
        operators::row(self.op(id)).1
    }

    /// Returns the inputs of an operator.
    pub fn inputs(&self, id: OperatorId) -> &[OperatorId] {
        &self.program.operator(id).inputs
    }

    /// Returns the input at `position`.
    pub fn input(&self, id: OperatorId, position: usize) -> OperatorId {
        self.inputs(id)[position]
    }

    /// Returns the location of an operator's result.
    pub fn at(&self, id: OperatorId) -> LocationId {
        self.streams[id.index()].at
    }

    /// Returns the location of an operator's first input, which for a channel is the sender.
    pub fn from(&self, id: OperatorId) -> LocationId {
        self.at(self.input(id, 0))
    }

    /// Returns the tick that a stream belongs to.
    pub fn clock(&self, id: OperatorId) -> Option<TickId> {
        self.streams[id.index()].clock
    }

    /// Returns the shape of a stream.
    pub fn shape(&self, id: OperatorId) -> Shape {
        self.streams[id.index()].shape
    }

    /// Returns whether a stream has at most one value in each tick.
    pub fn is_value(&self, id: OperatorId) -> bool {
        matches!(self.shape(id), Shape::Singleton | Shape::Optional)
    }

    /// Returns whether an operator works per key.
    pub fn is_keyed(&self, id: OperatorId) -> bool {
        matches!(self.shape(id), Shape::Keyed | Shape::RunningKeyed)
    }

    /// Returns whether a stream is a table of values by key: a keyed aggregate, or a snapshot of one.
    pub fn is_table(&self, id: OperatorId) -> bool {
        self.is_keyed(id) && (self.op(id).kind() == Kind::Aggregate || matches!(self.op(id), Op::Snapshot(_)))
    }

    /// Returns whether an operator sends to another instance of the program. Outputs, which send to clients, do not.
    pub fn is_channel(&self, id: OperatorId) -> bool {
        matches!(self.op(id).kind(), Kind::Hop | Kind::Move)
    }

    /// Returns whether a location stands for clients.
    pub fn is_external(&self, at: LocationId) -> bool {
        self.program.location(at).kind == LocationKind::External
    }

    /// Returns whether a location is a cluster, or a helper of one.
    pub fn is_cluster(&self, at: LocationId) -> bool {
        matches!(self.program.location(self.program.root_of(at)).kind, LocationKind::Cluster { .. })
    }

    /// Returns the name of a location.
    pub fn location_name(&self, at: LocationId) -> &str {
        &self.program.location(at).name
    }
}

/// Finds the quorums with a watermark whose equal keys have equal positions, because their equality is derived.
fn windows(program: &Program, streams: &[Stream]) -> Vec<bool> {
    let vocabulary = LazyCell::new(|| Vocabulary::of(program));
    let transparency = LazyCell::new(|| Transparency::of(program, &vocabulary));
    let has_window = |id: OperatorId| {
        matches!(program.operator(id).op, Op::Quorum { until: Some(_), .. })
            && transparency.has_derived_equality(&vocabulary, &streams[id.index()].element)
    };
    program.operator_ids().map(has_window).collect()
}
