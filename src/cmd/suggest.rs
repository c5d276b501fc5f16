//! "Did you mean", for names on the command line.

use suki_ir::closest;

/// Returns a help line that suggests the closest of the `known` names, if one is close, and lists them all after `what`.
pub fn did_you_mean(name: &str, what: &str, known: &[&str]) -> String {
    match closest(name, known.iter().copied()) {
        Some(near) => format!("did you mean `{near}`? {what}: {}", known.join(", ")),
        None => format!("{what}: {}", known.join(", ")),
    }
}
