#!/bin/sh
# test_promises.sh: loadgen check accepts recorded histories of each model and
# rejects altered ones.  The script tests/cluster/promises checks more of them.
exec "$(dirname "$0")/../promises" -n 4 -s 3
