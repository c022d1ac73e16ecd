#!/bin/sh
# test_experiments.sh: the experiment and the network faults in faults(8), and
# the benches in loadgen(1), work as written and show what the pages promise.
# long: waits for faults, elections and benches
# no-tls: the examples start their own labs
# seconds: 600 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
own_network "the experiments"
needs "the experiments" iptables
small_segments

# Print the literal blocks of the subsections whose titles match.
blocks() { # PAGE PATTERN
	awk -v title="^.Ss $2" '
	/^\.S[hs]/ { here = $0 ~ title }
	here && /^\.Bd -literal -offset indent$/ { inside = 1; next }
	/^\.Ed/ { inside = 0 }
	here && inside' "$top/man/$1" | sed 's/\\e/\\/g; s/\\(aq/'"'"'/g'
}

# Run these blocks in a new directory, which becomes the current one.  After a
# failure, stop the example's load and lab.
run_blocks() { # NAME PAGE PATTERN
	cd "$(mktemp -d "$T/example.XXXXXX")" || exit 73
	{
		cat <<-'END'
		trap '[ $? -eq 0 ] || { kill $! || :; raftlab down; }' EXIT
		trap 'exit 143' TERM
		END
		blocks "$2" "$3"
	} >"$T/script"
	ok "$1" sh -c 'timeout 240 sh -e "$1" >"$2"' _ "$T/script" "$T/printed"
}

shows() { # NAME FILE PATTERN
	ok "$1" grep -qE -e "$3" "$2"
}

run_blocks "the network faults work in a shell" faults.8 "Network faults"
is "no missing quote has created a file" "$(ls)" ""
lab -n 4 --tcp
while read -r fault; do
	# shellcheck disable=SC2086 # several words
	faults $fault
done >"$T/printed" <<'END'
delay leader>clients 50ms 10ms
loss 1>2 5%
dup 1 5%
reorder 1,2|3,4 10%
corrupt 2>1 1%
reset clients>3 10%
rate 3>4 1mbit
clients 4 answers
cut 1 2
oneway 1 2,3
isolate 4
partition 1,2|3,4
bridge 1|2|3,4
ring 1,2,3,4
heal
END
raftlab down
is "each network fault of the page begins and ends" \
    "$(jq -r 'select(.until).kind' "$T/printed" | sort)" \
    "$(sed -n '/^\.Ss Network/,/^\.El/s/^\.It Cm \([a-z]*\).*/\1/p' \
	"$top/man/faults.8" | sort)"

run_blocks "the experiment works" faults.8 "A complete experiment"
isolated=$(jq -r 'select(.kind == "isolate" and .until).detail' "$T/printed")
killed=$(jq -r 'select(.kind == "kill" and .until).detail' "$T/printed")
ok "the history is linearizable" jq_true 'select(.verdict) |
    .verdict == "ok" and .has_read' "$T/printed"
shows "the report shades the isolation" report.html \
    "<rect class=\"fault\"[^>]*><title>isolate server $isolated,"
shows "the report shades the crash" report.html \
    "<rect class=\"fault\"[^>]*><title>kill server $killed,"
shows "the report shades the delay" report.html \
    '<rect class="fault"[^>]*><title>delay 1\|2,3 50ms,'
shows "the report blames an outage on the isolation" report.html \
    "writes stopped for [0-9]+ ms</b>, during <i>isolate server $isolated<"
shows "the report counts the elections" report.html "The term rose by"
shows "the timeline shows the crash" timeline.html "fault: kill $killed"
shows "the timeline shows the loss of the leader" timeline.html \
    "LEADER LOST: server $isolated was cut off from the majority"
shows "the timeline shows the outage" timeline.html \
    "clients: no successful write for"

run_blocks "the example of a bench works" loadgen.1 "loadgen bench"
ok "the other benches and their report work" sh -ec '
	loadgen bench steady --servers 5 --mix put=1 --value-size 16K \
	    --rate 200 --time 500ms --warmup 100ms >steady.json
	loadgen bench snapshot --keys 5000 --time 500ms >snapshot.json
	loadgen bench reconfigure --rate 500 --time 500ms >reconfigure.json
	loadgen report -o benches.html steady.json failover.json \
	    snapshot.json reconfigure.json'
ok "bench steady measures the servers" \
    jq_true '.bench == "steady" and .server_cpu_us > 0' steady.json
ok "bench failover measures both phases" jq_true '.lost == 0 and
    .failover_ms.worst > 0 and .vanished_ms.worst > 0' failover.json
for bench in snapshot reconfigure; do
	ok "bench $bench measures two runs" jq_true ".bench == \"$bench\" and
	    .quiet.ops > 0 and .during.ops > 0" $bench.json
	shows "the report has the disturbed run of bench $bench" benches.html \
	    "$bench.json \\(during the steps\\)"
done

cd "$top" || exit 71
end
