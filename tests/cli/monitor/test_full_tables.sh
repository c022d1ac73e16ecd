#!/bin/sh
# test_full_tables.sh: the fixed tables of a server, its groups and its gateways
# are reported as soon as they refuse a user, and others are not.
# check-all: fills several tables
# no-tls: holds connections that send nothing
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/monitor/full_tables.sh"
small_segments

is_reported() { # TABLE
	like "health reports the table $1" "$(findings health)" \
	    "false server 1: the table '$1' is full *"
	names_user "$1"
}

names_user() { # TABLE
	like "doctor names the largest user of $1" \
	    "$(patient -j doctor | jq -r 'select(.what == "users").detail')" \
	    "*largest user of table '$1' * is *[0-9], with *[0-9][0-9] *--users*"
}

# Wait for less time than the long polls do.
release() { # TABLE
	kill "$holder"
	ok "the problem of $1 ends with its client" \
	    wait_for 30 status_shows '.problems + .warnings == []'
}

echo "uid:$(id -u) admin" >"$T/access"
lab -n 1 -- --http 127.0.0.1:0 --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 \
    --access "$T/access" --connections 100 --election 5s
raftctl group add --streams logs >/dev/null
raftctl wait healthy >/dev/null

wait_for 30 ratio_is gateway_connections 0
wait_for 30 ratio_is kafka_connections 0
page /groups/metrics >/dev/null
is "raftkit-operations(7) lists exactly the existing tables" \
    "$(sed -n '/^\.Ss A table is full/,/^\.Ss/s/^\.It Li \([a-z_]*\).*/\1/p' \
    "$top/man/raftkit-operations.7" | sort | xargs)" \
    "$(sed -n 's/^raftd_table_fill_ratio{.*table="\([a-z_]*\)".*/\1/p' \
    "$T/page" | sort -u | xargs)"

# ---- a table that evicts is normally full -----------------------------------

is "more sessions begin than fit" "$(fill sessions 0 68000)" 68000
is "nothing is reported" "$(findings doctor)" ""

# ---- one user fills its share -----------------------------------------------

for table in watches long_polls; do
	hold "$(client_of 1)" $table 0 64000
	is "one user gets its share of $table" "$held" 63488
	is_reported $table
	release $table
done

# ---- connections ------------------------------------------------------------

hold "$(client_of 1)" connections 0 100
is_reported connections
release connections

hold "$(gateway_of 1)" connections 0 100
wait_for 30 ratio_is gateway_connections 1
is_reported gateway_connections
kill -9 "$(sed -n 's/.*event=gateway.start pid=//p' "$RAFT_LAB/1.log")"
ok "a new gateway replaces the report of the former" \
    wait_for 30 ratio_is gateway_connections 0
release gateway_connections

hold "$(kafka_of 1)" connections 0 100
wait_for 30 ratio_is kafka_connections 1
is_reported kafka_connections
release kafka_connections

# ---- another group ----------------------------------------------------------

fill_logs() { # TABLE FIRST END
	(RAFT_GROUP=logs && export RAFT_GROUP && fill "$@")
}
fill_logs partitions 0 1024 >/dev/null
is "the group counts its partitions" "$(ratio partitions /groups/logs)" 0.0625
fill_logs readers 0 52429 >/dev/null
like "doctor shows the warning of another group" "$(findings doctor)" \
    "true group logs: on server 1: the table 'readers' is nearly full *"
names_user readers
ok "the cluster is still healthy" raftctl wait healthy
is "a stream group gets 65536 readers" "$(fill_logs readers 52429 66000)" 13107
like "doctor shows the problem" "$(findings doctor)" \
    "false group logs: on server 1: the table 'readers' is full *"
is "the group has the metric" "$(ratio readers /groups/logs)" 1
ok "the log names the group" wait_for 30 \
    grep -q 'in=logs event=table_full table=readers ' "$RAFT_LAB/1.log"
is "the server stays in sync" "$(page /groups/syncz)" 200
raftctl -g logs topic rm n0 >/dev/null
ok "the problem ends when the readers are deleted" raftctl wait healthy

# ---- request IDs stay for a day, so they come last --------------------------

is "one user takes request IDs" "$(fill request_ids 0 63487)" 63487
like "below its share, health only warns" "$(findings health)" \
    "true server 1: the table 'request_ids' is nearly full *"
is "the user gets its last ID, and no other" \
    "$(fill request_ids 63487 63488) $(fill request_ids 63488 63489)" "1 0"
is_reported request_ids
end
