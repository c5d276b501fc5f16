//! Translates the body of a clause into a chain of operators, in a greedy order.

mod index;

use super::Output;
use super::clause::{Clause, Expression, Goal, Group, Node, Pattern};
use super::rust::{Access, Shape, Writer, rust_type, tuple};
use super::types::Slot;
use crate::syntax::{Fault, Type, fault};

/// The loop of a recursive stratum.
pub struct Loop {
    /// The name of the scope.
    pub name: String,
    /// Each relation of the stratum, with the stream of the rows that are new in a round.
    pub new_rows: Vec<(usize, String)>,
}

impl Loop {
    /// Returns the stream of a relation's new rows, if it belongs to this loop.
    pub fn new_rows_of(&self, relation: usize) -> Option<&str> {
        self.new_rows.iter().find(|(own, _)| *own == relation).map(|(_, name)| name.as_str())
    }
}

/// A stream of assignments to variables.
#[derive(Clone)]
struct Rows {
    stream: String,
    shape: Shape,
}

/// Variables, each with the pattern that its value must match.
type Matches<'e> = Vec<(Expression, &'e Expression)>;

/// The way in which a conjunction is evaluated.
#[derive(Clone, Copy)]
struct Mode<'a> {
    /// The loop that its rows are in, if any.
    inside: Option<&'a Loop>,
    /// Whether each assignment must occur exactly once, even after variables have been dropped.
    keeps_duplicates: bool,
    /// Whether the value at a `_` is part of an assignment.
    counts_wildcards: bool,
    /// `min` or `max`, and the variable of which only that value matters.
    extreme: Option<(&'static str, Slot)>,
}

/// Translates one clause.
pub struct Joiner<'a> {
    clause: &'a Clause,
    writer: Writer<'a>,
    output: &'a mut Output,
}

impl<'a> Joiner<'a> {
    /// Creates a translator that adds its auxiliary streams to `output`.
    pub fn new(clause: &'a Clause, output: &'a mut Output) -> Self {
        Self { clause, writer: Writer::new(clause), output }
    }

    /// Returns the row of a clause without a body.
    pub fn fact(&self) -> Result<String, Fault> {
        self.require(self.clause.head.iter().flat_map(Expression::variables), &[])?;
        Ok(tuple(self.clause.head.iter().map(|column| self.writer.value(column, Access::Borrowed))))
    }

    /// Returns the stream of the rows that the clause derives.
    ///
    /// In a loop, `delta` is the position of the goal that reads only the new rows of its relation.
    pub fn derive(&mut self, delta: Option<(&Loop, usize)>) -> Result<String, Fault> {
        let (head, mut goals) = (&self.clause.head, self.clause.body.iter().collect::<Vec<_>>());
        let mode = Mode {
            inside: delta.map(|(inside, _)| inside),
            keeps_duplicates: false,
            counts_wildcards: false,
            extreme: None,
        };
        let start = delta.and_then(|(_, position)| match goals.remove(position) {
            Goal::Positive(pattern) => Some(self.scan(pattern, mode)),
            _ => None,
        });
        let wanted: Vec<Slot> = head.iter().flat_map(Expression::variables).collect();
        let rows = self.solve(goals, start, &wanted, mode)?;
        Ok(self.map(&rows, &[head]))
    }

    /// Fails unless all `variables` are `bound`.
    fn require(&self, variables: impl IntoIterator<Item = Slot>, bound: &[Slot]) -> Result<(), Fault> {
        let unbound: Vec<Slot> = variables.into_iter().filter(|slot| !bound.contains(slot)).collect();
        let Some(name) = unbound.iter().find_map(|slot| self.clause.names.get(slot)) else { return Ok(()) };
        let fix = "it must be a column of a positive atom, or equal to a bound value";
        fault(self.clause.line, format!("`{name}` is unbound: {fix}"))
    }

