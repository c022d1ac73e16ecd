/*
 * save_stream.c - copy a stream group from a running server to a backup.
 */
#include "raftsnap/save/save_stream.h"

#include <sys/param.h>

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/backup_writer.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/io/server_snapshot.h"
#include "raftsnap/save/stream_cut.h"
#include "raftsnap/state/stream_backup.h"

#define POLL_MS 20 /* pause while the server catches up */
#define READ_TRIES 3
#define READ_PAUSE_MS 250 /* lets the server repair a segment */
#define COPIES_MAX 4	  /* attempts to copy a group, each with a later base */
#define PIECE_LEN 65536
#define LONG_LINK_MS 10		 /* shortest round trip of a long link */
#define LONG_READ_LEN (4u << 20) /* per request; the default is 1 MiB */
#define QUICK_PARTS 16	  /* a quick read takes this part of the time limit */
#define QUICK_MS_MAX 2000 /* a long read must not outlast the server's hold */
#define TELLING_LEN_MIN (512u << 10) /* less is quick on a slow link, too */

struct stream_source {
	struct tool_input in;
	char number[12];
	uint64_t hold_id;
	uint64_t hold_after; /* the backup may need all later entries */
	uint64_t mark, last; /* see stream_cut.h */
	/* from the last response to backup.hold */
	uint64_t base, applied;
	uint64_t level;
	struct mp_buf config;
	/* the bases in the first response, and the highest in any response */
	uint64_t first_base, base_max;
	/* about the link to the current server */
	uint64_t round_trip_ms; /* of the quickest backup.hold */
	bool was_quick;		/* the last backup.read that was not short */
	bool refuses_long_reads;
};

/* A copy in progress. */
struct copy {
	struct stream_source *source;
	const struct stream_cut *cut;
	struct backup_writer *writer;
	struct backup_entry entry;
	struct stream_backup state; /* after the entries that were written */
	uint64_t base_min;
	uint64_t level; /* of the group, at or after the last entry */
	struct mp_buf base;
	uint8_t base_id[SNAP_ID_LEN];
	XXH3_state_t *hash;
};

/* A step that any server can do.  It returns an exit status. */
typedef int source_step(struct stream_source *, void *ctx);

/* ---- requests ------------------------------------------------------------ */

static int
report(const struct stream_source *s, int error)
{
	return error < 0 ? snaptool_input_fail(&s->in, error, NULL) : TOOL_OK;
}

static int
call_hold(struct stream_source *s, bool releases, struct mp_map *m)
{
	const uint64_t begun_ms = mono_ms();
	struct mp_buf b;
	int error;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "id", s->hold_id);
	mp_put_kv_u64(&b, "base_max", s->hold_after);
	mp_put_kv_bool(&b, "release", releases);
	error = download_call(s->in.remote, "backup.hold", &b, m);
	s->round_trip_ms = MIN(s->round_trip_ms, mono_ms() - begun_ms);
	mp_buf_release(&b);
	return error;
}

static int
hold_log(struct stream_source *s)
{
	struct mp_span config;
	struct mp_cur cur;
	struct mp_map m;
	const int error = call_hold(s, false, &m);

	if (error < 0)
		return error;
	if (mp_get_u64(&m, "base", &s->base) < 0 ||
	    mp_get_u64(&m, "level", &s->level) < 0 ||
	    mp_get_u64(&m, "applied", &s->applied) < 0 ||
	    mp_get(&m, "config", &cur) < 0 || mp_read_raw(&cur, &config) < 0)
		return download_set_error(s->in.remote, TOOL_PROTOCOL,
		    "invalid response to 'backup.hold'");
	if (s->base > s->base_max)
		s->base_max = s->base;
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

/* Hold the log, and wait until the server has the last entry. */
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
	return error;
}

/*
 * Send backup.read.  On a long link, ask for more bytes per round trip.  Repeat
 * the request without that option after an error, because the response may be
 * too long for the server or the link.
 */
