//! Stateless operators that move across a channel, and facts about feedback variables.

use super::Trap;
use crate::support::world::{World, by};
use suki_ir::Op;
use suki_rewrites::Logical;
use suki_rewrites::language::Implementation;
use suki_rewrites::language::condition::Condition;

const LOOP: &str = r#"
    process a; process b; cluster m[3]; external clients;
    struct Vote { ballot: u64, slot: u64, value: u64 }
    let x = clients.input::<Vote>("in").send(a);
    let votes = x.map(|(_, vote)| vote).broadcast(m).send(a);
    #[fd((ballot, slot) -> value)]
    let kept = votes.union(again);
    let relayed = kept.send(b);
    let chosen = relayed.quorum(|vote| (vote.ballot, vote.slot), 2);
    let back = chosen.send(a);
    let again: (MemberId<m>, Vote) = back.map(|(ballot, slot)| (MemberId::new(0), Vote { ballot, slot, value: 0 }));
    let shown = x.map(|(client, vote)| ((vote.ballot, vote.slot), client)).join(back.map(|key| (key, ())));
    clients.output("out", shown.map(|((_, slot), (client, ()))| (client, slot)));
"#;

/// Whether a stateless operator that `fits` runs in the family of a location.
fn runs_at(world: &World, location: &str, fits: fn(&Op) -> bool) -> bool {
    let at = world.location(location);
    world.choices().any(|(site, choice)| match world.logical(choice) {
        Some(Logical::Stateless(stages)) => site.place.role.domain() == at && stages.iter().any(fits),
        _ => false,
    })
}

fn is_referred_by_replicas(world: &World) -> bool {
    let is_replicated = |site: &suki_rewrites::analyses::space::Site| {
        site.place.distribution == suki_rewrites::Distribution::Replicated
    };
    world.choices().any(|(site, choice)| matches!(choice.means, Implementation::Refer(_)) && is_replicated(site))
}

pub fn traps() -> Vec<Trap> {
    vec![
        Trap {
            name: "a lossy hop to every partition: each loses other elements, and together they show what no run of the program does",
            text: r#"
                process a; process b; external clients;
                let x = clients.input::<u64>("in").send(a);
                #[lossy]
                let told = x.send(b);
                let asked = clients.input::<u64>("asked").send(b);
                clients.output("out", asked.join(told).map(|(client, (m, n))| (client, m.max(n))));
            "#,
            conditions: &[Condition::OneOracleOneMachine],
            wrong: is_referred_by_replicas,
        },
        Trap {
            name: "a hop to a member that may leave is sent to every partition, and each loses other elements",
            text: r#"
                process a; #[rejoin] cluster b[2]; external clients;
                let told = clients.input::<u64>("in").send(a).broadcast(b);
                let asked = clients.input::<u64>("asked").broadcast(b);
                clients.output("out", asked.join(told).map(|(client, (m, n))| (client, m.max(n))));
            "#,
            conditions: &[Condition::OneOracleOneMachine],
            wrong: is_referred_by_replicas,
        },
        Trap {
            name: "flat_map at the sender: the receiver crashes between two outputs of one element and shows one",
            text: r#"
                process a; process b; external clients;
                let x = clients.input::<u64>("in").send(a);
                let twice = x.send(b).flat_map(|(client, n)| vec![(client, n), (client, n)]);
                clients.output("out", twice);
            "#,
            conditions: &[Condition::OneOutputPerInput],
            wrong: |world| runs_at(world, "a", |op| matches!(op, Op::FlatMap(_))),
        },
        Trap {
            name: "a closure that asks for its own id asks at the sender",
            text: r#"
                process a; cluster m[3]; external clients;
                let x = clients.input::<u64>("in").send(a);
                let signed = x.broadcast(m).map(|(client, n)| (client, n + self_id().index() as u64));
                clients.output("out", signed);
            "#,
            conditions: &[Condition::OwnIdStays, Condition::TotalClosures],
            wrong: |world| {
                runs_at(world, "a", |op| op.closures().iter().any(|closure| closure.text().contains("self_id")))
            },
        },
        Trap {
            name: "the sender asks for its own incarnation in the place of the member",
            text: r#"
                process a; cluster m[3]; external clients;
                let x = clients.input::<u64>("in").send(a);
                let signed = x.broadcast(m).map(|(client, n)| (client, n + self_incarnation().generation));
                clients.output("out", signed);
            "#,
            conditions: &[Condition::OwnIdStays, Condition::TotalClosures],
            wrong: |world| {
                runs_at(world, "a", |op| {
                    op.closures().iter().any(|closure| closure.text().contains("self_incarnation"))
                })
            },
        },
        Trap {
            name: "what members send is doubled by them: a receiver that crashes has one of two",
            text: r#"
                process a; cluster m[3]; external clients;
                let x = clients.input::<u64>("in").send(a);
                let answers = x.broadcast(m).send(a).filter(|(_, (_, n))| *n > 1);
                clients.output("out", answers.flat_map(|(_, answer)| vec![answer, answer]));
            "#,
            conditions: &[Condition::OneOutputPerInput],
            wrong: |world| runs_at(world, "m", |op| matches!(op, Op::FlatMap(_))),
        },
        Trap {
            name: "members ask for their own id in the place of who has asked for its own",
            text: r#"
                cluster m[3]; cluster o[3]; external clients;
                let x = clients.input::<(MemberId<m>, u64)>("in").demux(m);
                let own = x.broadcast(o).filter(|(_, (_, n))| *n == u64::from(self_id().index()));
                clients.output("out", own.map(|(_, x)| x));
            "#,
            conditions: &[Condition::OwnIdStays, Condition::TotalClosures],
            wrong: |world| {
                runs_at(world, "m", |op| op.closures().iter().any(|closure| closure.text().contains("self_id")))
            },
        },
        Trap {
            name: "a dependency that holds at the fixpoint only, used to split its own loop",
            text: LOOP,
            conditions: &[Condition::InductiveFacts],
            wrong: |world| {
                let counts = world.executions("chosen");
                counts.iter().any(|(_, choice)| {
                    world.needs(choice).next().is_some_and(|votes| votes.place.distribution == by("1.value"))
                })
            },
        },
    ]
}

/// Operators that do cross.
#[test]
fn map_and_filter_cross_to_the_sender() {
    let text = r#"
        process a; process b; external clients;
        let x = clients.input::<u64>("in").send(a);
        let y = x.send(b).filter(|(_, n)| *n > 0).map(|(client, n)| (client, n + 1));
        clients.output("out", y);
    "#;
    let world = World::of(text, &[]);
    assert!(runs_at(&world, "a", |op| matches!(op, Op::Map(_))));
    assert!(runs_at(&world, "a", |op| matches!(op, Op::Filter(_))));
}

/// The same dependency stated of what arrives, where it is an axiom, does split the count.
#[test]
fn a_stated_dependency_of_a_variable_is_used() {
    let text = LOOP.replace("let relayed", "#[fd((ballot, slot) -> value)] let relayed");
    let world = World::of(&text, &[]);
    let counts = world.executions("chosen");
    assert!(counts.iter().any(|(_, choice)| {
        world.needs(choice).next().is_some_and(|votes| votes.place.distribution == by("1.value"))
    }));
}
