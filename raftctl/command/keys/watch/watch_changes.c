/*
 * watch_changes.c - report changes of keys, each once and in order.
 */
#include "raftctl/command/keys/watch/watch_changes.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "raftctl/command/keys/watch/topic_position.h"
#include "raftctl/command/keys/watch/watch_batch.h"
#include "raftctl/command/process/defer_signals.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/tasks/watch_check.h"

#define LINE_EXTRA_MAX 128 /* what a line adds to the fields of its change */

uint64_t
elapsed_ms(const struct timespec *then)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)((now.tv_sec - then->tv_sec) * 1000 +
			  (now.tv_nsec - then->tv_nsec) / 1000000);
}

/* Return the signal that will end this process, or 0. */
static int
pending_signal(const struct watch *w)
{
	return w->end_signal != 0 ? w->end_signal : signals_deferred();
}

/*
 * Return true if the watch should wait until a server responds again.  A watch
 * that never started successfully does not wait.
 */
static bool
wait_for_server(struct watch *w, enum wire_status status)
{
	return w->begun && pending_signal(w) == 0 &&
	       cli_should_retry(w->cli, status, &w->outage_reported);
}

/* ---- losses ------------------------------------------------------------ */

int
watch_parse_on_compacted(struct watch *w, const char *arg)
{
	w->resync = strcmp(arg, "resync") == 0;
	if (w->resync || strcmp(arg, "fail") == 0)
		return -1;
	return cli_usage(
	    w->cli, "--on-compacted must be 'fail' or 'resync', not '%s'", arg);
}

int
watch_report_loss(const struct watch *w, const char *fmt, ...)
{
	char text[200];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	if (!w->resync)
		return cli_fail(w->cli, WIRE_COMPACTED,
		    "%s: use --on-compacted resync to continue", text);
	cli_warn(w->cli, "%s", text);
	return -1;
}

int
watch_report_deleted(const struct watch *w, struct mp_span topic,
    uint64_t count, const char *where)
{
	char number[24] = "an unknown number of";

	if (count != UINT64_MAX)
		(void)snprintf(
		    number, sizeof(number), "%llu", (unsigned long long)count);
	return watch_report_loss(w, "%s record%s of topic '%.*s' %s read (%s)",
	    number, count == 1 ? "" : "s", (int)MIN(topic.len, 48),
	    (const char *)topic.p,
	    count == 1 ? "was deleted before it was"
		       : "were deleted before they were",
	    where);
}

int
watch_fail_shared(const struct watch *w, const char *reader)
{
	return cli_fail(w->cli, WIRE_BUSY,
	    "another process has advanced reader '%.100s': use another name, "
	    "or take turns with 'raftctl lock'",
	    reader);
}

/* ---- entries ----------------------------------------------------------- */

struct mp_span
watch_get_bytes(const struct watch *w, const char *name)
{
	struct mp_cur c = mp_cur_span(w->raw);
	struct mp_span bytes;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, name, &bytes, SIZE_MAX) < 0)
		return mp_span("", 0);
	return bytes;
}

bool
watch_write_value(const struct watch *w, json_t *event, FILE *f)
{
	struct mp_span value = watch_get_bytes(w, "value");

	(void)event;
	return fwrite(value.p, 1, value.len, f) == value.len &&
	       fputc('\n', f) != EOF;
}

const char *
watch_entry_id(const struct watch *w, char id[ENTRY_ID_LEN + 1])
{
	struct mp_span key = watch_get_bytes(w, "key");
	size_t topic = strlen(w->key);

	id[0] = '\0';
	if (key.len != topic + ENTRY_ID_LEN)
		return id;
	memcpy(id, key.p + topic, ENTRY_ID_LEN);
	id[ENTRY_ID_LEN] = '\0';
	if (strspn(id, "0123456789-") != ENTRY_ID_LEN ||
	    id[ENTRY_ID_LEN - 5] != '-')
		id[0] = '\0';
	return id;
}

/*
 * Return true for an entry that was not handled yet.  After a reconnect, the
 * server sends all changes of the last revision again.
 */
static bool
is_new_entry(const struct watch *w, bool is_listed, char id[ENTRY_ID_LEN + 1])
{
	return (is_listed || mp_span_eq(watch_get_bytes(w, "type"), "put")) &&
	       strcmp(watch_entry_id(w, id), w->last_id) > 0;
}

/* ---- position --------------------------------------------------------- */

