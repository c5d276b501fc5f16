//! The limits of the runtime. Whatever exceeds a limit is counted and logged.

/// Payload of one frame.
pub const FRAME_BYTES_MAX: usize = 1 << 20;
/// One element between processes. Longer ones than a frame travel in pieces.
pub const ELEMENT_BYTES_MAX: usize = 512 << 20;
/// Default size limit of an encoded request or reply.
pub const MESSAGE_BYTES: usize = 32 << 20;
/// Largest value to which that limit can be set.
pub const MESSAGE_BYTES_MAX: usize = 128 << 20;
/// Bytes kept for one peer until it acknowledges them. Beyond it a peer that does not read is declared failed.
pub const QUEUE_BYTES_MAX: usize = 64 << 20;
/// The same for a peer that reads, although too slowly, or that has not started yet.
pub const QUEUE_BYTES_AWAITED_MAX: usize = 1 << 30;
/// Bytes that a durable process keeps for a peer that has taken nothing for [`BACKLOG_ROUNDS_MAX`] rounds.
pub const QUEUE_BYTES_DURABLE_MAX: usize = 256 << 20;
/// Bytes of log that a durable process keeps beside its snapshots by default; more if its state is larger.
pub const LOG_BYTES: u64 = 128 << 20;
/// Bytes that a durable process takes while it waits for its disk. Beyond it nothing is read and no turn begins.
pub const UNLOGGED_BYTES_MAX: usize = 16 << 20;
/// Bytes of log above which a lazy process syncs before the next maintenance round, although no element waits for that.
pub const LAZY_BLOCK_BYTES: usize = 1 << 20;
/// Unwritten bytes for a peer that is still reading. Above it clients and timers are delayed, until half of it is left.
pub const QUEUE_BYTES_HIGH: usize = 4 << 20;
/// Unacknowledged bytes, written or not, that have the same effect. The buffers of a connection hold fewer.
pub const UNACKNOWLEDGED_BYTES_HIGH: usize = 4 * QUEUE_BYTES_HIGH;
/// Frames of later epochs that a process holds before it reports backpressure.
pub const HELD_BYTES_HIGH: usize = 4 << 20;
/// Encoded elements of a scope at which their run becomes a frame.
pub const RUN_BYTES: usize = 32 << 10;
/// Elements of one run, which matters if they are encoded in no bytes.
pub const RUN_ELEMENTS_MAX: u64 = 1 << 16;
/// The bytes that the rows of one turn should cause to be sent. More would leave the cache before they are written.
pub const PIECE_SENT_BYTES: u64 = 256 << 10;
/// The least size of a block of a split file.
pub const BLOCK_BYTES: usize = 64 << 10;
/// The number of blocks for each partition that may be in flight.
pub const BLOCKS_AHEAD_MAX: usize = 16;
/// Encoded rows that a `write_to` in an epoch collects before it writes them.
pub const SINK_BUFFER_BYTES: usize = 256 << 10;
/// Late elements after which a `window` warns, unless as many punctual ones have come between them.
pub const LATE_IN_A_ROW_MAX: u64 = 100;
/// The distance behind the watermark, in windows, at which a single late element causes a warning.
pub const LATE_WINDOWS_MAX: u64 = 100;
/// The distance beyond the largest time, in windows, by which a single element can advance the watermark.
pub const JUMP_WINDOWS_MAX: u64 = 100;
/// The jump in event time that the last element of an idle entry can make.
pub const IDLE_JUMP_MS_MAX: u64 = 24 * 60 * 60 * 1_000;
/// The number by which the late elements of a whole input must outnumber the punctual ones to fail a job.
pub const LATE_MAJORITY_MAX: i64 = 100;
/// The silence of a table after which the clock warns that windows wait for it.
pub const QUIET_TABLE_MS_MAX: u64 = 10_000;
/// The elements that a durable clock holds back until their epoch closes. Beyond this number they enter it as they arrive.
pub const WITHHELD_ELEMENTS_MAX: usize = 250_000;
/// The longest gap, in windows, that is run for an output that needs every window.
pub const GAP_WINDOWS_MAX: u64 = 1_000_000;
/// The empty windows that a process runs in one turn.
pub const EMPTY_WINDOWS_PER_TURN: u64 = 64;
/// Timer events, one a second, after which a quiet entry without `idle_after` is logged.
pub const QUIET_EVENTS_MAX: u32 = 10;
/// Undelivered replies of a client above which its requests wait.
pub const CLIENT_BACKLOG_BYTES: usize = 4 << 20;
/// Undelivered replies above which earlier releases ended a session. It applies only when their logs are replayed.
pub const CLIENT_QUEUE_BYTES_MAX: usize = 8 << 20;
/// Undelivered replies of all clients whose backlog has not shrunk for [`BACKLOG_ROUNDS_MAX`] rounds.
pub const CLIENT_QUEUES_BYTES_MAX: usize = 512 << 20;
/// Undelivered replies of all clients that have read nothing for one round.
pub const CLIENT_QUEUES_BYTES_CEILING: usize = 2 << 30;
/// Read buffers of all clients together, beyond their initial size.
pub const CLIENT_BUFFERS_BYTES_MAX: usize = 512 << 20;
/// Bytes of waiting requests that are read past, to find the acknowledgements behind them.
pub const READ_AHEAD_BYTES_MAX: usize = 256 << 10;
/// Requests of a client that the first turn of a burst handles.
pub const REQUEST_BATCH_MIN: usize = 8;
/// Bytes received from a peer before an acknowledgement is sent.
pub const ACKNOWLEDGE_EVERY_BYTES: u64 = 32 << 10;
/// Initial size of a read buffer.
pub const READ_BYTES_MIN: usize = 4 << 10;
/// Largest read, unless a frame is longer.
pub const READ_BYTES_MAX: usize = 64 << 10;
/// Bytes read from one connection before a turn handles them; fewer where turns take longer than [`TURN_MS_MAX`].
pub const TURN_BYTES_MAX: usize = 4 << 20;
/// The same, at least, for all connections together, where closures wait for other programs.
pub const TURN_BYTES_MIN: usize = 64;
/// How long a turn should take at most.
pub const TURN_MS_MAX: u64 = 20;
/// Unacknowledged requests of an `ask` above which further ones wait, and likewise replies that it has not handled.
pub const ASK_WINDOW_BYTES: usize = 8 << 20;
/// Time between two attempts of an `ask` to connect: first, and at most.
pub const ASK_REDIAL_MS: (u64, u64) = (10, 500);
/// Time without a connection after which an `ask` warns.
pub const ASK_SILENT_MS: u64 = 2_000;
/// Time for which an `ask` waits for the replies from an earlier plan of its callee.
pub const ASK_OUTDATED_MS_MAX: u64 = 30_000;
/// Connections on which other programs look up ports and routes.
pub const LOOKUPS_MAX: usize = 256;
/// Connections of clients.
pub const CLIENTS_MAX: usize = 10_000;
/// Sessions of a durable process, with or without a connection.
pub const SESSIONS_MAX: usize = 2 * CLIENTS_MAX;
/// Sessions without a connection that end together when there are too many.
pub const SESSIONS_EVICTED: usize = 500;
/// Earlier plans whose clients are still served.
pub const EARLIER_PLANS_MAX: usize = 8;
/// Descriptors that clients leave to files, handshakes, and connections to the admin address.
pub const SPARE_DESCRIPTORS: usize = 64;
/// Connections without a completed handshake.
pub const HANDSHAKES_MAX: usize = 256;
/// Longest time until a host answers that it is there.
pub const CONNECT_MS_MAX: u64 = 1_000;
/// Seconds without traffic before an accepted connection sends keep-alive probes. Any idle connection ends if its probes are not
/// answered within twice that time.
pub const KEEP_ALIVE_S: u64 = 30;
/// Longest time of a handshake.
pub const HELLO_MS_MAX: u64 = 5_000;
/// Longest time for the question whether the same process is running already.
pub const ALONE_MS_MAX: u64 = 1_000;
/// Time between two attempts to connect to a peer: first, and at most.
pub const REDIAL_MS: (u64, u64) = (5, 200);
/// Interval of the maintenance rounds, which send pings and find silent peers and slow connections.
pub const MAINTENANCE_MS: u64 = 250;
/// Rounds without a byte from a process of the same location before the others wait for it.
pub const SILENT_ROUNDS_MAX: u32 = 12;
/// Rounds without a connection to a process of the same location before the others pause, or exit if it has ended.
pub const DOMAIN_AWAY_ROUNDS_MAX: u32 = 4;
/// Rounds without a connection or without a byte, after which a session with a `#[rejoin]` member ends.
pub const SESSION_ROUNDS_MAX: u32 = 12;
/// Rounds in one write to the disk, or without the confirmation of a leader, after which a process is not ready.
pub const READY_ROUNDS_MAX: u32 = 20;
/// How often the limit on rounds without a byte is doubled for a member that comes back after it was silent.
pub const SILENCE_DOUBLINGS_MAX: u32 = 8;
/// Rounds without a connection to a peer that comes first in the plan, and so connects, before this process does it.
pub const DIAL_ROUNDS_MAX: u32 = 4;
/// Rounds without a connection to a client before a durable process forgets its session: an hour.
pub const CLIENT_AWAY_ROUNDS_MAX: u32 = 14_400;
/// Rounds in which a receiver has to reduce its backlog before it counts as stuck.
pub const BACKLOG_ROUNDS_MAX: u32 = 40;
/// Rounds from the first to the last byte of a frame.
pub const FRAME_ROUNDS_MAX: u32 = 40;
/// Rounds in which a peer reads nothing of a long queue before clients and timers are no longer delayed for it. More for
/// a peer that has read in longer pauses before.
pub const STALLED_ROUNDS_MAX: u32 = 2;
/// Rounds in which clients and timers are delayed for a peer with a long queue that has not started yet.
pub const START_ROUNDS_MAX: u32 = 240;
/// Rounds after which reported back-pressure has ended, unless it is reported again.
pub const PRESSURE_ROUNDS_MAX: u32 = 4;
/// How long back-pressure delays a timer first; then twice as long each time.
pub const TIMER_DELAY_MS: u64 = 100;
/// Idle time after which a stopping process is considered drained.
pub const DRAIN_QUIET_MS: u64 = 20;
/// Longest time to drain queues after SIGTERM.
pub const DRAIN_MS_MAX: u64 = 2_000;
/// Longest time for which a backup of a deployed service delays a write to the log.
pub const BACKUP_PAUSE_MS_MAX: u64 = 500;
/// Log lines about refused bytes and connections in one round; all are counted.
pub const REFUSAL_LINES_PER_ROUND_MAX: u32 = 8;
/// Log lines of which is remembered that they were written, where they are written once.
pub const LINES_REMEMBERED_MAX: usize = 1_000;
/// Bytes of an HTTP request on the admin address.
pub const REQUEST_BYTES_MAX: usize = 8 << 10;
/// Connections on the admin address.
pub const ADMIN_CONNECTIONS_MAX: usize = 16;
/// Bytes of requests after which a small guarded state gets a new checkpoint.
pub const CHECKPOINT_JOURNAL_BYTES_MIN: usize = 4 << 10;
/// Lifetime of the checkpoint of a guarded state, as a multiple of the time that it took to encode.
pub const CHECKPOINT_AGE_FACTOR: u32 = 50;
/// How long a durable process gives each message a turn of its own after a crash, to find the one that causes it.
pub const SCREENING_MS: u64 = 60_000;
/// Bytes of a message that are saved in the quarantine.
pub const QUARANTINE_BYTES_MAX: usize = 64 << 10;
/// Records of skipped messages that a process keeps.
pub const QUARANTINE_SKIPPED_MAX: usize = 1_000;
/// Encoded bytes of the initial value of a keyed `scan`, up to which keys are freed. It bounds the comparison after each step.
pub const INITIAL_STATE_BYTES_MAX: usize = 256;
/// Instances of a program, and so peers of a process.
pub const INSTANCES_MAX: usize = 100_000;
/// Bytes of a membership file.
pub const MEMBERSHIP_BYTES_MAX: u64 = 16 << 20;
/// Streams of a program that are counted, in instrumented processes.
pub const STREAMS_COUNTED_MAX: usize = 4_096;
/// One in so many operator calls is timed, on average, in instrumented processes.
pub const TURNS_PER_TIMED: u64 = 64;
/// Longest time counted for one timed call, in nanoseconds.
pub const TURN_NS_MAX: u64 = 20_000;

/// Steps after the start during which the tables of a split `scan` are checked after each step, while they are small.
pub const GUARD_EAGER_STEPS: u64 = 256;
/// Entries up to which these tables count as small.
pub const GUARD_EAGER_ENTRIES_MAX: u64 = 128;
/// Steps between two later checks, for each entry.
pub const GUARD_STEPS_PER_ENTRY_MAX: u64 = 64;

/// Clients of one identity.
pub const CLIENTS_PER_IDENTITY: u64 = 1 << 24;
