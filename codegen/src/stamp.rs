//! Separates generated code from the data that changes with nearly every edit of a program.
//!
//! A comment shifts line numbers, which generated code quotes in snapshots and in the messages of guards. A doc comment also changes the
//! plan hash. An expression changes the semantic hashes of all streams that depend on it. If these values are compiled in, every crate is
//! built again. [`Stamp::extract`] moves them to a trailer that is appended to each executable after the build, so an executable remains
//! one self-contained file. `templates/stamp.rs` reads the trailer.
//!
//! A value that is not recognized stays in the code, where it costs a build but cannot become stale.

use crate::workspace::Files;
use proc_macro2::{LineColumn, Span, TokenStream, TokenTree};
use quote::ToTokens;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;
use syn::spanned::Spanned;

const READER: &str = include_str!("../templates/stamp.rs");
const MESSAGES: &str = "messages/src/lib.rs";
/// The files that contain code of the program's author.
const AUTHORED: [&str; 3] = [MESSAGES, "closures/src/lib.rs", "client/src/lib.rs"];
/// The macros that read files or variables at compile time.
const READING_MACROS: [&str; 5] = ["include", "include_str", "include_bytes", "env", "option_env"];

/// The hashes and source positions of a workspace, and a fingerprint of the remaining code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamp {
    /// The text to append to each executable: the values separated by NUL; their length, their checksum and the plan hash, as 16
    /// hexadecimal digits each; and a marker. The runtime identifies an executable by its build ID and its last 4 KiB, which therefore
    /// have to depend on all values.
    pub trailer: String,
    /// A hash of all manifests, and of all tokens with their positions. Workspaces with equal fingerprints compile to
    /// equivalent executables, which includes the locations of panics.
    pub fingerprint: u64,
}

impl Stamp {
    /// Rewrites the generated crates in `files` to read hashes and source positions from the trailer, and splits the author's code
    /// into one file for each item. `files` must not contain the embedded crates, such as the runtime.
    ///
    /// Returns `None` and changes nothing if the build has inputs outside `files`: other crates, included files or variables.
    pub fn extract(files: &mut Files) -> Option<Self> {
        let sources = files.iter().filter(|(path, _)| path.ends_with(".rs"));
        // The first value has the hashes of the channels.
        let mut values = vec![String::new()];
        let mut hash = None;
        let mut rewritten = Files::new();
        for (path, text) in sources {
            let (tokens, docs) = lex(text)?;
            let mut edits: Vec<Edit> = docs.into_iter().map(|doc| without_doc(text, doc, path == MESSAGES)).collect();
            if !AUTHORED.contains(&path.as_str()) {
                for at in 0..tokens.len() {
                    move_values(&tokens[at..], &mut values, &mut edits);
                }
            } else if (0..tokens.len()).any(|at| reads_outside(&tokens[at..])) {
                return None;
            } else if path == MESSAGES {
                hash = (0..tokens.len()).find_map(|at| move_hashes(&tokens[at..], &mut values[0], &mut edits));
                edits.push((text.len()..text.len(), READER.into()));
            }
            edits.sort_by_key(|(range, _)| std::cmp::Reverse(range.start));
            let mut text = text.clone();
            edits.into_iter().for_each(|(range, new)| text.replace_range(range, &new));
            rewritten.insert(path.clone(), text);
        }
        let values = values.join("\0");
        let checksum = suki_ir::hash_text(suki_ir::HASH_START, &values);
        let trailer = format!("{values}{:016x}{checksum:016x}{:016x}suki-stamp", values.len(), hash?);
        files.extend(rewritten);
        ["messages", "closures"].into_iter().for_each(|name| split_items(files, name));
        Some(Stamp { trailer, fingerprint: fingerprint(files) })
    }
}

