#!/bin/sh
# harness.sh: run raftd-operator against a mock of Kubernetes.  Source it after
# lib.sh, and end the test with end_mock.  mock/main.py lists the mock's limits.
#
# OBJECT is KIND/NAME in the namespace $space, for example pods/a-0.  KIND is a
# plural, or one of raft, sts, pvc and pdb.  Documents are YAML or JSON.  PATH
# has keys with dots between them.  In a list, a key is an index, the name or
# type of an item, "*" for all items, or "#" for their number.
#
#	start_mock			start the API, controllers and kubelet
#	start_operator [NUMBER]		start operator-NUMBER (1 to 9); set
#					$operator to its pid, $operator_ip, and
#					$operator_log
#	stop_operator			stop the process $operator, and wait
#	advance SECONDS			advance the monotonic clock of the main
#					process of the last operator, in its next
#					pause; alarm(2) keeps the real time
#	next_pass NAME			skip the pause before the next pass of a
#					cluster, and wait for the end of that pass
#	mk NAME [SPEC]			create a RaftCluster; SPEC has no braces
#	ch NAME SPEC			change it, and begin a pass
#	ready NAME			wait until it is Ready for its generation
#	ctl POD ARGUMENT...		run raftctl in a pod
#	pod POD ARGUMENT...		run the script "pod" in a pod
#	get OBJECT|KIND [PATH]		print a value, or nothing
#	await OBJECT|KIND PATH PATTERN	wait until the value matches
#	create KIND DOCUMENT		these four print the answer only if it
#	merge OBJECT[/status] PATCH	is an error; the answer is also in
#	delete OBJECT [OPTIONS]		$K/answer
#	evict POD
#	lose_volumes POD...		delete claims and their pods; this stops
#					the controller "sets"
#	backdate OBJECT MINUTES		let an object be that old
#	stop_controller NAME		NAME is kubelet, or one of CONTROLLERS
#	start_controller NAME		in mock/controllers.py
#	inject PATTERN FIELDS		treat the operator's requests whose
#					"METHOD URL BODY" matches a regular
#					expression; FIELDS, without braces:
#					  status: N	answer with this error
#					  retryAfter: N	and with this header
#					  served: true	but serve the request
#					  stall: N	first wait for N seconds
#					  hold: true	first wait for release
#					  skip: N	spare the first N
#					  times: N	treat only N
#	held				wait until a request is held
#	release				end all injections, stalls and holds
#	requests PATTERN		count the operator's requests whose
#					"METHOD URL STATUS BODY" matches
#
# A function that waits fails the test if its time runs out, like wait_for.
#
# $K/requests has those lines, $K/SPACE.POD.log the output of a pod, and
# $K/pods/SPACE.POD its files.  An image with the tag TAG has the programs in
# $K/images/TAG; the tags 1, 2 and latest exist.  The storage class "standard"
# is the default and can expand volumes; "fixed" cannot.

K=$T/k
space=default
mock= operators=
manifests=$top/raftd/kubernetes
operator_program=$build/lib/raftkit/raftd-operator

# ---- processes --------------------------------------------------------------

# Only SIGTERM lets the mock end its pods, and the operator remove its files.
stop_all() {
	for mock_pid in $operators $mock; do
		kill "$mock_pid" 2>/dev/null
		kill -s CONT "$mock_pid" 2>/dev/null
		wait "$mock_pid" 2>/dev/null
	done
	mock= operators=
}
trap 'stop_all; finish' EXIT

