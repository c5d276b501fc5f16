//! Checks a stored plan with the current checker.
//!
//! A stored plan has its certificate, unless an earlier release has written it. To get one then, the program is planned again for the
//! same machines and for the usual flags. The stored plan stands if the checker accepts it with the certificate of one of these plans, or
//! with one assembled from them.

mod certificate;

use super::request::problem;
use crate::problem::Problem;
use crate::text::Text;
use std::collections::BTreeSet;
use suki_codegen::{Source, compiled_annex};
use suki_cost_model::Flush;
use suki_driver::{CheckedPlan, Options, PlanError, Request, permissions};
use suki_ir::check::{keeps_all, overtaken_requests, unordered_watermarks, unpartitioned_locations};
use suki_ir::state::{Annex, Stamp, is_spread, names, split_plan_file};
use suki_ir::{AffinityKind, Fact, Kind, LocationId, Op, Program, dataflow};
use suki_rewrites::{Certificate, Layouts};
use suki_verification::Permissions;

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

/// Releases up to 0.1.7 put exchanges between a request and the `join` with its result.
fn endangered_requests(stored: &Program) -> Option<String> {
    let why = "it lets a result overtake its request, so a caller who repeats a key may get the result of another";
    (!overtaken_requests(stored).is_empty()).then(|| why.into())
}

/// Releases up to 0.1.6 gave partitions to the locations before a watermark that does not wait for earlier keys.
fn endangered_watermark(source: &Program, stored: &Program) -> Option<String> {
    let restricted = unpartitioned_locations(source, &suki_ir::infer(source).0);
    let partitioned = stored.location_ids().filter(|at| stored.parts(*at) > 1);
    let mut names = partitioned.map(|at| &stored.location(stored.family(at)).name);
    let name = names.find(|name| source.location_named(name).is_some_and(|at| restricted.contains(&at)))?;
    Some(format!("it partitions `{name}`, so a watermark may drop unfinished keys"))
}

/// Checks a `stored` plan for `source`, and returns its certificate: the `known` one, or else a new one.
///
/// # Errors
/// Fails if the program has no plan for the machines of the stored one.
pub fn recheck(
    name: &str,
    source: &Program,
    stored: &Program,
    known: Option<Certificate>,
) -> Result<Result<Certificate, Unproved>, Problem> {
    let options = options_of(source, stored);
    let failed = |error| problem(error, &Text::new(name, source.to_string()), &options);
    if let Some(why) = hazard(source, stored) {
        let replacement = Box::new(suki_driver::plan(source, &options).map_err(failed)?);
        return Ok(Err(Unproved { why, replacement }));
    }
    if let Some(known) = known.filter(|known| objections(source, stored, known, false).is_none()) {
        return Ok(Ok(known));
    }
    let best = match find_proof(source, stored, &options).map_err(failed)? {
        Ok(certificate) => return Ok(Ok(certificate)),
        Err(best) => best,
    };
    let now = split_states(best.program());
    let lost: Vec<String> = split_states(stored).difference(&now).map(|name| format!("`{name}`")).collect();
    let why = match lost.is_empty() {
        true => "planning no longer finds it, so the current checker has no proof for it".into(),
        false => {
            format!("it partitions the state of {}, and the current checker has no proof for that", lost.join(", "))
        }
    };
    Ok(Err(Unproved { why, replacement: best }))
}

/// Returns a certificate with which the checker accepts `stored` as a plan for `source`: the `known` one, or else a new one.
///
/// # Errors
/// Returns the checker's objections to the `known` certificate, if it has got that far.
pub fn proof(source: &Program, stored: &Program, known: Option<Certificate>) -> Result<Certificate, Vec<String>> {
    proof_assuming(source, stored, known, false)
}

