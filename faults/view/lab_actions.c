/*
 * lab_actions.c - read the faults and actions of a lab.
 */
#include "faults/view/lab_actions.h"

#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"

/*
 * Several processes write to the same log, so the timestamps can be out of
 * order.  A timestamp can be up to SLACK_MS earlier than the previous one.
 */
#define SLACK_MS 100

static struct actions_fault *
add_fault(struct actions *p)
{
	struct actions_fault *more =
	    reallocarray(p->fault, p->count + 1, sizeof(*more));

	if (more == NULL)
		return NULL;
	p->fault = more;
	more += p->count++;
	memset(more, 0, sizeof(*more));
	more->until = ACTIONS_OPEN;
	return more;
}

static FILE *
open_in(const char *dir, const char *name)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/%s", dir, name) >= PATH_MAX)
		return NULL;
	return fopen(path, "re");
}

/* ---- faults(8) --------------------------------------------------------- */

/*
 * Parse the arguments of a clock fault, such as "3 +1h +10%": server, offset,
 * drift.
 */
static void
read_clock(struct actions_fault *f)
{
	const char *word = f->detail;
	uint64_t ms;
	char one[32];

	while ((word = strchr(word, ' ')) != NULL) {
		word++;
		(void)snprintf(
		    one, sizeof(one), "%.*s", (int)strcspn(word, " "), word);
		if (strchr(one, '%') != NULL)
			f->gain = strtod(one, NULL) / 100;
		else if (one[0] != '\0' && units_duration_ms(one + 1, &ms) == 0)
			f->ahead_ms =
			    one[0] == '-' ? -(int64_t)ms : (int64_t)ms;
	}
}

/*
 * Add an event.  If an unfinished fault in the list has the same start time and
 * kind, the event marks the end of that fault.
 */
static int
add_event(struct actions *p, const json_t *j)
{
	const char *kind = json_string_value(json_object_get(j, "kind"));
	const char *detail = json_string_value(json_object_get(j, "detail"));
	const json_t *until = json_object_get(j, "until");
	const json_t *from = json_object_get(j, "from");
	const json_t *to = json_object_get(j, "to");
	int64_t since = json_integer_value(json_object_get(j, "since"));
	struct actions_fault *f;

	if (kind == NULL || detail == NULL || since <= 0)
		return 0;
	for (size_t i = p->count; i > 0 && json_is_integer(until); i--) {
		f = &p->fault[i - 1];
		if (f->since == since && f->until == ACTIONS_OPEN &&
		    strcmp(f->kind, kind) == 0) {
			f->until = json_integer_value(until);
			return 0;
		}
	}
	if ((f = add_fault(p)) == NULL)
		return -ENOMEM;
	f->since = since;
	if (json_is_integer(until))
		f->until = json_integer_value(until);
	(void)snprintf(f->kind, sizeof(f->kind), "%s", kind);
	(void)snprintf(f->detail, sizeof(f->detail), "%s", detail);
	if (json_array_size(from) == 0 && json_array_size(to) == 1)
		f->server = (unsigned)json_integer_value(json_array_get(to, 0));
	if (strcmp(kind, "clock") == 0)
		read_clock(f);
	return 0;
}

static int
read_events(struct actions *p, const char *dir)
{
	FILE *f = open_in(dir, "faults/events");
	char *line = NULL;
	size_t cap = 0;
	int ret = 0;
	json_t *j;

	while (f != NULL && ret == 0 && getline(&line, &cap, f) > 0) {
		j = json_loads(line, 0, NULL);
		ret = add_event(p, j);
		json_decref(j);
	}
	free(line);
	if (f != NULL)
		(void)fclose(f);
	return ret;
}

/* ---- raftlab(1) -------------------------------------------------------- */

/* End the actions on a server, or on all servers if `server` is 0. */
static void
end_by_hand(struct actions *p, unsigned server, int64_t at, bool is_start)
{
	for (size_t i = 0; i < p->count; i++) {
		struct actions_fault *f = &p->fault[i];

		if (f->by_hand && (f->server == server || server == 0) &&
		    f->until == ACTIONS_OPEN &&
		    strcmp(f->kind, "remove") != 0 &&
		    (is_start || strcmp(f->kind, "pause") == 0))
			f->until = at;
	}
}

/* Parse a line such as "1797840440086 kill 2". */
static int
add_action(struct actions *p, const char *line)
{
	struct actions_fault *f;
	long long at;
	unsigned server;
	char what[16];

	if (sscanf(line, "%lld %15s %u", &at, what, &server) != 3 || at <= 0)
		return 0;
	p->down_at = strcmp(what, "down") == 0 ? at : 0;
	if (strcmp(what, "up") == 0)
		end_by_hand(p, 0, at, true);
	if (server == 0)
		return 0;
	if (strcmp(what, "start") == 0 || strcmp(what, "resume") == 0) {
		end_by_hand(p, server, at, strcmp(what, "start") == 0);
		return 0;
	}
	if ((f = add_fault(p)) == NULL)
		return -ENOMEM;
	f->since = at;
	f->server = server;
	f->by_hand = true;
	(void)snprintf(f->kind, sizeof(f->kind), "%s", what);
	(void)snprintf(f->detail, sizeof(f->detail), "%u", server);
	return 0;
}

static int
read_actions(struct actions *p, const char *dir)
{
	FILE *f = open_in(dir, "actions");
	char line[128];
	int ret = 0;

	while (f != NULL && ret == 0 && fgets(line, sizeof(line), f) != NULL)
		ret = add_action(p, line);
	if (f != NULL)
		(void)fclose(f);
	return ret;
}

static int
by_time(const void *a, const void *b)
{
	const struct actions_fault *x = a, *y = b;

	return x->since < y->since ? -1 : x->since > y->since;
}

int
actions_read(struct actions *p, const char *dir, struct errtext *et)
{
	int ret;

	memset(p, 0, sizeof(*p));
	ret = read_events(p, dir);
	if (ret == 0)
		ret = read_actions(p, dir);
	if (ret < 0) {
		actions_release(p);
		return errtext(et, ret, "%s", strerror(-ret));
	}
	if (p->count > 0)
		qsort(p->fault, p->count, sizeof(p->fault[0]), by_time);
	return 0;
}

void
actions_release(struct actions *p)
{
	free(p->fault);
	memset(p, 0, sizeof(*p));
}

/* ---- clocks ------------------------------------------------------------ */

int64_t
actions_time(
    const struct actions *p, unsigned server, int64_t shown, int64_t before)
{
	int64_t best = shown, least = before - SLACK_MS;

	/* If the clock was wrong, `shown` can correspond to several real times.
	 * Choose the one that is closest to the time of the previous line. */
	for (size_t i = 0; before != 0 && i < p->count; i++) {
		const struct actions_fault *f = &p->fault[i];
		int64_t x;

		if (f->server != server || strcmp(f->kind, "clock") != 0)
			continue;
		x = f->since +
		    (int64_t)((double)(shown - f->ahead_ms - f->since) /
			      (1 + f->gain));
		if (x < f->since || x < least ||
		    (f->until != ACTIONS_OPEN && x > f->until))
			continue;
		if (best < least || x < best)
			best = x;
	}
	return best;
}
