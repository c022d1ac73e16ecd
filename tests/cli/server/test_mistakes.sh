#!/bin/sh
# test_mistakes.sh: raftd and doctor name mistakes in configuration files,
# outdated endpoints, clones and nearly full disks.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"
small_segments

cd "$T" || exit 71

# ---- typing errors ----------------------------------------------------------

check() { # LINE
	printf '%s\n' 'id = 1' 'dir = d' 'peer = unix:p' "$1" >conf
	raftd -f conf --check-config 2>err
}
while IFS='|' read -r line error; do
	check "$line"
	like "raftd names the mistake in '$line'" "$? $(cat err)" "78 *$error*"
done <<'END'
bootstrap = 1=localhost:1 2=localhost:2|a comma is missing
bootstrap = 1=localhost:70012=localhost:7002|a comma is missing
bootstrap = 1=[::1]:1;2=[::1]:2|a comma is missing
bootstrap = 1=unix:/a 2=unix:/b|a comma is missing
bootstrap = 1=/a 2=/b|a comma is missing
join = localhost:1 localhost:2|a comma is missing
bootstrap = 1=http://localhost:2380|is a URL: write host:port, without a scheme
client = https://localhost|is a URL
bootstrap = 1=localhost:1,2=localhost:1|servers 1 and 2 have the same address
bootstrap = 1=unix:/a,2=/b,3=/a|servers 1 and 3 have the same address
dir = /var/lib/onepeer = localhost:1|conf:4: *newline is missing before 'peer'
name = onecluster=two|newline is missing before 'cluster'
election = 1sid=2|newline is missing before 'id'
client = localhost:1insecure-http = yes|before 'insecure-http'
client = unix:p|same address, 'unix:p'; servers and clients need different ports
END
while read -r line; do
	ok "raftd accepts '$line'" check "$line" || show err
done <<'END'
bootstrap = 1=unix:/a b/1,2=unix:/a b/2=x
dir = /data/grid=5/name=x
dir = /data/hostname=a
election = 1s # heartbeat = 1s
END

ok "raftd accepts comments in Latin-1" \
    check "$(printf '# M\374ller\nelection = 1s ; M\374ller')"
check "$(printf 'name = M\374ller')"
like "raftd refuses a value in Latin-1" "$? $(cat err)" "78 *line 4: not UTF-8*"
check "$(printf '# note\relection = 1s')"
like "raftd refuses a setting after a single carriage return" "$? $(cat err)" \
    "78 *line 4: contains a carriage return*"

for line in 'cluster = prod # note' 'cluster = "prod"' 'name = one #note'; do
	check "$line"
	like "raftd warns of '$line', and keeps the value" "$? $(cat err)" \
	    "0 *warning: *'${line%% *}' includes *(${line#*= })*"
done
for line in 'cluster = prod ; note' 'cluster = c#' 'name = rack #2'; do
	check "$line"
	is "raftd does not warn of '$line'" "$?$(cat err)" 0
done
is "raftd does not warn of a name in an option" \
    "$(raftd -f conf --cluster 'a # b' --check-config 2>&1)" ""

raftd -n 1 -d d --bootstrap 1=localhost:1 -c localhost:1 --check-config 2>err
like "raftd names the client port in 'bootstrap'" "$? $(cat err)" \
    "78 *same address*'bootstrap'*need different ports"

raftctl -s http://127.0.0.1:1 get k 2>err
like "raftctl refuses a URL as an address" "$? $(cat err)" \
    "64 *is a URL: write host:port, without a scheme*"

# ---- effective settings -----------------------------------------------------

printf '%s\n' 'id = 1' 'dir = d' 'election = 2000ms' 'cache = 1M' >conf
RAFT_WAL_SEGMENT= RAFT_CACHE=2048K RAFT_GRACE=1s raftd -f conf --grace 2s \
    --print-config --bootstrap 1=unix:p,2=unix:q >printed
is "--print-config shows the source of each setting" \
    "$(sed '/^# defaults/Q' printed | xargs)" "# from the command line \
bootstrap = 1=unix:p bootstrap = 2=unix:q grace = 2s # from the environment \
cache = 2M # from the configuration file id = 1 dir = d election = 2s"
is "--print-config shows defaults and derived values" \
    "$(grep -E '^(# )?(peer|http|heartbeat|store-max) ' printed | xargs)" \
    "peer = unix:p # http is not set heartbeat = 50ms # store-max is automatic"
is "the output of --print-config is a file with the same settings" \
    "$(RAFT_WAL_SEGMENT= raftd -f printed --print-config | grep '=' | sort)" \
    "$(grep '=' printed | sort)"
