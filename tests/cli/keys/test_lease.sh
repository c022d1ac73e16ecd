#!/bin/sh
# test_lease.sh: raftctl lease, and keys that expire with their lease.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3

now_ms() {
	date +%s%3N
}

# ---- commands ---------------------------------------------------------------

id=$(raftctl lease grant 60s)
like "grant prints the id of the lease" "$id" '[1-9]*'
ok "put --lease adds a key to the lease" raftctl put --lease "$id" l/a 1
ok "put --lease adds a second key to the lease" raftctl put --lease "$id" l/b 2
is "get -j prints the lease of a key" \
    "$(raftctl get -j l/a | jq -r .lease)" "$id"
is "show prints the ttl and the keys of a lease" \
    "$(raftctl lease -j show "$id" |
    jq -c '[.lease, .ttl_ms, .keys]')" '["'"$id"'",60000,["l/a","l/b"]]'
is "show accepts -j after the command" \
    "$(raftctl lease show -j "$id" | jq .ttl_ms)" 60000
other=$(raftctl lease grant -j 90s | jq -r .lease)
is "ls lists all leases with their keys" \
    "$(raftctl lease ls -j | jq -c '[.lease, .keys]' | tr '\n' ';')" \
    '["'"$id"'",["l/a","l/b"]];["'"$other"'",[]];'
is "ls -j prints the expected fields" \
    "$(raftctl lease ls -j | head -n 1 | jq -c keys)" \
    '["keys","lease","remaining_ms","ttl_ms"]'
like "ls -o text prints a table" \
    "$(raftctl lease ls -o text | head -n 1)" 'LEASE*TTL_MS*KEYS*'
is "renew restarts the full ttl" "$(raftctl lease renew -j "$id" |
    jq .remaining_ms)" 60000
ok "renew prints nothing" sh -c 'test -z "$(raftctl lease renew '"$id"')"'
is "revoke deletes the two keys of the lease" \
    "$(raftctl lease revoke -j "$id" | jq .deleted)" 2
must_fail "get of a key with a revoked lease exits with 1" 1 raftctl get l/a
must_fail "show of a revoked lease exits with 1" 1 raftctl lease show "$id"
must_fail "renew of a revoked lease exits with 1" 1 raftctl lease renew "$id"
must_fail "revoke of a revoked lease exits with 1" 1 raftctl lease revoke "$id"
must_fail "put with a revoked lease exits with 1" 1 \
    raftctl put --lease "$id" l/a 1
is "show -j of a revoked lease prints a JSON error" \
    "$(raftctl -j lease show "$id" 2>&1 |
    jq -r .error.code)" ABSENT
must_fail "lease without a command exits with 64" 64 raftctl lease
must_fail "lease with an unknown command exits with 64" 64 raftctl lease keep 1
must_fail "grant of a ttl without a unit exits with 64" 64 \
    raftctl lease grant 10
must_fail "grant of a ttl of 0s exits with 64" 64 raftctl lease grant 0s
must_fail "grant of a ttl of 400 days exits with 64" 64 raftctl lease grant 400d
must_fail "show with a non-numeric id exits with 64" 64 \
    raftctl lease show x
must_fail "ls with an argument exits with 64" 64 raftctl lease ls 1
must_fail "put with --ttl and --lease exits with 64" 64 \
    raftctl put --ttl 1s --lease 1 k v
must_fail "put with a --ttl without a unit exits with 64" 64 \
    raftctl put --ttl 5 k v
must_fail "put with an --if-lock without a token exits with 64" 64 \
    raftctl put --if-lock name k v
must_fail "grant without a server exits with 69" 69 \
    raftctl -s "unix:$T/none" -t 300ms lease grant 1s
first=$(raftctl lease grant --request-id once 60s)
is "grant with a repeated request id returns the same lease" \
    "$(raftctl lease grant --request-id once -j 60s |
    jq -c '[.lease, .duplicate]')" '["'"$first"'",true]'

# ---- expiry -----------------------------------------------------------------


before=$(now_ms)
raftctl put --ttl 400ms t 1
wait_for 20 sh -c '! raftctl get t'
after=$(now_ms)
ok "a key exists for its full ttl" test $((after - before)) -ge 400
note "400 ms took $((after - before))"
raftctl watch -j --since 0 --count 2 t >"$T/w"
is "a watch reports the expiry of a key" \
    "$(jq -r 'select(.type != "sync").type' "$T/w" |
    tr '\n' ' ')" 'put expire '
raftctl put --ttl 300ms t 2
raftctl put t 3
raftctl put --ttl 300ms u 1
wait_for 20 sh -c '! raftctl get u'
is "put without a ttl removes the key from its lease" "$(raftctl get t)" 3
raftctl put --ttl 1h n 1
is "incr keeps the lease of a key" \
    "$(raftctl incr n >"$T/o" && raftctl get -j n |
    jq '.lease != null')" true

# ---- leader changes and a full restart --------------------------------------

before=$(now_ms)
id=$(raftctl lease grant 6s)
raftctl put --lease "$id" s 1
for i in 1 2; do
	victim=$(leader)
	raftlab kill "$victim"
	raftctl -t 20s wait leader
	raftlab start "$victim"
done
for i in 1 2 3; do
	raftlab kill $i
done
for i in 1 2 3; do
	raftlab start $i
done
raftctl -t 20s wait leader
# A leader logs the time once a second.  Without a leader, leases do not age.
has_passed() {
	left=$(raftctl -t 20s lease show -j "$id" | jq .remaining_ms)
	[ "${left:-6000}" -lt 6000 ] && return
	# On a slow machine, the lease may have expired already.
	raftctl -t 20s get s
	[ $? -eq 1 ]
}
ok "a lease ages after a restart of all servers" wait_for 20 has_passed
wait_for 30 sh -c '! raftctl -t 20s get s'
after=$(now_ms)
ok "a key does not expire early after leader changes" \
    test $((after - before)) -ge 6000
note "6 s, two changes of leaders and a restart of all took" \
    "$((after - before)) ms"
ok "all servers have the same digest" wait_for 30 same_digest

end
