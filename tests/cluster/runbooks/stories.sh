# stories.sh: cause the situation of each runbook, and follow the runbook.
#
# Each story but set_up begins and ends with a healthy cluster of three servers.
# Each runbook that replaces or restores something is followed at least twice.
# The loop of "Restart servers" needs the first IDs, so the stories that restart
# servers come before those that replace any.

# shellcheck shell=sh disable=SC2034 # for follow.sh

# ---- raftkit-setup(7) -------------------------------------------------------

boot_machines() {
	s1=1 s2=2 s3=3 s4= unused=4 marks=0
	m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3 m4=10.0.0.4
	: >"$T/expected"
	ok "five machines boot" reinstall admin $m1 $m2 $m3 $m4 || end
	cp "$here/data" "$here/teams" "$(file_of admin /home/admin)"
}

set_up() {
	boot_machines
	follow raftkit-setup "Set up three machines"
	follow raftkit-setup "Give teams their rights"
	must "root can still make a backup" \
	    inside $m1 root raftsnap -t 100s save --streams first
	follow raftkit-setup "Give a local user access"
	must "alice has a certificate without rights" admin raftctl cert client alice
	add_services
	must "each team has its own data, and no other" admin ./teams separate
	must "blog reads the prices of shop" admin ./teams prices granted
	follow raftkit-setup "Withdraw a right"
	must "no server lets blog read them now" admin ./teams prices withdrawn
	must "no server has the administrator's rights" has_no_administrator
}

add_services() {
	follow raftkit-setup "Add a group"
	follow raftkit-setup "Serve etcd and Kafka clients"
	follow raftkit-etcd-auth "Enable etcd's authentication"
	must "the cluster accepts writes" add_mark
	check_cluster
}

# Look for a line of the private key, and try the certificate that root has.
has_no_administrator() {
	key=$(admin sed -n '/BEGIN PRIVATE KEY/ { n; n; p; }' certs/admin/client.pem)
	[ -n "$key" ] || return
	for machine in $m1 $m2 $m3; do
		inside "$machine" root grep -rlF -e "$key" /etc/raftkit /root
		[ $? -eq 1 ] || return
		inside "$machine" root raftctl -t 100s put greeting changed
		[ $? -eq 77 ] || return
	done
}

# Succeed if a server presents the certificate that is in the folder `certs`.
presents_certificate() { # ID
	admin sh -c "openssl s_client -connect 10.0.0.$1:7000 \
	    -cert certs/admin/client.pem </dev/null | openssl x509 >presented &&
	    openssl x509 -in certs/$1/server.pem | cmp - presented"
}

maintain() {
	before=$(admin cksum certs/1/server.pem)
	follow raftkit-setup "Renew the certificates"
	must "the certificates are new" \
	    [ "$(admin cksum certs/1/server.pem)" != "$before" ]
	for id in 1 2 3; do
		must "server $id uses its new certificate" \
		    wait_for 100 presents_certificate $id
	done
	follow raftkit-setup "Use another data directory"
	follow raftkit-setup "Run a single server, or a container"
	check_cluster
	must "no server has the administrator's rights" has_no_administrator
}

# ---- raftkit-operations(7) --------------------------------------------------

operate() {
	follow raftkit-operations "Check a cluster"
	follow raftkit-operations "Find out why a request is slow"
	stop_noisy_client
	before=$(starts)
	follow raftkit-operations "Restart servers"
	must "each server has restarted" \
	    [ "$({ echo "$before" && starts; } | sort -u | wc -l)" -eq 6 ]
	check_cluster
	follow raftkit-operations "Stop and start the whole cluster"
	must "all servers are back" admin raftctl -t 10m wait healthy
	check_cluster
	follow raftkit-operations "Choose the leader"
	must "the chosen server leads" wait_for 100 leads 3
	must "a file declares the zones" declare_zones
	check_cluster
}

declare_zones() {
	admin sh -c 'cat >cluster.json' <<-'END' || return
	{"members": [
	  {"id": 1, "address": "10.0.0.1:7001", "zone": "east"},
	  {"id": 2, "address": "10.0.0.2:7001", "zone": "west"},
	  {"id": 3, "address": "10.0.0.3:7001", "zone": "north", "priority": 10}]}
	END
	admin raftctl -t 10m reconcile cluster.json &&
	    admin raftctl -j members | jq -s . | jq_true \
		'map([.zone, .priority]) == [["east", 0], ["west", 0], ["north", 10]]'
}

