#!/bin/sh
# test_stream.sh: topics deliver each entry once and in order, to readers that
# start late, stop, take turns, or lose their server.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3 -- --key-max 100 --election 2s
seq 1 2500 >"$T/in"
ok "append turns each input line into an entry" \
    sh -c 'raftctl append nums <"$1"' - "$T/in"
raftctl tail --all nums >"$T/all"
ok "tail --all prints all entries in order" cmp "$T/in" "$T/all"
is "tail prints the last ten entries" "$(raftctl tail nums | tr '\n' ' ')" \
    "2491 2492 2493 2494 2495 2496 2497 2498 2499 2500 "
is "tail -n 2 prints the last two entries" \
    "$(raftctl tail -n 2 nums | tr '\n' ' ')" "2499 2500 "
id=$(raftctl tail -j -n 3 nums | head -n 1 | jq -r .id)
is "tail --from starts at the given id" \
    "$(raftctl tail --from "$id" nums | tr '\n' ' ')" "2498 2499 2500 "
ok "tail -j prints id, value, key, revision and group" \
    sh -c 'raftctl tail -n 1 -j nums | jq_true "
	(.id | length) == 21 and .value == \"2500\" and .key == \"nums/\" + .id and
	.rev > 0 and .group == 1"'

printf 'a\0b\n\nlast' | raftctl append odd
is "append accepts any bytes and a missing final newline" \
    "$(raftctl tail --all odd | od -An -c | tr -d ' \n')" 'a\0b\n\nlast\n'
printf '\357\273\277a\r\ncaf\351\n50%%\r100%%\r\nb\r\n' >"$T/saved"
printf 'a\ncaf\351\n50%%\r100%%\r\nb\n' >"$T/want"
like "append warns once of lines from a pipe that are not text" \
    "$(cat "$T/saved" | raftctl append saved 2>&1; echo "status $?")" \
    'raftctl: line 2: not UTF-8*appended unchanged?status 0'
raftctl tail --all saved >"$T/all"
ok "it keeps those lines, and trims the others" cmp "$T/want" "$T/all"
like "append refuses a file with such a line" \
    "$(raftctl append refused <"$T/saved" 2>&1; echo "status $?")" \
    '*line 2: not UTF-8*--raw-value*0 lines were appended*status 65'
{ seq 100000 && printf 'a\0b\0'; } >"$T/late"
like "it finds the line at the end of a long file" \
    "$(raftctl append refused <"$T/late" 2>&1; echo "status $?")" \
    '*line 100001: *NUL*UTF-16*status 65'
is "nothing of these files is appended" "$(raftctl tail --all refused)" ""
printf '\357\273\277a\r\nb\r\n' >"$T/windows"
raftctl append windows <"$T/windows"
printf '\357\273\277' | raftctl append windows
is "a file from Windows gives the lines of a clean one" \
    "$(raftctl tail --all windows | od -An -c | tr -d ' \n')" 'a\nb\n'
raftctl append --raw-value raw <"$T/saved" >"$T/all" 2>&1
raftctl tail --all raw >>"$T/all"
ok "--raw-value keeps each byte, without a warning" cmp "$T/saved" "$T/all"
printf 'one\nvalue\n' | raftctl append odd -
is "append - reads one value from a pipe" "$(raftctl tail -n 1 odd)" "one
value"
raftctl put odd/other 1
raftctl append odd/sub 1
is "tail ignores keys that are not entries" \
    "$(raftctl tail -j -n 1 odd | jq -r .value)" "one
value"
is "tail of a missing topic prints nothing" "$(raftctl tail nothing)" ""
raftctl append coded A
is "tail --encoding hex prints bytes in hexadecimal" \
    "$(raftctl --encoding hex tail -j coded |
    jq -r '(.key_hex | startswith("636f6465642f")), .value_hex' | xargs)" \
    "true 41"

# This reader resumes at its position, one entry at a time.
seq 1 5 | raftctl append work
for i in 1 2 3; do
	raftctl tail --reader r --count 1 work -- cat
done >"$T/got"
is "tail --reader --count 1 prints the next entry each time" \
    "$(tr '\n' ' ' <"$T/got")" "1 2 3 "
# shellcheck disable=SC2016
raftctl tail --reader r work -- sh -c 'echo "${RAFT_WATCH_KEY%-*} $(cat)"' \
    >"$T/got"
is "tail --reader prints the remaining entries" \
    "$(sed 's/.* //' "$T/got" | tr '\n' ' ')" "4 5 "
