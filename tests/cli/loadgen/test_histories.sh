#!/bin/sh
# test_histories.sh: loadgen check reads histories of Jepsen, Knossos and
# Porcupine, in published and in saved form.
. "$(dirname "$0")/../../common/lib.sh"

verdict() { # [OPTION...] FILE
	loadgen check -j "$@" 2>"$T/err" | jq -r .verdict
}
refused() { # NAME PATTERN
	must_fail "loadgen check refuses $1" 65 loadgen check -o text "$T/h"
	like "the error gives the line and the reason for $1" \
	    "$(cat "$T/err")" "loadgen: '*': $2"
}

is "check accepts a linearizable history of Porcupine" \
    "$(verdict "$top/tests/interop/porcupine/c01-ok.txt")" ok
is "check finds the violation in a history of Porcupine" \
    "$(verdict "$top/tests/interop/porcupine/c01-bad.txt")" violation

# A register in EDN.  The last read returns a value that was overwritten.
cat >"$T/good" <<'END'
; recorded by hand
({:process 0, :type :invoke, :f :write, :value 1}
 {:process 0, :type :ok, :f :write, :value 1}
 {:process :nemesis, :type :info, :f :start, :value nil}
 {:process 1, :type :invoke, :f :cas, :value [1 2]}
 {:process 2, :type :invoke, :f :cas, :value [7 8]}
 {:process 2, :type :fail, :f :cas, :value [7 8], :error "not \"7\""}
 {:process 1, :type :info, :f :cas, :value [1 2]}
 #_{:process 1, :type :ok}
 #jepsen.history.Op{:process 3, :type :invoke, :f :read, :value nil}
 {:process 3, :type :ok, :f :read, :value 2}
END
{
	cat "$T/good"
	echo '{:process 3, :type :invoke, :f :read, :value nil}'
	echo '{:process 3, :type :ok, :f :read, :value 1})'
} >"$T/bad"
echo ')' >>"$T/good"
is "check accepts a history as a list of EDN maps" "$(verdict "$T/good")" ok
is "check finds a read of an overwritten value" "$(verdict "$T/bad")" violation
is "check reports the line of the violation" \
    "$(loadgen check -j "$T/bad" | jq .detail.line)" 13
{
	printf '\357\273\277'
	sed 's/$/\r/' "$T/bad"
} >"$T/h"
is "check ignores a byte-order mark and CRLF" "$(verdict "$T/h")" violation
sed '1d;s/^(//;s/)$//' "$T/bad" >"$T/h"
is "check reads EDN with one map per line" "$(verdict "$T/h")" violation

# The initial value of a register.
cat >"$T/h" <<'END'
{:process 0, :type :invoke, :f :cas, :value [0 5]}
{:process 0, :type :ok, :f :cas, :value [0 5]}
END
is "a register is empty at first by default" "$(verdict "$T/h")" violation
is "--initial sets the first value of a register" \
    "$(verdict --initial =0 "$T/h")" ok

# Many registers: each value is a pair of a key and a value.
cat >"$T/h" <<'END'
{:process 0, :type :invoke, :f :write, :value [8 1]}
{:process 0, :type :ok, :f :write, :value [8 1]}
{:process 0, :type :invoke, :f :read, :value [9 nil]}
{:process 0, :type :ok, :f :read, :value [9 nil]}
{:process 0, :type :invoke, :f :cas, :value [8 [1 2]]}
{:process 0, :type :ok, :f :cas, :value [8 [1 2]]}
{:process 0, :type :invoke, :f :read, :value [8 nil]}
{:process 0, :type :ok, :f :read, :value [8 2]}
END
is "check reads a history of several registers" \
    "$(loadgen check -j "$T/h" | jq -c '[.verdict,.keys]')" \
    '["ok",2]'
sed '$s/8 2/8 1/' "$T/h" >"$T/h2"
is "check reports the register with the violation" \
    "$(loadgen check -j "$T/h2" | jq -c '[.verdict,.detail.key]')" \
    '["violation","8"]'

# Transactions on several registers, in the form of Knossos and Elle.
cat >"$T/h" <<'END'
{:process 0, :type :invoke, :f :txn, :value [[:write :x 1] [:write :y 1]]}
{:process 1, :type :invoke, :f :txn, :value [[:r :x nil] [:r :y nil]]}
{:process 1, :type :ok, :f :txn, :value [[:r :x 1] [:r :y 1]]}
{:process 0, :type :info, :f :txn, :value [[:write :x 1] [:write :y 1]]}
END
is "check reads a history of transactions" \
    "$(loadgen check -j "$T/h" | jq -c '[.verdict,.keys]')" \
    '["ok",2]'
sed 's/:r :y 1/:r :y nil/' "$T/h" >"$T/h2"
is "a nil read in a transaction matches any value" "$(verdict "$T/h2")" ok
sed 's/:r :y 1/:r :y 0/' "$T/h" >"$T/h2"
is "check finds a transaction that is only partly visible" \
    "$(loadgen check -j --initial =0 "$T/h2" |
	jq -c '[.verdict,.detail.line,.detail.window[1].value]')" \
    '["violation",3,[["read","x","1"],["read","y",null]]]'
