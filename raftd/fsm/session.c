/*
 * session.c - sessions: apply each write only once.
 */
#include "raftd/fsm/session.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/digest.h"
#include "raftd/fsm/session_reason.h"

/*
 * Memory that is charged for each session and each outcome, in addition to the
 * ID and the data.  The numbers must be the same on every machine, because they
 * determine when a session is removed.
 */
#define SESSION_CHARGE 256
#define OUTCOME_CHARGE 64
/* memory charged for each error: the size of the longest possible text */
#define ERROR_CHARGE 256
/* in a shortened reply, values longer than this are replaced by nil */
#define SHORT_LEN 256

static int
session_compare(const struct session *a, const struct session *b)
{
	size_t len = a->id_len < b->id_len ? a->id_len : b->id_len;
	int c = memcmp(a->id, b->id, len);

	return c != 0 ? c : (int)a->id_len - (int)b->id_len;
}

/* clang-format off */
RB_GENERATE_INTERNAL(session_tree, session, node, session_compare,
    [[maybe_unused]] static)
/* clang-format on */

/* ---- digests ----------------------------------------------------------- */

static struct fsm_digest
session_digest(const struct session *s)
{
	uint64_t n[6] = {s->name.lo, s->name.hi, (uint64_t)s->kind, s->since,
	    s->used, s->ack};

	return digest_of_u64(n, 6);
}

static struct fsm_digest
outcome_digest(
    const struct session *s, const struct outcome *o, enum session_form form)
{
	struct fsm_digest data = {0, 0};
	uint64_t n[7] = {
	    s->name.lo, s->name.hi, o->seq, o->fingerprint, o->status};

	if (o->status == WIRE_OK || form == SESSION_WITH_TEXT)
		data = digest_of(o->data, o->len);
	n[5] = data.lo;
	n[6] = data.hi;
	return digest_of_u64(n, 7);
}

static struct fsm_digest
session_table_digest(const struct sessions *t, struct fsm_digest sum)
{
	uint64_t n[5] = {sum.lo, sum.hi, t->horizon, t->count[SESSION_TIMED],
	    t->count[SESSION_LASTING]};

	return digest_of_u64(n, 5);
}

struct fsm_digest
sessions_digest(const struct sessions *t)
{
	return session_table_digest(t, t->sum[t->form]);
}

struct fsm_digest
sessions_recount(const struct sessions *t)
{
	struct fsm_digest sum = {0, 0};
	const struct session *s;
	const struct outcome *o;
	int kind;

	for (kind = 0; kind < SESSION_KINDS; kind++) {
		TAILQ_FOREACH (s, &t->idle[kind], link) {
			digest_add(&sum, session_digest(s));
			TAILQ_FOREACH (o, &s->outcomes, link)
				digest_add(&sum, outcome_digest(s, o, t->form));
		}
	}
	return session_table_digest(t, sum);
}

/* ---- table ------------------------------------------------------------- */

void
sessions_init(struct sessions *t)
{
	int kind;

	memset(t, 0, sizeof(*t));
	RB_INIT(&t->tree);
	for (kind = 0; kind < SESSION_KINDS; kind++)
		TAILQ_INIT(&t->idle[kind]);
	TAILQ_INIT(&t->full_replies);
	mp_buf_init(&t->reply);
	mp_buf_init(&t->short_reply);
}

static uint64_t
session_charge(const struct session *s)
{
	return SESSION_CHARGE + (uint64_t)s->id_len;
}

static uint64_t
outcome_charge(const struct outcome *o, enum session_form form)
{
	return OUTCOME_CHARGE +
	       (o->status != WIRE_OK && form == SESSION_WITHOUT_TEXT
		       ? ERROR_CHARGE
		       : (uint64_t)o->len);
}

static void
session_count(struct sessions *t, const struct session *s, bool in)
{
	struct fsm_digest d = session_digest(s);

	for (int form = 0; form < SESSION_FORMS; form++)
		(in ? digest_add : digest_sub)(&t->sum[form], d);
}

