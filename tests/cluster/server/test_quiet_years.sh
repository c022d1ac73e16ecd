#!/bin/sh
# test_quiet_years.sh: three servers with TLS and their clients run for two
# years on a moved clock.  Each quarter has one round of work, nine quiet days,
# and a change of the date.  QUIET_DAYS=92 lets all days pass on all clocks.
# long: needs etcdctl, and lets two years pass
# seconds: 900 on a busy machine
# no-tls: it always uses TLS
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"
needs_programs "two quiet years" etcdctl
if ! kafka_python=$(find_python confluent_kafka); then
	skip "two quiet years" "python3-confluent-kafka is missing"
	end
fi
. "$top/tests/cli/library/common.sh"
quiet_days=${QUIET_DAYS:-9}

# The program holds a lock, and writes and watches a key for each line.
sed 's/LOCK, 60000/LOCK, 86400000/' "$here/lines.c" >lines.c
version=$(sed -n 's/^VERSION = //p' "$top/Makefile")
ln -s "$build/lib/libraftkit.so.$version" libraftkit.so.1
# shellcheck disable=SC2086 # words
ok "the program with the library builds" "$cc" $sanitize \
    -I"$top/raftctl/lib/public" -o lines lines.c libraftkit.so.1 \
    -Wl,-rpath,"$T" || end

. "$top/tests/common/moved_clock.sh"
lab -n 3 --tls
raftctl -t 60s group add --streams shop >/dev/null
raftctl -t 60s -g shop wait healthy
# Kafka starts only now, so that it uses this group and creates no others.
export RAFT_SLOW_REQUEST=0s RAFT_GATEWAY=127.0.0.1:0 RAFT_KAFKA=127.0.0.1:0
# A watch can be disconnected for days while the clocks race.
export RAFT_HISTORY=$((2 * quiet_days))d
long_timeouts
brokers=$(kafka_of 1 2 3)
gateways=$(for i in 1 2 3; do echo "https://$(gateway_of $i)"; done)
keep_kafka_ports 1 2 3
keep_gateway_ports 1 2 3

is_healthy() {
	pass_time 1m && raftctl -t 2s wait healthy &&
	    raftctl -t 2s -g shop wait healthy
}
has_mark() { grep -q "\"mod_revision\":$mark," etcd.out; }
restart_all() {
	# The history will begin at a snapshot, so move etcdctl's position on.
	mark=$(raftctl -t 30s -j put etcd/mark '' | jq .rev)
	wait_for 120 has_mark || return
	for server in 1 2 3; do
		raftlab stop $server && raftlab start $server &&
		    wait_for 120 is_healthy || return
	done
}
wait_for 120 is_healthy

# ---- clients ----------------------------------------------------------------

# The clocks of etcdctl and librdkafka cannot be moved.  They read their
# certificate only once, and do not check that of a server.
raftctl cert client foreign --valid 3000d -d "$RAFT_LAB/tls" >/dev/null
cp "$RAFT_LAB/tls/foreign/client.pem" foreign.pem
ETCDCTL_ENDPOINTS=$(echo "$gateways" | paste -sd ,)
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS \
    ETCDCTL_CERT="$T/foreign.pem" ETCDCTL_KEY="$T/foreign.pem" \
    ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_DIAL_TIMEOUT=60s \
    ETCDCTL_COMMAND_TIMEOUT=60s

