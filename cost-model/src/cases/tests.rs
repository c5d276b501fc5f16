//! Each test compares the derived rates of a small protocol with those of its steady state.

use crate::testing::Fixture;
use crate::{Profile, rates};
use suki_ir::check::Vocabulary;

impl Fixture {
    fn totals<const N: usize>(&self, names: [&str; N]) -> [f64; N] {
        let rates = self.rates();
        names.map(|name| (rates.of(self.id(name)).total * 1e4).round() / 1e4)
    }

    fn guesses(&self) -> usize {
        self.rates().assumptions.iter().filter(|it| it.guesses_rate()).count()
    }
}

const WORKLOAD: &str = r#"clients.output("replies", replies);
    workload { drive("requests", |i, _| i); answer("requests", "replies", |a, b| true); retry_after(1s); }"#;

/// Returns a server with these statements between `requests` and `replies`.
fn server(statements: &str) -> Fixture {
    Fixture::of(&format!(
        r#"process p; external clients; let requests = clients.input::<u64>("requests").send(p); {statements} {WORKLOAD}"#
    ))
}

/// Returns five nodes with one handler, whose `match` has these arms before the ordinary ones.
fn nodes(arms: &str) -> Fixture {
    Fixture::of(&format!(
        r#"const N: u32 = 5; cluster nodes[5]; external clients;
        enum Msg {{ Ask, Vote, Refuse, Commit, Ping }}
        enum In {{ Request, Peer(MemberId<nodes>, Msg), Timer }}
        enum Out {{ To(MemberId<nodes>, Msg), Reply(ClientId) }}
        struct Node {{ me: u32, leader: u32, votes: u32, is_active: bool, peers: Vec<MemberId<nodes>> }}
        impl Node {{
            fn new(me: u32) -> Self {{ Self {{ me, peers: (0..N).filter(|i| *i != me).map(MemberId::new).collect(), ..zero() }} }}
            fn to_peers(&self, message: Msg, out: &mut Vec<Out>) {{
                for i in 0..N {{ if i == self.me {{ continue; }} out.push(Out::To(MemberId::new(i), message.clone())); }}
            }}
            fn commit(&mut self, out: &mut Vec<Out>) {{
                if self.votes > N / 2 {{ self.to_peers(Msg::Commit, out); out.push(Out::Reply(client())); }}
            }}
            fn handle(&mut self, event: In, out: &mut Vec<Out>) {{
                match event {{
                    {arms}
                    In::Request => self.to_peers(Msg::Ask, out),
                    In::Peer(from, Msg::Ask) => out.push(Out::To(from, if is_stale() {{ Msg::Refuse }} else {{ Msg::Vote }})),
                    In::Peer(_, Msg::Vote) => self.commit(out),
                    In::Timer => self.to_peers(Msg::Ping, out),
                    _ => {{}}
                }}
            }}
        }}
        let requests = clients.input::<(MemberId<nodes>, u64)>("requests").demux(nodes).map(|_| In::Request);
        let others = sent.map(|(from, message)| In::Peer(from, message)).union(nodes.interval(1s).map(|_| In::Timer));
        let results: Out = requests.union(others).arrival_order()
            .scan(|| Node::new(self_id().index()), |node, event, out| node.handle(event, out));
        let sent = results.filter_map(|it| match it {{ Out::To(to, message) => Some((to, message)), _ => None }}).demux(nodes);
        let asks = sent.filter(|(_, message)| matches!(message, Msg::Ask));
        let votes = sent.filter(|it| it.1 == Msg::Vote);
        let replies = results.filter_map(|it| {{ let Out::Reply(client) = it else {{ return None }}; Some((client, 0u64)) }});
        {WORKLOAD}"#
    ))
}

/// Checks that each request takes one round of asks, votes and commits.
#[track_caller]
fn check_one_round(arms: &str) {
    assert_eq!(nodes(arms).totals(["asks", "votes", "sent", "replies"]), [4.0, 4.0, 12.0, 1.0], "{arms}");
}

#[test]
fn a_quorum_in_a_handler_decides_once() {
    check_one_round("");
    let found = nodes("");
    assert_eq!(["asks", "votes"].map(|name| found.rate(name).hottest.round()), [1.0, 4.0]);
    assert_eq!(found.guesses(), 1);
}

