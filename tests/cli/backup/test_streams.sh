#!/bin/sh
# test_streams.sh: raftsnap saves and restores stream groups, refuses damaged
# backups, and needs only the right to make backups.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
small_segments

cd "$T" || exit 71
echo "uid:$(id -u) admin" >access
raftd -n 1 -d data --bootstrap "1=unix:$T/peer" -c "unix:$T/client" \
    --access access 2>log &
server=$!
child $!
export RAFT_ENDPOINTS="unix:$T/client" RAFT_TIMEOUT=30s
ok "the server starts" raftctl wait ready
raftctl group add --streams logs >/dev/null
raftctl group add orders >/dev/null
raftctl -g orders put fruit fig
is "without a restore, a new group starts at revision 0" \
    "$(raftctl -g orders get -j fruit | jq .mod_rev)" 1
seq -f '%0200.0f' 12000 >lines
raftctl -g logs append web <lines
raftctl -g logs tail --reader audit --from 0 --count 11990 web >/dev/null

ok "save --streams succeeds" raftsnap -t 30s save --streams backup
like "the backup is a tar file with the parts of the stream group" \
    "$(tar tf backup | xargs)" \
    "1.snap 2-logs/head 2-logs/base.snap 2-logs/0*2.log 2-logs/*.end 3-orders.snap complete"
is "info describes all groups" \
    "$(raftsnap info backup | jq -c '[.name, .streams, .topics, .readers]' |
    xargs)" "[null,null,null,null] [logs,true,1,1] [orders,null,null,null]"
ok "verify reads only a stream group" raftsnap -g logs verify backup
is "cat reads a group after a stream group" \
    "$(raftsnap -g orders cat backup fruit)" fig
ok "save copies the backup through a pipe" \
    sh -c 'cat backup | raftsnap save - - | cmp - backup'
ok "restore reads the backup from a pipe" \
    sh -c 'cat backup | raftsnap restore - piped -m 1=a:1'
for command in "ls backup" "save backup one" "restore -m 1=a:1 backup one"; do
	# shellcheck disable=SC2086
	must_fail "$command refuses a single stream group" 65 \
	    raftsnap -g logs $command
done
like "the error says why" "$(cat err)" "*'logs' is a stream group*"
for option in --newest --group=logs --dir=data; do
	must_fail "--streams cannot be combined with $option" 64 \
	    raftsnap save --streams $option one
done

size=$(wc -c <backup)
head -c $((size / 2)) backup >half
head -c $((size - 1024)) backup >almost
{ cat half && printf '\377' && tail -c +$((size / 2 + 2)) backup; } >changed
for file in half almost changed; do
	must_fail "restore refuses the backup '$file'" 65 \
	    raftsnap restore -m 1=a:1 -m 2=a:2 $file one
done
ok "a refused command leaves nothing" test ! -e one
must_fail "save reports a full disk" 74 raftsnap -t 30s save --streams /dev/full

# The first save gives up after three reads, and the second one needs three.
"$(find_python socket)" -I "$top/tests/cli/backup/fail_reads.py" proxy client 5 \
    >proxy.out &
child $!
wait_for 60 test -s proxy.out
must_fail "save fails if the server lacks entries" 75 \
    raftsnap -t 30s -s "unix:$T/proxy" save --streams one
ok "save repeats a read that fails" \
    raftsnap -t 30s -s "unix:$T/proxy" save --streams retried

# ---- access rules -----------------------------------------------------------

has_right() { # RULES COMMAND...
	echo "$1" | sed "s/^/uid:$(id -u) /" >access
	shift
	kill -s HUP $server
	wait_for 60 "$@"
}
is_denied() { # COMMAND...
	"$@"
	[ $? = 77 ]
}
ok "the right to read and write allows no backup of a stream group" has_right \
    "$(printf 'backup 1\nbackup orders\nwrite logs')" \
    is_denied raftsnap -t 30s save --streams one
ok "a denied backup leaves no file" test ! -e one
ok "the right 'backup' allows no reads" \
    has_right backup is_denied raftctl -g logs tail web
ok "the right 'backup' is enough" raftsnap -t 30s save --streams backup
like "the right 'backup' does not open the log of a key-value group" \
    "$("$top/tests/common/rpc.py" "$RAFT_ENDPOINTS" call backup.read '[1, 1]')" \
    "*not a stream group*"
ok "the server does not log each read" \
    test "$(grep -c 'method=backup.read' log)" -le 1

# ---- restore ----------------------------------------------------------------

restore_piped() { cat <backup | restore_cluster - new 2 --reuse-offsets; }
ok "restore reads a pipe" restore_piped
must_fail "restore cannot both skip and reuse offsets" 64 \
    raftsnap restore --skip-offsets --reuse-offsets backup one -m 1=a:1
