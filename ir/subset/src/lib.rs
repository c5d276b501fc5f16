//! The subset of Rust in which closures are read wherever the soundness of a plan depends on what they do.
//!
//! **Scope**: the lowering of `syn` trees to a small core (`lower`), name resolution (`names`, `items`), and a typed symbolic
//! evaluator (`eval`). It answers six questions about a closure: which function of the element it computes, which table entries
//! it accesses, which state partitions can share (`sharing`, `gather`), whether it can panic, whether it emits several elements, and whether its partial results can be merged (`merge`).
//! `book/src/closures.md` is the specification.
//! Rates and advice read the same core language through `code`, which approximates where the subset refuses.
//! **Out of scope**: plans, rules and heuristics. The certificate checker trusts this crate, and the optimizer consults it before
//! it offers a key, so that both agree.
//!
//! The subset is a list of what is accepted. Anything else is [`Unknown`], with the expression and advice for the author.
//!
//! ```
//! use suki_ir::Ty;
//! use suki_subset::{Passed, Subset, Value};
//!
//! let subset = Subset::of(&suki_ir::parse("struct Order { id: u64, total: u64 }").0);
//! let orders = subset.over(&Ty::path("Order"));
//! let pair = orders.result("|order| (order.id, 100 / order.total)", Passed::ByValue, &Value::Element);
//! assert_eq!(pair.field("0"), Value::Element.field("id"));
//! let partial = orders.total("|order| 100 / order.total", Passed::ByValue).unwrap_err();
//! assert_eq!(partial.to_string(), "`100 / order.total` may panic");
//! ```

mod arrays;
mod changes;
pub mod code;
mod equality;
mod eval;
mod exclusion;
mod fields;
mod forms;
mod gather;
mod items;
pub mod limits;
mod locks;
mod lower;
mod merge;
mod monoid;
mod names;
mod order;
mod outputs;
mod sharing;
mod split;
#[allow(missing_docs, reason = "only the hidden module `code` exports it")]
mod syntax;
mod texts;
mod types;
mod unknown;
mod value;

pub use fields::FieldKind;
pub use gather::Gathering;
pub use locks::{LockCases, Locking};
pub use lower::has_plain_names;
pub use monoid::Monoid;
pub use sharing::{Accumulator, Emits, Sharing};
pub use split::Accesses;
pub use types::{Container, Type};
pub use unknown::Unknown;
pub use value::Value;

use eval::{Evaluator, Failures, Part, Typed};
use items::Items;
use rustc_hash::FxHashMap;
use std::cell::RefCell;
use std::rc::Rc;
use suki_ir::{Closure, Program, Span, Ty};
use syntax::{Function, Pattern};

/// The way in which an operator passes an element to its closure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Passed {
    /// By value, as `map` and `filter_map` do.
    ByValue,
    /// By shared reference, as `filter`, `key_by` and all keys do.
    ByReference,
}

/// The items of one program, and its closures as far as they have been lowered.
#[derive(Debug, Default)]
pub struct Subset {
    items: Items,
    /// The vocabulary of a program that may have long arrays.
    long_arrays: Option<suki_ir::check::Vocabulary>,
    closures: RefCell<FxHashMap<String, Rc<Result<Function, Unknown>>>>,
    wraps: bool,
}

impl Subset {
    /// Reads the items of `program`.
    pub fn of(program: &Program) -> Self {
        let items = Items::of(program);
        let long_arrays = arrays::vocabulary_if_long(program, &items);
        Self { long_arrays, items, closures: RefCell::default(), wraps: false }
    }

    /// Sets whether arithmetic is assumed to wrap. That holds only for the plans that releases up to 0.1.7 have stored.
    #[must_use]
    pub fn with_wrapping(self, wraps: bool) -> Self {
        Self { wraps, ..self }
    }

    /// Returns whether arithmetic is [assumed to wrap](Self::with_wrapping).
    pub fn wraps(&self) -> bool {
        self.wraps
    }

