//! What can be filled at all.

use crate::lists::Lists;
use suki_rewrites::analyses::space::{Choice, SiteIndex, Space};
use suki_rewrites::language::Means;

/// Drops choices that no finite plan can use.
pub fn ground(space: &mut Space) {
    loop {
        let readers = readers(space);
        let grounded = grounded(space, &readers);
        // A variable can be read only where its definition can be had: what reads it elsewhere goes. That may have been all
        // that others were had by; whatever else goes was no help to anyone.
        let mut is_variable_lost = false;
        for site in (0..grounded.len()).filter(|site| !grounded[*site]).flat_map(|site| readers.list(site as u32)) {
            space.sites[*site as SiteIndex].choices.retain(|choice| {
                let is_had = choice.needs.iter().all(|need| grounded[*need]);
                is_variable_lost |= !is_had && matches!(choice.means, Means::Refer(_));
                is_had
            });
        }
        if !is_variable_lost {
            return;
        }
    }
}

/// By site whether some choice has all that it must have first, when all feedback variables can be read.
fn grounded(space: &Space, readers: &Lists) -> Vec<bool> {
    let mut grounded = vec![false; space.sites.len()];
    let mut open: Vec<SiteIndex> = (0..space.sites.len()).collect();
    while let Some(site) = open.pop() {
        let is_had = |choice: &Choice| choice.strong_needs().iter().all(|need| grounded[*need]);
        if !grounded[site] && space.sites[site].choices.iter().any(is_had) {
            grounded[site] = true;
            let waiting = readers.list(site as u32).iter().map(|reader| *reader as SiteIndex);
            open.extend(waiting.filter(|reader| !grounded[*reader]));
        }
    }
    grounded
}

/// Who reads each site.
fn readers(space: &Space) -> Lists {
    Lists::of(space.sites.len(), || {
        let choices =
            space.sites.iter().zip(0..).flat_map(|(site, reader)| site.choices.iter().map(move |all| (reader, all)));
        choices.flat_map(|(reader, choice)| choice.needs.iter().map(move |need| (reader, *need as u32)))
    })
}
