//! Partial partitioning of a `scan`: some tables of its state are partitioned, each partition has a partial value of some numbers, the
//! *accumulators*, and every partition has a copy of the rest.
//!
//! The step is summarized for each variant of its event. A *keyed* variant only reads the shared state, accesses single entries of the
//! partitioned tables, and updates accumulators without reading them. A *global* variant may change the shared state, and uses those
//! tables only in *sweeps*, which treat each entry by itself. So every partition can apply it to its own entries, and all reach the
//! same shared state. It may also reset accumulators, and emit them and aggregates of the tables, which the barrier then gathers.

mod old_data;

use crate::eval::{Access, Applied, Evaluator, Part, Typed, Updates};
use crate::gather::{Gathering, Merge};
use crate::items::Items;
use crate::limits::{SHARING_CASES_MAX, SHARING_TABLES_MAX};
use crate::split::Accesses;
use crate::syntax::Function;
use crate::types::{Container, Type};
use crate::unknown::{self, Unknown};
use crate::value::{NONE, SOME, Value};
use crate::{Monoid, Passed, Reader};

/// The places at which a global event emits elements.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Emits {
    /// Outside sweeps. Every partition would emit the same elements there.
    pub once: bool,
    /// In sweeps. Each partition emits those of its own entries there.
    pub per_entry: bool,
}

/// A number of the state whose value in the source is the merge of its values at all partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Accumulator {
    /// The fields that lead to it from the state, joined by dots.
    pub field: String,
    /// The merge.
    pub monoid: Monoid,
    /// An integer type, or `bool`.
    pub ty: Type,
    /// Whether it is a sum that panics on overflow.
    pub(crate) is_checked: bool,
}

impl Accumulator {
    /// Returns the name of its merge in certificates and snapshots. A plain `sum` wraps.
    pub fn merge(&self) -> &'static str {
        if self.is_checked { "checked sum" } else { self.monoid.name() }
    }
}

/// The summary of one variant.
#[derive(Debug)]
struct Variant {
    name: String,
    /// The element as it is for this variant.
    element: Value,
    is_keyed: bool,
    /// Set if the variant is global. One that only reads the shared state is both.
    emits: Option<Emits>,
    /// The partial values in its results, if it is global.
    merges: Vec<Merge>,
}

/// The evaluations of one variant as a keyed and as a global event.
struct Readings {
    keyed: Result<(), Unknown>,
    /// The accesses and updates of the keyed reading, up to its error.
    accesses: Vec<Access>,
    updates: Updates,
    /// Whether the keyed reading both issues an ID and reads a shared table.
    issues_beside_copy: bool,
    global: Result<Applied, Unknown>,
}

impl Readings {
    /// Returns the expression that makes the variant neither keyed nor global. A `frequent` one is blamed for not being keyed.
    fn blame(&self, is_frequent: bool) -> Option<Unknown> {
        let (Err(why), Err(as_global)) = (&self.keyed, &self.global) else { return None };
        // A variant that accesses single entries is meant to be frequent, unless it fails in a sweep.
        let is_meant = !self.accesses.is_empty() && !as_global.is_within_sweep() && !as_global.is_about_partial();
        // One that reads a sum and adds to it, as for the next ID, is neither.
        let reads_sum =
            unknown::REPEATED_UPDATE.explains(as_global) && as_global.expression.starts_with(&why.expression);
        let is_keyed = is_frequent || is_meant || reads_sum || unknown::NO_COMMON_KEY.explains(why);
        Some(if is_keyed { why } else { as_global }.clone())
    }
}

/// The division of a state into partitioned tables, accumulators and shared state.
#[derive(Debug)]
pub struct Sharing<'a> {
    /// The accesses of the keyed variants. There are none if the whole state is shared.
    pub accesses: Accesses<'a>,
    /// The component of the element that is the event, unless the element itself is.
    component: Option<usize>,
    variants: Vec<Variant>,
    accumulators: Vec<Accumulator>,
    may_overflow: bool,
    wraps: bool,
    misorders_ids: bool,
    may_copy_ids: bool,
}

/// Returns whether `element` may be of the variant `name`. Its event is a `component`, unless the element itself is.
fn may_be(component: Option<usize>, element: &Value, name: &str) -> bool {
    let event = component.map_or_else(|| element.clone(), |at| element.field(&at.to_string()));
    event.is(name).as_boolean() != Some(false)
}

