//! The monotone subset of Datalog, which can run on streams that never end: no negation, aggregates or functors.

use super::syntax::{self, Direction, Fault, Formula, Program, Type, fault};

/// A program.
#[derive(Debug, Default)]
pub struct Datalog {
    /// What is declared, in order.
    pub relations: Vec<Relation>,
    /// Rules and facts, in order.
    pub rules: Vec<Rule>,
}

/// A relation.
#[derive(Debug)]
pub struct Relation {
    /// Its name.
    pub name: String,
    /// The types of its columns.
    pub columns: Vec<Type>,
    /// Whether facts come from outside.
    pub is_input: bool,
    /// Whether its rows go outside.
    pub is_output: bool,
    /// Where it is declared.
    pub line: usize,
}

/// `head :- body.`; a fact has no body.
#[derive(Debug)]
pub struct Rule {
    /// What holds.
    pub head: Atom,
    /// When all of these do.
    pub atoms: Vec<Atom>,
    /// And these: `x != y`.
    pub comparisons: Vec<(Term, &'static str, Term)>,
}

/// `edge(x, 3)`.
#[derive(Debug)]
pub struct Atom {
    /// The relation's name.
    pub relation: String,
    /// One for each column.
    pub terms: Vec<Term>,
    /// Where it stands.
    pub line: usize,
}

/// What stands in a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Term {
    /// A name.
    Variable(String),
    /// A whole number.
    Number(String),
    /// A text in quotes, as Rust writes it.
    Symbol(String),
    /// `_`.
    Any,
}

/// Restricts a program to the subset.
///
/// # Errors
/// Fails on the first construct outside the subset.
pub fn restrict(program: &Program) -> Result<Datalog, Fault> {
    if let Some(port) = program.ports.iter().find(|port| port.direction == Direction::Size) {
        return needs_batch(port.line, "`.printsize`");
    }
    let relation = |relation: &syntax::Relation| {
        let (name, line) = (identifier(&relation.name), relation.line);
        let columns: Vec<Type> = relation.columns.iter().map(|(_, ty)| *ty).collect();
        if relation.is_equivalence || columns.contains(&Type::Float) {
            return needs_batch(line, if relation.is_equivalence { "`eqrel`" } else { "`float`" });
        }
        if columns.iter().any(|ty| matches!(ty, Type::Record(_))) {
            return needs_batch(line, "a record");
        }
        if name.contains('.') {
            return needs_batch(line, "a component");
        }
        let has =
            |direction| program.ports.iter().any(|port| port.relation == relation.name && port.direction == direction);
        Ok(Relation { is_input: has(Direction::Input), is_output: has(Direction::Output), name, columns, line })
    };
    let relations = program.relations.iter().map(relation).collect::<Result<_, _>>()?;
    let mut rules = Vec::new();
    for (head, body) in program.rules.iter().flat_map(|rule| rule.heads.iter().map(move |head| (head, &rule.body))) {
        let mut rule = Rule { head: atom(head)?, atoms: Vec::new(), comparisons: Vec::new() };
        add(body, &mut rule)?;
        rules.push(rule);
    }
    Ok(Datalog { relations, rules })
}

/// Replaces the only letter of a name that Rust does not allow.
fn identifier(name: &str) -> String {
    name.replace('?', "q_")
}

fn needs_batch<T>(line: usize, construct: &str) -> Result<T, Fault> {
    fault(line, format!("{construct} needs `--batch`, which reads the complete input from files"))
}

/// Adds a formula to the body of a rule.
fn add(formula: &Formula, rule: &mut Rule) -> Result<(), Fault> {
    let line = rule.head.line;
    match formula {
        Formula::Atom(found) => rule.atoms.push(atom(found)?),
        Formula::Comparison(left, sign, right) => rule.comparisons.push((term(left, line)?, sign, term(right, line)?)),
        Formula::And(parts) => parts.iter().try_for_each(|part| add(part, rule))?,
        Formula::Or(_) => return needs_batch(line, "a disjunction"),
        Formula::Not(inner) => {
            return needs_batch(if let Formula::Atom(it) = &**inner { it.line } else { line }, "negation");
        }
    }
    Ok(())
}

fn atom(syntax::Atom { relation, terms, line }: &syntax::Atom) -> Result<Atom, Fault> {
    let terms = terms.iter().map(|found| term(found, *line)).collect::<Result<_, _>>()?;
    Ok(Atom { relation: identifier(relation), terms, line: *line })
}

fn term(term: &syntax::Term, line: usize) -> Result<Term, Fault> {
    Ok(match term {
        syntax::Term::Any => Term::Any,
        syntax::Term::Variable(name) => Term::Variable(identifier(name)),
        syntax::Term::Integer(value) => Term::Number(value.to_string()),
        syntax::Term::Unsigned(value) => Term::Number(value.to_string()),
        syntax::Term::Symbol(text) => Term::Symbol(format!("{text:?}")),
        syntax::Term::Float(_) => return needs_batch(line, "`float`"),
        syntax::Term::Call(..) | syntax::Term::Cast(..) => return needs_batch(line, "an operator or a functor"),
        syntax::Term::Record(_) | syntax::Term::Nil => return needs_batch(line, "a record"),
        syntax::Term::Aggregate(_) => return needs_batch(line, "an aggregate"),
    })
}
