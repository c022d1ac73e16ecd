/*
 * check_storage.c - check the records that servers write to storage and read
 * after a restart.
 */
#include <inttypes.h>
#include <stdio.h>

#include "raftd/host/base/host_state.h"
#include "raftwal/log/record.h"
#include "tests/sim/check_state.h"
#include "tests/sim/small_tables.h"
#include "tests/sim/stream_clients.h"

void
check_init(struct sim *sim)
{
	struct checker *c = nonnull(calloc(1, sizeof(*c)));

	for (unsigned i = 0; i < SIM_SERVERS_MAX; i++)
		c->shadow[i].pending_end = &c->shadow[i].pending;
	c->model = model_new();
	small_tables_set(&sim->conf, model_locks(c->model));
	c->topics = topics_new(sim->conf.keep_ms);
	sim->checker = c;
}

static void
remove_pending(struct shadow *sh)
{
	struct pending *p = sh->pending;

	sh->pending = p->next;
	if (sh->pending == NULL)
		sh->pending_end = &sh->pending;
	free(p->term);
	free(p->hard);
	free(p);
}

void
check_free(struct checker *c)
{
	if (c == NULL)
		return;
	for (uint64_t i = 0; i < c->at_cap; i++) {
		struct entry *e, *next;

		for (e = c->at[i]; e != NULL; e = next) {
			next = e->next;
			free(e->payload);
			free(e->config);
			free(e);
		}
	}
	for (unsigned i = 0; i < SIM_SERVERS_MAX; i++) {
		while (c->shadow[i].pending != NULL)
			remove_pending(&c->shadow[i]);
		free(c->shadow[i].log.term);
		free(c->shadow[i].durable.term);
		free(c->shadow[i].votes);
		free(c->shadow[i].config);
	}
	free(c->at);
	free(c->committed.term);
	free(c->digest);
	free(c->leader);
	model_free(c->model);
	topics_free(c->topics);
	free(c);
}

uint64_t
check_committed(const struct sim *sim)
{
	return sim->checker->committed.last;
}

const struct model *
check_model(const struct sim *sim)
{
	return sim->checker->model;
}

struct topics *
check_topics(const struct sim *sim)
{
	return sim->checker->topics;
}

uint64_t
check_key_op(const struct sim *sim, unsigned key)
{
	return model_key_op(sim->checker->model, key);
}

/* ---- writes to storage -------------------------------------------------- */

/* Return the operation that is named in the command of an entry, or 0. */
static uint64_t
operation_of(const struct sim *sim, const struct record *r)
{
	struct model_command cmd = {0, false};
	struct topics_command by;

	if (sim->conf.streams == 0) {
		model_parse(r->payload, r->len, &cmd);
		return cmd.op;
	}
	topics_parse(r->payload, r->len, &by);
	return by.op != 0 ? by.op : streams_sim_op(sim, by.client, by.seq);
}

/*
 * Record a written entry.  Log matching: all entries with the same index and
 * term are identical, and so are their predecessors.
 */
static void
add_entry(struct server *s, const struct record *r, uint64_t prev_term)
{
	struct checker *c = s->sim->checker;
	struct entry *e = entry_find(c, r->index, r->term);
	uint32_t crc;

	/* The checksum is the first field of the record header, which precedes
	 * payload. */
	memcpy(&crc, r->payload - RECORD_HEADER_LEN, sizeof(crc));
	if (e != NULL) {
		if (e->crc != crc || e->len != r->len)
			sim_fail(s->sim,
			    "log matching: s%u writes a different entry "
			    "%" PRIu64 " of term %" PRIu64,
			    s->number + 1, r->index, r->term);
		else if (e->prev_term != prev_term)
			sim_fail(s->sim,
			    "log matching: the entry before entry %" PRIu64 " "
			    "of term %" PRIu64 " on s%u has term %" PRIu64 ", "
			    "on another server term %" PRIu64,
			    r->index, r->term, s->number + 1, prev_term,
			    e->prev_term);
		return;
	}
	e = nonnull(calloc(1, sizeof(*e)));
	e->term = r->term;
	e->prev_term = prev_term;
	e->stamp = r->stamp;
	e->crc = crc;
	e->len = r->len;
	e->kind = (uint8_t)r->kind;
	if (r->kind == RECORD_COMMAND) {
		if (sim_is_alone(s->sim))
			e->op = operation_of(s->sim, r);
		e->payload = nonnull(malloc(r->len + 1));
		memcpy(e->payload, r->payload, r->len);
	} else if (r->kind == RECORD_CONFIG) {
		e->config = configs_read(s->sim, r->payload, r->len);
	}
	c->at = grow_array(c->at, &c->at_cap, r->index, sizeof(c->at[0]));
	if (c->at[r->index] != NULL)
		mark(MARK_LOG_CONFLICT);
	e->next = c->at[r->index];
	c->at[r->index] = e;
	if (r->index > c->last)
		c->last = r->index;
}

