/*
 * check_watches.c - compare the responses of a stream with the committed
 * changes.  The rules are those of etcd's "KV API guarantees".
 */
#include <inttypes.h>
#include <jansson.h>

#include "raftctl/lib/base/text/base64.h"
#include "tests/sim/gateways/watches/watches.h"

#define FAIL(s, ...) world_fail((s)->history->world, "watches: " __VA_ARGS__)

/* Read a number of 64 bits, which is a string.  Return 0 if it is missing. */
static uint64_t
get_number(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text != NULL ? strtoull(text, NULL, 10) : 0;
}

static bool
has_field(const json_t *object, const char *name)
{
	return json_object_get(object, name) != NULL;
}

/* ---- events and progress ------------------------------------------------- */

/* Return the set of keys that a revision must report to a watch. */
static uint64_t
get_expected_keys(
    const struct client_stream *s, const struct client_watch *w, uint64_t rev)
{
	const struct revision *r = &s->history->revision[rev];
	uint64_t keys = r->changed & w->keys;

	for (unsigned k = 0; k < WATCHED_KEYS && w->omits_puts; k++)
		keys &= ~((uint64_t)(r->mod_rev[k] != 0) << k);
	return keys;
}

/* Check that the watch lacks no event up to this revision. */
static void
advance_watch(struct client_stream *s, struct client_watch *w, uint64_t rev)
{
	if (rev > s->history->rev) {
		FAIL(s, "revision %" PRIu64 " is not committed", rev);
		return;
	}
	while (w->keys != 0 && w->position < rev)
		if (get_expected_keys(s, w, ++w->position) != 0)
			FAIL(s, "watch %td has skipped revision %" PRIu64,
			    w - s->watch, w->position);
}

static void
note_revision(struct client_stream *s, struct client_watch *w, uint64_t rev)
{
	if (rev < w->reported)
		FAIL(s, "watch %td goes back from %" PRIu64 " to %" PRIu64,
		    w - s->watch, w->reported, rev);
	w->reported = rev;
	if (rev > s->reported)
		s->reported = rev;
}

static void
check_stream_progress(struct client_stream *s, uint64_t rev)
{
	if (rev < s->reported)
		FAIL(s, "progress goes back from %" PRIu64 " to %" PRIu64,
		    s->reported, rev);
	for (size_t id = 1; id <= s->last_id; id++)
		if (s->watch[id].is_created && !s->watch[id].has_ended) {
			note_revision(s, &s->watch[id], rev);
			advance_watch(s, &s->watch[id], rev);
		}
	s->progress = s->reported = rev;
	mark(MARK_WATCHES_PROGRESS);
}

static uint64_t
get_event_rev(const json_t *event)
{
	return get_number(json_object_get(event, "kv"), "mod_revision");
}

/* Check the content of an event, and return its key as a set. */
static uint64_t
check_event(
    struct client_stream *s, const struct client_watch *w, const json_t *event)
{
	const json_t *name =
	    json_object_get(json_object_get(event, "kv"), "key");
	const json_t *previous = json_object_get(event, "prev_kv");
	const struct revision *r = &s->history->revision[get_event_rev(event)];
	unsigned k = WATCHED_KEYS;
	uint8_t key[NAME_LEN_MAX];
	size_t len;

	if (json_string_length(name) <= sizeof(key) &&
	    base64_decode(json_string_value(name), json_string_length(name),
		key, &len) == 0)
		k = watched_key_number(mp_span(key, len));
	if (k >= WATCHED_KEYS) {
		FAIL(s, "an event has an unknown key");
		return 0;
	}
	if (has_field(event, "type") != (r->mod_rev[k] == 0))
		FAIL(s, "an event has the wrong type");
	if (previous != NULL &&
	    (!w->wants_previous ||
		get_number(previous, "mod_revision") != r[-1].mod_rev[k]))
		FAIL(s, "an event has the wrong previous record");
	if (previous == NULL && w->wants_previous && r[-1].mod_rev[k] != 0)
		FAIL(s, "an event lacks its previous record");
	return 1ull << k;
}

/* Check the revision that begins with event i.  Return the next event. */
static size_t
check_revision(struct client_stream *s, struct client_watch *w,
    const json_t *events, size_t i)
{
	const struct watch_history *h = s->history;
	const uint64_t rev = get_event_rev(json_array_get(events, i));
	uint64_t keys = 0, key;

	if (rev <= w->position || rev > h->rev) {
		FAIL(s, "watch %td gets revision %" PRIu64 " after %" PRIu64,
		    w - s->watch, rev, w->position);
		return SIZE_MAX;
	}
	if (!s->is_trusted && (h->readable >> w->zone & 1) == 0 &&
	    rev > h->removed_rev[w->zone])
		FAIL(s, "watch %td gets an event without the right",
		    w - s->watch);
	advance_watch(s, w, rev - 1);
	for (; get_event_rev(json_array_get(events, i)) == rev; i++) {
		key = check_event(s, w, json_array_get(events, i));
		if ((keys & key) != 0)
			FAIL(s, "watch %td gets an event twice", w - s->watch);
		keys |= key;
	}
	if (keys != get_expected_keys(s, w, rev))
		FAIL(s, "revision %" PRIu64 " of watch %td is torn", rev,
		    w - s->watch);
	w->position = rev;
	note_revision(s, w, rev);
	mark(MARK_WATCHES_REVISION);
	return i;
}

