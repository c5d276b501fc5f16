//! Certificates without what their proof can do without.

use crate::check::{checked, on_own_stack};
use crate::{Checked, Permissions, Refusal, limits};
use suki_ir::Program;
use suki_rewrites::{Certificate, Instance, Layouts, Term};

/// A certificate that holds, without instances that the proof does not need; as it is when it does not hold, or has more
/// than [`limits::SLICED_INSTANCES_MAX`]: each of them is a check.
pub fn slice(source: &Program, plan: &Program, certificate: Certificate, permissions: &Permissions) -> Certificate {
    slice_checked(source, plan, certificate, permissions).0
}

/// [`slice()`], with what the checker says of the certificate that comes back.
pub fn slice_checked(
    source: &Program,
    plan: &Program,
    certificate: Certificate,
    permissions: &Permissions,
) -> (Certificate, Result<Checked, Vec<Refusal>>) {
    slice_with_layouts(source, plan, certificate, None, permissions)
}

/// Slices and checks a certificate like [`slice_checked`], together with its `layouts` if they are given.
#[doc(hidden)]
pub fn slice_with_layouts(
    source: &Program,
    plan: &Program,
    certificate: Certificate,
    layouts: Option<&Layouts>,
    permissions: &Permissions,
) -> (Certificate, Result<Checked, Vec<Refusal>>) {
    let check = |certificate: &Certificate| checked(source, plan, (certificate, layouts), permissions);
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
