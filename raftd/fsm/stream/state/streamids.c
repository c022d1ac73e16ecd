/*
 * streamids.c - refuse commands that were meant for an earlier topic with the
 * same name.
 *
 * A command with a lower ID has no effect, and fails with ABSENT.  A commit
 * then stores none of its positions.  stream.delete and stream.reset instead
 * return "succeeded": false, and raise the ID even if the topic does not exist.
 * The ID 0 counts as none.
 *
 * For Kafka, this covers records, settings, partitions, committed offsets and
 * the deletion itself, with these limits:
 *
 * - A request without a topic ID applies to the topic that has the name when
 *   the server looks it up, and so does the client's retry.  The server itself
 *   repeats a Produce for the new topic only within one second.
 * - A commit is not checked if its client may not read the topic.
 * - The group eventually forgets the ID of a deleted topic.
 */
#include "raftd/fsm/stream/state/streamids.h"

#include <stdlib.h>

#include "raftd/fsm/stream/state/streamform.h"

/* Return the index at which this name is, or would be inserted. */
static uint32_t
search_name(const struct fsm *f, struct mp_span name)
{
	uint32_t low = 0, high = f->names;

	while (low < high) {
		const uint32_t mid = low + (high - low) / 2;
		const struct stream_name *n = f->name[mid];

		if (stream_compare(name, n->name, n->len) > 0)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

static struct stream_name *
find_name(const struct fsm *f, struct mp_span name)
{
	const uint32_t i = search_name(f, name);
	struct stream_name *n = i < f->names ? f->name[i] : NULL;

	return n != NULL && stream_compare(name, n->name, n->len) == 0 ? n
								       : NULL;
}

static struct fsm_digest
name_digest(const struct stream_name *n)
{
	const struct fsm_digest d = digest_of(n->name, n->len);
	uint64_t all[] = {d.hi, d.lo, n->id_min, n->stamp};

	return digest_of_u64(all, sizeof(all) / sizeof(all[0]));
}

/* Add a name that does not exist yet.  Return 0 or -ENOMEM. */
static int
add_name(struct fsm *f, struct mp_span name, uint64_t id_min, uint64_t stamp)
{
	const size_t size = sizeof(struct stream_name *);
	const uint32_t i = search_name(f, name);
	struct stream_name *n;

	if (stream_reserve(&f->name, f->names, &f->names_cap, size) < 0)
		return -ENOMEM;
	n = malloc(sizeof(*n) + name.len);
	if (n == NULL)
		return -ENOMEM;
	*n = (struct stream_name){
	    .id_min = id_min, .stamp = stamp, .len = (uint32_t)name.len};
	memcpy(n->name, name.p, name.len);
	memmove(f->name + i + 1, f->name + i, (f->names - i) * size);
	f->name[i] = n;
	f->names++;
	digest_add(&f->sum, name_digest(n));
	return 0;
}

static void
free_name(struct fsm *f, struct stream_name *n)
{
	digest_sub(&f->sum, name_digest(n));
	free(n);
}

static bool
is_deleted_id(const struct fsm *f, struct mp_span name, uint64_t id)
{
	const struct stream_name *n = id != 0 ? find_name(f, name) : NULL;

	return n != NULL && id < n->id_min;
}

bool
streamids_is_late(
    const struct fsm *f, const struct stream_args *a, struct mp_span *topic)
{
	struct mp_cur c = a->list;

	*topic = a->topic;
	if (a->method != STREAM_COMMIT)
		return is_deleted_id(f, a->topic, a->topic_id);
	for (uint32_t i = 0; i < a->list_count; i++) {
		const struct listed_position p = streamargs_next_position(&c);

		*topic = p.topic;
		if (is_deleted_id(f, p.topic, p.topic_id))
			return true;
	}
	return false;
}

enum wire_status
streamids_refuse(struct mp_span topic, struct wire_error *err)
{
	return kvargs_fail(err, WIRE_ABSENT,
	    "the topic '%.*s' with this ID was deleted",
	    (int)(topic.len < 128 ? topic.len : 128), (const char *)topic.p);
}

int
streamids_store(struct fsm *f, const struct stream_args *a)
{
	const uint64_t id_min = a->topic_id + (a->method != STREAM_CREATE);
	struct stream_name *n;

	if (a->topic_id == 0)
		return 0;
	n = find_name(f, a->topic);
	if (n != NULL) {
		digest_sub(&f->sum, name_digest(n));
		n->id_min = id_min;
		n->stamp = f->time;
		digest_add(&f->sum, name_digest(n));
		return 0;
	}
	/* The loop ends at the latest with age 0, see STREAM_NAMES_MAX. */
	for (uint64_t ms = STREAM_IDLE_MS; f->names == STREAM_NAMES_MAX;
	     ms /= 2)
		streamids_purge(f, ms);
	return add_name(f, a->topic, id_min, f->time);
}

void
streamids_purge(struct fsm *f, uint64_t age_ms)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < f->names; i++) {
		struct stream_name *n = f->name[i];

		if (f->time - n->stamp >= age_ms &&
		    stream_topic(f, mp_span(n->name, n->len)) == NULL)
			free_name(f, n);
		else
			f->name[kept++] = n;
	}
	f->names = kept;
}

void
streamids_reset(struct fsm *f)
{
	while (f->names > 0)
		free_name(f, f->name[--f->names]);
}

void
streamids_save(struct mp_buf *b, const struct fsm *f)
{
	mp_put_array(b, f->names);
	for (uint32_t i = 0; i < f->names; i++) {
		const struct stream_name *n = f->name[i];

		mp_put_bin(b, n->name, n->len);
		PUT(b, n->id_min, n->stamp);
	}
}

void
streamids_load(struct stream_input *input, struct fsm *f)
{
	const uint32_t count = get_count(input, STREAM_NAMES_MAX);

	while (input->error == 0 && f->names < count) {
		const struct mp_span name =
		    get_bytes(input, STREAM_TOPIC_LEN_MAX);
		const uint64_t id_min = get_number(input);
		const uint64_t stamp = get_number(input);

		if (name.len == 0 || search_name(f, name) != f->names)
			(void)set_input_error(input, -EBADMSG);
		else if (add_name(f, name, id_min, stamp) < 0)
			(void)set_input_error(input, -ENOMEM);
	}
}
