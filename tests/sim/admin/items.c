/*
 * items.c - a client that writes keys and records, and the list of all that it
 * has written.
 */
#include "tests/sim/admin/items.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/machines/routes.h"
#include "tests/sim/admin/nodes.h"

#define CALL_MS 5000
#define READ_TRIES 8
#define PROBES 8
#define RECENT 8 /* items of a group that are not deleted yet */
#define VALUE_MAX 4096
#define KEY_VALUE_LEN 100
/* A value begins with this text and the number of its item. */
#define TAG "item:"
#define TAG_LEN (sizeof(TAG) - 1)
#define NUMBER_LEN 8
#define CALL_HEAD_LEN 32 /* bytes from the method of an entry to its value */

static size_t
number_of(const struct items *l, const struct item *it)
{
	return (size_t)(it - l->item);
}

static void
make_value(const struct items *l, size_t number, char value[VALUE_MAX])
{
	memset(value, 'a' + (int)(number % 26), l->item[number].len);
	snprintf(value, VALUE_MAX, TAG "%0*zu", NUMBER_LEN, number);
}

static const char *
topic_of(const struct item *it)
{
	return it->is_kept ? "kept" : "busy";
}

static bool
is_required(const struct item *it, uint32_t group)
{
	return it->group == group && it->acked_ns != 0 && !it->is_released;
}

/* ---- the list ------------------------------------------------------------ */

void
items_release(
    struct items *l, uint32_t group, uint64_t index, uint64_t acked_ns)
{
	for (struct item *it = l->item; it < l->item + l->count; it++)
		if (it->group == group &&
		    (it->index > index || it->acked_ns >= acked_ns))
			it->is_released = true;
}

void
items_release_old(struct items *l, uint64_t index)
{
	for (struct item *it = l->item; it < l->item + l->count; it++)
		it->is_released |=
		    it->group == STREAM_GROUP && it->after < index;
}

void
items_forget_deletions(struct items *l)
{
	for (size_t i = 0; i < l->count; i++)
		l->item[i].is_deleted = false;
}

uint64_t
items_record_bytes(const struct items *l)
{
	uint64_t bytes = 0;

	for (const struct item *it = l->item; it < l->item + l->count; it++)
		if (it->group == STREAM_GROUP &&
		    (it->is_kept || is_required(it, STREAM_GROUP)))
			bytes += it->len;
	return bytes;
}

/* Find the next intact value, and set *at to its start.  Return its item. */
static struct item *
find_value(const struct items *l, const uint8_t **at, const uint8_t *end)
{
	char value[VALUE_MAX];
	const uint8_t *p = *at;

	for (; (p = memmem(p, (size_t)(end - p), TAG, TAG_LEN)) != NULL; p++) {
		size_t number = 0;

		if ((size_t)(end - p) < TAG_LEN + NUMBER_LEN)
			break;
		for (size_t i = 0; i < NUMBER_LEN; i++)
			number = number * 10 + (uint8_t)(p[TAG_LEN + i] - '0');
		if (number >= l->count ||
		    l->item[number].len > (size_t)(end - p))
			continue;
		make_value(l, number, value);
		if (memcmp(p, value, l->item[number].len) == 0) {
			*at = p;
			return &l->item[number];
		}
	}
	return NULL;
}

void
items_search(struct items *l, const void *data, size_t len)
{
	const uint8_t *start = data, *p = start;
	struct item *it;

	for (; len > 0 && (it = find_value(l, &p, start + len)) != NULL;
	     p += it->len)
		it->is_seen = true;
}

void
items_reset_seen(struct items *l)
{
	for (size_t i = 0; i < l->count; i++)
		l->item[i].is_seen = false;
}

const struct item *
items_find_unseen(const struct items *l, uint32_t group, uint64_t before_ns)
{
	for (const struct item *it = l->item; it < l->item + l->count; it++)
		if (is_required(it, group) && !it->is_seen &&
		    it->acked_ns < before_ns)
			return it;
	return NULL;
}

const struct item *
items_find_oldest(const struct items *l)
{
	for (const struct item *it = l->item; it < l->item + l->count; it++)
		if (is_required(it, STREAM_GROUP) && it->is_kept)
			return it;
	return NULL;
}

