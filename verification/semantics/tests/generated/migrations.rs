//! Tests migrations between random plans without building them.
//!
//! A stand-in for each process saves a label in place of each state, through the descriptors and the snapshots that both back ends use.
//! After a migration, each operator must have its own label.

mod edits;
mod execution;
mod forged;
mod tagged;

use crate::pipelines::for_each_seed;
use crate::place::Plans;
use crate::program::read;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::blocks::block_key;
use suki_ir::check::{Vocabulary, operators_that_free};
use suki_ir::{AffinityKind, Op, OperatorId, Program};
use suki_meaning::{Choices, Seeded};
use suki_physical::{PhysicalPlan, State, StateLayout};
use suki_rewrites::analyses::epochs::Space;
use suki_rewrites::analyses::layout::{Route, Tracer};
use suki_rewrites::analyses::lineage::{Memo, position_of};
use suki_rewrites::{Distribution, Key};
use suki_runtime::keep::{Image, KeepError, Parts, Share, Stream};
use suki_runtime::wire::WireError;
use suki_runtime::{Net, Node, Sender};

const HEAD: &str = r#"process a; process b; cluster m[2]; cluster n[3]; external clients;
    let x = clients.input::<(u64, u64)>("x").send(a).map(|x| x.1);
    let y = clients.input::<(u64, u64)>("y").send(a).map(|x| x.1);
    let z = clients.input::<(u64, u64)>("z").send(a).map(|x| x.1);"#;
const STAGES: [&str; 4] = [".map(|x| (x.1, x.0))", ".filter(|x| x.1 > 0)", ".map(|x| (x.0, x.0))", ".send(b).send(a)"];
const TALLY: &str = ".key_by(|x| x.0).arrival_order().scan(|| 0u64, |n, x, out| { *n += 1; out.push(x); }).values()";
const STATES: [&str; 4] = [
    TALLY,
    TALLY,
    ".join(z).filter(|x| x.1.0 > 1).map(|x| (x.0, x.1.0 + x.1.1))",
    ".map(|x| (x.0, x)).join(z).map(|x| (x.0, ((x.1.0.1, x.1.0.0), x.1.1))).map(|x| (x.1.0.0 + x.0, x.1.0.1 + x.1.1))",
];

fn program(statements: &str) -> Program {
    read(&format!("{HEAD} {statements} clients.output(\"out\", all.map(|x| (ClientId::new(0), x)));"))
}

/// Draws the union of two branches, which both end with `last`.
fn branches(last: &str, random: &mut Seeded) -> String {
    let mut stages = || String::from_iter((0..random.choose(3)).map(|_| STAGES[random.choose(STAGES.len())]));
    let [one, other, both] = [stages(), stages(), stages()];
    let [first, second] = [["x", "y"], ["y", "x"], ["x", "x.filter(|x| x.0 > 1)"]][random.choose(3)];
    format!("{first}{one}{both}{last}.union({second}{other}{both}{last})")
}

/// The stateful operators of one process, each with its labels.
struct Process {
    /// `None` for a release that saves none.
    list: Option<String>,
    states: Vec<(&'static Stream, Vec<String>)>,
    /// The partition of each label that not all of them load, by the name of its new state.
    shares: BTreeMap<(&'static str, String), Share>,
}

impl Process {
    /// Returns the name in reports and flags of one of its states.
    fn label(&self, stream: &Stream) -> String {
        label(self.list.as_deref().unwrap_or("[]"), stream)
    }
}

/// Returns the name in reports and flags that a `list` has for a state.
fn label(list: &str, stream: &Stream) -> String {
    let all: Vec<serde_json::Value> = serde_json::from_str(list).expect("it is a list");
    let own = all.iter().find(|it| it["name"] == stream.name);
    own.and_then(|it| it["identity"]["label"].as_str()).unwrap_or(stream.name).into()
}

impl Node for Process {
    fn receive(&mut self, channel: u16, _: Sender, _: &[u8]) -> Result<(), WireError> {
        Err(WireError::Channel(channel))
    }
    fn turn(&mut self, _: &mut Net) {}
    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        self.list.iter().try_for_each(|list| parts.states(list))?;
        self.states.iter_mut().try_for_each(|(stream, labels)| {
            parts.of(stream);
            parts.table("", labels, &|label| {
                self.shares.get(&(stream.name, label.clone())).copied().unwrap_or(Share::All)
            })
        })
    }
}

fn header(plan: &PhysicalPlan, layout: &StateLayout, id: OperatorId, names: &[String]) -> &'static Stream {
    let State { op, location, meaning, key, .. } = layout.state(plan, id, "");
    let (name, location) = (names[id.index()].clone().leak(), location.to_string().leak());
    Box::leak(Box::new(Stream { name, op, location, meaning, key: key.leak(), ..Stream::default() }))
}

