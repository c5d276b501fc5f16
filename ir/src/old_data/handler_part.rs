//! The marks on the scans into which releases 0.1.6 and 0.1.7 have split a *handler*: a `scan` for several kinds of events.
//!
//! The initializer of each such `scan` has an attribute `#[part("version 1; handler effects; role front; ..")]`, from which a migration
//! finds the owner of each field. No new plan has one, but stored plans and their printed copies do.

use crate::{Op, OperatorId, Program};

/// The name of the attribute.
pub const ATTRIBUTE: &str = "part";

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

/// The mark of one `scan`. Fields are named by their paths, which are joined by dots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandlerPart {
    /// The name of the handler's state in the snapshots of the source.
    pub handler: String,
    /// The semantic hash of that state.
    pub meaning: u64,
    /// Its job.
    pub role: PartRole,
    /// The tables of which it has the current entries.
    pub tables: Vec<String>,
    /// The other fields of which it has the current value.
    pub values: Vec<String>,
    /// The fields that keep their initial value.
    pub unused: Vec<String>,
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
        clause("version").filter(|version| *version == "1")?;
        let handler = clause("handler")?.into();
        let meaning = u64::from_str_radix(clause("meaning")?, 16).ok()?;
        let roles = [PartRole::Front, PartRole::Back, PartRole::Hold];
        let role = roles.into_iter().find(|role| Some(role.name()) == clause("role"))?;
        let [tables, values, unused] = ["tables", "values", "unused"].map(list);
        Some(Self { handler, meaning, role, tables, values, unused })
    }

    /// Describes its share of the state. Snapshots store this text in place of a key, and the runtime reads it in a migration.
    pub fn share(&self) -> String {
        let lists = [("tables", &self.tables), ("values", &self.values), ("unused", &self.unused)];
        let lists = lists.iter().filter(|(_, fields)| !fields.is_empty());
        let lists = String::from_iter(lists.map(|(name, fields)| format!("; {name} {}", fields.join(" "))));
        format!("version 1; handler {}; role {}{lists}", self.handler, self.role.name())
    }
}

/// Returns the first operator of `program` that is a part of a split handler.
pub fn first_part(program: &Program) -> Option<OperatorId> {
    program.operator_ids().find(|id| HandlerPart::of(&program.operator(*id).op).is_some())
}
