#!/usr/bin/env bash
# Measures programs as services: durable, and through the HTTP gateway. It needs an idle machine with at least two cores.
#
#     benches/serving.sh gains [FILE..]   each program against its plan for 20 emulated machines, with TLS. Fails if a predicted gain
#                                         is more than 25 % off, or if the replicated store gains less than 2.5 times.
#     benches/serving.sh local [FILE..]   `run --http --data` against the same with `--plan source`. Fails if the median ratio of
#                                         their throughputs is below 0.9.
#
# Variables: SUKI_OPT (suki-opt), PAIRS (5), DURATION in seconds (10), BUILD (release), and DISK, the directory for the state (.).
set -euo pipefail
suki_opt=${SUKI_OPT:-suki-opt} pairs=${PAIRS:-5} duration=${DURATION:-10} build=${BUILD:-release}
root=$(dirname "$0")/..
store=$root/examples/store.ir
work=$(mktemp -d "${DISK:-.}/serving.XXXXXX")
trap 'rm -rf "$work"' EXIT

gains() {
    local least=0
    if [[ $1 -ef $store ]]; then least=2.5; fi
    # The line is "NAME: 20 machines, flush turn: RATIO [MIN..MAX], predicted RATIO (ERROR %)".
    "$suki_opt" bench "$1" --data "$work" --tls --http --max-machines 20 --flush turn --pairs "$pairs" --seconds "$duration" \
        --build "$build" --message-format short |
        awk -v least="$least" '{ print; error = substr($10, 2) + 0; exit $6 < least || error > 25 || error < -25 }'
}

# Prints the requests per second that `run FILE FLAGS..` serves from an empty state. Fails if a reply is wrong.
throughput() {
    rm -rf "$work/state" "$work/output"
    mkfifo "$work/output"
    "$suki_opt" run "$@" --http 0 --data "$work/state" --build "$build" >"$work/output" 2>"$work/log" &
    local service=$! url status=0
    exec 3<"$work/output"
    read -r url <&3 && "$work/kept/source/http-load" "${url#http://}" --connections 8 --outstanding 32 --seconds "$duration" \
        --check-share 0.05 >"$work/report" || status=$?
    kill "$service"
    wait "$service" || status=$?
    if ((status != 0)); then
        tail "$work/log" "$work/report" >&2
        return "$status"
    fi
    sed -n 's/.*"throughput_per_s":\([0-9.]*\).*/\1/p' "$work/report"
}

local_plan() {
    # This builds the load driver, which works with any plan of the program.
    "$suki_opt" bench "$1" --data "$work" --http --share 0 --flush turn --clients 1x1 --pairs 1 --seconds 0.5 --keep-unsound \
        --build "$build" --keep "$work/kept" >/dev/null || return
    local pair source chosen
    for ((pair = 0; pair < pairs; pair++)); do
        # The order alternates, so that a drift in speed favors neither side.
        if ((pair % 2 == 0)); then
            source=$(throughput "$1" --plan source) && chosen=$(throughput "$1") || return
        else
            chosen=$(throughput "$1") && source=$(throughput "$1" --plan source) || return
        fi
        awk -v source="$source" -v chosen="$chosen" 'BEGIN { print chosen / source }'
    done >"$work/ratios"
    sort -g "$work/ratios" | awk -v name="$(basename "$1" .ir)" '{ ratio[NR] = $1 } END {
        median = (ratio[int((NR + 1) / 2)] + ratio[int(NR / 2) + 1]) / 2
        printf "%s: run serves %.2f [%.2f..%.2f] times the requests of --plan source\n", name, median, ratio[1], ratio[NR]
        exit median < 0.9 }'
}

case ${1:-} in
gains) measure=gains ;;
local) measure=local_plan ;;
*) echo "usage: $0 gains|local [FILE..]" >&2 && exit 2 ;;
esac
shift
if (($# == 0)); then
    set -- "$store" "$root"/examples/{voting,primary_backup,two_pc}.ir "$root/optimizer/tests/services/wallet.ir"
fi
failed=0
for file; do
    "$measure" "$file" || failed=1
done
exit "$failed"
