#!/bin/sh
# test_learn.sh: each example in raftkit-learn(7) prints the output that the
# page shows.
. "$(dirname "$0")/../../common/lib.sh"

# Extract the literal blocks of the page.  "$ raftstep" starts a session that
# contains all lines up to the next "$".  Other lines with "$" belong to a
# shell, with one shell for each lesson.
awk -v T="$T" '
function to(name) {
	file = T "/" name
	if (!(file in known))
		print name >(T "/sessions")
	known[file]
}
/^\.Ss/ { lesson++ }
/^\.Bd -literal/ { inside = 1; next }
/^\.Ed/ { inside = 0 }
!inside { next }
{ sub(/^\\&/, ""); gsub(/\\e/, "\\") }
$0 == "$ raftstep" { to("step" ++steps); next }
/^\$ / { to("shell" lesson) }
{ print >file }' "$top/man/raftkit-learn.7"
is "the page has five raftstep sessions and one shell session" \
    "$(tr '\n' ' ' <"$T/sessions")" "step1 step2 step3 step4 step5 shell7 "

# The long election timeout keeps the leader during a short stall.
export RAFT_ELECTION=1s RAFT_TIMEOUT=30s

# Type each line of a session that has a prompt.
cd "$T" || exit 71
for name in $(cat "$T/sessions"); do
	case $name in
	step*)
		sed -n 's/^step> //p' "$name" | raftstep --echo >got 2>&1
		;;
	shell*)
		{
			echo 'trap "raftlab down 2>/dev/null" EXIT'
			sed -n 's/^\$ //p' "$name" | while IFS= read -r line; do
				printf "cat <<'END'\n$ %s\nEND\n%s >out\n" \
				    "$line" "$line"
				# end with a newline, like on a terminal
				echo "sed '\$a\\' out"
			done
		} >typed
		sh typed >got 2>&1
		;;
	esac
	ok "$name prints what the page says: $(grep -cE '^(step>|\$) ' "$name") commands" \
	    diff "$name" got
done
ok "the lessons create timeline.html" grep -q '</html>' timeline.html

# Lesson 4 describes a second ending without showing its output.
sed -n 's/^step> //p' step3 |
    sed 's/^crash 1 2$/deliver 1->3\ndeliver 3->1\nlook\n&/' | raftstep >got
like "with entry 3 on a majority, entry 2 is committed and server 5 loses" \
    "$(tr -s ' ' <got)" '*1 leader 3 1 ?1 1 3?*5 precandidate 3 - 1 2'

# Lessons 1, 5 and 6 also describe results without showing them.
sed -n 's/^step> //p' step1 | sed '$a loud\ntimeout 3\ndeliver 3->2' |
    raftstep >got
like "a server that has heard from the leader refuses a pre-vote" \
    "$(cat got)" '*2->3 prevote-reply term=1 for=2 refused'
sed -n 's/^step> //p' step4 | sed 's/^change 1 1b.*/loud\nchange 1 1 2 4\nquit/' |
    raftstep >got
like "a voter cannot be replaced in one step" "$(cat got)" \
    '*1: rejected: voters change through a joint configuration only'
sed -n 's/^step> //p' step4 |
    sed 's/^change 1 1 2 4$/crash 2 4\npropose 1\nsettle\nlook\nquit/' | raftstep >got
like "a joint configuration commits nothing with only the old majority" \
    "$(tr -s ' ' <got)" '*1 leader 1 1 ?1 1 1? 1*3 follower 1 1 ?1 1 1? 1*'
sed -n 's/^step> //p' step5 | sed 's/ unsafe-early-vote//; $a look' |
    raftstep >got
like "without the unsafe option, server 3 cannot win" "$(tr -s ' ' <got)" \
    '*1 down 1 1 1 1*2 down 1 1 1 1*3 precandidate 1 1 1*'

# The comparison detects a line that differs.
sed -n 's/^step> //p' step1 | sed 's/timeout 1/timeout 2/' |
    raftstep --echo | sed 's/timeout 2/timeout 1/' >got
must_fail "diff detects a changed timeout in the first session" 1 diff step1 got

end
