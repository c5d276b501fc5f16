//! Relations as streams of rows at one process: a body is a chain of joins, a relation the union of its rules.
//!
//! Rows come in any order and are never taken back, so that the optimizer may spread them over as many machines as there
//! are. A rule that leads back to its own relation sends its rows to itself.

use super::batch::rust::rust_type;
use super::monotone::{Atom, Datalog, Relation, Rule, Term};
use super::syntax::{Fault, Type, fault};
use std::collections::BTreeMap;
use std::fmt::Write;
use suki_ir::reach::reached;

/// Names that rows and variables may not have: those of locations, words of the language, and Rust's.
pub const TAKEN: &[&str] = &[
    "server", "clients", "process", "cluster", "external", "helper", "tick", "workload", "flow", "output", "self_id",
    "None", "Some", "Ok", "Err", "as", "async", "await", "break", "const", "continue", "crate", "dyn", "else", "enum",
    "extern", "false", "fn", "for", "if", "impl", "in", "let", "loop", "match", "mod", "move", "mut", "pub", "ref",
    "return", "self", "Self", "static", "struct", "super", "trait", "true", "type", "unsafe", "use", "where", "while",
    "abstract", "become", "box", "do", "final", "gen", "macro", "override", "priv", "try", "typeof", "unsized",
    "virtual", "yield", "union", "vec",
];

/// The program in the language of streams.
///
/// # Errors
/// Where a relation is used with other columns than it has, a variable has no value, or a relation has no rows.
pub fn program(mut datalog: Datalog) -> Result<String, Fault> {
    datalog.rules.iter_mut().flat_map(variables_mut).for_each(|name| *name = named(name));
    let datalog = &datalog;
    let mut text = String::from("process server;\nexternal clients;\n\n");
    for rule in &datalog.rules {
        std::iter::once(&rule.head).chain(&rule.atoms).try_for_each(|atom| check(datalog, atom))?;
        check_types(datalog, rule)?;
    }
    for relation in &datalog.relations {
        let name = named(&relation.name);
        let _ = writeln!(text, "let {name}: {} = {};", row_type(relation), rows(datalog, relation)?);
        if relation.is_output {
            let (port, watch) = (&relation.name, format!("{name}_readers"));
            let _ = writeln!(
                text,
                "// A client that sends to \"watch {port}\" receives all rows, including earlier ones.\n\
                 let {watch} = clients.input::<()>(\"watch {port}\").send(server).map(|(client, ())| client).unique();\n\
                 clients.output(\"{port}\", {name}.cross_product({watch}).map(|(row, client)| (client, row)));"
            );
        }
    }
    Ok(text)
}

/// The name in the program: two names stay two.
fn named(name: &str) -> String {
    if TAKEN.contains(&name.trim_end_matches('_')) { format!("{name}_") } else { name.to_string() }
}

/// The names of all variables of a rule.
fn variables_mut(rule: &mut Rule) -> impl Iterator<Item = &mut String> {
    let Rule { head, atoms, comparisons } = rule;
    let compared = comparisons.iter_mut().flat_map(|(one, _, other)| [one, other]);
    let terms = head.terms.iter_mut().chain(atoms.iter_mut().flat_map(|atom| &mut atom.terms)).chain(compared);
    terms.filter_map(|term| match term {
        Term::Variable(name) => Some(name),
        _ => None,
    })
}

/// Whether each variable of a rule has one type, and is compared with its like.
fn check_types(datalog: &Datalog, rule: &Rule) -> Result<(), Fault> {
    let mut types: BTreeMap<&str, Type> = BTreeMap::new();
    for atom in rule.atoms.iter().chain([&rule.head]) {
        for (term, column) in atom.terms.iter().zip(&relation(datalog, atom)?.columns) {
            if let Term::Variable(name) = term
                && *types.entry(name).or_insert(*column) != *column
            {
                return fault(atom.line, format!("`{name}` is used in columns of two different types"));
            }
        }
    }
    let is_text = |term: &Term| match term {
        Term::Variable(name) => types.get(name.as_str()).map(|ty| *ty == Type::Symbol),
        Term::Symbol(_) => Some(true),
        Term::Number(_) => Some(false),
        Term::Any => None,
    };
    for (one, _, other) in &rule.comparisons {
        if let (Some(text), Some(number)) = match (is_text(one), is_text(other)) {
            (Some(true), Some(false)) => (Some(one), Some(other)),
            (Some(false), Some(true)) => (Some(other), Some(one)),
            _ => (None, None),
        } {
            let message = format!("`{}` is not a number, but `{}` is", written(text), written(number));
            return fault(rule.head.line, message);
        }
    }
    Ok(())
}