raftd -f printed --print-config >/dev/full 2>err
is "--print-config reports a full disk" $? 74
is "--print-config prints nothing for invalid settings" \
    "$(raftd -f printed --election 10ms --print-config 2>err; echo $?)" 78

# ---- access rules that grant nothing ----------------------------------------

cat >rules <<'END'
cn:web write * site/*
cn:web write * "site/"
cn:web write * site/it's
cn:'web' read
cn:web-* read
cn:*.example.org read
cn:web read * *
END
check 'access = rules'
is "--check-config warns of each rule with quotes or a pattern" \
    "$? $(grep -oE 'line [0-9]|quotes|no wildcard' err | xargs)" "0 line 1 \
no wildcard line 2 quotes line 4 quotes line 5 no wildcard line 7 no wildcard"
raftd -n 1 -d ruled --bootstrap 1=unix:ruled.peer --access rules 2>ruled.log &
ruled=$!
child $ruled
ok "a server logs these warnings" \
    wait_for 20 grep -q 'level=warn event=access.line .*line 7' ruled.log
kill $ruled

# ---- a server without a cluster ---------------------------------------------

RAFT_CLUSTER='prod # note' raftd -n 1 -d empty -p "unix:$T/e" \
    --join "unix:$T/e" 2>empty.log &
empty=$!
child $empty
raftctl -t 20s -s "$T/empty/raftd.sock" -o text status >out 2>err
like "status says that a server has no cluster" "$? $(cat err)" \
    "0 *server 1 responds, but is not ready: *raftctl init*"
ok "a server logs a comment in the name of its cluster" \
    wait_for 20 grep -q "event=setup .*'cluster' includes a comment" empty.log
kill $empty

# ---- relative paths ---------------------------------------------------------

mkdir etc
(cd etc && authority ca && certificate ca own IP:127.0.0.1) 2>openssl.log
printf '%s\n' 'id = 1' 'dir = d' 'peer = 127.0.0.1:1' 'peer-tls-ca = ca.pem' \
    'peer-tls-cert = own.pem' 'peer-tls-key = own.key' >etc/conf
ok "raftd finds files next to its configuration" raftd -f etc/conf --check-config
mkdir d
sed 's/= \(.*\)/= "\1"/' etc/conf >etc/quoted
is "existing paths can be in quotes" \
    "$(raftd -f etc/quoted --print-config 2>err | grep -E '^(dir|peer-tls-ca)')" \
    "$(printf '%s\n' 'dir = d' 'peer-tls-ca = etc/ca.pem')"
mkdir '"d"'
is "a path whose name has quotes comes first" \
    "$(raftd -f etc/quoted --print-config 2>err | grep '^dir')" 'dir = "d"'
rmdir d '"d"'
must_fail "a missing directory cannot be in quotes" 78 \
    raftd -f etc/quoted --check-config
mv etc/own.key .
echo broken >etc/own.key
ok "a file in the current directory comes first" raftd -f etc/conf --check-config

# ---- certificates -----------------------------------------------------------

{
	authority ca
	authority clients
	certificate ca peer IP:127.0.0.1
	certificate clients server IP:127.0.0.1
} 2>openssl.log
secure() { # ADDRESS
	# Without these capabilities, root cannot read every file either.
	drop=
	[ "$(id -u)" -ne 0 ] ||
	    drop="setpriv --bounding-set -dac_override,-dac_read_search"
	$drop raftd -n 1 -d d --bootstrap "1=$1" --check-config \
	    --peer-tls-ca ca.pem --peer-tls-cert peer.pem \
	    --peer-tls-key peer.key --client-tls-ca clients.pem \
	    --client-tls-cert server.pem --client-tls-key server.key 2>err
}
if secure 127.0.0.1:1 || ! grep -q setpriv err; then
	is "--check-config does not warn of a correct certificate" \
	    "$(grep -vc 'expires in' err)" 0
	secure 127.0.0.2:1
	like "--check-config warns of a certificate for another address" \
	    "$? $(cat err)" "0 *warning: *'peer.pem' is for 127.0.0.1, but *"
	for file in peer.pem peer.key ca.pem server.pem clients.pem; do
		chmod 0 $file
		secure 127.0.0.1:1
		like "raftd names the unreadable $file and its user" \
		    "$? $(cat err)" \
		    "78 raftd: '$file': Permission denied; *user '$(id -un)'*"
		chmod 600 $file
	done
else
	skip "raftd names an unreadable file" "needs setpriv"
fi

# ---- paths that differ from the service's -----------------------------------

STATE_DIRECTORY=$T/state/3 raftd -n 3 -d "$T/none/2" -p unix:p 2>err
like "raftd names the data directory of its service" "$? $(cat err)" \
    "73 *advice=*/state/3: use this directory for 'dir'*"