fn processes(program: &Program, label: impl Fn(OperatorId) -> String) -> Vec<Process> {
    let (plan, names) = (PhysicalPlan::of(program), suki_ir::state::names(program, &[], str::to_string));
    let layout = StateLayout::of(&plan);
    let state = |id: OperatorId| {
        (header(&plan, &layout, id, &names), vec![label(plan.stages.as_ref().map_or(id, |it| it.origin(id)))])
    };
    let lists = layout.lists(&plan, |id| &names[id.index()]);
    let all = plan.topology.processes.iter().zip(lists).map(|(process, list)| {
        let own = plan.order().filter(|id| process.locations.contains(&plan.at(*id)));
        let is_saved = |id: &OperatorId| match plan.op(*id) {
            Op::Scan { .. } | Op::Persist | Op::Delta | Op::DeferTick { .. } => !plan.is_per_epoch(*id),
            Op::Unique => plan.clock(*id).is_none() && plan.scope(*id).is_none(),
            op => matches!(op, Op::Join { .. } | Op::Quorum { .. }) && plan.clock(*id).is_none(),
        };
        let states = own.filter(is_saved).map(state);
        Process { list: Some(list), states: states.collect(), shares: BTreeMap::new() }
    });
    all.collect()
}

/// Returns the label of each new operator with the one that it has loaded, or the reason for a refusal.
fn migrated(mut old: Vec<Process>, new: Vec<Process>) -> Result<BTreeSet<[String; 2]>, String> {
    let images = Vec::from_iter(old.iter_mut().map(|process| Image::of(process).expect("it is written to memory")));
    let (mut found, mut continued) = (BTreeSet::new(), BTreeSet::<(String, String)>::new());
    for mut process in new {
        let own = Vec::from_iter(process.states.iter_mut().map(|(_, labels)| labels.remove(0)));
        let (report, _) = Image::load(&images, Some(0), &[], &mut process).map_err(|error| error.to_string())?;
        continued.extend(report.into_iter().filter_map(|it| it.before).map(|it| (it.location, it.name)));
        found.extend(own.into_iter().zip(process.states).map(|(own, (_, loaded))| [own, loaded.concat()]));
    }
    // The supervisor refuses a state that no operator has loaded.
    let saved = old.iter().flat_map(|process| process.states.iter().map(move |state| (process, state)));
    let filled = saved.filter(|(_, (_, labels))| !labels.is_empty());
    let mut names = filled.map(|(process, (stream, _))| (stream.location.to_string(), process.label(stream)));
    names.find(|name| !continued.contains(name)).map_or(Ok(found), |(_, name)| Err(format!("--drop {name}")))
}

fn without_lists(all: Vec<Process>) -> Vec<Process> {
    all.into_iter().map(|process| Process { list: None, ..process }).collect()
}

/// The label is the e-class, of which each state has its own.
#[test]
fn each_operator_of_a_plan_gets_its_own_state() {
    for_each_seed(120, |random, _| {
        let source = program(&format!("let all = {};", branches(STATES[random.choose(STATES.len())], random)));
        let plans = Plans::exact(&source);
        let plan = plans.draw_stored(random)?;
        let written = || processes(&source, |id| format!("{:?}", plans.class(id)));
        let planned = || processes(&plan.program, |id| format!("{:?}", plan.classes[id.index()]));
        let [there, back] = [migrated(written(), planned()), migrated(planned(), written())];
        let is_right =
            [&there, &back].iter().all(|it| it.as_ref().is_ok_and(|all| all.iter().all(|[own, loaded]| own == loaded)));
        Some(if is_right { Ok(()) } else { Err(format!("{there:?}, {back:?}\n{source}\n{}", plan.program)) })
    });
}

