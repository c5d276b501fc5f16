//! `suki-opt generate` writes the workspace of the plan that `suki-opt plan` shows.

use crate::support::{Run, fresh, read, run, without_compiler};

fn suki_opt(args: &[&str]) -> Run {
    run(&mut without_compiler("generate", args))
}

#[test]
fn the_workspace_has_the_plan_of_the_summary() {
    for flags in [&[][..], &["--fixed-addresses"], &["--flush", "each", "--max-machines", "8"]] {
        let out = fresh("generate-voting");
        let generated = suki_opt(&[&["generate", "examples/voting.ir", &out.to_string_lossy()], flags].concat());
        let plan = |product| suki_opt(&[&["plan", "examples/voting.ir", "--emit", product], flags].concat()).stdout;
        assert!(generated.code == 0 && !generated.stderr.contains("warning"), "{generated:?}");
        assert_eq!(generated.stdout, plan("plan"), "{flags:?}");
        assert_eq!(read(out.join("voting.plan.ir")), suki_ir::parse(&plan("ir")).0.to_string(), "{flags:?}");
    }
}

#[test]
fn the_source_is_generated_without_helpers() {
    for (which, has_helpers) in [("source", false), ("optimised", true)] {
        let out = fresh("generate-baseline");
        suki_opt(&["generate", "examples/voting.ir", &out.to_string_lossy(), "--plan", which]).succeeds();
        assert_eq!(read(out.join("manifest.json")).contains("leader_part"), has_helpers, "{which}");
    }
}

#[test]
fn a_directory_with_other_files_is_refused() {
    let out = fresh("generate-occupied");
    harness::write(out.join("README.md"), "mine");
    let run = suki_opt(&["generate", "examples/echo.ir", &out.to_string_lossy()]);
    assert_eq!((run.code, read(out.join("README.md")).as_str()), (2, "mine"), "{run:?}");
    assert!(run.stderr.contains("cannot go to"), "{run:?}");
}

#[test]
fn the_readme_quotes_generated_code() {
    let readme = read("README.md");
    let (name, program) = crate::support::files(&readme).remove(0);
    let (file, out) = (crate::support::scratch(name, program), fresh("generate-readme"));
    suki_opt(&["generate", &file.to_string_lossy(), &out.to_string_lossy()]).succeeds();
    let quoted = readme.split("```rust\n").nth(1).and_then(|rest| rest.split("```").next()).expect("it quotes Rust");
    let unindented = |text: &str| text.lines().map(str::trim).collect::<Vec<_>>().join("\n");
    let code = read(out.join("leader_part/src/lib.rs"));
    assert!(unindented(&code).contains(&unindented(quoted)), "{code}");
}

#[test]
fn no_executable_has_a_name_that_cargo_forbids() {
    for name in ["build", "deps", "examples", "incremental"] {
        let program = format!(r#"process {name}; external c; c.output("out", c.input::<u64>("in").send({name}));"#);
        let (file, out) = (crate::support::scratch("forbidden.ir", &program), fresh("generate-forbidden"));
        let run = suki_opt(&["generate", &file.to_string_lossy(), &out.to_string_lossy(), "--max-machines", "1"]);
        assert!(run.code == 0 && !out.join(name).join("src/main.rs").exists(), "{run:?}");
        assert!(read(out.join(format!("{name}_location/Cargo.toml"))).contains(&format!("../{name}")));
    }
}
