//! Partial partitioning of a `scan`: some tables of its state are partitioned, and every partition has a copy of the rest.
//!
//! The step is evaluated once for each variant of its event. A *keyed* variant only reads the shared state, and accesses single
//! entries of the partitioned tables. A *global* variant may change the shared state, and uses those tables only in *sweeps*, which
//! treat each entry by itself. So every partition can apply it to its own entries, and all reach the same shared state.

use crate::eval::{Access, Evaluator, Part, Typed};
use crate::items::Items;
use crate::limits::{SHARING_CASES_MAX, SHARING_TABLES_MAX};
use crate::split::Accesses;
use crate::syntax::Function;
use crate::types::{Container, Type};
use crate::unknown::{self, Unknown};
use crate::value::{NONE, SOME, Value};
use crate::{Passed, Reader};

/// The places at which a global event emits elements.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Emits {
    /// Outside sweeps. Every partition would emit the same elements there.
    pub once: bool,
    /// In sweeps. Each partition emits those of its own entries there.
    pub per_entry: bool,
}

#[derive(Debug)]
struct Variant {
    name: String,
    /// The element as it is for this variant.
    element: Value,
    is_keyed: bool,
    /// Set if the variant is global. One that only reads the shared state is both.
    emits: Option<Emits>,
}

/// The division of a state into partitioned tables and shared state.
#[derive(Debug)]
pub struct Sharing<'a> {
    /// The accesses of the keyed variants. There are none if the whole state is shared.
    pub accesses: Accesses<'a>,
    /// The component of the element that is the event, unless the element itself is.
    component: Option<usize>,
    variants: Vec<Variant>,
}

