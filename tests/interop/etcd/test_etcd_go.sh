#!/bin/sh
# test_etcd_go.sh: etcd's Go client, its concurrency package and its tests of
# v3lock and v3election work with raftd --gateway.
# long: Go takes minutes to build the client
# seconds: 900 to build the client
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

needs_go_client "Go's clientv3"
ok "the Go program with etcd's client is built" \
    go_in_turn build -o "$T/client" "$top/tests/interop/etcd/etcd.go"
# Each server restarts on its first port.  Other tests could take that port on
# 127.0.0.1 in the meantime.
lab -n 3 -- --gateway 127.0.0.95:0
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
gateway=$(raftctl -s "$(client_of 1)" status -j | jq -r .gateway)
timeout 200 "$T/client" "$gateway" >"$T/go.out" 2>&1
is "Go's clientv3 uses keys, transactions, leases, watches, locks, elections" \
    "$(tail -n 1 "$T/go.out")" "all of it"
timeout 200 "$T/client" "$gateway" blocked >"$T/go.out" 2>&1
is "its calls, watches and renewals continue after a block" \
    "$(tail -n 1 "$T/go.out")" "all of it"
timeout 200 "$T/client" "$gateway" large >"$T/go.out" 2>&1
is "400 concurrent puts of 1 MB wait, with and without a deadline" \
    "$(tail -n 1 "$T/go.out")" "all of it"
mkdir "$T/services"
cp "$top/tests/interop/etcd/etcd_services.go" "$T/services"
cp "$GOPATH/src/go.etcd.io/etcd/integration/v3lock_grpc_test.go" \
    "$GOPATH/src/go.etcd.io/etcd/integration/v3election_grpc_test.go" "$T/services"
cd "$T/services" || exit 71
ok "etcd's tests of v3lock and v3election are built" \
    go_in_turn test -vet=off -c -o run .
./run -test.list . >tests
ok "etcd has at least three tests of v3lock and v3election" \
    [ "$(wc -l <tests)" -ge 3 ]
while read -r test; do
	ok "etcd's $test passes" env GATEWAY="$gateway" timeout 60 ./run \
	    -test.run "^$test\$" </dev/null
done <tests
cd "$top" || exit 71

keep_gateway_ports 1 2 3
mkfifo "$T/input"
: >"$T/go.out"
timeout 200 "$T/client" "$gateway,$(gateway_of 2),$(gateway_of 3)" rolling \
    <"$T/input" >"$T/go.out" 2>&1 &
client=$!
child $client
sleep 200 >"$T/input" &
input=$!
child $input
ok "the Go client begins to write" wait_for 60 grep -q writing "$T/go.out"
ok "all servers restart twice" restart_in_turn 1 2 3 1 2 3
kill $input
wait $client
is "no call of the Go client fails during a rolling restart" \
    "$(tail -n 1 "$T/go.out")" "all of it"
note "$(grep ' puts$' "$T/go.out")"

raftlab kill 2 3
timeout 200 "$T/client" "$gateway" leaderless >"$T/go.out" 2>&1
is "a watch that requires a leader ends when the majority is down" \
    "$(tail -n 1 "$T/go.out")" "all of it"
end
