//! Replaces each `eqrel` relation by its classes, which union-find computes.
//!
//! The classes are a relation of elements and all representatives that they have ever had. It only grows, so it can be part of a
//! recursive stratum. Two elements are equivalent if they share a representative.

use super::clause::{Clause, Expression, Goal, Node, Pattern};
use crate::syntax::{Direction, Fault, Program, Relation, Type, fault};

/// Adds the relations of classes. Afterwards, only these have `is_equivalence`: their rules and files provide the pairs to merge.
///
/// # Errors
/// Fails if an `eqrel` relation does not have two columns of one type.
pub fn introduce_classes(program: &mut Program, clauses: &mut Vec<Clause>) -> Result<(), Fault> {
    for pairs in 0..program.relations.len() {
        if !std::mem::take(&mut program.relations[pairs].is_equivalence) {
            continue;
        }
        let (relation, classes) = (program.relations[pairs].clone(), program.relations.len());
        let (name, line) = (format!("{} classes", relation.name), relation.line);
        let ty = match relation.columns[..] {
            [(_, one), (_, other)] if one == other => one,
            _ => return fault(line, "an `eqrel` relation needs two columns of one type"),
        };
        for port in
            program.ports.iter_mut().filter(|it| it.relation == relation.name && it.direction == Direction::Input)
        {
            port.parameters.entry("filename".into()).or_insert(format!("{}.facts", relation.name));
            port.relation = name.clone();
        }
        program.relations.push(Relation { name, is_equivalence: true, ..relation });
        clauses.iter_mut().filter(|clause| clause.relation == pairs).for_each(|clause| clause.relation = classes);
        // This clause lists the pairs for outputs, negation and counting, and is evaluated only if one of these exists.
        let head = [0, 1].map(Expression::variable);
        let body = vec![Goal::Positive(Pattern { relation: pairs, columns: head.clone().map(Some).into() })];
        clauses.push(Clause {
            relation: pairs,
            head: head.into(),
            body,
            types: vec![ty; 2],
            names: Default::default(),
            line,
        });
        for clause in clauses.iter_mut() {
            Substitution { pairs, classes, ty }.apply(&mut clause.body, &mut clause.types);
        }
    }
    Ok(())
}

/// Replaces `pairs(a, b)` by `classes(a, root), classes(b, root)`.
struct Substitution {
    pairs: usize,
    classes: usize,
    ty: Type,
}

impl Substitution {
    fn apply(&self, goals: &mut Vec<Goal>, types: &mut Vec<Type>) {
        let mut added = Vec::new();
        for goal in goals.iter_mut() {
            match goal {
                Goal::Positive(pattern) if pattern.relation == self.pairs => {
                    let root = Some(Expression::variable(types.len()));
                    types.push(self.ty);
                    // A constant selects one class, so it comes first.
                    pattern.columns.sort_by_key(|it| it.as_ref().is_none_or(|it| matches!(it.node, Node::Variable)));
                    pattern.relation = self.classes;
                    let second = std::mem::replace(&mut pattern.columns[1], root.clone());
                    added.push(Goal::Positive(Pattern { relation: self.classes, columns: vec![second, root] }));
                }
                // The other aggregates would count a pair once for each shared representative.
                Goal::Group(group) if matches!(group.function, "min" | "max") => self.apply(&mut group.body, types),
                _ => {}
            }
        }
        goals.extend(added);
    }
}

/// Returns the stream of the new rows of a relation of classes, given the `links` to merge.
pub fn classes(links: &str, element: &str) -> String {
    let empty = format!("BTreeMap::<{element}, ({element}, Vec<{element}>)>::new()");
    format!("{links}.sort().scan(|| {empty}, |classes, link, out| unite_classes(classes, link, out))")
}
