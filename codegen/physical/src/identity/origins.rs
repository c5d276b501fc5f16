//! Follows a part of a state's elements back to the inputs of the program, and hashes the code that computes it on each way.
//!
//! An operator that only selects, moves or orders elements leaves no trace, and neither does code for other parts of an element. The
//! result is a set, so a further way to the state adds to it, and changes none of its members.

mod old_data;

use super::code::{Code, Fragment, Parsed, combined};
use super::selection::{self, Path, Selection};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::reach::reached;
use suki_ir::written::Record;
use suki_ir::{HASH_START, LocationKind, Op, OperatorId, Shape, Stream, hash_text};
use suki_names::definitions::{ARGUMENTS, CAST, Definition, DefinitionKind, field, mentions};

/// A hash for each way on which a value is computed.
pub(super) type Origins = BTreeSet<u64>;

/// The number of origins beyond which they are combined into one.
const ORIGINS_MAX: usize = 256;
/// The number of operators beyond which all earlier code counts, whatever it computes.
const DEPTH_MAX: usize = 200;
/// The number of fields beyond which a whole value counts. A cycle could otherwise make a path grow without end.
const PATH_MAX: usize = 8;

/// Something that a state stores.
pub(super) enum Demand {
    /// The part at this path of the elements of this input, by which entries are found. It must keep its exact fields.
    Key(usize, &'static [&'static str]),
    /// Any other such part. It may gain fields.
    Value(usize, &'static [&'static str]),
    /// The state's own results, as a key.
    Result,
    /// The closure at this position, which computes a number from a stored value.
    Closure(usize),
    /// The members to which this `demux` or `broadcast` sends an element.
    Member(OperatorId),
    /// The [key of its protocol](suki_ir::written::Statement::protocol_key).
    ProtocolKey,
}

/// Finds the origins of one stored part.
pub(super) struct Tracer<'a> {
    record: &'a Record,
    streams: &'a [Stream],
    code: &'a Code<'a>,
    contents: &'a [u64],
    /// Whether the state belongs to the library, which keeps the meaning of its own messages.
    is_library: bool,
    is_key: bool,
    known: BTreeMap<(OperatorId, Path, bool), Origins>,
    depth: usize,
    /// The names that the code on the way mentions, and the types of the inputs.
    mentions: BTreeSet<String>,
    /// Whether any code on the way does more than to copy fields.
    computes: bool,
    /// The streams of each `union` on the way, with the origins that they contribute.
    pub unions: Vec<Vec<(OperatorId, Origins)>>,
}

/// Returns the origins of a value that `tag` computes from a value with these `origins`.
fn tagged(tag: &str, origins: Origins) -> Origins {
    let start = hash_text(HASH_START, tag);
    origins.into_iter().map(|origin| hash_text(start, &format!(" {origin}"))).collect()
}

/// Returns the origin of a value that depends on no element.
fn leaf(tag: &str) -> Origins {
    Origins::from([hash_text(HASH_START, tag)])
}

/// Returns whether a definition is more than the shape of a type. A migration compares shapes while it reads the stored values.
fn is_code(definition: &Definition) -> bool {
    !matches!(definition.kind, DefinitionKind::Type | DefinitionKind::Import | DefinitionKind::Variant)
}

fn within(fields: &[&str], path: &[String]) -> Path {
    fields.iter().map(ToString::to_string).chain(path.iter().cloned()).collect()
}

impl<'a> Tracer<'a> {
    pub fn new(
        record: &'a Record,
        streams: &'a [Stream],
        code: &'a Code<'a>,
        contents: &'a [u64],
        is_library: bool,
    ) -> Self {
        let (known, mentions, unions) = Default::default();
        Self {
            record,
            streams,
            code,
            contents,
            is_library,
            is_key: false,
            known,
            depth: 0,
            mentions,
            computes: false,
            unions,
        }
    }

