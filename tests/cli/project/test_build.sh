#!/bin/sh
# test_build.sh: the source is C23 and needs a current compiler, warnings stop
# only CI and lint, a system without dpkg can build, and the script `image` uses
# its package's release.
. "$(dirname "$0")/../../common/lib.sh"

unset MAKEFLAGS MAKELEVEL WERROR CFLAGS
mkdir -p "$T/tree/tests" "$T/tree/raftd" "$T/tools" && cd "$T/tree" || exit 71
cp "$top/Makefile" .
(cd "$top/tests" && cp layers.txt find-packages install-packages get-gcc fetch \
    "$T/tree/tests")

# ---- the language -----------------------------------------------------------

objects=.build/gcc/raftd
# Fill the stack with ones first, so that uninitialized bytes are not zero.
cat >raftd/language.c <<'END'
constexpr long version = __STDC_VERSION__;
static_assert(version == 202311L);
union mixed { char small; long large[4]; };
[[gnu::noipa]] static void fill_stack(void) {
	volatile long words[64];
	for (int i = 0; i < 64; i++)
		words[i] = -1;
	(void)words;
}
[[gnu::noipa]] static long last_word(union mixed *m) { return m->large[3]; }
[[gnu::noipa]] static long read_new_union(void) {
	union mixed m = {0};
	return last_word(&m);
}
int main(void) { fill_stack(); return read_new_union() != 0; }
END
ok "the compiler gets C23" make $objects/language.o
gcc -o language $objects/language.o
ok "an initializer clears a whole union" ./language

# ---- warnings ---------------------------------------------------------------

echo 'int good;' >raftd/good.c
echo 'static int unused;' >raftd/warns.c
echo 'no C' >raftd/wrong.c
ok "a warning does not stop a build" make $objects/good.o $objects/warns.o
like "the build prints the warning" "$(cat "$T/tap.err")" '*warning:*unused*'
is "the next build compiles nothing" "$(make $objects/warns.o | grep ^gcc)" ""
must_fail "an error stops a build" 2 make $objects/wrong.o
is "WERROR does not compile a good file again" \
    "$(make WERROR=1 $objects/good.o | grep ^gcc)" ""
must_fail "WERROR fails for the warning of an earlier build" 2 \
    make WERROR=1 $objects/warns.o
must_fail "WERROR fails again" 2 make WERROR=1 $objects/warns.o

# Reduce `make all` to the file with the warning.
mv Makefile real.mk
sed "s|^all: .*|all: $objects/warns.o\\nunused: \\\\|" real.mk >Makefile
printf '#!/bin/sh\n' >tests/install-packages
cp -R "$top/.ci" .
printf '#!/bin/sh\n' >tests/lint && chmod +x tests/lint
ok "make all accepts the warning" make all
must_fail "make lint fails" 2 make lint
like "make lint prints the cause" "$(cat "$T/err")" '*error:*unused*'
must_fail "a step of CI fails" 1 .ci/step upgrade last
like "the step prints the cause" "$(cat "$T/out" "$T/err")" '*error:*unused*'
mv real.mk Makefile
cp "$top/tests/install-packages" tests

# ---- an older compiler ------------------------------------------------------

# Stubs replace the compilers and the package managers.
stubs=$T/system
mkdir -p "$stubs" raftctl/lib/program
: >raftctl/lib/program/version.c
for program in awk cat chmod chown cmp dirname env find flock grep make mkdir \
    rm sed timeout uname; do
	ln -s "$(command -v $program)" "$stubs"
done
stub() { # PROGRAM COMMANDS
	printf '#!/bin/sh\n%s\n' "$2" >"$stubs/$1"
	chmod +x "$stubs/$1"
}
# The stub of a compiler reports its version, and records each compilation.
compiler() { # PROGRAM NAME VERSION
	stub "$1" "case \$* in *-E*) echo $2 $3 ;; *) echo $1 \$* >>'$T/ran' ;; esac"
}
with_stubs() {
	: >"$T/ran"
	PATH=$stubs make -j 2 "$@"
}
rm -r .build
must_fail "the build stops without a compiler" 2 with_stubs $objects/good.o
like "it says so" "$(cat "$T/err")" "raftkit needs GCC 16 *'gcc' is missing.*"
compiler gcc gcc 15
must_fail "the build stops with GCC 15" 2 \
    with_stubs .build/gcc/commit.o $objects/good.o
like "it names both versions, and where to get GCC" "$(cat "$T/err")" \
    "raftkit needs GCC 16 *'gcc' is version 15.*make deps*conda-forge*"
is "it compiles nothing" "$(cat "$T/ran")" ""
stub gcc 'case $* in *c++*) exit 1 ;; esac; echo gcc 16'
must_fail "the build stops with a GCC 16 that lacks C++" 2 \
    with_stubs $objects/good.o
like "it says so" "$(cat "$T/err")" "*'gcc' is version 16, without C++.*"
compiler gcc gcc 15
compiler clang clang 21
must_fail "the build stops with clang 21" 2 \
    with_stubs CC=clang .build/clang/raftd/good.o
compiler clang-22 clang 22
for cc in clang clang-22; do
	with_stubs -s CC=$cc .build/clang/raftd/good.o >/dev/null
	like "CC=$cc uses clang-22, without gcc's flag for unions" \
	    "$(cat "$T/ran")" 'clang-22 *-std=c23 -Wall *'
done

# ---- make deps gets GCC 16 --------------------------------------------------

