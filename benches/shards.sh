#!/usr/bin/env bash
# Applies the edit that `suki-opt plan` suggests, and measures the plan of the edited program against the unedited one. It builds both
# once, and prints the first sentence of each run of `bench`. It needs jq, patch and two idle cores.
#
#     benches/shards.sh FILE [FLAG..]   the flags, such as `--flush each`, go to `plan` and to `bench`
#
# Variables: RUNS of `bench` (5), SUKI_OPT (suki-opt), and WORK (a temporary directory), which retains the builds and the reports.
set -euo pipefail
(($# >= 1)) || { echo "usage: $0 FILE [FLAG..]" >&2 && exit 2; }
suki_opt=${SUKI_OPT:-suki-opt} work=${WORK:-$(mktemp -d)} file=$1
shift
mkdir -p "$work"
cp "$file" "$work/sharded.ir"
"$suki_opt" plan "$file" "$@" --message-format json | jq -r .refused.diff | patch --quiet "$work/sharded.ir"
"$suki_opt" plan "$work/sharded.ir" "$@" --emit ir >"$work/plan.ir"
sides=(--plan "$work/plan.ir" --keep "$work/kept")
for ((run = 1; run <= ${RUNS:-5}; run++)); do
    "$suki_opt" bench "$file" "$@" "${sides[@]}" >"$work/run-$run.txt" || echo "run $run failed"
    head -n 1 "$work/run-$run.txt"
    sides=(--baseline "$work/kept/source" --plan "$work"/kept/plan-*)
done