static int
parse_position(struct watch *w, const char *text, const char *from)
{
	if (w->is_topic) {
		if (strlen(text) > ENTRY_ID_LEN ||
		    strspn(text, "0123456789-") != strlen(text))
			return cli_fail(w->cli, WIRE_DATA,
			    "'%s' does not contain the ID of an entry", from);
		(void)snprintf(w->last_id, sizeof(w->last_id), "%s", text);
		w->last_sum = 0;
		w->is_unsaved = false;
		return -1;
	}
	/* Refuse an empty file, because it is ambiguous: mktemp(1) may have
	 * just created it, or a crash may have destroyed its content. */
	if (text[0] == '\0')
		return cli_fail(w->cli, WIRE_DATA,
		    "'%s' is empty: delete it to start without a saved "
		    "position",
		    from);
	if (units_u64(text, &w->stream.since) < 0)
		return cli_fail(w->cli, WIRE_DATA,
		    "'%s' does not contain a revision", from);
	w->stream.has_since = true;
	return -1;
}

/* Format the watch position into `text`, and return the string's length. */
static int
print_position(const struct watch *w, char *text, size_t size)
{
	unsigned long long since = w->stream.since, dealt = w->stream.handled;

	if (w->is_topic)
		return snprintf(text, size, "%s", w->last_id);
	return dealt == 0 ? snprintf(text, size, "%llu", since)
			  : snprintf(text, size, "%llu\n%llu", since, dealt);
}

static void
parse_origin(struct watch *w, char *text)
{
	(void)snprintf(w->stream.cluster, sizeof(w->stream.cluster), "%s",
	    strsep(&text, " "));
	if (text != NULL)
		(void)units_u64(strsep(&text, " "), &w->last_sum);
	if (text != NULL)
		(void)units_u64(text, &w->checked_rev);
}

/*
 * Read the saved watch position from the --cursor file.  A missing file is not
 * an error.
 */
static int
read_position_file(struct watch *w)
{
	char line[32] = "", next[32] = "0", *origin;
	FILE *f = open_position_file(w->cursor);
	int status;

	if (f == NULL && errno == ENOENT)
		return -1;
	if (f == NULL)
		return cli_fail_file(w->cli, CLI_EXIT_INPUT, "open", w->cursor);
	if (fgets(line, sizeof(line), f) != NULL)
		line[strcspn(line, "\r\n")] = '\0';
	if (fgets(next, sizeof(next), f) != NULL)
		next[strcspn(next, "\r\n")] = '\0';
	origin = read_position_origin(w->cursor, fileno(f));
	fclose(f);
	if (!w->is_topic && next[0] != '\0' &&
	    units_u64(next, &w->stream.handled) < 0)
		status = cli_fail(w->cli, WIRE_DATA,
		    "the second line of '%s' must be a number (the count of "
		    "handled changes)",
		    w->cursor);
	else
		status = parse_position(w, line, w->cursor);
	if (origin != NULL)
		parse_origin(w, origin);
	free(origin);
	/* All entries are new to a reader that has found the topic empty. */
	if (w->saves_empty && w->checked_rev != 0)
		w->from = NULL;
	return status;
}

static int
write_position_file(struct watch *w)
{
	char text[64], origin[CLIENT_CLUSTER_LEN_MAX + 48];
	int len = print_position(w, text, sizeof(text) - 1);

	text[len++] = '\n';
	if (!w->is_topic && w->stream.handled == 0 && pending_signal(w) == 0)
		return write_position_revision(w->cli, w->cursor, &w->draft,
		    mp_span(text, (size_t)len), w->stream.cluster);
	drop_position_draft(&w->draft);
	if (w->checked_rev != 0)
		(void)snprintf(origin, sizeof(origin), "%s %llu %llu",
		    w->stream.cluster, (unsigned long long)w->last_sum,
		    (unsigned long long)w->checked_rev);
	else if (w->is_topic)
		(void)snprintf(origin, sizeof(origin), "%s %llu",
		    w->stream.cluster, (unsigned long long)w->last_sum);
	else
		(void)snprintf(origin, sizeof(origin), "%s", w->stream.cluster);
	return write_position_text(w->cli, w->cursor,
	    mp_span(text, (size_t)len), mp_span(origin, strlen(origin)));
}

/*
 * Read the saved watch position from the key w->position_key.  A missing key is
 * not an error.
 */
