/*
 * log_requests.c - write the log lines that name a client and its keys.
 */
#include "raftd/server/clients/log_requests.h"

#include <stdio.h>
#include <string.h>

#include "raftd/host/dispatch/method.h"

#define SENDER_MAX 400
/* size of a quoted key; a line has room for three */
#define QUOTED_KEY_MAX 1100

struct change {
	const struct host *host;
	char sender[SENDER_MAX];
	const char *method;
	bool is_logged;
};

static void
name_sender(struct conn *c, char sender[SENDER_MAX])
{
	char who[4 * ACCESS_WHO_MAX];

	(void)snprintf(sender, SENDER_MAX, "who=%s from=%s",
	    log_quote(who, sizeof(who), c->who), conn_get_address(c));
}

static void
log_key(struct change *ch, struct mp_span key, const char *more)
{
	char quoted[QUOTED_KEY_MAX];

	ch->is_logged = true;
	log_queue(HOST_INFO, "event=asked %s method=%s key=%s%s", ch->sender,
	    ch->method, log_quote_bytes(quoted, sizeof(quoted), key), more);
}

static void
log_range(struct change *ch, const struct fsm_touch *t)
{
	char more[2 * QUOTED_KEY_MAX + 32], start[QUOTED_KEY_MAX] = "";
	char end[QUOTED_KEY_MAX] = "";

	if (t->from.p != NULL)
		(void)log_quote_bytes(start, sizeof(start), t->from);
	if (t->to.p != NULL)
		(void)log_quote_bytes(end, sizeof(end), t->to);
	(void)snprintf(more, sizeof(more), " prefix=yes%s%s%s%s",
	    t->from.p != NULL ? " start=" : "", start,
	    t->to.p != NULL ? " end=" : "", end);
	log_key(ch, t->name, more);
}

static bool
held_cb(void *change, struct mp_span name)
{
	log_key(change, name, "");
	return true;
}

static void
touch_cb(void *ctx, const struct fsm_touch *t)
{
	struct change *ch = ctx;

	if (t->use == FSM_READS || t->keeps_lease)
		return;
	if (t->object == FSM_RANGE)
		log_range(ch, t);
	else if (t->object == FSM_LEASE)
		(void)host_lease_holds(ch->host, t->lease, held_cb, ch);
	else
		log_key(ch, t->name, "");
}

void
log_change(struct conn *c, const struct frame *f)
{
	const struct fsm_ops *ops = host_machine(c->service->host);
	const struct fsm_method *m = method_find(ops, f->method);
	struct change ch = {.host = c->service->host};
	const struct fsm_report report = {touch_cb, &ch};
	struct fsm_traits traits;
	struct wire_error err;
	struct main_key key;

	if (m == NULL || m->kind != FSM_COMMAND)
		return;
	ch.method = m->name;
	name_sender(c, ch.sender);
	(void)method_accept(ops, m, f->params, &traits, &report, &err);
	if (ch.is_logged)
		return;
	/* A transaction without a change must not log the keys it reads. */
	key.len = 0;
	if (!mp_span_eq(f->method, "txn"))
		main_key_find(ops, f->method, f->params, &key);
	log_key(&ch, mp_span(key.bytes, key.len), "");
}

void
log_slow_request(struct conn *c, const struct request_times *spent)
{
	char sender[SENDER_MAX], key[4 * MAIN_KEY_MAX + 8];
	char fields[sizeof(sender) + sizeof(key) + 8];

	name_sender(c, sender);
	(void)snprintf(fields, sizeof(fields), " %s key=%s", sender,
	    log_quote_bytes(
		key, sizeof(key), mp_span(spent->key.bytes, spent->key.len)));
	host_log_slow(c->service->host, spent, fields);
}
