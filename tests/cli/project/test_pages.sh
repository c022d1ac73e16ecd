#!/bin/sh
# test_pages.sh: the manual pages describe exactly the options and commands of
# the programs, and their examples work.
# seconds: 600 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"

print_help=$top/tests/common/help

# Print the options that --help shows, for the program and its commands.
helped() { # PROGRAM
	"$print_help" "$1" | sed 's/[^A-Za-z0-9-]/ /g' | tr ' ' '\n' |
	    grep -xE -e '--[a-z][a-z0-9-]*|-[A-Za-z0-9]' | sort -u
}

# Print the pages of a program.  The settings of raftd are its options, too.
pages() { # PROGRAM
	cat "$top/man/$1".[18]
	case $1 in
	raftctl) cat "$top"/man/raftctl-*.1 "$top/man/raftkit-jobs.7" ;;
	loadgen) cat "$top/man/loadgen-check.1" ;;
	raftd) sed -n 's/^\.It Cm /.Fl -/p' "$top/man/raftd.conf.5" ;;
	esac
}

# Print the options that the pages mark up as Fl j, Fl \-json or Fl -json.
paged() { # PROGRAM
	pages "$1" | sed 's/^\.\\".*//' |
	    grep -oE '(^\.|[ (])Fl +(\\?-)?[A-Za-z0-9][A-Za-z0-9-]*' |
	    sed -E 's/.*Fl +(\\?-)/--/; s/.*Fl +/-/; s/^--(.)$/--\1/' | sort -u
}

for page in "$top"/man/*.[18]; do
	name=${page##*/}
	program=${name%.?}
	command -v "$program" >/dev/null || continue
	helped "$program" >"$T/helped"
	paged "$program" >"$T/paged"
	is "$program: each option of --help is on its page" \
	    "$(comm -23 "$T/helped" "$T/paged" | tr '\n' ' ')" ""
	is "$program: each option on its page is in --help" \
	    "$(comm -13 "$T/helped" "$T/paged" | tr '\n' ' ')" ""
	for command in $("$print_help" -c "$program"); do
		ok "the page of $program describes the command $command" \
		    grep -qE \
		    "(Cm|Ic|Sq|Nm) .*$command" "$page"
	done
done
for command in $("$print_help" -c raftctl); do
	grep -qE "^\.(It )?Cm ([a-z]+ [|,] )*$command( |\$)" \
	    "$top"/man/raftctl*.1 "$top/man/raftkit-jobs.7" || echo "$command"
done >"$T/undescribed"
is "each command of raftctl has an entry" "$(cat "$T/undescribed")" ""
for program in "$build"/bin/* "$top/bin/raftlab"; do
	name=${program##*/}
	ok "$name has a manual page" \
	    sh -c 'ls "$1/man/$2".[18]' _ "$top" "$name"
done
for page in "$top"/man/*.[1-8]; do
	name=${page##*/}
	[ "$name" = raftkit.7 ] ||
	    grep -q "^\.It .*Xr ${name%.?} ${name##*.}" "$top/man/raftkit.7" ||
	    echo "$name"
done >"$T/unlisted"
is "raftkit(7) lists each page" "$(cat "$T/unlisted")" ""

# Print the literal blocks in the EXAMPLES section of a page.  The loop below
# runs them, with a new shell and scratch directory for each page, so an example
# must create each file that it reads.  All pages share a cluster of three
# servers.
examples() { # PAGE
	awk '
	/^\.Sh/ { here = /^\.Sh EXAMPLES/ }
	here && /^\.Bd -literal/ { inside = 1; next }
	/^\.Ed/ { inside = 0 }
	here && inside { print }' "$1" | sed 's/^\$ //; s/\\-/-/g; s/\\e/\\/g; s/\\&//g
	    s/\\(dq/"/g; s/\\(aq/'"'"'/g'
}
# The long election timeout keeps the leader during a short stall.
export RAFT_ELECTION=1s RAFT_TIMEOUT=30s
lab -n 3
for page in "$top"/man/*.[178] "$top/man/raftd.conf.5" "$top/man/raftrpc.5"; do
	name=${page##*/}
	examples "$page" >"$T/examples"
	[ -s "$T/examples" ] || continue
	# The preloaded fake clock does not work with a sanitizer.
	case $name/$build in
	faults.8/*-address* | faults.8/*-thread*)
		skip "the examples in $name run without an error" \
		    "a build with a sanitizer"
		continue
		;;
	esac
	mkdir "$T/$name"
	ln -s "$top/.build" "$T/$name/.build"
	{
		# shellcheck disable=SC2016
		echo 'trap '\''[ "$RAFT_LAB" = '"$RAFT_LAB"' ] ||
			! test -f "$RAFT_LAB/lab" || raftlab down'\'' EXIT'
		cat "$T/examples"
	} >"$T/script"
	ok "the examples in $name run without an error" sh -c \
	    'cd "$1" && exec timeout 60 sh -e "$2"' _ "$T/$name" "$T/script"
done
client=$T/raftrpc.5/client.py
is "the client in raftrpc(5) has ten lines" "$(wc -l <"$client")" 10
raftctl del word
is "the client writes and reads a key" \
    "$(/usr/bin/python3 "$client") $(raftctl get word)" "hello hello"

end
