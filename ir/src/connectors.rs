//! Programs and files as parts of a program: `x.through::<Label>(program("python3 classify.py"))`.
//!
//! They are written for operators that exist (`text/connectors.rs`), with closures that call functions of the crate
//! `suki-connectors`. So all that holds for closures holds for them. Only files that feed an epoch, or are written in one,
//! have operators of their own: [`Op::Read`] and [`Op::Write`].

use crate::{Op, Program, Span, is_enumerate};
use syn::visit::{self, Visit};

/// The functions that begin a connector, and whose names mean nothing else.
pub const FUNCTIONS: [&str; 4] = ["program", "csv", "json_lines", "parquet"];
/// All functions that begin a connector: [`FUNCTIONS`], and two whose names programs also use for other purposes.
pub const ALL_FUNCTIONS: [&str; 6] = [FUNCTIONS[0], FUNCTIONS[1], FUNCTIONS[2], FUNCTIONS[3], LINES, STDOUT];
/// The function for text files, whose elements are `String`s.
pub(crate) const LINES: &str = "lines";
/// The function for standard output, which has no argument and cannot be read.
pub(crate) const STDOUT: &str = "stdout";
/// What only programs do.
pub(crate) const PROGRAM: &str = FUNCTIONS[0];
/// The option of programs that read and write elements as they are.
pub(crate) const BYTES: &str = "bytes";
/// The type that each of them returns.
const TYPES: [&str; 6] =
    ["ProgramConnector", "CsvConnector", "JsonLinesConnector", "ParquetConnector", "LinesConnector", "StdoutConnector"];
/// The options of each: methods that return the connector, each with an argument that it may have.
const OPTIONS: [&[(&str, &str)]; 6] = [
    &[("cpu", "0.5"), ("memory_mib", "512"), (BYTES, "")],
    &[("separator", "';'"), ("decimal_comma", ""), ("decimal_point", ""), ("windows_1252", ""), ("allow_formulas", "")],
    &[],
    &[],
    &[],
    &[],
];
/// Methods that give elements to a connector, or take them.
const USES: [&str; 4] = ["call", "step", "read", "write"];

/// A call of one of the [`ALL_FUNCTIONS`] in a closure or item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Use {
    /// The function.
    pub function: String,
    /// The command or path, where it is written as such.
    pub argument: Option<String>,
    /// Whether it is read or given elements, so that it has to be there.
    pub is_read: bool,
    /// Thousandths of a core that a program wishes for: `program("..").cpu(0.5)`.
    pub cpu_milli: Option<u32>,
    /// Memory in MiB that a program wishes for: `program("..").memory_mib(512)`.
    pub memory_mib: Option<u32>,
    /// The closure or item that it is in.
    pub span: Span,
}

/// All connectors that a program calls. Functions of its own with the same names are none.
///
/// ```
/// let text = "process p; external clients;
///     let answers = clients.input::<u64>(\"in\").send(p).map(|(client, n)| (client, program(\"factor\").call::<u64>(&n)));
///     clients.output(\"out\", answers);";
/// let uses = suki_ir::connectors::uses(&suki_ir::parse(text).0);
/// assert_eq!((uses.len(), uses[0].argument.as_deref()), (1, Some("factor")));
/// ```
pub fn uses(program: &Program) -> Vec<Use> {
    let mut finder = Finder::default();
    for item in program.items.iter().filter(|item| is_there(&item.text)) {
        if let Ok(file) = syn::parse_file(&item.text) {
            finder.span = item.span;
            finder.hidden = hidden(suki_names::Code::File(&file));
            finder.visit_file(&file);
        }
    }
    program.operators.iter().for_each(|operator| finder.operator(&operator.op));
    let Finder { own, found, .. } = finder;
    found.into_iter().filter(|used| !own.contains(&used.function)).collect()
}

/// Returns whether `name` stands for a connector in the generated code of `program`.
pub fn is_function(program: &Program, name: &str) -> bool {
    FUNCTIONS.contains(&name) || ALL_FUNCTIONS.contains(&name) && uses(program).iter().any(|used| used.function == name)
}

/// The period of the timer that polls a source.
pub const READ_MS: u64 = 10;
/// The step of the `scan` that polls a source, before and after the element type.
pub(crate) const POLL: (&str, &str) = ("|source, _, out| out.extend(source.read::<", ">())");
/// The closure of the `inspect` that writes to a sink, before and after the connector.
pub(crate) const APPEND: (&str, &str) = ("|element| ", ".write(element)");

/// Returns the function that the text of a connector begins with.
pub(crate) fn leading_function(connector: &str) -> Option<&'static str> {
    let (name, _) = connector.split_once('(')?;
    ALL_FUNCTIONS.into_iter().find(|function| *function == name)
}

