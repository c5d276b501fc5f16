//! Records the initial value of a keyed `scan` that frees its keys, and compares it with that of the next version.
//!
//! A key at the initial value has no entry, so another initial value would change the state of that key.

use super::sections::Saved;
use super::verbatim::{decoded, encoded};
use super::{KeepError, Mode, Parts, Savable, SectionHeader, Unsavable};
use crate::initial_state::Initial;
use crate::wire::named::Verbatim;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

/// The initial value of a keyed `scan`. It is passed after [`Parts::of`], and before the entries.
pub struct InitialValue<'a, S> {
    /// The initializer, unless it has side effects.
    pub init: Option<&'a dyn Fn() -> S>,
    /// Whether the `scan` frees its keys, provided that the value is small.
    pub frees_keys: bool,
}

impl<S> std::fmt::Debug for InitialValue<'_, S> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("InitialValue").field("frees_keys", &self.frees_keys).finish_non_exhaustive()
    }
}

/// Returns the name of the section with the encoded initial value of a stream.
fn section(stream: &str) -> String {
    format!("the initial value of {stream}, version 1")
}

impl<S: Serialize + DeserializeOwned> InitialValue<'_, S> {
    /// Returns the encoding of the value, if keys with that value are freed.
    fn record(&self) -> Option<Vec<u8>> {
        let init = self.init.filter(|init| self.frees_keys && Initial::of(init).is_some())?;
        encoded(&init()).ok().map(|value| value.0)
    }

    /// Returns whether a stored entry with the `old` value would become this value, apart from added fields.
    fn continues(&self, old: &Verbatim) -> bool {
        let Some(Ok(new)) = self.init.map(|init| encoded(&init())) else { return false };
        *old == new || decoded::<S>(old).and_then(|it| encoded(&it)).is_ok_and(|migrated| agrees(old, &migrated, &new))
    }
}

/// Returns whether `migrated`, which is `old` in the new type, equals `new` in all fields that `old` has.
fn agrees(old: &Verbatim, migrated: &Verbatim, new: &Verbatim) -> bool {
    if migrated == new {
        return true;
    }
    let fields = decoded::<BTreeMap<String, Verbatim>>;
    if let [Ok(old), Ok(migrated), Ok(new)] = [old, migrated, new].map(fields) {
        let field_agrees = |(name, value): (&String, &Verbatim)| {
            // A field with a new name may be a renamed one if it has the value of a missing one, or if both are structs.
            let may_be_origin = |(was, before): &(&String, &Verbatim)| match old.get(name) {
                Some(_) => *was == name,
                None => {
                    !new.contains_key(*was) && (*before == value || fields(before).is_ok() && fields(value).is_ok())
                }
            };
            old.iter().filter(may_be_origin).all(|(_, before)| agrees(before, value, &new[name]))
        };
        return migrated.keys().eq(new.keys()) && migrated.iter().all(field_agrees);
    }
    let [Ok(old), Ok(migrated), Ok(new)] = [old, migrated, new].map(decoded::<Vec<Verbatim>>) else { return false };
    let has_same_length = old.len() == new.len() && migrated.len() == new.len();
    has_same_length && (0..new.len()).all(|at| agrees(&old[at], &migrated[at], &new[at]))
}

impl<S: Serialize + DeserializeOwned> Savable for InitialValue<'_, S> {
    fn keep(self, _: &str, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        let Some(title) = parts.stream.map(SectionHeader::from) else { return Ok(()) };
        match &mut parts.mode {
            Mode::Check(_) => parts.initial_values.push((section(&title.name), self.record())),
            Mode::Save(to) => self.record().map_or(Ok(()), |value| to.value(&section(&title.name), &value))?,
            Mode::Load(from) => {
                if from.record(&title, section)?.is_some_and(|old| !self.continues(&Verbatim(old))) {
                    from.doubt_initial_value(&title);
                }
            }
        }
        Ok(())
    }
}

/// The entries, which follow, report that their type cannot be saved.
impl<S> Unsavable for InitialValue<'_, S> {
    fn keep(&self, _: &str, _: &mut Parts<'_>) -> Result<(), KeepError> {
        Ok(())
    }
}