const struct item *
items_find_before(const struct items *l, uint64_t index)
{
	for (size_t i = l->count; i > 0; i--) {
		const struct item *it = &l->item[i - 1];

		if (it->is_deleted && it->index < index)
			return it;
	}
	return NULL;
}

/* Return false for a copy of a record, which shares its entry with others. */
static bool
is_original(const uint8_t *start, const uint8_t *value)
{
	return value - start >= CALL_HEAD_LEN &&
	       memmem(value - CALL_HEAD_LEN, CALL_HEAD_LEN, "stream.append",
		   strlen("stream.append")) != NULL;
}

const uint8_t *
items_find_value(const struct items *l, const struct item *wanted,
    const uint8_t *p, size_t len)
{
	const uint8_t *start = p;
	const struct item *it;

	for (; len > 0 && (it = find_value(l, &p, start + len)) != NULL;
	     p += it->len)
		if (wanted != NULL ? it == wanted
				   : it->is_deleted && is_original(start, p))
			return p;
	return NULL;
}

/* ---- requests ------------------------------------------------------------ */

/* Choose a node with a replica, or sometimes any, also a former server. */
static unsigned
choose_node(struct task *t, uint32_t group)
{
	const struct admin *a = t->ctx;
	uint32_t nodes = group_nodes(a, group) & a->wanted;

	if (nodes == 0 || (t != a->task && prng_below(&t->prng, 16) == 0))
		nodes = a->used | a->former;
	return nodes != 0 ? node_choose(&t->prng, nodes) : 0;
}

/*
 * Call a node once, and release the parameters.  An answer from a group that
 * the administrator does not know yet has no known outcome.
 */
static enum wire_status
call_node(struct task *t, uint32_t group, unsigned node, const char *method,
    unsigned flags, struct mp_buf *params, struct mp_buf *result)
{
	const struct group *g = &((const struct admin *)t->ctx)->group[group];
	const uint32_t removed = g->removed;
	const struct upstream_call c = {.method = method,
	    .params = mp_span(params->data, params->len),
	    .flags = flags,
	    .timeout_ms = CALL_MS};
	uint32_t number;
	const enum wire_status status =
	    route_call(t, node, g->name, c, result, &number);

	if (status == WIRE_METHOD || status == WIRE_USAGE)
		world_fail(t->world, "'%s' is refused as invalid", method);
	if (status == WIRE_OK && number <= removed)
		world_fail(t->world,
		    "n%u answers '%s' for the removed group %" PRIu32, node + 1,
		    method, number);
	t->world->requests++;
	mp_buf_release(params);
	return number == g->number ? status : WIRE_UNKNOWN;
}

enum wire_status
items_call(struct task *t, uint32_t group, const char *method, unsigned flags,
    struct mp_buf *params, struct mp_buf *result)
{
	return call_node(
	    t, group, choose_node(t, group), method, flags, params, result);
}

/* Begin the parameters of a request about an item. */
static void
put_name(struct mp_buf *b, const struct items *l, size_t number, uint32_t more)
{
	const struct item *it = &l->item[number];
	char key[32];

	if (it->group != STREAM_GROUP) {
		snprintf(key, sizeof(key), "key%zu", number);
		mp_put_array(b, 1 + more);
		mp_put_str(b, key);
	} else {
		mp_put_array(b, 2 + more);
		mp_put_str(b, topic_of(it));
		mp_put_u64(b, 0);
	}
}

uint64_t
items_read_number(const struct mp_buf *result, const char *key)
{
	struct mp_cur cur = mp_cur_span(mp_span(result->data, result->len));
	struct mp_map m;
	uint64_t number;

	if (mp_read_mapping(&cur, &m) < 0 || mp_get_u64(&m, key, &number) < 0)
		abort();
	return number;
}

/*
 * Check that a write follows all that were acknowledged before it began, also
 * by a removed predecessor.  `before` is the group at that time.
 */
static void
check_position(struct admin *a, const struct item *it,
    const struct group *before, uint64_t position)
{
	struct group *g = &a->group[it->group];
	const bool kind = it->group == STREAM_GROUP && it->is_kept;

	if (g->epoch != before->epoch || g->is_unchecked)
		return;
	if (position <= before->position[kind])
		admin_fail(a,
		    "two histories: group '%s' acknowledges a write at %" PRIu64
		    " after one at %" PRIu64,
		    g->name, position, before->position[kind]);
	if (position > g->position[kind])
		g->position[kind] = position;
}

