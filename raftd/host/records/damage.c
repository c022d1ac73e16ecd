/*
 * damage.c - note damaged entries, and start their repair.
 * raftd/host/disk/repair_online.c continues the repair of the log.
 */
#include <errno.h>

#include "raftd/host/log/log.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retains.h"
#include "raftwal/archive/archive_view.h"

void
repair_archived(struct host *h, uint64_t from, uint64_t to)
{
	h->records.damage.archive_damaged = true;
	if (to > h->records.damage.last_unreadable)
		h->records.damage.last_unreadable = to;
	if (h->env.check_entries != NULL)
		h->env.check_entries(h->env.ctx, from, to);
}

void
host_recall_damage(struct host *h)
{
	h->records.damage.archive_damaged = retains(h);
	h->records.damage.last_unreadable = UINT64_MAX;
}

void
repair_plan(struct host *h)
{
	struct archive_view past = {.under = *h->disk, .last = UINT64_MAX};
	uint64_t first = 0;
	int error = archive_view_first(
	    &past, h->group_id, wal_first_segment(h->wal), &first);

	h->records.damage.planned_from =
	    error < 0 || first == 0 ? h->identity.kept + 1 : first;
}

void
repair_log(struct host *h)
{
	struct damage *d = &h->records.damage;
	struct job *j;

	if (d->segment != 0 || d->rolling ||
	    (j = host_new_job(h, JOB_ROLL)) == NULL)
		return;
	d->segment = 1; /* the damaged segment is not known yet */
	d->from =
	    d->planned_from != 0 ? d->planned_from - 1 : h->records.log_from;
	d->rolling = true;
	host_submit_job(h, j);
}

void
repair_failed_read(struct host *h, const struct job *j)
{
	if (j->stream_log != NULL)
		repair_archived(h, j->from, j->from);
	else if (j->error == -EBADMSG)
		repair_log(h);
}

void
repair_check_cut(struct host *h)
{
	if (retains(h))
		repair_archived(h, h->records.damage.from, h->records.log_from);
}

bool
repair_archive_checked(struct host *h, const struct scrub_old *o)
{
	uint32_t group = h->group_id;

	if (!retains(h))
		return false;
	h->records.damage.archive_damaged = o->left > 0;
	h->records.damage.last_unreadable = o->last_unreadable;
	h->records.damage.first_lost = o->first_lost;
	if (o->left + o->mended == 0)
		return false;
	h->records.archive_watch.suspect = 0;
	host_log(h, HOST_ERROR,
	    "event=rot file=archive/%s offset=%llu group=%u problem=%s "
	    "advice=\"check the disk and the kernel's log\"",
	    o->problem.file, (unsigned long long)o->problem.offset, group,
	    o->problem.problem);
	if (o->mended > 0)
		host_log(h, HOST_INFO, "event=mended group=%u archived=%u",
		    group, o->mended);
	if (o->left > 0)
		host_log(h, HOST_ERROR,
		    "event=mend_failed group=%u archived=%u segment=%llu "
		    "error=\"%.200s\" "
		    "advice=\"start a member that has these segments, or put "
		    "the files back\"",
		    group, o->left, (unsigned long long)o->segment, o->why);
	return true;
}

void
repair_base_moved(struct host *h)
{
	struct damage *d = &h->records.damage;

	if (d->first_lost == 0 || d->first_lost >= h->st.first)
		return;
	d->first_lost = 0;
	if (h->env.check_entries != NULL)
		h->env.check_entries(h->env.ctx, h->st.first, h->st.first);
}

uint64_t
repair_copy_goal(const struct host *h)
{
	const struct records_state *kept = &h->records;
	const uint64_t lost = kept->damage.first_lost;

	/* Other voters still have the needed entries, even if they are down. */
	if (lost < h->st.first ||
	    (lost >= kept->retained.needs && !host_is_sole_voter(h)))
		return 0;
	for (unsigned i = kept->count; i > 0; i--)
		if (kept->held[i - 1].file.index >= lost)
			return kept->held[i - 1].file.index + 1;
	return 0;
}

bool
replica_is_damaged(const struct host *h)
{
	return h->records.damage.segment != 0 ||
	       h->records.damage.planned_from != 0 ||
	       h->records.damage.archive_damaged ||
	       h->records.damage.identity_damaged ||
	       h->records.retained.is_damaged;
}

bool
replica_lacks_old_records(const struct host *h)
{
	return h->records.retained.lack.records;
}

const char *
replica_describe_damage(const struct host *h)
{
	if (h->records.damage.identity_damaged)
		return "data on the disk is damaged: the file 'identity' is "
		       "unreadable, replace this server";
	if (!h->records.retained.is_damaged)
		return "data on the disk is damaged";
	return h->records.retained.lack.records
		   ? "data on the disk is damaged: old records are missing"
		   : "data on the disk is damaged: the oldest snapshot is "
		     "missing";
}
