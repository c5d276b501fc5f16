//! Helpers of the test targets that run the binary: commands, scratch files and golden files.

#![allow(dead_code, reason = "each test target uses only some of them")]

mod artifacts;
pub mod runs;

pub use artifacts::with_quick_builds;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

#[allow(unused_imports, reason = "each test target uses only some of them")]
pub use harness::{Run, WAITING, progress, run};

/// The folder of the package.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Reads a text file. A relative path begins at the [`root`].
#[track_caller]
pub fn read(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Parses a file that [`read`] finds.
#[track_caller]
pub fn read_json(path: impl AsRef<Path>) -> serde_json::Value {
    serde_json::from_str(&read(path)).expect("it is JSON")
}

/// Returns a path as text, for a command line.
pub fn utf8(path: &Path) -> &str {
    path.to_str().expect("it is UTF-8")
}

/// Returns `text` with the first occurrence of each pattern replaced. Every pattern must occur.
#[track_caller]
pub fn changed(text: &str, changes: &[(&str, &str)]) -> String {
    changes.iter().fold(text.to_string(), |text, (from, to)| {
        assert!(text.contains(from), "`{from}` is missing:\n{text}");
        text.replacen(from, to, 1)
    })
}

/// Returns the sorted names of the entries of a directory that end with `extension`, without it.
#[track_caller]
pub fn names_in(directory: impl AsRef<Path>, extension: &str) -> Vec<String> {
    let entries = std::fs::read_dir(root().join(directory)).expect("the directory exists").flatten();
    let name = |entry: std::fs::DirEntry| Some(entry.file_name().to_str()?.strip_suffix(extension)?.to_string());
    let mut names: Vec<String> = entries.filter_map(name).collect();
    names.sort();
    names
}

/// Runs the binary in the package's folder.
pub fn suki_opt(args: &[&str]) -> Run {
    run(&mut command(args))
}

/// The command, without colours from the environment. What it builds is built quickly: nobody debugs it.
pub fn command(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_suki-opt"));
    command.args(args).current_dir(root()).env_remove("NO_COLOR").env("TERM", "xterm").stdin(Stdio::null());
    with_quick_builds(&mut command);
    command
}

/// Returns a command that has its own cache and neither cargo nor rustc, so that any attempt to compile fails.
pub fn without_compiler(name: &str, args: &[&str]) -> Command {
    let mut command = command(args);
    command.env("SUKI_CACHE", Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-cache")));
    command.env("CARGO", "/bin/false").env("RUSTC", "/bin/false");
    command
}

/// Runs the binary with `input` as standard input.
pub fn with_stdin(args: &[&str], input: &[u8]) -> Run {
    let mut command = command(args);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the binary is built");
    let mut stdin = child.stdin.take().expect("it is piped");
    // A run that ends before it has read everything closes the pipe.
    let _ = stdin.write_all(input);
    drop(stdin);
    child.wait_with_output().expect("it ends").into()
}

/// A file for this test run.
pub fn scratch(name: &str, content: impl AsRef<[u8]>) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&path, content).expect("the folder can be written");
    path
}

/// Returns the path of a scratch directory, after removing what an earlier run left there.
pub fn fresh(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    if path.exists() {
        std::fs::remove_dir_all(&path).expect("it is ours");
    }
    path
}

/// Creates a [`fresh`] directory.
pub fn empty_folder(name: &str) -> PathBuf {
    let path = fresh(name);
    std::fs::create_dir_all(&path).expect("the directory can be created");
    path
}

/// Returns the files that a page of the manual asks to save: blocks whose mark has a name with a dot, as in ` ```ir,counter.ir `.
pub fn files(page: &str) -> Vec<(&str, String)> {
    let mut found = Vec::new();
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        let name = line.strip_prefix("```").and_then(|mark| mark.split_once(','));
        if let Some((_, name)) = name.filter(|(language, name)| *language != "diff" && name.contains('.')) {
            let text: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
            found.push((name, text.join("\n") + "\n"));
        }
    }
    found
}

/// Copies a file and makes the copy executable.
///
/// A separate process writes the copy. Otherwise a child of another test could inherit the writable descriptor, and starting the
/// copy would fail with `ETXTBSY` until that child calls `exec`.
#[track_caller]
pub fn copy_executable(from: &Path, to: &Path) {
    let status = Command::new("install").arg(from).arg(to).status().expect("`install` starts");
    assert!(status.success(), "cannot copy {} to {}", from.display(), to.display());
}

/// `actual` must be what the file `golden`, below the package's folder, says.
#[track_caller]
pub fn check_golden(golden: &str, actual: &str) {
    let path = root().join(golden);
    if std::env::var_os("SUKI_BLESS").is_some() {
        std::fs::write(&path, actual).expect("goldens can be written");
        return;
    }
    let expected = std::fs::read_to_string(&path).unwrap_or_default();
    if expected == actual {
        return;
    }
    let differs = (0..).find(|line| expected.lines().nth(*line) != actual.lines().nth(*line)).unwrap_or(0);
    let line = |text: &str| text.lines().nth(differs).map_or("(nothing)".to_string(), str::to_string);
    panic!(
        "{golden} differs from line {} on:\n  golden: {}\n  actual: {}\n\nall of it:\n{actual}\n\
         If the change is meant: SUKI_BLESS=1 cargo test --workspace --test cli",
        differs + 1,
        line(&expected),
        line(actual),
    );
}

/// A program of the crate `suki`, compiled.
pub fn in_rust(name: &str) -> PathBuf {
    artifacts::executable(name)
}

/// A version of the shop in `suki/examples/versions.rs`, as a file of the test `test`.
pub fn version(test: &str, number: u8) -> PathBuf {
    numbered(&in_rust("suki-versions"), test, number)
}

/// Returns a copy of an executable with `number` appended, so that it counts as another build.
///
/// No other test may use the name `test`.
pub fn numbered(program: &Path, test: &str, number: u8) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{test}-version-{number}"));
    // Written here, it could be open in the child of another test at its start, and would be busy.
    let mut copy = Command::new("sh");
    copy.args(["-c", "cp -f \"$0\" \"$1\" && printf \"$2\" >> \"$1\""]);
    assert!(copy.arg(program).arg(&path).arg(number.to_string()).status().expect("a shell").success());
    path
}

/// Applies the edit that `plan` suggests for `examples/raft.ir` to a version of that program.
pub fn sharded_raft(text: &str) -> String {
    let key = "#[shards(60, |request| match request.op { Op::Get(key) | Op::Put(key, _) => key })]\nlet requests =";
    assert_eq!(text.matches("let requests =").count(), 1);
    text.replace("let requests =", key)
}
