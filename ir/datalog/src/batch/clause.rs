//! Normalizes rules into clauses: one head, a conjunction of simple goals, and a type for every value.

use super::scoping::{Literal, Scoping, conjunctions};
use super::types::{Class, Slot, Types};
use crate::syntax::{Aggregate, Atom, Fault, Program, Term, Type, fault};
use std::collections::{BTreeMap, BTreeSet};

/// A term without aggregates and ranges.
#[derive(Clone, Debug)]
pub struct Expression {
    /// Its type. For a variable, this also identifies it.
    pub slot: Slot,
    /// Its structure.
    pub node: Node,
}

/// The kinds of [`Expression`].
#[derive(Clone, Debug)]
pub enum Node {
    /// The variable with the expression's slot.
    Variable,
    /// An integer literal of any numeric type.
    Integer(i128),
    /// A floating-point literal.
    Float(f64),
    /// A string literal.
    Symbol(String),
    /// An operator or a functor.
    Call(&'static str, Vec<Expression>),
    /// A record. In a positive goal and beside `=`, each field is a variable, a literal or a record.
    Record(Vec<Expression>),
    /// `nil`.
    Nil,
    /// The field at a position of the record in a variable, which is not `nil`.
    Field(Slot, usize),
}

impl Expression {
    /// Creates the expression that reads a variable.
    pub fn variable(slot: Slot) -> Self {
        Self { slot, node: Node::Variable }
    }

    /// Returns every occurrence of a variable.
    pub fn variables(&self) -> Vec<Slot> {
        match &self.node {
            Node::Variable => vec![self.slot],
            Node::Field(record, _) => vec![*record],
            Node::Call(_, arguments) | Node::Record(arguments) => {
                arguments.iter().flat_map(Expression::variables).collect()
            }
            Node::Integer(_) | Node::Float(_) | Node::Symbol(_) | Node::Nil => Vec::new(),
        }
    }

    /// Returns whether all of its variables are `bound`.
    pub fn is_bound(&self, bound: &[Slot]) -> bool {
        self.variables().iter().all(|slot| bound.contains(slot))
    }

    /// Returns whether evaluating it can stop the program.
    pub fn may_fail(&self) -> bool {
        if let Node::Record(fields) = &self.node {
            return fields.iter().any(Expression::may_fail);
        }
        let Node::Call(function, arguments) = &self.node else { return false };
        let is_nonzero = |divisor: &Expression| matches!(divisor.node, Node::Integer(value) if value != 0);
        matches!(*function, "/" | "%") && !is_nonzero(&arguments[1])
            || matches!(*function, "substr" | "to_number" | "to_unsigned" | "to_float")
            || arguments.iter().any(Expression::may_fail)
    }
}

/// A relation with an expression for each column that is not `_`.
#[derive(Clone, Debug)]
pub struct Pattern {
    /// The position of the relation in the program.
    pub relation: usize,
    /// The columns. In a positive goal, each is a variable, a literal or a record.
    pub columns: Vec<Option<Expression>>,
}

/// One condition of a clause.
#[derive(Clone, Debug)]
pub enum Goal {
    /// The relation has such a row.
    Positive(Pattern),
    /// The relation has no such row.
    Negative(Pattern),
    /// A comparison, or `contains` or `match` with an optional `!`. An equation binds the unbound variables of one side.
    Test(Expression, &'static str, Expression),
    /// Binds a variable to each value of `range` with these arguments.
    Range(Slot, Vec<Expression>),
    /// Binds a variable to the result of an aggregate.
    Group(Group),
}

/// An aggregate.
#[derive(Clone, Debug)]
pub struct Group {
    /// The variable for its value.
    pub result: Slot,
    /// `count`, `sum`, `min`, `max` or `mean`.
    pub function: &'static str,
    /// The aggregated expression; none for `count`.
    pub target: Option<Expression>,
    /// The variables that it takes from the enclosing conjunction.
    pub key: Vec<Slot>,
    /// The rows to aggregate.
    pub body: Vec<Goal>,
    /// Whether rows that differ only at a `_` are aggregated separately.
    pub counts_wildcards: bool,
}

impl Goal {
    /// Returns the expressions that it evaluates or matches in its own conjunction.
    pub fn expressions(&self) -> Vec<&Expression> {
        match self {
            Goal::Positive(pattern) | Goal::Negative(pattern) => pattern.columns.iter().flatten().collect(),
            Goal::Test(left, _, right) => vec![left, right],
            Goal::Range(_, arguments) => arguments.iter().collect(),
            Goal::Group(_) => Vec::new(),
        }
    }

