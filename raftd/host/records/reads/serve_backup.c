/*
 * serve_backup.c - the methods with which raftsnap(8) saves a stream group.
 */
#include "raftd/host/records/reads/serve_backup.h"

#include "raftctl/lib/base/text/hex.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/backup_holds.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retain_log.h"
#include "raftd/host/records/retains.h"
#include "raftd/host/requests/requests.h"

/* The log of any other group contains deleted values, and is for admins. */
static bool
refuse_without_streams(struct host *h, struct request *r)
{
	if (!retains(h))
		answer_error(h, r, WIRE_USAGE, "group %u is not a stream group",
		    h->group_id);
	return !retains(h);
}

static void
put_base(struct mp_buf *b, const struct snap_held *base)
{
	char hash[2 * SNAP_ID_LEN + 1];

	(void)hex_encode(base->sum.id, SNAP_ID_LEN, hash);
	mp_put_kv_u64(b, "bytes", base->sum.file_len);
	mp_put_kv_str(b, "hash", hash);
}

static void
answer_hold(struct host *h, struct request *r, const struct snap_held *base,
    const struct config_at *c)
{
	struct mp_buf *b = answer_begin(h);

	mp_put_map(b, base != NULL ? 7 : 5);
	mp_put_kv_u64(b, "group", h->group_id);
	mp_put_kv_u64(b, "base", base != NULL ? base->file.index : 0);
	mp_put_kv_u64(b, "applied", h->applied);
	mp_put_kv_u64(b, "level", host_level(h));
	if (base != NULL)
		put_base(b, base);
	mp_put_str(b, "config");
	config_put(b, &c->e);
	answer_ok(h, r);
}

struct hold_options {
	uint64_t id, base_max;
	bool releases;
};

/* Ignore unknown parameters, as released servers do. */
static struct hold_options
read_hold_options(struct mp_span params)
{
	struct hold_options o = {.base_max = UINT64_MAX};
	struct mp_cur cur = mp_cur_span(params);
	struct mp_map options;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count == 0 ||
	    mp_read_mapping(&cur, &options) < 0)
		return o;
	(void)mp_opt_u64(&options, "id", &o.id);
	(void)mp_opt_u64(&options, "base_max", &o.base_max);
	(void)mp_opt_bool(&options, "release", &o.releases);
	return o;
}

/*
 * Hold the log, and return the snapshot at which the backup begins, or NULL.  A
 * new backup takes the snapshot that is about to become the base.
 */
static const struct snap_held *
hold_log(struct host *h, const struct hold_options *o)
{
	const struct snap_held *next = retain_find_next_base(h, o->base_max);
	const uint64_t index = backup_holds_renew(
	    h, o->id, next != NULL ? next->file.index : h->st.first - 1);

	next = retain_find_next_base(h, index);
	return next != NULL || h->st.first == 1 ? next : retain_find_base(h);
}

void
serve_backup_hold(struct host *h, struct request *r)
{
	const struct config_at *c = group_config_at(h, h->applied);
	const struct hold_options o = read_hold_options(r->params);

	if (refuse_without_streams(h, r))
		return;
	core_refresh_status(h);
	if (h->applied == 0 || c == NULL)
		answer_error(h, r, WIRE_NOT_APPLIED,
		    "this server has not applied any entry yet");
	else if (h->st.first > 1 && retain_find_base(h) == NULL)
		answer_error(h, r, WIRE_ABSENT,
		    "this server has lost the snapshot before entry %llu: use "
		    "another server",
		    (unsigned long long)h->st.first);
	else
		answer_hold(h, r, hold_log(h, &o), c);
	if (o.releases)
		backup_holds_release(h, o.id);
}

void
serve_backup_read(struct host *h, struct request *r)
{
	if (!refuse_without_streams(h, r))
		serve_log_request(h, r);
}

void
serve_backup_put_index(struct host *h, struct mp_buf *b)
{
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "group", h->group_id);
	mp_put_kv_u64(b, "index", h->applied);
	mp_put_kv_u64(b, "rev", h->ops->rev(h->fsm));
}
