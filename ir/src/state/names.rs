//! A name for each operator.

use crate::{Op, Program, unused_name};
use std::collections::BTreeSet;

/// The prefix of the name that a plan gives a join whose inputs it filters or projects.
#[doc(hidden)]
pub const NARROWED_JOIN: &str = "_narrowed_";

/// By operator: a name that no other has, and that is not `reserved`. Operators without one are named after the stream that they
/// lead to; outputs after their port, by `of_port`.
pub fn names(program: &Program, reserved: &[&str], of_port: fn(&str) -> String) -> Vec<String> {
    let mut taken: BTreeSet<String> = reserved.iter().map(ToString::to_string).collect();
    let mut names = vec![String::new(); program.operators.len()];
    for (name, operator) in names.iter_mut().zip(&program.operators) {
        if let Some(given) = &operator.name {
            *name = free(given.clone(), &mut taken);
        }
    }
    let mut leads_to = String::from("stream");
    for (name, operator) in names.iter_mut().zip(&program.operators).rev() {
        match (&operator.name, &operator.op) {
            (Some(_), _) => leads_to = name.clone(),
            (None, Op::Output { port, .. }) => {
                leads_to = of_port(port);
                *name = free(leads_to.clone(), &mut taken);
            }
            (None, op) => *name = free(format!("{leads_to}_{}", op.name()), &mut taken),
        }
    }
    names
}

/// Returns an unused name, and adds it to `taken`.
fn free(name: String, taken: &mut BTreeSet<String>) -> String {
    let free = unused_name(&name, "_", |name| taken.contains(name));
    taken.insert(free.clone());
    free
}

/// Returns a name without the number that distinguishes it from an equal one.
pub fn stem(name: &str) -> &str {
    name.rsplit_once('_').filter(|(_, last)| last.parse::<u32>().is_ok()).map_or(name, |(stem, _)| stem)
}

/// Returns the identifier for the name of a port.
pub fn identifier(text: &str) -> String {
    let mut name: String =
        text.chars().map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' }).collect();
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || syn::parse_str::<syn::Ident>(&name).is_err() {
        name.insert_str(0, "port_");
    }
    name
}
