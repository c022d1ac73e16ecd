/*
 * log_changes.c - log who changes which keys, for the setting log-changes.
 */
#include "raftd/server/clients/log_changes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/kv/args/txnargs.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/server/clients/log_requests.h"

/* size of a quoted key; a line has room for three */
#define QUOTED_KEY_MAX 1100
#define TARGET_MAX (3 * QUOTED_KEY_MAX + 40)
#define OUTCOME_MAX 192
/* For the keys of all open commands.  A short one can end a large lease. */
#define KEPT_BYTES_MAX (64u << 20)

/* A command whose outcome is open.  It can outlive its connection. */
struct change {
	const struct host *host;
	const char *method;
	/* The fields of each key or range, as strings.  Empty if they have
	 * found no room. */
	struct mp_buf targets;
	unsigned count;
	char sender[LOG_SENDER_MAX];
};

static size_t kept_bytes;

/* Write the fields that name a key, or a range if `from` or `to` is given. */
static const char *
format_target(char text[TARGET_MAX], const struct fsm_touch *t)
{
	char key[QUOTED_KEY_MAX], start[QUOTED_KEY_MAX] = "";
	char end[QUOTED_KEY_MAX] = "";

	if (t->from.p != NULL)
		(void)log_quote_bytes(start, sizeof(start), t->from);
	if (t->to.p != NULL)
		(void)log_quote_bytes(end, sizeof(end), t->to);
	(void)snprintf(text, TARGET_MAX, "key=%s%s%s%s%s%s",
	    log_quote_bytes(key, sizeof(key), t->name),
	    t->object == FSM_RANGE ? " prefix=yes" : "",
	    t->from.p != NULL ? " start=" : "", start,
	    t->to.p != NULL ? " end=" : "", end);
	return text;
}

/* ---- before the command -------------------------------------------------- */

static void
log_asked(struct change *ch, const struct fsm_touch *t)
{
	char target[TARGET_MAX];

	log_queue(HOST_INFO, "event=asked %s method=%s %s", ch->sender,
	    ch->method, format_target(target, t));
	mp_put_str(&ch->targets, target);
	ch->count++;
}

static bool
held_cb(void *change, struct mp_span name)
{
	log_asked(change, &(struct fsm_touch){.object = FSM_KEY, .name = name});
	return true;
}

static void
touch_cb(void *change, const struct fsm_touch *t)
{
	struct change *ch = change;

	if (t->use == FSM_READS || t->keeps_lease)
		return;
	if (t->object == FSM_LEASE)
		(void)host_lease_holds(ch->host, t->lease, held_cb, ch);
	else
		log_asked(ch, t);
}

void *
log_change_begin(struct service *s, uint64_t client, const struct frame *f)
{
	const struct fsm_ops *ops = host_machine(s->host);
	const struct fsm_method *m = method_find(ops, f->method);
	struct change ch = {.host = s->host}, *kept;
	const struct fsm_report report = {touch_cb, &ch};
	struct main_key key = {.len = 0};
	struct fsm_traits traits;
	struct wire_error err;

	if (m == NULL || m->kind != FSM_COMMAND)
		return NULL;
	ch.method = m->name;
	log_name_sender(conn_by_id(s, client), ch.sender);
	(void)method_accept(ops, m, f->params, &traits, &report, &err);
	if (ch.count == 0) {
		/* A transaction without a change must not log the keys that it
		 * reads. */
		if (!mp_span_eq(f->method, "txn"))
			main_key_find(ops, f->method, f->params, &key);
		(void)held_cb(&ch, mp_span(key.bytes, key.len));
	}
	kept = malloc(sizeof(*kept));
	if (kept == NULL || ch.targets.failed ||
	    ch.targets.len > KEPT_BYTES_MAX - kept_bytes) {
		mp_buf_release(&ch.targets);
		mp_buf_init(&ch.targets);
	}
	kept_bytes += ch.targets.len;
	if (kept != NULL)
		*kept = ch;
	return kept;
}

/* ---- outcomes ------------------------------------------------------------ */

static void
log_outcome(const struct change *ch, struct mp_span target, const char *outcome)
{
	log_queue(HOST_INFO, "event=outcome %s method=%s %.*s outcome=%s",
	    ch->sender, ch->method, (int)target.len, (const char *)target.p,
	    outcome);
}

/* Log the same outcome for all keys. */
static void
log_all(const struct change *ch, const char *outcome)
{
	struct mp_cur c = mp_cur(ch->targets.data, ch->targets.len);
	struct mp_span target = mp_span("key=\"\"", strlen("key=\"\""));

	if (ch->targets.len == 0)
		log_outcome(ch, target, outcome);
	while (mp_read_bytes(&c, &target) == 0)
		log_outcome(ch, target, outcome);
}

static bool
has_bool(const struct mp_map *m, const char *key, bool value)
{
	bool found;

	return mp_get_bool(m, key, &found) == 0 && found == value;
}

static void
add_number(char text[OUTCOME_MAX], const char *field, uint64_t n)
{
	const size_t len = strlen(text);

	(void)snprintf(text + len, OUTCOME_MAX - len, " %s=%llu", field,
	    (unsigned long long)n);
}

/*
 * Describe a write that was executed.  `own` is the result of a transaction's
 * operation, or else the same as `result`.
 */
