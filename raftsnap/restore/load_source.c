/*
 * load_source.c - read the topics of a backup, for raftsnap load.
 */
#include "raftsnap/restore/load_source.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/stream/streamcopy.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/write_file.h"
#include "raftsnap/io/backup_groups.h"
#include "raftsnap/state/stream_backup.h"
#include "raftwal/log/record.h"

#define NO_ENTRY UINT64_MAX

/* The head of an entry in the temporary file.  Method and params follow. */
struct spooled {
	uint64_t next; /* position of the next entry of the segment */
	uint64_t copy; /* index of the stream.copy that contains it, or 0 */
	uint64_t group, index, stamp;
	uint32_t method_len, params_len;
};

/* The entries of a segment, by their positions in the file. */
struct chain {
	uint64_t first, last;
	uint64_t bytes; /* as streamcopy_bytes() counts them; 0: no entry */
};

struct source_chains {
	const struct stream_part *part;
	struct chain *chain; /* one for each mark */
};

static int
fail_memory(const struct load_source *s)
{
	return snaptool_fail(-ENOMEM, s->name, NULL);
}

static int
fail_content(const struct load_source *s)
{
	return snaptool_fail(-EBADMSG, s->name,
	    "the backup does not contain all records that its state lists");
}

static bool
is_wanted(const struct load_source *s, const struct source_group *g,
    struct mp_span topic)
{
	return s->topic != NULL ? mp_span_eq(topic, s->topic) : g->is_selected;
}

const struct source_group *
source_group(const struct load_source *s, uint32_t id)
{
	const struct source_group *g = s->groups;

	while (g != NULL && g->id != id)
		g = g->next;
	return g;
}

/* ---- group 1 ------------------------------------------------------------- */

/* Run a query, release its params, and point the cursor to the result. */
static int
query_first(struct load_source *s, const char *method, struct mp_buf *params,
    struct mp_cur *result)
{
	struct wire_error err = {.status = WIRE_OK};
	enum wire_status st = WIRE_BUG;

	mp_buf_reset(&s->reply);
	if (!params->failed)
		st = kv_ops.query(s->first.fsm, mp_span(method, strlen(method)),
		    mp_span(params->data, params->len), &s->reply, &err);
	mp_buf_release(params);
	*result = mp_cur(s->reply.data, s->reply.len);
	return st != WIRE_OK || s->reply.failed
		   ? snaptool_fail(-ENOMEM, s->name, err.message)
		   : TOOL_OK;
}

int
source_get(struct load_source *s, struct own_key key, struct topic_key *k)
{
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	int status;

	*k = (struct topic_key){.rev = 0};
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, key.text, key.len);
	status = query_first(s, "get", &b, &c);
	if (status == TOOL_OK && mp_read_mapping(&c, &m) == 0) {
		(void)mp_get_bytes(&m, "value", &k->value, SIZE_MAX);
		(void)mp_get_u64(&m, "mod_rev", &k->rev);
		(void)mp_get_u64(&m, "create_rev", &k->create_rev);
	}
	return status;
}

/* Replace *key by the key of the next record, or by an empty one. */
static int
next_record(struct load_source *s, struct own_key *key)
{
	struct mp_span next = {NULL, 0};
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;
	int status;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, REGISTRY_TOPICS);
	mp_put_map(&b, 2);
	mp_put_kv_bin(&b, "after", key->text, key->len);
	mp_put_kv_u64(&b, "limit", 1);
	status = query_first(s, "list", &b, &c);
	if (status == TOOL_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get(&m, "records", &c) == 0 && mp_read_array(&c, &count) == 0 &&
	    count > 0 && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_bytes(&m, "key", &next, sizeof(key->text)) < 0)
		status = snaptool_fail(
		    -EBADMSG, s->name, "the name of a topic is too long");
	*key = own_key_add(own_key(""), next);
	return status;
}

int
source_each_record(struct load_source *s, source_name_cb *cb, void *ctx)
{
	struct own_key key = own_key(REGISTRY_TOPICS);
	int status = next_record(s, &key);

	while (status == TOOL_OK && key.len > 0) {
		status = cb(
		    own_key_rest(mp_span(key.text, key.len), REGISTRY_TOPICS),
		    ctx);
		if (status == TOOL_OK)
			status = next_record(s, &key);
	}
	return status;
}

/*
 * End the open transactions as a restored cluster would: commit those that
 * group 1 has committed, and abort the others.
 */
