#!/bin/sh
# full_tables.sh: shared functions of the tests of fixed tables.  Source it
# after lib.sh.

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "fixed tables" "there is no python3-msgpack"
	end
fi
export RAFT_TIMEOUT=30s

# Request entries at server 1, and print how many were accepted.
fill() { # TABLE FIRST END
	"$python" "$top/tests/cli/monitor/fill_table.py" "$(client_of 1)" "$@"
}

# Start a client that keeps its entries.  Set $holder to its process ID, and
# $held to the number of entries.
hold() { # ADDRESS TABLE FIRST END
	: >"$T/held"
	"$python" "$top/tests/cli/monitor/fill_table.py" "$@" >"$T/held" &
	holder=$!
	child $holder
	wait_for 120 test -s "$T/held"
	# shellcheck disable=SC2034
	held=$(cat "$T/held")
}

# Print the HTTP status of a page of server 1, and save the page in $T/page.
page() { # PATH
	curl -s -m 30 -o "$T/page" -w '%{http_code}' "http://$(raftctl \
	    -s "$(client_of 1)" status -j | jq -r .http)$1"
}

ratio() { # TABLE [PREFIX-OF-THE-PATH]
	page "${2-}/metrics" >/dev/null
	sed -n "s/^raftd_table_fill_ratio{table=\"$1\"} //p" "$T/page"
}

ratio_is() { # TABLE RATIO
	[ "$(ratio "$1")" = "$2" ]
}

# Print the findings of a command about tables, as "OK WHAT: DETAIL".
findings() { # health|doctor
	patient -j "$1" | jq -r 'select(.detail | contains("the table ")) |
	    "\(.ok) \(.what): \(.detail)"'
}

logged() { # EVENT TABLE
	grep -c "event=$1 table=$2 " "$RAFT_LAB/1.log"
}