static void
describe_success(char text[OUTCOME_MAX], const struct mp_map *result,
    const struct mp_map *own, bool is_deletion)
{
	static const char *const numbers[] = {"deleted", "token", "offset"};
	uint64_t n;

	/* The revision in such a result is that of another write. */
	if (is_deletion && mp_get_u64(own, "deleted", &n) == 0 && n == 0) {
		(void)snprintf(text, OUTCOME_MAX, "ABSENT");
		return;
	}
	(void)snprintf(text, OUTCOME_MAX, "OK%s",
	    has_bool(result, "duplicate", true) ? " duplicate=yes" : "");
	if (mp_get_u64(result, "mod_rev", &n) == 0 ||
	    mp_get_u64(result, "rev", &n) == 0)
		add_number(text, "rev", n);
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
		if (mp_get_u64(own, numbers[i], &n) == 0)
			add_number(text, numbers[i], n);
}

/* Add the partition of an append to a stream, to which the offset belongs. */
static void
add_partition(char text[OUTCOME_MAX], struct mp_span params)
{
	struct mp_cur c = mp_cur_span(params);
	uint64_t partition = 0;
	struct mp_map options;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || mp_skip(&c) < 0)
		return;
	if (mp_read_u64(&c, &partition) < 0 && mp_skip(&c) == 0 &&
	    mp_read_mapping(&c, &options) == 0)
		(void)mp_opt_u64(&options, "partition", &partition);
	add_number(text, "partition", partition);
}

static void
log_result(
    const struct change *ch, struct mp_span params, const struct mp_map *result)
{
	char text[OUTCOME_MAX] = "CONDITION";
	uint64_t offset;

	if (!has_bool(result, "succeeded", false) &&
	    !(has_bool(result, "held", false) &&
		has_bool(result, "waiting", false))) {
		describe_success(
		    text, result, result, strcmp(ch->method, "delete") == 0);
		if (mp_get_u64(result, "offset", &offset) == 0)
			add_partition(text, params);
	}
	log_all(ch, text);
}

/* ---- outcomes of transactions -------------------------------------------- */

struct txn_walk {
	const struct change *change;
	const struct mp_map *result; /* of the whole transaction */
	bool is_logged;
};

/* What happened to a list of operations. */
enum branch { BRANCH_SKIPPED, BRANCH_EXECUTED, BRANCH_UNKNOWN };

static void walk_txn(
    struct txn_walk *, struct mp_cur, enum branch, const struct mp_map *);

/* `own` is the result of the operation, and empty if that was not stored. */
static void
log_operation(struct txn_walk *w, const struct txn_op *o, enum branch branch,
    const struct mp_map *own)
{
	const struct fsm_touch key = {.object = FSM_KEY, .name = o->key};
	const struct fsm_touch range = {.object = FSM_RANGE,
	    .name = o->range.key,
	    .from = o->range.from,
	    .to = o->range.to};
	char target[TARGET_MAX], text[OUTCOME_MAX];

	if (branch == BRANCH_EXECUTED)
		describe_success(text, w->result, own, o->kind == TXN_DEL);
	else
		(void)snprintf(text, sizeof(text), "%s",
		    branch == BRANCH_SKIPPED ? "CONDITION" : "UNKNOWN");
	(void)format_target(
	    target, o->kind == TXN_DEL && o->is_range ? &range : &key);
	log_outcome(w->change, mp_span(target, strlen(target)), text);
	w->is_logged = true;
}

static void
walk_list(struct txn_walk *w, struct mp_cur ops, uint32_t count,
    enum branch branch, const struct mp_map *result)
{
	uint32_t results = 0;
	struct mp_cur next;
	struct txn_op o;

	if (branch == BRANCH_EXECUTED && mp_get(result, "results", &next) == 0)
		(void)mp_read_array(&next, &results);
	for (uint32_t i = 0;
	     i < count && txn_read_op(&ops, &o, NULL) == WIRE_OK; i++) {
		struct mp_map own = {};

		if (i < results) {
			struct mp_cur at = next;

			(void)mp_read_mapping(&at, &own);
			(void)mp_skip(&next);
		}
		if (o.kind == TXN_NESTED)
			walk_txn(w, o.txn, branch, &own);
		else if (o.kind == TXN_PUT || o.kind == TXN_DEL)
			log_operation(w, &o, branch, &own);
	}
}

/* The parser has limited the depth of the recursion. */
static void
walk_txn(struct txn_walk *w, struct mp_cur txn, enum branch branch,
    const struct mp_map *result)
{
	enum branch yes = branch, no = branch;
	struct txn_lists l;

	if (txn_read_lists(txn, &l, NULL) != WIRE_OK)
		return;
	if (has_bool(result, "succeeded", true))
		no = BRANCH_SKIPPED;
	else if (has_bool(result, "succeeded", false))
		yes = BRANCH_SKIPPED;
	else if (branch == BRANCH_EXECUTED)
		yes = no = BRANCH_UNKNOWN;
	walk_list(w, l.yes, l.yes_ops, yes, result);
	walk_list(w, l.no, l.no_ops, no, result);
}

static void
log_txn(
    const struct change *ch, struct mp_span params, const struct mp_map *result)
{
	struct txn_walk w = {.change = ch, .result = result};
	struct mp_cur c = mp_cur_span(params);
	uint32_t count;

	if (mp_read_array(&c, &count) == 0)
		walk_txn(&w, c, BRANCH_EXECUTED, result);
	if (!w.is_logged)
		log_all(ch,
		    has_bool(result, "succeeded", true) ? "OK" : "CONDITION");
}

void
log_change_end(void *change, enum wire_status status, struct mp_span params,
    struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct change *ch = change;
	struct mp_map map;

	if (status != WIRE_OK || mp_read_mapping(&c, &map) < 0)
		log_all(ch, wire_status_info(status)->name);
	else if (strcmp(ch->method, "txn") == 0)
		log_txn(ch, params, &map);
	else
		log_result(ch, params, &map);
	kept_bytes -= ch->targets.len;
	mp_buf_release(&ch->targets);
	free(ch);
}
