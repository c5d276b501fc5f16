//! Removal of the choices that no finite plan can use.
//!
//! A site is *grounded* if it has a choice whose inputs are all grounded. This is a least fixed point, so sites that can only be
//! filled from each other are not grounded. Only a feedback variable may close a cycle.

use crate::lists::Lists;
use suki_rewrites::analyses::space::{Choice, SiteIndex, Space};
use suki_rewrites::language::Implementation;

/// Drops choices that no finite plan can use.
pub fn ground(space: &mut Space) {
    loop {
        let readers = readers(space);
        let grounded = grounded(space, &readers);
        // A feedback variable can be read only at a site where its definition is grounded. Removing such a read may leave other
        // sites ungrounded, which requires another round. No other removed choice has grounded any site.
        let mut is_variable_lost = false;
        for site in (0..grounded.len()).filter(|site| !grounded[*site]).flat_map(|site| readers.list(site as u32)) {
            space.sites[*site as SiteIndex].choices.retain(|choice| {
                let has_inputs = choice.needs.iter().all(|need| grounded[*need]);
                is_variable_lost |= !has_inputs && matches!(choice.means, Implementation::Refer(_));
                has_inputs
            });
        }
        if !is_variable_lost {
            return;
        }
    }
}

/// Returns for each site whether it is grounded, assuming that all feedback variables can be read.
fn grounded(space: &Space, readers: &Lists) -> Vec<bool> {
    let mut grounded = vec![false; space.sites.len()];
    let mut open: Vec<SiteIndex> = (0..space.sites.len()).collect();
    while let Some(site) = open.pop() {
        let has_inputs = |choice: &Choice| choice.strong_needs().iter().all(|need| grounded[*need]);
        if !grounded[site] && space.sites[site].choices.iter().any(has_inputs) {
            grounded[site] = true;
            let waiting = readers.list(site as u32).iter().map(|reader| *reader as SiteIndex);
            open.extend(waiting.filter(|reader| !grounded[*reader]));
        }
    }
    grounded
}

/// Returns for each site the sites that have a choice which reads it.
fn readers(space: &Space) -> Lists {
    Lists::of(space.sites.len(), || {
        let choices =
            space.sites.iter().zip(0..).flat_map(|(site, reader)| site.choices.iter().map(move |all| (reader, all)));
        choices.flat_map(|(reader, choice)| choice.needs.iter().map(move |need| (reader, *need as u32)))
    })
}
