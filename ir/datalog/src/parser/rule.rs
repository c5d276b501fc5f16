//! Parses rules, formulas and terms.

use super::{DEPTH_MAX, Parser};
use crate::lexer::Token;
use crate::syntax::{Aggregate, Atom, Fault, Formula, Rule, Term, fault};

const COMPARISONS: [&str; 6] = ["=", "!=", "<", "<=", ">", ">="];
/// The binary operators that associate to the left, from the lowest precedence to the highest. Unary operators and `^` follow.
const BINARY: [&[&str]; 9] = [
    &["lor"],
    &["lxor"],
    &["land"],
    &["bor"],
    &["bxor"],
    &["band"],
    &["bshl", "bshr", "bshru"],
    &["+", "-"],
    &["*", "/", "%"],
];
/// The built-in functors, each with its smallest and largest number of arguments.
const FUNCTORS: [(&str, usize, usize); 10] = [
    ("cat", 1, DEPTH_MAX),
    ("strlen", 1, 1),
    ("substr", 3, 3),
    ("to_number", 1, 1),
    ("to_unsigned", 1, 1),
    ("to_float", 1, 1),
    ("to_string", 1, 1),
    ("min", 2, DEPTH_MAX),
    ("max", 2, DEPTH_MAX),
    ("range", 2, 3),
];

impl Parser {
    pub(super) fn rule(&mut self) -> Result<Rule, Fault> {
        let mut heads = vec![self.atom()?];
        while self.takes(",") {
            heads.push(self.atom()?);
        }
        if self.takes("<=") {
            return fault(self.line, "subsumption is not supported: derive all rows, and select with `min` or `max`");
        }
        let body = if self.takes(":-") { self.disjunction()? } else { Formula::And(Vec::new()) };
        self.sign(".")?;
        Ok(Rule { heads, body })
    }

    fn atom(&mut self) -> Result<Atom, Fault> {
        let (mut relation, line) = (self.name()?, self.line);
        while self.takes(".") {
            relation = format!("{relation}.{}", self.name()?);
        }
        self.sign("(")?;
        Ok(Atom { relation, terms: self.list(")", Self::term)?, line })
    }

    /// Goes one level deeper.
    fn descend(&mut self) -> Result<(), Fault> {
        self.depth += 1;
        match self.depth > DEPTH_MAX {
            true => fault(self.line, format!("this is nested more than {DEPTH_MAX} deep: name a part with a variable")),
            false => Ok(()),
        }
    }

    pub(super) fn nested<T>(&mut self, parse: impl FnOnce(&mut Self) -> Result<T, Fault>) -> Result<T, Fault> {
        self.descend()?;
        let parsed = parse(self)?;
        self.depth -= 1;
        Ok(parsed)
    }

    fn disjunction(&mut self) -> Result<Formula, Fault> {
        let mut alternatives = Vec::new();
        while alternatives.is_empty() || self.takes(";") {
            let mut parts = vec![self.literal()?];
            while self.takes(",") {
                parts.push(self.literal()?);
            }
            alternatives.push(Formula::And(parts));
        }
        Ok(if alternatives.len() == 1 { alternatives.remove(0) } else { Formula::Or(alternatives) })
    }

    /// Returns the offset behind the parentheses that open at `ahead`, and whether they directly contain a comma.
    fn group(&self, ahead: usize) -> (usize, bool) {
        let (mut at, mut depth, mut has_comma) = (ahead, 0, false);
        while self.peek(at).is_some() && (at == ahead || depth > 0) {
            match self.spelling(at) {
                "(" | "{" | "[" => depth += 1,
                ")" | "}" | "]" => depth -= 1,
                sign => has_comma |= sign == "," && depth == 1,
            }
            at += 1;
        }
        (at, has_comma)
    }

    /// Returns whether the token at `ahead` continues a term or a comparison.
    fn continues(&self, ahead: usize) -> bool {
        let sign = self.spelling(ahead);
        matches!(sign, "^" | ":") || COMPARISONS.contains(&sign) || BINARY.iter().any(|level| level.contains(&sign))
    }

    fn literal(&mut self) -> Result<Formula, Fault> {
        if self.takes("!") {
            return Ok(Formula::Not(Box::new(self.nested(Self::literal)?)));
        }
        if self.spelling(0) == "(" && !self.continues(self.group(0).0) {
            self.next();
            let inner = self.nested(Self::disjunction)?;
            return self.sign(")").map(|()| inner);
        }
        if matches!(self.peek(0), Some(Token::Name(_))) && self.spelling(1) == "(" && !self.continues(self.group(1).0) {
            return self.atom().map(Formula::Atom);
        }
        if !self.continues(1) && self.takes("true") {
            return Ok(Formula::And(Vec::new()));
        }
        if !self.continues(1) && self.takes("false") {
            return Ok(Formula::Or(Vec::new()));
        }
        if matches!((self.peek(0), self.spelling(1), self.peek(2)), (Some(Token::Name(_)), ".", Some(Token::Name(_)))) {
            return self.atom().map(Formula::Atom);
        }
        let left = self.term()?;
        let Some(sign) = COMPARISONS.into_iter().find(|sign| self.takes(sign)) else {
            return fault(self.line, "expected a relation or a comparison");
        };
        Ok(Formula::Comparison(left, sign, self.term()?))
    }