/*
 * Add an outcome to the session table's two totals: its digest and its size.
 * If `in` is false, subtract the outcome instead.  Each total is kept in two
 * forms, with and without error texts (enum session_form).
 */
static void
outcome_count(struct sessions *t, const struct session *s,
    const struct outcome *o, bool in)
{
	struct fsm_digest d = outcome_digest(s, o, SESSION_WITH_TEXT);

	for (int i = 0; i < SESSION_FORMS; i++) {
		enum session_form form = (enum session_form)i;
		uint64_t charge = outcome_charge(o, form);

		if (form != SESSION_WITH_TEXT && o->status != WIRE_OK)
			d = outcome_digest(s, o, form);
		(in ? digest_add : digest_sub)(&t->sum[form], d);
		t->bytes[form][s->kind] += in ? charge : -charge;
	}
}

/*
 * Remove the complete copy of a reply.
 *
 * The state contains only a shortened form of long replies.  But a client that
 * retries needs the complete reply, because the reply may be the only copy of
 * data that the client took from a queue.  Therefore each server keeps the
 * complete replies of the commands that it has applied itself.  These copies
 * are not part of the state: snapshots do not contain them, and the digest
 * ignores them.
 */
static void
full_reply_free(struct sessions *t, struct outcome *o)
{
	if (o->full_reply == NULL)
		return;
	t->full_replies_bytes -= o->full_reply_len;
	TAILQ_REMOVE(&t->full_replies, o, full_replies);
	free(o->full_reply);
	o->full_reply = NULL;
}

/*
 * Store the complete copy of a reply.  If there is not enough memory for the
 * copy, a retry gets only the shortened form.
 */
static void
full_reply_store(struct sessions *t, struct outcome *o, struct mp_span reply)
{
	if (reply.len > SESSION_FULL_REPLIES_MAX)
		return;
	o->full_reply = malloc(reply.len);
	if (o->full_reply == NULL)
		return;
	memcpy(o->full_reply, reply.p, reply.len);
	o->full_reply_len = reply.len;
	t->full_replies_bytes += reply.len;
	TAILQ_INSERT_TAIL(&t->full_replies, o, full_replies);
	while (t->full_replies_bytes > SESSION_FULL_REPLIES_MAX)
		full_reply_free(t, TAILQ_FIRST(&t->full_replies));
}

static void
outcome_remove(struct sessions *t, struct session *s, struct outcome *o)
{
	full_reply_free(t, o);
	outcome_count(t, s, o, false);
	s->outcome_count--;
	TAILQ_REMOVE(&s->outcomes, o, link);
	free(o);
}

static void
session_remove(struct sessions *t, struct session *s)
{
	struct outcome *o;

	sessions_image_copy(t, s);
	while ((o = TAILQ_FIRST(&s->outcomes)) != NULL)
		outcome_remove(t, s, o);
	session_count(t, s, false);
	for (int form = 0; form < SESSION_FORMS; form++)
		t->bytes[form][s->kind] -= session_charge(s);
	t->count[s->kind]--;
	TAILQ_REMOVE(&t->idle[s->kind], s, link);
	RB_REMOVE(session_tree, &t->tree, s);
	free(s);
}

void
sessions_release(struct sessions *t)
{
	struct session *s;
	int kind;

	sessions_image_end(t);
	for (kind = 0; kind < SESSION_KINDS; kind++)
		while ((s = TAILQ_FIRST(&t->idle[kind])) != NULL)
			session_remove(t, s);
	mp_buf_release(&t->reply);
	mp_buf_release(&t->short_reply);
}

/*
 * Remove an idle session and its outcomes.  For a SESSION_TIMED session, raise
 * t->horizon above the session's start time, so that a delayed write cannot
 * start the session again.
 */
static void
session_end_idle(struct sessions *t, struct session *s)
{
	if (s->kind == SESSION_TIMED && s->since >= t->horizon)
		t->horizon = s->since + 1;
	session_remove(t, s);
}

