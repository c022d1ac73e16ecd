#!/bin/sh
# test_runbooks.sh: follow all runbooks of the manual on machines with the
# package, systemd and TLS, and check the data and the rights after each.
#
#	test_runbooks.sh [STORY...]	default: all of stories.sh
#
# The script pastes the examples of the pages on setup, operations, backups,
# recovery, upgrades and etcd's roles into shells on five machines.  A comment
# before each example says where it runs, see examples.py.  A new runbook needs
# a story in stories.sh, which causes its situation.  The machines keep their
# files in memory, so the test shows nothing about disks.
#
# long: boots five machines, and replaces their servers many times
# seconds: 2500 with a slow mirror
# no-tls: the runbooks set up TLS
if [ -z "${OWN_MOUNTS-}" ] && unshare -m true 2>/dev/null; then
	OWN_MOUNTS=1 exec unshare -m "$0" "$@"
fi
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/debian.sh"
. "$top/tests/cluster/runbooks/machines.sh"
. "$top/tests/cluster/runbooks/follow.sh"
. "$top/tests/cluster/runbooks/stories.sh"

[ $# -gt 0 ] || set -- maintain leave_bootstrap operate grow_and_shrink \
    change_addresses restore_cluster restore_topics restore_groups \
    undo_mistakes lose_disks lose_machine reinstall_machine damage_logs \
    lose_majority lose_half upgrade_and_return upgrade_with_full_stop
make_image
set_up
for story; do
	"$story"
done
end
