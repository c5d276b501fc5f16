//! Checks a stored plan with the current checker.
//!
//! A stored plan stands if the checker accepts the certificate that was stored with it. Otherwise a new plan replaces it.

use super::request::problem;
use crate::problem::Problem;
use crate::text::Text;
use std::collections::BTreeSet;
use suki_codegen::{Source, compiled_annex};
use suki_driver::{CheckedPlan, Options, Request, permissions};
use suki_ir::check::{overtaken_requests, unpartitioned_locations};
use suki_ir::state::{Annex, Stamp, split_plan_file};
use suki_ir::{AffinityKind, Fact, LocationId, Program, dataflow};
use suki_rewrites::{Certificate, Layouts};
use suki_verification::Permissions;

/// The reason for replacing a plan that was stored without a certificate.
pub const NO_CERTIFICATE: &str = "it has no certificate, so the current checker cannot validate it";

/// A stored plan that the checker does not accept.
pub struct Unproved {
    /// The cause, as a clause.
    pub why: String,
    /// The best plan for the same number of machines.
    pub replacement: Box<CheckedPlan>,
}

/// Returns the text of a checked `plan`, followed by its metadata with the stamp and the `certificate`.
pub fn stamped(source: &Program, plan: &Program, certificate: Option<&Certificate>) -> String {
    let mut stamp = Stamp::new(source, plan);
    stamp.certificate = certificate.map(|it| serde_json::json!(it));
    let text = plan.to_string();
    let annex = compiled_annex(plan, Source { name: "plan.ir", text: &text });
    Annex { stamp: Some(stamp), ..annex }.appended_to(&text)
}

/// Returns the layouts of state with which the back ends run a plan.
pub fn layouts(plan: &Program) -> Layouts {
    suki_rewrites::layouts(plan, &suki_ir::infer(plan).0)
}

/// Parses a program, unless it has errors.
pub fn valid(text: &str) -> Option<Program> {
    let (program, found) = suki_ir::parse(text);
    let has_errors = |found: &[suki_ir::Diagnostic]| found.iter().any(suki_ir::Diagnostic::is_error);
    (!has_errors(&found) && !has_errors(&suki_ir::check(&program))).then_some(program)
}

/// Parses a plan file into its program and its plan.
pub fn programs(name: &str, text: &str) -> Result<(Program, Program), Problem> {
    let both = split_plan_file(Annex::split(text).0).and_then(|[source, plan]| valid(source).zip(valid(plan)));
    both.ok_or_else(|| {
        Problem::failed(format!("cannot check {name}: it is not a valid plan file"))
            .help("`cargo run -- plan` writes a new one")
    })
}

/// Returns the certificate in the `text` of a plan file.
pub fn certificate_in(text: &str) -> Option<Certificate> {
    serde_json::from_value(Annex::split(text).1?.stamp?.certificate?).ok()
}

/// Returns why a `stored` plan may answer worse than `source` does, although the checker accepts it.
pub fn hazard(source: &Program, stored: &Program) -> Option<String> {
    endangered_watermark(source, stored).or_else(|| endangered_requests(stored))
}

/// Finds an exchange between a request and the `join` with its result.
fn endangered_requests(stored: &Program) -> Option<String> {
    let why = "it lets a result overtake its request, so a caller who repeats a key may get the result of another";
    (!overtaken_requests(stored).is_empty()).then(|| why.into())
}

/// Finds partitions at a location before a watermark that does not wait for earlier keys.
fn endangered_watermark(source: &Program, stored: &Program) -> Option<String> {
    let restricted = unpartitioned_locations(source, &suki_ir::infer(source).0);
    let partitioned = stored.location_ids().filter(|at| stored.parts(*at) > 1);
    let mut names = partitioned.map(|at| &stored.location(stored.root_of(at)).name);
    let name = names.find(|name| source.location_named(name).is_some_and(|at| restricted.contains(&at)))?;
    Some(format!("it partitions `{name}`, so a watermark may drop unfinished keys"))
}

