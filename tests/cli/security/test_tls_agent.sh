#!/bin/sh
# test_tls_agent.sh: a series of short commands shares a TLS agent.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
if ! python=$(find_python msgpack); then
	skip "short commands share a TLS agent" "no python3-msgpack"
	end
fi
cd "$T" || exit 71
export XDG_RUNTIME_DIR="$T/run" TMPDIR="$T/run" RAFT_TIMEOUT=30s
unset RAFT_TLS_AGENT
mkdir run
private=$T/run/raftkit-$(id -u)

RAFT_TLS_AGENT=no lab -n 1 --tls -d "$T/lab"
RAFT_TLS_AGENT=no raftctl put k v
unset LD_PRELOAD # tests/stall/run sets it, and it turns the agent off
cp "$RAFT_TLS_CERT" me.pem
export RAFT_TLS_CERT="$T/me.pem" RAFT_TLS_KEY="$T/me.pem"

agents() {
	pgrep -f "^[^ ].*/raftctl-tls .* $T/[a-z]*.pem\$"
}
sockets() {
	find "$private" -type s
}
# Succeed if a command prints the value without loading the TLS module.
is_served() {
	rm -f "$private/last-agent" # in case process 1 leaves zombies
	[ "$(LD_DEBUG=files raftctl get k 2>loaded)" = v ] &&
	    ! grep -q '/tls\.so' loaded
}
series() { # COMMAND...
	for _ in 1 2 3; do "$@" >/dev/null || return; done
}

# ---- commands that start no agent -------------------------------------------

ok "commands work with RAFT_TLS_AGENT=no" \
    series env RAFT_TLS_AGENT=no raftctl get k
is "RAFT_TLS_AGENT=no creates no files" "$(ls run)" ''
is "a single command works" "$(raftctl get k)" v
is "a single command starts no agent" "$(agents)" ''
is "commands under a lock start no agent" "$(raftctl lock l -- sh -c \
    'raftctl get k; raftctl get k; raftctl get k
    pgrep -f "/raftctl-[t]ls .* $RAFT_TLS_KEY"')" vvv
chmod go+rx "$private"
ok "commands work if others can enter the directory" series raftctl get k
is "no agent uses a directory that others can enter" "$(agents)" ''
chmod go= "$private"
is "a TLS file can be a pipe" \
    "$(sed -n p me.pem | RAFT_TLS_KEY=/dev/stdin raftctl get k)" v

mkdir scratch
env -u XDG_RUNTIME_DIR TMPDIR="$T/scratch" \
    raftctl lock l -- raftctl get k >/dev/null
ok "a command leaves nothing in TMPDIR" rmdir scratch
is "the CA file is read only once" \
    "$(sed -n p "$RAFT_TLS_CA" | RAFT_TLS_CA=/dev/stdin raftctl get k)" v
in_chroot() { # COMMAND...
	unshare -m sh -ec 'mkdir -p root; mount -t tmpfs root root
	    for d in /*/; do mkdir "root$d"; mount --rbind "$d" "root$d"; done
	    PATH=$PATH:/usr/sbin exec chroot root "$@"' sh "$@"
}
if unshare -m true 2>/dev/null; then
	is "commands in a chroot start no agent" \
	    "$(in_chroot sh -c 'raftctl get k; raftctl get k'; agents)" vv
else
	skip "commands in a chroot start no agent" "needs CAP_SYS_ADMIN"
fi

# ---- a container whose first process waits for no orphans -------------------

is "at most one agent remains as a zombie" \
    "$("$python" "$top/tests/cli/security/tls_client.py" orphans)" 1

# ---- a running agent --------------------------------------------------------

exec 8>held
flock 8
ok "a series of commands gets an agent" wait_for 60 is_served
exec 8>&-
ok "the agent keeps no descriptor of the script" flock -n held true
holds_only_root() {
	is_served && pid=$(agents) &&
	    [ "$(readlink "/proc/$pid/cwd" "/proc/$pid"/fd/* | grep ^/)" = / ]
}
ok "the agent holds no directory or device" wait_for 30 holds_only_root
# An idle agent exits after five seconds.  Succeed if one agent serves longer.
stays_while_used() {
	is_served && pid=$(agents) || return
	for _ in $(seq 12); do sleep 0.5 && is_served || return; done
	[ "$(agents)" = "$pid" ]
}
ok "an agent that is in use stays" wait_for 60 stays_while_used
LD_DEBUG=files raftctl put --ttl 60s alive 1 -- true 2>loaded
ok "put with a command uses no agent" grep -q '/tls\.so' loaded
head -c 500000 /dev/urandom >large
ok "put works through the agent" raftctl put large @large
is "a large value is unchanged" "$(raftctl get large | cksum)" "$(cksum <large)"
serves_no_other_container() {
	is_served && rm "$private/last-use" && # start no second agent
	    unshare -cC env LD_DEBUG=files raftctl get k 2>&1 | grep -q /tls.so
}
if unshare -cC true 2>/dev/null; then
	ok "the agent serves no other container" \
	    wait_for 30 serves_no_other_container
else
	skip "the agent serves no other container" "needs CAP_SYS_ADMIN"
fi
ignores_wrong_token() {
	is_served && [ "$("$python" "$top/tests/cli/security/tls_client.py" \
	    agent "$(sockets)")" = 0 ]
}
ok "the agent does nothing for a wrong token" wait_for 30 ignores_wrong_token

wait_for 60 is_served
cp me.pem good.pem
echo broken >me.pem
must_fail "a changed TLS file is read, although an agent runs" 64 raftctl get k
cp good.pem me.pem

wait_for 60 is_served
first=$(agents)
# shellcheck disable=SC2086 # process IDs
{
	child "$first"
	kill -s STOP $first
	is "a command works while the agent is stopped" "$(raftctl get k)" v
	ok "another agent replaces a stopped one" wait_for 60 is_served
	all=$(agents)
	kill -s KILL $all
}
is "a command works after the agent was killed" "$(raftctl get k)" v
ok "another agent replaces a killed one" wait_for 60 is_served

# ---- a withdrawn certificate ------------------------------------------------

raftctl cert init -d other >/dev/null
raftctl cert client -d other nobody >/dev/null
wait_for 60 is_served
cp other/nobody/client-ca.pem lab/tls/1/client-ca.pem
kill -s HUP "$(pid_of 1)"
ok "the server reloads its CA" wait_for 30 grep -q 'event=reload$' lab/1.log
must_fail "a withdrawn certificate is refused at once" 69 raftctl -t 2s get k
has_reason() {
	raftctl -t 2s get k 2>&1 | grep -q 'refuses our certificate'
}
ok "the refusal has its reason" wait_for 30 has_reason
ok "an idle agent exits" wait_for 60 eval '! agents'
is "the agent removes its socket" "$(sockets)" ''
end
