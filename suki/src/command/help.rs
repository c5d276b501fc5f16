//! The help texts of a program's command line.

use super::measure::{CPU, OUTSTANDING_TO_COMPARE};

/// The list of commands.
pub(super) const COMMANDS: &str = "\
cargo run -- check                 report errors and warnings
cargo run -- ir                    print the program as the optimizer reads it
cargo run -- plan [FLAGS]          optimize it with `suki-opt`, and store the plan beside the source
cargo run -- run [FLAGS]           run all processes on this machine under the workload, and check the replies
cargo run -- run --serve DIR       serve Rust clients until Ctrl-C; the process addresses are written to DIR
cargo run -- run --http PORT       serve HTTP and JSON until Ctrl-C; durable state needs `--data DIR`, or `--in-memory`
cargo run -- simulate [FLAGS]      run deterministic simulations with injected faults
cargo run -- verify [FLAGS]        check the certificate of the plan, and simulate the program and the plan
cargo run -- bench [FLAGS]         compare the throughput of the program and its plan
cargo run -- gateway [FLAGS]       serve HTTP and JSON for processes that run elsewhere
cargo run -- drive [FLAGS]         run the workload against processes that run elsewhere, and check the replies
cargo run -- upgrade DIR           migrate the state of a stopped service to this version and plan
cargo run -- migrate DIR --live    switch a running service to this version and plan
cargo run -- member list DIR       show the members of a running service; `member replace` and `member scale` change them
cargo run -- backup DIR OUT        write a verified backup of a running or stopped service
cargo run -- restore OUT [FLAGS]   restore a backup into `--data DIR`, for this version and plan
cargo run -- state DIR             print the state in a data directory or a backup as JSON lines
cargo run -- admin keys DIR        list the keys or the pending work of a running service; cancel or retry that work
cargo run -- quarantine list DIR   list messages that crash durable processes; `quarantine skip DIR ID` drops one
cargo run -- certificates [FLAGS]  create or renew the TLS certificates of processes that you start yourself
cargo run -- deploy [FLAGS]        deploy to Kubernetes; `status` shows the deployment, and `undeploy` removes it

`run` and `simulate` use the stored plan, if there is one, unless `--plan source` is given.
If it was made without flags, a service is planned for this machine instead, and `--data DIR` keeps that plan.
`cargo run -- COMMAND --help` lists the flags of a command.";

const WHICH_PLAN: &str = "--plan WHICH        `source` ignores the stored plan; `optimised` requires it";

const PLAN: &str = "\
Usage: cargo run -- plan [FLAGS]

Optimizes the program with `suki-opt`, and stores the plan in a `.plan` file beside the source.

--max-machines N    maximum total number of machines
--target NAME|FILE  machines and network to plan for
--rates SOURCE      `counted` in a simulation of the workload (the default), or `derived` from the program's text
--durable           plan for durable processes (`run --data`)
--gateway           plan for requests over HTTP

All flags are passed to `suki-opt`; `suki-opt help plan` lists the others.
`SUKI_OPT` overrides the path of `suki-opt`, and `SUKI_PLAN` the path of the plan.";

const MODE_FLAGS: &str = "\
With any of these flags, `suki-opt bench` makes a new plan for that mode, and prints the predicted gain beside the measured one.
The flags of `suki-opt bench --help` then replace those above.

--data DIR          measure durable processes, with temporary state in DIR
--tls               measure with mutual TLS; requires the feature `tls` of `suki`
--http              send all requests through HTTP gateways";

const CONNECTION_FLAGS: &str = "\
--membership PATH   a TOML file with the addresses of all processes, or the directory to which they write them
--tls FOLDER        directory with the client certificate: ca.crt, tls.crt and tls.key
--durable yes|no    require durable processes (no)
--data DIR          directory with the logs of the processes, to check that they agree";

/// The flags of the simulator that only generated simulations use.
const GENERATED_ONLY: [&str; 2] = ["--plan ", "--mutant "];

/// Returns whether the flags of a command ask for its help.
pub(super) fn is_requested(flags: &[String]) -> bool {
    flags.iter().any(|flag| flag == "--help" || flag == "-h")
}

/// Returns the help of a command, or `None` if the command is unknown or `suki-opt` prints its help.
pub(super) fn of_command(command: &str) -> Option<String> {
    Some(match command {
        "check" => "Usage: cargo run -- check\n\nReports errors and warnings in the program.".into(),
        "ir" => "Usage: cargo run -- ir\n\nPrints the program as the optimizer reads it.".into(),
        "admin" => super::admin::USAGE.into(),
        "plan" => PLAN.into(),
        "run" => super::run::help(),
        "bench" => bench(),
        "drive" => drive(),
        "simulate" => simulate(),
        "verify" => verify(),
        "gateway" => format!(
            "Usage: cargo run -- gateway --membership PATH [FLAGS]\n\n\
             Serves HTTP and JSON for processes that are already running.\n\n{}",
            suki_gateway::USAGE
        ),
        _ => return None,
    })
}

/// Returns the help of `bench`.
pub(super) fn bench() -> String {
    format!(
        "Usage: cargo run -- bench [FLAGS]\n\n\
         Measures the program as written and as planned, with {CPU} of a core for each process.\n\n{}\n\n{MODE_FLAGS}",
        load_flags(3, OUTSTANDING_TO_COMPARE)
    )
}

/// Returns the help of `drive`.
pub(super) fn drive() -> String {
    format!(
        "Usage: cargo run -- drive --membership PATH [FLAGS]\n\n\
         Runs the workload against processes that are already running, and checks the replies.\n\n\
         {CONNECTION_FLAGS}\n{}",
        load_flags(5, 1)
    )
}

fn simulate() -> String {
    format!(
        "Usage: cargo run -- simulate [FLAGS]\n\n\
         Runs the workload with virtual time and injected faults, once for each seed, and checks the replies.\n\n\
         {WHICH_PLAN}\n{}",
        simulation_flags()
    )
}

fn verify() -> String {
    format!(
        "Usage: cargo run -- verify [FLAGS]\n\n\
         Has `suki-opt` check the stored plan, or find one if none is stored. Then simulates the program and that plan.\n\n{}",
        simulation_flags()
    )
}

fn simulation_flags() -> String {
    let applies = |line: &&str| !GENERATED_ONLY.iter().any(|flag| line.starts_with(flag));
    Vec::from_iter(suki_simulator::USAGE.lines().filter(applies)).join("\n")
}

/// Lists the flags of the load generator, with the given defaults.
fn load_flags(seconds: u32, outstanding: u32) -> String {
    format!(
        "\
--seconds S         measured duration ({seconds})
--warm-up S         warm-up before the measurement (1)
--requests N        send this total number of requests, instead of running for a fixed time
--connections C     number of clients, each with its own connections (1)
--outstanding N     requests in flight per client ({outstanding})
--think S           maximum random delay between a reply and the client's next request (0)
--rate R            send this total number of requests per second, instead of one per reply
--flush turn|each   clients write once per peer and turn, or once per message (turn)
--seed N            seed for the workload's random numbers (0)
--identity N        base of client and request IDs; 0 numbers them from zero (random)
--check-share Q     fraction of keys whose histories are checked for linearizability (1)
--settle S          time to wait for missing replies at the end (10)"
    )
}
