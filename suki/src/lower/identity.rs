//! The identity of closures.
//!
//! The optimizer and the plan file identify a closure by its text, but equal text may denote different functions. Captured values are
//! therefore written into the text. What else determines the function is its [`Identity`], and closures with equal text but different
//! identities get the attribute `#[distinct(N)]`. A name that cannot be resolved makes the identity unique.

use super::closure::Naming;
use super::instances::LIBRARY;
use crate::text::{Taken, What, Written};
use std::collections::BTreeMap;
use std::fmt::Write;
use suki_ir::Closure;
use suki_names::{Code, Edits, Event, Name, Namespace, Role, walk};

/// Names that no module declares anew.
const PRELUDE: [&str; 22] = [
    "Some", "None", "Ok", "Err", "self_id", "bool", "char", "str", "f32", "f64", "u8", "u16", "u32", "u64", "u128",
    "usize", "i8", "i16", "i32", "i64", "i128", "isize",
];

/// Everything besides its text that determines a closure. It is none if the closure is not known to equal any other.
pub(crate) type Identity = Option<String>;

/// The identities of the closures so far, by their text and the type of their input.
#[derive(Default)]
pub(super) struct Identities(BTreeMap<(String, &'static str), Vec<Identity>>);

impl Identities {
    /// Returns the closure with a text that no closure of another identity has. The first identity keeps the plain text.
    pub(super) fn distinguish(&mut self, closure: Closure, takes: &'static str, identity: Identity) -> Closure {
        // Plans may state other costs.
        let known = self.0.entry((closure.with_cost_ns(None).text().to_string(), takes)).or_default();
        let position = known.iter().position(|other| other.is_some() && *other == identity).unwrap_or_else(|| {
            known.push(identity);
            known.len() - 1
        });
        if position == 0 { closure } else { closure.with_distinction(Some(position + 1)) }
    }
}

/// The closures whose text is changed after [`Identities`] has distinguished them.
pub(super) struct Respellings {
    /// The earlier texts, by the text that they have become.
    origins: BTreeMap<String, Vec<String>>,
    /// The highest number that [`Identities`] has assigned.
    highest: usize,
}

impl Respellings {
    pub(super) fn new(identities: &Identities) -> Self {
        Self { origins: BTreeMap::new(), highest: identities.0.values().map(Vec::len).max().unwrap_or(1) }
    }

    /// Returns the `new` form of the closure `old`, with a text that no closure of another earlier text has.
    pub(super) fn keep_distinct(&mut self, old: &Closure, new: Closure) -> Closure {
        let plain = |closure: &Closure| closure.with_cost_ns(None).text().to_string();
        let known = self.origins.entry(plain(&new.with_distinction(None))).or_default();
        let origin = plain(&old.with_distinction(None));
        let position = known.iter().position(|it| *it == origin).unwrap_or_else(|| {
            known.push(origin);
            known.len() - 1
        });
        if position == 0 {
            return new;
        }
        // Each earlier text has its own range of numbers.
        let own = (2..=self.highest).find(|number| old.with_distinction(Some(*number)) == *old).unwrap_or(1);
        new.with_distinction(Some(position * self.highest + own))
    }
}

/// Returns the source `text` of a closure with its captured values and types, and its identity.
///
/// `qualified` has the paths of the names that mean something else in another module.
pub(super) fn resolve(
    text: &str,
    written: &Written,
    qualified: &BTreeMap<&'static str, String>,
    naming: &mut Naming,
) -> (String, Identity) {
    let Ok(tree) = syn::parse_str(text) else { return (text.to_string(), None) };
    let (edits, identity) = (Edits::default(), String::new());
    let mut resolver = Resolver { written, qualified, naming, edits, identity, uses_scope: false, is_unique: false };
    walk(Code::Expression(&tree), &mut |event, _| resolver.event(event));
    let Resolver { edits, mut identity, uses_scope, is_unique, .. } = resolver;
    // Protocols call one thing by one name.
    let is_library = written.module.starts_with(LIBRARY);
    if uses_scope && is_library {
        identity.push_str(LIBRARY);
    } else if uses_scope {
        let block = written.taken.iter().find(|taken| matches!(taken.what, What::Block(_)));
        let _ = write!(identity, "{} {:?}", written.owner, block.map(|taken| &taken.what));
    }
    (edits.apply(text), (is_library || !is_unique).then_some(identity))
}

struct Resolver<'a> {
    written: &'a Written,
    qualified: &'a BTreeMap<&'static str, String>,
    naming: &'a mut Naming,
    edits: Edits,
    /// The captured values with their types, which the text may lack.
    identity: String,
    /// Whether the meaning depends on the items and traits that are in scope.
    uses_scope: bool,
    /// Whether the closure may capture a value that is not known.
    is_unique: bool,
}

impl Resolver<'_> {
    fn event(&mut self, event: Event) {
        match event {
            Event::Name(name @ Name { binding: None, .. }) => self.free(name),
            Event::Name(_) | Event::Argument(_) => {}
            // The optimizer assumes that no trait hides `clone`.
            Event::Member(method) => self.uses_scope |= method != "clone",
            Event::Glob => self.uses_scope = true,
            Event::UnknownMacro(path) => {
                self.is_unique = true;
                self.naming.imported.extend(path.segments.first().map(|root| root.ident.to_string()));
            }
        }
    }

    fn free(&mut self, name: Name) {
        let word = name.ident.to_string();
        let may_be_value = name.namespace == Namespace::Value || matches!(name.role, Role::GenericArgument(_));
        let is_meant = |taken: &&Taken| taken.name == word && may_be_value != matches!(taken.what, What::Type(_));
        let all = &self.written.taken;
        self.is_unique |= all.iter().filter(is_meant).any(|taken| taken.what == What::Unresolved);
        let of_type = || all.iter().find(|taken| taken.name == word && matches!(taken.what, What::Type(_)));
        let taken = all.iter().find(is_meant).or_else(of_type);
        let is_plain = !matches!(name.role, Role::Prefix { .. } | Role::Import | Role::Trait);
        let _ = write!(self.identity, "{:?};", taken.map(|taken| &taken.what));
        let replacement = match taken.map(|taken| (taken, &taken.what)) {
            // The texts of key closures are stored with the state. Releases have left these names in them.
            Some((_, What::Value(..))) if name.namespace == Namespace::Type => {
                self.naming.imported.extend((!name.is_in_macro).then_some(word));
                None
            }
            Some((_, What::Type(_))) if name.is_in_macro => {
                self.uses_scope |= !is_plain;
                None
            }
            Some((_, What::Value(_, value))) if value.starts_with('-') => Some(format!("({value})")),
            Some((_, What::Value(_, value))) => Some(value.clone()),
            Some((taken, What::Constant(_, value))) => self.naming.is_other(taken).then(|| value.clone()),
            Some((_, What::Type(path))) => {
                self.uses_scope |= !is_plain;
                let ty = self.naming.types.text(path);
                let is_word = |ty: &str| ty.chars().all(|letter| letter.is_alphanumeric() || letter == '_');
                let is_type = name.namespace == Namespace::Type && is_plain;
                ty.map(|ty| if is_type || is_word(&ty) { ty } else { format!("<{ty}>") })
            }
            Some((taken, What::Opaque)) => {
                self.uses_scope = true;
                self.naming.opaque(taken.name, self.written.module, name.is_in_macro)
            }
            Some((_, What::Unresolved | What::Block(_) | What::Arguments(_))) | None => {
                self.uses_scope |= !(is_plain && PRELUDE.contains(&word.as_str()));
                self.qualified.get(word.as_str()).cloned()
            }
        };
        // The optimizer does not read format strings.
        if let Some(text) = replacement.filter(|_| !matches!(name.role, Role::Format { .. })) {
            self.edits.substitute(name, &text);
        }
    }
}
