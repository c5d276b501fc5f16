//! Random programs. A program is a list of steps, each of which refers to earlier streams by numbers. Any numbers give
//! a well-typed program, so shrinking keeps the program valid.

use crate::opaque::TYPES;
use crate::rows::{Ordered, ROWS, SCANS, Width};
use proptest::prelude::*;
use std::ops::Range;
use suki_ir::{Diagnostic, Order, Program};

/// The locations of all programs.
pub const LOCATIONS: &str = "process a;\nprocess b;\ncluster m[2];\nexternal clients;\n";

/// One step: its row, its two streams, and whether it shares a tick with an earlier step.
pub type Step = (usize, u8, u8, bool);

/// A stream of an earlier step.
struct Made {
    name: String,
    at: &'static str,
    is_ordered: bool,
    /// Whether its elements are `(u64, u64, String)` and not `(u64, u64)`.
    is_wide: bool,
    is_read: bool,
    /// The ticks that it has passed since it was sent last. None of them may read it in the same tick.
    ticks: Vec<usize>,
}

impl Made {
    /// The stream, as pairs.
    fn pairs(&self) -> String {
        if self.is_wide { format!("{}.map(|x| (x.0, x.1))", self.name) } else { self.name.clone() }
    }
}

struct Text {
    lets: String,
    made: Vec<Made>,
    /// The location of each tick.
    ticks: Vec<&'static str>,
}

/// Returns a strategy for lists of steps.
pub fn steps(count: Range<usize>) -> impl Strategy<Value = Vec<Step>> {
    prop::collection::vec((0..ROWS.len(), 0u8..3, 0u8..4, any::<bool>()), count)
}

/// Returns the text of a program. If it `is_wide`, its input has a text beside each pair.
pub fn text(steps: &[Step], is_wide: bool, is_colocated: bool) -> String {
    let mut text = Text::of(steps, is_wide);
    if is_colocated {
        text.lets.push_str("colocate(a, b);\n");
    }
    text.finish()
}

/// Returns the text of a program that has `fragment` between two lists of steps.
///
/// The fragment reads pairs from `X` at the process `a`, or pairs with a text from `W`. It either defines the stream of pairs `N`, or
/// has its own outputs.
pub fn around(before: &[Step], fragment: &str, after: &[Step]) -> String {
    let is_wide = words(fragment).any(|word| word == "W");
    let mut text = Text::of(before, is_wide);
    let fits = |made: &&mut Made| made.at != "m" && made.is_wide == is_wide;
    let input = text.made.iter_mut().rfind(fits).expect("the first stream fits");
    input.is_read |= words(fragment).any(|word| word == "X" || word == "W");
    let (mut name, ticks) = (input.name.clone(), (0..text.ticks.len()).collect());
    if input.at != "a" {
        text.lets.push_str(&format!("let returned = {name}.send(a);\n"));
        name = "returned".into();
    }
    text.lets.push_str(&substitute(fragment, &[("X", &name), ("W", &name), ("N", "result")]));
    let program = parse(&text.finish());
    if let Some(result) = program.operators.iter().position(|operator| operator.name.as_deref() == Some("result")) {
        let stream = &suki_ir::infer(&program).0[result];
        let at = ["a", "b", "m"].into_iter().find(|name| *name == program.location(stream.at).name);
        let (at, is_ordered) = (at.expect("`N` is at `a`, `b` or `m`"), stream.order == Order::Total);
        text.made.push(Made { name: "result".into(), at, is_ordered, is_wide: false, is_read: false, ticks });
        after.iter().for_each(|step| text.step(*step));
    }
    text.finish()
}

/// Parses a text that may use the abbreviations of [`SCANS`] and the opaque [`TYPES`].
pub fn parse(text: &str) -> Program {
    let types = TYPES.iter().filter(|(name, _)| text.contains(name)).map(|(_, declaration)| *declaration);
    let (program, diagnostics) = suki_ir::parse(&(types.collect::<String>() + &substitute(text, &SCANS)));
    assert!(!diagnostics.iter().any(Diagnostic::is_error), "{diagnostics:#?}\n{text}");
    program
}

/// Returns the first error that the static checks find.
pub fn error(program: &Program) -> Option<String> {
    suki_ir::check(program).into_iter().find(Diagnostic::is_error).map(|error| error.message)
}

/// Parses a program that must pass the static checks.
pub fn read(text: &str) -> Program {
    let program = parse(text);
    assert_eq!(error(&program), None, "\n{text}");
    program
}

fn substitute(text: &str, names: &[(&str, &str)]) -> String {
    words(text).map(|word| names.iter().find(|(name, _)| *name == word).map_or(word, |(_, new)| new)).collect()
}

