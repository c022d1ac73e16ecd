#!/bin/sh
# test_gap_floor.sh: restore and load give no offset twice, and counts stay
# true, while the feature level is too low to store gaps.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
. "$top/tests/release/levels.sh"
small_segments

cd "$T" || exit 71
export RAFT_TIMEOUT=60s
logs() { raftctl -g logs "$@"; }
# Append after the offset $end, which a reader has reached, and advance $end.
check_gap() { # NAME
	seq 21 25 | logs append web
	is "$1 gives no offset twice" "$(logs tail --from "$end" web)" \
	    "$(seq 21 25)"
	is "after $1, the gap does not count as records" \
	    "$(logs topic ls | jq .records)" 15
	is "after $1, tail -n prints the last records" \
	    "$(logs tail -n 2 web | xargs)" "24 25"
	end=$(logs topic show web | jq '.ranges[0].end')
}

lab -n 1 -- --level-max "$level_floor"
ok "a cluster gets a stream group" raftctl group add --streams logs
seq 10 | logs append web
raftsnap -t 60s save backup
end=20
for round in first second; do
	logs topic rm web
	raftsnap -t 60s load --topic web backup >out
	check_gap "the $round load"
done
raftlab down

end=20
for round in first second; do
	rm -rf new && mkdir new
	for id in 1 2; do
		raftsnap restore -n $id -m "1=unix:$T/new.1.p" \
		    -m "2=unix:$T/new.2.p" backup new/$id >out
	done
	start_restored new --level-max "$level_floor"
	export RAFT_ENDPOINTS="$restored"
	check_gap "the $round restore on each machine"
	stop_restored
done
start_restored new
ok "the level rises" \
    wait_for 60 statuses_show "all(.level == $level_last)" -g logs
is "the count stays true" "$(logs topic ls | jq .records)" 15
stop_restored
end
