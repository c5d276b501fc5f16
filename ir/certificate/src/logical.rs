//! Logical operators, which describe streams without a physical placement. The algebraic rules rewrite only these.

use serde::{Deserialize, Serialize};
use suki_ir::{LocationId, Op, OperatorId, TickId};

/// The head of a logical term. Its IDs are those of the source program.
///
/// An operator that makes a nondeterministic choice or has an effect carries its `origin` in the source program.
/// Otherwise hash-consing would merge two independent choices.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Logical {
    /// A source such as `input`, or a [pinned](suki_ir::scope::is_pinned) operator, whose inputs are roots of their own. No children.
    Source {
        /// The source operator.
        origin: OperatorId,
        /// Its parameters.
        op: Op,
    },
    /// A feedback variable: the result of a network operator that lies on a cycle. No children; opaque.
    /// Its definition is a root of its own.
    Variable {
        /// The network operator.
        origin: OperatorId,
    },
    /// A network operator into the fault domain of `to`. It combines fan-out, tagging with the sender, and delivery. One child.
    Hop {
        /// The way in which receivers are chosen.
        kind: HopKind,
        /// The sender's fault domain.
        from: LocationId,
        /// The receiver's fault domain.
        to: LocationId,
    },
    /// `map`, `filter`, `filter_map`, `flat_map`, `key_by`, `values`, `keys`, `unordered`, in the order of
    /// application. One child.
    Stateless(Vec<Op>),
    /// The unordered union of all children. Nested unions are flattened.
    Union,
    /// The elements of the child, without their order. One child.
    Forget,
    /// `join`, `quorum` or `unique`: an unordered operator with state for each key. Children are the operator's inputs.
    Keyed(Op),
    /// `scan`: a function of the history. One child.
    Scan {
        /// The scan.
        op: Op,
        /// True if the state is per key.
        keyed: bool,
    },
    /// `arrival_order`: a nondeterministic choice. One child.
    ArrivalOrder {
        /// The oracle.
        origin: OperatorId,
        /// True if the order is per key. Each key then has its own oracle.
        keyed: bool,
    },
    /// A running value, `merge` or `cross_product`: a function of the whole of its inputs. Children are the
    /// operator's inputs.
    Whole(Op),
    /// `deal`: a nondeterministic choice. One child.
    Deal {
        /// The oracle.
        origin: OperatorId,
        /// Its parameters.
        op: Op,
    },
    /// `persist_to` or `inspect`: an effect, also inside a region. One child.
    Effect {
        /// The source operator.
        origin: OperatorId,
        /// Its parameters.
        op: Op,
    },
    /// A tick group with its atomic region: the schedule of its ticks, and the state between them. Children: the
    /// triggers, then the bodies of the deferred values, in the order of `batches` and `deferred`.
    Region {
        /// The tick domain.
        tick: TickId,
        /// The `batch` and `snapshot` operators, which are its oracles, ascending.
        batches: Vec<OperatorId>,
        /// The `defer_tick` operators and the snapshots of values of the atomic region, ascending.
        deferred: Vec<OperatorId>,
    },
    /// The arrival of input at a `batch` or `snapshot`, which makes its group tick. One child: the entering stream.
    Trigger {
        /// The `batch` or `snapshot` operator.
        batch: OperatorId,
    },
    /// An output of a region, over all ticks. Children: the value of each tick, and the region.
    Project {
        /// The `all_ticks` or `end_atomic` operator.
        output: OperatorId,
    },
    /// Inside a region: the value of a `batch` or `snapshot` in each tick. One child: the entering stream.
    Argument {
        /// The `batch` or `snapshot` operator.
        batch: OperatorId,
    },
    /// Inside a region: a value from an earlier tick. No children; its definition is a body of the region.
    Deferred {
        /// The `defer_tick`, or the `snapshot` of a value of the atomic region.
        defer: OperatorId,
    },
    /// Inside a region or its atomic region: any other operator. Stateless ones are not fused. Children are the operator's inputs.
    InTick(Op),
    /// `output`. One child.
    Sink {
        /// The source operator.
        origin: OperatorId,
        /// Its parameters.
        op: Op,
    },
}

/// The way in which a network operator chooses its receivers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum HopKind {
    /// The one instance of a process.
    Send,
    /// Every member of a cluster.
    Broadcast,
    /// The member that the element names.
    Demux,
}

