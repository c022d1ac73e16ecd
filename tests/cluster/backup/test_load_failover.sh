#!/bin/sh
# test_load_failover.sh: raftsnap load reads a bucket, uses TLS with access
# rules, and survives the death of the leader and its own interruption.
# long: three servers write 20 MB several times
# no-tls: has its own certificates, and always uses them
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/mock_s3.sh"
small_segments

cd "$T" || exit 71
export RAFT_TIMEOUT=60s
{
	raftctl cert init
	raftctl cert server 1 127.0.0.1
	raftctl cert client owner
	raftctl cert client reader
} >certs.log 2>&1
printf '%s\n' "uid:$(id -u) admin" "cn:owner write" "cn:reader read" >access
lab -n 3 -- --snapshot-size 2M --access "$T/access" -c 127.0.0.1:0 \
    --client-tls-ca "$T/certs/1/client-ca.pem" \
    --client-tls-cert "$T/certs/1/server.pem" \
    --client-tls-key "$T/certs/1/server.pem"
addresses() {
	raftctl status -a -j | jq -r '.client[] | select(test("^127"))' |
	    paste -sd ,
}
servers=$(addresses)
load_as() { # CLIENT OPTION...
	RAFT_TLS_CA=$T/certs/$1/client-ca.pem RAFT_TLS_CERT=$T/certs/$1/client.pem
	RAFT_TLS_KEY=$RAFT_TLS_CERT
	export RAFT_TLS_CA RAFT_TLS_CERT RAFT_TLS_KEY
	shift
	exec raftsnap -s "$servers" -t 60s load "$@"
}
summed() { # TOPIC
	raftctl -g logs -j tail --all "$1" | jq -c '[.offset, .time, .value]' |
	    cksum
}
has_copies() {
	grep -q 'event=copy ' "$RAFT_LAB"/*.log
}
# Let the load run in short steps, so that it cannot finish unnoticed.
advance_to() { # RECORDS
	for _ in $(seq 600); do
		kill -s CONT $loader
		sleep 0.05
		kill -s STOP $loader
		raftctl topic show web 2>/dev/null |
		    jq_true ".records >= $1" >/dev/null && return 0
	done
	return 1
}

# The old records of "quiet" are copied when "web" is deleted.
raftctl group add --streams logs >/dev/null
for value in a b c; do
	raftctl -g logs append quiet $value
done
seq -f '%01999.0f' 10000 | raftctl -g logs append web
web=$(summed web)
raftsnap -t 60s save --streams s3://b/backup
raftctl topic rm web
seq -f '%01999.0f' 3000 | raftctl -g logs append other
raftctl topic rm other
ok "the leader copies the remaining records" wait_for 120 has_copies
raftctl -g logs append quiet d
quiet=$(summed quiet)
raftsnap -t 60s save --streams copied
(load_as owner --topic quiet --as again copied) >/dev/null
is "load restores records that were copied" "$(summed again)" "$quiet"

(load_as reader --topic web s3://b/backup) 2>err
is "a client that may only read is refused" $? 77 || show err

load_as owner --topic web s3://b/backup >out 2>err &
loader=$!
child $loader
ok "the load begins" advance_to 1
kill -s TERM $loader
kill -s CONT $loader
wait $loader
is "SIGTERM ends the load" $? 143
is "the topic is incomplete" "$(raftctl topic show web | jq -r .state)" restoring

load_as owner --topic web s3://b/backup >out 2>err &
loader=$!
child $loader
ok "the load continues" \
    advance_to $(($(raftctl topic show web | jq .records) + 1))
is "the topic is still incomplete" \
    "$(raftctl topic show web | jq -r .state)" restoring
victim=$(raftctl group ls -j | jq .leader)
raftlab kill "$victim"
kill -s CONT $loader
wait $loader
is "the load survives the death of the leader" $? 0 || show err
is "each record has its offset and time, and none is repeated" \
    "$(summed web)" "$web"
raftlab start "$victim"
ok "the cluster becomes healthy" raftctl -t 120s wait healthy
ok "all replicas have the same state" same_hash -g logs

end
