//! Method chains: `requests.map(|x| ..).send(leader)`, read without recursion along the chain.

use super::connectors::admitted;
use super::cursor::{Cursor, Name};
use super::declare::expected;
use super::flow::{Call, Given};
use super::fragment::{self, Expression, Parameters};
use super::lex::Delimiter;
use super::literal::{duration_ms, text};
use super::operators::{
    Argument, IN_ORDER, INTERLEAVE, ORDER_KEY, ORDERED_BY, READ_BEATS, READ_FROM, READ_PIECE, RELEASE, ROUND_ROBIN,
    Spec, find, meant, yields,
};
use super::reader::Reader;
use crate::limits::CHAIN_OPERATORS_MAX;
use crate::{Closure, Code, Diagnostic, ElementType, Span};

/// A chain as written: names are not resolved.
#[derive(Clone)]
pub(super) struct Chain {
    /// A stream, location or tick; of no meaning when the chain begins with the use of a flow.
    pub(super) start: Name,
    pub(super) steps: Vec<Step>,
    /// Uses of flows, each with its place among the steps.
    pub(super) calls: Vec<Call>,
}

impl Chain {
    /// Whether it begins with `f(..)`.
    pub(super) fn starts_with_call(&self) -> bool {
        self.calls.first().is_some_and(|call| !call.has_receiver)
    }

    /// Assigns all operators and calls, also those in arguments, to a statement.
    pub(super) fn assign(&mut self, statement: usize) {
        for step in &mut self.steps {
            step.statement = Some(statement);
            for value in &mut step.values {
                if let Value::Chain(inner) = value {
                    inner.assign(statement);
                }
            }
        }
        for call in &mut self.calls {
            call.statement = Some(statement);
            for argument in &mut call.arguments {
                if let Given::Chain(inner) = argument {
                    inner.assign(statement);
                }
            }
        }
    }
}

/// One operator of a chain.
#[derive(Clone)]
pub(super) struct Step {
    pub(super) spec: &'static Spec,
    pub(super) values: Vec<Value>,
    /// The operator's name.
    pub(super) name_span: Span,
    /// From the operator's name to the closing parenthesis.
    pub(super) span: Span,
    /// The position of its statement in [`Reader::statements`], once flows are expanded.
    pub(super) statement: Option<usize>,
}

/// One argument as written.
#[derive(Clone)]
pub(super) enum Value {
    Type(ElementType),
    Chain(Chain),
    Closure(Closure),
    Location(Name),
    Tick(Name),
    Text(String),
    Duration(u64),
    Count(Box<Expression>),
    /// In a flow, a parameter that stands for what the operator needs here.
    Parameter(Name, Argument),
    /// An argument whose error has been reported.
    Broken,
}

impl Reader {
    /// Reads a chain from the front of `cursor`. `None` when an error has been reported.
    pub(super) fn chain(&mut self, cursor: &mut Cursor) -> Option<Chain> {
        let Some(start) = cursor.name() else {
            self.report(expected("the name of a stream or location", cursor));
            return None;
        };
        // Most statements are of one operator.
        let mut chain = Chain { start, steps: Vec::with_capacity(1), calls: Vec::new() };
        let typed = cursor.peek_punct("::<") && self.flow_names.contains_key(&chain.start.text);
        if typed || cursor.peek_group(Delimiter::Parenthesis) {
            let call = self.call(chain.start.clone(), 0, false, cursor)?;
            chain.calls.push(call);
        }
        let mut sound = true;
        let mut operators = 0usize;
        while cursor.punct(".") {
            let Some(name) = cursor.word() else {
                self.report(expected("an operator after `.`", cursor));
                return None;
            };
            operators += usize::from(name.text != "until");
            let spec = find(&name.text);
            if (spec.is_none() || yields(&name.text)) && self.flow_names.contains_key(&name.text) {
                let call = self.call(name, chain.steps.len(), true, cursor)?;
                chain.calls.push(call);
                continue;
            }
            let step = self.step(spec, name, cursor)?;
            sound &= step.is_some();
            if let Some(step) = step {
                write_out(step, &mut chain.steps);
            }
            if operators > CHAIN_OPERATORS_MAX {
                let message = format!("the chain has more than {CHAIN_OPERATORS_MAX} operators");
                self.report(Diagnostic::new(Code::Limit, chain.start.span, message).help("split it with `let`"));
                return None;
            }
        }
        sound.then_some(chain)
    }

