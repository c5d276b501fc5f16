//! Converts the states of a plan that does not store exactly those of its source.
//!
//! Such plans are those of earlier releases, and those made without `--durable`. They may have merged, moved, removed or narrowed a
//! state. A merged state continues under each of its names. The others cannot be restored, so no new state may take their place unless
//! the user confirms it.

use crate::control::SectionHeader;
use crate::keep::KeepError;
use crate::keep::identity::{self, State};
use crate::keep::old_data::is_unnamed;
use crate::keep::pairing::{Predecessor, sole};
use crate::keep::sections::Saved;
use serde::Deserialize;

/// The name of the section in which 0.1.6 lists its states. That list has further fields, and the names that the plan gave.
const LINEAGES: &str = "the lineage of states, version 1";

/// The name of the section that lists each `unique` which lacks old elements, because a plan had removed it. Snapshots pass it on.
pub(crate) const INCOMPLETE: &str = "incomplete states, version 1";

/// The differences between a state of a plan and that of its source.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(in crate::keep) struct Marks {
    /// Whether this is a join whose inputs the plan filters or projects.
    is_narrowed: bool,
    /// The hash of the operators that make this `unique` redundant, if there are such.
    premise: Option<u64>,
    /// Whether it has no operator of its own. It then has a `premise` or a `holder`.
    is_omitted: bool,
    /// The operator that has its entries, and whether that is at another location.
    holder: Option<String>,
    is_moved: bool,
    /// Whether the plan has added it to withhold elements that the receiver is known to have.
    is_added: bool,
    /// Whether it is in the section [`INCOMPLETE`].
    #[serde(skip)]
    is_incomplete: bool,
}

impl State {
    /// Returns whether the plan has an operator for this state alone.
    pub fn has_operator(&self) -> bool {
        !self.inexact.is_omitted
    }

    /// Returns whether the plan stores something else than the source does.
    pub fn is_rewritten(&self) -> bool {
        self.inexact.is_omitted || self.inexact.is_narrowed || self.inexact.is_added
    }

    /// Returns whether this is the state `old`, which a plan has moved or removed, and is still moved or redundant in the same way.
    fn is_absent_like(&self, old: &Self) -> bool {
        let marks = |it: &Self| (it.inexact.is_moved, it.inexact.premise);
        self.has_kind_of(old) && self.name == old.name && marks(self) == marks(old)
    }

    /// Describes how the new state `name` can continue this inexact one.
    fn advice(&self, name: &str) -> String {
        let was = &self.name;
        match self.inexact {
            Marks { is_moved: true, .. } => {
                format!("the old plan kept `{was}` at its sender: write that `unique` before the `send`")
            }
            _ if self.inexact.is_narrowed || self.section.is_none() && self.op == "join" => format!(
                "the old plan stored `{was}` behind a filter or projection: write those before the join, as `plan.ir` does, and use \
                 `--rename {was}={name}`"
            ),
            _ if self.section.is_none() => {
                format!("the old plan removed the redundant `{was}`: keep the operators before it")
            }
            _ => format!(
                "it may continue `{was}`, which the old plan merged with another state: if so, use `--rename {was}={name}`"
            ),
        }
    }
}

/// Returns the entries of the section [`INCOMPLETE`].
pub(crate) fn incomplete_states(file: &mut Saved) -> Result<Vec<String>, KeepError> {
    if file.find(|title| title.name == INCOMPLETE).is_some() { file.value(INCOMPLETE) } else { Ok(Vec::new()) }
}

/// Replaces each of the `operators` that holds several states of the source by those states, and adds the `listed` ones that none holds.
pub(in crate::keep) fn with_omitted(operators: Vec<State>, listed: &[State]) -> Vec<State> {
    let mut all: Vec<State> = Vec::new();
    for state in listed.iter().filter(|it| it.inexact.is_omitted) {
        let State { name, inexact, .. } = state.clone();
        let holder = operators.iter().find(|it| Some(&it.name) == inexact.holder.as_ref() && it.has_kind_of(state));
        let is_new = !all.iter().any(|it| it.name == name && it.has_kind_of(state));
        if is_new && (holder.is_some() || inexact.is_moved || inexact.holder.is_none()) {
            all.push(holder.map_or(state.clone(), |it| State { name, ..it.clone() }));
        }
    }
    let is_own = |it: &State| !all.iter().any(|shared| shared.section == it.section && shared.has_kind_of(it));
    let own = Vec::from_iter(operators.into_iter().filter(is_own));
    [own, all].concat()
}

