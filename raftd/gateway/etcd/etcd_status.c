/*
 * etcd_status.c - Status for etcd clients.
 *
 * The field `errors` has raftd's own sentences, followed by etcd's texts for a
 * missing leader and for alarms, because monitors search for those.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/wire/fixed_tables.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/reply.h"

/* After this time, the status omits the alarms that clients have activated. */
#define ALARMS_MS 500

/* Append an alarm to the errors, in the text format of Protocol Buffers. */
static void
put_alarm_text(struct mp_buf *b, uint64_t member, const char *name)
{
	char text[64], id[32] = "";

	if (member != 0)
		(void)snprintf(id, sizeof(id), "memberID:%" PRIu64 " ", member);
	(void)snprintf(text, sizeof(text), "%salarm:%s ", id, name);
	pb_put_text(b, STATUS_ERRORS, text);
}

/*
 * Tools such as Cluster API replace a member that reports any error.  That
 * would not help against a client that has filled a table.
 */
static bool
is_about_table(struct mp_span text)
{
	const size_t len = strlen(FIXED_TABLE_TEXT);

	return text.len >= len && memcmp(text.p, FIXED_TABLE_TEXT, len) == 0;
}

/*
 * Append the errors to rpc.answer, and return true if the server has a problem.
 * If it has the alarm NOSPACE, set rpc.id to its ID.
 */
static bool
put_errors(struct rpc *r, const struct mp_map *status, bool has_leader)
{
	const size_t len = r->answer.len;
	struct mp_span text;
	struct mp_cur list;
	uint64_t id = 0;
	uint32_t count;

	if (reply_list(status, "problems", &list, &count) == 0)
		while (count-- > 0 && mp_read_bytes(&list, &text) == 0)
			if (!is_about_table(text))
				pb_put_bytes(&r->answer, STATUS_ERRORS, text);
	if (!has_leader)
		pb_put_text(&r->answer, STATUS_ERRORS, "etcdserver: no leader");
	(void)mp_opt_u64(status, "id", &id);
	if (reply_list(status, "alarms", &list, &count) < 0)
		count = 0;
	while (count-- > 0 && mp_read_bytes(&list, &text) == 0)
		if (mp_span_eq(text, "NOSPACE")) {
			put_alarm_text(&r->answer, id, "NOSPACE");
			r->id = id;
		} else if (mp_span_eq(text, "CORRUPT"))
			put_alarm_text(&r->answer, id, "CORRUPT");
	return r->answer.len > len;
}

static void
send_status(struct exchange *x)
{
	struct mp_buf b;

	rpc_begin(x, &b, rpc_of(x)->revision);
	rpc_reply_answer(x, &b);
}

static void
on_status_alarms(struct exchange *x, const struct client_reply *reply)
{
	struct rpc *r = rpc_of(x);
	struct mp_cur list;
	struct mp_map m;
	uint64_t member;
	uint32_t count;

	if (reply->status != WIRE_OK || reply_map(reply, &m) < 0 ||
	    reply_list(&m, "members", &list, &count) < 0)
		count = 0;
	while (count-- > 0 && mp_read_u64(&list, &member) == 0)
		if (r->id == 0 || member != r->id)
			put_alarm_text(&r->answer, member, "NOSPACE");
	send_status(x);
}

/* Read the alarms that clients have activated from this server's own state. */
static void
query_status_alarms(struct exchange *x)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", "stale");
	x->handles_errors = true;
	auth_call(
	    x, "alarm.list", &b, CLIENT_READ, ALARMS_MS, on_status_alarms);
}

static void
on_status(struct exchange *x, const struct client_reply *reply)
{
	uint64_t leader = 0, term, commit, applied, size = 0, quota = 0;
	struct rpc *r = rpc_of(x);
	struct mp_buf *b = &r->answer;
	struct mp_span role;
	struct mp_map m;

	if (reply_map(reply, &m) < 0 || mp_opt_u64(&m, "leader", &leader) < 0 ||
	    mp_get_u64(&m, "term", &term) < 0 ||
	    mp_get_u64(&m, "commit", &commit) < 0 ||
	    mp_get_u64(&m, "applied", &applied) < 0 ||
	    mp_get_u64(&m, "rev", &r->revision) < 0 ||
	    mp_get_bytes(&m, "role", &role, SIZE_MAX) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	(void)mp_opt_u64(&m, "store_bytes", &size);
	if (size == 0)
		size = 1; /* etcdctl 3.6 divides by the size */
	(void)mp_opt_u64(&m, "store_max", &quota);
	pb_put_text(b, STATUS_VERSION, ETCD_VERSION);
	pb_put_u64(b, STATUS_SIZE, size);
	pb_put_u64(b, STATUS_LEADER, leader);
	pb_put_u64(b, STATUS_INDEX, commit);
	pb_put_u64(b, STATUS_TERM, term);
	pb_put_u64(b, STATUS_APPLIED, applied);
	pb_put_u64(b, STATUS_IN_USE, size);
	pb_put_u64(b, STATUS_LEARNER, mp_span_eq(role, "learner"));
	pb_put_text(b, STATUS_STORAGE_VERSION, ETCD_CLUSTER_VERSION);
	pb_put_u64(b, STATUS_QUOTA, quota);
	pb_end(b, pb_begin(b, STATUS_DOWNGRADE)); /* empty: no downgrade */
	/* raftd reports an activated alarm as a problem, too. */
	if (put_errors(r, &m, leader != 0))
		query_status_alarms(x);
	else
		send_status(x);
}

void
etcd_status(struct exchange *x, struct pb m)
{
	struct mp_buf b;

	(void)m;
	mp_buf_init(&b);
	mp_put_array(&b, 0);
	rpc_call(x, "status", &b, CLIENT_READ, on_status);
}
