//! Attributes: facts on statements, hints on closures.

use super::cursor::{Cursor, Group, Name};
use super::fragment::{self, Expression, Parameters};
use super::lex::{Delimiter, Lexical};
use super::literal::text;
use super::reader::Reader;
use crate::key_order;
use crate::limits::{CPU_MILLI_MAX, MEMBERS_MAX};
use crate::old_data::handler_part;
use crate::shards::{self, Declaration};
use crate::suggest::closest;
use crate::{Code, Diagnostic, Fact, Span, Wishes};

/// What may stand on a `let` or an output, with how it is written.
const FACTS: [(&str, &str); 19] = [
    ("rate", "#[rate(1.0)]"),
    ("selectivity", "#[selectivity(0.5)]"),
    ("bytes", "#[bytes(64)]"),
    ("in_flight", "#[in_flight(1)]"),
    ("fd", "#[fd((ballot, slot) -> command)]"),
    ("agree", "#[agree(slot -> value)]"),
    ("unique", "#[unique(id)]"),
    ("routed", "#[routed]"),
    ("fixed_address", "#[fixed_address]"),
    ("balanced", "#[balanced]"),
    ("at_least_once", "#[at_least_once]"),
    ("lossy", "#[lossy]"),
    ("piggyback", "#[piggyback]"),
    ("keys", "#[keys(32)]"),
    ("hot_key", "#[hot_key(0.1)]"),
    ("synced", "#[synced]"),
    ("volatile", "#[volatile]"),
    ("accept", "#[accept(S0031)]"),
    (shards::ATTRIBUTE, "#[shards(60, |request| request.key)]"),
];
/// What may stand on a location, with how it is written.
const WISHES: [(&str, &str); 7] = [
    ("machine", "#[machine(\"n2-standard-4\")]"),
    ("region", "#[region(\"us-east1\")]"),
    ("cpu", "#[cpu(2.0)]"),
    ("memory_mib", "#[memory_mib(512)]"),
    ("rejoin", "#[rejoin]"),
    ("slots", "#[slots(7)]"),
    ("durable", "#[durable]` or `#[durable(lazy)]"),
];
/// The attributes that only the helpers of a plan have.
const OF_HELPERS: [(&str, &str); 2] = [("striped", "#[striped]"), ("with_root", "#[with_root]")];
/// What may stand on a closure.
const HINTS: [&str; 6] = ["commutative", "idempotent", "monotone", "cost_ns", "weight", "public_input"];
/// The attribute that tells apart closures with the same text. Only the text of a program in Rust needs it.
const DISTINCT: &str = "distinct";

/// One attribute: `#[name]` or `#[name(arguments)]`.
struct Attribute<'a> {
    name: Name,
    arguments: Option<Group<'a>>,
    span: Span,
}

impl Reader {
    /// The facts that a statement's attributes state. Doc comments are left to the reader of the text.
    pub(super) fn facts(&mut self, tokens: Cursor) -> Vec<Fact> {
        let mut facts: Vec<Fact> = Vec::new();
        for (span, inner) in attributes(tokens) {
            let mut cursor = inner;
            if is_doc(&cursor) {
                continue;
            }
            match self.fact(&mut cursor, span) {
                Ok(Some(fact)) => {
                    if repeats(&facts, &fact) {
                        self.report(wrong(span, "this fact is declared twice").code(Code::RepeatedFact));
                    }
                    facts.push(fact);
                }
                Ok(None) => {}
                Err(error) => self.report(error),
            }
        }
        facts
    }

    /// What a location's attributes wish for its machines.
    pub(super) fn wishes(&mut self, tokens: Cursor) -> Wishes {
        let mut wishes = Wishes::default();
        for (span, inner) in attributes(tokens) {
            let mut cursor = inner;
            if is_doc(&cursor) {
                continue;
            }
            if let Err(error) = self.wish(&mut cursor, span, &mut wishes) {
                self.report(error);
            }
        }
        wishes
    }

