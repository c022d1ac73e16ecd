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

# These servers have the same certificates, but clients use a Unix socket.
serve() { # NAME MEMBERS
	tls=$RAFT_LAB/tls/1
	raftd -n 1 -d "$T/$1" -c "$T/$1.c" -p "unix:$T/$1.p" --bootstrap "$2" \
	    --peer-tls-ca "$tls/peer-ca.pem" --peer-tls-cert "$tls/peer.pem" \
	    --peer-tls-key "$tls/peer.pem" \
	    --client-tls-ca "$tls/client-ca.pem" \
	    --client-tls-cert "$tls/server.pem" \
	    --client-tls-key "$tls/server.pem" 2>"$T/$1.log" &
	child $!
}
doctor_finds() { # NAME COUNT
	raftctl -t 3s -s "$T/$1.c" doctor | grep -c 'has expired' |
	    grep -qx "$2"
}
serve lone "1=unix:$T/lone.p"
serve pair "1=unix:$T/pair.p,2=unix:$T/absent.p"

jump_clock 715d
ok "/health has no warning 15 days before" wait_for 30 shows /health '[200,0,0]'
is "the log has no warning 15 days before" "$(logged '')" 0
jump_clock 49h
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
ok "/health fails for clients; a lone server's peer certificate only warns" \
    wait_for 30 shows /health '[503,1,1]'
ok "the log reports the expiry" wait_for 30 has_logged 2 'has expired'
ok "/livez still succeeds" curl -sf --noproxy '*' "http://$http/livez"
ok "/readyz still succeeds" shows /readyz '[200,1,1]'
ok "/syncz still succeeds" wait_for 30 shows /syncz '[200,1,1]'
ok "a server that uses neither certificate stays healthy" \
    raftctl -t 30s -s "$T/lone.c" wait healthy || show "$T/lone.log"
ok "doctor still reports both certificates" wait_for 30 doctor_finds lone 2
has_problem() {
	raftctl -t 3s -s "$T/pair.c" -j status | jq_true '.problems |
	    any(. == "the certificate for other servers has expired")'
}
ok "a server with peers has a problem" wait_for 30 has_problem
ok "doctor reports each certificate once" wait_for 30 doctor_finds pair 2

raftctl cert renew --all -d "$RAFT_LAB/tls" >/dev/null
kill -s HUP "$(pid_of 1)"
ok "/health succeeds after a renewal" wait_for 30 shows /health '[200,0,0]'
ok "a client connects again" raftctl -t 30s put key value
end
