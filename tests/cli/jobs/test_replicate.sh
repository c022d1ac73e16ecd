#!/bin/sh
# test_replicate.sh: raftctl replicate runs copies of a program.  They respond
# to each request once and in order, even if processes die.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# With a long election timeout, a slow disk does not change the leader.
export RAFT_ELECTION=2s RAFT_TIMEOUT=20s
lab -n 3 -- --value-max 400K
cat >"$T/sum" <<'END'
#!/bin/sh
sum=0
while read -r n; do echo $((sum += n)); done
END
chmod +x "$T/sum"
# A replica exits if its only server is down for longer than the timeout.
replica() { # SERVER ARGUMENT...
	server=$1
	shift
	raftctl -t 10m -s "$(client_of "$server")" replicate "$@" \
	    2>>"$T/log.$server" &
	eval "replica$server=$!"
	child $!
}
for i in 1 2 3; do
	replica $i sum -- "$T/sum"
done
is "ask prints the response of a replicated program" \
    "$(raftctl -t 10s ask sum 5)" 5
is "a replicated program keeps its state between requests" \
    "$(raftctl ask sum 7)" 12
seq 1 3000 >"$T/in"
awk '{ n += $1; print n + 12 }' "$T/in" >"$T/want"
ok "ask prints the responses to 3000 requests in order" \
    sh -c 'raftctl ask sum <"$1" | cmp - "$2"' - "$T/in" "$T/want"
sum=4501512
is "ask -j prints value, group, id and revision" \
    "$(raftctl -j ask sum 0 | jq -c '[.value, .group, (.id | length),
    (.rev | type)]')" "[\"$sum\",1,21,\"number\"]"
raftctl ask --request-id once sum 1 >"$T/first"
is "a retry with the same request id is not applied again" \
    "$(raftctl ask --request-id once sum 1)" "$(cat "$T/first")"
sum=$((sum + 1))
is "responses are not entries of the topic" "$(raftctl tail -n 1 sum)" 1

# While a client sends requests, kill the replicas that write the responses.
# Then kill the leader.
i=0
while [ $i -lt 200 ]; do
	i=$((i + 1))
	raftctl -t 10s ask sum 1 || break
done >"$T/live" &
asking=$!
asked() { test "$(wc -l <"$T/live")" -ge "$1"; }
for i in 1 2; do
	wait_for 60 asked $((i * 40))
	eval "kill -s KILL \$replica$i"
	wait_for 60 asked $((i * 40 + 20))
	replica $i sum -- "$T/sum"
done
dead=$(leader)
raftlab kill "$dead"
wait $asking
seq $((sum + 1)) $((sum + 200)) >"$T/want"
ok "no response is lost or duplicated when processes die" \
    cmp "$T/live" "$T/want" ||
    note "$(diff "$T/live" "$T/want" | head -5)"
sum=$((sum + 200))
raftlab start "$dead"
for i in 1 2 3; do
	ok "replica $i still runs after other processes died" \
	    eval "kill -0 \$replica$i"
	like "replica $i prints no error" "$(cat "$T/log.$i")" ""
done
for i in 1 2 3; do
	eval "kill \$replica$i"
done
must_fail "ask without a replica exits with 3" 3 raftctl -t 2s ask sum 1
like "the error for a missing replica names raftctl replicate" \
    "$(cat "$T/err")" "*raftctl replicate sum*"
sum=$((sum + 1))
raftctl -t 10s ask sum 1 >"$T/late" &
late=$!
waits() { raftctl ls -j sum/= | jq -es 'any(.value == "?")' >/dev/null; }
wait_for 10 waits
replica 1 sum -- "$T/sum"
wait $late
is "a new replica responds to a pending request" "$(cat "$T/late")" $((sum + 1))

# Start a program whose responses differ from those of the other replicas.
must_fail "a replica with different responses exits with 1" 1 \
    timeout 20 raftctl replicate sum -- \
    sh -c 'while read -r n; do echo $((sum += n + 1)); done'
