//! Parses the statements of a Datalog program.

mod block;
mod component;
mod rule;

use super::lexer::{Token, tokens};
use super::syntax::{Direction, Fault, Port, Program, Relation, fault};
use block::{Column, Definition};
use component::Component;
use std::collections::BTreeMap;

/// The depth of components, formulas and terms. Each operator of a chain such as `a + b + c` adds one.
const DEPTH_MAX: usize = 48;

/// The words that begin a statement after a dot, and therefore do not continue a qualified name.
const DIRECTIVES: &str = "decl type symbol_type number_type input output printsize pragma plan comp init override functor \
                          limitsize lattice include once";

/// Qualifiers that tell Soufflé how to store or evaluate a relation, and do not change its rows.
const STORAGE: [&str; 7] = ["brie", "btree", "btree_delete", "inline", "no_inline", "magic", "no_magic"];

/// The pragmas that change where files are.
const FOLDERS: [&str; 2] = ["fact-dir", "output-dir"];

/// Parses a program, expands its components, and resolves the types of its columns.
///
/// # Errors
/// Returns the first syntax error or unsupported construct.
pub fn parse(text: &str) -> Result<Program, Fault> {
    let mut parser =
        Parser { tokens: tokens(text)?, line: 1, components: vec![Component::default()], ..Parser::default() };
    while parser.peek(0).is_some() {
        parser.statement()?;
    }
    component::expand(&parser.components)?.resolve()
}

#[derive(Default)]
struct Parser {
    tokens: Vec<(usize, Token)>,
    /// The position of the next token.
    at: usize,
    /// The line of the last token.
    line: usize,
    /// The depth of the formula or term that is being parsed.
    depth: usize,
    components: Vec<Component>,
    /// The position of the component that is being parsed.
    scope: usize,
}

impl Parser {
    fn current(&mut self) -> &mut Component {
        &mut self.components[self.scope]
    }

    fn peek(&self, ahead: usize) -> Option<&Token> {
        self.tokens.get(self.at + ahead).map(|(_, token)| token)
    }

    /// Returns the text of a sign or a name.
    fn spelling(&self, ahead: usize) -> &str {
        match self.peek(ahead) {
            Some(Token::Sign(sign)) => sign,
            Some(Token::Name(name)) => name,
            _ => "",
        }
    }

    fn next(&mut self) -> Option<Token> {
        let (line, token) = self.tokens.get(self.at)?.clone();
        (self.at, self.line) = (self.at + 1, line);
        Some(token)
    }

    /// Consumes a sign or a keyword if it comes next.
    fn takes(&mut self, spelling: &str) -> bool {
        self.spelling(0) == spelling && self.next().is_some()
    }

    fn sign(&mut self, sign: &str) -> Result<(), Fault> {
        if self.takes(sign) { Ok(()) } else { fault(self.line, format!("expected `{sign}` after this")) }
    }

    fn name(&mut self) -> Result<String, Fault> {
        match self.next() {
            Some(Token::Name(name)) => Ok(name),
            _ => fault(self.line, "expected a name"),
        }
    }

    /// Parses a name such as `roads.edge` in a directive, where the next directive may follow directly.
    fn qualified_name(&mut self) -> Result<String, Fault> {
        let mut name = self.name()?;
        while self.spelling(0) == "."
            && self.tokens[self.at].0 == self.line
            && !DIRECTIVES.split(' ').any(|word| word == self.spelling(1))
        {
            self.next();
            name = format!("{name}.{}", self.name()?);
        }
        Ok(name)
    }

    /// Parses items between commas, up to the sign `end`.
    fn list<T>(&mut self, end: &str, mut item: impl FnMut(&mut Self) -> Result<T, Fault>) -> Result<Vec<T>, Fault> {
        let mut items = Vec::new();
        if self.takes(end) {
            return Ok(items);
        }
        loop {
            items.push(item(self)?);
            if self.takes(end) {
                return Ok(items);
            }
            if !self.takes(",") {
                return fault(self.line, format!("expected `,` or `{end}` after this"));
            }
        }
    }

