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

# The comparison detects a line that differs.
sed -n 's/^step> //p' step1 | sed 's/timeout 1/timeout 2/' |
    raftstep --echo | sed 's/timeout 2/timeout 1/' >got
must_fail "diff detects a changed timeout in the first session" 1 diff step1 got

end
