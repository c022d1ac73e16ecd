#!/bin/sh
# test_job_batches.sh: job retry, rm and wait handle many jobs in batches, and
# still report on each job.
# shellcheck disable=SC2046 # one argument per job
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1 -- --value-max 2K --key-max 100
export RAFT_TIMEOUT=30s

add_failed() { # QUEUE COUNT VALUE
	seq "$2" | awk -v q="jobs/$1" -v value="$3" '{
	printf "{\"key\": \"%s/failed/%d\", \"value\": \"%s%d\"}\n", q, $1,
	    value, $1
	printf "{\"key\": \"%s/attempts/%d\", ", q, $1
	printf "\"value\": \"{\\\"attempts\\\": 1, \\\"limit\\\": %d}\"}\n", $1
	}' | raftctl import
}
revision() {
	raftctl status -j | jq .rev
}
count() { # PREFIX
	raftctl ls --count "jobs/$1"
}

add_failed q 600 v
before=$(revision)
ok "retry returns all failed jobs" raftctl job retry q
ok "retry needs few log entries" test $(($(revision) - before)) -le 20
is "each job keeps its value" "$(raftctl job ls q | jq -s 'map(select(
    .state == "waiting" and .attempts == 0 and .value == "v" + .id)) |
    length')" 600
is "each job keeps its limit" "$(raftctl export jobs/q/attempts/ | jq -s '
    map(select(.key == "jobs/q/attempts/\(.value | fromjson.limit)")) |
    length')" 600

raftctl put jobs/q/taken/7 worker
before=$(revision)
must_fail "rm reports a missing job" 1 raftctl job rm q $(seq 2 601)
is "rm names only that job" "$(cat "$T/err")" \
    "raftctl: queue 'q' has no job '601'"
ok "rm needs few log entries" test $(($(revision) - before)) -le 40
is "rm deletes all keys of the named jobs" "$(raftctl ls jobs/q/ | xargs)" \
    "jobs/q/attempts/1 jobs/q/open/1"
ok "a removed job has ended" sh -c 'raftctl job wait q "$@" >"$0"; [ $? = 1 ]' \
    "$T/ended" $(seq 600 -1 2)
is "wait prints each job in the given order" \
    "$(jq -r 'select(.state == "removed").id' "$T/ended" | xargs)" \
    "$(seq 600 -1 2 | xargs)"

add_failed twice 3 v
must_fail "retry finds a job only once" 1 raftctl job retry twice 1 2 1 3
is "retry continues after a repeated ID" "$(count twice/open/)" 3

add_failed large 100 "$(printf %02000d 0)"
ok "retry keeps to the limit for a message" raftctl job retry large $(seq 100)
is "no large job is left" "$(count large/open/) $(count large/failed/)" "100 0"

# The servers refuse to retry that many bytes in one request.
lab -n 1
add_failed huge 64 "$(printf %0120000d 0)"
is "del -n counts keys with large values" \
    "$(raftctl del -n $(seq -f jobs/huge/failed/%g 65))" 64
must_fail "retry reports a missing job" 1 \
    raftctl --explain job retry huge $(seq 65)
is "retry reads no values" "$(grep -c '^get took' "$T/err")" 0
is "no huge job is left" "$(count huge/open/) $(count huge/failed/)" "64 0"

end
