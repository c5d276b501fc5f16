//! Finds the well-known sources of nondeterminism in the text of a function. It reads tokens, so it also sees the arguments of macros.

use proc_macro2::{Span, TokenStream, TokenTree};
use quote::{ToTokens, quote, quote_spanned};
use syn::ImplItemFn;

const CLOCK: &str = "use `cx.now()`, and `cx.after(..)` to wait";
/// Parts of paths, by the advice for them. One that ends with `::` names a module.
const SOURCES: [(&str, &[&str]); 3] = [
    (
        CLOCK,
        &[
            "SystemTime::now",
            "Instant::now",
            "Utc::now",
            "Local::now",
            "Timestamp::now",
            "Zoned::now",
            "OffsetDateTime::now_utc",
            "OffsetDateTime::now_local",
            "thread::sleep",
        ],
    ),
    (
        "use `cx.random()`, or let the caller or an effect supply the value",
        &[
            "rand::random",
            "rand::random_range",
            "rand::rng",
            "thread_rng",
            "OsRng",
            "fastrand::",
            "getrandom::",
            "Uuid::new_v4",
            "Uuid::now_v7",
            "RandomState::new",
        ],
    ),
    (
        "move it to the handler of an effect",
        &[
            "fs::",
            "File::open",
            "File::create",
            "env::var",
            "env::var_os",
            "env::args",
            "TcpStream::connect",
            "UdpSocket::bind",
            "process::Command",
            "process::id",
            "thread::spawn",
            "tokio::spawn",
            "reqwest::",
            "ureq::",
        ],
    ),
];

/// Returns a statement that records each source in a function. An `async fn` does not run at the replicas, and may use any.
pub fn find(function: &ImplItemFn) -> Vec<TokenStream> {
    let body = function.sig.asyncness.is_none().then_some(&function.block);
    find_in(&function.sig.ident.to_string(), &body)
}

/// Returns a statement that records each source in `code`, which errors call `name`.
pub fn find_in(name: &str, code: &impl ToTokens) -> Vec<TokenStream> {
    let mut found = Vec::new();
    search(code.to_token_stream(), &mut found);
    let record = |(span, path, help): (Span, String, &str)| {
        let here = quote_spanned!(span=> ::suki::text::here());
        quote!(service.nondeterminism(#here, #name, #path, #help);)
    };
    found.into_iter().map(record).collect()
}

fn search(tokens: TokenStream, found: &mut Vec<(Span, String, &'static str)>) {
    let trees: Vec<TokenTree> = tokens.into_iter().collect();
    let is = |at: usize, sign: char| matches!(trees.get(at), Some(TokenTree::Punct(it)) if it.as_char() == sign);
    let mut at = 0;
    while let Some(tree) = trees.get(at) {
        match tree {
            TokenTree::Group(group) => search(group.stream(), found),
            TokenTree::Ident(name) if at > 0 && is(at - 1, '.') && !(at > 1 && is(at - 2, '.')) => {
                let has_no_arguments =
                    matches!(trees.get(at + 1), Some(TokenTree::Group(it)) if it.stream().is_empty());
                if name == "elapsed" && has_no_arguments {
                    found.push((name.span(), ".elapsed()".into(), CLOCK));
                }
            }
            TokenTree::Ident(first) => {
                let mut path = first.to_string();
                while is(at + 1, ':')
                    && is(at + 2, ':')
                    && let Some(TokenTree::Ident(next)) = trees.get(at + 3)
                {
                    (path, at) = (format!("{path}::{next}"), at + 3);
                }
                found.extend(advice(&path).map(|help| (first.span(), path, help)));
            }
            TokenTree::Punct(_) | TokenTree::Literal(_) => {}
        }
        at += 1;
    }
}

fn advice(path: &str) -> Option<&'static str> {
    let matches = |part: &&str| {
        let (path, part) = (format!("::{path}"), format!("::{part}"));
        if part.ends_with("::") { path.contains(&part) } else { format!("{path}::").contains(&format!("{part}::")) }
    };
    SOURCES.iter().find(|(_, parts)| parts.iter().any(matches)).map(|(help, _)| *help)
}

#[cfg(test)]
mod tests {
    use super::search;

    #[track_caller]
    fn check(body: &str, expect: &[&str]) {
        let mut found = Vec::new();
        search(body.parse().expect("tokens"), &mut found);
        assert_eq!(found.into_iter().map(|(_, path, _)| path).collect::<Vec<_>>(), expect);
    }

    #[test]
    fn sources_are_found_by_their_paths() {
        check("let t = std::time::SystemTime::now();", &["std::time::SystemTime::now"]);
        check("format!(\"{}\", rand::random::<u8>()); fs::read(x)", &["rand::random", "fs::read"]);
        check("self.start.elapsed()", &[".elapsed()"]);
        check("let fs = self.fs; MyInstant::now(); Instant::nowhere(); lease.elapsed(now); self.elapsed", &[]);
    }
}
