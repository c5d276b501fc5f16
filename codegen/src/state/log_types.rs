//! The types of the elements of recovered logs, as text that is stored beside them.

use super::meaning::Items;
use crate::network;
use crate::plan::Plan;
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use quote::ToTokens;
use suki_ir::dataflow::writer;

/// By log: the type of its elements, and the definitions that this names; empty for one that is not recovered.
pub(crate) fn log_types(plan: &Plan) -> Vec<String> {
    let types = Items::types(plan);
    let text = |log| {
        let recover = plan.order().find(|id| writer(plan.program, &plan.streams, *id) == Some(log))?;
        let all = types.with_items(plan.types.element(recover).into_token_stream());
        Some(all.into_iter().map(|tokens| suki_ir::text::tokens(bare(tokens))).collect::<Vec<_>>().join("; "))
    };
    network::logs(plan).into_iter().map(|log| text(log).unwrap_or_default()).collect()
}

/// The same without attributes, and without the comma before a closing brace: neither changes an encoding.
fn bare(tokens: TokenStream) -> TokenStream {
    let is = |token: &TokenTree, sign: char| matches!(token, TokenTree::Punct(punct) if punct.as_char() == sign);
    let mut kept: Vec<TokenTree> = Vec::new();
    for token in tokens {
        match token {
            TokenTree::Group(_) if kept.pop_if(|last| is(last, '#')).is_some() => {}
            TokenTree::Group(group) => {
                let mut inner: Vec<TokenTree> = bare(group.stream()).into_iter().collect();
                inner.pop_if(|last| group.delimiter() == Delimiter::Brace && is(last, ','));
                kept.push(Group::new(group.delimiter(), inner.into_iter().collect()).into());
            }
            other => kept.push(other),
        }
    }
    kept.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;
    use crate::types::Types;

    const TEXT: &str = "struct Put { key: u64, op: Op } enum Op { Get, Set(u64) } struct Other { all: u8 } process p; external clients;
        let asked = clients.input::<Put>(\"a\").send(p);
        let all = asked.persist_to(\"puts\").union(p.recover::<(ClientId, Put)>(\"puts\"));
        clients.output(\"b\", all.persist_to(\"told\"));";

    fn found(text: &str) -> Vec<String> {
        let (program, diagnostics) = suki_ir::parse(text);
        assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
        let types = Types::inferred(&program).expect("nothing in it needs rustc");
        log_types(&Plan::new(&program, &types, Source { name: "a.ir", text }))
    }

    #[track_caller]
    fn check(from: &str, to: &str, is_same: bool) {
        assert!(TEXT.contains(from), "{from}");
        assert_eq!(found(&TEXT.replace(from, to)) == found(TEXT), is_same, "{to}");
    }

    #[test]
    fn a_type_is_what_decides_its_encoding() {
        assert_eq!(found(TEXT), ["(ClientId, Put); enum Op { Get, Set(u64) }; struct Put { key: u64, op: Op }", ""]);
        check(
            "struct Put { key: u64, op: Op }",
            "#[derive(Debug)] struct Put { /** Which. */ key: u64, op: Op, }",
            true,
        );
        check("all: u8", "all: u64", true);
        check("key: u64, op: Op", "op: Op, key: u64", false);
        check("Get, Set(u64)", "Set(u64), Get", false);
    }
}
