#!/bin/sh
# test_s3_parts.sh: raftsnap uploads a large backup in parts, retries each step,
# and aborts an upload that fails.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/mock_s3.sh"

lab -n 1
requests() { # KEY
	sed -n "s|^\([A-Z]*\) /b/$1[? ].*\(...\)\$|\1 \2|p" "$T/s3" | xargs
}
raftctl -t 20s group add --streams logs >/dev/null
seq -f '%0100000.0f' 175 | raftctl -t 60s -g logs append web
# The limit is in blocks of 512 or 1024 bytes, depending on the shell.
ok "save --streams needs no temporary copy of the backup" \
    sh -c 'ulimit -f 16384 && raftsnap -t 60s save --streams s3://b/large'
is "a large backup is uploaded in parts" "$(requests large)" \
    "POST 200 PUT 200 PUT 200 PUT 200 POST 200"
ok "save downloads a large backup" raftsnap save s3://b/large "$T/large"
is "a large backup is downloaded in ranges" \
    "$(grep -c '^GET /b/large 206' "$T/s3")" 2
ok "restore reads streams from a bucket" \
    raftsnap -m "1=unix:$T/p" restore s3://b/large "$T/streams"
ok "save retries each step of an upload in parts" \
    raftsnap save "$T/large" s3://b/flaky-locked-moving
is "save notices an error with status 200" "$(requests flaky-locked-moving)" \
    "POST 503 POST 200 PUT 503 PUT 200 PUT 200 PUT 200 POST 200 POST 200"
must_fail "verify fails if the object is replaced meanwhile" 75 \
    raftsnap verify s3://b/flaky-locked-moving
like "the error names the failed condition" "$(cat "$T/err")" "*412*"
ok "save survives broken connections" raftsnap save "$T/large" s3://b/drops
ok "verify survives a broken connection" raftsnap verify s3://b/drops
is "only the broken requests are repeated" "$(requests drops)" \
    "POST 200 PUT 200 PUT --- PUT 200 PUT 200 POST --- POST 200 GET 206 GET --- GET 206"
must_fail "save fails if a part is refused" 77 \
    raftsnap save "$T/large" s3://b/full
is "save aborts the upload after a refused part" "$(requests full)" \
    "POST 200 PUT 200 PUT 403 DELETE 204"
must_fail "save fails if the parts are not joined" 74 \
    raftsnap save "$T/large" s3://b/late
like "save aborts an upload that is not completed" "$(requests late)" \
    "* POST 200 DELETE 204"
ok "save repeats a request whose response has no result" \
    raftsnap save "$T/large" s3://b/blank
like "the parts are sent only once" "$(requests blank)" \
    "POST 200 PUT 200 PUT 200 PUT 200 POST 200 POST 200"
ok "save succeeds although the last response is lost" \
    raftsnap save "$T/large" s3://b/mute
like "save checks the object after a lost response" "$(requests mute)" \
    "* POST --- POST 404 GET 206"
ok "save also checks the object after an error with status 200" \
    raftsnap save "$T/large" s3://b/mute-queued
must_fail "save fails if it cannot check the object" 75 \
    raftsnap save "$T/large" s3://b/mute-blind
like "the error says that the outcome is unknown" "$(tail -n 1 "$T/err")" \
    "*outcome is unknown*"
must_fail "save fails if the store has discarded the upload" 75 \
    raftsnap save "$T/large" s3://b/expired
like "the error says that the object is missing" "$(cat "$T/err")" \
    "*the object does not exist: save again"
raftsnap -g 1 save s3://b/expired
must_fail "an older object does not count as the result" 75 \
    raftsnap save "$T/large" s3://b/expired
like "the error says so" "$(cat "$T/err")" "*from another upload: save again"
head -c 10000000 "$T/large" >"$T/half"
must_fail "save of a truncated backup exits with 65" 65 \
    raftsnap save "$T/half" s3://b/short
is "save aborts the upload of a truncated backup" "$(requests short)" \
    "POST 200 PUT 200 DELETE 204"
mkfifo "$T/fifo"
raftsnap save "$T/fifo" s3://b/ended 2>/dev/null &
saver=$!
child $saver
exec 3>"$T/fifo"
cat "$T/half" >&3
kill $saver
exec 3>&-
wait $saver 2>/dev/null
is "save aborts the upload after a signal" "$? $(requests ended)" \
    "143 POST 200 PUT 200 DELETE 204"

for key in 1 2 3 4 5 6 7 8 9 10; do
	head -c 1000000 /dev/urandom | raftctl -t 60s put $key -
done
raftsnap -t 60s save --streams "$T/keys"
ok "the parts are equal although many keys precede the streams" \
    raftsnap save "$T/keys" s3://b/equal
ok "these parts form the backup" \
    sh -c 'raftsnap save s3://b/equal - | cmp - "$1"' - "$T/keys"
raftsnap -t 60s -g 1 save "$T/snapshot"
ok "--part-size splits a snapshot into parts that R2 accepts" \
    raftsnap --part-size 5M save "$T/snapshot" s3://b/equal-5
is "10 MB need two such parts" "$(requests equal-5)" \
    "POST 200 PUT 200 PUT 200 POST 200"
ok "--part-size applies to a backup with streams" \
    raftsnap --part-size 5M save "$T/large" s3://b/equal-streams
is "17.5 MB need four such parts" "$(requests equal-streams)" \
    "POST 200 PUT 200 PUT 200 PUT 200 PUT 200 POST 200"
ok "the parts of this size form the backup" \
    sh -c 'raftsnap save s3://b/equal-streams - | cmp - "$1"' - "$T/large"
for size in 5119K 5121M; do
	must_fail "--part-size refuses $size" 64 \
	    raftsnap --part-size $size save "$T/large" s3://b/refused
done

is "raftsnap leaves no temporary files" "$(find "$T" -name 'raftsnap.*')" ""
is "the S3 test server reports no error" "$(cat "$T/s3.err")" ""
end
