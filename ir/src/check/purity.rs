//! Closures and items are functions of their arguments: no clock, no randomness, no outside world, no hidden state.

use super::vocabulary::Vocabulary;
use crate::{Code, Diagnostic, Program, Span};
use proc_macro2::{Ident, Spacing, TokenStream, TokenTree};

/// Words that reach outside, with what to use instead.
const OUTSIDE: &[(&str, &str)] = &[
    ("Instant", "for time, use a timer: `loc.interval(20ms)`"),
    ("SystemTime", "for time, use a timer: `loc.interval(20ms)`"),
    ("thread_rng", "pass random values in as part of the element"),
    ("RandomState", "pass random values in as part of the element"),
    ("static", "keep state in `scan` or `fold`"),
    ("thread_local", "keep state in `scan` or `fold`"),
    ("Cell", "keep state in `scan` or `fold`"),
    ("RefCell", "keep state in `scan` or `fold`"),
    ("Mutex", "keep state in `scan` or `fold`"),
    ("unsafe", "remove it"),
    ("process", "use `self_id()` for the member's ID"),
    ("thread", "remove it"),
    ("env", "use a `const` item"),
    ("fs", "use `persist_to` for durable state"),
    ("net", "use `send`, `broadcast` or `demux` for messages"),
];

/// Macros that print.
const PRINTING: [&str; 5] = ["println", "eprintln", "print", "eprint", "dbg"];
/// Macros whose value the build decides.
const OF_THE_BUILD: [&str; 10] =
    ["cfg", "env", "option_env", "file", "line", "column", "module_path", "include", "include_str", "include_bytes"];
/// Macros that compute a value, or say that there is none.
const MACROS: [&str; 18] = [
    "vec",
    "matches",
    "format",
    "format_args",
    "assert",
    "assert_eq",
    "assert_ne",
    "debug_assert",
    "debug_assert_eq",
    "debug_assert_ne",
    "panic",
    "todo",
    "unimplemented",
    "unreachable",
    "write",
    "writeln",
    "concat",
    "stringify",
];

/// An error for each word in closures and items that reaches outside.
pub(super) fn check(program: &Program, vocabulary: &Vocabulary) -> Vec<Diagnostic> {
    let is_own = |word: &str| vocabulary.declares(word);
    let mut diagnostics = Vec::new();
    let items = program.items.iter().map(|item| (item.text.as_str(), item.span));
    let closures = program.operators.iter().flat_map(|operator| operator.op.closures());
    for (text, span) in items.chain(closures.map(|closure| (closure.text(), closure.span()))) {
        // Nearly all texts have none of the words: only the others are worth reading.
        let mut all = text.split(|c: char| !c.is_alphanumeric() && c != '_');
        if all.any(|word| OUTSIDE.iter().any(|(outside, _)| *outside == word)) {
            let found = words(text).into_iter().filter(|(word, _)| !is_own(word));
            diagnostics.extend(found.map(|found| error(found, span)));
        }
        if may_use_other_macro(text) {
            // The macros of other crates are trusted to be pure, as their functions are.
            let is_foreign = |(name, root): &(String, String)| {
                vocabulary.imported.contains(root)
                    && (name != root || !(PRINTING.contains(&name.as_str()) || OF_THE_BUILD.contains(&name.as_str())))
            };
            let found = macros(text).into_iter().filter(|found| !is_foreign(found));
            diagnostics.extend(found.filter_map(|(name, _)| macro_diagnostic(program, vocabulary, &name, span)));
        }
    }
    diagnostics
}

fn error((word, suggestion): (&str, &str), span: Span) -> Diagnostic {
    Diagnostic::new(Code::Impure, span, format!("`{word}` makes this code depend on more than its arguments"))
        .label("closures may run repeatedly and on several machines, and must give the same result")
        .help(suggestion)
}

