//! An index of the rules by the kinds of operators that they can match.

use rustc_hash::FxHashMap;
use std::rc::Rc;
use suki_rewrites::{Rule, Sorts};

/// The rules, with a cache of those that apply to each set of operator kinds.
pub(super) struct RuleIndex<'a> {
    rules: &'a [Rule],
    known: FxHashMap<Sorts, Rc<[&'a Rule]>>,
}

impl<'a> RuleIndex<'a> {
    pub(super) fn of(rules: &'a [Rule]) -> Self {
        Self { rules, known: FxHashMap::default() }
    }

    /// Returns the rules that can match an operator of one of these `sorts`, in the order of the rule table.
    pub(super) fn by(&mut self, sorts: Sorts) -> Rc<[&'a Rule]> {
        let rules = self.rules;
        let armed = || rules.iter().filter(|rule| rule.is_armed_by(sorts)).collect();
        self.known.entry(sorts).or_insert_with(armed).clone()
    }
}
