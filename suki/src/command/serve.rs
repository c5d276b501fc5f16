//! `run --serve` and `run --http`: processes for applications, which run until they are no longer wanted.

use super::fleet::{BEAT, Fleet, Setting};
use super::{Failure, delegated, gateway, signals};
use crate::Flow;
use crate::native::Executable;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use suki_runtime::log;

/// Who uses the processes, as flags say.
#[derive(Default)]
pub(super) struct Serving {
    /// The folder in which applications find them.
    folder: Option<PathBuf>,
    /// Where HTTP is served.
    http: Option<String>,
    /// Where the processes keep their state.
    data: Option<PathBuf>,
}

impl Serving {
    /// Takes its flags out of `arguments`; none if nobody but a load driver uses the processes.
    pub fn take(arguments: &mut Vec<String>) -> Result<Option<Self>, Failure> {
        let mut serving = Self::default();
        let mut rest = Vec::new();
        let mut given = std::mem::take(arguments).into_iter();
        while let Some(flag) = given.next() {
            let mut value = || given.next().ok_or_else(|| Failure::new(format!("{flag} needs a value"), ""));
            match flag.as_str() {
                "--serve" => serving.folder = Some(value()?.into()),
                "--http" => serving.http = Some(address(&value()?)?),
                "--data" => serving.data = Some(value()?.into()),
                _ => rest.push(flag),
            }
        }
        *arguments = rest;
        if serving.folder.is_some() || serving.http.is_some() {
            return match arguments.first() {
                Some(flag) => {
                    Err(Failure::new(format!("{flag} is for the load driver, and nothing is driven here"), ""))
                }
                None => Ok(Some(serving)),
            };
        }
        match serving.data {
            Some(_) => {
                let help = "add `--serve DIR` for applications, or `--http PORT`";
                Err(Failure::new("--data is for processes that somebody else uses than the load driver", help))
            }
            None => Ok(None),
        }
    }

    /// The same as flags of `suki-opt run`.
    fn flags(&self, is_planned: bool) -> Vec<String> {
        let shown = |folder: &Option<PathBuf>| folder.as_ref().map(|folder| folder.display().to_string());
        let plan = (!is_planned).then(|| "source".to_string());
        let all =
            [("serve", shown(&self.folder)), ("http", self.http.clone()), ("data", shown(&self.data)), ("plan", plan)];
        all.into_iter().filter_map(|(flag, value)| Some(format!("--{flag}={}", value?))).collect()
    }
}

/// Where to listen: by default only this machine can connect.
fn address(text: &str) -> Result<String, Failure> {
    let (host, port) = text.rsplit_once(':').unwrap_or(("127.0.0.1", text));
    match port.parse::<u16>() {
        Ok(port) if !host.is_empty() => Ok(format!("{host}:{port}")),
        _ => Err(Failure::new(format!("--http cannot be `{text}`"), "write a port, as in 8080, or HOST:PORT")),
    }
}

/// Runs the processes until Ctrl-C. Those that keep their state are started again when they are killed.
pub(super) fn serve(flow: &Flow, one: &Executable, is_planned: bool, serving: Serving) -> Result<(), Failure> {
    if serving.data.is_some() {
        // It takes over the state of other versions, and changes over to them.
        let missing = delegated::call(flow, "run", &serving.flags(is_planned));
        log::plain(&format!("warning: {}; without it, `upgrade` and `migrate` are not possible", missing.message));
    }
    let asked = signals::asked_to_stop().map_err(|error| Failure::new(format!("signals: {error}"), ""))?;
    let Serving { folder, http, data } = serving;
    let mut fleet = Fleet::start(flow, one, &Setting { addresses: folder.clone(), data, cpu: None })?;
    if let Some(folder) = folder {
        log::product(&folder.display().to_string());
    }
    let has_ended = Arc::new(AtomicBool::new(false));
    if let Some(address) = http {
        let (flow, addresses, has_ended) = (flow.clone(), fleet.addresses().display().to_string(), has_ended.clone());
        std::thread::spawn(move || {
            // It says itself where it serves, or why it does not.
            gateway::serve(&flow, ["--membership", &addresses, "--listen", &address].map(Into::into).into());
            has_ended.store(true, Ordering::Relaxed);
        });
    }
    log::plain("the processes run until Ctrl-C");
    while !asked.load(Ordering::Relaxed) {
        if has_ended.load(Ordering::Relaxed) {
            return Err(Failure::new("HTTP is not served", ""));
        }
        fleet.keep()?;
        std::thread::sleep(BEAT);
    }
    fleet.stop()
}