    /// Returns the variables of its conjunction that it reads or matches.
    pub fn variables(&self) -> Vec<Slot> {
        match self {
            Goal::Group(group) => group.key.clone(),
            _ => self.expressions().into_iter().flat_map(Expression::variables).collect(),
        }
    }

    /// Returns the variable that stands for the value of a range or an aggregate.
    pub fn result(&self) -> Option<Slot> {
        match self {
            Goal::Range(result, _) | Goal::Group(Group { result, .. }) => Some(*result),
            Goal::Positive(_) | Goal::Negative(_) | Goal::Test(..) => None,
        }
    }

    /// Returns the relations that it reads. Those that must be complete come with the name of the construct that needs that.
    pub fn relations(&self) -> Vec<(usize, Option<&'static str>)> {
        match self {
            Goal::Positive(pattern) => vec![(pattern.relation, None)],
            Goal::Negative(pattern) => vec![(pattern.relation, Some("negation"))],
            Goal::Group(group) => {
                group.body.iter().flat_map(Goal::relations).map(|(at, _)| (at, Some("an aggregate"))).collect()
            }
            Goal::Test(..) | Goal::Range(..) => Vec::new(),
        }
    }
}

/// A normalized rule.
#[derive(Debug)]
pub struct Clause {
    /// The position of the head's relation in the program.
    pub relation: usize,
    /// The columns of the head.
    pub head: Vec<Expression>,
    /// The conditions, in textual order.
    pub body: Vec<Goal>,
    /// The type of each slot.
    pub types: Vec<Type>,
    /// The names of the variables that the author wrote.
    pub names: BTreeMap<Slot, String>,
    /// The line of the head.
    pub line: usize,
}

/// Returns the clauses of all rules: one for each head and each alternative of the body.
///
/// # Errors
/// Fails on unknown relations, wrong numbers of columns, type errors and invalid witnesses.
pub fn clauses(program: &Program) -> Result<Vec<Clause>, Fault> {
    let mut clauses = Vec::new();
    for (head, rule) in program.rules.iter().flat_map(|rule| rule.heads.iter().map(move |head| (head, rule))) {
        for literals in conjunctions(program, &rule.body, head.line)? {
            let (types, names, integers) = Default::default();
            let mut builder = Builder { program, types, names, integers, line: head.line };
            let mut level = builder.level(&literals, &head.terms.iter().collect::<Vec<_>>(), BTreeMap::new())?;
            let Pattern { relation, columns } = builder.pattern(head, &mut level)?;
            let Some(columns) = columns.into_iter().collect() else { return fault(head.line, "`_` is unbound") };
            builder.types.unify_fields(program).or_else(|why| fault(head.line, why))?;
            let (types, names) = (builder.types.solved(), builder.names);
            builder.integers.iter().try_for_each(|(slot, value)| check_range(*value, types[*slot], head.line))?;
            clauses.push(Clause { relation, head: columns, body: level.goals, types, names, line: head.line });
        }
    }
    Ok(clauses)
}

/// Fails unless an integer literal is a value of its type.
fn check_range(value: i128, ty: Type, line: usize) -> Result<(), Fault> {
    let is_outside = match ty {
        Type::Number => i64::try_from(value).is_err(),
        Type::Unsigned => u64::try_from(value).is_err(),
        Type::Float | Type::Symbol | Type::Record(_) => false,
    };
    if is_outside { fault(line, format!("{value} is outside the range of `{}`", ty.name())) } else { Ok(()) }
}

/// One conjunction under construction: the body of a rule or of an aggregate.
struct Level<'a> {
    variables: BTreeMap<&'a str, Slot>,
    scoping: Scoping<'a>,
    goals: Vec<Goal>,
}

struct Builder<'a> {
    program: &'a Program,
    types: Types,
    names: BTreeMap<Slot, String>,
    /// The integer literals, whose ranges are checked once their types are known.
    integers: Vec<(Slot, i128)>,
    /// The line for errors.
    line: usize,
}

