//! The functions and types of a program, and a cache of the outcomes of its closures.

use super::reader::{self, Outcome};
use super::value::{Name, Value};
use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use suki_ir::check::Vocabulary;
use suki_ir::{Item, Op, Program, Ty};
use suki_subset::code::{Code, Function};

/// The number of programs whose items a thread retains.
const PROGRAMS_MAX: usize = 8;
/// The number of cached evaluations for one set of items.
const EVALUATIONS_MAX: usize = 50_000;

thread_local! {
    /// The search estimates many plans with the same items and closures.
    static RECENT: RefCell<Vec<Rc<Items>>> = RefCell::default();
}

type Outcomes = Option<Rc<[Outcome]>>;

#[derive(Default)]
pub(crate) struct Items {
    source: Vec<Item>,
    pub vocabulary: Vocabulary,
    pub code: Code,
    outcomes: RefCell<HashMap<(Op, Value), Outcomes>>,
}

impl Items {
    pub fn of(program: &Program) -> Rc<Items> {
        RECENT.with_borrow_mut(|recent| {
            if let Some(items) = recent.iter().find(|items| items.source == program.items) {
                return items.clone();
            }
            let (source, vocabulary) = (program.items.clone(), Vocabulary::of(program));
            let items = Items { source, vocabulary, code: Code::of(program), ..Items::default() };
            recent.truncate(PROGRAMS_MAX - 1);
            recent.insert(0, Rc::new(items));
            recent[0].clone()
        })
    }

    /// Returns the function with this name and number of parameters, if exactly one has an owner that `fits`.
    pub fn function(&self, name: &str, parameters: usize, fits: &dyn Fn(&str) -> bool) -> Option<&Function> {
        let mut found =
            self.code.functions(name).iter().filter(|(owner, it)| it.parameters.len() == parameters && fits(owner));
        found.next().filter(|_| found.next().is_none()).map(|(_, function)| function)
    }

    /// Returns whether the path `owner::name` is a variant. The enum may be declared outside the program.
    pub fn is_variant(&self, owner: &str, name: &str) -> bool {
        match self.vocabulary.enums.get(owner) {
            Some(variants) => variants.iter().any(|(variant, _)| variant == name),
            None if owner.is_empty() => matches!(name, "Some" | "None" | "Ok" | "Err"),
            None => is_capitalized(name) && name.contains(char::is_lowercase),
        }
    }

    /// Returns the name of the type of a struct's field, or an empty name if it is unknown.
    pub(super) fn field_type(&self, owner: &str, field: &str) -> Name {
        match self.vocabulary.structs.get(owner).and_then(|fields| fields.iter().find(|(name, _)| name == field)) {
            Some((_, Ty::Path(name, _))) => name.as_str().into(),
            _ => "".into(),
        }
    }

    /// Returns the outcomes of `op` for an element of this case, or `None` if its closure is too complex.
    pub(super) fn outcomes(&self, op: &Op, case: &Value) -> Outcomes {
        let mut known = self.outcomes.borrow_mut();
        if known.len() >= EVALUATIONS_MAX {
            known.clear();
        }
        let read = || reader::outcomes(self, op, case).map(Rc::from);
        known.entry((op.clone(), case.clone())).or_insert_with(read).clone()
    }
}

pub(super) fn is_capitalized(name: &str) -> bool {
    name.starts_with(char::is_uppercase)
}
