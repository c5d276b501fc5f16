#!/usr/bin/env bash
# Compares the replicated store, called through its HTTP gateway, with three members of etcd, called over gRPC at their leader.
# Both get one connection with HTTP/2, and the gateway is also measured with HTTP/1.1. The two run in turn, each time from an
# empty state. It needs an idle Linux machine, etcd, strace and curl, and fails if a goal is missed over HTTP/2.
#
#     benches/etcd.sh [FILE [RUN_FLAGS..]]       FILE is examples/store.ir by default
#
# Variables: SUKI_OPT (suki-opt), ETCD (etcd), PAIRS (3; 0 only builds), DURATION in seconds (2), PORT, the first of seven
# (26100), DISK, the directory for the state (.), and WORK, the one that retains the load generator (target/kv-load).
#
# Debian's package of etcd is `etcd-server`. The conditions of the comparison are these:
# - The store is durable, and etcd has its default settings. Both are called through the same HTTP/2 client library.
# - There are 10,000 keys of 16 bytes with values of 100 bytes. On both sides, reads are linearizable and a write returns the
#   previous value. Each reply must hold a value of its key.
# - HTTP/1.1 needs a connection for each request in flight, and so four system calls that no other request shares.
# - To imitate slow disks, strace delays the syncs of both sides by 2 or 10 ms.
# - CPU time and disk traffic are those of all server processes, including the gateway.
# - The load generator shares the machine with the servers, and a run may end before the store's first snapshot.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
suki_opt=${SUKI_OPT:-suki-opt} etcd=${ETCD:-etcd} pairs=${PAIRS:-3} duration=${DURATION:-2} base=${PORT:-26100}
# Long enough to include the periodic write of postponed timer events.
idle_seconds=5
tools=${WORK:-$root/target/kv-load}
(($# > 0)) || set -- "$root/examples/store.ir"
program=("$@")
work=$(mktemp -d "${DISK:-.}/etcd.XXXXXX")
# The running service: the processes that this script has started, those that are measured, and the port for requests.
started=() measured=() port=
trap 'stop; rm -rf "$work"' EXIT

stop() {
    if ((${#started[@]} > 0)); then
        kill -"$stop_signal" "${started[@]}" 2>/dev/null || true
        wait "${started[@]}" 2>/dev/null || true
    fi
    started=()
    rm -rf "$work/state"
}

# Starts COMMAND.. in the background. Each sync of it and its children takes $sync_us longer.
spawn() {
    if ((sync_us > 0)); then
        set -- strace -Dfqq --seccomp-bpf -o /dev/null -e trace=fsync,fdatasync -e "inject=fsync,fdatasync:delay_exit=$sync_us" "$@"
    fi
    "$@" </dev/null >>"$work/log" 2>&1 &
    started+=($!)
}

post() { curl --silent --fail --noproxy '*' --max-time 5 --data "$3" "http://127.0.0.1:$1$2"; }

# Repeats COMMAND.. until it succeeds, for up to SECONDS.
await() {
    local end=$((SECONDS + $1))
    until "${@:2}" >/dev/null; do
        if ((SECONDS > end)) || ! kill -0 "${started[@]}" 2>/dev/null; then
            echo "error: the service has not started" >&2 && tail "$work/log" >&2 && exit 2
        fi
        sleep 0.1
    done
}

find_leader() {
    for port in $((base + 1)) $((base + 2)) $((base + 3)); do
        if post "$port" /v3/maintenance/status '{}' | grep -E '"member_id":("[0-9]+").*"leader":\1'; then return; fi
    done
    return 1
}

start_etcd() {
    local member client peer url=http://127.0.0.1
    for member in 1 2 3; do
        client=$url:$((base + member)) peer=$url:$((base + 3 + member))
        spawn "$etcd" --name "m$member" --data-dir "$work/state/m$member" \
            --initial-cluster "m1=$url:$((base + 4)),m2=$url:$((base + 5)),m3=$url:$((base + 6))" \
            --listen-client-urls "$client" --advertise-client-urls "$client" \
            --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer"
    done
    measured=("${started[@]}") stop_signal=KILL
    await 60 find_leader
}

start_gateway() {
    spawn "$suki_opt" run "${program[@]}" --http "$base" --data "$work/state" --tcp
    port=$base stop_signal=TERM
    # The first start compiles the program.
    await 3600 post "$port" /requests '{"key":"none","op":"Read"}'
    mapfile -t measured < <(echo "${started[0]}" && pgrep -P "${started[0]}")
}

# Prints the CPU microseconds of the measured processes, and the bytes that they have sent to the disk.
used() {
    local pid
    for pid in "${measured[@]}"; do
        sed 's/.*) /stat /' "/proc/$pid/stat"
        cat "/proc/$pid/io"
    done | awk -v tick="$(getconf CLK_TCK)" '$1 == "stat" { cpu += $13 + $14 + $15 + $16 } $1 == "write_bytes:" { disk += $2 }
        END { printf "%.0f %.0f\n", cpu * 1e6 / tick, disk }'
}

# Measures the running service under a load, given by its NAME, OUTSTANDING and WRITE_PERCENT.
measure() {
    local before figures
    before=$(used)
    figures=$("$tools/release/kv-load" "$side" "$port" "$2" "$3" "$duration")
    echo "$figures $before $(used)" | awk -v label="$pair $side $1" \
        '{ printf "%-28s %8d %8.2f %8.2f %8.1f %8d\n", label, $2, $3, $4, ($7 - $5) / $1, ($8 - $6) / $1 }' | tee -a "$work/rows"
}

# Starts the service of $side with syncs that take SYNC_US longer, and writes every key.
start() {
    sync_us=$1
    "start_$side"
    "$tools/release/kv-load" "$side" "$port" 256 100 0
}

measure_side() {
    local before outstanding
    start 0
    for outstanding in 1 64 512; do measure "mixed-$outstanding" "$outstanding" 50; done
    if [[ $side == gateway ]]; then
        for outstanding in 1 64 512; do side=gateway-http1 measure "mixed-$outstanding" "$outstanding" 50; done
    fi
    # Writes that follow the load are not idle traffic.
    sleep 2
    before=$(used)
    sleep "$idle_seconds"
    echo "$before $(used)" | awk -v label="$pair $side idle" -v seconds="$idle_seconds" \
        '{ printf "%-28s %8.1f kB/s\n", label, ($4 - $2) / seconds / 1000 }' | tee -a "$work/rows"
    stop
    start 2000
    measure reads-slow-1 1 5
    measure reads-slow-64 64 5
    stop
    start 10000
    measure writes-slow-1 1 100
    stop
}

# Prints the median and the range of a figure over all pairs, and whether it meets its goal. The figure is COLUMN in the rows of
# LOAD for $side, divided by that of etcd if it is a ratio. Arguments: TITLE LOAD COLUMN ratio|value least|most GOAL.
judge() {
    awk -v side="$side" -v load="$2" -v column="$3" -v kind="$4" '$3 == load { figure[$1, $2] = $column; pairs[$1] } END {
        for (pair in pairs) print figure[pair, side] / (kind == "ratio" ? figure[pair, "etcd"] : 1) }' "$work/rows" |
        sort -g | awk -v title="$1" -v bound="$5" -v goal="$6" '{ value[NR] = $1 } END {
        median = (value[int((NR + 1) / 2)] + value[int(NR / 2) + 1]) / 2
        missed = bound == "least" ? median < goal : median > goal
        printf "%-64s %6.2f [%.2f..%.2f]  goal: at %s %s%s\n", title, median, value[1], value[NR], bound, goal, missed ? ", MISSED" : ""
        exit missed }' || failed=1
}

"$etcd" --version | sed -n 1p
cargo build --quiet --locked --release --manifest-path "$root/benches/kv-load/Cargo.toml" --target-dir "$tools"
sync_us=0
start_gateway
stop
((pairs > 0)) || exit 0

printf '%-28s %8s %8s %8s %8s %8s\n' 'pair, service, load' req/s 'p50 ms' 'p99 ms' 'CPU us' 'disk B'
for ((pair = 1; pair <= pairs; pair++)); do
    # The order alternates, so that a drift in speed favors neither side.
    if ((pair % 2 == 1)); then sides=(etcd gateway); else sides=(gateway etcd); fi
    for side in "${sides[@]}"; do measure_side; done
done

for side in gateway-http1 gateway; do
    failed=0
    printf '\n%s\n' "$side"
    judge "requests/s over etcd's, 50 % writes, 1 outstanding" mixed-1 4 ratio least 1.0
    judge "requests/s over etcd's, 50 % writes, 64 outstanding" mixed-64 4 ratio least 2.0
    judge "requests/s over etcd's, 50 % writes, 512 outstanding" mixed-512 4 ratio least 4.0
done
judge "p50 over etcd's, 95 % reads, 2 ms syncs, 1 outstanding" reads-slow-1 5 ratio most 1.5
judge "p50 over etcd's, 95 % reads, 2 ms syncs, 64 outstanding" reads-slow-64 5 ratio most 1.5
judge "p50 in ms, only writes, 10 ms syncs, 1 outstanding" writes-slow-1 5 value most 15
judge "idle disk traffic in kB/s" idle 4 value most 10
exit "$failed"
