/*
 * kv.c - the key-value store as a replicated state machine.
 *
 * A new method needs a row in the table below, a number in kvargs.h, and its
 * functions.  One of them reports what a request touches (raftd/fsm/report.h).
 * It also needs a new level in feature_level.h, and entries in raftrpc(5) and
 * raftkit-upgrades(7).  Stream groups have their rows in streammethods.c.
 * tests/unit/host/test_every_method.c covers each new row.
 */
#include "raftd/fsm/kv/kv.h"

#include <errno.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/records/topic_keys.h"
#include "raftctl/lib/wire/fixed_tables.h"
#include "raftd/fsm/kv/alarm.h"
#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/args/txnargs.h"
#include "raftd/fsm/kv/blocks/access_method.h"
#include "raftd/fsm/kv/blocks/block_methods.h"
#include "raftd/fsm/kv/check_guard.h"
#include "raftd/fsm/kv/jobs/job_methods.h"
#include "raftd/fsm/kv/jobs/job_queues.h"
#include "raftd/fsm/kv/jobs/job_timers.h"
#include "raftd/fsm/kv/key_methods.h"
#include "raftd/fsm/kv/locks/lock_methods.h"
#include "raftd/fsm/kv/reserved.h"
#include "raftd/fsm/kv/state_size.h"
#include "raftd/fsm/kv/store/erase_history.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/store/level.h"
#include "raftd/fsm/kv/store/long_queries.h"
#include "raftd/fsm/kv/touches.h"
#include "raftd/fsm/kv/txn_execute.h"
#include "raftd/fsm/kv/watch.h"

/*
 * A method.  A server with an older release stops when it finds an unknown
 * method in an entry.  Therefore a new command needs a new level, see
 * feature_level.h.  The level is 0 if the floor allows the command, and for
 * queries, which are not in the log.
 */
struct row {
	struct fsm_method is;
	uint32_t level;
	enum kv_method number;
	const struct kv_parser *parser;
	touches_fn *touches;
	kv_apply_fn *apply;				 /* of a command */
	uint64_t (*fingerprint)(const struct kv_args *); /* see session.h */
	/* NULL: the command grows if it reports that it stores a value */
	bool (*grows)(const struct kv_args *);
	/* NULL for long polls, see fsm_history_ops.poll and fsm_wait_ops */
	kv_query_fn *query;
};

