#!/bin/sh
# test_kafka_addresses.sh: each pod has its own external address for Kafka.
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cli/operator/harness.sh
. "$top/tests/cli/operator/harness.sh"

start_mock
start_operator
mk a "replicas: 2, kafka: true, reconfigPolicy: {cooldown: 0s},
    kafkaExternalAddresses: ['k0.example.org:30090', '[2001:db8::1]:9094']"
ok "the cluster becomes ready" ready a
is "each pod advertises its address" \
    "$(ctl a-0 members -j | jq -sc 'sort_by(.name) | map(.kafka_listeners)')" \
    '[{"external":"k0.example.org:30090"},{"external":"[2001:db8::1]:9094"}]'
names() { # NUMBER
	get secrets/a-servers "data.$1-server.pem" | base64 -d |
	    openssl x509 -noout -ext subjectAltName | tr , '\n' |
	    grep -io 'k0.*\|2001.*'
}
is "each certificate has only the host of its pod" "$(names 0) $(names 1)" \
    "k0.example.org 2001:DB8:0:0:0:0:0:1"
end_mock
