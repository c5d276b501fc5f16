//! Cardinality estimation: the rates and element sizes of logical streams.
//!
//! The streams of the source get their volumes from the cost model, and these are propagated to the streams that rules have
//! added. Volumes are estimates rather than facts, so they are kept beside the e-graph instead of in its analysis.

use egg::Id;
use rustc_hash::FxHashMap;
use suki_cost_model::{Rate, Rates, element_bytes};
use suki_ir::{LocationId, LocationKind, Op, Ty};
use suki_rewrites::analyses::Encoded;
use suki_rewrites::analyses::facts::Facts;
use suki_rewrites::language::Node;
use suki_rewrites::limits::COMBINED_DEPTH_MAX;
use suki_rewrites::{HopKind, Logical};

/// The amount of data in one logical stream.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Volume {
    /// The number of elements per unit of workload.
    pub rate: Rate,
    /// The encoded size of one element.
    pub bytes: f64,
}

/// The volumes of all logical streams of a saturated e-graph.
#[derive(Clone)]
pub struct Volumes {
    known: FxHashMap<Id, Volume>,
    /// The positions of the combiners that these volumes presuppose.
    pub(crate) combiners: Vec<usize>,
    /// For the result of each combiner, the rate of each input of its operators, and the cost of one element in nanoseconds.
    pub(crate) work: FxHashMap<Id, Vec<(Rate, f64)>>,
}

impl Volumes {
    /// Computes the volumes from the `rates` of the source program. Those of streams that rules have added follow from their neighbors.
    pub fn of(encoded: &Encoded, rates: &Rates) -> Self {
        let mut volumes = Self { known: FxHashMap::default(), combiners: Vec::new(), work: FxHashMap::default() };
        let written = encoded.program().operator_ids().filter_map(|id| Some((id, encoded.classes[id.index()]?)));
        let scoped = encoded.scoped_classes().map(|(id, _, class)| (id, class));
        for (id, class) in written.chain(encoded.definitions.iter().copied()).chain(scoped) {
            let volume = Volume { rate: rates.of(id), bytes: rates.bytes[id.index()] };
            volumes.known.entry(encoded.graph.find(class)).or_insert(volume);
        }
        // Each round prefers derived volumes to guessed ones.
        let logical = encoded.graph.classes().filter(|class| matches!(class.data, Facts::Logical(_)));
        let logical: Vec<Id> = logical.map(|class| class.id).collect();
        while volumes.propagate(encoded, &logical) {}
        volumes
    }

    pub(crate) fn set(&mut self, stream: Id, volume: Volume) {
        self.known.insert(stream, volume);
    }

    /// Returns the total rate of each of a plan's `streams`, where it is known.
    pub fn carried(&self, streams: &[Option<Id>]) -> Vec<Option<f64>> {
        streams.iter().map(|stream| Some(self.known.get(&(*stream)?)?.rate.total)).collect()
    }

    /// Returns the volume of a stream, which is zero if no heuristic applies to it.
    pub fn get(&self, stream: Id) -> Volume {
        self.known.get(&stream).copied().unwrap_or(Volume { rate: Rate::ZERO, bytes: 0.0 })
    }

    /// Returns the encoded size of the largest element of any stream.
    pub fn bytes_max(&self) -> f64 {
        self.known.values().map(|volume| volume.bytes).fold(0.0, f64::max)
    }

