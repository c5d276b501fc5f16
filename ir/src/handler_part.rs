//! The marks on the scans into which a plan splits a *handler*: a `scan` that handles several kinds of events.
//!
//! The initializer of each such `scan` has an attribute `#[part("version 1; rule split-handler; role front; ..")]`. The checker reads the
//! claimed split from it, a program in Rust finds its compiled closures, and a migration finds the owner of each field.

pub mod pattern;

use crate::{HASH_START, Op, OperatorId, Program, hash_text};

/// The name of the attribute.
pub const ATTRIBUTE: &str = "part";

/// The rule that splits a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SplitRule {
    /// The parts share no field that either changes.
    Independent,
    /// The front numbers new entries, and sends them to the tables of the back.
    Counter,
    /// The back reads copies of fields that the front changes.
    Copies,
}

impl SplitRule {
    /// All rules, the simplest first.
    pub const ALL: [Self; 3] = [Self::Independent, Self::Counter, Self::Copies];

    /// Returns its name in the rule table.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Independent => "split-handler",
            Self::Counter => "split-counter",
            Self::Copies => "split-with-copies",
        }
    }
}

/// The job of one `scan` of a split handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartRole {
    /// It handles the cases that have not been moved.
    Front,
    /// It handles the moved cases.
    Back,
    /// It delays the results of the front until the back has the copies that precede them.
    Hold,
}

impl PartRole {
    /// Returns its name in the attribute.
    pub fn name(self) -> &'static str {
        match self {
            Self::Front => "front",
            Self::Back => "back",
            Self::Hold => "hold",
        }
    }
}

/// The split of one handler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandlerSplit {
    /// The rule.
    pub rule: SplitRule,
    /// The handler in the source.
    pub scan: OperatorId,
    /// The cases of the back. Each lists its variants, joined by `/`.
    pub moved: Vec<String>,
    /// The name of the handler's state in the snapshots of the source.
    pub name: String,
    /// The semantic hash of that state.
    pub meaning: u64,
}

/// The mark of one `scan`. Fields are named by their paths, which are joined by dots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandlerPart {
    /// The split that has created it.
    pub split: HandlerSplit,
    /// Its job.
    pub role: PartRole,
    /// The [`closure_hash`] of the handler.
    pub closures: u64,
    /// The tables of which it has the current entries.
    pub tables: Vec<String>,
    /// The other fields of which it has the current value.
    pub values: Vec<String>,
    /// The fields that keep their initial value.
    pub unused: Vec<String>,
}

/// Hashes the text of an operator's closures, without their costs.
pub fn closure_hash(op: &Op) -> u64 {
    op.closures().iter().fold(HASH_START, |hash, closure| hash_text(hash, closure.with_cost_ns(None).text()))
}

impl HandlerPart {
    /// Reads the mark of an operator.
    pub fn of(op: &Op) -> Option<Self> {
        let Op::Scan { init, .. } = op else { return None };
        let init = init.has_attribute(ATTRIBUTE).then(|| init.parsed())??;
        Self::parse(init.attrs.iter().find(|attribute| attribute.path().is_ident(ATTRIBUTE))?)
    }

    pub(crate) fn parse(attribute: &syn::Attribute) -> Option<Self> {
        let text = attribute.parse_args::<syn::LitStr>().ok()?.value();
        let clause = |name: &str| text.split("; ").find_map(|clause| clause.strip_prefix(name)).map(str::trim);
        let list = |name: &str| Vec::from_iter(clause(name).unwrap_or("").split_whitespace().map(String::from));
        let hash = |name: &str| u64::from_str_radix(clause(name)?, 16).ok();
        clause("version").filter(|version| *version == "1")?;
        let split = HandlerSplit {
            rule: SplitRule::ALL.into_iter().find(|rule| Some(rule.name()) == clause("rule"))?,
            scan: OperatorId(clause("operator")?.parse().ok()?),
            moved: list("moved"),
            name: clause("handler")?.into(),
            meaning: hash("meaning")?,
        };
        let roles = [PartRole::Front, PartRole::Back, PartRole::Hold];
        let role = roles.into_iter().find(|role| Some(role.name()) == clause("role"))?;
        let [tables, values, unused] = ["tables", "values", "unused"].map(list);
        Some(Self { split, role, closures: hash("closures")?, tables, values, unused })
    }

    /// Describes its share of the state. Snapshots store this text in place of a key, and the runtime reads it in a migration.
    pub fn share(&self) -> String {
        let lists = [("tables", &self.tables), ("values", &self.values), ("unused", &self.unused)];
        let lists = lists.iter().filter(|(_, fields)| !fields.is_empty());
        let lists = String::from_iter(lists.map(|(name, fields)| format!("; {name} {}", fields.join(" "))));
        format!("version 1; handler {}; role {}{lists}", self.split.name, self.role.name())
    }

    /// Returns the text of the attribute.
    pub fn attribute(&self) -> String {
        let HandlerSplit { rule, scan, moved, meaning, .. } = &self.split;
        let (share, rule, moved) = (self.share(), rule.name(), moved.join(" "));
        let text = format!(
            "{share}; rule {rule}; moved {moved}; operator {}; closures {:x}; meaning {meaning:x}",
            scan.0, self.closures
        );
        format!("#[{ATTRIBUTE}({text:?})]")
    }
}

/// Lists the splits that the marks of a plan claim, in the order of their handlers.
pub fn splits(plan: &Program) -> Vec<HandlerSplit> {
    let mut found = Vec::from_iter(plan.operators.iter().filter_map(|it| Some(HandlerPart::of(&it.op)?.split)));
    found.sort_by_key(|split| split.scan);
    found.dedup();
    found
}