    fn wish(&self, cursor: &mut Cursor, span: Span, wishes: &mut Wishes) -> Result<(), Diagnostic> {
        let attribute = attribute(cursor, span)?;
        let stated = match attribute.name.text.as_str() {
            "machine" => wishes.machine.replace(attribute.text()?).is_some(),
            "region" => wishes.region.replace(attribute.text()?).is_some(),
            "cpu" => match self.measure(&attribute)? {
                Some(cores) => wishes.cpu_milli.replace(cpu_milli(cores, span)?).is_some(),
                None => false,
            },
            "memory_mib" => {
                let expression = attribute.expression()?;
                match self.constants.integer(&expression)? {
                    Some(0) => return Err(wrong(expression.quoted.span(), "memory must be greater than 0")),
                    Some(memory) => wishes.memory_mib.replace(memory).is_some(),
                    None => false,
                }
            }
            "rejoin" => std::mem::replace(&mut wishes.rejoin, attribute.bare(true)?),
            "slots" => match self.constants.members(&attribute.expression()?, MEMBERS_MAX)? {
                Some(slots) => wishes.slots.replace(slots).is_some(),
                None => false,
            },
            "durable" => {
                if let Some(Group { mut inner, span }) = attribute.arguments {
                    if !inner.keyword("lazy") || !inner.is_empty() {
                        return Err(attribute.malformed(span));
                    }
                    wishes.lazy = true;
                }
                std::mem::replace(&mut wishes.durable, true)
            }
            "striped" => std::mem::replace(&mut wishes.striped, attribute.bare(true)?),
            "with_root" => std::mem::replace(&mut wishes.with_root, attribute.bare(true)?),
            _ => return Err(unknown(&attribute.name, WISHES.iter().map(|(name, _)| *name), "a location")),
        };
        if stated { Err(wrong(span, "duplicate resource request").code(Code::RepeatedFact)) } else { Ok(()) }
    }

    /// Reports `#[agree]` among the attributes of a Rust item. The others are left to rustc.
    pub(super) fn no_agreement(&mut self, tokens: Cursor) {
        for (span, mut inner) in attributes(tokens) {
            if inner.keyword("agree") {
                let error = wrong(span, "`#[agree]` applies to a stream, not to a type");
                self.report(error.help("put it before the `let` of the stream of decided values"));
            }
        }
    }

    /// Reports attributes on a statement that takes none.
    pub(super) fn no_attributes(&mut self, tokens: Cursor, what: &str) {
        for (span, inner) in attributes(tokens) {
            if !is_doc(&inner) {
                self.report(wrong(span, format!("{what} takes no attributes")));
            }
        }
    }

    fn fact(&mut self, cursor: &mut Cursor, span: Span) -> Result<Option<Fact>, Diagnostic> {
        let attribute = attribute(cursor, span)?;
        let fact = match attribute.name.text.as_str() {
            "rate" => self.measure(&attribute)?.map(Fact::Rate),
            "selectivity" => self.measure(&attribute)?.map(Fact::Selectivity),
            "bytes" => self.constants.integer(&attribute.expression()?)?.map(Fact::Bytes),
            "in_flight" => self.constants.integer(&attribute.expression()?)?.map(Fact::InFlight),
            "keys" => self.constants.integer(&attribute.expression()?)?.map(Fact::Keys),
            "hot_key" => self.measure(&attribute)?.map(Fact::HotKey),
            "fd" => Some(attribute.dependency(|determinant, dependent| Fact::Fd { determinant, dependent })?),
            "agree" => Some(attribute.dependency(|determinant, dependent| Fact::Agree { determinant, dependent })?),
            "unique" => {
                let mut cursor = attribute.arguments()?;
                let fields = fields(&mut cursor).ok_or_else(|| attribute.malformed(cursor.span()))?;
                attribute.finished(&cursor)?;
                Some(Fact::Unique(fields))
            }
            "routed" => Some(attribute.bare(Fact::Routed)?),
            "fixed_address" => Some(attribute.bare(Fact::FixedAddress)?),
            "balanced" => Some(attribute.bare(Fact::Balanced)?),
            "at_least_once" => Some(attribute.bare(Fact::AtLeastOnce)?),
            "lossy" => Some(attribute.bare(Fact::Lossy)?),
            "piggyback" => Some(attribute.bare(Fact::Piggyback)?),
            "synced" => Some(attribute.bare(Fact::Synced)?),
            "volatile" => Some(attribute.bare(Fact::Volatile)?),
            "accept" => Some(Fact::Accept(attribute.loss()?)),
            shards::ATTRIBUTE => self.declare_shards(&attribute).map(|()| None)?,
            _ => return Err(unknown(&attribute.name, FACTS.iter().map(|(name, _)| *name), "a stream")),
        };
        Ok(fact)
    }

    /// Reads `#[shards(count, |request| key)]`. The caller sets its statement.
    fn declare_shards(&mut self, attribute: &Attribute) -> Result<(), Diagnostic> {
        let mut cursor = attribute.arguments()?;
        if cursor.is_empty() || cursor.peek_punct("|") {
            return Err(attribute.malformed(attribute.span));
        }
        let count = self.constants.count(&mut cursor, shards::SHARDS_MAX)?;
        if !cursor.punct(",") || cursor.is_empty() {
            return Err(attribute.malformed(attribute.span));
        }
        let key = self.fragments.closure(&mut cursor, Parameters::Exactly(1))?;
        let mut option = cursor;
        let has_remainder = option.punct(",") && option.word().is_some_and(|word| word.text == shards::REMAINDER);
        attribute.finished(if has_remainder { &option } else { &cursor })?;
        let function = if has_remainder { shards::Function::Remainder } else { shards::Function::Mixed };
        self.shards.extend(count.map(|(_, count)| Declaration {
            count,
            key,
            function,
            span: attribute.span,
            statement: Span::NONE,
        }));
        Ok(())
    }

