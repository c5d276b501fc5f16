//! Live-field analysis: finds the fields of each stream that the program reads, so that plans need not send the others.
//!
//! The analysis runs backwards to a fixed point. Its result is only a hint: a rule that rewrites a closure checks again which fields the
//! closure reads.

use crate::analyses::lineage::{Value, parts, remaining};
use crate::limits::{PARTS_READ_MAX, SPARED_BYTES_MIN};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use suki_ir::check::Vocabulary;
use suki_ir::{Fact, LocationKind, Op, Operator, OperatorId, Program, Shape, Stream, Ty};

type Path = Vec<String>;

/// Returns for each operator the projection to its live fields, if that saves at least [`SPARED_BYTES_MIN`] bytes.
pub(super) fn live_fields(program: &Program, streams: &[Stream], vocabulary: &Vocabulary) -> Vec<Option<Rc<Value>>> {
    let reader = Reader { program, streams, vocabulary, widths: RefCell::default() };
    let mut kept = vec![None; program.operators.len()];
    // A type that implements `Drop` cannot be destructured.
    let has_drop = program.items.iter().any(|item| item.text.contains("Drop"));
    let wide: Vec<OperatorId> = program.operator_ids().filter(|id| !has_drop && reader.is_wide(*id)).collect();
    if wide.is_empty() {
        return kept;
    }
    let read = reader.read();
    for id in wide {
        let element = &streams[id.index()].element;
        let parts = reader.projection(element, &mut Path::new(), &read[id.index()].0);
        let left = reader.width(&parts_type(vocabulary, element, &parts));
        if reader.width(element) >= left + SPARED_BYTES_MIN {
            kept[id.index()] = Some(Rc::new(parts));
        }
    }
    kept
}

/// Returns the approximate size in bytes of each operator's elements, or the size that the program declares.
pub(super) fn widths(program: &Program, streams: &[Stream], vocabulary: &Vocabulary) -> Vec<u64> {
    let reader = Reader { program, streams, vocabulary, widths: RefCell::default() };
    let width = |(operator, stream): (&Operator, &Stream)| {
        let declared =
            operator.facts.iter().find_map(|fact| if let Fact::Bytes(bytes) = fact { Some(*bytes) } else { None });
        declared.unwrap_or_else(|| reader.width(&stream.element))
    };
    program.operators.iter().zip(streams).map(width).collect()
}

/// Returns the type of the projection `parts` of an `element`.
pub(crate) fn parts_type(vocabulary: &Vocabulary, element: &Ty, parts: &Value) -> Ty {
    match parts {
        Value::Field(path) => {
            path.iter().try_fold(element.clone(), |ty, name| field(vocabulary, &ty, name)).unwrap_or(Ty::Unknown)
        }
        Value::Tuple(items) => Ty::Tuple(items.iter().map(|item| parts_type(vocabulary, element, item)).collect()),
        Value::Made { .. } | Value::Unknown => Ty::Unknown,
    }
}

fn field(vocabulary: &Vocabulary, ty: &Ty, name: &str) -> Option<Ty> {
    fields(vocabulary, ty)?.into_iter().find(|(field, _)| field == name).map(|(_, ty)| ty)
}

/// Returns the fields of a tuple, or of a struct without type parameters.
pub(crate) fn fields(vocabulary: &Vocabulary, ty: &Ty) -> Option<Vec<(String, Ty)>> {
    match ty {
        Ty::Tuple(items) => Some(items.iter().enumerate().map(|(i, item)| (i.to_string(), item.clone())).collect()),
        Ty::Path(name, arguments) if arguments.is_empty() => vocabulary.structs.get(name).cloned(),
        _ => None,
    }
}

/// A set of field paths, none of which is a prefix of another. The empty path is the whole element.
#[derive(Clone, Debug, Default, PartialEq)]
struct Parts(Vec<Path>);

impl Parts {
    fn add(&mut self, path: Path) -> bool {
        if self.0.iter().any(|known| path.starts_with(known)) {
            return false;
        }
        self.0.retain(|known| !known.starts_with(&path));
        self.0.push(path);
        if self.0.len() > PARTS_READ_MAX {
            self.0 = vec![Path::new()];
        }
        true
    }
}

struct Reader<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    vocabulary: &'a Vocabulary,
    /// The cached widths of structs and enums, by name.
    widths: RefCell<BTreeMap<String, u64>>,
}

