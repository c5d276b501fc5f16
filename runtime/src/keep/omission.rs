//! Finds state that a snapshot would omit, and that a restart would therefore reset.

use super::{KeepError, Parts};

/// The reason why the encoding of a state may be incomplete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Omission {
    /// serde skips this field or variant, which is written as `Type::field`.
    Skipped(String),
    /// The attributes of this type are not known.
    Unknown(String),
}

impl Parts<'_> {
    /// Reports what the section that [`Parts::of`] has announced omits. `find` runs only when a durable process starts.
    pub fn omits(&mut self, find: impl FnOnce() -> Option<Omission>) {
        if let Some(omissions) = &mut self.omissions {
            let state =
                self.stream.map_or("the state".into(), |it| format!("the state of `{}` ({})", it.name, it.place));
            omissions.extend(find().map(|omission| (state, omission)));
        }
    }
}

/// Checks that the snapshots of a durable process have the whole state that `keep` visits. Returns a warning if that cannot be known.
///
/// A simulation passes, because it shows whether an omission changes a result. A process that `has_data` only gets a warning, because
/// releases before 0.1.4 stored such states.
///
/// # Errors
/// Fails if the process has no data yet, and serde skips a part of the state or the plan has rewritten a state.
pub(crate) fn check_complete(
    keep: impl FnOnce(&mut Parts<'_>) -> Result<(), KeepError>,
    has_data: impl Fn() -> bool,
) -> Result<Option<String>, KeepError> {
    let mut streams = Vec::new();
    let mut parts = Parts { omissions: Some(Vec::new()), ..Parts::check(&mut streams) };
    // A process that cannot take snapshots replays its whole log.
    if crate::environment::is_simulated() || keep(&mut parts).is_err() {
        return Ok(None);
    }
    #[cfg(feature = "durable")]
    if let Some(list) = parts.list.as_deref().filter(|_| !has_data())
        && let Some(state) = super::identity::State::parse(list)?.iter().find(|it| it.is_rewritten())
    {
        return Err(KeepError::new(format!(
            "cannot store the state of this plan: it merges, moves or narrows `{}`, so a later version of the program could not \
             continue that state. Plan again with `--durable`",
            state.name
        )));
    }
    let mut warning = None;
    for (state, omission) in parts.omissions.unwrap_or_default() {
        match omission {
            Omission::Skipped(field) => {
                let why = format!(
                    "serde skips `{field}`, so a restart would reset it. Remove the `#[serde(skip)]`, or declare the type \
                     transparent if no result depends on that value"
                );
                if !has_data() {
                    return Err(KeepError::new(format!("cannot store {state}: {why}")));
                }
                return Ok(Some(format!("{state} is stored incompletely: {why}")));
            }
            Omission::Unknown(name) => {
                warning = warning.or(Some(format!(
                    "{state} contains `{name}`, in which a restart would reset any field with `#[serde(skip)]`. Add \
                     `#[suki::data]` to the type, or declare it with `suki::transparent!`"
                )));
            }
        }
    }
    Ok(warning)
}
