//! Where it was measured.

use serde::Serialize;

/// This machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Machine {
    /// The model of its CPU.
    pub cpu: String,
    /// Cores that we may use.
    pub cores: usize,
    /// The version of the kernel.
    pub kernel: String,
    /// The interval at which the kernel enforces quotas; null if it is unknown.
    pub kernel_tick_ns: Option<u64>,
    /// The TCP congestion control of the processes; null if they had the default of the host.
    pub congestion_control: Option<&'static str>,
}

impl Machine {
    /// What the system says; empty where it says nothing.
    pub fn this() -> Self {
        let text = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
        Machine {
            cpu: suki_benches::remote::agent::cpu_model(),
            cores: std::thread::available_parallelism().map_or(0, usize::from),
            kernel: text("/proc/sys/kernel/osrelease").trim().to_string(),
            kernel_tick_ns: suki_benches::cgroup::kernel_tick().map(|tick| tick.as_nanos() as u64),
            congestion_control: suki_benches::congestion::algorithm(),
        }
    }
}
