/*
 * quiet_days.c - weeks without writes at the end of a run.
 */
#include "tests/sim/quiet_days.h"

#include <inttypes.h>
#include <stdarg.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/frame.h"
#include "raftd/host/base/base.h"
#include "raftd/host/records/copies/erase_records.h"
#include "raftd/host/replicate/replicate.h"
#include "tests/sim/sim_clients.h"
#include "tests/sim/sim_server.h"
#include "tests/unit/keys/kvtext.h"

#define LAPSE_MS (QUIET_DAY_MS / 3)
#define LIFE_MS (3 * QUIET_DAY_MS) /* of the lease and of the record */
#define BLOCK_MS (2 * QUIET_DAY_MS)
#define SECRET "quiet-secret"
#define LEADER_TIMEOUTS 30
#define ERASE_SECONDS 120 /* for the steps of a cleaning that follow timers */
#define ERASE_JOBS 100	  /* of the disk, mostly to delete one file each */
#define SEGMENT_LEN_MAX (64u << 20)

struct quiet {
	struct sim *sim;
	struct prng prng;
	/* A request has failed, or no leader was elected.  The remaining faults
	 * can cause that, so the weeks end without a verdict. */
	bool is_given_up;
	uint32_t msgid;
	bool has_reply;
	struct mp_buf reply;
	struct mp_map result;
	uint64_t since, lease;
	uint64_t lapsed_ms, lost_ms;
	bool has_block;
	bool has_late_copies; /* because of min-insync or a lost member */
};

bool
quiet_allows(const struct event *ev)
{
	return ev->type < EV_CLIENT || ev->type == EV_UNDO;
}

static bool
is_over(const struct quiet *q)
{
	return q->is_given_up || q->sim->failed;
}

static void
run_for(struct quiet *q, uint64_t ns)
{
	struct sim *sim = q->sim;
	const uint64_t end = sim->now + ns;

	sim_schedule(sim, ns, EV_PHASE, 0, PHASE_QUIET, 0);
	while (!sim->failed && sim->now < end && sim_step(sim))
		;
}

/* Return a ready leader that has applied its whole log, or NULL. */
static struct server *
await_leader(struct quiet *q)
{
	const struct swarm *c = &q->sim->conf;
	const uint64_t end =
	    q->sim->now + LEADER_TIMEOUTS * c->election_us * SIM_US;

	while (!is_over(q)) {
		struct server *s;

		run_for(q, c->heartbeat_us * SIM_US);
		s = server_leader(q->sim);
		if (sim_has_ready_leader(q->sim) && !s->stopping &&
		    s->host->applied == s->host->log.last)
			return s;
		q->is_given_up = q->sim->now > end;
	}
	return NULL;
}

/* ---- requests ------------------------------------------------------------ */

void
quiet_reply(struct sim *sim, const struct piece *pieces, unsigned count)
{
	struct quiet *q = sim->quiet;

	mp_buf_reset(&q->reply);
	for (unsigned i = 0; i < count; i++)
		mp_put_raw(&q->reply, pieces[i].p, pieces[i].len);
	q->has_reply = true;
}

static enum wire_status
read_reply(struct quiet *q)
{
	struct wire_error e = {.status = WIRE_UNKNOWN};
	struct mp_cur cur;
	struct frame f;

	if (!q->has_reply || frame_parse(q->reply.data, q->reply.len, &f) < 0)
		return WIRE_UNKNOWN;
	cur = mp_cur_span(f.error);
	if (mp_peek(&cur) != MP_NIL) {
		wire_read_error(f.error, &e);
		return e.status;
	}
	cur = mp_cur_span(f.result);
	return mp_read_mapping(&cur, &q->result) == 0 ? WIRE_OK : WIRE_ABSENT;
}

/* Call a server, with params as in kvtext.h. */
static enum wire_status
call_server(
    struct quiet *q, struct server *s, const char *method, const char *params)
{
	enum wire_status status;
	struct mp_buf b = {0};

	frame_put_request(&b, ++q->msgid, method);
	kvtext_pack(&b, params);
	q->has_reply = false;
	(void)conn_send_request(s, conn_name(CONN_QUIET, 0, 0), &b);
	mp_buf_release(&b);
	for (int i = 0; i < 100 && !q->has_reply && !is_over(q); i++)
		run_for(q, q->sim->conf.heartbeat_us * SIM_US);
	status = read_reply(q);
	sim_log(q->sim, "quiet: %s %s: status %d", method, params, status);
	return status;
}