/// The states in the snapshots of the old program.
pub(in crate::keep) struct Stored {
    /// The states that have entries there.
    pub states: Vec<State>,
    /// The states of the source that the plan has moved or removed.
    absent: Vec<State>,
    /// Whether the plan is from 0.1.5 or earlier, and so may have changed states without listing them.
    is_unlisted: bool,
    /// Whether unnamed states have the names of the plan's statements, as in 0.1.6 and earlier.
    has_plan_names: bool,
    /// Whether the stored plan shows that the program has been edited.
    pub is_edited: bool,
}

impl Stored {
    /// Reads the states in `files`. `marks` has the findings of the command line, such as that the old program has run as written.
    pub fn read(files: &mut [Saved], marks: &[String]) -> Result<Self, KeepError> {
        let [as_written, is_edited] =
            [SectionHeader::UNLISTED, SectionHeader::EDITED].map(|mark| marks.iter().any(|it| it == mark));
        let mut current = State::saved(files, identity::SECTION)?;
        current.iter_mut().flatten().for_each(|it| it.has_source_hashes = !it.is_rebuilt && it.hashes.is_some());
        let has_plan_names = current.is_none() && !as_written;
        let listed = if current.is_some() { current } else { State::saved(files, LINEAGES)? };
        let marked = files.iter_mut().map(incomplete_states).collect::<Result<Vec<_>, _>>()?.concat();
        let is_unlisted = !as_written && (listed.is_none() || marked.iter().any(|it| it == SectionHeader::UNLISTED));
        let listed = listed.unwrap_or_default();
        let sections = files.iter().flat_map(|file| &file.sections).map(|it| (&it.title, it.entries));
        let mut operators = State::of_sections(sections, &listed);
        operators.iter_mut().for_each(|it| it.inexact.is_incomplete = marked.contains(&it.name));
        let (states, absent) = with_omitted(operators, &listed).into_iter().partition(|it| it.section.is_some());
        Ok(Self { states, absent, is_unlisted, has_plan_names, is_edited })
    }

    /// Adds the predecessors that an old plan has hidden.
    ///
    /// It may have moved an unnamed state to another statement, which its own operator and its readers then identify. A plan of
    /// 0.1.5 or earlier may also have merged equal states, each of which gets a copy.
    pub fn complete(&self, new: &[State], found: &mut [Predecessor]) {
        let is_left = |old: &usize| self.has_plan_names && found.iter().all(|it| it.position() != Some(*old));
        let open = |old| (0..new.len()).filter(|at| found[*at] == Predecessor::None).map(move |at| (old, at));
        let fits = |(old, new): (&State, &State)| {
            old.has_kind_of(new)
                && is_unnamed(old)
                && is_unnamed(new)
                && old.shares(new, |it| it.own)
                && old.has_readers_of(new)
        };
        let all = (0..self.states.len()).filter(is_left).flat_map(open);
        for (old, at) in sole(Vec::from_iter(all.filter(|(old, at)| fits((&self.states[*old], &new[*at]))))) {
            found[at] = Predecessor::Found(old);
        }
        for (at, state) in new.iter().enumerate().filter(|_| self.is_unlisted) {
            let mut twins = new.iter().zip(&*found).filter(|(it, _)| it.has_kind_of(state) && it.has_content_of(state));
            if let (Predecessor::None, Some(old)) = (found[at], twins.find_map(|(_, found)| found.position())) {
                found[at] = Predecessor::Found(old);
            }
        }
    }

    /// Returns whether a plan of 0.1.5 or earlier may have changed a state of the author, and an edit may now depend on that.
    fn may_hide(&self, state: &State) -> bool {
        self.is_unlisted && self.is_edited && state.identity.as_ref().is_some_and(|it| !it.is_library)
    }

    /// Returns a doubt if the new state at position `at` is right only if such a plan has not changed its predecessor.
    pub fn doubt(&self, new: &[State], found: &[Predecessor], at: usize) -> Option<String> {
        let state = Some(&new[at]).filter(|it| self.may_hide(it))?;
        let Predecessor::Found(old) = found[at] else { return None };
        let old = &self.states[old];
        let risk = if state.name != old.name && found.iter().filter(|it| **it == found[at]).count() > 1 {
            format!("merged it with `{}`, of which it would get a copy", old.name)
        } else if state.op == "join" && !old.has_content_of(state) {
            "discarded elements before this join".into()
        } else {
            return None;
        };
        Some(format!("the data is from 0.1.5 or earlier, whose plan may have {risk}"))
    }

