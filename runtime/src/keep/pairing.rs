//! Finds the old state that each state of an edited program continues.
//!
//! States are paired by name. Their content has two uses: it shows that a state was only renamed, and that a name may have passed to
//! another state, in which case the user must decide. Several unnamed operators or uses of a flow in one statement have *numbered* names,
//! such as `sums` and `sums_2`. Such a number is only a position in the text, so it never decides alone.

use super::identity::State;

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

/// Returns the predecessor of each new state. `renamed` and `dropped` have the arguments of `--rename` and `--drop`. In the same plan,
/// the name decides in any case.
pub(super) fn pair(
    old_states: &[State],
    new_states: &[State],
    (renamed, dropped): (&[(String, String)], &[String]),
    is_same_plan: bool,
) -> Vec<Predecessor> {
    let (found, is_open) = (vec![Predecessor::None; new_states.len()], vec![true; old_states.len()]);
    let mut pairs = Pairs { old: old_states, new: new_states, found, is_open };
    pairs.assign(renamed);
    pairs.add(|old, new| old.name == new.name && is_same_plan);
    pairs.add_unchanged();
    pairs.refuse_contested();
    // Dropping one of two contested states does not decide the other.
    pairs.add(|old, new| old.name == new.name && dropped.contains(&new.name));
    pairs.add(|old, new| old.name == new.name && !is_numbered([old_states, new_states], new));
    pairs.add_numbered();
    pairs.refuse(|old, new| old.name == new.name);
    // Any other state with the same content has been renamed.
    pairs.add(State::has_content_of);
    pairs.found
}

/// Returns the pairs of positions that share neither with another pair.
pub(super) fn sole(pairs: Vec<(usize, usize)>) -> Vec<(usize, usize)> {
    let is_sole = |it: &(usize, usize)| pairs.iter().filter(|other| other.0 == it.0 || other.1 == it.1).count() == 1;
    pairs.iter().copied().filter(is_sole).collect()
}

/// The ways in which two states with numbered names can show that they are one.
const EVIDENCE: [fn(&State, &State) -> bool; 3] =
    [|old, new| old.shares(new, |it| it.inputs), |old, new| old.shares(new, |it| it.own), State::has_readers_of];

/// Lists the states among `all` that [are relatives](are_relatives) of `state`.
fn family<'a>(all: impl IntoIterator<Item = &'a State>, state: &State) -> Vec<&'a State> {
    all.into_iter().filter(|it| are_relatives(it, state)).collect()
}

/// Returns whether the name of `state` is one of a numbered series in either of the two `versions`.
fn is_numbered(versions: [&[State]; 2], state: &State) -> bool {
    let is_series =
        |all: Vec<&State>| all.len() > 1 && (state.is_unnamed() || all.iter().any(|it| it.name == state.stem()));
    versions.into_iter().any(|all| is_series(family(all, state)))
}

/// Returns whether two states have the same name. The number of an unnamed operator is no part of it.
fn are_namesakes(old: &State, new: &State) -> bool {
    old.name == new.name || new.is_unnamed() && are_relatives(old, new)
}

/// Returns whether the names of two states of one kind differ at most in a number.
fn are_relatives(one: &State, other: &State) -> bool {
    one.has_kind_of(other) && one.stem() == other.stem()
}

/// The pairs that have been found so far.
struct Pairs<'a> {
    old: &'a [State],
    new: &'a [State],
    found: Vec<Predecessor>,
    /// Whether each old state still lacks a successor.
    is_open: Vec<bool>,
}

impl<'a> Pairs<'a> {
    fn set(&mut self, new: usize, predecessor: Predecessor) {
        self.found[new] = predecessor;
        if let Some(old) = predecessor.position() {
            self.is_open[old] = false;
        }
    }

    fn open_old(&self) -> Vec<(usize, &'a State)> {
        self.old.iter().enumerate().filter(|(at, _)| self.is_open[*at]).collect()
    }

