//! Key lineage for closures without their program.
//!
//! The subset knows only declared types. These functions therefore declare the structs and enums that the text of a closure shows, with
//! fields of unknown types. Calls of functions remain unknown. With a program at hand, use a [`Memo`] instead.

use super::{Memo, Value, member_name};
use crate::Key;
use quote::ToTokens;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Closure, Item, Op, Program, Span, Ty};
use suki_subset::Passed;
use syn::visit::{self, Visit};

/// The treatment of branches that yield `None`. They can be ignored if `None` means that no element is emitted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Absent {
    /// Every alternative counts.
    Counts,
    /// Alternatives that yield `None` are left out.
    LeavesNothing,
}

/// Returns the result of calling `closure` with `argument`.
pub fn call(closure: &syn::ExprClosure, argument: &Value, absent: Absent) -> Value {
    let closure = Closure::from_canonical(suki_ir::text::tokens(closure.to_token_stream()), Span::NONE);
    let memo = Memo::without_items([&closure]);
    let result = memo.subset().over(&Ty::Unknown).result(closure.text(), Passed::ByReference, &argument.symbolic());
    match (Value::from(&result), Value::from(&result.if_some())) {
        (Value::Unknown, content) if absent == Absent::LeavesNothing && content != Value::Unknown => {
            Value::Made { name: "Some".into(), fields: vec![("0".into(), content)] }
        }
        (result, _) => result,
    }
}

/// Returns the fields of its input that the output of a stateless operator consists of.
pub fn result(stage: &Op) -> Value {
    Value::from(&*Memo::without_items(stage.closures()).output(stage, &Ty::Unknown))
}

/// Returns the key that a key closure computes, as fields if it only selects some.
pub fn key_of(closure: &Closure) -> Key {
    result(&Op::KeyBy(closure.clone())).field("0").to_key().unwrap_or_else(|| Key::Closure(closure.clone()))
}

/// Returns `key` of `value` as a function of the fields that `value` consists of.
pub fn substitute(key: &Key, value: &Value) -> Option<Key> {
    match key {
        Key::Path(path) => value.at(path).to_key(),
        Key::Tuple(items) => items.iter().map(|item| substitute(item, value)).collect::<Option<_>>().map(Key::Tuple),
        Key::Closure(closure) => call(&*closure.parsed()?, value, Absent::Counts).to_key(),
    }
}

/// Returns the key of a stateless operator's input that equals `key` of its output, if there is one.
///
/// ```
/// use suki_ir::{Closure, Op, Span};
/// use suki_rewrites::{Key, lineage::pull_back};
///
/// let map = Op::Map(Closure::from_canonical("|(_, request)| Vote { id: request.id }", Span::NONE));
/// let id = Key::Path(vec!["id".to_string()]);
/// assert_eq!(pull_back(&id, &map).unwrap().to_string(), "1.id");
/// ```
pub fn pull_back(key: &Key, stage: &Op) -> Option<Key> {
    let computed = if let Key::Closure(closure) = key { Some(closure) } else { None };
    Memo::without_items(stage.closures().into_iter().chain(computed)).pull_back(key, std::slice::from_ref(stage))
}

impl Memo {
    /// Creates a memo that knows only the types that `closures` construct or take apart.
    pub(crate) fn without_items<'a>(closures: impl IntoIterator<Item = &'a Closure>) -> Self {
        let mut found = Constructors::default();
        closures.into_iter().filter_map(Closure::parsed).for_each(|closure| found.visit_expr_closure(&closure));
        Self::read(&Program {
            items: vec![Item { text: found.declarations(), span: Span::NONE }],
            ..Program::default()
        })
    }
}

/// The constructors in some code, by their paths.
#[derive(Default)]
struct Constructors {
    fields: BTreeMap<Vec<String>, BTreeSet<String>>,
    /// The constructors in refutable patterns. A single name among them may be an imported variant.
    refutable: BTreeSet<Vec<String>>,
}

impl Constructors {
    fn add(&mut self, path: &syn::Path, fields: impl Iterator<Item = String>) {
        let path: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        let is_own = |name: &String| {
            name.starts_with(char::is_uppercase) && !["Some", "Ok", "Err", "Option", "Result"].contains(&name.as_str())
        };
        if path.iter().all(is_own) {
            self.fields.entry(path).or_default().extend(fields);
        }
    }

    fn add_refutable(&mut self, pattern: &syn::Pat) {
        let mut inner = Self::default();
        inner.visit_pat(pattern);
        self.refutable.extend(inner.fields.into_keys());
    }

    fn declarations(&self) -> String {
        let (mut text, mut enums) = (String::new(), BTreeMap::<&String, String>::new());
        for (path, fields) in &self.fields {
            let (body, end) = match fields.iter().filter_map(|field| field.parse::<usize>().ok()).max() {
                Some(last) => (format!("({})", "unknown, ".repeat(last + 1)), ";"),
                None => {
                    (format!("{{ {} }}", String::from_iter(fields.iter().map(|it| format!("{it}: unknown, ")))), "")
                }
            };
            match path.as_slice() {
                [name] if !self.refutable.contains(path) => text += &format!("struct {name} {body}{end} "),
                [name, variant] => *enums.entry(name).or_default() += &format!("{variant} {body}, "),
                _ => {}
            }
        }
        // An enum may have variants that the closures do not name.
        text.extend(enums.iter().map(|(name, variants)| format!("enum {name} {{ {variants} __Other }} ")));
        text
    }
}

impl Visit<'_> for Constructors {
    fn visit_expr(&mut self, expression: &syn::Expr) {
        match expression {
            syn::Expr::Struct(made) => self.add(&made.path, made.fields.iter().map(|it| member_name(&it.member))),
            syn::Expr::Call(call) => {
                if let syn::Expr::Path(callee) = &*call.func {
                    self.add(&callee.path, (0..call.args.len()).map(|at| at.to_string()));
                }
            }
            syn::Expr::Match(choice) if choice.arms.len() > 1 => {
                choice.arms.iter().for_each(|arm| self.add_refutable(suki_ir::syntax::pattern_and_guard(arm).0));
            }
            syn::Expr::Let(test) => self.add_refutable(&test.pat),
            _ => {}
        }
        visit::visit_expr(self, expression);
    }

    fn visit_local(&mut self, local: &syn::Local) {
        if local.init.as_ref().is_some_and(|init| init.diverge.is_some()) {
            self.add_refutable(&local.pat);
        }
        visit::visit_local(self, local);
    }

    fn visit_pat(&mut self, pattern: &syn::Pat) {
        match pattern {
            syn::Pat::Struct(made) => self.add(&made.path, made.fields.iter().map(|it| member_name(&it.member))),
            syn::Pat::TupleStruct(made) => self.add(&made.path, (0..made.elems.len()).map(|at| at.to_string())),
            syn::Pat::Or(or) => or.cases.iter().for_each(|case| self.add_refutable(case)),
            _ => {}
        }
        visit::visit_pat(self, pattern);
    }
}