static int
call_read(struct stream_source *s, uint64_t from, struct mp_map *m)
{
	const bool is_long = s->round_trip_ms >= LONG_LINK_MS && s->was_quick &&
			     !s->refuses_long_reads;
	const uint64_t begun_ms = mono_ms();
	struct mp_span records;
	struct mp_buf b;
	int error;

	mp_buf_init(&b);
	mp_put_array(&b, 2 + is_long);
	mp_put_u64(&b, from);
	mp_put_u64(&b, s->last);
	if (is_long) {
		mp_put_map(&b, 1);
		mp_put_kv_u64(&b, "bytes", LONG_READ_LEN);
	}
	error = download_call(s->in.remote, "backup.read", &b, m);
	mp_buf_release(&b);
	if (error < 0 ||
	    mono_ms() - begun_ms >=
		MIN(snaptool.timeout_ms / QUICK_PARTS, QUICK_MS_MAX))
		s->was_quick = false;
	else if (mp_get_bytes(m, "records", &records, SIZE_MAX) == 0 &&
		 records.len >= TELLING_LEN_MIN)
		s->was_quick = true;
	if (error == 0 || !is_long || snaptool_signal != 0)
		return error;
	s->refuses_long_reads = download_status(s->in.remote) != TOOL_NO;
	return call_read(s, from, m);
}