# The runbook lifts its block at once, so the application may continue.
stop_noisy_client() {
	admin env RAFT_TLS_CERT=certs/shop/client.pem \
	    RAFT_TLS_KEY=certs/shop/client.pem timeout 300 sh -c '
	    until [ -e enough ]; do
		yes "get shop/open" | head -n 1000 | raftctl shell
	    done' >/dev/null 2>&1 &
	noisy=$!
	must "the application causes most of the load" wait_for 100 is_shop_busy
	follow raftkit-operations "A client overloads the cluster"
	must "a server has shut it out" \
	    wait_for 100 has_logged 'block.start client=cn:shop'
	admin touch enough
	wait $noisy
}

has_logged() { # TEXT
	inside "$m2" root journalctl -q -o cat -u 'raftd@*' | grep -F "$1"
}

is_shop_busy() {
	admin raftctl clients --users |
	    jq -se '.[0] | .who == "cn:shop" and .requests_per_s > 50'
}

# Print an ID of the last start of each server.
starts() {
	for id in 1 2 3; do
		inside "10.0.0.$id" root systemctl show -p InvocationID "raftd@$id"
	done
}

leads() { # ID
	admin raftctl -j status | jq_true ".leader == $1"
}

add_server() {
	follow raftkit-operations "Add a server"
	s4=$unused
	check_cluster
}

grow_and_shrink() {
	add_server
	follow raftkit-operations "Remove a server"
	s4= unused=$((unused + 1))
	check_cluster
	must "the spare machine is reinstalled" reinstall $m4
}

# Move a machine to its address in the other network, and print that address.
move() { # ADDRESS
	set -- "$(echo "$1" | sed 's/^10\.0\./10.1./; t; s/^10\.1\./10.0./')"
	set_address "$1" && echo "$1"
}

change_addresses() {
	for _ in 1 2; do
		new1=$(move "$m1")
		follow raftkit-operations "Change the address of a server"
		m1=$new1
		check_cluster
	done
	for _ in 1 2; do
		new1=$(move "$m1") new2=$(move "$m2") new3=$(move "$m3")
		follow raftkit-operations "Change all addresses"
		m1=$new1 m2=$new2 m3=$new3
		follow raftkit-operations "Replace bootstrap by join"
		check_cluster
		must "no server runs with bootstrap" has_bootstrap_advice false
	done
}

# Give the servers the settings of earlier releases.
leave_bootstrap() {
	list=$s1=$m1:7001,$s2=$m2:7001,$s3=$m3:7001
	for server in "$s1=$m1" "$s2=$m2" "$s3=$m3"; do
		id=${server%=*}
		must "server $id runs with bootstrap" inside "${server#*=}" root sh -c "
		    sed -i '/^peer =/d; s/^join =.*/bootstrap = $list/' \
		    /etc/raftkit/$id.conf && systemctl restart raftd@$id"
	done
	must "the cluster works with bootstrap" admin raftctl wait healthy
	must "doctor advises against bootstrap" has_bootstrap_advice true
	follow raftkit-operations "Replace bootstrap by join"
	check_cluster
	must "the advice is gone" has_bootstrap_advice false
}

has_bootstrap_advice() { # true|false
	admin raftctl -j doctor | jq -s . |
	    jq_true "length > 0 and any(.[]; .what == \"bootstrap\") == $1"
}

# ---- raftkit-backup(7) ------------------------------------------------------

make_backup() {
	follow raftkit-backup "Make a backup"
	cp "$T/expected" "$T/saved"
}

# Expect the lines of the backup for the places that match a pattern.
expect_backup() { # PATTERN
	{ grep -vE "^($1)" "$T/expected"; grep -E "^($1)" "$T/saved"; } >"$T/lines"
	mv "$T/lines" "$T/expected"
}

# Make the data directory of server 2 a mount point, which cannot be renamed.
mount_data() {
	inside "$m2" root sh -ec "systemctl stop raftd@$s2
	    dir=\$(realpath /var/lib/raftkit/$s2)
	    mountpoint -q \$dir || mount --bind \$dir \$dir
	    systemctl start raftd@$s2" && admin raftctl wait healthy
}

# The second backup is that of the timer, so it must have the topics, too.
# Copy it before the next write, because the timer can replace it at any time.
restore_cluster() {
	must "a data directory is a mount point" mount_data
	make_backup
	follow raftkit-backup "Regular backups"
	must "the timer has made a backup" admin sh -c "ssh root@$m1 '
	    systemctl -q is-active raftkit-backup.timer &&
	    systemctl -q disable --now raftkit-backup.timer &&
	    cat \$(ls /var/backups/raftkit.?? | head -n 1)' >hourly"
	must "the cluster accepts writes after the backup" add_mark
	must "root has the backup" inside admin root cp /home/admin/backup .
	follow raftkit-backup "Rehearse a restore"
	must "the drill leaves no files" inside admin root test ! -e drill
	check_cluster
	for round in 1 2; do
		[ $round -eq 1 ] || must "the backup of the timer is next" \
		    admin mv hourly backup
		follow raftkit-backup "Restore a cluster"
		expect_backup .
		check_cluster
	done
}