static int
read_position_key(struct watch *w)
{
	struct client_answer a;
	struct mp_span value;
	struct mp_cur c;
	struct mp_map m;
	char text[32];
	int status = -1;

	if (cli_try_get(w->cli, w->position_key, UINT32_MAX, &a) != WIRE_OK)
		status = cli_error(w->cli, &a.error);
	c = mp_cur(a.result.data, a.result.len);
	if (status < 0 && mp_peek(&c) != MP_NIL) {
		text[0] = '\0';
		if (mp_read_mapping(&c, &m) == 0 &&
		    mp_get_bytes(&m, "value", &value, sizeof(text) - 1) == 0)
			(void)snprintf(text, sizeof(text), "%.*s",
			    (int)value.len, (const char *)value.p);
		status = parse_position(w, text, w->position_key);
		memcpy(w->stored_id, w->last_id, sizeof(w->stored_id));
		w->has_stored_id = true;
	}
	mp_buf_release(&a.result);
	return status;
}

/*
 * Try to store the position.  Under a lock, the lock must be held.  Otherwise
 * the key must be unchanged.  If the condition is false, return WIRE_CONDITION,
 * and copy the key's value to `found`.
 */
static enum wire_status
put_position(const struct watch *w, const struct cli_if_lock *lock,
    char found[ENTRY_ID_LEN + 1], struct client_answer *a)
{
	struct mp_span value = mp_span("", 0);
	struct mp_buf b = {0};
	bool succeeded = false;
	struct mp_cur c;
	struct mp_map m;

	mp_put_array(&b, 3);
	mp_put_bin(&b, w->position_key, strlen(w->position_key));
	mp_put_bin(&b, w->last_id, strlen(w->last_id));
	cli_put_write_options(
	    &b, lock->name != NULL ? CLI_IF_LOCK_PAIRS : 1, NULL);
	if (lock->name != NULL)
		cli_put_if_lock(&b, lock);
	else if (w->has_stored_id)
		mp_put_kv_bin(
		    &b, "if_value", w->stored_id, strlen(w->stored_id));
	else
		mp_put_kv_bool(&b, "if_absent", true);
	cli_restart_timeout(w->cli);
	(void)cli_try_call(w->cli, "put", &b, CLIENT_SESSION, UINT32_MAX, a);
	c = mp_cur(a->result.data, a->result.len);
	if (a->status == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_bool(&m, "succeeded", &succeeded) == 0 &&
	    mp_get(&m, "prev", &c) == 0 && mp_read_mapping(&c, &m) == 0)
		(void)mp_get_bytes(&m, "value", &value, ENTRY_ID_LEN);
	memcpy(found, value.p, value.len);
	found[value.len] = '\0';
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	return a->status == WIRE_OK && !succeeded ? WIRE_CONDITION : a->status;
}

/*
 * Save the position of a topic's reader in the key w->position_key, unless
 * another process has advanced it.  It is no conflict if the position has moved
 * back in a restore, or was deleted with its topic.
 */
static int
write_position_key(struct watch *w)
{
	const char *token = getenv("RAFT_LOCK_TOKEN");
	struct cli_if_lock lock = {.name = getenv("RAFT_LOCK_NAME")};
	char found[ENTRY_ID_LEN + 1];
	struct client_answer a;
	enum wire_status st;
	bool may_be_stored = false;

	if (w->has_stored_id && strcmp(w->stored_id, w->last_id) == 0)
		return -1;
	if (lock.name == NULL || token == NULL ||
	    units_u64(token, &lock.token) < 0)
		lock.name = NULL;
	else
		lock.name_len = strlen(lock.name);
	while ((st = put_position(w, &lock, found, &a)) != WIRE_OK) {
		may_be_stored |= st == WIRE_UNKNOWN;
		if (st != WIRE_CONDITION) {
			if (!wait_for_server(w, st))
				return cli_error(w->cli, &a.error);
			continue;
		}
		if (lock.name != NULL)
			return cli_fail(w->cli, WIRE_CONDITION,
			    "the position was not stored in key '%s': the lock "
			    "is lost",
			    w->position_key);
		if (may_be_stored && strcmp(found, w->last_id) == 0)
			break;
		/* Each further attempt expects a lower position. */
		if (strcmp(found, w->stored_id) > 0 || !w->has_stored_id)
			return watch_fail_shared(
			    w, w->position_key + strlen(w->key));
		memcpy(w->stored_id, found, sizeof(found));
		w->has_stored_id = found[0] != '\0';
	}
	memcpy(w->stored_id, w->last_id, sizeof(w->stored_id));
	w->has_stored_id = true;
	return -1;
}