/// The leader sends four asks and four commits, but no vote.
#[test]
fn a_demux_within_a_cluster_is_charged_to_the_members_that_send() {
    let found = nodes("");
    assert_eq!(found.rates().of(found.program.operator(found.id("sent")).inputs[0]).hottest.round(), 8.0);
}

#[test]
fn all_forms_of_a_loop_over_peers_agree() {
    for body in [
        "for peer in &self.peers { out.push(Out::To(*peer, Msg::Ask)); }",
        "out.extend(self.peers.iter().map(|peer| Out::To(*peer, Msg::Ask)))",
        "(1..=N - 1).for_each(|i| out.push(Out::To(MemberId::new(i), Msg::Ask)))",
        "let mut all = vec![]; self.to_peers(Msg::Ask, &mut all); out.append(&mut all)",
        "let mut send = |to| out.push(Out::To(to, Msg::Ask)); for i in 1..N { send(MemberId::new(i)) }",
    ] {
        check_one_round(&format!("In::Request => {{ {body} }}"));
    }
}

#[test]
fn retries_do_not_happen() {
    check_one_round("In::Peer(from, Msg::Refuse) => out.push(Out::To(from, Msg::Ask)),");
    check_one_round("In::Peer(_, Msg::Vote) => { self.commit(out); while more() { self.to_peers(Msg::Ask, out) } }");
    check_one_round("In::Request if is_repeated() => out.push(Out::Reply(client())),");
}

#[test]
fn a_quorum_is_not_reached_before_the_votes() {
    check_one_round("In::Request => { self.to_peers(Msg::Ask, out); self.commit(out) }");
}

#[test]
fn a_condition_selects_members_or_a_period() {
    for (condition, pings) in [
        ("self.is_active", 1.0),
        ("self.leader == self.me", 1.0),
        ("self.leader != self.me", 3.0),
        ("self.votes % 16 == 0", 0.25),
        ("other()", 4.0),
    ] {
        let found =
            nodes(&format!("In::Peer(from, Msg::Commit) if {condition} => out.push(Out::To(from, Msg::Ping)),"));
        assert_eq!(found.totals(["sent"]), [12.0 + pings], "{condition}");
    }
}

#[test]
fn requests_that_wait_for_a_timer_do_not_leave_the_program_idle() {
    let found = nodes("In::Request => {} In::Timer => self.to_peers(Msg::Ask, out),");
    assert!(found.totals(["sent", "replies"]).iter().all(|rate| *rate > 0.0) && found.guesses() > 0);
}

#[test]
fn shards_change_no_rate() {
    let raft = include_str!("../../../examples/raft.ir");
    let filters = r#"process p; external clients; enum E { A(u64), B(u64) }
        let requests = clients.input::<E>("requests").send(p);
        let messages = requests.filter_map(|(c, e)| match e { E::A(n) => Some((c, n)), _ => None });
        let actions = requests.filter_map(|(c, e)| match e { E::B(n) => Some((c, n)), _ => None });
        let replies = messages.filter(|it| it.1 < 5).union(messages.filter(|it| it.1 >= 5));
        clients.output("replies", replies.union(actions));"#;
    for (text, key) in [(raft, "|request| request.seq"), (filters, "|e| match e { E::A(n) | E::B(n) => *n }")] {
        let sharded = text.replace("let requests", &format!("#[shards(9, {key})] let requests"));
        let [source, sharded] = [text, &sharded].map(|it| Fixture::of(it).totals(["messages", "actions", "replies"]));
        assert_eq!(sharded, source);
    }
}

#[test]
fn multipaxos_needs_no_declarations() {
    let found = Fixture::of(include_str!("../../../examples/multipaxos.ir"));
    assert_eq!(found.totals(["proposer_out", "accepts", "accepted", "log", "replies"]), [1.0, 3.0, 3.0, 3.0, 1.0]);
    assert_eq!(found.totals(["prepares", "promises", "rejections", "redirects"]), [0.0; 4]);
    assert_eq!(found.guesses(), 2);
}

