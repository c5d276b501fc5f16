//! A program, or a plan for it, with the compiled operators that it runs.

use super::bind::{Unbound, bind};
use super::make::{Make, Type};
use super::network;
use super::process::{Process, Shared};
use std::sync::Arc;
use suki_ir::state::Annex;
use suki_ir::{OperatorId, Program};
use suki_physical::{BuildSideRule, PhysicalPlan, Topology};
use suki_runtime::staged::{Staged, describe_frame};
use suki_runtime::{Node, Place, Plan};

/// A program that can run: all of its processes, each made on request.
#[derive(Clone)]
pub struct Executable {
    shared: Arc<Shared>,
    /// The operators of the channels, timers and logs.
    operators: [Arc<[OperatorId]>; 3],
}

impl Executable {
    /// `program` as it is written; `makes` has the code of each operator.
    ///
    /// # Errors
    /// An operator does not fit what it reads.
    pub fn new(name: &str, program: &Program, makes: &[Make]) -> Result<Self, Vec<Unbound>> {
        Self::planned(name, program, program, makes)
    }

    /// A plan for `source`, whose operators have the code `makes`.
    ///
    /// # Errors
    /// Operators of the plan that none of the source's is.
    pub fn planned(name: &str, plan: &Program, source: &Program, makes: &[Make]) -> Result<Self, Vec<Unbound>> {
        let services = makes.iter().find_map(|make| make.services);
        let of = |program| PhysicalPlan::without_stages(program, BuildSideRule::EntriesOnly);
        let plan = &Program { written: source.written.clone(), ..plan.clone() };
        let written = of(plan);
        let makes = if plan == source { bind(&written, &written, makes) } else { bind(&written, &of(source), makes) }?;
        let plan = if plan.has_scopes() { PhysicalPlan::with_rule(plan, BuildSideRule::EntriesOnly) } else { written };
        let makes = super::staged::lowered(&plan, makes);
        let Topology { channels, timers, logs, .. } = &plan.topology;
        let operators = [
            channels.iter().map(|channel| channel.id).collect(),
            timers.iter().map(|timer| timer.id).collect(),
            logs.iter().map(|log| log.id).collect(),
        ];
        let shared = Shared {
            layout: network::layout(&plan),
            plan,
            makes,
            name: name.into(),
            constant: Default::default(),
            descriptors: Default::default(),
            annex: None,
            interface: Default::default(),
            open_orders: Default::default(),
            checks: Default::default(),
            services,
        };
        Ok(Executable { shared: Arc::new(shared), operators })
    }

    /// Gives its processes the metadata for their guards, and for changing from or to another plan.
    ///
    /// # Panics
    /// Panics if it has a clone or a process already.
    #[must_use]
    pub fn with_annex(mut self, annex: Annex) -> Self {
        let shared = Arc::get_mut(&mut self.shared).expect("the executable is new");
        shared.annex = Some(annex);
        shared.constant.take();
        self
    }

    /// By channel: the hash of all that its two ends must have alike.
    pub fn forms(&self) -> &'static [u64] {
        &self.shared.descriptors().fingerprints.channels
    }

    /// What the runtime and the simulator know of it.
    pub fn plan(&self) -> &'static Plan {
        self.shared.constant.get_or_init(|| network::constant(&self.shared))
    }

    /// The program or plan that it is.
    pub fn program(&self) -> &Program {
        self.shared.plan.written()
    }

    /// The process at a place. Random sources take their numbers from `random`: in a real process
    /// [`host::random`](suki_runtime::host::random).
    pub fn node(&self, place: Place, random: fn() -> u64) -> Box<dyn Node> {
        let (process, plan) = (Box::new(self.process(place, random)), self.physical());
        if plan.stages.is_some() {
            Box::new(Staged::new(self.plan(), &plan.schedule.text, place, process))
        } else {
            process
        }
    }

    pub(super) fn process(&self, place: Place, random: fn() -> u64) -> Process {
        Process::new(self.shared.clone(), place, random)
    }

    /// What a channel or log carries: elements without their sender or receiver.
    pub(super) fn carried(&self, id: OperatorId) -> Option<Type> {
        self.shared.makes[id.index()].as_ref()?.carried
    }

    pub(super) fn shared(&self) -> &Shared {
        &self.shared
    }

    /// Returns the plan's metadata, if it has any.
    pub(crate) fn annex(&self) -> Option<&Annex> {
        self.shared.annex.as_ref()
    }

    pub(crate) fn physical(&self) -> &PhysicalPlan {
        &self.shared.plan
    }

    /// An element of a channel for people; none if there is no such channel.
    pub fn show(&self, channel: u16, payload: &[u8]) -> Option<String> {
        let id = self.channels().get(channel as usize);
        if id.map_or(usize::from(channel) < self.plan().channels.len(), |id| self.physical().has_runs(*id)) {
            return Some(describe_frame(payload, |run| format!("a run of {} bytes", run.len())));
        }
        Some((self.carried(*id?)?.show)(payload))
    }

    /// By channel: the hop, move or output.
    pub fn channels(&self) -> &[OperatorId] {
        &self.operators[0]
    }

    /// By timer: the interval or random source.
    pub fn timers(&self) -> &[OperatorId] {
        &self.operators[1]
    }

    /// By log: the `persist_to`.
    pub fn logs(&self) -> &[OperatorId] {
        &self.operators[2]
    }
}
