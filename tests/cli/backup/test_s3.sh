#!/bin/sh
# test_s3.sh: raftsnap reads and writes snapshots in S3 buckets, and reports
# errors of the store.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/mock_s3.sh"

lab -n 1
i=0
while [ $i -lt 20 ]; do
	i=$((i + 1))
	raftctl put "k/$i" "value $i"
done
ok "save writes the state of a server to a bucket" raftsnap save s3://b/one
ok "verify reads a snapshot from a bucket" raftsnap verify s3://b/one
is "cat reads a snapshot from a bucket" \
    "$(raftsnap cat s3://b/one k/7)" "value 7"
ok "save copies a snapshot from a bucket to a file" \
    raftsnap save s3://b/one "$T/one"
ok "save writes to a key with special characters" \
    raftsnap save "$T/one" "s3://b.c/a b/ü+%~&=;\"'\\\$x"
ok "save reads from a key with special characters" \
    sh -c 'raftsnap save "$1" - | cmp - "$2"' - \
    "s3://b.c/a b/ü+%~&=;\"'\\\$x" "$T/one"
must_fail "save refuses a folder" 64 raftsnap save "$T/one" s3://b/dir/
is "it stores no marker of a folder" "$(grep -c /b/dir/ "$T/s3")" 0
must_fail "verify looks for an old backup with such a name" 66 \
    raftsnap verify s3://b/dir/
ok "keys with dots are not normalized" \
    sh -c 'raftsnap save "$1" s3://b/a/../c &&
    raftsnap verify s3://b/a/../c && ! raftsnap verify s3://b/c' - "$T/one"
ok "save sends the checksum that a locked bucket requires" \
    raftsnap save "$T/one" s3://b/locked
ok "restore reads a snapshot from a bucket" \
    raftsnap -m "1=unix:$T/p" restore s3://b/one "$T/new"
ok "import writes a snapshot to a bucket" sh -c \
    'raftsnap export s3://b/one | raftsnap import - s3://b/lines'
is "a snapshot imported to a bucket has the same records" \
    "$(raftsnap diff s3://b/one s3://b/lines |
    jq -r '.key // empty')" ""
ok "raftsnap signs a session token" env AWS_SESSION_TOKEN='t/o+k=' \
    raftsnap verify s3://b/one
ok "raftsnap signs the checksum and the session token of an upload" \
    env AWS_SESSION_TOKEN='t/o+k=' raftsnap save "$T/one" s3://b/one
long=$(printf '%01024d' 0)
ok "save writes to a key of the maximum length" \
    raftsnap save "$T/one" "s3://b/$long"
must_fail "save to a longer key exits with 74" 74 \
    raftsnap save "$T/one" "s3://b/${long}0"
must_fail "verify with a wrong region exits with 74" 74 \
    env AWS_REGION=us-east-1 raftsnap verify s3://b/one

raftsnap --progress=json save "$T/one" s3://b/one 2>"$T/progress"
ok "--progress=json reports the end of an upload" \
    jq -se '.[-1] | .what == "upload" and .done and
    .bytes == .total and .total > 0' "$T/progress" || note "$(cat "$T/progress")"

ok "save succeeds after a retry if the store is busy" \
    raftsnap save "$T/one" s3://b/flaky
is "save sends two requests if the store is busy once" \
    "$(grep -c 'PUT /b/flaky' "$T/s3")" 2
ok "verify succeeds if the store is busy once" raftsnap verify s3://b/flaky
statuses() { # METHOD PATH
	sed -n "s|^$1 $2 ||p" "$T/s3" | xargs
}
# A short timeout shortens the pauses, too.
ok "save survives four transient errors" \
    raftsnap -t 300ms --progress=json save "$T/one" s3://b/shaky
cp "$T/tap.err" "$T/progress"
is "save repeats the request after each of them" "$(statuses PUT /b/shaky)" \
    "--- 400 502 429 200"
ok "the progress counts a repeated upload once" \
    jq -se '.[-1] | .bytes == .total' "$T/progress"
ok "verify survives four transient errors" raftsnap -t 300ms verify s3://b/shaky
began=$(date +%s)
must_fail "verify exits with 75 if the store stays busy" 75 \
    raftsnap -t 10ms verify s3://b/busy
ok "verify waits as long as the store asks" [ $(($(date +%s) - began)) -ge 2 ]
is "verify gives up after five requests" "$(statuses GET /b/busy)" \
    "503 400 400 400 400"
must_fail "save to a missing bucket exits with 66" 66 \
    raftsnap save "$T/one" s3://none/k