static int
end_transactions(struct load_source *s, const struct source_group *g)
{
	struct fsm *f = g->fsm;

	for (uint32_t i = 0; i < f->txns;) {
		const struct stream_txn *t = f->txn[i];
		const struct own_key owner =
		    own_key_add(own_key(""), mp_span(t->owner, t->len));
		struct stream_args a = {.topic = mp_span(owner.text, owner.len),
		    .offset = t->number};
		struct topic_key note;
		int status;

		if (!t->is_open) {
			i++;
			continue;
		}
		status = source_get(
		    s, transaction_note_key(g->id, t->number), &note);
		if (status != TOOL_OK)
			return status;
		a.commit = mp_span_compare(
			       own_key_rest(note.value, TRANSACTION_COMMIT),
			       a.topic) == 0;
		if (streamtxn_end(f, &a) < 0)
			return fail_memory(s);
		i = streamtxn_search(f, a.topic) + 1;
	}
	return TOOL_OK;
}

/* ---- first pass: the backup ---------------------------------------------- */

static void
spool_entry(struct load_source *s, const struct source_group *g,
    const struct stream_original *o, uint64_t copy)
{
	const struct fsm_command *c = &o->entry;
	const struct spooled head = {.next = NO_ENTRY,
	    .copy = copy,
	    .group = g->id,
	    .index = c->index,
	    .stamp = c->stamp,
	    .method_len = (uint32_t)c->method.len,
	    .params_len = (uint32_t)c->params.len};

	if (!is_wanted(s, g, o->args.topic))
		return;
	mp_put_raw(&s->buffer, &head, sizeof(head));
	mp_put_raw(&s->buffer, c->method.p, c->method.len);
	mp_put_raw(&s->buffer, c->params.p, c->params.len);
}

static void
spool_record(
    struct load_source *s, const struct source_group *g, const struct record *r)
{
	struct stream_original o = {
	    .entry = {.index = r->index, .stamp = r->stamp}};
	struct mp_cur c = mp_cur(r->payload, r->len);

	if (r->kind != RECORD_COMMAND ||
	    mp_read_bytes(&c, &o.entry.method) < 0 ||
	    mp_read_raw(&c, &o.entry.params) < 0)
		return;
	if (streamcopy_open(&o.entry, &c))
		while (streamcopy_next(&c, &o))
			spool_entry(s, g, &o, r->index);
	else if (streamcopy_parse(&o))
		spool_entry(s, g, &o, 0);
}

static int
spool_entries(struct load_source *s, const struct source_group *g,
    const struct mp_buf *entries)
{
	struct record r;
	int error;

	mp_buf_reset(&s->buffer);
	for (size_t at = 0; at < entries->len;) {
		at += record_decode(entries->data + at, &r);
		spool_record(s, g, &r);
	}
	if (s->buffer.failed)
		return fail_memory(s);
	error = snaptool_write(s->fd, s->buffer.data, s->buffer.len);
	s->file_len += s->buffer.len;
	return error < 0 ? snaptool_temp_fail(error) : TOOL_OK;
}

static int
read_stream_group(
    struct load_source *s, struct tool_input *in, struct snap_sum *sum)
{
	struct source_group *g = calloc(1, sizeof(*g));
	struct stream_backup b;
	char number[12];
	int status;

	if (g == NULL)
		return fail_memory(s);
	g->id = in->entry.group;
	memcpy(g->name, in->entry.name, sizeof(g->name));
	(void)snprintf(number, sizeof(number), "%u", g->id);
	g->is_selected = s->group != NULL && (strcmp(s->group, g->name) == 0 ||
						 strcmp(s->group, number) == 0);
	g->next = s->groups;
	s->groups = g;
	status = stream_backup_open(in, &b);
	while (status == TOOL_OK && in->entry.part != BACKUP_END) {
		status = stream_backup_next(&b);
		if (status == TOOL_OK)
			status = spool_entries(s, g, &b.entries);
	}
	*sum = b.sum;
	g->fsm = b.fsm;
	b.fsm = NULL;
	stream_backup_close(&b);
	return status == TOOL_OK ? end_transactions(s, g) : status;
}

