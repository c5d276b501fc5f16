#!/usr/bin/env bash
# Compares the generated processes of two versions of suki-opt: whether they work together, and their instructions for each request.
#
# Usage: benches/compare_builds.sh OLD_SUKI_OPT NEW_SUKI_OPT [mix|count|count_plan]..
# It needs Valgrind and jq. BUILD names the profile (dev), and PAIRS the number of counts (3).
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
declare -A suki_opt=([old]=$(realpath "$1") [new]=$(realpath "$2"))
parts=("${@:3}")
((${#parts[@]} > 0)) || parts=(mix count count_plan)
requests=3000
# Turns and decoding are counted. These methods are called through a trait object, so no profile inlines them.
functions=(--toggle-collect='*Node>::'{turn,receive})
work=$(mktemp -d)
children=()
cd "$work"

stop() {
  ((${#children[@]} == 0)) || kill "-$1" "${children[@]}" || true
  wait 2>/dev/null
  children=()
  rm -rf at
}
trap 'stop TERM; rm -rf "$work"' EXIT

# Copies the executables of EXAMPLE from both versions to the directories `old` and `new`, and lists its processes in the
# files `old.processes` and `new.processes`. Other arguments go to `run`.
build() {
  for side in old new; do
    rm -rf "$side" data served
    TMPDIR=$work "${suki_opt[$side]}" run "$root/examples/$1.ir" --build "${BUILD:-dev}" --serve at "${@:2}" >served &
    children=($!)
    until [[ -s served ]]; do kill -0 "${children[0]}" || exit 2; sleep 0.2; done
    cp -rL suki-run-*/bin "$side"
    ls suki-run-*/log >"$side.processes"
    stop TERM
  done
  rm -rf data
}

# Starts a command as a MEMBER.
start() {
  mkdir -p at
  "${@:2}" --member "$1" --membership at 2>>log &
  children+=($!)
}

drive() {
  "$1/client" --membership at --outstanding 50 --settle 120 --json no --requests $requests || { tail log >&2 && exit 1; }
}

# The coordinator has one version, and its participants and clients the other. Each start opens the files of the other version.
mix() {
  build two_pc --plan source --data data
  local one=old other=new
  for signal in KILL KILL TERM TERM TERM; do
    start 0 "$one/coordinator" --data data --durable yes
    for member in 0 1 2; do start $member "$other/participants" --data data --durable yes; done
    drive "$other" | jq -r --arg side "$one" '"\($side) coordinator: \(.replies) replies, \(.lost) lost, \(.wrong) wrong"'
    stop $signal
    read -r one other <<<"$other $one"
  done
}

# Counts the instructions of Paxos as written.
count() {
  build paxos --plan source
  local retried
  for ((pair = 0; pair < ${PAIRS:-3}; pair++)); do
    for side in old new; do
      for name in proposers.{0,1} {acceptors,replicas}.0; do
        start "${name#*.}" valgrind --tool=callgrind --callgrind-out-file="$name" "${functions[@]}" "$side/${name%.*}"
      done
      for name in {acceptors,replicas}.{1,2}; do start "${name#*.}" "$side/${name%.*}"; done
      retried=$(drive $side | jq .retried)
      stop TERM
      for role in proposers acceptors replicas; do
        awk -v role=$role -v all=$((requests + retried)) '/^summary:/ { sum += $2 } END { printf "%s %d, ", role, sum / all }' $role.*
      done
      echo "$retried retries: $side"
    done
  done
}

# Counts the instructions of all processes in the default plan of Multi-Paxos.
count_plan() {
  build multipaxos
  local retried name member partition
  for ((pair = 0; pair < ${PAIRS:-3}; pair++)); do
    for side in old new; do
      while IFS=- read -r name member partition; do
        start "$member" valgrind --tool=callgrind --callgrind-out-file="count.$name.$member.$partition" "${functions[@]}" \
          "$side/$name" --part "$partition" </dev/null
      done <"$side.processes"
      retried=$(drive $side | jq .retried)
      stop TERM
      awk -v all=$((requests + retried)) '/^summary:/ { sum += $2 } END { printf "all processes %d, ", sum / all }' count.*
      rm count.*
      echo "$retried retries: $side"
    done
  done
}

for part in "${parts[@]}"; do "$part"; done
