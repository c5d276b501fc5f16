use super::*;
use crate::keep::identity::Hashes;

/// Parses states such as `sums=fx`. The letters stand for the operator, its inputs and its readers.
///
/// `log@a.backed_up.log=fx` has another section than its label. `all:scan:1` is the first of two states in one statement.
fn states(text: &str) -> Vec<State> {
    let state = |word: &str| {
        let (names, letters) = word.split_once('=').expect("it has letters");
        let (name, label) = names.split_once('@').unwrap_or((names, names));
        let [own, inputs, readers] = [0, 1, 2].map(|at| letters.as_bytes().get(at).map_or(0, |it| u64::from(*it)));
        let (statement, position) = label.split_once(":scan:").unwrap_or((label, ""));
        let identity = Identity {
            statement: statement.split('.').map(String::from).collect(),
            op: "scan".into(),
            among: position.parse().ok().map(|position| (statement_hash(text), position, 2)),
            label: label.into(),
            content: own << 8 | inputs,
            ..Identity::default()
        };
        let (hashes, readers, identity) = (Some(Hashes { own, inputs }), Some(readers), Some(identity));
        State {
            name: name.into(),
            op: "scan".into(),
            hashes,
            readers,
            identity,
            has_source_hashes: true,
            ..State::default()
        }
    };
    text.split(' ').map(state).collect()
}

/// Hashes the states of `text` that share a statement.
fn statement_hash(text: &str) -> u64 {
    let shared = text.split(' ').filter(|word| word.contains(":scan:")).flat_map(str::bytes);
    shared.fold(0, |hash: u64, byte| hash.wrapping_mul(31) + u64::from(byte))
}

/// Checks the label of the predecessor of each new state. `-` stands for none, and `?` for a refusal.
#[track_caller]
fn check_states(old: &[State], new: &str, renamed: &[(&str, &str)], expected: &str) {
    let renamed = Vec::from_iter(renamed.iter().map(|(old, new)| (old.to_string(), new.to_string())));
    let found = pair(old, &states(new), &renamed, false).into_iter().map(|found| match found {
        Predecessor::None => "-",
        Predecessor::Ambiguous(_) => "?",
        Predecessor::Found(at) | Predecessor::Assigned(at) => old[at].label(),
    });
    assert_eq!(Vec::from_iter(found).join(" "), expected);
}

#[track_caller]
fn check_with(old: &str, new: &str, renamed: &[(&str, &str)], expected: &str) {
    check_states(&states(old), new, renamed, expected);
}

#[track_caller]
fn check(old: &str, new: &str, expected: &str) {
    check_with(old, new, &[], expected);
}

/// Checks a migration from the data of 0.1.7, or else from that of an earlier release.
#[track_caller]
fn check_old_data(has_source_hashes: bool, old: &str, new: &str, expected: &str) {
    let old = Vec::from_iter(states(old).into_iter().map(|it| State { identity: None, has_source_hashes, ..it }));
    check_states(&old, new, &[], expected);
}

#[test]
fn a_name_keeps_its_state_across_any_edit() {
    check("a=fx b=fy", "b=fy a=fx", "b a");
    check("a=fx b=fy", "a=gz b=hw", "a b");
}

#[test]
fn the_name_of_a_section_does_not_count() {
    check("log@a.f.log=fx", "log@b.f.log=fy a_log@a.f.log=gx", "- a.f.log");
    check("sums@a.f=fx sums_2@b.f=gy", "sums@b.f=fy sums_2@a.f=gx", "b.f a.f");
}

#[test]
fn an_added_state_starts_empty_even_if_it_equals_another() {
    check("a=fx", "a=fx b=fx", "a -");
    check("a=fx", "b=gx", "-");
}

#[test]
fn one_leftover_and_one_added_state_with_the_same_content_are_a_rename() {
    check("a=fx", "b=fx", "a");
    check("all:scan:1=fx all:scan:2=fy", "first=fx second=fy", "all:scan:1 all:scan:2");
    check("a=fx", "b=fx c=fx", "- -");
    check("a=fx b=fx", "c=fx", "-");
}

#[test]
fn a_name_and_a_content_with_different_successors_are_refused() {
    check("a=fx", "a=fy b=fx", "? -");
    check("a=fx b=fy", "a=fy", "?");
    check("a=fx b=fy", "a=fy b=fx", "? ?");
}

#[test]
fn a_flag_decides_before_anything_else() {
    check_with("a=fx", "a=fy b=fx", &[("a", "b")], "- a");
    check_with("a=fx", "a=fx b=fx", &[("a", "a"), ("a", "b")], "a a");
    check_with("a=fx b=fy", "a=fy", &[("b", "a")], "b");
    check_with("a=fx", "a=fx", &[("a", "misspelled")], "-");
    check_with("sold.f.sums=fx", "bought.f.sums=gy", &[("sold", "bought")], "sold.f.sums");
    check_with("all=fx", "all:scan:1=gy all:scan:2=hx", &[("all", "all:scan:2")], "- all");
}

#[test]
fn states_without_names_of_their_own_continue_only_in_an_unchanged_statement() {
    let both = "all:scan:1=fx all:scan:2=fx";
    check(both, &format!("a=gy {both}"), "- all:scan:1 all:scan:2");
    check("all:scan:1=fx all:scan:2=fy", "all:scan:1=fy all:scan:2=fx", "? ?");
    check("all:scan:1=fx all:scan:2=fy", "all:scan:1=fx all:scan:2=gy", "? ?");
    check("all=fx", "all:scan:1=fy all:scan:2=fx", "- -");
}

#[test]
fn old_data_continues_by_its_sections_while_nothing_is_edited() {
    for has_source_hashes in [false, true] {
        let check = |old, new, expected| check_old_data(has_source_hashes, old, new, expected);
        check("sums=fx sums_2=fy", "sums@a.f=fx sums_2@b.f=fy", "sums sums_2");
        check("sums=fxa sums_2=fxb", "sums@a.f=fxa sums_2@b.f=fxb", "sums sums_2");
        check("sums=fxa sums_2=fxb", "sums@b.f=fxb sums_2@a.f=fxa", "? ?");
        check("sums=fx sums_2=gy", "sums@b.f=fy sums_2@a.f=gx", "? ?");
        check("log=fx", "log@b.f.log=fy a_log@a.f.log=gx", "? -");
        check("a=fx b_scan=fy", "a=gz b_scan@b=gw", "a b_scan");
    }
}

#[test]
fn only_the_library_of_a_release_before_0_1_7_may_have_changed() {
    check_old_data(false, "log=fx", "log@a.f.log=gx", "log");
    check_old_data(true, "log=fx", "log@a.f.log=gx", "?");
}