impl<'a> Builder<'a> {
    /// Translates a conjunction whose variables are also read by `results`, and some of which are `given` from outside.
    fn level(
        &mut self,
        literals: &[Literal<'a>],
        results: &[&'a Term],
        given: BTreeMap<&'a str, Slot>,
    ) -> Result<Level<'a>, Fault> {
        let scoping = Scoping::of(self.program, literals, results, given.keys().copied().collect(), self.line)?;
        let mut level = Level { variables: given, scoping, goals: Vec::new() };
        for name in level.scoping.visible.clone() {
            level.variables.entry(name).or_insert_with(|| {
                let slot = self.types.fresh(Class::ANY);
                self.names.insert(slot, name.to_string());
                slot
            });
        }
        for literal in literals {
            let goal = match *literal {
                Literal::Negative(atom) => Goal::Negative(self.pattern(atom, &mut level)?),
                Literal::Positive(atom) => {
                    let mut pattern = self.pattern(atom, &mut level)?;
                    self.name_computed(pattern.columns.iter_mut().flatten().collect(), &mut level);
                    Goal::Positive(pattern)
                }
                Literal::Test(left, sign, right) => {
                    // `_ = max ..` asks only for the witnesses.
                    let mut side = |term: &'a Term| match (term, sign) {
                        (Term::Any, "=") => Ok(Expression::variable(self.types.fresh(Class::ANY))),
                        _ => self.expression(term, &mut level),
                    };
                    let (mut left, mut right) = (side(left)?, side(right)?);
                    let class = match sign {
                        "=" | "!=" => Class::ANY,
                        "<" | "<=" | ">" | ">=" => Class::SCALAR,
                        _ => Class::of(Type::Symbol),
                    };
                    self.unify(&[&left, &right], class, &format!("the operands of `{sign}`"))?;
                    let is_matched = |side: &&mut Expression| sign == "=" && matches!(side.node, Node::Record(_));
                    self.name_computed([&mut left, &mut right].into_iter().filter(is_matched).collect(), &mut level);
                    Goal::Test(left, sign, right)
                }
            };
            level.goals.push(goal);
        }
        Ok(level)
    }

    /// Replaces each computed part of `patterns` by a new variable, and adds the equation between the two.
    fn name_computed(&mut self, patterns: Vec<&mut Expression>, level: &mut Level<'a>) {
        for part in patterns {
            if let Node::Record(fields) = &mut part.node {
                self.name_computed(fields.iter_mut().collect(), level);
            } else if matches!(part.node, Node::Call(..)) || level.goals.iter().any(|it| it.result() == Some(part.slot))
            {
                let variable = Expression::variable(self.types.like(part.slot));
                level.goals.push(Goal::Test(variable.clone(), "=", std::mem::replace(part, variable)));
            }
        }
    }

    fn pattern(&mut self, atom: &'a Atom, level: &mut Level<'a>) -> Result<Pattern, Fault> {
        let relation = self.program.relation(&atom.relation, atom.line)?;
        let declared = &self.program.relations[relation].columns;
        if declared.len() != atom.terms.len() {
            return fault(
                atom.line,
                format!("`{}` has {} columns, not {}", atom.relation, declared.len(), atom.terms.len()),
            );
        }
        self.line = atom.line;
        let mut columns = Vec::new();
        for (term, (column, ty)) in atom.terms.iter().zip(declared) {
            let expression = (*term != Term::Any).then(|| self.expression(term, level)).transpose()?;
            if let Some(expression) = &expression {
                self.unify(&[expression], Class::of(*ty), &format!("the column `{column}` of `{}`", atom.relation))?;
            }
            columns.push(expression);
        }
        Ok(Pattern { relation, columns })
    }

