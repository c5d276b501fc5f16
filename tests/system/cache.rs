//! The build cache: which edits need the compiler, and who waits for whom.

use crate::support::runs::{cache, runner};
use crate::support::{WAITING, command, fresh, run, scratch};
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

const SUMS: &str = "type Sum = u64;
process server;
external clients;
let asks = clients.input::<u64>(\"asks\").send(server);
let sums = asks.arrival_order().scan(|| 0u64, |sum, (client, n), out| { *sum += n; out.push((client, *sum)); });
clients.output(\"sums\", sums);
";

/// Returns the command that runs `text` with the state in `data`, and adds 100.
fn add_100(text: &str, data: &Path) -> Command {
    let script = scratch("edited.jsonl", "{\"port\": \"asks\", \"client\": 0, \"value\": 100}\n");
    let mut command = runner(&["--plan", "source"]);
    command.arg(scratch("edited.ir", text)).arg("--script").arg(script).arg("--data").arg(data);
    command
}

fn lock(directory: &Path) -> File {
    harness::lock(&directory.join("suki.lock"))
}

/// Runs `command` while `lock` is held, and releases it if the command waits. Returns standard output and standard error.
fn run_beside(lock: File, command: &mut Command) -> (String, String) {
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary is built");
    let (mut lock, mut stderr) = (Some(lock), String::new());
    for line in BufReader::new(child.stderr.take().expect("it is piped")).lines().map_while(Result::ok) {
        drop(lock.take_if(|_| line.starts_with(WAITING)));
        stderr.push_str(&(line + "\n"));
    }
    let output = child.wait_with_output().expect("it ends");
    assert!(output.status.success(), "{stderr}");
    (String::from_utf8_lossy(&output.stdout).into_owned(), stderr)
}

/// The test holds the compiler's lock, so a run that needs the compiler has to report that it waits.
#[test]
fn a_comment_needs_no_build_and_an_expression_does() {
    let data = fresh("edited-state");
    run(&mut add_100(SUMS, &data)).prints(0, &["100"]);

    // A doc comment changes the plan hash, so the new executable migrates the state and reports its position.
    let commented = format!("// One.\n/// Two.\n{SUMS}");
    let (stdout, stderr) = run_beside(lock(&cache().join("target")), &mut add_100(&commented, &data));
    assert!(stdout.contains("200") && stderr.contains("edited.ir:7") && !stderr.contains(WAITING), "{stdout}{stderr}");

    let doubled = commented.replace("*sum += n", "*sum += 2 * n");
    let (stdout, stderr) = run_beside(lock(&cache().join("target")), &mut add_100(&doubled, &data));
    assert!(stdout.contains("400") && stderr.contains(WAITING), "{stdout}{stderr}");

    // An upgrade with another profile waits for the compiler. The program, which is built, starts meanwhile.
    let (held, temporary) = (lock(&cache().join("target")), harness::Folder::new());
    let mut upgrade = command(&["upgrade", "--plan", "source", "--build", "release"]);
    upgrade.arg(&data).arg(scratch("edited.ir", &doubled)).env("SUKI_CACHE", cache()).env("TMPDIR", &*temporary);
    let mut upgrade = upgrade.env("CARGO", "/bin/false").stderr(Stdio::piped()).spawn().expect("the binary is built");
    let mut lines = BufReader::new(upgrade.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.starts_with(WAITING)));
    let (stdout, stderr) = run_beside(held, &mut add_100(&doubled, &data));
    upgrade.kill().and_then(|()| upgrade.wait()).expect("it is ours");
    assert!(stdout.contains("600") && !stderr.contains(WAITING), "{stdout}{stderr}");
}

#[test]
fn a_build_evicts_what_exceeds_the_limit() {
    let cache = fresh("small-cache");
    let old = cache.join("old-source-0123abcd");
    // Closing the file would leave the lock with any child that another test is starting.
    lock(&old).unlock().expect("it is locked");
    std::fs::write(old.join("large"), vec![0; 3 << 20]).expect("it can be written");
    let build = |limit: &str| {
        let mut command = runner(&["examples/echo.ir", "--plan", "source"]);
        run(command.env("SUKI_CACHE", &cache).env("SUKI_CACHE_MIB", limit).env("CARGO", "/bin/false"))
    };
    let refused = build("2 GiB");
    assert!(refused.code == 2 && refused.stderr.contains("SUKI_CACHE_MIB is `2 GiB`") && old.exists(), "{refused:?}");
    build("2");
    assert!(!old.exists());
}