void
sessions_expire(struct sessions *t, uint64_t now)
{
	static const uint64_t idle_ms[SESSION_KINDS] = {
	    SESSION_IDLE_MS, SESSION_LASTING_MS};
	struct session *s;
	int kind;

	for (kind = 0; kind < SESSION_KINDS; kind++)
		while ((s = TAILQ_FIRST(&t->idle[kind])) != NULL &&
		       now - s->used >= idle_ms[kind])
			session_end_idle(t, s);
}

static bool
is_table_full(const struct sessions *t, enum session_kind kind)
{
	return t->count[kind] >= SESSION_COUNT_MAX ||
	       t->bytes[t->form][kind] >= SESSION_BYTES_MAX;
}

/*
 * Evict SESSION_TIMED sessions until the table is within its limits.  Begin
 * with the least recently used session.  Never evict `keep`.  If `keep` is
 * NULL, also make space for a new session.
 */
static void
remove_idle(struct sessions *t, const struct session *keep)
{
	uint32_t max = SESSION_COUNT_MAX - (keep == NULL);
	struct session *s;

	while ((t->count[SESSION_TIMED] > max ||
		   t->bytes[t->form][SESSION_TIMED] > SESSION_BYTES_MAX) &&
	       (s = TAILQ_FIRST(&t->idle[SESSION_TIMED])) != keep)
		session_end_idle(t, s);
}

static struct session *
session_find(const struct sessions *t, struct mp_span id)
{
	struct session *s = RB_ROOT(&t->tree);
	size_t len;
	int c;

	while (s != NULL) {
		len = id.len < s->id_len ? id.len : s->id_len;
		c = memcmp(id.p, s->id, len);
		if (c == 0)
			c = (id.len > s->id_len) - (id.len < s->id_len);
		if (c == 0)
			return s;
		s = c < 0 ? RB_LEFT(s, node) : RB_RIGHT(s, node);
	}
	return NULL;
}

uint32_t
sessions_room(const struct sessions *t, struct mp_span id)
{
	/* Convert the used memory to a number of sessions of average size. */
	uint64_t used = t->bytes[t->form][SESSION_LASTING] /
			(SESSION_BYTES_MAX / SESSION_COUNT_MAX);

	if (session_find(t, id) != NULL)
		return UINT32_MAX;
	if (used < t->count[SESSION_LASTING])
		used = t->count[SESSION_LASTING];
	return used < SESSION_COUNT_MAX ? SESSION_COUNT_MAX - (uint32_t)used
					: 0;
}

struct session *
session_add(struct sessions *t, enum session_kind kind, struct mp_span id,
    uint64_t since, uint64_t used, uint64_t ack)
{
	struct session *s;

	assert(id.len > 0 && id.len <= SESSION_ID_LEN_MAX);
	s = calloc(1, sizeof(*s) + id.len);
	if (s == NULL)
		return NULL;
	TAILQ_INIT(&s->outcomes);
	s->kind = kind;
	s->since = since;
	s->used = used;
	s->ack = ack;
	s->id_len = (uint8_t)id.len;
	memcpy(s->id, id.p, id.len);
	s->name = digest_of(s->id, s->id_len);
	if (RB_INSERT(session_tree, &t->tree, s) != NULL) {
		free(s);
		return NULL;
	}
	s->position = ++t->last_position;
	TAILQ_INSERT_TAIL(&t->idle[kind], s, link);
	t->count[kind]++;
	for (int form = 0; form < SESSION_FORMS; form++)
		t->bytes[form][kind] += session_charge(s);
	session_count(t, s, true);
	return s;
}

