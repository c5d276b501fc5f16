//! Type-erased requests and replies.

use super::Call;
use crate::clients::{At, Value};
use crate::{Data, lower};
use std::any::Any;

/// A type-erased request, with the name of its input.
#[derive(Debug)]
pub struct Asked {
    pub(super) port: &'static str,
    pub(super) value: Value,
}

impl Asked {
    /// Wraps `element` as a request for the input `port`.
    pub fn new<T: Data + Send>(port: &'static str, element: T) -> Self {
        Self { port, value: Value::new(element) }
    }
}

/// A reply that can have one of several types, because several outputs answer the same input.
#[derive(Clone, Debug)]
pub struct Told(At);

impl Told {
    pub(super) fn new(reply: At) -> Self {
        Self(reply)
    }

    /// Returns the reply if it has the type `T`.
    pub fn get<T: 'static>(&self) -> Option<&T> {
        self.0.value.get()
    }

    /// The answer as the type that a caller expects: its own, or this one.
    pub(super) fn take<T: 'static>(self) -> Option<T> {
        let mut own: Option<Self> = Some(self);
        if let Some(told) = (&mut own as &mut dyn Any).downcast_mut::<Option<T>>() {
            return told.take();
        }
        own?.0.value.take()
    }
}

/// Registers a field of the input `port` that the client library fills in, such as the request ID.
///
/// `path` names the field, and `set` writes it. `#[suki::flow]` generates calls to this function.
pub fn numbered<T: 'static>(port: &'static str, path: &'static str, set: fn(&mut T, &Call)) {
    lower::workload(|workload| workload.numbered(port, path, set));
}
