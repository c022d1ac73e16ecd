#!/bin/sh
# test_shell.sh: raftctl shell, raftctl complete, and completion in bash, zsh
# and fish.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python pty)
HOME=$T
export HOME

lab -n 3
raftctl put first/key alpha
raftctl put first/other beta
raftctl put second gamma
raftctl put 'has blank' delta
# A shell that evaluates this key does not find its value.
raftctl put 'odd $(echo x) `y`; "a" '\''b'\'' \c *!:=' epsilon
raftctl put -- --all zeta
raftctl put user@host theta

# ---- raftctl shell with input from a file ------------------------------------

printf '%s\n' 'put a 1' '# a comment' '' 'get a' "put 'b c' \"two words\"" \
    "get 'b c'" >"$T/script"
ok "raftctl shell runs commands from standard input" \
    sh -c 'raftctl shell <"$1" >"$2"' _ "$T/script" "$T/out.1"
is "raftctl shell prints the output of its commands" \
    "$(cat "$T/out.1")" '1two words'
echo 'get none' >"$T/script"
must_fail "raftctl shell exits with the status of the last command" 1 \
    sh -c 'raftctl shell <"$1"' _ "$T/script"
printf 'get none\nexit\nget a\n' >"$T/script"
is "exit ends raftctl shell" "$(raftctl shell <"$T/script")" ''
printf 'put x -\nthe rest is a value\n' >"$T/script"
raftctl shell <"$T/script"
is "put - reads the value from the lines after the command" "$(raftctl get x)" \
    'the rest is a value'
# Test every printable character after a backslash, without and with quotes.
code=33
while [ $code -le 126 ]; do
	c=$(printf "\\$(printf %03o $code)")
	printf '%s\n' "x\\${c}y" "\"x\\${c}y\""
	[ "$c" = "'" ] || printf '%s\n' "'x\\${c}y'"
	code=$((code + 1))
done >"$T/words"
sed "s/^/printf '%s\\\\n' /" "$T/words" | sh >"$T/want"
sed 's/^/append quoted /' "$T/words" | raftctl shell
raftctl tail --all quoted >"$T/got"
ok "raftctl shell parses quoting as sh does" diff "$T/want" "$T/got"
echo 'get "a' >"$T/script"
must_fail "an unclosed quote is rejected" 64 \
    sh -c 'raftctl shell <"$1"' _ "$T/script"
printf '%s\n' 'put old 1 # a note' 'put new 2' "del old	# see new, it's newer" |
    raftctl shell
is "the words of a comment are no operands" \
    "$(raftctl get old 2>/dev/null)/$(raftctl get new)" /2
for line in 'del old && get new' 'del old; get new' 'del old;get new' \
    'del old|grep new' 'del old > new' 'del new &' 'del old #not new' \
    'del $(echo old new )' 'del `echo new `' "put new \\" \
    '-t 9s del old #not new' 'del -j old #not new' 'job rm q 1 #not 2' \
    'put new 3 -- true && true' 'put new #'; do
	printf '%s\n' "$line" 'put later 1' | raftctl shell 2>"$T/err"
	is "raftctl shell refuses, despite a later success: $line" \
	    "$? $(raftctl get new)" "64 2"
done
echo 'put new 3; get new' | raftctl shell 2>"$T/err"
is "a second command gives put too many operands" "$? $(raftctl get new)" "64 2"
printf '%s\n' 'put -s unix:/none -t 50ms lost 1' 'put' 'get a' >"$T/script"
must_fail "a later success does not hide a failed command" 69 \
    sh -c 'raftctl shell <"$1"' _ "$T/script"
printf '%s\n' 'get none # a note' 'put v/1 a=1;b=2;' 'put v/2 <a@b>' \
    '-t 9s put --ttl 1h -- v/3 >=2' 'put v/4|x 4' 'ttl v/4|x 1h' \
    'job add mail <a@b>' >"$T/script"
ok "status 1 of an earlier line does not change the status" \
    sh -c 'raftctl shell <"$1"' _ "$T/script"
is "operators are ordinary if the number of operands is limited" \
    "$(raftctl get -j --prefix v/ | jq -r .value | paste -sd ,)" \
    'a=1;b=2;,<a@b>,>=2,4'
# shellcheck disable=SC2016 # the shell of raftctl has no variables
printf '%s\n' 'put w/1 a#b' 'put w/2 #red' 'put w/3|x http://h/?a&b # c' \
    'put w/4 $HOME' "put w/5 '&&'" 'put w/6 \;' 'put w/7 "# x"' "put w/8 ''" \
    'put w/9 f(x)' | raftctl shell