/*
 * Call the leader in the same way.  Return true after success, and
 * false after the error `allowed`.  Give up after any other error.
 */
static __attribute__((format(printf, 4, 5))) bool
call(struct quiet *q, enum wire_status allowed, const char *method,
    const char *fmt, ...)
{
	struct server *s = await_leader(q);
	enum wire_status status;
	char params[256];
	va_list ap;

	if (s == NULL)
		return false;
	va_start(ap, fmt);
	(void)vsnprintf(params, sizeof(params), fmt, ap);
	va_end(ap);
	status = call_server(q, s, method, params);
	q->is_given_up |= status != WIRE_OK && status != allowed;
	return status == WIRE_OK;
}

static bool
is_true(const struct quiet *q, const char *key)
{
	bool value = false;

	return mp_opt_bool(&q->result, key, &value) == 0 && value;
}

static bool
reply_has(const struct quiet *q, const char *text)
{
	return memmem(q->reply.data, q->reply.len, text, strlen(text)) != NULL;
}

/* Set a mark if the condition is true, and otherwise fail. */
static void
expect(struct quiet *q, bool condition, enum mark m)
{
	if (is_over(q))
		return;
	if (condition)
		mark(m);
	else
		sim_fail(q->sim, "after %" PRIu64 " quiet hours: missed %s",
		    q->lapsed_ms / 3600000, mark_name(m));
}

/* ---- what expires -------------------------------------------------------- */

static bool
write_in_session(struct quiet *q)
{
	return call(q, WIRE_SESSION, "append",
	    "[`quiet-kept`,[`v`],{'session':'quiet','seq':1,'since':%" PRIu64
	    "}]",
	    q->since);
}

static bool
write_with_id(struct quiet *q)
{
	return call(q, WIRE_OK, "append",
	    "[`quiet-kept`,[`w`],{'session':'quiet-id','seq':1}]");
}

static bool
produce(struct quiet *q, unsigned seq)
{
	return call(q, WIRE_OK, "stream.append",
	    "[`quiet-kept`,0,`batch`,{'count':1,'producer':77,'epoch':0,"
	    "'seq':%u}]",
	    seq);
}

static void
store_keys(struct quiet *q)
{
	(void)call(q, WIRE_OK, "put", "[`quiet`,`" SECRET "`]");
	(void)call(q, WIRE_OK, "delete", "[`quiet`]");
	if (call(q, WIRE_OK, "lease.grant", "[%" PRIu64 "]", LIFE_MS))
		(void)mp_get_u64(&q->result, "lease", &q->lease);
	if (!is_over(q) && await_leader(q) != NULL)
		q->has_block = call(q, WIRE_OK, "clients.block",
		    "[`cn:quiet`,%" PRIu64 "]", BLOCK_MS);
}

static void
store_records(struct quiet *q)
{
	(void)call(q, WIRE_OK, "stream.create",
	    "[`quiet`,[0],{'retention_ms':%" PRIu64 "}]", LIFE_MS);
	(void)call(q, WIRE_OK, "append", "[`quiet`,[`" SECRET "`]]");
	(void)call(q, WIRE_OK, "stream.commit",
	    "[`quiet`,[[`quiet-kept`,0,1,`position`]]]");
	(void)produce(q, 0);
	(void)produce(q, 1);
	/* Without a pending deadline, each restart would lose days. */
	(void)call(q, WIRE_OK, "stream.create",
	    "[`quiet-open`,[0],{'retention_ms':%" PRIu64 "}]", 100 * LIFE_MS);
	(void)call(q, WIRE_OK, "stream.append",
	    "[`quiet-open`,0,`batch`,{'count':1,'owner':`quiet`,"
	    "'transaction':1,'timeout_ms':%" PRIu64 "}]",
	    QUIET_DAY_MS);
}

/* Return true if the lease or the record still exists. */
static bool
is_alive(struct quiet *q)
{
	if (q->sim->conf.streams == 0)
		return call(
		    q, WIRE_ABSENT, "lease.show", "[%" PRIu64 "]", q->lease);
	return call(q, WIRE_ABSENT, "stream.read", "[`quiet`,0,0]") &&
	       reply_has(q, SECRET);
}