/// Returns a certificate like [`proof`]. With `wrapping`, the `known` one may assume that arithmetic wraps.
pub fn proof_assuming(
    source: &Program,
    stored: &Program,
    known: Option<Certificate>,
    wrapping: bool,
) -> Result<Certificate, Vec<String>> {
    let is_written =
        |line: &&String| !suki_physical::describes_state(line) && !suki_ir::machines::describes_machines(line);
    let docs = |of: &Program| Vec::from_iter(of.docs.iter().filter(is_written).cloned());
    // A plan that splits a handler adds the types of its messages, which the checker validates.
    if (docs(source), &source.workload) != (docs(stored), &stored.workload) || !stored.items.starts_with(&source.items)
    {
        return Err(Vec::new());
    }
    let source = if source.is_placed() { &source.without_placement() } else { source };
    let refusals = match known.map(|known| (objections(source, stored, &known, wrapping), known)) {
        Some((None, known)) => return Ok(known),
        Some((Some(refusals), _)) => refusals,
        None => Vec::new(),
    };
    let mut options = options_of(source, stored);
    options.goal.keeps_closures = false;
    find_proof(source, stored, &options).ok().and_then(Result::ok).ok_or(refusals)
}

/// Returns the checker's objections to a `certificate`, or `None` if it accepts it. This needs no planning.
fn objections(source: &Program, stored: &Program, certificate: &Certificate, wrapping: bool) -> Option<Vec<String>> {
    let options = options_of(source, stored);
    let (Ok(request), Ok(permissions)) = (Request::new(source, &options), permissions(source, &options.goal.colocate))
    else {
        return Some(Vec::new());
    };
    let layouts = layouts(stored);
    let check = |permissions: &Permissions| {
        suki_verification::check(request.program(), stored, certificate, &layouts, permissions)
    };
    let refusals = check(&permissions).err()?;
    // The merges of a plan fit only the assumption under which it was made.
    if wrapping && check(&Permissions { wrapping, ..permissions }).is_ok() {
        return None;
    }
    Some(refusals.iter().map(ToString::to_string).collect())
}

/// Plans again to find a certificate for `stored`, as this release does and then as earlier ones did. If there is none,
/// returns the best plan for `options`.
fn find_proof(
    source: &Program,
    stored: &Program,
    options: &Options,
) -> Result<Result<Certificate, Box<CheckedPlan>>, PlanError> {
    Ok(find_proof_with(source, stored, options)?.or_else(|best| {
        let is_restricted = !unordered_watermarks(source).is_empty() || !overtaken_requests(stored).is_empty();
        let unrestricted = is_restricted.then(|| options.target.clone().for_stored_plans());
        let mut earlier = unrestricted.into_iter().chain([options.target.clone().legacy()]);
        earlier
            .find_map(|target| {
                let mut options = options.clone();
                options.target = target;
                find_proof_with(source, stored, &options).ok()?.ok()
            })
            .ok_or(best)
    }))
}

/// The ways in which the options of a stored plan may have differed from those that it shows.
const VARIATIONS: [fn(&mut Options); 4] = [
    |options| options.goal.machines_max = None,
    |options| options.goal.flush = Flush::Each,
    |options| options.target = options.target.clone().durable(),
    // A stored plan may route by a field that new plans for Rust avoid. The program itself checks that it can select that field.
    |options| options.goal.keeps_closures = false,
];

/// Searches for a certificate like [`find_proof`], at the prices of `options` alone.
fn find_proof_with(
    source: &Program,
    stored: &Program,
    options: &Options,
) -> Result<Result<Certificate, Box<CheckedPlan>>, PlanError> {
    let permissions = permissions(source, &options.goal.colocate)?;
    let layouts = layouts(stored);
    let growing = |plan: &Program| keeps_all(plan).into_iter().filter(|grows| *grows).count();
    let proves = |found: &CheckedPlan, certificate: &Certificate| {
        suki_verification::check(found.source(), stored, certificate, &layouts, &permissions).is_ok()
            && growing(stored) <= growing(found.program())
    };
    let best = suki_driver::plan(source, options)?;
    let others = VARIATIONS.into_iter().filter_map(|vary| {
        let mut varied = options.clone();
        vary(&mut varied);
        let is_new = varied.goal != options.goal || varied.target != options.target;
        is_new.then(|| suki_driver::plan(source, &varied).ok())?
    });
    let mut all = Vec::new();
    for found in std::iter::once(best).chain(others) {
        if proves(&found, found.certificate()) {
            return Ok(Ok(found.certificate().clone()));
        }
        all.push(found);
    }
    let proof = all.iter().find_map(|found| certificate::assembled(stored, found, &all).filter(|it| proves(found, it)));
    Ok(proof.ok_or_else(|| Box::new(all.swap_remove(0))))
}

