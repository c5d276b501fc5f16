//! Positions, such as the slots of a log, and the keys that route them in blocks.
//!
//! State that is indexed by position is cheapest if consecutive positions arrive together. Hashing scatters them, so a plan may route by
//! the number of a position's *block* instead. That is an ordinary key, which the checker validates like any other: a wrong guess in
//! this module can make a plan slow, but not wrong.

use crate::check::Vocabulary;
use crate::connectors::calls_program;
use crate::slots::is_in_order;
use crate::{Closure, Fact, Kind, LocationId, LocationKind, Op, OperatorId, Program, Span, Stream, Ty};
use std::collections::{BTreeMap, BTreeSet};

/// The number of consecutive positions in a block. Stored plans contain it, so [`block_field`] must always accept this value.
pub const BLOCK: u64 = 64;

/// The cost of a closure above which one block would keep a partition busy while the others wait.
const CLOSURE_NS_MAX: u64 = 10_000;

/// The depth to which a type is searched for a position.
const DEPTH_MAX: usize = 4;

/// The names of nested fields, outermost first.
pub type Path = Vec<String>;

/// Returns the field of a stateless operator's input, which has the given type, that it copies to the given field of its result.
pub type CopiedField<'a> = &'a dyn Fn(&Op, &Ty, &[String]) -> Option<Path>;

/// Returns the key that is the block of the `u64` at `path`.
pub fn block_key(path: &[String]) -> Closure {
    let position = if path.is_empty() { "*x".to_string() } else { format!("x.{}", path.join(".")) };
    Closure::from_canonical(format!("|x| {position} / {BLOCK}_u64"), Span::NONE)
}

/// Returns the path of the position if `key` is a [`block_key`].
pub fn block_field(key: &Closure) -> Option<Path> {
    let (position, size) = key.text().strip_suffix("_u64")?.strip_prefix("|x| ")?.split_once(" / ")?;
    let path = match position {
        "*x" => Vec::new(),
        // The canonical text of `x.1.0.0` has a space before its last field.
        _ => position.strip_prefix("x.")?.split('.').map(|name| name.trim().to_string()).collect(),
    };
    let is_name = |name: &String| name.chars().all(|letter| letter.is_alphanumeric() || "_#".contains(letter));
    (size.parse() == Ok(BLOCK) && path.iter().all(is_name)).then_some(path)
}

/// The fields that hold positions, in each fault domain.
///
/// A field is identified by its type and not by its stream. It is then found behind a `scan` too, and in the streams that a plan adds.
#[derive(Clone, Debug, Default)]
pub struct Positions {
    /// The innermost struct around each position, or else the type of the whole element, with the path from there.
    owners: BTreeMap<LocationId, Vec<(Ty, Path)>>,
    vocabulary: Vocabulary,
}

impl Positions {
    /// Follows the slot of each `in_order` upstream, and the position of each `until` that is the whole key of its operator.
    ///
    /// Many keys may share any other position, as they share a time or a round, so its blocks could leave most partitions idle.
    pub fn of(program: &Program, streams: &[Stream], copied: CopiedField<'_>) -> Self {
        let mut open = Vec::from_iter(program.operator_ids().filter_map(|id| named(program, streams, id, copied)));
        if open.is_empty() {
            return Self::default();
        }
        let mut found = Self { owners: BTreeMap::new(), vocabulary: Vocabulary::of(program) };
        let mut seen = BTreeSet::new();
        while let Some((id, path)) = open.pop() {
            if seen.insert(id) {
                let stream = &streams[id.index()];
                let owner = found.owner(&stream.element, &path);
                let owners = found.owners.entry(program.root_of(stream.at)).or_default();
                owners.extend(owner.filter(|owner| !owners.contains(owner)));
                open.extend(upstream(program, streams, (id, &path), copied).into_iter().flatten());
            }
        }
        for (id, stream) in program.operator_ids().zip(streams) {
            let Some(owners) = found.owners.get_mut(&program.root_of(stream.at)) else { continue };
            let (op, facts) = (&program.operator(id).op, &program.operator(id).facts);
            let is_slow = calls_program(op) || op.closures().iter().any(|it| it.cost_ns() > Some(CLOSURE_NS_MAX));
            if is_slow || facts.iter().any(|fact| matches!(fact, Fact::Keys(_) | Fact::HotKey(_))) {
                owners.clear();
            } else if op.kind() == Kind::Keyed && !seen.contains(&id) {
                // The keys of another operator may have the same type by chance.
                owners.retain(|(ty, _)| *ty != stream.element || is_struct(&found.vocabulary, ty));
            }
        }
        found
    }

    /// Returns the position that every `element` has in the fault domain `domain`.
    pub fn field(&self, domain: LocationId, element: &Ty) -> Option<Path> {
        self.search(self.owners.get(&domain)?, element, 0, false)
    }

    /// Returns whether an `element` in the fault domain `domain` has a position, at least in some variant.
    pub fn occur_in(&self, domain: LocationId, element: &Ty) -> bool {
        self.owners.get(&domain).is_some_and(|owners| self.search(owners, element, 0, true).is_some())
    }

