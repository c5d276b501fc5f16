//! Geographic regions: round-trip times, and the prices of machines and traffic.

use crate::counts::driven_inputs;
use crate::{Rates, Target};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream};

/// A set of regions and the round-trip times between them.
///
/// A location declares its region with `#[region(..)]`, or the optimizer chooses one. An entry may also be a zone.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Table", deny_unknown_fields)]
pub struct Regions {
    /// The names of the regions.
    pub names: Vec<String>,
    /// The matrix of median round-trip times in milliseconds, with rows and columns in the order of `names`.
    pub rtt_ms_p50: Vec<Vec<f64>>,
    /// The hourly price of one machine in US dollars, by region. Regions without an entry use the price of the target's machine.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub price_per_hour: BTreeMap<String, f64>,
    /// The price in US dollars of sending 10^9 bytes between regions.
    pub price_per_gb: f64,
}

/// The TOML representation of [`Regions`], before validation.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    names: Vec<String>,
    rtt_ms_p50: Vec<Vec<f64>>,
    #[serde(default)]
    price_per_hour: BTreeMap<String, f64>,
    #[serde(default)]
    price_per_gb: f64,
}

impl TryFrom<Table> for Regions {
    type Error = String;

    fn try_from(Table { names, rtt_ms_p50, price_per_hour, price_per_gb }: Table) -> Result<Self, String> {
        let count = names.len();
        if rtt_ms_p50.len() != count || rtt_ms_p50.iter().any(|row| row.len() != count) {
            return Err(format!("expected {count} rows of {count} round-trip times, one for each entry of `names`"));
        }
        if rtt_ms_p50.iter().flatten().any(|rtt| !rtt.is_finite() || *rtt < 0.0) {
            return Err("round-trip times must be finite and not negative".into());
        }
        if price_per_hour.values().chain([&price_per_gb]).any(|price| !price.is_finite() || *price < 0.0) {
            return Err("prices must be finite and not negative".into());
        }
        if let Some(name) = names.iter().find(|name| name.is_empty() || name.contains(',') || name.trim() != *name) {
            return Err(format!(
                "{name:?} cannot name a region: it is empty, has a comma, or begins or ends with a space"
            ));
        }
        if let Some(twice) = (1..count).find(|at| names[..*at].contains(&names[*at])) {
            return Err(format!("`{}` is listed twice", names[twice]));
        }
        Ok(Regions { names, rtt_ms_p50, price_per_hour, price_per_gb })
    }
}

impl Regions {
    /// Returns the median one-way delay from `from` to `to`, or `None` if they are the same region or either is unknown.
    pub fn delay_ns_p50(&self, from: &str, to: &str) -> Option<f64> {
        let position = |name: &str| self.names.iter().position(|known| known == name);
        let (from, to) = (position(from)?, position(to)?);
        (from != to).then(|| self.rtt_ms_p50[from][to] / 2.0 * 1e6)
    }

    /// Returns the regions for which `wanted` holds, or `None` if there are none.
    pub fn only(&self, wanted: impl Fn(&str) -> bool) -> Option<Regions> {
        let kept: Vec<usize> = (0..self.names.len()).filter(|at| wanted(&self.names[*at])).collect();
        let row = |from: &usize| kept.iter().map(|to| self.rtt_ms_p50[*from][*to]).collect();
        (!kept.is_empty()).then(|| Regions {
            names: kept.iter().map(|at| self.names[*at].clone()).collect(),
            rtt_ms_p50: kept.iter().map(row).collect(),
            price_per_hour: self.price_per_hour.clone(),
            price_per_gb: self.price_per_gb,
        })
    }
}

/// Returns the external location whose requests are timed: that of the workload, or else that of the first input.
pub fn clients_of(program: &Program) -> Option<LocationId> {
    let mut inputs = driven_inputs(program).into_iter().chain(program.operator_ids());
    inputs.find_map(|id| if let Op::Input { at, .. } = program.operator(id).op { Some(at) } else { None })
}

/// Lists the regions of the clients `at`, each of which sends an equal share of the requests.
///
/// Clients that name none are assumed to be beside the first member to which they send.
pub(crate) fn client_regions(program: &Program, at: LocationId) -> Vec<&str> {
    let wishes = &program.location(at).wishes;
    if wishes.region.is_some() {
        return wishes.regions().collect();
    }
    let is_own = |id: &OperatorId| matches!(program.operator(*id).op, Op::Input { at: from, .. } if from == at);
    let entry = program.operators.iter().filter(|it| it.inputs.iter().any(is_own)).find_map(|it| it.op.target());
    entry.and_then(|to| program.region_of(to, 0)).into_iter().collect()
}

/// Returns whether the program has several locations of clients with different regions. A trace has only one of them.
pub fn clients_differ(program: &Program) -> bool {
    let externals = program.location_ids().filter(|at| program.location(*at).kind == LocationKind::External);
    let mut lists = externals.map(|at| client_regions(program, at)).filter(|list| !list.is_empty());
    lists.next().is_some_and(|first| lists.any(|list| list != first))
}

/// The share of some members or clients that is in each region.
pub(crate) type Shares<'a> = BTreeMap<&'a str, f64>;