/// Moves each function, type and `impl` block of a crate to a file of its own.
///
/// Incremental compilation treats an item as changed if its line number changes. In a single file, one added line would invalidate all
/// items below it, and all code in other crates that inlines them.
fn split_items(files: &mut Files, krate: &str) {
    let path = format!("{krate}/src/lib.rs");
    let Some(text) = files.get(&path).cloned() else { return };
    let (mut root, mut start, mut counts) = (String::new(), 0, BTreeMap::new());
    for item in syn::parse_file(&text).map_or(Vec::new(), |file| file.items) {
        let end = item.span().byte_range().end;
        let code = &text[std::mem::replace(&mut start, end)..end];
        let name = match &item {
            syn::Item::Fn(item) => item.sig.ident.to_string(),
            syn::Item::Struct(syn::ItemStruct { ident, .. }) | syn::Item::Enum(syn::ItemEnum { ident, .. }) => {
                ident.to_string()
            }
            syn::Item::Impl(item) => format!("impl_{}", item.self_ty.to_token_stream()),
            _ => String::new(),
        };
        // The first item follows the attributes of the crate, which must stay in its root.
        if name.is_empty() || root.is_empty() {
            root.push_str(code);
            continue;
        }
        let name: String = name.chars().filter(|c| c.is_ascii_alphanumeric() || *c == '_').take(100).collect();
        let number = counts.entry(name.clone()).and_modify(|count| *count += 1).or_insert(1);
        let file = format!("items/{name}.{number}.rs");
        root.push_str(&format!("\n::core::include!({file:?});"));
        files.insert(format!("{krate}/src/{file}"), format!("{}\n", code.trim_start()));
    }
    files.insert(path, root + &text[start..]);
}

/// Hashes the files that cargo reads: the workspace manifest and everything inside a crate.
fn fingerprint(files: &Files) -> u64 {
    let is_compiled = |path: &str| match path.split_once('/') {
        Some((directory, _)) => files.contains_key(&format!("{directory}/Cargo.toml")),
        None => path == "Cargo.toml",
    };
    let mut hasher = DefaultHasher::new();
    for (path, text) in files.iter().filter(|(path, _)| is_compiled(path)) {
        path.hash(&mut hasher);
        match path.ends_with(".rs").then(|| lex(text)).flatten() {
            Some((tokens, _)) => tokens.iter().for_each(|token| (token.text, token.start).hash(&mut hasher)),
            None => text.hash(&mut hasher),
        }
    }
    hasher.finish()
}

/// A byte range and its replacement.
type Edit = (Range<usize>, String);

/// Turns a doc comment into a plain one. The author's doc comments are removed instead, since they would shift the lines below.
fn without_doc(text: &str, doc: Range<usize>, removes: bool) -> Edit {
    let blanks = text[doc.end..].len() - text[doc.end..].trim_start().len();
    if removes { (doc.start..doc.end + blanks, String::new()) } else { (doc.start + 2..doc.start + 3, " ".into()) }
}

/// Returns whether the tokens begin with a reference to something outside the workspace.
fn reads_outside(tokens: &[Token]) -> bool {
    let [first, second, ..] = tokens else { return false };
    match (first.text, second.text) {
        (name, "!" | "as") => READING_MACROS.contains(&name),
        pair => matches!(pair, ("extern", "crate") | ("[", "path")),
    }
}

/// If the tokens begin with the definition of `PLAN`, renames it, moves the hashes of its channels to `channels`, and returns its own hash.
fn move_hashes(tokens: &[Token], channels: &mut String, edits: &mut Vec<Edit>) -> Option<u64> {
    let definition = after(tokens, &["pub", "static", "PLAN"])?;
    let fields = group(&definition[definition.iter().position(|token| token.text == "{")?..])?;
    let literal = field(fields, "hash")?;
    let hash = literal.text.parse().ok()?;
    edits.push((tokens[0].range.start..tokens[2].range.end, "static UNSTAMPED_PLAN".into()));
    edits.push((literal.range.clone(), "0".into()));
    for token in fields {
        if let Some(number) = token.text.strip_suffix("u64").filter(|number| number.parse::<u64>().is_ok()) {
            channels.extend([number, " "]);
            edits.push((token.range.clone(), "0".into()));
        }
    }
    Some(hash)
}