/* ---- the start and the end of a watch ------------------------------------ */

static void
check_order(struct client_stream *s, enum answer_kind kind, size_t id)
{
	const struct awaited_answer *a = s->answer + s->answered;
	const struct awaited_answer *end = s->answer + s->answer_count;

	/* Canceling has no answer if the server has ended the watch before. */
	while (
	    a < end && a->kind == ANSWER_CANCELED && s->watch[a->id].has_ended)
		a++;
	if (a == end || a->kind != kind || a->id != id)
		FAIL(s, "an answer for watch %zu is out of order", id);
	else
		s->answered = (size_t)(a + 1 - s->answer);
}

/* Return true if the watch needs a previous record for this revision. */
static bool
needs_previous(
    const struct client_stream *s, const struct client_watch *w, uint64_t rev)
{
	const uint64_t keys = get_expected_keys(s, w, rev);

	for (unsigned k = 0; k < WATCHED_KEYS && w->wants_previous; k++)
		if ((keys >> k & 1) != 0 &&
		    s->history->revision[rev - 1].mod_rev[k] != 0)
			return true;
	return false;
}

static void
check_end(struct client_stream *s, struct client_watch *w, const json_t *m)
{
	const struct watch_history *h = s->history;
	const uint64_t compacted = get_number(m, "compact_revision");

	if (compacted != 0) {
		/* The current revision can lack only its previous records.
		 * EXCUSE: "needs the previous values of that revision" */
		const bool lacks_previous =
		    compacted == h->rev + 1 && needs_previous(s, w, h->rev);

		if ((compacted > h->rev && !lacks_previous) ||
		    compacted <= w->position + 1)
			FAIL(s, "watch %td is wrongly compacted at %" PRIu64,
			    w - s->watch, compacted);
		if (lacks_previous)
			mark(MARK_WATCHES_NO_PREVIOUS);
		mark(MARK_WATCHES_COMPACTED);
	} else if (has_field(m, "cancel_reason")) {
		if (s->is_trusted ||
		    ((h->readable >> w->zone & 1) != 0 &&
			h->granted_ns[w->zone] < w->requested_ns))
			FAIL(s, "watch %td is denied despite its right",
			    w - s->watch);
		mark(MARK_WATCHES_DENIED);
	} else {
		check_order(s, ANSWER_CANCELED, (size_t)(w - s->watch));
	}
	w->has_ended = true;
}

static void
check_watch(struct client_stream *s, size_t id, const json_t *m, uint64_t rev)
{
	const json_t *events = json_object_get(m, "events");
	struct client_watch *w = &s->watch[id];

	if (has_field(m, "created")) {
		check_order(s, ANSWER_CREATED, id);
		w->is_created = true;
		w->position = w->start != 0 ? w->start - 1 : rev;
	}
	if (!w->is_created || w->has_ended) {
		FAIL(s, "watch %zu has a response, but is not open", id);
	} else if (has_field(m, "canceled")) {
		check_end(s, w, m);
	} else if (json_array_size(events) > 0) {
		for (size_t i = 0; i < json_array_size(events);)
			i = check_revision(s, w, events, i);
	} else if (!has_field(m, "created")) {
		if (!w->wants_progress)
			FAIL(s, "watch %zu gets progress without asking", id);
		note_revision(s, w, rev);
		advance_watch(s, w, rev);
	}
}

void
check_watch_response(struct client_stream *s, const char *line, size_t len)
{
	json_t *all = json_loadb(line, len, 0, NULL);
	const json_t *m = json_object_get(all, "result");
	const uint64_t id = get_number(m, "watch_id");
	const uint64_t rev =
	    get_number(json_object_get(m, "header"), "revision");

	world_log(s->history->world, "a stream gets %.*s", (int)len, line);
	if (has_field(all, "error"))
		s->has_failed = true;
	else if (id == UINT64_MAX && has_field(m, "created"))
		check_order(s, ANSWER_REFUSED, 0);
	else if (id == UINT64_MAX)
		check_stream_progress(s, rev);
	else if (id == 0 || id > s->last_id)
		FAIL(s, "invalid response: %.*s", (int)len, line);
	else
		check_watch(s, id, m, rev);
	json_decref(all);
}
