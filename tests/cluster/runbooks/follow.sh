# follow.sh: follow a runbook of the manual, and check the cluster afterwards.
#
# The pages speak of servers 1, 2 and 3 on the machines 10.0.0.1, 10.0.0.2 and
# 10.0.0.3.  Runbooks change the members, so $s1, $s2 and $s3 have the current
# IDs, and $m1, $m2 and $m3 the addresses.  $m4 is the spare machine.  Servers 4
# and 5 get unused IDs, which begin at $unused.
#
# $T/expected has the lines that `data read` must print.

# shellcheck shell=sh

here=$top/tests/cluster/runbooks
pages=$top/man

# Run a script as if it were pasted into a shell: a failed command fails the
# script, but does not end it.  The default time limits of the programs are too
# short for an overloaded machine, so raise them.
paste_into() { # MACHINE USER FILE
	# shellcheck disable=SC2016 # for the shell inside
	inside "$1" "$2" timeout 300 bash -o pipefail -E -c '
	    trap "echo \"status \$?: \$BASH_COMMAND\" >&9" ERR
	    export RAFT_TIMEOUT=100s ETCDCTL_{DIAL,COMMAND}_TIMEOUT=100s
	    raftsnap() { command raftsnap -t 100s "$@"; }
	    eval "$1"' - "$(cat "$3")" </dev/null 9>"$T/failed" &&
	    [ ! -s "$T/failed" ] && return
	cat "$T/failed" >&2
	return 1
}

# Do the steps of a runbook, up to the first that fails.  Like a reader, take
# the value of `--confirm CLUSTER` from the messages of an earlier step.
do_steps() { # PAGE SECTION
	rm -rf "$T/steps" && mkdir "$T/steps" &&
	    "$here/examples.py" steps "$1" "$2" \
		"$s1,$s2,$s3,${s4:-$unused},$((unused + 1))" "$m1,$m2,$m3,$m4" \
		"$T/steps" "$pages" "$top/man" >"$T/steps/list" || return
	while read -r n machine user place; do
		step=$T/steps/$n
		confirm=$(cat "$T"/steps/*.err 2>/dev/null |
		    grep -o -e '--confirm [0-9a-f]\{32\}' | head -n 1)
		sed -i "s/--confirm CLUSTER/$confirm/" "$step"
		if ! paste_into "$machine" "$user" "$step" >"$step.out" \
		    2>"$step.err"; then
			echo "$place fails on $machine:"
			tail -n 8 "$step.out" "$step.err"
			return 1
		fi
		[ ! -e "$step.prints" ] || diff "$step.prints" "$step.out" || return
	done <"$T/steps/list"
}

# Print what the servers know about a failure, and end the test, because each
# runbook needs the result of the previous one.
give_up() {
	inside admin admin raftctl -t 5s -o text doctor 2>&1 | sed 's/^/# /'
	for machine in $m1 $m2 $m3 $m4; do
		inside "$machine" root journalctl -q -o cat -n 25 -u 'raftd@*' 2>&1 |
		    cut -c 1-250 | sed "s/^/# $machine: /"
	done
	end
}

must() { # NAME COMMAND...
	ok "$@" || give_up
}

follow() { # PAGE SECTION
	runbook="$1(7), $2"
	must "$runbook: the commands succeed" do_steps "$1" "$2"
}

# Run a command of the test on the administrator's computer.
admin() { # COMMAND...
	inside admin admin env RAFT_TIMEOUT=100s "$@"
}

# Compare the data with the expectation.  The readers have then read everything.
has_all_data() {
	admin ./data read >"$T/data" && sort -o "$T/data" "$T/data" &&
	    sort "$T/expected" | diff - "$T/data" &&
	    sed -i '/-unread /d' "$T/expected"
}

add_mark() {
	marks=$((marks + 1))
	for place in keys orders events events-unread etcd clicks-0 clicks-1 \
	    clicks-2 clicks-0-unread clicks-1-unread clicks-2-unread; do
		echo "$place mark$marks"
	done >>"$T/expected"
	admin ./data write "mark$marks"
}

refuses_strangers() {
	admin ./data strangers >"$T/strangers" && ! grep . "$T/strangers"
}

# Succeed if the voters are the expected servers, and each group has three
# voters among them.
# shellcheck disable=SC2016 # of jq
has_members() {
	ids="[$s1,$s2,$s3${s4:+,$s4}]"
	{ admin raftctl -j members && admin raftctl -j group ls; } >"$T/members" &&
	    jq -se --argjson ids "$ids" '
	    (map(select(.voter).id) | sort) == ($ids | sort) and
	    all(.[] | select(.members); (.members | map(.voter)) == [true, true, true]
		and .servers - $ids == [])' "$T/members" || ! cat "$T/members"
}

# Root makes the backups, so check with the settings of a server's machine.
is_healthy() {
	for machine in $m1 $m2 $m3; do
		is_healthy_from "$machine" || ! cat "$T/health" || return
	done
}

# A bad verdict is final.  Ask again only if a server was too slow to be
# checked.
is_healthy_from() { # MACHINE
	for _ in 1 2 3; do
		inside "$1" root raftctl -t 100s -j wait healthy \
		    >"$T/health" 2>&1 || return
		grep -q 'not checked' "$T/health" || return 0
	done
	return 1
}

# Check that each member starts at the next boot, and no other server.
has_services() {
	for machine in $m1 $m2 $m3 $m4; do
		ls "$(file_of "$machine" /etc/systemd/system/multi-user.target.wants)"
	done | sed -n 's/^raftd@\(.*\)\.service$/\1/p' | xargs >"$T/services"
	echo "$s1 $s2 $s3${s4:+ $s4}" | diff - "$T/services"
}

# A learner can still wait for its promotion.
is_complete() {
	wait_for 100 has_members && is_healthy && has_services
}

check_cluster() {
	must "$runbook: the cluster is complete and healthy" is_complete
	must "$runbook: all data is there" has_all_data
	must "$runbook: strangers are refused" refuses_strangers
	must "$runbook: the cluster accepts writes" add_mark
}
