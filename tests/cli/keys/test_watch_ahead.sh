#!/bin/sh
# test_watch_ahead.sh: positions that are ahead of a cluster that was replaced.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/c"
ctl() { raftctl -t 30s "$@"; }
serve() { # DIRECTORY
	raftd -n 1 -d "$1" -c "unix:$T/c" --bootstrap "1=unix:$T/p" \
	    --gateway 127.0.0.1:0 2>>log &
	server=$!
	child $server
	ok "the cluster '$1' starts" ctl wait ready
}
follow() { # NAME ARGUMENT...: start raftctl, and store its pid in $NAME
	name=$1
	shift
	raftctl "$@" >"$name.out" 2>"$name.err" &
	child $!
	eval "$name=\$!"
}
has_ended() { # CHECK PID NAME
	wait_for 60 gone "$2" || kill "$2"
	wait "$2"
	like "$1" "$? $(cat "$3.err")" '75 *is ahead of*'
}
small_segments

serve old
seq 30 | sed 's|^|put site/port |' | ctl shell
ctl append log first
for _ in 1 2 3; do ctl elect boss me -- true; done
ctl watch --prefix --initial --once --cursor cursor site/ >out
ctl tail --cursor entry log >out
cp cursor old.cursor
follow failing watch --initial site/port
follow syncing watch --prefix --initial --on-compacted resync site/
follow tailing tail -f log
follow observing elect --observe boss
for name in failing syncing tailing observing; do
	ok "$name has begun" wait_for 60 test -s $name.out
done
kill $server
wait $server
serve new
ctl put site/port new

# ---- running commands

# shellcheck disable=SC2154 # follow() sets the variables
{
	has_ended "a running watch fails in a new cluster" "$failing" failing
	has_ended "a running tail -f fails" "$tailing" tailing
	has_ended "a running elect --observe fails" "$observing" observing
}
ok "a running watch resyncs" wait_for 60 grep -q '"new"' syncing.out
ctl put site/port newer
ok "the watch continues after the resync" \
    wait_for 60 grep -q '"newer"' syncing.out
is "the watch reports the break once" "$(grep -c compacted syncing.out)" 1

# ---- saved positions

must_fail "watch fails with a cursor of the old cluster" 75 \
    ctl watch --stall 20s --cursor cursor site/port
ok "the failure keeps the cursor" cmp cursor old.cursor
rev=$(ctl get -j site/port | jq .mod_rev)
is "watch --on-compacted resync reports the keys" \
    "$(ctl watch --stall 20s --on-compacted resync --cursor cursor --once \
    site/port | jq -r '.value // .type' | xargs)" "compacted newer"
is "a resync moves the cursor back" "$(cat cursor)" "$rev"
must_fail "the next revision is ahead" 75 \
    ctl watch --stall 20s --since $((rev + 1)) site/port
must_fail "the current revision is not ahead" 124 \
    ctl watch --stall 100ms --since "$rev" site/port
ctl append log second
must_fail "tail fails with a cursor of the old cluster" 75 \
    ctl tail --cursor entry log
must_fail "replicate fails with a cursor of the old cluster" 75 \
    timeout 30 raftctl replicate --cursor entry log -- cat
must_fail "elect --observe fails with a number of the old cluster" 75 \
    timeout 30 raftctl elect --observe --since 5 boss

# An import keeps the IDs of a topic growing, even without its entries.
jq -nc --arg key "log/$(cat entry)" '{$key, value: "first"}' | ctl import
ok "an imported entry makes its position valid" ctl tail --cursor entry log
ctl del "log/$(cat entry)"
ok "the position stays valid without the entry" ctl tail --cursor entry log

ctl group add -r 1 --streams logs >/dev/null
ctl -g logs append clicks one
echo 0 30 >offsets
like "tail warns of an offset that is ahead of a stream" \
    "$(ctl -g logs tail --cursor offsets clicks 2>&1)" '*30 is ahead of*one'

# ---- HTTP

has_gateway() { ctl status -j | jq_true .gateway; }
ok "the gateway starts" wait_for 60 has_gateway
kv=http://$(ctl status -j | jq -r .gateway)/v1/kv
http() { curl -s -m 30 -o body -w '%{http_code}' "$@"; }
events='Accept: text/event-stream'
is "an event stream refuses ?since of the old cluster" \
    "$(http -H "$events" "$kv/site/port?since=30")" 410
is "an event stream refuses Last-Event-ID of the old cluster" \
    "$(http -H "$events" -H 'Last-Event-ID: 30' "$kv/site/")" 410
is "an ETag of the old cluster gets the list" \
    "$(http -H 'If-None-Match: "30"' "$kv/site/") $(jq -r .value body)" \
    "200 newer"
is "a current ETag gets 304" \
    "$(http -H "If-None-Match: \"$rev\"" "$kv/site/")" 304
kill $server
wait $server

# ---- a server that only lags

lab -n 3 -- --gateway 127.0.0.1:0 --follower-reads refuse
raftlab stop 3
rev=$(ctl -j put k 1 | jq .rev)
ctl elect boss me -- true
change=$(ctl elect --observe -j boss | head -n 1 | jq .changed)
ctl elect boss me -- true
ctl put k 2
raftlab stop 1
raftlab stop 2
raftlab start 3
RAFT_ENDPOINTS=$(client_of 3)
must_fail "a lagging server does not refuse a position" 69 \
    raftctl -t 1s watch --since "$rev" k
follow lagging -t 60s elect --observe --since "$change" boss
raftlab start 1
ok "a lagging server serves elect --observe when it has caught up" \
    wait_for 60 test -s lagging.out || show lagging.err
is "a follower that refuses reads serves the watch" \
    "$(ctl watch --since "$rev" --once k 2>&1 | jq -r '.value // empty')" 2
# Server 3 lacked entries, so server 1 leads.
follow doubting watch --since 1000 k
ok "a watch warns if such a follower does not reach its position" \
    wait_for 60 grep -q 'has not reached revision 1000' doubting.err
end
