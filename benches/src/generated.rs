//! A generated workspace as one side of a comparison.

use crate::Error;
use crate::cluster::{Cluster, RunOptions, measure};
use crate::load::Load;
use crate::ports::free_addresses;
use crate::process::Spec;
use crate::quota::Quota;
use crate::regions::{Geography, RAMP, Relays};
use crate::run::Run;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use suki_physical::manifest::{HTTP_LOAD, Instance, Manifest};
use suki_runtime_base::cpu_time::SLOW_CORE_VARIABLE;
use suki_runtime_base::exposure::WITHOUT_TLS;
use suki_runtime_base::rejoin::Identity;
use suki_runtime_base::{Address, ProcessArgs};

/// The name of the membership in the folder of a run.
pub(crate) const MEMBERSHIP: &str = "at";

/// A generated workspace that has been built.
#[derive(Clone, Debug)]
pub struct Generated {
    pub(crate) programs: PathBuf,
    pub(crate) manifest: Manifest,
    pub(crate) mode: Mode,
}

/// The way in which the processes of a [`Generated`] workspace run. The default is volatile, unencrypted and without gateways.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Mode {
    /// Makes processes durable. Each run has its state in a new subdirectory, which is removed afterwards.
    pub data: Option<PathBuf>,
    /// Replaces the temporary directory for the logs of processes that are not durable.
    pub logs: Option<PathBuf>,
    /// The directory with the certificates of all processes and of the clients, for mutual TLS.
    pub tls: Option<PathBuf>,
    /// Lets processes without certificates listen beyond loopback.
    pub without_tls: bool,
    /// The number of gateways through which all requests pass; with 0, clients connect directly.
    pub gateways: u32,
    /// The name of the gateway's executable.
    pub gateway: String,
    /// The executable of a Rust program, which acts as all others. Its plan file has the extension `plan`.
    pub rust: Option<PathBuf>,
    /// Makes processes that throttle themselves imitate slow cores, whose latencies include no wait for a quota.
    pub slow_cores: bool,
    /// Delays the links between regions.
    pub geography: Option<Geography>,
}

/// The folders of one run, which are removed when this is dropped.
#[derive(Debug)]
pub struct Scratch(Folders);

/// The paths of one run.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub(crate) struct Folders {
    /// The folder with addresses and logs.
    pub folder: PathBuf,
    pub data: PathBuf,
}

impl Generated {
    /// The workspace in `folder`, with its compiled programs in `programs`.
    ///
    /// # Errors
    /// It has no manifest.
    pub fn read(folder: &Path, programs: &Path) -> Result<Self, Error> {
        let path = folder.join("manifest.json");
        let text = fs::read_to_string(&path).map_err(Error::file(&path))?;
        let manifest: Manifest =
            serde_json::from_str(&text).map_err(|error| Error::Side(format!("{}: {error}", path.display())))?;
        Ok(Generated { programs: programs.into(), manifest, mode: Mode::default() })
    }

    /// Returns the directory of its compiled programs.
    #[must_use]
    pub fn programs(&self) -> &Path {
        &self.programs
    }

    /// Returns its mode for modification.
    pub fn mode_mut(&mut self) -> &mut Mode {
        &mut self.mode
    }

    /// Returns whether the program writes logs even if its processes are not durable.
    #[must_use]
    pub fn has_logs(&self) -> bool {
        !self.manifest.logs.is_empty()
    }

    /// Returns the number of emulated cores, including those of gateways.
    #[must_use]
    pub fn locations(&self) -> usize {
        self.manifest.founders().filter(|it| self.manifest.host_of(it).is_none()).count() + self.mode.gateways as usize
    }

