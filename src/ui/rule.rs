//! A rule of the rule table, for people.

use super::paint::Paint;
use suki_rewrites::rules::{Rule, Strength};

/// A rule as JSON has it.
#[derive(serde::Serialize)]
pub struct Grouped<'a> {
    #[serde(flatten)]
    pub rule: &'a Rule,
    pub group: Option<&'static str>,
}

/// Formats a rule for people.
pub fn page(rule: &Rule, paint: Paint) -> String {
    let mut text = format!("{}: {}\n", paint.bold(rule.name), rule.statement);
    let needs: Vec<String> = condition_names(rule);
    let needs = if needs.is_empty() { "none".to_string() } else { needs.join(", ") };
    let rows = [
        ("if", rule.condition),
        ("kind", kind(rule)),
        ("because", rule.reason),
        ("otherwise", rule.counter_example),
        ("conditions", needs.as_str()),
        ("theorem", rule.theorem),
        ("check", suki_verification::source_of_check(rule.name)),
        ("cases", &format!("rewrites/cases/{}.toml", rule.name)),
    ];
    for (label, words) in rows {
        text.push_str(&format!("  {label:<10}  {words}\n"));
    }
    text + "\n"
}

/// One line.
pub fn line(rule: &Rule) -> String {
    format!("{}: {}: {} [{}]\n", rule.name, kind(rule), rule.statement, rule.theorem)
}

fn kind(rule: &Rule) -> &'static str {
    match rule.strength {
        Strength::Equal => "equal",
        Strength::Refines => "refines",
    }
}

/// The conditions by their names, as they are exported.
fn condition_names(rule: &Rule) -> Vec<String> {
    let names = serde_json::to_value(rule.conditions).and_then(serde_json::from_value);
    names.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_of_each_rule_names_its_check_and_its_cases() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
        for rule in suki_rewrites::rules() {
            let page = page(rule, Paint { is_on: false });
            for label in ["  check ", "  cases "] {
                let path = page.lines().find_map(|line| line.strip_prefix(label));
                assert!(path.is_some_and(|path| root.join(path.trim()).exists()), "{page}");
            }
        }
    }
}
