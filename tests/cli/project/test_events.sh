#!/bin/sh
# test_events.sh: raftd(8) lists each event that raftd can log as a warning or
# an error, and none that does not exist.
. "$(dirname "$0")/../../common/lib.sh"

# Print "routine NAME" or "problem NAME" for each event in the C files.  An
# event is routine only if its statement names no other level than info or
# debug.  In a format, "%s.end" means both gateways, and "%s" means one of the
# strings among the arguments.
events() { # FILE...
	awk -v RS=';' '
	!match($0, /"event=[a-z_.%]+/) { next }
	{
		name = substr($0, RSTART + 7, RLENGTH - 7)
		rest = substr($0, RSTART + RLENGTH)
		kind = "problem"
		if (/HOST_(INFO|DEBUG)/ && !/HOST_(WARN|ERROR)/)
			kind = "routine"
	}
	name ~ /^%s\./ {
		print kind, "gateway" substr(name, 3)
		print kind, "kafka" substr(name, 3)
		next
	}
	name == "%s" && rest ~ /"[a-z_.]+"/ {
		while (match(rest, /"[a-z_.]+"/)) {
			print kind, substr(rest, RSTART + 1, RLENGTH - 2)
			rest = substr(rest, RSTART + RLENGTH)
		}
		next
	}
	{ print kind, name }' "$@"
}

cat >"$T/sample.c" <<'END'
log_event(HOST_INFO, "event=up");
host_log(h, error < 0 ? HOST_WARN : HOST_INFO,
    "event=check.end error=%d", error);
log_event(HOST_ERROR, "event=%s.end", g->name);
host_log(h, level, "event=%s ms=%d", is_slow ? "slow" : "fast", ms);
END
is "the search understands each form of a log call" \
    "$(events "$T/sample.c")" "$(echo routine up
	printf 'problem %s\n' check.end gateway.end kafka.end slow fast)"

# The operator is another program, with its own log.
cd "$top" || exit 71
# shellcheck disable=SC2046 # the names of the source files have no blanks
events $(find raftd -name '*.c' ! -path 'raftd/operator/*') >"$T/events"
cut -d ' ' -f 2 "$T/events" | sort -u >"$T/all"
sed -n 's/^problem //p' "$T/events" | sort -u >"$T/problems"
sed -n '/^\.Sh DIAGNOSTICS/,/^\.Sh SEE/s/^\.It //p' man/raftd.8 |
    tr -d ' ' | tr , '\n' | sort >"$T/listed"

is "raftd(8) lists each warning and error" \
    "$(comm -23 "$T/problems" "$T/listed" | tr '\n' ' ')" ""
is "raftd(8) lists only events that exist, each once" \
    "$(comm -13 "$T/all" "$T/listed" | tr '\n' ' ')" ""
end