static const struct row rows[] = {
    {{"put", FSM_COMMAND, FSM_RIGHT_TOUCHED, "key, value, {options}",
	 "bytes, bytes, {if_absent: boolean, if_rev: integer, if_value: bytes, "
	 "if_changed: boolean, append: boolean, prev: boolean, lease: integer, "
	 "ttl: integer, if_lock: bytes, if_token: integer}",
	 "store a value; options if_absent, if_rev, if_value, if_changed, "
	 "append, prev, lease, ttl, if_lock, if_token"},
	0, KV_PUT, &kvargs_key_value, touches_put, .apply = keymethods_put,
	.fingerprint = keymethods_fingerprint},
    {{"delete", FSM_COMMAND, FSM_RIGHT_TOUCHED, "key or [key, ...], {options}",
	 "bytes | array, {if_rev: integer, prev: boolean, if_lock: bytes, "
	 "if_token: integer}",
	 "remove keys in one revision; options if_rev, prev, if_lock, "
	 "if_token"},
	0, KV_DELETE, &kvargs_keys, touches_delete, .apply = keymethods_delete,
	.fingerprint = keymethods_fingerprint},
    {{"incr", FSM_COMMAND, FSM_RIGHT_TOUCHED, "key, number, {options}",
	 "bytes, integer, {if_rev: integer, if_lock: bytes, if_token: integer}",
	 "add to a decimal number, or to 0; options if_rev, if_lock, "
	 "if_token"},
	0, KV_INCR, &kvargs_increment, touches_incr, .apply = keymethods_incr,
	.fingerprint = keymethods_fingerprint},
    {{"append", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "topic, [value, ...], {options}",
	 "bytes, array, {ttl: integer, if_lock: bytes, if_token: integer, "
	 "delay: integer, attempts: integer}",
	 "add values to a topic, each under a new key; options ttl, if_lock, "
	 "if_token, delay, attempts"},
	0, KV_APPEND, &kvargs_values, touches_append,
	.apply = keymethods_append, .fingerprint = keymethods_fingerprint},
    {{"txn", FSM_COMMAND, FSM_RIGHT_TOUCHED, "{if, then, else}, {options}",
	 "{if: array, then: array, else: array}, map",
	 "compare, then execute one of two lists of operations"},
	0, KV_TXN, &txn_parser, touches_txn, .apply = keymethods_txn,
	.fingerprint = keymethods_fingerprint, .grows = quota_txn_grows},
    {{"get", FSM_QUERY, FSM_RIGHT_TOUCHED, "key, {options}",
	 "bytes, {rev: integer, read: string, max_stale: integer, "
	 "state: boolean}",
	 "the record of a key, or nil; options rev, read, max_stale, state"},
	0, KV_GET, &kvargs_one_key, touches_get, .query = keymethods_get},
    {{"list", FSM_QUERY, FSM_RIGHT_TOUCHED, "prefix, {options}",
	 "bytes, {from: bytes, to: bytes, after: bytes, limit: integer, "
	 "reverse: boolean, rev: integer, keys_only: boolean, count: boolean, "
	 "sort: string, min_mod_rev: integer, max_mod_rev: integer, "
	 "min_create_rev: integer, max_create_rev: integer, slice: boolean, "
	 "read: string, max_stale: integer}",
	 "a page of records; options from, to, after, limit, reverse, rev, "
	 "keys_only, count, sort, min_mod_rev, max_mod_rev, min_create_rev, "
	 "max_create_rev, slice, read, max_stale"},
	0, KV_LIST, &kvargs_prefix, touches_range, .query = keymethods_list},
    {{"history.compact", FSM_COMMAND, FSM_RIGHT_WRITE_ALL, "rev, {options}",
	 "integer, map", "discard the history before this revision"},
	0, KV_COMPACT, &kvargs_number, touches_nothing,
	.apply = keymethods_compact, .fingerprint = lockmethods_fingerprint},
    {{"history.erase", FSM_COMMAND, FSM_RIGHT_ADMIN, "{options}", "map",
	 "discard the whole history, and the records in stored replies"},
	0, KV_ERASE, &kvargs_nothing, touches_nothing, .apply = erase_history,
	.fingerprint = lockmethods_fingerprint},
    {{"keys.hash", FSM_QUERY, FSM_RIGHT_READ_ALL, "rev, {options}",
	 "integer, {read: string}",
	 "a digest of all records at this revision; option read"},
	0, KV_HASH, &kvargs_number, touches_nothing, .query = keymethods_hash},
    {{"keys.usage", FSM_QUERY, FSM_RIGHT_TOUCHED, "prefix, {options}",
	 "bytes, {depth: integer, separator: bytes, after: bytes, "
	 "read: string, max_stale: integer}",
	 "keys and bytes of each level below a prefix; options depth, "
	 "separator, after, read, max_stale"},
	0, KV_USAGE, &kvargs_prefix, touches_range, .query = quota_usage},
    {{"alarm.activate", FSM_COMMAND, FSM_RIGHT_ADMIN, "member, {options}",
	 "integer, map", "activate the alarm NOSPACE, which refuses new data"},
	0, KV_ALARM_ACTIVATE, &kvargs_number, touches_nothing,
	.apply = alarm_apply, .fingerprint = lockmethods_fingerprint},
    {{"alarm.deactivate", FSM_COMMAND, FSM_RIGHT_ADMIN, "member, {options}",
	 "integer, map", "deactivate the alarm NOSPACE"},
	0, KV_ALARM_DEACTIVATE, &kvargs_number, touches_nothing,
	.apply = alarm_apply, .fingerprint = lockmethods_fingerprint},
    {{"alarm.list", FSM_QUERY, FSM_RIGHT_ANY, "member, {options}",
	 "integer, {read: string}",
	 "activated alarms, beginning with this member; option read"},
	0, KV_ALARM_LIST, &kvargs_number, touches_nothing, .query = alarm_list},
    {{"clients.block", FSM_COMMAND, FSM_RIGHT_ADMIN,
	 "client, milliseconds, {options}", "bytes, integer, map",
	 "shut out a name or an address for this time; 0 lifts the block"},
	0, KV_BLOCK, &blockmethods_parser, touches_nothing,
	.apply = blockmethods_block, .fingerprint = lockmethods_fingerprint},
    {{"access.set", FSM_COMMAND, FSM_RIGHT_ADMIN, "rules, {options}",
	 "bytes, {if_rev: integer}",
	 "replace the access rules of the cluster; option if_rev"},
	FSM_LEVEL_ACCESS, KV_ACCESS, &accessmethod_parser, touches_nothing,
	.apply = accessmethod_set, .fingerprint = keymethods_fingerprint},
    {{"watch.next", FSM_WATCH, FSM_RIGHT_TOUCHED, "key, {options}",
	 "bytes, {prefix: boolean, since: integer, wait: integer, "
	 "limit: integer, offset: integer, prev: boolean}",
	 "wait for changes; options prefix, since, wait, limit, offset, prev"},
	0, KV_WATCH, &kvargs_watched, touches_watch, .query = NULL},
    {{"lease.grant", FSM_COMMAND, FSM_RIGHT_WRITE_ANY,
	 "milliseconds, {options}", "integer, {lease: integer}",
	 "create a lease that expires after this time; option lease"},
	0, KV_LEASE_GRANT, &kvargs_number, touches_nothing,
	.apply = lockmethods_lease, .fingerprint = lockmethods_fingerprint,
	.grows = quota_always_grows},
    {{"lease.renew", FSM_COMMAND, FSM_RIGHT_TOUCHED, "lease, {options}",
	 "integer | array, map", "restart the time of one or more leases"},
	0, KV_LEASE_RENEW, &kvargs_leases, touches_renewal,
	.apply = lockmethods_lease, .fingerprint = lockmethods_fingerprint},
    {{"lease.revoke", FSM_COMMAND, FSM_RIGHT_TOUCHED, "lease, {options}",
	 "integer, map", "end a lease and delete its keys"},
	0, KV_LEASE_REVOKE, &kvargs_number, touches_lease,
	.apply = lockmethods_revoke, .fingerprint = lockmethods_fingerprint},
    {{"lease.show", FSM_QUERY, FSM_RIGHT_TOUCHED, "lease, {options}",
	 "integer, map", "a lease and its keys"},
	0, KV_LEASE_SHOW, &kvargs_number, touches_lease,
	.query = lockmethods_show},
    {{"lease.list", FSM_QUERY, FSM_RIGHT_WRITE_ALL, "lease, {options}",
	 "integer, {limit: integer}",
	 "leases with higher numbers; option limit"},
	0, KV_LEASE_LIST, &kvargs_number, touches_nothing,
	.query = lockmethods_list_leases},
    {{"lock", FSM_COMMAND, FSM_RIGHT_TOUCHED, "name, {options}",
	 "bytes, {lease: integer, ttl: integer, slots: integer, "
	 "shared: boolean, queue: boolean, holder: bytes, host: bytes, "
	 "pid: integer}",
	 "take a lock, or queue for it; options lease or ttl, slots, shared, "
	 "queue, holder, host, pid"},
	0, KV_LOCK, &kvargs_one_key, touches_lock, .apply = lockmethods_lock,
	.fingerprint = lockmethods_fingerprint},
    {{"unlock", FSM_COMMAND, FSM_RIGHT_TOUCHED, "name, {options}",
	 "bytes, {lease: integer}",
	 "release a lock or leave its queue; option lease"},
	0, KV_UNLOCK, &kvargs_one_key, touches_unlock,
	.apply = lockmethods_unlock, .fingerprint = lockmethods_fingerprint},
    {{"lock.list", FSM_QUERY, FSM_RIGHT_TOUCHED, "prefix, {options}",
	 "bytes, {after: bytes, limit: integer, from_token: integer}",
	 "holders of locks; options after, limit, from_token"},
	0, KV_LOCK_LIST, &kvargs_prefix, touches_range,
	.query = lockmethods_list_locks},
    {{"lock.wait", FSM_WAIT, FSM_RIGHT_TOUCHED, "name, {options}",
	 "bytes, {lease: integer, order: integer, changed: integer, "
	 "wait: integer}",
	 "wait for a lock or for its next change; options lease, order, "
	 "changed, wait"},
	0, KV_LOCK_WAIT, &kvargs_one_key, touches_lock_wait, .query = NULL},
    {{"job.take", FSM_COMMAND, FSM_RIGHT_TOUCHED, "prefix, {options}",
	 "bytes, {claim: bytes, ttl: integer, attempts: integer, "
	 "override: boolean, max_running: integer, wait: integer, "
	 "drain: boolean}",
	 "wait for a job of a queue, and claim it; options claim, ttl, "
	 "attempts, override, max_running, wait, drain"},
	0, KV_JOB_TAKE, &kvargs_one_key, touches_queue,
	.apply = jobmethods_take, .fingerprint = jobmethods_fingerprint},
    {{"job.renew", FSM_COMMAND, FSM_RIGHT_TOUCHED, "prefix, {options}",
	 "bytes, {id: bytes, claim: bytes}",
	 "restart the time of the claim on a job; options id, claim"},
	0, KV_JOB_RENEW, &kvargs_one_key, touches_queue,
	.apply = jobmethods_renew, .fingerprint = jobmethods_fingerprint},
    {{"job.end", FSM_COMMAND, FSM_RIGHT_TOUCHED, "prefix, {options}",
	 "bytes, {id: bytes, claim: bytes, status: integer, delay: integer, "
	 "final: boolean, next: bytes, ttl: integer, attempts: integer, "
	 "override: boolean, max_running: integer}",
	 "end an attempt of a job, and take the next job; options id, claim, "
	 "status, delay, final, next, ttl, attempts, override, max_running"},
	0, KV_JOB_END, &kvargs_one_key, touches_queue, .apply = jobmethods_end,
	.fingerprint = jobmethods_fingerprint},
    {{"job.retry", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "prefix, [id, ...], {options}", "bytes, array, map",
	 "return failed jobs to their queue"},
	0, KV_JOB_RETRY, &kvargs_values, touches_queue,
	.apply = jobmethods_retry, .fingerprint = jobmethods_fingerprint},
    {{"job.queues", FSM_QUERY, FSM_RIGHT_TOUCHED, "prefix, {options}",
	 "bytes, {after: bytes, limit: integer}",
	 "job queues and their numbers of jobs; options after, limit"},
	0, KV_JOB_QUEUES, &kvargs_prefix, touches_range,
	.query = job_queues_list},
    {{"txn.read", FSM_QUERY, FSM_RIGHT_TOUCHED, "{if, then, else}, {options}",
	 "{if: array, then: array, else: array}, {read: string, "
	 "max_stale: integer}",
	 "a transaction that only reads; options read, max_stale"},
	0, KV_TXN_READ, &txn_parser, touches_txn, .query = keymethods_read_txn},
};
#define ROWS (sizeof(rows) / sizeof(rows[0]))

