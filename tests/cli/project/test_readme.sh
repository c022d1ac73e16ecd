#!/bin/sh
# test_readme.sh: run the tour in README.md and compare its output.
#
# The test runs each code block after "<!-- run -->", all in one shell.  The
# output must equal the block after the next "<!-- prints -->".  A block with no
# "<!-- prints -->" marker must print nothing.  If the output varies, the marker
# "<!-- matches PATTERN -->" gives a regular expression instead.
# check: every user begins with this tour
. "$(dirname "$0")/../../common/lib.sh"

for page in "$top"/man/*.[1-9]; do
	page=${page##*/}
	grep -qF "${page%.*}(${page##*.})" "$top/README.md" || echo "$page"
done >"$T/unlisted"
is "README.md lists every manual page" "$(cat "$T/unlisted")" ""

if [ "$build" != "$top/.build/gcc" ]; then
	skip "the tour runs to its end" "not the plain build"
	end
fi
mkdir "$T/tour"
awk -v dir="$T/tour" '
/^<!-- run -->$/ { what = "run"; n++ }
/^<!-- prints -->$/ { what = "prints" }
/^<!-- matches .* -->$/ { print $3 > (dir "/" n ".matches") }
/^```/ && what != "" {
	if (inside) {
		inside = 0
		what = ""
	} else
		inside = 1
	next
}
inside { print > (dir "/" n "." what) }
END { print n + 0 > (dir "/count") }' "$top/README.md"
count=$(cat "$T/tour/count")
ok "README.md has a tour of at least five blocks" test "$count" -ge 5

# Run all blocks in one shell, each with its own output file.  The trap stops
# the lab if the tour fails.  A reader who types the commands is slow, so let
# each key with a time to live expire before the next command.  Keep the
# history, its result and its faults, which the tour discards.
i=0
{
	echo 'set -e'
	echo 'trap "exit 130" INT TERM'
	# shellcheck disable=SC2016
	echo 'trap '\''[ ! -f "${RAFT_LAB-/}/lab" ] ||
	    { kill $! || :; raftlab down; }'\'' EXIT'
	while [ $i -lt "$count" ]; do
		i=$((i + 1))
		sed -E -e 's/.*--ttl ([0-9]+)s.*/&; sleep $((\1 + 1))/' \
		    -e 's|(--history .*>)/dev/null|\1"$KEPT/run"|' \
		    -e 's|^(faults .*>)/dev/null|\1"$KEPT/faults"|' \
		    -e 's|^loadgen check.*|&; cp "$RAFT_LAB/history" "$KEPT"|' \
		    "$T/tour/$i.run"
		# shellcheck disable=SC2016
		echo "exec >'$T/tour/$((i + 1)).got'"
	done
} >"$T/tour.sh"
: >"$T/tour/1.got"
# The tour expects that the leader changes only when it is killed.
export RAFT_ELECTION=2s KEPT="$T/tour"
start=$(date +%s)
(cd "$top" && exec sh "$T/tour.sh") >"$T/tour/1.got" 2>"$T/tour.err" \
    </dev/null
status=$?
is "the tour runs to its end" $status 0 || show "$T/tour.err"
is "the tour takes less than five minutes" \
    "$([ $(($(date +%s) - start)) -lt 300 ] && echo yes)" yes
i=0
while [ $i -lt "$count" ]; do
	i=$((i + 1))
	if [ -f "$T/tour/$i.matches" ]; then
		ok "the output of block $i of the tour matches its pattern" \
		    grep -qE -f "$T/tour/$i.matches" "$T/tour/$i.got"
		continue
	fi
	touch "$T/tour/$i.prints" "$T/tour/$i.got"
	ok "block $i of the tour prints the output shown in README.md" \
	    diff "$T/tour/$i.prints" "$T/tour/$i.got"
done
# shellcheck disable=SC2016 # of jq
ok "the history begins before the fault, and has reads from after it" \
    jq_true -s --slurpfile run "$KEPT/run" --slurpfile faults "$KEPT/faults" '
    map(select(.type == "ok") | .time = .time / 1e6 + $run[0].began_ms) |
    $run[0].began_ms < $faults[-1].since and any(.f == "put") and
    any(.f == "get" and .time > $faults[-1].until)' "$KEPT/history"
ok "the leader has changed during that history" jq_true '.conditions |
    .first_leader.term < ([.servers[].term] | max)' "$KEPT/run"
for command in 'raftsnap save' 'loadgen run' 'faults ' 'loadgen check'; do
	ok "the tour runs $command" grep -q "^$command" "$T/tour.sh"
done
for word in 'make demo' 'make check'; do
	ok "README.md names $word" grep -q "$word" "$top/README.md"
done

# README.md leaves the folders to the page for contributors.
page=$top/tests/README.md
ok "README.md names the page for contributors" \
    grep -qF "${page#"$top"/}" "$top/README.md"
for folder in $(cd "$top" && git ls-files | grep / | cut -d/ -f1 | sort -u)
do
	ok "the page for contributors describes the directory $folder" \
	    grep -q "^| \`$folder/" "$page"
done
ok "the page for contributors has at most 1,500 words" \
    test "$(tr -d '|' <"$page" | wc -w)" -le 1500

end
