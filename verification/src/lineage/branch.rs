//! Conditions, matches and blocks: every branch that may be taken counts.

use super::leaves::keeps;
use super::pattern::{Match, Names};
use super::{Lineage, Value};
use crate::limits;

impl Lineage<'_> {
    pub(super) fn then_some(&self, call: &syn::ExprMethodCall, names: &Names, depth: u32) -> Vec<Value> {
        self.condition(&call.receiver, names, depth);
        let payload = match (call.method == "then_some", call.args.first()) {
            (true, Some(argument)) => self.value(argument, names, depth),
            (false, Some(syn::Expr::Closure(closure))) if closure.inputs.is_empty() => {
                self.value(&closure.body, names, depth)
            }
            _ => Value::Unknown,
        };
        let some = Value::Made { name: "Option::Some".into(), fields: vec![("0".into(), payload)] };
        vec![some, Value::Made { name: "Option::None".into(), fields: Vec::new() }]
    }

    /// How a condition may hold, with what it binds, and what it tests.
    pub(super) fn condition(&self, condition: &syn::Expr, names: &Names, depth: u32) -> (Match, Value) {
        match condition {
            syn::Expr::Let(binding) => {
                let value = self.value(&binding.expr, names, depth);
                self.notice(&value);
                (self.bind(&binding.pat, &value, depth), matched(value, [&*binding.pat]))
            }
            // A chain of `let`s would need the names of one side in the other.
            syn::Expr::Binary(binary) if contains_let(&binary.left) || contains_let(&binary.right) => {
                self.blind.set(true);
                self.fuel.set(0);
                (Match::perhaps(), Value::Unknown)
            }
            other => {
                let value = self.value(other, names, depth);
                self.notice(&value);
                (Match::perhaps(), value)
            }
        }
    }

    /// Remembers that the way taken depends on something that is not known.
    fn notice(&self, value: &Value) {
        if !value.is_known() {
            self.blind.set(true);
        }
    }

    pub(super) fn choice(&self, choice: &syn::ExprMatch, names: &Names, depth: u32) -> Vec<Value> {
        let value = self.value(&choice.expr, names, depth);
        self.notice(&value);
        let (mut results, mut counts) = (Vec::new(), Vec::new());
        for arm in &choice.arms {
            let bound = self.bind(&arm.pat, &value, depth);
            if arm.guard.is_some() {
                self.blind.set(true);
            }
            for way in bound.ways {
                let found = self.in_each_way(&Match::sure(way), names, &arm.body, depth);
                counts.push(found.len());
                results.extend(found);
            }
            if results.len() > limits::LINEAGE_WAYS_MAX {
                return vec![Value::Unknown];
            }
            if bound.sure && arm.guard.is_none() {
                break;
            }
        }
        self.fork(matched(value, choice.arms.iter().map(|arm| &arm.pat)), &counts);
        results
    }

    /// Remembers a test whose branches have so many results each, unless only one is taken.
    pub(super) fn fork(&self, tested: Value, counts: &[usize]) {
        let branches = counts.iter().filter(|count| **count > 0).count();
        if branches > 1 {
            self.forks.borrow_mut().push((Value::Operation(format!("{counts:?}"), vec![tested]), branches));
        }
    }

    /// A block with a tail. Statements before it are passed over where no name means anything else behind them.
    pub(super) fn block(&self, block: &syn::Block, names: &Names, depth: u32) -> Vec<Value> {
        let Some((syn::Stmt::Expr(tail, None), statements)) = block.stmts.split_last() else {
            return vec![Value::Unknown];
        };
        let mut inner = names.clone();
        for statement in statements {
            let syn::Stmt::Local(local) = statement else {
                if keeps(statement, &inner) {
                    continue;
                }
                return vec![Value::Unknown];
            };
            // Behind `let .. else` the pattern has matched: nothing else goes on.
            let Some(init) = &local.init else { return vec![Value::Unknown] };
            let value = self.value(&init.expr, &inner, depth);
            let mut bound = self.bind(&local.pat, &value, depth);
            let (Some(way), true) = (bound.ways.pop(), bound.ways.is_empty()) else { return vec![Value::Unknown] };
            inner.extend(way);
        }
        self.tail(tail, &inner, depth)
    }
}

/// Which of the patterns a value matches.
fn matched<'a>(value: Value, patterns: impl IntoIterator<Item = &'a syn::Pat>) -> Value {
    let patterns = patterns.into_iter();
    Value::Operation(quote::quote!(match #(#patterns),*).to_string(), vec![value])
}

fn contains_let(expression: &syn::Expr) -> bool {
    match expression {
        syn::Expr::Let(_) => true,
        syn::Expr::Binary(binary) => contains_let(&binary.left) || contains_let(&binary.right),
        _ => false,
    }
}
