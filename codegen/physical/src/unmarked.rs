//! Finds the locations that keep a partly durable program from restarting.

use std::collections::BTreeSet;
use suki_ir::dataflow::is_restartable;
use suki_ir::{Kind, LocationId, Program};

/// Returns the names of the locations that share a channel with a durable one, and lose their state when a run ends.
///
/// Their durable peers refuse them in the next run. They accept a location that uses `recover` or is `#[rejoin]`, and
/// `#[rejoin]` members begin a new session with any peer.
pub fn unmarked_peers(program: &Program) -> Vec<String> {
    if !program.names_durable() {
        return Vec::new();
    }
    let streams = suki_ir::infer(program).0;
    let is_refused = |at: LocationId| {
        let may_return = program.location(at).wishes.rejoin || is_restartable(program, program.operator_ids(), at);
        program.members(at) > 0 && !program.is_durable(at) && !may_return
    };
    let mut names = BTreeSet::new();
    for id in program.operator_ids().filter(|id| program.operator(*id).op.kind() == Kind::Hop) {
        let Some(input) = program.operator(id).inputs.first() else { continue };
        let ends = [*input, id].map(|end| program.root_of(streams[end.index()].at));
        if ends.iter().any(|at| program.is_durable(*at) && !program.location(*at).wishes.rejoin) {
            names.extend(ends.into_iter().filter(|at| is_refused(*at)).map(|at| program.location(at).name.clone()));
        }
    }
    names.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(locations: &str, more: &str, expect: &[&str]) {
        let text = format!(
            r#"{locations} external clients;
            let asked = clients.input::<u64>("in").send(front);
            clients.output("out", asked.send(store)); {more}"#
        );
        assert_eq!(unmarked_peers(&suki_ir::parse(&text).0), expect);
    }

    #[test]
    fn an_unmarked_sender_or_receiver_is_named() {
        check("process front; #[durable] process store;", "", &["front"]);
        check("#[durable] process front; process store;", "", &["store"]);
    }

    #[test]
    fn locations_that_can_restart_are_not_named() {
        check("process front; process store;", "", &[]);
        check("#[durable] process front; #[durable] process store; process idle;", "", &[]);
        let copies = r#"clients.output("copies", asked.broadcast(copies).send(front).map(|x| x.1));"#;
        check("process front; process store; #[rejoin] #[durable] cluster copies[1];", copies, &[]);
        let log = r#"let log = asked.map(|x| x.1).persist_to("log").union(front.recover::<u64>("log"));"#;
        check("process front; #[durable] process store;", log, &[]);
    }
}
