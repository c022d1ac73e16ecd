/*
 * block_methods.c - change the list of blocked clients, and end their blocks.
 */
#include "raftd/fsm/kv/blocks/block_methods.h"

#include <errno.h>
#include <string.h>

#include "raftctl/lib/records/blocks.h"
#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/write_result.h"

#define KEY mp_span(REGISTRY_BLOCKS, sizeof(REGISTRY_BLOCKS) - 1)

static enum wire_status
read_block(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	if (mp_read_bytes(c, &a->key) < 0 || a->key.len == 0 ||
	    a->key.len >= BLOCK_CLIENT_MAX ||
	    memchr(a->key.p, '\0', a->key.len) != NULL)
		return kvargs_fail(
		    err, WIRE_USAGE, "the client must be " BLOCK_CLIENT_FORMS);
	if (mp_read_u64(c, &a->number) < 0 || a->number > BLOCK_MS_MAX)
		return kvargs_fail(err, WIRE_USAGE,
		    "a block can last at most 30 days, given in milliseconds");
	return WIRE_OK;
}

const struct kv_parser blockmethods_parser = {2, read_block};

uint64_t
blockmethods_get(struct fsm *f, struct mp_span *value)
{
	if (value != NULL)
		*value = kvstore_get_value(f, KEY);
	return f->blocks_rev;
}

/* Read the list.  Return false if its key has a value of another kind. */
static bool
load_list(struct fsm *f, struct blocks *list)
{
	struct mp_span value;
	const uint64_t rev = blockmethods_get(f, &value);

	return blocks_read(value, list) == 0 || rev == 0;
}

/* Store a changed list in a revision of its own.  An empty list has no key. */
static int
store_list(struct fsm *f, const struct blocks *list)
{
	struct tree_path path;
	struct mp_buf value;
	int ret = -ENOMEM;

	(void)kvstore_find(f, KEY, &path);
	if (list->count == 0)
		return kvstore_delete(f, f->rev + 1, &path, 0);
	mp_buf_init(&value);
	blocks_put(&value, list);
	if (!value.failed)
		ret = kvstore_put(f, f->rev + 1, &path, KEY,
		    mp_span(value.data, value.len), false, NULL);
	mp_buf_release(&value);
	return ret;
}

/* Remove the blocks that are over, and that of a client.  Return how many. */
static unsigned
remove_blocks(struct blocks *list, uint64_t now_ms, struct mp_span client)
{
	const unsigned before = list->count;

	list->count = 0;
	for (unsigned i = 0; i < before; i++)
		if (list->row[i].until_ms > now_ms &&
		    !mp_span_eq(client, list->row[i].client))
			list->row[list->count++] = list->row[i];
	return before - list->count;
}

enum wire_status
blockmethods_block(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct blocks list;
	struct block *b;

	if (!load_list(f, &list))
		return kvargs_fail(err, WIRE_DATA,
		    "the key '" REGISTRY_BLOCKS "' is from an early release: "
		    "save its value, and delete it");
	if (remove_blocks(&list, f->time, a->key) == 0 && a->number == 0)
		return kvargs_fail(
		    err, WIRE_ABSENT, "this client is not blocked");
	if (list.count == BLOCKS_MAX)
		return kvargs_fail(err, WIRE_USAGE,
		    "at most %u clients can be blocked: lift a block first",
		    (unsigned)BLOCKS_MAX);
	if (a->number > 0) {
		b = &list.row[list.count++];
		*b = (struct block){.until_ms = f->time + a->number};
		memcpy(b->client, a->key.p, a->key.len);
	}
	if (store_list(f, &list) < 0) {
		f->broken = true;
		return kvargs_no_memory(err);
	}
	if (reply == NULL)
		return WIRE_OK;
	write_result_begin(reply, f->rev, f->group, 0);
	return WIRE_OK;
}

uint64_t
blockmethods_due(const struct fsm *f)
{
	return f->blocks_end_ms != 0 && !f->old.ignored_blocks
		   ? f->blocks_end_ms
		   : UINT64_MAX;
}

int
blockmethods_expire(struct fsm *f)
{
	struct blocks list;

	(void)load_list(f, &list);
	(void)remove_blocks(&list, f->time, mp_span("", 0));
	return store_list(f, &list);
}
