#!/bin/sh
# test_import.sh: raftctl import of keys and values from other systems.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3
seq 1 1000 | jq -c '{key: "n/\(.)", value: "v\(.)", more: [1]}' >"$T/lines"
is "import of 1000 JSON lines reports 1000 keys" \
    "$(raftctl import -j "$T/lines" | jq -c '[.keys, .group]')" \
    '[1000,1]'
is "import creates 1000 keys" "$(raftctl ls --count n/)" 1000
is "import stores the value of each key" "$(raftctl get n/777)" v777
printf '%s\n' '{"key":"a","value":"1"}' '' '{"key":"a","value":"2"}' \
    '{"key_b64":"AAE=","value_b64":"/w=="}' '{"key":"nul","value":"x\u0000y"}' |
    raftctl import
is "import stores the last value of a repeated key" "$(raftctl get a)" 2
is "import accepts keys and values in base64" \
    "$(raftctl ls -j --encoding=hex | jq -r \
    'select(.key_hex == "0001").value_hex')" ff
is "import accepts a NUL character in a value" \
    "$(raftctl get nul | od -An -tx1 | tr -d ' ')" 780079

# ---- exports of other systems -----------------------------------------------

# the output of etcdctl, converted by a script
printf '%s' '{"header":{"revision":9},"kvs":[{"key":"Zm9v","create_revision":2,
"mod_revision":2,"version":1,"value":"YmFy"},{"key":"ZW1wdHk="}],"count":2}' |
    jq -c '.kvs[] | {key_b64: .key, value_b64: (.value // "")}' |
    raftctl import
is "import accepts an export of etcd" \
    "$(raftctl get foo)/$(raftctl get empty)" bar/

# etcdctl get -w json
response() { # FIELDS
	echo "{\"header\":{\"cluster_id\":14841639068965178418}${1:+,}$1}"
}
kv() { # KEY [FIELDS]
	printf '{"key":"%s","create_revision":2,"version":1%s}' \
	    "$(printf %s "$1" | base64)" "${2:+,$2}"
}
one='"value":"MQ=="'
raftctl put e/empty old
raftctl put e/surplus old
response "\"kvs\":[$(kv e/empty),$(kv e/lock '"lease":7587869753246358791'),
    $(kv e/minus "$one"',"lease":-5'),$(kv e/one "$one")],\"count\":4" >"$T/etcd"
must_fail "import refuses etcd's keys with a lease" 65 raftctl import "$T/etcd"
like "the error counts them, and names the options" "$(cat "$T/err")" \
    '*2 keys were not imported*--skip-leased*--permanent*'
raftctl import --skip-leased --prune e/ "$T/etcd" 2>"$T/err"
is "import reads the output of etcdctl, and skips keys with a lease" \
    "$? $(raftctl get --prefix e/ | tr '\t\n' '=;')" '0 e/empty=;e/one=1;'
raftsnap import --permanent "$T/etcd" "$T/etcd.snap"
is "raftsnap import reads the output of etcdctl, too" \
    "$(raftsnap export "$T/etcd.snap" | jq -j '"\(.key)=\(.value)\(.lease // ";")"')" \
    'e/empty=;e/lock=;e/minus=1;e/one=1;'
is "import reads the output of etcdctl after jq has formatted it" \
    "$(jq -sS . "$T/etcd" | raftctl import -j --skip-leased |
    jq -c '[.keys, .leased]')" '[2,2]'
is "import accepts the output for an empty etcd" \
    "$(response '' | raftctl import -j | jq .keys)" 0
response "\"kvs\":[$(kv e/one "$one")],\"more\":true,\"count\":2" >"$T/page"
must_fail "import refuses an output that --limit has cut" 65 \
    raftctl import --prune e/ "$T/page"
is "import accepts several pages" \
    "$(cat "$T/page" "$T/etcd" | raftctl import -j --skip-leased | jq .keys)" 3
open="{\"header\":{},\"kvs\":[$(kv e/one "$one")"
for bad in "$(response '"count":4')" "$(response '"members":[{"ID":1}]')" \
    "$(response '"kvs":[{"key":"!"}]')" "$(response '"kvs":[7]')" \
    "$open" "$open],\"mo" "$open],\"key\":\"a\",\"value\":\"1\"}"; do
	echo "$bad" >"$T/bad"
	must_fail "import refuses $bad" 65 raftctl import --prune e/ "$T/bad"