static int
read_position(struct watch *w)
{
	if (w->stream.has_since)
		return -1;
	return w->position_key != NULL ? read_position_key(w)
	       : w->cursor != NULL     ? read_position_file(w)
				       : -1;
}

static int
write_position(struct watch *w)
{
	int status;

	/* For a topic, write the position only after new entries were handled.
	 * Otherwise, each write would trigger another write, because it creates
	 * a new revision.  Other watches have no position while they report the
	 * existing keys. */
	if (w->is_topic ? !w->is_unsaved : !w->stream.has_since)
		return -1;
	if (w->batch.last != NULL)
		return -1;
	w->is_unsaved = false;
	status = w->position_key != NULL ? write_position_key(w)
		 : w->cursor != NULL	 ? write_position_file(w)
					 : -1;
	if (status < 0 && w->position_key != NULL && w->checked_rev != 0)
		topic_store_checked(w);
	signals_deliver();
	return status;
}

/* ---- events ----------------------------------------------------------- */

/* Return true if an event was handled, given the result of handle_event(). */
static bool
is_handled(int status)
{
	return status <= 0 && output_ok();
}

/* Convert the current change.  A listed key looks like a "put" event. */
static json_t *
event_json(const struct watch *w, bool is_listed)
{
	json_t *j;

	if (!is_listed)
		return cli_outcome_json(w->cli, w->raw);
	j = cli_record_json(w->cli, w->raw);
	(void)json_object_set_new(j, "type", json_string("put"));
	(void)json_object_set(j, "rev", json_object_get(j, "mod_rev"));
	(void)json_object_set_new(j, "prev", json_null());
	return j;
}

static int
pass_json(struct watch *w, bool is_listed, int (*to)(struct watch *, json_t *))
{
	json_t *event = event_json(w, is_listed);
	const int status = to(w, event);

	json_decref(event);
	return status;
}

/*
 * Collect short lines in the buffer, but never let it split one: a signal would
 * leave half a line, and the writers of a pipe would mix theirs.  A position
 * must count only what was written.
 */
static int
print_change(struct watch *w, bool is_listed)
{
	/* An escape sequence has six bytes. */
	if (__fpending(stdout) + 6 * w->raw.len + LINE_EXTRA_MAX > PIPE_BUF)
		(void)output_flush();
	w->print_change(w, is_listed);
	if (w->stores_position || 6 * w->raw.len + LINE_EXTRA_MAX > PIPE_BUF)
		(void)output_flush();
	return output_ok() ? -1 : 0;
}

/*
 * Handle the change in w->raw.  Return a negative number if the command should
 * continue, else the exit status.
 */
static int
handle_event(struct watch *w, bool is_listed)
{
	char id[ENTRY_ID_LEN + 1];
	int status, written;

	if (pending_signal(w) != 0)
		return 128 + pending_signal(w);
	if (w->is_topic && !is_new_entry(w, is_listed, id))
		return w->handle_other != NULL
			   ? pass_json(w, is_listed, w->handle_other)
			   : -1;
	(void)clock_gettime(CLOCK_MONOTONIC, &w->event_at);
	if (w->settle_ms != 0)
		return watch_batch_add(w, event_json(w, is_listed));
	if (w->handler == NULL && w->stores_position)
		signals_defer();
	if (w->handler != NULL)
		status = pass_json(w, is_listed, watch_run_handler);
	else if (w->print_change != NULL)
		status = print_change(w, is_listed);
	else
		status = pass_json(w, is_listed, w->handle_change);
	if (!is_handled(status))
		return status;
	w->is_unsaved = w->has_handled = true;
	if (w->is_topic) {
		memcpy(w->last_id, id, sizeof(id));
		w->last_sum = topic_entry_sum(w->raw);
		w->checked_rev = 0;
	}
	if (status < 0 && w->left != UINT64_MAX && --w->left == 0)
		status = 0;
	/* Without a handler, the position is stored only once per page. */
	if (w->is_topic && (w->handler != NULL || status == 0)) {
		written = write_position(w);
		status = written >= 0 ? written : status;
	}
	return status;
}

/*
 * Report a status event of the watch, such as "sync".  Do nothing if the watch
 * runs a handler command.
 */
