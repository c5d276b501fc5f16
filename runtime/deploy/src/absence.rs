//! Decides which `#[rejoin]` members a rollout continues without.
//!
//! A member qualifies if it is lost, or if it was down before the rollout and stays down with its new template. A member that the
//! rollout has broken never does, and neither does any member of a cluster in which half of them would.

use crate::name_of;
use crate::objects::{is_lost, storage};
use crate::wait::Workloads;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use suki_codegen::deploy::{DOMAIN_LABEL, ROOT_LABEL};

/// The members that are down. Each is named by the label of its fault domain.
#[derive(Default)]
pub struct Absence {
    /// The members that were down at the start, each with the revisions of its StatefulSets and the time when they were first seen.
    earlier: BTreeMap<String, (Vec<Value>, Instant)>,
    /// The StatefulSets whose failure does not end the rollout, each with whether it has had enough time.
    sets: BTreeMap<String, bool>,
    /// Whether the rollout needs every member.
    is_strict: bool,
}

/// Returns the StatefulSets of `#[rejoin]` members, by cluster and member.
fn clusters(all: &Workloads) -> BTreeMap<&str, BTreeMap<&str, Vec<&Value>>> {
    let mut clusters: BTreeMap<_, BTreeMap<_, Vec<_>>> = BTreeMap::new();
    for set in all.sets.iter().filter(|set| storage(set).is_some()) {
        let label = |key: &str| set["metadata"]["labels"][key].as_str().unwrap_or_default();
        clusters.entry(label(ROOT_LABEL)).or_default().entry(label(DOMAIN_LABEL)).or_default().push(set);
    }
    clusters
}

fn is_down(all: &Workloads, sets: &[&Value]) -> bool {
    !sets.iter().all(|set| all.is_ready(name_of(set)))
}

impl Absence {
    /// Notes the members that are down at the start of a rollout.
    pub fn new(all: &Workloads) -> Self {
        let members = clusters(all).into_values().flatten().filter(|(_, sets)| is_down(all, sets));
        let earlier = members.map(|(member, _)| (member.into(), (Vec::new(), Instant::now()))).collect();
        let mut absence = Absence { earlier, ..Absence::default() };
        absence.update(all, Duration::ZERO);
        absence
    }

    /// Creates the decision of a rollout that needs every member.
    pub fn never() -> Self {
        Absence { is_strict: true, ..Absence::default() }
    }

    /// Decides anew. A member that was down at the start gets the time `grace` after each change of its StatefulSets.
    pub fn update(&mut self, all: &Workloads, grace: Duration) {
        self.sets.clear();
        for members in clusters(all).into_values() {
            let mut absent = Vec::new();
            for (member, sets) in members.iter().filter(|(_, sets)| is_down(all, sets)) {
                if sets.iter().any(|set| all.current_pod(name_of(set)).is_some_and(is_lost)) {
                    absent.push((sets, true));
                } else if let Some((known, since)) = self.earlier.get_mut(*member) {
                    let revisions =
                        sets.iter().flat_map(|set| [&set["metadata"]["generation"], &set["status"]["updateRevision"]]);
                    let revisions: Vec<Value> = revisions.cloned().collect();
                    if *known != revisions {
                        (*known, *since) = (revisions, Instant::now());
                    }
                    absent.push((sets, since.elapsed() >= grace));
                }
            }
            if !self.is_strict && 2 * absent.len() < members.len() {
                for (sets, is_skipped) in absent {
                    self.sets.extend(sets.iter().map(|set| (name_of(set).into(), is_skipped)));
                }
            }
        }
    }

    /// Returns whether the pod of a StatefulSet may fail.
    pub fn tolerates(&self, set: &str) -> bool {
        self.sets.contains_key(set)
    }

    /// Returns whether the rollout has stopped waiting for a StatefulSet.
    pub fn skips(&self, set: &str) -> bool {
        self.sets.get(set) == Some(&true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use suki_codegen::deploy::{LOST_EXIT_CODE, STORAGE_ANNOTATION};

    /// Returns one cluster with a letter for each member: `r` is ready, `d` is down, `c` is catching up after it was lost, and `l` is lost.
    fn cluster(members: &str, generation: u64) -> Workloads {
        let member = |(slot, letter): (usize, char)| {
            let labels = json!({ ROOT_LABEL: "nodes", DOMAIN_LABEL: slot.to_string() });
            let annotations = json!({ STORAGE_ANNOTATION: "" });
            let metadata = json!({ "name": slot.to_string(), "labels": labels, "annotations": annotations, "generation": generation });
            let status = match letter {
                'r' => json!({ "conditions": [{ "type": "Ready", "status": "True" }] }),
                'c' => {
                    let last = json!({ "terminated": { "exitCode": LOST_EXIT_CODE } });
                    json!({ "containerStatuses": [{ "started": true, "lastState": last }] })
                }
                'l' => {
                    json!({ "containerStatuses": [{ "lastState": { "terminated": { "exitCode": LOST_EXIT_CODE } } }] })
                }
                _ => json!({ "containerStatuses": [{ "lastState": { "terminated": { "exitCode": 1 } } }] }),
            };
            let set = json!({ "metadata": metadata, "status": { "observedGeneration": generation } });
            (set, json!({ "metadata": { "name": format!("{slot}-0") }, "status": status }))
        };
        let (sets, pods) = members.chars().enumerate().map(member).unzip();
        Workloads { sets, pods }
    }

    /// `expected` has a letter for each member: `s` is skipped, `t` is only tolerated, and `-` is required.
    #[track_caller]
    fn check(before: &str, now: &str, grace_s: u64, expected: &str) {
        let mut absence = Absence::new(&cluster(before, 1));
        absence.update(&cluster(now, 2), Duration::from_secs(grace_s));
        let letter = |slot: usize| match slot.to_string() {
            set if absence.skips(&set) => 's',
            set if absence.tolerates(&set) => 't',
            _ => '-',
        };
        assert_eq!((0..now.len()).map(letter).collect::<String>(), expected);
    }

    #[test]
    fn only_a_minority_that_is_lost_or_was_down_before_is_skipped() {
        check("rrr", "rlr", 60, "-s-");
        check("rrr", "rcr", 60, "---");
        check("rdr", "cdc", 0, "-s-");
        check("rdr", "rdr", 60, "-t-");
        check("rdr", "rdr", 0, "-s-");
        check("rdr", "rrr", 0, "---");
        check("rrr", "rdr", 0, "---");
        check("rdr", "ddr", 0, "-s-");
        check("rdr", "rdl", 0, "---");
        check("rd", "rl", 0, "--");
        check("rdrrr", "rdlrr", 0, "-ss--");
    }
}
