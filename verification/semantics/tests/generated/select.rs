//! Random selections of choices from a search space.

use std::collections::{BTreeMap, VecDeque};
use suki_meaning::Choices;
use suki_rewrites::analyses::space::{Choice, Selection, SiteIndex, Space};
use suki_rewrites::language::Implementation;

/// A site, and the position of one of its choices.
pub type ChoiceIndex = (SiteIndex, usize);

/// By site: the positions of the choices that may be selected.
type Allowed = Vec<Vec<usize>>;

fn all_choices(space: &Space) -> Allowed {
    space.sites.iter().map(|site| (0..site.choices.len()).collect()).collect()
}

fn shuffled(count: usize, oracle: &mut dyn Choices) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    for last in (1..count).rev() {
        order.swap(last, oracle.choose(last + 1));
    }
    order
}

/// Draws a selection without any restriction.
pub fn any(space: &Space, oracle: &mut dyn Choices) -> Option<Selection> {
    among(space, &all_choices(space), oracle)
}

/// Draws a selection that contains one of the `targets`, and computes each stream at one site.
pub fn with_one_of(space: &Space, targets: &[ChoiceIndex], oracle: &mut dyn Choices) -> Option<Selection> {
    let readers = readers(space, oracle);
    let targets: Vec<_> = targets.iter().filter(|(site, _)| readers.contains_key(site)).collect();
    let target = **targets.get(oracle.choose(targets.len().max(1)))?;
    let mut allowed = all_choices(space);
    for (site, choice) in std::iter::successors(Some(target), |(site, _)| readers[site]) {
        allowed[site].retain(|other| *other == choice);
        if computes(&space.sites[site].choices[choice]) {
            pin(space, &mut allowed, site);
        }
    }
    loop {
        let selection = among(space, &allowed, oracle)?;
        let mut sites: Vec<_> = selection.sites().filter(|at| selection.at(space, *at).is_some_and(computes)).collect();
        sites.sort_by_key(|site| space.sites[*site].stream);
        match sites.windows(2).rfind(|pair| space.sites[pair[0]].stream == space.sites[pair[1]].stream) {
            Some(copies) => pin(space, &mut allowed, copies[oracle.choose(2)]),
            None => return Some(selection),
        }
    }
}

fn computes(choice: &Choice) -> bool {
    matches!(choice.means, Implementation::Execute(_) | Implementation::Enter(_))
}

/// Forbids all other sites to compute the stream of `site`.
fn pin(space: &Space, allowed: &mut Allowed, site: SiteIndex) {
    for (index, other) in space.sites.iter().enumerate() {
        if index != site && other.stream == space.sites[site].stream {
            allowed[index].retain(|choice| !computes(&other.choices[*choice]));
        }
    }
}

/// Maps each site that a sink can need to the choice that reads it on a random shortest path. A sink has no reader.
fn readers(space: &Space, oracle: &mut dyn Choices) -> BTreeMap<SiteIndex, Option<ChoiceIndex>> {
    let mut readers: BTreeMap<_, _> = space.roots.iter().map(|root| (*root, None)).collect();
    let mut open = VecDeque::from(space.roots.clone());
    while let Some(site) = open.pop_front() {
        for choice in shuffled(space.sites[site].choices.len(), oracle) {
            for need in &space.sites[site].choices[choice].needs {
                readers.entry(*need).or_insert_with(|| {
                    open.push_back(*need);
                    Some((site, choice))
                });
            }
        }
    }
    readers
}

/// Fills sites in random order, each in a random possible way, and keeps what the sinks need.
fn among(space: &Space, allowed: &Allowed, oracle: &mut dyn Choices) -> Option<Selection> {
    let mut chosen = vec![None; space.sites.len()];
    let mut unfilled = shuffled(space.sites.len(), oracle);
    unfilled.retain(|site| !allowed[*site].is_empty());
    loop {
        let before = unfilled.len();
        unfilled.retain(|site| {
            let needs = |choice: usize| space.sites[*site].choices[choice].strong_needs();
            let mut possible = allowed[*site].clone();
            possible.retain(|choice| needs(*choice).iter().all(|need| chosen[*need].is_some()));
            chosen[*site] = (!possible.is_empty()).then(|| possible[oracle.choose(possible.len())]);
            possible.is_empty()
        });
        if unfilled.len() == before {
            break;
        }
    }
    let mut kept = vec![None; space.sites.len()];
    let mut open = space.roots.clone();
    while let Some(site) = open.pop() {
        if kept[site].is_none() {
            let choice = chosen[site]?;
            kept[site] = Some(choice);
            open.extend(&space.sites[site].choices[choice].needs);
        }
    }
    Some(Selection { chosen: kept })
}
