/*
 * list_pages.c - list keys page by page.
 */
#include "raftctl/command/keys/bulk/list_pages.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/keys/bulk/write_in_parts.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/records/registry.h"

#define GROWN_MAX 4000 /* the servers' limit with keys_only */

void
pages_init(struct pages *p, const char *prefix)
{
	memset(p, 0, sizeof(*p));
	p->prefix = prefix;
	p->left = UINT64_MAX;
	p->more = true;
}

void
pages_release(struct pages *p)
{
	mp_buf_release(&p->after);
	mp_buf_release(&p->page.result);
}

void
pages_start_after(struct pages *p, const void *key, size_t len)
{
	mp_buf_reset(&p->after);
	mp_put_raw(&p->after, key, len);
	p->has_after = true;
}

static void
put_list_params(struct mp_buf *b, const struct pages *p)
{
	uint32_t count = (uint32_t)(p->from.p != NULL) + (p->to.p != NULL) +
			 p->has_after + p->reverse + p->keys_only + p->count +
			 (p->rev != 0) + !p->count + (p->sort != NULL) +
			 (p->since != 0) + cli_read_count(&p->read);

	mp_put_array(b, 2);
	mp_put_bin(b, p->prefix, strlen(p->prefix));
	mp_put_map(b, count);
	cli_put_read(b, &p->read);
	if (p->from.p != NULL)
		mp_put_kv_bin(b, "from", p->from.p, p->from.len);
	if (p->to.p != NULL)
		mp_put_kv_bin(b, "to", p->to.p, p->to.len);
	if (p->has_after)
		mp_put_kv_bin(b, "after", p->after.data, p->after.len);
	if (p->reverse)
		mp_put_kv_bool(b, "reverse", true);
	if (p->keys_only)
		mp_put_kv_bool(b, "keys_only", true);
	if (p->count)
		mp_put_kv_bool(b, "count", true);
	if (p->rev != 0)
		mp_put_kv_u64(b, "rev", p->rev);
	if (p->sort != NULL)
		mp_put_kv_str(b, "sort", p->sort);
	if (p->since != 0)
		mp_put_kv_u64(b, "min_mod_rev", p->since + 1);
	if (!p->count)
		mp_put_kv_u64(b, "limit",
		    MIN(p->left, MAX(p->grown, WIRE_LIST_LIMIT_MAX)));
}

int
pages_fail(struct cli *cli)
{
	return cli_fail(
	    cli, WIRE_PROTOCOL_ERROR, "the response contains no list of keys");
}

static enum wire_status
request_page(struct cli *cli, struct pages *p)
{
	struct mp_buf params = {};

	mp_buf_release(&p->page.result);
	put_list_params(&params, p);
	(void)cli_try_call(
	    cli, "list", &params, CLIENT_READ, UINT32_MAX, &p->page);
	mp_buf_release(&params);
	return p->page.status;
}

int
pages_next(
    struct cli *cli, struct pages *p, struct mp_cur *records, uint32_t *count)
{
	const uint64_t begun_ms = mono_ms();
	enum wire_status st;
	struct mp_cur c;
	struct mp_map m;
	int status = -1;

	if (p->first_rev != 0)
		cli_restart_timeout(cli);
	st = request_page(cli, p);
	if (st == WIRE_COMPACTED && p->rev != 0 && p->follows_compaction) {
		p->rev = 0;
		st = request_page(cli, p);
	}
	/* The server is of an earlier release, or has a low client-output. */
	if ((st == WIRE_USAGE || st == WIRE_TOO_LARGE) && p->grown > 0) {
		p->may_grow = false;
		p->grown = 0;
		return pages_next(cli, p, records, count);
	}
	if (p->page.status == WIRE_COMPACTED && p->first_rev != 0)
		status = cli_fail(cli, WIRE_COMPACTED,
		    "the list is incomplete, because the servers have "
		    "discarded "
		    "its revision %llu: repeat the command; 'ls --after KEY' "
		    "lists the remaining keys at a newer revision",
		    (unsigned long long)p->first_rev);
	else if (p->page.status != WIRE_OK)
		status = cli_error(cli, &p->page.error);
	if (status >= 0)
		return status;
	c = mp_cur(p->page.result.data, p->page.result.len);
	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &p->rev) < 0 ||
	    mp_get_u64(&m, "count", &p->total) < 0 ||
	    mp_get_bool(&m, "more", &p->more) < 0 ||
	    mp_get(&m, "records", records) < 0 ||
	    mp_read_array(records, count) < 0)
		return pages_fail(cli);
	if (p->first_rev == 0)
		p->first_rev = p->rev;
	if (p->may_grow) {
		p->grown = round_next_size(cli, p->grown, *count, begun_ms);
		p->grown = MIN(p->grown, GROWN_MAX);
	}
	/* an empty page before the last one would cause an endless loop */
	if (p->more && *count == 0 && !p->count)
		return pages_fail(cli);
	return -1;
}

bool
pages_omit_cluster_records(const struct pages *p)
{
	return strncmp(p->prefix, REGISTRY_OURS, strlen(p->prefix)) == 0 &&
	       strlen(p->prefix) < REGISTRY_OURS_LEN &&
	       !registry_is_ours(p->from);
}

int
pages_count(struct cli *cli, struct pages *p)
{
	struct pages cluster_records;
	struct mp_cur records;
	uint32_t count;
	int status;

	p->count = true;
	status = pages_next(cli, p, &records, &count);
	if (status >= 0 || !pages_omit_cluster_records(p))
		return status;
	cluster_records = *p;
	cluster_records.prefix = REGISTRY_OURS;
	memset(&cluster_records.page, 0, sizeof(cluster_records.page));
	status = pages_next(cli, &cluster_records, &records, &count);
	p->total -= cluster_records.total;
	mp_buf_release(&cluster_records.page.result);
	return status;
}

int
pages_next_record(struct pages *p, struct mp_cur *records, struct mp_span *raw,
    struct mp_span *key)
{
	uint64_t created;
	struct mp_cur c;
	struct mp_map m;

	if (mp_read_raw(records, raw) < 0)
		return -EPROTO;
	c = mp_cur_span(*raw);
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "create_rev", &created) < 0 ||
	    mp_get_bytes(&m, "key", key, SIZE_MAX) < 0)
		return -EPROTO;
	pages_start_after(p, key->p, key->len);
	if (created > p->first_rev ||
	    (pages_omit_cluster_records(p) && registry_is_ours(*key)))
		return 0;
	p->left--;
	return 1;
}

int
pages_each(struct cli *cli, struct pages *p, pages_cb *cb, void *ctx)
{
	struct mp_cur records;
	struct mp_span raw, key;
	uint32_t count = 0;
	int status = -1, any;

	while (status < 0 && p->more) {
		cli_restart_timeout(cli);
		status = pages_next(cli, p, &records, &count);
		for (uint32_t i = 0; status < 0 && i < count; i++) {
			any = pages_next_record(p, &records, &raw, &key);
			if (any < 0)
				status = pages_fail(cli);
			else if (any > 0)
				status = cb(cli, raw, key, ctx);
		}
	}
	return status;
}
