//! The work of a tick after a short and a long history: it depends on the new elements, not on all past ones.
//!
//! The program and what it may do in a tick are those of generated code, see `tests/simulation/history.rs`.

use super::programs::{of_client, sends};
use super::reference::same;
use crate::native::{self as n, Executable, Make, Ref, work};
use std::collections::BTreeMap;
use suki_ir::Program;
use suki_meaning::{Bounds, Value};
use suki_runtime::host::{Host, random};
use suki_runtime::{ClientId, Recovered, Sender};

type Pair = (u64, u64);
type Asked = (u64, ClientId);
type Counted = ((Pair, Ref<u64>), Ref<u64>);

/// Statements that a query may make read the whole history, and nothing else.
const MAY_READ_ALL: [&str; 7] = ["all", "beside", "busiest", "gone_through", "rows", "sorted", "total"];

pub fn program() -> (String, Program) {
    let text = super::read("tests/simulation/programs/history.ir");
    let program = suki_ir::parse(&text).0;
    (text, program)
}

/// Its operators in textual order.
pub fn makes() -> Vec<Make> {
    let key = || n::map(|(key, _): Pair| key);
    let sum = || n::fold(|| 0u64, |sum: &mut u64, value: u64| *sum += value);

    let persist = || n::persist::<Pair>();
    let asked_of = || n::join::<u64, ClientId, u64>();
    let of_asked = || n::join::<u64, u64, ClientId>();
    let asked_key = || n::map(|(key, _): (u64, (ClientId, u64))| key);
    let key_asked = || n::map(|(key, _): (u64, (u64, ClientId))| key);
    let missing = || n::map(|(key, _): Asked| key);
    let entries = || n::entries::<u64, u64>();
    let groups = [
        // put, get, puts, new, asked, others, asks
        vec![n::input::<Pair>(), n::send(of_client::<Pair>), n::input::<u64>(), n::send(of_client::<u64>)],
        vec![n::map(|(_, put): (ClientId, Pair)| put), n::batch::<Pair>()],
        vec![n::map(|(client, key): (ClientId, u64)| (key, client)), n::batch::<Asked>()],
        vec![n::map(|(key, value): Pair| (key + 1, value)), n::min::<Asked>()],
        // table, shown
        vec![persist(), n::key_by(|(key, _): &Pair| *key)],
        vec![n::keyed_fold::<u64, Pair, u64>(|| 0u64, |sum, (_, value)| *sum += value)],
        vec![n::key_by(|(key, _): &Pair| *key), n::keyed_count::<u64, Pair>(), n::snapshot::<(u64, u64)>()],
        // pairs
        vec![persist(), persist(), n::join::<u64, u64, u64>(), n::delta::<(u64, Pair)>()],
        vec![n::map(|(key, _): (u64, Pair)| key)],
        // products
        vec![n::map(|(key, _): Pair| key % 2), n::persist::<u64>(), n::unique::<u64>()],
        vec![n::map(|(key, _): Pair| key % 2), n::persist::<u64>(), n::unique::<u64>()],
        vec![n::cross_product::<u64, u64>(), n::count::<Pair>()],
        // either, largest
        vec![persist(), persist(), n::union::<Pair>(), n::unique::<Pair>(), n::count::<Pair>()],
        vec![persist(), n::filter(|(key, _): &Pair| key % 2 == 0), n::max::<Pair>()],
        // logged, logged_first, summed, summed_first, counted, missing, unseen, unlogged
        vec![persist(), asked_of(), asked_key(), persist(), of_asked(), key_asked()],
        vec![entries(), asked_of(), asked_key(), entries(), of_asked(), key_asked()],
        vec![entries(), asked_of(), asked_key()],
        vec![n::keys::<u64, u64>(), n::anti_join::<u64, ClientId>(), missing()],
        vec![n::keys::<u64, u64>(), n::anti_join::<u64, ClientId>(), missing()],
        vec![key(), n::persist::<u64>(), n::anti_join::<u64, ClientId>(), missing()],
        // all, sorted, beside, rows
        vec![persist(), n::filter_if_some::<Pair, Asked>(), key()],
        vec![persist(), n::sort::<Pair>(), n::filter_if_some::<Pair, Asked>(), key()],
        vec![persist(), key(), n::cross_singleton::<u64, Asked>(), n::map(|(key, _): (u64, Ref<Asked>)| key)],
        vec![entries(), n::filter(|(_, count): &Pair| *count > 0), n::filter_if_some::<Pair, Asked>(), key()],
        // total, busiest
        vec![entries(), n::map(|(_, count): Pair| count), sum(), n::cross_singleton::<Asked, u64>()],
        vec![n::map(|(_, total): (Asked, Ref<u64>)| *total)],
        vec![n::values::<u64, u64>(), n::max::<u64>(), n::map(|most: u64| most + 1)],
        vec![n::cross_singleton::<Asked, u64>(), n::map(|(_, most): (Asked, Ref<u64>)| *most)],
        // values
        vec![n::cross_singleton::<Pair, u64>(), n::cross_singleton::<(Pair, Ref<u64>), u64>()],
        vec![n::cross_singleton::<((Pair, Ref<u64>), Ref<u64>), Pair>()],
        vec![n::map(|((((key, _), products), either), largest): (Counted, Ref<Pair>)| {
            key + *products + *either + largest.0
        })],
        // looked_up, gone_through, the output
        (0..7 + 5 + 3).map(|_| n::union::<u64>()).collect(),
        vec![n::map(|x: u64| (ClientId::new(0), x)), n::all_ticks::<(ClientId, u64)>(), n::output::<u64>()],
    ];
    groups.into_iter().flatten().collect()
}

