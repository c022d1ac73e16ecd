#!/bin/sh
# test_auth_ports.sh: without access rules, etcd's authentication closes the
# native and Kafka ports to all but the users with the role root.
# no-tls: it always uses TLS
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
cd "$T" || exit 1
export RAFT_TLS_AGENT=no RAFT_TIMEOUT=60s
lab -n 1 --tls -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 \
    --client "unix:$T/socket" --auth-exempt cn:operator
for name in root shop operator; do
	raftctl cert client -d "$RAFT_LAB/tls" $name >/dev/null
done
as() { # CLIENT COMMAND...
	pem=$RAFT_LAB/tls/$1/client.pem
	shift
	(export RAFT_TLS_CERT="$pem" RAFT_TLS_KEY="$pem" && "$@")
}
auth() { # PATH JSON
	as root curl_gateway 1 "/v3/auth/$1" -sSf -m 60 -d "$2" >/dev/null
}
answers() { # WAY... <TABLE
	raftctl -s "$T/socket" status -j >servers
	"$python" -B "$top/tests/cli/security/rights_table.py" servers "$@" 2>&1
}
# Succeed if both ports give this answer to the client, in both groups.
ports_say() { # CLIENT yes|no
	[ "$(printf '%s\n' "$1 read pay $2 $2" "$1 write pay $2 $2" |
	    answers raftctl_key raftctl_topic kafka_topic)" = "6 requests" ]
}
wait_for 60 raftctl -g streams wait healthy
raftctl -g streams append pay first >/dev/null
for name in root shop admin; do
	auth user/add "{\"name\": \"$name\",
	    \"options\": {\"no_password\": true}}"
done
auth user/grant '{"user": "root", "role": "root"}'
auth role/add '{"name": "shop"}'
auth role/grant "{\"name\": \"shop\", \"perm\": {\"permType\": 2,
    \"key\": \"$(printf shop/ | base64)\",
    \"range_end\": \"$(printf shop0 | base64)\"}}"
auth user/grant '{"user": "shop", "role": "shop"}'
ok "users alone close no port" ports_say shop yes

: >tailed
as shop timeout 100 raftctl -g streams tail -f pay >tailed 2>&1 &
reader=$!
wait_for 60 grep -q first tailed
auth enable '{}'
wait $reader
is "authentication ends an open read in another group" $? 77
ok "a user with a limited role gets nothing at the other ports" \
    wait_for 60 ports_say shop no
is "the gateway follows the roles" \
    "$(printf '%s\n' 'shop write shop yes -' 'shop read pay no -' |
    answers http_key etcd_grpc)" "4 requests"
must_fail "that user cannot save a backup" 77 as shop raftsnap save copy
must_fail "that user cannot store rules" 77 as shop raftctl access set - <<END
cn:shop admin
END
ok "the role root opens all ports" ports_say root yes
ok "the exempt client needs no user" ports_say operator yes
ok "a Unix socket needs no user" \
    raftctl -s "$T/socket" -g streams append pay local
ok "every client gets the status, as at the gateway" \
    as shop status_shows '.ready and (.digest | test("^0*$"))'
ok "every client gets the members, as at the gateway" \
    as shop members_show 'length == 1'

must_fail "the administrator is refused without that role" 77 raftctl get pay/k
like "the error names the steps" "$(cat err)" \
    "*cn:admin*rules*role 'root'*raftkit-etcd-auth(7)*"
ok "the log names them for Kafka clients" \
    wait_for 60 grep -q 'auth.root_only.*raftkit-etcd-auth' "$RAFT_LAB/1.log"
auth user/grant '{"user": "admin", "role": "root"}'
ok "the first step works" wait_for 60 ports_say admin yes
auth user/revoke '{"name": "admin", "role": "root"}'
ok "the right ends with the role" wait_for 60 ports_say admin no

raftlab kill 1 >/dev/null
raftlab start 1 >/dev/null
wait_for 60 raftctl -s "$T/socket" -g streams wait healthy
ok "a restarted server keeps its ports closed" ports_say shop no
auth disable '{}'
ok "the ports open when authentication ends" wait_for 60 ports_say shop yes

auth enable '{}'
printf '%s\n' "uid:$(id -u) admin" 'cn:root admin' 'cn:shop write * pay/' \
    >rules
ok "the second step works" as root raftctl access set rules
ok "rules replace the role" ports_say shop yes
ok "rules replace the exemption" ports_say operator no
end
