//! The definitions that a fragment of Rust code may reach, each with a hash of its tokens.
//!
//! Names are resolved without types, so a call of a method reaches every method with that name. The result can therefore include too
//! much, but it omits only the code of other crates and the items that macros define.
//!
//! Snapshots store these hashes, so **they must never change**.

use crate::{Code, Event, HASH_START, Name, Role, hash_text, walk};
use proc_macro2::{Delimiter, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use std::collections::{BTreeMap, BTreeSet};
use syn::{ImplItem, Item, TraitItem, UseTree};

/// The name that code mentions if it has a cast, and may therefore depend on the numbers of variants.
pub const CAST: &str = "as";

/// Types whose associated items are those of the standard library, unless the program defines one.
const STANDARD_TYPES: &str = "Arc BTreeMap BTreeSet Box HashMap HashSet Option Rc String Vec VecDeque bool char f32 f64 str \
                              i8 i16 i32 i64 i128 isize u8 u16 u32 u64 u128 usize";
/// The traits that decide whether two values are equal.
const COMPARISONS: [&str; 4] = ["PartialEq", "PartialOrd", "Ord", "Hash"];
/// Traits whose methods run only where the code names them, or outside the program's closures.
const EXPLICIT_TRAITS: [&str; 7] = ["Clone", "Default", "Deserialize", "Drop", "Error", "Lattice", "Serialize"];

/// The way in which a definition affects the code that reaches it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DefinitionKind {
    /// A function, constant, alias, import or macro.
    Code,
    /// A struct or an enum.
    Type,
    /// The number of a variant, in an enum without fields.
    Variant,
    /// An implementation of equality, order or hashing for a type.
    Comparison,
    /// An implementation of another trait that may run without being named, such as `Display` or `Add`.
    Conversion,
}

/// An item, or one function or constant of an `impl` block.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Definition {
    /// The way in which it affects other code.
    pub kind: DefinitionKind,
    /// The spellings that refer to it: `name`, `.method`, `Type::name`, or `::name` for an item of an unknown type.
    pub names: Vec<String>,
    /// The spellings that it uses.
    pub mentions: Vec<String>,
    /// See [`hash_code`].
    pub hash: u64,
}

/// The names that the author has written, by the names that a front end has given the items instead.
pub type WrittenNames = BTreeMap<String, String>;

/// Lists the definitions in `items` and in their inline modules, except those that only tests have.
pub fn definitions(items: &[Item], written: &WrittenNames) -> Vec<Definition> {
    let mut collector = Collector { written, found: Vec::new() };
    items.iter().for_each(|item| collector.item(item));
    collector.found
}

/// Returns whether a module has `#[cfg(test)]`.
pub fn is_test_module(module: &syn::ItemMod) -> bool {
    let mut conditions = module.attrs.iter().filter(|attribute| attribute.path().is_ident("cfg"));
    conditions.any(|attribute| attribute.parse_args::<syn::Ident>().is_ok_and(|name| name == "test"))
}

/// Lists the definitions among `all` that code with these `mentions` may reach through those that it `follows`.
pub fn reached_definitions<'a>(
    all: &[&'a Definition],
    mentions: impl IntoIterator<Item = &'a String>,
    follows: impl Fn(&Definition) -> bool,
) -> BTreeSet<&'a Definition> {
    let mut by_name: BTreeMap<&str, Vec<&Definition>> = BTreeMap::new();
    for definition in all {
        definition.names.iter().for_each(|name| by_name.entry(name).or_default().push(definition));
    }
    let mut open = Vec::from_iter(mentions.into_iter().map(String::as_str));
    let mut seen = BTreeSet::new();
    let mut found = BTreeSet::new();
    while let Some(mention) = open.pop() {
        if !seen.insert(mention) {
            continue;
        }
        // The first segment of a path that no definition has may be a module, an alias, a trait or a type parameter.
        if let Some((owner, name)) = mention.split_once("::")
            && !owner.is_empty()
            && !by_name.contains_key(mention)
            && !STANDARD_TYPES.split(' ').any(|it| it == owner)
        {
            open.extend([name, &mention[owner.len()..]]);
        }
        for definition in by_name.get(mention).into_iter().flatten().filter(|it| follows(it)) {
            open.extend(definition.mentions.iter().map(String::as_str));
            found.insert(*definition);
        }
    }
    found
}

