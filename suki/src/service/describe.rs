//! The description of a service, which the code from `#[suki::service]` builds. Programs do not use this module directly.

use super::arguments::{self, Fields, Names, Parameters, Value};
use super::context::Scope;
use super::conversion::{self, Conversion};
use super::effect::{EffectHandler, Running};
use super::table::{self, ReadTable, Table};
use super::{Attempt, Context, Service, round_trip};
use crate::problem::{Place, Problem};
use std::any::{Any, TypeId, type_name};
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::time::Duration;
use suki_gateway::BadJson;
use suki_runtime::client::application::Error;
use suki_runtime::client::json;
use suki_runtime::poison::keyed::SavedState;
use suki_runtime::wire::named;

/// The default time for which the reply to a call with an idempotency key is stored.
const IDEMPOTENCY_WINDOW: Duration = Duration::from_secs(24 * 60 * 60);

/// The type of a key, parameter or result.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Type {
    /// The name as rustc prints it.
    pub name: &'static str,
    /// Decodes a value, which an earlier version may have written, and encodes it again.
    pub(super) recode: fn(&[u8]) -> Returned,
}

impl Type {
    pub(super) fn of<T: Value>() -> Self {
        Type { name: type_name::<T>(), recode: |bytes| arguments::encode(&arguments::decode::<T>(bytes)?) }
    }
}

/// A service without its type.
pub struct Descriptor {
    /// The name in calls and in stored state.
    pub name: &'static str,
    /// The documentation of its `impl` block.
    pub docs: &'static str,
    /// The type of its keys.
    pub key: Type,
    /// Parses a key, and returns the text that identifies it.
    pub canonical_key: fn(&str) -> Result<String, String>,
    /// The methods that can be called by name.
    pub methods: Vec<Method>,
    pub(super) effects: Vec<Effect>,
    /// The sources of nondeterminism that the macro has seen.
    pub(super) problems: Vec<Problem>,
    pub(super) idempotency_window: Duration,
    pub(super) module: &'static str,
    pub(super) at: Place,
    pub(super) new_table: fn() -> Box<dyn Table>,
    pub(super) read_table: ReadTable,
    pub(super) encode_state: fn(&dyn Any, &mut Vec<u8>) -> Result<(), String>,
    /// Whether every state is known to survive its encoding.
    pub(super) is_transparent: bool,
    /// Saves a state for rollback. The second argument is `is_transparent`.
    pub(super) save_state: fn(&dyn Any, bool, &mut SavedState),
    /// The version of the state.
    pub(super) version: u32,
    /// By the version that they read, including the current one.
    pub(super) conversions: BTreeMap<u32, Conversion>,
}

impl Descriptor {
    /// Checks that a stored key is one that callers of this version can name.
    pub(super) fn check_key(&self, key: &str) -> Result<(), String> {
        match (self.canonical_key)(key) {
            Ok(text) if text == key => Ok(()),
            Ok(text) => Err(format!("its key is no `{}`: that prints it as {text:?}", self.key.name)),
            Err(why) => Err(format!("its key is no `{}`: {why}", self.key.name)),
        }
    }
}

