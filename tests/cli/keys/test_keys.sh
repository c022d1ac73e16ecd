#!/bin/sh
# test_keys.sh: raftctl get, put, del and ls with unusual keys and values.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1

# same FILE KEY: compare the value of KEY with the content of FILE.
same() {
	raftctl get -- "$2" >"$T/got" && cmp "$1" "$T/got"
}

# ---- values -----------------------------------------------------------------

ok "put prints nothing" sh -c 'test -z "$(raftctl put k v 2>&1)"'
is "get prints only the value" "$(raftctl get k | xxd -p)" 76
printf 'a\0b' >"$T/nul"
ok "put reads a value with a NUL byte from standard input" \
    sh -c 'raftctl put k - <"$1"' _ "$T/nul"
ok "get returns a value with a NUL byte" same "$T/nul" k
i=0
while [ $i -lt 256 ]; do
	printf "\\$(printf %03o $i)"
	i=$((i + 1))
done >"$T/all"
ok "put reads a value with all 256 bytes from a file" raftctl put k "@$T/all"
ok "get returns a value with all 256 bytes" same "$T/all" k
: >"$T/empty"
ok "put accepts an empty value" raftctl put k ""
ok "get returns an empty value" same "$T/empty" k
ok "put accepts an empty file" raftctl put k2 "@$T/empty"
ok "a key from an empty file exists with an empty value" same "$T/empty" k2
printf -- '-' >"$T/dash"
ok "--raw-value takes '-' literally" raftctl put --raw-value k -
ok "get returns the value '-'" same "$T/dash" k
printf '@x' >"$T/at"
ok "--raw-value takes '@x' literally" raftctl put --raw-value k @x
ok "get returns the value '@x'" same "$T/at" k
printf 'line\n\n' >"$T/lines"
ok "put reads a value that ends with newlines" \
    sh -c 'raftctl put k - <"$1"' _ "$T/lines"
ok "get returns the newlines at the end of a value" same "$T/lines" k
head -c 1048576 /dev/urandom >"$T/mib"
ok "put accepts a value of 1 MiB" raftctl put big "@$T/mib"
ok "get returns a value of 1 MiB unchanged" same "$T/mib" big
{ cat "$T/mib" && printf x; } >"$T/over"
must_fail "put of a value above 1 MiB exits with 64" 64 \
    raftctl put big "@$T/over"
like "the error for a long value contains the limit" \
    "$(cat "$T/err")" '*1048576*'
ok "a refused put keeps the old value" same "$T/mib" big
must_fail "put of more than 1 MiB from standard input exits with 64" 64 \
    sh -c 'raftctl put other - <"$1"' _ "$T/over"
must_fail "a refused put from standard input creates no key" 1 raftctl get other
must_fail "put from a missing file exits with 66" 66 raftctl put k "@$T/none"

# ---- keys -------------------------------------------------------------------

n=0
long=$(head -c 4096 /dev/zero | tr '\0' k)
for key in 'a b' ' ' '-x' '--help' '-' '@k' "$(printf 'two\nlines')" \
    "$(printf 'tab\tbell\a')" 'ä€𝄞' '"quoted\"' 'a=b,c' '*' "$long"; do
	n=$((n + 1))
	name=$(printf '%s' "$key" | head -c 20 | tr -c ' -~' .)
	printf 'value %d' $n >"$T/v"
	ok "put accepts the key '$name'" raftctl put -- "$key" "value $n"
	ok "get returns the value of the key '$name'" same "$T/v" "$key"
	ok "ls finds the key '$name'" sh -c \
	    'test "$(raftctl ls -- "$1")" = "$1"' _ "$key"
	ok "del deletes the key '$name'" raftctl del -- "$key"
	must_fail "get of the deleted key '$name' exits with 1" 1 \
	    raftctl get -- "$key"
done
key=$(printf '\377\376x')
ok "put accepts a key that is not UTF-8" raftctl put "$key" v
is "get returns the value of a key that is not UTF-8" "$(raftctl get "$key")" v
is "get -j prints a key that is not UTF-8 as base64" \
    "$(raftctl get -j "$key" | jq -r .key_b64)" \
    "$(printf '\377\376x' | base64)"
raftctl del "$key"
must_fail "put with a key of 4097 bytes exits with 64" 64 \
    raftctl put "${long}k" v
like "the error for a long key contains the limit" "$(cat "$T/err")" '*4096*'
must_fail "put with an empty key exits with 64" 64 raftctl put "" v

# ---- del --------------------------------------------------------------------

for k in p/1 p/2 p/3 q/1; do
	raftctl put $k v
done
must_fail "del of a missing key exits with 1" 1 raftctl del none
is "del -j prints the number of deleted keys" \
    "$(raftctl del -j p/1 | jq -c '[.succeeded,.deleted]')" \
    '[true,1]'
