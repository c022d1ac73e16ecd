#!/bin/sh
# test_job_delays.sh: job retry --delayed starts delayed jobs now, also imported
# ones, and never takes a job from its worker.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python asyncio)
if [ -z "$python" ]; then
	skip "delayed jobs" "python3 is missing"
	end
fi
cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/d/raftd.sock" RAFT_TIMEOUT=30s
raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" 2>>log &
child $!
raftctl wait healthy >/dev/null

states() { # QUEUE
	raftctl job ls "$1" | jq -r .state | xargs
}
are() { # QUEUE STATES
	[ "$(states "$1")" = "$2" ]
}
drained() { # QUEUE
	timeout 40 raftctl job run --drain --xargs "$1" -- echo | xargs
}
copy() { # QUEUE OPTION...: import the saved queue under this name
	queue=$1
	shift
	sed "s|jobs/saved/|jobs/$queue/|" saved | raftctl import "$@"
}
work() { # QUEUE: start a worker whose jobs do not end
	raftctl job run "$1" -- sleep 300 &
	worker=$!
	child $worker
}
# Start the command, and hold its transaction until the FIFO QUEUE.gate closes.
hold_retry() { # QUEUE
	mkfifo "$1.gate"
	"$python" "$top/tests/common/gate_proxy.py" keep_lease "$1.gate" \
	    "$1.sock" d/raftd.sock &
	child $!
	wait_for 60 test -S "$1.sock" || return
	raftctl -s "unix:$T/$1.sock" job retry --delayed "$1" &
	held=$!
	child $held
}

# ---- jobs of this cluster

raftctl job add own failed
raftctl job run --drain --attempts 1 own -- false 2>/dev/null
first=$(raftctl -j job add --delay 1h own a | jq -r .id)
printf 'b\nc\n' | raftctl job add --delay 1h own
raftctl job retry --delayed own "$first"
is "only the named job starts" "$? $(states own)" \
    "0 waiting delayed delayed failed"
must_fail "a job that is not open is an error" 1 \
    raftctl job retry --delayed own none
raftctl job retry --delayed own
is "all delayed jobs start, and no failed one" "$(drained own 2>/dev/null)" \
    "a b c"
must_fail "only retry has the option" 64 raftctl job ls --delayed own
raftctl job add --delay 1h own d
is "completion offers the open jobs" \
    "$(raftctl complete job retry --delayed own '')" \
    "$(raftctl job ls own | jq -r 'select(.value == "d").id')"

seq 600 | raftctl job add --delay 1h many
raftctl job retry --delayed many
is "several batches of jobs start" \
    "$(raftctl job queues many | jq -c '[.waiting, .delayed]')" "[600,0]"

raftctl append --ttl 1h jobs/again/open x
raftctl job run --delay 1h again -- false 2>/dev/null &
worker=$!
child $worker
ok "a failed attempt delays its job" wait_for 30 are again delayed
raftctl job retry --delayed again
has_run_twice() {
	raftctl job ls again | jq_true '.attempts == 2 and .state == "delayed"'
}
ok "a waiting worker gets the job, which keeps its attempts" \
    wait_for 30 has_run_twice
ok "the job keeps its time to live" \
    jq_true '.lease | . != null and . != "0"' <<END
$(raftctl export jobs/again/attempts/)
END
kill "$worker"

# ---- running jobs

raftctl job add saved running
work saved
ok "a job runs" wait_for 30 are saved running
raftctl job add --delay 1h saved delayed
raftctl export jobs/saved/ >saved
claim=$(raftctl ls jobs/saved/taken/ | head -n 1)
before=$(raftctl -j get "$claim")
raftctl job retry --delayed saved "${claim##*/}"
raftctl job retry --delayed saved
is "a running job keeps its claim" \
    "$(states saved) $(raftctl -j get "$claim")" "running waiting $before"
kill "$worker"

raftctl job add --delay 1h race x
ok "a command has read a delayed job" hold_retry race
{
	raftctl job retry --delayed race
	work race 3>&-
	ok "a worker takes the job meanwhile" wait_for 30 are race running
} 3>race.gate
wait "$held"
is "the command leaves the job to its worker" "$? $(states race)" "0 running"
kill "$worker"

# ---- imported jobs

copy skipped --skip-leased -j >/dev/null 2>err
like "import --skip-leased warns of the delays" "$(cat err)" \
    "*2 jobs*'raftctl job retry --delayed skipped'"
raftctl job retry --delayed skipped
is "the jobs then start" "$(drained skipped)" "running delayed"
copy whole 2>/dev/null
raftctl job retry --delayed whole
is "so do jobs that were imported with all keys" "$(drained whole)" \
    "running delayed"

copy found --skip-leased 2>/dev/null
ok "a command has read imported jobs" hold_retry found
{
	work found 3>&-
	ok "a worker delays them meanwhile" \
	    wait_for 30 are found "delayed delayed"
} 3>found.gate
wait "$held"
is "the command succeeds" $? 0
ok "the command has ended the new delays" \
    wait_for 30 are found "running waiting"
kill "$worker"
wait "$worker"

end
