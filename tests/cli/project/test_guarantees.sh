#!/bin/sh
# test_guarantees.sh: each guarantee in the manual names tests in comments, and
# these files exist and are executable.  Each excuse of the simulator quotes a
# limit of a guarantee that names its file.
. "$(dirname "$0")/../../common/lib.sh"

others="raftkit-jobs.7 raftkit-kafka.7 raftkit-etcd.7 raftd.access.5"
page=$T/guarantees
section() { # PAGE HEADING
	sed -n "/^\.Sh $2\$/,/^\.Sh /p" "$top/man/$1"
}
named() { # PAGE: print "PROMISE<TAB>FILE", or PROMISE if it has no file
	awk '
	function ended() { if (promise != "" && !tests) print promise }
	/^\.It Sy / { ended(); promise = substr($0, 8); tests = 0 }
	/^\.Sh / { ended(); promise = "" }
	/^\.\\" tests\// && promise != "" { print promise "\t" $2; tests++ }' "$1"
}

# Collect the guarantees of all pages in one file.
cat "$top/man/raftkit-guarantees.7" >"$page"
ok "raftkit-guarantees(7) has more than ten guarantees" \
    test "$(named "$page" | cut -f 1 | uniq | wc -l)" -gt 10
for other in $others; do
	section "$other" GUARANTEES >"$T/section"
	ok "$other has guarantees" test -n "$(named "$T/section")"
	cat "$T/section" >>"$page"
done
is "no other page has guarantees" \
    "$(cd "$top/man" && grep -lx '\.Sh GUARANTEES' -- * | sort | xargs)" \
    "$(echo "$others" | xargs -n 1 | sort | xargs)"

unproven() { # PAGE
	named "$1" | while IFS="$(printf '\t')" read -r promise file; do
		case $file in
		'') false ;;
		*.sh | */upgrade*) [ -x "$top/$file" ] ;;
		*) [ -s "$top/$file" ] ;;
		esac || echo "$promise: ${file:-no test}"
	done
}
is "each guarantee names an existing test" "$(unproven "$page")" ""

# The check finds a guarantee whose test is missing, and one without a test.
sed 's|/test_rounds\.sh|/test_gone.sh|' "$page" >"$T/page"
like "the check finds a guarantee whose test file is missing" \
    "$(unproven "$T/page")" \
    '*acknowledged write is not lost.: tests/cluster/failover/test_gone.sh*'
sed '/ tests\/[a-z]*\/jobs\/test_lock/d' "$page" >"$T/page"
is "the check finds a guarantee that names no test" "$(unproven "$T/page")" \
    "A lock never has more holders than it allows.: no test"

limits() { # PAGE: print "FILE<TAB>LIMITS" for each file of each guarantee
	awk '
	/^\.(It|Sh) / { text = "" }
	/^\.\\" tests\// { print $2 "\t" text }
	/^\.\\"/ { next }
	text != "" || /^Limits: / { text = text " " $0 }' "$1"
}
unstated() { # PAGE TREE: print the excuses that the page does not state
	limits "$1" >"$T/limits"
	(cd "$2" && grep -r EXCUSE tests/sim) | awk -F '\t' '
	NR == FNR { limits[$1] = limits[$1] "\n" $2; next }
	{
		file = substr($0, 1, index($0, ":") - 1)
		words = match($0, /EXCUSE: "[^"]+"/) ? \
		    substr($0, RSTART + 9, RLENGTH - 10) : "(no quotation)"
		if (!index(limits[file], words))
			print file ": " words
	}' "$T/limits" -
}
is "each excuse of the simulator is a stated limit" \
    "$(unstated "$page" "$top")" ""

sed '/can outlast an age limit/s/sixteenth/hundredth/' "$page" >"$T/page"
is "the check finds an excuse whose limit has changed" \
    "$(unstated "$T/page" "$top")" \
    "tests/sim/stream_model.c: can outlast an age limit by a sixteenth"
mkdir -p "$T/tests/sim"
cat >"$T/tests/sim/stream_model.c" <<'END'
/* EXCUSE: "a lease has no owner" */
/* EXCUSE: "compaction or a client" */
/* EXCUSE: it is rare */
END
is "an excuse needs a limit of its own guarantee" "$(unstated "$page" "$T")" \
    "tests/sim/stream_model.c: a lease has no owner
tests/sim/stream_model.c: compaction or a client
tests/sim/stream_model.c: (no quotation)"
end
