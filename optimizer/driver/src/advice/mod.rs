//! The reasons why a plan does not gain more. `findings` has the one list of causes, and the public functions are views of it.

pub(crate) mod findings;
pub(crate) mod new_closure;
pub(crate) mod obstacle;