impl Sharing<'_> {
    /// Lists the variants that an element may have. It is given as a function of some other element.
    fn possible<'s>(&'s self, element: &Value) -> impl Iterator<Item = &'s Variant> + use<'s> {
        let (component, element) = (self.component, element.clone());
        self.variants.iter().filter(move |variant| may_be(component, &element, &variant.name))
    }

    /// Lists the numbers of which each partition has a partial value.
    pub fn accumulators(&self) -> &[Accumulator] {
        &self.accumulators
    }

    /// Returns whether a partial sum may overflow although the sum of the source does not.
    pub fn may_overflow(&self) -> bool {
        self.may_overflow
    }

    /// Returns whether a step that issues an ID reads a shared table. Steps that read one entry could then get descending IDs.
    pub fn misorders_ids(&self) -> bool {
        self.misorders_ids
    }

    /// Returns whether the shared state has a field of an unknown type. If that hides a source of IDs, its copies would diverge.
    pub fn may_copy_ids(&self) -> bool {
        self.may_copy_ids
    }

    /// Returns whether each partition has a copy of all tables.
    pub fn copies_all_tables(&self) -> bool {
        self.accesses.iter().next().is_none()
    }

    /// Returns whether all `frequent` elements are certainly of keyed variants, and all `rare` ones of global variants.
    pub fn fits(&self, frequent: &[Value], rare: &[Value]) -> bool {
        frequent.iter().all(|element| self.is_keyed(element)) && self.emits(rare).is_some()
    }

    /// Returns how a barrier gathers the results of the `rare` elements. That is `None` if they have no partial values, or if a
    /// variant is not global, or emits both inside and outside sweeps.
    pub fn gathering(&self, rare: &[Value]) -> Option<Gathering> {
        let mut variants = Vec::new();
        for variant in self.variants.iter().filter(|it| rare.iter().any(|form| may_be(self.component, form, &it.name)))
        {
            let emits = variant.emits.filter(|emits| !(emits.once && emits.per_entry))?;
            variants.extend(emits.once.then(|| (variant.name.clone(), variant.merges.clone())));
        }
        let event = self.component.map_or("&x".into(), |at| format!("&x.{at}"));
        let has_merges = variants.iter().any(|(_, merges)| !merges.is_empty());
        has_merges.then_some(Gathering { event, variants, wraps: self.wraps })
    }

    /// Returns whether `element` is certainly of a keyed variant.
    pub fn is_keyed(&self, element: &Value) -> bool {
        self.possible(element).all(|variant| variant.is_keyed)
    }

    /// Returns where `elements` may emit, if all are certainly of global variants.
    pub fn emits(&self, elements: &[Value]) -> Option<Emits> {
        elements.iter().flat_map(|element| self.possible(element)).try_fold(Emits::default(), |all, variant| {
            let own = variant.emits?;
            Some(Emits { once: all.once || own.once, per_entry: all.per_entry || own.per_entry })
        })
    }

    /// Returns whether all `elements` are of global variants, and have each result exactly once without a [`Gathering`]. `all_emit`
    /// returns the condition under which every partition emits its results for an element. Otherwise only the first one does.
    pub fn emits_once(&self, elements: &[Value], all_emit: impl Fn(&Value) -> Value) -> bool {
        elements.iter().flat_map(|element| self.possible(element)).all(|variant| {
            let known =
                variant.emits.filter(|_| variant.merges.is_empty()).zip(all_emit(&variant.element).as_boolean());
            known.is_some_and(|(emits, all_emit)| if all_emit { !emits.once } else { !emits.per_entry })
        })
    }

    /// Returns the text of a filter that passes the variants whose sweeps emit results.
    pub fn sweep_filter(&self) -> String {
        let event = self.component.map_or("x".into(), |at| format!("&x.{at}"));
        let sweeps = self.variants.iter().filter(|variant| variant.emits.is_some_and(|emits| emits.per_entry));
        let patterns: Vec<String> = sweeps.map(|variant| format!("{} {{ .. }}", variant.name)).collect();
        format!("|x| matches!({event}, {})", patterns.join(" | "))
    }
}

