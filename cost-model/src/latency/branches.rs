//! The delay that branches within one process cause each other.
//!
//! A process has one thread, so an element that takes one branch of a fork also waits for the work on the others.

use crate::charge::Costs;
use crate::limits::BRANCH_WORK_NS_MIN;
use crate::op_ns;
use std::collections::BTreeMap;
use suki_ir::OperatorId;

/// Returns, for edges `(input, consumer)`, the work that most elements of the input cause in other branches of its process.
///
/// `waits` lists the inputs that each operator waits for. A branch ends where it merges with another stream, because work behind
/// that point may run in another turn.
pub(super) fn sibling_work_ns(costs: &Costs, waits: &[Vec<usize>]) -> BTreeMap<(usize, usize), f64> {
    let rate = |at: usize| costs.rates.of(OperatorId::new(at)).total;
    let is_local = |at: usize| costs.message(OperatorId::new(at)).is_none_or(|message| !message.leaves_process);
    let (mut delays, mut consumers) = (BTreeMap::new(), None);
    for (costly, operator) in costs.program.operators.iter().enumerate() {
        let work_ns = op_ns(costs.target, costs.flush, &operator.op);
        if work_ns < BRANCH_WORK_NS_MIN {
            continue;
        }
        let consumers = consumers.get_or_insert_with(|| costs.program.consumers());
        let mut branch = costly;
        // The bound ends a cycle without an entry.
        for _ in 0..waits.len() {
            let [fork] = waits[branch][..] else { break };
            if rate(waits[costly][0]) <= rate(fork) / 2.0 {
                break;
            }
            for sibling in consumers[fork].iter().filter(|consumer| consumer.index() != branch) {
                *delays.entry((fork, sibling.index())).or_default() += work_ns;
            }
            if !is_local(fork) {
                break;
            }
            branch = fork;
        }
    }
    delays
}
