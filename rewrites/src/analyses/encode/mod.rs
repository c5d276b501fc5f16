//! The encoder, which turns a program into the logical classes of an e-graph.
//!
//! Feedback is cut at network operators: each one that lies on a cycle becomes a variable with one definition. So does each one that
//! may lose elements, because the streams behind it are functions of the elements that have arrived. The exchanges of a plan disappear,
//! and helpers stand for their fault domain, so a plan encodes to the logic of its source.

mod declared;
mod encoder;
pub(super) mod structure;
mod union;
mod unsupported;

pub use structure::variables;
pub use unsupported::unsupported;

use super::source::Source;
use super::stages::{PlacementIndex, SourceFacts};
use super::types::TypeFacts;
use super::{Encoded, constraints, live_fields};
use crate::analyses::combiner::Combiners;
use crate::analyses::facts::{Context, Graph};
use crate::analyses::ticks::Edges;
use crate::language::condition::Conditions;
use encoder::Encoder;
use rustc_hash::FxHashSet;
use std::collections::BTreeMap;
use std::rc::Rc;
use structure::ticks;
use suki_ir::check::Vocabulary;
use suki_ir::delivery::Delivery;
use suki_ir::state::named_states;
use suki_ir::{Kind, OperatorId, Program, Stream};

/// The options of [`encode`].
#[derive(Default)]
pub struct Encoding {
    /// The conditions that are in force. Advice lifts one to predict its cost, and tests do so to show why it is needed.
    pub conditions: Conditions,
    /// The combiners that plans may use, which were found in the program.
    pub combiners: Combiners,
    /// The names that the source gives to the states, if the program was derived from another.
    pub state_names: Option<BTreeMap<OperatorId, String>>,
    /// Whether plans must not merge two states.
    pub separates_states: bool,
}

/// Encodes `program`, whose `streams` are those that [`suki_ir::infer`] found without errors.
///
/// ```
/// let (program, _) = suki_ir::parse(
///     r#"
///     process server;
///     external clients;
///     let requests = clients.input::<u64>("requests").send(server);
///     clients.output("replies", requests);
///     "#,
/// );
/// let (streams, _) = suki_ir::infer(&program);
/// let encoded = suki_rewrites::encode(&program, &streams, Default::default());
/// assert_eq!(encoded.sinks.len(), 1);
/// // input, hop, sink
/// assert_eq!(encoded.graph.number_of_classes(), 3);
/// ```
pub fn encode(program: &Program, streams: &[Stream], encoding: Encoding) -> Encoded {
    let Encoding { conditions, combiners, state_names, separates_states } = encoding;
    let names = state_names.unwrap_or_else(|| named_states(program, streams));
    let mut distinct = combiners.merging();
    distinct.extend(names.keys().filter(|_| separates_states));
    let vocabulary = Vocabulary::of(program);
    let constraints = constraints::constraints(program, &vocabulary, conditions);
    let is_inside = suki_ir::scope::interior(program, streams);
    let unsettled = is_inside.contains(&true).then(|| program.clone());
    let mut program = program.clone();
    let undecided = constraints::mark_twins(&mut program, &constraints);
    let program = Rc::new(program);
    let mut encoder = Encoder {
        graph: Graph::new(Context::new(program.clone(), streams)),
        kept: live_fields::live_fields(&program, streams, &vocabulary),
        types: FxHashSet::default(),
        distinct,
        variables: variables(&program, streams)
            .into_iter()
            .zip(&is_inside)
            .map(|(is_cut, inside)| is_cut && !inside)
            .collect(),
        is_inside,
        ticks: ticks(&program, streams),
        delivery: Delivery::of(&program, streams),
        classes: vec![None; program.operators.len()],
        definitions: Vec::new(),
        constraints,
        conditions,
        vocabulary,
        program,
    };
    let consumers = encoder.program.consumers();
    let mut sinks = Vec::new();
    for id in encoder.program.operator_ids() {
        let op = &encoder.program.operator(id).op;
        let unread_effect =
            op.kind() == Kind::Effect && consumers[id.index()].is_empty() && streams[id.index()].group().is_none();
        if op.kind() == Kind::Sink || unread_effect {
            sinks.push(encoder.build(id));
        }
    }
    let mut pinned = encoder.pinned_roots();
    pinned.retain(|class| !sinks.contains(class));
    sinks.extend(pinned);
    encoder.define_variables();
    while let Some(id) = constraints::unneeded_reader(&encoder.program, streams, &encoder.constraints, &encoder.classes)
    {
        sinks.push(encoder.build(id));
        encoder.define_variables();
    }
    encoder.graph.rebuild();
    encoder.graph.analysis.vocabulary = Some(Rc::new(encoder.vocabulary.clone()));
    let lineage = &encoder.graph.analysis.lineage;
    let edges = Edges::of(&encoder.program, streams, lineage, &encoder.constraints, conditions);
    let source =
        Source { program: &encoder.program, streams, subset: lineage.subset(), conditions, classes: &encoder.classes };
    let types = TypeFacts::of(&encoder.program, &encoder.vocabulary, undecided);
    let source_facts = SourceFacts::of(source, &encoder.vocabulary, types, encoder.delivery, &encoder.variables);
    let mut encoded = Encoded {
        written: encoder.graph.nodes().len(),
        graph: encoder.graph,
        classes: encoder.classes,
        sinks,
        definitions: encoder.definitions,
        conditions,
        keeps_closures: false,
        has_gateway: false,
        fusable: Vec::new(),
        colocated: Vec::new(),
        own_equality: encoder.vocabulary.own_equality.clone(),
        vocabulary: encoder.vocabulary,
        edges,
        barriers: Default::default(),
        combiners,
        state_names: names,
        is_inside: encoder.is_inside,
        unsettled,
        scopes: None,
        source_facts,
        progress: Default::default(),
        written_facts: Default::default(),
        settled: PlacementIndex::default(),
    };
    encoded.analyze_written();
    encoded
}
