/*
 * operations.c - single operations of a load.
 */
#include "loadgen/load/operations.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "loadgen/load/filler.h"
#include "raftctl/lib/wire/frame.h"

#define ID_LEN_MAX 22	   /* length of a number and the separator after it */
#define ID_DIGITS_USUAL 11 /* enough for days at a million writes a second */
#define PROOF_LEN_MIN 4	   /* bytes of filler that do not match by chance */

/* Return the i-th letter of the filler for `--values text`. */
static uint8_t
text_letter(uint32_t i)
{
	return (uint8_t)('a' + ((i * 2654435761u) >> 13) % 26);
}

int
ops_init(struct ops *o, const struct run_options *opt, struct work *work,
    struct recorder *recorder)
{
	uint32_t i, room = opt->value_size + ID_LEN_MAX;

	memset(o, 0, sizeof(*o));
	o->opt = opt;
	o->work = work;
	o->recorder = recorder;
	o->next_id = 1;
	if (opt->work.share[WORK_APPEND] == 0)
		o->value_size = opt->value_size;
	o->value = malloc(room);
	o->old = malloc(room);
	if (opt->work.share[WORK_CAS] > 0)
		o->known = calloc(opt->work.keys, sizeof(*o->known));
	o->by_calls = work_needs_calls(&opt->work);
	if (o->by_calls)
		o->revs = calloc(opt->work.keys, sizeof(*o->revs));
	mp_buf_init(&o->reads);
	if (o->value == NULL || o->old == NULL ||
	    (opt->work.share[WORK_CAS] > 0 && o->known == NULL) ||
	    (o->by_calls && o->revs == NULL)) {
		ops_release(o);
		return -ENOMEM;
	}
	for (i = 0; i < room; i++)
		o->value[i] = o->old[i] = text_letter(i);
	if (opt->read != RUN_LINEARIZABLE || o->by_calls) {
		mp_put_map(
		    &o->reads, (opt->read != RUN_LINEARIZABLE) + o->by_calls);
		/* request the revision of the store, too */
		if (o->by_calls)
			mp_put_kv_bool(&o->reads, "state", true);
		if (opt->read != RUN_LINEARIZABLE)
			mp_put_kv_str(
			    &o->reads, "read", run_read_names[opt->read]);
	}
	return 0;
}

void
ops_release(struct ops *o)
{
	free(o->value);
	free(o->old);
	free(o->known);
	free(o->revs);
	mp_buf_release(&o->reads);
	memset(o, 0, sizeof(*o));
}

bool
op_is_write(const struct op *op)
{
	return work_op_writes(op->kind) &&
	       (op->kind != WORK_RMW || op->second) &&
	       (op->kind != WORK_LEASE || calls_write(&op->state));
}

/* Write a number with at least `width` digits.  Return the number of digits. */
static size_t
format_number(void *out, uint64_t v, size_t width)
{
	uint8_t digits[20];
	size_t i = sizeof(digits);

	do {
		digits[--i] = (uint8_t)('0' + v % 10);
		v /= 10;
	} while (v > 0);
	while (sizeof(digits) - i < width)
		digits[--i] = '0';
	memcpy(out, digits + i, sizeof(digits) - i);
	return sizeof(digits) - i;
}

static struct mp_span
key_text(struct ops *o, uint64_t key)
{
	size_t len = strlen(o->opt->prefix);

	memcpy(o->key, o->opt->prefix, len);
	len += format_number(o->key + len, key, 8);
	o->key[len] = '\0';
	return mp_span(o->key, len);
}

/*
 * Build the value for `id` in `scratch`.  Set *token to the short prefix that
 * identifies this value in the history.
 */
static struct mp_span
value_text(struct ops *o, uint8_t *scratch, uint64_t id, struct mp_span *token)
{
	bool is_noise = o->opt->values == RUN_VALUES_RANDOM;
	size_t len;
	uint32_t i;

	if (is_noise)
		filler_put(scratch, o->value_size, id);
	len = format_number(scratch, id, 1);
	if (o->opt->work.share[WORK_APPEND] > 0) {
		scratch[len++] = ',';
		*token = mp_span(scratch, len);
		return *token;
	}
	*token = mp_span(scratch, len);
	if (len + 1 >= o->value_size)
		return *token;
	scratch[len] = ' ';
	/* overwrite digits that remain if the previous number was longer */
	for (i = (uint32_t)len + 1; i < ID_LEN_MAX && !is_noise; i++)
		scratch[i] = text_letter(i);
	return mp_span(scratch, o->value_size);
}

