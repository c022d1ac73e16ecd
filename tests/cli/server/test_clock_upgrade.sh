#!/bin/sh
# test_clock_upgrade.sh: raftsnap --at and stream records get the correct time
# of day after the upgrade of a log that has no records of the clock.
# long: builds the last release
. "$(dirname "$0")/../../common/lib.sh"
small_segments
. "$top/tests/cli/server/clocks.sh"

if ! git -C "$top" cat-file -e 65202c618 2>/dev/null; then
	skip "logs without a clock" "the Git history is missing"
	end
	exit
fi
old=$("$top/tests/release/build" 65202c618) || exit 1
# That release writes the same logs at level 3 as the releases without a clock.
use_old_servers() {
	export RAFT_LEVEL_MAX=3 RAFTLAB_BIN="$old"
}
use_new_servers() {
	unset RAFT_LEVEL_MAX
	RAFTLAB_BIN=$build/bin
}

use_old_servers
lab -n 1
faults clock 1 -1h >/dev/null
"$old/raftctl" -t 30s group add --streams logs >/dev/null
write "an hour ago"
faults heal >/dev/null
write "before the upgrade"
is "at level 3 the time of new records can be an hour behind" "$(hours)" "-1 -1"
use_new_servers
restart 1
is_raised() {
	[ "$(raftctl -t 5s -g "$1" status -j | jq .level)" -ge 16 ]
}
ok "the level of group 1 rises after an upgrade" wait_for 20 is_raised 1
ok "the level of another group rises after an upgrade" \
    wait_for 20 is_raised logs
# The server writes its clock to the log shortly after the level has risen.
is_absent_at() { # MOMENT
	! at "$1"
}
wait_for 10 is_absent_at 30m
must_fail "--at does not return a value that was written later" 1 at 30m
write "after the upgrade"
is "new records have the correct time after an upgrade" "$(hours)" "-1 -1 0"
ok "--at finds the newest value after an upgrade" \
    wait_for 5 is_newest "after the upgrade"
raftlab down

# The clock is slow when the server first writes it to the log.
use_old_servers
old_lab -n 1
raftctl -t 10s put config "before the upgrade"
use_new_servers
faults clock 1 -3h >/dev/null
wait_for 20 is_raised 1
raftctl -t 10s put config slow
wait_for 5 is_newest slow
must_fail "a slow clock at an upgrade does not backdate older entries" 1 at 2h
end
