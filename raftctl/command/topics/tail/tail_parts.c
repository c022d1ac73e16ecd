/*
 * tail_parts.c - send the requests of `tail`, and find the partitions.
 */
#include "raftctl/command/topics/tail/tail_state.h"

#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/wire/topic_part.h"

/* ---- calls ------------------------------------------------------------- */

bool
tail_wait_for_retry(struct tail *t, enum wire_status status)
{
	if (wire_status_info(status)->retry)
		status = WIRE_UNREACHABLE;
	if (!t->begun || !cli_should_retry(t->cli, status, &t->outage_reported))
		return false;
	cli_sleep(RETRY_MS);
	return true;
}

enum wire_status
tail_call_with_retries(struct tail *t, const char *method,
    const struct mp_buf *params, unsigned flags, struct client_answer *a)
{
	cli_restart_timeout(t->cli);
	while (cli_try_call(t->cli, method, params, flags, UINT32_MAX, a) !=
		   WIRE_OK &&
	       tail_wait_for_retry(t, a->status)) {
		mp_buf_release(&a->result);
		cli_restart_timeout(t->cli);
	}
	return a->status;
}

int
tail_check_answer(struct tail *t, const struct client_answer *a)
{
	const enum wire_status status = a->status;

	t->is_discarded = status == WIRE_ABSENT && t->begun;
	if (t->is_discarded)
		return -1;
	if (status != WIRE_OK) {
		struct wire_error e = a->error;

		if (status == WIRE_USAGE)
			(void)route_is_lost(t->options->route, &e);
		return cli_error(t->cli, &e);
	}
	t->begun = true;
	t->outage_reported = false;
	return -1;
}

int
tail_call_stream(struct tail *t, const char *method, struct mp_buf *params,
    struct client_answer *a)
{
	(void)tail_call_with_retries(
	    t, method, params, CLIENT_READ | CLIENT_IN_CLUSTER, a);
	mp_buf_release(params);
	return tail_check_answer(t, a);
}

struct client *
tail_client(struct tail *t)
{
	struct client_sync *s = t->cli->sync;

	if (s != NULL && t->base == NULL)
		t->base = client_sync_base(s);
	/* route_select() has failed if the connection has a loop of its own. */
	return s != NULL && client_sync_base(s) == t->base
		   ? client_sync_client(s)
		   : NULL;
}

void
tail_run_loop(struct tail *t)
{
	const struct topic_route *r = t->options->route;

	if (event_base_loop(t->base, EVLOOP_ONCE) == 0)
		return;
	if (t->cli->sync != NULL)
		client_sync_expire(t->cli->sync);
	for (unsigned i = 0; i <= PARTITION_GROUPS_MAX; i++)
		if (r->link[i].sync != NULL)
			client_sync_expire(r->link[i].sync);
}

int
is_stream_group(struct cli *cli)
{
	struct client_answer a;
	struct mp_span kind = {NULL, 0};
	struct mp_map m;
	struct mp_cur c;
	int is = -1;

	/* Without -g, group 1 is selected, which is not a stream group. */
	if (client_group(cli->group) == NULL)
		return 0;
	if (cli_call(cli, "status", NULL, CLIENT_READ | CLIENT_ANY_SERVER,
		&a) == WIRE_OK) {
		c = mp_cur(a.result.data, a.result.len);
		is = mp_read_mapping(&c, &m) == 0 &&
		     mp_opt_bytes(&m, "kind", &kind, 32) == 0 &&
		     mp_span_eq(kind, "streams");
	} else {
		cli->status = wire_status_info(a.status)->exit;
	}
	mp_buf_release(&a.result);
	return is;
}

int
tail_fail_bad_response(struct tail *t)
{
	return cli_fail(t->cli, WIRE_PROTOCOL_ERROR,
	    "the response does not match the request");
}

