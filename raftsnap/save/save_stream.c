/*
 * save_stream.c - copy a stream group from a running server to a backup.
 */
#include "raftsnap/save/save_stream.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/backup_writer.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/io/server_snapshot.h"
#include "raftsnap/save/stream_cut.h"
#include "raftsnap/state/stream_backup.h"

#define POLL_MS 20 /* pause while the server catches up */
#define READ_TRIES 3

struct stream_source {
	struct tool_input in;
	char number[12];
	uint64_t mark, last; /* see stream_cut.h */
	/* from the last response to backup.hold */
	uint64_t base, applied;
	struct mp_buf config;
	bool is_copying; /* `base` is final */
};

/* A copy in progress. */
struct copy {
	struct stream_source *source;
	struct backup_writer *writer;
	struct backup_entry entry;
	struct mp_buf content;
	XXH3_state_t *hash;
	uint64_t next; /* index of the next log entry */
};

/* ---- requests ------------------------------------------------------------ */

static int
report(const struct stream_source *s, int error)
{
	return error < 0 ? snaptool_input_fail(&s->in, error, NULL) : TOOL_OK;
}

int
download_index(struct download *d, uint64_t *index, uint64_t *rev)
{
	struct mp_map m;
	const int error = download_call(d, "backup.index", NULL, &m);

	if (error < 0)
		return error;
	if (mp_get_u64(&m, "index", index) < 0 ||
	    mp_get_u64(&m, "rev", rev) < 0)
		return download_set_error(
		    d, TOOL_PROTOCOL, "invalid response to 'backup.index'");
	return 0;
}

static int
hold_log(struct stream_source *s)
{
	struct mp_span config;
	struct mp_cur cur;
	struct mp_map m;
	const int error = download_call(s->in.remote, "backup.hold", NULL, &m);

	if (error < 0 || s->is_copying)
		return error;
	if (mp_get_u64(&m, "base", &s->base) < 0 ||
	    mp_get_u64(&m, "applied", &s->applied) < 0 ||
	    mp_get(&m, "config", &cur) < 0 || mp_read_raw(&cur, &config) < 0)
		return download_set_error(s->in.remote, TOOL_PROTOCOL,
		    "invalid response to 'backup.hold'");
	mp_buf_reset(&s->config);
	mp_put_raw(&s->config, config.p, config.len);
	if (s->config.failed)
		return -ENOMEM;
	return s->base > 0 ? download_select(s->in.remote, &m, &s->in.total)
			   : 0;
}

static int
report_deleted(struct stream_source *s)
{
	return download_set_error(s->in.remote, TOOL_BUSY,
	    "the server has deleted, or cannot read, entries that the backup "
	    "needs: try again, or use another server");
}

/* Wait until the server has the last entry, and choose the base. */
static int
wait_for_log(struct stream_source *s)
{
	const uint64_t until_ms = mono_ms() + snaptool.timeout_ms;
	int error;

	while ((error = hold_log(s)) == 0 && s->applied < s->last) {
		if (snaptool_signal != 0)
			return -EINTR;
		if (mono_ms() >= until_ms)
			return download_set_error(s->in.remote, TOOL_BUSY,
			    "the server lags behind its leader");
		(void)poll(NULL, 0, POLL_MS);
	}
	s->is_copying = true;
	return error;
}

/* Read some entries from `from` on.  They are valid until the next request. */
static int
read_entries(struct stream_source *s, uint64_t from, struct mp_span *records)
{
	unsigned tries = 0;
	struct mp_buf b;
	struct mp_map m;
	int error;

	if (snaptool_signal != 0)
		return -EINTR;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, from);
	mp_put_u64(&b, s->last);
	/* A read fails if its segment has just moved to the archive. */
	do
		error = download_call(s->in.remote, "backup.read", &b, &m);
	while (error < 0 && download_status(s->in.remote) == TOOL_NO &&
	       ++tries < READ_TRIES);
	mp_buf_release(&b);
	if (error < 0)
		return download_status(s->in.remote) == TOOL_NO
			   ? report_deleted(s)
			   : error;
	if (mp_get_bytes(&m, "records", records, SIZE_MAX) < 0 ||
	    records->len == 0)
		return download_set_error(s->in.remote, TOOL_PROTOCOL,
		    "invalid response to 'backup.read'");
	meter_add(records->len);
	return 0;
}

/* Remove the first entry from a response.  It must have this index. */
static int
take_entry(struct stream_source *s, uint64_t index, struct mp_span *records,
    struct record *r)
{
	const size_t size = record_read(records->p, records->len, r);

	if (size == 0 || r->index != index || !record_is_entry(r->kind))
		return download_set_error(s->in.remote, TOOL_PROTOCOL,
		    "the server sent a damaged entry");
	*records = mp_span(records->p + size, records->len - size);
	return 0;
}

/* ---- steps --------------------------------------------------------------- */

int
stream_source_open(uint32_t group, struct stream_source **out)
{
	struct stream_source *s = calloc(1, sizeof(*s));
	uint64_t index, rev;
	int status, error;

	if (s == NULL)
		return snaptool_fail(-ENOMEM, snaptool.server, NULL);
	s->in = (struct tool_input){.name = snaptool.server, .fd = -1};
	(void)snprintf(s->number, sizeof(s->number), "%u", group);
	mp_buf_init(&s->config);
	status = download_new(snaptool.server, s->number, &s->in.remote);
	if (status == TOOL_OK) {
		/* This read finds a server that is in contact with a leader. */
		error = download_index(s->in.remote, &index, &rev);
		if (error == 0)
			error = download_stay(s->in.remote);
		status = report(s, error < 0 ? error : hold_log(s));
	}
	if (status == TOOL_OK)
		*out = s;
	else
		stream_source_close(s);
	return status;
}

