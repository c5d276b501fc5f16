//! The state of a `scan`, and the few ways in which a step may mention it.
//!
//! Every expression is first tested for being a place in the state. Only the functions here accept one: a table is accessed at one
//! entry, a table or struct gets another name, and a number is copied.

use super::call::EMPTY;
use super::{Evaluated, Evaluator, Operand, Typed};
use crate::items::{Items, is_listed};
use crate::monoid::{Monoid, is_zero};
use crate::names::Resolved;
use crate::syntax::{Expr, Function, Pattern};
use crate::types::{Container, Type};
use crate::unknown::{self, Unknown};
use crate::value::Value;

/// The methods of maps and of sets that touch only the entry for their first argument.
pub(crate) const OF_MAPS: &str = "contains_key entry get get_key_value get_mut insert remove remove_entry";
const OF_SETS: &str = "contains get insert remove replace take";

/// The state, or one of its fields.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    /// The fields that lead to it from the state, joined by dots.
    pub(super) name: String,
    pub(super) ty: Type,
    pub(super) kind: Kind,
    /// Whether every partition has a copy that global events may change.
    pub(super) is_shared: bool,
    /// The layout of the items of a list or the values of a map. Only those of a shared part are places.
    item: Option<Box<Part>>,
}

/// The levels of fields and items that an item's layout has.
const ITEM_DEPTH: usize = 2;

/// The output list of a step, while a global event is evaluated.
pub(super) const OUTPUT: &Part = &Part {
    name: String::new(),
    ty: Type::Std(Container::Vec, Vec::new()),
    kind: Kind::Output,
    is_shared: false,
    item: None,
};
/// A stand-in for a variable that must not be mentioned.
pub(super) const UNUSABLE: &Part =
    &Part { name: String::new(), ty: Type::Other, kind: Kind::Unusable, is_shared: false, item: None };
/// A variable with items that a sweep has made from the entries of a partitioned table. Only another sweep may use it.
pub(super) const SELECTION: &Part =
    &Part { name: String::new(), ty: Type::Other, kind: Kind::Selection, is_shared: false, item: None };

#[derive(Clone, Debug)]
pub(super) enum Kind {
    /// A map or set of the standard library that is empty at first.
    Table,
    /// A primitive value. It is the same in every partition as long as no step changes it.
    Number {
        starts_at_zero: bool,
    },
    /// A number of which each partition has a partial value.
    Accumulator(Monoid),
    /// A `UniqueIds`, of which each partition has its own.
    Ids,
    /// A struct or tuple.
    Group(Vec<(String, Part)>),
    Output,
    Selection,
    Unusable,
    Other,
}

impl Part {
    /// Derives the layout of a state from its initial value.
    pub fn of(items: &Items, name: String, value: &Value, ty: &Type) -> Part {
        let field = |field: String| {
            let name = if name.is_empty() { field.clone() } else { format!("{name}.{field}") };
            (field.clone(), Part::of(items, name, &value.field(&field), &items.field(ty, None, &field)))
        };
        let kind = match (value, ty) {
            (Value::Operation(operation, Type::Std(made, _), _), Type::Std(container, _))
                if operation == EMPTY && made == container && (container.is_map() || container.is_set()) =>
            {
                Kind::Table
            }
            (Value::Tuple(values), Type::Tuple(_)) => {
                Kind::Group((0..values.len()).map(|at| field(at.to_string())).collect())
            }
            (Value::Made(made, fields), Type::Own(own)) if made == own => {
                Kind::Group(fields.iter().map(|(name, _)| field(name.clone())).collect())
            }
            _ if *ty == Type::IDS => Kind::Ids,
            _ if ty.is_scalar() => Kind::Number { starts_at_zero: is_zero(value) },
            _ => Kind::Other,
        };
        Part { name, ty: ty.clone(), kind, is_shared: false, item: Part::item_of(items, ty, ITEM_DEPTH) }
    }

    /// Returns the layout of what indexing a value of type `ty` yields.
    fn item_of(items: &Items, ty: &Type, depth: usize) -> Option<Box<Part>> {
        let item = match ty {
            Type::Std(Container::Vec | Container::VecDeque | Container::Array, of) => of.first(),
            Type::Std(container, of) if container.is_map() => of.get(1),
            _ => None,
        };
        Some(Box::new(Part::shared(items, item?, depth)))
    }