/// The kind of a logical operator: its head without parameters. A rule is tried only on classes with suitable sorts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[allow(missing_docs, reason = "they are those of `Logical`")]
pub enum Sort {
    Source,
    Variable,
    Hop,
    Stateless,
    Union,
    Forget,
    Keyed,
    Scan,
    ArrivalOrder,
    Whole,
    Deal,
    Effect,
    Region,
    Trigger,
    Project,
    Argument,
    Deferred,
    InTick,
    Sink,
}

/// A set of sorts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Sorts(u32);

impl Sorts {
    /// Returns whether the set contains `sort`.
    pub fn contains(self, sort: Sort) -> bool {
        self.0 & (1 << sort as u32) != 0
    }
}

impl FromIterator<Sort> for Sorts {
    fn from_iter<T: IntoIterator<Item = Sort>>(sorts: T) -> Self {
        Self(sorts.into_iter().fold(0, |all, sort| all | (1 << sort as u32)))
    }
}

impl HopKind {
    /// Returns the kind of a network operator, or `None` for any other operator.
    pub fn of(op: &Op) -> Option<HopKind> {
        match op {
            Op::Send { .. } => Some(HopKind::Send),
            Op::Broadcast { .. } => Some(HopKind::Broadcast),
            Op::Demux { .. } => Some(HopKind::Demux),
            _ => None,
        }
    }
}

impl Logical {
    /// Returns whether the operator [fixes the order](suki_ir::delivery::fixes_order) in which its elements arrive.
    pub fn fixes_order(&self) -> bool {
        match self {
            Logical::Effect { op, .. } => suki_ir::delivery::fixes_order(op),
            other => matches!(other, Logical::ArrivalOrder { .. }),
        }
    }

    /// Returns the sort of the operator.
    pub fn sort(&self) -> Sort {
        match self {
            Logical::Source { .. } => Sort::Source,
            Logical::Variable { .. } => Sort::Variable,
            Logical::Hop { .. } => Sort::Hop,
            Logical::Stateless(_) => Sort::Stateless,
            Logical::Union => Sort::Union,
            Logical::Forget => Sort::Forget,
            Logical::Keyed(_) => Sort::Keyed,
            Logical::Scan { .. } => Sort::Scan,
            Logical::ArrivalOrder { .. } => Sort::ArrivalOrder,
            Logical::Whole(_) => Sort::Whole,
            Logical::Deal { .. } => Sort::Deal,
            Logical::Effect { .. } => Sort::Effect,
            Logical::Region { .. } => Sort::Region,
            Logical::Trigger { .. } => Sort::Trigger,
            Logical::Project { .. } => Sort::Project,
            Logical::Argument { .. } => Sort::Argument,
            Logical::Deferred { .. } => Sort::Deferred,
            Logical::InTick(_) => Sort::InTick,
            Logical::Sink { .. } => Sort::Sink,
        }
    }

    /// Returns the operator of the source program that makes this choice or has this effect.
    pub fn origin(&self) -> Option<OperatorId> {
        match self {
            Logical::Source { origin, .. }
            | Logical::ArrivalOrder { origin, .. }
            | Logical::Deal { origin, .. }
            | Logical::Effect { origin, .. }
            | Logical::Sink { origin, .. } => Some(*origin),
            _ => None,
        }
    }

    /// Returns the operators that the head has as parameters.
    pub fn ops_mut(&mut self) -> &mut [Op] {
        match self {
            Logical::Stateless(ops) => ops,
            Logical::Keyed(op)
            | Logical::Whole(op)
            | Logical::InTick(op)
            | Logical::Source { op, .. }
            | Logical::Scan { op, .. }
            | Logical::Deal { op, .. }
            | Logical::Effect { op, .. }
            | Logical::Sink { op, .. } => std::slice::from_mut(op),
            Logical::Variable { .. }
            | Logical::Hop { .. }
            | Logical::Union
            | Logical::Forget
            | Logical::ArrivalOrder { .. }
            | Logical::Region { .. }
            | Logical::Trigger { .. }
            | Logical::Project { .. }
            | Logical::Argument { .. }
            | Logical::Deferred { .. } => &mut [],
        }
    }

    /// Returns whether a plan may contain the operator only once (once for each key, if its oracles are keyed).
    pub fn is_linear(&self) -> bool {
        self.origin().is_some() || matches!(self, Logical::Region { .. })
    }
}
