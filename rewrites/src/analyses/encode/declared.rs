//! The facts that the author declares for a stream: functional dependencies and unique fields.

use super::encoder::Encoder;
use crate::HopKind;
use crate::analyses::dependency::Fields;
use crate::analyses::facts::{Dependency, StreamFacts};
use suki_ir::{Fact, Kind, OperatorId, Retries};

impl Encoder {
    /// Adds the declared facts of an operator to those of its class.
    pub(super) fn declared(&self, id: OperatorId, facts: &mut StreamFacts) {
        let element = facts.element.clone();
        let path = |name: &String| self.vocabulary.field_path(&element, name);
        for fact in &self.program.operator(id).facts {
            let (determinant, dependent) = match fact {
                Fact::Fd { determinant, dependent } => (determinant, dependent.iter().map(path).collect()),
                Fact::Unique(fields) => (fields, vec![Some(Vec::new())]),
                _ => continue,
            };
            let Some(determinant) = determinant.iter().map(path).collect::<Option<Vec<_>>>() else { continue };
            for dependent in dependent.into_iter().flatten() {
                let dependency = Dependency { determinant: determinant.clone(), dependent };
                if !facts.dependencies.contains(&dependency) {
                    facts.dependencies.push(dependency);
                }
            }
        }
        facts.dependencies.truncate(crate::limits::DEPENDENCIES_MAX);
        facts.dependencies.sort();
        // Declared keys are needed only for streams that are sent directly from a source, such as client input. They do not hold if elements
        // may be retried.
        let from_source = |input: &OperatorId| {
            self.program.operator(*input).op.kind() == Kind::Source && !self.program.is_retried(*input)
        };
        let once = self.graph.analysis.streams[id.index()].retries == Retries::ExactlyOnce
            && HopKind::of(&self.program.operator(id).op).is_some()
            && self.program.operator(id).inputs.iter().all(from_source);
        for fact in self.program.operator(id).facts.iter().filter(|_| once) {
            let Fact::Unique(fields) = fact else { continue };
            facts.keys.extend(fields.iter().map(path).collect::<Option<Fields>>());
        }
        facts.keys.sort();
        facts.keys.dedup();
        facts.keys.truncate(crate::limits::KEYS_PER_STREAM_MAX);
    }
}
