//! The CPU cost of each choice at a site, attributed to the roles that pay it.
//!
//! A *role* is the root process of a location or one of its helpers. A *charge* is the cost of one choice to one role. Charges
//! use the functions of `suki-cost-model`, and record how they scale with the number of partitions, which is chosen later.

mod barrier;
mod channel;
mod locks;
mod message;
mod scopes;

pub(crate) use barrier::state_signal_rates;
pub(crate) use channel::state_packed_sizes;
pub(crate) use locks::state_lock_sizes;

use crate::volume::Volumes;
use egg::Id;
use suki_cost_model::{Flush, KeySpread, LogCost, Rate, Rates, Target, op_ns};
use suki_ir::{LocationId, LocationKind, Op, OperatorId, Program, TickId};
use suki_rewrites::analyses::space::{Choice, Site, Space};
use suki_rewrites::analyses::{Encoded, ticks};
use suki_rewrites::language::Implementation;
use suki_rewrites::{Distribution, Logical, Role};

/// The CPU time that a choice costs one role, per unit of workload.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Charge {
    /// The index of the role in [`Charges::roles`].
    pub role: usize,
    /// The time at the busiest member.
    pub hottest_ns: f64,
    /// The time summed over all members.
    pub total_ns: f64,
    /// The saving on `hottest_ns` if the partitions of the role send to each other. It must be divided by the number of
    /// partitions, because only the messages that a partition sends to itself stay in its process.
    pub kept_hottest_ns: f64,
    /// The corresponding saving on `total_ns`.
    pub kept_total_ns: f64,
    /// True if every partition pays the full cost, instead of a share.
    pub every_part: bool,
    /// If set, the cost is paid once for each partition of the role with this index.
    pub for_each_part_of: Option<usize>,
    /// True if this is the cost of sending a message, which does not depend on the receiver.
    pub sends: bool,
    /// Set if this is the cost of system calls that the messages of a turn share.
    pub shared: Option<SharedCalls>,
}

/// System calls that a connection makes once per turn, regardless of the number of messages.
///
/// Their charge holds the cost that would arise if each message had its own call.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct SharedCalls {
    /// The index in [`Charges::roles`] of the other end. It is `None` if the calls do not depend on the partitions of that end,
    /// as with clients and with the syncs of a log.
    pub with: Option<usize>,
    /// The maximum time per second that the busiest instance spends on the calls, for each partition of the other end.
    pub ns_per_s: f64,
    /// True if both ends are partitioned by the same key.
    pub aligned: bool,
    /// True if the other end is the gateway, which makes equally many calls.
    pub with_gateway: bool,
}

/// The roles that pay for the choices of a space, under one way of fusing locations.
pub struct Charges {
    /// The roles of the space, sorted. The root processes of fused locations share a machine, but have separate entries.
    pub roles: Vec<Role>,
    /// For each role the index of the process that it is in: its own, or that of its fused group.
    pub process: Vec<usize>,
    /// The key distribution of each role.
    pub keys: Vec<KeySpread>,
    /// For each location, the one whose helper roles stand for its own. It is another one only if their helpers are fused.
    leaders: Vec<LocationId>,
    /// For each role, a durable location that shares its process, or else its own location.
    logs_for: Vec<LocationId>,
}

/// The inputs from which charges are computed.
pub struct Prices<'a> {
    /// The saturated program.
    pub encoded: &'a Encoded,
    /// The rate and element size of each logical stream.
    pub volumes: &'a Volumes,
    /// The rate of each operator of the source program, which is used for tick groups.
    pub rates: &'a Rates,
    /// The target.
    pub target: &'a Target,
    /// The flush policy of the processes.
    pub flush: Flush,
    /// An upper bound on the throughput, in units of workload per second. It limits how many messages can share a system call.
    pub most_per_s: f64,
    /// The streams between root processes whose messages share the write of another stream's messages, in ascending order.
    pub piggyback: &'a [Id],
    /// The weights with which network time counts as CPU time.
    pub network: NetworkWeights,
    /// The time that a trace adds to the latency of each plan. It replaces the distances between regions.
    pub traced_ns: Option<f64>,
}

/// The factors by which the network time of a machine is added to its CPU time.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct NetworkWeights {
    /// The weight of sending.
    pub sends: f64,
    /// The weight of receiving.
    pub receives: f64,
}

impl NetworkWeights {
    /// Returns the weighted time that a machine has available per second. It computes, sends and receives concurrently.
    pub fn capacity(self) -> f64 {
        1.0 + self.sends + self.receives
    }

    /// Returns the weighted cost of one byte, scaled to the share of a core that a process may use.
    fn ns_per_byte(self, target: &Target) -> Self {
        let ns = target.network_ns_per_byte().unwrap_or(0.0) * target.machine.process_share();
        Self { sends: self.sends * ns, receives: self.receives * ns }
    }
}

