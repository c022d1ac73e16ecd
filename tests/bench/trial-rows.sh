#!/bin/sh
# trial-rows.sh: run each row of a table in its own namespaces.
#
# Source it after compare-lib.sh.  The script is started again for each row, and
# then prints one JSON object with a `verdict`: "holds", "fails" or "not run".
# shellcheck disable=SC2154 # the scripts set the variables

# Use the programs in this folder, for the servers and for raftctl.
use_programs() { # BIN
	[ -x "$1/raftd" ] || fail 69 "no raftd in '$1'"
	RAFTLAB_BIN=$(cd "$1" && pwd)
	PATH=$RAFTLAB_BIN:$PATH
}

# Read a table whose first column has names.  Print the lines that match one of
# the patterns, or fail if a pattern matches none.
select_rows() { # [PATTERN...]
	[ $# -gt 0 ] || set -- '*'
	table=$(cat)
	for pattern; do
		echo "$table" | while read -r name rest; do
			# shellcheck disable=SC2254 # a pattern
			case $name in $pattern) echo "$name $rest" ;; esac
		done | grep . || fail 64 "no row matches '$pattern'"
	done
}

is_row_process() {
	[ "${ROW_PARENT:-}" = "$PPID" ]
}

# Run the rows in the file $dir/rows, with their columns after the arguments.
# Return 1 if one fails with raftkit, and otherwise 69 if one has not run.
run_rows() { # ARGUMENT...
	while read -r row columns <&3; do
		# shellcheck disable=SC2086 # into words
		ROW_PARENT=$$ unshare -mn "$0" "$@" "$row" $columns \
		    >"$dir/result" 3<&-
		[ -s "$dir/result" ] || jq -nc --arg row "$row" \
		    --arg system "$system" '{$row, $system, verdict: "not run",
		    why: ["see standard error"]}' >"$dir/result"
		tee -a "$dir/results" <"$dir/result"
	done 3<"$dir/rows"
	return "$(jq -s 'if any(.verdict == "fails" and .system == "raftkit") then 1
	    elif any(.verdict == "not run") then 69 else 0 end' "$dir/results")"
}
