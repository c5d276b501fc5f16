//! Types that the text has to say. rustc knows all of them; the optimizer's own inference does not see into functions.

use std::collections::BTreeSet;
use suki_ir::check::{Memo, Vocabulary, infer_by};
use suki_ir::op::Kind;
use suki_ir::{Diagnostic, Program, Quoted, Span};

/// Annotates as few operators as possible, and gives what the checks say of the program. `elements` are all types.
pub(super) fn annotate(program: &mut Program, elements: &[Option<String>]) -> Vec<Diagnostic> {
    let vocabulary = Vocabulary::of(program).open().basic();
    let mut memo = Memo::default();
    let said = said(program);
    loop {
        let (streams, found) = infer_by(program, &vocabulary, &mut memo);
        let is_known = |at: usize| streams.get(at).is_none_or(|stream| !stream.element.has_unknown());
        let is_open =
            |at: &usize| !is_known(*at) && program.operators[*at].annotation.is_none() && elements[*at].is_some();
        let open: Vec<usize> = said.iter().copied().filter(is_open).collect();
        let Some(first) = open.first().copied() else { return found };
        let follows = |at: &usize| program.operators[*at].inputs.iter().any(|input| open.contains(&input.index()));
        // What follows from others may be known once they are; in a cycle each follows from each.
        let mut ready: Vec<usize> = open.iter().copied().filter(|at| !follows(at)).collect();
        if ready.is_empty() {
            ready.push(first);
        }
        for at in ready {
            let text = elements[at].clone().unwrap_or_default();
            program.operators[at].annotation = Some(Quoted::from_canonical(text, Span::NONE));
        }
    }
}

/// The operators whose types matter: those that statements end with, and whatever leaves its place or is kept.
fn said(program: &Program) -> BTreeSet<usize> {
    let mut said = BTreeSet::new();
    for (at, readers) in program.consumers().iter().enumerate() {
        let is_kept = |kind: Kind| !matches!(kind, Kind::Stateless | Kind::Effect | Kind::Boundary | Kind::InTick);
        let leaves = readers.iter().any(|reader| is_kept(program.operator(*reader).op.kind()));
        if (program.operators[at].name.is_some() || leaves || readers.len() > 1) && !readers.is_empty() {
            said.insert(at);
        }
    }
    said
}
