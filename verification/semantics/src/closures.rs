//! Closures as functions on values. Each call is made once and remembered.

use crate::unique_ids::IdSupply;
use crate::{InterpretError, Store, Value, ValueId};
use rustc_hash::FxHashMap;
use std::rc::Rc;
use suki_ir::{Closure, OperatorId, Program};

/// A closure, by the number that its provider gives it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct FunctionId(pub u32);

/// Provides closures: a table of native functions for generated programs, compiled code for real ones.
pub trait Closures {
    /// The function of one closure of an operator; `position` is its position in `Op::closures`.
    ///
    /// # Errors
    /// The closure is not known.
    fn function(
        &mut self,
        program: &Program,
        id: OperatorId,
        position: usize,
        closure: &Closure,
    ) -> Result<FunctionId, InterpretError>;

    /// Calls a function. A closure that uses `self_id()` takes the member as its first argument. Arguments that it
    /// changes are changed in place.
    ///
    /// # Errors
    /// An argument has the wrong type, or the closure panics.
    fn call(&mut self, function: FunctionId, arguments: &mut [Value]) -> Result<Value, InterpretError>;

    /// Returns the function with which generated code routes, if the interpreter is to use the same partitions.
    ///
    /// It takes the result of a routing closure, the number of partitions, and 1 if they are striped. It returns the partition.
    fn router(&self) -> Option<FunctionId> {
        None
    }

    /// Returns a variant of the `step` of a `scan` that controls `UniqueIds`, and returns the list of IDs that it has issued.
    ///
    /// It takes four more arguments: the partition, the number of partitions, 1 if they are striped, and a list of IDs to issue
    /// instead of its own.
    fn with_ids(&self, _step: FunctionId) -> Option<FunctionId> {
        None
    }
}

/// The result of a call, and the arguments after it.
#[derive(Clone, Debug)]
pub struct CallResult {
    /// The result.
    pub result: ValueId,
    /// The arguments.
    pub arguments: Rc<[ValueId]>,
}

/// All values and all closure calls so far. Closures are pure, so each call is made only once.
pub struct EvalContext<'c> {
    /// All values.
    pub store: Store,
    closures: &'c mut dyn Closures,
    pub(crate) ids: IdSupply,
    /// The partition that is running an operator.
    pub(crate) part: u32,
    /// By function and arguments.
    calls: FxHashMap<FunctionId, FxHashMap<Rc<[ValueId]>, CallResult>>,
}

impl<'c> EvalContext<'c> {
    /// An empty context.
    pub fn new(closures: &'c mut dyn Closures) -> Self {
        EvalContext {
            store: Store::default(),
            closures,
            ids: IdSupply::default(),
            part: 0,
            calls: FxHashMap::default(),
        }
    }

    /// The provider of the closures.
    pub fn closures(&mut self) -> &mut dyn Closures {
        self.closures
    }

    /// Number of distinct calls so far.
    pub fn calls(&self) -> usize {
        self.calls.values().map(FxHashMap::len).sum()
    }

    /// Calls a closure, or returns the remembered result.
    ///
    /// # Errors
    /// Those of the closure.
    pub fn call(&mut self, function: FunctionId, arguments: &[ValueId]) -> Result<CallResult, InterpretError> {
        if let Some(called) = self.calls.get(&function).and_then(|calls| calls.get(arguments)) {
            return Ok(called.clone());
        }
        let key = Rc::from(arguments);
        let mut values: Vec<Value> = arguments.iter().map(|id| self.store.value(*id)).collect();
        let result = self.closures.call(function, &mut values)?;
        let result = self.store.keep(&result);
        let arguments = values.iter().map(|value| self.store.keep(value)).collect();
        let called = CallResult { result, arguments };
        self.calls.entry(function).or_default().insert(key, called.clone());
        Ok(called)
    }
}