like "the error for different responses gives the cause" \
    "$(cat "$T/err")" "*gave different answers*"

# Send requests of any length and content, and invalid requests.
replica 2 echo -- cat
head -c 300000 /dev/zero | tr '\0' x >"$T/long"
ok "ask accepts a request of 300000 bytes" \
    sh -c 'raftctl ask echo "@$1" | tr -d "\n" | cmp - "$1"' - "$T/long"
is "ask accepts an empty request" \
    "$(raftctl ask echo '' | od -An -c | tr -d ' ')" '\n'
is "ask accepts any bytes in a request" \
    "$(printf 'a\0\377\n' | raftctl ask echo | od -An -tx1)" " 61 00 ff 0a"
must_fail "ask rejects a request with two lines" 64 raftctl ask echo 'a
b'
seq 100 | raftctl ask echo | head -n 1 >"$T/out"
is "a reader can stop after the first response of ask" "$(cat "$T/out")" 1
printf 'two\nlines' | raftctl append echo -
is "replicas skip an entry with two lines" "$(raftctl ask echo next)" next

# After its first response, a replica responds immediately, even if no client
# waits.
replica 3 twice -- sed -u 's/.*/&&/'
is "ask prints the response of a replicated sed" \
    "$(raftctl -t 20s ask twice 1)" 11
must_fail "ask exits with 3 if the response is too long" 3 \
    raftctl -t 2s ask twice "@$T/long"
ok "the replica logs that a response is too long" \
    wait_for 20 grep "too long" "$T/log.3"
is "a response that is too long does not block later requests" \
    "$(seq 3 | raftctl ask twice | tr '\n' ' ')" "11 22 33 "

# This program stores its own state and recognizes repeated requests.
cat >"$T/keeper" <<'END'
#!/bin/sh
while read -r id word; do
	grep -qs "^$id" "$1" || echo "$id $word" >>"$1"
	echo "$(grep -n "^$id" "$1" | cut -d : -f 1) ${#id}"
done
END
chmod +x "$T/keeper"
replica 1 --id --cursor "$T/cursor" kept -- "$T/keeper" "$T/state"
is "replicate --id passes the id of each request" "$(raftctl ask kept a)" "1 21"
raftctl ask kept b >"$T/out"
kill "$replica1"
wait "$replica1" 2>/dev/null
replica 1 --id --cursor "$T/cursor" kept -- "$T/keeper" "$T/state"
is "replicate --cursor resumes after a restart" \
    "$(raftctl -t 10s ask kept c)" "3 21"
is "a restarted replica receives each request once" \
    "$(cut -d ' ' -f 2 "$T/state" | tr '\n' ' ')" "a b c "

# Kill all servers while a request is pending.
servers=$(raftlab ps -j | jq .pid)
raftctl -t 4s ask nobody 1 2>"$T/err" &
late=$!
asked_nobody() { test -n "$(raftctl ls nobody/=)"; }
wait_for 10 asked_nobody
# shellcheck disable=SC2086 # several
kill -s KILL $servers
wait $late
is "ask exits with 3 if all servers die during a request" $? 3
like "the error of ask gives the cause if all servers die" \
    "$(cat "$T/err")" "*refused*"
unset RAFT_ELECTION # elect a leader sooner
raftlab start 1 2 3
raftctl -t 20s wait healthy >/dev/null

must_fail "replicate of a missing program exits with 127" 127 \
    raftctl replicate x -- "$T/none"
must_fail "replicate of a file that is not executable exits with 126" 126 \
    raftctl replicate x -- "$T/in"
raftctl append ends 1
raftctl replicate ends -- sh -c 'read -r n; exit 7' 2>/dev/null
is "replicate exits with the status of its program" $? 7
must_fail "replicate without a program exits with 64" 64 raftctl replicate x
must_fail "replicate without a topic exits with 64" 64 raftctl replicate -- cat
must_fail "ask without a topic exits with 64" 64 raftctl ask
end
