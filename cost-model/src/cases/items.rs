//! The functions and types of a program, and a cache of the outcomes of its closures.

use super::reader::{self, Outcome};
use super::value::{Name, Value};
use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::rc::Rc;
use suki_ir::check::{Vocabulary, parsed_items};
use suki_ir::{Item, Op, Program, Ty};

/// The number of programs whose items a thread retains.
const PROGRAMS_MAX: usize = 8;
/// The number of cached evaluations for one set of items.
const EVALUATIONS_MAX: usize = 50_000;

thread_local! {
    /// The search estimates many plans with the same items and closures.
    static RECENT: RefCell<Vec<Rc<Items>>> = RefCell::default();
}

pub(super) struct Function {
    /// The type of the `impl` block. It is empty for a free function.
    pub owner: Name,
    pub signature: syn::Signature,
    pub body: syn::Block,
}

type Outcomes = Option<Rc<[Outcome]>>;

#[derive(Default)]
pub(super) struct Items {
    source: Vec<Item>,
    pub vocabulary: Vocabulary,
    functions: HashMap<String, Vec<Function>>,
    variants: HashSet<String>,
    outcomes: RefCell<HashMap<(Op, Value), Outcomes>>,
}

impl Items {
    pub fn of(program: &Program) -> Rc<Items> {
        RECENT.with_borrow_mut(|recent| {
            if let Some(items) = recent.iter().find(|items| items.source == program.items) {
                return items.clone();
            }
            let (source, vocabulary) = (program.items.clone(), Vocabulary::of(program));
            let variants = ["Some", "None", "Ok", "Err"].map(String::from).into();
            let mut items = Items { source, vocabulary, variants, ..Items::default() };
            parsed_items(program).iter().flatten().flat_map(|file| &file.items).for_each(|item| items.add(item));
            recent.truncate(PROGRAMS_MAX - 1);
            recent.insert(0, Rc::new(items));
            recent[0].clone()
        })
    }

    fn add(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Fn(function) => self.add_function("", &function.sig, &function.block),
            syn::Item::Impl(block) => {
                let syn::Type::Path(owner) = &*block.self_ty else { return };
                for item in &block.items {
                    if let syn::ImplItem::Fn(method) = item {
                        self.add_function(&last_names(&owner.path).1, &method.sig, &method.block);
                    }
                }
            }
            syn::Item::Enum(item) => self.variants.extend(item.variants.iter().map(|it| it.ident.to_string())),
            syn::Item::Mod(module) => module.content.iter().flat_map(|(_, items)| items).for_each(|it| self.add(it)),
            _ => {}
        }
    }

    fn add_function(&mut self, owner: &str, signature: &syn::Signature, body: &syn::Block) {
        let function = Function { owner: owner.into(), signature: signature.clone(), body: body.clone() };
        self.functions.entry(signature.ident.to_string()).or_default().push(function);
    }

    /// Returns the function with this name and number of parameters, if exactly one has an owner that `fits`.
    pub fn function(&self, name: &str, parameters: usize, fits: &dyn Fn(&str) -> bool) -> Option<&Function> {
        let all = self.functions.get(name)?.iter();
        let mut found = all.filter(|it| it.signature.inputs.len() == parameters && fits(&it.owner));
        found.next().filter(|_| found.next().is_none())
    }

    /// Returns whether the path `owner::name` is a variant. The enum may be declared outside the program.
    pub fn is_variant(&self, owner: &str, name: &str) -> bool {
        match is_capitalized(owner) {
            true => self.variants.contains(name) || is_capitalized(name) && name.contains(char::is_lowercase),
            false => {
                let Vocabulary { structs, constant_types, .. } = &self.vocabulary;
                self.variants.contains(name) && !structs.contains_key(name) && !constant_types.contains_key(name)
            }
        }
    }

    /// Returns the name of the type of a struct's field, or an empty name if it is unknown.
    pub fn field_type(&self, owner: &str, field: &str) -> Name {
        match self.vocabulary.structs.get(owner).and_then(|fields| fields.iter().find(|(name, _)| name == field)) {
            Some((_, Ty::Path(name, _))) => name.as_str().into(),
            _ => "".into(),
        }
    }

    /// Returns the outcomes of `op` for an element of this case, or `None` if its closure is too complex.
    pub fn outcomes(&self, op: &Op, case: &Value) -> Outcomes {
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

/// Returns the last two segments of a path. The first is empty if there is only one.
pub(super) fn last_names(path: &syn::Path) -> (String, String) {
    let mut names = path.segments.iter().rev().map(|segment| segment.ident.to_string());
    let name = names.next().unwrap_or_default();
    (names.next().unwrap_or_default(), name)
}
