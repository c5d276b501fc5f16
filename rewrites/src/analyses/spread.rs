//! Detects partitioning keys with too few distinct values. This heuristic guides the search, and correctness never depends on it.
//!
//! A field is *shared* if many elements have the same value in it. That holds for a value taken from a tick's singleton, such as the ballot
//! in all accepts of a leader. It also holds for the ID of a cluster member, a `bool`, and an enum without fields. With such a key, few
//! partitions would do all the work.

use crate::analyses::{Encoded, keys, lineage};
use crate::language::{Demand, Head, LogicalId};
use crate::limits::SHARED_DEPTH_MAX;
use crate::{Distribution, HopKind, Key, Logical, Rejection};
use egg::Id;
use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap};
use smallvec::SmallVec;
use std::rc::Rc;
use suki_ir::{LocationKind, Op, Ty};

/// A cache of the shared fields of each stream. The queries for different streams often reach the same upstream fields.
#[derive(Clone, Debug, Default)]
pub struct Shared {
    /// The interned field paths. There are few, and many streams have the same ones.
    paths: IndexSet<Vec<String>, FxBuildHasher>,
    /// For each stream, the fields examined so far, and whether each is shared.
    streams: FxHashMap<Id, SmallVec<[(u32, bool); 4]>>,
    /// For each stateless operator and field of its result, the input fields that it consists of. Empty if they are unknown.
    before: FxHashMap<(LogicalId, u32), Rc<[u32]>>,
}

impl Shared {
    fn number(&mut self, path: &[String]) -> u32 {
        let number = self.paths.get_index_of(path).unwrap_or_else(|| self.paths.insert_full(path.to_vec()).0);
        u32::try_from(number).expect("fewer than 2^32 fields")
    }

    /// Returns the numbers of the fields that a key reads. The list is empty for a closure.
    fn numbers(&mut self, key: &Key) -> Rc<[u32]> {
        lineage::fields(key).into_iter().flatten().map(|path| self.number(path)).collect()
    }

    /// Returns whether the demand partitions a stream by a key that most of its elements share, and records a rejection if so.
    pub fn is_useless(&mut self, encoded: &Encoded, demand: &Demand) -> bool {
        let Distribution::Hash(key) = &demand.place.distribution else { return false };
        let is_shared = Tracer { encoded, known: self, depth: 0 }.key(demand.stream, key);
        if is_shared {
            encoded.reject(demand, Rejection::FewKeys);
        }
        is_shared
    }
}

struct Tracer<'a> {
    encoded: &'a Encoded,
    known: &'a mut Shared,
    depth: usize,
}

