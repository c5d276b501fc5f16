//! Retains the names of a running deployment's channels, so that a new stateless operator does not force a migration.
//!
//! A channel is named after its stream, and handshakes compare those names. In `let requests = input.demux(nodes).filter(..)`,
//! the channel is `requests_demux`, and without the `filter` it is `requests`. Names have no effect on what a plan computes.

use super::Args;
use crate::ui::Ui;
use suki_ir::{Kind, Operator, Program};

impl Args {
    /// Returns `plan` with the channel names of the running version, if that makes a difference.
    pub(super) fn with_running_names(&self, plan: &Program, ui: &Ui) -> Option<Program> {
        // Each change of size is a migration anyway.
        let (plan, names) = retain_names(plan, &self.running_channels).filter(|_| self.autoscale.is_none())?;
        ui.say(&format!(
            "retaining the running channel names `{}`; generate new clients from `plan.ir` in the ConfigMap",
            names.join("`, `")
        ));
        Some(plan)
    }
}

/// Returns `plan` with the channel names that are `running`, if such edits alone have changed them. Also lists those names.
fn retain_names(plan: &Program, running: &[String]) -> Option<(Program, Vec<String>)> {
    let names_of = |plan: &Program| suki_ir::state::names(plan, &[], str::to_string);
    let is_channel = |operator: &Operator| matches!(operator.op.kind(), Kind::Hop | Kind::Move);
    let (names, mut renamed, mut retained) = (names_of(plan), plan.clone(), Vec::new());
    for (at, operator) in plan.operators.iter().enumerate() {
        if !is_channel(operator) || running.contains(&names[at]) {
            continue;
        }
        let suffix = format!("_{}", operator.op.name());
        let candidates =
            names[at].strip_suffix(&suffix).map(String::from).into_iter().chain([format!("{}{suffix}", names[at])]);
        let earlier = candidates.into_iter().find(|name| running.contains(name))?;
        if let Some(holder) = names.iter().position(|name| *name == earlier) {
            // A stateful operator's name identifies its state.
            (plan.operators[holder].op.kind() == Kind::Stateless).then_some(())?;
            renamed.operators[holder].name = Some(names[at].clone());
        }
        renamed.operators[at].name = Some(earlier.clone());
        retained.push(earlier);
    }
    // Unnamed operators are named after the stream that they lead to, which may just have changed.
    for (at, name) in names_of(&renamed).into_iter().enumerate() {
        let operator = &mut renamed.operators[at];
        if operator.name.is_none() && name != names[at] && operator.op.kind() != Kind::Stateless {
            operator.name = Some(names[at].clone());
        }
    }
    (!retained.is_empty()).then_some((renamed, retained))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the names of the stateful operators and channels after `retain_names`.
    fn names(stream: &str, running: &str) -> Option<String> {
        let text = format!(
            "process p; process q; external clients; let asked = clients.input::<u64>(\"in\"){stream}; clients.output(\"out\", asked);"
        );
        let running = Vec::from_iter(running.split(' ').map(String::from));
        let (plan, _) = retain_names(&suki_ir::parse(&text).0, &running)?;
        let plan = suki_ir::parse(&plan.to_string()).0;
        let names = suki_ir::state::names(&plan, &[], str::to_string).into_iter().zip(&plan.operators);
        let shown = names.filter(|(_, it)| ![Kind::Source, Kind::Stateless, Kind::Sink].contains(&it.op.kind()));
        Some(shown.map(|(name, _)| name).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn adding_or_removing_a_filter_retains_the_name_of_a_channel() {
        assert_eq!(names(".send(p).filter(|x| x.1 > 0)", "asked").as_deref(), Some("asked"));
        assert_eq!(names(".send(p)", "asked_send").as_deref(), Some("asked_send"));
        assert_eq!(
            names(".broadcast(p).unique().send(q)", "asked_broadcast asked_send").as_deref(),
            Some("asked_broadcast asked_unique asked_send")
        );
    }

    #[test]
    fn other_names_are_left_alone() {
        assert_eq!(names(".send(p)", "asked"), None);
        assert_eq!(names(".send(p)", "told"), None);
        assert_eq!(names(".send(p).unique()", "asked"), None);
    }
}
