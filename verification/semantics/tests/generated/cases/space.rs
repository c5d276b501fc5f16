//! `[[space]]` cases: the choices that the search space of a program has, and the conditions that keep wrong ones out of it.

use super::condition;
use super::expand::{Edit, edited};
use crate::optimizer::world::{World, by, hashed, root, split};
use serde::Deserialize;
use suki_ir::Op;
use suki_rewrites::analyses::space::{Choice, Site};
use suki_rewrites::language::Implementation;
use suki_rewrites::{Distribution, Logical};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Space {
    program: String,
    edits: Vec<Edit>,
    /// Patterns, each of which matches some choice.
    offers: Vec<String>,
    /// Patterns that match no choice.
    never: Vec<String>,
    /// Conditions, each of which suffices to exclude `never`. Without all of them, one of these patterns matches.
    prevented_by: Vec<String>,
}

impl Space {
    pub fn check(&self) {
        assert!(!self.offers.is_empty() || !self.never.is_empty(), "the case has no pattern");
        let text = edited(&self.program, &self.edits);
        let wrong = |world: &World| self.never.iter().find(|pattern| occurs(world, pattern));
        let world = World::of(&text, &[]);
        assert_eq!(self.offers.iter().find(|pattern| !occurs(&world, pattern)), None, "a choice is missing");
        assert_eq!(wrong(&world), None, "a wrong choice is offered");

        let all: Vec<_> = self.prevented_by.iter().map(|name| condition(name)).collect();
        if !all.is_empty() {
            assert!(wrong(&World::of(&text, &all)).is_some(), "the wrong choice is absent even without {all:?}");
        }
        for held in all.iter().filter(|_| all.len() > 1) {
            let dropped: Vec<_> = all.iter().copied().filter(|other| other != held).collect();
            assert_eq!(wrong(&World::of(&text, &dropped)), None, "{held:?} alone does not prevent a wrong choice");
        }
    }
}

/// Returns whether all words of a pattern hold for one choice. The pattern `derived=RULE` asks for an equality instead.
fn occurs(world: &World, pattern: &str) -> bool {
    if let Some(name) = pattern.strip_prefix("derived=") {
        return world.saturated.derivations.iter().any(|(used, _)| *used == rule(name));
    }
    world.choices().any(|(site, choice)| all(pattern, ' ', |word| holds_for_choice(world, site, choice, word)))
}

/// Returns whether all words hold, or do not hold if they begin with `!`. It evaluates each one, so that none can be misspelled.
fn all(words: &str, separator: char, holds: impl Fn(&str) -> bool) -> bool {
    let fails = |word: &&str| word.strip_prefix('!').map_or_else(|| !holds(word), &holds);
    words.split(separator).filter(fails).count() == 0
}

fn rule(name: &str) -> &str {
    assert!(suki_rewrites::rules().iter().any(|rule| rule.name == name), "`{name}` is not a rule");
    name
}

fn holds_for_choice(world: &World, site: &Site, choice: &Choice, word: &str) -> bool {
    if let Some((inputs, words)) = word.strip_suffix(')').and_then(|call| call.split_once('(')) {
        let fits = |input: &Site| all(words, ',', |word| holds_for_site(world, input, word));
        return match inputs.strip_prefix("input").unwrap_or_else(|| panic!("`{word}` names no input")) {
            "" => world.needs(choice).any(fits),
            position => world.needs(choice).nth(position.parse().expect("it is a position")).is_some_and(fits),
        };
    }
    let stages: &[Op] = if let Some(Logical::Stateless(stages)) = world.logical(choice) { stages } else { &[] };
    match word.split_once('=').unwrap_or((word, "")) {
        ("execute", "") => matches!(choice.means, Implementation::Execute(_)),
        ("enter", "") => matches!(choice.means, Implementation::Enter(_)),
        ("refer", "") => matches!(choice.means, Implementation::Refer(_)),
        ("move", "") => choice.means == Implementation::Move,
        ("widen", "") => choice.means == Implementation::Widen,
        ("rule", name) => choice.rule == rule(name),
        ("stage", name) => stages.iter().any(|stage| stage.name() == name),
        ("closure", part) => stages.iter().flat_map(Op::closures).any(|closure| closure.text().contains(part)),
        _ => holds_for_site(world, site, word),
    }
}

fn holds_for_site(world: &World, site: &Site, word: &str) -> bool {
    let distribution = &site.place.distribution;
    match word.split_once('=').unwrap_or((word, "")) {
        ("stream", name) => site.stream == world.stream(name),
        ("at", location) => site.place.role.domain() == world.location(location),
        ("origin", location) => world.domain(site) == world.location(location),
        ("root", "") => root(site),
        ("split", "") => split(site),
        ("hashed", "") => hashed(site),
        ("key", "element") => *distribution == by(""),
        ("key", path) => *distribution == by(path),
        ("any", "") => *distribution == Distribution::Any,
        ("movable", "") => site.choices.iter().any(|choice| choice.means == Implementation::Move),
        ("replicated", "") => *distribution == Distribution::Replicated,
        _ => panic!("`{word}` is not a word of patterns"),
    }
}
