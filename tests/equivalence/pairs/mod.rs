//! Every ordered pair of operators computes in both back ends what the interpreter computes.
//!
//! All values are numbers of one type, so rustc cannot notice if generated code confuses two of them. Each pair occurs with and without a
//! second reader of its first operator, and inside and outside ticks if the language allows it.

mod enumerate;
mod graphs;
#[allow(dead_code, reason = "the batches call it, and the linters check it here")]
#[path = "../harness/pairs.rs"]
mod harness;
mod native;
mod program;

use crate::build::Build;
use crate::compiled::directory;
use crate::hygiene::checked;
use crate::{coverage, with_large_stack, workspace};
use enumerate::Case;
use program::Text;
use suki_codegen::{Files, Source};

/// The number of programs into which the cases are divided. Each has a test in `generated` and in `renamed`.
const BATCHES: usize = 20;

/// The statement that includes the comparison in a batch.
const HARNESS: &str =
    concat!("#[path = \"", env!("CARGO_MANIFEST_DIR"), "/../equivalence/harness/pairs.rs\"] mod pairs;");

fn cases() -> Vec<Case> {
    enumerate::cases(&coverage::operators())
}

/// Returns the program of each batch, and a description of each of its outputs.
///
/// Listing the cases takes longer than testing one batch, so the first test saves the result for the others.
fn batches() -> Vec<(String, Vec<String>)> {
    let file = directory().join("pairs.json");
    ::harness::build_once(&file.with_extension("stamp"), &[], || {
        let cases = cases();
        let batches = Vec::from_iter((0..BATCHES).map(|number| {
            let cases = &cases[number * cases.len() / BATCHES..(number + 1) * cases.len() / BATCHES];
            let mut text = Text::default();
            text.add_alone(cases);
            text.add_shared(cases);
            (text.program(), text.outputs)
        }));
        std::fs::write(&file, serde_json::json!(batches).to_string()).expect("the directory is writable");
    });
    serde_json::from_slice(&std::fs::read(file).expect("it has been saved")).expect("it is JSON")
}

/// The results of the batches of one test.
#[derive(Default)]
struct Findings {
    outputs: usize,
    differing: Vec<String>,
    silent: Vec<String>,
}

impl Findings {
    /// Adds what the harness has printed for a batch with these outputs.
    fn add(&mut self, printed: Result<String, String>, outputs: &[String]) {
        self.outputs += outputs.len();
        for (verdict, number) in
            printed.unwrap_or_else(|error| panic!("{error}")).lines().filter_map(|it| it.split_once(' '))
        {
            let list = if verdict == "differs" { &mut self.differing } else { &mut self.silent };
            list.push(outputs[number.parse::<usize>().expect("it is a number")].clone());
        }
    }

    fn assert_equal(&self) {
        println!("{} outputs, of which {} had no element", self.outputs, self.silent.len());
        assert!(self.differing.is_empty(), "these differ from the interpreter:\n{}", self.differing.join("\n"));
    }

    /// Asserts that less than one of `ratio` outputs had no element. A few pairs can have no results, such as a `filter_if_none`
    /// whose condition is made of its own input.
    fn assert_rarely_silent(&self, ratio: usize) {
        assert!(self.silent.len() * ratio < self.outputs, "these have compared nothing:\n{}", self.silent.join("\n"));
    }
}

/// Returns a workspace whose executable compares the generated processes of `text` with the interpreter.
fn generate(text: &str) -> Files {
    let (program, source) = (checked(text), Source { name: "case.ir", text });
    let types = workspace::probed_types(&program);
    let mut files = suki_codegen::closures(&program, &types, source);
    let (channels, timers) = suki_codegen::numbers(&program, &types, source);
    let [channels, timers] = [channels, timers].map(|ids| Vec::from_iter(ids.iter().map(|id| id.0)));
    let server = files.get_mut("closure_server/src/main.rs").expect("the workspace has a server");
    let (processes, plan) = server.split_once("fn element(").expect("the processes come first");
    let plan = plan.split_once("plan: ").and_then(|(_, rest)| rest.split_once(',')).expect("it names the plan").0;
    *server = format!(
        "{processes}{HARNESS}
         fn main() {{
             let program = &suki_ir::parse(include_str!(\"../../case.ir\")).0;
             let ids = |ids: &[u32]| ids.iter().map(|id| suki_ir::OperatorId(*id)).collect();
             pairs::compare(&pairs::Subject {{ program, plan: {plan}, node: &node, channels: ids(&{channels:?}), timers: ids(&{timers:?}) }});
         }}"
    );
    files
}

/// Builds and runs the batch with this `name`, after `edit` has changed its text.
fn compare_generated(name: &str, edit: fn(usize, &str) -> String) {
    let number: usize = name.trim_start_matches("batch_").parse().expect("a batch has a number");
    with_large_stack(move || {
        let ((text, outputs), build, mut findings) = (batches().swap_remove(number), Build::new(), Findings::default());
        workspace::compile(&build, &generate(&edit(number, &text)), &[]);
        findings.add(build.run_with(0, &[]), &outputs);
        findings.assert_equal();
        // Such pairs are neighbors, so one batch may have many. The test of the native back end limits their total.
        findings.assert_rarely_silent(5);
    });
}

/// Generated code equals the interpreter.
mod generated {
    cases! {
        check: batch_0 batch_1 batch_2 batch_3 batch_4 batch_5 batch_6 batch_7 batch_8 batch_9 batch_10 batch_11
        batch_12 batch_13 batch_14 batch_15 batch_16 batch_17 batch_18 batch_19
    }
    const _: () = assert!(NAMES.len() == super::BATCHES);

    fn check(name: &str) {
        super::compare_generated(name, |_, text| text.into());
    }
}

/// Generated code equals the interpreter if the program uses the identifiers of that code as its own names.
mod renamed {
    use crate::hygiene::{Items, checked, disguised, identifiers};

    cases! {
        check: batch_4 batch_13;
        release: batch_0 batch_1 batch_2 batch_3 batch_5 batch_6 batch_7 batch_8 batch_9 batch_10 batch_11
        batch_12 batch_14 batch_15 batch_16 batch_17 batch_18 batch_19
    }
    const _: () = assert!(NAMES.len() == super::BATCHES);

    fn check(name: &str) {
        super::compare_generated(name, |number, text| {
            let items = [Items::Structs, Items::Variants][number % 2];
            disguised(&checked(text), &identifiers(&super::generate(text)), items, number * 37)
        });
    }
}

#[test]
#[ignore = "slow: builds a program in Rust"]
fn native_pairs_equal_the_interpreter() {
    with_large_stack(|| {
        let (build, mut findings) = (native::build(&cases()), Findings::default());
        for (text, outputs) in batches() {
            build.write("case.ir", &text);
            findings.add(build.run_with(0, &[]), &outputs);
        }
        findings.assert_equal();
        findings.assert_rarely_silent(50);
    });
}
