//! Whether the type of a stream depends on its readers.
//!
//! rustc infers the types of all closures of a program together. In `map(|text| text.parse().unwrap_or(0))`, a later operator
//! decides what is parsed. A rewrite that moves, merges or drops either operator can therefore change what the other computes.
//! Forward inference finds the streams to which that cannot happen: their types contain no inference variable.

use super::Vocabulary;
use super::element::{Pass, forward};
use super::graph::Graph;
use super::memo::Memo;
use super::place;
use crate::{OperatorId, Program, Ty};

/// The origin of an operator's result type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Closedness {
    /// The type follows from the operator's closures and the types of its inputs.
    #[default]
    Closed,
    /// The type follows only with the operator's `let` annotation, which a plan must keep.
    Annotated,
    /// The type is unknown, or readers of the stream may decide it.
    Open,
}

/// Classifies each operator of a program without errors.
pub fn closedness(program: &Program, vocabulary: &Vocabulary, memo: &mut Memo) -> Vec<Closedness> {
    let graph = Graph::of(program);
    let places = place::places(&graph);
    let broken = vec![false; places.len()];
    let mut pass = Pass::new(&graph, vocabulary, memo, &places, &broken);
    let (types, _) = forward(&mut pass, &|_| true);
    let is_annotated = |id: OperatorId| program.operator(id).annotation.is_some();
    let mut needs_annotation: Vec<bool> =
        program.operator_ids().map(|id| is_annotated(id) && !is_determined(&pass.result(&types, id))).collect();
    // On a cycle, the type of an operator's input may come from the operator's own annotation.
    if program.operator_ids().any(|id| is_annotated(id) && !needs_annotation[id.index()]) {
        let (bare, _) = forward(&mut pass, &|id| needs_annotation[id.index()]);
        for id in program.operator_ids().filter(|id| is_annotated(*id)) {
            needs_annotation[id.index()] |= !is_determined(&bare[id.index()]);
        }
    }
    let classify = |(ty, needs_annotation)| match (is_determined(ty), needs_annotation) {
        (false, _) => Closedness::Open,
        (true, true) => Closedness::Annotated,
        (true, false) => Closedness::Closed,
    };
    types.iter().zip(needs_annotation).map(classify).collect()
}

/// Returns whether all of a type is known. Unlike [`Ty::has_unknown`], this includes the cluster of a `MemberId`.
pub fn is_determined(ty: &Ty) -> bool {
    match ty {
        Ty::Unknown => false,
        Ty::Tuple(items) | Ty::Path(_, items) => items.iter().all(is_determined),
        Ty::Array(item, _) | Ty::Ref(item) => is_determined(item),
    }
}

#[cfg(test)]
mod tests {
    use super::Closedness::{Annotated, Closed, Open};
    use super::*;

    /// Classifies the stream `y` of the statements, which may read `x`, a stream of `(ClientId, String)`.
    #[track_caller]
    fn check(statements: &str, expect: Closedness) {
        let text = format!("process p; external c; let x = c.input::<String>(\"in\").send(p); {statements}");
        let program = crate::text::tests::sound(&text);
        let found = closedness(&program, &Vocabulary::of(&program), &mut Memo::default());
        let y = program.operators.iter().position(|operator| operator.name.as_deref() == Some("y")).expect("a `y`");
        assert_eq!(found[y], expect);
    }

    #[test]
    fn inferred_results_are_open() {
        check("let y = x.map(|(_, text)| text.parse().unwrap_or(0));", Open);
        check("let y = x.map(|(_, text)| text.bytes().collect());", Open);
        check("let y = x.map(|(client, _)| (client, 3));", Open);
        check("let y = x.map(|(_, text)| (MemberId::new(0), text));", Open);
        check("let y: Vec<_> = x.map(|_| Vec::new());", Open);
        check("let y = x.map(|_| 3); let z: u64 = y.filter(|n| *n > 1);", Open);
    }

    #[test]
    fn stated_results_are_closed() {
        check("let y = x.map(|(_, text)| text.parse::<u8>().unwrap_or(0));", Closed);
        check("let y = x.map(|(_, text)| text.len() + 3);", Closed);
        check("let y = x.map(|_| -> u8 { 3 });", Closed);
        check("let y: usize = x.map(|(_, text)| text.len());", Closed);
    }

    #[test]
    fn an_annotation_that_decides_the_type_is_needed() {
        check("let y: u8 = x.map(|_| 3);", Annotated);
        check("let y: u8 = x.map(|_| 3).union(y.send(p)).filter(|n| *n > 1);", Annotated);
    }
}
