/*
 * send_report.c - report the fixed tables, the users, the refused connections
 * and the lag of a gateway to its raftd.
 */
#include "raftd/gateway_common/os/send_report.h"

#include <string.h>
#include <sys/socket.h>

#include "raftctl/lib/wire/fixed_tables.h"
#include "raftctl/lib/wire/gateway_users.h"
#include "raftd/gateway_common/connection.h"

#define REPORT_NS (1000 * TIMER_MS)

static void
put_users(struct mp_buf *b, struct process *d)
{
	struct gateway_users users = {0};
	struct conn *c;

	TAILQ_FOREACH (c, &d->conns, link) {
		if (c->is_dead)
			continue;
		gateway_users_add(&users,
		    &(struct gateway_user){
			.who = mp_span(c->who, strlen(c->who)),
			.from = mp_span(
			    conn_get_origin(c), strlen(conn_get_origin(c))),
			.program = mp_span(c->program, strlen(c->program)),
			.connections = 1});
	}
	if (d->service->add_users != NULL)
		d->service->add_users(d, &users);
	gateway_users_put(b, &users);
	gateway_users_release(&users);
}

static void
put_lag(struct mp_buf *b, struct process *d)
{
	const struct mp_span lag = d->service->get_lag != NULL
				       ? d->service->get_lag(d)
				       : mp_span(NULL, 0);

	if (lag.len > 0)
		mp_put_raw(b, lag.p, lag.len);
	else
		mp_put_nil(b);
}

static void
send_report_cb(void *ctx)
{
	struct report_sender *s = ctx;
	struct process *d = s->timer.process;
	struct fixed_tables list = {.count = 0};
	struct mp_buf b;

	d->service->add_tables(d, &list);
	mp_buf_init(&b);
	mp_put_map(&b, 4);
	mp_put_str(&b, "lag");
	put_lag(&b, d);
	mp_put_str(&b, "users");
	put_users(&b, d);
	mp_put_kv_u64(&b, "refused", d->refused);
	mp_put_str(&b, "tables");
	fixed_tables_put(&b, &list);
	if (b.failed ||
	    mp_span_compare(mp_span(b.data, b.len),
		mp_span(s->sent.data, s->sent.len)) == 0 ||
	    send(s->channel, b.data, b.len, MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
		mp_buf_release(&b);
		return;
	}
	mp_buf_release(&s->sent);
	s->sent = b;
}

bool
report_sender_start(struct report_sender *s, struct process *d, int channel)
{
	s->channel = channel;
	mp_buf_init(&s->sent);
	timer_init(&s->timer, d, send_report_cb, s);
	send_report_cb(s);
	return timer_repeat(&s->timer, REPORT_NS);
}

void
report_sender_stop(struct report_sender *s)
{
	timer_stop(&s->timer);
	mp_buf_release(&s->sent);
}
