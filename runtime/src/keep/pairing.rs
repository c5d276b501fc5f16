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

/// Returns the predecessor of each `new` state. `renamed` has the arguments of `--rename`, and `keeps_name` tells for which states the
/// name decides in any case.
pub(super) fn pair(
    old: &[State],
    new: &[State],
    renamed: &[(String, String)],
    keeps_name: impl Fn(&State) -> bool,
) -> Vec<Predecessor> {
    let mut pairs = Pairs { old, new, found: vec![Predecessor::None; new.len()], is_open: vec![true; old.len()] };
    pairs.assign(renamed);
    pairs.add(|old, new| old.name == new.name && keeps_name(new));

    // States whose content is unchanged.
    let family = |all: &'_ [State], of: &State| Vec::from_iter(all.iter().filter(|it| are_relatives(it, of)).cloned());
    let is_numbered = |it: &State| {
        [family(old, it), family(new, it)]
            .iter()
            .any(|all| all.len() > 1 && (it.is_unnamed() || all.iter().any(|other| other.name == it.stem())))
    };
    let has_twin = |it: &State| {
        let has_two = |all| family(all, it).iter().filter(|other| other.has_content_of(it)).count() > 1;
        is_numbered(it) && (has_two(old) || has_two(new))
    };
    let is_equal = |old: &State, new: &State| {
        old.has_content_of(new) && (!has_twin(new) || old.readers.is_some() && old.readers == new.readers)
    };
    let is_reordered =
        |it: &State| family(old, it).iter().all(|old| family(new, it).iter().any(|new| is_equal(old, new)));
    let is_position = |it: &State| it.is_unnamed() || is_numbered(it) && is_reordered(it) && family(old, it).len() > 1;
    pairs.add(|old, new| old.name == new.name && is_equal(old, new));
    pairs.add(|old, new| are_relatives(old, new) && is_position(new) && is_equal(old, new));

    // A state whose content now has another name.
    let is_namesake = |old: &State, new: &State| old.name == new.name || new.is_unnamed() && are_relatives(old, new);
    let (olds, news) = (pairs.open_old(), pairs.open_new());
    let is_contested = |old: &State, new: &State| {
        let has_moved =
            |old: &State, new: &State| old.has_kind_of(new) && old.has_content_of(new) && !is_namesake(old, new);
        news.iter().any(|(_, other)| has_moved(old, other)) || olds.iter().any(|(_, other)| has_moved(other, new))
    };
    pairs.refuse(|old, new| is_namesake(old, new) && is_contested(old, new));

    // Edited states. A number needs the support of the inputs or the operator, unless no other state is left.
    pairs.add(|old, new| old.name == new.name && !is_numbered(new));
    let supports: [fn(&State, &State) -> bool; 3] =
        [|old, new| old.shares(new, |it| it.inputs), |old, new| old.shares(new, |it| it.own), |_, _| true];
    for support in supports {
        pairs.add_namesakes(|old, new| are_relatives(old, new) && support(old, new));
    }
    pairs.refuse(|old, new| old.name == new.name);

    // Renamed states.
    pairs.add(State::has_content_of);
    pairs.found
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
        for (old, new) in self.sole_candidates(fit) {
            (self.found[new], self.is_open[old]) = (Predecessor::Found(old), false);
        }
    }

    /// Pairs states like [`Self::add`], but only those with the same name.
    fn add_namesakes(&mut self, fit: impl Fn(&State, &State) -> bool) {
        for (old, new) in self.sole_candidates(fit) {
            if self.old[old].name == self.new[new].name {
                (self.found[new], self.is_open[old]) = (Predecessor::Found(old), false);
            }
        }
    }

    /// Lists the [candidates](Self::candidates) that share no state with another one.
    fn sole_candidates(&self, fit: impl Fn(&State, &State) -> bool) -> Vec<(usize, usize)> {
        let all = self.candidates(fit);
        let is_sole = |it: &(usize, usize)| all.iter().filter(|other| other.0 == it.0 || other.1 == it.1).count() == 1;
        all.iter().copied().filter(is_sole).collect()
    }

    /// Marks the remaining states that `fit` as ambiguous.
    fn refuse(&mut self, fit: impl Fn(&State, &State) -> bool) {
        for (old, new) in self.candidates(fit) {
            (self.found[new], self.is_open[old]) = (Predecessor::Ambiguous(old), false);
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
