#!/bin/sh
# test_group_health.sh: no group raises its feature level before group 1, and
# health, wait healthy and doctor notice a group that is down.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

level() { # GROUP
	raftctl -g "$1" status -j | jq .level
}
has_level() { # GROUP LEVEL
	[ "$(level "$1")" -ge "$2" ]
}
restart() { # ID...
	raftlab stop "$@" && raftlab start "$@" && raftctl wait healthy
}
hide() { # ID: make a server unreachable for clients
	mv "$RAFT_LAB/$1.sock" "$RAFT_LAB/$1.hidden"
}
unhide() { # ID
	mv "$RAFT_LAB/$1.hidden" "$RAFT_LAB/$1.sock"
}
# Succeed if a command reports exactly these findings about other groups.
reports() { # FINDINGS COMMAND...
	want=$1
	shift
	"$@" -j | tee "$T/findings" | jq_true -s --arg want "$want" '
	    map(select(.what | startswith("group")) | "\(.what) \(.ok)") |
	    join(", ") == $want' || ! cat "$T/findings"
}
settle() { # GROUP...
	for group; do
		wait_for 60 is_calm -g "$group"
	done
}

# ---- feature levels ---------------------------------------------------------

# Server 3 plays the previous release.  It has no replica of the other groups.
RAFT_LEVEL_MAX=16 lab -n 3 -- --election 1s --follower-reads refuse
ok "the cluster reaches the level of its servers" wait_for 30 has_level 1 16
raftctl group add --on 1,2 orders >/dev/null
wait_for 30 has_level orders 16
echo RAFT_LEVEL_MAX=16 >>"$RAFT_LAB/3.env"
ok "two of three servers are upgraded" restart 1 2
raftctl group add --streams --on 1 events >/dev/null
ok "a new group reaches the level of group 1" wait_for 30 has_level events 16
# A leader proposes a new level in the turn in which it accepts a write, at the
# latest.  The second write therefore follows that entry.
for _ in 1 2; do
	raftctl -g orders put k v
	raftctl -g events append t v >/dev/null
done
is "no group exceeds the level of group 1" \
    "$(level 1) $(level orders) $(level events)" "16 16 16"
: >"$RAFT_LAB/3.env"
ok "the last server is upgraded" restart 3
wait_for 30 has_level 1 17
for group in orders events; do
	ok "group $group follows group 1 without a restart" \
	    wait_for 30 has_level $group "$(level 1)"
done

# ---- health -----------------------------------------------------------------

fine="group orders true, group events true"
settle 1 orders events
ok "health lists the groups" reports "$fine" patient health
ok "wait healthy accepts an endpoint without a replica" \
    raftctl -s "$(client_of 3)" wait healthy

# The client cannot reach the only server that has the group events.
wait_for 30 raftctl transfer 2
hide 1
must_fail "health fails for a group that this client cannot reach" 1 \
    patient health
ok "it names that group" grep "group events.*not checked" "$T/out"
ok "wait healthy -g 1 accepts that group" raftctl -g 1 wait healthy
unhide 1

# A member is briefly out of sync, like the members of a new group.
raftctl group add late >/dev/null
lags() {
	raftctl -t 2s -g late members -j | jq_true 'select(.in_sync | not)'
}
settle 1 orders events late
pid=$(sed -n 's/.*=group.start .* name=late pid=//p' "$RAFT_LAB/3.log")
kill -s STOP "$pid"
wait_for 30 lags
{ sleep 0.3 && kill -s CONT "$pid"; } &
ok "health gives a member a moment to catch up" patient health
raftctl group rm late

# A distant client needs half a second for each new connection.  Its clock runs
# at half the speed, so that a stall counts only half.
if python=$(find_python asyncio); then
	settle 1 orders events
	proxies=
	for id in 1 2 3; do
		hide $id
		"$python" "$top/tests/common/slow_proxy.py" 1 \
		    "$RAFT_LAB/$id.sock" "$RAFT_LAB/$id.hidden" &
		child $!
		proxies="$proxies $!"
		wait_for 30 test -S "$RAFT_LAB/$id.sock"
	done
	ok "health checks the groups for a distant client" \
	    reports "$fine" "$top/tests/common/slow_clock" 2 raftctl health
	# shellcheck disable=SC2086 # a list
	kill $proxies
	for id in 1 2 3; do unhide $id; done
else
	skip "a distant client" "python3 is missing"
fi

# The process of this group exits at each start.
directory=$RAFT_LAB/1/groups/$(raftctl -g events status -j | jq .group)
raftlab stop 1
mkdir "$directory/left"
raftlab start 1
down="group orders true, group events false"
wait_for 30 grep -q "event=group.end group=${directory##*/} " "$RAFT_LAB/1.log"
settle 1 orders
ok "health reports a group that is down" reports "$down" patient health
ok "doctor reports the same" reports "$down" patient doctor
must_fail "health exits with 1" 1 raftctl health
must_fail "wait healthy exits with 124" 124 raftctl -t 2s wait healthy
hide 3
ok "a server that the client cannot reach does not excuse the group" \
    reports "$down" patient health
unhide 3
ok "wait ready ignores other groups" raftctl wait ready
ok "wait healthy -g checks only that group" raftctl -g orders wait healthy
rmdir "$directory/left"
ok "wait healthy succeeds after the group has started" restart 1

# ---- a client that may not see the groups -----------------------------------

raftlab down
echo "uid:$(id -u) read 1 public/" >"$T/access"
lab -n 1 -- --access "$T/access"
ok "wait healthy needs no right to read the list of groups" raftctl wait healthy
is "it skips nothing while there is only group 1" "$(cat "$T/tap.err")" ""
must_fail "hash needs the right to read all keys" 77 raftctl hash
allow() { # RULE COMMAND...: reload the rule, and wait until COMMAND succeeds
	echo "uid:$(id -u) $1" >"$T/access"
	kill -s HUP "$(pid_of 1)"
	shift
	wait_for 30 "$@"
}
is_denied() { # ARGUMENT...
	raftctl "$@"
	[ $? -eq 77 ]
}
allow admin raftctl group add orders
allow "read 1 public/" is_denied -g orders status
must_fail "with another group, the verdict is unknown" 1 raftctl health
like "the row names the right" "$(cat "$T/out")" "*raftkit/groups/*-g 1*"

# ---- a monitor that may only list the groups --------------------------------

allow "read 1 raftkit/groups/" raftctl -g orders status
ok "it sees a healthy group" raftctl wait healthy --strict
ok "it may not read that group" is_denied -g orders get key
is "nor its digest" "$(raftctl -g orders status -j | jq -r .digest | tr -d 0)" ""
raftlab stop 1
rm "$RAFT_LAB/1/groups/2/identity"
raftlab start 1
raftctl wait ready
ok "it sees a group that is down" reports "group orders false" raftctl health
end