done
response "\"kvs\":[$(kv e/new),$(kv e/one)]" | raftctl import 2>"$T/err"
is "the output of --keys-only erases no value" \
    "$(raftctl get --prefix e/ | tr '\t\n' '=;')" 'e/empty=;e/new=;e/one=1;'
like "import warns about --keys-only" "$(cat "$T/err")" '*2 keys*--keys-only*'
raftctl put many/0 old
jq -nc '{header: {}, kvs: [(range(300) | {key: "many/\(.)" | @base64}),
    {key: "many/z" | @base64, value: "MQ=="}]}' >"$T/etcd"
is "import stores empty values, however many precede the first value" \
    "$(raftctl import -j "$T/etcd" 2>&1 | jq .keys):$(raftctl get many/0)" 301:
like "import reports elements that were taken from the output" \
    "$(kv e/one "$one" | raftctl import -n 2>&1)" '*not decoded*'
raftctl import <<'END'
{"key":"own/a","value":"1","kvs":[{"key":"eA=="}]}
{"kvs":[{"key":"eA=="}],"key":"own/b","value":"2"}
END
is "a field kvs next to a key is ignored" \
    "$(raftctl get --prefix --values own/ | xargs)" "1 2"

# consul kv export
printf '%s' '[{"key":"app/one","flags":0,"value":"MQ=="}]' |
    jq -c '.[] | {key, value_b64: .value}' | raftctl import
is "import accepts an export of Consul" "$(raftctl get app/one)" 1
is "raftsnap import decodes an export of Consul" \
    "$(echo '[{"key":"app/one","flags":0,"value":"MQ=="}]' |
    raftsnap import - - | raftsnap cat - app/one)" 1
raftctl snapshot >/dev/null
ok "import accepts an export of raftsnap into another group" \
    sh -c 'raftctl -t 10s group add copy &&
    raftsnap save - | raftsnap export - | raftctl -g copy import'
is "the import has the same keys and values as the source" \
    "$(raftctl -g copy ls -j | jq -r '[.key, .value] | @csv' |
    grep -v raftkit/ | cksum)" "$(raftctl ls -j | jq -r '[.key, .value] | @csv' |
    grep -v raftkit/ | cksum)"

is "the imported group lacks the group registry of the source" \
    "$(raftctl -g copy ls raftkit/)" ""
raftctl -g copy put other 1
ok "import accepts an export with a registry of another cluster" sh -c \
    'echo "{\"key\":\"raftkit/groups/2\",\"value\":\"x 1 removed\"}" |
    raftctl import'
is "an imported registry does not hide a group" "$(raftctl -g copy get other)" 1

lease=$(raftctl lease grant 1h)
raftctl put --lease "$lease" up/a 1
raftctl put --lease "$lease" up/bb 1
raftctl put up/c 1
raftsnap save "$T/backup"
leases() { jq -r 'select(.key | . and startswith("up/")).lease' | xargs; }
is "raftsnap export of a file marks the keys with a lease" \
    "$(raftsnap export "$T/backup" | leases)" "$lease $lease null"
is "raftsnap export of a pipe marks the keys with a lease" \
    "$(raftsnap save - | raftsnap export - | leases)" "$lease $lease null"
is "raftsnap export of a server marks the keys with a lease" \
    "$(raftsnap export -s "$RAFT_ENDPOINTS" | leases)" "$lease $lease null"

# ---- leases ------------------------------------------------------------------

raftctl put --ttl 10m up/d 1
# Print each key's minutes, rounded up, and the first key of its lease.
lifetimes() {
	jq -sj 'map(select(.key // "" | startswith("up/"))) as $all | $all[] |
	    .lease as $l | "\(.key[3:])=\(if $l then "\(.remaining_ms / 6e5 |
	    ceil)0m,\(first($all[] | select(.lease == $l)).key[3:])" else "-" end) "'
}
true_copy='a=60m,a bb=60m,a c=- d=10m,d '
copied() { # OPTION...: import standard input into the emptied prefix
	raftctl -g copy del --prefix up/
	raftctl -g copy import "$@" 2>"$T/err"
	echo "$? $(raftctl -g copy export up/ | lifetimes)"
}
raftctl export up/ >"$T/up"
raftsnap export -s "$RAFT_ENDPOINTS" >"$T/up.snap" 2>"$T/err"
for file in up up.snap; do
	is "raftctl import keeps the times and shared leases of $file" \
	    "$(jq -c . "$T/$file" | copied)" "0 $true_copy"
	raftsnap import "$T/$file" "$T/leases"
	is "raftsnap import keeps the times and shared leases of $file" \
	    "$(raftsnap export "$T/leases" | lifetimes)" "$true_copy"