static int
report_event(struct watch *w, const char *type)
{
	json_t *j;
	int status;

	if (w->handler != NULL || w->handle_change == NULL)
		return -1;
	j = json_pack("{s:s, s:I, s:I, s:n, s:n, s:n, s:i, s:i, s:n}", "type",
	    type, "rev", (json_int_t)w->stream.since, "group",
	    (json_int_t)cli_group(w->cli), "key", "value", "prev", "create_rev",
	    0, "version", 0, "lease");
	status = w->handle_change(w, j);
	json_decref(j);
	return status;
}

/* ---- subscription ----------------------------------------------------- */

/* Return WIRE_COMPACTED if the server, or the cluster, lacks the position. */
static enum wire_status
compare_position(struct watch *w, bool is_local, struct client_answer *a)
{
	struct mp_buf b = {0};
	const char *method = watch_put_rev_query(
	    &b, mp_span(w->key, strlen(w->key)), w->prefix, is_local);

	cli_restart_timeout(w->cli);
	if (cli_try_call(w->cli, method, &b,
		CLIENT_READ | (is_local ? CLIENT_IN_CLUSTER : CLIENT_ONCE),
		UINT32_MAX, a) == WIRE_OK &&
	    (!watch_check_rev(watch_stream_seen_rev(&w->stream),
		 mp_span(a->result.data, a->result.len), &a->error) ||
		!watch_stream_check_cluster(&w->stream, a->cluster, &a->error)))
		a->status = a->error.status;
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	return a->status;
}

/*
 * Return WIRE_COMPACTED if the position is from another cluster, or ahead of
 * the whole cluster.  Set *is_doubtful if no server could tell.
 */
static enum wire_status
check_position(struct watch *w, bool *is_doubtful, struct client_answer *a)
{
	if (watch_stream_seen_rev(&w->stream) == 0)
		return WIRE_OK;
	if (compare_position(w, true, a) != WIRE_COMPACTED ||
	    client_clusters_differ(w->stream.cluster, a->cluster) ||
	    compare_position(w, false, a) == WIRE_COMPACTED)
		return a->status;
	*is_doubtful = a->status != WIRE_OK;
	return WIRE_OK;
}

/* Warn once if the watch still waits for a server to catch up. */
static void
count_doubts(struct watch *w, bool is_doubtful)
{
	w->doubts = is_doubtful ? w->doubts + 1 : 0;
	if (w->doubts == 2)
		cli_warn(w->cli,
		    "the server has not reached revision %llu, and "
		    "linearizable reads fail: it lags, or the store was "
		    "replaced; waiting",
		    (unsigned long long)watch_stream_seen_rev(&w->stream));
}

/* Start a watch at the current position. */
static enum wire_status
subscribe(struct watch *w, struct client_answer *a)
{
	struct mp_buf b;
	enum wire_status status;

	cli_restart_timeout(w->cli);
	mp_buf_init(&b);
	watch_stream_put_params(
	    &w->stream, &b, mp_span(w->key, strlen(w->key)), w->prefix, true);
	status = cli_try_call(w->cli, "watch", &b,
	    CLIENT_READ | CLIENT_IN_CLUSTER, UINT32_MAX, a);
	mp_buf_release(&b);
	if (status != WIRE_OK)
		return status;
	if (!watch_stream_begin(&w->stream, w->cli->sync,
		mp_span(a->result.data, a->result.len), a->cluster, &a->error))
		return a->error.status;
	w->begun = true;
	w->outage_reported = false;
	return WIRE_OK;
}

/* Store a position that has advanced.  A topic's position is an ID instead. */
static int
store_revision(struct watch *w)
{
	return w->is_topic ? -1 : write_position(w);
}

/*
 * Advance the position to `rev`.  All changes up to `rev` must have been
 * handled.
 */
static int
advance_position(struct watch *w, uint64_t rev)
{
	return watch_stream_advance(&w->stream, rev) ? store_revision(w) : -1;
}

static int
handle_change(struct watch *w, const struct watch_news *n)
{
	int status = -1, written = -1;

	/* In a topic, handle_event() skips entries that were handled before. */
	if (!n->is_repeated || w->is_topic) {
		w->raw = n->raw;
		status = handle_event(w, false);
		if (!is_handled(status))
			return status;
	}
	if (w->is_topic)
		topic_note_change(w, n->rev);
	if (watch_stream_pass(&w->stream, n))
		written = store_revision(w);
	if (w->is_topic ? !n->more && written < 0
			: n->more && (w->handler != NULL || status == 0))
		written = write_position(w);
	return written >= 0 ? written : status;
}

