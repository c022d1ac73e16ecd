/*
 * image.c - read the state of a key-value store from a snapshot.
 */
#include "raftsnap/state/image.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/kvform.h"
#include "raftsnap/state/leased_keys.h"

int
image_open(struct image *im, struct snap_reader *r)
{
	const struct kvform_input in = {snap_read, r};
	struct kvform_header h;
	int error = kvform_read_header(&in, &h);

	if (error < 0)
		return error;
	if (h.version < 1 || h.version > 4)
		return -EPROTO;
	*im = (struct image){.reader = r,
	    .rev = h.rev,
	    .time = h.time,
	    .applied = h.applied,
	    .keys = h.keys,
	    .left = h.keys,
	    .bytes = h.bytes,
	    .has_changes = h.level >= FSM_LEVEL_TIMERS,
	    .has_deletions = h.level >= FSM_LEVEL_ERASURE,
	    .tables = h.version <= 2 ? h.version - 1 : IMAGE_TABLES};
	return 0;
}

/* ---- tables ------------------------------------------------------------ */

const char *const image_table_name[IMAGE_TABLES] = {
    "sessions", "leases", "locks"};

/* A table that is being read. */
struct table {
	struct snap_reader *reader;
	XXH3_state_t *hash;
	bool is_hashed; /* hash the bytes that are read */
	uint64_t items;
	struct leased_keys *leases; /* NULL: skip the leases */
};

static int
read_hashed(void *table, void *buf, size_t len)
{
	struct table *t = table;
	int error = snap_read(t->reader, buf, len);

	if (error == 0 && t->is_hashed)
		(void)XXH3_128bits_update(t->hash, buf, len);
	return error;
}

static int
skip_bytes(const struct kvform_input *in, uint64_t len)
{
	uint8_t bytes[4096];
	int error = 0;

	while (error == 0 && len > 0) {
		size_t n = len < sizeof(bytes) ? (size_t)len : sizeof(bytes);

		error = kvform_read(in, bytes, n);
		len -= n;
	}
	return error;
}

static int
skip_session(const struct kvform_input *in)
{
	struct kvform_session s = {.outcomes = 0};
	struct kvform_outcome o;
	int error = kvform_read_session(in, &s);

	if (error == 0)
		error = skip_bytes(in, s.id_len);
	for (; error == 0 && s.outcomes > 0; s.outcomes--) {
		error = kvform_read_outcome(in, &o);
		if (error == 0)
			error = skip_bytes(in, o.len);
	}
	return error;
}

/* Skip an item that begins with its length. */
static int
skip_item(const struct kvform_input *in)
{
	uint8_t len[4];
	uint64_t left;
	int error = kvform_read_item(in, len, sizeof(len), &left);

	return error < 0 ? error : skip_bytes(in, left);
}

/*
 * Read and hash all items of one table.  In the tables of leases and locks, the
 * first item contains counters.  That item is not hashed, because a restore
 * changes the counters.
 */
static int
read_table(struct table *t, enum kvform_section type)
{
	const struct kvform_input in = {read_hashed, t};
	bool has_sessions = type == KVFORM_SESSIONS;
	int error;

	t->is_hashed = false;
	error = kvform_read_section(&in, type, &t->items);
	if (error < 0)
		return error;
	t->items--;
	t->is_hashed = has_sessions;
	error = has_sessions ? skip_bytes(&in, 8) : skip_item(&in);
	t->is_hashed = true;
	for (uint64_t i = 0; error == 0 && i < t->items; i++)
		if (type == KVFORM_LEASES && t->leases != NULL)
			error = leased_keys_read(t->leases, &in);
		else
			error =
			    has_sessions ? skip_session(&in) : skip_item(&in);
	return error;
}

static int
read_tables(struct image *im)
{
	struct table t = {.reader = im->reader,
	    .hash = XXH3_createState(),
	    .leases = im->leases};
	int error = t.hash == NULL ? -ENOMEM : 0;

	for (uint32_t i = 0; error == 0 && i < im->tables; i++) {
		XXH128_canonical_t out;

		(void)XXH3_128bits_reset(t.hash);
		error = read_table(&t, (enum kvform_section)(i + 1));
		XXH128_canonicalFromHash(&out, XXH3_128bits_digest(t.hash));
		memcpy(im->table[i].hash, out.digest, sizeof(out.digest));
		im->table[i].items = t.items;
	}
	/* The hash of the rest is unused, but a file can lack the tables. */
	if (error == 0)
		(void)XXH3_128bits_reset(t.hash);
	if (error == 0 && im->has_changes)
		error = read_table(&t, KVFORM_CHANGES);
	if (error == 0 && im->has_deletions)
		error = read_table(&t, KVFORM_DELETIONS);
	(void)XXH3_freeState(t.hash);
	return error;
}

static int
read_end(struct image *im)
{
	uint8_t trailer[KVFORM_TRAILER_LEN + 1];
	int64_t n;
	int error = im->ended ? 0 : read_tables(im);

	if (im->ended || error < 0)
		return error;
	im->ended = true;
	error = snap_read(im->reader, trailer, KVFORM_TRAILER_LEN);
	if (error < 0)
		return error;
	n = snap_read_some(im->reader, trailer, 1);
	return n < 0 ? (int)n : n == 0 ? 0 : -EBADMSG;
}

/* ---- records ----------------------------------------------------------- */

int
image_next(struct image *im, struct image_record *rec, uint8_t *key)
{
	const struct kvform_input in = {snap_read, im->reader};
	struct record_info info;
	int error;

	if (im->left == 0)
		return read_end(im);
	error = kvform_read_record(&in, &info);
	if (error < 0)
		return error;
	/* An empty value needs an address, too. */
	if (im->value == NULL || info.value_len > im->value_cap) {
		uint8_t *more = realloc(im->value, (size_t)info.value_len + 1);

		if (more == NULL)
			return -ENOMEM;
		im->value = more;
		im->value_cap = info.value_len;
	}
	error = kvform_read(&in, key, info.key_len);
	if (error == 0)
		error = kvform_read(&in, im->value, info.value_len);
	if (error < 0)
		return error;
	*rec = (struct image_record){.key = key,
	    .key_len = info.key_len,
	    .value = im->value,
	    .value_len = info.value_len,
	    .create_rev = info.create_rev,
	    .mod_rev = info.mod_rev,
	    .version = info.version};
	im->left--;
	return 1;
}

void
image_close(struct image *im)
{
	free(im->value);
	im->value = NULL;
	im->value_cap = 0;
}
