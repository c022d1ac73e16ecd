# levels.sh: the feature levels of the current programs, for tests of upgrades.
# shellcheck shell=sh disable=SC2034,SC2154 # lib.sh sets $top

defined_level() { # NAME
	awk -v name="FSM_LEVEL_$1" '$1 == "#define" && $2 == name { print $3 }' \
	    "$top/raftctl/lib/wire/feature_level.h"
}
level_last=$(defined_level LAST)
# The floor is the highest level of the last release.
level_floor=$(defined_level FLOOR)
level_floor_streams=$(defined_level FLOOR_STREAMS)