static void
add_pending_entry(struct server *s, struct pending *p, const struct record *r)
{
	struct shadow *sh = shadow_of(s);
	uint64_t n, known;

	if (p->last < p->first || r->index < p->first) {
		p->first = r->index;
		p->last = r->index - 1;
	}
	if (r->index <= sh->log.last)
		mark(MARK_LOG_TRUNCATED);
	/* One job may contain entries of two leaders, if the new leader's
	 * entries arrive before the old ones are submitted. */
	if (r->index <= p->last)
		p->last = r->index - 1;
	if (r->index != p->last + 1 || r->index > sh->log.last + 1) {
		sim_fail(s->sim,
		    "s%u writes entry %" PRIu64 " after entry %" PRIu64,
		    s->number + 1, r->index, sh->log.last);
		return;
	}
	/* The server must not write its committed entries again.  But while
	 * records wait for storage, the other servers may commit them or
	 * replace them. */
	known = terms_at(&s->sim->checker->committed, r->index);
	if (r->index <= sh->commit && known != 0 &&
	    terms_at(&sh->log, r->index) == known) {
		sim_fail(s->sim, "s%u %s its committed entry %" PRIu64,
		    s->number + 1, r->term != known ? "replaces" : "rewrites",
		    r->index);
		return;
	}
	add_entry(s, r, terms_at(&sh->log, r->index - 1));
	terms_set(&sh->log, r->index, r->term);
	configs_written(s, r->index, r->term);
	n = r->index - p->first;
	if ((n & (n - 1)) == 0) /* double the size at each power of two */
		p->term = nonnull(realloc(
		    p->term, (n == 0 ? 1 : n * 2) * sizeof(p->term[0])));
	p->term[n] = r->term;
	p->last = r->index;
}

static uint64_t
get_u64(const uint8_t *p)
{
	uint64_t x;

	memcpy(&x, p, sizeof(x));
	return x;
}

/*
 * Handle a snapshot that replaces the log.  Its file is already durable.  A
 * restart would therefore use it, even if this job and earlier ones are lost.
 * Up to the index of the snapshot, the log equals the committed entries.
 */
static void
install_snapshot(struct server *s, struct pending *p, const struct record *r)
{
	struct checker *c = s->sim->checker;
	struct shadow *sh = shadow_of(s);
	uint64_t prev = get_u64(r->payload);
	uint64_t kept = sh->commit < sh->log.last ? sh->commit : sh->log.last;

	/* The commit index may have advanced while the record waited for
	 * storage. */
	if (prev > c->committed.last || prev < kept ||
	    terms_at(&c->committed, prev) != r->term) {
		sim_fail(s->sim,
		    "s%u installs a snapshot of index %" PRIu64 " and term "
		    "%" PRIu64 ", the commit index is %" PRIu64 ", its own is "
		    "%" PRIu64,
		    s->number + 1, prev, r->term, c->committed.last,
		    sh->commit);
		return;
	}
	mark(MARK_SNAPSHOT_INSTALLED);
	for (struct pending *q = sh->pending; q != NULL; q = q->next) {
		q->first = 1;
		q->last = 0;
	}
	p->first = 1;
	p->last = 0;
	sh->log.last = sh->durable.last = 0;
	for (uint64_t i = 1; i <= prev; i++) {
		terms_set(&sh->log, i, terms_at(&c->committed, i));
		terms_set(&sh->durable, i, terms_at(&c->committed, i));
	}
	configs_rebuild(s);
}

static void
add_pending_record(struct server *s, struct pending *p, const struct record *r)
{
	if (record_is_entry(r->kind)) {
		add_pending_entry(s, p, r);
	} else if (r->kind == RECORD_RESET && r->len >= 8) {
		install_snapshot(s, p, r);
	} else if (r->kind == RECORD_STATE && r->len >= 8) {
		p->hard = nonnull(
		    realloc(p->hard, (p->hard_count + 1) * sizeof(p->hard[0])));
		p->hard[p->hard_count++] =
		    (struct raft_hard){r->term, get_u64(r->payload)};
	}
}

void
check_submitted(struct server *s, const struct job *job)
{
	struct shadow *sh = shadow_of(s);
	struct pending *p;

	if (!server_is_checked(s))
		return;
	/* Avoid calloc(), which bypasses the fast path of glibc's allocator. */
	p = nonnull(malloc(sizeof(*p)));
	*p = (struct pending){.seq = job->seq, .first = 1};
	*sh->pending_end = p;
	sh->pending_end = &p->next;
	for (int i = 0; i < job->iovcnt && !s->sim->failed; i++) {
		const uint8_t *data = job->iov[i].iov_base;
		size_t len = job->iov[i].iov_len;

		while (len > 0) {
			struct record r;
			size_t n = record_read(data, len, &r);

			if (n == 0) {
				sim_fail(s->sim,
				    "s%u writes an invalid log record",
				    s->number + 1);
				return;
			}
			if (r.group == s->sim->group)
				add_pending_record(s, p, &r);
			data += n;
			len -= n;
		}
	}
}

