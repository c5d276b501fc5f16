//! The restrictions that Rust's types put on each e-class: whether it can be sent, named, moved or bypassed.

use super::constraints::permits;
use super::lineage::Known;
use super::view::View;
use crate::Logical;
use crate::language::Node;
use crate::language::condition::Condition;
use egg::Id;
use rustc_hash::FxHashMap;
use std::rc::Rc;
use suki_ir::check::{Closedness, Transparency, Vocabulary, stage_type};
use suki_ir::{Op, Program, Ty};
use suki_subset::{Passed, Value};

/// The facts about the types of a program.
pub(crate) struct TypeFacts {
    pub transparency: Transparency,
    /// The operators whose closures do not decide their result types.
    undecided: FxHashMap<Op, Closedness>,
    /// The cache of [`Types::is_transparent_type`].
    transparent: Known<Rc<Ty>, bool>,
    /// The cache of [`Types::are_total`], keyed by stages and input type.
    total: Known<(Vec<Op>, Rc<Ty>), bool>,
}

impl TypeFacts {
    pub(super) fn of(program: &Program, vocabulary: &Vocabulary, undecided: FxHashMap<Op, Closedness>) -> Self {
        let transparency = Transparency::of(program, vocabulary);
        Self { transparency, undecided, transparent: Known::default(), total: Known::default() }
    }
}

/// These facts, applied to the classes of an e-graph. Rules add classes, so each is examined on demand.
#[derive(Clone, Copy)]
pub(crate) struct Types<'a> {
    pub view: View<'a>,
    pub facts: &'a TypeFacts,
}

impl Types<'_> {
    /// Returns whether a plan may send the stream where the program does not.
    pub fn is_transparent(&self, stream: Id) -> bool {
        self.is_transparent_type(self.checked_type(stream))
    }

    /// Returns whether the key of an element is the same before and after encoding.
    pub(crate) fn is_routable(&self, stream: Id) -> bool {
        self.is_transparent(stream) || self.facts.transparency.check(self.checked_type(stream)).is_ok()
    }

    /// Returns the element type as the checker knows it. For an open stream, that is only the type that inference found in the source.
    fn checked_type(&self, stream: Id) -> &Rc<Ty> {
        let facts = self.view.graph[stream].data.stream();
        if facts.constraints.closedness == Closedness::Open { &facts.element } else { &facts.inferred }
    }

    /// Returns whether values of a type survive encoding.
    pub fn is_transparent_type(&self, ty: &Rc<Ty>) -> bool {
        self.facts
            .transparent
            .get(ty, || permits(self.view.conditions, self.facts.transparency.check_channel(ty).err()))
    }

    /// Returns whether stateless operators cannot panic on any value of the type of `input`.
    pub fn are_total(&self, stages: &[Op], input: Id) -> bool {
        let element = self.view.graph[input].data.stream().inferred.clone();
        let is_total = |stage: &Op, element: &Ty| {
            let reader = self.view.graph.analysis.lineage.subset().over(element);
            let passed =
                if matches!(stage, Op::Filter(_) | Op::KeyBy(_)) { Passed::ByReference } else { Passed::ByValue };
            stage.closures().iter().all(|closure| reader.total(closure.text(), passed).is_ok())
        };
        let find = || {
            let next = |ty: Ty, stage| is_total(stage, &ty).then(|| stage_type(self.view.vocabulary, stage, &ty));
            stages.iter().try_fold((*element).clone(), next).is_some()
        };
        !self.view.conditions.hold(Condition::TotalClosures)
            || self.facts.total.get(&(stages.to_vec(), element.clone()), find)
    }

    /// Returns whether a node reads an open stream, whose type it may decide.
    pub fn reads_open(&self, node: &Node) -> bool {
        node.children.iter().any(|child| self.view.constraints(*child).closedness == Closedness::Open)
    }

    /// Returns how far the closure of a stateless operator decides its own result type.
    pub fn closedness(&self, op: &Op) -> Closedness {
        self.facts.undecided.get(op).copied().unwrap_or_default()
    }

    /// Returns whether an algebraic rule may move or rewrite a node: it is closed, and reads no open stream.
    pub fn is_closed(&self, node: &Node) -> bool {
        let stages = match self.view.logical(node) {
            Some(Logical::Stateless(stages)) => stages.as_slice(),
            Some(Logical::InTick(op)) => std::slice::from_ref(op),
            _ => &[],
        };
        !self.reads_open(node) && stages.iter().all(|stage| self.closedness(stage) == Closedness::Closed)
    }

    /// Returns whether a plan may do without the stream, and so without its annotation and its facts.
    pub(crate) fn may_bypass(&self, stream: Id) -> bool {
        let constraints = self.view.constraints(stream);
        constraints.closedness == Closedness::Closed && !constraints.has_needed_fact
    }

    /// Returns whether new code can name a type. Inference keeps only the last segment of a path.
    pub fn can_name(&self, ty: &Ty) -> bool {
        let Vocabulary { structs, enums, .. } = self.view.vocabulary;
        let is_known = |name: &String| {
            structs.contains_key(name)
                || enums.contains_key(name)
                || ["f32", "f64", "Option", "Vec"].contains(&name.as_str())
        };
        match ty {
            Ty::Tuple(items) => items.iter().all(|item| self.can_name(item)),
            Ty::Path(name, items) if is_known(name) => items.iter().all(|item| self.can_name(item)),
            _ => self.view.graph.analysis.lineage.subset().over(ty).hashable(&Value::Element).is_ok(),
        }
    }
}
