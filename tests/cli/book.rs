//! The snippets of the book and of the README are programs: without errors, or with the error that they are marked with.
//! Their commands run, and print what the pages say.

use crate::support::runs::cache;
use crate::support::{check_golden, command, files, names_in, read, root, run, suki_opt, with_stdin};
use std::path::{Path, PathBuf};
use suki_ir::Code;

/// All pages below `folder`, in order.
fn pages(folder: &Path) -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for entry in std::fs::read_dir(folder).expect("the folder is there").flatten() {
        let path = entry.path();
        match path.extension() {
            _ if path.is_dir() => pages.extend(self::pages(&path)),
            Some(extension) if extension == "md" => pages.push(path),
            _ => {}
        }
    }
    pages.sort();
    pages
}

/// The pages of the book, and the README.
pub fn documents() -> Vec<PathBuf> {
    let mut documents = pages(&root().join("book/src"));
    documents.push(root().join("README.md"));
    documents
}

/// The snippets of a page: the line that each begins on, its mark, and the program.
fn snippets(page: &str) -> Vec<(usize, Option<String>, String)> {
    let mut snippets: Vec<(usize, Option<String>, String)> = Vec::new();
    let mut is_inside = false;
    for (number, line) in page.lines().enumerate() {
        if let (false, Some(mark)) = (is_inside, line.strip_prefix("```ir")) {
            is_inside = true;
            snippets.push((number + 1, mark.strip_prefix(',').map(str::to_string), String::new()));
        } else if line.starts_with("```") {
            is_inside = false;
        } else if let (true, Some((_, _, program))) = (is_inside, snippets.last_mut()) {
            program.push_str(line);
            program.push('\n');
        }
    }
    snippets
}

#[test]
fn every_snippet_is_what_it_says() {
    let mut count = 0;
    for page in documents() {
        let text = std::fs::read_to_string(&page).expect("pages are UTF-8");
        for (line, mark, program) in snippets(&text) {
            count += 1;
            let place = format!("{}:{line}", page.display());
            let run = with_stdin(&["check", "-", "--message-format", "short"], program.as_bytes());
            // A snippet shows more streams and places than it uses, and need not be bounded.
            let beside = ["warning[S0019]", "warning[S0020]", "warning[S0037]"];
            let said = run.stderr.lines().filter(|line| !beside.iter().any(|code| line.contains(code)));
            let said: Vec<&str> = said.collect();
            // A mark with a dot is a name, under which commands of the page find the program.
            match mark.filter(|mark| !mark.contains('.')) {
                None => assert!(said.is_empty(), "{place}: {said:#?}\n{program}"),
                Some(code) => {
                    assert!(Code::find(&code).is_some(), "{place}: `{code}` is no code");
                    assert!(run.stderr.contains(&format!("[{code}]")), "{place} does not yield {code}: {said:#?}");
                }
            }
        }
    }
    assert!(count >= 25, "{count} snippets");
}

/// mdBook and rustdoc hide such lines, but readers of the raw Markdown copy them, and get a syntax error.
#[test]
fn snippets_have_no_hidden_lines() {
    for page in documents() {
        let text = std::fs::read_to_string(&page).expect("pages are UTF-8");
        let blocks = text.split("\n```").skip(1).step_by(2);
        for block in blocks.filter(|block| block.starts_with("ir") || block.starts_with("rust")) {
            let hidden = block.lines().find(|line| line.split_whitespace().next() == Some("#"));
            assert_eq!(hidden, None, "{}", page.display());
        }
    }
}

#[test]
fn the_summary_lists_every_page() {
    let folder = root().join("book/src");
    let summary = std::fs::read_to_string(folder.join("SUMMARY.md")).expect("it is there");
    for page in pages(&folder) {
        let name = page.strip_prefix(&folder).expect("it is below").display().to_string();
        assert!(name == "SUMMARY.md" || summary.contains(&format!("({name})")), "{name} is not in SUMMARY.md");
    }
}

/// A block of commands, or an edit.
struct Commands {
    lines: Vec<String>,
    /// The file that the lines change, in a block marked `diff,FILE`.
    edits: Option<String>,
    /// Their exit code, which is 1 in a block marked `sh,build,fails`.
    code: i32,
    /// What they print, among other things: the `text` behind the block. If the output varies, a comment
    /// `<!-- prints: TEXT -->` names a part that does not.
    expected: Vec<String>,
    /// Whether they build and run programs, which takes its time: blocks marked `sh,build`.
    build: bool,
}

fn commands(page: &str) -> Vec<Commands> {
    let mut found: Vec<Commands> = Vec::new();
    let mut lines = page.lines().peekable();
    while let Some(line) = lines.next() {
        let printed = line.strip_prefix("<!-- prints: ").and_then(|rest| rest.strip_suffix(" -->"));
        if let (Some(printed), Some(commands)) = (printed, found.last_mut()) {
            commands.expected.push(printed.to_string());
        }
        let (build, edits) = (line.starts_with("```sh,build"), line.strip_prefix("```diff,").map(str::to_string));
        if !build && edits.is_none() && line != "```sh" && line != "```text" {
            continue;
        }
        let block: Vec<String> = lines.by_ref().take_while(|line| *line != "```").map(str::to_string).collect();
        match (line, found.last_mut()) {
            ("```text", Some(commands)) if commands.expected.is_empty() => commands.expected = block,
            ("```text", _) => {}
            _ => {
                let code = i32::from(line.ends_with(",fails"));
                found.push(Commands { lines: block, edits, code, expected: Vec::new(), build });
            }
        }
    }
    found
}

