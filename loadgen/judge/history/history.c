/*
 * history.c - store the operations of clients, from a file or from memory.
 */
#include "loadgen/judge/history/history.h"

#include "loadgen/judge/history/call_history.h"
#include "loadgen/judge/history/histline.h"
#include "loadgen/judge/history/jepsen.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/text_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define READ_LEN (64u * 1024)
#define DETECT_LEN 4096u /* bytes needed to detect the format */
#define OPEN_MIN 64u
#define EXPIRED_EVERY 4096u /* events between calls of expired_cb() */

/* The open operation of a process.  A slot stays assigned to its process. */
struct history_open {
	uint64_t process;
	size_t op; /* index + 1; 0: no open operation */
	bool is_taken;
};

void
history_init_empty(struct history *h, struct membudget *budget)
{
	memset(h, 0, sizeof(*h));
	h->budget = budget;
	intern_init(&h->keys, budget);
	intern_init(&h->values, budget);
}

void
history_release(struct history *h)
{
	membudget_free(h->budget, h->ops, h->ops_cap * sizeof(*h->ops));
	membudget_free(h->budget, h->open, h->open_cap * sizeof(*h->open));
	membudget_free(h->budget, h->steps, h->steps_cap * sizeof(*h->steps));
	intern_release(&h->keys);
	intern_release(&h->values);
	history_init_empty(h, h->budget);
}

const char *
history_f_name(unsigned f)
{
	static const char *const names[] = {
	    "get", "put", "append", "delete", "cas"};

	if (f == HISTORY_TXN)
		return "txn";
	return f < HISTORY_F_N ? names[f] : NULL;
}

static struct history_open *
probe_process(struct history_open *open, size_t cap, uint64_t process)
{
	size_t at;

	at = (size_t)(process * UINT64_C(0x9e3779b97f4a7c15) >> 20);
	for (at &= cap - 1; open[at].is_taken; at = (at + 1) & (cap - 1))
		if (open[at].process == process)
			break;
	return &open[at];
}

/* Return the slot of a process, or NULL if the memory budget is used up. */
static struct history_open *
get_process_slot(struct history *h, uint64_t process)
{
	struct history_open *open, *o;
	size_t cap, i;

	if (h->open_n >= h->open_cap / 2) {
		cap = h->open_cap != 0 ? h->open_cap * 2 : OPEN_MIN;
		open = membudget_alloc(h->budget, cap * sizeof(*open));
		if (open == NULL)
			return NULL;
		for (i = 0; i < h->open_cap; i++) {
			o = &h->open[i];
			if (o->is_taken)
				*probe_process(open, cap, o->process) = *o;
		}
		membudget_free(h->budget, h->open, h->open_cap * sizeof(*open));
		h->open = open;
		h->open_cap = cap;
	}
	o = probe_process(h->open, h->open_cap, process);
	if (!o->is_taken) {
		o->is_taken = true;
		o->process = process;
		h->open_n++;
	}
	return o;
}

static int
add_value(struct history *h, const struct history_bytes *b, uint32_t *value)
{
	if (b->data == NULL) {
		*value = HISTORY_NULL;
		return 0;
	}
	return intern_add(&h->values, b->data, b->len, value);
}

int
history_add_step(struct history *h, enum history_step_kind kind,
    const struct history_bytes *key, const struct history_bytes *value)
{
	struct history_step step = {kind, 0, HISTORY_NULL};

	if (h->steps_n >= HISTORY_NULL ||
	    membudget_reserve(h->budget, &h->steps, h->steps_n, &h->steps_cap,
		sizeof(*h->steps)) < 0 ||
	    intern_add(&h->keys, key->data, key->len, &step.key) < 0 ||
	    add_value(h, value, &step.value) < 0)
		return -ENOMEM;
	h->steps[h->steps_n++] = step;
	return 0;
}

/*
 * Return true if the last n steps in h->steps equal the steps of the operation.
 * The results of reads are not compared.
 */
static bool
has_same_steps(const struct history *h, const struct history_op *op, uint32_t n)
{
	const struct history_step *completed = h->steps + h->steps_n - n,
				  *invoked;
	uint32_t i;

	for (i = 0; i < n && n == op->arg2; i++, completed++) {
		invoked = &h->steps[op->arg + i];
		if (completed->key != invoked->key ||
		    (completed->kind == HISTORY_STEP_WRITE) !=
			(invoked->kind == HISTORY_STEP_WRITE) ||
		    (completed->kind == HISTORY_STEP_WRITE &&
			completed->value != invoked->value))
			return false;
	}
	return n == op->arg2;
}

int
history_invoke(
    struct history *h, const struct history_call *call, struct errtext *et)
{
	struct history_open *o;
	struct history_op op;
	bool needs_arg;

