#!/bin/sh
# test_verbs.sh: each command of raftctl prints JSON objects with -j, one per
# line, and exits with the expected status.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3 -- --election 2s
raftctl put a 1
raftctl put n 5
raftctl put p/1 x
raftctl put p/2 y
lease=$(raftctl -o raw lease grant 60s 2>/dev/null | head -n 1)
[ -n "$lease" ] || lease=$(raftctl -j lease grant 60s | jq -r .lease)
echo '{"if":[{"key":"a","value":"1"}],
    "then":[{"range":{"prefix":"p/"}},{"get":{"key":"a"}},
	{"put":{"key":"t","value":"1"}},{"del":{"key":"none"}}],
    "else":[{"range":{"prefix":"p/","limit":1}}]}' >"$T/txn"
echo '{"key":"imported","value":"1"}' >"$T/import"
raftctl members -j | jq -s '{members: map({id, address})}' >"$T/wanted"
jq '.members[0].address = "unix:/elsewhere"' "$T/wanted" >"$T/moved"
members=$(raftctl members -j | jq -r '"\(.id)=\(.address)"' | paste -sd ,)
printf '#!/bin/sh\necho edited >"$1"\n' >"$T/editor"
chmod +x "$T/editor"
echo secret >"$T/password"
echo "* admin" >"$T/rules"
printf "* admin\ncn:a read\n" >"$T/others"
EDITOR=$T/editor
export EDITOR

# Each line has an exit status and a command.  Each command of raftctl must
# occur at least once.
cat >"$T/verbs" <<END
0 get a
1 get none
0 get --read=stale a
0 put b 1
1 put --if-absent a 2
1 put --if-value 9 a 2
0 put --append --if-changed a ""
0 put --ttl 60s short-lived 1
0 put --lease $lease leased 1
0 del b
1 del b
0 del --dry-run --prefix p/
0 del --range p/ p/2
1 del --if-rev 99 a
64 del --if-rev 1 a n
0 ls
0 ls --count p/
0 ls --limit 1 --reverse
0 ls --after a
0 incr n
0 incr n -7
0 txn $T/txn
0 import $T/import
0 export p/
0 ttl short-lived
0 get --prefix p/
1 get --prefix none/
0 edit a
0 append --ttl 1m topic entry
0 tail --all topic
0 watch --since 0 --once n
0 watch --initial --prefix --count 2 ""
0 du
0 lease ls
0 lease show $lease
0 lease renew $lease
0 lease revoke $lease
1 lease show $lease
0 group add -n orders
0 group add --on 1,2 orders
1 group add orders
0 group ls
0 append events first
0 topic ls
1 topic show none
0 group move orders 1 3
0 group grow orders
1 group grow orders
1 group drain 2
1 group drain 9
1 group cancel none
0 group rm orders
1 group rm orders
0 user add u --password-file $T/password
0 user passwd u --password-file $T/password
0 user ls
0 user rm u
1 user rm u
0 access set $T/rules
1 access set --if-version 1 $T/others
0 access show
0 access rights
0 access check cn:a read key
0 status
0 status --all
0 members
0 tune --zone z 1
0 wait leader
0 wait ready
0 wait healthy
0 wait applied 1
0 wait member 1 voter
0 wait key a
124 -t 300ms wait key none
0 health
0 doctor
0 clients
0 block cn:noisy 1m
0 block --list
0 block --lift cn:noisy
1 block --lift cn:noisy
1 clients --close 1
0 hash
0 hash --all
0 snapshot
0 compact
0 -t 60s erase
0 erase --dry-run
0 transfer
0 wait healthy
0 add --dry-run 9=unix:$T/9
0 demote --dry-run 3
0 remove --dry-run 3
1 promote --dry-run 9
0 set --dry-run $members
1 replace --dry-run 9 8=unix:$T/8
0 reconcile --dry-run $T/wanted
1 reconcile --dry-run $T/moved
1 init
0 complete ge
0 del --all
END
# Other tests check these commands, which run programs or are interactive.
elsewhere='shell lock elect recover top replicate ask job cert'

n=0
while read -r want line; do
	n=$((n + 1))
	sh -c "exec raftctl -t 10s -j $line" >"$T/out" 2>"$T/err" </dev/null
	got=$?
	# The disk of a busy machine may be slow.
	[ "$line" != doctor ] || ! grep -q '"slow ' "$T/out" || got=0
	# If -t is given twice, the last one counts.
	is "raftctl $line exits with $want" "$got" "$want" || show "$T/err"
	case $line in
	complete*) continue ;;
	esac
	is "raftctl -j $line prints only JSON objects" \
	    "$(cat "$T/out" "$T/err" | jq -c type 2>&1 | sort -u)" '"object"' ||
	    show "$T/out" "$T/err"
done <"$T/verbs"
verbs_of() { # COMMAND
	raftctl help "$1" | sed '/^$/q' | tr -d '\n' |
	    sed -E "s/.*] $1( .OPTIONS])?/|/" | grep -o '| [a-z][a-z-]*' | cut -c 3-
}
for verb in $(raftctl --help |
    sed -n 's/^  \([a-z][a-z]*\)\( .*\)\{0,1\}$/\1/p' | sort -u); do
	[ "$verb" = complete ] ||
	    is "complete lists the verbs in the usage of $verb" \
	    "$(RAFT_ENDPOINTS='' raftctl complete "$verb" '')" "$(verbs_of "$verb")"
	case " $elsewhere " in *" $verb "*) continue ;; esac
	ok "this test covers the command $verb" \
	    grep -qE "^[0-9]+ (-t [a-z0-9]+ )?$verb( |\$)" "$T/verbs"
done
is "txn prints a range and a key from its then branch" \
    "$(raftctl put a 1 && raftctl put p/1 x && raftctl put p/2 y &&
	raftctl txn -j "$T/txn" |
	jq -c '[.succeeded, (.results[0].records | map(.key)),
	    .results[1].value]')" '[true,["p/1","p/2"],"1"]'
is "txn prints a range from its else branch" \
    "$(raftctl put a 2 && raftctl txn -j "$T/txn" |
    jq -c '[.succeeded, (.results[0].records | length),
	.results[0].more]')" '[false,1,true]'

# ---- exit statuses of all commands -------------------------------------------

RAFT_ENDPOINTS=unix:$T/nobody
export RAFT_ENDPOINTS
for verb in 'get a' 'put a 1' 'del a' 'ls' 'incr a' "txn $T/txn" 'watch a' \
    'append t 1' 'tail t' 'tail -f --reader r t' 'ask t 1' 'replicate t -- cat' \
    'lease ls' 'status' 'members' 'transfer' 'hash' 'snapshot' 'compact' \
    'du' 'erase' 'remove 3' 'edit a'; do
	must_fail "raftctl $verb exits with 69 if no server is running" 69 \
	    sh -c "exec raftctl -t 100ms -j $verb </dev/null"
	is "raftctl $verb prints a JSON error if no server is running" \
	    "$(jq -c '[.error.exit, .error.retry |
	    type]' "$T/err" 2>&1)" '["number","boolean"]'
done
for verb in get put del ls incr txn watch append tail replicate ask lease \
    status members wait transfer add promote remove set tune replace \
    reconcile health doctor hash snapshot compact erase edit shell; do
	must_fail "$verb rejects an unknown option" 64 raftctl $verb --no-such
done
must_fail "txn rejects invalid JSON" 65 sh -c 'echo "{" | raftctl txn'
must_fail "txn of a missing file exits with 66" 66 raftctl txn "$T/none"

end
