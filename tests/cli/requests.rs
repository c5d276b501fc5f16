//! A request reaches the `join` with its result before that result does, in every plan.

use std::iter::successors;
use suki_driver::Options;
use suki_ir::check::{overtaken_requests, request_paths};
use suki_ir::dataflow::Dataflow;
use suki_ir::{Kind, Op, OperatorId, Program};

const JOBS: &str = r#"#[unique(id)] let jobs = clients.input::<Job>("jobs").send(api);"#;
const OF_WORKER: &str =
    "let results: (u64, u64) = jobs.map(|(_, job)| job).send(worker).map(|job| (job.id, job.key / 3)).send(api);";
const OF_TABLE: &str =
    "#[unique(0)] let results: (u64, u64) = jobs.map(|(_, job)| job).key_by(|job| job.key).arrival_order()
    .scan(|| 0u64, #[cost_ns(1_000)] |last, job, out| { out.push((job.id, *last)); *last = job.id; }).values();";

/// Returns a program that joins its `jobs` with their `results`.
fn program(jobs: &str, results: &str) -> Program {
    program_joining("jobs", jobs, results)
}

fn program_joining(requests: &str, jobs: &str, results: &str) -> Program {
    let text = format!(
        r#"struct Job {{ id: u64, key: u64 }} process api; process worker; external clients;
        {jobs} {results}
        let pairs = {requests}.map(#[cost_ns(3_000)] |(client, job)| (job.id, client)).join(results);
        clients.output("replies", pairs.map(|(id, (client, result))| (client, (id, result))));
        workload {{ observe("replies", bag); }}"#
    );
    let (program, errors) = suki_ir::parse(&text);
    assert_eq!(errors, [], "{text}");
    program
}

/// Returns whether the `join` reads its requests through `map` alone, from a stream that has another reader.
fn reads_fork_directly(plan: &Program) -> bool {
    let readers = plan.consumers();
    let join = plan.operators.iter().find(|it| matches!(it.op, Op::Join { .. })).expect("it has a join");
    let before = |id: &OperatorId| matches!(plan.operator(*id).op, Op::Map(_)).then(|| plan.operator(*id).inputs[0]);
    std::iter::successors(Some(join.inputs[0]), before).any(|id| readers[id.index()].len() > 1)
}

/// Checks that the best plan would let a result overtake its request, and that the chosen one does not.
#[track_caller]
fn check(jobs: &str, results: &str) {
    let source = program(jobs, results);
    let plan = suki_driver::plan(&source, &Options::default().within(16)).unwrap();
    assert!(reads_fork_directly(plan.program()), "{}", plan.program());
    assert!(plan.goal().protects_requests, "{}", plan.program());
}

#[test]
fn no_exchange_lets_the_result_of_another_location_overtake() {
    check(JOBS, OF_WORKER);
}

#[test]
fn state_before_the_fork_does_not_end_the_protection() {
    let sent = r#"#[fixed_address] let sent = clients.input::<Job>("jobs").send(api);"#;
    let quota = "#[unique(id)] let jobs: (ClientId, Job) = sent.key_by(|(client, _)| *client).arrival_order()
        .scan(|| 0u64, |count, job, out| { *count += 1; if *count < 1_000 { out.push(job); } }).values();";
    check(&format!("#[unique(id)] #[at_least_once] {sent} let jobs = sent.unique();"), OF_TABLE);
    check(&format!("#[unique(id)] {sent} let jobs = sent.unique();"), OF_TABLE);
    check(&format!("#[unique(id)] {sent} {quota}"), OF_TABLE);
}

#[test]
fn results_that_cause_further_requests_are_not_taken_for_requests() {
    let jobs = r#"#[unique(id)] let sent = clients.input::<Job>("jobs").send(api);
        #[unique(id)] #[rate(1.0)] let jobs: (ClientId, Job) = sent.union(again);
        #[rate(0.01)] let again = done.filter(|(_, job)| job.key == 0).map(|(client, job)| (client, Job { id: !job.id, key: 1 }));"#;
    let results = "#[rate(1.0)] #[unique(id)] let done: (ClientId, Job) = jobs.send(worker).send(api);
        let results = done.map(|(_, job)| (job.id, job.key));";
    let source = program(jobs, results);
    let named = |id: &OperatorId| source.operator(*id).name.as_deref();
    assert!(request_paths(&source).iter().flat_map(|path| &path.streams).any(|id| named(id) == Some("jobs")));
}

#[test]
fn a_local_result_or_a_number_in_the_request_does_not_end_the_protection() {
    let rejected =
        "#[unique(0)] let results: (u64, u64) = jobs.filter(|(_, job)| job.key > 0).map(|(_, job)| (job.id, job.key))
        .send(worker).send(api).union(jobs.filter(|(_, job)| job.key == 0).map(|(_, job)| (job.id, 0)));";
    let numbered = r#"#[unique(id)] let sent = clients.input::<Job>("jobs").send(api);
        #[unique(id)] let jobs = sent.arrival_order().enumerate().unordered().map(|(key, (client, job))| (client, Job { key, ..job }));"#;
    for (jobs, results) in [(JOBS, rejected), (numbered, OF_TABLE)] {
        let placed = format!("helper part of api[2]; {jobs} let moved = jobs.exchange(part, |x| x.1.id).gather(api);");
        assert_eq!(overtaken_requests(&program_joining("moved", &placed, results)).len(), 1, "{jobs}");
        assert_eq!(overtaken_requests(&program(jobs, results)), []);
    }
}

#[test]
fn a_plan_that_partitions_before_the_fork_is_not_restricted() {
    let source = program(&format!("#[fixed_address] {JOBS}"), OF_WORKER);
    let plan = suki_driver::plan(&source, &Options::default().within(16)).unwrap();
    assert_eq!(
        (reads_fork_directly(plan.program()), plan.goal().protects_requests),
        (true, false),
        "{}",
        plan.program()
    );
}

#[test]
fn a_result_without_a_value_needs_no_protection() {
    let results = OF_WORKER.replace("(u64, u64)", "(u64, ())").replace("job.key / 3", "()");
    assert_eq!(request_paths(&program(JOBS, &results)), []);
}

#[test]
fn keys_that_the_program_chooses_need_no_protection() {
    let numbered = ".send(api).arrival_order().enumerate().map(|(id, (client, job))| (client, Job { id, ..job }))";
    let jobs = JOBS.replace("#[unique(id)]", "").replace(".send(api)", numbered);
    assert_eq!(request_paths(&program(&jobs, OF_WORKER)), []);
}

/// The spelling of a program whose requests wait for their results.
#[derive(Clone, Copy)]
struct Spelling {
    is_sharded: bool,
    is_bounded: bool,
    /// Whether one input causes several requests, which a plan can move only in one message.
    has_siblings: bool,
}

/// Returns a program whose requests wait for their `results` after a `map` that costs `cost_ns`.
fn spelled(Spelling { is_sharded, is_bounded, has_siblings }: Spelling, results: &str, cost_ns: u32) -> Program {
    let shards = |key: &str| if is_sharded { format!("#[shards(8, {key})]") } else { String::new() };
    let batches = r#"let sent = clients.input::<(u64, Job, Job)>("jobs").send(api);
        #[unique(id)] let jobs: (ClientId, Job) = sent.flat_map(|(client, (_, a, b))| [(client, a), (client, b)]);"#;
    let jobs = if has_siblings { shards("|batch| batch.0") + batches } else { shards("|job| job.id") + JOBS };
    let low = format!(r#"{} #[rate(0.001)] let low = clients.input::<u64>("low").send(api);"#, shards("|id| *id"));
    let until = if is_bounded { ".until(low.map(|(_, id)| id), |id| *id)" } else { "" };
    let text = format!(
        r#"struct Job {{ id: u64, key: u64 }} process api; process worker; external clients;
        {jobs} {low} #[unique(0)] let results: (u64, u64) = {results};
        #[unique(0)] let waiting = jobs.map(#[cost_ns({cost_ns})] |(client, job)| (job.id, client));
        clients.output("replies", waiting.join(results){until}.map(|(id, (client, result))| (client, (id, result))));
        workload {{ observe("replies", bag); }}"#
    );
    let reading = suki_ir::read("requests.ir", &text, &mut |_| Err("no imports".into()));
    assert!(!reading.diagnostics.iter().any(|it| it.is_error()), "{:?} in {text}", reading.diagnostics);
    reading.program
}

/// Follows the requests from their `map` in both directions, and returns whether they pass a channel between their fork and a state.
fn moves_waiting_requests(plan: &Program) -> bool {
    let readers = plan.consumers();
    let is_map =
        |id: &OperatorId| matches!(&plan.operator(*id).op, Op::Map(it) if it.text().contains("job.id, client"));
    let map = plan.operator_ids().find(is_map).expect("the plan has the map");
    let is_state = |id: &OperatorId| matches!(plan.operator(*id).op, Op::Join { .. } | Op::Scan { .. });
    let after = successors(Some(map), |id| (!is_state(id)).then(|| readers[id.index()][0]));
    let before = successors(Some(map), |id| plan.operator(*id).inputs.first().copied());
    let mut between = before.take_while(|id| readers[id.index()].len() == 1).chain(after);
    between.any(|id| matches!(plan.operator(id).op.kind(), Kind::Move | Kind::Hop))
}

#[test]
fn no_spelling_of_a_join_has_a_channel_after_its_fork() {
    let of_worker = "jobs.map(|(_, job)| job).send(worker).map(|job| (job.id, job.key / 3)).send(api)";
    let local = "jobs.map(#[cost_ns(2_000)] |(_, job)| (job.id, job.key / 3))";
    for bits in 0..8 {
        let spelling = Spelling { is_sharded: bits & 1 > 0, is_bounded: bits & 2 > 0, has_siblings: bits & 4 > 0 };
        for (results, cost_ns) in [(of_worker, 3_000), (of_worker, 10), (local, 3_000)] {
            let source = spelled(spelling, results, cost_ns);
            let plan = suki_driver::plan(&source, &Options::default().within(12)).unwrap();
            assert!(!moves_waiting_requests(plan.program()), "{}", plan.program());
        }
    }
}

/// No branch reads the `body`, so it would pay to drop it at the sender. Each branch might then get a channel of its own.
#[test]
fn no_operator_moves_before_the_channel_of_forwarded_requests() {
    let text = r#"struct Job { id: u64, key: u64, body: String } process front; process api; process worker; external clients;
        #[unique(id)] #[bytes(2_000)] let sent = clients.input::<Job>("jobs").send(front);
        let jobs = sent.send(api);
        let results = jobs.map(|(_, job)| (job.id, job.key)).send(worker).send(api);
        clients.output("replies", jobs.map(|(client, job)| (job.id, client)).join(results).map(|(_, reply)| reply));"#;
    let forwards_whole_requests = |text: &str| {
        let plan = suki_driver::plan(&suki_ir::parse(text).0, &Options::default().within(16)).unwrap();
        plan.program().to_string().contains("let jobs = sent.send(")
    };
    assert!(forwards_whole_requests(text));
    assert!(!forwards_whole_requests(&text.replace("#[unique(id)]", "")));
}

/// Returns the names of the readers of `jobs`, in the order in which a process serves them.
fn served(statements: &str) -> Vec<String> {
    let (program, errors) = suki_ir::parse(&format!("process api; external clients; {statements}"));
    assert_eq!(errors, []);
    let name = |id: OperatorId| program.operator(id).name.clone();
    let jobs = program.operator_ids().find(|id| name(*id).as_deref() == Some("jobs")).expect("it has jobs");
    let edges = &Dataflow::of(&program, &suki_ir::infer(&program).0).edges[jobs.index()];
    edges.iter().filter_map(|edge| name(edge.reader)).collect()
}

const BRANCHES: &str = r#"let priced = jobs.filter(|(_, value)| *value > 0);
    let waiting = jobs.map(|(id, value)| (id, value / 2));
    clients.output("prices", waiting.join(priced).map(|(id, _)| (ClientId::new(0), id)));"#;

#[test]
fn a_second_join_does_not_undo_the_order_of_the_first() {
    let jobs = r#"#[unique(0)] let jobs = clients.input::<(u64, u64)>("jobs").send(api).map(|(_, job)| job);"#;
    let second = r#"let large = waiting.filter(|(_, value)| *value > 9);
        clients.output("large", jobs.join(large).map(|(id, _)| (ClientId::new(0), id)));"#;
    assert_eq!(served(&format!("{jobs} {BRANCHES} {second}")), ["waiting", "priced"]);
}

#[test]
fn the_branches_of_a_recovered_log_keep_their_order_if_a_state_depends_on_it() {
    let jobs = r#"let logged = clients.input::<(u64, u64)>("jobs").send(api).map(|(_, job)| job).persist_to("log");
        #[unique(0)] let jobs = logged.union(api.recover::<(u64, u64)>("log"));"#;
    let state = r#"clients.output("all", priced.union(waiting).arrival_order().enumerate().map(|(at, _)| (ClientId::new(0), at)));"#;
    assert_eq!(served(&format!("{jobs} {BRANCHES}")), ["waiting", "priced"]);
    assert_eq!(served(&format!("{jobs} {BRANCHES} {state}")), ["priced", "waiting"]);
    let other = format!("let first = jobs.filter(|(id, _)| *id > 9); {BRANCHES} {}", state.replace("waiting", "first"));
    assert_eq!(served(&format!("{jobs} {other}")), ["first", "waiting", "priced"]);
}
