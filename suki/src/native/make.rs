//! Compiled operators, before they have a place.

use super::code::decode;
use super::data::Element;
use super::hop;
use super::op;
use super::pick::{Picks, owner};
use super::site::Site;
use super::untyped::Untyped;
use crate::problem::Place;
use std::any::TypeId;
use std::fmt;
use std::sync::Arc;
use suki_ir::Op;
use suki_physical::Partitions;
#[cfg(test)]
use suki_runtime::value::{Value, ValueError};
use suki_runtime::wire::WireError;

/// Builds an operator at one instance of its place.
pub(super) type Build = Arc<dyn Fn(&mut Site<'_, '_>) + Send + Sync>;

/// A [`Build`] before it is shared. Boxing a closure takes less generic code than creating an `Arc` of it.
type Boxed = Box<dyn Fn(&mut Site<'_, '_>) + Send + Sync>;

/// A compiled operator: makes as many of them as there are instances of its place.
#[derive(Clone)]
pub struct Make {
    /// What it takes.
    pub(super) inputs: Vec<Type>,
    /// What it yields.
    pub(super) element: Type,
    pub(super) build: Build,
    /// Of a hop, the end that sends; `build` is the one that receives.
    pub(super) leave: Option<Build>,
    /// What a hop or log carries.
    pub(super) carried: Option<Type>,
    /// The key by which a channel or log of a plan is partitioned.
    pub(super) key: Option<Picks>,
    /// Whether serde has another path to that key than Rust.
    pub(super) is_key_translated: bool,
    /// Makes the operators that a plan may add to combine the input of this aggregate.
    pub(super) partial: fn(&Op) -> Option<Make>,
    /// Makes the `fold` that merges the partial results of this one.
    pub(super) merging: Option<Arc<dyn Fn(op::fields::Parts) -> Make + Send + Sync>>,
    /// Where it is written; none for one that a plan adds.
    pub(crate) at: Option<Place>,
    /// The services whose methods its closures call.
    pub(crate) services: Option<crate::Services>,
    /// Its closures in textual order.
    #[cfg(test)]
    pub(super) closures: Vec<Untyped>,
}

impl Make {
    /// An operator that takes `inputs` and yields `element`.
    pub(super) fn new<const N: usize>(
        inputs: [Type; N],
        element: Type,
        build: impl Fn(&mut Site<'_, '_>) + Send + Sync + 'static,
    ) -> Self {
        Make::boxed(&inputs, element, Box::new(build))
    }

    /// The body of [`Make::new`], which is compiled once and not for each closure.
    fn boxed(inputs: &[Type], element: Type, build: Boxed) -> Self {
        Make {
            inputs: inputs.into(),
            element,
            build: build.into(),
            leave: None,
            carried: None,
            key: None,
            is_key_translated: false,
            partial: |_| None,
            merging: None,
            at: None,
            services: None,
            #[cfg(test)]
            closures: Vec::new(),
        }
    }

    /// The same with its closures for the reference meaning.
    #[cfg(test)]
    pub(super) fn with<const N: usize>(self, closures: [Untyped; N]) -> Self {
        Make { closures: closures.into(), ..self }
    }

    /// The same.
    #[cfg(not(test))]
    pub(super) fn with<const N: usize>(self, _: [Untyped; N]) -> Self {
        self
    }

    /// An operator with two ends, between which there are elements of another type.
    pub(super) fn hop<const N: usize>(
        inputs: [Type; N],
        carried: Type,
        element: Type,
        leave: impl Fn(&mut Site<'_, '_>) + Send + Sync + 'static,
        arrive: impl Fn(&mut Site<'_, '_>) + Send + Sync + 'static,
    ) -> Self {
        Make::boxed(&inputs, element, Box::new(arrive)).leaving(carried, Box::new(leave))
    }

    fn leaving(self, carried: Type, leave: Boxed) -> Self {
        Make { leave: Some(leave.into()), carried: Some(carried), ..self }
    }

    /// What rustc calls the elements that it yields.
    pub fn element(&self) -> &'static str {
        self.element.name
    }
}

impl fmt::Debug for Make {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "an operator that yields {}", self.element.name)
    }
}

