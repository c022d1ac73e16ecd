#!/bin/sh
# test_empty_directories.sh: a server with an empty or a restored directory
# neither loses a write nor stops a cluster that has its data.
# no-tls: starts its servers without raftlab
. "$(dirname "$0")/../../common/lib.sh"
export RAFT_TIMEOUT=60s

members=1=unix:$T/1.peer,2=unix:$T/2.peer,3=unix:$T/3.peer
export RAFT_ENDPOINTS="unix:$T/1.sock,unix:$T/2.sock,unix:$T/3.sock"

serve() { # ID OPTION...
	id=$1
	shift
	raftd -n "$id" -d "$T/$id" -c "unix:$T/$id.sock" -p "unix:$T/$id.peer" \
	    "$@" 2>"$T/$id.log" </dev/null &
	echo $! >"$T/$id.pid"
	child $!
}
bootstrap() { # ID...
	for n; do
		serve "$n" --bootstrap "$members"
	done
}
join() { # ID...
	for n; do
		serve "$n" --join "unix:$T/1.peer,unix:$T/2.peer,unix:$T/3.peer"
	done
}
crash() { # ID...
	for n; do
		kill -s KILL "$(cat "$T/$n.pid")"
		wait "$(cat "$T/$n.pid")" 2>/dev/null
	done
}
empty() { # ID...
	for n; do
		rm -rf "${T:?}/$n"
	done
}
logs() { # ID PATTERN
	wait_for 30 grep -q "$2" "$T/$1.log"
}

# ---- a lost disk that no running server can recognize ----

bootstrap 1 2
ok "two of three servers store a write" raftctl put invoice paid
crash 1 2
empty 2
join 2
bootstrap 3
ok "a voter that joins is quarantined without a witness" \
    logs 3 'event=quarantined .*peer=2'
crash 2
join 2
must_fail "it elects no leader, even after a restart" 69 \
    raftctl -t 3s get invoice
bootstrap 1
ok "the cluster recovers with the server that has the write" \
    raftctl wait healthy
is "the emptied server has the write" \
    "$(raftctl -s "unix:$T/2.sock" get invoice)" paid

# ---- two volumes are mounted late ----

# Each server must have met the others, which a leader has.
for n in 2 3 1; do
	ok "server $n leads" raftctl transfer $n
done
ok "the last leader stores its records" raftctl put other x
crash 1 2 3
mv "$T/2" "$T/volume2"
mv "$T/3" "$T/volume3"
bootstrap 1
for n in 2 3; do
	bootstrap $n
	ok "server $n is quarantined without its volume" \
	    logs 1 "event=quarantined .*peer=$n"
done
crash 2 3
empty 2 3
mv "$T/volume2" "$T/2"
mv "$T/volume3" "$T/3"
bootstrap 2 3
is "the cluster works when the volumes are back" "$(raftctl get invoice)" paid
crash 1 2 3

# ---- voters that have missed the creation of their cluster ----

empty 1 2 3
bootstrap 1
join 2 3
ok "a cluster starts although its majority joins" raftctl put k v
crash 1 2 3

empty 1 2
serve 1 --bootstrap "1=unix:$T/1.peer" --unsafe-early-vote
join 2
ok "a lone server is ready" raftctl put k v
ok "it gives a new server an early vote" raftctl add --wait "2=unix:$T/2.peer"
ok "the two servers store a write" raftctl put k w
crash 1 2

# ---- a new learner is promoted while it is still in doubt ----

empty 1 2
serve 1 --bootstrap "1=unix:$T/1.peer" --heartbeat 500ms --election 2s
join 2
ok "a new lone server is ready" raftctl put k v
ok "it adds a learner" raftctl add --learner "2=unix:$T/2.peer"
ok "the learner has the data" \
    wait_for 30 raftctl -s "unix:$T/2.sock" get --read stale k
ok "the learner can be promoted at once" raftctl promote 2
crash 1 2

# ---- a server of the first restore meets the second ----

restore() { # ID...
	empty "$@"
	for n; do
		raftsnap restore -n "$n" "$T/backup" "$T/$n" -m "$members" \
		    >/dev/null || return
	done
}
echo '{"key": "state", "value": "backup"}' | raftsnap import - "$T/backup"
ok "a backup is restored on each machine" restore 1 2 3
bootstrap 1 2 3
ok "the restored cluster is healthy" raftctl wait healthy
ok "its third server leads" raftctl transfer 3
ok "the restored cluster stores a write" raftctl put state spoiled
crash 1 2 3
ok "the backup is restored again on two machines" restore 1 2
bootstrap 1 2
ok "the second cluster stores a write" raftctl put state good
bootstrap 3
for n in 1 2; do
	ok "server $n refuses the server of the first restore" \
	    logs $n 'restored twice'
done
is "the second cluster keeps its data" \
    "$(raftctl -s "unix:$T/1.sock" get state)" good

end
