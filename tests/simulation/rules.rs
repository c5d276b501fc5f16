//! What rules make of programs runs, also where no example has a plan that uses them.

use crate::examples::{check, seeds};
use crate::support::{command, scratch};
use crate::{built, root, run};
use serde_json::Value;
use std::collections::BTreeSet;

/// Programs of the optimizer's tests, each with the machines that it is planned for.
const PROGRAMS: [(&str, &str); 18] = [
    ("alarms", "2"),
    ("ballots", "8"),
    ("bids", "5"),
    ("echoes", "2"),
    ("expiry", "4"),
    ("flags", "4"),
    ("largest", "5"),
    ("papers", "4"),
    ("payload", "20"),
    ("prices", "3"),
    ("register", "4"),
    ("seals", "10"),
    ("sequencer", "12"),
    ("statistics", "5"),
    ("stock", "5"),
    ("tariff", "4"),
    ("versions", "5"),
    ("voters", "14"),
];

/// What the binary says, an object in each line.
fn said(args: &[&str]) -> Vec<Value> {
    let said = run(&mut command(&[args, &["--message-format", "json"]].concat()));
    assert_eq!(said.code, 0, "{args:?}: {said:?}");
    said.stdout.lines().map(|line| serde_json::from_str(line).expect("an object")).collect()
}

fn names(rules: &[Value]) -> impl Iterator<Item = String> {
    rules.iter().filter_map(|rule| Some(rule["name"].as_str()?.to_string()))
}

#[test]
#[ignore = "slow: builds and simulates many programs"]
fn plans_of_all_rules_of_algebra_and_ticks_do_nothing_wrong() {
    // Order is forgotten where plans do not say it.
    let is_seen = |name: &String| {
        let folders = ["algebra", "ticks"].map(|folder| root().join("rewrites/src").join(folder));
        let file = format!("{}.rs", name.replace('-', "_"));
        !name.starts_with("forget-") && folders.iter().any(|folder| folder.join(&file).exists())
    };
    let mut unseen: BTreeSet<String> = names(&said(&["rules"])).filter(is_seen).collect();
    assert!(unseen.len() > 10, "{unseen:?}");
    let mut plans = Vec::new();
    for (name, machines) in PROGRAMS {
        let file = root().join(format!("optimizer/tests/programs/{name}.ir"));
        let path = file.display().to_string();
        let planned = said(&[&path, "--max-machines", machines]);
        let used = planned[0]["rules"].as_array().expect("rules that were used");
        for name in names(used) {
            unseen.remove(&name);
        }
        let plan = scratch(&format!("{name}-rules.ir"), "");
        let ended =
            run(&mut command(&[&path, "--max-machines", machines, "--emit", "ir", "-o", &plan.display().to_string()]));
        assert_eq!(ended.code, 0, "{name}: {ended:?}");
        plans.push(plan);
    }
    assert!(unseen.is_empty(), "no plan uses {unseen:?}");
    built(&plans, "rules").iter().for_each(|simulation| check(simulation, seeds()));
}
