#!/bin/sh
# test_kafka_programs.sh: rsyslog, syslog-ng and python3-kafka with old protocol
# versions work with raftd --kafka.
#
# For an rsyslogd that is not installed in the system, RSYSLOG_MODDIR names the
# folder of its modules.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# With the long election timeout, a short stall does not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --kafka-partitions 2 --election 2s
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
brokers=$(kafka_of 1 2 3)
seq 1 2000 | sed 's/^/line /' >"$T/lines"
lines() { # FILE: print the number of distinct lines
	grep '^line [0-9]*$' "$1" 2>/dev/null | sort -u | wc -l
}
has_all() { # FILE
	[ "$(lines "$1")" = 2000 ]
}

# ---- python3-kafka ----------------------------------------------------------

python=$(find_python kafka)
if [ -n "$python" ]; then
	is "python3-kafka writes and reads with old protocol versions" \
	    "$(timeout 100 "$python" \
	    "$top/tests/interop/kafka/kafka_old.py" "$brokers" 2>"$T/err" |
	    tail -n 1)" "all is read" || show "$T/err"
else
	skip "python3-kafka writes and reads with old protocol versions" \
	    "python3-kafka is not installed"
fi

# ---- rsyslog ----------------------------------------------------------------

syslog() { # NAME: run rsyslogd with this configuration
	rsyslogd -n -f "$T/$1.conf" -i "$T/$1.pid" 2>"$T/$1.err" &
	child $!
}
mkdir "$T/writer.d" "$T/reader.d"
quoted=$(echo "$brokers" | sed 's/,/","/g')
cat >"$T/writer.conf" <<END
global(workDirectory="$T/writer.d")
module(load="imfile")
module(load="omkafka")
template(name="line" type="string" string="%msg%")
input(type="imfile" file="$T/log" tag="log")
action(type="omkafka" broker=["$quoted"] topic="syslog" template="line"
    confParam=["compression.codec=snappy"])
END
cat >"$T/reader.conf" <<END
global(workDirectory="$T/reader.d")
module(load="imkafka")
template(name="line" type="string" string="%rawmsg%\n")
input(type="imkafka" topic="syslog" broker=["$quoted"] consumergroup="rsyslog"
    confParam=["auto.offset.reset=earliest"])
action(type="omfile" file="$T/read" template="line")
END
is_written() {
	kcat -b "$brokers" -C -t syslog -o beginning -e -q >"$T/topic" 2>/dev/null
	has_all "$T/topic"
}
if rsyslogd -N1 -f "$T/writer.conf" >/dev/null 2>&1; then
	head -n 1000 "$T/lines" >"$T/log"
	syslog writer
	leader=$(leader)
	raftlab kill "$leader"
	tail -n 1000 "$T/lines" >>"$T/log"
	ok "rsyslog writes all lines while the leader is down" \
	    wait_for 60 is_written ||
	    show "$T/writer.err"
	syslog reader
	ok "rsyslog reads all lines while a server is down" \
	    wait_for 30 has_all "$T/read" || show "$T/reader.err"
	raftlab start "$leader"
else
	skip "rsyslog" "rsyslog-kafka is not installed"
fi

# ---- syslog-ng --------------------------------------------------------------

cat >"$T/ng.conf" <<END
@version: 3.38
source s { file("$T/lines" flags(no-parse) follow-freq(1)); };
destination d { kafka-c(bootstrap-servers("$brokers") topic("ng")
    message("\$MSG") config(compression.codec("lz4"))); };
log { source(s); destination(d); };
END
is_written_too() {
	kcat -b "$brokers" -C -t ng -o beginning -e -q >"$T/topic" 2>/dev/null
	has_all "$T/topic"
}
ng() {
	exec syslog-ng --no-caps -f "$T/ng.conf" -R "$T/ng.persist" -c "$T/ng.ctl" \
	    -p "$T/ng.pid" "$@"
}
if (ng -s) >/dev/null 2>&1; then
	ng -F --stderr 2>"$T/ng.err" &
	child $!
	ok "syslog-ng writes all lines" \
	    wait_for 30 is_written_too || show "$T/ng.err"
else
	skip "syslog-ng" "syslog-ng-mod-rdkafka is not installed"
fi
end
