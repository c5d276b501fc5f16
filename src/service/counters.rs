//! Collects the counters of instrumented processes, and derives rates, sizes and costs from them.

use super::report::Report;
use super::supervisor;
use crate::args::When;
use crate::build::workspace;
use crate::problem::Problem;
use crate::ui::Ui;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::time::Duration;
use suki_cost_model::limits::CLOSURE_NS_MIN;
use suki_cost_model::{Counts, Measured, Profile, operators_of_lets, rates};
use suki_ir::check::Vocabulary;
use suki_ir::{Clause, Fact, Kind, Op, OperatorId, Program};
use suki_supervisor::run::drive;
use suki_supervisor::{GroupOptions, ProcessGroup, RunDirectory, StopSignal};

/// Bytes of a frame's header, which are no part of an element.
const HEADER_BYTES: u64 = 6;

/// The smallest significant time of an operator. Smaller ones differ by up to 100 ns between runs, which can change a plan.
const SIGNIFICANT_NS_MIN: f64 = 250.0;

/// The smallest size of a message that replaces an assumed size.
const SIGNIFICANT_BYTES_MIN: f64 = 128.0;

/// The most requests for each call of a significant operator. A rarer one has few samples, and those with cold caches.
const REQUESTS_PER_CALL_MAX: u64 = 100;

/// The relative difference up to which the timed part of a run confirms the rate of the whole run. It may miss one timer event in ten.
const DRIFT_MAX: f64 = 0.15;

/// A rarer stream has the tolerance of this rate, because its few elements come in bursts.
const RATE_MIN: f64 = 0.03;

/// The share of its overall rate below which a stream counts as an effect of the warm-up.
const FADED_MAX: f64 = 0.25;

/// Sums over all processes.
#[derive(Debug, Default)]
pub struct Counted {
    /// Elements of each stream, by name; streams that carried none are among them.
    elements: BTreeMap<String, u64>,
    /// The average size of the messages of each stream, by name.
    sizes: BTreeMap<String, f64>,
    /// CPU time by kind of process: of all that it does, and of operators, by number.
    cpu_ns: BTreeMap<String, (u64, BTreeMap<OperatorId, u64>)>,
    /// CPU time of operators for each element that comes in, by `let` and name: of those that a plan should know of.
    each_ns: BTreeMap<String, BTreeMap<String, f64>>,
    /// CPU time for each element that is kept by a key.
    hash_ns: Option<f64>,
    /// Inputs that the workload drives.
    inputs: usize,
}

impl Counted {
    /// From what each process says, with the name of its kind.
    pub fn new(program: &Program, counters: &[(&str, Value)]) -> Self {
        let mut counted = Counted { inputs: inputs(program), ..Counted::default() };
        counted.sizes = sizes(program, counters).map(|(_, name, bytes)| (name.clone(), rounded(bytes))).collect();
        for id in program.operator_ids() {
            if let Some(name) = &program.operator(id).name {
                counted.elements.insert(name.clone(), elements(counters.iter().map(|(_, it)| it), id));
            }
        }
        for (kind, value) in counters {
            let (all, operators) = counted.cpu_ns.entry((*kind).to_string()).or_default();
            *all += value["cpu_ns"].as_u64().unwrap_or(0);
            for id in program.operator_ids() {
                if let Some(ns) = value["operators_ns"][id.index().to_string()].as_u64() {
                    *operators.entry(id).or_default() += ns;
                }
            }
        }
        (counted.hash_ns, counted.each_ns) = each_ns(program, counters);
        counted
    }

    /// Forgets streams that are not those of `program`, and operators that these do not have.
    pub fn keep_streams_of(&mut self, program: &Program, is_same: impl Fn(&str) -> bool) {
        let known = |stream: &str| program.operators.iter().any(|operator| operator.name.as_deref() == Some(stream));
        self.elements.retain(|stream, _| known(stream) && is_same(stream));
        let operators: BTreeSet<(String, String)> = operators_of_lets(program).into_iter().flatten().collect();
        for (stream, operators_ns) in &mut self.each_ns {
            operators_ns.retain(|operator, _| operators.contains(&(stream.clone(), operator.clone())));
        }
        // A service may serve without a workload.
        self.inputs = self.inputs.max(1);
    }