static int
read_group_cb(void *ctx, struct tool_input *in, struct snap_sum *sum)
{
	struct load_source *s = ctx;
	const bool is_first = in->entry.group == BACKUP_FIRST;
	struct state keys;
	int status;

	if (backup_at_stream(in)) {
		if (is_first)
			return backup_fail(in, -EBADMSG);
		meter_begin("read", 0);
		status = read_stream_group(s, in, sum);
		meter_end();
	} else {
		status = state_read(in, &keys);
		*sum = keys.sum;
		if (status == TOOL_OK && is_first)
			s->first = keys;
		else if (status == TOOL_OK)
			state_release(&keys);
	}
	if (status == TOOL_OK)
		s->hash = digest_of_u64(
		    (uint64_t[]){s->hash, digest_of(sum->id, SNAP_ID_LEN).lo},
		    2)
			      .lo;
	return status;
}

/* ---- second pass: the temporary file ------------------------------------- */

static int
read_at(const struct load_source *s, void *buf, size_t len, uint64_t at)
{
	for (size_t done = 0; done < len;) {
		const ssize_t n = pread(s->fd, (uint8_t *)buf + done,
		    len - done, (off_t)(at + done));

		if (n <= 0)
			return snaptool_temp_fail(n < 0 ? -errno : -EIO);
		done += (size_t)n;
	}
	return TOOL_OK;
}

static int
read_spooled(struct load_source *s, uint64_t at, struct spooled *head,
    struct stream_original *o)
{
	int status = read_at(s, head, sizeof(*head), at);
	uint8_t *p;
	size_t len;

	if (status != TOOL_OK || snaptool_signal != 0)
		return status != TOOL_OK ? status : TOOL_IO;
	len = (size_t)head->method_len + head->params_len;
	mp_buf_reset(&s->buffer);
	p = mp_buf_reserve(&s->buffer, len);
	if (p == NULL)
		return fail_memory(s);
	status = read_at(s, p, len, at + sizeof(*head));
	o->entry = (struct fsm_command){.index = head->index,
	    .stamp = head->stamp,
	    .method = mp_span(p, head->method_len),
	    .params = mp_span(p + head->method_len, head->params_len)};
	return status == TOOL_OK && !streamcopy_parse(o)
		   ? snaptool_temp_fail(-EIO)
		   : status;
}

static int
compare_parts(const void *x, const void *y)
{
	const uintptr_t a = (uintptr_t)((const struct source_chains *)x)->part;
	const uintptr_t b = (uintptr_t)((const struct source_chains *)y)->part;

	return (a > b) - (a < b);
}

/* Return the chain of a mark in a wanted partition. */
static struct chain *
find_chain(const struct load_source *s, const struct stream_part *p,
    const struct stream_mark *m)
{
	const struct source_chains key = {.part = p};
	const struct source_chains *found =
	    bsearch(&key, s->part, s->parts, sizeof(key), compare_parts);

	return found->chain + (m - p->mark);
}

static int
add_chains(struct load_source *s, const struct stream_topic *t)
{
	struct source_chains *all = array_grow(
	    s->part, &s->parts_cap, s->parts + t->parts, sizeof(*all));

	if (all == NULL)
		return fail_memory(s);
	s->part = all;
	for (uint32_t i = 0; i < t->parts; i++) {
		struct chain *chain =
		    calloc(t->part[i]->marks + 1, sizeof(*chain));

		if (chain == NULL)
			return fail_memory(s);
		all[s->parts++] = (struct source_chains){t->part[i], chain};
	}
	return TOOL_OK;
}

/* Add an entry to its segment, if the segment is read from this place. */
static int
link_entry(struct load_source *s, uint64_t at, const struct spooled *head,
    const struct stream_original *o)
{
	const struct fsm *f = source_group(s, (uint32_t)head->group)->fsm;
	const struct stream_part *p =
	    stream_part(stream_topic(f, o->args.topic), o->args.partition);
	struct stream_list list;
	const struct stream_mark *m = streamcopy_find(p, o, &list);
	struct chain *chain;

	if (m == NULL || list.kind == LIST_RUN || m->copy != head->copy)
		return TOOL_OK;
	chain = find_chain(s, p, m);
	errno = EIO;
	if (chain->bytes == 0)
		chain->first = at;
	else if (pwrite(s->fd, &at, sizeof(at), (off_t)chain->last) !=
		 sizeof(at))
		return snaptool_temp_fail(-errno);
	chain->last = at;
	chain->bytes += head->params_len + ENTRY_EXTRA;
	return TOOL_OK;
}