    /// Its processes, connected over TCP like the baselines. The second result must outlive the run.
    ///
    /// # Errors
    /// Their files cannot be created.
    pub fn cluster(&self, quota: Option<Quota>, load: &Load) -> Result<(Cluster, Scratch), Error> {
        let scratch = Scratch::make(self.mode.data.as_deref().or(self.mode.logs.as_deref()))?;
        let folders = &scratch.0;
        for founder in self.founders_with_identity() {
            Identity::founder().create(&folders.data, &founder).map_err(Error::file(&folders.data))?;
        }
        let instances = self.manifest.founders().zip(free_addresses(self.manifest.founders().count()));
        let (listens, relays) = self.link_regions(folders)?;
        let processes = instances.map(|(instance, admin)| {
            let listen = listens.get(&instance.name()).map_or("127.0.0.1:0".into(), ToString::to_string);
            Ok(Spec { quota, ..self.process(instance, &listen, Some(admin), load, folders)? })
        });
        let mut servers = processes.collect::<Result<Vec<_>, Error>>()?;
        let addresses = free_addresses(self.mode.gateways as usize);
        servers.extend(addresses.iter().enumerate().map(|(number, address)| {
            let listen = flags(&[("--listen", &address.to_string()), ("--scratch", &folders.path(""))]);
            let (program, args) = self.command(None, [self.connection_flags(folders), listen].concat());
            Spec {
                name: format!("gateway-{number}"),
                role: crate::cluster::GATEWAY.into(),
                program,
                args,
                quota,
                host: None,
                admin: None,
            }
        }));
        let mut client = self.client(load, 0, &addresses, folders);
        if load.check_share > 0.0 {
            client.args.extend(flags(&[("--data", &folders.data.display().to_string())]));
        }
        Ok((Cluster { servers, client, logs: folders.path("log").into(), relays: Some(relays.into()) }, scratch))
    }

    /// Writes the list of addresses for each region, and starts the relays in it. Returns the address on which each process must listen.
    fn link_regions(&self, folders: &Folders) -> Result<(BTreeMap<String, SocketAddr>, Relays), Error> {
        let mut relays = Relays::new(RAMP);
        let Some(Geography { clients, distances_us, .. }) = &self.mode.geography else {
            return Ok((BTreeMap::new(), relays));
        };
        let processes =
            Vec::from_iter(self.manifest.instances().zip(free_addresses(self.manifest.instances().count())));
        for from in BTreeSet::from_iter(processes.iter().filter_map(|(it, _)| self.region_of(it)).chain([*clients])) {
            let mut list = String::from("[addresses]\n");
            for (instance, address) in &processes {
                let to = self.region_of(instance).unwrap_or(from);
                let delays = [distances_us[from][to], distances_us[to][from]].map(Duration::from_micros);
                let address = if from == to { *address } else { relays.add(*address, delays)? };
                list += &format!("{:?} = \"{address}\"\n", instance.name());
            }
            let path = folders.membership(Some(from));
            fs::write(&path, list).map_err(Error::file(path))?;
        }
        Ok((processes.iter().map(|(instance, address)| (instance.name(), *address)).collect(), relays))
    }

    /// Returns the number of the emulated region in which a process runs.
    fn region_of(&self, instance: &Instance<'_>) -> Option<usize> {
        let members = &self.mode.geography.as_ref()?.members;
        let mut roles = self.manifest.roles.iter().filter(|role| instance.kind.roles.contains(&role.name));
        roles.find_map(|role| members.get(&role.domain)?.get(instance.member as usize).copied())
    }

    /// Lists the names of the processes that need the identity of a founder in their data directory.
    pub(crate) fn founders_with_identity(&self) -> impl Iterator<Item = String> {
        let has_identity = |it: &Instance<'_>| self.mode.data.is_some() && it.kind.durable && it.kind.rejoin.is_some();
        self.manifest.founders().filter(has_identity).map(|it| it.name())
    }

    /// Describes the process of an `instance`, without a quota.
    pub(crate) fn process(
        &self,
        instance: Instance<'_>,
        listen: &str,
        admin: Option<SocketAddr>,
        load: &Load,
        folders: &Folders,
    ) -> Result<Spec, Error> {
        let name_of = |it: Instance<'_>| format!("{}-{}-{}", it.kind.name, it.member, it.part);
        let Instance { kind, member, part } = instance;
        let (name, host) = (name_of(instance), self.manifest.host_of(&instance).map(name_of));
        let args = ProcessArgs {
            member,
            part,
            membership: folders.membership(self.region_of(&instance)),
            listen: Some(Address::Tcp(listen.into())),
            admin: admin.map(|admin| Address::Tcp(admin.to_string())),
            flush: load.flush.parse().map_err(Error::Side)?,
            data: Some(folders.data.clone()),
            durable: (kind.durable || kind.rejoin.is_some()) && self.mode.data.is_some(),
            tls: self.mode.tls.as_ref().map(|tls| tls.join(&name)),
            scratch: Some(folders.folder.clone()),
            ..ProcessArgs::default()
        };
        let mut args = args.to_args();
        args.extend(self.mode.without_tls.then(|| WITHOUT_TLS.into()));
        let (program, args) = self.command(Some(&kind.name), args);
        Ok(Spec { name, role: kind.roles.join("+"), program, args, quota: None, host, admin })
    }