    fn open_new(&self) -> Vec<(usize, &'a State)> {
        self.new.iter().enumerate().filter(|(at, _)| self.found[*at] == Predecessor::None).collect()
    }

    /// Lists the positions of the remaining old and new states that have the same kind and `fit`.
    fn candidates(&self, fit: impl Fn(&State, &State) -> bool) -> Vec<(usize, usize)> {
        let news = self.open_new();
        let all = self.open_old().into_iter().flat_map(|old| news.iter().map(move |new| (old, *new)));
        all.filter(|((_, old), (_, new))| old.has_kind_of(new) && fit(old, new))
            .map(|(old, new)| (old.0, new.0))
            .collect()
    }

    /// Pairs the remaining states that `fit` each other, and no third one.
    fn add(&mut self, fit: impl Fn(&State, &State) -> bool) {
        for (old, new) in sole(self.candidates(fit)) {
            self.set(new, Predecessor::Found(old));
        }
    }

    /// Pairs the states whose content is unchanged: those with the same name, and then those whose numbers have changed.
    fn add_unchanged(&mut self) {
        let versions @ [olds, news] = [self.old, self.new];
        let has_twin = |it: &State| {
            let has_two = |all| family(all, it).iter().filter(|other| other.has_content_of(it)).count() > 1;
            is_numbered(versions, it) && versions.into_iter().any(has_two)
        };
        let is_equal =
            |old: &State, new: &State| old.has_content_of(new) && (!has_twin(new) || old.has_readers_of(new));
        self.add(|old, new| old.name == new.name && is_equal(old, new));
        // The author may have numbered a `let`, so it follows its content only if all of its series have merely changed places.
        let has_moved =
            |old: &&State| family(news, old).iter().any(|new| old.has_content_of(new) && old.has_readers_of(new));
        let is_reordered = |it: &State| is_numbered([olds; 2], it) && family(olds, it).iter().all(has_moved);
        self.add(|old, new| are_relatives(old, new) && is_equal(old, new) && (new.is_unnamed() || is_reordered(new)));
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

    /// Pairs the changed states with numbered names for which all [`EVIDENCE`] that distinguishes them agrees, and then the last one.
    fn add_numbered(&mut self) {
        let links =
            EVIDENCE.map(|fits| sole(self.candidates(|old, new| are_relatives(old, new) && fits(old, new)))).concat();
        let (olds, news) = (self.open_old(), self.open_new());
        for &(at, to) in &links {
            let (old, new) = (&self.old[at], &self.new[to]);
            // An added or removed state shifts the numbers of the others.
            let [before, after] = [&olds, &news].map(|open| family(open.iter().map(|it| it.1), old).len());
            let is_agreed = before == after && links.iter().all(|it| (it.0 == at) == (it.1 == to));
            if is_agreed && (old.name == new.name || new.is_unnamed() && old.shares(new, |it| it.inputs)) {
                self.set(to, Predecessor::Found(at));
            }
        }
        for (old, new) in sole(self.candidates(are_relatives)) {
            if self.old[old].name == self.new[new].name {
                self.set(new, Predecessor::Found(old));
            }
        }
    }

    /// Marks the remaining states that `fit` as ambiguous.
    fn refuse(&mut self, fit: impl Fn(&State, &State) -> bool) {
        for (old, new) in self.candidates(fit) {
            self.set(new, Predecessor::Ambiguous(old));
        }
    }

    /// Applies `--rename`. The name of a statement also stands for the operators within it, such as `sold.join`.
    fn assign(&mut self, renamed: &[(String, String)]) {
        for (at, old) in self.old.iter().enumerate() {
            for (from, to) in renamed {
                let within = old.name.strip_prefix(from).filter(|rest| rest.is_empty() || rest.starts_with('.'));
                let Some(name) = within.map(|rest| format!("{to}{rest}")) else { continue };
                self.is_open[at] = false;
                if let Some(new) = self.new.iter().position(|new| new.name == name && new.has_kind_of(old)) {
                    self.found[new] = Predecessor::Assigned(at);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
