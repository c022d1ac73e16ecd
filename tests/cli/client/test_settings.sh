#!/bin/sh
# test_settings.sh: programs read the server addresses and other settings from a
# client configuration file, for example under cron.
# check-all: needs mandoc
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
servers=$RAFT_ENDPOINTS
unset RAFT_ENDPOINTS
mkdir -p "$T/.config/raftkit"
user=$T/.config/raftkit/client.conf
echo "endpoints = $servers" >"$user"

# bare COMMAND...: run a command with the environment of a cron job, for a user
# whose home is $T.  The user's file overrides the file of the machine.
bare() {
	env -i HOME="$T" PATH="$PATH" "$@"
}

ok "raftctl put reads the server address from client.conf" \
    bare raftctl put fruit apple
is "raftctl get reads the server address from client.conf" \
    "$(bare raftctl get fruit)" apple
ok "raftsnap save reads the server address from client.conf" \
    bare raftsnap save "$T/a.snap"
ok "loadgen run reads the server address from client.conf" \
    bare loadgen run --ops 10 --progress none
ok "raftwal compact --write -s works without environment variables" \
    bare raftwal compact --write -s "$servers"
must_fail "option -s overrides client.conf" 69 \
    bare raftctl -t 100ms -s "$T/nobody" get fruit
must_fail "RAFT_ENDPOINTS overrides client.conf" 69 \
    bare RAFT_ENDPOINTS="$T/nobody" raftctl -t 100ms get fruit
must_fail "an empty RAFT_ENDPOINTS overrides client.conf" 64 \
    bare RAFT_ENDPOINTS= raftctl get fruit
like "the error for an empty RAFT_ENDPOINTS gives the cause" \
    "$(cat "$T/err")" "*no server given*"

echo "output = json" >>"$user"
is "client.conf sets the output format" \
    "$(bare raftctl get fruit | jq -r .value)" apple
echo "group = nobody" >>"$user"
must_fail "client.conf sets the group" 64 bare raftctl get fruit
ok "option -g overrides the group in client.conf" bare raftctl -g 1 get fruit
ok "option -g accepts a number with a leading zero" bare raftctl -g 01 get fruit

echo "endpoint = a:1" >>"$user"
for program in "raftctl get k" "raftsnap save $T/b" \
    "raftwal compact --write -s $servers" \
    "loadgen run --ops 1"; do
	# shellcheck disable=SC2086 # several words
	must_fail "${program%% *} exits with 78 if client.conf has an error" \
	    78 bare $program
	like "the error of ${program%% *} names client.conf and the line" \
	    "$(cat "$T/err")" \
	    "*client.conf': line 4: unknown setting 'endpoint'*"
done
ok "raftsnap verify of a file ignores errors in client.conf" \
    bare raftsnap verify "$T/a.snap"
must_fail "a missing file in RAFT_CLIENT_CONFIG exits with 78" 78 \
    bare RAFT_CLIENT_CONFIG="$T/none" raftctl get fruit
ok "the file in RAFT_CLIENT_CONFIG replaces client.conf" \
    sh -c 'echo "endpoints = $2" >"$1/other"
    env -i HOME="$1" PATH="$PATH" RAFT_CLIENT_CONFIG="$1/other" raftctl get fruit' \
    - "$T" "$servers"

# ---- the crontab line in the manual -----------------------------------------

# In a crontab, \% is a percent sign, and a bare % ends the command.
line=$(mandoc -T utf8 -O width=200 "$top/man/raftkit-backup.7" | col -bx |
    sed -n 's/^ *0 \* \* \* \* \(raftsnap .*\)/\1/p')
like "raftkit-backup(7) has a crontab line for backups" \
    "$line" '*save /var/backups/*'
command=$(printf '%s\n' "$line" | sed "s|/var/backups|$T|; s/\\\\%/%/g")
ok "the backup command of the crontab line succeeds" \
    bare RAFT_CLIENT_CONFIG="$T/other" /bin/sh -c "$command"
ok "the crontab line writes a valid snapshot" \
    raftsnap verify "$T"/raftkit.[0-2][0-9]
is "the crontab line escapes every percent sign" "$(printf '%s\n' "$line" |
    sed 's/\\%//g' | grep -c %)" 0

end