/* A command that occurs in logs, but that kv_method() does not offer. */
static const struct row upgrade_row = {
    .is = {.name = "streams.upgrade", .kind = FSM_COMMAND},
    .number = KV_STREAMS_UPGRADE,
    .parser = &kvargs_nothing,
    .touches = touches_nothing,
    .apply = level_upgrade_streams,
    .fingerprint = lockmethods_fingerprint};

static const struct fsm_method *
kv_method(size_t i)
{
	return i < ROWS ? &rows[i].is : NULL;
}

const char *
kv_method_name(size_t i, uint32_t *level)
{
	if (i >= ROWS)
		return NULL;
	*level = rows[i].level;
	return rows[i].is.name;
}

static const struct row *
find_row(struct mp_span name)
{
	if (name.len == 0)
		return NULL;
	for (const struct row *m = rows; m < rows + ROWS; m++)
		if (m->is.name[0] == (char)name.p[0] &&
		    mp_span_eq(name, m->is.name))
			return m;
	return mp_span_eq(name, upgrade_row.is.name) ? &upgrade_row : NULL;
}

static enum wire_status
no_method(struct mp_span name, struct wire_error *err)
{
	return kvargs_fail_for(err, WIRE_METHOD, WIRE_REASON_UNKNOWN,
	    "no such method: '%.*s'", (int)(name.len < 64 ? name.len : 64),
	    (const char *)name.p);
}

