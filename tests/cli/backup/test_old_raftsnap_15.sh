#!/bin/sh
# test_old_raftsnap_15.sh: test_old_raftsnap.sh with the raftsnap of 1.15.
# long: builds an earlier release
exec "$(dirname "$0")/test_old_raftsnap.sh" 7defac58
