//! A request reaches the `join` with its result before that result does, in every plan.

use suki_driver::Options;
use suki_ir::check::{overtaken_requests, request_paths};
use suki_ir::{Op, OperatorId, Program};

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
