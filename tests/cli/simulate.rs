//! The checks that `simulate` makes before it compiles. These commands have no compiler, so one that passes them fails in the build.

use crate::support::{Run, root, run, scratch, without_compiler};

fn simulate(args: &str) -> Run {
    let args: Vec<&str> = ["simulate", "--plan", "source"].into_iter().chain(args.split(' ')).collect();
    run(&mut without_compiler("simulate", &args))
}

#[test]
fn a_fault_that_cannot_occur_is_refused_before_the_build() {
    for (args, program, fault) in [
        ("examples/voting.ir --faults wipe", "voting", "wipe"),
        ("examples/voting.ir --faults blackout", "voting", "blackout"),
        ("examples/voting.ir --faults restart", "voting", "restart"),
        ("examples/voting.ir --faults loss,wipe", "voting", "loss"),
        ("examples/voting.ir --faults pause,clock", "voting", "clock"),
        ("examples/voting.ir --faults upgrade", "voting", "upgrade"),
        ("examples/voting.ir --faults pause,power --level elements", "voting", "power"),
        ("examples/voting.ir --faults crash --level processes", "voting", "crash"),
        ("examples/ask/inventory.ir examples/ask/cart.ir --faults crash", "cart", "crash"),
    ] {
        simulate(args).exits(2, &format!("cannot simulate {program}: the fault `{fault}` cannot occur"));
    }
}

#[test]
fn a_job_has_no_faults_of_clients() {
    let text = std::fs::read_to_string(root().join("examples/epochs/word_count.ir")).expect("it is there");
    let job = scratch("simulated_job.ir", text.replace("book.txt", "README.md")).display().to_string();
    let run = run(&mut without_compiler("simulate", &["simulate", &job, "--faults", "churn"]));
    assert!(run.code == 2 && run.stderr.contains("the fault `churn` cannot occur"), "{run:?}");
}

#[test]
fn a_fault_that_can_occur_reaches_the_build() {
    for args in [
        "examples/voting.ir --faults power",
        "examples/voting.ir --faults pause,wipe",
        "examples/voting.ir --faults pause,loss",
        "examples/voting.ir --faults restart --durable",
        "examples/voting.ir --faults blackout --durable",
        "examples/ask/inventory.ir --faults blackout",
        "examples/store.ir --faults zombie,clock",
    ] {
        let run = simulate(args);
        // Some programs need the compiler for their types already.
        let failures = ["cargo could not build", "could not infer the types: rustc failed"];
        assert!(failures.iter().any(|failure| run.stderr.contains(failure)), "{args}: {run:?}");
    }
}
