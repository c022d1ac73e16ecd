/*
 * check_stores.c - warn of stores that have grown too far, for `doctor`.
 */
#include "raftctl/command/inspect/check_stores.h"

#include <string.h>

#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/wire/revision_schedule.h"

#define MB 1e6
#define SEE_RULE "see \"Size the machines\" in raftkit-setup(7)"
#define MEMORY_PER_BYTE 2.5
#define MEMORY_BASE_MB 500
#define STREAM_GROUP_MB 150
#define WARN_SHARE 0.8 /* of the size that this rule allows */

/* What the sizing rule counts on one server. */
struct memory_use {
	double stores_mb;
	double fixed_mb; /* needed even if the stores are empty */
};

static void
add_replica(struct memory_use *use, json_t *status)
{
	const char *kind = json_string_value(json_object_get(status, "kind"));

	use->stores_mb += (double)jsontext_u64(status, "store_bytes") / MB;
	if (kind != NULL && strcmp(kind, "streams") == 0)
		use->fixed_mb += STREAM_GROUP_MB;
}

static struct memory_use
sum_replicas(const struct member_answer_row *row, json_t *replicas)
{
	struct memory_use use = {.fixed_mb = MEMORY_BASE_MB};
	json_t *status;
	size_t i;

	add_replica(&use, row->status);
	json_array_foreach(replicas, i, status)
	{
		if (jsontext_u64(status, "server") == row->id)
			add_replica(&use, status);
	}
	return use;
}

static void
check_memory(
    struct findings *f, const struct member_answer_row *row, json_t *replicas)
{
	const uint64_t memory = jsontext_u64(row->status, "memory_max");
	const double memory_mb = (double)memory / MB;
	const struct memory_use use = sum_replicas(row, replicas);
	const double allowed_mb = (memory_mb - use.fixed_mb) / MEMORY_PER_BYTE;

	if (memory == 0)
		add_finding(f, "memory", true,
		    NOT_CHECKED "server %llu does not report its memory",
		    (unsigned long long)row->id);
	else if (allowed_mb <= 0)
		add_finding(f, "memory", true,
		    "server %llu has only %.0f MB of memory; add "
		    "memory: " SEE_RULE,
		    (unsigned long long)row->id, memory_mb);
	else if (use.stores_mb >= WARN_SHARE * allowed_mb)
		add_finding(f, "memory", true,
		    "server %llu stores %.0f MB, for which it needs %.0f MB of "
		    "memory, and has %.0f MB; add memory or delete keys, and "
		    "set 'store-max': " SEE_RULE,
		    (unsigned long long)row->id, use.stores_mb,
		    use.stores_mb * MEMORY_PER_BYTE + use.fixed_mb, memory_mb);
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
