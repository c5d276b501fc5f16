//! Clusters whose members come and go (`#[rejoin]`), and the runtime's types that describe them.

use crate::{Fact, Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream, Wishes};

impl Program {
    /// Returns the attributes of the root of a fault domain, or `None` if the location does not exist.
    fn root_wishes(&self, id: LocationId) -> Option<&Wishes> {
        let location = self.locations.get(id.index())?;
        match location.kind {
            LocationKind::Helper { of, .. } => self.locations.get(of.index()).map(|root| &root.wishes),
            _ => Some(&location.wishes),
        }
    }

    /// Returns whether any cluster has `#[rejoin]`.
    pub fn has_rejoin(&self) -> bool {
        self.locations.iter().any(|location| location.wishes.rejoin)
    }

    /// Returns whether a location is a `#[rejoin]` cluster, or a helper of one.
    pub fn rejoins(&self, id: LocationId) -> bool {
        self.root_wishes(id).is_some_and(|wishes| wishes.rejoin)
    }

    /// Returns whether a location is a `#[durable(lazy)]` cluster, or a helper of one.
    pub fn is_lazy(&self, id: LocationId) -> bool {
        self.root_wishes(id).is_some_and(|wishes| wishes.lazy)
    }

    /// Returns the number of members that a location can have. Without `#[slots]` it is [`Self::members`].
    pub fn slots(&self, id: LocationId) -> u32 {
        self.root_wishes(id).and_then(|wishes| wishes.slots).unwrap_or_else(|| self.members(id))
    }

    /// Returns whether two locations can run in one process, whose members come and go for both.
    pub fn rejoin_alike(&self, one: LocationId, other: LocationId) -> bool {
        let attributes = |id: LocationId| {
            let wishes = self.root_wishes(id).filter(|wishes| wishes.rejoin)?;
            Some((wishes.durable, wishes.lazy, self.members(id), self.slots(id)))
        };
        attributes(one) == attributes(other)
    }

    /// Returns whether a channel loses elements when a member leaves. Clients have sessions of their own.
    pub(crate) fn ends_with_member(&self, from: LocationId, to: LocationId) -> bool {
        let is_external = self.locations.get(from.index()).is_some_and(|from| from.kind == LocationKind::External);
        !is_external && (self.rejoins(from) || self.rejoins(to))
    }

    /// Returns whether an operator is a hop that may lose elements: it is `#[lossy]`, or has a `#[rejoin]` cluster at one end.
    pub fn may_lose(&self, streams: &[Stream], id: OperatorId) -> bool {
        let operator = self.operator(id);
        let ends = || operator.inputs.first().map(|input| streams[input.index()].at).zip(operator.op.target());
        operator.op.kind() == Kind::Hop
            && (operator.facts.contains(&Fact::Lossy)
                || ends().is_some_and(|(from, to)| self.ends_with_member(from, to)))
    }

    /// Returns the cluster whose membership events an operator consumes: that of `members`, or of a `deal` that skips vacant slots.
    pub fn observed(&self, op: &Op) -> Option<LocationId> {
        match op {
            Op::Members { of, .. } => Some(*of),
            _ => op.among().filter(|among| self.rejoins(*among)),
        }
    }

    /// Returns whether only a root process can run an operator, because it exchanges membership events or readiness with the runtime, or
    /// polls a file or another program.
    pub fn needs_root(&self, op: &Op) -> bool {
        let polls = crate::ask::is_ask(op) || crate::connectors::polled(op).is_some();
        *op == Op::Ready || polls || self.observed(op).is_some()
    }
}

/// A type of the runtime that programs use without an import.
///
/// A program may have an item of the same name. The runtime's type then has only its long name, which the library uses instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RuntimeType {
    /// The name in `suki_runtime`.
    pub name: &'static str,
    /// The name that is always available.
    pub long_name: &'static str,
}

/// The type of the elements of `members`.
pub const CHANGE: RuntimeType = RuntimeType { name: "Change", long_name: "MemberChange" };
/// The type of `self_incarnation()`.
pub const INCARNATION: RuntimeType = RuntimeType { name: "Incarnation", long_name: "MemberIncarnation" };
/// The function that returns the incarnation of the running member.
pub const SELF_INCARNATION: &str = "self_incarnation";

/// The names by which a program knows [`CHANGE`] and [`INCARNATION`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RuntimeNames {
    /// The name of [`CHANGE`].
    pub change: &'static str,
    /// The name of [`INCARNATION`].
    pub incarnation: &'static str,
}

impl RuntimeNames {
    /// Chooses the names, given those that the program declares. Returns `None` if the program does not use the types.
    pub(crate) fn of(program: &Program, is_declared: impl Fn(&str) -> bool) -> Option<Self> {
        let free = |ty: RuntimeType| if is_declared(ty.name) { ty.long_name } else { ty.name };
        let names = Self { change: free(CHANGE), incarnation: free(INCARNATION) };
        let is_named = |text: &str| {
            let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
            let has = |word: &str, follows: &dyn Fn(&str) -> bool| {
                let mut found = text.match_indices(word);
                found.any(|(at, _)| !text[..at].ends_with(is_word) && follows(&text[at + word.len()..]))
            };
            let incarnations = [SELF_INCARNATION, names.incarnation, INCARNATION.long_name];
            text.contains("ncarnation") && incarnations.iter().any(|word| has(word, &|rest| !rest.starts_with(is_word)))
                || text.contains(CHANGE.name)
                    && [names.change, CHANGE.long_name].iter().any(|word| has(word, &|rest| rest.starts_with('<')))
        };
        let is_used = program.items.iter().any(|item| is_named(&item.text))
            || program.operators.iter().any(|operator| {
                let mut texts = operator.op.closures().into_iter().chain(&operator.annotation);
                matches!(operator.op, Op::Members { .. }) || texts.any(|quoted| is_named(quoted.text()))
            });
        is_used.then_some(names)
    }

    /// Returns each type with its name in the program.
    pub fn types(self) -> [(RuntimeType, &'static str); 2] {
        [(CHANGE, self.change), (INCARNATION, self.incarnation)]
    }

    /// Returns Rust items with the signatures of the runtime's types and of `self_incarnation()`, for type inference.
    pub fn definitions(self) -> String {
        let Self { change, incarnation } = self;
        format!(
            "#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
            pub struct {incarnation} {{ pub generation: u64, pub id: u64 }}
            impl {incarnation} {{ pub const FOUNDER: Self = Self {{ generation: 0, id: 0 }}; }}
            #[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
            pub enum {change}<C> {{
                Joined(MemberId<C>, {incarnation}),
                Lost(MemberId<C>),
                Wanted {{ version: u64, slots: Vec<MemberId<C>> }},
            }}
            pub fn {SELF_INCARNATION}() -> {incarnation} {{ {incarnation}::FOUNDER }}"
        )
    }
}
