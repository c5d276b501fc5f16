//! Files whose rows the partitions of a helper parse or format. A plan marks their connectors with `#[split]`.
//!
//! Only the root process opens such a file.
//!
//! - `helper.read_from(#[split] ..)` yields each row at one partition. A `window` behind it has one watermark for all partitions,
//!   which follows the order of the file, and `late().gather(root)` keeps that order.
//! - `x.gather(root).write_to(#[split] ..)` formats rows before the `gather`. If `x` is an `exchange` from the root process, the file
//!   has the order of the stream before that `exchange`.

use super::{entered, is_finite};
use crate::connectors::{LINES, constructor};
use crate::{Closure, Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream, TickKind};
use std::collections::BTreeSet;

/// The name of the attribute.
pub(crate) const ATTRIBUTE: &str = "split";
/// The attribute in the canonical text of a connector.
pub(crate) const MARK: &str = "#[split] ";

/// Returns whether an operator has a connector with `#[split]`.
pub fn is_marked(op: &Op) -> bool {
    op.closures().iter().any(|closure| closure.has_attribute(ATTRIBUTE))
}

/// Returns a `read_from` or `write_to` with or without `#[split]`. Other operators stay as they are.
pub fn with_mark(op: &Op, is_split: bool) -> Op {
    let mut changed = op.clone();
    if let Op::Read { source: connector, .. } | Op::Write(connector) = &mut changed
        && is_marked(op) != is_split
    {
        let text = if is_split { [MARK, connector.text()].concat() } else { connector.text().replacen(MARK, "", 1) };
        *connector = Closure::from_canonical(text, connector.span());
    }
    changed
}

/// Returns the operator at another location, if it is a `read_from` or a `number()`. Other operators follow their inputs.
pub fn relocated(mut op: Op, to: LocationId) -> Op {
    if let Op::Read { at, .. } | Op::Number { at, .. } = &mut op {
        *at = to;
    }
    op
}

/// Returns the operators that handle the rows of a file outside epochs, from `read` up to its entries and their `late()`.
///
/// Returns `None` unless partitions can run all of them: the program is finite, the file is text, and its rows reach `whole` or
/// `windows` through stateless operators with one input. Late elements must enter no epoch, because that could not pace the file.
pub fn feed(program: &Program, readers: &[Vec<OperatorId>], read: OperatorId) -> Option<Vec<OperatorId>> {
    let op @ Op::Read { at, .. } = &program.operator(read).op else { return None };
    let root = program.location(program.root_of(*at));
    let is_text = matches!(constructor(op), Some("csv" | "json_lines" | LINES));
    let (mut found, mut open, mut late) = (vec![read], readers[read.index()].clone(), Vec::new());
    while let Some(id) = open.pop() {
        let (operator, next) = (program.operator(id), readers[id.index()].iter().copied());
        match entered(&operator.op).map(|scope| program.tick_kind(scope)) {
            Some(TickKind::Whole | TickKind::Windows { .. }) => {
                late.extend(next.filter(|reader| program.operator(*reader).op == Op::Late));
            }
            None if operator.op.kind() == Kind::Stateless && operator.inputs.len() == 1 => open.extend(next),
            _ => return None,
        }
        found.push(id);
    }
    found.extend(&late);
    let mut behind = BTreeSet::new();
    while let Some(id) = late.pop() {
        late.extend(readers[id.index()].iter().filter(|reader| behind.insert(**reader)));
    }
    let is_paced = behind.iter().all(|id| entered(&program.operator(*id).op).is_none());
    let is_plain = root.kind == LocationKind::Process && !root.wishes.lazy;
    (is_text && is_paced && is_plain && is_finite(program, &[])).then_some(found)
}

/// Returns the `read_from` with `#[split]` whose [`feed`] contains `id`.
pub fn source(program: &Program, id: OperatorId) -> Option<OperatorId> {
    let operator = |id: OperatorId| program.operators.get(id.index());
    let input = |id: OperatorId| operator(id)?.inputs.first().copied();
    let mut at = if operator(id)?.op == Op::Late { input(id)? } else { id };
    if entered(&operator(at)?.op).is_some() {
        at = input(at)?;
    }
    let before =
        |id: &OperatorId| input(*id).filter(|_| operator(*id).is_some_and(|it| it.op.kind() == Kind::Stateless));
    let first = std::iter::successors(Some(at), before).take(program.operators.len()).last()?;
    operator(first).filter(|it| matches!(it.op, Op::Read { .. }) && is_marked(&it.op)).map(|_| first)
}

/// Returns the `exchange` whose order a `write_to` with `#[split]` restores, if it has one.
pub fn ordering_exchange(program: &Program, streams: &[Stream], write: OperatorId) -> Option<OperatorId> {
    let input = |id: OperatorId| program.operator(id).inputs.first().copied();
    let exchange = input(input(write).filter(|_| is_marked(&program.operator(write).op))?)?;
    let is_from_writer = streams[input(exchange)?.index()].at == streams[write.index()].at;
    (matches!(program.operator(exchange).op, Op::Exchange { .. }) && is_from_writer).then_some(exchange)
}

/// Returns whether an operator with `#[split]` has one of the two forms of this module.
pub(crate) fn is_valid(program: &Program, readers: &[Vec<OperatorId>], id: OperatorId) -> bool {
    let op = |id: &OperatorId| &program.operator(*id).op;
    match (op(&id), &program.operator(id).inputs[..]) {
        (Op::Read { at, .. }, _) if at.index() < program.locations.len() && program.root_of(*at) != *at => {
            let gather = Op::Gather { to: program.root_of(*at) };
            let is_gathered = |id: &OperatorId| readers[id.index()].iter().all(|reader| *op(reader) == gather);
            feed(program, readers, id).is_some_and(|all| all.iter().filter(|id| *op(id) == Op::Late).all(is_gathered))
        }
        (Op::Write(_), [input]) => {
            readers.get(input.index()).is_some_and(|all| *all == [id])
                && matches!(op(input), Op::Gather { .. })
                && readers[id.index()].is_empty()
        }
        _ => false,
    }
}
