//! A request reaches the `join` with its result before that result does, in every plan.

use suki_driver::Options;
use suki_ir::Program;
use suki_ir::check::request_joins;

const JOBS: &str = r#"#[unique(id)] let jobs = clients.input::<Job>("jobs").send(api);"#;
const OF_WORKER: &str =
    "let results: (u64, u64) = jobs.map(|(_, job)| job).send(worker).map(|job| (job.id, job.key / 3)).send(api);";
const OF_TABLE: &str =
    "#[unique(0)] let results: (u64, u64) = jobs.map(|(_, job)| job).key_by(|job| job.key).arrival_order()
    .scan(|| 0u64, #[cost_ns(1_000)] |last, job, out| { out.push((job.id, *last)); *last = job.id; }).values();";

/// Returns a program that joins its `jobs` with their `results`.
fn program(jobs: &str, results: &str) -> Program {
    let text = format!(
        r#"struct Job {{ id: u64, key: u64 }} process api; process worker; external clients;
        {jobs} {results}
        let pairs = jobs.map(#[cost_ns(3_000)] |(client, job)| (job.id, client)).join(results);
        clients.output("replies", pairs.map(|(id, (client, result))| (client, (id, result))));
        workload {{ observe("replies", bag); }}"#
    );
    let (program, errors) = suki_ir::parse(&text);
    assert_eq!(errors, [], "{text}");
    program
}

/// Returns for each join of requests whether they reach it first.
fn come_first(program: &Program) -> Vec<bool> {
    request_joins(program).iter().map(|join| join.direct_path.is_some()).collect()
}

/// Checks that the best plan would let a result overtake its request, and that the chosen one has helpers and does not.
#[track_caller]
fn check(jobs: &str, results: &str) {
    let source = program(jobs, results);
    let plan = suki_driver::plan(&source, &Options::default().within(16)).unwrap();
    assert_eq!([come_first(&source), come_first(plan.program())], [[true]; 2], "{}", plan.program());
    assert!(plan.goal().protects_requests && plan.program().is_placed(), "{}", plan.program());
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
    let path = request_joins(&source).remove(0).direct_path.expect("its requests come first");
    assert_eq!(Vec::from_iter(path.iter().filter_map(|id| source.operator(*id).name.as_deref())), ["jobs"]);
}

#[test]
fn a_plan_that_partitions_before_the_fork_is_not_restricted() {
    let source = program(&format!("#[fixed_address] {JOBS}"), OF_WORKER);
    let plan = suki_driver::plan(&source, &Options::default().within(16)).unwrap();
    assert_eq!((come_first(plan.program()), plan.goal().protects_requests), (vec![true], false), "{}", plan.program());
}

#[test]
fn a_result_without_a_value_needs_no_protection() {
    let results = OF_WORKER.replace("(u64, u64)", "(u64, ())").replace("job.key / 3", "()");
    assert_eq!(come_first(&program(JOBS, &results)), [false; 0]);
}

#[test]
fn keys_that_the_program_chooses_need_no_protection() {
    let numbered = ".send(api).arrival_order().enumerate().map(|(id, (client, job))| (client, Job { id, ..job }))";
    let jobs = JOBS.replace("#[unique(id)]", "").replace(".send(api)", numbered);
    assert_eq!(come_first(&program(&jobs, OF_WORKER)), [false; 0]);
}
