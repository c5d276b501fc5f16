//! Inheritance between targets: a file names a base, as in `base = "emulated-cluster"`, and specifies only the values that differ.

use crate::limits::BASES_MAX;
use crate::target::{Target, TargetError, shipped_text};
use crate::toml_error::{self, line_of};
use serde::Deserialize;
use std::ops::Range;
use toml::Spanned;
use toml::de::{DeTable, DeValue, Deserializer};

/// A callback that returns the contents of the named file, or the reason why it cannot be read.
pub type Load<'a> = dyn FnMut(&str) -> Result<String, String> + 'a;

/// One file in a chain of targets and their bases.
struct File {
    name: String,
    text: String,
    /// The byte range of the value of its `base` key.
    base: Option<Range<usize>>,
}

impl Target {
    /// Parses `text`, the contents of the target file `name`. Its base is a built-in target, or a file relative to it that `load` reads.
    ///
    /// ```
    /// use suki_cost_model::Target;
    /// let text = "base = \"emulated-cluster\"\nname = \"whole cores\"\nmachine.share = 1";
    /// let target = Target::read("cores.toml", text, &mut |_| Err("there is no other file".into())).unwrap();
    /// assert_eq!((target.machine.share, target.link.write_ns), (1.0, 7000.0));
    /// ```
    ///
    /// # Errors
    /// Fails if the file or one of its bases is invalid. The line always refers to `text`: for an error in a base, it is that of the
    /// `base` key.
    pub fn read(name: &str, text: &str, load: &mut Load) -> Result<Target, TargetError> {
        let mut files = vec![File { name: name.into(), text: text.into(), base: None }];
        while let Some((base, at)) = base(&files)? {
            let last = files.len() - 1;
            files[last].base = Some(at.clone());
            let (name, text) =
                find(&files, &base, load).map_err(|message| error_in(&files, last, at.start, message))?;
            files.push(File { name, text, base: None });
        }
        let mut merged = DeTable::new();
        let mut target = None;
        for (position, File { text, .. }) in files.iter().enumerate().rev() {
            let to_target_error = |error: toml::de::Error| {
                let at = error.span().map_or(0, |span| span.start);
                error_in(&files, position, at, toml_error::message(text, &error))
            };
            let mut own = DeTable::parse(text).map_err(to_target_error)?.into_inner();
            own.remove("base");
            merged = overlay(own, merged);
            let whole = Spanned::new(0..text.len(), merged.clone());
            target = Some(Target::deserialize(Deserializer::from(whole)).map_err(to_target_error)?);
        }
        Ok(target.expect("there is a file"))
    }
}

/// Returns the value and byte range of the `base` key in the last of `files`, if it has one.
fn base(files: &[File]) -> Result<Option<(String, Range<usize>)>, TargetError> {
    let last = files.len() - 1;
    let table = DeTable::parse(&files[last].text).map_err(|error| {
        let at = error.span().map_or(0, |span| span.start);
        error_in(files, last, at, toml_error::message(&files[last].text, &error))
    })?;
    let Some(base) = table.get_ref().get("base") else { return Ok(None) };
    match base.get_ref() {
        DeValue::String(name) => Ok(Some((name.to_string(), base.span()))),
        _ => Err(error_in(files, last, base.span().start, "expected the name of a target or a file".into())),
    }
}

/// Resolves `base` relative to the last of `files`. Returns its name and contents, or an error message.
fn find(files: &[File], base: &str, load: &mut Load) -> Result<(String, String), String> {
    if files.len() > BASES_MAX {
        return Err(format!("a target may have at most {BASES_MAX} levels of `base` files"));
    }
    if let Some(text) = shipped_text(base) {
        return Ok((base.into(), text.into()));
    }
    if !base.ends_with(".toml") {
        let known = Target::names().join(", ");
        return Err(format!("unknown target `{base}`: expected one of {known}, or a .toml file in the same directory"));
    }
    let folder = files[files.len() - 1].name.rsplit_once('/').filter(|_| !base.starts_with('/'));
    let name = folder.map_or(base.into(), |(folder, _)| format!("{folder}/{base}"));
    if let Some(first) = files.iter().position(|file| file.name == name) {
        let names: Vec<&str> = files[first..].iter().map(|file| file.name.as_str()).chain([name.as_str()]).collect();
        return Err(format!("a target cannot be its own base: {}", names.join(" -> ")));
    }
    let text = load(&name).map_err(|reason| format!("could not read {name}: {reason}"))?;
    Ok((name, text))
}

