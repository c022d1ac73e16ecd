#!/bin/sh
# test_operations.sh: the runbooks in raftkit-operations(7) work as described.
#
# Run the blocks marked '.\" run' in one shell, as test_readme.sh does for
# README.md.  Compare their output with the blocks marked '.\" prints'.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

page=$top/man/raftkit-operations.7
mkdir "$T/book" "$T/work"
awk -v dir="$T/book" '
/^\.\\" run$/ { what = "run"; n++ }
/^\.\\" prints$/ { what = "prints" }
/^\.Bd/ && what != "" { inside = 1; next }
/^\.Ed/ { inside = 0; what = "" }
inside { gsub(/\\e/, "\\"); print > (dir "/" n "." what) }
END { print n + 0 > (dir "/count") }' "$page"
count=$(cat "$T/book/count")
ok "raftkit-operations(7) has at least eight runbooks" test "$count" -ge 8

# The long election timeout keeps the leader during a short stall.
export RAFT_ELECTION=1s RAFT_TIMEOUT=30s

# Run all blocks in one shell, with a new output file after each block.
i=0
{
	echo 'set -e'
	# shellcheck disable=SC2016
	echo 'trap '\''[ ! -f "${RAFT_LAB-/}/lab" ] || raftlab down'\'' EXIT'
	while [ $i -lt "$count" ]; do
		i=$((i + 1))
		cat "$T/book/$i.run"
		# shellcheck disable=SC2016
		echo "exec >'$T/book/$((i + 1)).got'"
	done
} >"$T/book.sh"
(cd "$T/work" && exec timeout 200 sh "$T/book.sh") >"$T/book/1.got" \
    2>"$T/book.err" </dev/null
status=$?
is "the runbooks run to the end" $status 0 || show "$T/book.err"
i=0
while [ $i -lt "$count" ]; do
	i=$((i + 1))
	touch "$T/book/$i.prints" "$T/book/$i.got"
	ok "runbook $i prints the output shown in raftkit-operations(7)" \
	    diff "$T/book/$i.prints" "$T/book/$i.got"
done

# ---- the rolling restart stops at an unhealthy server -----------------------

mkdir "$T/stubs"
printf '#!/bin/sh\necho "$*" >>"%s"\n' "$T/stopped" >"$T/stubs/raftlab"
printf '#!/bin/sh\nexit 124\n' >"$T/stubs/raftctl"
chmod +x "$T/stubs/"*
PATH=$T/stubs:$PATH sh "$(grep -l 'transfer 2$' "$T/book/"*.run)" >/dev/null
is "the rolling restart stops no second server if one is unhealthy" \
    "$(paste -sd , "$T/stopped")" "stop 1,start 1"
ok "the runbook page passes mandoc lint" sh -c "! mandoc -Tlint '$page' |
    grep -v 'referenced manual'"

end
