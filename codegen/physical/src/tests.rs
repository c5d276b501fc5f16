//! Derives the physical plans of small programs, and checks each decision.

use crate::{
    BuildSideRule, Members, Partitioning, Parts, PhysicalPlan, StateLayout, Tag, WAITING, WATERMARK, fingerprint,
};
use suki_ir::{OperatorId, Program};

#[track_caller]
pub(crate) fn parse(text: &str) -> Program {
    let (program, diagnostics) = suki_ir::parse(text);
    assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
    program
}

pub(crate) fn named(plan: &PhysicalPlan, name: &str) -> OperatorId {
    let is_named = |id: &OperatorId| plan.program.operator(*id).name.as_deref() == Some(name);
    plan.order().find(is_named).unwrap_or_else(|| panic!("`{name}` is missing or unused"))
}

#[test]
fn all_external_locations_share_the_role_of_the_first() {
    let plan = PhysicalPlan::of(&parse(
        r#"process server; external admins; external users;
        admins.output("done", admins.input::<u64>("orders").send(server));
        users.output("replies", users.input::<u64>("requests").send(server));"#,
    ));
    let roles: Vec<[u16; 2]> = plan.topology.channels.iter().map(|channel| channel.roles).collect();
    assert_eq!(roles, [[1, 0], [0, 1], [1, 0], [0, 1]]);
    assert_eq!(plan.location_name(plan.topology.channels[2].from), "users");
}

const NETWORK: &str = r#"struct Ask { id: u64 } struct Other { all: u8 }
    process p; cluster c[3]; external clients; helper h of c[4];
    let asked = clients.input::<Ask>("a").send(p);
    let stored = asked.filter(|(_, ask)| ask.id > 3).map(|(client, ask)| (client, ask.id)).persist_to("ids");
    let sent = stored.union(p.recover::<(ClientId, u64)>("ids")).broadcast(c);
    let gossip = sent.broadcast(c);
    let spread = gossip.exchange(h, |x| x.0.clone());
    let copied = gossip.replicate(h);
    let seen = spread.union(copied).unique();
    let again = seen.exchange(h, |x| x.1.clone());
    let gathered = again.gather(c);
    let back = gathered.map(|x| x.1).send(p);
    clients.output("b", back.map(|x| x.1));"#;

#[test]
fn routes_select_members_and_partitions() {
    let plan = PhysicalPlan::of(&parse(NETWORK));
    let check = |name, members, parts: Option<Parts>, tag, is_local| {
        let channel = plan.topology.channel(named(&plan, name));
        let unkeyed = channel.key().is_none().then(|| channel.route.parts.clone());
        let found = (channel.route.members, unkeyed, channel.tag, channel.route.is_local);
        assert_eq!(found, (members, parts, tag, is_local), "{name}");
    };
    check("asked", Members::First, Some(Parts::First), Some(Tag::Client), false);
    check("sent", Members::All, Some(Parts::First), None, false);
    check("gossip", Members::All, Some(Parts::First), Some(Tag::Member), true);
    check("spread", Members::Same, None, None, false);
    check("copied", Members::Same, Some(Parts::All), None, false);
    check("again", Members::Same, None, None, false);
    check("gathered", Members::Same, Some(Parts::First), None, false);
}

#[test]
fn striping_changes_the_fingerprints_of_the_channels_to_the_helper() {
    let [hashed, striped] =
        [NETWORK, &NETWORK.replace("helper h", "#[striped] helper h")].map(|text| PhysicalPlan::of(&parse(text)));
    let helper = striped.program.location_named("h").unwrap();
    let generated = |plan| fingerprint::generated_channels(plan, |_| Default::default());
    let (before, after) = (generated(&hashed), generated(&striped));
    for (position, channel) in striped.topology.channels.iter().enumerate() {
        assert_eq!(before[position] != after[position], channel.to == helper, "{}", channel.name);
    }
    let spread = striped.topology.channel(named(&striped, "spread"));
    let [before, after] =
        [&hashed, &striped].map(|plan| fingerprint::Native::of(plan).channels[usize::from(spread.number)]);
    assert_ne!(before, after);
    let [before, after] =
        [&hashed, &striped].map(|plan| plan.topology.partitions(helper).log_key(spread.key().unwrap()));
    assert_eq!([before, after], ["|x| x.0.clone()", "|x| x.0.clone() striped"]);
}

