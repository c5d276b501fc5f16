//! The logic and the workload of `store.rs` as a service, for comparing the throughput of the two.
//!
//! With the variable `LARGE_STATE`, the workload uses four keys with 100,000 numbers each instead.

#[suki::data]
#[derive(Default)]
struct Store(Option<String>);

#[suki::service]
impl Store {
    pub fn read(&self) -> Option<String> {
        self.0.clone()
    }

    pub fn write(&mut self, value: String) -> Option<String> {
        self.0.replace(value)
    }
}

#[suki::data]
#[derive(Default)]
struct Counters(Vec<u64>);

const COUNTERS: usize = 100_000;

#[suki::service]
impl Counters {
    pub fn increment(&mut self, at: usize) {
        self.0.resize(COUNTERS, 0);
        self.0[at] += 1;
    }
}

fn main() -> std::process::ExitCode {
    let is_large = std::env::var_os("LARGE_STATE").is_some();
    suki::run(Store::service().with::<Counters>().workload(move |calls, rng| {
        if is_large {
            return calls.to::<Counters>(rng.below(4).to_string()).increment(rng.below(COUNTERS as u64) as usize);
        }
        let store = calls.to::<Store>(format!("user{:012}", rng.below(10_000)));
        if rng.below(2) == 0 { store.read() } else { store.write(format!("{:0100}", rng.next_u64())) }
    }))
}
