#!/usr/bin/env bash
# Compares a service (suki/examples/strings.rs) with the same logic and workload as a hand-written flow (suki/examples/store.rs).
#
# Both run as written on three durable nodes, in alternating order. Each pair yields two ratios of the service to the flow: the
# throughput on this machine, and the requests for each CPU second of the busiest node. The second one is the throughput if each
# node has a core of its own, and depends less on other load. Fails if its median is below 0.9, or if a reply is wrong.
#
# The workload has 10,000 keys, values of 100 bytes, 50 % writes and 256 requests in flight. The nodes and the load driver share the
# machine. For the figure in benches/REPORT.md, BIN had executables built with `opt-level = 3` and one codegen unit, without LTO.
# benches/service_checks.sh measures the share of digests and time limits in the same service.
#
# Variables: PAIRS (7), REQUESTS (300000), DISK, the directory for the state (.), and BIN, a directory with both executables.
set -euo pipefail
pairs=${PAIRS:-7} requests=${REQUESTS:-300000} root=$(dirname "$0")/..
if [[ -z ${BIN:-} ]]; then
    cargo build --manifest-path "$root/Cargo.toml" --profile measure --package suki-examples --bin suki-store --bin suki-strings
    BIN=${CARGO_TARGET_DIR:-$root/target}/measure
fi
work=$(mktemp -d "${DISK:-.}/service-cost.XXXXXX")
trap 'rm -rf "$work"' EXIT

# Prints the CPU time of the busiest child of a process in clock ticks, with that of its finished snapshot writers.
busiest() {
    local child
    xargs -n 1 <<<"$(cat /proc/"$1"/task/*/children)" | while read -r child; do
        awk '{ print $14 + $15 + $16 + $17 }' "/proc/$child/stat"
    done | sort -n | tail -n 1
}

# Prints the throughput of an executable, and the CPU time of its busiest node.
measure() {
    rm -rf "${work:?}"/*
    mkfifo "$work/output"
    SUKI_OPT=/nowhere "$BIN/$1" run --plan source --serve "$work/at" --data "$work/data" >"$work/output" 2>"$work/log" &
    local service=$! status=0 before after
    exec 3<"$work/output"
    read -r _ <&3 && "$BIN/$1" drive --membership "$work/at" --requests 20000 --outstanding 256 >"$work/report" &&
        before=$(busiest "$service") &&
        "$BIN/$1" drive --membership "$work/at" --requests "$requests" --outstanding 256 --check-share 0 >"$work/report" &&
        after=$(busiest "$service") || status=$?
    kill "$service"
    wait "$service" || status=$?
    if ((status != 0)); then
        tail "$work/log" "$work/report" >&2
        return "$status"
    fi
    awk -v ticks="$((after - before))" '$1 == "throughput" { print $2 + 0, ticks }' "$work/report"
}

# Prints the median and the range of a column of the ratios.
summary() {
    cut -d ' ' -f "$1" <<<"$ratios" | sort -g | awk '{ ratio[NR] = $1 } END {
        printf "%.2f [%.2f..%.2f]\n", (ratio[int((NR + 1) / 2)] + ratio[int(NR / 2) + 1]) / 2, ratio[1], ratio[NR] }'
}

ratios=$(for ((pair = 0; pair < pairs; pair++)); do
    if ((pair % 2 == 0)); then
        flow=$(measure suki-store) && service=$(measure suki-strings) || exit
    else
        service=$(measure suki-strings) && flow=$(measure suki-store) || exit
    fi
    echo "requests/s and ticks: flow $flow, service $service" >&2
    awk '{ print $3 / $1, $2 / $4 }' <<<"$flow $service"
done)
echo "throughput: $(summary 1)"
echo "requests for each CPU second of the busiest node: $(summary 2)"
summary 2 | awk '{ exit $1 < 0.9 }'
