//! Rust items that pass through, and the `//!` lines.

use super::bounds;
use super::fragment;
use super::groups::Tokens;
use super::item_text::format;
use super::lex::Lexer;
use super::names::duplicate;
use super::reader::Reader;
use super::split::Statement;
use crate::{Code, Diagnostic, Item, Span};
use std::collections::HashSet;

const UNSTABLE: &str = "this item uses syntax that is not stable Rust";

impl Reader {
    /// Reads a Rust item.
    pub(super) fn item(&mut self, statement: &Statement) {
        let (item, offset) = match fragment::item(statement, documented(statement.tokens, statement.start)) {
            Ok(item) => item,
            Err(error) => {
                self.report(error);
                self.give_up(statement);
                return;
            }
        };
        if !passes_through(&item) {
            let message = match item {
                syn::Item::Verbatim(_) => UNSTABLE,
                _ => {
                    "the only Rust items allowed are `use`, `const`, `struct`, `enum`, `impl`, `fn`, `type` and `extern crate`"
                }
            };
            self.report(Diagnostic::new(Code::Syntax, statement.body().span(), message));
            self.give_up(statement);
            return;
        }
        self.no_agreement(statement.attributes());
        let item = match item {
            syn::Item::Use(used) => match self.imports.without_known(used) {
                Some(rest) => syn::Item::Use(rest),
                None => return,
            },
            item => item,
        };
        if self.take_item(item, Some(offset), statement.span).is_none() {
            self.give_up(statement);
        }
    }

    /// Takes an item into the program. Its places count from `offset`; without one they mean nothing. `None` when it is none.
    pub(super) fn take_item(&mut self, item: syn::Item, offset: Option<u32>, span: Span) -> Option<()> {
        if let Some((ident, is_value)) = declared(&item) {
            let name = ident.to_string();
            let place = offset.and_then(|offset| fragment::placed(ident.span(), offset)).unwrap_or(span);
            if let Some(first) = self.item_names.insert(item_key(&name, is_value), place) {
                self.report(duplicate(&name, place, first));
            }
        }
        match &item {
            syn::Item::Const(constant) => self.constants.declare(constant),
            syn::Item::Type(alias) => self.constants.declare_alias(alias),
            syn::Item::Use(import) => self.constants.declare_imports(import),
            _ => {}
        }
        let Some(text) = format(&item) else {
            self.report(Diagnostic::new(Code::Syntax, span, UNSTABLE));
            return None;
        };
        // The formatter adds braces, so that its text may exceed what the source does not.
        let admitted = Tokens::of_rust(&text).map_or(Ok(()), |tokens| {
            let all = 0..tokens.list.len();
            bounds::sized(&tokens, all.clone(), span)?;
            bounds::fragment(&tokens, all, span).map_err(|error| Diagnostic { span, ..error })
        });
        if self.checked(admitted).is_some() {
            self.program.items.push(Item { text, span });
        }
        Some(())
    }
}

/// What an item's name is remembered by: Rust keeps types and values apart; a function `f` and a type `f` do not meet.
pub(super) fn item_key(name: &str, is_value: bool) -> String {
    if is_value { format!("{name}()") } else { name.to_string() }
}

/// What has been imported. Several files of a program may need the same, and generated code has all of it in one place.
#[derive(Default)]
pub(super) struct Imports {
    paths: HashSet<String>,
    /// The imported names, without those that may be modules of a crate's root, such as `std::fmt`.
    names: HashSet<String>,
}

impl Imports {
    /// Returns whether an item with this name would conflict with an import.
    pub(super) fn declares(&self, name: &str) -> bool {
        self.names.contains(name)
    }

    /// The import without what has been imported before; none when nothing is left.
    fn without_known(&mut self, used: syn::ItemUse) -> Option<syn::ItemUse> {
        let root = if used.leading_colon.is_some() { "::" } else { "" };
        let tree = self.rest(used.tree, root.to_string())?;
        Some(syn::ItemUse { tree, ..used })
    }

