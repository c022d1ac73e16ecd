#!/bin/sh
# test_quarantine.sh: a server that returns with an old copy of its directory,
# or an empty one, is quarantined.  It has no vote, and its acknowledgements do
# not count until it has caught up.
# long: replaces data directories several times
. "$(dirname "$0")/../lib.sh"

status_of() { # ID JQ
	raftctl -t 10s -s "$(client_of "$1")" status -j | jq -r "$2"
}
log_has() { # ID PATTERN
	grep -q "$2" "$RAFT_LAB/$1.log"
}
forget_log() { # ID
	: >"$RAFT_LAB/$1.log"
}
is_trusted() { # ID
	[ "$(status_of "$1" .quarantined)" = false ] && log_has "$1" event=trusted
}
is_unavailable() { # STATUS
	[ "$1" = 3 ] || [ "$1" = 69 ] || [ "$1" = 75 ]
}

# A long election timeout keeps the leader in place if a disk stalls.
lab -n 3 -- --election 2s
writers 2 q
more 100
lead=$(leader)
old=$(follower)
third=$((6 - lead - old))
rm -rf "$T/copy"

# ---- an old copy of a data directory -----------

# Pause the server, because a slow copy of a growing log could have a hole.
raftlab pause "$old"
cp -r "$RAFT_LAB/$old" "$T/copy"
raftlab resume "$old"
more 200 # the copied server has acknowledged some of these writes
raftlab stop "$old"
rm -rf "${RAFT_LAB:?}/$old"
cp -r "$T/copy" "$RAFT_LAB/$old"
forget_log "$old"
# Pause the third server.  The leader and the old copy alone must not commit
# anything.
raftlab pause "$third"
ok "a server starts with an old copy of its directory" raftlab start "$old"
ok "a server with an old copy logs that it is quarantined" \
    wait_for 10 log_has "$old" event=quarantine
like "the log message suggests replacing the quarantined server" \
    "$(grep event=quarantine "$RAFT_LAB/$old.log")" \
    '* what=server *remove it and add it with a new ID*'
is "status reports that the server is quarantined" \
    "$(status_of "$old" .quarantined)" true
# The status is 3 until the leader steps down, and then 69 or 75.
raftctl -t 2s put alone x 2>"$T/err"
ok "a put fails if it needs a quarantined server" is_unavailable $?
is "the server remains quarantined without a majority" \
    "$(status_of "$old" .quarantined)" true
ok "a quarantined server does not become leader" \
    [ "$(status_of "$old" .role)" != leader ]
raftlab resume "$third"
ok "the old copy catches up and leaves quarantine" \
    wait_for 20 is_trusted "$old"
more 100
end_writers
nothing_lost "after the restart from an old copy"
ok "raftlab kills the server that was never quarantined" raftlab kill "$third"
ok "a server counts toward the majority after it left quarantine" \
    raftctl -t 10s put with x
raftlab start "$third"
ok "the cluster is healthy after the old copy caught up" \
    wait_for 20 raftctl -t 2s wait healthy
is "members reports no quarantined server" "$(raftctl members -j |
    jq -c -s 'map(.quarantined)')" '[false,false,false]'

# ---- an empty data directory -----

writers 1 e
more 50
lead=$(leader)
old=$(follower)
raftlab kill "$old"
rm -rf "${RAFT_LAB:?}/$old"
forget_log "$old"
ok "a server starts with an empty directory" raftlab start "$old"
ok "a server with an empty directory is quarantined" \
    wait_for 10 log_has "$old" event=quarantine
ok "a server with an empty directory catches up and leaves quarantine" \
    wait_for 20 is_trusted "$old"
forget_log "$old"
raftlab kill "$old"
ok "the server restarts after it left quarantine" raftlab start "$old"
more 50
end_writers
nothing_lost "after the restart with an empty directory"
ok "the server is not quarantined again after a restart" \
    sh -c "! grep -q event=quarantine '$RAFT_LAB/$old.log'"

# ---- an idle cluster -------

# Repeat this, because the quarantine may end before or after all servers have
# connected.
rounds=${REST_ROUNDS:-8}
round=0
while [ $round -lt "$rounds" ]; do
	raftlab stop "$old"
	rm -rf "${RAFT_LAB:?}/$old"
	forget_log "$old"
	raftlab start "$old"
	wait_for 20 is_trusted "$old" || break
	round=$((round + 1))
done
is "an empty server leaves quarantine without new writes" $round "$rounds"

# ---- an old copy of a former leader -----------------------------------------

# As leader, the server acknowledged no entries, but it stored its term.  Its
# old copy must not become a candidate for the same term again.
#
# The leader learns from the next reply that a quarantine has ended.  Until then
# it refuses a transfer to that server.
ok "the idle cluster becomes healthy after the last quarantine" \
    wait_for 20 raftctl -t 2s wait healthy
old=$(follower)
rm -rf "$T/copy"
cp -r "$RAFT_LAB/$old" "$T/copy"
ok "a follower becomes leader after its directory was copied" \
    raftctl -t 10s transfer "$old"
