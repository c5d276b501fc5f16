//! Names in closures that may not refer to the type with `#[suki::data]` that the program defines under them.
//!
//! The text of a closure has only the name of a type, which may be an alias, or belong to several types. A name is therefore qualified
//! unless rustc confirms it, so that the optimizer does not analyze the wrong definition.

use super::closure::printed;
use crate::text::Definition;
use proc_macro2::{Group, TokenStream, TokenTree};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::reach::reached;
use suki_runtime::UNCONFIRMED;

/// Qualifies the doubtful names in the `text` of a closure in `module`. Returns `None` if there are none.
///
/// `signature` has the types that the closure takes and returns, as rustc names them. `names` has the name of each path in the program.
pub(super) fn qualified(
    text: &str,
    module: &str,
    signature: [&'static str; 2],
    names: &BTreeMap<String, String>,
) -> Option<String> {
    let fields = |path| Definition::at(path).into_iter().flat_map(|it| (it.fields)()).flat_map(paths);
    let reachable = reached(signature.into_iter().flat_map(paths), fields);
    let is_doubtful = |(path, name): &(&String, &String)| {
        let namesakes = Vec::from_iter(reachable.iter().copied().filter(|it| it.rsplit("::").next() == Some(name)));
        let is_own = path.rsplit_once("::").is_some_and(|(of, _)| of == module);
        let is_confirmed =
            namesakes == [path.as_str()] || is_own && (namesakes.is_empty() || namesakes.contains(&path.as_str()));
        !is_confirmed && Definition::at(path).is_some()
    };
    let doubtful = BTreeSet::from_iter(names.iter().filter(is_doubtful).map(|(_, name)| name.as_str()));
    if !doubtful.iter().any(|name| text.contains(name)) {
        return None;
    }
    let tokens: TokenStream = text.parse().ok()?;
    let changed = with_prefix(tokens.clone(), &doubtful);
    (changed.to_string() != with_prefix(tokens, &BTreeSet::new()).to_string()).then(|| printed(changed))
}

/// Lists the paths in the name of a type.
fn paths(ty: &str) -> impl Iterator<Item = &str> {
    ty.split(|letter: char| !letter.is_alphanumeric() && !"_:".contains(letter)).filter(|it| it.contains("::"))
}

/// Puts [`UNCONFIRMED`] before each of the `names` that begins a path.
fn with_prefix(tokens: TokenStream, names: &BTreeSet<&str>) -> TokenStream {
    let mut made: Vec<TokenTree> = Vec::new();
    for tree in tokens {
        let is_colon = |tree: &TokenTree| matches!(tree, TokenTree::Punct(it) if it.as_char() == ':');
        let continues = made.last_chunk::<2>().is_some_and(|pair| pair.iter().all(is_colon));
        match tree {
            TokenTree::Ident(name) if !continues && names.contains(&*name.to_string()) => {
                made.extend(UNCONFIRMED.parse::<TokenStream>().into_iter().flatten().chain([name.into()]));
            }
            TokenTree::Group(group) => {
                made.push(Group::new(group.delimiter(), with_prefix(group.stream(), names)).into())
            }
            other => made.push(other),
        }
    }
    made.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::qualified;
    use std::any::type_name;

    mod other {
        #[crate::data]
        pub struct Window(pub u64);

        #[crate::data]
        pub struct Outer(pub Vec<Window>);
    }

    #[crate::data]
    struct Window;

    #[test]
    fn a_name_is_qualified_unless_rustc_confirms_its_definition() {
        let names = [(type_name::<other::Window>().into(), "Window".into())].into();
        let text = |module, state| qualified("|| (Window::new(), a::Window)", module, ["()", state], &names);
        let (owner, unknown) =
            (concat!(module_path!(), "::other"), "|| (crate::__unconfirmed::Window::new(), a::Window)");
        assert_eq!([text("app", type_name::<other::Outer>()), text(owner, "u64")], [None, None]);
        // An alias, a namesake, and a type that hides the module's own.
        for (module, state) in [("app", "app::Sliding"), ("app", type_name::<Window>()), (owner, "flow::Window")] {
            assert_eq!(text(module, state).as_deref(), Some(unknown), "{state}");
        }
    }
}
