#!/bin/sh
# test_patroni.sh: Patroni keeps exactly one primary among three PostgreSQL
# servers that use raftd --gateway.  All of them run in a separate network
# namespace.
#
#	test_patroni.sh [etcd]	use etcd instead, to compare a failure
# long: waits several times for a primary's key to expire
# seconds: 1500 on a busy machine
if [ -z "${OWN_NETWORK:-}" ] && unshare -n true 2>/dev/null; then
	OWN_NETWORK=1 exec unshare -n "$0" "$@"
fi
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

if [ -z "${OWN_NETWORK:-}" ]; then
	skip "Patroni" "needs root"
	end
fi
needs_programs "Patroni" "$unpacked/usr/bin/patroni"
ip link set lo up
# PostgreSQL refuses to run as root, and other users may not reach this clone.
chmod 711 "$T"
(cd "$unpacked" && cp -a --parents usr/bin/patroni usr/lib/python3 \
    usr/lib/postgresql usr/share/postgresql "$T") || exit 73
postgres=$(echo "$T"/usr/lib/postgresql/*/bin)

# ---- the store: raftkit or etcd ---------------------------------------------

# Each store has the members 1, 2 and 3, and the same functions.
raftkit_begin() {
	lab -n 3 -- --gateway 127.0.0.1:0
	hosts=$(for i in 1 2 3; do
		raftctl -t 20s -s "$(client_of $i)" status -j | jq -r .gateway
	done | paste -sd , -)
}
raftkit_healthy() { raftctl -t 5s wait healthy; }
raftkit_leader() { leader; }
raftkit_kill() { raftlab kill "$1"; }
raftkit_start() { raftlab start "$1"; }
raftkit_get() { raftctl -t 5s get "$1"; }
raftkit_end() { raftlab down; }

etcd_begin() {
	hosts=127.0.0.1:2179,127.0.0.1:2279,127.0.0.1:2379
	for i in 1 2 3; do etcd_start $i; done
}
etcd_start() { # MEMBER
	etcd --name "$1" --data-dir "etcd$1" --initial-cluster-state new \
	    --initial-cluster "$(for i in 1 2 3; do
		echo "$i=http://127.0.0.1:2${i}80"
	done | paste -sd , -)" \
	    --initial-advertise-peer-urls "http://127.0.0.1:2${1}80" \
	    --listen-peer-urls "http://127.0.0.1:2${1}80" \
	    --advertise-client-urls "http://127.0.0.1:2${1}79" \
	    --listen-client-urls "http://127.0.0.1:2${1}79" \
	    >>"etcd$1.log" 2>&1 &
	child $!
	eval "etcd$1=$!"
}
# Run etcdctl against all members.  It skips members that do not respond.
etcd_ask() { # ARGUMENTS
	ETCDCTL_API=3 etcdctl --endpoints "$hosts" --command-timeout 5s "$@" \
	    2>>etcdctl.log
}
etcd_healthy() { etcd_ask endpoint health; }
etcd_leader() {
	etcd_ask endpoint status -w json | jq -r '.[] |
	    select(.Status.leader == .Status.header.member_id) |
	    .Endpoint[11:12]'
}
etcd_kill() { eval "kill -s KILL \$etcd$1"; }
etcd_get() { etcd_ask get --print-value-only "$1"; }
etcd_end() { kill -s KILL "$etcd1" "$etcd2" "$etcd3" 2>/dev/null; }

# ---- three PostgreSQL servers -----------------------------------------------

# Patroni's REST API listens on port 800N, PostgreSQL on port 540N.
configure() { # N
	install -d -o nobody -m 700 "pg$1"
	cat >"pg$1/patroni.yml" <<-END
	scope: test
	name: pg$1
	restapi: {listen: 127.0.0.1:800$1, connect_address: 127.0.0.1:800$1}
	etcd3: {hosts: [$hosts]}
	bootstrap:
	  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 9}
	  initdb: [{encoding: UTF8}, {auth: trust}, no-sync]
	  pg_hba:
	    - host all all 127.0.0.1/32 trust
	    - host replication all 127.0.0.1/32 trust
	postgresql:
	  listen: 127.0.0.1:540$1
	  connect_address: 127.0.0.1:540$1
	  data_dir: $PWD/pg$1/data
	  bin_dir: $postgres
	  pgpass: $PWD/pg$1/pgpass
	  authentication:
	    superuser: {username: postgres}
	    replication: {username: copier}
	  parameters:
	    unix_socket_directories: $PWD/pg$1
	    fsync: 'off'
	    shared_buffers: 16MB
	END
	chown nobody "pg$1/patroni.yml"
}
start() { # N
	PYTHONPATH=$T/usr/lib/python3/dist-packages setpriv --reuid nobody \
	    --regid nogroup --clear-groups "$T/usr/bin/patroni" \
	    "$PWD/pg$1/patroni.yml" >>"patroni$1.log" 2>&1 &
	child $!
	eval "patroni$1=$!"
}
sql() { # N STATEMENT
	PGCONNECT_TIMEOUT=5 timeout 20 "$postgres/psql" -h 127.0.0.1 -p "540$1" \
	    -U postgres -d postgres -qAtc "$2" 2>/dev/null
}
is_primary() { # N
	[ "$(sql "$1" 'select pg_is_in_recovery()')" = f ]
}
# Print the servers that accept writes.  Query each of them twice, so that a
# failover between two queries does not look like two primaries.
primaries() {
	found=
	for n in 1 2 3; do
		is_primary $n && found="$found $n"
	done
	for n in $found; do
		is_primary "$n" && echo "$n"
	done | xargs
}
has_one() { # sets $primary
	primary=$(primaries)
	case $primary in [123]) ;; *) return 1 ;; esac
}
has_copies() { # COUNT
	[ "$(sql "$primary" \
	    "select count(*) from pg_stat_replication
		where state = 'streaming'")" = "$1" ]
}
# Check that the table has COUNT rows on each server N.
has_rows() { # COUNT N...
	want=$1
	shift
	for n; do
		[ "$(sql "$n" 'select count(*) from t')" = "$want" ] || return 1
	done
}
# Kill Patroni and PostgreSQL, as when a machine fails.
kill_node() { # N
	eval "kill -s KILL \$patroni$1 \$(head -n 1 pg$1/data/postmaster.pid)"
}
logs() {
	tail -n 12 patroni?.log | cut -c 1-300 | sed 's/^/#   /'
}

write() { # NUMBER
	has_one && sql "$primary" "insert into t values ($1) on conflict do nothing"
}
has_another() { has_one && [ "$primary" != "$first" ]; }
has_leader() { [ -n "$("${store}_leader")" ] && [ "$("${store}_leader")" != "$old" ]; }
# Check that the status key has changed.  Patroni updates it in each loop.
is_renewed() { [ "$("${store}_get" /service/test/status)" != "$status" ]; }
has_all() { has_one && has_rows 4 "$primary"; }
all_gone() { gone "$patroni1" "$patroni2" "$patroni3"; }

# ---- failures ---------------------------------------------------------------

round() { # raftkit | etcd
	store=$1
	install -d -m 711 "$T/$store"
	cd "$T/$store" || exit 71
	"${store}_begin"
	ok "$store: the store becomes healthy" wait_for 60 "${store}_healthy"
	for i in 1 2 3; do
		configure $i
		start $i
	done
	ok "$store: a primary is elected" wait_for 240 has_one || logs
	ok "$store: two standbys stream from the primary" \
	    wait_for 240 has_copies 2 || logs
	while sleep 0.3; do
		echo "primaries: $(primaries)"
	done >seen 2>/dev/null &
	looker=$!
	child $looker

	first=$primary
	others=$(echo 1 2 3 | tr -d "$first")
	ok "$store: the primary creates a table" sql "$first" \
	    'create table t (n int primary key)'
	ok "$store: the primary accepts a row" wait_for 60 write 1
	# shellcheck disable=SC2086 # two numbers
	ok "$store: both standbys get the row" wait_for 60 has_rows 1 $others
	kill_node "$first"
	ok "$store: another server becomes primary after a kill" \
	    wait_for 240 has_another || logs
	ok "$store: the new primary accepts a row" wait_for 60 write 2
	start "$first"
	ok "$store: the old primary restarts and gets all rows" \
	    wait_for 240 has_rows 2 "$first" || logs

	old=$("${store}_leader")
	"${store}_kill" "$old"
	ok "$store: the store elects a new leader after a kill" \
	    wait_for 60 has_leader
	for i in 3 4; do
		status=$("${store}_get" /service/test/status)
		ok "$store: the primary accepts row $i after the kill" \
		    wait_for 60 write $i
		ok "$store: Patroni updates its status after row $i" \
		    wait_for 240 is_renewed || logs
	done
	ok "$store: one primary has all four rows" \
	    wait_for 60 has_all || logs
	"${store}_start" "$old"
	ok "$store: the store is healthy after a restart" \
	    wait_for 60 "${store}_healthy"

	first=$primary
	kill_node "$first"
	"${store}_kill" "$("${store}_leader")"
	ok "$store: failover works if the primary and store leader die" \
	    wait_for 240 has_another || logs
	# A busy machine allows only a few samples.
	ok "$store: at least 3 samples show one primary" \
	    [ "$(grep -c ': [123]$' seen)" -ge 3 ]
	is "$store: no sample shows two primaries" "$(grep ': . ' seen)" ""

	kill "$looker"
	for i in 1 2 3; do
		eval "kill -s TERM \$patroni$i" 2>/dev/null
	done
	ok "$store: Patroni exits after SIGTERM" wait_for 60 all_gone || logs
	"${store}_end"
}

round "${1:-raftkit}"
end
