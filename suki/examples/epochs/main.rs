//! The command line of the examples with epochs. The variable `EXAMPLE` selects one.

#![allow(clippy::redundant_closure, reason = "programs are written as in their `.ir` files")]

#[rustfmt::skip]
mod bfs;
#[rustfmt::skip]
mod cart;
#[rustfmt::skip]
mod composed;
mod copy;
mod into_program;
mod lookup;
#[rustfmt::skip]
mod nexmark;
mod paced;
#[rustfmt::skip]
mod word_count;

fn main() -> std::process::ExitCode {
    match std::env::var("EXAMPLE").as_deref() {
        Ok("bfs") => suki::run(bfs::bfs),
        Ok("cart") => suki::run(cart::cart),
        Ok("lookup") => suki::run(lookup::lookup),
        Ok("composed") => suki::run(composed::composed),
        Ok("copy") => suki::run(copy::copy),
        Ok("into_program") => suki::run(into_program::into_program),
        Ok("nexmark") => suki::run(nexmark::nexmark),
        Ok("paced") => suki::run(paced::paced),
        _ => suki::run(word_count::word_count),
    }
}
