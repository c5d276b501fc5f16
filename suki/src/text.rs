//! Support for the code that the attribute macros generate. Programs do not use this module directly.
//!
//! The macros record the source text of closures and types here. An operator finds its closures by the source position of
//! its call.

mod literal;

use crate::problem::Place;
pub use literal::Literal;
use std::cell::RefCell;
use std::mem::discriminant;
use std::panic::Location;
use suki_names::definitions;
pub use suki_names::definitions::DefinitionKind;

/// A call in a flow function.
#[derive(Debug)]
pub struct Site {
    /// The index of the call within the function.
    pub id: u32,
    /// The position of the method name, as `#[track_caller]` reports it.
    pub at: Place,
    /// The facts declared on an output.
    pub facts: &'static [&'static str],
    /// The arguments of the call.
    pub arguments: &'static [Argument],
}

/// An argument of a call.
#[derive(Debug)]
pub struct Argument {
    /// The source text of a closure, function or constant. Empty for other arguments.
    pub text: &'static str,
    /// The free names in the text.
    pub names: &'static [&'static str],
    /// The index of the enclosing function's parameter, if the argument is one. The caller then supplies the text.
    pub parameter: Option<usize>,
    /// The position at which the argument starts.
    pub at: Place,
}

/// A function, constant or type of the author's crate that a flow may use. See [`definitions::Definition`].
#[derive(Debug)]
pub struct Reached {
    /// The way in which it affects other code.
    pub kind: DefinitionKind,
    /// The spellings that refer to it.
    pub names: &'static [&'static str],
    /// The spellings that it uses.
    pub mentions: &'static [&'static str],
    /// The hash of its tokens.
    pub hash: u64,
}

/// Records the definitions that the flow function which has just been entered may use.
pub fn reaches(reached: &[Reached]) {
    let owned = |words: &[&str]| words.iter().map(ToString::to_string).collect();
    crate::lower::reaches(&mut reached.iter().map(|it| definitions::Definition {
        kind: it.kind,
        names: owned(it.names),
        mentions: owned(it.mentions),
        hash: it.hash,
    }));
}

/// A type definition recorded by `#[suki::data]`.
#[derive(Debug)]
pub struct Definition {
    /// Returns the type's name as rustc prints it.
    pub path: fn() -> &'static str,
    /// Whether the type is marked `partial`, so that `Eq`, `Ord` and `Hash` are not derived.
    pub is_partial: bool,
    /// The attributes of the type, its variants and its fields, without documentation.
    pub attributes: &'static str,
    /// The source text of the definition.
    pub text: &'static str,
    /// Returns the names of the field types as rustc prints them.
    pub fields: fn() -> Vec<&'static str>,
}
inventory::collect!(Definition);

impl Definition {
    /// Returns the definition of the type that rustc names `path`.
    pub(crate) fn at(path: &str) -> Option<&'static Self> {
        inventory::iter::<Self>.into_iter().find(|it| (it.path)() == path)
    }
}

/// The source of a [`Definition`] with its attributes and documentation, for the OpenAPI document.
#[derive(Debug)]
pub struct Source {
    /// Returns the type's name as rustc prints it.
    pub path: fn() -> &'static str,
    /// The source text.
    pub text: &'static str,
}
inventory::collect!(Source);

