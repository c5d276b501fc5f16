//! Parses components, and expands their instances into ordinary statements.
//!
//! An instance has the statements of its component, of that component's bases and of its own instances. The names that these
//! statements declare get the name of the instance as a prefix. Other names refer to the enclosing instance or to the program.

use super::block::{Block, Namespace};
use super::{DEPTH_MAX, Parser};
use crate::syntax::{Fault, fault};
use std::collections::{BTreeMap, BTreeSet};

/// Statements and lookups of one expansion, which can be exponential in the size of the text.
const WORK_MAX: usize = 100_000;

/// `Graph<number>`.
#[derive(Default)]
struct Reference {
    name: String,
    arguments: Vec<String>,
    line: usize,
}

/// A component. The program itself is the first one.
#[derive(Default)]
pub struct Component {
    pub block: Block,
    /// The relations that are declared `overridable`.
    pub overridable: Vec<String>,
    /// The relation and the line of each `.override`.
    pub overrides: Vec<(String, usize)>,
    /// Its name and parameters.
    head: Reference,
    bases: Vec<Reference>,
    instances: Vec<(String, Reference)>,
    enclosing: Option<usize>,
    nested: BTreeMap<String, usize>,
}

impl Parser {
    /// Parses `Reach<T> : Graph<T> { .. }`.
    pub(super) fn component(&mut self) -> Result<(), Fault> {
        let (head, mut bases, at, enclosing) = (self.reference()?, Vec::new(), self.components.len(), self.scope);
        while self.takes(":") || self.takes(",") {
            bases.push(self.reference()?);
        }
        if self.current().nested.insert(head.name.clone(), at).is_some() {
            return fault(head.line, format!("the component `{}` is declared twice", head.name));
        }
        self.sign("{")?;
        self.components.push(Component { head, bases, enclosing: Some(enclosing), ..Component::default() });
        self.scope = at;
        while self.peek(0).is_some() && self.spelling(0) != "}" {
            self.nested(Self::statement)?;
        }
        self.scope = enclosing;
        self.sign("}")
    }

    /// Parses `roads = Graph<City>`.
    pub(super) fn instance(&mut self) -> Result<(), Fault> {
        let name = self.name()?;
        let reference = self.sign("=").and_then(|()| self.reference())?;
        if self.current().instances.iter().any(|(known, _)| *known == name) {
            return fault(reference.line, format!("the instance `{name}` is declared twice"));
        }
        self.current().instances.push((name, reference));
        Ok(())
    }

    fn reference(&mut self) -> Result<Reference, Fault> {
        let (name, line) = (self.name()?, self.line);
        let arguments = if self.takes("<") { self.list(">", Self::qualified_name)? } else { Vec::new() };
        Ok(Reference { name, arguments, line })
    }
}

/// Returns the statements of the program and of all its instances.
///
/// # Errors
/// Fails on an unknown or recursive component, a wrong number of arguments, and an invalid `.override`.
pub fn expand(components: &[Component]) -> Result<Block, Fault> {
    Ok(Expansion { components, work: 0 }.contents(0, &Arguments::new(), 0)?.into_block())
}

/// The type or component for each parameter.
type Arguments<'a> = BTreeMap<&'a String, &'a String>;

/// The statements of a component with those that it inherits.
#[derive(Default)]
struct Contents {
    block: Block,
    overridable: Vec<String>,
    /// The statements of its instances, to which an `.override` does not apply.
    instances: Block,
}

struct Expansion<'a> {
    components: &'a [Component],
    work: usize,
}

impl<'a> Expansion<'a> {
    fn charge(&mut self, work: usize, depth: usize, line: usize) -> Result<(), Fault> {
        self.work += work;
        if depth > DEPTH_MAX {
            return fault(
                line,
                format!("components are nested more than {DEPTH_MAX} deep, or one contains or inherits from itself"),
            );
        }
        if self.work > WORK_MAX {
            return fault(
                line,
                format!("expanding the components takes more than {WORK_MAX} steps: use fewer instances"),
            );
        }
        Ok(())
    }