/// Checks a `stored` plan for `source`, and returns its certificate: the `known` one, or else that of its replacement if that
/// proves it too. Otherwise returns the replacement.
///
/// # Errors
/// Fails if the program has no plan for the machines of the stored one.
pub fn recheck(
    name: &str,
    source: &Program,
    stored: &Program,
    known: Option<Certificate>,
) -> Result<Result<Certificate, Unproved>, Problem> {
    let hazard = hazard(source, stored);
    let why = match (&hazard, known) {
        (Some(why), _) => why.clone(),
        (None, None) => NO_CERTIFICATE.into(),
        (None, Some(known)) => match check(source, stored, &known, false) {
            Ok(()) => return Ok(Ok(known)),
            Err(why) => why,
        },
    };
    let options = options_of(source, stored);
    let failed = |error| problem(error, &Text::new(name, source.to_string()), &options);
    let replacement = suki_driver::plan(source, &options).map_err(failed)?;
    if hazard.is_none() && check(source, stored, replacement.certificate(), false).is_ok() {
        return Ok(Ok(replacement.certificate().clone()));
    }
    Ok(Err(Unproved { why, replacement: Box::new(replacement) }))
}

/// Checks that `certificate` proves that `stored` is a plan for `source`. With `wrapping`, it may assume that arithmetic wraps.
///
/// # Errors
/// Returns the reason as a clause.
pub fn check(source: &Program, stored: &Program, certificate: &Certificate, wrapping: bool) -> Result<(), String> {
    // The checker ignores the workload, from which the interface of clients is derived.
    if source.workload != stored.workload {
        return Err("it has another workload than the program".into());
    }
    let source = if source.is_placed() { &source.without_placement() } else { source };
    let options = options_of(source, stored);
    let (Ok(request), Ok(permissions)) = (Request::new(source, &options), permissions(source, &options.goal.colocate))
    else {
        return Err("its locations do not fit the program".into());
    };
    let layouts = layouts(stored);
    let check = |permissions: &Permissions| {
        suki_verification::check(request.program(), stored, certificate, &layouts, permissions)
    };
    let Err(refusals) = check(&permissions) else { return Ok(()) };
    // The merges of a plan fit only the assumption under which it was made.
    if wrapping && check(&Permissions { wrapping, ..permissions }).is_ok() {
        return Ok(());
    }
    Err(format!("the current checker refuses it: {}", refusals.first().map_or_default(ToString::to_string)))
}