/* ---- checks ------------------------------------------------------------ */

/* Parse a request.  Set a->level to the feature level that it needs. */
static enum wire_status
read_request(const struct row *m, const struct fsm_command *c,
    struct kv_args *a, struct wire_error *err)
{
	enum wire_status st =
	    kvargs_read(m->number, m->parser, c->params, a, err);

	if (m->level > a->level)
		a->level = m->level;
	if (st == WIRE_OK && c->guard.len > 0 &&
	    guard_read(c->guard, &a->guard) < 0)
		return kvargs_fail(err, WIRE_USAGE, "the guard is invalid");
	return st;
}

static const struct row *
find_command(struct mp_span name)
{
	const struct row *m = find_row(name);

	return m != NULL && m->is.kind == FSM_COMMAND ? m : NULL;
}

static enum wire_status
kv_admit(const struct fsm_command *c, struct wire_error *err)
{
	const struct row *m = find_command(c->method);
	struct kv_args a;

	return m == NULL ? no_method(c->method, err)
			 : read_request(m, c, &a, err);
}

/* The traits that follow from the report of a request. */
struct survey {
	struct fsm_traits *traits;
	bool puts_auth;
	/* It stores a record of replicas; it stores more than a move needs. */
	bool puts_replicas, puts_more;
	const struct fsm_report *next; /* also receives the touches */
};

