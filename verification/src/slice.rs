//! Certificates without what their proof can do without.

use crate::check::{checked, on_own_stack};
use crate::{Checked, Permissions, Refusal, limits};
use suki_certificate::{Certificate, Instance, Layouts, Term};
use suki_ir::Program;

/// Removes the instances that the proof does not need, and returns the certificate with the verdict of [`check`](crate::check()).
///
/// Each instance costs a check. A certificate with more than [`limits::SLICED_INSTANCES_MAX`], or one that is refused, stays as it is.
pub fn slice(
    source: &Program,
    plan: &Program,
    certificate: Certificate,
    layouts: &Layouts,
    permissions: &Permissions,
) -> (Certificate, Result<Checked, Vec<Refusal>>) {
    let check = |certificate: &Certificate| checked(source, plan, (certificate, Some(layouts)), permissions);
    on_own_stack(|| {
        let (mut kept, mut verdict) = (certificate.clone(), check(&certificate));
        if kept.instances.len() > limits::SLICED_INSTANCES_MAX || verdict.is_err() {
            return (kept, verdict);
        }
        for index in (0..kept.instances.len()).rev() {
            let less = without(&kept, index);
            let of_less = check(&less);
            if of_less.is_ok() {
                (kept, verdict) = (less, of_less);
            }
        }
        (kept, verdict)
    })
}

/// The certificate without one instance, and without the terms that only this one was made of.
fn without(certificate: &Certificate, index: usize) -> Certificate {
    let mut instances = certificate.instances.clone();
    instances.remove(index);
    let mut used = vec![false; certificate.terms.len()];
    instances
        .iter()
        .for_each(|instance| [instance.left, instance.right].iter().for_each(|side| used[*side as usize] = true));
    // Children come before parents.
    for (index, term) in certificate.terms.iter().enumerate().rev() {
        if used[index] {
            term.children.iter().for_each(|child| used[*child as usize] = true);
        }
    }
    let mut place = vec![0; used.len()];
    let mut terms: Vec<Term> = Vec::new();
    for (index, term) in certificate.terms.iter().enumerate().filter(|(index, _)| used[*index]) {
        place[index] = terms.len() as u32;
        let children = term.children.iter().map(|child| place[*child as usize]).collect();
        terms.push(Term { head: term.head.clone(), children });
    }
    let moved = |instance: Instance| Instance {
        left: place[instance.left as usize],
        right: place[instance.right as usize],
        ..instance
    };
    let instances = instances.into_iter().map(moved).collect();
    Certificate { terms, instances, ..certificate.clone() }
}
