//! A physical plan with the names and types that generated code needs.

use crate::arrays::Forms;
use crate::names::{Crates, Names, Namespace};
use crate::program_items::{Declared, items};
use crate::source::Source;
use crate::state::{Guarded, Hop, guards, hops};
use crate::stored_names::stored;
use crate::types::{Types, pair};
use proc_macro2::TokenStream;
use quote::quote;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use suki_ir::check::Constraint;
use suki_ir::{LocationId, Op, Operator, OperatorId, Program};
use suki_physical::{OpenOrder, PhysicalPlan, StateLayout, fingerprint};

/// The input of all generators. It dereferences to the [`PhysicalPlan`], whose topology has the names of generated code.
pub(crate) struct Plan<'a> {
    physical: PhysicalPlan,
    pub program: &'a Program,
    pub types: &'a Types,
    pub source: Source<'a>,
    pub names: Names,
    pub crates: Crates,
    pub declared: Declared,
    /// The field of `Outputs` for each channel, log and `ready`.
    outgoing: BTreeMap<OperatorId, String>,
    identifiers: OnceCell<Namespace>,
    /// The program's enums, by name.
    pub enums: BTreeMap<String, syn::ItemEnum>,
    /// Forms for the serialization of elements.
    pub forms: Forms,
    /// By operator: how many unions and the like follow it in a row.
    unions_after: Vec<usize>,
    /// Whether processes count the elements of named streams.
    pub counts: bool,
    /// Whether processes report each element of a named stream to the simulator, which counts them for planning.
    pub reports_elements: bool,
    /// The operators whose input is reordered. Only a simulation has any.
    pub reordered: BTreeMap<OperatorId, OpenOrder>,
    /// The declared facts that processes check. Only a simulation has any.
    pub constraints: Vec<Constraint>,
    layout: OnceCell<StateLayout>,
    state_lists: OnceCell<Vec<String>>,
    layouts: OnceCell<suki_rewrites::Layouts>,
    fingerprints: OnceCell<Vec<u64>>,
    hops: OnceCell<Vec<Hop>>,
    guards: OnceCell<BTreeMap<OperatorId, Guarded>>,
}

impl std::ops::Deref for Plan<'_> {
    type Target = PhysicalPlan;

    fn deref(&self) -> &PhysicalPlan {
        &self.physical
    }
}

impl<'a> Plan<'a> {
    /// Returns the program before its scopes were lowered.
    pub fn written(&self) -> &Program {
        self.stages.as_ref().map_or(self.program, |stages| stages.written())
    }

    pub fn new(program: &'a Program, types: &'a Types, source: Source<'a>) -> Self {
        let mut physical = PhysicalPlan::of(program);
        let (program, types) = match &physical.stages {
            // Generators borrow both beyond the life of a plan. A command creates only a few plans, so these are leaked.
            Some(stages) => {
                let types = types.with_copies(physical.program.operator_ids().map(|id| (id, stages.origin(id))));
                (&*Box::leak(Box::new(physical.program.clone())), &*Box::leak(Box::new(types)))
            }
            None => (program, types),
        };
        let (names, crates, declared) = (Names::of(program), Crates::of(program), Declared::of(program));
        let outgoing = names.outgoing(&physical);
        let topology = &mut physical.topology;
        topology.processes.iter_mut().for_each(|process| process.name = crates.claim_process(process));
        topology.channels.iter_mut().for_each(|channel| channel.name = outgoing[&channel.id].clone());
        topology.timers.iter_mut().for_each(|timer| timer.name = names.get(timer.id).to_string());
        let items = items(program);
        let enums = items.iter().filter_map(|item| match item {
            syn::Item::Enum(definition) => Some((definition.ident.to_string(), definition.clone())),
            _ => None,
        });
        Self {
            unions_after: unions_after(&physical),
            physical,
            program,
            types,
            source,
            names,
            crates,
            outgoing,
            identifiers: OnceCell::new(),
            enums: enums.collect(),
            forms: Forms::of(&items).qualified(&declared),
            declared,
            counts: false,
            reports_elements: false,
            reordered: BTreeMap::new(),
            constraints: Vec::new(),
            layout: OnceCell::new(),
            state_lists: OnceCell::new(),
            layouts: OnceCell::new(),
            fingerprints: OnceCell::new(),
            hops: OnceCell::new(),
            guards: OnceCell::new(),
        }
    }

