/*
 * earlier_state.c - reconstruct the state of a server at an earlier moment.
 */
#include "raftsnap/state/earlier_state.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/point_in_time.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/kv.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/state/state.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/directory/identity.h"
#include "raftwal/log/scan.h"
#include "raftwal/log/wal.h"

#define SNAPSHOTS_MAX 4096 /* maximum number of snapshots per group */
#define REACHED 1	   /* return value that stops a replay */
#define CANDIDATES_MAX 5   /* number of candidates that fit into a warning */
#define ATTEMPTS_MAX 20	   /* to read a log that its server is truncating */
#define FAILURES_MAX 3	  /* of these attempts, while the files stay the same */
#define PRECISION_MS 1000 /* precision of the time of an entry */
/* A time is in the future if it is this far ahead of the local clock. */
#define FUTURE_MS 60000

/* ---- parsing ----------------------------------------------------------- */

int
earlier_state_parse(const char *s, uint64_t now_ms, struct moment *m)
{
	struct point_in_time p;

	if (strncmp(s, "before:", 7) == 0) {
		*m = (struct moment){.kind = MOMENT_BEFORE, .key = s + 7};
		return s[7] != '\0' && strlen(m->key) <= WIRE_KEY_LEN_MAX
			   ? 0
			   : -EINVAL;
	}
	m->kind = MOMENT_REV;
	if (strncmp(s, "rev:", 4) == 0)
		return units_u64(s + 4, &m->n);
	m->kind = MOMENT_INDEX;
	if (strncmp(s, "index:", 6) == 0)
		return units_u64(s + 6, &m->n);
	m->kind = MOMENT_TIME;
	if (point_in_time_parse(s, &p) < 0)
		return -EINVAL;
	m->n = point_in_time_ms(&p, now_ms);
	return m->n > now_ms ? -ERANGE : 0;
}

/* ---- entries ----------------------------------------------------------- */

struct replay {
	struct archive_view past;
	struct state *state;
	struct moment to;
	uint64_t start; /* index of the snapshot at the beginning, or 0 */
	uint64_t self;	/* ID of the server; 0: unknown */
	/* first applied write that may never be committed, or 0 */
	uint64_t doubtful;
	/* If `key` is set, begin before `to`, and set `changed` to the index of
	 * the last entry that changes the key. */
	const char *key;
	uint64_t key_rev, changed;
	bool beyond; /* the last entry exceeded the requested revision */
	int error;   /* error of a callback, with its text in `why` */
	struct errtext why;
};

static struct moment
at_index(uint64_t index)
{
	return (struct moment){.kind = MOMENT_INDEX, .n = index};
}

static uint64_t
position_of(enum earlier_state_kind kind, uint64_t index, uint64_t rev)
{
	return kind == MOMENT_INDEX ? index : kind == MOMENT_REV ? rev : 0;
}

static int
keep_config(struct state *s, const struct record *r)
{
	uint8_t *config = malloc(r->len + 1);

	if (config == NULL)
		return -ENOMEM;
	memcpy(config, r->payload, r->len);
	free(s->config);
	s->config = config;
	s->meta.config = config;
	s->meta.config_len = r->len;
	s->meta.config_index = r->index;
	return 0;
}

static int
stop_replay(struct replay *rp, int error, const char *why)
{
	rp->error = errtext(&rp->why, error, "%.200s", why);
	return REACHED;
}

/*
 * Return true if the state is exactly the requested one, so that no more
 * entries are necessary.
 */
static bool
is_reached(const struct moment *to, const struct state *s)
{
	return to->kind != MOMENT_NOW &&
	       position_of(to->kind, s->meta.index, s->meta.rev) == to->n;
}

/* Return true for a command that a client has sent. */
static bool
is_write(const struct record *r)
{
	struct mp_cur cur = mp_cur(r->payload, r->len);
	struct mp_span method;

	return r->kind == RECORD_COMMAND && mp_read_bytes(&cur, &method) == 0 &&
	       !mp_span_eq(method, FSM_TICK) && !mp_span_eq(method, FSM_RULES);
}

