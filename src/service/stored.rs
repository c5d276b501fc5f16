//! The plan that a data directory keeps.
//!
//! `plan.ir` has the text of the plan. Its last line is a comment with the plan's [`Origin`]. A stored
//! plan is used only after the current checker has accepted it for the program, so a plan that has turned out to be wrong is replaced.

use super::origin::{BETWEEN, Flags, Narrowed, Origin, hash, hash_of_text};
use crate::args::{Rates, Search};
use crate::input::read;
use crate::planning::recheck;
use crate::problem::Problem;
use crate::text::Text;
use crate::ui::Ui;
use serde_json::{Value, json};
use std::path::Path;
use suki_ir::Program;
use suki_rewrites::Certificate;

/// Returns `program` with the library functions and flows of the stored plan `text`, if an update of these is its only change since
/// that plan.
///
/// `source` is the text of `program`.
pub fn with_stored_library(text: &str, source: &Text, program: &Program) -> Option<Program> {
    let origin = Origin::of(text).filter(|origin| origin.program != hash(program))?;
    let (sources, stored) = (read::program(source).sources, suki_ir::parse(text).0.items);
    let with_stored_functions = |mut earlier: Program| {
        for (item, stored) in earlier.items.iter_mut().zip(&stored) {
            if sources.locate(item.span).is_some_and(|(file, _)| file.name.starts_with("std::")) {
                item.text.clone_from(&stored.text);
            }
        }
        (hash(&earlier) == origin.program).then_some(earlier)
    };
    with_stored_functions(program.clone()).or_else(|| {
        with_stored_functions(
            suki_ir::read_with_earlier_flows(&source.name, &source.text, &mut read::used_file).program,
        )
    })
}

/// A plan with its origin.
pub struct Stored {
    /// The plan.
    pub plan: Program,
    /// The flags that it was made for.
    pub flags: Flags,
    /// Its proof, unless it needs none.
    pub certificate: Option<Certificate>,
    /// See [`Origin::basis`].
    pub basis: Option<String>,
}

impl Stored {
    /// Returns the source that the stored plan `basis` stands for, if the checker accepts it as a plan for `program`.
    ///
    /// The plan may assume that arithmetic wraps, because no other program can continue its states.
    pub fn source_in(basis: &str, program: &Program) -> Option<Program> {
        let plan = Self::parse_assuming(basis, program, &Flags::new(), true).ok()??.plan;
        Some(suki_ir::canonicalize(suki_ir::locks::remove(&plan).without_placement()))
    }

    /// Returns the plan in `data` if it is a plan for `program`, and if `flags` are empty or those that it was made for.
    pub fn read(data: &Path, program: &Program, flags: &Flags, ui: &Ui) -> Result<Option<Self>, Problem> {
        let Some(text) = suki_supervisor::stored_plan(data)? else { return Ok(None) };
        Ok(Self::to_run(&text, program, flags).unwrap_or_else(|Replaced(why)| {
            ui.warning(
                &format!("the plan in {} is replaced: {why}", data.display()),
                "the state is migrated to a new plan; give the planning flags again to get a similar one. If the checker refuses \
                 the plan, see \"Known wrong plans\" in UPGRADING.md. If the migration is refused, run the directory's own `plan.ir` \
                 with `--plan source`",
            );
            None
        }))
    }

    /// Parses a stored plan like [`Self::parse`], but replaces one that is proved and may still lose or confuse requests.
    fn to_run(text: &str, program: &Program, asked: &Flags) -> Result<Option<Self>, Replaced> {
        let stored = Self::parse(text, program, asked)?;
        let planned = stored.as_ref().filter(|stored| stored.certificate.is_some());
        match planned.and_then(|stored| recheck::hazard(program, &stored.plan)) {
            Some(why) => Err(Replaced(why)),
            None => Ok(stored),
        }
    }

    fn parse(text: &str, program: &Program, asked: &Flags) -> Result<Option<Self>, Replaced> {
        Self::parse_assuming(text, program, asked, false)
    }