/// Lists the spellings by which `code`, which has these `tokens`, refers to definitions.
pub fn mentions(code: Code<'_>, tokens: TokenStream) -> Vec<String> {
    let mut found = BTreeSet::new();
    walk(code, &mut |event, _| match event {
        Event::Name(Name { ident, binding: None, role, .. }) if !role.is_declaration() => {
            found.insert(ident.to_string());
        }
        Event::Name(Name { ident, role: Role::Import, .. }) => drop(found.insert(ident.to_string())),
        Event::UnknownMacro(path) => found.extend(path.segments.last().map(|it| it.ident.to_string())),
        Event::Name(_) | Event::Member(_) | Event::Glob | Event::Argument(_) => {}
    });
    add_members(tokens, &mut found);
    found.into_iter().collect()
}

/// Adds the calls of methods, the later segments of paths, and the casts in `tokens`.
fn add_members(tokens: TokenStream, found: &mut BTreeSet<String>) {
    let tokens = Vec::from_iter(tokens);
    for (at, token) in tokens.iter().enumerate() {
        let before = |steps: usize| at.checked_sub(steps).map(|at| &tokens[at]);
        match token {
            TokenTree::Group(group) => add_members(group.stream(), found),
            TokenTree::Ident(name) if name == CAST => drop(found.insert(CAST.into())),
            TokenTree::Ident(name) if is_sign(before(1), ':') && is_sign(before(2), ':') => {
                let owner =
                    if let Some(TokenTree::Ident(owner)) = before(3) { owner.to_string() } else { String::new() };
                found.insert(format!("{owner}::{name}"));
            }
            TokenTree::Ident(name) if is_sign(before(1), '.') => {
                let next = tokens.get(at + 1);
                if matches!(next, Some(TokenTree::Group(_))) || is_sign(next, ':') {
                    found.insert(format!(".{name}"));
                }
            }
            TokenTree::Ident(_) | TokenTree::Punct(_) | TokenTree::Literal(_) => {}
        }
    }
}

fn is_sign(token: Option<&TokenTree>, sign: char) -> bool {
    matches!(token, Some(TokenTree::Punct(punct)) if punct.as_char() == sign)
}

/// Hashes tokens under their `written` names. Attributes, comments and the trailing commas that a formatter adds do not count.
pub fn hash_code(tokens: TokenStream, written: &WrittenNames) -> u64 {
    hash_group(tokens, Delimiter::None, written, HASH_START)
}

fn hash_group(tokens: TokenStream, delimiter: Delimiter, written: &WrittenNames, start: u64) -> u64 {
    let mut kept: Vec<TokenTree> = Vec::new();
    for token in tokens {
        let is_bracket = matches!(&token, TokenTree::Group(group) if group.delimiter() == Delimiter::Bracket);
        if !is_bracket || kept.pop_if(|last| is_sign(Some(last), '#')).is_none() {
            kept.push(token);
        }
    }
    // The only comma in parentheses may make a tuple.
    let commas = kept.iter().filter(|token| is_sign(Some(token), ',')).count();
    kept.pop_if(|last| is_sign(Some(last), ',') && (commas > 1 || delimiter != Delimiter::Parenthesis));
    kept.into_iter().fold(start, |hash, token| match token {
        TokenTree::Group(group) => {
            let sign = match group.delimiter() {
                Delimiter::Parenthesis => "(",
                Delimiter::Brace => "{",
                Delimiter::Bracket => "[",
                Delimiter::None => "",
            };
            hash_text(hash_group(group.stream(), group.delimiter(), written, hash_text(hash, sign)), ")")
        }
        token => {
            let text = token.to_string();
            hash_text(hash_text(hash, written.get(&text).unwrap_or(&text)), " ")
        }
    })
}

/// Lists all identifiers in `tokens`.
fn identifiers(tokens: TokenStream) -> Vec<String> {
    let of_token = |token| match token {
        TokenTree::Group(group) => identifiers(group.stream()),
        TokenTree::Ident(name) => vec![name.to_string()],
        TokenTree::Punct(_) | TokenTree::Literal(_) => Vec::new(),
    };
    tokens.into_iter().flat_map(of_token).collect()
}

struct Collector<'a> {
    written: &'a WrittenNames,
    found: Vec<Definition>,
}