impl<'a> Reader<'a> {
    /// Returns the first of the [`sharings`](Self::sharings), which partitions as many tables as possible.
    pub fn sharing(&self, init: &str, step: &str) -> Option<Sharing<'a>> {
        self.sharings(init, step).next()
    }

    /// Lists the ways to divide the state of a `scan` so that each variant is keyed or global, and not all are of one kind. Those
    /// with more partitioned tables come first.
    pub fn sharings<'t>(&self, init: &str, step: &'t str) -> impl Iterator<Item = Sharing<'a>> + use<'a, 't> {
        self.sharings_for(init, step, &[])
    }

    /// Lists the [`sharings`](Self::sharings) in which the variants of the `frequent` elements are keyed, if that only takes more
    /// accumulators. Otherwise a variant that can be global gets none.
    pub fn sharings_for<'t>(
        &self,
        init: &str,
        step: &'t str,
        frequent: &[Value],
    ) -> impl Iterator<Item = Sharing<'a>> + use<'a, 't> {
        let found = events(&self.subset.items, &self.element).and_then(|events| {
            let state = self.subset.state(init, step).ok()?;
            (state.tables().len() <= SHARING_TABLES_MAX).then(|| (self.clone(), events, state, frequent.to_vec()))
        });
        found.into_iter().flat_map(move |(reader, events, state, frequent)| {
            let tables = state.tables();
            let mut choices: Vec<u32> = (0..1 << tables.len()).collect();
            choices.sort_by_key(|chosen| chosen.count_zeros());
            choices.into_iter().filter_map(move |chosen| {
                let partitioned = (0..tables.len()).filter(|at| chosen >> at & 1 == 1).map(|at| tables[at].as_str());
                let (partitioned, mut state) = (Vec::from_iter(partitioned), state.clone());
                state.share_all_but(&partitioned);
                let readings = reader.subset.with(step, |step| reader.summarize(step, &mut state, &events, &frequent));
                let sharing = reader.classify(readings.ok()?, &state, &events)?;
                let is_used = |table: &&str| sharing.accesses.iter().any(|(accessed, ..)| accessed == *table);
                let has_both = [true, false].iter().all(|kind| sharing.variants.iter().any(|it| it.is_keyed == *kind));
                (has_both && partitioned.iter().all(is_used)).then_some(sharing)
            })
        })
    }

    /// Lists an element of each variant that would be keyed in a state without partitioned tables, if it had accumulators.
    pub fn accumulating_variants(&self, init: &str, step: &str) -> Vec<Value> {
        let (Some((_, events)), Ok(mut state)) =
            (events(&self.subset.items, &self.element), self.subset.state(init, step))
        else {
            return Vec::new();
        };
        state.share_all_but(&[]);
        let accumulates = |event: &Value| {
            let readings = self.subset.with(step, |step| Ok(self.readings(step, &state, event)));
            readings.is_ok_and(|it| it.keyed.is_ok() && !it.updates.demands.is_empty())
        };
        events.into_iter().map(|(_, event)| event).filter(accumulates).collect()
    }

    /// Returns why a `scan` over events has no [`sharing`](Self::sharing): the expression that makes a variant neither keyed nor
    /// global, if all tables are partitioned.
    ///
    /// `frequent` has the forms of some frequent elements. Their variants are blamed for not being keyed.
    pub fn why_not_shared(&self, init: &str, step: &str, frequent: &[Value]) -> Option<Unknown> {
        let (events, mut state) = (events(&self.subset.items, &self.element)?, self.subset.state(init, step).ok()?);
        let is_certain = |form: &&Value| events.1.iter().filter(|(name, _)| may_be(events.0, form, name)).count() == 1;
        let (frequent, tables) = (Vec::from_iter(frequent.iter().filter(is_certain).cloned()), state.tables());
        state.share_all_but(&tables.iter().map(String::as_str).collect::<Vec<_>>());
        let why = self.subset.with(step, |step| self.summarize(step, &mut state, &events, &frequent)).err()?;
        let in_detail = |(_, event): &(String, Value)| {
            let (items, own) =
                (&self.subset.items, self.subset.with(step, |step| Ok(self.readings(step, &state, event))).ok()?);
            own.keyed.err().filter(|it| *it == why && unknown::NO_COMMON_KEY.explains(it))?;
            let keyless = own.accesses.iter().find(|it| !has_key(items, std::slice::from_ref(it)));
            keyless.map(|it| unknown::NO_ELEMENT_KEY.at(&it.text)).or_else(|| conflict(items, &own.accesses))
        };
        events.1.iter().find_map(in_detail).or(Some(why))
    }

    fn readings(&self, step: &Function, state: &Part, event: &Value) -> Readings {
        let items = &self.subset.items;
        let ty = self.argument(&Value::Element, Passed::ByValue, step.parameters.get(1)).ty;
        let (event, mut evaluator) = (Typed { value: event.clone(), ty }, Evaluator::new(items).accumulating());
        let keyed = evaluator.step(step, state, event.clone()).and_then(|()| match evaluator.accesses.last() {
            Some(last) if !has_key(items, &evaluator.accesses) => Err(unknown::NO_COMMON_KEY.at(&last.text)),
            _ => Ok(()),
        });
        let global = Evaluator::new(items).global_step(step, state, event);
        let issues_beside_copy = evaluator.issues_ids && evaluator.uses_shared_table.get();
        Readings {
            keyed,
            issues_beside_copy,
            accesses: evaluator.accesses,
            updates: evaluator.updates.unwrap_or_default(),
            global,
        }
    }

    /// Evaluates each variant, and makes accumulators of the numbers that it demands, until none demands more.
    fn summarize(
        &self,
        step: &Function,
        state: &mut Part,
        (component, events): &Events,
        frequent: &[Value],
    ) -> Result<Vec<Readings>, Unknown> {
        let (mut all, mut blamed) = (Vec::new(), None);
        while let Some((name, event)) = events.get(all.len()) {
            let own = self.readings(step, state, event);
            let is_frequent = frequent.iter().any(|form| may_be(*component, form, name));
            match own.blame(is_frequent) {
                // A number that is added to a partial value may still become an accumulator.
                Some(why) if unknown::PARTIAL_USE.explains(&why) => blamed = blamed.or(Some(why)),
                why => why.map_or(Ok(()), Err)?,
            }
            let demands = match &own.global {
                Ok(global) if own.keyed.is_err() || !is_frequent => &global.updates.demands,
                _ => &own.updates.demands,
            };
            if let Some((.., why)) = demands.iter().find(|(field, monoid, _)| !state.accumulate(field, *monoid)) {
                return Err(why.clone());
            }
            if demands.is_empty() { all.push(own) } else { (all, blamed) = (Vec::new(), None) }
        }
        blamed.map_or(Ok(all), Err)
    }

    fn classify(&self, readings: Vec<Readings>, state: &Part, (component, events): &Events) -> Option<Sharing<'a>> {
        let (mut all, mut links, mut variants, mut updated) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        let misorders_ids = readings.iter().any(|it| it.issues_beside_copy);
        for ((name, event), Readings { keyed, mut accesses, updates, global, .. }) in events.iter().zip(readings) {
            let is_keyed = keyed.is_ok() && updates.demands.is_empty();
            if is_keyed {
                all.append(&mut accesses);
                updated.push(updates);
            }
            let mut variant =
                Variant { name: name.clone(), element: event.clone(), is_keyed, emits: None, merges: Vec::new() };
            // The links of a keyed variant must not restrict the key.
            match global.ok().filter(|it| it.updates.demands.is_empty() && (!is_keyed || it.links.is_empty())) {
                Some(mut global) => {
                    links.append(&mut global.links);
                    updated.push(global.updates);
                    (variant.emits, variant.merges) = (Some(global.emits), global.merges);
                }
                None if is_keyed => {}
                None => return None,
            }
            variants.push(variant);
        }
        let accesses = Accesses::with_links(&self.subset.items, all, links).ok()?;
        let may_overflow = Updates::may_overflow(&updated);
        let wraps = Updates::wrap(&updated);
        let mut accumulators = state.accumulators();
        // Only a stored plan has parts that may overflow, and those have wrapped.
        accumulators.iter_mut().for_each(|it| it.is_checked = it.monoid == Monoid::Sum && !wraps && !may_overflow);
        Some(Sharing {
            accesses,
            component: *component,
            variants,
            accumulators,
            may_overflow,
            wraps: wraps || self.subset.wraps,
            misorders_ids,
            may_copy_ids: state.may_share_ids(&self.subset.items),
        })
    }
}