    fn parse_assuming(text: &str, program: &Program, asked: &Flags, wrapping: bool) -> Result<Option<Self>, Replaced> {
        let origin = Origin::of(text);
        let is_same_program = origin.as_ref().map(|origin| origin.program == hash(program));
        let (flags, certificate, basis) = origin.map(|it| (it.flags, it.certificate, it.basis)).unwrap_or_default();
        if is_same_program == Some(false) && asked.is_empty() && !flags.is_empty() {
            let names: Vec<String> = flags.keys().map(|name| format!("--{}", name.replace('_', "-"))).collect();
            return Err(Replaced(format!("the program has changed, and is planned without {}", names.join(" and "))));
        }
        if is_same_program == Some(false) || !(asked.is_empty() || *asked == flags) {
            return Ok(None);
        }
        let plan = recheck::valid(text).filter(|plan| !plan.operators.is_empty());
        let plan = plan.ok_or_else(|| Replaced("`plan.ir` is not a valid program".into()))?;
        let refused = || Replaced("the current checker refuses the plan that it was made from".into());
        let source = basis.as_ref().map(|basis| Self::source_in(basis, program).ok_or_else(refused)).transpose()?;
        let program = source.as_ref().unwrap_or(program);
        let plan = Program { written: program.written.clone(), ..plan };
        if certificate.is_none() && plan.without_inert_facts() == program.without_inert_facts() {
            return Ok(Some(Stored { plan, flags, certificate, basis }));
        }
        let Some(certificate) = certificate else {
            // A plan with an origin has come from the `.plan` file of a Rust program, which decides again.
            return if is_same_program.is_some() { Ok(None) } else { Err(Replaced(recheck::NO_CERTIFICATE.into())) };
        };
        recheck::check(program, &plan, &certificate, wrapping).map_err(Replaced)?;
        Ok(Some(Stored { plan, flags, certificate: Some(certificate), basis }))
    }

    /// Returns the contents of `plan.ir` for this plan of `program`. `narrowed` comes from [`super::old_data::inexact::check`].
    pub fn text(&self, program: &Program, narrowed: &[Narrowed]) -> String {
        format!("{}{}", self.plan, self.last_line(program, narrowed))
    }

    /// Returns the comment that follows the plan in [`Self::text`].
    pub fn last_line(&self, program: &Program, narrowed: &[Narrowed]) -> String {
        let origin = Origin {
            program: hash(program),
            flags: self.flags.clone(),
            certificate: self.certificate.clone(),
            layouts: Some(recheck::layouts(&self.plan)),
            basis: self.basis.clone(),
            narrowed: narrowed.to_vec(),
        };
        format!("{BETWEEN}{}\n", json!(origin))
    }
}

/// The reason why a plan is replaced although the user has not asked for another one.
#[derive(Debug)]
struct Replaced(String);

