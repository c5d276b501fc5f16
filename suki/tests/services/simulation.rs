//! Services under simulated faults, as written and as planned.

use crate::{checkout, jobq};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use suki::{Attempt, Context};

/// The results of effects that any replica has received.
static ENDED: AtomicU64 = AtomicU64::new(0);

/// Passes a number through a timer, a message, its result and an effect. It panics unless each happens once, in time and in order.
#[suki::data]
#[derive(Default)]
struct Relay {
    last_ms: u64,
    timers: BTreeSet<u64>,
    sent: BTreeMap<u8, u64>,
    received: BTreeMap<u8, u64>,
    confirmed: BTreeMap<u8, u64>,
    effects: BTreeSet<(u8, u64)>,
}

#[suki::service(key = u8)]
impl Relay {
    pub fn start(&mut self, cx: &mut Context<Self>, to: u8, delay_ms: u64) {
        assert!(std::mem::replace(&mut self.last_ms, cx.now_ms()) <= cx.now_ms());
        let timer = cx.random().next_u64();
        assert!(self.timers.insert(timer));
        cx.after(Duration::from_millis(delay_ms)).send(timer, cx.now_ms() + delay_ms, to);
    }

    fn send(&mut self, cx: &mut Context<Self>, timer: u64, due_ms: u64, to: u8) {
        assert!(self.timers.remove(&timer) && cx.now_ms() >= due_ms);
        cx.to::<Self>(to).receive(cx.key(), next(&mut self.sent, to)).then_with(Self::confirm, to);
    }

    fn receive(&mut self, from: u8, number: u64) -> u64 {
        assert_eq!(next(&mut self.received, from), number);
        number
    }

    fn confirm(&mut self, cx: &mut Context<Self>, to: u8, number: u64) {
        assert_eq!(next(&mut self.confirmed, to), number);
        self.effects.insert((to, number));
        cx.effect(Self::publish, (to, number)).then(Self::end);
    }

    async fn publish(_: Attempt, _: (u8, u64)) -> Result<(u8, u64), String> {
        unreachable!("simulations run no handlers")
    }

    fn end(&mut self, effect: (u8, u64)) {
        assert!(self.effects.remove(&effect));
        ENDED.fetch_add(1, Relaxed);
    }
}

fn next(counters: &mut BTreeMap<u8, u64>, key: u8) -> u64 {
    let counter = counters.entry(key).or_default();
    *counter += 1;
    *counter
}

fn relay(seeds: u64) {
    let services = Relay::service()
        .mock(Relay::publish, |attempt, effect| {
            (attempt.number() > effect.0 as u32 % 2).then_some(effect).ok_or("busy".into())
        })
        .workload(|calls, rng| calls.to::<Relay>(rng.below(3) as u8).start(rng.below(4) as u8, rng.below(100)));
    suki::simulate(services).seeds(seeds).check();
    assert!(ENDED.load(Relaxed) > 10 * seeds, "only {ENDED:?} chains have reached their end");
}

#[test]
fn timers_messages_and_results_happen_once_under_faults() {
    relay(10);
}

#[test]
#[ignore = "campaign: simulates 1,000 seeds of each service"]
fn a_long_campaign_finds_nothing_in_services() {
    let seeds = std::env::var("SUKI_SEEDS").ok().and_then(|seeds| seeds.parse().ok()).unwrap_or(1_000);
    relay(seeds);
    [jobq::services(), checkout::services()].into_iter().for_each(|it| suki::simulate(it).seeds(seeds).check());
}

#[suki::data]
#[derive(Default)]
struct Lottery(u64);

/// Hides its nondeterminism from `check`.
fn any_of(count: u64) -> u64 {
    (0..count).collect::<HashSet<_>>().into_iter().next().unwrap_or(0)
}

#[suki::service]
impl Lottery {
    pub fn draw(&mut self) {
        self.0 = any_of(1_000);
    }

    pub fn draw_nothing_soon(&mut self, cx: &mut Context<Self>) {
        cx.after(Duration::ZERO).divide(0);
    }

    fn divide(&mut self, by: u64) {
        self.0 /= by;
    }
}

#[test]
#[should_panic(
    expected = "`Lottery::draw` at the key \"weekly\" is not deterministic: two executions of one call gave different states"
)]
fn the_simulator_names_a_nondeterministic_method() {
    let services = Lottery::service().workload(|calls, _| calls.to::<Lottery>("weekly").draw());
    suki::simulate(services).faults("none").seeds(1).check();
}

#[test]
#[should_panic(expected = "Lottery::divide at \"weekly\" with {\"by\":0} failed")]
fn the_simulator_reports_a_panic_in_a_timer() {
    let services = Lottery::service().workload(|calls, _| calls.to::<Lottery>("weekly").draw_nothing_soon());
    suki::simulate(services).faults("none").seeds(1).check();
}

#[test]
#[should_panic(expected = "it has no workload")]
fn a_simulation_needs_a_generator() {
    suki::simulate(Lottery::service()).check();
}

#[test]
fn the_plan_gains_3x_on_20_machines_and_survives_faults() {
    let program = suki::build(checkout::services()).unwrap_or_else(|problems| panic!("{problems}")).program;
    let mut options = suki_driver::Options::default().within(20);
    options.goal.keeps_closures = true;
    let plan = suki_driver::plan(&program, &options).expect("a plan");
    let gain = plan.outcome().after.throughput_per_s / plan.outcome().before.throughput_per_s;
    assert!(gain >= 3.0, "{gain}\n{}", plan.program());

    // A client must not be the one that reads the clock.
    let (planned, streams) = (plan.program(), suki_ir::infer(plan.program()).0);
    let is_client = |id: &suki_ir::OperatorId| planned.location(streams[id.index()].at).name == "clients";
    let at_clients: BTreeSet<&str> =
        planned.operator_ids().filter(is_client).map(|id| planned.operator(id).op.name()).collect();
    assert_eq!(at_clients, BTreeSet::from(["input"]));

    let path = format!("{}/checkout.plan", env!("CARGO_TARGET_TMPDIR"));
    let [source, stored] = [&program, planned].map(|it| suki_ir::parse(&it.to_string()).0);
    let mut annex = suki_codegen::compiled_annex(&stored, suki_codegen::Source { name: "checkout", text: "" });
    annex.stamp = Some(suki_ir::state::Stamp::new(&source, &stored));
    harness::write(&path, annex.appended_to(&suki_ir::state::plan_file("checkout", &program, &planned.to_string())));
    let mut simulate = Command::new(env!("CARGO_BIN_EXE_suki-checkout"));
    simulate.args(["simulate", "--seeds", "3"]).env("SUKI_PLAN", path).env("SUKI_OPT", "/nowhere");
    harness::run(&mut simulate).prints(0, &["as planned: 3 seeds, no violations"]);
}
