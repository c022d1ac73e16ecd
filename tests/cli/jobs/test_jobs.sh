#!/bin/sh
# test_jobs.sh: raftctl job adds, runs, retries, lists and removes jobs.
# shellcheck disable=SC2016 # the commands of the jobs expand their variables
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
cd "$T" || exit 71
export RAFT_TIMEOUT=30s

field() { # QUEUE FILTER
	raftctl job ls "$1" | jq -r "$2" | tr '\n' ' '
}

# ---- order, input and environment

raftctl job add order first
printf 'second\nthird\n' | raftctl job add order
is "new jobs wait in order" "$(field order '.state + ":" + .value')" \
    "waiting:first waiting:second waiting:third "
id=$(raftctl job ls order | jq -rs '.[0].id')
ok "--drain exits with 0 when all jobs are done" \
    raftctl job run --drain order -- sh -c \
    'echo "$(cat) $RAFT_JOB_VALUE $RAFT_JOB_ATTEMPT $RAFT_JOB_QUEUE" >>ran
    echo "$RAFT_JOB_ID" >>ids'
is "each job runs once, with its value" "$(tr '\n' , <ran)" \
    "first first 1 order,second second 1 order,third third 1 order,"
is "the command gets the ID of its job" "$(head -n 1 ids)" "$id"
ok "wait knows that a job is done" raftctl job wait order "$id"
is "a job that is done leaves no keys" "$(raftctl ls jobs/order/)" ""

head -c 900000 /dev/urandom >blob
raftctl job add blob @blob
raftctl job run --drain --attempts 1 blob -- false 2>/dev/null
raftctl job retry blob
ok "a large binary value survives a failure and a retry" \
    raftctl job run --drain --attempts 1 blob -- cmp - blob
raftctl job add --request-id once --raw-value once @text
raftctl job add --request-id once --raw-value once @text
is "--request-id adds one job" "$(field once .value)" "@text "

raftctl job add dash -j
raftctl job run dash --drain -- sh -c 'cat >dash'
is "a value can look like an option, and options can follow the queue" \
    "$(cat dash)" -j

# ---- failures

printf 'good\nflaky\nbad\n' | raftctl job add mixed
must_fail "--drain exits with 1 if a job has failed" 1 \
    raftctl job run --drain --delay 10ms mixed -- sh -c \
    'echo "$RAFT_JOB_VALUE" >>tried
    case $RAFT_JOB_VALUE$RAFT_JOB_ATTEMPT in flaky1 | bad?) exit 7; esac'
like "the worker reports that it gives up" "$(cat "$T/err")" \
    "*attempt 3 of 3 failed with status 7; giving up*"
must_fail "a later worker also exits with 1" 1 \
    raftctl job run --drain -P 2 mixed -- true
is "it names the failed job once" "$(cat "$T/err")" \
    "raftctl: the queue still has failed job $(raftctl job ls --failed mixed |
    jq -r .id): see 'raftctl job ls --failed mixed'"
is "a job is tried until it succeeds, at most three times" \
    "$(sort tried | uniq -c | tr -s ' \n' ' ')" " 3 bad 2 flaky 1 good "
is "the failed job is kept with its status" \
    "$(raftctl job ls --failed mixed | jq -c 'del(.id, .age_ms, .run_ms, .delay_ms)')" \
    '{"state":"failed","attempts":3,"status":7,"worker":null,"value":"bad"}'
id=$(raftctl job ls mixed | jq -r .id)
must_fail "retry reports an unknown job" 1 raftctl job retry mixed nope "$id"
is "retry reopens the other job" "$(field mixed '.state, .attempts')" \
    "waiting 0 "
is "--failed omits open jobs" "$(raftctl job ls --failed mixed)" ""
must_fail "a mistyped command is refused" 127 raftctl job run mixed -- nosuch
is "a mistyped command uses no attempt" "$(field mixed .attempts)" "0 "
ok "rm deletes a job" raftctl job rm mixed "$id"
must_fail "rm reports a missing job" 1 raftctl job rm mixed "$id"

