#!/bin/sh
# test_jobs_killed.sh: no job is lost when workers and the leader are killed.
# seconds: 300 on a busy machine
# shellcheck disable=SC2016 # the command of the jobs expands its variables
. "$(dirname "$0")/../lib.sh"

lab -n 3
cd "$T" || exit 71
ran() { # COUNT
	[ "$(wc -l <ran)" -ge "$1" ]
}
: >ran

# Every hundredth job always fails.
work='echo "$RAFT_JOB_VALUE" >>ran; [ $((RAFT_JOB_VALUE % 100)) != 0 ]'
seq 1000 | raftctl job add q
set --
for _ in 1 2 3 4 5; do
	raftctl job run --drain --ttl 4s --delay 100ms q -- sh -c "$work" \
	    2>>workers.err &
	child $!
	set -- "$@" $!
done
wait_for 100 ran 200 && kill -s KILL "$1" "$2"
ok "two workers are killed" wait_for 10 gone "$1" "$2"
wait_for 100 ran 400
ok "the leader is killed" raftlab kill "$(leader)"
for worker in "$3" "$4" "$5"; do
	wait "$worker"
	is "a surviving worker reports failed jobs at the end" $? 1 ||
	    show workers.err
done

is "each job has run" "$(sort -nu ran)" "$(seq 1000)"
is "exactly the bad jobs are listed, as failed" \
    "$(raftctl job ls q | jq -r '"\(.value) \(.state) \(.attempts)"')" \
    "$(seq -f '%g failed 3' 100 100 1000)"
# Only a killed worker or a lost claim can repeat a good job.
ok "few good jobs run twice" \
    test "$(grep -v '00$' ran | sort | uniq -d | wc -l)" -le 7

end