/// Returns the regions at the sending and the receiving end of `id`, unless it stays within a fault domain.
///
/// `clients` selects one region of clients.
pub(crate) fn ends<'a>(
    program: &'a Program,
    streams: &[Stream],
    id: OperatorId,
    clients: Option<usize>,
) -> Option<[Shares<'a>; 2]> {
    let operator = program.operator(id);
    let to = match operator.op {
        Op::Output { to, .. } => to,
        ref op => op.target().filter(|_| op.kind() == Kind::Hop)?,
    };
    let end = |at: LocationId| {
        let regions = match (&program.location(at).kind, clients) {
            (LocationKind::External, None) => client_regions(program, at),
            (LocationKind::External, Some(nth)) => {
                client_regions(program, at).into_iter().cycle().skip(nth).take(1).collect()
            }
            _ => program.member_regions(at).into_iter().take(program.members(at) as usize).collect(),
        };
        let mut shares = Shares::new();
        regions.iter().for_each(|region| *shares.entry(region).or_default() += 1.0 / regions.len() as f64);
        shares
    };
    let input = *operator.inputs.first()?;
    let both = [end(streams[input.index()].at), end(to)];
    both.iter().all(|end| !end.is_empty()).then_some(both)
}

/// Returns the bytes that cross regions for one unit of workload, if each sender sends equally much to each receiver.
pub(crate) fn crossing_bytes(program: &Program, streams: &[Stream], rates: &Rates) -> f64 {
    let bytes = program.operator_ids().filter_map(|id| {
        let [senders, receivers] = ends(program, streams, id, None)?;
        let elsewhere = |from| receivers.iter().filter(|(to, _)| *to != from).map(|(_, share)| share).sum::<f64>();
        let share: f64 = senders.iter().map(|(from, share)| share * elsewhere(from)).sum();
        Some(share * rates.of(id).total * rates.bytes[program.operator(id).inputs[0].index()])
    });
    bytes.fold(0.0, |sum, bytes| sum + bytes)
}

impl Target {
    /// Returns the time by which a message from the region `from` to `to` is slower than one within a region.
    pub fn distance_ns(&self, from: &str, to: &str) -> f64 {
        let delay_ns = self.regions.as_ref().and_then(|regions| regions.delay_ns_p50(from, to));
        delay_ns.map_or(0.0, |delay_ns| (delay_ns - self.link.delay_ns_p50).max(0.0))
    }

    /// Returns whether `name` is a whole region of the target's cloud, which has several zones. Any other place may fail as a whole.
    pub fn has_zones_in(&self, name: &str) -> bool {
        self.cloud.as_ref().is_some_and(|cloud| cloud.provider.names_region(name))
    }

    /// Returns the hourly price in US dollars of one machine in `region`, or `None` if the target specifies no price.
    pub(crate) fn price_per_hour_in(&self, region: Option<&str>) -> Option<f64> {
        let usual = self.machine.price_per_hour?;
        let there = self.regions.as_ref().zip(region).and_then(|(regions, region)| regions.price_per_hour.get(region));
        Some(there.copied().unwrap_or(usual))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Regions, String> {
        toml::from_str(text).map_err(|error: toml::de::Error| error.message().to_string())
    }

    #[test]
    fn one_way_delay_is_half_the_round_trip() {
        let regions = parse("names = [\"a\", \"b\"]\nrtt_ms_p50 = [[0.5, 80.0], [90.0, 0.5]]").expect("it is right");
        assert_eq!(regions.delay_ns_p50("a", "b"), Some(40e6));
        assert_eq!(regions.delay_ns_p50("b", "a"), Some(45e6));
        assert_eq!((regions.delay_ns_p50("a", "a"), regions.delay_ns_p50("a", "c")), (None, None));
    }

    #[test]
    fn selecting_regions_preserves_their_delays() {
        let all = Target::shipped("aws-three-regions").and_then(|target| target.regions).expect("it has regions");
        let two = all.only(|name| name != "eu-central-1").expect("two are left");
        assert_eq!(two.names, ["us-east-1", "ap-northeast-1"]);
        let far = |regions: &Regions| regions.delay_ns_p50("us-east-1", "ap-northeast-1");
        assert_eq!((far(&two), all.only(|_| false)), (far(&all), None));
    }

    #[test]
    fn invalid_region_tables_are_rejected() {
        let check = |text: &str, expect: &str| assert_eq!(parse(text).expect_err(text), expect);
        check(
            "names = [\"a\"]\nrtt_ms_p50 = [[1.0, 2.0]]",
            "expected 1 rows of 1 round-trip times, one for each entry of `names`",
        );
        check("names = [\"a\"]\nrtt_ms_p50 = [[-1.0]]", "round-trip times must be finite and not negative");
        check(
            "names = [\"a\"]\nrtt_ms_p50 = [[0.0]]\nprice_per_hour = { a = -1 }",
            "prices must be finite and not negative",
        );
        check(
            "names = [\"a,b\"]\nrtt_ms_p50 = [[0.0]]",
            "\"a,b\" cannot name a region: it is empty, has a comma, or begins or ends with a space",
        );
        check("names = [\"a\", \"a\"]\nrtt_ms_p50 = [[0.0, 0.0], [0.0, 0.0]]", "`a` is listed twice");
    }
}
