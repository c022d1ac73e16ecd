/*
 * session_pack.c - save and load all sessions at once, as MessagePack values.
 */
#include <errno.h>

#include "raftd/fsm/session.h"

static void
pack_session(struct mp_buf *b, const struct session *s)
{
	const struct outcome *o;

	mp_put_bin(b, s->id, s->id_len);
	mp_put_u64(b, s->kind);
	mp_put_u64(b, s->since);
	mp_put_u64(b, s->used);
	mp_put_u64(b, s->ack);
	mp_put_array(b, s->outcome_count);
	TAILQ_FOREACH (o, &s->outcomes, link) {
		mp_put_u64(b, o->seq);
		mp_put_u64(b, o->fingerprint);
		mp_put_u64(b, o->status);
		mp_put_bin(b, o->data, o->len);
	}
}

void
sessions_pack(const struct sessions *t, struct mp_buf *b)
{
	const struct session *s;

	mp_put_u64(b, t->horizon);
	mp_put_array(b, t->count[SESSION_TIMED] + t->count[SESSION_LASTING]);
	for (int kind = 0; kind < SESSION_KINDS; kind++)
		TAILQ_FOREACH (s, &t->idle[kind], link)
			pack_session(b, s);
}

static bool
unpack_outcome(struct sessions *t, struct session *s, struct mp_cur *c)
{
	uint64_t seq, fingerprint, status;
	struct mp_span data;

	return mp_read_u64(c, &seq) == 0 && seq >= s->ack &&
	       mp_read_u64(c, &fingerprint) == 0 &&
	       mp_read_u64(c, &status) == 0 && status < WIRE_STATUS_COUNT &&
	       mp_read_bytes(c, &data) == 0 && data.len <= SESSION_REPLY_MAX &&
	       session_add_outcome(t, s, seq, fingerprint,
		   (enum wire_status)status, data) != NULL;
}

static bool
unpack_session(struct sessions *t, struct mp_cur *c)
{
	uint64_t kind, since, used, ack;
	struct session *s;
	struct mp_span id;
	uint32_t count;

	if (mp_read_bytes(c, &id) < 0 || mp_read_u64(c, &kind) < 0 ||
	    mp_read_u64(c, &since) < 0 || mp_read_u64(c, &used) < 0 ||
	    mp_read_u64(c, &ack) < 0 || mp_read_array(c, &count) < 0)
		return false;
	if (id.len == 0 || id.len > SESSION_ID_LEN_MAX ||
	    kind >= SESSION_KINDS || t->count[kind] >= SESSION_COUNT_MAX ||
	    count > SESSION_OUTCOMES_MAX)
		return false;
	s = session_add(t, (enum session_kind)kind, id, since, used, ack);
	for (; s != NULL && count > 0; count--)
		if (!unpack_outcome(t, s, c))
			return false;
	return s != NULL;
}

int
sessions_unpack(struct sessions *t, struct mp_cur *c)
{
	uint32_t count;

	if (mp_read_u64(c, &t->horizon) < 0 || mp_read_array(c, &count) < 0)
		return -EBADMSG;
	for (; count > 0; count--)
		if (!unpack_session(t, c))
			return -EBADMSG;
	return 0;
}
