// Checks the claims of the analysis by running compiled closures. Each batch of `summaries.rs` includes this file.

/// The number of partitions.
const PARTS: usize = 3;
/// The number of histories of each case, and their length. They are short, so that some partitions are often empty.
const HISTORIES: u64 = 12;
const EVENTS: usize = 16;

type Step<S, T, U> = fn(&mut S, T, &mut Vec<U>);
type Scan<S, T, U> = (fn() -> S, Step<S, T, U>);
/// A result, or a mark with a version and a kind of event.
type Marked = Result<Out, (u64, usize)>;
/// The version and the kind of an event, with its results at one partition.
type Partial = (u64, usize, Vec<Out>);

/// A division of the state, as the summary of a step allows it.
struct Division {
    is_frequent: fn(&Event) -> bool,
    /// The routing key of frequent events. Without one, any partition may receive them.
    key: Option<fn(&Event) -> u64>,
    tables: &'static [&'static str],
    /// The field, the monoid and the number of bits of each accumulator.
    accumulators: &'static [(&'static str, &'static str, u32)],
    results: Results,
}

/// The way in which a plan emits the results of rare events.
enum Results {
    /// Every partition emits them if the event passes this filter. Otherwise only the first one does.
    Filtered(fn(&Event) -> bool),
    /// The closures of the barrier's own operators merge them.
    Gathered {
        kind: fn(Event) -> Option<Marked>,
        pack: Scan<Partial, Marked, Result<Out, Partial>>,
        merge: Scan<BTreeMap<u64, (u32, Vec<Out>)>, Partial, Out>,
    },
}

impl Results {
    /// Combines the results that the partitions have for one rare event.
    fn combine(&self, event: Event, parts: Vec<Vec<Out>>) -> Vec<Out> {
        match self {
            Results::Filtered(all_emit) => parts[..if all_emit(&event) { PARTS } else { 1 }].concat(),
            Results::Gathered { kind, pack, merge } => {
                let (mut pending, mut results) = (merge.0(), Vec::new());
                for part in parts {
                    let (mut state, mut packed) = (pack.0(), Vec::new());
                    let begin = [Err((1, 0))].into_iter().chain(kind(event));
                    for marked in begin.chain(part.into_iter().map(Ok)).chain([Err((0, 0))]) {
                        pack.1(&mut state, marked, &mut packed);
                    }
                    for message in packed {
                        match message {
                            Ok(result) => results.push(result),
                            Err(partial) => merge.1(&mut pending, partial, &mut results),
                        }
                    }
                }
                results
            }
        }
    }
}

