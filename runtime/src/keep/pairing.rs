//! Finds the old state that each state of an edited program continues.
//!
//! States are paired by their [identity](Identity). Their content has two uses: it shows that a state was only renamed or moved, and that
//! a name may have passed to another state, in which case the user must decide.

use super::identity::{Identity, State};
use super::old_data;
use crate::stored::report::within;

/// The predecessor of a new state.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Predecessor {
    /// It has none, and starts empty.
    None,
    /// The old state at this position.
    Found(usize),
    /// The old state at this position, which `--rename` names.
    Assigned(usize),
    /// It may continue the old state at this position, or another one.
    Ambiguous(usize),
}

impl Predecessor {
    /// Returns the position of the old state.
    pub fn position(self) -> Option<usize> {
        match self {
            Self::None => None,
            Self::Found(at) | Self::Assigned(at) | Self::Ambiguous(at) => Some(at),
        }
    }
}

/// Returns the predecessor of each new state. `renamed` has the arguments of `--rename`. The same plan has the same sections.
pub(super) fn pair(old: &[State], new: &[State], renamed: &[(String, String)], is_same_plan: bool) -> Vec<Predecessor> {
    let mut pairs = Pairs { old, new, found: vec![Predecessor::None; new.len()], is_open: vec![true; old.len()] };
    let versions = [old, new];
    pairs.assign(renamed);
    pairs.add(|old, new| is_same_plan && old.name == new.name);
    pairs.add(|old, new| has_identity_of(old, new) && old.has_content_of(new));
    pairs.add(|old, new| old_data::is_unchanged(old, new, versions));
    pairs.refuse_contested();
    pairs.add(has_identity_of);
    pairs.add(|old, new| old_data::is_edited(old, new, versions));
    // Among the states of one statement, equal content does not show which is which.
    let is_among = |old: &State, new: &State| {
        have_one_statement(old, new) && new.identity.as_ref().is_some_and(|it| it.among.is_some())
    };
    pairs.add(|old, new| old.has_content_of(new) && !is_among(old, new) && !old_data::has_twin(old, versions));
    pairs.refuse(are_namesakes);
    pairs.found
}

/// Lists the new states whose entries the flags exchange, although the `plain` pairs without flags leave no doubt about them.
///
/// Such flags would exchange the states again at each start.
pub(super) fn needless_exchanges(plain: &[Predecessor], found: &[Predecessor]) -> Vec<usize> {
    let is_needless = |at: &usize| match (plain[*at], found[*at]) {
        (Predecessor::Found(own), Predecessor::Assigned(other)) => {
            own != other && plain.contains(&Predecessor::Found(other)) && found.contains(&Predecessor::Assigned(own))
        }
        _ => false,
    };
    (0..found.len()).filter(is_needless).collect()
}

/// Returns whether `--rename FROM=TO` moves the state `old` to `new`. The name of a statement stands for all states within it.
pub(super) fn moves((from, to): &(String, String), old: &State, new: &State) -> bool {
    from != to
        && old.has_kind_of(new)
        && within(old.label(), from).is_some_and(|rest| within(new.label(), to) == Some(rest))
}

/// Returns the pairs of positions that share neither with another pair.
pub(super) fn sole(pairs: Vec<(usize, usize)>) -> Vec<(usize, usize)> {
    let is_sole = |it: &(usize, usize)| pairs.iter().filter(|other| other.0 == it.0 || other.1 == it.1).count() == 1;
    pairs.iter().copied().filter(is_sole).collect()
}

pub(super) fn have_one_statement(old: &State, new: &State) -> bool {
    old.identities(new).is_some_and(|(old, new)| old.statement == new.statement && old.op == new.op)
}

/// Returns whether two states have the same identity. If names do not distinguish them from others, their statement must be unchanged.
fn has_identity_of(old: &State, new: &State) -> bool {
    have_one_statement(old, new) && old.identities(new).is_some_and(|(old, new)| old.among == new.among)
}

/// Returns whether a user would take two states for the same one by their names.
fn are_namesakes(old: &State, new: &State) -> bool {
    let place = |it: &Identity| it.among.map(|(_, position, count)| (position, count));
    match old.identities(new) {
        Some((one, other)) => one.label == other.label || have_one_statement(old, new) && place(one) == place(other),
        None => old.name == new.name,
    }
}

/// The pairs that have been found so far.
struct Pairs<'a> {
    old: &'a [State],
    new: &'a [State],
    found: Vec<Predecessor>,
    /// Whether each old state still lacks a successor.
    is_open: Vec<bool>,
}

impl Pairs<'_> {
    fn set(&mut self, new: usize, predecessor: Predecessor) {
        self.found[new] = predecessor;
        if let Some(old) = predecessor.position() {
            self.is_open[old] = false;
        }
    }

    /// Lists the positions of the remaining old and new states that have the same kind and `fit`.
    fn candidates(&self, fit: impl Fn(&State, &State) -> bool) -> Vec<(usize, usize)> {
        let olds = (0..self.old.len()).filter(|at| self.is_open[*at]);
        let news = || (0..self.new.len()).filter(|at| self.found[*at] == Predecessor::None);
        let fits = |old: &State, new: &State| old.has_kind_of(new) && fit(old, new);
        let all = olds.flat_map(|old| news().map(move |new| (old, new)));
        all.filter(|(old, new)| fits(&self.old[*old], &self.new[*new])).collect()
    }

    /// Pairs the remaining states that `fit` each other, and no third one.
    fn add(&mut self, fit: impl Fn(&State, &State) -> bool) {
        for (old, new) in sole(self.candidates(fit)) {
            self.set(new, Predecessor::Found(old));
        }
    }

    /// Refuses the namesakes of which one has the content of a state with another name.
    fn refuse_contested(&mut self) {
        let moved = self.candidates(|old, new| old.has_content_of(new) && !are_namesakes(old, new));
        for (old, new) in self.candidates(are_namesakes) {
            if moved.iter().any(|it| it.0 == old || it.1 == new) {
                self.set(new, Predecessor::Ambiguous(old));
            }
        }
    }

    /// Marks the remaining states that `fit` as ambiguous.
    fn refuse(&mut self, fit: impl Fn(&State, &State) -> bool) {
        for (old, new) in self.candidates(fit) {
            if self.is_open[old] && self.found[new] == Predecessor::None {
                self.set(new, Predecessor::Ambiguous(old));
            }
        }
    }

    /// Applies `--rename`. A state that a flag names exactly gets no other successor, even if its target does not exist.
    fn assign(&mut self, renamed: &[(String, String)]) {
        for (old, new) in self.candidates(|old, new| renamed.iter().any(|flag| moves(flag, old, new))) {
            self.set(new, Predecessor::Assigned(old));
        }
        // A state that is moved and also keeps its name is copied.
        for (at, old) in self.old.iter().enumerate() {
            let stays = renamed.iter().any(|(from, to)| from == to && from == old.label()) && !self.is_open[at];
            let namesake = self.new.iter().position(|new| stays && new.label() == old.label() && new.has_kind_of(old));
            if let Some(new) = namesake.filter(|new| self.found[*new] == Predecessor::None) {
                self.set(new, Predecessor::Assigned(at));
            }
        }
        for (old, is_open) in self.old.iter().zip(&mut self.is_open) {
            *is_open &= !renamed.iter().any(|(from, to)| from != to && from == old.label());
        }
    }
}

#[cfg(test)]
mod tests;
