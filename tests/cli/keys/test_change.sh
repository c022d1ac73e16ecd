#!/bin/sh
# test_change.sh: raftctl incr, txn, edit, del with a condition, and writes with
# an idempotency key.
. "$(dirname "$0")/../../common/lib.sh"

# Keep the leader stable: a write that is retried reports a duplicate.
lab -n 3 -- --election 3s

# ---- incr -------------------------------------------------------------------

is "incr of a missing key counts from 0" "$(raftctl incr n)" 1
is "incr adds a number" "$(raftctl incr n 41)" 42
is "incr takes a negative number" "$(raftctl incr n -50)" -8
is "incr stores a decimal number" "$(raftctl get n)" -8
is "incr -j prints the new value" \
    "$(raftctl incr -j n 3 | jq -c '[.value,.succeeded,.duplicate,.prev]')" \
    '[-5,true,false,null]'
echo 6 | raftctl put n -
is "incr accepts a value with a trailing newline" "$(raftctl incr n)" 7
raftctl put word x
must_fail "incr of a non-numeric value exits with 65" 65 raftctl incr word
must_fail "incr by a word exits with 64" 64 raftctl incr n x
must_fail "incr without a key exits with 64" 64 raftctl incr
raftctl put n 9223372036854775807
must_fail "incr beyond 64 bits exits with 65" 65 raftctl incr n

# ---- txn --------------------------------------------------------------------

raftctl put a 1
cat >"$T/txn" <<'END'
{"if": [{"key": "a", "value": "1"}, {"key": "b", "exists": false}],
 "then": [{"put": {"key": "b", "value": "2"}}, {"del": {"key": "a"}},
	  {"range": {"prefix": ""}}],
 "else": [{"get": {"key": "b"}}]}
END
ok "txn with true conditions succeeds" \
    sh -c 'raftctl txn -j "$1" >"$2"' _ "$T/txn" "$T/got"
is "txn -j reports success and all results" \
    "$(jq -c '[.succeeded,.duplicate,(.results|length)]' "$T/got")" \
    '[true,false,3]'
is "a range in a txn shows the earlier changes of the txn" \
    "$(jq -c '[.results[2].records[].key]' "$T/got")" '["b","n","word"]'
is "txn -j prints records with the same keys as get -j" \
    "$(jq -c '.results[0] | keys' "$T/got")" \
    '["create_rev","group","key","lease","mod_rev","value","version"]'
is "txn applies both its put and its del" "$(raftctl get b)$(raftctl ls a)" 2
must_fail "txn with false conditions exits with 1" 1 raftctl txn -j "$T/txn"
is "txn with false conditions runs the else branch" \
    "$(jq -r '.results[0].value' "$T/out")" 2
is "txn reads a transaction from standard input" \
    "$(echo '{"then":[{"put":{"key":"b","value_b64":"/w=="}}]}' |
	raftctl txn - >/dev/null; raftctl get b | xxd -p)" ff
echo '{"if":' >"$T/bad"
must_fail "txn with truncated JSON exits with 65" 65 raftctl txn "$T/bad"
echo '[]' >"$T/bad"
must_fail "txn with a JSON array exits with 65" 65 raftctl txn "$T/bad"
echo '{"then":[{"jump":{}}]}' >"$T/bad"
must_fail "txn with an unknown operation exits with 64" 64 raftctl txn "$T/bad"
must_fail "txn with a missing file exits with 66" 66 raftctl txn "$T/none"
head -c 1048576 /dev/zero | tr '\0' x >"$T/big"
raftctl put big "@$T/big"
head -c 1048000 "$T/big" >"$T/less"
for i in 1 2 3 4 5; do raftctl put "big/$i" "@$T/less"; done
jq -nc '{then: ([range(64) | {get: {key: "big"}}] +
    [{range: {prefix: "big/"}}])}' >"$T/txn"
# On a machine with slow memory, the leader may lose its leadership during the
# first large read.
read_all() { # SERVER
	raftctl -t 20s -s "$RAFT_LAB/$1.sock" txn -j "$T/txn" |
	    jq_true '.duplicate == false and (.results | length) == 65'
}
for i in 1 2 3; do
	ok "server $i returns the largest possible txn result" \
	    wait_for 30 read_all $i
done
must_fail "no server logs a large txn result as malformed" 1 \
    grep -q 'malformed message' "$RAFT_LAB/1.log" "$RAFT_LAB/2.log" \
    "$RAFT_LAB/3.log"
raftctl del --prefix big

# ---- edit -------------------------------------------------------------------

export EDITOR='sed -i s/1/one/'
unset VISUAL
raftctl put e 'is 1'
ok "edit succeeds" raftctl edit e
is "edit stores the text from the editor" "$(raftctl get e)" 'is one'
rev=$(raftctl get -j e | jq .mod_rev)
ok "edit without a change succeeds" raftctl edit e
is "edit without a change creates no revision" \
    "$(raftctl get -j e | jq .mod_rev)" "$rev"
cat >"$T/editor" <<'END'
#!/bin/sh
raftctl put e theirs && echo mine >"$1"
END
chmod +x "$T/editor"
must_fail "edit of a key that changed meanwhile exits with 1" 1 \
    env EDITOR="$T/editor" raftctl edit e