/// Plans may replace the closures before this join. It is renamed too, so only the hashes of its source identify it.
#[test]
fn a_state_behind_new_closures_is_recognized() {
    let source = program(
        "let wide: ((u64, u64), (u64, u64)) = x.map(|x| (x, x)); let near = wide.send(b).map(|x| x.0).map(|x| (x.1, x.0)).send(a);
        let joined = near.join(z).map(|x| x.1); let all = joined.filter(|x| x.0 > x.1).send(b);",
    );
    let (plans, renamed) = (Plans::exact(&source), read(&source.to_string().replace("joined", "paired")));
    for_each_seed(60, |random, _| {
        let plan = plans.draw_stored(random)?.program;
        let found = migrated(processes(&renamed, |_| "join".into()), processes(&plan, |_| "join".into()));
        Some(if found == Ok([["join"; 2].map(String::from)].into()) {
            Ok(())
        } else {
            Err(format!("{found:?}\n{plan}"))
        })
    });
}

/// Paths of which no two are certain to have the same results, although many have the same closures.
const PATHS: [&str; 10] = [
    "x",
    "x",
    "x.unique()",
    "x.batch(t).unique().all_ticks()",
    "x.filter(|x| x.0 > 1)",
    "x.broadcast(m).send(a).map(|x| x.1)",
    "x.broadcast(n).send(a).map(|x| x.1)",
    "x.broadcast(n).send(a).quorum(|x| *x, 2)",
    "x.broadcast(n).send(a).quorum(|x| *x, 3)",
    "x.join(y).map(|x| x.1)",
];
const PATHS_IN_EPOCHS: [&str; 4] = [
    "u.join(v).map(|x| x.1)",
    "v.join(u).map(|x| x.1)",
    "u.union(v.filter(|x| x.0 > 1))",
    "u.filter(|x| x.0 > 1).union(v)",
];

/// A version is the union of some branches, which end in the same state. The label is the number in the `filter` behind that state.
#[test]
fn similar_states_of_one_statement_are_not_added_removed_or_reordered_silently() {
    for_each_seed(20, |random, _| {
        let epoch = "epoch e at a: batches(2ms); let u = x.batch(e); let v = y.batch(e);";
        let flow = format!(
            "tick t at a; flow tally(x) {{ let sums = x{}; sums.values() }}",
            TALLY.trim_end_matches(".values()")
        );
        let kinds = [
            (&PATHS[..], "tick t at a;", TALLY),
            (&PATHS, &flow, ".tally()"),
            (&PATHS_IN_EPOCHS, epoch, ".persist().all_ticks()"),
        ];
        let (paths, head, state) = kinds[random.choose(kinds.len())];
        let (first, step, far) =
            (random.choose(paths.len()), 1 + random.choose(2), STAGES[0].repeat(2 * random.choose(2)));
        let version = |branches: &[usize]| {
            let branch =
                |at: &usize| format!("{}{far}{state}.filter(|x| x.1 > {at})", paths[(first + at * step) % paths.len()]);
            let united =
                branches.iter().map(branch).reduce(|all, next| format!("{all}.union({next})")).expect("there is one");
            let program = program(&format!("{head} let all = {united};"));
            let readers = program.consumers();
            processes(&program, |id| {
                let filter = readers[id.index()]
                    .iter()
                    .flat_map(|next| &readers[next.index()])
                    .map(|it| &program.operator(*it).op);
                filter
                    .filter_map(|op| if let Op::Filter(it) = op { it.text().rsplit(' ').next() } else { None })
                    .collect()
            })
        };
        let labels = |old: &[usize], new: &[usize]| {
            let all = migrated(version(old), version(new))?;
            Ok::<_, String>(Vec::from_iter(all.iter().filter(|it| !it[0].is_empty()).map(|it| it.join("<"))).join(" "))
        };
        let found = [labels(&[0, 1], &[0, 1]), labels(&[0, 1], &[1, 0]), labels(&[0], &[0, 1]), labels(&[0, 1], &[0])];
        let is_right = found[0].as_deref() == Ok("0<0 1<1")
            && found[1..].iter().all(|it| it.as_ref().is_err_and(|why| why.contains("--drop")));
        Some(if is_right { Ok(()) } else { Err(format!("{found:?} for {} + {step}{far}{state}", paths[first])) })
    });
}