/// If the tokens begin with an expression that contains source positions or semantic hashes, moves these to `values`.
fn move_values(tokens: &[Token], values: &mut Vec<String>, edits: &mut Vec<Edit>) -> Option<()> {
    let string = |literal: &Token| syn::parse_str::<syn::LitStr>(literal.text).ok().map(|literal| literal.value());
    let (start, index) = (tokens[0].range.start, values.len());
    match tokens[0].text {
        "Guard" => {
            let literal = after(tokens, &["Guard", ":", ":", "new", "("])?.first()?;
            values.push(string(literal)?);
            edits.push((literal.range.clone(), format!("::messages::suki_stamp::text({index})")));
        }
        "&" => {
            let fields = group(after(tokens, &["&", "suki_runtime", ":", ":", "keep", ":", ":", "Stream"])?)?;
            let (place, meaning, end) = (field(fields, "place")?, field(fields, "meaning")?, fields.first()?.range.end);
            values.extend([string(place)?, meaning.text.parse::<u64>().ok()?.to_string()]);
            edits.push((start..start, format!("::messages::suki_stamp::stream({index}, ")));
            edits.extend([
                (place.range.clone(), "\"\"".into()),
                (meaning.range.clone(), "0".into()),
                (end..end, ")".into()),
            ]);
        }
        _ => {}
    }
    Some(())
}

/// A token or a delimiter.
pub(crate) struct Token<'a> {
    pub text: &'a str,
    /// The bytes of the token; for an opening delimiter, those of its whole group.
    pub range: Range<usize>,
    start: LineColumn,
}

/// Returns the tokens that follow `prefix`, if they begin with it.
fn after<'t, 'a>(tokens: &'t [Token<'a>], prefix: &[&str]) -> Option<&'t [Token<'a>]> {
    let (head, rest) = tokens.split_at_checked(prefix.len())?;
    head.iter().zip(prefix).all(|(token, text)| token.text == *text).then_some(rest)
}

/// Returns the tokens of the group that opens at the first token.
fn group<'t, 'a>(tokens: &'t [Token<'a>]) -> Option<&'t [Token<'a>]> {
    let end = tokens.first()?.range.end;
    Some(&tokens[..tokens.partition_point(|token| token.range.start < end)])
}

/// Returns the first token of the value of the next field called `name`.
fn field<'t, 'a>(tokens: &'t [Token<'a>], name: &str) -> Option<&'t Token<'a>> {
    (0..tokens.len()).find_map(|at| after(&tokens[at..], &[name, ":"])?.first())
}

/// Returns the tokens of a file, and the ranges of its doc comments.
pub(crate) fn lex(text: &str) -> Option<(Vec<Token<'_>>, Vec<Range<usize>>)> {
    fn flatten<'a>(stream: TokenStream, text: &'a str, tokens: &mut Vec<Token<'a>>, docs: &mut Vec<Range<usize>>) {
        let token = |span: Span, range| Token { text: &text[span.byte_range()], range, start: span.start() };
        for tree in stream {
            let range = tree.span().byte_range();
            let is_doc = ["//", "/*"].iter().any(|start| text[range.clone()].starts_with(start));
            match tree {
                // The lexer expands a doc comment to an attribute, whose tokens all have the span of the comment.
                TokenTree::Group(_) if is_doc => docs.push(range),
                _ if is_doc => {}
                TokenTree::Group(group) => {
                    tokens.push(token(group.span_open(), range));
                    flatten(group.stream(), text, tokens, docs);
                    tokens.push(token(group.span_close(), group.span_close().byte_range()));
                }
                _ => tokens.push(token(tree.span(), range)),
            }
        }
    }
    let (mut tokens, mut docs) = (Vec::new(), Vec::new());
    flatten(text.parse().ok()?, text, &mut tokens, &mut docs);
    Some((tokens, docs))
}