    fn measure(&self, attribute: &Attribute) -> Result<Option<f64>, Diagnostic> {
        self.constants.number(&attribute.expression()?)
    }
}

impl<'a> Attribute<'a> {
    fn arguments(&self) -> Result<Cursor<'a>, Diagnostic> {
        match self.arguments {
            Some(group) => Ok(group.inner),
            None => Err(self.malformed(self.span)),
        }
    }

    fn expression(&self) -> Result<Expression, Diagnostic> {
        let mut cursor = self.arguments()?;
        if cursor.is_empty() {
            return Err(self.malformed(cursor.end()));
        }
        let expression = fragment::expression(&mut cursor)?;
        self.finished(&cursor)?;
        Ok(expression)
    }

    /// A string that is not empty.
    fn text(&self) -> Result<String, Diagnostic> {
        let mut cursor = self.arguments()?;
        let found = text(&mut cursor).filter(|text| !text.is_empty());
        self.finished(&cursor)?;
        found.ok_or_else(|| self.malformed(cursor.end()))
    }

    /// Reads the code of a predicted loss.
    fn loss(&self) -> Result<Code, Diagnostic> {
        let mut cursor = self.arguments()?;
        let name = cursor.word().ok_or_else(|| self.malformed(self.span))?;
        self.finished(&cursor)?;
        Code::find(&name.text).filter(|code| code.is_loss()).ok_or_else(|| {
            let codes = Code::LOSSES.map(Code::as_str).join(", ");
            wrong(name.span, format!("`{}` cannot be accepted", name.text))
                .help(format!("`#[accept]` takes the code of a predicted loss: one of {codes}"))
        })
    }

    /// Reads `(a, b) -> c`, and passes both sides to `fact`.
    fn dependency(&self, fact: fn(Vec<String>, Vec<String>) -> Fact) -> Result<Fact, Diagnostic> {
        let mut cursor = self.arguments()?;
        let determinant = fields(&mut cursor).ok_or_else(|| self.malformed(cursor.span()))?;
        if !cursor.punct("->") {
            return Err(self.malformed(cursor.span()));
        }
        let dependent = fields(&mut cursor).ok_or_else(|| self.malformed(cursor.span()))?;
        self.finished(&cursor)?;
        let is_trivial = dependent.iter().all(|field| determinant.contains(field));
        let fact = fact(determinant, dependent);
        if is_trivial && fact.is_agreement() {
            let error = wrong(
                self.span,
                "this `#[agree]` checks nothing, because its left side has all fields of its right side",
            );
            return Err(error.help("name the fields on which the members must agree, as in `#[agree(slot -> value)]`"));
        }
        Ok(fact)
    }

    fn bare<T>(&self, stated: T) -> Result<T, Diagnostic> {
        match self.arguments {
            Some(group) => Err(self.malformed(group.span)),
            None => Ok(stated),
        }
    }

    /// Checks that at most a trailing comma remains.
    fn finished(&self, cursor: &Cursor) -> Result<(), Diagnostic> {
        let mut rest = *cursor;
        rest.punct(",");
        if rest.is_empty() { Ok(()) } else { Err(self.malformed(cursor.span())) }
    }

    fn malformed(&self, at: Span) -> Diagnostic {
        let example = FACTS
            .iter()
            .chain(&WISHES)
            .chain(&OF_HELPERS)
            .find(|(name, _)| *name == self.name.text)
            .map_or("", |(_, example)| *example);
        wrong(at, format!("malformed `#[{}]` attribute", self.name.text)).help(format!("write it as `{example}`"))
    }
}

/// The attributes of a statement: where each stands, and what is in its brackets.
fn attributes(mut tokens: Cursor<'_>) -> Vec<(Span, Cursor<'_>)> {
    let mut found = Vec::new();
    while !tokens.is_empty() {
        let start = tokens.span();
        tokens.advance(1);
        match tokens.group(Delimiter::Bracket) {
            Some(group) => found.push((start.to(group.span), group.inner)),
            None => tokens.advance(1),
        }
    }
    found
}

fn attribute<'a>(cursor: &mut Cursor<'a>, span: Span) -> Result<Attribute<'a>, Diagnostic> {
    let Some(name) = cursor.word() else {
        return Err(wrong(span, "expected an attribute name"));
    };
    let arguments = cursor.group(Delimiter::Parenthesis);
    if !cursor.is_empty() {
        return Err(wrong(cursor.span(), format!("unexpected {} in an attribute", cursor.found())));
    }
    Ok(Attribute { name, arguments, span })
}