/// Returns whether the accesses for one variant have a key in common, or there are none. The key may differ between the variants
/// of the enums within that variant.
fn has_key(items: &Items, accesses: &[Access]) -> bool {
    let mut cases = SHARING_CASES_MAX;
    has_key_by_cases(items, accesses, &mut Vec::new(), &mut cases)
}

/// Names two accesses that each have a key, but no common one. It prefers two of one table, which other keys can seldom reconcile.
pub(crate) fn conflict(items: &Items, accesses: &[Access]) -> Option<Unknown> {
    let mut distinct: Vec<&Access> = Vec::new();
    for access in accesses.iter().filter(|it| has_key(items, std::slice::from_ref(it))) {
        if !distinct.iter().any(|it| it.table == access.table && it.entry.value == access.entry.value) {
            distinct.push(access);
        }
    }
    let pairs = distinct.iter().enumerate().flat_map(|(at, later)| distinct[..at].iter().map(move |it| [*it, *later]));
    let conflicts = pairs.filter(|pair| !has_key(items, &pair.map(Access::clone)));
    let [one, other] = conflicts.min_by_key(|[one, other]| one.table != other.table)?;
    let cause = if one.table == other.table { unknown::TWO_ENTRIES } else { unknown::TWO_TABLES };
    Some(cause.at(format!("{}{}{}", one.text, unknown::AND, other.text)))
}

