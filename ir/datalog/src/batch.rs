//! Translates stratified Datalog into a finite program that reads and writes files.
//!
//! The program has one `whole` epoch, in which each relation is a stream of distinct rows. A recursive stratum is a loop with
//! semi-naive evaluation: each round joins the rows that are new with all rows so far. Negation and aggregates read only
//! relations whose loops have ended.

mod clause;
mod equivalence;
mod files;
mod join;
mod prelude;
pub mod rust;
mod scoping;
mod strata;
#[cfg(test)]
mod tests;
mod types;

use super::syntax::{Direction, Fault, Program, fault};
use clause::{Clause, Goal};
use files::File;
use join::{Joiner, Loop};
use rust::{Names, rust_type, tuple};
use std::collections::BTreeMap;
use strata::Stratum;

/// Bytes of the facts in one statement, which has a limited number of tokens.
const FACTS_BYTES_MAX: usize = 8_000;
/// Streams that one statement unites, because a chain has a limited length.
const UNION_MAX: usize = 200;

/// Returns the text of the program.
///
/// # Errors
/// Fails if a rule is ill-typed or has an unbound variable, if the program is not stratifiable, or if it has no output.
pub fn program(mut program: Program) -> Result<String, Fault> {
    let mut clauses = clause::clauses(&program)?;
    // Errors name only the relations that the author wrote.
    strata::strata(&program, &clauses)?;
    equivalence::introduce_classes(&mut program, &mut clauses)?;
    let (mut output, mut unused) = (Output::new(&program), Output::new(&program));
    for stratum in strata::strata(&program, &clauses)? {
        // Strata that no output needs are translated only to find their errors.
        let output = if stratum.exported.is_empty() { &mut unused } else { &mut output };
        Translation { program: &program, clauses: &clauses, output }.stratum(&stratum)?;
    }
    Translation { program: &program, clauses: &clauses, output: &mut output }.outputs()?;
    Ok(output.text())
}

/// The text under construction.
struct Output {
    names: Names,
    /// The stream of each relation's final rows.
    relations: Vec<String>,
    loops: Vec<String>,
    statements: String,
    unit: Option<String>,
}

impl Output {
    fn new(program: &Program) -> Self {
        let mut names = Names::default();
        for declared in ["solver", "job"] {
            names.fresh(declared);
        }
        let relations = program.relations.iter().map(|relation| names.fresh(&relation.name)).collect();
        Self { names, relations, loops: Vec::new(), statements: String::new(), unit: None }
    }

    fn define(&mut self, name: &str, ty: &str, stream: &str) {
        self.statements += &format!("let {name}: {ty} = {stream};\n");
    }

    /// Defines a stream with a new name that resembles `wanted`, and returns the name.
    fn stream(&mut self, wanted: &str, ty: &str, stream: &str) -> String {
        let name = self.names.fresh(wanted);
        // A `let` needs an operator.
        let stream = if stream.contains('.') { stream.to_string() } else { format!("{stream}.unordered()") };
        self.define(&name, ty, &stream);
        name
    }

    /// Returns the stream that has one empty row.
    fn unit(&mut self) -> String {
        let unit =
            self.unit.take().unwrap_or_else(|| self.stream("unit", "()", "solver.source_iter(|| vec![()]).batch(job)"));
        self.unit.insert(unit).clone()
    }

    /// Returns the union of `parts`, or `None` if there is none.
    fn union(&mut self, parts: &[String], ty: &str) -> Option<String> {
        let mut all = parts.first()?.clone();
        for (count, part) in parts.iter().enumerate().skip(1) {
            if count % UNION_MAX == 0 {
                all = self.stream("union", ty, &all);
            }
            all += &format!(".union({part})");
        }
        Some(all)
    }

    fn text(self) -> String {
        let mut text =
            format!("process solver;\nepoch job at solver: whole;\n{}{}", self.loops.concat(), self.statements);
        let mut left: Vec<(&str, &str)> = prelude::FUNCTIONS.clone();
        let is_used = |text: &str, name: &str| {
            let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
            text.match_indices(name)
                .any(|(at, _)| !text[..at].ends_with(is_word) && text[at + name.len()..].starts_with(['(', ')']))
        };
        while let Some(position) = left.iter().position(|(name, _)| is_used(&text, name)) {
            text += &format!("\n{}\n", left.remove(position).1.replacen("pub fn", "fn", 1));
        }
        for collection in ["BTreeSet", "BTreeMap"] {
            if text.contains(&format!("{collection}<")) {
                text.insert_str(0, &format!("use std::collections::{collection};\n"));
            }
        }
        text
    }
}

struct Translation<'a> {
    program: &'a Program,
    clauses: &'a [Clause],
    output: &'a mut Output,
}