    /// Returns a reader of closures for a stream with elements of type `element`.
    pub fn over(&self, element: &Ty) -> Reader<'_> {
        Reader { subset: self, element: self.items.inferred(element) }
    }

    /// Returns whether a clone is equal to its original. Symbolic values assume that, but a program can define other methods.
    pub fn clones_exactly(&self) -> bool {
        !["clone", "to_owned"].iter().any(|name| self.items.declares_method(name) || self.items.implements(name))
    }

    /// Returns whether the initial state of a `scan` contains a table. Its type may be stated by `init` or by `step`.
    pub fn scan_has_table(&self, init: &str, step: &str) -> bool {
        self.state(init, step).is_ok_and(|state| state.has_table())
    }

    /// Returns whether the initial state of a `scan` has a `UniqueIds` outside its tables.
    pub fn scan_has_ids(&self, init: &str, step: &str) -> bool {
        self.state(init, step).is_ok_and(|state| state.has_ids())
    }

    /// Returns whether the `step` of a `scan` certainly emits at most one element for each input.
    pub fn emits_at_most_one(&self, step: &str) -> bool {
        self.with(step, |step| Ok(outputs::pushes_at_most_once(step))).unwrap_or(false)
    }

    /// Returns the constructors that all results of a `scan` share, whatever its state and its element are.
    pub fn emitted(&self, step: &str) -> Value {
        let varies = Value::from(unknown::VARIES.at("the result"));
        let either =
            |all: Value, one| if all.size() > limits::VALUE_MAX { varies.clone() } else { varies.select(one, all) };
        let pushed = self.with(step, |step| Evaluator::new(&self.items).pushed(step, None, None));
        pushed.map_or_else(Value::from, |pushed| pushed.into_iter().fold(Value::Never, either))
    }

    /// Returns whether a closure of one parameter returns an `Option`, whatever the type of that parameter is.
    pub fn returns_option(&self, closure: &str) -> bool {
        let element = Typed { value: Value::Element, ty: Type::Other };
        let result = self.with(closure, |closure| Evaluator::new(&self.items).run(closure, vec![element]));
        result.is_ok_and(|result| matches!(result.ty, Type::Std(Container::Option, _)))
    }

    /// Returns whether new code may call a parameter `name`. A pattern with the name of a constant binds nothing.
    pub fn can_bind(&self, name: &str) -> bool {
        !self.items.names.is_taken(name)
    }

    /// Returns a hashable type with the paths that new code needs to name it. Inference keeps only the last segment of a path.
    pub fn qualified(&self, ty: &Ty) -> Ty {
        let all = |items: &[Ty]| items.iter().map(|item| self.qualified(item)).collect();
        match ty {
            Ty::Path(name, items) if self.items.names.needs_path(name) => {
                Ty::Path(format!("std::collections::{name}"), all(items))
            }
            Ty::Path(name, items) => Ty::Path(name.clone(), all(items)),
            Ty::Tuple(items) => Ty::Tuple(all(items)),
            Ty::Array(item, length) => Ty::Array(Box::new(self.qualified(item)), *length),
            Ty::Ref(item) => Ty::Ref(Box::new(self.qualified(item))),
            Ty::Unknown => Ty::Unknown,
        }
    }

    /// Returns whether `Vec` and `vec!` certainly refer to the standard library.
    pub fn has_standard_vec(&self) -> bool {
        let names = &self.items.names;
        names.resolve(&["Vec".into()]) == names::Resolved::Std("Vec".into()) && names.is_standard_macro("vec")
    }

    /// Lists all variants of the enum that has `variant`, each as `Enum::Variant`.
    pub fn variants(&self, variant: &str) -> Vec<&str> {
        self.items.variants(variant)
    }

    /// Lists the fields of a struct or variant of the program in the order of their declaration.
    pub fn fields_of(&self, constructor: &str) -> Vec<String> {
        let fields = self.items.constructor(constructor).into_iter().flat_map(|(_, fields)| fields);
        fields.map(|(name, _)| name.clone()).collect()
    }

    /// Returns whether the initializer of a `scan` shows that the type arguments of its state have derived comparisons.
    pub fn has_comparable_entries(&self, init: &str, step: &str) -> bool {
        self.initial(init, step).is_ok_and(|(it, _)| it.ty.children().iter().all(|ty| self.items.is_comparable(ty)))
    }

    /// Returns the initial state of a `scan`, and the type that its step states.
    fn initial(&self, init: &str, step: &str) -> Result<(Typed, Type), Unknown> {
        let stated = self.with(step, |step| Ok(step.parameters.first().map(|state| state.ty().clone())));
        let hint = if let Ok(Some(Type::Ref(ty))) = stated { *ty } else { Type::Infer };
        Ok((self.with(init, |init| Evaluator::new(&self.items).initial(init, &hint))?, hint))
    }

    fn state(&self, init: &str, step: &str) -> Result<Part, Unknown> {
        let (initial, stated) = self.initial(init, step)?;
        Ok(Part::of(&self.items, String::new(), &initial.value, &initial.ty.completed(&stated)))
    }

    fn with<T>(&self, text: &str, read: impl FnOnce(&Function) -> Result<T, Unknown>) -> Result<T, Unknown> {
        let known = self.closures.borrow().get(text).cloned();
        let lowered = known.unwrap_or_else(|| {
            let parsed = Closure::from_canonical(text, Span::NONE).parsed().ok_or_else(|| unknown::SYNTAX.at(text));
            let lowered =
                Rc::new(parsed.and_then(|it| lower::Lowering::new(&self.items, None).of_closure(&it).exact()));
            self.closures.borrow_mut().insert(text.into(), lowered.clone());
            lowered
        });
        read(lowered.as_ref().as_ref().map_err(Unknown::clone)?)
    }
}

