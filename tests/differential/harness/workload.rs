// The requests of all cases. Each batch of cases includes this file.

/// Returns requests whose keys collide often, and whose numbers differ in low bits, in high bits, or in both.
fn requests(seed: u64, count: u64) -> Vec<(ClientId, Req)> {
    let random = &mut Random::new(seed);
    let number = |random: &mut Random| random.below(6) | random.pick(&[0, 0, 0, 1 << 8, 1 << 16, 1 << 33]);
    let name = |random: &mut Random| random.pick(&["ann", "Ann", "ANN", " ann", "eve", "Eve", "eve ", "", "x"]).to_string();
    let request = |seq| {
        let request = Req {
            seq,
            user: number(random),
            team: number(random),
            r#type: number(random),
            level: *random.pick(&[0, 1, 2, 3, 130, 255]),
            width: random.below(4),
            pair: (number(random), random.below(3)),
            boxed: Box::new(number(random)),
            maybe: (random.below(3) > 0).then(|| number(random)),
            name: name(random),
            digits: random.pick(&["0", "7", "200", "300", "70000", "5000000000", "-1", "no"]).to_string(),
            tags: (0..random.below(4)).map(|_| random.below(3)).collect(),
            op: if random.below(2) == 0 { Op::Get(number(random)) } else { Op::Put { at: number(random), value: seq } },
            id: Id { serial: random.below(5), version: random.below(3) },
            nick: Nick(name(random)),
            label: Label { shown: random.below(5), hidden: random.below(3) },
            slot: Slot { row: random.below(8), column: random.below(3) },
        };
        (ClientId(random.below(CLIENTS.into())), request)
    };
    (0..count).map(request).collect()
}

// The locations that `MemberId` can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum nodes {}
type back = nodes;