struct mp_span
ops_key(struct ops *o, uint64_t key)
{
	return key_text(o, key);
}

struct mp_span
ops_value(struct ops *o, uint64_t id)
{
	struct mp_span token;

	return value_text(o, o->value, id, &token);
}

static void
init_line(struct ops *o, const struct op *op, struct record_line *l,
    uint64_t time_ns, enum record_type type)
{
	static const char *const names[] = {
	    "put", "get", "delete", "cas", "append", "put", "get", "get"};

	memset(l, 0, sizeof(*l));
	l->time_ns = time_ns;
	l->process = op->process;
	l->type = type;
	l->f = op->second ? "put" : names[op->kind];
	key_text(o, op->key);
	l->key = o->key;
}

static void
record_invoke(struct ops *o, const struct op *op, uint64_t time_ns,
    struct mp_span token, struct mp_span old)
{
	struct record_line l;

	if (o->recorder == NULL || o->by_calls)
		return;
	init_line(o, op, &l, time_ns, RECORD_INVOKE);
	if (op->kind == WORK_CAS) {
		l.kind = RECORD_PAIR;
		l.value[0] = old;
		l.value[1] = token;
	} else if (op_is_write(op) && op->kind != WORK_DELETE) {
		l.kind = RECORD_ONE;
		l.value[0] = token;
	}
	recorder_write(o->recorder, &l);
}

static void
put_read_params(struct ops *o, struct mp_buf *out, struct mp_span key)
{
	mp_put_array(out, o->reads.len > 0 ? 2 : 1);
	mp_put_bin(out, key.p, key.len);
	if (o->reads.len > 0)
		mp_put_raw(out, o->reads.data, o->reads.len);
}

static void
put_scan_params(struct ops *o, struct mp_buf *out, struct mp_span key)
{
	bool mode = o->opt->read != RUN_LINEARIZABLE;

	mp_put_array(out, 2);
	mp_put_bin(out, "", 0);
	mp_put_map(out, mode ? 3 : 2);
	mp_put_kv_bin(out, "from", key.p, key.len);
	mp_put_kv_u64(out, "limit", 1 + work_below(o->work, WORK_SCAN_MAX));
	if (mode)
		mp_put_kv_str(out, "read", run_read_names[o->opt->read]);
}

static void
put_single_request(struct ops *o, struct op *op, uint32_t msgid,
    uint64_t time_ns, struct mp_buf *out)
{
	struct mp_span key = key_text(o, op->key), value, token = {0},
		       old = {0}, old_token = {0};
	bool conditional = op->kind == WORK_CAS || op->kind == WORK_APPEND;

	if (!op_is_write(op)) {
		frame_put_request(
		    out, msgid, op->kind == WORK_SCAN ? "list" : "get");
		if (op->kind == WORK_SCAN)
			put_scan_params(o, out, key);
		else
			put_read_params(o, out, key);
	} else if (op->kind == WORK_DELETE) {
		frame_put_request(out, msgid, "delete");
		mp_put_array(out, 1);
		mp_put_bin(out, key.p, key.len);
	} else {
		op->id = o->next_id++;
		value = value_text(o, o->value, op->id, &token);
		frame_put_request(out, msgid, "put");
		mp_put_array(out, conditional ? 3 : 2);
		mp_put_bin(out, key.p, key.len);
		mp_put_bin(out, value.p, value.len);
		if (conditional)
			mp_put_map(out, 1);
		if (op->kind == WORK_APPEND)
			mp_put_kv_bool(out, "append", true);
		if (op->kind == WORK_CAS) {
			op->old =
			    op->key < o->opt->work.keys ? o->known[op->key] : 0;
			old = value_text(o, o->old, op->old, &old_token);
			mp_put_kv_bin(out, "if_value", old.p, old.len);
		}
	}
	record_invoke(o, op, time_ns, token, old_token);
}

