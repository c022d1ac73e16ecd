#!/bin/sh
# test_imported_ids.sh: topics and queues keep working after an import of IDs
# that are above the revision, and the import leaves the revision alone.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
cd "$T" || exit 71
export RAFT_TIMEOUT=30s

high=1700000000000000-0000
store() { # KEY VALUE
	jq -nc --arg key "$1" --arg value "$2" '{$key, $value}' |
	    raftctl import
}
rev() { raftctl -j put mark x | jq .rev; }

# ---- a topic

before=$(rev)
store "log/$high" old
is "an import takes one revision" "$(rev)" $((before + 2))
is "a reader gets the imported entry" "$(raftctl tail --cursor at log)" old
raftctl del "log/$high"
is "append prints the revision" "$(raftctl -j append log new | jq .rev)" \
    $((before + 4))
is "the reader gets the entry after a deleted one" \
    "$(raftctl tail --cursor at log)" new
is "other topics keep their IDs" \
    "$(raftctl append other x && raftctl -j tail other | jq -r .id)" \
    "$(printf '%016d-0000' $((before + 5)))"
id=$(raftctl -j append --request-id once log newer | jq -r .id)
is "append prints the ID of the entry" "$(raftctl get "log/$id")" newer
is "a repeated append prints the same ID" \
    "$(raftctl -j append --request-id once log newer | jq -r .id)" "$id"
id=$(printf 'a\nb\n' | raftctl -j append log | jq -rs '.[0].id')
is "the ID is that of the first line" "$(raftctl get "log/$id")" a
is "a refused append has no ID" "$(raftctl -j append --if-lock none=1 log x |
    jq -c '[has("id"), .id]')" '[true,null]'
is "an export neither has the lead nor warns of it" \
    "$(raftctl export 2>&1 | grep raftkit/)" ""
raftctl del --prefix log/ >/dev/null
ok "an administrator can delete the lead" raftctl del raftkit/ids/log
like "the IDs of the topic then start again" \
    "$(raftctl append log x && raftctl -j tail log | jq -r .id)" '0000000000*'

# ---- a replicated program

store "echo/$high" old
raftctl replicate echo -- cat &
child $!
is "ask gets its answer" "$(raftctl ask echo hello)" hello

# ---- a queue

state() { raftctl job wait "$@" | jq -r .state | paste -sd ' '; }
store "jobs/q/open/$high" old
id=$(raftctl -j job add q new | jq -r .id)
is "a new job has its printed ID, and follows the imported one" \
    "$(raftctl job ls q | jq -r .id | paste -sd ' ')" "$high $id"
raftctl job run --drain q -- true
is "wait finds both jobs done" "$(state q "$high" "$id")" "done done"
must_fail "wait exits with 1 for a job that never existed" 1 \
    raftctl job wait q 1800000000000000-0000
raftctl compact "$(rev)" >/dev/null
for _ in 1 2 3; do rev >/dev/null; done
next=$(raftctl -j job add q next | jq -r .id)
raftctl job run --drain q -- true
for _ in 1 2 3 4 5 6 7 8 9; do rev >/dev/null; done
is "wait searches the rest of the history" "$(state q "$next" "$id" "$next")" \
    "done unknown done"

# A busy cluster discards its oldest revisions while wait searches them.
first=$(rev)
seq 200 | sed 's/^/put mark /' | raftctl shell >/dev/null
last=$(raftctl -j job add q last | jq -r .id)
raftctl job run --drain q -- true
{
	seq "$first" $((first + 60)) | sed 's/^/compact /' | raftctl shell
	touch compacted
} >/dev/null &
child $!
for _ in 1 2 3; do
	yes "$last" | head -n 200 | xargs raftctl job wait q | jq -r .state
	[ ! -e compacted ] || break
done >states
is "wait finds a job while the history shrinks" "$(sort -u states)" "done"
wait $!

# ---- a restore

raftsnap save keys.snap >/dev/null 2>&1
is "a restore gives a revision of 14 digits, without a warning" \
    "$(raftsnap restore keys.snap new -m 1=h:1 2>&1 >/dev/null
    raftsnap info new/1 | jq '.rev | tostring | length')" 14
like "a restore warns of a clock that is behind the revision" \
    "$(raftsnap restore new/1 early -m 1=h:1 \
    --start 2024-01-01T00:00:00Z 2>&1)" '*check the clock*'
end
