#!/bin/sh
# test_erase_now.sh: after `raftctl erase` has succeeded, no file of any replica
# and no new backup has deleted data.  It never succeeds without a replica.
# check-all: it needs zstd, and waits until a backup's snapshot may go
# no-tls: the restored servers have no certificates
. "$(dirname "$0")/../lib.sh"
. "$top/tests/common/restored.sh"
small_segments

if ! command -v zstd >/dev/null || ! find_python msgpack >/dev/null; then
	skip "raftctl erase" "zstd or python3-msgpack is missing"
	end
fi
cd "$T" || exit 71
lab -n 3 -- --election 2s
export RAFT_TIMEOUT=90s
servers="$RAFT_LAB/1 $RAFT_LAB/2 $RAFT_LAB/3"
kinds="plain json replaced read refused named trimmed topic"

holders() { # TEXT PATH...
	"$top/tests/common/find_bytes.py" "$@" || echo "the search has failed"
}
# Print the kinds of deleted data that some of these files have.
kinds_in() { # PATH...
	for kind in $kinds; do
		[ -z "$(holders "secret-$kind" "$@")" ] || echo "$kind"
	done | xargs
}
# The repetition lets a snapshot compress the value.
store() { # KEY
	raftctl put "$1" "secret-$1$(printf '%0100d' 0)"
}
write_and_delete() {
	raftctl put kept value && raftctl -g logs append web first &&
	    store plain && store json && store replaced && store read &&
	    store refused && raftctl put secret-named value &&
	    printf '%s\n' secret-trimmed second | raftctl -g logs append visits &&
	    raftctl -g logs append patients secret-topic && raftctl snapshot &&
	    raftctl del plain && raftctl -j del json &&
	    raftctl -j put --request-id once replaced new &&
	    echo '{"then": [{"get": {"key": "read"}}, {"del": {"key": "read"}}]}' |
	    raftctl txn && ! raftctl put --if-absent refused other &&
	    raftctl del refused && raftctl -g logs topic rm patients &&
	    RAFT_GROUP=logs "$top/tests/common/rpc.py" "${RAFT_ENDPOINTS%%,*}" \
	    call stream.trim '["visits", 0, 1]' && raftctl del secret-named
}
live_data() { # OPTION...
	{
		raftctl "$@" get kept && echo && raftctl "$@" get replaced && echo &&
		    raftctl "$@" -g logs tail --all web &&
		    raftctl "$@" -g logs tail --all visits
	} | xargs
}
erasure_finding() {
	patient doctor -j | jq -r 'select(.what == "erasure") | .detail'
}

raftctl group add --streams logs >/dev/null
ok "the cluster becomes healthy" raftctl wait healthy
raftctl put cursor/a 1
ok "the data is written and deleted" write_and_delete
ok "a backup is saved before the erasure" raftsnap save --streams before
# shellcheck disable=SC2086 # a list
is "the files have all of it" "$(kinds_in $servers)" "$kinds"
is "the backup has replies, a name and records" "$(kinds_in before)" \
    "json replaced read refused named trimmed topic"
like "the search sees into compressed snapshots" \
    "$(holders "secret-plain$(printf '%0100d' 0)" "$RAFT_LAB"/[123]/snap)" "*.snap"

# ---- before the erasure -----------------------------------------------------

ok "the status has the age and the cause" status_shows \
    '.erasure | .age_ms >= 0 and .waits == "period" and .due_ms > 80000000'
like "doctor names the oldest deletion" "$(erasure_finding)" \
    "data that was deleted * ago may still be in*continues in 2? hours*"
must_fail "erase takes no key" 64 raftctl erase plain
must_fail "erase needs an existing group" 64 raftctl -g nowhere erase
rev=$(raftctl -j get kept | jq .mod_rev)
like "a dry run says what is given up" "$(raftctl erase -n 2>&1)" \
    "*history of keys*rewrites*not reach backups*"
is "it keeps the history" "$(raftctl -j get --rev="$rev" kept | jq -r .value)" value

# ---- a server is down -------------------------------------------------------

raftlab stop 3
wait_for 60 status_shows '.ready and .leader != 3'
wait_for 60 status_shows '.ready and .leader != 3' -g logs
raftctl -t 5s -j -g logs erase >rows 2>notice
like "the erasure fails without a server" $? "[1-9]*"
like "a row names it, since a replica may have left it" "$(cat rows)" \
    "*cannot list the files of server 3*"
like "it names that member first" "$(cat notice)" \
    "*cannot reach member 3 of group 'logs'*not confirmed*"
is "that member is not erased" "$(jq 'select(.id == 3) | .erased' rows)" false
raftlab start 3
ok "the server returns" raftctl wait healthy

# ---- the erasure ------------------------------------------------------------

: >events
raftctl watch --initial --prefix cursor/ >events &
child $!
wait_for 60 grep -q cursor/a events
raftctl -s "${RAFT_ENDPOINTS%%,*}" -j erase >rows 2>notice
is "the erasure succeeds through one endpoint" $? 0
# shellcheck disable=SC2086 # a list
is "no file of a replica has deleted data" "$(kinds_in $servers)" ""
is "each replica has confirmed it" "$(jq .erased rows | uniq -c | xargs)" "6 true"
ok "a new backup is saved" raftsnap save --streams after
is "it has no deleted data" "$(kinds_in after)" ""
is "the live data remains" "$(live_data)" "value new first second"
must_fail "the history is gone" 75 raftctl get --rev="$rev" kept
is "a request ID still prevents a second write" \
    "$(raftctl -j put --request-id once replaced new | jq .duplicate)" true
is "doctor finds nothing to erase" "$(erasure_finding)" \
    "no replica that responds has deleted data to erase"
raftctl put cursor/b 2
ok "a running watch continues" wait_for 60 grep -q cursor/b events
ok "the replicas have the same keys" same_hash
ok "they have the same records" same_hash -g logs

# ---- deletions from before a restore ----------------------------------------

restore_cluster before restored 3 >/dev/null
start_restored restored --election 2s
ok "the restored cluster is erased" raftctl -s "$restored" erase
is "its files have no deleted data" "$(kinds_in restored)" ""
ok "it is saved" raftsnap save --streams -s "$restored" again
is "that backup has none either" "$(kinds_in again)" ""
is "it has the live data" "$(live_data -s "$restored")" "value new first second"
stop_restored
end
