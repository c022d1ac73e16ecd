#!/bin/sh
# service.sh: check the systemd service.  test_service.sh runs this script as
# root in a booted Debian.
#
# Each check writes a line to /out, "ok NAME" or "failed NAME".

exec 2>&1
set -x
PATH=/usr/local/bin:$PATH
conf=/etc/raftkit/1.conf

check() { # NAME COMMAND...
	name=$1
	shift
	if "$@"; then
		echo "ok $name" >>/out
	else
		echo "failed $name" >>/out
		systemctl --no-pager status raftd@1 2>&1
		journalctl --no-pager -n 20 -u raftd@1 2>&1
	fi
}

wait_for() { # SECONDS COMMAND...
	end=$(($(date +%s) + $1))
	shift
	until "$@"; do
		if [ "$(date +%s)" -ge "$end" ]; then
			echo "failed the time ran out: wait_for $*" >>/out
			return 1
		fi
		sleep 0.2
	done
}

as() { # USER COMMAND...
	user=$1
	shift
	setpriv --reuid "$user" --regid "$user" --init-groups "$@"
}

restarted() { # TIMES
	[ "$(systemctl show -P NRestarts raftd@1)" -ge "$1" ]
}

is_failed() {
	[ "$(systemctl is-failed raftd@1)" = failed ]
}

mkdir -p /etc/raftkit
cat >$conf <<'END'
id = 1
dir = /var/lib/raftkit/1
bootstrap = 1=127.0.0.1:7001
client = unix:/run/raftkit/1/raftd.sock
client-users = group
END

# Test the service right after the installation, without its user and group.
check "the service starts before the user raftkit exists" \
    systemctl start raftd@1
RAFT_ENDPOINTS=unix:/run/raftkit/1/raftd.sock
export RAFT_ENDPOINTS
check "root can write through the Unix socket" raftctl -t 30s put k v
check "the service without the user raftkit stops" systemctl stop raftd@1

systemd-sysusers
useradd alice
useradd bob
usermod -a -G raftkit alice
check "the service starts as the user raftkit" systemctl start raftd@1
check "the service keeps its data when its user changes" \
    [ "$(raftctl -t 30s get k)" = v ]
check "a member of the group raftkit can read" as alice raftctl -t 30s get k
as bob raftctl -t 1s get k
check "a user outside of the group raftkit cannot connect" [ $? -eq 69 ]

# Restart seven times, which exceeds the default limit of systemd.
for i in 1 2 3 4 5 6 7; do
	systemctl kill -s KILL --kill-whom=main raftd@1
	wait_for 60 restarted $i || break
	wait_for 60 systemctl -q is-active raftd@1 || break
done
check "systemd restarts the service after seven quick failures" \
    raftctl -t 30s wait ready

# Copy the certificates as root, and forget to change their owner.
systemctl stop raftd@1
raftctl cert -d /root/certs init
raftctl cert -d /root/certs server 1 127.0.0.1
cp /root/certs/1/* /etc/raftkit
cat >>$conf <<'END'
client = 127.0.0.1:7000
peer-tls-ca = peer-ca.pem
peer-tls-cert = peer.pem
peer-tls-key = peer.pem
client-tls-ca = client-ca.pem
client-tls-cert = server.pem
client-tls-key = server.pem
END
systemctl start raftd@1
check "the service fails if it cannot read its TLS key" wait_for 60 is_failed
check "the service logs which TLS key it cannot read" wait_for 60 sh -c \
    'journalctl -u raftd@1 | grep -q "server.pem.*Permission denied"'
chown raftkit /etc/raftkit/peer.pem /etc/raftkit/server.pem
check "the service starts with readable certificates" systemctl start raftd@1
check "the service with certificates accepts a write" raftctl -t 30s put k w
check "systemctl reload succeeds" systemctl reload raftd@1
check "the service accepts a write after a reload" raftctl -t 30s put k x

# Starting may take longer than the default timeout of 90 seconds.
check "the service has no start timeout" \
    [ "$(systemctl show -P TimeoutStartUSec raftd@1)" = infinity ]

# The data directory has no parent yet, like a volume that is mounted late.
systemctl stop raftd@1
sed -i 's,^dir = .*,dir = /var/lib/raftkit/1/late/data,' $conf
systemctl start --no-block raftd@1
check "systemd keeps restarting the service while its volume is missing" \
    wait_for 60 restarted 2
mkdir /var/lib/raftkit/1/late
chown raftkit /var/lib/raftkit/1/late
check "the service starts once its volume is mounted" \
    wait_for 60 systemctl -q is-active raftd@1

echo "ok the end" >>/out
