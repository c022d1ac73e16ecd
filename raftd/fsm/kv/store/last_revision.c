/*
 * last_revision.c - load the changes of the last revision, so that the current
 * revision can be watched after a restart.  kvstore.h describes the format.
 */
#include <errno.h>
#include <string.h>

#include "raftd/fsm/kv/store/kvform.h"
#include "raftd/fsm/kv/store/kvstore.h"

/* Insert the tombstone of a key that the last revision has deleted. */
static struct record *
add_tombstone(struct fsm *f, struct tree_path *path, struct mp_span key,
    enum kvform_change type)
{
	const struct record_info info = {.create_rev = f->rev,
	    .mod_rev = f->rev,
	    .version = 1,
	    .key_len = key.len,
	    .flags = RECORD_TOMBSTONE |
		     (type == KVFORM_EXPIRE ? RECORD_EXPIRED : 0)};
	struct record *r = kvstore_record_new(f, &info);

	if (r == NULL)
		return NULL;
	memcpy(record_bytes(r), key.p, key.len);
	if (tree_insert(&f->tree, path, r) == 0)
		return r;
	kvstore_record_free(f, r);
	return NULL;
}

/* Load one change.  Set RECORD_REPLACED on its record, to detect duplicates. */
static int
load_change(const struct kvform_input *in, struct fsm *f)
{
	uint8_t head[KVFORM_CHANGE_HEAD_LEN], key[WIRE_KEY_LEN_MAX];
	struct tree_path path;
	struct record *r;
	uint64_t len = 0;
	int error = kvform_read_item(in, head, sizeof(head), &len);

	if (error < 0)
		return error;
	if (len == 0 || len > sizeof(key) || head[4] > KVFORM_EXPIRE)
		return -EBADMSG;
	error = kvform_read(in, key, len);
	if (error < 0)
		return error;
	tree_find(&f->tree, key, len, &path);
	if (path.found != (head[4] == KVFORM_PUT))
		return -EBADMSG;
	r = path.found ? tree_record(&f->tree, &path)
		       : add_tombstone(f, &path, mp_span(key, len), head[4]);
	if (r == NULL)
		return -ENOMEM;
	if (record_mod_rev(r) != f->rev || (r->flags & RECORD_REPLACED) != 0)
		return -EBADMSG;
	r->flags |= RECORD_REPLACED;
	return kvstore_add_change(f, r);
}

int
kvload_last_revision(
    struct fsm *f, const struct kvform_input *in, uint64_t puts)
{
	uint8_t head[KVFORM_CHANGE_HEAD_LEN] = {0};
	uint64_t items = 0, len = 0;
	int error = kvform_read_section(in, KVFORM_CHANGES, &items);

	if (error == 0)
		error = kvform_read_item(in, head, sizeof(head), &len);
	if (error < 0)
		return error;
	if (len == 0 && head[4] == 0 && items == 1)
		return 0;
	if (len != 0 || head[4] != 1 || f->rev == 0)
		return -EBADMSG;
	while (error == 0 && --items > 0)
		error = load_change(in, f);
	for (size_t i = 0; i < f->history.changes.count; i++) {
		struct record *r = ring_at(&f->history.changes, i);

		r->flags &= (uint8_t)~RECORD_REPLACED;
		puts -= record_is_live(r);
	}
	f->has_floor_changes = true;
	return error == 0 && puts != 0 ? -EBADMSG : error;
}