like "the error names the missing bucket" "$(cat "$T/err")" \
    "*bucket 'none' does not exist"
is "save does not repeat a refused request" "$(statuses PUT /none/k)" 404
ok "save accepts the bucket names of other stores" \
    raftsnap save "$T/one" s3://Team:my_backups/k
must_fail "verify of a missing key exits with 66" 66 raftsnap verify s3://b/none
like "the error for a missing key has the message of the store" \
    "$(cat "$T/err")" "*404: NoSuchKey: it is NoSuchKey"
must_fail "save to a moved bucket exits with 74" 74 \
    raftsnap save "$T/one" s3://b/moved
like "the error for a moved bucket has the message of the store" \
    "$(cat "$T/err")" "*PermanentRedirect*"
must_fail "save with an unknown access key exits with 77" 77 \
    env AWS_ACCESS_KEY_ID=you raftsnap save "$T/one" s3://b/two
must_fail "verify with a wrong secret key exits with 77" 77 \
    env AWS_SECRET_ACCESS_KEY=none raftsnap verify s3://b/one
like "the error for a wrong secret has the message of the store" \
    "$(cat "$T/err")" "*SignatureDoesNotMatch*"
must_fail "verify without an access key exits with 77" 77 \
    env -u AWS_ACCESS_KEY_ID raftsnap verify s3://b/one
like "the error says where raftsnap looked for credentials" "$(cat "$T/err")" \
    "*no credentials found*AWS_ACCESS_KEY_ID*$T/credentials*"
like "the error says so also if the store refuses with status 400" \
    "$(env -u AWS_ACCESS_KEY_ID raftsnap verify s3://b/terse 2>&1)" \
    "*HTTP status 400*no credentials found*"
ok "save to a public bucket needs no access key" env -u AWS_ACCESS_KEY_ID \
    raftsnap save "$T/one" s3://public/locked
cat >"$T/credentials" <<END
[default]
aws_access_key_id = you
aws_secret_access_key = wrong
[backup]
aws_access_key_id = me
aws_secret_access_key = $AWS_SECRET_ACCESS_KEY
END
printf '[profile backup]\nregion = %s\n' "$AWS_REGION" >"$T/config"
ok "verify takes the keys and the region from a profile" \
    env -u AWS_ACCESS_KEY_ID -u AWS_SECRET_ACCESS_KEY -u AWS_REGION \
    AWS_PROFILE=backup raftsnap verify s3://b/one
must_fail "verify with an unknown profile exits with 78" 78 \
    env -u AWS_ACCESS_KEY_ID AWS_PROFILE=other raftsnap verify s3://b/one
must_fail "verify exits with 69 if the store is unreachable" 69 \
    env AWS_ENDPOINT_URL=http://127.0.0.1:1 raftsnap -t 10ms verify s3://b/one
must_fail "save exits with 69 if a download is cut short" 69 sh -c \
    'raftsnap save "$1" s3://b/cut && raftsnap -t 10ms save s3://b/cut "$2"' - \
    "$T/one" "$T/cut"
ok "an interrupted download leaves no file" test ! -e "$T/cut"
head -c 1000 "$T/one" >"$T/half"
must_fail "save of a truncated snapshot exits with 65" 65 \
    raftsnap save "$T/half" s3://b/half
is "save does not upload a truncated snapshot" "$(grep -c /b/half "$T/s3")" 0
for name in s3:// s3://b s3://b/ s3:///k S3://b/k 's3://B"/k'; do
	must_fail "verify of the invalid URL $name fails" \
	    "$([ "$name" = S3://b/k ] &&
	    echo 66 || echo 64)" raftsnap verify "$name"
done
# Some versions of curl sign requests differently, others cannot sign them.
mkdir "$T/bin"
printf '#!/bin/sh\ntee "%s" | "%s" "$@"\n' "$T/told" "$(command -v curl)" \
    >"$T/bin/curl"
chmod +x "$T/bin/curl"
ok "verify works with a wrapper around curl" \
    env PATH="$T/bin:$PATH" raftsnap verify s3://b/one
must_fail "raftsnap does not let curl sign requests" 1 grep -q sigv4 "$T/told"
must_fail "raftsnap does not pass the secret key to curl" 1 \
    grep -q s3cr "$T/told"
must_fail "verify without curl exits with 71" 71 \
    env PATH="$(dirname "$(command -v raftsnap)")" raftsnap verify s3://b/one
is "raftsnap leaves no temporary files" "$(find "$T" -name 'raftsnap.*')" ""
is "the S3 test server reports no error" "$(cat "$T/s3.err")" ""
end
