//! An operator under construction at one instance of its place.

use super::builder::{Builder, Mode, Published};
use super::code::encode;
use super::data::{Element, Key};
use super::entry::{Entry, Queue};
use super::facts::Checking;
use super::kept::{Kept, Saved};
use super::open_order::{BeginSiblings, Buffer, Collect};
use super::push::{End, Outlet, Push};
use super::store::{Batch, Slot, Source, Table};
use super::tick::{Node, Step, Work};
use std::any::{Any, TypeId};
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use suki_ir::dataflow::Edge;
use suki_ir::{Op, OperatorId, TickId};
use suki_runtime::Net;
use suki_runtime::op::Groups;
use suki_simulator::count;

/// What an operator is built with: its readers, its arguments and its state.
///
/// Outside ticks readers are built before what they read, and get its elements pushed. In a tick arguments are built
/// first, and an operator takes their elements when it runs, in the order in which it asks for them here.
pub(super) struct Site<'a, 'g> {
    pub id: OperatorId,
    pub builder: &'a mut Builder<'g>,
    /// None outside ticks.
    pub inside: Option<(TickId, Mode)>,
    pub(super) node: Node,
    pub(super) is_root: bool,
    /// In a tick, what takes the elements at once, if there is one reader: a `Rc<dyn Push<T>>`.
    pub(super) reader: Option<Rc<dyn Any>>,
}

/// Values that a tick reads have changed.
pub(super) struct Wakes(Vec<Rc<Cell<bool>>>);

impl Wakes {
    #[inline]
    pub fn wake(&self) {
        self.0.iter().for_each(|due| due.set(true));
    }
}

/// Shares a value. Unlike `Rc::new`, this is not compiled for each type.
fn shared(value: Box<dyn Any>) -> Rc<dyn Any> {
    value.into()
}

impl Site<'_, '_> {
    pub fn op(&self) -> &Op {
        self.builder.plan.op(self.id)
    }

    /// The readers outside ticks.
    pub fn readers<T: Element>(&self) -> Outlet<T> {
        self.readers_where(|_| true)
    }

    /// Returns the selected readers outside ticks.
    pub fn readers_where<T: Element>(&self, is_selected: fn(&Op) -> bool) -> Outlet<T> {
        let mut readers = self.checks();
        if self.builder.shuffles.as_ref().is_some_and(|shuffles| shuffles.is_entry(self.id)) {
            readers.push(Rc::new(BeginSiblings));
        }
        for reader in self.builder.readers(self.id, is_selected) {
            if let Some(reader) = reader.downcast_ref::<Rc<dyn Push<T>>>() {
                readers.push(reader.clone());
            }
        }
        Outlet::new(readers)
    }

    /// Returns the readers that check the facts of the result, or count it. Only a simulation has any.
    fn checks<T: Element>(&self) -> Vec<Rc<dyn Push<T>>> {
        let mut readers: Vec<Rc<dyn Push<T>>> = Vec::new();
        for checking in Checking::of(self.builder.shared, self.id) {
            readers.push(Rc::new(checking));
        }
        if let Some(name) = self.counted_name() {
            readers.push(Rc::new(End(move |element: &T, _: &mut Net| {
                count::element(name, &|| {
                    let mut bytes = Vec::new();
                    encode(element, &mut bytes).ok().map(|()| bytes.len())
                });
            })));
        }
        readers
    }

