//! The hosts of `bench --hosts`: probes them, describes them to the planner, and copies the executables to them.

mod file;
mod ssh;

use super::kept;
use super::side::Sides;
use crate::problem::Problem;
use crate::text::counted;
use crate::ui::Ui;
pub use file::HostsFile;
use serde::Serialize;
use ssh::{Ssh, Transfer, Upload};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;
use suki_benches::Error;
use suki_benches::generated::Generated;
use suki_benches::remote::{self, Hosts, Installed};
use suki_cost_model::{Isolation, Target, machines_on};
use suki_physical::assignment::Assignment;
use suki_supervisor::{StopSignal, in_parallel};

/// The number of connections that are opened at a time. By default, a jump host refuses more than ten logins at a time.
const LOGINS_MAX: usize = 8;

/// A host that has been probed.
#[derive(Clone, Debug, Serialize)]
pub struct Host {
    /// Its destination for `ssh`.
    pub name: String,
    /// The address for the traffic of the measurement.
    pub address: IpAddr,
    /// The number of cores that the user may use.
    pub cores: usize,
    /// The model of its CPU.
    pub cpu: String,
}

/// The hosts of a measurement.
#[derive(Clone, Debug, Serialize)]
pub struct Inventory {
    /// The hosts for the machines of both sides, in the order in which they are assigned.
    pub servers: Vec<Host>,
    /// The hosts for the load drivers.
    pub clients: Vec<Host>,
}

/// Hosts that have the agent, which is this executable.
pub struct Probed {
    /// Their properties.
    pub inventory: Inventory,
    file: HostsFile,
    agent: Upload,
}

/// Hosts that are connected, and have the executables of all sides.
pub struct Session<'a> {
    /// The connections.
    pub hosts: Hosts<Ssh<'a>>,
    /// The source.
    pub source: Installed,
    /// The plans, as in [`Sides`].
    pub plans: Vec<Installed>,
}

impl HostsFile {
    /// Fails if there are fewer servers than the `machines` that `what` needs. `advice` follows the advice to add hosts.
    pub fn check_count(&self, what: &str, machines: u64, advice: &str) -> Result<(), Problem> {
        if machines <= self.servers.len() as u64 {
            return Ok(());
        }
        let why = format!(
            "{what} needs {machines} machines, but {} lists {}",
            self.name,
            counted(self.servers.len(), "server")
        );
        Err(Problem::could_not_run(why).help(format!("add hosts to `servers`{advice}")))
    }
}

impl Probed {
    /// Checks the system of each host, copies the agent there, and asks it for the cores and the address.
    pub fn new(file: HostsFile, asked: &StopSignal, ui: &Ui) -> Result<Self, Problem> {
        let entries = Vec::from_iter(file.servers.iter().chain(&file.clients));
        if !ui.is_short() {
            ui.say(&format!("probing the {} hosts in {}", entries.len(), file.name));
        }
        let agent = Upload::new("/proc/self/exe".as_ref())?;
        copy(&file, &[&agent], asked)?;
        let describe = |it: &&file::Entry| remote::describe(&Ssh::agent(&it.ssh, &agent, asked)?);
        let cannot_start =
            "the host must be able to run the executables of this machine, so its C library must not be older";
        let descriptions = in_parallel(&entries, LOGINS_MAX, describe).map_err(explained(cannot_start))?;
        let mut hosts: Vec<Host> = Vec::new();
        for (entry, remote::Description { cores, cpu, address }) in entries.into_iter().zip(descriptions) {
            let (name, address) = (entry.ssh.clone(), entry.address.or(address));
            let problem = |why: String| {
                Problem::could_not_run(why).help(format!("give each host in {} an `address` of its own", file.name))
            };
            let address = address.ok_or_else(|| problem(format!("the address of {name} is unknown")))?;
            if let Some(other) = hosts.iter().find(|it| it.address == address) {
                return Err(problem(format!("{} and {name} have the same address, {address}", other.name)));
            }
            hosts.push(Host { name, address, cores, cpu });
        }
        let clients = hosts.split_off(file.servers.len());
        Ok(Self { inventory: Inventory { servers: hosts, clients }, file, agent })
    }

    /// Returns the file that lists them.
    pub fn file(&self) -> &HostsFile {
        &self.file
    }

    /// Limits `target` to the servers that are not `reserved`. Unless the user has chosen it, it also gets their cores.
    pub fn adapt(&self, target: &mut Target, reserved: u32, is_chosen: bool) {
        let servers = self.inventory.servers.len() as u32 - reserved;
        target.machines_max = Some(target.machines_max.filter(|_| is_chosen).map_or(servers, |most| most.min(servers)));
        if !is_chosen {
            (target.name, target.cloud, target.machine.price_per_hour) = (self.file.name.clone(), None, None);
            target.machine.cores = self.inventory.cores_min() as f64;
        }
    }

    /// Checks that the hosts can serve as machines of `target` with state in `data`, and that they reach each other on all ports that a plan may use.
    pub fn check(&self, target: &Target, data: Option<&Path>, asked: &StopSignal) -> Result<(), Problem> {
        if target.isolation != Isolation::Machine {
            let why = format!("--target: {} describes a single machine, but --hosts needs several", target.name);
            return Err(Problem::could_not_run(why).help("remove --target, or set `isolation = \"machine\"` in it"));
        }
        // A root process may need no core.
        let (first, last) = (self.file.port, f64::from(self.file.port) + target.machine.cores.floor());
        let fix = format!("or choose another `port` in {}", self.file.name);
        if last > f64::from(u16::MAX) {
            return Err(Problem::could_not_run(format!("the processes would need the ports {first} to {last}"))
                .help(format!("plan for fewer cores, {fix}")));
        }
        let help = format!(
            "each server must have its address, and the TCP ports {first} to {last} must be free and open to all hosts; fix that, {fix}"
        );
        let hosts = self.connect(asked)?;
        hosts.check_ports(&(first..=last as u16)).map_err(explained(&help))?;
        let help = "--data must name a directory that each server can create or write to";
        data.map_or(Ok(()), |data| hosts.check_data(data)).map_err(explained(help))
    }

