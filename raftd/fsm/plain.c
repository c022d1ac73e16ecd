/*
 * plain.c - turn a few commands and queries into a replicated state machine.
 *
 * An image is its length in 8 bytes, followed by MessagePack values: the
 * numbers of struct fsm, the state, and the sessions.
 */
#include "raftd/fsm/plain.h"

#include <errno.h>
#include <stdlib.h>

#include "raftd/fsm/digest.h"
#include "raftd/fsm/kvform_write.h"
#include "raftd/fsm/old_rules.h"
#include "raftd/fsm/session.h"

#define IMAGE_LEN_MAX (1u << 30)

struct fsm {
	const struct plain_machine *machine;
	struct fsm_rules rules;
	uint64_t applied, time, rev;
	struct sessions sessions;
	struct mp_buf image;  /* empty unless it is being read */
	struct mp_buf unread; /* a reply for which no client waits */
	_Alignas(max_align_t) uint8_t state[];
};

struct fsm *
plain_new(const struct plain_machine *machine)
{
	struct fsm *f = calloc(1, sizeof(*f) + machine->size);

	if (f == NULL)
		return NULL;
	f->machine = machine;
	f->rules = old_rules_initial();
	sessions_init(&f->sessions);
	f->sessions.form = SESSION_WITHOUT_TEXT;
	mp_buf_init(&f->image);
	mp_buf_init(&f->unread);
	return f;
}

static void
plain_free(struct fsm *f)
{
	sessions_release(&f->sessions);
	mp_buf_release(&f->image);
	mp_buf_release(&f->unread);
	free(f);
}

/* ---- requests ---------------------------------------------------------- */

static bool
has_method(const struct fsm *f, struct mp_span name, enum fsm_method_kind kind)
{
	const struct fsm_method *m;

	for (size_t i = 0; (m = f->machine->method(i)) != NULL; i++)
		if (m->kind == kind && mp_span_eq(name, m->name))
			return true;
	return false;
}

/* Read the options of the session.  Return false if they are invalid. */
static bool
read_session(struct mp_span params, struct session_args *a)
{
	struct mp_cur c = mp_cur_span(params);
	uint64_t since = UINT64_MAX;
	struct mp_map opts;
	uint32_t count = 0;

	*a = (struct session_args){0};
	(void)mp_read_array(&c, &count);
	for (; count > 1; count--)
		(void)mp_skip(&c);
	if (count == 0 || mp_read_mapping(&c, &opts) < 0)
		return true;
	if (mp_opt_bytes(&opts, "session", &a->session, SESSION_ID_LEN_MAX) <
		0 ||
	    mp_opt_u64(&opts, "seq", &a->seq) < 0 ||
	    mp_opt_u64(&opts, "ack", &a->ack) < 0 ||
	    mp_opt_u64(&opts, "since", &since) < 0)
		return false;
	if (a->session.p == NULL)
		return true;
	a->given = SESSION_HAS_ID | SESSION_HAS_SEQ;
	if (since != UINT64_MAX) {
		a->given |= SESSION_HAS_SINCE;
		a->since = since;
	}
	return a->session.len > 0 && a->seq > 0 && a->seq <= INT64_MAX &&
	       a->ack <= a->seq;
}

static enum wire_status
plain_admit(const struct fsm_command *c, struct wire_error *err)
{
	struct session_args a;

	return read_session(c->params, &a)
		   ? WIRE_OK
		   : kvargs_fail(err, WIRE_USAGE, "invalid session options");
}

static enum wire_status
plain_accept(const struct fsm_command *c, struct fsm_traits *t,
    const struct fsm_report *report, struct wire_error *err)
{
	(void)report;
	*t = (struct fsm_traits){0};
	return plain_admit(c, err);
}

static enum wire_status
plain_advance(struct fsm *f, uint64_t index, uint64_t stamp)
{
	f->applied = index;
	if (stamp > f->time)
		f->time = stamp;
	return WIRE_OK;
}

static enum wire_status
apply_command(struct fsm *f, const struct fsm_command *c, struct mp_buf *reply,
    struct wire_error *err)
{
	enum wire_status st;

	mp_buf_reset(&f->unread);
	st = f->machine->apply(f->state, c->method, c->params,
	    reply != NULL ? reply : &f->unread, err);
	f->rev += st == WIRE_OK;
	return st;
}

struct session_write {
	struct fsm *f;
	const struct fsm_command *c;
};

static enum wire_status
apply_write(void *ctx, struct session_result *out)
{
	const struct session_write *w = ctx;

	return apply_command(w->f, w->c, out->reply, &out->err);
}

/* Hash a command without its options, which can differ in a retry. */
static uint64_t
get_fingerprint(const struct fsm_command *c)
{
	struct mp_cur cur = mp_cur_span(c->params);
	uint32_t count = 0;

	(void)mp_read_array(&cur, &count);
	for (; count > 1; count--)
		(void)mp_skip(&cur);
	return digest_of(c->method.p, c->method.len).hi +
	       digest_of(c->params.p, (size_t)(cur.p - c->params.p)).lo;
}

static enum wire_status
plain_apply(struct fsm *f, const struct fsm_command *c, struct mp_buf *reply,
    struct wire_error *err)
{
	struct session_write w = {f, c};
	struct session_args a;
	struct fsm_start start;