/// A version reorders or replaces the uses of a flow, and may edit the operators before them. Each use has its own `let`, so it keeps
/// its state.
#[test]
fn an_edited_version_gives_no_state_to_another_use() {
    const INPUTS: [&str; 4] = ["x.filter(|x| x.0 > 1)", "x.filter(|x| x.0 < 2)", "y.unordered()", "z.unordered()"];
    for_each_seed(30, |random, _| {
        let flow = format!("flow tally(x) {{ let sums = x{}; sums.values() }}", TALLY.trim_end_matches(".values()"));
        let (state, edit) = ([TALLY, ".tally()"][random.choose(2)], ["", STAGES[1]][random.choose(2)]);
        let version = |[one, other]: [usize; 2], edit: &str| {
            let (first, second) = (INPUTS[one], INPUTS[other]);
            let program = program(&format!(
                "{flow} let in{one} = {first}; let in{other} = {second};
                let of{one} = in{one}{edit}{state}; let of{other} = in{other}{edit}{state}; let all = of{one}.union(of{other});"
            ));
            processes(&program, |id| {
                let path = std::iter::successors(Some(id), |id| program.operator(*id).inputs.first().copied());
                path.filter_map(|id| program.operator(id).name.clone()).filter(|it| it.starts_with("in")).collect()
            })
        };
        let [old, new] = [[[0, 1], [1, 0]], [[0, 2], [2, 0]], [[0, 2], [0, 3]], [[0, 2], [3, 0]]][random.choose(4)];
        let found = migrated(version(old, ""), version(new, edit));
        let is_right = match &found {
            Ok(all) => !new.contains(&3) && all.iter().all(|[own, loaded]| own == loaded),
            Err(why) => new.contains(&3) && why.starts_with("--drop of2"),
        };
        Some(if is_right { Ok(()) } else { Err(format!("{found:?} from {old:?} to {new:?}{edit}{state}")) })
    });
}

/// A plan removes `once`, which then has no record of its elements. An edit that puts it behind another state must be refused.
#[test]
fn a_removed_unique_stays_behind_the_state_that_has_its_elements() {
    for_each_seed(40, |random, _| {
        let state = [".unique()", ".broadcast(n).send(a).quorum(|x| *x, 2)"][random.choose(2)];
        let both = format!("let own: (u64, u64) = x{state}; let other: (u64, u64) = y{state};");
        let added = format!("let new: (u64, u64) = z{state}; let once = new");
        let [source, edited] = ["let once = own", ["let once = other", &added][random.choose(2)]]
            .map(|once| program(&format!("{both} {once}.unique(); let all = own.union(other).union(once);")));
        let plan = Some(Plans::of(&source).draw(random)?.program)
            .filter(|it| it.metadata.omitted.iter().any(|state| state.name.ends_with("once")))?;
        let edited = if random.choose(2) == 0 { Plans::of(&edited).draw(random)?.program } else { edited };
        let states = |program: &Program| processes(program, |_| "old".into());
        let [same, changed] = [&source, &edited].map(|new| migrated(states(&plan), states(new)));
        let is_right = same.is_ok() && changed.as_ref().is_err_and(|why| why.contains("`once`"));
        Some(if is_right { Ok(()) } else { Err(format!("{same:?}, {changed:?}\n{plan}\n{edited}")) })
    });
}

/// After a migration, a pipeline withholds a repeated element exactly if one of its `unique` operators is durable, also by fusion.
#[test]
fn a_plan_remembers_duplicates_as_long_as_its_source() {
    let remembers = |program: &Program, fused: &str| {
        let is_durable = |at| program.is_durable(at) || program.location(program.root_of(at)).name == fused;
        let mut all = program.operators.iter().zip(suki_ir::infer(program).0);
        all.any(|(operator, stream)| operator.op == Op::Unique && is_durable(stream.at))
    };
    for_each_seed(120, |random, _| {
        let [p, q, c] = [(); 3].map(|()| ["", "", "#[durable]"][random.choose(3)]);
        let partner = ["b", "p", "q"][random.choose(3)];
        let paths = [".send(q)", ".unique().send(q)", ".broadcast(c)", ".broadcast(c).send(q).map(|x| x.1)"];
        let path = paths[random.choose(paths.len())];
        let source = program(&format!(
            "{p} process p; {q} process q; {c} cluster c[2]; #[durable] process d; colocate(d, {partner});
            let all = x.send(d).send(p){path}.unique();"
        ));
        let plans = Plans::of(&source);
        let plan = plans.draw_with(&plans.choices(|_, _| true), random)?.program;
        let fused = if plan.groups(AffinityKind::Fuse).is_empty() { "" } else { partner };
        let is_right = remembers(&plan, fused) == remembers(&source, fused);
        Some(if is_right { Ok(()) } else { Err(format!("{source}\n{plan}")) })
    });
}

