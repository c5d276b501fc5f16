//! Symmetry reduction: of all states that differ only by a permutation of members, one is explored.
//!
//! A cluster is symmetric if no closure uses member ids, no member may crash alone, its members do not send to one
//! another, and receivers ignore which member has sent an element, except to count the votes of a quorum. Inputs and
//! outputs then do not depend on the permutation, so the reduction preserves traces (Ip and Dill, 1996).

use crate::layout::{InstanceIx, Layout, SlotIx};
use crate::machine::State;
use crate::{Bounds, Store, ValueId};
use suki_ir::{Closure, LocationId, LocationKind, Op, OperatorId, Order};

/// All symmetric clusters.
#[derive(Debug, Default)]
pub(crate) struct Symmetry(Vec<Cluster>);

#[derive(Debug)]
struct Cluster {
    /// By member: its slots and those of its queues, in the same order for all members.
    members: Vec<Vec<MemberSlot>>,
    /// The slots of quorums that count the members' votes.
    quorums: Vec<SlotIx>,
}

/// One slot that belongs to a member.
#[derive(Clone, Copy, Debug)]
struct MemberSlot {
    slot: SlotIx,
    /// For a queue whose elements carry their sender: the order that it keeps.
    sender_order: Option<Order>,
}

/// One end of a queue, or the owner of a slot: location, member, part. The member is none for the member itself.
type End = (usize, Option<u32>, u32);
/// The role of a slot, equal for corresponding slots of all members.
type SlotRole = (u8, usize, Option<usize>, End, End);

impl Symmetry {
    pub fn of(layout: &Layout, bounds: &Bounds) -> Self {
        let program = layout.program;
        let names = |text: &str| text.contains("self_id") || text.contains("MemberId");
        let depends_on_member = |closure: &&Closure| names(closure.text());
        if program.items.iter().any(|item| names(&item.text))
            || program.operators.iter().any(|operator| operator.op.closures().iter().any(&depends_on_member))
        {
            return Symmetry::default();
        }
        let clusters =
            program.location_ids().filter(|at| matches!(program.location(*at).kind, LocationKind::Cluster { .. }));
        Symmetry(clusters.filter_map(|at| cluster(layout, bounds, at)).collect())
    }

    /// Whether no cluster is symmetric.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Replaces a state by the representative of all its permutations.
    pub fn canonical(&self, state: &mut State, store: &mut Store) {
        for Cluster { members, quorums } in &self.0 {
            let key = |parts: &Vec<MemberSlot>, store: &mut Store| -> Vec<ValueId> {
                parts.iter().map(|part| part.as_sent_by(0, state.0[part.slot], store)).collect()
            };
            let keys: Vec<Vec<ValueId>> = members.iter().map(|parts| key(parts, store)).collect();
            if keys.is_sorted() {
                continue;
            }
            let mut order: Vec<usize> = (0..members.len()).collect();
            order.sort_by(|a, b| keys[*a].cmp(&keys[*b]));
            for (now, before) in order.iter().enumerate() {
                for (part, value) in members[now].iter().zip(&keys[*before]) {
                    state.0[part.slot] = part.as_sent_by(now as u64, *value, store);
                }
            }
            let mut names = vec![Store::UNIT; order.len()];
            for (now, before) in order.iter().enumerate() {
                names[*before] = store.number(now as u64);
            }
            for slot in quorums {
                state.0[*slot] = renamed(state.0[*slot], &names, store);
            }
        }
    }
}

impl MemberSlot {
    /// The same value as if `member` had sent it.
    fn as_sent_by(self, member: u64, value: ValueId, store: &mut Store) -> ValueId {
        let Some(order) = self.sender_order.filter(|_| value != Store::EMPTY) else { return value };
        let member = store.number(member);
        let items = store.items(value);
        let items = items.iter().map(|item| store.pair(member, store.component(*item, 1))).collect::<Vec<_>>();
        if order == Order::None { store.bag(items) } else { store.list(&items) }
    }
}

/// Renames the voters of a quorum.
fn renamed(slot: ValueId, names: &[ValueId], store: &mut Store) -> ValueId {
    let (votes, low) = (store.part(slot, 0), store.part(slot, 1));
    let mut rows = Vec::new();
    for row in store.items(votes).iter() {
        let (key, voters) = (store.component(*row, 0), store.component(*row, 1));
        let voters = store.items(voters).iter().map(|voter| names[store.as_number(*voter) as usize]).collect();
        let voters = store.bag(voters);
        rows.push(store.pair(key, voters));
    }
    if slot == Store::EMPTY {
        slot
    } else {
        let votes = store.list(&rows);
        store.list(&[votes, low])
    }
}