/// By statement, how many elements its operators handle in a tick with a `put`, and in one with a query too.
fn turns(text: &str, program: &Program, ticks: u64) -> BTreeMap<String, [u64; 2]> {
    let executable = Executable::new("history", program, &makes()).expect("all code is there");
    let plan = executable.plan();
    let place = plan.places().next().expect("a process");
    let disk = Recovered::new(Vec::new());
    let mut host = Host::start(plan, place, 1, executable.node(place, random), &disk, &[]).expect("it starts");
    let client = Sender::Client(ClientId::new(0));
    let statement = |operator: suki_ir::OperatorId| {
        let before = &text[..program.operator(operator).span.start as usize];
        let line = &text[before.rfind("\nlet ").expect("statements have names") + "\nlet ".len()..];
        line.split(' ').next().unwrap_or_default().to_string()
    };
    let mut turns: BTreeMap<String, [u64; 2]> = BTreeMap::new();
    for tick in 0..ticks + 2 {
        let encoded = |numbers: &[u64]| numbers.iter().flat_map(|number| number.to_le_bytes()).collect::<Vec<_>>();
        work::take();
        host.receive(0, client, &encoded(&[tick, tick])).expect("a put");
        if tick > ticks {
            host.receive(1, client, &encoded(&[4])).expect("a get");
        }
        host.turn(|_, _| {});
        if tick >= ticks {
            for (operator, count) in work::take() {
                turns.entry(statement(operator)).or_default()[(tick - ticks) as usize] += count;
            }
        }
    }
    turns
}

#[test]
fn a_tick_does_what_is_new() {
    let (text, program) = program();
    let (short, long) = (turns(&text, &program, 10), turns(&text, &program, 1_000));
    assert!(short.len() > 25, "{short:?}");
    for (name, [put, asked]) in &short {
        assert_eq!(*put, long[name][0], "{name} does more in a later tick, and nobody asks");
        let is_more = *asked != long[name][1];
        assert_eq!(is_more, MAY_READ_ALL.contains(&name.as_str()), "{name}: {asked}, {}", long[name][1]);
    }
    let all: u64 = short.values().map(|[put, _]| put).sum();
    // Generated code handles 54 elements.
    assert!(all <= 80, "{all}: {short:#?}");
}

#[test]
fn ticks_over_histories_do_what_they_mean() {
    let (_, program) = program();
    let Bounds { inputs, .. } = sends("puts", |i| Value::pair(Value::number(i % 5), Value::number(i)));
    let gets = |client: usize| (0..4).map(move |i| ("gets".to_string(), Value::number((i + client as u64) % 5)));
    let mixed = |(client, puts): (usize, Vec<(String, Value)>)| {
        let mut gets = gets(client);
        puts.into_iter().flat_map(|put| [Some(put), gets.next()]).flatten().collect()
    };
    let inputs = inputs.into_iter().enumerate().map(mixed).collect();
    let letters = same("history", &program, &makes(), &Bounds { inputs, ..Bounds::default() }, 40);
    assert!(letters > 5_000, "{letters}");
}