void
stream_source_close(struct stream_source *s)
{
	if (s == NULL)
		return;
	snaptool_close(&s->in);
	mp_buf_release(&s->config);
	free(s);
}

int
stream_source_mark(struct stream_source *s)
{
	uint64_t rev;

	return report(s, download_index(s->in.remote, &s->mark, &rev));
}

int
stream_source_limit(struct stream_source *s)
{
	uint64_t rev;

	return report(s, download_index(s->in.remote, &s->last, &rev));
}

void
stream_source_hold(struct stream_source *s)
{
	struct mp_map m;

	/* A request would discard the unread piece of the base. */
	if (s->in.copy == NULL)
		(void)download_call(s->in.remote, "backup.hold", NULL, &m);
}

/* ---- the copy ------------------------------------------------------------ */

static int
write_part(struct copy *c, enum backup_part part, uint64_t index)
{
	int status;

	c->entry.part = part;
	c->entry.index = index;
	status = backup_write_entry(c->writer, &c->entry, &c->content);
	if (part != BACKUP_BASE && c->content.len > 0)
		(void)XXH3_128bits_update(
		    c->hash, c->content.data, c->content.len);
	mp_buf_reset(&c->content);
	return status;
}

static int
write_head(struct copy *c)
{
	const struct stream_source *s = c->source;
	uint8_t nonce[SNAP_ID_LEN];

	if (getrandom(nonce, sizeof(nonce), 0) != sizeof(nonce))
		return snaptool_fail(
		    -EIO, "output", "cannot get random numbers");
	mp_put_map(&c->content, 3);
	mp_put_kv_bin(&c->content, "nonce", nonce, sizeof(nonce));
	mp_put_kv_u64(&c->content, "limit", s->last);
	mp_put_kv_bin(&c->content, "config", s->config.data, s->config.len);
	return write_part(c, BACKUP_HEAD, 0);
}

/* Write the state after entry 1, for a server that has its whole log. */
static int
write_first_state(struct copy *c, struct snap_sum *sum)
{
	struct stream_source *s = c->source;
	struct mp_span records;
	struct record r;
	int error = read_entries(s, 1, &records);

	if (error == 0)
		error = take_entry(s, 1, &records, &r);
	if (error == 0)
		error = stream_backup_first_state(&r, &c->content, sum);
	return error < 0 ? report(s, error) : write_part(c, BACKUP_BASE, 0);
}

static int
write_base(struct copy *c)
{
	struct stream_source *s = c->source;
	struct snap_sum sum = {.blocks = 0};
	int status;

	c->entry.part = BACKUP_BASE;
	c->next = s->base > 0 ? s->base + 1 : 2;
	status = s->base > 0 ? backup_write_snapshot(c->writer, &c->entry,
				   &s->in, NULL, NULL, &sum)
			     : write_first_state(c, &sum);
	s->in.copy = NULL;
	(void)XXH3_128bits_update(c->hash, sum.id, sizeof(sum.id));
	return status;
}

/* Copy the entries of one response.  Lower `last` if the log must end. */
static int
write_some_entries(struct copy *c, const struct stream_cut *cut)
{
	struct stream_source *s = c->source;
	const uint64_t first = c->next;
	struct mp_span records = mp_span(NULL, 0);
	struct record r;
	int error = read_entries(s, first, &records);

	while (error == 0 && records.len > 0 && c->next <= s->last &&
	       (error = take_entry(s, c->next, &records, &r)) == 0)
		if (stream_cut_copy(cut, s->mark, &r, &c->content))
			c->next++;
		else
			s->last = c->next - 1;
	if (error < 0 || c->next == first)
		return report(s, error);
	return write_part(c, BACKUP_LOG, first);
}

static int
write_group(struct copy *c, const struct stream_cut *cut)
{
	struct stream_source *s = c->source;
	const uint64_t first_base = s->base;
	int status = report(s, wait_for_log(s));

	/* A later base may lack records that the state at `last` needs. */
	if (status == TOOL_OK && s->base != first_base)
		status = report(s, report_deleted(s));
	if (status == TOOL_OK)
		status = write_head(c);
	if (status == TOOL_OK)
		status = write_base(c);
	while (status == TOOL_OK && c->next <= s->last)
		status = write_some_entries(c, cut);
	return status == TOOL_OK ? write_part(c, BACKUP_END, c->next) : status;
}

int
stream_source_save(struct stream_source *s, const struct stream_cut *cut,
    struct backup_writer *w, const struct backup_entry *group)
{
	struct copy c = {.source = s,
	    .writer = w,
	    .entry = *group,
	    .hash = XXH3_createState()};
	XXH128_canonical_t id;
	int status;

	if (c.hash == NULL)
		return snaptool_fail(-ENOMEM, "output", NULL);
	(void)XXH3_128bits_reset(c.hash);
	mp_buf_init(&c.content);
	meter_begin("save", 0);
	status = write_group(&c, cut);
	meter_end();
	XXH128_canonicalFromHash(&id, XXH3_128bits_digest(c.hash));
	backup_note(&w->list, group, id.digest);
	(void)XXH3_freeState(c.hash);
	mp_buf_release(&c.content);
	return status;
}