fn has_key_by_cases(items: &Items, accesses: &[Access], decided: &mut Vec<Value>, cases: &mut usize) -> bool {
    fn parts(value: &Value) -> Vec<&Value> {
        let inner = if matches!(value, Value::Tuple(_) | Value::Made(..)) { value.parts() } else { Vec::new() };
        inner.into_iter().flat_map(parts).chain([value]).collect()
    }
    // Entries that all have a new ID belong to the partition that issues it, so any key will do for them, such as the element.
    let element = Value::Element;
    let mut candidates = accesses.iter().flat_map(|access| parts(&access.entry.value)).chain([&element]);
    let is_common = |all: Accesses| candidates.any(|key| all.are_separated_by(key).is_ok());
    if accesses.is_empty() || Accesses::new(items, accesses.to_vec()).is_ok_and(is_common) {
        return true;
    }
    let undecided = accesses.iter().find_map(|access| access.entry.value.undecided(decided));
    let Some((subject, variant)) = undecided.filter(|_| *cases > 0) else { return false };
    *cases -= 1;
    decided.push(subject.clone());
    let found = items.variants(variant).into_iter().all(|case| {
        let mut remaining = accesses.to_vec();
        remaining.iter_mut().for_each(|access| access.entry.value = access.entry.value.assuming(subject, case));
        remaining.retain(|access| access.entry.value != Value::Never);
        has_key_by_cases(items, &remaining, decided, cases)
    });
    decided.pop();
    found
}

/// The position of the event in an element, and each variant with the element as it is for that variant.
type Events = (Option<usize>, Vec<(String, Value)>);

/// Finds the enum that an element is, or else the first one among the components of a tuple.
fn events(items: &Items, element: &Type) -> Option<Events> {
    let cases = |ty: &Type, event: &Value| -> Option<Vec<(String, Value)>> {
        let names = match ty {
            Type::Own(name) if items.data.contains_key(name) && items.constructor(name).is_none() => {
                items.variants(name)
            }
            Type::Std(Container::Option, _) => vec![SOME, NONE],
            _ => return None,
        };
        let case = |name: &str| {
            let declared = items.constructor(name).into_iter().flat_map(|(_, fields)| fields);
            let fields = declared.map(|(field, _)| field.as_str()).chain((name == SOME).then_some("0"));
            (
                name.to_string(),
                Value::made(name, fields.map(|field| (field.into(), event.payload(name, field))).collect()),
            )
        };
        Some(names.into_iter().map(case).collect())
    };
    let Type::Tuple(types) = element else { return Some((None, cases(element, &Value::Element)?)) };
    let component = |at: usize| Value::Element.field(&at.to_string());
    let (at, cases) = types.iter().enumerate().find_map(|(at, ty)| Some((at, cases(ty, &component(at))?)))?;
    let within = |(name, event): (String, Value)| {
        (
            name,
            Value::tuple(
                (0..types.len()).map(|other| if other == at { event.clone() } else { component(other) }).collect(),
            ),
        )
    };
    Some((Some(at), cases.into_iter().map(within).collect()))
}