impl Sharing<'_> {
    /// Lists the variants that an element may have. It is given as a function of some other element.
    fn possible<'s>(&'s self, element: &Value) -> impl Iterator<Item = &'s Variant> + use<'s> {
        let event = self.component.map_or_else(|| element.clone(), |at| element.field(&at.to_string()));
        self.variants.iter().filter(move |variant| event.is(&variant.name).as_boolean() != Some(false))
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

    /// Returns whether all `elements` are of global variants, and have each result exactly once. `all_emit` returns the condition
    /// under which every partition emits its results for an element. Otherwise only the first one does.
    pub fn emits_once(&self, elements: &[Value], all_emit: impl Fn(&Value) -> Value) -> bool {
        elements.iter().flat_map(|element| self.possible(element)).all(|variant| {
            let known = variant.emits.zip(all_emit(&variant.element).as_boolean());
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
        let found = events(&self.subset.items, &self.element).and_then(|events| {
            let state = self.subset.state(init, step).ok()?;
            (state.tables().len() <= SHARING_TABLES_MAX).then(|| (self.clone(), events, state))
        });
        found.into_iter().flat_map(move |(reader, (component, events), mut state)| {
            let tables = state.tables();
            let mut choices: Vec<u32> = (0..1 << tables.len()).collect();
            choices.sort_by_key(|chosen| chosen.count_zeros());
            choices.into_iter().filter_map(move |chosen| {
                let partitioned = (0..tables.len()).filter(|at| chosen >> at & 1 == 1).map(|at| tables[at].as_str());
                let partitioned: Vec<&str> = partitioned.collect();
                state.share_all_but(&partitioned);
                let (accesses, variants) =
                    reader.subset.with(step, |step| Ok(reader.classify(step, &state, &events))).ok()??;
                let is_used = |table: &&str| accesses.iter().any(|(accessed, ..)| accessed == *table);
                let has_both = variants.iter().any(|it| it.is_keyed) && variants.iter().any(|it| !it.is_keyed);
                (has_both && partitioned.iter().all(is_used)).then_some(Sharing { accesses, component, variants })
            })
        })
    }

    /// Returns why a `scan` over events has no [`sharing`](Self::sharing): the expression that makes a variant neither keyed nor
    /// global, if all tables are partitioned.
    pub fn why_not_shared(&self, init: &str, step: &str) -> Option<Unknown> {
        self.why_not_shared_by(init, step, &[])
    }

    /// Returns the reason of [`why_not_shared`](Self::why_not_shared), given the forms of some `frequent` elements. Their variants are
    /// blamed for not being keyed.
    pub fn why_not_shared_by(&self, init: &str, step: &str, frequent: &[Value]) -> Option<Unknown> {
        let items = &self.subset.items;
        let ((component, events), mut state) = (events(items, &self.element)?, self.subset.state(init, step).ok()?);
        let event_of = |form: &Value| component.map_or_else(|| form.clone(), |at| form.field(&at.to_string()));
        let is_frequent = |name: &str| frequent.iter().any(|form| event_of(form).is(name).as_boolean() == Some(true));
        let tables = state.tables();
        state.share_all_but(&tables.iter().map(String::as_str).collect::<Vec<_>>());
        let first = |step: &Function| {
            let ty = self.argument(&Value::Element, Passed::ByValue, step.parameters.get(1)).ty;
            events.iter().try_for_each(|(name, event)| {
                let (event, mut keyed) = (Typed { value: event.clone(), ty: ty.clone() }, Evaluator::new(items));
                let as_keyed = keyed.step(step, &state, event.clone());
                match (as_keyed, Evaluator::new(items).global_step(step, &state, event), keyed.accesses.last()) {
                    (_, Ok(_), _) => Ok(()),
                    (Ok(()), ..) if has_key(items, &keyed.accesses) => Ok(()),
                    (Ok(()), _, Some(access)) => Err(unknown::NO_COMMON_KEY.at(&access.text)),
                    (Err(why), ..) if is_frequent(name) => Err(why),
                    // A variant that accesses single entries is meant to be frequent, unless it fails in a sweep.
                    (Err(why), Err(as_global), Some(_)) if !as_global.is_within_sweep() => Err(why),
                    (_, Err(why), _) => Err(why),
                }
            })
        };
        self.subset.with(step, first).err()
    }

    fn classify(
        &self,
        step: &Function,
        state: &Part,
        events: &[(String, Value)],
    ) -> Option<(Accesses<'a>, Vec<Variant>)> {
        let items = &self.subset.items;
        let (mut all, mut links, mut variants) = (Vec::new(), Vec::new(), Vec::new());
        let ty = self.argument(&Value::Element, Passed::ByValue, step.parameters.get(1)).ty;
        for (name, event) in events {
            let event = Typed { value: event.clone(), ty: ty.clone() };
            let mut evaluator = Evaluator::new(items);
            let is_keyed = evaluator.step(step, state, event.clone()).is_ok() && has_key(items, &evaluator.accesses);
            if is_keyed {
                all.append(&mut evaluator.accesses);
            }
            // The links of a keyed variant must not restrict the key.
            let global = Evaluator::new(items).global_step(step, state, event.clone()).ok();
            let (emits, own) = global.filter(|(_, links)| !is_keyed || links.is_empty()).unzip();
            links.extend(own.into_iter().flatten());
            if !is_keyed && emits.is_none() {
                return None;
            }
            variants.push(Variant { name: name.clone(), element: event.value, is_keyed, emits });
        }
        Some((Accesses::with_links(items, all, links).ok()?, variants))
    }
}

/// Returns whether the accesses for one variant have a key in common, or there are none. The key may differ between the variants
/// of the enums within that variant.
fn has_key(items: &Items, accesses: &[Access]) -> bool {
    let mut cases = SHARING_CASES_MAX;
    has_key_by_cases(items, accesses, &mut Vec::new(), &mut cases)
}

fn has_key_by_cases(items: &Items, accesses: &[Access], decided: &mut Vec<Value>, cases: &mut usize) -> bool {
    fn parts(value: &Value) -> Vec<&Value> {
        let inner = if matches!(value, Value::Tuple(_) | Value::Made(..)) { value.parts() } else { Vec::new() };
        inner.into_iter().flat_map(parts).chain([value]).collect()
    }
    let mut candidates = accesses.iter().flat_map(|access| parts(&access.entry.value));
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
