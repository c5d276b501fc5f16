//! The programs that expose the unsound variants of rules.

pub const STAGES: &str = r#"
    process a; process b; external clients;
    let x = clients.input::<(u64, u64)>("in").send(a);
    let y = x.map(|(client, (k, v))| (client, (v, k))).send(b).flat_map(|(client, n)| vec![(client, n), (client, n)]);
    let z = y.map(|(client, (k, v))| (client, (k + 1, v))).map(|(client, (k, v))| (client, (v, k))).unique();
    clients.output("out", z);
"#;
pub const TWO: &str = r#"
    process a; external clients;
    let x = clients.input::<(u64, u64)>("in").send(a);
    let y = x.map(|(client, (k, v))| (k, (client, v))).join(x.map(|(_, (k, v))| (k, v)));
    let z = y.map(|(k, ((client, v), w))| (client, (k, v + w))).union(x).inspect(|x| format!("{x:?}")).persist_to("log");
    clients.output("out", z.unique());
"#;
pub const ORDERED: &str = r#"
    process a; process b; external clients;
    let x = clients.input::<u64>("in").send(a).arrival_order();
    let sums = x.scan(|| 0u64, |sum, (client, n), out| { *sum += n; out.push((client, *sum)); });
    let all = sums.send(b).scan(|| 0u64, |sum, (client, n), out| { *sum += n; out.push((client, *sum)); });
    clients.output("out", all.cross_product(all).map(|((client, n), (_, m))| (client, n + m)));
    workload { observe("out", bag); }
"#;
pub const KEYED: &str = r#"
    process a; external clients;
    let x = clients.input::<(u64, u64)>("in").send(a).key_by(|(_, (k, _))| *k).arrival_order();
    let sums = x.scan(|| 0u64, |sum, (client, (k, v)), out| { *sum += v; out.push((client, (k, *sum))); });
    clients.output("out", sums.values());
