//! Semantic hashes of the streams of a plan, by which a migration recognizes their state.
//!
//! A hash covers only the last few operators before a stream. Behind a combiner these are the same for all counts, so the hashes
//! are taken from the plan as it would be without its combiners. Otherwise one aggregate could inherit the state of another.

use suki_ir::barrier::{self, Role};
use suki_ir::combiner::{is_exit, partial_of};
use suki_ir::delivery::collects_sequences;
use suki_ir::state::Meanings;
use suki_ir::{Idiom, LocationKind, Op, Operator, OperatorId, Program, Stream};

/// Returns the semantic hashes of a program or plan, whose operators yield `streams`.
pub fn meanings(program: &Program, streams: &[Stream]) -> Meanings {
    let (program, streams) = as_written(program, streams);
    Meanings::of(&program, &streams)
}

/// Returns a plan that bypasses its locks, barriers, packing and combiners, with its streams. Operators keep their IDs.
pub(crate) fn as_written(program: &Program, streams: &[Stream]) -> (Program, Vec<Stream>) {
    if suki_ir::locks::are_used(program) {
        let mut plain = program.clone();
        suki_ir::locks::Wiring::all(program).iter().for_each(|wiring| drop(wiring.bypass(&mut plain)));
        return without_locks(&plain, streams);
    }
    without_locks(program, streams)
}

fn without_locks(program: &Program, streams: &[Stream]) -> (Program, Vec<Stream>) {
    let restores = |id: OperatorId| {
        let original = unpacked_events(program, streams, id)
            .or_else(|| unpacked_results(program, id))
            .or_else(|| unpacked_by_key(program, id));
        Some((id, original.or_else(|| interleaved_channel(program, streams, id))?))
    };
    let restored: Vec<(OperatorId, OperatorId)> = program.operator_ids().filter_map(restores).collect();
    if restored.is_empty() && !barrier::has_barrier(program) {
        return without_combiners(program, streams);
    }
    // Barriers change no stream either, and hashes skip `unordered`.
    let mut plain = program.clone();
    for (operator, _) in
        plain.operators.iter_mut().zip(barrier::roles(program)).filter(|(_, role)| *role == Role::Inline)
    {
        operator.op = Op::Unordered;
        operator.inputs.truncate(1);
    }
    for (id, original) in restored {
        plain.operators[id.index()] = Operator::new(Op::Unordered, vec![original]);
    }
    without_combiners(&plain, streams)
}

/// Returns the operator that lies `steps` first inputs before `id`.
fn before(program: &Program, id: OperatorId, steps: usize) -> Option<OperatorId> {
    (0..steps).try_fold(id, |id, _| program.operator(id).inputs.first().copied())
}

/// Returns the `send` before `id`, if `id` is the `arrival_order` that restores the sequence which partitions of a process send.
fn interleaved_channel(program: &Program, streams: &[Stream], id: OperatorId) -> Option<OperatorId> {
    let channel = before(program, id, 1).filter(|_| program.operator(id).op == Op::ArrivalOrder)?;
    let sender = program.location(program.root_of(streams[before(program, channel, 1)?.index()].at));
    let is_send = matches!(program.operator(channel).op, Op::Send { .. }) && sender.kind == LocationKind::Process;
    (is_send && collects_sequences(program, streams, channel)).then_some(channel)
}

/// Returns the stream that `id` restores, if it unpacks the lists in which the results of one element are gathered.
fn unpacked_results(program: &Program, id: OperatorId) -> Option<OperatorId> {
    // The path is `arrival_order`, `batch`, `fold`, `flat_map`, `all_ticks`, `gather`.
    let op = |steps: usize| before(program, id, steps).map(|id| &program.operator(id).op);
    let is_packed = op(0)?.idiom()? == Idiom::Unpack("")
        && matches!(op(1)?, Op::Gather { .. })
        && op(4)?.idiom()? == Idiom::Pack("");
    before(program, id, 7).filter(|_| is_packed)
}

/// Returns the stream that `id` restores, if it unpacks one list of such results for each key.
fn unpacked_by_key(program: &Program, id: OperatorId) -> Option<OperatorId> {
    // The path is `arrival_order`, `batch`, `key_by`, `fold`, `entries`, `all_ticks`, `exchange`.
    suki_ir::packing::routing_key(program, id).and_then(|_| before(program, id, 8))
}

/// Returns the stream that `id` restores, if it unpacks one of several streams of rare events that share a channel.
fn unpacked_events(program: &Program, streams: &[Stream], id: OperatorId) -> Option<OperatorId> {
    let before = |id: OperatorId, steps: usize| before(program, id, steps);
    let Idiom::Unpack(field) = program.operator(id).op.idiom()? else { return None };
    // The path is `arrival_order`, `batch`, `fold`, .., `reduce`, `all_ticks`, `arrival_order`, `replicate`.
    let channel = before(id, 1).filter(|channel| barrier::is_announcement(program, *channel))?;
    let tick = streams[before(channel, 3)?.index()].clock;
    let is_packing = |id: &OperatorId| program.operator(*id).op.idiom() == Some(Idiom::Pack(field));
    before(program.operator_ids().filter(is_packing).find(|id| streams[id.index()].clock == tick)?, 3)
}

