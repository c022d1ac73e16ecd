#!/bin/sh
# test_loadgen_check.sh: the command line of loadgen check: verdicts, exit
# status, JSON output and the HTML page.
. "$(dirname "$0")/../../common/lib.sh"

# Print lines of a history.
call() {
	printf '{"process":%s,"type":"invoke","f":"%s","key":"k","value":%s}\n' \
	    "$1" "$2" "$3"
}
completed() {
	printf '{"process":%s,"type":"%s"%s}\n' "$1" "$2" "${3-}"
}
put() {
	call 1 put "$1"
	completed 1 ok "${2-}"
}
get() {
	call 1 get null
	completed 1 ok ",\"value\":$1${2-}"
}

{
	put '"a"'
	get '"a"'
	call 2 cas '["a","b"]'
	completed 2 info
	get '"b"'
} >"$T/good"
{
	cat "$T/good"
	get '"a"'
} >"$T/bad"

ok "check of a good history exits with 0" loadgen check "$T/good"
is "check prints the verdict and the counts of a good history" \
    "$(loadgen check "$T/good" | jq -c \
    '[.verdict,.mode,.ops,.keys,.keys_undecided,.limit,.detail]')" \
    '["ok","search",4,1,0,null,null]'
is "check reads a history from standard input" \
    "$(loadgen check - <"$T/good" | jq -r .verdict)" ok

must_fail "check of a bad history exits with 1" 1 loadgen check "$T/bad"
loadgen check "$T/bad" >"$T/json"
is "check prints one JSON object on one line" \
    "$(wc -l <"$T/json" | tr -d ' ')" 1
is "check prints the key and line of a violation" \
    "$(jq -c '[.verdict,.detail.key,.detail.line]' "$T/json")" \
    '["violation","k",10]'
is "check prints the operations that conflict" \
    "$(jq -c '[.detail.window[]|[.f,.value,.type]]' "$T/json")" \
    '[["cas",["a","b"],"info"],["get","b","ok"],["get","a","ok"]]'
is "a printed operation has the expected fields" \
    "$(jq -c '.detail.window[0]|keys' "$T/json")" \
    '["complete_line","complete_time","f","invoke_line","invoke_time","process","rev","swapped","type","value"]'
like "check -o text prints the violation as text" \
    "$(loadgen check -o text "$T/bad")" \
    'violation: 5 operations, 1 keys*key "k": *'
is "RAFT_OUTPUT sets the output format" \
    "$(RAFT_OUTPUT=text loadgen check "$T/good" | cut -d: -f1)" ok
is "-j overrides RAFT_OUTPUT" \
    "$(RAFT_OUTPUT=text loadgen check -j "$T/good" | jq -r .verdict)" ok

# Keys and values that are not UTF-8.
{
	printf '{"process":1,"type":"invoke","f":"get","key_b64":"/w=="}\n'
	printf '{"process":1,"type":"ok","value_b64":"/g=="}\n'
} >"$T/bytes"
is "check prints bytes that are not UTF-8 as base64" \
    "$(loadgen check "$T/bytes" |
    jq -c '[.detail.key_b64,.detail.window[0].value_b64]')" '["/w==","/g=="]'

# Values from before the history.
get '"old"' >"$T/old"
must_fail "check rejects a value from before the history by default" 1 \
    loadgen check "$T/old"
ok "--initial any accepts a value from before the history" \
    loadgen check --initial any "$T/old"
ok "--model register accepts a history without keys" sh -c \
    'sed "s/\"key\":\"k\",//" "$1" | loadgen check --model register -' _ \
    "$T/good"

# --order sorts the operations by the revisions that the servers returned.
{
	put '"a"' ',"rev":3'
	put '"b"' ',"rev":4'
	get '"b"' ',"rev":4'
} >"$T/claimed"
{
	put '"a"' ',"rev":3'
	put '"b"' ',"rev":3'
} >"$T/twice"
ok "check --order accepts a legal order of revisions" \
    loadgen check --order "$T/claimed"
