#!/bin/sh
# test_kafka_listeners.sh: a Kafka client gets the addresses of the listener
# through which it came.  Server 3 lacks one listener.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python ssl)
cd "$T" || exit 1

# ---- the setting ------------------------------------------------------------

configure() { # OPTION...
	raftd -n 1 -d d -p "unix:$T/p" --join "unix:$T/p" "$@"
}
refuses() { # LIST PATTERN
	like "'$1' is refused" "$(configure --check-config \
	    --kafka 127.0.0.1:9092 --kafka-listener "$1" 2>&1)" "$2"
}
refuses 127.0.0.1:1 '*use NAME=ADDRESS*'
refuses HOST://127.0.0.1:1 '*use NAME=ADDRESS*'
refuses a=unix:/tmp/k '*only TCP*'
refuses a=127.0.0.1:1/0.0.0.0:1 "*cannot connect*listener 'a'*"
refuses a=127.0.0.1:1/host:0 "*cannot connect*listener 'a'*"
refuses a=0.0.0.0:1/host:1 '*without TLS*'
refuses a=127.0.0.1:9092 "*'kafka' and 'kafka-listener' have the same*"
refuses a=127.0.0.1:1,a=127.0.0.1:2 '*listed twice*'
refuses "$(seq -s , -f 'n%g=[::1]:0' 5)" '*more than 4 listeners*'
must_fail "a listener requires the main one" 78 \
    configure --check-config --kafka-listener a=127.0.0.1:1
printf 'kafka-listener = %s\n' 'a=[::1]:1/[2001:db8::1]:2' b=127.0.0.1:3 >conf
is "the printed configuration has the listeners of a file" \
    "$(configure -f conf --kafka 127.0.0.1:0 --print-config |
	grep ^kafka-listener)" "$(cat conf)"

# ---- three servers ----------------------------------------------------------

# The fixed ports are on a loopback address that no other test uses.
ip=127.0.1.112
serve() { # ID OPTION...
	id=$1
	shift
	raftd -n "$id" -d "$T/$id" --kafka "$ip:1909$id" --election 1s \
	    --bootstrap "1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3" "$@" \
	    2>>"$id.log" &
	child $!
	echo $! >"$id.pid"
}
echo "kafka-listener = far=$ip:19191/far1:1, near=$ip:19291" >1.conf
serve 1 -f "$T/1.conf"
serve 2 --kafka-listener "near=$ip:19292" \
    --kafka-listener "far=$ip:19192/[2001:db8::2]:2"
serve 3 --kafka-listener "near=$ip:19293"
export RAFT_ENDPOINTS="$T/1/raftd.sock"
ok "the cluster becomes healthy" raftctl -t 60s wait healthy || show 1.log
leads() { raftctl -t 10s transfer 3 && status_shows '.leader == 3'; }
ok "server 3 leads group 1" wait_for 60 leads
ok "each server leads a stream group" \
    "$top/tests/interop/kafka/kafka_balanced.sh"

# A new Kafka process must inherit the listeners, and learn all addresses while
# server 3 leads.
kill -s KILL "$(sed -n 's/.*event=kafka.start pid=//p' 1.log | tail -n 1)"
gets() { # PORT FILTER
	"$python" -B "$top/tests/interop/kafka/kafka_listeners.py" "$ip:$1" \
	    >got 2>&1 && jq_true "$2" <got
}
gets_all() { # PORT PREFIX
	gets "$1" "[.[]] | unique == [[\"$ip:$2\" + (\"1\", \"2\", \"3\")]]"
}
ok "the main listener has its own addresses" \
    wait_for 60 gets_all 19091 1909 || show got
far='["2001:db8::2:2", "far1:1"]'
for port in 19191 19192; do
	ok "port $port leaves out the server that lacks its listener" \
	    wait_for 60 gets $port ".brokers == $far and
	    .leaders == ($far + [\"72/-1\"] | sort) and
	    .old_leaders == ($far + [\"5/-1\"] | sort) and
	    .coordinators == ($far + [\"15/-1\"] | sort)" || show got
done
findings() {
	raftctl -t 20s doctor -j |
	    jq -r 'select(.what == "listener") | "\(.ok) \(.detail)"'
}
like "doctor names the server and the listener" "$(findings | paste -sd '|')" \
    "false server 3 lacks the Kafka listener 'far'*; set 'kafka-listener' there"
ok "the order of the listeners does not matter" \
    wait_for 60 gets_all 19292 1929 || show got
is "the list of members has the advertised addresses" \
    "$(raftctl -t 20s members -j | jq -sc 'map(.kafka_listeners.far)')" \
    '["far1:1","[2001:db8::2]:2",null]'

# ---- a server gets the listener ---------------------------------------------

kill "$(cat 3.pid)"
wait "$(cat 3.pid)"
serve 3 --kafka-listener "near=$ip:19293,far=$ip:19193/far3:3"
ok "the clients get its address" \
    wait_for 60 gets 19191 ".brokers == $far + [\"far3:3\"]" || show got
is "doctor is content" "$(findings)" ""
kill "$(cat 3.pid)"
wait "$(cat 3.pid)"
serve 3 --kafka-advertise "$ip:19092" \
    --kafka-listener "near=$ip:19293,far=$ip:19193/far1:1"
has_findings() { findings | paste -sd '|' >got && grep -q '|' got; }
wait_for 60 has_findings
like "doctor reports servers that advertise the same address" "$(cat got)" \
    "false servers 2 and 3 * $ip:19092, *'kafka-advertise'|\
false servers 1 and 3 * far1:1, *'kafka-listener'"

# The process of each stream group logs its reload, too, with the field "in".
reloads() { # COUNT
	[ "$(grep -c 'level=info event=reload$' 1.log)" -ge "$1" ]
}
for count in 1 2; do
	kill -s HUP "$(cat 1.pid)"
	wait_for 60 reloads $count
	sed -i s/far1/other/ 1.conf
done
is "only a changed listener needs a restart" \
    "$(grep -c 'event=reload.restart settings=kafka-listener' 1.log)" 1

# ---- TLS and logins ---------------------------------------------------------

if ! command -v kcat >/dev/null; then
	skip "TLS and logins" "kcat is missing"
	end
fi
{ raftctl cert init && raftctl cert server 1 "$ip"; } >certs.log 2>&1
raftd -n 1 -d "$T/tls" --bootstrap "1=unix:$T/p" --kafka-login \
    --kafka "$ip:0" --kafka-listener "near=$ip:19294" \
    --client-tls-ca certs/1/client-ca.pem --client-tls-cert certs/1/server.pem \
    --client-tls-key certs/1/server.pem 2>tls.log &
child $!
RAFT_ENDPOINTS=$T/tls/raftd.sock
raftctl -t 60s wait healthy >/dev/null
echo correct-horse | raftctl -t 20s user add alice
lists() { # OPTION...
	timeout 20 kcat -b "$ip:19294" -L -J -m 2 \
	    -X ssl.ca.location=certs/1/client-ca.pem "$@" 2>&1 |
	    grep -q "\"name\":\"$ip:19294\""
}
cannot_list() { ! lists "$@"; }
ok "a client logs in at a named listener" wait_for 60 lists \
    -X security.protocol=sasl_ssl -X sasl.mechanism=PLAIN \
    -X sasl.username=alice -X sasl.password=correct-horse
ok "the listener requires TLS" cannot_list
ok "the listener requires a login" cannot_list -X security.protocol=ssl
end
