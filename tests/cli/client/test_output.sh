#!/bin/sh
# test_output.sh: the fields and formats of raftctl's output.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
raftctl put a 1
raftctl put a 2
raftctl put b "$(printf 'x"\\\ny')"
printf '\200\0' | raftctl put bin -

# keys COMMAND...: print the sorted keys of each object on one line.
keys() {
	"$@" | jq -c 'keys_unsorted | sort' | sort -u
}

# ---- records ----------------------------------------------------------------

is "get -j has all keys of a record" "$(keys raftctl get -j a)" \
    '["create_rev","group","key","lease","mod_rev","value","version"]'
is "get -j prints a binary value as value_b64" \
    "$(raftctl get -j bin | jq -r .value_b64)" \
    "$(printf '\200\0' | base64)"
is "get -j prints no field 'value' for a binary value" \
    "$(raftctl get -j bin | jq 'has("value")')" false
is "get -j escapes quotes, backslashes and newlines" \
    "$(raftctl get -j b | jq -r .value)" \
    "$(printf 'x"\\\ny')"
is "the field version counts the puts of a key" \
    "$(raftctl get -j a | jq .version)" 2
is "mod_rev is larger than create_rev after a second put" \
    "$(raftctl get -j a | jq '.mod_rev > .create_rev')" true
is "get -j prints revisions as numbers" \
    "$(raftctl get -j a | jq -c '[.mod_rev,.create_rev,.version] |
    map(type) | unique')" '["number"]'
is "get -j prints null for a key without a lease" \
    "$(raftctl get -j a | jq -r '.lease | type')" null
raftctl put --ttl 1h leased 1
is "get -j prints a lease as a string" \
    "$(raftctl get -j leased | jq -r '.lease | type')" string
raftctl del leased >/dev/null
is "get -j prints one line" "$(raftctl get -j b | wc -l)" 1
is "ls -j prints the same fields as get -j" "$(keys raftctl ls -j a)" \
    '["create_rev","group","key","lease","mod_rev","value","version"]'
is "get --rev -j prints the record" \
    "$(raftctl get --rev -j a | jq -r .key)" a
is "--encoding=base64 prints all keys and values as base64" \
    "$(raftctl get -j --encoding=base64 a | jq -rc '[.key_b64,.value_b64]')" \
    '["YQ==","Mg=="]'
is "--encoding=hex prints no plain keys and values" \
    "$(raftctl get -j --encoding=hex a |
    jq -c 'has("key") or has("value")')" false
is "RAFT_OUTPUT sets the output format" \
    "$(RAFT_OUTPUT=json raftctl get a | jq -r .value)" 2
is "-o overrides RAFT_OUTPUT" "$(RAFT_OUTPUT=json raftctl -o raw get a)" 2
is "-o json works before the command" \
    "$(raftctl -o json get a | jq -r .value)" 2
must_fail "an unknown output format exits with 64" 64 raftctl -o yaml get a

# ---- results of changes -----------------------------------------------------

shape='["duplicate","group","prev","rev","succeeded"]'
is "put -j prints the expected fields for a new key" \
    "$(keys raftctl put -j c 1)" "$shape"
is "put -j prints the expected fields for an existing key" \
    "$(keys raftctl put -j c 2)" "$shape"
is "put -j prints the previous record as prev" \
    "$(raftctl put -j c 3 | jq -r .prev.value)" 2
is "put -j prints null as prev for a new key" \
    "$(raftctl put -j d 1 | jq -c .prev)" null
is "each put increases the revision" "$(
    one=$(raftctl put -j c x | jq .rev)
    two=$(raftctl put -j c x | jq .rev)
    [ "$two" -gt "$one" ] && echo yes)" yes
is "del -j also prints the field 'deleted'" "$(keys raftctl del -j c)" \
    '["deleted","duplicate","group","prev","rev","succeeded"]'

# ---- conditions -------------------------------------------------------------

ok "put --if-absent of a missing key succeeds" raftctl put --if-absent n 1
must_fail "put --if-absent of an existing key exits with 1" 1 \
    raftctl put --if-absent n 2
is "a refused put --if-absent keeps the value" "$(raftctl get n)" 1
rev=$(raftctl get -j n | jq .mod_rev)
ok "put --if-rev with the current revision succeeds" \
    raftctl put --if-rev "$rev" n 3
must_fail "put --if-rev with an old revision exits with 1" 1 \
    raftctl put --if-rev "$rev" n 4
is "a refused put -j prints the current record" \
    "$(raftctl put -j --if-rev "$rev" n 4 | jq -r \
    '[.succeeded, (.prev.value // .value)] | @csv')" 'false,"3"'
ok "put --if-value with the current value succeeds" raftctl put --if-value 3 n 5
must_fail "put --if-value with another value exits with 1" 1 \
    raftctl put --if-value 3 n 6
is "a refused put --if-value keeps the value" "$(raftctl get n)" 5
must_fail "put --if-rev with a non-number exits with 64" 64 \
    raftctl put --if-rev x n 1

# ---- errors as JSON ---------------------------------------------------------

