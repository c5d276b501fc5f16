//! Names of streams: those of `let`s. What a function that is used several times declares has the name of the use in front.

use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{OperatorId, Program, TickId};

/// `name`, or `name_2` and so on if that is taken.
pub(super) fn free(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let numbered = (2..).map(|number: u32| format!("{name}_{number}"));
    let mut all = std::iter::once(name.to_string()).chain(numbered);
    all.find(|name| !is_taken(name)).unwrap_or_default()
}

/// One use of a function.
struct Use {
    function: &'static str,
    outer: Option<usize>,
    /// It is one of the protocols, whose names stay as they are where nothing else has them.
    is_library: bool,
    /// What its result is called.
    result: Option<&'static str>,
}

/// A name with the use that has given it.
#[derive(Clone, Copy)]
struct Given {
    name: &'static str,
    by: usize,
}

/// The names of all streams.
#[derive(Default)]
pub(super) struct Names {
    uses: Vec<Use>,
    given: BTreeMap<OperatorId, Given>,
    /// Ticks of protocols.
    ticks: Vec<(TickId, Given)>,
}

impl Names {
    /// A function begins; its number.
    pub fn entered(&mut self, function: &'static str, outer: Option<usize>, is_library: bool) -> usize {
        self.uses.push(Use { function, outer, is_library, result: None });
        self.uses.len() - 1
    }

    /// The use of a protocol that a function belongs to: that which is in no other protocol.
    pub fn protocol(&self, function: usize) -> Option<usize> {
        let outwards = std::iter::successors(Some(function), |at| self.uses.get(*at)?.outer);
        outwards.filter(|at| self.uses.get(*at).is_some_and(|one| one.is_library)).last()
    }

    /// The protocol of the use `by` declares a tick.
    pub fn tick(&mut self, tick: TickId, name: &'static str, by: usize) {
        self.ticks.push((tick, Given { name, by }));
    }

    /// A `let` of the use `by` calls a stream `name`.
    pub fn named(&mut self, stream: OperatorId, name: &'static str, by: Option<usize>) {
        let by = by.unwrap_or(0);
        // Functions that have ended since the last `let` belong to this one.
        for inner in self.uses.iter_mut().skip(by + 1).filter(|inner| inner.outer == Some(by)) {
            inner.result.get_or_insert(name);
        }
        // The result of a function is called as its user calls it; another name for the same stream is none.
        let is_new = self.given.get(&stream).is_none_or(|given| given.by > by);
        if is_new {
            self.given.insert(stream, Given { name, by });
        }
    }

    /// Gives operators their names, each only once.
    pub fn give(&self, program: &mut Program, later: &BTreeMap<OperatorId, OperatorId>) {
        // One that could not keep its name has that of its use in front, like streams.
        for (tick, given) in &self.ticks {
            let others: Vec<String> = program.ticks.iter().map(|tick| tick.name.clone()).collect();
            if let Some(tick) = program.ticks.get_mut(tick.index()).filter(|tick| tick.name != given.name) {
                tick.name = free(&self.whole(*given), |name| others.iter().any(|other| other == name));
            }
        }
        let places = program.locations.iter().map(|location| &location.name);
        let mut taken: BTreeSet<String> = places.chain(program.ticks.iter().map(|tick| &tick.name)).cloned().collect();
        let mut given: BTreeMap<OperatorId, Given> = self.given.clone();
        for (promised, defined) in later {
            // A definition without a `let` of its own is called as what was promised.
            if let Some(name) = self.given.get(promised) {
                given.entry(*defined).or_insert(*name);
            }
        }
        let is_library = |given: &Given| self.uses.get(given.by).is_some_and(|one| one.is_library);
        let (library, own): (Vec<_>, Vec<_>) = given.into_iter().partition(|(_, given)| is_library(given));
        for (stream, given) in own.into_iter().chain(library) {
            let Some(operator) = program.operators.get_mut(stream.index()) else { continue };
            let keeps_name = is_library(&given) && !taken.contains(given.name);
            let wanted = if keeps_name { given.name.to_string() } else { self.whole(given) };
            let name = free(&wanted, |name| taken.contains(name));
            taken.insert(name.clone());
            operator.name = Some(name);
        }
    }

    fn whole(&self, Given { name, by }: Given) -> String {
        let mut text = name.to_string();
        let mut at = by;
        while let Some(Use { function, outer: Some(outer), result, .. }) = self.uses.get(at) {
            // What a function returns as it gets it is called as the function's own result.
            let is_inner = self.uses.get(*outer).is_some_and(|outer| outer.outer.is_some());
            if let Some(name) = result.or((!is_inner).then_some(*function)) {
                text = format!("{name}_{text}");
            }
            at = *outer;
        }
        text
    }
}
