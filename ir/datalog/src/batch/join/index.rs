//! Joins on inequalities, by range lookups in an ordered index.

use super::{Joiner, Mode, Rows, expressions, rest};
use crate::batch::clause::{Expression, Goal, Node, Pattern};
use crate::batch::rust::tuple;
use crate::batch::types::Slot;

/// A range of one column of an atom.
pub struct Lookup<'g> {
    column: Slot,
    /// At most one lower and one upper limit: the comparison with the column on its left, and the value.
    limits: Vec<(&'static str, &'g Expression)>,
    /// `all`, or `min` or `max` if only the rows with that value of the column matter.
    wanted: &'static str,
}

impl Joiner<'_> {
    /// Removes the comparisons from `goals` that an index of `pattern` should evaluate, and returns them.
    ///
    /// An equality and one limit stay a hash join with a filter: the limit seldom removes most rows, and a join can be partitioned.
    pub(super) fn take_lookup<'g>(
        &self,
        pattern: &Pattern,
        goals: &mut Vec<&'g Goal>,
        bound: &[Slot],
        mode: Mode,
    ) -> Option<Lookup<'g>> {
        let variables = pattern.columns.iter().flatten().flat_map(Expression::variables);
        let (key, new): (Vec<Slot>, Vec<Slot>) = variables.partition(|slot| bound.contains(slot));
        let candidates = new.into_iter().map(|column| {
            let mut others = goals.clone();
            let take = |side: char| {
                let is_on_side = |goal: &&Goal| limit(goal, column, bound).is_some_and(|it| it.0.starts_with(side));
                limit(others.remove(others.iter().position(is_on_side)?), column, bound)
            };
            let limits = ['>', '<'].into_iter().filter_map(take).collect();
            let extreme = mode.extreme.filter(|(_, target)| *target == column && others.is_empty());
            (Lookup { column, limits, wanted: extreme.map_or("all", |(function, _)| function) }, others)
        });
        let (lookup, others) = candidates.max_by_key(|(lookup, _)| lookup.limits.len())?;
        let varies = lookup.limits.iter().any(|(_, value)| !value.variables().is_empty());
        (varies && (key.is_empty() || lookup.limits.len() == 2 || lookup.wanted != "all")).then(|| {
            *goals = others;
            lookup
        })
    }

    /// Joins `rows` with those rows of `pattern` that `lookup` selects.
    pub(super) fn look_up(
        &mut self,
        rows: &Rows,
        pattern: &Pattern,
        lookup: &Lookup,
        later: &[Slot],
        mode: Mode,
    ) -> Rows {
        let (bound, other, column) = (rows.shape.variables(), self.assignments(pattern, mode), [lookup.column]);
        let (key, new): (Vec<Slot>, Vec<Slot>) = other.shape.variables().into_iter().partition(|it| bound.contains(it));
        let (old, new) = (rest(&bound, &[], later), rest(&new, &column, later));
        let [key_type, column_type, old_type, new_type] =
            [&key[..], &column, &old, &new].map(|slots| self.writer.row_type(slots.iter().copied()));
        let distinct = if mode.keeps_duplicates { "" } else { ".unique()" };

        let entries = self.project(&other, &[&key, &column, &new]) + distinct;
        let entries = Self::in_every_round(entries, Some(pattern.relation), mode);
        let empty = format!("BTreeMap::<{key_type}, BTreeMap<{column_type}, BTreeMap<{new_type}, usize>>>::new()");
        let index = format!("{entries}.fold(|| {empty}, #[commutative] |index, row| index_insert(index, row))");

        let values: Vec<Expression> = lookup.limits.iter().map(|(_, value)| (*value).clone()).collect();
        let probes = self.map(rows, &[&expressions(&key), &values, &expressions(&old)]) + distinct;
        let name = |sign: &str| if sign.starts_with('>') { "lower" } else { "upper" };
        let names = tuple(lookup.limits.iter().map(|(sign, _)| name(sign).to_string()));
        let limits: Vec<String> = lookup.limits.iter().map(|(sign, _)| format!("({sign:?}, {})", name(sign))).collect();
        let found = format!("index_range(index, key, vec![{}], {:?})", limits.join(", "), lookup.wanted);
        let result = format!("Vec<({old_type}, ({column_type}, {new_type}))>");
        let stream = format!(
            "{probes}.cross_singleton({index}).flat_map(|((key, {names}, row), index)| -> {result} {{ with_each(row, {found}) }})"
        );
        Rows { stream, shape: super::joined(&old, &column, &new) }
    }
}

/// Returns the limit that a goal sets on `column`, if its value can be computed from the `bound` variables and cannot fail.
fn limit<'g>(goal: &'g Goal, column: Slot, bound: &[Slot]) -> Option<(&'static str, &'g Expression)> {
    let Goal::Test(left, sign, right) = goal else { return None };
    let (sign, mirrored) = [("<", ">"), ("<=", ">="), (">", "<"), (">=", "<=")].into_iter().find(|it| it.0 == *sign)?;
    [(left, sign, right), (right, mirrored, left)].into_iter().find_map(|(variable, sign, value)| {
        let is_column = matches!(variable.node, Node::Variable) && variable.slot == column;
        (is_column && value.is_bound(bound) && !value.may_fail()).then_some((sign, value))
    })
}
