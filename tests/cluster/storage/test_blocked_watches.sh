#!/bin/sh
# test_blocked_watches.sh: a follower ends its watches if its disk is stalled or
# full, but not if the disk is only slow, or if the leader's disk is full, too.
. "$(dirname "$0")/../lib.sh"

needs "watches on a stalled disk" disk
own_network -m "watches on a stalled disk"
small_segments
lab -n 3 --disk 64M
cd "$T" || exit 71
export RAFT_TIMEOUT=30s
wait_for 30 is_calm
id=$(follower)
at=$(client_of "$id")
first=$(client_of "$(leader)")
put() { raftctl -s "$first" put key "$1"; }
has_seen() { grep -q "$2" "$1"; }
poll() { "$python" "$rpc" "$at" call watch.next '["key"]'; }
refuses() { poll | grep -q "NO_LEADER.*disk $1"; }
serves() { poll | grep -q events; }
# This poll lasts longer than a hung disk is tolerated.
keeps_poll() { # ADDRESS
	"$python" "$rpc" "$1" call watch.next '["quiet", {"wait": 2000}]' |
	    grep -q events
}
ok "an idle follower keeps a long poll" keeps_poll "$at"

PYTHONPATH=$top/tests/common "$python" -u -c 'import rpc, sys
client = rpc.Client(sys.argv[1], 200)
client.send("watch", ["key", {"stale": True}])
while True:
    print(client.receive())' "$at" >events 2>&1 &
child $!
RAFT_TIMEOUT='' raftctl -s "$at,$first" watch --since 0 key >native &
child $!
wait_for 30 has_seen events sync

# Each sync counts as a stall, for longer than a hung disk would be tolerated.
faults disk slow "$id" 400ms >/dev/null
ok "the leader accepts writes for three seconds" loadgen run -s "$first" \
    --mix put=1 --keys 1 --rate 20 --warmup 0s --time 3s
put slow
ok "a slow follower sends the changes" wait_for 30 has_seen events slow
is "it keeps its watches" "$(grep NO_LEADER events)" ""
faults heal >/dev/null
wait_for 30 status_shows '.disk == "ok"' -s "$at"
put quick

faults disk stall "$id" >/dev/null
lags() {
	loadgen run -s "$first" --mix put=1 --keys 1 --ops 1000 --clients 2 \
	    --value-size 8K --timeout 30s >/dev/null
	status_shows ".last + 500 < $(raftctl -s "$first" status -j |
	    jq .last)" -s "$at"
}
wait_for 60 lags
put stalled
ok "raftctl continues at another server" wait_for 30 has_seen native stalled
ok "a watch that needs no leader ends, too" \
    wait_for 30 has_seen events NO_LEADER
ok "the follower refuses a long poll" refuses "does not respond"
faults heal >/dev/null
ok "it serves polls again with its disk" wait_for 30 serves

wait_for 30 is_calm
faults disk full "$id" >/dev/null
wait_for 60 lags
ok "a follower with a full disk refuses, too" wait_for 30 refuses "is full"

# A lone voter keeps its leadership, and accepts writes until its disk is full.
lead=$(leader)
for other in "$id" $((6 - id - lead)); do
	raftctl -s "$(client_of "$lead")" demote "$other" >/dev/null
done
faults disk full "$lead" >/dev/null
is_full() {
	loadgen run -s "$(client_of "$lead")" --mix put=1 --keys 1 --ops 100 \
	    --value-size 8K --timeout 200ms >/dev/null 2>&1
	status_shows '.disk == "full"' -s "$(client_of "$lead")"
}
wait_for 60 is_full
ok "it keeps a poll if the leader's disk is full, too" \
    wait_for 30 keeps_poll "$at"
ok "the leader keeps a poll, too" keeps_poll "$(client_of "$lead")"
end