/* Return true if the server will commit all its entries without any other. */
static bool
is_lone_voter(const struct replay *rp)
{
	struct tool_member m[TOOL_OLD_MEMBERS_MAX];
	const unsigned n = tool_members(&rp->state->meta, m);

	for (unsigned i = 0; i < n; i++)
		if (m[i].voter != (m[i].id == rp->self))
			return false;
	return n > 0;
}

/* Note what an applied entry means for the result. */
static void
note_entry(struct replay *rp, const struct record *r)
{
	const uint64_t key_rev =
	    rp->key != NULL ? state_key_rev(rp->state, rp->key) : 0;

	if (key_rev != rp->key_rev)
		rp->changed = r->index;
	rp->key_rev = key_rev;
	if (rp->past.open_index != 0 && rp->doubtful == 0 && is_write(r) &&
	    !is_lone_voter(rp))
		rp->doubtful = r->index;
}

static int
apply_entry(const struct record *r, void *ctx)
{
	struct replay *rp = ctx;
	struct state *s = rp->state;
	struct fsm_command c = {
	    .index = r->index, .term = r->term, .stamp = r->stamp};
	struct mp_span payload = mp_span(NULL, 0);
	struct wire_error why = {0};
	uint64_t ahead = s->meta.created_ms - s->meta.stamp, rev, clock_ms;

	if (snaptool_signal != 0)
		return stop_replay(rp, -EINTR, "interrupted");
	/* Stop before an entry that is past the target.  If the target is a
	 * revision, check it after the entry is applied, because the number of
	 * revisions that an entry adds is not known in advance. */
	if (rp->to.kind != MOMENT_REV &&
	    position_of(rp->to.kind, r->index, 0) > rp->to.n)
		return REACHED;
	/* A snapshot from the leader has replaced this entry, but the server
	 * has stopped before it could reset its log. */
	if (rp->past.open_index != 0 && r->term < s->meta.term)
		return REACHED;
	if (r->kind == RECORD_COMMAND)
		payload = mp_span(r->payload, r->len);
	if (r->kind == RECORD_CONFIG && keep_config(s, r) < 0)
		return stop_replay(rp, -ENOMEM, "out of memory");
	if (fsm_run(&kv_ops, s->fsm, &c, payload, NULL, &why) == WIRE_BUG)
		return stop_replay(rp, -EPROTO, why.message);
	meter_add(record_size(r->len));
	rev = kv_ops.rev(s->fsm);
	rp->beyond = rp->to.kind == MOMENT_REV && rev > rp->to.n;
	if (rp->beyond)
		return REACHED;
	note_entry(rp, r);
	s->meta.index = r->index;
	s->meta.term = r->term;
	s->meta.rev = rev;
	if (fsm_read_clock(&c, &clock_ms))
		ahead = clock_ms - r->stamp;
	if (r->stamp > s->meta.stamp)
		s->meta.stamp = r->stamp;
	s->meta.created_ms = s->meta.stamp + ahead;
	return is_reached(&rp->to, s) ? REACHED : 0;
}

/* ---- initial snapshot -------------------------------------------------- */

static int
load_snapshot(void *ctx, struct snap_reader *r)
{
	struct state *s = ctx;
	const struct snap_meta *m = snap_reader_meta(r);

	s->meta = *m;
	s->config = malloc(m->config_len + 1);
	s->fsm = kv_ops.new(m->group);
	if (s->config == NULL || s->fsm == NULL)
		return -ENOMEM;
	memcpy(s->config, m->config, m->config_len);
	s->meta.config = s->config;
	return kv_ops.load(s->fsm, snap_read, r);
}

/*
 * Create an empty state.  The replay starts from this state if no snapshot is
 * older than the requested moment.
 */