# shellcheck disable=SC2016
is "special characters in quotes or inside a word are ordinary" \
    "$(raftctl get -j --prefix w/ | jq -r .value | paste -sd ,)" \
    'a#b,#red,http://h/?a&b,$HOME,&&,;,# x,,f(x)'
is "options of raftctl shell apply to all lines" \
    "$(echo 'get a' | raftctl -j shell |
    jq -r .value)" 1
is "options on a line override those of raftctl shell" \
    "$(echo 'get -o raw a' | raftctl -j shell)" 1
printf '\357\273\277put a 3\r\nget a\r\n' >"$T/script"
is "input may have a byte-order mark and CRLF" "$(raftctl shell <"$T/script")" 3
{
	printf "put long '"
	head -c 2200000 /dev/zero | tr '\0' ' '
	echo "' put a 4"
	echo 'put after 1'
} >"$T/script"
raftctl shell <"$T/script" 2>"$T/err"
like "a line of 2.2 MB is rejected" "$(cat "$T/err")" '*line 1 is longer*'
is "shell runs no part of a long line" "$(raftctl get a)$(raftctl get after)" 31
must_fail "raftctl shell rejects an operand" 64 raftctl shell x
must_fail "raftctl shell does not run inside raftctl shell" 64 \
    sh -c 'echo shell | raftctl shell'

# ---- one process and one connection ------------------------------------------

from_file() { "$@" <"$T/script"; }
from_pipe() { cat "$T/script" | "$@"; }
for input in from_file from_pipe; do
	printf '%s\n' 'put x -' "$input" >"$T/script"
	$input raftctl shell
	printf '%s\n' 'get x' exit rest >"$T/script"
	is "$input: a script consumes only its own lines" \
	    "$($input sh -c 'raftctl shell; cat' | xargs)" "$input rest"
done
raftctl -t 30s group add -r 1 side >/dev/null
printf '%s\n' '-g side put a 5' 'get -j a' 'get -s unix:/none -t 50ms a' \
    'get a' 'get -g side a' 'get a' >"$T/script"
is "the options of a line do not apply to the next" "$(from_file raftctl \
    -t 30s shell 2>/dev/null | sed 's/^{.*/json/' | xargs)" 'json 353'
printf '%s\n' 'get a' 'put full 1' 'get a' >"$T/script"
from_file raftctl shell >/dev/full 2>"$T/err"
is "each line reports its own failed output" \
    "$? $(grep -c 'cannot write' "$T/err") $(raftctl get full)" "74 2 1"
if [ -n "$python" ]; then
	seq 30 | sed 's/.*/put n &\nget n\nincr n\ndel n\nget n/' >"$T/script"
	from_file "$python" "$top/tests/common/count_traffic.py" "$T/counts" \
	    "$(client_of "$(leader)")" raftctl -t 30s shell >"$T/out"
	read -r connections _ <"$T/counts"
	is "a long script runs all lines" "$(tail -n 1 "$T/out")" 3031
	ok "its lines share a connection" test "$connections" -lt 10
else
	skip "the lines of a script share a connection" "python3 is missing"
fi

# ---- completion --------------------------------------------------------------

start=$(date +%s)
is "complete lists no keys if the server is unreachable" \
    "$(RAFT_ENDPOINTS=unix:$T/none raftctl complete get f)" ''
ok "complete gives up before the default timeout of 5 s" \
    test $(($(date +%s) - start)) -lt 5

# Completion waits only 400 ms for a server.  Extend this limit to 4 s, also for
# the shells that run raftctl.
mkdir "$T/bin"
cat >"$T/bin/raftctl" <<END
#!/bin/sh
exec "$top/tests/common/slow_clock" 10 "$build/bin/raftctl" "\$@"
END
chmod +x "$T/bin/raftctl"
PATH=$T/bin:$PATH
# Completion uses stale reads.
wait_for 20 same_digest

may() { # WORD...
	raftctl complete "$@" | tr '\n' ' '
}
is "complete lists commands" "$(may ge)" 'get '
is "complete lists the options of a command" "$(may get --re)" '--read --rev '
is "complete lists the options of raftctl" "$(may --enc)" '--encoding '
is "complete lists the values of an option" "$(may get --read s)" 'stale '
is "complete lists values after an equals sign" \
    "$(may get --read=l)" '--read=linearizable --read=lease '
is "complete lists keys" "$(may get first/)" 'first/key first/other '
is "complete omits keys that need quotes" "$(may get has)" ''
is "complete lists members" "$(may transfer '')" '1 2 3 '
is "complete lists the operands of wait" "$(may wait mem)" 'member '
is "complete lists members after wait member" "$(may wait member '')" '1 2 3 '
servers=$RAFT_ENDPOINTS
is "complete reads keys from the servers in option -s" \
    "$(RAFT_ENDPOINTS='' raftctl complete -s "$servers" get sec)" second

