//! The network operators whose spread over the members of a cluster the cost model has to assume.

use suki_ir::{Clause, Fact, Op, Operator, OperatorId, Program};

/// Returns each `demux` to several members that is not known to be balanced. The cost model charges all its messages to one member.
///
/// It omits those to a leader, which does get all messages. A program has one if its workload follows redirects. So does a cluster
/// that broadcasts to itself, as for heartbeats, and gets a `demux` from other servers.
pub fn unbalanced_demuxes(program: &Program) -> impl Iterator<Item = OperatorId> {
    let streams = suki_ir::infer(program).0;
    let has_redirects = program.clauses().any(|clause| matches!(clause, Clause::Redirect { .. }));
    program.operator_ids().filter(move |id| {
        let operator = program.operator(*id);
        let Op::Demux { to, .. } = operator.op else { return false };
        let sender = |operator: &Operator| streams[operator.inputs[0].index()].at;
        let is_heartbeat =
            |it: &Operator| matches!(it.op, Op::Broadcast { to: at, .. } if at == to && sender(it) == to);
        let is_from_others = sender(operator) != to && program.members(sender(operator)) > 0;
        let has_leader = has_redirects || is_from_others && program.operators.iter().any(is_heartbeat);
        let is_dealt = matches!(program.operator(operator.inputs[0]).op, Op::Deal { .. });
        program.members(to) > 1 && !has_leader && !is_dealt && !operator.facts.contains(&Fact::Balanced)
    })
}
