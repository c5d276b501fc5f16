//! Processes for applications: nothing drives them, and they run until they are no longer wanted.

mod change;
pub mod gateway;

use super::BEAT;
use super::fleet::Fleet;
use super::folder::Folder;
use super::signals::Asked;
use crate::cmd::read::reason;
use crate::cmd::upgrade::live::Service;
use crate::problem::Problem;
use crate::ui::Ui;
use gateway::Gateway;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use suki_codegen::Manifest;

/// Who uses the processes.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "serving")]
pub struct Args {
    /// Serve Rust clients until Ctrl-C instead of running the workload, and write the process addresses to this directory
    #[arg(long, value_name = "DIR", conflicts_with_all = ["script", "fault"])]
    serve: Option<PathBuf>,

    /// Serve HTTP and JSON until Ctrl-C instead of running the workload, on this localhost port or on HOST:PORT
    #[arg(long, value_name = "PORT", value_parser = address, conflicts_with_all = ["script", "fault"])]
    http: Option<String>,
}

/// Where to listen: by default only this machine can connect.
fn address(text: &str) -> Result<String, String> {
    let (host, port) = text.rsplit_once(':').unwrap_or(("127.0.0.1", text));
    match port.parse::<u16>() {
        Ok(port) if !host.is_empty() => Ok(format!("{host}:{port}")),
        _ => Err("it is neither a port, as in 8080, nor HOST:PORT".into()),
    }
}

impl Args {
    /// Whether the processes run for others.
    pub fn is_wanted(&self) -> bool {
        self.serve.is_some() || self.has_gateway()
    }

    /// Whether there is a gateway.
    pub fn has_gateway(&self) -> bool {
        self.http.is_some()
    }

    /// Whether HTTP can be served where it is wanted: building takes long, and would be in vain.
    pub fn check(&self) -> Result<(), Problem> {
        let Some(address) = &self.http else { return Ok(()) };
        TcpListener::bind(address).map(drop).map_err(|error| {
            Problem::could_not_run(format!("could not serve HTTP at {address}: {}", reason(&error)))
                .help("choose another port: `--http 0` takes a free one, and says which")
        })
    }

    /// Where applications look for the processes.
    pub fn folder(&self) -> Option<&Path> {
        self.serve.as_deref()
    }
}

/// The programs of a workspace, with the gateway where that is wanted.
pub fn programs(manifest: &Manifest, has_gateway: bool) -> Vec<String> {
    super::fleet::programs(manifest).into_iter().chain(has_gateway.then(|| gateway::program(manifest))).collect()
}

/// Says where the program is served, and waits until it is no longer wanted.
pub fn serve(args: &Args, fleet: &mut Fleet, folder: &Folder, asked: &Asked, ui: &Ui) -> Result<(), Problem> {
    folder.show_plan(fleet.manifest())?;
    let mut gateway = None;
    if let Some(address) = &args.http {
        let manifest = fleet.manifest().clone();
        let (started, url) = Gateway::start(address, &manifest, folder, &mut || fleet.keep(folder, asked))?;
        ui.write(&format!("{url}\n"))?;
        gateway = Some(started);
    }
    if let Some(served) = args.folder() {
        ui.write(&format!("{}\n", served.display()))?;
    }
    let service = folder.is_durable().then(|| Service::open(&folder.data(), gateway.is_some())).transpose()?;
    ui.say("the processes run until Ctrl-C");
    while asked.to_stop().is_none() {
        // The signal may have come just now.
        fleet.keep(folder, asked).or_else(|problem| asked.to_stop().map(drop).ok_or(problem))?;
        fleet.warn(ui);
        if let Some(gateway) = &mut gateway {
            gateway.keep(folder, ui)?;
        }
        if let Some(service) = &service
            && let Some(wanted) = service.wanted()
        {
            let done = change::change_over(wanted, fleet, gateway.as_mut(), folder, (asked, ui));
            service.answer(&done)?;
            if !fleet.is_whole() {
                return done.map(drop);
            }
        }
        std::thread::sleep(BEAT);
    }
    gateway.iter_mut().for_each(Gateway::end);
    Ok(())
}
