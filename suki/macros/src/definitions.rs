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
use suki_names::definitions::{
    ALL_FLOWS, Definition, DefinitionKind, WrittenNames, definitions, hash_code, is_test_module, mentions,
    reached_definitions,
};
use syn::visit::Visit;

/// The contents of a source file.
struct File {
    text: String,
    definitions: Vec<Definition>,
    modules: Vec<Module>,
}

/// A module whose items are in another file.
struct Module {
    /// The names of the inline modules around its declaration, followed by its own.
    names: Vec<String>,
    /// The value of `#[path]`.
    path: Option<String>,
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
        add_module(&root, root.parent().unwrap_or(&root), &[], &mut files);
    }
    let own = own_definitions(function);
    let all = Vec::from_iter(files.values().flat_map(|file| &file.definitions).chain(&own));
    let entry = |Definition { kind, names, mentions, hash }: &Definition| {
        let kind = format_ident!("{}", format!("{kind:?}"));
        quote!(::suki::text::Reached {
            kind: ::suki::text::DefinitionKind::#kind,
            names: &[#(#names),*],
            mentions: &[#(#mentions),*],
            hash: #hash,
        })
    };
    reached_definitions(&all, own.iter().flat_map(|it| &it.names), |_| true).into_iter().map(entry).collect()
}

/// Lists the definitions of a flow function itself, and of the items that it declares.
fn own_definitions(function: &syn::ItemFn) -> Vec<Definition> {
    struct Items(Vec<syn::Item>);
    impl Visit<'_> for Items {
        fn visit_item(&mut self, item: &syn::Item) {
            self.0.push(item.clone());
        }
    }
    let (mut items, written) = (Items(Vec::new()), WrittenNames::new());
    items.visit_block(&function.block);
    let mut all = definitions(&items.0, &[function.sig.ident.to_string()], &written);
    all.push(Definition {
        kind: DefinitionKind::Code,
        names: vec![ALL_FLOWS.into()],
        mentions: mentions(Code::Function(function), function.to_token_stream()),
        hash: hash_code(function.to_token_stream(), &written),
    });
    all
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

/// Adds the file at `path` of the module with these `names` if it exists, and those of its modules, which are in `directory`.
fn add_module(path: &Path, directory: &Path, names: &[String], files: &mut BTreeMap<PathBuf, Rc<File>>) {
    let Some(known) = path.canonicalize().ok().filter(|known| !files.contains_key(known)) else { return };
    let Some(file) = read(&known, names) else { return };
    files.insert(known, file.clone());
    for module in &file.modules {
        let (inner, names) = (directory.join(PathBuf::from_iter(&module.names)), &[names, &module.names].concat());
        match &module.path {
            None => {
                add_module(&inner.with_extension("rs"), &inner, names, files);
                add_module(&inner.join("mod.rs"), &inner, names, files);
            }
            Some(relative) => {
                let is_inline = module.names.len() > 1;
                let inner = if is_inline { &inner } else { path }.with_file_name(relative);
                add_module(&inner, inner.parent().unwrap_or(directory), names, files);
            }
        }
    }
}

/// Reads a file. If it does not parse, rustc reports that.
fn read(path: &Path, module: &[String]) -> Option<Rc<File>> {
    let text = std::fs::read_to_string(path).ok()?;
    FILES.with_borrow_mut(|files| {
        if files.get(path).is_none_or(|known| known.text != text) {
            let items = syn::parse_file(&text).ok()?.items;
            let definitions = definitions(&items, module, &WrittenNames::new());
            files.insert(path.into(), Rc::new(File { text, definitions, modules: modules(&items, &[]) }));
        }
        files.get(path).cloned()
    })
}

/// Lists the modules in other files that `items` declare, which are `within` these inline modules.
fn modules(items: &[syn::Item], within: &[String]) -> Vec<Module> {
    let mut all = Vec::new();
    for item in items {
        let syn::Item::Mod(module) = item else { continue };
        let path = module.attrs.iter().find_map(|attribute| match &attribute.meta {
            syn::Meta::NameValue(meta) if meta.path.is_ident("path") => {
                syn::parse2::<syn::LitStr>(meta.value.to_token_stream()).ok()
            }
            _ => None,
        });
        let names = [within, &[syn::ext::IdentExt::unraw(&module.ident).to_string()]].concat();
        match &module.content {
            _ if is_test_module(module) => {}
            Some((_, inner)) => all.extend(modules(inner, &names)),
            None => all.push(Module { names, path: path.map(|it| it.value()) }),
        }
    }
    all
}
