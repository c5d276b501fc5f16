//! The common input of the analyses that read e-classes.

use super::Constraints;
use super::facts::Graph;
use super::source::Source;
use crate::language::condition::Conditions;
use crate::language::{Head, Node};
use crate::{Key, Logical};
use egg::Id;
use suki_ir::check::Vocabulary;
use suki_ir::{LocationId, OperatorId, Program, Stream, Ty};

/// The e-graph of a program with its settings, but without the results of analyses. An analysis gets those as arguments.
///
/// [`Encoded`](super::Encoded) owns and documents the fields.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub graph: &'a Graph,
    pub written: usize,
    pub classes: &'a [Option<Id>],
    pub definitions: &'a [(OperatorId, Id)],
    pub vocabulary: &'a Vocabulary,
    pub conditions: Conditions,
    pub keeps_closures: bool,
    pub has_gateway: bool,
}

impl<'a> View<'a> {
    /// Returns the source program, with the closures of [`twins`] marked.
    pub fn program(self) -> &'a Program {
        &self.graph.analysis.program
    }

    /// Returns the inferred stream of each operator of the source program.
    pub fn streams(self) -> &'a [Stream] {
        &self.graph.analysis.streams
    }

    /// Returns the operator of a logical node, or `None` for a located node.
    pub fn logical(self, node: &Node) -> Option<&'a Logical> {
        match node.head {
            Head::Logical(id) => Some(self.graph.analysis.payloads.logical(id)),
            _ => None,
        }
    }

    /// Returns the canonical class of an operator's stream, if some output needs it.
    pub fn class(self, id: OperatorId) -> Option<Id> {
        self.classes[id.index()].map(|class| self.graph.find(class))
    }

    /// Returns whether some output needs the operator.
    pub fn is_needed(self, operator: OperatorId) -> bool {
        self.classes[operator.index()].is_some()
    }

    /// Returns the class that defines a feedback variable.
    pub fn definition(self, variable: OperatorId) -> Option<Id> {
        let position = self.definitions.binary_search_by_key(&variable, |(variable, _)| *variable).ok()?;
        Some(self.definitions[position].1)
    }

    /// Returns the key that keeps all elements of one client together, or `None` if the elements do not start with a `ClientId`.
    pub fn client_key(self, stream: Id) -> Option<Key> {
        let Ty::Tuple(fields) = self.graph[stream].data.stream().element.peeled() else { return None };
        let has_client_id = matches!(fields.first(), Some(Ty::Path(name, _)) if name == "ClientId");
        has_client_id.then(|| Key::Path(vec!["0".to_string()]))
    }

    /// Returns the constraints on a stream.
    pub fn constraints(self, stream: Id) -> Constraints {
        self.graph[stream].data.stream().constraints
    }

    /// Returns the inputs of the analyses that read no e-class.
    pub fn source(self) -> Source<'a> {
        let (subset, conditions) = (self.graph.analysis.lineage.subset(), self.conditions);
        Source { program: self.program(), streams: self.streams(), subset, conditions, classes: self.classes }
    }

    /// Lists the logical classes with a node that reads the logical class `stream`.
    pub fn readers(self, stream: Id) -> impl Iterator<Item = Id> {
        let is_logical = move |parent: &Id| matches!(self.graph.id_to_node(*parent).head, Head::Logical(_));
        self.graph[stream].parents().filter(is_logical).map(move |parent| self.graph.find(parent))
    }

    /// Returns whether `hop` is a network operator that may lose elements.
    pub(crate) fn may_be_lost(self, hop: OperatorId) -> bool {
        self.program().may_lose(self.streams(), hop)
    }

    /// Returns whether a location can restart without its state. It may then repeat its earlier output.
    pub fn restarts(self, location: LocationId) -> bool {
        self.graph.analysis.restarting.contains(&location)
    }

    /// Returns whether `stream` is the result of the source's operator `id`.
    pub(crate) fn is_class_of(self, id: OperatorId, stream: Id) -> bool {
        self.classes[id.index()].is_some_and(|class| self.graph.find(class) == self.graph.find(stream))
    }

    /// Lists the class of an operator's stream and, for a feedback variable, the class of its definition.
    pub(crate) fn classes_of(self, id: OperatorId) -> impl Iterator<Item = Id> {
        self.classes[id.index()].into_iter().chain(self.definition(id)).map(move |class| self.graph.find(class))
    }

    /// Lists the class of the same elements without their order, if there is one, and then `class` itself.
    pub(crate) fn with_forgotten(self, class: Id) -> impl Iterator<Item = Id> {
        let forgets = move |reader: &Id| {
            let is_it = |node: &Node| {
                self.logical(node) == Some(&Logical::Forget) && self.graph.find(node.children[0]) == class
            };
            self.graph[*reader].nodes.iter().any(is_it)
        };
        self.readers(class).filter(forgets).chain([class])
    }

    /// Returns the class of the same elements without their order, if there is one, and else `class`.
    pub fn without_order(self, class: Id) -> Id {
        self.with_forgotten(class).next().unwrap_or(class)
    }

    /// Lists the classes of `operators`, with and without their order.
    pub(crate) fn bags_of<'b>(self, operators: impl IntoIterator<Item = &'b OperatorId>) -> impl Iterator<Item = Id> {
        operators.into_iter().flat_map(move |id| self.classes_of(*id)).flat_map(move |class| self.with_forgotten(class))
    }
}