    /// Returns the name of the result, if it has one and this thread counts rates.
    fn counted_name(&self) -> Option<&'static str> {
        let name = self.builder.plan.program.operator(self.id).name.as_ref();
        name.filter(|_| count::is_active()).map(|name| &*name.clone().leak())
    }

    /// Where the operator's elements go.
    pub fn outlet<T: Element>(&mut self) -> Outlet<T> {
        let Some((_, mode)) = self.inside else { return self.readers() };
        let mut readers = self.checks();
        readers.push(self.reader_in_tick(mode));
        Outlet::new(readers)
    }

    /// Returns the operator or the buffer that takes the elements in a tick.
    fn reader_in_tick<T: Element>(&mut self, mode: Mode) -> Rc<dyn Push<T>> {
        if let Some(reader) = self.take_reader(TypeId::of::<Rc<dyn Push<T>>>())
            && let Some(reader) = reader.downcast_ref::<Rc<dyn Push<T>>>()
        {
            return reader.clone();
        }
        if self.builder.plan.is_value(self.id) {
            let slot = Rc::new(Slot::new(None));
            self.node.held.push(slot.clone());
            self.publish::<T>(slot.clone());
            self.publish_special(slot.clone());
            return slot;
        }
        let lasts = matches!(self.op(), Op::Persist) && mode == Mode::All;
        let batch = Rc::new(Batch::new(lasts));
        if lasts {
            self.lasts(batch.clone());
        } else {
            self.node.held.push(batch.clone());
        }
        self.publish::<T>(batch.clone());
        batch
    }

    fn take_reader(&mut self, ty: TypeId) -> Option<Rc<dyn Any>> {
        self.reader.take_if(|reader| (**reader).type_id() == ty)
    }

    /// Takes the elements of the argument at `position`.
    pub fn inlet<T: Element>(&mut self, position: usize, push: impl Push<T> + 'static) {
        self.inlet_shared(position, Rc::new(push));
    }

    /// The same for one that has other uses.
    pub fn inlet_shared<T: Element>(&mut self, position: usize, push: Rc<dyn Push<T>>) {
        #[cfg(test)]
        let push = super::work::counted(self.id, push);
        let buffer = self.builder.shuffles.as_ref().and_then(|shuffles| shuffles.buffer(self.id));
        let push: Rc<dyn Push<T>> = match buffer.clone() {
            Some(buffer) => Rc::new(Collect { buffer, next: push }),
            None => push,
        };
        if !self.connect_directly(position, Box::new(push.clone()))
            && let Some(source) = self.source::<T>(position)
        {
            source.read();
            self.node.steps.push(Step::Take(Box::new(move |net: &mut Net| source.feed(&*push, net))));
        }
        self.node.steps.extend(buffer.filter(|_| self.inside.is_some()).map(Buffer::into_step));
    }

    /// Offers `push`, an `Rc<dyn Push<T>>`, to the argument at `position`. Returns whether that pushes its elements without a batch.
    fn connect_directly(&mut self, position: usize, push: Box<dyn Any>) -> bool {
        if self.inside.is_none() {
            self.builder.inlets.insert(Edge { reader: self.id, position }, push.into());
            return true;
        }
        let (input, mode) = (self.builder.plan.inputs(self.id)[position], self.mode_of(position));
        if !self.builder.passes_at_once(input, mode) {
            return false;
        }
        let (argument, is_taken) = self.builder.result_for(input, mode, push.into());
        if is_taken {
            self.need(&argument);
        }
        is_taken
    }

    /// In a tick, the elements of the argument at `position`, which are there when the next step is done.
    pub fn source<T: Element>(&mut self, position: usize) -> Option<Rc<dyn Source<T>>> {
        let argument = self.argument(position);
        self.need(&argument);
        match &argument.source {
            Some(source) => source.downcast_ref::<Rc<dyn Source<T>>>().cloned(),
            None => None,
        }
    }

    /// In a tick, the value at `position`.
    pub fn value<T: Element>(&mut self, position: usize) -> Rc<Slot<T>> {
        self.special(position).unwrap_or_else(|| Rc::new(Slot::new(None)))
    }

    /// In a tick, another form in which the argument at `position` is there: as a value, or as a table.
    pub fn special<S: Clone + 'static>(&mut self, position: usize) -> Option<S> {
        let argument = self.argument(position);
        let (special, node) = argument.special?;
        let special = special.downcast_ref::<S>().cloned()?;
        self.node.steps.extend(node.map(Step::Need));
        Some(special)
    }

    /// In a tick, the operator is done here if `stops`.
    pub fn stop_if(&mut self, stops: impl Fn() -> bool + 'static) {
        self.node.steps.push(Step::StopIf(Box::new(stops)));
    }

    /// In a tick, the operator is done here if the argument at `position` has no elements, unless these are all that has
    /// ever been: then others are asked first.
    pub fn skip_if_empty<T: Element>(&mut self, position: usize) {
        let plan = self.builder.plan;
        if !plan.ticks[plan.input(self.id, position)].reads_history
            && let Some(source) = self.source::<T>(position)
        {
            self.stop_if(move || source.is_empty());
        }
    }

    /// In a tick, does something when the steps before are done.
    pub fn then(&mut self, work: impl Fn() + 'static) {
        self.node.steps.push(Step::Take(Box::new(move |_: &mut Net| work())));
    }

    /// How many arguments it has.
    pub fn inputs(&self) -> usize {
        self.builder.plan.inputs(self.id).len()
    }

    fn argument(&mut self, position: usize) -> Published {
        let input = self.builder.plan.inputs(self.id)[position];
        let mode = self.mode_of(position);
        self.builder.result(input, mode)
    }

    fn need(&mut self, argument: &Published) {
        self.node.steps.extend(argument.node.map(Step::Need));
    }

    /// Which elements of an argument it gets in a tick.
    fn mode_of(&self, position: usize) -> Mode {
        let plan = self.builder.plan;
        let own = &plan.ticks[self.id];
        match self.inside {
            _ if !plan.ticks[plan.input(self.id, position)].is_append_only => Mode::All,
            Some((_, mode)) if own.is_append_only && !matches!(self.op(), Op::Persist) => mode,
            _ if own.takes_new == Some(position) => Mode::New,
            _ => Mode::All,
        }
    }

    /// Whether no element comes twice: what results from them is kept.
    pub fn gets_new(&self, position: usize) -> bool {
        self.inside.is_none() || self.mode_of(position) == Mode::New
    }

    /// Something is kept from turn to turn, so the operator runs in every tick.
    pub fn lasts(&mut self, kept: Rc<dyn Kept>) {
        self.lasts_as("", kept);
    }

    /// Keeps a further section of the operator's state from turn to turn.
    pub fn lasts_as(&mut self, part: &'static str, kept: Rc<dyn Kept>) {
        self.is_root = true;
        self.builder.kept.push((self.id, part, kept));
    }

    /// Keeps a state that results from the argument at `position` as long as its elements count. `forget` resets it.
    fn derives(&mut self, position: usize, part: &'static str, kept: Rc<dyn Kept>, forget: Work) {
        if !self.gets_new(position) {
            return self.node.afresh.push(forget);
        }
        self.lasts_as(part, kept);
        if self.builder.plan.is_reset_each_time(self.id) {
            self.after_each_time(forget);
        }
    }

    /// A state that lasts.
    pub fn lasting<S: Saved>(&mut self, first: S) -> Rc<RefCell<S>> {
        let state = Rc::new(RefCell::new(first));
        self.lasts_as(S::PART, state.clone());
        state
    }

    /// A state that results from the elements of the argument at `position`, and lasts as long as they count.
    pub fn state<S: Saved + Default>(&mut self, position: usize) -> Rc<RefCell<S>> {
        let state = Rc::new(RefCell::new(S::default()));
        let own = state.clone();
        self.derives(position, S::PART, state.clone(), Box::new(move || drop(own.take())));
        state
    }

    /// The value that the operator makes of all elements of its argument.
    pub fn slot<A: Element>(&mut self, first: impl Fn() -> Option<A> + 'static) -> Rc<Slot<A>> {
        self.slot_kept_as(first, |slot| slot)
    }

    /// The same for a value that is saved in a way of its own.
    pub fn slot_kept_as<A: Element>(
        &mut self,
        first: impl Fn() -> Option<A> + 'static,
        kept: fn(Rc<Slot<A>>) -> Rc<dyn Kept>,
    ) -> Rc<Slot<A>> {
        let slot = Rc::new(Slot::new(first()));
        let own = slot.clone();
        let forget = move || match first() {
            Some(first) => own.set(first),
            None => own.unset(),
        };
        self.derives(0, "", kept(slot.clone()), Box::new(forget));
        self.publish::<A>(slot.clone());
        self.publish_special(slot.clone());
        slot
    }

    /// The values that it makes for each key.
    pub fn table<K: Key, A: Element>(&mut self) -> Rc<Table<K, A>> {
        let table = Rc::new(Table(RefCell::new(Groups::new())));
        let own = table.clone();
        self.derives(0, "", table.clone(), Box::new(move || drop(own.0.take())));
        self.publish::<(K, A)>(table.clone());
        self.publish_special(table.clone());
        table
    }

    /// The elements of the result.
    pub fn publish<T: Element>(&mut self, source: Rc<dyn Source<T>>) {
        self.builder.published(self.id, self.mode()).source = Some(shared(Box::new(source)));
    }

    /// The result in another form, which is there when the operator has run.
    pub fn publish_special(&mut self, special: impl Any) {
        let published = self.builder.published(self.id, self.mode());
        published.special = Some((shared(Box::new(special)), published.node));
    }

    /// The result has the special form of the argument, without any work.
    pub fn share_special(&mut self, special: impl Any) {
        let node = self.argument(0).special.and_then(|(_, node)| node);
        let published = self.builder.published(self.id, self.mode());
        published.special = Some((shared(Box::new(special)), node));
    }

    fn mode(&self) -> Mode {
        self.inside.map_or(Mode::All, |(_, mode)| mode)
    }

    /// What is done at the end of each tick.
    pub fn at_end(&mut self, end: impl Fn() + 'static) {
        if let Some((tick, _)) = self.inside {
            let end: Work = Box::new(end);
            self.builder.tick(tick).ends.push(end);
        }
    }

    /// Connects an argument that may depend on the result.
    pub fn later(&mut self, connect: impl FnOnce(&mut Site<'_, '_>) + 'static) {
        if let Some((tick, _)) = self.inside {
            self.builder.later.push((self.id, tick, Box::new(connect)));
        }
    }

    /// The ticks that begin when the operator's value has changed.
    pub fn wakes(&mut self) -> Wakes {
        let plan = self.builder.plan;
        let own = self.op().tick().filter(|_| self.inside.is_none());
        let read = plan.edges(self.id).iter().filter_map(|edge| match plan.op(edge.reader) {
            Op::Snapshot(tick) => Some(*tick),
            _ => None,
        });
        let ticks: Vec<TickId> = own.into_iter().chain(read).filter(|tick| plan.runs_on_change(*tick)).collect();
        Wakes(ticks.into_iter().map(|tick| self.builder.tick(tick).due.get_or_insert_default().clone()).collect())
    }

    /// What arrives, comes from a timer or from a disk.
    pub fn enters(&mut self, entry: Rc<dyn Entry>) {
        self.builder.entries.push((self.id, entry));
    }

    /// The elements on their way to this operator, which other locations of the process can add to.
    pub fn queue<T: Element>(&mut self) -> Rc<Queue<T>> {
        self.builder.queue(self.id)
    }
}