    /// Recursion is bounded by the limit on fragments.
    fn rest(&mut self, tree: syn::UseTree, before: String) -> Option<syn::UseTree> {
        match tree {
            syn::UseTree::Path(path) => {
                let before = format!("{before}{}::", path.ident);
                let rest = self.rest(*path.tree, before)?;
                Some(syn::UseTree::Path(syn::UsePath { tree: Box::new(rest), ..path }))
            }
            syn::UseTree::Group(group) => {
                let all = group.items.len();
                let rest = group.items.into_iter().filter_map(|tree| self.rest(tree, before.clone()));
                let mut rest: Vec<syn::UseTree> = rest.collect();
                if rest.len() == 1 && all > 1 {
                    return rest.pop();
                }
                let items = rest.into_iter().collect::<syn::punctuated::Punctuated<_, _>>();
                (all == 0 || !items.is_empty()).then_some(syn::UseTree::Group(syn::UseGroup { items, ..group }))
            }
            syn::UseTree::Name(name) => {
                let word = name.ident.to_string();
                if before.matches("::").count() > 1 || word.starts_with(char::is_uppercase) {
                    self.names.insert(word);
                }
                self.paths.insert(format!("{before}{}", name.ident)).then_some(syn::UseTree::Name(name))
            }
            syn::UseTree::Rename(name) => {
                self.names.insert(name.rename.to_string());
                let renamed = format!("{before}{} as {}", name.ident, name.rename);
                // Any number of traits may be imported without a name.
                (self.paths.insert(renamed) || name.rename == "_").then_some(syn::UseTree::Rename(name))
            }
            syn::UseTree::Glob(glob) => self.paths.insert(format!("{before}*")).then_some(syn::UseTree::Glob(glob)),
        }
    }
}

pub(super) fn passes_through(item: &syn::Item) -> bool {
    use syn::Item::{Const, Enum, ExternCrate, Fn, Impl, Struct, Type, Use};
    matches!(item, Const(_) | Enum(_) | ExternCrate(_) | Fn(_) | Impl(_) | Struct(_) | Type(_) | Use(_))
}

/// The name that an item declares, and whether it is a value.
pub(super) fn declared(item: &syn::Item) -> Option<(&syn::Ident, bool)> {
    match item {
        syn::Item::Const(item) if item.ident != "_" => Some((&item.ident, true)),
        syn::Item::Fn(item) => Some((&item.sig.ident, true)),
        syn::Item::Enum(item) => Some((&item.ident, false)),
        syn::Item::Struct(item) => Some((&item.ident, false)),
        syn::Item::Type(item) => Some((&item.ident, false)),
        syn::Item::ExternCrate(item) => Some((&item.ident, false)),
        _ => None,
    }
}
/// The lines of a `//!` or `/*! */` comment, without the marker.
pub(super) fn doc_lines(comment: &str) -> Vec<String> {
    let text = match comment.strip_prefix("/*!") {
        Some(block) => block.strip_suffix("*/").unwrap_or(block),
        None => comment.strip_prefix("//!").unwrap_or(comment),
    };
    // What cannot stand in a comment line becomes a space.
    let line = |line: &str| {
        let line: String = line.chars().map(|c| if c.is_control() && c != '\t' { ' ' } else { c }).collect();
        line.strip_prefix(' ').unwrap_or(&line).trim_end().to_string()
    };
    text.split('\n').map(line).collect()
}

/// Where the documentation before the token at `at` begins, or that token.
pub(super) fn documented(tokens: &Tokens, at: usize) -> usize {
    let start = tokens.list[at].start as usize;
    let gap = at.checked_sub(1).map_or(0, |before| tokens.list[before].end as usize);
    let mut comments = Lexer::new(&tokens.text[gap..start]);
    let outer = |text: &str| {
        (text.starts_with("///") && !text.starts_with("////"))
            || (text.starts_with("/**") && !text.starts_with("/***") && text.len() > "/**/".len())
    };
    let first = comments.find(|comment| outer(&tokens.text[gap + comment.span.start as usize..start]));
    first.map_or(start, |first| gap + first.span.start as usize)
}