    /// Returns a statement that checks the declarations of a channel's type on `element`, which is about to be sent.
    pub fn round_trip(&self, id: OperatorId, element: &TokenStream) -> Option<TokenStream> {
        let declared = self.topology.channel(id).declared_types.as_ref()?;
        let ty = crate::closures::payload(self, id);
        let (read, written) = (self.forms.reader(&ty).0, self.forms.written(&ty, element));
        Some(quote!(suki_runtime::wire::check_round_trip::<#read>(&#element, #written, #declared);))
    }

    /// Returns the type that a channel or log encodes, which contains neither the sender nor the receiver.
    pub fn wire_type(&self, id: OperatorId) -> syn::Type {
        let is_reply = matches!(self.op(id), Op::Output { .. });
        if is_reply { pair(self.types.element(id)).1 } else { crate::closures::payload(self, id) }
    }

    /// Makes the processes count elements.
    pub fn counting(self) -> Self {
        Self { counts: true, ..self }
    }

    /// Makes the processes vary the orders that the program leaves open, and check its facts. Those of a source program also report
    /// their elements.
    pub fn simulated(self) -> Self {
        let reports_elements = !self.program.is_placed() && !self.program.has_scopes();
        let mut constraints = self.physical.constraints(|vocabulary, id| vocabulary.ty(self.types.element(id)));
        constraints.retain(|constraint| !constraint.has_unknown_field);
        Self { reordered: self.open_orders(), reports_elements, constraints, ..self }
    }

    /// Returns whether the code of a location calls the simulator.
    pub fn calls_simulator(&self, at: LocationId) -> bool {
        let mut instrumented = self.reordered.keys().chain(self.constraints.iter().map(|it| &it.stream));
        self.reports_elements || instrumented.any(|id| self.at(*id) == at)
    }

    pub fn layout(&self) -> &StateLayout {
        self.layout.get_or_init(|| StateLayout::of(self))
    }

    /// Returns the list of the states in the fault domains of a process.
    pub fn state_list(&self, process: &suki_physical::Process) -> &str {
        let all = self.state_lists.get_or_init(|| self.layout().lists(self, |id| self.names.get(id)));
        let own = self.topology.processes.iter().position(|it| it.name == process.name);
        &all[own.expect("it is a process of this plan")]
    }

    /// Returns the layouts of the partitioned scans, as the plan's certificate states them.
    pub fn layouts(&self) -> &suki_rewrites::Layouts {
        self.layouts.get_or_init(|| suki_rewrites::layouts(self.program, &self.streams))
    }

    /// Returns the fingerprint of each channel.
    pub fn fingerprints(&self) -> &[u64] {
        let element = |id| stored(self.types.element(id));
        self.fingerprints.get_or_init(|| fingerprint::generated_channels(self, element))
    }

    /// Returns the signature of each channel, which identifies it in other plans.
    pub fn hops(&self) -> &[Hop] {
        self.hops.get_or_init(|| hops(self))
    }

    /// The split operators that have a run-time guard.
    pub fn guards(&self) -> &BTreeMap<OperatorId, Guarded> {
        self.guards.get_or_init(|| guards(self))
    }

    /// The guarded operators of a location.
    pub fn guarded_at(&self, at: LocationId) -> impl Iterator<Item = OperatorId> + '_ {
        self.guards().keys().copied().filter(move |id| self.at(*id) == at)
    }

    /// Returns whether a location runs a barrier.
    pub fn has_barrier_at(&self, at: LocationId) -> bool {
        self.order().any(|id| self.at(id) == at && matches!(self.op(id), suki_ir::Op::Barrier(_)))
    }

    /// Returns whether an operator is a partitioned `scan` without keys that may call `UniqueIds::next`.
    pub fn issues_ids(&self, id: OperatorId) -> bool {
        matches!(self.op(id), suki_ir::Op::Scan { .. })
            && !self.is_keyed(id)
            && suki_ir::state::is_spread(self.program, &self.streams, id)
            && suki_ir::unique_ids::is_mentioned(self.program)
    }

    /// Returns whether only the fields of a scan's state issue the IDs of its partition, so that its copies behind a barrier stay equal.
    pub fn confines_ids(&self, id: OperatorId) -> bool {
        self.issues_ids(id) && suki_ir::barrier::is_behind_barrier(self.program, id)
    }

    /// Returns whether some operator at a location [issues IDs](Self::issues_ids) or takes locks.
    pub fn enters_partition_at(&self, at: LocationId) -> bool {
        self.order().any(|id| self.at(id) == at && (self.issues_ids(id) || suki_ir::locks::is_locked(self.op(id))))
    }

    /// Returns whether the state of a location must be told its partition.
    pub fn needs_part(&self, at: LocationId) -> bool {
        self.guarded_at(at).next().is_some() || self.has_barrier_at(at) || self.enters_partition_at(at)
    }

    /// Returns whether an operator is a step of a barrier, or one of its scans. Their state is idle whenever a migration begins.
    pub fn belongs_to_barrier(&self, id: OperatorId) -> bool {
        match self.op(id) {
            suki_ir::Op::Scan { .. } => {
                suki_ir::barrier::roles(self.program)[id.index()] != suki_ir::barrier::Role::Ordinary
            }
            op => matches!(op, suki_ir::Op::Barrier(_)),
        }
    }

    pub fn operator(&self, id: OperatorId) -> &'a Operator {
        self.program.operator(id)
    }

