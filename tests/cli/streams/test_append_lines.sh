#!/bin/sh
# test_append_lines.sh: raftctl append with long lines and during an outage.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1 -- --value-max 4K

printf 'one\ntwo\n%5000s\nfour\n' x >"$T/lines"
must_fail "append refuses a line above the servers' limit" 64 \
    raftctl -t 20s append a <"$T/lines"
like "the error names the long line" "$(cat "$T/err")" \
    '*line 3: value too long: 5000 bytes*2 lines were appended*'
is "append stores the lines before the long line" \
    "$(raftctl -t 20s tail a | xargs)" "one two"
must_fail "append refuses an endless line" 64 \
    sh -c '{ echo one; cat /dev/zero; } | timeout 60 raftctl -t 20s append b'
like "the error names the endless line" "$(cat "$T/err")" \
    '*line 2: value too long*'
long_file() { # LENGTH LAST-LINE
	{
		printf 'one\ntwo\n'
		head -c "$1" /dev/zero | tr '\0' x
		printf '\n%b\n' "$2"
	} >"$T/lines"
}
long_file 67108864 '\0'
must_fail "the check of a file continues after a line of 64 MiB" 65 \
    raftctl -t 20s append huge <"$T/lines"
like "it finds the error in the next line" "$(cat "$T/err")" '*line 4*'
long_file 67108865 four
must_fail "append refuses a file with a line that no server accepts" 64 \
    raftctl -t 20s append huge <"$T/lines"
like "the error names that line" "$(cat "$T/err")" \
    '*line 3: value too long*0 lines were appended*'
is "append stores no line of that file" "$(raftctl -t 20s tail huge)" ""

# ---- an outage --------------------------------------------------------------

# Both commands run at the same time, to share the wait for the time limit.
mkfifo "$T/log" "$T/limited"
: >"$T/log.err"
raftctl append log <"$T/log" 2>"$T/log.err" &
follower=$!
child $follower
raftctl -t 3s append limited <"$T/limited" 2>"$T/limited.err" &
limited=$!
child $limited
exec 3>"$T/log" 4>"$T/limited"
trap : PIPE
echo before >&3
echo before >&4
has() { [ "$(raftctl tail --all "$1" | xargs)" = "$2" ]; }
ok "append stores a line before the pipe ends" wait_for 20 has log before
wait_for 20 has limited before

# A stopped server receives the request, so the outcome is unknown.
server=$(pid_of 1)
kill -s STOP "$server"
echo during >&3
echo during >&4
must_fail "append does not wait for a server that never responded" 69 \
    sh -c 'echo x | timeout 60 raftctl -s "unix:$1/none" append c' - "$T"
ok "append reports the outage" wait_for 30 grep -q retrying "$T/log.err"
ok "an explicit time limit ends append" wait_for 30 gone $limited
like "the error names the uncertain line" "$(cat "$T/limited.err")" \
    '*1 lines were appended; *line* 2 *'
kill -s CONT "$server"
echo after >&3
exec 3>&- 4>&-
wait_for 60 gone $follower || kill $follower
wait $follower
is "append survives the outage" $? 0
ok "append stores each line once" wait_for 20 has log "before during after"
end
