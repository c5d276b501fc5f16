//! What is printed: the only place that writes to standard output and standard error.
//!
//! Products go to standard output, everything else to standard error.

pub mod chart;
mod cost;
pub mod defect;
mod difference;
mod explanation;
pub mod front;
mod geography;
pub mod html;
pub mod json;
mod live;
pub mod machines;
pub mod number;
mod page;
mod paint;
pub mod place;
pub mod placed;
mod reasons;
mod rule;
mod snippet;
pub mod table;
mod why;
mod wording;

use crate::args::MessageFormat;
use crate::problem::Problem;
use crate::text::Text;
use clap::ColorChoice;
pub use live::Live;
pub use page::PlanPage;
pub use paint::Paint;
pub use placed::PlacedPage;
use std::io::{ErrorKind, IsTerminal, Write};
use std::time::Instant;
use suki_ir::limits::DIAGNOSTICS_MAX;
use suki_ir::{Diagnostic, Page, Severity, Sources};
use suki_rewrites::rules::Rule;
use suki_supervisor::reason;

/// Something that a command has found, for each kind of reader.
pub trait Render {
    /// For people; by default, the same as [`Self::lines`].
    fn page(&self, _paint: Paint) -> String {
        self.lines()
    }
    /// One line, or one for each part.
    fn lines(&self) -> String;
    /// For tools.
    fn json(&self) -> String;
}

/// The terminal, or what stands for it.
#[derive(Clone, Copy)]
pub struct Ui {
    format: MessageFormat,
    /// Colours of standard output.
    product: Paint,
    /// Colours of standard error.
    talk: Paint,
    /// The start of the command.
    began: Instant,
}

impl Ui {
    /// A voice that speaks as asked.
    pub fn new(format: MessageFormat, color: ColorChoice) -> Self {
        let paint = |is_terminal| Paint::new(paint::wanted(color, is_terminal));
        let (product, talk) = (paint(std::io::stdout().is_terminal()), paint(std::io::stderr().is_terminal()));
        Self { format, product, talk, began: Instant::now() }
    }

    /// Puts a product on standard output. Whoever has read enough of it may hang up.
    pub fn product(&self, product: &str) -> std::io::Result<()> {
        let mut out = std::io::stdout().lock();
        match out.write_all(product.as_bytes()).and_then(|()| out.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
            written => written,
        }
    }

    /// Standard output, for what is no text.
    pub fn stream(&self) -> impl Write {
        std::io::stdout().lock()
    }

    /// Whether one line is all that is read.
    pub fn is_short(&self) -> bool {
        self.format == MessageFormat::Short
    }

    /// A word to people; tools are told nothing.
    pub fn say(&self, words: &str) {
        if self.format != MessageFormat::Json {
            self.talk(&wording::adapt(words));
        }
    }

    /// Puts what a command has found on standard output, for the reader that was asked for.
    ///
    /// # Errors
    /// When standard output cannot be written to.
    pub fn show(&self, found: &impl Render) -> Result<(), Problem> {
        self.write(&self.render(found))
    }

    /// What a command has found, for the reader that was asked for.
    pub fn render(&self, found: &impl Render) -> String {
        match self.format {
            MessageFormat::Human => found.page(self.product),
            MessageFormat::Short => found.lines(),
            MessageFormat::Json => found.json(),
        }
    }

    /// Puts a text on standard output.
    ///
    /// # Errors
    /// When standard output cannot be written to.
    pub fn write(&self, text: &str) -> Result<(), Problem> {
        self.product(text)
            .map_err(|error| Problem::could_not_run(format!("could not write to standard output: {}", reason(&error))))
    }

    /// What formatting a text would change; empty when nothing.
    pub fn difference(&self, source: &Text, formatted: &str) -> String {
        match self.format {
            MessageFormat::Human => difference::lines(source, formatted, self.product),
            MessageFormat::Short if source.text == formatted => String::new(),
            MessageFormat::Short => format!("{}\n", source.name),
            MessageFormat::Json => difference::object(source, formatted),
        }
    }

    /// The page of an error code, with what is said of its example.
    pub fn explanation(&self, page: &Page, example: &Sources, diagnostics: &[Diagnostic]) -> String {
        match self.format {
            MessageFormat::Human => explanation::page(page, example, diagnostics, self.product),
            MessageFormat::Short => explanation::line(page),
            MessageFormat::Json => explanation::object(page),
        }
    }

    /// A rule of the rule table, for the reader that was asked for.
    pub fn rule(&self, rule: &Rule) -> String {
        match self.format {
            MessageFormat::Human => rule::page(rule, self.product),
            MessageFormat::Short => rule::line(rule),
            MessageFormat::Json => json::object(&rule::Grouped { rule, group: rule.group() }),
        }
    }

    /// Formats the heading of a group of rules. The formats for tools have none.
    pub fn rule_group(&self, group: &str) -> String {
        match self.format {
            MessageFormat::Human => format!("{}\n\n", self.product.bold(&format!("# {group}"))),
            MessageFormat::Short | MessageFormat::Json => String::new(),
        }
    }

