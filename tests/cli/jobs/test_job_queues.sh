#!/bin/sh
# test_job_queues.sh: lists of jobs, waiting for jobs, counts, and workers that
# the cluster refuses.
# shellcheck disable=SC2016 # the commands of the jobs expand their variables
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1 -- --http 127.0.0.1:0 --store-max 1M
cd "$T" || exit 71
export RAFT_TIMEOUT=30s

# ---- lists as people save them

added() { # INPUT [OPTION]
	raftctl del --prefix jobs/list/ >/dev/null
	# shellcheck disable=SC2059 # with escapes
	printf "$1" | raftctl job add ${2:+"$2"} list
	raftctl job ls list | jq -cs 'map(.value)'
}
for list in 'a\nb c' '\na\n \t\n\nb c\n\n' '\357\273\277a\r\nb c\r\n\r\n' \
    '\357\273\277a\r\n\357\273\277b c\r\n'; do
	is "the list $list has two jobs" "$(added "$list")" '["a","b c"]'
done
is "-0 keeps line ends in a job" "$(added 'a\r\nb\0\0 \0c' -0)" \
    '["a\r\nb"," ","c"]'
like "a list in UTF-16 is refused" "$(added '\377\376a\0\n\0' 2>&1)" \
    '*UTF-16*\[\]'
for list in 'a\rb' 'a\rb\n'; do
	like "a carriage return ends no line in $list" "$(added "$list" 2>&1)" \
	    '*line 1: contains a carriage return*\[\]'
done
like "a forgotten -0 is reported" "$(added 'a\0b\0' 2>&1)" \
    '*NUL*-0 would split*\[\]'
like "a pipe ends at the first line that is not text" \
    "$(added 'a\n\n\377\376b\0\n\0c\0\n\0' 2>&1)" \
    '*line 3: *UTF-16*line 3 and later lines are missing?\["a"\]'
{ seq 20000 && printf 'caf\351\n'; } >list
must_fail "a file with a line in Latin-1 is refused" 65 \
    raftctl job add saved <list
like "no job of that file is added" "$(cat "$T/err")$(raftctl job ls saved)" \
    '*line 20001: not UTF-8*line 1 and later lines are missing'
printf 'title\na\n' >list
is "a file is read from its current position" \
    "$({ read -r _ && raftctl job add saved; } <list
    raftctl job ls saved | jq -r .value)" a
raftctl del --prefix jobs/saved/ >/dev/null
like "a misplaced -0 is reported" "$(echo | raftctl job add list -0 2>&1)" \
    '*before the queue'
for word in --delay=1h --attempts=2 --null --del -t5s; do
	like "a misplaced $word is reported" \
	    "$(echo | raftctl job add list $word 2>&1)" '*input is not read*'
done
is "a negative number is a value" "$(echo | raftctl job add list -5 2>&1)" ""
{ printf '\na\n\n\n' && head -c 1100000 /dev/zero | tr '\0' x; } >list
must_fail "a line that is too long is refused" 64 raftctl job add list <list
like "the error counts blank lines" "$(cat "$T/err")" '*line 5:*'

# ---- IDs, delays and waiting

ids=$(printf 'good\nbad\ngone\n' | raftctl -j job add --attempts 2 w | jq -r .id)
is "-j prints the ID of each job" "$ids" "$(raftctl job ls w | jq -r .id)"
# shellcheck disable=SC2086 # three words
set -- $ids
must_fail "wait ends at its time limit" 124 raftctl -t 2s job wait w "$1"
raftctl job wait w "$@" >waited &
waiter=$!
child $waiter
raftctl job rm w "$3"
raftctl job run --drain --attempts 1 --delay 0s w -- \
    sh -c '[ "$RAFT_JOB_VALUE" = good ] || exit 7' 2>/dev/null
wait $waiter
is "wait reports how each job has ended" \
    "$? $(jq -r '.state, .attempts, .status' waited | xargs)" \
    "1 done 1 0 failed 2 7 removed 0 null"
ok "wait exits with 0 for a job that is already done" raftctl job wait w "$1"
must_fail "wait refuses an unknown job" 1 raftctl job wait w 17-0
raftctl job rm w "$2"
is "a failed job that was removed is not done" \
    "$(raftctl job wait w "$2" | jq -r .state)" removed
is "a job that is done has its duration" \
    "$(jq -rs '.[0].run_ms | type' waited)" number

run_one() { # CODE
	id=$(raftctl -j job add ends x | jq -r .id)
	raftctl job run --drain --ttl 10m ends -- sh -c "$1" >/dev/null 2>&1
}
outcome() { raftctl job wait ends "$1" | jq -r .state; }
run_one 'raftctl del --prefix jobs/ends/; exit 1'
is "a running job of a deleted queue is not done" "$(outcome "$id")" removed
run_one 'raftctl del "jobs/ends/taken/$RAFT_JOB_ID"'
is "a job that succeeds without its claim is done" "$(outcome "$id")" "done"
old=$(raftctl -j job add ends x | jq -r .id)
raftctl compact "$(raftctl -j put later x | jq .rev)" >/dev/null
raftctl job rm ends "$old"
is "a removed job that is older than the history is not done" \
    "$(outcome "$old")" removed
is "a job that has ended before the history is unknown" \
    "$(outcome "$id")" unknown
old=$(raftctl -j job add ends x | jq -r .id)
forget() { raftctl compact "$(raftctl -j put later x | jq .rev)" >/dev/null; }
raftctl put later x
forget
must_fail "wait exits with 3 for a job of another queue" 3 \
    raftctl job wait typo "$old"
raftctl job rm ends "$old"

