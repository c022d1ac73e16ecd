#!/bin/sh
# test_verdicts.sh: health, doctor, wait and hash succeed only for the parts
# that they have checked, and name the other parts.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71

# Succeed if raftctl exits with STATUS, and its output matches PATTERN.
prints() { # STATUS PATTERN ARGUMENT...
	want=$1 pattern=$2
	shift 2
	patient "$@" >printed 2>&1
	[ $? -eq "$want" ] && grep -q "$pattern" printed
}
says() { # NAME STATUS PATTERN ARGUMENT...
	name=$1
	shift
	ok "$name" prints "$@" || show printed
}
all_fail() { # NAME PATTERN
	says "health fails for $1" 1 "$2" health
	says "doctor fails for $1" 1 "$2" doctor
	says "wait healthy fails for $1" 124 "$2" -t 500ms wait healthy
}

# ---- two clusters -----------------------------------------------------------

serve() { # NAME ID
	raftd -n "$2" -d "$T/$1" --cluster "$1" --bootstrap "$2=unix:$T/$1.peer" \
	    --http 127.0.0.1:0 2>"$1.log" &
	child $!
}
serve a 1
serve b 2
serve c 1
for name in a b c; do
	wait_for 30 raftctl -s "$T/$name/raftd.sock" wait healthy
done
export RAFT_ENDPOINTS="$T/a/raftd.sock,$T/b/raftd.sock"
all_fail "endpoints of two clusters" 'b/raftd.sock is not in the same cluster'
RAFT_ENDPOINTS=$T/a/raftd.sock,$T/c/raftd.sock
all_fail "two clusters with the same IDs" 'c/raftd.sock is not in the same'
# Both clusters have the same digest, because they are empty.
says "hash --all fails for two clusters with the same IDs" 1 \
    'c/raftd.sock is not in the same' hash --all
RAFT_ENDPOINTS=$T/a/raftd.sock,$T/gone
ok "wait healthy accepts an endpoint that is down" raftctl -t 30s wait healthy
RAFT_ENDPOINTS=$T/a/raftd.sock
says "hash --all says that it cannot compare a single member" 0 \
    'nothing to compare' hash --all

# ---- the pages of a server --------------------------------------------------

covers() { # PATH GROUP
	curl -fs -m 10 "http://$(raftctl status -j | jq -r .http)$1" |
	    jq_true ".ok and .group == $2"
}
raftctl -t 30s group add --streams events >/dev/null
wait_for 30 is_calm
wait_for 30 is_calm -g events
ok "/health names the group that it covers" covers /health 1
ok "/readyz of another group names that group" covers /groups/events/readyz 2
says "hash says that it skips the records of a stream group" 0 \
    'not checked: the stored records' -g events hash

# ---- mock servers -----------------------------------------------------------

if ! python=$(find_python msgpack); then
	skip "mock servers" "python3-msgpack is missing"
	end
fi
change() { # MEMBERS: see mock_cluster.py
	echo "{$1}" >changes.new && mv changes.new changes
}
change ''
"$python" "$top/tests/cli/monitor/mock_cluster.py" "$T" &
child $!
wait_for 30 test -S 3.sock
RAFT_ENDPOINTS=$T/1.sock
damaged='"disk": "damaged", "problems": ["data on the disk is damaged"]'

says "health accepts the mock cluster" 0 '"3 members in sync"' health
change "\"status 2 3\": {$damaged}"
all_fail "a damaged stream replica" 'group events.*on server 3: .*damaged'
change '"members 2 3": {"in_sync": false}'
all_fail "a stream replica that lags" 'group events.*server 3 is not in sync'
change '"status 2 3": {"ready": false, "damaged": true,
    "problems": ["data on the disk is damaged"]}'
says "health fails for a damaged replica that is not ready" 1 \
    'group events.*on server 3: .*damaged' health
change '"status 2 3": "BUSY: too many requests"'
says "health fails for a replica that returns no status" 1 \
    'group events.*server 3 does not respond' health