#[test]
fn processes_and_logs_are_numbered() {
    let plan = PhysicalPlan::of(&parse(NETWORK));
    let topology = &plan.topology;
    let processes: Vec<_> = topology.processes.iter().map(|it| (it.name.as_str(), it.members, it.parts)).collect();
    assert_eq!(processes, [("p", 1, 1), ("c", 3, 1), ("h", 3, 4)]);
    let roles: Vec<_> = topology.roles.iter().map(|role| (role.process, role.domain, role.is_restartable)).collect();
    assert_eq!(roles, [(Some(0), 0, true), (Some(1), 1, false), (None, 2, false), (Some(2), 1, false)]);
    let [reader] = topology.logs[0].readers[..] else { panic!("{:?}", topology.logs) };
    let logs = [reader, named(&plan, "stored"), named(&plan, "sent")].map(|id| topology.log(id));
    assert_eq!(logs, [Some(0), Some(0), None]);
    assert_eq!(plan.entries(plan.at(reader))[0], reader, "recovered elements come first");
}

#[test]
fn sections_have_a_partitioning() {
    let plan = PhysicalPlan::of(&parse(NETWORK));
    let queues = ["asked", "stored", "gossip", "spread", "again"].map(|name| plan.has_queue(named(&plan, name)));
    assert_eq!(queues, [false, true, true, false, true]);
    let of = |name, section| plan.partitioning(named(&plan, name), section);
    assert_eq!(of("seen", ""), Partitioning::ByKey);
    assert_eq!(of("seen", WATERMARK), Partitioning::Replicated);
    assert_eq!(of("gossip", WAITING), Partitioning::Replicated);
    assert_eq!(of("again", WAITING), Partitioning::Unknown);
}

#[test]
fn the_identity_of_a_state_ignores_names_and_placement() {
    let identity = |text: &str, name| {
        let plan = PhysicalPlan::of(&parse(text));
        let state = StateLayout::of(&plan).state(&plan, named(&plan, name), "");
        (state.op, state.location.to_string(), state.meaning)
    };
    let text = r#"process p; external clients;
        let seen = clients.input::<u64>("a").send(p).filter(|x| x.1 > 3).unique(); clients.output("b", seen);"#;
    let moved = text.replace("clients;", "clients; helper h of p[4];").replace("send(p)", "send(h, |x| x.1.clone())");
    assert_eq!(identity(text, "seen"), identity(&moved.replace("seen", "known"), "known"));
    assert_ne!(identity(text, "seen"), identity(&text.replace("> 3", "> 4"), "seen"));
}

/// Returns the plan of a tick that defines `result`, and sends it to the clients.
fn tick(statements: &str, rule: BuildSideRule) -> PhysicalPlan {
    let text = format!(
        r#"process p; external clients; tick t at p;
        let new = clients.input::<(u64, u64)>("a").send(p).map(|x| x.1).batch(t);
        let table = new.persist().key_by(|x| x.0).count();
        {statements}
        clients.output("b", result.map(|_| (ClientId::new(0), 0)).all_ticks());"#
    );
    PhysicalPlan::with_rule(&parse(&text), rule)
}

