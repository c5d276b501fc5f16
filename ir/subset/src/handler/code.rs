//! The closures of a split handler. Each step contains the unchanged body of the handler's step.

use super::numbers::Counter;
use super::state::is_positional;
use super::{Case, FieldSet, Handler};
use crate::items::is_listed;
use crate::names::Resolved;
use crate::syntax::Pattern;
use crate::{Container, Subset, Type, Value};
use std::collections::BTreeSet;
use suki_ir::check::Vocabulary;
use suki_ir::locks::closure;
use suki_ir::syntax::spelled;
use suki_ir::{Op, Ty};
use syn::spanned::Spanned;

/// The variables of the new code, apart from the numbered ones. Those are never in scope together with the handler's step.
const VARIABLES: &str = "split_changes split_copy split_entry split_event split_first split_key split_out split_result \
    split_results split_state";
/// The standard names that the new code uses.
const STANDARD_NAMES: [&str; 6] = ["None", "Option", "Some", "Vec", "std", "u64"];

/// The steps of the parts, and the enums for their messages.
#[derive(Default)]
pub(super) struct Code {
    pub front: String,
    pub back: String,
    pub items: String,
}

/// The pieces of the handler's step.
pub(super) struct Step {
    attributes: String,
    state: String,
    event: String,
    out: String,
    body: String,
}

impl Subset {
    /// Returns whether the [`qualified`](Self::qualified) text of an inferred type is complete, and denotes that type in new code.
    pub(super) fn can_name(&self, ty: &Ty) -> bool {
        use Container::{BTreeMap, BTreeSet, Option, Vec, VecDeque};
        let can_name_all = |types: &[Ty]| types.iter().all(|ty| self.can_name(ty));
        match ty {
            Ty::Tuple(items) => can_name_all(items),
            Ty::Array(item, Some(_)) => self.can_name(item),
            Ty::Path(_, arguments) => match self.items.inferred(ty) {
                Type::Own(name) => !self.items.data[&name].is_generic,
                Type::Std(BTreeMap | BTreeSet | Option | Vec | VecDeque, all) => {
                    all.len() == arguments.len() && can_name_all(arguments)
                }
                Type::Id("MemberId") => matches!(arguments[..], [Ty::Path(..)]),
                Type::Id(_) | Type::Text => true,
                other => other.is_scalar(),
            },
            Ty::Array(_, None) | Ty::Ref(_) | Ty::Unknown => false,
        }
    }
}

