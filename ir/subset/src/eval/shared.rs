//! The shared parts of a state. See [`crate::sharing`].

use super::partial::{Partials, require_uniform};
use super::selection::{Returned, Selection};
use super::state::{OUTPUT, Place};
use super::{Access, Evaluated, Evaluator, Operand, Part, Typed, Updates};
use crate::gather::Merge;
use crate::items::is_listed;
use crate::sharing::Emits;
use crate::split::Link;
use crate::syntax::{Expr, Function, Pattern};
use crate::types::Type;
use crate::unknown;
use crate::value::Value;

/// Methods of standard types that cannot change their receiver.
pub(crate) const READS: &str = "and_then binary_search expect map_or_else partition_point unwrap_or_else \
                     binary_search_by binary_search_by_key chunks concat difference intersection is_disjoint is_subset \
                     is_superset join split_first split_last union windows \
                     as_deref as_ref as_slice as_str back chars contains contains_key copied ends_with first first_key_value front get \
                     get_key_value is_empty is_none is_none_or is_some is_some_and iter keys last last_key_value len map map_or \
                     range starts_with to_string to_vec unwrap unwrap_or unwrap_or_default values";
/// Further such methods of strings. For a `VecDeque`, some of these names are methods of `Read` and `BufRead`, which consume it.
const TEXT_READS: &str = "as_bytes bytes char_indices eq_ignore_ascii_case find lines parse split split_once split_whitespace \
                          strip_prefix strip_suffix to_lowercase to_uppercase trim";
/// Further such methods of numbers, which may panic or have unknown results.
const NUMBER_READS: &str =
    "cmp exp ilog2 ilog10 isqrt ln log2 log10 next_power_of_two partial_cmp powf powi to_be_bytes to_le_bytes";
/// Methods of `Ord` that take a reference to a number as `self`, and return that reference instead of a copy.
const SELECTS: &str = "clamp max min";

/// The evaluation of a global event.
#[derive(Default)]
pub(super) struct Global {
    pub is_in_sweep: bool,
    pub emits: Emits,
    /// Whether each list that starts empty outside a sweep is a selection.
    pub selects_into_lists: bool,
    pub selections: Vec<Selection>,
    pub returned: Returned,
    /// The tables that have been swept in a stable order, each with the symbol for the key of its entry.
    pub swept: Vec<(String, Value)>,
    /// The other swept tables, for messages.
    pub hashed: Vec<(String, Value)>,
    /// Whether each `mut` variable that starts as a constant outside a sweep is a counter.
    pub has_counters: bool,
    /// Whether the items of the next pass go to an aggregate.
    pub is_folding: bool,
    /// Whether it swaps, takes or copies a partitioned table.
    pub moves_tables: bool,
    pub partials: Partials,
}

/// The effects of a global event.
pub(crate) struct Applied {
    pub emits: Emits,
    pub links: Vec<Link>,
    /// The partial values in its results.
    pub merges: Vec<Merge>,
    pub updates: Updates,
}

impl<'a> Evaluator<'a> {
    /// Evaluates the step of a `scan` for an event that every partition applies.
    ///
    /// An empty list or a number may be changed by a sweep or by the event itself, which shows only later, so both readings are tried.
    pub(crate) fn global_step(self, step: &Function, state: &'a Part, event: Typed) -> Evaluated<Applied> {
        let read = |selects_into_lists, has_counters| {
            let global = Some(Global { selects_into_lists, has_counters, ..Global::default() });
            Evaluator { global, ..Evaluator::new(self.items).accumulating() }.apply_global(step, state, event.clone())
        };
        let either = |has_counters| read(false, has_counters).or_else(|_| read(true, has_counters));
        let applied = match either(false) {
            Err(why) if unknown::OUTER_VARIABLE.explains(&why) => either(true),
            applied => applied,
        };
        // The advice for these causes suits only frequent events.
        applied.map_err(|why| match why {
            _ if unknown::WHOLE_TABLE.explains(&why) => unknown::NO_SWEEP.at(why.expression),
            _ if unknown::WIDE_RANGE.explains(&why) => unknown::OTHER_ENTRY.at(why.expression),
            _ => why,
        })
    }

    fn apply_global(mut self, step: &Function, state: &'a Part, event: Typed) -> Evaluated<Applied> {
        let [state, out] = [state, OUTPUT].map(|part| Operand::State(Place::behind_reference(part)));
        self.apply_closure(step, vec![state, Operand::Value(event), out])?;
        let Global { emits, swept, hashed, moves_tables, partials, .. } = self.global.take().unwrap_or_default();
        // Sweeps only remove entries. A table can grow by an access to one of its keys, or by taking the entries of another.
        if partials.subtracts_lengths && (moves_tables || !self.accesses.is_empty()) {
            self.note_overflow();
        }
        let link = |access: &Access| {
            Link::of(access.clone(), &swept)
                .map_err(|why| Link::of(access.clone(), &hashed).map_or(why, |_| unknown::HASH_ORDER.at(&access.text)))
        };
        let links = self.accesses.iter().filter(|access| !access.is_swept).map(link).collect::<Evaluated<_>>()?;
        Ok(Applied { emits, links, merges: partials.merges()?, updates: self.updates.unwrap_or_default() })
    }

