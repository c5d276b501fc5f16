//! Parses the statements of a Datalog program.

mod rule;

use super::lexer::{Token, tokens};
use super::syntax::{Direction, Fault, Port, Program, Relation, Type, fault};
use std::collections::BTreeMap;

/// Qualifiers that tell Soufflé how to store or evaluate a relation, and do not change its rows.
const STORAGE: [&str; 8] = ["brie", "btree", "btree_delete", "inline", "no_inline", "magic", "no_magic", "overridable"];

/// The pragmas that change where files are.
const FOLDERS: [&str; 2] = ["fact-dir", "output-dir"];

/// Parses a program, and resolves the types of its columns.
///
/// # Errors
/// Returns the first syntax error or unsupported construct.
pub fn parse(text: &str) -> Result<Program, Fault> {
    let mut parser = Parser { tokens: tokens(text)?, line: 1, ..Parser::default() };
    while parser.peek(0).is_some() {
        parser.statement()?;
    }
    // Types and relations may be declared below their uses.
    let Parser { mut program, columns, .. } = parser;
    for (at, columns) in columns.into_iter().enumerate() {
        let column = |(line, name, ty): Column| Ok((name, program.representation(&ty, line)?));
        let columns: Vec<(String, Type)> = columns.into_iter().map(column).collect::<Result<_, Fault>>()?;
        program.relations[at].columns = columns;
    }
    program.ports.iter().try_for_each(|port| program.relation(&port.relation, port.line).map(drop))?;
    Ok(program)
}

/// A column as it is written: its line, its name and its type.
type Column = (usize, String, String);

#[derive(Default)]
struct Parser {
    tokens: Vec<(usize, Token)>,
    /// The position of the next token.
    at: usize,
    /// The line of the last token.
    line: usize,
    /// The depth of the formula or term that is being parsed.
    depth: usize,
    program: Program,
    /// The columns of each relation.
    columns: Vec<Vec<Column>>,
}

impl Parser {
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

    /// Parses items between commas, up to a closing parenthesis.
    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Result<T, Fault>) -> Result<Vec<T>, Fault> {
        let mut items = Vec::new();
        if self.takes(")") {
            return Ok(items);
        }
        loop {
            items.push(item(self)?);
            if self.takes(")") {
                return Ok(items);
            }
            if !self.takes(",") {
                return fault(self.line, "expected `,` or `)` after this");
            }
        }
    }

    fn statement(&mut self) -> Result<(), Fault> {
        if !self.takes(".") {
            let rule = self.rule()?;
            self.program.rules.push(rule);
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
            "comp" | "init" | "override" => fault(self.line, "components are not supported: write out each instance"),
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
        let columns = self.list(|parser| {
            let name = parser.name()?;
            parser.sign(":")?;
            let ty = parser.name()?;
            Ok((parser.line, name, ty))
        })?;
        let (mut is_equivalence, mut directions) = (false, Vec::new());
        // A name before a parenthesis begins the next rule.
        while self.spelling(1) != "(" {
            match self.spelling(0) {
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
            if self.program.relation(&name, line).is_ok() {
                return fault(line, format!("`{name}` is declared twice"));
            }
            let port = |direction: &Direction| Port {
                relation: name.clone(),
                direction: *direction,
                parameters: BTreeMap::new(),
                line,
            };
            self.program.ports.extend(directions.iter().map(port));
            self.columns.push(columns.clone());
            self.program.relations.push(Relation { name, columns: Vec::new(), is_equivalence, line });
        }
        Ok(())
    }

    /// Parses `Node <: symbol`, `Node = symbol` or `Node = City | Village`. A name alone stands for `implied`.
    fn type_declaration(&mut self, implied: &str) -> Result<(), Fault> {
        let (name, line) = (self.name()?, self.line);
        let mut parent = implied.to_string();
        if self.takes("<:") || self.takes("=") {
            if self.takes("[") {
                return fault(self.line, "records are not supported: use one column per field");
            }
            parent = self.name()?;
            if self.takes("{") {
                return fault(self.line, "algebraic data types are not supported: use one relation per branch");
            }
            // All types of a union have one representation.
            while self.takes("|") {
                self.name()?;
            }
        }
        match self.program.types.insert(name.clone(), parent) {
            None => Ok(()),
            Some(_) => fault(line, format!("the type `{name}` is declared twice")),
        }
    }

    /// Parses `edge, node(IO=file, delimiter=",")`. Parameters apply to all names before them.
    fn ports(&mut self, direction: Direction) -> Result<(), Fault> {
        let mut first = self.program.ports.len();
        loop {
            let (relation, line) = (self.name()?, self.line);
            self.program.ports.push(Port { relation, direction, parameters: BTreeMap::new(), line });
            if self.takes("(") {
                let parameters = self.list(Self::parameter)?;
                self.program.ports[first..].iter_mut().for_each(|port| port.parameters.extend(parameters.clone()));
                first = self.program.ports.len();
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
