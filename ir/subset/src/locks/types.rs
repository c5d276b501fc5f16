//! The types that the messages of locks contain.

use super::Locking;
use crate::{Container, Subset, Type};
use suki_ir::check::{Vocabulary, stage_type};
use suki_ir::locks::closure;
use suki_ir::{Closure, Op, Ty};

/// Returns a type as streams have it, but without the arguments of the program's own types. Fails if a part of it is not known.
pub(super) fn stream_type(ty: &Type) -> Option<Ty> {
    let children = || ty.children().iter().map(stream_type).collect::<Option<Vec<_>>>();
    Some(match ty {
        Type::Other | Type::Infer | Type::Int(None) | Type::Float(None) | Type::Ref(_) => return None,
        Type::Std(Container::Array, _) => return None,
        Type::Tuple(_) => Ty::Tuple(children()?),
        Type::Std(container, _) => Ty::Path(format!("{container:?}"), children()?),
        plain => Ty::path(&plain.to_string()),
    })
}

/// Infers the type of the table at `path` with all type arguments, from the parameter of `step` or else from the result of `init`.
fn inferred(vocabulary: &Vocabulary, [init, step]: [&Closure; 2], path: &[String]) -> Option<Ty> {
    let result = |text: String, input: &Ty| stage_type(vocabulary, &Op::Map(closure(&text)), input);
    let stated = match step.parsed()?.inputs.first()? {
        syn::Pat::Type(state) => vocabulary.ty(&state.ty).peeled().clone(),
        _ => Ty::Unknown,
    };
    let fields = String::from_iter(path.iter().flat_map(|field| [".", field]));
    let states = [stated, result(init.to_string().replacen("||", "|_|", 1), &Ty::Unknown)];
    states.iter().map(|state| result(format!("|x| x{fields}"), state)).find(|table| !table.has_unknown())
}

impl Locking {
    /// Lists the types for which a `scan` with these locks needs a channel: its `event`, and the keys and values of its tables.
    ///
    /// Each is in a `Box`, because the messages hide it from the codecs for long arrays in the same way.
    pub fn sent_types(
        &self,
        subset: &Subset,
        vocabulary: &Vocabulary,
        [init, step]: [&Closure; 2],
        event: &Ty,
    ) -> Vec<Ty> {
        let state = subset.state(init.text(), step.text()).ok();
        let is_generic =
            |ty: &Type| matches!(ty, Type::Own(name) if subset.items.data.get(name).is_none_or(|it| it.is_generic));
        let table = |path: &[String]| {
            let ty = state.as_ref()?.type_at(path)?;
            if ty.contains(&is_generic) { inferred(vocabulary, [init, step], path) } else { stream_type(ty) }
        };
        let entries = self.tables.iter().flat_map(|(path, _)| match table(path) {
            Some(Ty::Path(_, arguments)) if !arguments.is_empty() => arguments,
            _ => vec![Ty::Unknown],
        });
        entries.chain([event.clone()]).map(|ty| Ty::Path("Box".into(), vec![ty])).collect()
    }
}
