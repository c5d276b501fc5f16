//! Lists the files and the processes of one run for each host.

use super::protocol::{Command, Launch};
use super::{Hosts, Installed, STORE};
use crate::Error;
use crate::generated::{Folders, Generated, MEMBERSHIP};
use crate::load::Load;
use crate::process::Spec;
use std::collections::BTreeMap;
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use suki_runtime_base::environment::DRIVERS_VARIABLE;

impl Launch {
    /// Returns a launch that only creates the folders of a new run, with its state below `data` if that is given.
    pub fn new(data: Option<&Path>) -> Self {
        // Hosts may share their home directory, also with other measurements.
        let folders = Folders::new(Path::new(STORE), &format!("run-{:016x}", RandomState::new().hash_one(0)), data);
        let (files, links, founders, servers, drivers) = Default::default();
        Self { folders, files, links, founders, servers, drivers }
    }
}

/// The processes of one side on the hosts.
pub(super) struct Layout<'a> {
    side: &'a Installed,
    /// The address of each process, by its name.
    addresses: BTreeMap<&'a str, SocketAddr>,
}

impl<'a> Layout<'a> {
    /// Gives each machine of a `side` the next server.
    pub fn new<C>(side: &'a Installed, hosts: &Hosts<C>) -> Self {
        let addresses = side.machines.iter().zip(&hosts.servers).flat_map(|(processes, host)| {
            let ports = processes.iter().zip(hosts.port..=u16::MAX);
            ports.map(|(name, port)| (name.as_str(), SocketAddr::new(host.address, port)))
        });
        Self { side, addresses: addresses.collect() }
    }

    /// Returns the launch of the `processes` of one machine, and their descriptions.
    pub fn machine(&self, processes: &[String], load: &Load) -> Result<(Launch, Vec<Spec>), Error> {
        let (mut launch, remote) = self.empty(self.side.generated.mode.data.as_deref());
        let mut specs = Vec::new();
        for instance in remote.manifest.founders().filter(|it| processes.contains(&it.name())) {
            let listen = self.addresses[instance.name().as_str()].to_string();
            let spec = remote.process(instance, &listen, None, load, &launch.folders)?;
            launch.files.extend(self.certificate(&remote, &spec.name)?);
            launch.servers.push(Command {
                name: spec.name.clone(),
                program: spec.program.clone(),
                args: spec.args.clone(),
            });
            specs.push(spec);
        }
        launch.founders.extend(remote.founders_with_identity().filter(|name| processes.contains(name)));
        Ok((launch, specs))
    }

    /// Returns the launch of the load drivers with these `identities`. `loads` has the load of every driver.
    pub fn drivers(&self, identities: &[usize], loads: &[Load]) -> Result<Launch, Error> {
        let (mut launch, remote) = self.empty(None);
        launch.files.extend(self.certificate(&remote, "client")?);
        for &identity in identities {
            let Spec { program, args, .. } = remote.client(&loads[identity], identity, &[], &launch.folders);
            let before = [format!("{DRIVERS_VARIABLE}={}", loads.len()), program.display().to_string()];
            let args = before.into_iter().chain(args).collect();
            launch.drivers.push(Command { name: format!("client-{identity}"), program: "env".into(), args });
        }
        Ok(launch)
    }

    /// Returns a launch without processes, and the workspace as its host sees it.
    fn empty(&self, data: Option<&Path>) -> (Launch, Generated) {
        let mut remote = self.side.generated.clone();
        let mut launch = Launch::new(data);
        let folders = &launch.folders;
        remote.programs = folders.folder.join("bin");
        remote.mode.rust = remote.mode.rust.as_deref().and_then(Path::file_name).map(|name| remote.programs.join(name));
        remote.mode.tls = remote.mode.tls.as_ref().map(|_| folders.folder.join("tls"));
        let lines =
            self.addresses.iter().map(|(name, address)| format!("{} = \"{address}\"\n", serde_json::json!(name)));
        launch.files = vec![(folders.folder.join(MEMBERSHIP), format!("[addresses]\n{}", String::from_iter(lines)))];
        launch.links =
            self.side.files.iter().map(|(name, stored)| (remote.programs.join(name), stored.clone())).collect();
        (launch, remote)
    }

    /// Returns the TLS files of the process `name`, with their paths on its host.
    fn certificate(&self, remote: &Generated, name: &str) -> Result<Vec<(PathBuf, String)>, Error> {
        let Some((from, to)) = self.side.generated.mode.tls.as_ref().zip(remote.mode.tls.as_ref()) else {
            return Ok(Vec::new());
        };
        let read = |file: &str| {
            let path = from.join(name).join(file);
            Ok((to.join(name).join(file), fs::read_to_string(&path).map_err(Error::file(path))?))
        };
        ["ca.crt", "tls.crt", "tls.key"].into_iter().map(read).collect()
    }
}