    /// Whether the elements arrive in the order in which they were made.
    pub fn is_ordered(&self, id: OperatorId) -> bool {
        self.streams[id.index()].order != suki_ir::Order::None
    }

    /// Returns whether a location writes log lines.
    pub fn inspects(&self, at: LocationId) -> bool {
        self.order().any(|id| self.at(id) == at && matches!(self.op(id), Op::Inspect(_)))
    }

    /// Returns the `ready` operators of a location.
    pub fn reports_at(&self, at: LocationId) -> impl Iterator<Item = OperatorId> + '_ {
        self.order().filter(move |id| self.at(*id) == at && *self.op(*id) == Op::Ready)
    }

    /// Returns the `deal` operators of a location that skip vacant slots, each with its cluster.
    pub fn dealers_at(&self, at: LocationId) -> impl Iterator<Item = (OperatorId, LocationId)> + '_ {
        let dealers = self.order().filter(move |id| self.at(*id) == at && matches!(self.op(*id), Op::Deal { .. }));
        dealers.filter_map(|id| Some((id, self.observed(id)?)))
    }

    /// Returns the field of `Outputs` for a channel, a log or a `ready`.
    pub fn outgoing(&self, id: OperatorId) -> proc_macro2::Ident {
        crate::print::ident(&self.outgoing[&id])
    }

    /// Returns the field of a location's `Outputs` for its log lines.
    pub fn log_field(&self, at: LocationId) -> proc_macro2::Ident {
        let is_taken = |wanted: &str| self.outgoing.iter().any(|(id, name)| name == wanted && self.from(*id) == at);
        crate::print::ident(&suki_ir::syntax::unused_name("log", "_", is_taken))
    }

    /// Returns all identifiers in the text of the program.
    pub fn identifiers(&self) -> &Namespace {
        self.identifiers.get_or_init(|| {
            let tokens = self.written().to_string().parse().expect("a program consists of Rust's tokens");
            crate::program_scope::identifiers(tokens).into_iter().collect()
        })
    }

    /// How many operators follow a stream in a row that pass all elements on as they are, each to one reader.
    pub fn unions_after(&self, id: OperatorId) -> usize {
        self.unions_after[id.index()]
    }

    /// The type that stands for a location in `MemberId<..>`.
    pub fn marker(&self, at: LocationId) -> syn::Type {
        let name = crate::print::ident(self.location_name(at));
        self.declared.qualified(syn::parse_quote!(#name))
    }
}

/// Whether an operator passes all elements on as they are.
pub(crate) fn is_union_like(op: &Op) -> bool {
    matches!(op, Op::Union | Op::ArrivalOrder | Op::Unordered | Op::Entries)
}

/// See [`Plan::unions_after`].
fn unions_after(plan: &PhysicalPlan) -> Vec<usize> {
    let mut after = vec![0; plan.streams.len()];
    for id in plan.order().rev() {
        if let [edge] = plan.edges(id)
            && is_union_like(plan.op(edge.reader))
        {
            after[id.index()] = after[edge.reader.index()] + 1;
        }
    }
    after
}
