#!/bin/sh
# test_kafka_cut_off.sh: Kafka clients leave a server that is cut off from the
# other servers, even if they know only its address.
# long: waits for several election timeouts
# no-tls: kcat has no certificate
. "$(dirname "$0")/../../common/lib.sh"
own_network "clients of a server that is cut off"
needs "clients of a server that is cut off" iptables
if ! command -v kcat >/dev/null; then
	skip "clients of a server that is cut off" "kcat is missing"
	end
fi
small_segments

lab -n 3 --tcp -- --kafka 127.0.0.1:0 --election 1s
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
write() { # BROKERS VALUE
	echo "$2" | timeout 100 kcat -b "$1" -P -t news -p 0 -E 2>>"$T/err"
}
has_read() { # VALUE
	grep -qx "$1" "$T/alone" && grep -qx "$1" "$T/member"
}
ok "a producer writes a record" write "$(kafka_of 1 2 3)" before
leader_of() { # BROKER
	timeout 20 kcat -b "$1" -L -t news -J | jq -r '.topics[0].partitions[] |
	    select(.partition == 0 and .leader > 0).leader' | grep .
}
wait_for 60 leader_of "$(kafka_of 1)"
cut=$(leader_of "$(kafka_of 1)")
broker=$(kafka_of "$cut")

# Without the server's help, this Fetch would outlast the test.
kcat -b "$broker" -C -t news -p 0 -o beginning -u -E \
    -X fetch.wait.max.ms=58000 >"$T/alone" 2>>"$T/err" &
child $!
kcat -b "$broker" -G readers -X auto.offset.reset=earliest -u -E news \
    >"$T/member" 2>>"$T/err" &
child $!
ok "two consumers read it" wait_for 60 has_read before

faults isolate "$cut" >/dev/null
omits_itself() {
	timeout 20 kcat -b "$broker" -L -J | jq_true --argjson cut "$cut" '
	    [.brokers[].id] | sort == [1, 2, 3] - [$cut]'
}
ok "the server that is cut off lists only the other servers" \
    wait_for 60 omits_itself
ok "a new producer finds them through this server" write "$broker" after
ok "both consumers move, and read the new record" wait_for 40 has_read after ||
    show "$T/err"
if npm_packages; then
	ok "a new producer of kafkajs also finds the other servers" \
	    timeout 60 node "$top/tests/interop/kafka/kafka_send.js" \
	    "$broker" news node
else
	skip "kafkajs" "it is not installed"
fi

faults heal >/dev/null
lists_itself() {
	timeout 20 kcat -b "$broker" -L -J | jq_true '.brokers | length == 3'
}
ok "the server serves clients again after the fault" wait_for 60 lists_itself
end