fn without_combiners(program: &Program, streams: &[Stream]) -> (Program, Vec<Stream>) {
    let exits: Vec<OperatorId> = program.operator_ids().filter(|id| is_exit(program, streams, *id)).collect();
    if exits.is_empty() {
        return (program.clone(), streams.to_vec());
    }
    let upstream = |id: OperatorId| {
        let first = |id: &OperatorId| program.operator(*id).inputs.first().copied();
        std::iter::successors(first(&id), first).take(program.operators.len())
    };
    let is_batch = |id: &OperatorId| matches!(program.operator(*id).op, Op::Batch(_));
    let (mut plain, mut plain_streams) = (program.clone(), streams.to_vec());
    for (merge, partial) in program.operator_ids().filter_map(|id| Some((id, partial_of(program, streams, id)?))) {
        // The aggregate reads the stages of the combiner, then its own `batch` and `persist`, then its own `key_by`.
        let read = program.operator(partial).inputs[0];
        let key = matches!(program.operator(read).op, Op::KeyBy(_)).then_some(read);
        let received = upstream(merge).take_while(|id| !exits.contains(id));
        let stays = received.filter(|id| is_batch(id) || program.operator(*id).op == Op::Persist);
        let mut input = key.map_or(read, |key| program.operator(key).inputs[0]);
        for copied in key.into_iter().chain(stays).collect::<Vec<_>>().into_iter().rev() {
            plain.operators.push(Operator::new(program.operator(copied).op.clone(), vec![input]));
            plain_streams.push(streams[copied.index()].clone());
            input = OperatorId::new(plain.operators.len() - 1);
        }
        plain.operators[merge.index()] = Operator::new(program.operator(partial).op.clone(), vec![input]);
    }
    // Hashes skip `unordered`. Only a watermark still reads an exit.
    for exit in &exits {
        let Some(entry) = upstream(*exit).find(is_batch) else { continue };
        for skipped in [entry, *exit] {
            plain.operators[skipped.index()] = Operator::new(Op::Unordered, program.operator(entry).inputs.clone());
        }
    }
    (plain, plain_streams)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the hashes of the streams `odd`, `by_key` and `reported`.
    fn hashes(statements: &str) -> [u64; 3] {
        let (program, errors) = suki_ir::parse(&format!(
            "process p; external clients; tick t at p;
            let all = clients.input::<u64>(\"in\").send(p).map(|x| x.1);
            {statements}
            let reported = odd.snapshot(t).flat_map(|n| [n]).delta();"
        ));
        assert_eq!(errors, []);
        let meanings = meanings(&program, &suki_ir::infer(&program).0);
        ["odd", "by_key", "reported"].map(|name| {
            let named = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some(name));
            meanings.get(named.expect("the stream exists"))
        })
    }

    #[test]
    fn sequencers_do_not_change_the_hashes() {
        let streams = "let a = all.filter(|n| n % 2 == 1); let b = all.filter(|n| *n > 8);";
        let packed = |name: &str, index: usize| {
            format!(
                "{name}.arrival_order().batch(s).fold(|| (Vec::<u64>::new(), Vec::<u64>::new()),
                |packed, partial| packed.{index}.push(partial)).flat_map(|partial| [partial])"
            )
        };
        let plan = format!(
            "{streams} helper h of p[2]; tick s at p;
            let events = {}.union({}).reduce(#[commutative] |_, _| {{}}).all_ticks().arrival_order().replicate(h);
            let own = events.barrier_begin();
            let odd = events.flat_map(|packed| packed.0).count(); let by_key = events.flat_map(|packed| packed.1).count();",
            packed("a", 0),
            packed("b", 1)
        );
        assert_eq!(hashes(&plan)[..2], hashes(&format!("{streams} let odd = a.count(); let by_key = b.count();"))[..2]);
    }

    #[test]
    fn packing_and_interleaving_do_not_change_the_hashes() {
        let text = |order: &str, sent: &str, gathered: &str| {
            format!(
                "process q; helper h of p[2]; helper k of q[2]; tick s at h;
                let by_key = all{order}.arrival_order(){sent}.scan(|| 0u64, |_, n, out| out.push(n));
                let odd = all.flat_map(|n| [n, n]){gathered}.count();"
            )
        };
        let spread = ".exchange(h, |x| x.clone())";
        let packed = ".arrival_order().batch(s).fold(|| Vec::<u64>::new(), |packed, partial| packed.push(partial))
            .flat_map(|partial| [partial]).all_ticks().gather(p).flat_map(|packed| packed)";
        let plan = text(spread, ".send(k, |x| x.clone()).arrival_order()", &format!("{spread}{packed}"));
        assert_eq!(hashes(&plan), hashes(&text("", ".send(q)", "")));
        let by_key = ".arrival_order().batch(t).key_by(|x| x.clone()).fold(|| Vec::<u64>::new(), |packed, partial| packed.push(partial))
            .entries().all_ticks().exchange(h, |(key, _)| key.clone()).flat_map(|(_, packed)| packed)";
        assert_eq!(hashes(&text("", ".send(q)", by_key)), hashes(&plan));
    }

    #[test]
    fn combiners_do_not_change_the_hashes() {
        let source = "let odd = all.filter(|n| n % 2 == 1).count();
            let by_key = all.batch(t).persist().key_by(|n| n % 8).count();";
        let plan = "helper h of p[2]; tick combiner_1 at h; tick combiner_2 at h;
            let spread = all.exchange(h, |x| x.clone());
            let odd_partial = spread.filter(|n| n % 2 == 1).batch(combiner_1).count();
            let odd = odd_partial.flat_map(|partial| [partial]).unordered().all_ticks().gather(p)
                .fold(|| 0u64, #[commutative] |merged, partial| *merged += partial);
            let by_key_partial = spread.batch(combiner_2).key_by(|n| n % 8).count();
            let by_key = by_key_partial.entries().unordered().all_ticks().gather(p).batch(t).persist()
                .key_by(|(key, _)| key.clone()).fold(|| 0u64, #[commutative] |merged, (_, partial)| *merged += partial);";
        assert_eq!(hashes(plan), hashes(source));
        assert_ne!(hashes(&plan.replace("== 1", "== 0"))[0], hashes(plan)[0]);
    }
}
