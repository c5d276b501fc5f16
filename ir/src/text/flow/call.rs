//! Reads uses of flows: `f(x, leader, 3)` and `x.f::<u64>(leader, 3)`.

use super::{Call, Given};
use crate::suggest::closest;
use crate::text::cursor::{Cursor, Name};
use crate::text::declare::expected;
use crate::text::fragment;
use crate::text::lex::{Delimiter, Lexical, is_name};
use crate::text::reader::Reader;
use crate::{Code, Diagnostic, ElementType, LibraryModule};

impl Reader {
    /// Reads a use of the flow `name` behind that name; `at` operators of the chain stand before it. `None` when an
    /// error has been reported.
    pub(in crate::text) fn call(&mut self, name: Name, at: usize, method: bool, cursor: &mut Cursor) -> Option<Call> {
        let types = match self.turbofish(cursor)? {
            Some(list) => self.type_list(list)?,
            None => Vec::new(),
        };
        let Some(group) = cursor.group(Delimiter::Parenthesis) else {
            self.report(expected(&format!("`(` after `{}`", name.text), cursor));
            return None;
        };
        let Some(flow) = self.flow_names.get(&name.text).copied() else {
            // A flow whose head is broken has been reported.
            let reported = self.names.get(&name.text).is_some_and(|entity| entity.is_broken());
            if !reported && !self.is_missing_files {
                self.report(self.unknown_flow(&name));
            }
            return None;
        };
        let mut inner = group.inner;
        let mut arguments = Vec::new();
        while !inner.is_empty() {
            arguments.push(self.given(&mut inner)?);
            if !inner.is_empty() && !inner.punct(",") {
                self.report(expected("`,` or `)`", &inner));
                return None;
            }
        }
        let call =
            Call { flow, at, has_receiver: method, types, arguments, span: name.span.to(group.span), statement: None };
        let signature = &self.flows[flow];
        let found = call.arguments.len() + usize::from(method);
        if found != signature.parameters.len() {
            let due = count(signature.parameters.len(), "argument");
            let gets = found.to_string();
            self.report(self.wrong_number(&call, &name, &due, &gets));
            return None;
        }
        if call.types.len() != signature.types.len() {
            let due = format!("{} in `::<..>`", count(signature.types.len(), "type"));
            self.report(self.wrong_number(&call, &name, &due, &call.types.len().to_string()));
            return None;
        }
        Some(call)
    }

    /// The types in `::<..>`. `None` when an error has been reported.
    pub(in crate::text) fn type_list(&mut self, mut list: Cursor) -> Option<Vec<ElementType>> {
        let mut types = Vec::new();
        while !list.is_empty() {
            types.push(self.type_until(&mut list, ",")?);
            list.punct(",");
        }
        Some(types)
    }

    /// One argument: a name, a chain, or a constant.
    fn given(&mut self, cursor: &mut Cursor) -> Option<Given> {
        let named = cursor.peek_str().is_some_and(is_name);
        let mut after = *cursor;
        after.advance(1);
        let typed = after.peek_punct("::<") && cursor.peek_str().is_some_and(|name| self.flow_names.contains_key(name));
        match after.next() {
            _ if typed => self.chain(cursor).map(Given::Chain),
            None | Some((Lexical::Punct, ",")) if named => cursor.name().map(Given::Name),
            Some((Lexical::Punct, ".") | (Lexical::Open(Delimiter::Parenthesis), _)) if named => {
                self.chain(cursor).map(Given::Chain)
            }
            _ => {
                let constant = fragment::expression(cursor);
                self.checked(constant).map(Given::Constant)
            }
        }
    }

    fn unknown_flow(&self, name: &Name) -> Diagnostic {
        let error = Diagnostic::new(Code::UnknownFlow, name.span, format!("unknown flow `{}`", name.text));
        if let Some(unused) = LibraryModule::use_of(&name.text) {
            return error.help(unused);
        }
        match closest(&name.text, self.flow_names.keys().map(String::as_str)) {
            Some(similar) => error.help(format!("did you mean `{similar}`?")),
            None => error.label("expected a stream, a location or a flow"),
        }
    }

    fn wrong_number(&self, call: &Call, name: &Name, due: &str, found: &str) -> Diagnostic {
        let signature = &self.flows[call.flow];
        let list = |names: &[Name]| names.iter().map(|name| name.text.as_str()).collect::<Vec<_>>().join(", ");
        let types = match list(&signature.types) {
            types if types.is_empty() => types,
            types => format!("::<{types}>"),
        };
        let message = format!("`{}` takes {due}, but is given {found}", name.text);
        Diagnostic::new(Code::FlowArguments, call.span, message)
            .label(format!("expected {due}"))
            .note(signature.name.span, "declared here")
            .help(format!("write it as `{}{types}({})`", name.text, list(&signature.parameters)))
    }
}

fn count(count: usize, what: &str) -> String {
    match count {
        0 => format!("no {what}"),
        1 => format!("1 {what}"),
        _ => format!("{count} {what}s"),
    }
}
