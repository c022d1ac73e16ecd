#!/bin/sh
# test_package.sh: the example configurations, the crontab lines and the scripts
# of the package work.  tests/release/install tests them in a real Debian.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71

# ---- the example configurations ---------------------------------------------

raftctl cert init
raftctl cert server 1 10.0.0.1
cd certs/1 || exit 71
sed "s,/var/lib/raftkit,$T,; s,/run/raftkit/1,$T," "$top/raftd/example.conf" \
    >1.conf
ok "the example configuration is valid with the files of raftctl cert" \
    raftd -f 1.conf --check-config
echo '* read' >access
sed -E '/-tls-/d; s/^#([a-z]+ = )/\1/' 1.conf >4.conf
ok "the disabled settings in the example are valid" \
    raftd -f 4.conf --check-config
cd "$T" || exit 71
is "the example has the six lines that the manual asks to edit" \
    "$(sed -n '/^edit these lines/,/^\.Ed/p' "$top/man/raftkit-setup.7" |
    grep -cxFf "$top/raftd/example.conf")" 6
is "the examples have the nine lines for TLS that the manual shows" \
    "$(sed -n '/^# raftd.conf/,/^\.Ed/p' "$top/man/raftkit-setup.7" | grep tls- |
    grep -cxF -f "$top/raftd/example.conf" \
	-f "$top/raftctl/lib/client/example.conf")" 9
raftctl cert client me
is "the client example names the files of raftctl cert" \
    "$(sed -n 's/^tls-.* = //p' "$top/raftctl/lib/client/example.conf" | sort -u)" \
    "$(ls certs/me)"
lab -n 1
ok "the client example is valid" \
    env RAFT_CLIENT_CONFIG="$top/raftctl/lib/client/example.conf" \
    raftctl -s "$RAFT_ENDPOINTS" -t 30s status

# ---- the crontab lines of raftkit-backup(7) ---------------------------------

mkdir local backups
raftctl -t 30s group add --streams logs >/dev/null
raftctl -t 30s -g logs append web hello >/dev/null
ln -s "$build/bin/raftsnap" local
sed -n '/crontab of root/,/^To store/ s/^\.Dl //p' \
    "$top/man/raftkit-backup.7" |
    sed "s/\\\\e/\\\\/g; s,/usr/local/bin,$T/local,; s,/var/backups,$T/backups," \
    >lines
# Do what crontab(5) describes: an unescaped % ends the command.
job=$(sed -n 's/^0 \* \* \* \* //; T; s/\([^\\]\)%.*/\1/; s/\\%/%/g; p' lines)
# shellcheck disable=SC2046 # words
ok "the crontab lines work in the environment of cron" env -i \
    PATH=/usr/bin:/bin RAFT_CLIENT_CONFIG= RAFT_ENDPOINTS="$RAFT_ENDPOINTS" \
    $(grep '^[A-Z]*=' lines) /bin/sh -c "$job"
ok "the backup of cron is valid" raftsnap verify backups/raftkit.[0-2][0-9]
is "the backup of cron has the topics" \
    "$(raftsnap -g logs -j info backups/raftkit.[0-2][0-9] | jq .topics)" 1

# ---- removal ----------------------------------------------------------------

mkdir -p root/run/systemd/system stubs
printf '#!/bin/sh\necho "$*"\n' >stubs/systemctl
chmod +x stubs/systemctl
sed -E "s,([= ])/(var|etc|run)/,\\1$T/root/\\2/,g" \
    "$top/.debian/raftkit.postrm" >postrm
is "removing the package reloads systemd" \
    "$(PATH=$T/stubs:$PATH sh postrm remove)" daemon-reload
mkdir -p root/var/lib/raftkit/1 root/etc/raftkit
touch root/var/lib/raftkit/1/identity root/etc/raftkit/1.conf
PATH=$T/stubs:$PATH sh postrm purge >out
is "purging the package deletes the configuration, and keeps the data" \
    "$(find root -type f)" root/var/lib/raftkit/1/identity

# ---- the rights of directories ----------------------------------------------

name="a boot or an upgrade keeps the rights of /etc/raftkit"
needs "$name" root
if ! command -v systemd-tmpfiles >/dev/null; then
	skip "$name" "systemd-tmpfiles is missing"
	end
fi
mkdir -p root/etc root/usr/lib/tmpfiles.d
printf 'root:x:0:\nraftkit:x:990:\n' >root/etc/group
echo root:x:0:0::/:/bin/sh >root/etc/passwd
cp "$top/.debian/raftkit.tmpfiles" root/usr/lib/tmpfiles.d/raftkit.conf
rights() {
	systemd-tmpfiles --root="$T/root" --create
	stat -c %u:%g:%a root/etc/raftkit
}
is "only root and the group raftkit can enter a new /etc/raftkit" \
    "$(rights)" 0:990:750
chmod 755 root/etc/raftkit
chgrp 0 root/etc/raftkit
is "$name" "$(rights)" 0:0:755
end
