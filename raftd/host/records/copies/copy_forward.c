/*
 * copy_forward.c - copy the oldest records of a stream group to the end of the
 * log.
 *
 * The slack is the setting snapshot-size or four segments, whichever is larger.
 * The originals remain until the next snapshot.  Copies add at most 80% to the
 * bytes written.  If space is short, they can add 200%, or more on a full disk.
 * Except for a cleaning, the leader checks only its own free space, so copies
 * can fill a follower's smaller disk.  To copy quiet partitions, the leader may
 * read up to 2 GB of the log at once.  Such a partition then needs a few
 * segments, plus one for each 512 MB of log.
 */
#include "raftd/host/records/copies/copy_forward.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/compare.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/copies/erase_records.h"
#include "raftd/host/records/copies/log_sizes.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/release_base.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/records/retain_log.h"
#include "raftd/host/records/retains.h"

#define SLACK_SEGMENTS 4       /* minimum slack, in segments of the log */
#define SAMPLES_PER_SLACK 16   /* precision of log_sizes.h */
#define BURST_BYTES (4u << 20) /* copies that may be uncommitted */
#define READ_FAILURES_MAX 3
#define PAUSE_NS UINT64_C(1000000000)	/* after a check without a round */
#define FAILED_NS UINT64_C(10000000000) /* after an error */
/* All servers need this time to advance their bases after a goal. */
#define GOAL_PAUSE_NS (2 * RETAIN_CHECK_NS)
/* Position at the start of the server.  Older entries have lower positions. */
#define ORIGIN (UINT64_C(1) << 62)

struct copier {
	struct log_sizes sizes;
	uint64_t first_sampled; /* older entries precede the server's start */
	uint64_t log_bytes;	/* last size that was reported for the log */
	uint64_t needs;	  /* the first needed entry is at least this one */
	uint64_t next_ns; /* earliest time of the next round */
	/* The last own entry.  The copier waits until it is applied. */
	uint64_t index, term;
	uint64_t copied; /* `before` of the last complete round of this term */
	uint64_t proposed;   /* number of own entries */
	uint64_t growth_max; /* clients wait above this wal_growth() */
	/* The last entry and get_garbage() when the current pass began.  A pass
	 * consists of the rounds that copy each record once. */
	uint64_t pass_last, pass_garbage;
	/* On a full disk: the entry before which all records are being copied,
	 * or 0, and the earliest time for the next goal. */
	uint64_t goal, goal_ns;
	uint32_t level;	  /* feature level at the start of the last round */
	bool is_sweeping; /* the pass continues in steps, see choose_step() */
	/* current round */
	uint64_t before;	       /* copy all before it; 0: no round */
	bool is_for_full_disk;	       /* it began while writes were refused */
	bool is_step;		       /* it has no room for optional copies */
	bool is_repair;		       /* a replica lacks what it copies */
	struct collection *collection; /* NULL while the round seals */
	uint64_t from;		       /* next entry to read */
	bool reading;
	unsigned failures;
	/* If `bad` is not 0, the entries [from..bad] are unreadable, and the
	 * damage ends before entry `good`. */
	uint64_t bad, good;
	bool has_skipped;   /* the collection may lack a wanted entry */
	struct mp_buf call; /* entry that is not proposed yet */
	uint64_t built;	    /* last applied entry when a copy was built */
	/* in this turn */
	bool has_calls;		    /* see copy_has_calls() */
	uint64_t burst, burst_used; /* bytes of copies */
};

static void
end_round(const struct host *h, struct copier *c)
{
	h->ops->copy->end(c->collection);
	c->collection = NULL;
	c->before = c->bad = 0;
	c->has_skipped = false;
	mp_buf_release(&c->call);
	mp_buf_init(&c->call);
}

void
copier_free(struct host *h)
{
	if (h->records.copier != NULL)
		end_round(h, h->records.copier);
	free(h->records.copier);
}

static void
fail_round(struct host *h, int error)
{
	host_log(h, HOST_ERROR,
	    "event=copy_failed group=%u first=%llu error=\"%s\"", h->group_id,
	    (unsigned long long)h->records.copier->needs, strerror(-error));
	h->records.copier->next_ns = h->now.mono_ns + FAILED_NS;
	end_round(h, h->records.copier);
}

/* ---- when to copy -------------------------------------------------------- */

