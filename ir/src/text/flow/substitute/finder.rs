//! Finds the occurrences of a flow's parameters and items in one fragment, and the text that replaces each.

use super::{Substitution, Syntax};
use crate::membership::CHANGE;
use crate::text::fragment::Expression;
use crate::text::literal::milliseconds;
use crate::{Code, Diagnostic, Span};
use std::collections::{BTreeMap, HashMap};
use suki_names::{Edits, Event, Name, Namespace, Role, Scope, walk};
use syn::Expr;

/// Returns `text`, which was parsed to `code`, with the arguments in it.
///
/// # Errors
/// Fails if an argument cannot stand where its parameter does.
pub(super) fn substitute(
    substitution: &Substitution,
    code: suki_names::Code,
    text: &str,
    span: Span,
) -> Result<String, Diagnostic> {
    let (edits, inserted, captors, hidden) = Default::default();
    let mut finder = Finder { substitution, span, edits, inserted, captors, hidden };
    let (mut result, mut has_glob) = (Ok(()), false);
    walk(code, &mut |event, scope| match event {
        Event::Name(name) if name.binding.is_none() && result.is_ok() => result = finder.free(name, scope),
        Event::Glob => has_glob = true,
        _ => {}
    });
    result?;
    if let Some(name) = finder.hidden.as_ref().filter(|_| has_glob) {
        let error = Diagnostic::new(Code::FlowArgumentKind, span, format!("a glob import may hide `{name}`"));
        return Err(error.help("import the names that the code uses one by one, instead of `*`"));
    }
    let Finder { mut edits, inserted, mut captors, .. } = finder;
    if captors.is_empty() {
        return Ok(edits.apply(text));
    }
    let is_taken = |name: &str| text.contains(name) || inserted.keys().any(|text| text.contains(name));
    for (name, fresh) in &mut captors {
        *fresh = (2..).map(|number| format!("{name}_{number}")).find(|name| !is_taken(name)).unwrap_or_default();
    }
    let mut result = Ok(());
    walk(code, &mut |event, _| {
        if let Event::Name(name @ Name { binding: Some(_), .. }) = event
            && let Some(fresh) = captors.get(&name.ident.to_string())
        {
            edits.substitute(name, fresh);
            if let Role::PossibleFormat = name.role {
                result = Err(possible_format(name, span));
            }
        }
    });
    result.map(|()| edits.apply(text))
}

struct Finder<'a> {
    substitution: &'a Substitution,
    span: Span,
    edits: Edits,
    /// The free names of each replacement.
    inserted: HashMap<String, Vec<(String, Namespace)>>,
    /// The local names that would capture one of those, with their new names once these are chosen.
    captors: BTreeMap<String, String>,
    /// A replaced parameter, or a name in its argument, that a glob import could hide.
    hidden: Option<String>,
}

