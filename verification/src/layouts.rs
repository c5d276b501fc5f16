//! The check of a certificate together with the layouts of state that it states. `conditions::layout` validates each of them.

use suki_certificate::{Certificate, Layouts};
use suki_ir::OperatorId;

/// A certificate, and its layouts if they are to be checked.
pub(crate) type Claims<'a> = (&'a Certificate, Option<&'a Layouts>);

/// Renumbers `layouts` for a plan that keeps only the operators with these `ids`.
pub(crate) fn kept(layouts: Option<&Layouts>, ids: &[OperatorId]) -> Option<Layouts> {
    let layouts = layouts?;
    Some((0..).zip(ids).filter_map(|(new, old)| Some((OperatorId(new), layouts.get(old)?.clone()))).collect())
}