	needs_arg = call->f == HISTORY_PUT || call->f == HISTORY_APPEND;
	if ((call->f >= HISTORY_F_N && call->f != HISTORY_TXN) ||
	    call->key.data == NULL)
		return errtext(
		    et, -EBADMSG, "the operation or the key is missing");
	if (needs_arg && call->arg.data == NULL)
		return errtext(et, -EBADMSG, "a %s needs a value",
		    history_f_name(call->f));
	o = get_process_slot(h, call->process);
	if (o == NULL || membudget_reserve(h->budget, &h->ops, h->ops_n,
			     &h->ops_cap, sizeof(*h->ops)) < 0)
		return errtext(et, -ENOMEM, "memory limit reached");
	if (o->op != 0)
		return errtext(et, -EBADMSG,
		    "process %llu starts an operation before its operation of "
		    "line %llu has ended",
		    (unsigned long long)call->process,
		    (unsigned long long)h->ops[o->op - 1].call);
	memset(&op, 0, sizeof(op));
	op.arg = op.arg2 = op.out = HISTORY_NULL;
	if (intern_add(&h->keys, call->key.data, call->key.len, &op.key) < 0 ||
	    ((needs_arg || call->f == HISTORY_CAS) &&
		add_value(h, &call->arg, &op.arg) < 0) ||
	    (call->f == HISTORY_CAS && add_value(h, &call->arg2, &op.arg2) < 0))
		return errtext(et, -ENOMEM, "memory limit reached");
	if (call->f == HISTORY_TXN) {
		op.arg = (uint32_t)h->steps_n - call->steps_n;
		op.arg2 = call->steps_n;
	}
	op.process = call->process;
	op.f = call->f;
	op.result = HISTORY_UNKNOWN;
	op.ret = HISTORY_NEVER;
	op.ret_ns = HISTORY_NO_TIME;
	op.call_ns = call->time_ns;
	op.call = ++h->events;
	h->ops[h->ops_n++] = op;
	o->op = h->ops_n;
	return 0;
}

int
history_complete(
    struct history *h, const struct history_done *done, struct errtext *et)
{
	struct history_open *o;
	struct history_op *op;
	uint32_t out = HISTORY_NULL;

	o = get_process_slot(h, done->process);
	if (o == NULL)
		return errtext(et, -ENOMEM, "memory limit reached");
	if (o->op == 0)
		return errtext(et, -EBADMSG,
		    "process %llu completes an operation that it has not "
		    "started",
		    (unsigned long long)done->process);
	op = &h->ops[o->op - 1];
	if (done->steps_n > 0) {
		if (op->f != HISTORY_TXN ||
		    !has_same_steps(h, op, done->steps_n))
			return errtext(et, -EBADMSG,
			    "the steps of the transaction differ from the "
			    "steps in the \"invoke\" event");
		op->arg = (uint32_t)h->steps_n - done->steps_n;
	}
	if (op->f == HISTORY_GET && done->result == HISTORY_OK &&
	    add_value(h, &done->out, &out) < 0)
		return errtext(et, -ENOMEM, "memory limit reached");
	op->out = out;
	op->result = done->result;
	op->swapped =
	    op->f == HISTORY_CAS && done->result == HISTORY_OK && done->swapped;
	op->has_rev = done->has_rev;
	op->rev = done->rev;
	op->group = done->group;
	op->ret_ns = done->time_ns;
	op->ret = ++h->events;
	o->op = 0;
	return 0;
}

/* The state of history_read(). */
struct reading {
	struct history *h;
	const struct history_read_opts *opts;
	struct histline_scratch scratch;
	struct errtext *et;
	struct jsonsplit split;
	uint64_t before; /* value of h->events when reading began */
	uint64_t line, index, seen;
	bool has_index;
	bool is_known, is_jepsen, is_calls; /* the detected format */
};

static bool
same_value(
    const struct history *h, uint32_t value, const struct history_bytes *b)
{
	const struct intern_item *it;

	if (value == HISTORY_NULL || b->data == NULL)
		return value == HISTORY_NULL && b->data == NULL;
	it = &h->values.items[value];
	return it->len == b->len && memcmp(it->data, b->data, b->len) == 0;
}

