//! `[[split]]` cases: whether the planner offers one split of a handler, and whether the checker accepts it.

use super::expand::{Edit, edited};
use crate::optimizer::plan::named;
use crate::optimizer::read;
use serde::Deserialize;
use suki_ir::handler_part::{HandlerSplit, SplitRule};
use suki_optimizer::certificate_as_written;
use suki_rewrites::analyses::handlers::{SplitRates, check_streams, movable};
use suki_rewrites::analyses::lineage::Memo;

/// The split moves the second case, `Event::Vote`, out of the handler `effects`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Split {
    program: String,
    edits: Vec<Edit>,
    rule: String,
    /// The verdict of both the planner and the checker. The checker gets the split even if the planner does not offer it.
    allowed: bool,
}

impl Split {
    pub fn check(&self) {
        let text = edited(&self.program, &self.edits);
        let rule = SplitRule::ALL.into_iter().find(|rule| rule.name() == self.rule).expect("the rule splits handlers");
        let (source, streams) = read(&text);
        let (scan, memo) = (named(&source, "effects"), Memo::of(&source));
        let Some(handler) = memo.subset().handler(&source, &streams, scan) else {
            return assert!(!self.allowed, "`effects` is no handler:\n{text}");
        };
        let is_offered =
            check_streams(&source, &streams, scan).is_ok() && movable(&handler, rule, 1) == Some([1].into());
        let split = HandlerSplit { rule, scan, moved: vec!["Event::Vote".into()], name: "effects".into(), meaning: 0 };
        let parts = handler.split(&split, &SplitRates { stream: &|_| 1.0, case: &|_, _| 1.0 });
        let is_accepted = parts.is_some_and(|(plan, _)| {
            crate::checker::check(&source, &plan, &certificate_as_written(&plan, &suki_ir::infer(&plan).0)).is_ok()
        });
        assert_eq!([is_offered, is_accepted], [self.allowed; 2], "whether the split is offered, and accepted:\n{text}");
    }
}
