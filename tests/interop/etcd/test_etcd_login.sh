#!/bin/sh
# test_etcd_login.sh: etcdctl uses TLS with a password instead of a certificate.
# long: needs etcdctl
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"
needs_programs "etcdctl with a password" etcdctl

printf '%s\n' "uid:$(id -u) admin" 'cn:admin admin' 'login:root write * a' \
    >"$T/access"
lab -n 1 --tls -- --gateway 127.0.0.1:0 --gateway-login --access "$T/access"
raftctl -t 60s wait healthy >/dev/null
url=https://$(raftctl -t 10s status -j | jq -r .gateway)
etcd_client() { # ARGUMENT...
	ETCDCTL_API=3 etcdctl --endpoints "$url" --cacert "$RAFT_TLS_CA" \
	    --dial-timeout 30s --command-timeout 30s "$@" 2>&1
}
echo secret | raftctl -t 30s user add root
for command in 'user grant-role root root' 'auth enable'; do
	# shellcheck disable=SC2086 # the command has several words
	ok "a certificate allows '$command'" etcd_client \
	    --cert "$RAFT_TLS_CERT" --key "$RAFT_TLS_KEY" $command
done
is "a password allows what its rule allows" \
    "$(etcd_client --user root:secret put a 1)" OK
like "the rule limits the role root" \
    "$(etcd_client --user root:secret put b 1)" "*permission denied*"
like "a user can list the members" \
    "$(etcd_client --user root:secret member list)" "*$url*"
like "a wrong password fails" "$(etcd_client --user root:wrong get a)" \
    "*authentication failed*"
like "a client without a password gets nothing" "$(etcd_client get a)" \
    "*user name is empty*"

# ---- blocks -----------------------------------------------------------------

: >"$T/events"
etcd_client --user root:secret watch --rev 1 a >"$T/events" &
child $!
ok "a user watches a key" wait_for 30 grep -q PUT "$T/events"
ok "its login is blocked" raftctl -t 30s block login:root 10m
is_refused() { # CLIENT ARGUMENT...
	client=$1
	shift
	etcd_client --dial-timeout 2s --command-timeout 2s "$@" get a |
	    grep -q "Unavailable.*has blocked the client '$client'"
}
ok "the user learns why" wait_for 30 is_refused login:root --user root:secret
ok "a certificate does not help this user" wait_for 30 is_refused login:root \
    --user root:secret --cert "$RAFT_TLS_CERT" --key "$RAFT_TLS_KEY"
raftctl -t 30s put a missed >/dev/null
ok "the block is lifted" raftctl -t 30s block --lift login:root
ok "the watch continues" wait_for 30 grep -q missed "$T/events"
post() { # PATH BODY [CURL-OPTION...]
	path=$1 body=$2
	shift 2
	curl_gateway 1 "/v3/$path" -s -d "$body" "$@"
}
token=$(post auth/authenticate '{"name":"root","password":"secret"}' |
    jq -r .token)
raftctl -t 30s block login:root 10m
like "an earlier token is refused, too" \
    "$(post kv/range '{"key":"YQ=="}' -H "Authorization: $token")" "*has blocked*"
raftctl -t 30s block --lift login:root
is "the user can write again" "$(etcd_client --user root:secret put a 3)" OK

raftctl cert client -d "$RAFT_LAB/tls" app >/dev/null
ok "a certificate is blocked" raftctl -t 30s block cn:app 10m
pem=$RAFT_LAB/tls/app/client.pem
ok "its client learns why" \
    wait_for 30 is_refused cn:app --cert "$pem" --key "$pem"
end