/// Splits a closure with the given frame into its attributes and the text within the frame.
fn framed<'a>(text: &'a str, (before, after): (&str, &str)) -> Option<(&'a str, &'a str)> {
    let (hints, closure) = text.split_at(text.find('|')?);
    Some((hints, closure.strip_prefix(before)?.strip_suffix(after)?))
}

/// Returns the attributes, the connector and the element type of a `read_from` that is written out as a `scan`.
pub(crate) fn polled(op: &Op) -> Option<(&str, &str, &str)> {
    let Op::Scan { init, step } = op else { return None };
    let ((hints, element), connector) = (framed(step.text(), POLL)?, init.text().strip_prefix("|| ")?);
    leading_function(connector).map(|_| (hints, connector, element))
}

/// Returns the result of [`polled`] if the source is a file.
pub(crate) fn polled_file(op: &Op) -> Option<(&str, &str, &str)> {
    polled(op).filter(|(_, connector, _)| leading_function(connector) != Some(PROGRAM))
}

/// Returns the attributes and the connector of a `write_to` that is written out as an `inspect`.
pub(crate) fn appended_sink(op: &Op) -> Option<(&str, &str)> {
    let Op::Inspect(f) = op else { return None };
    framed(f.text(), APPEND).filter(|(_, connector)| leading_function(connector).is_some())
}

/// Returns the expression that makes the connector of an [`Op::Read`] or [`Op::Write`].
pub fn expression(op: &Op) -> Option<&str> {
    let (Op::Read { source: connector, .. } | Op::Write(connector)) = op else { return None };
    Some(connector.text().split_once("|| ")?.1)
}

/// Returns the function with which that [`expression`] begins, such as `csv`.
pub fn constructor(op: &Op) -> Option<&'static str> {
    leading_function(expression(op)?)
}

/// Returns whether `op` is a `write_to`, in either of its forms.
pub fn is_write(op: &Op) -> bool {
    matches!(op, Op::Write(_)) || appended_sink(op).is_some()
}

/// Returns whether `op` writes to an external program, of which only one copy may run.
pub fn writes_to_program(op: &Op) -> bool {
    matches!(op, Op::Inspect(f) if f.mentions(PROGRAM) && f.may_call(&["write"]))
}

/// The connectors that an operator's closures call.
pub fn uses_of(op: &Op) -> Vec<Use> {
    let mut finder = Finder::default();
    finder.operator(op);
    finder.found
}

/// What a program that is being looked at wishes for.
#[derive(Clone, Copy, Default)]
struct Wishes {
    cpu_milli: Option<u32>,
    memory_mib: Option<u32>,
}

impl Wishes {
    /// Takes `.cpu(0.5)` and `.memory_mib(512)` into account.
    fn note(&mut self, call: &syn::ExprMethodCall) {
        let Some(syn::Expr::Lit(syn::ExprLit { lit, .. })) = call.args.first() else { return };
        let number = match lit {
            syn::Lit::Int(number) => number.base10_parse::<f64>().ok(),
            syn::Lit::Float(number) => number.base10_parse::<f64>().ok(),
            _ => None,
        };
        if call.method == "cpu" {
            self.cpu_milli = number.map(|cores| (cores * 1_000.0).round() as u32);
        } else if call.method == "memory_mib" {
            self.memory_mib = number.map(|mib| mib as u32);
        }
    }
}

#[derive(Default)]
struct Finder {
    /// Functions of the program.
    own: Vec<String>,
    /// The functions that variables hide in the current closure or item.
    hidden: Vec<&'static str>,
    span: Span,
    /// Whether elements are written to what is being looked at.
    is_written: bool,
    wishes: Wishes,
    found: Vec<Use>,
}

/// Whether a text may call one: nearly none does, and only those are worth reading.
pub(crate) fn is_there(text: &str) -> bool {
    ALL_FUNCTIONS.iter().any(|function| text.contains(function))
}

impl Finder {
    fn operator(&mut self, op: &Op) {
        self.is_written = matches!(op, Op::Write(_));
        for closure in op.closures() {
            if is_there(closure.text())
                && let Some(parsed) = closure.parsed()
            {
                self.span = closure.span();
                self.hidden = hidden(suki_names::Code::Closure(&parsed));
                self.visit_expr_closure(&parsed);
            }
        }
    }
}

impl<'ast> Visit<'ast> for Finder {
    fn visit_item_fn(&mut self, item: &'ast syn::ItemFn) {
        self.own.push(item.sig.ident.to_string());
        visit::visit_item_fn(self, item);
    }

    fn visit_use_name(&mut self, name: &'ast syn::UseName) {
        self.own.extend(common_name(&name.ident).map(String::from));
    }

    fn visit_use_rename(&mut self, name: &'ast syn::UseRename) {
        self.own.extend(common_name(&name.rename).map(String::from));
    }

