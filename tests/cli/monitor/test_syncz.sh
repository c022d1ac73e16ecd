#!/bin/sh
# test_syncz.sh: /groups/syncz, /health and the metrics cover all replicas on a
# server, and group ls shows which members are in sync.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

page() { # SERVER PATH
	http=$(raftctl -s "$(client_of "$1")" status -j | jq -r .http)
	curl -s -m 10 -w '%{http_code}' "http://$http$2"
}
page_is() { # SERVER PATH TEXT
	[ "$(page "$1" "$2" | tr '\n' ' ')" = "$3" ]
}
has_line() { # SERVER PATH PATTERN
	page "$1" "$2" | grep -q "$3"
}
in_sync='{"out_of_sync":[],"ok":true} 200'
members_are() { # JSON
	raftctl group ls -j | jq_true "select(.name == \"all\") |
	    (.members | map(.in_sync)) == $1 and .changing == false"
}
is_ready() { # SERVER GROUP true|false
	status_shows ".ready == $3 and .commit > 0 and (.quarantined | not)" \
	    -s "$(client_of "$1")" -g "$2"
}
settle() { # SERVER GROUP...
	server=$1
	shift
	for group; do
		wait_for 30 is_ready "$server" "$group" true
	done
}

lab -n 3 -- --http 127.0.0.1:0 --election 1s
raftctl wait healthy >/dev/null
raftctl group add --on 1,2 pair >/dev/null
raftctl group add all >/dev/null
settle 1 1 pair all
ok "the page succeeds if all groups are in sync" \
    page_is 1 /groups/syncz "$in_sync"
raftlab stop 2
wait_for 30 is_ready 1 pair false
settle 1 1 all
settle 3 1 all
ok "the page names a group that has lost its majority" \
    page_is 1 /groups/syncz '{"out_of_sync":["pair"],"ok":false} 503'
ok "/health names that group, too" \
    wait_for 30 has_line 1 /health "\"ok\":false.*group 'pair': "
ok "so does the status page" has_line 1 / "group .*pair"
ok "/metrics reports no health" has_line 1 /metrics '^raftd_healthy 0'
ok "group 1 stays healthy in /groups/metrics" \
    has_line 1 /groups/metrics '^raftd_healthy{group="1"} 1'
for path in /readyz /livez /groups/1/health '/health?serializable=true'; do
	ok "$path ignores that group" has_line 1 "$path" '^200$'
done
ok "a server without a replica of that group is healthy" \
    wait_for 30 has_line 3 /health '^200$'
ok "a server without a replica of that group is in sync" \
    page_is 3 /groups/syncz "$in_sync"
ok "group ls shows the member that is not in sync" \
    wait_for 30 members_are '[true, false, true]'
raftlab start 2
settle 1 1 pair all
ok "the page succeeds when the majority is back" \
    page_is 1 /groups/syncz "$in_sync"
ok "so does /health" wait_for 30 has_line 1 /health '^200$'

replica=$(sed -n 's/.*=group.start .* name=pair pid=//p' "$RAFT_LAB/1.log")
kill -s STOP "$replica"
ok "/metrics shows a replica that hangs" \
    wait_for 30 has_line 1 /metrics '^raftd_group_up{group="pair"} 0'
kill -s CONT "$replica"

# No other member can send the files again.
raftctl group add --on 3 lone >"$T/number"
raftctl -g lone put key value
raftlab stop 3
rm "$RAFT_LAB/3/groups/$(cat "$T/number")/identity"
raftlab start 3
settle 3 1 all
ok "/groups/metrics shows a replica without its identity" \
    wait_for 30 has_line 3 /groups/metrics '^raftd_group_up{group="lone"} 0'
ok "/groups/syncz names it" has_line 3 /groups/syncz '"lone"'
ok "/health names it" has_line 3 /health "group 'lone': its replica does not run"
end
