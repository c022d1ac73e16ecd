#!/bin/sh
# lib.sh: shared functions for the tests in POSIX sh.  Source it first:
#
#	. "$(dirname "$0")/../../common/lib.sh"
#
# Each check prints one line of TAP.  $T is a temporary directory with a short
# path.  When the test exits, even on a signal, a trap kills the registered
# processes and removes $T.  The programs under test come first in PATH.  They
# are from .build/gcc, or from the build directory in RAFTKIT_BUILD.
#
# With RAFTKIT_TLS=1, each lab uses TLS, and a test without a lab fails.  A
# test that depends on the transport has a line "# no-tls: WHY" and ignores
# the variable.
#
#	ok NAME COMMAND...		check that the command succeeds
#	is NAME GOT WANT		check that two strings are equal
#	like NAME GOT PATTERN		check that GOT matches a shell pattern
#	must_fail NAME STATUS COMMAND...
#					check that the command exits with STATUS
#					and that its manual page lists STATUS;
#					for a STATUS above 1 it must also print
#					a reason, saved in $T/err or $T/out
#	wait_for [--may-expire] SECONDS COMMAND...
#					retry the command until it succeeds;
#					after SECONDS, return 1 and, without
#					the option, fail the test at its end
#	jq_true FILTER [FILE]		like jq -e, but fail for an empty input
#	into_closed_pipe COMMAND...	run the command with its output going to
#					a pipe that has no reader
#	skip NAME WHY			report a check as skipped
#	needs NAME RIGHT...		if a RIGHT is missing, name it and skip
#					the rest of the test; the rights are
#					root, mount, network, iptables, disk
#	own_network [-m] NAME		run the rest of the test in a network
#					namespace, with -m in a mount namespace,
#					too; skip it without that right
#	lab [ARGUMENT...]		start a cluster with "raftlab up" and
#					stop it when the test exits
#	small_segments			let servers create log segments of 1 MiB
#	leader				print the id of the leader
#	gone PID...			succeed if all the processes have exited
#	status_shows FILTER [OPTION...]	apply jq_true to the status of a server;
#					statuses_show and members_show apply it
#					to a list; the options are for raftctl
#	is_calm [OPTION...]		succeed if all members are ready,
#					connected, in sync and without problems
#	patient ARGUMENT...		run raftctl with longer time limits
#	same_hash [OPTION...]		wait for all members, then compare them
#					once with raftctl hash
#	complaints [patient]		print the problems that raftctl doctor
#					finds, except for slowness
#	child PID			register a process to kill at exit
#	end				stop all labs, check their logs, print
#					the TAP plan and exit; call it on the
#					last line of each test
#
# Never repeat the command under test until it gives the wanted verdict, because
# a command that is usually wrong would pass.  Wait for the state by other
# means, such as status_shows, and then ask once, with `patient`.

set -u
LC_ALL=C.UTF-8
export LC_ALL
RAFT_CLIENT_CONFIG= # ignore the client configuration of this machine
export RAFT_CLIENT_CONFIG
unset RAFT_LAB RAFT_ENDPOINTS RAFT_OUTPUT RAFT_GROUP RAFT_TIMEOUT TRACEPARENT
unset RAFT_CLUSTER_ID RAFT_PARENT_CLUSTER
unset RAFT_TLS_CA RAFT_TLS_CERT RAFT_TLS_KEY
if [ -n "${RAFTKIT_TLS-}" ] && grep -q '^# no-tls: ' "$0"; then
	unset RAFTKIT_TLS