done
ok "such a snapshot can be restored" raftsnap verify "$T/leases"
is "the import leaves no other lease" "$(raftctl -g copy lease ls | wc -l)" 2
is "an import into the source leaves the keys to their owners" \
    "$(raftctl import --changes "$T/up")" ""
is "import skips a key whose time is over" \
    "$(jq -c '.remaining_ms = 0' "$T/up" | copied)" "0 c=- "
jq -c 'del(.remaining_ms)' "$T/up" >"$T/old"
is "import stores only the permanent keys of an export without times" \
    "$(copied <"$T/old")" "65 c=- "
is "import --permanent stores all of them" "$(copied --permanent <"$T/old")" \
    "0 a=- bb=- c=- d=- "
must_fail "raftsnap import refuses an export without times" 65 \
    raftsnap import "$T/old" "$T/leases"
ok "import continues if a shared lease ends meanwhile" sh -c 'seq 400 |
    jq -c "{key: \"brief/\(.)\", value: \"\", lease: \"7\", remaining_ms: 1}" |
    raftctl import'
{ echo '{"key":"full/","value":""}'; seq 4097 |
    jq -c '{key: "full/\(.)", value: "", lease: "7", remaining_ms: 6e5}'; } |
    raftctl -t 20s import
is "import fills a lease, and then begins another" \
    "$(raftctl export full/ | jq -sc 'group_by(.lease) | map(length) | sort')" \
    '[1,1,4096]'
rev=$(raftctl put -j --ttl 20m up/e 1 | jq .rev)
raftctl put --ttl 30m up/e 2
raftctl del up/d
is "export follows a key to its new lease, and has no time for a deleted key" \
    "$(raftctl export --rev "$rev" up/ | jq -c 'select(.key > "up/c") |
    .remaining_ms | values / 6e5 | ceil' | xargs)" 3

# ---- other forms of JSON -----------------------------------------------------

saved() { # NAME TEXT: import TEXT, then expect s/a=1 and s/b=2
	raftctl del --prefix s/ >/dev/null
	# shellcheck disable=SC2059 # the text has escapes
	printf "$2" >"$T/saved"
	ok "import accepts $1" raftctl import "$T/saved"
	is "import stores the values of $1" \
	    "$(raftctl get s/a)$(raftctl get s/b)" 12
}
saved "a byte-order mark and CRLF" \
    '\357\273\277{"key":"s/a","value":"1"}\r\n\r\n{"key":"s/b","value":"2"}\r\n'
saved "an array" '[{"key":"s/a","value":"1"},\n{"key":"s/b","value":"2"}]'
saved "objects on several lines" \
    '{\n "key": "s/a",\n "value": "1"\n}\n{"key":"s/b","value_b64":"Mg"}'

# ---- errors -----------------------------------------------------------------

printf '%s\n' '{"key":"good","value":"1"}' '{"key":"bad"}' >"$T/bad"
must_fail "import of a line without a value exits with 65" 65 \
    raftctl import "$T/bad"
like "the error gives the number of the line without a value" \
    "$(cat "$T/err")" "*line 2: 'key' or 'value' is missing*"
is "import stores the lines before an error" "$(raftctl get good)" 1
must_fail "import of malformed JSON exits with 65" 65 \
    sh -c 'echo "{" | raftctl import'
must_fail "import of a numeric value exits with 65" 65 \
    sh -c 'echo "{\"key\":\"a\",\"value\":1}" | raftctl import'
must_fail "import of a missing file exits with 66" 66 raftctl import "$T/none"
printf '\n\n{"key":"w/a","value":"1"}\n\n\0{"key":"w/b","value":"2"}\n' \
    >"$T/bad"
must_fail "import of a file with a NUL byte exits with 65" 65 \
    raftctl import "$T/bad"
like "the error gives the line of the NUL byte" \
    "$(cat "$T/err")" '*line 5: contains a NUL*'
printf '\377\376{\0}\0' >"$T/bad"
must_fail "import of UTF-16 exits with 65" 65 raftctl import "$T/bad"
like "the error names UTF-16" "$(cat "$T/err")" '*UTF-16*'
must_fail "import of an empty key exits with 64" 64 \
    sh -c 'echo "{\"key\":\"\",\"value\":\"1\"}" | raftctl import'
must_fail "import without a server exits with 69" 69 \
    raftctl -t 300ms -s "unix:$T/none" import "$T/lines"
