#!/bin/sh
# test_single.sh: `raftd -d DIR` runs a single server, which can grow into a
# cluster.  It refuses to run where a member of a cluster may be meant.
# no-tls: a single server has only a Unix socket
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
small_segments

start() { # OPTION...
	: >"$T/ready"
	raftd "$@" --ready-fd 3 3>"$T/ready" >"$T/said" 2>"$T/log" &
	server=$!
	child $server
	wait_for 60 test -s "$T/ready" || { show "$T/log" && return 1; }
}
stop() {
	kill $server && wait $server
}
# Paste the output of the server into a shell, and continue with a command.
as_told() { # ARGUMENT...
	RAFT_TIMEOUT=60s sh -ec '. "$0" >/dev/null; raftctl "$@"' "$T/said" "$@"
}
files() { # DIR
	[ ! -e "$1" ] || find "$1" -printf '%p %s %T@\n' | sort
}
# Print the two statuses and the message.  Also say if a file has changed.
attempt() { # DIR [OPTION...]
	before=$(files "$1")
	raftd --check-config -d "$@" >/dev/null 2>&1
	checked=$?
	said=$(timeout 20 raftd -d "$@" 2>&1)
	echo "$checked $? $said"
	[ "$(files "$1")" = "$before" ] || echo "CHANGED"
}
refuses() { # NAME PATTERN DIR [OPTION...]
	name=$1 pattern=$2
	shift 2
	like "$name" "$(attempt "$@" | tac)" "78 78 raftd: *$pattern*"
}

# ---- one option -------------------------------------------------------------

ok "--check-config accepts only a directory" raftd -d single --check-config
ok "it creates nothing" test ! -e single
ok "a server starts with only a directory" start -d single
like "it prints the absolute path of its socket" "$(cat said)" \
    "*RAFT_ENDPOINTS=unix:$T/single/raftd.sock*"
ok "the printed commands reach it, without init" as_told put key value
is "it listens only on that socket" \
    "$(ss -Hlnp -A tcp,unix_stream | grep -c "pid=$server,")" 1
export RAFT_ENDPOINTS=unix:single/raftd.sock
ok "it serves further groups" raftctl -t 60s group add orders
ok "such a group accepts a put" raftctl -t 60s -g orders put fruit fig
wait_for 60 is_calm
is "doctor finds no problem" "$(complaints patient)" ""
is "doctor does not advise against a setting 'bootstrap'" \
    "$(patient -j doctor | jq -s 'any(.what == "bootstrap")')" false
must_fail "it adds no server" 1 raftctl -t 60s add 2=unix:"$T/peer2"
like "the refusal says what to do" "$(cat "$T/err")" '*restart it with -n*'
kill -s HUP $server
wait_for 60 grep -q 'event=reload' log
is "a reload finds no change" "$(grep -c 'event=reload\.' log)" 0
must_fail "a second server cannot use the directory" 73 \
    timeout 60 raftd -d single
cluster=$(raftctl -t 60s -j status | jq -r .cluster)
kill -s KILL $server
wait $server 2>/dev/null

mv single moved
ok "it restarts after a crash, even in a moved directory" start -d moved
is "it has kept its data" "$(as_told -g orders get fruit)" fig
is "it has kept its cluster" "$(as_told -j status | jq -r .cluster)" "$cluster"
stop
mv moved single

# ---- settings that suggest a cluster ----------------------------------------