    /// Returns a display for the progress of a step. The formats for tools show none.
    pub fn live(&self) -> Live {
        match self.format {
            MessageFormat::Human if std::io::stderr().is_terminal() => Live::spinner(),
            MessageFormat::Human => Live::lines(self.began),
            MessageFormat::Short | MessageFormat::Json => Live::hidden(),
        }
    }

    /// Runs `work`, and shows `what` as its progress.
    pub fn during<T>(&self, what: &str, work: impl FnOnce() -> T) -> T {
        let live = self.live();
        live.say(what);
        work()
    }

    /// Errors and warnings about a program, as many as are read anyway.
    pub fn diagnostics(&self, sources: &Sources, diagnostics: &[Diagnostic]) {
        // What stops the run goes before what does not, where there is no room for all.
        let errors = diagnostics.iter().filter(|diagnostic| diagnostic.is_error()).count();
        let mut warnings_left = DIAGNOSTICS_MAX.saturating_sub(errors);
        let mut errors_left = DIAGNOSTICS_MAX;
        for diagnostic in diagnostics {
            let left = if diagnostic.is_error() { &mut errors_left } else { &mut warnings_left };
            if *left > 0 {
                *left -= 1;
                self.talk(&self.diagnostic(sources, diagnostic));
            }
        }
        if diagnostics.len() > DIAGNOSTICS_MAX && self.format != MessageFormat::Json {
            self.talk(&format!("{} more are not shown", diagnostics.len() - DIAGNOSTICS_MAX));
        }
    }

    fn diagnostic(&self, sources: &Sources, diagnostic: &Diagnostic) -> String {
        match self.format {
            MessageFormat::Human => snippet::diagnostic(sources, diagnostic, self.talk),
            MessageFormat::Json => json::diagnostic(sources, diagnostic),
            MessageFormat::Short => {
                let (name, place) = place::in_file(sources, diagnostic.span);
                let level = level(diagnostic.severity);
                let code = diagnostic.code.as_str();
                let (line, column) = (place.line, place.column);
                format!("{name}:{line}:{column}: {level}[{code}]: {}", diagnostic.message)
            }
        }
    }

    /// Why the run ends here.
    pub fn problem(&self, problem: &Problem) {
        let problem = &Problem {
            exit: problem.exit,
            message: wording::adapt(&problem.message),
            line: problem.line.clone(),
            notes: problem.notes.iter().map(|note| wording::adapt(note)).collect(),
            help: problem.help.as_deref().map(wording::adapt),
        };
        self.talk(&match self.format {
            MessageFormat::Human => snippet::problem(problem, self.talk),
            MessageFormat::Json => json::problem(problem),
            MessageFormat::Short => one_line(problem),
        });
    }

    /// Something doubtful that is not in the program.
    pub fn warning(&self, message: &str, help: &str) {
        let (message, help) = (&wording::adapt(message), &wording::adapt(help));
        self.talk(&match self.format {
            MessageFormat::Human => snippet::warning(message, help, self.talk),
            MessageFormat::Json => json::warning(message, help),
            MessageFormat::Short => format!("warning: {message}"),
        });
    }

    /// Asks a `question` on the terminal, and returns whether the answer is yes. Returns `None` without a terminal.
    pub fn confirm(&self, question: &str) -> Option<bool> {
        if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
            return None;
        }
        write!(std::io::stderr(), "{question} [y/N] ").ok()?;
        let mut answer = String::new();
        std::io::stdin().read_line(&mut answer).ok()?;
        Some(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
    }

    fn talk(&self, text: &str) {
        let mut err = std::io::stderr().lock();
        // Nobody is left to hear that nobody hears.
        let _ = err.write_all(text.as_bytes()).and_then(|()| err.write_all(b"\n"));
    }
}

/// Formats a problem on one line. It includes the notes, because they often hold the cause.
fn one_line(problem: &Problem) -> String {
    let place = problem.line.as_ref().map(|line| format!("{}:{}: ", line.path, line.number)).unwrap_or_default();
    let notes = problem.notes.iter().flat_map(|note| note.lines()).map(str::trim);
    let notes: Vec<&str> = notes.filter(|note| !note.is_empty()).collect();
    let colon = if notes.is_empty() { "" } else { ": " };
    format!("{place}error: {}{colon}{}", problem.message, notes.join("; "))
}

/// How bad a diagnostic is, in a word.
fn level(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => "error",
        Severity::Warning => "warning",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_problem_includes_its_cause() {
        let problem = Problem::failed("p/0/0 cannot continue");
        assert_eq!(one_line(&problem), "error: p/0/0 cannot continue");
        let problem = problem.notes(vec!["a.csv, line 3: it is empty\n".into(), String::new(), "  see above".into()]);
        assert_eq!(one_line(&problem), "error: p/0/0 cannot continue: a.csv, line 3: it is empty; see above");
    }
}
