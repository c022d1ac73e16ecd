#!/bin/sh
# test_unusual_text.sh: raftctl reports input that it would misread, and stored
# text cannot disturb a terminal.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71
export RAFT_TIMEOUT=30s
lab -n 1 -d "$T/lab"

# ---- tail --from ------------------------------------------------------------

raftctl append events deployed
must_fail "a day is no entry ID" 64 raftctl tail --from 2026-12-21 events
must_fail "a day that does not exist is no entry ID" 64 \
    raftctl tail --from 2026-02-31 events
is "an entry ID is no day" \
    "$(raftctl tail --from "$(raftctl tail -j events | jq -r .id)" events)" \
    deployed
raftctl group add --streams logs >/dev/null
raftctl -g logs append events deployed
ms=$(raftctl -g logs tail -j events | jq .time)
like "milliseconds cause an error" \
    "$(raftctl -g logs tail --from "@$ms" events 2>&1)" '*not milliseconds*'
is "seconds select the record" \
    "$(raftctl -g logs tail --from "@$((ms / 1000))" events 2>&1)" deployed

# ---- declarations -----------------------------------------------------------

raftctl members -j | jq -s '{members: map({id, address})}' >good
jq '.Policy = {}' good >odd
is "known keys cause no warning" "$(raftctl reconcile good 2>&1 >/dev/null)" ''
ok "an unknown outer key is accepted" raftctl reconcile odd
is "it causes one warning, in valid JSON" \
    "$(raftctl -j reconcile odd 2>&1 >/dev/null | jq -r .warning)" \
    "'odd': unknown key \"Policy\" is ignored"

# ---- tables and messages ----------------------------------------------------

controls=$(printf 'a\302\233b\033c')
raftctl job add controls "$controls"
like "a table hides control characters" "$(raftctl -o text job ls controls)" \
    '* a[?]b[?]c *'
raftctl put "$controls" 1
like "an error hides them, too" \
    "$(raftctl put --if-absent "$controls" 2 2>&1)" '*a[?]b[?]c*'

wide=$(printf '\350\253\213\346\261\202') accent=$(printf 'e\314\201')
printf '%s\n' "$wide." "abc$accent." abcdefghi. | raftctl job add widths
is "columns line up after wide and combining characters" \
    "$(raftctl -o text job ls widths | sed -n 's/.*\.\(  *\).*/\1/p' |
	awk '{ print length }' | xargs)" "7 7 2"
end
