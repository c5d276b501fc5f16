//! What the two ends of a channel must have alike, as hashes.

use super::{HASH_START, hash_text};
use crate::network;
use crate::plan::Plan;
use quote::ToTokens;
use suki_ir::OperatorId;
use suki_ir::state::{Items, hash_tokens};

/// The form of each channel: the hash of all that its two ends must have alike, which are its place in the plan, its elements,
/// and how these find their receiver.
pub(crate) fn forms(plan: &Plan) -> Vec<u64> {
    let (items, processes) = (Items::types(plan.program), network::processes(plan));
    let form = |(number, id): (usize, OperatorId)| {
        let mut hash = HASH_START;
        let mut add = |text: &str| hash = hash_text(hash_text(hash, text), ";");
        add(&format!("{number} {} {}", network::channel_name(plan, id), plan.op(id).name()));
        for at in [plan.from(id), network::target(plan, id)] {
            add(&format!("{} {} {}", at.index(), plan.location_name(at), plan.program.members(at)));
            if let Some(at) = processes.iter().position(|process| process.locations.contains(&at)) {
                let process = &processes[at];
                add(&format!("{at} {} {} {}", process.name, process.members, process.parts));
            }
        }
        let closures = plan.op(id).closures().into_iter().map(|closure| closure.closure().into_token_stream());
        for tokens in closures.chain([plan.types.element(id).into_token_stream()]) {
            items.with_items(tokens).into_iter().for_each(|tokens| add(&hash_tokens(tokens, HASH_START).to_string()));
        }
        hash
    };
    network::channels(plan).into_iter().enumerate().map(form).collect()
}

/// The hash of the forms of all channels.
pub(crate) fn all_forms(plan: &Plan) -> u64 {
    forms(plan).into_iter().fold(HASH_START, |hash, form| hash_text(hash, &form.to_string()))
}

/// The hash of all that clients depend on.
pub(crate) fn clients(plan: &Plan) -> u64 {
    let is_outside = |id: OperatorId| [plan.from(id), network::target(plan, id)].iter().any(|at| plan.is_external(*at));
    let all = network::channels(plan).into_iter().zip(forms(plan));
    all.filter(|(id, _)| is_outside(*id)).fold(HASH_START, |hash, (_, form)| hash_text(hash, &form.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;
    use crate::types::Types;
    use suki_ir::Op;
    use suki_ir::state::Meanings;

    const TEXT: &str = "struct Ask { id: u64 } struct Other { all: u8 } process p; process q; external clients;
        let asked = clients.input::<Ask>(\"a\").send(p);
        let told = asked.filter(|(_, ask)| ask.id > 3).map(|(client, ask)| (client, ask.id)).unique().send(q);
        clients.output(\"b\", told);";

    fn with<T>(text: &str, found: impl Fn(&Plan) -> T) -> T {
        let (program, diagnostics) = suki_ir::parse(text);
        assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
        let types = Types::inferred(&program).expect("nothing in it needs rustc");
        found(&Plan::new(&program, &types, Source { name: "a.ir", text }))
    }

    /// The channels whose form changes with the program, and whether clients have to.
    #[track_caller]
    fn check(from: &str, to: &str, channels: &[usize], clients_change: bool) {
        let text = TEXT.replace(from, to);
        assert_ne!(text, TEXT);
        let (before, after) = (with(TEXT, forms), with(&text, forms));
        let changed: Vec<usize> = (0..before.len()).filter(|at| before[*at] != after[*at]).collect();
        assert_eq!((&changed[..], with(TEXT, clients) != with(&text, clients)), (channels, clients_change), "{to}");
    }

    #[test]
    fn what_others_see_has_a_form() {
        check("ask.id > 3", "ask.id > 4", &[], false);
        check("struct Other { all: u8 }", "/** All. */ struct Other { all: u64 }", &[], false);
        check("Ask { id: u64 }", "Ask { id: u64, by: u64 }", &[0], true);
        check("(client, ask.id)", "(client, ask)", &[1, 2], true);
        check("told", "said", &[1], false);
    }

    #[test]
    fn streams_mean_the_same_wherever_they_are() {
        let meaning = |text: &str| {
            with(text, |plan| {
                let is_unique = |id: &OperatorId| matches!(plan.op(*id), Op::Unique);
                Meanings::of(plan.program, &plan.streams)
                    .get(plan.program.operator_ids().find(is_unique).expect("there is one"))
            })
        };
        let moved = TEXT
            .replace("process q;", "process q; helper h of p[4];")
            .replace("send(p)", "send(h, |x| x.1.id.clone())")
            .replace("told", "said");
        assert_eq!(meaning(TEXT), meaning(&moved));
        assert_ne!(meaning(TEXT), meaning(&TEXT.replace("> 3", "> 4")));
    }
}
