/*
 * topic_position.c - detect a position in a topic that would skip entries.
 *
 * The ID of a new entry is above the revision plus the lead of its topic, above
 * the existing entries, and above the positions of --reader.  See `append` in
 * raftrpc(5).
 */
#include "raftctl/command/keys/watch/topic_position.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/keys/watch/position_file.h"
#include "raftctl/lib/records/registry.h"

#define KEY_LEN_MAX (WIRE_KEY_LEN_MAX + ENTRY_ID_LEN)
/* Only a restore or a recovery leads here, see revision_schedule.h. */
#define JUMPED_REV_MIN UINT64_C(1000000000000)
#define HASHED_LEN_MAX 1024 /* limits the work per entry */
#define ID_BEFORE_ALL "0000000000000000-0000"
#define CHECKED_LEN_MAX (ENTRY_ID_LEN + CLIENT_CLUSTER_LEN_MAX + 24)

/* Read a short value as a string; "" if there is none. */
static enum wire_status
get_text(struct cli *cli, const char *key, char text[CHECKED_LEN_MAX + 1],
    struct client_answer *a)
{
	struct mp_span value = mp_span("", 0);
	struct mp_cur c;
	struct mp_map m;

	(void)cli_try_get(cli, key, UINT32_MAX, a);
	c = mp_cur(a->result.data, a->result.len);
	if (a->status != WIRE_OK || mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "value", &value, CHECKED_LEN_MAX) < 0)
		value = mp_span("", 0);
	memcpy(text, value.p, value.len);
	text[value.len] = '\0';
	mp_buf_release(&a->result);
	return a->status;
}

/* Read the number at the start of a key's value; 0 if there is none. */
static enum wire_status
get_number(
    struct cli *cli, const char *key, uint64_t *number, struct client_answer *a)
{
	char text[CHECKED_LEN_MAX + 1];

	(void)get_text(cli, key, text, a);
	*number = strtoull(text, NULL, 10);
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

	w->checked_rev = 0;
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
	w->checked_rev = rev;
	return status;
}

/* ---- the checked revision ---------------------------------------------- */

static void
set_checked(struct watch *w, uint64_t rev)
{
	if ((w->last_id[0] == '\0' && !w->saves_empty) || rev <= w->checked_rev)
		return;
	w->checked_rev = rev;
	w->is_unsaved = true;
}

void
topic_note_change(struct watch *w, uint64_t rev)
{
	char id[ENTRY_ID_LEN + 1];

	if (!mp_span_eq(watch_get_bytes(w, "type"), "put") &&
	    watch_entry_id(w, id)[0] != '\0' &&
	    (w->checked_rev != 0 || strcmp(id, w->last_id) == 0)) {
		w->was_emptied = true;
		set_checked(w, rev);
	}
}

/* Print the reader's key, and the part of its value before the revision. */
static size_t
print_checked(const struct watch *w, char key[KEY_LEN_MAX + 1],
    char text[CHECKED_LEN_MAX + 1])
{
	(void)snprintf(
	    key, KEY_LEN_MAX + 1, "%s" TOPIC_CHECKED, w->position_key);
	return (size_t)snprintf(
	    text, CHECKED_LEN_MAX + 1, "%s %s ", w->last_id, w->stream.cluster);
}

/* Read the checked revision of a reader, if it belongs to the position. */
static enum wire_status
load_checked(struct watch *w, struct client_answer *a)
{
	char key[KEY_LEN_MAX + 1], own[CHECKED_LEN_MAX + 1];
	char text[CHECKED_LEN_MAX + 1];
	const size_t len = print_checked(w, key, own);

	if (get_text(w->cli, key, text, a) == WIRE_OK &&
	    strncmp(text, own, len) == 0)
		w->checked_rev = strtoull(text + len, NULL, 10);
	return a->status;
}

