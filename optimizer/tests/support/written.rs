//! Random programs as people write them: records, functions and methods in closures and keys, ticks, cycles, lattices,
//! statements that are there twice. A program is a list of steps; any numbers give one, so that steps can be left out.

use super::random::Random;

/// What a program begins with. Streams carry `(ClientId, Add)`.
const ITEMS: &str = "
    struct Add { seq: u64, counter: u64, by: u64 }
    enum Event { Add(ClientId, Add), Beat }
    const SHARDS: u64 = 16;
    impl Add {
        fn key(&self) -> u64 { self.counter }
        fn shard(&self) -> u64 { self.key() % SHARDS }
        fn with(&self, by: u64) -> Add { Add { seq: self.seq, counter: self.counter, by } }
    }
    fn counter_of(add: &Add) -> u64 { add.counter }
    fn keyed(x: &(ClientId, Add)) -> u64 { x.1.counter }
    fn is_odd(add: &Add) -> bool { add.by % 2 == 1 }
    fn swapped(x: (ClientId, Add)) -> (ClientId, Add) { (x.0, Add { seq: x.1.seq, counter: x.1.by, by: x.1.counter }) }
    fn made(counter: u64, by: u64) -> (ClientId, Add) { (ClientId::new(0), Add { seq: 0, counter, by }) }
";
const LOCATIONS: &str = "process a; process b; cluster m[3]; external clients;\n";

/// Ways to compute a key of an element.
const KEYS: &[&str] = &[
    "|(_, add)| add.counter",
    "|(_, add)| counter_of(add)",
    "|x| x.1.key()",
    "|x| keyed(x)",
    "|(_, add)| add.counter % SHARDS",
    "|(_, add)| add.shard()",
    "|(_, add)| (add.counter, add.by)",
    "|(client, _)| *client",
    "|(client, add)| (*client, add.key())",
    "|(_, add)| match add.by { 0 => add.counter, _ => add.seq }",
    "|(_, add)| if add.by > 3 { add.counter } else { 0 }",
    "|(_, add)| { let key = add.key(); assert!(key < 9); key }",
    "|(_, add)| { let mut key = add.counter; key += 1; key }",
    "|(_, add)| add.counter.max(7)",
    "|(_, add)| format!(\"{}\", add.counter)",
];

