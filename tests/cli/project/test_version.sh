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

is "raftkit-levels(7) lists the features of each level" \
    "$(sed -n 's/^\.It 1\.//p' \
    "$top/man/raftkit-levels.7" | xargs)" "$(seq "$level" | xargs)"
ok "README.md gives the version" \
    grep -qF "This is version $version." "$top/README.md"

# ---- an installation over other versions ------------------------------------

# Use the finished build as it is, whatever its compiler and flags.
make_files() { # TARGET
	MAKEFLAGS= make -r -s -C "$top" -o all "$1" B="${build#"$top/"}" \
	    DESTDIR="$T/root" PREFIX=/opt
}
other_versions() {
	touch root/opt/lib/libraftkit.so.1.0.0 root/opt/lib/libraftkit.so.1.999.0 \
	    root/opt/lib/libraftkit.so.10
}
mkdir -p root/opt/lib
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
other_versions
ok "make uninstall succeeds" make_files uninstall
is "make uninstall leaves only a library with another interface" \
    "$(find root ! -type d)" root/opt/lib/libraftkit.so.10

# ---- the package ------------------------------------------------------------

# Run `make deb` in an almost empty tree, on a system without any package.
# tests/release/install builds the real package.
mkdir tree stubs
(cd "$top" && cp -R --parents Makefile LICENSE README.md .debian bin/raftlab \
    tests/layers.txt "$T/tree")
(cd tree && mkdir man raftd raftctl raftwal raftsnap loadgen faults &&
    git init -q . && git -c user.name=test -c user.email=test@example.org \
    -c commit.gpgsign=false commit -q --allow-empty -m release) 2>/dev/null
stub() { # PROGRAM COMMANDS
	printf '#!/bin/sh\n%s\n' "$2" >"stubs/$1"
	chmod +x "stubs/$1"
}
: >installed
stub dpkg-query :
stub dpkg-checkbuilddeps :
stub id 'echo 0'
stub apt-get "printf '%s\\n' \"\$@\" >>'$T/installed'"
stub dpkg-buildpackage \
    'touch ../raftkit_.deb ../libraftkit1_.deb ../libraftkit-dev_.deb'
ok "make deb succeeds" env -u COMMIT MAKEFLAGS= PATH="$T/stubs:$PATH" \
    make -s -C tree deb
# Each package needs build-essential without naming it.
is "make deb installs all that the build of the package needs" \
    "$({ printf '%s\n' build-essential debhelper dpkg-dev
    sed -n 's/^ \(.*-dev\),$/\1/p' "$top/.debian/control"; } |
    grep -vxFf installed)" ""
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
