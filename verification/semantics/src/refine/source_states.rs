//! Tracks the states in which the source may be after a trace (subset construction).

use crate::{EvalContext, Event, InterpretError, Machine, State, Step};
use rustc_hash::FxHashMap;
use std::rc::Rc;

/// The number of a set of source states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct SetId(u32);

/// The result of following an event.
pub(super) enum NextStates {
    /// The source may be in one of these states.
    To(SetId),
    /// The source has no such trace.
    None,
    /// The source has too many states.
    TooMany,
}

/// Sets of source states, and the transitions between them.
pub(super) struct SourceStates<'m, 'p> {
    machine: &'m Machine<'p>,
    states_max: usize,
    states: Vec<State>,
    ids: FxHashMap<State, u32>,
    /// By state: its successors by internal steps.
    next: Vec<Option<Rc<[u32]>>>,
    sets: Vec<Rc<[u32]>>,
    set_ids: FxHashMap<Rc<[u32]>, SetId>,
    moves: FxHashMap<(SetId, Event), Option<SetId>>,
    quiet_sets: FxHashMap<SetId, bool>,
    /// The set before the first event.
    begin: Option<SetId>,
}

impl<'m, 'p> SourceStates<'m, 'p> {
    pub fn new(machine: &'m Machine<'p>, states_max: usize) -> Self {
        SourceStates {
            machine,
            states_max,
            states: Vec::new(),
            ids: FxHashMap::default(),
            next: Vec::new(),
            sets: Vec::new(),
            set_ids: FxHashMap::default(),
            moves: FxHashMap::default(),
            quiet_sets: FxHashMap::default(),
            begin: None,
        }
    }

    pub fn machine(&self) -> &'m Machine<'p> {
        self.machine
    }

    pub(crate) fn states_of(&self, set: SetId) -> impl Iterator<Item = &State> {
        self.sets[set.0 as usize].iter().map(|state| &self.states[*state as usize])
    }

    fn id(&mut self, state: State) -> u32 {
        if let Some(id) = self.ids.get(&state) {
            return *id;
        }
        let id = u32::try_from(self.states.len()).expect("the budget is below 2^32 states");
        self.states.push(state.clone());
        self.next.push(None);
        self.ids.insert(state, id);
        id
    }

    pub fn state(&self, id: u32) -> &State {
        &self.states[id as usize]
    }

    /// The first state of the source.
    pub fn first(&mut self, context: &mut EvalContext) -> Result<u32, InterpretError> {
        let (state, _) = self.machine.start(context)?;
        Ok(self.id(state))
    }

    /// The set before the first event.
    pub fn start(&mut self, context: &mut EvalContext) -> Result<NextStates, InterpretError> {
        if let Some(set) = self.begin {
            return Ok(NextStates::To(set));
        }
        let first = self.first(context)?;
        let followed = self.closure(vec![first], context)?;
        if let NextStates::To(set) = followed {
            self.begin = Some(set);
        }
        Ok(followed)
    }

    /// The set after one more event.
    pub fn follow(
        &mut self,
        set: SetId,
        event: &Event,
        context: &mut EvalContext,
    ) -> Result<NextStates, InterpretError> {
        if let Some(known) = self.moves.get(&(set, event.clone())) {
            return Ok(known.map_or(NextStates::None, NextStates::To));
        }
        let mut ids = Vec::new();
        for state in self.sets[set.0 as usize].clone().iter() {
            ids.extend(self.after(*state, event, context)?);
        }
        let followed = if ids.is_empty() { NextStates::None } else { self.closure(ids, context)? };
        match followed {
            NextStates::To(next) => self.moves.insert((set, event.clone()), Some(next)),
            NextStates::None => self.moves.insert((set, event.clone()), None),
            NextStates::TooMany => None,
        };
        Ok(followed)
    }