/// A key that is sent again after a migration passes every `unique` that is not durable. A durable `join` or `quorum` must still know it.
#[test]
fn state_is_freed_only_if_no_key_returns_after_a_migration() {
    for_each_seed(60, |random, _| {
        let [p, q, r] = [(); 3].map(|()| ["", "#[durable]"][random.choose(2)]);
        let [at_p, at_q] = [(); 2].map(|()| ["", ".unique()"][random.choose(2)]);
        let (middle, hop, last) = [
            ("process q", "send", "let pairs = keys.map(|key| (key, ())); let all = pairs.join(pairs);"),
            ("cluster q[2]", "broadcast", "let all = keys.quorum(|key| *key, 2);"),
        ][random.choose(2)];
        let source = program(&format!(
            "#[durable] process d; {p} process p; {q} {middle}; {r} process r; let ids: u64 = x.map(|x| x.0).send(d);
            let keys = ids.send(p){at_p}.{hop}(q){at_q}.send(r); {last}"
        ));
        let protects = |(disk, unique): (&str, &str)| !unique.is_empty() && (!disk.is_empty() || r.is_empty());
        let may_free = [(p, at_p), (q, at_q)].into_iter().any(protects);
        Some(if operators_that_free(&source).contains(&true) == may_free { Ok(()) } else { Err(source.to_string()) })
    });
}

/// The label is the origin that the certificate states.
#[test]
fn each_operator_of_a_plan_with_epochs_gets_its_own_state() {
    for_each_seed(20, |random, _| {
        let steps = Vec::from_iter((0..3).map(|_| (random.choose(30), random.choose(3))));
        let source = read(&crate::scopes::text(&steps, ".send(b).send(a)"));
        let streams = suki_ir::infer(&source).0;
        let space = Space::of(&source, &streams, &Vocabulary::of(&source).open(), false);
        let choice = space.widest(source.location_ids().collect(), random.choose(2) == 0);
        let (plan, certificate) =
            space.draft(&choice, &|_| 2).finish(&suki_optimizer::certificate_as_written(&source, &streams));
        let written = || processes(&source, |id| format!("{id:?}"));
        let planned = || processes(&plan, |id| format!("{:?}", certificate.origins[id.index()].source));
        let found = [migrated(written(), planned()), migrated(planned(), written())];
        let is_right =
            found.iter().all(|all| all.as_ref().is_ok_and(|all| all.iter().all(|[own, loaded]| own == loaded)));
        Some(if is_right { Ok(()) } else { Err(format!("{found:?}\n{plan}")) })
    });
}

/// The checker has validated the distribution in the certificate.
#[test]
fn entries_go_to_the_partition_that_the_certificate_states() {
    for_each_seed(120, |random, _| {
        let (field, united) = (random.choose(2), branches("", random));
        let tally = TALLY.replace("x.0", &format!("x.{field}"));
        let source =
            program(&format!("let any = z.filter(|x| x.0 > 0); let all = any.union({united}).unique(){tally};"));
        let (plans, key) = (Plans::of(&source), Key::Path(vec![field.to_string()]));
        let stated = Distribution::Hash(key.clone());
        let targets =
            plans.choices(|site, choice| choice.rule == "implement-unique" && site.place.distribution == stated);
        let plan = plans.draw_with(&targets, random).filter(|plan| plan.is_accepted)?.program;
        let (unique, streams) = (plan.operators.iter().find(|it| it.op == Op::Unique)?, suki_ir::infer(&plan).0);
        let route = Tracer::new(&plan, &streams, Memo::of(&plan), false).route(unique.inputs[0], &Key::whole());
        Some(if route == Some(Route::Hashed(key)) { Ok(()) } else { Err(format!("another route in\n{plan}")) })
    });
}

#[test]
fn entries_go_to_the_partition_of_their_block() {
    for_each_seed(40, |random, _| {
        let (field, united) = (random.choose(2), branches("", random));
        // The branches may make both fields equal, but `z` leaves only one right route.
        let source = program(&format!("let all = z.union({united}).unique().send(b).in_order(|x| x.{field});"));
        let plans = Plans::of(&source);
        let targets = plans.choices(|site, choice| {
            choice.rule == "implement-unique"
                && matches!(&site.place.distribution, Distribution::Hash(key) if position_of(key).is_some())
        });
        let drawn = plans.draw_with(&targets, random)?;
        let (plan, block) = (&drawn.program, Key::Closure(block_key(&[field.to_string()])));
        let (unique, streams) = (plan.operators.iter().find(|it| it.op == Op::Unique)?, suki_ir::infer(plan).0);
        let route = Tracer::new(plan, &streams, Memo::of(plan), false).route(unique.inputs[0], &Key::whole());
        Some(if drawn.is_accepted && route == Some(Route::Hashed(block)) { Ok(()) } else { Err(plan.to_string()) })
    });
}

