# tiny_tree.sh: a repository in $tree with the real scripts of CI, and with
# stand-ins for the long tests.  Source it after lib.sh.
#
#	stand_in TEST COMMANDS	make a long test that runs the commands
#	commit [FILE...]	change the files, and commit everything
#
# Each test that starts adds its name to $T/ran.
# shellcheck shell=sh disable=SC2154 # lib.sh sets $top and $T

unset MAKEFLAGS CI_BASE CI_LOGS CI_STATUS SEED
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
export GIT_AUTHOR_NAME=test GIT_AUTHOR_EMAIL=test@example.org
export GIT_COMMITTER_NAME=test GIT_COMMITTER_EMAIL=test@example.org

tree=$T/tree
mkdir -p "$tree/tests"
cp -R "$top/.ci" "$top/.gitignore" "$tree"
cp "$top/tests/run" "$tree/tests"
cd "$tree" || exit 71
cat >Makefile <<'END'
LONG = $(shell find tests -name 'test_*.sh' | sort)
all deps-check deps-clang deps-lint deps-long:
	@test ! -e broken || { echo cannot compile; false; }
lint:
	@! grep -s . findings
long:
	@tests/run $(ONLY)
END
git init -q . 2>/dev/null
: >"$T/ran"

stand_in() { # TEST COMMANDS
	mkdir -p "${1%/*}"
	printf '#!/bin/sh\necho %s >>%s\n%s\n' "$1" "$T/ran" "$2" >"$1"
	chmod +x "$1"
}

commit() { # [FILE...]
	for file; do
		mkdir -p "$(dirname "$file")" && echo "# changed" >>"$file"
	done
	git add -A && git commit -q --allow-empty -m x
}