impl Reader<'_> {
    /// Returns whether a stream is a collection outside ticks whose elements are wide enough for a projection to pay off.
    fn is_wide(&self, id: OperatorId) -> bool {
        let stream = &self.streams[id.index()];
        stream.group().is_none()
            && stream.shape == Shape::Collection
            && fields(self.vocabulary, &stream.element).is_some()
            && self.width(&stream.element) >= SPARED_BYTES_MIN
    }

    /// Estimates the encoded size of a value in bytes. A value of variable length counts as wide.
    fn width(&self, ty: &Ty) -> u64 {
        match ty {
            Ty::Ref(inner) => self.width(inner),
            Ty::Tuple(items) => items.iter().map(|item| self.width(item)).sum(),
            Ty::Array(item, Some(length)) => self.width(item).saturating_mul(*length),
            Ty::Path(name, arguments) => match (name.as_str(), arguments.as_slice()) {
                ("Option", [inner]) => self.width(inner),
                ("bool" | "u8" | "i8", _) => 1,
                ("String" | "Vec" | "BTreeMap" | "BTreeSet" | "VecDeque", _) => SPARED_BYTES_MIN,
                _ => self.declared_width(name),
            },
            Ty::Unknown | Ty::Array(_, None) => 8,
        }
    }

    fn declared_width(&self, name: &str) -> u64 {
        if let Some(known) = self.widths.borrow().get(name) {
            return *known;
        }
        // This placeholder ends the recursion for a type that contains itself.
        self.widths.borrow_mut().insert(name.to_string(), SPARED_BYTES_MIN);
        let all = |fields: &[(String, Ty)]| fields.iter().map(|(_, ty)| self.width(ty)).fold(0, u64::saturating_add);
        let variants = self.vocabulary.enums.get(name);
        let largest = || variants.and_then(|variants| variants.iter().map(|(_, fields)| all(fields)).max());
        let width = self.vocabulary.structs.get(name).map(|fields| all(fields)).or_else(largest).unwrap_or(8);
        self.widths.borrow_mut().insert(name.to_string(), width);
        width
    }

    /// Returns the projection of the value at `at` to the paths in `read`.
    ///
    /// A tuple keeps its positions, with `()` for each unread field. A struct becomes a tuple of its live fields, or its only live field.
    fn projection(&self, ty: &Ty, at: &mut Path, read: &[Path]) -> Value {
        if read.is_empty() {
            return Value::Tuple(Vec::new());
        }
        let fields = fields(self.vocabulary, ty).filter(|fields| !fields.is_empty() && !read.contains(&Path::new()));
        let Some(fields) = fields else { return Value::Field(at.clone()) };
        let (mut items, mut whole) = (Vec::new(), true);
        for (name, ty) in fields {
            let inside =
                |path: &Path| path.split_first().filter(|(first, _)| **first == name).map(|(_, rest)| rest.to_vec());
            let read: Vec<Path> = read.iter().filter_map(inside).collect();
            at.push(name);
            let item = self.projection(&ty, at, &read);
            whole &= item == Value::Field(at.clone());
            items.push(item);
            at.pop();
        }
        match ty {
            _ if whole => Value::Field(at.clone()),
            Ty::Tuple(_) => Value::Tuple(items),
            _ => {
                items.retain(|item| *item != Value::Tuple(Vec::new()));
                if items.len() == 1 { items.remove(0) } else { Value::Tuple(items) }
            }
        }
    }

    /// Computes the live fields of each operator's elements, by propagating them from the sinks to the sources.
    fn read(&self) -> Vec<Parts> {
        let mut read = vec![Parts::default(); self.program.operators.len()];
        for id in self.program.operator_ids().filter(|id| matches!(self.program.operator(*id).op, Op::Join { .. })) {
            // A join needs its whole key.
            read[id.index()].add(vec!["0".to_string()]);
        }
        let mut open: Vec<OperatorId> = self.program.operator_ids().collect();
        while let Some(id) = open.pop() {
            let operator = self.program.operator(id);
            for (position, input) in operator.inputs.iter().enumerate() {
                let needed = self.live_in_input(id, position, &read[id.index()]);
                let mut has_changed = false;
                needed.into_iter().for_each(|path| has_changed |= read[input.index()].add(path));
                if has_changed {
                    open.push(*input);
                }
            }
        }
        read
    }

    /// Returns the fields that an operator reads of its input at `position`, if `read` are the live fields of its result.
    fn live_in_input(&self, id: OperatorId, position: usize, read: &Parts) -> Vec<Path> {
        let whole = || vec![Path::new()];
        let operator = self.program.operator(id);
        // Makes a path relative to the field `strip`. A path that contains that field reads all of it.
        let inside = |path: &Path, strip: &[&str]| -> Option<Path> {
            let common = path.iter().zip(strip).all(|(a, b)| a == b);
            common.then(|| path.get(strip.len()..).unwrap_or_default().to_vec())
        };
        match &operator.op {
            Op::Map(f) => match remaining::picks(f) {
                Some(picked) => read.0.iter().flat_map(|path| leaves(&picked.at(path))).collect(),
                None => parts::read_by(f).unwrap_or_else(whole),
            },
            Op::FilterMap(f) | Op::FlatMap(f) => parts::read_by(f).unwrap_or_else(whole),
            Op::Filter(f) => {
                let looked_at = parts::read_by(f).unwrap_or_else(whole);
                looked_at.into_iter().chain(read.0.iter().cloned()).collect()
            }
            Op::Union => read.0.clone(),
            Op::Send { .. } | Op::Broadcast { .. } => {
                let from = self.program.root_of(self.streams[operator.inputs[0].index()].at);
                match self.program.location(from).kind {
                    LocationKind::Process => read.0.clone(),
                    _ => read.0.iter().filter_map(|path| inside(path, &["1"])).collect(),
                }
            }
            Op::Join { .. } if position < 2 => {
                let side = ["1", if position == 0 { "0" } else { "1" }];
                let value = read.0.iter().filter_map(|path| inside(path, &side));
                let value = value.map(|path| [vec!["1".to_string()], path].concat());
                std::iter::once(vec!["0".to_string()]).chain(value).collect()
            }
            _ => whole(),
        }
    }
}

/// Returns the fields of the closure's argument that a value consists of.
fn leaves(value: &Value) -> Vec<Path> {
    match value {
        Value::Field(path) => vec![path.clone()],
        Value::Tuple(items) => items.iter().flat_map(leaves).collect(),
        Value::Made { .. } | Value::Unknown => vec![Path::new()],
    }
}
