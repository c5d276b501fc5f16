//! How generated code passes on the state of a process, to have it saved or loaded.
//!
//! Each operator's state is a section of a snapshot, with the [`Stream`] that it belongs to. So another version of the program,
//! or another plan of it, finds what it needs. A type that serde does not know is found when the code is compiled, and named
//! when the process starts.

#[cfg(feature = "durable")]
mod accumulators;
#[cfg(feature = "durable")]
mod audit;
#[cfg(feature = "durable")]
pub(crate) mod epochs;
mod fields;
#[cfg(feature = "durable")]
pub(crate) mod identity;
#[cfg(feature = "durable")]
mod image;
#[cfg(feature = "durable")]
pub(crate) mod initial;
#[cfg(feature = "durable")]
pub(crate) mod loading;
#[cfg(feature = "durable")]
mod merge;
#[cfg(feature = "durable")]
pub(crate) mod old_data;
mod omission;
#[cfg(feature = "durable")]
mod pairing;
#[cfg(feature = "durable")]
mod restart;
#[cfg(feature = "durable")]
mod services;
#[cfg(feature = "durable")]
mod table;
#[cfg(test)]
pub(crate) mod tests;
#[cfg(feature = "durable")]
mod validity;
#[cfg(feature = "durable")]
mod verbatim;

#[cfg(feature = "durable")]
pub(crate) use crate::stored::sections;
pub use crate::stored::{KeepError, SectionHeader, Stream};
#[cfg(feature = "durable")]
pub(crate) use fields::unsavable;
pub use fields::{Part, Savable, Unsavable};
#[cfg(feature = "durable")]
pub use fields::{Rows, Tables, take};
#[cfg(feature = "durable")]
pub use image::Image;
#[cfg(feature = "durable")]
pub use initial::InitialValue;
pub use omission::Omission;
pub(crate) use omission::check_complete;
use serde::Serialize;
use serde::de::DeserializeOwned;
#[cfg(feature = "durable")]
pub use table::{Entries, Share, Table};
#[cfg(feature = "durable")]
use {loading::Loading, sections::Writer};

/// The name of the section that [`Parts::clients`] writes.
pub(crate) const CLIENTS_FORM: &str = "what clients depend on";

/// The name of the section that marks a snapshot whose numbers were watched by [guards](crate::guard). Its value is a version.
pub(crate) const GUARDED: &str = "guards";

/// The name of the section that [`Parts::form`] writes; a number follows.
pub(crate) const FORM: &str = "the form of location";
/// Why a snapshot without streams is refused.
const NAMELESS: &str = "it has no stream names: only the program that wrote it can resume from it";

/// The section of a snapshot with the progress of epochs and loops.
pub(crate) const EPOCH_PROGRESS: Stream = Stream {
    name: "epochs",
    part: "",
    op: "epoch",
    place: "the plan",
    location: "",
    meaning: 1,
    key: "",
    entry: "progress, version 2",
    copied: None,
};

/// The parts of a state, which are saved or loaded one after the other.
#[derive(Debug)]
pub struct Parts<'a> {
    mode: Mode<'a>,
    /// What the next part belongs to.
    stream: Option<&'static Stream>,
    /// How many forms there were.
    forms: u32,
    /// The results of [`Parts::omits`] with descriptions of their states, if they are wanted.
    omissions: Option<Vec<(String, Omission)>>,
    /// The argument of [`Parts::states`], if the parts are only checked.
    #[cfg(feature = "durable")]
    pub(crate) list: Option<String>,
    /// The section and the record of each [`InitialValue`], if the parts are only checked.
    #[cfg(feature = "durable")]
    initial_values: Vec<(String, Option<Vec<u8>>)>,
    /// See [`Parts::reads_hash_order`].
    pub(crate) hash_order: Option<&'static str>,
    /// See [`Parts::copies_outside`].
    #[cfg(feature = "durable")]
    partitioned: Option<Vec<String>>,
    /// See [`Parts::requires_equal_copies`].
    #[cfg(feature = "durable")]
    requires_equal_copies: bool,
    /// See [`Parts::accumulators`].
    #[cfg(feature = "durable")]
    accumulators: Vec<accumulators::Accumulator>,
    /// The streams that were passed to [`Parts::per_epoch`].
    #[cfg(feature = "durable")]
    per_epoch: Vec<&'static str>,
    /// The arguments of [`Parts::split_window`], each with its stream.
    #[cfg(feature = "durable")]
    pub(crate) split_windows: Vec<(u32, &'static Stream)>,
}

