//! Reads `flow NAME<types>(parameters) { .. result }`.

use super::{Declared, Definition, Given, Part, Signature};
use crate::text::bounds;
use crate::text::chain::{Chain, Value};
use crate::text::cursor::{Cursor, Name};
use crate::text::declare::{declared_name, expected};
use crate::text::fragment;
use crate::text::items::{declared, documented, passes_through};
use crate::text::lex::{Delimiter, Lexical};
use crate::text::names::duplicate;
use crate::text::operators::{find, yields};
use crate::text::reader::Reader;
use crate::text::split::{AFFINITY_WORDS, Head, LOCATION_WORDS, Statement, statements};
use crate::{Code, Diagnostic, Span};

/// Names that later operators may need: progress, exactly-once regions, requests with replies, programs of others,
/// change while running.
const KEPT: [&str; 6] = ["epoch", "frontier", "atomic", "portal", "foreign", "upgrade"];

impl Reader {
    /// Declares a flow by its head.
    pub(in crate::text) fn flow_head(&mut self, statement: &Statement) {
        self.no_attributes(statement.attributes(), "a flow");
        let mut cursor = statement.body();
        cursor.advance(1);
        let signature = match signature(&mut cursor) {
            Ok(signature) => signature,
            Err(error) => {
                self.report(error);
                self.give_up(statement);
                return;
            }
        };
        let name = &signature.name;
        let reserved = LOCATION_WORDS.contains(&name.text.as_str())
            || AFFINITY_WORDS.contains(&name.text.as_str())
            || matches!(name.text.as_str(), "tick" | "workload" | "flow" | "self_id" | "output");
        let kept = KEPT.contains(&name.text.as_str());
        if reserved || kept || find(&name.text).is_some() && !yields(&name.text) {
            let what = match (reserved, kept) {
                (true, _) => "a keyword",
                (_, true) => "reserved for a future operator",
                _ => "an operator",
            };
            let error = Diagnostic::new(Code::ReservedName, name.span, format!("`{}` is {what}", name.text));
            self.report(error.label("this name is taken").help("rename the flow"));
        } else if let Some(first) = self.flow_names.get(&name.text) {
            let first = self.flows[*first].name.span;
            self.report(duplicate(&name.text, name.span, first));
        } else {
            self.flow_names.insert(name.text.clone(), self.flows.len());
        }
        self.flows.push(signature);
    }

    /// Reads the body of the flow at `position` of the table. `None` when an error has been reported.
    pub(in crate::text) fn flow_body<'t>(
        &mut self,
        statement: &Statement<'t>,
        signature: &Signature,
    ) -> Option<Definition<'t>> {
        let mut cursor = statement.body();
        cursor.advance(2);
        cursor.advance_to(after_types(&cursor));
        cursor.advance(1);
        let Some(block) = cursor.group(Delimiter::Brace) else {
            self.report(expected("`{` and the flow's statements", &cursor));
            return None;
        };
        if !self.expect_end(&cursor, "nothing after the flow's `}`") {
            return None;
        }
        let inner = block.inner;
        let mut found = Vec::new();
        let mut parts = statements(inner.tokens(), inner.range().start, inner.range().end, &mut |e| found.push(e));
        let result = parts.pop_if(|last| last.body().range().end == inner.range().end && is_result(last));
        if result.is_some() {
            // A result needs no `;`.
            found.retain(|error| Some(error.span.end) != result.map(|result| result.span.end));
        }
        let sound = found.is_empty();
        found.into_iter().for_each(|error| self.report(error));
        // Facts that speak of these are read at each use.
        let parameters = signature.parameters.iter().map(|name| name.text.clone());
        let items = parts.iter().filter(|part| part.head == Head::Item).flat_map(Statement::declared);
        let own: Vec<String> = parameters.chain(items).collect();
        let body: Vec<Option<Part>> = parts.iter().map(|part| self.part(part, &own)).collect();
        let Some(result) = result else {
            let error =
                Diagnostic::new(Code::FlowResult, inner.end(), format!("`{}` has no result", signature.name.text));
            let error = error.label("expected a stream, or several in parentheses, without `;`");
            self.report(error.help("end the flow with the name of a stream: `votes`, or `(votes, rest)`"));
            return None;
        };
        let results = self.results(result.body())?;
        if !sound || body.iter().any(Option::is_none) {
            return None;
        }
        let body: Vec<Part> = body.into_iter().flatten().collect();
        let lets = body.iter().filter_map(|part| match part {
            Part::Let { binding, .. } => Some(&binding.chain),
            Part::Tick { .. } | Part::Item { .. } => None,
        });
        let operators = lets.chain(&results).map(operators).sum();
        let reads = |parameter: &str, constant: &str| inner.source().contains(&format!("{parameter}::{constant}"));
        let counted = signature.rejoining.iter().filter(|name| reads(name, "COUNT") && !reads(name, "SLOTS"));
        let counted = counted.cloned().collect();
        Some(Definition { signature: signature.clone(), body, results, span: block.span, operators, counted })
    }

    /// One statement of a flow; `own` are the words that mean something else at each use.
    fn part<'t>(&mut self, statement: &Statement<'t>, own: &[String]) -> Option<Part<'t>> {
        if let Err(error) = bounds::statement(statement) {
            self.report(error);
            return None;
        }
        match statement.head {
            Head::Let => {
                let attributes = statement.attributes();
                let speaks = attributes.words().any(|word| own.iter().any(|one| one == word));
                let mut binding = self.let_statement(statement.body(), Vec::new())?;
                if !speaks {
                    binding.facts = self.facts(attributes);
                }
                let attributes = if speaks { attributes } else { attributes.emptied() };
                Some(Part::Let { binding, attributes })
            }
            Head::Tick => {
                self.no_attributes(statement.attributes(), "a tick");
                let mut cursor = statement.body();
                cursor.advance(1);
                let parts = self.tick_words(&mut cursor);
                self.checked(parts).map(|(name, at)| Part::Tick { name, at })
            }
            Head::Item => {
                let start = documented(statement.tokens, statement.start);
                let item = fragment::item(statement, start);
                let (item, _) = self.checked(item)?;
                if !passes_through(&item) || matches!(item, syn::Item::Use(_)) {
                    let error = Diagnostic::new(Code::FlowStatement, statement.span, "this is not allowed in a flow");
                    self.report(error.label("expected `const`, `struct`, `enum`, `impl`, `fn` or `type`"));
                    return None;
                }
                let declared = declared(&item).map(|(name, is_value)| Declared { name: name.to_string(), is_value });
                let end = (statement.span.end - statement.tokens.base) as usize;
                let text = statement.tokens.text[start..end].to_string();
                Some(Part::Item { text, declared, span: statement.span })
            }
            _ => {
                let error = Diagnostic::new(Code::FlowStatement, statement.span, "this is not allowed in a flow");
                let error = error.label("expected `let`, `tick` or a Rust item");
                self.report(error.help("declare it at the top level, and pass it to the flow as an argument"));
                None
            }
        }
    }

    /// A chain, or several in parentheses.
    fn results(&mut self, mut cursor: Cursor) -> Option<Vec<Chain>> {
        let Some(group) = cursor.group(Delimiter::Parenthesis) else {
            let chain = self.chain(&mut cursor)?;
            return self.expect_end(&cursor, "`.` or the flow's `}`").then(|| vec![chain]);
        };
        let mut inner = group.inner;
        let mut results = Vec::new();
        while !inner.is_empty() {
            results.push(self.chain(&mut inner)?);
            if !inner.is_empty() && !inner.punct(",") {
                self.report(expected("`,` or `)`", &inner));
                return None;
            }
        }
        if results.is_empty() {
            self.report(expected("the flow's results", &inner));
            return None;
        }
        self.expect_end(&cursor, "the flow's `}`").then_some(results)
    }
}

