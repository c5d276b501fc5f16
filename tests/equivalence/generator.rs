//! The proptest strategy, and the composition of a program from its value.

use crate::edits::{EDITS, Parsed};
use crate::fragments::{FRAGMENTS, Fragment};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::collections::BTreeSet;

/// One of this many seeds is a Rust program, which takes longer to compile.
const NATIVE_EVERY: u64 = 10;
const ROW: &str = "struct Row { client: ClientId, id: u64, key: u64, value: u64 }";
const COST: &str = "«¦#[cost_ns(20_000)] ¦#[cost_ns(3_000)] »";

/// Selects one fragment and its alternatives.
#[derive(Clone, Copy, Debug)]
struct Gene {
    entropy: u64,
    /// If false, each choice takes its first alternative.
    is_varied: bool,
}

/// A program, in a form in which every shrunk value is a valid program too.
#[derive(Clone, Debug)]
pub struct Recipe {
    seed: u64,
    genes: Vec<(&'static str, Gene)>,
    edits: Vec<Gene>,
    spare_machines: u32,
}

/// Returns the shrinkable recipe of a seed.
pub fn recipe(seed: u64) -> impl ValueTree<Value = Recipe> {
    let gene = |role| {
        (any::<u64>().no_shrink(), proptest::bool::weighted(0.95))
            .prop_map(move |(entropy, is_varied)| (role, Gene { entropy, is_varied }))
    };
    let parts = (vec(gene("step"), 0..4), vec(gene("step"), 0..3), ["start", "core", "end"].map(gene), 0..7_u32);
    let strategy = (parts, vec(gene("edit"), 0..3)).prop_map(
        move |((before, after, [start, core, end], spare_machines), edits)| Recipe {
            seed,
            genes: [vec![start], before, vec![core], after, vec![end]].concat(),
            edits: edits.into_iter().map(|(_, gene)| gene).collect(),
            spare_machines,
        },
    );
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4));
    strategy.new_tree(&mut TestRunner::new_with_rng(Config::default(), rng)).expect("the strategy rejects nothing")
}

/// Returns whether the program of a seed has all fragments and edits in `names`, which are joined by `+`.
pub fn uses(seed: u64, names: &str) -> bool {
    let (recipe, is_edit) = (recipe(seed).current(), |name| EDITS.iter().any(|edit| edit.name == name));
    // Edits parse the program, which takes much longer than composing it.
    let plain = Case::new(&Recipe { edits: Vec::new(), ..recipe.clone() });
    names.split('+').all(|name| is_edit(name) || plain.fragments.contains(&name))
        && names.split('+').all(|name| Case::new(&recipe).fragments.contains(&name))
}

/// A generated program.
#[derive(Clone, Default, PartialEq)]
pub struct Case {
    pub seed: u64,
    /// The number of machines that the plan may add.
    pub spare_machines: u32,
    pub items: BTreeSet<String>,
    /// The declarations and statements, one on each line.
    pub lines: Vec<String>,
    /// The properties of the last stream, which include the laws of the program.
    pub properties: BTreeSet<&'static str>,
    /// The names of its fragments, and then of its edits.
    pub fragments: Vec<&'static str>,
    /// The rows of tables that the fragments have used.
    pub substitutions: Vec<&'static str>,
}

impl Case {
    pub fn new(recipe: &Recipe) -> Self {
        let mut case = Case { seed: recipe.seed, spare_machines: recipe.spare_machines, ..Case::default() };
        case.items.insert(ROW.into());
        case.properties.extend((recipe.seed % NATIVE_EVERY == NATIVE_EVERY - 1).then_some("native"));
        let (mut at, mut arrived) = (String::new(), String::new());
        for (number, (role, gene)) in (1..).zip(&recipe.genes) {
            let fragment = gene.select(role, &case.properties);
            let (input, output) = (format!("rows{}", number - 1), format!("rows{number}"));
            let names =
                [("$in", &input), ("$out", &output), ("$at", &at), ("$arrived", &arrived), ("$n", &number.to_string())];
            let text = gene.expand(fragment, &mut case.substitutions);
            case.add(fragment, &names.iter().fold(text, |text, (name, value)| text.replace(name, value)));
            if let Some(location) = fragment.marked('@').next() {
                (at, arrived) = (format!("{location}{number}"), output);
            }
        }
        recipe.edits.iter().for_each(|gene| case.edit(*gene));
        case
    }

