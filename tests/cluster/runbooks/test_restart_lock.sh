#!/bin/sh
# test_restart_lock.sh: two administrators who follow "Restart servers" at the
# same time never stop two servers together.
# long: restarts each server twice
. "$(dirname "$0")/../../common/lib.sh"
export RAFT_ELECTION=2s RAFT_TIMEOUT=60s
lab -n 3
cd "$T" && mkdir steps stubs || exit 71
"$top/tests/cluster/runbooks/examples.py" steps raftkit-operations \
    "Restart servers" 1,2,3 10.0.0.1,10.0.0.2,10.0.0.3 steps "$top/man" >list

# Like systemd, start the server outside the command that holds the lock.  The
# pause before the stop leaves time for a second yes.
cat >stubs/ssh <<'END'
#!/bin/sh
echo "begin" >>restarts
sleep 2
echo "${4#raftd@}" >requests && read -r _ <replies
echo "end" >>restarts
END
chmod +x stubs/ssh
mkfifo requests replies
for _ in 1 2 3 4 5 6; do
	id=$(timeout 120 cat requests) || break
	raftlab stop "$id" && raftlab start "$id"
	echo >replies
done >service.log 2>&1 &

# The first administrator knows only a server that restarts.
RAFT_ENDPOINTS=$(client_of 1) PATH=$T/stubs:$PATH sh steps/1 2>first &
first=$!
PATH=$T/stubs:$PATH sh steps/1 2>second
wait $first
is "each restart ends before the next begins" \
    "$(paste -d ' ' - - <restarts | uniq -c | xargs)" "6 begin end"
is "no lock is lost, and no wait fails" "$(cat first second)" ""
end