    /// The profile, when so many requests were made in all; `how` says which, and what CPU time is. `place` says where an operator
    /// stands.
    pub fn profile(
        &self,
        name: &str,
        requests: u64,
        how: &str,
        place: impl Fn(OperatorId) -> String,
    ) -> Result<String, Problem> {
        if requests == 0 || self.inputs == 0 {
            return Err(Problem::failed(format!("{name} received no requests, so there is nothing to measure")));
        }
        let units = requests as f64 / self.inputs as f64;
        let measured = |(name, elements): (&String, &u64)| {
            let bytes = self.sizes.get(name).copied();
            let cpu_ns = self.each_ns.get(name).cloned().unwrap_or_default();
            (name.clone(), Measured { rate: Some(rounded(*elements as f64 / units)), per_s: None, bytes, cpu_ns })
        };
        let profile =
            Profile { hash_ns: self.hash_ns, streams: self.elements.iter().map(measured).collect(), trace: None };
        let toml = toml::to_string(&profile).map_err(|error| Problem::could_not_run(error.to_string()))?;
        let mut text = format!(
            "# Measured by `suki-opt profile`: {requests} requests, {how}.\n# Rates are elements per request, over all \
             members; bytes is the encoded size of an element; cpu_ns is an operator's\n\
             # time per input element, and hash_ns its time to store one by key. CPU time per request, and the operators' \
             share\n# of it, sampled from their turns:\n"
        );
        // Strings take all text.
        for (kind, (all, operators)) in &self.cpu_ns {
            let _ = writeln!(text, "#     {kind}: {:.0} ns", *all as f64 / units);
            for (id, ns) in operators {
                let _ = writeln!(text, "#         {}: {:.0} ns", place(*id), *ns as f64 / units);
            }
        }
        Ok(format!("{text}\n{toml}"))
    }
}

/// Returns the times of the frequent and expensive operators that declare no cost.
///
/// Beside an expensive operator, a cheap one that runs several times for each request would look free, and get too few machines. It
/// therefore counts too, if one process spends a significant time in it for each request.
pub fn significant_costs(program: &Program, counters: &[(&str, Value)], requests: u64) -> Profile {
    let times = each_ns(program, counters).1;
    let frequent = program.operator_ids().zip(operators_of_lets(program)).filter_map(|(id, place)| {
        let (stream, name) = place.filter(|_| !program.operator(id).op.states_cost())?;
        let ns = *times.get(&stream)?.get(&name)?;
        let calls = counters.iter().filter_map(|(_, it)| it["operators_turns"][id.index().to_string()].as_u64());
        let repeats = (calls.clone().max()? as f64 / requests.max(1) as f64).max(1.0);
        (calls.sum::<u64>() >= requests / REQUESTS_PER_CALL_MAX).then_some((stream, name, ns, repeats))
    });
    let (frequent, mut costs) = (Vec::from_iter(frequent), Profile::default());
    let has_expensive = frequent.iter().any(|(_, _, ns, _)| *ns >= SIGNIFICANT_NS_MIN);
    for (stream, name, ns, repeats) in frequent {
        if has_expensive && ns * repeats >= SIGNIFICANT_NS_MIN {
            costs.streams.entry(stream).or_default().cpu_ns.insert(name, nearest_step(ns, SIGNIFICANT_NS_MIN));
        }
    }
    costs
}

/// Adds to `costs` the undeclared sizes that are far above those of the profile `assumed`.
///
/// A count is too short to fill the state of a program, so it underestimates messages that grow with that state.
pub fn add_large_sizes(costs: &mut Profile, program: &Program, counters: &[(&str, Value)], assumed: &Profile) {
    let assumed = rates(program, &suki_ir::infer(program).0, &Vocabulary::of(program), assumed).bytes;
    for (id, name, bytes) in sizes(program, counters) {
        let is_declared = program.operator(id).facts.iter().any(|fact| matches!(fact, Fact::Bytes(_)));
        if !is_declared && bytes >= SIGNIFICANT_BYTES_MIN.max(2.0 * assumed[id.index()]) {
            costs.streams.entry(name.clone()).or_default().bytes = Some(nearest_step(bytes, SIGNIFICANT_BYTES_MIN));
        }
    }
}

/// Rounds `value` to one of three steps per doubling of `base`, so that noise seldom changes a plan.
fn nearest_step(value: f64, base: f64) -> f64 {
    let doublings = ((value / base).log2() * 3.0).round() / 3.0;
    (base * doublings.exp2()).round()
}

