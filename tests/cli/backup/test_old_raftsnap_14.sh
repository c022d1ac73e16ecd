#!/bin/sh
# test_old_raftsnap_14.sh: test_old_raftsnap.sh with the raftsnap of 1.14.
# long: builds an earlier release
exec "$(dirname "$0")/test_old_raftsnap.sh" b86390cf
