#!/bin/sh
# healthy-trials.sh: the trials of sick-server in which no server is sick.
#
# The servers are equal, and have no fault.  The load goes to the server with
# the trial's role, but its clients list all servers.
#
#	readers		gets of 100 kB fill its network card
#	writers		puts of 20 kB fill the leader's card
#	backup		backups of a second group fill its card
#	catch-up	it has missed 50 MB, which fill the next leader's card
#	quota		gets use up its quota, a fifth of a processor
#	distant		it has always been 60 ms away from the others
#
# In the first four, each card sends 20 Mbit/s, with a queue of 60 ms.  The
# limits begin after the clients have connected, so no server can know them from
# its past.  The clients are loadgen, and a program with libraftkit.
# The data directories are in memory.
#
# The output has one JSON object per trial, with loadgen's requests per second,
# the numbers of new terms, of servers that have handed over and of connections
# that the clients have left, whether a lock was lost, and the failed checks of
# `raftctl doctor`.  With -b, the trial also runs with the programs in
# BUILD/bin, and `baseline_per_s` is their rate.  `holds` is true if at most one
# server has handed over, nothing has failed, and the rate is at least 90 % of
# that.
# shellcheck disable=SC2154 # sick-server sets the variables

store_megabytes() { # COUNT
	loadgen run --mix put=1 --dist seq --prefix bulk/ --keys "${1}0" \
	    --ops "${1}0" --value-size 100000 --clients 4 --timeout 1m \
	    --progress none >/dev/null
}

repeat_backups() {
	for _ in $(seq 20); do
		raftsnap save --group bulk -s "$(address "$loaded" client)" \
		    "$dir/backup" >/dev/null 2>&1 &
		trap 'kill $!; exit' TERM
		wait $!
	done
}

# Start the cluster, and set `loaded` to the server with the trial's role.
start_healthy_cluster() {
	[ "$fault" != distant ] || faults delay '1|2,3' 30ms >/dev/null || return
	start_raftkit || return
	loaded=1
	if [ "$role" = leader ]; then id=1; else id=2; fi
	raftctl -t 30s transfer $id >/dev/null || return
	case $fault in
	backup)
		raftctl -t 30s group add bulk >/dev/null &&
		    (export RAFT_GROUP=bulk && store_megabytes 20)
		;;
	catch-up)
		raftlab stop 1 && store_megabytes 50 || return
		loaded=$(leader_of_raftkit)
		;;
	esac
}

build_reader() {
	set -- "$build"/lib/libraftkit.so.1.*
	ln -s "$1" "$dir/libraftkit.so.1" || return
	cc -I "$top/raftctl/lib/public" -o "$dir/reader" -x c - -x none "$1" \
	    -Wl,-rpath,"$dir" <<-'END'
		#include <raftkit.h>
		#include <unistd.h>
		int main(void) {
			struct raftkit *rk = raftkit_new();
			struct raftkit_result *r;
			raftkit_load_settings(rk);
			for (alarm(300);; usleep(100000))
				if (raftkit_get(rk, "small", 5, &r) == RAFTKIT_OK)
					raftkit_result_free(r);
		}
	END
}

start_clients() {
	case $fault in
	readers) set -- --mix get=1 --value-size 100000 ;;
	writers) set -- --mix put=1 --value-size 20000 ;;
	quota) set -- --mix get=1 --value-size 2000 ;;
	*) set -- --mix put=1,get=9 --value-size 2000 --rate 100 ;;
	esac
	list=$(address "$loaded" client),$(awk -v id="$loaded" \
	    '$1 != id { print $3 }' "$lab/addresses" | paste -sd , -)
	build_reader && raftctl put small value >/dev/null || return
	RAFT_ENDPOINTS=$list "$dir/reader" &
	pids="$pids $!"
	raftctl -s "$list" lock held -- sleep 28 &
	holder=$!
	pids="$pids $!"
	loadgen run -s "$list" -j --clients 12 --connections 1 --keys 10 --load \
	    --warmup 8s --time 20s --timeout 30s --progress none "$@" \
	    >"$dir/running" &
	load=$!
	pids="$pids $!"
}

begin_limits() {
	case $fault in
	distant) return ;;
	quota) for id in 1 2 3; do faults cpu "$id" 20% || return; done ;;
	*) limit_cards 20mbit 32k 150k || return ;;
	esac
	case $fault in
	backup) repeat_backups & pids="$pids $!" ;;
	catch-up) raftlab start 1 ;;
	esac
}

list_connections() {
	ss -Htnp state established |
	    awk '/"(loadgen|reader)/ { print $3, $4 }' | sort
}

get_term() {
	raftctl -s "$(address "$loaded" client)" -t 30s status -j | jq -e .term
}

run_healthy_trial() {
	prepare_lab
	separate_disks || exit 71
	start_healthy_cluster && term=$(get_term) && start_clients || exit 69
	sleep 3
	list_connections >"$dir/connections"
	[ "$(wc -l <"$dir/connections")" -ge 2 ] || fail 69 "no clients"
	begin_limits >/dev/null || exit 71
	sleep 20
	moved=$(list_connections | comm -23 "$dir/connections" - | wc -l)
	# Until then, doctor rightly reports the replica that is behind.
	[ "$fault" != catch-up ] || raftctl -t 1m wait healthy
	raftctl -t 30s doctor -j >"$dir/doctor"
	[ -s "$dir/doctor" ] || exit 69
	terms=$(($(get_term) - term))
	wait "$load"
	if wait "$holder"; then lock_lost=false; else lock_lost=true; fi
	handovers=$(grep -l 'event=handover .*slow links' "$lab"/?.log | wc -l)
	jq -c --arg load "$fault" --arg role "$role" --argjson terms "$terms" \
	    --argjson handovers "$handovers" --argjson lock_lost "$lock_lost" \
	    --argjson moved "$moved" --slurpfile doctor "$dir/doctor" '
	    {$load, $role, per_s: (.ops_per_s * 10 | round / 10), $terms,
	    $handovers, $moved, $lock_lost,
	    doctor: [$doctor[] | select(.ok | not) | "\(.what): \(.detail)"]}' \
	    "$dir/running"
}

judge_healthy_trial() {
	echo null >"$dir/before"
	[ -z "$baseline" ] || start_trial raftkit "$baseline" >"$dir/before" || return
	start_trial raftkit "$build" >"$dir/after" || return
	jq -c --slurpfile before "$dir/before" '.baseline_per_s = $before[0].per_s |
	    .holds = (.handovers <= 1 and (.lock_lost | not) and
	    .doctor == [] and .per_s > 0.9 * (.baseline_per_s // 0))' \
	    "$dir/after" | tee "$dir/result"
	jq -se 'length == 1 and .[0].holds' "$dir/result" >/dev/null
}