#[derive(Debug)]
enum Mode<'a> {
    /// Only finds out whether all parts can be saved, and which there are.
    Check(&'a mut Vec<&'static Stream>),
    #[cfg(feature = "durable")]
    Save(&'a mut Writer),
    #[cfg(feature = "durable")]
    Load(&'a mut Loading),
}

impl<'a> Parts<'a> {
    fn new(mode: Mode<'a>) -> Self {
        Parts {
            mode,
            stream: None,
            forms: 0,
            omissions: None,
            #[cfg(feature = "durable")]
            list: None,
            #[cfg(feature = "durable")]
            initial_values: Vec::new(),
            hash_order: None,
            #[cfg(feature = "durable")]
            partitioned: None,
            #[cfg(feature = "durable")]
            requires_equal_copies: false,
            #[cfg(feature = "durable")]
            accumulators: Vec::new(),
            #[cfg(feature = "durable")]
            per_epoch: Vec::new(),
            #[cfg(feature = "durable")]
            split_windows: Vec::new(),
        }
    }

    /// Adds all streams with a state to `found`.
    pub(crate) fn check(found: &'a mut Vec<&'static Stream>) -> Self {
        Parts::new(Mode::Check(found))
    }

    #[cfg(feature = "durable")]
    pub(crate) fn save(to: &'a mut Writer) -> Self {
        Parts::new(Mode::Save(to))
    }

    #[cfg(feature = "durable")]
    pub(crate) fn load(from: &'a mut Loading) -> Self {
        Parts::new(Mode::Load(from))
    }

    /// Says what the next part belongs to.
    pub fn of(&mut self, stream: &'static Stream) {
        match &mut self.mode {
            Mode::Check(found) => found.push(stream),
            #[cfg(feature = "durable")]
            Mode::Save(_) | Mode::Load(_) => {}
        }
        self.stream = Some(stream);
    }

    /// Declares that the program depends on the iteration order of a hash table in its state, as `why` explains.
    ///
    /// A loaded table has another order, so a snapshot cannot replay the later turns of the process that has written it. Such a
    /// state is therefore saved only for a migration, after its last turn.
    pub fn reads_hash_order(&mut self, why: &'static str) {
        self.hash_order = Some(why);
    }

    /// Leaves out the section that [`Parts::of`] has announced, because its state is volatile. A migration discards the saved state.
    pub fn skip(&mut self) {
        #[cfg(feature = "durable")]
        if let (Mode::Load(from), Some(stream)) = (&mut self.mode, self.stream)
            && from.is_take_over()
            && from.is_saved(&stream.into())
        {
            from.discard(&stream.into());
        }
        self.stream = None;
    }

    #[cfg(feature = "durable")]
    fn title(&mut self, name: &str) -> SectionHeader {
        self.stream.take().map_or_else(|| SectionHeader::plain(name), SectionHeader::from)
    }

    /// Saves `value`, or replaces it by what was saved.
    ///
    /// # Errors
    /// It cannot be written, or what was saved is no `T`.
    #[cfg_attr(not(feature = "durable"), allow(clippy::unnecessary_wraps, reason = "nothing is saved then"))]
    pub fn part<T: Serialize + DeserializeOwned>(&mut self, name: &str, value: &mut T) -> Result<(), KeepError> {
        #[cfg(feature = "durable")]
        {
            let title = self.title(name);
            match &mut self.mode {
                Mode::Check(_) => {}
                Mode::Save(to) => {
                    to.begin(&title)?;
                    to.entry(value)?;
                    to.end()?;
                }
                Mode::Load(from) => {
                    let mut found = None;
                    from.each_state(&title, from.initial(&title, value)?, &mut |entry: T| {
                        found.get_or_insert(entry);
                        true
                    })?;
                    from.check_whole(&title);
                    if let Some(found) = found {
                        *value = found;
                    }
                }
            }
        }
        Ok(())
    }

    /// Saves or loads a state of many entries. It loads those that `share` assigns to this partition.
    ///
    /// # Errors
    /// Fails if an entry cannot be written, or if a saved one has another type.
    #[cfg(feature = "durable")]
    pub fn table<T: Table>(
        &mut self,
        name: &str,
        table: &mut T,
        share: &dyn Fn(&T::Key) -> Share,
    ) -> Result<(), KeepError> {
        let title = self.title(name);
        match &mut self.mode {
            Mode::Check(_) => {}
            Mode::Save(to) => {
                to.begin(&title)?;
                table.save(&mut table::Entries(to))?;
                to.end()?;
            }
            Mode::Load(from) => table::load(from, &title, table, share)?,
        }
        Ok(())
    }

    /// Saves or loads a state that has several tables, as one value. `take` moves the entries of a saved one into it for which it
    /// is told that they belong to this part. Numbers outside the tables keep their saved values, except for
    /// [accumulators](Parts::accumulators).
    ///
    /// # Errors
    /// It cannot be written, or what was saved is no `T`.
    #[cfg(feature = "durable")]
    pub fn tables<T: Serialize + DeserializeOwned>(
        &mut self,
        name: &str,
        state: &mut T,
        take: impl Fn(&mut T, T, &mut dyn FnMut(Share) -> bool),
    ) -> Result<(), KeepError> {
        let (partitioned, declared) = (self.partitioned.take(), std::mem::take(&mut self.accumulators));
        let may_unite = !std::mem::take(&mut self.requires_equal_copies);
        if !self.is_migration() {
            return self.own_tables(name, state, take, partitioned, declared);
        }
        let title = self.title(name);
        let Mode::Load(from) = &mut self.mode else { return Ok(()) };
        let (own, mut merge) = (from.part, merge::Merge::new(state, from.was_split(&title), partitioned.clone()));
        let (mut audit, mut totals) =
            (audit::Audit::new(state), accumulators::Totals::new(from.list(&title, accumulators::section)?));
        let mut ids = accumulators::LastIds::default();
        from.each_state(&title, from.initial(&title, state)?, &mut |saved: T| {
            audit.add(&saved);
            totals.add(&saved);
            ids.add(&saved);
            let mut is_known = merge.add(state, &saved) || partitioned.is_some();
            take(state, saved, &mut |share| {
                let is_own = share == Share::All || Some(share) == own.map(Share::Part);
                is_known &= share != Share::Unknown;
                audit.route(is_own);
                is_own
            });
            is_known
        })?;
        merge.reconcile_copies(state, audit.routed, may_unite);
        merge.ignore_numbers(|path| totals.has(path));
        if from.is_saved(&title)
            && let Err(why) = totals.distribute(state, &declared, own == Some(0)).and_then(|()| ids.distribute(state))
        {
            from.refuse_state(&title, why);
        }
        let expects_initial = partitioned.is_none() && from.expects_initial_numbers(&title);
        from.refuse_merge(&title, &merge.conflicts(state, expects_initial));
        let zeroed = Vec::from_iter(declared.iter().filter(|[_, merge, _]| own != Some(0) && merge.ends_with("sum")));
        if let Err(why) = audit.check(state, partitioned.as_deref(), &totals, &zeroed) {
            from.refuse_state(&title, why);
        }
        Ok(())
    }

    /// Declares that the next call of [`Parts::tables`] loads a state of which only `tables` are partitioned. Every partition has a
    /// copy of the rest, which `take` must keep.
    #[cfg(feature = "durable")]
    pub fn copies_outside(&mut self, tables: &[&str]) {
        self.partitioned = Some(tables.iter().map(ToString::to_string).collect());
    }

    /// Declares that no plan can have partitioned other tables than those of [`Parts::copies_outside`]. If the saved states differ in
    /// another one, their copies have diverged, and the next call of [`Parts::tables`] refuses them.
    #[cfg(feature = "durable")]
    pub fn requires_equal_copies(&mut self) {
        self.requires_equal_copies = true;
    }

    /// Returns whether the drained state of a whole fault domain is being loaded, which may have had another plan.
    #[cfg(feature = "durable")]
    pub fn is_migration(&self) -> bool {
        self.migrated_part().is_some()
    }

    /// Saves or loads the locks of a `scan`. A migration drains all messages first, so it finds none.
    ///
    /// # Errors
    /// Fails like [`Parts::part`].
    #[cfg(feature = "durable")]
    pub fn locks<E: Serialize + DeserializeOwned>(
        &mut self,
        name: &str,
        locks: &mut crate::locks::KeyLocks<E>,
    ) -> Result<(), KeepError> {
        if self.is_migration() { Ok(()) } else { self.part(name, locks) }
    }

    /// Returns whether the next stream is about to be loaded. A list must then drop its initial elements, since loading appends.
    #[cfg(feature = "durable")]
    pub fn is_saved(&self) -> bool {
        matches!((&self.mode, self.stream), (Mode::Load(from), Some(stream)) if from.is_saved(&stream.into()))
    }

    /// Returns whether the next stream is about to be loaded from a section that has only the name of its `field`.
    ///
    /// Earlier releases saved a `scan` or `fold` whose state is a `Vec` in this way, with one entry for each element.
    #[cfg(feature = "durable")]
    pub fn is_unnamed(&mut self, field: &str) -> bool {
        let (Mode::Load(from), Some(stream)) = (&mut self.mode, self.stream) else { return false };
        let is_unnamed = from.adopt_unnamed(&stream.into(), field);
        self.stream.take_if(|_| is_unnamed && !from.is_take_over());
        is_unnamed
    }

    /// Whether the next stream continues a single saved state. A location of one part then loads it whole, with [`Parts::part`].
    #[cfg(feature = "durable")]
    pub fn has_one_state(&self) -> bool {
        match (&self.mode, self.stream) {
            (Mode::Load(from), Some(stream)) => from.saved_states(&stream.into()) <= 1,
            _ => true,
        }
    }

    /// Says what clients depend on: their ports, and how these are reached. Where it is the same, clients of another version of
    /// the program go on.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn clients(&mut self, form: u64) -> Result<(), KeepError> {
        #[cfg(feature = "durable")]
        match &mut self.mode {
            Mode::Save(to) => return to.value(CLIENTS_FORM, &form).and_then(|()| to.value(GUARDED, &1_u32)),
            Mode::Load(from) if from.is_nameless() => return Err(KeepError::new(NAMELESS)),
            Mode::Load(from) => from.clients_form = Some(form),
            Mode::Check(_) => {}
        }
        Ok(())
    }

    /// Lists all states in this process's fault domains, before any of them is saved or loaded.
    ///
    /// # Errors
    /// Fails if the `list` cannot be written, or a saved one cannot be read.
    #[cfg(feature = "durable")]
    pub fn states(&mut self, list: &str) -> Result<(), KeepError> {
        match &mut self.mode {
            Mode::Save(to) => to.value(identity::SECTION, &list),
            Mode::Load(from) if from.is_take_over() => from.pair_states(list),
            Mode::Check(_) => {
                self.list = Some(list.into());
                Ok(())
            }
            Mode::Load(_) => Ok(()),
        }
    }

    /// Compares the hash of what the parts after it are made of with the saved one.
    ///
    /// # Errors
    /// The program has other types, or other operators with state.
    pub fn form(&mut self, form: u64) -> Result<(), KeepError> {
        let mut saved = form;
        self.forms += 1;
        let name = format!("{FORM} {}", self.forms);
        #[cfg(feature = "durable")]
        if let Mode::Load(from) = &self.mode
            && from.is_take_over()
        {
            return Ok(());
        }
        self.part(&name, &mut saved)?;
        if saved == form {
            return Ok(());
        }
        Err(KeepError::new(
            "it was saved by a version of the program with different types, keys or stateful operators. Migrate it with \
             `suki-opt upgrade`, start that version, or choose another --data",
        ))
    }
}
