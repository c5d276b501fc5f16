//! The migration of a `scan` that a plan of 0.1.6 or 0.1.7 has split into several *parts*.
//!
//! Each part saves a whole value of the state's type, but owns only some fields. The key in the title of its section lists them, as in
//! `version 1; handler effects; role back; tables votes; unused ballot next_slot`. A migration first assembles the handler's state from the
//! owners. Each new part then loads that state, and resets the fields that it does not use.

use crate::keep::sections::{Saved, Writer};
use crate::keep::verbatim::{decoded, encoded};
use crate::keep::{KeepError, SectionHeader};
use crate::msgpack::{self, Error, Input};
use crate::wire::named::Verbatim;
use serde::Serialize;
use serde::de::{DeserializeOwned, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};
use std::collections::BTreeMap;

/// The description of a part, without its version.
#[derive(Clone, Copy)]
pub(in crate::keep) struct PartKey<'a>(&'a str);

impl<'a> PartKey<'a> {
    pub fn of(key: &'a str) -> Option<Self> {
        key.strip_prefix("version 1; ").map(Self)
    }

    fn words(self, clause: &str) -> std::str::SplitWhitespace<'a> {
        self.0.split("; ").find_map(|it| it.strip_prefix(clause)).unwrap_or("").split_whitespace()
    }

    /// Returns the name of the handler, unless this part only holds results back. Such a part is empty once all messages are drained.
    pub fn handler(self) -> Option<&'a str> {
        self.words("handler").next().filter(|_| self.words("role").ne(["hold"]))
    }
}

/// Replaces the sections of all parts in the drained snapshots of one fault domain by one section for each handler.
pub(crate) fn assemble(files: &mut Vec<Saved>) -> Result<(), KeepError> {
    let mut handlers = BTreeMap::<(String, String), Vec<(SectionHeader, Verbatim)>>::new();
    for file in files.iter_mut() {
        for position in 0..file.sections.len() {
            let title = file.sections[position].title.clone();
            let Some(name) = PartKey::of(&title.key).and_then(PartKey::handler) else { continue };
            let saved = handlers.entry((title.location.clone(), name.into())).or_default();
            file.each(position, &mut |input| msgpack::decode(input).map(|state| saved.push((title.clone(), state))))?;
        }
        file.sections.retain(|section| PartKey::of(&section.title.key).is_none());
    }
    for ((_, name), saved) in handlers {
        let failed = |why: String| KeepError::new(format!("the parts of `{name}` cannot be joined: {why}"));
        let (state, mut writer) = (joined(&saved).map_err(|it| failed(it.to_string()))?, Writer::in_memory());
        writer.begin(&SectionHeader { name: name.clone(), key: String::new(), copied: None, ..saved[0].0.clone() })?;
        writer.entry(&state).and_then(|()| writer.end())?;
        writer.value(crate::keep::GUARDED, &1_u32)?;
        let file = Saved::of(std::io::Cursor::new(writer.into_bytes()));
        files.push(file.map_err(|it| failed(format!("{it:?}")))?);
    }
    Ok(())
}

/// Returns the state that has each field from its owner. The entries of a table come from all partitions of that owner.
fn joined(saved: &[(SectionHeader, Verbatim)]) -> Result<Verbatim, Error> {
    let of_role = |role: &str| {
        let all = saved.iter().filter_map(|(title, state)| Some((PartKey::of(&title.key)?, state)));
        let own = Vec::from_iter(all.filter(|(key, _)| key.words("role").eq([role])));
        if own.is_empty() { Err(Error::custom(format!("no snapshot has its {role}"))) } else { Ok(own) }
    };
    let parts = [of_role("front")?, of_role("back")?];
    let mut whole = parts[0][0].1.clone();
    for partitions in &parts {
        let (key, first) = partitions[0];
        for path in key.words("values") {
            whole = with_field(&whole, path, field(first, path)?)?;
        }
        for path in key.words("tables") {
            let mut table = Table::default();
            for (_, state) in partitions {
                Input::new(&mut &field(state, path)?.0[..]).deserialize_any(&mut table)?;
            }
            whole = with_field(&whole, path, encoded(&table)?)?;
        }
    }
    Ok(whole)
}

/// Returns the state that a part gets from the `saved` state of its handler. `initial` is the [`encoded`] initial state.
pub(in crate::keep) fn restricted<T: Serialize + DeserializeOwned>(
    key: PartKey<'_>,
    saved: &T,
    initial: &Verbatim,
) -> Result<T, Error> {
    let reset = |state, path| with_field(&state, path, field(initial, path)?);
    decoded(&key.words("unused").try_fold(encoded(saved)?, reset)?)
}

/// Takes the field `name` out of a struct, and returns it with the other fields.
fn take(value: &Verbatim, name: &str) -> Result<(Verbatim, BTreeMap<String, Verbatim>), Error> {
    let mut fields: BTreeMap<String, Verbatim> = decoded(value)?;
    Ok((fields.remove(name).ok_or_else(|| Error::custom(format!("the field `{name}` is missing")))?, fields))
}

fn field(value: &Verbatim, path: &str) -> Result<Verbatim, Error> {
    match path.split_once('.') {
        Some((name, rest)) => field(&take(value, name)?.0, rest),
        None => Ok(take(value, path)?.0),
    }
}

fn with_field(value: &Verbatim, path: &str, new: Verbatim) -> Result<Verbatim, Error> {
    let (name, rest) = path.split_once('.').unwrap_or((path, ""));
    let (old, mut fields) = take(value, name)?;
    fields.insert(name.into(), if rest.is_empty() { new } else { with_field(&old, rest, new)? });
    encoded(&fields)
}