static int
start_empty(
    struct disk *disk, uint32_t group, struct state *s, struct errtext *et)
{
	struct identity who;
	int error = identity_read(disk, &who, et);

	if (error < 0)
		return error;
	s->fsm = kv_ops.new(group);
	if (s->fsm == NULL)
		return -ENOMEM;
	s->meta.group = group;
	memcpy(s->meta.cluster, who.cluster, sizeof(s->meta.cluster));
	return 0;
}

/*
 * Load the newest snapshot that was taken at or before the moment `to`.  Return
 * 1 on success, 0 if there is no such snapshot, or -errno.  If there are later
 * snapshots, set *since to the oldest of them.  Otherwise since->index stays 0.
 */
static int
load_start(struct disk *view, uint32_t group, const struct moment *to,
    struct state *s, struct snap_meta *since, struct errtext *et)
{
	struct snap_file *file = calloc(SNAPSHOTS_MAX, sizeof(*file));
	int n = file != NULL ? snap_list(view, group, file, SNAPSHOTS_MAX)
			     : -ENOMEM;
	int error = n < 0 ? errtext(et, n, "cannot list the snapshots") : 0;
	bool found = false;

	for (int i = 0; i < n && !found && error == 0; i++) {
		struct errtext why = {""};
		struct snap_meta m;
		struct snap_sum sum;

		error = snap_peek(view, file[i].path, &m, &sum, &why);
		if (error == 0 &&
		    position_of(to->kind, m.index, m.rev) > to->n) {
			*since = m;
			continue;
		}
		if (error == 0)
			error = snap_load_once(
			    view, file[i].path, load_snapshot, s, NULL, &why);
		found = error == 0;
		if (!found)
			state_release(s);
		/* Try an older snapshot if this one is damaged, or if the
		 * server has just deleted it. */
		if (error == -EBADMSG || error == -ENOENT)
			error = 0;
		else if (error < 0 && et != NULL)
			*et = why;
	}
	free(file);
	return error < 0 ? error : found;
}

static void
report_oldest(const struct snap_meta *since, struct errtext *et)
{
	(void)errtext(et, 0,
	    "this moment is too early: the oldest available state has index "
	    "%llu, revision %llu and time @%llu.%03llu",
	    (unsigned long long)since->index, (unsigned long long)since->rev,
	    (unsigned long long)since->created_ms / 1000,
	    (unsigned long long)since->created_ms % 1000);
}

/* ---- times ------------------------------------------------------------- */

/*
 * A search for the last entry up to a given time.
 *
 * An entry matches if its time is not after the given time.  A candidate is the
 * last entry in a run of matching entries.  If a clock was set back, there can
 * be several candidates.  The log does not show which clock was wrong, so the
 * search selects the first candidate.  The exception is an entry dated in the
 * future: its time is certainly wrong, so the search continues past it.
 */
struct search {
	uint64_t to;	 /* the given time, in ms since 1970 */
	uint64_t future; /* times after this one are wrong */
	uint64_t last;	 /* index of the last entry that was checked */
	uint64_t until;	 /* stop reading the log at this index */

	uint64_t index, time; /* the selected entry; index 0: none */
	bool is_final;	      /* no further entry can be selected */
	bool is_after;	      /* the last entry did not match */
	uint64_t candidate[CANDIDATES_MAX];
	uint64_t count; /* number of candidates; can exceed CANDIDATES_MAX */

	/* reason why the entries after the selected entry are unreadable */
	int gap;
	struct errtext gap_text;

	/* Clock offsets: wall clock minus stamp, modulo 2^64.  `ahead` is the
	 * current offset.  `first` is the offset for the entries before the
	 * first clock reading in the log. */
	uint64_t ahead, first;
	bool is_noted; /* the search has found a clock reading */
	bool again;    /* repeat the search, because `first` has changed */
	/* time of the recovery, if the last entry is a recovery entry; or 0 */
	uint64_t recovered;
};

