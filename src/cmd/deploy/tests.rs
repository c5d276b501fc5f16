//! Tests of how `deploy` reads its program.

use super::*;
use clap::Parser;

#[derive(Parser)]
struct Command {
    #[command(flatten)]
    args: Args,
}

#[test]
fn a_pinned_program_ignores_edits_of_its_files() {
    let scratch = Scratch::new("pinned").expect("a directory");
    let write = |name: &str, text: &str| std::fs::write(scratch.path().join(name), text).expect("a file");
    let text = r#"use "step.ir"; process server; external clients;
        let requests = clients.input::<u64>("requests").send(server);
        clients.output("replies", requests.map(|(client, number)| (client, number + STEP + 2)));"#;
    let (file, ui) =
        (scratch.path().join("add.ir"), Ui::new(crate::args::MessageFormat::Short, clap::ColorChoice::Never));
    for plan in ["source", "optimised"] {
        write("add.ir", text);
        write("step.ir", "const STEP: u64 = 1;");
        let args = Command::parse_from(["deploy", &file.display().to_string(), "--plan", plan]).args;
        let pinned = args.pin(&ui).expect("it is valid");
        write("add.ir", &text.replace("+ 2", "+ 2_000"));
        write("step.ir", "const STEP: u64 = 1_000;");
        let edits = |args: &Args| {
            let planned = args.program(None, &ui).expect("it has a plan").program.to_string();
            ["2_000", "= 1_000"].map(|edit| planned.contains(edit))
        };
        assert_eq!([edits(&args), edits(&pinned)], [[true; 2], [false; 2]], "{plan}");
    }
}

#[test]
fn the_autoscaler_notices_edits_of_patches_and_of_the_target() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = |name: &str| dir.path().join(name).display().to_string();
    std::fs::create_dir_all(path("patches/pods")).expect("a directory");
    let args = Command::parse_from(["deploy", "a.ir", "--patches", &path("patches"), "--target", &path("t.toml")]).args;
    for (name, is_read) in [("patches/pods/limits.yaml", true), ("t.toml", true), ("notes.txt", false)] {
        let [before, after] = ["1", "2"].map(|text| std::fs::write(path(name), text).ok().map(|()| args.settings()));
        assert_eq!(before != after, is_read, "{name}");
    }
}

#[test]
fn the_deployed_plan_is_kept_only_for_its_own_program() {
    let dir = tempfile::tempdir().expect("a directory");
    let (file, ui) = (dir.path().join("add.ir"), Ui::new(crate::args::MessageFormat::Short, clap::ColorChoice::Never));
    let text = r#"use "step.ir"; process server; external clients;
        let requests = clients.input::<u64>("requests").send(server).unordered();
        clients.output("replies", requests.map(#[cost_ns(500_000)] |(client, number)| (client, number + STEP)));"#;
    std::fs::write(dir.path().join("step.ir"), "const STEP: u64 = 1;").expect("a file");
    let plan = |text: &str, flag: &str, running: Option<&str>| {
        std::fs::write(&file, text).expect("a file");
        let args = Command::parse_from(["deploy", &file.display().to_string(), flag]).args;
        Args { running_plan: running.map(Into::into), ..args }
            .program(None, &ui)
            .ok()
            .map(|it| it.source.text + &it.origin)
    };
    for flag in ["--max-machines=3", "--plan=source"] {
        let deployed = plan(text, flag, None).expect("it has a plan");
        assert_ne!(plan(text, "--plan=optimised", Some(&deployed)).expect("it has a plan"), deployed);
        assert_eq!(plan(text, "--keep-plan", Some(&deployed)).as_ref(), Some(&deployed));
        assert_eq!(plan(&text.replace("+ STEP", "* STEP"), "--keep-plan", Some(&deployed)), None);
    }
    assert_eq!(plan(text, "--keep-plan", None), None);
    let planned = plan(text, "--max-machines=3", None).expect("it has a plan");
    let (uncertified, _) = planned.split_once(crate::service::origin::BETWEEN).expect("it has a certificate");
    assert_eq!(plan(text, "--keep-plan", Some(uncertified)), None);
}
