#!/bin/sh
# Stands in for Cargo while `suki-opt simulate` builds a batch, and puts the executable and a link to its workspace into $BATCH.
#
# All simulations have the same path in the build cache. The executable there belongs to this build only while `suki-opt` holds the
# lock on the cache, which it does while Cargo runs.
set -eu
export CARGO="$BATCH_CARGO"
"$CARGO" "$@"
if grep -qx 'name = "simulation"' Cargo.toml; then
    install "$SUKI_CACHE/target/$BATCH_PROFILE/simulation" "$BATCH/simulation"
    ln -sfn "$PWD" "$BATCH/workspace"
fi
