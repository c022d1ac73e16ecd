#!/bin/sh
# test_closed_worker.sh: a worker whose connection has closed gets no job, and a
# client that half-closes gets its response.
. "$(dirname "$0")/../lib.sh"

# The long election timeout keeps the leader during short stalls.
lab -n 3 --tcp -- --election 2s
export RAFT_TIMEOUT=30s
other=$(follower)
first=$(client_of "$(leader)")
worker() { # HOW QUEUE ADDRESS [PID]
	"$python" "$top/tests/cluster/jobs/closed_worker.py" "$1" "$2" "$3" \
	    "$first" ${4:+"$4"}
}

for role in leader follower; do
	at=$first
	[ $role = leader ] || at=$(client_of "$other")
	for how in close reset; do
		is "$role: after a $how, the job goes to the living worker" \
		    "$(worker $how $role.$how "$at")" living
	done
	[ -z "${RAFTKIT_TLS-}" ] || continue # TLS has no half-close in Python
	is "$role: a half-closed client learns that there is no job" \
	    "$(worker half $role "$at")" none
	raftctl job add $role x
	is "$role: a half-closed client gets a job that exists" \
	    "$(worker half $role "$at")" x
done
is "the workers of a killed follower get no job" \
    "$(worker server killed "$at" "$(pid_of "$other")")" living
end
