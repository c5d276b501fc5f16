//! Programs and files are written as their functions are: `csv("orders.csv").separator(';')`.

use super::vocabulary::{Fields, Vocabulary, parsed};
use crate::connectors::{
    BYTES, LINES, STDOUT, appended_sink, function, hidden, is_there, is_use, leading_function, options, polled_file,
};
use crate::scope::split;
use crate::{Code, Diagnostic, Op, Operator, Program, Span, Ty, closest};
use quote::ToTokens;
use syn::visit::{self, Visit};
use syn::{Expr, ExprCall, ExprLit, ExprMethodCall, ExprUnary, GenericArgument, Lit, UnOp};

/// Reports options that there are not, files without a name, empty commands, and types that are no bytes.
pub(super) fn check(program: &Program, vocabulary: &Vocabulary) -> Vec<Diagnostic> {
    let mut reader =
        Reader { vocabulary, span: Span::NONE, is_state_raw: false, hidden: Vec::new(), found: Vec::new() };
    for item in program.items.iter().filter(|item| is_there(&item.text)) {
        if let Some(file) = parsed(&item.text) {
            reader.span = item.span;
            reader.hidden = hidden(suki_names::Code::File(&file));
            reader.visit_file(&file);
        }
    }
    for operator in &program.operators {
        reader.is_state_raw = has_raw_state(&operator.op);
        for closure in operator.op.closures() {
            if (is_there(closure.text()) || reader.is_state_raw)
                && let Some(parsed) = closure.parsed()
            {
                reader.span = closure.span();
                reader.hidden = hidden(suki_names::Code::Closure(&parsed));
                reader.visit_expr_closure(&parsed);
            }
        }
    }
    reader.found
}

/// Reports the operators that read or write `lines(..)` with another element type than `String`.
pub(super) fn lines(program: &Program, types: &[Ty]) -> Vec<Diagnostic> {
    let wrong = |(operator, ty): (&Operator, &Ty)| {
        let op = &operator.op;
        let connector = match op {
            Op::Read { .. } | Op::Write(_) => crate::connectors::expression(op)?,
            _ => polled_file(op).map(|(_, file, _)| file).or(appended_sink(op).map(|(_, sink)| sink))?,
        };
        (leading_function(connector)? == LINES && !ty.peeled().agrees(&Ty::path("String"))).then(|| {
            Diagnostic::new(
                Code::TypeMismatch,
                operator.span,
                format!("the elements of `lines(..)` are `String`, not `{ty}`"),
            )
            .help("convert them with `.map(..)`, or use `json_lines(..)` or `csv(..)`")
        })
    };
    program.operators.iter().zip(types).filter_map(wrong).collect()
}

/// Reports each `#[split]` on a file that partitions cannot parse or format.
pub(super) fn misplaced_splits(program: &Program) -> Vec<Diagnostic> {
    let marked = program.operator_ids().filter(|id| split::is_marked(&program.operator(*id).op));
    let help = "remove `#[split]`: a plan adds it to a `read_from` at a helper that only feeds the epochs of a finite program, \
                and to a final `.gather(..).write_to(..)` in an epoch";
    let report = |id| {
        Diagnostic::new(Code::WrongLocation, program.operator(id).span, "this file cannot be split among partitions")
            .help(help)
    };
    marked.filter(|id| !split::is_valid(program, &program.consumers(), *id)).map(report).collect()
}

/// Whether the state of an operator is a program that reads and writes bytes: one of its closures makes it.
fn has_raw_state(op: &Op) -> bool {
    let makes = |closure: &syn::ExprClosure| {
        closure.inputs.is_empty() && function(&closure.body).is_some() && is_raw(&closure.body)
    };
    op.closures()
        .into_iter()
        .any(|closure| is_there(closure.text()) && closure.parsed().is_some_and(|closure| makes(&closure)))
}

/// Whether `.bytes()` is among the options of a connector.
fn is_raw(connector: &Expr) -> bool {
    matches!(connector, Expr::MethodCall(call) if call.method == BYTES || is_raw(&call.receiver))
}

struct Reader<'a> {
    vocabulary: &'a Vocabulary,
    span: Span,
    /// What [`has_raw_state`] says of the operator.
    is_state_raw: bool,
    /// The functions that variables hide in the current closure or item.
    hidden: Vec<&'static str>,
    found: Vec<Diagnostic>,
}

impl<'ast> Visit<'ast> for Reader<'_> {
    fn visit_expr(&mut self, expression: &'ast Expr) {
        let found = match expression {
            Expr::MethodCall(call) => {
                let option = self.connector(&call.receiver).and_then(|function| self.option(function, call));
                option.or_else(|| self.element(call))
            }
            Expr::Call(call) => self.connector(expression).and_then(|function| self.name(function, call)),
            _ => None,
        };
        self.found.extend(found);
        visit::visit_expr(self, expression);
    }
}