/// Whether a comparison of constants holds.
fn holds(rule: &Rule, (one, sign, other): &(Term, &str, Term)) -> Result<bool, Fault> {
    let order = match (one, other) {
        (Term::Number(one), Term::Number(other)) => one.parse::<i128>().ok().cmp(&other.parse().ok()),
        (Term::Symbol(one), Term::Symbol(other)) => one.cmp(other),
        (Term::Variable(name), _) | (_, Term::Variable(name)) => return fault(rule.head.line, no_value(name)),
        _ => return fault(rule.head.line, "`_` cannot be compared"),
    };
    Ok(match *sign {
        "=" => order.is_eq(),
        "!=" => order.is_ne(),
        "<" => order.is_lt(),
        "<=" => order.is_le(),
        ">" => order.is_gt(),
        _ => order.is_ge(),
    })
}

fn relation<'d>(datalog: &'d Datalog, atom: &Atom) -> Result<&'d Relation, Fault> {
    let found = datalog.relations.iter().find(|relation| relation.name == atom.relation);
    found.ok_or_else(|| Fault { line: atom.line, message: format!("`{}` has no .decl", atom.relation) })
}

/// Whether an atom has the columns of its relation.
fn check(datalog: &Datalog, atom: &Atom) -> Result<(), Fault> {
    let columns = &relation(datalog, atom)?.columns;
    if columns.len() != atom.terms.len() {
        return fault(
            atom.line,
            format!("`{}` has {} columns, not {}", atom.relation, columns.len(), atom.terms.len()),
        );
    }
    for (term, column) in atom.terms.iter().zip(columns) {
        let fits = match term {
            Term::Number(number) => *column == Type::Number || (*column == Type::Unsigned && !number.starts_with('-')),
            Term::Symbol(_) => *column == Type::Symbol,
            Term::Variable(_) | Term::Any => true,
        };
        if !fits {
            return fault(atom.line, format!("`{}` does not fit its column of `{}`", written(term), atom.relation));
        }
    }
    Ok(())
}

fn written(term: &Term) -> &str {
    match term {
        Term::Variable(text) | Term::Number(text) | Term::Symbol(text) => text,
        Term::Any => "_",
    }
}

fn row_type(relation: &Relation) -> String {
    tuple(relation.columns.iter().map(|column| rust_type(*column)))
}

/// A tuple; of one thing that thing.
fn tuple<S: AsRef<str>>(parts: impl IntoIterator<Item = S>) -> String {
    let parts: Vec<S> = parts.into_iter().collect();
    match parts.as_slice() {
        [one] => one.as_ref().to_string(),
        all => format!("({})", all.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(", ")),
    }
}

/// The stream of a relation's rows, each once.
fn rows(datalog: &Datalog, relation: &Relation) -> Result<String, Fault> {
    let own = || datalog.rules.iter().filter(|rule| rule.head.relation == relation.name);
    let mut parts = Vec::new();
    if relation.is_input {
        let (port, row) = (&relation.name, row_type(relation));
        parts.push(format!("clients.input::<{row}>(\"{port}\").send(server).map(|(_, row)| row)"));
    }
    let constant = || own().filter(|rule| rule.atoms.is_empty());
    let mut facts = Vec::new();
    for rule in constant() {
        let all = rule.comparisons.iter().map(|comparison| holds(rule, comparison));
        if all.collect::<Result<Vec<bool>, _>>()?.into_iter().all(|holds| holds) {
            facts.push(rule);
        }
    }
    // Rules that never hold leave a relation without rows.
    if !facts.is_empty() || (own().count() > 0 && own().count() == constant().count() && parts.is_empty()) {
        let values = facts.iter().map(|fact| head(fact, &[])).collect::<Result<Vec<_>, _>>()?;
        parts.push(format!("server.source_iter(|| vec![{}])", values.join(", ")));
    }
    for rule in own().filter(|rule| !rule.atoms.is_empty()) {
        let rows = derived(rule)?;
        let is_recursive = rule.atoms.iter().any(|atom| leads_to(datalog, &relation.name, &atom.relation));
        parts.push(if is_recursive { format!("{rows}.send(server)") } else { rows });
    }
    let mut parts = parts.into_iter();
    let Some(first) = parts.next() else {
        return fault(relation.line, format!("`{}` has no rows: it has no .input and no rules", relation.name));
    };
    Ok(parts.fold(first, |all, part| format!("{all}.union({part})")) + ".unique()")
}

