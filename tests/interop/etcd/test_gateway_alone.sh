#!/bin/sh
# test_gateway_alone.sh: clients of etcd that know all servers can write while
# one server is isolated from the others.
# long: needs etcdctl
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

own_network "etcd clients avoid an isolated server"
needs_programs "etcd clients avoid an isolated server" etcdctl iptables
export ETCDCTL_API=3
lab --tcp -n 3 -- --gateway 127.0.0.1:0
ok "the cluster becomes healthy" raftctl -t 30s wait healthy
alone=$(follower)
at=$(gateway_of "$alone")
endpoints=$at
for i in 1 2 3; do
	[ "$i" = "$alone" ] || endpoints=$endpoints,$(gateway_of "$i")
done
if ! faults isolate "$alone" >"$T/out" 2>&1; then
	skip "etcd clients avoid an isolated server" \
	    "the kernel has no rules for packets"
	end
fi
# Check that a put fails with "no leader" in less than 5 s.  The caller retries,
# because the first request waits 7 s for a leader.
says_soon() {
	asked=$(date +%s)
	curl -s "http://$at/v3/kv/put" -d '{"key": "YQ=="}' | grep 'no leader' &&
	    [ $(($(date +%s) - asked)) -lt 5 ]
}
ok "an isolated server refuses a put in less than 5 s" wait_for 60 says_soon
# etcdctl may try any endpoint first, including the isolated server.
puts=0
for i in $(seq 12); do
	etcdctl --endpoints "$endpoints" --command-timeout 30s put "k$i" x \
	    >>"$T/puts" 2>&1 && puts=$((puts + 1))
done
is "12 puts of etcdctl succeed while one server is isolated" \
    "$puts" 12 || show "$T/puts"
faults heal --all >/dev/null
end