impl Text {
    fn of(steps: &[Step], is_wide: bool) -> Self {
        let element = if is_wide { "(u64, u64, String)" } else { "(u64, u64)" };
        let first = Made { name: "s0".into(), at: "a", is_ordered: false, is_wide, is_read: false, ticks: Vec::new() };
        let lets = format!("let s0 = clients.input::<{element}>(\"in\").send(a).map(|x| x.1);\n");
        let mut text = Text { lets, made: vec![first], ticks: Vec::new() };
        steps.iter().for_each(|step| text.step(*step));
        text
    }

    /// Adds the declarations, and an output for each stream without a reader.
    fn finish(&self) -> String {
        let mut program = String::from(LOCATIONS);
        for (number, at) in self.ticks.iter().enumerate() {
            program.push_str(&format!("tick t{number} at {at};\n"));
        }
        program.push_str(&self.lets);
        if !program.contains("workload {") {
            program.push_str("workload {}\n");
        }
        for made in self.made.iter().filter(|made| !made.is_read) {
            let name = &made.name;
            program.push_str(&format!("clients.output(\"out_{name}\", {}.map(|x| (0, x)));\n", made.pairs()));
            if made.is_ordered && made.at != "m" {
                program = program.replace("workload {", &format!("workload {{ observe(\"out_{name}\", sequence);"));
            }
        }
        program
    }

    fn step(&mut self, (row, x, y, shares_tick): Step) {
        let row = ROWS[row % ROWS.len()];
        let x = &self.made[self.made.len() - 1 - usize::from(x) % self.made.len().min(3)];
        let is_member = x.at == "m";
        // Members cannot address each other here, and their sends end with a `map`, which cannot be lossy.
        let needs_process = ["(m)", "(L)", "#[lossy]"].iter().any(|to| row.text.contains(to));
        if (row.needs_order && !x.is_ordered) || (is_member && needs_process) {
            return;
        }
        let beside = self.made.iter().filter(|made| made.at == x.at && made.is_wide == x.is_wide);
        let beside: Vec<&Made> = beside.collect();
        let y = beside[usize::from(y) % beside.len()];
        let other = if x.at == "a" { "b" } else { "a" };
        let sends = row.text.contains("(O)");
        let (number, name) = (self.made.len(), format!("s{}", self.made.len()));
        let is_sent = ["send(", "broadcast("].iter().any(|hop| row.text.contains(hop));
        let before = [&x.ticks[..], &y.ticks].concat();
        let mut ticks_after = if is_sent { Vec::new() } else { before.clone() };
        let mut tick = |at: &'static str| {
            let shared = |tick: &usize| shares_tick && self.ticks[*tick] == at && !before.contains(tick);
            let tick = (0..self.ticks.len()).rev().find(shared).unwrap_or_else(|| {
                self.ticks.push(at);
                self.ticks.len() - 1
            });
            ticks_after.push(tick);
            format!("t{tick}")
        };
        let ticks = ["T", "U"].map(|name| {
            let at = if name == "T" { x.at } else { other };
            if words(row.text).any(|word| word == name) { tick(at) } else { String::new() }
        });
        let named = |made: &Made| if row.width == Width::Pairs { made.pairs() } else { made.name.clone() };
        let (first, second) = (named(x), named(y));
        let mut statement = String::from("let ");
        for word in words(row.text) {
            statement.push_str(match word {
                "X" => &first,
                "Y" => &second,
                "N" => &name,
                "L" => x.at,
                "O" => other,
                "T" => &ticks[0],
                "U" => &ticks[1],
                word => word,
            });
        }
        let mut statement = statement.replace("_#", &format!("_{number}"));
        if is_member {
            // Elements that a member sends arrive with its id.
            statement = statement.replace(".send(a)", ".send(a).map(|x| x.1)");
        }
        self.lets.push_str(&format!("{statement}\n"));
        let made = Made {
            at: if sends {
                other
            } else if row.text.ends_with(".broadcast(m);") {
                "m"
            } else {
                x.at
            },
            is_ordered: match row.ordered {
                Ordered::Never => false,
                Ordered::Kept => x.is_ordered && !(is_member && sends),
                Ordered::Always => true,
            },
            is_wide: x.is_wide && row.width == Width::Passes,
            is_read: false,
            ticks: ticks_after,
            name,
        };
        for made in &mut self.made {
            made.is_read |= words(&statement).any(|word| word == made.name);
        }
        self.made.push(made);
    }
}

/// Splits a text into words and separators.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    text.split_inclusive(move |letter| !is_word(letter)).flat_map(move |piece| {
        let word = piece.trim_end_matches(|letter| !is_word(letter));
        [word, &piece[word.len()..]]
    })
}
