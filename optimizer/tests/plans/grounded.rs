//! Removal of the choices that no finite plan can use.

use egg::Id;
use suki_ir::{LocationId, OperatorId};
use suki_optimizer::lists::Lists;
use suki_optimizer::saturate::ground;
use suki_rewrites::analyses::space::{Choice, Site, Space};
use suki_rewrites::language::Implementation;
use suki_rewrites::{Distribution, Place, Role};

/// Sites, by site its choices, by choice whether it reads a variable and what it needs; and what is left of them.
#[track_caller]
fn check(sites: &[&[(bool, &[usize])]], left: &[usize]) {
    let choice = |(refers, needs): &(bool, &[usize])| Choice {
        rule: "",
        means: if *refers { Implementation::Refer(OperatorId(0)) } else { Implementation::Move },
        needs: needs.iter().copied().collect(),
    };
    let site = |choices: &&[(bool, &[usize])]| Site {
        place: Place { role: Role::Root(LocationId(0)), distribution: Distribution::One }.into(),
        stream: Id::from(0),
        choices: choices.iter().map(choice).collect(),
    };
    let mut space = Space { sites: sites.iter().map(site).collect(), roots: vec![] };
    ground(&mut space);
    let counts: Vec<usize> = space.sites.iter().map(|site| site.choices.len()).collect();
    assert_eq!(counts, left);
}

#[test]
fn ungrounded_choices_are_removed() {
    check(&[&[(false, &[])], &[(false, &[0])]], &[1, 1]);
    // Only a variable may lead to itself.
    check(&[&[(true, &[0])]], &[1]);
    check(&[&[(false, &[0])], &[(false, &[0]), (false, &[])]], &[0, 1]);
    // A variable whose definition cannot be had takes with it all that needs it.
    check(&[&[(true, &[1])], &[(false, &[1])], &[(false, &[0])], &[(true, &[2])]], &[0, 0, 0, 0]);
}

#[test]
fn entries_are_in_their_lists() {
    let lists = Lists::of(4, || [(1, 0), (2, 0), (2, 3), (3, 3), (0, 3)].into_iter());
    assert_eq!([0, 1, 2, 3].map(|number| lists.list(number)), [&[1, 2][..], &[], &[], &[2, 3, 0]]);
}