/// A reader of closures in which [`Value::Element`] has a fixed type.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    subset: &'a Subset,
    element: Type,
}

impl<'a> Reader<'a> {
    /// Returns the type of a value.
    pub fn type_of(&self, value: &Value) -> Type {
        self.subset.items.type_of(value, &self.element)
    }

    /// Builds the argument for a parameter. An annotation supplies the types that inference left open: rustc checks that it
    /// is exactly the type of the element.
    fn argument(&self, value: &Value, passed: Passed, parameter: Option<&Pattern>) -> Typed {
        let ty = if passed == Passed::ByReference { self.type_of(value).reference() } else { self.type_of(value) };
        let stated = parameter.map(Pattern::ty).filter(|stated| ty.has_other() && ty.owned().fits(&stated.owned()));
        Typed { value: value.clone(), ty: stated.map_or(ty.clone(), |stated| stated.completed(&ty)) }
    }

    fn evaluate(&self, closure: &str, passed: Passed, argument: &Value) -> Result<(Value, Failures), Unknown> {
        self.subset.with(closure, |closure| {
            let mut evaluator = Evaluator::new(&self.subset.items);
            let result = evaluator.run(closure, vec![self.argument(argument, passed, closure.parameters.first())])?;
            Ok((result.value, evaluator.failures))
        })
    }

    /// Returns the result of a closure of one parameter for `argument`, wherever the closure does not panic.
    pub fn result(&self, closure: &str, passed: Passed, argument: &Value) -> Value {
        self.evaluate(closure, passed, argument).map_or_else(Value::from, |(value, _)| value)
    }

    /// Returns whether a closure of one parameter has the same result for all elements, wherever it does not panic.
    pub fn is_constant(&self, closure: &str) -> bool {
        fn binds_nothing(pattern: &Pattern) -> bool {
            if let Pattern::Typed(inner, _) = pattern { binds_nothing(inner) } else { matches!(pattern, Pattern::Any) }
        }
        let ignores = self.subset.with(closure, |closure| Ok(closure.parameters.iter().all(binds_nothing)));
        ignores.unwrap_or(false) || {
            let result = self.result(closure, Passed::ByValue, &Value::Element);
            result.is_known() && !result.reads_element()
        }
    }

