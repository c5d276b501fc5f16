//! The plan metadata of a Rust program.

use super::{Routes, Share};
use crate::plan::Plan;
use suki_ir::state::{Annex, Guarded, Route};
use suki_ir::{Kind, Op, OperatorId};

/// The routes of all operators that may keep entries, and the hops.
pub(crate) fn annex(plan: &Plan) -> Annex {
    let routes = Routes::new(plan);
    let route = |id: OperatorId| {
        let (share, tables) = match plan.op(id) {
            Op::Scan { init, step } if !plan.is_keyed(id) => {
                routes.tables(id, init, step).map(|(tables, share)| (share, tables))?
            }
            op if plan.operator(id).inputs.is_empty() || plan.is_channel(id) || op.kind() == Kind::Stateless => {
                return None;
            }
            _ => (routes.of(id), Vec::new()),
        };
        let key = if let Share::Of(key, _) = share { Some(key.to_closure_text()) } else { None };
        let key = key.or_else(|| routes.refused_tables(id).map(|_| suki_physical::REFUSED_KEY.into()));
        Some((id.0, Route { key, tables }))
    };
    let hops = plan.topology.channels.iter().zip(plan.hops()).map(|(channel, hop)| {
        // A type that the text does not show may be another one in another version.
        let is_known = !plan.streams[plan.input(channel.id, 0).index()].element.has_unknown();
        (hop.signature.filter(|_| is_known).unwrap_or(0), hop.is_ordered)
    });
    let guards = plan.guards().iter().map(|(id, guarded)| {
        let keys = guarded.keys.iter().map(|key| key.as_ref().map(|key| key.to_closure_text())).collect();
        (id.0, Guarded { keys, tables: guarded.tables.clone() })
    });
    Annex {
        routes: plan.order().filter_map(route).collect(),
        hops: hops.collect(),
        guards: guards.collect(),
        shared: plan.order().filter(|id| routes.has_shared_state(*id)).map(|id| id.0).collect(),
        stamp: None,
    }
}
