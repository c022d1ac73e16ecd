#!/bin/sh
# test_calls.sh: loadgen check verifies histories of complete requests and
# responses.  Such histories can show violations that span several keys.
. "$(dirname "$0")/../../common/lib.sh"

# Write a history from a short form.  "1 put PARAMS" is a request of process 1
# and "1 = RESULT" its answer.  "1 ?" means outcome unknown, "1 !" means
# refused, and "+ N" lets N ms pass.  Each line takes a millisecond.
calls() {
	awk '
	BEGIN { ms = 10000000 }
	$1 == "+" { ms += $2; next }
	{
		ms++
		p = $1
		what = $2
		$1 = $2 = ""
		sub(/^ */, "")
		printf "{\"time\":%d000000,\"process\":%s,\"type\":", ms, p
		if (what == "=")
			printf "\"ok\",\"result\":%s}\n", $0
		else if (what == "?" || what == "!")
			printf "\"%s\"}\n", what == "?" ? "info" : "fail"
		else
			printf "\"invoke\",\"method\":\"%s\",\"params\":%s}\n",
			    what, $0
	}' >"$T/h"
}
good() { # NAME [OPTION...]
	name=$1
	shift
	calls
	ok "loadgen check accepts $name" loadgen check "$@" "$T/h"
}
bad() { # NAME WHY
	calls
	is "loadgen check rejects $1" \
	    "$(loadgen check -j "$T/h" 2>&1 | jq -r '.detail.why // .')" \
	    "$2"
}
refused() { # NAME WHY
	calls
	must_fail "loadgen check refuses $1" 65 loadgen check -o text "$T/h"
	like "the error gives the line and the reason for $1" \
	    "$(cat "$T/err")" "loadgen: '*': line $2"
}

