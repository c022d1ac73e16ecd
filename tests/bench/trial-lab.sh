#!/bin/sh
# trial-lab.sh: three servers of raftkit or etcd with TLS, for one trial.
#
# Source it after compare-lib.sh.  A trial needs its own network and mount
# namespaces.  It calls prepare_lab, which leaves the servers stopped, and then
# start_raftkit or start_etcd.
# shellcheck disable=SC2154 # compare-lib.sh sets the variables

lab=$dir/lab

is_one_of() { # WORD WORDS
	case " $2 " in *" $1 "*) ;; *) return 1 ;; esac
}

address() { # ID peer|client
	awk -v id="$1" -v kind="$2" '$1 == id { print kind == "peer" ? $2 : $3 }' \
	    "$lab/addresses"
}

host() { # ID
	address "$1" peer | cut -d : -f 1
}

# Give all connections of a user this source address.
set_source() { # UID ADDRESS
	ip rule add pref 1 uidrange "$1-$1" table "$1" &&
	    ip route add local 127.0.0.0/8 dev lo src "$2" table "$1"
}

# Replace the shell by a command of this user, with access to all files.
exec_as() { # UID COMMAND...
	exec setpriv --inh-caps +dac_override --ambient-caps +dac_override \
	    --reuid "$@"
}

# ---- the systems -------------------------------------------------------------

start_raftkit() {
	raftlab start 1 2 3 && raftctl -t 30s wait healthy
}

leader_of_raftkit() {
	raftctl status -j | jq -e .leader
}

# etcd takes the place of raftd in the lab, so that faults(8) applies to it.  It
# cannot choose its source address, so each server is a user with its own route.
start_etcd() {
	members=$(awk '{ printf "%s%s=https://%s", s, $1, $2; s = "," }' \
	    "$lab/addresses")
	for id in 1 2 3; do
		uid=$((60000 + id)) tls=$lab/tls/$id
		set_source $uid "$(host $id)" || return
		exec_as $uid etcd --name $id --data-dir "$lab/$id/etcd" \
		    --listen-client-urls "https://$(address $id client)" \
		    --advertise-client-urls "https://$(address $id client)" \
		    --listen-peer-urls "https://$(address $id peer)" \
		    --initial-advertise-peer-urls "https://$(address $id peer)" \
		    --initial-cluster "$members" --pre-vote \
		    --client-cert-auth --trusted-ca-file "$RAFT_TLS_CA" \
		    --cert-file "$tls/server.pem" --key-file "$tls/server.pem" \
		    --peer-client-cert-auth \
		    --peer-trusted-ca-file "$tls/peer-ca.pem" \
		    --peer-cert-file "$tls/peer.pem" \
		    --peer-key-file "$tls/peer.pem" >"$dir/etcd$id.log" 2>&1 &
		echo "$! $(cut -d ' ' -f 22 /proc/$!/stat)" >"$lab/$id.pid"
	done
	wait_until etcd leader_of_etcd
}

run_etcdctl() { # ARGUMENT...
	etcdctl --endpoints "$RAFT_ENDPOINTS" --cacert "$RAFT_TLS_CA" \
	    --cert "$RAFT_TLS_CERT" --key "$RAFT_TLS_KEY" "$@"
}

leader_of_etcd() {
	run_etcdctl endpoint status | awk -F ', ' '$5 == "true" { id = NR }
	    END { print id; exit !id || NR != 3 }'
}

# ---- the machines ------------------------------------------------------------

end_trial() {
	for id in 1 2 3; do
		mountpoint -q "$lab/$id" || continue
		fsfreeze -u "$lab/$id" 2>/dev/null
		umount -l "$lab/$id"
	done
	faults heal >/dev/null
	raftlab kill 1 2 3
	stop_servers
}

prepare_lab() {
	ip link set lo mtu 1500 up || exit 77
	# Let the rules of set_source precede the routes of the interface.
	ip rule add pref 2 table local && ip rule del pref 0 || exit 77
	start_lab lab tls
	# shellcheck disable=SC1091 # created at run time
	. "$dir/lab.env"
	trap end_trial EXIT
	raftlab stop 1 2 3 || exit 69
}

# On one shared disk, the snapshot of a server would delay the others' syncs.
separate_disks() {
	for id in 1 2 3; do
		mv "$lab/$id" "$dir/files$id" && mkdir "$lab/$id" &&
		    mount -t tmpfs none "$lab/$id" &&
		    cp -a "$dir/files$id/." "$lab/$id" || return
	done
}

# Give each address of a server its own queue.
limit_cards() { # RATE BURST QUEUE
	tc qdisc add dev lo root handle 1: htb || return
	for id in 1 2 3; do
		tc class add dev lo parent 1: classid "1:$id" htb rate "$1" \
		    burst "$2" cburst "$2" quantum 1514 &&
		    tc qdisc add dev lo parent "1:$id" bfifo limit "$3" &&
		    tc filter add dev lo parent 1: protocol ip u32 \
		    match ip src "$(host "$id")" flowid "1:$id" || return
	done
}
