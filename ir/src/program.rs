//! One global dataflow program, or a plan for it: a program with helpers and moves.

use crate::metadata::Metadata;
use crate::written::Written;
use crate::{
    Affinity, AffinityKind, Clause, ElementType, Fact, Location, LocationId, LocationKind, Op, OperatorId, Span,
    TickId, View, Workload,
};

/// A program. Tables are in textual order; ids are positions in them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Program {
    /// The author's `//!` lines at the top, without the marker.
    pub docs: Vec<String>,
    /// The planner's records about a plan.
    pub metadata: Metadata,
    /// Rust items that pass through to the generated code.
    pub items: Vec<Item>,
    /// All locations.
    pub locations: Vec<Location>,
    /// All tick domains.
    pub ticks: Vec<Tick>,
    /// `colocate`, `separate` and `fuse`.
    pub affinities: Vec<Affinity>,
    /// All operators; the operators of one statement stand together, inputs that are not named before their user.
    pub operators: Vec<Operator>,
    /// How to drive it.
    pub workload: Option<Workload>,
    /// The record of its source, from which its states get their identities.
    pub written: Written,
}

/// A Rust item: `use`, `const`, `struct`, `enum`, `impl`, `fn`.
#[derive(Clone, Debug)]
pub struct Item {
    /// Formatted Rust source.
    pub text: String,
    /// Where it stands.
    pub span: Span,
}

impl PartialEq for Item {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}
impl Eq for Item {}

/// A tick domain, as in `tick elect at proposers;`, or a [scope](crate::scope).
#[derive(Clone, Debug)]
pub struct Tick {
    /// The declared name.
    pub name: String,
    /// Where it ticks. For an epoch and its loops, this is the clock process.
    pub at: LocationId,
    /// Whether it is a local tick, an epoch or a loop.
    pub kind: TickKind,
    /// Where it is declared.
    pub span: Span,
}

impl Tick {
    /// Creates a local tick without a position in the source text.
    pub fn new(name: impl Into<String>, at: LocationId) -> Self {
        Self { name: name.into(), at, kind: TickKind::Local, span: Span::NONE }
    }
}

impl PartialEq for Tick {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.at == other.at && self.kind == other.kind
    }
}
impl Eq for Tick {}

/// The rule that ends each time of a [`Tick`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum TickKind {
    /// `tick t at p;`: each instance of one location cuts its own batches. This is not a scope.
    #[default]
    Local,
    /// `epoch e at p: whole;`: exactly one epoch, even without elements. It ends when all of its sources have ended.
    Whole,
    /// `epoch e at p: windows(2s).late_after(1s).idle_after(5s);`: tumbling windows of event time, aligned to zero.
    Windows {
        /// The length of a window, at least 1.
        size_ms: u64,
        /// The distance between the largest time of an entry and its watermark.
        late_after_ms: u64,
        /// The time without elements after which an entry no longer holds back the others.
        idle_after_ms: Option<u64>,
    },
    /// `epoch e at p: batches(2ms);`: an epoch closes a fixed time after its first element.
    Batches {
        /// The time from the first element to the end of the epoch.
        wait_ms: u64,
    },
    /// `rounds r in e: at_most(20);`: a loop that runs at least one round in each time of its parent.
    Rounds {
        /// The enclosing epoch or loop, which is declared earlier.
        parent: TickId,
        /// The largest number of rounds, at least 1. Elements for a further round are dropped.
        at_most: Option<u32>,
    },
}

impl TickKind {
    /// Returns whether this is an epoch or a loop.
    pub fn is_scope(self) -> bool {
        self != TickKind::Local
    }

    /// Returns whether this is an outermost scope.
    pub fn is_epoch(self) -> bool {
        self.is_scope() && self.parent().is_none()
    }

    /// Returns the scope that encloses a loop.
    pub fn parent(self) -> Option<TickId> {
        if let TickKind::Rounds { parent, .. } = self { Some(parent) } else { None }
    }
}

/// One operator in its place.
#[derive(Clone, Debug)]
pub struct Operator {
    /// What it does.
    pub op: Op,
    /// Where its inputs come from, in argument order; may point forwards.
    pub inputs: Vec<OperatorId>,
    /// The name of the `let` whose result it is.
    pub name: Option<String>,
    /// The `let`'s type annotation, the element type of the result.
    pub annotation: Option<ElementType>,
    /// What the `let`'s attributes say of the result.
    pub facts: Vec<Fact>,
    /// Where the operator's name and arguments stand.
    pub span: Span,
    /// The number that the front end has given the operator which it stands for. See [`Written`].
    pub written: Option<usize>,
}

impl PartialEq for Operator {
    fn eq(&self, other: &Self) -> bool {
        self.op == other.op
            && self.inputs == other.inputs
            && self.name == other.name
            && self.annotation == other.annotation
            && self.facts == other.facts
    }
}

impl Operator {
    /// An operator without name, facts or text.
    pub fn new(op: Op, inputs: Vec<OperatorId>) -> Self {
        Self { op, inputs, name: None, annotation: None, facts: Vec::new(), span: Span::NONE, written: None }
    }
}

impl Program {
    /// Returns the clauses of the workload, if there is one.
    pub fn clauses(&self) -> impl DoubleEndedIterator<Item = &Clause> {
        self.workload.iter().flat_map(|workload| &workload.clauses)
    }

