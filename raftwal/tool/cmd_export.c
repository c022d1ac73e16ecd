/*
 * cmd_export.c - raftwal export: print the operations in the log as JSON, or as
 * a history for 'loadgen check'.
 *
 * A history contains only writes.  The writes do not overlap in time, and have
 * the same order as in the log.  If the result of a write depends on the state
 * of the store, its outcome is unknown (event type "info").  If an 'incr'
 * operation changed a key, the key is omitted, because its values cannot be
 * calculated without the state of the store.  If a session contains the same
 * write twice, the second one is omitted, because it had no effect.
 *
 * The state machine decodes the commands.  A warning counts those with a write
 * that the history cannot express.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/mp.h"

#include "raftctl/lib/base/time_units.h"
#include "raftd/fsm/kv/args/txnargs.h"
#include "raftd/fsm/kv/kv.h"
#include "raftwal/repair/directory_info.h"
#include "raftwal/tool/show/print.h"
#include "raftwal/tool/show/select_records.h"
#include "raftwal/tool/skipped.h"
#include "raftwal/tool/waltool.h"

/*
 * Times are printed in ns.  JSON numbers are exact below 2^53, and 2^53 ns is
 * more than 100 days.
 */

/*
 * A set of hashes with open addressing.  0 marks a free slot and is never a
 * hash.
 */
struct hashes {
	uint64_t *slot;
	size_t cap, count;
};

struct export
{
	struct tool *tool;
	struct facts facts;
	/* first pass: fill `counters` with the keys that 'incr' changed */
	bool counting;
	struct hashes counters;
	struct hashes seen; /* hashes of the session writes seen so far */
	uint64_t event, process;
	/* timestamp of the first write; times in the history are relative to
	 * it */
	uint64_t stamp;
	/* entries with an omitted write: their number, the first, the last */
	uint64_t omitted, first_omitted, last_omitted;
};

static uint64_t
hash(uint64_t h, const void *data, size_t len)
{
	const uint8_t *p = data;

	for (size_t i = 0; i < len; i++)
		h = (h ^ p[i]) * 1099511628211u;
	h ^= h >> 29;
	return h == 0 ? 1 : h;
}

static bool
hashes_has(const struct hashes *h, uint64_t x)
{
	if (h->cap == 0)
		return false;
	for (size_t i = x & (h->cap - 1); h->slot[i] != 0;
	     i = (i + 1) & (h->cap - 1))
		if (h->slot[i] == x)
			return true;
	return false;
}

static void
insert_hash(uint64_t *slot, size_t cap, uint64_t x)
{
	size_t i = x & (cap - 1);

	while (slot[i] != 0)
		i = (i + 1) & (cap - 1);
	slot[i] = x;
}

