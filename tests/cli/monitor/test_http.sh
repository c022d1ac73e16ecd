#!/bin/sh
# test_http.sh: raftd --http: metrics for Prometheus, health checks, the status
# page and connection limits.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python re)
if [ -z "$python" ]; then
	skip "pages of raftd --http" "there is no python"
	end
fi
http=$top/tests/common/http.py

# Print a server's HTTP address and cache it.  A restart changes the port.
http_of() { # ID
	[ -s "$T/http.$1" ] || raftctl -t 5s -s "$(client_of "$1")" status -j |
	    jq -r .http >"$T/http.$1"
	cat "$T/http.$1"
}
page() { # ID PATH
	"$python" "$http" get "$(http_of "$1")" "$2" >"$T/page" &&
	    sed 1d "$T/page" >"$T/body" && head -n 1 "$T/page"
}
metric() { # ID NAME [LABELS]
	page "$1" /metrics >/dev/null
	cp "$T/body" "$T/metrics.$1"
	told "$@"
}
# Search the metrics that were fetched last.  Print the sum of the samples with
# this name and matching labels.
told() { # ID NAME [LABELS]
	awk -v name="$2" -v labels="${3-}" '
	{ i = index($1, "{"); n = i ? substr($1, 1, i - 1) : $1 }
	n == name && index($0, labels) { sum += $NF; found = 1 }
	END { if (found) print sum; else print "none" }' "$T/metrics.$1"
}

# The long election timeout keeps the leader through a short stall.
lab -n 3 -- --http 127.0.0.1:0 --name 'say "hi"\' --unsafe-early-vote \
    --election 2s
all_synced() {
	raftctl members -j | jq -se 'map(.lag_entries) == [0, 0, 0]'
}
raftctl job add queue job >/dev/null # for the metrics of queues
i=0
while [ $i -lt 10 ]; do
	i=$((i + 1))
	raftctl put k $i
	wait_for 20 all_synced # or one sync could cover several writes
done
l=$(leader)
f=$(follower)

is "each member has the name of its --name option" \
    "$(raftctl members -j | jq -c .name | sort -u)" \
    '"say \"hi\"\\"'

# ---- the format ------------------------------------------------------------

is "/metrics returns 200 with the content type of Prometheus" \
    "$(page "$l" /metrics)" \
    "200 text/plain; version=0.0.4; charset=utf-8"
ok "the metrics of the leader are well-formed" \
    "$python" "$http" check <"$T/body"
grep '^# TYPE' "$T/body" | awk '{ print $3 }' | sort >"$T/names"
awk '/^\.It Li (raftd|process)_/ { sub(/\{.*/, "", $3); print $3 }' \
    "$top/man/raftkit-metrics.7" | sort >"$T/paged"
is "raftkit-metrics(7) describes exactly the existing metrics" \
    "$(comm -3 "$T/names" "$T/paged" | tr -d '\t' | tr '\n' ' ')" ""
for file in alerts.yml dashboard.json; do
	grep -o 'raftd_[a-z_]*' "$top/raftd/monitoring/$file" |
	    sed 's/_bucket$//' | sort -u >"$T/used"
	ok "$file uses metrics" test -s "$T/used"
	is "$file uses only existing metrics" \
	    "$(comm -23 "$T/used" "$T/names" | tr '\n' ' ')" ""
done
ok "the dashboard is valid JSON" jq_true '.panels | length > 5' \
    "$top/raftd/monitoring/dashboard.json"
for alert in $(sed -n 's/^  - alert: //p' "$top/raftd/monitoring/alerts.yml"); do
	ok "raftkit-metrics(7) describes the alert $alert" \
	    grep -q "^\.It .*$alert" "$top/man/raftkit-metrics.7"
done
page "$f" /metrics >/dev/null
ok "the metrics of a follower are well-formed" \
    "$python" "$http" check <"$T/body"

# ---- values of the metrics -------------------------------------------------

is "the leader reports the role leader" \
    "$(metric "$l" raftd_role 'role="leader"')" 1
is "a follower reports the role follower" \
    "$(metric "$f" raftd_role 'role="follower"')" 1
is "the leader reports two peers in sync" "$(told "$l" raftd_peer_in_sync)" 2
is "a follower reports no peers" "$(told "$f" raftd_peer_in_sync)" none
is "the leader reports three voters" \
    "$(told "$l" raftd_members 'voter="true"')" 3
is "raftd_unsafe is 1 with an unsafe option" "$(told "$f" raftd_unsafe)" 1
is "raftd_unsafe names the unsafe option" \
    "$(told "$f" raftd_unsafe 'early-vote')" 1
writes() {
	w=0
	for id in 1 2 3; do
		w=$((w + $(metric $id raftd_requests_total \
		    'kind="write",outcome="OK"')))
	done
	echo $w
}
is "each write is counted once in the cluster" "$(writes)" 11
ok "the metrics count at least 10 syncs" [ \
    "$(told "$l" raftd_fsync_duration_seconds_count)" -ge 10 ]