/// Returns the processes of a version in which `T` is a flow with a state. Each state has the name of its input as its label.
fn version(statements: &str) -> Vec<Process> {
    let program = program(&statements.replace(".T", &format!("{}{TALLY}", STAGES[0])));
    processes(&program, |id| {
        let first = std::iter::successors(Some(id), |id| program.operator(*id).inputs.first().copied());
        first.filter_map(|id| program.operator(id).name.clone()).last().expect("each input has a name")
    })
}

#[track_caller]
fn check(old: Vec<Process>, new: &str, expect: &str) {
    let found = migrated(old, version(new)).map(|all| Vec::from_iter(all.iter().map(|it| it.join("<"))).join(" "));
    assert!(found.as_ref().map_or_else(|why| why.contains(expect), |found| found == expect), "{found:?}");
}

#[test]
fn another_use_of_a_flow_starts_empty() {
    let [old, new] = ["let all = x.T;", "let added = y.T; let all = x.T.union(added);"];
    check(version(old), new, "x<x y<");
    check(without_lists(version(old)), new, "x<x y<");
    check(version(old), "let all = x.T.union(y.T);", "--drop all");
}

#[test]
fn a_removed_use_of_a_flow_must_be_dropped() {
    check(version("let other = y.T; let all = x.T.union(other);"), "let all = x.T;", "--drop other");
}

#[test]
fn a_new_use_of_a_flow_does_not_inherit_a_removed_one() {
    check(
        version("let likes = x.T; let all = likes.union(z);"),
        "let views = y.T; let all = views.union(z);",
        "--drop likes",
    );
}

#[test]
fn uses_of_a_flow_in_one_statement_continue_only_while_it_is_unchanged() {
    let (old, changed) = ("let all = x.T.union(y.T);", format!("{}{}", STAGES[0], TALLY.replace("+= 1", "+= 2")));
    check(version(old), &format!("let added = z.T; {old}"), "x<x y<y");
    check(version(old), "let one = y.T; let two = x.T; let all = one.union(two);", "x<x y<y");
    check(version(old), "let all = y.T.union(x.T);", "--rename all:scan:1=all:scan:2");
    check(version(old), &format!("let all = x{changed}.union(y{changed});"), "without a `let` of their own");
    check(version(old), &format!("let all = y{changed}.union(x{changed});"), "without a `let` of their own");
    let other = format!("let all = x{}.T.union(x{changed});", STAGES[1]);
    check(version("let all = x.T;"), &other, "--drop all");
}

#[test]
fn without_lists_only_names_distinguish_the_uses_of_a_flow() {
    let [unnamed, named] = ["let all = x.T.union(y.T);", "let other = y.T; let all = x.T.union(other);"];
    check(without_lists(version(unnamed)), unnamed, "--rename");
    check(without_lists(version(named)), named, "x<x y<y");
}

#[test]
fn without_lists_edited_uses_of_a_flow_are_not_paired_by_position() {
    let state = TALLY.trim_end_matches(".values()");
    let old = format!("flow tally(v) {{ let sums = v{state}; sums.values() }} let all = x.tally().union(y.tally());");
    let new = old.replace("x.tally().union(y", "y.tally().union(x").replace("+= 1", "+= 2");
    check(without_lists(version(&old)), &old.replace("x.tally().union(y", "y.tally().union(x"), "--rename");
    check(without_lists(version(&old)), &new, "--rename");
}

#[test]
fn without_lists_renamed_uses_of_a_flow_are_not_lost() {
    let old = "let one = y.T; let two = z.T; let all = x.T.union(one).union(two);";
    check(without_lists(version(old)), &old.replace("one", "first").replace("two", "second"), "--drop one_scan");
}

#[test]
fn the_names_that_a_split_plan_spells_out_are_only_positions() {
    let mark = "version 1; handler h; role hold; rule split-with-copies; operator 0; closures 0; meaning 0";
    let state = TALLY.trim_end_matches(".values()");
    let split = format!(
        "let h = z.arrival_order().scan(#[part({mark:?})] || 0u8, |_, x, out| out.push(x));
        let all_scan = x{stage}{state}; let all_scan_2 = y{stage}{state}; let all = all_scan.values().union(all_scan_2.values()).union(h);",
        stage = STAGES[0]
    );
    check(without_lists(version("let all = x.T.union(y.T);")), &split, "--rename");
}