/// Returns the options that a stored plan shows: its machines, its fixed addresses, and the locations that share processes.
pub fn options_of(source: &Program, stored: &Program) -> Options {
    let instances =
        |locations: &Vec<_>| locations.iter().map(|at| stored.members(*at) * stored.parts(*at)).max().unwrap_or(0);
    // A root process without operators needs no machine of its own.
    let streams = suki_ir::infer(stored).0;
    let is_busy = |locations: &&Vec<LocationId>| streams.iter().any(|stream| locations.contains(&stream.at));
    let processes: u32 = dataflow::processes(stored).iter().filter(is_busy).map(instances).sum();
    let shared = stored.location_ids().filter(|at| stored.location(*at).wishes.with_root).map(|at| stored.members(at));
    let mut options = Options::default().within(processes.saturating_sub(shared.sum()));
    let fixed = |program: &Program| {
        program
            .operators
            .iter()
            .flat_map(|operator| &operator.facts)
            .filter(|fact| **fact == Fact::FixedAddress)
            .count()
    };
    let domains = |group: Vec<_>| -> Vec<String> {
        let names: BTreeSet<&String> = group.into_iter().map(|at| &stored.location(stored.root_of(at)).name).collect();
        names.into_iter().cloned().collect()
    };
    let is_allowed = |names: &Vec<String>| {
        let has = |group: &Vec<_>, name| source.location_named(name).is_some_and(|at| group.contains(&at));
        source.groups(AffinityKind::Colocate).iter().any(|group| names.iter().all(|name| has(group, name)))
    };
    let fused = stored.fused_roots().into_iter().map(domains);
    options.goal.colocate = fused.filter(|names| names.len() > 1 && !is_allowed(names)).collect();
    options.goal.fixed_addresses = fixed(stored) > fixed(source);
    options.goal.keeps_closures = true;
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a program that counts requests by user. `before` and `after` surround the `map` that extracts the user.
    fn counter(helper: &str, before: &str, after: &str, gather: &str) -> Program {
        let text = format!(
            r#"struct Request {{ user: u64, note: u64 }}
            process server;
            external clients;
            {helper}
            #[fixed_address]
            let requests = clients.input::<Request>("requests").send(server);
            let counts = requests{before}.map(|(client, request)| (request.user, client)){after}
                .key_by(|(user, _)| *user)
                .arrival_order()
                .scan(|| 0u64, #[cost_ns(50000)] |n, (_, client), out| {{ *n += 1; out.push((client, *n)) }})
                .values();
            clients.output("replies", counts{gather});"#
        );
        suki_ir::parse(&text).0
    }

    #[test]
    fn a_plan_without_a_certificate_is_kept_only_if_it_is_its_own_replacement() {
        let source = counter("", "", "", "");
        let is_kept = |stored: &Program| recheck("counter.plan", &source, stored, None).is_ok_and(|it| it.is_ok());
        let planned = suki_driver::plan(&source, &options_of(&source, &source).within(4)).unwrap();
        assert!(planned.program().is_placed() && is_kept(planned.program()));
        let exchange = ".exchange(server_helper, |x| x.1.note.clone())";
        assert!(!is_kept(&counter("helper server_helper of server[3];", exchange, "", ".gather(server)")));
    }

    /// Planning again would return a certificate of the current version.
    #[test]
    fn a_plan_file_is_checked_with_its_own_certificate() {
        let source = counter("", "", "", "");
        let plan = suki_driver::plan(&source, &options_of(&source, &source).within(4)).unwrap();
        let mut certificate = plan.certificate().clone();
        certificate.version = 1;
        let known = certificate_in(&stamped(&source, plan.program(), Some(&certificate)));
        let checked = recheck("counter.plan", &source, plan.program(), known).ok().and_then(Result::ok);
        assert_eq!(checked, Some(certificate));
    }

    /// Returns why the `stored` plan of a data directory is replaced, and checks that its replacement is kept.
    fn reason(source: &str, stored: &str) -> String {
        let [source, plan] = [source, stored].map(|text| valid(text).unwrap());
        let known = crate::service::origin::Origin::of(stored).unwrap().certificate;
        let Ok(Err(Unproved { why, replacement })) = recheck("old.plan", &source, &plan, known) else {
            panic!("it is kept:\n{plan}")
        };
        let again = recheck("new.plan", &source, replacement.program(), Some(replacement.certificate().clone()));
        assert!(again.is_ok_and(|it| it.is_ok()), "{}", replacement.program());
        why
    }

    #[test]
    fn a_plan_that_partitions_an_unordered_watermark_is_replaced() {
        let why = reason(
            include_str!("../../tests/cli/stored/trailing.ir"),
            include_str!("../../tests/cli/stored/trailing.plan.ir"),
        );
        assert!(why.contains("a watermark may drop unfinished keys"), "{why}");
    }

    #[test]
    fn a_plan_in_which_a_result_may_overtake_its_request_is_replaced() {
        let why = reason(
            include_str!("../../tests/cli/stored/overtaken.ir"),
            include_str!("../../tests/cli/stored/overtaken.plan.ir"),
        );
        assert!(why.contains("overtake its request"), "{why}");
    }

    #[test]
    fn a_plan_that_splits_a_handler_is_replaced() {
        let why = reason(
            include_str!("../../tests/cli/stored/split.ir"),
            include_str!("../../tests/cli/stored/split.plan.ir"),
        );
        assert!(why.contains("it splits a handler"), "{why}");
    }
}
