/*
 * check_stores.c - warn of stores that have grown too far, for `doctor`.
 */
#include "raftctl/command/inspect/check_stores.h"

#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/wire/revision_schedule.h"

#define MB 1e6
#define SEE_RULE "see \"Size the machines\" in raftkit-setup(7)"
#define MEMORY_PER_BYTE 2.5
#define MEMORY_BASE_MB 500
#define WARN_SHARE 0.8 /* of the size that this rule allows */

static uint64_t
sum_stores(const struct member_answer_row *row, json_t *replicas)
{
	uint64_t bytes = jsontext_u64(row->status, "store_bytes");
	json_t *status;
	size_t i;

	json_array_foreach(replicas, i, status)
	{
		if (jsontext_u64(status, "server") == row->id)
			bytes += jsontext_u64(status, "store_bytes");
	}
	return bytes;
}

static void
check_memory(
    struct findings *f, const struct member_answer_row *row, json_t *replicas)
{
	const uint64_t memory = jsontext_u64(row->status, "memory_max");
	const double memory_mb = (double)memory / MB;
	const double used_mb = (double)sum_stores(row, replicas) / MB;
	const double allowed_mb =
	    (memory_mb - MEMORY_BASE_MB) / MEMORY_PER_BYTE;

	if (memory == 0)
		add_finding(f, "memory", true,
		    NOT_CHECKED "server %llu does not report its memory",
		    (unsigned long long)row->id);
	else if (allowed_mb <= 0)
		add_finding(f, "memory", true,
		    "server %llu has only %.0f MB of memory; add "
		    "memory: " SEE_RULE,
		    (unsigned long long)row->id, memory_mb);
	else if (used_mb >= WARN_SHARE * allowed_mb)
		add_finding(f, "memory", true,
		    "server %llu stores %.0f MB, for which it needs %.0f MB of "
		    "memory, and has %.0f MB; add memory or delete keys, and "
		    "set 'store-max': " SEE_RULE,
		    (unsigned long long)row->id, used_mb,
		    used_mb * MEMORY_PER_BYTE + MEMORY_BASE_MB, memory_mb);
}

/* Warn once per group.  *warned is the group of the previous warning. */
static void
check_revision(struct findings *f, json_t *status, unsigned *warned)
{
	const unsigned group = (unsigned)jsontext_u64(status, "group");
	const uint64_t rev = jsontext_u64(status, "rev");

	if (group == *warned ||
	    !schedule_is_outrun(jsontext_u64(status, "level"), rev,
		jsontext_u64(status, "time_ms")))
		return;
	*warned = group;
	add_finding(f, "revision", true, SCHEDULE_WARNING,
	    (unsigned long long)rev, group);
}

void
check_stores(
    struct findings *f, const struct member_answers *s, json_t *replicas)
{
	unsigned warned = 0;

	for (unsigned i = 0; i < s->count; i++) {
		if (s->rows[i].status == NULL)
			continue;
		check_memory(f, &s->rows[i], replicas);
		check_revision(f, s->rows[i].status, &warned);
	}
	for (size_t i = 0; i < json_array_size(replicas); i++)
		check_revision(f, json_array_get(replicas, i), &warned);
}