static void
write_item(struct task *t, uint32_t group, unsigned node)
{
	struct admin *a = t->ctx;
	struct items *l = a->items;
	const struct swarm *c = &t->world->conf;
	const struct group before = a->group[group];
	const size_t number = l->count++;
	struct mp_buf b = {0}, result = {0};
	char value[VALUE_MAX];
	struct item *it;

	l->item = grow_array(l->item, &l->cap, number, sizeof(*l->item));
	it = &l->item[number];
	it->group = group;
	it->after = a->group[group].commit;
	it->is_kept = prng_ppm(&t->prng, (uint32_t)c->kept_ppm);
	it->len = KEY_VALUE_LEN;
	if (group == STREAM_GROUP)
		it->len += (uint32_t)(prng_below(&t->prng, c->value_max) %
				      (VALUE_MAX - KEY_VALUE_LEN));
	make_value(l, number, value);
	put_name(&b, l, number, 1);
	mp_put_bin(&b, value, it->len);
	if (call_node(t, group, node,
		group == STREAM_GROUP ? "stream.append" : "put", 0, &b,
		&result) == WIRE_OK) {
		it = &l->item[number];
		it->acked_ns = t->world->now;
		it->index = a->group[group].commit;
		if (group == STREAM_GROUP)
			it->offset = items_read_number(&result, "offset");
		check_position(a, it, &before,
		    group == STREAM_GROUP ? it->offset + 1
					  : items_read_number(&result, "rev"));
		admin_log(a, "item %zu of group %" PRIu32 " at index %" PRIu64,
		    number, group, it->index);
	}
	mp_buf_release(&result);
}

/*
 * Return the number of the n-th last item that must exist and is not kept, or 0
 * if there are fewer.
 */
static size_t
find_recent(const struct items *l, uint32_t group, unsigned n)
{
	size_t i = l->count;

	while (n > 0 && i > 0) {
		i--;
		n -= is_required(&l->item[i], group) && !l->item[i].is_kept;
	}
	return i;
}

static void
delete_old_key(struct task *t, uint32_t group)
{
	struct items *l = ((struct admin *)t->ctx)->items;
	const size_t number = find_recent(l, group, RECENT);
	struct mp_buf b = {0};

	if (number == 0)
		return;
	l->item[number].is_released = true;
	put_name(&b, l, number, 0);
	(void)items_call(t, group, "delete", 0, &b, NULL);
}

static void
delete_old_records(struct task *t)
{
	struct items *l = ((struct admin *)t->ctx)->items;
	const size_t first = find_recent(l, STREAM_GROUP, RECENT);
	struct mp_buf b = {0};

	if (find_recent(l, STREAM_GROUP, 2 * RECENT) == 0)
		return;
	/* With two writers, a later item can have a lower offset. */
	for (struct item *it = l->item; it < l->item + l->count; it++)
		if (it < l->item + first || it->acked_ns == 0 ||
		    it->offset < l->item[first].offset)
			it->is_released |=
			    it->group == STREAM_GROUP && !it->is_kept;
	put_name(&b, l, first, 1);
	mp_put_u64(&b, l->item[first].offset);
	if (items_call(t, STREAM_GROUP, "stream.trim", 0, &b, NULL) != WIRE_OK)
		return;
	for (struct item *it = l->item; it < l->item + first; it++)
		it->is_deleted = it->group == STREAM_GROUP && !it->is_kept &&
				 it->acked_ns != 0 &&
				 it->offset < l->item[first].offset;
}

/* Read an item, and the records after it. */
static enum wire_status
read_item(struct admin *a, size_t number)
{
	const struct item it = a->items->item[number];
	struct mp_buf b = {0}, result = {0};
	enum wire_status status;

	put_name(&b, a->items, number, it.group == STREAM_GROUP);
	if (it.group == STREAM_GROUP)
		mp_put_u64(&b, it.offset);
	status = items_call(a->task, it.group,
	    it.group == STREAM_GROUP ? "stream.read" : "get", CLIENT_READ, &b,
	    &result);
	items_search(a->items, result.data, result.len);
	mp_buf_release(&result);
	return status;
}

