//! The command line of `store.rs`, for the tests that replace its members.

#[rustfmt::skip]
mod store;

fn main() -> std::process::ExitCode {
    suki::run(store::store)
}
