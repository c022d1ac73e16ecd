#!/bin/sh
# test_du.sh: raftctl du shows the keys and bytes of each level.
# no-tls: its access rules name a user of this machine
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=20s
python=$(find_python pty)
echo "uid:$(id -u) admin" >"$T/access"
lab -n 1 -- --access "$T/access"
rows() { # OPTION...
	raftctl du -j "$@" | jq -r '"\(.prefix)=\(.keys)"' | paste -sd ' ' -
}
total_is_store() {
	is "$1" "$(raftctl du -d 0 | jq .bytes)" \
	    "$(raftctl status -j | jq .store_bytes)"
}

is "an empty store has only a total" "$(raftctl du)" \
    '{"bytes":0,"keys":0,"leases":0,"depth":0,"prefix":""}'

# ---- levels -----------------------------------------------------------------

for key in a a/ a/b/1 a/b/2 a/c a0 'x::y::1' 'x:::z' 'x:'; do
	raftctl put "$key" 12345
done
is "a level is a prefix or a key" "$(rows a)" "a/=4 a0=1 a=6"
is "a key counts with its value and its overhead" \
    "$(raftctl du -o raw a/c | cut -f 1-5)" "$(printf '104\t1\t0\t0\ta/c')"
is "--depth prints each level after those below it" "$(rows -d 3 a/)" \
    "a/b/1=1 a/b/2=1 a/b/=2 a/c=1 a/=4"
is "--depth 0 prints the total" "$(rows -d 0)" "=9"
is "a separator can have several bytes" "$(rows --separator :: -d 2 x)" \
    "x:=1 x:::z=1 x::y::=1 x::=2 x=3"
is "--top prints the largest levels first" "$(rows --top 2 -d 2 a)" \
    "a/=4 a/b/=2 a=6"
is "one jq expression sorts the levels" \
    "$(raftctl du a/ | jq -rs 'sort_by(.bytes)[0].prefix')" a/c
for wrong in '-d 65' '-d x' '--separator=' '--top 1001' 'a b'; do
	# shellcheck disable=SC2086 # several words
	must_fail "du $wrong is refused" 64 raftctl du $wrong
done

# ---- leases -----------------------------------------------------------------

raftctl put --ttl 1h t/1 v
raftctl lease grant 1h >/dev/null
is "leases are counted, also without keys" \
    "$(raftctl du | jq -c 'select(.leases > 0) | [.prefix, .leases]' | xargs)" \
    "[t/,1] [null,1] [,2]"
total_is_store "the total is the size of the store"

# ---- many pages -------------------------------------------------------------

seq 20000 | jq -c '{key: "many/\(.)/k", value: ""}' |
    raftctl import - >/dev/null
is "a level that spans pages is printed once" "$(rows many)" \
    "many/=20000 many=20000"
is "each of many levels is printed once" \
    "$(raftctl du -d 2 many/ | jq -cs '[length, (unique | length)]')" \
    "[40001,40001]"
total_is_store "the total of many pages is the size of the store"
is "a table has the largest levels, and says so" \
    "$(raftctl du -o text many/ 2>"$T/err" | wc -l) $(cat "$T/err")" \
    "22 raftctl: these are the 20 largest of 20000 levels; --top 0 shows all"
is "--top 0 shows all" "$(raftctl du -o text --top 0 many/ | wc -l)" 20002
ok "a closed pipe is no error" into_closed_pipe raftctl du many/

# ---- unusual keys -----------------------------------------------------------

printf '%s\n' '{"key": "odd/\u001b[2J\n\u0000\"/k", "value": ""}' \
    '{"key_b64": "b2RkL//+L2s=", "value": ""}' \
    '{"key": "odd/\u00e4/k", "value": ""}' \
    "{\"key\": \"odd/z$(printf %04000d 0)\", \"value\": \"\"}" |
    raftctl import - >/dev/null
is "JSON has the exact bytes" \
    "$(raftctl du odd/ | jq -acs 'map((.prefix // .prefix_b64)[:16])')" \
    '["odd/\u001b[2J\n\u0000\"/","odd/z00000000000",'\
'"odd/\u00e4/","b2RkL//+Lw==","odd/"]'
like "a table escapes them" "$(raftctl du -o text odd/ | tr '\n' ' ')" \
    '*0... *odd/\\x1b[[]2J\\x0a\\x00"/ *odd/'\
"$(printf '\303\244')"'/ *odd/\\xff\\xfe/ *(total)*'
is "--encoding applies" \
    "$(raftctl du --encoding hex -d 0 a/ | jq -r .prefix_hex)" 612f
if [ -n "$python" ]; then
	is "a table fits 80 columns" "$("$python" -c 'import pty
pty.spawn(["raftctl", "du", "odd/"])' </dev/null | tr -d '\r' | wc -L)" 80
else
	skip "a table fits 80 columns" "no python with pty"
fi

# ---- rights -----------------------------------------------------------------

echo "uid:$(id -u) read * a/" >"$T/access"
kill -HUP "$(pid_of 1)"
wait_for 30 grep -q 'event=reload$' "$RAFT_LAB/1.log"
is "the right to read a prefix is enough" "$(rows a/)" "a/b/=2 a/c=1 a/=4"
must_fail "a shorter prefix is denied" 77 raftctl du a
must_fail "the whole store is denied" 77 raftctl du

end
