//! Writes the network operators that define feedback variables.

use super::{Decoder, Wire};
use crate::analyses::space::{Choice, SiteIndex};
use crate::language::Implementation;
use suki_ir::{Fact, OperatorId};

impl Decoder<'_> {
    /// Writes the definitions of all variables that are read, including those that these definitions read.
    pub(super) fn define(&mut self) {
        loop {
            let open = self.definitions.iter().filter(|(_, done)| done.is_none()).map(|(key, _)| *key);
            let Some((site, variable)) = open.min() else { return };
            let id = self.definition(site, variable);
            self.definitions.insert((site, variable), Some(id));
        }
    }

    /// Writes the network operator that defines a variable. Each variable has its own, even if two carry the same stream.
    fn definition(&mut self, site: SiteIndex, variable: OperatorId) -> OperatorId {
        let choice = self.choice(site).clone();
        let id = match &choice.means {
            Implementation::Enter(id) => {
                let input = self.emit(choice.needs[0]);
                let logical = self.encoded.graph.analysis.payloads.logical(*id).clone();
                let id = self.arrival(site, &choice, &logical, input);
                // The fact belongs to this operator alone: another one may send the same stream without loss.
                if self.encoded.program().operator(variable).facts.contains(&Fact::Lossy) {
                    self.plan.operators[id.index()].facts.push(Fact::Lossy);
                }
                id
            }
            // The definition arrives at another place and is then exchanged, so the network operator targets that place.
            _ => return self.moved_definition(site, &choice, variable),
        };
        self.origin(id, variable);
        id
    }

    fn moved_definition(&mut self, site: SiteIndex, choice: &Choice, variable: OperatorId) -> OperatorId {
        let inner = choice.needs[0];
        let input = match self.definitions.get(&(inner, variable)) {
            Some(Some(id)) => *id,
            _ => {
                let id = self.definition(inner, variable);
                self.definitions.insert((inner, variable), Some(id));
                id
            }
        };
        if choice.means == Implementation::Widen {
            return input;
        }
        self.done.insert(inner, Wire::Operator(input));
        match self.relocate(site, choice) {
            Wire::Operator(id) => id,
            Wire::Variable(..) | Wire::Deferred(..) => unreachable!("a move is an operator"),
        }
    }
}