    /// Derives the layout of a shared value from its type.
    fn shared(items: &Items, ty: &Type, depth: usize) -> Part {
        let fields: Option<Vec<(String, &Type)>> = match ty {
            _ if depth == 0 => None,
            Type::Tuple(types) => Some(types.iter().enumerate().map(|(at, ty)| (at.to_string(), ty)).collect()),
            Type::Own(name) => {
                items.constructor(name).map(|(_, fields)| fields.iter().map(|(name, ty)| (name.clone(), ty)).collect())
            }
            _ => None,
        };
        let field = |(name, ty): (String, &Type)| (name, Part::shared(items, ty, depth - 1));
        let kind = fields.map_or(Kind::Other, |fields| Kind::Group(fields.into_iter().map(field).collect()));
        let item = depth.checked_sub(1).and_then(|depth| Part::item_of(items, ty, depth));
        Part { name: String::new(), ty: ty.clone(), kind, is_shared: true, item }
    }

    /// Returns the type of the part at `path`.
    pub fn type_at(&self, path: &[String]) -> Option<&Type> {
        path.iter().try_fold(self, |part, name| part.field(name)).map(|part| &part.ty)
    }

    /// Marks everything as shared that neither is nor contains one of the `partitioned` tables.
    pub(crate) fn share_all_but(&mut self, partitioned: &[&str]) {
        self.is_shared = match &mut self.kind {
            Kind::Group(fields) => {
                fields.iter_mut().for_each(|(_, part)| part.share_all_but(partitioned));
                fields.iter().all(|(_, part)| part.is_shared)
            }
            Kind::Ids => false,
            _ => !partitioned.contains(&self.name.as_str()),
        };
    }

    /// Marks everything as shared that is neither a table nor a number. Without global events, it keeps its initial value.
    pub(crate) fn share_constants(&mut self) {
        self.is_shared = match &mut self.kind {
            Kind::Group(fields) => {
                fields.iter_mut().for_each(|(_, part)| part.share_constants());
                fields.iter().all(|(_, part)| part.is_shared)
            }
            kind => matches!(kind, Kind::Other),
        };
    }

    fn field(&self, name: &str) -> Option<&Part> {
        let Kind::Group(fields) = &self.kind else { return None };
        fields.iter().find(|(field, _)| field == name).map(|(_, part)| part)
    }
}

/// A part of the state behind a number of references.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place<'a> {
    part: &'a Part,
    references: usize,
}

/// An access to one entry of a table.
#[derive(Clone, Debug)]
pub(crate) struct Access {
    pub table: String,
    pub entry: Typed,
    /// The expression, for messages.
    pub text: String,
    /// Whether the key is that of the entry that a sweep is at, and is certain to belong to the same partition.
    pub is_swept: bool,
}

/// The prefix of the symbol for the key of a swept entry. No literal or path begins with it.
const SWEPT: &str = "entry of ::";