change '"status 2 3": "DENIED: no right"'
says "health names a replica that it may not ask" 0 \
    'not checked: the disk of its member on server 3' health
change "\"status 1 3\": {$damaged, \"delay\": 1.8}"
says "wait healthy does not skip a server when its time ends" 124 \
    'server 3: .*damaged' -t 500ms wait healthy
groups=$(jq -nc '[range(2; 22) | {key: "raftkit/groups/\(.)",
    value: "g\(.) 5 streams 11=unix:/peer1"}]')
change "\"list 1 1\": {\"records\": $groups},
    \"status 2 3\": {\"connections\": 8}"
says "health asks fewer groups at once if a server is overloaded" 0 \
    '"group g21".*3 members in sync' health

change ''
ok "health --strict accepts a complete check" patient health --strict
ok "wait healthy --strict accepts it, too" patient wait healthy --strict
must_fail "other conditions refuse --strict" 64 raftctl wait --strict leader
mv 3.sock 3.hidden
says "health --strict fails for a server that it cannot reach" 1 \
    '"server 3","ok":false' health --strict
says "wait healthy --strict fails for that server" 124 \
    'server 3: not checked' -t 2s wait healthy --strict
says "health names a server that it cannot reach" 0 \
    '"server 3".*not checked' health
says "wait healthy names that server" 0 \
    '^raftctl: server 3: not checked' wait healthy
says "wait -j healthy names the replica on that server" 0 \
    '"detail":.*not checked: the disk of its member on server 3' -j wait healthy
change '"members 1 3": {"quarantined": true}'
says "health fails if that server has no vote" 1 '"server 3".*no vote' health
change '"members 2 3": {"quarantined": true}'
says "health fails if its replica has no vote" 1 'server 3: .*no vote' health
change '"members 1 3": {"working": false}'
says "health fails if its disk is full" 1 '"server 3".*disk is full' health
mv 3.hidden 3.sock

denied=$(jq -nc '[("status", "members") as $m | range(1; 4) |
    {"\($m) 2 \(.)": "DENIED: no right"}] | add' | tr -d '{}')
change "$denied"
all_fail "a group that it may not ask" 'group events.*not checked.*-g 1'
says "with -g 1, health only names that group" 0 'not checked' -g 1 health
is "it does not advise -g 1 then" "$(grep -c -e '-g 1' printed)" 0

change '"status 1 3": {"applied": 8}'
says "doctor says how many states it has compared" 0 'compared 5 of 6' doctor
change '"status 2 3": {"digest": "0e"}'
says "doctor compares the states of all groups" 1 'differ.*of group 2' doctor
change '"members 1 3": {"config_committed": false}'
says "wait member waits until the configuration is committed" 124 \
    'uncommitted' -t 500ms wait member 3 voter

change ''
says "hash --all covers the other groups" 0 '"id":13,"group":2' hash --all
change '"hash 2 3": {"digest": "0e"}'
says "it fails if a member of one differs" 1 "'events' is not confirmed" hash --all
says "with -g 1, it compares only group 1" 0 '"id":3' -g 1 hash --all
change ''
says "hash --all says that it skips stored records" 0 \
    'not checked: the stored records' -g events hash --all
change '"status 1 1": {"digest": "0000"}'
says "hash fails if the server withholds the digest" 77 'right to read' hash
change '"members 1 1": "NO_LEADER: none", "members 1 2": "NO_LEADER: none",
    "members 1 3": "NO_LEADER: none"'
says "hash --all without a leader fails if it misses a member" 1 \
    'not checked: server 3' -t 1s -s "$T/1.sock,$T/2.sock" hash --all
says "hash --all without a leader succeeds with all endpoints" 0 \
    '"id":3' -t 1s -s "$T/1.sock,$T/2.sock,$T/3.sock" -g 1 hash --all
says "status --all without a leader fails if it misses a member" 1 \
    'only 1 of 3 members' -t 1s status --all
end
