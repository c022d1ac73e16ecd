/*
 * topic_position.c - detect a position in a topic that would skip entries.
 *
 * The ID of a new entry is above the revision plus the lead of its topic, above
 * the existing entries, and above the positions of --reader.  See `append` in
 * raftrpc(5).
 */
#include "raftctl/command/keys/topic_position.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/keys/position_file.h"
#include "raftctl/lib/wire/registry.h"

#define KEY_LEN_MAX (WIRE_KEY_LEN_MAX + ENTRY_ID_LEN)
/* Only a restore or a recovery leads here, see revision_schedule.h. */
#define JUMPED_REV_MIN UINT64_C(1000000000000)
#define HASHED_LEN_MAX 1024 /* limits the work per entry */

/* Read the number at the start of a key's value; 0 if there is none. */
static enum wire_status
get_number(
    struct cli *cli, const char *key, uint64_t *number, struct client_answer *a)
{
	char text[ENTRY_ID_LEN + 1] = "";
	struct mp_span value;
	struct mp_cur c;
	struct mp_map m;

	(void)cli_try_get(cli, key, UINT32_MAX, a);
	c = mp_cur(a->result.data, a->result.len);
	if (a->status == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_bytes(&m, "value", &value, ENTRY_ID_LEN) == 0)
		memcpy(text, value.p, value.len);
	*number = strtoull(text, NULL, 10);
	mp_buf_release(&a->result);
	return a->status;
}

static enum wire_status
get_lead(const struct watch *w, uint64_t *lead, struct client_answer *a)
{
	char key[KEY_LEN_MAX + 1];

	(void)snprintf(key, sizeof(key), REGISTRY_LEADS "%.*s",
	    (int)strlen(w->key) - 1, w->key);
	return get_number(w->cli, key, lead, a);
}

/* Find out whether the entry at the position exists. */
static enum wire_status
find_entry(const struct watch *w, bool *exists, struct client_answer *a)
{
	char key[KEY_LEN_MAX + 1];
	struct mp_cur c;

	(void)snprintf(key, sizeof(key), "%s%s", w->key, w->last_id);
	(void)cli_try_get(w->cli, key, UINT32_MAX, a);
	c = mp_cur(a->result.data, a->result.len);
	*exists = a->status == WIRE_OK && mp_peek(&c) != MP_NIL;
	mp_buf_release(&a->result);
	return a->status;
}

int
topic_check_position(const struct watch *w, uint64_t rev)
{
	const uint64_t number = strtoull(w->last_id, NULL, 10);
	const int topic_len = (int)strlen(w->key) - 1;
	uint64_t lead = 0, stored = 0;
	struct client_answer a;
	bool exists;

	if (strlen(w->last_id) != ENTRY_ID_LEN || number <= rev)
		return -1;
	cli_restart_timeout(w->cli);
	if (find_entry(w, &exists, &a) == WIRE_OK && !exists &&
	    w->position_key != NULL)
		(void)get_number(w->cli, w->position_key, &stored, &a);
	if (exists || stored >= number)
		return -1;
	if (a.status != WIRE_OK || get_lead(w, &lead, &a) != WIRE_OK) {
		if (a.status != WIRE_DENIED && !w->begun)
			return cli_error(w->cli, &a.error);
		/* The position may be valid, so do not stop the reader. */
		output_message("cannot check whether position %s is ahead of "
			       "topic '%.*s': %s",
		    w->last_id, topic_len, w->key, a.error.message);
		return -1;
	}
	if (number - rev <= lead)
		return -1;
	return cli_fail(w->cli, WIRE_COMPACTED,
	    "position %s is ahead of topic '%.*s': the store may have been "
	    "replaced; start again without the saved position",
	    w->last_id, topic_len > 100 ? 100 : topic_len, w->key);
}

uint64_t
topic_entry_sum(struct mp_span record)
{
	struct mp_cur c = mp_cur_span(record);
	struct mp_span value;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0)
		return 0;
	return value.len +
	       position_hash(mp_span(value.p, MIN(value.len, HASHED_LEN_MAX)));
}

/* The last entry at or before a position. */
struct found_entry {
	char id[ENTRY_ID_LEN + 1]; /* "": there is none */
	uint64_t sum;
	bool is_appended; /* its ID is its revision, so it was not imported */
};

