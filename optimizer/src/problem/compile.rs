//! Construction of the [`Problem`] for a saturated program.

use super::{
    Amount, Cycle, Host, HostId, Id as _, IdVec, Implementation, Machines, Order, Problem, SharedCalls, SiteId, Slot,
    StreamId, Waits,
};
use crate::charge::{Charge, Charges, NetworkWeights, Prices};
use crate::duplicate_sends;
use crate::lists::Lists;
use crate::skew::unbalanced_demuxes;
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_cost_model::limits::LATENCY_RATE_MIN;
use suki_cost_model::{Flush, Gateway, IdleRoot, Isolation, KeySpread, Target, usable_cores};
use suki_ir::{Kind, Op, Program};
use suki_rewrites::analyses::space::{Choice, Site, Space};
use suki_rewrites::analyses::{Encoded, epochs, lineage};
use suki_rewrites::{Distribution, Logical, Role, language};

/// The tie-break cost of routing by one field less than an operator is keyed by. It outweighs the simpler keys at all earlier sites.
const OMITTED_FIELD_COST: u32 = 256;

/// The inputs from which a problem is built.
#[derive(Clone, Copy)]
pub struct Source<'a> {
    /// The prices from which charges are computed.
    pub prices: &'a Prices<'a>,
    /// The located classes of the program.
    pub space: &'a Space,
    /// The costs of the choices in the space.
    pub charges: &'a Charges,
    /// The maximum number of machines in a plan.
    pub machines_max: u32,
    /// True if no message may be sent from two places, even if that would balance the load.
    pub sends_once: bool,
    /// True if latency matters. Otherwise all delays are zero.
    pub needs_latency: bool,
}

impl Problem {
    /// Builds the problem with every site of the space. The ways of a site are in the order of its choices.
    pub fn of(source: &Source) -> Self {
        Self::restricted(source, &|_, _| true)
    }