static void
survey_touch(void *ctx, const struct fsm_touch *t)
{
	struct survey *s = ctx;
	enum fsm_writer writer = reserved_writer(t);

	if (writer > s->traits->writer)
		s->traits->writer = writer;
	if (t->use == FSM_STORES || t->use == FSM_COMPUTES) {
		s->traits->grows = true;
		if (reserved_is_replica_set(t->name))
			s->puts_replicas = true;
		else if (!mp_span_eq(t->name, REGISTRY_LAST))
			s->puts_more = true;
	}
	if (registry_is_auth(t->name)) {
		s->traits->names_auth = true;
		s->puts_auth = t->use == FSM_STORES && t->is_simple;
	}
	fsm_report(s->next, t);
}

/*
 * Set the traits of a request.  Return true if it replaces the users of etcd
 * clients.  A full store accepts this change, so that root can lock out the
 * user who has filled the store.  The gateway limits the size of the key.
 */
static bool
survey_request(const struct row *m, const struct kv_args *a,
    struct fsm_traits *t, const struct fsm_report *report)
{
	struct survey s = {.traits = t, .next = report};

	*t = (struct fsm_traits){.txn = a->txn_size,
	    .wait_ms = a->method == KV_JOB_TAKE ? a->wait : 0,
	    .level = a->level};
	m->touches(a, &(struct fsm_report){survey_touch, &s});
	if (m->grows != NULL)
		t->grows = m->grows(a);
	/* A cluster with a full store must still replace its servers. */
	if (s.puts_replicas)
		t->grows = s.puts_more;
	return s.puts_auth;
}

/* The puts of a transaction, see only_removes_topics(). */
struct removal_survey {
	bool has_removal, has_other;
};

static void
survey_removal(void *ctx, const struct fsm_touch *t)
{
	struct removal_survey *s = ctx;
	struct mp_span topic;

	if (t->use != FSM_STORES)
		return;
	if (mp_span_eq(t->name, OWN_KEYS_REMOVALS))
		s->has_removal = true;
	else if (own_key_rest(t->name, OWN_KEYS_REMOVED).p == NULL)
		s->has_other = true;
	s->has_other |= !reserved_changes_topic(t, &topic);
}

/*
 * Return true if a request stores only the notes that remove a Kafka topic.  A
 * full store accepts them, because they are small and soon deleted.
 */
static bool
only_removes_topics(const struct row *m, const struct kv_args *a)
{
	struct removal_survey s = {false, false};

	if (m->number == KV_TXN)
		m->touches(a, &(struct fsm_report){survey_removal, &s});
	return s.has_removal && !s.has_other;
}

static enum wire_status
kv_accept(const struct fsm_command *c, struct fsm_traits *t,
    const struct fsm_report *report, struct wire_error *err)
{
	const struct row *m = find_row(c->method);
	struct kv_args a;
	enum wire_status st;

	if (m == NULL)
		return no_method(c->method, err);
	st = read_request(m, c, &a, err);
	if (st != WIRE_OK)
		return st;
	if (a.nil_condition != NULL)
		return kvargs_fail(err, WIRE_USAGE,
		    "condition %s is nil: give it a value or omit it",
		    a.nil_condition);
	if (survey_request(m, &a, t, report))
		t->grows = false;
	if (t->grows && only_removes_topics(m, &a))
		t->grows = false;
	return WIRE_OK;
}

static enum wire_status
kv_check_guard(
    struct fsm *f, const struct fsm_command *c, struct wire_error *err)
{
	const struct row *m = find_row(c->method);
	enum wire_status st;
	struct kv_args a;
	struct guard g;

	if (guard_read(c->guard, &g) < 0)
		return kvargs_fail(err, WIRE_USAGE, "the guard is invalid");
	st = check_guard_auth(f, &g, err);
	/* A method of the server has no row here, and names no lease. */
	if (m == NULL ||
	    (st == WIRE_OK && g.set_count == 0 && !g.needs_content) ||
	    read_request(m, c, &a, NULL) != WIRE_OK)
		return st;
	if (a.has.session &&
	    sessions_have_outcome(&f->sessions, a.session, a.seq))
		return WIRE_OK;
	return st != WIRE_OK ? st : check_guard_leases(f, &a, m->touches, err);
}

static enum wire_status
check_alarm(const struct fsm *f, const struct row *m, const struct kv_args *a,
    struct wire_error *err)
{
	struct fsm_traits t;

	if (!alarm_is_active(f) ||
	    (survey_request(m, a, &t, NULL) && !f->old.alarms_refuse_users) ||
	    !t.grows)
		return WIRE_OK;
	return kvargs_fail(err, WIRE_NOSPACE,
	    "a client has activated the alarm NOSPACE: use "
	    "'etcdctl alarm disarm' to allow writes again");
}

