use super::*;
use crate::keep::identity::Hashes;

/// Parses states such as `sums:fx`. The letters stand for the operator, its inputs and its readers.
fn states(text: &str) -> Vec<State> {
    let state = |word: &str| {
        let (name, letters) = word.split_once(':').expect("it has a colon");
        let [own, inputs, readers] = [0, 1, 2].map(|at| letters.as_bytes().get(at).map_or(0, |it| u64::from(*it)));
        let (hashes, readers) = (Some(Hashes { own, inputs }), Some(readers));
        State { name: name.into(), op: "scan".into(), hashes, readers, ..State::default() }
    };
    text.split(' ').map(state).collect()
}

/// Checks the name of the predecessor of each new state. `-` stands for none, and `?` for a refusal.
#[track_caller]
fn check_with(old: &str, new: &str, renamed: &[(&str, &str)], expected: &str) {
    let (old, renamed) =
        (states(old), Vec::from_iter(renamed.iter().map(|(old, new)| (old.to_string(), new.to_string()))));
    let found = pair(&old, &states(new), (&renamed, &[]), false).into_iter().map(|found| match found {
        Predecessor::None => "-",
        Predecessor::Ambiguous(_) => "?",
        Predecessor::Found(at) | Predecessor::Assigned(at) => &old[at].name,
    });
    assert_eq!(Vec::from_iter(found).join(" "), expected);
}

#[track_caller]
fn check(old: &str, new: &str, expected: &str) {
    check_with(old, new, &[], expected);
}

#[test]
fn a_name_keeps_its_state_across_any_edit() {
    check("a:fx b:fy", "b:fy a:fx", "b a");
    check("a:fx b:fy", "a:gz b:hw", "a b");
    check("all_scan:fx", "all_scan:gy", "all_scan");
}

#[test]
fn an_added_state_starts_empty_even_if_it_equals_another() {
    check("a:fx", "a:fx b:fx", "a -");
    check("a:fx", "b:gx", "-");
}

#[test]
fn one_leftover_and_one_added_state_with_the_same_content_are_a_rename() {
    check("a:fx", "b:fx", "a");
    check("all_scan:fx all_scan_2:fy", "first:fx all_scan:fy", "all_scan all_scan_2");
    check("a:fx", "b:fx c:fx", "- -");
    check("a:fx b:fx", "c:fx", "-");
}

#[test]
fn a_name_and_a_content_with_different_successors_are_refused() {
    check("a:fx", "a:fy b:fx", "? -");
    check("a:fx", "a:fy a_2:fx", "? -");
    check("a:fx b:fy", "a:fy", "?");
    check("a:fx b:fy", "a:fy b:fx", "? ?");
    check("tier:fxa tier_2:fyb", "tier:fya tier_2:fxb", "? ?");
    check("all_scan:fx", "all_scan:fy first:fx", "? -");
}

#[test]
fn a_flag_decides_before_anything_else() {
    check_with("a:fx", "a:fy b:fx", &[("a", "a")], "a -");
    check_with("a:fx", "a:fy b:fx", &[("a", "b")], "- a");
    check_with("a:fx b:fy", "a:fy", &[("b", "a")], "b");
    check_with("a:fx", "a:fx", &[("a", "misspelled")], "-");
    check_with("sold.join:fx", "bought.join:gy", &[("sold", "bought")], "sold.join");
}

#[test]
fn unchanged_states_may_exchange_their_numbers() {
    check("all_scan:fx all_scan_2:fy", "all_scan:fy all_scan_2:fx", "all_scan_2 all_scan");
    check("sums:fx sums_2:fy", "sums:fy sums_2:fx", "sums_2 sums");
    check("all_scan:fx", "all_scan:fy all_scan_2:fx", "- all_scan");
    check("all_scan:fx all_scan_2:fy", "all_scan:fy", "all_scan_2");
}

#[test]
fn a_number_alone_does_not_identify_a_changed_state() {
    check("sums:fx sums_2:fy", "sums:gx sums_2:gy", "sums sums_2");
    check("sums:fx sums_2:gy", "sums:fz sums_2:gw", "sums sums_2");
    check("sums:fx sums_2:fy", "sums:fx sums_2:gz", "sums sums_2");
    check("tier:fxa tier_2:fyb", "tier:fza tier_2:fwb", "tier tier_2");
    check("all_scan:fx all_scan_2:fy", "all_scan:gy all_scan_2:gx", "all_scan_2 all_scan");
    check("all_scan:fx", "all_scan:gx all_scan_2:fy", "? -");
    check("all_scan:gx all_scan_2:fy", "all_scan:fx", "?");
    check("all_scan:fx all_scan_2:gy", "all_scan:gx all_scan_2:fy", "? ?");
    check("sums:fx sums_2:fy", "sums:gy sums_2:gx", "? ?");
    check("sums:fx sums_2:fy", "sums:fz sums_2:fw", "? ?");
}

#[test]
fn equal_numbered_states_are_distinguished_by_their_readers() {
    check("all_scan:fxa all_scan_2:fxb", "all_scan:fxb all_scan_2:fxa", "all_scan_2 all_scan");
    check("all_scan:fxa all_scan_2:fxb", "all_scan:fxc all_scan_2:fxd", "? ?");
}

#[test]
fn dropping_one_of_two_swapped_states_leaves_the_other_refused() {
    let found = pair(&states("a:fx b:fy"), &states("a:fy b:fx"), (&[], &["a".into()]), false);
    assert_eq!(found[1], Predecessor::Ambiguous(1));
}