    /// Builds the problem whose plans use only the choices that `admits` accepts.
    pub(crate) fn restricted(source: &Source, admits: &dyn Fn(&Site, &Choice) -> bool) -> Self {
        let Source { prices, space, charges, machines_max, sends_once, needs_latency } = *source;
        let Prices { encoded, target, .. } = *prices;
        let machine = target.machine;
        let slow = Target { link: target.link.at_low_load(), ..target.clone() };
        let low_load = Prices { target: &slow, flush: Flush::Each, network: NetworkWeights::default(), ..*prices };
        let host = |(role, process): (&Role, &usize)| Host {
            process: HostId::new(*process),
            domain: role.domain().0,
            is_root: matches!(role, Role::Root(_)),
            members: encoded.program().members(role.domain()),
            is_split: role.is_split(),
        };
        let cores = Vec::from_iter(charges.roles.iter().map(|it| usable_cores(encoded.program(), target, it.domain())));
        let machines = Machines {
            instances_max: machines_max.saturating_mul(cores.iter().copied().max().unwrap_or(1)),
            share: machine.process_share() * prices.network.capacity(),
            cores: machine.cores,
            is_one_box: target.isolation != Isolation::Machine,
            period_ns_min: 1e9 / prices.most_per_s,
        };
        let hosts = charges.roles.iter().zip(&charges.process).map(host).collect();
        let mut problem = Problem::new(hosts, machines);
        problem.usable_cores = cores;
        let keys = KeySpread::with_types(encoded.program(), encoded.streams());
        problem.keys = charges.roles.iter().map(|role| keys[role.domain().index()]).collect();
        problem.assumes_skew =
            unbalanced_demuxes(encoded.program()).any(|id| prices.rates.of(id).total >= LATENCY_RATE_MIN);
        if !machines.is_one_box {
            problem.root_of =
                charges.roles.iter().map(|role| movable_root(encoded.program(), charges, *role)).collect();
            let process =
                |at| charges.role(Role::Root(at)).map(|root_process| HostId::new(charges.process[root_process]));
            let idle = |root: &HostId| match *root {
                HostId::NONE => IdleRoot::default(),
                root => IdleRoot::of(encoded.program(), target, |at| process(at) == Some(root)),
            };
            problem.idle_roots = problem.root_of.iter().map(idle).collect();
        }
        let mut streams: FxHashMap<Id, StreamId> = FxHashMap::default();
        let mut number = |site: &Site| {
            *streams.entry(site.stream).or_insert_with(|| {
                let nodes = &encoded.graph[site.stream].nodes;
                let once = |logical: &Logical| {
                    // In a scope, each reader of a `send` may have its own channel.
                    let is_channel = matches!(logical, Logical::Source { op, .. } if op.kind() == Kind::Hop);
                    // A barrier chooses the order of its scan itself, so the site of that order does not keep the scan single.
                    let has_state = matches!(logical, Logical::Scan { .. } | Logical::Keyed(_) | Logical::Whole(_));
                    has_state
                        || logical.is_linear() && !is_channel
                        || (sends_once && duplicate_sends::may_lose(logical))
                };
                let is_single = nodes.iter().filter_map(|node| encoded.logical(node)).any(once)
                    || encoded.constraints(site.stream).is_single;
                let passes = |logical: &Logical| {
                    matches!(logical, Logical::Stateless(_) | Logical::Forget | Logical::Trigger { .. })
                };
                let has_state = nodes.iter().filter_map(|node| encoded.logical(node)).any(|logical| !passes(logical));
                let is_rare = prices.volumes.get(site.stream).rate.total < LATENCY_RATE_MIN;
                problem.stream(is_single, has_state, is_rare)
            })
        };
        let of_site: Vec<StreamId> = space.sites.iter().map(&mut number).collect();
        let may_lose = |means: &language::Implementation| match means {
            language::Implementation::Enter(hop) => {
                duplicate_sends::may_lose(encoded.graph.analysis.payloads.logical(*hop))
            }
            _ => false,
        };
        let is_effect = |means: &language::Implementation| match means {
            language::Implementation::Execute(id) => {
                matches!(encoded.graph.analysis.payloads.logical(*id), Logical::Effect { .. })
            }
            _ => false,
        };
        let sent = sends_once.then(|| duplicate_sends::sent(encoded));
        let mut rewritten = FxHashSet::default();
        let order = in_order(encoded, space, &of_site, &streams);
        let mut place = vec![SiteId::NONE; order.len()];
        order.entries().for_each(|(now, site)| place[*site as usize] = now);
        for (site, stream) in order.iter().map(|site| (&space.sites[*site as usize], of_site[*site as usize])) {
            let host = charges.role(site.place.role).map_or(HostId::NONE, HostId::new);
            let is_copied = site.place.distribution == Distribution::Replicated;
            let here = problem.site(stream, host, tie_break_cost(encoded, site), is_copied);
            let is_new_form = sent.as_ref().is_some_and(|sent| !sent.contains(&encoded.graph.find(site.stream)));
            for choice in &site.choices {
                if !(charges.admits(space, site, choice) && admits(site, choice)) {
                    // No plan can use a way that needs its own site.
                    problem.way(Implementation::Move, [here], &[], &[]);
                    continue;
                }
                let of_choice = charges.of_choice(space, prices, site, choice);
                let log = is_effect(&choice.means).then_some(stream);
                let [own, sending] = [false, true].map(|sends| problem.amounts_of(&of_choice, sends, log));
                if is_new_form && may_lose(&choice.means) {
                    rewritten.insert((stream, of_site[choice.needs[0]]));
                }
                problem.way(means(choice), choice.needs.iter().map(|need| place[*need]), &own, &sending);
                let delay_ns = if needs_latency { charges.delay_ns(space, &low_load, site, choice) } else { 0.0 };
                problem.takes(delay_ns, waits(encoded, choice));
            }
        }
        let gateway = Gateway::of(encoded.program(), prices.rates, target);
        // The gateway's capacity does not grow with the weights of the network.
        let gateway = gateway.map(|gateway| problem.gateway(gateway.load_ns * prices.network.capacity()));
        problem.clients = target.link.turn.clients.max(1.0);
        problem.share_calls();
        let has_signals = |it: &Slot| it.every_part && it.each_part_of == it.host && !it.is_kept && it.shared.is_none();
        problem.signals = problem.slots.ids().filter(|slot| has_signals(&problem.slots[*slot])).collect();
        let helpers = encoded.program().location_ids().filter_map(|domain| charges.role(epochs::helper(domain)));
        problem.scope_helpers = helpers.map(HostId::new).collect();
        let carried = encoded.scoped_classes().filter(|(_, form, _)| *form == epochs::Form::Carried);
        problem.carried = carried.filter_map(|(.., class)| streams.get(&class)).copied().collect();
        problem.ties = problem.aligned_groupings();
        problem.cycles = Cycle::of(encoded, prices.rates, |stream| streams.get(&stream).copied());
        problem.roots = space.roots.iter().map(|root| place[*root]).chain(gateway).collect();
        problem.in_space = order;
        if !rewritten.is_empty() {
            problem.forbid_partial_forms(&rewritten);
        }
        let definitions =
            encoded.definitions.iter().filter_map(|(_, stream)| streams.get(&encoded.graph.find(*stream)));
        let mut definitions: Vec<StreamId> = definitions.chain(&problem.carried).copied().collect();
        definitions.sort_unstable();
        definitions.dedup();
        // Extraction decides once where a cycle is closed.
        definitions.iter().for_each(|definition| problem.is_single[*definition] = true);
        problem.definitions = problem.certain_definitions(&definitions);
        problem
    }

