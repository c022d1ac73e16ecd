#!/bin/sh
# test_raftstep.sh: raftstep with input from a pipe, from a terminal, and from
# trace files.
. "$(dirname "$0")/../../common/lib.sh"

step() { # LINE...
	printf '%s\n' "$@" | raftstep
}

# ---- input from a pipe ------------------------------------------------------

like "delivering messages one by one elects a leader" \
    "$(step 'timeout 1' 'deliver 1->2' \
    'deliver 2->1 prevote-reply' 'drop 1->3' 'deliver vote' 'deliver 2->1' \
    look)" '*1: leader term=1*
1       leader        1     1     1
2       follower      1     1     empty
3       follower      0     -     empty
undelivered messages:
   1  1->2 append term=1 *'
is "hold delays messages until release" \
    "$(step quiet 'timeout 1' hold settle 'status 1' \
    release settle 'status 1' | cut -d' ' -f2 | tr '\n' ' ')" \
    "2 precandidate leader "
is "run elects a leader after enough time" \
    "$(step quiet 'run 3000' look | grep -c leader)" 1
is "a crash loses the entries that are not on disk" "$(step quiet 'timeout 1' \
    settle 'manual 1' 'propose 1' 'crash 1' 'restart 1' 'status 1' |
    sed 's/.*log=\([^ ]*\).*/\1/')" 1.1..1
like "a follower refuses a proposal" "$(step quiet 'propose 1')" 'refused*'
like "input may have comments, blank lines, a BOM, and CRLF" \
    "$(printf '\357\273\277# hello\r\n\r\n  look\r\n' | raftstep)" 'server*'
is "--echo prints the prompt and the command" \
    "$(echo 'timeout 1' | raftstep --echo |
    head -n 1)" 'step> timeout 1'
is "raftstep prints each response before it reads the next line" "$( (
	echo 'status 1'
	wait_for 10 test -s "$T/answer"
	echo "$?" >"$T/came"
) | raftstep >"$T/answer"; cat "$T/came")" 0

# wrong NAME PATTERN LINE: check that raftstep rejects this line, explains the
# error, and stops.
wrong() {
	must_fail "raftstep rejects $1" 65 \
	    sh -c 'printf "%s\n" status "$1" "status 1" |
	    timeout 60 raftstep' _ "$3"
	like "the error for $1 names the line and the cause" \
	    "$(cat "$T/err")" "raftstep: line 2: $2"
	is "raftstep stops after $1" "$(grep -c '^1:' "$T/out")" 1
}
wrong "an unknown command" "*'frobnicate'*help*" frobnicate
wrong "an unknown server" "*'4'*1 to 3*" 'timeout 4'
wrong "a missing operand" "*timeout requires: ID*" timeout
wrong "an extra operand" "*'x'*" 'settle x'
wrong "a comment after a command" "*'#'*" 'crash 1 # 2'
wrong "a malformed number" "*'many'*number*" 'propose 1 many'
wrong "a number above the limit of propose" "*'1001'*1000*" 'propose 1 1001'
wrong "a number above the limit of read" "*'256'*255*" 'read 1 256'
wrong "a time above the limit of run" "*100000*" 'run 100001'
wrong "a time step of 0" "*step of 0*" 'run 100 0'
wrong "an unknown message type" "*'letter'*vote-reply*" 'deliver letter'
wrong "a link to an unknown server" "*'1->9'*server*" 'deliver 1->9'
wrong "a restart of a running server" "*server 1 is running*" 'restart 1'
wrong "a malformed member" "*'2x'*4l*" 'change 1 1 2x'
wrong "an unknown cluster option" "*'odd'*" 'cluster 3 odd'
wrong "a cluster of 10 servers" "*'10'*" 'cluster 10'
wrong "more voters than servers" "*'voters=4'*" 'cluster 3 voters=4'
for line in 'write 1 0' 'write 1 1' 'hard 1 1 0'; do
	must_fail "a term below the last log term is rejected: $line" 65 sh -c \
	    'printf "%s\n" "crash 1" "$1" "restart 1" | raftstep' _ \
	    "$([ "$line" = 'write 1 0' ] || printf '%s\n' 'write 1 2')