must_fail "check --order of transactions exits with 64" 64 \
    loadgen check --order "$T/h"
sed 's/:txn, :value \[\[:write.*/:write, :value 1}/' "$T/h" >"$T/h2"
cp "$T/h2" "$T/h"
refused "a history of transactions and other operations" \
    "line 2: transactions cannot be mixed *"
echo '{:process 0, :type :invoke, :f :txn, :value [[:append :x 1]]}' >"$T/h"
refused "a transaction that appends to a list" "line 1: a step of a txn *"

# A mutex.
cat >"$T/h" <<'END'
{:process 0, :type :invoke, :f :acquire}
{:process 0, :type :ok, :f :acquire}
{:process 1, :type :invoke, :f :acquire}
END
is "check accepts an unfinished acquire of a held mutex" "$(verdict "$T/h")" ok
echo '{:process 1, :type :ok, :f :acquire}' >>"$T/h"
is "check finds a mutex with two holders" "$(verdict "$T/h")" violation

# Lines of a log file.
log() {
	printf 'INFO  jepsen.util - %s\n' "$@"
}
{
	echo 'INFO  jepsen.core - Worker 0 starting'
	log '0	:invoke	:write	3' '0	:ok	:write	3' \
	    ':nemesis	:info	:start	nil' \
	    '1	:invoke	:cas	[4 5]' '1	:fail	:cas	[4 5]' \
	    '1	:invoke	:read	nil' '1	:fail	:read	:timed-out'
} >"$T/log"
is "check reads the lines of a Jepsen log" "$(verdict "$T/log")" ok
{
	cat "$T/log"
	log '2	:invoke	:cas	[3 5]' '2	:fail	:cas	[3 5]'
} >"$T/h"
is "check finds a failed cas that should have succeeded" \
    "$(verdict "$T/h")" violation
sed 's/^INFO  jepsen.util - //' "$T/h" >"$T/txt"
is "check reads a Jepsen log without the prefix of its lines" \
    "$(verdict "$T/txt")" violation
log '0	:invoke	:txn	[[:w :x 1]]' '0	:ok	:txn	[[:w :x 1]]' \
    '1	:invoke	:txn	[[:r :x nil]]' '1	:ok	:txn	[[:r :x nil]]' >"$T/h"
is "check finds a nil read of an existing value in a log" \
    "$(verdict "$T/h")" violation

