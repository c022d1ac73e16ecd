#!/bin/sh
# test_store_reload.sh: a reload changes store-max in all groups.  The error,
# the log, status and doctor report a full store and what fills it.
. "$(dirname "$0")/../lib.sh"
small_segments

export RAFT_TIMEOUT=20s
echo "store-max = 8M" >"$T/conf"
lab -n 3 -- --election 2s --config "$T/conf"
raftctl group add other >/dev/null
raftctl -t 60s wait healthy >/dev/null
pids() { for id in 1 2 3; do pid_of $id; done; }
before=$(pids)
reloaded=$(follower)

has_limit() { # CONDITION
	statuses_show "all(.store_max $1)" &&
	    statuses_show "all(.store_max $1)" -g other
}
reload() { # LINE ID...
	echo "$1" >"$T/conf"
	shift
	for id; do kill -HUP "$(pid_of "$id")"; done
}
causes() {
	raftctl doctor -j |
	    jq -r 'select(.what | startswith("store")) | "\(.what): \(.detail)"'
}
logged() { # EVENT
	grep -c "event=$1 group=1 " "$RAFT_LAB/$reloaded.log"
}

head -c 300000 /dev/zero >"$T/value"
for key in app/small app/blobs/1 app/blobs/2 app/blobs/3; do
	raftctl put $key "@$T/value"
done
for key in "it's/1" "it's/2" z; do
	raftctl -g other put "$key" "@$T/value"
done
is "doctor names no prefix while there is room" "$(causes)" ""
is "status names no problem" "$(raftctl -o text status -a 2>&1 >/dev/null)" ""

# ---- a lower limit on one follower ------------------------------------------

reload "store-max = 1M" "$reloaded"
ok "all replicas of all groups learn the lower limit" \
    wait_for 30 has_limit "== 1048576"
must_fail "the leader refuses a put" 75 raftctl put more 1
like "the error names du" "$(cat "$T/err")" "*store is full*'raftctl du'*"
is "doctor names the largest prefix of a full and of a nearly full store" \
    "$(causes)" "store: the largest prefix, 'app/blobs/', has 879K of 1.1M; \
see 'raftctl du app/blobs/'
store of group 2: the largest prefix, 'it's/', has 586K of 879K; \
see 'raftctl -g 2 du -d 1'"
is "status names the problem of each server" \
    "$(raftctl -o text status -a 2>&1 | grep -c 'server .: .*store is full')" 3

# ---- a higher limit ---------------------------------------------------------

reload "store-max = 16M" "$reloaded"
ok "the limit of the other servers applies again" \
    wait_for 30 has_limit "== 8388608"
ok "a put succeeds" raftctl put more 1
reload "" 1 2 3
ok "without the setting, the default applies" \
    wait_for 30 has_limit "> 16777216"
ok "the log reports room" wait_for 30 logged store_ok
is "the log reports each change once" \
    "$(logged store_full) $(logged store_ok)" "1 1"
ok "no server needs a restart" statuses_show 'all(.restart_for == [])'
is "no server has restarted" "$(pids)" "$before"
ok "the replicas are identical" wait_for 30 same_digest

end