start_mock() {
	mkdir -p "$K/account" "$K/images" "$K/names"
	for mock_tag in 1 2 latest; do
		ln -s "$build/bin" "$K/images/$mock_tag"
	done
	echo operator-token >"$K/account/token"
	printf raftkit-system >"$K/account/namespace"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
	    -nodes -subj /CN=kubernetes -addext subjectAltName=IP:127.0.0.1 \
	    -keyout "$K/server.key" -out "$K/server.pem" 2>"$K/openssl.err"
	cp "$K/server.pem" "$K/account/ca.crt"
	gcc -std=c23 -D_GNU_SOURCE -shared -fPIC -o "$K/pod_view.so" \
	    "$top/tests/cli/operator/mock/pod_view.c" || exit 70
	preload="${LD_PRELOAD:+$LD_PRELOAD }$K/pod_view.so"
	# The library does not replace malloc, so it can precede the sanitizer.
	ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0
	export POD_NAMES="$K/names"
	small_segments
	/usr/bin/python3 -B "$top/tests/cli/operator/mock/main.py" "$K" \
	    "$manifests" "$preload" >"$K/mock.log" 2>&1 &
	mock=$!
	wait_for 60 test -s "$K/port" || { show "$K/mock.log" && exit 70; }
	read -r mock_port mock_network <"$K/port"
	create storageclasses '{provisioner: mock, allowVolumeExpansion: true,
	    metadata: {name: standard, annotations:
	    {storageclass.kubernetes.io/is-default-class: "true"}}}'
	create storageclasses '{metadata: {name: fixed}, provisioner: mock}'
}

# shellcheck disable=SC2120 # the argument is optional
start_operator() { # [NUMBER]
	operator_name=operator-${1-1} operator_ip=$mock_network.${1-1}
	operator_log=$K/$operator_name.log
	: >"$K/$operator_name.clock"
	KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT=$mock_port \
	    POD_HOST=$operator_name POD_ADDRESS=$operator_ip \
	    POD_ACCOUNT=$K/account POD_CLOCK=$K/$operator_name.clock \
	    LD_PRELOAD=$preload "$operator_program" >>"$operator_log" 2>&1 &
	operator=$!
	operators="$operators $operator"
}

# Wait for the exit of an operator, and return its status.
reap_operator() { # PID
	operators=$(echo "$operators " | sed "s/ $1 / /")
	wait "$1"
}

stop_operator() {
	kill "$operator"
	reap_operator "$operator"
}

advance() { # SECONDS
	printf "%$1s" '' >>"$K/$operator_name.clock"
}

end_mock() {
	stop_all
	[ "$tap_failed" -eq 0 ] || for mock_log in "$K"/operator-*.log; do
		tail -n 20 "$mock_log" 2>/dev/null | sed 's/^/# /'
	done
	ok "no program logs a sanitizer or assertion error" clean_logs "$K"
	is "the mock has not failed" "$(grep -A 30 Traceback "$K/mock.log")" ""
	end
}

# ---- requests ---------------------------------------------------------------