    fn term(&mut self) -> Result<Term, Fault> {
        self.nested(|parser| parser.binary(0))
    }

    fn binary(&mut self, level: usize) -> Result<Term, Fault> {
        let Some(signs) = BINARY.get(level) else { return self.unary() };
        let (mut term, depth) = (self.binary(level + 1)?, self.depth);
        while let Some(sign) = signs.iter().find(|sign| self.takes(sign)) {
            self.descend()?;
            term = Term::Call(sign, vec![term, self.binary(level + 1)?]);
        }
        self.depth = depth;
        Ok(term)
    }

    fn unary(&mut self) -> Result<Term, Fault> {
        if let Some(sign) = ["-", "bnot", "lnot"].into_iter().find(|sign| self.starts_term(1) && self.takes(sign)) {
            return Ok(match (sign, self.nested(Self::unary)?) {
                ("-", Term::Integer(value)) => Term::Integer(-value),
                ("-", operand) => Term::Call("neg", vec![operand]),
                (_, operand) => Term::Call(sign, vec![operand]),
            });
        }
        let base = self.primary()?;
        if self.takes("^") { Ok(Term::Call("^", vec![base, self.nested(Self::unary)?])) } else { Ok(base) }
    }

    fn starts_term(&self, ahead: usize) -> bool {
        self.peek(ahead).is_some_and(|token| !matches!(token, Token::Sign(sign) if !["(", "-"].contains(sign)))
    }

    fn primary(&mut self) -> Result<Term, Fault> {
        match self.next() {
            Some(Token::Name(name)) => self.named(name),
            Some(Token::Integer(value)) => Ok(Term::Integer(value.into())),
            Some(Token::Unsigned(value)) => Ok(Term::Unsigned(value)),
            Some(Token::Float(value)) => Ok(Term::Float(value)),
            Some(Token::Symbol(text)) => Ok(Term::Symbol(text)),
            Some(Token::Sign("(")) => {
                let inner = self.term()?;
                self.sign(")").map(|()| inner)
            }
            Some(Token::Sign("[")) => self.list("]", Self::term).map(Term::Record),
            Some(Token::Sign("$")) => fault(self.line, "counters and algebraic data types are not supported"),
            Some(Token::Sign("@")) => fault(self.line, "user-defined functors are not supported"),
            _ => fault(self.line, "expected a variable, a number, a string or `_`"),
        }
    }

    /// Parses a term that begins with `name`. The names of aggregates are variables where no aggregate can follow.
    fn named(&mut self, name: String) -> Result<Term, Fault> {
        let is_call = self.spelling(0) == "(";
        let has_target = self.starts_term(0) && !(is_call && self.group(0).1);
        if let Some(function) = ["sum", "min", "max", "mean"].into_iter().find(|it| *it == name && has_target) {
            let target = Some(self.term()?);
            return self.aggregate(function, target);
        }
        match name.as_str() {
            "nil" => return Ok(Term::Nil),
            "_" => return Ok(Term::Any),
            "count" if self.spelling(0) == ":" => return self.aggregate("count", None),
            _ if !self.takes("(") => return Ok(Term::Variable(name)),
            "as" => {
                let inner = Box::new(self.term()?);
                let ty = self.sign(",").and_then(|()| self.qualified_name())?;
                return self.sign(")").map(|()| Term::Cast(inner, ty));
            }
            "ord" => return fault(self.line, "`ord` is not supported: compare the symbols themselves"),
            _ => {}
        }
        let Some((functor, least, most)) = FUNCTORS.into_iter().find(|(functor, ..)| *functor == name) else {
            return fault(self.line, format!("the functor `{name}` is not supported"));
        };
        let arguments = self.list(")", Self::term)?;
        if !(least..=most).contains(&arguments.len()) {
            return fault(self.line, format!("`{name}` does not take {} arguments", arguments.len()));
        }
        Ok(Term::Call(functor, arguments))
    }

    fn aggregate(&mut self, function: &'static str, target: Option<Term>) -> Result<Term, Fault> {
        self.sign(":")?;
        let body = if self.takes("{") {
            let body = self.disjunction()?;
            self.sign("}").map(|()| body)?
        } else {
            Formula::Atom(self.atom()?)
        };
        Ok(Term::Aggregate(Box::new(Aggregate { function, target, body })))
    }
}