is "complete lists help, and commands after it" "$(may hel)$(may help ge)" \
    'help get '
is "complete lists a key that looks like an option only after --" \
    "$(may del '' | grep -c -e --all) $(may del -- -)" '0 --all '
is "complete lists the ID of group drain" "$(may group drain '')" '1 2 3 '
is "complete lists both IDs of group move" \
    "$(may group move g 1)$(may group move g 1 2)$(may group move g 1 2 '')" \
    '1 2 '
raftctl job add zip bad
raftctl job run --drain --attempts 1 zip -- false 2>"$T/err"
raftctl job add zip good
raftctl job add mail x
echo secret-password | raftctl user add alice
# The topic `big` has more entries than one response.
seq 1500 | raftctl append big
raftctl append bigger x
wait_for 20 same_digest
ids() { raftctl -j job ls "$@" | jq -j '.id + " "'; }
is "complete lists queues" "$(may job ls '')$(may job run z)" 'mail zip zip '
is "complete lists jobs" "$(may job rm zip '')" "$(ids zip)"
is "complete lists only failed jobs for retry" "$(may job retry zip '')" \
    "$(ids --failed zip)"
is "complete lists topics" "$(may tail b)$(may append bigg)" \
    'big bigger bigger '
is "complete lists users" "$(may user rm '')" 'alice '
is "complete lists locks" \
    "$(raftctl lock deploy -- raftctl complete lock de)" deploy
raftctl cert init -d "$T/certs" >"$T/out"
raftctl cert client -d "$T/certs" bob >"$T/out"
is "complete lists certificates" "$(cd "$T" && may cert renew '')$(
	may cert renew -d "$T/certs" x b)" 'bob bob '

# ---- completion at a terminal ------------------------------------------------

if [ -z "$python" ]; then
	skip "completion works at a terminal" "python3 is missing"
	end
fi
terminal=$top/tests/common/terminal.py
raftctl group add -r 1 orders >/dev/null
wait_for 20 same_digest
is "complete lists groups" "$(may -g ord)$(may group rm o)$(may group keep o)" \
    "orders orders orders "
ok "the prompt completes commands and keys" "$python" "$terminal" \
    'raftctl> ' 'ge\tfirst/k\t\r' 'alpha' '' 'raftctl> ' 'exit\r' '' -- \
    raftctl shell
ok "the prompt shows the status of a failed command" "$python" "$terminal" \
    'raftctl> ' 'get none\r' '1 raftctl> ' 'exit\r' '' -- raftctl shell
ok "pressing Tab twice lists the matching keys" "$python" "$terminal" \
    'raftctl> ' 'get first/\t\t' 'first/other' '\x15exit\r' '' -- raftctl shell
ok "the prompt completes a key in open quotes" "$python" "$terminal" \
    'raftctl> ' "get 'has b\\t\\r" 'delta' '' 'raftctl> ' \
    'get "has b\t\r' 'delta' '' 'raftctl> ' 'exit\r' '' -- raftctl shell
for signals in --default-signal=INT --ignore-signal=INT; do
	ok "^C discards the line, with $signals" "$python" "$terminal" \
	    'raftctl> ' 'del second ' 'second' '\x03' 'raftctl> ' '\r' \
	    'raftctl> ' 'get second\r' 'gamma' '' 'raftctl> ' 'exit\r' '' -- \
	    env "$signals" raftctl shell
done
"$python" "$terminal" 'raftctl> ' 'put utf é€\r' 'raftctl> ' 'exit\r' '' -- \
    raftctl shell >"$T/out"
is "the prompt reads UTF-8" "$(raftctl get utf)" 'é€'
ok "raftctl shell saves its history" grep -q 'first/key' "$T/.raftctl_history"
is "the history file has mode 600" "$(stat -c %a "$T/.raftctl_history")" 600
# Use a copy of the null device in place of /dev/null.
if mkdir "$T/no" && mknod -m 666 "$T/null" c 1 3 2>/dev/null; then
	ln -s "$T/null" "$T/no/.raftctl_history"
	HOME=$T/no "$python" "$terminal" 'raftctl> ' 'exit\r' '' -- \
	    raftctl shell >"$T/out"
	is "a device as history file keeps its type and mode" \
	    "$(stat -c '%F %a' "$T/null")" "character special file 666"
else
	skip "a device as history file keeps its type and mode" \
	    "no right to make a device"
fi

ok "make install succeeds" make -s -C "$top" install LTO= \
    DESTDIR="$T/root" PREFIX=/usr
