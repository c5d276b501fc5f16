#!/usr/bin/env bash
# Runs the files and commands of the manual's page on plain hosts, as printed: hosts_page.sh PAGE
#
# It must be the first process in new PID, mount and network namespaces, in a directory with `seats`. Each host has its own network,
# /etc, /var and /usr/local/bin. Under the names `ssh`, `scp` and `systemctl`, this script stands in for those programs.
set -euo pipefail

# Runs a command line on a host.
enter() {
    nsenter --target "$(<"$HOSTS/${1#root@}/pid")" --net --mount \
        env -i HOSTS="$HOSTS" PATH="$HOSTS/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" sh -c "${*:2}"
}

# Runs a unit with its user, variables and command, and restarts it until SIGTERM.
supervise() {
    local text command variables user child
    text=$(sed -z -e 's/\\\n//g' -e "s/%i/${1#*@}/g" "/etc/systemd/system/${1/@*/@}.service")
    setting() { sed -n "s/^$1=//p" <<<"$text"; }
    read -ra command <<<"$(setting ExecStart)"
    read -ra variables <<<"$(setting Environment)"
    user=$(setting User)
    trap 'kill "$child"; wait; exit' TERM
    while true; do
        env "${variables[@]}" setpriv --reuid "$user" --regid "$user" --clear-groups "${command[@]}" &
        child=$!
        wait "$child" || sleep "$(setting RestartSec)"
    done
}

case ${0##*/} in
ssh)
    while [[ $1 != root@* ]]; do shift; done
    enter "$@"
    exit
    ;;
scp)
    target=${*: -1}
    exec cp "${@:1:$#-1}" "$HOSTS/$(tr -d : <<<"${target#root@}")"
    ;;
systemctl)
    for unit in "${@:2}"; do
        if [[ $1 == stop ]]; then
            kill "$(<"/var/$unit.pid")"
            tail --pid "$(<"/var/$unit.pid")" --sleep-interval 0.1 --follow /dev/null
        elif [[ $unit != --now ]]; then
            supervise "$unit" </dev/null &>>"$HOSTS/log" &
            echo $! >"/var/$unit.pid"
        fi
    done
    exit
    ;;
esac

(($$ == 1))
export HOSTS=$PWD PATH=$PWD/bin:$PATH
mkdir bin
for name in ssh scp systemctl; do install "$0" "bin/$name"; done
ip link add hosts type bridge
ip link set hosts up
for n in 0 1 2; do
    mkdir -p host$n/{etc/systemd/system,var/lib,usr/local/bin}
    echo root:x:0:0::/:/bin/sh >host$n/etc/passwd
    echo root:x:0: >host$n/etc/group
    echo "hosts: files" >host$n/etc/nsswitch.conf
    printf '10.77.0.1%s host%s\n' 0 0 1 1 2 2 >host$n/etc/hosts
    unshare --net --mount sh -ec "for dir in /etc /var /usr/local/bin; do mount --bind host$n\$dir \$dir; done
        echo \$\$ >host$n/pid; exec sleep infinity" &
    until [[ -s host$n/pid ]]; do kill -0 $!; sleep 0.05; done
    ip link add host$n type veth peer name eth0 netns $!
    ip link set host$n master hosts up
    enter host$n "ip link set lo up && ip address add 10.77.0.1$n/24 dev eth0 && ip link set eth0 up"
done

# A block of commands becomes step1, step2 and so on. Any other block names its file in its first line.
awk '/^```bash/ { file = "step" ++steps; next } /^```./ { getline; file = $2 } /^```$/ { file = "" } file { print > file }' "$1"
[[ -f step3 && ! -f step4 ]]

await_members() {
    until [[ $(head -n 1 step2 | bash | grep -c 'nodes/. *ready') == 3 ]]; do sleep 0.5; done
}

# Adds 5 through the gateway of a host, and checks the total.
add() {
    [[ $(enter "$1" "curl -sSf --retry 30 --retry-delay 1 --retry-connrefused -H 'Idempotency-Key: $1' \
        127.0.0.1:8080/Tally/a/add -d '{\"amount\": 5}'") == "$2" ]]
}

set -x
bash -e step1
await_members
add host0 5
bash -e step2
add host1 10
bash -e step3
await_members
add host2 10
add host0 5