    /// Returns the program and the arguments that start the executable `name`, or the gateway if there is none.
    fn command(&self, name: Option<&str>, args: Vec<String>) -> (PathBuf, Vec<String>) {
        let mut before = Vec::from_iter(self.mode.slow_cores.then(|| format!("{SLOW_CORE_VARIABLE}=1")));
        let program = self.mode.rust.clone().unwrap_or_else(|| self.programs.join(name.unwrap_or(&self.mode.gateway)));
        if let Some(rust) = &self.mode.rust {
            before.push(format!("SUKI_PLAN={}", rust.with_extension("plan").display()));
            before.extend(name.map(|name| format!("SUKI_PROCESS={name}")));
        } else if before.is_empty() {
            return (program, args);
        }
        before.push(program.display().to_string());
        before.extend((self.mode.rust.is_some() && name.is_none()).then(|| "gateway".into()));
        ("env".into(), [before, args].concat())
    }

    /// Returns the flags with which a client or a gateway reaches the processes.
    fn connection_flags(&self, folders: &Folders) -> Vec<String> {
        let tls = self.mode.tls.iter().flat_map(|tls| ["--tls".into(), tls.join("client").display().to_string()]);
        let membership = folders.membership(self.mode.geography.as_ref().map(|it| it.clients));
        ["--membership".into(), membership.display().to_string()].into_iter().chain(tls).collect()
    }