"#;
pub const SUMS: &str = r#"
    process a; external clients; tick t at a;
    let x = clients.input::<(u64, u64)>("in").send(a).map(|(_, x)| x);
    let sums = x.key_by(|(k, _)| *k).fold(|| 0u64, #[commutative] |sum, (_, v)| *sum += v);
    let asked = clients.input::<u64>("asked").send(a).map(|(client, k)| (k, client)).batch(t);
    clients.output("out", asked.join(sums.snapshot(t).entries()).map(|(_, (client, n))| (client, n)).all_ticks());
"#;
pub const QUEUES: &str = r#"
    process a; external clients;
    let x = clients.input::<(u64, u64)>("in").send(a).key_by(|(_, (k, _))| *k).arrival_order();
    clients.output("out", x.values());
"#;
pub const ITEMS: &str = r#"
    process a; external clients;
    let items = a.source_iter(|| vec![(1u64, 2u64)]);
    let x = clients.input::<u64>("in").send(a).map(|(client, n)| (n, client));
    clients.output("out", x.join(items.map(|(k, v)| (k, v))).map(|(k, (client, v))| (client, k + v)));
"#;
pub const VOTES: &str = r#"
    process a; cluster m[3]; external clients;
    let x = clients.input::<u64>("in").send(a);
    let votes = x.map(|(_, n)| n).broadcast(m).map(|n| n / 2).send(a).quorum(|n| *n, 2);
    clients.output("out", x.map(|(client, n)| (n, client)).join(votes.map(|n| (n, ()))).map(|(n, (client, ()))| (client, n)));
"#;
pub const TICK: &str = r#"
    process a; external clients; tick t at a;
    let x = clients.input::<u64>("in").send(a);
    let now = x.batch(t);
    clients.output("out", now.cross_singleton(now.persist().count()).map(|((client, _), n)| (client, *n)).all_ticks());
"#;
pub const LOOP: &str = r#"
    process a; process b; external clients;
    let x = clients.input::<u64>("in").send(a);
    let all = x.union(again);
    #[rate(0.5)]
    let forth = all.filter(|(_, n)| *n > 9).send(b);
    let again = forth.map(|(client, n)| (client, n / 2)).send(a);
    clients.output("out", all);
"#;

pub const MEMBERS: &str = r#"
    process a; cluster m[3]; external clients;
    let x = clients.input::<u64>("in").send(a).broadcast(m).send(a);
    clients.output("out", x.flat_map(|(_, answer)| vec![answer, answer]));
"#;
pub const ANSWERS: &str = r#"
    process a; cluster m[3]; external clients;
    let x = clients.input::<u64>("in").send(a).broadcast(m).send(a);
    clients.output("out", x.map(|(_, answer)| answer).unique());
"#;
pub const SHOP: &str = r#"
    use std::collections::BTreeMap;
    process a; external clients;
    enum Event { Take(u64, u64), More(u64, u64) }
    let x = clients.input::<Event>("in").send(a).arrival_order();
    let left = x.scan(|| BTreeMap::<u64, u64>::new(), |items, (client, event), out| match event {
        Event::Take(item, order) => out.push((client, (order, items.remove(&item)))),
        Event::More(count, item) => { items.insert(item, count); }
    });
    let first = x.scan(|| BTreeMap::<u64, u64>::new(), |firsts, (client, event), out| match event {
        Event::Take(first, rest) => out.push((client, (rest, firsts.remove(&first)))),
        Event::More(first, rest) => { firsts.insert(first, rest); }
    });
    clients.output("out", left.union(first));
    workload { observe("out", bag); }
"#;
pub const COPIES: &str = r#"
    process a; external clients;
    let x = clients.input::<u64>("in").send(a);
    clients.output("out", x.map(|(client, n)| (client, n / 2)).union(x).unique());
"#;

/// A log of deposits, of which a restart tells the accounts.
pub const LOGGED: &str = r#"
    process bank;
    external clients;
    clients.output("done", clients.input::<(u64, u64)>("deposits").send(bank).persist_to("log"));
    let accounts = bank.recover::<(ClientId, (u64, u64))>("log").map(|(_, (account, _))| account).unique();
    clients.output("accounts", accounts.map(|account| (ClientId(0), account)));
"#;

/// Consecutive numbers, which the receiver takes as a bag.
pub const NUMBERS: &str = r#"
    process a; process b; external clients;
    let x = clients.input::<u64>("in").send(a).arrival_order();
    let numbered = x.scan(|| 0u64, |next, (client, _), out| { *next += 1; out.push((client, *next)); });
    clients.output("out", numbered.send(b));
    workload { observe("out", bag); }
"#;

/// The size of a set, which does not preserve joins.
pub const SIZES: &str = r#"
    process a; external clients;
    let all: SetUnion<u64> = clients.input::<u64>("in").send(a).map(|(_, n)| SetUnion::from_one(n)).merge();
    clients.output("out", all.map(#[monotone] |all| (ClientId::new(0), Max::new(all.len() as u64))));
    workload { observe("out", lattice); }
"#;
pub const FILTERED: &str = r#"
    process a; external clients;
    let x = clients.input::<(u64, u64)>("in").send(a).map(|(client, (k, v))| (client, (v, k)));
    clients.output("out", x.filter(|(_, (k, _))| *k > 0));
"#;
pub const THREE: &str = r#"
    process a; external clients;
    let x = clients.input::<u64>("in").send(a);
    clients.output("out", x.join(x).join(clients.input::<u64>("other").send(a)));
"#;

/// Two results of one element are counted in its tick; one copy of an element of a tick is enough.
pub const COUNTS: &str = r#"
    process a; external clients; tick t at a;
    let x = clients.input::<u64>("in").send(a);
    let twice = x.batch(t).flat_map(|(client, n)| vec![(client, n), (client, n)]);
    let counted = twice.cross_singleton(twice.count()).map(|((client, _), n)| (client, *n));
    clients.output("out", counted.unique().all_ticks());
"#;

/// Each tick outputs its count of large numbers, even if that is 0.
pub const SAYS: &str = r#"
    process a; external clients; tick t at a;
    let x = clients.input::<u64>("in").send(a);
    let large = x.batch(t).filter(|(_, n)| *n > 5);
    clients.output("out", large.count().map(|n| (ClientId::new(0), n)).all_ticks());
"#;

/// Elements that meet in a tick, or are retained for a later one, have the same key.
pub const PAIRS: &str = r#"
    process a; external clients; tick t at a;
    let x = clients.input::<(u64, u64)>("in").send(a);
    let puts = x.batch(t).map(|(client, (k, v))| (k, (client, v)));
    let pairs = puts.join(puts.persist()).map(|(k, ((client, v), (_, w)))| (client, (k, v + w)));
    clients.output("out", pairs.all_ticks());
"#;