/// Statements. `X`, `Y` are earlier streams at one place, `N` is the new one, `T` a tick there, `L` that place, `O` another,
/// `K` a key; `_#` ends in the number of the step.
pub const ROWS: &[&str] = &[
    "let N = X.map(|(client, add)| (client, Add { seq: add.seq, counter: add.by, by: add.by + 1 }));",
    "let N = X.map(|(client, add)| (client, add.with(7)));",
    "let N = X.map(|x| swapped(x));",
    "let N = X.map(|(client, add)| { let mut by = 0; for n in 0..add.by { by += n; } (client, add.with(by)) });",
    "let N = X.map(|(client, add)| Event::Add(client, add)).union(L.interval(1s).map(|_| Event::Beat))
        .filter_map(|event| match event { Event::Add(client, add) => Some((client, add)), Event::Beat => None });",
    "let N = X.filter(|(_, add)| add.by > 3);",
    "let N = X.filter(|x| is_odd(&x.1));",
    "let N = X.filter_map(|(client, add)| (add.by > 1).then_some((client, add)));",
    "let N = X.filter_map(|(client, add)| { if add.by == 0 { return None; } Some((client, add)) });",
    "let N = X.flat_map(|(client, add)| vec![(client, add.with(0)), (client, add)]);",
    "let N = X.union(Y);",
    "let N = X.unique();",
    "let N = X.unordered();",
    "let N = X.send(O);",
    "let N = X.send(O);",
    "#[lossy] let N = X.send(O);",
    "#[lossy] let told_# = X.send(O); let N = told_#.unique();",
    "let N = X.key_by(K).arrival_order().scan(|| 0u64, |sum, (client, add), out| {
        *sum += add.by; out.push((client, add.with(*sum))); }).values();",
    "let N = X.key_by(K).arrival_order().scan(|| 0u64, |sum, (client, add), out| {
        *sum += add.by; out.push((client, add.with(*sum))); }).values();",
    "let N = X.arrival_order().scan(|| 0u64, |sum, (client, add), out| {
        *sum += add.by; out.push((client, add.with(*sum))); });",
    "let N = X.map(|(client, add)| (add.key(), (client, add))).join(Y.map(|(_, add)| (counter_of(&add), add.by)))
        .map(|(_, ((client, add), by))| (client, add.with(by)));",
    "let N = X.map(|(client, add)| (add.shard(), (client, add))).join(Y.map(|(_, add)| (add.shard(), add.by)))
        .map(|(_, ((client, add), by))| (client, add.with(by)));",
    "let N = X.cross_product(Y).map(|((client, add), (_, other))| (client, add.with(other.by)));",
    "let agreed_# = X.map(|(_, add)| add.seq).broadcast(m).send(L).quorum(|seq| *seq, 2);
     let N = X.map(|(client, add)| (add.seq, (client, add))).join(agreed_#.map(|seq| (seq, ()))).map(|(_, (x, ()))| x);",
    "let N = X.map(|(client, add)| (MemberId::new((add.counter % 3) as u32), (client, add))).demux(m)
        .key_by(|(_, add)| add.key()).arrival_order().scan(|| 0u64, |sum, (client, add), out| {
        *sum += 1; out.push((client, add.with(*sum))); }).values().send(L).map(|(_, x)| x);",
    "let N = X.arrival_order().deal(m).demux(m).send(O).map(|(_, x)| x);",
    // One stream is sent twice, with a type that only one of its readers states.
    "let open_# = X.map(|(client, add)| (client, add.by.to_string().parse().unwrap_or(0)));
     let first_#: (ClientId, u64) = open_#.send(O); let N = first_#.union(open_#.send(O)).map(|(_, by)| made(0, by));",
    "let N = X.send(O).filter(|x| is_odd(&x.1)).union(X.send(O));",
    // A handler reads both a watermark and the results behind it.
    "let marks_# = Y.map(|(_, add)| add.seq).send(L);
     let agreed_# = X.map(|(_, add)| add.seq).broadcast(m).send(L).quorum(|seq| *seq, 2).until(marks_#, |seq| *seq);
     let N = agreed_#.union(marks_#).arrival_order().scan(|| 0u64, |sum, seq, out| { *sum += seq; out.push(made(seq, *sum)); });",
    // Requests wait under new IDs until a timer releases them.
    "let N = X.map(|(client, add)| Event::Add(client, add)).union(L.interval(1s).map(|_| Event::Beat)).arrival_order()
        .scan(|| (UniqueIds::new(), std::collections::BTreeMap::<u64, (ClientId, Add)>::new()), |state, event, out| match event {
            Event::Add(client, add) => { let id = state.0.next(); state.1.insert(id, (client, add)); }
            Event::Beat => { out.extend(state.1.values().cloned()); state.1.clear(); } }).unordered();",
    // Keyed streams that are sent.
    "let N = X.key_by(K).arrival_order().scan(|| 0u64, |sum, (client, add), out| {
        *sum += add.by; out.push((client, add.with(*sum))); }).send(O).scan(|| 0u64, |sum, (client, add), out| {
        *sum += add.by; out.push((client, add.with(*sum))); }).values();",
    "let N = X.key_by(|(_, add)| MemberId::<m>::new((add.counter % 3) as u32)).arrival_order().demux(m)
        .scan(|| 0u64, |sum, (client, add), out| { *sum += 1; out.push((client, add.with(*sum))); })
        .send(L).map(|(_, x)| x);",
    "let N = X.key_by(K).arrival_order().inspect(|x| format!(\"{x:?}\")).broadcast(m).values().send(L).map(|(_, x)| x);",
    "let kept_# = X.key_by(K).arrival_order().persist_to(\"log_#\"); let N = kept_#.send(O).entries().map(|(_, x)| x);",
    "let N = X.union(back_#).send(L);
     #[rate(0.5)] let back_# = N.filter(|(_, add)| add.by > 3).map(|(client, add)| (client, add.with(add.by - 1))).send(L);",
    "let N = X.union(L.interval(1s).map(|_| made(1, 2)));",
    "let N = X.union(L.source_iter(|| vec![made(1, 2), made(3, 4)]));",
    "let N = X.union(L.random(1s).map(|n| made(n, 1)));",
    "let N = X.persist_to(\"log_#\").inspect(|x| format!(\"{x:?}\"));",
    "let kept_# = X.persist_to(\"log_#\"); let N = kept_#.union(L.recover::<(ClientId, Add)>(\"log_#\")).unique();",
    "let N = X.key_by(K).entries().map(|(_, x)| x);",
    "let N = X.union(Y.key_by(|(_, add)| add.counter).keys().map(|counter| made(counter, 0)));",
    // Ticks.
    "let in_# = X.batch(T); let sum_# = in_#.count().cross_singleton(sum_#.defer_tick(|| 0)).map(|(n, old)| n + old);
     let N = in_#.cross_singleton(sum_#.defer_tick(|| 0)).map(|((client, add), old)| (client, add.with(add.by + old))).all_ticks();",
    "let in_# = X.batch(T); let late_# = in_#.defer_tick(); let N = in_#.union(in_#.defer_tick()).union(late_#).all_ticks();",
    "let N = X.batch(T).key_by(K).fold(|| 0u64, #[commutative] |sum, (_, add)| *sum += add.by).values().all_ticks()
        .map(|by| made(0, by));",
    "let N = X.batch(T).map(|(_, add)| (add.key(), add.by)).persist().unique().all_ticks().map(|(counter, by)| made(counter, by));",
    "let count_# = Y.count(); let N = X.batch(T).cross_singleton(count_#.snapshot(T))
        .map(|((client, add), n)| (client, add.with(add.by + n))).all_ticks();",
    "let in_# = X.batch(T).all_ticks_atomic(); let count_# = in_#.count(); let one_# = count_#.snapshot(T);
     let two_# = count_#.snapshot(T); let N = in_#.end_atomic().union(one_#.cross_singleton(two_#).map(|(a, b)| made(a as u64, *b as u64)).all_ticks());",
    "let N = X.batch(T).persist().delta().all_ticks();",
    "let in_# = X.batch(T); let N = in_#.map(|(client, add)| (add.counter, (client, add)))
        .anti_join(in_#.filter(|x| is_odd(&x.1)).map(|(_, add)| add.counter)).map(|(_, x)| x).all_ticks();",
    "let N = X.batch(T).sort().enumerate().map(|(n, (client, add))| (client, add.with(add.by + n as u64))).all_ticks();",
    "let N = X.batch(T).sort().first().all_ticks();",
    "let N = X.batch(T).sort().last().all_ticks();",
    "let N = X.batch(T).max().all_ticks();",
    "let in_# = X.batch(T); let N = in_#.filter(|(_, add)| add.by > 0).min().unwrap_or(in_#.count().map(|n| made(0, n as u64)))
        .all_ticks();",
    "let N = X.batch(T).sort().reduce(|most, x| if x.1.by > most.1.by { *most = x }).all_ticks();",
    "let N = X.batch(T).filter_if_some(T.first_tick()).all_ticks();",
    "let in_# = X.batch(T); let N = in_#.filter_if_none(in_#.filter(|(_, add)| add.by > 3).max()).all_ticks();",
    "let N = X.batch(T).unique().all_ticks().batch(T).max().all_ticks();",
    // Lattices.
    "let top_# = Y.map(|(_, add)| Max::new(add.by)).merge(); let N = X.batch(T).cross_singleton(top_#.snapshot(T))
        .map(|((client, add), top)| (client, add.with(*top.get()))).all_ticks();",
    "let said_# = X.map(|(_, add)| SetUnion::from_one(add.by)).broadcast(m).merge();
     let seen_#: SetUnion<u64> = said_#.union(told_#.map(#[monotone] |(_, seen)| seen)).merge();
     let told_# = seen_#.broadcast(m);
     clients.output(\"seen_#\", seen_#.map(#[monotone] |seen| (ClientId::new(0), seen)));
     let N = X.unordered();",
    "let top_# = X.map(|(_, add)| Max::new(add.by)).merge().send(O).map(#[monotone] |top| (ClientId::new(0), top));
     clients.output(\"top_#\", top_#); let N = X.unordered();",
];

/// One step: its row, its streams, its key, whether it shares a tick, and whether it repeats an earlier one.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    pub row: usize,
    x: usize,
    y: usize,
    key: usize,
    shares: bool,
    again: usize,
}

impl Step {
    /// Any step.
    pub fn any(random: &mut Random) -> Step {
        Step {
            row: random.below(ROWS.len()),
            x: random.below(3),
            y: random.below(3),
            key: random.below(KEYS.len()),
            shares: random.below(2) == 0,
            again: random.below(12),
        }
    }
}

/// The program that has one row only.
pub fn single(row: usize) -> String {
    text(&[Step { row, x: 0, y: 0, key: 0, shares: false, again: 1 }], true, false)
}

struct Made {
    name: String,
    at: &'static str,
    /// The statement, where it is a single one that can be written again.
    chain: Option<String>,
    is_read: bool,
}

/// The text of a program.
pub fn text(steps: &[Step], is_routed: bool, is_retried: bool) -> String {
    let facts = [(!is_routed, "#[fixed_address] "), (is_retried, "#[at_least_once] ")];
    let facts: String = facts.iter().filter(|(is, _)| *is).map(|(_, fact)| *fact).collect();
    let mut lets = format!("{facts}let s0 = clients.input::<Add>(\"in\").send(a);\n");
    let mut made = vec![Made { name: "s0".into(), at: "a", chain: None, is_read: false }];
    let mut ticks: Vec<&'static str> = Vec::new();
    for (number, step) in steps.iter().enumerate().map(|(index, step)| (index + 1, step)) {
        let x = &made[made.len() - 1 - step.x % made.len()];
        let beside: Vec<&Made> = made.iter().filter(|other| other.at == x.at).collect();
        let y = beside[step.y % beside.len()];
        let other = if x.at == "a" { "b" } else { "a" };
        let name = format!("s{number}");
        if let Some((at, chain)) = x.chain.clone().filter(|_| step.again == 0).map(|chain| (x.at, chain)) {
            lets.push_str(&chain.replace("let N =", &format!("let {name} =")));
            made.push(Made { name, at, chain: None, is_read: false });
            continue;
        }
        let row = ROWS[step.row];
        let (x_name, y_name, at) = (x.name.clone(), y.name.clone(), x.at);
        let mut tick = String::new();
        if words(row).any(|word| word == "T") {
            let known = ticks.iter().position(|place| *place == at && step.shares);
            let index = known.unwrap_or_else(|| {
                ticks.push(at);
                ticks.len() - 1
            });
            tick = format!("t{index}");
        }
        let mut chain = String::new();
        for word in words(row) {
            chain.push_str(match word {
                "X" => &x_name,
                "Y" => &y_name,
                "T" => &tick,
                "L" => at,
                "O" => other,
                "K" => KEYS[step.key],
                word => word,
            });
        }
        let chain = chain.replace("_#", &format!("_{number}")) + "\n";
        for made in &mut made {
            made.is_read |= words(&chain).any(|word| word == made.name);
        }
        let own: String = words(&chain).map(|word| if word == "N" { &name } else { word }).collect();
        lets.push_str(&own);
        let is_single = row.matches("let ").count() == 1 && !row.contains("log_");
        let moves = ["send(O)"].iter().any(|hop| row.contains(hop)) && !row.contains("top_#");
        made.push(Made { name, at: if moves { other } else { at }, chain: is_single.then_some(chain), is_read: false });
    }
    let ticks = ticks.iter().enumerate().map(|(number, at)| format!("tick t{number} at {at};\n"));
    let outputs = made.iter().filter(|made| !made.is_read);
    let outputs = outputs.map(|made| format!("clients.output(\"{}\", {});\n", made.name, made.name));
    let lattices = lets.split("clients.output(\"").skip(1).filter_map(|rest| rest.split('"').next());
    let observed: String = lattices.map(|port| format!("observe(\"{port}\", lattice);")).collect();
    let workload = format!("workload {{ {observed} }}\n");
    [ITEMS, LOCATIONS, &ticks.collect::<String>(), &lets, &outputs.collect::<String>(), &workload].concat()
}

/// Splits a text into words and what is between them.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    text.split_inclusive(move |letter| !is_word(letter)).flat_map(move |piece| {
        let word = piece.trim_end_matches(|letter| !is_word(letter));
        [word, &piece[word.len()..]]
    })
}