space() {
	[ "$(metric "$l" raftd_log_bytes)" != none ] &&
	    [ "$(told "$l" raftd_disk_free_bytes)" != 0 ]
}
ok "the metrics show the log size and the free disk space" wait_for 20 space

# ---- the status page -------------------------------------------------------

is "/ returns an HTML page" "$(page "$l" /)" "200 text/html; charset=utf-8"
# If the last sync was slow, the page reports a slow disk until the next write.
# Accept that report if it is the only problem.
all_healthy() {
	page "$l" / >/dev/null && grep -qE \
	    'All servers are healthy|"state warn"><li>slow disk[^<]*</ul>' \
	    "$T/body"
}
wait_for 20 is_calm
ok "the status page of a healthy cluster says that it is healthy" \
    all_healthy || show "$T/body"
ok "the status page escapes the name of a server" \
    grep -q 'say &#34;hi&#34;' "$T/body"
is "the status page loads no external resources" \
    "$(grep -cE '<script|<link|src=|@import|url\(' "$T/body")" 0
raftlab kill "$f"
behind() {
	page "$l" / && grep -q \
	    "this server cannot connect to server $f: .*refused" "$T/body"
}
wait_for 20 members_show "any(.id == $f and (.in_sync | not) and
    (.link_error // \"\" | test(\"refused\")))"
ok "the status page shows an unreachable server and the cause" behind ||
    note "$(sed 's/.*<body>//; s/<[^>]*>/ /g' "$T/body")"
raftlab start "$f"
rm -f "$T/http.$f"
ok "the cluster becomes healthy after the server's restart" \
    raftctl -t 20s wait healthy

# ---- health ----------------------------------------------------------------

is "/health returns 200 on a healthy server" \
    "$(page "$f" /health)" "200 application/json"
is "/health returns a JSON object without problems" \
    "$(jq -c '[.ok, .ready, .problems]' "$T/body")" '[true,true,[]]'
is "/readyz returns 200 on a healthy server" \
    "$(page "$f" /readyz)" "200 application/json"
is "/livez returns 200 on a healthy server" \
    "$(page "$f" /livez)" "200 text/plain"
is "an unknown path returns 404" "$(page "$f" /etc/passwd)" "404 text/plain"
# Kill the leader last, so that no election can succeed.
others="$(raftlab ps -j | jq -r "select(.id != $f and .id != $l).id") $l"
addr=$(http_of "$f")
# shellcheck disable=SC2086 # split into two ids
raftlab kill $others
alone() { # PATH
	"$python" "$http" get "$addr" "$1" >"$T/page"
	grep -q '^503' "$T/page"
}
has_no_leader() {
	raftctl -s "$(client_of "$f")" status -j | jq_true '.leader == null'
}
wait_for 20 has_no_leader
ok "/readyz returns 503 without a majority" alone /readyz
ok "/health returns 503 without a majority" alone /health
is "/health names the missing leader as the problem" \
    "$(sed 1d "$T/page" | jq -c '[.leader, .problems]')" \
    '[null,["no leader is known"]]'
is "/livez returns 200 without a majority" \
    "$("$python" "$http" get "$addr" /livez | head -n 1)" \
    "200 text/plain"
# shellcheck disable=SC2086
raftlab start $others
ok "the cluster becomes healthy after two restarts" raftctl -t 20s wait healthy

# ---- connection limits -----------------------------------------------------

"$python" "$http" hold "$addr" 200 >"$T/held" &
holder=$!
child $holder
ok "a client opens 200 idle connections" wait_for 20 grep -q held "$T/held"
is "the server answers despite 200 idle connections" \
    "$(page "$f" /livez)" "200 text/plain"
ok "the server closes at least 180 idle connections for new ones" \
    [ "$(metric "$f" raftd_http_crowded_total)" -ge 180 ]
ok "the server closes the remaining idle connections" wait_for 30 gone $holder

# ---- addresses -------------------------------------------------------------

must_fail "raftd refuses --http on all addresses of the host" 78 \
    raftd -n 1 -d "$T/d" \
    -p "unix:$T/p" --http 0.0.0.0:0 --check-config
raftd -n 1 -d "$T/d" -p "unix:$T/p" --http "$T/http" \
    --bootstrap "1=unix:$T/p" 2>"$T/log" &
child $!
is "--http accepts a Unix socket" "$(wait_for 20 "$python" "$http" get \
    "$T/http" /livez; "$python" "$http" get "$T/http" /livez | head -n 1)" \
    "200 text/plain"
kill -s TERM $!
ok "the server stops on SIGTERM" wait_for 20 gone $!
ok "the stopped server removes its Unix socket" [ ! -e "$T/http" ]

end
