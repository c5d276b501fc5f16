//! The effect of a migration on each service.
//!
//! The runtime sees one stream, whose state contains all services. The deserializers of a shard therefore record here what they find.
//! Each [`Loss`] refuses the migration, unless the user has passed its name to `--drop`.

use super::{Phase, Services};
use serde::de::Error;
use std::cell::RefCell;
use std::collections::BTreeMap;
use suki_runtime::keep::Parts;

/// The kinds of problems that are listed for a service, at most. The last one counts all further ones.
const REFUSALS_MAX: usize = 20;

thread_local! {
    static FINDINGS: RefCell<Findings> = RefCell::default();
}

/// The findings of the running migration.
#[derive(Default)]
struct Findings {
    dropped: Vec<String>,
    services: BTreeMap<String, Finding>,
    /// By the name for `--drop`: the first loss, and the number of all.
    losses: BTreeMap<String, (Loss, u64)>,
}

#[derive(Default)]
struct Finding {
    keys: u64,
    /// By the beginning of their text, which names the field or the kind of problem.
    refusals: BTreeMap<String, Refusal>,
    /// The sums of the hashes of the states before and after their conversion.
    converted: [u64; 2],
}

/// The first key with a problem, and the number of all.
struct Refusal {
    key: String,
    why: String,
    count: u64,
}

/// Stored data that the new version cannot use.
pub(super) enum Loss {
    /// The keys of a service.
    Service,
    /// The values of a field.
    Field { key: String },
    /// Values that their new type changes.
    Values { key: String, why: String },
    /// The values of a parameter in pending calls.
    Parameter,
    /// Timers, messages, effects or continuations.
    Call { key: String, why: String },
    /// The results for idempotency keys.
    Result { key: String, why: String },
    /// The guarantee that the commands in a suspended shard are applied by the version that has accepted them.
    Suspended,
}

impl Loss {
    /// Records `count` lost items. Returns whether the user has dropped them.
    pub fn record(self, name: String, count: u64) -> bool {
        FINDINGS.with_borrow_mut(|all| {
            let is_dropped = all.dropped.contains(&name);
            all.losses.entry(name).or_insert((self, 0)).1 += count;
            is_dropped
        })
    }

    fn describe(&self, name: &str, count: u64) -> String {
        let problem = match self {
            Loss::Service => format!(
                "the service `{name}` has state (keys: {count}), but this version lacks it; if you have renamed its struct, write \
                 `#[suki::service(name = \"{name}\")]`"
            ),
            Loss::Field { key } => format!(
                "the field `{name}` has stored values ({count} in all), as at the key {key:?}, but this version lacks it; mark a renamed \
                 field with `#[was(..)]`"
            ),
            Loss::Values { key, why } => format!(
                "the new type of `{}` changes stored values ({count} in all): at the key {key:?}, {why}; keep the old type",
                name.trim_end_matches("/values")
            ),
            Loss::Parameter => format!(
                "the parameter `{name}` has values in pending calls ({count} in all), but this version lacks it; keep it until they have run"
            ),
            Loss::Call { key, why } => format!(
                "a call of `{name}` is pending at the key {key:?} ({count} in all): {why}; keep the function and its parameters until no \
                 such call is pending"
            ),
            Loss::Result { key, why } => format!(
                "a retry with an idempotency key would not get its stored result at the key {key:?} ({count} in all): {why}; keep the \
                 signature until the idempotency window has passed"
            ),
            Loss::Suspended => format!(
                "commands wait behind a write that has exceeded the time limit ({count} in all); run all members with the previous \
                 version and decide with `admin overdue`"
            ),
        };
        format!("{problem}, or accept the loss with `upgrade --drop {name}`")
    }
}

/// Records that a shard has compatible state for so many keys of a service.
pub(super) fn count(service: &str, keys: usize) {
    FINDINGS.with_borrow_mut(|all| all.services.entry(service.into()).or_default().keys += keys as u64);
}

/// Records the hashes of a state before and after its conversion.
pub(super) fn converted(service: &str, input: u64, output: u64) {
    FINDINGS.with_borrow_mut(|all| {
        let sums = &mut all.services.entry(service.into()).or_default().converted;
        *sums = [sums[0].wrapping_add(input), sums[1].wrapping_add(output)];
    });
}

/// Records that the state of a key is incompatible, which refuses the migration. Fails if none is running.
pub(super) fn refuse<E: Error>(service: &str, key: &str, why: String) -> Result<(), E> {
    if Services::phase() != Phase::Migration {
        return Err(E::custom(why));
    }
    FINDINGS.with_borrow_mut(|all| {
        let refusals = &mut all.services.entry(service.into()).or_default().refusals;
        let kind =
            why.split(": ").next().filter(|kind| refusals.len() + 1 < REFUSALS_MAX || refusals.contains_key(*kind));
        refusals.entry(kind.unwrap_or("~").into()).or_insert(Refusal { key: key.into(), why, count: 0 }).count += 1;
    });
    Ok(())
}

impl Finding {
    fn refusal(&self, service: &str) -> Option<String> {
        let describe = |Refusal { key, why, count }: &Refusal| format!("at the key {key:?} ({count} in all): {why}");
        let all: Vec<String> = self.refusals.values().map(describe).collect();
        (!all.is_empty()).then(|| format!("the state of the service `{service}` {}; keep the old type, or change it with a `version` and a deterministic `convert`", all.join("; and ")))
    }
}

impl Services {
    /// Makes the deserializers of this thread check the state against these services. `dropped` has the values of `--drop`.
    pub(crate) fn begin_migration(self, dropped: &[String]) {
        self.enter(Phase::Migration);
        FINDINGS.set(Findings { dropped: dropped.into(), ..Findings::default() });
    }

    /// Adds each service and each loss to the report of the migration that has loaded `parts`.
    pub(crate) fn report_migration(self, parts: &mut Parts<'_>) {
        self.iter().for_each(|service| count(service.name, 0));
        let Findings { services, losses, .. } = FINDINGS.take();
        for (name, finding) in services {
            parts.report_service(name.clone(), finding.keys, finding.refusal(&name));
            parts.report_conversion(&name, finding.converted);
        }
        for (name, (loss, count)) in losses {
            let why = loss.describe(&name, count);
            parts.report_loss(name, count, why);
        }
    }
}

#[cfg(test)]
mod tests;
