//! The requests, timer events and crashes under which the interpreter runs each check.

use super::Args;
use super::server::Server;
use crate::input::read;
use crate::problem::Problem;
use suki_ir::{LocationKind, Program};
use suki_meaning::{Bounds, InterpretError, Seeded};

/// The number of clients of a random schedule.
const CLIENTS: u32 = 3;
/// The requests of all clients where generated code is compared with the interpreter.
const COMPARED_REQUESTS: u64 = 24;
/// The events of each timer where generated code is compared with the interpreter.
const COMPARED_BEATS: u32 = 8;

/// A location of the source, and the number of a member or client.
type Member = (String, u32);

/// Returns the bounds of the model checks, in which each request has its own client.
pub fn explored(args: &Args, source: &Server) -> Result<Bounds, InterpretError> {
    let requests = if read::is_driven(&source.program) { args.requests } else { 0 };
    let inputs = (0..requests).map(|i| Ok(vec![source.request(i.into(), 1)?])).collect::<Result<_, _>>()?;
    Ok(Bounds {
        inputs,
        beats_max: args.beats,
        randoms: vec![0, 1],
        ..with_crashes(args, &source.program, args.requests)
    })
}

/// Returns the bounds of the random schedules. Without `--crash`, a client and all members that both programs have may crash.
pub fn scheduled(args: &Args, source: &Program, plan: &Program) -> Bounds {
    let (mut bounds, mut random) = (with_crashes(args, source, CLIENTS), Seeded::new(args.seed));
    if args.crash.is_empty() {
        let of_plan = members(plan, 1);
        bounds.crashes = members(source, 1).into_iter().filter(|member| of_plan.contains(member)).collect();
        bounds.crashes_max = u32::MAX;
    }
    let randoms = (0..8).map(|small| if small < 4 { small } else { random.next_u64() }).collect();
    Bounds { inputs: vec![Vec::new(); CLIENTS as usize], beats_max: u32::MAX, randoms, ..bounds }
}

/// Returns the bounds under which the code of `program` is compared with the interpreter: many requests, and a crash.
pub fn compared(program: &Program, source: &Server, seed: u64) -> Result<Bounds, InterpretError> {
    let mut inputs = vec![Vec::new(); CLIENTS as usize];
    // The server draws only 0 and 1 from low seeds, and the workload's own values from high ones.
    let seed = if seed.is_multiple_of(2) { 1 } else { seed | 1 << 63 };
    for i in (0..COMPARED_REQUESTS).filter(|_| read::is_driven(&source.program)) {
        inputs[i as usize % CLIENTS as usize].push(source.request(i, seed)?);
    }
    let (randoms, crashes) = (vec![0, 1, 2, 3], members(program, 0));
    Ok(Bounds { inputs, beats_max: COMPARED_BEATS, randoms, crashes, crashes_max: 1, ..Bounds::default() })
}

/// Checks that each `--crash` names something that can crash.
pub fn check_crashes(args: &Args, program: &Program) -> Result<(), Problem> {
    let Some(who) = args.crash.iter().find(|who| named(program, who, 1).is_empty()) else { return Ok(()) };
    Err(Problem::could_not_run(format!(
        "--crash: `{who}` is not a process, a cluster member or the location of the clients"
    )))
}

fn with_crashes(args: &Args, program: &Program, clients: u32) -> Bounds {
    let crashes = args.crash.iter().flat_map(|who| named(program, who, clients)).collect();
    let fused = args.search.colocate.iter().map(|group| group.0.clone()).collect();
    Bounds { crashes, crashes_max: args.crash.len() as u32, fused, ..Bounds::default() }
}

/// Lists the processes, the cluster members, and a number of `clients`.
fn members(program: &Program, clients: u32) -> Vec<Member> {
    let of_location = |at| {
        let count = match program.location(at).kind {
            LocationKind::Process | LocationKind::Cluster { .. } => program.members(at),
            LocationKind::External => clients,
            LocationKind::Helper { .. } => 0,
        };
        (0..count).map(move |member| (program.location(at).name.clone(), member))
    };
    program.location_ids().flat_map(of_location).collect()
}

/// Lists the members that `leader`, `acceptors[1]` or `clients` names.
fn named(program: &Program, who: &str, clients: u32) -> Vec<Member> {
    let is_named = |(name, member): &Member| {
        let is_client =
            program.location_named(name).is_some_and(|at| program.location(at).kind == LocationKind::External);
        if is_client { name == who } else { who == format!("{name}[{member}]") || name == who && *member == 0 }
    };
    members(program, clients).into_iter().filter(is_named).collect()
}