static void
set_durable_vote(struct shadow *sh, uint64_t term, uint64_t vote)
{
	sh->durable_term = term;
	sh->durable_vote = vote;
	if (term > TERM_MAX)
		return;
	sh->votes =
	    grow_array(sh->votes, &sh->votes_cap, term, sizeof(*sh->votes));
	sh->votes[term] = vote;
}

/* Add the first pending job to the durable state. */
static void
apply_pending(struct shadow *sh)
{
	const struct pending *p = sh->pending;

	for (uint64_t i = p->first; i <= p->last; i++)
		terms_set(&sh->durable, i, p->term[i - p->first]);
	for (unsigned i = 0; i < p->hard_count; i++)
		set_durable_vote(sh, p->hard[i].term, p->hard[i].vote);
	remove_pending(sh);
}

void
check_synced(struct server *s, const struct job *job)
{
	struct shadow *sh = shadow_of(s);

	if (!server_is_checked(s))
		return;
	if (sh->pending == NULL || sh->pending->seq != job->seq) {
		sim_fail(s->sim, "s%u: storage jobs complete out of order",
		    s->number + 1);
		return;
	}
	apply_pending(sh);
}

void
check_disk_replaced(struct server *s)
{
	struct shadow *sh = shadow_of(s);

	while (sh->pending != NULL)
		remove_pending(sh);
	sh->durable.last = 0;
	sh->durable_term = sh->durable_vote = 0;
	s->replaced = true;
}

/* ---- recovery ----------------------------------------------------------- */

static bool
log_equals(const struct raft *core, const struct raft_status *st,
    const struct terms *log)
{
	if (st->last != log->last)
		return false;
	for (uint64_t i = log->last; i >= st->first && i > 0; i--)
		if (raft_term_at(core, i) != log->term[i])
			return false;
	return true;
}

/*
 * Check that the server read back all durable data.  In addition, it may have
 * read the first ones of the batches that were not durable yet.
 */
void
check_started(struct server *s)
{
	struct shadow *sh = shadow_of(s);
	const struct raft *core = host_core(s->host, s->sim->group);
	struct raft_status st;
	bool equal, snapshot;

	if (!server_is_checked(s) || !server_status(s, &st))
		return;
	/*
	 * A snapshot may become durable before the entries that it contains.
	 * Then it replaces the log.  It also replaces the log if its last entry
	 * has another term than the log at that index: the rest of the log was
	 * never committed.  A stream group starts with its old base until it
	 * has saved the new one.
	 */
	snapshot =
	    st.first > 1 &&
	    (st.last + 1 == st.first || st.last == s->host->records.log_from) &&
	    (st.last >= sh->durable.last ||
		sh->durable.term[st.last] < raft_term_at(core, st.last));
	for (;;) {
		/* A hard state that was written ahead must not be older. */
		bool ahead = server_wrote_ahead(s, st.hard) &&
			     (st.hard.term > sh->durable_term ||
				 (st.hard.term == sh->durable_term &&
				     sh->durable_vote == 0));

		equal = ((st.hard.term == sh->durable_term &&
			     st.hard.vote == sh->durable_vote) ||
			    ahead ||
			    (snapshot && st.hard.vote == 0 &&
				st.hard.term > sh->durable_term)) &&
			(snapshot || log_equals(core, &st, &sh->durable));
		if (equal || sh->pending == NULL)
			break;
		apply_pending(sh);
		mark(MARK_RECOVERED_UNSYNCED);
	}
	/* On its first start, a server creates the initial state itself. */
	if (!equal && !s->damaged && !s->unchecked && sh->durable.last > 0) {
		sim_fail(s->sim,
		    "recovery: s%u restarts with term %" PRIu64 " vote "
		    "%" PRIu64 " last %" PRIu64 ", durable were term "
		    "%" PRIu64 " vote %" PRIu64 " last %" PRIu64,
		    s->number + 1, st.hard.term, st.hard.vote, st.last,
		    sh->durable_term, sh->durable_vote, sh->durable.last);
		return;
	}
	if (sh->pending != NULL)
		mark(MARK_RECOVERED_TORN);
	while (sh->pending != NULL)
		remove_pending(sh);
	sh->log.last = sh->durable.last = 0;
	for (uint64_t i = 1; i <= st.last; i++) {
		uint64_t term = raft_term_at(core, i);

		if (i < st.first)
			term = terms_at(&s->sim->checker->committed, i);
		terms_set(&sh->log, i, term);
		terms_set(&sh->durable, i, term);
	}
	configs_rebuild(s);
	if (st.first > 1)
		mark(MARK_SNAPSHOT_BEGUN_WITH);
	if (st.config.joint)
		mark(MARK_JOINT_RESTARTED);
	if (st.config_index > s->sim->checker->config_index)
		mark(MARK_CONFIG_RESTARTED);
	if (st.learner)
		mark(MARK_LEARNER_RESTARTED);
	set_durable_vote(sh, st.hard.term, st.hard.vote);
	if (sh->hard.term > st.hard.term)
		mark(MARK_RECOVERED_OLDER_TERM);
	sh->hard = st.hard;
	sh->commit = sh->applied = 0;
	sh->role = RAFT_FOLLOWER;
	sh->in_force = st.config;
}
