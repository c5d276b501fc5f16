//! Edits that replace a counter by `UniqueIds`.
//!
//! [`Reliance`](suki_driver::reliance::Reliance) decides which counters qualify. This module only finds their syntax: a field of type `u64`
//! that one statement increments, and that is read only before or only after it in its block. The checks of a program do not see all
//! errors in Rust, so every mention of the field must have one of these forms.

use super::Restatement;
use crate::report::edits::Edit;
use std::collections::BTreeSet;
use std::ops::Range;
use suki_driver::reliance::Counter;
use suki_ir::unique_ids::TYPE;
use suki_ir::{Program, Sources};
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, Member, Stmt, Token};

/// Returns the edits for `counter`, if all of its mentions can be rewritten.
pub(super) fn replace(program: &Program, sources: &Sources, counter: &Counter) -> Option<Restatement> {
    let closures = program.operators.iter().flat_map(|operator| operator.op.closures()).map(|closure| closure.span());
    let located = program.items.iter().map(|item| item.span).chain(closures).filter_map(|span| sources.locate(span));
    let fragments = BTreeSet::from_iter(located.filter_map(|(file, span)| {
        Some((&file.name, span.start as usize, file.text.get(span.start as usize..span.end as usize)?))
    }));
    let (mut edits, mut declarations, mut increments) = (Vec::new(), 0, 0);
    for (file, start, text) in fragments {
        let mut editor = Editor { counter, text, is_in_impl: false, found: Found::default() };
        match syn::parse_str::<syn::File>(text) {
            Ok(items) => editor.visit_file(&items),
            Err(_) => syn::parse_str::<Expr>(text).iter().for_each(|closure| editor.visit_expr(closure)),
        }
        let found = Some(editor.found).filter(|it| !it.has_other_form && it.mentions.is_empty())?;
        (declarations, increments) = (declarations + found.declarations, increments + found.increments);
        let in_file = |(bytes, text): (Range<usize>, String)| Edit {
            file: file.clone(),
            bytes: start + bytes.start..start + bytes.end,
            text,
        };
        edits.extend(found.edits.into_iter().map(in_file));
    }
    let words = format!("the values of `{}` need only be unique, not consecutive or ascending", counter.field);
    ((declarations, increments) == (1, 1)).then(|| Restatement {
        edits,
        how: format!("`{TYPE}`"),
        words,
        needs: Vec::new(),
    })
}

#[derive(Default)]
struct Found {
    edits: Vec<(Range<usize>, String)>,
    /// The accesses of the field that have no edit yet.
    mentions: Vec<Range<usize>>,
    declarations: usize,
    increments: usize,
    has_other_form: bool,
}

/// A visitor that collects the edits for one item or closure.
struct Editor<'a> {
    counter: &'a Counter,
    text: &'a str,
    /// True within an `impl` of the counter's struct.
    is_in_impl: bool,
    found: Found,
}

fn bytes(node: &impl Spanned) -> Range<usize> {
    node.span().byte_range()
}

