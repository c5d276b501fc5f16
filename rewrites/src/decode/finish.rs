//! The last step of decoding: connects the written operators, adds the wiring of barriers and locks, and sorts and names them.

use super::{Decoded, Decoder, Wire, forks, initial, names, omitted};
use crate::Origin;
use suki_ir::{Kind, Operator, OperatorId, Span};

impl Decoder<'_> {
    pub(super) fn resolve(&self, wire: Wire) -> OperatorId {
        match wire {
            Wire::Operator(id) => id,
            Wire::Variable(site, variable) => self.definitions[&(site, variable)].expect("all definitions are written"),
            Wire::Deferred(site, defer) => self.resolve(self.regions[&site].deferred[&defer]),
        }
    }

    pub(super) fn finish(mut self) -> Decoded {
        for (position, wires) in self.wires.iter().enumerate() {
            let inputs = wires.iter().map(|wire| self.resolve(*wire)).collect();
            self.plan.operators[position].inputs = inputs;
            let operator = &self.plan.operators[position];
            if operator.op.kind() == Kind::Sink {
                self.placements[position].distribution =
                    self.placements[operator.inputs[0].index()].distribution.clone();
            }
        }
        names::confine_in_flight(&mut self.plan);
        self.add_barriers();
        self.add_packing();
        self.add_locks();
        self.name_copies();
        self.names.mark_narrowed_joins(self.encoded.program(), &mut self.plan, &self.streams);
        for (position, operator) in self.plan.operators.iter_mut().enumerate() {
            // Canonicalization reorders the operators, so the span records the current position.
            operator.span = Span { start: position as u32, end: 0 };
            for closure in operator.op.closures_mut() {
                if let Some((bare, source)) = closure.without_origin() {
                    *closure = bare;
                    self.origins.push(Origin { plan: OperatorId::new(position), source });
                }
            }
        }
        let origin =
            |operator: &Operator| self.origins.iter().find(|it| it.plan.0 == operator.span.start).map(|it| it.source);
        let source = self.rewriting.as_ref().map_or(self.encoded, |it| &it.encoded).program();
        let locks = suki_ir::locks::Wiring::all(&self.plan);
        // The stream of a `scan` with locks comes from the operator that unwraps its results.
        let stream =
            |at: u32| self.streams[locks.iter().find(|it| it.scan.0 == at).map_or(at, |it| it.results.0) as usize];
        let state_name = |operator: &Operator| {
            let name = match origin(operator).filter(|id| self.encoded.is_inside.get(id.index()) == Some(&true)) {
                Some(id) => self.encoded.state_names.get(&id).filter(|_| source.operator(id).op == operator.op),
                None => self.names.state_name(self.encoded, &operator.op, stream(operator.span.start)?),
            };
            Some((operator.span.start, name?))
        };
        let wanted = self.plan.operators.iter().filter_map(state_name).collect();
        let mut program = names::with_state_names(self.plan, wanted, |plan| {
            initial::in_source_order(forks::in_source_order(suki_ir::canonicalize(plan), source, origin), origin)
        });
        let old: Vec<usize> = program.operators.iter().map(|operator| operator.span.start as usize).collect();
        let mut new = vec![OperatorId(0); old.len()];
        for (position, old) in old.iter().enumerate() {
            new[*old] = OperatorId::new(position);
        }
        program.operators.iter_mut().for_each(|operator| operator.span = Span::NONE);
        let placements = old.iter().map(|old| self.placements[*old].clone()).collect();
        let streams = old.iter().map(|old| self.streams[*old]).collect();
        let mut origins: Vec<Origin> = self
            .origins
            .iter()
            .map(|origin| Origin { plan: new[origin.plan.index()], source: origin.source })
            .collect();
        origins.sort_by_key(|origin| (origin.plan, origin.source));
        origins.dedup();
        let mut decoded = Decoded { program, placements, origins, streams, helpers: self.helpers.0 };
        let omitted = omitted::states(&decoded, self.encoded, &self.names);
        decoded.program.metadata.omitted.extend(omitted);
        decoded
    }
}