/* ---- commands ---------------------------------------------------------- */

/*
 * Trim the history, advance the time, and end expired leases and blocks.  This
 * must happen before the entry is applied.
 */
static enum wire_status
advance_time(struct fsm *f, uint64_t index, uint64_t stamp)
{
	assert(index > f->applied);
	/* Trim before any change, see kvstore_trim(). */
	kvstore_trim(f);
	f->applied = index;
	f->query_ahead = 0;
	if (stamp > f->time)
		f->time = stamp;
	if (!f->rules.unstarted && f->leases.due <= f->time &&
	    leases_expire(f) < 0)
		f->broken = true;
	if (!f->rules.unstarted && blockmethods_due(f) <= f->time &&
	    blockmethods_expire(f) < 0)
		f->broken = true;
	return f->broken ? WIRE_BUG : WIRE_OK;
}

static enum wire_status
apply_method(struct fsm *f, const struct row *m, const struct kv_args *a,
    struct mp_buf *reply, struct wire_error *err)
{
	enum wire_status st = check_guard_leases(f, a, m->touches, err);

	if (st == WIRE_OK)
		st = check_alarm(f, m, a, err);
	return st != WIRE_OK ? st : m->apply(f, a, reply, err);
}

struct session_write {
	struct fsm *f;
	const struct row *m;
	const struct kv_args *a;
};

static inline enum wire_status
apply_write(void *ctx, struct session_result *out)
{
	const struct session_write *w = ctx;
	enum wire_status st = check_guard_auth(w->f, &w->a->guard, &out->err);

	/* Do not store this refusal, so that the client can send the same write
	 * with a new guard. */
	out->is_unstored = st != WIRE_OK;
	if (st == WIRE_OK && w->a->has.if_seq)
		st = sessions_check_success(
		    &w->f->sessions, w->a->session, w->a->if_seq, &out->err);
	if (st == WIRE_OK)
		st = apply_method(w->f, w->m, w->a, out->reply, &out->err);
	out->is_unstored |= st == WIRE_NOT_APPLIED;
	out->is_cut =
	    w->m->number == KV_TXN && out->reply->len > w->a->reply_max;
	return st;
}

static enum wire_status
apply_in_session(struct fsm *f, const struct row *m, struct kv_args *a,
    session_apply_fn *apply, struct mp_buf *reply, struct wire_error *err)
{
	struct session_write w = {f, m, a};
	const struct session_args options = {
	    .given = SESSION_HAS_ID | SESSION_HAS_SEQ |
		     (a->has.since ? SESSION_HAS_SINCE : 0),
	    .session = a->session,
	    .seq = a->seq,
	    .ack = a->ack,
	    .since = a->since};

	if (reply == NULL)
		a->reply_max = SESSION_FULL_TXN_MAX;
	return sessions_apply(&f->sessions, f->time, &options,
	    m->fingerprint(a), apply, &w, reply, err);
}

static enum wire_status
apply_rules(struct fsm *f, struct mp_span params, struct wire_error *err)
{
	const bool had_timers = !f->old.no_timers;
	const enum wire_status st = level_apply(f, params, err);

	if (had_timers || f->old.no_timers || job_timers_adopt(f) == 0)
		return st;
	f->broken = true;
	return kvargs_no_memory(err);
}

static enum wire_status
begin_command(struct fsm *f, const struct fsm_command *c, struct mp_buf *reply,
    struct wire_error *err)
{
	enum wire_status st;
	const struct row *m;
	struct kv_args a;

	st = advance_time(f, c->index, c->stamp);
	if (st != WIRE_OK)
		return kvargs_no_memory(err);
	if (mp_span_eq(c->method, FSM_TICK)) {
		erase_history_tick(f);
		if (reply != NULL)
			mp_put_nil(reply);
		return WIRE_OK;
	}
	if (mp_span_eq(c->method, FSM_RULES))
		return apply_rules(f, c->params, err);
	m = find_command(c->method);
	if (m == NULL)
		return no_method(c->method, err);
	st = read_request(m, c, &a, err);
	if (st != WIRE_OK)
		return st;
	if (f->rules.unstarted)
		return kvargs_fail(
		    err, WIRE_BUSY, "the restored cluster has not started yet");
	/* This should not happen, because every version of raftd refuses to log
	 * a command until the cluster has the required level. */
	if (a.level > f->rules.level)
		return kvargs_fail(err, WIRE_USAGE,
		    "the command needs feature level %u", a.level);
	a.reply_max = SIZE_MAX;
	a.may_pause = c->may_pause;
	if (a.has.session)
		return apply_in_session(f, m, &a, apply_write, reply, err);
	st = check_guard_auth(f, &a.guard, err);
	if (st != WIRE_OK)
		return st;
	return apply_method(f, m, &a, reply, err);
}