impl Editor<'_> {
    fn is_field(&self, member: &Member) -> bool {
        matches!(member, Member::Named(name) if *name == self.counter.field)
    }

    fn is_access(&self, expr: &Expr) -> bool {
        matches!(expr, Expr::Field(access) if self.is_field(&access.member))
    }

    /// Returns whether an assignment has the form `counter = counter + ..`.
    fn is_increment(&self, assignment: &syn::ExprAssign) -> bool {
        self.is_access(&assignment.left)
            && matches!(&*assignment.right, Expr::Binary(sum) if sum.left == assignment.left)
    }

    fn is_owner(&self, path: &syn::Path) -> bool {
        path.is_ident(&self.counter.owner) || self.is_in_impl && path.is_ident("Self")
    }

    /// Rewrites the increment in `block`, if it has exactly one, and the mentions from the position `first` on.
    fn rewrite(&mut self, block: &Block, first: usize) -> Option<()> {
        let increments = block.stmts.iter().filter_map(|statement| match statement {
            Stmt::Expr(Expr::Binary(it), Some(_))
                if matches!(it.op, BinOp::AddAssign(_)) && self.is_access(&it.left) =>
            {
                Some((bytes(statement), &self.text[bytes(&it.left)]))
            }
            Stmt::Expr(Expr::Assign(it), Some(_)) if self.is_increment(it) => {
                Some((bytes(statement), &self.text[bytes(&it.left)]))
            }
            _ => None,
        });
        let [(increment, place)] = <[_; 1]>::try_from(Vec::from_iter(increments)).ok()?;
        let reads =
            Vec::from_iter(self.found.mentions[first..].iter().filter(|it| !increment.contains(&it.start)).cloned());
        let is_before = reads.first()?.start < increment.start;
        reads
            .iter()
            .all(|it| (it.start < increment.start) == is_before && self.text[it.clone()] == *place)
            .then_some(())?;
        let reader = block.stmts.iter().find(|statement| bytes(*statement).contains(&reads[0].start))?;
        let is_copy =
            matches!(reader, Stmt::Local(syn::Local { init: Some(init), .. }) if reads == [bytes(&init.expr)]);
        let (before, after) = (&self.text[..increment.start], &self.text[increment.end..]);
        // The statement takes the space before it along, unless a comment would then move to another line.
        let removal = match after.trim_start_matches(' ').starts_with(['\n', '\r']) {
            true => (before.trim_end().len()..increment.end, String::new()),
            false => (increment.start..self.text.len() - after.trim_start().len(), String::new()),
        };
        if is_copy {
            self.found.edits.extend([(reads[0].end..reads[0].end, ".next()".into()), removal]);
        } else {
            let words =
                BTreeSet::from_iter(self.text[bytes(block)].split(|it: char| !it.is_alphanumeric() && it != '_'));
            let id = ["id", "new_id", "unique_id"].into_iter().find(|name| !words.contains(name))?;
            let (binding, start) = (format!("let {id} = {place}.next();"), bytes(reader).start);
            if is_before {
                let space = &self.text[self.text[..start].trim_end().len()..start];
                self.found.edits.extend([(start..start, binding + space), removal]);
            } else {
                self.found.edits.push((increment, binding));
            }
            self.found.edits.extend(reads.into_iter().map(|read| (read, id.into())));
        }
        self.found.mentions.truncate(first);
        self.found.increments += 1;
        Some(())
    }
}

impl Visit<'_> for Editor<'_> {
    fn visit_item_struct(&mut self, item: &syn::ItemStruct) {
        self.found.has_other_form |= item.ident == TYPE;
        let mut fields = item.fields.iter().filter(|_| item.ident == self.counter.owner);
        if let Some(field) = fields.find(|it| it.ident.as_ref().is_some_and(|name| *name == self.counter.field)) {
            let mut derives = item.attrs.iter().filter(|it| it.path().is_ident("derive"));
            let is_copy = derives.any(|it| self.text[bytes(it)].contains("Copy"));
            self.found.has_other_form |= is_copy || self.text[bytes(&field.ty)] != *"u64";
            self.found.edits.push((bytes(&field.ty), TYPE.into()));
            self.found.declarations += 1;
        }
    }

    fn visit_item_impl(&mut self, item: &syn::ItemImpl) {
        self.is_in_impl = matches!(&*item.self_ty, syn::Type::Path(ty) if ty.path.is_ident(&self.counter.owner));
        visit::visit_item_impl(self, item);
    }

    fn visit_block(&mut self, block: &Block) {
        let first = self.found.mentions.len();
        visit::visit_block(self, block);
        self.rewrite(block, first);
    }

    fn visit_expr(&mut self, expr: &Expr) {
        match expr {
            _ if self.is_access(expr) => self.found.mentions.push(bytes(expr)),
            Expr::Assign(it) => self.found.has_other_form |= self.is_access(&it.left) && !self.is_increment(it),
            Expr::Reference(it) => self.found.has_other_form |= it.mutability.is_some() && self.is_access(&it.expr),
            Expr::Struct(it) if self.is_owner(&it.path) => {
                if let Some(field) = it.fields.iter().find(|field| self.is_field(&field.member)) {
                    self.found.has_other_form |= !matches!(field.expr, Expr::Lit(_));
                    self.found.edits.push((bytes(&field.expr), format!("{TYPE}::new()")));
                }
            }
            _ => {}
        }
        visit::visit_expr(self, expr);
    }

    fn visit_pat_struct(&mut self, pattern: &syn::PatStruct) {
        self.found.has_other_form |=
            self.is_owner(&pattern.path) && pattern.fields.iter().any(|it| self.is_field(&it.member));
        visit::visit_pat_struct(self, pattern);
    }

    fn visit_macro(&mut self, call: &syn::Macro) {
        match call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated) {
            Ok(arguments) => arguments.iter().for_each(|argument| self.visit_expr(argument)),
            Err(_) => self.found.has_other_form |= self.text[bytes(call)].contains(&self.counter.field),
        }
    }
}