/// Lists the named streams that a network operator yields or an output sends, each with the average size of its messages.
fn sizes<'a>(
    program: &'a Program,
    counters: &'a [(&str, Value)],
) -> impl Iterator<Item = (OperatorId, &'a String, f64)> {
    let ports = || program.operators.iter().filter_map(|it| Some((port_of_output(&it.op)?, *it.inputs.first()?)));
    program.operator_ids().filter_map(move |id| {
        let name = program.operator(id).name.as_ref()?;
        // The channel of an output has the name of its port, which hides a stream of that name.
        let own = Some(name).filter(|name| ports().all(|(port, _)| port != *name));
        let channel = ports().find(|(_, stream)| *stream == id).map(|(port, _)| port).or(own)?;
        let channels = counters.iter().flat_map(|(_, it)| it["channels"].as_array().into_iter().flatten());
        let sum = |field: &str| -> u64 {
            channels.clone().filter(|it| it["name"] == **channel).filter_map(|it| it[field].as_u64()).sum()
        };
        let messages = sum("messages_out");
        (messages > 0).then(|| (id, name, (sum("bytes_out") - messages * HEADER_BYTES) as f64 / messages as f64))
    })
}

fn port_of_output(op: &Op) -> Option<&String> {
    if let Op::Output { port, .. } = op { Some(port) } else { None }
}

/// What operators take for an element: on average those that keep it by a key and call nothing, and by `let` and name those
/// whose closures make it worth a word.
fn each_ns(program: &Program, counters: &[(&str, Value)]) -> (Option<f64>, BTreeMap<String, BTreeMap<String, f64>>) {
    let sum = |what: &str, ids: &[OperatorId]| -> f64 {
        let of = |(_, value): &(&str, Value)| -> u64 {
            ids.iter().filter_map(|id| value[what][id.index().to_string()].as_u64()).sum()
        };
        counters.iter().map(of).sum::<u64>() as f64
    };
    let turn_ns = |ids: &[OperatorId]| {
        let turns = sum("operators_turns", ids);
        (turns > 0.0).then(|| sum("operators_ns", ids) / turns)
    };
    // Some operator has next to nothing to do: its turns are what measuring them takes.
    let least_ns = program.operator_ids().filter_map(|id| turn_ns(&[id])).fold(f64::INFINITY, f64::min);
    let closures = |id: OperatorId| program.operator(id).op.closures();
    let keeps = |id: &OperatorId| program.operator(*id).op.kind() == Kind::Keyed && closures(*id).is_empty();
    let hash_ns = turn_ns(&program.operator_ids().filter(keeps).collect::<Vec<_>>()).map(|ns| (ns - least_ns).round());
    let mut each_ns: BTreeMap<String, BTreeMap<String, f64>> = BTreeMap::new();
    for (id, place) in program.operator_ids().zip(operators_of_lets(program)) {
        let (Some((stream, name)), Some(turn_ns)) = (place, turn_ns(&[id])) else { continue };
        let ns = turn_ns - least_ns;
        if program.operator(id).op.states_cost() || !closures(id).is_empty() && ns >= CLOSURE_NS_MIN {
            each_ns.entry(stream).or_default().insert(name, ns.round());
        }
    }
    (hash_ns, each_ns)
}

/// How many inputs clients drive.
fn inputs(program: &Program) -> usize {
    let driven =
        program.clauses().filter_map(|clause| if let Clause::Drive { port, .. } = clause { Some(port) } else { None });
    driven.collect::<BTreeSet<&String>>().len()
}

/// Four digits behind the point: what changes beyond them is chance.
fn rounded(value: f64) -> f64 {
    (value * 1e4).round() / 1e4
}

/// Returns the number of elements that the processes with these `counters` have seen on a stream.
fn elements<'a>(counters: impl IntoIterator<Item = &'a Value>, id: OperatorId) -> u64 {
    counters.into_iter().filter_map(|it| it["streams"][id.index().to_string()].as_u64()).sum()
}

/// The results of a run with counters.
pub struct Observed<'a> {
    /// The final counters of each process, with the name of its kind.
    pub counters: Vec<(&'a str, Value)>,
    /// The number of all requests.
    pub requests: u64,
    /// The counters at the start and at the end of the timed part, which follows the warm-up.
    marks: Vec<Vec<Value>>,
    /// The number of requests in that part.
    timed_requests: u64,
}