/* Check the lease or the record.  Return true if it has expired. */
static bool
check_life(struct quiet *q)
{
	const bool lives = is_alive(q);

	if (!lives && !is_over(q) && q->lapsed_ms < LIFE_MS)
		sim_fail(q->sim,
		    "a lease or a record of three days has expired after "
		    "%" PRIu64 " quiet hours",
		    q->lapsed_ms / 3600000);
	else if (!lives || q->lapsed_ms > LIFE_MS + q->lost_ms)
		expect(q, !lives,
		    q->sim->conf.streams != 0 ? MARK_QUIET_RETENTION
					      : MARK_QUIET_LEASE);
	return !lives;
}

/* Check that a block lasts through restarts, and ends without a request. */
static void
check_block(struct quiet *q)
{
	q->has_block = call(q, WIRE_ABSENT, "get", "[`" REGISTRY_BLOCKS "`]");
	if (!q->has_block && !is_over(q) && q->lapsed_ms < BLOCK_MS)
		sim_fail(q->sim,
		    "a block of two days has ended after %" PRIu64
		    " quiet hours",
		    q->lapsed_ms / 3600000);
	else if (!q->has_block || q->lapsed_ms > BLOCK_MS + q->lost_ms)
		expect(q, !q->has_block, MARK_QUIET_BLOCK);
}

static void
check_records(struct quiet *q)
{
	bool ok = call(q, WIRE_OK, "stream.overdue", "[`quiet`]");

	expect(q, ok && reply_has(q, "transaction"), MARK_QUIET_TRANSACTION);
	ok = call(q, WIRE_OK, "stream.positions", "[`quiet`]");
	expect(q, ok && !reply_has(q, "quiet-kept"), MARK_QUIET_POSITION);
	/* The group may have forgotten the producer, but must not append. */
	ok = produce(q, 1);
	expect(q, ok && (is_true(q, "duplicate") || !is_true(q, "succeeded")),
	    MARK_QUIET_PRODUCER);
}

/* ---- files --------------------------------------------------------------- */

struct search {
	struct disk *disk;
	const char *dir;
	bool is_found;
};

static int
search_file(void *arg, const char *name)
{
	struct search *s = arg;
	char path[2 * SIMDISK_PATH_MAX];
	uint8_t *data;
	size_t len;

	(void)snprintf(path, sizeof(path), "%s/%s", s->dir, name);
	if (disk_read_file(s->disk, path, SEGMENT_LEN_MAX, &data, &len) < 0)
		return 0;
	s->is_found |= memmem(data, len, SECRET, strlen(SECRET)) != NULL;
	free(data);
	return 0;
}

static bool
has_secret_in(struct server *s, const char *dir)
{
	struct search search = {simdisk_disk(s->disk), dir, false};

	(void)search.disk->ops->list(
	    search.disk->ctx, dir, search_file, &search);
	return search.is_found;
}

/* An archive of a key-value group may keep the secret. */
static bool
has_secret_in_log(const struct quiet *q, struct server *s)
{
	return has_secret_in(s, "wal") ||
	       (q->sim->conf.streams != 0 && has_secret_in(s, "archive/wal"));
}

static bool
is_healthy_member(const struct quiet *q, const struct server *s)
{
	const struct server *leader = server_leader(q->sim);

	return server_is_up(s) && (q->sim->quorum >> s->number & 1) != 0 &&
	       !s->damaged && !s->unchecked && !s->removed &&
	       (leader == NULL || s->host->st.leader == leader->id);
}

/* Return true if a healthy member has the secret. */
static bool
has_secret(struct quiet *q)
{
	for (unsigned i = 0; i < q->sim->server_count; i++) {
		struct server *s = q->sim->server[i];

		if (is_healthy_member(q, s) && has_secret_in_log(q, s))
			return true;
	}
	return false;
}

/* ---- time ---------------------------------------------------------------- */

static void
lapse(struct quiet *q)
{
	for (unsigned i = 0; i < q->sim->server_count; i++) {
		struct server *s = q->sim->server[i];

		s->wall_ms += LAPSE_MS;
		if (server_is_up(s))
			s->host->clock.steady_ns += LAPSE_MS * SIM_MS;
		server_wake(s);
	}
	q->lapsed_ms += LAPSE_MS;
}

