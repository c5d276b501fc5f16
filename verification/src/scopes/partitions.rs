//! The operators of an epoch that may run at a helper, and the distribution of their results.

use super::{Checked, Claims, require};
use crate::operators::any_aggregate;
use suki_certificate::{Distribution, Key};
use suki_ir::scope::split;
use suki_ir::{Closure, Op, OperatorId, Shape, connectors};
use suki_subset::Value;

impl Claims<'_> {
    /// Checks that an operator may run where it does, and that its result is distributed as the certificate claims.
    pub(super) fn distribution(&self, id: OperatorId, is_partial: bool) -> Checked {
        let claimed = &self.placements[id.index()].distribution;
        self.keys.is_admissible(claimed)?;
        if !self.is_split(id) {
            let reads_helper = self.inputs(id).iter().any(|input| self.is_split(*input));
            require(!reads_helper || self.is_channel(id), "it must read its input at the root process")?;
            return require(*claimed == Distribution::One, "a root process has the whole stream");
        }
        if let Op::Number { .. } = self.op(id) {
            let pairs = |reader: &OperatorId| *self.op(*reader) == Op::CrossSingleton && self.inputs(*reader)[0] != id;
            require(self.readers[id.index()].iter().all(pairs), "each partition would emit the number")?;
            return require(*claimed == Distribution::Replicated, "every partition has the number");
        }
        let key = match claimed {
            Distribution::Hash(key) => Some(key),
            Distribution::Any => None,
            Distribution::One | Distribution::Replicated => return Err("each element must be at one partition".into()),
        };
        let first = Key::Path(vec!["0".into()]);
        match self.op(id) {
            Op::Exchange { key: closure, .. } | Op::Send { key: Some(closure), .. } if self.is_channel(id) => {
                self.routes(id, closure, key.ok_or("elements must go to the partition of their key")?)
            }
            any_aggregate!() if is_partial => require(key.is_none(), "partial results have no known key"),
            any_aggregate!() if self.streams[id.index()].shape == Shape::Keyed => self.groups(id, &[&first], key),
            Op::Join { until: None } => self.groups(id, &[&first, &first], key),
            Op::AntiJoin => self.groups(id, &[&first, &Key::whole()], key),
            Op::Sort => {
                self.keys.canonical_type(&self.streams[id.index()].element)?;
                self.keeps_key(id, key, &|| Value::Element)
            }
            Op::Unique | Op::Delta => {
                self.keys.canonical_type(&self.streams[id.index()].element)?;
                self.key_of(self.inputs(id)[0])?;
                self.keeps_key(id, key, &|| Value::Element)
            }
            op if connectors::calls_program(op) => Err("an external program must be called by one process".into()),
            Op::Filter(_) | Op::Entries | Op::Unordered | Op::Union | Op::DeferTick { init: None } => {
                self.keeps_key(id, key, &|| Value::Element)
            }
            Op::Scan { .. } if self.streams[id.index()].shape == Shape::Keyed => self.groups(id, &[&first], key),
            Op::Persist | Op::NextRound => self.keeps_key(id, key, &|| Value::Element),
            Op::Batch(_) | Op::AllTicks if self.keeps_epoch(id) => self.keeps_key(id, key, &|| Value::Element),
            Op::Read { .. } | Op::Window { .. } | Op::Late if split::source(self.plan, id).is_some() => {
                require(key.is_none(), "the rows of a file have no known key")
            }
            Op::CrossSingleton if matches!(self.op(self.inputs(id)[1]), Op::Number { .. }) => {
                require(key.is_none(), "the results of a `cross_singleton` have no known key")
            }
            Op::Map(f) => self.keeps_key(id, key, &|| self.keys.consumed(f.text())),
            Op::FilterMap(f) => self.keeps_key(id, key, &|| self.keys.consumed(f.text()).if_some()),
            Op::KeyBy(f) => self.keeps_key(id, key, &|| {
                Value::tuple(vec![self.keys.borrowed(f.text(), &Value::Element), Value::Element])
            }),
            Op::Keys => self.keeps_key(id, key, &|| Value::Element.field("0")),
            Op::Values => self.keeps_key(id, key, &|| Value::Element.field("1")),
            Op::FlatMap(_) => require(key.is_none(), "the results of a `flat_map` have no known key"),
            _ => Err("the operator needs all of an epoch at one process".into()),
        }
    }

    /// Returns the key by which a stream is partitioned, and makes its elements those that keys are applied to.
    fn key_of(&self, id: OperatorId) -> Checked<&Key> {
        let claimed = &self.placements[id.index()].distribution;
        self.keys.is_admissible(claimed)?;
        self.keys.over(&self.streams[id.index()].element);
        if let Distribution::Hash(key) = claimed { Ok(key) } else { Err("its input is partitioned by no key".into()) }
    }

    fn routes(&self, id: OperatorId, closure: &Closure, key: &Key) -> Checked {
        self.keys.over(&self.streams[id.index()].element);
        self.keys.computed_by(key, closure.text())?;
        self.keys.canonical(key)
    }

    /// Requires inputs that are partitioned by the keys that the operator groups by. Its result has that key as its first component.
    fn groups(&self, id: OperatorId, group_keys: &[&Key], claimed: Option<&Key>) -> Checked {
        for (input, group_key) in self.inputs(id).iter().zip(group_keys) {
            self.keys.same(self.key_of(*input)?, group_key)?;
            self.keys.canonical(group_key)?;
        }
        self.keys.over(&self.streams[id.index()].element);
        claimed.map_or(Ok(()), |key| self.keys.same(key, group_keys[0]))
    }

    /// Requires that the `claimed` key of the element that the operator makes is the key of the input that it is made of.
    fn keeps_key(&self, id: OperatorId, claimed: Option<&Key>, made: &dyn Fn() -> Value) -> Checked {
        let Some(claimed) = claimed else { return Ok(()) };
        self.inputs(id).iter().try_for_each(|input| {
            let before = self.keys.of(self.key_of(*input)?, &Value::Element)?;
            self.keys.pulled_back(claimed, &made(), &before)
        })
    }
}
