//! What a plan says beyond its program, and the program without it.

use crate::metadata::Metadata;
use crate::{Affinity, AffinityKind, Kind, LocationId, LocationKind, Op, Operator, OperatorId, Program, Tick};

impl Program {
    /// Whether it says anything that only a plan says: helpers, barriers, or locations that are fused.
    pub fn is_placed(&self) -> bool {
        self.locations.iter().any(|location| is_helper(&location.kind))
            || self.affinities.iter().any(|affinity| affinity.kind == AffinityKind::Fuse)
            || crate::barrier::has_barrier(self)
    }

    /// The program that this is a plan for: helpers are their root locations again, moves are gone, and locations that were
    /// fused may be fused.
    ///
    /// ```
    /// let read = |text: &str| suki_ir::parse(text).0;
    /// let plan = read(
    ///     r#"process leader; external clients; helper helpers of leader[3];
    ///     let requests = clients.input::<u64>("requests").send(leader);
    ///     let moved = requests.exchange(helpers, |x| x.1);
    ///     clients.output("replies", moved.map(|(client, id)| (client, id)));"#,
    /// );
    /// let program = plan.without_placement();
    /// assert!(plan.is_placed() && !program.is_placed());
    /// assert_eq!(program.operators.len(), plan.operators.len() - 1);
    /// ```
    pub fn without_placement(&self) -> Program {
        let plain = crate::barrier::has_barrier(self).then(|| crate::barrier::remove(self)).flatten();
        without_placement(plain.as_ref().map_or(self, |(plain, _)| plain))
    }
}

fn without_placement(plan: &Program) -> Program {
    let renumbered = Renumbered::of(plan);
    let kept = plan.operators.iter().filter(|operator| operator.op.kind() != Kind::Move);
    // Helpers are fused only if their locations are, so they add no permission.
    let is_of_helpers = |affinity: &Affinity| affinity.locations.iter().all(|id| plan.root_of(*id) != *id);
    let affinities = plan.affinities.iter().filter(|affinity| !is_of_helpers(affinity)).map(|affinity| Affinity {
        kind: if affinity.kind == AffinityKind::Fuse { AffinityKind::Colocate } else { affinity.kind },
        locations: affinity.locations.iter().map(|id| renumbered.location(*id)).collect(),
        span: affinity.span,
    });
    let mut logic = Program {
        docs: plan.docs.clone(),
        metadata: Metadata { cores: Vec::new(), ..plan.metadata.clone() },
        items: plan.items.clone(),
        locations: plan.locations.iter().filter(|location| !is_helper(&location.kind)).cloned().collect(),
        ticks: plan.ticks.iter().map(|tick| Tick { at: renumbered.location(tick.at), ..tick.clone() }).collect(),
        affinities: Vec::new(),
        operators: kept.map(|operator| renumbered.operator(operator)).collect(),
        workload: plan.workload.clone(),
        written: plan.written.clone(),
    };
    for affinity in affinities {
        if !logic.affinities.contains(&affinity) {
            logic.affinities.push(affinity);
        }
    }
    logic
}

fn is_helper(kind: &LocationKind) -> bool {
    matches!(kind, LocationKind::Helper { .. })
}

/// Where everything of a plan is in its logic.
struct Renumbered {
    /// By location of the plan, its fault domain.
    locations: Vec<LocationId>,
    /// By operator of the plan; a move is what it moves.
    operators: Vec<OperatorId>,
}

impl Renumbered {
    fn of(plan: &Program) -> Self {
        let domains = plan.location_ids().filter(|id| !is_helper(&plan.location(*id).kind));
        let domains: Vec<LocationId> = domains.collect();
        let place = |id: LocationId| domains.iter().position(|domain| *domain == plan.root_of(id)).unwrap_or(0);
        let mut kept = 0;
        let position: Vec<usize> = plan
            .operators
            .iter()
            .map(|operator| {
                let own = kept;
                kept += usize::from(operator.op.kind() != Kind::Move);
                own
            })
            .collect();
        let moved = |id: OperatorId| {
            let mut at = id;
            // Moves of moves end: no chain is longer than the plan.
            for _ in 0..plan.operators.len() {
                let operator = plan.operator(at);
                if operator.op.kind() != Kind::Move {
                    break;
                }
                at = operator.inputs[0];
            }
            OperatorId::new(position[at.index()])
        };
        Self {
            locations: plan.location_ids().map(|id| LocationId::new(place(id))).collect(),
            operators: plan.operator_ids().map(moved).collect(),
        }
    }

    fn location(&self, id: LocationId) -> LocationId {
        self.locations[id.index()]
    }

    fn operator(&self, operator: &Operator) -> Operator {
        let op = match crate::scope::split::with_mark(&operator.op, false) {
            Op::Input { port, element, at } => Op::Input { port, element, at: self.location(at) },
            Op::Interval { period_ms, at } => Op::Interval { period_ms, at: self.location(at) },
            Op::SourceIter { items, at } => Op::SourceIter { items, at: self.location(at) },
            Op::Random { period_ms, at } => Op::Random { period_ms, at: self.location(at) },
            Op::Recover { element, log, at } | Op::RecoverPart { element, log, at, .. } => {
                Op::Recover { element, log, at: self.location(at) }
            }
            Op::Read { element, source, at } => Op::Read { element, source, at: self.location(at) },
            Op::Number { tick, at } => Op::Number { tick, at: self.location(at) },
            Op::Members { at, of } => Op::Members { at: self.location(at), of: self.location(of) },
            Op::Deal { among } => Op::Deal { among: self.location(among) },
            Op::Send { to, .. } => Op::Send { to: self.location(to), key: None },
            Op::Broadcast { to, .. } => Op::Broadcast { to: self.location(to), key: None },
            Op::Demux { to, .. } => Op::Demux { to: self.location(to), key: None },
            Op::Output { port, to } => Op::Output { port, to: self.location(to) },
            other => other,
        };
        let inputs = operator.inputs.iter().map(|input| self.operators[input.index()]).collect();
        Operator { op, inputs, ..operator.clone() }
    }
}

#[cfg(test)]
mod tests {
    use crate::text::tests::sound;

    #[test]
    fn placement_is_put_aside() {
        let plan = sound(
            "process leader; external clients; helper helpers of leader[3];
             let requests = clients.input::<(u64, u64)>(\"requests\").send(leader);
             let moved = requests.exchange(helpers, |x| x.1.0);
             let counted = moved.map(|(client, (id, _))| (client, id));
             clients.output(\"replies\", counted.gather(leader));",
        );
        let logic = sound(
            "process leader; external clients;
             let requests = clients.input::<(u64, u64)>(\"requests\").send(leader);
             let counted = requests.map(|(client, (id, _))| (client, id));
             clients.output(\"replies\", counted);",
        );
        assert!(plan.is_placed() && !logic.is_placed());
        assert_eq!(plan.without_placement(), logic);
        assert_eq!(logic.without_placement(), logic);
    }
}