impl Observed<'_> {
    /// Returns the elements of the named streams in the steady state, or `None` if some rate has not settled.
    ///
    /// The totals of the whole run are used if the timed part confirms them. That part alone is less exact, because backlogs change
    /// in it. It is used only for a stream that has faded since the warm-up, such as the misses of a cache.
    pub fn counts(&self, program: &Program) -> Option<Counts> {
        let ([begin, end], 1..) = (&self.marks[..], self.timed_requests) else { return None };
        let (requests, mut streams) = (self.requests as f64, BTreeMap::new());
        for id in program.operator_ids() {
            let all = elements(self.counters.iter().map(|(_, it)| it), id) as f64;
            let Some(name) = program.operator(id).name.as_ref().filter(|_| all > 0.0) else { continue };
            let timed = elements(end, id).saturating_sub(elements(begin, id)) as f64;
            let scaled = timed * requests / self.timed_requests as f64;
            let is_confirmed = (scaled - all).abs() <= DRIFT_MAX * all.max(RATE_MIN * requests);
            let steady = if scaled <= FADED_MAX * all { scaled } else { is_confirmed.then_some(all)? };
            streams.insert(name, json!({"elements": steady as u64}));
        }
        serde_json::from_value(json!({"requests": self.requests, "streams": streams})).ok()
    }
}

