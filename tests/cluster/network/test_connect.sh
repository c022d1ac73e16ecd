#!/bin/sh
# test_connect.sh: doctor, status and the log name the mistake when servers do
# not find each other.  Server 1 is correct.  Each other member of its cluster
# has one mistake.
# no-tls: mixes servers with and without TLS
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"

own_network -m "doctor names mistakes in the setup"
cd "$T" || exit 71

printf '127.0.0.1 localhost\n127.0.1.1 debian\n' >hosts
echo 'hosts: files' >nsswitch.conf
mount --bind hosts /etc/hosts
[ ! -e /etc/nsswitch.conf ] || mount --bind nsswitch.conf /etc/nsswitch.conf

all=8=nowhere.invalid:7001,16=debian:7001
names=DNS:debian
for id in 1 2 3 4 5 6 7 9 10 11 12 13 14 15; do
	all=$all,$id=127.0.0.$id:7001
	names=$names,IP:127.0.0.$id
done

dated() { # NAME FROM UNTIL
	certificate ours "$1" "$names"
	openssl ca -batch -notext -config ca.conf -cert ours.pem \
	    -keyfile ours.key -rand_serial -outdir . -extfile "$1.ext" \
	    -startdate "$2" -enddate "$3" -in "$1.csr" -out "$1.pem"
}
: >index.txt
printf '%s\n' '[ca]' 'default_ca = own' '[own]' 'database = index.txt' \
    'serial = serial' 'default_md = sha256' 'policy = any' '[any]' \
    'commonName = supplied' >ca.conf
{
	authority ours
	authority theirs
	authority clients
	certificate ours good "$names"
	certificate ours moved IP:192.0.2.9
	certificate theirs foreign "$names"
	certificate clients public "$names"
	dated expired 20010101000000Z 20020101000000Z
	dated early 20900101000000Z 20910101000000Z
} >openssl.log 2>&1 || show openssl.log

# plain NAME OPTION...: start a server without TLS, and set $pid.
plain() {
	name=$1
	shift
	: >"$name.log"
	raftd -n "$name" -d "d$name" -c "$T/$name.c" --election 1s --insecure \
	    --unsafe-no-fsync --wal-segment 1M "$@" 2>>"$name.log" &
	pid=$!
	child $pid
}
secure() { # NAME CERTIFICATE OPTION...
	name=$1 cert=$2
	shift 2
	plain "$name" --peer-tls-ca ours.pem --peer-tls-cert "$cert.pem" \
	    --peer-tls-key "$cert.key" "$@"
}
member() { # NAME CERTIFICATE OPTION...
	secure "$@" --bootstrap "$all"
}
stop() {
	kill -s KILL $pid
	wait $pid 2>/dev/null
}
says() { # NAME PATTERN
	raftctl -t 5s -s "$T/$1.c" -o text status >/dev/null 2>said
	grep -qE -- "$2" said
}
named() { # WHAT NAME PATTERN
	ok "$1" wait_for 30 says "$2" "$3" || show said "$2.log"
}
logged() { # WHAT NAME PATTERN
	ok "$1" wait_for 30 grep -qE -- "$3" "$2.log" || show "$2.log"
}

firewall=$(missing iptables)
if [ -z "$firewall" ]; then
	iptables -w 10 -A INPUT -d 127.0.0.4 -p tcp --dport 7001 -j DROP
	iptables -w 10 -A INPUT -d 127.0.0.5 -p tcp --dport 7001 -j REJECT \
	    --reject-with icmp-host-prohibited || firewall="the target REJECT"
fi
member 1 good --client-tls-ca clients.pem --client-tls-cert public.pem \
    --client-tls-key public.key

# ---- addresses and firewalls ------------------------------------------------

member 2 good
named "status names a member that is connected" 1 \
    '^raftctl: member 2: server 1 is connected to 127.0.0.2:7001'
stop
named "status names a member that is down" 1 \
    'member 3: .* 127.0.0.3:7001: Connection refused; check that the member is'
named "status names a host name that does not resolve" 1 \
    "member 8: .*cannot resolve 'nowhere.invalid': .*; correct the host name"

if [ -z "$firewall" ]; then
	named "status names a firewall that rejects" 1 \
	    'member 5: .*No route to host; .*firewall'
	member 4 good
	named "status names a firewall that drops" 1 \
	    'member 4: .*time.*; the member is running .* firewall'
	named "the server with the firewall misses a connection" 4 \
	    'member 1: .*does not connect back to 127.0.0.4:7001; .*firewall'
	stop
	# A machine without power does not close its connections.
	member 2 good
	wait_for 30 says 1 'member 2: server 1 is connected'
	iptables -w 10 -A INPUT -s 127.0.0.2 -j DROP
	stop
	named "status does not claim that a dead machine runs" 1 \
	    'member 2: .*time.*; check that the machine is up'
	iptables -w 10 -D INPUT -s 127.0.0.2 -j DROP
else
	skip "status names a firewall" "needs $firewall"
fi

member 6 good -p 127.0.0.6:7002
named "a server with the wrong port names both ports" 6 \
    'listens on 127.0.0.6:7002, but other servers connect to 127.0.0.6:7001'
stop

member 7 good -p 127.0.0.7:7002 -c 127.0.0.7:7001 --client-tls-ca clients.pem \
    --client-tls-cert public.pem --client-tls-key public.key
named "status names a client port with TLS" 1 \
    'member 7: .*the CA for clients; .*client port'
stop

