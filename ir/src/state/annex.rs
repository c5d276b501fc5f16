//! What a program in Rust needs to change its plan, and cannot find out itself: that takes the lineage of keys. `suki-opt` appends
//! it to the plan file that it starts processes with.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What stands between the plan file and its annex.
const BETWEEN: &str = "\n// ---- For changes of plans: ";

/// The annex of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Annex {
    /// By the number of an operator with a state.
    pub routes: BTreeMap<u32, Route>,
    /// By channel: what other plans know it by, or 0; and whether clients may rely on its order.
    pub hops: Vec<(u64, bool)>,
}

/// How the entries of one state are divided.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    /// What the part is computed from, as a closure that picks fields of an entry's key; none if that is not known.
    pub key: Option<String>,
    /// For a `scan` whose state consists of tables: the fields that lead to each, and to that key within its own keys.
    pub tables: Vec<(Vec<String>, Vec<String>)>,
}

impl Annex {
    /// The text of a plan file with this annex.
    pub fn appended_to(&self, plan: &str) -> String {
        format!("{plan}{BETWEEN}{}\n", serde_json::to_string(self).unwrap_or_default())
    }

    /// The text of a plan file without its annex, and that annex.
    pub fn split(text: &str) -> (&str, Option<Annex>) {
        match text.rsplit_once(BETWEEN) {
            Some((plan, annex)) => (plan, serde_json::from_str(annex).ok()),
            None => (text, None),
        }
    }
}
