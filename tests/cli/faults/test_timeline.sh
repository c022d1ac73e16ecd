#!/bin/sh
# test_timeline.sh: merged logs and the timeline of a cluster, as text, JSON and
# a page, from prepared files and from real servers.
. "$(dirname "$0")/../../common/lib.sh"

# ---- a lab from prepared files ----------------------------------------------

# Server 1 is leader until it is killed, then server 2.  Server 3 replaces
# entries, and its clock is wrong for a while.
day=2026-12-21T08:00
began=1797840000000
mkdir -p "$T/old/faults"
printf 'raftlab 1\nnone\n3\n%s\nyes\n' "$T/old" >"$T/old/lab"
for id in 1 2 3; do
	printf '%s\tunix:%s.peer\tunix:%s.sock\n' $id $id $id
done >"$T/old/addresses"
log() { # ID: write a server log from input lines "SECONDS FIELDS"
	while read -r at fields; do
		echo "ts=$day:${at}Z level=info $fields"
	done >"$T/old/$1.log"
}
log 1 <<'END'
00.000 event=open group=1 term=1 last=1 applied=1 boot=1 records=0
01.000 event=role group=1 term=2 role=candidate leader=0 last=1 commit=1
01.001 event=vote group=1 term=2 to=1
01.010 event=role group=1 term=2 role=leader leader=1 last=2 commit=1
02.000 event=change group=1 step=enter index=3 term=2 members=3 voters=1,2
02.500 event=role group=7 term=9 role=follower leader=0 last=3 commit=3
09.000 event=open group=1 term=2 last=3 applied=3 boot=2 records=5
09.010 event=role group=1 term=3 role=follower leader=2 last=4 commit=4
10.000 event=stopped
END
log 2 <<'END'
00.100 event=open group=1 term=1 last=1 applied=1 boot=1 records=0
01.012 event=role group=1 term=2 role=follower leader=1 last=2 commit=1
05.000 event=link.gone peer=1 cause=closed
05.100 event=role group=1 term=3 role=candidate leader=0 last=3 commit=3
05.200 event=role group=1 term=3 role=leader leader=2 last=4 commit=3
10.100 event=stopped
END
log 3 <<'END'
00.200 event=open group=1 term=1 last=1 applied=1 boot=1 records=0
01.013 event=role group=1 term=2 role=follower leader=1 last=2 commit=1
05.210 event=role group=1 term=3 role=follower leader=2 last=4 commit=3
05.300 event=replaced group=1 first=3 last=5 term=3 by=2
06.000 event=stopping
06.001 event=stopped
END
{
	# The clock is one hour fast, then correct again.
	echo "ts=2026-12-21T09:00:06.500Z level=info event=open group=1 term=3 last=4 applied=4 boot=2 records=9"
	echo "a line without a time"
	echo "ts=2026-12-21T09:00:07.500Z level=info event=stopped"
	echo "ts=$day:08.000Z level=info event=open group=1 term=3 last=4 applied=4 boot=3 records=9"
	echo "ts=$day:10.200Z level=info event=stopped"
} >>"$T/old/3.log"
event() { # SINCE UNTIL KIND DETAIL
	echo "{\"id\":\"1\",\"kind\":\"$3\",\"from\":[],\"to\":[${4%% *}],\"since\":$((began + $1)),\"until\":$2,\"mechanism\":\"x\",\"detail\":\"$4\"}"
}
{
	event 5990 null clock "3 +1h"
	event 5990 $((began + 7900)) clock "3 +1h"
	printf '{"id":"2","kin'
} >"$T/old/faults/events"
echo "$((began + 4900)) kill 1" >"$T/old/actions"

raftlab -d "$T/old" logs >"$T/logs"
is "logs prints every line of every log" "$(wc -l <"$T/logs")" \
    "$(cat "$T/old"/?.log | wc -l)"
is "logs prints the server id on each line" \
    "$(grep -vc '^server=[123] ' "$T/logs")" 0
sed 's/^server=\(.\).*group=1 .*/\1/; s/^server=\(.\).*/\1/' "$T/logs" |
    tr -d '\n' >"$T/order"
is "logs sorts the lines by time even if a clock was wrong" \
    "$(cat "$T/order")" 12311123112223333333311123
