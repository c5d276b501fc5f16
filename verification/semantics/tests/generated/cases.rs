//! The format of the files in `rewrites/cases/`, each of which has the test cases of one rule or mechanism. `README.md` explains it.

pub mod expand;
pub mod forged;
mod helper;
pub mod planned;
pub mod space;

use crate::observable::Observable;
use crate::property::input_type;
use serde::Deserialize;
use suki_ir::Program;
use suki_meaning::{Bounds, Value};
use suki_rewrites::language::condition::Condition;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cases {
    /// Statements on which the rule fires. See [`crate::program::around`].
    #[serde(default)]
    pub fragments: Vec<String>,
    /// Whether the programs come from [`crate::scopes`] instead.
    #[serde(default)]
    pub epochs: bool,
    /// Whether all plans have combiners.
    #[serde(default)]
    pub combiners: bool,
    #[serde(default, rename = "condition")]
    pub conditions: Vec<Counterexample>,
    #[serde(default, rename = "mutant")]
    pub mutants: Vec<Mutant>,
    /// The texts for the placeholders of the next three kinds of cases, which [`expand::variants`] reads.
    #[serde(default)]
    pub text: expand::Texts,
    #[serde(default)]
    pub space: Vec<toml::Table>,
    #[serde(default)]
    pub plan: Vec<toml::Table>,
    #[serde(default)]
    pub forged: Vec<toml::Table>,
}

/// A program for which the rule yields a wrong plan if a named condition is disabled.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Counterexample {
    /// The variant of [`Condition`].
    pub name: String,
    pub fragment: String,
    /// Other conditions that would also prevent the plan. They are disabled on both sides of the comparison.
    #[serde(default)]
    pub also_without: Vec<String>,
    #[serde(default)]
    pub observable: Observable,
    #[serde(default)]
    pub run: Inputs,
}

/// A program with a right and a wrong plan, for a condition that is built into the rule and cannot be disabled.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mutant {
    pub mistake: String,
    /// The statements that all three share. By default, they define the numbers `x` at `a`, and output `z`.
    pub common: Option<String>,
    pub source: String,
    pub right: String,
    pub wrong: String,
    #[serde(default)]
    pub observable: Observable,
    #[serde(default)]
    pub run: Inputs,
}

/// The inputs and faults that expose a wrong plan.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Inputs {
    /// The numbers that each client sends to `"in"`. If that input takes pairs, 12 stands for `(1, 2)`.
    sent: Vec<Vec<u64>>,
    /// The numbers that one more client sends to `"other"`.
    other: Vec<u64>,
    /// The location whose first member may crash.
    crash: Option<String>,
}

impl Inputs {
    pub fn bounds(&self, source: &Program) -> Bounds {
        let takes_numbers = input_type(source) == "u64";
        let digits = |n: u64| Value::pair(Value::number(n / 10), Value::number(n % 10));
        let element = |n: &u64| ("in".into(), if takes_numbers { Value::number(*n) } else { digits(*n) });
        let other = Vec::from_iter(self.other.iter().map(|n| ("other".into(), Value::number(*n))));
        let other = Some(other).filter(|other| !other.is_empty());
        Bounds {
            inputs: other.into_iter().chain(self.sent.iter().map(|sent| sent.iter().map(element).collect())).collect(),
            beats_max: 1,
            crashes: self.crash.iter().map(|location| (location.clone(), 0)).collect(),
            crashes_max: self.crash.is_some().into(),
            ..Bounds::default()
        }
    }
}

/// Lists the conditions of single rules, and those that restrict all rules.
pub fn all_conditions() -> impl Iterator<Item = Condition> {
    Condition::ALL.into_iter().chain(Condition::DELIVERY).chain(Condition::ATOMICITY)
}

pub fn condition(name: &str) -> Condition {
    all_conditions().find(|it| format!("{it:?}") == name).unwrap_or_else(|| panic!("no condition is called `{name}`"))
}
