//! A job with `--data` refuses an input that has changed since it was read to its end.

use super::{BOOK, BackEnd, Generated, Rust, folder};
use crate::support::runs::cached;
use crate::support::{read, run};
use harness::write;
use std::path::Path;
use std::process::Command;

/// Finishes the job, and then repeats it with each of the `changed` texts in the file `input`, and with the original.
#[track_caller]
fn check(job: &mut Command, input: &Path, changed: &[&str]) {
    let original = read(input);
    run(job).succeeds();
    for text in changed {
        write(input, text);
        let name = input.file_name().expect("it is a file").display();
        run(job).exits(2, &format!("{name} has changed since this job read it"));
    }
    write(input, original);
    run(job).succeeds();
}

fn check_word_count(back_end: BackEnd) {
    let folder = back_end.folder("changed-book", &[("book.txt", BOOK)]);
    let changed = ["to be or\n\nnot to go", "to be or\n\nnot to be\nagain", "to be or\n", ""];
    check(back_end.example("word_count", &folder).args(["--data", "state"]), &folder.join("book.txt"), &changed);
}

#[test]
fn a_finished_rust_job_refuses_a_changed_input() {
    check_word_count(Rust);
}

/// The files are read by one process, by partitions, and by a timer in front of a stateful operator. The last one is empty at first.
#[test]
fn a_finished_job_verifies_each_kind_of_source() {
    let program = r#"process p; helper h of p[2]; epoch job at p: whole;
        let whole = p.read_from::<(u64, u64)>(csv("whole.csv")).batch(job);
        let split = h.read_from::<(u64, u64)>(#[split] csv("split.csv")).batch(job).gather(p);
        let polled = p.read_from::<(u64, u64)>(json_lines("polled.jsonl")).unique().batch(job);
        let empty = p.read_from::<(u64, u64)>(json_lines("empty.jsonl")).batch(job);
        let _all = whole.union(split).union(polled).union(empty).sort().write_to(csv("all.csv"));"#;
    let inputs: [(&str, &str, &[&str]); 4] = [
        ("whole.csv", "1,2\n", &["1,3\n", "1,2\n3,4\n"]),
        ("split.csv", "3,4\n", &["3,5\n", "3,4\n5,6\n", ""]),
        ("polled.jsonl", "[5,6]\n", &["[5,7]\n", "[5,6]\n[7,8]\n"]),
        ("empty.jsonl", "", &["[7,8]\n"]),
    ];
    let folder = folder("changed-sources", &inputs.map(|(name, text, _)| (name, text.as_bytes())));
    write(folder.join("job.ir"), program);
    let mut job = cached(&["run", "job.ir", "--plan", "source", "--build", "dev", "--data", "state"]);
    for (name, _, changed) in inputs {
        check(job.current_dir(&folder), &folder.join(name), changed);
    }
    assert_eq!(read(folder.join("all.csv")), "1,2\n3,4\n5,6\n");
}

#[test]
fn a_finished_generated_job_refuses_a_changed_input() {
    check_word_count(Generated("dev"));
}
