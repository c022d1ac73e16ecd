#!/bin/sh
# test_erase_reach.sh: `raftctl erase` removes the values behind tombstones and
# aborted records, and fails while it names a file that a person must delete.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

if ! command -v kcat >/dev/null || ! find_python msgpack >/dev/null; then
	skip "raftctl erase" "kcat or python3-msgpack is missing"
	end
fi
cd "$T" || exit 71
lab -n 1 -- --kafka 127.0.0.1:0 --archive 1G
export RAFT_TIMEOUT=60s
dir=$RAFT_LAB/1

count_holders() { # TEXT
	grep -Rls "$1" "$dir/" | wc -l
}
send() { # KEY:VALUE...
	printf '%s\n' "$@" | timeout 60 kcat -b "$broker" -t patients -p 0 -P -K : -Z
}
consume() { # TOPIC
	timeout 60 kcat -b "$broker" -t "$1" -p 0 -C -o beginning -e -q -f '%s\n'
}
is_compacted() {
	consume patients >records && grep -q current records &&
	    ! grep -q replaced records
}
call() { # METHOD PARAMS
	RAFT_GROUP=logs "$top/tests/common/rpc.py" "$RAFT_ENDPOINTS" call "$@"
}
transact() { # NUMBER VALUE 0|1
	call stream.append "[\"visits\", 0, \"$2\", {\"owner\": \"o\",
	    \"transaction\": $1, \"timeout_ms\": 600000}]" &&
	    call stream.end "[\"o\", $1, {\"commit\": $3}]"
}
files() { # print the files in the rows of the last erasure
	jq -r 'select(.file) | "\(.server):\(.file)"' "$T/out" | xargs
}

# ---- compacted topics and aborted transactions ------------------------------

raftctl wait healthy >/dev/null
wait_for 60 status_shows .kafka
broker=$(raftctl status -j | jq -r .kafka)
is "the notice is silent about records that do not exist" \
    "$(raftctl erase -n 2>&1 | grep -c 'compacts\|aborted\|delete ')" 0
# The regular compaction ignores a tombstone among so many compacted records.
# shellcheck disable=SC2046 # a list
send 0:replaced 17:secret-value $(seq -f '%g:another' 100 2000) 0:current
raftctl topic set patients cleanup.policy=compact >/dev/null
wait_for 60 is_compacted
send 17:
raftctl group add --streams logs >/dev/null
raftctl -g logs append visits first >/dev/null
ok "a transaction is aborted" transact 1 secret-aborted 0
ok "another one is committed" transact 2 committed 1
like "the notice names both" "$(raftctl erase -n 2>&1)" \
    "*compacts*aborted records of group 'logs'*"
ok "the erasure succeeds with an empty archive" raftctl erase
is "no file has the deleted value or the aborted record" \
    "$(count_holders secret-)" 0
is "a consumer gets the live values" "$(consume patients | grep -c .)" 1902
is "even a reader of uncommitted records skips only the aborted one" \
    "$(call stream.read '["visits", 0, 0, {"uncommitted": 1}]' |
	jq -c '[.. | objects | select(.count) | [.offset, .aborted == true]]')" \
    '[[0,false],[1,true],[2,false]]'

raftctl topic set patients min.compaction.lag.ms=3600000 >/dev/null
send 100:
must_fail "the erasure fails if a topic forbids the compaction" 1 raftctl erase
like "the error names the setting" "$(cat "$T/err")" \
    "*topic 'patients'*min.compaction.lag.ms*"
raftctl topic set patients min.compaction.lag.ms=0 >/dev/null

# ---- files that no server deletes -------------------------------------------

logs=$(raftctl -g logs status -j | jq .group)
mkdir -p "$dir/quarantine/empty" "$dir/groups/$logs/archive/quarantine/recover-1"
touch "$dir/quarantine/a.cut" "$dir/groups/$logs/archive/quarantine/recover-1/b"
like "a dry run names such a file" "$(raftctl erase -n 2>&1)" \
    "*delete 'quarantine/a.cut' on server 1*"
must_fail "the erasure fails" 1 raftctl erase
is "it names each file with its server" "$(files)" \
    "1:quarantine/a.cut 1:groups/$logs/archive/quarantine/recover-1"
rm "$dir/quarantine/a.cut"
ok "the files of other groups do not concern -g" raftctl -g 1 erase

raftctl put patient secret-archived
archives_more() {
	raftctl put filler x && raftctl compact &&
	    [ -n "$(ls "$dir/archive/snap")" ]
}
wait_for 60 archives_more
raftctl del patient
must_fail "the erasure fails with an archive that has files" 1 raftctl -g 1 erase
like "it names them" "$(files)" "1:archive/wal/*.wal 1:archive/snap/*"
for file in $(files); do rm "$dir/${file#1:}"; done
is "no other file has the value" "$(count_holders secret-archived)" 0
ok "the erasure then succeeds" raftctl -g 1 erase
ok "the archive continues" wait_for 60 archives_more
end
