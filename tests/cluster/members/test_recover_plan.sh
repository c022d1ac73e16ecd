#!/bin/sh
# test_recover_plan.sh: recover plan selects the survivor with the most entries
# and suggests a repair if that restores more entries.  The new cluster does not
# reuse the revisions, lock tokens or stream offsets of lost entries.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

lab -n 5
pay() { # FROM TO
	i=$1
	while [ "$i" -le "$2" ]; do
		raftctl put "key$i" "paid-$i." || return
		i=$((i + 1))
	done
}
# Succeed if the log of the server contains VALUE and a record of PEERS other
# servers.  A write needs only a majority, so any server may lag.
has_stored() { # ID VALUE PEERS
	raftwal dump "$RAFT_LAB/$1" | grep -qF "$2" &&
	    raftwal stat -j "$RAFT_LAB/$1" | jq_true ".peers | length >= $3"
}
ok "the cluster accepts two writes while all five servers run" pay 1 2
wait_for 20 same_digest
wait_for 20 has_stored 4 paid-2. 4
wait_for 20 has_stored 5 paid-2. 4
raftlab kill 4
ok "server 5 takes a snapshot and truncates its log" \
    raftctl -s "$(client_of 5)" compact
pay 3 6
wait_for 20 has_stored 3 paid-6. 2
raftlab kill 3
pay 7 9
raftctl lock job -- sh -c 'echo $RAFT_LOCK_TOKEN' >"$T/token"
token=$(cat "$T/token")
pay 10 12
seen=$(raftctl status -j | jq .rev)
knows_commit() {
	raftwal stat -j "$RAFT_LAB/5" |
	    jq_true '.groups[0] | .first > 1 and .committed == .last'
}
ok "server 5 knows that its last entries are committed" wait_for 20 knows_commit
raftlab kill 1 2 5
rm -r "$RAFT_LAB/1" "$RAFT_LAB/2"