    /// Applies all goals to `start`. The result binds at least the `wanted` variables.
    fn solve(
        &mut self,
        mut goals: Vec<&Goal>,
        start: Option<Rows>,
        wanted: &[Slot],
        mode: Mode,
    ) -> Result<Rows, Fault> {
        let first = goals.iter().position(|goal| matches!(goal, Goal::Positive(_))).filter(|_| start.is_none());
        let mut rows = match (start, first.map(|position| goals.remove(position))) {
            (Some(rows), _) => rows,
            (None, Some(Goal::Positive(pattern))) => self.assignments(pattern, mode),
            (None, _) => Rows { stream: self.output.unit(), shape: Shape::of(&[]) },
        };
        while !goals.is_empty() {
            let bound = rows.shape.variables();
            // Only its own goal may bind the value of a range or an aggregate.
            let pending: Vec<Slot> = goals.iter().filter_map(|goal| goal.result()).collect();
            let computed: Vec<Slot> =
                goals.iter().filter_map(|goal| binding(goal, &bound)).flat_map(|it| it.0.variables()).collect();
            let ready =
                goals.iter().enumerate().filter(|(_, goal)| !goal.variables().iter().any(|it| pending.contains(it)));
            let ranks = ready.filter_map(|(position, goal)| Some((rank(goal, &bound, &computed)?, position)));
            let Some((_, position)) = ranks.min() else {
                self.require(goals.iter().flat_map(|goal| goal.variables()), &bound)?;
                return fault(self.clause.line, "the values of this rule depend on each other");
            };
            let goal = goals.remove(position);
            let lookup = match goal {
                Goal::Positive(pattern) => self.take_lookup(pattern, &mut goals, &bound, mode),
                _ => None,
            };
            let later: Vec<Slot> =
                goals.iter().flat_map(|goal| goal.variables()).chain(wanted.iter().copied()).collect();
            rows = match goal {
                Goal::Positive(pattern) => match lookup {
                    Some(lookup) => self.look_up(&rows, pattern, &lookup, &later, mode),
                    None => self.join(&rows, pattern, &later, mode),
                },
                Goal::Negative(pattern) => self.exclude(&rows, pattern, &later, mode),
                Goal::Test(left, sign, right) => match binding(goal, &bound) {
                    Some((pattern, value)) => self.bind(&rows, pattern, value, &later),
                    None => self.filter(rows, &[(left, sign, right)]),
                },
                Goal::Range(variable, arguments) => self.range(&rows, *variable, arguments, &later),
                Goal::Group(group) => self.group(rows, group, &later, mode)?,
            };
        }
        self.require(wanted.iter().copied(), &rows.shape.variables())?;
        Ok(rows)
    }

    /// Returns the stream of one tuple of expressions for each row, or of a pair of two such tuples.
    fn map(&self, rows: &Rows, tuples: &[&[Expression]]) -> String {
        let all = || tuples.iter().copied().flatten();
        let uses: Vec<Slot> = all().flat_map(Expression::variables).collect();
        let values = |part: &&[Expression]| tuple(part.iter().map(|it| self.writer.value(it, Access::Owned(&uses))));
        let (stream, pattern, body) =
            (&rows.stream, self.writer.pattern(&rows.shape, &uses), tuple(tuples.iter().map(values)));
        if pattern == body {
            return stream.clone();
        }
        if all().all(|it| matches!(it.node, Node::Variable)) {
            return format!("{stream}.map(|{pattern}| {body})");
        }
        let ty = tuple(tuples.iter().map(|part| self.writer.row_type(part.iter().map(|it| it.slot))));
        format!("{stream}.map(|{pattern}| -> {ty} {{ {body} }})")
    }

    /// Like [`Self::map`], for tuples of variables.
    fn project(&self, rows: &Rows, tuples: &[&[Slot]]) -> String {
        let tuples: Vec<Vec<Expression>> = tuples.iter().map(|slots| expressions(slots)).collect();
        self.map(rows, &tuples.iter().map(Vec::as_slice).collect::<Vec<_>>())
    }

    fn filter(&self, mut rows: Rows, tests: &[(&Expression, &str, &Expression)]) -> Rows {
        let used: Vec<Slot> =
            tests.iter().flat_map(|(left, _, right)| [left.variables(), right.variables()].concat()).collect();
        let tests: Vec<String> = tests.iter().map(|(left, sign, right)| self.writer.test(left, sign, right)).collect();
        if !tests.is_empty() {
            rows.stream += &format!(".filter(|{}| {})", self.writer.pattern(&rows.shape, &used), tests.join(" && "));
        }
        rows
    }