/* The base advances only to snapshots, so a smaller slack would not help. */
static uint64_t
get_slack(const struct host *h)
{
	uint64_t least = SLACK_SEGMENTS * h->opt.wal_segment_size;

	return h->opt.snapshot_bytes > least ? h->opt.snapshot_bytes : least;
}

static void
measure_log(struct host *h, struct copier *c)
{
	const struct log_sample end = {
	    h->applied + 1, ORIGIN + wal_growth(h->wal)};
	uint64_t bytes = h->log.space.log_bytes;

	if (c->first_sampled == 0)
		c->first_sampled = end.index;
	sizes_set_end(&c->sizes, end, get_slack(h) / SAMPLES_PER_SLACK);
	sizes_forget(&c->sizes, h->st.first);
	if (bytes == c->log_bytes || h->st.first >= c->first_sampled)
		return;
	/* Only the total size of the older entries is known.  Their sizes can
	 * differ greatly, so correct the estimate whenever the log shrinks. */
	c->log_bytes = bytes;
	/* The newest two segments can be unused. */
	bytes -= min_u64(bytes, 2 * wal_segment_size(h->wal));
	sizes_set_start(
	    &c->sizes, (struct log_sample){h->st.first, end.position - bytes});
}

static bool
is_space_low(const struct host *h, uint64_t live)
{
	return h->log.space.log_bytes != 0 &&
	       retain_free_bytes(h) < 2 * get_slack(h) + live / 2;
}

/*
 * Return by how much the next round should shorten the held log, or 0.  `live`
 * is the size of the records.  The base can lag by a fifth of the log, and the
 * whole log should stay below three times `live`.
 */
static uint64_t
get_excess(const struct host *h, const struct copier *c, uint64_t live)
{
	uint64_t slack = get_slack(h), dead = live + live / 4;

	if (is_space_low(h, live)) {
		slack /= 4;
		dead = live / 2;
	}
	return sizes_between(&c->sizes, c->needs, h->applied + 1) >
		       live + dead + slack
		   ? slack
		   : 0;
}

static bool
has_space_for_copies(const struct host *h, uint64_t before)
{
	return h->log.space.log_bytes == 0 ||
	       h->ops->copy->survey(h->fsm, before).bytes <=
		   retain_free_bytes(h) / 2;
}

/*
 * Return true if the disk can hold the copies that are needed before the base
 * can advance.  Otherwise they would fill the disk without freeing anything.
 */
static bool
can_reach_snapshot(const struct host *h, const struct copier *c)
{
	return has_space_for_copies(h, retain_next_stop(h, c->needs));
}

/* Estimate the dead bytes that all entries except for copies have caused. */
static uint64_t
get_garbage(const struct host *h, const struct copier *c)
{
	return h->ops->copy->dead_bytes(h->fsm) +
	       (h->applied - min_u64(c->proposed, h->applied)) * DISK_ALIGN;
}

/*
 * Begin a new pass if necessary.  Return false if it would gain fewer bytes.
 * Copies have their own overhead, which must not cause further copies.
 */
static bool
continue_pass(const struct host *h, struct copier *c, uint64_t gain)
{
	if (c->needs <= c->pass_last)
		return true;
	if (get_garbage(h, c) < c->pass_garbage + gain)
		return false;
	c->pass_last = h->applied;
	c->pass_garbage = get_garbage(h, c);
	return true;
}

/* Lower the end of a round until its records have at most `most` bytes. */
static uint64_t
limit_round(const struct host *h, const struct copier *c, uint64_t before,
    uint64_t most)
{
	uint64_t low = c->needs + 1;

	if (h->ops->copy->survey(h->fsm, before).bytes <= most)
		return before;
	/* Each survey visits all partitions, so accept most of the limit. */
	while (low + 1 < before) {
		const uint64_t mid = low + (before - low) / 2;
		const uint64_t bytes = h->ops->copy->survey(h->fsm, mid).bytes;

		if (bytes > most)
			before = mid;
		else if (bytes >= most / 4 * 3)
			return mid;
		else
			low = mid;
	}
	return min_u64(low, before);
}

static uint64_t
get_live(const struct host *h)
{
	return h->ops->copy->record_bytes(h->fsm) +
	       h->ops->copy->run_bytes(h->fsm);
}

