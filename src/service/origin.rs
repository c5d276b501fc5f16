//! The last line of a stored plan, which records the program, the flags and the proof for which the plan was made.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use suki_ir::{HASH_START, Program, hash_text};
use suki_rewrites::{Certificate, Layouts};

/// The text between the plan and its origin. The number is the version of the format; other versions are ignored.
pub const BETWEEN: &str = "\n// ---- Origin, format 1: ";

/// The planning flags that differ from their defaults, by name.
pub type Flags = Map<String, Value>;

/// The program and the flags for which a plan was made.
#[derive(Serialize, Deserialize)]
pub struct Origin {
    /// The hash of the program's canonical text.
    pub program: String,
    /// The flags that the plan was made for.
    pub flags: Flags,
    /// The proof of the plan; `None` if the program runs as written, or with a `.plan` file that had none.
    pub certificate: Option<Certificate>,
    /// The layouts of its state. Releases up to 0.1.5 did not write them.
    pub layouts: Option<Layouts>,
    /// The stored plan that this one is a plan of, if that has [changed a state](super::old_data::inexact) of the program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub basis: Option<String>,
    /// The joins that may lack elements, because a plan of 0.1.5 or earlier has discarded them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub narrowed: Vec<Narrowed>,
}

impl Origin {
    /// Reads the origin of the stored plan `text`.
    pub fn of(text: &str) -> Option<Self> {
        let mut origin: Self = serde_json::from_str(text.rsplit_once(BETWEEN)?.1).ok()?;
        // This flag no longer exists, because it has become the default.
        origin.flags.remove("routed");
        Some(origin)
    }
}

/// A join of the source whose state may lack elements.
#[derive(Clone, Serialize, Deserialize)]
pub struct Narrowed {
    pub name: String,
}

/// Returns whether the stored plan `text` states its layouts.
pub fn has_layouts(text: &str) -> bool {
    Origin::of(text).is_some_and(|origin| origin.layouts.is_some())
}

/// Returns whether the stored plan `text` is known to be its program as written.
pub fn is_as_written(text: &str) -> bool {
    Origin::of(text).zip(text.rsplit_once(BETWEEN)).is_some_and(|(origin, (plan, _))| {
        origin.program == hash_of_text(plan) || origin.program == hash(&suki_ir::parse(plan).0)
    })
}

/// Returns whether two stored plans are known to belong to the same version of a program.
pub fn have_same_program(one: &str, other: &str) -> bool {
    match Origin::of(one).zip(Origin::of(other)) {
        Some((one, other)) => one.program == other.program,
        None => suki_ir::parse(one).0.without_inert_facts() == suki_ir::parse(other).0.without_inert_facts(),
    }
}

/// Returns the hash that identifies a version of a program. Only checks read `#[agree]` and `#[accept]`, so they make no new version.
pub fn hash(program: &Program) -> String {
    hash_of_text(&program.without_inert_facts().to_string())
}

/// Returns the hash that identifies a text.
pub fn hash_of_text(text: &str) -> String {
    format!("{:016x}", hash_text(HASH_START, text))
}
