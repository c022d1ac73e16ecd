#!/bin/sh
# test_undo.sh: "Undo a mistake" in raftkit-backup(7) brings back the value from
# before the last change of a key, or fails and changes nothing.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
export RAFT_TIMEOUT=30s
lab -n 1 -- --wal-segment 64K
dir=$RAFT_LAB/1
before() { # KEY
	raftsnap -d "$dir" --at "before:$1" cat "$1"
}
sed -n '/^\.Ss Undo a mistake/,/^\.Ed/p' "$top/man/raftkit-backup.7" |
    sed '1,/^\.Bd/d; /^dir=/d; $d; s/\\&//g; s/\$dir/"&"/g' >runbook
# Follow the runbook.  In place of its pause, wait for the commit in the log.
undo() { # DIRECTORY
	raftctl put tick tock
	wait_for 20 raftsnap -d "$dir" \
	    --at "rev:$(raftctl get -j tick | jq .mod_rev)" info
	dir=$1 socket=$(client_of 1) sh -c 'sleep() { :; }; . ./runbook'
}

raftctl put config outdated
raftctl put config right
raftlab pause 1
cp -R "$dir" lagging
raftlab resume 1
echo '{"key":"config","value":"mistake"}' | raftctl import >/dev/null
is "before: sees a change at once" "$(before config 2>&1)" right
raftctl put --if-absent config ignored 2>/dev/null
must_fail "the runbook fails on a server that lacks the mistake" 66 undo lagging
ok "the runbook undoes an import" undo "$dir"
is "it ignores a put that had no effect" "$(raftctl get config)" right

raftctl del --prefix conf >/dev/null
raftsnap save backup
raftctl put other 1
is "before: finds the deletion of a range before a backup" "$(before config)" \
    right
must_fail "a new key has no earlier value" 1 before other
must_fail "a key that never existed has no earlier state" 66 before none
like "the error says so" "$(cat err)" "*never existed"
raftctl put config good
raftctl put --ttl 100ms config brief
is_expired() { ! raftctl get config; }
wait_for 20 is_expired
is "before: finds the end of a lease" "$(before config)" brief

raftctl put config right
raftctl put config mistake
is_past_gone() {
	head -c 100000 /dev/zero | raftctl put filler - && raftsnap save backup &&
	    ! before config
}
ok "later backups remove the change from the log" wait_for 30 is_past_gone
must_fail "the runbook then fails" 66 undo "$dir"
like "the error says that the past is gone" "$(cat err)" \
    "*no longer reaches back*"
option=$(grep -o -e '--rev=[0-9]*' err)
is "the key is unchanged" "$(raftctl get config)" mistake
is "the command in the error prints the old value" \
    "$(raftctl get "$option" config | jq -r .value)" right
end