/* Return the end of the next round, or 0. */
static uint64_t
choose_usual(const struct host *h, struct copier *c)
{
	const uint64_t live = get_live(h);
	const uint64_t excess = get_excess(h, c, live);

	if (excess == 0 || !can_reach_snapshot(h, c) ||
	    !continue_pass(h, c, live / 2))
		return 0;
	return limit_round(h, c,
	    sizes_advance(&c->sizes, c->needs, excess, h->applied + 1),
	    ROUND_BYTES);
}

/*
 * Return how many bytes the leader may copy on a full disk.  It does not know
 * the room of other servers.
 */
static uint64_t
get_room(const struct host *h)
{
	const struct log_space *s = &h->log.space;

	if (!s->is_short)
		return pressure_reserve(h) / 4;
	return (s->is_archive_apart ? min_u64(s->room, s->archive_free)
				    : s->room) /
	       3;
}

static bool
makes_room(const struct host *h, const struct copier *c, uint64_t before)
{
	const uint64_t freed = sizes_between(&c->sizes, c->needs, before);
	uint64_t bytes;

	if (freed < wal_segment_size(h->wal))
		return false;
	bytes = h->ops->copy->survey(h->fsm, before).bytes;
	return bytes <= get_room(h) && 2 * bytes <= freed;
}

/* Return true if this server's full disk can free log without copies. */
static bool
can_advance_base(const struct host *h, const struct copier *c)
{
	const struct records_state *kept = &h->records;

	for (unsigned i = 0; h->log.space.is_short && i < kept->count; i++)
		if (kept->held[i].file.index >= h->st.first &&
		    kept->held[i].file.index < c->needs)
			return true;
	return false;
}

/* Return the last entry up to which copies can free a full disk, or 0. */
static uint64_t
find_goal(const struct host *h, const struct copier *c)
{
	const struct records_state *kept = &h->records;

	if (can_advance_base(h, c))
		return 0;
	if (makes_room(h, c, h->applied + 1))
		return h->applied + 1;
	for (unsigned i = 0; i < kept->count; i++)
		if (makes_room(h, c, kept->held[i].file.index + 1))
			return kept->held[i].file.index + 1;
	return 0;
}

/* Like choose_usual(), but for a full disk. */
static uint64_t
choose_when_full(const struct host *h, struct copier *c)
{
	if (c->goal <= c->needs)
		c->goal = h->now.mono_ns >= c->goal_ns ? find_goal(h, c) : 0;
	return c->goal != 0 ? limit_round(h, c, c->goal, ROUND_BYTES) : 0;
}

static bool
is_full(const struct host *h)
{
	return pressure_write_gate(h) != GATE_OPEN;
}

static bool
takes_snapshots(const struct host *h)
{
	return h->opt.snapshot_bytes != 0 || h->opt.snapshot_entries != 0;
}

static bool
is_worth_checking(const struct host *h, const struct copier *c)
{
	if (!takes_snapshots(h))
		return false;
	return is_full(h) ||
	       get_excess(h, c, h->ops->copy->record_bytes(h->fsm)) > 0;
}

/* Return the index before which a replica needs all records copied, or 0. */
static uint64_t
get_repair_goal(const struct host *h, const struct copier *c)
{
	const uint64_t goal = replica_copy_goal(h);

	return goal > c->needs && goal <= h->applied + 1 ? goal : 0;
}

/*
 * Return the end of a round toward `goal` that fits into the free space, or 0.
 * The servers release their bases between such steps.  A quarter of the reserve
 * stays free for deletions.
 */
static uint64_t
choose_step(const struct host *h, struct copier *c, uint64_t goal)
{
	const uint64_t reserve = pressure_reserve(h);
	uint64_t room = retain_free_bytes(h), before;

	room = min_u64(room - min_u64(room, reserve / 4),
	    is_full(h) && !h->log.space.is_short ? reserve / 2
						 : h->log.space.free_bytes);
	c->is_step = true;
	/* Wait for the next measurement of the space. */
	if (room < 4 * (uint64_t)ROUND_BYTES)
		c->next_ns = h->now.mono_ns + PAUSE_NS;
	before = limit_round(h, c, goal, min_u64(room / 2, ROUND_BYTES));
	return h->ops->copy->survey(h->fsm, before).bytes <= room / 4 * 3
		   ? before
		   : 0;
}