#[test]
fn opposite_filters_share_their_input() {
    let check = |other: &str, replies: &str, expected: [f64; 2]| {
        let lines =
            format!("let a = requests.filter(|(_, n)| *n < 5); let b = requests.{other}; let replies = {replies};");
        assert_eq!(server(&lines).totals(["a", "b"]), expected, "{other}");
    };
    for opposite in
        ["filter(|it| it.1 >= 5)", "filter(|(_, m)| !(5 > *m))", "filter_map(|it| (5 <= it.1).then_some(it))"]
    {
        check(opposite, "requests.map(|it| it)", [0.5, 0.5]);
        check(opposite, "a.map(|it| it)", [1.0, 0.0]);
    }
    check("filter(|it| it.1 >= 4)", "requests.map(|it| it)", [1.0, 1.0]);
}

#[test]
fn conditional_replies_add_up_to_one() {
    let found = server("let replies = requests.filter(|it| is_read(it)).union(requests.filter(|it| is_write(it)));");
    assert_eq!((found.totals(["replies"]), found.guesses()), ([1.0], 2));
    assert_eq!(server("let replies = requests.filter(|it| is_valid(it));").guesses(), 0);
}

#[test]
fn a_declared_rate_scales_all_variants() {
    let found = server(
        "enum E { A, B } let replies = requests.map(|it| it);
        #[rate(6.0)] let all = requests.flat_map(|_| [E::A, E::A, E::B]);
        let a = all.filter(|it| !matches!(it, E::B));",
    );
    assert_eq!((found.totals(["a"]), found.guesses()), ([4.0], 0));
}

#[test]
fn code_beyond_the_limits_yields_one_output_per_input() {
    let branches = String::from_iter((0..40).map(|i| format!("if test({i}) {{ out.push({i}); }}")));
    for body in [branches.as_str(), "endless(out)", "let f = |g| g(g); f(f)", "elsewhere(out)"] {
        let found = server(&format!(
            "fn endless(out: &mut Vec<u64>) {{ endless(out); endless(out); endless(out); endless(out) }}
            let replies = requests.map(|it| it);
            let pushed = requests.arrival_order().scan(|| 0, |_, _, out| {{ {body} }});"
        ));
        assert_eq!((found.totals(["pushed"]), found.guesses()), ([1.0], 1), "{body}");
    }
}

#[test]
fn the_measured_size_of_a_channel_prices_its_named_input() {
    let found =
        server("process q; let texts = requests.map(|(c, n)| (c, n.to_string())); let replies = texts.send(q);");
    let profile = Profile::parse("streams.replies.bytes = 65").unwrap();
    assert_eq!(
        rates(&found.program, &found.streams, &Vocabulary::of(&found.program), &profile).bytes
            [found.id("texts").index()],
        65.0
    );
}

#[test]
fn a_periodic_push_adds_to_the_ordinary_ones() {
    for (body, rate) in [
        ("out.push(0); if *n % 10 == 0 { out.push(1); }", 1.1),
        ("if n.is_multiple_of(10) { out.extend([1, 2]); } out.push(0);", 1.2),
        ("out.push(0); if *n % 100 == 0 { out.push(1); } if *n % 10 == 0 { out.push(2); }", 1.11),
        ("out.push(Some(0)); if *n % 10 == 0 { out.push(None); }", 1.1),
        ("if *n % 10 == 0 { out.push(1); } else { out.push(0); }", 1.0),
    ] {
        let found = server(&format!(
            "let replies = requests.map(|it| it);
            let pushed = requests.arrival_order().scan(|| 0u64, |n, _, out| {{ *n += 1; {body} }});"
        ));
        assert_eq!(found.totals(["pushed"]), [rate], "{body}");
    }
}

/// These are the sizes that a simulation counts. No slot has a `NoOp`, and no acceptor sends a `Promise`.
#[test]
fn variants_that_do_not_occur_have_no_part_in_a_size() {
    let found = Fixture::of(include_str!("../../../examples/multipaxos.ir"));
    let bytes =
        ["to_accept", "acceptor_out", "majorities", "log"].map(|name| found.rates().bytes[found.id(name).index()]);
    assert_eq!(bytes, [65.0, 69.0, 65.0, 53.0]);
}