    fn search(&self, owners: &[(Ty, Path)], ty: &Ty, depth: usize, enters_variants: bool) -> Option<Path> {
        let own = owners.iter().find(|(owner, _)| owner == ty && (depth == 0 || is_struct(&self.vocabulary, ty)));
        if own.is_some() || depth == DEPTH_MAX {
            return own.map(|(_, path)| path.clone());
        }
        let mut fields = self.fields(ty);
        if let (Ty::Path(name, _), true) = (ty, enters_variants) {
            fields.extend(self.vocabulary.enums.get(name).into_iter().flatten().flat_map(|(_, fields)| fields.clone()));
        }
        fields.iter().find_map(|(name, ty)| Some(within(name, &self.search(owners, ty, depth + 1, enters_variants)?)))
    }

    /// Returns the type by which the field at `path` is identified, if that field is a `u64`.
    fn owner(&self, element: &Ty, path: &[String]) -> Option<(Ty, Path)> {
        let (mut ty, mut owner) = (element.clone(), (element.clone(), path.to_vec()));
        for (depth, name) in path.iter().enumerate() {
            if is_struct(&self.vocabulary, &ty) {
                owner = (ty.clone(), path[depth..].to_vec());
            }
            ty = self.fields(&ty).into_iter().find(|(field, _)| field == name)?.1;
        }
        (ty == Ty::path("u64")).then_some(owner)
    }

    /// Lists the fields of a tuple or struct that a key can name without `r#`.
    fn fields(&self, ty: &Ty) -> Vec<(String, Ty)> {
        match ty {
            Ty::Tuple(items) => items.iter().enumerate().map(|(at, item)| (at.to_string(), item.clone())).collect(),
            Ty::Path(name, _) => {
                let declared = self.vocabulary.structs.get(name).into_iter().flatten();
                declared.filter(|(name, _)| !name.starts_with("r#")).cloned().collect()
            }
            _ => Vec::new(),
        }
    }
}

fn is_struct(vocabulary: &Vocabulary, ty: &Ty) -> bool {
    matches!(ty, Ty::Path(name, _) if vocabulary.structs.contains_key(name))
}

fn within(field: &str, path: &[String]) -> Path {
    [&[field.to_string()], path].concat()
}

fn component(pair: &Ty, index: usize) -> Option<&Ty> {
    if let Ty::Tuple(items) = pair { items.get(index) } else { None }
}

/// Returns the stream and the field that the operator `id` names as a position.
fn named(program: &Program, streams: &[Stream], id: OperatorId, copied: CopiedField<'_>) -> Option<(OperatorId, Path)> {
    let (operator, element, first) = (program.operator(id), &streams[id.index()].element, || within("0", &[]));
    let is_whole = |until: &Closure, key: &Ty| copied(&Op::KeyBy(until.clone()), key, &first()) == Some(Vec::new());
    match &operator.op {
        Op::Quorum { until: Some(until), .. } => is_whole(until, element).then(|| (id, Vec::new())),
        Op::Join { until: Some(until) } => is_whole(until, component(element, 0)?).then(|| (id, first())),
        op => is_in_order(op).then(|| (operator.inputs[0], first())),
    }
}

/// Lists the inputs from which the operator `id` copies the field at `path`, each with its own field.
fn upstream(
    program: &Program,
    streams: &[Stream],
    (id, path): (OperatorId, &[String]),
    copied: CopiedField<'_>,
) -> Option<Vec<(OperatorId, Path)>> {
    let operator = program.operator(id);
    let input = &streams[operator.inputs.first()?.index()];
    let (count, before) = match &operator.op {
        Op::Union => (usize::MAX, path.to_vec()),
        Op::Join { .. } if path.first()? == "0" => (2, path.to_vec()),
        Op::Quorum { key, .. } => {
            (1, within("1", &copied(&Op::KeyBy(key.clone()), component(&input.element, 1)?, &within("0", path))?))
        }
        op if op.kind() == Kind::Hop => {
            let has_sender = program.location(program.root_of(input.at)).kind != LocationKind::Process;
            let payload = if has_sender { path.strip_prefix(&["1".to_string()])? } else { path };
            (1, if matches!(op, Op::Demux { .. }) { within("1", payload) } else { payload.to_vec() })
        }
        Op::ArrivalOrder | Op::Unique | Op::Batch(_) | Op::AllTicks => (1, path.to_vec()),
        op if matches!(op.kind(), Kind::Move | Kind::Effect) => (1, path.to_vec()),
        op => (1, copied(op, &input.element, path)?),
    };
    Some(operator.inputs.iter().take(count).map(|input| (*input, before.clone())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_key_is_recognized_after_parsing() {
        for path in [&[][..], &["0"], &["1", "0"], &["1", "slot"], &["1", "0", "0"], &["1", "vote", "0", "1", "0"]] {
            let path = Path::from_iter(path.iter().map(ToString::to_string));
            let text = crate::text::tokens(block_key(&path).text().parse().unwrap());
            assert_eq!(block_field(&Closure::from_canonical(text, Span::NONE)), Some(path));
        }
        for other in ["|x| x.0 / 64", "|x| x.0 / 60_u64", "|x| x.0 + x.1 / 64_u64", "|x| x.end() / 64_u64"] {
            assert_eq!(block_field(&Closure::from_canonical(other, Span::NONE)), None, "{other}");
        }
    }
}
