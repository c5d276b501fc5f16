//! Encodes a program with the mechanisms that its rates justify, and saturates it.

use super::candidate::AsWritten;
use super::given::well_formed;
use super::{Failure, Inputs, fusions, traffic};
use crate::inference::Inference;
use crate::saturate::{Saturated, saturate};
use std::borrow::Cow;
use std::cell::OnceCell;
use suki_cost_model::{Rates, Target, rates};
use suki_ir::state::named_states;
use suki_ir::{LocationId, Program, Stream};
use suki_rewrites::analyses::barrier::Barriers;
use suki_rewrites::analyses::combiner::{Combiners, RATE_MIN, Scope};
use suki_rewrites::analyses::encode::{Encoding, encode};
use suki_rewrites::analyses::hoist_stages;
use suki_rewrites::language::condition::{Condition, Conditions};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules::Rule;

/// The results about a program that all of its e-graphs share, whatever their rules and conditions.
pub(super) struct Encoder<'a> {
    inputs: Inputs<'a>,
    /// The source after [`hoist_stages`].
    program: Cow<'a, Program>,
    streams: Vec<Stream>,
    pub rates: Rates,
    /// All ways of fusing locations that the program and the goal allow.
    pub fusions: Vec<Vec<Vec<LocationId>>>,
    /// The places for barriers. Finding them in a large `scan` is slow, so it is done once.
    barriers: OnceCell<Barriers>,
}

impl<'a> Encoder<'a> {
    /// Derives the rates of `source`, and the ways of fusing its locations.
    ///
    /// # Errors
    /// Fails if the goal names an unknown location.
    pub fn new(inputs: Inputs<'a>, source: &AsWritten<'a>, inference: &Inference) -> Result<Self, Failure> {
        let hoisted = hoist_stages(source.program, &source.streams)
            .and_then(|program| Some((well_formed(&program, inference).ok()?, Cow::Owned(program))));
        let (streams, program) = hoisted.unwrap_or_else(|| (source.streams.clone(), Cow::Borrowed(source.program)));
        let fusions = fusions(&program, inputs.goal, Conditions::all())?;
        let rates = inference.read(&program, |items, _| rates(&program, &streams, items, inputs.profile));
        Ok(Self { inputs, program, streams, rates, fusions, barriers: OnceCell::new() })
    }

    /// Returns the target with the lowest rate of turns that a plan can have.
    pub fn prices(&self) -> Target {
        let Inputs { target, goal, .. } = self.inputs;
        // Only fusion removes hops, so without it no plan makes fewer turns than the source.
        match self.fusions.iter().all(Vec::is_empty) {
            true => target.with_turns_of(&self.program, &self.streams, &self.rates, goal.flush),
            false => target.with_fewest_turns(&self.program, &self.streams, goal.flush),
        }
    }

    /// Builds the e-graph that `rules` derive under `conditions`.
    pub fn saturate(&self, source: &AsWritten<'_>, rules: &[Rule], conditions: Conditions) -> Saturated {
        let Inputs { target, goal, .. } = self.inputs;
        let conditions = if goal.protects_requests { conditions } else { conditions.without(Condition::RequestsFirst) };
        let rate = |id| self.rates.of(id).total;
        let scope = Scope { keeps_closures: goal.keeps_closures, with_keys: true, is_busy: &|id| rate(id) >= RATE_MIN };
        let combiners = Combiners::of((&self.program, &self.streams), (scope, conditions), &|it| {
            traffic::partial_rates(it, &self.rates, &source.estimate, target)
        });
        let encoding = Encoding {
            conditions,
            combiners,
            state_names: Some(named_states(source.program, &source.streams)),
            separates_states: target.has_exact_states(),
        };
        let mut encoded = encode(&self.program, &self.streams, encoding);
        encoded.keeps_closures = goal.keeps_closures;
        encoded.has_gateway = target.has_gateway();
        encoded.colocated = self.fusions.concat();
        encoded.fusable = fusions::without_declared_keys(&self.program, &self.fusions);
        encoded.use_barriers(self.barriers.get_or_init(|| encoded.find_barriers(&rate)));
        encoded.share_partial_results(&rate);
        saturate(rules, encoded, NODES_MAX)
    }
}
