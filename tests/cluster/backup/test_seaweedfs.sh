#!/bin/sh
# test_seaweedfs.sh: a backup with streams goes to a real S3 server in parts,
# and comes back in ranges.
# long: SeaweedFS is large and starts slowly
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"
. "$top/tests/common/restored.sh"

needs_programs "SeaweedFS" weed
own_network "SeaweedFS"

cd "$T" || exit 71
mkdir weed
cat >s3.json <<END
{"identities": [{"name": "me", "actions": ["Admin", "Read", "Write", "List"],
    "credentials": [{"accessKey": "me", "secretKey": "secret"}]}]}
END
# The ports also name sockets in /tmp, so they must differ from other runs.
port=$((12000 + $$ % 2000 * 4))
weed -logdir="$T/weed" server -dir=weed -ip=127.0.0.1 -master.port=$((port + 1)) \
    -volume.port=$((port + 2)) -filer.port=$((port + 3)) -s3 -s3.port=$port \
    -s3.config=s3.json -filer.localSocket="$T/filer" -s3.localSocket="$T/s3" \
    -master.volumeSizeLimitMB=64 -volume.max=40 -volume.minFreeSpace=0 \
    >weed.log 2>&1 &
weed=$!
child $weed
export AWS_ENDPOINT_URL="http://127.0.0.1:$port" AWS_REGION=us-east-1
export AWS_ACCESS_KEY_ID=me AWS_SECRET_ACCESS_KEY=secret TMPDIR="$T"
s3() { # PATH [OPTION...]
	path=$1
	shift
	curl -sSf -m 20 --aws-sigv4 aws:amz:us-east-1:s3 -u me:secret \
	    -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" "$@" "$AWS_ENDPOINT_URL/$path"
}

lab -n 1
export RAFT_TIMEOUT=60s
raftctl group add --streams logs >/dev/null
seq -f '%0100000.0f' 400 >lines
raftctl -g logs append web <lines
ok "SeaweedFS creates a bucket" wait_for 120 s3 backups -X PUT || show weed.log

object='s3://backups/a b/ü+%&='
ok "save uploads a backup" raftsnap -t 60s save --streams "$object"
like "the object has five parts" \
    "$(s3 backups/a%20b/%C3%BC%2B%25%26%3D -I)" '*E[Tt]ag: "*-5"*'
ok "save downloads the backup" raftsnap -t 60s save "$object" backup
head -c 20000000 backup >half
must_fail "save refuses a truncated backup" 65 \
    raftsnap -t 60s save half "$object"
is "the failed upload leaves no parts" \
    "$(s3 'backups?uploads=' | grep -oE 'UploadsResult |<Upload>' | xargs)" \
    UploadsResult
must_fail "save reports a wrong secret" 77 \
    env AWS_SECRET_ACCESS_KEY=wrong raftsnap -t 60s save backup "$object"
raftlab down

ok "restore reads the first object" restore_cluster "$object" new 1
start_restored new
ok "the restored group has all records" \
    sh -c 'raftctl -s "$1" -g logs tail --all web | cmp - lines' - "$restored"
stop_restored
kill -s KILL $weed
for i in 0 1 2 3; do
	rm -f /tmp/seaweedfs-*-grpc-$((port + i + 10000)).sock
done
end
