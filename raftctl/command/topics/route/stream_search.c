/*
 * stream_search.c - find a stream group that has a topic.
 */
#include "raftctl/command/topics/route/stream_search.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/readers/readable_prefixes.h"

#define SEARCH_MS_MAX 3000 /* timeout for a group that does not respond */

struct question {
	char name[REGISTRY_NAME_MAX + 1]; /* of the group */
	struct client_sync *sync;
	enum wire_status status;
};

static void
answer_cb(const struct client_reply *reply, void *ctx)
{
	struct question *q = ctx;

	q->status = reply->status;
}

/* Return the time limit of one step of the search. */
static uint32_t
step_ms(const struct cli *cli)
{
	return MIN(
	    cli_attempt_ms(cli, SEARCH_MS_MAX), (cli_left_ms(cli) / 3) + 1);
}

/* Begin the call to a group, in the event loop of group 1. */
static void
ask_group(struct cli *cli, const char *topic, const struct registry_group *g,
    struct question *q)
{
	const uint32_t ms = step_ms(cli);
	struct client_config config = cli_client_config(cli, ms);
	struct mp_buf b = {0};
	char number[12];

	memcpy(q->name, g->name, sizeof(q->name));
	q->status = WIRE_UNREACHABLE;
	(void)snprintf(number, sizeof(number), "%" PRIu32, g->id);
	config.group = number;
	config.first = client_sync_server(cli->sync);
	mp_put_array(&b, 3);
	mp_put_bin(&b, topic, strlen(topic));
	mp_put_u64(&b, 0);
	mp_put_u64(&b, UINT64_MAX); /* a time that needs no search */
	if (!b.failed &&
	    client_sync_open_beside(cli->sync, &config, &q->sync, NULL) == 0)
		(void)client_call(client_sync_client(q->sync), "stream.find",
		    mp_span(b.data, b.len), CLIENT_READ, ms, answer_cb, q);
	mp_buf_release(&b);
}

/* Ask the stream groups of a page.  Return false if memory runs out. */
static bool
search_page(struct cli *cli, const char *topic, struct registry_page *page,
    char name[REGISTRY_NAME_MAX + 1])
{
	struct question *all = calloc((size_t)page->left + 1, sizeof(*all));
	struct registry_group g;
	size_t count = 0;

	if (all == NULL)
		return false;
	while (registry_next(page, &g) > 0)
		if (g.streams && !g.removed)
			ask_group(cli, topic, &g, &all[count++]);
	for (size_t i = 0; i < count && name[0] == '\0'; i++) {
		const struct question *q = &all[i];

		if (q->sync != NULL)
			client_sync_finish(q->sync);
		if (q->status == WIRE_OK)
			memcpy(name, q->name, sizeof(q->name));
		else if (q->status != WIRE_ABSENT && q->status != WIRE_DENIED)
			cli_warn(cli,
			    "cannot check whether the stream group '%s' has a "
			    "topic '%.100s': select a group with -g, such as "
			    "-g 1",
			    q->name, topic);
	}
	for (size_t i = 0; i < count; i++)
		client_sync_close(all[i].sync);
	free(all);
	return true;
}

/* Return true if a rule for all groups allows every request of the search. */
static bool
may_search(struct cli *cli, const char *topic, unsigned flags)
{
	struct readable_prefixes allowed;
	struct wire_error e;
	const bool may =
	    prefixes_ask(&allowed, PREFIXES_IN_ALL_GROUPS, cli->sync,
		CLIENT_READ | flags, step_ms(cli), &e) == WIRE_OK &&
	    prefixes_cover(&allowed, mp_span(topic, strlen(topic)), '/');

	prefixes_release(&allowed);
	return may;
}

bool
search_stream_groups(struct cli *cli, const char *topic, unsigned flags,
    char name[REGISTRY_NAME_MAX + 1])
{
	const uint32_t left_ms = cli_left_ms(cli);
	struct registry_page page = {.more = may_search(cli, topic, flags)};
	struct mp_buf result = {0}; /* holds the page */

	name[0] = '\0';
	while (page.more && name[0] == '\0') {
		struct client_answer a;
		struct mp_buf b = {0};

		registry_put_list(&b, page.last);
		(void)cli_try_call(
		    cli, "list", &b, CLIENT_READ | flags, step_ms(cli), &a);
		mp_buf_release(&b);
		mp_buf_release(&result);
		result = a.result;
		if (a.status != WIRE_OK ||
		    registry_page(mp_span(result.data, result.len), &page) <
			0 ||
		    !search_page(cli, topic, &page, name))
			break;
	}
	mp_buf_release(&result);
	cli_set_time_left(cli, left_ms);
	return name[0] != '\0';
}