static void
read_entry(
    const struct watch *w, const struct mp_buf *result, struct found_entry *e)
{
	struct mp_cur c = mp_cur(result->data, result->len);
	const size_t topic_len = strlen(w->key);
	struct mp_span record, key;
	struct mp_map m;
	uint64_t created;
	uint32_t count;

	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "records", &c) < 0 ||
	    mp_read_array(&c, &count) < 0 || count == 0 ||
	    mp_read_raw(&c, &record) < 0)
		return;
	c = mp_cur_span(record);
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
	    mp_get_u64(&m, "create_rev", &created) < 0 ||
	    key.len != topic_len + ENTRY_ID_LEN)
		return;
	memcpy(e->id, key.p + topic_len, ENTRY_ID_LEN);
	e->sum = topic_entry_sum(record);
	e->is_appended = strtoull(e->id, NULL, 10) == created;
}

static enum wire_status
find_last_entry(
    const struct watch *w, struct found_entry *e, struct client_answer *a)
{
	char end[KEY_LEN_MAX + 1];
	struct mp_buf b = {0};

	(void)snprintf(end, sizeof(end), "%s%s", w->key, w->last_id);
	mp_put_array(&b, 2);
	mp_put_bin(&b, w->key, strlen(w->key));
	mp_put_map(&b, 3);
	mp_put_kv_bin(&b, "to", end, strlen(end) + 1); /* the next key */
	mp_put_kv_bool(&b, "reverse", true);
	mp_put_kv_u64(&b, "limit", 1);
	cli_restart_timeout(w->cli);
	if (cli_try_call(w->cli, "list", &b, CLIENT_READ, UINT32_MAX, a) ==
	    WIRE_OK)
		read_entry(w, &a->result, e);
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	return a->status;
}

void
topic_find_sum(struct watch *w)
{
	struct found_entry e = {.id = ""};
	struct client_answer a;

	if (w->last_id[0] != '\0' && w->last_sum == 0 &&
	    find_last_entry(w, &e, &a) == WIRE_OK &&
	    strcmp(e.id, w->last_id) == 0)
		w->last_sum = e.sum;
}

int
topic_check_origin(struct watch *w, const char *cluster, uint64_t rev)
{
	struct found_entry e = {.id = ""};
	struct client_answer a;
	bool has_id;
	int status;

	if (w->last_id[0] != '\0' && find_last_entry(w, &e, &a) != WIRE_OK)
		return cli_error(w->cli, &a.error);
	if (e.id[0] == '\0')
		return -1;
	has_id = strcmp(e.id, w->last_id) == 0;
	if (has_id && e.sum == w->last_sum) {
		/* Store the new origin before the entry is deleted. */
		w->is_unsaved |= w->cursor != NULL;
		return -1;
	}
	status = topic_check_position(w, rev);
	if (status >= 0)
		return status;
	if (rev < JUMPED_REV_MIN && (has_id || e.is_appended))
		return cli_fail(w->cli, WIRE_COMPACTED,
		    "position %s is from cluster %s, but the server belongs to "
		    "%s, which has other entries before it; start again "
		    "without the saved position",
		    w->last_id, w->stream.cluster, cluster);
	/* Usually a restore has lost the entry, and the earlier ones were read.
	 * But the reader may have used another backup, or another topic. */
	status = watch_report_loss(w,
	    "position %s is from another cluster, and this one lacks its "
	    "entry: the entries up to %s may be unread",
	    w->last_id, e.id);
	w->is_unsaved |= status < 0 && w->cursor != NULL; /* warn only once */
	return status;
}

/* ---- deleted entries --------------------------------------------------- */

/* A search of the history for entries between a position and the next key. */
struct deletions {
	struct watch_stream stream;
	struct mp_span first; /* the next key; empty: there is none */
	uint64_t rev, count;
	char last_id[ENTRY_ID_LEN + 1]; /* the highest that was found */
	bool is_partial;		/* some changes were discarded */
};

static void
note_change(struct watch *w, struct deletions *d, const struct watch_news *n)
{
	char id[ENTRY_ID_LEN + 1];
	struct mp_span key;

	w->raw = n->raw;
	key = watch_get_bytes(w, "key");
	if (n->is_repeated || n->rev > d->rev ||
	    mp_span_eq(watch_get_bytes(w, "type"), "put") ||
	    strcmp(watch_entry_id(w, id), w->last_id) <= 0 ||
	    (d->first.len > 0 && mp_span_compare(key, d->first) >= 0))
		return;
	if (w->last_id[0] == '\0' && strcmp(id, w->from + strlen(w->key)) < 0)
		return;
	d->count++;
	if (strcmp(id, d->last_id) > 0)
		memcpy(d->last_id, id, sizeof(id));
}

