//! The saturated e-graph in the JSON format of the `egraph-serialize` crate, which e-graph viewers read.
//!
//! That crate is no dependency, because it enables `preserve_order` of `serde_json` for every crate in the same build.

use crate::saturate::{Saturated, located_class};
use crate::{Failure, Goal, Inputs, Planner};
use serde::Serialize;
use std::collections::BTreeMap;
use suki_cost_model::{Profile, Target};
use suki_ir::{LocationId, Op, Program};
use suki_rewrites::analyses::facts::Facts;
use suki_rewrites::language::Head;
use suki_rewrites::{Distribution, Logical, Place, Role};

/// An e-graph with its logical classes, `stream-N`, and its located ones, `site-N`.
///
/// The first node of a site names its place and its stream. Each other node has the name of the rule that has added it, and reads
/// that stream and the sites of its inputs. All nodes
/// have the format's default cost, because the cost of a plan is no sum over its nodes.
#[derive(Debug, Default, Serialize)]
pub struct SerializedEGraph {
    nodes: BTreeMap<String, Node>,
    root_eclasses: Vec<String>,
    class_data: BTreeMap<String, ClassData>,
}

#[derive(Debug, Serialize)]
struct Node {
    op: String,
    /// One node of each operand's class.
    children: Vec<String>,
    eclass: String,
    cost: f64,
}

#[derive(Debug, Serialize)]
struct ClassData {
    r#type: String,
}

/// Saturates `program` again, and returns the e-graph of its plans. It is empty if the program cannot be encoded.
///
/// # Errors
/// Fails if the program has errors, or if the goal names an unknown location.
pub fn egraph(program: &Program, profile: &Profile, target: &Target, goal: &Goal) -> Result<SerializedEGraph, Failure> {
    let planner = Planner::new(Inputs::new(program, profile, target, goal))?;
    Ok(planner.map_or_default(|planner| SerializedEGraph::of(planner.saturated())))
}

impl SerializedEGraph {
    fn of(Saturated { encoded, space, .. }: &Saturated) -> Self {
        let (graph, program) = (&encoded.graph, encoded.program());
        let name = |class: &egg::Id| match graph[*class].data {
            Facts::Logical(_) => format!("stream-{}", graph.find(*class)),
            Facts::Located(..) => format!("site-{}", graph.find(*class)),
        };
        let roots = space.roots.iter().filter_map(|root| located_class(encoded, &space.sites[*root]));
        let mut serialized = Self { root_eclasses: roots.map(|root| name(&root)).collect(), ..Self::default() };
        let rules: BTreeMap<_, _> = encoded.implementations().collect();
        let at = |id| place(program, &graph.analysis.payloads.place(id));
        for class in graph.classes() {
            let r#type = match &class.data {
                Facts::Logical(facts) => facts.inferred.to_string(),
                Facts::Located(id, _) => at(*id),
            };
            let nodes = class.nodes.iter().map(|node| {
                let op = match (node.head, encoded.logical(node)) {
                    (_, Some(logical)) => label(program, logical),
                    (Head::At(id), _) => format!("at {}", at(id)),
                    _ => rules[node].to_string(),
                };
                (op, node.children.iter().map(name).collect())
            });
            serialized.add_class(name(&class.id), r#type, nodes);
        }
        serialized
    }

    /// Adds a class, given the label and the operand classes of each node.
    fn add_class(&mut self, class: String, r#type: String, nodes: impl Iterator<Item = (String, Vec<String>)>) {
        for (number, (op, operands)) in nodes.enumerate() {
            let children = operands.into_iter().map(|class| class + ".0").collect();
            self.nodes.insert(format!("{class}.{number}"), Node { op, children, eclass: class.clone(), cost: 1.0 });
        }
        self.class_data.insert(class, ClassData { r#type });
    }
}

fn label(program: &Program, logical: &Logical) -> String {
    let call =
        |op: &Op| format!("{}({})", op.name(), op.closures().iter().map(|it| it.text()).collect::<Vec<_>>().join(", "));
    match logical {
        Logical::Stateless(stages) => stages.iter().map(call).collect::<Vec<_>>().join("."),
        Logical::Keyed(op) | Logical::Whole(op) | Logical::InTick(op) | Logical::Scan { op, .. } => call(op),
        Logical::Hop { kind, to, .. } => {
            format!("{}({})", format!("{kind:?}").to_lowercase(), program.location(*to).name)
        }
        Logical::Source { origin, op } if origin.index() >= program.operators.len() => format!("added {}", call(op)),
        Logical::ArrivalOrder { .. } => call(&Op::ArrivalOrder),
        Logical::Union => "union".into(),
        Logical::Forget => "forget order".into(),
        Logical::Region { tick, .. } => format!("tick {}", program.tick(*tick).name),
        Logical::Trigger { batch } => format!("trigger of {}", suki_ir::view::call(program, *batch)),
        Logical::Source { origin, .. }
        | Logical::Variable { origin }
        | Logical::Deal { origin, .. }
        | Logical::Effect { origin, .. }
        | Logical::Sink { origin, .. }
        | Logical::Project { output: origin }
        | Logical::Argument { batch: origin }
        | Logical::Deferred { defer: origin } => suki_ir::view::call(program, *origin),
    }
}

fn place(program: &Program, place: &Place) -> String {
    let name = |at: LocationId| &program.location(at).name;
    let role = match place.role {
        Role::Root(at) => name(at).clone(),
        Role::Solo(at, number) => format!("helper {number} of {}", name(at)),
        Role::Split(at, number) => format!("partitioned helper {number} of {}", name(at)),
    };
    match &place.distribution {
        Distribution::One | Distribution::Any => role,
        Distribution::Hash(key) => format!("{role}, by {key}"),
        Distribution::Replicated => format!("{role}, replicated"),
    }
}
