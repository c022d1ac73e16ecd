#!/bin/sh
# test_address.sh: servers restart with new addresses.
# no-tls: swaps the paths of Unix sockets
. "$(dirname "$0")/../lib.sh"
small_segments

export RAFT_ENDPOINTS="unix:$T/1.c,unix:$T/2.c,unix:$T/3.c"

# serve ID OPTION...
serve() {
	id=$1
	shift
	raftd -n "$id" -d "$T/d$id" -c "unix:$T/$id.c" "$@" \
	    >"$T/$id.out" 2>>"$T/$id.log" </dev/null &
	eval "pid$id=$!"
	child $!
}
halt() { # ID...
	for id; do
		eval "kill \$pid$id; wait \$pid$id"
	done
}
# Test the worst case: each server takes the old address of another one.
old="1=unix:$T/a,2=unix:$T/b,3=unix:$T/c"
new="1=unix:$T/b,2=unix:$T/c,3=unix:$T/a"
of() { # LIST ID
	echo "$1" | tr , '\n' | sed -n "s/^$2=//p"
}
has_address() { # ID ADDRESS
	raftctl -t 10s -j members |
	    jq_true "select(.id == $1).address == \"$2\""
}
finds() {
	patient -t 2s doctor >"$T/doctor"
	grep -q "address is unix:$T/b, but .* unix:$T/a;" "$T/doctor"
}

for id in 1 2 3; do
	serve $id --bootstrap "$old"
done
ok "a new cluster of three servers becomes healthy" raftctl -t 20s wait healthy
raftctl put k v
raftctl -t 10s group add --on 1,2 orders >/dev/null
raftctl -t 10s -g orders put k in-group
halt 1 2 3

# ---- all servers change their addresses -------------------------------------
for id in 1 2 3; do
	serve $id -p "$(of "$new" $id)"
done
for id in 1 2 3; do
	wait_for 30 status_shows ".id == $id" -s "unix:$T/$id.c"
done
ok "doctor names the old and the new address of a server" finds ||
    show "$T/doctor"
halt 1 2 3
for id in 1 2 3; do
	serve $id --bootstrap "$new"
done
is "the cluster keeps its data after all addresses changed" \
    "$(raftctl -t 20s get k)" v
is "another group keeps its data after all addresses changed" \
    "$(raftctl -t 20s -g orders get k)" in-group
for id in 1 2 3; do
	ok "the configuration contains the new address of server $id" \
	    wait_for 10 has_address $id "$(of "$new" $id)"
done
ok "server 3 does not take over the groups of its address's previous owner" \
    test ! -e "$T/d3/groups"

# ---- one server changes its address -----------------------------------------
raftctl -t 10s wait healthy
halt 3
cp -r "$T/d3" "$T/d4"
# The other servers connect to the advertised address, not to the bound one.
ln -s bound.3 "$T/far.3"
serve 3 -p "unix:$T/bound.3" --advertise "unix:$T/far.3"
ok "the configuration contains the advertised address of a moved server" \
    wait_for 15 has_address 3 "unix:$T/far.3" || show "$T/1.log" "$T/3.log"

# ---- a copy of the data directory of a running server -----------------------
raftctl -t 10s wait healthy
raftd -n 3 -d "$T/d4" -c "unix:$T/4.c" -p "unix:$T/copy.3" \
    >"$T/4.out" 2>"$T/4.log" </dev/null &
child $!
refused() {
	[ "$(grep -c 'link.failed.*refused: the address of the member' "$T/4.log")" -ge 2 ]
}
ok "the cluster refuses a second server with the same data directory" \
    wait_for 10 refused ||
    show "$T/4.log"
ok "a refused copy does not change the address of the original server" \
    has_address 3 "unix:$T/far.3"
is "the cluster accepts writes after it refused the copy" \
    "$(raftctl -t 5s put k w && raftctl -t 5s get k)" w
end
