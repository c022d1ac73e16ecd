#!/bin/sh
# test_doctor_rules.sh: doctor names the servers that enforce other rules.
# no-tls: the rules name the Unix user
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 1
export RAFT_TIMEOUT=60s
me="uid:$(id -u) admin"
printf '%s\n' "$me" 'cn:web write * web/' '* read 1' >access.1
printf '%s\n' '# other order' '*  read 01' "$me" 'uid:4711 read' '* read 1' \
    'cn:web write * web/' >access.2
cp access.1 access.3
lab -n 3 -- --gateway 127.0.0.1:0

use_file() { # ID
	echo "RAFT_ACCESS=$T/access.$1" >>"$RAFT_LAB/$1.env"
	restart_in_turn "$1" >/dev/null
}
reloads() { # ID
	grep -c 'event=reload\(.failed\|$\)' "$RAFT_LAB/$1.log"
}
has_reloaded() { # ID COUNT
	[ "$(reloads "$1")" -gt "$2" ]
}
reload() { # ID
	before=$(reloads "$1")
	kill -s HUP "$(pid_of "$1")"
	wait_for 60 has_reloaded "$1" "$before"
}
findings() {
	wait_for 60 statuses_show 'length == 3 and all(.ok and .ready)'
	complaints patient | grep '^\(access rules\|reload\|no finding\)' |
	    cut -d ';' -f 1
}

is "servers without files do not differ" "$(findings)" ""
use_file 1
is "doctor names the only server with a file" "$(findings)" \
    "access rules: server 1 has an access file, unlike server 2"
use_file 2
is "doctor names the only server without a file" "$(findings)" \
    "access rules: server 3 has no access file, unlike server 1"
must_fail "that is a failure" 1 patient doctor
use_file 3
is "order, spelling and local users make no difference" "$(findings)" ""

sed -i 's/cn:web write/cn:web read/' access.?
reload 2
reload 3
is "doctor names a server that has missed a reload" "$(findings)" \
    "access rules: server 1 has other rules in its access file than server 2"
reload 1
echo 'cn:web wirte' >>access.3
reload 3
is "doctor names a refused reload" "$(findings)" "reload: server 3 has \
refused its last reload, and keeps its old access rules"
cp access.1 access.3
reload 3
is "a successful reload ends the findings" "$(findings)" ""

echo "$me" | raftctl access set -
is "stored rules that all servers enforce are no finding" "$(findings)" ""
gateway=$(sed -n 's/.*=gateway.start pid=//p' "$RAFT_LAB/2.log" | tail -n 1)
kill -s STOP "$gateway"
printf '%s\n' "$me" 'cn:web read' | raftctl access set - &
setter=$!
child $setter
wait_for 60 statuses_show \
    '.[1].access_version < .[0].access_version and
    .[0].access_version == .[2].access_version'
like "doctor names a server that does not enforce the stored rules" \
    "$(findings)" "access rules: server 2 does not enforce version *stalled"
kill -s CONT "$gateway"
wait $setter
wait_for 60 statuses_show 'all(.access_version == .access_stored)'
is "that finding ends when the server follows" "$(findings)" ""
end