/*
 * Return true if steps through the whole log would free half a reserve, and
 * space is too low for usual rounds.  Use no estimate of old log for this.
 */
static bool
is_worth_sweeping(const struct host *h, struct copier *c)
{
	const uint64_t live = get_live(h), gain = pressure_reserve(h) / 2;
	const uint64_t log = h->log.space.log_bytes;
	const uint64_t segment = wal_segment_size(h->wal);
	/* Copies have headers and padding, too.  Two segments can be unused. */
	const uint64_t overhead = log / segment * 3 * DISK_ALIGN + 2 * segment;

	return release_is_possible(h) && takes_snapshots(h) &&
	       (is_space_low(h, live) ||
		   (is_full(h) && !h->log.space.is_short)) &&
	       log >= live + overhead + gain && continue_pass(h, c, gain);
}

/* Return the end of the next round that needs no released base, or 0. */
static uint64_t
choose_plain(const struct host *h, struct copier *c)
{
	if (!is_worth_checking(h, c))
		return 0;
	return is_full(h) ? choose_when_full(h, c) : choose_usual(h, c);
}

/* Return true if only a sweep can free the disk, or make room for a repair. */
static bool
is_stuck(const struct host *h, const struct copier *c)
{
	if (is_full(h))
		return h->now.mono_ns >= c->goal_ns && !can_advance_base(h, c);
	/* A disk that was just full must not have to fill up again. */
	return get_repair_goal(h, c) != 0 ||
	       (retain_free_bytes(h) < 2 * pressure_reserve(h) &&
		   !can_reach_snapshot(h, c));
}

/* Return the index before which a replica wants to erase the log, or 0. */
static uint64_t
get_erase_goal(const struct host *h, const struct copier *c)
{
	const uint64_t base = replica_erase_base(h);

	return base != 0 && base >= c->needs ? base + 1 : 0;
}

/* Pause between these rounds, so that they do not delay the clients. */
static uint64_t
choose_for_erasing(const struct host *h, struct copier *c)
{
	const uint64_t goal = get_erase_goal(h, c);
	const uint64_t most =
	    goal != 0 && !is_full(h) ? erase_room_allow(h) : 0;

	if (most == 0)
		return 0;
	c->next_ns = h->now.mono_ns + PAUSE_NS;
	c->is_step = most < 2 * (uint64_t)ROUND_BYTES;
	return limit_round(h, c, goal, min_u64(most, ROUND_BYTES));
}

/* Set the end and the purpose of the next round.  The end can be 0. */
static void
choose_round(const struct host *h, struct copier *c)
{
	const struct replica_lack *own = &h->records.retained.lack;
	const uint64_t goal = get_repair_goal(h, c);

	c->is_for_full_disk = is_full(h);
	c->is_step = false;
	c->is_repair =
	    goal != 0 && !is_full(h) && has_space_for_copies(h, goal);
	c->is_sweeping = c->is_sweeping && is_worth_sweeping(h, c);
	if (c->is_repair) {
		c->before = limit_round(h, c, goal, ROUND_BYTES);
		return;
	}
	if (!c->is_sweeping)
		c->before = choose_plain(h, c);
	if (c->before != 0)
		return;
	if (c->is_sweeping || (is_stuck(h, c) && is_worth_sweeping(h, c))) {
		c->before = choose_step(h, c, c->pass_last + 1);
		/* Without room for a step, a plain round may still fit. */
		c->is_sweeping = c->before != 0 || !is_full(h);
	} else if (own->copy_before > c->needs && goal != 0 && !own->records &&
		   release_is_possible(h)) {
		/* Steps for other members would cost this one its base. */
		c->is_repair = true;
		c->before = choose_step(h, c, own->copy_before);
	}
}

static bool
may_have_work(const struct host *h, const struct copier *c)
{
	return c->is_sweeping || get_repair_goal(h, c) != 0 ||
	       get_erase_goal(h, c) != 0 || is_worth_checking(h, c);
}

