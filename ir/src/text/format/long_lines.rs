//! Line breaks for generated text, which has no author whose breaks could be kept.

use super::super::lex::Delimiter;
use super::super::spacing::Kind;
use super::leaf::Leaves;
use super::{WIDTH_CHARS, block, breaks, chain, write};
use std::ops::Range;

/// The depth of nested groups up to which lines are broken.
const DEPTH_MAX: usize = 8;
/// Breaking a narrower group would hardly shorten its line.
const GROUP_CHARS_MIN: usize = 24;

/// Formats the canonical text of a program for reading: long closures get a line for each statement or match arm.
///
/// Only white space changes. Hashes and stored plans use the canonical text, in which each closure takes one line.
pub fn wrap_long_lines(canonical: &str) -> String {
    let mut text = canonical.to_string();
    if text.lines().all(|line| line.chars().count() <= WIDTH_CHARS) {
        return text;
    }
    for _ in 0..DEPTH_MAX {
        let Ok(formatted) = super::laid_out(&text) else { break };
        let leaves = Leaves::of(&formatted);
        let mut breaks = breaks::of(&leaves);
        let starts: Vec<usize> = (0..=breaks.len()).filter(|at| *at == 0 || breaks.get(*at) != Some(&0)).collect();
        for line in starts.windows(2) {
            let before = &formatted[..leaves.leaves[line[0]].start];
            let indent = before.len() - before.trim_end_matches(' ').len();
            break_line(&leaves, line[0]..line[1], indent, &mut breaks);
        }
        let wrapped = write::lines(&leaves, &breaks);
        if wrapped == text || leaves.first_difference(&Leaves::of(&wrapped)).is_some() {
            break;
        }
        text = wrapped;
    }
    text
}

/// Opens one group of a line that is too long, or all branches of its `if`.
fn break_line(text: &Leaves, line: Range<usize>, indent: usize, breaks: &mut [usize]) {
    let is = |at: usize, word: &str| text.leaves.get(at).is_some_and(|leaf| leaf.piece.text == word);
    let fits = |end: usize| indent + write::width(text, line.start, end) <= WIDTH_CHARS;
    let (groups, is_long) = (outer_groups(text, line.clone()), !fits(line.end));
    let is_branch = |(open, close): &&(usize, usize)| {
        is(*open, "{") && (is(close + 1, "else") || (*open > 0 && is(open - 1, "else")))
    };
    let branches: Vec<_> = groups.iter().filter(is_branch).collect();
    if !branches.is_empty() && (is_long || is(line.end - 1, "{")) {
        return branches.iter().for_each(|(open, _)| block::open(text, *open, indent, breaks));
    }
    let width = |(open, close): &(usize, usize)| text.leaves[*close].start - text.leaves[*open].end;
    let widest = groups.iter().copied().max_by_key(width).filter(|group| is_long && width(group) >= GROUP_CHARS_MIN);
    let Some((open, close)) = widest else { return };
    if text.leaves[open].piece.kind == Kind::Open(Delimiter::Brace) {
        block::open(text, open, indent, breaks);
    } else if let Some(brace) = block::last_of(text, open + 1, close).filter(|brace| fits(brace + 1)) {
        block::open(text, brace, indent, breaks);
    } else {
        let commas = chain::separators(text, open, close).into_iter().filter(|at| *at < close);
        commas.chain([open, close - 1]).for_each(|at| breaks[at + 1] = 1);
    }
}

/// Returns the delimiters of the outermost groups that begin and end in `line`, except for empty ones and attributes.
fn outer_groups(text: &Leaves, line: Range<usize>) -> Vec<(usize, usize)> {
    let (mut groups, mut at) = (Vec::new(), line.start);
    while at < line.end {
        if let Some(close) = text.leaves[at].partner.filter(|close| (at + 2..line.end).contains(close)) {
            groups.extend((text.leaves[close].piece.kind != Kind::AttributeEnd).then_some((at, close)));
            at = close;
        }
        at += 1;
    }
    groups
}
