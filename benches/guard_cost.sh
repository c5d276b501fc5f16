#!/bin/sh
# Counts the instructions that the run-time guards add to the parts of `kvs`, and fails if they are 2 % or more.
#
# The plan is built twice, once with the guards disabled. Its two parts run under callgrind and answer the same requests.
# The guards run within `Node::turn`, so only that is compared: the cost of I/O varies with the size of batches.
#
#     benches/guard_cost.sh [SUKI_OPT] [REQUESTS]
set -eu
suki_opt=${1:-suki-opt}
requests=${2:-100000}
folder=$(mktemp -d)
parts=
trap 'kill $parts 2>/dev/null || true; rm -rf "$folder"' EXIT
export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-$folder/target}"
programs=$CARGO_TARGET_DIR/release

"$suki_opt" "$(dirname "$0")/../examples/kvs.ir" --max-machines 2 --emit rust --out "$folder/kvs"

# Sets `count` to the instructions of both parts, and `turns` to those within their turns.
measure() {
    cargo build --quiet --release --manifest-path "$folder/kvs/Cargo.toml" --bin server_part --bin client
    mkdir "$folder/$1"
    for part in 0 1; do
        valgrind --quiet --tool=callgrind --callgrind-out-file="$folder/$1.$part" \
            "$programs/server_part" --part $part --membership "$folder/$1" --listen "unix:$folder/$1-$part" 2>/dev/null &
        parts="$parts $!"
    done
    "$programs/client" --membership "$folder/$1" --requests "$requests" --outstanding 64 --identity 0 --json no >/dev/null
    kill $parts
    wait
    parts=
    count=$(awk '/^summary:/ { sum += $2 } END { printf "%.0f", sum }' "$folder/$1".[01])
    turns=$(for part in 0 1; do callgrind_annotate --inclusive=yes "$folder/$1.$part"; done |
        awk '/Glue as .*Node>::turn/ { gsub(",", "", $1); sum += $1 } END { printf "%.0f", sum }')
    test "$turns" -gt 0
}

measure with
with=$turns
main=$folder/kvs/server_part/src/main.rs
grep -q guarded_as_part "$main"
sed -i 's/\.guarded_as_part(me\.part)//' "$main"
measure without
awk -v added="$((with - turns))" -v all="$count" -v requests="$requests" 'BEGIN {
    printf "guards add %.1f to %.0f instructions per request: %.2f %%\n", added / requests, all / requests, 100 * added / all
    exit 100 * added / all >= 2
}'