static void
check_time(struct search *s, uint64_t index, uint64_t time)
{
	if (time > s->to) {
		s->is_after = true;
		s->is_final |= time <= s->future;
		return;
	}
	/* The search continues past entries dated in the future.  If the next
	 * matching entry is dated before the selected entry, a clock was set
	 * back.  In that case, make the selection final. */
	s->is_final |= s->is_after && time < s->time;
	if (s->is_after || s->count == 0)
		s->count++;
	if (s->count <= CANDIDATES_MAX)
		s->candidate[s->count - 1] = index;
	s->is_after = false;
	if (!s->is_final) {
		s->index = index;
		s->time = time;
		s->gap = 0;
	}
}

/*
 * Set the offset that converts the stamps of log entries to wall clock time.
 * If the first offset in the log is positive, apply it to all earlier entries
 * too.  Do not apply a negative offset to earlier entries, because it may come
 * from a slow clock.
 */
static void
set_clock(struct search *s, uint64_t ahead)
{
	if (!s->is_noted && s->first == 0 && (int64_t)ahead > 0) {
		s->first = ahead;
		s->again = true;
	}
	s->ahead = ahead;
	s->is_noted = true;
}

/*
 * Return the time of day of the first entry after a recovery.  The leader notes
 * its clock only after this entry, so the offset is still that of the old
 * cluster.  The stamp continues the old stamps, and is then too early.  In the
 * logs of earlier releases, the stamp is the wall clock and needs no offset.
 */
static uint64_t
time_after_recovery(const struct search *s, uint64_t stamp)
{
	uint64_t time = (int64_t)s->ahead < 0 ? stamp + s->ahead : stamp;

	return time > s->recovered ? time : s->recovered;
}

/* Return the time in a recovery entry, or 0 for any other entry. */
static uint64_t
recovery_time(const struct fsm_command *c)
{
	struct fsm_rules rules;
	struct fsm_start start;

	if (!mp_span_eq(c->method, FSM_RULES) ||
	    fsm_read_rules(c->params, &rules, &start, NULL) != WIRE_OK)
		return 0;
	return start.recovered ? start.ms : 0;
}

static int
check_entry_time(const struct record *r, void *ctx)
{
	struct fsm_command c = {.index = r->index};
	struct mp_cur cur = mp_cur(r->payload, r->len);
	struct search *s = ctx;
	uint64_t clock_ms;

	if (r->kind == RECORD_COMMAND && mp_read_bytes(&cur, &c.method) == 0)
		c.params = mp_span(cur.p, (size_t)(cur.end - cur.p));
	if (fsm_read_clock(&c, &clock_ms))
		set_clock(s, clock_ms - r->stamp);
	/* Entry 1 and the entries written by a recovery have no stamp.  The
	 * reconstructed state includes the entries of a recovery only if a
	 * later entry matches. */
	if (r->stamp != 0 && s->recovered != 0)
		check_time(s, r->index, time_after_recovery(s, r->stamp));
	else if (r->stamp != 0)
		check_time(s, r->index, r->stamp + s->ahead);
	else if (r->index == 1)
		check_time(s, r->index, 0);
	s->recovered = recovery_time(&c);
	s->last = r->index;
	return snaptool_signal != 0 || s->again || r->index >= s->until
		   ? REACHED
		   : 0;
}

/*
 * Compare the time of each log entry with the requested time, and stop at index
 * `until`.  Return true if all these entries were readable.
 */
static bool
search_entries(
    struct archive_view *past, uint32_t group, uint64_t until, struct search *s)
{
	struct errtext why = {""};
	int error;

	s->until = until;
	error = archive_view_replay(
	    past, group, s->last + 1, check_entry_time, s, &why);
	if (error < 0 && !s->is_final && !s->is_after) {
		s->gap = error;
		s->gap_text = why;
	}
	return error >= 0;
}

/*
 * Compare a snapshot's time with the requested time.  This is a substitute for
 * checking the entries that the snapshot covers.
 */