impl Collector<'_> {
    fn add(&mut self, kind: DefinitionKind, names: Vec<String>, mentions: Vec<String>, tokens: TokenStream) {
        self.found.push(Definition { kind, names, mentions, hash: hash_code(tokens, self.written) });
    }

    /// Adds code whose syntax is not followed, so that each of its words counts as a mention.
    fn add_tokens(&mut self, kind: DefinitionKind, names: Vec<String>, tokens: TokenStream) {
        let mut mentions = BTreeSet::from_iter(identifiers(tokens.clone()));
        add_members(tokens.clone(), &mut mentions);
        self.add(kind, names, mentions.into_iter().collect(), tokens);
    }

    fn item(&mut self, item: &Item) {
        let code = DefinitionKind::Code;
        match item {
            Item::Fn(function) => {
                self.function(code, vec![function.sig.ident.to_string()], "", &function.sig, &function.block)
            }
            Item::Const(syn::ItemConst { ident, expr, .. }) | Item::Static(syn::ItemStatic { ident, expr, .. }) => {
                self.add_tokens(code, vec![ident.to_string()], quote!(#ident = #expr));
            }
            Item::Type(syn::ItemType { ident, ty, .. }) => {
                self.add_tokens(DefinitionKind::Type, vec![ident.to_string()], quote!(#ident = #ty));
            }
            Item::Macro(syn::ItemMacro { ident: Some(ident), mac, .. }) => {
                self.add_tokens(code, vec![ident.to_string()], mac.tokens.clone());
            }
            Item::Struct(item) => self.data(&item.ident, item.fields.iter(), item.fields.to_token_stream()),
            Item::Enum(item) => self.variants(item),
            Item::Impl(block) => self.implementation(block),
            Item::Trait(item) => {
                for inner in &item.items {
                    if let TraitItem::Fn(syn::TraitItemFn { sig, default: Some(block), .. }) = inner {
                        let names = vec![format!(".{}", sig.ident), format!("::{}", sig.ident)];
                        self.function(code, names, "", sig, block);
                    }
                }
            }
            Item::Use(import) => self.import(&import.tree, ""),
            Item::Mod(module) => {
                let content = module.content.as_ref().filter(|_| !is_test_module(module));
                content.into_iter().flat_map(|(_, items)| items).for_each(|item| self.item(item));
            }
            _ => {}
        }
    }

    /// Adds a function of the type `owner`, which is empty if there is none.
    fn function(
        &mut self,
        kind: DefinitionKind,
        names: Vec<String>,
        owner: &str,
        sig: &syn::Signature,
        block: &syn::Block,
    ) {
        let function = syn::ItemFn {
            attrs: Vec::new(),
            vis: syn::Visibility::Inherited,
            sig: sig.clone(),
            block: Box::new(block.clone()),
        };
        let found = mentions(Code::Function(&function), function.to_token_stream());
        let own = found.iter().map(|mention| match mention.strip_prefix("Self::") {
            Some(name) => format!("{owner}::{name}"),
            None => mention.clone(),
        });
        self.add(kind, names, own.collect(), function.into_token_stream());
    }

    fn data<'f>(&mut self, name: &syn::Ident, fields: impl Iterator<Item = &'f syn::Field>, body: TokenStream) {
        let mentions = fields.flat_map(|field| identifiers(field.ty.to_token_stream())).collect();
        self.add(DefinitionKind::Type, vec![name.to_string()], mentions, quote!(#name #body));
    }

    fn variants(&mut self, item: &syn::ItemEnum) {
        let fields = || item.variants.iter().flat_map(|variant| &variant.fields);
        self.data(&item.ident, fields(), item.variants.to_token_stream());
        let mut number = quote!(0);
        for variant in item.variants.iter().filter(|_| fields().next().is_none()) {
            number = variant.discriminant.as_ref().map_or(number, |(_, value)| value.to_token_stream());
            let name = &variant.ident;
            self.add_tokens(DefinitionKind::Variant, vec![item.ident.to_string()], quote!(#name = #number));
            number.extend(quote!(+ 1));
        }
    }

    fn implementation(&mut self, block: &syn::ItemImpl) {
        let last = |path: &syn::Path| path.segments.last().map(|it| it.ident.to_string()).unwrap_or_default();
        let owner = if let syn::Type::Path(ty) = &*block.self_ty { last(&ty.path) } else { String::new() };
        let implemented = block.trait_.as_ref().map(|(_, path, _)| path);
        let kind = match implemented.map(last) {
            Some(name) if COMPARISONS.contains(&name.as_str()) => DefinitionKind::Comparison,
            Some(name) if !EXPLICIT_TRAITS.contains(&name.as_str()) => DefinitionKind::Conversion,
            Some(_) | None => DefinitionKind::Code,
        };
        let self_ty = &block.self_ty;
        let types = if kind == DefinitionKind::Code { Vec::new() } else { identifiers(quote!(#self_ty #implemented)) };
        for inner in &block.items {
            let paths = |name: &syn::Ident| vec![format!("{owner}::{name}"), format!("::{name}")];
            match inner {
                ImplItem::Fn(syn::ImplItemFn { sig, block, .. }) => {
                    let method = sig.receiver().map(|_| format!(".{}", sig.ident));
                    let names = paths(&sig.ident).into_iter().chain(method).chain(types.clone()).collect();
                    self.function(kind, names, &owner, sig, block);
                }
                ImplItem::Const(syn::ImplItemConst { ident, expr, .. }) => {
                    self.add_tokens(DefinitionKind::Code, paths(ident), quote!(#self_ty::#ident = #expr));
                }
                _ => {}
            }
        }
    }

    /// Adds the names that an import gives to something else. `path` leads to `tree`.
    fn import(&mut self, tree: &UseTree, path: &str) {
        let (name, target) = match tree {
            UseTree::Path(inner) => return self.import(&inner.tree, &format!("{path}{}::", inner.ident)),
            UseTree::Group(group) => return group.items.iter().for_each(|inner| self.import(inner, path)),
            UseTree::Glob(_) => return,
            UseTree::Name(name) => (name.ident.to_string(), &name.ident),
            UseTree::Rename(rename) => (rename.rename.to_string(), &rename.ident),
        };
        // A type may move between modules without changing a value.
        let is_type = name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase);
        let kind = if is_type { DefinitionKind::Type } else { DefinitionKind::Code };
        let hash = hash_text(HASH_START, &format!("{path}{target}"));
        self.found.push(Definition { kind, names: vec![name], mentions: vec![target.to_string()], hash });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the hashes of the code that the expression `key` reaches in `items`.
    fn reached(key: &str, items: &str) -> BTreeSet<u64> {
        let all = definitions(&syn::parse_file(items).unwrap().items, &WrittenNames::new());
        let key: syn::Expr = syn::parse_str(key).unwrap();
        let start = mentions(Code::Expression(&key), key.to_token_stream());
        let found = reached_definitions(&Vec::from_iter(&all), &start, |_| true);
        found.into_iter().filter(|it| it.kind != DefinitionKind::Type).map(|it| it.hash).collect()
    }

    /// Checks whether `key` notices that the `1` in `items` becomes a `2`.
    #[track_caller]
    fn check(key: &str, items: &str, is_noticed: bool) {
        assert_eq!(reached(key, items) != reached(key, &items.replace('1', "2")), is_noticed);
    }

    #[test]
    fn a_change_of_reachable_code_is_noticed() {
        check("|x| f(x)", "fn f(x: u8) -> u8 { g(x) } fn g(x: u8) -> u8 { x + 1 }", true);
        check("|x| keys::f(x)", "mod keys { pub fn f(x: u8) -> u8 { x + 1 } }", true);
        check("|x| f(x)", "use keys::g as f; mod keys { pub fn g(x: u8) -> u8 { x + 1 } }", true);
        check("|x| x / B::N", "impl B { const N: u8 = Self::M; const M: u8 = 1; }", true);
        check("|x| x.key()", "impl A { fn key(&self) -> u8 { Self::f() } fn f() -> u8 { 1 } }", true);
        check(r#"|x| format!("{x}{N}")"#, "const N: u8 = 1;", true);
        check("|x| key!(x)", "macro_rules! key { ($x:expr) => { $x + N } } const N: u8 = 1;", true);
        check("|x: A| x.to_string()", "struct A(B); impl Display for B { fn fmt(&self) { 1 } }", true);
        check("|x: A| x as u8", "enum A { B = 1, C }", true);
    }

    #[test]
    fn other_code_does_not_count() {
        check("|x| f(x)", "fn f(x: u8) -> u8 { x } fn g() -> u8 { 1 }", false);
        check("|g| g.key", "fn g() -> u8 { 1 } impl A { fn key(&self) -> u8 { 1 } }", false);
        check("|_| String::new()", "impl A { fn new() -> u8 { 1 } }", false);
        check("|_| B::new()", "impl A { fn new() -> u8 { 1 } } impl B { fn new() {} }", false);
        check("|x| f(x)", "/// Step 1.\n#[cost_ns(1)] fn f(x: u8) {} #[cfg(test)] mod tests { fn f() { 1; } }", false);
    }
}