    /// Looks for a component in `scope`, then in the bases of `scope`, and then further outside.
    fn find(
        &mut self,
        scope: Option<usize>,
        name: &String,
        arguments: &Arguments,
        depth: usize,
    ) -> Result<Option<usize>, Fault> {
        let components = self.components;
        for scope in std::iter::successors(scope, |at| components[*at].enclosing).map(|at| &components[at]) {
            if let Some(found) = scope.nested.get(*arguments.get(name).unwrap_or(&name)) {
                return Ok(Some(*found));
            }
            for base in &scope.bases {
                self.charge(1, depth, base.line)?;
                let base = self.find(scope.enclosing, &base.name, arguments, depth + 1)?;
                if let Some(found) = self.find(base, name, arguments, depth + 1)? {
                    return Ok(Some(found));
                }
            }
        }
        Ok(None)
    }

    /// Expands the component that `reference` names in `scope`.
    fn follow(
        &mut self,
        scope: Option<usize>,
        reference: &Reference,
        outer: &Arguments,
        depth: usize,
    ) -> Result<Contents, Fault> {
        let Reference { name, arguments, line } = reference;
        let Some(at) = self.find(scope, name, outer, 0)? else {
            return fault(*line, format!("unknown component `{}`", outer.get(name).unwrap_or(&name)));
        };
        let Component { head, block, .. }: &'a Component = &self.components[at];
        if head.arguments.len() != arguments.len() {
            return fault(
                *line,
                format!("`{}` has {} parameters, not {}", head.name, head.arguments.len(), arguments.len()),
            );
        }
        self.charge(
            1 + block.relations.len() + block.types.len() + block.rules.len() + block.ports.len(),
            depth,
            *line,
        )?;
        let values = arguments.iter().map(|argument| *outer.get(argument).unwrap_or(&argument));
        self.contents(at, &head.arguments.iter().zip(values).collect(), depth + 1)
    }

    fn contents(&mut self, at: usize, arguments: &Arguments, depth: usize) -> Result<Contents, Fault> {
        let (component, mut all): (&'a Component, _) = (&self.components[at], Contents::default());
        for base in &component.bases {
            let inherited = self.follow(component.enclosing, base, arguments, depth)?;
            all.block.append(inherited.block);
            all.instances.append(inherited.instances);
            all.overridable.extend(inherited.overridable);
        }
        for (name, line) in &component.overrides {
            if !all.overridable.contains(name) {
                return fault(*line, format!("cannot override `{name}`: no base component declares it `overridable`"));
            }
            all.block.rules.iter_mut().for_each(|rule| rule.heads.retain(|head| head.relation != *name));
        }
        let mut own = component.block.clone();
        own.rename(&|namespace, name| {
            if let Some(value) = arguments.get(&*name).filter(|_| namespace == Namespace::Type) {
                name.clone_from(value);
            }
        });
        all.block.append(own);
        all.overridable.extend_from_slice(&component.overridable);
        for (name, reference) in &component.instances {
            all.instances.append(prefixed(name, self.follow(Some(at), reference, arguments, depth)?.into_block()));
        }
        Ok(all)
    }
}

impl Contents {
    fn into_block(mut self) -> Block {
        self.block.append(self.instances);
        self.block
    }
}

/// Qualifies the names that `block` declares with the name of an `instance`.
fn prefixed(instance: &str, mut block: Block) -> Block {
    let relations = block.relations.iter().map(|(relation, _)| (Namespace::Relation, relation.name.clone()));
    let declared: BTreeSet<_> =
        relations.chain(block.types.iter().map(|(_, name, _)| (Namespace::Type, name.clone()))).collect();
    block.rename(&|namespace, name| {
        if declared.contains(&(namespace, name.clone())) {
            *name = format!("{instance}.{name}");
        }
    });
    block
}