    /// Reads an operator after its name. The outer `None` means that the chain cannot be read on.
    fn step(&mut self, spec: Option<&'static Spec>, name: Name, cursor: &mut Cursor) -> Option<Option<Step>> {
        let turbofish = self.turbofish(cursor)?;
        let Some(group) = cursor.group(Delimiter::Parenthesis) else {
            self.report(expected(&format!("`(` after `{}`", name.text), cursor));
            return None;
        };
        let Some(spec) = spec else {
            let error = Diagnostic::new(Code::UnknownOperator, name.span, format!("unknown operator `{}`", name.text));
            // Who is meant may be in a file that is missing.
            let flows = self.flow_names.keys().filter(|_| !self.is_missing_files);
            match meant(&name.text, flows.map(String::as_str)) {
                Some(mend) => self.report(error.help(mend)),
                None if self.is_missing_files => {}
                None => self.report(error),
            }
            return Some(None);
        };
        let span = name.span.to(group.span);
        let values = self.arguments(spec, turbofish, group.inner);
        Some(values.map(|values| Step { spec, values, name_span: name.span, span, statement: None }))
    }

    /// `::<T>`, when it is there.
    pub(super) fn turbofish<'a>(&mut self, cursor: &mut Cursor<'a>) -> Option<Option<Cursor<'a>>> {
        if !cursor.punct("::") {
            return Some(None);
        }
        let at = cursor.span();
        if cursor.punct("<")
            && let Some(position) = cursor.closing_angle()
        {
            let inner = cursor.take_to(position);
            cursor.advance(1);
            return Some(Some(inner));
        }
        self.report(Diagnostic::new(Code::Syntax, at, "expected a type in `::<..>`"));
        None
    }

    /// Reads an operator's arguments. `None` when an error has been reported.
    fn arguments(&mut self, spec: &'static Spec, turbofish: Option<Cursor>, mut cursor: Cursor) -> Option<Vec<Value>> {
        let mut values = Vec::with_capacity(spec.arguments.len());
        let mut expected = spec.arguments;
        match (expected.first(), turbofish) {
            (Some(Argument::Type), Some(list)) if matches!(expected.get(1), Some(Argument::Type)) => {
                let span = list.rest_span();
                values.extend(self.type_list(list)?.into_iter().map(Value::Type));
                if values.len() != 2 {
                    self.report(misused(spec, span, "expected two types in `::<..>`"));
                    return None;
                }
                expected = &expected[2..];
            }
            (Some(Argument::Type), Some(ty)) => {
                let ty = self.fragments.element_type(&ty);
                values.push(self.checked(ty).map(Value::Type)?);
                expected = &expected[1..];
            }
            (Some(Argument::Type), None) => {
                let error = misused(spec, cursor.span(), "missing type in `::<..>`");
                self.report(error.code(Code::MissingArgument));
                return None;
            }
            (_, Some(ty)) => {
                self.report(misused(spec, ty.rest_span(), "unexpected type argument"));
                return None;
            }
            (_, None) => {}
        }
        for (at, argument) in expected.iter().enumerate() {
            if cursor.is_empty() {
                if at + spec.optional >= expected.len() {
                    break;
                }
                let error = misused(spec, cursor.span(), format!("{} is missing", argument.noun()));
                self.report(error.code(Code::MissingArgument));
                return None;
            }
            values.push(self.argument(spec, *argument, &mut cursor)?);
            if !cursor.is_empty() && !cursor.punct(",") {
                let message = format!("expected `,` or `)`, found {}", cursor.found());
                self.report(misused(spec, cursor.span(), message));
                return None;
            }
        }
        if !cursor.is_empty() {
            self.report(misused(spec, cursor.rest_span(), "too many arguments").code(Code::TooManyArguments));
            return None;
        }
        let sound = !values.iter().any(|value| matches!(value, Value::Broken));
        sound.then_some(values)
    }

    /// Reads one argument. `None` when the arguments after it cannot be found.
    fn argument(&mut self, spec: &'static Spec, argument: Argument, cursor: &mut Cursor) -> Option<Value> {
        if let Some(parameter) = self.flow_parameter(argument, cursor) {
            return Some(Value::Parameter(parameter, argument));
        }
        match argument {
            Argument::Chain => self.chain(cursor).map(Value::Chain),
            Argument::Closure(parameters) => self.closure_argument(spec, parameters, cursor),
            Argument::Key => self.closure_argument(spec, Parameters::Exactly(1), cursor),
            Argument::Location => self.name_argument(spec, argument, cursor).map(Value::Location),
            Argument::Tick => self.name_argument(spec, argument, cursor).map(Value::Tick),
            Argument::Text => {
                let span = cursor.span();
                match text(cursor) {
                    Some(text) if !text.is_empty() => Some(Value::Text(text)),
                    Some(_) => {
                        self.report(misused(spec, span, "the name is empty"));
                        Some(Value::Broken)
                    }
                    None => self.expected(spec, argument, cursor),
                }
            }
            Argument::Duration => match duration_ms(cursor) {
                Ok(duration) => Some(Value::Duration(duration)),
                Err(error) => {
                    self.report(error);
                    None
                }
            },
            Argument::Count => {
                let count = fragment::expression(cursor);
                self.checked(count).map(|count| Value::Count(Box::new(count)))
            }
            Argument::Connector => {
                let connector = fragment::connector(cursor, admitted(spec.name));
                self.checked(connector.map_err(|error| match error.help {
                    None if is_about_arguments(error.code) => error.help(format!("write it as `{}`", spec.usage)),
                    _ => error,
                }))
                .map(Value::Closure)
            }
            // Read before the parenthesis.
            Argument::Type => None,
        }
    }

    /// The parameter of the flow being read that stands alone where a closure, name or duration is due.
    fn flow_parameter(&self, argument: Argument, cursor: &mut Cursor) -> Option<Name> {
        let written = matches!(argument, Argument::Closure(_) | Argument::Key | Argument::Text | Argument::Duration);
        if !written || !self.flow_parameters.iter().any(|name| cursor.peek_str() == Some(&name.text)) {
            return None;
        }
        let mut after = *cursor;
        let name = after.name()?;
        let alone = after.is_empty() || after.peek_punct(",");
        *cursor = if alone { after } else { *cursor };
        alone.then_some(name)
    }

    fn closure_argument(&mut self, spec: &Spec, parameters: Parameters, cursor: &mut Cursor) -> Option<Value> {
        match self.fragments.closure(cursor, parameters) {
            Ok(closure) => Some(Value::Closure(closure)),
            Err(error) if error.help.is_none() && is_about_arguments(error.code) => {
                self.report(error.help(format!("write it as `{}`", spec.usage)));
                None
            }
            Err(error) => {
                self.report(error);
                None
            }
        }
    }

    fn name_argument(&mut self, spec: &'static Spec, argument: Argument, cursor: &mut Cursor) -> Option<Name> {
        let name = cursor.name();
        if name.is_none() {
            self.expected::<()>(spec, argument, cursor);
        }
        name
    }

    fn expected<T>(&mut self, spec: &'static Spec, argument: Argument, cursor: &Cursor) -> Option<T> {
        let message = format!("expected {}, found {}", argument.noun(), cursor.found());
        self.report(misused(spec, cursor.span(), message));
        None
    }
}