    /// Returns the origins of something that the state `id` stores.
    pub fn trace(&mut self, id: OperatorId, demand: Demand) -> Origins {
        self.is_key = matches!(demand, Demand::Key(..) | Demand::Result | Demand::ProtocolKey);
        match demand {
            Demand::Key(input, path) => tagged("key", self.input(id, input, &within(path, &[]))),
            Demand::Value(input, path) => tagged("value", self.input(id, input, &within(path, &[]))),
            Demand::Result => self.stream(id, &[]),
            Demand::Closure(position) => {
                let closure = self.record.program.operator(id).op.closures()[position];
                self.result(id, closure, &[], &mut |_, path| leaf(&path.join(".")))
            }
            Demand::Member(channel) => match self.record.program.operator(channel).op {
                Op::Demux { .. } => self.input(channel, 0, &within(&["0"], &[])),
                _ => leaf("all members"),
            },
            Demand::ProtocolKey => {
                let key = self.record.statement(id).protocol_key.as_ref().and_then(Parsed::of_written);
                let Some(Parsed { closure, captures }) = key else { return Origins::new() };
                let selection = selection::of_result(&closure, &[], &self.record.notes.item_names);
                let selection =
                    selection.unwrap_or_else(|| selection::of_whole(&closure, &self.record.notes.item_names));
                self.selected(selection, captures, &mut |_, path| leaf(&path.join(".")))
            }
        }
    }

    /// Returns the origins for the code that the types of the traced values bring with them, and that runs without being named.
    pub fn implied(&self) -> Origins {
        let reached = self.reached();
        let runs = |it: &&Definition| matches!(it.kind, DefinitionKind::Comparison | DefinitionKind::Conversion);
        let traits = Vec::from_iter(reached.iter().copied().filter(runs));
        let called =
            self.code.reached(traits.iter().flat_map(|it| &it.mentions), &[], |it| is_code(it) && self.may_run(it));
        let has_cast =
            self.mentions.iter().chain(traits.iter().chain(&called).flat_map(|it| &it.mentions)).any(|it| it == CAST);
        // An enum may gain variants, so each number is an origin of its own.
        let numbers = reached.iter().filter(|it| has_cast && it.kind == DefinitionKind::Variant).map(|it| it.hash);
        numbers.chain([combined(HASH_START, traits.into_iter().chain(called))]).collect()
    }

    /// Lists all definitions that the traced code and the types of the inputs reach.
    fn reached(&self) -> BTreeSet<&Definition> {
        self.code.reached(&self.mentions, &[], |it| self.may_run(it))
    }

    /// Returns whether a definition may run. Values that are only copied are compared, but never converted.
    fn may_run(&self, definition: &Definition) -> bool {
        self.computes || definition.kind != DefinitionKind::Conversion
    }

    fn input(&mut self, id: OperatorId, position: usize, path: &[String]) -> Origins {
        self.stream(self.record.program.operator(id).inputs[position], path)
    }

    /// Traces the streams of a `union` and of those directly before it, and records what each contributes.
    fn united(&mut self, id: OperatorId, path: &[String]) -> Origins {
        let program = &self.record.program;
        let is_union = |id: &OperatorId| matches!(program.operator(*id).op, Op::Union | Op::Unordered);
        let all = reached([id], |it| if is_union(&it) { program.operator(it).inputs.clone() } else { Vec::new() });
        let streams = Vec::from_iter(all.into_iter().filter(|it| !is_union(it)).map(|it| (it, self.stream(it, path))));
        let origins = streams.iter().flat_map(|(_, origins)| origins).copied().collect();
        self.unions.extend((!self.record.statement(id).is_library).then_some(streams));
        origins
    }

    /// Returns the origins of the part at `path` of the elements that an operator yields.
    fn stream(&mut self, id: OperatorId, path: &[String]) -> Origins {
        if path.len() > PATH_MAX {
            return tagged(&path[PATH_MAX..].join("."), self.stream(id, &path[..PATH_MAX]));
        }
        if self.depth > DEPTH_MAX {
            return leaf(&format!("{} {}", self.contents[id.index()], path.join(".")));
        }
        let key = (id, path.to_vec(), self.is_key);
        if let Some(known) = self.known.get(&key) {
            return known.clone();
        }
        self.known.insert(key.clone(), leaf("cycle"));
        self.depth += 1;
        let mut found = self.operator(id, path);
        self.depth -= 1;
        if found.len() > ORIGINS_MAX {
            found = leaf(&format!("{found:?}"));
        }
        self.known.insert(key, found.clone());
        found
    }

