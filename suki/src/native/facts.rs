//! The checks of declared facts in a simulation. A real process creates none of these types.

use super::data::Element;
use super::pick::Picks;
use super::process::Shared;
use super::push::Push;
use std::sync::Arc;
use suki_ir::OperatorId;
use suki_ir::check::Constraint;
use suki_runtime::Net;
use suki_simulator::facts::{Fact, check};

/// A fact whose fields can be read from the elements of its stream.
pub(super) struct Check {
    stream: OperatorId,
    fact: Fact,
    determinant: Picks,
    dependent: Picks,
}

/// A reader of a stream that checks one fact.
pub(super) struct Checking(Arc<Check>);

impl Checking {
    /// Returns the readers that check the facts of `stream`, if this thread runs a simulation.
    pub fn of(shared: &Shared, stream: OperatorId) -> Vec<Self> {
        let all = suki_simulator::probe::is_active().then(|| shared.checks.get_or_init(|| checks(shared)));
        all.into_iter().flatten().filter(|check| check.stream == stream).cloned().map(Checking).collect()
    }
}

impl<T: Element> Push<T> for Checking {
    fn push(&self, element: T, net: &mut Net) {
        self.lend(&element, net);
    }

    fn lend(&self, element: &T, _: &mut Net) {
        let Check { fact, determinant, dependent, .. } = &*self.0;
        check(fact, &|| determinant.encoded(element).zip(dependent.encoded(element)), &|| format!("{element:?}"));
    }
}

fn checks(Shared { plan, makes, .. }: &Shared) -> Vec<Arc<Check>> {
    let check = |(number, constraint): (u32, Constraint)| {
        let Constraint { name, stream, spans_members, spans_restarts, determinant, dependent, .. } = constraint;
        let ty = makes[stream.index()].as_ref()?.element();
        let fields = |paths: Vec<Vec<String>>| {
            let written = Picks::Tuple(paths.into_iter().map(Picks::One).collect());
            // A check compares a field only with itself, so it can also use one that serde converts.
            written.resolved(ty).unwrap_or(written)
        };
        let fact = Fact::new(number, name.leak(), dependent.is_none(), spans_members, spans_restarts);
        let (determinant, dependent) = (fields(determinant), fields(dependent.unwrap_or_default()));
        Some(Arc::new(Check { stream, fact, determinant, dependent }))
    };
    (0..).zip(plan.constraints(|_, id| plan.streams[id.index()].element.clone())).filter_map(check).collect()
}
