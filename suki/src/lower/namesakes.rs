//! Types that share their name with one that has `#[suki::data]`.
//!
//! The text of a closure has only the name of a type, for which the program gets the definition of a data type. If rustc reports
//! another type of that name for the closure, the name is qualified, so that the optimizer does not analyze the wrong definition.

use super::closure::printed;
use crate::text::Definition;
use proc_macro2::{Group, TokenStream, TokenTree};
use quote::quote;

/// Returns the path of the data type that the program defines for `name` in a closure of `module`.
pub(super) fn definition(name: &str, module: &str) -> Option<&'static str> {
    let paths = || inventory::iter::<Definition>.into_iter().map(|it| (it.path)()).filter(|path| last(path) == name);
    paths().find(|path| path.rsplit_once("::").is_some_and(|(of, _)| of == module)).or_else(|| paths().next())
}

fn last(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

/// Qualifies the names in the closure `text` that may refer to other types than their [`definition`]. `types` are those that it takes
/// and returns, as rustc names them.
pub(super) fn qualified(text: String, module: &str, types: [&str; 2]) -> String {
    let is_separator = |letter: char| !letter.is_alphanumeric() && !"_:".contains(letter);
    let paths = Vec::from_iter(types.iter().flat_map(|ty| ty.split(is_separator)).filter(|it| it.contains("::")));
    let is_misread = |path: &&&str| {
        let is_own = |defined: &str| defined == format!("{module}::{}", last(path)) && paths.contains(&defined);
        !super::items::is_standard(last(path))
            && definition(last(path), module).is_some_and(|defined| defined != **path && !is_own(defined))
    };
    let names = Vec::from_iter(paths.iter().filter(is_misread).map(|path| last(path)));
    if names.is_empty() { text } else { printed(with_prefix(text.parse().unwrap_or_default(), &names)) }
}

/// Puts `crate::` before each of the `names` that begins a path.
fn with_prefix(tokens: TokenStream, names: &[&str]) -> TokenStream {
    let mut made: Vec<TokenTree> = Vec::new();
    for tree in tokens {
        let is_colon = |tree: &TokenTree| matches!(tree, TokenTree::Punct(it) if it.as_char() == ':');
        let continues = made.last_chunk::<2>().is_some_and(|pair| pair.iter().all(is_colon));
        match tree {
            TokenTree::Ident(name) if !continues && names.iter().any(|it| name == it) => {
                made.extend(quote!(crate::#name))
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
        pub struct SeenWindow(pub u64);
    }

    struct SeenWindow;

    #[test]
    fn a_namesake_of_a_data_type_is_qualified() {
        let text = |state| qualified("|| (SeenWindow::new(), a::SeenWindow)".into(), module_path!(), ["()", state]);
        assert_eq!(text(type_name::<other::SeenWindow>()), "|| (SeenWindow::new(), a::SeenWindow)");
        assert_eq!(text(type_name::<Vec<SeenWindow>>()), "|| (crate::SeenWindow::new(), a::SeenWindow)");
    }
}
