//! A certificate that holds, for each reader.

use crate::text::counted;
use crate::ui::Render;
use serde_json::json;
use suki_verification::Checked;

/// A certificate that holds for a plan.
pub struct Accepted<'a> {
    /// The plan's file.
    pub plan: &'a str,
    /// What was checked.
    pub checked: Checked,
}

impl Render for Accepted<'_> {
    fn lines(&self) -> String {
        let Self { plan, checked } = self;
        let equalities = match checked.instances {
            1 => "1 equality".to_string(),
            many => format!("{many} equalities"),
        };
        format!("{plan}: the certificate is valid: {equalities}, {}\n", counted(checked.placements, "placement"))
    }

    fn json(&self) -> String {
        let Checked { instances, placements } = self.checked;
        let object =
            json!({ "reason": "verdict", "plan": self.plan, "equalities": instances, "placements": placements });
        format!("{object}\n")
    }
}
