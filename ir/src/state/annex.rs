//! Plan metadata for the migrations and guards of programs in Rust.
//!
//! Both need the partitioning key of each operator's state, which comes from key lineage analysis. Programs in Rust do not link
//! that, so `suki-opt` appends the results to the plan file as a JSON comment. See [`Annex::split`].

use super::Stamp;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What stands between the plan file and its annex.
const BETWEEN: &str = "\n// ---- For changes of plans: ";

/// The annex of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Annex {
    /// By the number of an operator with a state.
    pub routes: BTreeMap<u32, Route>,
    /// By channel: what other plans know it by, or 0; and whether clients may rely on its order.
    pub hops: Vec<(u64, bool)>,
    /// By the number of a split operator: the keys that its run-time guard checks.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub guards: BTreeMap<u32, Guarded>,
    /// The numbers of the scans whose state, outside the tables of their [`Route`], is copied to all partitions.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub shared: BTreeSet<u32>,
    /// The record that the checker accepted the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stamp: Option<Stamp>,
}

/// The keys that the run-time guard of a split operator checks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Guarded {
    /// By input: the closure that picks the routing key from a key of the state, if it is certain.
    pub keys: Vec<Option<String>>,
    /// The tables of a `scan` without keys, as in [`Route::tables`].
    pub tables: Vec<(Vec<String>, Vec<String>)>,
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
