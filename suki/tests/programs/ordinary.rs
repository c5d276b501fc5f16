//! Ordinary Rust in closures. Each flow must compile, give the right replies, and have a text that `suki-opt` plans.

use crate::{Clients, Server};
use suki::prelude::*;

#[suki::cluster(3)]
pub struct Members;

/// Checks the replies to the requests 1 to 4, in any order. Returns the text of the program.
#[track_caller]
fn check<Places>(program: impl suki::Protocol<Places> + Copy + 'static, expect: &[u64]) -> String {
    let built = suki::build(program).unwrap_or_else(|problems| panic!("{problems}")).program;
    let text = built.to_string();
    let read = suki_ir::read("flow", &text, &mut |_| Err(String::new()));
    assert!(!read.diagnostics.iter().any(suki_ir::Diagnostic::is_error), "{:?}\n{text}", read.diagnostics);
    assert!(read.program == built, "{text}");
    crate::take_over::plan_of(&read.program, 8);
    let mut replies = suki::simulate(program).send("n", [1_u64, 2, 3, 4]).replies::<u64>("out");
    replies.sort_unstable();
    assert_eq!(replies, expect);
    text
}

#[test]
fn a_step_reads_its_state_and_its_surroundings() {
    const LIMIT: u64 = 3;
    #[suki::data]
    struct Tally {
        count: u64,
    }
    #[suki::flow]
    fn steps(server: Server, clients: Clients) {
        let (first, factor) = (0_u64, 10_u64);
        let numbers = clients.input::<u64>("n").send(server).arrival_order();
        let admitted = numbers.scan(
            || Tally { count: 0 },
            |tally, (client, n), out| {
                tally.count += 1;
                out.extend((tally.count < LIMIT).then_some((client, n)));
            },
        );
        let scaled = admitted.scan(
            || Tally { count: first },
            |tally, (client, n), out| {
                tally.count += n * factor;
                out.push((client, tally.count));
            },
        );
        clients.output("out", scaled);
    }
    let text = check(steps, &[10, 30]);
    assert!(text.contains("const LIMIT: u64 = 3;") && !text.contains("factor"), "{text}");
}

#[test]
fn a_member_reads_its_own_index() {
    type Group = Members;
    #[suki::flow]
    fn owners(server: Server, members: Members, clients: Clients) {
        let numbers = clients.input::<u64>("n").send(server).broadcast(members);
        let own = numbers.filter(|(_, n)| n % 3 == u64::from(self_id().index()));
        let sums = own.map(|(client, n)| {
            let me = self_id();
            let (whole, aliased): (MemberId<self::Members>, MemberId<Group>) = (self_id(), self_id::<Members>());
            let all = vec![me.index(), whole.index(), aliased.index(), suki::self_id().index()];
            (client, 100 * n + u64::from(all.iter().sum::<u32>()))
        });
        clients.output("out", sums);
    }
    check(owners, &[104, 208, 300, 404]);
}

#[suki::data]
pub struct Job {
    id: u64,
}

#[suki::data]
pub struct Signed(Job);

impl std::ops::Deref for Signed {
    type Target = Job;
    fn deref(&self) -> &Job {
        &self.0
    }
}

#[suki::flow]
fn signed(server: Server, clients: Clients) -> Stream<(ClientId, Signed), Server> {
    clients.input::<u64>("n").send(server).map(|(client, id)| (client, Signed(Job { id })))
}

#[test]
fn a_field_may_be_behind_deref() {
    #[suki::flow]
    fn field(server: Server, clients: Clients) {
        clients.output("out", signed(server, clients).map(|(client, signed)| (client, signed.id)));
    }
    check(field, &[1, 2, 3, 4]);
}

#[test]
fn a_let_may_coerce_a_reference() {
    #[suki::flow]
    fn coerced(server: Server, clients: Clients) {
        let ids = signed(server, clients).map(|(client, signed)| {
            let job: &Job = &signed;
            (client, job.id)
        });
        clients.output("out", ids);
    }
    check(coerced, &[1, 2, 3, 4]);
}

#[test]
fn a_closure_may_name_a_type_alias() {
    type Id = u64;
    #[suki::flow]
    fn aliased(server: Server, clients: Clients) {
        let numbers = clients.input::<u64>("n").send(server);
        clients.output("out", numbers.map(|(client, n): (ClientId, Id)| (client, n + 1)));
    }
    check(aliased, &[2, 3, 4, 5]);
}

#[test]
fn a_constant_of_an_enum_may_look_like_a_variant() {
    #[suki::data]
    enum Kind {
        Only,
    }
    impl Kind {
        const N: u64 = 2;
    }
    #[suki::flow]
    fn scaled(server: Server, clients: Clients) {
        clients.output("out", clients.input::<u64>("n").send(server).map(|(client, n)| (client, n * Kind::N)));
    }
    check(scaled, &[2, 4, 6, 8]);
}

/// A stored plan fits only the same text.
#[test]
fn a_text_without_errors_gets_no_declarations() {
    #[suki::flow]
    fn direct(server: Server, clients: Clients) {
        clients.output("out", signed(server, clients).map(|(client, signed)| (client, signed.0.id)));
    }
    assert!(!check(direct, &[1, 2, 3, 4]).contains("Deref"));
}
