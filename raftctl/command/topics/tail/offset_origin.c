/*
 * offset_origin.c - the history in which an offset of a partition is valid.
 */
#include "raftctl/command/topics/tail/offset_origin.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static_assert(CLIENT_CLUSTER_LEN_MAX == 32, "see origin_parse_line()");

struct offset_origin
origin_of_result(const struct mp_map *m, const char *cluster)
{
	struct offset_origin o = {.born = 0};

	(void)snprintf(o.cluster, sizeof(o.cluster), "%s", cluster);
	(void)mp_opt_u64(m, "born", &o.born);
	(void)mp_opt_u64(m, "skipped", &o.skipped);
	return o;
}

bool
origin_continues(
    const struct offset_origin *old, const struct offset_origin *now)
{
	return !client_clusters_differ(old->cluster, now->cluster) &&
	       (old->born == 0 || now->born == 0 || old->born == now->born);
}

bool
origin_is_recovered(
    const struct offset_origin *old, const struct offset_origin *now)
{
	return old->born == now->born && now->skipped > old->skipped;
}

bool
origin_is_recreated(
    const struct offset_origin *old, const struct offset_origin *now)
{
	return !client_clusters_differ(old->cluster, now->cluster) &&
	       !origin_continues(old, now);
}

/*
 * Below level 17, a group forgets a gap with its segments.  The newest gap has
 * now->skipped offsets, and a much shorter distance crosses none.
 */
uint64_t
origin_count_lost(const struct offset_origin *now,
    const struct offset_gaps *gaps, uint64_t from, uint64_t start)
{
	const uint64_t distance = offset_gaps_count(gaps, from, start);

	if (distance < OFFSET_GAP_MIN / 2)
		return distance;
	return distance >= now->skipped &&
		       distance - now->skipped < OFFSET_GAP_MIN / 2
		   ? distance - now->skipped
		   : UINT64_MAX;
}

void
origin_update(struct offset_origin *o, const struct offset_origin *now)
{
	const struct offset_origin old = *o;

	*o = *now;
	o->time = old.time;
	o->own_time = old.own_time;
}

void
origin_put_line(
    struct mp_buf *b, uint64_t partition, const struct offset_origin *o)
{
	char line[160], own_time[24] = "";

	if (o->cluster[0] == '\0')
		return;
	if (o->own_time != o->time)
		(void)snprintf(
		    own_time, sizeof(own_time), " %" PRIu64, o->own_time);
	(void)snprintf(line, sizeof(line),
	    "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %s%s\n", partition,
	    o->born, o->skipped, o->time, o->cluster, own_time);
	mp_put_raw(b, line, strlen(line));
}

bool
origin_parse_line(
    const char *line, uint64_t *partition, struct offset_origin *o)
{
	const int count = sscanf(line,
	    "%" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %32s %" SCNu64,
	    partition, &o->born, &o->skipped, &o->time, o->cluster,
	    &o->own_time);

	if (count == 5)
		o->own_time = o->time;
	return count >= 5;
}