/// Returns the flags that ask for a certain plan. A file counts by its contents.
pub fn flags(search: &Search) -> Flags {
    let rates = search.rates.filter(|rates| *rates != Rates::Derived);
    // `durable` and `gateway` describe the service, like `--data` and `--http`.
    let (given, defaults) =
        (Search { durable: false, gateway: false, rates, ..search.clone() }, json!(Search::with(&[])));
    let Value::Object(mut flags) = json!(given) else { unreachable!("it is a struct") };
    flags.retain(|name, value| *value != defaults[name]);
    for name in ["target", "profile"] {
        if let Some(text) = flags.get(name).and_then(|path| std::fs::read_to_string(path.as_str()?).ok()) {
            flags.insert(name.into(), hash_of_text(&text).into());
        }
    }
    flags
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::read;
    use suki_driver::Options;

    const KVS: &str = r#"struct Request { key: u64, note: u64 }
        process server; external clients;
        let counts = clients.input::<Request>("requests").send(server).key_by(|(_, request)| request.key).arrival_order()
            .scan(|| 0u64, #[cost_ns(50000)] |n, (client, _), out| { *n += 1; out.push((client, *n)) });
        clients.output("replies", counts.values());"#;

    fn program(text: &str) -> Program {
        suki_ir::parse(text).0
    }

    /// Returns the plan of `KVS` for three machines.
    fn stored() -> Stored {
        let plan = suki_driver::plan(&program(KVS), &Options::default().within(3)).expect("it has a plan");
        assert!(plan.program().is_placed());
        let flags = flags(&Search::with(&["--max-machines", "3"]));
        Stored { plan: plan.program().clone(), flags, certificate: Some(plan.certificate().clone()), basis: None }
    }

    /// Returns whether the plan in `text` is kept; `None` if it is replaced with a warning.
    fn is_kept(text: &str, source: &str, words: &[&str]) -> Option<bool> {
        Stored::parse(text, &program(source), &flags(&Search::with(words))).ok().map(|kept| kept.is_some())
    }

    #[test]
    fn a_plan_is_kept_for_the_same_program_and_flags() {
        let text = stored().text(&program(KVS), &[]);
        assert_eq!(is_kept(&text, KVS, &[]), Some(true));
        assert_eq!(is_kept(&text, &format!("// A comment.\n{KVS}"), &["--max-machines", "3", "--durable"]), Some(true));
        assert_eq!(is_kept(&text, KVS, &["--max-machines", "4"]), Some(false));
        assert_eq!(is_kept(&text, &KVS.replace("+= 1", "+= 2"), &["--max-machines", "3"]), Some(false));
        assert_eq!(is_kept(&text, &KVS.replace("+= 1", "+= 2"), &[]), None, "the budget is dropped");
    }

    #[test]
    fn a_stored_flag_that_has_become_the_default_is_ignored() {
        let mut stored = stored();
        stored.flags.insert("routed".into(), true.into());
        assert_eq!(is_kept(&stored.text(&program(KVS), &[]), KVS, &["--max-machines", "3"]), Some(true));
    }

    #[test]
    fn a_plan_without_an_origin_is_kept_only_if_it_is_the_program() {
        assert_eq!(is_kept(KVS, KVS, &[]), Some(true));
        for text in [&stored().plan.to_string(), "not a plan", ""] {
            assert_eq!(is_kept(text, KVS, &[]), None, "{text}");
        }
    }

    #[test]
    fn a_wrong_plan_is_not_kept() {
        let text = stored().text(&program(KVS), &[]);
        let wrong = text.replace("x.1.key", "x.1.note");
        assert_ne!(wrong, text);
        for words in [&[][..], &["--max-machines", "3"]] {
            let replaced = Stored::parse(&wrong, &program(KVS), &flags(&Search::with(words))).err();
            assert!(
                replaced.as_ref().is_some_and(|it| it.0.contains("the current checker refuses it: ")),
                "{replaced:?}"
            );
        }
    }

    #[test]
    fn a_plan_that_endangers_a_watermark_is_replaced() {
        let source = program(include_str!("../../tests/cli/stored/trailing.ir"));
        let text = include_str!("../../tests/cli/stored/trailing.plan.ir");
        let replaced = Stored::to_run(text, &source, &Flags::new()).err();
        assert!(replaced.as_ref().is_some_and(|it| it.0.contains("may drop unfinished keys")), "{replaced:?}");
        assert!(Stored::source_in(text, &source).is_some(), "its state can still be migrated");
    }

    #[test]
    fn only_the_functions_of_the_library_are_taken_from_a_stored_plan() {
        const JOB: &str = r#"use std::analytics; process p; epoch job at p: whole;
            fn halved(value: f64) -> f64 { value / 2.0 }
            let _keys = p.read_from::<f64>(csv("in.csv")).batch(job).map(|x| float_key(halved(x))).write_to(stdout());"#;
        let source = Text::new("job.ir", JOB);
        let now = read::program(&source).program;
        let is_taken = |old: &str, new: &str| {
            let mut earlier = now.clone();
            earlier.items.iter_mut().for_each(|item| item.text = item.text.replace(old, new));
            assert!(earlier != now, "{old}");
            let text = Stored { plan: earlier.clone(), flags: Flags::new(), certificate: None, basis: None }
                .text(&earlier, &[]);
            with_stored_library(&text, &source, &now).is_some_and(|found| found == earlier)
        };
        assert!(is_taken("NAN.abs()", "NAN.exp()"));
        assert!(!is_taken("value / 2.0", "value / 3.0"));
    }

    #[test]
    fn a_job_keeps_the_sessions_that_it_has_begun_with() {
        const JOB: &str = r#"use std::analytics; process p; epoch pane at p: windows(10s);
            let hits = p.read_from::<(u64, u64, u64)>(csv("in.csv")).window(pane, |hit| hit.1);
            let _visits = hits.sessions::<u64, u64>(pane, 30s).write_to(json_lines("out"));"#;
        let earlier = suki_ir::read_with_earlier_flows("job.ir", JOB, &mut read::used_file).program;
        let text =
            Stored { plan: earlier.clone(), flags: Flags::new(), certificate: None, basis: None }.text(&earlier, &[]);
        // This statement is in the `scan` that only the current flow has.
        assert!(
            !earlier.operators.is_empty() && !earlier.to_string().contains("earlier.append(&mut session)"),
            "{earlier}"
        );
        let resumed = |job: &str| {
            let source = Text::new("job.ir", job);
            with_stored_library(&text, &source, &read::program(&source).program)
        };
        assert_eq!(resumed(JOB), Some(earlier));
        assert_eq!(resumed(&JOB.replace("30s", "40s")), None);
    }

    /// The names and values are stored, and later versions compare them.
    #[test]
    fn flags_have_a_stable_form() {
        let words = ["--max-machines", "3", "--objective", "latency", "--flush", "each", "--colocate", "a,b", "--tls"];
        let expected = json!({ "max_machines": 3, "objective": "latency", "flush": "each", "colocate": [["a", "b"]], "tls": true });
        assert_eq!(json!(flags(&Search::with(&words))), expected);
    }
}
