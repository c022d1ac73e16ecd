#!/bin/sh
# test_daemon.sh: three daemons of libraftkit(3) keep one leader, their keys and
# their settings through failures of servers and new certificates.
# no-tls: it creates and replaces its own certificates
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/library/common.sh"

# The thread sanitizer cannot see the atomic reference counts of OpenSSL.
printf 'called_from_lib:%s\n' libcrypto.so libssl.so >suppressions
export TSAN_OPTIONS="$TSAN_OPTIONS:suppressions=$T/suppressions"
export RAFT_TLS_AGENT=no

# A stalled machine needs more time for a call.
"$here/example" | sed 's/"500ms"/"5s"/' >example.c
ok "the daemon has at most 100 lines" [ "$(wc -l <example.c)" -le 100 ]
version=$(sed -n 's/^VERSION = //p' "$top/Makefile")
ln -s "$build/lib/libraftkit.so.$version" libraftkit.so.1
# shellcheck disable=SC2086 # words
ok "the daemon builds" "$cc" $strict $sanitize -I"$top/raftctl/lib/public" \
    -o example example.c libraftkit.so.1 -Wl,-rpath,"$T" || end
tls_lab

# Print the daemons that believe that they lead.
leading() {
	for name in $daemons; do
		[ "$(grep 'leading$' "$name.out" | tail -n 1)" != leading ] ||
		    echo "$name"
	done
}

have_setting() { # VALUE
	for name in $daemons; do
		grep -qx "conf/step=$1" "$name.out" || return
	done
}

has_one_leader() {
	chief=$(leading)
	[ -n "$chief" ] &&
	    [ "$(raftctl -j lock --list leader | jq -r .holder)" = "$chief" ]
}

are_members() {
	[ "$(raftctl -j ls members/ | jq -r '.key[8:]' | xargs)" = "$daemons" ]
}

# On a stalled machine, a lease is rightly lost, so any daemon may lead.
check_daemons() { # SITUATION
	step=$((step + 1))
	raftctl put conf/step $step
	ok "$1: all daemons get a new setting" wait_for 90 have_setting $step
	ok "$1: one daemon leads, and the lock has its address" \
	    wait_for 90 has_one_leader
	ok "$1: exactly the running daemons have a key" wait_for 90 are_members
}

# Send a signal to a daemon, and return its exit status.
end_daemon() { # NAME SIGNAL
	daemons=$(echo "$daemons" | sed "s/$1//" | xargs)
	kill -s "$2" "$(cat "$1.pid")"
	wait "$(cat "$1.pid")" 2>/dev/null
}

# All connections begin at the leader, and move to `second` after its death.
first=$(leader)
second=$((first % 3 + 1))
third=$((second % 3 + 1))
order=$(client_of "$first"),$(client_of $second),$(client_of $third)
daemons='a:80 b:80 c:80' step=0
for name in $daemons; do
	: >"$name.out"
	# The daemon must ignore this time limit, because it relies on its own.
	RAFT_ENDPOINTS=$order RAFT_TIMEOUT=1ms ./example "$name" >"$name.out" \
	    2>"$name.err" &
	child $!
	echo $! >"$name.pid"
done
RAFT_ENDPOINTS=$(client_of $third),$RAFT_ENDPOINTS
check_daemons "start"

raftlab kill "$first"
check_daemons "killed leader of the servers"
raftlab start "$first"

raftlab pause $second
check_daemons "vanished server"

# Neither side accepts the old certificates of the other any longer.
raftlab kill 1 2 3
new_certificates
raftlab start 1 2 3
check_daemons "renewed certificates"

# The time to live passes in this step, so the other leases need renewals.
end_daemon "$chief" KILL
raftctl del "members/${daemons% *}" >/dev/null
check_daemons "killed leader of the daemons, and a deleted key"

for name in $daemons; do
	is "$name has got the settings in order" \
	    "$(sed -n 's|^conf/step=||p' "$name.out" | uniq | xargs)" "1 2 3 4 5"
	end_daemon "$name" TERM
	is "$name exits after SIGTERM" $? 0
done
is "the daemons have printed only their own errors" \
    "$(grep -hv '^example: ' ./*:80.err)" ""
end
