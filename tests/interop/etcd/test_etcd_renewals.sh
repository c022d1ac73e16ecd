#!/bin/sh
# test_etcd_renewals.sh: etcd clients renew many leases in one stream.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python sys)
if [ -z "$python" ]; then
	skip "renewals of etcd clients" "python3 is missing"
	end
fi
# Start a server.  Clients of its gateway may write only keys below mine/.
server() { # NAME
	name=$1
	raftd -n 1 -d "$T/$name" --bootstrap "1=unix:$T/$name.p" \
	    -c "unix:$T/$name.c" --access "$T/access" --gateway 127.0.0.1:0 \
	    2>>"$T/log" &
	pid=$!
	child $pid
	export RAFT_ENDPOINTS="unix:$T/$name.c" RAFT_TIMEOUT=30s
	raftctl wait ready
	at=http://$(raftctl status -j | jq -r .gateway)
	mine=$(raftctl lease grant 101s)
	empty=$(raftctl lease grant 102s)
	other=$(raftctl lease grant 103s)
	absent=$(raftctl lease grant 104s)
	raftctl put --lease "$mine" mine/a x
	raftctl put --lease "$other" other/a x
	raftctl lease revoke "$absent" >/dev/null
}
# Send all renewals at once.  Print the responses, and then the gRPC status.
renew() { # TIMES ID...
	"$python" "$top/tests/interop/etcd/keepalive.py" write "$@" >"$T/in"
	curl -s -m 60 --http2-prior-knowledge -D "$T/head" \
	    -H 'content-type: application/grpc' --data-binary "@$T/in" \
	    "$at/etcdserverpb.Lease/LeaseKeepAlive" |
	    "$python" "$top/tests/interop/etcd/keepalive.py" read
	tr -d '\r' <"$T/head" | sed -n 's/^grpc-status: /status /p'
}
renew_three() { # TIMES
	renew "$1" "$mine" "$absent" "$empty"
}
# Print the output that renew_three must have.
expected() { # TIMES
	seq "$1" | sed "s/.*/$mine=101\\n$absent=0\\n$empty=102/"
	echo status 0
}
commit() { raftctl status -j | jq .commit; }
# Succeed if the gateway renews 300 leases with few log entries.
uses_batches() {
	before=$(commit)
	renew_three 100 && [ $(($(commit) - before)) -lt 100 ]
}
stop() { kill "$pid" && wait "$pid"; }
printf '%s\n' "uid:$(id -u) admin" '* write 1 mine/' >"$T/access"

server new
ok "the gateway renews many leases with one log entry" wait_for 30 uses_batches
before=$(commit)
is "30000 renewals in one stream get their responses in order" \
    "$(renew_three 10000 | cksum)" "$(expected 10000 | cksum)"
ok "30000 renewals need less than 10000 log entries" \
    [ $(($(commit) - before)) -lt 10000 ]
is "a lease with a forbidden key ends the stream after earlier responses" \
    "$(renew 1 "$mine" "$empty" "$other" "$mine" | xargs)" \
    "$mine=101 $empty=102 status 7"
is "a renewal as JSON gets its response" \
    "$(curl -s "$at/v3/lease/keepalive" -d "{\"ID\": $empty}" |
    jq -r .result.TTL)" 102
ok "the server exits without an error" stop
is "the log has no sanitizer or assertion error" \
    "$(grep -E 'Sanitizer|runtime error|Assertion' "$T/log")" ""
end
