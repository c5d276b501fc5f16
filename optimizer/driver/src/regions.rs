//! Region selection for locations that specify none: lowest latency first, then lowest price.

use crate::Options;
use serde::Serialize;
use suki_cost_model::{Estimate, estimate, rates};
use suki_ir::check::Vocabulary;
use suki_ir::{LocationKind, Program, infer};
use suki_optimizer::{Goal, Objective};

/// The maximum number of rounds that try each location in each region. Most programs need one, and another to confirm the result.
const ROUNDS_MAX: usize = 4;
/// The number of pairs of a location and a region beyond which all unassigned locations share a region. Each pair needs an estimate.
const PAIRS_MAX: usize = 500;
/// The relative difference below which two scores count as equal.
const SAME: f64 = 1e-9;

/// The region that the optimizer chose for a location that specifies none.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ChosenRegion {
    /// The name of the location.
    pub location: String,
    /// The chosen region.
    #[serde(flatten)]
    pub choice: RegionChoice,
    /// The best other region, if there is one.
    pub instead: Option<RegionChoice>,
}

/// A candidate region for a location, with the predictions for the program before optimization.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct RegionChoice {
    /// The name of the region.
    pub region: String,
    /// The median request latency at low load.
    pub latency_ns_p50: f64,
    /// The price of all machines in US dollars per hour, or `None` if the target defines no prices.
    pub price_per_hour: Option<f64>,
    /// The price of the traffic between regions in US dollars per hour, at the required throughput. It is 0 if none is required.
    pub traffic_price_per_hour: f64,
}

/// The criteria of an assignment, compared lexicographically. Less is better.
type Score = [f64; 4];
/// The latency, the price of machines and the price of traffic.
type Figures = (f64, Option<f64>, f64);

/// Assigns a region to each location of `program` that has none, if the target has regions.
pub fn choose(program: &mut Program, options: &Options) -> Vec<ChosenRegion> {
    let Some(regions) = &options.target.regions else { return Vec::new() };
    let is_open = |at: &usize| {
        let location = &program.locations[*at];
        let has_machines = matches!(location.kind, LocationKind::Process | LocationKind::Cluster { .. });
        has_machines && location.wishes.region.is_none()
    };
    let open: Vec<usize> = (0..program.locations.len()).filter(is_open).collect();
    if open.is_empty() || regions.names.is_empty() {
        return Vec::new();
    }
    let streams = infer(program).0;
    let names = &regions.names;
    let vocabulary = Vocabulary::of(program);
    let rates = rates(program, &streams, &vocabulary, &options.profile);
    let units_per_hour = options.goal.throughput_per_s_min.unwrap_or(0.0) * 3_600.0;
    // Evaluates the program with each unassigned location in the region whose index `places` gives.
    let mut figures = |places: &[usize]| -> (Score, Figures) {
        for (at, region) in open.iter().zip(places) {
            program.locations[*at].wishes.region = Some(names[*region].clone());
        }
        let found = estimate(program, &streams, &vocabulary, &options.profile, &options.target, options.goal.flush);
        let traffic = regions.traffic_price(program, &streams, &rates) * units_per_hour;
        (score(&found, traffic, &options.goal), (found.latency_ns_p50, found.price_per_hour, traffic))
    };
    // Start with all locations in one region, because locations that communicate seldom gain from moving alone.
    let together: Vec<_> = (0..names.len()).map(|region| figures(&vec![region; open.len()])).collect();
    let first =
        (1..names.len()).fold(0, |best, at| if is_better(&together[at].0, &together[best].0) { at } else { best });
    let mut places = vec![first; open.len()];
    let mut best = together[first];
    let rounds = if open.len() * names.len() > PAIRS_MAX { 0 } else { ROUNDS_MAX };
    for _ in 0..rounds {
        let before = places.clone();
        for at in 0..open.len() {
            for region in 0..names.len() {
                let kept = std::mem::replace(&mut places[at], region);
                let found = figures(&places);
                if is_better(&found.0, &best.0) { best = found } else { places[at] = kept }
            }
        }
        if places == before {
            break;
        }
    }
    let choice = |region: usize, (latency_ns_p50, price_per_hour, traffic_price_per_hour): Figures| RegionChoice {
        region: names[region].clone(),
        latency_ns_p50,
        price_per_hour,
        traffic_price_per_hour,
    };
    let mut instead = |at: usize| {
        let others = (0..names.len()).filter(|region| *region != places[at]).flat_map(|region| {
            let mut alone = places.clone();
            alone[at] = region;
            [(region, figures(&alone)), (region, together[region])]
        });
        let best = others.reduce(|best, other| if is_better(&other.1.0, &best.1.0) { other } else { best });
        best.map(|(region, (_, figures))| choice(region, figures))
    };
    let instead: Vec<_> = (0..open.len()).map(&mut instead).collect();
    figures(&places);
    let chosen = open.iter().zip(&places).zip(instead).map(|((at, region), instead)| ChosenRegion {
        location: program.locations[*at].name.clone(),
        choice: choice(*region, best.1),
        instead,
    });
    chosen.collect()
}