for setting in peer=/p advertise=/p join=/p bootstrap=1=/p cluster=c \
    level-max=17 peer-tls-ca=f peer-tls-cert=f peer-tls-key=f peer-backlog=64M \
    heartbeat=50ms election=500ms priority=0 lease-drift=0 min-insync=0 \
    follower-reads=local in-sync-entries=1 in-sync-bytes=1 in-sync-time=1s \
    rebuild-after=1h inflight=8M append-entries=1 snapshot-rate=1M \
    bootstrap-managed keep-slow-leader unsafe-early-vote unsafe-no-joint; do
	key=${setting%%=*}
	value=${setting#"$key"}
	variable=RAFT_$(echo "$key" | tr a-z- A-Z_)${value:-=yes}
	refuses "--$key prevents a single server" "'$key' suggests" \
	    new "--$setting"
	like "${variable%%=*} prevents it, too" \
	    "$(export "${variable?}" && attempt new | tac)" "78 78 *'$key'*"
done
refuses "an ID prevents it" "omit the ID" new -n 1
like "RAFT_ID prevents it" "$(RAFT_ID=2 attempt new | tac)" '78 78 *-p ADDR'
refuses "such a setting also prevents a restart" "'join'" single --join /p
: >empty.conf
refuses "an empty file prevents it" "'config'" new -f empty.conf
like "RAFT_CONFIG prevents it" \
    "$(RAFT_CONFIG=empty.conf attempt new | tac)" "78 78 *'config'*"
echo "dir = $T/new" >1.conf
# shellcheck disable=SC2046 # a list of options
must_fail "the service does not start with an incomplete file" 78 \
    timeout 20 raftd $(sed -n "s,/etc/raftkit/%i,$T/1,
        s,^ExecStart=[^ ]*,,p" "$top/raftd/raftd@.service")
like "the error asks for an ID" "$(cat "$T/err")" '*set -n ID*'
ok "none of these attempts has created the directory" test ! -e new

# ---- directories of a cluster -----------------------------------------------

start -n 1 -d waiting -p "$T/p" --join "$T/p"
stop
refuses "a server that waits for init is no single server" "of a cluster" \
    waiting
start -n 1 -d member --bootstrap "1=$T/p"
stop
refuses "nor is the only member of a cluster" "server 1 of a cluster" member
refuses "nor is a further group" "of a cluster" single/groups/2
for left in LOCK wal snap groups archive quarantine old.x1y2z3 id identity; do
	mkdir "lost-$left"
	: >"lost-$left/$left"
	refuses "a directory with only '$left' is refused" "contains '$left'" \
	    "lost-$left"
done
: >member/single-server
must_fail "a member's data is refused in a single server's directory" 78 \
    timeout 60 raftd -d member
like "the error names the file" "$(cat "$T/err")" "*its file 'single-server'*"

mkdir -p volume/lost+found volume/.snapshot
must_fail "a first start fails" 73 timeout 60 raftd -d volume -c "$T/no/socket"
cp -R volume unused
ok "the next start succeeds on that volume" start -d volume
stop
ok "a member can use a directory in which no single server has run" \
    start -n 2 -d unused -p "$T/p" --join "$T/p,$T/q"
stop
refuses "that directory then belongs to the member" "server 2 of a" unused

# ---- paths ------------------------------------------------------------------

letters() { # COUNT
	printf "%0$1d" 0
}
longest=$T/$(letters $((96 - ${#T} - 1)))
ok "the longest absolute path works" start -d "$longest"
ok "a client reaches that server" as_told put key value
stop
refuses "a longer one is refused" "too long*-c ADDR*96 bytes" "${longest}0"
refuses "so is a relative one" "too long*-c ADDR" "$(letters 97)"
ok "with -c, a path can have 255 bytes" start -d "$(letters 255)" -c "$T/c"
ok "the server prints that address" as_told put key value
stop
refuses "a comma would split the address" "no comma*-c ADDR" a,b
ok "a path can have characters of the shell" start -d "it's a \$dir;*/"
ok "the printed commands quote them" as_told put key value
stop
deep=$T/$(letters 200)/$(letters 200)
for cwd in "$deep" "$T/c,d"; do
	mkdir -p "$cwd"
	cd "$cwd" || exit 71
	ok "a relative path works where the absolute one does not" start -d d
	like "the server says that its address is relative" "$(cat "$T/said")" \
	    '*from this working directory*=unix:d/raftd.sock*'
	ok "a client reaches it from there" as_told put key value
	stop
done
cd "$T" || exit 71

ok "a single server starts with two addresses" start -d two \
    -c "127.0.0.1:0,unix:$T/two.sock"
like "it prints the Unix socket" "$(cat said)" "*RAFT_ENDPOINTS=unix:$T/two.sock*"
stop

# ---- growth -----------------------------------------------------------------

refuses "its data does not enter another cluster" "to a single server" \
    single -n 1 -p "$T/p" --join "$T/p,$T/q,$T/r"
refuses "nor does it with 'bootstrap'" "to a single server" \
    single -n 1 --bootstrap "1=$T/p,2=$T/q"
refuses "it keeps its ID" "with -n 1" single -n 2 -p "$T/p"

# Run the example of the manual on a loopback address of its own.
host=127.95.$(($$ / 250 % 250)).$(($$ % 250 + 1))
sed -n '/test_single.sh runs it/,/^\.Ed/ { /^\./d; s/ &$/ 2>>log \& child $!/
    s/127\.0\.0\.1/'$host'/g; p; }' "$top/man/raftkit-setup.7" >grow
before=$children
# shellcheck disable=SC1091 # written above
. ./grow >grow.out 2>&1
is "the manual's commands make three voters" \
    "$(raftctl -t 60s -j members | jq -sc 'map(select(.voter).address)')" \
    "[\"$host:7001\",\"$host:7002\",\"$host:7003\"]" || show grow.out log
ok "the further group grows by itself" wait_for 120 \
    members_show 'map(select(.voter and .in_sync)) | length == 3' -g orders
ok "the cluster is healthy" raftctl -t 60s wait healthy
# shellcheck disable=SC2086 # a list
set -- ${children#"$before"}
server=$1
stop
RAFT_ENDPOINTS=unix:data2/raftd.sock,unix:data3/raftd.sock
is "the new servers have the data" \
    "$(raftctl -t 60s get key) $(raftctl -t 60s -g orders get fruit)" \
    "value fig"
refuses "the first server cannot become single again" "server 1 of a" single
end
