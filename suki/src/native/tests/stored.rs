//! Pins what native processes store and send in handshakes: the topology, channel fingerprints and snapshot descriptors.
//!
//! If a hash changes, processes no longer work with the peers, clients or snapshots of earlier releases.

use super::programs::{of_client, of_member, plain, voting};
use super::{history, read};
use crate::native::{self as n, Executable};
use suki_ir::{HASH_START, Program, hash_text};
use suki_runtime::host::random;
use suki_runtime::keep::Image;
use suki_runtime::{ClientId, MemberId};

/// The hashes of `voting` as written and as planned, of `history`, and of `sections`, as 0.1.5 stores them.
const PINNED: [u64; 4] = [15296827550718516946, 9715611121440327707, 13066717309615848994, 2941944126953000799];

/// The hashes of those four programs, including the optional section that lists the states with their identities.
const WITH_STATE_LIST: [u64; 4] =
    [159025235202413723, 14185564564016427887, 14772350318510345629, 10255783603715207252];

/// Returns a hash of the topology, the fingerprints, and a snapshot of each process before its first turn, which `show` prints.
fn stored(executable: &Executable, show: fn(Image) -> String) -> u64 {
    let image = |place| Image::of(&mut *executable.node(place, random)).expect("the process can be saved");
    let images = Vec::from_iter(executable.plan().places().map(image).map(show)).join(", ");
    hash_text(HASH_START, &format!("{} {:?} [{images}]", topology(executable.plan()), executable.forms()))
}

/// Prints a plan as the pinned hashes cover it: with the stored word for a fault domain, and without the descriptions of channels and logs.
fn topology(plan: &suki_runtime::Plan) -> String {
    let channels = plan.channels.iter().map(|it| format!(", form: {:?}, hop: {:?}", it.form, it.hop));
    let logs = plan.logs.iter().map(|it| format!(", element_type: {:?}, issuers: {:?}", it.element_type, it.issuers));
    let printed = format!("{plan:?}").replace(" domain: ", " family: ").replace("reach: Domain", "reach: Family");
    channels.chain(logs).fold(printed, |text, described| text.replace(&described, ""))
}

/// Prints an image without its list of states: a title with its length, one block with its length and count, and an end marker.
fn without_state_list(image: Image) -> String {
    const NAME: &[u8] = b"the states of the source, version 1";
    let text = format!("{image:?}");
    let mut bytes: Vec<u8> = text.split(['[', ' ', ',', ']']).filter_map(|byte| byte.parse().ok()).collect();
    let name = bytes.windows(NAME.len()).position(|it| it == NAME).expect("the image has the section");
    // The title is short, so the last three bytes of its length are zero.
    let start = bytes[..name].windows(4).rposition(|it| it[1..] == [0; 3]).expect("the title has a length");
    let block = start + 4 + usize::from(bytes[start]);
    let length = u64::from_le_bytes(*bytes[block..].first_chunk().expect("a block follows")) as usize;
    bytes.drain(start..block + 12 + length + 8);
    format!("Image({bytes:?})")
}

/// Returns `voting` as written and as planned, with the doc comment of the release, because the plan hash covers that comment.
fn released_voting() -> [Executable; 2] {
    let [source, plan] = ["examples/voting.ir", "tests/golden/voting.plan.ir"].map(|path| {
        let docs = vec!["Every participant must have seen a request before the client hears back.".to_string()];
        Program { docs, ..suki_ir::parse(&read(path)).0 }
    });
    [&source, &plan].map(|plan| Executable::planned("voting", plan, &source, &voting()).expect("all code is there"))
}

/// A log, watermarks, a send within a process, and a cross product whose build side differs from that of generated code.
fn sections() -> Executable {
    enum C {}
    let text = r#"process p; cluster c[3]; external clients; tick t at p;
        let x = clients.input::<u64>("in").send(p).map(|x| x.1).persist_to("xs").union(p.recover::<u64>("xs")).send(p);
        let pairs = x.broadcast(c).send(p).quorum(|x| *x, 2).until(x, |x| *x).map(|x| (x, x));
        let new = pairs.join(pairs).until(x, |x| *x).map(|x| x.0).batch(t);
        let all = new.key_by(|x| *x).count().keys().cross_product(new.persist());
        let first = new.persist().cross_product(new.key_by(|x| *x).count().keys());
        clients.output("out", all.union(first).map(|x| (ClientId::new(0), x.0)).all_ticks());"#;
    let keys = || [n::key_by(|x: &u64| *x), n::keyed_count::<u64, u64>(), n::keys::<u64, u64>()];
    let makes = [
        vec![n::input::<u64>(), n::send(of_client::<u64>), n::map(|x: (ClientId, u64)| x.1), n::persist_to::<u64>()],
        vec![n::recover::<u64>(), n::union::<u64>(), n::send(plain::<u64>), n::broadcast(plain::<u64>)],
        vec![n::send::<u64, (MemberId<C>, u64)>(of_member), n::quorum_until::<C, u64, u64, u64>(|x| *x, |x| *x)],
        vec![n::map(|x: u64| (x, x)), n::join_until::<u64, u64, u64, u64>(|x| *x)],
        vec![n::map(|x: (u64, (u64, u64))| x.0), n::batch::<u64>()],
        keys().into(),
        vec![n::persist::<u64>(), n::cross_product::<u64, u64>(), n::persist::<u64>()],
        keys().into(),
        vec![n::cross_product::<u64, u64>(), n::union::<(u64, u64)>(), n::map(|x: (u64, u64)| (ClientId::new(0), x.0))],
        vec![n::all_ticks::<(ClientId, u64)>(), n::output::<u64>()],
    ];
    Executable::new("sections", &suki_ir::parse(text).0, &makes.concat()).expect("all code is there")
}

#[test]
fn stored_descriptors_and_fingerprints_never_change() {
    let [written, planned] = released_voting();
    let history = Executable::new("history", &history::program().1, &history::makes()).expect("all code is there");
    let executables = [written, planned, history, sections()];
    assert_eq!(executables.each_ref().map(|it| stored(it, without_state_list)), PINNED);
    assert_eq!(executables.each_ref().map(|it| stored(it, |image| format!("{image:?}"))), WITH_STATE_LIST);
}