    fn operator(&mut self, id: OperatorId, path: &[String]) -> Origins {
        let op = &self.record.program.operator(id).op;
        let inputs = &self.record.program.operator(id).inputs;
        let is_keyed = inputs.first().is_some_and(|input| self.streams[input.index()].shape == Shape::Keyed);
        match op {
            Op::Input { port, element, .. } => {
                let ty = element.ty();
                match path.iter().rfind(|field| field.parse::<usize>().is_err()) {
                    Some(name) => self.mentions.extend([field(name)]),
                    None => self
                        .mentions
                        .extend(mentions(suki_names::Code::Type(&ty), quote::ToTokens::to_token_stream(&ty))),
                }
                leaf(&format!("input {port} {}", path.join(".")))
            }
            Op::Send { .. } | Op::Broadcast { .. } => self.sent(id, path, &[]),
            Op::Demux { .. } => self.sent(id, path, &["1"]),
            Op::Map(closure) => self.result(id, closure, path, &mut |it, path| it.input(id, 0, path)),
            Op::FilterMap(closure) | Op::FlatMap(closure) => {
                let origins = self.result(id, closure, &[], &mut |it, path| it.input(id, 0, path));
                tagged(&format!("items {}", path.join(".")), origins)
            }
            Op::KeyBy(key) => self.pair(path, &mut |it, side, path| match side {
                0 => it.result(id, key, path, &mut |it, path| it.input(id, 0, path)),
                _ => it.input(id, 0, path),
            }),
            Op::Keys => self.input(id, 0, &within(&["0"], path)),
            Op::Values => self.input(id, 0, &within(&["1"], path)),
            Op::Union => self.united(id, path),
            Op::UnwrapOr => &self.input(id, 0, path) | &self.input(id, 1, path),
            Op::Join { .. } => self.pair(path, &mut |it, side, path| match side {
                0 => &it.input(id, 0, &within(&["0"], path)) | &it.input(id, 1, &within(&["0"], path)),
                _ => it.pair(path, &mut |it, side, path| it.input(id, side, &within(&["1"], path))),
            }),
            Op::CrossProduct | Op::CrossSingleton => self.pair(path, &mut |it, side, path| it.input(id, side, path)),
            Op::Quorum { key, .. } => {
                self.result(id, key, path, &mut |it, path| it.input(id, 0, &within(&["1"], path)))
            }
            Op::Deal { .. } | Op::Enumerate => {
                self.pair(path, &mut |it, side, path| if side == 0 { leaf(op.name()) } else { it.input(id, 0, path) })
            }
            Op::Scan { .. } if suki_ir::slots::is_in_order(op) => self.input(id, 0, &within(&["1"], path)),
            Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | Op::Count if is_keyed => {
                self.pair(path, &mut |it, side, path| match side {
                    0 => it.input(id, 0, &within(&["0"], path)),
                    _ => it.stepped(id, path, &["1"]),
                })
            }
            Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | Op::Count => self.stepped(id, path, &[]),
            Op::Filter(_)
            | Op::Inspect(_)
            | Op::Unordered
            | Op::ArrivalOrder
            | Op::Entries
            | Op::Unique
            | Op::Merge
            | Op::PersistTo { .. }
            | Op::Ready
            | Op::Write(_)
            | Op::Window { .. }
            | Op::Late
            | Op::NextRound
            | Op::Batch(_)
            | Op::Snapshot(_)
            | Op::AllTicks
            | Op::AllTicksAtomic
            | Op::EndAtomic
            | Op::Persist
            | Op::First
            | Op::Last
            | Op::Sort
            | Op::Delta
            | Op::AntiJoin
            | Op::DeferTick { .. }
            | Op::Max
            | Op::Min
            | Op::FilterIfSome
            | Op::FilterIfNone
            | Op::Exchange { .. }
            | Op::Gather { .. }
            | Op::Replicate { .. } => self.input(id, 0, path),
            Op::Recover { log, .. } | Op::RecoverPart { log, .. } => leaf(&format!("log {log} {}", path.join("."))),
            Op::Interval { .. } | Op::Random { .. } | Op::FirstTick(_) | Op::Number { .. } => leaf(op.name()),
            _ => self.opaque(id, path),
        }
    }

    /// Returns the origins of a part of a pair, given those of the parts of its two sides.
    fn pair(&mut self, path: &[String], side: &mut dyn FnMut(&mut Self, usize, &[String]) -> Origins) -> Origins {
        match path.split_first() {
            Some((first, rest)) => side(self, usize::from(first != "0"), rest),
            None => &tagged("0", side(self, 0, &[])) | &tagged("1", side(self, 1, &[])),
        }
    }

