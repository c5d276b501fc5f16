//! Edits that give up an order: that of the results which a `scan` sends, or that of each sender's requests.

use super::Restatement;
use crate::report::edits::Edit;
use crate::report::statement;
use suki_ir::delivery::Delivery;
use suki_ir::{Kind, LocationKind, Op, OperatorId, Order, Program, Shape, Sources};
use suki_rewrites::analyses::order_key;

/// Lists the edits for each place of `program`, the weakest first. `partitionable` has the same operators, and shows their keys.
pub(super) fn all(program: &Program, partitionable: &Program, sources: &Sources) -> Vec<Vec<Restatement>> {
    let (streams, keyed_streams) = (suki_ir::infer(program).0, suki_ir::infer(partitionable).0);
    let (delivery, readers) = (Delivery::of(program, &streams), program.consumers());
    let place = |id: OperatorId| {
        let (op, input) = (&program.operator(id).op, *program.operator(id).inputs.first()?);
        let (stream, place) = (&streams[input.index()], Place { program, sources, id });
        let is_sequence = stream.order == Order::Total && stream.shape == Shape::Collection && stream.group().is_none();
        let is_read =
            || readers[id.index()].iter().any(|reader| matches!(program.operator(*reader).op, Op::Scan { .. }));
        let sent = match op {
            Op::ArrivalOrder if stream.shape == Shape::Collection && delivery.by_sender[input.index()] && is_read() => {
                let words = format!("`{}` may handle the elements of one sender in any order", statement(program, id));
                return Some(Vec::from_iter(place.restatement("unordered()", "", words)));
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
        let by_key = (!fields.is_empty()).then(|| {
            let names = Vec::from_iter(fields.iter().map(|path| format!("`{}`", name(path))));
            let words = format!("{sent} need their order only for equal {}", names.join(" and "));
            place.restatement(&format!("ordered_by({})", closure(&fields)), after, words)
        });
        let unordered = place.restatement("unordered()", after, format!("{sent} may arrive in any order"));
        Some(Vec::from_iter(by_key.flatten().into_iter().chain(unordered)))
    };
    program.operator_ids().filter_map(place).collect()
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
    /// Returns the edit that applies the operator `before` to the input of this one, and appends `after` to its result.
    fn restatement(&self, before: &str, after: &str, words: String) -> Option<Restatement> {
        let operator = self.program.operator(self.id);
        let (file, span) = self.sources.locate(operator.span)?;
        let (start, end) = (span.start as usize, span.end as usize);
        let text = file.text.get(start..end).filter(|text| text.starts_with(operator.op.name()))?;
        let insert = |at: usize, text: String| Edit { file: file.name.clone(), bytes: at..at, text };
        let mut edits = vec![match operator.op.kind() {
            Kind::Sink => {
                let arguments = text.strip_suffix(')')?.trim_end().trim_end_matches(',');
                insert(start + arguments.len(), format!(".{before}"))
            }
            _ => insert(start, format!("{before}.")),
        }];
        edits.extend((!after.is_empty()).then(|| insert(end, after.into())));
        Some(Restatement { edits, how: format!("`{}`", before.split('(').next()?), words })
    }
}