    fn visit_expr_method_call(&mut self, call: &'ast syn::ExprMethodCall) {
        let before = (self.is_written, self.wishes);
        self.is_written |= call.method == "write";
        self.wishes.note(call);
        self.visit_expr(&call.receiver);
        (self.is_written, self.wishes) = before;
        call.args.iter().for_each(|argument| self.visit_expr(argument));
    }

    fn visit_expr_call(&mut self, call: &'ast syn::ExprCall) {
        if let syn::Expr::Path(path) = &*call.func
            && let Some(function) = path.path.get_ident().map(ToString::to_string)
            && ALL_FUNCTIONS.contains(&function.as_str())
            && !self.hidden.contains(&function.as_str())
        {
            let argument = match call.args.first() {
                Some(syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(text), .. })) => Some(text.value()),
                _ => None,
            };
            let is_read = function == PROGRAM || !self.is_written;
            let Wishes { cpu_milli, memory_mib } = self.wishes;
            self.found.push(Use { function, argument, is_read, cpu_milli, memory_mib, span: self.span });
        }
        visit::visit_expr_call(self, call);
    }
}

/// Returns the function called `name`, if it is one whose name programs also use for other purposes.
fn common_name(name: &syn::Ident) -> Option<&'static str> {
    [LINES, STDOUT].into_iter().find(|function| name == function)
}

/// Returns the functions that `code` never means, because its own variables or items shadow every use of their names.
pub(crate) fn hidden(code: suki_names::Code) -> Vec<&'static str> {
    let free = suki_names::free_names(code);
    [LINES, STDOUT].into_iter().filter(|function| !free.contains(*function)).collect()
}

/// The function that a connector begins with: of `csv("a").separator(';')` it is `csv`.
pub(crate) fn function(expression: &syn::Expr) -> Option<&'static str> {
    match expression {
        syn::Expr::MethodCall(call) if USES.iter().all(|used| call.method != used) => function(&call.receiver),
        syn::Expr::Call(call) => {
            let syn::Expr::Path(path) = &*call.func else { return None };
            ALL_FUNCTIONS.into_iter().find(|function| path.path.is_ident(function))
        }
        _ => None,
    }
}

/// The options of what a function returns.
pub(crate) fn options(function: &str) -> &'static [(&'static str, &'static str)] {
    ALL_FUNCTIONS.iter().position(|known| *known == function).map_or(&[], |at| OPTIONS[at])
}

/// Whether a method gives elements to a connector or takes them; only programs answer.
pub(crate) fn is_use(function: &str, method: &str) -> bool {
    USES.contains(&method) && (function == PROGRAM || !USES[..2].contains(&method))
}

/// The type of what a function returns, and of what a method of it does with `::<T>`.
pub fn function_type(function: &str) -> Option<&'static str> {
    ALL_FUNCTIONS.iter().position(|known| *known == function).map(|at| TYPES[at])
}

/// Whether a type is that of a connector.
pub(crate) fn is_connector(ty: &str) -> bool {
    TYPES.contains(&ty)
}

/// Whether an operator waits for the answer of a program to each element.
///
/// ```
/// let text = "process p; external clients;
///     let slow = clients.input::<u64>(\"in\").send(p).through::<(ClientId, u64)>(#[pure] program(\"factor\"));
///     clients.output(\"out\", slow);";
/// let program = suki_ir::parse(text).0;
/// let calls: Vec<bool> = program.operators.iter().map(|it| suki_ir::connectors::calls_program(&it.op)).collect();
/// assert_eq!(calls, [false, false, true, false]);
/// ```
pub fn calls_program(op: &Op) -> bool {
    let closures = op.closures();
    closures.iter().any(|closure| closure.mentions(PROGRAM))
        && closures.iter().any(|closure| closure.may_call(&["call", "step"]))
}

/// How the text calls an operator that may have been written as another.
///
/// ```
/// let text = "process p; external clients;
///     let orders = p.read_from::<u64>(csv(\"orders.csv\")).enumerate();
///     clients.output(\"out\", orders.map(|(at, order)| (ClientId(at), order)));";
/// let program = suki_ir::parse(text).0;
/// let names: Vec<&str> = program.operators.iter().map(|it| suki_ir::connectors::written_name(&it.op)).collect();
/// assert_eq!(names, ["interval", "read_from", "enumerate", "map", "output"]);
/// ```
pub fn written_name(op: &Op) -> &'static str {
    let is_connector =
        |init: &str| init.strip_prefix("|| ").and_then(|init| init.split('(').next()).and_then(function_type).is_some();
    match op {
        _ if is_enumerate(op) => "enumerate",
        _ if crate::ask::is_ask(op) => "ask",
        _ if crate::slots::is_in_order(op) => "in_order",
        _ if crate::key_order::key(op).is_some() => "ordered_by",
        Op::Scan { init, step } if is_connector(init.text()) => {
            if step.may_call(&["read"]) {
                "read_from"
            } else {
                "through"
            }
        }
        other => other.name(),
    }
}