/// Warns about a macro that prints or depends on the build, and reports an undeclared one as an error.
fn macro_diagnostic(program: &Program, vocabulary: &Vocabulary, name: &str, span: Span) -> Option<Diagnostic> {
    let is_own = || program.items.iter().any(|item| item.text.contains(&format!("macro_rules! {name}")));
    let doubtful = |what: &str, label: &str, help: &str| {
        let warning = Diagnostic::new(Code::DoubtfulMacro, span, format!("`{name}!` {what}"));
        (!is_own()).then(|| warning.label(label).help(help))
    };
    if PRINTING.contains(&name) {
        let label = "closures may run repeatedly and on several machines";
        return doubtful("has side effects", label, "to print elements, use `x.inspect(|element| ..)`");
    }
    if OF_THE_BUILD.contains(&name) {
        return doubtful("depends on the build", "two builds of this program may differ", "use a `const` item");
    }
    if vocabulary.is_open || MACROS.contains(&name) || is_own() {
        return None;
    }
    let missing = Diagnostic::new(Code::UnknownValue, span, format!("unknown macro `{name}`"));
    Some(missing.label("not declared").help("the available macros are `vec!`, `matches!` and `format!`"))
}

/// Returns whether a text may use a macro that is not in [`MACROS`]. This is much quicker than reading its tokens.
fn may_use_other_macro(text: &str) -> bool {
    text.match_indices('!').any(|(at, _)| {
        let name = text[..at].trim_end().rsplit(|c: char| c.is_ascii() && !c.is_alphanumeric() && c != '_').next();
        text[at + 1..].trim_start().starts_with(['(', '[', '{']) && name.is_some_and(|name| !MACROS.contains(&name))
    })
}

/// Returns the macros that a text uses, once each: the name, and the first segment of its path.
fn macros(text: &str) -> Vec<(String, String)> {
    let Ok(tokens) = text.parse::<TokenStream>() else { return Vec::new() };
    let (mut found, mut streams) = (Vec::new(), vec![tokens]);
    while let Some(stream) = streams.pop() {
        let trees: Vec<TokenTree> = stream.into_iter().collect();
        for (position, tree) in trees.iter().enumerate() {
            match (tree, trees.get(position + 1), trees.get(position + 2)) {
                (TokenTree::Group(group), ..) => streams.push(group.stream()),
                (TokenTree::Ident(name), Some(TokenTree::Punct(mark)), Some(TokenTree::Group(_)))
                    if mark.as_char() == '!' && mark.spacing() == Spacing::Alone =>
                {
                    found.push((name.to_string(), path_root(&trees[..position]).unwrap_or(name).to_string()));
                }
                _ => {}
            }
        }
    }
    // `return !(..)` and the like call nothing.
    found.retain(|(name, _)| syn::parse_str::<syn::Ident>(name).is_ok());
    found.sort_unstable();
    found.dedup();
    found
}

/// Returns the first segment of the path prefix, such as `a::b::`, with which `trees` end.
fn path_root(mut trees: &[TokenTree]) -> Option<&Ident> {
    let mut root = None;
    while let [before @ .., TokenTree::Ident(segment), TokenTree::Punct(first), TokenTree::Punct(second)] = trees
        && [first, second].iter().all(|punct| punct.as_char() == ':')
    {
        (root, trees) = (Some(segment), before);
    }
    root
}

/// The first use of each word: as a path that goes on, a path's end, or a keyword; a field or variable is another thing.
fn words(text: &str) -> Vec<(&'static str, &'static str)> {
    let Ok(tokens) = text.parse::<TokenStream>() else { return Vec::new() };
    let mut found = Vec::new();
    let mut streams = vec![tokens];
    while let Some(stream) = streams.pop() {
        let trees: Vec<TokenTree> = stream.into_iter().collect();
        for (position, tree) in trees.iter().enumerate() {
            match tree {
                TokenTree::Group(group) => streams.push(group.stream()),
                TokenTree::Ident(word) => {
                    let known = OUTSIDE.iter().find(|(outside, _)| word == outside);
                    found.extend(known.filter(|(word, _)| reaches(word, &trees, position)));
                }
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
    }
    found.sort_unstable();
    found.dedup();
    found
}

/// Whether the word at `position` is meant: module names only inside a path, `'static` and fields never.
fn reaches(word: &str, trees: &[TokenTree], position: usize) -> bool {
    let punct = |at: Option<usize>, sign: char| {
        at.and_then(|at| trees.get(at))
            .is_some_and(|tree| matches!(tree, TokenTree::Punct(punct) if punct.as_char() == sign))
    };
    let before = position.checked_sub(1);
    if punct(before, '.') || punct(before, '\'') {
        return false;
    }
    match word {
        "env" | "fs" | "net" | "process" | "thread" => punct(before, ':') && punct(position.checked_sub(2), ':'),
        _ => true,
    }
}
