#!/bin/sh
# test_job_options.sh: the options of job run for limits, retries and removals,
# and claims that outlive a restart of the server.
# shellcheck disable=SC2016 # the commands of the jobs expand their variables
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/c" RAFT_TIMEOUT=30s

serve() {
	raftd -n 1 -d data -c "unix:$T/c" --bootstrap "1=unix:$T/p" \
	    --store-max 1M 2>>log &
	server=$!
	child $server
	raftctl wait ready >/dev/null
}
field() { # QUEUE FILTER
	raftctl job ls "$1" | jq -r "$2" | xargs
}
worker() { # ARGUMENT...
	RAFT_TIMEOUT='' raftctl job run "$@" 2>>workers.err &
	worker=$!
	child $worker
}
waits='echo "$RAFT_JOB_VALUE" >>begun
    for _ in $(seq 1200); do [ -e go ] && exit; sleep 0.1; done; exit 1'

# ---- an idle cluster

serve
raftctl job add idle x
has_aged() {
	raftctl job queues idle | jq_true '.wait_ms > 500' &&
	    raftctl job ls idle | jq_true '.age_ms > 500'
}
ok "a job ages without other writes" wait_for 30 has_aged

# ---- a claim and a restart

seq 3 | raftctl job add held
worker --drain --ttl 60s held -- sh -c "$waits"
first=$worker
wait_for 30 test -s begun
kill $server
wait $server
serve
is "no claim is listed as a lease" "$(raftctl lease ls)" ""
key=$(raftctl ls jobs/held/taken/)
ok "ttl shows the time of a claim" raftctl ttl "$key"
raftsnap save backup >/dev/null 2>&1
is "a backup has the claim with its timer" "$(raftsnap export backup |
    jq -r 'select(.lease != null).key')" "$key"

# ---- --max-running

worker --drain --max-running 2 -P 3 held -- sh -c "$waits"
has_begun() { [ "$(wc -l <begun)" -ge 2 ]; }
wait_for 30 has_begun
is "--max-running counts the jobs of all workers" "$(field held .state)" \
    "running running waiting"
touch go
wait $first && wait $worker
is "each job has run once" "$? $(sort begun | xargs)" "0 1 2 3"

# ---- --no-retry and --max-delay

printf '65\n77\n1\n' | raftctl job add --attempts 2 final
must_fail "jobs fail" 1 raftctl job run --drain --delay 0s --no-retry 64,65 \
    --no-retry 77 --xargs final -- sh -c 'exit "$0"'
like "the worker reports that it gives up" "$(cat "$T/err")" \
    "*attempt 1 of 2 failed with status 65; giving up*"
is "only the listed statuses prevent a retry" \
    "$(field final '"\(.status):\(.attempts)"')" "65:1 77:1 1:2"

raftctl put jobs/grows/attempts/1 '{"attempts":2,"limit":9}'
raftctl put jobs/grows/open/1 x
worker --delay 1h --max-delay 1d grows -- false
is_delayed() { [ "$(field grows .state)" = delayed ]; }
wait_for 30 is_delayed
is "the third delay is four times the first" \
    "$(field grows '.delay_ms / 3600000 | round')" 4
kill $worker
raftctl del --prefix jobs/grows/ >/dev/null

# ---- --grace

id=$(raftctl -j job add removed x | jq -r .id)
worker --ttl 9s --grace 4s removed -- sh -c \
    'trap "touch cleaned" TERM; echo $$ >pid
    for _ in $(seq 1200); do sleep 0.1; done'
wait_for 30 test -s pid
raftctl job rm removed "$id"
ok "a removed job gets SIGTERM" wait_for 30 test -e cleaned
ok "SIGKILL follows" wait_for 30 gone "$(cat pid)"
kill $worker

# ---- results that outlast the history

# shellcheck disable=SC2046 # four words
set -- $(seq 4 | raftctl -j job add kept | jq -r .id)
raftctl job rm kept "$3"
raftctl job run --drain --keep 1h --attempts 2 --delay 0s kept -- \
    sh -c '[ "$RAFT_JOB_VALUE.$RAFT_JOB_ATTEMPT" = 1.2 ]' 2>/dev/null
raftctl job rm kept "$2"
raftctl job retry kept "$4"
raftctl job run --drain --keep 1ms kept -- true
raftctl put jobs/kept/open/own 1
raftctl job run --drain --keep 1h kept -- true
raftctl put jobs/kept/open/own 2
raftctl job rm kept own
raftctl compact >/dev/null
kill $server
wait $server
serve
outcome() { # ID
	raftctl job wait kept "$1" >outcome 2>/dev/null
	echo "$? $(jq -r '.state, .attempts' outcome | xargs)"
}
is "a kept success survives a snapshot and a restart" "$(outcome "$1")" \
    "0 done 2"
is "a failed or removed job is not kept as done" \
    "$(outcome "$2"), $(outcome "$3")" "3 unknown 0, 3 unknown 0"
is "a job does not inherit the result of an earlier one with its ID" \
    "$(outcome own)" "1 "
has_expired() { [ "$(outcome "$1")" = "3 unknown 0" ]; }
ok "a kept success expires" wait_for 30 has_expired "$4"

# ---- a full store

value=$(head -c 100000 /dev/zero | tr '\0' x)
for _ in $(seq 20); do
	raftctl job add full "$value" 2>refused || break
done
raftctl job run --drain --attempts 1 full -- false 2>/dev/null
must_fail "failed jobs fill the store" 75 raftctl put more x
ok "retry works in a full store" raftctl job retry full
raftctl job run --drain --keep 1h full -- true 2>unkept
is "the jobs then run" "$? $(field full .id)" "0 "
like "the worker reports a result that finds no room" "$(cat unkept)" \
    "*cannot keep the result*"

# ---- usage

for options in --max-running=0 --no-retry=0 --no-retry=256 '--no-retry=1,' \
    --keep=x --keep=366d \
    --no-retry=x --grace=6s --grace=x --max-delay=500ms --max-delay=366d \
    '--max-delay=1s --delay=0s'; do
	# shellcheck disable=SC2086 # one or two words
	must_fail "$options is refused" 64 raftctl job run $options q -- true
done

end