struct outcome *
session_add_outcome(struct sessions *t, struct session *s, uint64_t seq,
    uint64_t fingerprint, enum wire_status status, struct mp_span data)
{
	struct outcome *at = TAILQ_LAST(&s->outcomes, outcome_list), *o;

	while (at != NULL && at->seq > seq)
		at = TAILQ_PREV(at, outcome_list, link);
	if (at != NULL && at->seq == seq)
		return NULL;
	o = malloc(sizeof(*o) + data.len);
	if (o == NULL)
		return NULL;
	o->seq = seq;
	o->fingerprint = fingerprint;
	o->status = (uint8_t)status;
	o->full_reply = NULL;
	o->full_reply_len = 0;
	o->len = (uint32_t)data.len;
	if (data.len > 0)
		memcpy(o->data, data.p, data.len);
	if (at == NULL)
		TAILQ_INSERT_HEAD(&s->outcomes, o, link);
	else
		TAILQ_INSERT_AFTER(&s->outcomes, at, o, link);
	s->outcome_count++;
	outcome_count(t, s, o, true);
	return o;
}

/* ---- writes ------------------------------------------------------------ */

int
session_reply_flag(struct mp_span reply, size_t *at)
{
	struct mp_cur c = mp_cur_span(reply), value;
	struct mp_map m;
	bool said;

	if (mp_read_mapping(&c, &m) < 0 || !mp_done(&c) ||
	    mp_get(&m, "duplicate", &value) < 0)
		return -EPROTO;
	*at = (size_t)(value.p - reply.p);
	return mp_read_bool(&value, &said) == 0 && !said ? 0 : -EPROTO;
}

/*
 * Return true if the status is a temporary failure: the write had no effect and
 * may succeed later.  The outcome of such a write is not stored.
 */
static bool
is_temporary(const struct sessions *t, enum wire_status status)
{
	return (!t->stores_busy && status == WIRE_BUSY) ||
	       (t->retries_nospace && status == WIRE_NOSPACE);
}

/* Repeat a stored error.  A session stores only its status and its text. */
static enum wire_status
repeat_error(const struct outcome *o, struct wire_error *err)
{
	enum wire_status status = kvargs_fail(err, (enum wire_status)o->status,
	    "%.*s", (int)o->len, (const char *)o->data);

	if (err != NULL)
		err->reason = session_reason(status, mp_span(o->data, o->len));
	return status;
}

/* Answer a retry with the stored outcome, and set "duplicate" in the reply. */
static enum wire_status
repeat_outcome(
    const struct outcome *o, struct mp_buf *reply, struct wire_error *err)
{
	struct mp_span said = o->full_reply != NULL
				  ? mp_span(o->full_reply, o->full_reply_len)
				  : mp_span(o->data, o->len);
	size_t flag = 0, from;

	if (o->status != WIRE_OK)
		return repeat_error(o, err);
	if (reply == NULL)
		return WIRE_OK;
	from = reply->len;
	mp_put_raw(reply, said.p, said.len);
	if (!reply->failed && session_reply_flag(said, &flag) == 0)
		reply->data[from + flag] = 0xc3; /* true */
	return WIRE_OK;
}

/* An image must not read a session that has changed, see sessionsave.c. */
static void
move_to_end(struct sessions *t, struct session *s)
{
	TAILQ_REMOVE(&t->idle[s->kind], s, link);
	s->position = ++t->last_position;
	TAILQ_INSERT_TAIL(&t->idle[s->kind], s, link);
}

static void
mark_used(struct sessions *t, struct session *s, uint64_t now, uint64_t ack)
{
	struct outcome *o;

	sessions_image_copy(t, s);
	session_count(t, s, false);
	s->used = now;
	if (ack > s->ack)
		s->ack = ack;
	session_count(t, s, true);
	while ((o = TAILQ_FIRST(&s->outcomes)) != NULL && o->seq < s->ack)
		outcome_remove(t, s, o);
	move_to_end(t, s);
}

/*
 * Add a new session to the table.  Fail if the session is too old or the table
 * is full.
 */
static enum wire_status
open_session(struct sessions *t, uint64_t now, const struct session_args *a,
    struct session **s, struct wire_error *err)
{
	enum session_kind kind = (a->given & SESSION_HAS_SINCE) != 0
				     ? SESSION_TIMED
				     : SESSION_LASTING;