void
ops_put_request(struct ops *o, struct op *op, uint32_t msgid, uint64_t time_ns,
    struct mp_buf *out)
{
	size_t start = out->len;

	if (op->kind >= WORK_IFREV)
		calls_put_request(o, op, msgid, out);
	else
		put_single_request(o, op, msgid, time_ns, out);
	if (o->by_calls && o->recorder != NULL && !out->failed)
		recorder_request(o->recorder, op->process, time_ns,
		    mp_span(out->data + start, out->len - start));
}

/*
 * Read the number at the start of a value, and verify the filler.  Return false
 * if loadgen did not write this value.
 */
static bool
parse_value(const struct ops *o, struct mp_span value, struct mp_span *token,
    uint64_t *id)
{
	size_t len = 0, i;

	*id = 0;
	while (len < value.len && len < 19 && value.p[len] >= '0' &&
	       value.p[len] <= '9')
		*id = *id * 10 + (uint64_t)(value.p[len++] - '0');
	if (len == 0)
		return false;
	*token = mp_span(value.p, len);
	if (len == value.len)
		return true;
	if (value.len != o->value_size || value.p[len] != ' ')
		return false;
	if (o->opt->values == RUN_VALUES_RANDOM)
		return filler_matches(value.p, len + 1, value.len, *id);
	for (i = len + 1; i < value.len && i < ID_LEN_MAX; i++)
		if (value.p[i] != text_letter((uint32_t)i))
			return false;
	return value.len <= ID_LEN_MAX ||
	       memcmp(value.p + ID_LEN_MAX, o->value + ID_LEN_MAX,
		   value.len - ID_LEN_MAX) == 0;
}

/* Examine a value without the numbers that a mix with appends has added. */
static enum ops_origin
find_origin_of_put(struct mp_span value)
{
	size_t len = 0, i;
	uint64_t id = 0;

	while (len < value.len && len < 19 && isdigit(value.p[len]))
		id = id * 10 + (uint64_t)(value.p[len++] - '0');
	if (len == 0 || value.p[0] == '0')
		return OPS_FOREIGN;
	if (len == value.len)
		return OPS_UNCERTAIN;
	if (value.p[len++] != ' ')
		return OPS_FOREIGN;
	for (i = len; i < value.len && value.p[i] == text_letter((uint32_t)i);)
		i++;
	if (i < value.len && !filler_matches(value.p, len, value.len, id))
		return OPS_FOREIGN;
	return value.len - len >= PROOF_LEN_MIN ? OPS_OWN : OPS_UNCERTAIN;
}

enum ops_origin
ops_find_origin(struct mp_span value)
{
	const enum ops_origin origin = find_origin_of_put(value);
	size_t len = value.len;

	if (origin != OPS_FOREIGN || len == 0 || value.p[len - 1] != ',')
		return origin;
	/* A mix with appends writes lists such as "7,12,". */
	while (
	    len > 0 && (isdigit(value.p[len - 1]) || value.p[len - 1] == ','))
		len--;
	return len == 0 ? OPS_UNCERTAIN
			: find_origin_of_put(mp_span(value.p, len));
}

bool
ops_writes_uncertain(const struct run_options *opt)
{
	return opt->work.share[WORK_APPEND] > 0 ||
	       opt->value_size < ID_DIGITS_USUAL + 1 + PROOF_LEN_MIN;
}

static void
set_known(struct ops *o, const struct op *op, uint64_t id)
{
	if (o->known != NULL && op->key < o->opt->work.keys)
		o->known[op->key] = id;
}

/* Read the result of a get: a record, or nil. */
static int
read_record(
    struct ops *o, const struct op *op, struct mp_cur *c, struct record_line *l)
{
	struct mp_span value, token;
	struct mp_map m;
	uint64_t id;

	if (mp_read_nil(c) == 0) {
		l->kind = RECORD_NULL;
		set_known(o, op, 0);
		return 0;
	}
	if (mp_read_mapping(c, &m) < 0 ||
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0 ||
	    mp_get_u64(&m, "mod_rev", &l->rev) < 0)
		return -EPROTO;
	l->kind = RECORD_ONE;
	l->value[0] = value;
	if (parse_value(o, value, &token, &id)) {
		l->value[0] = token;
		set_known(o, op, id);
	}
	return 0;
}