like "the error gives the line at which to resume the import" \
    "$(cat "$T/err")" '*0 keys were stored; keys on line 1 and later*'
printf '\n\n{"key":"a","value":"1"}\n\n{"key":"b","value":"2"}\n' >"$T/lines"
must_fail "import of a file with blank lines exits with 69 without a server" \
    69 \
    raftctl -t 300ms -s "unix:$T/none" import "$T/lines"
like "the line number for resuming includes blank lines" \
    "$(cat "$T/err")" '*keys on line 3 and later*'

# ---- servers with a small request limit --------------------------------------

raftlab down
lab -n 1 -- --value-max 4K --store-max 6M
objects() { # FIRST LAST BYTES
	seq "$1" "$2" | jq -c --arg value "$(printf "%$3s" '')" \
	    '{key: "s/\(.)", $value}'
}
before=$(raftctl put -j s/0 0 | jq .rev)
objects 1 400 1500 >"$T/lines"
is "import splits data that exceeds the request limit" \
    "$(raftctl import -j "$T/lines" | jq .keys)" 400
is "a split import stores all 400 values" \
    "$(raftctl ls -j s/ | jq -s 'map(select(.value | length == 1500)) |
    length')" 400
is "a split import stores each key once" \
    "$(raftctl ls -j s/ | jq -s 'map(.version) | max')" 1
ok "a split import still stores many keys per request" \
    [ "$(($(raftctl get -j s/400 | jq .mod_rev) - before))" -lt 40 ]
{ objects 401 450 3000; objects 451 451 5000; objects 452 500 3000; } >"$T/bad"
must_fail "import of a value above the limit exits with 64" 64 \
    raftctl import "$T/bad"
like "the error gives the size of the value and the limit" \
    "$(cat "$T/err")" '*too long: 5000 bytes, the limit is 4096*value-max*'
like "the error gives the line of the long value" \
    "$(cat "$T/err")" '*50 keys were stored; keys on line 51 and later*'
is "import stores the lines before the long value" \
    "$(raftctl ls --count s/)" 451
for bad in '"key":"","value":""' "\"key\":\"$(printf %5000s k)\",\"value\":\"\"" \
    "\"key\":\"dry/c\",\"value\":\"$(printf %5000s v)\""; do
	printf '{"key":"dry/%s","value":"a secret"}\n' a b >"$T/bad"
	echo "{$bad}" >>"$T/bad"
	must_fail "import -n refuses an object that a server refuses" 64 \
	    raftctl import -n "$T/bad"
	like "import -n names the line of that object" "$(cat "$T/err")" \
	    '*line 3: *'
done
is "import -n stores no key" "$(raftctl ls dry/)" ""
is "import -n writes no value to the log" \
    "$(grep -rl 'a secret' "$RAFT_LAB/1")" ""
objects 1001 3000 4000 >"$T/big"
must_fail "import -n refuses more data than the store can hold" 75 \
    raftctl import -n "$T/big"
like "the error says that the store would be full" "$(tail -n 1 "$T/err")" \
    '*store would be full*'
ok "import -n checks the input without a server" \
    env RAFT_ENDPOINTS= raftctl import -n "$T/big"
offline() { raftctl -t 300ms -s "unix:$T/none" import -n "$@"; }
like "import -n warns if the cluster is out of reach" \
    "$(offline "$T/big" 2>&1; echo $?)" '*only the input was checked: *0'
echo '[{"key":"a","value":"1"}]' >"$T/one"
must_fail "import -n --prune needs the cluster" 69 offline --prune a "$T/one"
echo '{"key":"a"}' >"$T/bad"
must_fail "import -n finds a bad object without the cluster" 65 offline "$T/bad"
ok "group add --streams succeeds" raftctl -t 20s group add --streams logs
seq -f "%01500g" 1 400 >"$T/lines"
ok "append of 400 lines splits data that exceeds the limit" \
    sh -c 'raftctl -g logs append web <"$1"' - \
    "$T/lines"
raftctl -g logs tail --all web >"$T/all"
ok "the topic has all 400 lines once and in order" cmp "$T/lines" "$T/all"

# ---- a server with a small output limit --------------------------------------

raftlab down
lab -n 1 -- --client-output 2M
for i in 1 2 3 4 5 6; do
	head -c 1000000 /dev/zero | raftctl -t 20s put s/$i -
done
objects 1 6 1 | raftctl -t 20s import
is "import replaces long values without exceeding --client-output" \
    "$? $(grep -c event=client.slow "$RAFT_LAB/1.log")" "0 0"
end