RUNTIME_DIRECTORY=$T/run/3 raftd -n 3 -d three -p unix:p -c "$T/none/c" 2>err
like "raftd names the socket directory of its service" "$? $(cat err)" \
    "73 *advice=*/run/3: use this directory for Unix sockets*"

# ---- outdated endpoints -----------------------------------------------------

raftctl -t 2s -s "$T/gone" -j doctor >doctor
like "doctor explains that its only endpoint does not respond" \
    "$? $(jq -r '.what + ": " + .detail' doctor)" "1 server *journalctl*
endpoint: no endpoint responds*client.conf
quorum: unknown, because the only endpoint does not respond"
raftctl -t 2s -s "$T/gone,$T/lost" -o text doctor >doctor
is "the table of doctor prints the same advice only once" \
    "$(grep -c journalctl doctor) $(grep -c "see 'server .*' above" doctor)" "1 1"

lab -n 3 -- --election 2s
raftctl -t 30s wait healthy
is "status has no warning for a healthy cluster" \
    "$(raftctl -t 10s -o text status 2>&1 >out)" ""
raftctl -t 10s -s "$(client_of 1),$T/gone" -j doctor >doctor
like "doctor only warns of an endpoint that leads to no member" \
    "$(jq -r 'select(.what == "endpoint" and .ok).detail' doctor)" \
    "*$T/gone leads to no member*does not run*journalctl*outdated*client.conf"
is "status lists the other members, and has no hints" \
    "$(raftctl -s "$(client_of 1)" status | jq -c '[.links[].id, .hints]')" \
    '[2,3,[]]'

# ---- a clone that no server can reach ---------------------------------------

# The clone sends a message in each of its short election timeouts, so the
# others always consider it alive.
id=$(follower)
other=$(leader)
raftlab stop "$id"
cp -R "$RAFT_LAB/$id" clone
raftd -n "$id" -d clone -p "unix:$T/clone.p" --advertise "unix:$T/nowhere" \
    --election 200ms 2>clone.log &
child $!
link() { # FILTER
	raftctl -t 5s -s "$(client_of "$other")" status | jq_true "$1"
}
ok "the cluster accepts a copy of a stopped server" wait_for 30 \
    link ".links[] | select(.incoming and .address == \"unix:$T/nowhere\")"
raftlab start "$id"
ok "the server at the configured address replaces the clone" wait_for 30 \
    link ".links[] | select(.id == $id and .incoming and .outgoing)"
ok "the cluster becomes healthy while the clone runs" \
    raftctl -t 30s wait healthy
ok "status names the refused clone" wait_for 30 link \
    ".refused[] | select(.address == \"unix:$T/nowhere\").advice | test(\"clone\")"

# ---- a nearly full disk -----------------------------------------------------

needs "doctor warns of a nearly full disk" mount
mkdir disk
unshare -m sh -c 'mount -t tmpfs -o size=64m none disk &&
    fallocate -l 61M disk/ballast &&
    exec raftd -n 1 -d disk/d --bootstrap "1=unix:$1/p" -c "unix:$1/c" \
    --wal-segment 1M' - "$T" 2>disk.log &
child $!
warns() {
	patient -t 5s -s "$T/c" doctor | grep -q 'the disk is nearly full'
}
wait_for 30 status_shows '.warnings != []' -s "$T/c"
ok "doctor warns of a nearly full disk" warns || show disk.log
is "the log warns once of a nearly full disk" \
    "$(grep -c 'level=warn event=disk_low' disk.log)" 1

# ---- a single server in the directory of the service ------------------------

mkdir -p etc/raftkit emptied
cp /etc/ld.so.cache /etc/passwd etc
echo "endpoints = /c" >etc/raftkit/client.conf
echo "dir = $T/emptied" >etc/raftkit/1.conf
printf 'dir = %s\nmistake\n' "$T/lost/" >etc/raftkit/2.conf
with_service() { # DIR
	# shellcheck disable=SC2016 # for the inner shell
	unshare -m sh -c 'mount --bind etc /etc && exec raftd "$@"' _ \
	    -d "$1" --check-config 2>&1
	echo "status $?"
}
like "a single server refuses the service's empty directory" \
    "$(with_service emptied)" \
    '*/etc/raftkit/1.conf*status 78'
like "it also refuses its lost directory" "$(with_service "$T/lost")" \
    '*/etc/raftkit/2.conf*status 78'
is "it accepts another directory" "$(with_service unrelated)" "status 0"
end
