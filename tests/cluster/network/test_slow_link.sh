#!/bin/sh
# test_slow_link.sh: every command of raftctl and raftsnap works over TLS with a
# round trip of 600 ms, with several addresses and the default time limits.
#
# To add a command, call `far` in one of the functions run_*.  These run side by
# side.  The test fails if a program's help lists a command that `far` has not
# run.
# long: waits for the slow link
# no-tls: always uses TLS
. "$(dirname "$0")/../../common/lib.sh"
own_network "commands over a slow link"
needs "commands over a slow link" iptables
small_segments
export RAFT_ELECTION=2s # a change of members fails if the leader changes
cd "$T" && mkdir results || exit 71

# Run a command.  It must succeed, and its output must match the shell pattern.
far() { # PATTERN COMMAND...
	result=$(mktemp "$T/results/XXXXXX")
	printf '%s\n' "$1" >"$result.want"
	shift
	printf '%s\n' "$*" | tr '\n' ' ' | cut -c 1-60 >"$result"
	printf '%s\n' "$*" | grep -oE 'raft(ctl|snap)( [a-z]+){1,2}' |
	    awk '{ print; print $1, $2 }' >>"$T/ran"
	timeout 150 "$@" >"$result.out" 2>"$result.err"
	echo $? >"$result.status"
}

# Run a function in the background, with the variables of the current lab.
running=
start() { # FUNCTION
	"$1" </dev/null &
	child $!
	running="$running $!"
}

slow_down() { # ID,...
	ok "the link to the clients has a round trip of 600 ms" \
	    faults delay "clients|$1" 300ms
}

# ---- a cluster whose groups change -------------------------------------------

run_new_group() {
	far '[1-9]*' raftctl group add --on 1,2 new
	far '' raftctl group rm new
}

run_growth() {
	far '' raftctl group grow small 2
	far '*"small"*"servers":?1,2?*' raftctl group ls -j
}

run_moves() {
	far '' raftctl group move moved 1 2
}

run_retention() {
	far '' raftctl group keep logs --keep 1h
	far '*"keep":"1h"*' raftctl group keep logs -j
}

run_groups() {
	run_new_group &
	run_growth &
	run_retention &
	run_moves
	wait
	far '*"group":"logs","from":3*' raftctl group drain -j 3
	far '*"step":*' raftctl group balance -n -j
	far '' raftctl group cancel -j
	far '' raftctl group changes -j
}

lab -n 3 --tls
raftctl -t 60s group add --on 1 small moved >/dev/null
raftctl -t 60s group add --on 3 --streams logs >/dev/null
slow_down 1,2,3
start run_groups

# ---- a cluster whose members change ------------------------------------------

