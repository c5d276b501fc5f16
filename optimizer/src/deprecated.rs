//! The names that earlier releases had.

#[allow(deprecated)]
pub(crate) mod limits;

// A type alias would not let `use` name the variants.
pub use crate::problem::Implementation as Means;
use crate::{ConstraintViolation, Constraints};

/// The former name of [`Constraints`].
#[deprecated(since = "0.1.1", note = "renamed to `Constraints`")]
pub type Wish = Constraints;
/// The former name of [`ConstraintViolation`].
#[deprecated(since = "0.1.1", note = "renamed to `ConstraintViolation`")]
pub type Missed = ConstraintViolation;

/// The former name of the module `bound_checker`.
#[deprecated(since = "0.1.1", note = "renamed to `bound_checker`")]
pub mod replay {
    #[allow(deprecated)]
    pub use crate::bound_checker::*;
}