$line"
done
ok "restart ignores writes that never reached the disk" \
    sh -c 'printf "%s\n" "crash 3" \
    "write 3 2" "hard 3 0 0" "lose 3 0" "restart 3" settle | raftstep'
for line in 'hard 1 0 0' 'write 1 1'; do
	must_fail "a term below the snapshot's term is rejected: $line" 65 \
	    sh -c 'printf "%s\n" "run 3000" "crash 1" "run 3000" "restart 1" \
	    "run 3000" "save 1" "crash 1" "$1" "restart 1" | raftstep' \
	    _ "$line"
done
must_fail "a NUL byte in the input is rejected" 65 \
    sh -c 'printf "status\n\000\n" | raftstep'
yes 'propose 1 900,settle' | head -n 9 | tr , '\n' |
    sed '1i quiet\ntimeout 1\nsettle' >"$T/much"
must_fail "raftstep rejects entries beyond its capacity" 65 \
    sh -c 'raftstep <"$1"' _ "$T/much"
like "the error for too many entries gives the cause" \
    "$(cat "$T/err")" '*too many*'

# ---- input from a terminal --------------------------------------------------

if script -qec 'test -t 0' /dev/null >/dev/null; then
	printf 'timeo\t1\nfrobnicate\nlook\nquit\n' |
	    TERM=dumb script -qec raftstep /dev/null >"$T/terminal"
	like "at a terminal, Tab completes words and errors are not fatal" \
	    "$(tr -d '\r' <"$T/terminal")" \
	    '*step> *1: precandidate*no such command*frobnicate*undelivered messages*'
else
	skip "at a terminal, Tab completes words and errors are not fatal" \
	    "no terminal to be had"
fi

# ---- trace files ------------------------------------------------------------

printf 'cluster 1\n----\nok\n\n# more\nstatus\n----\n1: wrong\n' >"$T/a.txt"
must_fail "a trace with a wrong expected line exits with 1" 1 \
    raftstep "$T/a.txt"
like "a wrong expected line is printed with its line number" "$(cat "$T/out")" \
    "*a.txt:8: expected \"1: wrong\", got \"1: leader*"
ok "--rewrite succeeds for a trace with a wrong expected line" \
    raftstep --rewrite "$T/a.txt"
ok "--rewrite corrects the expected line" raftstep "$T/a.txt"
is "--rewrite keeps all other lines" "$(sed '8d' "$T/a.txt")" \
    "$(printf 'cluster 1\n----\nok\n\n# more\nstatus\n----')"
printf 'cluster 1\nfrob\n----\n\n' >"$T/b.txt"
must_fail "a trace with an unknown command exits with 65" 65 raftstep "$T/b.txt"
like "the error for an unknown command names file and line" \
    "$(cat "$T/err")" '*b.txt:2: *frob*'
printf 'cluster 1\n' >"$T/c.txt"
must_fail "a trace without expected output exits with 65" 65 raftstep "$T/c.txt"
cat >"$T/d.txt" <<'END'
quiet
cluster 3
timeout 1
settle
crash 1 2 3
lose 2 0
lose 3 0
restart 2 3
timeout 2
settle
----
BROKEN: server 2 is the leader, but lacks the committed entry 1

END
must_fail "a violated guarantee exits with 1 even if it is expected" 1 \
    raftstep "$T/d.txt"
must_fail "a missing trace file exits with 66" 66 raftstep "$T/none"
must_fail "raftstep rejects an unknown option" 64 raftstep --frobnicate
must_fail "--rewrite without a file exits with 64" 64 raftstep --rewrite

end