static int
add_invocation(struct reading *r, const struct histline *l, struct errtext *et)
{
	static const struct history_bytes empty = {"", 0};
	struct history_call call;
	unsigned want;

	if ((l->seen & HISTLINE_F) == 0)
		return errtext(et, -EBADMSG, "\"f\" is missing");
	if ((l->seen & HISTLINE_KEY) == 0 && !r->opts->keyless)
		return errtext(et, -EBADMSG, "\"key\" is missing");
	if (l->seen & (HISTLINE_SWAPPED | HISTLINE_REV | HISTLINE_GROUP))
		return errtext(et, -EBADMSG,
		    "an \"invoke\" event must not have \"swapped\", \"rev\" or "
		    "\"group\"");
	if (r->opts->register_only &&
	    (l->f == HISTORY_APPEND || l->f == HISTORY_DELETE))
		return errtext(et, -EBADMSG,
		    "--model register does not support %s",
		    history_f_name(l->f));
	want = l->f == HISTORY_CAS ? 2 : 1;
	if (l->f == HISTORY_GET || l->f == HISTORY_DELETE) {
		if (l->values_n > 1 || l->values[0].data != NULL)
			return errtext(et, -EBADMSG,
			    "the \"invoke\" event of a %s must not have a "
			    "value",
			    history_f_name(l->f));
	} else if (l->values_n != want) {
		return errtext(et, -EBADMSG, "the value of a %s must be %s",
		    history_f_name(l->f),
		    want == 2 ? "[old, new]" : "a single string");
	}
	call.process = l->process;
	call.f = l->f;
	call.key = l->seen & HISTLINE_KEY ? l->key : empty;
	call.arg = l->values[0];
	call.arg2 = l->values[1];
	call.steps_n = 0;
	call.time_ns = l->seen & HISTLINE_TIME ? l->time_ns : HISTORY_NO_TIME;
	return history_invoke(r->h, &call, et);
}

/*
 * Check that a completion agrees with its invocation in all fields that the
 * completion repeats.
 */
static int
check_repeated_fields(const struct history *h, const struct history_op *op,
    const struct histline *l, struct errtext *et)
{
	const struct intern_item *key = &h->keys.items[op->key];
	bool is_same;

	if ((l->seen & HISTLINE_F) && l->f != op->f)
		return errtext(et, -EBADMSG,
		    "\"f\" differs from the \"f\" in the \"invoke\" event");
	if ((l->seen & HISTLINE_KEY) &&
	    (l->key.len != key->len ||
		memcmp(l->key.data, key->data, key->len) != 0))
		return errtext(et, -EBADMSG,
		    "\"key\" differs from the \"key\" in the \"invoke\" event");
	if ((l->seen & HISTLINE_SWAPPED) &&
	    (op->f != HISTORY_CAS || l->type != HISTLINE_OK))
		return errtext(et, -EBADMSG,
		    "only the \"ok\" event of a cas can have \"swapped\"");
	if ((l->seen & HISTLINE_GROUP) && !(l->seen & HISTLINE_REV))
		return errtext(et, -EBADMSG,
		    "an event with \"group\" must also have \"rev\"");
	if (op->f == HISTORY_GET) {
		if (l->type == HISTLINE_OK && l->values_n != 1)
			return errtext(et, -EBADMSG,
			    "the \"ok\" event of a get must have a value");
		return 0;
	}
	if (l->values_n == 0)
		return 0;
	if (op->f == HISTORY_CAS)
		is_same = l->values_n == 2 &&
			  same_value(h, op->arg, &l->values[0]) &&
			  same_value(h, op->arg2, &l->values[1]);
	else
		is_same =
		    l->values_n == 1 && same_value(h, op->arg, &l->values[0]);
	if (!is_same)
		return errtext(et, -EBADMSG,
		    "\"value\" differs from the \"value\" in the \"invoke\" "
		    "event");
	return 0;
}

static int
add_completion(struct reading *r, const struct histline *l, struct errtext *et)
{
	struct history_open *o = NULL;
	struct history_done done;

	if (r->h->open_cap > 0)
		o = probe_process(r->h->open, r->h->open_cap, l->process);
	if (o != NULL && o->op != 0 &&
	    check_repeated_fields(r->h, &r->h->ops[o->op - 1], l, et) < 0)
		return -EBADMSG;
	if (l->group > UINT32_MAX)
		return errtext(et, -EBADMSG, "\"group\" is too large");
	memset(&done, 0, sizeof(done));
	done.process = l->process;
	done.result = l->type == HISTLINE_OK	 ? HISTORY_OK
		      : l->type == HISTLINE_FAIL ? HISTORY_FAIL
						 : HISTORY_UNKNOWN;
	done.swapped = !(l->seen & HISTLINE_SWAPPED) || l->swapped;
	done.has_rev = (l->seen & HISTLINE_REV) != 0;
	done.rev = l->rev;
	done.group = (uint32_t)l->group;
	done.out = l->values[0];
	done.time_ns = l->seen & HISTLINE_TIME ? l->time_ns : HISTORY_NO_TIME;
	return history_complete(r->h, &done, et);
}

