// The end of a case of `names.rs` for the Rust front end. The modules `east` and `west` precede it.

use crate::{Clients, Numbers, Server};
use suki::prelude::*;

const PORTS: [&str; 4] = ["east3", "east5", "west3", "west5"];

#[suki::flow]
fn case(server: Server, clients: Clients) {
    let numbers = clients.input::<u64>("n").send(server);
    // The streams have no names, which could tell their operators apart.
    let streams = [east::flow(numbers, 3), east::flow(numbers, 5), west::flow(numbers, 3), west::flow(numbers, 5)];
    for (port, stream) in PORTS.into_iter().zip(streams) {
        clients.output(port, stream);
    }
}

pub fn main() {
    let plain: [fn(u64) -> u64; 4] =
        [|n| east::plain(3, n), |n| east::plain(5, n), |n| west::plain(3, n), |n| west::plain(5, n)];
    let expected = plain.map(|function| INPUTS.map(function));
    for (port, expected) in PORTS.into_iter().zip(expected) {
        assert_eq!(suki::simulate(case).send("n", INPUTS).replies::<u64>(port), expected, "the replies of {port}");
    }
    let (program, mut found) = suki_ir::parse(&suki::build(case).unwrap().program.to_string());
    found.extend(suki_ir::check(&program));
    found.retain(|found| found.is_error() && !found.message.starts_with("unknown macro"));
    assert!(found.is_empty(), "the optimizer refuses the text: {}", found[0].message);
    let op = |name: &str| {
        let output = program.operators.iter().find(|it| matches!(&it.op, suki_ir::Op::Output { port, .. } if port == name));
        &program.operator(output.unwrap().inputs[0]).op
    };
    for (one, other) in (0..4).flat_map(|one| (0..one).map(move |other| (one, other))) {
        assert!(expected[one] == expected[other] || op(PORTS[one]) != op(PORTS[other]), "two functions have one text");
    }
}
