#!/usr/bin/env bash
# Measures the gain of planned jobs on emulated machines, where each process has the same CPU quota, and compares their results.
#
# Usage: benches/jobs.sh [ROWS [MACHINES [JOB..]]]
# The jobs are word_count and those in benches/jobs. It needs root for cgroups. SUKI_OPT names the binary, and BUILD the profile.
# The inputs are named pipes, so no row is read before the quotas apply.
#
# Each process gets 5 % of a core. A call measures one pair of runs of each job, and compares their files byte for byte. `orders` is
# a three-way join, `graph` computes PageRank and connected components, and `log` computes sliding counts and sessions. As written,
# `log` has two processes. `suki-opt plan FILE --max-machines MACHINES` prints the predicted gain.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
suki_opt=$(realpath "${SUKI_OPT:-$root/target/release/suki-opt}")
rows=${1:-2000000}
machines=${2:-8}
names=("${@:3}")
((${#names[@]} > 0)) || names=(graph log orders word_count)
quota_us=1000
period_us=20000

cgroups=/sys/fs/cgroup
[[ -e $cgroups/cgroup.controllers ]] || cgroups+=/cpu
work=$(mktemp -d)
groups=()
children=()
clean_up() {
  ((${#children[@]} == 0)) || kill "${children[@]}" 2>/dev/null || true
  wait
  ((${#groups[@]} == 0)) || rmdir "${groups[@]}"
  rm -rf "$work"
}
trap clean_up EXIT

limit() {
  local group=$cgroups/suki-jobs-$$-$1
  mkdir "$group"
  groups+=("$group")
  if [[ -e $group/cpu.max ]]; then
    echo "$quota_us $period_us" >"$group/cpu.max"
  else
    echo "$period_us" >"$group/cpu.cfs_period_us"
    echo "$quota_us" >"$group/cpu.cfs_quota_us"
  fi
  echo "$1" >"$group/cgroup.procs"
}

throttled() {
  awk -v periods=$((1000 * elapsed_ms / period_us)) '$1 == "nr_throttled" { printf "%d %% ", 100 * $2 / periods }' \
    "$cgroups/suki-jobs-$$-$1/cpu.stat"
}

fail() {
  cat ../log >&2
  exit 1
}

# Runs one plan of a program in a directory with the plan's name, and sets `elapsed_ms`.
measure() {
  local plan=$2 inputs processes began
  local command=("$suki_opt" run "$1" --plan "$plan" --max-machines "$machines" --build "${BUILD:-release}")
  mapfile -t inputs < <(ls input)
  mkdir "$plan"
  cd "$plan"
  touch "${inputs[@]}"
  "${command[@]}" 2>../log || fail
  rm -r ./*
  mkfifo "${inputs[@]}"
  "${command[@]}" >printed 2>../log &
  children=($!)
  # The first pipe is opened once the processes have started.
  for input in "${inputs[@]}"; do
    { touch started && until [[ -e limited ]]; do sleep 0.01; done && cat "../input/$input"; } >"$input" &
    children+=($!)
  done
  until [[ -e started ]]; do
    kill -0 "${children[0]}" || fail
    sleep 0.1
  done
  sleep 2
  mapfile -t processes < <(pgrep -P "${children[0]}")
  for process in "${processes[@]}"; do limit "$process"; done
  began=$(date +%s%N)
  touch limited
  wait "${children[0]}" || fail
  children=()
  elapsed_ms=$((($(date +%s%N) - began) / 1000000))
  echo "  $plan: ${#processes[@]} processes, $elapsed_ms ms; periods in which each used up its quota:" \
    "$(for process in "${processes[@]}"; do throttled "$process"; done)"
  rm "${inputs[@]}"
  cd ..
}

for name in "${names[@]}"; do
  program=$root/benches/jobs/$name.ir
  [[ -e $program ]] || program=$root/examples/epochs/$name.ir
  mkdir -p "$work/$name/input"
  cd "$work/$name"
  (cd input && awk -v job="$name" -v rows="$rows" -f "$root/benches/jobs/inputs.awk")
  echo "$name"
  measure "$program" source
  source_ms=$elapsed_ms
  measure "$program" optimised
  results=$(find source -type f -exec cat {} + | wc -l)
  if ((results == 0)) || ! diff -rq source optimised >&2; then
    echo "the results of the plan are empty, or differ from those of the program" >&2
    exit 1
  fi
  awk -v before="$source_ms" -v after="$elapsed_ms" -v rows="$results" \
    'BEGIN { printf "  gain: %.2fx, with the same %d rows\n", before / after, rows }'
done
