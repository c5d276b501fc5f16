//! How much flows: rates and sizes of logical streams. Estimates, so they are kept beside the e-graph, not in it.

use egg::Id;
use rustc_hash::FxHashMap;
use suki_cost_model::{Rate, Rates, element_bytes};
use suki_ir::{LocationId, LocationKind, Op, Ty};
use suki_rewrites::analyses::Encoded;
use suki_rewrites::analyses::facts::Facts;
use suki_rewrites::language::Node;
use suki_rewrites::limits::COMBINED_DEPTH_MAX;
use suki_rewrites::{HopKind, Logical};

/// What one logical stream carries per unit of workload.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Volume {
    /// Elements.
    pub rate: Rate,
    /// Encoded size of one.
    pub bytes: f64,
}

/// The volumes of all logical streams of a saturated e-graph.
pub struct Volumes {
    known: FxHashMap<Id, Volume>,
    /// The positions of the combiners that these volumes presuppose.
    pub(crate) combiners: Vec<usize>,
    /// By the result of each combiner: the rate and the cost in nanoseconds of the elements that its operators read.
    pub(crate) work: FxHashMap<Id, Vec<(Rate, f64)>>,
}

impl Volumes {
    /// From the rates of the source program; streams that only rules made follow from their neighbours.
    pub fn of(encoded: &Encoded, rates: &Rates) -> Self {
        let mut volumes = FxHashMap::default();
        for (operator, class) in encoded.program().operator_ids().zip(&encoded.classes) {
            let Some(class) = class else { continue };
            let volume = Volume { rate: rates.of(operator), bytes: rates.bytes[operator.index()] };
            volumes.entry(encoded.graph.find(*class)).or_insert(volume);
        }
        for (variable, definition) in
            encoded.definitions.iter().copied().chain(encoded.scoped_classes().map(|(id, _, class)| (id, class)))
        {
            let volume = Volume { rate: rates.of(variable), bytes: rates.bytes[variable.index()] };
            volumes.entry(encoded.graph.find(definition)).or_insert(volume);
        }
        let mut volumes = Self { known: volumes, combiners: Vec::new(), work: FxHashMap::default() };
        // What a stream must be comes before what it may be taken to be.
        let logical = encoded.graph.classes().filter(|class| matches!(class.data, Facts::Logical(_)));
        let logical: Vec<Id> = logical.map(|class| class.id).collect();
        while volumes.spread(encoded, &logical) {}
        volumes
    }

    pub(crate) fn set(&mut self, stream: Id, volume: Volume) {
        self.known.insert(stream, volume);
    }

    /// Elements that the streams of a plan carry, as far as they are known.
    pub fn carried(&self, streams: &[Option<Id>]) -> Vec<Option<f64>> {
        streams.iter().map(|stream| Some(self.known.get(&(*stream)?)?.rate.total)).collect()
    }

    /// The volume of a stream; nothing for a stream that no rule of thumb reaches.
    pub fn get(&self, stream: Id) -> Volume {
        self.known.get(&stream).copied().unwrap_or(Volume { rate: Rate::ZERO, bytes: 0.0 })
    }

    /// Encoded size of the largest elements.
    pub fn bytes_max(&self) -> f64 {
        self.known.values().map(|volume| volume.bytes).fold(0.0, f64::max)
    }

    /// Fills in streams next to known ones, and where nothing else is known supposes that operators drop nothing; whether
    /// any was.
    fn spread(&mut self, encoded: &Encoded, classes: &[Id]) -> bool {
        // By how sure they are: what must hold, then the input and the result of maps, then those of other stages.
        let (mut found, mut guessed) = (Vec::new(), [const { Vec::new() }; 4]);
        for class in classes.iter().map(|class| &encoded.graph[*class]) {
            for node in &class.nodes {
                match encoded.logical(node) {
                    // What is sent in place of more: the receiver sees as many as the sender sends.
                    Some(Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, to }) => {
                        let fans = matches!(encoded.logical(node), Some(Logical::Hop { kind: HopKind::Broadcast, .. }));
                        let copies = if fans { encoded.program().members(*to).max(1) } else { 1 };
                        let senders = encoded.program().members(*from).max(1);
                        found.extend(self.sent(encoded, (class.id, node), copies, senders));
                        found.extend(self.arrived(encoded, (class.id, node), (*from, copies)));
                    }
                    Some(head @ (Logical::Forget | Logical::Stateless(_))) => {
                        let (child, below) = self.known(encoded, node.children[0]);
                        let (stream, volume) = match (self.known.get(&class.id), below) {
                            (None, Some(volume)) => (class.id, sized(encoded, volume, child, class.id)),
                            (Some(volume), None) => (child, sized(encoded, *volume, class.id, child)),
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
        // An operator may also make many of one: what is known of its input otherwise comes first.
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

    /// What a hop is sent, by what arrives.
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

    /// What is sent when senders combine it as its receiver does: each sends no more than leaves the receiver in the end.
    fn combined(&self, encoded: &Encoded, this: Id, combine: &Node) -> Vec<(Id, Volume)> {
        let Some(in_the_end) = self.known.get(&this) else { return Vec::new() };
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
                let most = senders * in_the_end.rate.total;
                let share = if before.rate.total > most { most / before.rate.total } else { 1.0 };
                return vec![(encoded.graph.find(early), less(before, share)), (class, less(arrived, share))];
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
        Some((pairs, less(sized(encoded, input?, x, pairs), share)))
    }

    /// What is left of the inputs of an operator when they are selected before it instead of behind it: the same share.
    fn selected(&self, encoded: &Encoded, this: Id, node: &Node) -> Vec<(Id, Volume)> {
        let mut whole = node.clone();
        let mut inputs = Vec::new();
        for child in &mut whole.children {
            if let (selected, None) = self.known(encoded, *child) {
                let stateless = |node: &&Node| matches!(encoded.logical(node), Some(Logical::Stateless(_)));
                let Some(below) = encoded.graph[selected].nodes.iter().find(stateless) else { return Vec::new() };
                *child = below.children[0];
                let (whole, volume) = self.known(encoded, *child);
                inputs.extend(volume.map(|volume| (selected, sized(encoded, volume, whole, selected))));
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
        inputs.into_iter().map(|(stream, volume)| (stream, less(volume, share))).collect()
    }
}

/// A share of the elements.
fn less(volume: Volume, share: f64) -> Volume {
    let Rate { total, hottest } = volume.rate;
    Volume { rate: Rate { total: total * share, hottest: hottest * share }, ..volume }
}

/// A volume of the elements of one stream with the size that those of another have, as far as their types say.
fn sized(encoded: &Encoded, volume: Volume, from: Id, to: Id) -> Volume {
    let [from, to] = [from, to].map(|stream| &*encoded.graph[stream].data.stream().element);
    if *from == Ty::Unknown || *to == Ty::Unknown {
        return volume;
    }
    let [from, to] = [from, to].map(|element| element_bytes(&encoded.vocabulary, element));
    Volume { bytes: volume.bytes * to / from.max(1.0), ..volume }
}