    /// Adds the gateway as the last host, in a fault domain of its own, and returns its only site. The space has no such site.
    fn gateway(&mut self, load_ns: f64) -> SiteId {
        let host = HostId::new(self.hosts.len());
        self.hosts.push(Host { process: host, domain: u32::MAX, is_root: true, members: 1, is_split: true });
        let slot =
            self.slot(Slot { host, each_part_of: HostId::NONE, every_part: false, is_kept: false, shared: None });
        let stream = self.stream(false, false, true);
        let site = self.site(stream, host, 0, false);
        self.way(Implementation::Run, [], &[Amount { slot, hottest_ns: load_ns, total_ns: load_ns }], &[]);
        site
    }

    /// Converts the charges for sending, or all others if `sends` is false, to one amount per slot.
    fn amounts_of(&mut self, charges: &[Charge], sends: bool, log: Option<StreamId>) -> Vec<Amount> {
        let mut amounts: Vec<Amount> = Vec::new();
        for charge in charges.iter().filter(|charge| charge.sends == sends) {
            let each_part_of = charge.for_each_part_of.map_or(HostId::NONE, HostId::new);
            let shared = charge.shared.map(|calls| SharedCalls::of_charge(calls, charge.sends, log));
            let Charge { role, every_part, .. } = *charge;
            let slot = Slot { host: HostId::new(role), each_part_of, every_part, is_kept: false, shared };
            for (is_kept, hottest_ns, total_ns) in
                [(false, charge.hottest_ns, charge.total_ns), (true, charge.kept_hottest_ns, charge.kept_total_ns)]
            {
                if hottest_ns == 0.0 && total_ns == 0.0 {
                    continue;
                }
                let slot = self.slot(Slot { is_kept, ..slot });
                match amounts.iter_mut().find(|amount| amount.slot == slot) {
                    Some(amount) => {
                        amount.hottest_ns += hottest_ns;
                        amount.total_ns += total_ns;
                    }
                    None => amounts.push(Amount { slot, hottest_ns, total_ns }),
                }
            }
        }
        amounts
    }
}