impl Tracer<'_> {
    fn key(&mut self, stream: Id, key: &Key) -> bool {
        let fields = self.known.numbers(lineage::position_of(key).as_ref().unwrap_or(key));
        self.fields(stream, &fields)
    }

    fn path(&mut self, stream: Id, path: &[String]) -> bool {
        let number = self.known.number(path);
        self.field(stream, number)
    }

    fn fields(&mut self, stream: Id, fields: &[u32]) -> bool {
        !fields.is_empty() && fields.iter().all(|number| self.field(stream, *number))
    }

    fn field(&mut self, stream: Id, number: u32) -> bool {
        if self.depth >= SHARED_DEPTH_MAX {
            return false;
        }
        let stream = self.encoded.graph.find(stream);
        let fields = self.known.streams.entry(stream).or_default();
        if let Some((_, shared)) = fields.iter().find(|(known, _)| *known == number) {
            return *shared;
        }
        // A field that a cycle reaches again counts as not shared.
        let position = fields.len();
        fields.push((number, false));
        self.depth += 1;
        let shared = self.is_shared_uncached(stream, number);
        self.depth -= 1;
        if shared && let Some(fields) = self.known.streams.get_mut(&stream) {
            fields[position].1 = true;
        }
        shared
    }

    fn is_shared_uncached(&mut self, stream: Id, number: u32) -> bool {
        let encoded = self.encoded;
        let path = self.known.paths[number as usize].clone();
        let path = path.as_slice();
        let ty = keys::type_at(encoded.view(), &encoded.graph[stream].data.stream().element, path);
        if ty.is_some_and(|ty| self.has_few_values(&ty)) {
            return true;
        }
        let mut nodes = encoded.graph[stream].nodes.iter();
        let first = nodes.find_map(|node| match node.head {
            Head::Logical(id) => Some((id, encoded.graph.analysis.payloads.logical(id), node)),
            _ => None,
        });
        let Some((id, logical, node)) = first else { return false };
        let child = |index: usize| node.children[index];
        match logical {
            Logical::Stateless(stages) => self.through(child(0), number, id, stages),
            Logical::Forget | Logical::Effect { .. } | Logical::ArrivalOrder { .. } | Logical::Keyed(Op::Unique) => {
                self.path(child(0), path)
            }
            Logical::Union | Logical::InTick(Op::Union) => node.children.iter().any(|child| self.path(*child, path)),
            Logical::Hop { kind, from, .. } => self.hop(child(0), path, *kind, *from),
            Logical::Keyed(Op::Join { .. }) => match path {
                [one, side, rest @ ..] if one == "1" => {
                    let value: Vec<String> = std::iter::once(one.clone()).chain(rest.iter().cloned()).collect();
                    self.path(child(usize::from(side == "1")), &value)
                }
                _ => self.path(child(0), path),
            },
            Logical::Keyed(Op::Quorum { key, .. }) => {
                let vote = &encoded.graph[child(0)].data.stream().element;
                let before = encoded.graph.analysis.lineage.vote_key(&Key::Path(path.to_vec()), key, vote);
                before.is_some_and(|key| self.key(child(0), &key))
            }
            Logical::Variable { origin } => {
                self.encoded.definition(*origin).is_some_and(|stream| self.path(stream, path))
            }
            Logical::Project { .. } | Logical::Argument { .. } => self.path(child(0), path),
            Logical::InTick(op) => match (op, path) {
                (Op::CrossSingleton, [side, ..]) if side == "1" => true,
                (Op::CrossSingleton | Op::Enumerate, [_, rest @ ..])
                    if !rest.is_empty() || *op == Op::CrossSingleton =>
                {
                    path[0] == if *op == Op::Enumerate { "1" } else { "0" } && self.path(child(0), rest)
                }
                (Op::FilterIfNone | Op::FilterIfSome, _) => self.path(child(0), path),
                (Op::Map(_) | Op::Filter(_) | Op::FilterMap(_), _) => {
                    self.through(child(0), number, id, std::slice::from_ref(op))
                }
                _ => false,
            },
            _ => false,
        }
    }

    fn has_few_values(&self, ty: &Ty) -> bool {
        match ty {
            Ty::Tuple(items) => items.iter().all(|item| self.has_few_values(item)),
            Ty::Path(name, _) if name == "bool" => true,
            Ty::Path(name, _) => {
                let variants = self.encoded.vocabulary.enums.get(name);
                variants.is_some_and(|all| all.iter().all(|(_, fields)| fields.is_empty()))
            }
            _ => false,
        }
    }

    fn through(&mut self, input: Id, number: u32, operator: LogicalId, stages: &[Op]) -> bool {
        if stages.iter().all(|stage| matches!(stage, Op::Filter(_))) {
            return self.field(input, number);
        }
        let known = self.known.before.get(&(operator, number)).cloned();
        let before = known.unwrap_or_else(|| {
            let key = Key::Path(self.known.paths[number as usize].clone());
            let element = &self.encoded.graph[input].data.stream().element;
            let key = self.encoded.graph.analysis.lineage.pull_back_typed(&key, stages, element);
            let before = key.map(|key| self.known.numbers(&key)).unwrap_or_default();
            self.known.before.insert((operator, number), before.clone());
            before
        });
        self.fields(input, &before)
    }

    fn hop(&mut self, input: Id, path: &[String], kind: HopKind, from: suki_ir::LocationId) -> bool {
        let (tag, rest) = match (&self.encoded.program().location(from).kind, path) {
            (LocationKind::Process | LocationKind::Helper { .. }, _) => (None, path),
            (_, [tag, rest @ ..]) => (Some(tag.as_str()), rest),
            (_, []) => return false,
        };
        let from_cluster = matches!(self.encoded.program().location(from).kind, LocationKind::Cluster { .. });
        if tag == Some("0") {
            return from_cluster;
        }
        let sent: Vec<String> = match kind {
            HopKind::Demux => std::iter::once("1".to_string()).chain(rest.iter().cloned()).collect(),
            HopKind::Send | HopKind::Broadcast => rest.to_vec(),
        };
        self.path(input, &sent)
    }
}
