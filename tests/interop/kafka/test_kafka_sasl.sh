#!/bin/sh
# test_kafka_sasl.sh: Kafka's client libraries log in over TLS with each
# mechanism, and get exactly the rights of their rules.
# long: needs clients from npm and conda-forge
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cat >"$T/access" <<END
uid:$(id -u) admin
cn:admin    admin
login:admin write
login:app   write * own
login:app   read  * news/
END
# With the long election timeout, a short stall does not change a leader.
lab -n 3 --tls -- --kafka 127.0.0.1:0 --kafka-login --access "$T/access" \
    --election 2s
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
brokers=$(kafka_of 1 2 3)
here=$top/tests/interop/kafka
name=app password='pass, =wörd'
echo "$password" | raftctl -t 30s user add "$name"
echo "$password" | raftctl -t 30s user add admin
mechanisms='PLAIN SCRAM-SHA-256 SCRAM-SHA-512'
library=

kcat_as() { # MECHANISM USER PASSWORD ARGUMENT...
	kcat_mechanism=$1 kcat_user=$2 kcat_password=$3
	shift 3
	LD_LIBRARY_PATH=$library timeout 60 kcat -b "$brokers" \
	    -X security.protocol=SASL_SSL -X "ssl.ca.location=$RAFT_TLS_CA" \
	    -X "sasl.mechanism=$kcat_mechanism" -X "sasl.username=$kcat_user" \
	    -X "sasl.password=$kcat_password" "$@"
}
# Print the word for a success, or "denied".
outcome() { # WORD ARGUMENT...
	word=$1
	shift
	if kcat_as "$mechanism" "$name" "$password" "$@" >/dev/null 2>"$err"
	then
		echo "$word"
	elif grep -q 'Topic authorization failed' "$err"; then
		echo denied
	else
		cat "$err"
	fi
}
with_kcat() { # VALUE
	echo "$(echo "$1" | outcome written -P -t own)" \
	    "$(echo "$1" | outcome written -P -t news)" \
	    "$(kcat_as "$mechanism" "$name" "$password" -C -t own -e -q |
		sed -n "s/^$1\$/read/p" | uniq)" \
	    "$(outcome read -G "own-$1" -X auto.offset.reset=earliest -c 1 news)" \
	    "$(outcome read -C -t hidden -c 1)"
}
with_library() { # VALUE PROGRAM...
	value=$1
	shift
	timeout 120 "$@" "$brokers" "$RAFT_TLS_CA" "$mechanism" "$name" \
	    "$password" "$value" 2>"$err"
}
check_client() { # CLIENT FUNCTION [ARGUMENT...]
	client=$1 function=$2
	shift 2
	running=
	for mechanism in $mechanisms; do
		err=$T/$mechanism.err
		"$function" "${client##* }-$mechanism" "$@" >"$T/$mechanism" &
		running="$running $!"
	done
	# shellcheck disable=SC2086 # one argument per process
	wait $running
	for mechanism in $mechanisms; do
		is "$client has the rights of its rules with $mechanism" \
		    "$(cat "$T/$mechanism")" "written denied read read denied" ||
		    show "$T/$mechanism.err"
	done
}
for topic in own news hidden; do
	echo $topic | kcat_as PLAIN admin "$password" -P -t $topic
done

check_client kcat with_kcat
like "kcat reports a wrong password" \
    "$(kcat_as SCRAM-SHA-512 admin wrong -L -m 3 2>&1)" \
    "*invalid user name or password*"
if [ -f "$top/.build/conda-kafka/fetched" ]; then
	library=$top/.build/conda-kafka/lib
	like "kcat runs with the library from conda-forge" \
	    "$(kcat_as PLAIN a b -V)" "*librdkafka 2.[1-9][0-9].*"
	check_client "a current librdkafka" with_kcat
else
	skip "a current librdkafka" "it is not installed"
fi
if python=$(find_python kafka); then
	check_client kafka-python with_library "$python" -B "$here/kafka_sasl.py"
else
	skip "kafka-python" "it is not installed"
fi
if npm_packages; then
	check_client kafkajs with_library node "$here/kafka_sasl.js"
else
	skip "kafkajs" "it is not installed"
fi
library=
is "no refused record was written" \
    "$(kcat_as PLAIN admin "$password" -C -t news -e -q)" news
ok "a login is blocked" raftctl -t 30s block "login:$name" 10m
echo late | kcat_as PLAIN "$name" "$password" -P -t own 2>"$T/late.err" &
producer=$!
child $producer
kcat_as PLAIN "$name" "$password" -L -m 5 >/dev/null 2>"$T/err"
is "its client gets no response, and no error of authentication" \
    "$?: $(grep -ci 'authenticat' "$T/err")" "1: 0"
ok "another user can still log in" kcat_as PLAIN admin "$password" -L
ok "the block is lifted" raftctl -t 30s block --lift "login:$name"
wait $producer
is "a producer has waited for that" \
    "$?: $(kcat_as PLAIN admin "$password" -C -t own -e -q | grep -c late)" "0: 1"
end
