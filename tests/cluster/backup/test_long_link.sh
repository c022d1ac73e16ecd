#!/bin/sh
# test_long_link.sh: import, save and load keep more data under way on a long
# link, and lose none of it if the connection breaks.
# long: moves 12 MB several times over a delayed link
# no-tls: the proxy connects Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=60s
cd "$T" || exit 71

# Start a proxy at $far, whose output is in the file NAME.link.
long_link() { # NAME SECONDS CUT-BYTES
	far=unix:$T/$1.sock
	server=$(client_of 1)
	python3 "$top/tests/common/long_proxy.py" "$2" "$3" "$T/$1.sock" \
	    "${server#unix:}" >"$1.link" &
	child $!
	wait_for 30 test -S "$1.sock"
}
was_cut() { # NAME
	grep -qx cut "$1.link"
}
most_bytes() { # NAME
	grep '^[0-9]' "$1.link" | tail -n 1
}
as_keys() { # PREFIX
	awk -v p="$1" \
	    '{ printf "{\"key\": \"%s%03d\", \"value\": \"%s\"}\n", p, NR, $0 }'
}
summed() { # TOPIC
	raftctl -g logs -j tail --all "$1" | jq -c '[.offset, .value]' | cksum
}
saves=0
save_wide() { # SECONDS TIME-LIMIT [CLOCK-FACTOR]
	saves=$((saves + 1))
	long_link "wide$saves" "$1" 0
	"$top/tests/common/slow_clock" "${3-1}" \
	    raftsnap -s "$far" -t "$2" save --streams "wide$saves"
}
saves_without_long_reads() { # SECONDS TIME-LIMIT [CLOCK-FACTOR]
	save_wide "$@" && ! grep -qx 'long read' "wide$saves.link"
}

lab -n 1

# Group 1 is still empty, so its snapshot hides nothing.  The first read of
# group 2 is short, because a record of 1 MiB does not fit into it.
raftctl group add --streams logs >/dev/null
head -c 2359296 /dev/urandom | base64 -w 1048576 | split -l 1 - record.
for record in record.*; do
	raftctl -g logs append wide <"$record" >/dev/null
done
ok "wide records are saved" save_wide 0.02 60s
ok "reads do not grow after a short one" test "$(most_bytes wide1)" -lt 2600000
ok "reads do not grow near the time limit" saves_without_long_reads 0.15 4s
# With a slow clock, even the link of a busy machine is short.
ok "reads do not grow on a short link" saves_without_long_reads 0 60s 200

head -c 9000000 /dev/urandom | base64 -w 100000 >lines

long_link import 0.05 5000000
as_keys k/ <lines >keys
ok "import succeeds" raftctl -s "$far" import keys
ok "its connection was cut" was_cut import
ok "its batches have grown" test "$(most_bytes import)" -gt 500000
is "each key has its value" \
    "$(raftctl export k/ | jq -r .value | cksum)" "$(cksum <lines)"
long_link slow 0.15 0
head -n 6 lines | as_keys slow/ >keys
ok "import succeeds with a short time limit" raftctl -s "$far" -t 4s import keys
ok "these batches have not grown" test "$(most_bytes slow)" -lt 300000

long_link save 0.02 5000000
ok "save succeeds" raftsnap -s "$far" -t 60s save first
ok "its connection was cut" was_cut save
ok "it has read ahead" test "$(most_bytes save)" -gt 600000
is "the snapshot has each value" \
    "$(raftsnap export first | jq -r 'select(.key | test("^k/")).value' |
    cksum)" "$(cksum <lines)"

raftctl -g logs append web <lines >/dev/null
long_link streams 0.02 0
ok "the stream group is saved" raftsnap -s "$far" -t 60s save --streams backup
ok "it has asked for long reads" grep -qx 'long read' streams.link
ok "its reads have grown" test "$(most_bytes streams)" -gt 2600000
long_link load 0.2 9000000
ok "load succeeds" raftsnap -s "$far" -t 60s load --topic web --as copy backup
ok "its connection was cut" was_cut load
ok "its window has grown" test "$(most_bytes load)" -gt 2600000
is "each record has its offset, and none is repeated" \
    "$(summed copy)" "$(summed web)"
end