	if (kind == SESSION_TIMED && (a->since < t->horizon || a->since > now))
		return kvargs_fail(err, WIRE_SESSION,
		    "no such session: what it wrote was forgotten, or it "
		    "claims another beginning");
	if (kind == SESSION_LASTING && is_table_full(t, kind))
		return kvargs_fail(err, WIRE_BUSY,
		    "too many request ids are remembered: %u", t->count[kind]);
	if (kind == SESSION_TIMED)
		remove_idle(t, NULL);
	*s = session_add(t, kind, a->session, a->since, now, a->ack);
	return *s == NULL ? WIRE_BUG : WIRE_OK;
}

static struct outcome *
outcome_find(const struct session *s, uint64_t seq)
{
	struct outcome *o;

	/* Search from the end, because a new number is nearly always the
	 * highest. */
	TAILQ_FOREACH_REVERSE(o, &s->outcomes, outcome_list, link)
	if (o->seq <= seq)
		return o->seq == seq ? o : NULL;
	return NULL;
}

/*
 * Check whether the session can store the outcome of another write.  If the
 * table is full, refuse the write in a SESSION_LASTING session, because
 * sessions of this kind are never evicted.  Accept the write in a SESSION_TIMED
 * session, because remove_idle() makes room later.
 */
static enum wire_status
check_room(
    const struct sessions *t, const struct session *s, struct wire_error *err)
{
	if (s->outcome_count >= SESSION_OUTCOMES_MAX)
		return kvargs_fail(err, WIRE_BUSY,
		    "%u outcomes of the session are not acknowledged",
		    s->outcome_count);
	if (!t->is_unlimited && s->kind == SESSION_LASTING &&
	    t->bytes[t->form][s->kind] >= SESSION_BYTES_MAX)
		return kvargs_fail(err, WIRE_BUSY,
		    "the outcomes of %u request ids take all room that there "
		    "is for them",
		    t->count[s->kind]);
	return WIRE_OK;
}

bool
session_begin(struct sessions *t, uint64_t now, const struct session_args *a,
    uint64_t fingerprint, struct session **session, struct mp_buf *reply,
    struct wire_error *err, enum wire_status *status)
{
	struct outcome *o;
	struct session *s;

	sessions_expire(t, now);
	s = session_find(t, a->session);
	if (s == NULL) {
		*status = open_session(t, now, a, &s, err);
		if (*status == WIRE_BUG)
			(void)kvargs_no_memory(err);
		if (*status != WIRE_OK)
			return false;
	}
	if (a->seq < s->ack) {
		*status = kvargs_fail(err, WIRE_SESSION,
		    "number %llu of the session was acknowledged",
		    (unsigned long long)a->seq);
		return false;
	}
	o = outcome_find(s, a->seq);
	if (o != NULL && o->fingerprint != fingerprint) {
		*status = kvargs_fail_for(err, WIRE_USAGE, WIRE_REASON_REUSED,
		    "number %llu of the session was another request",
		    (unsigned long long)a->seq);
		return false;
	}
	mark_used(t, s, now, a->ack);
	if (o != NULL && is_temporary(t, (enum wire_status)o->status)) {
		/* This outcome was stored under an old rule.  Remove it,
		 * and apply the write. */
		outcome_remove(t, s, o);
		o = NULL;
	}
	if (o != NULL) {
		*status = repeat_outcome(o, reply, err);
		return false;
	}
	*status = check_room(t, s, err);
	if (*status != WIRE_OK)
		return false;
	*session = s;
	mp_buf_reset(&t->reply);
	return true;
}

bool
sessions_have_outcome(const struct sessions *t, struct mp_span id, uint64_t seq)
{
	const struct session *s = session_find(t, id);

	return s != NULL && outcome_find(s, seq) != NULL;
}

