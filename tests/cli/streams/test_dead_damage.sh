#!/bin/sh
# test_dead_damage.sh: a lone server with damage in deleted records still serves
# a backup and a new replica, and becomes healthy by itself.
# long: waits twice until the base advances
. "$(dirname "$0")/../../common/lib.sh"

lab -n 2 -- --election 2s --snapshot-size 0 --wal-segment 64K --cache 64K
export RAFT_TIMEOUT=90s
python=$(find_python msgpack)
raftctl group add --streams --on 1 logs >/dev/null
append() { # COUNT
	seq -f '%0999.0f' "$1" | tee -a "$T/orders" |
	    raftctl -g logs append orders
}
# Damage an archived record of a deleted topic, between two other records.
damage_deleted() { # TEXT
	append 1
	raftctl -g logs append scratch "$1"
	for _ in 1 2 3; do
		append 100
		raftctl -g logs snapshot >/dev/null
	done
	RAFT_GROUP=logs "$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call stream.delete '["scratch"]' >/dev/null
	wait_for 60 grep -rq "$1" "$RAFT_LAB/1/groups/2/archive/wal"
	file=$(grep -l "$1" "$RAFT_LAB"/1/groups/2/archive/wal/*.wal)
	printf X | dd of="$file" bs=1 conv=notrunc,nocreat \
	    seek="$(grep -a -b -o "$1" "$file" | cut -d : -f 1)" 2>/dev/null
}
has_orders() { # ID
	raftctl -s "$(client_of "$1")" -g logs tail --all orders |
	    cmp -s - "$T/orders"
}

damage_deleted "first deleted record"
ok "a backup succeeds after the repair" \
    wait_for 90 raftsnap save --streams "$T/backup"
ok "a backup has found the damage" grep -q event=mend_failed "$RAFT_LAB/1.log"
ok "the backup is intact" raftsnap verify "$T/backup"
ok "the server is healthy again" raftctl wait healthy

damage_deleted "second deleted record"
ok "a replica can be added" raftctl group grow logs 2
for id in 1 2; do
	ok "server $id has all records" wait_for 60 has_orders $id
done
ok "both servers are healthy" raftctl wait healthy
end
