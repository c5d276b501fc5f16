//! Generated cases: the program that the optimizer reads, and the items that rustc compiles.

use crate::grammar::{Rarity, expand, rare_productions};
use crate::random::Random;
use std::collections::BTreeSet;

/// The types that cases share.
pub const LIBRARY: &str = include_str!("harness/library.rs");
/// Stands for the seed in the names of methods of shared types, which must differ between the cases of a batch.
const SEED: &str = "_CASE";

/// Returns the first `count` seeds, unless `SUKI_CASES` gives others.
pub fn seeds(count: u64) -> std::ops::Range<u64> {
    std::env::var("SUKI_CASES").map_or(0..count, |text| {
        let bounds = text.split_once("..").and_then(|(start, end)| Some(start.parse().ok()?..end.parse().ok()?));
        bounds.expect("SUKI_CASES is a range such as 0..50000")
    })
}

/// Makes the names of methods in generated `text` unique to the case of `seed`.
pub fn with_seed(text: &str, seed: u64) -> String {
    text.replace(SEED, &format!("_case{seed}"))
}

/// The kind of program that a case has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tier {
    /// One scan with a generated state, step and key.
    Closures,
    /// Several operators and locations.
    Programs,
    /// Aggregates of one stream, which a plan may combine at each partition.
    Aggregates,
    /// One scan of frequent and rare events, which a plan may partition behind a barrier.
    Barriers,
}

/// The front end of a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// An `.ir` file: the optimizer sees all items.
    Ir,
    /// A program in Rust: the optimizer sees only types and constants.
    Rust,
}

impl Language {
    /// Returns the name of the language in the grammar.
    pub fn name(self) -> &'static str {
        match self {
            Language::Ir => "ir",
            Language::Rust => "rust",
        }
    }
}

/// A generated program.
pub struct Case {
    pub seed: u64,
    pub tier: Tier,
    pub language: Language,
    /// The case's own Rust items.
    pub items: Vec<String>,
    /// Its locations, streams and workload.
    pub statements: String,
    /// The name of its skeleton.
    pub skeleton: String,
    /// The rare productions that it has.
    pub rare: Vec<&'static str>,
    /// The numbers of machines that it is planned for, beyond those of the source.
    pub spare_machines: Vec<u32>,
    /// The text that the `suki` crate has made of it, if it was compiled as a program in Rust.
    pub lowered: Option<String>,
}

impl Case {
    /// Generates the case of `seed`.
    pub fn new(tier: Tier, language: Language, seed: u64) -> Self {
        let random = &mut Random::new(2 * seed + language as u64);
        let rarity = match (tier, seed % 4) {
            (Tier::Closures, 1..) => {
                let targets = rare_productions(language);
                Rarity::Target(targets[(seed - seed / 4) as usize % targets.len()])
            }
            _ => *random.pick(&[Rarity::Everyday, Rarity::Mixed]),
        };
        let start = match tier {
            Tier::Closures => "closure",
            Tier::Programs => "program",
            Tier::Aggregates => "aggregated",
            Tier::Barriers => "shared",
        };
        let made = expand(start, language, rarity, random);
        let named = |text: &String| with_seed(text, seed);
        let spare_machines = match tier {
            Tier::Closures => vec![2],
            Tier::Aggregates | Tier::Barriers => vec![2 + random.below(5) as u32],
            Tier::Programs => vec![random.below(2) as u32, 2 + random.below(5) as u32],
        };
        let items = made.items.iter().map(named).collect();
        Self {
            seed,
            tier,
            language,
            items,
            statements: named(&made.text),
            skeleton: made.label,
            rare: made.rare,
            spare_machines,
            lowered: None,
        }
    }

    /// Returns whether the case has a skeleton or a rare production called `name`.
    pub fn has(&self, name: &str) -> bool {
        self.skeleton == name || self.rare.contains(&name)
    }

    /// Returns a hash that is equal for cases that differ only in their seeds.
    pub fn fingerprint(&self) -> u64 {
        let text = format!("{:?}{:?}{}", self.language, self.items, self.statements);
        let mut hasher = std::hash::DefaultHasher::new();
        std::hash::Hash::hash(&text.replace(&format!("_case{}", self.seed), SEED), &mut hasher);
        std::hash::Hasher::finish(&hasher)
    }