enum wire_status
sessions_check_success(const struct sessions *t, struct mp_span id,
    uint64_t seq, struct wire_error *err)
{
	const struct session *s = session_find(t, id);
	const struct outcome *o = s != NULL ? outcome_find(s, seq) : NULL;

	if (o != NULL && o->status == WIRE_OK)
		return WIRE_OK;
	return kvargs_fail(err, WIRE_CONDITION,
	    "number %llu of the session has not succeeded",
	    (unsigned long long)seq);
}

typedef bool field_test_fn(struct mp_span key, struct mp_span value);

static bool
is_long_field(struct mp_span key, struct mp_span value)
{
	(void)key;
	return value.len > SHORT_LEN;
}

/* Copy a reply, replace the values of some fields by nil, and flag it. */
static struct mp_span
shorten_reply(struct sessions *t, struct mp_span reply, field_test_fn *drops,
    bool has_flag)
{
	struct mp_cur c = mp_cur_span(reply);
	struct mp_span key, value;
	uint32_t count = 0, i;
	int r;

	mp_buf_reset(&t->short_reply);
	r = mp_read_map(&c, &count);
	assert(r == 0);
	mp_put_map(&t->short_reply, count + !has_flag);
	for (i = 0; i < count; i++) {
		r = mp_read_raw(&c, &key) < 0 ? -1 : mp_read_raw(&c, &value);
		assert(r == 0);
		mp_put_raw(&t->short_reply, key.p, key.len);
		if (drops(key, value))
			mp_put_nil(&t->short_reply);
		else
			mp_put_raw(&t->short_reply, value.p, value.len);
	}
	if (!has_flag)
		mp_put_kv_bool(&t->short_reply, "shortened", true);
	return mp_span(t->short_reply.data, t->short_reply.len);
}

bool
session_end(struct sessions *t, struct session *s, const struct session_args *a,
    uint64_t fingerprint, enum wire_status status, const struct wire_error *err)
{
	struct mp_span data = mp_span(t->reply.data, t->reply.len);
	bool is_long = status == WIRE_OK && data.len > SESSION_REPLY_MAX;
	struct outcome *o;

	if (t->reply.failed)
		return false;
	if (is_temporary(t, status))
		return true;
	if (status != WIRE_OK)
		data = mp_span(err->message, strlen(err->message));
	else if (is_long)
		data = shorten_reply(t, data, is_long_field, false);
	o = t->short_reply.failed
		? NULL
		: session_add_outcome(t, s, a->seq, fingerprint, status, data);
	if (o != NULL && is_long && !t->is_cut)
		full_reply_store(t, o, mp_span(t->reply.data, t->reply.len));
	if (s->kind == SESSION_TIMED)
		remove_idle(t, s);
	return o != NULL;
}

/* ---- records in replies ------------------------------------------------ */

/* Return true if a field of a reply has a key or a value, which are bins. */
static bool
has_record(struct mp_span key, struct mp_span value)
{
	struct mp_cur c = mp_cur_span(key);
	struct mp_span name;
	uint32_t count;

	if (mp_read_bytes(&c, &name) < 0 ||
	    !(mp_span_eq(name, "prev") || mp_span_eq(name, "results") ||
		mp_span_eq(name, "job")))
		return false;
	for (c = mp_cur_span(value); !mp_done(&c);) {
		const enum mp_type type = mp_peek(&c);

		if (type == MP_BIN)
			return true;
		if ((type == MP_MAP	   ? mp_read_map(&c, &count)
			: type == MP_ARRAY ? mp_read_array(&c, &count)
					   : mp_skip(&c)) < 0)
			return false;
	}
	return false;
}

/* Check all fields, because a loaded reply can be malformed. */
static bool
outcome_has_records(const struct outcome *o)
{
	struct mp_cur c = mp_cur(o->data, o->len);
	struct mp_span key, value;
	bool found = false;
	uint32_t count;

	if (o->status != WIRE_OK || mp_read_map(&c, &count) < 0)
		return false;
	for (; count > 0; count--) {
		if (mp_read_raw(&c, &key) < 0 || mp_read_raw(&c, &value) < 0)
			return false;
		found = found || has_record(key, value);
	}
	return found;
}

