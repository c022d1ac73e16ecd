#!/bin/sh
# test_job_lockout.sh: a worker that waits at a follower gets no job after it
# has lost its right.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
export RAFT_TIMEOUT=30s
admin="uid:$(id -u) admin"
echo "$admin" >access
lab -n 3 -- --access "$T/access" -c 127.0.0.1:0
raftctl wait healthy >/dev/null

id=$(follower)
pid=$(pid_of "$id")
RAFT_ENDPOINTS=$(client_of "$id")
export RAFT_ENDPOINTS
address=$(raftctl status -j | jq -r '.client[] | select(test("^127"))')
probe() { # STATUS
	raftctl -s "$address" get jobs/probe 2>/dev/null
	[ $? = "$1" ]
}
reload() { # RULE STATUS
	printf '%s\n' "$admin" "$1" >access
	kill -s HUP "$pid"
	wait_for 30 probe "$2"
}

# Each request waits half a second, so a single round could miss a fault.
for queue in a b c; do
	reload '* write 1 jobs/' 1
	raftctl job add $queue first
	raftctl -s "$address" job run --ttl 1h $queue -- true 2>/dev/null &
	worker=$!
	child $worker
	is_empty() { [ -z "$(raftctl ls jobs/$queue/)" ]; }
	wait_for 30 is_empty
	reload '' 77
	raftctl job add $queue second
	wait $worker
	is "the worker of queue $queue is denied, and claims no later job" \
	    "$? $(raftctl job ls $queue | jq -r '.state, .attempts' | xargs)" \
	    "77 waiting 0"
done

end