is "restore accepts --skip-offsets" \
    "$(raftsnap restore --skip-offsets backup quiet -m 1=a:1 2>&1 >/dev/null)" ""
is "verify does not warn" "$(raftsnap verify backup 2>&1)" ""
ok "raftwal accepts the restored log" raftwal check new/1/groups/2
start_restored new
RAFT_ENDPOINTS=$restored
ok "the restored group has all records" \
    sh -c 'raftctl -g logs tail --all web | cmp - lines'
is "a key-value group is restored, too" "$(raftctl -g orders get fruit)" fig
ok "a restored group accepts records" raftctl -g logs append web last
echo last >>lines
is "with --reuse-offsets, a restore leaves no gap" \
    "$(raftctl -g logs tail --from 12000 web)$(raftctl -g logs -j tail web |
    jq 'select(.offset > 12000)')" last
is "a reader continues at its position" \
    "$(raftctl -g logs tail --reader audit web)" "$(tail -n 11 lines)"
ok "a restored group gets another replica" raftctl group grow logs
same_state() {
	raftctl -g logs status --all -j |
	    jq -se 'length == 2 and (map(.digest) | unique | length) == 1'
}
ok "both replicas reach the same state" wait_for 60 same_state
ok "the new replica can be saved" \
    raftsnap -t 30s -s "${restored#*,},${restored%,*}" save --streams again
stop_restored

# ---- numbers that clients remember -------------------------------------------

ids() { # ID
	raftsnap restore -n "$1" -m "1=unix:$T/third.1.p" -m "2=unix:$T/third.2.p" \
	    again "third/$1" | jq -c '[.group, .cluster, .digest]' | grep -v '^.3'
}
end=12001
for round in first second; do
	rm -rf third && mkdir third
	is "separate runs of restore create the same cluster" "$(ids 1)" "$(ids 2)"
	start_restored third
	RAFT_ENDPOINTS=$restored
	ok "the new replica had all records" \
	    sh -c 'raftctl -g logs tail --all web | cmp - lines'
	seq 100 | raftctl -g logs append web
	is "the $round restore of a backup gives no offset twice" \
	    "$(raftctl -g logs tail --from "$end" web)" "$(seq 100)"
	end=$(raftctl -g logs topic show web | jq '.ranges[0].end')
	ok "it skips at least a billion offsets" test "$end" -gt 1000012100
	is "a gap does not count as records" \
	    "$(raftctl -g logs topic ls | jq .records)" 12101
	stop_restored
done

start=@$(date +%s)
skipping() { # ID
	raftsnap restore --skip-offsets --start "$start" -n "$1" \
	    -m "1=unix:$T/gap.1.p" -m "2=unix:$T/gap.2.p" again "gap/$1" |
	    jq -c '[.group, .cluster, .digest]' | grep -v '^.3'
}
mkdir gap
is "separate runs of restore skip the same offsets" "$(skipping 1)" \
    "$(skipping 2)"
ok "raftwal accepts the log with the gap" raftwal check gap/1/groups/2
start_restored gap
RAFT_ENDPOINTS=$restored
raftctl -g logs append web new
is "a reader at the offset of a lost record gets the first new record" \
    "$(raftctl -g logs tail --from 12050 web)" new
echo new >>lines
ok "the records before the gap are readable" \
    sh -c 'raftctl -g logs tail --all web | cmp - lines'
ok "a group with a gap can be saved" raftsnap -t 30s save --streams with-gap
ok "its backup can be restored" raftsnap verify with-gap
raftctl group add unsaved >/dev/null
raftctl -g unsaved put key value
ok "a group that the backup lacks starts above the old cluster's revisions" \
    test "$(raftctl -g unsaved get -j key | jq .mod_rev)" -gt 1000000000000
stop_restored

# ---- an interruption in "Restore a cluster" of raftkit-backup(7) -------------

sed -n '/^cd .* && ls restored/,/^\.Ed/p' "$top/man/raftkit-backup.7" |
    sed '$d; s/\\&//g; s/\\e/\\/; s/^cd [^ ]*/cd gap\/1/' >runbook
put_in_place() { # SHELL-CODE
	sh -c "chown() { :; }; sync() { :; }; systemctl() { :; }; $1 . ./runbook"
}
cp -R quiet/1 gap/1/restored
put_in_place 'mv() { command mv restored/groups . && exit; }
    cp() { command cp -al restored/groups . && exit; };' >/dev/null
ok "the interrupted step can be repeated" put_in_place ""
ok "the directory then has all restored files" diff -r -x 'old.*' quiet/1 gap/1
put_in_place "" 2>/dev/null
ok "a further repetition changes nothing" diff -r -x 'old.*' quiet/1 gap/1
end