fn is_result(statement: &Statement) -> bool {
    let tuple = statement.tokens.list[statement.first].kind == Lexical::Open(Delimiter::Parenthesis);
    (statement.head == Head::Chain || tuple) && statement.first == statement.start
}

fn signature(cursor: &mut Cursor) -> Result<Signature, Diagnostic> {
    let name = declared_name(cursor, "flow")?;
    let end = after_types(cursor);
    let mut types = Vec::new();
    if end > cursor.range().start {
        let mut list = cursor.take_to(end);
        list.advance(1);
        while !list.peek_punct(">") {
            let name = listed(&mut list, "the name of a type", &types)?;
            types.push(name);
            if !list.peek_punct(">") && !list.punct(",") {
                return Err(expected("`,` or `>`", &list));
            }
        }
    }
    let Some(group) = cursor.group(Delimiter::Parenthesis) else {
        return Err(expected("the parameters, as in `flow f(x, members) { .. }`", cursor));
    };
    let mut inner = group.inner;
    let (mut parameters, mut rejoining): (Vec<Name>, Vec<String>) = Default::default();
    while !inner.is_empty() {
        let rejoins = has_rejoin(&mut inner)?;
        let parameter = listed(&mut inner, "the name of a parameter", &parameters)?;
        rejoining.extend(rejoins.then(|| parameter.text.clone()));
        parameters.push(parameter);
        if !inner.is_empty() && !inner.punct(",") {
            return Err(expected("`,` or `)`", &inner));
        }
    }
    Ok(Signature { name, types, parameters, rejoining })
}

/// Reads the attribute of a parameter, and returns whether it has one.
fn has_rejoin(cursor: &mut Cursor) -> Result<bool, Diagnostic> {
    let start = cursor.span();
    if !cursor.punct("#") {
        return Ok(false);
    }
    let Some(mut group) = cursor.group(Delimiter::Bracket) else { return Err(expected("`[rejoin]`", cursor)) };
    if group.inner.keyword("rejoin") && group.inner.is_empty() {
        return Ok(true);
    }
    let error = Diagnostic::new(Code::UnknownAttribute, start.to(group.span), "unknown attribute on a parameter");
    Err(error.help("the only one is `#[rejoin]`"))
}

/// The position after `<..>`, if that comes next.
fn after_types(cursor: &Cursor) -> usize {
    let mut inner = *cursor;
    let closed = if inner.punct("<") { inner.closing_angle() } else { None };
    closed.map_or(cursor.range().start, |at| at + 1)
}

/// The next name of a list, which is none of those `before`.
fn listed(list: &mut Cursor, what: &str, before: &[Name]) -> Result<Name, Diagnostic> {
    let name = list.name().ok_or_else(|| expected(what, list))?;
    match before.iter().find(|first| first.text == name.text) {
        Some(first) => Err(duplicate(&name.text, name.span, first.span)),
        None => Ok(name),
    }
}

/// How many operators a chain has, those in its arguments included.
fn operators(chain: &Chain) -> usize {
    let inner = chain.steps.iter().flat_map(|step| &step.values);
    let inner: usize = inner.map(|value| if let Value::Chain(chain) = value { operators(chain) } else { 0 }).sum();
    let given = chain.calls.iter().flat_map(|call| &call.arguments);
    let given: usize = given.map(|given| if let Given::Chain(chain) = given { operators(chain) } else { 0 }).sum();
    chain.steps.len() + inner + given
}

impl Definition<'_> {
    /// Where a note about the flow points.
    pub(super) fn place(&self) -> Span {
        self.signature.name.span
    }
}