/// Creates an error for the byte offset `at` in `files[position]`. An error in a base is reported at the first file's `base` key.
fn error_in(files: &[File], position: usize, at: usize, message: String) -> TargetError {
    let line = line_of(&files[position].text, at);
    match files[0].base.as_ref().filter(|_| position > 0) {
        None => TargetError { line, message },
        Some(base) => TargetError {
            line: line_of(&files[0].text, base.start),
            message: format!("{}, line {line}: {message}", files[position].name),
        },
    }
}

/// Merges two tables recursively. Values in `own` override those in `base`.
fn overlay<'a>(own: DeTable<'a>, mut base: DeTable<'a>) -> DeTable<'a> {
    for (key, value) in own {
        let span = value.span();
        let below = base.remove(key.get_ref().as_ref()).map(Spanned::into_inner);
        let value = match (value.into_inner(), below) {
            (DeValue::Table(own), Some(DeValue::Table(base))) => DeValue::Table(overlay(own, base)),
            (own, _) => own,
        };
        base.insert(key, Spanned::new(span, value));
    }
    base
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Treats `texts` as the files `t/a.toml`, `t/b.toml` and `t/c.toml`, and reads the first.
    fn read(texts: &[&str]) -> Result<Target, TargetError> {
        let mut load = |name: &str| {
            let known = ["t/a.toml", "t/b.toml", "t/c.toml"].iter().zip(texts).find(|(known, _)| **known == name);
            known.map(|(_, text)| (*text).to_string()).ok_or_else(|| "it is not there".to_string())
        };
        Target::read("t/a.toml", texts[0], &mut load)
    }

    #[test]
    fn own_values_override_the_base() {
        let cluster = Target::shipped("emulated-cluster").unwrap();
        let found = read(&[
            "base = \"b.toml\"\nname = \"a\"\n[link.turn]\ncall_ns = 1",
            "base = \"emulated-cluster\"\n[link]\nwrite_ns = 2\n[link.turn]\ncall_ns = 3",
        ]);
        let mut expected = Target { name: "a".into(), ..cluster };
        (expected.link.write_ns, expected.link.turn.call_ns) = (2.0, Some(1.0));
        assert_eq!(found, Ok(expected));
    }

    #[test]
    fn errors_name_the_line_of_the_file_that_was_asked_for() {
        let check = |texts: &[&str], line: usize, expect: &str| {
            let error = read(texts).unwrap_err();
            assert!(error.line == line && error.message.contains(expect), "{error}");
        };
        check(&["name = \"a\"\nbase = \"emulated-clutser\""], 2, "unknown target `emulated-clutser`");
        check(&["base = 3"], 1, "expected the name of a target");
        check(&["\nbase = \"d.toml\""], 2, "could not read t/d.toml: it is not there");
        check(&["base = \"a.toml\""], 1, "t/a.toml -> t/a.toml");
        let [a, b, c] = ["base = \"b.toml\"", "base = \"c.toml\"", "\nbase = \"b.toml\""];
        check(&[a, b, c], 1, "t/c.toml, line 2: a target cannot be its own base: t/b.toml -> t/c.toml -> t/b.toml");
        check(&[a, "base = \"loopback\"\n[machine]\nshare = 2"], 1, "t/b.toml, line 3: 2 is out of range");
        check(&["base = \"loopback\"\n[machine]\nshare = 2"], 3, "out of range");
        check(&["base = \"loopback\"\n[machine]\nshares = 2"], 3, "unknown field `shares`");
        check(
            &["base = \"aws-three-regions\"\n\n[regions]\nnames = [\"eu\"]"],
            3,
            "expected 1 rows of 1 round-trip times",
        );
    }
}
