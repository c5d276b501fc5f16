//! The network operators whose spread over the members of a cluster the cost model has to assume.

use suki_ir::{Fact, Op, OperatorId, Program};

/// Returns each `demux` to several members that is not known to be balanced. The cost model charges all its messages to one member.
pub(crate) fn unbalanced_demuxes(program: &Program) -> impl Iterator<Item = OperatorId> {
    program.operator_ids().filter(|id| {
        let operator = program.operator(*id);
        let is_dealt = |input: &OperatorId| matches!(program.operator(*input).op, Op::Deal { .. });
        matches!(operator.op, Op::Demux { to, .. } if program.members(to) > 1)
            && !operator.facts.contains(&Fact::Balanced)
            && !operator.inputs.iter().any(is_dealt)
    })
}
