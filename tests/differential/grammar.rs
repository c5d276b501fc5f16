//! Expands the grammars in `grammar/` to program text.
//!
//! A rule is a line `name:` followed by indented productions. A line that is indented further continues a production.
//!
//! | production | meaning |
//! | --- | --- |
//! | `5 TEXT` | An everyday construct with weight 5. The first one of a rule must not recurse. |
//! | `! name TEXT` | A rare construct. Cases of the closure tier aim at them in turn. |
//! | `5rust TEXT`, `!ir name TEXT` | A construct that only one language has. |
//!
//! | in `TEXT` | expands to |
//! | --- | --- |
//! | `~` | a number that is unique to this use of the production, for fresh names |
//! | `$NAME` | the value of a variable; variables are scoped dynamically |
//! | `@rule`, `@rule-$NAME` | a production of the rule; variables can be part of its name |
//! | `@rule[A = TEXT ;; B = TEXT]` | a production of the rule, with variables that are expanded once, in order |
//! | `@with[A = TEXT ;; TEXT]` | the last text, with variables |
//! | `@or[TEXT ;; TEXT]` | one of the texts |
//! | `@item[TEXT]` | nothing; adds a Rust item to the program |
//! | `@label[TEXT]` | nothing; names the skeleton of the case in reports |

use crate::case::Language;
use crate::random::Random;
use std::collections::BTreeMap;
use std::sync::LazyLock;

const FILES: [&str; 6] = [
    include_str!("grammar/states.txt"),
    include_str!("grammar/steps.txt"),
    include_str!("grammar/keys.txt"),
    include_str!("grammar/programs.txt"),
    include_str!("grammar/payloads.txt"),
    include_str!("grammar/events.txt"),
];
/// The nesting of rules beyond which only first productions are used.
const DEPTH_MAX: usize = 40;
/// The expansions after which a target counts as out of reach.
const ATTEMPTS_MAX: usize = 60;

static RULES: LazyLock<BTreeMap<&str, Rule>> = LazyLock::new(read);

type Rule = Vec<Production>;

struct Production {
    /// The weight of a common production; zero for a rare one.
    weight: u64,
    /// The name of a rare production, after that of its rule and a slash.
    name: String,
    /// The only language that has it; empty for all.
    language: String,
    text: String,
}

impl Production {
    fn is_in(&self, language: Language) -> bool {
        self.language.is_empty() || self.language == language.name()
    }
}

fn read() -> BTreeMap<&'static str, Rule> {
    let mut rules: BTreeMap<&str, Rule> = BTreeMap::new();
    let mut rule = "";
    for line in FILES.iter().flat_map(|file| file.lines()).filter(|line| !line.is_empty() && !line.starts_with("//")) {
        if !line.starts_with(' ') {
            rule = line.strip_suffix(':').unwrap_or_else(|| panic!("not the head of a rule: {line}"));
            continue;
        }
        let productions = rules.entry(rule).or_default();
        if let (true, Some(last)) = (line.starts_with("   "), productions.last_mut()) {
            last.text.extend(["\n", line.trim()]);
            continue;
        }
        let (head, text) = line.trim().split_once(' ').expect("a production has a head and a text");
        let (weight, language) = head.split_at(head.find(char::is_alphabetic).unwrap_or(head.len()));
        let (name, text) = if weight == "!" { text.split_once(' ').expect("it has a name") } else { ("", text) };
        let weight = if weight == "!" { 0 } else { weight.parse().unwrap_or_else(|_| panic!("no weight: {line}")) };
        productions.push(Production {
            weight,
            name: format!("{rule}/{name}"),
            language: language.into(),
            text: text.into(),
        });
    }
    rules
}

/// Returns the names of the rare productions of a language.
pub fn rare_productions(language: Language) -> Vec<&'static str> {
    let rare = RULES.values().flatten().filter(|production| production.weight == 0 && production.is_in(language));
    rare.map(|rare| rare.name.as_str()).collect()
}

/// The text of a rule, with the items that it needs.
#[derive(Default)]
pub struct Expansion {
    pub text: String,
    pub items: Vec<String>,
    /// The rare productions that it has.
    pub rare: Vec<&'static str>,
    /// The argument of its last `@label`.
    pub label: String,
}

/// The rare productions that a text gets. It gets few, because one that the optimizer cannot read hides all others.
#[derive(Clone, Copy)]
pub enum Rarity<'a> {
    /// Hardly any.
    Everyday,
    /// A random mix.
    Mixed,
    /// This one, and hardly any other.
    Target(&'a str),
}

/// Expands `rule` with the choices of `random`. Tries again until the text has its target.
pub fn expand(rule: &str, language: Language, rarity: Rarity<'_>, random: &mut Random) -> Expansion {
    for _ in 0..ATTEMPTS_MAX {
        let made = Expansion::default();
        let mut expander = Expander { random, language, rarity, variables: Vec::new(), uses: 0, depth: 0, made };
        let text = expander.rule(rule);
        if expander.missing_target().is_none() {
            return Expansion { text, ..expander.made };
        }
    }
    expand(rule, language, Rarity::Everyday, random)
}

