#!/bin/sh
# test_clients.sh: MessagePack-RPC clients of other projects work with raftd.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
path=$(client_of 1 | sed 's/^unix://')

python=$(find_python msgpack)
if [ -n "$python" ]; then
	is "python3-msgpack puts and gets" \
	    "$("$python" "$top/tests/interop/client/put_get.py" "$path")" \
	    "b'ten\\x00lines'"
	is "raftctl reads the value that python3-msgpack put" \
	    "$(raftctl get 'from python' | xxd -p)" 74656e006c696e6573
	rpc=$top/tests/common/rpc.py
	methods=$("$python" "$rpc" "unix:$path" call rpc.discover)
	for method in get put delete list status members hello; do
		like "rpc.discover lists the method $method" \
		    "$methods" "*\"$method\"*"
	done
	like "an unknown method returns the error [0, \"CODE: text\"]" \
	    "$("$python" "$rpc" "unix:$path" call no.such.method)" \
	    '\[\[0, "METHOD: *'
	like "hello returns the protocol version" \
	    "$("$python" "$rpc" "unix:$path" call hello)" '*"protocol": 1*'
	like "put accepts a map of options as last parameter" \
	    "$("$python" "$rpc" "unix:$path" call put \
	    '["k", "v", {"if_absent": true}]')" '\[null, *'

	# raftrpc(5) refers to client.py and to the messages in vectors.txt.
	client() {
		"$python" "$top/tests/interop/client/client.py" \
		    "unix:/none,unix:$path" "$@"
	}
	is "the reference client applies an increment once" \
	    "$(client incr n 5 | grep -o "'value': 5"; client get n |
	    grep -o "'value': b'5'" | xargs)" "'value': 5
value: b5"
	must_fail "the reference client exits with 1 on a put without a value" \
	    1 client put k
	like "the reference client prints the error code USAGE" \
	    "$(tail -n 1 "$T/err")" 'Refused: USAGE: *'
	like "hello can select plain strings as errors" "$("$python" -c '
import socket, sys, msgpack
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
answers = msgpack.Unpacker()
for method, params in ("hello", [{"errors": "string"}]), ("put", []):
    s.sendall(msgpack.packb([0, 1, method, params]))
    answers.feed(s.recv(65536))
    print([error for _, _, error, _ in answers][0])' "$path")" \
	    'None*USAGE: *'
	raftlab -d "$T/fresh" up -n 1 >/dev/null && labs="$labs $T/fresh"
	cat >"$T/vectors.py" <<'END'
import json, socket, sys, msgpack
def real(x):
    if isinstance(x, dict):
        return x["bin"].encode() if list(x) == ["bin"] else {
            k: real(v) for k, v in x.items()}
    return [real(y) for y in x] if isinstance(x, list) else x
s = socket.socket(socket.AF_UNIX)
s.settimeout(60)
s.connect(sys.argv[2])
count = 0
for line in open(sys.argv[1]):
    if line[0] == "#":
        continue
    kind, text, octets = line.rstrip("\n").split("\t")
    octets = bytes.fromhex(octets)
    assert msgpack.packb(real(json.loads(text))) == octets, line
    if kind != "response":
        s.sendall(octets)
        answers = msgpack.Unpacker()
        while kind == "hello" and not list(answers):
            answers.feed(s.recv(65536))
    else:
        got = b""
        while len(got) < len(octets):
            got += s.recv(len(octets) - len(got)) or exit("closed")
        assert got == octets, (line, got.hex())
    count += 1
print(count)
END
	is "requests and responses match vectors.txt byte for byte" \
	    "$("$python" \
	    "$T/vectors.py" "$top/tests/interop/client/vectors.txt" \
	    "$(raftlab -d "$T/fresh" ps -j | jq -r .client | sed 's/^unix://')" \
	    2>&1)" "$(grep -vc '^#' "$top/tests/interop/client/vectors.txt")"
else
	skip "python3-msgpack puts and gets" "python3-msgpack is missing"
fi

python=$(find_python pynvim)
if [ -n "$python" ]; then
	"$python" "$top/tests/interop/client/session.py" "$path" >"$T/session" 2>&1
	is "pynvim's session runs its requests" $? 0 || show "$T/session"
	like "pynvim gets the value that it put" \
	    "$(head -n 1 "$T/session")" '*a session*'
	is "pynvim gets None for a missing key" "$(sed -n 2p "$T/session")" None
	like "pynvim raises an exception on an error" \
	    "$(tail -n 1 "$T/session")" \
	    'refused: *USAGE*'
else
	skip "pynvim's session runs its requests" "python3-pynvim is missing"
fi

if command -v nvim >/dev/null; then
	cat >"$T/nvim.vim" <<'END'
let c = sockconnect('pipe', $RAFTD_SOCKET, {'rpc': v:true})
call rpcrequest(c, 'put', 'from nvim', 'an editor')
let r = rpcrequest(c, 'get', 'from nvim')
call writefile([r['value']], $RAFTD_ANSWER)
try
  call rpcrequest(c, 'put', 'no value')
catch
  call writefile([v:exception], $RAFTD_ANSWER, 'a')
endtry
qall!
END
	RAFTD_SOCKET=$path RAFTD_ANSWER=$T/nvim.out timeout 30 nvim --clean \
	    --headless -S "$T/nvim.vim" </dev/null >"$T/nvim.err" 2>&1
	is "nvim runs its script of rpcrequest calls" $? 0 || show "$T/nvim.err"
	is "nvim gets the value that it put" \
	    "$(head -n 1 "$T/nvim.out")" 'an editor'
	like "nvim throws an exception on an error" \
	    "$(tail -n 1 "$T/nvim.out")" '*USAGE*'
	is "raftctl reads the value that nvim put" \
	    "$(raftctl get 'from nvim')" 'an editor'
else
	skip "nvim runs its script of rpcrequest calls" "neovim is missing"
fi

end
