//! The syntax tree of a Datalog program in Soufflé's dialect.

use std::collections::{BTreeMap, BTreeSet};

/// An error with its position.
#[derive(Debug, PartialEq, Eq)]
pub struct Fault {
    /// The line, from 1.
    pub line: usize,
    /// The cause, and if possible the fix.
    pub message: String,
}

/// Returns an error at `line`.
pub fn fault<T>(line: usize, message: impl Into<String>) -> Result<T, Fault> {
    Err(Fault { line, message: message.into() })
}

/// A program. Every port names a declared relation.
#[derive(Debug, Default)]
pub struct Program {
    /// The relations, in the order of their declarations.
    pub relations: Vec<Relation>,
    /// Rules and facts, in order.
    pub rules: Vec<Rule>,
    /// The `.input`, `.output` and `.printsize` directives, one for each relation that they name.
    pub ports: Vec<Port>,
    /// The declared types, each with a type that has the same representation.
    pub types: BTreeMap<String, String>,
    /// The name and the fields of each record type.
    pub records: Vec<(String, Vec<(String, Type)>)>,
}

impl Program {
    /// Returns the position of the relation called `name`, which is used at `line`.
    pub fn relation(&self, name: &str, line: usize) -> Result<usize, Fault> {
        let found = self.relations.iter().position(|relation| relation.name == name);
        found.map_or_else(|| fault(line, format!("`{name}` has no .decl")), Ok)
    }

    /// Returns the representation of the type called `written`, which is used at `line`.
    pub fn representation(&self, written: &str, line: usize) -> Result<Type, Fault> {
        let mut name = written;
        // Each step leads to another declaration, unless they form a cycle.
        for _ in 0..=self.types.len() {
            let record = self.records.iter().position(|(known, _)| known == name).map(|at| Type::Record(Some(at)));
            match (self.types.get(name), record.or(Type::SCALARS.into_iter().find(|ty| ty.name() == name))) {
                (Some(parent), _) => name = parent,
                (None, Some(ty)) => return Ok(ty),
                (None, None) => {
                    let known = "expected number, unsigned, float, symbol, or a type declared with .type";
                    return fault(line, format!("unknown type `{name}`: {known}"));
                }
            }
        }
        fault(line, format!("the type `{written}` is defined in terms of itself"))
    }
}

/// A declared relation.
#[derive(Clone, Debug)]
pub struct Relation {
    /// Its name.
    pub name: String,
    /// The name and type of each column.
    pub columns: Vec<(String, Type)>,
    /// Whether it is declared `eqrel`.
    pub is_equivalence: bool,
    /// The line of its declaration.
    pub line: usize,
}

/// The representation of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    /// A signed integer.
    Number,
    /// An unsigned integer.
    Unsigned,
    /// A floating-point number.
    Float,
    /// A string.
    Symbol,
    /// A record, with its position in [`Program::records`]. One that never leaves its rule needs no declaration.
    Record(Option<usize>),
}

impl Type {
    /// All types but records.
    pub const SCALARS: [Type; 4] = [Type::Number, Type::Unsigned, Type::Float, Type::Symbol];

    /// Returns its name in Datalog.
    pub fn name(self) -> &'static str {
        match self {
            Type::Number => "number",
            Type::Unsigned => "unsigned",
            Type::Float => "float",
            Type::Symbol => "symbol",
            Type::Record(_) => "record",
        }
    }
}

/// A directive that connects a relation to the outside.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Port {
    /// The name of the relation.
    pub relation: String,
    /// The directive.
    pub direction: Direction,
    /// Its parameters, such as `filename`.
    pub parameters: BTreeMap<String, String>,
    /// Its line.
    pub line: usize,
}

/// The kinds of [`Port`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// `.input`.
    Input,
    /// `.output`.
    Output,
    /// `.printsize`.
    Size,
}

/// `heads :- body.`; the body of a fact is an empty conjunction.
#[derive(Clone, Debug)]
pub struct Rule {
    /// The atoms that hold.
    pub heads: Vec<Atom>,
    /// The condition.
    pub body: Formula,
}

