//! Replaces each `quorum` and `join` that has a watermark by a `scan`, which then gets a state and a watermark for each shard.

use super::code::{Parts, item, quoted, spelled};
use super::{Editor, unsupported, wrong};
use crate::check::{Vocabulary, infer_whole, unordered_watermarks};
use crate::reach::reached;
use crate::text::Fragment;
use crate::{Diagnostic, Fact, Kind, Op, OperatorId, Order, Program, Retries, Stream};

/// The state of such a `scan`: the watermark, and an entry for each position and key.
const STATE: &str = "&mut (Option<P>, std::collections::BTreeMap<(P, K), V>)";
const INIT: &str = "|| (None, std::collections::BTreeMap::new())";

fn functions() -> [String; 2] {
    [
        format!(
            "fn suki_free<P: Ord, K: Ord, V>((low, entries): {STATE}, watermark: Option<P>) {{
                *low = low.take().max(watermark);
                while entries.first_key_value().is_some_and(|((position, _), _)| Some(position) < low.as_ref()) {{
                    entries.pop_first();
                }}
            }}"
        ),
        format!(
            "fn suki_entry<P: Ord, K: Ord, V: Default>((low, entries): {STATE}, position: P, key: K) -> Option<&mut V> {{
                if Some(&position) < low.as_ref() {{ None }} else {{ Some(entries.entry((position, key)).or_default()) }}
            }}"
        ),
    ]
}

/// Replaces the operators, and returns those whose results are all different.
pub(super) fn replace(program: &mut Program) -> Result<Vec<OperatorId>, Diagnostic> {
    let (streams, vocabulary, mut distinct) = (infer_whole(program).0, Vocabulary::of(program), Vec::new());
    let mut editor = Editor::new(program.clone());
    for (id, operator) in program.operator_ids().zip(&program.operators) {
        let (Op::Quorum { until: Some(position), .. } | Op::Join { until: Some(position) }) = &operator.op else {
            continue;
        };
        check_watermark(program, &streams, id)?;
        if operator.inputs.iter().any(|input| streams[input.index()].retries == Retries::AtLeastOnce) {
            return Err(unsupported("`until` on a stream with retries", operator.span));
        }
        editor.begin(operator);
        let entry =
            format!("suki_entry(suki_state, {}, Clone::clone(&suki_key))", Parts::of(position).applied("&suki_key"));
        let step = match &operator.op {
            Op::Quorum { key, members, .. } => {
                distinct.push(id);
                count_votes(&Parts::of(key).applied("&suki_vote"), &entry, *members)
            }
            _ => match_pairs(&entry),
        };
        // An event is a tuple with an `Option` for each input.
        let types =
            operator.inputs.iter().map(|it| format!("Option<{}>", spelled(&vocabulary, &streams[it.index()].element)));
        let event = quoted(&format!("({})", Vec::from_iter(types).join(", ")), Fragment::Type, operator.span)?;
        let mut events = None;
        for (at, input) in operator.inputs.iter().enumerate() {
            let parts = (0..operator.inputs.len()).map(|it| if it == at { "Some(suki_value)" } else { "None" });
            let wrap = editor.map(&format!("|suki_value| -> {event} {{ ({}) }}", Vec::from_iter(parts).join(", ")))?;
            let wrapped = editor.push(wrap, vec![*input]);
            events = Some(events.map_or(wrapped, |earlier| editor.push(Op::Union, vec![earlier, wrapped])));
        }
        let result = spelled(&vocabulary, &streams[id.index()].element);
        let step = editor.closure(&step.replace("suki_out|", &format!("suki_out: &mut Vec<{result}>|")))?;
        let ops = [Op::ArrivalOrder, Op::Scan { init: editor.closure(INIT)?, step }];
        editor.chain(events.expect("it has inputs"), ops);
        editor.finish(id);
        // Each pair consumes an element of both sides.
        if matches!(operator.op, Op::Join { .. }) && operator.facts.is_empty() {
            editor.program.operators[id.index()].facts.push(Fact::Selectivity(0.5));
        }
    }
    if editor.program.operators.len() > program.operators.len() {
        for function in functions() {
            editor.program.items.push(item(&function, editor.span)?);
        }
    }
    *program = editor.program;
    Ok(distinct)
}

fn count_votes(key: &str, entry: &str, members: u32) -> String {
    format!(
        "|suki_state, (suki_vote, suki_watermark), suki_out| {{
            suki_free(suki_state, suki_watermark);
            if let Some((suki_member, suki_vote)) = suki_vote {{
                let suki_key = {key};
                if let Some(suki_voters) = {entry} {{
                    if std::collections::BTreeSet::insert(suki_voters, suki_member) && suki_voters.len() == {members} {{
                        suki_out.push(suki_key);
                    }}
                }}
            }}
        }}"
    )
}

fn match_pairs(entry: &str) -> String {
    let side = |own: &str, other: &str, pair: &str| {
        format!(
            "if let Some((suki_key, suki_own)) = suki_{own} {{
                let suki_sides: Option<&mut (Vec<_>, Vec<_>)> = {entry};
                if let Some((suki_lefts, suki_rights)) = suki_sides {{
                    for suki_other in suki_{other}s.iter() {{ suki_out.push((Clone::clone(&suki_key), {pair})); }}
                    suki_{own}s.push(suki_own);
                }}
            }}"
        )
    };
    let left = side("left", "right", "(Clone::clone(&suki_own), Clone::clone(suki_other))");
    let right = side("right", "left", "(Clone::clone(suki_other), Clone::clone(&suki_own))");
    format!(
        "|suki_state, (suki_left, suki_right, suki_watermark), suki_out| {{ suki_free(suki_state, suki_watermark); {left} {right} }}"
    )
}

/// Refuses every watermark whose order relative to its data may matter, because a `union` does not keep that order.
///
/// Two forms remain: a watermark that is unrelated to the data, and one that `in_order` computes from the results of unordered data.
fn check_watermark(program: &Program, streams: &[Stream], id: OperatorId) -> Result<(), Diagnostic> {
    let (watermark, data) = program.operator(id).inputs.split_last().expect("it has a watermark");
    let inputs_unless = |id: OperatorId, ends: bool| program.operator(id).inputs.iter().copied().filter(move |_| !ends);
    let of_watermark = reached([*watermark], |it| inputs_unless(it, it == id));
    let of_data = reached(data.iter().copied(), |it| inputs_unless(it, program.operator(it).op.kind() == Kind::Hop));
    let (message, help) = if !of_watermark.is_disjoint(&of_data) {
        ("the watermark and the data of `until` cannot come from one stream", "keep this state in a `scan`")
    } else if unordered_watermarks(program).contains(&id) {
        (
            "the results of `until` must pass `in_order` before they become a watermark",
            "number them, and add `in_order`",
        )
    } else if of_watermark.contains(&id) && data.iter().any(|it| streams[it.index()].order != Order::None) {
        (
            "the data of an `until` that computes its own watermark cannot have an order",
            "add `.unordered()` to the data",
        )
    } else {
        return Ok(());
    };
    Err(wrong(program.operator(id).span, format!("with shards, {message}")).help(help))
}
