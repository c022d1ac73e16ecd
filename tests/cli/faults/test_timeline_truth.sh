#!/bin/sh
# test_timeline_truth.sh: the timeline shows one leader at a time, and has a
# summary, an overview, links and --since.  The logs are prepared files.
. "$(dirname "$0")/../../common/lib.sh"

began=1797840000000
lab=$T/lab
mkdir -p "$lab/faults"
printf 'raftlab 1\nnone\n4\n%s\nyes\n' "$lab" >"$lab/lab"
# Server 4 has replaced server 3.
printf '%s\tunix:p\tunix:c\n' 1 2 >"$lab/addresses"
printf '4\tunix:p\tunix:c\tunix:p\n' >>"$lab/addresses"
log() { # ID: write a server log from input lines "MINUTES:SECONDS FIELDS"
	sed 's/^\([^ ]*\)/ts=2026-12-21T08:\1Z level=info/' >"$lab/$1.log"
}
actions() { # "SECONDS ACTION ID"...
	for action; do
		echo "$((began + ${action%% *} * 1000)) ${action#* }"
	done >"$lab/actions"
}
# Server 1 leads, is killed at 60 s, and restarts at 120 s.  Server 2 leads
# until it is isolated at 600 s.  Then server 1 leads again.  The end of
# the group "old" is not the end of server 1.
log 1 <<'END'
00:00.000 event=open group=1 term=1 last=1
00:01.000 event=role group=1 term=2 role=leader leader=1
00:02.000 in=orders event=open group=2 term=1 last=1
00:30.000 in=old event=stopped
01:59.900 event=snapshot_open group=1 index=4 term=2
02:00.000 event=open group=1 term=2 last=4
02:00.010 event=role group=1 term=2 role=precandidate leader=0
02:00.010 event=role group=1 term=3 role=follower leader=2
02:00.020 event=link.up peer=2
02:00.100 in=orders event=open group=2 term=1 last=1
10:02.000 event=role group=1 term=4 role=leader leader=1
15:00.900 in=orders event=stopped
15:01.000 event=stopped
END
log 2 <<'END'
00:00.000 event=open group=1 term=1 last=1
00:01.001 event=role group=1 term=2 role=follower leader=1
01:00.005 event=link.gone peer=1 cause=closed
01:01.000 event=role group=1 term=3 role=leader leader=2
05:00.000 event=change group=1 step=leave index=9 term=3 members=3 voters=1,2,4
10:09.000 event=role group=1 term=4 role=follower leader=1
15:01.000 event=stopped
END
log 3 <<'END'
00:00.000 event=open group=1 term=1 last=1
05:01.000 event=stopped
END
log 4 <<'END'
04:59.000 event=open group=1 term=0 last=0
04:59.100 event=role group=1 term=3 role=follower leader=2
END
echo "{\"kind\":\"isolate\",\"from\":[2],\"to\":[2],\"detail\":\"2\",\"since\":$((began + 600000)),\"until\":$((began + 609000))}" \
    >"$lab/faults/events"
# Print "SERVER@MILLISECONDS" for each event of this kind.
events() { # EVENT [OPTION...]
	kind=$1
	shift
	raftlab timeline -j "$@" "$lab" | jq -r --arg e "$kind" \
	    "select(.event == \$e) | \"\(.server)@\(.at - $began)\"" | paste -sd' '
}
page() { # [OPTION...]
	raftlab timeline --html "$T/page" "$@" "$lab"
	sed 's/<[^>]*>//g' "$T/page" >"$T/words"
}

# ---- events -----------------------------------------------------------------

actions "800 kill 4" "900 down 0"
is "a server ends when a peer loses it, not when it restarts" \
    "$(events down)" "1@60005 3@301000 4@800000"
actions "60 kill 1" "119 start 1" "800 kill 4" "900 down 0"
is "a server ends when it is killed, not when it restarts" \
    "$(events down)" "1@60000 3@301000 4@800000"
is "the process of another group ends at the same time" \
    "$(events down -g 2)" "1@60000"
is "the first voters include a server that was removed later" \
    "$(raftlab timeline -j "$lab" | jq -r 'select(.event == "config").text' |
    paste -sd';')" "voters: 1,2,3;voters: 1,2,4"
is "states of the same millisecond keep their order" \
    "$(raftlab timeline -j "$lab" | jq -r "select(.at == $began + 120010).event" |
    paste -sd' ')" "precandidate follower"

