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
use syn::visit::Visit;
use syn::{ImplItem, Item, TraitItem, UseTree};

/// The name that code mentions if it has a cast, and may therefore depend on the numbers of variants.
pub const CAST: &str = "as";
/// The name of the definitions of all flow functions. A closure mentions it if it captures a value that is not known.
pub const ALL_FLOWS: &str = "all flows";
/// The name of the closures that a protocol in Rust has been given, and that its own closures call without naming them.
pub const ARGUMENTS: &str = "the arguments of a protocol";
/// The beginning of the name that a trait has, and that its implementations mention.
const TRAIT: &str = "trait ";

/// Types whose associated items are those of the standard library, unless the program defines one.
const STANDARD_TYPES: &str = "Arc BTreeMap BTreeSet Box HashMap HashSet Option Rc String Vec VecDeque bool char f32 f64 str \
                              i8 i16 i32 i64 i128 isize u8 u16 u32 u64 u128 usize";
/// The traits that decide whether two values are equal.
const COMPARISONS: [&str; 4] = ["PartialEq", "PartialOrd", "Ord", "Hash"];
/// Traits whose methods run only where the code names them, or outside the program's closures.
const EXPLICIT_TRAITS: [&str; 4] = ["Clone", "Drop", "Error", "Lattice"];

/// The way in which a definition affects the code that reaches it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DefinitionKind {
    /// A function, constant or macro, or an import of one.
    Code,
    /// A struct, an enum or a trait.
    Type,
    /// Another name for a type.
    Alias,
    /// An import of a type, which may move between modules without changing a value.
    Import,
    /// The number of a variant, in an enum without fields.
    Variant,
    /// An implementation of equality, order or hashing for a type.
    Comparison,
    /// An implementation of another trait that may run without being named, such as `Display`, `Default` or `Add`.
    Conversion,
}

/// An item, or one function or constant of an `impl` block.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Definition {
    /// The way in which it affects other code.
    pub kind: DefinitionKind,
    /// The spellings that refer to it: `name`, `.method`, `Type::name`, `::name` for an item of an unknown type, `Type::` for the
    /// beginning of a path, or `module::*` for a glob import.
    pub names: Vec<String>,
    /// The spellings that it uses.
    pub mentions: Vec<String>,
    /// The [hash](hash_code) of its tokens, of its module and of the head of its `impl` block.
    pub hash: u64,
}

/// The names that the author has written, by the names that a front end has given the items instead.
pub type WrittenNames = BTreeMap<String, String>;

/// Lists the definitions in the `items` of a `module` and in their inline modules, except those that only tests have.
pub fn definitions(items: &[Item], module: &[String], written: &WrittenNames) -> Vec<Definition> {
    let mut collector = Collector { written, module: module.into(), head: TokenStream::new(), found: Vec::new() };
    items.iter().for_each(|item| collector.item(item));
    collector.found
}

/// Returns the spelling that reaches the type of each field with this `name`.
pub fn field(name: &str) -> String {
    format!("field {name}")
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
        open.extend(mention.find("::").map(|end| &mention[..end + 2]));
        // The first segment of a path that no definition has may be a module, an alias, a trait or a type parameter.
        if let Some((owner, name)) = mention.split_once("::")
            && !owner.is_empty()
            && !by_name.contains_key(mention)
            && !STANDARD_TYPES.split(' ').any(|it| it == owner)
        {
            let is_type = |it: &&Definition| matches!(it.kind, DefinitionKind::Type | DefinitionKind::Alias);
            open.extend(by_name.get(owner).is_none_or(|all| !all.iter().any(is_type)).then_some(name));
            open.push(&mention[owner.len()..]);
        }
        // Only the program's own code can call the methods of its own traits, so a mention of a type does not reach those.
        let is_own_trait = |name: &String| name.starts_with(TRAIT) && by_name.contains_key(name.as_str());
        let may_run = |it: &Definition| mention.contains(['.', ':']) || !it.mentions.iter().any(is_own_trait);
        for definition in by_name.get(mention).into_iter().flatten().filter(|it| follows(it) && may_run(it)) {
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

/// Returns the attributes in an item that affect its encoding.
fn serde_attributes(item: &Item) -> TokenStream {
    struct Attributes(TokenStream);
    impl Visit<'_> for Attributes {
        fn visit_attribute(&mut self, attribute: &syn::Attribute) {
            self.0.extend(attribute.path().is_ident("serde").then(|| attribute.meta.to_token_stream()));
        }
    }
    let mut found = Attributes(TokenStream::new());
    found.visit_item(item);
    found.0
}

struct Collector<'a> {
    written: &'a WrittenNames,
    /// The path of the current module, without its crate.
    module: Vec<String>,
    /// The head of the current `impl` block or trait.
    head: TokenStream,
    found: Vec<Definition>,
}

