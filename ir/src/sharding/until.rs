//! Replaces each `quorum` and `join` that has a watermark by a `scan`, which then gets a state and a watermark for each shard.
//!
//! That state is the one of the real operator (`suki_runtime::op::sharded`). The step only passes each event on to it.

use super::code::{Parts, item, quoted, spelled};
use super::tagging::statement_name;
use super::{Edition, Editor, old_data, unsupported, wrong};
use crate::check::{Vocabulary, infer_whole, operators_that_free, streams_with_copies, unordered_watermarks};
use crate::reach::reached;
use crate::shards::{FREES_PAIRS, is_freeing_join};
use crate::text::Fragment;
use crate::{Diagnostic, Fact, Kind, Op, OperatorId, Order, Program, Retries, Stream};

const STATES: &str = "suki_runtime::op::sharded";
const REPEAT: &str = "suki_runtime::op::Repeat";

/// Replaces the operators, and returns those whose results are all different.
pub(super) fn replace(program: &mut Program, edition: Edition) -> Result<Vec<OperatorId>, Diagnostic> {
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
        let position = Parts::of(position).applied("&suki_key");
        let (state, step) = match (&operator.op, edition) {
            (Op::Quorum { key, members, .. }, _) => {
                distinct.push(id);
                let key = Parts::of(key).applied("&suki_vote");
                let step = match edition {
                    Edition::Current => count_votes(&key, &position, *members, &repeated_vote(program, id)),
                    Edition::Released => old_data::count_votes(&key, &position, *members),
                };
                ("QuorumUntil", step)
            }
            (_, Edition::Released) => ("JoinUntil", old_data::match_pairs(&position)),
            (_, Edition::Current) => ("JoinUntil", match_pairs(&position, repeats(program, id))),
        };
        let init = match edition {
            Edition::Current => format!("|| {STATES}::{state}::default()"),
            Edition::Released => old_data::INIT.into(),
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
        let ops = [Op::ArrivalOrder, Op::Scan { init: editor.closure(&init)?, step }];
        editor.chain(events.expect("it has inputs"), ops);
        editor.finish(id);
        // Each pair consumes an element of both sides.
        if matches!(operator.op, Op::Join { .. }) && operator.facts.is_empty() {
            editor.program.operators[id.index()].facts.push(Fact::Selectivity(0.5));
        }
    }
    if edition == Edition::Released && editor.program.operators.len() > program.operators.len() {
        for function in old_data::functions() {
            editor.program.items.push(item(&function, editor.span)?);
        }
    }
    if editor.program.operators.iter().any(|it| is_freeing_join(&it.op)) {
        let function = format!("fn {FREES_PAIRS}<R>(repeat: R) -> Option<R> {{ Some(repeat) }}");
        editor.program.items.push(item(&function, editor.span)?);
    }
    *program = editor.program;
    Ok(distinct)
}

const ADVANCE: &str = "if let Some(suki_low) = suki_watermark { suki_state.advance(suki_low); }";

fn count_votes(key: &str, position: &str, members: u32, repeat: &str) -> String {
    format!(
        "|suki_state, (suki_vote, suki_watermark), suki_out| {{
            {ADVANCE}
            if let Some((suki_member, suki_vote)) = suki_vote {{
                let suki_key = {key};
                let suki_position = {position};
                if let Some(suki_key) = suki_state.vote(suki_position, suki_key, suki_member.index(), {members}, {repeat}) {{
                    suki_out.push(suki_key);
                }}
            }}
        }}"
    )
}

/// Returns the expression with the meaning of a member's second vote. It is `None` unless the quorum frees its keys.
///
/// A quorum whose members may vote again retains its keys, because later operators of the expansion would not expect copies.
fn repeated_vote(program: &Program, quorum: OperatorId) -> String {
    match operators_that_free(program)[quorum.index()] && !streams_with_copies(program)[quorum.index()] {
        true => format!("Some({REPEAT}::Violation({:?}))", statement_name(program, quorum)),
        false => "None".into(),
    }
}

fn match_pairs(position: &str, [left_repeat, right_repeat]: [String; 2]) -> String {
    let add = |side: &str, repeat: String| {
        format!(
            "if let Some((suki_key, suki_own)) = suki_{side} {{
                let suki_position = {position};
                for suki_pair in suki_state.{side}(suki_position, suki_key, suki_own, {repeat}) {{ suki_out.push(suki_pair); }}
            }}"
        )
    };
    let left = add("left", left_repeat);
    let right = add("right", right_repeat);
    format!("|suki_state, (suki_left, suki_right, suki_watermark), suki_out| {{ {ADVANCE} {left} {right} }}")
}

/// Returns for each side of a join the expression with the meaning of a repeated key. It is `None` unless the join frees its pairs.
fn repeats(program: &Program, join: OperatorId) -> [String; 2] {
    if !operators_that_free(program)[join.index()] {
        return ["None".into(), "None".into()];
    }
    let has_copies = streams_with_copies(program);
    [0, 1].map(|side| match has_copies[program.operator(join).inputs[side].index()] {
        true => format!("{FREES_PAIRS}({REPEAT}::Allowed)"),
        false => format!("{FREES_PAIRS}({REPEAT}::Violation({:?}))", statement_name(program, join)),
    })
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