    fn statement(&mut self) -> Result<(), Fault> {
        if !self.takes(".") {
            let rule = self.rule()?;
            self.current().block.rules.push(rule);
            return Ok(());
        }
        match self.name()?.as_str() {
            "decl" => self.declaration(),
            "type" | "symbol_type" => self.type_declaration("symbol"),
            "number_type" => self.type_declaration("number"),
            "input" => self.ports(Direction::Input),
            "output" => self.ports(Direction::Output),
            "printsize" => self.ports(Direction::Size),
            "pragma" if matches!(self.peek(0), Some(Token::Symbol(key)) if FOLDERS.contains(&key.as_str())) => {
                fault(self.line, "a `.pragma` for folders is not supported: give each directive a `filename`")
            }
            // These tune Soufflé's evaluation.
            "plan" | "pragma" => {
                while matches!(
                    self.peek(0),
                    Some(Token::Integer(_) | Token::Symbol(_) | Token::Sign(":" | "(" | ")" | ","))
                ) {
                    self.next();
                }
                Ok(())
            }
            "comp" => self.component(),
            "init" => self.instance(),
            "override" => {
                let relation = (self.name()?, self.line);
                self.current().overrides.push(relation);
                Ok(())
            }
            word @ ("functor" | "limitsize" | "lattice" | "include" | "once") => {
                fault(self.line, format!("`.{word}` is not supported"))
            }
            word => fault(self.line, format!("unknown directive `.{word}`: expected .type, .decl, .input or .output")),
        }
    }

    /// Parses `edge, path(a: number, b: number)` and its qualifiers.
    fn declaration(&mut self) -> Result<(), Fault> {
        let (mut names, line) = (vec![self.name()?], self.line);
        while self.takes(",") {
            names.push(self.name()?);
        }
        self.sign("(")?;
        let columns = self.list(")", Self::column)?;
        let (mut is_equivalence, mut directions) = (false, Vec::new());
        // A name before a parenthesis begins the next rule.
        while self.spelling(1) != "(" {
            match self.spelling(0) {
                "overridable" => self.current().overridable.extend_from_slice(&names),
                "eqrel" => is_equivalence = true,
                "input" => directions.push(Direction::Input),
                "output" => directions.push(Direction::Output),
                "printsize" => directions.push(Direction::Size),
                "choice" => return fault(line, "`choice-domain` is not supported: choose a row with `min` or `max`"),
                word if STORAGE.contains(&word) => {}
                _ => break,
            }
            self.next();
        }
        for name in names {
            let port = |direction: &Direction| Port {
                relation: name.clone(),
                direction: *direction,
                parameters: BTreeMap::new(),
                line,
            };
            self.current().block.ports.extend(directions.iter().map(port));
            let relation = Relation { name, columns: Vec::new(), is_equivalence, line };
            self.current().block.relations.push((relation, columns.clone()));
        }
        Ok(())
    }

    /// Parses `Node <: symbol`, `Node = symbol`, `Node = City | Village` or a record. A name alone stands for `implied`.
    fn type_declaration(&mut self, implied: &str) -> Result<(), Fault> {
        let (name, line) = (self.name()?, self.line);
        let mut parent = implied.to_string();
        if self.takes("<:") || self.takes("=") {
            if self.takes("[") {
                let fields = self.list("]", Self::column)?;
                self.current().block.types.push((line, name, Definition::Record(fields)));
                return Ok(());
            }
            parent = self.qualified_name()?;
            if self.takes("{") {
                return fault(self.line, "algebraic data types are not supported: use one relation per branch");
            }
            // All types of a union have one representation.
            while self.takes("|") {
                self.qualified_name()?;
            }
        }
        self.current().block.types.push((line, name, Definition::Like(parent)));
        Ok(())
    }

    fn column(&mut self) -> Result<Column, Fault> {
        let name = self.name()?;
        let ty = self.sign(":").and_then(|()| self.qualified_name())?;
        Ok((self.line, name, ty))
    }

    /// Parses `edge, node(IO=file, delimiter=",")`. Parameters apply to all names before them.
    fn ports(&mut self, direction: Direction) -> Result<(), Fault> {
        let mut first = self.current().block.ports.len();
        loop {
            let (relation, line) = (self.qualified_name()?, self.line);
            self.current().block.ports.push(Port { relation, direction, parameters: BTreeMap::new(), line });
            if self.takes("(") {
                let parameters = self.list(")", Self::parameter)?;
                self.current().block.ports[first..]
                    .iter_mut()
                    .for_each(|port| port.parameters.extend(parameters.clone()));
                first = self.current().block.ports.len();
            }
            if !self.takes(",") {
                return Ok(());
            }
        }
    }

    fn parameter(&mut self) -> Result<(String, String), Fault> {
        let name = self.name()?;
        self.sign("=")?;
        match self.next() {
            Some(Token::Name(value) | Token::Symbol(value)) => Ok((name, value)),
            Some(Token::Integer(value) | Token::Unsigned(value)) => Ok((name, value.to_string())),
            _ => fault(self.line, "expected a value"),
        }
    }
}
