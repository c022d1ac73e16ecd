#!/bin/sh
# test_export.sh: raftctl get --prefix, ttl, export, and import with --prune.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=20s
python=$(find_python pty)
lab -n 1 -- --value-max 4K
raftctl put app/a 1
printf 'two\nlines\n' | raftctl put app/b -
raftctl put apple 3
flat() { tr '\t\n\0' '=;|'; }

# ---- get --------------------------------------------------------------------

is "get --prefix prints keys and values" \
    "$(raftctl get --prefix app/ | flat)" 'app/a=1;app/b=two;lines;'
is "get --values omits the keys" \
    "$(raftctl get --prefix --values app/ | flat)" '1;two;lines;'
is "get -0 ends keys and values with NUL" \
    "$(raftctl get --prefix -0 app/ | flat)" 'app/a|1|app/b|two;lines;|'
is "get --prefix -j prints records" \
    "$(raftctl get --prefix app/ -j | jq .mod_rev | flat)" '1;2;'
is "get --prefix reads an old revision" \
    "$(raftctl get --prefix --values --rev=1 app | flat)" '1;'
must_fail "get --prefix exits with 1 if no key matches" 1 \
    raftctl get --prefix none/
must_fail "get --values requires --prefix" 64 raftctl get --values apple
is "get adds no newline in a pipe" "$(raftctl get apple | flat)" 3
if [ -n "$python" ]; then
	ok "get adds only a missing newline on a terminal" \
	    "$python" "$top/tests/common/terminal.py" \
	    "$(printf '3\r\ntwo\r\nlines\r\n3end')" -- sh -c 'raftctl get apple
	    raftctl get app/b; raftctl get -o raw apple; echo end'
else
	skip "get adds only a missing newline on a terminal" "no python"
fi

# ---- ttl --------------------------------------------------------------------

raftctl put --ttl 10m app/up here
like "ttl prints the remaining seconds" "$(raftctl ttl app/up)" '[56]??'
is "ttl -j prints the lease" \
    "$(raftctl ttl -j app/up | jq -c '[.ttl_ms, .lease]')" \
    "$(raftctl get -j app/up | jq -c '[600000, .lease]')"
is "ttl prints 'forever' for a permanent key" "$(raftctl ttl apple)" forever
must_fail "ttl exits with 1 for a missing key" 1 raftctl ttl none
has_aged() { [ "$(raftctl ttl app/up)" -lt 600 ]; }
ok "the remaining time decreases in an idle cluster" wait_for 30 has_aged

raftctl put t value
is "ttl KEY TIME prints nothing" "$(raftctl ttl t 10m)" ""
like "ttl KEY TIME keeps the value" "$(raftctl get t) $(raftctl ttl t)" \
    'value [56]??'
is "ttl -j KEY TIME prints the new lease" \
    "$(raftctl ttl -j t 1h | jq -c '[.ttl_ms, .lease]')" \
    "$(raftctl get -j t | jq -c '[3600000, .lease]')"
is "the previous lease of the key ends" "$(raftctl lease ls | wc -l)" 2
raftctl ttl t forever
raftctl ttl t forever
is "ttl KEY forever removes the lease, and writes only once" \
    "$(raftctl get -j t | jq -c '[.value, .lease, .version]')" '["value",null,4]'
raftctl ttl t 100ms
has_expired() { [ "$(raftctl ls --count t)" = 0 ]; }
ok "the key expires after its new time" wait_for 30 has_expired
for time in 1m forever; do
	must_fail "ttl KEY $time exits with 1 for a missing key" 1 \
	    raftctl ttl t $time
done
ok "ttl creates no key" has_expired
must_fail "ttl refuses a time without a unit" 64 raftctl ttl apple 60

# ---- export -----------------------------------------------------------------

echo '{"key_b64":"YXBwL/8A","value_b64":"AP8="}' | raftctl import
raftctl -o text export app/ >"$T/app"
is "export marks the keys with a lease" \
    "$(jq -r 'select(.lease).key' "$T/app")" app/up
is "export --rev reads an old revision" \
    "$(raftctl export --rev 1 | jq -c '[.key, .last]')" '["app/a",true]'
must_fail "export refuses an encoding that import cannot read" 64 \
    raftctl export --encoding hex
