#!/bin/sh
# test_large_deletion.sh: an etcd client deletes a million keys in one revision.
# The leader and a lock stay, and no turn of a server takes long.
# check-all: stores two million keys on three servers
# alone: like etcd, the gateway gives up on a deletion after seven seconds
# seconds: 600 on a busy machine, storing the keys takes minutes
. "$(dirname "$0")/../lib.sh"

helper() {
	"$python" "$top/tests/cluster/keys/large_deletion.py" "$@"
}
etcd() { # PATH REQUEST FILTER
	curl_gateway 1 "/v3/kv/$1" -s -m 120 -d "$2" | jq -rc "$3"
}
range() { # FIRST END
	printf '"key": "%s", "range_end": "%s"' \
	    "$(printf %s "$1" | base64)" "$(printf %s "$2" | base64)"
}
count() {
	etcd range "{$(range a/ c), \"count_only\": true}" '.count // 0'
}

# A stall of the machine must not cause an election.  The processor time shows
# whether the default timeout of 0.5 s would have been enough.  The history is
# too small for the deletions, so the servers also discard them.  Three servers
# share two processors, so a leader can really be the slowest, and hand over.
lab -n 3 -- --election 5s --gateway 127.0.0.1:0 --history-size 16M \
    --keep-slow-leader
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
address=$(client_of "$(leader)")
ok "a million keys are stored" helper fill "$address" a/ 1000
ok "1,100,000 other keys are stored" helper fill "$address" b/ 1100

raftctl -t 60s lock held --ttl 30s -- sh -c ': >"$1/locked"
    for _ in $(seq 3000); do [ -e "$1/done" ] && exit; sleep 0.2; done; exit 1' \
    - "$T" 2>"$T/lock.err" &
holder=$!
child $holder
ok "a client holds a lock" wait_for 60 test -e "$T/locked"
set --
for id in 1 2 3; do
	set -- "$@" "$(pid_of $id)" "$(client_of $id)"
done
"$python" "$top/tests/cluster/keys/large_deletion.py" turns "$T/done" "$@" \
    >"$T/longest" 2>"$T/turns.err" &
measuring=$!
child $measuring
ok "the measurement begins" wait_for 60 grep -q ready "$T/turns.err"
before=$(term)

is "above the limit, the error names it" \
    "$(etcd deleterange "{$(range a/ c)}" '[.code, .message]')" \
    '[3,"too many keys to delete at once: 2100000, the limit is 2097152"]'
is "the refused request deletes nothing" "$(count)" 2100000

rev=$(etcd put '{"key": "eA=="}' .header.revision)
is "DeleteRange deletes a million keys in one revision" \
    "$(etcd deleterange "{$(range a/ a0)}" '"\(.deleted) \(.header.revision)"')" \
    "1000000 $((rev + 1))"
is "a Txn deletes the other keys in one revision, and sees the result" \
    "$(etcd txn "{\"success\": [{\"request_delete_range\": {$(range b/ b0)}},
	{\"request_range\": {$(range a/ c), \"count_only\": true}}]}" \
	'[.header.revision, .responses[0].response_delete_range.deleted,
	.responses[1].response_range.count // 0] | join(" ")')" \
    "$((rev + 2)) 1100000 0"
ok "later writes discard the deletions from the history" \
    helper fill "$address" x/ 150
is "no key is left" "$(count)" 0
ok "all servers have the same state" wait_for 120 same_digest

: >"$T/done"
ok "the lock was held all the time" wait $holder || show "$T/lock.err"
ok "the term has not changed" kept_leader "$before"
ok "all servers have responded" wait $measuring || show "$T/turns.err"
note "longest wait: $(cat "$T/longest") ms of processor time"
ok "no turn comes near the default election timeout" \
    [ "$(cat "$T/longest")" -lt 200 ]

raftlab kill 1
raftlab start 1
ok "a restarted server has the same state" wait_for 120 same_digest
end
