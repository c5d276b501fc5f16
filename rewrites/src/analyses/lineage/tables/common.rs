//! Fields that all variants of an element have, such as the transaction of each message in a commit protocol.

use super::{Cases, Path, Search, components, print};
use crate::Key;
use crate::analyses::lineage::Memo;
use crate::limits::KEY_CASES_MAX;
use suki_ir::Ty;
use suki_subset::{Type, Value};

/// The fields of an element or of one of its variants.
#[derive(Default)]
struct Fields {
    own: Vec<(Path, Value)>,
    /// Those that are enums, with the fields of each variant.
    enums: Vec<(Value, Vec<(String, Fields)>)>,
}

/// Lists the keys that select the one field with some `meaning` and type from each variant, with the paths of these fields.
///
/// In a path, the field of a variant is called `Variant.field`.
pub(crate) fn common_fields<M: PartialEq>(
    memo: &Memo,
    element: &Ty,
    meaning: &dyn Fn(&[String]) -> Option<M>,
) -> Vec<(Key, Vec<Path>)> {
    let subset = memo.subset();
    let search = Search::new(subset, element);
    let fields = Fields::of(&search, vec![(Path::new(), Value::Element)], &mut { KEY_CASES_MAX });
    let kind = |(path, value): &(Path, Value)| {
        search.reader.hashable(value).ok()?;
        Some((meaning(path)?, search.reader.type_of(value)))
    };
    let mut found = Vec::new();
    for wanted in fields.candidates().into_iter().filter_map(kind) {
        let selected = fields.select(&|field| kind(field).as_ref() == Some(&wanted));
        let key =
            selected.and_then(|(cases, paths)| Some((print::key(&search, &memo.functions, &cases, &wanted.1)?, paths)));
        found.extend(key.filter(|key| !found.contains(key)));
    }
    found
}

impl Fields {
    /// Lists the fields of `roots`, and enters at most `budget` variants.
    fn of(search: &Search<'_>, roots: Vec<(Path, Value)>, budget: &mut usize) -> Self {
        let mut fields = Self::default();
        for (prefix, root) in roots {
            let inner = components(search.subset, &search.reader, &root).into_iter();
            fields.own.extend(inner.map(|(path, value)| ([prefix.clone(), path].concat(), value)));
        }
        for (path, value) in &fields.own {
            let Type::Own(name) = search.reader.type_of(value) else { continue };
            let arms = search.subset.variants(&name).into_iter().map(|variant| {
                let short = variant.strip_prefix(&format!("{name}::"))?;
                *budget = budget.checked_sub(1)?;
                let payloads = search.subset.fields_of(variant).into_iter().map(|field| {
                    let path = [path.clone(), vec![format!("{short}.{field}")]].concat();
                    (path, Value::Payload(Box::new(value.clone()), variant.into(), field))
                });
                Some((variant.to_string(), Self::of(search, payloads.collect(), budget)))
            });
            fields.enums.extend(arms.collect::<Option<_>>().map(|arms| (value.clone(), arms)));
        }
        fields
    }

    /// Lists the fields, with those of the first variant of each enum.
    fn candidates(&self) -> Vec<&(Path, Value)> {
        let inner = self.enums.iter().filter_map(|(_, arms)| arms.first()).flat_map(|(_, fields)| fields.candidates());
        self.own.iter().chain(inner).collect()
    }

    /// Selects the wanted field of each variant. Fails if a variant has two, like the accounts of a transfer.
    fn select(&self, is_wanted: &dyn Fn(&(Path, Value)) -> bool) -> Option<(Cases, Vec<Path>)> {
        match Vec::from_iter(self.own.iter().filter(|field| is_wanted(field)))[..] {
            [] => self.enums.iter().find_map(|(subject, arms)| {
                let arms = arms.iter().map(|(variant, fields)| {
                    fields.select(is_wanted).map(|(cases, paths)| ((variant.clone(), cases), paths))
                });
                let (arms, paths): (Vec<_>, Vec<_>) = arms.collect::<Option<_>>()?;
                Some((Cases::Match(subject.clone(), arms), paths.concat()))
            }),
            [(path, value)] => Some((Cases::Value(value.clone()), vec![path.clone()])),
            _ => None,
        }
    }
}