yes='"succeeded":true,"prev":null'
a1='{"key":"a","value":"x","mod_rev":1,"create_rev":1,"version":1,"lease":0}'
a2='{"key":"a","value":"y","mod_rev":2,"create_rev":1,"version":2,"lease":0}'
b3='{"key":"b","value":"z","mod_rev":3,"create_rev":3,"version":1,"lease":0}'
two="1 put [\"a\",\"x\"]
1 = {\"rev\":1,$yes}
1 put [\"a\",\"y\"]
1 = {\"rev\":2,$yes}"
three="$two
1 put [\"b\",\"z\"]
1 = {\"rev\":3,$yes}"

good "a read of the last value" <<END
$two
2 get ["a",{"state":true}]
2 = {"rev":2,"time":5,"record":$a2}
END
is "loadgen check prints the verdict and the number of calls" \
    "$(loadgen check "$T/h" |
    jq -c '[.verdict,.mode,.ops,.keys,.detail]')" '["ok","order",3,1,null]'
bad "a read of an overwritten value" \
    "a record is older than the last change of its key" <<END
$two
2 get ["a",{"state":true}]
2 = {"rev":2,"time":5,"record":$a1}
END
is "the report lists the calls of the violation" "$(loadgen check "$T/h" |
    jq -c '[.detail.key,.detail.line,[.detail.window[]|[.f,.invoke_line]]]')" \
    '["a",6,[["put",3],["get",5]]]'
like "-o text prints the violation and its calls" \
    "$(loadgen check -o text "$T/h" | tr '\n' ' ')" \
    'violation: 3 operations*key "a": a record is older*> process 2: get, *'
bad "a read at an older revision" \
    "the revision of a response is lower than that of an earlier response" <<END
$two
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
END
good "a stale read at an older revision" <<END
$two
2 get ["a",{"state":true,"read":"stale"}]
2 = {"rev":1,"time":5,"record":$a1}
END
bad "a later put with a lower revision" \
    "a change does not have a higher revision than an earlier response reported" \
    <<END
1 put ["a","x"]
1 = {"rev":5,$yes}
2 put ["b","y"]
2 = {"rev":4,$yes}
END
bad "a read of a value that no client wrote" "no client wrote this record" <<END
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
END
ok "--initial any accepts a value from before the history" \
    loadgen check --initial any "$T/h"
good "keys that may have existed before the history" --initial any <<END
1 delete ["a"]
1 = {"rev":9,"succeeded":true,"deleted":1}
1 put ["b","x"]
1 = {"rev":10,$yes}
2 get ["b",{"state":true}]
2 = {"rev":10,"time":5,"record":{"key":"b","value":"x","mod_rev":10,"create_rev":4,"version":3,"lease":0}}
1 txn [{"if":[{"key":"c","exists":false}],"then":[{"del":{"key":"b"}}]}]
1 = {"rev":10,"succeeded":false,"results":[]}
1 txn [{"if":[{"key":"d","mod_rev":7}],"then":[{"del":{"key":"b"}}]}]
1 = {"rev":11,"succeeded":true,"results":[{"deleted":1}]}
END
good "a watch that reports changes from before the history" --initial any <<END
1 watch.next ["",{"prefix":true,"since":3}]
1 = {"rev":8,"events":[{"type":"put","rev":4,"key":"a","value":"o","create_rev":4,"version":1,"lease":0},{"type":"delete","rev":5,"key":"a","value":null},{"type":"put","rev":7,"key":"b","value":"o","create_rev":2,"version":5,"lease":0}]}
2 get ["a",{"state":true}]
2 = {"rev":8,"time":5,"record":null}
END
good "a key that expires with a lease from before the history" \
    --initial any <<END
1 get ["b",{"state":true}]
1 = {"rev":8,"time":5,"record":null}
1 watch.next ["a",{"since":8}]
1 = {"rev":9,"events":[{"type":"expire","rev":9,"key":"a","value":null}]}
2 get ["a",{"state":true}]
2 = {"rev":9,"time":5,"record":null}
END
good "a put that replaces a key from before the history" --initial any <<END
2 get ["a",{"state":true}]
2 = {"rev":8,"time":5,"record":null}
1 put ["b","x"]
1 = {"rev":9,$yes}
1 txn [{"if":[{"key":"b","version":0}]}]
1 = {"rev":9,"succeeded":false,"results":[]}
END
good "a deletion of a value that only a stale read returned" --initial any <<END
3 watch.next ["a",{"since":3}]
3 = {"rev":8,"events":[{"type":"put","rev":4,"key":"a","value":"o","create_rev":4,"version":1,"lease":0},{"type":"delete","rev":5,"key":"a","value":null}]}
2 get ["a",{"state":true,"read":"stale"}]
2 = {"rev":4,"time":5,"record":{"key":"a","value":"o","mod_rev":4,"create_rev":4,"version":1,"lease":0}}
2 get ["a",{"state":true}]
2 = {"rev":8,"time":5,"record":null}
END
calls <<END
3 watch.next ["a",{"since":3}]
3 = {"rev":8,"events":[{"type":"put","rev":4,"key":"a","value":"o","create_rev":4,"version":1,"lease":0}]}
2 get ["a",{"state":true,"read":"stale"}]
2 = {"rev":4,"time":5,"record":{"key":"a","value":"o","mod_rev":4,"create_rev":4,"version":1,"lease":0}}
2 get ["a",{"state":true}]
2 = {"rev":8,"time":5,"record":null}
END
must_fail "--initial any rejects a deletion that a watch did not report" 1 \
    loadgen check --initial any "$T/h"
calls <<END
2 get ["a",{"state":true}]
2 = {"rev":2,"time":5,"record":$a1}
2 get ["a",{"state":true}]
2 = {"rev":2,"time":5,"record":null}
END
must_fail "--initial any rejects a deletion without a new revision" 1 \
    loadgen check --initial any "$T/h"

# Calls with an unknown outcome.
good "a read of a put with unknown outcome" <<END
1 put ["a","x"]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
END
good "a put with unknown outcome that had no effect" <<END
1 put ["a","x"]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":null}
END
bad "a read of a refused put" "a refused write took effect" <<END
1 put ["a","x"]
1 !
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
END
bad "a read of a value before its put" \
    "a record was read before it was written" <<END
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
1 put ["a","x"]
1 ?
END
good "a deletion by a delete with unknown outcome" <<END
$two
1 delete ["a"]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":3,"time":5,"record":null}
END
bad "two deletions by one delete" \
    "a response treats an existing key as absent" <<END
$two
1 delete ["a"]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":3,"time":5,"record":null}
3 put ["a","z"]
3 = {"rev":4,$yes}
2 get ["a",{"state":true}]
2 = {"rev":4,"time":5,"record":null}
END
bad "two deletions by one delete, with a free revision" \
    "a response treats an existing key as absent" <<END
$two
1 delete ["a"]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":3,"time":5,"record":null}
3 put ["a","z"]
3 = {"rev":4,$yes}
2 get ["a",{"state":true}]
2 = {"rev":6,"time":5,"record":null}
END
good "a retried put that returns its first revision" <<END
1 put ["a","x",{"session":"s","seq":1}]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
1 put ["a","x",{"session":"s","seq":1}]
1 = {"rev":1,$yes,"duplicate":true}
END

# Conditions and transactions.
bad "a successful put with a false condition" \
    "a call succeeded, although a condition was false" <<END
$two
1 put ["a","z",{"if_rev":1}]
1 = {"rev":3,$yes}
END
good "a condition on a put with unknown outcome" <<END
1 put ["a","x"]
1 ?
1 put ["a","y",{"if_rev":1}]
1 = {"rev":2,$yes}
END
bad "a condition on a revision of another key" \
    "a call succeeded, although a condition was false" <<END
1 put ["a","x"]
1 ?
1 put ["b","z"]
1 = {"rev":1,$yes}
1 put ["a","y",{"if_rev":1}]
1 = {"rev":2,$yes}
END
bad "a refused put with a true condition" \
    "a call was refused, although all conditions were true" <<END
$two
1 put ["a","z",{"if_rev":2}]
1 = {"rev":2,"succeeded":false,"prev":$a2}
END
unseen="1 put [\"a\",\"x\"]
1 = {\"rev\":1,$yes}
1 put [\"a\",\"y\"]
1 ?"
good "a condition that is false after an unseen put" <<END
$unseen
1 txn [{"if":[{"key":"a","rev":1}]}]
1 = {"rev":2,"succeeded":false,"results":[]}
END
bad "a refused txn whose own read shows a true condition" \
    "a call was refused, although all conditions were true" <<END
$unseen
1 txn [{"if":[{"key":"a","rev":1}],"else":[{"get":{"key":"a"}}]}]
1 = {"rev":2,"succeeded":false,"results":[$a1]}
END
txn='[{"if":[{"key":"a","rev":2}],"then":[{"put":{"key":"a","value":"p"}},
{"put":{"key":"b","value":"q"}}]}]'
txn=$(printf %s "$txn" | tr -d '\n')
bad "a partly applied transaction" \
    "a response treats an existing key as absent" <<END
$two
1 txn $txn
1 ?
2 list ["",{"limit":9}]
2 = {"rev":3,"more":false,"records":[{"key":"a","value":"p","mod_rev":3,"create_rev":1,"version":3,"lease":0}]}
END
for has in '"mod_rev":2' '"version":2' '"exists":true' '"value":"y"'; do
	good "a true condition on ${has%:*}" <<END
$two
1 txn [{"if":[{"key":"a",$has}],"then":[{"del":{"key":"a"}}]}]
1 = {"rev":3,"succeeded":true,"results":[{"deleted":1}]}
END
done
for has in '"mod_rev":1' '"version":3' '"value":"x"'; do
	bad "a successful txn with a false condition on ${has%:*}" \
	    "a call succeeded, although a condition was false" <<END
$two
1 txn [{"if":[{"key":"a",$has}],"then":[{"del":{"key":"a"}}]}]
1 = {"rev":3,"succeeded":true,"results":[{"deleted":1}]}
END
done

# Equal values, as written by a client that retries.
again="1 put [\"a\",\"x\"]
1 !
1 put [\"a\",\"x\"]
1 ?"
good "a put that succeeded at the second attempt" <<END
$again
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
END
aa='{"key":"a","value":"x","mod_rev":2,"create_rev":1,"version":2,"lease":0}'
good "two of three attempts that took effect" <<END
$again
1 put ["a","x"]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
2 get ["a",{"state":true}]
2 = {"rev":2,"time":5,"record":$aa}
END
bad "one attempt that took effect twice" "a write took effect twice" <<END
$again
2 get ["a",{"state":true}]
2 = {"rev":1,"time":5,"record":$a1}
2 get ["a",{"state":true}]
2 = {"rev":2,"time":5,"record":$aa}
END

# Later reads show the effect of a call with unknown outcome.
good "a txn with unknown outcome that took the else branch" <<END
1 put ["b","o"]
1 ?
1 txn [{"if":[{"key":"b","exists":false}],"then":[{"put":{"key":"a","value":"w"}}],"else":[{"put":{"key":"a","value":"x"}}]}]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":2,"time":5,"record":{"key":"a","value":"x","mod_rev":2,"create_rev":2,"version":1,"lease":0}}
END
good "a deletion that only one of two deletes explains" <<END
$three
1 delete [["a","b"]]
1 ?
1 delete [["a"]]
1 ?
2 watch.next ["",{"prefix":true,"since":3}]
2 = {"rev":4,"events":[{"type":"delete","rev":4,"key":"a","value":null}]}
2 get ["b",{"state":true}]
2 = {"rev":4,"time":5,"record":$b3}
END
good "a deletion by the delete with a true condition" <<END
$two
1 delete ["a",{"if_rev":1}]
1 ?
1 delete ["a",{"if_rev":2}]
1 ?
2 watch.next ["a",{"since":2}]
2 = {"rev":3,"events":[{"type":"delete","rev":3,"key":"a","value":null}]}
END

# A delete of several keys returns the number of deleted keys.
good "a delete that returns the number of existing keys" <<END
$three
1 delete [["a","a","b","c"]]
1 = {"rev":4,"succeeded":true,"deleted":2}
END
for n in 1 3; do
	bad "a delete of two existing keys that returns $n" \
	    "a delete reports a wrong number of deleted keys" <<END
$three
1 delete [["a","b","c"]]
1 = {"rev":4,"succeeded":true,"deleted":$n}
END
done
bad "a delete of two existing keys that returns 0" \
    "a response treats an existing key as absent" <<END
$three
1 delete [["a","b"]]
1 = {"rev":3,"succeeded":true,"deleted":0}
END

# Ranges.
good "lists with a range, a start key and a limit" <<END
$three
2 list ["",{"from":"a","to":"b"}]
2 = {"rev":3,"more":false,"records":[$a2]}
2 list ["",{"after":"a"}]
2 = {"rev":3,"more":false,"records":[$b3]}
2 list ["",{"limit":1}]
2 = {"rev":3,"more":true,"records":[$a2]}
END
bad "a list without its last record" \
    "a response treats an existing key as absent" <<END
$three
2 list [""]
2 = {"rev":3,"more":false,"records":[$a2]}
END
good "a list with a prefix in base64" <<END
$three
2 list [{"b64":"YQ=="}]
2 = {"rev":3,"more":false,"records":[$a2]}
END
bad "a list with a record outside its range" \
    "a response contains a record outside the requested range" <<END
$three
2 list ["",{"to":"b"}]
2 = {"rev":3,"more":false,"records":[$a2,$b3]}
END

# Topics.
t1='{"key":"t/0000000000000001-0000","value":"x","mod_rev":1,"create_rev":1,"version":1,"lease":0}'
t2='{"key":"t/0000000000000001-0001","value":"y","mod_rev":1,"create_rev":1,"version":1,"lease":0}'
good "a list of a topic after its first record" <<END
1 append ["t",["x","y"]]
1 = {"rev":1,$yes}
2 list ["t/",{"after":"t/0000000000000001-0000"}]
2 = {"rev":1,"more":false,"records":[$t2]}
END
bad "a list without the second record of an append" \
    "a response treats an existing key as absent" <<END
1 append ["t",["x","y"]]
1 = {"rev":1,$yes}
2 list ["t/"]
2 = {"rev":1,"more":false,"records":[$t1]}
END
bad "a partly applied append" \
    "a response treats an existing key as absent" <<END
1 append ["t",["x","y"]]
1 ?
2 list ["t/"]
2 = {"rev":1,"more":false,"records":[$t1]}
END

# Watches.
e1='{"type":"put","rev":1,"key":"a","value":"x","create_rev":1,"version":1,"lease":0}'
e2='{"type":"put","rev":2,"key":"a","value":"y","create_rev":1,"version":2,"lease":0}'
good "a watch that reports all changes" <<END
$two
2 watch.next ["",{"prefix":true,"since":0}]
2 = {"rev":2,"events":[$e1,$e2]}
2 watch.next ["b",{"since":0}]
2 = {"rev":2,"events":[]}
END
bad "a watch that misses a change" "a watch missed a change" <<END
$two
2 watch.next ["",{"prefix":true,"since":0}]
2 = {"rev":2,"events":[$e1]}
END
bad "a watch that reports a change from before its start" \
    "a watch reported a change outside the requested keys or revisions" <<END
$two
2 watch.next ["",{"prefix":true,"since":1}]
2 = {"rev":2,"events":[$e1,$e2]}
END
bad "a deletion that a watch did not report" \
    "no watch reported the deletion of this key" <<END
$two
1 delete ["a"]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":3,"time":5,"record":null}
3 watch.next ["",{"prefix":true,"since":1}]
3 = {"rev":3,"events":[$e2]}
END
gone() { # REVISION [KEY]: print a watch event of a deletion
	echo "{\"type\":\"delete\",\"rev\":$1,\"key\":\"${2-a}\",\"value\":null}"
}
good "a deletion in the same revision as a put of the transaction" <<END
$two
1 delete ["a"]
1 ?
2 txn [{"then":[{"put":{"key":"b","value":"z"}},{"del":{"key":"a"}}]}]
2 ?
3 watch.next ["",{"prefix":true,"since":2}]
3 = {"rev":3,"events":[{"type":"put","rev":3,"key":"b","value":"z","create_rev":3,"version":1,"lease":0},$(gone 3)]}
END
good "two deletions by two deletes with unknown outcome" <<END
$two
1 delete ["a"]
1 ?
2 put ["a","z",{"if_rev":0}]
2 = {"rev":4,$yes}
1 delete ["a"]
1 ?
3 watch.next ["",{"prefix":true,"since":4}]
3 = {"rev":5,"events":[$(gone 5)]}
END
good "a watch event of a deletion that no read has shown" <<END
1 put ["a","x"]
1 ?
1 delete ["a"]
1 ?
3 watch.next ["",{"prefix":true,"since":1}]
3 = {"rev":2,"events":[$(gone 2)]}
END

# Equal deletes with unknown outcome: later results show their order.
wrote() { # REVISION KEY VALUE: print a watch event of a new record
	echo "{\"type\":\"put\",\"rev\":$1,\"key\":\"$2\",\"value\":\"$3\",\"create_rev\":$1,\"version\":1,\"lease\":0}"
}
good "a conditional delete that came before an equal delete" <<END
1 put ["a","x"]
1 = {"rev":1,$yes}
1 delete ["a"]
1 ?
1 delete ["a",{"if_rev":1}]
1 ?
1 put ["a","z"]
1 = {"rev":3,$yes}
2 watch.next ["a",{"since":1}]
2 = {"rev":4,"events":[$(gone 2),$(wrote 3 a z),$(gone 4)]}
END
good "a delete of two keys that came before a delete of one" <<END
$three
1 delete [["a"]]
1 ?
1 delete [["a","b"]]
1 ?
1 put ["b","z"]
1 = {"rev":5,$yes}
1 put ["a","z"]
1 = {"rev":6,$yes}
2 watch.next ["a",{"since":3}]
2 = {"rev":7,"events":[$(gone 4),$(wrote 6 a z),$(gone 7)]}
2 get ["b",{"state":true}]
2 = {"rev":7,"time":5,"record":{"key":"b","value":"z","mod_rev":5,"create_rev":5,"version":1,"lease":0}}
END
good "two pairs of deletes that came in opposite orders" <<END
$three
1 put ["c","z"]
1 = {"rev":4,$yes}
1 put ["d","z"]
1 = {"rev":5,$yes}
1 delete [["a"]]
1 ?
1 delete [["a","b"]]
1 ?
1 delete [["c"]]
1 ?
1 delete [["c","d"]]
1 ?
1 put ["b","z"]
1 = {"rev":7,$yes}
1 put ["a","z"]
1 = {"rev":8,$yes}
1 put ["d","z"]
1 = {"rev":11,$yes}
1 put ["c","z"]
1 = {"rev":12,$yes}
2 watch.next ["a",{"since":5}]
2 = {"rev":13,"events":[$(gone 6),$(wrote 8 a z),$(gone 9)]}
2 watch.next ["c",{"since":5}]
2 = {"rev":13,"events":[$(gone 10 c),$(wrote 12 c z),$(gone 13 c)]}
2 watch.next ["b",{"since":7}]
2 = {"rev":13,"events":[]}
2 list ["d"]
2 = {"rev":13,"more":false,"records":[{"key":"d","value":"z","mod_rev":11,"create_rev":11,"version":1,"lease":0}]}
END
good "a txn with unknown outcome that also deleted a key" <<END
1 txn [{"then":[{"put":{"key":"a","value":"x"}},{"put":{"key":"b","value":"x"}},{"put":{"key":"c","value":"x"}}]}]
1 = {"rev":1,"succeeded":true,"results":[null,null,null]}
1 txn [{"then":[{"put":{"key":"c","value":"y"}},{"del":{"key":"b"}},{"del":{"key":"a"}}]}]
1 ?
1 delete [["a"]]
1 ?
1 delete [["a","b"]]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":4,"time":5,"record":null}
1 put ["b","z"]
1 = {"rev":5,$yes}
1 put ["a","z"]
1 = {"rev":6,$yes}
3 watch.next ["a",{"since":6}]
3 = {"rev":7,"events":[$(gone 7)]}
2 get ["b",{"state":true}]
2 = {"rev":7,"time":5,"record":{"key":"b","value":"z","mod_rev":5,"create_rev":5,"version":1,"lease":0}}
END
bad "a record that one of two deletes must have removed" \
    "a record is older than the last change of its key" <<END
$three
1 delete [["a"]]
1 ?
1 delete [["a","b"]]
1 ?
1 put ["a","z"]
1 = {"rev":6,$yes}
2 watch.next ["a",{"since":3}]
2 = {"rev":7,"events":[$(gone 4),$(wrote 6 a z),$(gone 7)]}
2 get ["b",{"state":true}]
2 = {"rev":7,"time":5,"record":$b3}
END
bad "a record that the later of two deletes must have removed" \
    "a record is older than the last change of its key" <<END
$three
1 delete [["a"]]
1 ?
2 watch.next ["a",{"since":3}]
2 = {"rev":4,"events":[$(gone 4)]}
1 delete [["a","b"]]
1 ?
1 put ["b","z"]
1 = {"rev":5,$yes}
1 put ["a","z"]
1 = {"rev":6,$yes}
2 watch.next ["a",{"since":6}]
2 = {"rev":7,"events":[$(gone 7)]}
2 get ["b",{"state":true}]
2 = {"rev":7,"time":5,"record":{"key":"b","value":"z","mod_rev":5,"create_rev":5,"version":1,"lease":0}}
END

# A change with unknown outcome takes a revision, too.
bad "a deletion without a free revision" \
    "a response treats an existing key as absent" <<END
$two
1 delete ["a"]
1 ?
3 put ["b","z"]
3 = {"rev":3,$yes}
2 get ["a",{"state":true}]
2 = {"rev":3,"time":5,"record":null}
END
bad "a delete of two keys that removed only one" \
    "a record is older than the last change of its key" <<END
$three
1 delete [["a","b"]]
1 ?
2 get ["a",{"state":true}]
2 = {"rev":4,"time":5,"record":null}
2 get ["b",{"state":true}]
2 = {"rev":4,"time":5,"record":$b3}
END
bad "a watch event with a wrong create revision" \
    "a watch reported a change with a wrong type, value or version" <<END
$two
2 watch.next ["a",{"since":1}]
2 = {"rev":2,"events":[{"type":"put","rev":2,"key":"a","value":"y","create_rev":2,"version":1,"lease":0}]}
END

# Leases.
l1='{"key":"a","value":"x","mod_rev":1,"create_rev":1,"version":1,"lease":7}'
lease="1 put [\"a\",\"x\",{\"ttl\":1000}]
1 = {\"rev\":1,$yes}
2 get [\"a\",{\"state\":true}]
2 = {\"rev\":1,\"time\":5000,\"record\":$l1}"
good "a key that expires with its lease" <<END
$lease
+ 1000
2 get ["a",{"state":true}]
2 = {"rev":2,"time":6000,"record":null}
END
bad "a key that expires before its lease" \
    "a key disappeared before its lease expired" <<END
$lease
+ 900
2 get ["a",{"state":true}]
2 = {"rev":2,"time":6000,"record":null}
END
bad "a key that expires despite a renewal" \
    "a key disappeared before its lease expired" <<END
$lease
+ 900
1 lease.renew [7]
1 = {"rev":1,"lease":7,"ttl_ms":1000}
+ 100
2 get ["a",{"state":true}]
2 = {"rev":2,"time":6000,"record":null}
END
good "an expired key after the clock was set back" <<END
$lease
+ 1000
+ -3600000
2 get ["a",{"state":true}]
2 = {"rev":2,"time":6000,"record":null}
END
bad "a key that outlives its lease" \
    "a key still existed after its lease had expired" <<END
$lease
+ 2000
2 get ["a",{"state":true}]
2 = {"rev":1,"time":7000,"record":$l1}
END
good "a key whose lease may have been renewed" <<END
$lease
1 lease.renew [7]
1 ?
+ 900
2 get ["a",{"state":true}]
2 = {"rev":1,"time":7000,"record":$l1}
END
good "version 1 of a key that was written after it expired" <<END
$lease
+ 1000
1 put ["a","y"]
1 = {"rev":3,$yes}
2 get ["a",{"state":true}]
2 = {"rev":3,"time":7000,"record":{"key":"a","value":"y","mod_rev":3,"create_rev":3,"version":1,"lease":0}}
END
good "a put that took effect after its client gave up" <<END
$lease
+ 500
1 put ["a","y",{"if_absent":true}]
1 ?
+ 1000
2 get ["a",{"state":true}]
2 = {"rev":3,"time":7000,"record":{"key":"a","value":"y","mod_rev":3,"create_rev":3,"version":1,"lease":0}}
END
good "a key that expires with the lease of an unseen put" <<END
$two
1 put ["a","z",{"ttl":1000}]
1 ?
+ 1000
2 get ["a",{"state":true}]
2 = {"rev":4,"time":7000,"record":null}
END
good "an expired put, followed by a put that was read" <<END
$two
1 put ["a","z1",{"ttl":1000}]
1 ?
1 put ["a","z2",{"ttl":1000}]
1 ?
+ 1000
2 get ["a",{"state":true}]
2 = {"rev":4,"time":7000,"record":null}
2 get ["a",{"state":true}]
2 = {"rev":5,"time":7000,"record":{"key":"a","value":"z1","mod_rev":5,"create_rev":5,"version":1,"lease":8}}
END
good "two equal puts, one expired and one read" <<END
$two
1 put ["a","z1",{"ttl":1000}]
1 ?
1 put ["a","z1",{"ttl":1000}]
1 ?
+ 1000
2 get ["a",{"state":true}]
2 = {"rev":4,"time":7000,"record":null}
2 get ["a",{"state":true}]
2 = {"rev":5,"time":7000,"record":{"key":"a","value":"z1","mod_rev":5,"create_rev":5,"version":1,"lease":8}}
END
good "an expired put, followed by a delete that a watch reported" <<END
$two
1 put ["a","z",{"ttl":1000}]
1 ?
1 delete ["a"]
1 ?
+ 1000
2 get ["a",{"state":true}]
2 = {"rev":4,"time":7000,"record":null}
1 put ["a","x"]
1 = {"rev":5,$yes}
3 watch.next ["a",{"since":5}]
3 = {"rev":6,"events":[$(gone 6)]}
END
good "a refused txn that shows an expired key" <<END
$lease
+ 1000
1 txn [{"if":[{"key":"a","exists":true}],"else":[{"range":{"prefix":""}},{"get":{"key":"a"}}]}]
1 = {"rev":2,"succeeded":false,"results":[{"more":false,"records":[]},null]}
END
bad "a watch event of a key that expired too early" \
    "a key disappeared before its lease expired" <<END
$two
1 put ["b","x",{"ttl":1000}]
1 = {"rev":3,$yes}
2 watch.next ["b",{"since":3}]
2 = {"rev":4,"events":[{"type":"expire","rev":4,"key":"b","value":null}]}
END

# Locks.
lock="1 lock [\"L\",{\"ttl\":1000,\"queue\":false}]
1 = {\"rev\":1,\"held\":true,\"token\":1,\"lease\":5}"
next='2 lock ["L",{"ttl":1000,"queue":false}]
2 = {"rev":3,"held":true,"token":3,"lease":6}'
good "a lock that is taken after its release" <<END
$lock
1 put ["a","x",{"if_lock":"L","if_token":1}]
1 = {"rev":2,$yes}
1 unlock ["L",{"lease":5}]
1 = {"rev":2,"succeeded":true}
$next
END
good "a lock that is released at the second attempt" <<END
$lock
1 unlock ["L",{"lease":5}]
1 !
1 unlock ["L",{"lease":5}]
1 = {"rev":2,"succeeded":true}
$next
END
good "a lock that is taken after it expired" <<END
$lock
+ 1000
$next
END
good "a lock that expired before the clock was set back" <<END
$lock
+ 1000
+ -3600000
$next
END
bad "a lock with two holders" \
    "a lock was granted while another client held it" <<END
$lock
$next
END
bad "a write with the token of an expired lock" \
    "a write with an old lock token took effect" <<END
$lock
+ 1000
$next
1 put ["a","x",{"if_lock":"L","if_token":1}]
1 = {"rev":4,$yes}
END
bad "a write with the token of a released lock" \
    "a write took effect after its lock was released" <<END
$lock
1 put ["a","x",{"if_lock":"L","if_token":1}]
2 unlock ["L",{"lease":5}]
2 = {"rev":1,"succeeded":true}
1 = {"rev":2,$yes}
END
bad "a refused write of the lock holder" \
    "a write by the holder of a lock was refused" <<END
$lock
1 put ["a","x",{"if_lock":"L","if_token":1}]
1 = {"rev":1,"succeeded":false,"prev":null}
END

# Streams.
stream='1 stream.create ["t",[0,1]]
1 = {"rev":2,"succeeded":true}
1 append ["t",["x","y"],{"partition":0}]
1 = {"rev":3,"succeeded":true,"offset":0,"start":0}
1 stream.append ["t",0,"z",{"count":3}]
1 = {"rev":4,"succeeded":true,"offset":2,"start":0}'
xy='{"offset":0,"count":2,"time":1,"values":["x","y"]}'
z='{"offset":2,"count":3,"time":1,"data":"z"}'
good "reads of a stream group" <<END
$stream
2 stream.read ["t",0,0,{"bytes":9}]
2 = {"start":0,"end":5,"entries":[$xy,$z]}
2 stream.read ["t",0,3]
2 = {"start":0,"end":5,"entries":[$z]}
2 stream.read ["t",1,0]
2 = {"start":0,"end":0,"entries":[]}
END
bad "a stream read that skips a batch" "a read left out records" <<END
$stream
1 append ["t",["v"],{"partition":0}]
1 = {"rev":5,"succeeded":true,"offset":5,"start":0}
2 stream.read ["t",0,0]
2 = {"start":0,"end":6,"entries":[$xy,{"offset":5,"count":1,"values":["v"]}]}
END
bad "an empty read at an offset that has records" \
    "a read returned nothing, but records exist" <<END
$stream
2 stream.read ["t",0,2]
2 = {"start":0,"end":5,"entries":[]}
END
bad "a stream read with other data than was written" \
    "two records have the same offset" <<END
$stream
2 stream.read ["t",0,2]
2 = {"start":0,"end":5,"entries":[{"offset":2,"count":3,"data":"x"}]}
END
bad "a stream read that returns a batch twice" "records are duplicated" <<END
$stream
1 append ["t",["v"],{"partition":0}]
1 ?
2 stream.read ["t",0,2]
2 = {"start":0,"end":8,"entries":[$z,{"offset":5,"count":3,"data":"z"}]}
END
bad "a stream record that no client wrote" "no client wrote this record" <<END
$stream
2 stream.read ["t",0,5]
2 = {"start":0,"end":6,"entries":[{"offset":5,"count":1,"data":"?"}]}
END
good "a stream record from before the history" --initial any <<END
2 stream.read ["t",0,5]
2 = {"start":0,"end":6,"entries":[{"offset":5,"count":1,"data":"?"}]}
END
bad "a partition whose end offset decreases" \
    "the end offset of a partition decreased" <<END
$stream
2 stream.read ["t",0,2]
2 = {"start":0,"end":2,"entries":[]}
END
bad "two appends of one client in the wrong order" \
    "an append has an offset below the known end of its partition" <<END
1 append ["t",["x"],{"partition":0}]
1 = {"rev":3,"succeeded":true,"offset":1,"start":0}
1 append ["t",["y"],{"partition":0}]
1 = {"rev":4,"succeeded":true,"offset":0,"start":0}
END
bad "offsets that no append has filled" \
    "some offsets have records that no client wrote" <<END
1 append ["t",["x"],{"partition":0}]
1 ?
1 append ["t",["y"],{"partition":0}]
1 = {"rev":4,"succeeded":true,"offset":2,"start":0}
END
good "a stream append with unknown outcome that was read" <<END
$stream
1 append ["t",["v"],{"partition":0}]
1 ?
2 stream.read ["t",0,5]
2 = {"start":0,"end":6,"entries":[{"offset":5,"count":1,"values":["v"]}]}
END
bad "a stream append that took effect twice" "records are duplicated" <<END
1 append ["t",["v"],{"partition":0}]
1 ?
2 stream.read ["t",0,0]
2 = {"start":0,"end":2,"entries":[{"offset":0,"count":1,"values":["v"]},{"offset":1,"count":1,"values":["v"]}]}
END
bad "a refused stream append that took effect" \
    "a refused append took effect" <<END
1 append ["t",["v"],{"partition":0}]
1 !
2 stream.read ["t",0,0]
2 = {"start":0,"end":1,"entries":[{"offset":0,"count":1,"values":["v"]}]}
END
numbered='["t",0,"v",{"count":1,"producer":7,"epoch":0,"seq":0}]'
again="1 stream.append $numbered
1 ?
2 append [\"t\",[\"w\"],{\"partition\":0}]
2 = {\"rev\":3,\"succeeded\":true,\"offset\":1,\"start\":0}
1 stream.append $numbered"
good "a retried batch that returns its first offset" <<END
$again
1 = {"rev":4,"succeeded":true,"duplicate":true,"offset":0,"start":0}
END
bad "a retried batch that was stored twice" "records are duplicated" <<END
$again
1 = {"rev":4,"succeeded":true,"duplicate":false,"offset":2,"start":0}
2 stream.read ["t",0,0]
2 = {"start":0,"end":3,"entries":[{"offset":0,"count":1,"data":"v"}]}
END
good "a retried append with a session" <<END
1 append ["t",["v"],{"partition":0,"session":"s","seq":1}]
1 ?
2 stream.read ["t",0,0]
2 = {"start":0,"end":1,"entries":[{"offset":0,"count":1,"values":["v"]}]}
1 append ["t",["v"],{"partition":0,"session":"s","seq":1}]
1 = {"rev":3,"succeeded":true,"duplicate":true,"offset":0,"start":0}
END
good "sequence numbers of a producer that wrap around" <<END
1 stream.append ["t",0,"v",{"count":2,"producer":7,"epoch":0,"seq":2147483647}]
1 = {"rev":2,"succeeded":true,"offset":0,"start":0}
1 stream.append ["t",0,"w",{"count":1,"producer":7,"epoch":0,"seq":1}]
1 = {"rev":3,"succeeded":true,"offset":2,"start":0}
END
# The read returns the second of two equal records.  The first one may exist.
w='{"rev":3,"succeeded":true,"offset":1,"start":0}'
good "a read that fits two equal appends" <<END
1 append ["t",["v"],{"partition":0}]
1 ?
2 append ["t",["w"],{"partition":0}]
2 = $w
1 append ["t",["v"],{"partition":0}]
1 ?
2 stream.read ["t",0,2]
2 = {"start":0,"end":3,"entries":[{"offset":2,"count":1,"values":["v"]}]}
END
good "a read that fits batches of two producers" <<END
1 stream.append $numbered
1 ?
1 stream.append ["t",0,"w",{"count":1,"producer":7,"epoch":0,"seq":1}]
1 = $w
2 stream.append ["t",0,"v",{"count":1}]
2 ?
2 stream.read ["t",0,2]
2 = {"start":0,"end":3,"entries":[{"offset":2,"count":1,"data":"v"}]}
END
bad "one append for records at two offsets" \
    "some offsets have records that no client wrote" <<END
1 append ["t",["v"],{"partition":0}]
1 ?
2 append ["t",["w"],{"partition":0}]
2 = $w
2 stream.read ["t",0,2]
2 = {"start":0,"end":3,"entries":[{"offset":2,"count":1,"values":["v"]}]}
END
good "a stale stream read from before the history" --initial any <<END
1 append ["t",["x"],{"partition":0}]
1 = {"rev":9,"succeeded":true,"offset":7,"start":0}
2 stream.read ["t",0,0,{"read":"stale"}]
2 = {"start":0,"end":1,"entries":[{"offset":0,"count":1,"data":"o"}]}
2 stream.read ["t",0,1]
2 = {"start":0,"end":8,"entries":[{"offset":1,"count":6,"data":"p"},{"offset":7,"count":1,"values":["x"]}]}
END
good "a producer number above 2^53" <<END
1 stream.producer []
1 = {"rev":4,"succeeded":true,"producer":"9007199254740999"}
END
bad "two producers with the same number" \
    "two producers received the same producer number" <<END
1 stream.producer []
1 = {"rev":4,"succeeded":true,"producer":7}
2 stream.producer []
2 = {"rev":5,"succeeded":true,"producer":7}
END
none='"retention_ms":null,"retention_bytes":null'
some='"retention_ms":9,"retention_bytes":null'
listing() { # RETENTION START
	echo '3 stream.topics ["t",{"limit":1}]'
	echo "3 = {\"more\":false,$1,\"topics\":[{\"topic\":\"t\",$none,\"partitions\":[
{\"partition\":0,\"start\":$2,\"end\":5}]}]}" | tr -d '\n'
	echo
}
good "records that a trim removed" <<END
$stream
$(listing "$none" 0)
2 stream.trim ["t",0,2]
2 = {"rev":5,"succeeded":true,"start":2}
$(listing "$none" 2)
END
bad "a read of trimmed records" \
    "trimmed records exist again" <<END
$stream
2 stream.trim ["t",0,2]
2 = {"rev":5,"succeeded":true,"start":2}
2 stream.read ["t",0,0]
2 = {"start":0,"end":5,"entries":[$xy]}
END
blank='{"offset":0,"count":2,"time":1,"values":["\u0000","y"]}'
good "a trimmed value that a cleaning has overwritten" <<END
$stream
2 stream.trim ["t",0,1]
2 = {"rev":5,"succeeded":true,"start":1}
2 stream.read ["t",0,1]
2 = {"start":1,"end":5,"entries":[$blank]}
END
bad "a live value that is overwritten" "two records have the same offset" <<END
$stream
2 stream.read ["t",0,0]
2 = {"start":0,"end":5,"entries":[$blank]}
END
good "records that disappear after the retention time" <<END
$stream
$(listing "$some" 0)
$(listing "$some" 2)
END
bad "records that disappear without a retention limit" \
    "records were lost, although no client trimmed them" <<END
$stream
$(listing "$none" 0)
$(listing "$none" 2)
END
bad "a topic that disappears" "a topic disappeared" <<END
$stream
2 stream.topics ["t"]
2 = {"more":false,$none,"topics":[]}
END
refused "a history with both keys and streams" \
    "3: calls of a stream group and of other groups *" <<END
1 stream.create ["t",[0,1]]
1 = {"rev":2,"succeeded":true}
1 put ["a","x"]
END

# These histories exceed two limits of loadgen check: how many calls with
# unknown outcome it compares, and how many it tries in one replay.
undecided() { # NAME
	calls
	must_fail "loadgen check cannot decide $1" 75 loadgen check "$T/h"
}
good "a change that only one of 65 calls explains" <<END
1 put ["a","x"]
1 = {"rev":1,$yes}
$(for i in $(seq 65); do
	echo "1 txn [{\"then\":[{\"del\":{\"key\":\"a\"}},{\"put\":{\"key\":\"x$i\",\"value\":\"v\"}}]}]"
	echo "1 ?"
done)
2 watch.next ["",{"prefix":true,"since":1}]
2 = {"rev":2,"events":[{"type":"delete","rev":2,"key":"a","value":null},{"type":"put","rev":2,"key":"x65","value":"v","create_rev":2,"version":1,"lease":0}]}
END
undecided "a change that only the last of 65 calls explains" <<END
$(for i in $(seq 65); do
	echo "1 put [\"d$i\",\"y\"]"
	echo "1 = {\"rev\":$i,$yes}"
done
for i in $(seq 65); do
	echo "1 txn [{\"then\":[{\"put\":{\"key\":\"x\",\"value\":\"v\"}},{\"del\":{\"key\":\"d$i\"}}]}]"
	echo "1 ?"
done)
2 watch.next ["x",{"since":1}]
2 = {"rev":66,"events":[{"type":"put","rev":66,"key":"x","value":"v","create_rev":66,"version":1,"lease":0}]}
$(for i in $(seq 64); do
	echo "2 get [\"d$i\",{\"state\":true}]"
	echo "2 = {\"rev\":66,\"time\":5,\"record\":{\"key\":\"d$i\",\"value\":\"y\",\"mod_rev\":$i,\"create_rev\":$i,\"version\":1,\"lease\":0}}"
done)
END
undecided "33 changes that each have two explanations" <<END
$(for i in $(seq 33); do
	r=$((i * 4))
	echo "1 put [\"a$i\",\"x\"]"
	echo "1 = {\"rev\":$((r - 3)),$yes}"
	echo "1 put [\"b$i\",\"x\"]"
	echo "1 = {\"rev\":$((r - 2)),$yes}"
	echo "1 put [\"c$i\",\"x\"]"
	echo "1 = {\"rev\":$((r - 1)),$yes}"
	echo "1 delete [[\"a$i\",\"b$i\"]]"
	echo "1 ?"
	echo "1 delete [[\"a$i\",\"c$i\"]]"
	echo "1 ?"
	echo "2 watch.next [\"a$i\",{\"since\":$((r - 1))}]"
	echo "2 = {\"rev\":$r,\"events\":[{\"type\":\"delete\",\"rev\":$r,\"key\":\"a$i\",\"value\":null}]}"
	echo "2 get [\"b$i\",{\"state\":true}]"
	echo "2 = {\"rev\":$r,\"time\":5,\"record\":{\"key\":\"b$i\",\"value\":\"x\",\"mod_rev\":$((r - 2)),\"create_rev\":$((r - 2)),\"version\":1,\"lease\":0}}"
done)
END

# Histories for which a simple algorithm takes quadratic time or longer.
keys=$(seq -s , -f '"k%g"' 1024)
calls <<END
$(for i in $(seq 1024); do
	echo "1 put [\"k$i\",\"x\"]"
	echo "1 = {\"rev\":$i,$yes}"
done
for i in $(seq 64); do
	echo "1 delete [[$keys]]"
	echo "1 ?"
done)
2 get ["k1",{"state":true}]
2 = {"rev":1030,"time":5,"record":null}
END
ok "loadgen check decides on 64 deletes of 1024 keys in 60 s" \
    loadgen check --max-time 60s "$T/h"
awk 'BEGIN {
	for (i = 1; i <= 20000; i++) {
		printf "1 put [\"a\",\"x\"]\n1 = {\"rev\":%d,", i * 2 - 1
		print "\"succeeded\":true,\"prev\":null}"
		printf "1 txn [{\"then\":[{\"del\":{\"key\":\"a\"}},"
		printf "{\"put\":{\"key\":\"x%d\",\"value\":\"v\"}}]}]\n1 ?\n", i
		printf "2 get [\"x%d\",{\"state\":true}]\n2 = {\"rev\":%d,", i, i * 2
		printf "\"time\":5,\"record\":{\"key\":\"x%d\",\"value\":\"v\",", i
		printf "\"mod_rev\":%d,\"create_rev\":%d,", i * 2, i * 2
		print "\"version\":1,\"lease\":0}}"
	}
}' >"$T/many"
calls <"$T/many"
ok "loadgen check decides on 20000 unknown outcomes in 60 s" \
    loadgen check --max-time 60s "$T/h"

# Calls that loadgen check does not support, and malformed histories.
refused "a history with the method 'incr'" \
    "1: the method 'incr' is not supported" <<END
1 incr ["a",1]
END
refused "a put with the option 'append'" \
    '1: calls with the option "append" are not supported' <<END
1 put ["a","x",{"append":true}]
END
refused "a get that returns no revision" "1: a get needs *" <<END
1 get ["a"]
END
refused "two concurrent calls of one process" \
    "2: process 1 starts a call before *" <<END
1 put ["a","x"]
1 put ["a","y"]
END
refused "an answer without a request" "2: process 2 completes *" <<END
1 put ["a","x"]
2 = {"rev":1}
END
refused "an answer without a revision" '2: the response has no "rev"' <<END
1 put ["a","x"]
1 = {}
END
calls <<END
$two
END
must_fail "loadgen check --html refuses a history of whole calls" 64 \
    loadgen check --html "$T/page" "$T/h"

end
