#!/bin/sh
# test_reload_setters.sh: reload.c passes on each setting that conf.c marks with
# `.reload`.  Otherwise SIGHUP would log success and change nothing.
. "$(dirname "$0")/../../common/lib.sh"

cd "$top/raftd/server" || exit 71
fields=$(tr -d '\n' <conf/conf.c | sed 's/{"/\n/g' |
    sed -n '/\.reload/s/.*\(AT\|TEXT\)(\([a-z_.]*\)).*/\2/p')
is "each row with .reload has a field" "$(echo "$fields" | wc -l)" \
    "$(grep -c '\.reload' conf/conf.c)"

code=$(tr -d '\n\t ' <reload.c)
for field in $fields; do
	case $field in
	# The host has a copy of its options, which only a setter changes.
	host.*) pattern="*host_set_*(s->host,c->$field)*" ;;
	# server.c reads this field whenever it needs it.
	grace_ns) continue ;;
	*) pattern="*c->${field}[!a-z_]*" ;;
	esac
	# shellcheck disable=SC2254 # a pattern
	case $code in
	$pattern) tap 0 "a reload passes on $field" ;;
	*) tap 1 "a reload passes on $field" ;;
	esac
done

end