is "tail --reader prints no entry twice" "$(raftctl tail --reader r work)" ""
is "a new reader begins at the first entry" \
    "$(raftctl tail --reader s work | wc -l)" 5
raftctl tail --cursor "$T/cursor" work >"$T/got"
seq 6 7 | raftctl append work
is "tail --cursor resumes at the position in the file" \
    "$(raftctl tail --cursor "$T/cursor" work |
    tr '\n' ' ')" "6 7 "
# A command that fails receives the entry again.
# shellcheck disable=SC2016
raftctl tail --reader f --count 2 work -- sh -c 'cat >>"$0"
	test "$(wc -l <"$0")" -ne 1' "$T/tries" 2>/dev/null
is "tail repeats an entry until the command succeeds" \
    "$(tr '\n' ' ' <"$T/tries")" "1 1 2 "

# Readers take turns under a lock.  A reader that has lost the lock cannot
# change the position.
raftctl lock turn -- raftctl tail --reader t --count 2 work >"$T/got"
is "tail --reader works under a lock" "$(tr '\n' ' ' <"$T/got")" "1 2 "
must_fail "tail --reader without the lock exits with 1" 1 \
    env RAFT_LOCK_NAME=turn RAFT_LOCK_TOKEN=1 \
    raftctl tail --reader t --count 1 work
is "a reader without the lock does not change the position" \
    "$(raftctl tail --reader t --count 1 work)" 3
must_fail "append --if-lock without the lock exits with 1" 1 \
    raftctl append --if-lock turn=1 work x

# Print only new entries, like tail -f -n 0.
raftctl tail -f -n 0 --count 1 work >"$T/new" &
new=$!
child $new
ok "tail -n 0 --cursor saves the position after the last entry" \
    raftctl tail -n 0 --cursor "$T/end" work
comes() {
	raftctl append work new
	gone $new
}
ok "tail -f -n 0 --count 1 ends after a new entry" wait_for 10 comes
is "tail -f -n 0 prints only new entries" "$(cat "$T/new")" new
is "tail --cursor prints only entries after the saved position" \
    "$(raftctl tail --cursor "$T/end" work | sort -u)" new
must_fail "tail --from rejects a duration" 64 raftctl tail --from 1h work

# Follow a topic while servers die and another client appends.
raftctl tail -f --all live >"$T/live" &
child $!
i=0
while [ $i -lt 6 ]; do
	i=$((i + 1))
	seq $((i * 100)) $((i * 100 + 99)) | raftctl -t 20s append live
	if [ $((i % 3)) -eq 1 ]; then
		dead=$(leader)
		raftlab kill "$dead"
		raftctl -t 20s wait ready >/dev/null
		raftlab start "$dead"
	fi
done
seq 100 699 >"$T/want"
all_there() {
	cmp -s "$T/live" "$T/want"
}
ok "tail -f prints each entry once and in order if servers die" \
    wait_for 20 all_there ||
    note "$(diff "$T/live" "$T/want" | head -5)"

raftctl append --ttl 1s brief gone
ended() {
	test -z "$(raftctl tail brief)"
}
ok "an entry with a TTL expires" wait_for 10 ended
# Read the history, because the entry may expire before tail can read it.
is "watch prints the creation and the expiry of an entry" \
    "$(raftctl watch -j --since 0 --prefix \
    --count 2 brief/ | jq -r 'select(.type != "sync") | .type, .value' |
    xargs)" "put gone expire null"
raftctl append --request-id one once x
raftctl append --request-id one once x
is "append with the same request id adds one entry" "$(raftctl tail once)" x

must_fail "put rejects a key longer than --key-max" 64 \
    raftctl put "$(printf %0101d 0)" x
ok "append accepts the longest topic name for --key-max" \
    raftctl append "$(printf %078d 0)" x
must_fail "append rejects a topic name too long for --key-max" 64 \
    raftctl append "$(printf %079d 0)" x
must_fail "append without a topic exits with 64" 64 raftctl append
must_fail "tail rejects --all with -n" 64 raftctl tail --all -n 3 work
must_fail "tail rejects --cursor with --reader" 64 \
    raftctl tail --cursor x --reader y work
must_fail "tail -n rejects more than 1000 entries" 64 raftctl tail -n 1001 work
must_fail "append rejects --request-id for lines from a pipe" 64 \
    sh -c 'echo x | raftctl append --request-id i t'
echo 'no place' >"$T/cursor"
must_fail "tail rejects an invalid cursor file" 65 \
    raftctl tail --cursor "$T/cursor" work
end