impl Handler<'_> {
    /// Returns a `filter_map` that passes the events of some cases.
    pub fn selection(&self, cases: &BTreeSet<usize>) -> Option<Op> {
        let arms = String::from_iter(self.patterns(cases)?.iter().map(|it| format!("{it} => Some({it}), ")));
        Some(Op::FilterMap(closure(&format!("|split_event| match split_event {{ {arms} _ => None }}"))))
    }

    /// Returns a text for each case that is both a pattern for its events and an expression that builds them again.
    fn patterns(&self, cases: &BTreeSet<usize>) -> Option<Vec<String>> {
        cases.iter().map(|at| self.pattern(&self.cases[*at], &Value::Element, &mut 0)).collect()
    }

    fn pattern(&self, case: &Case, value: &Value, variables: &mut usize) -> Option<String> {
        fn is_part(inner: &Value, outer: &Value) -> bool {
            inner == outer || inner.parts().into_iter().any(|of| is_part(of, outer))
        }
        if !case.variants.iter().any(|(subject, _)| is_part(subject, value)) {
            *variables += 1;
            return Some(format!("split_{variables}")).filter(|name| self.reader.subset.can_bind(name));
        }
        let variant = case.variants.iter().find(|(subject, _)| subject == value).map(|(_, variant)| variant);
        let (name, fields) = match (variant, &self.reader.type_of(value)) {
            (Some(name), _) | (None, Type::Own(name)) => {
                (Vec::from_iter(name.split("::").map(spelled)).join("::"), self.reader.subset.fields_of(name))
            }
            (None, Type::Tuple(items)) if items.len() > 1 => {
                (String::new(), (0..items.len()).map(|at| at.to_string()).collect())
            }
            (None, _) => return None,
        };
        let is_tuple = fields.first().is_some_and(|field| is_positional(field));
        let parts = fields.iter().map(|field| {
            let part = variant.map_or_else(|| value.field(field), |variant| value.payload(variant, field));
            self.pattern(case, &part, variables)
                .map(|it| if is_tuple { it } else { format!("{}: {it}", spelled(field)) })
        });
        let parts = parts.collect::<Option<Vec<_>>>()?.join(", ");
        Some(if is_tuple { format!("{name}({parts})") } else { format!("{name} {{ {parts} }}") })
    }

    /// Takes the step apart. Returns `None` if the program gives another meaning to a name that the new code uses.
    pub(super) fn pieces(&self) -> Option<Step> {
        let syn::Expr::Closure(step) = syn::parse_str(self.step.text()).ok()? else { return None };
        // Printing a syntax tree would separate tokens such as `||`, and so change the canonical text.
        let parameters: Vec<String> = step.inputs.iter().map(|it| it.span().source_text()).collect::<Option<_>>()?;
        let attributes = step.attrs.iter().map(|it| it.span().source_text()).collect::<Option<_>>()?;
        let (subset, names) = (self.reader.subset, &self.reader.subset.items.names);
        let is_reserved = |it: &Pattern| matches!(it, Pattern::Name { name, .. } if is_listed(VARIABLES, name));
        let hides_variable = subset
            .with(self.step.text(), |step| Ok(step.parameters.iter().any(|it| it.contains(&is_reserved))))
            .ok()?;
        let is_standard =
            |name: &str| !names.is_declared(name) && matches!(names.resolve(&[name.into()]), Resolved::Std(_));
        let is_free = !hides_variable
            && !VARIABLES.split_whitespace().any(|name| names.is_declared(name))
            && STANDARD_NAMES.into_iter().all(is_standard);
        let [state, event, out] = parameters.try_into().ok().filter(|_| is_free)?;
        Some(Step { attributes, state, event, out, body: step.body.span().source_text()? })
    }

    /// Returns the text of a type, if new code can name it and put it into an enum.
    pub(super) fn type_text(&self, ty: &Ty) -> Option<String> {
        let subset = self.reader.subset;
        (subset.can_name(ty) && subset.items.is_frozen(&subset.items.inferred(ty)))
            .then(|| subset.qualified(ty).to_string())
    }

    /// Returns the expression for a field in the new code, and its type.
    fn field(&self, field: usize, vocabulary: &Vocabulary) -> Option<(String, Ty)> {
        let path = &self.state.fields[field].path;
        let (name, outer) = path.split_last()?;
        let Type::Own(outer) = self.state.ty(outer)? else { return None };
        let position = self.reader.subset.fields_of(outer).iter().position(|own| own == name)?;
        let (_, ty) = vocabulary.structs.get(outer)?.get(position)?;
        Some((format!("split_state.{}", Vec::from_iter(path.iter().map(|name| spelled(name))).join(".")), ty.clone()))
    }

    /// Returns an expression for the event, in which the analyses see that it belongs to the `moved` cases.
    fn restricted(&self, moved: &BTreeSet<usize>) -> Option<String> {
        let arms = String::from_iter(self.patterns(moved)?.iter().map(|it| format!("{it} => {it}, ")));
        Some(format!("match split_event {{ {arms} _ => return }}"))
    }

    /// Returns the start of a new step, up to its body.
    fn head(&self) -> String {
        let cost = self.step.cost_ns().map(|ns| format!("#[cost_ns({ns})]")).unwrap_or_default();
        format!("{cost} |split_state: &mut {}, split_event, split_out|", self.state.structs[0].1)
    }

    pub(super) fn independent_code(&self, step: &Step, moved: &BTreeSet<usize>) -> Option<Code> {
        let (Step { attributes, state, event, out, body }, own) = (step, self.restricted(moved)?);
        let back = format!("{attributes} |{state}, split_event, {out}| {{ let {event} = {own}; let () = {body}; }}");
        Some(Code { back, ..Code::default() })
    }

    /// Returns the code with which the front takes the new entries out of its `tables`, and the back stores them.
    pub(super) fn counter_code(
        &self,
        step: &Step,
        (moved, tables, counter): (&BTreeSet<usize>, &FieldSet, Counter),
        [input, event, result]: [&str; 3],
    ) -> Option<Code> {
        let vocabulary = Vocabulary::of(self.program);
        let (number, key) = self.field(counter.field, &vocabulary)?;
        let [mut types, mut taken, mut names, mut stored] = <[String; 4]>::default();
        for table in tables {
            let (place, Ty::Path(_, arguments)) = self.field(*table, &vocabulary)? else { return None };
            types += &format!("Option<{}>, ", self.type_text(arguments.get(1)?)?);
            taken += &format!("{place}.remove(&split_key), ");
            let entry = Some(format!("split_entry_{table}")).filter(|name| self.reader.subset.can_bind(name))?;
            names += &format!("{entry}, ");
            stored += &format!("if let Some(split_entry) = {entry} {{ {place}.insert(split_key, split_entry); }}");
        }
        let (head, read, run) =
            (self.head(), format!("let split_key = {number};"), step.collected("split_event", result));
        let run = if counter.is_read_after { run + &read } else { read + &run };
        let own = step.inlined(&self.restricted(moved)?, "*split_out");
        Some(Code {
            front: format!("{head} {{ {run} split_out.push({input}::Insert(split_key, {taken} split_results)); }}"),
            back: format!(
                "{head} match split_event {{ {input}::Event(split_event) => {own} \
                 {input}::Insert(split_key, {names} split_results) => {{ {stored} split_out.extend(split_results); }} }}"
            ),
            items: format!("enum {input} {{ Event({event}), Insert({key}, {types} Vec<{result}>) }}"),
        })
    }

    /// Returns the code with which the front reports the `copied` fields after each of the `writers`, and the back confirms them.
    pub(super) fn copying_code(
        &self,
        step: &Step,
        (moved, writers, copied): (&BTreeSet<usize>, &BTreeSet<usize>, &FieldSet),
        [input, progress, event, result]: [&str; 4],
    ) -> Option<Code> {
        let vocabulary = Vocabulary::of(self.program);
        let [mut types, mut cloned, mut stored] = <[String; 3]>::default();
        for (position, field) in copied.iter().enumerate() {
            // The derived traits exist for tuples of up to 12 values.
            let (place, ty) = self.field(*field, &vocabulary).filter(|_| position < 12)?;
            types += &format!("{}, ", self.type_text(&ty)?);
            cloned += &format!("{place}.clone(), ");
            stored += &format!("{place} = split_copy.{position};");
        }
        let arms = String::from_iter(self.patterns(writers)?.iter().map(|it| format!("{it} => true, ")));
        let (head, run) = (self.head(), step.collected("split_event", result));
        let own = step.collected(&self.restricted(moved)?, result);
        Some(Code {
            front: format!(
                "{head} {{ let split_changes = match &split_event {{ {arms} _ => false }}; {run} \
                 let split_copy = if split_changes {{ Some(({cloned})) }} else {{ None }}; \
                 split_out.push({progress}::Handled(split_copy, split_results)); }}"
            ),
            back: format!(
                "{head} match split_event {{ {input}::Copy(split_copy) => {{ {stored} split_out.push(None); }} \
                 {input}::Event(split_event) => {{ {own} for split_result in split_results {{ split_out.push(Some(split_result)); }} }} }}"
            ),
            items: format!(
                "enum {input} {{ Event({event}), Copy(({types})) }} \
                 enum {progress} {{ Handled(Option<({types})>, Vec<{result}>), Copied }}"
            ),
        })
    }
}

