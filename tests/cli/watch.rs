//! `--watch`: a save plans again.

use crate::support::{command, root, scratch, suki_opt};
use harness::Child;
use std::io::{BufRead, BufReader, pipe};

#[test]
fn a_save_plans_again_and_an_error_ends_nothing() {
    let text = std::fs::read_to_string(root().join("examples/voting.ir")).expect("it is there");
    let file = scratch("watched.ir", &text);
    let name = file.display().to_string();
    let ((out, stdout), (err, stderr)) = (pipe().expect("a pipe"), pipe().expect("a pipe"));
    let _watching =
        Child::start(command(&[&name, "--watch", "--message-format", "short"]).stdout(stdout).stderr(stderr));
    let [mut out, mut err] = [out, err].map(|reader| BufReader::new(reader).lines());
    let next = |lines: &mut dyn Iterator<Item = std::io::Result<String>>| lines.next().expect("more").expect("text");
    let first = next(&mut out);
    assert!(first.contains("predicted"), "{first}");
    assert_eq!(next(&mut err), "watching 1 file");
    std::fs::write(&file, text.replace(".send(leader)", ".sned(leader)")).expect("it can be written");
    assert!(next(&mut err).contains("error["));
    while next(&mut err) != "watching 1 file" {}
    std::fs::write(&file, text.replace("N: usize = 3", "N: usize = 5")).expect("it can be written");
    let second = next(&mut out);
    assert!(second.contains("predicted") && second != first, "{second}");
}

#[test]
fn standard_input_cannot_be_watched() {
    assert_eq!(suki_opt(&["-", "--watch"]).code, 2);
}