/*
 * Read the response to a write, and choose the revision for the history.
 *
 * For a successful write, use the revision that it created.  For a refused
 * `cas`, use the revision of the existing record.  For a `delete` that found no
 * key, use no revision, because the revision in the response belongs to another
 * write.
 */
static int
read_write_result(
    struct ops *o, const struct op *op, struct mp_cur *c, struct record_line *l)
{
	struct record_line found = {0};
	uint64_t rev, deleted = 1;
	struct mp_cur prev;
	bool succeeded;
	struct mp_map m;
	int r;

	if (mp_read_mapping(c, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0 ||
	    mp_get_u64(&m, "rev", &rev) < 0 || mp_get(&m, "prev", &prev) < 0 ||
	    mp_opt_u64(&m, "deleted", &deleted) < 0)
		return -EPROTO;
	if (succeeded) {
		l->rev = deleted > 0 ? rev : 0;
		set_known(o, op, op->kind == WORK_DELETE ? 0 : op->id);
		return 0;
	}
	if (op->kind != WORK_CAS)
		return -EPROTO;
	l->not_swapped = true;
	o->not_swapped += op->measured;
	r = read_record(o, op, &prev, &found);
	l->rev = found.rev;
	return r;
}

/* Count an absent key or a refused cas in a mix that records whole calls. */
static void
count_call_result(struct ops *o, const struct op *op, struct mp_cur *c)
{
	struct mp_cur record;
	struct mp_map m;
	bool succeeded;

	if (!op->measured || op->kind == WORK_SCAN ||
	    mp_read_mapping(c, &m) < 0)
		return;
	if (!op_is_write(op) && mp_get(&m, "record", &record) == 0)
		o->absent += mp_peek(&record) == MP_NIL;
	if (op->kind == WORK_CAS &&
	    mp_get_bool(&m, "succeeded", &succeeded) == 0)
		o->not_swapped += !succeeded;
}

enum wire_status
ops_read_response(struct ops *o, struct op *op, struct mp_span result,
    uint64_t time_ns, bool *has_second_part)
{
	struct mp_cur c = mp_cur_span(result);
	struct record_line l;
	int r = 0;

	*has_second_part = op->kind == WORK_RMW && !op->second;
	if (o->by_calls && o->recorder != NULL)
		recorder_result(o->recorder, op->process, time_ns, result);
	if (op->kind >= WORK_IFREV)
		return calls_read_response(o, op, result);
	if (o->by_calls) {
		count_call_result(o, op, &c);
		op->second = *has_second_part;
		return WIRE_OK;
	}
	if (op->kind == WORK_SCAN)
		return WIRE_OK;
	if (!op_is_write(op) && mp_peek(&c) == MP_NIL)
		o->absent += op->measured;
	if (o->recorder == NULL && o->known == NULL) {
		op->second = *has_second_part;
		return WIRE_OK;
	}
	init_line(o, op, &l, time_ns, RECORD_OK);
	r = op_is_write(op) ? read_write_result(o, op, &c, &l)
			    : read_record(o, op, &c, &l);
	if (r < 0) {
		/* The response is invalid, but the operation may have taken
		 * effect.  Record an unknown outcome. */
		ops_failed(o, op, WIRE_UNKNOWN, time_ns);
		*has_second_part = false;
		return WIRE_PROTOCOL_ERROR;
	}
	if (o->recorder != NULL)
		recorder_write(o->recorder, &l);
	op->second = *has_second_part;
	return WIRE_OK;
}

void
ops_failed(
    struct ops *o, struct op *op, enum wire_status status, uint64_t time_ns)
{
	enum record_type type = status == WIRE_UNKNOWN && op_is_write(op)
				    ? RECORD_INFO
				    : RECORD_FAIL;
	struct record_line l;

	if (o->recorder != NULL && o->by_calls)
		recorder_end(o->recorder, op->process, time_ns, type);
	if (op->kind >= WORK_IFREV)
		calls_failed(o, op, status);
	if (o->recorder == NULL || op->kind == WORK_SCAN || o->by_calls)
		return;
	init_line(o, op, &l, time_ns, type);
	recorder_write(o->recorder, &l);
}