    /// The state after an observable event; none if the event is not possible.
    pub fn after(&mut self, id: u32, event: &Event, context: &mut EvalContext) -> Result<Option<u32>, InterpretError> {
        let state = &self.states[id as usize];
        let next = match event {
            Event::Out { port, element } => self.machine.observed(state, port, *element, context)?,
            _ => match self.external_step(event) {
                Some(step) => Some(self.machine.after(state, &step, context)?.0),
                None => None,
            },
        };
        Ok(next.map(|next| self.id(next)))
    }

    /// The external step that an observer sees as this event.
    pub(crate) fn external_step(&self, event: &Event) -> Option<Step> {
        match event {
            Event::Out { .. } => None,
            Event::In { client, .. } => Some(Step::Send { client: *client }),
            Event::Crash { location, member } => {
                self.machine.crash_named(location, *member).map(|who| Step::Crash { who })
            }
            Event::Restart { location, member } => {
                self.machine.crash_named(location, *member).map(|who| Step::Restart { who })
            }
        }
    }

    /// Adds all states that can be reached by internal steps.
    fn closure(&mut self, mut open: Vec<u32>, context: &mut EvalContext) -> Result<NextStates, InterpretError> {
        open.sort_unstable();
        open.dedup();
        let mut seen: rustc_hash::FxHashSet<u32> = open.iter().copied().collect();
        while let Some(state) = open.pop() {
            if self.states.len() > self.states_max || seen.len() > self.states_max {
                return Ok(NextStates::TooMany);
            }
            for next in self.successors(state, context)?.iter() {
                if seen.insert(*next) {
                    open.push(*next);
                }
            }
        }
        let mut all: Vec<u32> = seen.into_iter().collect();
        all.sort_unstable();
        let all: Rc<[u32]> = all.into();
        if let Some(set) = self.set_ids.get(&all) {
            return Ok(NextStates::To(*set));
        }
        let set = SetId(u32::try_from(self.sets.len()).expect("the budget is below 2^32 sets"));
        self.sets.push(all.clone());
        self.set_ids.insert(all, set);
        Ok(NextStates::To(set))
    }

    /// The successors of a state by internal steps.
    pub fn successors(&mut self, id: u32, context: &mut EvalContext) -> Result<Rc<[u32]>, InterpretError> {
        if let Some(known) = &self.next[id as usize] {
            return Ok(known.clone());
        }
        let state = self.states[id as usize].clone();
        let mut next = Vec::new();
        for step in self.own_steps(&state, context) {
            let (after, _) = self.machine.after(&state, &step, context)?;
            next.push(self.id(after));
        }
        let next: Rc<[u32]> = next.into();
        self.next[id as usize] = Some(next.clone());
        Ok(next)
    }

    /// The steps that an observer does not see.
    pub(crate) fn own_steps(&self, state: &State, context: &EvalContext) -> impl Iterator<Item = Step> + use<> {
        let is_own = |step: &Step| step.is_internal() || matches!(step, Step::Beat { .. });
        self.machine.steps(state, context).into_iter().filter(is_own)
    }

    /// Returns the set after the source has been quiet in one of the states of `set`.
    pub(crate) fn after_quiet(&mut self, set: SetId, context: &mut EvalContext) -> Result<NextStates, InterpretError> {
        let quiet: Vec<u32> =
            self.sets[set.0 as usize].iter().copied().filter(|id| self.is_quiet(*id, context)).collect();
        if quiet.is_empty() { Ok(NextStates::None) } else { self.closure(quiet, context) }
    }

    /// Returns whether a state is quiet, with all outputs observed.
    pub fn is_quiet(&self, id: u32, context: &EvalContext) -> bool {
        self.machine.is_quiet(self.state(id), context) && self.machine.has_shown_all(self.state(id), context)
    }

    /// Whether the source may be quiet in one of these states, with all outputs observed.
    pub fn may_be_quiet(&mut self, set: SetId, context: &EvalContext) -> bool {
        if let Some(known) = self.quiet_sets.get(&set) {
            return *known;
        }
        let rests = self.sets[set.0 as usize].iter().any(|id| self.is_quiet(*id, context));
        self.quiet_sets.insert(set, rests);
        rests
    }
}