    /// Estimates the streams next to known ones, and returns whether it added any. As a last resort, it assumes that operators
    /// drop nothing.
    fn propagate(&mut self, encoded: &Encoded, classes: &[Id]) -> bool {
        // In order of confidence: derived volumes, then guesses for the input and the result of maps, then those for other stages.
        let (mut found, mut guessed) = (Vec::new(), [const { Vec::new() }; 4]);
        for class in classes.iter().map(|class| &encoded.graph[*class]) {
            for node in &class.nodes {
                match encoded.logical(node) {
                    // The rate on one side of a channel determines that on the other.
                    Some(Logical::Hop { kind: kind @ (HopKind::Send | HopKind::Broadcast), from, to }) => {
                        let copies =
                            if *kind == HopKind::Broadcast { encoded.program().members(*to).max(1) } else { 1 };
                        let senders = encoded.program().members(*from).max(1);
                        found.extend(self.sent(encoded, (class.id, node), copies, senders));
                        found.extend(self.arrived(encoded, (class.id, node), (*from, copies)));
                    }
                    Some(head @ (Logical::Forget | Logical::Stateless(_))) => {
                        let (child, below) = self.known(encoded, node.children[0]);
                        let (stream, volume) = match (self.known.get(&class.id), below) {
                            (None, Some(volume)) => (class.id, scale_size(encoded, volume, child, class.id)),
                            (Some(volume), None) => (child, scale_size(encoded, *volume, class.id, child)),
                            _ => continue,
                        };
                        let Logical::Stateless(stages) = head else {
                            found.push((stream, volume));
                            continue;
                        };
                        let selects = |stage: &Op| matches!(stage, Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_));
                        let rank = 2 * usize::from(stages.iter().any(selects)) + usize::from(stream != child);
                        guessed[rank].push((stream, volume));
                    }
                    Some(Logical::Argument { .. }) => {
                        let (child, below) = self.known(encoded, node.children[0]);
                        found.extend(
                            self.known.get(&class.id).filter(|_| below.is_none()).map(|volume| (child, *volume)),
                        );
                    }
                    Some(Logical::Project { .. }) if !self.known.contains_key(&class.id) => {
                        found.extend(self.known(encoded, node.children[0]).1.map(|volume| (class.id, volume)));
                    }
                    Some(Logical::Keyed(Op::Unique) | Logical::Whole(Op::Merge)) => {
                        found.extend(self.combined(encoded, class.id, node));
                        found.extend(self.selected(encoded, class.id, node));
                    }
                    Some(Logical::Union | Logical::Keyed(_)) => {
                        found.extend(self.united(encoded, class.id, node));
                        found.extend(self.selected(encoded, class.id, node));
                        found.extend(self.reordered(encoded, class.id, node));
                    }
                    _ => {}
                }
            }
        }
        // An operator may also multiply its elements, so guesses are used only if nothing more certain was found.
        let mut found = std::iter::once(found).chain(guessed).find(|found| !found.is_empty()).unwrap_or_default();
        found.sort_by_key(|(stream, _)| *stream);
        let before = self.known.len();
        for (stream, volume) in found {
            self.known.entry(stream).or_insert(volume);
        }
        self.known.len() > before
    }

    fn known(&self, encoded: &Encoded, stream: Id) -> (Id, Option<Volume>) {
        let stream = encoded.graph.find(stream);
        (stream, self.known.get(&stream).copied())
    }

    /// Returns the volume of the input of a network operator, if only its output is known.
    fn sent(&self, encoded: &Encoded, (this, hop): (Id, &Node), copies: u32, senders: u32) -> Option<(Id, Volume)> {
        let ((child, None), Some(arrives)) = (self.known(encoded, hop.children[0]), self.known.get(&this)) else {
            return None;
        };
        let total = arrives.rate.total / f64::from(copies);
        let hottest = if senders == 1 { total } else { arrives.rate.hottest };
        Some((child, Volume { rate: Rate { total, hottest }, bytes: arrives.bytes }))
    }

    /// Returns the volume that a network operator of the e-graph delivers, if only its input is known.
    fn arrived(
        &self,
        encoded: &Encoded,
        (this, hop): (Id, &Node),
        (from, copies): (LocationId, u32),
    ) -> Option<(Id, Volume)> {
        let Volume { rate, bytes } =
            self.known(encoded, hop.children[0]).1.filter(|_| !self.known.contains_key(&this))?;
        let is_tagged = encoded.program().location(from).kind != LocationKind::Process;
        let tag = if is_tagged { element_bytes(&encoded.vocabulary, &Ty::path("MemberId")) } else { 0.0 };
        Some((
            this,
            Volume { rate: Rate { total: rate.total * f64::from(copies), hottest: rate.total }, bytes: bytes + tag },
        ))
    }

    /// Estimates the streams around a channel whose senders pre-aggregate as the receiver does.
    ///
    /// Each sender sends at most as many elements as the receiver finally emits.
    fn combined(&self, encoded: &Encoded, this: Id, combine: &Node) -> Vec<(Id, Volume)> {
        let Some(output) = self.known.get(&this) else { return Vec::new() };
        let mut stream = combine.children[0];
        for _ in 0..COMBINED_DEPTH_MAX {
            let (class, None) = self.known(encoded, stream) else { return Vec::new() };
            let nodes = &encoded.graph[class].nodes;
            let hop = nodes.iter().find_map(|hop| match encoded.logical(hop) {
                Some(Logical::Hop { from, .. }) => {
                    let (early, _) = self.known(encoded, hop.children[0]);
                    let early = encoded.graph[early].nodes.iter().find(|node| node.head == combine.head)?;
                    let all = Node { head: hop.head, children: early.children.clone() };
                    let (_, before) = self.known(encoded, early.children[0]);
                    let (_, arrived) = self.known(encoded, encoded.graph.lookup(all)?);
                    Some((hop.children[0], before?, arrived?, f64::from(encoded.program().members(*from).max(1))))
                }
                _ => None,
            });
            if let Some((early, before, arrived, senders)) = hop {
                let most = senders * output.rate.total;
                let share = if before.rate.total > most { most / before.rate.total } else { 1.0 };
                return vec![
                    (encoded.graph.find(early), scale_rate(before, share)),
                    (class, scale_rate(arrived, share)),
                ];
            }
            let run = nodes.iter().find(|node| matches!(encoded.logical(node), Some(Logical::Stateless(_))));
            let Some(run) = run else { return Vec::new() };
            stream = run.children[0];
        }
        Vec::new()
    }

    /// Returns the volume of a union of which only the inputs are known.
    fn united(&self, encoded: &Encoded, this: Id, union: &Node) -> Option<(Id, Volume)> {
        (encoded.logical(union) == Some(&Logical::Union) && !self.known.contains_key(&this)).then_some(())?;
        let inputs: Vec<Volume> =
            union.children.iter().map(|child| self.known(encoded, *child).1).collect::<Option<_>>()?;
        let sum = |figure: fn(&Volume) -> f64| inputs.iter().map(figure).sum();
        let rate = Rate { total: sum(|it| it.rate.total), hottest: sum(|it| it.rate.hottest) };
        Some((this, Volume { rate, bytes: inputs.iter().map(|it| it.bytes).fold(0.0, f64::max) }))
    }

    /// Estimates `join(x, z)` in `join(join(x, z), y)`. It assumes that an element of `x` finds as many partners in `y` as it does in
    /// the source, whether or not it has one in `z`.
    fn reordered(&self, encoded: &Encoded, this: Id, late: &Node) -> Option<(Id, Volume)> {
        let (Some(Logical::Keyed(Op::Join { until: None })), (pairs, None)) =
            (encoded.logical(late), self.known(encoded, late.children[0]))
        else {
            return None;
        };
        let early = encoded.graph[pairs].nodes.iter().find(|node| node.head == late.head)?;
        let (x, y) = (early.children[0], late.children[1]);
        let written = |inputs: [Id; 2]| {
            self.known(encoded, encoded.graph.lookup(Node { head: late.head, children: inputs.into_iter().collect() })?)
                .1
        };
        let (written, (x, input)) = (written([x, y]).or_else(|| written([y, x]))?, self.known(encoded, x));
        let share = if written.rate.total > 0.0 { self.known.get(&this)?.rate.total / written.rate.total } else { 1.0 };
        Some((pairs, scale_rate(scale_size(encoded, input?, x, pairs), share)))
    }

    /// Estimates the inputs of an operator that a filter has been pushed below. Each keeps the selectivity that the filter had on
    /// the output.
    fn selected(&self, encoded: &Encoded, this: Id, node: &Node) -> Vec<(Id, Volume)> {
        let mut whole = node.clone();
        let mut inputs = Vec::new();
        for child in &mut whole.children {
            if let (selected, None) = self.known(encoded, *child) {
                let stateless = |node: &&Node| matches!(encoded.logical(node), Some(Logical::Stateless(_)));
                let Some(below) = encoded.graph[selected].nodes.iter().find(stateless) else { return Vec::new() };
                *child = below.children[0];
                let (whole, volume) = self.known(encoded, *child);
                inputs.extend(volume.map(|volume| (selected, scale_size(encoded, volume, whole, selected))));
            }
        }
        if inputs.is_empty() {
            return inputs;
        }
        // The inputs of a union have no order.
        if encoded.logical(node) == Some(&Logical::Union) {
            whole.children.iter_mut().for_each(|child| *child = encoded.graph.find(*child));
            whole.children.sort();
        }
        let before = encoded.graph.lookup(&mut whole).and_then(|class| self.known.get(&encoded.graph.find(class)));
        let share = match (before, self.known.get(&this)) {
            (Some(before), Some(after)) if before.rate.total > 0.0 => after.rate.total / before.rate.total,
            _ => 1.0,
        };
        // A closure that keeps the type may still decide the size, by the variants that it builds.
        let element = |stream: Id| &encoded.graph[stream].data.stream().element;
        let keeps_type = encoded.logical(node) == Some(&Logical::Union) && element(whole.children[0]) == element(this);
        let resized =
            before.zip(self.known.get(&this)).filter(|(before, after)| keeps_type && before.bytes != after.bytes);
        let sized = |volume: Volume| Volume { bytes: resized.map_or(volume.bytes, |(_, after)| after.bytes), ..volume };
        inputs.into_iter().map(|(stream, volume)| (stream, sized(scale_rate(volume, share)))).collect()
    }
}

/// Returns `volume` with its rate multiplied by `share`.
fn scale_rate(volume: Volume, share: f64) -> Volume {
    let Rate { total, hottest } = volume.rate;
    Volume { rate: Rate { total: total * share, hottest: hottest * share }, ..volume }
}

/// Returns `volume` with its element size scaled from the type of the stream `from` to that of `to`, if both types are known.
fn scale_size(encoded: &Encoded, volume: Volume, from: Id, to: Id) -> Volume {
    let [from, to] = [from, to].map(|stream| &*encoded.graph[stream].data.stream().element);
    if *from == Ty::Unknown || *to == Ty::Unknown {
        return volume;
    }
    let [from, to] = [from, to].map(|element| element_bytes(&encoded.vocabulary, element));
    Volume { bytes: volume.bytes * to / from.max(1.0), ..volume }
}
