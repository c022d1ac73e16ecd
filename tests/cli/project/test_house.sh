#!/bin/sh
# test_house.sh: lint finds each kind of fault, and make install installs a
# working raftkit.
# seconds: 600 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"

# ---- lint finds a fault that was added to a copy of some files --------------

copy=$T/copy
mkdir "$copy"
(cd "$top" && cp --parents -t "$copy" .clang-format .clang-tidy \
    .gitignore Makefile tests/lint tests/lint-calls tests/lint-new tests/lint-host \
    tests/lint-levels tests/lint-npm/* tests/common/help tests/layers.txt \
    raftctl/lib/base/errtext.h raftctl/lib/wire/mp.h raftwal/file/crc32c.h)
printf '/*\n * feature_level.h - the floor.\n */\n#define FSM_LEVEL_FLOOR 16\n' \
    >"$copy/raftctl/lib/wire/feature_level.h"
(cd "$copy" && ls raft*/*/*.h raft*/*/*/*.h tests/lint-npm/*.js) \
    >"$copy/tests/lint-exempt.txt"
(cd "$copy" && git init -q . && git add -A) >/dev/null 2>&1

# planted NAME PATTERN FILE TEXT: append TEXT to FILE; the next run of lint must
# report it.  "planted." becomes a new name each time, so that faults share a
# run.
plants=0
planted() {
	plants=$((plants + 1))
	own="s/planted\./planted$plants./g"
	path=$(echo "$3" | sed "$own")
	mkdir -p "$copy/$(dirname "$path")"
	printf '%b' "$4" | sed "$own" >>"$copy/$path"
	pattern=$(printf %s "$2" | sed "$own")
	case $3:$2 in
	*planted.*:*planted.*) ;;
	*planted.*:*) pattern="^$path:.*$pattern" ;;
	esac
	printf '%s\t%s\t%s\n' "$1" "$path" "$pattern" >>"$T/plants"
}
# Run lint, check that it reports each planted fault, and remove the faults.
find_planted() { # [BUILD]
	RAFTKIT_BUILD=${1-none} "$copy/tests/lint" >"$T/lint" 2>&1
	status=$?
	while IFS='	' read -r name path pattern; do
		like "lint finds $name" \
		    "$status $(grep -c -- "$pattern" "$T/lint")" "1 [1-9]" ||
		    show "$T/lint"
		git -C "$copy" checkout -q -- "$path" 2>/dev/null ||
		    rm -f "$copy/$path"
	done <"$T/plants"
	rm "$T/plants"
}
ok "lint accepts files without a fault" \
    env RAFTKIT_BUILD=none "$copy/tests/lint"
file=raftctl/planted.c
head='/*\n * planted.c - a fault.\n */\n'
planted "a line of more than 80 columns" '81 columns' $file \
    "$head/* $(printf '%075d' 0) */\n"
if grep -q 'needs clang-format' "$T/tap.err"; then
	skip "lint finds badly formatted C code" "needs clang-format 14"
else
	planted "badly formatted C code" \
	    'clang-format' $file "${head}int   x;\n"
fi
planted "a C file without an opening comment" 'opening comment' $file 'int x;\n'
planted "a marker for unfinished work" unfinished $file "$head/* TO""DO */\n"
planted "a comment on a function that begins with a pronoun" \
    "planted.c:5: comment begins with 'Whether'" $file \
    "$head\n/*\n * Whether p is set.\n */\nint\nf(char *p)\n{\n\treturn p != 0;\n}\n"
planted "a comment on a macro that begins with a pronoun" \
    "planted.c:5: comment begins with 'What'" $file \
    "$head\n/* What one costs. */\n#define COST 1\n"
planted "a comment in a test that begins with a pronoun" \
    "planted.c:5: comment begins with 'It'" tests/unit/planted.c \
    "$head\n/* It is set. */\nint f(char *p);\n"
planted "a comment that names a missing file" 'no such file as raftd/gone.c' \
    $file "$head/* See raftd/gone.c. */\n"
planted "an old feature level" 'a level is compared' $file \
    "${head}\nint\nf(int level)\n{\n\treturn level < 5;\n}\n"
planted "a banned function" banned $file \
    "${head}\nint\nf(char *p)\n{\n\treturn atoi(p);\n}\n"
planted "an include that layers.txt forbids" \
    'raftctl may not include raftwal/file/crc32c.h' $file \
    "$head#include \"raftwal/file/crc32c.h\"\n"
planted "an include without its directory" 'without its folder' $file \
    "$head#include \"mp.h\"\n"
planted "a library that the directory may not include" \
    'raftd/host may not include <event2/event.h>' raftd/host/planted.c "$(printf '%s' "$head" | sed 's/raftctl/raftd/')\
#include <event2/event.h>\n#include \"raftd/fsm/kv/kv.h\"\n"
planted "an include of raftctl in the core" \
    'raftd/core may not include raftctl/lib/wire/mp.h' raftd/core/planted.c "$head#include \"raftctl/lib/wire/mp.h\"\n"
find_planted
ok "lint finds an include of a state machine in the host" \
    grep -q 'host/planted.*may not include a state machine' "$T/lint"

# long_help NAME PATTERN TEXT: expect lint to refuse a program with this help.
long_help() {
	mkdir -p "$T/build/bin"
	printf '#!/bin/sh\necho "%b"\n' "$3" >"$T/build/bin/planted"
	chmod +x "$T/build/bin/planted"
	RAFTKIT_BUILD=$T/build "$copy/tests/lint" >"$T/lint" 2>&1
	like "lint finds $1" "$? $(grep -c -- "$2" "$T/lint")" "1 [1-9]"
}
long_help "option help of more than 80 columns" 'more than 80 columns' \
    "  --size N  $(printf '%069d' 0)"
long_help "option help of two lines" 'second line' \
    '  --size N  size of\n            a block'

# Test every pair of directories that layers.txt forbids in one run.  A file in
# each directory includes a header of every other one.
sed 's/#.*//; /:/d; s|^\([^[:blank:]]*\)/[[:blank:]]|\1 |' "$top/tests/layers.txt" \
    >"$T/layers"
awk 'NF && $2 != "*" { print $1 }' "$T/layers" >"$T/rooms"
while read -r room; do
	mkdir -p "$copy/$room"
	{
		printf "$head"
		sort "$T/rooms" | sed 's|.*|#include "&/planted.h"|'
	} >"$copy/$room/planted.c"
done <"$T/rooms"
awk '
NF && $2 != "*" { room[++n] = $1; for (i = 1; i <= NF; i++) may[$1, $i] = 1 }
END {
	for (i = 1; i <= n; i++)
		for (k = 1; k <= n; k++)
			if (!((room[i], room[k]) in may))
				print room[i] " may not include " room[k]
}' "$T/layers" | sort >"$T/want"
RAFTKIT_BUILD=none "$copy/tests/lint" 2>&1 |
    sed -nE 's|.*: (.* may not include .*)/planted.h, .*|\1|p' | sort >"$T/got"
ok "lint finds $(wc -l <"$T/want") forbidden includes of directories" \
    cmp "$T/want" "$T/got"
while read -r room; do
	rm "$copy/$room/planted.c"
done <"$T/rooms"

planted "a header that does not compile alone" 'compile alone' \
    raftctl/planted.h '/*\n * planted.h - a fault.\n */\nsize_t x;\n'
planted "a new entry in the top directory" 'top level' planted/x 'x\n'
planted "a shell script with a syntax error" 'planted.sh' tests/cli/planted.sh \
    '#!/bin/sh\n# planted.sh: a fault.\nif\n'
planted "a wait that can match the output of an earlier command" \
    'planted.sh:4: empty .T/log' tests/cli/planted.sh \
    '#!/bin/sh\n# planted.sh: a fault.\na >$T/log\nb >$T/log &\nwait_for 5 test -s $T/log\n'
planted "a manual page with an unknown macro" 'planted.1' man/planted.1 \
    '.Dd November 20, 2026\n.Dt PLANTED 1\n.Os\n.Sh NAME\n.Xx\n'
planted "a manual page that names a commit" 'planted.7:2: names the commit' \
    man/planted.7 "Since\n.Li 12ab34c ,\n$(seq 5000)\n"

planted "a test that installs from npm during make check-all" 'needs a line' \
    tests/cli/planted.sh \
    '#!/bin/sh\n# planted.sh: a fault.\nif npm_packages; then :; fi\n'

# ---- the dates of pages -----------------------------------------------------

# dated NAME DATE: write the page NAME(7).
dated() {
	printf '.Dd %s\n.Dt A 7\n.Os\n.Sh NAME\n.Nm a\n.Nd a page\n' "$2" \
	    >"$T/dates/man/$1.7"
}
git_commit() { # FOLDER DAY
	git -C "$1" add -A
	git -C "$1" -c user.name=test -c user.email=test@example.org \
	    -c commit.gpgsign=false commit -q -m x --date "$2T23:30:00-0800"
}
outdated() { # FOLDER: print the pages that lint reports
	RAFTKIT_BUILD=none "$1/tests/lint" 2>&1 |
	    sed -n 's|^man/\(.*\)\.7:1: the date is before .*|\1|p' | xargs
}
mkdir -p "$T/dates/man" "$T/dates/tests"
cp "$top/tests/lint" "$T/dates/tests"
git init -q "$T/dates" 2>/dev/null
for page in edited kept; do
	dated $page 'September 9, 2020'
done
dated stale 'September 8, 2020'
git_commit "$T/dates" 2020-09-09
dated stale 'September 30, 2020'
dated current 'October 1, 2020'
git_commit "$T/dates" 2020-10-01
echo text >>"$T/dates/man/edited.7"
dated new 'October 1, 2020'
is "lint finds the pages whose date is before their last change" \
    "$(outdated "$T/dates")" "edited new stale"
git clone -q --depth 1 "file://$T/dates" "$T/shallow"
cp "$T/dates/man/edited.7" "$T/shallow/man"
is "in a shallow clone, lint checks only the dates of edited pages" \
    "$(outdated "$T/shallow")" edited

# ---- the owners in the host -------------------------------------------------

# in_host FILE TEXT: print the findings of lint-host for a file with this text.
in_host() {
	mkdir -p "$copy/raftd/${1%/*}"
	printf '%b\n' "$2" >"$copy/raftd/$1"
	echo "raftd/$1" | "$copy/tests/lint-host"
	rm "$copy/raftd/$1"
}
for question in 'retains(h)' 'h->ops->log != NULL' 'h->identity.streams'; do
	like "lint finds $question outside records/" \
	    "$(in_host host/disk/a.c "$question")" "*kind of the group"
	is "lint accepts $question in records/" \
	    "$(in_host host/records/a.c "$question")" ""
done
like "lint finds a use of the state of a higher folder" \
    "$(in_host host/log/a.c 'f(h->log.last, h->snap->running);')" \
    "*a.c:1: host->snap belongs to a higher folder"
members=$(seq -f 'int a%.0f;' 39)
is "lint accepts a struct host of 40 members" \
    "$(in_host host/base/a.h "struct host {\n$members\nint b;\n};")" ""
like "lint finds a struct host of 41 members" \
    "$(in_host host/base/a.h "struct host {\n$members\nint b, c;\n};")" \
    "*has 41 members*"

# ---- old feature levels -----------------------------------------------------

# old_levels TEXT [FILE]: print the findings of lint-levels for this text.
old_levels() {
	set -- "$1" "${2-raftd/a.c}"
	mkdir -p "$copy/${2%/*}"
	printf '%b\n' "$1" >"$copy/$2"
	echo "$2" | "$copy/tests/lint-levels" 2>&1
	rm "$copy/$2"
}
header=raftctl/lib/wire/old_levels.h
is "without old_levels.h, no name is old" "$(old_levels 'f(FSM_LEVEL_JOBS);')" ""
printf '#define OLD_LEVELS_H\n#define FSM_LEVEL_JOBS 10\n' >"$copy/$header"
while IFS= read -r text; do
	like "lint finds $text" "$(old_levels "$text")" 'raftd/a.c:[12]: *lint-levels'
done <<'END'
#include "raftctl/lib/wire/old_levels.h"
/* a */ f(a, FSM_LEVEL_JOBS);
if (f->rules.level < 16)
return (level >= 1);
x = !(h.level_max == 13) && y;
if (4 > get_level(c->cluster, 0))
if (m[i].level != 2U)
if (a && cluster_level(k) <=\n\t15)
why = "it needs feature level 15: upgrade";
why = "it needs feature "\n\t"level 5";
END
while IFS= read -r text; do
	is "lint accepts $text" "$(old_levels "$text")" ""
done <<'END'
f(FSM_LEVEL_FLOOR, FSM_LEVEL_JOBS_2);
if (level == 0 || level >= 17 || level < FSM_LEVEL_LAST)
if (mp_opt_u64(&m, "level", &level) < 1 || e->fts_level == 1)
if (levels > 2 || (level << 8) != x)
/* FSM_LEVEL_JOBS,\n * level < 5, "feature level 5" */
why = "feature level 16, feature level 17, level < 5";
f("feature level ", "5");
END
for path in raftd/fsm/old_rules.c tests/unit/a.c; do
	is "lint accepts old levels in $path" \
	    "$(old_levels 'level < 5 || level < FSM_LEVEL_JOBS' $path)" ""
done
rm "$copy/$header"

# ---- the linters for new files ----------------------------------------------

null="$head\nint\nf(void)\n{\n\tint *p = 0;\n\n\treturn *p;\n}\n"
planted "a null pointer in a new C file" 'planted.c:10:.*NullDereference' \
    $file "$null"
planted "an unused import in a new Python file" 'planted.py:1:.*unused' \
    tests/planted.py 'import os\n'
# Without its linter, a file must be a finding, too.
want='planted.go:1: not checked'
! command -v go >/dev/null || want='planted.go:5:.*self-assignment'
planted "a fault in a new Go file" "$want" tests/planted.go \
    'package main\n\nfunc main() {\n\tx := 1\n\tx = x\n}\n'
want='planted.js:1: not checked'
if [ -e "$top/.build/npm-lint/fetched" ]; then
	ln -s "$top/.build/npm-lint" "$copy/.build"
	want='planted.js:1:.*no-undef'
fi
planted "a fault in a new JavaScript file" "$want" tests/planted.js 'f();\n'
planted "an exempt file that does not exist" 'no such file as gone.c' \
    tests/lint-exempt.txt 'gone.c\n'
find_planted
ok "lint finds a manual page that is too long" \
    grep -q 'planted[0-9]*.7: 5004 words, limit 5000' "$T/lint"
(cd "$copy/faults" && seq 40 | xargs rm)
printf '%b' "$null" >"$copy/$file"
echo $file >>"$copy/tests/lint-exempt.txt"
ok "lint does not analyze an exempt file" \
    env RAFTKIT_BUILD=none "$copy/tests/lint"

# ---- only the files that a change can affect --------------------------------

# Commit a fault that comes from a header.
header=raftctl/planted.h
printf '%b' "$head#include \"$header\"\n\nint\nf(void)\n{\n\tint *p = P;\n\n" \
    "\treturn *p;\n}\n" >"$copy/$file"
printf '/*\n * planted.h - a fault.\n */\n#define P 0\n' >"$copy/$header"
git_commit "$copy" 2020-01-01
# Print how often lint reports the fault after the last commit.
found_since_commit() {
	LINT_BASE=HEAD RAFTKIT_BUILD=none "$copy/tests/lint" 2>&1 |
	    grep -c 'planted.c.*NullDereference'
}
sed -i '$d' "$copy/tests/lint-exempt.txt"
is "with a base, lint analyzes a file that has lost its exemption" \
    "$(found_since_commit)" 1
git_commit "$copy" 2020-01-01
is "it leaves out an unchanged file" "$(found_since_commit)" 0
echo '/* changed */' >>"$copy/$header"
is "it analyzes a file whose header has changed" "$(found_since_commit)" 1
git_commit "$copy" 2020-01-01
echo '# changed' >>"$copy/.clang-tidy"
is "it analyzes all files if the rules have changed" "$(found_since_commit)" 1

mkdir "$T/path"
ln -s /usr/bin/* "$T/path"
rm -f "$T/path/shellcheck" "$T"/path/clang-tidy*
must_fail "lint fails without its linters" 1 \
    env PATH="$T/path" RAFTKIT_BUILD=none "$copy/tests/lint"
like "lint names the missing linters" "$(cat "$T/err")" \
    "*clang-tidy-22 is missing*shellcheck is missing*"
rm "$copy/$file" "$copy/$header"

# ---- objects ----------------------------------------------------------------

# calls FOLDER/NAME:CALLED...: build a file with the function NAME for each
# argument, which calls the function CALLED, and save the findings.
calls() {
	rm -rf "$T/objects"
	for spec; do
		path=${spec%:*}
		mkdir -p "$T/objects/${path%/*}" "$copy/${path%/*}"
		printf 'void %s(void);\nvoid %s(void) { %s(); }\n' "${spec#*:}" \
		    "${path##*/}" "${spec#*:}" >>"$copy/$path.c"
		(cd "$copy" && gcc -c -O -I. -MMD -o "$T/objects/$path.o" "$path.c")
		echo "$path.c"
	done >"$T/sources"
	"$copy/tests/lint-calls" "$T/objects" <"$T/sources" >"$T/calls"
	(cd "$copy" && xargs rm <"$T/sources")
}
calls raftd/kafka/records/a:b raftd/kafka/protocol/b:c raftd/kafka/protocol/c:b
is "lint accepts a downward call and a small cycle" "$(cat "$T/calls")" ""
calls raftd/kafka/protocol/a:b raftd/kafka/records/b:none
like "lint finds a call against the order of subfolders" "$(cat "$T/calls")" \
    "raftd/kafka/protocol/a.c: may not call b of raftd/kafka/records/b.c*"
header=raftd/kafka/records/b.h
printf 'static inline void\nsmall(void)\n{\n}\n' >"$copy/$header"
echo "#include \"$header\"" >"$copy/raftd/kafka/protocol/a.c"
calls raftd/kafka/protocol/a:small raftd/kafka/records/b:none
like "lint finds such a call of an inline function" "$(cat "$T/calls")" \
    "raftd/kafka/protocol/a.c: may not call $header:small *"
rm "$copy/$header"
calls raftd/host/log/a:b raftctl/lib/program/b:c raftctl/lib/base/c:none
is "lint finds a call to a forbidden layer" "$(cut -d , -f 1 "$T/calls")" \
    "raftd/host/log/a.c: may not call b of raftctl/lib/program/b.c"
calls raftd/kafka/other/a:none
like "lint finds a subfolder without a place in the order" \
    "$(cat "$T/calls")" "*lacks raftd/kafka/other"
calls faults/a:b faults/view/b:c faults/c:a
like "lint finds a cycle that leaves a folder" "$(cat "$T/calls")" \
    "*leaves the folder: faults/a.c faults/view/b.c faults/c.c*"
calls raftd/host/dispatch/a:b raftd/host/b:none
like "lint finds a call into the host's top folder" "$(cat "$T/calls")" \
    "raftd/host/dispatch/a.c: may not call b of raftd/host/b.c*"
calls raftd/host/a:b raftd/host/b:a
like "lint finds a cycle in the host" "$(cat "$T/calls")" "*in the host*"
ring=$(for i in $(seq 9); do echo "faults/f$i:f$((i + 1))"; done)
# shellcheck disable=SC2086 # words
calls $ring faults/f10:f1
is "lint accepts a cycle of ten files" "$(cat "$T/calls")" ""
# shellcheck disable=SC2086 # words
calls $ring faults/f10:f11 faults/f11:f1
like "lint finds a cycle of eleven files" "$(cat "$T/calls")" "*has 11 files*"
calls raftsnap/a:none loadgen/a:none
: >"$copy/loadgen/a.c"
planted "a function that is defined twice" \
    'raftsnap/a.c: a is also defined in loadgen/a.c' raftsnap/a.c ''
find_planted "$T/objects"
rm "$copy/loadgen/a.c"

# An object of the core that reads the clock.
mkdir -p "$copy/.build/plain/lib"
printf 'int time(int *);\nint f(void);\nint f(void) { return time(0); }\n' \
    >"$T/impure.c"
gcc -c -o "$T/impure.o" "$T/impure.c" -fno-builtin
ar rcs "$copy/.build/plain/lib/raftd-core.a" "$T/impure.o"
ar rcs "$copy/.build/plain/lib/raftd-fsm.a" "$T/impure.o"
printf 'int __read_chk(void);\nint g(void) { return __read_chk(); }\n' |
    gcc -x c -c -o "$T/fortified.o" -
ar rcs "$copy/.build/plain/lib/raftd-host.a" "$T/fortified.o"
planted "a fortified read() in the host" \
    'raftd-host.*not pure, it needs read$' tests/none ''
planted "a call of time() in the core" \
    'raftd-core.*not pure, it needs time' tests/none ''
planted "a call of time() in the state machines" \
    'raftd-fsm.*not pure, it needs time' tests/none ''
find_planted .build/plain

# ---- the model --------------------------------------------------------------

votes=raftd/core/forgotten_votes.c
model=tests/cluster/model
# shellcheck disable=SC2046 # names have no blanks
(cd "$top" && cp --parents -t "$copy" $model/lint $model/*.pml \
    $(sed -n 's/^ \* source \([^ ]*\) .*/\1/p' $model/model.pml))
echo '/* A comment. */' >>"$copy/$votes"
is "a new comment leaves the model valid" "$("$copy/$model/lint")" ""
planted "code that was not compared with the model" \
    "$votes: make the same change" $votes 'int planted;\n'
planted "a rule that the model cannot remove" \
    "$votes: has the rules .* 99" $votes '/*\n * 99. A rule.\n */\n'
find_planted

# ---- make install -----------------------------------------------------------

if [ "$build" = "$top/.build/gcc" ]; then
	ok "make install succeeds" make -s -C "$top" install DESTDIR="$T/inst" \
	    PREFIX=/opt/raftkit LTO=
	for p in raftd raftctl raftwal raftlab; do
		ok "the installed $p runs" \
		    "$T/inst/opt/raftkit/bin/$p" --version
	done
	is "make install installs all manual pages" \
	    "$(cd "$top" && ls man/*.[1-8] | wc -l)" \
	    "$(find "$T/inst/opt/raftkit/share/man" -type f | wc -l)"

	# Start the service like systemd does: as an unprivileged user.
	unit=$T/inst/opt/raftkit/lib/systemd/system/raftd@.service
	if command -v systemd-analyze >/dev/null; then
		mkdir "$T/units"
		sed "s,=/opt,=$T/inst/opt," "$unit" >"$T/units/raftd@1.service"
		ok "systemd-analyze accepts the service file" \
		    systemd-analyze verify --man=no "$T/units/raftd@1.service"
	else
		skip "systemd-analyze accepts the service file" \
		    "no systemd-analyze"
	fi
	printf 'id = 1\ndir = %s\nbootstrap = 1=unix:%s\n' "$T/state" \
	    "$T/state/peer" >"$T/1.conf"
	mkdir "$T/state"
	chmod 755 "$T"
	# shellcheck disable=SC2046 # split into words
	set -- $(sed -n "s,^ExecStart=/opt,$T/inst/opt,
	    s,/etc/raftkit/%i,$T/1,p" "$unit")
	if [ "$(id -u)" = 0 ]; then
		chown 65534:65534 "$T/state"
		set -- setpriv --reuid 65534 --regid 65534 --clear-groups \
		    --bounding-set=-all --no-new-privs "$@"
	fi
	env -i "$@" 2>"$T/service.log" &
	child $!
	ok "the command of the service file starts a server" \
	    raftctl -t 10s -s "$T/state/raftd.sock" \
	    wait ready || show "$T/service.log"

	ok "make uninstall succeeds" \
	    make -s -C "$top" uninstall DESTDIR="$T/inst" \
	    PREFIX=/opt/raftkit
	is "make uninstall removes every file" "$(find "$T/inst" -type f)" ""
else
	skip "make install" "not the plain build"
fi

end
