#!/bin/sh
# test_kafka_leaders.sh: Kafka's clients find all leaders although a link is
# broken, and a server with a full disk gets no stream group.
# long: waits until a server counts as down
# no-tls: kcat has no certificate
. "$(dirname "$0")/../../common/lib.sh"
own_network -m "leaders of stream groups"
needs "leaders of stream groups" iptables
if ! command -v kcat >/dev/null; then
	skip "leaders of stream groups" "kcat is missing"
	end
fi
export RAFT_TIMEOUT=60s

lab -n 3 --tcp -- --kafka 127.0.0.1:0 --kafka-partitions 3 --election 1s \
    --wal-segment 1M
ok "the cluster becomes healthy" raftctl wait healthy
write() { # ID PARTITION
	echo x | timeout 60 kcat -b "$(kafka_of "$1")" -P -t news -p "$2" -E
}
named_by() { # ID: print the leaders of the partitions
	timeout 20 kcat -b "$(kafka_of "$1")" -L -t news -J |
	    jq -c '[.topics[0].partitions[].leader] | unique'
}
is_spread() {
	[ "$(named_by 1)" = "[1,2,3]" ]
}
ok "a producer creates a topic" write 1 0
ok "each server leads a partition" wait_for 60 is_spread

# ---- one broken link -----------------------------------------------------

first=$(raftctl members -j | jq 'select(.role == "leader").id')
far=$((first % 3 + 1))
faults cut "$first" "$far" >/dev/null
avoids() { # ASKED AVOIDED
	named_by "$1" | jq_true "length > 0 and all(. > 0 and . != $2)"
}
for id in "$first" $((6 - first - far)); do
	ok "server $id names leaders that it reaches" \
	    wait_for 60 avoids "$id" "$far" || note "$(named_by "$id")"
	for partition in 0 1 2; do
		ok "its client writes to partition $partition" \
		    write "$id" $partition
	done
done
faults heal >/dev/null
ok "the leaders spread again after the repair" wait_for 60 is_spread

# ---- one full disk -------------------------------------------------------

raftlab stop 3 >/dev/null
disk=$RAFT_LAB/3
mv "$disk" "$T/data"
mkdir "$disk"
mount -t tmpfs -o size=32m,mode=700 none "$disk" || exit 71
trap 'umount -l "$disk"; finish' EXIT
cp -a "$T/data/." "$disk"
raftlab start 3 >/dev/null
ok "a restarted server gets a group" wait_for 60 is_spread

groups=$(raftctl group ls -j | jq -r '.name | select(startswith("streams"))')
head -c 200000 /dev/urandom >"$T/value"
is_barred() { # GROUP
	cat /dev/zero >>"$disk/other" 2>/dev/null
	raftctl -g "$1" append filler "@$T/value" >/dev/null
	raftctl -g "$1" -s "$(client_of 3)" status -j |
	    jq_true '.disk == "full"' &&
	    raftctl -g "$1" members -j |
	    jq_true -s 'map(select(.can_lead).address) | length == 2'
}
for group in $groups; do
	ok "the full server cannot lead $group" wait_for 60 is_barred "$group"
done
ok "it hands over its groups" wait_for 60 avoids 1 3
forbids_stop() {
	raftctl health -j --can-stop 1 | grep -q 'server 3 has a full disk'
}
ok "no other server can stop meanwhile" wait_for 60 forbids_stop
plans_none_for() { # ID
	raftctl group balance -n -j >"$T/plan" &&
	    jq_true -s "all(.to != $1)" <"$T/plan"
}
ok "group balance would give it none" plans_none_for 3
rm "$disk/other"
ok "it gets a group again when it has space" wait_for 60 is_spread
end