    /// Gives all `expressions` one type of `class`, and returns a new slot of that type. `user` needs that.
    fn unify(&mut self, expressions: &[&Expression], class: Class, user: &str) -> Result<Slot, Fault> {
        let slot = self.types.fresh(class);
        for expression in expressions {
            if let Err((due, found)) = self.types.unify(slot, expression.slot) {
                let (due, found) = (due.describe(self.program), found.describe(self.program));
                let value = self.names.get(&expression.slot).map_or("this value".into(), |name| format!("`{name}`"));
                return fault(self.line, format!("expected {due} for {user}, but {value} is {found}"));
            }
        }
        Ok(slot)
    }

    fn expression(&mut self, term: &'a Term, level: &mut Level<'a>) -> Result<Expression, Fault> {
        let (class, node) = match term {
            Term::Any => return fault(self.line, "`_` can only stand alone in a column, in a field or beside `=`"),
            Term::Variable(name) => return Ok(Expression::variable(level.variables[name.as_str()])),
            Term::Integer(value) => (Class::NUMERIC, Node::Integer(*value)),
            Term::Unsigned(value) => (Class::of(Type::Unsigned), Node::Integer((*value).into())),
            Term::Float(value) => (Class::of(Type::Float), Node::Float(*value)),
            Term::Symbol(text) => (Class::of(Type::Symbol), Node::Symbol(text.clone())),
            Term::Cast(inner, ty) => {
                let (inner, due) = (self.expression(inner, level)?, self.program.representation(ty, self.line)?);
                self.unify(&[&inner], Class::of(due), "`as`, which converts nothing (use `to_number` or its like)")?;
                return Ok(inner);
            }
            Term::Nil => (Class::RECORD, Node::Nil),
            Term::Record(fields) => return self.record(fields, level),
            Term::Call(function, arguments) => return self.call(function, arguments, level),
            Term::Aggregate(aggregate) => return self.aggregate(aggregate, level).map(Expression::variable),
        };
        let slot = self.types.fresh(class);
        if let Node::Integer(value) = node {
            self.integers.push((slot, value));
        }
        Ok(Expression { slot, node })
    }