static int handle_compaction(struct watch *, const struct wire_error *);

static int
handle_news(struct watch *w, const struct watch_news *n)
{
	const int status = n->has_advanced ? store_revision(w) : -1;

	if (status >= 0)
		return status;
	if (n->type == WATCH_CHANGE)
		return handle_change(w, n);
	if (n->type == WATCH_FAILED)
		return n->error.status == WIRE_COMPACTED
			   ? handle_compaction(w, &n->error)
			   : cli_error(w->cli, &n->error);
	if (n->type == WATCH_SYNC && !w->synced) {
		w->synced = true;
		return report_event(w, "sync");
	}
	if (n->type == WATCH_PROGRESS && w->progress_ms != 0 &&
	    elapsed_ms(&w->progress_at) >= w->progress_ms) {
		(void)clock_gettime(CLOCK_MONOTONIC, &w->progress_at);
		return report_event(w, "progress");
	}
	return -1;
}

/* ---- existing keys ---------------------------------------------------- */

/* A listing of the keys at one revision. */
struct listing {
	uint64_t rev; /* 0: not begun */
	bool more;
	struct mp_buf from, after; /* key bounds; empty if not set */
};

static enum wire_status
request_page(struct watch *w, const struct listing *l, struct client_answer *a)
{
	bool from = l->from.len > 0 && l->after.len == 0;
	struct mp_buf b;

	cli_restart_timeout(w->cli);
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, w->key, strlen(w->key));
	mp_put_map(
	    &b, (uint32_t)(l->rev != 0) + (l->after.len > 0 ? 1 : 0) + from);
	if (l->rev != 0)
		mp_put_kv_u64(&b, "rev", l->rev);
	if (l->after.len > 0)
		mp_put_kv_bin(&b, "after", l->after.data, l->after.len);
	if (from)
		mp_put_kv_bin(&b, "from", l->from.data, l->from.len);
	(void)cli_try_call(
	    w->cli, "list", &b, CLIENT_READ | CLIENT_IN_CLUSTER, UINT32_MAX, a);
	mp_buf_release(&b);
	return a->status;
}

/*
 * Let a listing begin at the newest revision.  In a topic, it includes the
 * entry at the position, to show whether retention has reached it.
 */
static void
begin_listing(const struct watch *w, struct listing *l)
{
	l->rev = 0;
	mp_buf_reset(&l->from);
	mp_buf_reset(&l->after);
	if (w->last_id[0] != '\0') {
		mp_put_raw(&l->from, w->key, strlen(w->key));
		mp_put_raw(&l->from, w->last_id, strlen(w->last_id));
	} else if (w->from != NULL) {
		mp_put_raw(&l->from, w->from, strlen(w->from));
	}
}

/*
 * Read the next page of keys.  The servers may compact revision l->rev before
 * the last page is read.  For a topic, continue at the newest revision in that
 * case, because a topic only grows at the end.
 */
static enum wire_status
read_next_page(struct watch *w, struct listing *l, struct client_answer *a)
{
	enum wire_status st = request_page(w, l, a);

	while (st != WIRE_OK && wait_for_server(w, st)) {
		mp_buf_release(&a->result);
		st = request_page(w, l, a);
	}
	if (st == WIRE_COMPACTED && w->is_topic && l->rev != 0) {
		mp_buf_release(&a->result);
		begin_listing(w, l);
		st = request_page(w, l, a);
	}
	if (st != WIRE_OK)
		(void)cli_error(w->cli, &a->error);
	return st;
}

/* Make the cluster that has sent a page the origin of the position. */
static int
enter_cluster(struct watch *w, const struct listing *l, const char *cluster)
{
	int status = -1;

	if (client_clusters_differ(w->stream.cluster, cluster)) {
		if (w->is_topic)
			status = topic_check_origin(w, cluster, l->rev);
		else if (l->after.len > 0)
			status = cli_fail(w->cli, WIRE_COMPACTED,
			    "the cluster has changed while the keys were "
			    "listed: start again");
		w->stream.since = w->stream.handled = 0;
	}
	if (status < 0)
		memcpy(w->stream.cluster, cluster, sizeof(w->stream.cluster));
	return status;
}