restore_topics() {
	for _ in 1 2; do
		make_backup
		must "a Kafka topic is deleted" admin raftctl topic rm clicks
		follow raftkit-backup "Restore a deleted topic"
		must "a topic of group 1 is deleted" admin raftctl topic rm events
		follow raftkit-backup "Restore a topic of a key-value group"
		check_cluster
	done
}

restore_groups() {
	for _ in 1 2; do
		make_backup
		must "a group loses its keys" \
		    admin raftctl -g orders del --prefix marks/
		follow raftkit-backup "Restore a key-value group"
		follow raftkit-backup "Restore a stream group"
		check_cluster
	done
	must "a backup has only group 1" admin raftsnap -g 1 save backup
	fails_to_follow raftkit-backup "Restore a key-value group"
	fails_to_follow raftkit-backup "Restore a stream group"
	check_cluster
}

fails_to_follow() { # PAGE SECTION
	runbook="$1(7), $2, where it cannot work"
	do_steps "$1" "$2" >/dev/null 2>&1
	must "$runbook: a command fails" [ $? -ne 0 ]
}

undo_mistakes() {
	must "a key is created" admin raftctl put config good
	do_steps raftkit-backup "Undo a mistake" >/dev/null 2>&1
	must "undoing to a moment without the key keeps its value" \
	    [ "$(admin raftctl get config)" = good ]
	for mistake in "put config oops" "del config"; do
		# shellcheck disable=SC2086 # words
		must "the mistake is $mistake" admin raftctl $mistake
		follow raftkit-backup "Undo a mistake"
		must "the value is back" [ "$(admin raftctl get config)" = good ]
	done
	check_cluster
}

# ---- raftkit-recovery(7) ----------------------------------------------------

# Cut the power of server 2, and keep it from restarting.
crash() {
	inside "$m2" root sh -c "systemctl kill -s KILL raftd@$s2
	    systemctl stop raftd@$s2"
}

# The runbook must keep what is left of each directory, and never reuse it.
lose_disks() {
	must "the data directory is a mount point" mount_data
	data=$(file_of "$m2" "/var/lib/raftkit/$s2")
	for round in 1 2 3; do
		crash
		rm -r "$data/wal" && : >"$data/round$round"
		follow raftkit-recovery "A disk is lost"
		check_cluster
	done
	must "the three old directories are kept side by side" \
	    ls "$data"/old.*/round1 "$data"/old.*/round2 "$data"/old.*/round3
}

lose_machine() {
	must "its certificate is copied" admin cp -r certs/machine stolen
	must "a machine is lost" destroy "$m2"
	follow raftkit-recovery "A machine is lost"
	spare=$m2 m2=$m4 m4=$spare s2=$unused unused=$((unused + 1))
	must "the lost machine is now the spare one" boot "$m4"
	check_cluster
	must "no server admits the lost certificate" admin ./data revoked stolen
	must "no server has the administrator's rights" has_no_administrator
}

# The same runbook must work if the new server has the old address.
reinstall_machine() {
	must "a machine is reinstalled" reinstall "$m2"
	spare=$m4 m4=$m2
	follow raftkit-recovery "A machine is lost"
	m4=$spare s2=$unused unused=$((unused + 1))
	check_cluster
}

# A file system in memory has no bad sectors, so overwrite a block of the log,
# as the runbook does first.  tests/cli/storage covers the read errors.  One
# write can have several entries, and the loss of the last write is no damage,
# so count blocks.
damage_logs() {
	data=$(file_of "$m2" "/var/lib/raftkit/$s2")
	for _ in 1 2; do
		crash
		inside "$m2" root raftwal dump --type entry "/var/lib/raftkit/$s2" \
		    2>/dev/null | jq -r 'select(.checksum == "ok") |
		    "\(.file) \(.offset / 4096 | floor)"' |
		    uniq | tail -n 3 | head -n 1 >"$T/block"
		read -r file block <"$T/block"
		dd if=/dev/zero of="$data/$file" bs=4096 seek="$block" count=1 \
		    conv=notrunc status=none
		inside "$m2" root raftwal check "/var/lib/raftkit/$s2" >/dev/null 2>&1
		must "the log is damaged" [ $? -eq 4 ]
		follow raftkit-recovery "A disk cannot read a file"
		check_cluster
	done
}

# A recovery keeps only what the remaining servers have received.
has_no_lag() {
	for group in 1 $(admin raftctl -j group ls | jq -r .name); do
		wait_for 100 is_replicated "$group" || return
	done
}