/// The name of a type that [`transparent!`](crate::transparent) declares, as rustc prints it.
#[derive(Debug)]
pub struct Transparent(pub fn() -> &'static str);
inventory::collect!(Transparent);

/// The name of a type that stands for a location, a tick or a scope, as rustc prints it.
#[derive(Debug)]
pub struct Marker(pub fn() -> &'static str);
inventory::collect!(Marker);

/// The name of a package that has a flow or a service, and is compiled without overflow checks.
#[derive(Debug)]
pub struct Unchecked(pub &'static str);
inventory::collect!(Unchecked);

/// The settings of a location, taken from its attribute.
#[derive(Clone, Debug)]
pub struct Declaration {
    pub(crate) name: &'static str,
    pub(crate) at: Place,
    pub(crate) members: Option<(&'static str, u64)>,
    pub(crate) constants: Vec<Taken>,
    pub(crate) wishes: suki_ir::Wishes,
}

impl Declaration {
    /// Declares a location named `name`.
    pub fn new(name: &'static str, at: Place) -> Self {
        Self { name, at, members: None, constants: Vec::new(), wishes: suki_ir::Wishes::default() }
    }

    /// Sets the number of members. `text` is the source of the expression, and `notes` records the constants in it.
    pub fn of_members(mut self, text: &'static str, members: u64, notes: impl FnOnce()) -> Self {
        FRAMES.with_borrow_mut(|frames| {
            frames.push(Frame::default());
        });
        notes();
        self.constants = FRAMES.with_borrow_mut(|frames| frames.pop().map(|frame| frame.taken).unwrap_or_default());
        self.members = Some((text, members));
        self
    }

    /// Sets the machine type.
    pub fn machine(mut self, machine: &str) -> Self {
        self.wishes.machine = Some(machine.to_string());
        self
    }

    /// Sets the regions of the machines or clients.
    pub fn region(mut self, region: &str) -> Self {
        self.wishes.region = Some(region.to_string());
        self
    }

    /// Sets the number of cores per machine.
    pub fn cpu(mut self, cores: f64) -> Self {
        self.wishes.cpu_milli = Some((cores * 1_000.0).round() as u32);
        self
    }

    /// Sets the memory per machine.
    pub fn memory_mib(mut self, memory_mib: u64) -> Self {
        self.wishes.memory_mib = Some(memory_mib);
        self
    }

    /// Lets the members of a cluster come and go.
    pub fn rejoin(mut self) -> Self {
        self.wishes.rejoin = true;
        self
    }

    /// Sets the number of members that a cluster can grow to.
    pub fn slots(mut self, slots: u64) -> Self {
        self.wishes.slots = Some(u32::try_from(slots).unwrap_or(u32::MAX));
        self
    }

    /// Gives the location a disk, which it syncs in the background if it `is_lazy`.
    pub fn durable(mut self, is_lazy: bool) -> Self {
        (self.wishes.durable, self.wishes.lazy) = (true, is_lazy);
        self
    }
}

/// Returns the caller's source position. `#[suki::flow]` places the call at the name of a method.
#[track_caller]
pub const fn here() -> Place {
    Location::caller()
}

/// A value, constant or type parameter that a closure captures.
#[derive(Clone, Debug)]
pub struct Taken {
    site: u32,
    pub(crate) name: &'static str,
    pub(crate) what: What,
}

/// What is taken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum What {
    /// A variable with its type, as Rust.
    Value(String, String),
    /// A constant with its type.
    Constant(String, String),
    /// A type parameter, as rustc calls the type.
    Type(&'static str),
    /// A constant or `static` whose value has no literal.
    Opaque,
    /// A variable whose value may not be known.
    Unresolved,
    /// The innermost block around the call that has items.
    Block(Place),
    /// The address of a protocol's closure arguments, which the operator passes to its step.
    Arguments(usize),
}

/// Records the value of a variable that a closure of the call `site` captures.
pub fn value<T: Literal>(site: u32, name: &'static str, value: &T) {
    take(Taken { site, name, what: What::Value(T::ty(), value.text()) });
}

/// Records that a closure of the call `site` captures a variable whose value may not be known.
pub fn unresolved(site: u32, name: &'static str) {
    take(Taken { site, name, what: What::Unresolved });
}

/// Records the innermost block around the call `site` that has items.
pub fn block(site: u32, at: Place) {
    take(Taken { site, name: "", what: What::Block(at) });
}

/// Records that the step of the calling operator also depends on the immutable value at `address`.
#[track_caller]
pub(crate) fn arguments(address: usize) {
    if let Ok(Written { site, .. }) = written(Location::caller()) {
        take(Taken { site: site.id, name: "", what: What::Arguments(address) });
    }
}

/// Records the type parameter `name` that a closure of the call `site` uses.
pub fn parameter<T>(site: u32, name: &'static str) {
    take(Taken { site, name, what: What::Type(std::any::type_name::<T>()) });
}

/// A constant that a closure reads. It implements [`Known`] if its value can be inlined, and [`Other`] otherwise.
#[derive(Debug)]
pub struct Constant<'a, T>(pub &'a T);

/// Records a constant whose value can be written as a literal.
pub trait Known {
    /// Records the constant's value.
    fn note(&self, site: u32, name: &'static str);
}
impl<T: Literal> Known for Constant<'_, T> {
    fn note(&self, site: u32, name: &'static str) {
        take(Taken { site, name, what: What::Constant(T::ty(), self.0.text()) });
    }
}

/// Types of values that change though nobody holds them alone.
const SHARED: [&str; 4] = ["::Atomic", "::Mutex<", "::RwLock<", "::LocalKey<"];

/// The fallback for other constants, and for enum variants that look like constants.
pub trait Other {
    /// Records the name, and reports a mutable `static`.
    fn note(&self, site: u32, name: &'static str);
}
impl<T> Other for &Constant<'_, T> {
    #[track_caller]
    fn note(&self, site: u32, name: &'static str) {
        take(Taken { site, name, what: What::Opaque });
        let ty = std::any::type_name::<T>();
        if SHARED.iter().any(|shared| ty.contains(shared)) {
            let message = format!("a closure in a flow uses `{name}`, but each process would have its own copy");
            crate::lower::report(Location::caller(), message, "keep state in `.scan(..)` or `.fold(..)`");
        }
    }
}

/// The value that a `let` binds. It implements [`Named`] if it is a stream, and [`Unnamed`] otherwise.
#[derive(Debug)]
pub struct Bound<'a, T>(pub &'a T);

/// Attaches the name of a `let` to its stream.
pub trait Named {
    /// Gives the stream the name and the facts of the `let`.
    fn called(&self, name: &'static str, facts: &'static [&'static str]);
}
impl<T: crate::Handle> Named for Bound<'_, T> {
    fn called(&self, name: &'static str, facts: &'static [&'static str]) {
        crate::lower::named(self.0.id(), name, facts);
    }
}

/// The fallback for values that are not streams.
pub trait Unnamed {
    /// Does nothing.
    fn called(&self, name: &'static str, facts: &'static [&'static str]);
}
impl<T> Unnamed for &Bound<'_, T> {
    #[track_caller]
    fn called(&self, name: &'static str, facts: &'static [&'static str]) {
        if let Some(fact) = facts.first() {
            let message = format!("`{fact}` applies to streams, but `{name}` is not one");
            crate::lower::report(Location::caller(), message, "put it on the `let` of a stream");
        }
    }
}

/// A closure that a function was given, as its caller has written it.
#[derive(Clone, Debug)]
pub(crate) struct Given {
    callee: &'static str,
    at: usize,
    pub(crate) argument: &'static Argument,
    pub(crate) module: &'static str,
    pub(crate) function: &'static str,
    owner: &'static str,
    pub(crate) taken: Vec<Taken>,
}

/// A function that builds a program, while it runs.
#[derive(Default)]
struct Frame {
    /// Its path.
    path: &'static str,
    module: &'static str,
    /// See [`Written::owner`].
    owner: &'static str,
    /// Its number among all uses of functions.
    function: usize,
    sites: &'static [Site],
    taken: Vec<Taken>,
    /// The closures among its arguments.
    given: Vec<Given>,
}

thread_local! {
    /// Closures for the function that is called next.
    static GIVEN: RefCell<Vec<Given>> = const { RefCell::new(Vec::new()) };
    static FRAMES: RefCell<Vec<Frame>> = const { RefCell::new(Vec::new()) };
}

/// A guard that ends the scope of a flow function when it is dropped.
#[must_use]
#[derive(Debug)]
pub struct Entered(());
impl Drop for Entered {
    fn drop(&mut self) {
        FRAMES.with_borrow_mut(|frames| frames.pop());
    }
}

/// Starts the scope of a flow function.
pub fn enter(path: &'static str, module: &'static str, docs: &[&'static str], sites: &'static [Site]) -> Entered {
    let (outer, name) = (current(), path.rsplit("::").next().unwrap_or(path));
    let function = crate::lower::entered(name, docs, outer, path);
    // What is left was for functions that build nothing.
    let given = GIVEN.take().into_iter().filter(|given| given.callee == name).collect();
    FRAMES.with_borrow_mut(|frames| frames.push(Frame { path, module, function, sites, given, ..Frame::default() }));
    Entered(())
}

/// Records the instance of the flow function that has just been entered, given the type name of a closure in it.
pub fn instance(closure: &'static str) {
    FRAMES.with_borrow_mut(|frames| {
        let Some(frame) = frames.last_mut() else { return };
        let name = frame.path.rsplit("::").next().unwrap_or_default();
        let end = [format!("::{name}<"), format!("::{name}::{{")].iter().filter_map(|it| closure.rfind(it)).max();
        frame.owner = &closure[..end.unwrap_or(closure.len())];
    });
}

/// Records a closure that is passed to the function `callee` as argument `at`.
pub fn give(site: u32, callee: &'static str, at: usize, argument: &'static Argument) {
    let given = FRAMES.with_borrow_mut(|frames| {
        let frame = frames.last_mut()?;
        let (taken, rest) = std::mem::take(&mut frame.taken).into_iter().partition(|taken| taken.site == site);
        frame.taken = rest;
        Some(Given { callee, at, argument, module: frame.module, function: frame.path, owner: frame.owner, taken })
    });
    GIVEN.with_borrow_mut(|all| all.extend(given));
}

/// Records that this function forwards its parameter `parameter` to the function `callee` as argument `at`.
pub fn pass(callee: &'static str, at: usize, parameter: usize) {
    GIVEN.with_borrow_mut(|all| all.extend(given(parameter).map(|given| Given { callee, at, ..given })));
}

/// Returns the closure that the running function was given as this `parameter`.
pub(crate) fn given(parameter: usize) -> Option<Given> {
    FRAMES.with_borrow(|frames| frames.last()?.given.iter().find(|given| given.at == parameter).cloned())
}

/// The function that runs, by its number.
pub(crate) fn current() -> Option<usize> {
    FRAMES.with_borrow(|frames| frames.last().map(|frame| frame.function))
}

fn take(taken: Taken) {
    FRAMES.with_borrow_mut(|frames| {
        let Some(frame) = frames.last_mut() else { return };
        // A call in a loop takes the same once more.
        let is_same = |other: &&mut Taken| {
            (other.site, other.name) == (taken.site, taken.name)
                && discriminant(&other.what) == discriminant(&taken.what)
        };
        match frame.taken.iter_mut().find(is_same) {
            Some(before) => *before = taken,
            None => frame.taken.push(taken),
        }
    });
}

/// The constants in the facts of the `let` that ends here.
pub(crate) fn noted() -> Vec<Taken> {
    FRAMES.with_borrow_mut(|frames| {
        let Some(frame) = frames.last_mut() else { return Vec::new() };
        let (noted, rest) = std::mem::take(&mut frame.taken).into_iter().partition(|taken| taken.site == 0);
        frame.taken = rest;
        noted
    })
}

/// A call, as it is written.
#[derive(Clone, Debug)]
pub(crate) struct Written {
    pub(crate) site: &'static Site,
    pub(crate) module: &'static str,
    /// The path of the function around it.
    pub(crate) function: &'static str,
    /// The module, function or type that contains that function, with its generic arguments.
    pub(crate) owner: &'static str,
    pub(crate) taken: Vec<Taken>,
    /// The closures that this function was given.
    given: Vec<Given>,
}

impl Written {
    /// The text of an argument; that of a parameter is where the function is used.
    pub(crate) fn argument(&self, at: usize) -> Option<(&'static Argument, Self)> {
        let argument = self.site.arguments.get(at)?;
        let given = argument.parameter.and_then(|parameter| self.given.iter().find(|given| given.at == parameter));
        Some(match given {
            Some(Given { argument, module, function, owner, taken, .. }) => {
                (*argument, Self { module, function, owner, taken: taken.clone(), ..self.clone() })
            }
            None => (argument, self.clone()),
        })
    }
}

/// Why a call has no text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// No `#[suki::flow]` has read it.
    Unread,
    /// Several calls stand at one place.
    Ambiguous,
}

/// The call at `caller`, with what its closures have taken.
pub(crate) fn written(caller: Place) -> Result<Written, Missing> {
    FRAMES.with_borrow_mut(|frames| {
        let frame = frames.last_mut().ok_or(Missing::Unread)?;
        let mut here = frame.sites.iter().filter(|site| site.at == caller);
        let site = here.next().ok_or(Missing::Unread)?;
        if here.next().is_some() {
            return Err(Missing::Ambiguous);
        }
        // They stay: some calls are two operators.
        let taken = frame.taken.iter().filter(|taken| taken.site == site.id).cloned().collect();
        Ok(Written {
            site,
            module: frame.module,
            function: frame.path,
            owner: frame.owner,
            taken,
            given: frame.given.clone(),
        })
    })
}
