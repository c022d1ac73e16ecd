#!/bin/sh
# test_doctor.sh: doctor names the cause of each fault that faults can inject,
# and of common configuration mistakes.
# long: injects one fault after the other
# no-tls: mixes servers with and without TLS
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"

own_network "doctor finds faults and mistakes"
cd "$T" || exit 71

timeout=5s
finds() { # PATTERN
	patient -t $timeout -j doctor >doctor 2>doctor.err
	jq -r 'select(.ok | not) | .what + ": " + .detail' doctor |
	    grep -qE -- "$1"
}
named() { # FAULT PATTERN
	ok "$1" finds "$2" || show doctor doctor.err
}
well() { # CHECK
	wait_for 60 is_calm
	# This verdict lasts for ten seconds after a delay.
	wait_for 60 statuses_show 'all(.verdict != "sick")'
	is "$1" "$(complaints patient)" ""
}
# Succeed if the leader's connection to a member fails with this error.
is_cut_off() { # ID PATTERN
	members_show "any(.id == $1 and (.link_error // \"\" | test(\"$2\")))"
}
# Succeed if the status of the servers shows the effect of a fault.
has_effect() { # FAULT ID
	case $1 in
	kill | isolate) is_cut_off "$2" . ;;
	pause) members_show "any(.id == $2 and (.in_sync | not))" ;;
	delay) # Until this verdict, doctor may blame the load.
		members_show "any(.id == $2 and .rtt_ms > 490)" &&
		    statuses_show 'any(.verdict == "sick")'
		;;
	clock) statuses_show 'all(.ok) and (map(.time_ms) | max - min > 3e6)' ;;
	esac
}
healed() {
	faults heal >heal 2>&1 || show heal
	well "doctor reports no problem after faults heal"
}

# ---- faults of a server, its connections and its clock ----------------------

# The expected findings are those for a follower.  The long election timeout
# keeps the leader during short stalls.
lab -n 3 --tcp -- --election 2s
well "doctor reports no problem in a healthy cluster"
at=$(leader)
id=$(follower)
while IFS='|' read -r fault finding; do
	[ -n "$fault" ] || continue
	# shellcheck disable=SC2086 # words
	if ! faults $fault >out 2>&1; then
		skip "doctor finds the fault '$fault'" "$(head -n 1 out)"
		continue
	fi
	wait_for 30 has_effect "${fault%% *}" "$id"
	named "doctor finds the fault '$fault'" "$finding"
	healed
done <<-END
	kill $id|^server $id: .*(refused|closed|reset)
	pause $id|^server $id: .*no answer
	isolate $id|^member $id: the leader cannot connect to it
	delay $id 500ms|^member $id: slow network
	clock $id +1h|^server $id: its clock is 3[56][0-9][0-9] s ahead of the others
	clock $id -1h|^server $id: its clock is 3[56][0-9][0-9] s behind the others
END
faults isolate "$at" >out 2>&1
wait_for 30 status_shows '.ready == false' -s "$(client_of "$at")"
named "doctor finds an isolated leader" "^(server|member|leader)"
healed
raftlab kill 1 2
wait_for 30 status_shows '.ready == false' -s "$(client_of 3)"
named "doctor reports that the majority is missing" \
    "^quorum: 1 of 3 servers respond, 2 are needed"
raftlab start 1 2
well "doctor reports no problem once the majority is back"

# ---- a server that was never added ------------------------------------------

first=$(raftctl members -j | jq -r 'select(.id == 1).address')
raftd -n 4 -d new -p 127.0.0.1:7204 -c "$T/new.c" \
    --join "localhost:${first##*:}" 2>new.log &
child $!
new() {
	patient -s "$T/new.c" -j doctor >doctor 2>doctor.err
	jq -r 'select(.ok | not) | .detail' doctor | grep -q 'the server was not added'
}
wait_for 30 status_shows '.id == 4' -s "$T/new.c"
ok "doctor reports that a server waits to be added" new || show doctor doctor.err
is "doctor reports no quorum for a server without a cluster" \
    "$(jq -r 'select(.what == "quorum").detail' doctor)" ""
must_fail "add fails if --join does not list all members" 1 \
    raftctl -t 10s add 4=127.0.0.1:7204
like "the error message of add names the missing address in --join" \
    "$(cat err)" '*join list lacks the address of a member*'

# ---- mistakes: certificates -------------------------------------------------