/// The entries of several maps or sets. Equal keys come from copies, and count once when the table is decoded.
#[derive(Default)]
struct Table {
    pairs: Option<Vec<(Verbatim, Verbatim)>>,
    members: Vec<Verbatim>,
}

impl Serialize for Table {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match &self.pairs {
            Some(pairs) => to.collect_map(pairs.iter().map(|(key, value)| (key, value))),
            None => to.collect_seq(&self.members),
        }
    }
}

impl<'de> Visitor<'de> for &mut Table {
    type Value = ();

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a map or a set")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let pairs = self.pairs.get_or_insert_default();
        while let Some(pair) = map.next_entry()? {
            pairs.push(pair);
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut set: A) -> Result<(), A::Error> {
        while let Some(member) = set.next_element()? {
            self.members.push(member);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keep::loading::Loading;
    use crate::keep::tests::{described, written};
    use crate::keep::{Parts, Stream};
    use std::collections::BTreeSet;

    #[derive(Clone, Debug, Default, PartialEq, Serialize, serde::Deserialize)]
    struct Leader {
        next: u64,
        ballot: u64,
        open: BTreeMap<u64, Option<()>>,
        done: Done,
    }

    #[derive(Clone, Debug, Default, PartialEq, Serialize, serde::Deserialize)]
    struct Done {
        slots: BTreeSet<u64>,
    }

    static WHOLE: Stream = described("n", "scan", "", "");
    static FRONT: Stream = Stream {
        name: "n_front",
        key: "version 1; handler n; role front; values next ballot; unused open done.slots",
        ..WHOLE
    };
    static BACK: Stream =
        Stream { name: "n_back", key: "version 1; handler n; role back; tables open done.slots; unused next", ..WHOLE };
    static EDITED_BACK: Stream = Stream { meaning: 2, ..BACK };

    fn leader(next: u64, ballot: u64, slots: &[u64]) -> Leader {
        let open = slots.iter().map(|slot| (*slot, Some(()))).collect();
        Leader { next, ballot, open, done: Done { slots: slots.iter().map(|slot| slot + 10).collect() } }
    }

    fn keep(stream: &'static Stream, state: &mut Leader, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.states("[]")?;
        parts.of(stream);
        parts.part("", state)
    }

    fn saved((stream, state): &(&'static Stream, Leader)) -> Saved {
        written(|parts| keep(stream, &mut state.clone(), parts))
    }

    fn loaded(mut loading: Loading, stream: &'static Stream) -> Result<Leader, String> {
        let mut state = Leader::default();
        keep(stream, &mut state, &mut Parts::load(&mut loading)).expect("the types fit");
        loading.refused().map_or(Ok(state), Err)
    }

    fn migrated(old: &[(&'static Stream, Leader)], new: &'static Stream) -> Result<Leader, String> {
        let mut files = old.iter().map(saved).collect();
        assemble(&mut files).map_err(|error| error.to_string())?;
        loaded(Loading::take_over(files, 0, &[new]), new)
    }

    #[test]
    fn each_field_comes_from_its_owner() {
        let split = [(&BACK, leader(0, 6, &[1])), (&FRONT, leader(4, 7, &[])), (&BACK, leader(0, 6, &[2, 3]))];
        for old in [&split[..], &[(&WHOLE, leader(4, 7, &[1, 2, 3]))]] {
            assert_eq!(migrated(old, &WHOLE), Ok(leader(4, 7, &[1, 2, 3])));
            assert_eq!(migrated(old, &FRONT), Ok(leader(4, 7, &[])));
            assert_eq!(migrated(old, &BACK), Ok(leader(0, 7, &[1, 2, 3])));
            assert_eq!(migrated(old, &EDITED_BACK), Ok(leader(0, 7, &[1, 2, 3])));
        }
    }

    #[test]
    fn a_handler_is_renamed_and_dropped_as_a_whole() {
        static RENAMED: Stream = Stream { name: "m", meaning: 2, ..WHOLE };
        let loading = |name: &str, new| {
            let mut files = [(&FRONT, leader(4, 7, &[])), (&BACK, leader(0, 7, &[1]))].iter().map(saved).collect();
            assemble(&mut files).expect("both parts are there");
            let mut loading = Loading::take_over(files, 0, &[new]);
            loading.renamed = vec![("n".into(), name.into())];
            loading
        };
        assert_eq!(loaded(loading("m", &RENAMED), &RENAMED), Ok(leader(4, 7, &[1])));
        let mut dropping = loading("n", &BACK);
        assert_eq!(loading("n", &BACK).into_taken()[0].stream.name, "n");
        dropping.dropped.push("n".into());
        assert_eq!(loaded(dropping, &BACK), Ok(Leader::default()));
    }

    #[test]
    fn a_missing_part_is_refused() {
        let refused = migrated(&[(&FRONT, leader(4, 7, &[]))], &WHOLE);
        assert!(refused.is_err_and(|why| why.contains("no snapshot has its back")));
    }

    #[test]
    fn a_restart_cannot_change_the_division() {
        let restarted = |old, new| loaded(Loading::earlier(saved(&(old, leader(4, 7, &[]))), &[new]), new);
        assert_eq!(restarted(&FRONT, &FRONT), Ok(leader(4, 7, &[])));
        for (old, new) in [(&WHOLE, &FRONT), (&FRONT, &WHOLE), (&BACK, &FRONT)] {
            assert!(restarted(old, new).is_err_and(|why| why.contains("suki-opt upgrade")), "{old:?} {new:?}");
        }
    }
}