static enum wire_status
copy_paused_reply(void *ctx, struct session_result *out)
{
	const struct session_write *w = ctx;
	const struct mp_buf *reply = &w->f->paused->reply;

	mp_put_raw(out->reply, reply->data, reply->len);
	out->is_cut = reply->len > w->a->reply_max;
	return WIRE_OK;
}

/*
 * Return the result of a paused command, and store it in its session.  The
 * session admits the command again, because no other entry came in between.
 */
static enum wire_status
end_paused(struct fsm *f, const struct fsm_command *c, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct row *m = find_command(c->method);
	struct kv_args a;
	enum wire_status st = read_request(m, c, &a, err);

	assert(st == WIRE_OK);
	a.reply_max = SIZE_MAX;
	if (a.has.session)
		st = apply_in_session(f, m, &a, copy_paused_reply, reply, err);
	else if (reply != NULL)
		mp_put_raw(reply, f->paused->reply.data, f->paused->reply.len);
	paused_end(f);
	return st;
}

static enum wire_status
continue_command(struct fsm *f, const struct fsm_command *c,
    struct mp_buf *reply, struct wire_error *err)
{
	int more;

	assert(c->index == f->applied);
	paused_show_changes(f);
	more = txn_continue(f);
	f->broken |= more < 0 || f->paused->reply.failed;
	if (more == 0 && !f->broken)
		return end_paused(f, c, reply, err);
	paused_hide_changes(f);
	return f->broken ? kvargs_no_memory(err) : WIRE_NOT_APPLIED;
}

static enum wire_status
kv_apply(struct fsm *f, const struct fsm_command *c, struct mp_buf *reply,
    struct wire_error *err)
{
	struct entry_start start;
	enum wire_status st;

	if (f->paused != NULL)
		return continue_command(f, c, reply, err);
	if (!c->may_pause || !mp_span_eq(c->method, "txn"))
		return begin_command(f, c, reply, err);
	start = (struct entry_start){paused_get_marks(f), kvstore_digest(f)};
	st = begin_command(f, c, reply, err);
	if (f->paused != NULL) {
		f->paused->start = start;
		paused_hide_changes(f);
	}
	return st;
}

static struct fsm_digest
kv_digest(const struct fsm *f)
{
	return f->paused != NULL ? f->paused->start.digest : kvstore_digest(f);
}

static uint64_t
kv_auth_rev(const struct fsm *f)
{
	return f->auth_rev;
}

static void
kv_prefetch(const struct fsm *f, const struct mp_span *payloads, unsigned count)
{
	struct mp_span keys[FSM_PREFETCH_MAX], method;
	unsigned found = 0;
	uint32_t params;

	static_assert(
	    FSM_PREFETCH_MAX <= TREE_PREFETCH_MAX, "one call is enough");
	assert(count <= FSM_PREFETCH_MAX);
	for (unsigned i = 0; i < count; i++) {
		struct mp_cur c = mp_cur_span(payloads[i]);

		if (mp_read_bytes(&c, &method) == 0 &&
		    mp_read_array(&c, &params) == 0 &&
		    mp_read_bytes(&c, &keys[found]) == 0)
			found++;
	}
	tree_prefetch(&f->tree, keys, found);
}

/* ---- queries ----------------------------------------------------------- */

static enum wire_status
kv_query(struct fsm *f, struct mp_span name, struct mp_span params,
    struct mp_buf *reply, struct wire_error *err)
{
	const struct row *m = find_row(name);
	enum wire_status st;
	struct kv_args a;

	if (m == NULL || m->query == NULL)
		return no_method(name, err);
	st = kvargs_read(m->number, m->parser, params, &a, err);
	return st != WIRE_OK ? st : m->query(f, &a, reply, err);
}

static void
kv_allow(struct fsm *f, uint64_t scans)
{
	progress_set_limit(f->progress, scans);
}

static void
kv_set_query_time(struct fsm *f, uint64_t now)
{
	f->query_ahead = now > f->time ? now - f->time : 0;
}

static uint64_t
kv_rev(const struct fsm *f)
{
	return f->rev;
}

static uint64_t
kv_applied(const struct fsm *f)
{
	return f->applied;
}

static uint64_t
kv_time(const struct fsm *f)
{
	return f->time;
}

static struct fsm_rules
kv_rules(const struct fsm *f)
{
	return f->rules;
}

static uint64_t
kv_weight(const struct fsm *f)
{
	return f->history.weight;
}

