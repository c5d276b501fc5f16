//! Edits that replace a counter by `UniqueIds`.
//!
//! A counter is a field of type `u64` that one statement increments, and that is read only directly before it or later in its block. The
//! checks of a program do not see all errors in Rust, so every mention of the field must have one of these forms.

use super::Restatement;
use crate::report::edits::Edit;
use std::ops::Range;
use suki_ir::unique_ids::TYPE;
use suki_ir::{SourceFile, Sources};

const INCREMENT: &str = " += 1;";

/// Lists the edits for the counters in the first file.
pub(super) fn all(sources: &Sources) -> Vec<Restatement> {
    let file = sources.files().first().filter(|file| !file.text.contains(&format!("struct {TYPE}")));
    let increments =
        file.into_iter().flat_map(|file| file.text.match_indices(INCREMENT).map(move |(end, _)| (file, end)));
    increments.filter_map(|(file, end)| replace(file, end)).collect()
}

fn is_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// Lists the places at which `text` has `pattern`, other than within a longer name.
fn find(text: &str, pattern: &str) -> Vec<Range<usize>> {
    let all = text.match_indices(pattern).map(|(start, _)| start..start + pattern.len());
    let continues = |at: &Range<usize>| {
        pattern.starts_with(is_word) && text[..at.start].ends_with(is_word) || text[at.end..].starts_with(is_word)
    };
    all.filter(|at| !continues(at)).collect()
}

/// Returns the end of the block in which `start` lies.
fn end_of_block(text: &str, start: usize) -> usize {
    let mut depth = 0;
    let closes = |letter: char| {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        depth < 0
    };
    text[start..].find(closes).map_or(text.len(), |end| start + end)
}

/// Returns the word before the braces that enclose `position`, and their contents.
fn enclosing(text: &str, position: usize) -> (&str, &str) {
    let mut depth = 0;
    let opens = |letter: char| {
        depth += i32::from(letter == '}') - i32::from(letter == '{');
        depth < 0
    };
    let start = text[..position].rfind(opens).unwrap_or(0);
    let name = text[..start].trim_end().rsplit(|letter| !is_word(letter)).next().unwrap_or("");
    (name, &text[start..end_of_block(text, position)])
}

/// Returns whether the number at `place` is assigned, compared or computed with. An ID is only copied.
fn is_operand(text: &str, place: &Range<usize>) -> bool {
    let (before, after) = (text[..place.start].trim_end(), text[place.end..].trim_start());
    after.starts_with(['+', '-', '*', '/', '%', '<', '>', '=', '!'])
        || before.ends_with(['+', '-', '*', '/', '%', '<'])
        || ["==", "!=", "<=", ">=", " >"].iter().any(|operator| before.ends_with(operator))
}