is "logs 1 2 prints only the logs of servers 1 and 2" \
    "$(raftlab -d "$T/old" logs 1 2 | cut -d' ' -f1 |
    sort | uniq -c | tr -s ' \n' ' ')" " 9 server=1 6 server=2 "
ok "logs of one server prints its log file unchanged" sh -c \
    'raftlab -d "$1" logs 3 | cmp - "$1/3.log"' _ "$T/old"
must_fail "logs of an unknown server exits with 64" 64 \
    raftlab -d "$T/old" logs 1 4
rm -f "$T/old/4.log"

raftlab timeline -j "$T/old" >"$T/run.json"
is "timeline -j prints the expected keys for each event" \
    "$(jq -c keys_unsorted "$T/run.json" |
    sort -u)" '["at","until","event","server","peer","term","first","last","text"]'
moments() { # EVENT
	jq -r --arg e "$1" --argjson b $began 'select(.event == $e) |
	    [.at - $b, .server, .peer, .term, .first, .last] |
	    map(. // "-") | join(" ")' "$T/run.json" | tr '\n' ,
}
is "timeline -j lists the leaders" \
    "$(moments leader)" "1010 1 - 2 - -,5200 2 - 3 - -,"
is "timeline -j lists the votes" "$(moments vote)" "1001 1 1 2 - -,"
is "timeline -j lists the replaced entries" \
    "$(moments replaced)" "5300 3 2 3 3 5,"
is "timeline -j uses the recorded time of a kill" "$(moments down)" \
    "4900 1 - - - -,6001 3 - - - -,7500 3 - - - -,10000 1 - - - -,10100 2 - - - -,10200 3 - - - -,"
is "timeline -j shows how long there was no leader" \
    "$(jq -c --argjson b $began \
    'select(.event == "lost") | [.at - $b, (.until // $b) - $b, .server, .peer]' \
    "$T/run.json" | head -n 1)" '[4900,5200,1,2]'
is "timeline -j lists the configurations" \
    "$(jq -r 'select(.event == "config").text' "$T/run.json" |
    tr '\n' ,)" "voters: 1,2,3,joint configuration: changing the voters to 1,2,"
rm "$T/old/actions"
raftlab timeline -j "$T/old" >"$T/run.json"
is "timeline -j infers the time of an unrecorded kill from a closed link" \
    "$(moments down | cut -d, -f1)" "5000 1 - - - -"
rm "$T/old/faults/events"
printf 'x\n' >"$T/old/actions"
ok "timeline ignores a malformed action" raftlab timeline "$T/old"
raftlab timeline -j "$T/old" >"$T/again.json"
ok "timeline reads its own JSON output" sh -c \
    'raftlab timeline -j "$1" | cmp - "$1"' _ "$T/again.json"
is "timeline -g selects a group" "$(raftlab timeline -j -g 7 "$T/old" |
    jq -r 'select(.event == "follower").term')" 9

# A leader that is cut off steps down later.  The timeline must show the loss at
# the time of the partition.
mkdir -p "$T/cut/faults"
sed "s,^$T/old\$,$T/cut," "$T/old/lab" >"$T/cut/lab"
cp "$T/old/addresses" "$T/cut/"
sed -n '1,4p' "$T/old/1.log" >"$T/cut/1.log"
echo "ts=$day:04.900Z level=info event=role group=1 term=2 role=follower leader=0 last=2 commit=2" >>"$T/cut/1.log"
grep -v link.gone "$T/old/2.log" >"$T/cut/2.log"
sed -n '1,3p' "$T/old/3.log" >"$T/cut/3.log"
echo "{\"id\":\"1\",\"kind\":\"partition\",\"from\":[1,2,3],\"to\":[1,2,3],\"since\":$((began + 4000)),\"until\":$((began + 6000)),\"mechanism\":\"x\",\"detail\":\"2,3|1\"}" \
    >"$T/cut/faults/events"
is "timeline shows the loss of a leader at the start of a partition" \
    "$(raftlab timeline -j "$T/cut" | jq -c --argjson b $began \
    'select(.event == "lost") | [.at - $b, .until - $b, .server]' |
    head -n 1)" '[4000,5200,1]'

# ---- text and page ----------------------------------------------------------

raftlab timeline -o text "$T/run.json" >"$T/text"
like "timeline -o text lists the leaders" "$(cat "$T/text")" \
    '*SECONDS*1.010  1       became leader in term 2*5.200  2       became leader in term 3*'