# ---- the page ---------------------------------------------------------------

page
like "the page begins with the leader, advice and the last loss" \
    "$(cat "$T/words")" '*Server 1 is the leader, in term 4*What to do: Server 4 is not running: run raftlab start 4.*Last loss at 600.000 s (08:10:00 UTC): server 2 was cut off*, in term 4.*Overview*Details*'
ok "the bar of a leader names the term" grep -q 'server 2, term 3' "$T/words"
ok "the marker of the second loss is a letter, unlike a server ID" \
    grep -q 'class="pin"[^>]*>B</a>' "$T/page"
ok "the legend explains the time before the first leader" \
    grep -q 'before the first leader' "$T/words"
ok "a duration stays on one line with its unit" \
    grep -q 'for at most [0-9.]*&#160;s' "$T/words"
# Print the distinct bars of a class as "LEFT WIDTH", from left to right.
bars() { # CLASS
	grep -o "class=\"$1\" style=\"left:[^\"]*" "$T/page" |
	    tr -c '0-9.\n' ' ' | sort -un
}
is "no two leaders overlap" "$(bars leader | awk '
    $1 < end - 0.01 { print "overlap at", $1 } { end = $1 + $2 }
    END { print NR }')" 3
is "an isolated leader has its own color until it notices the loss" \
    "$(bars deposed | awk '{ print $1, $2 }')" "66.667 1.000"
grep -o 'href="#[^"]*' "$T/page" | cut -c 8- | sort -u >"$T/links"
grep -o ' id="[^"]*' "$T/page" | cut -c 6- | sort >"$T/targets"
ok "each link has exactly one target" diff "$T/links" "$T/targets"
is "each event in the list has a link" \
    "$(grep -c '^<tr[^>]*><td><a href="#' "$T/page")" \
    "$(raftlab timeline -j "$lab" | wc -l)"

# ---- --since ----------------------------------------------------------------

is "--since keeps a state that began earlier and continues" \
    "$(events leader --since 2m)" "1@602000"
is "--since omits a loss that ended earlier" \
    "$(events lost --since 10m)" "2@600000"
is "--since accepts a time from the logs" \
    "$(events lost --since 2026-12-21T08:05:00.000Z)" "2@600000"
is "--since treats a time without a zone as local" \
    "$(TZ=XYZ-1 && export TZ && events lost --since 2026-12-21T09:05)" \
    "2@600000"
is "--since keeps only the current voters" \
    "$(events config --since 2m)" "2@300000"
is "--since with more than the whole run changes nothing" \
    "$(raftlab timeline -j --since 7d "$lab")" "$(raftlab timeline -j "$lab")"
raftlab timeline -j --since 2m "$lab" >"$T/saved"
like "a saved timeline keeps its seconds and its omission" \
    "$(raftlab timeline -o text "$T/saved")" \
    '*first 780.000 s are omitted*800.000  4 *In the last 120.000 s, the leader was never lost.'
page --since 50s
is "with --since, the chart shows only that period" \
    "$(bars leader | awk '{ print $1, $2 }') $(grep -c Overview "$T/words")" \
    "0.000 100.000 0"
page --since 295s
is "--since does not revive a leader that was lost earlier" \
    "$(bars leader | wc -l) $(grep -c 'server 2, term 3' "$T/words")" "1 0"
ok "--since accepts a time after the end" \
    raftlab timeline --html - --since 2030-01-01T00:00:00Z "$lab"
for bad in 5 0s yesterday 2026-02-31T08:05:00Z; do
	must_fail "--since rejects '$bad'" 64 \
	    raftlab timeline --since "$bad" "$lab"
done

# ---- other endings ----------------------------------------------------------

actions "60 kill 1" "119 start 1" "800 kill 4" "700 down 0"
page
ok "a removed server needs no action" grep -q 'What to do: Nothing' "$T/words"
actions "60 kill 1" "61 down 0"
sed -i '/role=leader/d' "$lab/2.log"
page
like "the page says when there is no leader" "$(cat "$T/words")" \
    '*There is no leader*raftlab start 1*'
actions "60 kill 1" "100 down 0" "119 up 0" "900 down 0"
is "raftlab up ends a kill" "$(raftlab timeline -j "$lab" |
    jq "select(.text == \"raftlab kill 1\").until - $began")" 119000

end