impl Finder<'_> {
    /// Replaces a free name, if it is a parameter or a renamed item.
    fn free(&mut self, name: Name, scope: &Scope) -> Result<(), Diagnostic> {
        if let Role::Prefix { next, is_pattern } = name.role
            && let Some(counts) = self.substitution.counts.get(&name.ident.to_string())
            && let Some(at) = ["COUNT", "SLOTS"].iter().position(|constant| next == constant)
        {
            let (text, value) = &counts[at];
            let text = if is_pattern && text.starts_with('(') { value.to_string() } else { text.clone() };
            self.protect(&text, Syntax::Expression, scope);
            self.edits.replace(name.ident.span().byte_range().start..next.span().byte_range().end, text);
        } else if let Some((text, syntax)) = self.replacement(name)? {
            if let Role::PossibleFormat = name.role {
                return Err(possible_format(name, self.span));
            }
            self.protect(&text, syntax, scope);
            let mut names = self.inserted[&text].iter().map(|(name, _)| name.clone()).chain([name.ident.to_string()]);
            self.hidden = self.hidden.take().or(names.find(|name| self.substitution.importable.contains(name)));
            // `T::new()` becomes `<Vec<u64>>::new()`.
            let is_prefix = matches!(name.role, Role::Prefix { .. })
                && self.substitution.types.contains_key(&name.ident.to_string());
            self.edits.substitute(name, &if is_prefix { format!("<{text}>") } else { text });
        }
        Ok(())
    }

    fn replacement(&self, name: Name) -> Result<Option<(String, Syntax)>, Diagnostic> {
        let (word, all) = (name.ident.to_string(), self.substitution);
        let ty = all.types.get(&word).filter(|_| !name.role.is_declaration()).or_else(|| all.type_names.get(&word));
        let is_value = match name.role {
            Role::GenericArgument(generic) if takes_location(generic) && all.locations.contains_key(&word) => {
                return Ok(Some((all.locations[&word].clone(), Syntax::Type)));
            }
            Role::GenericArgument(_) => ty.is_none() && !all.also_types.contains(&word),
            _ => name.namespace == Namespace::Value,
        };
        if is_value {
            if let Some(argument) = all.constants.get(&word).filter(|_| !name.role.is_declaration()) {
                return Ok(Some((self.argument(name, argument)?, Syntax::Expression)));
            }
            if let Some(renamed) = all.values.get(&word) {
                return Ok(Some((renamed.clone(), Syntax::Expression)));
            }
        }
        // The name of a tuple struct or unit struct is a value too.
        let is_type = !is_value || !name.role.is_declaration();
        Ok(ty.filter(|_| is_type).map(|ty| (ty.clone(), Syntax::Type)))
    }

    /// Returns the text of a constant argument in the position of `name`.
    fn argument(&self, name: Name, argument: &Expression) -> Result<String, Diagnostic> {
        let text = argument.quoted.text();
        // Rust has no literals for durations.
        if let Ok(duration_ms) = milliseconds(text, Span::NONE) {
            return Ok(duration_ms.to_string());
        }
        let mut bare = &argument.tree;
        while let Expr::Paren(inner) = bare {
            bare = &inner.expr;
        }
        let is_negative = matches!(bare, Expr::Unary(syn::ExprUnary { op: syn::UnOp::Neg(_), expr, .. }) if matches!(**expr, Expr::Lit(_)));
        Ok(match (name.role, &argument.tree) {
            (Role::GenericArgument(_), Expr::Lit(_)) => text.into(),
            (Role::GenericArgument(_), _) => format!("{{ {text} }}"),
            (Role::Pattern, _) if !is_negative && !matches!(bare, Expr::Lit(_) | Expr::Path(_)) => {
                let value = self.substitution.integers.get(&name.ident.to_string());
                value.map(i128::to_string).ok_or_else(|| {
                    let message =
                        format!("`{}` is used as a pattern, but its argument `{text}` is not one", name.ident);
                    Diagnostic::new(Code::FlowArgumentKind, self.span, message)
                        .help("declare the argument as a `const`, and pass its name")
                })?
            }
            (Role::Pattern, _) => text.trim_matches(['(', ')']).into(),
            (Role::Initializer, Expr::Closure(_)) | (_, Expr::Lit(_) | Expr::Path(_) | Expr::Paren(_)) => text.into(),
            _ => format!("({text})"),
        })
    }

    /// Records the local declarations in `scope` that would capture a name in the replacement `text`.
    fn protect(&mut self, text: &str, syntax: Syntax, scope: &Scope) {
        let names = self.inserted.entry(text.to_string()).or_insert_with(|| {
            let mut names = Vec::new();
            let mut collect = |event: Event<'_>, _: &Scope| {
                if let Event::Name(Name { ident, namespace, binding: None, .. }) = event {
                    names.push((ident.to_string(), namespace));
                }
            };
            syntax.parse(text, |code| walk(code, &mut collect));
            names
        });
        for (name, _) in names.iter().filter(|(name, namespace)| scope.get(name, *namespace).is_some()) {
            self.captors.entry(name.clone()).or_default();
        }
    }
}

/// Checks whether the argument of this generic type is a location.
fn takes_location(generic: &syn::Ident) -> bool {
    ["MemberId", CHANGE.name, CHANGE.long_name].iter().any(|name| generic == name)
}

fn possible_format(name: Name, span: Span) -> Diagnostic {
    let name = name.ident;
    let message = format!("cannot tell whether a macro reads `{name}` from the string with `{{{name}}}`");
    Diagnostic::new(Code::FlowArgumentKind, span, message)
        .help(format!("write `{{}}` in the string, and pass `{name}` as an argument"))
}