fn is_doc(cursor: &Cursor) -> bool {
    cursor.peek_word().is_some_and(|word| word.text == "doc")
}

/// A field, or several in parentheses: names, or positions in a tuple.
fn fields(cursor: &mut Cursor) -> Option<Vec<String>> {
    let Some(group) = cursor.group(Delimiter::Parenthesis) else {
        return field(cursor).map(|field| vec![field]);
    };
    let mut list = group.inner;
    let mut names = Vec::new();
    while !list.is_empty() {
        names.push(field(&mut list)?);
        if !list.is_empty() && !list.punct(",") {
            return None;
        }
    }
    (!names.is_empty()).then_some(names)
}

fn field(cursor: &mut Cursor) -> Option<String> {
    if let Some((Lexical::Literal, position)) = cursor.next() {
        let text = position.to_string();
        if !text.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        cursor.advance(1);
        return Some(text);
    }
    cursor.name().map(|name| name.text)
}

/// Cores in thousandths.
fn cpu_milli(cores: f64, span: Span) -> Result<u32, Diagnostic> {
    let milli = cores * 1_000.0;
    let exact = milli.round();
    // What a decimal of three digits misses by is below this.
    if (milli - exact).abs() > 1e-6 || !(1.0..=f64::from(CPU_MILLI_MAX)).contains(&exact) {
        let message = format!("cores must be a multiple of 0.001, between 0.001 and {}", CPU_MILLI_MAX / 1_000);
        return Err(wrong(span, message).help("write it as `#[cpu(2.0)]`"));
    }
    Ok(exact as u32)
}

/// Whether a fact that may be stated once is among `facts`.
pub(super) fn repeats(facts: &[Fact], fact: &Fact) -> bool {
    facts.iter().any(|other| is_single(fact) && same_kind(other, fact))
}

fn is_single(fact: &Fact) -> bool {
    !matches!(fact, Fact::Fd { .. } | Fact::Agree { .. } | Fact::Unique(_) | Fact::Accept(_))
}

fn same_kind(a: &Fact, b: &Fact) -> bool {
    std::mem::discriminant(a) == std::mem::discriminant(b)
}

/// Checks the attributes of a closure; `place` is where a span of theirs stands.
///
/// # Errors
/// When one is unknown.
pub(super) fn closure_attributes(
    attributes: &[syn::Attribute],
    place: impl Fn(proc_macro2::Span) -> Span,
) -> Result<(), Diagnostic> {
    for attribute in attributes {
        use syn::spanned::Spanned;
        let path = attribute.path();
        let text = path.segments.last().map(|segment| segment.ident.to_string()).unwrap_or_default();
        let name = Name { text, span: place(path.span()) };
        if path.is_ident(handler_part::ATTRIBUTE) {
            let error = || {
                wrong(place(attribute.span()), "malformed `#[part]` attribute")
                    .help("only `suki-opt plan` writes it: plan the program again")
            };
            handler_part::HandlerPart::parse(attribute).ok_or_else(error)?;
            continue;
        }
        if path.segments.len() != 1 || !HINTS.iter().chain(&[DISTINCT, key_order::ATTRIBUTE]).any(|it| *it == name.text)
        {
            return Err(unknown(&name, HINTS, "a closure"));
        }
        let has_number = ["cost_ns", "weight", DISTINCT].contains(&&*name.text);
        let well_written = match &attribute.meta {
            syn::Meta::Path(_) => !has_number,
            syn::Meta::List(list) => {
                has_number && list.parse_args::<syn::LitInt>().is_ok_and(|ns| ns.base10_parse::<u64>().is_ok())
            }
            syn::Meta::NameValue(_) => false,
        };
        if !well_written {
            let usage = format!("#[{}{}]", name.text, if has_number { "(50)" } else { "" });
            let error = wrong(place(attribute.span()), format!("malformed `#[{}]` attribute", name.text));
            return Err(error.help(format!("write it as `{usage}`")));
        }
    }
    Ok(())
}

fn unknown<'a>(name: &Name, known: impl IntoIterator<Item = &'a str> + Clone, place: &str) -> Diagnostic {
    let error = wrong(name.span, format!("unknown attribute `{}` on {place}", name.text)).code(Code::UnknownAttribute);
    let list = known.clone().into_iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    match closest(&name.text, known) {
        Some(similar) => error.help(format!("did you mean `{similar}`?")),
        None => error.help(format!("expected one of {list}")),
    }
}

fn wrong(span: Span, message: impl Into<String>) -> Diagnostic {
    Diagnostic::new(Code::WrongAttribute, span, message)
}