#[test]
fn a_join_builds_on_its_materialized_input() {
    let check = |join: &str, expect: [usize; 2]| {
        let sides = [BuildSideRule::AnyView, BuildSideRule::EntriesOnly].map(|rule| {
            let plan = tick(&format!("let result = {join};"), rule);
            plan.ticks[named(&plan, "result")].build_side
        });
        assert_eq!(sides, expect.map(Some), "{join}");
    };
    check("new.join(new)", [1, 1]);
    check("new.persist().join(new)", [0, 0]);
    check("new.persist().join(table.entries())", [1, 1]);
    check("table.entries().cross_product(new)", [0, 0]);
    check("table.keys().cross_product(new)", [0, 1]);
    check("table.values().cross_product(new)", [0, 1]);
    check("new.persist().anti_join(new.map(|x| x.0))", [1, 1]);
}

#[test]
fn a_reader_is_incremental_unless_old_elements_are_needed() {
    let check = |statements: &str, expect: bool| {
        let plan = tick(statements, BuildSideRule::AnyView);
        assert_eq!(plan.is_incremental(named(&plan, "reader")), expect, "{statements}");
    };
    check("let reader = new.count(); let result = reader.map(|x| x);", false);
    check("let reader = new.persist().map(|x| x.0).count(); let result = reader.map(|x| x);", true);
    check("let reader = new.persist().union(new).count(); let result = reader.map(|x| x);", false);
    check("let reader = new.persist().sort(); let result = reader.map(|x| x);", false);
    check("let reader = new.persist().join(new.persist()); let result = reader.delta();", true);
    let shared = "let all = new.persist().map(|x| x.0); let reader = all.count();";
    check(&format!("{shared} let result = all.cross_singleton(reader);"), false);
}

#[test]
fn only_iteration_reads_the_history() {
    let check = |result: &str, expect: bool| {
        let plan = tick(&format!("let result = {result};"), BuildSideRule::EntriesOnly);
        assert_eq!(plan.ticks[named(&plan, "result")].reads_history, expect, "{result}");
    };
    check("new.persist().count()", false);
    check("new.join(table.entries())", false);
    check("table.values().max()", true);
    check("new.persist().sort()", true);
}

/// Returns the channel fingerprints of both recipes.
fn fingerprints(plan: &PhysicalPlan) -> [Vec<u64>; 2] {
    let element =
        |id: OperatorId| plan.streams[id.index()].element.to_string().parse().expect("a type has valid tokens");
    [fingerprint::generated_channels(plan, element), fingerprint::Native::of(plan).channels]
}

#[test]
fn a_fingerprint_changes_with_what_its_channel_carries() {
    let text = r#"struct Ask { id: u64 } struct Other { all: u8 } process p; process q; external clients;
        let asked = clients.input::<Ask>("a").send(p);
        let told = asked.filter(|(_, ask)| ask.id > 3).map(|(client, ask)| (client, ask.id)).unique().send(q);
        clients.output("b", told);"#;
    let check = |from: &str, to: &str, channels: &[usize], clients_change: bool| {
        assert!(text.contains(from), "{from}");
        let [old, new] = [text, &text.replace(from, to)].map(|text| PhysicalPlan::of(&parse(text)));
        for (before, after) in fingerprints(&old).into_iter().zip(fingerprints(&new)) {
            let changed: Vec<usize> = (0..before.len()).filter(|at| before[*at] != after[*at]).collect();
            let clients = fingerprint::clients(&old, &before) != fingerprint::clients(&new, &after);
            assert_eq!((&changed[..], clients), (channels, clients_change), "{to}");
        }
    };
    check("ask.id > 3", "ask.id > 4", &[], false);
    check("struct Other { all: u8 }", "/** All. */ struct Other { all: u64 }", &[], false);
    check("Ask { id: u64 }", "Ask { id: u64, by: u64 }", &[0], true);
    check("(client, ask.id)", "(client, ask)", &[1, 2], true);
    check("told", "said", &[1], false);
}

