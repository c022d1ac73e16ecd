#!/bin/sh
# test_watch_waits.sh: watch and tail -f resume after an outage of all servers.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 2
raftctl -t 20s put away/0 before
raftctl watch --prefix --count 2 --since "$(raftctl -t 20s get -j away/0 |
    jq '.mod_rev - 1')" away/ >"$T/away" 2>"$T/away.err" &
watcher=$!
child $watcher
raftctl -t 20s append late first
raftctl tail -f --reader r late >"$T/tail" 2>"$T/tail.err" &
tail=$!
child $tail
has() { grep -q "$1" "$2"; }
ok "watch prints an existing change" wait_for 60 has before "$T/away"
# tail -f waits for a server only if a server has responded before.
ok "tail -f prints an existing entry" wait_for 60 has first "$T/tail"
for id in 1 2; do raftlab stop $id; done
ok "watch reports that it waits for a server" \
    wait_for 60 has "no server responds" "$T/away.err"
ok "tail -f reports that it waits for a server" \
    wait_for 60 has "no server responds" "$T/tail.err"
for id in 1 2; do raftlab start $id; done
raftctl -t 60s wait healthy
raftctl -t 20s put away/1 after
wait $watcher
is "watch exits with 0 after the servers restart" $? 0
is "watch misses no change while the servers are down" \
    "$(grep -c '"put"' "$T/away")" 2
raftctl -t 20s append late entry
ok "tail -f prints a new entry after the servers restart" \
    wait_for 60 has entry "$T/tail"
kill $tail
end
