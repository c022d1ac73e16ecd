#!/bin/sh
# test_figures.sh: check that README.md only repeats raftkit-performance(7), and
# that the scripts which that page names exist.
. "$(dirname "$0")/../../common/lib.sh"

page=$top/man/raftkit-performance.7

# Print each number of the text, together with its unit if it has one.
list_figures() {
	unit='us|ms|seconds|bytes|[KMGT]i?B|GHz|million|percent|times'
	tr -s '\n ' '  ' | sed 's/([1-9])//g' |
	    grep -oE "[0-9]+([.,][0-9]+)*( ($unit)\\>)?" | sort -u
}

# Print the figures of a README that the page lacks.  A row of a table must be
# a row of the page.  Outside of "How fast", sizes in powers of two are limits,
# and numbers without a unit are versions or exit statuses.
list_strays() { # README
	awk -v dir="$T" '
	/^## / { is_inside = $0 == "## How fast" }
	/^```/ { is_code = !is_code }
	is_code || /^    / { next }
	{ print >(dir "/" (!is_inside ? "rest" : /^\|/ ? "table" : "text")) }
	' "$1"
	sed '1,2d; s/^| /.It /; s/ | / Ta /g; s/ |$//' "$T/table" |
	    while IFS= read -r row; do
		grep -qxF "$row" "$page" || echo "$row"
	done
	list_figures <"$page" >"$T/known"
	{
		list_figures <"$T/text"
		list_figures <"$T/rest" | grep ' ' | grep -v 'iB$'
	} | grep -vxFf "$T/known"
}

is "each figure of README.md is in raftkit-performance(7)" \
    "$(list_strays "$top/README.md")" ""

cat >"$T/wrong.md" <<'END'
A key costs 12345 bytes, and has up to 4 KiB.
## How fast
| request, clients | per second | ms |
|---|---|---|
| put, 1 | 100 | 1000 |
It takes 1000
ms.
END
is "the check finds a wrong row, a wrong unit, and a figure elsewhere" \
    "$(list_strays "$T/wrong.md" | paste -sd '|' -)" \
    ".It put, 1 Ta 100 Ta 1000|1000 ms|12345 bytes"

grep -oE 'tests/bench/[a-z_.-]*[a-z]' "$page" | sort -u >"$T/scripts"
ok "the page names its scripts" test -s "$T/scripts"
is "each of these scripts exists" "$(while read -r script; do
	[ -x "$top/$script" ] || [ -f "$top/$script.c" ] || echo "$script"
done <"$T/scripts")" ""

end