/* Read some entries from `from` on.  They are valid until the next request. */
static int
read_entries(struct stream_source *s, uint64_t from, struct mp_span *records)
{
	unsigned tries = 0;
	struct mp_map m;
	int error;

	if (snaptool_signal != 0)
		return -EINTR;
	/* A read fails if its segment has just moved, or is being repaired. */
	while ((error = call_read(s, from, &m)) < 0 &&
	       download_status(s->in.remote) == TOOL_NO && ++tries < READ_TRIES)
		(void)poll(NULL, 0, tries > 1 ? READ_PAUSE_MS : 0);
	if (error < 0 && download_status(s->in.remote) == TOOL_NO) {
		(void)hold_log(s); /* the base may have moved */
		return report_deleted(s);
	}
	if (error < 0)
		return error;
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

static int
choose_server(struct stream_source *s)
{
	uint64_t index, rev;
	/* This read finds a server that is in contact with a leader. */
	const int error = download_index(s->in.remote, &index, &rev);

	s->round_trip_ms = UINT64_MAX;
	s->was_quick = s->refuses_long_reads = false;
	return report(s, error < 0 ? error : download_stay(s->in.remote));
}

/*
 * Run a step until it succeeds on some server.  A server that has failed in an
 * earlier step gets another chance, because its damage may be elsewhere.
 */
static int
run_step(struct stream_source *s, source_step *step, void *ctx)
{
	int status = step(s, ctx);

	download_forget_failures(s->in.remote);
	while (download_fail_over(s->in.remote, status)) {
		status = choose_server(s);
		if (status != TOOL_OK)
			continue;
		/* A server that has lost its base can still send entries. */
		(void)wait_for_log(s);
		status = step(s, ctx);
	}
	return status;
}

static int
hold_step(struct stream_source *s, void *ctx)
{
	(void)ctx;
	return report(s, hold_log(s));
}

static int
index_step(struct stream_source *s, void *index)
{
	uint64_t rev;

	return report(s, download_index(s->in.remote, index, &rev));
}

int
stream_source_open(uint32_t group, struct stream_source **out)
{
	struct stream_source *s = calloc(1, sizeof(*s));
	int status;

	if (s == NULL)
		return snaptool_fail(-ENOMEM, snaptool.server, NULL);
	s->in = (struct tool_input){.name = snaptool.server, .fd = -1};
	(void)snprintf(s->number, sizeof(s->number), "%u", group);
	mp_buf_init(&s->config);
	s->hold_after = UINT64_MAX;
	/* Without random numbers, the ID 0 selects a shared hold. */
	(void)getrandom(&s->hold_id, sizeof(s->hold_id), 0);
	status = download_new(snaptool.server, s->number, &s->in.remote);
	if (status == TOOL_OK)
		do {
			status = choose_server(s);
			if (status == TOOL_OK)
				status = hold_step(s, NULL);
		} while (download_fail_over(s->in.remote, status));
	s->first_base = s->hold_after = s->base;
	if (status == TOOL_OK)
		*out = s;
	else
		stream_source_close(s);
	return status;
}

void
stream_source_close(struct stream_source *s)
{
	struct mp_map unused;

	if (s == NULL)
		return;
	/* Do not wait for a server that has failed: its hold expires. */
	if (s->in.remote != NULL && snaptool_signal == 0 &&
	    download_status(s->in.remote) == TOOL_OK)
		(void)call_hold(s, true, &unused);
	snaptool_close(&s->in);
	mp_buf_release(&s->config);
	free(s);
}

int
stream_source_mark(struct stream_source *s)
{
	return run_step(s, index_step, &s->mark);
}

int
stream_source_limit(struct stream_source *s)
{
	return run_step(s, index_step, &s->last);
}

void
stream_source_hold(struct stream_source *s)
{
	(void)run_step(s, hold_step, NULL);
}

/* ---- the base ------------------------------------------------------------ */

/* Make the state after entry 1, for a server that has its whole log. */
static int
make_first_state(struct stream_source *s, struct mp_buf *file)
{
	struct mp_span records = mp_span(NULL, 0);
	struct snap_sum sum;
	struct record r;
	int error = read_entries(s, 1, &records);

	if (error == 0)
		error = take_entry(s, 1, &records, &r);
	return error < 0 ? error : stream_backup_first_state(&r, file, &sum);
}

static int
fetch_base(struct stream_source *s, struct mp_buf *file)
{
	int64_t n;

	do {
		uint8_t *room = mp_buf_reserve(file, PIECE_LEN);

		n = room != NULL ? snaptool_get(&s->in, room, PIECE_LEN)
				 : -ENOMEM;
		if (n > 0)
			file->len += (size_t)n;
	} while (n > 0);
	return (int)n;
}

static int64_t
get_from_span(void *span, void *buf, size_t len)
{
	struct mp_span *rest = span;
	const size_t n = len < rest->len ? len : rest->len;

	memcpy(buf, rest->p, n);
	*rest = mp_span(rest->p + n, rest->len - n);
	return (int64_t)n;
}

static int
load_base(struct copy *c)
{
	struct mp_span rest = mp_span(c->base.data, c->base.len);
	struct errtext et = {"wrong digest"}, why;
	struct snap_reader *r = NULL;
	struct snap_sum sum;
	int error = snap_reader_new(get_from_span, &rest, &r, &et);

	if (error == 0)
		error = stream_backup_load(&c->state, r, &sum, &et);
	/* Damage is the likely cause of a state that does not load. */
	if (error < 0 && r != NULL) {
		(void)snap_reader_finish(r, NULL, &et);
		error =
		    snap_check_level(snap_reader_meta(r)->level, error, &et);
	}
	snap_reader_free(r);
	if (error == 0) {
		memcpy(c->base_id, sum.id, SNAP_ID_LEN);
		return TOOL_OK;
	}
	(void)errtext(&why, error,
	    "cannot load the snapshot before the log: %.200s",
	    error == -EBADMSG || error == -EPROTO ? et.text : strerror(-error));
	return snaptool_fail(error, c->source->in.name, why.text);
}

/*
 * Get the server's base, and load it.  Write nothing yet, so that another
 * server can replace a damaged base.
 */
static int
base_step(struct stream_source *s, void *copy)
{
	struct copy *c = copy;
	int status, error = wait_for_log(s);

	mp_buf_reset(&c->base);
	/* A base after the mark has entries that stream_cut_copy() must see. */
	if (error == 0 && (s->base < c->base_min || s->base > s->mark))
		error = report_deleted(s);
	if (error == 0)
		error = s->base > 0 ? fetch_base(s, &c->base)
				    : make_first_state(s, &c->base);
	if (error < 0)
		return report(s, error);
	stream_backup_close(&c->state);
	status = stream_backup_init(&c->state, &s->in, c->entry.group);
	/* A later base may lack records that the state at `last` needs. */
	c->state.limit = s->base > s->first_base ? s->applied : s->last;
	c->level = s->level;
	c->state.is_opaque = s->level > FSM_LEVEL_LAST;
	return status == TOOL_OK ? load_base(c) : status;
}

/* ---- the copy ------------------------------------------------------------ */

static int
write_part(struct copy *c, enum backup_part part, uint64_t index,
    const struct mp_buf *content)
{
	c->entry.part = part;
	c->entry.index = index;
	if (part == BACKUP_BASE)
		(void)XXH3_128bits_update(c->hash, c->base_id, SNAP_ID_LEN);
	else if (content->len > 0)
		(void)XXH3_128bits_update(c->hash, content->data, content->len);
	return backup_write_entry(c->writer, &c->entry, content);
}

static int
write_head(struct copy *c)
{
	const struct stream_source *s = c->source;
	struct mp_buf *head = &c->state.head;
	uint8_t nonce[SNAP_ID_LEN];

	if (getrandom(nonce, sizeof(nonce), 0) != sizeof(nonce))
		return snaptool_fail(
		    -EIO, "output", "cannot get random numbers");
	mp_put_map(head, 3);
	mp_put_kv_bin(head, "nonce", nonce, sizeof(nonce));
	mp_put_kv_u64(head, "limit", s->last);
	mp_put_kv_bin(head, "config", s->config.data, s->config.len);
	return write_part(c, BACKUP_HEAD, 0, head);
}

static uint64_t
next_index(const struct copy *c)
{
	return c->state.meta.index + 1;
}

/* Get the entries of one response.  Lower `last` if the log must end. */
static int
entries_step(struct stream_source *s, void *copy)
{
	struct copy *c = copy;
	struct mp_buf *entries = &c->state.entries;
	struct mp_span records = mp_span(NULL, 0);
	uint64_t next = next_index(c);
	struct record r;
	int error = read_entries(s, next, &records);

	mp_buf_reset(entries);
	while (error == 0 && records.len > 0 && next <= s->last &&
	       (error = take_entry(s, next, &records, &r)) == 0)
		if (stream_cut_copy(c->cut, s->mark, &r, entries))
			next++;
		else
			s->last = next - 1;
	return report(s, entries->failed ? -ENOMEM : error);
}

static int
write_some_entries(struct copy *c)
{
	const uint64_t first = next_index(c);
	int status = run_step(c->source, entries_step, c);

	if (status != TOOL_OK || c->state.entries.len == 0)
		return status;
	status = stream_backup_apply(&c->state);
	return status == TOOL_OK
		   ? write_part(c, BACKUP_LOG, first, &c->state.entries)
		   : status;
}

/*
 * Return true if the last state needs no entry up to the base.  Without the
 * state, rely on the servers: the first base had all records of the state at
 * that time, and a later base has those of the state at `limit`.
 */
static bool
has_records(const struct copy *c)
{
	const struct stream_backup *b = &c->state;

	if (!b->is_opaque)
		return stream_backup_has_records(b);
	return b->base == 1 || b->base <= c->source->first_base ||
	       b->meta.index == b->limit;
}

static void
warn_of_unchecked(const struct copy *c)
{
	fprintf(stderr,
	    "raftsnap: stream group '%s' has feature level %llu, so this "
	    "version has saved it without checking its entries: verify and "
	    "restore the backup with version 1.%llu or later\n",
	    c->entry.name, (unsigned long long)c->level,
	    (unsigned long long)c->level);
}

static int
write_end(struct copy *c)
{
	if (!has_records(c))
		return report(c->source, report_deleted(c->source));
	return write_part(c, BACKUP_END, next_index(c), &(struct mp_buf){0});
}

/*
 * Write the group.  If no server could send an entry, but one has a base after
 * that entry, raise base_min.
 */
static int
write_group(struct copy *c)
{
	struct stream_source *s = c->source;
	int status = run_step(s, base_step, c);

	if (status != TOOL_OK)
		return status;
	s->last = c->state.limit;
	(void)XXH3_128bits_reset(c->hash);
	status = write_head(c);
	if (status == TOOL_OK)
		status = write_part(c, BACKUP_BASE, 0, &c->base);
	while (status == TOOL_OK && next_index(c) <= s->last)
		status = write_some_entries(c);
	if (status != TOOL_OK && s->base_max >= next_index(c))
		c->base_min = next_index(c);
	return status == TOOL_OK ? write_end(c) : status;
}

/* Write the group, and begin again if only a later base can succeed. */
static int
write_with_any_base(struct copy *c)
{
	struct tool_output *out = c->writer->out;

	output_mark(out);
	for (unsigned copies = 1;; copies++) {
		const uint64_t base_min = c->base_min;
		const int status = write_group(c);

		if (c->base_min == base_min || copies == COPIES_MAX ||
		    snaptool_signal != 0 || !output_rewind(out))
			return status;
		fprintf(stderr,
		    "raftsnap: copying group '%s' again, without the entries "
		    "that a server has deleted\n",
		    c->entry.name);
	}
}

int
stream_source_save(struct stream_source *s, const struct stream_cut *cut,
    struct backup_writer *w, const struct backup_entry *group)
{
	struct copy c = {.source = s,
	    .cut = cut,
	    .writer = w,
	    .entry = *group,
	    .hash = XXH3_createState()};
	XXH128_canonical_t id;
	int status;

	if (c.hash == NULL)
		return snaptool_fail(-ENOMEM, "output", NULL);
	meter_begin("save", 0);
	status = write_with_any_base(&c);
	meter_end();
	if (status == TOOL_OK) {
		XXH128_canonicalFromHash(&id, XXH3_128bits_digest(c.hash));
		backup_note(&w->list, group, id.digest);
		if (c.state.is_opaque)
			warn_of_unchecked(&c);
	}
	(void)XXH3_freeState(c.hash);
	stream_backup_close(&c.state);
	mp_buf_release(&c.base);
	return status;
}
