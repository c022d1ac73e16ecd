#!/bin/sh
# secured.sh: check the steps of raftkit-operations(7) and raftsnap(8) for
# certificates, access rules, a backup by cron and renewed certificates.
#
# tests/release/install runs this script as root in a Debian that has three
# servers from service.sh.
. /checks.sh

cd /etc/raftkit || exit 1
services="raftd@1 raftd@2 raftd@3"

# ---- certificates, as in raftkit-operations(7) ------------------------------

authority() { # NAME
	openssl req -x509 -newkey rsa:2048 -nodes -days 3650 \
	    -subj "/CN=$1" -keyout "$1.key" -out "$1.pem"
}
certificate() { # AUTHORITY NAME WHERE
	openssl req -new -newkey rsa:2048 -nodes -subj "/CN=$2" \
	    -keyout "$2.key" -out "$2.csr"
	echo "subjectAltName=$3" >"$2.ext"
	openssl x509 -req -in "$2.csr" -extfile "$2.ext" -days 3650 \
	    -CA "$1.pem" -CAkey "$1.key" -CAcreateserial -out "$2.pem"
}
authority servers
authority clients
certificate clients me DNS:me
certificate clients cron DNS:cron
cat >access <<END
user:root   admin
cn:me       write   *   site/
cn:cron     backup
END
# shellcheck disable=SC2086 # words
systemctl stop $services
for id in 1 2 3; do
	certificate servers peer$id IP:127.0.0.1
	certificate clients front$id IP:127.0.0.1
	cat >>$id.conf <<END
client = 127.0.0.1:701$id
peer-tls-ca = servers.pem
peer-tls-cert = peer$id.pem
peer-tls-key = peer$id.key
client-tls-ca = clients.pem
client-tls-cert = front$id.pem
client-tls-key = front$id.key
access = access
END
done
refused() { # PATTERN COMMAND...
	pattern=$1
	shift
	! "$@" >/tmp/why 2>&1 && grep -e "$pattern" /tmp/why
}
check "--check-config names a key that raftd's user cannot read" \
    refused front1.key raftd -f 1.conf --check-config
chown raftkit peer?.key front?.key
check "--check-config accepts a configuration with certificates" \
    raftd -f 1.conf --check-config
# shellcheck disable=SC2086
check "the services start with certificates" systemctl start $services
local=unix:/run/raftkit/1/raftd.sock
check "servers with certificates form a healthy cluster" \
    raftctl -s $local -t 60s wait healthy
check "the key exists after the change to certificates" \
    [ "$(raftctl -s $local -t 60s get k)" = precious ]

# ---- access ------------------------------------------------------------------

cat >client.conf <<END
endpoints = 127.0.0.1:7011,127.0.0.1:7012,127.0.0.1:7013
tls-ca    = clients.pem
tls-cert  = cron.pem
tls-key   = cron.key
END
me() {
	RAFT_TLS_CERT=/etc/raftkit/me.pem RAFT_TLS_KEY=/etc/raftkit/me.key "$@"
}
check "a client writes below its permitted prefix" \
    me raftctl -t 30s put site/a 1
check "a client cannot write outside its permitted prefix" \
    refused write me raftctl -t 30s put k stolen
check "a client without a certificate is refused" refused . \
    env RAFT_CLIENT_CONFIG= raftctl -t 3s -s 127.0.0.1:7011 get k

# ---- a backup by cron --------------------------------------------------------

# Use the crontab line from raftsnap(8), but run it every minute, not hourly.
MANWIDTH=200 man raftsnap | sed -n 's/^ *0 \(\* \* \* \* raftsnap save\)/* \1/p' >/tmp/line
check "raftsnap(8) has a line for crontab" grep -q raftsnap /tmp/line
systemctl start cron
crontab /tmp/line
for _ in $(seq 90); do
	backup=$(find /var/backups -name 'raftkit.*' ! -name '*.part*')
	[ -z "$backup" ] || break
	sleep 1
done
check "cron makes a backup" [ -n "$backup" ]
check "the backup of cron contains the key" \
    [ "$(raftsnap cat "$backup" k)" = precious ]
check "the backup user cannot read a key" \
    refused . raftctl -t 30s get k

# ---- renewed certificates ----------------------------------------------------

shown() { # print the serial number of server 1's certificate for clients
	openssl s_client -connect 127.0.0.1:7011 -cert me.pem -key me.key \
	    </dev/null 2>/dev/null | openssl x509 -noout -serial
}
before=$(shown)
for id in 1 2 3; do
	certificate servers peer$id IP:127.0.0.1
	certificate clients front$id IP:127.0.0.1
	chown raftkit peer$id.key front$id.key
	check "server $id reloads its renewed certificates" \
	    systemctl reload raftd@$id
done
renewed() {
	for _ in $(seq 30); do
		[ "$(shown)" = "$before" ] || break
		sleep 1
	done
	[ "$(shown)" = "serial=$(openssl x509 -noout -serial -in front1.pem |
	    sed 's/.*=//')" ]
}
check "clients get the renewed certificate of the server" renewed
check "a client writes after the certificates were renewed" \
    me raftctl -t 30s put site/a 2
systemctl restart raftd@2
check "a restarted server joins the others with its new certificate" \
    raftctl -s $local -t 60s wait healthy
check "raftctl doctor finds no problem after the renewal" \
    raftctl -s $local doctor
echo "ok the end" >>/out
