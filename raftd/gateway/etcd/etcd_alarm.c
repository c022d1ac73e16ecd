/*
 * etcd_alarm.c - Alarm for etcd clients.
 *
 * There are two sources of alarms.  A server reports an alarm in its status
 * while the cause exists, for example a full disk.  In addition, clients can
 * activate the alarm NOSPACE (raftd/fsm/kv/alarm.h).
 */
#include "raftctl/lib/client/client.h"
#include "raftd/gateway/etcd/etcd_kv.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/reply.h"

static void
put_alarm(struct mp_buf *b, uint64_t member, uint64_t kind)
{
	size_t begun = pb_begin(b, ALARMS_ALARMS);

	pb_put_u64(b, ALARMED_MEMBER, member);
	pb_put_u64(b, ALARMED_KIND, kind);
	pb_end(b, begun);
}

static void
send_alarms(struct exchange *x)
{
	struct mp_buf b;

	rpc_begin(x, &b, 0);
	rpc_reply_answer(x, &b);
}

/* Request the alarms that clients have activated. */
static void
query_alarms(struct exchange *x, const char *read, exchange_reply_cb *cb)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", read);
	rpc_call(x, "alarm.list", &b, CLIENT_READ, cb);
}

/* ---- list the alarms ----------------------------------------------------- */

/* Append an alarm to rpc.answer if it is new, and the client asked for it. */
static void
add_alarm(struct rpc *r, uint64_t member, uint64_t kind)
{
	struct pb m = pb_of(mp_span(r->answer.data, r->answer.len));
	uint64_t wanted = pb_u64(r->request, ALARM_KIND);
	struct pb_field f;

	if (wanted != ALARM_NONE && wanted != kind)
		return;
	while (pb_next(&m, &f) > 0)
		if (pb_u64(pb_of(f.bytes), ALARMED_MEMBER) == member &&
		    pb_u64(pb_of(f.bytes), ALARMED_KIND) == kind)
			return;
	put_alarm(&r->answer, member, kind);
}

static void
on_activated_alarms(struct exchange *x, const struct client_reply *r)
{
	struct mp_cur list;
	struct mp_map m;
	uint64_t member;
	uint32_t count;

	if (reply_map(r, &m) < 0 ||
	    reply_list(&m, "members", &list, &count) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	while (count-- > 0 && mp_read_u64(&list, &member) == 0)
		add_alarm(rpc_of(x), member, ALARM_NOSPACE);
	send_alarms(x);
}

static void
on_server_alarms(struct exchange *x, const struct client_reply *r)
{
	struct mp_span word;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;
	bool is_ready, has_alarms;
	uint64_t id;

	if (reply_map(r, &m) < 0 || mp_get_u64(&m, "id", &id) < 0 ||
	    mp_get_bool(&m, "ready", &is_ready) < 0 ||
	    reply_list(&m, "alarms", &list, &count) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	has_alarms = count > 0;
	while (count-- > 0 && mp_read_bytes(&list, &word) == 0)
		if (mp_span_eq(word, "NOSPACE"))
			add_alarm(rpc_of(x), id, ALARM_NOSPACE);
		else if (mp_span_eq(word, "CORRUPT"))
			add_alarm(rpc_of(x), id, ALARM_CORRUPT);
	/* Operators also need the alarms of a server that has no leader, or
	 * that cannot catch up.  Such a server reads its own state. */
	query_alarms(x, is_ready && !has_alarms ? "linearizable" : "stale",
	    on_activated_alarms);
}

static void
list_alarms(struct exchange *x)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 0);
	rpc_call(x, "status", &b, CLIENT_READ, on_server_alarms);
}

/* ---- activate and deactivate --------------------------------------------- */

/* Respond with the alarm, unless the client has deactivated a missing one. */
static void
on_alarm_change(struct exchange *x, const struct client_reply *reply)
{
	struct rpc *r = rpc_of(x);
	struct mp_map m;
	bool has_changed;

	if (reply_map(reply, &m) < 0 ||
	    mp_get_bool(&m, "changed", &has_changed) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	if (has_changed || pb_u64(r->request, ALARM_ACTION) == ACTION_ACTIVATE)
		put_alarm(&r->answer, pb_u64(r->request, ALARM_MEMBER),
		    ALARM_NOSPACE);
	send_alarms(x);
}

static void
change_alarm(struct exchange *x, const char *method)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, pb_u64(rpc_of(x)->request, ALARM_MEMBER));
	mp_put_map(&b, 0);
	rpc_call(x, method, &b, CLIENT_SESSION, on_alarm_change);
}

/*
 * Deactivate an alarm only if a client has activated it.  Otherwise the request
 * must succeed without a write, which a full disk would prevent.
 */
static void
deactivate_if_listed(struct exchange *x, const struct client_reply *r)
{
	uint64_t wanted = pb_u64(rpc_of(x)->request, ALARM_MEMBER), member;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;

	if (reply_map(r, &m) < 0 ||
	    reply_list(&m, "members", &list, &count) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	while (count-- > 0 && mp_read_u64(&list, &member) == 0)
		if (member == wanted) {
			change_alarm(x, "alarm.deactivate");
			return;
		}
	send_alarms(x);
}

void
etcd_alarm(struct exchange *x, struct pb m)
{
	uint64_t action = pb_u64(m, ALARM_ACTION), kind = pb_u64(m, ALARM_KIND);

	if (action == ACTION_GET)
		list_alarms(x);
	else if (action > ACTION_DEACTIVATE || kind > ALARM_CORRUPT)
		rpc_end(x, GRPC_INVALID_ARGUMENT, "unknown action or alarm");
	else if (action == ACTION_ACTIVATE && kind == ALARM_CORRUPT)
		rpc_end(x, GRPC_UNIMPLEMENTED,
		    "clients cannot activate the alarm CORRUPT");
	else if (kind != ALARM_NOSPACE)
		send_alarms(x);
	else if (action == ACTION_ACTIVATE)
		change_alarm(x, "alarm.activate");
	else
		query_alarms(x, "linearizable", deactivate_if_listed);
}