impl Charges {
    /// Collects the roles of `space`. The locations of each group in `fused` share one root process.
    pub fn of(space: &Space, program: &Program, fused: &[Vec<LocationId>]) -> Self {
        Self::with_fused_helpers(space, program, fused, &[])
    }

    /// Returns the charges if, in addition, the locations of each group in `helpers` share the processes of their helpers.
    ///
    /// The helpers of a group count as those of its largest location.
    pub(crate) fn with_fused_helpers(
        space: &Space,
        program: &Program,
        fused: &[Vec<LocationId>],
        helpers: &[Vec<LocationId>],
    ) -> Self {
        let leader = |at: LocationId| {
            let group = helpers.iter().filter(|group| group.contains(&at)).flatten().copied();
            group.rev().max_by_key(|other| program.members(*other)).unwrap_or(at)
        };
        let leaders: Vec<LocationId> = program.location_ids().map(leader).collect();
        let mut roles: Vec<Role> = space.sites.iter().map(|site| merged(&leaders, site.place.role)).collect();
        roles.retain(|role| !is_outside(program, *role));
        roles.sort();
        roles.dedup();
        let process = (0..roles.len()).map(|role| process_of(&roles, role, fused)).collect();
        let spreads = KeySpread::by_location(program);
        let keys = roles.iter().map(|role| spreads[role.domain().index()]).collect();
        let logs_for = roles.iter().map(|role| {
            let groups = if matches!(role, Role::Root(_)) { fused } else { helpers };
            let mut together = groups.iter().filter(|group| group.contains(&role.domain())).flatten().copied();
            together.find(|at| program.is_durable(*at)).unwrap_or(role.domain())
        });
        let logs_for = logs_for.collect();
        Self { roles, process, keys, leaders, logs_for }
    }

    /// Returns the location that decides whether the process of a role keeps a log.
    fn logs_for(&self, role: Role) -> LocationId {
        self.role(role).map_or(role.domain(), |role| self.logs_for[role])
    }

    /// Returns the index of a role, or `None` for clients.
    pub fn role(&self, role: Role) -> Option<usize> {
        self.roles.binary_search(&merged(&self.leaders, role)).ok()
    }