impl<'a> Place<'a> {
    pub fn ty(&self) -> &'a Type {
        &self.part.ty
    }

    pub fn part(self) -> &'a Part {
        self.part
    }

    pub(crate) fn behind_reference(part: &'a Part) -> Self {
        Place { part, references: 1 }
    }

    /// Returns whether it is a table whose entries may be partitioned.
    pub fn is_table(&self) -> bool {
        matches!(self.part.kind, Kind::Table) && !self.part.is_shared
    }

    pub(crate) fn is_ids(&self) -> bool {
        matches!(self.part.kind, Kind::Ids)
    }

    pub fn is_shared(&self) -> bool {
        self.part.is_shared
    }

    pub fn is_output(&self) -> bool {
        matches!(self.part.kind, Kind::Output)
    }

    pub(crate) fn is_selection(&self) -> bool {
        matches!(self.part.kind, Kind::Selection)
    }

    /// Returns the symbol for the key of the entry that a sweep over this table is at.
    ///
    /// Tables with one atomic key type are partitioned alike, so they have the same symbol.
    pub fn swept_key(&self, items: &Items) -> Typed {
        let ty = self.ty().argument(0);
        let table = if items.is_atomic_key(&ty) { "*" } else { &self.part.name };
        Typed { value: Value::operation(&format!("{SWEPT}{table}"), &ty, Vec::new()), ty }
    }

    /// Returns whether `key` is the [`swept_key`](Self::swept_key), or a tuple of all its components.
    fn is_swept_key(&self, items: &Items, key: &Value) -> bool {
        let Typed { value, ty } = self.swept_key(items);
        let rebuilt = |length: usize| Value::tuple((0..length).map(|at| value.field(&at.to_string())).collect());
        *key == value || matches!(&ty, Type::Tuple(types) if *key == rebuilt(types.len()))
    }

    /// Returns whether a sweep visits the entries of each partitioning key in the same order, whichever others the table has.
    pub(crate) fn has_stable_order(&self, items: &Items) -> bool {
        items.is_atomic_key(&self.ty().argument(0))
            || matches!(self.ty().container(), Some(Container::BTreeMap | Container::BTreeSet))
    }

    pub fn name(&self) -> &'a str {
        &self.part.name
    }

    /// Returns whether assigning `value` at every partition leaves all partitioned tables within this place empty, and resets its
    /// accumulators.
    pub(crate) fn is_emptied_by(&self, value: &Value) -> bool {
        match &self.part.kind {
            _ if self.is_shared() => true,
            Kind::Group(fields) => {
                fields.iter().all(|(name, part)| Place { part, ..*self }.is_emptied_by(&value.field(name)))
            }
            Kind::Accumulator(monoid) => monoid.allows_copies_of(value),
            Kind::Ids => false,
            _ => matches!(value, Value::Operation(name, Type::Std(..), _) if name == EMPTY),
        }
    }

    pub(crate) fn is_borrowed(&self) -> bool {
        self.references > 0
    }

    pub(crate) fn is_borrowed_once(&self) -> bool {
        self.references == 1
    }

    pub fn is_group(&self) -> bool {
        matches!(self.part.kind, Kind::Group(_))
    }

    /// Reads the place as a value, which is allowed only for a number that is not behind a reference.
    pub fn copied(&self, at: &Expr) -> Evaluated {
        match self.part.kind {
            Kind::Number { .. } if self.references == 0 => Ok(Typed::unknown(unknown::VARIES, at, self.ty().clone())),
            _ => Err(self.misused(at)),
        }
    }

    pub fn misused(&self, at: impl std::fmt::Display) -> Unknown {
        match self.part.kind {
            Kind::Number { .. } | Kind::Accumulator(_) | Kind::Ids => unknown::SHARED_NUMBER.at(at),
            Kind::Table | Kind::Group(_) => unknown::WHOLE_TABLE.at(at),
            Kind::Selection => unknown::SELECTION_USE.at(at),
            Kind::Output => unknown::OUTPUT_USE.at(at),
            Kind::Unusable => unknown::OUTER_VARIABLE.at(at),
            Kind::Other => unknown::NO_TABLE.at(at),
        }
    }
}

impl<'a> Evaluator<'a> {
    /// Evaluates the step of a `scan` on its state and an element.
    pub(crate) fn step(&mut self, step: &Function, state: &'a Part, element: Typed) -> Evaluated<()> {
        let out = Typed::unknown(unknown::MUTABLE, "out", Type::Infer);
        let state = Operand::State(Place { part: state, references: 1 });
        self.apply_closure(step, vec![state, Operand::Value(element), Operand::Value(out)]).map(drop)
    }

    /// Evaluates the step of a `scan` that uses its output list only for `push`, and lists its results. Its state and element
    /// may be anything unless they are given.
    pub(crate) fn pushed(
        mut self,
        step: &Function,
        state: Option<&'a Part>,
        element: Option<Typed>,
    ) -> Evaluated<Vec<Value>> {
        let any = Operand::Value(Typed::unknown(unknown::MUTABLE, "a parameter", Type::Other));
        let lent = |part| Operand::State(Place::behind_reference(part));
        let (state, element) = (state.map_or(any.clone(), lent), element.map_or(any, Operand::Value));
        self.apply_closure(step, vec![state, element, lent(OUTPUT)])?;
        Ok(self.pushed)
    }

