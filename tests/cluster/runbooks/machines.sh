# machines.sh: boot Debian machines in a network of their own, for the runbooks.
#
# A machine is `admin`, the administrator's computer, or an address whose last
# number identifies it.  All have systemd, ssh and the dependencies of the
# package.  Their files are in memory, on top of one shared image.  The bridge
# between them is inside the machine `admin`, so no packet leaves the test.
#
# Each home directory has the package as raftkit_*.deb and in new/, and that of
# the last release in old/.  The caller has sourced lib.sh and debian.sh, and has
# a mount namespace of its own.

# shellcheck shell=sh

machines=$T/machines
image=$machines/image
last_release=$(sed -n 's/^last_release=//p' "$top/.ci/step")

# Build the package from the objects of a tree, and copy it to a folder.
build_package() { # TREE FOLDER
	env -u CFLAGS PREBUILT="$1/.build/gcc" DPKG_DEB_COMPRESSOR_TYPE=none \
	    DEB_BUILD_OPTIONS="nostrip noautodbgsym" \
	    make --no-print-directory -C "$1" deb >"$T/deb" &&
	    mkdir "$2" && cp "$(tail -n 1 "$T/deb")" "$2"
}

build_packages() {
	release=$("$top/tests/release/build" "$last_release") &&
	    build_package "${release%/bin}" "$image/root/old" &&
	    build_package "$top" "$image/root/new" &&
	    ln "$image"/root/new/*.deb "$image/root"
}

# Install all that the runbooks need, so that the machines download nothing.
# shellcheck disable=SC2016 # for the shell inside
fill_image() {
	debian_run "$image" '
	apt-get update -qq
	apt-get satisfy -qq -y --no-install-recommends \
	    "$(dpkg-deb -f /root/new/*.deb Depends)" \
	    "$(dpkg-deb -f /root/old/*.deb Depends)" \
	    "adduser, etcd-client, jq, kcat, openssh-server, openssl"
	rm -r /var/lib/apt/lists/* /etc/apt/sources.list
	echo "APT::Get::Assume-Yes true;" >/etc/apt/apt.conf.d/yes
	useradd -m alice
	useradd -m admin
	ln -s /root/*.deb /root/new /root/old /home/admin
	su admin -c "ssh-keygen -q -t ed25519 -N \"\" -f ~/.ssh/id_ed25519"
	install -D /home/admin/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
	echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/etc/ssh/ssh_known_hosts
	echo "KexAlgorithms curve25519-sha256" >/etc/ssh/ssh_config.d/quick.conf
	echo "UsePAM no" >/etc/ssh/sshd_config.d/quick.conf
	systemctl mask systemd-logind getty.target timers.target'
}

# Prepare the image, or end the test.
make_image() {
	needs "the runbooks" mount
	for program in systemd-nspawn dh; do
		command -v $program >/dev/null && continue
		skip "the runbooks" "$program is missing"
		end
	done
	if [ "$build" != "$top/.build/gcc" ] ||
	    ! grep -qx VERSION_CODENAME=bookworm /etc/os-release; then
		skip "the runbooks" "needs the default build on Debian 12"
		end
	fi
	mkdir "$machines"
	trap 'stop_machines; umount -ql "$machines"; finish' EXIT
	if ! mount -t tmpfs -o mode=755 machines "$machines"; then
		skip "the runbooks" "cannot mount a tmpfs"
		end
	elif ! debian_root "$image"; then
		skip "the runbooks" "$debian_why"
		end
	fi
	ok "make deb builds this package, and that of the last release" \
	    build_packages || end
	ok "apt installs the dependencies of the packages" fill_image || end
}

init_of() { # MACHINE
	cat "$machines/${1##*.}/init"
}

# Run a command in the home directory of a user.
inside() { # MACHINE USER COMMAND...
	inside_init=$(init_of "$1") inside_user=$2 inside_home=/home/$2
	[ "$2" != root ] || inside_home=/root
	shift 2
	nsenter -t "$inside_init" -a env -i -C "$inside_home" LANG=C.UTF-8 \
	    HOME="$inside_home" PATH=/usr/sbin:/usr/bin:/sbin:/bin \
	    setpriv --reuid "$inside_user" --regid "$inside_user" --init-groups "$@"
}

# Print the path of a machine's file on this machine.
file_of() { # MACHINE PATH
	echo "$machines/${1##*.}/root$2"
}

# Record the machine's first process, which is a grandchild of timeout(1).
find_init() { # FOLDER
	pgrep -x systemd -P "$(pgrep -d , -P "$(cat "$1/pid")")" >"$1/init"
}

has_booted() { # MACHINE
	inside "$1" root systemctl is-active -q multi-user.target
}

set_address() { # ADDRESS
	inside "$1" root sh -ec "ip address flush eth0
	    ip address add $1/8 dev eth0; ip link set eth0 up"
}

connect() { # MACHINE
	if [ "$1" = admin ]; then
		inside admin root sh -ec 'ip link add lan address 2:0:0:0:0:64 \
		    type bridge; ip address add 10.0.0.100/8 dev lan
		    ip link set lan up'
		return
	fi
	# A reinstalled machine keeps its hardware address.  The link of its
	# previous system can exist for a moment longer, so use a new name.
	init=$(init_of "$1")
	nsenter -t "$(init_of admin)" -n ip link add "m$init" master lan up \
	    type veth peer eth0 address "2:0:0:0:0:${1##*.}" netns "$init" &&
	    set_address "$1"
}

# Boot a machine with a new system.
boot() { # MACHINE
	folder=$machines/${1##*.}
	mkdir "$folder" "$folder/root" "$folder/changes" "$folder/work" &&
	    mount -t overlay machine "$folder/root" \
		-o "lowerdir=$image,upperdir=$folder/changes,workdir=$folder/work" ||
	    return
	debian_exec "$folder/root" 3000 >"$folder/console" 2>&1 &
	echo $! >"$folder/pid"
	wait_for 120 find_init "$folder" && wait_for 120 has_booted "$1" &&
	    connect "$1" && return
	cat "$folder/console" >&2
	return 1
}

# Cut the power of a machine, and discard its disk.
destroy() { # MACHINE
	folder=$machines/${1##*.}
	[ -d "$folder" ] || return 0
	if [ -s "$folder/init" ]; then
		kill -s KILL "$(cat "$folder/init")"
	else
		kill "$(cat "$folder/pid")"
	fi
	wait_for 60 gone "$(cat "$folder/pid")"
	debian_remove_groups "$folder/root"
	umount -l "$folder/root" && rm -rf "$folder"
}

reinstall() { # MACHINE...
	for machine; do
		destroy "$machine"
	done
	for machine; do
		boot "$machine" || return
	done
}

stop_machines() {
	for machine in 1 2 3 4 admin; do
		destroy $machine
	done
}