impl Translation<'_> {
    fn row_type(&self, relation: usize) -> String {
        tuple(self.program.relations[relation].columns.iter().map(|(_, ty)| rust_type(*ty).to_string()))
    }

    /// Returns the rows that `links` add to a relation of equivalence classes, or `None` for any other relation.
    fn classes(&self, relation: usize, links: &str) -> Option<String> {
        let declared = &self.program.relations[relation];
        declared.is_equivalence.then(|| equivalence::classes(links, rust_type(declared.columns[0].1)))
    }

    fn stratum(&mut self, stratum: &Stratum) -> Result<(), Fault> {
        self.output.statements.push('\n');
        if !stratum.is_recursive {
            let (relation, ty) = (stratum.relations[0], self.row_type(stratum.relations[0]));
            let (name, rows) = (self.output.relations[relation].clone(), self.base(relation, stratum)?);
            let rows = self.classes(relation, &rows).unwrap_or(rows + ".unique()");
            self.output.define(&name, &ty, &rows);
            return Ok(());
        }
        let name = self.output.names.fresh(&format!("{}_loop", self.output.relations[stratum.relations[0]]));
        self.output.loops.push(format!("rounds {name} in job;\n"));
        let new_rows = |at: &usize| (*at, self.output.names.fresh(&format!("{}_new", self.output.relations[*at])));
        let inside = Loop { name, new_rows: stratum.relations.iter().map(new_rows).collect() };
        for (relation, new) in &inside.new_rows {
            let (name, ty) = (self.output.relations[*relation].clone(), self.row_type(*relation));
            let base = self.base(*relation, stratum)?;
            let mut derived = Vec::new();
            for clause in self.clauses.iter().filter(|clause| clause.relation == *relation) {
                for position in recursive_goals(clause, stratum) {
                    derived.push(self.derive(clause, Some((&inside, position)))?);
                }
            }
            let derived = self.output.union(&derived, &ty).unwrap_or_default();
            let candidates = format!("{base}.batch({}).union({derived}.next_round()).unique()", inside.name);
            let unseen = format!(".map(|row| (row, ())).anti_join({new}.defer_tick().persist()).map(|(row, ())| row)");
            let rows = self.classes(*relation, &candidates).unwrap_or(candidates + &unseen);
            self.output.define(new, &ty, &rows);
            if stratum.exported.contains(relation) {
                self.output.define(&name, &ty, &format!("{new}.all_ticks()"));
            }
        }
        Ok(())
    }

    /// Returns the rows of a relation that do not depend on its own stratum: those of files, facts and other rules.
    fn base(&mut self, relation: usize, stratum: &Stratum) -> Result<String, Fault> {
        let (declared, ty) = (&self.program.relations[relation], self.row_type(relation));
        let name = self.output.relations[relation].clone();
        let mut parts = Vec::new();
        for port in
            self.program.ports.iter().filter(|it| it.relation == declared.name && it.direction == Direction::Input)
        {
            parts.push(self.output.stream(
                &format!("{name}_file"),
                &ty,
                &File::of(port, declared)?.read(self.program, declared, &ty),
            ));
        }
        let mut facts: Vec<String> = Vec::new();
        for clause in self.clauses.iter().filter(|clause| clause.relation == relation) {
            if clause.body.is_empty() {
                let row = Joiner::new(clause, self.output).fact()?;
                match facts.last_mut().filter(|list| list.len() < FACTS_BYTES_MAX) {
                    Some(list) => *list += &format!(", {row}"),
                    None => facts.push(row),
                }
            } else if recursive_goals(clause, stratum).next().is_none() {
                parts.push(self.derive(clause, None)?);
            }
        }
        if facts.is_empty() && parts.is_empty() {
            facts.push(String::new());
        }
        for list in facts {
            let source = format!("solver.source_iter(|| -> Vec<{ty}> {{ vec![{list}] }}).batch(job)");
            parts.push(self.output.stream(&format!("{name}_facts"), &ty, &source));
        }
        Ok(self.output.union(&parts, &ty).unwrap_or_default())
    }

    /// Defines the stream of the rows that a clause derives, and returns its name.
    fn derive(&mut self, clause: &Clause, delta: Option<(&Loop, usize)>) -> Result<String, Fault> {
        let rows = Joiner::new(clause, self.output).derive(delta)?;
        let name = format!("{}_line_{}", self.output.relations[clause.relation], clause.line);
        Ok(self.output.stream(&name, &self.row_type(clause.relation), &rows))
    }

    fn outputs(&mut self) -> Result<(), Fault> {
        self.output.statements.push('\n');
        let mut written = BTreeMap::new();
        for port in self.program.ports.iter().filter(|port| port.direction != Direction::Input) {
            let relation = self.program.relation(&port.relation, port.line)?;
            let (declared, rows) = (&self.program.relations[relation], &self.output.relations[relation]);
            let file = File::of(port, declared)?;
            let stream = match port.direction {
                Direction::Size => files::print_size(declared, rows),
                Direction::Input | Direction::Output => file.write(declared, rows),
            };
            match written.insert(file.path.clone().unwrap_or_else(|| stream.clone()), stream.clone()) {
                None => {
                    let name = self.output.names.fresh(&format!("{rows}_output"));
                    self.output.define(&format!("_{name}"), "String", &stream);
                }
                Some(earlier) if earlier == stream => {}
                Some(_) => return fault(port.line, format!("two outputs write `{}`", file.path.unwrap_or_default())),
            }
        }
        if written.is_empty() {
            let line = self.program.relations.last().map_or(1, |relation| relation.line);
            return fault(line, "the program has no output: add `.output` and the name of a relation");
        }
        Ok(())
    }
}

/// Returns the positions of the goals that read a relation of the clause's own stratum.
fn recursive_goals<'a>(clause: &'a Clause, stratum: &'a Stratum) -> impl Iterator<Item = usize> + 'a {
    let is_recursive = |goal: &Goal| matches!(goal, Goal::Positive(it) if stratum.relations.contains(&it.relation));
    (0..clause.body.len()).filter(move |position| is_recursive(&clause.body[*position]))
}