named "status names a member's name with a loopback address" 1 \
    'member 16: .*debian:7001 \(127.0.1.1\): .*loopback address'
member 16 good
named "a server names its own name with a loopback address" 16 \
    "server 16: the host name 'debian' resolves to .* 127.0.1.1"
logged "the log warns of a name with a loopback address" 16 \
    'level=warn event=setup .*127.0.1.1'
raftd -n 16 -d d16 --insecure --bootstrap "$all" -c debian:7000 \
    --check-config 2>err
like "--check-config warns of a name with a loopback address" "$? $(cat err)" \
    "0 *warning: *127.0.1.1*set 'client'*warning: *set 'peer'*in 'client' too*"
printf '127.0.0.1 localhost\n192.0.2.16 debian\n' >hosts
named "a server with a corrected name asks for a restart" 16 \
    "server 16: .* 127.0.1.1.* until you restart it"
printf '127.0.0.1 localhost\n127.0.1.1 debian\n' >hosts
stop

# ---- TLS --------------------------------------------------------------------

member 9 foreign
named "status names a certificate from another CA" 1 \
    "member 9: .*'foreign' is signed by 'theirs', .* not trusted.*same CA"
named "the refusing server names a certificate from another CA" 1 \
    "server 1: .* from 127.0.0.9: .*signed by 'theirs'"
named "the refused server learns that its CA is unknown" 9 \
    'member 1: .*unknown ca: .* refuses our certificate; .*same CA'
logged "the log explains the ID 0" 1 'link.refused peer=0 .*not sent its server ID'
stop

member 10 expired
named "status names an expired certificate" 1 \
    "member 10: .*'expired' is valid until 2002-01-01 .*; renew"
stop

member 15 early
named "status names the clock if a certificate is not valid yet" 1 \
    'member 15: .*valid from 2090-01-01 .*clock of this machine shows 20'
stop

member 14 moved
named "status names both addresses of a certificate" 1 \
    'member 14: .*certificate is for 192.0.2.9, not for 127.0.0.14; '
named "a server finds the wrong address in its own certificate" 14 \
    "'moved.pem' is for 192.0.2.9, but other servers connect to 127.0.0.14"
stop

plain 11 --bootstrap "$all"
named "status names a member without TLS" 1 \
    'member 11: .*the server does not use TLS; .*peer-tls'
named "a server without TLS learns that a member requires it" 11 \
    'member 1: .*the server requires TLS.*peer-tls'
logged "a server without TLS logs a connection with TLS" 11 \
    'event=link.refused .*from=127.0.0.1 .*the client uses TLS.* advice='
stop

# ---- identities -------------------------------------------------------------

secure 12 good --bootstrap "${all%:7001}:7010"
named "status names a different bootstrap list" 1 \
    "member 12: .*another cluster.*the same 'bootstrap' and 'cluster' as"
named "the refusing server names a different bootstrap list" 1 \
    'server 1: it refuses server 12 \(127.0.0.12:7001\) when that .*another cluster'
continues() {
	patient -t 2s -s "$T/1.c" -o text doctor >doctor.txt 2>doctor.err
	grep -qE "^ +.* as the others instead\$" doctor.txt
}
ok "the table of doctor continues a long finding in the next row" \
    continues || show doctor.txt
is "the table of doctor omits the options of a restore" \
    "$(grep -c -e --advance doctor.txt)" 0
ok "doctor explains the rows for members" \
    grep -q "'member N' shows how the other servers see" doctor.err
stop
member 12 good
named "a server names the difference from its first list" 12 \
    'server 15 was 127.0.0.15:7010, now 127.0.0.15:7001.*empty its data'
stop

member 13 good -n 3 -p 127.0.0.13:7001
named "status names a machine with the ID of another member" 1 \
    "member 13: .*belongs to server 3, not to server 13; .*its own 'id'"
stop
must_fail "a server with the ID of another machine does not start" 71 \
    raftd -n 2 -d wrong --insecure --bootstrap 1=127.0.0.1:7100,2=192.0.2.2:7100
like "the error blames the ID or the list" "$(cat err)" \
    "*server 2 in 'bootstrap'*check 'id'*"
must_fail "a clone with another address does not start" 71 \
    raftd -n 2 -d wrong --insecure --bootstrap 2=192.0.2.2:7100 -c 192.0.2.2:7000
like "the error names the setting, and what a clone needs" "$(cat err)" \
    "*'client' must be*does not have that address*cloned machine*empty data*"

# ---- without TLS ------------------------------------------------------------

plain 21 --bootstrap 21=127.0.0.1:7021,22=127.0.0.1:8021 -c 127.0.0.1:8021
named "status names a client port" 21 \
    "member 22: .*an address for clients.*setting 'peer'"
stop

# ---- doctor, health and the log ---------------------------------------------

for command in doctor health; do
	raftctl -t 6s -s "$T/1.c" -j $command >$command.json &
	eval "$command=$!"
done
for command in doctor health; do
	eval "wait \$$command"
	is "$command exits with 1 without a leader" $? 1
	is "$command names each absent member and its address" \
	    "$(jq -r 'select(.ok | not) | .what + ": " + .detail' $command.json |
	    grep -cE '^member [0-9]+: server 1 cannot connect to .*:7001')" 15
done
is "the log has one line per cause and minute" \
    "$(grep 'link.failed peer=8 .*cannot resolve' 1.log |
    sed 's/^ts=\(.\{16\}\)[^ ]* /\1/; s/ more=.*//' | sort | uniq -d)" ""
end
