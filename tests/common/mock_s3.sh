#!/bin/sh
# mock_s3.sh: start the mock of S3, and point raftsnap to it.  Source it after
# lib.sh.  The mock lists its requests in $T/s3, and its errors in $T/s3.err.

# The secret has characters that are special in a configuration file of curl.
# shellcheck disable=SC2089
AWS_SECRET_ACCESS_KEY='s3cr"et\with/+= and#'
# -I keeps Python from importing the http.py in this directory.
"$(find_python http.server)" -I "$top/tests/cli/backup/s3.py" me \
    "$AWS_SECRET_ACCESS_KEY" eu-north-1 >"$T/s3" 2>"$T/s3.err" &
child $!
started() { test -s "$T/s3"; }
ok "the S3 test server starts" wait_for 60 started
unset AWS_ENDPOINT_URL_S3 AWS_SESSION_TOKEN AWS_PROFILE
export AWS_SHARED_CREDENTIALS_FILE="$T/credentials" AWS_CONFIG_FILE="$T/config"
AWS_ENDPOINT_URL=http://127.0.0.1:$(head -n 1 "$T/s3")/
AWS_ACCESS_KEY_ID=me AWS_REGION=eu-north-1
# shellcheck disable=SC2090
export AWS_ENDPOINT_URL AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_REGION
TMPDIR=$T
export TMPDIR