/// Returns the options that a stored plan shows: its machines, its fixed addresses, and the locations that share processes.
fn options_of(source: &Program, stored: &Program) -> Options {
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
    let families = |group: Vec<_>| -> Vec<String> {
        let names: BTreeSet<&String> = group.into_iter().map(|at| &stored.location(stored.family(at)).name).collect();
        names.into_iter().cloned().collect()
    };
    let is_allowed = |names: &Vec<String>| {
        let has = |group: &Vec<_>, name| source.location_named(name).is_some_and(|at| group.contains(&at));
        source.groups(AffinityKind::Colocate).iter().any(|group| names.iter().all(|name| has(group, name)))
    };
    let fused =
        stored.groups(AffinityKind::Fuse).into_iter().filter(|group| stored.family(group[0]) == group[0]).map(families);
    options.goal.colocate = fused.filter(|names| names.len() > 1 && !is_allowed(names)).collect();
    options.goal.fixed_addresses = fixed(stored) > fixed(source);
    options.goal.keeps_closures = true;
    options
}

/// Returns the names of the stateful operators that a plan splits.
fn split_states(plan: &Program) -> BTreeSet<String> {
    let (streams, names) = (suki_ir::infer(plan).0, names(plan, &[], str::to_string));
    let is_stateful = |op: &Op| matches!(op, Op::Scan { .. }) || matches!(op.kind(), Kind::Keyed | Kind::Aggregate);
    let split = plan.operator_ids().filter(|id| is_stateful(&plan.operator(*id).op) && is_spread(plan, &streams, *id));
    split.map(|id| names[id.index()].clone()).collect()
}

/// A program whose plan splits the handler of the leader.
#[cfg(test)]
pub const HANDLER: &str = r#"use std::collections::BTreeMap;
    process leader; cluster voters[2]; external clients;
    enum Event { Request(ClientId), Vote(u64) }
    enum Effect { Accept(u64), Chosen(ClientId, u64) }
    #[derive(Default)] struct Leader { next: u64, open: BTreeMap<u64, ClientId> }
    let requests = clients.input::<u64>("requests").send(leader).map(|(client, _)| Event::Request(client));
    let effects: Effect = requests.union(votes.map(|n| Event::Vote(n))).arrival_order()
        .scan(|| Leader::default(), #[cost_ns(50000)] |state, event, out| match event {
            Event::Request(client) => {
                state.next += 1;
                let n = state.next;
                state.open.insert(n, client);
                out.push(Effect::Accept(n));
            }
            Event::Vote(n) => {
                let Some(client) = state.open.remove(&n) else { return };
                out.push(Effect::Chosen(client, n));
            }
        })
        .unordered();
    let accepts = effects.filter_map(|it| match it { Effect::Accept(n) => Some(n), _ => None });
    #[rate(2.0)] let votes: u64 = accepts.broadcast(voters).send(leader).map(|(_, n)| n);
    clients.output("replies", effects.filter_map(|it| match it { Effect::Chosen(client, n) => Some((client, n)), _ => None }));"#;

