//! Programs in the style that the book teaches: everyday services with one state, a `match` on an enum of requests, functions
//! and methods, and logs for important data; and microbenchmarks that each model an aspect of a real protocol. No service has
//! hints for the optimizer.

use crate::support::plan::{Ask, checked, gain};

/// The least geometric mean of what their plans gain with one write per turn on twenty machines.
const MEAN_MIN: f64 = 8.0;

/// The programs of a folder beside this one, with their names.
fn programs(folder: &str) -> Vec<(String, String)> {
    let folder = format!("{}/../../optimizer/tests/{folder}", env!("CARGO_MANIFEST_DIR"));
    let files =
        std::fs::read_dir(folder).expect("the programs are there").map(|file| file.expect("it can be read").path());
    let mut files: Vec<_> = files.collect();
    files.sort();
    let named = |path: std::path::PathBuf| {
        let name = path.file_stem().expect("it is a file").display().to_string();
        (name, std::fs::read_to_string(path).expect("it is a text"))
    };
    files.into_iter().map(named).collect()
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn programs_gain_without_advice() {
    for folder in ["services", "programs"] {
        println!("\n{folder}");
        let gains = programs(folder).into_iter().map(|(name, text)| {
            let found = gain(&checked(&text, 20));
            println!("{found:>7.2}x  {name}");
            assert!(found > 0.999, "{name}: {found}");
            found
        });
        let logarithms: Vec<f64> = gains.map(f64::ln).collect();
        let mean = (logarithms.iter().sum::<f64>() / logarithms.len() as f64).exp();
        println!("{mean:>7.2}x  geometric mean");
        assert!(mean >= MEAN_MIN, "{folder}: {mean}");
    }
}

/// A revoked token would otherwise be valid again after a restart.
#[test]
fn two_logs_are_replayed_in_the_order_of_the_source() {
    let outcome = Ask::machines(8).checked(
        r#"process auth; external clients;
        let granted = clients.input::<u64>("grants").send(auth).map(|x| (x.1, (x.0, true))).persist_to("grants");
        let revoked = clients.input::<u64>("revokes").send(auth).map(|x| (x.1, (x.0, false))).persist_to("revokes");
        let grants = auth.recover::<(u64, (ClientId, bool))>("grants").union(granted);
        let revokes = auth.recover::<(u64, (ClientId, bool))>("revokes").union(revoked);
        let before: (ClientId, bool) = grants.union(revokes).key_by(|x| x.0).arrival_order()
            .scan(|| false, #[idempotent] #[cost_ns(50_000)] |valid, (_, (client, now)), out| { out.push((client, *valid)); *valid = now; })
            .values();
        clients.output("before", before);"#,
    );
    let logs = Vec::from_iter(outcome.plan.operators.iter().filter_map(|it| Some(it.op.recovers()?.0)));
    assert!(gain(&outcome) > 4.0 && logs == ["grants", "revokes"], "{}", outcome.plan);
}

/// A fee saturates at zero, so a restart or a migration would otherwise change the balances.
#[test]
fn the_branches_of_a_fork_behind_a_log_keep_their_order() {
    for events in ["book(old).union(book(new))", "book(old.union(new))"] {
        for union in ["fee.union(credit)", "credit.union(fee)"] {
            let text = format!(
                r#"process bank; external clients;
                let new = clients.input::<(u64, i64)>("deposits").send(bank).persist_to("log");
                let old = bank.recover::<(ClientId, (u64, i64))>("log");
                flow book(all) {{ let credit = all.map(|x| (x.0, x.1.0, x.1.1)); let fee = all.map(|x| (x.0, x.1.0, -1i64)); {union} }}
                let balances: (ClientId, i64) = {events}.key_by(|x| x.1).arrival_order()
                    .scan(|| 0i64, #[idempotent] #[cost_ns(50_000)] |sum, x, out| {{ *sum = 0.max(*sum + x.2); out.push((x.0, *sum)); }})
                    .values();
                clients.output("balances", balances);"#
            );
            let outcome = Ask::machines(8).checked(&text);
            let is_fee = |it: &suki_ir::Operator| Some(it.op.closures().first()?.text().contains("1i64"));
            let is_branches = |readers: &&Vec<_>| readers.len() == 2;
            for readers in outcome.plan.consumers().iter().filter(is_branches) {
                let fees = Vec::from_iter(readers.iter().filter_map(|id| is_fee(outcome.plan.operator(*id))));
                assert_eq!(fees, [false, true], "{}", outcome.plan);
            }
            assert!(gain(&outcome) > 4.0, "{}", outcome.plan);
        }
    }
}
