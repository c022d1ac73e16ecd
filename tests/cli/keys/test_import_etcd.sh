#!/bin/sh
# test_import_etcd.sh: import notices missing parts of etcdctl's output, and
# names a key that is too large.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1 -- --value-max 4096

# Print a response with one key.  Without a value, the key is as --keys-only.
page() { # REVISION COUNT KEY [VALUE]
	jq -nc --argjson rev "$1" --argjson count "$2" --arg key "$3" \
	    --arg value "${4-}" '{header: {revision: $rev}, kvs: [{key: ($key |
	    @base64), value: ($value | @base64)} | del(.value | select(. == ""))],
	    more: ($count > 1), count: $count} | del(.more | select(not))'
}

{ page 9 3 e/a 1; page 9 2 e/b 2; page 9 1 e/c 3; } >"$T/all"
is "import accepts complete pages silently" \
    "$(raftctl import --prune e/ "$T/all" 2>&1; echo $?)" 0
sed 2d "$T/all" >"$T/gap"
like "a gap between pages is an error" \
    "$(raftctl import "$T/gap" 2>&1; echo $?)" '*1 keys are missing*65'
must_fail "a gap prevents --prune" 65 raftctl import --prune e/ "$T/gap"
like "the error counts the missing keys" "$(cat "$T/err")" '*1 keys are missing*'
jq -S . "$T/gap" >"$T/sorted"
must_fail "import finds the gap if the count precedes the keys" 65 \
    raftctl import --prune e/ "$T/sorted"
is "no gap has deleted a key" "$(raftctl get e/b)" 2

{ page 9 1 e/a 4; page 9 1 e/b; page 9 1 e/c 5; } | raftctl import 2>"$T/err"
is "--keys-only between other outputs erases no value" \
    "$(raftctl get --prefix --values e/ | xargs)" "4 2 5"
{ page 9 2 e/a 4; page 9 1 e/b; } | raftctl import
is "an empty value on a later page of a listing is stored" "$(raftctl get e/b)" ""

like "import warns about an empty input" \
    "$(raftctl import </dev/null 2>&1; echo $?)" '*is empty*0'
is "import does not warn about an empty array or an empty etcd" \
    "$(echo '[]' | raftctl import 2>&1
    echo '{"header": {}}' | raftctl import 2>&1)" ""

page 9 1 e/large "$(printf %5000s x)" >"$T/large"
must_fail "import refuses a value above the limit" 64 raftctl import "$T/large"
like "the error names the key and the setting" "$(cat "$T/err")" \
    "*key 'e/large'*--value-max*"
end
