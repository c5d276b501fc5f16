//! The check of a certificate together with the layouts of state that it states. `conditions::layout` validates each of them.

use crate::check::{checked, on_own_stack};
use crate::{Checked, Permissions, Refusal};
use suki_ir::{OperatorId, Program};
use suki_rewrites::{Certificate, Layouts};

/// A certificate, and its layouts if they are to be checked.
pub(crate) type Claims<'a> = (&'a Certificate, Option<&'a Layouts>);

/// Checks a certificate like [`check_with`](crate::check_with), and also that the plan holds its state exactly as `layouts` states.
///
/// Without layouts, a certificate covers only runs that begin with the initial state. With them, it also covers migrated state.
///
/// # Errors
/// Returns all objections.
pub fn check_with_layouts(
    source: &Program,
    plan: &Program,
    certificate: &Certificate,
    layouts: &Layouts,
    permissions: &Permissions,
) -> Result<Checked, Vec<Refusal>> {
    on_own_stack(|| checked(source, plan, (certificate, Some(layouts)), permissions))
}

/// Renumbers `layouts` for a plan that keeps only the operators with these `ids`.
pub(crate) fn kept(layouts: Option<&Layouts>, ids: &[OperatorId]) -> Option<Layouts> {
    let layouts = layouts?;
    Some((0..).zip(ids).filter_map(|(new, old)| Some((OperatorId(new), layouts.get(old)?.clone()))).collect())
}
