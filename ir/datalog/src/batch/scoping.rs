//! Expands disjunctions, and decides which variables an aggregate shares with the conjunction around it.

use super::prelude::regex_match;
use crate::syntax::{Aggregate, Atom, Fault, Formula, Program, Term, fault};
use std::collections::BTreeSet;

/// Alternatives that one body may expand to.
const ALTERNATIVES_MAX: usize = 1_000;

/// A formula without connectives.
#[derive(Clone, Copy, Debug)]
pub enum Literal<'a> {
    /// An atom.
    Positive(&'a Atom),
    /// A negated atom.
    Negative(&'a Atom),
    /// A comparison, or `contains` or `match` with an optional `!`.
    Test(&'a Term, &'static str, &'a Term),
}

impl<'a> Literal<'a> {
    fn terms(self) -> Vec<&'a Term> {
        match self {
            Literal::Positive(atom) | Literal::Negative(atom) => atom.terms.iter().collect(),
            Literal::Test(left, _, right) => vec![left, right],
        }
    }
}

/// Returns the disjunctive normal form of a formula at `line`.
///
/// # Errors
/// Fails if it is too large, or has an invalid pattern.
pub fn conjunctions<'a>(program: &Program, formula: &'a Formula, line: usize) -> Result<Vec<Vec<Literal<'a>>>, Fault> {
    expand(program, formula, true, line)
}

/// Returns the alternatives under which `formula` has the truth value `holds`.
fn expand<'a>(
    program: &Program,
    formula: &'a Formula,
    holds: bool,
    line: usize,
) -> Result<Vec<Vec<Literal<'a>>>, Fault> {
    const OPPOSITES: [(&str, &str); 6] = [("=", "!="), ("!=", "="), ("<", ">="), (">=", "<"), (">", "<="), ("<=", ">")];
    let is_builtin = |atom: &Atom, name: &str| atom.relation == name && program.relation(name, line).is_err();
    let literal = match formula {
        Formula::Atom(atom) if is_builtin(atom, "match") && atom.terms.len() == 2 => {
            if let Term::Symbol(pattern) = &atom.terms[0]
                && let Err(why) = regex_match(pattern, "")
            {
                return fault(atom.line, format!("the pattern {pattern:?} has {why}"));
            }
            Literal::Test(&atom.terms[0], if holds { "match" } else { "!match" }, &atom.terms[1])
        }
        Formula::Atom(atom) if is_builtin(atom, "contains") && atom.terms.len() == 2 => {
            Literal::Test(&atom.terms[0], if holds { "contains" } else { "!contains" }, &atom.terms[1])
        }
        Formula::Atom(atom) if holds => Literal::Positive(atom),
        Formula::Atom(atom) => Literal::Negative(atom),
        Formula::Comparison(left, sign, right) => {
            let opposite = OPPOSITES.into_iter().find(|(other, _)| other == sign && !holds);
            Literal::Test(left, opposite.map_or(*sign, |(_, opposite)| opposite), right)
        }
        Formula::Not(inner) => return expand(program, inner, !holds, line),
        Formula::And(parts) | Formula::Or(parts) => {
            let needs_all = matches!(formula, Formula::And(_)) == holds;
            let mut all: Vec<Vec<Literal>> = if needs_all { vec![Vec::new()] } else { Vec::new() };
            for part in parts {
                let next = expand(program, part, holds, line)?;
                if (if needs_all { all.len() * next.len() } else { all.len() + next.len() }) > ALTERNATIVES_MAX {
                    let fix = "move a disjunction into a relation of its own";
                    return fault(line, format!("this rule has more than {ALTERNATIVES_MAX} alternatives: {fix}"));
                }
                all = match needs_all {
                    true => {
                        all.iter().flat_map(|one| next.iter().map(move |other| [&one[..], other].concat())).collect()
                    }
                    false => [all, next].concat(),
                };
            }
            return Ok(all);
        }
    };
    Ok(vec![vec![literal]])
}