fi
top=$(cd "$(dirname "$0")" && pwd)
top=${top%/tests/*}
build=${RAFTKIT_BUILD:-.build/gcc}
case $build in /*) ;; *) build=$top/$build ;; esac
RAFTLAB_BIN=$build/bin
PATH=$build/bin:$top/tests/common/bin:$top/bin:$PATH
# Let the system's jq start faster, see tests/jq/quick_start.c.
case $(command -v jq) in
/usr/bin/jq | /bin/jq) PATH=$build/tests/jq:$PATH ;;
esac
export RAFTLAB_BIN PATH
# Sanitizers exit with 99, which no test can mistake for a documented status.
ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}exitcode=99:detect_leaks=1
LSAN_OPTIONS=exitcode=99
UBSAN_OPTIONS=print_stacktrace=1
TSAN_OPTIONS=exitcode=99:halt_on_error=1
export ASAN_OPTIONS LSAN_OPTIONS UBSAN_OPTIONS TSAN_OPTIONS

# Some tests create files that other users must read.
umask 022
T=$(mktemp -d /tmp/rk.XXXXXX) || exit 71
tap_n=0
tap_failed=0
tap_skipped=no
# With STOP_AT_FAILURE=1, the first failed check ends this script, but not the
# scripts that it runs.
tap_stops=${STOP_AT_FAILURE-}
unset STOP_AT_FAILURE
labs=
children=
# tests/common/bin/raftlab keeps the logs of stopped labs here.
export KEPT_LOGS="$T/tap.logs"
mkdir "$KEPT_LOGS" || exit 73

stop_labs() {
	for tap_lab in $labs; do
		[ ! -f "$tap_lab/lab" ] || raftlab -d "$tap_lab" down
	done
}

kill_children() {
	for tap_pid in $children; do
		kill -s KILL "$tap_pid" 2>/dev/null
	done
	children=
}

finish() {
	trap '' INT TERM HUP
	kill_children
	stop_labs
	tap_stops=
	report_expired_waits
	tap_status=$?
	rm -rf "$T"
	[ "$tap_status" -eq 0 ] || exit 1
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
trap 'exit 129' HUP

tap() { # 0|1 NAME
	tap_n=$((tap_n + 1))
	if [ "$1" -eq 0 ]; then
		echo "ok $tap_n - $2"
		return 0
	fi
	tap_failed=$((tap_failed + 1))
	echo "not ok $tap_n - $2"
	[ -z "$tap_stops" ] || kill $$
	return 1
}

note() {
	printf '%s\n' "$*" | cut -c 1-400 | sed 's/^/# /'
}

show() { # FILE...
	for tap_file; do
		[ ! -s "$tap_file" ] || head -c 2000 "$tap_file" |
		    tail -n 20 | tr -d '\000' | awk '{ print "#   " $0 }'
	done
}

ok() { # NAME COMMAND...
	tap_name=$1
	shift
	"$@" >"$T/tap.out" 2>"$T/tap.err"
	tap_status=$?
	tap "$tap_status" "$tap_name" 2>/dev/null && return 0
	note "status $tap_status: $*"
	show "$T/tap.out" "$T/tap.err"
	return 1
}

is() { # NAME GOT WANT
	[ "$2" = "$3" ]
	tap $? "$1" && return 0
	note "got:  $2"
	note "want: $3"
	return 1
}

like() { # NAME GOT PATTERN
	# shellcheck disable=SC2254 # $3 is a pattern
	case $2 in
	$3) tap 0 "$1" && return 0 ;;
	esac
	tap 1 "$1"
	note "got:       $2"
	note "not like:  $3"
	return 1
}

must_fail() { # NAME STATUS COMMAND...
	tap_name=$1 tap_want=$2
	shift 2
	"$@" >"$T/out" 2>"$T/err"
	tap_status=$?
	[ "$tap_status" -eq "$tap_want" ] &&
	    { [ "$tap_want" -le 1 ] || [ -s "$T/err" ] || [ -s "$T/out" ]; }
	if ! tap $? "$tap_name"; then
		note "status $tap_status, want $tap_want with a reason: $*"
		show "$T/out" "$T/err"
		return 1
	fi
	case $1 in
	raft* | loadgen | faults) ;;
	*) return 0 ;;
	esac
	documented "$1" "$tap_want" && return 0
	tap 1 "$tap_name: the manual page of $1 lists status $tap_want"
}

# Succeed if the program's manual page lists STATUS under EXIT STATUS.
documented() { # PROGRAM STATUS
	awk -v status="$2" '
	/^\.Sh/ { here = /EXIT STATUS/ }
	here && /^\.It/ {
		for (i = 2; i <= NF; i++)
			if ($i == status)
				found = 1
	}
	END { exit !found }' "$top/man/$1".[18] 2>/dev/null
}

wait_for() { # [--may-expire] SECONDS COMMAND...
	if [ "$1" = --may-expire ]; then
		shift
		poll_for "$@"
		return
	fi
	poll_for "$@" && return
	# A file also reaches the main shell from a subshell or a job.
	tap_report=$(mktemp "$T/tap.expired.XXXXXX")
	{
		printf 'wait_for %s' "$*" | tr '\n\t#' '   ' | cut -c 1-400
		show "$tap_polled"
	} >"$tap_report"
	cat "$tap_polled" >&2
	[ -z "$tap_stops" ] || kill $$
	return 1
}

# Retry the command, and leave its last output in the file $tap_polled.  Poll
# less often during a long wait, because each poll starts processes.
poll_for() { # SECONDS COMMAND...
	IFS=. read -r tap_now _ </proc/uptime
	read -r tap_self _ </proc/self/stat
	# The command may wait, too, so the deadline is not in a variable.
	set -- $((tap_now + $1)) "$T/tap.polled.$tap_self" "$@"
	tap_polls=0
	until run_after_three "$@" >"$2" 2>&1; do
		IFS=. read -r tap_now _ </proc/uptime
		tap_polled=$2
		[ "$tap_now" -lt "$1" ] || return 1
		tap_polls=$((tap_polls + 1))
		case $tap_polls in
		[1-4]) sleep 0.05 ;;
		[5-9]) sleep 0.1 ;;
		*) sleep 0.2 ;;
		esac
	done
}

run_after_three() { # WORD WORD WORD COMMAND...
	shift 3
	"$@"
}

# Print a failed check for each wait_for that has run out.  Fail if any has.
report_expired_waits() {
	set -- "$T"/tap.expired.*
	[ -e "$1" ] || return 0
	for tap_report; do
		tap 1 "the time ran out: $(head -n 1 "$tap_report")"
		tail -n +2 "$tap_report"
		rm "$tap_report"
	done
	return 1
}

# Run a command whose standard output is a pipe without a reader, and return its
# exit status.
into_closed_pipe() { # COMMAND...
	{
		# This write blocks until the reader has exited.
		cat /dev/zero 2>/dev/null
		"$@"
		echo $? >"$T/tap.status"
	} | true
	return "$(cat "$T/tap.status")"
}

skip() { # NAME WHY
	tap_n=$((tap_n + 1)) tap_skipped=yes
	echo "ok $tap_n - $1 # SKIP $2"
}

# Print the first requirement of RIGHT that this user or container lacks, if
# any.  RIGHT is root, mount, network, iptables or disk (`raftlab up --disk`).
missing() { # RIGHT
	{
		[ "$(id -u)" = 0 ] || echo root
		case $1 in
		mount | disk) unshare -m true || echo "CAP_SYS_ADMIN" ;;
		network) unshare -n true || echo "CAP_SYS_ADMIN" ;;
		iptables)
			{ iptables -w 10 -nL && iptables -w 10 -t mangle -nL; } \
			    >/dev/null || echo "iptables and CAP_NET_ADMIN"
			;;
		esac
		if [ "$1" = disk ]; then
			losetup -f >/dev/null || echo "loop devices"
			[ -c /dev/fuse ] || echo "/dev/fuse"
		fi
	} 2>/dev/null | head -n 1
}

needs() { # NAME RIGHT...
	tap_name=$1
	shift
	for tap_right; do
		tap_missing=$(missing "$tap_right")
		[ -n "$tap_missing" ] || continue
		skip "$tap_name" "needs $tap_missing"
		end
	done
}

# Restart the test from its first line in a new namespace.  Call this function
# before the first check.
own_network() {
	tap_views=-n tap_right=network
	if [ "$1" = -m ]; then
		tap_views=-mn tap_right=mount
		shift
	fi
	if [ "${OWN_NETWORK:-}" = $tap_views ]; then
		ip link set lo up
	else
		needs "$1" $tap_right
		rm -rf "$T" # exec runs no trap
		OWN_NETWORK=$tap_views exec unshare $tap_views "$0"
	fi
}

child() { # PID
	children="$children $1"
}

# By default, segments grow to 16 MiB, and each start reads them.  Use this
# function if the test starts many servers and does not depend on the size.
small_segments() {
	export RAFT_WAL_SEGMENT=1M
}

# Succeed if the lab's servers have certificates for clients and for each other.
has_certificates() {
	raftctl -t 30s status -j |
	    jq_true '.client_cert_days > 0 and .peer_cert_days > 0'
}

# Check that the lab uses TLS, and give its certificate to kcat.
use_tls() {
	ok "the lab uses TLS" has_certificates
	export KCAT_CONFIG="$T/kcat.conf"
	printf '%s\n' security.protocol=ssl "ssl.ca.location=$RAFT_TLS_CA" \
	    "ssl.certificate.location=$RAFT_TLS_CERT" \
	    "ssl.key.location=$RAFT_TLS_KEY" >"$KCAT_CONFIG"
}

lab() {
	raftlab up ${RAFTKIT_TLS:+--tls} "$@" >"$T/up" 2>"$T/up.err"
	tap_status=$?
	if [ "$tap_status" -ne 0 ]; then
		tap 1 "a cluster starts: raftlab up $*"
		note "status $tap_status"
		show "$T/up.err"
		echo "1..$tap_n"
		exit 1
	fi
	eval "$(cat "$T/up")"
	labs="$labs $RAFT_LAB"
	[ -z "${RAFTKIT_TLS-}" ] || use_tls
}

# Succeed if all the processes have exited.  A zombie counts as exited.
gone() { # PID...
	for tap_pid; do
		tap_stat=
		{ read -r tap_stat <"/proc/$tap_pid/stat"; } 2>/dev/null
		case ${tap_stat##*) } in
		'' | Z*) ;;
		*) return 1 ;;
		esac
	done
}

# Print a number or a string from the line of a server in `raftlab ps`.
server_field() { # ID KEY
	raftlab ps -j | sed -n "/^{\"id\":$1,/s/.*\"$2\":\"*\([^\",]*\).*/\1/p"
}

