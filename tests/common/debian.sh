# debian.sh: create and boot a minimal Debian in a folder, to test
# installations.
#
#	. "$top/tests/common/debian.sh"
#	debian_root DIR [SUITE]		creates the system in DIR, with apt.
#					The default is Debian 12, with systemd.
#					On failure it returns 1 and sets
#					$debian_why to the reason
#	debian_micromamba DIR		gives the system the micromamba of this
#					machine, so that `make deps` can get
#					GCC 16 from conda-forge
#	debian_run DIR COMMANDS		runs shell commands in the system, with
#					the network of this machine
#	debian_boot DIR SCRIPT SECONDS	boots the system in a separate network
#					and runs SCRIPT as root.  The output is
#					in DIR/log.  If SCRIPT exits with status
#					133, the system reboots and SCRIPT runs
#					again.  Otherwise the system shuts down
#
# The first call downloads the system, which takes minutes, and stores a copy in
# .build/debian.  Later calls unpack this copy.  DIR belongs to root.  chroot(8)
# and systemd-nspawn(1) can run programs in it, and apt-get works there.  The
# caller sets $top to the top folder of the source.

# shellcheck shell=sh disable=SC2034,SC2154 # the caller sets top, reads why

debian_why=

# Print the package mirror of this machine.
# shellcheck disable=SC2016 # apt-get replaces it
debian_mirror() {
	apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' \
	    'Release: bookworm' 'Component: main' 2>/dev/null | head -n 1
}

debian_fetch() { # FILE SUITE
	rm -rf --one-file-system "$1.root" "$1.part"
	debian_from=$(debian_mirror)
	debian_init=
	[ "$2" != bookworm ] || debian_init=--include=systemd-sysv,dbus
	if ! debootstrap --variant=minbase $debian_init \
	    "$2" "$1.root" ${debian_from:+"$debian_from"} \
	    >"$1.log" 2>&1; then
		debian_why="debootstrap: $(tail -n 1 "$1.log")"
		rm -rf --one-file-system "$1.root"
		return 1
	fi
	rm -f "$1.root"/var/cache/apt/archives/*.deb
	tar -C "$1.root" -cf "$1.part" . && mv "$1.part" "$1"
	debian_status=$?
	rm -rf --one-file-system "$1.root"
	[ $debian_status -eq 0 ] || debian_why="cannot write '$1'"
	return $debian_status
}

debian_root() { # DIR [SUITE]
	if [ "$(id -u)" -ne 0 ]; then
		debian_why="needs root"
		return 1
	elif ! command -v debootstrap >/dev/null; then
		debian_why="debootstrap is missing"
		return 1
	fi
	debian_tar=$top/.build/debian/${2-bookworm}.tar
	mkdir -p "${debian_tar%/*}" "$1" || exit 73
	# If several tests run, one downloads the system and the others wait.
	exec 8>"$debian_tar.lock"
	flock 8
	[ -f "$debian_tar" ] || debian_fetch "$debian_tar" "${2-bookworm}"
	debian_status=$?
	exec 8>&-
	[ $debian_status -eq 0 ] && tar -C "$1" -xpf "$debian_tar" || return
	# The system is temporary, so it needs no syncs and no translations.
	echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/temporary"
	echo 'Acquire::Languages "none";' >"$1/etc/apt/apt.conf.d/temporary"
}

# The system needs the local certificate authorities if a proxy is in between.
debian_micromamba() { # DIR
	cp "$(command -v micromamba)" "$1/usr/local/bin" || return
	[ ! -d /usr/local/share/ca-certificates ] ||
	    cp -RL /usr/local/share/ca-certificates "$1/usr/local/share"
}

# A separate PID namespace ensures that no process outlives the commands.
debian_run() { # DIR COMMANDS
	# shellcheck disable=SC2016 # for the shell inside
	unshare --mount --pid --fork --kill-child sh -c '
		mount -t proc proc "$1/proc" && cd "$1" && shift &&
		    exec env -i HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
		    DEBIAN_FRONTEND=noninteractive chroot . sh -ec "$1"
	' - "$1" "$2"
}

# Print the control groups for the system in DIR, one per line.  Two systems
# that run at the same time need separate groups.  Otherwise they would share
# the group of each service, and only one of them could start the service.
debian_groups() { # DIR
	while IFS=: read -r _ debian_kind debian_path; do
		case $debian_kind in
		name=systemd) debian_kind=systemd ;;
		'') debian_kind=unified ;;
		*) continue ;;
		esac
		debian_top=/sys/fs/cgroup/$debian_kind
		[ -d "$debian_top" ] || debian_top=/sys/fs/cgroup
		echo "$debian_top${debian_path%/}/debian$(echo "$1" | tr / -)"
	done </proc/self/cgroup
}

debian_remove_groups() { # DIR
	for debian_group in $(debian_groups "$1"); do
		find "$debian_group" -depth -type d -exec rmdir {} \;
	done
}

# Replace the shell by a process that runs the system in a separate network.
# Without --register and --keep-unit, systemd-nspawn needs a running systemd on
# this machine.  A 0 in cgroup.procs means the process that writes it.  The
# system shuts down if the parent of the shell is killed.
debian_exec() { # DIR SECONDS
	for debian_group in $(debian_groups "$1"); do
		mkdir -p "$debian_group" && echo 0 >"$debian_group/cgroup.procs"
	done
	exec setpriv --pdeathsig TERM \
	    timeout -k 10 "$2" systemd-nspawn -q -D "$1" --boot \
	    --private-network --register=no --keep-unit --console=pipe </dev/null
}

debian_boot() { # DIR SCRIPT SECONDS
	cp "$2" "$1/script"
	cat >"$1/etc/systemd/system/script.service" <<-'END'
		[Unit]
		After=multi-user.target
		[Service]
		Type=oneshot
		TimeoutStartSec=infinity
		ExecStart=/bin/sh /script
		ExecStopPost=/bin/sh -c 'to=poweroff; \
		    [ $$EXIT_STATUS != 133 ] || to=reboot; \
		    systemctl --no-block $$to'
		StandardOutput=append:/log
	END
	mkdir -p "$1/etc/systemd/system/multi-user.target.wants"
	ln -sf ../script.service "$1/etc/systemd/system/multi-user.target.wants/"
	debian_end=$(($(date +%s) + $3))
	debian_status=133	# systemd-nspawn returns it for a reboot, too
	while [ $debian_status -eq 133 ]; do
		debian_left=$((debian_end - $(date +%s)))
		[ $debian_left -gt 0 ] || return 124
		(debian_exec "$1" $debian_left)
		debian_status=$?
	done
	debian_remove_groups "$1"
	return $debian_status
}
