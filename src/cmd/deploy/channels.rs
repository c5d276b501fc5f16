//! Retains the names of a running deployment's channels, so that a new stateless operator does not force a migration.
//!
//! A channel is named after its stream, and handshakes compare those names. In `let requests = input.demux(nodes).filter(..)`,
//! the channel is `requests_demux`, and without the `filter` it is `requests`. Names have no effect on what a plan computes.

use super::Args;
use crate::ui::Ui;
use suki_ir::{Kind, Op, Program};

impl Args {
    /// Returns `plan` with the channel names of the running version, if that makes a difference.
    pub(super) fn with_running_names(&self, plan: &Program, ui: &Ui) -> Option<Program> {
        // Each change of size is a migration anyway.
        let (plan, names) = retain_names(plan, &self.running_channels).filter(|_| self.autoscale.is_none())?;
        ui.say(&format!(
            "retaining the running channel names `{}`; new clients need the deployed plan",
            names.join("`, `")
        ));
        Some(plan)
    }
}

/// Returns `plan` with the channel names that are `running`, if such edits alone have changed them. Also lists those names.
fn retain_names(plan: &Program, running: &[String]) -> Option<(Program, Vec<String>)> {
    let names_of = |plan: &Program| suki_ir::state::names(plan, &[], str::to_string);
    let (names, mut renamed, mut retained) = (names_of(plan), plan.clone(), Vec::new());
    let mut wanted = names.clone();
    let op = |at: &usize| &plan.operators[*at].op;
    let channels = Vec::from_iter((0..names.len()).filter(|at| matches!(op(at).kind(), Kind::Hop | Kind::Move)));
    let is_port =
        |name: &str| plan.operators.iter().any(|it| matches!(&it.op, Op::Output { port, .. } if port == name));
    for new in channels.iter().filter(|at| !running.contains(&names[**at])) {
        // The channels of one statement are numbered from its end, so all of them may have other names, but in the same order.
        let is_related = |name: &str| stream_of(name, op(new)) == stream_of(&names[*new], op(new)) && !is_port(name);
        let own = Vec::from_iter(channels.iter().filter(|at| is_related(&names[**at])));
        let earlier = Vec::from_iter(running.iter().filter(|name| is_related(name)));
        (own.len() == earlier.len()).then_some(())?;
        for (at, earlier) in own.into_iter().zip(earlier).rev().filter(|(at, earlier)| names[**at] != **earlier) {
            if let Some(holder) = names.iter().position(|name| name == earlier).filter(|it| !channels.contains(it)) {
                // A stateful operator's name identifies its state.
                (op(&holder).kind() == Kind::Stateless).then_some(())?;
                renamed.operators[holder].name = Some(names[*new].clone());
            }
            // Native operators identify an unnamed channel by its position, so it gets a name only if necessary.
            if names_of(&renamed)[*at] != *earlier {
                renamed.operators[*at].name = Some(earlier.clone());
            }
            wanted[*at].clone_from(earlier);
            retained.push(earlier.clone());
        }
    }
    // Unnamed operators are named after the stream that they lead to, which may just have changed.
    for (at, name) in names_of(&renamed).into_iter().enumerate() {
        let operator = &mut renamed.operators[at];
        if operator.name.is_none() && name != wanted[at] && operator.op.kind() != Kind::Stateless {
            operator.name = Some(wanted[at].clone());
        }
    }
    (!retained.is_empty()).then_some((renamed, retained))
}

/// Returns the stream after which a channel of the kind `op` is named: `orders` for itself, `orders_send` and `orders_send_2`.
fn stream_of<'a>(channel: &'a str, op: &Op) -> &'a str {
    let is_number = |rest: &str| rest.strip_prefix('_').is_some_and(|number| number.parse::<u32>().is_ok());
    match channel.rsplit_once(&format!("_{}", op.name())) {
        Some((stream, rest)) if rest.is_empty() || is_number(rest) => stream,
        _ => channel,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the names of the stateful operators and channels after `retain_names`.
    fn names(stream: &str, running: &str) -> Option<String> {
        let text = format!(
            "process p; process q; cluster c[2]; external clients; let asked = clients.input::<u64>(\"in\"){stream}; clients.output(\"out\", asked);"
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
            names(".broadcast(c).unique().send(q)", "asked_broadcast asked_send").as_deref(),
            Some("asked_broadcast asked_unique asked_send")
        );
    }

    #[test]
    fn all_channels_of_a_statement_retain_their_names() {
        for (end, running) in [(".filter(|x| x.1 > 0)", "asked_send asked"), ("", "asked_send_2 asked_send")] {
            assert_eq!(names(&format!(".send(p).send(q){end}"), running).as_deref(), Some(running));
        }
    }

    #[test]
    fn other_names_are_left_alone() {
        assert_eq!(names(".send(p)", "asked"), None);
        assert_eq!(names(".send(p)", "told"), None);
        assert_eq!(names(".send(p).unique()", "asked"), None);
    }
}
