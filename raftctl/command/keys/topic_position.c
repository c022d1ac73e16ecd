/*
 * topic_position.c - detect a position in a topic that is from another store.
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
	char key[KEY_LEN_MAX + 1];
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
	(void)snprintf(
	    key, sizeof(key), REGISTRY_LEADS "%.*s", topic_len, w->key);
	if (a.status != WIRE_OK ||
	    get_number(w->cli, key, &lead, &a) != WIRE_OK) {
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
