//! Checks the grammar itself: every production is valid Rust, and together they cover the syntax of Rust.

use crate::case::{Case, Language, Tier};
use crate::compiled::{self, checked};
use crate::grammar::rare_productions;
use crate::{rustc, translate};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Debug, Write};
use std::path::Path;
use std::process::Command;
use syn::visit::{self, Visit};

/// The syntax that has no production, with the reason.
const EXEMPT: [(&str, &str); 9] = [
    ("Expr::Async", "closures cannot poll a future"),
    ("Expr::Await", "closures cannot poll a future"),
    ("Expr::Group", "only the expansion of a macro has invisible groups; text has none"),
    ("Expr::TryBlock", "unstable"),
    ("Expr::Unsafe", "`check` refuses the keyword"),
    ("Expr::Verbatim", "unstable"),
    ("Expr::Yield", "unstable"),
    ("Pat::Const", "removed from Rust"),
    ("Pat::Verbatim", "unstable"),
];

/// Returns the first case of the closure tier for each of the rare productions `names`.
fn examples(language: Language, mut names: Vec<&str>) -> Vec<Case> {
    let mut cases = Vec::new();
    for case in (0..2_000).map(|seed| Case::new(Tier::Closures, language, seed)) {
        if names.iter().any(|name| case.has(name)) {
            names.retain(|name| !case.has(name));
            cases.push(case);
        }
        if names.is_empty() {
            return cases;
        }
    }
    panic!("no case has {names:?}");
}

/// The campaign compiles only the cases that it splits, so it would not notice a production that is no valid Rust.
#[test]
fn every_production_compiles_and_runs() {
    let in_ir = rare_productions(Language::Ir);
    let in_rust = rare_productions(Language::Rust).into_iter().filter(|name| !in_ir.contains(name)).collect();
    for (language, names) in [(Language::Rust, in_rust), (Language::Ir, in_ir)] {
        let cases = examples(language, names);
        let (mut modules, mut errors) = (BTreeMap::new(), BTreeMap::new());
        for case in &cases {
            match checked(&case.text()) {
                Ok(source) => modules.insert(case.seed, translate::module(case, &source, &[])),
                Err(error) => errors.insert(case.seed, error),
            };
        }
        errors.extend(rustc::execute(modules));
        let wrong = cases
            .iter()
            .filter_map(|case| Some(format!("{:?} {}\n{}", case.rare, errors.get(&case.seed)?, case.full_text())));
        assert!(errors.is_empty(), "{}", wrong.collect::<Vec<_>>().join("\n"));
    }
}

#[test]
fn every_kind_of_syntax_has_a_production_or_an_exemption() {
    let mut seen = Seen::default();
    for case in examples(Language::Ir, rare_productions(Language::Ir)) {
        let program = suki_ir::parse(&case.statements).0;
        let closures = program.operators.iter().flat_map(|operator| operator.op.closures());
        closures.for_each(|closure| seen.visit_expr_closure(&closure.closure()));
        seen.visit_file(&syn::parse_file(&case.items.concat()).expect("the items are Rust"));
    }
    let mut variants = variants_in_syn();
    assert!(variants.len() > 50, "{variants:?}");
    for (name, reason) in EXEMPT {
        assert!(variants.remove(name) && !seen.0.contains(name), "{name} needs no exemption ({reason})");
    }
    let missing: Vec<&String> = variants.difference(&seen.0).collect();
    assert!(missing.is_empty(), "no production has {missing:?}");
}

/// Returns the variants of `Expr`, `Pat` and `Stmt`. These enums are not exhaustive, so only their source has the list.
fn variants_in_syn() -> BTreeSet<String> {
    let version =
        String::from_utf8(compiled::rustc().arg("-vV").output().expect("rustc starts").stdout).expect("it is text");
    let host = version.lines().find_map(|line| line.strip_prefix("host: ")).expect("it names the host");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--offline", "--format-version=1", "--filter-platform", host]);
    let ended = cargo.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("cargo starts");
    let metadata: serde_json::Value = serde_json::from_slice(&ended.stdout).unwrap_or_else(|_| panic!("{ended:?}"));
    let packages = metadata["packages"].as_array().expect("it lists packages");
    let is_ours = |package: &&serde_json::Value| {
        package["name"] == "syn" && package["version"].as_str().is_some_and(|version| version.starts_with("2."))
    };
    let manifest = packages.iter().find(is_ours).and_then(|syn| syn["manifest_path"].as_str()).expect("syn is used");
    let mut variants = BTreeSet::new();
    for name in ["Expr", "Pat", "Stmt"] {
        let file = Path::new(manifest).with_file_name(format!("src/{}.rs", name.to_lowercase()));
        let text = std::fs::read_to_string(file).expect("cargo has unpacked it");
        let (_, body) = text.split_once(&format!("pub enum {name} {{")).expect("the file declares it");
        let lines = body.lines().take_while(|line| *line != "    }").map(str::trim);
        let names = lines.filter(|line| line.starts_with(char::is_uppercase)).filter_map(|line| line.split_once('('));
        variants.extend(names.map(|(variant, _)| format!("{name}::{variant}")));
    }
    variants
}

/// The variants that a syntax tree has.
#[derive(Default)]
struct Seen(BTreeSet<String>);

impl Seen {
    fn note(&mut self, node: &dyn Debug) {
        let mut name = Name::default();
        let _ = write!(name, "{node:?}");
        self.0.insert(name.0);
    }
}

/// The start of a `Debug` text, up to the fields.
#[derive(Default)]
struct Name(String);

impl Write for Name {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        if text.starts_with([' ', '(']) {
            return Err(std::fmt::Error);
        }
        self.0.write_str(text)
    }
}

impl Visit<'_> for Seen {
    fn visit_expr(&mut self, node: &syn::Expr) {
        self.note(node);
        visit::visit_expr(self, node);
    }

    fn visit_pat(&mut self, node: &syn::Pat) {
        self.note(node);
        visit::visit_pat(self, node);
    }

    fn visit_stmt(&mut self, node: &syn::Stmt) {
        self.note(node);
        visit::visit_stmt(self, node);
    }
}