static int
hashes_add(struct hashes *h, uint64_t x)
{
	size_t cap = h->cap == 0 ? 1024 : h->cap * 2;
	uint64_t *more;

	if (hashes_has(h, x))
		return 0;
	if (h->count * 2 >= h->cap) {
		more = calloc(cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		for (size_t i = 0; i < h->cap; i++)
			if (h->slot[i] != 0)
				insert_hash(more, cap, h->slot[i]);
		free(h->slot);
		h->slot = more;
		h->cap = cap;
	}
	insert_hash(h->slot, h->cap, x);
	h->count++;
	return 0;
}

/* ---- entries ----------------------------------------------------------- */

static bool
is_committed(const struct export *e, const struct record *r)
{
	const struct group_facts *g = directory_info_group(&e->facts, r->group);

	return g != NULL && r->index <= g->commit;
}

static int
print_entry_json(struct export *e, const struct record *r)
{
	struct jsonwriter w = tool_begin_line(e->tool);

	jsonwriter_i64(&w, "group", r->group);
	jsonwriter_i64(&w, "index", (int64_t)r->index);
	jsonwriter_i64(&w, "term", (int64_t)r->term);
	jsonwriter_i64(&w, "stamp", (int64_t)r->stamp);
	show_time(&w, record_clock_ms(&e->tool->clock, r));
	jsonwriter_bool(&w, "committed", is_committed(e, r));
	jsonwriter_string(&w, "kind", show_kind(r));
	show_op(&w, r);
	return tool_end_line(&w);
}

static int
export_entry(const struct record *r, void *ctx)
{
	struct export *e = ctx;
	struct record hidden;
	char line[160];

	record_clock_read(&e->tool->clock, r);
	if (!record_is_entry(r->kind) || !select_matches(e->tool, r))
		return 0;
	r = tool_hide_secret(e->tool, r, &hidden);
	if (e->tool->output == OUTPUT_JSON)
		return print_entry_json(e, r);
	show_op_line(r, line, sizeof(line));
	printf("%" PRIu32 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64
	       "\t%s\t%s\t%s\n",
	    r->group, r->index, r->term, r->stamp,
	    is_committed(e, r) ? "committed" : "-", show_kind(r), line);
	return ferror(stdout) ? -EPIPE : 0;
}

/* ---- history ----------------------------------------------------------- */

struct write_op {
	const char *f;
	struct mp_span key, value;
	bool has_value, sure;
};

static void
omit_write(struct export *e, const struct record *r)
{
	if (e->omitted == 0)
		e->first_omitted = r->index;
	e->omitted += r->index != e->last_omitted;
	e->last_omitted = r->index;
}

static int
print_event(struct export *e, const struct record *r, const struct write_op *op,
    const char *type)
{
	struct jsonwriter w = tool_begin_line(e->tool);
	const enum output_encoding how =
	    w.encoding == OUTPUT_HEX ? OUTPUT_AUTO : w.encoding;

	jsonwriter_i64(&w, "index", (int64_t)e->event++);
	jsonwriter_i64(&w, "time", (int64_t)((r->stamp - e->stamp) * MS_NS));
	jsonwriter_i64(&w, "process", (int64_t)e->process);
	jsonwriter_string(&w, "type", type);
	jsonwriter_string(&w, "f", op->f);
	jsonwriter_bytes(&w, "key", op->key, how);
	if (op->has_value)
		jsonwriter_bytes(&w, "value", op->value, how);
	return tool_end_line(&w);
}

static int
put_write(struct export *e, const struct record *r, const struct write_op *w)
{
	bool sure = w->sure && is_committed(e, r);
	struct record hidden;
	int error;

	if (hashes_has(&e->counters,
		hash(14695981039346656037u, w->key.p, w->key.len))) {
		omit_write(e, r);
		return 0;
	}
	if (mp_span_eq(w->key, REGISTRY_AUTH) &&
	    tool_hide_secret(e->tool, r, &hidden) != r)
		return 0;
	error = print_event(e, r, w, "invoke");
	if (error == 0)
		error = print_event(e, r, w, sure ? "ok" : "info");
	/* In a history, a process must not continue after an operation with
	 * unknown outcome.  Use a new process number. */
	if (!sure)
		e->process++;
	return error;
}

/*
 * Set *copy to true if a command with the same session and sequence number
 * occurred earlier in the log.  Remember the command for later calls.  All
 * commands have these options in their last parameter.
 */
static int
is_copy(struct export *e, struct mp_span params, bool *copy)
{
	struct mp_cur c = mp_cur_span(params);
	struct mp_span session = mp_span("", 0);
	struct mp_map opts;
	uint64_t seq = 0, x;
	uint32_t n;

	*copy = false;
	if (mp_read_array(&c, &n) < 0)
		return 0;
	for (; n > 1; n--)
		if (mp_skip(&c) < 0)
			return 0;
	if (mp_read_mapping(&c, &opts) < 0 ||
	    mp_opt_bytes(&opts, "session", &session, SIZE_MAX) < 0 ||
	    mp_opt_u64(&opts, "seq", &seq) < 0 || session.len == 0 || seq == 0)
		return 0;
	x = hash(hash(14695981039346656037u, session.p, session.len), &seq,
	    sizeof(seq));
	*copy = hashes_has(&e->seen, x);
	return hashes_add(&e->seen, x);
}

static int
export_put(struct export *e, const struct record *r, struct mp_span key,
    struct mp_span value, bool append, bool sure)
{
	const struct write_op w = {.f = append ? "append" : "put",
	    .key = key,
	    .value = value,
	    .has_value = true,
	    .sure = sure};

	return put_write(e, r, &w);
}

static int
export_delete(
    struct export *e, const struct record *r, struct mp_span key, bool sure)
{
	const struct write_op w = {.f = "delete", .key = key, .sure = sure};

	return put_write(e, r, &w);
}

static int
export_deletes(struct export *e, const struct record *r,
    const struct kv_args *a, bool sure)
{
	struct mp_cur keys = a->keys;
	struct mp_span key;
	int error = 0;

	for (uint32_t i = 0; i < a->key_count && error == 0; i++)
		if (mp_read_bytes(&keys, &key) == 0)
			error = export_delete(e, r, key, sure);
	return error;
}

static int export_txn(struct export *, const struct record *, struct mp_cur);

static int
export_operation(
    struct export *e, const struct record *r, const struct txn_op *o)
{
	switch (o->kind) {
	case TXN_PUT:
		return o->keep_value ? 0
				     : export_put(e, r, o->key, o->value,
					   o->append, false);
	case TXN_DEL:
		if (!o->is_range)
			return export_delete(e, r, o->key, false);
		/* The log does not list the keys of a range. */
		omit_write(e, r);
		break;
	case TXN_NESTED:
		return export_txn(e, r, o->txn);
	case TXN_GET:
	case TXN_RANGE:
		break;
	}
	return 0;
}

static int
export_branch(
    struct export *e, const struct record *r, struct mp_cur c, uint32_t count)
{
	struct txn_op o;
	int error = 0;

	while (
	    count-- > 0 && error == 0 && txn_read_op(&c, &o, NULL) == WIRE_OK)
		error = export_operation(e, r, &o);
	return error;
}

/*
 * Export both branches of a transaction, because the log does not record which
 * branch was executed.  The parser has checked them, and limited their depth.
 */
static int
export_txn(struct export *e, const struct record *r, struct mp_cur txn)
{
	struct txn_lists l;
	int error;

	(void)txn_read_lists(txn, &l, NULL);
	error = export_branch(e, r, l.yes, l.yes_ops);
	return error == 0 ? export_branch(e, r, l.no, l.no_ops) : error;
}

static void
note_change_cb(void *ctx, const struct fsm_touch *t)
{
	bool *changes_keys = ctx;

	*changes_keys |=
	    t->use != FSM_READS && t->object != FSM_NAME && !t->keeps_lease;
}

/* Return true unless the state machine says that a command changes no key. */
static bool
may_change_keys(const struct fsm_command *c)
{
	bool changes_keys = false;
	const struct fsm_report report = {note_change_cb, &changes_keys};
	struct fsm_traits traits;

	if (mp_span_eq(c->method, FSM_TICK) || mp_span_eq(c->method, FSM_RULES))
		return false;
	return kv_ops.accept(c, &traits, &report, NULL) != WIRE_OK ||
	       changes_keys;
}

/* Parse a command.  Return false for all but the methods of single keys. */
static bool
read_args(const struct fsm_command *c, struct kv_args *a)
{
	static const struct {
		const char *name;
		enum kv_method number;
		const struct kv_parser *parser;
	} methods[] = {
	    {"put", KV_PUT, &kvargs_key_value},
	    {"delete", KV_DELETE, &kvargs_keys},
	    {"incr", KV_INCR, &kvargs_increment},
	    {"txn", KV_TXN, &txn_parser},
	};

	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++)
		if (mp_span_eq(c->method, methods[i].name))
			return kvargs_read(methods[i].number, methods[i].parser,
				   c->params, a, NULL) == WIRE_OK;
	return false;
}