    /// Returns the rows that match a positive atom. For a relation of the current loop, these are the new rows.
    fn scan(&mut self, pattern: &Pattern, mode: Mode) -> Rows {
        let (mut seen, mut open) = (Vec::new(), Vec::new());
        let columns = pattern.columns.iter().map(|column| match column {
            None => Shape::Ignored,
            Some(part) => Shape::Variable(self.receiver(part, &mut seen, &mut open)),
        });
        let shape = Shape::Tuple(columns.collect());
        self.destructure(Rows { stream: self.stream_of(pattern, mode), shape }, open)
    }

    /// Scans an atom, and merges the rows that differ only at a `_` if an aggregate must count them once.
    fn assignments(&mut self, pattern: &Pattern, mode: Mode) -> Rows {
        let rows = self.scan(pattern, mode);
        let variables = rows.shape.variables();
        match mode.keeps_duplicates && !mode.counts_wildcards && has_wildcard(pattern) {
            true => Rows { stream: self.project(&rows, &[&variables]) + ".unique()", shape: Shape::of(&variables) },
            false => rows,
        }
    }

    /// Returns the variable for a value that must match `pattern`. Unless that is an unbound variable, the match is left `open`.
    fn receiver<'e>(&mut self, pattern: &'e Expression, bound: &mut Vec<Slot>, open: &mut Matches<'e>) -> Slot {
        let mut slot = pattern.slot;
        if !matches!(pattern.node, Node::Variable) || bound.contains(&slot) {
            slot = self.writer.fresh(self.writer.types[slot]);
            open.push((Expression::variable(slot), pattern));
        }
        bound.push(slot);
        slot
    }

    /// Keeps the rows whose variables match their patterns, and binds the fields of records.
    fn destructure(&mut self, mut rows: Rows, open: Matches) -> Rows {
        let mut bound = rows.shape.variables();
        let (equal, records): (Matches, Matches) = open.into_iter().partition(|(_, pattern)| pattern.is_bound(&bound));
        rows = self.filter(rows, &equal.iter().map(|(variable, value)| (variable, "=", *value)).collect::<Vec<_>>());
        if records.is_empty() {
            return rows;
        }
        let (mut values, mut open) = (expressions(&bound), Vec::new());
        for (record, pattern) in records {
            let Node::Record(fields) = &pattern.node else {
                unreachable!("computed parts of patterns have been named")
            };
            rows = self.filter(rows, &[(&record, "!=", &Expression { slot: record.slot, node: Node::Nil })]);
            for (position, field) in fields.iter().enumerate() {
                let slot = self.receiver(field, &mut bound, &mut open);
                values.push(Expression { slot, node: Node::Field(record.slot, position) });
            }
        }
        self.destructure(Rows { stream: self.map(&rows, &[&values]), shape: Shape::of(&bound) }, open)
    }

    fn stream_of(&self, pattern: &Pattern, mode: Mode) -> String {
        let new_rows = mode.inside.and_then(|inside| inside.new_rows_of(pattern.relation));
        new_rows.unwrap_or(&self.output.relations[pattern.relation]).to_string()
    }

    /// Makes all rows so far of a stream that is made of `relation` available in every round.
    fn in_every_round(stream: String, relation: Option<usize>, mode: Mode) -> String {
        match mode.inside {
            None => stream,
            Some(inside) if relation.is_some_and(|relation| inside.new_rows_of(relation).is_some()) => {
                stream + ".persist()"
            }
            Some(inside) => format!("{stream}.batch({}).persist()", inside.name),
        }
    }

    fn join(&mut self, rows: &Rows, pattern: &Pattern, later: &[Slot], mode: Mode) -> Rows {
        let (bound, other) = (rows.shape.variables(), self.assignments(pattern, mode));
        let own = other.shape.variables();
        let key: Vec<Slot> = own.iter().copied().filter(|slot| bound.contains(slot)).collect();
        let (old, new) = (rest(&bound, &key, later), rest(&own, &key, later));
        let distinct = |kept: usize, all: usize| if kept < all && !mode.keeps_duplicates { ".unique()" } else { "" };
        let left = self.project(rows, &[&key, &old]) + distinct(key.len() + old.len(), bound.len());
        let right =
            self.project(&other, &[&key, &new]) + distinct(key.len() + new.len(), pattern.columns.len().max(own.len()));
        let right = Self::in_every_round(right, Some(pattern.relation), mode);
        Rows { stream: format!("{left}.join({right})"), shape: joined(&key, &old, &new) }
    }

    fn exclude(&mut self, rows: &Rows, pattern: &Pattern, later: &[Slot], mode: Mode) -> Rows {
        let key: Vec<Expression> = pattern.columns.iter().flatten().cloned().collect();
        let mut column = |it: &Expression| Shape::Variable(self.writer.fresh(self.writer.types[it.slot]));
        let columns = pattern.columns.iter().map(|it| it.as_ref().map_or(Shape::Ignored, &mut column)).collect();
        let other = Rows { stream: self.stream_of(pattern, mode), shape: Shape::Tuple(columns) };
        let keys = Self::in_every_round(self.project(&other, &[&other.shape.variables()]), None, mode);
        let kept = rest(&rows.shape.variables(), &[], later);
        let stream = format!("{}.anti_join({keys})", self.map(rows, &[&key, &expressions(&kept)]));
        Rows { stream, shape: Shape::Tuple(vec![Shape::Ignored, Shape::of(&kept)]) }
    }

    fn bind(&mut self, rows: &Rows, pattern: &Expression, value: &Expression, later: &[Slot]) -> Rows {
        let (mut kept, mut open) =
            (rest(&rows.shape.variables(), &[], &[later, &pattern.variables()].concat()), Vec::new());
        let stream = self.map(rows, &[&[expressions(&kept), vec![value.clone()]].concat()]);
        self.receiver(pattern, &mut kept, &mut open);
        self.destructure(Rows { stream, shape: Shape::of(&kept) }, open)
    }

    fn range(&self, rows: &Rows, variable: Slot, arguments: &[Expression], later: &[Slot]) -> Rows {
        let (writer, kept) = (&self.writer, rest(&rows.shape.variables(), &[], later));
        let uses: Vec<Slot> = arguments.iter().flat_map(Expression::variables).chain(kept.iter().copied()).collect();
        let value = |expression: &Expression| writer.value(expression, Access::Owned(&uses));
        let step = arguments.get(2).map_or("None".into(), |step| format!("Some({})", value(step)));
        let (pattern, ty) = (writer.pattern(&rows.shape, &uses), writer.types[variable]);
        let values = format!("range_{}({}, {}, {step})", ty.name(), value(&arguments[0]), value(&arguments[1]));
        let result = format!("Vec<({}, {})>", writer.row_type(kept.iter().copied()), rust_type(ty));
        let row = tuple(expressions(&kept).iter().map(value));
        let stream = format!("{}.flat_map(|{pattern}| -> {result} {{ with_each({row}, {values}) }})", rows.stream);
        Rows { stream, shape: Shape::Tuple(vec![Shape::of(&kept), Shape::Variable(variable)]) }
    }

    /// Joins each row with the value that an aggregate has for its key.
    fn group(&mut self, rows: Rows, group: &Group, later: &[Slot], mode: Mode) -> Result<Rows, Fault> {
        let (key, kept) = (&group.key, rest(&rows.shape.variables(), &group.key, later));
        let (key_type, result) = (self.writer.row_type(key.iter().copied()), self.writer.types[group.result]);
        let ty = format!("({key_type}, {})", self.writer.row_type(kept.iter().copied()));
        let left = self.output.stream("rows", &ty, &self.project(&rows, &[key, &kept]));
        // An aggregate without a key is computed once, before any loop.
        let (keys, start, inside) = match key.is_empty() {
            true => (None, None, None),
            false => {
                let keys = self.output.stream("keys", &key_type, &format!("{left}.map(|(key, _)| key).unique()"));
                (Some(keys.clone()), Some(Rows { stream: keys, shape: Shape::of(key) }), mode.inside)
            }
        };
        let keeps_duplicates = !matches!(group.function, "min" | "max");
        let variable = group.target.as_ref().filter(|it| !keeps_duplicates && matches!(it.node, Node::Variable));
        let extreme = variable.map(|target| (group.function, target.slot));
        let inner = Mode { inside, keeps_duplicates, counts_wildcards: group.counts_wildcards, extreme };
        let wanted: Vec<Slot> =
            group.target.iter().flat_map(Expression::variables).chain(key.iter().copied()).collect();
        let body = self.solve(group.body.iter().collect(), start, &wanted, inner)?;
        let pairs = self.map(&body, &[&expressions(key), group.target.as_slice()]);
        let target = group.target.as_ref().map_or(result, |target| self.writer.types[target.slot]);
        let (result, values) = (rust_type(result), aggregated(&pairs, group.function, target));
        let mut values = self.output.stream(group.function, &format!("({key_type}, {result})"), &values);
        if matches!(group.function, "count" | "sum") {
            let keys = keys.unwrap_or_else(|| self.output.unit());
            values += &format!(".union({keys}.map(|key| (key, 0{result})).anti_join({values}.map(|(key, _)| key)))");
        }
        let values = if key.is_empty() { Self::in_every_round(values, None, mode) } else { values };
        Ok(Rows { stream: format!("{left}.join({values})"), shape: joined(key, &kept, &[group.result]) })
    }
}

