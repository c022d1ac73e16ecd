#!/bin/sh
# test_kafka_syslog.sh: rsyslog and syslog-ng work with raftd --kafka.
# long: needs both syslog daemons
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"
small_segments

needs_programs "rsyslog and syslog-ng" kcat "$unpacked/usr/sbin/rsyslogd" \
    "$unpacked/usr/sbin/syslog-ng"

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

# ---- rsyslog ----------------------------------------------------------------

syslog() { # NAME: run rsyslogd with this configuration
	RSYSLOG_MODDIR=$(echo "$unpacked"/usr/lib/*/rsyslog) \
	    rsyslogd -n -f "$T/$1.conf" -i "$T/$1.pid" 2>"$T/$1.err" &
	child $!
}
mkdir "$T/writer.d" "$T/reader.d"
quoted=$(echo "$brokers" | sed 's/,/","/g')
# If a broker is down, rsyslog suspends the action.  By default, it then
# discards all lines for 30 seconds.
cat >"$T/writer.conf" <<END
global(workDirectory="$T/writer.d")
module(load="imfile")
module(load="omkafka")
template(name="line" type="string" string="%msg%")
input(type="imfile" file="$T/log" tag="log")
action(type="omkafka" broker=["$quoted"] topic="syslog" template="line"
    confParam=["compression.codec=snappy"]
    action.resumeRetryCount="-1" action.resumeInterval="1")
END
cat >"$T/reader.conf" <<END
global(workDirectory="$T/reader.d")
module(load="imkafka")
template(name="line" type="string" string="%rawmsg%\n")
input(type="imkafka" topic="syslog" broker=["$quoted"] consumergroup="rsyslog"
    confParam=["auto.offset.reset=earliest"])
action(type="omfile" file="$T/read" template="line")
END
is_written() { # TOPIC
	kcat -b "$brokers" -C -t "$1" -o beginning -e -q >"$T/topic" 2>/dev/null
	has_all "$T/topic"
}
head -n 1000 "$T/lines" >"$T/log"
syslog writer
leader=$(leader)
raftlab kill "$leader"
tail -n 1000 "$T/lines" >>"$T/log"
ok "rsyslog writes all lines while the leader is down" \
    wait_for 60 is_written syslog || show "$T/writer.err"
syslog reader
ok "rsyslog reads all lines while a server is down" \
    wait_for 60 has_all "$T/read" || show "$T/reader.err"
raftlab start "$leader"

# ---- syslog-ng --------------------------------------------------------------

cat >"$T/ng.conf" <<END
@version: 3.38
source s { file("$T/lines" flags(no-parse) follow-freq(1)); };
destination d { kafka-c(bootstrap-servers("$brokers") topic("ng")
    message("\$MSG") config(compression.codec("lz4"))); };
log { source(s); destination(d); };
END
libraries=$unpacked/usr/lib/syslog-ng
LD_LIBRARY_PATH=$libraries syslog-ng -F --stderr --no-caps -f "$T/ng.conf" \
    --module-path "$(echo "$libraries"/[0-9]*)" -R "$T/ng.persist" \
    -c "$T/ng.ctl" -p "$T/ng.pid" 2>"$T/ng.err" &
child $!
ok "syslog-ng writes all lines" wait_for 60 is_written ng || show "$T/ng.err"
end
