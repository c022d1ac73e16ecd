/*
 * watch_batch.c - run the handler of a watch once for a batch of events.
 */
#include "raftctl/command/keys/watch/watch_batch.h"

#include <stdio.h>
#include <stdlib.h>

/* If the keys never stop changing, run after this many settle times. */
#define SETTLE_TIMES_MAX 10
#define BATCH_BYTES_MAX (64u * 1024 * 1024) /* run early at this size */

static int
append_cb(const char *text, size_t len, void *lines)
{
	mp_put_raw(lines, text, len);
	return 0;
}

int
watch_batch_add(struct watch *w, json_t *event)
{
	struct watch_batch *b = &w->batch;

	if (b->last == NULL)
		b->begun_at = w->event_at;
	b->count++;
	json_decref(b->last);
	b->last = event;
	mp_buf_reset(&b->last_raw);
	mp_put_raw(&b->last_raw, w->raw.p, w->raw.len);
	if (json_dump_callback(event, append_cb, &b->lines, JSON_COMPACT) == 0)
		mp_put_raw(&b->lines, "\n", 1);
	else
		b->lines.failed = true;
	if (b->lines.failed || b->last_raw.failed)
		return cli_fail(w->cli, WIRE_BUG, "out of memory");
	return -1;
}

void
watch_batch_force(struct watch *w, json_t *event)
{
	struct watch_batch *b = &w->batch;

	if (b->last != NULL) {
		json_decref(event);
		return;
	}
	(void)clock_gettime(CLOCK_MONOTONIC, &w->event_at);
	b->begun_at = w->event_at;
	b->last = event;
	mp_put_map(&b->last_raw, 0); /* no key and no value */
}

static uint64_t
remaining_ms(const struct timespec *start, uint64_t ms)
{
	uint64_t spent = elapsed_ms(start);

	return spent < ms ? ms - spent : 0;
}

uint64_t
watch_batch_wait_ms(const struct watch *w)
{
	uint64_t quiet, limit;

	/* Never split the changes of one revision. */
	if (w->batch.last == NULL || w->stream.handled != 0)
		return UINT64_MAX;
	if (w->batch.lines.len >= BATCH_BYTES_MAX)
		return 0;
	quiet = remaining_ms(&w->event_at, w->settle_ms);
	limit =
	    remaining_ms(&w->batch.begun_at, SETTLE_TIMES_MAX * w->settle_ms);
	return quiet < limit ? quiet : limit;
}

int
watch_batch_run(struct watch *w)
{
	struct watch_batch *b = &w->batch;
	char count[24];
	int status;

	(void)snprintf(
	    count, sizeof(count), "%llu", (unsigned long long)b->count);
	(void)setenv("RAFT_WATCH_COUNT", count, 1);
	w->raw = mp_span(b->last_raw.data, b->last_raw.len);
	status = watch_run_handler(w, b->last);
	watch_batch_release(b);
	/* The handler's time does not count for --stall. */
	(void)clock_gettime(CLOCK_MONOTONIC, &w->event_at);
	return status;
}

bool
watch_batch_write(const struct watch *w, json_t *event, FILE *f)
{
	const struct mp_buf *lines = &w->batch.lines;

	(void)event;
	return lines->len == 0 ||
	       fwrite(lines->data, 1, lines->len, f) == lines->len;
}

void
watch_batch_release(struct watch_batch *b)
{
	mp_buf_release(&b->lines);
	mp_buf_release(&b->last_raw);
	json_decref(b->last);
	*b = (struct watch_batch){.count = 0};
}