/* Sometimes restart a member of the quorum, and wait until it runs again. */
static void
restart_one(struct quiet *q)
{
	struct server *s = conn_choose_server(q->sim, &q->prng, q->sim->quorum);
	const uint64_t n = prng_below(&q->prng, 16);
	uint64_t starts;

	if (s == NULL || s->removed || s->damaged || n > 1)
		return;
	starts = s->starts;
	mark(n == 0 ? MARK_QUIET_STOP : MARK_QUIET_CRASH);
	if (n == 0) {
		server_stop(s);
	} else {
		server_crash(s, prng_below(&q->prng, 2) == 0, false);
		server_start_in(s, SIM_MS);
	}
	for (int i = 0; i < 100 && s->starts == starts; i++)
		run_for(q, q->sim->conf.heartbeat_us * SIM_US);
}

/*
 * A restart can raise min-insync above the number of voters.
 * EXCUSE: "also stay while .Cm min-insync refuses writes"
 */
static bool
refuses_copies(const struct quiet *q)
{
	const struct server *leader = server_leader(q->sim);

	return q->sim->conf.streams != 0 && leader != NULL &&
	       !members_enough_in_sync(leader->host);
}

/* Return true if the copies wait for a member that stays down or cut off. */
static bool
awaits_lost_member(const struct quiet *q)
{
	const struct server *leader = server_leader(q->sim);
	uint64_t id;

	if (leader == NULL || !retain_lacks_room(leader->host, &id))
		return false;
	for (unsigned i = 0; i < q->sim->server_count; i++)
		if (q->sim->server[i]->id == id &&
		    is_healthy_member(q, q->sim->server[i]))
			return false;
	return true;
}

/* Give the steps of a cleaning the seconds that their timers need. */
static void
await_cleaning(struct quiet *q)
{
	for (int n = 0; n < ERASE_SECONDS && !is_over(q); n++) {
		bool is_busy = false;

		for (unsigned i = 0; i < q->sim->server_count; i++) {
			const struct server *s = q->sim->server[i];

			is_busy |= server_is_up(s) && !s->removed &&
				   (q->sim->quorum >> i & 1) != 0 &&
				   s->host->records.erase.step != ERASE_WAIT;
		}
		if (!is_busy)
			return;
		run_for(q, SIM_S);
	}
	q->has_late_copies |= refuses_copies(q) || awaits_lost_member(q);
}

static void
pass_days(struct quiet *q, uint64_t days)
{
	bool has_expired = false;

	while (q->lapsed_ms < days * QUIET_DAY_MS && await_leader(q) != NULL) {
		const uint64_t term = server_leader(q->sim)->host->hard.term;
		const struct server *s;

		lapse(q);
		s = await_leader(q);
		/* A new leader may have been down during the lapse. */
		if (s != NULL && s->host->hard.term != term)
			q->lost_ms += LAPSE_MS;
		if (!has_expired)
			has_expired = check_life(q);
		if (q->has_block)
			check_block(q);
		await_cleaning(q);
		restart_one(q);
	}
}

/* ---- an ordered erasure -------------------------------------------------- */

/* Leave the secret in a stored reply, or in trimmed and aborted records. */
static void
hide_secret(struct quiet *q)
{
	if (q->sim->conf.streams != 0) {
		(void)call(q, WIRE_OK, "append",
		    "[`quiet-trimmed`,[`" SECRET "`,`live-record`]]");
		(void)call(q, WIRE_OK, "stream.trim", "[`quiet-trimmed`,0,1]");
		(void)call(q, WIRE_OK, "stream.append",
		    "[`quiet-trimmed`,0,`" SECRET "`,{'owner':`quiet`,"
		    "'transaction':1,'timeout_ms':600000}]");
		(void)call(q, WIRE_OK, "stream.end", "[`quiet`,1,{}]");
		return;
	}
	(void)call(q, WIRE_OK, "put", "[`ordered`,`" SECRET "`]");
	(void)call(q, WIRE_OK, "delete",
	    "[`ordered`,{'prev':true,'session':'ordered','seq':1}]");
	(void)call(q, WIRE_OK, "history.erase", "[{}]");
}

static int
search_state(void *is_found, struct snap_reader *r)
{
	struct mp_buf state = {0};
	uint8_t piece[4096];
	int64_t n;

	while ((n = snap_read_some(r, piece, sizeof(piece))) > 0)
		mp_put_raw(&state, piece, (size_t)n);
	*(bool *)is_found |=
	    state.len > 0 &&
	    memmem(state.data, state.len, SECRET, strlen(SECRET)) != NULL;
	mp_buf_release(&state);
	return (int)n;
}

