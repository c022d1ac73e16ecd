# archives.sh: shared functions for the tests of the data that each release
# wrote.  Source it after lib.sh.
#
#	each_release FUNCTION	unpack each archive in $data, set $name to its
#				release, and call the function
#
# The script tests/release/store created each tests/release/COMMIT.tar.zst with
# the programs of release COMMIT.  The archive also contains their output.
# shellcheck shell=sh disable=SC2034,SC2154 # lib.sh sets $top and $T
. "$top/tests/release/levels.sh"

each_release() { # FUNCTION
	for release in "$top"/tests/release/*.tar.zst; do
		name=${release##*/}
		name=${name%.tar.zst}
		data=$T/$name
		mkdir "$data"
		zstd -dcq --long=31 "$release" | tar -x -C "$data" || exit 66
		move_labs
		"$1"
		rm -rf "$data"
	done
}

# The directory and all addresses differ from those in the archive.  A fourth
# column in "addresses" would start the server with --join again.
move_labs() {
	for addresses in "$data"/*/addresses; do
		sed -i "s|/tmp/raftkit-store|$data|g" "$addresses" \
		    "${addresses%/*}/lab"
		cut -f 1-3 "$addresses" >"$T/addresses"
		cp "$T/addresses" "$addresses"
	done
}

# Start only two of the three voters of the archived cluster.
start_majority() {
	cp "$data/lab/addresses" "$T/addresses"
	sed -i '/^[34]	/d' "$data/lab/addresses"
	lab -d "$data/lab"
	cp "$T/addresses" "$data/lab/addresses"
}

has_streams() { [ "$name" != 682571c ]; }

# Succeed for a release that has stored the data of feature level 10.
is_level_10() {
	case $name in 682571c | eaff6c5d | 559a4cd2 | 2856ef7f) false ;; esac
}

# Succeed if the server's log shows that the groups of lab/ are at the floor.
# Asking the server could cause a command.
logs_floor() { # LOG
	grep -qE "event=level group=1 level=$level_floor\>" "$1" &&
	    grep -qE "event=level group=2 level=$level_floor\>" "$1" || return
	! has_streams ||
	    grep -qE "event=level group=3 level=$level_floor_streams\>" "$1"
}

# Ignore the keys with a lease, because all leases expire some day.
kept='select(.key | tostring | test("^(leased|raftkit/)") | not) |
    [.key, .key_b64, .value, .value_b64, .mod_rev]'
check_keys() { # WHAT
	raftctl -j ls | jq -c "$kept" >"$T/now"
	raftsnap export "$data/saved.snap" | jq -c "$kept" >"$T/then"
	ok "$name: $1 has every archived key" \
	    sh -c 'test -s "$1" && cmp "$1" "$2"' - "$T/then" "$T/now"
}

has_bulk() {
	[ "$(raftctl -g events tail --all bulk | cksum)" = \
	    "$(seq -f '%0999.0f' 4000 | cksum)" ]
}

# Check that the cluster in RAFT_ENDPOINTS has the keys and records of lab/.
check_data() { # WHAT
	check_keys "$1"
	is "$name: $1 has the second group" "$(raftctl -g orders get item)" 2
	! has_streams || is "$name: $1 has the records of the stream group" \
	    "$(raftctl -g events tail --all web | xargs)" "one two three four"
	! is_level_10 || ok "$name: $1 has the archived records" has_bulk
}

# Check that its readers and writers continue where they were.
check_positions() { # WHAT
	is "$name: $1 resumes a reader at the archived position" \
	    "$(raftctl tail --reader worker jobs)" three
	ok "$name: $1 accepts a write" raftctl put new 1
	has_streams || return 0
	is "$name: $1 resumes a stream reader at its position in a snapshot" \
	    "$(raftctl -g events tail --reader early web | xargs)" \
	    "two three four"
	is "$name: $1 resumes a stream reader at its position in the log" \
	    "$(raftctl -g events tail --reader late web)" four
	raftctl -g events append web five >/dev/null
	is "$name: $1 gives a new record the next offset" \
	    "$(raftctl -g events tail --from 4 web)" five
}

# Check that all replicas reach the highest level, and have the same digests.
check_replicas() { # WHAT [ONLY-GROUP]
	if [ $# = 1 ]; then
		ok "$name: $1 becomes healthy with all servers" \
		    wait_for 60 raftctl -t 10s wait healthy
	else
		ok "$name: $1 gets all servers" wait_for 60 is_calm -g "$2"
	fi
	ok "$name: $1 then reaches the highest level" \
	    wait_for 60 statuses_show "all(.level == $level_last)"
	for group in ${2:-1 $(raftctl -j group ls | jq 'select(.group > 1).group')}; do
		ok "$name: $1 has one digest in group $group" \
		    same_hash -g "$group"
	done
}
