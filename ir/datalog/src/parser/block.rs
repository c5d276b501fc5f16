//! Statements whose names are not resolved yet.

use crate::syntax::{Fault, Formula, Port, Program, Relation, Rule, Term, fault};

/// A column or a field as it is written: its line, its name and its type.
pub type Column = (usize, String, String);

/// The statements of the program or of a component, without nested components and instances.
#[derive(Clone, Default)]
pub struct Block {
    /// Each relation, which has no columns yet, and these columns.
    pub relations: Vec<(Relation, Vec<Column>)>,
    /// The line, name and definition of each type.
    pub types: Vec<(usize, String, Definition)>,
    pub rules: Vec<Rule>,
    pub ports: Vec<Port>,
}

/// The right side of `.type`.
#[derive(Clone)]
pub enum Definition {
    /// A type that has the same representation.
    Like(String),
    Record(Vec<Column>),
}

/// Types and relations may have the same names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Namespace {
    Type,
    Relation,
}

type Rename<'a> = &'a dyn Fn(Namespace, &mut String);

impl Block {
    /// Adds the statements of another block.
    pub fn append(&mut self, other: Block) {
        self.relations.extend(other.relations);
        self.types.extend(other.types);
        self.rules.extend(other.rules);
        self.ports.extend(other.ports);
    }

    /// Applies `rename` to each declaration and each use of a type or a relation.
    pub fn rename(&mut self, rename: Rename) {
        let columns = |all: &mut [Column]| all.iter_mut().for_each(|(_, _, ty)| rename(Namespace::Type, ty));
        for (relation, all) in &mut self.relations {
            rename(Namespace::Relation, &mut relation.name);
            columns(all);
        }
        for (_, name, definition) in &mut self.types {
            rename(Namespace::Type, name);
            match definition {
                Definition::Like(parent) => rename(Namespace::Type, parent),
                Definition::Record(fields) => columns(fields),
            }
        }
        for rule in &mut self.rules {
            for head in &mut rule.heads {
                rename(Namespace::Relation, &mut head.relation);
                rename_in_terms(&mut head.terms, rename);
            }
            rename_in_formula(&mut rule.body, rename);
        }
        self.ports.iter_mut().for_each(|port| rename(Namespace::Relation, &mut port.relation));
    }

    /// Resolves the names of types. Types and relations may be declared below their uses.
    ///
    /// # Errors
    /// Fails on a name that is declared twice or not at all.
    pub fn resolve(self) -> Result<Program, Fault> {
        let (mut program, mut records) =
            (Program { rules: self.rules, ports: self.ports, ..Program::default() }, Vec::new());
        for (line, name, definition) in self.types {
            if program.types.contains_key(&name) || program.records.iter().any(|(known, _)| *known == name) {
                return fault(line, format!("the type `{name}` is declared twice"));
            }
            match definition {
                Definition::Like(parent) => drop(program.types.insert(name, parent)),
                Definition::Record(fields) => {
                    program.records.push((name, Vec::new()));
                    records.push(fields);
                }
            }
        }
        let typed = |program: &Program, columns: Vec<Column>| -> Result<Vec<_>, Fault> {
            columns.into_iter().map(|(line, name, ty)| Ok((name, program.representation(&ty, line)?))).collect()
        };
        for (at, fields) in records.into_iter().enumerate() {
            program.records[at].1 = typed(&program, fields)?;
        }
        for (relation, columns) in self.relations {
            if program.relation(&relation.name, relation.line).is_ok() {
                return fault(relation.line, format!("`{}` is declared twice", relation.name));
            }
            program.relations.push(Relation { columns: typed(&program, columns)?, ..relation });
        }
        program.ports.iter().try_for_each(|port| program.relation(&port.relation, port.line).map(drop))?;
        Ok(program)
    }
}

fn rename_in_formula(formula: &mut Formula, rename: Rename) {
    match formula {
        Formula::Atom(atom) => {
            rename(Namespace::Relation, &mut atom.relation);
            rename_in_terms(&mut atom.terms, rename);
        }
        Formula::Comparison(left, _, right) => rename_in_terms([left, right], rename),
        Formula::Not(inner) => rename_in_formula(inner, rename),
        Formula::And(parts) | Formula::Or(parts) => parts.iter_mut().for_each(|part| rename_in_formula(part, rename)),
    }
}

fn rename_in_terms<'a>(terms: impl IntoIterator<Item = &'a mut Term>, rename: Rename) {
    for term in terms {
        match term {
            Term::Call(_, inner) | Term::Record(inner) => rename_in_terms(inner, rename),
            Term::Cast(inner, ty) => {
                rename(Namespace::Type, ty);
                rename_in_terms([&mut **inner], rename);
            }
            Term::Aggregate(aggregate) => {
                rename_in_terms(&mut aggregate.target, rename);
                rename_in_formula(&mut aggregate.body, rename);
            }
            _ => {}
        }
    }
}