/// `edge(x, 3)`.
#[derive(Clone, Debug, PartialEq)]
pub struct Atom {
    /// The name of the relation.
    pub relation: String,
    /// One term for each column.
    pub terms: Vec<Term>,
    /// Its line.
    pub line: usize,
}

/// The body of a rule or of an aggregate.
#[derive(Clone, Debug, PartialEq)]
pub enum Formula {
    /// A relation, or a string constraint such as `contains`.
    Atom(Atom),
    /// `x < y + 1`.
    Comparison(Term, &'static str, Term),
    /// `!formula`.
    Not(Box<Formula>),
    /// Formulas between commas; `true` if there is none.
    And(Vec<Formula>),
    /// Formulas between semicolons; `false` if there is none.
    Or(Vec<Formula>),
}

impl Formula {
    /// Returns the terms of all atoms and comparisons.
    pub fn terms(&self) -> Vec<&Term> {
        match self {
            Formula::Atom(atom) => atom.terms.iter().collect(),
            Formula::Comparison(left, _, right) => vec![left, right],
            Formula::Not(inner) => inner.terms(),
            Formula::And(parts) | Formula::Or(parts) => parts.iter().flat_map(Formula::terms).collect(),
        }
    }
}

/// An argument of an atom or a comparison.
#[derive(Clone, Debug, PartialEq)]
pub enum Term {
    /// `_`.
    Any,
    /// A name.
    Variable(String),
    /// An integer of any numeric type.
    Integer(i128),
    /// An integer with the suffix `u`.
    Unsigned(u64),
    /// A number with a decimal point.
    Float(f64),
    /// A string, without quotes and escapes.
    Symbol(String),
    /// An operator or a built-in functor with its arguments. Unary minus is called `neg`.
    Call(&'static str, Vec<Term>),
    /// `[x, 1]`.
    Record(Vec<Term>),
    /// `nil`, which is a value of every record type.
    Nil,
    /// `as(term, Type)`.
    Cast(Box<Term>, String),
    /// `sum x : { .. }`.
    Aggregate(Box<Aggregate>),
}

/// `count : { body }`, or `sum`, `min`, `max` or `mean` of a target.
#[derive(Clone, Debug, PartialEq)]
pub struct Aggregate {
    /// The name of the function.
    pub function: &'static str,
    /// The aggregated term; none for `count`.
    pub target: Option<Term>,
    /// The rows to aggregate.
    pub body: Formula,
}

impl Term {
    /// Returns this term and all of its subterms, except those inside aggregates.
    pub fn subterms(&self) -> Vec<&Term> {
        let inner = match self {
            Term::Call(_, arguments) | Term::Record(arguments) => arguments.iter().flat_map(Term::subterms).collect(),
            Term::Cast(inner, _) => inner.subterms(),
            _ => Vec::new(),
        };
        [vec![self], inner].concat()
    }

    /// Returns the variable that this term is, with or without a cast.
    pub fn variable(&self) -> Option<&str> {
        match self {
            Term::Variable(name) => Some(name),
            Term::Cast(inner, _) => inner.variable(),
            _ => None,
        }
    }

    /// Returns the variables that are bound when this term is matched with a value.
    pub fn matched(&self) -> Vec<&str> {
        match self {
            Term::Record(fields) => fields.iter().flat_map(Term::matched).collect(),
            Term::Cast(inner, _) => inner.matched(),
            _ => self.variable().into_iter().collect(),
        }
    }

    /// Returns the variables outside aggregates.
    pub fn variables(&self) -> impl Iterator<Item = &str> {
        self.subterms().into_iter().filter_map(Term::variable)
    }

    /// Returns the outermost aggregates.
    pub fn aggregates(&self) -> impl Iterator<Item = &Aggregate> {
        self.subterms().into_iter().filter_map(|term| if let Term::Aggregate(it) = term { Some(&**it) } else { None })
    }
}

impl Aggregate {
    /// Returns all variables of the target and the body, including those of nested aggregates.
    pub fn variables(&self) -> BTreeSet<&str> {
        let terms = self.body.terms().into_iter().chain(&self.target);
        terms.flat_map(|term| term.variables().chain(term.aggregates().flat_map(Aggregate::variables))).collect()
    }
}