static enum wire_status
begin_search(struct watch *w, struct deletions *d, struct client_answer *a)
{
	struct mp_buf b = {0};

	watch_stream_put_params(
	    &d->stream, &b, mp_span(w->key, strlen(w->key)), true, false);
	if (cli_try_call(w->cli, "watch", &b, CLIENT_READ, UINT32_MAX, a) ==
		WIRE_OK &&
	    !watch_stream_begin(&d->stream, w->cli->sync,
		mp_span(a->result.data, a->result.len), a->cluster, &a->error))
		a->status = a->error.status;
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	return a->status;
}

static enum wire_status
continue_search(struct watch *w, struct deletions *d, struct client_answer *a)
{
	struct watch_news n;

	if (cli_timed_out(w->cli))
		return cli_set_error(a, WIRE_UNREACHABLE,
		    "no server has sent the history of the topic");
	if (!d->stream.subscribed)
		return begin_search(w, d, a);
	a->status = WIRE_OK;
	watch_stream_next(&d->stream, w->cli->sync, WATCH_PROGRESS_MS, &n);
	if (n.type == WATCH_QUIET) {
		watch_stream_check_silence(&d->stream, w->cli->sync);
	} else if (n.type == WATCH_CHANGE) {
		note_change(w, d, &n);
		(void)watch_stream_pass(&d->stream, &n);
		cli_restart_timeout(w->cli);
	} else if (n.type == WATCH_FAILED && n.error.status == WIRE_COMPACTED) {
		d->is_partial = true;
		(void)watch_stream_advance(
		    &d->stream, MAX(n.rev, d->stream.since + 1));
	} else if (n.type == WATCH_FAILED) {
		a->error = n.error;
		a->status = n.error.status;
	}
	watch_news_release(&n);
	return a->status;
}

static void
end_search(struct watch *w, const struct deletions *d)
{
	struct client_answer a;
	struct mp_buf b = {0};

	if (d->stream.subscribed) {
		mp_put_array(&b, 1);
		mp_put_u64(&b, d->stream.id);
		(void)cli_try_call(w->cli, "watch.cancel", &b,
		    CLIENT_READ | CLIENT_ONCE, UINT32_MAX, &a);
		mp_buf_release(&b);
		mp_buf_release(&a.result);
	}
	client_sync_discard(w->cli->sync);
}

/* Read the changes of the topic since the entry with this ID was appended. */
static int
find_deletions(struct watch *w, const char *id, struct deletions *d)
{
	const uint64_t number = strtoull(id, NULL, 10);
	struct client_answer a;
	uint64_t lead;

	cli_restart_timeout(w->cli);
	(void)get_lead(w, &lead, &a);
	d->stream.has_since = true;
	d->stream.since = number - MIN(lead, number);
	if (d->stream.since > d->rev) /* the lead is unknown */
		d->stream.since = 0;
	while (d->stream.since < d->rev) {
		if (continue_search(w, d, &a) == WIRE_OK)
			continue;
		if (!w->begun ||
		    !cli_should_retry(w->cli, a.status, &w->outage_reported))
			return cli_error(w->cli, &a.error);
		cli_restart_timeout(w->cli);
	}
	end_search(w, d);
	return -1;
}

int
topic_check_deleted(
    struct watch *w, struct mp_span first, uint64_t rev, bool is_behind)
{
	const size_t key_len = strlen(w->key);
	const char *id = w->last_id[0] == '\0' && w->needs_from
			     ? w->from + key_len
			     : w->last_id;
	struct deletions d = {.first = first, .rev = rev};
	char where[64];
	int status;

	/* Retention deletes the oldest entries first. */
	if (strlen(id) != ENTRY_ID_LEN ||
	    (first.len > key_len &&
		mp_span_eq(
		    mp_span(first.p + key_len, first.len - key_len), id)))
		return -1;
	status = find_deletions(w, id, &d);
	if (status >= 0 || (d.count == 0 && !(d.is_partial && is_behind)))
		return status;
	(void)snprintf(where, sizeof(where), "%sposition %s",
	    d.is_partial && d.count > 0 ? "or more: " : "", id);
	status = watch_report_deleted(w, mp_span(w->key, key_len - 1),
	    d.count > 0 ? d.count : UINT64_MAX, where);
	if (status < 0 && d.count > 0) {
		memcpy(w->last_id, d.last_id, sizeof(w->last_id));
		w->last_sum = 0;
		w->is_unsaved = true;
	}
	return status;
}