/// Lists the fields of a state, each with its entries. A number has one entry.
fn fields(state: &State) -> [(&'static str, Vec<(u64, u64)>); 14] {
    let State { limit, is_open, tiers, total, small, capped, low, seen, valid, stats, own, marks, due } = state;
    let number = |number: u64| vec![(number, 0)];
    [
        ("limit", number(*limit)),
        ("is_open", number(*is_open as u64)),
        ("tiers", tiers.iter().map(|tier| (*tier, 0)).collect()),
        ("total", number(*total)),
        ("small", number(*small as u64)),
        ("capped", number(*capped)),
        ("low", number(*low)),
        ("seen", number(*seen as u64)),
        ("valid", number(*valid as u64)),
        ("stats.hits", number(stats.hits)),
        ("stats.top", number(stats.top)),
        ("own", own.iter().map(|(key, value)| (*key, *value)).collect()),
        ("marks", marks.iter().map(|key| (*key, 0)).collect()),
        ("due", due.iter().copied().collect()),
    ]
}

fn merged(monoid: &str, bits: u32, one: u64, other: u64) -> u64 {
    let greatest = u64::MAX >> (64 - bits);
    match monoid {
        "sum" => one.wrapping_add(other) & greatest,
        "saturating sum" => one.saturating_add(other).min(greatest),
        "max" => one.max(other),
        "min" => one.min(other),
        "or" => one | other,
        "and" => one & other,
        _ => panic!("no accumulator has the monoid {monoid}"),
    }
}

impl Division {
    /// Checks that the union of each table, the merge of each accumulator, and every copy of the rest equal the undivided state.
    fn compare_states(&self, whole: &State, parts: &[State; PARTS]) -> Verdict {
        let parts = parts.each_ref().map(fields);
        for (at, (name, expected)) in fields(whole).into_iter().enumerate() {
            let found = parts.each_ref().map(|part| &part[at].1[..]);
            let agrees = if self.tables.contains(&name) {
                let mut union = found.concat();
                union.sort();
                union == expected
            } else if let Some((_, monoid, bits)) = self.accumulators.iter().find(|it| it.0 == name) {
                found[1..].iter().fold(found[0][0].0, |all, part| merged(monoid, *bits, all, part[0].0)) == expected[0].0
            } else {
                found.iter().all(|copy| *copy == expected)
            };
            if !agrees {
                return Err(format!("state: `{name}` is {found:?} instead of {expected:?}"));
            }
        }
        Ok(())
    }

    /// Runs one history on one state and on the divided state. It ends early if the undivided step panics.
    fn compare(&self, step: Step<State, Event, Out>, events: &[Event], random: &mut Random) -> Verdict {
        let (mut whole, mut parts) = (State::new(), [(); PARTS].map(|()| State::new()));
        let salt = random.below(u64::MAX);
        for (at, event) in events.iter().enumerate() {
            let after = |difference: String| format!("{difference} after {:?}", &events[..=at]);
            let Some(mut expected) = results(step, &mut whole, *event) else { return Ok(()) };
            let is_frequent = (self.is_frequent)(event);
            let found = if is_frequent {
                let key = self.key.map_or(at as u64, |key| key(event));
                results(step, &mut parts[Random::new(salt ^ key).below(PARTS as u64) as usize], *event)
            } else {
                let all: Option<Vec<_>> = parts.iter_mut().map(|part| results(step, part, *event)).collect();
                all.map(|all| self.results.combine(*event, all))
            };
            let mut found = found.ok_or_else(|| after("panic: only a partition panics".into()))?;
            found.sort();
            expected.sort();
            if found != expected {
                return Err(after(format!("output: {found:?} instead of {expected:?}")));
            }
            if !is_frequent || at + 1 == events.len() {
                self.compare_states(&whole, &parts).map_err(after)?;
            }
        }
        Ok(())
    }
}

/// Returns the results of a step, or `None` if it panics.
fn results(step: Step<State, Event, Out>, state: &mut State, event: Event) -> Option<Vec<Out>> {
    let mut out = Vec::new();
    caught(|| step(state, event, &mut out)).map(|()| out)
}

/// Returns events with few keys. Some histories have numbers that are large enough to make sums wrap around.
fn history(random: &mut Random) -> Vec<Event> {
    let large = *random.pick(&[0, 0, 1 << 31, 1 << 63]);
    let variants = [Event::Put, Event::Put, Event::Put, Event::Get, Event::Get, Event::Set, Event::Report, Event::Report];
    (0..EVENTS).map(|_| random.pick(&variants)(random.below(5), random.below(4) | random.pick(&[0, large]))).collect()
}

/// Checks that a step has the same results and states under each of the `divisions` as on one state.
fn compare_divisions(seed: u64, step: Step<State, Event, Out>, divisions: &[Division]) -> Verdict {
    let random = &mut Random::new(seed);
    (0..HISTORIES).try_for_each(|_| {
        let events = history(random);
        divisions.iter().try_for_each(|division| division.compare(step, &events, random))
    })
}

/// Checks that a step has at most `count_max` results for each event, and only results that are `allowed`.
fn check_results(seed: u64, step: Step<State, Event, Out>, count_max: usize, allowed: fn(&Out) -> bool) -> Verdict {
    let random = &mut Random::new(seed);
    for _ in 0..HISTORIES {
        let mut state = State::new();
        for event in history(random) {
            let Some(found) = results(step, &mut state, event) else { break };
            if found.len() > count_max || !found.iter().all(allowed) {
                return Err(format!("output: {found:?} for {event:?}"));
            }
        }
    }
    Ok(())
}

enum Filter {
    Plain(fn(&Probe) -> bool),
    Mapping(fn(Probe) -> Option<u64>),
}

/// Checks that no element of a small domain passes both filters.
fn check_exclusion(filters: [Filter; 2]) -> Verdict {
    let events = [Event::Put(0, 0), Event::Put(1, 0), Event::Get(0, 0), Event::Get(2, 0), Event::Set(0, 0)];
    for (a, b) in (0..9).map(|both| (both / 3, both % 3)) {
        for real in [0.0, 1.0, 2.0, f64::NAN] {
            for maybe in [None, Some(0), Some(1), Some(2)] {
                for probe in events.map(|event| Probe { a, b, real, maybe, event }) {
                    let keeps = |filter: &Filter| match filter {
                        Filter::Plain(keeps) => keeps(&probe),
                        Filter::Mapping(maps) => maps(probe).is_some(),
                    };
                    if filters.iter().all(keeps) {
                        return Err(format!("output: both filters keep {probe:?}"));
                    }
                }
            }
        }
    }
    Ok(())
}
