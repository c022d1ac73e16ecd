#!/bin/sh
# test_quick_jq.sh: test that tests/jq/quick_start.c changes no result of jq.
. "$(dirname "$0")/../../common/lib.sh"
quick=$build/tests/jq/jq

echo 'def twice: [., .] | flatten;' >"$T/module.jq"
outcome() { # JQ PROGRAM
	echo '{"a":[3,1,2],"b":"x-y"}' | "$1" -c -L "$T" "$2" 2>&1
	echo "status $?"
}
for program in '.a | map(select(. > 1)) | add' '[..] | length' '.b = 1' \
    '.a[] |= . + 1' 'label $out | .a[] | ., break $out' \
    '.b | gsub("-"; "+") | "\(ascii_upcase)"' '[tostream] | fromstream(.[])' \
    'def map(f): 7; with_entries(.), map(.)' 'include "module"; .a | twice' \
    'builtins | length' '.b | flatten(-1)' 'unknown' '.a |'; do
	is "the result is the same: $program" "$(outcome "$quick" "$program")" \
	    "$(outcome /usr/bin/jq "$program")"
done

# Count the calls of malloc, which do not depend on the load of the machine.
allocations() { # JQ
	LD_PRELOAD=libmemusage.so "$1" -n '[1] | all' 2>&1 |
	    sed -n 's/.* malloc|[^ ]* *\([0-9]*\) .*/\1/p' | tail -n 1
}
if [ "$(/usr/bin/jq --version)" = jq-1.6 ]; then
	ok "jq 1.6 does less than a third of its work" \
	    test $(($(allocations "$quick") * 3)) -lt "$(allocations /usr/bin/jq)"
fi
end