plan() { # DIR...
	raftctl -o json recover plan "$@" >"$T/plan" 2>"$T/err"
}
run_first() { # run the commands that the last plan suggests
	jq -r '.first // empty' "$T/err" | sh >/dev/null
}
damage() { # COPY VALUE
	cp -r "$RAFT_LAB/5" "$T/$1"
	wal=$(grep -l "$2" "$T/$1"/wal/*.wal | head -n 1)
	at=$(grep -abo "$2" "$wal" | head -n 1 | cut -d: -f1)
	printf XXXXXXX | dd of="$wal" bs=1 seek="$at" conv=notrunc 2>/dev/null
}

# ---- repairs before the recovery --------------------------------------------

damage other paid-5.
must_fail "recover plan exits with 1 if a repair would save entries" 1 \
    raftctl -o json recover plan "$RAFT_LAB/3" "$T/other"
ok "it still prints the plan" jq_true .donor "$T/out"
must_fail "recover plan exits with 1 if another survivor can repair a log" 1 \
    plan "$RAFT_LAB/3" "$RAFT_LAB/4" "$T/other"
like "the error message names the repair command" \
    "$(cat "$T/err")" '*raftwal repair --write*'
ok "the suggested repair command succeeds" run_first
must_fail "recover plan exits with 1 if the repair restored a majority" 1 \
    plan "$RAFT_LAB/3" "$RAFT_LAB/4" "$T/other"
like "the error message counts the surviving voters" \
    "$(cat "$T/err")" '*3 of 5 voters have survived*'

cp -r "$RAFT_LAB/5" "$T/moved"
mkdir -p "$T/moved/quarantine"
mv "$T/moved/snap"/* "$T/moved/quarantine"
must_fail "recover plan exits with 1 if a good snapshot is in quarantine" 1 \
    plan "$T/moved"
ok "the suggested command moves the snapshot back" run_first
ok "recover plan succeeds after the snapshot was moved back" plan "$T/moved"
mv "$T/moved/snap"/* "$T/moved/quarantine"
rmdir "$T/moved/snap"
must_fail "recover plan exits with 1 if snap/ is missing, too" 1 plan "$T/moved"
ok "the suggested command creates the folder" run_first
ok "recover plan succeeds with the new folder" plan "$T/moved"

# ---- the donor --------------------------------------------------------------

damage only paid-8.
ok "recover plan succeeds if no survivor can repair the damaged entry" \
    plan "$RAFT_LAB/3" "$RAFT_LAB/4" "$T/only"
is "the damaged server is the donor because it has the most entries" \
    "$(jq .donor.id "$T/plan")" 5
is "the plan names the entries that are lost" "$(jq -c \
    '[.lost.from == .donor.last + 1, .lost.to == .survivors[2].last_known]' \
    "$T/plan")" '[true,true]'
like "the plan as text names lost entries and the alternative donor" \
    "$(raftctl -o text recover plan "$RAFT_LAB/4" "$T/only")" \
    "donor $T/only: server 5 *lost: entries *instead: server 4 *"

raftlab start 5
raftlab start 1
raftlab start 2
has_no_vote() { # ID
	raftctl -t 2s -s "$(client_of "$1")" status -j | jq_true .quarantined
}
ok "server 1 is quarantined with an empty disk" wait_for 20 has_no_vote 1
ok "server 2 is quarantined with an empty disk" wait_for 20 has_no_vote 2
raftlab kill 1 2 5
ok "recover plan does not count quarantined servers for a majority" \
    plan "$RAFT_LAB/1" "$RAFT_LAB/2" "$RAFT_LAB/5"
is "the only server with data is the donor, the others are members" \
    "$(jq -c '[.donor.id, [.members[].id]]' "$T/plan")" '[5,[1,2,5]]'

# ---- revisions and lock tokens of lost entries ------------------------------

ok "recover plan succeeds for a server that lacks many entries" \
    plan "$RAFT_LAB/4"
ok "raftwal recover carries out the plan" \
    raftwal recover --plan "$T/plan" --write \
    --confirm "$(jq -r .cluster "$T/plan")" "$RAFT_LAB/4"
raftlab start 4
RAFT_ENDPOINTS=$(client_of 4)
export RAFT_ENDPOINTS
ok "the recovered server serves alone" raftctl -t 20s wait ready
i=0
while [ "$(raftctl status -j | jq .rev)" -lt $((token - 1)) ]; do
	i=$((i + 1))
	raftctl put "new$i" v
done
must_fail "a lock token from a lost entry is invalid for the next holder" 1 \
    raftctl lock job -- raftctl put --if-lock "job=$token" stolen v
while [ "$(raftctl status -j | jq .rev)" -le "$seen" ]; do
	i=$((i + 1))
	raftctl put "new$i" v
done
raftctl put new v
must_fail "a watch from a lost revision exits with 75" 75 \
    raftctl watch --stall 10s --since "$seen" --prefix --count 1 new
like "the error message says that the revision is no longer kept" \
    "$(cat "$T/err")" "*no longer kept*"

# ---- empty directories that elected a leader --------------------------------

raftlab down
lab -n 3
ok "a new cluster accepts a write" raftctl put old v
wait_for 20 has_stored 1 '"key":"old"' 2
raftlab kill 1 2 3
rm -r "$RAFT_LAB/2" "$RAFT_LAB/3"
raftlab start 2 &
raftlab start 3
wait $!
RAFT_ENDPOINTS=$(client_of 2),$(client_of 3)
ok "two servers with empty disks form a cluster without the third one" \
    raftctl -t 20s wait ready
for i in 1 2 3 4 5; do
	raftctl put "new$i" v
done
raftlab kill 2 3
ok "recover plan does not count the emptied servers for a majority" \
    plan "$RAFT_LAB/1" "$RAFT_LAB/2" "$RAFT_LAB/3"
is "the donor is the server with the old data, despite its shorter log" \
    "$(jq .donor.id "$T/plan")" 1

# ---- offsets of lost records ------------------------------------------------

raftlab down
lab -n 1 -- --kafka 127.0.0.1:0
logs() { # RAFTCTL'S ARGUMENTS
	raftctl -t 20s -g streams "$@"
}
consume() { # TOPIC OFFSET: print the records; fail if OFFSET is out of range
	timeout 20 kcat -b "$(raftctl status -j | jq -r .kafka)" -C -e -q \
	    -X auto.offset.reset=error -t "$1" -o "$2" >"$T/consumed" &&
	    xargs <"$T/consumed"
}
is_consumed() { # NAME TOPIC OFFSET WANT
	if command -v kcat >/dev/null; then
		is "$1" "$(consume "$2" "$3" 2>&1 || echo failed)" "$4"
	else
		skip "$1" "kcat is not installed"
	fi
}
ok "the stream group starts" wait_for 30 logs status
dir=$RAFT_LAB/1/groups/$(logs status -j | jq .group)
seq 1 3 | logs append web
seq 1 3 | logs append twice
raftlab kill 1
cp -r "$dir" "$T/backup"
raftlab start 1
seq 4 6 | logs append web
seq 1 2 | logs append lost
raftctl -t 20s topic rm twice
logs append twice newer
for topic in web lost twice; do
	logs tail --cursor "$T/$topic" "$topic" >/dev/null
done
raftctl -t 60s -g streams tail -f --count 9 web >"$T/followed" 2>&1 &
reader=$!
child $reader
wait_for 30 grep -q 6 "$T/followed"
raftlab kill 1
rm -r "$dir"
mv "$T/backup" "$dir"
# A single voter is a majority, so recover plan prints no plan for it.
raftwal stat -j "$dir" | jq '.identity as $i | .groups[0] | {format: 1,
    cluster: $i.cluster, new_cluster: ("ab" * 16), epoch: 1, group,
    term: (.term + 1), donor: {id: 1, uuid: $i.uuid, last, last_term},
    members: [.config.members[] | {id, address}], removed: []}' >"$T/plan"
ok "raftwal recover continues a stream group from a backup" \
    raftwal recover --plan "$T/plan" --write \
    --confirm "$(jq -r .cluster "$T/plan")" "$dir"
raftlab start 1
is "tail prints the last records of a recovered topic" \
    "$(logs tail -n 2 web | xargs)" "2 3"
is "a cursor at a lost offset replays no record" \
    "$(logs tail --cursor "$T/web" web 2>&1)" ""
like "a cursor of a lost topic skips no record of the earlier one" \
    "$(logs tail --cursor "$T/twice" twice 2>&1 | xargs)" \
    "*starting again* 1 2 3"
is_consumed "a Kafka consumer reaches the end of a recovered topic" \
    web beginning "1 2 3"
is_consumed "a Kafka consumer at a lost offset is at the end" web 6 ""
seq 7 9 | logs append web
seq 7 9 | logs append lost
wait_for 60 gone $reader
is "a running reader continues without a warning" \
    "$(xargs <"$T/followed")" "$(seq 9 | xargs)"
is "tail -n does not count the skipped offsets" \
    "$(for n in 2 3 4 5 9; do logs tail -n $n web | tr -d '\n'; echo; done |
	xargs)" "89 789 3789 23789 123789"
is "tail -n prints a topic that has only new records" \
    "$(logs tail -n 5 lost | xargs)" "7 8 9"
cp "$T/web" "$T/copy"
is "tail -n does not move a cursor that is among the skipped offsets" \
    "$(logs tail -n 5 --cursor "$T/copy" web | xargs)" "7 8 9"
for topic in web lost; do
	is "a cursor at a lost offset of '$topic' gets all new records" \
	    "$(logs tail --cursor "$T/$topic" "$topic" 2>&1 | xargs)" "7 8 9"
done
is_consumed "a Kafka consumer at a lost offset gets all new records" \
    web 6 "7 8 9"
is_consumed "a Kafka consumer of a lost topic gets all new records" \
    lost 2 "7 8 9"
end
