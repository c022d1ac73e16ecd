#!/bin/sh
# test_loadgen_explain.sh: loadgen check explains each kind of violation, as
# text and on a page.
. "$(dirname "$0")/../../common/lib.sh"

# Print lines of a history.  Values are JSON.
call() { # PROCESS F VALUE
	printf '{"process":%s,"type":"invoke","f":"%s","key":"k","value":%s}\n' \
	    "$1" "$2" "$3"
}
reply() { # PROCESS TYPE [MEMBERS]
	printf '{"process":%s,"type":"%s"%s}\n' "$1" "$2" "${3:+,$3}"
}
write() { # F VALUE [MEMBERS]
	call 1 "$1" "$2"
	reply 1 ok "${3-}"
}
get() { # VALUE [MEMBERS]
	call 2 get null
	reply 2 ok "\"value\":$1${2:+,$2}"
}
# Print the explanation of the history in the file h.
explain() { # [OPTIONS]
	loadgen check -o text "$@" "$T/h" | sed -n 3p
}

{
	for i in $(seq 200); do
		write put "\"$i\""
		get "\"$i\""
	done
	get '"3"'
	write put '"late"'
} >"$T/h"
is "check -o text reduces a stale read to three operations" \
    "$(loadgen check -o text --html "$T/page" "$T/h" | sed 1,2d)" \
    'Stale read: [A] wrote "3". Later, [B] wrote "200" and completed before [C] began. Yet [C] read "3". No write could have restored the old value in between.
  [A] put "3" -> ok (process 1, lines 9 to 10)
  [B] put "200" -> ok (process 1, lines 797 to 798)
> [C] get -> "3" (process 2, lines 801 to 802)'
is "the page draws the three operations in order, each with its role" \
    "$(sed -n 's/^<div class="op \([a-z]*\)".*<rect x="\([0-9]*\)".*/\1 \2/p' \
    "$T/page" | tr '\n' ' ')" "context 83 in 415 bad 747 "
like "the page explains the violation before the picture" \
    "$(sed 's/<[^>]*>//g' "$T/page" | tr '\n' ' ')" \
    '*Stale read on key "k" A wrote "3". Later, B *A put "3"*omits 399 other*'

{ write put '"a"'; get null; } >"$T/h"
like "check explains a lost write" "$(explain)" \
    'Lost write: ?A? wrote "a" and * Yet ?B? found no key. *'
get '"x"' >"$T/h"
like "check explains a value without a write, and suggests --initial any" \
    "$(explain)" 'Value that was never written: ?A? read "x", *--initial any.'
{ write put '"a"'; get '"x"'; } >"$T/h"
like "check explains why the initial value does not help" \
    "$(explain --initial any)" '*cannot be the initial value, because ?A? wrote*'
{ call 1 put '"x"'; reply 1 fail; get '"x"'; } >"$T/h"
like "check explains the value of a failed write" "$(explain)" \
    'Value of a failed write: *?A? tried to write it but failed*'
{ get '"x"'; write put '"x"'; } >"$T/h"
like "check explains a read from the future" "$(explain)" \
    'Value seen before it was written: *?B? writes that value, but began*'
{ call 3 put '"x"'; get '"x"'; write put '"a"'; get '"x"'; } >"$T/h"
like "check explains a write that took effect twice" "$(explain)" \
    'Old state returned: ?B? read "x". Later, ?C? wrote "a". *Only ?A? wrote*'
{
	write put '"a"'
	call 3 cas '["a","b"]'
	write cas '["a","c"]'
	reply 3 ok
} >"$T/h"
like "check explains two successful cas of one value" "$(explain)" \
    'Double compare-and-swap: *"a" to "c", and *"a" to "b". *Only ?A? wrote*'
{ write put '"a"'; write put '"b"'; write cas '["a","c"]'; } >"$T/h"
like "check explains a cas on a stale value" "$(explain)" \
    'Compare-and-swap on a stale value: ?A? wrote "a". Later, ?B? wrote "b" *'
{ write put '"a"'; write put '"b"'; write cas '["b","c"]'; get '"a"'; } >"$T/h"
like "check says that it omits the write whose value a cas expected" \
    "$(explain)" '*wrote "a". Other writes, not shown here, * from "b" to "c"*'
{ write append '"a"'; get null; write put '"a"'; get '"a"'; } >"$T/h"
like "--initial any rejects a missing key after an append" \
    "$(explain --initial any)" 'Lost write: ?A? appended "a" *'
{ write put '"a"'; write cas '["a","b"]' '"swapped":false'; } >"$T/h"
like "check explains a refused cas" "$(explain)" \
    'Wrongly refused compare-and-swap: ?A? wrote "a" *?B? was refused*'
{
	call 3 put '"a"'
	write put '"b"'
	reply 3 ok
	call 3 get null
	get '"a"'
	reply 3 ok '"value":"b"'
} >"$T/h"
like "check explains concurrent reads that disagree" "$(explain)" \
    'Reads that disagree: ?D? read "a", but ?C? read "b". *'
{ for v in a b c; do write append "\"$v\""; done; get '"ac"'; } >"$T/h"
like "check explains a missing append" "$(explain)" \
    'Missing append: ?A? appended "b" *'
{ for v in a b c; do write append "\"$v\""; done; get '"bac"'; } >"$T/h"
like "check explains appends in the wrong order" "$(explain)" \
    'Appends in the wrong order: ?A? appended "a". Later, ?B? appended "b" *'
{
	write put '"a"'
	for v in b c d; do write append "\"$v\""; done
	get '"abbcd"'
} >"$T/h"
like "check describes other violations in general terms" "$(explain)" \
    '*: The result of ?E? contradicts ?A?. No order * ?B? took effect twice.'

# Values appear as text, and long values remain distinguishable.
long=$(printf '%0100d' 0)
{ write put "\"${long}1$long\""; write put '"\u20ac\u001b\""'
    get "\"${long}1$long\""; } >"$T/h"
like "check shortens long values and escapes control characters" "$(explain)" \
    "*0...0*\" (201 bytes, hash *wrote \"$(printf '\342\202\254')\\\\x1b\\\\\"\" *"

# --order
{ get '"a"' '"rev":7'; write put '"b"' '"rev":9'; get '"b"' '"rev":9'; } >"$T/h"
must_fail "--order rejects a value from before the history by default" 1 \
    loadgen check --order "$T/h"
ok "--order --initial any accepts a value from before the history" \
    loadgen check --order --initial any "$T/h"
{ get '"a"' '"rev":7'; get '"b"' '"rev":7'; } >"$T/h"
must_fail "--order --initial any rejects two different initial values" 1 \
    loadgen check --order --initial any "$T/h"
{ write put '"a"' '"rev":5'; get '"a"' '"rev":4'; } >"$T/h"
like "--order shows both revisions that contradict each other" \
    "$(loadgen check --order -o text "$T/h" | sed 1,2d)" \
    'Contradictory revisions: *  ?A? put*revision 5)*> ?B? get*revision 4)'

end
