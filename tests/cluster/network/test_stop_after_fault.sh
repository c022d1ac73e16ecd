#!/bin/sh
# test_stop_after_fault.sh: `health --can-stop` does not count a server that was
# just stopped, restarted or cut off, although its leader calls it in sync.
# long: each refusal waits for an election timeout
. "$(dirname "$0")/../../common/lib.sh"
own_network "a stop right after a fault"
needs "a stop right after a fault" iptables
ip link set lo mtu 1500
export RAFT_ELECTION=4s RAFT_IN_SYNC_TIME=0s RAFT_TIMEOUT=60s
lab -n 3 --tcp
raftctl group add orders >/dev/null

# Let server 3 lead both groups, so that faults of server 1 cause no election.
prepare() {
	raftctl wait healthy && raftctl transfer 3 &&
	    raftctl -g orders transfer 3 && raftctl health --can-stop 2
}
# Print the groups that forbid the stop of server 2.
obstacles() {
	raftctl health -j --can-stop 2 | jq -r 'select(.ok | not).what' | xargs
}

ok "a server can stop at first" wait_for 60 prepare
faults isolate 1 >/dev/null
is "not right after another was cut off" "$(obstacles)" "group 1 group orders"
faults heal --reset >/dev/null

ok "it can stop again when the link is back" wait_for 60 prepare
raftlab stop 1
is "not right after another has stopped" "$(obstacles)" "group 1 group orders"

# These entries are too few to count as lag, but need ten seconds on the link.
for n in $(seq 40); do
	head -c 250000 /dev/urandom | raftctl -g orders put "blob/$n" -
done >/dev/null
last=$(raftctl -s "$(client_of 3)" -g orders status -j | jq .last)
faults rate '3>1' 8mbit >/dev/null
raftlab start 1
ok "it can stop some time after that one has restarted" \
    raftctl wait --can-stop 2
is "by then that one has caught up" "$(raftctl -s "$(client_of 1)" -g orders \
    status -j | jq ".last >= $last")" true
faults heal >/dev/null
end
