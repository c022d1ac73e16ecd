#!/bin/sh
# test_distance.sh: doctor and the gateway's health checks accept the distance
# that the election timeout allows.
. "$(dirname "$0")/../../common/lib.sh"

own_network "checks of distant servers"
lab -n 3 --tcp -- --election 5s --gateway 127.0.0.1:0
export RAFT_TIMEOUT=30s
id=3
at=$(client_of "$id")
delay() { faults delay "$id" "$1" >"$T/out" 2>&1; }
# A delay that begins later is a fault, and no distance.
raftlab stop 1 2 3
if ! delay 150ms; then
	skip "checks of distant servers" "$(head -n 1 "$T/out")"
	end
fi
raftlab start 1 2
wait_for 30 status_shows .ready -s "$(client_of 1)"
raftlab start $id
wait_for 30 members_show "any(.id == $id and .rtt_ms > 140)"
set --
for _ in $(seq 12); do
	raftctl -s "$at" get key &
	set -- "$@" $!
done
wait "$@"
ok "the distant server has slow reads" wait_for 30 status_shows \
    '.spent_ms.read | .count >= 10 and .mean > 100' -s "$at"
patient -t 10s -j doctor >"$T/doctor"
ok "doctor reports neither the round trip nor the reads" jq_true -s \
    'length > 0 and all(.detail | test("sick|slow (network|reads)") | not)' \
    "$T/doctor" || show "$T/doctor"

faults heal >/dev/null
delay 2200ms
is "a health check waits for more than two seconds" \
    "$(curl_gateway "$id" /readyz/linearizable_read -s -m 30)" ok
end
