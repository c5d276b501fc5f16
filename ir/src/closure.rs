//! Quoted Rust: closures and types, kept as canonical token text.

use crate::limits::CLOSURES_PARSED_MAX;
use crate::{OperatorId, Span};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cell::RefCell;
use std::collections::HashMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

/// The comment around the number of an operator, in [`Quoted::with_origin`].
const ORIGIN_START: &str = " /* ";
const ORIGIN_END: &str = " */";

thread_local! {
    /// The closures that this thread has parsed, by their text: syntax trees cannot be sent to other threads.
    static PARSED: RefCell<HashMap<Box<str>, Option<Rc<syn::ExprClosure>>>> = RefCell::default();
}

/// A Rust fragment as canonical token text: one line, one spacing for one token sequence.
///
/// Two fragments are equal when their tokens are; the span does not count.
#[derive(Clone, Debug)]
pub struct Quoted {
    text: String,
    span: Span,
}

/// A quoted Rust closure such as `|vote| vote.id`, attributes included.
pub type Closure = Quoted;
/// A quoted Rust type such as `(MemberId<proposers>, Request)`.
pub type ElementType = Quoted;
/// A quoted constant expression such as `2 * F + 1`.
pub type Constant = Quoted;

impl Quoted {
    /// A fragment from text that is already canonical (made by [`crate::text::tokens`]).
    pub fn from_canonical(text: impl Into<String>, span: Span) -> Self {
        Self { text: text.into(), span }
    }

    /// The same fragment at another place.
    pub(crate) fn at(self, span: Span) -> Self {
        Self { span, ..self }
    }

    /// The canonical text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Where it stands.
    pub fn span(&self) -> Span {
        self.span
    }

    /// The closure's syntax tree; none when the fragment is no closure. Each text is parsed once by a thread.
    ///
    /// ```
    /// let quoted = |text| suki_ir::Closure::from_canonical(text, suki_ir::Span::NONE);
    /// assert_eq!(quoted("|x, y| x").parsed().unwrap().inputs.len(), 2);
    /// assert!(quoted("x + 1").parsed().is_none());
    /// ```
    pub fn parsed(&self) -> Option<Rc<syn::ExprClosure>> {
        PARSED.with_borrow_mut(|known| {
            if let Some(closure) = known.get(self.text.as_str()) {
                return closure.clone();
            }
            if known.len() >= CLOSURES_PARSED_MAX {
                known.clear();
            }
            // `ExprClosure` parses without attributes, `Expr` with them.
            let closure = match syn::parse_str(&self.text) {
                Ok(syn::Expr::Closure(closure)) => Some(Rc::new(closure)),
                _ => None,
            };
            known.insert(self.text.as_str().into(), closure.clone());
            closure
        })
    }

    /// A copy of the closure's syntax tree, to change it; [`parsed`](Self::parsed) lends it.
    ///
    /// # Panics
    /// When the fragment is no closure; the parser admits nothing else where a closure is due.
    pub fn closure(&self) -> syn::ExprClosure {
        match self.parsed() {
            Some(closure) => (*closure).clone(),
            None => panic!("the parser admits only closures here: {}", self.text),
        }
    }

    /// Whether the closure carries `#[name]`. Those without attributes, nearly all, are not parsed for that.
    pub fn has_attribute(&self, name: &str) -> bool {
        let has = |closure: &syn::ExprClosure| closure.attrs.iter().any(|attribute| attribute.path().is_ident(name));
        self.text.starts_with('#') && self.parsed().is_some_and(|closure| has(&closure))
    }

    /// Nanoseconds that one call takes, when the author says so: `#[cost_ns(50)] |x| ..`.
    ///
    /// ```
    /// let closure = |text| suki_ir::Closure::from_canonical(text, suki_ir::Span::NONE);
    /// assert_eq!(closure("#[cost_ns(50)] |x| slow(x)").cost_ns(), Some(50));
    /// assert_eq!(closure("|x| x").cost_ns(), None);
    /// ```
    pub fn cost_ns(&self) -> Option<u64> {
        self.stated_number("cost_ns")
    }

    /// Returns how often the closure of a `drive` clause is chosen, relative to the others: its `#[weight(9)]`, or else 1.
    pub fn weight(&self) -> u64 {
        self.stated_number("weight").unwrap_or(1)
    }

    fn stated_number(&self, name: &str) -> Option<u64> {
        // Few closures have attributes: the others are not parsed for that.
        if !self.text.contains(name) {
            return None;
        }
        let closure = self.parsed()?;
        let stated = closure.attrs.iter().find(|attribute| attribute.path().is_ident(name))?;
        stated.parse_args::<syn::LitInt>().ok()?.base10_parse().ok()
    }

