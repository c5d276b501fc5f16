//! The objects that the Job of a base writes or deletes itself, so that a refused version cannot change them.

use super::{Rollout, Target};
use crate::base::draft::{self, is_deferred, is_draft};
use crate::objects::{self, as_applied, differs, find, version};
use crate::{Error, KINDS, Result, addons, name_of};
use serde_json::Value;
use std::time::Duration;

const BUDGETS: &str = "poddisruptionbudgets";
/// The time without a new draft after which the missing ones count as deleted by an overlay.
const DRAFT_WAIT: Duration = Duration::from_secs(5);

/// The objects of which a base contains only drafts.
pub(super) struct Deferred {
    /// The objects that the drafts of this version describe.
    pub(super) wanted: Vec<Value>,
    /// The real objects in the cluster.
    pub(super) present: Vec<Value>,
}

impl Deferred {
    /// Returns whether a Certificate gets another issuer, whose authority the running processes may not trust.
    pub(super) fn changes_issuer(&self) -> bool {
        fn issuer(certificate: &Value) -> (&str, &Value) {
            let reference = &certificate["spec"]["issuerRef"];
            (reference["kind"].as_str().unwrap_or("Issuer"), &reference["name"])
        }
        self.present.iter().any(|old| find(&self.wanted, old).is_some_and(|new| issuer(new) != issuer(old)))
    }
}

impl Rollout<'_> {
    /// Reads the drafts of this version. Waits for missing ones, because the Job may start before the whole base is applied.
    pub(super) fn deferred(&self) -> Result<Deferred> {
        let activate = |draft: &Value| {
            let why = "an overlay replaces its selector or its `secretName`; remove that patch";
            draft::activate(draft, &self.deployment.scope())
                .ok_or_else(|| self.refusal("roll out", &objects::id(draft), why))
        };
        let (expected, mut seen) = (self.target(&[]).select(is_deferred).len(), None);
        loop {
            let mut all = self.kubectl.list(BUDGETS, &self.deployment.selector())?;
            all.extend(addons::certificates(self.kubectl, &self.deployment)?);
            all.extend(addons::pod_monitors(self.kubectl, &self.deployment)?);
            let (mut drafts, present): (Vec<_>, Vec<_>) = all.into_iter().partition(is_draft);
            drafts.retain(|draft| version(draft) == Some(&self.id));
            if drafts.len() >= expected || seen.replace(drafts.len()) == Some(drafts.len()) {
                return Ok(Deferred { wanted: drafts.iter().map(activate).collect::<Result<_>>()?, present });
            }
            std::thread::sleep(DRAFT_WAIT);
        }
    }

    /// Returns the `deferred` objects that differ from the cluster's. One without a draft is neither written nor deleted.
    ///
    /// Only the run that admits a version drops a former scope. A repeated run may follow before peers have reloaded their certificates.
    pub(super) fn deferred_changes(&self, deferred: &Deferred, is_repeated: bool) -> Vec<Value> {
        let (mut objects, present) = (deferred.wanted.clone(), &deferred.present);
        if let Some(note) = addons::merge_scopes(&self.deployment, &mut objects, present, is_repeated) {
            self.note(&note);
        }
        let metadata = |object: &Value| objects::copy(&as_applied(object)["metadata"], &["labels", "annotations"]);
        objects.retain(|it| differs(it, present) || find(present, it).map(metadata) != Some(metadata(it)));
        objects
    }

    /// Returns the `selected` objects that only other bases have, as `KIND/NAME`. Fails if another base has replaced this one.
    pub(super) fn leftovers(&self, target: &Target, selected: fn(&Value) -> bool) -> Result<Vec<String>> {
        let mut foreign = self.kubectl.list(KINDS, &self.deployment.selector())?;
        foreign.retain(|object| version(object).is_some_and(|version| *version != self.id));
        if foreign.iter().any(|object| object["kind"] == "Service" && name_of(object) == self.deployment.name) {
            return Err(Error::Concurrent(self.deployment.name.clone()));
        }
        Ok(foreign.iter().filter(|it| selected(it) && find(&target.objects, it).is_none()).map(objects::id).collect())
    }
}