static bool
has_secret_in_snapshots(struct server *s)
{
	bool is_found = false;

	for (unsigned i = 0; i < s->host->records.count; i++)
		(void)snap_load(simdisk_disk(s->disk),
		    s->host->records.held[i].file.path, search_state, &is_found,
		    NULL, NULL, NULL);
	return is_found;
}

/* Order the erasure on each member.  Return true if all have confirmed it. */
static bool
poll_members(struct quiet *q, uint64_t index)
{
	bool is_confirmed = true;
	char params[32];

	(void)snprintf(params, sizeof(params), "[%" PRIu64 "]", index);
	for (unsigned i = 0; i < q->sim->server_count; i++) {
		struct server *s = q->sim->server[i];

		if (!is_healthy_member(q, s)) {
			/* The others need it if it is the leader. */
			if (server_is_up(s))
				(void)call_server(q, s, "erase", params);
			continue;
		}
		if (call_server(q, s, "erase", params) != WIRE_OK ||
		    !is_true(q, "erased") || is_true(q, "aborted"))
			is_confirmed = false;
		else if (server_is_up(s) && (has_secret_in_log(q, s) ||
						has_secret_in_snapshots(s)))
			sim_fail(q->sim,
			    "server %" PRIu64 " confirms an erasure, but still "
			    "has the data",
			    s->id);
	}
	return is_confirmed;
}

/* Follow `raftctl erase`, while members restart. */
static void
order_erasure(struct quiet *q)
{
	const uint64_t seconds =
	    ERASE_SECONDS + ERASE_JOBS * q->sim->conf.slow_disk_us / 1000000;
	const struct server *leader;
	bool is_confirmed = false;
	uint64_t index;

	hide_secret(q);
	if ((leader = await_leader(q)) == NULL)
		return;
	index = leader->host->applied;
	for (uint64_t n = 0; n < seconds && !is_confirmed && !is_over(q); n++) {
		is_confirmed = poll_members(q, index);
		if (n < 4)
			restart_one(q);
		run_for(q, SIM_S);
	}
	if (await_leader(q) != NULL && !awaits_lost_member(q) &&
	    !refuses_copies(q))
		expect(q, is_confirmed, MARK_QUIET_ORDER_ERASED);
	if (q->sim->conf.streams != 0 &&
	    call(q, WIRE_OK, "stream.read", "[`quiet-trimmed`,0,1]") &&
	    !reply_has(q, "live-record"))
		sim_fail(q->sim, "an erasure has damaged a live record");
}

/* ---- the weeks ----------------------------------------------------------- */

static void
run_weeks(struct quiet *q)
{
	const bool streams = q->sim->conf.streams != 0;
	const struct server *s = await_leader(q);
	bool ok;

	if (s == NULL)
		return;
	q->since = host_replicated_now(s->host);
	q->is_given_up = !write_in_session(q) || !write_with_id(q);
	if (streams)
		store_records(q);
	else
		store_keys(q);
	pass_days(q, streams ? q->sim->conf.quiet_days
			     : q->sim->conf.quiet_days / 4 + 1);
	/* Each leader that has lost a lapse delays the expiry. */
	q->is_given_up |= q->lost_ms > QUIET_DAY_MS;
	(void)await_leader(q);
	await_cleaning(q);
	if (q->sim->conf.snapshot_entries != 0 && !awaits_lost_member(q) &&
	    !q->has_late_copies)
		expect(q, !has_secret(q),
		    streams ? MARK_QUIET_RECORD_ERASED : MARK_QUIET_KEY_ERASED);
	ok = write_in_session(q);
	expect(q, !ok, MARK_QUIET_SESSION);
	ok = write_with_id(q);
	expect(q, ok && !is_true(q, "duplicate"), MARK_QUIET_REQUEST_ID);
	if (streams)
		check_records(q);
	if (await_leader(q) != NULL && q->sim->conf.snapshot_entries != 0)
		order_erasure(q);
	expect(q, true, MARK_QUIET_DONE);
}

void
quiet_run(struct sim *sim)
{
	struct quiet q = {.sim = sim};

	if (sim->quorum == 0)
		return;
	prng_init(&q.prng, sim->options.seed, PRNG_QUIET + 1);
	sim->quiet = &q;
	sim->phase = PHASE_QUIET;
	run_weeks(&q);
	sim->phase = PHASE_DONE;
	sim->quiet = NULL;
	mp_buf_release(&q.reply);
}