stub id 'echo 0'
stub dpkg-query :
stub apt-get "echo apt-get \$* >>'$T/ran'"
stub apt-cache 'exit 100'
must_fail "make deps stops if nothing has GCC 16" 2 with_stubs deps
like "it says where to get it" "$(cat "$T/err")" \
    '*needs GCC 16*none was installed*micromamba*CC=clang*'
is "it installs nothing" "$(cat "$T/ran")" ""
ok "make deps needs no gcc for clang" with_stubs deps CC=clang
is "it installs none" "$(grep -w gcc "$T/ran")" ""
stub id 'echo 1000'
stub sudo "echo sudo \$* >>'$T/ran'"
with_stubs -s deps CC=clang DEPS=jq >/dev/null
like "an ordinary user installs with sudo" "$(cat "$T/ran")" \
    'sudo -n env * apt-get update *sudo -n env * apt-get install * jq'
stub sudo 'exit 1'
must_fail "make deps fails without sudo" 2 with_stubs deps CC=clang DEPS=jq
like "it names the packages" "$(cat "$T/err")" '*install as root: jq*'
stub id 'echo 0'
with_stubs -s deps-check CC=clang >/dev/null
check_deps=$(sed -n 's/.*--no-install-recommends //p' "$T/ran")

# Print the compiler that runs after `make deps`.
provided() {
	rm -rf .build
	with_stubs deps $objects/good.o >&2 && sed -n 's/ -I\. .*//p' "$T/ran"
}
compiler new-gcc gcc 16
mkdir -p "$T/conda/bin" "$T/conda/lib/gcc/target/16"
cp "$stubs/new-gcc" "$T/conda/bin/$(uname -m)-conda-linux-gnu-gcc"
echo -rpath >"$T/conda/lib/gcc/target/16/specs"
stub micromamba "$(command -v cp) -R '$T/conda' .build/conda-gcc"
like "make deps gets conda-forge's gcc, for this system's libraries" \
    "$(provided 2>"$T/err")" 'new-gcc --sysroot=/ *' || show "$T/err"
is "that gcc adds no run-time path" "$(find .build -name specs)" ""
ok "the next make deps needs no download" with_stubs deps DEPS=
is "it installs nothing" "$(cat "$T/ran")" ""

name="after make deps as root, the owner of the source can build and clean"
if [ "$(id -u)" = 0 ] && chown 65534 . 2>/dev/null; then
	provided >/dev/null 2>&1
	is "$name" "$(find .build -name gcc -prune -o -type d ! -uid 65534 -print)" ""
	chown 0 .
else
	skip "$name" "needs root"
fi

stub apt-cache 'echo Version: 16.1.0-1'
stub apt-get "case \$* in *gcc-16*)
	$(command -v cp) '$stubs/new-gcc' '$stubs/gcc-16'
	$(command -v cp) '$stubs/new-gcc' '$stubs/g++-16' ;; esac"
is "make deps prefers the package gcc-16" "$(provided 2>"$T/err")" new-gcc
stub apt-cache 'exit 100'
is "make deps prefers an installed gcc-16" "$(provided 2>"$T/err")" new-gcc
rm -r .build

# ---- without dpkg -----------------------------------------------------------

ln -s /usr/bin/* "$T/tools" && rm -f "$T"/tools/dpkg* "$T"/tools/apt* "$T/tools/gcc"
printf '#!/bin/sh\nPATH="%s" exec gcc "$@"\n' "$PATH" >"$T/tools/gcc"
chmod +x "$T/tools/gcc"
elsewhere() { PATH=$T/tools make "$@"; }
ok "without dpkg, make deps succeeds if nothing is missing" elsewhere deps
rm "$T/tools/jq"
must_fail "without dpkg, make deps fails if something is missing" 2 \
    elsewhere deps DEPS='make jq libssl-dev libabsent-dev python3-absent'
is "it names only what is missing" "$(grep ^missing "$T/err")" \
    "missing: the program jq (in Debian: jq)
missing: the header <absent.h> (in Debian: libabsent-dev)
missing: the Python module absent (in Debian: python3-absent)"
if command -v dpkg-query >/dev/null; then
	# shellcheck disable=SC2016,SC2046,SC2086
	ok "find-packages finds each package that dpkg has installed" \
	    tests/find-packages $(dpkg-query -W \
	    -f '${db:Status-Abbrev}${Package}\n' $check_deps 2>/dev/null |
	    sed -n 's/^.i //p')
fi

# ---- the image --------------------------------------------------------------

# Print the release that `image` installs a package into, on Debian 13.
suite_for() { # DEPENDS
	printf '#!/bin/sh\necho "%s"\n' "$1" >"$T/stubs/dpkg-deb"
	chmod +x "$T"/stubs/*
	PATH=$T/stubs:$PATH sh "$T/image" raftkit.deb raftkit.tar
}
mkdir "$T/stubs"
# shellcheck disable=SC2016
printf '#!/bin/sh\nshift $(($# - 2)); echo "$1"; exit 1\n' >"$T/stubs/mmdebstrap"
echo VERSION_CODENAME=trixie >"$T/os-release"
sed "s|/etc/os-release|$T/os-release|" "$top/raftd/kubernetes/image" >"$T/image"
is "a package of Debian 13 goes into Debian 13" \
    "$(suite_for 'libc6 (>= 2.38), libssl3t64 (>= 3.0.0)')" trixie
is "a package of Debian 12 still goes into Debian 12" \
    "$(suite_for 'libc6 (>= 2.34), libssl3 (>= 3.0.0)')" bookworm
end
