//! Programs that every machine has, as functions, with a memory, and as sources.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use suki_connectors::program;

/// A shell script for this test run.
fn script(name: &str, text: &str) -> String {
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&path, text).expect("the folder can be written");
    format!("sh {}", path.display())
}

fn scratch(name: &str) -> PathBuf {
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    // It may be there from an earlier run.
    let _ = std::fs::remove_file(&path);
    path
}

#[track_caller]
fn refused<T>(call: impl FnOnce() -> T) -> String {
    let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(call)).err().expect("it must be refused");
    panic.downcast_ref::<String>().cloned().expect("it has a message")
}

/// Answers each line with how many there were.
const COUNTS: &str = "n=0; while read line; do n=$((n + 1)); echo $n; done";

#[test]
fn a_function_is_one_program_for_all_calls() {
    let counts = script("function.sh", COUNTS);
    let answers: Vec<u64> = (0..3).map(|_| program(&counts).call(&"x")).collect();
    assert_eq!(answers, [1, 2, 3], "it goes on running");
    assert_eq!(program("sed -u s/a/b/").call::<String>(&"a \"quote\"\nand a line"), "b \"quote\"\nand a line");
}

#[test]
fn a_program_with_a_memory_is_its_owners_own() {
    let counts = script("memory.sh", COUNTS);
    let (mut one, mut other) = (program(&counts), program(&counts));
    assert_eq!((one.step::<u64>(&0), one.step::<u64>(&0), other.step::<u64>(&0)), (1, 2, 1));
}

#[test]
fn a_program_that_is_killed_gets_its_element_again() {
    let ends = script("ends.sh", "read line; echo \"$line\"; read line; exit 3");
    let mut ends = program(&ends);
    for element in 0..4u64 {
        assert_eq!(ends.step::<u64>(&element), element, "each second element is given twice");
    }
    let seen = scratch("seen");
    let dies = script("dies.sh", &format!("read line; echo once >> {}; echo I cannot >&2; exit 3", seen.display()));
    let said = refused(|| program(&dies).call::<u64>(&"the element"));
    let expected = ["exited 3 times in a row on the element `\"the element\"`", "exited with code 3", "I cannot"];
    assert!(expected.iter().all(|words| said.contains(words)), "{said}");
    assert_eq!(std::fs::read_to_string(seen).expect("it was run").lines().count(), 3);
}

#[test]
fn wrong_answers_are_named() {
    let said = refused(|| program("sed -u s/1/one/").call::<u64>(&1));
    assert!(said.contains("replied `one` to `1`, which is not a valid u64 in JSON"), "{said}");
    let twice = script("twice.sh", "while read line; do printf '%s\\n%s\\n' \"$line\" \"$line\"; done");
    let said = refused(|| (program(&twice).call::<u64>(&1), program(&twice).call::<u64>(&2)));
    assert!(said.contains("more than one line for an element: `1`"), "{said}");
    let said = refused(|| program("no-such-program-here -x").call::<u64>(&1));
    assert!(said.contains("cannot start `no-such-program-here -x` in"), "{said}");
    assert!(refused(|| program("sed 's/a").call::<u64>(&1)).contains("it has an unclosed quote"));
}

#[test]
fn bytes_go_in_and_out_as_they_are() {
    let picture: Vec<u8> = (0..=255).cycle().take(100_000).collect();
    assert_eq!(program("cat").bytes().call::<Vec<u8>>(&picture), picture);
    assert_eq!(program("cat").call::<u64>(&7), 7, "the same command with lines is another program");
    let mut echo = program("cat").bytes().memory_mib(512);
    assert_eq!([(); 3].map(|()| echo.step::<String>("two\nlines")), ["two\nlines"; 3]);
    let said = refused(|| program("cat").bytes().call::<Vec<u8>>(&7u64));
    assert!(said.contains("`.bytes()` needs elements of type `Vec<u8>` or `String`"), "{said}");
    let says = script("says.sh", "read line; echo hello; cat");
    let said = refused(|| program(&says).bytes().call::<Vec<u8>>("a line\n"));
    assert!(said.contains("sent an invalid reply: a message starts with \"hell\""), "{said}");
}

#[test]
fn a_source_is_read_as_it_writes() {
    let mut numbers = program(&script("source.sh", "echo 1; echo 2; echo; echo 3"));
    let mut all: Vec<u64> = Vec::new();
    let deadline = Instant::now() + Duration::from_secs(60);
    while all.len() < 3 && Instant::now() < deadline {
        all.extend(numbers.read::<u64>());
    }
    std::thread::sleep(Duration::from_millis(20));
    assert!(numbers.read::<u64>().is_empty());
    assert_eq!(all, [1, 2, 3]);
    // One that fails begins again, and knows how far it had come.
    let mut fails = program(&script("fails.sh", "echo $SUKI_TAKEN; [ $SUKI_TAKEN = 2 ]"));
    let mut all: Vec<u64> = Vec::new();
    while all.len() < 3 && Instant::now() < deadline {
        all.extend(fails.read::<u64>());
    }
    assert_eq!(all, [0, 1, 2]);
}

#[test]
fn a_sink_gets_all_elements_and_ends_with_its_input() {
    let taken = scratch("taken");
    let takes = script("takes.sh", &format!("cat > {0}.part; mv {0}.part {0}", taken.display()));
    std::thread::spawn(move || (0..3u64).for_each(|n| drop(program(&takes).write(&n)))).join().expect("no panic");
    wait_for(&taken);
    assert_eq!(std::fs::read_to_string(taken).expect("it is there"), "0\n1\n2\n");
}

fn wait_for(path: &Path) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !path.exists() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// `cat` fails after the first file, so it is restarted until the source gives up.
#[test]
fn a_restarted_standard_tool_repeats_no_element() {
    let (rows, mut all) = (scratch("rows"), Vec::<u64>::new());
    std::fs::write(&rows, "1\n\n2\n").expect("the folder can be written");
    let mut source = program(&format!("cat {} {}", rows.display(), scratch("missing").display()));
    let error = refused(|| {
        while all.len() <= 2 {
            all.extend(source.read::<u64>());
        }
    });
    assert!(error.contains("without writing an element") && [1, 2].starts_with(&all), "{all:?}: {error}");
}
