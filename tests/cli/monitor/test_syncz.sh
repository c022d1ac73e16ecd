#!/bin/sh
# test_syncz.sh: /groups/syncz fails while any replica on a server is out of
# sync, and group ls shows which members are in sync.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

page_is() { # SERVER PATH TEXT
	http=$(raftctl -s "$(client_of "$1")" status -j | jq -r .http)
	[ "$(curl -s -m 10 -w '%{http_code}' "http://$http$2" | tr '\n' ' ')" = "$3" ]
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
ok "a server without a replica of that group is in sync" \
    page_is 3 /groups/syncz "$in_sync"
ok "group ls shows the member that is not in sync" \
    wait_for 30 members_are '[true, false, true]'
raftlab start 2
settle 1 1 pair all
ok "the page succeeds when the majority is back" \
    page_is 1 /groups/syncz "$in_sync"
end
