#!/bin/sh
# test_release.sh: the current programs still have all options, JSON keys and
# columns of the last release, except those that the upgrade notes name.
#
# tests/release/COMMIT.txt is the output of tests/release/offers for the
# programs of that release.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/release/levels.sh"

set -- "$top"/tests/release/*.txt
is "only the last release has a list" $# 1
release=$1
grep '^[^#]' "$top/tests/release/removed" >"$T/removed"
sed -n 's/^[^:]*: //p' "$T/removed" | LC_ALL=C sort >"$T/items"

missing_in() { # LIST
	LC_ALL=C comm -23 "$release" "$1" | LC_ALL=C comm -23 - "$T/items"
}
"$top/tests/release/offers" >"$T/today"
is "nothing listed in ${release##*/} is missing" "$(missing_in "$T/today")" ""
is "each removed item was in the release, and is gone" \
    "$(LC_ALL=C comm -23 "$release" "$T/today" |
	LC_ALL=C comm -13 - "$T/items")" ""
grep -v '^\.\\"' "$top/man/raftkit-upgrades.7" | tr '\n' ' ' >"$T/notes"
cut -d : -f 1 "$T/removed" | sort -u >"$T/names"
while read -r name; do
	ok "the upgrade notes name '$name'" grep -qwF -e "$name" "$T/notes"
done <"$T/names"

# Check that the comparison detects missing items.
grep -vx -e 'option raftctl put --ttl' -e 'json status digest' "$T/today" \
    >"$T/less"
is "the comparison names a missing option and JSON key" \
    "$(missing_in "$T/less" | tr '\n' ,)" \
    "json status digest,option raftctl put --ttl,"

# An example in the help can still name an option that the command has lost.
list_lost_options() {
	sed -n 's/^option raftctl \([a-z]* --.*\)/\1/p' "$release" |
	    while read -r verb option; do
		raftctl "$verb" --help | grep -qE -- "^ +(-., )?$option([[ =]|\$)" ||
		    echo "$verb $option"
	done
}
# `complete` takes --help as a word to complete.  The other two options are in
# examples for `put`.
is "the help defines each option of the release" \
    "$(list_lost_options | xargs)" "complete --help lease --lease ttl --ttl"

# ---- columns of -o raw -------------------------------------------------------

# The checks compare two calls, so the state must not change between them.
export RAFT_TIMEOUT=20s
lab -n 3 -- --election 2s
cd "$T" || exit 71
raftctl put k v
echo '{"then":[{"get":{"key":"k"}}]}' >txn
raftctl -t 20s group add orders >group
wait_for 20 status_shows ".level == $level_last"
# The group's first report is a write in group 1, which must be idle below.
wait_for 20 sh -c 'raftctl group ls -j | jq_true ".moves == 0"'
raftlab stop 3
# A read waits until the group has a running leader.
raftctl get k >out
raftctl -g orders ls >out
is_idle() {
	raftctl status --all -j | jq -se 'map(select(.ok)) | length == 2 and
	    (map(.last, .commit, .applied) | unique | length) == 1'
}
wait_for 20 is_idle

# Compare the rows in the files "raw" and "json".  Print each raw column that
# differs from its JSON field.
compare_columns() { # COLUMNS: the JSON path of each column
	jq -rn --slurpfile rows json --rawfile raw raw --arg columns "$1" '
	def cell: if . == null or . == "" or . == [] then "-"
	    elif type == "boolean" then if . then "yes" else "no" end
	    elif type == "string" then .
	    elif type == "array" and (.[0] | type) == "string" then join(",")
	    else tojson end;
	($columns / " " | map(select(. != ""))) as $names |
	($raw | rtrimstr("\n") / "\n" | map(. / "\t")) as $cells |
	if ($rows | length) == 0 then "no rows" else empty end,
	(range($rows | length) as $i | range([$names, $cells[$i]] |
	    map(length) | max) as $n | ($names[$n] // "new") as $name |
	$cells[$i][$n] as $cell | select(
	    if $name[:1] == "~" then $cell | test("^(-|[0-9.]+)$")
	    elif $name[:1] == "*" then $cell | test("^[0-9.]+$") | not
	    else $cell == ($rows[$i] | getpath($name / ".") | cell) end | not) |
	"row \($i + 1), column \($n + 1), \($name): \($cell)")'
}
# Check the commands on standard input, which has lines of the file "columns".
check_commands() {
	while IFS=: read -r command columns; do
		case $command in
		'' | \#*) continue ;;
		*--observe*) rows=1 ;;
		*) rows=99 ;;
		esac
		# shellcheck disable=SC2086 # they are words
		{
			raftctl -j $command | head -n $rows >json
			raftctl -o raw $command | head -n $rows >raw
		} </dev/null 2>err
		is "raftctl -o raw $command prints the expected columns" \
		    "$(compare_columns "$columns" 2>&1)" ""
	done
}

# While a lease exists, the leader appends an entry every second.  Check the
# commands that print a log index or a digest before the first lease.
early='^(status|members|hash|top|snapshot)[ :]'
grep -E "$early" "$top/tests/release/columns" >commands
check_commands <commands

raftctl put --ttl 24h k v
raftctl elect --ttl 24h office me -- sleep 600 &
child $!
wait_for 20 sh -c 'raftctl lock --list office | grep -q .'
grep -vE "$early" "$top/tests/release/columns" >commands
check_commands <commands

end
