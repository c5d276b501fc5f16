//! Terraform configurations that add the nodes for a plan to an existing cluster.
//!
//! Pods select nodes by machine type and region, and both supported clouds label their nodes with these.

mod aws;
mod google;

use crate::{Error, Result};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use suki_codegen::deploy::host_name;
use suki_cost_model::{Cloud, Estimate, Gateway, Provider, RoleEstimate, Target};
use suki_ir::{AffinityKind, Program, region_of_zone};

/// A reason why the nodes may not suit the plan.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages document the variants")]
pub enum Warning {
    #[error("`{location}` requests {cores:.1} cores, but a {machine} has fewer than {available} for pods")]
    NodeTooSmall { location: String, cores: f64, machine: String, available: f64 },
    #[error("a cluster on {provider} is limited to one region, but the program uses {regions}")]
    SeveralRegions { provider: Provider, regions: String },
}

/// One member of a location, a helper or colocated locations. It gets a node for each of its machines in the prediction.
struct Role {
    /// The location that it belongs to.
    name: String,
    machines: u32,
    /// The cores that one process requests explicitly.
    cores: f64,
    /// The machine type and the region that the locations request.
    machine: Option<String>,
    region: Option<String>,
}

/// Nodes of one type in one place.
struct Pool {
    /// The program, after which the pool is named.
    program: String,
    machine: String,
    /// `None` selects the cluster's region.
    region: Option<String>,
    /// `None` selects all zones of the cluster.
    zone: Option<String>,
    /// The suffix of the names in this region; empty if there is only one region.
    suffix: String,
    nodes: u32,
}

impl Pool {
    /// Returns the name of the Terraform resource.
    fn key(&self) -> String {
        let zone = self.zone.as_ref().map_or(String::new(), |zone| format!("_{zone}"));
        // An identifier cannot begin with a digit.
        let prefix = if self.program.starts_with(|first: char| first.is_ascii_digit()) { "_" } else { "" };
        identifier(&format!("{prefix}{}_{}{}{zone}", self.program, self.machine, self.suffix))
    }

    /// Returns the name of the pool in its cluster.
    fn name(&self, letters_max: usize) -> String {
        let zone = self.zone.as_ref().map_or(String::new(), |zone| format!("_{zone}"));
        host_name(&identifier(&format!("{}_{}{zone}", self.program, self.machine)), letters_max)
    }
}

/// Returns the configuration for a `plan` with this cost `estimate`, as JSON. `program` is the name of the program.
pub fn configuration(
    program: &str,
    plan: &Program,
    estimate: &Estimate,
    target: &Target,
) -> Result<(String, Vec<Warning>)> {
    let cloud = target.cloud.as_ref().ok_or_else(|| Error::NoCloud(target.name.clone()))?;
    let mut roles = roles(plan, estimate);
    if estimate.gateways() > 0 {
        let region = roles.first().and_then(|role| role.region.clone());
        roles.push(Role {
            name: Gateway::NAME.into(),
            machines: estimate.gateways(),
            cores: 0.0,
            machine: None,
            region,
        });
    }
    for Role { name, machine, .. } in &roles {
        if let Some(machine) = machine.clone().filter(|machine| !cloud.provider.has(machine)) {
            return Err(Error::UnknownMachine { provider: cloud.provider, machine, location: name.clone() });
        }
    }
    let mut warnings = Vec::new();
    let pools = pools(program, &roles, cloud, target, &mut warnings);
    pools.iter().try_for_each(check_literal)?;
    let title = format!("Nodes for {program}. `suki-opt deploy` selects them by their type and region");
    let file = match cloud.provider {
        Provider::Google => google::file(&pools),
        Provider::Aws => aws::file(&pools),
    };
    let mut whole = Map::from_iter([("//".to_string(), json!(title))]);
    whole.extend(file);
    Ok((format!("{:#}\n", Value::Object(whole)), warnings))
}

/// Refuses a machine type or place that Terraform would evaluate as a template. No cloud has such a name.
fn check_literal(pool: &Pool) -> Result<()> {
    let mut names = [Some(&pool.machine), pool.zone.as_ref(), pool.region.as_ref()].into_iter().flatten();
    names
        .find(|name| name.contains("${") || name.contains("%{"))
        .map_or(Ok(()), |name| Err(Error::Template(name.clone())))
}

fn roles(program: &Program, estimate: &Estimate) -> Vec<Role> {
    let merged = program.groups(AffinityKind::Fuse);
    let role = |role: &RoleEstimate| {
        let root = program.root_of(role.location);
        let group = merged.iter().find(|group| group.contains(&root)).cloned().unwrap_or_else(|| vec![root]);
        let wishes = || group.iter().map(|at| &program.location(*at).wishes);
        let member = |(member, machines): (u32, &u32)| Role {
            name: program.location(group[0]).name.clone(),
            machines: *machines,
            cores: program.location(root).wishes.cpu_milli.map_or(0.0, |milli| f64::from(milli) / 1e3),
            machine: wishes().find_map(|it| it.machine.clone()),
            region: program.region_of(role.location, member).map(Into::into),
        };
        (0..).zip(&role.member_machines).map(member).collect::<Vec<_>>()
    };
    estimate.roles.iter().flat_map(role).filter(|role| role.machines > 0).collect()
}

/// Returns pools with a node for each machine of the plan.
fn pools(program: &str, roles: &[Role], cloud: &Cloud, target: &Target, warnings: &mut Vec<Warning>) -> Vec<Pool> {
    let mut nodes: BTreeMap<(Option<&str>, &str), u32> = BTreeMap::new();
    let mut too_large = BTreeSet::new();
    for Role { name, machines, cores, machine, region } in roles {
        let machine = machine.as_deref().unwrap_or(&cloud.machine);
        // The core count is known only for the target's machine type. Kubernetes reserves a part of it.
        if machine == cloud.machine && *cores >= target.machine.cores && too_large.insert(name) {
            let (location, available) = (name.clone(), target.machine.cores);
            warnings.push(Warning::NodeTooSmall { location, cores: *cores, machine: machine.into(), available });
        }
        *nodes.entry((region.as_deref(), machine)).or_default() += machines;
    }
    let region = |place: &str| region_of_zone(place).unwrap_or(place).to_string();
    let regions: BTreeSet<String> = nodes.keys().filter_map(|(place, _)| place.map(region)).collect();
    if regions.len() > 1 {
        let regions = regions.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        warnings.push(Warning::SeveralRegions { provider: cloud.provider, regions });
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

/// Converts `text` to a Terraform identifier.
fn identifier(text: &str) -> String {
    text.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '_' }).collect()
}

/// Returns the `required_providers` block.
fn required(name: &str, version: &str) -> (String, Value) {
    let provider = json!({ name: { "source": format!("hashicorp/{name}"), "version": version } });
    ("terraform".into(), json!({ "required_providers": provider }))
}

/// Wraps the expression `text` in a template.
fn expression(text: &str) -> Value {
    json!(format!("${{{text}}}"))
}
