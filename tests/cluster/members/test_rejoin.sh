#!/bin/sh
# test_rejoin.sh: a server is refused as another cluster after a restore, a
# change of addresses or a recovery.  Its log names a step, and that step works.
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/c1,unix:$T/c2,unix:$T/c3" RAFT_TIMEOUT=60s
net=$T/old
get_list() {
	echo "1=unix:${net}1,2=unix:${net}2,3=unix:${net}3"
}
start() { # MACHINE ID OPTION...
	machine=$1 id=$2
	shift 2
	: >"$machine.log"
	raftd -n "$id" -d "$T/data/$machine" -c "unix:$T/c$machine" "$@" \
	    2>>"$machine.log" &
	echo $! >"$machine.pid"
	child $!
}
bootstrap() { # MACHINE...
	for m; do start "$m" "$m" --bootstrap "$(get_list)"; done
}
join() { # MACHINE ID
	start "$1" "$2" --peer "unix:$net$1" --join "unix:${net}1"
}
stop() { # MACHINE...
	for m; do kill "$(cat "$m.pid")"; done
	for m; do wait "$(cat "$m.pid")"; done
}
move_away() { # DIR
	mv "$1" "$(mktemp -d away.XXXXXX)"
}
recover() { # DIR
	raftctl -o json recover plan "$1" >plan.json &&
	    raftwal recover --plan plan.json --write \
	        --confirm "$(jq -r .cluster plan.json)" "$1"
}
advises() { # MACHINE CAUSE STEP
	grep -q "$2.* advice=\".*$3.*\"" "$1.log"
}
doctor_names_join() {
	patient -t 5s -j doctor | grep "not in the same cluster.*'join'"
}
has_key() { # MACHINE GROUP
	raftctl -t 5s -s "unix:$T/c$1" -g "$2" get --read stale k
}
has_all_keys() { # MACHINE
	raftctl wait healthy && wait_for 60 has_key "$1" 1 &&
	    wait_for 60 has_key "$1" orders
}
replace_disk() { # EVENT
	stop 3
	move_away data/3
	bootstrap 3
	ok "after $1, the log of an empty server names join" \
	    wait_for 60 advises 3 "another cluster" "'peer' and 'join' instead"
	wait_for 60 status_shows '.id == 3' -s "unix:$T/c3"
	ok "after $1, doctor names join" doctor_names_join
	stop 3
	move_away data/3
	join 3 3
	ok "after $1, the server rejoins both groups with join" has_all_keys 3
}

echo '{"key": "k", "value": "v"}' | raftsnap import - backup
raftsnap restore backup data -m "$(get_list)" >/dev/null
bootstrap 1 2 3
ok "a restored cluster gets a second group" sh -ec 'raftctl wait healthy
	raftctl group add orders
	raftctl -g orders put k v
	raftctl wait healthy'
replace_disk "a restore"

# A server accepts the new address only of a member that it has been linked
# with.
knows_peers() { # DIR...
	for dir; do
		raftwal stat -j "$dir" | jq_true '.peers | length == 2' || return
	done
}
wait_for 60 knows_peers data/3 data/3/groups/*
stop 1 2 3
net=$T/new
bootstrap 1 2 3
has_moved() { # GROUP
	raftctl -t 5s -g "$1" members -j |
	    jq -s 'map(select(.address | test("/new[123]$"))) | length' | grep -x 3
}
ok "group 1 learns new addresses" wait_for 60 has_moved 1
ok "the other group learns new addresses" wait_for 60 has_moved orders
replace_disk "a change of addresses"

# ---- left out of the plan of one group --------------------------------------

stop 1 2 3
group=$(ls data/1/groups)
ok "the group is recovered from server 1 alone" recover "data/1/groups/$group"
move_away "data/3/groups/$group"
bootstrap 2
join 3 3
ok "the old replica recruits an empty one" \
    wait_for 60 grep -q 'in=orders event=link.up peer=2' 3.log
bootstrap 1
ok "that one gives way to a replica of the recovered group" \
    wait_for 60 has_key 3 orders
ok "the log of the old replica names the group's directory" \
    wait_for 60 advises 2 "the old cluster" "only this group's.*'join'.*group grow"
stop 2
move_away "data/2/groups/$group"
join 2 2
raftctl wait healthy
ok "group grow gives that server a new replica" raftctl group grow orders 2
ok "the new replica has the data" has_all_keys 2

# ---- left out of the plan of group 1 ----------------------------------------

stop 1 2 3
ok "group 1 is recovered from server 1 alone" recover data/1
bootstrap 1 2
ok "the log of the old server names join and a new ID" \
    wait_for 60 advises 2 "the old cluster" "except groups/.*'join'.*new ID"
stop 2
for file in data/2/*; do
	[ "$file" = data/2/groups ] || move_away "$file"
done
join 2 4
export RAFT_ENDPOINTS="unix:$T/c1"
ok "add accepts the server under a new ID" \
    sh -ec "raftctl wait ready; raftctl add --wait 4=unix:${net}2"
ok "the server has the data of both groups" has_all_keys 2
stop 1 2

end
