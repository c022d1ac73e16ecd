#!/bin/sh
# test_access.sh: access rights by user id and by certificate name.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"

own_network "access rights"
cd "$T" || exit 71
chmod 711 "$T"
# Other users may have no right to read the build directory.
mkdir lib
cp -r "$build/bin" .
cp -r "$build/lib/raftkit" lib/
chmod -R go+rX bin lib
PATH=$T/bin:$PATH

# ---- a server ---------------------------------------------------------------

long=$(printf %064d 0)
{
	authority ca
	for name in front deploy web editor; do
		certificate ca $name IP:127.0.0.1
	done
	titled ca somebody /O=raftkit
	titled ca member /DC=org/CN=web/CN=deploy
	titled ca longer "/CN=${long}y"
} 2>openssl.log || cat openssl.log
cat >access <<END
user:root	admin
uid:65534	read	*	public/
cn:deploy	write	*	site/
cn:web		read	*	site/
cn:deploy	write	jobs
cn:$long	read
cn:editor	write	*	site/
cn:editor	read	*	public/
END
must_fail "raftd rejects an access file with a syntax error" 78 \
    sh -c "echo 'bob read' >bad
    raftd -n 1 -d d --bootstrap 1=127.0.0.1:7001 --access bad --check-config"
like "the error shows the line of the syntax error" \
    "$(cat "$T/err")" "*line 1: invalid client 'bob'*"
raftd -n 1 -d d --bootstrap 1=127.0.0.1:7001 -c 127.0.0.1:8001 -c "$T/sock" \
    --access access --client-tls-ca ca.pem --client-tls-cert front.pem \
    --client-tls-key front.key --log-changes 2>log &
server=$!
child $server
RAFT_ENDPOINTS=$T/sock
export RAFT_ENDPOINTS
raftctl -t 30s wait ready
as() { # CERTIFICATE COMMAND...
	as_name=$1
	shift
	RAFT_TLS_CA=ca.pem RAFT_TLS_CERT=$as_name.pem \
	    RAFT_TLS_KEY=$as_name.key RAFT_ENDPOINTS=127.0.0.1:8001 "$@"
}
nobody() { # COMMAND...
	setpriv --reuid 65534 --clear-groups "$@"
}

ok "the last common name is the client's name" as member raftctl put site/m v
raftctl del site/m

# ---- topics and reader positions --------------------------------------------

ok "a right to prefix site/ allows append to topic 'site'" \
    as deploy raftctl append site hello
is "a right to prefix site/ allows tail --reader" \
    "$(as deploy raftctl tail --all --reader r site)" hello
is "tail --reader continues after the stored position" \
    "$(as deploy raftctl tail --reader r site)" ""
must_fail "a right to prefix site/ does not allow put to 'sites@r'" 77 \
    as deploy raftctl put sites@r x

# ---- users ------------------------------------------------------------------

ok "an administrator can wait for the cluster" raftctl -t 10s wait ready
ok "an administrator can write any key" raftctl put public/a 1
raftctl put site/a 2
is "a reader can get a key within its prefix" "$(nobody raftctl get public/a)" 1
must_fail "a reader cannot get a key outside its prefix" 77 \
    nobody raftctl get site/a
like "the error names the user and the key" \
    "$(cat "$T/err")" "*uid:65534 is not allowed to read 'site/a'*"
must_fail "a reader cannot put a key" 77 nobody raftctl put public/a 2
dry_import() { # VALUE OPTION...
	value=$1
	shift
	echo "[{\"key\":\"public/b\",\"value\":\"$value\"}]" |
	    nobody raftctl import -n "$@"
}
raftctl put public/b 1
ok "import -n of unchanged keys needs only the right to read" dry_import 1
is "import -n shows a reader the keys to be deleted" \
    "$(dry_import 2 --prune public/ 2>"$T/err"; echo $?)" "public/a
0"
like "import -n warns a reader" "$(cat "$T/err")" "*no right to write*"
echo '[{"key":"site/b","value":""},{"key":"public/b","value":""}]' >mixed
must_fail "import -n checks the rights of a writer" 77 \
    as editor raftctl import -n mixed
echo '[{"key":"public/b","value":"1"}]' >same
must_fail "import -n checks a writer's right to delete" 77 \
    as editor raftctl import -n --prune public/ same