fn score(found: &Estimate, traffic_price: f64, goal: &Goal) -> Score {
    let price = found.price_per_hour.unwrap_or(0.0);
    let is_slow = goal.latency_ns_max.is_some_and(|most| found.latency_ns_p50 > most);
    let is_dear = goal.price_per_hour_max.is_some_and(|most| price > most);
    let broken = f64::from(u8::from(is_slow) + u8::from(is_dear));
    // The sum over all outputs breaks ties, so that the faster outputs count too.
    let all_ns: f64 = found.latencies.iter().map(|output| output.latency_ns_p50).sum();
    match goal.objective {
        Objective::Price => [broken, price + traffic_price, found.latency_ns_p50, all_ns],
        _ => [broken, found.latency_ns_p50, all_ns, price + traffic_price],
    }
}

fn is_better(one: &Score, other: &Score) -> bool {
    let differs = |(one, other): &(&f64, &f64)| (*one - *other).abs() > SAME * (one.abs() + other.abs());
    one.iter().zip(other).find(differs).is_some_and(|(one, other)| one < other)
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_cost_model::Target;

    const PROGRAMS: [&str; 3] = [
        include_str!("../../../examples/voting.ir"),
        include_str!("../../../examples/two_pc.ir"),
        include_str!("../../../examples/paxos.ir"),
    ];

    fn options() -> Options {
        Options { target: Target::shipped("aws-three-regions").expect("it is built in"), ..Options::default() }
    }

    /// Parses a program, and assigns the regions in `named` to their locations.
    fn program(text: &str, named: &[(&str, &str)]) -> Program {
        let mut program = suki_ir::parse(text).0;
        for (location, region) in named {
            let at = program.location_named(location).expect("it has that location");
            program.locations[at.index()].wishes.region = Some((*region).to_string());
        }
        program
    }

    #[test]
    fn open_locations_are_near_those_that_are_not_and_else_where_it_is_cheap() {
        let check = |named: &[(&str, &str)], expected: &str| {
            let chosen = choose(&mut program(PROGRAMS[0], named), &options());
            assert_eq!(chosen.len(), 2 - named.iter().filter(|(location, _)| *location != "clients").count());
            for it in chosen {
                assert_eq!(it.choice.region, expected, "{named:?}: {it:?}");
                assert_ne!(it.instead.expect("there are others").region, expected);
            }
        };
        check(&[], "us-east-1");
        check(&[("leader", "eu-central-1")], "eu-central-1");
        check(&[("clients", "ap-northeast-1")], "ap-northeast-1");
        check(&[("clients", "ap-northeast-1"), ("participants", "ap-northeast-1")], "ap-northeast-1");
    }

    #[test]
    fn limits_go_first() {
        let choose = |goal: Goal| {
            let named = [("clients", "ap-northeast-1")];
            choose(&mut program(PROGRAMS[0], &named), &Options { goal, ..options() })[0].choice.region.clone()
        };
        assert_eq!(choose(Goal::default()), "ap-northeast-1");
        assert_eq!(choose(Goal { price_per_hour_max: Some(0.8), ..Goal::default() }), "us-east-1");
        assert_eq!(choose(Goal { objective: Objective::Price, ..Goal::default() }), "us-east-1");
        let limited = Goal { objective: Objective::Price, latency_ns_max: Some(5e6), ..Goal::default() };
        assert_eq!(choose(limited), "ap-northeast-1");
    }

    /// The local search finds as good an assignment as an exhaustive one.
    #[test]
    fn nothing_is_better_than_the_choice() {
        let options = options();
        let names = &options.target.regions.as_ref().expect("it has regions").names;
        let score_of = |program: &Program| {
            let streams = infer(program).0;
            let found = estimate(
                program,
                &streams,
                &Vocabulary::of(program),
                &options.profile,
                &options.target,
                options.goal.flush,
            );
            score(&found, 0.0, &options.goal)
        };
        for (text, clients) in PROGRAMS.iter().flat_map(|text| names.iter().map(move |region| (text, region))) {
            let mut chosen = program(text, &[("clients", clients)]);
            // One location is fixed in Europe, so that some traffic may have to cross regions.
            chosen.locations.iter_mut().rfind(|it| it.kind != LocationKind::External).expect("one").wishes.region =
                Some("eu-central-1".into());
            let open: Vec<usize> =
                (0..chosen.locations.len()).filter(|at| chosen.locations[*at].wishes.region.is_none()).collect();
            let mut other = chosen.clone();
            choose(&mut chosen, &options);
            let best = score_of(&chosen);
            for number in 0..names.len().pow(open.len() as u32) {
                for (digit, at) in open.iter().enumerate() {
                    let region = number / names.len().pow(digit as u32) % names.len();
                    other.locations[*at].wishes.region = Some(names[region].clone());
                }
                assert!(!is_better(&score_of(&other), &best), "{chosen}\n{other}");
            }
        }
    }
}
