#!/bin/sh
# first_boot.sh: check the first example of the README, and the steps of the
# manual that move the data directory of a service.
#
# tests/release/example runs this script as root in a booted Debian.
. /checks.sh

check "the first example succeeds" sh -c 'sh -e /example >/example.out'
check "the first example prints its value" grep 'hello, world' /example.out

# The package has done this already.
systemd-sysusers
install -d -m 750 -g raftkit /etc/raftkit

cat >/etc/raftkit/1.conf <<END
id = 1
dir = /var/lib/raftkit/1
bootstrap = 1=127.0.0.1:7001
client = unix:/run/raftkit/1/raftd.sock
END
export RAFT_ENDPOINTS=unix:/run/raftkit/1/raftd.sock RAFT_TIMEOUT=60s
check "the service starts" systemctl start raftd@1
check "the service stores a key" raftctl put k precious
check "raftsnap saves a backup" raftsnap save /root/backup
systemctl stop raftd@1

# After `make install`, this path is a link to a directory in /var/lib/private.
dir=$(realpath /var/lib/raftkit/1)
mv "$dir" "$dir.old"
check "the service starts after its directory was renamed" \
    systemctl start raftd@1
raftctl get k
check "the server is empty after its directory was renamed" [ $? -eq 1 ]
systemctl stop raftd@1

raftsnap restore /root/backup /root/new -m 1=127.0.0.1:7001
mv "$dir" "$dir.empty"
mv -T /root/new/1 "$dir"
chown -R raftkit: "$dir"
check "the service starts with a restored directory" systemctl start raftd@1
check "the restored server has the key" [ "$(raftctl get k)" = precious ]
systemctl stop raftd@1

# On a new machine, the service has not created its directory yet.
sed 's,raftkit/1$,raftkit/new,; s,/run/raftkit/1,/run/raftkit/new,' \
    /etc/raftkit/1.conf >/etc/raftkit/new.conf
raftsnap restore /root/backup /root/other -m 1=127.0.0.1:7001
dir=$(realpath -m /var/lib/raftkit/new)
mkdir -p "$dir" && mv "$dir" "$dir.old"
mv -T /root/other/1 "$dir"
chown -R raftkit: "$dir"
check "a new service starts with a restored directory" systemctl start raftd@new
check "the new service has the key" \
    [ "$(raftctl -s unix:/run/raftkit/new/raftd.sock get k)" = precious ]
echo "ok the end" >>/out
