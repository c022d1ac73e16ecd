#!/bin/sh
# common.sh: the compiler and the cluster for the tests of libraftkit.  Source
# it after lib.sh.  It changes to the directory $T.
. "$top/tests/common/certificates.sh"
small_segments

cd "$T" || exit 71

# A library with sanitizers needs a program with the same ones.
# shellcheck disable=SC2034 # for the tests
{
	here=$top/tests/cli/library
	strict='-pedantic -Wall -Wextra -Werror'
	read -r cc _ <"$build/flags"
	sanitize=$(tr ' ' '\n' <"$build/flags" | grep '^-f\(no-\)*sanitize' |
	    grep -v fuzzer)
}

# Create a CA, and its certificates for the lab's addresses and for a client.
new_certificates() {
	{
		authority ca
		certificate ca server \
		    "$(echo "$RAFT_ENDPOINTS" | sed 's/\([0-9.]*\):[0-9]*/IP:\1/g')"
		certificate ca me DNS:me
	} 2>openssl.log || cat openssl.log
}

# Start three servers whose clients need TLS.
tls_lab() {
	export RAFT_TIMEOUT=60s
	lab -n 3 --tcp
	raftlab kill 1 2 3
	new_certificates
	export RAFT_TLS_CA="$T/ca.pem" RAFT_TLS_CERT="$T/me.pem" \
	    RAFT_TLS_KEY="$T/me.key"
	printf '%s\n' --client-tls-ca "$T/ca.pem" \
	    --client-tls-cert "$T/server.pem" \
	    --client-tls-key "$T/server.key" >"$RAFT_LAB/args"
	ok "the servers start with TLS" raftlab start 1 2 3 || end
}
