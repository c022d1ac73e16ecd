#!/bin/sh
# test_etcd_streams.sh: revisions that etcd's watches report, and streams and
# calls on a server that has lost its leader.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=30s
lab -n 3 -- --gateway 127.0.0.1:0 --gateway-progress 100ms
ok "the cluster becomes healthy" raftctl wait healthy
here=$(client_of 1)
at=http://$(gateway_of 1)
# Start a call in the background, and store its responses in $T/NAME.
stream() { # NAME PATH REQUEST [CURL'S OPTION...]
	name=$1 path=$2 request=$3
	shift 3
	: >"$T/$name"
	curl -sN -m 120 "$@" "$at/v3/$path" -d "$request" >>"$T/$name" &
	child $!
}
# Watch the keys with the prefix "a".
watch() { # NAME FIELDS [CURL'S OPTION...]
	name=$1 fields=$2
	shift 2
	stream "$name" watch "{\"create_request\":
	    {\"key\": \"YQ==\", \"range_end\": \"Yg==\" $fields}}" "$@"
	wait_for 30 grep -q created "$T/$name"
}
has() { # NAME FILTER: succeed if the array of results passes the filter
	jq -es "map(.result) | $2" "$T/$1"
}
# Put a key, wait until server 1 has applied it, and store its revision in $rev.
put() { # KEY
	rev=$(raftctl -j put "$1" x | jq .rev)
	wait_for 30 raftctl -s "$here" get --read stale "$1"
}

# ---- revisions --------------------------------------------------------------

put a1
first=$rev
put z1
watch resumed ", \"start_revision\": $((first + 1))"
ok "the response 'created' has the current revision" \
    has resumed ".[0].header.revision | tonumber >= $rev"
watch notified ', "progress_notify": true'
ok "--gateway-progress sets the interval of progress notifications" \
    wait_for 30 has notified 'length > 8'
is "a watch gets no notifications unless it asks for them" \
    "$(wc -l <"$T/resumed")" 1

# Watch one key with gRPC.
grpc_watch() { # NAME LETTER
	printf '\0\0\0\0\5\n\3\n\1%s' "$2" >"$T/$1.request"
	: >"$T/$1"
	curl -sN -m 120 --http2-prior-knowledge --data-binary "@$T/$1.request" \
	    -H 'Content-Type: application/grpc' "$at/etcdserverpb.Watch/Watch" \
	    >>"$T/$1" &
	child $!
}
has_messages() { # NAME COUNT: for gRPC messages of up to 255 bytes
	od -An -v -tu1 -w1 "$T/$1" | awk -v want="$2" '
	    NR == end + 5 { end = NR + $1; count++ } END { exit count != want }'
}
grpc_watch quiet q
grpc_watch current c
ok "a watch with gRPC is created" wait_for 30 has_messages quiet 1
ok "a second one is created" wait_for 30 has_messages current 1
watch busy ''
# The filter drops every event, so this watch is quiet, too.
watch filtered ', "filters": ["NOPUT"]'
put a2
put c
ok "the server takes a snapshot" raftctl -s "$here" compact
raftctl put c marker
raftctl put q marker
put a3
ok "a quiet watch gets the next event" wait_for 30 grep -q marker "$T/quiet"
ok "the snapshot has caused no response" has_messages quiet 2
ok "a gRPC watch gets the next event" wait_for 30 grep -q marker "$T/current"
ok "a watch that is up to date gets only events" has_messages current 3
ok "a JSON watch gets the next event" wait_for 30 grep -q YTM= "$T/busy"
ok "without progress_notify, each later response has a list of events" \
    has busy 'all(.[1:][]; .events) and (map(.events[]?) | length) == 2'
is "a quiet JSON watch has got nothing" "$(wc -l <"$T/filtered")" 1

# ---- a frozen server --------------------------------------------------------

required='hasleader: true'
watch frozen '' -H "$required"
raftlab pause 1
sleep 3 # more than two election timeouts
raftlab resume 1
raftctl del a3
ok "a watch that requires a leader survives a freeze" \
    wait_for 30 has frozen 'any(.events)'

# ---- without a leader -------------------------------------------------------

curl -s "$at/v3/lease/grant" -d '{"ID": 7, "TTL": 600}' >"$T/out"
stream observer election/observe '{"name": "ZQ=="}' -H "$required"
watch strict '' -H "$required"
# This stream has no watch, and waits for nothing after its first response.
stream idle watch '{"progress_request": {}}' -H "$required"
wait_for 30 grep -q header "$T/idle"
raftlab kill 2 3
stream renewal lease/keepalive '{"ID": 7}' -H "$required"
for name in observer strict idle renewal; do
	ok "a stream that requires a leader ends: $name" \
	    wait_for 30 grep -q 'etcdserver: no leader' "$T/$name"
done
# Without the header, a lock would wait for 60 s.
for call in 'lock/lock {"name": "bA==", "lease": 7}' \
    'election/campaign {"name": "ZQ==", "lease": 7}' \
    'kv/range {"key": "YQ==", "serializable": true}'; do
	is "a call that requires a leader is refused: ${call%% *}" \
	    "$(curl -s -m 30 -H "$required" "$at/v3/${call%% *}" \
	    -d "${call#* }" | jq -c '[.code, .message]')" \
	    '[14,"etcdserver: no leader"]'
done
watch late ", \"start_revision\": $first"
ok "a new watch gets past events without a leader" \
    wait_for 30 has late '[.[].events[]?] | length == 4'

ok "a majority starts again" raftlab start 2
renews() {
	curl -s -H "$required" "$at/v3/lease/keepalive" -d '{"ID": 7}' |
	    grep '"TTL":"600"'
}
ok "a renewal that requires a leader succeeds again" wait_for 30 renews
put a4
for name in late busy; do
	ok "a watch continues when there is a leader again: $name" \
	    wait_for 30 grep -q YTQ= "$T/$name"
done

# ---- a server that has just started -----------------------------------------

raftlab kill 1 2
raftlab start 1
wait_for 30 curl_gateway 1 /version -sf
at=http://$(gateway_of 1)
stream early watch '{"create_request": {"key": "YQ=="}}' -H "$required"
wait_for 30 grep -q '"code"' "$T/early"
is "a stream ends with an error after which clients try again" \
    "$(jq -c 'select(.code) | [.code, .message]' "$T/early")" \
    '[14,"this server has found no leader since its start"]'
end