sed '1,2s/$/\n/' "$T/claimed" >"$T/blanks"
ok "check --order ignores blank lines" loadgen check --order "$T/blanks"
must_fail "check --order of two writes with one revision exits with 1" 1 \
    loadgen check --order "$T/twice"
is "check --order reports two writes with one revision" \
    "$(loadgen check --order "$T/twice" | jq -r .detail.why)" \
    "two writes report the same revision"
must_fail "check --order of a history without revisions exits with 75" 75 \
    loadgen check --order "$T/good"

# The HTML page.
{
	put '"<script>alert(1)</script>"'
	get '"&\u0007\u20ac"'
} >"$T/markup"
must_fail "check --html of a bad history exits with 1" 1 \
    loadgen check --html "$T/page.html" "$T/markup"
ok "the page has a drawing" grep -q '<svg' "$T/page.html"
ok "the page has a dark mode" grep -q 'prefers-color-scheme:dark' "$T/page.html"
ok "the page escapes values of the history" \
    grep -q '&#60;script&#62;' "$T/page.html"
ok "the page has no script and loads no external resources" sh -c \
    '! grep -qiE "<script|src=|@import|url\(" "$1"' _ "$T/page.html"
is "the page is plain ASCII" \
    "$(LC_ALL=C tr -d '\n\040-\176' <"$T/page.html")" ""
ok "the page of a good history shows the verdict ok" sh -c \
    'loadgen check --html "$1" "$2" && grep -q ">ok<" "$1"' _ \
    "$T/good.html" "$T/good"
is "--html - prints only the page on standard output" \
    "$(loadgen check --html - \
    "$T/good" | sed -n '1p;$p' | tr '\n' ' ')" \
    "$(sed -n '1p;$p' "$T/page.html" | tr '\n' ' ')"
cp "$T/good" "$T/other"
must_fail "check --html refuses to overwrite a history" 73 \
    loadgen check --html "$T/other" "$T/good"
must_fail "check --html into a missing directory exits with 73" 73 \
    loadgen check --html "$T/no/page.html" "$T/good"

# Errors.
echo nonsense >>"$T/bad"
must_fail "check of a malformed history exits with 65" 65 \
    loadgen check -o text "$T/bad"
like "the error contains the line number" \
    "$(cat "$T/err")" "loadgen: '*': line 11: *"
loadgen check -j "$T/bad" 2>"$T/err"
is "check -j prints the error as JSON" \
    "$(jq -c '[.error.code,.error.exit]' "$T/err")" \
    '["BAD_DATA",65]'
must_fail "check of a missing file exits with 66" 66 loadgen check "$T/none"
must_fail "check of a directory exits with 66" 66 loadgen check "$T"
must_fail "check without a history exits with 64" 64 loadgen check
must_fail "check of two histories exits with 64" 64 \
    loadgen check "$T/good" "$T/good"
must_fail "check with an unknown option exits with 64" 64 \
    loadgen check --frob "$T/good"
must_fail "check with a --max-time without a unit exits with 64" 64 \
    loadgen check --max-time 5 "$T/good"
must_fail "check with an unknown model exits with 64" 64 \
    loadgen check --model queue "$T/good"

# A history that takes too long to check: 65 concurrent cas operations that all
# succeed, each from one of seven values to one of the next three.  An order of
# them is a walk over all edges of a graph.  One extra edge from "a" makes such
# a walk impossible.
awk 'BEGIN {
	v = "abcdefg"
	for (i = 0; i < 63; i++)
		edge[i] = substr(v, i % 7 + 1, 1) "\",\"" \
		    substr(v, (i % 7 + 1 + int(i / 7) % 3) % 7 + 1, 1)
	edge[63] = "a\",\"d"
	edge[64] = "a\",\"c"
	print "{\"process\":99,\"type\":\"invoke\",\"key\":\"k\"," \
	    "\"f\":\"put\",\"value\":\"a\"}"
	print "{\"process\":99,\"type\":\"ok\"}"
	for (i = 0; i < 65; i++)
		printf "{\"process\":%d,\"type\":\"invoke\",\"key\":\"k\"," \
		    "\"f\":\"cas\",\"value\":[\"%s\"]}\n", i, edge[i]
	for (i = 0; i < 65; i++)
		printf "{\"process\":%d,\"type\":\"ok\"}\n", i
}' >"$T/hopeless"
must_fail "check exits with 75 after --max-time" 75 \
    loadgen check --max-time 300ms "$T/hopeless"
