//! Stream inference for many plans of one program, with a cache so that its closures and items are analyzed only once.

use std::cell::RefCell;
use std::collections::HashMap;
use suki_ir::check::{Memo, Vocabulary, infer_by};
use suki_ir::{Diagnostic, Program, Stream};

/// A cache of the analyzed items and closures of one program, which its plans share.
#[derive(Default)]
pub struct Inference {
    /// The analyses, keyed by the names of a plan's locations, because closures may refer to those names.
    known: RefCell<HashMap<Vec<String>, (Vocabulary, Memo)>>,
}

impl Inference {
    /// Infers the streams of `plan`, and calls `look` with them, the diagnostics and the cached items.
    pub fn of<T>(&self, plan: &Program, look: impl FnOnce(Vec<Stream>, Vec<Diagnostic>, &Vocabulary) -> T) -> T {
        self.read(plan, |vocabulary, memo| {
            let (streams, diagnostics) = infer_by(plan, vocabulary, memo);
            look(streams, diagnostics, vocabulary)
        })
    }

    /// Calls `look` with the cached items, without inferring streams.
    pub fn read<T>(&self, plan: &Program, look: impl FnOnce(&Vocabulary, &mut Memo) -> T) -> T {
        let names = plan.locations.iter().map(|location| location.name.clone()).collect();
        let mut known = self.known.borrow_mut();
        let (vocabulary, memo) = known.entry(names).or_insert_with(|| (Vocabulary::of(plan).open(), Memo::default()));
        look(vocabulary, memo)
    }
}