/// A type of elements, with what plans do to streams of any type.
#[derive(Clone, Copy)]
pub(super) struct Type {
    id: TypeId,
    /// What rustc calls it.
    pub name: &'static str,
    /// See [`Type::plain`].
    plain: &'static Plain,
    /// An encoded element for people.
    pub show: fn(&[u8]) -> String,
    /// The key of an encoded element; none if it lacks a field.
    pub key: fn(&[u8], &Picks) -> Option<Vec<u8>>,
    /// An element as an untyped value, and back.
    #[cfg(test)]
    pub read: fn(&[u8]) -> Result<Value, ValueError>,
    #[cfg(test)]
    #[allow(dead_code, reason = "only the tests of whole programs use it")]
    pub value: fn(&dyn std::any::Any) -> Option<Value>,
    #[cfg(test)]
    pub write: fn(&Value) -> Result<Vec<u8>, ValueError>,
}

impl Type {
    pub fn of<T: Element>() -> Self {
        Type {
            id: TypeId::of::<T>(),
            name: std::any::type_name::<T>(),
            plain: &const { Plain::of::<T>() },
            show: show::<T>,
            key: key::<T>,
            #[cfg(test)]
            read: suki_runtime::value::received::<T>,
            #[cfg(test)]
            value: |element| suki_runtime::value::to_value(element.downcast_ref::<T>()?).ok(),
            #[cfg(test)]
            write: suki_runtime::value::sent::<T>,
        }
    }

    /// Returns the operator `op` for this type, if it is one that a plan may add to a stream of any type.
    pub fn plain(self, op: &Op) -> Option<Make> {
        let Plain { forward, leave, arrive, batch, all_ticks, barrier } = *self.plain;
        Some(match op {
            Op::Union | Op::Unordered | Op::ArrivalOrder | Op::EndAtomic => Make::new([self; 2], self, forward),
            Op::Send { .. } | Op::Broadcast { .. } | Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => {
                Make::hop([self], self, self, leave, arrive)
            }
            Op::Batch(_) => Make::new([self], self, batch),
            Op::Barrier(step) => op::barrier::step(*step, self, barrier),
            Op::Persist => Make::new([self], self, forward),
            Op::AllTicks | Op::AllTicksAtomic => Make::new([self], self, all_ticks),
            _ => return None,
        })
    }

    /// Returns the partition, out of `parts`, that owns the `key` of an encoded element.
    ///
    /// # Errors
    /// Fails if `payload` does not encode this type.
    pub fn part(&self, payload: &[u8], key: &Picks, parts: Partitions) -> Result<u32, WireError> {
        let invalid = || WireError::Message(format!("the payload is not a valid `{}`", self.name));
        Ok(owner(&(self.key)(payload, key).ok_or_else(invalid)?, parts))
    }
}

impl PartialEq for Type {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

fn show<T: Element>(payload: &[u8]) -> String {
    match decode::<T>(payload) {
        Ok(element) => format!("{element:?}"),
        Err(error) => error.to_string(),
    }
}

fn key<T: Element>(payload: &[u8], picks: &Picks) -> Option<Vec<u8>> {
    let Ok(element) = decode::<T>(payload) else { return None };
    picks.encoded(&element)
}

/// The typed parts of the operators that a plan may add to any stream.
///
/// Plans are loaded at run time, so rustc compiles everything that is reachable from here for every element type of a program. Keep
/// whatever does not touch an element out of these functions.
#[derive(Clone, Copy)]
struct Plain {
    forward: fn(&mut Site<'_, '_>),
    leave: fn(&mut Site<'_, '_>),
    arrive: fn(&mut Site<'_, '_>),
    batch: fn(&mut Site<'_, '_>),
    all_ticks: fn(&mut Site<'_, '_>),
    barrier: op::barrier::Typed,
}

impl Plain {
    const fn of<T: Element>() -> Self {
        Plain {
            forward: op::forward::<T>,
            leave: hop::leave_unchanged::<T>,
            arrive: hop::arrive_unchanged::<T>,
            batch: op::enter_tick::<T>,
            all_ticks: op::leave_tick::<T>,
            barrier: op::barrier::Typed::of::<T>(),
        }
    }
}
