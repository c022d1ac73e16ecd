#!/bin/sh
# whole_cluster.sh: give a cluster data of every kind, and check that a restored
# backup has it.  Source it after lib.sh.
#
#	fill_cluster		before the backup
#	outrun_backup		after it: consumers read records that it lacks
#	check_restored		in the restored cluster
#
# raftctl must reach the cluster, and $brokers has its Kafka addresses.  kcat
# uses the certificate in RAFT_TLS_CERT, if there is one.
# shellcheck disable=SC2154 # the test sets $brokers

kafka_client() { # OPTION...
	[ -z "${RAFT_TLS_CERT:-}" ] || set -- -X security.protocol=ssl \
	    -X "ssl.ca.location=$RAFT_TLS_CA" \
	    -X "ssl.certificate.location=$RAFT_TLS_CERT" \
	    -X "ssl.key.location=$RAFT_TLS_KEY" "$@"
	timeout 90 kcat -q -b "$brokers" "$@"
}

# Append these numbers to a topic of each kind.
produce_all() { # FIRST LAST
	seq "$1" "$2" >"$T/produced"
	kafka_client -P -t orders -p 0 <"$T/produced" &&
	    raftctl -g logs append web <"$T/produced" &&
	    raftctl -g second append news <"$T/produced"
}

# Print a line of new records for each consumer with a stored position.
consume_inside() {
	kafka_client -G billing -X auto.offset.reset=earliest -e orders | xargs
	raftctl -g logs tail -o text --reader audit web | xargs
	raftctl -g second tail -o text --reader audit news | xargs
}

# Do the same for the consumers that keep their positions in files.
consume_outside() {
	kafka_client -C -t orders -p 0 -o "$(cat "$T/orders.offset")" -e \
	    -X auto.offset.reset=error -f '%o %s\n' |
	    awk -v file="$T/orders.offset" '{ print $2; next_offset = $1 + 1 }
		END { if (NR > 0) printf "%.0f\n", next_offset >file }' | xargs
	raftctl -g logs tail -o text --cursor "$T/web.cursor" web | xargs
}

describe_cluster() {
	raftctl -j get --prefix whole/ | jq -c '[.key, .value, .lease]'
	raftctl -j lease show "$whole_lease" | jq .ttl_ms
	raftctl -g second -o text get color
	raftctl -j job ls mail | jq -c '[.id, .value, .state]'
	raftctl -j user ls
	raftctl -j topic show orders | jq -c '[.kind, .partitions, .settings]'
	kafka_client -C -t orders -c 30 | xargs
	raftctl -g logs tail -o text --all --count 30 web | xargs
}

write_all_kinds() {
	raftctl group add second && raftctl group add --streams logs &&
	    raftctl put whole/plain value &&
	    raftctl -g second put color green &&
	    whole_lease=$(raftctl -o text lease grant 1h) &&
	    raftctl put --lease "$whole_lease" whole/leased token &&
	    seq 3 | raftctl job add mail &&
	    echo correct-horse | raftctl user add alice &&
	    produce_all 1 20 && raftctl topic set --keep forever orders
}

# Print the numbers on one line for each of COUNT consumers.
expect_lines() { # COUNT NUMBER...
	whole_count=$1
	shift
	seq "$whole_count" | sed "s/.*/$*/"
}

# shellcheck disable=SC2046 # numbers
fill_cluster() {
	ok "clients write data of every kind" write_all_kinds
	is "consumers read the first records, and store their positions" \
	    "$(consume_inside)" "$(expect_lines 3 $(seq 20))"
	ok "producers write more records" produce_all 21 30
	describe_cluster >"$T/whole.before"
	like "the cluster shows all that data" \
	    "$(tr '\n' ' ' <"$T/whole.before")" \
	    '*whole/leased*whole/plain*3600000*green*"3"*alice*kafka* 30 1 * 30 '
}

# shellcheck disable=SC2046 # numbers
outrun_backup() {
	echo 0 >"$T/orders.offset"
	ok "producers write records that the backup lacks" produce_all 31 50
	is "consumers read them" \
	    "$(consume_outside)" "$(expect_lines 2 $(seq 50))"
}

# shellcheck disable=SC2046 # numbers
check_restored() {
	is "keys, leases, groups, jobs, users and topics are back" \
	    "$(describe_cluster)" "$(cat "$T/whole.before")"
	ok "producers write to the restored cluster" produce_all 51 80
	is "stored positions lead to the unread and the new records" \
	    "$(consume_inside)" "$(expect_lines 3 $(seq 21 30) $(seq 51 80))"
	consume_outside >"$T/consumed"
	is "a Kafka consumer ahead of the backup gets each new record" \
	    "$(sed -n 1p "$T/consumed")" "$(seq 51 80 | xargs)"
	like "a cursor ahead of the backup gets each new record" \
	    "$(sed -n 2p "$T/consumed")" "*$(seq 51 80 | xargs)"
	is "a worker runs the jobs" \
	    "$(raftctl job run --drain --xargs mail -- echo | xargs)" "1 2 3"
}