    /// Returns the reason why the new state at position `at` would not get the entries that it has in the source.
    pub fn objection(&self, new: &[State], found: &[Predecessor], at: usize) -> Option<String> {
        let (state, name) = (&new[at], new[at].label());
        if !self.fits_new_plan(new, found, at) {
            return Some(
                "this plan merges, moves or removes it, which is wrong for its stored entries: plan with `--durable`"
                    .into(),
            );
        }
        match found[at] {
            Predecessor::Found(old) if self.states[old].inexact.is_narrowed => {
                Some(&self.states[old]).filter(|old| !old.has_content_of(state)).map(|old| old.advice(name))
            }
            Predecessor::Found(old) => {
                let Marks { is_incomplete, premise, .. } = self.states[old].inexact;
                (is_incomplete && premise != state.inexact.premise).then(|| {
                    format!(
                        "it lacks the elements of a plan that removed it: accept that with `--rename {name}={name}`"
                    )
                })
            }
            Predecessor::None => {
                // The supervisor refuses any other old state that is left over, if it has entries.
                let continued = || found.iter().filter_map(|it| Some(&self.states[it.position()?]));
                let is_hidden = |old: &&State| {
                    let mut sharing =
                        continued().filter(|it| it.has_kind_of(old) && it.section == old.section).peekable();
                    (old.inexact.is_narrowed || sharing.peek().is_some()) && sharing.all(|it| it.name != old.name)
                };
                let absent = self.absent.iter().filter(|old| new.iter().all(|it| !it.is_absent_like(old)));
                let Some(old) = self.states.iter().filter(is_hidden).chain(absent).find(|old| old.has_kind_of(state))
                else {
                    let old = self.states.iter().find(|old| old.has_kind_of(state) && old.entries > 0);
                    return old.filter(|_| self.may_hide(state)).map(|old| {
                        let why = format!(
                            "the plan of 0.1.5 or earlier may have merged it with a state such as `{}`",
                            old.name
                        );
                        format!("{why}: open the data with the unedited program first; `--drop {name}` starts it empty")
                    });
                };
                let leftover = if old.inexact.is_narrowed { format!(" --drop {}", old.name) } else { String::new() };
                Some(format!("{}; `--drop {name}{leftover}` starts it empty", old.advice(name)))
            }
            Predecessor::Assigned(_) | Predecessor::Ambiguous(_) => None,
        }
    }

    /// Returns whether the new plan, if it is inexact, can hold the state at position `at`.
    ///
    /// Merged states must continue the same entries. An absent one must have been absent before, beside unchanged states.
    fn fits_new_plan(&self, new: &[State], found: &[Predecessor], at: usize) -> bool {
        let old = |at: usize| found[at].position().map(|old| &self.states[old]);
        let mut stored = (0..new.len()).filter(|other| new[*other].section.is_some() && new[*other].op == new[at].op);
        match &new[at].section {
            None => {
                self.absent.iter().any(|old| new[at].is_absent_like(old))
                    && stored.all(|other| old(other).is_some_and(|old| old.has_content_of(&new[other])))
            }
            section => stored
                .filter(|other| new[*other].section == *section)
                .all(|other| old(other).map(|it| &it.section) == old(at).map(|it| &it.section)),
        }
    }

    /// Returns the entries of the section [`INCOMPLETE`] after the migration. The mark of an unlisted plan stays as long as that plan.
    pub fn incomplete(&self, new: &[State], found: &[Predecessor], is_same_plan: bool) -> Vec<String> {
        let lacks_elements = |(state, found): &(&State, &Predecessor)| match found {
            Predecessor::Found(old) => self.states[*old].inexact.is_incomplete,
            Predecessor::None => self.is_unlisted || self.absent.iter().any(|old| old.has_kind_of(state)),
            Predecessor::Assigned(_) | Predecessor::Ambiguous(_) => false,
        };
        let redundant = new.iter().zip(found).filter(|(it, _)| it.inexact.premise.is_some() && it.has_operator());
        let unlisted = (self.is_unlisted && is_same_plan).then(|| SectionHeader::UNLISTED.into());
        redundant.filter(lacks_elements).map(|(it, _)| it.name.clone()).chain(unlisted).collect()
    }
}