static void
check_snapshot_time(struct search *s, const struct snap_meta *m)
{
	uint64_t by_old_clock = m->stamp + s->ahead;

	if (m->level >= FSM_LEVEL_CLOCK) {
		/* `by_old_clock` is the snapshot's time according to the
		 * previous offset.  If the snapshot records an earlier time,
		 * the clock was set back in an entry that the search has not
		 * read. */
		if (by_old_clock > m->created_ms + PRECISION_MS &&
		    by_old_clock > s->to && by_old_clock <= s->future)
			s->is_after = s->is_final = true;
		set_clock(s, m->created_ms - m->stamp);
	}
	check_time(s, m->index, m->stamp + s->ahead);
	s->recovered = 0;
	s->last = m->index;
}

/* Return true if the log has been truncated, so that entry 1 is missing. */
static bool
is_truncated(struct archive_view *past, uint32_t group)
{
	struct disk view = archive_view_disk(past);
	uint64_t index = 0;
	struct scan scan;

	if (scan_init(&scan, &view, NULL) < 0)
		return false;
	if (scan.count > 0)
		(void)archive_view_first(
		    past, group, scan.segments[0].number, &index);
	scan_release(&scan);
	return index > 1;
}

/*
 * Return true if the search can skip the entries between two snapshots.  The
 * snapshots must have the same term and clock offset, and the requested time
 * must not lie between the two snapshots.
 */
static bool
can_skip(const struct search *s, const struct snap_meta *older,
    const struct snap_meta *newer)
{
	return older->term == newer->term && older->level == newer->level &&
	       older->created_ms - older->stamp ==
		   newer->created_ms - newer->stamp &&
	       (s->is_after || newer->stamp + s->ahead <= s->to);
}

/*
 * Look for the requested time in all snapshots and log entries, oldest first.
 * Set *oldest to the oldest snapshot, if there is one.
 */
static int
search_log(struct archive_view *past, uint32_t group, struct search *s,
    struct snap_meta *oldest, struct errtext *et)
{
	struct snap_file *file = calloc(SNAPSHOTS_MAX, sizeof(*file));
	struct disk view = archive_view_disk(past);
	int n = file != NULL ? snap_list(&view, group, file, SNAPSHOTS_MAX)
			     : -ENOMEM;
	int error = n < 0 ? errtext(et, n, "cannot list the snapshots") : 0;
	struct snap_meta m, older = {0};

	while (n-- > 0 && error == 0 && !s->again && snaptool_signal == 0) {
		struct errtext why = {""};
		struct snap_sum sum;
		int peeked = snap_peek(&view, file[n].path, &m, &sum, &why);

		if (peeked < 0 && peeked != -EBADMSG && peeked != -ENOENT)
			error = errtext(et, peeked, "%s", why.text);
		if (peeked < 0 || m.index <= s->last)
			continue;
		if (older.index == 0)
			*oldest = m;
		if (older.index == 0 ? !is_truncated(past, group)
				     : !can_skip(s, &older, &m))
			(void)search_entries(past, group, m.index, s);
		if (s->last < m.index && !s->again)
			check_snapshot_time(s, &m);
		older = m;
	}
	free(file);
	if (error < 0 || s->again)
		return error;
	if (!search_entries(past, group, UINT64_MAX, s))
		past->open_index = 0;
	return 0;
}

/* Append a remark to the text in `et`. */
static void
add_remark(struct errtext *et, const char *separator, const char *remark)
{
	size_t len = et != NULL ? strlen(et->text) : 0;

	if (et != NULL)
		(void)snprintf(et->text + len, sizeof(et->text) - len, "%s%s",
		    len > 0 ? separator : "", remark);
}

/*
 * If the requested time is ambiguous, append the indexes of the matching log
 * entries to the message in `et`.
 */
