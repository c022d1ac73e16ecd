#!/bin/sh
# test_stuck_learner.sh: a learner that cannot get a damaged entry gets no vote,
# although it lags by only a few entries.  Its vote would block all writes.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
lab -n 2 -- --election 2s --snapshot-size 0 --wal-segment 64K --cache 64K
export RAFT_TIMEOUT=60s
raftctl group add --streams --on 1 logs >/dev/null
raftctl -g logs append orders "the first order"
for _ in 1 2 3; do
	seq -f '%0999.0f' 100 | raftctl -g logs append orders
	raftctl -g logs snapshot >/dev/null
done
archive=$RAFT_LAB/1/groups/2/archive/wal
wait_for 60 grep -rq "the first order" "$archive"
file=$(grep -l "the first order" "$archive"/*.wal)
offset=$(grep -a -b -o "the first order" "$file" | cut -d : -f 1)
printf X | dd of="$file" bs=1 seek="$offset" conv=notrunc,nocreat 2>/dev/null

RAFT_ENDPOINTS=$(client_of 1)
export RAFT_ENDPOINTS
raftctl group grow logs 2 >/dev/null 2>&1 &
child $!
ok "the new replica needs the damaged entry" \
    wait_for 60 grep -q event=mend_failed "$RAFT_LAB/1.log"
learner=$(raftctl -g logs members | jq 'select(.name == "2").id')
is_refused() { # GROUP MEMBER
	! raftctl -t 20s -g "$1" promote "$2" >/dev/null 2>err &&
	    grep -q "has not caught up" err
}
ok "it cannot be promoted" is_refused logs "$learner"
ok "the group takes records" raftctl -t 20s -g logs append other new

# The leader doubts a new learner in any case, but it trusts a former voter.
ok "a voter of another group becomes a learner" sh -ec '
	raftctl group add --streams --on 1,2 pair
	raftctl -g pair transfer 1
	raftctl -g pair demote 2'
replica=$(sed -n 's/.*event=group.start .*name=pair pid=//p' "$RAFT_LAB/2.log")
kill -s STOP "$replica"
ok "that learner misses a change" raftctl -g pair tune --priority 1 1
ok "it cannot be promoted without that entry" is_refused pair 2
kill -s CONT "$replica"
ok "it can be promoted later" wait_for 60 raftctl -g pair promote 2
end
