//! `--emit terraform`: nodes for a plan, in clusters that are there. `suki-opt deploy` selects nodes by their type of machine and
//! their region, and both clouds label theirs with these.

mod aws;
mod google;

use crate::problem::Problem;
use crate::ui::Ui;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use suki_codegen::deploy::{host_name, region_of_zone};
use suki_cost_model::{Cloud, Provider, Target};
use suki_driver::CheckedPlan;
use suki_ir::{AffinityKind, LocationId};

/// A location with its helpers, and all locations that share processes with them: each member has a node.
#[derive(Default)]
struct Family {
    /// The first of the locations.
    name: String,
    members: u32,
    /// Cores that a member and its helpers use at most, as predicted, or as the program wishes.
    cores: f64,
    /// The type of machine and the region that the locations name.
    machine: Option<String>,
    region: Option<String>,
}

/// Nodes of one type in one place.
struct Pool {
    /// What it is called after.
    program: String,
    machine: String,
    /// None: that of the cluster.
    region: Option<String>,
    /// None: all of the cluster.
    zone: Option<String>,
    /// What the names of things of this region end with; empty where there is no other region.
    suffix: String,
    nodes: u32,
}

impl Pool {
    /// The name of the pool in the file.
    fn key(&self) -> String {
        let zone = self.zone.as_ref().map_or(String::new(), |zone| format!("_{zone}"));
        identifier(&format!("{}_{}{}{zone}", self.program, self.machine, self.suffix))
    }

    /// The name of the pool in its cluster.
    fn name(&self, letters_max: usize) -> String {
        let zone = self.zone.as_ref().map_or(String::new(), |zone| format!("_{zone}"));
        host_name(&identifier(&format!("{}_{}{zone}", self.program, self.machine)), letters_max)
    }
}

/// The file for the plan of `program`.
pub fn file(plan: &CheckedPlan, program: &str, ui: &Ui) -> Result<String, Problem> {
    let target = &plan.options().target;
    let Some(cloud) = &target.cloud else { return Err(no_cloud(target)) };
    let families = families(plan);
    for Family { name, machine, .. } in &families {
        if let Some(machine) = machine.as_ref().filter(|machine| !cloud.provider.has(machine)) {
            return Err(Problem::failed(format!("{} has no `{machine}`, which `{name}` wishes for", cloud.provider))
                .help("change `#[machine(..)]`, or choose the --target of another cloud"));
        }
    }
    let pools = pools(program, &families, cloud, target, ui);
    pools.iter().try_for_each(check_literal)?;
    let title = format!("Nodes for {program}. `suki-opt deploy` selects them by their type and region");
    let file = match cloud.provider {
        Provider::Google => google::file(&pools),
        Provider::Aws => aws::file(&pools),
    };
    let mut whole = Map::from_iter([("//".to_string(), json!(title))]);
    whole.extend(file);
    Ok(format!("{:#}\n", Value::Object(whole)))
}

/// Refuses a machine type or place that Terraform would evaluate as a template. No cloud has such a name.
fn check_literal(pool: &Pool) -> Result<(), Problem> {
    let mut names = [Some(&pool.machine), pool.zone.as_ref(), pool.region.as_ref()].into_iter().flatten();
    match names.find(|name| name.contains("${") || name.contains("%{")) {
        None => Ok(()),
        Some(name) => {
            Err(Problem::failed(format!("--emit terraform: Terraform would evaluate `{name}` as a template"))
                .help("write the name itself in `#[machine(..)]`, `#[region(..)]` or the target file"))
        }
    }
}

fn no_cloud(target: &Target) -> Problem {
    let has_cloud = |name: &&str| Target::shipped(name).is_some_and(|target| target.cloud.is_some());
    let known = Target::names().into_iter().filter(has_cloud).collect::<Vec<_>>().join(" and ");
    Problem::could_not_run(format!(
        "--emit terraform: the target `{}` does not say whose machines it describes",
        target.name
    ))
    .help(format!("{known} do; in a target file it is `provider` and `machine` under `[cloud]`"))
}

fn families(plan: &CheckedPlan) -> Vec<Family> {
    let program = plan.program();
    let merged = program.groups(AffinityKind::Fuse);
    let mut families: BTreeMap<Vec<LocationId>, Family> = BTreeMap::new();
    for role in &plan.after().roles {
        let home = program.family(role.location);
        let group = merged.iter().find(|group| group.contains(&home)).cloned().unwrap_or_else(|| vec![home]);
        let wishes = || group.iter().map(|at| &program.location(*at).wishes);
        let (machine, region) = (wishes().find_map(|it| it.machine.clone()), wishes().find_map(|it| it.region.clone()));
        let name = program.location(group[0]).name.clone();
        let predicted = role.load * plan.options().target.machine.process_share();
        let wished = program.location(home).wishes.cpu_milli.map_or(0.0, |milli| f64::from(milli) / 1e3);
        let family = families.entry(group).or_insert_with(|| Family { name, machine, region, ..Family::default() });
        family.members = family.members.max(role.members);
        family.cores += predicted.max(wished) * f64::from(role.parts);
    }
    families.into_values().collect()
}

/// As many nodes as members, more where a family is too large for one.
fn pools(program: &str, families: &[Family], cloud: &Cloud, target: &Target, ui: &Ui) -> Vec<Pool> {
    let mut nodes: BTreeMap<(Option<&str>, &str), u32> = BTreeMap::new();
    for Family { name, members, cores, machine, region } in families {
        let machine = machine.as_deref().unwrap_or(&cloud.machine);
        // Of other types nobody has said how many cores they have.
        let each = if machine == cloud.machine { (cores / target.machine.cores).ceil().max(1.0) } else { 1.0 };
        if each > 1.0 {
            ui.warning(
                &format!("`{name}` with its helpers uses {cores:.1} cores, and a {machine} has {}", target.machine.cores),
                "`deploy --fault-domain zone` spreads them over several nodes; or name a larger type with `#[machine(..)]`",
            );
        }
        *nodes.entry((region.as_deref(), machine)).or_default() += members * each as u32;
    }
    let region = |place: &str| region_of_zone(place).unwrap_or(place).to_string();
    let regions: BTreeSet<String> = nodes.keys().filter_map(|(place, _)| place.map(region)).collect();
    if regions.len() > 1 {
        let names = regions.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        ui.warning(
            &format!("a cluster of {} stands in one region, and the program in {names}", cloud.provider),
            "`deploy` needs one cluster that has nodes in all of them; plain hosts can be anywhere",
        );
    }
    let pool = |((place, machine), nodes): ((Option<&str>, &str), u32)| {
        let region = place.map(region);
        let suffix = region.as_ref().filter(|_| regions.len() > 1).map(|region| format!("_{}", identifier(region)));
        Pool {
            program: program.into(),
            machine: machine.into(),
            region,
            zone: place.filter(|place| region_of_zone(place).is_some()).map(str::to_string),
            suffix: suffix.unwrap_or_default(),
            nodes,
        }
    };
    nodes.into_iter().map(pool).collect()
}

/// `text` as Terraform takes it for a name.
fn identifier(text: &str) -> String {
    text.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '_' }).collect()
}

/// What each provider's file begins with.
fn required(name: &str, version: &str) -> (String, Value) {
    let provider = json!({ name: { "source": format!("hashicorp/{name}"), "version": version } });
    ("terraform".into(), json!({ "required_providers": provider }))
}

/// The expression `text` as a value.
fn expression(text: &str) -> Value {
    json!(format!("${{{text}}}"))
}