fn cluster(layout: &Layout, bounds: &Bounds, at: LocationId) -> Option<Cluster> {
    let program = layout.program;
    let name = &program.location(at).name;
    let count = program.members(at);
    let is_special = bounds.crashes.iter().any(|(who, _)| who == name)
        || bounds.fused.iter().flatten().any(|who| who == name)
        || program.groups(suki_ir::AffinityKind::Fuse).iter().flatten().any(|who| *who == at);
    let is_of = |instance: InstanceIx| program.root_of(layout.instances[instance].location) == at;
    let mut quorums = Vec::new();
    for id in program.operator_ids() {
        let op = layout.op(id);
        let picks = matches!(op, Op::Deal { among } if *among == at)
            || matches!(op, Op::Demux { to, .. } if program.root_of(*to) == at);
        if picks || is_special || count < 2 {
            return None;
        }
        let is_tagged = op.kind() == suki_ir::Kind::Hop && program.root_of(layout.runs_at(id)) == at;
        for reader in layout.readers[id.index()].iter().filter(|_| is_tagged) {
            match layout.op(reader.id) {
                Op::Quorum { .. } if !reader.waits && reader.position == 0 => quorums.push(reader.id),
                Op::Map(f) | Op::FilterMap(f) | Op::FlatMap(f) if !reader.waits && forgets_sender(f) => {}
                _ => return None,
            }
        }
    }
    let mut members: Vec<Vec<(SlotRole, MemberSlot)>> = vec![Vec::new(); count as usize];
    let end = |instance: InstanceIx| {
        let it = &layout.instances[instance];
        (it.location.index(), (!is_of(instance)).then_some(it.member), it.part)
    };
    let mut add = |instance: InstanceIx, name: SlotRole, slot: SlotIx, sender_order: Option<Order>| {
        members[layout.instances[instance].member as usize].push((name, MemberSlot { slot, sender_order }));
    };
    let kept = layout.slots.iter().map(|((id, instance), slot)| (0, id.index(), *instance, *slot));
    let due = layout.due.iter().map(|((tick, instance), slot)| (1, tick.index(), *instance, *slot));
    let timers = layout.timers.iter().map(|(id, instance, slot)| (2, id.index(), *instance, *slot));
    let locks = layout.observers.all.iter().map(|it| (4, it.id.index(), it.instance, it.lock));
    for (kind, id, instance, slot) in
        kept.chain(due).chain(timers).chain(locks).filter(|(.., instance, _)| is_of(*instance))
    {
        add(instance, (kind, id, None, end(instance), end(instance)), slot, None);
    }
    for channel in &layout.channels {
        let own = if is_of(channel.from) { channel.from } else { channel.to };
        if !is_of(own) {
            continue;
        }
        // Lanes name the instances that elements have passed.
        if channel.has_lanes && channel.position.is_none() && is_of(channel.from) {
            return None;
        }
        let is_within = is_of(channel.from) && is_of(channel.to);
        if is_within && layout.instances[channel.from].member != layout.instances[channel.to].member {
            return None;
        }
        let is_tagged =
            channel.position.is_none() && layout.op(channel.id).kind() == suki_ir::Kind::Hop && is_of(channel.from);
        let name = (3, channel.id.index(), channel.position, end(channel.from), end(channel.to));
        add(own, name, channel.slot, is_tagged.then_some(channel.order));
    }
    for parts in &mut members {
        parts.sort_by_key(|(name, _)| *name);
    }
    let alike = |parts: &Vec<(SlotRole, MemberSlot)>| {
        parts.iter().map(|(name, _)| name).eq(members[0].iter().map(|(name, _)| name))
    };
    if !members.iter().all(alike) {
        return None;
    }
    let counts = |(id, _): &&(OperatorId, InstanceIx)| quorums.contains(id);
    let quorums = layout.slots.iter().filter(|(at, _)| counts(at)).map(|(_, slot)| *slot).collect();
    let members = members.into_iter().map(|parts| parts.into_iter().map(|(_, part)| part).collect()).collect();
    Some(Cluster { members, quorums })
}

/// Whether a closure uses only the second component of its pair: `|(_, x)| ..`, `|x| .. x.1 ..`.
fn forgets_sender(closure: &Closure) -> bool {
    let text: String = closure.text().chars().filter(|letter| !letter.is_whitespace()).collect();
    let Some((parameter, body)) = text.split_once('|').and_then(|(_, rest)| rest.split_once('|')) else { return false };
    if parameter.starts_with("(_,") {
        return true;
    }
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let uses = body.match_indices(parameter).filter(|(at, _)| {
        let (before, after) = (body[..*at].chars().next_back(), body[at + parameter.len()..].chars().next());
        !before.is_some_and(|letter| is_word(letter) || letter == '.') && !after.is_some_and(is_word)
    });
    let mut uses = uses.map(|(at, _)| &body[at + parameter.len()..]);
    !parameter.is_empty()
        && parameter.chars().all(is_word)
        && uses.all(|rest| {
            rest.strip_prefix(".1").is_some_and(|rest| !rest.starts_with(|letter: char| letter.is_ascii_digit()))
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{EvalContext, Machine, NativeClosures, Outputs};
    use suki_ir::Span;

    #[test]
    fn members_that_hear_a_process_and_are_counted_are_alike() {
        let check = |vote: &str, expect: bool| {
            let text = format!(
                "process a; cluster c[3]; external clients; let x = clients.input::<u64>(\"in\").send(a);
                clients.output(\"out\", x.broadcast(c){vote}.send(a).quorum(|x| *x, 2));"
            );
            let (program, mut native_closures) = (suki_ir::parse(&text).0, NativeClosures::default());
            let machine =
                Machine::new(&program, Bounds::default(), Outputs::Later, &mut EvalContext::new(&mut native_closures));
            assert_eq!(machine.expect("it has a machine").is_symmetric(), expect, "{text}");
        };
        check("", true);
        check(".filter(|_| self_id().index() > 0)", false);
    }

    #[test]
    fn who_forgets_the_sender() {
        let check = |text: &str, expect: bool| {
            assert_eq!(forgets_sender(&Closure::from_canonical(text, Span::NONE)), expect, "{text}");
        };
        check("|(_, vote)| vote.id", true);
        check("|x| x.1", true);
        check("|x| (x.1.0, max(x.1.1, 2))", true);
        check("|x| 7", true);
        check("|x| x.0", false);
        check("|x| x", false);
        check("|(from, vote)| vote", false);
        check("|x| (x.1, x)", false);
    }
}
