//! Edits that give up an order: that of the results of a `scan`, of a channel or an output, or of each sender's requests.

use super::Restatement;
use crate::report::edits::{Edit, copies, edits};
use crate::report::suggestion::{statement, unordered_promise};
use suki_driver::reliance::Reliance;
use suki_ir::delivery::Delivery;
use suki_ir::{Fact, Kind, LocationKind, Op, OperatorId, Order, Program, Shape, SourceFile, Sources, Stream};
use suki_optimizer::alternatives::Change;
use suki_rewrites::analyses::order_key;

/// Lists the edits for each place of `program`, the weakest first. `partitionable` has the same operators, and shows their keys.
///
/// The results of scans come last, because one edit there gives up the order for all of their readers.
pub(super) fn all(
    (program, streams, reliance): (&Program, &[Stream], &Reliance<'_>),
    partitionable: &Program,
    sources: &Sources,
) -> Vec<Vec<Restatement>> {
    let keyed_streams = suki_ir::infer(partitionable).0;
    let (delivery, readers) = (Delivery::of(program, streams), program.consumers());
    let is_sequence = |it: &Stream| it.order == Order::Total && it.shape == Shape::Collection && it.group().is_none();
    let is_needless =
        |id, key: &[Vec<String>]| copies(program, sources, id).all(|copy| reliance.order_into(copy, key).is_none());
    let place = |id: OperatorId| {
        let (op, input) = (&program.operator(id).op, *program.operator(id).inputs.first()?);
        let (stream, place) = (&streams[input.index()], Place { program, sources, id });
        let is_sequence = is_sequence(stream);
        let is_read =
            || readers[id.index()].iter().any(|reader| matches!(program.operator(*reader).op, Op::Scan { .. }));
        let sent = match op {
            Op::ArrivalOrder if stream.shape == Shape::Collection && delivery.by_sender[input.index()] && is_read() => {
                let words = format!("`{}` may handle the elements of one sender in any order", statement(program, id));
                return Some(Vec::from_iter(
                    place.restatement("unordered()", "", words).filter(|_| is_needless(id, &[])),
                ));
            }
            Op::Output { port, .. } if is_sequence && program.shows_order(op) => format!("the elements of {port:?}"),
            _ if is_sequence
                && op.kind() == Kind::Hop
                && program.location(stream.at).kind != LocationKind::External =>
            {
                format!("the elements for `{}`", program.location(op.target()?).name)
            }
            _ => return None,
        };
        // A receiver that needs an order chooses one.
        let after = if needs_order(program, &readers, id) { ".arrival_order()" } else { "" };
        let fields = order_key(partitionable, &keyed_streams, id);
        let by_key = (!fields.is_empty() && is_needless(id, &fields)).then(|| {
            let names = Vec::from_iter(fields.iter().map(|path| format!("`{}`", name(path))));
            let words = format!("{sent} need their order only for equal {}", names.join(" and "));
            place.restatement(&format!("ordered_by({})", closure(&fields)), after, words)
        });
        let unordered = place.restatement("unordered()", after, format!("{sent} may arrive in any order"));
        Some(Vec::from_iter(by_key.flatten().into_iter().chain(unordered.filter(|_| is_needless(id, &[])))))
    };
    let results = |id: OperatorId| {
        let is_read = readers[id.index()].iter().any(|reader| program.operator(*reader).op != Op::Unordered);
        let is_candidate =
            matches!(program.operator(id).op, Op::Scan { .. }) && is_sequence(&streams[id.index()]) && is_read;
        (is_candidate && copies(program, sources, id).all(|copy| reliance.order_of(copy).is_none())).then_some(())?;
        let has_selectivity = program.operator(id).facts.iter().any(|fact| matches!(fact, Fact::Selectivity(_)));
        let edits = edits(program, sources, &Change::Unordered { operator: id }, has_selectivity)?;
        let words = format!("in `{}`, {}", statement(program, id), unordered_promise(program, id));
        Some(vec![Restatement { edits, how: "`unordered`".into(), words }])
    };
    let is_editable = |id: &OperatorId| {
        Place { program, sources, id: *id }.text().is_some() && copies(program, sources, *id).next() == Some(*id)
    };
    let editable = Vec::from_iter(program.operator_ids().filter(is_editable));
    editable.iter().copied().filter_map(place).chain(editable.iter().copied().filter_map(results)).collect()
}

/// Returns whether some operator depends on the order of `stream`.
fn needs_order(program: &Program, readers: &[Vec<OperatorId>], stream: OperatorId) -> bool {
    let mut without = program.clone();
    let discarded = OperatorId::new(without.operators.len());
    for reader in &readers[stream.index()] {
        without.operators[reader.index()].inputs.iter_mut().filter(|it| **it == stream).for_each(|it| *it = discarded);
    }
    without.operators.push(suki_ir::Operator::new(Op::Unordered, vec![stream]));
    suki_ir::infer(&without).1.iter().any(suki_ir::Diagnostic::is_error)
}

/// Returns the last field of a path if it has a name, and else the whole path.
fn name(path: &[String]) -> String {
    path.last().filter(|last| last.parse::<usize>().is_err()).cloned().unwrap_or_else(|| field(path))
}

fn field(path: &[String]) -> String {
    std::iter::once("x").chain(path.iter().map(String::as_str)).collect::<Vec<_>>().join(".")
}

/// Returns the closure that copies `fields`.
fn closure(fields: &[Vec<String>]) -> String {
    let copies = Vec::from_iter(fields.iter().map(|path| format!("{}.clone()", field(path)))).join(", ");
    if fields.len() == 1 { format!("|x| {copies}") } else { format!("|x| ({copies})") }
}

/// An operator in the text.
struct Place<'a> {
    program: &'a Program,
    sources: &'a Sources,
    id: OperatorId,
}

impl Place<'_> {
    /// Returns the file, the start and the text of the operator, unless it belongs to the library or to an abbreviation.
    fn text(&self) -> Option<(&SourceFile, usize, &str)> {
        let operator = self.program.operator(self.id);
        let (file, span) = self.sources.locate(operator.span)?;
        let text = file.text.get(span.start as usize..span.end as usize)?;
        let name = if suki_ir::is_enumerate(&operator.op) { "enumerate" } else { operator.op.name() };
        text.starts_with(name).then_some((file, span.start as usize, text))
    }

    /// Returns the edit that applies the operator `before` to the input of this one, and appends `after` to its result.
    fn restatement(&self, before: &str, after: &str, words: String) -> Option<Restatement> {
        let operator = self.program.operator(self.id);
        let (file, start, text) = self.text()?;
        let insert = |at: usize, text: String| Edit { file: file.name.clone(), bytes: at..at, text };
        let mut edits = vec![match operator.op.kind() {
            Kind::Sink => {
                let arguments = text.strip_suffix(')')?.trim_end().trim_end_matches(',');
                insert(start + arguments.len(), format!(".{before}"))
            }
            _ => insert(start, format!("{before}.")),
        }];
        edits.extend((!after.is_empty()).then(|| insert(start + text.len(), after.into())));
        Some(Restatement { edits, how: format!("`{}`", before.split('(').next()?), words })
    }
}