bool
sessions_have_records(const struct sessions *t)
{
	const struct session *s;
	const struct outcome *o;

	for (int kind = 0; kind < SESSION_KINDS; kind++)
		TAILQ_FOREACH (s, &t->idle[kind], link)
			TAILQ_FOREACH (o, &s->outcomes, link)
				if (outcome_has_records(o))
					return true;
	return false;
}

static bool
is_shortened(const struct outcome *o)
{
	struct mp_cur c = mp_cur(o->data, o->len), flag;
	struct mp_map map;

	return mp_read_mapping(&c, &map) == 0 &&
	       mp_get(&map, "shortened", &flag) == 0;
}

/* Replace an outcome by one without records.  False: out of memory. */
static bool
shorten_outcome(struct sessions *t, struct session *s, struct outcome *o)
{
	const struct mp_span data = shorten_reply(
	    t, mp_span(o->data, o->len), has_record, is_shortened(o));
	const uint64_t seq = o->seq, fingerprint = o->fingerprint;
	struct mp_buf complete;

	mp_buf_init(&complete);
	if (o->full_reply != NULL)
		mp_put_raw(&complete, o->full_reply, o->full_reply_len);
	else
		mp_put_raw(&complete, o->data, o->len);
	outcome_remove(t, s, o);
	o = t->short_reply.failed
		? NULL
		: session_add_outcome(t, s, seq, fingerprint, WIRE_OK, data);
	if (o != NULL && s->kind == SESSION_TIMED && !complete.failed)
		full_reply_store(t, o, mp_span(complete.data, complete.len));
	mp_buf_release(&complete);
	return o != NULL;
}

static bool
session_drop_records(struct sessions *t, struct session *s)
{
	struct outcome *o, *next;

	sessions_image_copy(t, s);
	move_to_end(t, s);
	TAILQ_FOREACH_SAFE (o, &s->outcomes, link, next) {
		if (s->kind == SESSION_LASTING)
			full_reply_free(t, o);
		if (outcome_has_records(o) && !shorten_outcome(t, s, o))
			return false;
	}
	return true;
}

/* Each session moves to the end once, so the lists keep their order. */
bool
sessions_drop_records(struct sessions *t)
{
	for (int kind = 0; kind < SESSION_KINDS; kind++)
		for (uint32_t i = 0; i < t->count[kind]; i++)
			if (!session_drop_records(
				t, TAILQ_FIRST(&t->idle[kind])))
				return false;
	return true;
}

/* ---- invariants -------------------------------------------------------- */

static bool
check_outcomes(const struct session *s)
{
	const struct outcome *o;
	uint64_t next = s->ack;
	uint32_t count = 0;

	TAILQ_FOREACH (o, &s->outcomes, link) {
		if (o->seq < next)
			return false;
		next = o->seq + 1;
		count++;
	}
	return count == s->outcome_count && count <= SESSION_OUTCOMES_MAX;
}

bool
sessions_check(const struct sessions *t)
{
	struct fsm_digest a = sessions_digest(t), b = sessions_recount(t);
	const struct session *s;
	const struct outcome *o;
	uint64_t bytes, used;
	uint32_t count;
	int kind;

	static_assert(sizeof(((struct wire_error *)0)->message) <= ERROR_CHARGE,
	    "an error is charged for the longest text");
	for (kind = 0; kind < SESSION_KINDS; kind++) {
		bytes = used = 0;
		count = 0;
		TAILQ_FOREACH (s, &t->idle[kind], link) {
			if ((int)s->kind != kind || s->used < used ||
			    !check_outcomes(s))
				return false;
			used = s->used;
			count++;
			bytes += session_charge(s);
			TAILQ_FOREACH (o, &s->outcomes, link)
				bytes += outcome_charge(o, t->form);
		}
		if (count != t->count[kind] || bytes != t->bytes[t->form][kind])
			return false;
	}
	return a.hi == b.hi && a.lo == b.lo;
}