static int
read_event(struct reading *r, const struct jsonsplit_object *o)
{
	struct errtext et;
	struct histline l;
	int err;

	r->line = r->before + r->split.begin;
	/* The number of an event is its line number, unless a line contains
	 * several events. */
	if (r->h->events < r->line - 1)
		r->h->events = r->line - 1;
	et.text[0] = '\0';
	if (r->seen == 0 && r->opts->calls != NULL)
		r->is_calls = calls_detect(o->text, o->len);
	if (r->is_calls) {
		err = calls_add(
		    r->opts->calls, o->text, o->len, ++r->h->events, &et);
		goto out;
	}
	err = histline_parse(o->text, o->len, &r->scratch, &l, &et);
	if (err < 0)
		goto out;
	if ((l.seen & HISTLINE_PROCESS) == 0 || (l.seen & HISTLINE_TYPE) == 0) {
		err = errtext(
		    &et, -EBADMSG, "\"process\" or \"type\" is missing");
		goto out;
	}
	/* The index must increase from line to line.  Otherwise the file was
	 * sorted or merged incorrectly. */
	if (l.seen & HISTLINE_INDEX) {
		if (r->has_index && l.index <= r->index) {
			err = errtext(&et, -EBADMSG,
			    "\"index\" is not higher than in the previous "
			    "event");
			goto out;
		}
		r->has_index = true;
		r->index = l.index;
	}
	err = l.type == HISTLINE_INVOKE ? add_invocation(r, &l, &et)
					: add_completion(r, &l, &et);
out:
	if (err == -EBADMSG &&
	    text_check(o->text, o->len, TEXT_BYTES, r->line, r->et) == 0)
		return errtext(r->et, err, "line %llu: %.200s",
		    (unsigned long long)r->line, et.text);
	if (err == -ENOMEM)
		return errtext(r->et, err, "line %llu: memory limit reached",
		    (unsigned long long)r->line);
	return err;
}

/*
 * Read all complete events in buf, and set *used to the number of processed
 * bytes.
 */
static int
read_events(
    struct reading *r, const char *buf, size_t len, bool ended, size_t *used)
{
	struct jsonsplit_object o;
	size_t n;
	int err;

	for (*used = 0;; *used += n) {
		err = jsonsplit_next(
		    &r->split, buf + *used, len - *used, ended, &o, &n, r->et);
		if (err <= 0)
			break;
		err = read_event(r, &o);
		if (err < 0)
			return err;
		if (++r->seen % EXPIRED_EVERY == 0 &&
		    r->opts->expired_cb != NULL &&
		    r->opts->expired_cb(r->opts->expired_arg))
			return errtext(r->et, -ETIMEDOUT,
			    "line %llu: time limit reached",
			    (unsigned long long)r->line);
	}
	*used += n;
	return err;
}

static int
read_file(struct reading *r, int fd, char **buf, size_t *cap)
{
	size_t len = 0, used;
	ssize_t n;
	char *p;
	int err;

	for (;;) {
		if (*cap - len < READ_LEN) {
			if (len > HISTORY_LINE_LEN_MAX && !r->is_jepsen)
				return errtext(r->et, -EBADMSG,
				    "line %llu is longer than %u bytes",
				    (unsigned long long)r->line + 1,
				    HISTORY_LINE_LEN_MAX);
			p = membudget_grow(
			    r->h->budget, *buf, *cap, *cap * 2 + READ_LEN);
			if (p == NULL)
				return errtext(
				    r->et, -ENOMEM, "memory limit reached");
			*buf = p;
			*cap = *cap * 2 + READ_LEN;
		}
		n = read(fd, *buf + len, *cap - len);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return errtext(
			    r->et, -errno, "read: %s", strerror(errno));
		len += (size_t)n;
		if (!r->is_known && (len >= DETECT_LEN || n == 0)) {
			r->is_known = true;
			r->is_jepsen = jepsen_detect(*buf, len);
		}
		if (r->is_jepsen && n == 0)
			return jepsen_read(r->h, *buf, len, r->opts, r->et);
		if (r->is_jepsen || !r->is_known)
			continue;
		err = read_events(r, *buf, len, n == 0, &used);
		if (err < 0 || n == 0)
			return err;
		len -= used;
		memmove(*buf, *buf + used, len);
	}
}

int
history_read(struct history *h, int fd, const struct history_read_opts *opts,
    struct errtext *et)
{
	struct reading r;
	char *buf = NULL;
	size_t cap = 0;
	int err;

	memset(&r, 0, sizeof(r));
	r.h = h;
	r.opts = opts;
	r.et = et;
	r.before = h->events;
	err = read_file(&r, fd, &buf, &cap);
	membudget_free(h->budget, buf, cap);
	histline_scratch_release(&r.scratch);
	return err;
}
