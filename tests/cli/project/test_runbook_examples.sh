#!/bin/sh
# test_runbook_examples.sh: the examples of a runbook become the right commands
# for each machine, and lint refuses those that no test runs.
. "$(dirname "$0")/../../common/lib.sh"

examples=$top/tests/cluster/runbooks/examples.py
cd "$T" || exit 71
cat >book.7 <<'END'
.Ss Outer
.\" edit 1.conf on 1 2
.Bd -literal
id = 1
#join
bootstrap = 1=10.0.0.1:7001,2=10.0.0.2:7001
.Ed
.\" follow book "Inner" with 1=2:3
.Ss Inner
.\" run on admin
.Bd -literal
add 1=10.1.0.1:7001 -n \&1 streams-2 2>&1 \e
.Ed
.\" not run: it needs a printer
.Dl lp
.Dl lpq
END

mkdir steps
is "each step has its machine and user" \
    "$("$examples" steps book Outer 7,8,9 10.0.0.5,10.0.0.6 steps . | xargs)" \
    "1 10.0.0.5 root book.7:3 2 10.0.0.6 root book.7:3 3 admin admin book.7:11"
mkdir etc
printf '%s\n' 'id = 1' 'join = x' 'joint = y' >etc/8.conf
sed 's,/etc/raftkit,etc,' steps/2 | sh
is "an edit uses the machine's ID, and the same bootstrap list" \
    "$(paste -sd ' ' etc/8.conf)" \
    "joint = y id = 8 bootstrap = 7=10.0.0.5:7001,8=10.0.0.6:7001"
is "an included runbook gets other servers, and keeps other numbers" \
    "$(cat steps/3)" "add 9=10.1.0.6:7001 -n 1 streams-2 2>&1 \\"

echo 'follow book "Outer"' >story
is "lint accepts examples that run or have a reason" \
    "$("$examples" lint story book.7 2>&1)" ""
lint_after() { # SED-SCRIPT
	mkdir -p changed && sed "$1" book.7 >changed/book.7 &&
	    "$examples" lint story changed/book.7
}
like "lint refuses an example without a comment" \
    "$(lint_after '/run on admin/d')" "changed/book.7:10: no test runs*"
like "lint refuses a misspelled comment" \
    "$(lint_after 's/run on admin/run at admin/')" "*:11: no test runs*"
like "lint refuses an exception without a reason" \
    "$(lint_after 's/not run: .*/not run:/')" "*:15: no test runs*"
like "lint refuses a runbook that no story follows" \
    "$(lint_after '/follow/d')" '*story does not follow "Inner"'

is "the pages of the runbooks pass all checks of mandoc" "$(
	for page in setup operations backup recovery upgrades etcd-auth; do
		mandoc -Tlint "$top/man/raftkit-$page.7" 2>/dev/null
	done | grep -v 'referenced manual')" ""

# ---- the rolling restart stops at an unhealthy server -----------------------

"$examples" steps raftkit-operations "Restart servers" 1,2,3 \
    10.0.0.1,10.0.0.2,10.0.0.3 steps "$top/man" >/dev/null
mkdir stubs
printf '#!/bin/sh\necho "$*" >>restarted\n' >stubs/ssh
cat >stubs/raftctl <<'END'
#!/bin/sh
while [ $# -gt 0 ] && [ "$1" != -- ]; do
	[ "$1" != "$FAILS" ] || exit 1
	shift
done
[ $# -eq 0 ] || { shift && exec "$@"; }
END
chmod +x stubs/*
FAILS=lock PATH=$T/stubs:$PATH sh steps/1
ok "the rolling restart stops no server without the lock" test ! -e restarted
FAILS=--can-stop PATH=$T/stubs:$PATH sh steps/1
ok "the rolling restart stops no server that a group needs" test ! -e restarted
FAILS=healthy PATH=$T/stubs:$PATH sh steps/1
is "the rolling restart stops no second server if one is unhealthy" \
    "$(cat restarted)" "root@10.0.0.1 systemctl restart raftd@1"

"$examples" steps raftkit-upgrades Downgrade 1,2,3 \
    10.1.0.1,10.1.0.2,10.1.0.3 steps "$top/man" >/dev/null
rm restarted
FAILS=healthy PATH=$T/stubs:$PATH sh steps/1
is "a downgrade uses the same loop with its own command, in any network" \
    "$(cat restarted)" \
    "-t root@10.1.0.1 apt install --allow-downgrades ./old/raftkit_*.deb"

# ---- a server does not start after a failed recovery ------------------------

printf '#!/bin/sh\necho "$1" >>calls\nexit 65\n' | tee stubs/raftwal >stubs/systemctl
chmod +x stubs/*
for section in "The majority is lost" "Several servers remain"; do
	rm -f steps/* calls
	"$examples" steps raftkit-recovery "$section" 1,2,3,4,5 \
	    10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4 steps "$top/man" >/dev/null
	PATH=$T/stubs:$PATH sh "$(grep -l "raftwal recover" steps/* | head -n 1)"
	is "$section: a server does not start if its plan has failed" \
	    "$(xargs <calls)" recover
done
end