# A report of etcd's robustness tests: a directory with one subdirectory for
# each client.
mkdir -p "$T/report/client-1" "$T/report/client-2"
operation() { # INPUT OUTPUT: print an operation, 10 ns after the last one
	ns=$((ns + 10))
	printf '{"ClientId":1,"Input":%s,"Call":%d,"Output":%s,"Return":%d}\n' \
	    "$1" "$ns" "$2" $((ns + 5)) | jq .
}
txn() { # KEY VALUE REVISION: print a txn that puts VALUE if KEY has REVISION
	printf '{"Type":"txn","Txn":{"Conditions":[{"Key":"%s",
	"ExpectedRevision":%s,"ExpectedVersion":0}],"OperationsOnSuccess":[
	{"Type":"put-operation","Put":{"Key":"%s","Value":{"Value":"%s"}}}],
	"OperationsOnFailure":[{"Type":"range-operation",
	"Range":{"Start":"%s","End":""}}]}}' "$1" "$3" "$1" "$2" "$1"
}
range='{"Type":"range","Range":{"Start":"a","End":"z","Limit":0,"Revision":0}}'
put_done() { # REVISION
	printf '{"Txn":{"Failure":false,"Results":[{"KVs":null}]},"Revision":%s}' \
	    "$1"
}
found() { # VALUE MOD_REVISION VERSION
	printf '{"Range":{"KVs":[{"Key":"k","Value":{"Value":"%s"},
	"ModRevision":%s,"Version":%s}],"Count":1},"Revision":4}' "$1" "$2" "$3"
}
ns=0
{
	operation "$(txn k one 0)" "$(put_done 2)"
	operation "$(txn k two 2)" "$(put_done 3)"
	operation "$(txn k three 3)" '{"Error":"timeout"}'
} >"$T/written"
events='[{"Type":"put-operation","Key":"k","Value":{"Value":"one"},"Revision":2},
{"Type":"put-operation","Key":"k","Value":{"Value":"two"},"Revision":3}'
watch() { # EVENTS: print a watch up to revision 4
	printf '{"Request":{"Key":"","Revision":2,"WithPrefix":true},
	"Responses":[{"Events":%s,"Revision":4,"Time":90},
	{"IsProgressNotify":true,"Revision":4,"Time":95}]}' "$1"
}
last='{"Type":"put-operation","Key":"k","Value":{"Value":"three"},"Revision":4}'
report() { # VALUE MOD_REVISION VERSION EVENTS
	cat "$T/written" >"$T/report/client-1/operations.json"
	operation "$range" "$(found "$1" "$2" "$3")" \
	    >>"$T/report/client-1/operations.json"
	watch "$4" >"$T/report/client-2/watch.json"
	loadgen check -j "$T/report" | jq -r '.detail.why // .verdict'
}
is "check accepts a report of etcd's robustness tests" \
    "$(report three 4 3 "$events,$last]")" ok
is "check finds an old value in a report of etcd" \
    "$(report two 3 2 "$events,$last]")" \
    "a record is older than the last change of its key"
is "check finds an event that a watch of etcd missed" \
    "$(report three 4 3 "$events]")" "a watch missed a change"
echo '{"ClientId":1}' >"$T/report/client-1/operations.json"
must_fail "check refuses a report with a malformed operation" 65 \
    loadgen check -o text "$T/report"
like "the error names the file and line of the malformed operation" \
    "$(cat "$T/err")" \
    "*: client-1/operations.json: line 1: an operation must have *"
must_fail "check of a directory without a report exits with 66" 66 \
    loadgen check "$T"

# Malformed histories.
printf '%s\n' '{:process 0, :type :invoke, :f :enqueue, :value 1}' >"$T/h"
refused "an unknown operation" \
    "line 1: unknown operation 'enqueue'"
printf '%s\n' '; a' '{:process 0, :type :ok, :f :read, :value 1}' >"$T/h"
refused "an answer without a request" "line 2: process 0 completes *"
printf '%s\n' '[{:process 0, :type :invoke, :f :read, :value nil}' >"$T/h"
refused "a list without a closing bracket" "line *: a ']' is missing at *"
printf '%s\n' '{:process 0, :type :invoke, :f :read :value}' >"$T/h"
refused "a map with a key and no value" "line 1: a map has a key without a value"
printf '%s\n' '{:process 0, :type :invoke, :f "rea' >"$T/h"
refused "an unterminated string" "line 1: unterminated string"

end
