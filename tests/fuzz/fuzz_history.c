/*
 * fuzz_history.c - parse arbitrary history files, and check and draw the
 * histories.
 *
 * The limits hold and all memory is freed.  If a history is linearizable, so is
 * each prefix.  If the first byte is 0xff, the rest is a compact form with few
 * values on one key, which reaches the search quickly.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "loadgen/judge/calls/callcheck.h"
#include "loadgen/judge/explain/lincheck_html.h"
#include "loadgen/judge/history/call_history.h"
#include "loadgen/judge/linear/lincheck.h"
#include "loadgen/judge/order/ordercheck.h"
#include "tests/common/historygen.h"

#define MEM_MAX ((size_t)16 * 1024 * 1024)
#define CONFIGS_MAX 2000

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

/* Parse the input as a history file. */
static int
read_lines(struct history *h, struct calls *calls, const uint8_t *data,
    size_t size, bool keyless)
{
	struct history_read_opts opts = {.keyless = keyless, .calls = calls};
	struct errtext et;
	int fd, err;

	fd = memfd_create("history", MFD_CLOEXEC);
	if (fd < 0 || write(fd, data, size) != (ssize_t)size ||
	    lseek(fd, 0, SEEK_SET) != 0)
		abort();
	err = history_read(h, fd, &opts, &et);
	close(fd);
	return err;
}

/* Convert each pair of bytes to an event: process, operation and values. */
static void
read_compact(struct history *h, const uint8_t *data, size_t size)
{
	static const char *const values[] = {"a", "b", "ab", "", "c", NULL};
	struct history_call call;
	struct history_done done;
	bool is_open[4] = {false};
	size_t i;
	uint8_t b;

	for (i = 0; i + 1 < size; i += 2) {
		b = data[i];
		memset(&call, 0, sizeof(call));
		memset(&done, 0, sizeof(done));
		call.process = done.process = b & 3;
		call.key = (struct history_bytes){"k", 1};
		call.f = (enum history_f)((b >> 2) % HISTORY_F_N);
		call.arg.data = values[data[i + 1] % 6];
		call.arg2.data = values[data[i + 1] / 6 % 6];
		if (call.arg.data != NULL)
			call.arg.len = strlen(call.arg.data);
		if (call.arg2.data != NULL)
			call.arg2.len = strlen(call.arg2.data);
		done.result = (enum history_result)((b >> 2) % 3);
		done.out = call.arg;
		done.swapped = b >> 7;
		done.has_rev = b >> 6 & 1;
		done.rev = data[i + 1] / 8;
		if (is_open[b & 3])
			is_open[b & 3] = history_complete(h, &done, NULL) != 0;
		else
			is_open[b & 3] = history_invoke(h, &call, NULL) == 0;
	}
}

/*
 * Truncate the history.  Operations that were not complete by then have an
 * unknown result.
 */
static void
truncate_history(struct history *h, uint64_t events)
{
	size_t i;

	while (h->ops_n > 0 && h->ops[h->ops_n - 1].call > events)
		h->ops_n--;
	for (i = 0; i < h->ops_n; i++) {
		if (h->ops[i].ret == HISTORY_NEVER || h->ops[i].ret <= events)
			continue;
		h->ops[i].ret = HISTORY_NEVER;
		h->ops[i].result = HISTORY_UNKNOWN;
		h->ops[i].out = HISTORY_NULL;
		h->ops[i].has_rev = h->ops[i].swapped = false;
	}
	h->events = events;
}

static enum lincheck_verdict
check_history(const struct history *h, bool initial_any)
{
	struct lincheck_opts opts = {
	    .configs_max = CONFIGS_MAX, .initial_any = initial_any};
	struct linhtml_view view;
	struct lincheck_result res;
	struct conflict conflict;
	char *text = NULL;
	size_t len;
	FILE *f;

	lincheck(h, &opts, &res);
	if (res.verdict == LINCHECK_VIOLATION) {
		assert(res.window_n > 0 && res.to <= h->events);
		memset(&view, 0, sizeof(view));
		view.title = view.verdict = "violation";
		conflict_reduce(&conflict, h, &opts, &res);
		view.conflict = &conflict;
		f = open_memstream(&text, &len);
		assert(f != NULL && linhtml_write(f, h, &view) == 0);
		fclose(f);
		assert(strstr(text, "<script") == NULL);
		free(text);
	}
	for (size_t i = 0; res.verdict == LINCHECK_OK && !initial_any &&
			   i < h->ops_n && i < 50;
	     i++)
		assert(!conflict_match(&conflict, h, i, initial_any));
	lincheck_release(h, &res);
	return res.verdict;
}

/*
 * Check a history of calls.  If it is correct for an empty initial store, it is
 * also correct for an arbitrary one.
 */
static void
check_calls(struct calls *calls)
{
	struct callcheck_opts opts = {.initial_any = false};
	enum lincheck_verdict whole;
	struct callcheck_result res;

	callcheck(calls, &opts, &res);
	assert(res.verdict != LINCHECK_VIOLATION ||
	       (res.why != NULL && res.window_n > 0 &&
		   res.window[res.window_n - 1] < calls->calls_n));
	whole = res.verdict;
	opts.initial_any = true;
	callcheck(calls, &opts, &res);
	assert(whole != LINCHECK_OK || res.verdict != LINCHECK_VIOLATION);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct membudget budget = {0, MEM_MAX};
	struct calls calls;
	enum lincheck_verdict whole;
	struct ordercheck_result order;
	struct history h;

	history_init_empty(&h, &budget);
	calls_init(&calls, &budget);
	if (size > 0 && data[0] == 0xff)
		read_compact(&h, data + 1, size - 1);
	else
		(void)read_lines(&h, &calls, data, size, size % 2 == 0);
	if (calls.calls_n > 0)
		check_calls(&calls);
	calls_release(&calls);
	whole = check_history(&h, false);
	if (whole == LINCHECK_OK)
		assert(check_history(&h, true) != LINCHECK_VIOLATION);
	(void)ordercheck(&h, false, NULL, NULL, &order);
	if (h.events > 1) {
		truncate_history(&h, h.events / 2 + size % (h.events / 2 + 1));
		assert(whole != LINCHECK_OK ||
		       check_history(&h, false) != LINCHECK_VIOLATION);
	}
	history_release(&h);
	assert(budget.used == 0);
	return 0;
}
