//! Edits that give up an order: that of the results of a `scan`, of a channel or an output, of each sender's requests, or of the
//! inputs of an `interleave`.

use super::Restatement;
use crate::report::edits::{Edit, copies, edits};
use crate::report::words::{statement, unordered_promise};
use suki_driver::alternatives::Change;
use suki_driver::reliance::{Interleave, Reliance};
use suki_ir::delivery::Delivery;
use suki_ir::{Fact, Kind, LocationKind, Op, OperatorId, Order, Program, Shape, SourceFile, Sources, Stream};
use suki_rewrites::analyses::{order_key, order_keys};

/// Lists the edits for each place of `program`, the weakest first. `partitionable` has the same operators, and shows their keys.
///
/// The results of scans come last, because one edit there gives up the order for all of their readers. An `interleave` follows the
/// channels whose edits it needs.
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
    let interleaves = reliance.interleaves();
    // Returns the closure and the name of a key whose order is all that the program uses of the input of `id`.
    let key = |id: OperatorId| {
        let (operator, fields) = (program.operator(id), order_key(partitionable, &keyed_streams, id));
        if !fields.is_empty() && is_needless(id, &fields) {
            let names = Vec::from_iter(fields.iter().map(|path| format!("`{}`", name(path))));
            return Some((closure(&fields), names.join(" and ")));
        }
        (operator.op.kind() == Kind::Hop).then_some(())?;
        let keys =
            order_keys((partitionable, &keyed_streams), id, &|path| reliance.table_key(operator.inputs[0], path));
        let is_interleaved = interleaves.iter().any(|it| it.channels.contains(&id));
        let useful =
            keys.into_iter().filter(|it| (it.fixes_partition || is_interleaved) && is_needless(id, &it.fields));
        let key = useful.min_by_key(|it| !it.fixes_partition)?;
        let name = key.fields.iter().find_map(|path| last_name(path));
        Some((key.closure, name.map_or("keys".into(), |name| format!("`{name}`"))))
    };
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
        let by_key = key(id).map(|(closure, names)| {
            let words = format!("{sent} need their order only for equal {names}");
            place.restatement(&format!("ordered_by({closure})"), after, words)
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
        Some(vec![Restatement { edits, how: "`unordered`".into(), words, needs: Vec::new() }])
    };
    let is_editable = |id: &OperatorId| {
        Place { program, sources, id: *id }.text().is_some() && copies(program, sources, *id).next() == Some(*id)
    };
    let editable = Vec::from_iter(program.operator_ids().filter(is_editable));
    let places = Vec::from_iter(editable.iter().filter_map(|id| Some((*id, place(*id)?))));
    let unions = Vec::from_iter(interleaves.iter().filter_map(|interleave| {
        // The order of a key passes a `union`, but not an `arrival_order` before it.
        let by_key = |channel: &OperatorId| {
            let (_, all) = places.iter().find(|(id, _)| id == channel && !needs_order(program, &readers, *id))?;
            Some(all.first()?.edits.clone())
        };
        let needs = interleave.channels.iter().map(by_key).collect::<Option<Vec<_>>>()?;
        Some(vec![as_union(program, sources, interleave, needs.concat())?])
    }));
    places.into_iter().map(|(_, all)| all).chain(unions).chain(editable.iter().copied().filter_map(results)).collect()
}

/// Returns the edit that replaces a chain of `interleave` by `union` and one `arrival_order`.
fn as_union(program: &Program, sources: &Sources, chain: &Interleave, needs: Vec<Edit>) -> Option<Restatement> {
    const WRITTEN: &str = "interleave";
    let mut edits = Vec::new();
    for union in &chain.unions {
        let (file, span) = sources.locate(program.operator(*union).span)?;
        let (start, end) = (span.start as usize, span.end as usize);
        (file.text.get(start..end)?.starts_with(WRITTEN) && copies(program, sources, *union).count() == 1)
            .then_some(())?;
        let edit = |bytes, text: &str| Edit { file: file.name.clone(), bytes, text: text.into() };
        edits.extend(edits.is_empty().then(|| edit(end..end, ".arrival_order()")));
        edits.push(edit(start..start + WRITTEN.len(), "union"));
    }
    let given_up = if chain.has_requests { "the requests of one client" } else { "elements with different keys" };
    let words = format!("`{}` may handle {given_up} in any order", statement(program, *chain.unions.first()?));
    Some(Restatement { edits, how: "`union`".into(), words, needs })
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
    last_name(path).map_or_else(|| field(path), String::from)
}

fn last_name(path: &[String]) -> Option<&str> {
    path.last()?.rsplit('.').next().filter(|last| last.parse::<usize>().is_err())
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
        Some(Restatement { edits, how: format!("`{}`", before.split('(').next()?), words, needs: Vec::new() })
    }
}
