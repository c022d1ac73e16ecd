#!/bin/sh
# test_reconcile_empty.sh: reconcile warns if it ignores an empty value.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71

# Declare the member with these keys.  Print the status and the warnings.
reconcile() { # JSON
	raftctl -t 30s members -j | jq "{members: [{id, address} + $1]}" >file
	raftctl -t 30s -o text reconcile file >out 2>err
	echo "$? $(sed 's/.*member 1 keeps its \([a-z]*\).*/\1/' err)" | xargs
}
empty='{name: "", zone: "", priority: 0}'

lab -n 1
is "empty values that match cause no warning" "$(reconcile "$empty")" 0
raftctl -t 30s tune --name one --zone east --priority 10 1 >out
is "missing keys cause no warning" "$(reconcile '{}')" 0
is "reconcile warns of each value that it ignores" "$(reconcile "$empty")" \
    "0 name zone priority"
is "reconcile warns only once in several rounds" \
    "$(reconcile '{zone: "west", priority: 0}')" "0 priority"
ok "the member keeps its values" \
    members_show 'all(.name == "one" and .priority == 10)'
end
