#!/bin/sh
# test_reconcile_file.sh: raftctl reconcile follows the current content of its
# file, and the operator for Kubernetes keeps that file up to date.
#
# A mock server has three voters, and makes requests wait or fail.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python msgpack)
cd "$T" || exit 71

jq -n '{members: [range(1; 4) | {id: ., address: "s\(.):1"}]}' >three
jq '.members |= .[:1]' three >one
members=$(jq -c '.members | map(. + {voter: true, in_sync: true,
    can_lead: true, working: true, halves: 1,
    role: (if .id == 1 then "leader" else "follower" end)})' three)
replace() { # FILE: replace the declaration
	cp "$1" new && mv new file
}
mock() { # NAME RESPONSE: respond to member.change like this
	"$python" "$top/tests/common/stub.py" "$T/$1" "[{\"members\": $members,
	    \"member.change\": \"$2\", \"list\": {\"rev\": 1, \"more\": false,
	    \"records\": []}}]" &
	stub=$!
	child $stub
	wait_for 20 test -S "$T/$1"
	export RAFT_ENDPOINTS="unix:$T/$1"
}
start() { # ARGUMENT...
	: >lines
	raftctl -t 20s reconcile "$@" >lines 2>errors &
	pid=$!
	child $pid
}
# Wait for the command, and set $result to its status and its steps.
finish_run() {
	wait $pid
	result="$? $(jq -r '.phase + ":" + .step' lines | xargs)"
}
has_begun() { grep -q '"begin"' lines; }
undone="0 enter-joint:begin enter-joint:failed converged:done"

# ---- waits ------------------------------------------------------------------

mock busy BUSY
kill -s STOP $stub
# The pipe shows when the command has read the declaration.
mkfifo file
start file
cat one >file
replace three
kill -s CONT $stub
finish_run
is "reconcile reads the file again after it has waited for the members" \
    "$result" "0 converged:done"

replace one
start file
wait_for 20 has_begun
sleep 0.2 # let the first request leave; the check also holds without this pause
replace three
finish_run
is "reconcile does not repeat a request after the file has changed" \
    "$result" "$undone"

mock leaderless WAIT
replace one
start file
wait_for 20 has_begun
sleep 0.2
replace three
ok "reconcile cancels a request that waits for a leader" wait_for 15 gone $pid
finish_run
is "reconcile then follows the new file" "$result" "$undone"

# ---- invalid files ----------------------------------------------------------

replace one
start -w file
wait_for 20 has_begun
head -c 30 three >half
replace half
wait_for 20 test -s errors
replace three
wait_for 20 grep -q converged lines
kill $pid
finish_run
is "reconcile -w takes no step while the file is half written" \
    "${result#* }" "${undone#* }"

replace one
start file
wait_for 20 has_begun
rm file
finish_run
is "reconcile gives up its step and exits if the file stays missing" \
    "$result" "66 enter-joint:begin enter-joint:failed"

# ---- pipes ------------------------------------------------------------------

for input in - /dev/stdin; do
	jq -c . three | raftctl -t 20s reconcile $input >lines
	is "reconcile keeps the declaration from $input" \
	    "$? $(jq -r .phase lines)" "0 converged"
done
mkfifo file
start file
cat one >file
wait_for 20 has_begun
# The write fails if the command closes the pipe at that moment.
wait_for 20 timeout 20 sh -c 'cat three >file'
finish_run
is "reconcile follows the second declaration from a named pipe" \
    "$result" "$undone"

# ---- the operator -----------------------------------------------------------

mkdir tools
printf '#!/bin/sh\ncat "%s/replicas"\n' "$T" >tools/kubectl
cat >tools/raftctl <<END
#!/bin/sh
echo "\$\$ \$4" >"$T/started"
exec sleep 60
END
chmod +x tools/*
echo 1 >replicas
TMPDIR=$T PATH=$T/tools:$PATH "$top/raftd/kubernetes/operator" raftkit \
    >operator.log 2>&1 &
operator=$!
child $operator
wait_for 20 test -s started
read -r pid declaration <started
child "$pid"
echo 3 >new && mv new replicas
ok "the operator updates the file while reconcile waits" \
    wait_for 15 jq_true '.members | length == 3' "$declaration"
rm replicas
ok "the operator deletes the file if kubectl fails" \
    wait_for 15 test ! -e "$declaration"
kill $operator
ok "the operator ends reconcile when it exits" wait_for 15 gone "$pid"
end
