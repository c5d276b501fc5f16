#!/usr/bin/env bash
# Compares the throughput of `examples/paxos.ir` as written with that of an earlier commit, in paired runs. Each side has its own
# compiler, runtime and source of Paxos. It needs an idle machine, and fails if the median ratio is below 1.
#
#     benches/paxos.sh COMMIT
#
# Variables: SUKI_OPT (suki-opt), PAIRS (5; 0 only builds), DURATION in seconds (3), BUILD (measure), and WORK, the directory that
# retains the builds of earlier commits (target/commits).
set -euo pipefail
(($# == 1)) || { echo "usage: $0 COMMIT" >&2 && exit 2; }
root=$(cd "$(dirname "$0")/.." && pwd)
suki_opt=${SUKI_OPT:-suki-opt} pairs=${PAIRS:-5} duration=${DURATION:-3} build=${BUILD:-measure}
commit=$(git -C "$root" rev-parse --short=8 --verify "$1^{commit}")
old=$(realpath -m "${WORK:-$root/target/commits}/$commit")

if [[ ! -x $old/suki-opt ]]; then
    mkdir -p "$old/source"
    git -C "$root" archive "$commit" | tar -x -C "$old/source"
    # The compiler is not measured, so it is not optimized.
    cargo build --quiet --locked --release --config profile.release.opt-level=0 --config profile.release.debug=false \
        --manifest-path "$old/source/Cargo.toml" --target-dir "$old/target" --bin suki-opt
    mv "$old/target/release/suki-opt" "$old/suki-opt"
    rm -rf "$old/target"
fi

# Prints the requests per second of a run of COMPILER on the Paxos in TREE, for SECONDS. Fails if a reply is wrong.
throughput() {
    "$1" run "$2/examples/paxos.ir" --plan source --flush turn --build "$build" --connections 1 --outstanding 1000 \
        --check-share 0.05 --seconds "$3" --message-format json | grep -o '"throughput_per_s": *[0-9]*' | sed -n '1s/.*: *//p'
}
earlier() { SUKI_CACHE=$old/cache throughput "$old/suki-opt" "$old/source" "$1"; }
current() { throughput "$suki_opt" "$root" "$1"; }

earlier 0.1 >/dev/null
current 0.1 >/dev/null
ratios=()
for ((pair = 0; pair < pairs; pair++)); do
    # The order alternates, so that a drift in speed favors neither side.
    if ((pair % 2 == 0)); then
        before=$(earlier "$duration")
        now=$(current "$duration")
    else
        now=$(current "$duration")
        before=$(earlier "$duration")
    fi
    echo "pair $((pair + 1)): $before requests/s at $commit, $now now"
    ratios+=("$(awk -v before="$before" -v now="$now" 'BEGIN { print now / before }')")
done
((pairs > 0)) || exit 0
printf '%s\n' "${ratios[@]}" | sort -g | awk -v commit="$commit" '{ ratio[NR] = $1 } END {
    median = (ratio[int((NR + 1) / 2)] + ratio[int(NR / 2) + 1]) / 2
    printf "Paxos as written serves %.2f [%.2f..%.2f] times the requests of %s\n", median, ratio[1], ratio[NR], commit
    exit median < 1 }'