run_members() {
	far '*' raftctl add --learner "4=$peer4"
	far '*' raftctl promote -w 4
	far '*' raftctl transfer 4
	far '*' raftctl demote 1
	far '*' raftctl tune --zone east 2
	far '*' raftctl remove 1
	far '*' raftctl replace 3 "5=$peer5"
	far '*' raftctl set "2=$peer2,4=$peer4"
	echo "{\"members\": [{\"id\": 4, \"address\": \"$peer4\"},
	    {\"id\": 2, \"address\": \"$peer2\", \"role\": \"learner\"}]}" |
	    far '*' raftctl reconcile -
	far '*"id":2,*"voter":false*"id":4,*"voter":true*' raftctl members -j
}

run_recovery() {
	far '*still has a quorum*' \
	    sh -c 'raftctl recover plan "$@" 2>&1; [ $? = 1 ]' - "$client2"
}

lab -n 3 --tls
# With -n, the servers only start.
raftlab add -- -n >/dev/null && raftlab add -- -n >/dev/null
peer2=$(server_field 2 peer) client2=$(client_of 2) client3=$(client_of 3)
peer4=$(server_field 4 peer) peer5=$(server_field 5 peer)
RAFT_ENDPOINTS=$client2,$(client_of 4),$client3
slow_down 1,2,3,4,5
start run_members
start run_recovery

# ---- a cluster that is founded -----------------------------------------------

run_founding() {
	far '*"cluster":*' raftctl init -j
	far '*"erased":true*"erased":true*' raftctl erase -j
}

# Empty the servers, and give them the setting 'join' instead of 'bootstrap'.
lab -n 2 --tls
raftlab kill 1 2
peers=$(server_field 1 peer),$(server_field 2 peer)
sed -i "s/\t*\$/\t$peers/" "$RAFT_LAB/addresses"
rm -r "${RAFT_LAB:?}"/[12]/*
raftlab start 1 2
slow_down 1,2
start run_founding

# ---- a cluster whose members stay --------------------------------------------

run_keys() {
	far '' raftctl put k/a 1
	far 3 raftctl incr k/a 2
	far '' env EDITOR='sed -i s/3/4/' raftctl edit k/a
	far 4 raftctl get k/a
	far '*"prefix":"k/a"*' raftctl du -j k/
	far '' raftctl ttl k/a 1h
	far '3[56]??' raftctl ttl k/a
	echo '{"then": [{"put": {"key": "k/b", "value": "5"}}]}' |
	    far '*"succeeded":true*' raftctl txn -j
	far 'k/a?k/b' raftctl ls k/
	far '*"k/a"*"k/b"*' raftctl export k/
	printf 'put k/c 6\nget k/c\n' | far 6 raftctl shell
	far '*prefix*' raftctl complete get --pre
}

run_bulk() {
	seq 300 | sed 's|.*|{"key": "many/&", "value": "v"}|' |
	    far '' raftctl import
	# shellcheck disable=SC2046 # one argument per key
	far 300 raftctl del -n $(seq -f many/%g 310)
	far '*"deleted":300*' raftctl del -j --prefix many/
	far '*here*' raftctl watch --initial --once old
	far '' raftctl wait key old
	far here raftctl put up here -- sh -c 'sleep 9; raftctl get up'
}

run_topics() {
	far '' raftctl append events first
	far '*first*' raftctl tail events
	far hello sh -c 'raftctl replicate echo -- cat >&2 &
	    raftctl ask echo hello; kill $!; wait'
	far '*"ttl_ms":120000*' raftctl lease show -j "$lease"
	far '' raftctl lease renew "$lease"
	far "*$lease*" raftctl lease ls
	far '' raftctl lease revoke "$lease"
	far '[1-9]*' raftctl lease grant 1m
}

run_topic_settings() {
	far '' raftctl topic set web --keep 1h
	far '*"retention.ms":"3600000"*' raftctl topic show -j web
	far '*"topic":"web"*' raftctl topic ls -j we
}

run_topic_removal() {
	far '*"deleted":true*' raftctl topic rm -j doomed
}

run_topic_restore() {
	far '*"records":300,"ok":true*' \
	    raftsnap load -j --topic web --as copy streams.backup
}

run_locks() {
	far held raftctl lock -w 1s l -- sh -c 'sleep 8; echo held'
	far free raftctl lock -n l -- echo free
	far '*"value":"me"*' raftctl elect e me -- \
	    sh -c 'raftctl elect --observe -j e | head -n 1 >seen &
	    until [ -s seen ]; do sleep 0.2; done; cat seen'
}

run_jobs() {
	far '' raftctl job add q one
	far one raftctl job run --drain q -- cat
	far '*"failed":100*' raftctl job queues -j bad
	far '' raftctl job retry bad
	far '*waiting*' raftctl job ls bad
	# shellcheck disable=SC2046 # one argument per job
	far '' raftctl job rm bad $(cat bad.ids)
	far 0 raftctl ls --count jobs/bad/
	# shellcheck disable=SC2046
	far '*done*' raftctl job wait good $(cat good.ids)
}

run_monitoring() {
	far '*"id":3*' raftctl status -j -a
	far '*3*' raftctl members
	far '*group orders*3 members in sync*' raftctl health
	far '*"id":3*' raftctl top -j --count 1
	far '*admin*' raftctl clients
	far '*"who":"cn:admin"*' raftctl clients --users -j
	far '' raftctl block cn:noisy 10m
	far '*' raftctl snapshot
	far '*' raftctl compact
}

run_waits() {
	far '' raftctl wait leader
	far '' raftctl wait ready
	far '' raftctl wait applied 1
	far '' raftctl wait member 2 voter
	far '' raftctl wait healthy
	far '*"id":3*' raftctl hash -j -a -g orders
	# A busy machine can make a server slow, which is a finding.
	far '*group orders*3 members in sync*' \
	    sh -c 'raftctl doctor || [ $? = 1 ]'
}

run_backups() {
	far '*' raftsnap save --all all.snap
	far '*' raftsnap save -g orders one.snap
	far '*' raftsnap verify one.snap
	far '*keys*20*' raftsnap info one.snap
	far 'big/1?*' raftsnap ls one.snap big/
	far here raftsnap cat -s "$RAFT_ENDPOINTS" old
	far '*"big/20"*' raftsnap export one.snap
	echo '{"key": "a", "value": "b"}' | far '*' raftsnap import - new.snap
	far '' raftsnap diff one.snap one.snap
	far '*' raftsnap restore -m 1=127.0.0.1:1 new.snap restored
}

run_certificates() {
	far '*' raftctl cert init
	far '*' raftctl cert server db1 127.0.0.1
	far '*' raftctl cert client alice
	far '*' raftctl cert renew alice
	far '*' raftctl cert rotate begin
	far '*alice*' raftctl cert ls
	far '*' raftctl cert revoke alice
}

run_users() {
	echo secret | far '' raftctl user add alice
	echo other | far '' raftctl user passwd alice
	far '*alice*' raftctl user ls
	far '' raftctl user rm alice
	echo '* admin' | far '*' raftctl access set -
	far '? admin' raftctl access show
	far '*admin*' raftctl access rights
	far '*' raftctl access check cn:web read key
}

run_loadgen() {
	far '{"ops":4,*"errors":{}*' loadgen run -j --clients 2 --ops 4
}

lab -n 3 --tls
add_jobs() { # QUEUE COUNT COMMAND
	seq "$2" | raftctl -t 60s -j job add "$1" | jq -r .id >"$1.ids" &&
	    raftctl -t 60s job run --drain --attempts 1 -P 4 "$1" -- "$3"
}
add_jobs bad 100 false 2>/dev/null
add_jobs good 100 true
raftctl -t 60s put old here
raftctl -t 60s group add --streams logs >/dev/null
seq 300 | raftctl -t 60s -g logs append web
raftctl -t 60s -g logs append doomed x
raftsnap -t 60s save --streams streams.backup
raftctl -t 60s group add orders >/dev/null
head -c 150000 /dev/urandom | base64 -w 0 >value
for i in $(seq 20); do
	echo "{\"key\": \"big/$i\", \"value\": \"$(cat value)\"}"
done | raftctl -t 60s -g orders import
lease=$(raftctl -t 60s lease grant 2m)
ok "the first cluster is healthy" raftctl -t 60s wait healthy
slow_down 1,2,3
for name in keys bulk topics topic_settings topic_removal topic_restore locks \
    jobs monitoring waits backups certificates users loadgen; do
	start run_$name
done

# ---- results -----------------------------------------------------------------

# shellcheck disable=SC2086 # one argument per process
wait $running
for result in results/??????; do
	like "$(cat "$result")" \
	    "status $(cat "$result.status"): $(cat "$result.out")" \
	    "status 0: $(cat "$result.want")" || show "$result.err"
done

# Print each command of raftctl, with each of its subcommands.
raftctl --help | sed '/^options:/,$d' | awk '
/^  [a-z]/ { name = $1; print "raftctl " name; $1 = "|" }
/^ *\|/ {
	for (i = 1; i < NF; i++)
		if ($i == "|" && $(i + 1) ~ /^[a-z]+$/)
			print "raftctl " name " " $(i + 1)
}' >commands
raftsnap --help | awk '/^  [a-z]/ { print "raftsnap " $1 }' >>commands
is "the help lists commands and subcommands" \
    "$(grep -cxE 'raftctl (get|job add|job rm)|raftsnap save' commands)" 4
is "each command has run" "$(grep -vxFf ran commands)" ""

end