	(void)plain_advance(f, c->index, c->stamp);
	if (mp_span_eq(c->method, FSM_TICK))
		return WIRE_OK;
	if (mp_span_eq(c->method, FSM_RULES))
		return fsm_read_rules(c->params, &f->rules, &start, err);
	if (!has_method(f, c->method, FSM_COMMAND) ||
	    !read_session(c->params, &a))
		return kvargs_fail(
		    err, WIRE_BUG, "the entry was written by a newer version");
	if (a.given == 0)
		return apply_command(f, c, reply, err);
	return sessions_apply(&f->sessions, f->time, &a, get_fingerprint(c),
	    apply_write, &w, reply, err);
}

static enum wire_status
plain_query(struct fsm *f, struct mp_span method, struct mp_span params,
    struct mp_buf *reply, struct wire_error *err)
{
	return has_method(f, method, FSM_QUERY)
		   ? f->machine->query(f->state, method, params, reply, err)
		   : kvargs_fail(err, WIRE_METHOD, "not a query");
}

/* ---- the state --------------------------------------------------------- */

static struct fsm_rules
plain_rules(const struct fsm *f)
{
	return f->rules;
}

static uint64_t
plain_used(const struct fsm *f)
{
	const uint64_t *bytes = f->sessions.bytes[f->sessions.form];

	return f->machine->size + bytes[SESSION_TIMED] + bytes[SESSION_LASTING];
}

static uint32_t
plain_ids_left(const struct fsm *f, struct mp_span id)
{
	return sessions_room(&f->sessions, id);
}

static struct fsm_digest
plain_digest(const struct fsm *f)
{
	uint64_t n[] = {
	    f->rules.level, f->rules.value_max, f->applied, f->time, f->rev};
	struct fsm_digest sum = digest_of_u64(n, sizeof(n) / sizeof(n[0]));

	digest_add(&sum, digest_of(f->state, f->machine->size));
	digest_add(&sum, sessions_digest(&f->sessions));
	return sum;
}

static uint64_t
plain_rev(const struct fsm *f)
{
	return f->rev;
}

static uint64_t
plain_time(const struct fsm *f)
{
	return f->time;
}

/* ---- images ------------------------------------------------------------ */

static int
plain_image(struct fsm *f)
{
	static const uint8_t len[8] = {0};
	struct mp_buf *b = &f->image;

	if (b->len > 0)
		return -EBUSY;
	mp_put_raw(b, len, sizeof(len));
	mp_put_u64(b, f->rules.level);
	mp_put_u64(b, f->rules.value_max);
	mp_put_u64(b, f->applied);
	mp_put_u64(b, f->time);
	mp_put_u64(b, f->rev);
	mp_put_bin(b, f->state, f->machine->size);
	sessions_pack(&f->sessions, b);
	if (b->failed) {
		mp_buf_reset(b);
		return -ENOMEM;
	}
	kvform_put64(b->data, b->len - sizeof(len));
	return 0;
}

static int
plain_image_read(struct fsm *f, struct mp_buf *b, size_t want)
{
	(void)want; /* the image is small */
	mp_put_raw(b, f->image.data, f->image.len);
	return b->failed ? -ENOMEM : 0;
}

static void
plain_image_end(struct fsm *f)
{
	mp_buf_reset(&f->image);
}

static int
unpack_image(struct fsm *f, struct mp_cur c)
{
	uint64_t level, value_max;
	struct mp_span state;

	if (mp_read_u64(&c, &level) < 0 || level > FSM_LEVEL_LAST ||
	    mp_read_u64(&c, &value_max) < 0 || value_max > WIRE_VALUE_LEN_MAX ||
	    mp_read_u64(&c, &f->applied) < 0 || mp_read_u64(&c, &f->time) < 0 ||
	    mp_read_u64(&c, &f->rev) < 0 || mp_read_bytes(&c, &state) < 0 ||
	    state.len != f->machine->size ||
	    sessions_unpack(&f->sessions, &c) < 0 || !mp_done(&c))
		return -EBADMSG;
	f->rules = (struct fsm_rules){
	    .level = (uint32_t)level, .value_max = (uint32_t)value_max};
	memcpy(f->state, state.p, state.len);
	return 0;
}

static int
plain_load(struct fsm *f, int (*read)(void *ctx, void *, size_t), void *ctx)
{
	uint64_t len;
	uint8_t *data;
	int error = read(ctx, &len, sizeof(len));

	if (error < 0)
		return error;
	len = le64toh(len);
	if (len == 0 || len > IMAGE_LEN_MAX)
		return -EBADMSG;
	data = malloc(len);
	error = data == NULL ? -ENOMEM : read(ctx, data, len);
	if (error == 0)
		error = unpack_image(f, mp_cur(data, len));
	free(data);
	return error;
}

struct fsm_ops
plain_ops(const char *name, const char *noun,
    const struct plain_machine *machine, struct fsm *(*create)(uint32_t group))
{
	return (struct fsm_ops){.name = name,
	    .noun = noun,
	    .method = machine->method,
	    .new = create,
	    .free = plain_free,
	    .admit = plain_admit,
	    .accept = plain_accept,
	    .apply = plain_apply,
	    .advance = plain_advance,
	    .query = plain_query,
	    .rules = plain_rules,
	    .used = plain_used,
	    .ids_left = plain_ids_left,
	    .digest = plain_digest,
	    .rev = plain_rev,
	    .time = plain_time,
	    .image = plain_image,
	    .image_read = plain_image_read,
	    .image_end = plain_image_end,
	    .load = plain_load};
}
