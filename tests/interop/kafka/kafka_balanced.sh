#!/bin/sh
# kafka_balanced.sh: wait until three servers lead one stream group each.
# Until then, the servers transfer leaderships to balance their load.
end=$(($(date +%s) + 90))
until raftctl -t 10s group ls -j | jq -se '[.[].leader] |
    all(. > 0) and (group_by(.) | map(length)) == [1, 1, 1]' >/dev/null; do
	if [ "$(date +%s)" -ge $end ]; then
		echo "timeout: the leaders are not balanced" >&2
		exit 1
	fi
	sleep 0.1
done
