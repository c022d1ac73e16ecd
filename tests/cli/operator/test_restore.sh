#!/bin/sh
# test_restore.sh: the operator saves a part only on request, and restores a
# backup or says why not.  The test runs the script of the backup pod itself.
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cli/operator/harness.sh
. "$top/tests/cli/operator/harness.sh"

spec='replicas: 1, tls: {enabled: false}'
variables=spec.jobTemplate.spec.template.spec.containers.backup.env

# Print the name of a new backup in the claim.
back_up() { # DIRECTORY
	POD=backup-0 CLUSTER=a KEEP=1 PLACE=$backups/$1 \
	    CONTENT=$(get cronjobs/a-backup $variables.CONTENT.value) \
	    RAFT_ENDPOINTS=unix:$K/pods/default.a-0/tmp/raftd.sock \
	    RAFT_TIMEOUT=30s sh "$manifests/pod" backup |
	    sed -n "\$s|^$backups/||p"
}
reaches_loss() { # NAME
	await "raft/$1" status.conditions.Ready.reason GroupLost
}
restore_from() { # FILE
	echo "restoreFrom: {source: 'claim://backups/$1'}"
}

start_mock
start_operator
create pvc '{metadata: {name: backups}, spec: {accessModes: [ReadWriteOnce],
    resources: {requests: {storage: 1Gi}}}}'
backups=$K/volumes/$(get pvc/backups metadata.uid)
mk a "$spec, backup: {schedule: '@daily', target: 'claim://backups/a'}"
ok "a cluster starts" ready a
ctl a-0 put key saved
ctl a-0 group add --streams logs >/dev/null
ctl a-0 -g logs append web record >/dev/null

# ---- the content of backups -------------------------------------------------

whole=$(back_up whole)
is "the default backup has the topics" \
    "$(raftsnap -g logs -j info "$backups/$whole" | jq .topics)" 1
ch a 'backup: {streams: false}'
ready a
part=$(back_up part)
is "'streams: false' saves only the keys" \
    "$(raftsnap -j info "$backups/$part" | jq -s length)" 1
ok "that backup records the request" raftsnap verify "$backups/$part"

# ---- kept claims ------------------------------------------------------------

ctl a-0 put key newer
delete raft/a
await pods '#' 0
mk a "$spec, $(restore_from "$whole")"
ok "a kept claim is not passed off as the backup" await raft/a status.step \
    'the claim data-a-0 has the data of an earlier cluster*'
is "no pod starts on it" "$(get pods '#')" 0
# A claim that a person has made for a retained volume has no ID.
merge pvc/data-a-0 '{metadata: {annotations: {raftkit.io/server: null}}}'
await raft/a status.leader a-0
next_pass a
is "the status does not adopt that cluster" "$(get raft/a status.clusterId)" ""
is "a retained volume is not passed off as the backup either" \
    "$(get raft/a status.conditions.Ready.reason)" Refused
delete raft/a
await pods '#' 0
delete pvc/data-a-0
mk a "$spec, $(restore_from "$whole")"
ok "the backup is restored without that claim" ready a
is "the cluster has the data of the backup" \
    "$(ctl a-0 -o raw get key) $(ctl a-0 -g logs -o text tail web)" \
    "saved record"

# ---- parts that version 1.16 has saved --------------------------------------

# Such a file lacks groups, and does not record a request.
for name in a-20261228T030000Z by-hand; do
	tar -xOf "$backups/$whole" "$(tar -tf "$backups/$whole" | head -n 1)" \
	    >"$backups/$name"
done
mk old "$spec, $(restore_from a-20261228T030000Z)"
mk other "$spec, $(restore_from by-hand)"
ok "a part that an earlier CronJob has saved is restored" \
    reaches_loss old
ok "any other such file is refused" \
    wait_for 60 grep -e --partial "$K/default.other-0.log"
backdate pods/other-0 10
ch other 'restoreFrom: {partial: true}'
ok "'partial: true' accepts it" reaches_loss other
is "both clusters have the keys" \
    "$(ctl old-0 -o raw get key) $(ctl other-0 -o raw get key)" "saved saved"
ctl old-0 group rm logs >/dev/null
ok "the cluster is ready without the omitted group" ready old
end_mock