    fn record(&mut self, terms: &'a [Term], level: &mut Level<'a>) -> Result<Expression, Fault> {
        let field = |term: &'a Term| match term {
            Term::Any => {
                let slot = self.types.fresh(Class::ANY);
                self.names.insert(slot, "_".into());
                Ok(Expression::variable(slot))
            }
            _ => self.expression(term, level),
        };
        let fields = terms.iter().map(field).collect::<Result<Vec<_>, _>>()?;
        Ok(Expression {
            slot: self.types.record(fields.iter().map(|it| it.slot).collect()),
            node: Node::Record(fields),
        })
    }

    fn call(&mut self, function: &'static str, terms: &'a [Term], level: &mut Level<'a>) -> Result<Expression, Fault> {
        let arguments = terms.iter().map(|term| self.expression(term, level)).collect::<Result<Vec<_>, _>>()?;
        let (all, user) = (arguments.iter().collect::<Vec<_>>(), &format!("`{function}`"));
        let symbol = Class::of(Type::Symbol);
        all.iter().try_for_each(|argument| self.unify(&[argument], Class::SCALAR, user).map(drop))?;
        let slot = match function {
            "+" | "min" | "max" => self.unify(&all, Class::ANY, user)?,
            "-" | "*" | "/" | "^" | "neg" | "range" => self.unify(&all, Class::NUMERIC, user)?,
            "cat" => self.unify(&all, symbol, user)?,
            "substr" => self
                .unify(&all[1..], Class::of(Type::Number), user)
                .and_then(|_| self.unify(&all[..1], symbol, user))?,
            "strlen" => self.unify(&all, symbol, user).map(|_| self.types.fresh(Class::INTEGER))?,
            "to_number" => self.types.fresh(Class::of(Type::Number)),
            "to_unsigned" => self.types.fresh(Class::of(Type::Unsigned)),
            "to_float" => self.types.fresh(Class::of(Type::Float)),
            "to_string" => self.types.fresh(symbol),
            _ => self.unify(&all, Class::INTEGER, user)?,
        };
        if function == "range" {
            level.goals.push(Goal::Range(slot, arguments));
            return Ok(Expression::variable(slot));
        }
        Ok(Expression { slot, node: Node::Call(function, arguments) })
    }

    /// Adds the goals of an aggregate, and returns the variable for its value.
    fn aggregate(&mut self, aggregate: &'a Aggregate, level: &mut Level<'a>) -> Result<Slot, Fault> {
        let (function, roles) = (aggregate.function, level.scoping.roles(aggregate));
        let slots = |names: &BTreeSet<&'a str>| -> BTreeMap<&'a str, Slot> {
            names.iter().map(|name| (*name, level.variables[name])).collect()
        };
        let (key, witnesses) = (slots(&roles.injected), slots(&roles.witnesses));
        let (body, target) = self.rows(aggregate, &roles.literals, key.clone())?;
        let (targets, user) = (target.iter().collect::<Vec<_>>(), &format!("`{function}`"));
        let result = match function {
            "count" => self.types.fresh(Class::INTEGER),
            "sum" => self.unify(&targets, Class::NUMERIC, user)?,
            "mean" => self.unify(&targets, Class::NUMERIC, user).map(|_| self.types.fresh(Class::of(Type::Float)))?,
            _ => self.unify(&targets, Class::SCALAR, user)?,
        };
        // Soufflé evaluates a complex body into a set of its named variables, except for `count`.
        let counts_wildcards = function == "count" || is_simple(&body);
        let is_wildcard = |slot: Slot| self.names.get(&slot).is_some_and(|name| name == "_");
        if !counts_wildcards
            && matches!(function, "sum" | "mean")
            && body.iter().flat_map(Goal::variables).any(is_wildcard)
        {
            return fault(self.line, format!("`_` in a record is not supported in this {user}: name the field"));
        }
        let group = Group { result, function, target, key: key.values().copied().collect(), body, counts_wildcards };
        level.goals.push(Goal::Group(group));
        if !witnesses.is_empty() {
            // The witnesses are those of all rows that have the extreme value.
            let (body, target) = self.rows(aggregate, &roles.literals, key.into_iter().chain(witnesses).collect())?;
            level.goals.extend(body);
            if let Some(target) = target {
                self.unify(&[&target, &Expression::variable(result)], Class::ANY, user)?;
                level.goals.push(Goal::Test(target, "=", Expression::variable(result)));
            }
        }
        Ok(result)
    }

    /// Translates the body and the target of an aggregate, with new variables for all but those that are `given`.
    fn rows(
        &mut self,
        aggregate: &'a Aggregate,
        literals: &[Literal<'a>],
        given: BTreeMap<&'a str, Slot>,
    ) -> Result<(Vec<Goal>, Option<Expression>), Fault> {
        let mut inner = self.level(literals, &aggregate.target.iter().collect::<Vec<_>>(), given)?;
        let target = aggregate.target.as_ref().map(|target| self.expression(target, &mut inner)).transpose()?;
        Ok((inner.goals, target))
    }
}

/// Returns whether a body scans at most one relation, with a different variable in each column.
fn is_simple(body: &[Goal]) -> bool {
    let mut generators = body.iter().filter(|goal| !matches!(goal, Goal::Negative(_) | Goal::Test(..)));
    match (generators.next(), generators.next()) {
        (Some(goal @ Goal::Positive(_)), None) => {
            let variables = goal.variables();
            variables.iter().collect::<BTreeSet<_>>().len() == variables.len()
        }
        (first, _) => first.is_none(),
    }
}
