#!/bin/sh
# test_etcd_snapshot.sh: etcd can start from a file that `etcdctl snapshot save`
# wrote for raftd --gateway, with the same keys, revisions and leases.
# long: needs etcd and etcdctl
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

own_network "etcdctl snapshot"
needs_programs "etcdctl snapshot" etcdctl etcd
cd "$T" || exit 71
ETCDCTL_API=3
export ETCDCTL_API

raftd -n 1 -d raft -p "unix:$T/p" -c "unix:$T/c" --bootstrap "1=unix:$T/p" \
    --gateway 127.0.0.1:2479 2>raft.log &
child $!
RAFT_ENDPOINTS=unix:$T/c
export RAFT_ENDPOINTS
ctl() { # PORT ARGUMENTS
	port=$1
	shift
	timeout 60 etcdctl --endpoints "127.0.0.1:$port" "$@"
}
is_up() { # PORT
	ctl "$1" --command-timeout 2s endpoint health
}
ok "raftd is up" wait_for 30 is_up 2479

# ---- an empty store ---------------------------------------------------------

ok "etcdctl saves a snapshot of an empty store" ctl 2479 snapshot save empty
is "the snapshot of an empty store has revision 0" \
    "$(etcdctl snapshot status empty -w json |
    jq -c '[.revision, .totalKey]')" '[0,2]'

# ---- a full store -----------------------------------------------------------

# Write more keys than fit in one B-tree node of the snapshot, and a value that
# spans many pages.  Add two keys with the same revision, a changed key, a
# deleted key and a lease.
seq 3000 | sed 's|.*|{"key":"many/&","value":"value of &"}|' |
    raftctl import - >/dev/null
head -c 700000 /dev/urandom | raftctl put large -
printf '\nput one a\nput two b\n\n\n' | ctl 2479 txn >/dev/null
for i in 1 2 3; do raftctl put many/7 "$i"; done
raftctl del many/8
lease=$(ctl 2479 lease grant 1000 | cut -d' ' -f2)
ctl 2479 put leased x --lease "$lease" >/dev/null
raftctl -t 20s group add own >/dev/null
like "etcdctl saves no snapshot that would lack a group" \
    "$(ctl 2479 snapshot save full 2>&1 || echo failed)" \
    "*group 'own'*raftsnap save*failed"
curl -sSf -d '{"partial": true}' http://127.0.0.1:2479/v3/maintenance/snapshot |
    jq -r .result.blob | base64 -d >partial
ok "etcdctl restores a partial snapshot" \
    etcdctl snapshot restore partial --data-dir unused
raftctl -t 20s group rm own >/dev/null
# The leader deletes the group's placement afterwards, in a further revision.
has_no_placement() {
	raftctl get raftkit/groups/2/place >/dev/null 2>&1
	[ $? = 1 ]
}
wait_for 20 has_no_placement
ok "etcdctl saves a snapshot of a full store" ctl 2479 snapshot save full
is "etcdctl reads the snapshot and counts its keys" \
    "$(etcdctl snapshot status full -w json |
    jq '.totalKey')" 3006
is "an HTTP snapshot is as large as etcdctl's" "$(curl -sfN -X POST -d '{}' \
    http://127.0.0.1:2479/v3/maintenance/snapshot |
    jq -r .result.blob | base64 -di | wc -c)" "$(wc -c <full)"

# ---- etcd with the restored snapshot ----------------------------------------

ok "etcdctl restores the snapshot" etcdctl snapshot restore full --data-dir etcd
etcd --data-dir etcd --listen-client-urls http://127.0.0.1:2379 \
    --advertise-client-urls http://127.0.0.1:2379 \
    --listen-peer-urls http://127.0.0.1:2380 >etcd.log 2>&1 &
child $!
ok "etcd starts from the snapshot" wait_for 30 is_up 2379
keys() { # PORT
	ctl "$1" get '' --from-key -w json |
	    jq -c '.kvs[] | select(.key | @base64d | startswith("raftkit/") | not)'
}
keys 2479 >raft.keys
keys 2379 >etcd.keys
is "etcd has all keys of the snapshot" "$(wc -l <etcd.keys)" 3003
ok "etcd returns the same values and revisions as raftd" cmp raft.keys etcd.keys
revision() { # PORT
	ctl "$1" get one -w json | jq .header.revision
}
is "etcd continues at the revision of raftd" \
    "$(revision 2379)" "$(revision 2479)"
like "etcd has the lease with its TTL and key" \
    "$(ctl 2379 lease timetolive "$lease" --keys)" \
    "*granted with TTL(1000s)*attached keys(\\[leased\\])"
ok "the restored lease can be revoked" ctl 2379 lease revoke "$lease"
is "revoking the restored lease deletes its key" "$(ctl 2379 get leased)" ""
like "revisions before the snapshot are compacted" \
    "$(ctl 2379 get one --rev 2 2>&1)" "*compacted*"
for i in 1 2 3 4 5; do ctl 2379 put "many/$i" new >/dev/null; done
is "etcd accepts writes after the restore" \
    "$(ctl 2379 get many/5 --print-value-only)" new
end
