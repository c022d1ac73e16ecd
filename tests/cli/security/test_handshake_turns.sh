#!/bin/sh
# test_handshake_turns.sh: a new client does not wait for all the handshakes of
# another address.
# check-all: runs 900 handshakes
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
lab -n 1 --tls -- --election 5s
answered=$("$(find_python ssl)" "$top/tests/cli/security/handshake_storm.py" \
    "$(client_of 1)" "$(server_field 1 pid)")
note "$answered handshakes came first"
ok "the handshake passes those of the other address" test "$answered" -lt 850
ok "the server still works" raftctl put key value
end