/// Returns the stream that has one value for each key of `pairs`, whose values have the type `target`.
fn aggregated(pairs: &str, function: &str, target: Type) -> String {
    let (by_key, ty) = (".key_by(|(key, _)| key.clone())", rust_type(target));
    // Sorting makes a sum of floats independent of the schedule.
    let total = |result: &str| {
        let value = if target == Type::Float { "float(value)" } else { "value as f64" };
        let fold = format!(".fold(|| (0i64, 0u64), |total, (_, value)| *total = add_float(*total, {value}))");
        format!("{pairs}.sort(){by_key}{fold}.entries().map(|(key, (sum, count))| (key, {result}))")
    };
    match (function, target) {
        ("count", Type::Unsigned) => format!("{pairs}{by_key}.count().entries()"),
        ("count", _) => format!("{pairs}{by_key}.count().entries().map(|(key, count)| (key, count as i64))"),
        ("mean", _) => total("float_key(float(sum) / count as f64)"),
        ("sum", Type::Float) => total("sum"),
        ("sum", _) => {
            let step = format!("#[commutative] |sum, (_, value)| *sum = {ty}::wrapping_add(*sum, value)");
            format!("{pairs}{by_key}.fold(|| 0{ty}, {step}).entries()")
        }
        _ => format!("{pairs}{by_key}.{function}().values()"),
    }
}