/// The function stands for the one that the expansion of `#[shards]` adds.
#[test]
fn snapshots_and_channels_depend_on_the_number_and_the_key_of_shards() {
    let text = r#"const WIDTH: u64 = 10; const UNUSED: u64 = 1; fn bucket(key: u64) -> u64 { key / WIDTH + Key::BASE }
        struct Key; impl Key { const BASE: u64 = 3; }
        fn suki_shard_of_requests(request: &u64) -> u64 { bucket(*request) % 60 }
        #[durable] process p; external clients;
        let seen = clients.input::<u64>("requests").send(p).unique();
        clients.output("replies", seen);"#;
    let describe = |text: &str| {
        let plan = PhysicalPlan::of(&parse(text));
        let lists = StateLayout::of(&plan).lists(&plan, |_| "seen");
        let states: serde_json::Value = serde_json::from_str(&lists[0]).expect("it is JSON");
        (states[0]["shards"].clone(), fingerprint::generated_channels(&plan, |_| Default::default()))
    };
    let before = describe(text);
    assert!(before.0["requests"].is_u64(), "{before:?}");
    for (from, to, is_changed) in [
        ("% 60", "% 30", true),
        ("key / WIDTH", "key % WIDTH", true),
        ("= 10", "= 20", true),
        ("= 3;", "= 4;", true),
        ("struct Key;", "struct Key; impl From<u8> for Key { fn from(_: u8) -> Key { Key } }", true),
        ("struct Key;", "enum Key { A }", true),
        ("suki_shard_of_requests", "other", true),
        ("= 1;", "= 2;", false),
    ] {
        let after = describe(&text.replace(from, to));
        assert_eq!([after.0 != before.0, after.1 != before.1], [is_changed; 2], "{to}");
    }
}

#[test]
fn only_the_number_the_fields_and_the_function_decide_the_layout_of_shards() {
    let text = r#"struct Request { key: u64, other: u64 } #[durable] process p; external clients;
        #[shards(60, |request| request.key)] let sent = clients.input::<Request>("requests").send(p);
        let seen = sent.unique();
        clients.output("replies", seen);"#;
    let describe = |text: &str| {
        let plan = PhysicalPlan::of(&suki_ir::parse(text).0);
        let lists = StateLayout::of(&plan).lists(&plan, |_| "seen");
        serde_json::from_str::<serde_json::Value>(&lists[0]).expect("it is JSON")[0]["shard_function"].clone()
    };
    assert_eq!(describe(text)["version"], 2);
    for (from, to, is_changed) in [
        ("request.key)", "request.other)", false),
        ("60", "30", true),
        ("request.key)", "request.key, remainder)", true),
        ("request.key)", "(request.key, request.other))", true),
    ] {
        assert_eq!(describe(&text.replace(from, to))["layout"] != describe(text)["layout"], is_changed, "{to}");
    }
}

#[test]
fn the_helpers_of_a_durable_process_are_durable() {
    let plan = PhysicalPlan::of(&parse("process a; #[durable] process b; process c; helper h of a[2]; fuse(a, b);"));
    let found = Vec::from_iter(plan.topology.processes.iter().map(|it| (it.name.as_str(), it.is_durable)));
    assert_eq!(found, [("a_b", true), ("c", false), ("h", true)]);
}

#[test]
fn a_log_records_the_partitions_that_issue_ids_behind_a_channel() {
    let issuers = |parts: u32, key: &str| {
        PhysicalPlan::of(&parse(&format!(
            r#"process journal; process photos; external clients; helper h of photos[{parts}];
            let new = clients.input::<u64>("in").send(journal).persist_to("log");
            let all = journal.recover::<(ClientId, u64)>("log").union(new).send(h, |x| x.{key}.clone());
            let ids: (ClientId, u64) = all.arrival_order().scan(|| UniqueIds::new(), #[idempotent] |_, x, out| out.push(x));
            clients.output("ids", ids.unordered());"#
        )))
        .log_issuers()
    };
    assert!(issuers(2, "1") != issuers(3, "1") && issuers(2, "1") != issuers(2, "0"));
}
