#!/bin/sh
# test_lasting_faults.sh: a fault stays active when its server restarts.
#
# The script also tests faults that cut off clients, adding servers to labs with
# disks and namespaces, and raftlab down for a deleted lab.
# no-tls: also checks the faults of a lab with Unix sockets
. "$(dirname "$0")/../lib.sh"

# Print the duration of a put.  A restarted server may need an election first.
put_ms() {
	wait_for 20 raftctl -t 5s wait ready
	put_from=$(date +%s%N)
	raftctl -t 30s put key value || return 1
	echo $((($(date +%s%N) - put_from) / 1000000))
}
again() { # kill and restart server 1
	raftlab kill 1
	raftlab start 1
}

lab -n 1
if strace -o /dev/null true 2>/dev/null; then
	faults disk slow 1 700ms >/dev/null
	again
	traced() {
		! grep -q '^TracerPid:	0$' "/proc/$(pid_of 1)/status"
	}
	all_threads_traced() {
		! grep -q '^TracerPid:	0$' "/proc/$(pid_of 1)"/task/*/status
	}
	ok "strace attaches to the restarted server" \
	    wait_for 20 all_threads_traced
	took=$(put_ms)
	ok "the disk of the restarted server is still slow: $took ms" \
	    test "$took" -ge 690
	ok "faults heal makes the disk of the restarted server fast again" \
	    faults heal
	must_fail "strace detaches from the server after faults heal" 1 traced
else
	skip "a slow disk after a restart of the server" \
	    "strace does not work here"
fi
faults cpu 1 50% >"$T/fault"
if [ "$(jq -r .mechanism "$T/fault")" = cgroup ]; then
	again
	limited() {
		grep -q '/faults-' "/proc/$(pid_of 1)/cgroup"
	}
	ok "the restarted server still has its CPU limit" \
	    wait_for 20 limited
	ok "faults heal ends the CPU limit" faults heal
	must_fail "the server has no CPU limit after faults heal" 1 limited
else
	faults heal >/dev/null
	skip "a CPU limit after a restart of the server" "no cgroup"
fi
must_fail "faults clients exits with 78 if clients use Unix sockets" 78 \
    faults clients 1
raftlab down

needs "faults of clients, labs that grow and deleted labs" iptables

# ---- clients -----------------------------------------------------------------

lab -n 1 --tcp
must_fail "faults clients with an unknown direction exits with 64" 64 \
    faults clients 1 both
ok "faults clients can discard answers" faults clients 1 answers
must_fail "a get exits with 69 if the answers are lost" 69 raftctl -t 1s get key
ok "faults heal ends the loss of answers" faults heal
ok "a put succeeds after faults heal" raftctl -t 20s put key value
ok "faults clients can discard requests" faults clients 1 requests
raftctl -t 1s put key other >/dev/null 2>&1
ok "faults heal ends the loss of requests" faults heal
is "a put has no effect if the requests are lost" \
    "$(raftctl -t 20s get key)" value
if faults delay 'clients>1' 300ms >"$T/out" 2>"$T/err"; then
	took=$(put_ms)
	ok "a delay applies to requests of clients: $took ms" \
	    test "$took" -ge 300
	is "the event of the delay names clients as the sender" \
	    "$(jq -c '[.from, .to]' "$T/out")" '[[0],[1]]'
	ok "faults heal ends the delay of requests" faults heal
else
	skip "a delay of requests from clients" "$(head -n 1 "$T/err")"
fi
ok "faults loss accepts a connection from a server to clients" \
    faults loss '1>clients' 100%
must_fail "a get exits with 69 if all packets to clients are lost" \
    69 raftctl -t 1s get key
ok "faults heal ends the packet loss to clients" faults heal

# ---- deleted labs ------------------------------------------------------------

faults clients 1 >/dev/null
ours=$RAFT_LAB
pid=$(pid_of 1)
# Keep the server from exiting by itself when its files are gone.
kill -s STOP "$pid"
rm -rf "$ours"
ok "raftlab down cleans up after a deleted lab" raftlab -d "$ours" down
ok "raftlab down stops the server of a deleted lab" wait_for 20 gone "$pid"
is "raftlab down deletes the iptables rules of a deleted lab" \
    "$(iptables -w 10 -S | grep -F -- "-d ${RAFT_ENDPOINTS%:*}/")" ""
must_fail "a second raftlab down of a deleted lab exits with 66" 66 \
    raftlab -d "$ours" down

# ---- labs that grow ----------------------------------------------------------

if [ -z "$(missing disk)" ]; then
	# The long election timeout keeps the leader during short stalls.
	lab -n 1 --netns --disk 64M -- --election 2s
	ok "raftlab add adds a server to a lab with disks and namespaces" \
	    raftlab add
	ok "the added server becomes a voter" raftctl -t 30s wait member 2 voter
	ok "the added server has its own disk" grep -qF " $RAFT_LAB/2.disk " \
	    /proc/self/mountinfo
	is "the added server has its own network namespace" \
	    "$(ip netns identify "$(pid_of 2)")" "$(cat "$RAFT_LAB/netns")-2"
	spaces=$(cat "$RAFT_LAB/netns")
	ours=$RAFT_LAB
	ok "raftlab replace replaces a server in a lab with disks" \
	    raftlab replace 2
	is "the disk and namespace of the replaced server are deleted" \
	    "$(ls -d "$ours"/2*
	    ip netns list | grep -F -- "$spaces-2")" "$ours/2.log"
	ok "the replacement has its own disk" grep -qF " $ours/3.disk " \
	    /proc/self/mountinfo
	raftlab kill 3
	rm -f "$ours/lab"
	# The disk processes of a deleted lab exit by themselves.
	ok "raftlab down cleans up a deleted lab with namespaces" \
	    raftlab -d "$ours" down
	is "raftlab down deletes the namespaces of a deleted lab" \
	    "$(ip netns list | grep -F "$spaces")" ""
	unmounted() {
		! grep -F "$ours/" /proc/self/mountinfo
	}
	ok "the disks of a deleted lab are unmounted" wait_for 30 unmounted
	rm -rf "$ours"
else
	skip "a lab with disks and namespaces grows" "needs $(missing disk)"
fi
end
