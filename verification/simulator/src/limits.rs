//! The limits of the simulator.

/// Steps of one seed. Beyond it the result is unknown, which counts as a failure.
pub const STEPS_MAX: u64 = 2_000_000;
/// Virtual time without faults and without answers after which unanswered requests count as lost.
pub const SETTLE_US_MAX: u64 = 10_000_000;
/// The same after a crash that may have lost answers: they do not count as lost then.
pub const SETTLE_CRASHED_US_MAX: u64 = 1_000_000;
/// The longest period of a timer that a seed waits for, if the program has a faster one too. Waiting for a timer of a minute would spend
/// nearly all steps on heartbeats, and spread the faults thinly.
pub const PERIOD_US_MAX: u64 = 10_000_000;
/// Rounds without a change after which observed lattice values count as final. In each round every timer fires. Gossip
/// with one peer at a time needs many rounds.
pub const ROUNDS_UNCHANGED_MAX: u32 = 64;
/// Steps that a program may take to become quiet after its timers have stopped. Some never do: a token ring goes on
/// forever.
pub const DRAIN_STEPS_MAX: u64 = 1_000;
/// The same if logs are compared, which needs a quiet program.
pub const DRAIN_LOGS_STEPS_MAX: u64 = 200_000;
/// The steps after which a campaign without a number of seeds ends. They take about ten seconds in either build.
pub const BUDGET_STEPS: u64 = if cfg!(debug_assertions) { 6_000_000 } else { 30_000_000 };
/// The most seeds of such a campaign, which only a program with very short runs reaches.
pub const BUDGET_SEEDS_MAX: u64 = 10_000;
/// The same for a program that ends by itself. Each seed reads its real input, so steps do not measure its time.
pub const BUDGET_JOB_SEEDS_MAX: u64 = if cfg!(debug_assertions) { 100 } else { 1_000 };
/// The duration of a long run, in periods of the program's timers.
pub const STORM_PERIODS: u64 = 400;
/// The timer events of all processes in a long run, which is shortened to fit. They cause most of its steps.
pub const STORM_TIMER_EVENTS_MAX: u64 = 2_000;
/// The steps after which a long run ends early, for example because its clients retry often or a token keeps circulating.
pub const STORM_STEPS_MAX: u64 = 50_000;
/// The longest delay of a single message in a long run, in periods.
pub const STORM_DELAY_PERIODS: u32 = 30;
/// The shortest such period, which is also that of a program without timers.
pub const STORM_PERIOD_US_MIN: u64 = 1_000;
/// The requests of all clients in a long run.
pub const STORM_REQUESTS: u32 = 60;
/// Faults of most seeds.
pub const FAULTS_MAX: u32 = 6;
/// Faults of a seed with a burst of faults.
pub const FAULTS_BURST_MAX: u32 = 24;
/// Changes of members in a seed with a series of them.
pub const CHANGES_MAX: u32 = 6;
/// Outstanding requests of all clients. An unanswered request may have taken effect at any time or never, and the check
/// of histories follows all of these cases.
pub const OUTSTANDING_MAX: u32 = 6;
/// Clients at the start of a seed.
pub const CLIENTS_MAX: u32 = 4;
/// Requests of a burst: at least, and at most.
pub const BURST_REQUESTS: (u32, u32) = (100, 300);
/// Clients that are replaced while faults happen.
pub const REPLACED_CLIENTS_MAX: u32 = 8;
/// Requests that departing clients leave unanswered. They count towards [`OUTSTANDING_MAX`] forever.
pub const ABANDONED_MAX: u32 = OUTSTANDING_MAX - CLIENTS_MAX;
/// Short-lived clients before each of the two measurements of retained state.
pub const VISITORS: u32 = 32;
/// Simulations for shrinking the choices of one failure.
pub const SHRINK_RUNS_MAX: usize = 400;
/// Steps of these simulations together.
pub const SHRINK_STEPS_MAX: u64 = 20_000_000;
/// Replays for shrinking the script of one failure.
pub const SCRIPT_RUNS_MAX: usize = 5_000;
/// Steps of these replays together.
pub const SCRIPT_STEPS_MAX: u64 = 5_000_000;
/// Unanswered requests at the end of a replay, above which its history is not checked.
pub const REPLAY_WAITING_MAX: usize = 2 * OUTSTANDING_MAX as usize;
/// Operations that a counterexample begins with: the most recent ones are kept.
pub const OPERATIONS_SHOWN_MAX: usize = 10;
/// Lines of a counterexample after its last fault or delay.
pub const CALM_LINES_MAX: usize = 80;
/// Characters of a message in a trace.
pub const SHOWN_CHARS_MAX: usize = 1_000;
/// Characters of the description of a violation, which may quote a large value.
pub const WHY_CHARS_MAX: usize = 4_000;
/// Lines in the trace of a failed seed: the last ones are kept.
pub const TRACE_LINES_MAX: usize = 10_000;
/// Seeds that a thread takes at a time.
pub const SEEDS_PER_TURN: u64 = 8;
/// Time without a session after which an observer of a `#[rejoin]` cluster sees `Lost`, at most.
pub const SESSION_TIMEOUT_US: u64 = 3_000_000;
/// Time after which a lazy process syncs a log that no element waits for.
pub const LAZY_SYNC_US: u64 = 250_000;
/// Time until a process reads a new version of the wanted slots, at most.
pub const WANTED_DELAY_US_MAX: u32 = 250_000;
/// Interval at which the simulated operator checks whether a change of members is complete.
pub const OPERATOR_POLL_US: u64 = 20_000;
/// One in this many seeds also runs at the level of processes, where a seed takes much longer.
pub const SEEDS_PER_PROCESS_SEED: u64 = 10;
/// The cost of a step of a whole process, in steps at the level of elements. It limits the time for shrinking.
pub const PROCESS_STEP_COST: u64 = 400;
/// Time without faults in which whole processes must make progress. It exceeds the sum of their timeouts.
pub const PATIENCE_MS: u64 = 20_000;
/// The longest time between two checks of whole processes.
pub const POLL_MS: u64 = 50;
/// The distance by which the agreed time may be ahead: a root process and its helper each tolerate a second.
pub const TIME_LEAD_MS_MAX: u64 = 2_000;
/// The requests in the first round of a counting run.
pub const COUNTED_REQUESTS: u32 = 2_000;
/// The requests that each of its ten clients has in flight. Batches cannot be larger than their sum.
pub const COUNTED_OUTSTANDING: u32 = 100;
/// The encoded size of all elements of a round after which no further round begins. It limits the memory of the history.
pub const COUNTED_BYTES_MAX: u64 = 128 << 20;
/// The difference between the rates of two rounds, in elements per request, that is tolerated in addition to their noise.
pub const RATE_TOLERANCE: f64 = 0.005;
/// The shortest time for which a round waits for timers. It covers a program that acts only on every tenth event of a fast timer.
pub const TIMER_PAUSE_US_MIN: u64 = 1_000_000;
/// The longest such time, in periods of the fastest timer.
pub const COUNTING_PAUSE_PERIODS_MAX: u64 = 1_000;
/// The time after the last answer in which a counting run lets the remaining messages arrive, such as the votes beyond a quorum.
pub const COUNTING_PAUSE_US: u64 = 5_000;
/// The clients in each region of a traced run. Each has one request in flight.
pub const TRACED_CLIENTS: u32 = 12;
/// The requests of each of them in a run that only compares placements.
pub const TRACED_REQUESTS: u32 = 4;
/// The requests of each of them in a run that also gives the 99th percentile.
pub const TRACED_REQUESTS_LONG: u32 = 40;
/// The requests of each of them after a crash that are not timed, because they wait for the failover.
pub const TRACED_WARM_UP_REQUESTS: u32 = 3;
/// The longest think time of these clients.
pub const TRACED_THINK_US: u32 = 50_000;
/// The time without requests in which a traced run counts the bytes of heartbeats.
pub const TRACED_IDLE_US: u64 = 500_000;