static int
export_command(struct export *e, const struct record *r,
    const struct fsm_command *c, bool has_guard)
{
	struct kv_args a;
	bool sure;

	if (!read_args(c, &a) || a.method == KV_INCR) {
		if (may_change_keys(c))
			omit_write(e, r);
		return 0;
	}
	/* Only these options cannot change the outcome. */
	sure =
	    !has_guard && a.own_options == (uint32_t)a.has.append + a.has.prev;
	if (a.method == KV_PUT)
		return export_put(e, r, a.key, a.value, a.append, sure);
	return a.method == KV_DELETE ? export_deletes(e, r, &a, sure)
				     : export_txn(e, r, a.txn);
}

static int
history_entry(const struct record *r, void *ctx)
{
	struct export *e = ctx;
	struct mp_cur cur = mp_cur(r->payload, r->len);
	struct fsm_command c = {.index = r->index};
	struct kv_args a;
	bool copy;
	int error;

	if (r->kind != RECORD_COMMAND || !select_matches(e->tool, r))
		return 0;
	if (mp_read_bytes(&cur, &c.method) < 0 ||
	    mp_read_raw(&cur, &c.params) < 0 ||
	    mp_scan(c.params.p, c.params.len) < 0) {
		if (!e->counting)
			omit_write(e, r);
		return 0;
	}
	if (e->counting)
		return read_args(&c, &a) && a.method == KV_INCR
			   ? hashes_add(
				 &e->counters, hash(14695981039346656037u,
						   a.key.p, a.key.len))
			   : 0;
	if (e->event == 0)
		e->stamp = r->stamp;
	error = is_copy(e, c.params, &copy);
	if (error < 0 || copy)
		return error;
	return export_command(e, r, &c, !mp_done(&cur));
}