is "del --dry-run prints the number of matching keys" \
    "$(raftctl del --dry-run -j --prefix p/ | jq .deleted)" 2
is "del --dry-run deletes nothing" "$(raftctl ls p/ | wc -l)" 2
ok "del --prefix succeeds" raftctl del --prefix p/
is "del --prefix deletes all keys with the prefix" "$(raftctl ls p/ | wc -l)" 0
ok "del --prefix keeps other keys" raftctl get q/1
raftctl put l/1 a
raftctl put l/2 b
rev=$(raftctl get -j l/2 | jq .mod_rev)
is "del -j without a matching key prints the last revision" "$(raftctl del -j \
    --prefix none/ | jq -c '[.rev,.deleted]')" "[$rev,0]"
is "del --dry-run of a key prints the last revision" \
    "$(raftctl del -n -j l/1 none |
    jq -c '[.rev,.deleted]')" "[$rev,1]"
is "del --dry-run counts a repeated key once" \
    "$(raftctl del -n l/1 l/2 l/1)" 2
must_fail "del with the token of a free lock exits with 1" 1 \
    raftctl del --if-lock m=1 --prefix l/
is "the error of del says that the lock is lost" \
    "$(cat "$T/err")" "raftctl: not deleted: the lock given with --if-lock is no longer held"
raftctl del --prefix l/
must_fail "del with an empty prefix exits with 64" 64 raftctl del --prefix ""
must_fail "del of several missing keys exits with 1" 1 raftctl del n1 n2
for k in r1 r2 r3; do
	raftctl put $k v
done
ok "del --range succeeds" raftctl del --range r1 r3
is "del --range keeps the key at the end of the range" "$(raftctl ls r)" r3
ok "del --all with an empty prefix succeeds" raftctl del --all --prefix ""
is "del --all deletes all keys" "$(raftctl ls | wc -l)" 0
head -c 17000 /dev/zero | tr '\0' x >"$T/17k"
seq 2100 | jq -c --rawfile v "$T/17k" '{key: "big/\(.)", value: $v}' |
    raftctl -t 20s import >"$T/out"
ok "del of 35 MB, more than the history keeps, succeeds" \
    raftctl -t 20s del --prefix big/
is "del of 35 MB deletes all keys" "$(raftctl ls | wc -l)" 0

# ---- ls ---------------------------------------------------------------------

for k in b a c a/1 a/2; do
	raftctl put $k "v-$k"
done
is "ls prints keys in order" "$(raftctl ls | tr '\n' ' ')" 'a a/1 a/2 b c '
is "ls with a prefix prints the keys with the prefix" \
    "$(raftctl ls a/ | tr '\n' ' ')" 'a/1 a/2 '
is "ls --reverse prints keys in reverse order" \
    "$(raftctl ls --reverse | tr '\n' ' ')" 'c b a/2 a/1 a '
is "ls --limit prints the first keys" \
    "$(raftctl ls --limit 2 | tr '\n' ' ')" 'a a/1 '
is "ls --after prints the keys after a key" \
    "$(raftctl ls --after a/2 | tr '\n' ' ')" 'b c '
is "ls --count prints the number of keys" "$(raftctl ls --count a)" 3
is "ls --count without a matching key prints 0" "$(raftctl ls --count zz)" 0
ok "ls without a matching key exits with 0" raftctl ls zz
is "ls -0 separates with NUL" "$(raftctl ls -0 a/ | xxd -p)" 612f3100612f3200
is "ls -j prints records" \
    "$(raftctl ls -j a/ | jq -c '[.key,.value,.version]' | tr '\n' ' ')" \
    '["a/1","v-a/1",1] ["a/2","v-a/2",1] '

# A listing of several pages, all at the same revision.
python=$(find_python msgpack)
if [ -n "$python" ]; then
	"$python" "$top/tests/common/rpc.py" "$(client_of 1)" many page/ 2500
	raftctl ls page/ >"$T/pages"
	is "ls prints 2500 keys from several pages" "$(wc -l <"$T/pages")" 2500
	ok "ls prints 2500 keys in order and each key once" \
	    sort -c -u "$T/pages"
	is "ls --count counts 2500 keys" "$(raftctl ls --count page/)" 2500
	is "ls --limit 1500 stops within the second page" \
	    "$(raftctl ls --limit 1500 page/ | tail -n 1)" page/001499
	is "ls --reverse prints 2500 keys down to the first" \
	    "$(raftctl ls --reverse page/ | tail -n 1)" page/000000
	ok "ls to a closed pipe succeeds" into_closed_pipe raftctl ls page/
else
	skip "ls prints 2500 keys from several pages" \
	    "python3-msgpack is missing"
fi

end
