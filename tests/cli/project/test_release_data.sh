#!/bin/sh
# test_release_data.sh: the current programs read the files that each release
# wrote, and get the same states and digests.
#
# seconds: 800 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/project/archives.sh"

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
		"$1/saved.snap") raftsnap verify --partial "$path" ;;
		*.snap) raftsnap verify "$path" ;;
		# This archive begins after a snapshot in its directory.
		*/skipped/*) raftwal check "${path%/archive}" ;;
		*) raftwal check "$path" ;;
		esac >/dev/null || echo "$path"
	done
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

check_files() {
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
	# Ignore the field "detail", because its wording can change, and
	# "skipped", because check now covers more.
	sed -i -e 's/,"detail":"[^"]*"//' -e 's/,"skipped":\[[^]]*]//' \
	    "$data"/told/*-check.json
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

	[ ! -d "$data/certs" ] || check_certificates
}

each_release check_files
end