raftctl -j -t 300ms -s "unix:$T/none" get a 2>"$T/err" >"$T/out"
is "get without a reachable server exits with 69" $? 69
is "get -j prints an error as one line on standard error" "$(wc -l <"$T/err")" 1
is "a JSON error has the expected fields" \
    "$(jq -c '.error | keys_unsorted | sort' "$T/err")" \
    '["cause","code","exit","message","reason","retry"]'
is "the cause in a JSON error contains the address" \
    "$(jq -r '.error.cause' "$T/err" |
    grep -c "$T/none")" 1
is "get -j prints no error on standard output" "$(wc -c <"$T/out")" 0

# reason COMMAND...: print the reason in the JSON error of a command.
reason() {
	raftctl -j "$@" 2>&1 >"$T/out" | jq -r .error.reason
}
raftctl put --request-id once r 1
is "a reused request id has the reason REUSED" \
    "$(reason put --request-id once r 2)" REUSED
is "demote of an unknown member has the reason NO_MEMBER" \
    "$(reason demote 99)" NO_MEMBER
is "promote of a voter has the reason VOTES" "$(reason promote 1)" VOTES
raftctl put word x
is "incr of a non-number fails with reason null" "$(reason incr word)" null

# ---- suggestions ------------------------------------------------------------

# hint COMMAND...: print the suggestion for an unknown command.
hint() {
	raftctl "$@" 2>&1 | sed -n 's/.*did you mean //p'
}
is "raftctl suggests 'del' for the unknown command 'rm'" "$(hint rm 3)" "'del'?"
is "raftctl help suggests 'del' for 'delete'" "$(hint help delete)" "'del'?"
is "raftctl suggests 'status' for 'statsu'" "$(hint statsu)" "'status'?"
is "raftctl suggests --version for 'version'" "$(hint version)" "'--version'?"
is "raftctl suggests raftsnap for 'backup'" "$(hint backup)" "'raftsnap save'?"
is "raftctl suggests 'transfer' for etcdctl's 'move-leader'" \
    "$(hint move-leader 2)" "'transfer'?"
like "snapshot save points to raftsnap" \
    "$(raftctl snapshot save file 2>&1)" "*'raftsnap save'*"
like "set KEY VALUE points to put" "$(raftctl set k v 2>&1)" "*use 'put'*"
is "raftctl suggests nothing for an unrelated word" "$(hint move 3)" ""

# Restrict the socket to its owner.  Connect as another user, because root can
# use any socket.
if [ "$(id -u)" -eq 0 ] && command -v setpriv >/dev/null; then
	chmod 755 "$T" "$RAFT_LAB"
	chmod 600 "$RAFT_LAB/1.sock"
	cp "$(command -v raftctl)" "$T/raftctl"
	must_fail "get exits with 69 at once if it may not use the socket" 69 \
	    timeout 20 setpriv --reuid 65534 --regid 65534 --clear-groups \
	    "$T/raftctl" -t 60s -s "unix:$RAFT_LAB/1.sock" get a
	like "the error for a forbidden socket says permission denied" \
	    "$(cat "$T/err")" '*ermission denied*'
else
	skip "get exits with 69 at once if it may not use the socket" \
	    "root or setpriv is missing"
fi

# ---- status and members -----------------------------------------------------

is "status -j prints all expected fields" \
    "$(raftctl status -j | jq -c '["address","applied",
    "client","cluster","commit","digest","disk","first","fsync_ms","group","id",
    "last","leader","name","ok","protocol","role","term","unsafe",
    "uptime_ms","version"] - keys')" '[]'
is "members -j prints all expected fields" \
    "$(raftctl members -j | jq -c '["address",
    "contact_ms","group","id","in_sync","lag_bytes","lag_entries","match",
    "name","priority","role","snapshot","voter","zone"] - keys')" '[]'
is "status prints JSON without a terminal" \
    "$(raftctl status | jq -r .role)" leader
is "members prints JSON without a terminal" \
    "$(raftctl members | jq -r .role)" leader
like "status -o text prints a table" \
    "$(raftctl -o text status)" '*[Rr][Oo][Ll][Ee]*'
is "status -o fields prints lines of name=value" \
    "$(raftctl -o fields status | grep -c '^role[=: ]')" 1

# ---- tables with large values -----------------------------------------------

raftctl put wide "$(printf 'é%.0s' $(seq 300))"
printf 'a\0b\tc\n' | raftctl put odd -
is "get --rev -o raw prints a long value completely" \
    "$(raftctl -o raw get --rev wide | cut -f 8 |
    tr -d '\n' | wc -m)" 300
is "get --rev -o raw prints the bytes after a NUL" \
    "$(raftctl -o raw get --rev odd | cut -f 8)" \
    'a?b?c?'
ok "get --rev -o text cuts a long value between two characters" sh -c \
    'raftctl -o text get --rev wide | iconv -f UTF-8 -t UTF-8'
is "txn -o raw prints the results as JSON" "$(echo \
    '{"then":[{"get":{"key":"wide"}},{"get":{"key":"a"}}]}' |
    raftctl -o raw txn | cut -f 3 | jq -r '.[1].value')" 2

end