# Print the client address of a server, in the form for raftctl -s.
client_of() { # ID
	server_field "$1" client
}

# Print the address of a server's gateway, if the server has one.
gateway_of() { # ID
	raftctl -t 5s -s "$(client_of "$1")" status -j |
	    sed 's/.*"gateway":"*\([^",]*\).*/\1/'
}

# Run curl for a path of a server's gateway, over TLS if the lab has it.
curl_gateway() { # ID PATH [CURL-OPTION...]
	tap_url=://$(gateway_of "$1")$2
	shift 2
	if [ -n "${RAFT_TLS_CA-}" ]; then
		curl --cacert "$RAFT_TLS_CA" --cert "$RAFT_TLS_CERT" \
		    --key "$RAFT_TLS_KEY" "$@" "https$tap_url"
	else
		curl "$@" "http$tap_url"
	fi
}

# Print the Kafka addresses of servers, separated by commas.
kafka_of() { # ID...
	for tap_id; do
		raftctl -t 20s -s "$(client_of "$tap_id")" status -j | jq -r .kafka
	done | paste -sd , -
}

# Make servers restart on their current Kafka ports, because librdkafka can keep
# using the old address of a coordinator.  Remove all other options of the lab.
keep_kafka_ports() { # ID...
	for tap_server; do
		echo "RAFT_KAFKA=$(kafka_of "$tap_server")" \
		    >>"$RAFT_LAB/$tap_server.env"
	done
	: >"$RAFT_LAB/args"
}