/// Runs the instrumented executables in `folder` under the load driver's `flags`, and passes the results to `evaluate`.
pub fn observe<T>(
    folder: RunDirectory,
    name: &str,
    (flags, flush): (Vec<String>, When),
    evaluate: impl FnOnce(&Observed<'_>) -> T,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<T, Problem> {
    let manifest = workspace::manifest(&folder.bin())?;
    let context = &supervisor::context(folder, asked, ui);
    let options = GroupOptions { flush: supervisor::flush_policy(flush), ..GroupOptions::default() };
    let mut group = ProcessGroup::start(&manifest, options, context)?;
    let flags = [flags, supervisor::driver_flags(flush, &context.dir)].concat();
    let mut marks = Vec::new();
    let driven = drive(&mut group, &flags, None, ui.live().is_seen(), &mut |group| {
        marks.extend(group.counters().map(|all| Vec::from_iter(all.into_iter().map(|(_, counters)| counters))));
    })?;
    let report = Report::new(name, "source", flush, driven, [Duration::ZERO; 2]);
    let [requests, timed_requests] = ["requests", "measured"].map(|name| report.client[name].as_u64().unwrap_or(0));
    let result = group.counters().map(|counters| evaluate(&Observed { counters, requests, marks, timed_requests }));
    group.stop()?;
    report.check()?;
    result.ok_or_else(|| Problem::could_not_run("a process did not report its counters"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the significant cost of a `map` with `attribute`, which took `ns` in each of its `calls` for 10,000 requests.
    fn cost(attribute: &str, calls: u64, ns: u64) -> Option<f64> {
        let (program, _) = suki_ir::parse(&format!(
            r#"process p; external c; let out = c.input::<u64>("in").send(p).map({attribute} |x| f(x)); c.output("out", out);"#
        ));
        let counters = json!({"operators_ns": {"1": 0, "2": calls * ns}, "operators_turns": {"1": 10_000, "2": calls}});
        significant_costs(&program, &[("p", counters)], 10_000).streams.get("out").map(|it| it.cpu_ns["map"])
    }

    #[test]
    fn noise_does_not_change_significant_costs() {
        assert_eq!([90, 200, 370, 430].map(|ns| cost("", 10_000, ns)), [None, None, Some(397.0), Some(397.0)]);
    }

    #[test]
    fn rare_and_declared_costs_are_not_significant() {
        assert_eq!([cost("", 64, 400), cost("#[cost_ns(9)]", 10_000, 400)], [None, None]);
    }

    #[test]
    fn a_repeated_cheap_operator_counts_beside_an_expensive_one() {
        let text = r#"process p; external c;
            let out = c.input::<u64>("in").send(p).flat_map(|x| f(x)).map(|x| g(x)); c.output("out", out);"#;
        let cost_of_map = |flat_map_ns: u64, calls: u64, processes: usize| {
            let counters = json!({"operators_ns": {"1": 0, "2": 1_000 * flat_map_ns, "3": calls * 100},
                "operators_turns": {"1": 1_000, "2": 1_000, "3": calls}});
            let costs = significant_costs(&suki_ir::parse(text).0, &vec![("p", counters); processes], 1_000);
            costs.streams.get("out")?.cpu_ns.get("map").copied()
        };
        assert_eq!(cost_of_map(600, 5_000, 1), Some(99.0));
        assert_eq!([cost_of_map(200, 5_000, 1), cost_of_map(600, 1_000, 5)], [None, None]);
    }

    /// Returns the sizes that are added if a stream with `attribute` leaves through the port `out` in messages of `bytes`.
    fn large_sizes(attribute: &str, bytes: u64, assumed: &str) -> Vec<(String, f64)> {
        let (program, errors) = suki_ir::parse(&format!(
            r#"process p; external c; let out = c.input::<u64>("in").send(p);
            {attribute} let pages: (ClientId, Vec<u64>) = out.map(|x| f(x)); c.output("out", pages);"#
        ));
        assert_eq!(errors, []);
        let counters =
            json!({"channels": [{"name": "out", "messages_out": 10, "bytes_out": 10 * (bytes + HEADER_BYTES)}]});
        let mut costs = Profile::default();
        add_large_sizes(&mut costs, &program, &[("p", counters)], &Profile::parse(assumed).expect("a profile"));
        costs.streams.into_iter().filter_map(|(name, it)| Some((name, it.bytes?))).collect()
    }

    #[test]
    fn only_large_and_undeclared_sizes_replace_counted_ones() {
        let counted = |bytes: u32| format!("streams.pages.bytes = {bytes}");
        assert_eq!(large_sizes("", 500, &counted(40)), [("pages".into(), 512.0)]);
        assert_eq!(large_sizes("", 500, &counted(300)), []);
        assert_eq!(large_sizes("", 100, &counted(40)), []);
        assert_eq!(large_sizes("#[bytes(40)]", 500, ""), []);
    }

    #[test]
    fn a_run_gives_only_rates_that_have_settled() {
        let (program, _) = suki_ir::parse(
            r#"process p; external c; let misses = c.input::<u64>("in").send(p).filter(|x| f(x)); c.output("out", misses);
            workload { drive("in", |i, _| i); }"#,
        );
        let rate = |[begin, end, last]: [u64; 3]| {
            let at = |elements: u64| json!({"streams": {"2": elements}});
            let marks = vec![vec![at(begin)], vec![at(end)]];
            let run = Observed { counters: vec![("p", at(last))], requests: 1_000, marks, timed_requests: 500 };
            let mut profile = Profile::default();
            run.counts(&program)?.complete(&mut profile, &program, &suki_ir::infer(&program).0);
            profile.streams["misses"].rate
        };
        assert_eq!([rate([200, 210, 210]), rate([500, 960, 1_000])], [Some(0.02), Some(1.0)]);
        assert_eq!(rate([300, 950, 1_000]), None);
    }

    #[test]
    fn counts_become_rates() {
        let text = include_str!("../../examples/voting.ir");
        let (program, _) = suki_ir::parse(text);
        let number = |name: &str| {
            let id = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some(name));
            id.expect("it is in the program").index().to_string()
        };
        let leader = json!({"cpu_ns": 5_000, "channels": [], "streams": {
            (number("requests")): 100, (number("votes")): 300, (number("ready")): 50},
            "operators_ns": {(number("ready")): 4_000, (number("replies")): 100},
            "operators_turns": {(number("ready")): 40, (number("replies")): 20}});
        let participant =
            json!({"cpu_ns": 700, "channels": [{"name": "votes", "messages_out": 100, "bytes_out": 1_400}]});
        let counters = [("leader", leader), ("participants", participant.clone()), ("participants", participant)];
        let counted = Counted::new(&program, &counters);
        let place = |id: OperatorId| program.operator(id).op.name().to_string();
        let text = counted.profile("voting", 100, "of the workload", place).expect("something was asked");
        let profile = Profile::parse(&text).expect("it is a profile");
        let of = |name: &str| (profile.streams[name].rate, profile.streams[name].bytes);
        assert_eq!((of("requests"), of("votes")), ((Some(1.0), None), (Some(3.0), Some(8.0))));
        assert_eq!((of("ready"), of("replies")), ((Some(0.5), None), (Some(0.0), None)));
        let cpu_ns = |name: &str| profile.streams[name].cpu_ns.clone();
        assert_eq!((cpu_ns("ready"), cpu_ns("votes")), (BTreeMap::from([("quorum".into(), 95.0)]), BTreeMap::new()));
        assert!(
            text.contains(
                "#     leader: 50 ns\n#         quorum: 40 ns\n#         map: 1 ns\n#     participants: 14 ns"
            ),
            "{text}"
        );
        assert!(counted.profile("voting", 0, "", place).is_err());
    }
}
