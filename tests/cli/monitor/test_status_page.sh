#!/bin/sh
# test_status_page.sh: the status page names the leader, dead servers and the
# remedy, and separates successful writes from failed ones.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python re)
if [ -z "$python" ]; then
	skip "the status page" "there is no python"
	end
fi
lab -n 3 -- --http 127.0.0.1:0 --election 2s
first=$(leader)
f=$(follower)
other=$((6 - first - f))
client=$(client_of "$f")
http=$(raftctl -t 10s -s "$client" status -j | jq -r .http)

# Succeed if the text of the follower's page matches a regular expression.
shows() { # REGEX
	"$python" "$top/tests/common/http.py" get "$http" / |
	    sed 's/<style>.*<\/style>//; s/<[^>]*>/ /g' | tr -s ' \n' ' ' \
	    >"$T/words"
	grep -qE "$1" "$T/words"
}
check() { # NAME REGEX
	ok "$1" wait_for 30 shows "$2" || show "$T/words"
}

check "the page names the leader and the term" \
    "Server $first is the leader, in term [0-9]"
check "the curves are empty before the first request" \
    'Successful writes none.*Failed requests none'
raftctl -t 10s -s "$client" get absent 2>/dev/null
check "a missing key is a successful read" \
    'Successful reads peak.*Failed requests none'

raftlab kill "$other"
check "a follower reports a dead server and the remedy" \
    "cannot connect to server $other.*What to do: +Start server $other"
check "the page warns that one more failure stops writes" \
    "2 of 3 voting servers .* One more failure stops writes"
ok "the dead server is not listed as a follower" shows " $other unreachable "
must_fail "the page does not claim health" 1 shows healthy

raftlab kill "$first"
check "the page says when the leader was lost" \
    "No leader.*reads stop.*1 of 3 .*need 2 .*Last loss.* UTC . Server $first led"
write_fails() {
	raftctl -t 1s -s "$client" put k v
	shows 'Failed requests peak'
}
ok "a refused write counts as failed" wait_for 30 write_fails ||
    show "$T/words"
ok "a refused write does not count as a write" \
    shows 'Successful writes none.*Writes per second 0 '
check "a curve shows the time without a leader" \
    'Time without a leader [0-9]+ (ms|s|min), incl'

raftlab start "$first" "$other"
wait_for 30 raftctl -t 10s -s "$client" put k v
check "the page shows the recovery, and still shows the failures" \
    'had no leader for [0-9].*Successful writes peak.*Failed requests peak'

end
