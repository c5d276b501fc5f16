//! An abstract interpreter that lists the elements which one call of a closure can emit.
//!
//! It follows both branches of a condition that it cannot decide, and merges the execution paths that become equal. It enters the
//! functions of the program. The body of a loop runs once, and its pushes are multiplied if the number of iterations is known.

mod calls;
mod expressions;
mod loops;
mod patterns;

use super::items::Items;
use super::value::{Bag, Name, Value};
use std::cell::{Cell, RefCell};
use suki_ir::Op;

/// The number of expressions that one evaluation may visit.
const WORK_MAX: usize = 30_000;
/// The number of execution paths that it may follow at a time.
const PATHS_MAX: usize = 256;
/// The nesting depth of its expressions, including those of called functions.
const DEPTH_MAX: usize = 96;

/// The members that take a branch, of those that have received copies of one element.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Members {
    #[default]
    All,
    AllButOne,
    /// One that depends on the element.
    InTurn,
    /// Always the same one, such as the leader.
    One,
    /// All, but only for one in this many elements, as for a checkpoint.
    Periodically(u64),
}

/// One possible result of a call.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Outcome<Case = Value> {
    /// The emitted cases, each with its number of elements.
    pub pushes: Vec<(Case, u32)>,
    pub members: Members,
    /// The variant of the client's request that leads to this result, if it depends on one.
    pub request: Option<Name>,
}

/// A jump that is in progress.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Jump {
    Return,
    Break,
    Continue,
}

/// The state of one execution path.
#[derive(Clone, Debug, Default, PartialEq)]
struct Path {
    /// The value of the last expression.
    value: Value,
    jump: Option<Jump>,
    members: Members,
    request: Option<Name>,
    buffers: Vec<Bag>,
    /// The variables of all active calls, innermost last. Operands that await their operator have an empty name.
    locals: Vec<(Name, Value)>,
}

impl Path {
    fn with(self, value: Value) -> Path {
        Path { value, ..self }
    }

    fn yields(self, value: Value) -> Vec<Path> {
        vec![self.with(value)]
    }

    fn is_true(&self) -> bool {
        self.value == Value::Bool(true)
    }

    /// Splits the path at a condition that cannot be decided. Each branch is taken by the given members.
    fn fork(self, if_true: Members, if_false: Members) -> Vec<Path> {
        let branch = |(holds, members): (bool, Members)| {
            Path { members: members.max(self.members), ..self.clone() }.with(Value::Bool(holds))
        };
        [(true, if_true), (false, if_false)].map(branch).into()
    }

    fn local(&self, name: &str) -> Option<&Value> {
        self.locals.iter().rev().find(|(local, _)| **local == *name).map(|(_, value)| value)
    }

    fn new_buffer(&mut self, items: Bag) -> Value {
        self.buffers.push(items);
        Value::Buffer(self.buffers.len() - 1)
    }

    /// Returns the possible contents of a collection or an option. One of unknown length has one item or none.
    fn contents(&self, collection: &Value) -> Vec<Bag> {
        match collection {
            Value::List(items) => vec![items.clone()],
            Value::Buffer(index) => vec![self.buffers.get(*index).cloned().unwrap_or_default()],
            Value::Variant(name, _) if matches!(&**name, "None" | "Err") => vec![Vec::new()],
            Value::Variant(..) => vec![vec![(collection.field("0"), 1)]],
            _ => vec![vec![(collection.field(""), 1)], Vec::new()],
        }
    }

    /// Appends the items of `collection` to a buffer.
    fn extend(self, buffer: usize, collection: &Value) -> Vec<Path> {
        let extended = |items: Bag| {
            let mut path = self.clone().with(Value::Unknown);
            if let Some(buffer) = path.buffers.get_mut(buffer) {
                buffer.extend(items);
            }
            path
        };
        self.contents(collection).into_iter().map(extended).collect()
    }
}

struct Reader<'a> {
    items: &'a Items,
    /// The fields of the state that are initialized with the member's own ID or with a list of members.
    identities: RefCell<Vec<(Name, Value)>>,
    has_state: bool,
    work: Cell<usize>,
    depth: Cell<usize>,
}

