//! A cache of closure analyses, so that each closure is analyzed once for all streams and places.

use super::confirm::Confirmed;
use super::encodings::Encodings;
use super::{Entries, Functions, Value, parts, remaining, state};
use crate::Key;
use rustc_hash::FxHashMap;
use std::cell::RefCell;
use std::hash::Hash;
use std::rc::Rc;
use suki_ir::check::Vocabulary;
use suki_ir::projection::{Layouts, selects_by_variant};
use suki_ir::{Closure, Op, Program, Ty};
use suki_subset::Subset;

type Stages = Vec<Op>;

/// The facts about the closures of one program, computed on demand. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Memo {
    pub(crate) subset: Rc<Subset>,
    /// The items by which the streams between two stateless operators are typed.
    pub(crate) vocabulary: Rc<Vocabulary>,
    /// The functions of the program.
    pub(super) functions: Rc<Functions>,
    /// The structs that [`Memo::selects_plain_fields`] looks for.
    pub(super) encodings: Rc<Encodings>,
    /// The results of [`Memo::is_projection`].
    projections: Known<(Closure, Ty), bool>,
    /// The results of [`Memo::output`].
    pub(super) outputs: Known<(Op, Ty), Rc<suki_subset::Value>>,
    /// The key of an operator's input, by the key of its output.
    pub(super) inputs: Known<(Key, Op, Ty), Option<Key>>,
    /// The results of [`remaining::picks`].
    picked: Known<Closure, Option<Rc<Value>>>,
    /// The results of [`Memo::reads_parts`].
    reads_parts: Known<Closure, bool>,
    /// The facts about keys and the states of scans.
    pub(super) confirmed: Confirmed,
    /// The results of [`state::entries`], by the initializer and the step of a scan.
    entries: Known<(Closure, Closure), Rc<Entries>>,
    /// The results of [`remaining::keep`].
    keeping: Known<Value, Option<Closure>>,
    /// The results of [`remaining::remaining`].
    remaining: Known<(Rc<Value>, Stages), Option<Stages>>,
    /// For the stages after a network operator, the stages that the sending members may run instead. `push-down-tagged` fills it.
    pub(crate) before_hop: Known<Stages, Option<(Stages, bool)>>,
}

/// A memo table, which its clones share.
#[derive(Clone, Debug)]
pub(crate) struct Known<K, V>(Rc<RefCell<FxHashMap<K, V>>>);

impl<K, V> Default for Known<K, V> {
    fn default() -> Self {
        Self(Rc::default())
    }
}

impl<K: Clone + Eq + Hash, V: Clone> Known<K, V> {
    /// Returns the cached value for `key`. The first call computes it with `find`.
    pub(crate) fn get(&self, key: &K, find: impl FnOnce() -> V) -> V {
        if let Some(known) = self.0.borrow().get(key) {
            return known.clone();
        }
        let found = find();
        self.0.borrow_mut().insert(key.clone(), found.clone());
        found
    }
}

impl Memo {
    /// Returns the memo for the closures of `program`.
    pub fn of(program: &Program) -> Self {
        thread_local! {
            /// The last program and its memo. Advice would otherwise parse the items again for each change that it tries.
            static LAST: RefCell<Option<(Program, Memo)>> = const { RefCell::new(None) };
        }
        LAST.with_borrow_mut(|last| {
            last.take_if(|(known, _)| known != program);
            last.get_or_insert_with(|| (program.clone(), Self::read(program))).1.clone()
        })
    }

    pub(crate) fn read(program: &Program) -> Self {
        Self {
            subset: Rc::new(Subset::of(program)),
            vocabulary: Rc::new(Vocabulary::of(program)),
            functions: Rc::new(Functions::of(program)),
            encodings: Rc::new(Encodings::of(program)),
            ..Self::default()
        }
    }

    /// Returns the subset in which the checker reads the closures of the program.
    pub fn subset(&self) -> &Subset {
        &self.subset
    }

    /// Returns whether `key` only selects data or is a block of positions, so that a program in Rust can route by it without compiled code.
    pub(crate) fn is_projection(&self, program: &Program, key: &Key, element: &Ty) -> bool {
        match key {
            // `key_by_variant` rejects every element with a type that is unknown, or transparent only by a declaration.
            Key::Closure(closure) if super::position_of(key).is_none() => {
                self.projections.get(&(closure.clone(), element.clone()), || {
                    selects_by_variant(closure) && Layouts::of(program).key_by_variant(closure, element).is_some()
                })
            }
            _ => self.selects_plain_fields(key, element),
        }
    }

    /// Returns the keys of a scan's tables that the text of its closures shows. [`Memo::table_keys`] finds more.
    pub fn entries(&self, init: &Closure, step: &Closure) -> Rc<Entries> {
        let found = || Rc::new(state::entries(&self.functions, init, step));
        self.entries.get(&(init.clone(), step.clone()), found)
    }

    /// Returns the result of a closure that only selects fields of its argument.
    pub(crate) fn picks(&self, f: &Closure) -> Option<Rc<Value>> {
        self.picked.get(f, || remaining::picks(f).map(Rc::new))
    }

    /// Returns whether a closure is known to read only some fields of its argument.
    pub(crate) fn reads_parts(&self, f: &Closure) -> bool {
        let found = || parts::read_by(f).is_some_and(|read| !read.contains(&Vec::new()));
        self.reads_parts.get(f, found)
    }

    /// Returns the closure that projects an element to `kept`.
    pub(crate) fn keep(&self, kept: &Value) -> Option<Closure> {
        self.keeping.get(kept, || remaining::keep(kept))
    }

    /// Rewrites `stages` to compute the same results from the projection `kept` of their input.
    pub(crate) fn remaining(&self, kept: &Rc<Value>, stages: &[Op]) -> Option<Vec<Op>> {
        self.remaining.get(&(kept.clone(), stages.to_vec()), || remaining::remaining(kept, stages))
    }
}
