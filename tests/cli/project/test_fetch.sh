#!/bin/sh
# test_fetch.sh: tests/fetch unpacks packages without running their scripts, and
# fails if a download fails.  Mocks replace apt-get, micromamba and npm.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
mkdir -p tests/interop mocks package/DEBIAN package/usr/sbin
cp "$top/tests/fetch" tests
cp -r "$top/tests/interop/npm" tests/interop
# Hide the real package managers.
for program in awk cat cksum cp dirname dpkg-deb flock mkdir rm sort tail tar \
    timeout tr; do
	ln -s "$(command -v $program)" mocks
done
fetch() { PATH=$T/mocks tests/fetch "$@"; }
mock() { # PROGRAM COMMANDS
	printf '#!/bin/sh\n%s\n' "$2" >"mocks/$1"
	chmod +x "mocks/$1"
}

ok "a missing micromamba is no error" fetch conda one
like "fetch names micromamba and the packages that need it" \
    "$(cat "$T/tap.err")" "*micromamba is not installed*skipped: one"

mock apt-get '[ "$1" = update ] || { echo no network; exit 100; }'
mock micromamba 'mkdir .build/conda; echo no network; exit 1'
mock npm 'echo no network; exit 1'
for source in debian conda npm; do
	for attempt in first second; do
		must_fail "the $attempt failed download from $source is an error" \
		    69 fetch $source one
	done
	like "fetch prints why the download from $source failed" \
	    "$(cat "$T/err")" "no network*cannot get the packages from $source*"
done

: >package/usr/sbin/daemon
printf '#!/bin/sh\n: >"%s/started"\n' "$T" >package/DEBIAN/postinst
chmod +x package/DEBIAN/postinst
cat >package/DEBIAN/control <<'END'
Package: one
Version: 1
Architecture: all
Depends: adduser, libone1 (>= 1), libjs-one, libone-dev,
 python3-one | python3-two
END
dpkg-deb -b package one.deb >/dev/null 2>&1
mock apt-get "[ \$1 = update ] || cp $T/one.deb ."
ok "fetch gets a Debian package" fetch debian one
ok "the package is unpacked" [ -f .build/debian-root/usr/sbin/daemon ]
ok "no script of the package has run" [ ! -e started ]
is "fetch lists the libraries to install" \
    "$(xargs <.build/debian-root/libraries)" "libone1 python3-one"
mock apt-get 'exit 100'
ok "the same list needs no download" fetch debian one
must_fail "a changed list needs a download" 69 fetch debian one two
end