/// Returns how early a goal should be applied, or `None` if it needs a variable that is not `bound`.
///
/// An expression that can fail comes last, so that all other goals can guard it. Only an atom that would otherwise be a cross
/// product waits for it, if it has one of the variables that can be `computed` now.
fn rank(goal: &Goal, bound: &[Slot], computed: &[Slot]) -> Option<u8> {
    let is_ready = goal.variables().iter().all(|slot| bound.contains(slot));
    let rank = match goal {
        Goal::Test(pattern, "match" | "!match", _) if is_ready && !matches!(pattern.node, Node::Symbol(_)) => 6,
        Goal::Test(..) if is_ready => 0,
        Goal::Test(..) => binding(goal, bound).map(|_| 1)?,
        Goal::Positive(_) if is_ready || goal.variables().iter().any(|slot| bound.contains(slot)) => 3,
        Goal::Positive(_) if goal.variables().iter().any(|slot| computed.contains(slot)) => 7,
        Goal::Positive(_) => 5,
        _ if !is_ready => return None,
        Goal::Negative(_) => 2,
        Goal::Range(..) | Goal::Group(_) => 4,
    };
    Some(if goal.expressions().into_iter().any(Expression::may_fail) { 6 } else { rank })
}

/// Returns the variable or the record that an equation binds, and its value.
fn binding<'e>(goal: &'e Goal, bound: &[Slot]) -> Option<(&'e Expression, &'e Expression)> {
    let Goal::Test(left, "=", right) = goal else { return None };
    [(left, right), (right, left)].into_iter().find(|(pattern, value)| {
        matches!(pattern.node, Node::Variable | Node::Record(_)) && !pattern.is_bound(bound) && value.is_bound(bound)
    })
}

/// Returns those of the `variables` that are needed `later`, and are not in `key`.
fn rest(variables: &[Slot], key: &[Slot], later: &[Slot]) -> Vec<Slot> {
    variables.iter().copied().filter(|slot| later.contains(slot) && !key.contains(slot)).collect()
}

fn expressions(variables: &[Slot]) -> Vec<Expression> {
    variables.iter().copied().map(Expression::variable).collect()
}

fn joined(key: &[Slot], left: &[Slot], right: &[Slot]) -> Shape {
    Shape::Tuple(vec![Shape::of(key), Shape::Tuple(vec![Shape::of(left), Shape::of(right)])])
}

fn has_wildcard(pattern: &Pattern) -> bool {
    pattern.columns.iter().any(Option::is_none)
}
