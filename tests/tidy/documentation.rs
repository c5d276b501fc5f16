//! The paths, links and predicted gains that the documentation quotes.

use super::root;
use fancy_regex::Regex;
use std::path::Path;

/// Prefixes of quoted paths that are not in the repository: generated files, placeholders, and a Cargo feature.
const ELSEWHERE: &[&str] = &[
    "deploy/compose.json",
    "deploy/instance@",
    "deploy/kubernetes.json",
    "deploy/membership.toml",
    "deploy/secrets.sh",
    "examples/voting.profile.toml",
    "ir/src/explain/S0099.md",
    "ir/std/NAME",
    "suki/tls",
];

/// Returns all files and directories below `folder`, as in `/ir/src`. Skips build output, and does not follow links.
fn paths(folder: &str) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(root().join(format!(".{folder}"))).expect("it is a directory").flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = format!("{folder}/{name}");
        if name == ".git" || path == "/target" || entry.path().join("CACHEDIR.TAG").exists() {
            continue;
        }
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            found.extend(paths(&path));
        }
        found.push(path);
    }
    found
}

/// Returns the name and text of each Markdown file, except templates and links to other pages.
fn pages() -> Vec<(String, String)> {
    let is_page = |path: &&String| path.ends_with(".md") && !path.contains("/embedded/") && !path.starts_with("/src/");
    let page = |path: &String| (path[1..].to_string(), read(&root().join(&path[1..])));
    paths("").iter().filter(is_page).map(page).collect()
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).expect("pages are UTF-8")
}

/// Returns the text outside fenced code blocks.
fn prose(text: &str) -> String {
    text.split("\n```").step_by(2).collect()
}

/// Expands `a/{b,c}.rs` to both paths, and reduces `a/<name>.rs` or `a/*.rs` to the directory.
fn expand(word: &str) -> Vec<String> {
    if let Some((before, (list, after))) = word.split_once('{').and_then(|(a, rest)| Some((a, rest.split_once('}')?))) {
        return list.split(',').flat_map(|item| expand(&format!("{before}{item}{after}"))).collect();
    }
    let fixed = word.split('/').take_while(|part| !part.is_empty() && !part.contains(['<', '*']));
    vec![fixed.collect::<Vec<_>>().join("/")]
}

/// A word counts as a path if it begins with a top-level directory. In the pages for contributors, so does every name of a directory
/// or a Rust file. Leading directories may be omitted.
#[test]
fn quoted_paths_exist() {
    let (known, mut missing, mut count) = (paths(""), Vec::new(), 0);
    for (page, text) in pages() {
        let is_for_contributors = ["ARCHITECTURE.md", "CONTRIBUTING.md", "tests/README.md"].contains(&page.as_str());
        for word in text.split(|c: char| c.is_whitespace() || "`\"'()[]:;#=".contains(c)) {
            let word = word.trim_end_matches(['.', ',']);
            let in_clone = word.strip_prefix("../suki-opt/");
            let is_path = word.split_once('/').is_some_and(|(first, _)| known.contains(&format!("/{first}")))
                || (is_for_contributors && (word.ends_with('/') || word.ends_with(".rs")));
            if in_clone.is_some_and(|path| !root().join(path).exists()) {
                missing.push(format!("{page}: {word}"));
            }
            if is_path && !ELSEWHERE.iter().any(|prefix| word.starts_with(prefix)) {
                count += 1;
                let mut suffixes = expand(word).into_iter().map(|path| format!("/{path}"));
                if !suffixes.all(|suffix| known.iter().any(|path| path.ends_with(&suffix))) {
                    missing.push(format!("{page}: {word}"));
                }
            }
        }
    }
    assert!(
        missing.is_empty(),
        "these paths do not exist; correct them, or list them in ELSEWHERE:\n{}",
        missing.join("\n")
    );
    assert!(count > 300, "{count} paths");
}

/// Returns whether mdBook and GitHub give one of the headings this anchor.
fn has_anchor(text: &str, anchor: &str) -> bool {
    prose(text).lines().filter(|line| line.starts_with('#')).any(|heading| {
        let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).eq(anchor.chars())
    })
}

#[test]
fn links_lead_to_files_and_headings() {
    let (mut broken, mut count) = (Vec::new(), 0);
    for (page, text) in pages() {
        let (path, text) = (root().join(&page), prose(&text));
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { path.clone() } else { path.with_file_name(file) };
            if !(target.exists() && (anchor.is_empty() || has_anchor(&read(&target), anchor))) {
                broken.push(format!("{page}: {link}"));
            }
            count += 1;
        }
    }
    assert!(broken.is_empty(), "these links are broken:\n{}", broken.join("\n"));
    assert!(count > 300, "{count} links");
}

/// `tests/cli` checks the output of commands, the blocks between HTML comments, and gains that name their program. Any other gain must
/// be in a paragraph or table that reports a measurement, or on the page about benchmarks.
#[test]
fn predicted_gains_have_a_form_that_is_checked() {
    let bare_gain = Regex::new(r"\d\.\d+x\b(?!\s\(`)").expect("it is valid");
    let mut unchecked = Vec::new();
    let is_covered = |page: &str| page == "README.md" || (page.starts_with("book/") && !page.ends_with("measuring.md"));
    for (page, text) in pages().into_iter().filter(|(page, _)| is_covered(page)) {
        for paragraph in prose(&text).split("\n\n").filter(|it| !it.starts_with("<!--") && !it.contains("measured")) {
            if bare_gain.is_match(paragraph).expect("the search ends") {
                unchecked.push(format!("{page}:\n{paragraph}"));
            }
        }
    }
    assert!(unchecked.is_empty(), "write predicted gains as 1.23x (`example`):\n{}", unchecked.join("\n"));
}

/// Each row of the README's results must repeat the machines, the gain and the prediction of a row of the report.
#[test]
fn the_readme_quotes_the_benchmark_report() {
    let quoted = Regex::new(r"(?m)/(\w+)\.ir\).*\| (\d+) and (\d+) \| (.+) \| (.+) \|$").expect("it is valid");
    let (readme, report) = (read(&root().join("README.md")), read(&root().join("benches/REPORT.md")));
    let mut count = 0;
    for row in quoted.captures_iter(readme.as_str()) {
        let row = row.expect("the search ends");
        let cells = [
            format!("| `{}", &row[1]),
            format!("({}) |", &row[2]),
            format!("({}) | {}", &row[3], &row[4]),
            format!("| {} | {} (", &row[4], &row[5]),
        ];
        let is_reported = report.lines().any(|line| cells.iter().all(|cell| line.contains(cell)));
        assert!(is_reported, "benches/REPORT.md has no row with {cells:?}");
        count += 1;
    }
    assert!(count >= 2, "{count} rows");
}
