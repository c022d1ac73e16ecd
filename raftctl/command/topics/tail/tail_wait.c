/*
 * tail_wait.c - wait for new records in all partitions of a topic.
 *
 * Each group of the topic has an open call of stream.wait, which names the
 * partitions that have changed.  The call stays open while records are read.
 * Its answer is applied only between the reads, because a read may have ended
 * before the change.
 */
#include "raftctl/command/topics/tail/tail_state.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define SILENCE_MS 1000 /* after the end of a wait */

static void
answer_cb(const struct client_reply *reply, void *ctx)
{
	struct group_wait *w = ctx;

	w->state = WAIT_ANSWERED;
	if (reply->status != WIRE_OK)
		return;
	mp_put_raw(&w->result, reply->result.p, reply->result.len);
	w->has_moved = client_clusters_differ(w->cluster, reply->cluster);
	(void)snprintf(w->cluster, sizeof(w->cluster), "%s", reply->cluster);
}

/* Make a single attempt, because the reads deal with outages. */
static void
begin_wait(struct tail *t, struct group_wait *w)
{
	struct client *client = tail_client(t);
	struct mp_buf b = {0};

	mp_put_array(&b, 3);
	mp_put_bin(&b, t->options->topic, strlen(t->options->topic));
	mp_put_u64(&b, w->has_rev ? w->rev : UINT64_MAX);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "wait", WAIT_MS);
	w->state = WAIT_OPEN;
	if (client == NULL || b.failed ||
	    client_call(client, "stream.wait", mp_span(b.data, b.len),
		CLIENT_READ | CLIENT_ONCE,
		(uint32_t)cli_request_ms(WAIT_MS + SILENCE_MS), answer_cb,
		w) < 0)
		w->state = WAIT_ANSWERED;
	else
		w->call = client_last_call(client);
	mp_buf_release(&b);
}

static void
begin_waits(struct tail *t)
{
	uint32_t group;

	for (unsigned i = 0; tail_select_group_at(t, i, &group); i++)
		if (t->wait[i].state == WAIT_NONE) {
			t->wait[i].group = group;
			begin_wait(t, &t->wait[i]);
		}
}

static enum tail_news
mark_changed_parts(struct tail *t, struct group_wait *w)
{
	struct mp_cur c = mp_cur(w->result.data, w->result.len);
	enum tail_news news = NEWS_MARKED;
	bool is_complete;
	uint64_t number;
	struct mp_map m;
	uint32_t count;

	w->has_rev = !w->result.failed && mp_read_mapping(&c, &m) == 0 &&
		     mp_get_u64(&m, "rev", &w->rev) == 0 &&
		     mp_get_bool(&m, "complete", &is_complete) == 0 &&
		     mp_get(&m, "partitions", &c) == 0 &&
		     mp_read_array(&c, &count) == 0;
	if (!w->has_rev)
		return NEWS_NONE;
	if (is_complete || w->has_moved)
		return NEWS_ANYWHERE;
	while (count-- > 0 && mp_read_u64(&c, &number) == 0) {
		struct part *p = tail_find_part(t->part, t->parts, number);

		if (p != NULL)
			p->is_due = true;
		else if (route_group(t->options->route, number) == w->group)
			news = NEWS_ANYWHERE;
	}
	return news;
}

static bool
has_wait(const struct tail *t, enum wait_state state)
{
	for (unsigned i = 0; i < PARTITION_GROUPS_MAX; i++)
		if (t->wait[i].state == state)
			return true;
	return false;
}

enum tail_news
tail_await_news(struct tail *t, bool may_block)
{
	enum tail_news news = NEWS_MARKED;

	begin_waits(t);
	while (
	    may_block && has_wait(t, WAIT_OPEN) && !has_wait(t, WAIT_ANSWERED))
		tail_run_loop(t);
	for (unsigned i = 0; i < PARTITION_GROUPS_MAX; i++) {
		struct group_wait *w = &t->wait[i];
		enum tail_news own;

		if (w->state != WAIT_ANSWERED)
			continue;
		own = mark_changed_parts(t, w);
		news = MAX(news, own);
		w->state = WAIT_NONE;
		mp_buf_release(&w->result);
	}
	if (news != NEWS_NONE)
		begin_waits(t);
	return news;
}

void
tail_end_waits(struct tail *t)
{
	for (unsigned i = 0; i < PARTITION_GROUPS_MAX; i++)
		if (t->wait[i].state == WAIT_OPEN)
			client_abandon(t->wait[i].call, true);
	while (has_wait(t, WAIT_OPEN))
		tail_run_loop(t);
	for (unsigned i = 0; i < PARTITION_GROUPS_MAX; i++) {
		mp_buf_release(&t->wait[i].result);
		t->wait[i] = (struct group_wait){.state = WAIT_NONE};
	}
}