raftctl del public/b
must_fail "a reader cannot list all keys" 77 nobody raftctl ls
is "a reader can list its prefix" "$(nobody raftctl ls public/)" public/a
must_fail "a reader cannot transfer the leadership" 77 nobody raftctl transfer
must_fail "a reader cannot fetch a snapshot" 77 \
    nobody raftsnap info -s "$T/sock"
ok "a reader can see the status of the server" nobody raftctl status

# ---- backups ----------------------------------------------------------------

chmod 711 "$T"
echo 'uid:65533 backup' >>access
kill -s HUP $server
keeper() { # COMMAND...
	setpriv --reuid 65533 --clear-groups env TMPDIR=/tmp "$@"
}
# shellcheck disable=SC2016 # the inner shell expands it
ok "a user with the backup right can save all groups" wait_for 10 \
    sh -c 'setpriv --reuid 65533 --clear-groups raftsnap save --all - |
	raftsnap verify -'
must_fail "a user with the backup right cannot get a key" 77 \
    keeper raftctl get public/a
must_fail "a user with the backup right cannot put a key" 77 \
    keeper raftctl put public/a 2
must_fail "a user with the backup right cannot compact the log" 77 \
    keeper raftctl compact

# ---- certificates -----------------------------------------------------------

(as deploy exec raftctl replicate site/echo -- cat) >replica.log 2>&1 &
child $!

ok "a certificate with the write right can put a key" \
    as deploy raftctl put site/a 3
must_fail "a certificate cannot put a key outside its prefix" 77 \
    as deploy raftctl put public/a 3
ok "a certificate can hold a key while a command runs" \
    as deploy raftctl put --ttl 300ms site/up 1 -- sleep 1
must_fail "a certificate cannot hold a key outside its prefix" 77 \
    as deploy raftctl put up 1 -- true
is "a certificate with the read right can get a key" \
    "$(as web raftctl get site/a)" 3
must_fail "a certificate with the read right cannot put a key" 77 \
    as web raftctl put site/a 4
ok "a certificate can lock a name within its prefix" \
    as deploy raftctl lock site/l -- true
ok "the lock is free after its command exits" \
    as deploy raftctl lock -n site/l -- true
must_fail "a certificate cannot lock a name outside its prefix" 77 \
    as deploy raftctl lock other -- true
must_fail "renewal of an unknown lease exits with 1" 1 \
    as deploy raftctl -t 5s lease renew 4711
is "ask reaches a replica within the prefix" \
    "$(as deploy timeout 20 raftctl ask site/echo hello)" hello
must_fail "a certificate without the admin right cannot add a group" 77 \
    as deploy raftctl group add jobs
ok "an administrator can add a group" raftctl -t 30s group add jobs
ok "a certificate has other rights in another group" \
    as deploy raftctl -g jobs put any 1
must_fail "a certificate without rights in a group cannot get its keys" 77 \
    as web raftctl -g jobs get any
must_fail "a certificate without a common name has no rights" 77 \
    as somebody raftctl get site/a
must_fail "a 65-character name does not match a rule for its first 64" 77 \
    as longer raftctl get site/a
must_fail "a certificate without a common name has no rights in a group" 77 \
    as somebody raftctl -g jobs get any
like "the error in a group says that the client has no name" \
    "$(cat "$T/err")" "*a client without a name*"
like "a client without a name also has none behind a relay" \
    "$(as somebody "$(find_python msgpack || echo false)" \
    "$top/tests/cli/security/tls_client.py" get 127.0.0.1:8001 jobs any 2>&1)" \
    "*a client without a name*"
is "a group knows the user id of a client" "$(raftctl -g jobs get any)" 1
must_fail "a group refuses a user without rights to the key" 77 \
    nobody raftctl -g jobs get any

# ---- reload of the access file ----------------------------------------------

echo 'cn:web write * site/' >>access
kill -s HUP $server
ok "SIGHUP loads a new right" wait_for 5 as web raftctl put site/a 5
ok "SIGHUP loads a new right in all groups" \
    wait_for 5 as web raftctl -g jobs put site/a 5
