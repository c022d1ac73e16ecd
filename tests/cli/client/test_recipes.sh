#!/bin/sh
# test_recipes.sh: the manual's recipes for a nightly job and for a generated
# file do what their pages say.
. "$(dirname "$0")/../../common/lib.sh"

last_example() { # PAGE
	awk '/^\.Ed/ { last = text }
	{ text = /^\.Bd/ ? "" : text $0 "\n" }
	END { printf "%s", last }' "$top/man/$1" | sed 's/\\-/-/g; s/\\e/\\/g'
}
cd "$T" || exit 71
small_segments
lab -n 1
raftctl -t 60s wait healthy

# ---- once per night ---------------------------------------------------------

last_example raftkit-jobs.7 >nightly
mkdir bin
printf '#!/bin/sh\necho "$DAY"\n' >bin/date
chmod +x bin/date
machine() { # DAY
	DAY=$1 PATH=$T/bin:$PATH timeout 60 sh nightly 2>&1 || echo "status $?"
}
is "machines that start together or late are silent" \
    "$(machine 1 & machine 1 & wait; machine 1; machine 2; machine 2)" ""
is "the job runs once per night" "$(xargs <nightly.log)" "1 2"

# ---- a generated file -------------------------------------------------------

last_example raftctl-watch.1 >follow
echo old >site.conf
ln site.conf opened
ok "an empty prefix is no error" timeout 60 sh follow
is "it keeps the file" "$(cat site.conf)" old
raftctl -t 30s put site/port 8080
RAFT_ENDPOINTS=$T/none RAFT_TIMEOUT=10ms sh update-site 2>err
is "an outage is an error, and keeps the file" "$? $(cat site.conf)" "1 old"
ok "the recipe succeeds with a key" timeout 60 sh follow
is "the file has the key" "$(xargs <site.conf)" "site/port 8080"
is "a reader of the old file is not disturbed" "$(cat opened)" old
end
