//! A metamorphic test: other spellings of the examples have the same predicted throughputs and suggested gains.

use crate::advice::report;
use crate::support::read;
use suki_ir::check::Vocabulary;

/// The largest relative change of a figure.
const TOLERANCE: f64 = 0.05;
const FOREIGN: &str = "#[dependency(\"1\", features = [\"serde\"])]\nextern crate uuid;\nuse uuid::Uuid;\n";
/// A field of the size that the cost model assumes for a foreign type. Replacing it leaves the sizes of messages alone.
const PLAIN_FIELD: &str = "trace: (u64, u64, u64, u64),";

/// Replaces each whole word by the result of `change`, which also gets the text behind it.
fn with_words(text: &str, mut change: impl FnMut(&str, &str) -> Option<String>) -> String {
    let (mut result, mut rest) = (String::new(), text);
    while let Some(first) = rest.chars().next() {
        let length = rest.find(|it: char| !it.is_alphanumeric() && it != '_').unwrap_or(rest.len());
        let (word, behind) = rest.split_at(length.max(first.len_utf8()));
        result += &change(word, behind).unwrap_or_else(|| word.into());
        rest = behind;
    }
    result
}

/// Returns `text` with each `push(Enum::Variant(..))` building its element in a local function.
fn with_local_functions(mut text: String, types: &Vocabulary) -> String {
    for (name, (variant, fields)) in types.enums.iter().flat_map(|(name, all)| all.iter().map(move |it| (name, it))) {
        let parameters = Vec::from_iter(fields.iter().map(|(at, ty)| format!("field{at}: {ty}"))).join(", ");
        let arguments = Vec::from_iter(fields.iter().map(|(at, _)| format!("field{at}"))).join(", ");
        let push = format!("push({name}::{variant}(");
        while let Some(start) = text.find(&push) {
            let mut depth = 0;
            let closes = |it: char| {
                depth += i32::from(it == '(') - i32::from(it == ')');
                it == ')' && depth == 0
            };
            text.insert(start + text[start..].find(closes).expect("it is closed"), '}');
            let local = format!("push({{ fn make({parameters}) -> {name} {{ {name}::{variant}({arguments}) }} make(");
            text.replace_range(start..start + push.len(), &local);
        }
    }
    text
}

/// Returns a name and a text for each kind of respelling that changes the program `text`.
fn spellings(text: &str, random: &mut fastrand::Rng) -> Vec<(&'static str, String)> {
    let types = Vocabulary::of(&suki_ir::parse(text).0);
    let is_own = |name: &str| ["enum", "struct"].iter().any(|kind| text.contains(&format!("{kind} {name} ")));
    let own =
        Vec::from_iter(types.enums.keys().chain(types.structs.keys()).filter(|it| is_own(it)).map(String::as_str));
    let aliased = with_words(text, |word, behind| {
        (own.contains(&word) && behind.starts_with("::") && random.u8(..3) > 0).then(|| format!("Other{word}"))
    });
    let aliases = String::from_iter(own.iter().map(|name| format!("type Other{name} = {name};\n")));
    let long = with_words(text, |word, _| own.contains(&word).then(|| format!("{word}{}", "WithALongName".repeat(12))));
    let foreign = text.replacen(PLAIN_FIELD, "trace: Uuid,", 1);
    let all = [
        ("aliases", aliased + &aliases),
        ("long names", long),
        ("local functions", with_local_functions(text.into(), &types)),
        ("a foreign field", if foreign == text { foreign } else { foreign + FOREIGN }),
    ];
    all.into_iter().filter(|(_, changed)| changed != text).collect()
}

/// Lists the spellings of the program `text` that change one of its figures.
fn differences(name: &str, text: &str, seed: u64) -> Vec<String> {
    let text = &text.replacen("struct Request {", &format!("struct Request {{ {PLAIN_FIELD}"), 1);
    let written = report(&format!("spelled_{name}"), text);
    let mut found = Vec::new();
    for (kind, changed) in spellings(text, &mut fastrand::Rng::with_seed(seed)) {
        let other = report(&format!("spelled_{name}"), &changed);
        let figures = ["/before/throughput_per_s", "/after/throughput_per_s", "/refused/throughput_per_s"];
        for figure in figures {
            let [old, new] = [&written, &other].map(|it| it.pointer(figure).and_then(|it| it.as_f64()).unwrap_or(0.0));
            if (new - old).abs() > TOLERANCE * old {
                found.push(format!("{name} with {kind}: {figure} is {new:.0} instead of {old:.0}"));
            }
        }
    }
    found
}

#[test]
fn a_handler_is_predicted_alike_in_any_spelling() {
    assert_eq!(differences("handler", include_str!("stored/split.ir"), 1), [""; 0]);
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn the_examples_are_predicted_alike_in_any_spelling() {
    let names = ["documents", "kvs", "multipaxos", "paxos", "primary_backup", "raft", "two_pc"];
    let found = (0..).zip(names).flat_map(|(seed, name)| differences(name, &read(format!("examples/{name}.ir")), seed));
    assert_eq!(Vec::from_iter(found), [""; 0]);
}
