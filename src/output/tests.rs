//! Each test writes a directory, changes it as a user would, and writes it again.

use super::*;
use std::os::unix::fs::{MetadataExt, symlink};

struct Directory(tempfile::TempDir);

impl Directory {
    fn with(output: Output, files: &[(&str, &str)]) -> Self {
        let directory = Self(tempfile::tempdir().expect("a directory"));
        directory.update(output, files).expect("it is empty");
        directory
    }

    fn update(&self, output: Output, files: &[(&str, &str)]) -> Result<Changes, Problem> {
        output.update(self.0.path(), &files.iter().copied().collect())
    }

    fn generate(&self, files: &[(&str, &str)]) -> Changes {
        self.update(Output::WORKSPACE, files).expect("there is no conflict")
    }

    fn refusal(&self, files: &[(&str, &str)]) -> Problem {
        self.update(Output::WORKSPACE, files).expect_err("it is refused")
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn put(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect("it can be written");
    }

    #[track_caller]
    fn assert_has(&self, files: &[(&str, &str)]) {
        for (name, text) in files {
            assert_eq!(fs::read_to_string(self.path(name)).ok().as_deref(), Some(*text), "{name}");
        }
    }
}

const RECORD: &str = ".suki-workspace";

fn workspace(files: &[(&str, &str)]) -> Directory {
    Directory::with(Output::WORKSPACE, files)
}

#[test]
fn only_unchanged_obsolete_files_are_removed() {
    let directory = workspace(&[("same", "1"), ("a/src/old", "1"), ("b/old", "1"), ("b/edited", "1")]);
    let inode = || directory.path("same").metadata().expect("it exists").ino();
    let before = inode();
    directory.put("b/edited", "mine");
    directory.put("b/added", "mine");
    assert_eq!(directory.generate(&[("same", "1")]).left, ["b/edited"]);
    directory.assert_has(&[("b/edited", "mine"), ("b/added", "mine")]);
    assert!(!directory.path("a").exists() && !directory.path("b/old").exists() && inode() == before);
}

#[test]
fn an_edit_stays_until_the_generated_text_changes_and_is_then_a_conflict() {
    let directory = workspace(&[("edited", "1"), ("other", "1"), ("old", "1")]);
    directory.put("edited", "mine");
    assert_eq!(directory.generate(&[("edited", "1"), ("other", "2"), ("old", "1")]).edited, ["edited"]);
    directory.put("added", "mine");
    let notes = directory.refusal(&[("added", "3"), ("edited", "3"), ("other", "3")]).notes;
    assert_eq!(notes, ["added is not among the generated files", "edited has been edited"]);
    directory.assert_has(&[("added", "mine"), ("edited", "mine"), ("other", "2"), ("old", "1")]);
}

#[test]
fn without_a_record_replaced_files_are_copied_and_none_is_removed() {
    let directory = workspace(&[("same", "1"), ("a/changed", "1"), ("a/changed.orig", "0"), ("old/file", "1")]);
    fs::remove_file(directory.path(RECORD)).expect("it exists");
    let changes = directory.generate(&[("same", "1"), ("a/changed", "2")]);
    assert_eq!(changes.displaced, ["a/changed.orig.2"]);
    assert_eq!(changes.left, ["a/changed.orig", "old"]);
    directory.assert_has(&[("a/changed", "2"), ("a/changed.orig", "0"), ("a/changed.orig.2", "1"), ("old/file", "1")]);
}

#[test]
fn an_input_that_equals_its_generated_copy_remains_the_users() {
    let directory = workspace(&[]);
    directory.put("program", "mine");
    let contents = Contents::from_iter([("program", "mine")]).sparing(&[&directory.path("program")]);
    Output::WORKSPACE.update(directory.0.path(), &contents).expect("there is no conflict");
    directory.generate(&[]);
    directory.assert_has(&[("program", "mine")]);
}

#[test]
fn results_accumulate_and_an_edited_one_is_copied() {
    let directory = Directory::with(Output::RESULTS, &[("a", "1"), ("b", "1")]);
    directory.generate(&[("workspace", "1")]);
    directory.put("b", "mine");
    let displaced = |files| directory.update(Output::RESULTS, files).expect("it succeeds").displaced;
    assert_eq!(displaced(&[("b", "2")]), ["b.orig"]);
    directory.assert_has(&[("a", "1"), ("b", "2"), ("b.orig", "mine"), ("workspace", "1")]);
    assert!(displaced(&[("a", "2")]).is_empty());
}

#[test]
fn a_failed_write_is_completed_by_the_next_one() {
    let directory = workspace(&[("a", "1"), ("b/file", "1")]);
    let obstacle = directory.path("b").join(PARTIAL);
    fs::create_dir(&obstacle).expect("it is new");
    for text in ["2", "3"] {
        directory.refusal(&[("a", text), ("added", "2"), ("b/file", text)]);
        directory.assert_has(&[("a", text), ("b/file", "1")]);
    }
    fs::remove_dir(obstacle).expect("it is empty");
    assert_eq!(directory.generate(&[("a", "4"), ("b/file", "4")]).removed, ["added"]);
    directory.assert_has(&[("a", "4"), ("b/file", "4")]);
}

#[test]
fn converted_line_endings_are_not_edits() {
    let directory = workspace(&[("same", "1\n"), ("changed", "1\n"), ("old", "1\n")]);
    for name in ["same", "changed", "old", RECORD] {
        directory.put(name, &fs::read_to_string(directory.path(name)).expect("it is text").replace('\n', "\r\n"));
    }
    let expected = Changes { written: vec!["changed".into()], removed: vec!["old".into()], ..Changes::default() };
    assert_eq!(directory.generate(&[("same", "1\n"), ("changed", "2\n")]), expected);
}

#[test]
fn nothing_is_changed_through_a_symbolic_link() {
    let (directory, outside) = (workspace(&[("file", "1"), ("dir/a", "1")]), workspace(&[("a", "1")]));
    fs::remove_file(directory.path("file"))
        .and_then(|()| fs::remove_dir_all(directory.path("dir")))
        .expect("they exist");
    symlink(outside.path("a"), directory.path("file")).expect("it is new");
    symlink(outside.0.path(), directory.path("dir")).expect("it is new");
    let notes = directory.refusal(&[("file", "2"), ("dir/a", "2"), ("dir/b", "2")]).notes;
    assert_eq!(notes, ["dir is a symbolic link", "file is a symbolic link"]);
    assert_eq!(directory.generate(&[]).left, ["dir/a", "file"]);
    directory.update(Output::RESULTS, &[("file", "2")]).expect("the link gets a backup");
    assert!(directory.path("file.orig").is_symlink() && !outside.path("b").exists());
    outside.assert_has(&[("a", "1")]);
}

#[test]
fn an_invalid_record_is_refused() {
    let directory = workspace(&[("a", "1")]);
    let valid = fs::read_to_string(directory.path(RECORD)).expect("it is text");
    let check = |record: &str, cause: &str| {
        directory.put(RECORD, record);
        let message = directory.refusal(&[("a", "2")]).message;
        assert!(message.contains(RECORD) && message.contains(cause), "{message}");
        directory.assert_has(&[("a", "1")]);
    };
    check(&valid[..20], "EOF while parsing");
    check(r#"{"format": 2, "files": []}"#, "has format 2");
    check(&valid.replace(&hash(b"1"), "x"), "invalid hash");
    for path in ["../a", "/a", "./a", "b//a"] {
        check(&valid.replace("\"a\"", &format!("{path:?}")), "not a plain path");
    }
}

#[test]
fn executables_keep_their_permission() {
    let (from, to) = (Directory::with(Output::RESULTS, &[("program", "1"), ("plan", "1")]), workspace(&[]));
    fs::set_permissions(from.path("program"), fs::Permissions::from_mode(0o755)).expect("it exists");
    Output::EXECUTABLES.update(to.0.path(), &Contents::read(from.0.path()).expect("it is flat")).expect("it is free");
    let is_executable = |name| to.path(name).metadata().expect("it exists").mode() & 0o100 != 0;
    assert_eq!(["program", "plan"].map(is_executable), [true, false]);
}
