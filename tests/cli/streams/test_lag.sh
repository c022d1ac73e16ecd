#!/bin/sh
# test_lag.sh: topic show, doctor and the metrics agree on the lag of named
# readers while weeks pass.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/moved_clock.sh"
small_segments
cd "$T" || exit 71

export RAFT_TIMEOUT=60s
lab -n 1 -- --http 127.0.0.1:0 --election 10m --request-timeout 10m
raftctl group add --streams logs >/dev/null
http=$(raftctl status -j | jq -r .http)
readers() { # TOPIC FIELDS
	raftctl topic show "$1" | jq -r ".readers[] | [$2] | map(tostring) |
	    join(\":\")" | xargs
}
warnings() {
	raftctl -j doctor | jq -r 'select(.what == "lag").detail' |
	    cut -d ';' -f 1
}
scrape() {
	"$python" "$top/tests/common/http.py" get "$http" /groups/metrics |
	    sed 1d >metrics
}
metric() { # NAME: print TOPIC:READER:VALUE for each series
	scrape
	sed -n "s/^raftd_reader_$1{.*topic=\"\(.*\)\",reader=\"\(.*\)\",.*} /\1:\2:/p" \
	    metrics | sort | xargs
}
read_as() { # READER COUNT TOPIC
	raftctl -g logs tail --reader "$1" --count "$2" "$3" >/dev/null
}

seq 5 | raftctl append keys
raftctl tail --reader slow --count 2 keys >/dev/null
raftctl tail --reader fast keys >/dev/null
is "show counts the unread entries of a key-value group" \
    "$(readers keys '.reader, .lag, .lag_ms, .state')" \
    "fast:0:null:ok slow:3:null:ok"
raftctl ls keys/ | head -n 3 | xargs -n 1 raftctl del
is "it does not call a reader ok whose entry was deleted" \
    "$(readers keys '.reader, .lag, .lost, .state')" \
    "fast:0:0:ok slow:2:null:unknown"

for topic in web old; do
	seq 5 | raftctl -g logs append $topic
done
raftctl topic set web --keep 10h
raftctl topic set old --keep 9d
is "a topic without readers has an empty list" \
    "$(raftctl topic show web | jq -c '[.readers, .readers_complete]')" \
    "[[],true]"
read_as slow 2 web
read_as fast 5 web
read_as left 1 old
pass_time 7h
is "show has the position, the lag and its age" \
    "$(readers web '.reader, .kind, .positions[0].position, .lag,
    (.lag_ms / 3600000 | round), .state')" \
    "fast:reader:5:0:0:ok slow:reader:2:3:7:ok"
like "the text has a table of the readers" \
    "$(raftctl -o text topic show web | tail -n 3 | xargs)" \
    "READER KIND PARTITION POSITION LAG AGE LOST STATE fast * slow reader 0 2 3 [67]h*m 0 ok"
is "the metrics have the same lag" "$(metric lag_records)" \
    "old:left:4 web:fast:0 web:slow:3"
ok "the page is well-formed" \
    "$python" "$top/tests/common/http.py" check <metrics
is "doctor does not warn while retention is far" "$(warnings)" ""

pass_time 90m
like "doctor warns before retention deletes unread records" "$(warnings)" \
    "reader 'slow' is 8h*m behind in topic 'web', * reached 8?% of a retention limit"
is "show agrees" "$(readers web '.state, .lost')" "ok:0 at-risk:0"
like "the metric of the alert agrees" "$(metric retention_ratio)" \
    "old:left:0.0? web:fast:0.00 web:slow:0.8?"

pass_time 3h
echo new | raftctl -g logs append web
is "show reports that retention has overtaken the reader" \
    "$(readers web '.lag, .lost, .state')" "1:0:ok 4:3:overtaken"
is "doctor reports the loss" "$(warnings)" \
    "reader 'slow' has missed 3 deleted records of topic 'web'"
is "the metrics report the loss" "$(metric lost_records)" \
    "old:left:0 web:fast:0 web:slow:3"

pass_time 7d
is "readers that stay away are gone, with or without a loss" \
    "$(readers web .state) $(readers old '.state, .lost')" "gone gone gone:0"
is "doctor does not warn of them" "$(warnings)" ""
is "they cannot raise the alert" "$(metric retention_ratio)" ""
read_as left 1 old
like "doctor warns when such a reader returns" "$(warnings)" \
    "reader 'left' is 7d*h behind in topic 'old'*"
read_as left 3 old
is "the warning ends when it has caught up" "$(warnings)" ""

echo record | raftctl -g logs append unnamed
read_as '' 1 unnamed
is "a reader with an empty name is no consumer group" \
    "$(raftctl topic show unnamed | jq -c '.readers[] | [.reader, .kind]')" \
    '["","reader"]'

end