/// Returns the outcomes of a `scan` or a stateless operator for one case of its input, or `None` if a limit is exceeded.
pub(super) fn outcomes(items: &Items, op: &Op, case: &Value) -> Option<Vec<Outcome>> {
    let has_state = matches!(op, Op::Scan { .. });
    let reader = Reader { items, has_state, identities: RefCell::default(), work: Cell::new(0), depth: Cell::new(0) };
    let (mut start, mut arguments) = (Path::default(), vec![case.clone()]);
    let mut keeps: fn(&Value) -> bool = |leaf| matches!(leaf, Value::Index(_) | Value::Request);
    if let Op::Scan { init, .. } = op {
        let initial =
            reader.call_closure(&*items.code.closure(init)?, Vec::new(), Path::default()).pop().unwrap_or_default();
        arguments = vec![reader.state(&initial.value), case.clone(), start.new_buffer(Vec::new())];
        keeps = |leaf| matches!(leaf, Value::Index(_));
    }
    let closure = items.code.closure(op.closures().last()?).filter(|it| it.parameters.len() == arguments.len())?;
    let mut paths = reader.call_closure(&closure, arguments, start);
    if let Op::Filter(_) = op {
        paths = reader.decide(paths);
    }
    let mut outcomes = Vec::new();
    for path in paths {
        let emitted = match op {
            Op::Scan { .. } => Value::Buffer(0),
            Op::Map(_) => Value::option(Some(path.value.clone())),
            Op::Filter(_) => Value::option(path.is_true().then(|| case.clone())),
            _ => path.value.clone(),
        };
        for items in path.contents(&emitted) {
            let pushes = items.iter().filter(|(_, count)| *count > 0).map(|(it, count)| (it.case(keeps), *count));
            let outcome = Outcome { pushes: pushes.collect(), members: path.members, request: path.request.clone() };
            if !outcomes.contains(&outcome) {
                outcomes.push(outcome);
            }
        }
    }
    (reader.work.get() < WORK_MAX && !outcomes.is_empty()).then_some(outcomes)
}

impl Reader<'_> {
    /// Returns the state of a `scan` at any later time, given its initial value.
    fn state(&self, initial: &Value) -> Value {
        match initial {
            Value::Record(name, fields) => {
                let fields = Vec::from_iter(fields.iter().map(|(name, value)| (name.clone(), self.state(value))));
                if name.is_empty() {
                    return Value::Record(name.clone(), fields.into());
                }
                let identities = fields.into_iter().filter(|it| matches!(it.1, Value::OwnId | Value::List(_)));
                self.identities.borrow_mut().extend(identities);
                Value::State(name.clone())
            }
            Value::List(items) if matches!(items[..], [(Value::Index(_), _)]) => initial.clone(),
            Value::OwnId => Value::OwnId,
            _ => Value::State("".into()),
        }
    }

    fn field(&self, of: &Value, name: &str) -> Value {
        let Value::State(owner) = of else { return of.field(name) };
        let identity = self.identities.borrow().iter().find(|(field, _)| **field == *name).map(|it| it.1.clone());
        identity.unwrap_or_else(|| Value::State(self.items.field_type(owner, name)))
    }

    /// Abandons the evaluation.
    fn give_up(&self) -> Vec<Path> {
        self.work.set(WORK_MAX);
        Vec::new()
    }

    /// Continues each path that is not jumping with `next`, and merges equal results.
    fn then(&self, paths: Vec<Path>, next: &dyn Fn(Path) -> Vec<Path>) -> Vec<Path> {
        let mut all = Vec::new();
        for path in paths.into_iter().flat_map(|path| if path.jump.is_some() { vec![path] } else { next(path) }) {
            if all.len() >= PATHS_MAX {
                return self.give_up();
            }
            if !all.contains(&path) {
                all.push(path);
            }
        }
        all
    }

    /// Runs `body`, and then drops the variables that it has declared.
    fn scope(&self, path: Path, body: &dyn Fn(Path) -> Vec<Path>) -> Vec<Path> {
        let outer = path.locals.len();
        let mut paths = body(path);
        paths.iter_mut().for_each(|path| path.locals.truncate(outer));
        paths
    }

    /// Splits the paths whose value is an unknown condition, so that all have a `Value::Bool`.
    fn decide(&self, paths: Vec<Path>) -> Vec<Path> {
        self.then(paths, &|path| match &path.value {
            Value::Bool(_) => vec![path],
            // A flag in the state usually marks a role, such as that of the active leader.
            Value::State(ty) if &**ty == "bool" => path.fork(Members::One, Members::All),
            _ => path.fork(Members::All, Members::All),
        })
    }
}
