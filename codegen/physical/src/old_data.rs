//! The hashes by which the data of 0.1.7 and earlier identifies its states, where they differ from the current ones.

use crate::state_hashes::{Hashes, source_hashes};
use std::collections::BTreeMap;
use suki_ir::Program;
use suki_ir::state::{identifier, names};

/// Returns the hashes that release 0.1.7 has stored for each operator of `plan`, by name, if its expansion has changed since.
pub(crate) fn released_hashes(plan: &Program) -> BTreeMap<String, Hashes> {
    let Some(released) = plan.written.record().and_then(|record| record.released_expansion.as_ref()) else {
        return BTreeMap::new();
    };
    let hashes = source_hashes(released, &suki_ir::infer(released).0, None);
    names(released, &[], identifier).into_iter().zip(hashes).filter_map(|(name, it)| Some((name, it?))).collect()
}
