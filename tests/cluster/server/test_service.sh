#!/bin/sh
# test_service.sh: the systemd service starts, restarts and stops raftd in a
# booted Debian.
#
# long: downloads and boots a Debian
# seconds: 1500 with a slow mirror
#
# systemd-nspawn boots a directory tree with its own network.  A unit there runs
# tests/cluster/server/service.sh, which contains the checks, and powers off the
# machine.
# no-tls: the service has its own certificates

. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/debian.sh"

no_service() { # WHY
	skip "the systemd service in a booted Debian" "$1"
	end
}

command -v systemd-nspawn >/dev/null || no_service "systemd-nspawn is missing"
case $build in *gcc | *clang) ;; *) no_service "for plain builds" ;; esac
root=$T/root
debian_root "$root" || no_service "$debian_why"

# List the packages that provide our programs' libraries on this machine.
libraries() {
	ldd "$build"/bin/* "$build"/lib/raftkit/tls.so |
	    sed -n 's/.*=> \(\/[^ ]*\) .*/\1/p' | sort -u | while read -r lib; do
		dpkg -S "$(basename "$lib")" | grep -v -- -dev
	done | cut -d: -f1 | sort -u
}
# shellcheck disable=SC2046 # words
if ! DEBIAN_FRONTEND=noninteractive chroot "$root" sh -c \
    'apt-get update -qq && apt-get install -qq -y --no-install-recommends "$@"' \
    sh $(libraries) >"$T/apt" 2>&1; then
	no_service "apt-get: $(tail -n 1 "$T/apt")"
fi
ok "make install installs into the Debian root directory" \
    make -s -C "$top" install LTO= DESTDIR="$root" PREFIX=/usr/local

debian_boot "$root" "$top/tests/cluster/server/service.sh" 600 >"$T/boot" 2>&1
if [ ! -s "$root/out" ]; then
	no_service "does not boot here: $(tail -n 1 "$T/boot")"
fi
while read -r word name; do
	ok "$name" [ "$word" = ok ]
done <"$root/out"
[ "$tap_failed" -eq 0 ] || show "$root/log"
ok "service.sh runs all its checks" grep -q '^ok the end$' "$root/out"
end
