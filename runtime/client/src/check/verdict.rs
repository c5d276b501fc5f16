//! The result of a check.

/// Whether a property holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It holds.
    Holds,
    /// It does not, with the reason.
    Violated(String),
    /// It could not be decided; names the limit that was reached. It is no evidence of a violation.
    Unknown(String),
}

impl Verdict {
    /// Whether the property holds.
    pub fn holds(&self) -> bool {
        *self == Verdict::Holds
    }

    /// Keeps the worse verdict: a violation is worse than an unknown result.
    pub fn worsen(&mut self, other: Verdict) {
        match (&*self, &other) {
            (Verdict::Holds, _) | (Verdict::Unknown(_), Verdict::Violated(_)) => *self = other,
            (Verdict::Unknown(_) | Verdict::Violated(_), _) => {}
        }
    }
}
