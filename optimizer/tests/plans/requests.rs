//! A request reaches the `join` with its result before that result does, in every plan.

use crate::support::plan::Ask;
use crate::support::read;
use suki_cost_model::{Profile, Target};
use suki_ir::Program;
use suki_ir::check::request_joins;

/// Returns a program in which a costly `map` follows the `join`. `facts` are those of the input.
fn front_and_worker(facts: &str) -> String {
    format!(
        r#"struct Job {{ id: u64, input: u64 }}
        process front; process worker; external clients;
        {facts} let jobs = clients.input::<Job>("jobs").send(front);
        let results: (u64, u64) = jobs.map(|(_, job)| job).send(worker).map(|job| (job.id, job.input / 3)).send(front);
        let replies = jobs.map(|(client, job)| (job.id, client)).join(results)
            .map(#[cost_ns(50_000)] |(id, (client, result))| (client, (id, result)));
        clients.output("replies", replies);
        workload {{ observe("replies", bag); }}"#
    )
}

fn planned(text: &str, target: impl Fn(Target) -> Target) -> Program {
    let ask = Ask::machines(6);
    let (program, _) = read(text);
    suki_optimizer::optimize(&program, &Profile::default(), &target(ask.target()), &ask.goal()).unwrap().plan
}

/// Returns for each join of requests whether they reach it first.
fn come_first(program: &Program) -> Vec<bool> {
    request_joins(program, &suki_ir::infer(program).0).iter().map(|join| join.direct_path.is_some()).collect()
}

#[test]
fn no_exchange_lets_a_result_overtake_its_request() {
    for facts in ["#[unique(id)]", "#[unique(id)] #[fixed_address]"] {
        let text = front_and_worker(facts);
        let plan = planned(&text, |target| target);
        assert_eq!(come_first(&read(&text).0), [true]);
        assert_eq!(come_first(&plan), [true], "{plan}");
        assert!(plan.is_placed(), "the costly `map` still moves:\n{plan}");
    }
}

#[test]
fn the_search_for_stored_plans_still_finds_such_an_exchange() {
    let plan = planned(&front_and_worker("#[unique(id)] #[fixed_address]"), Target::for_stored_plans);
    assert_eq!(come_first(&plan), [false], "{plan}");
}

#[test]
fn a_result_without_a_value_needs_no_protection() {
    let text = front_and_worker("#[unique(id)]").replace("(u64, u64)", "(u64, ())").replace("job.input / 3", "()");
    assert_eq!(come_first(&read(&text).0), [false; 0]);
}

#[test]
fn keys_that_the_program_chooses_need_no_protection() {
    let numbered = r#".send(front).arrival_order().enumerate().map(|(id, (client, job))| (client, Job { id, ..job }))"#;
    let text = front_and_worker("").replacen(".send(front)", numbered, 1);
    assert_eq!(come_first(&read(&text).0), [false; 0]);
}
