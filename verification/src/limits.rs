//! Every limit of the checker, with its name. A certificate that exceeds one is refused, never half checked.

/// Terms of one certificate.
pub(crate) const TERMS_MAX: usize = 4_000_000;
/// Instances of one certificate.
pub const INSTANCES_MAX: usize = 4_000_000;
/// Children of all unions together, after flattening: shared unions would double with every level.
pub const UNION_CHILDREN_MAX: usize = 1_000_000;
/// Terms, children and stages that matching and closure may look at.
pub const WORK_MAX: usize = 100_000_000;
/// Parts of one key, and their nesting.
pub const KEY_PARTS_MAX: usize = 64;
/// Characters outside names in what a run of stages computes, with all closures unfolded.
pub(crate) const SPELLING_MAX: usize = 8_192;
/// Characters outside names in one closure that is unfolded. The stack must suffice for as many nested expressions.
pub(crate) const UNFOLDED_MAX: usize = 4_096;
/// Operators through which the key of a stream is followed.
pub const KEYED_DEPTH_MAX: usize = 64;
/// Parts of a value that functional dependencies are followed through.
pub(crate) const DEPENDENCY_VALUE_MAX: usize = 256;
/// Instances of a certificate that is sliced.
pub const SLICED_INSTANCES_MAX: usize = 32;
/// Refusals of one check; finding more adds nothing.
pub const REFUSALS_MAX: usize = 100;
/// Stack of one check; the limits on nesting keep what a program can use far below it.
pub const STACK_BYTES: usize = 32 << 20;