raftctl get --prefix -0 app/ >"$T/before"
raftctl del --prefix app/
raftctl import --skip-leased "$T/app"
must_fail "import --skip-leased omits a key with a lease" 1 raftctl get app/up
is "import restores the remaining time of a key, silently" \
    "$(raftctl import "$T/app" 2>&1; raftctl ttl -j app/up | jq .ttl_ms)" \
    "$(jq 'select(.lease).remaining_ms' "$T/app")"
raftctl get --prefix -0 app/ >"$T/after"
ok "import restores the exported bytes" cmp "$T/before" "$T/after"

# The first page fills the pipe, so the export pauses before its second page.
seq 1000 3499 | jq -c '{key: "n/\(.)", value: ("old " * 40)}' | raftctl import
list_during() { # LISTING COMMAND...
	listing=$1
	shift
	{
		# shellcheck disable=SC2086 # words
		TMPDIR=${spool-$T} raftctl $listing n/ 2>"$T/err"
		echo $? >"$T/status"
	} | {
		IFS= read -r line
		"$@" >"$T/out"
		printf '%s\n' "$line"
		cat
	} >"$T/n"
}
list_during export raftctl put n/3499 new
is "export prints all pages at one revision" \
    "$(grep -c '"old ' "$T/n") $(cat "$T/status")" "2500 0"
compact() { raftctl compact "$(raftctl put -j n/3499 newer | jq .rev)"; }
reads() { raftctl status -j | jq .requests.reads; }
has_read() { [ "$(reads)" -ge "$1" ]; }
# The three pages are read although the output is not.
compact_late() { wait_for 30 has_read "$1" && compact; }
for words in 'ls -j' 'get --prefix' export; do
	# shellcheck disable=SC2086 # words
	raftctl $words n/ >"$T/direct"
	list_during "$words" compact_late $(($(reads) + 3))
	is "$words reads ahead of a slow reader" "$(cat "$T/status" "$T/err")" 0
	ok "$words gives that reader the same bytes" cmp "$T/direct" "$T/n"
	spool=$T/none
	list_during "$words" compact
	spool=$T
	like "$words fails if its revision is discarded" \
	    "$(cat "$T/status" "$T/err")" '75*list is incomplete*'
done
must_fail "import exits with 65 after a failed export" 65 raftctl import "$T/n"
like "the error names the failed export" "$(cat "$T/err")" '*export has failed*'
raftctl -t 200ms -s "unix:$T/none" export >"$T/part" 2>"$T/err"
must_fail "import notices an export that has failed before its first key" 65 \
    raftctl import "$T/part"
like "the error names that export, too" "$(cat "$T/err")" '*export has failed*'
ok "import accepts the export of an empty prefix" \
    sh -c 'raftctl export none/ | raftctl import'
like "import warns about an export without its last line" \
    "$(head -n 1 "$T/n" | raftctl import 2>&1; echo $?)" '*lacks the last line*0'

seq 2500 | sed "s/\$/ $(printf %200s x)/" | raftctl job add q >/dev/null
{ TMPDIR=$T/none raftctl job ls q 2>"$T/err"; echo $? >"$T/status"; } |
    { read -r line && compact >"$T/out"; cat >"$T/out"; }
is "job ls fails if its revision is discarded" "$(cat "$T/status")" 75

# ---- import --prune ---------------------------------------------------------

refused() { # NAME FILE PREFIX CAUSE
	count=$(raftctl ls --count "$3")
	must_fail "import --prune refuses $1" 65 raftctl import --prune "$3" "$2"
	like "the error explains $1" "$(cat "$T/err")" "*$4*"
	is "import deletes nothing after $1" "$(raftctl ls --count "$3")" "$count"
}
refused "a failed export" "$T/n" n/ 'is truncated'
jq -s reverse "$T/n" >"$T/part"
refused "a failed export in an array" "$T/part" n/ 'export has failed'
refused "an empty input" /dev/null app/ 'contains no key'
refused "the export of another prefix" "$T/app" n/ "begins with 'n/'"
head -n 1 "$T/app" >"$T/part"
refused "a missing last line" "$T/part" app/ 'is truncated'
echo '{"key":"app/a","value":"1"}' >"$T/part"
refused "lines without an end mark" "$T/part" app/ 'JSON array'
echo '[{"key":"app/a","value":"1"},' >"$T/part"
refused "an open array" "$T/part" app/ "no closing"
must_fail "import refuses an empty prefix" 64 raftctl import --prune '' "$T/app"