static void
begin_round(struct host *h, struct copier *c)
{
	struct fsm_survey survey;
	bool is_for_erasing;

	/* The search for the first needed entry visits all partitions. */
	if (h->now.mono_ns < c->next_ns || !may_have_work(h, c))
		return;
	c->needs = h->ops->log->needs(h->fsm);
	erase_room_set_wanted(h, get_erase_goal(h, c) != 0);
	if (!may_have_work(h, c))
		return;
	/* Never fill the log with copies that have no effect.  A new level
	 * ends a round early, so that one is simply repeated. */
	if (c->term == h->hard.term && c->level == host_level(h) &&
	    c->needs < c->copied) {
		c->copied = 0;
		fail_round(h, -ESTALE);
		return;
	}
	choose_round(h, c);
	if (c->before == 0 && !is_full(h) && get_repair_goal(h, c) != 0) {
		fail_round(h, -ENOSPC);
		return;
	}
	is_for_erasing = c->before == 0 && !c->is_step;
	if (is_for_erasing)
		c->before = choose_for_erasing(h, c);
	if (c->before == 0) {
		c->next_ns = h->now.mono_ns + PAUSE_NS;
		return;
	}
	c->term = h->hard.term;
	c->level = host_level(h);
	c->index = c->copied = 0;
	c->growth_max += sizes_between(&c->sizes, c->needs, c->before) / 2;
	c->failures = 0;
	survey = h->ops->copy->survey(h->fsm, c->before);
	if (survey.needs_seal)
		h->ops->copy->put_seal(&c->call, c->before);
	host_log(h, HOST_INFO,
	    "event=copy group=%u first=%llu before=%llu bytes=%llu",
	    h->group_id, (unsigned long long)c->needs,
	    (unsigned long long)c->before, (unsigned long long)survey.bytes);
	if (is_for_erasing)
		host_log(
		    h, HOST_DEBUG, "event=erase_copy group=%u", h->group_id);
}

/* ---- reading ------------------------------------------------------------- */

/* Pass the next entry to the collection.  Return its size, or 0 if damaged. */
static size_t
collect_record(struct host *h, const uint8_t *data, size_t len)
{
	struct copier *c = h->records.copier;
	struct fsm_command entry;
	struct mp_cur cur;
	struct record r;
	size_t size = record_read(data, len, &r);

	if (size == 0 || r.index != c->from)
		return 0;
	c->from++;
	cur = mp_cur(r.payload, r.len);
	entry = (struct fsm_command){
	    .index = r.index, .term = r.term, .stamp = r.stamp};
	if (r.kind == RECORD_COMMAND &&
	    mp_read_bytes(&cur, &entry.method) == 0 &&
	    mp_read_raw(&cur, &entry.params) == 0)
		h->ops->copy->take(c->collection, h->fsm, &entry);
	return size;
}

static void
read_memory(struct host *h, struct copier *c, uint64_t to)
{
	size_t size;

	for (size_t len = 0; c->from <= to && len < JOB_READ_MAX; len += size) {
		const struct recent_slot *s = recent_at(&h->recent, c->from);

		size = s == NULL ? 0
				 : collect_record(
				       h, s->blob->data + s->offset, s->size);
		if (size == 0) {
			fail_round(h, -EBADMSG);
			return;
		}
	}
}

/*
 * Return the entry to read next.  A failed read takes as long as reading a
 * whole segment, so search for the end of damage in doubling and halving steps.
 */
static uint64_t
choose_read(const struct copier *c)
{
	if (c->bad == 0)
		return c->from;
	return c->bad + min_u64(c->bad - c->from + 1, (c->good - c->bad) / 2);
}

static bool
knows_end_of_damage(const struct copier *c)
{
	return c->bad != 0 && c->bad + 1 >= c->good;
}

static void
skip_damage(struct copier *c)
{
	c->from = c->good;
	c->bad = 0;
	c->has_skipped = true;
}

static void
read_disk(struct host *h, struct copier *c, uint64_t to)
{
	struct job *j;

	if (h->log.jobs_out >= JOB_JOBS_MAX)
		return;
	j = host_new_read(h, JOB_READ, min_u64(JOB_READ_MAX, get_slack(h)));
	if (j == NULL) {
		fail_round(h, -ENOMEM);
		return;
	}
	j->from = choose_read(c);
	j->to = min_u64(to, h->recent.first - 1);
	if (c->bad == 0)
		c->good = j->to + 1;
	else
		j->to = j->from;
	j->request = COPY_REQUEST;
	retain_set_source(h, j);
	c->reading = true;
	host_submit_job(h, j);
}