bool
tail_select_group_at(struct tail *t, unsigned i, uint32_t *group)
{
	struct topic_route *r = t->options->route;

	if (r->layout.parts > 0 && t->options->partition == UINT64_MAX) {
		if (i >= r->layout.groups)
			return false;
		*group = r->layout.group[i];
	} else {
		*group = route_group(r, t->options->partition);
		if (i > 0 || (r->layout.parts > 0 && *group == 0))
			return false;
	}
	route_select(r, *group);
	return true;
}

/* ---- partitions -------------------------------------------------------- */

static int
compare_parts(const void *a, const void *b)
{
	const struct part *x = a, *y = b;

	return (x->number > y->number) - (x->number < y->number);
}

struct part *
tail_find_part(struct part *list, size_t count, uint64_t number)
{
	const struct part key = {.number = number};

	return count == 0
		   ? NULL
		   : bsearch(&key, list, count, sizeof(key), compare_parts);
}

bool
tail_is_other_part(const struct tail *t, uint64_t partition)
{
	return t->options->partition != UINT64_MAX &&
	       t->options->partition != partition;
}

static int
add_part(struct tail *t, const struct part *p)
{
	struct part *more;

	if (tail_is_other_part(t, p->number))
		return -1;
	if (route_group(t->options->route, p->number) != p->group)
		return -1; /* Kafka clients read it from another group */
	more = array_grow(t->part, &t->part_cap, t->parts + 1, sizeof(*more));
	if (more == NULL)
		return cli_fail(t->cli, WIRE_BUG, "out of memory");
	t->part = more;
	t->part[t->parts++] = *p;
	return -1;
}

/* Read the partitions of the topic from a response. */
static int
read_topics(struct tail *t, uint32_t group, const struct client_answer *a)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len), topics, parts;
	uint32_t count, partitions;
	struct mp_span name;
	struct mp_map m;
	int status = -1;

	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "topics", &topics) < 0 ||
	    mp_read_array(&topics, &count) < 0)
		return tail_fail_bad_response(t);
	while (count-- > 0) {
		if (mp_read_mapping(&topics, &m) < 0 ||
		    mp_get_bytes(&m, "topic", &name, SIZE_MAX) < 0 ||
		    mp_get(&m, "partitions", &parts) < 0 ||
		    mp_read_array(&parts, &partitions) < 0)
			return tail_fail_bad_response(t);
		if (!mp_span_eq(name, t->options->topic))
			continue;
		t->exists = true;
		while (status < 0 && partitions-- > 0) {
			struct topic_part p;

			if (topic_part_read(&parts, &p) < 0)
				return tail_fail_bad_response(t);
			status = add_part(t, &(struct part){.number = p.number,
						 .group = group,
						 .start = p.start,
						 .end = p.end,
						 .stable = p.stable,
						 .gaps = p.gaps,
						 .next = p.start,
						 .owed_from = p.end});
		}
	}
	return status;
}

static enum wire_status
query_parts(struct tail *t, bool is_brief, struct client_answer *a)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, t->options->topic, strlen(t->options->topic));
	mp_put_map(&b, 1 + is_brief);
	mp_put_kv_u64(&b, "exact", 1);
	if (is_brief)
		mp_put_kv_u64(&b, "brief", 1);
	(void)tail_call_with_retries(t, "stream.topics", &b, CLIENT_READ, a);
	mp_buf_release(&b);
	return a->status;
}

int
tail_find_parts(struct tail *t)
{
	struct client_answer a;
	uint32_t group;
	int status = -1;

	t->parts = 0;
	for (unsigned i = 0; status < 0 && tail_select_group_at(t, i, &group);
	     i++) {
		/* A wide topic needs the brief form. */
		if (query_parts(t, false, &a) == WIRE_TOO_LARGE) {
			mp_buf_release(&a.result);
			(void)query_parts(t, true, &a);
		}
		status = tail_check_answer(t, &a);
		if (status < 0)
			status = read_topics(t, group, &a);
		mp_buf_release(&a.result);
	}
	if (t->parts > 0)
		qsort(t->part, t->parts, sizeof(*t->part), compare_parts);
	return status;
}
