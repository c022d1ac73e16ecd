#!/bin/sh
# fetched.sh: let a test use the programs that `make deps-long` provides.
# Source it after lib.sh.  It puts those from tests/fetch first in PATH.
#
#	$unpacked			the folder of the unpacked Debian packages
#	needs_programs NAME PROGRAM...	if a PROGRAM is missing, name it and skip
#					the rest of the test
#	needs_go_client NAME		the same for Go and etcd's client for it
#	go_in_turn ARGUMENT...		run go while no other test does, so that
#					each package is compiled only once
# shellcheck disable=SC2154 # lib.sh sets $top

unpacked=$top/.build/debian-root
PATH=$unpacked/usr/bin:$unpacked/usr/sbin:$unpacked/bin:$top/.build/conda/bin:$PATH

needs_programs() { # NAME PROGRAM...
	fetched_name=$1
	shift
	for fetched_program; do
		command -v "$fetched_program" >/dev/null && continue
		skip "$fetched_name" "${fetched_program##*/} is not installed"
		end
	done
}

needs_go_client() { # NAME
	needs_programs "$1" go
	export GO111MODULE=off GOPATH="$unpacked/usr/share/gocode"
	export GOCACHE="$top/.build/go"
	[ ! -d "$GOPATH/src/go.etcd.io/etcd" ] || return 0
	skip "$1" "golang-etcd-server-dev is not installed"
	end
}

go_in_turn() { # ARGUMENT...
	flock "$GOCACHE.lock" go "$@"
}