clients=
# Start a client that reads NAME.in as it grows, and writes NAME.out.
start() { # NAME COMMAND...
	name=$1
	shift
	: >"$name.in"
	mkfifo "$name.pipe"
	tail -n +1 -f "$name.in" >"$name.pipe" &
	child $!
	"$@" <"$name.pipe" >"$name.out" 2>"$name.err" &
	child $!
	clients="$clients $!:$name"
}
stopped_clients() {
	for client in $clients; do
		! gone "${client%:*}" ||
		    echo "${client#*:}: $(tail -n 1 "${client#*:}.err")"
	done
}
show_errors() { note "$(grep -v retrying ./*.err | tail -n 20)"; }
holders() {
	raftctl -t 30s -j lock --list | jq -r '"\(.name):\(.token)"' | xargs
}
has_both_locks() { [ "$(holders | wc -w)" -eq 2 ]; }

etcd_events() { grep '^{' etcd.out | jq -c '.Events[]?.kv'; }
# etcdctl exits if its server has no leader.  Resume after the last event.
watch_etcd() {
	while :; do
		last=$(etcd_events | jq -s "[$rev, .[].mod_revision] | max")
		setpriv --pdeathsig KILL \
		    etcdctl -w json watch --rev $((last + 1)) --prefix etcd/
		sleep 0.2
	done
}

rev=$(raftctl -t 30s -j put started yes | jq .rev)
start appender raftctl -g shop append orders
start reader raftctl -g shop tail -f --reader billing orders
start watch raftctl -j watch --since "$rev" --prefix etcd/
start lock raftctl lock --ttl 24h backup -- cat
start jobs raftctl job add mail
start worker raftctl job run --xargs mail -- echo
start library ./lines
start etcd watch_etcd
start kafka env LD_PRELOAD= "$kafka_python" \
    "$top/tests/cluster/server/quiet_kafka.py" "$brokers" foreign.pem
wait_for 60 has_both_locks
tokens=$(holders)

received() { # NAME
	case $1 in
	watch) jq -r '.value // empty' watch.out ;;
	library) sed 's/.*: //' library.out ;;
	etcd) etcd_events | jq -r '.value // empty | @base64d' ;;
	*) cat "$1.out" ;;
	esac | xargs
}
# Print the receivers that have not received each round exactly once.
wrong_receivers() {
	for name in reader watch worker library etcd kafka; do
		[ "$(received $name)" = "$(seq "$round" | xargs)" ] ||
		    echo "$name: $(received $name)"
	done
}
has_finished_round() {
	[ -z "$(wrong_receivers)" ] &&
	    RAFT_GROUP=shop "$python" "$top/tests/common/rpc.py" \
		"$(client_of 1)" call stream.positions '["audit", {}]' |
	    jq_true ".[1].readers[0].positions[0][2] == $round"
}
round=0
work() {
	round=$((round + 1))
	for name in appender jobs library kafka; do
		echo $round >>$name.in
	done
	etcdctl put etcd/$round $round >/dev/null
	wait_for 120 has_finished_round
	is "round $round: each client runs, and has received each round once" \
	    "$(stopped_clients)$(wrong_receivers)" "" && return
	show_errors
	end
}

# ---- two years --------------------------------------------------------------

memory_mb() { # of all processes of all servers
	for server in $(raftlab ps -j | jq .pid); do
		ps -o rss= -p "$server" --ppid "$server"
	done | awk '{ sum += $1 } END { print int(sum / 1024) }'
}
disk_mb() { du -smc "$RAFT_LAB"/[123] | awk 'END { print $1 }'; }
# Write 20 MB of keys and of records, which are not needed for long.
burst() {
	yes "personal$(printf '%019992d' 0)" | head -n 1000 >burst
	raftctl -t 60s append burst <burst &&
	    raftctl -t 60s topic rm burst &&
	    raftctl -t 60s -g shop append burst <burst &&
	    raftctl -t 60s -g shop topic set --keep 7d burst
}
renew_certificates() {
	# shellcheck disable=SC2046 # words
	raftctl cert renew --all -d "$RAFT_LAB/tls" &&
	    kill -s HUP $(raftlab ps -j | jq .pid)
}

for quarter in 1 2 3 4 5 6 7 8; do
	work
	case $quarter in
	3)
		memory=$(memory_mb) disk=$(disk_mb)
		ok "the servers accept a burst of data" burst
		memory_peak=$(memory_mb) disk_peak=$(disk_mb)
		;;
	7) ok "the certificates are renewed" renew_certificates ;;
	esac
	# shellcheck disable=SC2046 # words
	ok "quarter $quarter passes" env PYTHONPATH="$top/tests/common" \
	    "$python" -B "$top/tests/cluster/server/quiet_days.py" \
	    "$quiet_days" $((92 - quiet_days)) \
	    $(raftlab ps -j | jq -r .client) || { show_errors && end; }
	# After this restart, the servers run for more than 2^32 milliseconds.
	[ $quarter -ne 1 ] || ok "the servers restart in turn" restart_all
done

# Spare segments and buffers remain, but their size has a limit.
has_shrunk() { # BEFORE PEAK NOW
	[ $((2 * ($3 - $1))) -le $(($2 - $1)) ]
}
note "MB of memory: $memory, with the burst $memory_peak, now $(memory_mb)"
note "MB of disk: $disk, with the burst $disk_peak, now $(disk_mb)"
ok "most memory of the burst is free again" \
    has_shrunk "$memory" "$memory_peak" "$(memory_mb)"
ok "most disk space of the burst is free again" \
    has_shrunk "$disk" "$disk_peak" "$(disk_mb)"
is "no file contains deleted data" \
    "$(grep -rl personal0 "$RAFT_LAB"/[123] | xargs)" ""

# The certificates with which the clients have started are now expired.
ok "the servers restart in turn again" restart_all
work
is "the locks have never changed hands" "$(holders)" "$tokens"
is "the topic has each line once" \
    "$(raftctl -t 30s -g shop tail --all orders | xargs)" "$(seq 9 | xargs)"
is "the reader has kept its position" \
    "$(raftctl -t 30s -g shop tail --reader billing orders)" ""
ok "the servers have the same keys" same_hash
ok "the servers have the same records" same_hash -g shop
end