    /// Applies one of the possible edits, at one of its places.
    fn edit(&mut self, gene: Gene) {
        let text = self.text();
        let (parsed, allowed) = (Parsed::new(&text), EDITS.iter().filter(|it| it.is_native || !self.has("native")));
        let possible = allowed.map(|edit| (edit.name, parsed.edited(edit))).filter(|(_, texts)| !texts.is_empty());
        let Some((name, texts)) = possible.max_by_key(|(name, _)| gene.draw(name, 0)) else { return };
        self.lines.clear();
        self.add_lines(gene.pick("place", 0, &Vec::from_iter(texts.iter().map(String::as_str))));
        self.fragments.push(name);
    }

    fn add_lines(&mut self, text: &str) {
        for line in text.lines().filter(|line| !line.is_empty()) {
            if line.split(' ').any(|word| ["struct", "enum", "use", "fn"].contains(&word)) {
                self.items.insert(line.into());
            } else {
                self.lines.push(line.into());
            }
        }
    }

    fn add(&mut self, fragment: &Fragment, text: &str) {
        self.add_lines(&text.replace("\n    .", ".").replace("\n    ", " "));
        for effect in fragment.marked('+') {
            let (property, condition) = effect.split_once('?').unwrap_or((effect, ""));
            if condition.is_empty() || self.has(condition) {
                self.properties.insert(property);
            }
        }
        self.properties.retain(|property| fragment.marked('-').all(|lost| lost != *property));
        self.fragments.push(fragment.name);
    }

    pub fn has(&self, property: &str) -> bool {
        self.properties.contains(property)
    }

    /// Returns the program as an `.ir` file.
    pub fn text(&self) -> String {
        self.items.iter().chain(&self.lines).flat_map(|line| [line, "\n"]).collect()
    }
}

impl Gene {
    /// Returns a pseudorandom number that is the same on every platform.
    fn draw(self, subject: &str, number: u64) -> u64 {
        subject.bytes().map(u64::from).chain([number, 0]).fold(self.entropy, |hash, word| {
            let hash = (hash ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            hash ^ (hash >> 29)
        })
    }

    fn pick<'a>(self, subject: &str, number: u64, alternatives: &[&'a str]) -> &'a str {
        alternatives[if self.is_varied { (self.draw(subject, number) % alternatives.len() as u64) as usize } else { 0 }]
    }

    /// Selects by rendezvous hashing, so that a gene usually keeps its fragment when shrinking removes other genes.
    fn select(self, role: &str, properties: &BTreeSet<&str>) -> &'static Fragment {
        let fitting = FRAGMENTS.iter().filter(|it| it.role == role && it.applies(|name| properties.contains(name)));
        let best = fitting.max_by_key(|it| (0..it.weight()).map(|ticket| self.draw(it.name, ticket)).max());
        best.unwrap_or_else(|| panic!("no {role} fits {properties:?}"))
    }

    /// Resolves the tables and choices of a fragment.
    fn expand(self, fragment: &Fragment, used: &mut Vec<&'static str>) -> String {
        let mut text = fragment.lines.join("\n");
        for table in FRAGMENTS.iter().filter(|it| it.role == "table") {
            let row = self.pick(table.name, 0, &table.lines);
            used.extend(text.contains(table.words[0]).then_some(row));
            let cells = table.words.iter().zip(row.split(" § "));
            text = cells.fold(text, |text, (column, cell)| text.replace(column, cell));
        }
        text = text.replace("$COST ", COST);
        for number in 0.. {
            let Some((head, tail)) = text.split_once('»') else { break };
            let (head, choice) = head.rsplit_once('«').expect("each choice has a start");
            text = [head, self.pick("choice", number, &Vec::from_iter(choice.split('¦'))), tail].concat();
        }
        text
    }
}