    /// Describes a load driver. Its `identity` separates its clients, requests and random numbers from those of other drivers.
    pub(crate) fn client(&self, load: &Load, identity: usize, gateways: &[SocketAddr], folders: &Folders) -> Spec {
        let mut args = flags(&[
            ("--flush", load.flush),
            ("--connections", &load.connections.to_string()),
            ("--outstanding", &load.outstanding.to_string()),
            ("--think", &load.think_s.to_string()),
            ("--warm-up", &load.warm_up_s.to_string()),
            ("--seconds", &load.seconds.to_string()),
            ("--check-share", &load.check_share.to_string()),
            ("--identity", &identity.to_string()),
            ("--seed", &identity.to_string()),
            ("--scratch", &folders.path("")),
        ]);
        if let Some(rate_per_s) = load.rate_per_s {
            args.extend(flags(&[("--rate", &rate_per_s.to_string())]));
        }
        let (name, destination) = match gateways {
            [] => ("client", self.connection_flags(folders)),
            _ => (HTTP_LOAD, vec![gateways.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")]),
        };
        let (program, args) = self.command(Some(name), [destination, args].concat());
        Spec { name: "client".into(), role: "client".into(), program, args, quota: None, host: None, admin: None }
    }

    /// Runs it once, with files in a temporary folder.
    ///
    /// # Errors
    /// As [`crate::cluster::measure`].
    pub fn measure(&self, quota: Option<Quota>, load: &Load, options: &RunOptions<'_>) -> Result<Run, Error> {
        let (cluster, _scratch) = self.cluster(quota, load)?;
        measure(&cluster, options)
    }
}

fn flags(flags: &[(&str, &str)]) -> Vec<String> {
    flags.iter().flat_map(|(flag, value)| [(*flag).to_string(), (*value).to_string()]).collect()
}

impl Scratch {
    /// Creates the folders. The state is below `data` if that is given.
    fn make(data: Option<&Path>) -> Result<Self, Error> {
        static MADE: AtomicU64 = AtomicU64::new(0);
        let name = format!("suki-cluster-{}-{}", std::process::id(), MADE.fetch_add(1, Ordering::Relaxed));
        let scratch = Scratch(Folders::new(&std::env::temp_dir(), &name, data));
        // A killed run with the same process ID may have left its state.
        let _ = fs::remove_dir_all(&scratch.0.data);
        for path in [&scratch.0.folder.join(MEMBERSHIP), &scratch.0.data] {
            fs::create_dir_all(path).map_err(Error::file(path))?;
        }
        Ok(scratch)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        self.0.remove();
    }
}

impl Folders {
    /// Returns the paths of the run `name` in `parent`. The state is below `data` if that is given.
    pub fn new(parent: &Path, name: &str, data: Option<&Path>) -> Self {
        let folder = parent.join(name);
        Self { data: data.map_or(folder.join("data"), |data| data.join(format!("{name}-data"))), folder }
    }

    /// Removes them. A failure only leaves files behind.
    pub fn remove(&self) {
        let _ = fs::remove_dir_all(&self.data);
        let _ = fs::remove_dir_all(&self.folder);
    }

    /// Returns the membership for the processes of an emulated `region`, or else that of all.
    fn membership(&self, region: Option<usize>) -> PathBuf {
        self.folder.join(region.map_or(MEMBERSHIP.into(), |region| format!("region-{region}.toml")))
    }

    fn path(&self, name: &str) -> String {
        self.folder.join(name).display().to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_instance_is_started() {
        let folder = tempfile::tempdir().expect("a folder");
        let manifest = r#"{"format": 1, "program": "p", "hash": "0", "roles": [], "channels": [], "timers": [], "logs": [],
            "ports": [], "processes": [
            {"name": "leader", "members": 1, "parts": 1, "roles": ["leader"]},
            {"name": "acceptors_helper", "members": 3, "parts": 2, "roles": ["acceptors_helper"]}]}"#;
        fs::write(folder.path().join("manifest.json"), manifest).expect("it is a folder");
        let generated = Generated::read(folder.path(), folder.path()).expect("it is a manifest");
        let load = Load {
            connections: 2,
            outstanding: 3,
            think_s: 0.02,
            rate_per_s: Some(70.5),
            flush: "each",
            warm_up_s: 0.5,
            seconds: 1.0,
            check_share: 0.0,
        };
        let (cluster, scratch) = generated.cluster(None, &load).expect("there is room");
        let names: Vec<&str> = cluster.servers.iter().map(|spec| spec.name.as_str()).collect();
        let helpers = ["0-0", "0-1", "1-0", "1-1", "2-0", "2-1"].map(|which| format!("acceptors_helper-{which}"));
        assert_eq!((names[0], &names[1..]), ("leader-0-0", &helpers.each_ref().map(String::as_str)[..]));
        assert_eq!(cluster.servers[3].label(), "acceptors_helper/1/0");
        assert_eq!(generated.locations(), 7);
        assert!(cluster.client.args.join(" ").contains("--flush each --connections 2 --outstanding 3 --think 0.02"));
        assert!(cluster.client.args.join(" ").ends_with("--rate 70.5"));
        let path = scratch.0.folder.clone();
        assert!(path.join("at").is_dir());
        drop(scratch);
        assert!(!path.exists());

        let (mut deployed, disk) = (generated, folder.path().join("disk"));
        deployed.manifest.processes[0].durable = true;
        deployed.mode = Mode { data: Some(disk.clone()), tls: Some("tls".into()), gateways: 2, ..Mode::default() };
        let quota = Quota::of_core(0.05).ok();
        let (cluster, scratch) = deployed.cluster(quota, &load).expect("there is room");
        let has = |at: usize, flags: &str| cluster.servers[at].args.join(" ").contains(flags);
        assert!(has(0, "--durable yes") && has(0, "--tls tls/leader-0-0") && has(0, &disk.display().to_string()));
        assert!(has(8, "--tls tls/client") && cluster.servers.iter().all(|server| server.quota == quota));
        assert_eq!((deployed.locations(), cluster.client.args[0].split(',').count()), (9, 2));
        drop(scratch);
        assert_eq!(fs::read_dir(disk).expect("it stays").count(), 0);
    }

    #[test]
    fn a_folder_without_manifest_is_named() {
        let error = Generated::read(Path::new("/nowhere"), Path::new("/nowhere")).expect_err("it is not there");
        assert!(error.to_string().starts_with("/nowhere/manifest.json: "), "{error}");
    }
}
