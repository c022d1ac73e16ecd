#!/bin/sh
# test_command_line.sh: all programs have the same help, and each usage error
# fits on a screen and names the next step.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
unset RAFT_LAB RAFT_ENDPOINTS

# Check the status, the size and the advice of an error.
advises() { # PATTERN COMMAND...
	pattern=$1
	shift
	"$@" >out 2>err </dev/null
	like "$* leads to the next step" \
	    "$? $(fold -w 80 out err | awk 'END { print NR <= 5 }') $(cat err)" \
	    "64 1 *$pattern*[Tt]ry '$1*--help'*"
}

for program in raftctl raftwal raftsnap loadgen faults raftlab raftd raftstep; do
	"$program" --help >"$program.help"
	for word in -h help; do
		is "$program $word prints the help" \
		    "$("$program" $word </dev/null; echo $?)" \
		    "$(cat "$program.help"; echo 0)"
	done
	is "$program -V prints the version" \
	    "$("$program" -V)" "$("$program" --version)"
	is "the help of $program fits into 80 columns" \
	    "$(grep -E '.{81}' "$program.help")" ""
	case $program in
	raftlab) advises --hlep raftlab --hlep ;;
	*) advises "did you mean '--help'" "$program" --hlep ;;
	esac
done

# ---- commands ---------------------------------------------------------------

for program in raftctl raftwal raftsnap loadgen faults; do
	for command in $("$top/tests/common/help" -c $program); do
		# `complete` takes options as words to complete.
		[ "$command" != complete ] || continue
		text=$($program help "$command") &&
		    [ "$text" = "$($program "$command" -h)" ] &&
		    [ "$text" = "$($program "$command" --help)" ] &&
		    echo "$text" | grep -q "^usage: $program.* $command" ||
		    echo "$command"
	done >without
	is "each command of $program has a help of its own" "$(cat without)" ""
	advises "no command" $program
	advises "unknown command" $program help frobnicate
done
is "raftlab help up prints the help" "$(raftlab help up)" "$(cat raftlab.help)"
for line in "raftwal ls" "raftsnap verify" "faults list"; do
	is "the help of $line omits the options of other commands" \
	    "$($line -h | grep -E -e '^ .*--(write|member|seed)')" ""
done
for line in "raftwal repair" "raftsnap restore" "faults nemesis"; do
	like "the help of $line has its options" \
	    "$($line -h | grep -cE -e '^ .*--(write|member|seed) ')" '[1-9]'
done

# ---- typos, and the words of similar tools ----------------------------------

while IFS=: read -r line pattern; do
	# shellcheck disable=SC2086 # words
	advises "$pattern" $line
done <<'END'
raftctl statsu:'status'?
raftctl get --prefx k:'--prefix'?
raftctl delete k:'del'?
raftctl list:'ls'?
raftctl version:'--version'?
raftwal dmup d:'dump'?
raftwal dump --form 1 d:'--from'?
raftwal ls --write-out=json d:'--output'?
raftwal verify d:'check'?
raftwal stats d:'stat'?
raftwal cat d:'dump'?
raftwal dump --type put d:entry, noop
raftwal dump:no data directory
raftsnap vreify f:'verify'?
raftsnap save --newset f:'--newest'?
raftsnap create f:'save'?
raftsnap status f:'info'?
raftsnap list f:'ls'?
raftsnap cat f:KEY
loadgen swep:'sweep'?
loadgen run --cleints 2:'--clients'?
loadgen sweep --tiem 1s:'--time'?
loadgen check --modle kv f:'--model'?
loadgen run --duration 30s:'--time'?
loadgen run --record-size=1k:'--value-size'?
loadgen put:--mix put=1
loadgen failover:'bench'
loadgen --clients 2 run:follow the command
loadgen bench:steady
loadgen check:HISTORY
loadgen report:-o FILE
faults parition 1:'partition'?
faults nemesis --sede 1:'--seed'?
faults rm 1:'heal'
faults status:'list'?
faults latency 1:'delay'
raftlab strat 1:start
raftlab status:'ps'?
raftlab timeline --htlm f:raftlab: no such option*'--html'?
raftlab destroy:'down'
raftlab help frobnicate:the commands are
raftlab up --disk 2GB:64M or 2G
raftd start:raftctl has the commands
raftd --bootstarp x:'--bootstrap'?
END

# ---- units ------------------------------------------------------------------

# The options before --help are checked.
ok "loadgen accepts 1k" loadgen run --keys 1k --rate 1k --value-size 1kb --help
like "raftd accepts 2GB" \
    "$(raftd -n 1 -d d -p 127.0.0.1:1 --store-max 2GB --print-config)" \
    '*store-max = 2G*'
lab -n 1
ok "faults accepts 1Mbit" sh -c 'echo at 0 rate 1 1Mbit | faults run --dry-run -'

end
