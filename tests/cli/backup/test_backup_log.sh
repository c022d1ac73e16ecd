#!/bin/sh
# test_backup_log.sh: a server with access rules logs one line per backup.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
echo "uid:$(id -u) admin" >access
raftd -n 1 -d data --bootstrap "1=unix:$T/peer" -c "unix:$T/client" \
    --access access 2>log &
child $!
export RAFT_ENDPOINTS="unix:$T/client" RAFT_TIMEOUT=30s
ok "the server starts" raftctl wait ready
for key in a b; do
	head -c 1000000 /dev/urandom | raftctl put $key -
done
lines() { # METHOD
	grep -c "event=admin .*method=$1" log
}
has_lines() { # METHOD COUNT
	[ "$(lines "$1")" -ge "$2" ]
}
for count in 1 2; do
	ok "backup $count succeeds" raftsnap -t 30s save backup
	# The line of this later request shows that the log is complete.
	raftctl clients >/dev/null
	wait_for 20 has_lines clients $count
	is "backup $count adds one line to the log" "$(lines snapshot)" $count
done
end