/// The relation of one aggregate to the conjunction around it. Its other variables are local.
#[derive(Clone)]
pub struct Roles<'a> {
    /// Its body.
    pub literals: Vec<Literal<'a>>,
    /// The variables that it takes from outside. It has a value for each of their assignments.
    pub injected: BTreeSet<&'a str>,
    /// The variables that it binds for the outside: those of the rows with the smallest or largest value.
    pub witnesses: BTreeSet<&'a str>,
}

/// The variables of one conjunction.
pub struct Scoping<'a> {
    /// The variables that occur outside its aggregates, or come from further outside.
    pub visible: BTreeSet<&'a str>,
    aggregates: Vec<(&'a Aggregate, Roles<'a>)>,
}

impl<'a> Scoping<'a> {
    /// Analyzes `literals`, whose variables are also read by `results`. Those in `given` are bound from outside.
    ///
    /// # Errors
    /// Fails on a disjunction in an aggregate, and on a witness of anything but `min` and `max`.
    pub fn of(
        program: &Program,
        literals: &[Literal<'a>],
        results: &[&'a Term],
        given: BTreeSet<&'a str>,
        line: usize,
    ) -> Result<Self, Fault> {
        let terms: Vec<&Term> =
            literals.iter().flat_map(|literal| literal.terms()).chain(results.iter().copied()).collect();
        let visible: BTreeSet<&str> =
            terms.iter().flat_map(|term| term.variables()).chain(given.iter().copied()).collect();
        let outer = grounded(literals, given);
        let mut all: Vec<&Aggregate> = terms.iter().flat_map(|term| term.aggregates()).collect();
        // These may bind a variable that the others read.
        let has_witnesses = |aggregate: &Aggregate| matches!(aggregate.function, "min" | "max");
        all.sort_by_key(|aggregate| !has_witnesses(aggregate));
        let (mut bound, mut aggregates) = (outer.clone(), Vec::new());
        for aggregate in all {
            let Ok([body]) = <[_; 1]>::try_from(conjunctions(program, &aggregate.body, line)?) else {
                return fault(
                    line,
                    "the body of an aggregate must be a conjunction: move it into a relation of its own",
                );
            };
            let targeted: BTreeSet<&str> = aggregate.target.iter().flat_map(Term::variables).collect();
            let inner = grounded(&body, &bound - &targeted);
            let shared = &aggregate.variables() & &visible;
            let witnesses = &(&shared & &inner) - &bound;
            if let Some(name) = witnesses.first().filter(|_| !has_witnesses(aggregate)) {
                let function = aggregate.function;
                return fault(
                    line,
                    format!("`{name}` is bound only inside `{function}`: bind it by a relation outside, too"),
                );
            }
            // A variable of the target hides one of the same name outside, if the body binds it.
            let hidden = &(&targeted & &inner) & &outer;
            let injected = &(&shared - &witnesses) - &hidden;
            bound = grounded(literals, &bound | &witnesses);
            aggregates.push((aggregate, Roles { literals: body, injected, witnesses }));
        }
        Ok(Self { visible, aggregates })
    }

    /// Returns the roles of an aggregate of this conjunction.
    pub fn roles(&self, aggregate: &Aggregate) -> Roles<'a> {
        let found = self.aggregates.iter().find(|(known, _)| std::ptr::eq(*known, aggregate));
        found.expect("every term of the conjunction was searched for aggregates").1.clone()
    }
}

/// Extends `bound` by the variables that positive atoms and equations bind. The value of an aggregate counts as bound.
fn grounded<'a>(literals: &[Literal<'a>], mut bound: BTreeSet<&'a str>) -> BTreeSet<&'a str> {
    loop {
        let before = bound.len();
        for literal in literals {
            match *literal {
                Literal::Positive(atom) => bound.extend(atom.terms.iter().flat_map(Term::matched)),
                Literal::Test(left, "=", right) => {
                    for (variable, value) in [(left, right), (right, left)] {
                        let is_known = value.variables().all(|name| bound.contains(name));
                        bound.extend(variable.matched().into_iter().filter(|_| is_known));
                    }
                }
                Literal::Negative(_) | Literal::Test(..) => {}
            }
        }
        if bound.len() == before {
            return bound;
        }
    }
}
