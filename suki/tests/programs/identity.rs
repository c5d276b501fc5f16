//! Closures with the same text are one function only if their identity is established. `tests/equivalence/names.rs` generates more cases.

use crate::{Clients, Server};
use suki::prelude::*;

#[suki::cluster(2)]
pub struct Workers;

type Numbers = Stream<(ClientId, u64), Server>;

/// Checks the replies of the outputs `a` and `b` to the input 14, and the number of closures with `#[distinct]`.
#[track_caller]
fn check(program: fn(Server, Clients), expect: [u64; 2], marks: usize) {
    let replies = ["a", "b"].map(|port| suki::simulate(program).send("n", [14_u64]).replies::<u64>(port));
    assert_eq!(replies, expect.map(|reply| [reply]));
    let text = suki::build(program).unwrap().program.to_string();
    assert_eq!(text.matches("#[distinct").count(), marks, "{text}");
    let (read, found) = suki_ir::parse(&text);
    assert!(!found.iter().chain(&suki_ir::check(&read)).any(suki_ir::Diagnostic::is_error), "{text}");
}

#[suki::flow]
fn through(server: Server, clients: Clients, flows: [fn(Numbers) -> Numbers; 2]) {
    let numbers = clients.input::<u64>("n").send(server);
    clients.output("a", flows[0](numbers));
    clients.output("b", flows[1](numbers));
}

#[test]
fn one_closure_with_the_same_captures_is_one_function() {
    #[suki::flow]
    fn larger(numbers: Numbers, least: u64) -> Numbers {
        numbers.map(|(client, n)| (client, n.max(least)))
    }
    check(|server, clients| through(server, clients, [|x| larger(x, 20), |x| larger(x, 20)]), [20, 20], 0);
}

#[test]
fn a_rebound_capture_may_have_any_type() {
    #[suki::flow]
    fn length(numbers: Numbers, name: String) -> Numbers {
        numbers.map(move |(client, _)| {
            let name = name.clone();
            (client, name.len() as u64)
        })
    }
    check(
        |server, clients| through(server, clients, [|x| length(x, "a".into()), |x| length(x, "ab".into())]),
        [1, 2],
        1,
    );
}

#[test]
fn captured_numbers_of_two_types_differ() {
    #[suki::flow]
    fn both(server: Server, clients: Clients) {
        let numbers = clients.input::<u64>("n").send(server);
        let zero = 0_u8;
        clients.output("a", numbers.map(|(client, _)| (client, u64::from(!zero))));
        let zero = 0_u16;
        clients.output("b", numbers.map(|(client, _)| (client, u64::from(!zero))));
    }
    check(both, [255, 65_535], 1);
}

#[test]
fn items_of_two_blocks_differ_and_a_later_variable_hides_neither() {
    #[suki::flow]
    fn both(server: Server, clients: Clients) {
        let numbers = clients.input::<u64>("n").send(server);
        {
            fn next(n: u64) -> u64 {
                n + 1
            }
            let next = numbers.map(|(client, n)| (client, next(n)));
            clients.output("a", next);
        }
        fn next(n: u64) -> u64 {
            n + 2
        }
        clients.output("b", numbers.map(|(client, n)| (client, next(n))));
    }
    check(both, [15, 16], 1);
}

#[test]
fn instances_of_a_generic_impl_differ() {
    struct Sizes<T>(T);
    impl<T> Sizes<T> {
        #[suki::flow]
        fn flow(numbers: Numbers) -> Numbers {
            numbers.map(|(client, _)| (client, size_of::<T>() as u64))
        }
    }
    check(|server, clients| through(server, clients, [Sizes::<u8>::flow, Sizes::<u32>::flow]), [1, 4], 1);
}

#[test]
fn constants_of_any_type_are_declared() {
    const LEASE: Duration = Duration::from_secs(5);
    const FAR: f64 = f64::INFINITY;
    #[suki::flow]
    fn both(server: Server, clients: Clients) {
        let numbers = clients.input::<u64>("n").send(server);
        clients.output("a", numbers.map(|(client, n)| (client, n + LEASE.as_secs())));
        clients.output("b", numbers.map(|(client, n)| (client, FAR.min(n as f64) as u64)));
    }
    check(both, [19, 14], 0);
}

#[test]
fn two_uses_of_a_protocol_run_their_own_arguments() {
    #[suki::flow]
    fn pools(server: Server, workers: Workers, clients: Clients) {
        let numbers = clients.input::<u64>("n").send(server);
        clients.output("a", suki::protocols::pool(numbers, server, workers, |(client, n)| (client, n + 1)));
        clients.output("b", suki::protocols::pool(numbers, server, workers, |(client, n)| (client, n + 2)));
    }
    let replies = ["a", "b"].map(|port| suki::simulate(pools).send("n", [14_u64]).replies::<u64>(port));
    assert_eq!(replies, [[15], [16]]);
    assert_eq!(suki::build(pools).unwrap().program.to_string().matches("#[distinct").count(), 1);
}
