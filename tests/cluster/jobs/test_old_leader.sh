#!/bin/sh
# test_old_leader.sh: a client that half-closes gets an existing job through a
# follower, although a leader of an earlier release cancels its request.
# long: builds an earlier release
# no-tls: TLS has no half-close in Python
. "$(dirname "$0")/../lib.sh"

if ! git -C "$top" cat-file -e c820b0a5 2>/dev/null; then
	skip "a leader of an earlier release" "the Git history is missing"
	end
fi
old=$("$top/tests/release/build" c820b0a5) || exit 1
new=$RAFTLAB_BIN
export RAFT_TIMEOUT=30s
RAFTLAB_BIN=$old
lab -n 3 --tcp -- --election 2s
RAFTLAB_BIN=$new
id=$(follower)
raftlab stop "$id"
raftlab start "$id"
wait_for 30 statuses_show 'all(.level >= 13)'
at=$(client_of "$id")
take() { # QUEUE
	"$python" "$top/tests/cluster/jobs/closed_worker.py" half "$1" "$at" -
}

yes x | head -n 20 | raftctl job add full
raftctl -s "$at" job ls full >/dev/null # the follower now has the jobs
is "each half-closed client gets a job that exists" \
    "$(for _ in $(seq 20); do take full; done | sort -u)" x
is "a half-closed client learns that there is no job" "$(take empty)" none
end
