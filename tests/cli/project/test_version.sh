#!/bin/sh
# test_version.sh: the second number of the version is the highest feature
# level, in the programs, the library, the package and the manual.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
level=$(awk '$2 == "FSM_LEVEL_LAST" { print $3 }' \
    "$top/raftctl/lib/wire/feature_level.h")
version=$(sed -n 's/^VERSION = //p' "$top/Makefile")
like "the second number of VERSION is the highest feature level" \
    "$version" "1.$level.[0-9]*"

# ---- the manual -------------------------------------------------------------

is "the upgrade notes have a section for this version" \
    "$(sed -n '/^\.Sh UPGRADE NOTES/,/^\.Sh /p' "$top/man/raftkit-upgrades.7" |
    grep -cx "\.Ss Version 1\.$level")" 1
ok "README.md gives the version" \
    grep -qF "This is version $version." "$top/README.md"

# ---- the NEWS of the package ------------------------------------------------

if command -v mandoc >/dev/null; then
	page=$top/man/raftkit-upgrades.7
	"$top/.debian/upgrade-notes" "$page" >NEWS
	is "NEWS has the sections of the upgrade notes, and no others" \
	    "$(sed -n 's/^ \{0,3\}\([^ ]\)/\1/p' NEWS)" \
	    "$(sed -n '/^\.Sh UPGRADE NOTES/,/^\.Sh /s/^\.S[hs] //p' "$page" |
	    sed '$d')"
	is "NEWS is plain text" "$(LC_ALL=C grep -c '[^ -~]' NEWS)" 0
	must_fail "a page without upgrade notes stops the build" 65 \
	    "$top/.debian/upgrade-notes" "$top/man/raftkit.7"
else
	skip "NEWS has the upgrade notes" "mandoc is missing"
fi

# ---- an installation over other versions ------------------------------------

# Use the finished build as it is, whatever its compiler and flags.
make_files() { # TARGET
	MAKEFLAGS= make -r -s -C "$top" -o all "$1" B="${build#"$top/"}" \
	    DESTDIR="$T/root" PREFIX=/opt LTO=
}
other_versions() {
	touch root/opt/lib/libraftkit.so.1.0.0 root/opt/lib/libraftkit.so.1.999.0 \
	    root/opt/lib/libraftkit.so.10
}
mkdir -p root/opt/lib/raftkit
touch root/opt/lib/raftkit/operator-objects.json
mkdir -p root/opt/share/man/man7
touch root/opt/share/man/man7/raftkit-testing.7
other_versions
ln -s libraftkit.so.1.0.0 root/opt/lib/libraftkit.so.1
ok "make install succeeds" make_files install || end
for program in root/opt/bin/*; do
	is "${program##*/} prints the version" \
	    "$("$program" --version | sed 's/.* //; s/+.*//')" "$version"
done
is "pkg-config prints the version" \
    "$(PKG_CONFIG_LIBDIR=root/opt/lib/pkgconfig pkg-config --modversion raftkit)" \
    "$version"
is "programs use the library of this version" \
    "$(readlink root/opt/lib/libraftkit.so.1)" "libraftkit.so.$version"
is "make install removes the other versions of the library" \
    "$(cd root/opt/lib && echo libraftkit.so.1.*)" "libraftkit.so.$version"
ok "make install removes a file that only version 1.16 needs" \
    [ ! -e root/opt/lib/raftkit/operator-objects.json ]
ok "make install removes a page that only version 1.16 has" \
    [ ! -e root/opt/share/man/man7/raftkit-testing.7 ]

# ---- hardening --------------------------------------------------------------

# tests/release/install runs the same script on the package.
hardening=$top/tests/release/hardening
name="the installed files have the hardening of the package"
case ${build##*/} in
gcc | clang) is "$name" "$("$hardening" root 2>&1)" "" ;;
*) skip "$name" "not the plain build" ;;
esac
echo 'int main(void) { return 0; }' | gcc -x c -o soft - -no-pie \
    -fno-stack-protector -Wl,-z,norelro,-z,lazy,-z,execstack,-rpath,/opt \
    2>/dev/null
is "the check finds all seven faults of a soft program" \
    "$("$hardening" soft | grep -c '^soft: ')" 7

other_versions
ok "make uninstall succeeds" make_files uninstall
is "make uninstall leaves only a library with another interface" \
    "$(find root ! -type d)" root/opt/lib/libraftkit.so.10

# ---- the package ------------------------------------------------------------

# Run `make deb` in an almost empty tree, on a system without any package.
# tests/release/install builds the real package.
mkdir tree stubs
(cd "$top" && cp -R --parents Makefile LICENSE README.md .debian bin/raftlab \
    tests/layers.txt tests/install-packages "$T/tree")
(cd tree && mkdir man raftd raftctl raftwal raftsnap loadgen faults &&
    git init -q . && git -c user.name=test -c user.email=test@example.org \
    -c commit.gpgsign=false commit -q --allow-empty -m release) 2>/dev/null
stub() { # PROGRAM COMMANDS
	printf '#!/bin/sh\n%s\n' "$2" >"stubs/$1"
	chmod +x "stubs/$1"
}
: >installed
stub dpkg-query :
stub dpkg-checkbuilddeps "echo \$DEB_BUILD_PROFILES >'$T/profiles'"
stub id 'echo 0'
stub apt-get "printf '%s\\n' \"\$@\" >>'$T/installed'"
stub dpkg-buildpackage \
    'touch ../raftkit_.deb ../libraftkit1_.deb ../libraftkit-dev_.deb'
ok "make deb succeeds" env -u COMMIT MAKEFLAGS= PATH="$T/stubs:$PATH" \
    make -s -C tree deb
# Each package needs build-essential without naming it.
is "make deb installs all that the build of the package needs" \
    "$({ printf '%s\n' build-essential debhelper dpkg-dev mandoc
    sed -n 's/^ \(.*-dev\),$/\1/p' "$top/.debian/control"; } |
    grep -vxFf installed)" ""
is "without the package gcc-16, the build profile waives this dependency" \
    "$(xargs <profiles)" \
    "$(sed -n 's/^ gcc-[0-9]* <!\(.*\)>,$/\1/p' "$top/.debian/control")"
is "make deb needs no package that only the programs use" \
    "$(grep -xE 'curl|iproute2|jq' installed)" ""
changelog=tree/.build/deb/raftkit-$version/debian/changelog
packaged=$(sed -n '1s/.*(\(.*\)).*/\1/p' "$changelog")
like "the package has the version and a date" "$packaged" "$version+2*"
for earlier in 1.0.0 "1.$((level - 1)).0"; do
	ok "the package is an upgrade of $earlier with any date" \
	    dpkg --compare-versions "$packaged" gt "$earlier+999912312359.fffffff"
done
ok "the changelog names the page with the changes" \
    grep -qF 'raftkit-upgrades(7)' "$changelog"
end
