#!/bin/sh
# test_synopses.sh: the help of a command offers no option that its synopsis in
# the manual lacks.
. "$(dirname "$0")/../../common/lib.sh"

lacking() { # PROGRAM PAGE...
	program=$1
	shift
	"$top/tests/cli/project/synopses.py" "$program" \
	    "$("$top/tests/common/help" -c "$program")" "$@" 2>&1
}

cd "$top/man" || exit 71
is "raftctl" "$(lacking raftctl raftctl*.1 raftkit-jobs.7)" ""
for program in raftsnap raftwal loadgen faults; do
	is "$program" "$(lacking $program "$program"*.[18])" ""
done

cp raftctl*.1 raftkit-jobs.7 "$T" && cd "$T" || exit 71
sed -i '/^\.Cm wait .*can-stop/d' raftctl-status.1
is "an option of another command on the same page does not count" \
    "$(lacking raftctl raftctl*.1 raftkit-jobs.7 | xargs)" \
    "raftctl wait --can-stop raftctl wait --can-stop-zone"
end