    /// Returns whether the shared state may be changed here: by a global event, outside its sweeps.
    pub(super) fn may_write_shared(&self) -> bool {
        self.global.as_ref().is_some_and(|global| !global.is_in_sweep)
    }

    /// Returns an item that a loop or a method takes from `source`. Its type may lack a `&mut`, so a sweep can use it only if the
    /// source is known.
    pub(super) fn item_of(&self, source: &Value, ty: Type, at: &Expr) -> Typed {
        let may_be_mutable = self.global.is_some() && !source.is_known();
        Typed::unknown(if may_be_mutable { unknown::MUTABLE } else { unknown::VARIES }, at, ty)
    }

    /// Records the use of a shared value of the type `ty`.
    pub(super) fn note_shared_use(&self, ty: &Type) {
        if self.items.has_part(ty, |_| true, |ty| ty.container().is_some_and(|it| it.is_map() || it.is_set())) {
            self.uses_shared_table.set(true);
        }
    }

    /// Evaluates a use of a shared `place`. Unless it `is_read`, the use may change the place.
    pub(super) fn shared(&self, place: Place<'a>, is_read: bool, at: &Expr) -> Evaluated {
        self.note_shared_use(place.ty());
        // A type with interior mutability could change behind a shared reference.
        let is_plain = match place.ty() {
            // A mutable reference is borrowed again wherever it is passed.
            Type::Ref(target) if **target != Type::Text => false,
            ty => self.items.is_frozen(ty),
        };
        // The copies of a source of IDs would diverge.
        if !(is_read && is_plain || self.may_write_shared() && !self.items.has_ids(place.ty())) {
            return Err(if self.global.is_some() { unknown::SHARED_IN_SWEEP } else { unknown::SHARED_NUMBER }.at(at));
        }
        Ok(match place.is_borrowed() {
            true => Typed::unknown(unknown::MUTABLE, at, place.ty().clone().reference()),
            false => Typed::unknown(unknown::VARIES, at, place.ty().clone()),
        })
    }

    /// Evaluates a shared `place` that is copied, compared, or passed on.
    pub(super) fn shared_value(&self, place: Place<'a>, at: &Expr) -> Evaluated {
        self.shared(place, !place.is_borrowed() || matches!(at, Expr::Borrow { is_mutable: false, .. }), at)
    }

    /// Evaluates an argument of `format!`, which borrows it immutably.
    pub(super) fn formatted(&mut self, argument: &Expr) -> Evaluated {
        match self.place(argument)? {
            Some(place) if place.is_shared() => self.shared(place, true, argument),
            _ => self.value(argument),
        }
    }

    /// Evaluates a shared `place` as the receiver of a method, unless it is a struct that defines the method.
    pub(super) fn shared_receiver(&self, place: Place<'a>, name: &str, at: &Expr) -> Evaluated {
        let is_read = match place.ty() {
            _ if name == "clone" => true,
            ty @ Type::Own(_) => self.items.method(ty, name).is_some_and(|path| self.items.only_reads(&path, 0)),
            Type::Std(..) | Type::Text if name == "to_owned" => true,
            Type::Float(_) if is_listed("max min", name) && !place.is_borrowed() => true,
            Type::Std(..) => is_listed(READS, name),
            Type::Text => is_listed(READS, name) || is_listed(TEXT_READS, name),
            _ if place.is_borrowed() && is_listed(SELECTS, name) => false,
            ty => ty.is_scalar() && (super::library::find(ty, name).is_some() || is_listed(NUMBER_READS, name)),
        };
        let is_read = is_read && !self.items.implements(name);
        self.shared(place, is_read, at)?;
        // The result of any other method may be a mutable reference.
        Ok(match is_read {
            true => Typed::unknown(unknown::VARIES, at, place.ty().clone()),
            false => Typed::unknown(unknown::MUTABLE, at, Type::Other),
        })
    }

    /// Evaluates an expression that is matched against `patterns`.
    pub(super) fn scrutinee<'p>(&mut self, expr: &Expr, mut patterns: impl Iterator<Item = &'p Pattern>) -> Evaluated {
        let found = match self.place(expr)? {
            Some(place) if place.is_shared() && !patterns.any(Pattern::binds_mutably) => self.shared_value(place, expr),
            Some(place) if self.may_write_shared() && place.is_partial() => self.read_partial(place, expr),
            _ => self.outside_state(expr),
        }?;
        require_uniform(&found.value, expr).map(|()| found)
    }
}
