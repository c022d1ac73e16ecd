#!/bin/sh
# secured.sh: check the steps of raftkit-setup(7) and raftkit-backup(7) for
# certificates, access rules, a backup by cron and renewed certificates.
#
# tests/release/install runs this script as root in a Debian that has three
# servers from service.sh.
. /checks.sh

cd /etc/raftkit || exit 1
services="raftd@1 raftd@2 raftd@3"

# ---- certificates, as in raftkit-setup(7) -----------------------------------

cert() {
	raftctl cert -d /root/certs "$@"
}
copy() { # NAME: copy the files to /etc/raftkit/NAME
	mkdir -p "$1"
	cp "/root/certs/$1"/* "$1"
}
cert init
for name in me cron; do
	cert client $name
	copy $name
done
cat >access <<END
user:root   admin
cn:me       write   *   site/
cn:cron     backup
END
# shellcheck disable=SC2086 # words
systemctl stop $services
for id in 1 2 3; do
	cert server $id 127.0.0.1
	copy $id
	cat >>$id.conf <<END
client = 127.0.0.1:701$id
peer-tls-ca = $id/peer-ca.pem
peer-tls-cert = $id/peer.pem
peer-tls-key = $id/peer.pem
client-tls-ca = $id/client-ca.pem
client-tls-cert = $id/server.pem
client-tls-key = $id/server.pem
access = access
END
done
refused() { # PATTERN COMMAND...
	pattern=$1
	shift
	! "$@" >/tmp/why 2>&1 && grep -e "$pattern" /tmp/why
}
check "--check-config names a key that raftd's user cannot read" \
    refused 1/server.pem raftd -f 1.conf --check-config
chown raftkit ?/*.pem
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
tls-ca    = cron/client-ca.pem
tls-cert  = cron/client.pem
tls-key   = cron/client.pem
END
me() {
	RAFT_TLS_CERT=me/client.pem RAFT_TLS_KEY=me/client.pem "$@"
}
check "a client writes below its permitted prefix" \
    me raftctl -t 30s put site/a 1
check "a client cannot write outside its permitted prefix" \
    refused write me raftctl -t 30s put k stolen
check "a client without a certificate is refused" refused . \
    env RAFT_CLIENT_CONFIG= raftctl -t 3s -s 127.0.0.1:7011 get k

# ---- a backup by cron --------------------------------------------------------

# Use the crontab lines from raftkit-backup(7), but run the job every minute.
# Move the program to the directory in which `make install` puts it.
MANWIDTH=200 man raftkit-backup | sed -n 's/^ *PATH=/PATH=/p
    s/^ *0 \(\* \* \* \* raftsnap save\)/* \1/p' >/tmp/line
mv /usr/bin/raftsnap /usr/local/bin
ln -s /usr/lib/raftkit /usr/local/lib
check "raftkit-backup(7) has a line for crontab" grep -q raftsnap /tmp/line
systemctl start cron
crontab /tmp/line
for _ in $(seq 90); do
	backup=$(find /var/backups -name 'raftkit.[0-9][0-9]')
	[ -z "$backup" ] || break
	sleep 1
done
crontab -r
mv /usr/local/bin/raftsnap /usr/bin
rm /usr/local/lib/raftkit
check "cron makes a backup" [ -n "$backup" ]
check "the backup of cron contains the key" \
    [ "$(raftsnap cat "$backup" k)" = precious ]
check "the backup user cannot read a key" \
    refused . raftctl -t 30s get k

# ---- renewed certificates ----------------------------------------------------

shown() { # print the serial number of server 1's certificate for clients
	openssl s_client -connect 127.0.0.1:7011 -cert me/client.pem \
	    </dev/null 2>/dev/null | openssl x509 -noout -serial
}
before=$(shown)
cert renew --all
for id in 1 2 3; do
	copy $id
	check "server $id reloads its renewed certificates" \
	    systemctl reload raftd@$id
done
renewed() {
	for _ in $(seq 30); do
		[ "$(shown)" = "$before" ] || break
		sleep 1
	done
	[ "$(shown)" = "serial=$(openssl x509 -noout -serial -in 1/server.pem |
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
