#!/usr/bin/env bash
# Compares the CPU time and memory of programs with epochs with those of timely dataflow. Both sides are in `benches/timely/`. They
# run in turn on the same input files, over TCP on loopback, and must write the same rows. It needs an idle Linux machine, GNU time
# and jq. `join-1` runs beside DuckDB instead, which needs `pip install duckdb`.
# The exit code is 1 if a goal is missed, and 2 if a run fails.
#
#     benches/timely.sh [WORKLOAD..]       all workloads in the table below by default
#
# Variables: SUKI_OPT (suki-opt), PAIRS (5; 0 only builds), PORT, the first of two (26200), WORK, the directory that retains
# the builds (target/timely), and SUKI_CACHE (WORK/cache).
#
# CPU time is user and system time, and memory is peak resident memory. Both are summed over the processes that compute, without
# planning, compiling and the supervisor. Both sides are release builds, and use foldhash and the system allocator. The timely
# programs have one worker in each process, and `Vec` containers. Programs written in Rust instead of `.ir` are not measured.
#
# The workloads, whose names include the number of processes:
# - `words` counts 10 million words with a Zipf distribution over 50,000. In two processes, one reads and the other counts. The plan
#   adds a combiner, which the timely program has only in `words-2-combined`.
# - `keys` derives 50 million numbers with 10,000 values from a file in one process, and counts them in the other.
# - `search` is a breadth-first search over 10 million random edges between a million nodes. In two processes, both sides partition
#   the nodes by parity. The `.ir` program states that itself, so it is not the work of the planner.
# - `rounds` is that search along a path, which takes 10,000 almost empty rounds.
# - `ranks` runs 20 rounds of PageRank on 2 million random edges between 200,000 nodes.
# - `join` is the three-way join of `benches/jobs/orders.ir`, on CSV files with 2 million items. DuckDB has one thread. Its time
#   excludes the start of Python, and its memory includes Python.
#
# The figures for `search` and `ranks` in benches/REPORT.md were measured on busy cores, and that for `ranks` has five pairs.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
suki_opt=$(realpath "$(command -v "${SUKI_OPT:-suki-opt}")") || { echo "error: install suki-opt, or set SUKI_OPT" >&2 && exit 2; }
pairs=${PAIRS:-5} port=${PORT:-26200}
tools=$(realpath -m "${WORK:-$root/target/timely}")
baseline=$tools/target/release/timely-baseline
SUKI_CACHE=$(realpath -m "${SUKI_CACHE:-$tools/cache}")
export SUKI_CACHE

# The goals are the largest ratios of CPU time and of memory.
table='
workload            input  program   plan       timely          processes  time  memory
words-1             words  words_1   source     words           1          1.0   -
words-2             words  words_2   optimised  words           2          1.0   -
words-2-uncombined  words  words_2   source     words           2          -     -
words-2-combined    words  words_2   optimised  combined-words  2          -     -
keys-2              keys   keys_2    source     keys            2          1.2   -
search-1            graph  search_1  source     search          1          1.2   2.0
search-2            graph  search_2  source     search          2          1.2   2.0
ranks-1             links  ranks_1   source     ranks           1          -     -
rounds-2            path   search_2  source     search          2          2.0   -
join-1              orders orders    source     duckdb          1          -     -'

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

fail() {
    echo "error: $1" >&2
    [ ! -s log ] || tail log >&2
    exit 2
}

# Sets the variables of WORKLOAD.
choose() {
    read -r workload input program plan timely processes time_goal memory_goal < <(awk -v name="$1" 'NR > 2 && $1 == name' <<<"$table") ||
        fail "there is no workload $1; see the table in $0"
    built=$tools/$program-$plan result=result.csv
    [ "$program" != orders ] || result=top.csv
}

# Builds a program by running it on tiny inputs, and copies its manifest and its executables, with their stamps, from the cache to $built.
build() {
    local executable source=$root/benches/timely/$program.ir
    [ -e "$source" ] || source=$root/benches/jobs/$program.ir
    touch words.txt keys.jsonl {customer,orders,lineitem}.csv && echo 0,1 >edges.csv
    rm -f "${SUKI_CACHE:?}/$program-$plan"-*/manifest.json
    "$suki_opt" run "$source" --plan "$plan" --max-machines "$processes" &>log || fail "cannot build $program.ir"
    local manifest=("$SUKI_CACHE/$program-$plan"-*/manifest.json)
    install -D "${manifest[0]}" "$built/manifest.json"
    for executable in "${manifest[0]%/*}"/.built/*/*/*; do
        cat "$executable" "${manifest[0]%/*}/executable.stamp" | install /dev/stdin "$built/${executable##*/}"
    done
}