is "edit does not overwrite the other change" "$(raftctl get e)" theirs
kept=$(sed -n "s/.*your text was saved in '\(.*\)'/\1/p" "$T/err")
is "edit keeps the rejected text in a file" "$(cat "$kept")" mine
rm -f "$kept"
cat >"$T/editor" <<'END'
#!/bin/sh
trap 'echo interrupted >"$1"; exit 0' INT
echo editing
while :; do sleep 0.05; done
END
python=$(find_python pty)
if [ -n "$python" ]; then
	ok "^C during edit goes to the editor" \
	    env EDITOR="$T/editor" "$python" \
	    "$top/tests/common/terminal.py" 'editing' '\x03' '' -- raftctl edit ed
	is "edit stores the text of the interrupted editor" \
	    "$(raftctl get ed)" interrupted
else
	skip "^C during edit goes to the editor" "python3 is missing"
fi
head -c 300000 /dev/zero | tr '\0' a | raftctl put large -
must_fail "edit without disk space for its file exits with 74" 74 \
    sh -c 'ulimit -f 100; trap "" XFSZ; EDITOR="echo x >" raftctl edit large'
is "edit without disk space keeps the whole value" \
    "$(raftctl get large | wc -c | tr -d ' ')" 300000
mkdir "$T/tmp"
must_fail "edit with a failing editor exits with 1" 1 \
    env TMPDIR="$T/tmp" EDITOR=false raftctl edit e
is "edit deletes an unchanged temporary file" "$(ls "$T/tmp")" ''
must_fail "edit with an editor that is killed after saving exits with 1" 1 \
    env TMPDIR="$T/tmp" \
    EDITOR='sh -c "echo draft >\"\$0\"; kill -s KILL \$\$"' raftctl edit e
kept=$(sed -n "s/.*your text was saved in '\(.*\)'/\1/p" "$T/err")
is "edit keeps the saved text of a killed editor" "$(cat "$kept")" draft
is "edit leaves the key unchanged if the editor fails" "$(raftctl get e)" theirs
must_fail "edit without an editor exits with 64" 64 env -u EDITOR raftctl edit e

# ---- del --------------------------------------------------------------------

must_fail "del --if-rev with an older revision exits with 1" 1 \
    raftctl del --if-rev 1 e
is "del --if-rev with an older revision keeps the key" "$(raftctl get e)" theirs
ok "del --if-rev with the current revision succeeds" \
    raftctl del --if-rev "$(raftctl get -j e | jq .mod_rev)" e
must_fail "del --if-rev with the current revision deletes the key" 1 \
    raftctl get e
must_fail "del --if-rev with a prefix exits with 64" 64 \
    raftctl del --if-rev 1 --prefix x
like "del --if-rev with --dry-run names both options" \
    "$(raftctl del -n --if-rev 1 x 2>&1)" '*--if-rev cannot be*--dry-run*'

# ---- idempotency keys -------------------------------------------------------

ok "put --request-id succeeds" raftctl put --append --request-id r1 log x
is "put with a repeated request id reports a duplicate" \
    "$(raftctl put -j --append --request-id r1 log x | jq .duplicate)" true
is "put with a repeated request id changes nothing" "$(raftctl get log)" x
for id in 1 2 3; do
	is "server $id knows the request id" \
	    "$(raftctl -s "$(client_of $id)" put -j \
	    --append --request-id r1 log x | jq .duplicate)" true
done
is "repeated puts append the value once" "$(raftctl get log)" x
must_fail "put of another value with a used request id exits with 64" 64 \
    raftctl put --append --request-id r1 log y
must_fail "put with an empty request id exits with 64" 64 \
    raftctl put --request-id "" log y
is "incr --request-id increments a key" "$(raftctl incr --request-id r2 c)" 1
is "incr with a repeated request id prints the first result" \
    "$(raftctl incr --request-id r2 c)" 1
is "del --request-id returns the number of deleted keys" \
    "$(raftctl del -j --request-id r3 c log |
    jq -c '[.deleted,.duplicate]')" '[2,false]'
is "del with a repeated request id reports a duplicate" \
    "$(raftctl del -j --request-id r3 c log |
    jq -c '[.deleted,.duplicate]')" '[2,true]'
long=$(head -c 4000 /dev/zero | tr '\0' l)
seq -f "$long/%g" 200 >"$T/keys"
jq -Rc '{key: ., value: ""}' "$T/keys" | raftctl import
is "del --request-id sends keys of 800 KB in one request" \
    "$(xargs -x -n 200 -s 1000000 raftctl del -j --request-id long <"$T/keys" |
	jq -c '[.deleted,.duplicate]')" '[200,false]'
raftctl txn --request-id r4 "$T/bad" >/dev/null 2>&1
echo '{"then":[{"put":{"key":"t","value":"1"}}]}' >"$T/txn"
raftctl txn --request-id r5 "$T/txn" >/dev/null
is "txn with a repeated request id reports a duplicate" \
    "$(raftctl txn -j --request-id r5 "$T/txn" | jq .duplicate)" true

# Request ids survive the death of a leader and a restart of all servers.
ok "put --request-id succeeds before the leader dies" \
    raftctl put --append --request-id r6 once x
raftlab kill "$(leader)"
wait_for 20 raftctl -t 1s put probe 1
is "the next leader knows the request id" "$(raftctl -t 20s put -j --append \
    --request-id r6 once x | jq .duplicate)" true
for id in 1 2 3; do
	raftlab kill $id >/dev/null 2>&1
done
for id in 1 2 3; do
	raftlab start $id
done
is "the restarted cluster knows the request id" \
    "$(raftctl -t 20s put -j --append \
    --request-id r6 once x | jq .duplicate)" true
is "the value was appended once despite all failures" \
    "$(raftctl -t 20s get once)" x
ok "all servers have the same digest" wait_for 20 same_digest

end