/// Passes an [`InitialValue`] to [`Parts`]. It returns from the function after an error.
#[macro_export]
macro_rules! keep_initial {
    ($parts:expr, $state:ty, $init:expr, $frees_keys:expr) => {{
        #[allow(unused_imports, reason = "most types can be saved")]
        use $crate::keep::{Savable as _, Unsavable as _};
        $crate::keep::InitialValue::<$state> { init: $init, frees_keys: $frees_keys }.keep("", $parts)?;
    }};
}

/// Returns whether a snapshot records another initial value than the `checked` parts of the same plan have.
pub(crate) fn has_other_values(file: &mut Saved, checked: &Parts<'_>) -> bool {
    let differs =
        |(name, new): &(String, Option<Vec<u8>>)| file.value::<Vec<u8>>(name).is_ok_and(|old| Some(old) != *new);
    checked.initial_values.iter().any(differs)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keep::loading::Loading;
    use crate::keep::tests::{described, written};
    use crate::keep::{Share, Stream};
    use crate::op::Keyed;
    use serde::Deserialize;

    static BALANCES: Stream = described("balances", "scan", "", "");

    /// Keeps a `scan` without entries, as after all of its keys were freed.
    fn keep<S>(init: &dyn Fn() -> S, frees_keys: bool, parts: &mut Parts<'_>) -> Result<(), KeepError>
    where
        S: Serialize + DeserializeOwned,
    {
        parts.of(&BALANCES);
        keep_initial!(parts, S, Some(init), frees_keys);
        parts.table("", &mut Keyed::<u64, S>::new(), &|_| Share::All)
    }

    fn saved<S: Serialize + DeserializeOwned + Copy>(value: S, frees_keys: bool) -> Loading {
        Loading::take_over(vec![written(|parts| keep(&|| value, frees_keys, parts))], 0, &[&BALANCES])
    }

    fn refusal<S: Serialize + DeserializeOwned + Copy>(loading: &mut Loading, value: S) -> Option<String> {
        keep(&|| value, true, &mut Parts::load(loading)).expect("the types fit");
        loading.misfit()
    }

    #[test]
    fn another_initial_value_needs_a_confirmation() {
        let why = refusal(&mut saved(0_u64, true), 100_u64).expect("it is refused");
        assert!(why.contains("`--rename balances=balances`"), "{why}");
        let mut confirmed = saved(0_u64, true);
        confirmed.renamed.push(("balances".into(), "balances".into()));
        assert_eq!(refusal(&mut confirmed, 100_u64), None);
        assert!(confirmed.applied.contains("balances=balances"));
    }

    #[test]
    fn a_scan_that_has_stored_all_keys_may_get_another_initial_value() {
        assert_eq!(refusal(&mut saved(0_u64, false), 100_u64), None);
    }

    #[test]
    fn initial_values_are_compared_in_the_new_type() {
        #[derive(Clone, Copy, Serialize, Deserialize)]
        struct Old {
            balance: u32,
        }
        #[derive(Clone, Copy, Serialize, Deserialize)]
        struct New {
            #[serde(alias = "balance")]
            total: u64,
            #[serde(default)]
            limit: u64,
        }
        let is_refused = |new: New| refusal(&mut saved(Old { balance: 5 }, true), new).is_some();
        assert!(!is_refused(New { total: 5, limit: 0 }));
        assert!(!is_refused(New { total: 5, limit: 1 }), "an added field may start with any value");
        assert!(is_refused(New { total: 6, limit: 0 }));
        assert!(refusal(&mut saved(Old { balance: 5 }, true), Old { balance: 6 }).is_some());
    }

    #[test]
    fn another_initial_value_is_noticed_in_the_same_plan() {
        for (value, expect) in [(0_u64, false), (100, true)] {
            let mut streams = Vec::new();
            let mut parts = Parts::check(&mut streams);
            keep(&|| value, true, &mut parts).expect("it can be saved");
            let mut file = written(|parts| keep(&|| 0_u64, true, parts));
            assert_eq!(has_other_values(&mut file, &parts), expect);
        }
    }
}