like "timeline -o text shows the loss of a leader" "$(cat "$T/text")" \
    '*5.000  -       LEADER LOST: server 1 exited; server 2 became leader 0.200 s later*'
cat >"$T/clients.json" <<END
{"began_ms":$((began + 1500)),"ops":1,"outages":[{"t":3.4,"ms":400}]}
END
ok "timeline --html writes a page" \
    raftlab timeline --html "$T/page.html" --clients "$T/clients.json" \
    "$T/run.json"
like "the page shows a period without successful writes" \
    "$(grep -c 'no successful write for 0.400 s' \
    "$T/page.html")" '[1-9]*'
raftlab timeline --html "$T/two.html" "$T/run.json" "$T/old"
is "the page has one section per run" \
    "$(grep -c '<section class="run">' "$T/two.html")" 2
is "the page has no script and loads nothing" \
    "$(grep -ciE 'src=|href="[^#]|url\(|@import|<script|https?:' "$T/two.html")" 0
python=$(find_python html.parser)
if [ -n "$python" ]; then
	# Check that tags are closed in order and that bars stay inside the
	# lanes.
	ok "the page is well-formed HTML" "$python" - "$T/two.html" <<'END'
import re, sys
from html.parser import HTMLParser
class Page(HTMLParser):
    open = []
    bars = 0
    def handle_starttag(self, tag, attrs):
        if tag not in ('meta',):
            self.open.append(tag)
        at = re.match(r'left:([\d.]+)%;width:([\d.]+)%',
                      dict(attrs).get('style') or '')
        if at:
            self.bars += 1
            assert float(at[1]) + float(at[2]) < 100.01, attrs
    def handle_endtag(self, tag):
        assert self.open.pop() == tag, (tag, self.getpos())
page = Page()
page.feed(open(sys.argv[1]).read())
assert page.open == [] and page.bars > 20
END
else
	skip "the page is well-formed HTML" "no python"
fi
mkdir "$T/<b>&"
cp "$T/run.json" "$T/<b>&/x"
raftlab timeline --html - "$T/<b>&/x" >"$T/odd.html"
is "the page escapes the names of runs" "$(grep -c '<b>&' "$T/odd.html")" 0

must_fail "timeline without a lab exits with 64" 64 raftlab timeline
must_fail "timeline of a missing lab exits with 66" 66 \
    raftlab timeline "$T/none"
must_fail "timeline of a directory without a lab exits with 66" 66 \
    raftlab timeline "$T/<b>&"
must_fail "timeline of a text file exits with 65" 65 raftlab timeline "$T/text"
must_fail "timeline of an empty file exits with 65" 65 \
    raftlab timeline /dev/null
must_fail "timeline rejects an unknown option" 64 raftlab timeline --frobnicate
must_fail "timeline rejects a malformed group" 64 raftlab timeline -g x "$T/old"
must_fail "timeline --clients rejects a text file" 65 \
    raftlab timeline --clients "$T/text" "$T/old"
must_fail "timeline exits with 73 if it cannot write the page" 73 \
    raftlab timeline --html "$T/none/page" "$T/old"

# ---- real servers -----------------------------------------------------------

lab -n 3 -- --election 2s
raftctl put k v
first=$(leader)
raftlab logs -f >"$T/followed" &
child $!
follower=$!
raftlab kill "$first"
ok "the cluster accepts a put after its leader is killed" raftctl -t 20s put k w
raftlab start "$first"
ok "logs -f prints the log of a server that restarts" wait_for 20 sh -c \
    'grep "^server=$1 .*event=open.* boot=2 " "$2"' _ "$first" "$T/followed"
raftlab timeline -j >"$T/run.json"
is "timeline shows which server was killed" "$(jq -r \
    'select(.event == "down" and .text == "was killed").server' "$T/run.json")" \
    "$first"
is "timeline shows that the leader was lost" "$(jq -s 'any(.event == "lost")' \
    "$T/run.json")" true
is "timeline shows votes of a majority for the new leader" "$(jq -s '
    (map(select(.event == "leader")) | last) as $l |
    map(select(.event == "vote" and .term == $l.term and .peer == $l.server).server) |
    unique | length >= 2' "$T/run.json")" true
raftlab down
ok "logs -f ends when the lab is deleted" wait_for 20 gone $follower

end
