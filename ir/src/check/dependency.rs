//! Crates that a program uses: `#[dependency("1.0")] extern crate regex;`.

use super::vocabulary::parsed;
use crate::{Code, Diagnostic, Program, Span, closest};
use std::fmt::Write;
use syn::parse::Parser;
use syn::punctuated::Punctuated;
use syn::{Expr, ExprLit, Lit, Token};

/// How it is written.
const USAGE: &str = "write it as `#[dependency(\"1.0\")] extern crate regex;`, or `#[dependency(path = \"../regex\")]`";
/// What can be said of a crate, as in `Cargo.toml`.
const KEYS: [&str; 9] = ["version", "path", "git", "branch", "tag", "rev", "features", "default_features", "package"];

/// A crate that a program uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// What the program calls it.
    pub name: String,
    /// Which crate it is, as `Cargo.toml` says it behind `NAME =`.
    pub requirement: String,
    /// Its folder, as it is written: it begins where the program's file is.
    pub path: Option<String>,
    /// The item.
    pub span: Span,
}

/// The crates that a program uses, and what is wrong with how it names them.
pub fn dependencies(program: &Program) -> (Vec<Dependency>, Vec<Diagnostic>) {
    let (mut found, mut diagnostics) = (Vec::new(), Vec::new());
    // Nearly no item is one: only the others are worth reading.
    for item in program.items.iter().filter(|item| item.text.contains("extern crate")) {
        let Some(file) = parsed(&item.text) else { continue };
        for parsed in &file.items {
            let syn::Item::ExternCrate(named) = parsed else { continue };
            match read(named, item.span) {
                Ok(dependency) => found.push(dependency),
                Err(error) => diagnostics.push(error),
            }
        }
    }
    (found, diagnostics)
}

fn read(item: &syn::ItemExternCrate, span: Span) -> Result<Dependency, Diagnostic> {
    let name = item.ident.to_string();
    let wrong = |message: String| Diagnostic::new(Code::Syntax, span, message).help(USAGE);
    if item.rename.is_some() {
        return Err(wrong(format!("`{name}` cannot be renamed with `as`")).help("use `package = \"..\"` instead"));
    }
    let [attribute] = item.attrs.as_slice() else {
        return Err(wrong(format!("dependency `{name}` has no version")));
    };
    if !attribute.path().is_ident("dependency") {
        return Err(wrong(format!("dependency `{name}` has no version")));
    }
    let list = attribute.meta.require_list().map_err(|_| wrong(format!("dependency `{name}` has no source")))?;
    let entries = Punctuated::<Expr, Token![,]>::parse_terminated.parse2(list.tokens.clone());
    let entries = entries.map_err(|error| wrong(format!("`{name}`: {error}")))?;
    let (mut table, mut path) = (String::new(), None);
    for entry in entries {
        let (key, value) = match &entry {
            Expr::Lit(_) => ("version".to_string(), &entry),
            Expr::Assign(assign) => match &*assign.left {
                Expr::Path(key) if key.path.get_ident().is_some() => {
                    (key.path.get_ident().map(ToString::to_string).unwrap_or_default(), &*assign.right)
                }
                _ => return Err(wrong(format!("`{name}`: expected a name before `=`"))),
            },
            _ => return Err(wrong(format!("`{name}`: expected a string or `name = value`"))),
        };
        if !KEYS.contains(&key.as_str()) {
            let error = wrong(format!("unknown dependency option `{key}`"));
            return Err(match closest(&key, KEYS) {
                Some(near) => error.help(format!("did you mean `{near}`?")),
                None => error,
            });
        }
        let value_text =
            toml(value).ok_or_else(|| wrong(format!("`{key}` must be a string, `true`, `false` or `[\"..\"]`")))?;
        if let ("path", Expr::Lit(ExprLit { lit: Lit::Str(text), .. })) = (key.as_str(), value) {
            path = Some(text.value());
        }
        let _ = write!(table, "{}{} = {value_text}", if table.is_empty() { "" } else { ", " }, key.replace('_', "-"));
    }
    if !["version", "path", "git"].iter().any(|key| table.contains(&format!("{key} = "))) {
        return Err(wrong(format!("dependency `{name}` has no source")));
    }
    Ok(Dependency { name, requirement: format!("{{ {table} }}"), path, span })
}

/// A value as `Cargo.toml` has it.
fn toml(value: &Expr) -> Option<String> {
    match value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => {
            let text = text.value();
            let is_plain = !text.chars().any(|letter| letter.is_control() || letter == '"' || letter == '\\');
            is_plain.then(|| format!("\"{text}\""))
        }
        Expr::Lit(ExprLit { lit: Lit::Bool(value), .. }) => Some(value.value.to_string()),
        Expr::Array(items) => {
            let items: Option<Vec<String>> = items.elems.iter().map(toml).collect();
            Some(format!("[{}]", items?.join(", ")))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::dependencies;

    #[track_caller]
    fn check(text: &str, expect: &str) {
        let program = crate::text::tests::sound(text);
        assert_eq!(crate::parse(&program.to_string()).0, program);
        let (found, wrong) = dependencies(&program);
        let found = found.iter().map(|one| format!("{} = {}", one.name, one.requirement));
        let wrong = wrong.iter().map(|error| error.message.clone());
        assert_eq!(found.chain(wrong).collect::<Vec<_>>().join("\n"), expect, "{text}");
    }

    #[test]
    fn crates_are_those_of_a_manifest() {
        check("#[dependency(\"1.0\")] extern crate regex; process a;", "regex = { version = \"1.0\" }");
        check(
            "process a; #[dependency(\"1\", features = [\"std\"], default_features = false)] extern crate rand;",
            "rand = { version = \"1\", features = [\"std\"], default-features = false }",
        );
        check("#[dependency(path = \"../limits\")] extern crate limits;", "limits = { path = \"../limits\" }");
    }

    #[test]
    fn what_is_missing_is_said() {
        check("extern crate regex;", "dependency `regex` has no version");
        check("#[dependency(\"1\", feature = [\"x\"])] extern crate regex;", "unknown dependency option `feature`");
        check("#[dependency(features = [\"x\"])] extern crate regex;", "dependency `regex` has no source");
        check(
            "#[dependency(version = 1)] extern crate regex;",
            "`version` must be a string, `true`, `false` or `[\"..\"]`",
        );
    }
}