    /// Returns the charges for filling `site` with `choice`.
    pub(crate) fn of_choice(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Vec<Charge> {
        if let Some(charges) = self.in_scope(space, prices, site, choice) {
            return charges;
        }
        match &choice.means {
            Implementation::Execute(id) => {
                let logical = prices.encoded.graph.analysis.payloads.logical(*id);
                let mut charges = self.execution(space, prices, site, choice, logical);
                charges.extend(self.barrier(space, prices, site, choice, logical));
                charges
            }
            Implementation::Enter(_) | Implementation::Move => {
                let mut charges = self.message(space, prices, site, choice);
                charges.extend(self.around_channel(space, prices, site, choice));
                charges
            }
            Implementation::Widen | Implementation::Refer(_) => Vec::new(),
        }
    }

    fn execution(
        &self,
        space: &Space,
        prices: &Prices,
        site: &Site,
        choice: &Choice,
        logical: &Logical,
    ) -> Vec<Charge> {
        let each_input = |op: &Op| -> Vec<Charge> {
            let each_ns = op_ns(prices.target, prices.flush, op);
            let inputs = choice.needs.iter().map(|need| &space.sites[*need]);
            inputs
                .filter_map(|input| self.cpu(site.place.role, prices.volumes.get(input.stream).rate, each_ns, input))
                .collect()
        };
        match logical {
            Logical::Source { .. } => {
                let work = prices.volumes.work.get(&site.stream).into_iter().flatten();
                work.filter_map(|(rate, each_ns)| self.cpu(site.place.role, *rate, *each_ns, site)).collect()
            }

            Logical::Forget | Logical::Variable { .. } => Vec::new(),
            Logical::Stateless(stages) => stages.iter().flat_map(each_input).collect(),
            Logical::Union => self.union(space, prices, site, choice),
            Logical::ArrivalOrder { .. } => each_input(&Op::ArrivalOrder),
            Logical::Keyed(op) | Logical::Whole(op) | Logical::Deal { op, .. } => each_input(op),
            Logical::Scan { op, .. } => [each_input(op), self.locks(space, prices, site, choice, op)].concat(),
            Logical::Effect { op, .. } => {
                let (program, at) = (prices.encoded.program(), self.logs_for(site.place.role));
                let syncs = LogCost::of_operator(program, prices.target, prices.flush, op, at).and_then(|log| {
                    let input = &space.sites[choice.needs[0]];
                    self.sync(&log, prices.volumes.get(input.stream).rate, [1.0; 3], site)
                });
                each_input(op).into_iter().chain(syncs).collect()
            }
            Logical::Region { tick, batches, .. } => self.region(prices, site, *tick, batches),
            Logical::Trigger { batch } => {
                let entering = space.sites[choice.needs[0]].stream;
                let inside = ticks::entered(prices.encoded, *batch, entering);
                self.boundary(prices, site, (*batch, prices.volumes.get(entering).rate), inside)
            }
            Logical::Project { output } => {
                let Some(leaving) = ticks::leaving(prices.encoded, *output, site.stream) else { return Vec::new() };
                let inside = ticks::left(prices.encoded, *output, leaving);
                self.boundary(prices, site, (*output, prices.volumes.get(leaving).rate), inside)
            }
            Logical::Sink { .. } => self.message(space, prices, site, choice),
            // Such an operator is placed individually only if a condition that keeps tick groups together is lifted.
            Logical::InTick(op) => each_input(op),
            Logical::Hop { .. } | Logical::Argument { .. } | Logical::Deferred { .. } => Vec::new(),
        }
    }

    /// Returns the charges for a union. A plan has a chain of binary unions, so an earlier input passes through all later ones.
    fn union(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Vec<Charge> {
        let each_ns = op_ns(prices.target, prices.flush, &Op::Union);
        let count = choice.needs.len();
        let inputs = choice.needs.iter().map(|need| &space.sites[*need]).enumerate();
        let passed = |position: usize| (count - position.max(1)) as f64 * each_ns;
        inputs
            .filter_map(|(position, input)| {
                self.cpu(site.place.role, prices.volumes.get(input.stream).rate, passed(position), input)
            })
            .collect()
    }

    /// Returns the charges for the operators of a tick group, except those that may move out of it, which are charged at its boundary.
    fn region(&self, prices: &Prices, site: &Site, tick: TickId, batches: &[OperatorId]) -> Vec<Charge> {
        let streams = prices.encoded.streams();
        let inside = |id: &OperatorId| streams[id.index()].group() == Some(tick) && prices.encoded.is_needed(*id);
        let stays = |id: &OperatorId| !batches.contains(id) && !prices.encoded.edges.contains(*id);
        let operators = prices.encoded.program().operator_ids().filter(inside).filter(stays);
        operators.flat_map(|id| self.inside(prices, site, id)).collect()
    }

    /// Returns the charges for entering or leaving a tick, including the adjacent operators that stay `inside` it.
    fn boundary(
        &self,
        prices: &Prices,
        site: &Site,
        (id, rate): (OperatorId, Rate),
        inside: &[OperatorId],
    ) -> Vec<Charge> {
        let each_ns = op_ns(prices.target, prices.flush, &prices.encoded.program().operator(id).op);
        let crossing = self.cpu(site.place.role, rate, each_ns, site);
        crossing.into_iter().chain(inside.iter().flat_map(|id| self.inside(prices, site, *id))).collect()
    }

    /// Returns the charges for an operator of a tick, at the site of its group.
    fn inside(&self, prices: &Prices, site: &Site, id: OperatorId) -> Vec<Charge> {
        let operator = prices.encoded.program().operator(id);
        let each_ns = op_ns(prices.target, prices.flush, &operator.op);
        let charge = |input: &OperatorId| {
            let charge = self.cpu(site.place.role, prices.rates.of(*input), each_ns, site)?;
            let is_copied = site.place.role.is_split() && prices.encoded.is_copied(*input);
            Some(Charge { every_part: charge.every_part || is_copied, ..charge })
        };
        operator.inputs.iter().filter_map(charge).collect()
    }

    fn cpu(&self, role: Role, rate: Rate, each_ns: f64, input: &Site) -> Option<Charge> {
        // Only a barrier reads an input at another role, and it copies that input to all partitions.
        let every_part = input.place.distribution == Distribution::Replicated || input.place.role != role;
        let role = self.role(role)?;
        let (hottest_ns, total_ns) = (rate.hottest * each_ns, rate.total * each_ns);
        (total_ns > 0.0).then_some(Charge { role, hottest_ns, total_ns, every_part, ..Charge::default() })
    }
}

fn is_outside(program: &Program, role: Role) -> bool {
    matches!(program.location(role.domain()).kind, LocationKind::External)
}

/// Returns the role that stands for `role` and the helpers that are fused with it.
fn merged(leaders: &[LocationId], role: Role) -> Role {
    match role {
        Role::Root(_) => role,
        Role::Solo(domain, number) => Role::Solo(leaders[domain.index()], number),
        Role::Split(domain, number) => Role::Split(leaders[domain.index()], number),
    }
}

fn process_of(roles: &[Role], role: usize, fused: &[Vec<LocationId>]) -> usize {
    let Role::Root(domain) = roles[role] else { return role };
    let Some(group) = fused.iter().find(|group| group.contains(&domain)) else { return role };
    let together = |other: &Role| matches!(other, Role::Root(domain) if group.contains(domain));
    roles.iter().position(together).unwrap_or(role)
}
