//! Stratification: groups mutually recursive relations, and orders the groups so that each comes after those that it reads.

use super::clause::{Clause, Goal};
use crate::syntax::{Direction, Fault, Program, fault};
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{Dfs, Walker};
use std::collections::BTreeSet;

/// A strongly connected component of the dependency graph.
pub struct Stratum {
    /// The positions of its relations in the program.
    pub relations: Vec<usize>,
    /// Whether a rule reads one of them to derive one of them.
    pub is_recursive: bool,
    /// Those of its relations that are outputs, or that another stratum reads for an output.
    pub exported: Vec<usize>,
}

/// Returns the strata in dependency order.
///
/// # Errors
/// Fails if a relation depends on itself through negation or an aggregate.
pub fn strata(program: &Program, clauses: &[Clause]) -> Result<Vec<Stratum>, Fault> {
    let count = program.relations.len();
    let mut graph = DiGraph::<(), ()>::new();
    let nodes = Vec::from_iter((0..count).map(|_| graph.add_node(())));
    for clause in clauses {
        let read = clause.body.iter().flat_map(Goal::relations);
        graph.extend_with_edges(read.map(|(relation, _)| (nodes[clause.relation], nodes[relation])));
    }
    let reads = |reader: usize, relation: usize| graph.contains_edge(nodes[reader], nodes[relation]);
    let closure = |start: usize| Dfs::new(&graph, nodes[start]).iter(&graph).map(NodeIndex::index).collect();
    let reached: Vec<BTreeSet<usize>> = (0..count).map(closure).collect();
    for clause in clauses {
        for (read, construct) in clause.body.iter().flat_map(Goal::relations) {
            let Some(construct) = construct.filter(|_| reached[read].contains(&clause.relation)) else { continue };
            let [head, other] = [clause.relation, read].map(|at| &program.relations[at].name);
            let cycle = if head == other { "itself".into() } else { format!("`{other}`, which depends on `{head}`,") };
            return fault(
                clause.line,
                format!("the program is not stratifiable: `{head}` reads {cycle} through {construct}"),
            );
        }
    }
    let outputs = program.ports.iter().filter(|port| port.direction != Direction::Input);
    let outputs = outputs.map(|port| program.relation(&port.relation, port.line)).collect::<Result<Vec<_>, _>>()?;
    let needed: BTreeSet<usize> = outputs.iter().flat_map(|output| &reached[*output]).copied().collect();
    let stratum = |first: usize| {
        let relations: Vec<usize> = reached[first].iter().copied().filter(|at| reached[*at].contains(&first)).collect();
        let is_recursive = relations.len() > 1 || reads(first, first);
        let is_exported = |at: &usize| {
            outputs.contains(at) || needed.iter().any(|reader| !relations.contains(reader) && reads(*reader, *at))
        };
        let exported = (relations[0] == first).then(|| relations.iter().copied().filter(is_exported).collect())?;
        Some(Stratum { relations, is_recursive, exported })
    };
    let mut strata: Vec<Stratum> = (0..count).filter_map(stratum).collect();
    // A stratum reaches more relations than any that it reads.
    strata.sort_by_key(|stratum| reached[stratum.relations[0]].len());
    Ok(strata)
}