is_replicated() { # GROUP
	admin raftctl -g "$1" -j members | jq -s . |
	    jq_true 'length > 2 and all(.[]; .lag_entries == 0)'
}

lose_majority() {
	for _ in 1 2; do
		must "all servers have all writes" has_no_lag
		must "two of three machines are reinstalled" reinstall "$m1" "$m2"
		follow raftkit-recovery "The majority is lost"
		s1=$unused s2=$((unused + 1)) unused=$((unused + 2))
		check_cluster
	done
}

lose_half() {
	for _ in 1 2; do
		add_server
		must "all servers have all writes" has_no_lag
		must "two of four machines are reinstalled" reinstall "$m1" "$m2"
		follow raftkit-recovery "Several servers remain"
		spare=$m2 m2=$m4 m4=$spare
		s1=$((unused + 1)) s2=$s4 s4= unused=$((unused + 2))
		check_cluster
	done
}

# ---- raftkit-upgrades(7) ----------------------------------------------------

# These stories set up a cluster of the last release, so they come last.

# Let the setup install the last release, and found its cluster with a limit.
offer_last_release() { # [LEVEL]
	for machine in admin $m1 $m2 $m3; do
		inside "$machine" root sh -ec "for home in /root /home/admin; do
			rm \$home/raftkit_*.deb && cp old/*.deb \$home
		    done
		    mkdir -p $limit_folder
		    printf '[Service]\n${1:+Environment=RAFT_LEVEL_MAX=$1}\n' \
			>$limit_folder/limit.conf" || return
	done
}
limit_folder=/etc/systemd/system/raftd@.service.d

# Follow the manual of the last release, with an access file on each server.
set_up_last_release() { # [LEVEL]
	boot_machines
	must "the machines have the last release" offer_last_release "${1-}"
	own_pages=$pages pages=${release%/bin}/man
	for section in "Set up three machines" "Give a user access" \
	    "Restrict what clients can do"; do
		follow raftkit-setup "$section"
	done
	add_services
	pages=$own_pages
}

# Move the limit to the place where a reader would have it.
configure_limit() { # LEVEL
	for id in 1 2 3; do
		inside "10.0.0.$id" root sh -ec "rm $limit_folder/limit.conf
		    systemctl daemon-reload
		    echo level-max = $1 >>/etc/raftkit/$id.conf" || return
	done
}

read_last_level() {
	sed -n 's/^#define FSM_LEVEL_LAST \([0-9]*\).*/\1/p' \
	    "$top/raftctl/lib/wire/feature_level.h"
}

# Succeed if all servers and all groups are at the expected levels.
runs() { # FOLDER LEVEL: the folder of the package
	version=$(inside admin root sh -c "dpkg-deb -f $1/*.deb Version")
	for group in 1 $(admin raftctl -j group ls | jq -r .name); do
		admin raftctl -g "$group" -j status --all | jq -s . |
		    jq_true "length == 3 and all(.[]; .level == $2 and
		    (.version | startswith(\"${version%%+*}\")))" || return
	done
}

upgrade_and_return() {
	set_up_last_release
	old=$(admin raftctl -j status | jq .level) new=$(read_last_level)
	must "the old release has a lower level" test "$old" -lt "$new"
	follow raftkit-upgrades "Upgrade"
	check_cluster
	must "the new release keeps the old level" wait_for 100 runs new "$old"
	follow raftkit-upgrades "Downgrade"
	check_cluster
	must "the old release runs again" wait_for 100 runs old "$old"
	must "the administrator has the old release, too" inside admin root \
	    sh -c 'apt install --allow-downgrades ./old/raftkit_*.deb'
	cp "$T/expected" "$T/saved"
	follow raftkit-upgrades "Upgrade"
	follow raftkit-upgrades "Raise the level"
	must "the level rises" wait_for 100 runs new "$new"
	check_cluster
	go_back "$old"
}

go_back() { # LEVEL
	follow raftkit-upgrades "Go back to the backup"
	must "the backup from before the upgrade is next" \
	    admin mv before-upgrade backup
	follow raftkit-backup "Restore a cluster"
	expect_backup .
	check_cluster
	must "the old release has its level again" wait_for 100 runs old "$1"
}

# The last release with a limit stands in for an older one.
upgrade_with_full_stop() {
	set_up_last_release 14
	must "the configurations have the limit" configure_limit 14
	must "the cluster is below the floor" wait_for 100 runs old 14
	follow raftkit-upgrades "Upgrade with a full stop"
	must "all groups rise without a command" \
	    wait_for 100 runs new "$(read_last_level)"
	check_cluster
}
