#!/bin/sh
# test_release_data.sh: the current programs read and serve the data that each
# release wrote, without loss.
#
# seconds: 800 on a busy machine
#
# The script tests/release/store created each tests/release/COMMIT.tar.zst with
# the programs of release COMMIT.  The archive also contains their output.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
. "$top/tests/cluster/groups/moves.sh"

# Check that the new output contains all of the old output.  New fields are OK.
# shellcheck disable=SC2016 # of jq
within='
def within($new):
	if type == "object" and ($new | type) == "object" then
		all(to_entries[]; .key as $k | ($new | has($k)) and
		    (.value | within($new[$k])))
	elif type == "array" and ($new | type) == "array" then
		. as $old | length == ($new | length) and
		    all(range(length); . as $i | $old[$i] | within($new[$i]))
	else
		. == $new
	end;
$old | within($new)'
keeps() { # OLD NEW: files
	cmp -s "$1" "$2" ||
	    [ "$(jq -n --slurpfile old "$1" --slurpfile new "$2" "$within")" = true ]
}
differing() { # FOLDER FOLDER
	for told in "$1"/*; do
		keeps "$told" "$2/${told##*/}" || echo "${told##*/}"
	done
}
mended() { # FOLDER
	grep -l '"mended"' "$1"/lab-*-check.json | sed 's/-check.json$//'
}

