//! The functions and types of the author's package that a flow may use.
//!
//! A migration must notice an edit of the code that computes a stored key, but a macro gets only the tokens of its own function. It
//! therefore reads the modules of the crate and of the package's library, and records a hash of each definition that the flow reaches.

use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use suki_names::Code;
use suki_names::definitions::{Definition, WrittenNames, definitions, is_test_module, mentions, reached_definitions};

/// The contents of a source file.
struct File {
    text: String,
    definitions: Vec<Definition>,
    modules: Vec<Module>,
}

/// A module whose items are in another file.
enum Module {
    /// Its path below the directory of the declaring module, without an extension.
    Named(PathBuf),
    /// The value of `#[path]`, and the inline modules around the declaration.
    At { path: PathBuf, within: PathBuf },
}

thread_local! {
    /// The files that earlier flows of the crate have read.
    static FILES: RefCell<HashMap<PathBuf, Rc<File>>> = RefCell::default();
}

/// Returns the entries for the definitions that `function` reaches.
pub fn expand(function: &syn::ItemFn) -> Vec<TokenStream> {
    // The protocols of the library keep the meaning of their states from release to release.
    if std::env::var("CARGO_PKG_NAME").is_ok_and(|name| name == "suki") {
        return Vec::new();
    }
    let mut files = BTreeMap::new();
    for root in roots().into_iter().chain(function.sig.ident.span().local_file()) {
        add_module(&root, root.parent().unwrap_or(&root), &mut files);
    }
    let all = Vec::from_iter(files.values().flat_map(|file| &file.definitions));
    let start = mentions(Code::Function(function), function.to_token_stream());
    let entry = |Definition { kind, names, mentions, hash }: &Definition| {
        let kind = format_ident!("{}", format!("{kind:?}"));
        quote!(::suki::text::Reached {
            kind: ::suki::text::DefinitionKind::#kind,
            names: &[#(#names),*],
            mentions: &[#(#mentions),*],
            hash: #hash,
        })
    };
    reached_definitions(&all, &start, |_| true).into_iter().map(entry).collect()
}

/// Lists the root file of the crate that is being compiled, which only the arguments of rustc name, and that of the package's library.
fn roots() -> Vec<PathBuf> {
    let expanded = std::env::args_os().map(PathBuf::from).flat_map(|argument| {
        // Cargo passes a long command line in a file.
        let file = argument.to_str().and_then(|it| std::fs::read_to_string(it.strip_prefix('@')?).ok());
        file.map_or_else(|| vec![argument], |text| text.lines().map(PathBuf::from).collect())
    });
    let library = std::env::var_os("CARGO_MANIFEST_DIR").map(|package| Path::new(&package).join("src/lib.rs"));
    expanded.filter(|path| path.extension().is_some_and(|it| it == "rs")).chain(library).collect()
}

/// Adds the file at `path` if it exists, and those of its modules, which are in `directory`.
fn add_module(path: &Path, directory: &Path, files: &mut BTreeMap<PathBuf, Rc<File>>) {
    let Some(known) = path.canonicalize().ok().filter(|known| !files.contains_key(known)) else { return };
    let Some(file) = read(&known) else { return };
    files.insert(known, file.clone());
    for module in &file.modules {
        match module {
            Module::Named(name) => {
                let inner = directory.join(name);
                add_module(&inner.with_extension("rs"), &inner, files);
                add_module(&inner.join("mod.rs"), &inner, files);
            }
            Module::At { path: relative, within } => {
                let is_inline = !within.as_os_str().is_empty();
                let inner =
                    if is_inline { directory.join(within).join(relative) } else { path.with_file_name(relative) };
                add_module(&inner, inner.parent().unwrap_or(directory), files);
            }
        }
    }
}

/// Reads a file. If it does not parse, rustc reports that.
fn read(path: &Path) -> Option<Rc<File>> {
    let text = std::fs::read_to_string(path).ok()?;
    FILES.with_borrow_mut(|files| {
        if files.get(path).is_none_or(|known| known.text != text) {
            let items = syn::parse_file(&text).ok()?.items;
            let definitions = definitions(&items, &WrittenNames::new());
            files.insert(path.into(), Rc::new(File { text, definitions, modules: modules(&items, Path::new("")) }));
        }
        files.get(path).cloned()
    })
}

/// Lists the modules in other files that `items` declare, which are `within` these inline modules.
fn modules(items: &[syn::Item], within: &Path) -> Vec<Module> {
    let mut all = Vec::new();
    for item in items {
        let syn::Item::Mod(module) = item else { continue };
        let path = module.attrs.iter().find_map(|attribute| match &attribute.meta {
            syn::Meta::NameValue(meta) if meta.path.is_ident("path") => {
                syn::parse2::<syn::LitStr>(meta.value.to_token_stream()).ok()
            }
            _ => None,
        });
        let name = within.join(syn::ext::IdentExt::unraw(&module.ident).to_string());
        match (&module.content, path) {
            _ if is_test_module(module) => {}
            (Some((_, inner)), _) => all.extend(modules(inner, &name)),
            (None, Some(path)) => all.push(Module::At { path: path.value().into(), within: within.into() }),
            (None, None) => all.push(Module::Named(name)),
        }
    }
    all
}
