//! The typed client API, with which applications call a running program. Start with [`connect()`].
//!
//! `#[suki::flow]` implements [`Calls`] for each input whose types it can determine, so the compiler infers the reply type
//! of a call.

mod asked;
mod connect;
mod json;

pub use asked::{Asked, Told, numbered};
pub use connect::{Client, connect};
pub(crate) use json::{Composed, Form};
pub use suki_runtime::client::workload::Call;

/// Relates a request type to its reply type. `#[suki::flow]` implements it for the program's external location.
#[diagnostic::on_unimplemented(
    message = "`{Self}` have no input that takes `{Request}` and is answered by `{Answer}`",
    label = "no such request, or its answer has another type",
    note = "an input has the type in `clients.input::<Request>(\"requests\")`, its answers that in `clients.answer(..)`",
    note = "where a flow does not say these types, name the input: `client.call_at::<Request, Answer>(\"requests\", request)`"
)]
pub trait Calls<Request, Answer, By> {
    /// Wraps the request for its input.
    #[doc(hidden)]
    fn ask(request: Request) -> Asked;
}
