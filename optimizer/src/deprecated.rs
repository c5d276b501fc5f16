//! The names that earlier releases had.

#[allow(deprecated)]
pub(crate) mod limits;

// A type alias would not let `use` name the variants.
pub use crate::problem::Implementation as Means;
use crate::{ConstraintViolation, Constraints};

/// The former name of [`Constraints`].
#[deprecated = "renamed to `Constraints`"]
pub type Wish = Constraints;
/// The former name of [`ConstraintViolation`].
#[deprecated = "renamed to `ConstraintViolation`"]
pub type Missed = ConstraintViolation;

/// The former name of the module `bound_checker`.
#[deprecated = "renamed to `bound_checker`"]
pub mod replay {
    #[allow(deprecated)]
    pub use crate::bound_checker::*;
}