    /// Checks that a closure of one parameter returns a result for every element.
    ///
    /// # Errors
    /// Returns the first expression that may panic, may not end, or is not listed, or else the first one that may overflow.
    pub fn total(&self, closure: &str, passed: Passed) -> Result<(), Unknown> {
        let (_, failures) = self.evaluate(closure, passed, &Value::Element)?;
        let overflow = failures.overflow.filter(|_| !self.subset.wraps);
        failures.partial.or(overflow).map_or(Ok(()), Err)
    }

    /// Checks that a closure of one parameter returns a result for every element on which its arithmetic does not overflow.
    ///
    /// # Errors
    /// Returns the first expression that may panic in another way, may not end, or is not listed.
    pub fn total_except_overflow(&self, closure: &str, passed: Passed) -> Result<(), Unknown> {
        let (_, failures) = self.evaluate(closure, passed, &Value::Element)?;
        failures.partial.map_or(Ok(()), Err)
    }

    /// Checks that a value is known, and that equal values of its type have equal encodings.
    ///
    /// # Errors
    /// Returns the part that is unknown, or the type.
    pub fn hashable(&self, value: &Value) -> Result<(), Unknown> {
        value.known()?;
        let ty = self.type_of(value);
        if self.subset.items.is_key(&ty) {
            Ok(())
        } else {
            Err(if ty.has_other() { unknown::FOREIGN_KEY.at("the key") } else { unknown::NO_KEY.at(ty) })
        }
    }

    /// Lists the accesses of a `scan` to the tables of its state. It may only read the rest.
    ///
    /// # Errors
    /// Returns the first expression that may use the state in another way.
    pub fn accesses(&self, init: &str, step: &str) -> Result<Accesses<'a>, Unknown> {
        let mut state = self.subset.state(init, step)?;
        if state.has_table() {
            state.share_constants();
        }
        self.accesses_to(&state, step)
    }

    /// Returns whether a `scan` whose tables can be partitioned reads constants other than numbers in its state.
    pub fn reads_constants(&self, init: &str, step: &str) -> bool {
        self.subset.state(init, step).is_ok_and(|state| self.accesses_to(&state, step).is_err())
            && self.accesses(init, step).is_ok()
    }

    /// Lists each element that a `scan` over tables may push, as a function of its input.
    ///
    /// # Errors
    /// Fails like [`accesses`](Self::accesses), and if the step uses its output list other than for `push`.
    pub fn pushed(&self, init: &str, step: &str) -> Result<Vec<Value>, Unknown> {
        let mut state = self.subset.state(init, step)?;
        state.share_constants();
        self.subset.with(step, |step| {
            let element = self.argument(&Value::Element, Passed::ByValue, step.parameters.get(1));
            Evaluator::new(&self.subset.items).pushed(step, Some(&state), Some(element))
        })
    }

    /// Lists each element that the `step` of a `scan` may push for `input`, whatever its state is.
    ///
    /// # Errors
    /// Fails if the step uses its output list other than for `push`.
    pub fn pushed_for(&self, step: &str, input: &Value) -> Result<Vec<Value>, Unknown> {
        self.subset.with(step, |step| {
            let element = self.argument(input, Passed::ByValue, step.parameters.get(1));
            Evaluator::new(&self.subset.items).pushed(step, None, Some(element))
        })
    }

    /// Returns whether `value` equals the known function `key` for every element for which it is defined.
    pub fn is_copy(&self, value: &Value, key: &Value) -> bool {
        key.is_known() && split::is_copy(&self.subset.items, value, key)
    }

    fn accesses_to(&self, state: &Part, step: &str) -> Result<Accesses<'a>, Unknown> {
        let items = &self.subset.items;
        self.subset.with(step, |step| {
            let mut evaluator = Evaluator::new(items);
            evaluator.step(step, state, self.argument(&Value::Element, Passed::ByValue, step.parameters.get(1)))?;
            let mut accesses = Accesses::new(items, evaluator.accesses)?;
            accesses.has_ids = state.has_ids();
            Ok(accesses)
        })
    }
}
