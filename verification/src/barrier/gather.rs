//! The wiring of the operators that gather partial results. [`suki_subset::Gathering`] defines them, and `conditions::barrier`
//! compares them with that definition, once it knows which partial values the results have.

use super::Wiring;
use suki_ir::check::{Transparency, Vocabulary};
use suki_ir::{Operator, OperatorId};
use suki_subset::Gathering;

/// A bound on the depth of these operators.
const DEPTH_MAX: usize = 16;

impl Wiring<'_> {
    /// Takes all operators between the `inputs` of a gathering and its `last` operator, and numbers them as its definition does.
    ///
    /// Fails if anything else reads one of them, or if their results may not survive encoding.
    pub(super) fn gathering(
        &mut self,
        inputs: [OperatorId; Gathering::INPUTS],
        last: OperatorId,
    ) -> Option<Vec<Operator>> {
        let (mut ids, mut operators) = (inputs.to_vec(), Vec::new());
        self.number(self.private(last)?, (&mut ids, &mut operators), DEPTH_MAX)?;
        let (_, inner) = ids[Gathering::INPUTS..].split_last()?;
        let is_private = inner.iter().flat_map(|id| &self.readers[id.index()]).all(|reader| ids.contains(reader));
        let transparency = Transparency::of(self.plan, &Vocabulary::of(self.plan));
        transparency.check_channel(&self.streams[last.index()].element).ok().filter(|_| is_private)?;
        self.used.extend(&ids[Gathering::INPUTS..]);
        self.annotated.extend(&ids[Gathering::INPUTS..]);
        Some(operators)
    }

    /// Appends `id` to the `ids` after its inputs, and returns its position.
    fn number(
        &self,
        id: OperatorId,
        (ids, operators): (&mut Vec<OperatorId>, &mut Vec<Operator>),
        depth: usize,
    ) -> Option<OperatorId> {
        if let Some(position) = ids.iter().position(|known| *known == id) {
            return Some(OperatorId::new(position));
        }
        let (operator, depth) = (self.plan.operator(id), depth.checked_sub(1)?);
        let inputs = operator.inputs.iter().map(|input| self.number(*input, (&mut *ids, &mut *operators), depth));
        let inputs = inputs.collect::<Option<_>>()?;
        operators.push(Operator { inputs, ..operator.clone() });
        ids.push(id);
        Some(OperatorId::new(ids.len() - 1))
    }
}