    /// Traces the results of a network operator, which sends the part at `payload` of its input.
    fn sent(&mut self, id: OperatorId, path: &[String], payload: &[&str]) -> Origins {
        let program = &self.record.program;
        let sender = program.root_of(self.streams[program.operator(id).inputs[0].index()].at);
        if program.location(sender).kind == LocationKind::Process {
            return self.input(id, 0, &within(payload, path));
        }
        self.pair(path, &mut |it, side, path| match side {
            0 => leaf(&format!("sender {}", program.location(sender).name)),
            _ => it.input(id, 0, &within(payload, path)),
        })
    }

    /// Traces the results of a state whose step gets the part at `element` of its input.
    fn stepped(&mut self, id: OperatorId, path: &[String], element: &[&str]) -> Origins {
        if self.is_library && self.record.statement(id).is_library {
            // The library passes its keys on, but the author may have written the code that computes them.
            let key = if element.is_empty() { Origins::new() } else { self.input(id, 0, &within(&["0"], &[])) };
            return &leaf("library") | &key;
        }
        let Op::Scan { step, .. } = &self.record.program.operator(id).op else { return self.opaque(id, path) };
        let Parsed { closure, captures } = Parsed::of(self.record, step);
        let Some(selection) = selection::of_step(&closure, path, &self.record.notes.item_names) else {
            return self.opaque(id, path);
        };
        self.selected(selection, captures, &mut |it, path| it.input(id, 0, &within(element, path)))
    }

    /// Traces a part of the result of a closure, given the origins of the parts of its `parameter`.
    fn result(
        &mut self,
        id: OperatorId,
        closure: &suki_ir::Closure,
        path: &[String],
        parameter: &mut dyn FnMut(&mut Self, &[String]) -> Origins,
    ) -> Origins {
        let Parsed { closure, captures } = Parsed::of(self.record, closure);
        match selection::of_result(&closure, path, &self.record.notes.item_names) {
            Some(selection) => self.selected(selection, captures, parameter),
            None => self.opaque(id, path),
        }
    }

    fn selected(
        &mut self,
        selection: Selection,
        captures: &[Definition],
        parameter: &mut dyn FnMut(&mut Self, &[String]) -> Origins,
    ) -> Origins {
        match selection {
            Selection::Copied(path) => parameter(self, &path),
            Selection::Built(built, fields) => {
                let names = BTreeSet::from_iter(fields.iter().map(|(name, _)| name.clone()));
                let mut origins = if self.is_key { leaf(&Vec::from_iter(names).join(",")) } else { Origins::new() };
                for (name, field) in fields {
                    origins.extend(tagged(&name, self.selected(field, captures, parameter)));
                }
                self.mentions.extend(built.clone());
                // The name of a variant is a part of the value, unlike that of a struct.
                match built.filter(|name| !self.code.has_type(name)) {
                    Some(variant) => tagged(&variant, origins),
                    None => origins,
                }
            }
            Selection::Computed { hash, reads, mentions } => {
                let hash = self.computed(&Fragment { hash, mentions, captures: Vec::from_iter(captures) });
                let mut origins = leaf(&hash.to_string());
                for (position, path) in reads.iter().enumerate() {
                    origins.extend(tagged(&format!("{hash} {position}"), parameter(self, path)));
                }
                origins
            }
        }
    }

    /// Returns the hash of a fragment with the code that it names, directly or not.
    fn computed(&mut self, fragment: &Fragment<'_>) -> u64 {
        // The results of a protocol depend on the closures that it was given. Its own states depend only on its key.
        let arguments = (!self.is_library).then(|| ARGUMENTS.to_string());
        let reached = self.code.reached(fragment.mentions.iter().chain(&arguments), &fragment.captures, is_code);
        self.computes = true;
        self.mentions.extend(reached.iter().flat_map(|it| &it.mentions).chain(&fragment.mentions).cloned());
        combined(fragment.hash, reached)
    }

    /// Traces an operator of which all closures count, with all of its inputs.
    fn opaque(&mut self, id: OperatorId, path: &[String]) -> Origins {
        let tag = format!("{} {}", self.computed(self.code.operator(id)), path.join("."));
        let mut origins = leaf(&tag);
        for position in 0..self.record.program.operator(id).inputs.len() {
            origins.extend(tagged(&format!("{tag} {position}"), self.input(id, position, &[])));
        }
        origins
    }
}
