//! A program with a correct plan and a wrong one.

pub struct Mutant {
    /// The condition that excludes the plan.
    pub rule: &'static str,
    /// The mistake in the plan.
    pub wrong: &'static str,
    /// Statements that all three programs share.
    pub common: &'static str,
    /// The rest of the source.
    pub source: &'static str,
    /// The rest of the plan.
    pub right: &'static str,
    /// The rest of the wrong plan.
    pub mutant: &'static str,
    /// The requests of each client.
    pub sent: &'static [&'static [u64]],
    /// Who may crash.
    pub crash: Option<(&'static str, u32)>,
}

pub(crate) const NONE: Mutant =
    Mutant { rule: "", wrong: "", common: "", source: "", right: "", mutant: "", sent: &[], crash: None };

const SUM: &str = "scan(|| 0, |acc, x, out| { *acc = *acc * 10 + x; out.push(*acc); })";

/// Replaces `SUM` by a scan that appends digits, so that every order gives another result.
pub fn text(common: &str, rest: &str) -> String {
    format!("{common}\n{rest}").replace("SUM", SUM)
}