static void
report_candidates(const struct search *s, bool is_used, struct errtext *et)
{
	const char *separator = " ";
	struct errtext part;

	if (s->count <= (s->index != 0 ? 1 : 0))
		return;
	add_remark(et, "; ", "a clock was set back, so the time is ambiguous:");
	if (is_used) {
		(void)errtext(&part, 0, "using --at index:%llu, not",
		    (unsigned long long)s->index);
		add_remark(et, " ", part.text);
	} else {
		add_remark(et, " ", "see");
	}
	for (uint64_t i = 0; i < s->count && i < CANDIDATES_MAX; i++) {
		if (is_used && s->candidate[i] == s->index)
			continue;
		(void)errtext(&part, 0, "--at index:%llu",
		    (unsigned long long)s->candidate[i]);
		add_remark(et, separator, part.text);
		separator = ", ";
	}
	if (s->count > CANDIDATES_MAX) {
		(void)errtext(&part, 0, "(%llu candidates in total)",
		    (unsigned long long)s->count);
		add_remark(et, " ", part.text);
	}
}

/*
 * Find the last log entry that was written at or before the time in *to.
 * Replace the time with that entry's index.
 */
static int
find_time(
    struct disk *disk, uint32_t group, struct moment *to, struct errtext *et)
{
	struct archive_view past = {.under = *disk, .last = UINT64_MAX};
	struct search start = {.to = to->n, .future = wall_ms() + FUTURE_MS};
	struct search s = start;
	struct snap_meta oldest = {0};
	int error = search_log(&past, group, &s, &oldest, et);

	if (error == 0 && s.again) {
		start.ahead = start.first = s.first;
		s = start;
		error = search_log(&past, group, &s, &oldest, et);
	}
	if (error < 0)
		return error;
	if (snaptool_signal != 0)
		return errtext(et, -EINTR, "interrupted");
	if (s.index == 0 && oldest.index != 0) {
		report_oldest(&oldest, et);
		error = -ENOENT;
	} else {
		error =
		    errtext(et, s.gap, "%s", s.gap < 0 ? s.gap_text.text : "");
	}
	report_candidates(&s, error == 0, et);
	if (error == 0 && !s.is_final && past.open_index != 0 &&
	    past.open_stamp + s.ahead <= s.to) {
		struct errtext omitted;

		(void)errtext(&omitted, 0,
		    "omitted entry %llu and all later entries, because they "
		    "are not known to be committed",
		    (unsigned long long)past.open_index);
		add_remark(et, "; ", omitted.text);
	}
	*to = at_index(s.index);
	return error;
}

/* ---- reconstruction ---------------------------------------------------- */

static struct replay
new_replay(struct disk *disk, struct state *s, struct moment to)
{
	return (struct replay){
	    .past = {.under = *disk, .last = UINT64_MAX}, .state = s, .to = to};
}

/* Return 1 if the last applied entry has exceeded the requested revision. */
static int
replay_log(struct replay *rp, uint32_t group, struct errtext *et)
{
	struct disk view = archive_view_disk(&rp->past);
	const struct moment from =
	    rp->key != NULL ? at_index(rp->to.n - 1) : rp->to;
	struct state *s = rp->state;
	struct snap_meta since = {0};
	int found, error;

	state_release(s);
	found = load_start(&view, group, &from, s, &since, et);
	error = found < 0 ? found : 0;
	if (found == 0)
		error = start_empty(&rp->past.under, group, s, et);
	rp->start = s->meta.index;
	if (error == 0 && rp->key != NULL)
		rp->key_rev = state_key_rev(s, rp->key);
	if (error == 0 && !is_reached(&rp->to, s))
		error = archive_view_replay(
		    &rp->past, group, s->meta.index + 1, apply_entry, rp, et);
	if (rp->error < 0 && et != NULL)
		*et = rp->why;
	if (rp->error < 0)
		error = rp->error;
	/* Without a snapshot, the log must start at entry 1. */
	if (found == 0 && s->meta.index == 0 && since.index != 0 &&
	    (error == -EBADMSG || error == -ENOENT)) {
		report_oldest(&since, et);
		error = -ENOENT;
	}
	return error < 0 ? error : rp->beyond;
}