# Do the same for the ports of --gateway.
keep_gateway_ports() { # ID...
	for tap_server; do
		echo "RAFT_GATEWAY=$(gateway_of "$tap_server")" \
		    >>"$RAFT_LAB/$tap_server.env"
	done
	: >"$RAFT_LAB/args"
}

# Restart servers one at a time, as in a rolling upgrade.
restart_in_turn() { # ID...
	for tap_server; do
		raftlab stop "$tap_server" && raftlab start "$tap_server" &&
		    raftctl -t 60s wait healthy || return
	done
}

status_shows() { # FILTER [OPTION...]
	tap_filter=$1
	shift
	raftctl -t 5s "$@" status -j | jq_true "$tap_filter"
}

statuses_show() { # FILTER [OPTION...]
	tap_filter=$1
	shift
	raftctl -t 5s "$@" status --all -j |
	    jq_true -s "length > 0 and ($tap_filter)"
}

members_show() { # FILTER [OPTION...]
	tap_filter=$1
	shift
	raftctl -t 5s "$@" members -j |
	    jq_true -s "length > 0 and ($tap_filter)"
}

is_calm() { # [OPTION...]
	members_show 'all(.in_sync and .link_error == null)' "$@" &&
	    statuses_show 'all(.ok and .ready and .problems == [] and
		all(.links[]; .incoming and .outgoing))' "$@"
}