void
topic_store_checked(const struct watch *w)
{
	char key[KEY_LEN_MAX + 1], text[CHECKED_LEN_MAX + 1];
	const size_t len = print_checked(w, key, text);
	struct client_answer a;
	struct mp_buf b = {0};

	(void)snprintf(text + len, sizeof(text) - len, "%llu",
	    (unsigned long long)w->checked_rev);
	mp_put_array(&b, 2);
	mp_put_map(&b, 2);
	/* `topic rm` may have deleted the position. */
	mp_put_str(&b, "if");
	mp_put_array(&b, 1);
	mp_put_map(&b, 2);
	mp_put_kv_bin(&b, "key", w->position_key, strlen(w->position_key));
	mp_put_kv_bin(&b, "value", w->last_id, strlen(w->last_id));
	mp_put_str(&b, "then");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "put");
	mp_put_map(&b, 2);
	mp_put_kv_bin(&b, "key", key, strlen(key));
	mp_put_kv_bin(&b, "value", text, strlen(text));
	mp_put_map(&b, 0);
	cli_restart_timeout(w->cli);
	(void)cli_try_call(w->cli, "txn", &b, CLIENT_SESSION, UINT32_MAX, &a);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
}

/* ---- deleted entries --------------------------------------------------- */

/* A search of the history for entries between a position and the next key. */
struct deletions {
	struct watch_stream stream;
	const char *id;	      /* of the position, or from --from */
	struct mp_span first; /* the next key; empty: there is none */
	uint64_t rev, count;
	char last_id[ENTRY_ID_LEN + 1]; /* the highest that was found */
	bool is_partial;		/* discarded changes may hide a loss */
};

static void
note_change(struct watch *w, struct deletions *d, const struct watch_news *n)
{
	char id[ENTRY_ID_LEN + 1];

	w->raw = n->raw;
	if (n->is_repeated || n->rev > d->rev ||
	    mp_span_eq(watch_get_bytes(w, "type"), "put") ||
	    watch_entry_id(w, id)[0] == '\0')
		return;
	if (strcmp(id, w->last_id) == 0) {
		/* The reader's own entry has outlived the discarded changes. */
		d->is_partial = false;
		return;
	}
	d->count++;
	if (strcmp(id, d->last_id) > 0)
		memcpy(d->last_id, id, sizeof(id));
}