/* Load a time, a revision or an index from the committed entries. */
static int
load_committed(struct disk *disk, uint32_t group, const struct moment *moment,
    struct state *s, struct errtext *et)
{
	struct replay rp = new_replay(disk, s, *moment);
	int error = 0;

	if (moment->kind == MOMENT_TIME)
		error = find_time(disk, group, &rp.to, et);
	if (error == 0)
		error = replay_log(&rp, group, et);
	/* The last applied entry took the state past the requested revision.
	 * Repeat the replay without this entry. */
	if (error == 1) {
		rp = new_replay(disk, s, at_index(s->meta.index));
		error = replay_log(&rp, group, et);
	}
	if (error == 0 && rp.to.kind == moment->kind &&
	    position_of(moment->kind, s->meta.index, s->meta.rev) < moment->n)
		error = errtext(et, -ENOENT,
		    "the committed log ends before this moment: the last "
		    "known commit has index %llu and revision %llu",
		    (unsigned long long)s->meta.index,
		    (unsigned long long)s->meta.rev);
	return error;
}

/* ---- the end of the log ------------------------------------------------ */

/*
 * Fail if the log has lost entries after `index`.  A replay does not notice the
 * loss of the last entries, for example with their segment.
 */
static int
check_end(struct disk *disk, uint32_t group, uint64_t index, struct errtext *et)
{
	const struct wal_options opt = {.read_only = true, .must_exist = true};
	const struct wal_group *g;
	struct wal *wal;
	int error = wal_open(disk, &opt, NULL, NULL, &wal, NULL, et);

	if (error < 0)
		return error;
	g = wal_find_group(wal, group);
	if (g != NULL && g->damaged && g->last_known > index)
		error =
		    errtext(et, -EBADMSG, "the log is damaged after entry %llu",
			(unsigned long long)index);
	wal_close(wal);
	return error;
}

static int
stop_at_entry(const struct record *r, void *ctx)
{
	(void)r, (void)ctx;
	return REACHED;
}

bool
earlier_state_is_last(struct disk *disk, uint32_t group, uint64_t index)
{
	struct archive_view past = {
	    .under = *disk, .last = UINT64_MAX, .includes_open = true};

	return archive_view_replay(
		   &past, group, index + 1, stop_at_entry, NULL, NULL) == 0 &&
	       check_end(disk, group, index, NULL) == 0;
}

static int
hash_name(void *ctx, const char *name)
{
	uint64_t *sum = ctx;

	*sum += XXH3_64bits(name, strlen(name));
	return 0;
}

/* Return a hash of the names of all segments and snapshots. */
static uint64_t
hash_files(struct disk *disk)
{
	uint64_t sum = 0;

	(void)disk->ops->list(disk->ctx, "wal", hash_name, &sum);
	(void)disk->ops->list(disk->ctx, "snap", hash_name, &sum);
	return sum;
}

/* Make one attempt of replay_all(). */
static int
replay_once(struct disk *disk, uint32_t group, uint64_t last, const char *key,
    struct replay *rp, struct errtext *et)
{
	struct state *s = rp->state;
	struct identity who = {0};
	int error;

	(void)identity_read(disk, &who, NULL);
	(void)errtext(et, 0, "%s", "");
	*rp = new_replay(disk, s, at_index(last));
	rp->past.includes_open = true;
	rp->self = who.id;
	rp->key = key;
	error = replay_log(rp, group, et);
	if (error == 0 && last == UINT64_MAX)
		error = check_end(disk, group, s->meta.index, et);
	else if (error == 0 && s->meta.index < last)
		error = errtext(et, -ENOENT,
		    "the log no longer contains entry %llu",
		    (unsigned long long)last);
	/* A recovery after the snapshot changes the cluster ID. */
	if (error == 0 && last == UINT64_MAX && who.id != 0)
		memcpy(s->meta.cluster, who.cluster, sizeof(s->meta.cluster));
	return error;
}