share=$T/root/usr/share
for f in bash-completion/completions/raftctl zsh/site-functions/_raftctl \
    fish/vendor_completions.d/raftctl.fish man/man1/raftctl.1; do
	ok "make install writes share/$f" test -s "$share/$f"
done

# Print completions for another program, taken from its help text.
words() { "$build/lib/raftkit/words" "$@" | tr '\n' ' '; }
is "commands of raftsnap are completed" \
    "$(words "$build/bin/raftsnap" re)" "restore "
is "options of raftsnap save are completed" \
    "$(words "$build/bin/raftsnap" save --al)" "--all "
is "commands of raftwal are completed" \
    "$(words "$build/bin/raftwal" re)" "repair recover "
is "options of loadgen run are completed" \
    "$(words "$build/bin/loadgen" run --pi)" "--pipeline "
is "commands of faults are completed" \
    "$(words "$build/bin/faults" pa)" "partition pause "
is "commands of raftlab are completed" \
    "$(words "$top/bin/raftlab" st)" "stop start "
for line in "faults kill" "faults --for 1s cut 1" "faults disk full" \
    "raftlab -d lab kill 1" "raftlab replace"; do
	# shellcheck disable=SC2086 # words
	is "'leader' is completed after $line" "$(words $line le)" "leader "
done
for line in faults "faults kill 1" "faults kill --for" "faults disk" \
    "faults resume" "faults cut 1 2" "raftlab start"; do
	# shellcheck disable=SC2086 # words
	is "'leader' is not completed after $line" "$(words $line le)" ""
done
is "completion offers nothing for an operand of raftsnap info" \
    "$(words "$build/bin/raftsnap" info x)" ""

echo omega >"$T/some-file"
if command -v bash >/dev/null; then
	{
		echo "PS1='ready '"
		cat "$share/bash-completion/completions/raftctl" \
		    "$share/bash-completion/completions/raftsnap"
	} >"$T/bashrc"
	ok "bash completes keys and options" "$python" "$terminal" 'ready ' \
	    'raftctl get first/k\t\r' 'alpha' '' 'ready ' \
	    'raftctl get od\t\r' 'epsilon' '' 'ready ' \
	    "raftctl lock l -- cat $T/some-f"'\t\r' 'omega' '' 'ready ' \
	    'raftctl get has\\ b\t\r' 'delta' '' 'ready ' \
	    'raftctl get "has b\t\r' 'delta' '' 'ready ' \
	    'raftctl get user@h\t\r' 'theta' '' 'ready ' \
	    'raftctl get --read=st\tsecon\t\r' 'gamma' '' 'ready ' \
	    'raftsnap --vers\t\r' 'raftsnap 1' 'exit\r' '' -- \
	    bash --noprofile --rcfile "$T/bashrc" -i
else
	skip "bash completes keys and options" "bash is missing"
fi
if command -v zsh >/dev/null; then
	mkdir "$T/zsh"
	cat >"$T/zsh/.zshrc" <<END
PS1='ready '
unsetopt prompt_sp
fpath=($share/zsh/site-functions \$fpath)
autoload -Uz compinit && compinit -u -D
END
	ok "zsh completes keys and options" \
	    env ZDOTDIR="$T/zsh" "$python" "$terminal" 'ready ' \
	    'raftctl get first/k\t\r' 'alpha' '' 'ready ' \
	    'raftctl get od\t\r' 'epsilon' '' 'ready ' \
	    "raftctl lock l -- cat $T/some-f"'\t\r' 'omega' '' 'ready ' \
	    'raftctl get has\\ b\t\r' 'delta' '' 'ready ' \
	    'raftctl get "has b\t\r' 'delta' '' 'ready ' \
	    'raftctl transf\t\t' '1' '\x15raftsnap --vers\t\r' 'raftsnap 1' \
	    'exit\r' '' -- zsh -i
else
	skip "zsh completes keys and options" "zsh is missing"
fi
if command -v fish >/dev/null; then
	ok "fish completes keys and options" "$python" "$terminal" 'ready ' \
	    'raftctl get first/k\t\r' 'alpha' '' 'ready ' \
	    'raftctl get od\t\r' 'epsilon' '' 'ready ' \
	    "raftctl lock l -- cat $T/some-f"'\t\r' 'omega' '' 'ready ' \
	    'raftctl get has\\ b\t\r' 'delta' '' 'ready ' \
	    'raftctl get "has b\t\r' 'delta' '' 'ready ' \
	    'raftsnap --vers\t\r' 'raftsnap 1' 'exit\r' '' -- \
	    env XDG_DATA_DIRS="$share" fish -i \
	    -C 'function fish_prompt; echo "ready "; end'
else
	skip "fish completes keys and options" "fish is missing"
fi

end
