//! Records a crate that is compiled without overflow checks, so that its program can refuse to run.
//!
//! No stable `cfg` shows that setting, and a probe that overflows would end a process in which panics abort. A macro runs inside rustc,
//! so it reads the setting from the command line.

use proc_macro2::TokenStream;
use quote::quote;

/// Returns an item that registers the calling crate if it lacks overflow checks.
pub fn record() -> TokenStream {
    let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
    let condition = match stated_checks(&arguments()) {
        Some(true) => return TokenStream::new(),
        Some(false) => None,
        None => Some(quote!(#[cfg(not(debug_assertions))])),
    };
    quote! {
        #condition
        const _: () = { ::suki::inventory::submit! { ::suki::text::Unchecked(#package) } };
    }
}

/// Returns the arguments of the compiler, including those in `@FILE`.
fn arguments() -> Vec<String> {
    let expanded = |argument: String| match argument.strip_prefix('@').map(std::fs::read_to_string) {
        Some(Ok(file)) => file.lines().map(String::from).collect(),
        _ => vec![argument],
    };
    std::env::args_os().flat_map(|argument| expanded(argument.to_string_lossy().into_owned())).collect()
}

/// Returns the last value of `-C overflow-checks`. Without one, the checks follow `debug_assertions`.
fn stated_checks(arguments: &[String]) -> Option<bool> {
    arguments.iter().rev().find_map(|argument| {
        let option = argument.trim_start_matches("-C").trim_start_matches("--codegen=").replace('_', "-");
        let (name, value) = option.split_once('=').unwrap_or((&option, "on"));
        (name == "overflow-checks").then_some(matches!(value, "on" | "yes" | "y" | "true"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_flag_decides() {
        let stated = |line: &str| stated_checks(&Vec::from_iter(line.split(' ').map(String::from)));
        assert_eq!(stated("rustc -C opt-level=3"), None);
        assert_eq!(stated("rustc -C opt-level=3 -C overflow-checks=on"), Some(true));
        assert_eq!(stated("rustc -C overflow-checks=on -Coverflow_checks=no"), Some(false));
        assert_eq!(stated("rustc -C overflow-checks=off --codegen=overflow-checks"), Some(true));
    }
}