is "check prints that --max-time ended the search" \
    "$(jq -c '[.verdict,.limit,.keys_undecided]' "$T/out")" \
    '["undecided","max-time",1]'
must_fail "check exits with 75 at --max-mem" 75 \
    loadgen check --max-mem 16M "$T/hopeless"
is "check prints that --max-mem ended the search" \
    "$(jq -c '[.verdict,.limit,.keys_undecided]' "$T/out")" \
    '["undecided","max-mem",1]'
# One of many writes with unknown outcome is read, replaced, and read again much
# later.  The report starts at the first read.
awk 'function op(f, asked, told) {
	printf "{\"process\":0,\"type\":\"invoke\",\"f\":\"%s\",\"key\":" \
	    "\"k\"%s}\n{\"process\":0,\"type\":\"ok\"%s}\n", f, asked, told
}
BEGIN {
	v = ",\"value\":"
	for (i = 1; i <= 120000; i++)
		printf "{\"process\":%d,\"type\":\"invoke\",\"f\":\"put\"," \
		    "\"key\":\"k\",\"value\":\"%d\"}\n", i, i
	op("put", v "\"a\"", "")
	op("get", "", v "\"a\"")
	op("get", "", v "\"5\"")
	op("put", v "\"a\"", "")
	for (i = 1; i <= 120000; i++)
		op("get", "", v "\"a\"")
	op("get", "", v "\"5\"")
}' >"$T/late"
if [ "${build##*/}" = gcc ] || [ "${build##*/}" = clang ]; then
	must_fail "check finds a late second effect of a write in 10 s" 1 \
	    sh -c 'ulimit -t 10 && exec loadgen check "$1"' - "$T/late"
	is "the report has only the write that took effect twice" \
	    "$(jq -c '[.detail.window[] |
	    select(.f == "put" and .value != "a").value]' "$T/out")" '["5"]'
else
	skip "a late second effect of a write" "sanitizers take their time"
fi
must_fail "check of an empty history exits with 75" 75 loadgen check /dev/null
printf '%s\n' '{"process":1,"type":"invoke","f":"get","key":"k"}' \
    '{"process":1,"type":"fail"}' >"$T/failed"
must_fail "check of a history without a success exits with 75" 75 \
    loadgen check "$T/failed"
is "check of a history without a success prints 'undecided'" \
    "$(jq -r .verdict "$T/out")" undecided
{
	cat "$T/failed"
	put '"a"'
	call 2 get null
} >"$T/unread"
is "check counts the outcomes of a history that ends early" \
    "$(loadgen check "$T/unread" |
    jq -c '[.verdict,.succeeded,.failed,.unknown,.has_read]')" \
    '["ok",1,1,1,false]'
like "check -o text says that no read succeeded" \
    "$(loadgen check -o text "$T/unread")" \
    'ok: *1 succeeded, 1 failed, 1 with unknown outcome*no read succeeded*'
{
	put '"a"' ',"rev":7'
	put '"b"' ',"rev":7'
} >"$T/lost"
must_fail "without a read, the revisions still show a lost write" 1 \
    loadgen check "$T/lost"
is "check notices a successful read" \
    "$(loadgen check "$T/good" | jq .has_read)" true
head -c -9 "$T/good" >"$T/cut"
must_fail "check of a history that ends within a line exits with 65" 65 \
    loadgen check "$T/cut"
must_fail "check with too little memory for the file exits with 75" 75 \
    loadgen check --max-mem 1K "$T/good"

end