static void
handle_failed_read(struct host *h, const struct job *j)
{
	struct copier *c = h->records.copier;

	/* The segment may just have been archived or deleted. */
	if (j->from < h->st.first ||
	    (j->error == -ENOENT && ++c->failures < READ_FAILURES_MAX))
		return;
	if (c->bad == 0)
		repair_failed_read(h, j);
	if (j->error != -ENOENT && j->error != -EBADMSG && j->error != -EIO) {
		fail_round(h, j->error);
		return;
	}
	c->bad = j->from;
}

static void
collect_records(struct host *h, const uint8_t *data, size_t len)
{
	size_t size;

	for (size_t at = 0; h->records.copier->before != 0 && at < len;
	     at += size) {
		size = collect_record(h, data + at, len - at);
		if (size == 0)
			fail_round(h, -EBADMSG);
	}
}

static void
fetch_done(
    void *ctx, uint64_t id, int error, const uint8_t *records, size_t len)
{
	struct host *h = ctx;

	(void)id;
	h->records.copier->reading = false;
	if (error == 0)
		collect_records(h, records, len);
	else if (h->records.copier->bad != 0)
		skip_damage(h->records.copier);
	else if (h->records.copier->before != 0)
		fail_round(h, error);
}

/* Read entries that this leader lacks or cannot read from another member. */
static void
read_member(struct host *h, struct copier *c, uint64_t to)
{
	c->reading = true;
	host_fetch_entries(h, c->from, to, fetch_done, h, 0);
}

void
copy_read_done(struct host *h, struct job *j)
{
	struct copier *c = h->records.copier;

	c->reading = false;
	if (j->error == 0)
		c->failures = 0;
	else if (c->before != 0)
		handle_failed_read(h, j);
	if (j->error == 0 && c->bad != 0) {
		c->good = j->from;
	} else {
		collect_records(h, j->out->data, j->out->len);
	}
	blob_unref(j->out);
	j->out = NULL;
}

/* ---- writing ------------------------------------------------------------- */

static uint64_t
get_burst(const struct host *h, const struct copier *c)
{
	const uint64_t most =
	    min_u64(BURST_BYTES, h->opt.uncommitted_bytes_max / 4);

	return c->is_for_full_disk ? min_u64(most, get_room(h) / 2) : most;
}

static bool
can_write(const struct host *h, uint64_t bytes, bool in_sync)
{
	/* The members may need these copies to get in sync. */
	return (h->records.copier->is_repair || in_sync) &&
	       host_can_submit(h) && host_has_entry_space(h, bytes, false);
}

/* Build the next copy if necessary.  Return false if the round has ended. */
static bool
prepare_copy(struct host *h, struct copier *c)
{
	int more;

	if (c->call.len > 0)
		return true;
	more = h->ops->copy->put_copy(c->collection, h->fsm, &c->call);
	c->built = h->applied;
	if (c->call.len > RECORD_PAYLOAD_MAX)
		more = -EMSGSIZE;
	if (more < 0)
		fail_round(h, more);
	if (more != 0)
		return more > 0;
	c->copied = c->before;
	if (c->before == c->goal) {
		c->goal = 0;
		c->goal_ns = h->now.mono_ns + GOAL_PAUSE_NS;
	}
	end_round(h, c);
	return false;
}

bool
copy_has_calls(const struct host *h)
{
	return h->records.copier != NULL && h->records.copier->has_calls;
}

static bool
can_offer(const struct host *h, const struct copier *c, bool in_sync)
{
	const uint64_t size = record_size((uint32_t)c->call.len);

	return c->burst_used == 0
		   ? can_write(h, size > c->burst ? size : c->burst, in_sync)
		   : c->burst_used + size <= c->burst;
}

/* Offer several copies in one turn, so that they share a write. */
const struct mp_buf *
copy_next_call(struct host *h, bool in_sync)
{
	struct copier *c = h->records.copier;

	/* A copy that has waited can contain records that are deleted by now.
	 * It would bring them back into the log after an erasure. */
	if (c->collection != NULL && c->call.len > 0 &&
	    c->built != h->applied && can_offer(h, c, in_sync)) {
		h->ops->copy->take_back(c->collection);
		mp_buf_reset(&c->call);
	}
	if (c->collection != NULL && !prepare_copy(h, c))
		return NULL;
	return can_offer(h, c, in_sync) ? &c->call : NULL;
}