raftctl -t 10s put led x
raftlab kill "$old"
rm -rf "${RAFT_LAB:?}/$old"
cp -r "$T/copy" "$RAFT_LAB/$old"
forget_log "$old"
raftlab start "$old"
ok "an old copy of a former leader is quarantined" \
    wait_for 10 log_has "$old" event=quarantine
ok "an old copy of a former leader catches up and leaves quarantine" \
    wait_for 20 is_trusted "$old"
is "the write of the former leader is not lost" "$(raftctl -t 10s get led)" x

# ---- a restart during quarantine -----

lead=$(leader)
old=$(follower)
third=$((6 - lead - old))
raftlab stop "$old"
rm -rf "${RAFT_LAB:?}/$old"
forget_log "$old"
forget_log "$lead"
raftlab pause "$third"
raftlab start "$old"
ok "an empty server is quarantined while another one is paused" \
    wait_for 10 log_has "$old" event=quarantine
# The leader accepts the server only after the quarantine is recorded on disk.
ok "the leader logs that the server is quarantined" \
    wait_for 10 log_has "$lead" event=quarantined
raftlab kill "$old"
forget_log "$old"
raftlab start "$old"
is "a restart does not end the quarantine" \
    "$(status_of "$old" .quarantined)" true
raftlab resume "$third"
ok "the server leaves quarantine once all servers run" \
    wait_for 20 is_trusted "$old"
ok "all servers have the same state after the quarantine" \
    wait_for 20 same_digest


# ---- a cluster that grew from one server ----------

# The emptied first server starts a new cluster and leads it immediately.
# Members of the old cluster must not accept it.
lab -n 1
raftctl -t 10s put grown x
ok "a second server joins" raftlab add
# An empty server would forward a stale read to the leader.
has_key() { [ "$(status_of 2 .rev)" -gt 0 ]; }
wait_for 20 has_key
cluster_of() { # ID
	status_of "$1" .cluster
}
was=$(cluster_of 1)
raftlab kill 1
rm -rf "${RAFT_LAB:?}/1"
raftlab start 1
ok "the emptied first server starts another cluster" \
    [ "$(cluster_of 1)" != "$was" ]
is "the second server stays in the old cluster" "$(cluster_of 2)" "$was"
ok "the second server does not follow the emptied one" \
    [ "$(status_of 2 .leader)" != 1 ]
is "the second server keeps its data" \
    "$(raftctl -s "$(client_of 2)" get --read stale grown)" x

# ---- an old copy from before the cluster grew -------

# The old copy becomes leader immediately.  The other servers may connect to it
# before or after its election.
lab -n 1 -- --election 2s
raftctl -t 10s put before x
cp -r "$RAFT_LAB/1" "$T/running"
raftlab stop 1
rm -rf "$T/copy"
cp -r "$RAFT_LAB/1" "$T/copy"
raftlab start 1
ok "two servers join the single server" \
    sh -c "raftlab add -- --wait && raftlab add -- --wait"
ok "the cluster of three accepts a write" raftctl -t 10s put after x
wait_for 20 same_digest
for copy in copy running; do
	raftlab pause 2 3
	raftlab kill 1
	rm -rf "${RAFT_LAB:?}/1"
	cp -r "$T/$copy" "$RAFT_LAB/1"
	forget_log 1
	raftlab start 1
	ok "$copy: the old copy leads alone and accepts a write" \
	    wait_for 10 raftctl -t 2s -s "$(client_of 1)" put alone x
	raftlab resume 2 3
	ok "$copy: the old copy rejoins the cluster once the others resume" \
	    wait_for 20 is_trusted 1
	must_fail "$copy: the old copy discards its own write" 1 \
	    raftctl -t 10s -s "$(client_of 1)" get alone
	is "$copy: the old copy gets the write of the others" \
	    "$(raftctl -t 10s -s "$(client_of 1)" get after)" x
	ok "$copy: the discarded log is kept in quarantine" \
	    test -s "$RAFT_LAB"/1/quarantine/old-copy-*/wal/*1.wal
	ok "$copy: all servers have the same state" wait_for 20 same_digest
done

# Restore the same copy again, and keep quarantine/ from the last time.
raftlab pause 2 3
raftlab kill 1
mv "$RAFT_LAB/1/quarantine" "$T/quarantine"
rm -rf "${RAFT_LAB:?}/1"
cp -r "$T/running" "$RAFT_LAB/1"
mv "$T/quarantine" "$RAFT_LAB/1"
forget_log 1
raftlab start 1
ok "a copy that is restored twice leads alone again" \
    wait_for 10 raftctl -t 2s -s "$(client_of 1)" put alone x
raftlab resume 2 3
ok "a copy that is restored twice rejoins the cluster again" \
    wait_for 20 is_trusted 1
is "quarantine keeps the log of each restore of a copy" \
    "$(find "$RAFT_LAB/1/quarantine" -name '*01.wal' | wc -l)" 2

end
