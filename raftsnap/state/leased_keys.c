/*
 * leased_keys.c - find the lease of each key of a snapshot.
 */
#include "raftsnap/state/leased_keys.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/fsm/kv/store/kvform.h"

/* offsets in a lease */
#define LEASE_ID_AT 4
#define DUE_AT 20
#define HAS_NAME_AT 30
#define KEY_COUNT_AT 32

struct leased_key {
	struct key_lease lease;
	struct mp_span name; /* points to `bytes` */
	uint8_t bytes[];
};

/* Read one key of a lease.  *left counts the unread bytes of the lease. */
static int
read_key(struct leased_keys *l, const struct kvform_input *in,
    struct key_lease lease, uint64_t *left)
{
	struct leased_key *k, **more;
	uint8_t head[2];
	size_t len;
	int error = kvform_read(in, head, sizeof(head));

	if (error < 0)
		return error;
	len = kvform_get16(head);
	if (sizeof(head) + len > *left)
		return -EBADMSG;
	*left -= sizeof(head) + len;
	more = array_grow(l->key, &l->cap, l->count + 1, sizeof(*more));
	if (more == NULL)
		return -ENOMEM;
	l->key = more;
	k = malloc(sizeof(*k) + len);
	if (k == NULL)
		return -ENOMEM;
	k->lease = lease;
	k->name = mp_span(k->bytes, len);
	error = kvform_read(in, k->bytes, len);
	if (error == 0)
		l->key[l->count++] = k;
	else
		free(k);
	return error;
}

int
leased_keys_read(struct leased_keys *l, const struct kvform_input *in)
{
	uint8_t head[KVFORM_LEASE_LEN], name[2 * (2 + WIRE_KEY_LEN_MAX)];
	uint64_t left;
	int error = kvform_read_item(in, head, sizeof(head), &left);

	if (error < 0)
		return error;
	l->is_sorted = false;
	for (uint32_t n = kvform_get32(head + KEY_COUNT_AT);
	     error == 0 && n > 0; n--)
		error = read_key(l, in,
		    (struct key_lease){kvform_get64(head + LEASE_ID_AT),
			kvform_get64(head + DUE_AT)},
		    &left);
	if (error == 0 && head[HAS_NAME_AT] != 0 && left <= sizeof(name))
		return kvform_read(in, name, (size_t)left);
	return error == 0 && left > 0 ? -EBADMSG : error;
}

static int
compare_names(const void *left, const void *right)
{
	struct mp_span a = (*(struct leased_key *const *)left)->name;
	struct mp_span b = (*(struct leased_key *const *)right)->name;

	if (a.len != b.len)
		return a.len < b.len ? -1 : 1;
	return memcmp(a.p, b.p, a.len);
}

struct key_lease
leased_keys_find(struct leased_keys *l, const uint8_t *key, size_t len)
{
	struct leased_key wanted = {.name = mp_span(key, len)};
	struct leased_key *at = &wanted, **found;

	if (l->count == 0)
		return (struct key_lease){0};
	if (!l->is_sorted)
		qsort(l->key, l->count, sizeof(at), compare_names);
	l->is_sorted = true;
	found = bsearch(&at, l->key, l->count, sizeof(at), compare_names);
	return found != NULL ? (*found)->lease : (struct key_lease){0};
}

void
leased_keys_release(struct leased_keys *l)
{
	for (size_t i = 0; i < l->count; i++)
		free(l->key[i]);
	free(l->key);
}