/// Returns the edits for the counter whose place ends at `end`, where it is incremented.
fn replace(file: &SourceFile, end: usize) -> Option<Restatement> {
    let text = file.text.as_str();
    let start = text[..end].trim_end_matches(|letter| is_word(letter) || letter == '.').len();
    let (place, after) = (&text[start..end], end + INCREMENT.len());
    let (_, field) = place.rsplit_once('.')?;
    // Messages may have a field with the same name, but the state has tables too.
    let mut declarations = find(text, &format!("{field}: u64"));
    let count = declarations.len();
    declarations.retain(|at| count == 1 || enclosing(text, at.start).1.contains("Map<"));
    let [declaration] = &declarations[..] else { return None };
    let is_of_state =
        |at: &Range<usize>| [enclosing(text, declaration.start).0, "Self"].contains(&enclosing(text, at.start).0);
    let edit = |bytes: Range<usize>, new: String| Edit { file: file.name.clone(), bytes, text: new };
    let mut edits = vec![edit(declaration.clone(), format!("{field}: {TYPE}"))];
    let initial = ["0", "1"].iter().flat_map(|number| find(text, &format!("{field}: {number}")));
    edits.extend(initial.filter(is_of_state).map(|bytes| edit(bytes, format!("{field}: {TYPE}::new()"))));
    if find(text, &format!("{field}:")).into_iter().filter(is_of_state).count() != edits.len() {
        return None;
    }

    let (reads, read) = (find(text, place), format!("= {place};"));
    let later = Vec::from_iter(reads.iter().filter(|at| (after..end_of_block(text, after)).contains(&at.start)));
    let is_copy_type = text[..declaration.start].rsplit_once("struct ").is_some_and(|(before, _)| {
        before.rsplit(['}', ';']).next().is_some_and(|attributes| !find(attributes, "Copy").is_empty())
    });
    if is_copy_type || later.iter().any(|at| is_operand(text, at)) {
        return None;
    }
    let (before, next) = (text[..start].trim_end(), text[after..].trim_start());
    let is_copied_next = next.starts_with("let ") && next.split_inclusive(';').next()?.ends_with(&read);
    match later[..] {
        [] if before.ends_with(&read) => edits.push(edit(before.len() - 1..after, ".next();".into())),
        [] => return None,
        [copy] if is_copied_next => {
            edits.push(edit(start..copy.end, format!("{}.next()", &text[text.len() - next.len()..copy.end])));
        }
        _ => {
            let id = ["id", "new_id"]
                .into_iter()
                .find(|name| find(&text[after..end_of_block(text, after)], name).is_empty())?;
            edits.push(edit(start..after, format!("let {id} = {place}.next();")));
            edits.extend(later.iter().map(|bytes| edit((*bytes).clone(), id.into())));
        }
    }
    let words = format!("the values of `{field}` need only be unique, not consecutive or ascending");
    let is_complete = find(text, &format!(".{field}")).len() == 1 + later.len().max(1);
    is_complete.then(|| Restatement { edits, how: format!("`{TYPE}`"), words })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::edits::edited_lines;

    /// Returns the changed lines of a function with this `body`, joined by spaces.
    fn edited(body: &str) -> String {
        let text = format!("struct S {{ last: u64 }}\nfn f(s: &mut S) -> u64 {{ {body} }}");
        let sources = suki_ir::text::read("a.ir", &text, &mut |_: &str| Err(String::new())).sources;
        let edits = Vec::from_iter(all(&sources).into_iter().flat_map(|it| it.edits));
        let lines = Vec::from_iter(edited_lines(&sources, &edits).into_iter().map(|line| line.text)).join(" ");
        lines.replace("struct S { last: UniqueIds } fn f(s: &mut S) -> u64 ", "")
    }

    #[test]
    fn the_increment_and_its_reads_become_one_call() {
        assert_eq!(edited("s.last += 1; g(s.last); s.last"), "{ let id = s.last.next(); g(id); id }");
        assert_eq!(edited("s.last += 1; let n = s.last; n"), "{ let n = s.last.next(); n }");
        assert_eq!(edited("let n = s.last; s.last += 1; n"), "{ let n = s.last.next(); n }");
    }

    #[test]
    fn a_field_of_a_message_may_have_the_name_of_the_counter() {
        let text = "struct M { last: u64 }\nstruct S { last: u64, all: HashMap<u64, M> }\nfn f(s: &mut S) -> M {\ns.last += 1; M { last: s.last }\n}";
        let sources = suki_ir::text::read("a.ir", text, &mut |_: &str| Err(String::new())).sources;
        let lines = Vec::from_iter(edited_lines(&sources, &all(&sources)[0].edits).into_iter().map(|line| line.text));
        assert_eq!(
            lines,
            ["struct S { last: UniqueIds, all: HashMap<u64, M> }", "let id = s.last.next(); M { last: id }"]
        );
    }

    #[test]
    fn a_number_that_is_read_elsewhere_is_no_id() {
        assert_eq!(edited("if c { s.last += 1; g(s.last); } s.last"), "");
        assert_eq!(edited("s.last += 1; 0"), "");
        assert_eq!(edited("s.last += 1; g(s.last); s.last += 1; s.last"), "");
        assert_eq!(edited("s.last += 1; if s.last <= 100 { 1 } else { 0 }"), "");
    }
}
