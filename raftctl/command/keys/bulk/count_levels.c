/*
 * count_levels.c - count the keys and bytes of each level below a prefix.
 */
#include "raftctl/command/keys/bulk/count_levels.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/utf8.h"

/*
 * The server reports only the deepest levels.  Those above them stay open until
 * a name with another beginning arrives.
 */
struct walk {
	const struct level_query *query;
	level_cb *cb;
	void *ctx;
	bool goes_on; /* the callback wants more */
	struct level open[WIRE_DEPTH_MAX + 1];
	unsigned depth;			 /* of the deepest open level */
	uint8_t name[WIRE_KEY_LEN_MAX];	 /* of that level */
	uint8_t after[WIRE_KEY_LEN_MAX]; /* last key of the previous page */
	size_t after_len;
};

static void
add_counts(struct level *sum, const struct level *l)
{
	sum->keys += l->keys;
	sum->bytes += l->bytes;
	sum->leases += l->leases;
}

/* Report a complete level, and add it to the level above. */
static void
report(struct walk *w, const struct level *l)
{
	w->goes_on = w->goes_on && w->cb(l, w->ctx);
	if (l->depth > 0)
		add_counts(&w->open[l->depth - 1], l);
}

static bool
begins_with(struct mp_span name, struct mp_span start)
{
	return name.len >= start.len && memcmp(name.p, start.p, start.len) == 0;
}

/* Add a row of the server.  Return false if it does not fit the query. */
static bool
add_row(struct walk *w, struct level *row)
{
	const char *separator = w->query->separator;
	const struct mp_span name = row->name;
	const uint8_t *found;
	size_t len;

	if (name.len > WIRE_KEY_LEN_MAX || !begins_with(name, w->open[0].name))
		return false;
	while (!begins_with(name, w->open[w->depth].name))
		report(w, &w->open[w->depth--]);
	while ((len = w->open[w->depth].name.len) < name.len) {
		if (w->depth == w->query->depth)
			return false;
		found = memmem(
		    name.p + len, name.len - len, separator, strlen(separator));
		if (found == NULL) {
			row->depth = w->depth + 1;
			row->is_key = true;
			report(w, row);
			return true;
		}
		len = (size_t)(found - name.p) + strlen(separator);
		memcpy(w->name, name.p, len);
		w->depth++;
		w->open[w->depth] = (struct level){
		    .name = mp_span(w->name, len), .depth = w->depth};
	}
	add_counts(&w->open[w->depth], row);
	return true;
}

static bool
add_rows(struct walk *w, struct mp_cur c)
{
	uint32_t count, fields;

	if (mp_read_array(&c, &count) < 0)
		return false;
	while (count-- > 0) {
		struct level row = {.depth = 0};

		if (mp_read_array(&c, &fields) < 0 || fields < 4 ||
		    mp_read_bytes(&c, &row.name) < 0 ||
		    mp_read_u64(&c, &row.keys) < 0 ||
		    mp_read_u64(&c, &row.bytes) < 0 ||
		    mp_read_u64(&c, &row.leases) < 0 || !add_row(w, &row))
			return false;
		while (fields-- > 4)
			(void)mp_skip(&c);
	}
	return true;
}

/* Report the open levels, the leases without keys, and the total. */
static void
finish(struct walk *w, const struct level *keyless)
{
	while (w->depth > 0)
		report(w, &w->open[w->depth--]);
	if (w->query->depth == 0)
		add_counts(&w->open[0], keyless);
	else if (keyless->bytes > 0)
		report(w, keyless);
	report(w, &w->open[0]);
	w->goes_on = false;
}

/* Return false if the page is malformed. */
static bool
add_page(struct walk *w, const struct mp_buf *page)
{
	struct mp_cur c = mp_cur(page->data, page->len), rows, after;
	struct level keyless = {.depth = 1};
	struct mp_span last;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "keyless_leases", &keyless.leases) < 0 ||
	    mp_get_u64(&m, "keyless_bytes", &keyless.bytes) < 0 ||
	    mp_get(&m, "after", &after) < 0 ||
	    mp_get(&m, "levels", &rows) < 0 || !add_rows(w, rows))
		return false;
	if (mp_read_nil(&after) == 0) {
		finish(w, &keyless);
		return true;
	}
	/* A page without progress would cause an endless loop. */
	if (mp_read_bytes(&after, &last) < 0 || last.len > sizeof(w->after) ||
	    mp_span_compare(last, mp_span(w->after, w->after_len)) <= 0)
		return false;
	memcpy(w->after, last.p, last.len);
	w->after_len = last.len;
	return true;
}

static void
put_params(struct mp_buf *b, const struct walk *w)
{
	const struct level_query *q = w->query;

	mp_put_array(b, 2);
	mp_put_bin(b, q->prefix, strlen(q->prefix));
	mp_put_map(b, 3 + cli_read_count(&q->read));
	mp_put_kv_u64(b, "depth", q->depth);
	mp_put_kv_bin(b, "separator", q->separator, strlen(q->separator));
	mp_put_kv_bin(b, "after", w->after, w->after_len);
	cli_put_read(b, &q->read);
}

enum wire_status
count_levels(struct cli *cli, const struct level_query *q, level_cb *cb,
    void *ctx, struct wire_error *e)
{
	struct walk w = {.query = q, .cb = cb, .ctx = ctx, .goes_on = true};

	w.open[0].name = mp_span(q->prefix, strlen(q->prefix));
	*e = (struct wire_error){.status = WIRE_OK};
	while (w.goes_on && e->status == WIRE_OK) {
		struct mp_buf params = {0};
		struct client_answer page;

		put_params(&params, &w);
		cli_restart_timeout(cli);
		if (cli_try_call(cli, "keys.usage", &params, CLIENT_READ,
			UINT32_MAX, &page) != WIRE_OK)
			*e = page.error;
		else if (!add_page(&w, &page.result))
			(void)wire_fail(e, WIRE_PROTOCOL_ERROR,
			    WIRE_REASON_NONE,
			    "malformed response to 'keys.usage'");
		mp_buf_release(&page.result);
		mp_buf_release(&params);
	}
	return e->status;
}

/* ---- texts for people ---------------------------------------------------- */

void
level_text(const struct level *l, char text[LEVEL_TEXT_MAX])
{
	/* This leaves room for one more character, and for the dots. */
	const size_t len_max = LEVEL_TEXT_MAX - sizeof("\\xNN...");
	bool is_text = true;
	size_t len = 0, i, n;

	if (l->name.p == NULL || l->depth == 0) {
		(void)snprintf(text, LEVEL_TEXT_MAX, "%s",
		    l->depth == 0 ? "(total)" : "(leases without keys)");
		return;
	}
	for (i = 0; is_text && i < l->name.len; i += n) {
		n = utf8_printable_len(l->name.p + i, l->name.len - i);
		is_text = n > 0;
	}
	for (i = 0; i < l->name.len; i++) {
		const uint8_t c = l->name.p[i];

		if (len >= len_max && (!is_text || (c & 0xc0) != 0x80))
			break;
		if (is_text || (c >= 0x20 && c < 0x7f && c != '\\'))
			text[len++] = (char)c;
		else
			len += (size_t)snprintf(text + len, 5, "\\x%02x", c);
	}
	(void)snprintf(text + len, LEVEL_TEXT_MAX - len, "%s",
	    i < l->name.len ? "..." : "");
}