impl Step {
    /// Returns a block that runs the step for `event`, and adds its results to the list `out`.
    fn inlined(&self, own: &str, results: &str) -> String {
        let Step { state, event, out, body, .. } = self;
        format!(
            "{{ let {state} = &mut *split_state; let {out} = &mut {results}; let {event} = {own}; let () = {body}; }}"
        )
    }

    /// Returns statements that leave the results of the step in `split_results`. The closure catches an early `return`.
    fn collected(&self, event: &str, result: &str) -> String {
        format!("let mut split_results: Vec<{result}> = Vec::new(); (|| {})();", self.inlined(event, "split_results"))
    }
}

/// Returns the closures of the `scan` that delays the front's results. It counts the confirmed copies that it has not yet matched.
pub(super) fn hold(progress: &str, result: &str) -> [String; 2] {
    let init = format!("|| (0u64, std::collections::VecDeque::<(u64, Vec<{result}>)>::new())");
    let step = format!(
        "|split_state, split_event, split_out| {{
            match split_event {{
                {progress}::Handled(None, split_results) => split_state.1.push_back((0, split_results)),
                {progress}::Handled(Some(_), split_results) => split_state.1.push_back((1, split_results)),
                {progress}::Copied => split_state.0 += 1,
            }}
            while let Some(split_first) = split_state.1.pop_front() {{
                if split_first.0 > split_state.0 {{ split_state.1.push_front(split_first); return; }}
                split_state.0 -= split_first.0;
                split_out.extend(split_first.1);
            }}
        }}"
    );
    [init, step]
}