impl Reader<'_> {
    /// The function that an expression begins with, if it is not one of the program's own.
    fn connector(&self, expression: &Expr) -> Option<&'static str> {
        let Vocabulary { functions, imported, .. } = self.vocabulary;
        let is_own =
            |name: &str| functions.contains_key(name) || imported.contains(name) || self.hidden.contains(&name);
        function(expression).filter(|function| !is_own(function))
    }

    /// What is wrong with `csv("..").option(..)`.
    fn option(&self, function: &str, call: &ExprMethodCall) -> Option<Diagnostic> {
        let name = call.method.to_string();
        if is_use(function, &name) {
            return None;
        }
        let error = |message: String| Diagnostic::new(Code::WrongArguments, self.span, message).field(&name);
        let options = options(function);
        let Some((_, example)) = options.iter().find(|(option, _)| *option == name) else {
            let all: Vec<String> = options.iter().map(|(option, example)| format!("`.{option}({example})`")).collect();
            let help = match closest(&name, options.iter().map(|(option, _)| *option)) {
                Some(near) => format!("did you mean `{near}`?"),
                None if all.is_empty() => "remove it".into(),
                None => format!("the options are {}", all.join(", ")),
            };
            return Some(error(format!("`{function}(..)` has no option `{name}`")).help(help));
        };
        let is_right = match call.args.iter().collect::<Vec<_>>().as_slice() {
            [] => example.is_empty(),
            [Expr::Lit(given)] => is_like(example, &given.lit),
            [Expr::Unary(ExprUnary { op: UnOp::Neg(_), .. })] => false,
            [_] => !example.is_empty(),
            _ => false,
        };
        let help = || format!("write it as `.{name}({example})`");
        (!is_right).then(|| error(format!("invalid argument for `{name}`")).help(help()))
    }

    /// What is wrong with `program("..").bytes().call::<T>(..)`, or with `step` and `read` of such a state.
    fn element(&self, call: &ExprMethodCall) -> Option<Diagnostic> {
        let is_state = self.is_state_raw && matches!(&*call.receiver, Expr::Path(_));
        let is_raw = is_state || self.connector(&call.receiver).is_some() && is_raw(&call.receiver);
        let Some(GenericArgument::Type(written)) = call.turbofish.as_ref().filter(|_| is_raw)?.args.first() else {
            return None;
        };
        let Vocabulary { structs, enums, .. } = self.vocabulary;
        let is_other = match self.vocabulary.ty(written) {
            Ty::Tuple(_) => true,
            // Numbers and the like have small letters.
            Ty::Path(name, items) => {
                let has_names = |fields: &Fields| fields.first().is_none_or(|(field, _)| field != "0");
                name.starts_with(char::is_lowercase)
                    || name == "Option"
                    || matches!(items.as_slice(), [Ty::Path(item, _)] if name == "Vec" && item != "u8")
                    || enums.contains_key(&name)
                    || structs.get(&name).is_some_and(has_names)
            }
            _ => false,
        };
        is_other.then(|| {
            let ty = written.to_token_stream().to_string().replace(' ', "");
            let message = format!("a program with `.{BYTES}()` writes `Vec<u8>` or `String`, not `{ty}`");
            let help = format!("remove `.{BYTES}()` to use JSON, or convert the bytes to `{ty}` afterwards");
            Diagnostic::new(Code::WrongArguments, self.span, message).word(BYTES).help(help)
        })
    }

    /// What is wrong with `csv(..)` itself.
    fn name(&self, function: &str, call: &ExprCall) -> Option<Diagnostic> {
        if function == STDOUT {
            let error = Diagnostic::new(Code::WrongArguments, self.span, "`stdout()` takes no argument");
            return (!call.args.is_empty())
                .then(|| error.word(function).help("write a file with `lines(\"out.txt\")`"));
        }
        let is_there = match call.args.iter().collect::<Vec<_>>().as_slice() {
            [Expr::Lit(ExprLit { lit: Lit::Str(text), .. })] => !text.value().trim().is_empty(),
            [other] => !matches!(other, Expr::Lit(_)),
            _ => false,
        };
        let (what, example) = match function {
            "program" => ("a command", "python3 classify.py"),
            LINES => ("a file", "book.txt"),
            "csv" => ("a file", "orders.csv"),
            "parquet" => ("a file", "orders.parquet"),
            _ => ("a file", "orders.jsonl"),
        };
        (!is_there).then(|| {
            let error = Diagnostic::new(Code::WrongArguments, self.span, format!("`{function}(..)` needs {what}"));
            error.word(function).help(format!("write it as `{function}({example:?})`"))
        })
    }
}

/// Whether a literal is one like the example.
fn is_like(example: &str, given: &Lit) -> bool {
    match given {
        Lit::Char(_) => example.starts_with('\''),
        // A program needs more than nothing.
        Lit::Int(number) => {
            example.starts_with(|letter: char| letter.is_ascii_digit())
                && number.base10_parse::<u64>().is_ok_and(|it| it > 0)
        }
        Lit::Float(number) => example.contains('.') && number.base10_parse::<f64>().is_ok_and(|it| it > 0.0),
        _ => false,
    }
}
