/*
 * watch_stream.c - receive each change of the watched keys once and in order.
 */
#include "raftctl/lib/client/tasks/watch_stream.h"

#include <stdio.h>

#include "raftctl/lib/base/clock.h"

/* switch to another server if this one is silent for this long */
#define SILENCE_MS 2000
#define SILENCE_TRIPS 4 /* a slow link needs them to repeat lost packets */
#define TYPE_LEN_MAX 15

uint64_t
watch_stream_seen_rev(const struct watch_stream *s)
{
	return s->since + (s->handled > 0 && s->since < UINT64_MAX);
}

void
watch_stream_put_params(const struct watch_stream *s, struct mp_buf *b,
    struct mp_span key, bool prefix, bool prev)
{
	mp_put_array(b, 2);
	mp_put_bin(b, key.p, key.len);
	mp_put_map(b, 2u + prefix + s->has_since);
	mp_put_kv_u64(b, "progress", WATCH_PROGRESS_MS);
	mp_put_kv_bool(b, "prev", prev);
	if (prefix)
		mp_put_kv_bool(b, "prefix", true);
	if (s->has_since)
		mp_put_kv_u64(b, "since", s->since);
}

/* A recovery changes the ID, too, but it also discards all past changes. */
bool
watch_stream_check_cluster(
    const struct watch_stream *s, const char *cluster, struct wire_error *e)
{
	if (watch_stream_seen_rev(s) == 0 ||
	    !client_clusters_differ(s->cluster, cluster))
		return true;
	*e = (struct wire_error){.status = WIRE_COMPACTED};
	(void)snprintf(e->message, sizeof(e->message),
	    "revision %llu is no longer kept: it is from cluster %s, but the "
	    "server belongs to %s; read the keys again",
	    (unsigned long long)s->since, s->cluster, cluster);
	return false;
}

bool
watch_stream_begin(struct watch_stream *s, struct client_sync *sync,
    struct mp_span result, const char *cluster, struct wire_error *e)
{
	struct mp_cur c = mp_cur_span(result);

	client_sync_reset_lost(sync);
	if (mp_read_u64(&c, &s->id) < 0) {
		*e = (struct wire_error){.status = WIRE_PROTOCOL_ERROR,
		    .message = "malformed response to 'watch'"};
		return false;
	}
	if (!watch_stream_check_cluster(s, cluster, e))
		return false;
	(void)snprintf(s->cluster, sizeof(s->cluster), "%s", cluster);
	s->subscribed = true;
	s->received = 0;
	s->received_ms = mono_ms();
	return true;
}

bool
watch_stream_advance(struct watch_stream *s, uint64_t rev)
{
	if (s->has_since && rev <= s->since)
		return false;
	s->since = rev;
	s->handled = s->received = 0;
	s->has_since = true;
	return true;
}

bool
watch_stream_pass(struct watch_stream *s, const struct watch_news *n)
{
	if (!n->is_repeated)
		s->handled = s->received;
	return !n->more && watch_stream_advance(s, n->rev);
}

void
watch_stream_leave(struct watch_stream *s, struct client_sync *sync)
{
	s->subscribed = false;
	client_sync_leave(sync);
}

/* Process an event of this watch. */
static void
read_event(
    struct watch_stream *s, struct client_sync *sync, struct watch_news *n)
{
	struct mp_cur c = mp_cur_span(n->raw);
	struct mp_span type;
	struct mp_map m;

	s->received_ms = mono_ms();
	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &n->rev) < 0 ||
	    mp_get_bytes(&m, "type", &type, TYPE_LEN_MAX) < 0) {
		n->type = WATCH_FAILED;
		n->error = (struct wire_error){.status = WIRE_PROTOCOL_ERROR,
		    .message = "the server sent an invalid event"};
		watch_stream_leave(s, sync);
	} else if (mp_span_eq(type, "sync") || mp_span_eq(type, "progress")) {
		n->type =
		    mp_span_eq(type, "sync") ? WATCH_SYNC : WATCH_PROGRESS;
		n->has_advanced = watch_stream_advance(s, n->rev);
	} else if (mp_span_eq(type, "end")) {
		/* The changes after this revision still exist.  Try another
		 * server, because this one may have lost its leader. */
		watch_stream_leave(s, sync);
	} else if (mp_span_eq(type, "compacted")) {
		s->subscribed = false;
		n->type = WATCH_FAILED;
		n->error = (struct wire_error){.status = WIRE_COMPACTED};
		(void)snprintf(n->error.message, sizeof(n->error.message),
		    "revision %llu is no longer kept; the oldest available "
		    "revision is %llu",
		    (unsigned long long)s->since, (unsigned long long)n->rev);
	} else {
		n->type = WATCH_CHANGE;
		/* All changes of earlier revisions were handled. */
		n->has_advanced =
		    n->rev > 0 && watch_stream_advance(s, n->rev - 1);
		n->is_repeated = ++s->received <= s->handled;
	}
}

/* Return true for a notification [id, event, more] of the current watch. */
static bool
read_notice(const struct watch_stream *s, struct watch_news *n)
{
	const struct mp_buf *method = &n->notice.method;
	struct mp_cur c = mp_cur(n->notice.params.data, n->notice.params.len);
	uint32_t count;
	uint64_t id;

	return mp_span_eq(mp_span(method->data, method->len), "watch.event") &&
	       mp_read_array(&c, &count) == 0 && count >= 2 &&
	       mp_read_u64(&c, &id) == 0 && mp_read_raw(&c, &n->raw) == 0 &&
	       (count == 2 || mp_read_bool(&c, &n->more) == 0) &&
	       s->subscribed && id == s->id;
}

void
watch_stream_next(struct watch_stream *s, struct client_sync *sync,
    uint64_t wait_ms, struct watch_news *n)
{
	int got;

	*n = (struct watch_news){.type = WATCH_IGNORED};
	got = client_sync_next(sync, wait_ms, &n->notice);
	if (got < 0)
		s->subscribed = false;
	else if (got == 1 && read_notice(s, n))
		read_event(s, sync, n);
	else if (got == 0)
		n->type = WATCH_QUIET;
}

void
watch_stream_check_silence(struct watch_stream *s, struct client_sync *sync)
{
	const uint32_t limit_ms =
	    SILENCE_MS +
	    SILENCE_TRIPS * client_round_trip_ms(client_sync_client(sync));

	/* Heartbeats wait behind a change, and a long one can take its time. */
	if (s->subscribed && mono_ms() - s->received_ms > limit_ms &&
	    !client_sync_is_receiving(sync, limit_ms))
		watch_stream_leave(s, sync);
}

void
watch_news_release(struct watch_news *n)
{
	mp_buf_release(&n->notice.method);
	mp_buf_release(&n->notice.params);
}