static bool
has_all_records(const struct source_chains *c)
{
	const struct stream_part *p = c->part;
	const struct stream_list dirty = streamcopy_list(p, LIST_DIRTY);

	for (uint32_t i = 0; i < p->marks; i++)
		if (i < p->clean.pieces
			? c->chain[i].bytes == 0
			: c->chain[i].bytes !=
			      streamcopy_bytes(&dirty, &p->mark[i]))
			return false;
	return true;
}

static int
link_entries(struct load_source *s)
{
	int status = TOOL_OK;

	for (const struct source_group *g = s->groups; g != NULL; g = g->next)
		for (uint32_t i = 0; i < g->fsm->topics; i++) {
			const struct stream_topic *t = g->fsm->topic[i];

			if (status == TOOL_OK &&
			    is_wanted(s, g, mp_span(t->name, t->len)))
				status = add_chains(s, t);
		}
	if (status != TOOL_OK || s->parts == 0)
		return status;
	qsort(s->part, s->parts, sizeof(s->part[0]), compare_parts);
	for (uint64_t at = 0; at < s->file_len;) {
		struct stream_original o;
		struct spooled head;

		status = read_spooled(s, at, &head, &o);
		if (status == TOOL_OK)
			status = link_entry(s, at, &head, &o);
		if (status != TOOL_OK)
			return status;
		at += sizeof(head) + head.method_len + head.params_len;
	}
	for (size_t i = 0; i < s->parts; i++)
		if (!has_all_records(&s->part[i]))
			return fail_content(s);
	return TOOL_OK;
}

int
source_read(struct load_source *s, struct tool_input *in)
{
	int status;

	s->name = in->name;
	s->fd = snaptool_temp_file();
	if (s->fd < 0)
		return snaptool_temp_fail(s->fd);
	status = backup_walk(in, read_group_cb, s);
	if (status == TOOL_OK && s->first.fsm == NULL)
		return backup_fail(in, -EBADMSG);
	return status == TOOL_OK ? link_entries(s) : status;
}

void
source_release(struct load_source *s)
{
	while (s->groups != NULL) {
		struct source_group *g = s->groups;

		s->groups = g->next;
		if (g->fsm != NULL)
			stream_ops.free(g->fsm);
		free(g);
	}
	for (size_t i = 0; i < s->parts; i++)
		free(s->part[i].chain);
	free(s->part);
	if (s->first.fsm != NULL)
		state_release(&s->first);
	if (s->name != NULL && s->fd >= 0)
		(void)close(s->fd);
	mp_buf_release(&s->buffer);
	mp_buf_release(&s->reply);
}

/* ---- batches ------------------------------------------------------------- */

/* Describe an entry that follows the offset `next`.  False: it was aborted. */
static bool
describe_batch(const struct fsm *f, const struct stream_part *p,
    const struct stream_original *o, uint64_t next, struct source_batch *b)
{
	const struct stream_args *a = &o->args;
	const bool is_piece = a->method == STREAM_REWRITE;

	*b = (struct source_batch){.offset = is_piece ? a->offset : next,
	    .count = a->count,
	    .time = is_piece || (a->given & STREAM_HAS_TIME) != 0
			? a->time
			: stream_wall_time(f, o->entry.index, o->entry.stamp),
	    .is_values = a->method == STREAM_APPEND_VALUES,
	    .is_compacted = is_piece || a->compacted != 0,
	    .data = a->method == STREAM_APPEND_VALUES ? a->raw : a->data};
	if (is_piece)
		return a->data.len > 0;
	return a->aborted == 0 &&
	       (a->transaction == 0 || !streamtxn_is_aborted(p, a, next));
}

int
source_each_batch(struct load_source *s, const struct source_group *g,
    const struct stream_part *p, uint64_t from, source_batch_cb *cb, void *ctx)
{
	const struct stream_mark *m = stream_mark(p, from);

	if (p->marks == 0)
		return TOOL_OK;
	for (m = m != NULL ? m : p->mark; m < p->mark + p->marks; m++) {
		uint64_t next = m->offset, at = find_chain(s, p, m)->first;

		while (at != NO_ENTRY) {
			struct stream_original o = {0};
			struct source_batch b;
			struct spooled head;
			int status = read_spooled(s, at, &head, &o);

			if (status != TOOL_OK)
				return status;
			if (describe_batch(g->fsm, p, &o, next, &b) &&
			    b.offset + b.count > from)
				status = cb(&b, ctx);
			if (status != TOOL_OK)
				return status;
			next = b.offset + b.count;
			at = head.next;
		}
	}
	return TOOL_OK;
}