static int
handle_page(struct watch *w, struct listing *l, const struct client_answer *a)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len), records, at;
	struct mp_span raw, key;
	struct mp_map m;
	uint32_t count;
	const bool is_first = l->rev == 0;
	int status, written = -1;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &l->rev) < 0 ||
	    mp_get_bool(&m, "more", &l->more) < 0 ||
	    mp_get(&m, "records", &records) < 0 ||
	    mp_read_array(&records, &count) < 0)
		return cli_fail(w->cli, WIRE_PROTOCOL_ERROR,
		    "malformed response to 'list'");
	status = enter_cluster(w, l, a->cluster);
	if (status < 0 && w->is_topic && is_first)
		status = topic_check_deleted(
		    w, topic_first_key(records, count), l->rev);
	while (status < 0 && count-- > 0 && mp_read_raw(&records, &raw) == 0) {
		at = mp_cur_span(raw);
		if (mp_read_mapping(&at, &m) < 0 ||
		    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0)
			return cli_fail(w->cli, WIRE_PROTOCOL_ERROR,
			    "the response contains an invalid record");
		mp_buf_reset(&l->after);
		mp_put_raw(&l->after, key.p, key.len);
		if (!w->prefix && key.len != strlen(w->key)) {
			l->more = false;
			break;
		}
		w->raw = raw;
		status = handle_event(w, true);
	}
	if (!output_flush() && status < 0)
		status = 0;
	/* If the requested number of events was reached exactly at the last key
	 * of the listing, move the position to the revision of the listing.
	 * The next run then reports only later changes. */
	if (status == 0 && is_handled(status) && !w->is_topic &&
	    (!w->prefix || (count == 0 && !l->more)))
		written = advance_position(w, l->rev);
	if (written >= 0)
		return written;
	return status < 0 && w->is_topic ? write_position(w) : status;
}

/*
 * List the watched keys at a single revision, and report each key as a "put"
 * event.  The watch continues after that revision.
 */
static int
report_all_keys(struct watch *w)
{
	struct listing l = {.more = true};
	struct client_answer a;
	int status = -1;

	begin_listing(w, &l);
	while (l.more && status < 0) {
		status = read_next_page(w, &l, &a) == WIRE_OK
			     ? handle_page(w, &l, &a)
			     : wire_status_info(a.status)->exit;
		mp_buf_release(&a.result);
	}
	mp_buf_release(&l.from);
	mp_buf_release(&l.after);
	if (status < 0 && w->is_topic)
		status = topic_check_position(w, l.rev);
	if (status >= 0)
		return status;
	if (w->is_topic && !w->only_existing)
		topic_find_sum(w);
	w->synced = true;
	/* The handler must also learn that there are no keys. */
	if (w->settle_ms != 0)
		watch_batch_force(w, json_pack("{s:s, s:I}", "type", "sync",
					 "rev", (json_int_t)l.rev));
	status = advance_position(w, l.rev);
	return status < 0 ? report_event(w, "sync") : status;
}

static int
handle_compaction(struct watch *w, const struct wire_error *e)
{
	int status = output_flush() ? report_event(w, "compacted") : 0;

	if (status >= 0)
		return status;
	return w->resync || w->is_topic ? report_all_keys(w)
					: cli_error(w->cli, e);
}

/* Handle a position of another store like a compacted one. */
static int
handle_replaced_store(struct watch *w, const struct wire_error *e)
{
	int status = report_event(w, "compacted");

	if (status >= 0 || !(w->resync || w->is_topic))
		return status >= 0 ? status : cli_error(w->cli, e);
	/* Store this position now.  After an interrupted listing, the old one
	 * would look valid once the new store has passed it. */
	w->stream.since = w->stream.handled = 0;
	status = store_revision(w);
	return status >= 0 ? status : report_all_keys(w);
}

/* Check the position and subscribe, or wait for a server. */
static int
resume_watch(struct watch *w)
{
	struct client_answer a = {.status = WIRE_OK};
	bool is_doubtful = false;
	enum wire_status st = check_position(w, &is_doubtful, &a);

	if (st == WIRE_OK) {
		st = subscribe(w, &a);
		mp_buf_release(&a.result);
	}
	if (st == WIRE_COMPACTED)
		return handle_replaced_store(w, &a.error);
	if (st == WIRE_OK)
		count_doubts(w, is_doubtful);
	return st == WIRE_OK || wait_for_server(w, st)
		   ? -1
		   : cli_error(w->cli, &a.error);
}