    /// Copies the executables of all `sides` to the hosts, and connects to these.
    pub fn install<'a>(
        &'a self,
        sides: &Sides,
        target: &Target,
        asked: &'a StopSignal,
        ui: &Ui,
    ) -> Result<Session<'a>, Problem> {
        let mut uploads = BTreeMap::new();
        let mut install = |side| {
            let side = installed(side, target, &mut uploads)?;
            self.file.check_count("the measurement", side.machines.len() as u64, "").map(|()| side)
        };
        let (source, plans) = (install(&sides.source)?, sides.plans.iter().map(install).collect::<Result<_, _>>()?);
        if !ui.is_short() {
            ui.say("copying the executables to the hosts");
        }
        copy(&self.file, &Vec::from_iter(uploads.values()), asked)?;
        Ok(Session { hosts: self.connect(asked)?, source, plans })
    }

    fn connect<'a>(&'a self, asked: &'a StopSignal) -> Result<Hosts<Ssh<'a>>, Problem> {
        let (all, mut connected) =
            (Vec::from_iter(self.inventory.servers.iter().chain(&self.inventory.clients)), Vec::new());
        for batch in all.chunks(LOGINS_MAX) {
            let open = |&&Host { ref name, address, cores, .. }: &&'a Host| {
                Ok(remote::Host { connection: Ssh::agent(name, &self.agent, asked)?, address, cores })
            };
            let opened = batch.iter().map(open).collect::<Result<Vec<_>, Error>>();
            connected.extend(opened.map_err(problem)?);
            // The replies show that the logins are over, and keep the earlier agents from giving up.
            connected.iter().try_for_each(|it| remote::describe(&it.connection).map(drop)).map_err(problem)?;
        }
        let clients = connected.split_off(self.inventory.servers.len());
        Ok(Hosts { servers: connected, clients, port: self.file.port })
    }
}

impl Inventory {
    /// Returns the cores of the smallest server.
    pub fn cores_min(&self) -> usize {
        self.servers.iter().map(|it| it.cores).min().unwrap_or(1)
    }

    /// Describes the hosts, as in `8 servers with 4 cores each and 1 client host with 4 cores`.
    pub fn summary(&self) -> String {
        let describe = |hosts: &[Host], what| {
            let cores = hosts.iter().map(|it| it.cores);
            let (least, most) = (cores.clone().min().unwrap_or(0), cores.max().unwrap_or(0));
            let from = if least < most { format!("{least} to ") } else { String::new() };
            format!(
                "{} with {from}{}{}",
                counted(hosts.len(), what),
                counted(most, "core"),
                if hosts.len() > 1 { " each" } else { "" }
            )
        };
        format!("{} and {}", describe(&self.servers, "server"), describe(&self.clients, "client host"))
    }
}

/// Lists the files and the machines of a `side`, and adds the files to `uploads`.
fn installed(side: &Generated, target: &Target, uploads: &mut BTreeMap<String, Upload>) -> Result<Installed, Problem> {
    let (folder, mut files) = (side.programs(), BTreeMap::new());
    let manifest = crate::build::workspace::manifest(folder)?;
    let names = match folder.join(kept::RUST_PLAN).exists() {
        true => vec![kept::RUST_PROGRAM.into(), kept::RUST_PLAN.into()],
        false => suki_supervisor::executables(&manifest, None),
    };
    for name in names {
        let upload = Upload::new(&folder.join(&name))?;
        files.insert(name, upload.name.clone());
        uploads.insert(upload.name.clone(), upload);
    }
    let plan = kept::program(folder)?;
    let assignment = Assignment::on(&machines_on(&plan, &suki_ir::infer(&plan).0, target), &plan, &manifest);
    Ok(Installed {
        generated: side.clone(),
        files,
        machines: assignment.machines.into_iter().map(|it| it.processes).collect(),
    })
}

/// Copies `files` to all hosts, with one login for each. Refuses a host whose system cannot run them.
fn copy(file: &HostsFile, files: &[&Upload], asked: &StopSignal) -> Result<(), Problem> {
    let entries = Vec::from_iter(file.servers.iter().chain(&file.clients));
    let unreachable = "`ssh HOST true` must succeed without a password or a question";
    let unwritable = format!("the executables are copied to ~/{} on each host, which must be writable", remote::STORE);
    let own = format!("Linux {}", std::env::consts::ARCH);
    let copy_to = |entry: &&file::Entry| {
        let transfer = Transfer::open(&entry.ssh, files, asked).map_err(explained(unreachable))?;
        if transfer.system != own {
            let why = format!("{} runs {}, but the executables are built for {own}", entry.ssh, transfer.system);
            return Err(Problem::could_not_run(why).help("run `bench` on a machine with the system of the hosts"));
        }
        transfer.copy().map_err(explained(&unwritable))
    };
    in_parallel(&entries, LOGINS_MAX, copy_to).map(drop)
}

fn problem(error: Error) -> Problem {
    Problem::could_not_run(error.to_string())
}

/// Converts an error, and adds `help` if a host has caused it.
fn explained(help: &str) -> impl FnOnce(Error) -> Problem {
    move |error| if matches!(error, Error::Side(_)) { problem(error).help(help) } else { problem(error) }
}
