//! `suki-opt new`: the program that everybody begins with.

use crate::support::{command, empty_folder, root, run, suki_opt, with_stdin};

#[test]
fn a_new_program_checks_plans_and_is_formatted() {
    let folder = empty_folder("new");
    let made = run(command(&["new", "my_protocol-2"]).current_dir(&folder)).succeeds_quietly();
    assert!(made.stdout.starts_with("my_protocol-2/my_protocol-2.ir\n"), "{}", made.stdout);
    let file = folder.join("my_protocol-2/my_protocol-2.ir");
    let path = file.to_str().expect("it is UTF-8");
    for args in [&["check", path][..], &["fmt", "--check", path], &["--emit", "ir", path]] {
        let used = suki_opt(args);
        assert_eq!((used.code, used.stderr.as_str()), (0, ""), "{args:?}");
    }
    std::fs::write(&file, "mine").expect("it can be written");
    run(command(&["new", "my_protocol-2"]).current_dir(&folder)).exits(2, "nothing is written over");
    assert_eq!(std::fs::read_to_string(&file).expect("it is there"), "mine");
}

#[test]
fn the_executable_writes_every_example() {
    let folder = empty_folder("new-examples");
    for group in ["", "ask/", "consensus/", "epochs/"] {
        let files = std::fs::read_dir(root().join("examples").join(group)).expect("it exists").flatten();
        for file in files.map(|entry| entry.path()).filter(|path| path.is_file()) {
            let example = format!("{group}{}", file.file_stem().expect("it has a name").display());
            let name = example.replace('/', "-");
            run(command(&["new", &name, "--example", &example]).current_dir(&folder)).succeeds();
            let written = format!("{name}/{name}.ir");
            assert_eq!(std::fs::read(folder.join(&written)).ok(), std::fs::read(file).ok());
            run(command(&["fmt", "--check", &written]).current_dir(&folder)).succeeds();
        }
    }
}

#[test]
fn a_search_for_an_example_leads_to_its_command() {
    let folder = empty_folder("new-hints");
    let check = |args: &[&str], code, expected: &str| {
        run(command(args).current_dir(&folder)).exits(code, expected);
    };
    check(&["paxos.ir", "--emit", "plan"], 2, "`suki-opt new paxos --example paxos`");
    check(&["verify", "examples/paxos.ir"], 2, "`suki-opt new paxos --example paxos`");
    check(&["run", "examples/epochs/bfs.ir"], 2, "`suki-opt new bfs --example epochs/bfs`");
    check(&["library", "raft"], 2, "`suki-opt new raft --example raft`");
    check(&["new", "paxos", "--example", "paxo"], 2, "did you mean `paxos`? the examples are: cart, ");
    check(&["new", "paxos"], 0, "`--example paxos`");
    check(&["new", "paxos", "--example", "paxos"], 2, "nothing is written over");
    check(&["plan", "paxos.ir"], 2, "did you mean paxos/paxos.ir?");
}

#[test]
fn a_new_crate_has_the_name_everywhere() {
    let folder = empty_folder("new-rust");
    run(command(&["new", "--rust", "Two-Phase"]).current_dir(&folder)).exits(0, "builds only on this machine");
    let read = |file: &str| std::fs::read_to_string(folder.join("Two-Phase").join(file)).expect(file);
    let (program, manifest) = (read("src/lib.rs"), read("Cargo.toml"));
    assert!(program.contains("fn two_phase(leader"), "{program}");
    assert!(read("src/main.rs").contains("suki::run(two_phase::two_phase)"));
    assert!(read("examples/call.rs").contains("suki::connect(two_phase, \"at\")"));
    assert!(
        manifest.contains("name = \"Two-Phase\"")
            && manifest.contains("name = \"two_phase\"")
            && manifest.contains("suki = { path = "),
        "{manifest}"
    );
    assert!(manifest.contains(concat!("rust-version = \"", env!("CARGO_PKG_RUST_VERSION"), "\"")), "{manifest}");
    assert!(manifest.contains("[profile.release]\noverflow-checks = true"), "{manifest}");
    // `suki/tests/programs` compiles and runs the program itself.
    assert!(![program, manifest, read("README.md")].iter().any(|text| text.contains("PROGRAM_NAME")));
    let other = run(command(&["new", "--rust", "other", "--suki", "https://example.org/suki"]).current_dir(&folder));
    let manifest = std::fs::read_to_string(folder.join("other/Cargo.toml")).expect("it is there");
    assert!(other.code == 0 && manifest.contains("git = \"https://example.org/suki\""), "{manifest}");
    let pinned = run(command(&["new", "--rust", "pinned", "--suki", "file:///suki#abc"]).current_dir(&folder));
    let manifest = std::fs::read_to_string(folder.join("pinned/Cargo.toml")).expect("it is there");
    assert!(pinned.stderr.is_empty() && manifest.contains("git = \"file:///suki\", rev = \"abc\""), "{manifest}");
    let nowhere = run(command(&["new", "--rust", "third", "--suki", "nowhere"]).current_dir(&folder));
    assert!(nowhere.code == 2 && !folder.join("third").exists(), "{nowhere:?}");
}

/// `suki/tests/services` compiles the template and runs its tests.
#[test]
fn a_new_service_has_the_name_everywhere() {
    let folder = empty_folder("new-service");
    let made = run(command(&["new", "--service", "my-seats", "--suki", "file:///suki#abc"]).current_dir(&folder));
    assert!(made.code == 0 && made.stdout.contains("cargo run -- run --http 8080"), "{made:?}");
    let read = |file: &str| std::fs::read_to_string(folder.join("my-seats").join(file)).expect(file);
    assert!(read("src/lib.rs").contains("#[suki::service]"));
    assert!(read("src/main.rs").contains("suki::run(my_seats::services())"));
    let files = ["src/lib.rs", "examples/call.rs", "Cargo.toml", "README.md"];
    assert!(files.iter().all(|file| !read(file).contains("PROGRAM_")));
    assert_eq!(suki_opt(&["new", "--service", "--rust", "both"]).code, 2);
}

#[test]
fn names_are_names_of_files() {
    for name in ["../x", "", "a b", "7up", "a/b", "é"] {
        suki_opt(&["new", name]).exits(2, "a program cannot be called");
    }
    with_stdin(&["new"], b"").exits(2, "");
}
