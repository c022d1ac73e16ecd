#!/bin/sh
# test_recover_all.sh: with --all, recover plan and raftwal recover handle all
# groups of the remaining servers, and name each group that they cannot save.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 71
plan() { # DIR...
	raftctl recover plan --all "$@" >plan.json
}
# Use the value of --confirm that the plan has printed.
save_confirmation() { # FILE
	confirm=$(sed -n 's/.*--confirm \([0-9a-f]*\) .*/\1/p' "$1")
}
recover() { # DIR
	raftwal recover --all --plan plan.json --write --confirm "$confirm" "$1"
}
states() {
	jq -r '.groups[] | "\(.name)=\(.state)"' plan.json | xargs
}
state_of() { # NAME
	jq -r --arg name "$1" '.groups[] | select(.name == $name).state' plan.json
}
sums() { # DIR...
	find "$@" -type f ! -name LOCK -exec cksum {} + | sort
}
# Copy the directories of the remaining servers to 3 and 4.
copy() {
	rm -rf 3 4 && cp -r saved/3 saved/4 .
}
has_stored() { # DIR VALUE
	raftwal export "$1" | jq_true -s "any(.op.value == \"$2\" and .committed)"
}
has_seen_restart() {
	raftwal stat "$RAFT_LAB/3" | jq_true 'any(.peers[]; .id == 4 and .boot > 1)'
}
# Overwrite a value in a log.
damage() { # DIR VALUE
	wal=$(grep -l "$2" "$1"/wal/*.wal | head -n 1)
	at=$(grep -abo "$2" "$wal" | head -n 1 | cut -d: -f1)
	printf XXXXX | dd of="$wal" bs=1 seek="$at" conv=notrunc 2>/dev/null
}
fill() { # GROUP
	for value in first second third; do
		raftctl -g "$1" put k "$value-$1" || return
	done
}

# Servers 1 and 2 of four get lost.  The groups have the numbers 2 to 7.
lab -n 4
export RAFT_TIMEOUT=30s
raftlab stop 4
cp "$RAFT_LAB/4/identity" old-identity
raftlab start 4
make_groups() {
	raftctl wait healthy || return
	for group in both:1,2,3,4 three:1,2,3 four:2,4 safe:2,3,4 moved:1,4 old:3; do
		raftctl group add --on "${group#*:}" "${group%:*}" &&
		    fill "${group%:*}" || return
	done
	cp -r "$RAFT_LAB/3/groups/7" old-group
	raftctl group move moved 4 3 && raftctl group rm old && fill 1 &&
	    raftctl wait healthy
}
ok "the cluster has groups on different servers" make_groups
for replica in 3:1 4:1 3/groups/2:both 4/groups/2:both 3/groups/3:three \
    4/groups/4:four 3/groups/5:safe 4/groups/5:safe 3/groups/6:moved; do
	wait_for 30 has_stored "$RAFT_LAB/${replica%:*}" "third-${replica#*:}"
done
ok "server 4 keeps only the marker of its moved replica" wait_for 30 sh -c \
    '[ -e "$1/left" ] && [ ! -e "$1/identity" ]' - "$RAFT_LAB/4/groups/6"
wait_for 30 test ! -e "$RAFT_LAB/3/groups/7"
wait_for 30 has_seen_restart
# Give server 3 the longer logs, whichever elections the kills cause.
raftlab kill 4
for replica in 3:1 3/groups/5:safe; do
	raftctl -g "${replica#*:}" put other last >/dev/null
	wait_for 30 has_stored "$RAFT_LAB/${replica%:*}" last
done
raftlab kill 3 2 1
mkdir saved
for id in 1 2 3 4; do
	cp -r "$RAFT_LAB/$id/." "saved/$id"
done

# ---- the plan ---------------------------------------------------------------

ok "the plan for all four servers succeeds" plan saved/*
is "no group needs a recovery" "$(jq '[.groups[].plan | values]' plan.json)" "[]"
copy
ok "the plan for two servers succeeds" plan 3 4
save_confirmation "$T/tap.err"
is "the plan prints the value of --confirm" \
    "$confirm" "$(raftwal stat 3 | jq -r .identity.cluster)"
is "each group without a majority gets a plan" "$(states)" \
    "=recover both=recover three=recover four=recover safe=majority moved=recover"
like "the text describes each group" "$(raftctl -o text recover plan -a 3 4 2>&1)" \
    "group 1: recover*group 'four': recover*donor 4/groups/4*'safe': majority*"
must_fail "--all refuses the directory of a group" 64 plan 3/groups/2
must_fail "--all refuses a missing directory" 66 plan 3 nowhere
must_fail "a path with a colon is no address" 66 plan 3 "$T/copy-12:00"
must_fail "--all makes no plan without a server that does not respond" 69 \
    plan 3 "unix:$T/nowhere"

must_fail "the plan fails if a group has no replica left" 1 plan 3
like "the message names the lost group" "$(cat err)" \
    "*group 'four': none of these servers has a replica*"
is "the other groups still get a plan" "$(state_of safe)" recover

# ---- room for a second copy -------------------------------------------------

# Make a dry run on a disk whose free space is this share of the server's data.
warnings_with_room() { # DIR PERCENT
	mkdir -p disk
	# shellcheck disable=SC2016 # for the inner shell
	unshare -m sh -ec 'mount -t tmpfs none disk
	    cp -r --sparse=never "$1" disk/data
	    size=$(($(du -sk disk | cut -f 1) * (100 + $2) / 100))
	    mount -o remount,size=${size}k disk
	    raftwal recover --all --plan plan.json disk/data 2>&1 >/dev/null' \
	    - "$@"
}
if [ -n "$(missing mount)" ]; then
	skip "raftwal warns of a small disk" "needs $(missing mount)"
else
	plan 3 4 2>/dev/null
	like "raftwal warns if the old data leaves no room for the copy" \
	    "$(warnings_with_room 4 30)" "*'disk/data' can fill up*quarantine/*"
	is "it does not warn if there is room" "$(warnings_with_room 4 150)" ""
	plan 3 2>/dev/null
	is "it does not warn on a donor" "$(warnings_with_room 3 1)" ""
fi

# ---- a plan that does not match ---------------------------------------------

plan 3 4 2>/dev/null
before=$(sums 3 4)
ok "a dry run succeeds" raftwal -o text recover --all --plan plan.json 3
like "the dry run prints the value of --confirm" "$(cat tap.out)" "*--confirm $confirm"
must_fail "--write needs --confirm" 64 \
    raftwal recover --all --plan plan.json --write 3
must_fail "the plan for all groups needs --all" 65 \
    raftwal recover --plan plan.json --write --confirm "$confirm" 3
must_fail "a server outside the plan is refused" 65 recover saved/1
mv 3/groups/5 aside
must_fail "a missing replica of a majority is refused" 65 recover 3
plan 3 4 2>/dev/null
mv aside 3/groups/5
must_fail "a plan from an incomplete copy is refused" 65 recover 3
like "the message names the replica" "$(cat err)" "*3/groups/5*has not seen*"
plan 3 4 2>/dev/null
mv 3/groups/6/group aside
sed 's/ / 1/' aside >3/groups/6/group
must_fail "a group with another creation time is refused" 65 recover 3
must_fail "the plan does not take it for the cluster's group" 1 plan 3 4
is "the plan lists both groups" "$(state_of moved | xargs)" "lost foreign"
mv aside 3/groups/6/group
is "these commands have changed nothing" "$(sums 3 4)" "$before"

# A server deletes this replica at its next start, so it must not be a donor.
cut -d ' ' -f 3 3/groups/2/group >3/groups/2/left
plan 3 4 2>/dev/null
is "a replica that has left its group is ignored" \
    "$(jq -c '.groups[1].servers' plan.json)" "[4]"

cp -r old-group 3/groups/7
ok "the plan succeeds with the files of a removed group" plan 3 4
is "the removed group gets no plan" "$(state_of old)" removed

cp old-identity 4/identity
must_fail "the plan fails if a donor is on an old copy of a server" 1 plan 3 4
like "the message names that donor" "$(cat err)" "*'4/groups/4' may be an old copy*"
is "no replica on an old copy of a server counts for a majority" \
    "$(state_of safe)" recover
printf X | dd of=4/identity bs=1 seek=100 conv=notrunc 2>/dev/null
ok "a damaged copy of the identity can have had the last start" plan 3 4

# ---- damage -----------------------------------------------------------------

copy
damage 3/groups/2 first-both
damage 4/groups/2 second-both
damage 3/groups/3 second-three
must_fail "the plan fails for damaged groups" 1 plan 3 4
like "it names the repair, and the loss that no repair prevents" "$(cat err)" \
    "*first: raftwal repair*group 'both': a repair*group 'three': the plan loses*"
cp err advice
before=$(sums 3/groups/2)
must_fail "raftwal fails for a group that needs a repair" 65 recover 3
like "it names that group" "$(cat err)" "*3/groups/2' is not recovered*repair*"
is "it does not touch that group" "$(sums 3/groups/2)" "$before"
is "it recovers the other groups" "$(jq -r .dir out | xargs)" \
    "3/groups/3 3/groups/6 3"
must_fail "a new plan is refused until all servers have followed" 65 plan 3 4
like "the message names the saved plan" "$(cat err)" "*quarantine/recover-1*"
cp 3/quarantine/recover-1/plan.json .
must_fail "the other server follows the saved plan" 65 recover 4
sed -n 's/.*command first: //p' advice | sh >/dev/null 2>&1
ok "the plan succeeds after the repair" plan 3 4
is "it covers only the repaired group" \
    "$(jq -r '.groups[] | select(.plan).name' plan.json)" both

copy
plan 3 4 2>/dev/null
ok "a server is recovered before the donor of group 1" recover 4
must_fail "a new plan does not give up that server" 65 plan 3 4
like "the message names it" "$(cat err)" "*'4' was recovered*recover-1*"
cp 4/quarantine/recover-1/plan.json .
ok "the donor follows the saved plan" recover 3

copy
plan 3 4 2>/dev/null
recover 3 >/dev/null 2>&1
cp -r 3/groups/3 4/groups/3
before=$(sums 4/groups/3)
ok "a new replica of a recovered group does not prevent the rest" recover 4
is "that replica stays as it is" "$(sums 4/groups/3)" "$before"

copy
damage 3 raftkit/groups/6
must_fail "the plan fails if group 1 has lost the creation of a group" 1 plan 3
like "the message names that group" "$(cat err)" "*'moved': group 1 may have lost*"
is "that group still gets a plan" "$(state_of moved)" recover

copy
rm 3/groups/3/wal/*.wal
must_fail "the plan fails if no replica of a group has a log" 1 plan 3 4
like "it says how to give that group up" "$(cat err)" \
    "*'3/groups/3' has no usable log*move that directory away*"

copy
damage 3/groups/6 "$(jq -r '.groups[0].plan.members[0].address' plan.json)"
must_fail "the plan warns if damage hides the addition of a replica" 1 plan 3 4
is "that replica still saves its group" "$(state_of moved)" recover

copy
rm 4/groups/2/identity
must_fail "the plan fails if a replica cannot be read" 1 plan 3 4
is "that group gets no plan" "$(state_of both)" blocked

copy
rm 4/groups/2/wal/*
must_fail "the plan fails if it leaves out a replica" 1 plan 3 4
must_fail "raftwal asks to move that replica away" 65 recover 4
mv 4/groups/2 left-out
ok "raftwal succeeds without that replica" recover 4

copy
rm 4/wal/*
must_fail "the plan fails if it counts on a server that cannot start" 1 \
    plan saved/1 saved/2 3 4
like "the message names that server" "$(cat err)" "*counts on*'4'*damaged*"

# Server 4 cannot be a member of group 1, so no group may depend on it.
copy
rm 4/wal/*
must_fail "the plan fails if it gives up a server" 1 plan 3 4
is "the replicas of that server count for nothing" \
    "$(state_of safe) $(state_of four)" "recover blocked"
must_fail "raftwal refuses that server" 65 recover 4

# ---- without --all ----------------------------------------------------------

copy
for dir in 3 3/groups/*; do
	[ -e "$dir/identity" ] || continue
	raftctl -o json recover plan "$dir" >plan.json || continue
	raftwal recover --plan plan.json --write \
	    --confirm "$(jq -r .cluster plan.json)" "$dir"
done >out 2>err
is "the loop of earlier releases recovers one group in each call" \
    "$(jq -r 'select(.written).dir' out | xargs)" \
    "3 3/groups/2 3/groups/3 3/groups/5 3/groups/6"
must_fail "--all refuses the plan of one group" 65 recover 4

# ---- interruptions ----------------------------------------------------------

cd "$RAFT_LAB" || exit 71
rm -r 1 2
plan 3 4 2>/dev/null
for dir in 3/groups/2 3/groups/3 3/groups/6 3; do
	rmdir "$dir/quarantine" 2>/dev/null
	: >"$dir/quarantine"
	must_fail "the recovery stops at $dir" 66 recover 3
	rm "$dir/quarantine"
done
is "the server is in the old cluster until the end" \
    "$(raftwal stat 3 | jq -r .identity.cluster)" "$confirm"
ok "the recovery continues" recover 3
ok "the other server is recovered" recover 4
is "a repetition changes nothing" "$(recover 4 | jq .written | sort -u)" false
cd "$T" || exit 71
raftlab start 3 4
RAFT_ENDPOINTS=$(client_of 3),$(client_of 4)
for group in 1 both three four safe moved; do
	is "group $group has its data" "$(raftctl -g $group get k)" "third-$group"
done
ok "both servers vote in group 1" wait_for 30 members_show 'map(.voter) == [true, true]'
raftlab down

# ---- one server with many groups --------------------------------------------

lab -n 2
make_many() {
	for i in $(seq 20); do
		raftctl group add "g$i" && raftctl -g "g$i" put k "v$i" || return
	done
}
ok "a cluster has 20 groups" make_many
raftctl put other last >/dev/null
wait_for 30 has_stored "$RAFT_LAB/2" last
raftlab kill 1 2
dir=$RAFT_LAB/2
ok "the plan succeeds in place" plan "$dir"
save_confirmation "$T/tap.err"
: >"$dir/groups/12/quarantine"
must_fail "the recovery stops halfway" 66 recover "$dir"
rm "$dir/groups/12/quarantine"
ok "a new plan succeeds after the interruption" plan "$dir"
is "it covers the remaining groups, with the same confirmation" \
    "$(recover "$dir" | wc -l)" 11
raftlab start 2
RAFT_ENDPOINTS=$(client_of 2)
export RAFT_ENDPOINTS
is "each group has its data" \
    "$(for i in $(seq 20); do raftctl -g "g$i" get k && echo; done | xargs)" \
    "$(seq -f v%g 20 | xargs)"
end