raftctl job add limits x
raftctl job run --attempts 2 --delay 0s limits -- \
    sh -c '[ "$RAFT_JOB_ATTEMPT" = 1 ] || { touch second; sleep 300; }; false' \
    2>/dev/null &
worker=$!
child $worker
wait_for 30 test -e second
kill $worker
wait $worker
ok "--attempts of a later worker applies to a job that has begun" \
    raftctl job run --drain --attempts 9 --delay 0s limits -- \
    sh -c '[ "$RAFT_JOB_ATTEMPT" = 4 ]'

# More delayed jobs than one page holds must not hide a later job.
seq 70 | raftctl job add slow
raftctl job run --delay 1h slow -- sh -c '[ "$RAFT_JOB_VALUE" = late ]' \
    2>/dev/null &
worker=$!
child $worker
delayed() {
	raftctl job ls slow | jq -se 'length == 70 and
	    all(.state == "delayed" and .attempts == 1)'
}
ok "failed jobs are delayed" wait_for 60 delayed
raftctl job add slow late
ok "an idle worker runs a new job after the delayed ones" wait_for 30 delayed
kill $worker
wait $worker
is "an idle worker exits on SIGTERM" $? 143

# ---- workers that stop or die

# Start a worker whose command sleeps, and wait until the command runs.
sleeper() { # OPTION...
	: >pid
	raftctl job run "$@" long -- sh -c 'echo $$ >pid; exec sleep 300' \
	    2>worker.err &
	worker=$!
	child $worker
	wait_for 30 test -s pid
}
raftctl job add long work
sleeper
like "ls names the worker of a running job" "$(field long '.state, .worker')" \
    "running *:$worker "
kill $worker
wait $worker
is "a worker exits after it has passed on SIGTERM" $? 143
is "SIGTERM returns the job and does not count the attempt" \
    "$(field long '.state, .attempts')" "waiting 0 "

sleeper --ttl 3s --attempts 1
raftctl job run --drain long -- touch overlap 2>other.err &
other=$!
child $other
first=$(cat pid)
sleep 4
ok "a command outlives --ttl while its worker renews the job" kill -0 "$first"
kill -s STOP $worker
ok "the command of a stopped worker is terminated" wait_for 30 gone "$(cat pid)"
kill -s KILL $worker
wait $other
is "another worker gives up on a job that lost its last worker" \
    "$? $(field long '.state, .attempts, .status')" "1 failed 1 null "
ok "the other worker never ran the job" test ! -e overlap

raftctl job retry long
sleeper --ttl 3s
raftctl job rm long "$(raftctl job ls long | jq -r .id)"
ok "rm stops a running job" wait_for 30 gone "$(cat pid)"
ok "the worker reports the lost job" wait_for 30 grep 'was lost' worker.err
kill $worker
wait $worker
is "a removed job leaves no keys" "$(raftctl ls jobs/long/)" ""

unset RAFT_TIMEOUT
raftctl job add long work
sleeper --ttl 2s
first=$(cat pid)
raftlab kill 1
ok "an outage stops the command" wait_for 30 gone "$first"
: >pid
raftlab start 1
ok "the worker runs the job again after the outage" wait_for 60 test -s pid
export RAFT_TIMEOUT=30s
kill $worker
wait $worker

# ---- usage

raftctl group add --streams logs >/dev/null
must_fail "a stream group refuses a job" 76 raftctl -g logs job add q x
must_fail "a subcommand is required" 64 raftctl job
must_fail "a queue is required" 64 raftctl job ls
must_fail "a queue name has no slash" 64 raftctl job add a/b x
must_fail "run requires a command" 64 raftctl job run q
must_fail "rm requires an ID" 64 raftctl job rm q
must_fail "wait requires an ID" 64 raftctl job wait q
must_fail "-P 0 is refused" 64 raftctl job run -P 0 q -- true
must_fail "--attempts 0 is refused" 64 raftctl job run --attempts 0 q -- true
must_fail "a short --ttl is refused" 64 raftctl job run --ttl 5ms q -- true
must_fail "an option of another subcommand is refused" 64 \
    raftctl job ls --drain q

end
