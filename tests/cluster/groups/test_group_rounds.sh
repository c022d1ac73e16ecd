#!/bin/sh
# test_group_rounds.sh: no record is lost, repeated or reordered while replicas
# of groups are moved, killed, created and removed at random.
#
#	[ROUNDS=12] [SEED=N] tests/cluster/groups/test_group_rounds.sh
# long: injects random faults and checks all records
. "$(dirname "$0")/../../common/lib.sh"

rounds=${ROUNDS:-12}
seed=${SEED:-$(od -An -N2 -tu2 /dev/urandom | tr -d " ")}
note "SEED=$seed ROUNDS=$rounds"
lab -n 4
groups="a b c"
for g in $groups; do
	ok "group $g is created" raftctl -t 10s group add "$g"
done

# Print a few hundred numbered lines per second until $T/enough exists.
lines() {
	awk -v enough="$T/enough" 'BEGIN {
		while (system("test -e " enough) != 0) {
			for (i = 0; i < 20; i++)
				print ++n
			fflush()
			system("sleep 0.05")
		}
	}'
}
for g in $groups; do
	lines | tee "$T/$g.in" |
	    raftctl -t 600s -g "$g" append lines 2>"$T/$g.err" &
	eval "writer_$g=$!"
	child $!
done

# below N: set drawn to the next pseudo-random number below N.
below() {
	seed=$(((seed * 1103515245 + 12345) % 2147483648))
	drawn=$((seed / 65536 % $1))
}
pick() { # WORD...: set picked to a random WORD
	below $#
	shift "$drawn"
	picked=$1
}
on() { # GROUP: print the servers that have a replica of GROUP
	raftctl -t 10s group ls -j | jq -r --arg g "$1" \
	    'select(.name == $g).servers | join(" ")'
}

round() {
	pick kill kill child move move transfer balance fresh
	what=$picked
	pick $groups
	g=$picked
	below 4
	id=$((drawn + 1))
	note "$what $g $id"
	case $what in
	kill)
		raftlab kill $id
		below 10
		sleep "0.$drawn"
		raftlab start $id
		;;
	child)
		read -r server _ <"$RAFT_LAB/$id.pid"
		# shellcheck disable=SC2046 # numbers
		kill -s KILL $(cat "/proc/$server/task/"*"/children") \
		    2>/dev/null
		;;
	move)
		# shellcheck disable=SC2046 # numbers
		pick $(on "$g")
		from=$picked
		to=$(on "$g" | tr ' ' '\n' | awk '{ s[$1] = 1 } END {
		    for (i = 1; i < 5; i++) if (!s[i]) { print i; exit } }')
		raftctl -t 20s group move "$g" "$from" "$to" 2>&1 |
		    sed 's/^/# /'
		;;
	transfer) raftctl -t 5s -g "$g" transfer 2>&1 | sed 's/^/# /' ;;
	balance) raftctl -t 20s group balance 2>&1 | sed 's/^/# /' ;;
	fresh)
		raftctl -t 20s group add fresh >/dev/null &&
		    raftctl -t 10s -g fresh put k v
		raftctl -t 10s group rm fresh 2>&1 | sed 's/^/# /'
		;;
	esac
}
i=0
while [ "$i" -lt "$rounds" ]; do
	i=$((i + 1))
	round
done
: >"$T/enough"
for g in $groups; do
	eval "wait \$writer_$g"
	is "raftctl append writes all lines to group $g" \
	    $? 0 || show "$T/$g.err"
	raftctl -t 60s -g "$g" tail --all lines >"$T/$g.out" 2>"$T/err"
	is "group $g has each line once and in order: $(wc -l <"$T/$g.in")" \
	    "$(cmp "$T/$g.in" "$T/$g.out" 2>&1)" "" || show "$T/err"
	ok "group $g is healthy after all rounds" \
	    raftctl -t 20s -g "$g" wait healthy
done
files() { # succeed if the number of replicas on disk equals that of members
	all=$(raftctl -t 10s group ls -j | jq -s 'map(.servers | length) | add')
	[ "$(ls -d "$RAFT_LAB"/?/groups/*/identity | wc -l)" -eq "$all" ]
}
ok "servers delete the files of moved and removed replicas" wait_for 20 files
end
