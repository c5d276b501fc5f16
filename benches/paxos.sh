#!/usr/bin/env bash
# Compares the throughput and the peak memory of plans with those of an earlier commit, on emulated machines. Each side has its own
# compiler, runtime and text of the program, and is built once. It needs jq and two idle cores, and fails if a median ratio is below 1.
#
#     benches/paxos.sh COMMIT [FILE..]   paths from the root of the repository; the default is the three Paxos programs
#
# Variables: SIDE (plan; `source` compares the programs as written), RUNS of `bench` (5; 0 only builds), PAIRS in each (3), DURATION in
# seconds (3), CLIENTS (a load such as 10x2000 for both sides, since memory depends on it), BUILD (release), SUKI_OPT (suki-opt),
# OLD_SUKI_OPT (built from COMMIT), and WORK (target/commits), which retains the builds and the reports of valid runs. A second call
# repeats only the missing runs. PAYLOAD has arguments for payload.py, such as `vec 1024`, and needs the FILE examples/multipaxos.ir.
set -euo pipefail
(($# >= 1)) || { echo "usage: $0 COMMIT [FILE..]" >&2 && exit 2; }
root=$(cd "$(dirname "$0")/.." && pwd)
suki_opt=${SUKI_OPT:-suki-opt} side=${SIDE:-plan} runs=${RUNS:-5} build=${BUILD:-release}
flags=(--pairs "${PAIRS:-3}" --seconds "${DURATION:-3}" ${CLIENTS:+--clients "$CLIENTS"})
commit=$(git -C "$root" rev-parse --short=8 --verify "$1^{commit}")
shift
(($# > 0)) || set -- examples/{multipaxos,paxos,consensus/single_log}.ir
work=$(realpath -m "${WORK:-$root/target/commits}")
old=$work/$commit
old_suki_opt=${OLD_SUKI_OPT:-$old/suki-opt}

mkdir -p "$old/source"
git -C "$root" archive "$commit" | tar -x -C "$old/source"
if [[ -z ${OLD_SUKI_OPT:-} && ! -x $old_suki_opt ]]; then
    # The compiler is not measured, so it is not optimized.
    cargo build --quiet --locked --release --config profile.release.opt-level=0 --config profile.release.debug=false \
        --manifest-path "$old/source/Cargo.toml" --target-dir "$old/target" --bin suki-opt
    mv "$old/target/release/suki-opt" "$old_suki_opt"
    rm -rf "$old/target"
fi

# keep COMPILER FILE DIRECTORY: builds a program and its plan, unless that is done. The brief measurement is discarded.
keep() {
    [[ ! -d $3 ]] || return 0
    rm -rf "$3.partial"
    "$1" bench "$2" --keep "$3.partial" --flush turn --build "$build" --clients 10x10 --pairs 1 --seconds 0.2 --keep-unsound >/dev/null
    mv "$3.partial"/plan-* "$3.partial/plan"
    mv "$3.partial" "$3"
}

status=0
for file; do
    name=$(basename "$file" .ir)
    before=$old/$build/$file old_text=$old/source/$file text=$root/$file
    if [[ -n ${PAYLOAD:-} ]]; then
        read -r kind length <<<"$PAYLOAD"
        name+=_${kind}_$length
        "$root/benches/payload.py" "$old_text" "$kind" "$length" >"$old/$name.ir"
        "$root/benches/payload.py" "$text" "$kind" "$length" >"$work/$name.ir"
        before=$old/$build/$name old_text=$old/$name.ir text=$work/$name.ir
    fi
    now=$work/$name-$build-$(cat "$(command -v "$suki_opt")" "$text" | cksum | cut -d' ' -f1)
    keep "$old_suki_opt" "$old_text" "$before"
    keep "$suki_opt" "$text" "$now"
    reports=()
    for ((run = 0; run < runs; run++)); do
        report=$now/$commit-$side$(printf %s "${flags[@]}").$run.json
        if [[ ! -e $report ]]; then
            "$suki_opt" bench "$text" --baseline "$before/$side" --plan "$now/$side" "${flags[@]}" \
                --message-format json >"$report.partial" || { status=1 && continue; }
            mv "$report.partial" "$report"
        fi
        reports+=("$report")
    done
    ((${#reports[@]} > 0)) || continue
    jq -rs --arg what "$name, $side against $commit" '
        def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2;
        def short: . * 100 | round / 100;
        def side: "\(map(.per_s.median) | median | round)/s on \(.[0].machines) machines"
            + " in \(map(.peak_memory_bytes) | median / 1e6 | round) MB\(if any(.overloaded) then ", OVERLOADED" else "" end)";
        map(.cells[0]) | map(.ratio.median) as $ratios
        | "\($what): \($ratios | median | short) [\($ratios | min | short)..\($ratios | max | short)] in \(length) runs;"
            + " now \(map(.optimised) | side); before \(map(.source) | side)",
          if ($ratios | median) < 1 then "\($what): slower\n" | halt_error(1) else empty end' "${reports[@]}" || status=1
done
exit "$status"
