#!/bin/sh
# test_value_max.sh: a server that was down gets values longer than --value-max,
# if the limit was lowered after they were written.
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"

start() { # ID VALUE_MAX
	raftd -n "$1" -d "$T/$1" -p "unix:$T/$1.p" -c "unix:$T/$1.s" \
	    --value-max "$2" --cache 64K --bootstrap \
	    "1=unix:$T/1.p,2=unix:$T/2.p,3=unix:$T/3.p" 2>>"$T/$1.log" &
	eval "pid_$1=$!"
	child $!
}
stop() { # ID
	eval "kill \$pid_$1 && wait_for 30 gone \$pid_$1"
}
RAFT_ENDPOINTS=unix:$T/1.s,unix:$T/2.s,unix:$T/3.s
export RAFT_ENDPOINTS

for id in 1 2 3; do
	start $id 4M
done
ok "three servers with a limit of 4 MiB become healthy" \
    wait_for 60 raftctl -t 1s wait healthy
stop 3
head -c 3000000 /dev/zero | tr '\0' x >"$T/long"
for i in 1 2 3 4; do
	raftctl -t 30s put "long/$i" @"$T/long" || tap 1 "put long/$i succeeds"
done
stop 1
stop 2
for id in 1 2; do
	start $id 64K
done
ok "two servers restart with a limit of 64 KiB" \
    wait_for 60 raftctl -t 1s put short v
must_fail "put of a value above the new limit exits with 64" 64 \
    raftctl put new @"$T/long"
in_sync() {
	raftctl -t 5s members -j | jq -se ".[] | select(.id == 3).in_sync"
}
must_fail "the stopped server is not in sync" 1 in_sync
start 3 64K
ok "the stopped server becomes in sync after its restart" wait_for 60 in_sync
# Poll for the value: a server that briefly lags by a few entries still counts
# as in sync.
has_long() {
	raftctl -s "unix:$T/3.s" -t 5s get --read stale long/4 | cmp -s "$T/long"
}
ok "the restarted server gets the long values" wait_for 60 has_long

# ---- appends ----------------------------------------------------------------

# lone OPTIONS: start server 4 alone, and wait until it is ready.
lone() {
	raftd -n 4 -d "$T/4" -p "unix:$T/4.p" --bootstrap "4=unix:$T/4.p" \
	    "$@" 2>>"$T/4.log" &
	eval "pid_4=$!"
	child $!
	raftctl -t 30s wait ready >/dev/null
}
RAFT_ENDPOINTS=unix:$T/4/raftd.sock
head -c 900000 /dev/zero | tr '\0' x >"$T/part"
append() { raftctl -t 20s put --append log @"$T/part"; }
ok "a server starts with the default --value-max" lone
three_appends() { append && append && append; }
ok "appends can exceed the default limit, as in the first release" three_appends
stop 4
ok "the server restarts with a --value-max of 1 MiB" lone --value-max 1M
refused() { ! append 2>"$T/err"; }
ok "a configured --value-max applies to appends" wait_for 20 refused
like "the error message says that the value is too long" \
    "$(cat "$T/err")" "*value too long*"

# The limit takes effect with an entry that the leader writes after its start.
# An empty append fails from then on, because the value is too long already.
stop 4
ok "the server restarts with a --client-output of 2 MiB" lone --client-output 2M
has_limit() {
	raftctl -t 20s put --append log '' 2>&1 | grep -q 'limit is 2031616'
}
ok "--client-output limits appends" wait_for 20 has_limit
stop 4

ok "the server restarts with the default limits" lone
head -c 1048576 /dev/zero | tr '\0' x >"$T/part"
raftctl -t 20s del log
wait_for 20 append
wait_for 20 append
wait_for 20 append
i=3
while [ $i -lt 65 ] && append 2>"$T/err"; do
	i=$((i + 1))
done
is "appends can grow a value to 64 MiB" $i 64
is "get reads the longest value" \
    "$(raftctl -t 60s get log | tr -d '\n' | wc -c)" 67108864
end
