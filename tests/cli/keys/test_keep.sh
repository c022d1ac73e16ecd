#!/bin/sh
# test_keep.sh: raftctl put KEY VALUE -- COMMAND keeps a key while the command
# runs.  Also put with a ttl and --if-changed.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
there() { # KEY VALUE
	[ "$(raftctl -t 5s get "$1" 2>/dev/null)" = "$2" ]
}
gone_key() { # KEY
	raftctl -t 5s get "$1" >/dev/null
	[ $? -eq 1 ]
}

mkfifo "$T/in"
raftctl put --ttl 3s up/web 10.0.0.1 -- sh -c 'read -r line; exit "$line"' \
    <"$T/in" 2>"$T/keep.err" &
keeper=$!
child $keeper
exec 9>"$T/in"
ok "put with a command creates the key" wait_for 20 there up/web 10.0.0.1
must_fail "put --if-absent of a kept key exits with 1" 1 \
    raftctl put --if-absent up/web 10.0.0.2 -- true
like "the error says that the key exists" \
    "$(cat "$T/err" "$T/out")" "*'up/web' already exists*"
raftctl del up/web
ok "put with a command creates a deleted key again" \
    wait_for 20 there up/web 10.0.0.1
like "put with a command reports the deletion of the key" \
    "$(cat "$T/keep.err")" "*'up/web' expired*"
echo 7 >&9
wait $keeper
is "put exits with the status of its command" $? 7
ok "put deletes the key after the command" gone_key up/web
exec 9>&-

raftctl put --ttl 2s up/web 10.0.0.1 -- sleep 600 &
keeper=$!
child $keeper
ok "put with a short ttl and a command creates the key" \
    wait_for 20 there up/web 10.0.0.1
rev=$(raftctl get -j up/web | jq .mod_rev)
beats() { [ "$(raftctl status -j | jq .applied)" -gt $((first + 4)) ]; }
first=$(raftctl status -j | jq .applied)
ok "put renews the lease of the key" wait_for 20 beats
is "a renewal of the lease does not change the key's revision" \
    "$(raftctl get -j up/web | jq .mod_rev)" "$rev"
kill -s KILL $keeper
ok "the key expires after its raftctl was killed" wait_for 20 gone_key up/web

# shellcheck disable=SC2016
raftctl put up/web 10.0.0.1 -- sh -c '>"$1"; exec sleep 600' _ "$T/runs" &
keeper=$!
child $keeper
ok "put with a long command creates the key" wait_for 20 there up/web 10.0.0.1
# Wait for the command to start.  An earlier signal would kill only raftctl.
wait_for 20 test -e "$T/runs"
kill $keeper
wait $keeper
is "SIGTERM ends put and its command with status 143" $? 143
ok "put deletes the key after SIGTERM" gone_key up/web

must_fail "put with -- and no command exits with 64" 64 raftctl put k v --
must_fail "put with --if-rev and a command exits with 64" 64 \
    raftctl put --if-rev 1 k v -- true
must_fail "put with a missing command exits with 127" 127 \
    raftctl put k v -- "$T/none"
ok "put with a missing command leaves no key" gone_key k
ok "put accepts '--' as a value after a first --" raftctl put -- k --
is "put stores the value '--'" "$(raftctl get k)" --

# ---- renewal with --if-changed ----------------------------------------------

put() { raftctl put --ttl 1h --if-changed lease/k "$1"; }
put 1
rev=$(raftctl get -j lease/k | jq -c '[.mod_rev, .lease]')
put 1
is "put --if-changed of the same value changes no revision" \
    "$(raftctl get -j lease/k | jq -c '[.mod_rev, .lease]')" "$rev"
put 2
ok "put --if-changed of another value changes the revision" \
    test "$(raftctl get -j lease/k |
    jq -c '[.mod_rev, .lease]')" != "$rev"

end
