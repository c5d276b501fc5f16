//! The operators that get a run-time guard (`suki_runtime::guard`), and the keys that each guard checks.

use super::{Routes, Share};
use crate::plan::Plan;
use std::collections::BTreeMap;
use suki_ir::state::is_spread;
use suki_ir::{Kind, Op, OperatorId};
use suki_rewrites::Key;

/// The keys that the guard of an operator checks.
pub(crate) struct Guarded {
    /// By input: the fields of a key of the state that its part is computed from, if they are certain.
    pub keys: Vec<Option<Key>>,
    /// For a `scan` without keys: the path to each table, and to that key within its own keys.
    pub tables: Vec<(Vec<String>, Vec<String>)>,
}

/// Returns the split operators that have a guard.
///
/// The numbers of a `scan` are guarded whether or not its step can be read. Other operators in ticks have no guard, and neither have
/// those of a program with scopes.
pub(crate) fn guards(plan: &Plan) -> BTreeMap<OperatorId, Guarded> {
    if plan.stages.is_some() || plan.program.location_ids().all(|at| plan.topology.parts(at) <= 1) {
        return BTreeMap::new();
    }
    let routes = Routes::exact(plan);
    let key = |share: Share| if let Share::Of(key, _) = share { Some(key) } else { None };
    let guarded = |id: OperatorId| {
        let keys = match plan.op(id) {
            Op::Scan { init, step } if !plan.is_keyed(id) => {
                let (tables, key) = routes.tables(id, init, step).map(|(tables, share)| (tables, key(share))).unzip();
                return Some(Guarded { keys: vec![key.flatten()], tables: tables.unwrap_or_default() });
            }
            Op::Scan { .. } => vec![key(routes.of(id))],
            _ if plan.clock(id).is_some() => return None,
            Op::Unique | Op::Quorum { .. } => vec![key(routes.of(id))],
            op if op.kind() == Kind::Aggregate && plan.is_keyed(id) => vec![key(routes.of(id))],
            Op::Join { .. } => vec![key(routes.of_side(id, 0)), key(routes.of_side(id, 1))],
            _ => return None,
        };
        keys.iter().any(Option::is_some).then_some(Guarded { keys, tables: Vec::new() })
    };
    let split = plan.order().filter(|id| is_spread(plan.program, &plan.streams, *id) && !plan.belongs_to_barrier(*id));
    split.filter_map(|id| Some((id, guarded(id)?))).collect()
}
