//! The limits of the optimizer.

/// The factor by which the algebraic rules may multiply the e-nodes of a program.
///
/// They need about 12 if nearly every operator can move across nearly every channel. The limit stops rules that would expand a
/// stream forever.
pub const ALGEBRA_GROWTH_MAX: usize = 32;
/// The number of e-nodes that the algebraic rules may create even for a small program.
pub const ALGEBRA_NODES_MIN: usize = 20_000;
/// The work limit of the algebraic rules. It counts visited classes, rule applications and derived equalities, including repeated ones.
pub const ALGEBRA_WORK_MAX: usize = 20_000_000;
/// The machine budget if neither the goal nor the target specifies one.
pub const MACHINES_DEFAULT: u32 = 20;
/// The gap between a plan and its bound below which no alternatives are tried.
pub(crate) const GAP_TOLERANCE: f64 = 0.002;
/// The maximum number of ways of fusing locations that are searched.
pub const FUSIONS_MAX: usize = 16;
/// The predicted gain that a more complex plan needs, because the model is not exact enough for less.
pub const GAIN_MIN: f64 = 1.05;
/// The gain below which a suggested change is neither planned in full nor reported.
pub const GAIN_TOLD_MIN: f64 = 1.02;
/// The share of throughput that a machine must add to a plan that is nearly as fast as the budget allows. In plans with more than
/// [`MACHINES_DEFAULT`] machines, each is a smaller fraction of the whole, and the required share shrinks accordingly.
pub const MACHINE_GAIN_MIN: f64 = 0.03;
/// The number of rejected candidates after which the program is left unchanged. Each candidate costs a whole search.
pub const CANDIDATES_MAX: usize = 3;
/// A throughput that no program reaches, in units of workload per second. At this rate, any two messages share a system call.
pub(crate) const THROUGHPUT_MAX: f64 = 1e12;
/// The number of partial placements of one fault domain that the search keeps at a time.
pub const LABELS_MAX: usize = 512;
/// The first relative difference up to which partial placements are merged when there are too many.
pub(crate) const TOLERANCE_MIN: f64 = 0.0025;
/// The largest such difference. Beyond it, placements are discarded and the fault domain has no bound of its own.
pub(crate) const TOLERANCE_MAX: f64 = 0.04;
/// The number of streams from which channels keep the form that they have in the source program, and a fault domain is placed
/// by cutting its dataflow as soon as it has too many labels.
pub(crate) const MEDIUM_STREAMS_MIN: usize = 600;
/// The number of streams from which a program is placed by cutting its dataflow, without the dynamic program.
pub(crate) const LARGE_STREAMS_MIN: usize = 2_000;
/// The number of times that the fault domains are solved again with fixed forms of the streams between them.
pub const FORMS_MAX: usize = 3;
/// The steps of one local search. A step tries one change.
pub(crate) const CLIMB_STEPS_MAX: usize = 20_000;
/// The number of machines beyond the program's own for which new placements are searched. More only add partitions.
pub(crate) const SWEPT_MACHINES_MAX: u64 = 256;
