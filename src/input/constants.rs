//! Constants of a program with other values: what happens every 1,000 slots should happen every 4 in a simulation.

use crate::input::read;
use crate::problem::Problem;
use crate::text::{Text, did_you_mean};
use suki_ir::{Diagnostic, Reading};

/// The texts with each `NAME=VALUE` of `values` set, wherever there is such a constant.
pub fn set_all(mut sources: Vec<Text>, values: &[String]) -> Result<Vec<Text>, Problem> {
    for value in values {
        let mut wrong = Vec::new();
        for source in &mut sources {
            match set(source, value) {
                Ok(text) => source.text = text,
                Err(problem) => match expanded(source).and_then(|text| set(&text, value).ok()) {
                    Some(text) => source.text = text,
                    None => wrong.push(problem),
                },
            }
        }
        if wrong.len() == sources.len()
            && let Some(problem) = wrong.into_iter().next()
        {
            return Err(problem);
        }
    }
    Ok(sources)
}

/// The program in one text: constants may be in files and protocols that it uses.
fn expanded(source: &Text) -> Option<Text> {
    let Reading { program, diagnostics, .. } = read::program(source);
    let is_sound = !diagnostics.iter().any(Diagnostic::is_error);
    is_sound.then(|| Text::new(&source.name, program.to_string()))
}

/// The text of `source` with the constant of `given`, which is `NAME=VALUE`, set.
fn set(Text { name: file, text, .. }: &Text, given: &str) -> Result<String, Problem> {
    let (name, value) = given.split_once('=').ok_or_else(|| {
        Problem::could_not_run(format!("invalid value `{given}` for --set")).help("use `--set CONSTANT=VALUE`")
    })?;
    if value.is_empty() || !value.chars().all(|letter| letter.is_ascii_alphanumeric() || "_.-".contains(letter)) {
        return Err(Problem::could_not_run(format!("--set {name}: `{value}` is not a number")));
    }
    let range = initializer(text, name).ok_or_else(|| {
        let help = did_you_mean(name, "the program has", &names(text));
        Problem::could_not_run(format!("--set: {file} has no constant `{name}`")).help(help)
    })?;
    Ok(format!("{} {value}{}", &text[..range.start], &text[range.end..]))
}

/// Where the value of a constant stands: behind `=`, before `;`.
fn initializer(text: &str, name: &str) -> Option<std::ops::Range<usize>> {
    let head = format!("const {name}:");
    let mut from = 0;
    loop {
        let at = from + text[from..].find(&head)?;
        let line = text[..at].rfind('\n').map_or(0, |end| end + 1);
        if text[line..at].trim().is_empty() {
            let start = at + text[at..].find('=')? + 1;
            let end = start + text[start..].find(';')?;
            return Some(start..end);
        }
        from = at + head.len();
    }
}

/// The names of all constants.
fn names(text: &str) -> Vec<&str> {
    let lines = text.lines().filter_map(|line| line.trim_start().strip_prefix("const "));
    lines.filter_map(|rest| rest.split_once(':').map(|(name, _)| name.trim())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constants_are_set_by_name() {
        let text = "const N: usize = 3;\n// const M: u64 = 9;\nconst M: u64 = 1_000;   // often\n";
        let source = Text::new("a.ir", text);
        let set = |values: &[&str]| {
            let values: Vec<String> = values.iter().map(ToString::to_string).collect();
            set_all(vec![source.clone()], &values).map(|mut all| all.remove(0).text).map_err(|problem| problem.message)
        };
        assert_eq!(set(&[]), Ok(text.to_string()));
        let expect = "const N: usize = 5;\n// const M: u64 = 9;\nconst M: u64 = 4;   // often\n";
        assert_eq!(set(&["M=4", "N=5"]), Ok(expect.to_string()));
        assert_eq!(set(&["K=4"]), Err("--set: a.ir has no constant `K`".into()));
        assert_eq!(set(&["M"]), Err("invalid value `M` for --set".into()));
        assert_eq!(set(&["M=1;"]), Err("--set M: `1;` is not a number".into()));
    }

    #[test]
    fn a_constant_is_set_where_it_is() {
        let sources = || ["const N: u64 = 3;", "const M: u64 = 3;"].map(|text| Text::new("a.ir", text));
        let check = |values: &[&str], expect: Result<[&str; 2], &str>| {
            let values: Vec<String> = values.iter().map(ToString::to_string).collect();
            let set = set_all(sources().into(), &values).map_err(|problem| problem.message);
            let texts = set.map(|sources| sources.into_iter().map(|source| source.text).collect::<Vec<_>>());
            assert_eq!(texts, expect.map(|texts| texts.map(str::to_string).to_vec()).map_err(str::to_string));
        };
        check(&["N=5"], Ok(["const N: u64 = 5;", "const M: u64 = 3;"]));
        check(&["M=5", "N=4"], Ok(["const N: u64 = 4;", "const M: u64 = 5;"]));
        check(&["M=5", "K=4"], Err("--set: a.ir has no constant `K`"));
        let text = "flow f(x) { const K: u64 = 3; x.filter(|(_, n)| *n < K) }
            process p; external c; c.output(\"out\", c.input::<u64>(\"in\").send(p).f());";
        let within = set_all(vec![Text::new("a.ir", text)], &["K=4".to_string()]);
        assert!(within.is_ok_and(|sources| sources[0].text.starts_with("const K: u64 = 4;")));
    }
}