/*
 * Replay the log up to index `last`, including the entries that are not known
 * to be committed.  UINT64_MAX is the end of the log.
 *
 * A log looks damaged if its server truncates it during the replay.  A failure
 * therefore counts only if no file was added or removed in the meantime.
 */
static int
replay_all(struct disk *disk, uint32_t group, uint64_t last, const char *key,
    struct replay *rp, struct errtext *et)
{
	int failures = 0;

	for (int i = 0; i < ATTEMPTS_MAX; i++) {
		const uint64_t files = hash_files(disk);
		const int error = replay_once(disk, group, last, key, rp, et);

		if (error != -ENOENT && error != -EBADMSG)
			return error;
		if (snaptool_signal != 0)
			return errtext(et, -EINTR, "interrupted");
		if (hash_files(disk) == files && ++failures == FAILURES_MAX)
			return error;
	}
	return errtext(et, -EBUSY,
	    "the server kept replacing its files during %d attempts to read "
	    "the log: try again, or read from the server with --endpoints",
	    ATTEMPTS_MAX);
}

/*
 * Find the last entry that has changed a key.  Replay the log from each
 * snapshot to the next one, the newest first.
 */
static int
find_change(struct disk *disk, uint32_t group, const char *key,
    struct replay *rp, struct errtext *et)
{
	int error = replay_all(disk, group, UINT64_MAX, key, rp, et);
	const uint64_t rev = rp->key_rev;
	struct errtext hint = {""};

	if (error < 0)
		return error;
	while (error == 0 && rp->changed == 0 && rp->start != 0)
		error = replay_all(disk, group, rp->start, key, rp, et);
	if (error == 0 && rp->changed == 0)
		return errtext(et, -ENOENT, "the key has never existed");
	if (error != -ENOENT)
		return error;
	if (rev > 1)
		(void)errtext(&hint, 0, "'raftctl get --rev=%llu KEY', or ",
		    (unsigned long long)rev - 1);
	return errtext(et, error,
	    "the log no longer reaches back to the last change of the key: "
	    "try %.60sa backup",
	    hint.text);
}

/* Load MOMENT_END or MOMENT_BEFORE. */
static int
load_latest(struct disk *disk, uint32_t group, const struct moment *moment,
    struct state *s, struct errtext *et)
{
	struct replay rp = {.state = s};
	uint64_t last = UINT64_MAX;
	int error = 0;

	if (moment->kind == MOMENT_BEFORE) {
		error = find_change(disk, group, moment->key, &rp, et);
		last = rp.changed - 1;
	}
	if (error == 0)
		error = replay_all(disk, group, last, NULL, &rp, et);
	if (error == 0 && rp.doubtful != 0)
		(void)errtext(et, 0,
		    "included entries %llu to %llu, which may have been "
		    "acknowledged, but are not known to be committed: to omit "
		    "them, use --dir with --at index:%llu",
		    (unsigned long long)rp.past.open_index,
		    (unsigned long long)s->meta.index,
		    (unsigned long long)rp.past.open_index - 1);
	return error;
}

int
earlier_state_load(struct disk *disk, uint32_t group,
    const struct moment *moment, struct state *s, struct errtext *et)
{
	int error;

	memset(s, 0, sizeof(*s));
	error = moment->kind == MOMENT_END || moment->kind == MOMENT_BEFORE
		    ? load_latest(disk, group, moment, s, et)
		    : load_committed(disk, group, moment, s, et);
	if (error == 0 && s->meta.index == 0)
		error = errtext(et, -ENOENT, "no data existed at that moment");
	if (error < 0) {
		state_release(s);
		return error;
	}
	state_update_meta(s);
	return 0;
}
