#!/bin/sh
# test_children.sh: raftctl starts a child process with the same signals,
# descriptors and limits as a shell does.  The child exits before raftctl.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
raftctl put k 1
echo question | raftctl append t

# ---- signals, descriptors and limits of a child -----------------------------

# Read the signals without a shell, because a shell changes some.
seen='/^Sig(Blk|Ign)/ || /open files/ { print >out }'
# Compare only the numbers of the descriptors.  Their targets differ.
printf '#!/bin/sh\nls /proc/$$/fd >"$1"\n' >"$T/fds"
chmod +x "$T/fds"
# Run a command like nohup(1) does, with some signals ignored.
careless() {
	(
		ulimit -S -n 300
		exec timeout -k 1 10 env --ignore-signal=HUP,USR2,CHLD "$@"
	)
}
careless awk -v out="$T/hand" "$seen" /proc/self/status /proc/self/limits
careless "$T/fds" "$T/hand.fds" </dev/null
# Skip signals 32 and 33, which the C library uses itself.
is "the caller ignores exactly HUP, USR2 and CHLD" "$(printf '%x' \
    $((0x$(sed -n 's/SigIgn:[[:space:]]*//p' "$T/hand") & 0x7fffffff)))" 10801
like_by_hand() { # NAME COMMAND...
	like_name=$1
	shift
	careless "$@" awk -v out="$T/got" "$seen" /proc/self/status \
	    /proc/self/limits >"$T/said" 2>&1 </dev/null
	is "$like_name has the signals and limits of its caller" \
	    "$(cat "$T/got")" "$(cat "$T/hand")" || show "$T/said"
	careless "$@" "$T/fds" "$T/got.fds" >"$T/said" 2>&1 </dev/null
	is "$like_name has the descriptors of its caller" \
	    "$(cat "$T/got.fds")" "$(cat "$T/hand.fds")" ||
	    show "$T/said"
	rm -f "$T/got" "$T/got.fds"
}
like_by_hand "the command of lock" raftctl lock l --
careless raftctl lock l -- true
is "lock exits when its command has exited" $? 0
like_by_hand "the command of elect" raftctl elect e v --
like_by_hand "the handler of watch" raftctl watch --initial --once k --
like_by_hand "the handler of tail" raftctl tail --all --count 1 t --
like_by_hand "the program of replicate" raftctl replicate t --
# raftctl starts the editor through a shell, so compare with a shell's child.
cat >"$T/editor" <<END
#!/bin/sh
exec awk -v out=$T/got '$seen' /proc/self/status /proc/self/limits
END
chmod +x "$T/editor"
EDITOR=$T/editor
export EDITOR
careless sh "$T/editor"
mv "$T/got" "$T/hand"
careless raftctl edit k
is "the editor of edit has the signals and limits of its caller" \
    "$(cat "$T/got")" "$(cat "$T/hand")"

# ---- children exit before raftctl -------------------------------------------

# The handler and its own child both need time to exit.
cat >"$T/slow" <<'END'
#!/bin/sh
trap 'wait; exit 1' TERM
(trap 'sleep 0.3; echo child >>"$0"; exit' TERM; echo up >>"$0"
    while :; do sleep 0.05; done) &
wait
END
sed -i "s|\"\$0\"|\"$T/ended\"|g" "$T/slow"
chmod +x "$T/slow"
: >"$T/ended"
rev=$(raftctl get -j k | jq .mod_rev)
raftctl watch --since $((rev - 1)) k -- "$T/slow" &
pid=$!
child $pid
wait_for 10 grep -q up "$T/ended"
kill -s TERM $pid
wait $pid 2>/dev/null
is "SIGTERM ends watch with status 143" $? 143
is "watch exits after its handler and the handler's child" \
    "$(tail -n 1 "$T/ended")" child

# If the handler succeeds despite the signal, the event counts as handled.
echo $((rev - 1)) >"$T/cursor"
: >"$T/ended"
raftctl watch --cursor "$T/cursor" k -- sh -c 'trap "exit 0" TERM
    echo up >"$0"; while :; do sleep 0.05; done' "$T/ended" &
pid=$!
child $pid
wait_for 10 grep -q up "$T/ended"
kill -s TERM $pid
wait $pid 2>/dev/null
is "watch stores the cursor if its handler exits with 0 on SIGTERM" \
    "$(cat "$T/cursor")" "$rev"

# ---- ^C at a terminal --------------------------------------------------------

# ^C ends the command and the script that called raftctl.  The shells differ:
# bash stops only if SIGINT killed raftctl and also reached bash itself.
cat >"$T/script" <<'END'
"$@" -- sh -c 'echo $$ >"$0.pid"; echo be""gun; exec sleep 60' "$0"
touch "$0.next"
END
python=$(find_python pty)
interrupt() { # COMMAND...: called by a script of $shell
	rm -f "$T/script.next" "$T/script.pid"
	"$python" "$top/tests/common/terminal.py" begun '\x03' '' -- \
	    "$shell" "$T/script" "$@"
	wait_for 10 gone "$(cat "$T/script.pid")" && [ ! -e "$T/script.next" ]
}
[ -n "$python" ] || skip "^C at a terminal" "python3 is missing"
for shell in sh bash; do
	[ -n "$python" ] && command -v $shell >/dev/null || continue
	for command in "lock c" "elect c me" "put c 1" "watch --initial k" \
	    "tail --all t"; do
		# shellcheck disable=SC2086 # split into words
		ok "^C during raftctl $command stops a script of $shell" \
		    interrupt raftctl $command
	done
done

# The program of replicate gets end of file, and then time to exit.
: >"$T/ended"
raftctl replicate t -- sh -c 'while read -r q; do echo "$q"; echo up >"$0"; done
    sleep 0.3; echo end >>"$0"' "$T/ended" &
pid=$!
child $pid
wait_for 10 grep -q up "$T/ended"
kill -s TERM $pid
wait $pid 2>/dev/null
is "SIGTERM ends replicate with status 143" $? 143
is "replicate exits after its program" "$(tail -n 1 "$T/ended")" end

end