impl Collector<'_> {
    fn add(&mut self, kind: DefinitionKind, names: Vec<String>, mut mentions: Vec<String>, tokens: TokenStream) {
        let Self { module, head, written, .. } = self;
        // A glob import decides which module's item a name means.
        mentions.extend(module.last().map(|name| format!("{name}::*")));
        let hash = hash_code(quote!(#(#module)* #head #tokens), written);
        self.found.push(Definition { kind, names, mentions, hash });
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
            Item::Const(syn::ItemConst { ident, ty, expr, .. })
            | Item::Static(syn::ItemStatic { ident, ty, expr, .. }) => {
                self.add_tokens(code, vec![ident.to_string()], quote!(#ident: #ty = #expr));
            }
            Item::Type(syn::ItemType { ident, ty, .. }) => {
                self.add_tokens(DefinitionKind::Alias, vec![ident.to_string()], quote!(#ident = #ty));
            }
            Item::Macro(syn::ItemMacro { ident: Some(ident), mac, .. }) => {
                self.add_tokens(code, vec![ident.to_string()], mac.tokens.clone());
            }
            Item::Struct(syn::ItemStruct { ident, fields, .. }) => {
                self.data(ident, fields.iter(), &fields.to_token_stream(), &serde_attributes(item));
            }
            Item::Enum(inner) => self.variants(inner, &serde_attributes(item)),
            Item::Impl(block) => self.implementation(block),
            Item::Trait(item) => self.defaults(item),
            Item::Use(import) => self.import(&import.tree, ""),
            Item::Mod(module) => {
                let content = module.content.as_ref().filter(|_| !is_test_module(module));
                self.module.push(module.ident.to_string());
                content.into_iter().flat_map(|(_, items)| items).for_each(|item| self.item(item));
                self.module.pop();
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
            modifiers: Default::default(),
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

    /// Adds a type, and the type of each field that has a name.
    fn data<'f>(
        &mut self,
        name: &syn::Ident,
        fields: impl Iterator<Item = &'f syn::Field>,
        body: &TokenStream,
        attributes: &TokenStream,
    ) {
        // The attributes name types and functions in strings.
        let text = attributes.to_string();
        let words = text.split('"').skip(1).step_by(2).filter_map(|it| it.parse::<TokenStream>().ok());
        let mut mentions = BTreeSet::new();
        for tokens in words {
            mentions.extend(identifiers(tokens.clone()));
            add_members(tokens, &mut mentions);
        }
        for syn::Field { ident, ty, .. } in fields {
            mentions.extend(identifiers(ty.to_token_stream()));
            if let Some(spelling) = ident.as_ref().map(|it| field(&it.to_string())) {
                self.add_tokens(DefinitionKind::Type, vec![spelling.clone()], ty.to_token_stream());
                mentions.insert(spelling);
            }
        }
        self.add(
            DefinitionKind::Type,
            vec![name.to_string()],
            Vec::from_iter(mentions),
            quote!(#name #body #attributes),
        );
    }

    fn variants(&mut self, item: &syn::ItemEnum, attributes: &TokenStream) {
        let fields = || item.variants.iter().flat_map(|variant| &variant.fields);
        let syn::ItemEnum { ident, variants, .. } = item;
        self.data(ident, fields(), &variants.to_token_stream(), attributes);
        let is_default = |it: &&syn::Variant| it.attrs.iter().any(|attribute| attribute.path().is_ident("default"));
        if let Some(syn::Variant { ident: default, .. }) = variants.iter().find(is_default) {
            self.add(DefinitionKind::Conversion, vec![ident.to_string()], Vec::new(), quote!(#ident default #default));
        }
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
        let implemented = block.trait_.as_ref().map(|(path, _)| path);
        let kind = match implemented.map(last) {
            Some(name) if COMPARISONS.contains(&name.as_str()) => DefinitionKind::Comparison,
            Some(name) if !EXPLICIT_TRAITS.contains(&name.as_str()) => DefinitionKind::Conversion,
            Some(_) | None => DefinitionKind::Code,
        };
        let self_ty = &block.self_ty;
        self.head = quote!(#implemented for #self_ty);
        let mut types = if kind == DefinitionKind::Code { Vec::new() } else { identifiers(self.head.clone()) };
        types.retain(|name| !STANDARD_TYPES.split(' ').any(|it| it == name));
        for inner in &block.items {
            let paths = |name: &syn::Ident| vec![format!("{owner}::{name}"), format!("::{name}")];
            match inner {
                ImplItem::Fn(syn::ImplItemFn { sig, block, .. }) => {
                    let method = sig.receiver().map(|_| format!(".{}", sig.ident));
                    let names = paths(&sig.ident).into_iter().chain(method).chain(types.clone()).collect();
                    self.function(kind, names, &owner, sig, block);
                    let added = self.found.last_mut().expect("the function has been added");
                    added.mentions.extend(implemented.map(|path| format!("{TRAIT}{}", last(path))));
                }
                ImplItem::Const(syn::ImplItemConst { ident, expr, .. }) => {
                    self.add_tokens(DefinitionKind::Code, paths(ident), quote!(#ident = #expr));
                }
                ImplItem::Type(syn::ImplItemType { ident, ty, .. }) => {
                    self.add_tokens(DefinitionKind::Alias, paths(ident), quote!(#ident = #ty));
                }
                _ => {}
            }
        }
        self.head = TokenStream::new();
    }

    /// Adds a trait with its default methods and constants.
    fn defaults(&mut self, item: &syn::ItemTrait) {
        self.head = item.ident.to_token_stream();
        self.add(DefinitionKind::Type, vec![format!("{TRAIT}{}", item.ident)], Vec::new(), TokenStream::new());
        for inner in &item.items {
            match inner {
                TraitItem::Fn(syn::TraitItemFn { sig, default: Some(block), .. }) => {
                    let names = vec![format!(".{}", sig.ident), format!("::{}", sig.ident)];
                    self.function(DefinitionKind::Code, names, "", sig, block);
                }
                TraitItem::Const(syn::TraitItemConst { ident, default: Some((_, value)), .. }) => {
                    self.add_tokens(DefinitionKind::Code, vec![format!("::{ident}")], quote!(#ident = #value));
                }
                _ => {}
            }
        }
        self.head = TokenStream::new();
    }

    /// Adds the names that an import gives to something else. `path` leads to `tree`.
    fn import(&mut self, tree: &UseTree, path: &str) {
        let (name, target) = match tree {
            UseTree::Path(inner) => return self.import(&inner.tree, &format!("{path}{}::", inner.ident)),
            UseTree::Group(group) => return group.items.iter().for_each(|inner| self.import(inner, path)),
            UseTree::Glob(_) => (format!("{}::*", path.rsplit("::").nth(1).unwrap_or_default()), "*".into()),
            UseTree::Name(name) => (name.ident.to_string(), name.ident.to_string()),
            UseTree::Rename(rename) => (rename.rename.to_string(), rename.ident.to_string()),
        };
        let hash = hash_text(HASH_START, &format!("{path}{target}"));
        let mut add =
            |kind, name| self.found.push(Definition { kind, names: vec![name], mentions: vec![target.clone()], hash });
        if name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase) && !name.ends_with('*') {
            add(DefinitionKind::Code, format!("{name}::"));
            add(DefinitionKind::Import, name);
        } else {
            add(DefinitionKind::Code, name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the hashes of the code that the expression `key` reaches in `items`.
    fn reached(key: &str, items: &str) -> BTreeSet<u64> {
        let all = definitions(&syn::parse_file(items).unwrap().items, &[], &WrittenNames::new());
        let key: syn::Expr = syn::parse_str(key).unwrap();
        let start = mentions(Code::Expression(&key), key.to_token_stream());
        let found = reached_definitions(&Vec::from_iter(&all), &start, |_| true);
        found
            .into_iter()
            .filter(|it| ![DefinitionKind::Type, DefinitionKind::Import].contains(&it.kind))
            .map(|it| it.hash)
            .collect()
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
        check("|x| f(x)", "use v1::keys::*; mod keys { pub fn f() {} }", true);
        check("|x| A::f(x)", "use v1::A;", true);
        check("|x: A| x.fee()", "trait Fee {} impl Fee for A { fn fee(&self) -> u8 { 1 } }", true);
        check("|x| A::N", "trait T { const N: u8 = 1; }", true);
        check("|x| A::S::f()", "impl T for A { type S = V1; }", true);
    }

    #[test]
    fn an_exchange_between_modules_is_noticed() {
        let key = |[eu, us]: [u8; 2]| {
            reached("eu::N", &format!("mod eu {{ const N: u8 = {eu}; }} mod us {{ const N: u8 = {us}; }}"))
        };
        assert_ne!(key([1, 2]), key([2, 1]));
    }

    #[test]
    fn other_code_does_not_count() {
        check("|x: A| x.key", "trait Fee {} impl Fee for A { fn fee(&self) -> u8 { 1 } }", false);
        check("|x: u64| x / 2", "impl From<u64> for A { fn from(_: u64) -> A { A(1) } }", false);
        check("|x| f(x)", "fn f(x: u8) -> u8 { x } fn g() -> u8 { 1 }", false);
        check("|g| g.key", "fn g() -> u8 { 1 } impl A { fn key(&self) -> u8 { 1 } }", false);
        check("|_| A::f()", "type A = B; impl B { fn f() {} } fn f() -> u8 { 1 }", false);
        check("|_| String::new()", "impl A { fn new() -> u8 { 1 } }", false);
        check("|_| B::new()", "impl A { fn new() -> u8 { 1 } } impl B { fn new() {} }", false);
        check("|x| f(x)", "/// Step 1.\n#[cost_ns(1)] fn f(x: u8) {} #[cfg(test)] mod tests { fn f() { 1; } }", false);
    }
}