/// A method that can be called by name.
pub struct Method {
    /// The name.
    pub name: &'static str,
    /// The documentation.
    pub docs: &'static str,
    /// Whether it takes `&self`.
    pub is_read: bool,
    /// Whether clients may call it. Only timers, messages and effects call the others.
    pub is_public: bool,
    /// The names and types of the parameters, without the context.
    pub parameters: Vec<(&'static str, Type)>,
    /// The type of the result.
    pub result: Type,
    pub(super) names: Names,
    /// The type of the function item, by which `then` finds the method.
    pub(super) function: TypeId,
    pub(super) body: Body,
    pub(super) recode_arguments: fn(Names, &[u8]) -> Returned,
    read_json: fn(Names, &str) -> Result<Vec<u8>, serde_json::Error>,
    write_json: fn(&[u8]) -> Result<String, String>,
}

/// The encoded result of a method, or the reason why its arguments do not fit.
pub(super) type Returned = Result<Vec<u8>, String>;
type Read = Box<dyn Fn(&dyn Any, &Scope<'_>) -> Returned + Send + Sync>;
type Write = Box<dyn Fn(&mut dyn Any, &Scope<'_>) -> Returned + Send + Sync>;

/// The code of a method. It takes the state of a key.
pub(super) enum Body {
    Read(Read),
    Write(Write),
}

impl Method {
    /// Encodes the arguments in a JSON object. An empty text counts as `{}`.
    ///
    /// # Errors
    /// Fails if a field is missing or unknown, or has another type.
    pub fn arguments_from_json(&self, text: &str) -> Result<Vec<u8>, BadJson> {
        (self.read_json)(self.names, if text.trim().is_empty() { "{}" } else { text }).map_err(|error| {
            let text = error.to_string();
            BadJson::new(text.rsplit_once(" at line ").map_or(&text, |(what, _)| what), error.line(), error.column())
        })
    }

    /// Converts an encoded result to JSON, as [`json::write`] does.
    ///
    /// # Errors
    /// Fails if the running version returns another type.
    pub fn result_to_json(&self, result: &[u8]) -> Result<String, Error> {
        (self.write_json)(result).map_err(Error::UnreadableResult)
    }
}

type Start = Box<dyn Fn(Attempt, &[u8]) -> Result<Running<Vec<u8>>, String> + Send + Sync>;

/// The handler of an effect.
pub(super) struct Effect {
    pub name: &'static str,
    pub function: TypeId,
    pub start: Start,
    pub value: Type,
    pub result: Type,
}

/// The facts about a method that its type does not show.
pub struct Signature {
    /// See [`Method::name`].
    pub name: &'static str,
    /// See [`Method::docs`].
    pub docs: &'static str,
    /// See [`Method::is_public`].
    pub is_public: bool,
    /// The names of the parameters.
    pub parameters: Names,
}

/// A builder for the descriptor of `S`.
pub struct Builder<S>(Descriptor, PhantomData<S>);

const OWN_STATE: &str = "the table of a service has states of its type";

impl<S: Service> Builder<S> {
    /// Begins a service that is declared in `module`.
    #[track_caller]
    pub fn new(name: &'static str, docs: &'static str, module: &'static str) -> Self {
        let descriptor = Descriptor {
            name,
            docs,
            // A key is stored as text.
            key: Type { name: type_name::<S::Key>(), ..Type::of::<String>() },
            canonical_key: |text| text.parse::<S::Key>().map(|key| key.to_string()).map_err(|error| error.to_string()),
            methods: Vec::new(),
            effects: Vec::new(),
            problems: Vec::new(),
            idempotency_window: IDEMPOTENCY_WINDOW,
            module,
            at: std::panic::Location::caller(),
            new_table: table::new::<S>,
            read_table: table::read::<S>,
            encode_state: |state, out| named::encode(state.downcast_ref::<S>().expect(OWN_STATE), out),
            is_transparent: crate::transparency::is_transparent_with_names::<S>(),
            save_state: |state, is_transparent, to| {
                let state = state.downcast_ref::<S>().expect(OWN_STATE);
                let is_restorable = named::encode(state, &mut to.encoded).is_ok() && is_transparent;
                to.clone = (!is_restorable).then(|| Box::new(state.clone()) as Box<dyn Any>);
            },
            version: 1,
            conversions: BTreeMap::new(),
        };
        Builder(descriptor, PhantomData)
    }

    /// Sets the time for which idempotency keys are stored.
    pub fn idempotency_window(&mut self, window: Duration) {
        self.0.idempotency_window = window;
    }

    /// Sets the version of the state.
    pub fn version(&mut self, version: u32) {
        self.0.version = version;
    }

    /// Adds the function that converts the state of a key from another version.
    pub fn convert<Old: Value>(&mut self, version: u32, convert: fn(Old) -> S) {
        self.0.conversions.insert(version, conversion::new(convert));
    }

    /// Adds a method on `&self`. `body` calls the function `F`.
    pub fn read<F: 'static, P: Parameters, R: Value>(
        &mut self,
        signature: Signature,
        _: F,
        body: fn(&S, &Context<'_, S>, P) -> R,
    ) {
        let names = signature.parameters;
        let body: Read = Box::new(move |state, scope| {
            let arguments = named::decode(Fields::<P>::new(names), scope.call.arguments)?;
            Ok(encode_result(&body(state.downcast_ref().expect(OWN_STATE), &Context::new(scope), arguments)))
        });
        self.add::<F, P, R>(signature, Body::Read(body));
    }

    /// Adds a method on `&mut self`. `body` calls the function `F`.
    pub fn write<F: 'static, P: Parameters, R: Value>(
        &mut self,
        signature: Signature,
        _: F,
        body: fn(&mut S, &mut Context<'_, S>, P) -> R,
    ) {
        let (names, is_transparent) = (signature.parameters, self.0.is_transparent);
        let body: Write = Box::new(move |state, scope| {
            let arguments = named::decode(Fields::<P>::new(names), scope.call.arguments)?;
            let state = state.downcast_mut().expect(OWN_STATE);
            let result = encode_result(&body(state, &mut Context::new(scope), arguments));
            if !is_transparent {
                round_trip::check_write(state);
            }
            Ok(result)
        });
        self.add::<F, P, R>(signature, Body::Write(body));
    }

    fn add<F: 'static, P: Parameters, R: Value>(&mut self, signature: Signature, body: Body) {
        let Signature { name, docs, is_public, parameters: names } = signature;
        self.0.methods.push(Method {
            name,
            docs,
            is_read: matches!(body, Body::Read(_)),
            is_public,
            parameters: names.iter().copied().zip(P::types()).collect(),
            result: Type::of::<R>(),
            names,
            function: TypeId::of::<F>(),
            body,
            recode_arguments: |names, bytes| named::decode(Fields::<P>::new(names), bytes)?.encode(names),
            read_json: |names, text| {
                json::parse_seed(Fields::<P>::new(names), text)?.encode(names).map_err(serde::de::Error::custom)
            },
            write_json: |bytes| arguments::decode::<R>(bytes).map(|result| json::write(&result)),
        });
    }

    /// Adds the handler of an effect.
    pub fn effect<F: EffectHandler<T, R>, T: Value, R: Value>(&mut self, name: &'static str, handler: F) {
        let start: Start = Box::new(move |attempt, bytes| {
            let running = handler.start(attempt, arguments::decode(bytes)?);
            Ok(Box::pin(async move { arguments::encode(&running.await?) }))
        });
        let (value, result) = (Type::of::<T>(), Type::of::<R>());
        self.0.effects.push(Effect { name, function: TypeId::of::<F>(), start, value, result });
    }

    /// Records that `function` uses the nondeterministic `path` at this position.
    pub fn nondeterminism(&mut self, at: Place, function: &str, path: &str, help: &str) {
        let message = format!("`{}::{function}` is not deterministic: it uses `{path}`", self.0.name);
        self.0.problems.push(Problem::new(at, message, format!("methods run at every replica; {help}")));
    }

    /// Returns the descriptor.
    pub fn finish(mut self) -> Descriptor {
        self.0.conversions.insert(self.0.version, conversion::identity::<S>());
        self.0
    }
}

/// Panics if the result has no encoding, so that the call is rolled back.
fn encode_result(result: &impl Value) -> Vec<u8> {
    arguments::encode(result).unwrap_or_else(|why| panic!("cannot encode the result: {why}"))
}