void
copy_proposed(struct host *h)
{
	struct copier *c = h->records.copier;

	c->index = h->log.last;
	c->proposed++;
	c->growth_max += c->call.len;
	c->burst_used += record_size((uint32_t)c->call.len);
	c->has_calls = c->collection != NULL; /* a seal is a single call */
	erase_room_note_copy(h);
	mp_buf_reset(&c->call);
}

static void
offer_calls(struct copier *c, uint64_t burst)
{
	c->has_calls = true;
	c->burst = burst;
	c->burst_used = 0;
}

/* Write nothing if a damaged entry has records, because copies after a gap
 * would have no effect. */
static void
offer_copies(struct host *h, struct copier *c)
{
	if (c->has_skipped &&
	    !h->ops->copy->is_complete(c->collection, h->fsm, c->before)) {
		fail_round(h, -EBADMSG);
		return;
	}
	c->has_skipped = false;
	offer_calls(c, get_burst(h, c));
}

/* ---- the turn ------------------------------------------------------------ */

/* Return true if the round can continue immediately. */
static bool
continue_round(struct host *h, struct copier *c)
{
	uint64_t to;

	if (c->collection == NULL && c->call.len > 0) {
		offer_calls(c, 0);
		return false;
	}
	if (c->collection == NULL) {
		c->collection = h->ops->copy->begin(
		    h->fsm, c->before, !c->is_for_full_disk && !c->is_step);
		c->from = 1;
		if (c->collection != NULL && replica_erase_base(h) >= c->needs)
			h->ops->copy->blank(
			    c->collection, h->records.erase.ordered);
	}
	if (c->collection == NULL || c->call.failed) {
		fail_round(h, -ENOMEM);
		return false;
	}
	if (c->from < h->st.first && !h->records.retained.lack.records) {
		c->from = h->st.first;
		c->bad = 0;
	}
	if (!h->ops->copy->range(c->collection, &c->from, &to)) {
		offer_copies(h, c);
		return false;
	}
	if (c->from < h->st.first || c->from > c->bad)
		c->bad = 0;
	if (c->from < h->st.first || knows_end_of_damage(c)) {
		read_member(
		    h, c, min_u64(to, c->bad != 0 ? c->bad : h->st.first - 1));
		return false;
	}
	if (c->from < h->recent.first) {
		read_disk(h, c, to);
		return false;
	}
	read_memory(h, c, to);
	return true;
}

/* A new leader must first apply the copies of its predecessors. */
static bool
may_copy(const struct host *h)
{
	return h->st.role == RAFT_LEADER &&
	       raft_term_at(h->raft, h->applied) == h->hard.term &&
	       !h->stopping && !h->broken && !h->group.is_ended &&
	       !host_is_below_floor(h);
}

static bool
has_pending_entry(const struct host *h, const struct copier *c)
{
	return c->term == h->hard.term && c->index > h->applied;
}

bool
copy_turn(struct host *h)
{
	struct copier *c = h->records.copier;

	if (!retains(h) || (c == NULL && (c = h->records.copier = calloc(
					      1, sizeof(*c))) == NULL))
		return false;
	c->has_calls = false;
	measure_log(h, c);
	if (c->before != 0 && (!may_copy(h) || c->term != h->hard.term ||
				  c->is_for_full_disk != is_full(h)))
		end_round(h, c);
	if (!may_copy(h) || !is_full(h))
		c->goal = 0;
	if (!may_copy(h))
		c->is_sweeping = false;
	if (!may_copy(h) || get_erase_goal(h, c) == 0)
		erase_room_set_wanted(h, false);
	erase_room_turn(h, &c->sizes);
	if (!may_copy(h) || c->term != h->hard.term)
		c->growth_max = wal_growth(h->wal) + get_slack(h);
	if (!may_copy(h) || c->reading || has_pending_entry(h, c))
		return false;
	if (c->before == 0)
		begin_round(h, c);
	if (c->before != 0)
		return continue_round(h, c);
	c->growth_max = wal_growth(h->wal) + get_slack(h);
	return false;
}

bool
copy_delays_writes(const struct host *h)
{
	const struct copier *c = h->records.copier;

	return c != NULL && (c->before != 0 || has_pending_entry(h, c)) &&
	       wal_growth(h->wal) + h->log.bytes_out > c->growth_max;
}
