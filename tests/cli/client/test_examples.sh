#!/bin/sh
# test_examples.sh: each command has examples in `raftctl help`, and they work.
. "$(dirname "$0")/../../common/lib.sh"

examples() { # COMMAND...
	for name; do
		raftctl help "$name" | sed '1,/^examples:$/d; s/^  //'
	done
}

mkdir "$T/files" "$T/files/server1" "$T/files/server2"
cd "$T/files" || exit 71
for program in server reload send-mail calculator backup deploy scheduler; do
	printf '#!/bin/sh\n' >$program
	chmod +x $program
done
echo text | tee nginx.conf >app.log
echo '{"members": [{"id": 1, "address": "unix:/none"}]}' >cluster.json
export VISUAL=true

# ---- all examples are valid command lines -----------------------------------

# No server exists, so an example fails, but not with a usage error.  The
# wrapper shortens the waits, and records each status of a pipeline.
mkdir "$T/bin"
cat >"$T/bin/raftctl" <<END
#!/bin/sh
[ "\$1" != -t ] || shift 2
[ "\$*" != top ] || set -- top --count 1
timeout 20 "$build/bin/raftctl" -s "unix:$T/none" -t 10ms "\$@"
status=\$?
echo \$status >>"$T/statuses"
[ "\$1 \$2" != "lease grant" ] || echo 1
END
chmod +x "$T/bin/raftctl"
are_valid() { # COMMAND
	examples "$1" >"$T/script"
	: >"$T/statuses"
	echo '[{"key": "app/port", "value": "1"}]' >app.json
	PATH=$T/bin:$PATH sh "$T/script" </dev/null
	grep -q "raftctl .*$1" "$T/script" && [ -s "$T/statuses" ] &&
	    ! grep -xE '64|70|99|1(2[5-9]|[3-9].)' "$T/statuses" &&
	    ! grep '.\{79\}' "$T/script"
}
for command in $("$top/tests/common/help" -c raftctl); do
	ok "help $command has valid examples" are_valid "$command"
done

# ---- examples that end, and that need no further server ---------------------

rm -r certs # the examples of cert need no server, so they have created it
export RAFT_TIMEOUT=30s
lab -n 1
raftctl group add orders >"$T/out"
for command in put get ls ttl incr edit txn export import append lease lock \
    status members tune group wait clients hash snapshot compact shell \
    job cert complete del; do
	examples $command >"$T/script"
	ok "the examples of $command succeed" sh -e "$T/script"
done
end