/// Whether rows of `to` are made of those of `from`, over however many rules.
fn leads_to(datalog: &Datalog, from: &str, to: &str) -> bool {
    let rules = |relation| datalog.rules.iter().filter(move |rule| rule.head.relation == relation);
    reached([to], |at| rules(at).flat_map(|rule| &rule.atoms).map(|atom| atom.relation.as_str())).contains(from)
}

/// What an element of a stream looks like.
#[derive(Clone)]
enum Shape<'r> {
    Variable(&'r str),
    /// Nobody needs it.
    Any,
    Tuple(Vec<Shape<'r>>),
}

impl<'r> Shape<'r> {
    fn of(names: &[&'r str]) -> Self {
        Shape::Tuple(names.iter().map(|name| Shape::Variable(name)).collect())
    }

    /// The pattern, with `_` for what is not `used`.
    fn pattern(&self, used: &[&str]) -> String {
        match self {
            Shape::Variable(name) if used.contains(name) => (*name).to_string(),
            Shape::Variable(_) | Shape::Any => "_".into(),
            Shape::Tuple(parts) => {
                let parts: Vec<String> = parts.iter().map(|part| part.pattern(used)).collect();
                if !parts.is_empty() && parts.iter().all(|part| part == "_") { "_".into() } else { tuple(parts) }
            }
        }
    }
}

/// A stream with what its elements look like.
struct Rows<'r> {
    stream: String,
    shape: Shape<'r>,
}

impl<'r> Rows<'r> {
    /// The rows of an atom's relation that fit it.
    fn of(atom: &'r Atom) -> Self {
        let (mut conditions, mut compared, mut shape) = (Vec::new(), Vec::new(), Vec::new());
        let columns: Vec<String> = (1..=atom.terms.len()).map(|at| format!("column_{at}")).collect();
        for (at, term) in atom.terms.iter().enumerate() {
            let column = columns[at].as_str();
            let mut is = |value: &str| {
                compared.push(column);
                conditions.push(format!("{column} == {value}"));
            };
            shape.push(Shape::Any);
            match term {
                Term::Any => {}
                Term::Number(number) => is(&format!("&{number}")),
                Term::Symbol(text) => is(text),
                Term::Variable(name) => match atom.terms[..at].iter().position(|earlier| earlier == term) {
                    Some(earlier) => {
                        is(&columns[earlier]);
                        compared.push(&columns[earlier]);
                    }
                    None => shape[at] = Shape::Variable(name),
                },
            }
        }
        let mut stream = named(&atom.relation);
        if !conditions.is_empty() {
            let row = columns.iter().map(|column| if compared.contains(&column.as_str()) { column } else { "_" });
            let _ = write!(stream, ".filter(|{}| {})", tuple(row), conditions.join(" && "));
        }
        Rows { stream, shape: Shape::Tuple(shape) }
    }

    /// The same elements as `made`, an expression in which `used` occur.
    fn map(self, made: &str, used: &[&str]) -> String {
        let pattern = self.shape.pattern(used);
        if pattern == made { self.stream } else { format!("{}.map(|{pattern}| {made})", self.stream) }
    }

    /// Pairs of a key and the rest.
    fn keyed(self, key: &[&str], rest: &[&str]) -> String {
        self.map(&format!("({}, {})", tuple(key), tuple(rest)), &[key, rest].concat())
    }
}

/// The rows that one rule makes.
fn derived(rule: &Rule) -> Result<String, Fault> {
    let mut left: Vec<&Atom> = rule.atoms.iter().collect();
    let first = left.remove(0);
    let (mut rows, mut bound) = (Rows::of(first), variables(first));
    while !left.is_empty() {
        // Those that share a variable first: all pairs are many.
        let shares = |atom: &&Atom| variables(atom).iter().any(|name| bound.contains(name));
        let atom = left.remove(left.iter().position(shares).unwrap_or(0));
        let later = needed(rule, &left);
        let own = variables(atom);
        let key: Vec<&str> = bound.iter().copied().filter(|name| own.contains(name)).collect();
        let rest = |names: &[_]| -> Vec<_> {
            names.iter().copied().filter(|name| !key.contains(name) && later.contains(name)).collect()
        };
        let (old, fresh) = (rest(&bound), rest(&own));
        let values = Shape::Tuple(vec![Shape::of(&old), Shape::of(&fresh)]);
        rows = if key.is_empty() {
            let (one, other) = (rows.map(&tuple(&old), &old), Rows::of(atom).map(&tuple(&fresh), &fresh));
            Rows { stream: format!("{one}.cross_product({other})"), shape: values }
        } else {
            let (one, other) = (rows.keyed(&key, &old), Rows::of(atom).keyed(&key, &fresh));
            Rows { stream: format!("{one}.join({other})"), shape: Shape::Tuple(vec![Shape::of(&key), values]) }
        };
        bound = [key, old, fresh].concat();
    }
    let conditions = rule.comparisons.iter().map(|(one, sign, other)| compared(rule, &bound, one, sign, other));
    let conditions = conditions.collect::<Result<Vec<_>, _>>()?;
    if !conditions.is_empty() {
        let used: Vec<&str> =
            rule.comparisons.iter().flat_map(|(one, _, other)| [written(one), written(other)]).collect();
        let _ = write!(rows.stream, ".filter(|{}| {})", rows.shape.pattern(&used), conditions.join(" && "));
    }
    let used: Vec<&str> = rule.head.terms.iter().map(written).collect();
    Ok(rows.map(&head(rule, &bound)?, &used))
}

/// What is wanted of the variables once only `left` is to be joined.
fn needed<'r>(rule: &'r Rule, left: &[&'r Atom]) -> Vec<&'r str> {
    let compared = rule.comparisons.iter().flat_map(|(one, _, other)| [one, other]);
    let terms = rule.head.terms.iter().chain(compared).chain(left.iter().flat_map(|atom| &atom.terms));
    terms.map(written).collect()
}

/// The variables of an atom, each once.
fn variables(atom: &Atom) -> Vec<&str> {
    let mut found: Vec<&str> = Vec::new();
    for term in &atom.terms {
        if let Term::Variable(name) = term
            && !found.contains(&name.as_str())
        {
            found.push(name);
        }
    }
    found
}

/// A comparison of references to variables, and of numbers and texts.
fn compared(rule: &Rule, bound: &[&str], one: &Term, sign: &str, other: &Term) -> Result<String, Fault> {
    let line = rule.head.line;
    for term in [one, other] {
        match term {
            Term::Variable(name) if !bound.contains(&name.as_str()) => return fault(line, no_value(name)),
            Term::Any => return fault(line, "`_` cannot be compared"),
            _ => {}
        }
    }
    // Variables are references.
    let value = |term: &Term, beside: &Term| match (term, beside) {
        (Term::Variable(name), Term::Number(_)) => format!("*{name}"),
        (Term::Variable(name), Term::Symbol(_)) => format!("{name}.as_str()"),
        _ => written(term).to_string(),
    };
    let sign = if sign == "=" { "==" } else { sign };
    Ok(format!("{} {sign} {}", value(one, other), value(other, one)))
}

fn no_value(name: &str) -> String {
    format!("`{name}` is unbound: it appears in no relation of the rule's body")
}

/// The row that a rule makes.
fn head(rule: &Rule, bound: &[&str]) -> Result<String, Fault> {
    let Atom { terms, line, .. } = &rule.head;
    let values = terms.iter().enumerate().map(|(at, term)| match term {
        Term::Variable(name) if !bound.contains(&name.as_str()) => fault(*line, no_value(name)),
        // The last use may take it.
        Term::Variable(name) if terms[at + 1..].contains(term) => Ok(format!("{name}.clone()")),
        Term::Variable(text) | Term::Number(text) => Ok(text.clone()),
        Term::Symbol(text) => Ok(format!("{text}.to_string()")),
        Term::Any => fault(*line, "`_` is unbound"),
    });
    Ok(tuple(values.collect::<Result<Vec<_>, _>>()?))
}