# health, doctor and hash give each request only a second or two, which a stall
# of a busy machine can exceed.  Triple all time limits, including that of -t.
patient() { # ARGUMENT...
	RAFTLAB_BIN=$build/bin "$top/tests/common/slow_clock" 3 raftctl "$@"
}

same_hash() { # [OPTION...]
	wait_for 60 statuses_show 'all(.ok and .ready)' "$@" &&
	    patient -t 20s -g "${RAFT_GROUP:-1}" "$@" hash --all
}

# Print the problems that raftctl doctor finds.  Ignore slowness, because the
# disk and the servers of a busy machine may be slow for a while.  A server that
# waits for a processor longer than the others is even "sick".
complaints() { # [patient]
	"${1-raftctl}" -t 10s -j doctor |
	    jq -rs 'if . == [] then "no finding" else .[] |
	    select(.ok or (.detail | test("^(slow |sick: )")) | not) |
	    "\(.what): \(.detail)" end'
}

pid_of() { # ID
	server_field "$1" pid
}

# Print the id of the leader.  If an election is in progress, wait for its end.
leader() {
	for _ in 1 2 3; do
		raftctl -t 10s -o raw status 2>/dev/null | cut -f 5 |
		    grep '^[1-9]' && return
		raftctl -t 10s wait leader >/dev/null 2>&1 || return
	done
}

term() {
	raftctl -t 10s -o raw status | cut -f 6
}

# Succeed if the cluster has kept its leader since TERM.  Also succeed if a
# leader handed over voluntarily because its disk stalled for a moment.
kept_leader() { # TERM
	[ "$(term)" = "$1" ] ||
	    grep -q 'event=handover .*reason="stalled disk"' "$RAFT_LAB"/*.log
}

# Print the id of a running server other than the leader.
follower() {
	tap_leader=$(leader)
	[ -n "$tap_leader" ] || return
	raftlab ps -j | awk -F '[:,]' -v leader="$tap_leader" '
	/"running":true/ && $2 != leader { print $2; exit }'
}

# Succeed if all running servers have the same applied index and digest.
same_digest() {
	raftctl -t 5s status --all -j >"$T/tap.all" 2>/dev/null || return 1
	jq -s -e 'length > 0 and all(.[]; .ok) and
	    (map([.applied, .digest]) | unique | length) == 1' "$T/tap.all"
}

# Print a Python interpreter that has the module, or fail without output.  Try
# /usr/bin/python3 first: python3 in PATH may be a much slower wrapper script
# that searches for an interpreter at each start.
find_python() { # MODULE
	for tap_python in /usr/bin/python3 python3; do
		if "$tap_python" -c "import $1" 2>/dev/null; then
			echo "$tap_python"
			return 0
		fi
	done
	return 1
}

# Set NODE_PATH for the packages of tests/interop/npm.  Fail if `make deps-long`
# has not installed them.
npm_packages() {
	export NODE_PATH="$top/.build/npm/node_modules"
	[ -f "$top/.build/npm/fetched" ]
}

# Succeed if no log in the folder has a sanitizer report or a failed assertion.
clean_logs() { # [FOLDER], default: the current lab
	grep -ahE -A 12 'Sanitizer|runtime error:|Assertion .* failed' \
	    "${1-$RAFT_LAB}"/*.log* >"$T/tap.reports" 2>/dev/null
	[ ! -s "$T/tap.reports" ] || { head -n 60 "$T/tap.reports" && false; }
}

end() {
	if [ -n "$labs" ]; then
		kill_children
		stop_labs
	elif [ -n "${RAFTKIT_TLS-}" ] && [ "$tap_skipped" = no ]; then
		tap 1 'the test starts a lab, or has a line "# no-tls: WHY"'
	fi
	set -- "$KEPT_LOGS"/*
	if [ -e "$1" ]; then
		clean_logs "$KEPT_LOGS"
		tap $? "no server logs a sanitizer or assertion error"
	fi
	report_expired_waits
	echo "1..$tap_n"
	[ "$tap_failed" -eq 0 ]
	exit
}