struct Expander<'a> {
    random: &'a mut Random,
    language: Language,
    rarity: Rarity<'a>,
    variables: Vec<(String, String)>,
    uses: usize,
    depth: usize,
    made: Expansion,
}

impl Expander<'_> {
    fn missing_target(&self) -> Option<&str> {
        match self.rarity {
            Rarity::Target(target) if !self.made.rare.contains(&target) => Some(target),
            _ => None,
        }
    }

    fn rule(&mut self, name: &str) -> String {
        let production = self.choose(RULES.get(name).unwrap_or_else(|| panic!("no rule is called `{name}`")));
        self.uses += 1;
        self.depth += 1;
        let text = self.text(&production.replace('~', &self.uses.to_string()));
        self.depth -= 1;
        text
    }

    fn choose(&mut self, rule: &'static Rule) -> &'static str {
        if self.depth > DEPTH_MAX {
            return &rule[0].text;
        }
        let all = rule.iter().filter(|production| production.is_in(self.language));
        let (rare, common): (Vec<&Production>, Vec<&Production>) = all.partition(|production| production.weight == 0);
        let percent = match self.rarity {
            Rarity::Mixed => (2 * rare.len()).clamp(10, 50) / (1 + 3 * self.made.rare.len()),
            Rarity::Everyday | Rarity::Target(_) => 1,
        };
        let chosen = match rare.iter().find(|rare| Some(rare.name.as_str()) == self.missing_target()) {
            Some(target) if self.random.below(2) == 0 => Some(target),
            _ => (!rare.is_empty() && self.random.below(100) < percent as u64).then(|| self.random.pick(&rare)),
        };
        if let Some(chosen) = chosen {
            self.made.rare.push(&chosen.name);
            return &chosen.text;
        }
        let (drawn, mut sum) = (self.random.below(common.iter().map(|common| common.weight).sum()), 0);
        let chosen = common.into_iter().find(|common| {
            sum += common.weight;
            sum > drawn
        });
        &chosen.expect("the draw is below the sum").text
    }

    fn text(&mut self, mut rest: &str) -> String {
        let mut text = String::new();
        while let Some(at) = rest.find(['$', '@']) {
            let (before, sign, after) = (&rest[..at], &rest[at..=at], &rest[at + 1..]);
            let is_part =
                |c: char| c.is_ascii_uppercase() || sign == "@" && (c.is_ascii_lowercase() || "_-$".contains(c));
            let (name, after) = after.split_at(after.find(|c| !is_part(c)).unwrap_or(after.len()));
            text.push_str(before);
            rest = after;
            if name.is_empty() {
                text.push_str(sign);
            } else if sign == "$" {
                let found = self.variables.iter().rfind(|(known, _)| known == name);
                text.push_str(&found.unwrap_or_else(|| panic!("`${name}` is not bound before `{after}`")).1);
            } else {
                let (arguments, after) = arguments(after);
                text.push_str(&self.call(name, &arguments));
                rest = after;
            }
        }
        text + rest
    }

    fn call(&mut self, name: &str, arguments: &[&str]) -> String {
        let outer = self.variables.len();
        let text = match (name, arguments) {
            ("or", _) => {
                let chosen = self.random.pick(arguments);
                self.text(chosen)
            }
            ("item", [item]) => {
                let item = self.text(item);
                if !self.made.items.contains(&item) {
                    self.made.items.push(item);
                }
                String::new()
            }
            ("label", [label]) => {
                self.made.label = self.text(label);
                String::new()
            }
            ("with", [bindings @ .., body]) => {
                self.bind(bindings);
                self.text(body)
            }
            _ => {
                self.bind(arguments);
                let name = self.text(name);
                self.rule(&name)
            }
        };
        self.variables.truncate(outer);
        text
    }

    fn bind(&mut self, bindings: &[&str]) {
        for binding in bindings {
            let (name, value) = binding.split_once('=').unwrap_or_else(|| panic!("not a binding: {binding}"));
            let value = self.text(value.trim());
            self.variables.push((name.trim().to_string(), value));
        }
    }
}

/// Splits the bracketed arguments at the start of `text`, if any, from the rest.
fn arguments(text: &str) -> (Vec<&str>, &str) {
    let (mut found, mut depth, mut start) = (Vec::new(), 0, 1);
    for (at, letter) in text.char_indices().take_while(|_| text.starts_with('[')) {
        match letter {
            '[' => depth += 1,
            ']' if depth == 1 => {
                found.push(text[start..at].trim());
                return (found, &text[at + 1..]);
            }
            ']' => depth -= 1,
            ';' if depth == 1 && (text[at..].starts_with(";; ") || text[at..].starts_with(";;\n")) => {
                found.push(text[start..at].trim());
                start = at + 2;
            }
            _ => {}
        }
    }
    assert_eq!(depth, 0, "a bracket is not closed: {text}");
    (found, text)
}