/// Replaces the lines of `diff` that begin with `-` by those with `+`.
fn edit(file: &Path, diff: &[String]) {
    let [old, new] = ['-', '+'].map(|mark| -> String {
        diff.iter().filter_map(|line| line.strip_prefix([mark, ' '])).map(|line| format!("{line}\n")).collect()
    });
    let text = std::fs::read_to_string(file).expect("the page has saved it");
    assert_eq!(text.matches(&old).count(), 1, "{} must have these lines once:\n{old}", file.display());
    std::fs::write(file, text.replace(&old, &new)).expect("it can be written");
}

/// Runs a command in a folder, with its output in a file where it says so; what it printed.
fn execute(line: &str, code: i32, folder: &Path) -> String {
    let (line, redirected) = line.split_once(" > ").map_or((line, None), |(line, file)| (line, Some(file)));
    let mut words: Vec<&str> = line.split_whitespace().collect();
    // Tests run beside one another: nothing is said of speed, so nothing is compiled for it.
    match words.get(1) {
        Some(&"bench") => {
            words.push("--keep-unsound");
            words.iter_mut().filter(|word| **word == "release").for_each(|word| *word = "dev");
            for flag in ["--pairs", "--seconds"] {
                let value = words.iter().position(|word| *word == flag).and_then(|at| words.get_mut(at + 1));
                value.into_iter().for_each(|value| *value = "1");
            }
        }
        Some(&"run" | &"simulate") => words.extend(["--build", "dev"]),
        _ => {}
    }
    let ["suki-opt", args @ ..] = words.as_slice() else { panic!("{line:?} is no command of ours") };
    let run = run(command(args).current_dir(folder).env("SUKI_CACHE", cache()));
    assert_eq!(run.code, code, "{line}\n{}{}", run.stdout, run.stderr);
    if let Some(file) = redirected {
        std::fs::write(folder.join(file), &run.stdout).expect("the folder can be written");
    }
    run.stdout + &run.stderr
}

/// Runs the commands of all pages that build something, or those that do not; how many there are.
fn follow(build: bool) -> usize {
    let (mut count, mut mismatches) = (0, Vec::new());
    for page in documents() {
        let text = std::fs::read_to_string(&page).expect("pages are UTF-8");
        let blocks: Vec<Commands> =
            commands(&text).into_iter().filter(|block| block.build == build || block.edits.is_some()).collect();
        if blocks.iter().all(|block| block.edits.is_some()) {
            continue;
        }
        let name = page.file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default();
        let folder = reader(&format!("book-{name}-{build}"), &text);
        for Commands { lines, edits, code, expected, .. } in blocks {
            if let Some(name) = edits {
                edit(&folder.join(name), &lines);
                continue;
            }
            let printed: String = lines.iter().map(|line| execute(line, code, &folder)).collect();
            count += lines.len();
            for words in expected.iter().filter(|words| !printed.contains(words.trim())) {
                mismatches.push(format!("{}: {lines:?} does not print\n{words}\n\n{printed}", page.display()));
            }
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
    count
}

/// The folder of somebody who reads a page, and has saved what it says should be saved; with the examples.
fn reader(name: &str, page: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = std::fs::remove_dir_all(&folder);
    // The pages name no file in a subfolder.
    for example in names_in("examples", "").iter().map(|name| format!("examples/{name}")) {
        if root().join(&example).is_file() {
            harness::write(folder.join(&example), read(&example));
        }
    }
    for (name, text) in files(page) {
        std::fs::write(folder.join(name), text).expect("it can be written");
    }
    folder
}

#[test]
fn every_command_does_what_the_book_says() {
    let count = follow(false);
    assert!(count >= 15, "{count} commands");
}

#[test]
#[ignore = "slow: builds its own programs"]
fn programs_of_the_book_are_built_and_run() {
    assert!(follow(true) >= 2);
}

#[test]
fn the_catalogue_has_every_rule() {
    let mut page = String::from(
        "# Rewrite rules\n\nThis page is generated from `suki-opt rules`. The [glossary](glossary.md#rewrite-rules) explains \
         the notation. `left => right` means that a plan may have `right` in place of `left`.\n`left = right` means that the \
         rule runs in both directions.\n\n*If* states everything that a rule requires, *Because* why it holds, and *Otherwise* what goes wrong \
         without the requirement.\n*Conditions* lists only the requirements that have a name, so that tests can switch them off \
         one at a time. The *Theorem* is in\n`verification/proofs`.\n",
    );
    let mut group = String::new();
    for line in suki_opt(&["rules", "--message-format", "json"]).stdout.lines() {
        let rule: serde_json::Value = serde_json::from_str(line).expect("it is JSON");
        let text = |field: &str| rule[field].as_str().unwrap_or_default().to_string();
        let conditions: Vec<&str> =
            rule["conditions"].as_array().into_iter().flatten().filter_map(|it| it.as_str()).collect();
        let conditions = if conditions.is_empty() { "none".to_string() } else { conditions.join(", ") };
        if std::mem::replace(&mut group, text("group")) != group {
            page.push_str(&format!("\n## {}{}\n", group[..1].to_uppercase(), &group[1..]));
        }
        page.push_str(&format!("\n### {}\n\n`{}`\n\n", text("name"), text("statement")));
        let rows = [
            ("If", text("condition")),
            ("Because", text("reason")),
            ("Otherwise", text("counter_example")),
            ("Conditions", conditions),
            ("Theorem", format!("`{}`", text("theorem"))),
        ];
        rows.iter().for_each(|(label, words)| page.push_str(&format!("- {label}: {words}\n")));
    }
    check_golden("book/src/rules.md", &page);
}