# A cluster would replace a snapshot that it cannot read, and would not read its
# archives at all.  Print those that do not open.
unreadable() { # FOLDER
	find "$1" -name quarantine -prune -o -name '*.snap' -print \
	    -o -path '*/archive/wal/*.wal' -print |
	    sed 's|/wal/[^/]*$||' | sort -u | while read -r path; do
		case $path in
		*.snap) raftsnap verify "$path" ;;
		# This archive begins after a snapshot in its directory.
		*/skipped/*) raftwal check "${path%/archive}" ;;
		*) raftwal check "$path" ;;
		esac >/dev/null || echo "$path"
	done
}

has_three_members() {
	raftctl -t 10s members -j | jq -se 'length == 3'
}

# Print the value of a key or the error, as an etcd client gets it.
etcd_get() { # USER PASSWORD KEY
	url=http://$(gateway_of 1)/v3
	token=$(curl -sS -m 30 -d "{\"name\": \"$1\", \"password\": \"$2\"}" \
	    "$url/auth/authenticate" | jq -r '.token // ""')
	curl -sS -m 30 -H "Authorization: $token" "$url/kv/range" \
	    -d "{\"key\": \"$(printf %s "$3" | base64)\"}" |
	    jq -r '.error // (.kvs[0].value | @base64d)'
}

# Succeed for a release that has stored the data of feature level 10.
is_level_10() {
	case $name in 682571c | eaff6c5d | 559a4cd2 | 2856ef7f) false ;; esac
}

has_bulk() { # OPTION...
	[ "$(raftctl -t 20s "$@" -g events tail --all bulk | cksum)" = \
	    "$(seq -f '%0999.0f' 4000 | cksum)" ]
}

# Print the records of all stream groups.
dump_streams() { # OPTION...
	for group in $(raftctl -t 20s "$@" -j group ls |
	    jq -r 'select(.kind == "streams").name'); do
		for topic in $(raftctl -t 20s "$@" -g "$group" -j topic ls |
		    jq -r .topic); do
			raftctl -t 20s "$@" -g "$group" -j tail --all "$topic" ||
			    echo "$topic: failed"
		done
	done
}

check_stream_upgrade() { # WHAT OPTION...
	what=$1
	shift
	wait_for 60 status_shows '.level >= 15' "$@"
	dump_streams "$@" >"$T/before"
	if [ -d "$data/newer" ]; then
		ok "$name: $what needs no 'group upgrade'" \
		    status_shows '.streams_upgraded' "$@"
	else
		ok "$name: $what waits for 'group upgrade'" \
		    status_shows '.streams_upgraded == false' "$@"
	fi
	ok "$name: its stream groups can be upgraded" \
	    raftctl -t 60s "$@" group upgrade
	dump_streams "$@" >"$T/after"
	ok "$name: they have the same records afterwards" sh -c \
	    'grep -q offset "$1" && ! grep "failed$" "$1" && cmp "$1" "$2"' - \
	    "$T/before" "$T/after"
}

# Restore the backup of all groups of release $name, and read from its cluster.
check_whole_backup() {
	ok "$name: the backup of all groups can be restored" \
	    restore_cluster "$data/whole.backup" "r$name" 1
	start_restored "r$name" --wal-segment 1M
	is "$name: the restored cluster has every saved key" \
	    "$(raftctl -t 10s -s "$restored" -j ls | jq -c "$kept" | cksum)" \
	    "$(cksum <"$T/then")"
	is "$name: the restored cluster has the second group" \
	    "$(raftctl -t 20s -s "$restored" -g orders get item)" 2
	ok "$name: the restored cluster has the records of the stream" \
	    has_bulk -s "$restored"
	check_stream_upgrade "the restored cluster" -s "$restored"
	raftctl -t 20s -s "$restored" topic rm bulk
	ok "$name: a deleted topic can be loaded from the backup" wait_for 60 \
	    raftsnap -s "$restored" load --topic bulk "$data/whole.backup"
	ok "$name: the loaded topic has its records" has_bulk -s "$restored"
	stop_restored
}

# Check the job queue, the etcd users and the Kafka data of release $name.
check_apps() {
	level=$(cat "$data"/apps/1/snap/*.snap | snapshot_level)
	lab -d "$data/apps"
	ok "$name: a server starts from the archived data of applications" \
	    raftctl -t 60s wait healthy
	raftctl -t 20s job add mail third >/dev/null
	is "$name: a job queue has its jobs, and a new job comes last" \
	    "$(raftctl -t 20s -j job ls mail | jq -r '.state, .value' | xargs)" \
	    "waiting first waiting second waiting third failed bad"
	raftctl -t 20s job retry mail >/dev/null
	# shellcheck disable=SC2016 # of the job's shell
	is "$name: a worker runs the archived jobs" \
	    "$(raftctl job run --drain mail -- sh -c 'echo "$RAFT_JOB_VALUE"' |
		sort | xargs)" "bad first second third"
	if is_level_10; then
		is "$name: a job with a delay has not started" \
		    "$(raftctl -t 20s -j job ls later |
			jq -c '[.value, .attempts]')" '["report",0]'
	fi

	is "$name: an etcd user has its password and its role" \
	    "$(etcd_get web w page), $(etcd_get web w secret)" \
	    "text, etcdserver: permission denied"
	is "$name: etcd clients still need a password" \
	    "$(etcd_get web wrong page)" "etcdserver: user name is empty"

	if python=$(find_python confluent_kafka); then
		ok "$name: Kafka clients find their records, offsets and settings" \
		    "$python" "$top/tests/release/kafka_data.py" \
		    "$(kafka_of 1)" check "$level"
	else
		skip "$name: Kafka data" "python3-confluent-kafka is missing"
	fi
	raftlab down
}

# Check the records of replicas, the removed group, and their backup and plan.
check_grown() {
	cp -R "$data/grown/1" "$data/all"
	ok "$name: recover accepts a plan for all groups" \
	    raftwal recover --all --plan "$data/all.json" --write \
	    --confirm "$(jq -r .cluster "$data/all.json")" "$data/all"

	removed=$(basename "$data"/grown/4/groups/[0-9]*)
	# Server 5 is not a member, and needs the setting with which it waits.
	sed -i '/^5	/d' "$data/grown/addresses"
	lab -d "$data/grown"
	settles "$name: the servers finish an archived move" \
	    "streams=1,2,3 moving=4 orders=1,2,3"
	is "$name: the groups want as many replicas as before" \
	    "$(raftctl -t 20s group ls -j | jq .wanted | xargs)" "3 1 3"
	is "$name: the moved group has its data" \
	    "$(raftctl -t 20s -g moving get item)" moved
	is "$name: the successor of a removed group has its data and revision" \
	    "$(raftctl -t 20s -g orders get -j item |
		jq -c '[.value, .mod_rev > 1e12]')" \
	    '["new",true]'
	ok "$name: the replica of the removed group is deleted" \
	    wait_for 60 test ! -e "$data/grown/4/groups/$removed"
	raftlab down

	mv "$data/restored" "$T/g$name"
	start_restored "g$name" --wal-segment 1M
	is "$name: a server that the release has restored has all groups" "$({
		raftctl -t 20s -s "$restored" -g orders get item && echo
		raftctl -t 20s -s "$restored" -g streams tail --all web
	} | xargs)" "new one"
	stop_restored
	ok "$name: the backup of that cluster is valid" \
	    raftsnap verify "$data/grown.backup"
}

# Check the data that version 1.15 has added.
check_newer() {
	# Server 2 was removed.
	sed -i '/^2	/d' "$data/newer/addresses"
	lab -d "$data/newer"
	ok "$name: a server starts from the data of feature level 15" \
	    raftctl -t 60s wait healthy
	if python=$(find_python confluent_kafka,kafka,msgpack); then
		ok "$name: Kafka has its owners, defaults and large batches" \
		    "$python" -B "$top/tests/release/kafka_newer.py" \
		    "$(kafka_of 1)" check
	else
		skip "$name: newer Kafka data" "a Python module is missing"
	fi
	is "$name: the only member has its zone" \
	    "$(raftctl -t 20s members -j | jq -r .zone)" east
	ok "$name: a job has its kept result" \
	    raftctl -t 20s job wait mail "$(cat "$data/job")"
	raftlab down

	mv "$data/skipped" "$T/k$name"
	start_restored "k$name" --wal-segment 1M
	raftctl -t 20s -s "$restored" -g streams append web two >/dev/null
	is "$name: a restored stream skips the offsets of lost records" \
	    "$(raftctl -t 20s -s "$restored" -g streams -j tail --all web |
		jq '.value, .offset > 1000' | xargs)" "one false two true"
	stop_restored

	ok "$name: recover accepts a plan with the record of a group" \
	    raftwal recover --all --plan "$data/unlisted.json" --write \
	    --confirm "$(jq -r .cluster "$data/unlisted.json")" "$data/unlisted"
	like "$name: the recovered log lists that group" \
	    "$(raftsnap cat "$data/unlisted" raftkit/groups/2 2>&1)" "*orders*"
}

# Renew the server's files from the archived authority and its revocation list.
check_certificates() {
	certs=$data/certs
	rm "$certs/1/client-ca.pem"
	ok "$name: the archived authority renews a certificate" \
	    raftctl cert -d "$certs" renew 1
	raftd -n 1 -d "$data/tls" -p "unix:$data/tls.p" -c 127.0.0.1:0 \
	    --bootstrap "1=unix:$data/tls.p" --wal-segment 1M \
	    --client-tls-cert "$certs/1/server.pem" \
	    --client-tls-key "$certs/1/server.pem" \
	    --client-tls-ca "$certs/1/client-ca.pem" 2>"$data/tls.log" &
	server=$!
	child $server
	wait_for 30 grep -q 'client=127.0.0.1:[1-9]' "$data/tls.log"
	ok "$name: an archived client certificate is accepted" \
	    tls_put "$certs/admin/client.pem" 20s
	ok "$name: a revoked certificate is refused" wait_for 30 is_revoked
	kill $server && wait $server
}
tls_put() { # CERTIFICATE TIMEOUT
	address=$(grep -om 1 'client=127[0-9.:]*' "$data/tls.log")
	RAFT_TLS_AGENT=no RAFT_TLS_CA=$certs/admin/client-ca.pem \
	    RAFT_TLS_CERT=$1 RAFT_TLS_KEY=$1 \
	    raftctl -t "$2" -s "${address#client=}" put k v
}
is_revoked() {
	tls_put "$data/thief.pem" 1s 2>&1 | grep -q 'certificate revoked'
}

for release in "$top"/tests/release/*.tar.zst; do
	name=${release##*/}
	name=${name%.tar.zst}
	data=$T/$name
	mkdir "$data"
	zstd -dcq --long=31 "$release" | tar -x -C "$data" || exit 66

	# ---- read the archived data -----------------------------------------

	ok "$name: the current programs read the archived data" \
	    "$top/tests/release/told" "$data" "$data/today"
	log=$(mended "$data/today")
	case $name in
	682571c | eaff6c5d | 559a4cd2) # later releases delete a damaged segment
		like "$name: raftwal check reports a repaired log" "$log" \
		    '*lab-[1-3]'
		;;
	esac
	# Release 682571c reported a log as damaged after its repair.
	[ "$name" != 682571c ] || rm "$data/told/${log##*/}-check.json" \
	    "$data/told/${log##*/}-stat.json"
	# Ignore the field "detail", because its wording can change.
	sed -i 's/,"detail":"[^"]*"//' "$data"/told/*-check.json
	is "$name: logs, states and digests are unchanged" \
	    "$(differing "$data/told" "$data/today")" ""
	is "$name: all snapshots and archived segments are readable" \
	    "$(unreadable "$data")" ""
	ok "$name: the archive has at least 30 files to compare" \
	    test "$(find "$data/told" -type f | wc -l)" -ge 30

	# ---- recovery -------------------------------------------------------

	cp -R "$data/lab/1" "$data/again"
	ok "$name: recover accepts a recovery plan of the release" \
	    raftwal recover --plan "$data/plan.json" --write \
	    --confirm "$(jq -r .cluster "$data/plan.json")" "$data/again"
	is "$name: recover restores the same state as the release" \
	    "$(raftsnap export -d "$data/again" | sha256sum)" \
	    "$(raftsnap export -d "$data/recovered" | sha256sum)"

	# ---- clusters from the archived data --------------------------------

	# The directory and all addresses differ from those in the archive.  A
	# fourth column in "addresses" would start the server with --join again.
	for lab in lab joint apps grown newer; do
		[ -d "$data/$lab" ] || continue
		sed -i "s|/tmp/raftkit-store|$data|g" "$data/$lab/addresses" \
		    "$data/$lab/lab"
		cut -f 1-3 "$data/$lab/addresses" >"$T/addresses"
		cp "$T/addresses" "$data/$lab/addresses"
	done
	lab -d "$data/lab"
	ok "$name: a cluster starts from the archived data" \
	    wait_for 60 raftctl -t 10s wait healthy
	is "$name: the cluster has its three voters and its learner" \
	    "$(raftctl -t 10s members -j |
	    jq -sc 'map([.id, .voter])')" \
	    '[[1,true],[2,true],[3,true],[4,false]]'
	ok "$name: all servers have the same digest" same_hash
	# Ignore the keys with a lease, because all leases expire some day.
	kept='select(.key | tostring | test("^(leased|raftkit/)") | not) |
	    [.key, .key_b64, .value, .value_b64, .mod_rev]'
	raftctl -t 10s -j ls | jq -c "$kept" >"$T/now"
	raftsnap export "$data/saved.snap" | jq -c "$kept" >"$T/then"
	ok "$name: the cluster has every archived key" cmp "$T/then" "$T/now"
	is "$name: a retry with an archived request id is a duplicate" \
	    "$(raftctl -t 10s -j put --request-id once-only once 1 |
		jq .duplicate)" true
	is "$name: tail --reader resumes at the archived position" \
	    "$(raftctl -t 10s tail --reader worker jobs)" three
	is "$name: tail --cursor resumes at the archived position" \
	    "$(raftctl -t 10s tail \
	    --cursor "$data/cursor" --count 1 jobs)" two
	is "$name: the second group has its data" \
	    "$(raftctl -t 20s -g orders get item)" 2
	if [ "$name" != 682571c ]; then # the first release has no stream groups
		is "$name: the stream group has its records" \
		    "$(raftctl -t 20s -g events tail --all web | xargs)" \
		    "one two three four"
		is "$name: a stream reader resumes at its position in a snapshot" \
		    "$(raftctl -t 10s -g events tail --reader early web | xargs)" \
		    "two three four"
		is "$name: a stream reader resumes at its position in the log" \
		    "$(raftctl -t 10s -g events tail --reader late web)" four
		raftctl -t 10s -g events append web five >/dev/null
		is "$name: a new record of the stream gets the next offset" \
		    "$(raftctl -t 10s -g events tail --from 4 web)" five
	fi
	! is_level_10 ||
	    ok "$name: the stream group has its archived records" has_bulk
	if [ "$name" != 682571c ]; then
		check_stream_upgrade "the cluster"
		raftctl -t 10s -g events append web six >/dev/null
		is "$name: a stream reader resumes after the upgrade" \
		    "$(raftctl -t 10s -g events tail --reader late web | xargs)" \
		    "five six"
		ok "$name: the upgraded groups can be saved" \
		    raftsnap -t 30s save --streams "$data/upgraded.backup"
	fi
	ok "$name: the cluster accepts a write" raftctl -t 10s put new 1
	raftlab down

	ok "$name: the saved snapshot can be restored" \
	    restore_cluster "$data/saved.snap" "s$name" 1
	is "$name: the restored directory has every saved key" \
	    "$(raftsnap export -d "$T/s$name/1" | jq -c "$kept" | cksum)" \
	    "$(cksum <"$T/then")"
	! is_level_10 || check_whole_backup

	# Remove the long election timeout, needed only to create the data.
	sed -i '/^--election$/,+1d' "$data/joint/args"
	lab -d "$data/joint"
	ok "$name: a cluster completes an archived change of voters" \
	    wait_for 60 raftctl -t 10s wait healthy
	# A cluster can be healthy before the change is complete.
	wait_for 30 has_three_members
	is "$name: the new voters are members after the change" \
	    "$(raftctl -t 10s members -j | jq -sc '[
	    length, (map(select(.voter).id) | contains([4, 5]))]')" '[3,true]'
	is "$name: a key survives the change of voters" \
	    "$(raftctl -t 10s get k)" v
	raftlab down

	[ ! -d "$data/apps" ] || check_apps
	[ ! -d "$data/grown" ] || check_grown
	[ ! -d "$data/newer" ] || check_newer
	[ ! -d "$data/certs" ] || check_certificates
done

end