/* Watch only the gap, because later entries would defeat the server's proof. */
static enum wire_status
begin_search(struct watch *w, struct deletions *d, struct client_answer *a)
{
	char from[KEY_LEN_MAX + 1], end[KEY_LEN_MAX + 1];
	struct mp_buf b = {0};
	struct mp_span to;

	(void)snprintf(from, sizeof(from), "%s%s", w->key, d->id);
	(void)snprintf(end, sizeof(end), "%s:", w->key); /* after all digits */
	to = mp_span(end, strlen(end));
	if (d->first.len > 0 && mp_span_compare(d->first, to) < 0)
		to = d->first;
	mp_put_array(&b, 2);
	mp_put_bin(&b, w->key, strlen(w->key));
	mp_put_map(&b, 5);
	mp_put_kv_bool(&b, "prefix", true);
	mp_put_kv_bin(&b, "from", from, strlen(from));
	mp_put_kv_bin(&b, "to", to.p, to.len);
	mp_put_kv_u64(&b, "since", d->stream.since);
	mp_put_kv_u64(&b, "progress", WATCH_PROGRESS_MS);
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

/* Read the changes in the gap since the last revision without a loss. */
static enum wire_status
find_deletions(struct watch *w, struct deletions *d, struct client_answer *a)
{
	const uint64_t number = strtoull(d->id, NULL, 10);
	uint64_t lead, appended;
	bool has_lead;

	cli_restart_timeout(w->cli);
	/* A client may lack the right to read that key. */
	if (w->position_key != NULL && !w->begun && !w->has_handled &&
	    load_checked(w, a) != WIRE_OK && wire_status_info(a->status)->retry)
		return a->status;
	has_lead = get_lead(w, &lead, a) == WIRE_OK;
	appended = number - MIN(lead, number);
	d->stream.has_since = true;
	/* A running reader has handled all entries up to its `since`. */
	d->stream.since = MAX(w->checked_rev, w->stream.since);
	if (d->stream.since > d->rev) /* the store was replaced */
		d->stream.since = 0;
	if (appended <= d->rev)
		d->stream.since = MAX(d->stream.since, appended);
	while (d->stream.since < d->rev) {
		if (continue_search(w, d, a) == WIRE_OK)
			continue;
		if (!w->begun ||
		    !cli_should_retry(w->cli, a->status, &w->outage_reported))
			return a->status;
		cli_restart_timeout(w->cli);
	}
	end_search(w, d);
	/* The topic has not reached this ID, see topic_check_position(). */
	if (has_lead && appended > d->rev)
		d->is_partial = false;
	return WIRE_OK;
}

/* Return true if the entry at the position is missing. */
static bool
has_gap(const struct watch *w, const struct deletions *d)
{
	const size_t len = strlen(w->key);

	return strlen(d->id) == ENTRY_ID_LEN &&
	       (d->first.len <= len ||
		   !mp_span_eq(
		       mp_span(d->first.p + len, d->first.len - len), d->id));
}

int
topic_check_deleted(struct watch *w, struct mp_span first, uint64_t rev)
{
	const size_t key_len = strlen(w->key);
	struct deletions d = {.id = w->last_id, .first = first, .rev = rev};
	struct client_answer a;
	char where[64];
	int status = -1;

	if (w->last_id[0] == '\0' && w->needs_from)
		d.id = w->from + key_len;
	else if (w->last_id[0] == '\0' && w->checked_rev != 0)
		d.id = ID_BEFORE_ALL;
	else if (w->last_id[0] == '\0' && w->from == NULL)
		set_checked(w, rev); /* the first run */
	if (!has_gap(w, &d))
		return -1;
	w->was_emptied = true;
	if (find_deletions(w, &d, &a) != WIRE_OK)
		return cli_error(w->cli, &a.error);
	(void)snprintf(where, sizeof(where), "%sposition %s",
	    !d.is_partial ? ""
	    : d.count > 0 ? "or more: "
			  : "possibly none: ",
	    d.id);
	if (d.count > 0 || d.is_partial)
		status = watch_report_deleted(w, mp_span(w->key, key_len - 1),
		    d.count > 0 ? d.count : UINT64_MAX, where);
	if (status >= 0)
		return status;
	if (d.count > 0) {
		memcpy(w->last_id, d.last_id, sizeof(w->last_id));
		w->last_sum = 0;
	}
	w->checked_rev = 0; /* a replaced store may have a lower revision */
	set_checked(w, rev);
	return -1;
}

struct mp_span
topic_first_key(struct mp_cur records, uint32_t count)
{
	struct mp_span key = {NULL, 0};
	struct mp_map m;

	if (count > 0 && mp_read_mapping(&records, &m) == 0)
		(void)mp_get_bytes(&m, "key", &key, SIZE_MAX);
	return key;
}

void
topic_check_again(struct watch *w)
{
	struct deletions d = {.id = w->last_id};
	struct client_answer listed, a;
	char from[KEY_LEN_MAX + 1];
	struct mp_buf b = {0};
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;

	(void)snprintf(from, sizeof(from), "%s%s", w->key, w->last_id);
	mp_put_array(&b, 2);
	mp_put_bin(&b, w->key, strlen(w->key));
	mp_put_map(&b, 3);
	mp_put_kv_bin(&b, "from", from, strlen(from));
	mp_put_kv_bool(&b, "keys_only", true);
	mp_put_kv_u64(&b, "limit", 1);
	cli_restart_timeout(w->cli);
	(void)cli_try_call(
	    w->cli, "list", &b, CLIENT_READ, UINT32_MAX, &listed);
	c = mp_cur(listed.result.data, listed.result.len);
	if (listed.status == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_u64(&m, "rev", &d.rev) == 0 &&
	    mp_get(&m, "records", &c) == 0 && mp_read_array(&c, &count) == 0) {
		d.first = topic_first_key(c, count);
		if (has_gap(w, &d) && find_deletions(w, &d, &a) == WIRE_OK &&
		    d.count == 0 && !d.is_partial)
			set_checked(w, d.rev);
	}
	mp_buf_release(&b);
	mp_buf_release(&listed.result);
}