raftctl put app/extra 1
raftctl put app/a changed
raftctl del app/b
is "import -n prints the keys to be deleted" \
    "$(raftctl import -n --skip-leased --prune app/ "$T/app" 2>"$T/err")" app/extra
is "import -n shows all changes" "$(cut -d ' ' -f 2- "$T/err" | flat)" \
    "would change 'app/a';would add 'app/b';would delete 'app/extra';"
is "import --changes prints records" \
    "$(raftctl import -n --changes --skip-leased --prune app/ "$T/app" |
    jq -r '.action, .key' | xargs)" "change app/a add app/b delete app/extra"
is "import -n changes nothing" \
    "$(raftctl get app/a) $(raftctl get app/extra)" "changed 1"
is "import --prune counts the keys" \
    "$(raftctl import -j --skip-leased --prune app/ "$T/app" |
    jq -c '[.keys, .leased, .added, .changed, .unchanged, .deleted]')" \
    '[3,1,1,1,1,1]'
raftctl get --prefix -0 app/ >"$T/after"
ok "import --prune restores the exported state" cmp "$T/before" "$T/after"
is "import --prune keeps the keys outside the prefix" "$(raftctl get apple)" 3
before=$(raftctl status -j | jq -c '[.rev, .requests.writes]')
is "a repeated import changes nothing" \
    "$(raftctl import --changes --skip-leased --prune app/ "$T/app")" ""
is "an import without changes reports the current revision" \
    "$(printf '{"key":"app/a","value":"%s"}\n' default 1 | raftctl import -j |
    jq .rev)" "$(echo "$before" | jq '.[0]')"
is "a repeated import sends no write, also for a key that occurs twice" \
    "$(raftctl status -j | jq -c '[.rev, .requests.writes]')" "$before"
raftctl import --permanent "$T/app"
is "import --permanent removes the lease of a key with the same value" \
    "$(raftctl ttl app/up)" forever
jq -s 'map(select(.last | not))' "$T/app" | raftctl import --prune app/
is "import --prune accepts an export that was filtered into an array" \
    "$? $(raftctl ls app/ | xargs)" "0 app/a app/b app/up"
seq 1 100 | jq -c '{key: ("long " * 400 + "\(.)"), value: ""}' | raftctl import
echo '[{"key":"n/2000","value":"1"}]' | raftctl import --prune-all
is "import --prune-all deletes many keys" "$(raftctl ls | head -n 3)" n/2000

# ---- Consul -----------------------------------------------------------------

cat >"$T/consul" <<'END'
[
	{"key": "c/", "flags": 0, "value": ""},
	{"key": "c/a", "flags": 16210313421097356768, "value": "NQ=="},
	{"key": "c/b", "flags": 0, "value": "Ng==", "namespace": "default"},
	{"key": "c/c", "flags": 0, "value": "Nw==", "owner": "not Consul"}
]
END
must_fail "an edited object of Consul fails the import" 65 \
    raftctl import "$T/consul"
is "import decodes only the values of Consul" \
    "$(raftctl get --prefix --values c/ | flat)" ';5;6;Nw==;'
like "the error names the edited object" "$(cat "$T/err")" \
    '*1 objects look like base64*line 5*'
like "import -j reports quoted flags, too" "$(echo '[{"key": "c/d",
    "flags": "0", "value": "OA=="}]' | raftctl import -j 2>&1)" '*not decoded*'
is "import does not warn about an array of text" "$(echo '[{"key": "c/d",
    "value": "8080"}]' | raftctl import 2>&1)" ""
echo '{"key":"c/a","flags":0,"value":"NQ=="}' | raftctl import 2>"$T/err"
is "import does not decode JSON lines that have flags" "$(raftctl get c/a)" NQ==
like "import reports such lines" "$(cat "$T/err")" '*not decoded*'
is "import does not warn about lines that a script has decoded" \
    "$(printf '{"key":"c/d","flags":0,"value":"%s"}\n' 8080 a.b |
	raftctl import 2>&1)" ""
ok "import accepts keys of etcd that a script has decoded" \
    raftctl import <<'END'
{"key":"c/ab","create_revision":2,"value":"1"}
{"key":"c/a.b","create_revision":3,"value":"2"}
END
echo '[{"key":"c/a","flags":0,"value":"plain text!"}]' >"$T/consul"
must_fail "import refuses invalid base64 from Consul" 65 \
    raftctl import "$T/consul"
end
