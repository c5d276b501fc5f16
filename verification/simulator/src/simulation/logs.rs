//! Compares logs that must agree: the `atomic(..)` clause of a workload.

use super::Simulation;
use crate::oracle::{Oracle, Violation};
use std::collections::BTreeMap;
use suki_runtime::client::check::{Spec, agree};
use suki_runtime::client::program::Program;

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Compares the logs of each group once the system is quiet. If a process with such a log is down, the logs may
    /// differ.
    pub(super) fn logs_agree(&mut self) -> Result<(), Violation> {
        let topology = self.setting.topology;
        for group in self.setting.program.atomic() {
            let mut logs: BTreeMap<String, Vec<Vec<u8>>> = BTreeMap::new();
            let mut is_whole = true;
            for (number, log) in topology.plan.logs.iter().enumerate().filter(|(_, log)| group.contains(&log.name)) {
                let role = &topology.plan.roles[log.role as usize];
                let location = topology.plan.roles[role.domain as usize].name;
                for (place, process) in topology.places.iter().zip(&self.processes) {
                    if topology.plan.roles_at(*place).any(|(index, _)| index == log.role) {
                        is_whole &= process.host.is_some();
                        let name = format!("log {} of {location} {}", log.name, place.member);
                        logs.entry(name).or_default().extend(process.disk.get(number).into_iter().flatten().cloned());
                    }
                }
            }
            let logs: Vec<(String, Vec<Vec<u8>>)> = logs.into_iter().collect();
            let compared = logs.iter().filter(|_| is_whole).map(|(_, records)| records.len() as u64);
            crate::evidence::note(|evidence| evidence.records += compared.sum::<u64>());
            if let Some(it) = agree(&logs).filter(|_| is_whole) {
                let why = format!("{} has {:02x?}, but {} does not", it.has, it.entry, it.lacks);
                return Err(Violation::new(Oracle::Atomic, why));
            }
        }
        Ok(())
    }
}
