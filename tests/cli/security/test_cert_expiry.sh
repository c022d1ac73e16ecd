#!/bin/sh
# test_cert_expiry.sh: a running server warns before its certificates expire,
# and fails /health afterwards, until they are renewed.
# no-tls: it always uses TLS
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/moved_clock.sh"
small_segments

export RAFT_TLS_AGENT=no
lab -n 1 --tls -- --http 127.0.0.1:0
http=$(raftctl -t 30s status -j | jq -r .http)
page() { # PATH: print the status, and the number of problems and warnings
	curl -s --noproxy '*' -w '%{http_code}' "http://$http$1" |
	    jq -sc '[.[1], (.[0] | .problems, .warnings |
	    map(select(contains("certificate"))) | length)]'
}
shows() { [ "$(page "$1")" = "$2" ]; } # PATH RESULT
logged() { grep -c "event=certificate .*$1" "$RAFT_LAB/1.log"; }
has_logged() { [ "$(logged "$2")" -eq "$1" ]; } # COUNT TEXT

jump_clock 715d
ok "/health has no warning 15 days before" wait_for 30 shows /health '[200,0,0]'
is "the log has no warning 15 days before" "$(logged '')" 0
jump_clock 2d
ok "/health warns 13 days before, but succeeds" \
    wait_for 30 shows /health '[200,0,1]'
ok "a warning does not fail /readyz" shows /readyz '[200,0,1]'
ok "a warning does not fail /syncz" wait_for 30 shows /syncz '[200,0,1]'
ok "the log warns about both certificates" \
    wait_for 30 has_logged 2 'expires in 12 days'
jump_clock 1h
wait_for 30 shows /health '[200,0,1]'
is "the log does not repeat the warning within a day" "$(logged '')" 2
jump_clock 1d
ok "the log repeats the warning on the next day" \
    wait_for 30 has_logged 2 'expires in 11 days'
jump_clock 12d
ok "/health fails after the certificates have expired" \
    wait_for 30 shows /health '[503,2,0]'
ok "the log reports the expiry" wait_for 30 has_logged 2 'has expired'
ok "/livez still succeeds" curl -sf --noproxy '*' "http://$http/livez"

raftctl cert renew --all -d "$RAFT_LAB/tls" >/dev/null
kill -s HUP "$(pid_of 1)"
ok "/health succeeds after a renewal" wait_for 30 shows /health '[200,0,0]'
ok "a client connects again" raftctl -t 30s put key value
end
