#!/bin/sh
# test_groups_wait.sh: commands for groups wait for servers that are briefly out
# of sync, and for a new leader that does not know all servers yet.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# The election timeout is long enough to keep the leaders during short stalls.
lab -n 3 -- --election 1s
raftctl -t 20s group add early >/dev/null
raftctl -t 20s wait healthy
raftctl -t 20s transfer 3
out_of_sync() {
	raftctl members -j | jq -s -e 'any(.[]; .id == 1 and (.in_sync | not))'
}

# Pause the first server that raftctl connects to.
raftlab pause 1
ok "put tries the next server if the first one hangs" \
    wait_for 20 raftctl -t 1s put key value
wait_for 20 out_of_sync >/dev/null
# Server 1 may have been the leader of the group.
raftctl -t 20s -s "$(client_of 2)" -g early put key value
is "group ls tries the next server if the first one hangs" \
    "$(raftctl group ls -j | jq .ok)" true
must_fail "group add exits with 1 if a server stays out of sync" 1 \
    raftctl -t 2s -s "$(client_of 3)" group add never
like "group add reports how many more in-sync servers it needs" \
    "$(cat "$T/err")" "*not enough servers are in sync: 1 more*"
raftctl -t 60s group add late >"$T/late" 2>&1 &
adding=$!
sleep 1
ok "group add waits for a server that is out of sync" kill -0 $adding
raftlab resume 1
ok "group add succeeds once the server is in sync" wait $adding
is "the new group has a replica on all three servers" "$(raftctl group ls -j |
    jq -c 'select(.name == "late").servers')" '[1,2,3]'

# Pause server 1 while the group tries to add it.  Resume the server after the
# attempt has failed.
raftctl -t 20s group add --on 2,3 two >/dev/null
raftlab pause 1
like "group grow fails if the new server hangs" \
    "$(raftctl -t 4s -s "$(client_of 2)" group grow two 1 2>&1)" \
    "raftctl: group 'two': *"
sleep 3 # the leader gives up after two seconds
raftlab resume 1
ok "group grow succeeds once the server has resumed" \
    raftctl -t 30s group grow two 1

# While the group waits for server 1, kill the replica on server 2 that got the
# request.  If that replica is the leader, the request is lost.  If it only
# forwarded the request, the leader still adds the server.
for leads in 2 3; do
	group=cut$leads
	raftctl -t 20s group add --on 2,3 $group >/dev/null
	raftctl -t 20s -g $group transfer $leads >/dev/null
	raftlab pause 1
	raftctl -t 60s -s "$(client_of 2)" group grow $group 1 >"$T/cut" 2>&1 &
	growing=$!
	child $growing
	ok "leader $leads: group grow asks the leader to add the new server" \
	    wait_for 30 grep -q \
	    "in=$group event=link.failed .*$(server_field 1 peer)" \
	    "$RAFT_LAB"/[23].log
	kill -s KILL "$(sed -n "s/.*event=group.start .*name=$group pid=//p" \
	    "$RAFT_LAB/2.log" | tail -n 1)"
	raftlab resume 1
	ok "leader $leads: group grow succeeds after its connection has failed" \
	    wait $growing || show "$T/cut"
done

# After each restart the new leader does not know the state of the others.
restarted() {
	for id in 1 2 3; do raftlab kill $id; done
	raftlab start 1 2 3
}
for round in 1 2 3; do
	restarted
	ok "round $round: group add succeeds right after a restart" \
	    raftctl -t 30s group add --streams "logs$round"
done

# This socket accepts connections, counts them and never responds.
"$(find_python socket)" -c 'import socket, sys
s = socket.socket(socket.AF_UNIX)
s.bind(sys.argv[1])
s.listen()
held = []
for _ in range(1000):
    held.append(s.accept())
    print("connected", flush=True)' "$T/silent" >>"$T/connections" &
child $!
wait_for 10 test -S "$T/silent"
connects_once() {
	: >"$T/connections"
	raftctl -t 10s -s "unix:$T/silent,$RAFT_ENDPOINTS" group ls &&
	    [ "$(wc -l <"$T/connections")" -eq 1 ]
}
ok "group ls tries a server that hangs once, not once for each group" \
    wait_for 20 connects_once

# Four groups are asked at a time.  Those that hang do not use up the timeout.
for name in hangs1 hangs2 hangs3 hangs4; do
	raftctl -t 30s group add --on 1 $name >/dev/null
done
raftctl -t 30s group add --on 2 last >/dev/null
raftlab pause 1
replica=$(sed -n 's/.*event=group.start .*name=last pid=//p' "$RAFT_LAB/2.log")
# The last group responds only after the timeout of the command has passed.
lists_last_group() {
	kill -s STOP "$replica"
	raftctl -t 1s -s "$(client_of 2),$(client_of 1)" group ls -j >"$T/groups" &
	sleep 1.6
	kill -s CONT "$replica"
	wait $!
	jq -se 'any(.name == "last" and .ok)' "$T/groups"
}
ok "group ls waits for each group that hangs, and lists the next group" \
    wait_for 30 lists_last_group
raftlab resume 1

end