    /// Returns the program with all items that it needs, as an `.ir` file.
    pub fn full_text(&self) -> String {
        format!("{}\n{}\n", self.all_items().join("\n"), self.statements)
    }

    /// Returns the text that the optimizer reads.
    pub fn text(&self) -> String {
        if let Some(lowered) = &self.lowered {
            return lowered.clone();
        }
        if self.language == Language::Ir {
            return self.full_text();
        }
        // The `suki` crate shows types and constants, marks a hand-written equality, and imports all other names.
        let mentioned = words(&self.statements);
        let shown = self.all_items().into_iter().filter_map(|item| match declared(&item) {
            Some(("struct" | "enum" | "const" | "type", _)) => Some(item.replace("#[derive(Default)] ", "")),
            Some(("use", _)) if item.contains("collections") || item.contains("Ordering") => Some(item),
            Some(("impl", "PartialEq")) => Some(format!("{}{{}}", &item[..item.find('{')?])),
            Some((kind, name)) if kind != "impl" && mentioned.contains(name) => Some(format!("use crate::{name};")),
            _ => None,
        });
        let mut shown: Vec<String> = shown.collect();
        shown.dedup();
        format!("{}\n{}\n", shown.join("\n"), self.statements)
    }

    /// Returns the items of the library that the case mentions, followed by its own.
    pub fn all_items(&self) -> Vec<String> {
        let own = format!("{} {}", self.items.join(" "), self.statements);
        let mut mentioned: BTreeSet<String> = words(&own).into_iter().map(String::from).collect();
        mentioned.insert("seq".into());
        for (_, name) in self.items.iter().filter_map(|item| declared(item)).filter(|(kind, _)| *kind != "impl") {
            mentioned.remove(name);
        }
        let mut items = Vec::new();
        let mut left: Vec<&str> = LIBRARY.split("\n\n").skip(1).collect();
        while let Some(at) =
            left.iter().position(|text| declared(text).is_some_and(|(_, name)| mentioned.contains(name)))
        {
            let added = program_items(left.remove(at), &mentioned);
            let types = added.iter().flat_map(|item| words(item)).filter(|word| word.starts_with(char::is_uppercase));
            mentioned.extend(types.map(String::from).collect::<Vec<_>>());
            items.extend(added);
        }
        items.extend(self.items.iter().cloned());
        items
    }
}

/// Turns a paragraph of the library into items of a program. `Req` keeps only the fields that are `mentioned`.
fn program_items(paragraph: &str, mentioned: &BTreeSet<String>) -> Vec<String> {
    let mut items: Vec<String> = Vec::new();
    for line in paragraph.lines().filter(|line| !line.starts_with("#[derive") && !line.starts_with("impl Wire")) {
        let field = line.strip_prefix("    ").and_then(|field| field.trim_start_matches("r#").split(':').next());
        match (field, items.last_mut()) {
            (Some(field), _) if !mentioned.contains(field) => {}
            (_, Some(item)) if field.is_some() || line == "}" => item.extend([" ", line.trim()]),
            _ if line.contains("cfg_attr(program, ") => {
                items.push(line.replace("cfg_attr(program, ", "").replace("))]", ")]"));
            }
            _ => items.push(line.replace("#[cfg(program)] ", "")),
        }
    }
    items
}

/// Returns the keyword of an item and the name that it declares; for an `impl`, the word after the keyword.
pub fn declared(item: &str) -> Option<(&str, &str)> {
    const KEYWORDS: [&str; 10] =
        ["use", "struct", "enum", "type", "const", "fn", "impl", "trait", "mod", "macro_rules"];
    let mut words = split(item).skip_while(|word| !KEYWORDS.contains(word));
    let keyword = words.next()?;
    Some((keyword, if keyword == "use" { words.last()? } else { words.next()? }))
}

fn split(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').filter(|word| !word.is_empty())
}

fn words(text: &str) -> BTreeSet<&str> {
    split(text).collect()
}