static bool
read_group(struct admin *a, uint32_t group)
{
	const uint64_t begun_ns = a->world.now;
	struct items *l = a->items;
	const struct item *it;
	unsigned tries = 0;

	while ((it = items_find_unseen(l, group, begun_ns)) != NULL) {
		const size_t number = number_of(l, it);
		const enum wire_status status = read_item(a, number);

		it = &l->item[number];
		if (it->is_seen || it->is_released)
			continue;
		if (status == WIRE_OK || status == WIRE_ABSENT)
			admin_fail(a,
			    "data loss: group %" PRIu32 " lacks item %zu, "
			    "acknowledged at index %" PRIu64,
			    group, number, it->index);
		if (++tries == READ_TRIES || admin_is_over(a))
			return false;
		task_sleep(a->task, SIM_S);
	}
	return true;
}

bool
items_read_all(struct admin *a)
{
	items_reset_seen(a->items);
	FOR_EACH_GROUP (g, a)
		if (!a->group[g].is_doomed && !read_group(a, g))
			return false;
	mark(MARK_ADMIN_ALL_READ);
	return true;
}

/* ---- the client ---------------------------------------------------------- */

static void
create_topic(struct task *t, const char *name)
{
	struct mp_buf b;

	do {
		task_sleep(t, SIM_S);
		mp_buf_init(&b);
		mp_put_array(&b, 2);
		mp_put_str(&b, name);
		mp_put_array(&b, 1);
		mp_put_u64(&b, 0);
	} while (items_call(t, STREAM_GROUP, "stream.create", 0, &b, NULL) !=
		     WIRE_OK &&
		 !t->world->is_over);
}

void
items_renew_topic(struct admin *a)
{
	struct items *l = a->items;
	struct mp_buf b;
	enum wire_status status;

	do {
		task_sleep(a->task, SIM_S);
		group_forget_position(a, STREAM_GROUP);
		mp_buf_init(&b);
		mp_put_array(&b, 1);
		mp_put_str(&b, "kept");
		status = items_call(
		    a->task, STREAM_GROUP, "stream.delete", 0, &b, NULL);
	} while (status != WIRE_OK && !admin_is_over(a));
	group_forget_position(a, STREAM_GROUP);
	create_topic(a->task, "kept");
	for (struct item *it = l->item; it < l->item + l->count; it++)
		it->is_released |= it->group == STREAM_GROUP && it->is_kept;
}

bool
items_write(struct admin *a, uint32_t group, unsigned node)
{
	const size_t number = a->items->count;

	write_item(a->task, group, node);
	return a->items->item[number].acked_ns != 0;
}

void
items_probe(struct admin *a, unsigned node)
{
	for (unsigned i = 0; i < PROBES && !admin_is_over(a); i++) {
		for (uint32_t g = SOLO_GROUP; g >= KEY_GROUP; g--)
			write_item(a->task, g, node);
		task_sleep(a->task, (10 * SIM_MS) << i);
	}
}

void
items_begin(struct admin *a)
{
	create_topic(a->task, "kept");
	create_topic(a->task, "busy");
	a->world.is_registered = true;
}

static void
run_client(struct task *t, void *ctx)
{
	const struct admin *a = ctx;

	while (!admin_is_over(a)) {
		uint32_t group = STREAM_GROUP;

		task_think(t);
		if (a->is_quiet || !t->world->is_registered)
			continue;
		if (prng_below(&t->prng, 3) == 0)
			group = (uint32_t)ONE_OF(&t->prng, KEY_GROUP, KEY_GROUP,
			    DATA_GROUP, SOLO_GROUP);
		write_item(t, group, choose_node(t, group));
		if (group == STREAM_GROUP)
			delete_old_records(t);
		else
			delete_old_key(t, group);
	}
}

void
items_start(struct admin *a)
{
	struct items *l = nonnull(calloc(1, sizeof(*l)));

	l->item = grow_array(NULL, &l->cap, 0, sizeof(*l->item));
	a->items = l;
	task_start(&a->world, "client", run_client, a);
}

void
items_free(struct items *l)
{
	free(l->item);
	free(l);
}
