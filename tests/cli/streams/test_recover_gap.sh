#!/bin/sh
# test_recover_gap.sh: recover a stream group whose surviving voters are a
# majority, although one of them needs entries that no survivor has.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
lab -n 3 -- --election 2s --snapshot-size 128K --wal-segment 64K --cache 64K
long=$RAFT_LAB/1/groups/2 short=$RAFT_LAB/2/groups/2

# Small batches fill many segments.
append() { # FIRST LAST
	for first in $(seq "$1" 200 "$2"); do
		seq -f '%0200.0f' "$first" $((first + 199)) |
		    raftctl -g logs append web || return
	done
}
has_records() { # ID COUNT
	seq -f '%0200.0f' "$2" >"$T/expected"
	raftctl -t 10s -s "$(client_of "$1")" -g logs tail --all web |
	    cmp - "$T/expected"
}
segment_with() { # DIR RECORD
	grep -la "$(printf %0200d "$2")" "$1"/archive/wal/*.wal
}
copy_without() { # DIR RECORD COPY
	rm -rf "$3" && cp -r "$1" "$3" &&
	    segment_with "$3" "$2" | xargs -d '\n' rm
}
plan() { # DIR...
	raftctl -o json recover plan "$@" >"$T/plan"
}
summary() {
	jq -c '[.donor.id, (.missing | length), .lost != null]' "$T/plan"
}
is_refused() { # ID
	raftctl -g logs recover plan "$(client_of "$1")" 2>&1 |
	    grep 'lacks old records: stop it'
}
keeps_majority() { # DIR...
	plan "$@" 2>&1 | grep 'no recovery is needed'
}

ok "the cluster starts" raftctl wait healthy
ok "group add creates a stream group" raftctl group add --streams logs
ok "the group stores the first records" append 1 800
ok "server 3 has them" wait_for 60 has_records 3 800
# Let two logs end with the same entry.  A handover would add one to either.
raftlab stop 3
ok "servers 1 and 2 both store the next records" append 801 1000
raftlab kill 1 2
cp -r "$long" "$T/early"
raftlab start 1 3
ok "the other servers store more records" append 1001 6000
for id in 1 3; do
	ok "server $id archives them" \
	    wait_for 60 segment_with "$RAFT_LAB/$id/groups/2" 3000
done
raftlab stop 1 3

copy_without "$long" 500 "$T/gap"
ok "a voter that is past the gap counts" keeps_majority "$T/gap" "$short"
copy_without "$long" 2000 "$T/gap"
copy_without "$RAFT_LAB/3/groups/2" 2000 "$T/third"
ok "a voter with the same gap counts" keeps_majority "$T/gap" "$T/third"
ok "a voter that cannot pass the gap does not count" plan "$T/gap" "$short"
is "the plan keeps the records after the gap" "$(summary)" '[1,1,false]'
segment_with "$RAFT_LAB/3/groups/2" 2000 | xargs -d '\n' rm
raftlab start 3
ok "a running donor that lacks records gets no plan" wait_for 30 is_refused 3
raftlab stop 3

# Server 1 keeps its snapshots, but loses all entries that server 2 lacks.
rm -r "${long:?}/wal" "$long/archive"
cp -r "$T/early/wal" "$T/early/archive" "$long"
raftlab start 1
ok "server 1 continues after its snapshot" \
    wait_for 60 grep -r 'event=log_reset group=2' "$RAFT_LAB" --include='*log'
raftlab stop 1
ok "a gap at the end of the log leads to a plan" plan "$long" "$short"
is "the voter without a gap is the donor, and the plan states the loss" \
    "$(summary)" '[2,0,true]'
: >"$short/wal/appending"
like "recover refuses a donor whose repair was interrupted" \
    "$(raftwal recover --plan "$T/plan" "$short" 2>&1)" "*was interrupted*"
rm "$short/wal/appending"
ok "recover accepts the plan" raftwal recover --plan "$T/plan" --write \
    --confirm "$(jq -r .cluster "$T/plan")" "$short"
mv "$long" "$T/left-out"
raftlab start 1 2
ok "the recovered group accepts records" append 1001 1200
ok "the group returns the old and the new records" has_records 2 1200
end
