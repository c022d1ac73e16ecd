#!/bin/sh
# test_listen.sh: the addresses at which a host name or a wildcard listens.
# no-tls: tests only which addresses accept a connection
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "listeners with several addresses"
cd "$T" || exit 71
small_segments
ip address add 10.9.0.1/24 dev lo
ip address add fd00::1/64 dev lo nodad
cat >hosts <<-END
	::1 localhost
	127.0.0.1 localhost
	10.9.0.1 both four localhost
	fd00::1 both six
	fd01::1 both
	127.0.1.1 debian mixed
	10.9.0.1 mixed
END
echo 'multi on' >host.conf
mount --bind hosts /etc/hosts
export RESOLV_HOST_CONF="$T/host.conf"

starts=0
start() { # OPTION...
	starts=$((starts + 1))
	: >ready
	raftd -n 1 -d d$starts --insecure "$@" --ready-fd 3 3>ready 2>log &
	server=$!
	child $server
	wait_for 60 test -s ready || { show log && return 1; }
}
stop() {
	kill $server && wait $server
}
hosts_of() { # PORT
	ss -Hltn "sport = $1" | awk '{ sub(/:[0-9]*$/, "", $4); print $4 }' |
	    LC_ALL=C sort | xargs
}
warnings() { # OPTION...
	raftd -n 1 -d none --insecure --check-config "$@" 2>&1
}

# ---- names ------------------------------------------------------------------

must_fail "a name does not leave one of its addresses to another service" 71 \
    timeout 60 raftd -d clash --gateway localhost:7100 --kafka '[::1]:7100'
ok "a server starts with names" start --bootstrap 1=both:7001 -c both:7000 \
    -c localhost:7002 --http both:7003 --gateway both:2379 --kafka both:9092 \
    --kafka-listener a=four:9093,b=localhost:9094
for port in 7000 7001 7003 2379 9092; do
	is "port $port has all local addresses of its name" \
	    "$(hosts_of $port)" "10.9.0.1 [fd00::1]"
done
is "localhost has both loopback addresses, and no other" "$(hosts_of 7002)" \
    "127.0.0.1 [::1]"
broker() { # ADDRESS
	kcat -m 60 -b "$1" -L -J | jq -r '.brokers[0].name'
}
ask_gateway() { # HOST
	curl -gfs -m 60 -o /dev/null "http://$1:2379/version"
}
for host in 10.9.0.1 '[fd00::1]'; do
	ok "a client is served at $host" raftctl -t 60s -s "$host:7000" put k v
	ok "the status pages are served at $host" \
	    curl -gfs -m 60 -o /dev/null "http://$host:7003/livez"
	ok "the gateway serves at $host" ask_gateway "$host"
	is "Kafka's main listener serves at $host" "$(broker "$host:9092")" \
	    both:9092
done
is "each socket belongs to its own Kafka listener" \
    "$(broker 10.9.0.1:9093) $(broker 127.0.0.1:9094) $(broker '[::1]:9094')" \
    "four:9093 localhost:9094 localhost:9094"
kill -s KILL "$(sed -n 's/.*event=gateway.start pid=//p' log)"
wait_for 60 grep -q event=gateway.end log
for host in 10.9.0.1 '[fd00::1]'; do
	ok "a restarted gateway serves at $host" ask_gateway "$host"
done
raftd -n 2 -d second --insecure -p four:7011 --advertise four:7011 \
    --join both:7001 2>second.log &
second=$!
child $second
ok "another server joins" raftctl -t 60s -s both:7000 add --wait 2=four:7011 ||
    show second.log
kill $second
stop
is "a name that also has a real address gets no warning" \
    "$(warnings --bootstrap 1=mixed:7001)" ""
like "a name with only a loopback address gets one" \
    "$(warnings --bootstrap 1=debian:7001)" '*loopback address 127.0.1.1*'

# ---- wildcards --------------------------------------------------------------

ok "a server starts with wildcards" start --bootstrap 1=six:7001 \
    -c '[::]:7000, 0.0.0.0:7000' -c localhost:7002,127.0.0.1:7002 \
    --http '[::]:7003' --gateway 0.0.0.0:2379
for host in 10.9.0.1 '[fd00::1]'; do
	ok "two wildcards share a port for $host" \
	    raftctl -t 60s -s "$host:7000" put k v
	ok "[::] alone serves $host" \
	    curl -gfs -m 60 -o /dev/null "http://$host:7003/livez"
done
is "the server announces that port once" \
    "$(raftctl -t 60s -s six:7000 -j members | jq -c .client)" \
    '["six:7000","localhost:7002","127.0.0.1:7002"]'
is "a name leaves an address to the listener that has it" "$(hosts_of 7002)" \
    "127.0.0.1 [::1]"
is "0.0.0.0 does not open IPv6" "$(hosts_of 2379)" 0.0.0.0
ok "the log warns that clients are sent to IPv6" wait_for 60 \
    grep -q "level=warn event=setup .*only IPv4.* six,.* in 'gateway'\"" log
stop
like "--check-config names each such listener" \
    "$(warnings -p 0.0.0.0:7001 --advertise '[fd00::1]:7001' -c 0.0.0.0:7000 \
	--kafka 0.0.0.0:9092)" "*only IPv4* in 'peer', 'kafka', 'client'"
for host in both four 10.9.0.1; do
	is "it does not warn if the server is $host" \
	    "$(warnings --bootstrap "1=$host:7001" --gateway 0.0.0.0:2379)" ""
done
is "it does not warn if the gateway announces another address" \
    "$(warnings --bootstrap 1=six:7001 --gateway 0.0.0.0:2379 \
	--gateway-advertise four:2379)" ""
start -p 0.0.0.0:7001 --advertise six:7001 --join six:7001,six:7011 -c "$T/c"
wait_for 60 grep -q 'only IPv4' log
like "doctor names the cause on a server that waits" \
    "$(patient -s "$T/c" doctor 2>&1)" "*only IPv4*"
end