static uint64_t
kv_history_bytes(const struct fsm *f)
{
	return f->history.bytes;
}

static uint64_t
kv_last_deleted(const struct fsm *f)
{
	return f->last_deleted;
}

static struct fsm_grown
kv_longest_grown(const struct fsm *f)
{
	return f->longest_grown;
}

static uint64_t
kv_due(const struct fsm *f)
{
	const uint64_t block_due = blockmethods_due(f);

	if (f->rules.unstarted)
		return UINT64_MAX;
	return block_due < f->leases.due ? block_due : f->leases.due;
}

static void
kv_add_tables(const struct fsm *f, struct fixed_tables *list)
{
	fixed_tables_add(list, "leases", f->leases.count, f->leases.limit,
	    "delete keys that have a time to live, or revoke leases: see "
	    "'raftctl lease ls'");
	fixed_tables_add(list, "lock_places", f->locks.places, f->locks.limit,
	    "stop the clients that hold or wait for too many locks: see "
	    "'raftctl lock --list'");
}

static void
kv_count_entries(const struct fsm *f, struct fsm_entries *e)
{
	e->count[FSM_LEASES] = (int32_t)f->leases.count;
	e->count[FSM_LOCK_PLACES] = (int32_t)f->locks.places;
	e->count[FSM_REQUEST_IDS] = (int32_t)f->sessions.count[SESSION_LASTING];
}

void
kv_stat(const struct fsm *f, struct kv_stat *s)
{
	s->keys = f->keys;
	s->bytes = f->bytes;
	s->history_revs = f->rev - f->floor;
	s->history_bytes = f->history.bytes;
	s->time = f->time;
}

static enum wire_status
kv_check_txn(
    struct fsm_txn_size size, uint32_t list_max, struct wire_error *err)
{
	return txn_check_size(
	    size, list_max != 0 ? list_max : TXN_OPS_MAX, err);
}

static const struct fsm_history_ops history_ops = {
    .poll = watch_query,
    .since = kvstore_since,
    .event = watch_event,
    .floor = watch_floor,
};

static const struct fsm_watch_ops watch_ops = {
    .args = watch_args,
    .put_event = watch_put_event,
    .floor = watch_oldest,
    .resume = watch_resume,
    .skip = watch_skip,
    .weight = kv_weight,
    .keep = kvstore_set_history,
    .hold = watch_hold,
    .expire = kvstore_expire,
    .bytes = kv_history_bytes,
};

static const struct fsm_wait_ops wait_ops = {
    .answer = lockmethods_wait,
    .shorten = lockmethods_shorten_wait,
    .subject = lockmethods_wait_subject,
    .changes = locks_last_event,
    .changed = locks_event_subjects,
};

static const struct fsm_supply_ops supply_ops = {
    .find = jobmethods_supply,
    .changes = jobmethods_supply_changes,
    .next_queue = job_queues_next,
};

static const struct fsm_guard_ops guard_ops = {
    .check = kv_check_guard,
    .auth_rev = kv_auth_rev,
};

static const struct fsm_key_ops key_ops = {
    .prefetch = kv_prefetch,
    .check_txn = kv_check_txn,
    .is_paused = paused_is_active,
    .has_alarm = alarm_is_active,
    .blocks = blockmethods_get,
    .access = accessmethod_get,
    .has_expiring_replies = erase_history_has_replies,
    .longest_grown = kv_longest_grown,
    .allow = kv_allow,
    .set_query_time = kv_set_query_time,
    .visit_client_lease = lockmethods_visit_lease,
    .grants_left = lockmethods_grants_left,
};

const struct fsm_ops kv_ops = {
    .name = "kv",
    .noun = "a key-value group",
    .method = kv_method,
    .new = kvstore_new,
    .free = kvstore_free,
    .admit = kv_admit,
    .accept = kv_accept,
    .apply = kv_apply,
    .advance = advance_time,
    .query = kv_query,
    .rules = kv_rules,
    .used = quota_used,
    .ids_left = quota_ids_left,
    .digest = kv_digest,
    .rev = kv_rev,
    .applied = kv_applied,
    .time = kv_time,
    .image = kvsave_begin,
    .image_read = kvsave_read,
    .image_end = kvsave_end,
    .save = kvsave_all,
    .load = kvload,
    .due = kv_due,
    .last_deleted = kv_last_deleted,
    .add_tables = kv_add_tables,
    .count_entries = kv_count_entries,
    .history = &history_ops,
    .watch = &watch_ops,
    .waits = &wait_ops,
    .supply = &supply_ops,
    .guards = &guard_ops,
    .keys = &key_ops,
};