{
	authority ours
	authority theirs
	certificate ours good IP:127.0.0.1
	between ours short -85days 5days subjectAltName=IP:127.0.0.1
	certificate ours revoked IP:127.0.0.1
	certificate theirs foreign IP:127.0.0.1
} 2>openssl.log || show openssl.log

# serve ID CERTIFICATE [OPTION...]: start a server of a cluster with TLS
serve() {
	id=$1 cert=$2
	shift 2
	raftd -n "$id" -d "tls$id" -c "$T/tls$id.c" --election 2s "$@" \
	    --bootstrap 1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103 \
	    --peer-tls-ca ca.pem --peer-tls-cert "$cert.pem" \
	    --peer-tls-key "$cert.key" 2>>"tls$id.log" &
	eval "pid$id=$!"
	child $!
}
again() { # ID CERTIFICATE
	eval "kill \$pid$1; wait \$pid$1"
	serve "$@"
}
RAFT_ENDPOINTS=$T/tls1.c,$T/tls2.c,$T/tls3.c
export RAFT_ENDPOINTS
cp ours.pem ca.pem
for i in 1 2 3; do serve $i good; done
well "doctor reports no problem in a cluster with certificates"
is "status shows the remaining days of the certificates" \
    "$(raftctl status -j | jq -c '[.client_cert_days, .peer_cert_days]')" \
    '[null,29]'
mkdir away
mv tls2.c tls3.c away
named "doctor finds servers that the client cannot connect to" \
    "^server 3: .*no such file"
is "doctor reports a quorum if only the client cannot connect" \
    "$(jq -r 'select(.what == "quorum").ok' doctor)" true
mv away/* .
raftctl -t 10s transfer 1 2>transfer.err || show transfer.err
again 3 short
wait_for 60 is_calm
named "doctor finds a certificate that expires soon" \
    "^server 3: its certificate for other servers expires in 4 days"
again 3 foreign
wait_for 30 is_cut_off 3 certificate
named "doctor finds a certificate from an unknown CA" \
    "^member 3: .*cannot connect to it: .*certificate"
ok "a server logs that its own certificate is from an unknown CA" \
    wait_for 20 grep -q "event=certificate for=peers .*no CA in" tls3.log

# ---- a revocation list ------------------------------------------------------

again 3 revoked
well "doctor reports no problem with a certificate that is not revoked yet"
touch index.txt
cat >ca.conf <<-END
	[ca]
	default_ca = own
	[own]
	database = index.txt
	default_md = sha256
	default_crl_days = 1
END
{
	openssl ca -config ca.conf -cert ours.pem -keyfile ours.key \
	    -revoke revoked.pem
	openssl ca -config ca.conf -cert ours.pem -keyfile ours.key \
	    -gencrl -out list.pem
} 2>openssl.log || show openssl.log
cat ours.pem list.pem >ca.pem
again 2 good
again 1 good
wait_for 30 is_cut_off 3 revoked
named "doctor finds a revoked certificate" \
    "^member 3: .*cannot connect to it: .*revoked"
ok "the other servers accept writes without the revoked one" \
    raftctl -t 10s put k v

# ---- mistakes: addresses ----------------------------------------------------

raftd -n 4 -d alone --bootstrap 4=127.0.0.1:7201 -c 127.0.0.1:8201 \
    -c "$T/alone.c" --http 127.0.0.1:9201 --client-tls-ca ours.pem \
    --client-tls-cert good.pem --client-tls-key good.key 2>alone.log &
child $!
ok "a server with TLS and HTTP ports starts" \
    raftctl -t 10s -s "$T/alone.c" wait ready || show alone.log
timeout=1s # doctor retries a wrong address until the timeout expires
while IFS='|' read -r where finding; do
	RAFT_ENDPOINTS=$where
	named "doctor explains the wrong address $where" "$finding"
done <<-END
	127.0.0.1:8201|the server requires TLS
	127.0.0.1:7201|this address is for other servers
	127.0.0.1:9201|this is an HTTP server
	127.0.0.1:8299|refused
END
RAFT_TLS_CA=ours.pem RAFT_TLS_CERT=good.pem RAFT_TLS_KEY=good.key
RAFT_ENDPOINTS=127.0.0.1:7201
export RAFT_TLS_CA RAFT_TLS_CERT RAFT_TLS_KEY
named "doctor explains that a port does not use TLS" \
    "the server does not use TLS"

end
