#!/bin/sh
# test_ranges.sh: sorted lists, ranges in transactions, leases with chosen ids,
# and compacted revisions, also after a restart.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1

txn() { # JSON
	printf '%s' "$1" | raftctl txn -j
}

raftctl put quiet v
for k in a b c d; do
	raftctl put "r/$k" "$k"
done
raftctl put r/b x
rev=$(raftctl get -j r/b | jq .mod_rev)

# ---- lists ------------------------------------------------------------------

is "ls --sort mod_rev -r prints the latest changes first" \
    "$(raftctl ls --sort mod_rev -r --limit 2 r/ | tr '\n' ' ')" 'r/b r/d '
is "ls --since prints the keys changed after a revision" \
    "$(raftctl ls --since $((rev - 2)) r/ | tr '\n' ' ')" 'r/b r/d '
is "ls --rev prints an old value" \
    "$(raftctl ls -j --rev $((rev - 1)) r/b | jq -r .value)" b
must_fail "ls --sort rejects an unknown order" 64 raftctl ls --sort age r/
must_fail "ls --rev rejects a future revision" 64 raftctl ls --rev 999999 r/
must_fail "ls --rev rejects a value that is not a number" 64 \
    raftctl ls --rev x r/
must_fail "ls --since rejects a value that is not a number" 64 \
    raftctl ls --since x r/

# ---- transactions -----------------------------------------------------------

txn '{"if": [{"prefix": "r/", "op": ">", "version": 0}],
    "then": [{"del": {"from": "r/c", "to": "r/d", "prev": true}},
	{"put": {"key": "r/a", "value": "1", "prev": true}},
	{"txn": {"if": [{"key": "r/c", "exists": true}],
	    "then": [{"range": {"prefix": "r/", "keys_only": true}}]}}]}' \
    >"$T/txn"
is "a transaction deletes a range and returns the old values" \
    "$(jq -c '.results[0] | [.deleted, .prev[0].value, .prev[0].lease]' \
	"$T/txn")" '[1,"c",null]'
is "a put in a transaction returns the previous value" \
    "$(jq -r '.results[1].prev.value' "$T/txn")" a
is "a nested condition sees the state before the transaction" \
    "$(jq -c '.results[2] | [.succeeded, .results[0].total,
	.results[0].records[0].lease]' "$T/txn")" '[true,3,null]'
must_fail "a transaction cannot put and delete the same key" 64 \
    sh -c 'echo "{\"then\": [
    {\"del\": {\"prefix\": \"r/\"}},
    {\"put\": {\"key\": \"r/a\", \"value\": \"\"}}]}" | raftctl txn'

# ---- leases -----------------------------------------------------------------

is "lease grant --id uses the given id" \
    "$(raftctl lease grant --id 7587869 60s)" 7587869
must_fail "lease grant --id of an existing lease exits with 1" 1 \
    raftctl lease grant --id 7587869 60s
must_fail "lease grant rejects the id 0" 64 raftctl lease grant --id 0 60s
must_fail "lease renew rejects the option --id" 64 \
    raftctl lease renew --id 1 7587869
raftctl put --lease 7587869 r/l v

# ---- compaction -------------------------------------------------------------

now=$(raftctl get -j r/l | jq .mod_rev)
is "compact REV prints the compacted revision" \
    "$(raftctl compact -j "$rev" | jq .compacted)" "$rev"
must_fail "compact to the same revision again exits with 75" 75 \
    raftctl compact "$rev"
must_fail "compact rejects a future revision" 64 raftctl compact 999999
must_fail "compact rejects a value that is not a number" 64 raftctl compact x
is "get --rev reads the oldest kept revision" \
    "$(raftctl get --rev="$rev" -j r/b | jq -r .value)" x
must_fail "get --rev of a compacted revision exits with 75" 75 \
    raftctl get --rev=$((rev - 1)) r/b
is "watch --since prints the oldest kept change" \
    "$(raftctl watch -j --prefix --since \
    $((rev - 1)) --once r/ | jq -c '[.key, .rev, .version]')" "[\"r/b\",$rev,2]"
must_fail "watch --since a compacted revision exits with 75" 75 \
    raftctl watch --prefix --since $((rev - 2)) --once r/
is "watch of an unchanged key accepts a compacted revision" \
    "$(raftctl watch -j --since \
    $((rev - 2)) --progress 50ms quiet 2>/dev/null | head -n 1 | jq -r .type)" sync

raftctl snapshot >/dev/null
raftlab stop 1
raftlab start 1
ok "the server is ready after a restart" wait_for 20 raftctl -t 2s wait ready
must_fail "the compacted revision survives a restart" 75 raftctl compact "$rev"
is "a lease and its key survive a restart" \
    "$(raftctl lease show -j 7587869 | jq -c .keys)" '["r/l"]'
is "lease revoke deletes the keys in one revision" \
    "$(raftctl lease revoke -j 7587869 | jq -c '[.deleted, .rev]')" \
    "[1,$((now + 1))]"

end