/// Hashes Rust code without its comments, its `doc` attributes and its layout.
pub(crate) fn hash_tokens(text: &str, hasher: &mut impl Hasher) {
    let Some((tokens, _)) = lex(text) else { return text.hash(hasher) };
    let mut rest = tokens.as_slice();
    while let [first, others @ ..] = rest {
        let doc = (first.text == "#").then(|| after(others, &["[", "doc", "="]).and(group(others))).flatten();
        if doc.is_none() {
            first.text.hash(hasher);
        }
        rest = &others[doc.map_or(0, <[Token]>::len)..];
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Options, Source, Types};

    const PLAN: &str = include_str!("../../tests/golden/voting.plan.ir");

    fn with_item(item: &str) -> String {
        PLAN.replacen("struct ", &format!("{item}\nstruct "), 1)
    }

    /// Returns the generated crates of a plan, and its hash.
    fn files(text: &str) -> (Files, String) {
        let program = suki_ir::parse(text).0;
        let types = Types::inferred(&program).expect("the plan needs no type probe");
        let options = Options { source: Source { name: "voting.plan.ir", text }, library: false };
        let mut files = crate::served(&program, &types, &options);
        files.retain(|path, _| !path.starts_with("runtime/") && !path.starts_with("suki-gateway/"));
        (files, crate::manifest(&program, &types, &options).hash)
    }

    /// Returns the stamp and the hash of the plan of `voting` with an additional item.
    fn stamp(item: &str) -> (Option<Stamp>, String) {
        let (mut files, hash) = files(&with_item(item));
        (Stamp::extract(&mut files), hash)
    }

    fn fingerprint(item: &str) -> u64 {
        stamp(item).0.expect("the program is self-contained").fingerprint
    }

    #[test]
    fn comments_change_only_the_trailer() {
        let [(plain, plain_hash), (commented, hash)] = ["fn f() {}", "// One.\n/// Twö.\nfn f() {}"].map(stamp);
        let [plain, commented] = [plain, commented].map(|stamp| stamp.expect("the program is self-contained"));
        assert_eq!(plain.fingerprint, commented.fingerprint);
        assert!(hash != plain_hash && commented.trailer.ends_with(&format!("{hash}suki-stamp")), "{commented:?}");
        let lines = |stamp: &Stamp| -> Vec<u32> {
            let numbers = stamp.trailer.split("voting.plan.ir:").skip(1).map(|rest| rest.split(['\0', ')']).next());
            numbers.filter_map(|number| number?.parse().ok()).collect()
        };
        assert!(
            plain.trailer.contains("` (") && lines(&plain).len() > 2,
            "guards and streams have positions: {plain:?}"
        );
        assert_eq!(lines(&plain).iter().map(|line| line + 2).collect::<Vec<_>>(), lines(&commented));
    }

    #[test]
    fn semantic_hashes_are_not_compiled() {
        let mut files = files(PLAN).0;
        let count = |files: &Files, part: &str| files.values().map(|text| text.matches(part).count()).sum::<usize>();
        let hashes = |files: &Files| (1..10).map(|digit| count(files, &format!("{digit}u64"))).sum::<usize>();
        let streams = count(&files, "meaning: ");
        assert!(streams > 0 && hashes(&files) > 0);
        Stamp::extract(&mut files).expect("the program is self-contained");
        assert_eq!((count(&files, "meaning: 0,"), hashes(&files)), (streams, 0));
    }

    #[test]
    fn comments_do_not_change_the_hash_of_a_type_probe() {
        let hash = |item: &str| {
            let mut hasher = DefaultHasher::new();
            crate::type_probe(&suki_ir::parse(&with_item(item)).0).hash(&mut hasher);
            hasher.finish()
        };
        assert_eq!(hash("fn f() {}"), hash("/// One.\nfn f() {}"));
        assert_ne!(hash("fn f() {}"), hash("/// One.\nfn g() {}"));
    }

    #[test]
    fn changed_code_changes_the_fingerprint() {
        assert_ne!(fingerprint("fn f() -> u8 { 1 }"), fingerprint("fn f() -> u8 { 2 }"));
        // A line of a string may look like a comment.
        assert_ne!(fingerprint("const S: &str = \"\n/// a\n\";"), fingerprint("const S: &str = \"\n/// b\n\";"));
    }

    #[test]
    fn programs_with_inputs_outside_the_workspace_have_no_stamp() {
        for item in ["const S: &str = include_str!(\"/a\");", "const S: &str = env!(\"A\");", "extern crate limits;"] {
            assert_eq!(stamp(item).0, None, "{item}");
        }
    }
}