    /// Whether clients may tell the order of an output. They may unless the workload says that it is a bag, a set or a lattice.
    pub fn shows_order(&self, output: &Op) -> bool {
        let Op::Output { port, .. } = output else { return true };
        let hides = |clause: &Clause| matches!(clause, Clause::Observe { port: of, view: View::Bag | View::Set | View::Lattice } if of == port);
        !self.clauses().any(hides)
    }

    /// Returns whether `id` is an input whose requests the workload sends again if they get no answer.
    pub fn is_retried(&self, id: OperatorId) -> bool {
        let Op::Input { port, .. } = &self.operator(id).op else { return false };
        self.clauses().any(|clause| matches!(clause, Clause::RetryAfter { .. }))
            && self.clauses().any(|clause| matches!(clause, Clause::Answer { input, .. } if input == port))
    }

    /// The operator `id`.
    pub fn operator(&self, id: OperatorId) -> &Operator {
        &self.operators[id.index()]
    }

    /// The location `id`.
    pub fn location(&self, id: LocationId) -> &Location {
        &self.locations[id.index()]
    }

    /// The tick domain `id`.
    pub fn tick(&self, id: TickId) -> &Tick {
        &self.ticks[id.index()]
    }

    /// Ids of all operators in textual order.
    pub fn operator_ids(&self) -> impl Iterator<Item = OperatorId> + use<> {
        (0..self.operators.len()).map(OperatorId::new)
    }

    /// Ids of all locations in textual order.
    pub fn location_ids(&self) -> impl Iterator<Item = LocationId> + use<> {
        (0..self.locations.len()).map(LocationId::new)
    }

    /// The location called `name`.
    pub fn location_named(&self, name: &str) -> Option<LocationId> {
        self.locations.iter().position(|location| location.name == name).map(LocationId::new)
    }

    /// The source location whose fault domain `id` belongs to: itself unless it is a helper.
    pub fn root_of(&self, id: LocationId) -> LocationId {
        match self.location(id).kind {
            LocationKind::Helper { of, .. } => of,
            _ => id,
        }
    }

    /// Whether a location says that it is durable.
    pub fn names_durable(&self) -> bool {
        self.locations.iter().any(|location| location.wishes.durable)
    }

    /// Describes the first declaration that promises state beyond the end of a process: a `#[durable]` location, or a log.
    pub fn declared_storage(&self) -> Option<String> {
        let durable = self.locations.iter().find(|location| location.wishes.durable);
        durable.map(|location| format!("`{}` is declared durable", location.name)).or_else(|| {
            self.operators.iter().find_map(|operator| match &operator.op {
                Op::PersistTo { log } => Some(format!("it writes the log `{log}`")),
                _ => None,
            })
        })
    }

    /// Returns whether each process and cluster is declared `#[durable]`.
    pub fn declares_all_durable(&self) -> bool {
        self.location_ids().all(|id| self.members(id) == 0 || self.location(self.root_of(id)).wishes.durable)
    }

    /// Whether `id` is durable where a program is started with a folder for its state: all locations are, unless the program
    /// names some. A `#[rejoin]` cluster is durable only if declared so. A fault domain is durable as a whole.
    pub fn is_durable(&self, id: LocationId) -> bool {
        let wishes = &self.location(self.root_of(id)).wishes;
        wishes.durable || !(wishes.rejoin || self.names_durable())
    }

    /// Members of the source location of `id`: 1 for a process, the founders of a cluster, 0 for externals. See also [`Self::slots`].
    pub fn members(&self, id: LocationId) -> u32 {
        match self.location(self.root_of(id)).kind {
            LocationKind::Process => 1,
            LocationKind::Cluster { members, .. } => members,
            LocationKind::External => 0,
            LocationKind::Helper { .. } => unreachable!("a root location is never a helper"),
        }
    }

    /// Instances of `id` for each member of its fault domain.
    pub fn parts(&self, id: LocationId) -> u32 {
        match self.location(id).kind {
            LocationKind::Helper { parts, .. } => parts,
            _ => 1,
        }
    }

    /// Who reads each operator, in order of the readers.
    pub fn consumers(&self) -> Vec<Vec<OperatorId>> {
        let mut consumers = vec![Vec::new(); self.operators.len()];
        for id in self.operator_ids() {
            for input in &self.operator(id).inputs {
                // The checks also read programs whose inputs have not all been resolved.
                if let Some(readers) = consumers.get_mut(input.index()) {
                    readers.push(id);
                }
            }
        }
        consumers
    }

    /// The groups of locations that affinities of `kind` connect, each sorted, in order of their first member.
    pub fn groups(&self, kind: AffinityKind) -> Vec<Vec<LocationId>> {
        let mut groups: Vec<Vec<LocationId>> = Vec::new();
        for affinity in self.affinities.iter().filter(|affinity| affinity.kind == kind) {
            let mut merged = affinity.locations.clone();
            groups.retain(|group| {
                let touches = group.iter().any(|location| merged.contains(location));
                if touches {
                    merged.extend(group.iter().copied());
                }
                !touches
            });
            merged.sort();
            merged.dedup();
            groups.push(merged);
        }
        groups.sort();
        groups
    }

    /// Returns the groups of locations whose root processes are fused, without the groups of their helpers.
    pub fn fused_roots(&self) -> Vec<Vec<LocationId>> {
        self.groups(AffinityKind::Fuse).into_iter().filter(|group| self.root_of(group[0]) == group[0]).collect()
    }
}
