#!/bin/sh
# service.sh: check that the services keep their data during an upgrade of the
# package, a reboot, and removal and reinstallation of the package.
#
# tests/release/install runs this script as root at each boot of a Debian system
# that has an older package installed.
. /checks.sh

export RAFT_ENDPOINTS=unix:/run/raftkit/1/raftd.sock,unix:/run/raftkit/2/raftd.sock
services="raftd@1 raftd@2 raftd@3"

# Print the program of each server; the kernel marks a replaced file as deleted.
running() {
	for service in $services; do
		readlink "/proc/$(systemctl show -P MainPID "$service")/exe"
	done | sort -u
}

# shellcheck disable=SC2086 # words
if [ ! -e /out ]; then
	for id in 1 2 3; do
		cat >/etc/raftkit/$id.conf <<-END
			id = $id
			dir = /var/lib/raftkit/$id
			peer = 127.0.0.1:700$id
			join = 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
			client = unix:/run/raftkit/$id/raftd.sock
		END
	done
	check "systemctl enables and starts three servers" \
	    systemctl enable --now $services
	check "systemctl shows why an empty server waits" timeout 60 sh -c \
	    'until systemctl status raftd@1 | grep "Status: .*raftctl init"
	    do sleep 0.2; done'
	check "init founds the cluster" raftctl -t 60s \
	    -s $RAFT_ENDPOINTS,unix:/run/raftkit/3/raftd.sock init
	check "three services form a healthy cluster" \
	    raftctl -t 60s wait healthy
	check "the cluster of services stores a key" \
	    raftctl -t 60s put k precious

	chmod 755 /etc/raftkit
	check "apt upgrades the package" \
	    apt-get install -q -y /var/cache/raftkit.deb
	check "the cluster is healthy after an upgrade" \
	    raftctl -t 60s wait healthy
	check "all services run the new raftd after an upgrade" \
	    [ "$(running)" = /usr/bin/raftd ]
	check "the key exists after an upgrade" \
	    [ "$(raftctl -t 60s get k)" = precious ]

	check "systemctl reloads a server" systemctl reload raftd@1
	cp /etc/raftkit/1.conf /tmp/good
	echo "nonsense = 1" >>/etc/raftkit/1.conf
	check "a reload with a wrong configuration fails" \
	    sh -c '! systemctl reload raftd@1'
	check "the cluster serves requests after a failed reload" \
	    raftctl -t 60s get k
	cp /tmp/good /etc/raftkit/1.conf
	exit 133 # this status reboots the machine
else
	check "the servers start when the machine boots" \
	    raftctl -t 120s wait healthy
	check "the key exists after a reboot" \
	    [ "$(raftctl -t 60s get k)" = precious ]

	check "an upgrade and a reboot keep the mode of /etc/raftkit" \
	    [ "$(stat -c %a /etc/raftkit)" = 755 ]

	check "apt removes the package from a running cluster" \
	    apt-get remove -q -y raftkit
	check "removing the package stops the servers" [ -z "$(pidof raftd)" ]
	check "apt installs the package again" \
	    apt-get install -q -y /var/cache/raftkit.deb
	check "the services are still enabled after a reinstallation" \
	    systemctl is-enabled $services
	check "the services start after a reinstallation" \
	    systemctl start $services
	check "the key exists after a reinstallation" \
	    [ "$(raftctl -t 60s get k)" = precious ]
	echo "ok the end" >>/out
fi