/// Returns the root process that may share a machine with the first partition of `helper`, or [`HostId::NONE`].
///
/// Requests for CPU or memory hold for each process, and two of them may not fit one machine. Fused locations may also request other
/// machines than the helper's location does.
fn movable_root(program: &Program, charges: &Charges, helper: Role) -> HostId {
    let may_share = helper.is_split() && helper != epochs::helper(helper.domain());
    let Some(root_process) = charges.role(Role::Root(helper.domain())).filter(|_| may_share) else {
        return HostId::NONE;
    };
    let (root, own) = (charges.process[root_process], &program.location(helper.domain()).wishes);
    let fused = charges.roles.iter().zip(&charges.process).filter(|(_, process)| **process == root);
    let fits = fused.map(|(role, _)| &program.location(role.domain()).wishes).all(|it| {
        it.cpu_milli.is_none() && it.memory_mib.is_none() && (&it.machine, &it.region) == (&own.machine, &own.region)
    });
    if fits { HostId::new(root) } else { HostId::NONE }
}

/// Returns the sites in the order in which they are filled, so that a pass over a large problem accesses memory sequentially. Operators
/// that are adjacent in the program usually stay close in this order.
fn in_order(
    encoded: &Encoded,
    space: &Space,
    of_site: &[StreamId],
    streams: &FxHashMap<Id, StreamId>,
) -> IdVec<SiteId, u32> {
    let sites = Lists::of(streams.len(), || (0..).zip(of_site).map(|(site, stream)| (site, stream.index() as u32)));
    let preferred = source_order(encoded)
        .filter_map(|class| streams.get(&class))
        .flat_map(|stream| sites.list(stream.index() as u32));
    // Here sites are numbered as they are in the space.
    let preferred = preferred.copied().chain(0..space.sites.len() as u32).map(|site| SiteId::new(site as usize));
    let order = Order::near(preferred, space.sites.len(), |site, way| {
        let choice = space.sites[site.index()].choices.get(way)?;
        Some(choice.strong_needs().iter().map(|need| SiteId::new(*need)))
    });
    order.sites.into_iter().map(|site| site.index() as u32).collect()
}

/// Returns the classes of all operators in program order, except that a sink follows its last input. Programs often list all their
/// outputs at the end.
fn source_order(encoded: &Encoded) -> impl Iterator<Item = Id> + '_ {
    let (program, sinks) = (encoded.program(), encoded.sinks.iter().collect::<FxHashSet<_>>());
    let classes = program.operator_ids().filter_map(|id| Some((id, encoded.classes[id.index()].as_ref()?)));
    let mut placed: Vec<(usize, Id)> = classes
        .map(|(id, class)| {
            let shown = program.operator(id).inputs.iter().map(|input| input.index()).max();
            (shown.filter(|_| sinks.contains(class)).unwrap_or(id.index()), encoded.graph.find(*class))
        })
        .collect();
    placed.sort_by_key(|(position, _)| *position);
    placed.into_iter().map(|(_, class)| class)
}

fn means(choice: &Choice) -> Implementation {
    match choice.means {
        language::Implementation::Execute(_) => Implementation::Run,
        language::Implementation::Enter(_) => Implementation::Hop,
        language::Implementation::Move | language::Implementation::Widen => Implementation::Move,
        language::Implementation::Refer(_) => Implementation::Refer,
    }
}

/// Returns the inputs that the choice's operator needs for its first element. A tick group may need any of its inputs.
fn waits(encoded: &Encoded, choice: &Choice) -> Waits {
    let language::Implementation::Execute(id) = choice.means else { return Waits::All(1) };
    match encoded.graph.analysis.payloads.logical(id) {
        Logical::Union | Logical::Region { .. } | Logical::Whole(_) => Waits::Any,
        Logical::Keyed(Op::Join { .. }) => Waits::All(2),
        _ => Waits::All(1),
    }
}

/// Returns 1 for a site outside a root process, plus the number of fields in its partitioning key (8 if they are unknown), plus
/// [`OMITTED_FIELD_COST`] for each field of an operator's key that this key omits.
fn tie_break_cost(encoded: &Encoded, site: &Site) -> u32 {
    let of_key = match &site.place.distribution {
        Distribution::Hash(key) => {
            let omitted = encoded.omitted_fields(site.stream, key);
            lineage::fields(key).map_or(8, |fields| fields.len() as u32) + omitted * OMITTED_FIELD_COST
        }
        _ => 0,
    };
    u32::from(!matches!(site.place.role, Role::Root(_))) + of_key
}