/// Whether it helps to see how the operator is written.
fn is_about_arguments(code: Code) -> bool {
    matches!(code, Code::WrongArguments | Code::ClosureParameters | Code::ExpectedClosure)
}

/// Adds an operator, or those that it is written for.
fn write_out(step: Step, steps: &mut Vec<Step>) {
    let specs = match step.spec.name {
        ROUND_ROBIN => ["deal", "demux"].into_iter().filter_map(find).collect(),
        IN_ORDER => ["key_by", "entries", "arrival_order"].into_iter().filter_map(find).chain([&RELEASE]).collect(),
        READ_FROM => vec![&READ_BEATS, &READ_PIECE],
        ORDERED_BY => return steps.extend(ordered_by(&step, step.values.clone())),
        INTERLEAVE => return interleave(step, steps),
        _ => return steps.push(step),
    };
    steps.extend(specs.into_iter().map(|spec| Step { spec, values: step.values.clone(), ..step }));
}

/// Returns the operator `name` without arguments, at the place of `step`.
fn plain(name: &str, step: &Step) -> Option<Step> {
    Some(Step { spec: find(name)?, values: Vec::new(), ..*step })
}

fn ordered_by(step: &Step, key: Vec<Value>) -> impl Iterator<Item = Step> + use<> {
    [Step { spec: &ORDER_KEY, values: key, ..*step }].into_iter().chain(plain("values", step))
}

fn interleave(mut step: Step, steps: &mut Vec<Step>) {
    let whole = Value::Closure(Closure::from_canonical(crate::key_order::WHOLE, step.span));
    let keep_order = Vec::from_iter(plain("arrival_order", &step).into_iter().chain(ordered_by(&step, vec![whole])));
    if let Some(Value::Chain(other)) = step.values.first_mut() {
        other.steps.extend(keep_order.clone());
    }
    steps.extend(keep_order);
    steps.extend(plain("union", &step).map(|union| Step { values: step.values.clone(), ..union }));
    steps.extend(plain("arrival_order", &step));
}

/// An error about an operator's arguments, with how to write them.
pub(super) fn misused(spec: &Spec, span: Span, message: impl Into<String>) -> Diagnostic {
    Diagnostic::new(Code::WrongArguments, span, format!("`{}`: {}", spec.name, message.into()))
        .help(format!("write it as `{}`", spec.usage))
}
