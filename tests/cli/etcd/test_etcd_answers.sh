#!/bin/sh
# test_etcd_answers.sh: details of responses that etcd's own client tests check.
. "$(dirname "$0")/../../common/lib.sh"

etcd() { # PATH REQUEST FILTER
	curl -sS -m 60 -d "$2" "http://$at/v3/$1" | jq -r ".error // ($3)"
}

lab -n 1 -- --gateway 127.0.0.1:0 --store-max 64M
at=$(gateway_of 1)

is "a lease gets the requested TTL" \
    "$(etcd lease/grant '{"ID": 7, "TTL": 900}' .TTL)" 900
is "the remaining time of a new lease is less than its TTL" \
    "$(etcd lease/timetolive '{"ID": 7}' \
    '.TTL | tonumber | . > 800 and . < 900')" true

is "the status reports --store-max as the quota" \
    "$(etcd maintenance/status '{}' .dbSizeQuota)" 67108864

for call in remove promote; do
	for id in 0 9223372036854775807 9223372036854775808; do
		is "$call reports that member $id does not exist" \
		    "$(etcd "cluster/member/$call" "{\"ID\": \"$id\"}" .)" \
		    "etcdserver: member not found"
	done
done
end
