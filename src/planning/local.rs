//! This machine as the target of a service.

use super::request::FileRequest;
use crate::args::Search;
use crate::problem::Problem;
use suki_cost_model::{Estimate, Flush, Profile, Target, estimate, estimate_within};
use suki_driver::CheckedPlan;
use suki_ir::Program;
use suki_ir::check::Vocabulary;

/// The smallest predicted gain for which a service uses a plan. Prices are not measured on this machine, so a smaller one may be a loss.
const GAIN_MIN: f64 = 1.25;

/// Returns the target for this machine: processes share the cores that are available to this one.
pub fn target() -> Target {
    with_cores(std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32))
}

fn with_cores(cores: u32) -> Target {
    let mut target = Target::shipped("loopback").expect("it is built in");
    (target.name, target.machine.cores) = ("this machine".into(), cores.into());
    target
}

/// Plans `written`, the program of `file`, for the machine that is the target of `file`.
///
/// A plan adds processes only for idle cores. Returns `None` if it gains too little, unless `search` has another goal than throughput.
pub fn plan(file: &mut FileRequest, written: &Program, search: &Search) -> Result<Option<CheckedPlan>, Problem> {
    let options = file.request.options().clone();
    let (profile, target, flush) = (&options.profile, &options.target, options.goal.flush);
    let source = file.request.program();
    let needed =
        estimate(source, &suki_ir::infer(source).0, &Vocabulary::of(source), profile, target, flush).machines as u32;
    let baseline = predict(if file.request.is_replanned() { written } else { source }, profile, target, flush);
    file.request.change(|options| options.goal.machines_max = Some(needed.max(target.machine.cores as u32)));
    let plan = file.plan()?;
    let gain = predict(plan.program(), profile, target, flush).throughput_per_s / baseline.throughput_per_s;
    Ok((gain >= GAIN_MIN || search.has_other_goal()).then_some(plan))
}

/// Returns the number of gateway threads that keep up with `plan` on this machine, if that is more than one.
pub fn gateway_threads(plan: &Program, is_durable: bool) -> Option<u32> {
    Some(threads_on(target(), plan, is_durable)).filter(|threads| *threads > 1)
}

fn threads_on(target: Target, plan: &Program, is_durable: bool) -> u32 {
    let target = if is_durable { target.with_gateway().durable() } else { target.with_gateway() };
    predict(plan, &Profile::default(), &target, Flush::Turn).gateways().max(1)
}

/// Estimates a program whose gateway may have a thread on every core but one.
fn predict(program: &Program, profile: &Profile, target: &Target, flush: Flush) -> Estimate {
    let streams = suki_ir::infer(program).0;
    let vocabulary = Vocabulary::of(program);
    let with_one_thread = estimate(program, &streams, &vocabulary, profile, target, flush).machines as u32;
    let budget = with_one_thread + (target.machine.cores as u32).saturating_sub(2);
    estimate_within(program, &streams, &vocabulary, profile, target, flush, budget)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::MessageFormat;
    use crate::text::Text;
    use crate::ui::Ui;

    /// Returns a keyed counter whose step costs `cost_ns`.
    fn counter(cost_ns: u64) -> Program {
        let text = format!(
            r#"process server; external clients;
            let counts = clients.input::<u64>("requests").send(server).key_by(|(_, user)| *user).arrival_order()
                .scan(|| 0u64, #[cost_ns({cost_ns})] |n, (client, _), out| {{ *n += 1; out.push((client, *n)) }});
            clients.output("replies", counts.values());"#
        );
        suki_ir::parse(&text).0
    }

    /// Returns the number of machines that a durable HTTP service gets, or `None` if it runs as written.
    fn planned(program: &Program, cores: u32) -> Option<u64> {
        let (search, text) = (Search::with(&["--durable", "--gateway"]), Text::new("a.ir", program.to_string()));
        let ui = Ui::new(MessageFormat::Short, clap::ColorChoice::Never);
        let plan = FileRequest::on(with_cores(cores), text, program, &search, &ui)
            .and_then(|mut file| plan(&mut file, program, &search));
        plan.unwrap_or_else(|problem| panic!("{}", problem.message)).map(|plan| plan.after().machines)
    }

    #[test]
    fn a_service_is_partitioned_only_if_its_work_fills_idle_cores() {
        assert_eq!([1, 2, 4].map(|cores| planned(&counter(50), cores)), [None; 3]);
        assert_eq!([1, 2].map(|cores| planned(&counter(1_000_000), cores)), [None; 2]);
        assert!(matches!(planned(&counter(1_000_000), 8), Some(4..=8)));
    }

    #[test]
    fn the_gateway_gets_threads_only_if_it_is_the_bottleneck() {
        let threads = |cost_ns, cores| threads_on(with_cores(cores), &counter(cost_ns), false);
        assert_eq!([threads(50, 1), threads(50, 2), threads(50, 4), threads(1_000_000, 16)], [1, 1, 3, 1]);
    }
}