static int
read_log(struct export *e, wal_replay_cb cb, struct errtext *et)
{
	const struct wal_options opt = {.read_only = true};
	struct wal *wal = NULL;
	int error = wal_open(&e->tool->disk, &opt, cb, e, &wal, NULL, et);

	wal_close(wal);
	return error;
}

static int
search_note_cb(const struct record *r, void *ctx)
{
	const struct export *e = ctx;

	return record_clock_search_cb(r, &e->tool->clock);
}

static int
export_entries(struct export *e, struct errtext *et)
{
	struct errtext ignored = {""}; /* the second pass reports errors */

	(void)read_log(e, search_note_cb, &ignored);
	record_clock_begin(&e->tool->clock, &e->tool->disk);
	return read_log(e, export_entry, et);
}

/* Name the entries that were not printed, and fail if there are any. */
static int
check_complete(const struct export *e, struct errtext *et)
{
	const struct tool *t = e->tool;
	int error = 0;

	for (size_t i = 0; i < e->facts.count; i++) {
		const struct wal_group *g = &e->facts.group[i].log;

		if (skipped_warn_entries(t, t->dir, &e->facts, g))
			error = errtext(et, -EBADMSG,
			    "the export is incomplete; to accept that, add "
			    "--from %" PRIu64 " --to %" PRIu64,
			    g->first, g->last);
	}
	return error;
}

int
run_export(struct tool *t)
{
	struct export e = {.tool = t};
	struct errtext et = {""};
	int error = directory_info_read(&t->disk, &e.facts, &et);

	if (error != 0)
		return tool_finish(t, error, &et);
	select_check_options(t, true);
	if (t->history) {
		e.counting = true;
		error = read_log(&e, history_entry, &et);
		e.counting = false;
		if (error == 0)
			error = read_log(&e, history_entry, &et);
	} else
		error = export_entries(&e, &et);
	if (error == 0 && e.omitted > 0)
		tool_warn(t,
		    "the history may lack writes of %" PRIu64
		    " entr%s, beginning "
		    "with entry %" PRIu64 ": it cannot express counters, range "
		    "deletes, revoked leases, topics or jobs",
		    e.omitted, e.omitted == 1 ? "y" : "ies", e.first_omitted);
	if (error == 0)
		error = check_complete(&e, &et);
	directory_info_release(&e.facts);
	free(e.counters.slot);
	free(e.seen.slot);
	return tool_finish(t, error, &et);
}
