#!/bin/sh
# test_http_partial.sh: the gateway never lets a part of a response or of an
# upload pass for the whole.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=20s
lab -n 1 -- --gateway 127.0.0.1:0
at=http://$(gateway_of 1)
kv=$at/v1/kv
cd "$T" || exit 71

# ---- uploads ----------------------------------------------------------------

put() { # CURL'S ARGUMENTS
	curl -s -m 30 -o body -w '%{http_code}' "$@" -T file "$kv/up"
}
printf 'hello world' >file
is "PUT with a range that covers the whole value succeeds" "$(put -C -)" 204
ok "curl -C - can upload from a pipe" curl -sf -m 30 -C - -T - "$kv/up" <file
for protocol in --http1.1 --http2-prior-knowledge; do
	is "a resumed upload is refused with $protocol" \
	    "$(put $protocol -C 6)" 400
done
is "PUT of the first part of a value is refused" \
    "$(put -H 'Content-Range: bytes 0-10/20')" 400
is "the value is unchanged" "$(raftctl get up)" 'hello world'

# ---- lists ------------------------------------------------------------------

# The list must be longer than the buffers of a connection.  JSON needs 6 bytes
# for each control character.
jq -nc '("\u0001" * 300) as $value | range(12000) | {key: "k/\(.)", $value}' |
    raftctl import
protocols='--http1.0 --http1.1 --http2-prior-knowledge'
for protocol in $protocols; do
	curl -sf -m 60 "$protocol" "$kv/k/?limit=2500" >"list$protocol"
	is "a list of several pages is complete with $protocol" \
	    "$? $(wc -l <"list$protocol")" "0 2500"
done
ok "HTTP/1.0 gets the same list as HTTP/1.1" cmp list--http1.0 list--http1.1
is "the connection serves the next request after HEAD of a long list" \
    "$(curl -sI -m 20 -o out -o out -w '%{http_code}:%{num_connects} ' \
	"$kv/k/" "$kv/up")" "200:1 200:0 "

# Each reader pauses after the first line, until the revision is compacted.
readers=
for protocol in $protocols; do
	{
		curl -sf -m 60 "$protocol" "$kv/k/"
		echo $? >"status$protocol"
	} | {
		read -r _ && : >"begun$protocol"
		wait_for 60 test -e compacted
		tail -n 1 >"last$protocol"
	} &
	readers="$readers $!"
	wait_for 60 test -e "begun$protocol"
done
raftctl put other 1
raftctl compact "$(raftctl put -j other 2 | jq .rev)" >out
: >compacted
# shellcheck disable=SC2086 # they are words
wait $readers
# 18: the transfer ended early; 92: the stream was reset
is "curl fails if a list fails after its status, with each protocol" \
    "$(cat status--* | xargs)" "18 18 92"
is "the last line has the error" "$(jq -r .code last--http1.1)" COMPACTED

# ---- streams ----------------------------------------------------------------

# Enabling authentication ends the streams of clients without a token.
stream() { # NAME CURL'S ARGUMENTS
	name=$1
	shift
	{
		curl -sfN -m 60 "$@" >"$name"
		echo $? >"$name.status"
	} &
	readers="$readers $!"
	wait_for 30 test -s "$name"
}
readers=
for protocol in $protocols; do
	stream "events$protocol" "$protocol" -H 'Accept: text/event-stream' "$kv/up"
	stream "watch$protocol" "$protocol" "$at/v3/watch" \
	    -d '{"create_request": {"key": "dXA="}}'
done
auth() { curl -sf -m 30 "$at/v3/auth/$1" -d "$2" >out; }
auth user/add '{"name": "root", "password": "secret"}'
auth role/add '{"name": "root"}'
auth user/grant '{"user": "root", "role": "root"}'
ok "authentication is enabled" auth enable '{}'
# shellcheck disable=SC2086 # they are words
wait $readers
# 56: the connection was reset
is "curl fails if an event stream fails, with each protocol" \
    "$(cat events*.status | xargs)" "56 18 92"
is "curl fails if a JSON stream of etcd fails, with each protocol" \
    "$(cat watch*.status | xargs)" "56 18 92"
end
