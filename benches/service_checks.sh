#!/usr/bin/env bash
# Measures the share of a service's instructions that digests and time limits take, with callgrind. Fails above 5 %.
#
# Three durable nodes of suki/examples/strings.rs run with 10,000 keys of 100 bytes, and then with four keys of 100,000 numbers each.
# The share covers hashing, comparing and the watchdog, but not the messages with the hashes. Digests are taken by the clock while
# callgrind slows the requests down, so it overstates their share in a busy service.
#
# Variables: DURATION, the seconds of each run (35), DISK, the directory for the state (.), and BIN, a directory with `suki-strings`.
set -euo pipefail
root=$(dirname "$0")/..
if [[ -z ${BIN:-} ]]; then
    cargo build --manifest-path "$root/Cargo.toml" --profile measure --package suki-examples --bin suki-store --bin suki-strings
    BIN=${CARGO_TARGET_DIR:-$root/target}/measure
fi
work=$(mktemp -d "${DISK:-.}/service-checks.XXXXXX") nodes=()
stop() {
    ((${#nodes[@]} == 0)) || { kill -KILL "${nodes[@]}" && wait "${nodes[@]}"; } 2>/dev/null || true
    nodes=()
}
trap 'stop; rm -rf "$work"' EXIT

drive() {
    "$BIN/suki-strings" drive --membership "$work/at" --outstanding 64 --check-share 0 --settle 60 "$@" >"$work/report" ||
        { tail "$work/log" "$work/report" >&2 && exit 2; }
}

# Prints the instructions for each request and the two shares, under a label. Fails if they are too large, or were not found.
measure() {
    rm -rf "${work:?}"/*
    mkfifo "$work/output"
    SUKI_OPT=/nowhere "$BIN/suki-strings" run --plan source --serve "$work/at" --data "$work/data" >"$work/output" 2>"$work/log" &
    local service=$! member status=0
    exec 3<"$work/output"
    (read -r _ <&3 && drive --requests 40000) || status=$?
    kill "$service" && wait "$service" && ((status == 0)) || exit 2
    mkdir -p "$work/at"
    for member in 0 1 2; do
        SUKI_PROCESS=nodes valgrind --tool=callgrind --instr-atstart=no --compress-strings=no \
            --callgrind-out-file="$work/profile$member" \
            "$BIN/suki-strings" --member "$member" --membership "$work/at" --data "$work/data" --durable yes &>>"$work/log" &
        nodes+=($!)
    done
    for _ in {1..600}; do
        (($(grep -c state_is_back "$work/log") < 3)) || break
        sleep 0.5
    done
    callgrind_control --instr=on "${nodes[@]}" &>>"$work/log"
    drive --seconds 5
    callgrind_control --zero "${nodes[@]}" &>>"$work/log"
    drive --seconds "${DURATION:-35}" --warm-up 0
    callgrind_control --dump "${nodes[@]}" &>>"$work/log"
    stop
    # The line after `calls=` has the instructions of a call, including its callees.
    awk -v label="$1" -v seconds="${DURATION:-35}" '
        $1 == "throughput" { requests = $2 * seconds }
        /^totals:/ { total += $2 }
        /^cfn=/ { callee = $0 }
        /^calls=/ { getline
            if (callee ~ /Shard>?::digest$/) hashing += $2
            if (callee ~ /Comparison>?::report$/) comparing += $2
            if (callee ~ /watchdog::(begin|end)_call$/) limits += $2 }
        END { printf "%s: about %d requests, %.0f instructions each; digests %.2f %%, time limits %.2f %%\n",
                label, requests, total / requests, 100 * (hashing + comparing) / total, 100 * limits / total
            exit !hashing || !comparing || !limits || hashing + comparing + limits > 0.05 * total }' "$work/report" "$work"/profile?.1
}

result=0
measure "small states" || result=1
LARGE_STATE=1 measure "large states" || result=1
exit "$result"
