#!/bin/sh
# test_tracing.sh: servers write the spans of sampled requests as OTLP.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "tracing" "python3-msgpack is missing"
	end
fi

parent() { # TRACE [FLAGS]
	printf '00-%032x-%016x-%s' "$1" 1 "${2-01}"
}
# Print a trace as a tree.
tree() { # TRACE
	"$python" "$top/tests/cli/monitor/spans.py" "$1" "$T"/spans*.json 2>&1
}
has_tree() { # TRACE PATTERN
	tree "$1" >"$T/tree" && grep -qxE "$2" "$T/tree"
}
traced() { # NAME TRACE PATTERN
	ok "$1" wait_for 20 has_tree "$2" "$3" || show "$T/tree"
}
lines_of() { # TRACE
	cat "$T"/spans*.json | grep -c "$(printf '"traceId":"%032x"' "$1")"
}
metric() { # NAME
	curl -s -m 10 "http://$http/metrics" | sed -n "s/^raftd_trace_$1_total //p"
}
write='\(queue replication\(sync( sync)+\) apply answer\)'
# A pattern for a write that the follower $near forwards to the leader $far.
forwarded() { # METHOD
	echo "$1@$near\\(queue forward\\($1@$far$write\\) answer\\)"
}

# All servers share one file, as the processes of a server's groups do.
lab -n 3 -- --trace-file "$T/spans.json" --election 2s --http 127.0.0.1:0 \
    --gateway 127.0.0.1:0
raftctl wait healthy >/dev/null
far=$(leader) near=$(follower)
at_far=$(client_of "$far") at_near=$(client_of "$near")
gateway=$(gateway_of "$near")
http=$(raftctl -s "$at_far" status -j | jq -r .http)

# ---- raftctl ----------------------------------------------------------------

TRACEPARENT=$(parent 1) raftctl -s "$at_far" put secret-key secret-value
traced "a write has a span for each step" 1 "put@$far$write"
TRACEPARENT=$(parent 2) raftctl -s "$at_near" -j --explain put k v \
    >"$T/out" 2>"$T/err"
traced "the leader's spans are nested in the follower's" 2 "$(forwarded put)"
ok "--explain still gets the times of the leader" \
    jq_true '.explain.stores | length >= 2' "$T/err"
TRACEPARENT=$(parent 3) raftctl -s "$at_near" get secret-key >/dev/null
traced "a read has a span for each step" 3 \
    "get@$near\\(queue confirm apply answer\\)"
TRACEPARENT=$(parent 12) raftctl -s "$at_far" lease revoke 77 2>/dev/null
traced "a negative answer is no failure" 12 "lease.revoke@$far:ABSENT$write"

TRACEPARENT=$(parent 13) raftctl -s "$at_far" lock l -- true
traced "lock uses the context, too" 13 "(.* )?lock@$far.*"

TRACEPARENT=$(parent 4) raftctl incr --request-id once n >/dev/null
is "a retry in another trace is not applied again" \
    "$(TRACEPARENT=$(parent 5) raftctl incr --request-id once n)" 1
ok "an invalid TRACEPARENT is ignored" env TRACEPARENT=junk raftctl put k v
TRACEPARENT=$(parent 99 00) raftctl put k v

"$python" "$top/tests/common/stub.py" "$T/old" '{"rev": 1, "succeeded": true}' &
child $!
wait_for 10 test -S "$T/old"
ok "a server without support for traces does not get the context" \
    env TRACEPARENT="$(parent 99)" raftctl -s "$T/old" put k v

# ---- the native protocol, gRPC and HTTP -------------------------------------

ok "native requests succeed with any context" \
    env PYTHONPATH="$top/tests/common" "$python" -B - "$at_far" \
    "$(parent 6)" "$(parent 7)" <<-'END'
	import sys, msgpack, rpc
	address, first, second = sys.argv[1:]
	client = rpc.Client(address if ":" in address else "unix:" + address, 30)
	def call(context, *request):
	    client.socket.sendall(msgpack.packb([2, "trace", context]))
	    return client.call(*request)[0]
	assert call([first], "put", "k", "v") is None
	assert client.call("put", "k", "v")[0] is None
	for context in [], [7], [None], ["junk"]:
	    assert call(context, "put", "k", "v") is None
	assert call([second], 'secret"method') is not None
END
traced "a context applies to one request" 6 "put@$far$write"
traced "the name of an unknown method is not written" 7 \
    "unknown@$far:METHOD!\\(queue answer\\)"

printf '\0\0\0\0\3\n\1k' | curl -s -m 30 -o /dev/null --http2-prior-knowledge \
    -H 'content-type: application/grpc' -H "traceparent: $(parent 8)" \
    --data-binary @- "http://$gateway/etcdserverpb.KV/Put"
traced "the gateway reads gRPC metadata" 8 "$(forwarded put)"

put() { # CURL-OPTION...
	curl -sf -m 30 -o /dev/null -X PUT -d v "$@" "http://$gateway/v1/kv/k"
}
ok "a repeated header is ignored" \
    put -H "traceparent: $(parent 99)" -H "traceparent: $(parent 99)"
ok "a long invalid header is ignored" \
    put -H "traceparent: $(parent 99)$(printf %02000d 0)"
put -H "TraceParent: cc$(parent 9 | cut -c 3-)-more"
traced "the gateway reads an HTTP header of a later version" 9 \
    "$(forwarded put)"

raftctl group add --on "$near" orders >/dev/null
TRACEPARENT=$(parent 10) raftctl -s "$at_near" -g orders put k v
traced "the process of another group writes spans" 10 \
    ".*put@$near\\(queue replication\\(sync\\) apply answer\\)"
ok "the spans name that group" \
    grep -q '"raftkit.group","value":{"intValue":"2"}' "$T/spans.json"

is "invalid and unsampled contexts cause no spans" "$(lines_of 99)" 0
is "spans contain no keys and values" "$(grep -c secret "$T/spans.json")" 0
is "the log contains no contexts" \
    "$(cat "$RAFT_LAB/$far"/wal/* | grep -aoF -e secret-value -e "$(parent 1)" \
    -e "$(parent 2)")" secret-value

# ---- the file ---------------------------------------------------------------

mv "$T/spans.json" "$T/spans-old.json"
mkdir "$T/spans.json"
ok "a request succeeds if its spans cannot be written" \
    env TRACEPARENT="$(parent 99)" raftctl -s "$at_far" put k v
ok "the server logs the dropped line" wait_for 20 grep -q \
    'level=warn event=trace.dropped lines=1 cause="not a regular file"' \
    "$RAFT_LAB/$far.log"
is "the metrics count the dropped line" "$(metric dropped)" 1
ok "the metrics count the written lines" test "$(metric lines)" -ge 6
must_fail "a wrong path prevents the start" 73 raftd -n 1 -d "$T/other" \
    --bootstrap "1=unix:$T/peer" --trace-file "$T/spans.json"
like "the error names the file and the cause" "$(cat "$T/err")" \
    "*cannot open trace file '$T/spans.json': not a regular file*"
rmdir "$T/spans.json"

# ---- a new leader -----------------------------------------------------------

raftlab pause "$far"
TRACEPARENT=$(parent 11) raftctl -s "$at_near" put k v
traced "a failed attempt to forward has a span, in a new file" 11 \
    ".*put@$near\\(.*forward:UNKNOWN!.*replication\\(sync.*"
raftlab resume "$far"

end