# The second and the third job end long before the first.
# shellcheck disable=SC2046 # three words
set -- $(seq 3 | raftctl -j job add early | jq -r .id)
: >calls
raftctl --explain job wait early "$3" "$1" "$2" "$1" >waited 2>calls &
waiter=$!
child $waiter
has_calls() { [ "$(grep -c 'watch\.next' calls)" -ge "$1" ]; }
wait_for 30 has_calls 1
raftctl job rm early "$2"
raftctl job run early -- sh -c \
    '[ "$RAFT_JOB_VALUE" = 1 ] || { touch third; exec sleep 300; }' &
worker=$!
child $worker
wait_for 30 test -e third
kill $worker
wait $worker
# Each job that has ended needs two calls.  The fifth call follows them.
wait_for 30 has_calls $(($(grep -c 'watch\.next' calls) + 5))
forget
raftctl job run --drain early -- true
wait $waiter
is "wait sees each job end, even if it prints the job much later" \
    "$? $(jq -r .state waited | xargs)" "1 done done removed done"

# The full pipe stops the waiter after its first job, while the others end.
large=$(head -c 200000 /dev/zero | tr '\0' x | raftctl -j job add many |
    jq -r .id)
raftctl job run --drain --attempts 1 many -- false 2>/dev/null
ids=$(seq 20 | raftctl -j job add many | jq -r .id)
# shellcheck disable=SC2086 # twenty words
raftctl --explain job wait many "$large" $ids 2>calls | {
	head -c 1 >/dev/null
	raftctl job run --drain many -- true 2>/dev/null
	grep -c '"state":"done"' >waited
}
is "wait sees jobs end while it checks others" "$(cat waited)" 20
ok "wait does not search the history for each of them" \
    test "$(grep -c 'watch\.next' calls)" -lt 5
raftctl job rm many "$large"

# No response can contain the deletion of that many jobs.  Short IDs fit into
# the store.
seq 8000 | jq -c '{key: "jobs/purged/open/\(.)", value: ""}' | raftctl import
: >calls
raftctl --explain -t 1h job wait purged 1 8000 >waited 2>calls &
child $!
wait_for 30 has_calls 1
is "one revision deletes thousands of jobs" \
    "$(echo '{"then": [{"del": {"prefix": "jobs/purged/open/"}}]}' |
    raftctl -j txn | jq '.results[0].deleted')" 8000
are_removed() { [ "$(grep -c '"state":"removed"' waited)" -eq 2 ]; }
ok "wait continues after that revision" wait_for 40 are_removed
must_fail "a text that is no ID is not done" 1 raftctl job wait ends null

raftctl job add --delay 1h --attempts 5 counts later
printf 'fails\nruns\nwaits\n' | raftctl job add counts
raftctl job run --attempts 1 counts -- \
    sh -c '[ "$RAFT_JOB_VALUE" = runs ] && touch runs && exec sleep 300' \
    2>/dev/null &
worker=$!
child $worker
wait_for 30 test -e runs
is "queues counts the jobs by state" \
    "$(raftctl job queues counts | jq -c '.wait_ms |= . > 0')" \
    '{"queue":"counts","waiting":1,"running":1,"delayed":1,"failed":1,"wait_ms":true}'
is "queues lists all queues that have jobs" \
    "$(raftctl job queues | jq -r .queue | xargs)" "counts list"
is "ls has the times of each job" "$(raftctl job ls counts | jq -r \
    '[.state, .age_ms > 0, .run_ms != null, .delay_ms > 3000000] | join(",")' |
    xargs)" \
    "delayed,true,false,true running,true,true,false waiting,true,false,false failed,true,true,false"
raftctl job add 'a"b' x
curl -s "http://$(raftctl status -j | jq -r .http)/metrics" >metrics
is "the metrics have the depth of a queue" \
    "$(grep -c '^raftd_jobs{.*queue="counts",state=.*} 1$' metrics)" 4
ok "the metrics have the age of a queue" \
    grep -E '^raftd_job_wait_seconds\{.*queue="counts"\} [0-9.]*[1-9]' metrics
ok "the name of a queue is escaped" grep -F 'queue="a\"b"' metrics
raftctl job rm counts "$(raftctl job ls counts | jq -rs '.[1].id' | tee id)"
is "a running job that was removed is not done" \
    "$(raftctl job wait counts "$(cat id)" | jq -r .state)" removed
kill $worker

# ---- refusals

value=$(head -c 100000 /dev/zero | tr '\0' x)
for _ in $(seq 20); do
	raftctl job add full "$value" 2>refused || break
done
like "producers can fill the store" "$(cat refused)" "*store is full*"
ok "a worker empties a full store, also with retries" raftctl job run --drain \
    --delay 0s full -- sh -c '[ "$RAFT_JOB_ATTEMPT" = 2 ]'

lab -n 3 -- --min-insync 3 --election 1s
raftctl wait healthy >/dev/null
raftctl job add refused x
RAFT_TIMEOUT='' raftctl job run --drain --ttl 60s refused -- sh -c 'touch begun
    for _ in $(seq 600); do [ -e go ] && exit; sleep 0.1; done' 2>worker.err &
worker=$!
child $worker
wait_for 30 test -e begun
raftlab stop 3
is_refused() { raftctl -t 1s put probe x 2>&1 | grep 'in sync'; }
wait_for 60 is_refused
touch go
ok "a worker reports that the cluster refuses writes" \
    wait_for 60 grep 'retrying' worker.err
raftlab start 3
wait $worker
is "the worker waits through the refusal" "$? $(raftctl job ls refused)" "0 "

end
