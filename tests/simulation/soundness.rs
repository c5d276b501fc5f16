//! Valid programs whose best plan would behave differently if one condition were missing.
//!
//! Each is simulated as written and as planned. `soundness/certified` holds the wrong plans and the certificates that an earlier
//! checker accepted for them: they show that the checker refuses such a plan by itself, whatever the optimizer offers.

use crate::batch::Batch;
use crate::support::suki_opt;
use crate::{files, names_in};

const DIRECTORY: &str = "tests/simulation/soundness";

const PROGRAMS: Batch =
    Batch { name: "soundness", flags: "--max-machines 4", files: || files(DIRECTORY, programs::NAMES) };
const LAZY: Batch =
    Batch { name: "soundness-lazy", flags: "--max-machines 6", files: || files(DIRECTORY, lazy::NAMES) };

fn check(name: &str) {
    for simulation in [PROGRAMS.source(name), PROGRAMS.plan(name)] {
        simulation.passes(&["--seeds", "100"]);
    }
}

cases!(programs => check: [
    array_key, barrier_order, borrow_counter, cfg_let, clearing, client_key, close_if_idle, combine_grows,
    combiner_type, const_generic, counter_helper, fifo_client, filter_div, filter_type, frozen_bank, hash_order,
    infallible, join_leak, key_div, listing, mut_self, pair_assign, panic_moves, parse_error, ref_mut, same_key,
    secret_skip, seeded, serde_skip, static_key, static_str, torn_join, torn_transfer, twin_collect, two_maps,
    typed_mask, union_literal, unique_until, unsendable, watermark, wide_tuple,
]);

/// Checks a program with a single lazy member, whose acknowledged writes cannot survive the loss of its disk.
fn check_restarts(name: &str) {
    for simulation in [LAZY.source(name), LAZY.plan(name)] {
        simulation.passes(&["--seeds", "1000", "--jobs", "2", "--faults", "restart,delay,pause"]);
    }
}

cases!(lazy => check_restarts: [synced_index, synced_receipt]);

#[test]
fn all_programs_are_simulated() {
    let mut names = [programs::NAMES, lazy::NAMES].concat();
    names.sort_unstable();
    assert_eq!(names_in(DIRECTORY, ".ir"), names);
}

#[test]
fn certificates_of_wrong_plans_are_refused() {
    let names = names_in(format!("{DIRECTORY}/certified"), ".json");
    assert!(names.len() > 20, "{names:?}");
    let accepted = names.iter().filter_map(|name| {
        let [certificate, plan] = ["json", "ir"].map(|extension| format!("{DIRECTORY}/certified/{name}.{extension}"));
        let source = format!("{DIRECTORY}/{name}.ir");
        let verdict = suki_opt(&["verify", &certificate, "--source", &source, "--plan", &plan]);
        let is_refused = verdict.code == 1 && verdict.stderr.contains("is not valid for this plan");
        (!is_refused).then(|| format!("{certificate}: {verdict:?}"))
    });
    assert_eq!(accepted.collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn explain_names_the_expression_outside_the_subset() {
    for (program, expected) in [
        (
            "counter_helper",
            "`scan` in `ids`: `next` may change a value that all keys share help: partitions can change only values",
        ),
        ("cfg_let", "`#[cfg]` may change which code is compiled"),
        ("const_generic", "`fn window` is generic"),
        ("mut_self", "`self` may change after it is bound"),
        ("key_div", "`sample.time / sample.width` may panic"),
        ("typed_mask", "has an ambiguous type help: give the literal a suffix"),
    ] {
        let explained =
            suki_opt(&["explain", &format!("tests/simulation/soundness/{program}.ir"), "--max-machines", "4"]);
        let unwrapped = explained.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(unwrapped.contains(expected), "{program}: {explained:?}");
    }
}
