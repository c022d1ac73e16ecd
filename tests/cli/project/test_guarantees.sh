#!/bin/sh
# test_guarantees.sh: each guarantee in raftkit-guarantees(7) names tests in
# comments, and these files exist and are executable.
. "$(dirname "$0")/../../common/lib.sh"

page=$top/man/raftkit-guarantees.7
named() { # PAGE: print "PROMISE<TAB>FILE", or PROMISE if it has no file
	awk '
	function ended() { if (promise != "" && !tests) print promise }
	/^\.It Sy / { ended(); promise = substr($0, 8); tests = 0 }
	/^\.Sh / { ended(); promise = "" }
	/^\.\\" tests\// && promise != "" { print promise "\t" $2; tests++ }' "$1"
}
unproven() { # PAGE
	named "$1" | while IFS="$(printf '\t')" read -r promise file; do
		case $file in
		'') false ;;
		*.sh | */upgrade) [ -x "$top/$file" ] ;;
		*) [ -s "$top/$file" ] ;;
		esac || echo "$promise: ${file:-no test}"
	done
}
is "each guarantee names an existing test" "$(unproven "$page")" ""
ok "the page has more than ten guarantees" \
    test "$(named "$page" | cut -f 1 | uniq |
    wc -l)" -gt 10

# The check finds a guarantee whose test is missing, and one without a test.
sed 's|/test_rounds\.sh|/test_gone.sh|' "$page" >"$T/page"
like "the check finds a guarantee whose test file is missing" \
    "$(unproven "$T/page")" \
    '*acknowledged write is not lost.: tests/cluster/failover/test_gone.sh*'
sed '/ tests\/[a-z]*\/jobs\/test_lock/d' "$page" >"$T/page"
is "the check finds a guarantee that names no test" "$(unproven "$T/page")" \
    "A lock never has more holders than it allows.: no test"
end