# Runs COMMAND.. for up to two minutes, and appends its user time, system time and peak memory to the file `usage`.
timed() { command time --quiet --append --output usage --format '%U %S %M' timeout --foreground 120 "$@" &>>log; }

# Waits until COMMAND.. succeeds or a process has exited.
await() { until "$@" || [ -s usage ]; do sleep 0.05; done; }

# The result appears atomically. With `--scratch`, the processes exit at the end of their standard input.
run_suki() {
    local instances name member part
    instances=$(jq -r '.processes[] | "\(.name) \(range(.members)) \(range(.parts))"' "$built/manifest.json")
    mkdir addresses
    await test -e "$result" | {
        while read -r -u 3 name member part; do
            timed "$built/$name" --member "$member" --part "$part" --membership addresses --scratch addresses <&0 &
        done 3<<<"$instances"
        wait
    }
}

# The second process starts once the first one listens.
run_timely() {
    printf '127.0.0.1:%d\n' "$port" $((port + 1)) >hosts
    timed "$baseline" "$timely" --processes "$processes" --hostfile hosts --process 0 &
    if ((processes == 2)); then
        await grep -q 'awaiting connections' log
        [ -s usage ] || timed "$baseline" "$timely" --processes 2 --hostfile hosts --process 1 || fail "timely has failed"
    fi
    wait $! || fail "timely has failed"
}

# Runs SIDE once. Writes its sorted rows to SIDE.csv, and its total CPU seconds and MiB to SIDE.usage.
measure() {
    rm -rf "$result" addresses
    : >usage 2>log
    if [ "$1" = suki ]; then run_suki; elif [ "$timely" = duckdb ]; then python3 "$root/benches/jobs/orders.py" >usage; else run_timely; fi
    [ -s "$result" ] || fail "$workload: $1 has written no result"
    LC_ALL=C sort "$result" >"$1.csv"
    awk '{ seconds += $1 + $2; kib += $3 } END { print seconds, kib / 1024 }' usage >"$1.usage"
}

# Prints the median and the range of COLUMN over the pairs of the workload, and whether it meets GOAL. Arguments: TITLE COLUMN GOAL.
judge() {
    awk -v name="$workload" -v column="$2" '$1 == name { print $column }' rows | sort -g |
        awk -v title="$workload, $1" -v goal="$3" '{ value[NR] = $1 } END {
        median = (value[int((NR + 1) / 2)] + value[int(NR / 2) + 1]) / 2
        missed = goal != "-" && median > goal
        verdict = goal == "-" ? "" : "  goal: at most " goal (missed ? ", MISSED" : "")
        printf "%-48s %5.2f [%.2f..%.2f]%s\n", title, median, value[1], value[NR], verdict
        exit missed }' || failed=1
}

workloads=("$@")
(($# > 0)) || mapfile -t workloads < <(awk 'NR > 2 { print $1 }' <<<"$table")
for name in "${workloads[@]}"; do choose "$name"; done
cargo build --quiet --locked --release --manifest-path "$root/benches/timely/Cargo.toml" --target-dir "$tools/target"
declare -A is_built
for name in "${workloads[@]}"; do
    choose "$name"
    [ -v "is_built[$built]" ] || build
    is_built[$built]=yes
done
((pairs > 0)) || exit 0

printf '%-20s %8s %8s %8s %10s %8s %8s\n' workload 'suki s' 'timely s' ratio 'suki MiB' timely ratio
for name in "${workloads[@]}"; do
    choose "$name"
    if [ "$input" = orders ]; then awk -v job=orders -v rows=2000000 -f "$root/benches/jobs/inputs.awk"; else "$baseline" generate "$input"; fi
    for ((pair = 1; pair <= pairs; pair++)); do
        # The order alternates, so that a drift in speed favors neither side.
        if ((pair % 2 == 1)); then sides=(timely suki); else sides=(suki timely); fi
        for side in "${sides[@]}"; do measure "$side"; done
        cmp suki.csv timely.csv || fail "$workload: the results differ"
        paste suki.usage timely.usage | awk -v name="$workload" '{
            printf "%-20s %8.2f %8.2f %8.3f %10.0f %8.0f %8.3f\n", name, $1, $3, $1 / $3, $2, $4, $2 / $4 }' | tee -a rows
    done
done

failed=0
echo
for name in "${workloads[@]}"; do
    choose "$name"
    judge "CPU time over timely's" 4 "$time_goal"
    [ "$memory_goal" = - ] || judge "memory over timely's" 7 "$memory_goal"
done
exit "$failed"
