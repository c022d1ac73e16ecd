/*
 * prune_keys.c - delete the keys that an imported file lacks.
 */
#include "raftctl/command/keys/bulk/prune_keys.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/keys/bulk/import_queue.h"
#include "raftctl/command/keys/bulk/list_pages.h"
#include "raftctl/lib/program/output/progress_meter.h"

#define BATCH_KEYS_MAX 1000 /* the servers' limit for a delete request */
/* fits into a request even if the servers have a small --value-max */
#define BATCH_BYTES_MAX (16u * 1024)

struct deletion {
	struct prune *prune;
	struct mp_span *sorted; /* points into prune->kept */
	struct mp_buf keys;	/* keys of the next request */
	struct write_round round;
	uint32_t count;
};

void
prune_keep(struct prune *p, struct mp_span key)
{
	if (p->prefix == NULL || key.len < strlen(p->prefix) ||
	    memcmp(key.p, p->prefix, strlen(p->prefix)) != 0)
		return;
	mp_put_bin(&p->kept, key.p, key.len);
	p->kept_count++;
}

void
prune_release(struct prune *p)
{
	mp_buf_release(&p->kept);
}

static int
compare_spans(const void *left, const void *right)
{
	const struct mp_span *a = left, *b = right;
	int order = memcmp(a->p, b->p, a->len < b->len ? a->len : b->len);

	return order != 0 ? order : (a->len > b->len) - (a->len < b->len);
}

/* Return the protected keys as a sorted array, or NULL if memory runs out. */
static struct mp_span *
sort_kept_keys(const struct prune *p)
{
	struct mp_cur c = mp_cur(p->kept.data, p->kept.len);
	struct mp_span *keys =
	    p->kept.failed ? NULL : calloc(p->kept_count, sizeof(*keys));

	if (keys == NULL)
		return NULL;
	for (size_t i = 0; i < p->kept_count; i++)
		(void)mp_read_bytes(&c, &keys[i]);
	qsort(keys, p->kept_count, sizeof(*keys), compare_spans);
	return keys;
}

/* Append the parameters of a transaction that only checks the deletions. */
static void
put_dry_deletion(struct mp_buf *b, const struct deletion *d)
{
	struct mp_cur c = mp_cur(d->keys.data, d->keys.len);
	struct mp_span key;

	for (uint32_t i = 0; mp_read_bytes(&c, &key) == 0; i++) {
		if (i == 0)
			import_begin_txn(d->prune->changes, b, key, d->count);
		mp_put_map(b, 1);
		mp_put_str(b, "del");
		mp_put_map(b, 1);
		mp_put_kv_bin(b, "key", key.p, key.len);
	}
}

static int
delete_queued_keys(struct cli *cli, struct deletion *d)
{
	const bool dry_run = d->prune->changes->dry_run;
	const struct client_answer *a = &d->round.write[0].answer;
	uint64_t deleted = d->count;
	struct mp_span key;
	struct mp_buf *b;
	struct mp_cur c;
	struct mp_map m;
	int status = -1;

	if (d->count == 0)
		return -1;
	b = round_add(&d->round, dry_run ? "txn" : "delete");
	if (dry_run) {
		put_dry_deletion(b, d);
	} else {
		mp_put_array(b, 2);
		mp_put_array(b, d->count);
		mp_put_raw(b, d->keys.data, d->keys.len);
	}
	mp_put_map(b, 0);
	b->failed |= d->keys.failed;
	cli_restart_timeout(cli);
	(void)import_send_round(cli, d->prune->changes, &d->round);
	c = mp_cur(a->result.data, a->result.len);
	if (a->status != WIRE_OK) {
		status = cli_error(cli, &a->error);
	} else {
		if (!dry_run && mp_read_mapping(&c, &m) == 0) {
			(void)mp_opt_u64(&m, "deleted", &deleted);
			(void)mp_get_u64(&m, "rev", &d->prune->rev);
		}
		d->prune->deleted += deleted;
		meter_add(deleted);
		c = mp_cur(d->keys.data, d->keys.len);
		while (mp_read_bytes(&c, &key) == 0)
			import_changes_add(
			    cli, d->prune->changes, IMPORT_DELETE, key);
	}
	round_clear(&d->round);
	mp_buf_reset(&d->keys);
	d->count = 0;
	return status;
}

static int
prune_key_cb(struct cli *cli, struct mp_span raw, struct mp_span key, void *ctx)
{
	struct deletion *d = ctx;
	const uint32_t count_max =
	    d->prune->changes->dry_run ? IMPORT_BATCH_KEYS : BATCH_KEYS_MAX;

	(void)raw;
	if (bsearch(&key, d->sorted, d->prune->kept_count, sizeof(key),
		compare_spans) != NULL)
		return -1;
	mp_put_bin(&d->keys, key.p, key.len);
	if (++d->count < count_max && d->keys.len < BATCH_BYTES_MAX)
		return -1;
	return delete_queued_keys(cli, d);
}

int
prune_run(struct cli *cli, struct prune *p)
{
	struct deletion d = {.prune = p};
	struct pages pages;
	int status;

	assert(p->kept_count > 0);
	d.sorted = sort_kept_keys(p);
	if (d.sorted == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	pages_init(&pages, p->prefix);
	pages.keys_only = true;
	pages.follows_compaction = true;
	meter_begin_count("prune", "keys", 0);
	status = pages_each(cli, &pages, prune_key_cb, &d);
	if (status < 0)
		status = delete_queued_keys(cli, &d);
	if (status < 0)
		meter_end();
	pages_release(&pages);
	mp_buf_release(&d.keys);
	free(d.sorted);
	return status;
}
