#!/usr/bin/env bash
# Measures the plan of each program in `benches/spellings` against the plan of an edit that avoids its ordered channel, its tick pattern or
# its timer. It prints the first sentence of each run of `bench`, and needs two idle cores.
#
# Variables: RUNS of `bench` (5), SUKI_OPT (suki-opt), and WORK (a temporary directory), which retains the builds and the reports.
set -euo pipefail
suki_opt=${SUKI_OPT:-suki-opt} work=${WORK:-$(mktemp -d)} folder=$(dirname "$0")/spellings

# compare NAME EDIT: EDIT is the command of sed that gives the other spelling.
compare() {
    local name=$1 own=$work/$1
    mkdir -p "$own/edited"
    sed "$2" "$folder/$name.ir" >"$own/edited/$name.ir"
    "$suki_opt" bench "$own/edited/$name.ir" --pairs 1 --keep "$own/theirs" >"$own/edited.txt"
    "$suki_opt" bench "$folder/$name.ir" --pairs 1 --keep "$own/ours" >"$own/written.txt"
    for ((run = 1; run <= ${RUNS:-5}; run++)); do
        "$suki_opt" bench "$folder/$name.ir" --baseline "$own"/theirs/plan-* --plan "$own"/ours/plan-* >"$own/run-$run.txt" ||
            echo "run $run failed"
        echo "$name: $(head -n 1 "$own/run-$run.txt")"
    done
}

compare ordered 's/interleave(requests)/union(requests).arrival_order()/'
compare rules 's/anti_join(committed\./anti_join(full./'
compare keyed_timer 's/(partition, Event::Tick));/(partition, Event::Tick)).send(broker);/'
