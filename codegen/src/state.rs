//! What a saved state is, in words that another version of the program, or another plan of it, has as well: the meaning of its
//! stream, and the part of a location that each of its entries belongs to.

mod history;
mod hops;
mod log_types;
mod meaning;
mod route;

pub(crate) use hops::{Hop, Variant, hops};
pub(crate) use log_types::log_types;
pub(crate) use meaning::{Meanings, all_forms, clients, forms};
pub(crate) use route::Routes;

use proc_macro2::{TokenStream, TokenTree};

pub(crate) use suki_ir::{HASH_START, hash_text};

/// The hash of tokens, whatever is between them.
pub(crate) fn hash_tokens(tokens: TokenStream, so_far: u64) -> u64 {
    tokens.into_iter().fold(so_far, |so_far, token| match token {
        TokenTree::Group(group) => {
            let inside = hash_tokens(group.stream(), hash_text(so_far, "("));
            hash_text(inside, ")")
        }
        token => hash_text(hash_text(so_far, &token.to_string()), " "),
    })
}
