#!/usr/bin/env bash
# Checks that suki-opt works without its repository.
#
#     tests/packages.sh check      packages all crates, and type-checks the unpacked packages
#     tests/packages.sh install    installs suki-opt from the packages and from a git URL (the last commit), and uses each installation
#
# Nothing is optimized, and all builds share one target directory. A second argument names the work directory, which is then kept, so that
# a later run does not compile other people's crates again. It must be outside the repository.
set -euo pipefail
[[ ${1:-} == check || ${1:-} == install ]] || { echo "usage: $0 check|install [DIR]" >&2; exit 2; }
repository=$(cd "$(dirname "$0")/.." && pwd)
if [ $# -gt 1 ]; then
    mkdir -p "$2"
    work=$(cd "$2" && pwd)
else
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
fi
package_kib_max=1024
export CARGO_TARGET_DIR=$work/target CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=0 SUKI_CACHE=$work/cache

say() { printf '== %4d s  %s\n' "$SECONDS" "$*"; }
fail() { echo "error: $*" >&2; exit 1; }

# Unpacks the packages into the directory $1, in the layout of `cargo vendor`.
unpack() {
    local archive directory file
    mkdir -p "$1"
    rm -rf "$CARGO_TARGET_DIR/package" "$1"/suki-*
    (cd "$repository" && cargo package --quiet --locked --workspace --exclude 'suki-*-tests' --no-verify --allow-dirty)
    # These two are never published.
    rm "$CARGO_TARGET_DIR"/package/suki-{baselines,examples}-*.crate
    for archive in "$CARGO_TARGET_DIR"/package/*.crate; do
        directory=$1/$(basename "$archive" .crate)
        tar --extract --touch --file "$archive" --directory "$1"
        printf '{"files": {}, "package": "%s"}' "$(sha256sum <"$archive" | cut -d ' ' -f 1)" >"$directory/.cargo-checksum.json"
        for file in LICENSE-APACHE LICENSE-MIT README.md; do
            [ -s "$directory/$file" ] || fail "$archive has no $file"
        done
        [ "$(wc -c <"$archive")" -le $((package_kib_max * 1024)) ] || fail "$archive exceeds $package_kib_max KiB"
    done
}

check() {
    local directory
    say "packaging"
    unpack "$work/unpacked"
    cd "$work/unpacked"
    printf '[workspace]\nresolver = "3"\nmembers = ["suki-*"]\n\n[patch.crates-io]\n' >Cargo.toml
    for directory in suki-*; do
        printf '%s = { path = "%s" }\n' "${directory%-*}" "$directory" >>Cargo.toml
    done
    cp "$repository/Cargo.lock" .
    say "checking the packages"
    cargo check --quiet --workspace --features suki/tls
}

# Plans and runs Paxos with the installation in the directory $1, and verifies and measures a small program.
run_main_jobs() {
    local suki_opt=$1/bin/suki-opt
    "$suki_opt" plan paxos.ir | grep 'certificate'
    "$suki_opt" run paxos.ir --build dev --requests 200 | grep '0 lost, 0 duplicated, 0 wrong'
    "$suki_opt" verify voting.ir --build dev --max-machines 6 --compare 1 --seeds 5 --message-format short |
        grep 'certificate accepted.*simulated with 10 seeds, 0 failed'
    # Only the replies are checked, not the speed, so the machine may be busy.
    "$suki_opt" bench voting.ir --build dev --target emulated-cluster --max-machines 6 --share 0 --keep-unsound \
        --clients 2x2 --pairs 1 --seconds 1 --warm-up 0.2 --message-format short | grep -E '6 machines, flush turn: [0-9]+\.[0-9]+ \['
}

# Creates a crate with the installation in the directory $1. Its dependency on `suki` must be $2.
create_crate() {
    (cd "$1" && bin/suki-opt new --rust votes >/dev/null)
    grep --fixed-strings --line-regexp "suki = { $2 }" "$1/votes/Cargo.toml"
}

# Builds a copy of that crate, after deleting the original and the installation.
build_copy() {
    cp -r "$1/votes" "$1-copy"
    rm -rf "$1"
    (cd "$1-copy" && cargo run --quiet -- check)
}

install_and_use() {
    local version commit
    cd "$work"
    rm -rf home repository.git registry from-*
    say "packaging, and vendoring the dependencies"
    cargo vendor --quiet --locked --versioned-dirs --manifest-path "$repository/Cargo.toml" vendor >/dev/null
    unpack "$work/vendor"
    version=$(cd vendor && echo suki-opt-*)
    git clone --quiet --bare "$repository" repository.git
    commit=$(git --git-dir repository.git rev-parse HEAD)
    cp "$repository"/examples/{paxos,voting}.ir .

    # From here on, the vendored directory stands for crates.io.
    mkdir home registry
    export CARGO_HOME=$work/home
    {
        printf '[source.crates-io]\nreplace-with = "vendor"\n[source.vendor]\ndirectory = "%s"\n' "$work/vendor"
        printf '[profile.dev]\nopt-level = 0\n'
    } >home/config.toml
    local unoptimized
    mapfile -t unoptimized < <(sed -n 's/^\([a-z0-9_-]*\)\.opt-level = .*/--config=profile.dev.package.\1.opt-level=0/p' "$repository/Cargo.toml")

    say "installing from the packages"
    cargo install --quiet --locked --debug "${unoptimized[@]}" --root from-packages suki-opt
    say "using it without the packages"
    mv vendor/suki-* registry/
    run_main_jobs from-packages
    create_crate from-packages "version = \"${version#suki-opt-}\""
    say "building a copy of the new crate"
    mv registry/* vendor/
    build_copy from-packages
    rm -rf vendor/suki-*

    say "installing from git"
    cargo install --quiet --locked --debug "${unoptimized[@]}" --root from-git --git "file://$work/repository.git" suki-opt
    say "using it without the repository"
    rm -rf home/git
    mv repository.git registry/
    run_main_jobs from-git
    create_crate from-git "git = \"file://$work/repository.git\", rev = \"$commit\""
    say "building a copy of the new crate"
    mv registry/repository.git .
    build_copy from-git
}

if [ "$1" = check ]; then check; else install_and_use; fi
say "passed"
