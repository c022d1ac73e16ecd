#!/bin/sh
# test_abbreviations.sh: each abbreviated option that a release has accepted
# keeps its meaning.
#
# If a check fails after you have added an option, add a pair to `precedence` in
# raftctl/lib/program/options.c, and the lines that the check prints to
# tests/release/abbreviations.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71

# Print "released:COMMAND:OPTION" for the long options of the last release.
# Omit the commands that accept only full names.  The list lacks two commands.
released() {
	sed -nE 's/^option (.*) --(.*)/released:\1:\2/p' \
	    "$top"/tests/release/*.txt |
	    grep -vE ':(raftlab|loadgen|loadgen bench):'
	printf 'released:raftstep:%s\n' echo rewrite help version
	printf 'released:raftlab timeline:%s\n' dir json output html clients \
	    group since
}
released >released
cut -d : -f 2 released | sort -u | while read -r command; do
	# The help of raftlab describes the options of timeline.
	# shellcheck disable=SC2086 # they are words
	${command% timeline} --help | grep -oE -e '--[a-z0-9][a-z0-9-]*' |
	    sort -u | sed "s/^--/today:$command:/"
done >today

# Print "COMMAND:ABBREVIATION:OPTION" for each abbreviation that meant OPTION in
# the release, unless OPTION is today's only option that begins with it.
contested() { # FILE...
	awk -F : '{
		for (n = 1; n <= length($3); n++) {
			at = $1 ":" $2 ":" substr($3, 1, n)
			count[at]++
			option[at] = $3
		}
	}
	END {
		for (at in count) {
			split(at, f, ":")
			now = "today:" f[2] ":" f[3]
			if (f[1] != "today" && count[at] == 1 &&
			    f[3] != option[at] && !(now in count &&
			    count[now] == 1 && option[now] == option[at]))
				print f[2] ":" f[3] ":" option[at]
		}
	}' "$@" | sort -u
}

# Print the option that an abbreviation means, without running the command.  The
# error for a surplus or a missing argument has the full name.
meaning() { # COMMAND ABBREVIATION
	for words in "--$2=1 --no-such-option" "--$2"; do
		# shellcheck disable=SC2086 # they are words
		$1 $words 2>&1 </dev/null | sed -nE \
		    "s/.*option '--([^']*)' (requires|takes|doesn't).*/\\1/p" |
		    grep . && return
	done
}

grep '^[a-z]' "$top/tests/release/abbreviations" >contested
is "the file has each abbreviation that has become ambiguous" \
    "$(contested released today | grep -vxFf contested)" ""
while IFS=: read -r command short option; do
	is "$command --$short means --$option" \
	    "$(meaning "$command" "$short")" "$option"
done <contested

echo today:raftwal:linear >future
is "a future option that takes abbreviations would be checked" \
    "$(contested released today future | grep :lines | xargs)" \
    "raftwal:l:lines raftwal:li:lines raftwal:lin:lines raftwal:line:lines"
is "the newer option has its own abbreviations" \
    "$(meaning raftd gateway-a) $(meaning raftwal for)" "gateway-advertise force"
is "the full name of the newer option works" "$(meaning raftd kafka)" kafka
is "an abbreviation keeps its meaning after an operand" \
    "$(meaning 'raftwal tail -j dir' fo)" follow
must_fail "an abbreviation that was always ambiguous is refused" 64 raftwal --f
like "the error says that it is ambiguous" "$(cat "$T/err")" '*ambiguous*'
end