    /// Returns the place in the state that an expression names or borrows, if it does.
    pub(super) fn place(&mut self, expr: &Expr) -> Evaluated<Option<Place<'a>>> {
        let inner = match expr {
            Expr::Path(path) => {
                return Ok(if let Some(Operand::State(place)) = self.variable(path) { Some(*place) } else { None });
            }
            Expr::Index(base, index) => return self.shared_item(base, index),
            Expr::Field(inner, _) | Expr::Deref(inner) | Expr::Borrow { place: inner, .. } => inner,
            _ => return Ok(None),
        };
        let Some(base) = self.place(inner)? else { return Ok(None) };
        let place = match expr {
            Expr::Field(_, name) => base.part.field(name).map(|part| Place { part, references: 0 }),
            Expr::Deref(_) => base.references.checked_sub(1).map(|references| Place { references, ..base }),
            _ => Some(Place { references: base.references + 1, ..base }),
        };
        place.map(Some).ok_or_else(|| base.misused(expr))
    }

    /// Returns `base[index]` as a place if it is one item of a shared list or map. A range would yield a slice instead.
    fn shared_item(&mut self, base: &Expr, index: &Expr) -> Evaluated<Option<Place<'a>>> {
        let Some(base) = self.place(base)?.filter(Place::is_shared) else { return Ok(None) };
        let Some(item) = base.part.item.as_deref() else { return Ok(None) };
        self.note_shared_use(base.ty());
        let index = self.value(index)?.ty.owned();
        let is_standard = match base.ty().container().is_some_and(Container::is_map) {
            true => self.items.is_key(&index) && index.fits(&base.ty().argument(0)),
            false => matches!(index, Type::Int(_)),
        };
        Ok(is_standard.then_some(Place { part: item, references: 0 }))
    }

    /// Evaluates an argument of a function of the program.
    pub(super) fn argument(&mut self, expr: &Expr, hint: &Type) -> Evaluated<Operand<'a>> {
        match self.place(expr)? {
            Some(place) if place.is_table() || place.is_group() || place.is_output() || place.is_ids() => {
                Ok(Operand::State(place))
            }
            _ => self.expecting(expr, hint).map(Operand::Value),
        }
    }

    /// Evaluates the right side of a `let`. A number of the state is copied only into a plain name.
    pub(super) fn initializer(&mut self, pattern: &Pattern, expr: &Expr) -> Evaluated<Operand<'a>> {
        match self.place(expr)? {
            Some(place) if place.is_shared() && !place.is_group() && !pattern.is_plain() => {
                self.scrutinee(expr, std::iter::once(pattern)).map(Operand::Value)
            }
            Some(place) if !place.is_table() && !place.is_group() && !pattern.is_plain() => Err(place.misused(expr)),
            _ => self.argument(expr, pattern.ty()),
        }
    }

    pub(super) fn bind_state(&mut self, pattern: &Pattern, place: Place<'a>) -> Evaluated<()> {
        let misused = || place.misused("a pattern for the state");
        match pattern {
            Pattern::Any => {}
            Pattern::Name { name, by_reference, inner: None, .. } => {
                let references = place.references + usize::from(*by_reference);
                self.scope.push((name.clone(), Operand::State(Place { references, ..place })));
            }
            // Another type would be reached through `Deref`.
            Pattern::Typed(inner, ty) if is_stated(&place.part.ty, ty.peeled()) => {
                self.bind(inner, Operand::State(Place { references: ty.references(), ..place }))?;
            }
            Pattern::Fields(path, fields) if place.is_group() => {
                let named = path.as_ref().map(|path| self.items.names.resolve(path));
                if named.is_some_and(|named| named != Resolved::Own(place.part.ty.to_string())) {
                    return Err(misused());
                }
                for (name, inner) in fields {
                    let part = place.part.field(name).ok_or_else(misused)?;
                    self.bind(inner, Operand::State(Place { part, references: place.references.min(1) }))?;
                }
            }
            _ => return Err(misused()),
        }
        Ok(())
    }

    pub(super) fn table_method(&mut self, table: Place<'a>, name: &str, arguments: &[Expr], at: &Expr) -> Evaluated {
        let listed = if table.ty().container().is_some_and(|container| container.is_map()) { OF_MAPS } else { OF_SETS };
        let has_turbofish = matches!(at, Expr::Method { turbofish: Some(_), .. });
        let scans = match table.ty().container() {
            Some(Container::BTreeMap) => "range range_mut",
            Some(Container::BTreeSet) => "range",
            _ => "",
        };
        if is_listed(scans, name) && !has_turbofish {
            let [Expr::Range(Some(start), Some(end), _)] = arguments else { return Err(unknown::WIDE_RANGE.at(at)) };
            return self.range_of(table, [start, end], at);
        }
        let (entry, others) = arguments
            .split_first()
            .filter(|_| is_listed(listed, name) && !has_turbofish)
            .ok_or_else(|| table.misused(at))?;
        others.iter().try_for_each(|argument| self.value(argument).map(drop))?;
        let is_test = name.starts_with("contains") || (listed == OF_SETS && is_listed("insert remove", name));
        Ok(Typed { ty: if is_test { Type::Bool } else { Type::Other }, ..self.access(table, entry, at)? })
    }

    /// Records an access to the entries between two bounds. Tuples are ordered lexicographically, so the keys of these entries
    /// start with the components that both bounds start with.
    fn range_of(&mut self, table: Place<'a>, [start, end]: [&Expr; 2], at: &Expr) -> Evaluated {
        let (start, end) = (self.value(start)?, self.value(end)?);
        let (ty, wide) = (start.ty.owned().completed(&end.ty.owned()), unknown::WIDE_RANGE.at(at));
        let Type::Tuple(types) = &ty else { return Err(wide) };
        let is_shared = |index: usize| {
            let [start, end] = [&start, &end].map(|bound| bound.value.field(&index.to_string()));
            start == end && (start.is_known() || matches!(&start, Value::Operation(_, _, none) if none.is_empty()))
        };
        let shared = (0..types.len()).take_while(|index| is_shared(*index)).count();
        let component = |index: usize| match index < shared {
            true => start.value.field(&index.to_string()),
            false => wide.clone().into(),
        };
        let entry = Typed { value: Value::tuple((0..types.len()).map(component).collect()), ty };
        self.accesses.push(Access { table: table.part.name.clone(), entry, text: at.to_string(), is_swept: false });
        Ok(Typed::unknown(unknown::VARIES, at, Type::Other))
    }

    pub(super) fn index(&mut self, base: &Expr, index: &Expr, at: &Expr) -> Evaluated {
        match self.place(base)? {
            Some(table) if table.is_table() => self.access(table, index, at),
            _ => {
                self.outside_state(base)?;
                self.value(index)?;
                Ok(self.unlisted(unknown::MAY_PANIC, at))
            }
        }
    }

    fn access(&mut self, table: Place<'a>, entry: &Expr, at: &Expr) -> Evaluated {
        let text = match at {
            Expr::Method { receiver, name, .. } => format!("{receiver}.{name}({entry})"),
            other => other.to_string(),
        };
        let converts = |expr: &Expr| matches!(expr, Expr::Method { name, .. } if name == "into");
        let takes_key = matches!(at, Expr::Method { name, .. } if is_listed("entry insert replace", name));
        let entry = match entry {
            // Without an `impl Borrow`, a type of the program is looked up only by itself.
            Expr::Borrow { is_mutable: false, place }
                if converts(place)
                    && matches!(table.ty().argument(0), Type::Own(_))
                    && !self.items.implements("borrow") =>
            {
                self.expecting(place, &table.ty().argument(0))?
            }
            _ if takes_key => self.expecting(entry, &table.ty().argument(0))?,
            _ => self.value(entry)?,
        };
        let is_swept = self.global.is_some() && table.is_swept_key(self.items, &entry.value);
        self.accesses.push(Access { table: table.part.name.clone(), entry, text, is_swept });
        Ok(Typed::unknown(unknown::VARIES, at, Type::Other))
    }
}

/// Returns whether an annotation names the type of a part, without its type arguments.
fn is_stated(part: &Type, stated: &Type) -> bool {
    match (part, stated) {
        (Type::Std(a, _), Type::Std(b, _)) => a == b,
        // No `Deref` leads from one tuple to another.
        (Type::Tuple(a), Type::Tuple(b)) => a.len() == b.len(),
        (Type::Own(a), Type::Own(b)) => a == b,
        (Type::Id(a), Type::Id(b)) => a == b,
        _ => false,
    }
}