    /// The same closure, of which the author says that one call takes so many nanoseconds; none: says nothing of that.
    ///
    /// ```
    /// let closure = |text| suki_ir::Closure::from_canonical(text, suki_ir::Span::NONE);
    /// assert_eq!(closure("|x| slow(x)").with_cost_ns(Some(70)), closure("#[cost_ns(70)] |x| slow(x)"));
    /// assert_eq!(closure("#[cost_ns(50)] |x| slow(x)").with_cost_ns(None), closure("|x| slow(x)"));
    /// ```
    pub fn with_cost_ns(&self, cost_ns: Option<u64>) -> Self {
        const BEGIN: &str = "#[cost_ns(";
        const END: &str = ")] ";
        let mut text = cost_ns.map(|ns| format!("{BEGIN}{ns}{END}")).unwrap_or_default();
        // Attributes come first, so what is found is one.
        let stated = self.cost_ns().and_then(|_| self.text.split_once(BEGIN));
        match stated.and_then(|(before, rest)| Some((before, rest.split_once(END)?.1))) {
            Some((before, after)) => text.extend([before, after]),
            None => text.push_str(&self.text),
        }
        Self { text, span: self.span }
    }

    /// Returns the closure with the attribute `#[distinct(number)]`, or without that attribute.
    ///
    /// The attribute tells apart closures of a program in Rust that have the same text but may be different functions. It says nothing
    /// about what a closure computes, so the fingerprints of its state ignore it.
    ///
    /// ```
    /// let closure = |text| suki_ir::Closure::from_canonical(text, suki_ir::Span::NONE);
    /// assert_eq!(closure("|x| f(x)").with_distinction(Some(2)), closure("#[distinct(2)] |x| f(x)"));
    /// assert_eq!(closure("#[monotone] #[distinct(2)] |x| f(x)").with_distinction(None), closure("#[monotone] |x| f(x)"));
    /// ```
    pub fn with_distinction(&self, number: Option<usize>) -> Self {
        const BEGIN: &str = "#[distinct(";
        const END: &str = ")] ";
        let (attributes, closure) = self.text.split_at(self.text.find('|').unwrap_or(0));
        let stated = attributes.split_once(BEGIN).and_then(|(before, rest)| Some((before, rest.split_once(END)?.1)));
        let (before, after) = stated.unwrap_or((attributes, ""));
        let mark = number.map(|number| format!("{BEGIN}{number}{END}")).unwrap_or_default();
        Self { text: format!("{mark}{before}{after}{closure}"), span: self.span }
    }

    /// Marks the closure as that of the operator `origin`, so that it equals no closure of another operator.
    ///
    /// Rust infers types from the context, so equal text may denote different functions. The mark is a comment: it changes
    /// the identity of the closure and not its syntax tree. Marks occur in terms and certificates, never in programs.
    ///
    /// ```
    /// let closure = suki_ir::Closure::from_canonical("|x| x.into()", suki_ir::Span::NONE);
    /// let marked = closure.with_origin(suki_ir::OperatorId(7));
    /// assert!(marked != closure && marked.parsed() == closure.parsed());
    /// assert_eq!(marked.without_origin(), Some((closure, suki_ir::OperatorId(7))));
    /// ```
    pub fn with_origin(&self, origin: OperatorId) -> Self {
        Self { text: format!("{}{ORIGIN_START}{}{ORIGIN_END}", self.text, origin.0), span: self.span }
    }

    /// Splits off the mark of [`with_origin`](Self::with_origin), if there is one.
    pub fn without_origin(&self) -> Option<(Self, OperatorId)> {
        let (text, origin) = self.text.strip_suffix(ORIGIN_END)?.rsplit_once(ORIGIN_START)?;
        Some((Self::from_canonical(text, self.span), OperatorId(origin.parse().ok()?)))
    }

    /// The type's syntax tree.
    ///
    /// # Panics
    /// When the fragment is no type; the parser admits nothing else where a type is due.
    pub fn ty(&self) -> syn::Type {
        syn::parse_str(&self.text).expect("the parser admits only types here")
    }
}

impl PartialEq for Quoted {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}
impl Eq for Quoted {}
impl Hash for Quoted {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
    }
}
impl PartialOrd for Quoted {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Quoted {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.text.cmp(&other.text)
    }
}
impl fmt::Display for Quoted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Serialize for Quoted {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.text)
    }
}
impl<'de> Deserialize<'de> for Quoted {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Quoted { text: String::deserialize(deserializer)?, span: Span::NONE })
    }
}