watch_site() { # GROUP
	as deploy timeout 60 raftctl -g "$1" watch site/w >"heard.$1" 2>&1
	echo $? >"status.$1"
}
hears() { raftctl -g "$1" put site/w early && grep -q early "heard.$1"; }
for group in 1 jobs; do
	watch_site $group &
	child $!
	ok "a watch in group $group reports changes" wait_for 10 hears $group
done
sed -i '/cn:deploy/d' access
kill -s HUP $server
taken() { as deploy raftctl put site/a 6 2>/dev/null; [ $? -eq 77 ]; }
ok "SIGHUP removes a deleted right" wait_for 5 taken
for group in 1 jobs; do
	wait_for 20 test -s status.$group
	is "SIGHUP ends a watch without a right in group $group" \
	    "$(cat status.$group)" 77
done
echo 'bob read' >>access
kill -s HUP $server
failed() { grep -q "event=reload.failed.*bob" log; }
ok "the log reports a syntax error in a reloaded file" wait_for 5 failed
ok "the old rights remain after a failed reload" as web raftctl put site/a 7
ok "the log names a client that was refused" grep -q \
    'event=denied who=cn:deploy method=put' log
ok "the log names the client, address and key of a change" grep -q \
    'event=asked who=cn:deploy from=127.0.0.1 method=append key=site' log
ok "the log names the user of an administrative request" \
    grep -q 'event=admin who=uid:0 method=txn' log

# The request [0, 1, "a\nevent=x", []] has a newline in the method name.
{
	printf '\224\000\001\251a\nevent=x\220'
	wait_for 15 grep -q 'who=cn:web method="a' log
} | timeout 20 openssl s_client -quiet -no_ign_eof \
    -connect 127.0.0.1:8001 -cert web.pem \
    -key web.key >answer 2>&1
ok "the log escapes a newline in a method name" grep -q \
    'event=denied who=cn:web method="a\\nevent=x"' log
i=0
while [ $i -lt 300 ]; do
	printf '\224\000\001\243put\222\241k\241v'
	i=$((i + 1))
done >many
denials() { grep -c 'event=denied who=cn:web method=put' log; }
{
	cat many
	sleep 1
} | timeout 20 openssl s_client -quiet -no_ign_eof \
    -connect 127.0.0.1:8001 -cert web.pem \
    -key web.key >answer 2>&1
ok "the log has at most 120 of 300 refusals of one client" \
    [ "$(denials)" -le 120 ]
ok "the log has at least one of 300 refusals of one client" \
    [ "$(denials)" -ge 1 ]

# ---- guards in the log ------------------------------------------------------

is_logging_again() {
	as web raftctl get forbidden 2>/dev/null
	grep -q "event=denied .*'forbidden'" log
}
wait_for 10 is_logging_again
# The requests have the form [0, 1, "guarded", CALL], with these calls:
#	["lease.renew", [LEASE], {"occupied": true}]
#	["put", ["site/i", "v"], {"auth": 1}]
#	["put", ["site/g", "v"], {"auth": 0}]
lease=$(raftctl lease grant 10m)
{
	printf '\224\000\001\247guarded\223\253lease.renew\221'
	printf '%b\201\250occupied\303' "\\0$(printf %o "$lease")"
	printf '\224\000\001\247guarded\223\243put\222\246site/i\241v'
	printf '\201\244auth\001'
	printf '\224\000\001\247guarded\223\243put\222\246site/g\241v'
	printf '\201\244auth\000'
	wait_for 15 raftctl get site/g >/dev/null
} | timeout 20 openssl s_client -quiet -no_ign_eof \
    -connect 127.0.0.1:8001 -cert web.pem \
    -key web.key >answer 2>&1
ok "the log names the method inside a guarded request" grep -q \
    'event=asked who=cn:web .* method=put key=site/g' log
ok "the log has a refusal that is made when the entry is applied" grep -q \
    'event=denied who=cn:web method=lease.renew .*keys of lease' log
raftctl put site/h v
outcome() { # KEY
	raftwal export --history d |
	    jq -r --arg k "$1" 'select(.key == $k and .type != "invoke").type'
}
is_committed() { [ "$(outcome site/h)" = ok ]; }
wait_for 10 is_committed
is "raftwal knows the outcome of a write whose guard was certain" \
    "$(outcome site/g)" ok
is "raftwal does not know the outcome of a write with another guard" \
    "$(outcome site/i)" info
end