/// A program whose watermark trails the unordered results of its own quorum.
#[cfg(test)]
pub const TRAILING: &str = r#"process p; cluster c[3]; external clients;
    let votes = clients.input::<u64>("slots").broadcast(c).map(|x| x.1).send(p);
    let done: u64 = votes.quorum(#[cost_ns(50000)] |slot| *slot, 2).until(marks, |slot| *slot);
    #[rate(0.0)] let marks: u64 = done.map(|slot| slot.saturating_sub(1_000)).send(p);
    clients.output("done", done.map(|slot| (ClientId::new(0), slot)));"#;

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
    fn a_correct_plan_is_kept_although_planning_finds_another() {
        let is_kept = |before, after| {
            let stored = counter("helper server_helper of server[3];", before, after, ".gather(server)");
            recheck("counter.plan", &counter("", "", "", ""), &stored, None).is_ok_and(|it| it.is_ok())
        };
        assert!(is_kept("", ".exchange(server_helper, |x| x.0.clone())"));
        assert!(is_kept(".exchange(server_helper, |x| x.1.user.clone())", ""));
        assert!(!is_kept(".exchange(server_helper, |x| x.1.note.clone())", ""));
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

    #[test]
    fn a_plan_that_routes_by_a_field_of_a_custom_encoding_is_kept() {
        let text = r#"#[transparent] struct Visit { user: u64, page: u64 }
            process server; external clients;
            let visits = clients.input::<Visit>("visits").send(server).arrival_order();
            let pages = visits.scan(|| std::collections::BTreeMap::<u64, u64>::new(), #[cost_ns(5000)] |counts, (client, visit), out| {
                *counts.entry(visit.user).or_insert(0) += 1;
                out.push((client, visit.page));
            });
            clients.output("pages", pages);
            workload { observe("pages", bag); }"#;
        let plan = |of: &Program| suki_driver::plan(of, &options_of(of, of).within(4)).unwrap().program().clone();
        let source = valid(&format!("impl Serialize for Visit {{}} {text}")).unwrap();
        // Releases up to 0.1.5 planned as if the encoding were derived.
        let stored = Program { items: source.items.clone(), ..plan(&valid(text).unwrap()) };
        assert_eq!([split_states(&stored).len(), split_states(&plan(&source)).len()], [1, 0]);
        assert!(recheck("visits.plan", &source, &stored, None).is_ok_and(|it| it.is_ok()), "{stored}");
    }

    #[test]
    fn a_plan_that_adds_types_is_kept() {
        let source = valid(HANDLER).unwrap();
        let plan = suki_driver::plan(&source, &Options::default().within(8)).unwrap();
        let stored = valid(&plan.program().to_string()).unwrap();
        assert!(stored.items.len() > source.items.len(), "{stored}");
        assert_eq!(proof(&source, &stored, Some(plan.certificate().clone())).err(), None);
    }

    #[test]
    fn a_plan_that_partitions_an_unordered_watermark_is_replaced() {
        let source = valid(TRAILING).unwrap();
        let mut options = options_of(&source, &source).within(8);
        options.target = options.target.for_stored_plans();
        let stored = suki_driver::plan(&source, &options).unwrap();
        let checked = recheck("votes.plan", &source, stored.program(), Some(stored.certificate().clone()));
        let Ok(Err(Unproved { why, replacement })) = checked else { panic!("it is kept:\n{}", stored.program()) };
        assert!(why.contains("a watermark may drop unfinished keys"), "{why}");
        assert_eq!(endangered_watermark(&source, replacement.program()), None);
    }

    #[test]
    fn a_plan_in_which_a_result_may_overtake_its_request_is_replaced() {
        let source = valid(
            r#"struct Job { id: u64 } process front; process worker; external clients;
            #[unique(id)] #[fixed_address] let jobs = clients.input::<Job>("jobs").send(front);
            let results = jobs.map(|(_, job)| job).send(worker).map(|job| (job.id, job.id / 3)).send(front);
            let pairs = jobs.map(|(client, job)| (job.id, client)).join(results);
            clients.output("replies", pairs.map(#[cost_ns(50_000)] |(_, reply)| reply));
            workload { observe("replies", bag); }"#,
        )
        .unwrap();
        let mut options = options_of(&source, &source).within(6);
        options.target = options.target.for_stored_plans();
        let stored = suki_driver::plan(&source, &options).unwrap();
        let checked = recheck("jobs.plan", &source, stored.program(), Some(stored.certificate().clone()));
        let Ok(Err(Unproved { why, replacement })) = checked else { panic!("it is kept:\n{}", stored.program()) };
        assert!(why.contains("overtake its request"), "{why}");
        assert_eq!(hazard(&source, replacement.program()), None);
    }

    #[test]
    fn a_plan_that_hashes_positions_is_kept() {
        let source = valid(
            r#"process p; cluster c[3]; external clients;
            #[rate(0.0)] let marks = clients.input::<u64>("marks").send(p).map(|x| x.1);
            let votes = clients.input::<u64>("slots").broadcast(c).map(|x| x.1).send(p);
            let done = votes.quorum(|slot| *slot, 2).until(marks, |slot| *slot);
            clients.output("done", done.map(|slot| (ClientId::new(0), slot)));"#,
        )
        .unwrap();
        let mut options = options_of(&source, &source).within(7);
        options.target = options.target.legacy();
        let stored = suki_driver::plan(&source, &options).unwrap().program().clone();
        assert!(find_proof_with(&source, &stored, &options_of(&source, &stored)).unwrap().is_err(), "{stored}");
        assert!(recheck("votes.plan", &source, &stored, None).is_ok_and(|it| it.is_ok()), "{stored}");
    }
}