# Set mock_target to KIND/NAME with the full plural, and mock_url to its path.
locate() { # OBJECT
	mock_kind=${1%%/*} mock_api=api/v1/namespaces/$space
	mock_name=${1#"$mock_kind"}
	case $mock_kind in
	raft) mock_kind=raftclusters ;;
	sts) mock_kind=statefulsets ;;
	pvc) mock_kind=persistentvolumeclaims ;;
	pdb) mock_kind=poddisruptionbudgets ;;
	esac
	case $mock_kind in
	raftclusters) mock_api=apis/raftkit.io/${mock_api#api/} ;;
	statefulsets) mock_api=apis/apps/${mock_api#api/} ;;
	poddisruptionbudgets) mock_api=apis/policy/${mock_api#api/} ;;
	cronjobs | jobs) mock_api=apis/batch/${mock_api#api/} ;;
	leases) mock_api=apis/coordination.k8s.io/${mock_api#api/} ;;
	storageclasses) mock_api=apis/storage.k8s.io/v1 ;;
	esac
	mock_target=$mock_kind$mock_name
	mock_url=$mock_api/$mock_target
}

call_mock() { # PATH CURL-OPTION...
	mock_path=$1
	shift
	curl -q -s --fail-with-body --noproxy '*' --unix-socket "$K/socket" \
	    "$@" "http://localhost/$mock_path"
}

# A document can also be @FILE.
send() { # METHOD OBJECT TYPE DOCUMENT
	locate "$2"
	call_mock "$mock_url?fieldValidation=Strict" -X "$1" -o "$K/answer" \
	    -H "Content-Type: application/$3" --data-binary "$4" ||
	    { cat "$K/answer" >&2 && false; }
}

control() { # COMMAND [NAME=VALUE...]
	mock_command=$1
	shift
	for mock_argument; do
		shift
		set -- "$@" --data-urlencode "$mock_argument"
	done
	call_mock "mock/$mock_command" -G "$@"
}

create() { send POST "$1" yaml "$2"; }
merge() { send PATCH "$1" merge-patch+json "$2"; }
delete() { send DELETE "$1" yaml "${2-}"; }
evict() { create "pods/$1/eviction" "{metadata: {name: $1}}"; }

get() { # OBJECT [PATH]
	locate "$1"
	control get "space=$space" "target=$mock_target" "path=${2-}"
}

# Run a command of the mock once.  If it fails or its time runs out, print its
# answer, and fail the test even if the caller ignores the status.
quietly() { # COMMAND [NAME=VALUE...]
	wait_for 0 control "$@"
}

await() { # OBJECT PATH PATTERN
	locate "$1"
	quietly await "space=$space" "target=$mock_target" "path=$2" "pattern=$3"
}

backdate() { # OBJECT MINUTES
	locate "$1"
	quietly backdate "space=$space" "target=$mock_target" \
	    "time=$(date -u -d "$2 minutes ago" +%Y-%m-%dT%H:%M:%SZ)"
}

stop_controller() { quietly stop "name=$1"; }
start_controller() { quietly start "name=$1"; }
held() { quietly held; }
release() { quietly release; }
inject() { quietly inject "rule={match: '$1', $2}"; }
requests() { grep -cE "$1" "$K/requests"; }

# Check the beliefs of mock/requests.yaml with an API server.
compare() { # PORT CA [--types]
	/usr/bin/python3 -B "$top/tests/cli/operator/mock/compare.py" "$@" \
	    >"$T/beliefs"
	tap $? "all requests are answered"
	while read -r mock_status mock_belief; do
		tap "$mock_status" "$mock_belief"
	done <"$T/beliefs"
}

# ---- clusters ---------------------------------------------------------------

next_pass() { # NAME
	quietly pass "key=$space/$1" "clock=$K/$operator_name.clock"
}

# Let the operator list the clusters now, if it runs.
hurry() {
	[ -z "$operators" ] || advance 1
}

mk() { # NAME [SPEC]
	create raft "{apiVersion: raftkit.io/v1, kind: RaftCluster,
	    metadata: {name: $1},
	    spec: {image: 'localhost/raftkit:1', ${2-}}}" && hurry
}

ch() { # NAME SPEC
	merge "raft/$1" "{spec: {$2}}" && hurry
}

ready() { # NAME
	await "raft/$1" status.conditions.Ready.observedGeneration \
	    "$(get "raft/$1" metadata.generation)" &&
	    await "raft/$1" status.conditions.Ready.status True && return
	get "raft/$1" status.step >&2
	return 1
}

lose_volumes() { # POD...
	stop_controller sets
	for mock_pod; do
		delete "pvc/data-$mock_pod" && delete "pods/$mock_pod"
	done
	for mock_pod; do await "pvc/data-$mock_pod" metadata.name ''; done
}

pod() { # POD ARGUMENT...
	mock_script=$K/pods/$space.$1/exec
	shift
	sh "$mock_script" "$@"
}

ctl() { # POD ARGUMENT...
	mock_socket=$K/pods/$space.$1/tmp/raftd.sock
	shift
	raftctl -s "unix:$mock_socket" -t 30s "$@"
}
