#!/bin/sh
# test_outrun_revisions.sh: doctor and raftsnap save warn of revisions that are
# higher than a restore assumes.
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71

serve() { # DIR FILE [OPTION...]: restore a cluster, and start it
	dir=$1 file=$2
	shift 2
	raftsnap restore "$@" -m "1=unix:$T/$dir.p" "$file" "$dir" >out 2>&1
	raftd -n 1 -d "$dir/1" -p "unix:$T/$dir.p" 2>"$dir.log" &
	child $!
	export RAFT_ENDPOINTS="unix:$T/$dir/1/raftd.sock"
	raftctl -t 30s put key value && raftctl -t 30s wait healthy
}
groups() { sed -n 's/.* of group \([0-9]*\) is too high.*--advance.*/\1/p'; }
# Print the groups of which each command warns.
warned() {
	{
		echo doctor
		patient -t 10s -j doctor | jq -r 'select(.ok).detail' | groups
		raftsnap -t 30s save one 2>err && echo save && groups <err
		raftsnap -t 30s save --all all 2>err && echo all && groups <err
	} | xargs
}

echo '{"key": "a", "value": "b"}' | raftsnap import - snapshot >out
serve imported snapshot
for verb in add rm add; do
	raftctl -t 30s group $verb orders >out
done
raftctl -t 30s -g orders put key value
is "an import and a recreated group cause no warning" "$(warned)" \
    "doctor save all"
cp all backup
serve restored backup
is "a restore causes no warning" "$(warned)" "doctor save all"
serve long backup --advance 1500000000000000
is "revisions of 16 digits cause no warning" "$(warned)" "doctor save all"
serve ahead backup --advance 360000000
is "the commands warn of each group that is an hour ahead, and succeed" \
    "$(warned)" "doctor 1 3 save 1 3 all 1 3"
end
