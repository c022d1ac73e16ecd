#!/bin/sh
# test_library.sh: programs outside the checkout build against an installed
# libraftkit, and work with a cluster that uses TLS and loses its leader.
# no-tls: it has its own certificates, and OpenSSL has too many allocations to
# let each one fail
# check-all: needs g++
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/library/common.sh"

# ---- the installation -------------------------------------------------------

# Use the finished build as it is, whatever its compiler and flags.
make_files() { # TARGET
	MAKEFLAGS= make -s -C "$top" -o all "$1" B="${build#"$top/"}" \
	    DESTDIR="$T/root" PREFIX=/opt/raftkit LTO=
}
ok "make install succeeds" make_files install || end
prefix=$T/root/opt/raftkit
# The library must need no other file of raftkit.
rm -r "${prefix:?}/bin" "$prefix/lib/raftkit"
export PKG_CONFIG_SYSROOT_DIR="$T/root" PKG_CONFIG_LIBDIR="$prefix/lib/pkgconfig"
export LD_LIBRARY_PATH="$prefix/lib"
ok "the page is installed" test -s "$prefix/share/man/man3/libraftkit.3"
like "pkg-config knows the version" "$(raftctl --version)" \
    "raftctl $(pkg-config --modversion raftkit)*"
like "the library has a versioned name" \
    "$(readelf -d "$prefix/lib/libraftkit.so")" '*soname: ?libraftkit.so.1?*'

nm -D --defined-only "$prefix/lib/libraftkit.so" | cut -d ' ' -f 3 | sort >exported
ok "the library exports exactly the listed symbols" diff "$here/symbols" exported
functions=$(sed -n 's/@.*//p' exported | sort)
is "the header declares exactly these functions" \
    "$(cc -E -P "$prefix/include/raftkit.h" | grep -o 'raftkit_[a-z_]*(' |
    tr -d '(' | sort)" "$functions"
is "the page has a synopsis for exactly these functions" \
    "$(sed -n '/^\.Sh DESCRIPTION/q; s/^\.Fn \([a-z_]*\).*/\1/p' \
    "$top/man/libraftkit.3" | sort)" "$functions"
is "the library uses nothing that prints, exits or handles signals" \
    "$(nm -D -u "$prefix/lib/libraftkit.so" | sed 's/.* //; s/@.*//' | grep -xE \
    'std(out|err)|(__)?v?printf(_chk)?|puts|perror|v?(err|warn)x?|syslog|_?exit|abort|sigaction|signal|readlink')" ""
# The library never calls msgpack_unpack().
is "the library imports nothing from libevent, c-ares or msgpack" \
    "$(nm -D -u "$prefix/lib/libraftkit.so" | sed 's/.* //' |
    grep -E '^(event|ares|msgpack)_' | grep -vx msgpack_unpack)" ""

is "the header includes only standard headers" \
    "$(sed -n 's/^#include //p' "$prefix/include/raftkit.h" | xargs)" \
    "<stddef.h> <stdint.h>"

# shellcheck disable=SC2046,SC2086 # words
compile() { # COMPILER ARGUMENT...
	"$@" $strict $sanitize $(pkg-config --cflags --libs raftkit)
}
"$here/example" >example.c
ok "a program builds as C99" compile "$cc" -std=c99 -o example "$here/lines.c" ||
    end
case $cc in *clang*) cxx=clang++${cc##*clang} ;; *) cxx=g++ ;; esac
ok "the example builds as C++" compile $cxx -x c++ -o example++ example.c
ok "the test program builds" compile "$cc" -std=c23 -D_GNU_SOURCE -I"$top" \
    ${sanitize:+-DSANITIZED} -pthread -o calls "$here/calls.c" || end
ok "a program with OpenSSL builds" compile "$cc" -I"$top" -o neighbours \
    "$here/neighbours.c" -lcrypto

# ---- a cluster with TLS -----------------------------------------------------

tls_lab
openssl pkey -in me.key -aes128 -passout pass:secret -out encrypted.key

# Succeed if the scenario of calls.c passes, and nothing is printed.
passes() { # SCENARIO
	./calls "$1" >said 2>&1 && [ ! -s said ] && return
	cat said
	return 1
}
ok "get, put, delete and list handle any bytes" passes keys
ok "transactions run one of their two lists" passes transactions
ok "a write with a request ID is applied once" passes request_ids
ok "a watch reports revisions, deletions and a compaction" passes watches
ok "a lock renews itself, excludes others and fences writes" passes locks
ok "campaigns keep their order, and publish their texts" passes campaigns
ok "an ephemeral key lives until its release or replacement" passes ephemeral
ok "locks and watches use the TLS files that the client has read" passes sharing
# Nothing can be freed after OpenSSL's cleanup.
ok "a program keeps its own symbols and its errors of OpenSSL" \
    env ASAN_OPTIONS="$ASAN_OPTIONS:detect_leaks=0" ./neighbours
ok "threads use their own clients at the same time" passes threads
ok "signals, descriptors and a fork leave the process intact" passes process
ok "a lack of descriptors is only an error" passes descriptors
ok "the time limit covers a TLS handshake" passes handshake
echo secret | RAFT_TLS_KEY=encrypted.key setsid -w ./example >said 2>&1
like "an encrypted key is refused without a prompt" "$(cat said)" \
    "example: 'encrypted.key': *"

# ---- lines.c loses its leader -----------------------------------------------

# The program's connections all begin at the first address.
old=$(leader)
mkfifo input
RAFT_ENDPOINTS=$(client_of "$old"),$RAFT_ENDPOINTS ./example <input >lines 2>errors &
example=$!
child $example
exec 3>input
echo one >&3
ok "the example stores a line and sees its change" wait_for 60 grep -q one lines
must_fail "the example holds its lock" 1 raftctl lock -n example -- true
raftlab kill "$old"
printf 'two\nthree\n' >&3
exec 3>&-
wait $example
is "the example survives the death of the leader" "$? $(cat errors)" "0 "
is "the watch has reported each line once" "$(sed 's/.*: //' lines | xargs)" \
    "one two three"
is "each line was written once" "$(raftctl -j get example/line | jq .version)" 3
ok "the example has released its lock" raftctl lock -n example -- true

# ---- no memory --------------------------------------------------------------

name="each failed allocation gives a truthful status"
if [ -n "$sanitize" ]; then
	skip "$name" "a sanitizer replaces malloc"
else
	raftlab down
	unset RAFT_LAB RAFT_TLS_CA RAFT_TLS_CERT RAFT_TLS_KEY
	lab -n 1
	ok "$name" ./calls memory
fi

ok "make uninstall succeeds" make_files uninstall
is "make uninstall leaves no file" "$(find root ! -type d)" ""
end
