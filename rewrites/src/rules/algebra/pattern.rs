//! Matches and instantiates the patterns of [equalities](super::equalities).
//!
//! egg parses the patterns, but its matcher cannot run them: it binds only classes, whereas these patterns also bind operators, and a
//! certificate needs the nodes that matched.

use crate::Logical;
use crate::analyses::Encoded;
use crate::language::{Children, Node, Side};
use egg::{ENodeOrVar, Id, PatternAst, SymbolLang, Var};
use suki_ir::Op;

/// A term with variables for streams and names for operators.
pub(super) enum Pattern {
    Stream(Var),
    /// An operator with its first inputs. Further ones, such as a watermark, are the same on both sides of an equality.
    Operator(&'static str, Vec<Pattern>),
}

/// The values of the names and variables of a pattern.
#[derive(Clone, Default)]
pub(crate) struct Match {
    /// The nodes of the left side, the outermost first.
    nodes: Vec<(&'static str, Node)>,
    streams: Vec<(Var, Id)>,
    /// The operators that only the right side has.
    defined: Vec<(&'static str, Logical)>,
}

/// A function that records facts about the stream of a new node, with the name of that node.
pub(super) type Annotation = (&'static str, fn(&mut Encoded, &Match, Id));

/// Returns whether a name on the left side of an equality may stand for an operator.
fn fits(name: &str, head: &Logical) -> bool {
    match head {
        Logical::Stateless(stages) => matches!(
            (name, stages.as_slice()),
            ("stages", _) | ("stage" | "earlier", [_]) | ("filter", [Op::Filter(_)]) | ("map", [Op::Map(_)])
        ),
        Logical::Hop { .. } => name == "hop",
        Logical::Forget => name == "forget",
        Logical::Keyed(op) => name == op.name(),
        Logical::Project { .. } => name == "all_ticks",
        Logical::InTick(_) => name == "in_tick",
        _ => false,
    }
}

impl Match {
    /// Returns the outermost node of the left side.
    pub fn root(&self) -> &Node {
        &self.nodes[0].1
    }

    /// Returns the node that `name` stands for on the left side.
    pub fn node(&self, name: &str) -> &Node {
        self.find(name).expect("the pattern has the name")
    }

    fn find(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|(own, _)| *own == name).map(|(_, node)| node)
    }

    /// Returns the node that yields the first input of the root.
    pub fn inner(&self) -> &Node {
        &self.nodes[1].1
    }

    /// Returns the first input of the root.
    pub fn input(&self) -> Id {
        self.root().children[0]
    }

    /// Lets `name` stand for `stages` on the right side. Returns whether there are any.
    pub fn define(&mut self, name: &'static str, stages: impl IntoIterator<Item = Op>) -> bool {
        let stages = Vec::from_iter(stages);
        let exists = !stages.is_empty();
        self.defined.push((name, Logical::Stateless(stages)));
        exists
    }
}

impl Pattern {
    pub fn parse(text: &str) -> Self {
        let ast: PatternAst<SymbolLang> = text.parse().expect("the table has valid patterns");
        Self::of(&ast, ast.root())
    }

    fn of(ast: &PatternAst<SymbolLang>, id: Id) -> Self {
        match &ast[id] {
            ENodeOrVar::Var(variable) => Self::Stream(*variable),
            ENodeOrVar::ENode(node) => {
                Self::Operator(node.op.as_str(), node.children.iter().map(|child| Self::of(ast, *child)).collect())
            }
        }
    }

    /// Lists all matches at `node`. Each name and variable must occur once.
    pub fn search(&self, encoded: &Encoded, node: &Node) -> Vec<Match> {
        let Self::Operator(name, inputs) = self else { return Vec::new() };
        if !encoded.logical(node).is_some_and(|head| fits(name, head)) {
            return Vec::new();
        }
        let mut found = vec![Match { nodes: vec![(*name, node.clone())], ..Match::default() }];
        for (input, class) in inputs.iter().zip(&node.children) {
            if let Self::Stream(variable) = input {
                found.iter_mut().for_each(|it| it.streams.push((*variable, *class)));
                continue;
            }
            let known = std::mem::take(&mut found);
            for below in encoded.graph[*class].nodes.iter().flat_map(|node| input.search(encoded, node)) {
                found.extend(known.iter().cloned().map(|mut both| {
                    both.nodes.extend_from_slice(&below.nodes);
                    both.streams.extend_from_slice(&below.streams);
                    both
                }));
            }
        }
        found
    }

    /// Returns the term that has matched, or `None` for a variable.
    pub fn matched(&self, found: &Match) -> Option<Side> {
        let Self::Operator(name, inputs) = self else { return None };
        Some(side(found.node(name).clone(), inputs.iter().map(|input| input.matched(found)).collect()))
    }

    /// Returns the term for a match, or `None` for a variable. Adds all of its nodes but the outermost to the e-graph.
    pub fn instantiate(&self, encoded: &mut Encoded, found: &Match, annotation: Option<Annotation>) -> Option<Side> {
        let Self::Operator(name, inputs) = self else { return None };
        let (mut children, mut inner) = (Children::new(), Vec::new());
        for input in inputs {
            let term = input.instantiate(encoded, found, annotation);
            children.push(match input {
                Self::Stream(variable) => found.streams.iter().find(|(own, _)| own == variable)?.1,
                Self::Operator(name, _) => {
                    let class = encoded.graph.add(term.as_ref()?.outer.clone());
                    if let Some((_, annotate)) = annotation.filter(|(of, _)| of == name) {
                        annotate(encoded, found, class);
                    }
                    class
                }
            });
            inner.push(term);
        }
        let head = match found.find(name) {
            Some(node) => {
                children.extend_from_slice(&node.children[inputs.len()..]);
                node.head
            }
            None => encoded.intern(found.defined.iter().find(|(own, _)| own == name)?.1.clone()),
        };
        Some(side(Node { head, children }, inner))
    }
}

fn side(outer: Node, mut inner: Vec<Option<Side>>) -> Side {
    inner.truncate(inner.iter().rposition(Option::is_some).map_or(0, |last| last + 1));
    Side { outer, inner }
}
