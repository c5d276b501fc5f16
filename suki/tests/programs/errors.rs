//! What is wrong with a program is said when it is built, with its place.

use suki::prelude::*;

#[suki::process]
struct Leader;
#[suki::external]
struct Clients;

/// The only problem, without the name of the file.
fn problem<Places>(program: impl suki::Protocol<Places>) -> String {
    let problems = match suki::build(program) {
        Ok(flow) => flow.warnings.iter().map(|warning| format!("{warning}\n")).collect(),
        Err(problems) => problems.to_string(),
    };
    problems.replace(concat!(file!(), ":"), "")
}

fn without_flow(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests");
    clients.output("replies", requests.send(leader));
}

#[suki::flow]
fn closure_in_a_variable(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let next = |(client, id): (ClientId, u64)| (client, id + 1);
    clients.output("replies", requests.map(next));
}

#[suki::flow]
fn program_in_a_variable(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let double = suki::program("python3 double.py");
    clients.output("replies", requests.through::<(ClientId, u64)>(double));
}

macro_rules! written {
    ($name:ident) => {
        #[suki::flow]
        fn $name(leader: Leader, clients: Clients) {
            let requests = clients.input::<u64>("requests").send(leader);
            clients.output("replies", requests);
        }
    };
}
written!(by_a_macro);

#[suki::flow]
fn never_defined(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let (more, _never) = later::<Stream<(ClientId, u64), Leader>>();
    clients.output("replies", requests.union(more));
}

#[suki::flow]
fn two_ports(leader: Leader, clients: Clients) {
    clients.output("replies", clients.input::<u64>("requests").send(leader));
    clients.output("replies", clients.input::<u64>("others").send(leader));
}

#[suki::flow]
fn other_type(leader: Leader, clients: Clients) {
    clients.output("replies", clients.input::<u64>("requests").send(leader));
    clients.drive("requests", |i, _| i as u32);
}

#[suki::flow]
fn clause_above_its_port(leader: Leader, clients: Clients) {
    clients.observe("replies", View::Set);
    clients.output("replies", clients.input::<u64>("requests").send(leader));
}

#[suki::flow]
fn without_order(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let sums = requests.scan(
        || 0,
        |sum, (client, n), out| {
            *sum += n;
            out.push((client, *sum));
        },
    );
    clients.output("replies", sums);
}

#[suki::flow]
fn by_the_clock(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let late = requests.filter(|(_, at)| std::time::SystemTime::now().elapsed().is_ok_and(|now| now.as_secs() > *at));
    clients.output("late", late);
}

static COUNT: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);

#[suki::flow]
fn counted_in_a_static(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let counted = requests.map(|(client, _)| (client, COUNT.fetch_add(1, std::sync::atomic::Ordering::Relaxed)));
    clients.output("replies", counted);
}

#[suki::cluster(3)]
struct Members;

#[suki::flow]
fn more_votes_than_members(leader: Leader, members: Members, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let seen = requests.map(|(_, id)| id).broadcast(members).send(leader);
    let ready = seen.quorum(|id| *id, 5).map(|id| (id, ()));
    clients.output(
        "replies",
        requests.map(|(client, id)| (id, client)).join(ready).map(|(id, (client, ()))| (client, id)),
    );
}

#[suki::flow]
fn joined_by_clients(leader: Leader, clients: Clients) {
    let requests = clients.input::<(u64, u64)>("requests");
    let limits = clients.input::<(u64, u64)>("limits");
    clients.output("replies", requests.join(limits).send(leader));
}

#[suki::flow]
fn nobody_is_told(leader: Leader, clients: Clients) {
    let _next = clients.input::<u64>("requests").send(leader).map(|(_, id)| id + 1);
}

/// All of them; their problems are in `errors.txt`.
const WRONG: [(&str, fn() -> String); 14] = [
    ("without_flow", || problem(without_flow)),
    ("closure_in_a_variable", || problem(closure_in_a_variable)),
    ("program_in_a_variable", || problem(program_in_a_variable)),
    ("by_a_macro", || problem(by_a_macro)),
    ("never_defined", || problem(never_defined)),
    ("two_ports", || problem(two_ports)),
    ("other_type", || problem(other_type)),
    ("clause_above_its_port", || problem(clause_above_its_port)),
    ("without_order", || problem(without_order)),
    ("by_the_clock", || problem(by_the_clock)),
    ("counted_in_a_static", || problem(counted_in_a_static)),
    ("more_votes_than_members", || problem(more_votes_than_members)),
    ("joined_by_clients", || problem(joined_by_clients)),
    ("nobody_is_told", || problem(nobody_is_told)),
];

#[test]
fn each_problem_has_its_place_and_a_mend() {
    let found: String = WRONG.iter().map(|(name, problem)| format!("{name}\n{}\n\n", problem())).collect();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/programs/errors.txt");
    if std::env::var_os("SUKI_BLESS").is_some() {
        std::fs::write(path, &found).expect("the file can be written");
    }
    let expect =
        std::fs::read_to_string(path).expect("`SUKI_BLESS=1 cargo test --workspace --test programs` writes it");
    assert!(found == expect, "{found}");
}

#[suki::flow]
fn numbered(sent: Stream<(ClientId, u64), Leader>) -> Stream<(ClientId, u64), Leader> {
    let all = sent.scan(|| 0u64, |last, (client, n), out| out.push((client, std::mem::replace(last, n))));
    all.map(|(client, n)| (client, n + 1))
}

#[suki::flow]
fn loses(leader: Leader, clients: Clients) {
    #[accept(S0031)]
    let asked = clients.input::<u64>("requests").send(leader).arrival_order();
    #[lossy]
    let sent = asked.send(leader);
    let replies = numbered(sent);
    clients.output("replies", replies);
}

#[suki::flow]
fn accepts_its_loss(leader: Leader, clients: Clients) {
    let asked = clients.input::<u64>("requests").send(leader).arrival_order();
    #[lossy]
    let sent = asked.send(leader);
    #[accept(S0031)]
    let replies = numbered(sent);
    clients.output("replies", replies);
}

#[test]
fn an_acceptance_covers_its_statement_and_the_flows_that_it_calls() {
    let refused = problem(loses);
    assert!(refused.contains("error: `scan` needs every element") && refused.contains("#[accept(S0031)]"), "{refused}");
    assert_eq!(problem(accepts_its_loss), "");
    let text = suki::build(accepts_its_loss).expect("it is valid").program.to_string();
    assert_eq!(suki_ir::read("flow", &text, &mut |_| Err(String::new())).diagnostics, [], "{text}");
}