/* Return the time to wait for the next notification. */
static uint64_t
notice_wait_ms(const struct watch *w)
{
	uint64_t spent = elapsed_ms(&w->event_at), ms = watch_batch_wait_ms(w);

	if (ms > WATCH_PROGRESS_MS)
		ms = WATCH_PROGRESS_MS;
	if (w->stall_ms == 0 || w->stall_ms > spent + ms)
		return ms;
	return w->stall_ms > spent ? w->stall_ms - spent : 0;
}

/* Flush the output.  Return 0 if nobody reads it. */
static int
flush_changes(const struct watch *w)
{
	return w->handler != NULL || (output_flush() && output_is_read()) ? -1
									  : 0;
}

/* Do what can wait until no event is queued.  This may reduce *wait_ms. */
static int
use_pause(struct watch *w, uint64_t *wait_ms)
{
	int status = flush_changes(w);

	if (status < 0 && mono_ms() - w->draft.written_ms >= POSITION_SYNC_MS)
		status = finish_position(w->cli, w->cursor, &w->draft);
	if (w->draft.is_open)
		*wait_ms = MIN(*wait_ms, POSITION_SYNC_MS);
	return status < 0 && w->handle_idle != NULL ? w->handle_idle(w, wait_ms)
						    : status;
}

static int
wait_for_notice(struct watch *w)
{
	struct watch_news n;
	int status;

	watch_stream_next(&w->stream, w->cli->sync, 0, &n);
	if (n.type == WATCH_QUIET) {
		uint64_t wait_ms = notice_wait_ms(w);

		status = use_pause(w, &wait_ms);
		if (status >= 0)
			return status;
		watch_stream_next(&w->stream, w->cli->sync, wait_ms, &n);
	}
	if (n.type == WATCH_QUIET)
		watch_stream_check_silence(&w->stream, w->cli->sync);
	status = handle_news(w, &n);
	watch_news_release(&n);
	return status;
}

/* Run the handler for the collected events, and store the position. */
static int
handle_batch(struct watch *w)
{
	int status = watch_batch_run(w);

	if (status < 0)
		status = write_position(w);
	if (status < 0 && w->left != UINT64_MAX && --w->left == 0)
		status = 0;
	return status;
}

static int
watch_for_changes(struct watch *w)
{
	int status = -1;

	while (status < 0 && pending_signal(w) == 0) {
		if (!w->stream.subscribed && flush_changes(w) == 0)
			return 0;
		if (w->stream.subscribed) {
			status = wait_for_notice(w);
		} else if (w->is_unsaved) {
			/* The server was lost within a revision. */
			status = write_position(w);
		} else {
			status = finish_position(w->cli, w->cursor, &w->draft);
			if (status < 0)
				status = resume_watch(w);
		}
		if (status < 0 && watch_batch_wait_ms(w) == 0)
			status = handle_batch(w);
		if (status < 0 && w->stall_ms != 0 &&
		    elapsed_ms(&w->event_at) >= w->stall_ms)
			status =
			    cli_fail(w->cli, WIRE_TIMEOUT, "timeout: no event");
	}
	return status;
}

void
watch_raise_signal(const struct watch *w)
{
	signals_deliver();
	if (w->end_signal == 0)
		return;
	(void)signal(w->end_signal, SIG_DFL);
	(void)kill(w->had_terminal ? 0 : getpid(), w->end_signal);
}

int
watch_run(struct watch *w)
{
	int status, written;

	(void)clock_gettime(CLOCK_MONOTONIC, &w->event_at);
	w->progress_at = w->event_at;
	w->stores_position = w->cursor != NULL || w->position_key != NULL;
	status = read_position(w);
	w->has_resumed = w->last_id[0] != '\0';
	if (status < 0 && w->initial && (w->is_topic || !w->stream.has_since))
		status = report_all_keys(w);
	if (status < 0)
		status = w->only_existing ? 0 : watch_for_changes(w);
	if (status == 0 && w->is_topic && w->handler != NULL &&
	    w->stores_position && w->has_handled) {
		topic_check_again(w);
		written = write_position(w);
		status = written >= 0 ? written : status;
	}
	/* A signal or an error of the output can interrupt a revision or a page
	 * of entries. */
	if (w->is_unsaved && (pending_signal(w) != 0 || !output_ok()) &&
	    (written = write_position(w)) >= 0)
		status = written;
	if ((written = finish_position(w->cli, w->cursor, &w->draft)) >= 0)
		status = written;
	watch_batch_release(&w->batch);
	watch_raise_signal(w);
	/* The first process of a container survives its own signal. */
	return status < 0 ? 128 + pending_signal(w) : status;
}
