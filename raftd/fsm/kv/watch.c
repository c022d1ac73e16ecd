/*
 * watch.c - changes of keys, read from the history.
 */
#include "raftd/fsm/kv/watch.h"

#include <string.h>
#include <sys/param.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/kvlist.h"
#include "raftd/fsm/kv/store/long_queries.h"

/* Number of events that fit into one reply, with up to 35 objects each. */
#define REPLY_EVENTS_MAX (MP_OBJECTS_MAX / 36)
/* Bytes of a reply that may end within a revision.  Many can be open. */
#define PART_BYTES (64u << 10)
/* A poll of a prefix tries watch_skip() if it lags by this many changes. */
#define SKIP_CHANGES_MIN 2048
/* Versions that watch_skip() may read, and other changes between two tries. */
#define SKIP_SCANS 256
/*
 * is_quiet() and an expired poll cannot wait for the next turn, so they get
 * this many scans even if the budget of this turn is used up.
 */
#define SCANS_MIN 1024
#define QUIET_SCANS_MAX 65536

static bool
matches_watch(const struct kv_args *a, const struct record *r)
{
	size_t len = record_key_len(r);

	if (a->prefix ? len < a->key.len : len != a->key.len)
		return false;
	if (a->prefix &&
	    registry_is_spared(mp_span(record_key(r), len), a->key.len))
		return false;
	return a->key.len == 0 ||
	       memcmp(record_key(r), a->key.p, a->key.len) == 0;
}

static void
put_watch_event(
    const struct fsm *f, struct mp_buf *b, const struct record *r, bool prev)
{
	bool live = record_is_live(r);
	const struct record *older = prev ? record_older(r) : NULL;
	/* The previous record belongs to the revision before this change. */
	bool is_compacted =
	    record_is_live(older) && record_mod_rev(r) == f->compacted;

	mp_put_map(b, 9 + is_compacted);
	mp_put_kv_str(b, "type",
	    live			       ? "put"
	    : (r->flags & RECORD_EXPIRED) != 0 ? "expire"
					       : "delete");
	mp_put_kv_u64(b, "rev", record_mod_rev(r));
	mp_put_kv_u64(b, "group", f->group);
	mp_put_kv_bin(b, "key", record_key(r), record_key_len(r));
	if (live)
		mp_put_kv_bin(b, "value", record_value(r), record_value_len(r));
	else
		mp_put_kv_nil(b, "value");
	mp_put_str(b, "prev");
	kvlist_put_record(f, b, record_is_live(older) ? older : NULL, false);
	mp_put_kv_u64(b, "create_rev", live ? record_create_rev(r) : 0);
	mp_put_kv_u64(b, "version", live ? record_version(r) : 0);
	mp_put_kv_u64(b, "lease", live ? record_lease(r) : 0);
	if (is_compacted)
		mp_put_kv_bool(b, "prev_compacted", true);
}

/* Return the approximate size of an event. */
static size_t
event_size(const struct record *r, bool prev)
{
	const struct record *older = prev ? record_older(r) : NULL;

	return record_size(r) + (record_is_live(r) ? 0 : record_key_len(r)) +
	       (older == NULL ? 0 : record_size(older));
}

/* A walk through the changes for one poll. */
struct change_walk {
	const struct kv_args *args;
	uint64_t scans, scans_max;
	uint32_t misses; /* changes of other keys since the last match */
	bool may_skip;
};

/* Return the index of the change to look at after change i. */
static size_t
step_over(const struct fsm *f, struct change_walk *w, size_t i, bool matches)
{
	const struct key_set keys = {
	    .key = w->args->key, .prefix = w->args->prefix};
	uint64_t rev;

	w->scans++;
	w->misses = matches ? 0 : w->misses + 1;
	if (w->misses < SKIP_SCANS || !w->may_skip)
		return i + 1;
	rev = record_mod_rev(kvstore_change(f, i)) - 1;
	w->misses = 0;
	w->may_skip = watch_skip(f, &keys, SKIP_SCANS, &rev);
	return MAX(i + 1, kvstore_since(f, rev));
}

/*
 * Select the changes for a reply, beginning with the change at index i.  Select
 * as many whole revisions as fit, or with `offset` also a part of one.  Set
 * *end to the first change after the selection, and *rev to the last complete
 * revision.  Set *is_too_long if no client could read the reply.  Return the
 * number of selected changes that match the watch.
 */
static uint32_t
select_changes(const struct fsm *f, struct change_walk w, size_t i, size_t *end,
    uint64_t *rev, bool *is_too_long)
{
	const struct kv_args *a = w.args;
	uint64_t limit = a->has.limit ? a->limit : WIRE_LIST_LIMIT_MAX;
	const struct record *r;
	uint32_t count = 0, earlier = 0; /* events before the last revision */
	size_t bytes = 0;

	while ((r = kvstore_change(f, i)) != NULL) {
		if ((count >= limit || bytes >= WIRE_LIST_BYTES_MAX ||
			w.scans >= w.scans_max) &&
		    record_mod_rev(r) != *rev)
			break;
		if (record_mod_rev(r) != *rev)
			earlier = count;
		*rev = record_mod_rev(r);
		if (!matches_watch(a, r)) {
			i = step_over(f, &w, i, false);
			*rev = record_mod_rev(kvstore_change(f, i - 1));
			continue;
		}
		if (a->has.offset && (count >= limit || bytes >= PART_BYTES)) {
			--*rev;
			break;
		}
		count++;
		bytes += event_size(r, a->prev);
		i = step_over(f, &w, i, true);
	}
	progress_add_scans(f->progress, w.scans);
	/* A large revision gets a reply of its own. */
	if ((count > REPLY_EVENTS_MAX || bytes > WIRE_ANSWER_LEN_MAX) &&
	    earlier > 0) {
		*end = kvstore_since(f, --*rev);
		return earlier;
	}
	if (r == NULL)
		*rev = f->rev;
	*end = i;
	*is_too_long = bytes > WIRE_ANSWER_LEN_MAX;
	return count;
}

enum wire_status
watch_args(
    struct mp_span params, struct fsm_watch *want, struct wire_error *err)
{
	struct kv_args a;
	enum wire_status st =
	    kvargs_read(KV_WATCH, &kvargs_watched, params, &a, err);

	if (st != WIRE_OK)
		return st;
	if (a.has.wait || a.has.limit || a.has.offset)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'wait', 'limit' and 'offset' are valid for method "
		    "'watch.next', but not for 'watch'");
	if ((a.has.from || a.has.to) && !a.prefix)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'from' and 'to' require option 'prefix'");
	want->keys = (struct key_set){a.key, a.prefix, a.from, a.to};
	want->prev = a.prev;
	want->needs_prev = a.prev && !a.prev_optional;
	want->state = a.state;
	want->stale = a.stale;
	want->since = a.has.since ? a.since : UINT64_MAX;
	want->progress_ms = a.progress;
	return WIRE_OK;
}

bool
watch_event(const struct fsm *f, size_t i, struct fsm_event *e)
{
	const struct record *r = kvstore_change(f, i);

	if (r == NULL)
		return false;
	e->rev = record_mod_rev(r);
	e->key = mp_span(record_key(r), record_key_len(r));
	return true;
}

void
watch_put_event(const struct fsm *f, size_t i, bool prev, struct mp_buf *b)
{
	put_watch_event(f, b, kvstore_change(f, i), prev);
}

void
watch_hold(struct fsm *f, uint64_t rev)
{
	f->history.held_rev = rev;
}

uint64_t
watch_floor(const struct fsm *f)
{
	return f->floor;
}

uint64_t
watch_oldest(const struct fsm *f, bool needs_prev)
{
	if (!f->has_floor_changes ||
	    (needs_prev && kvstore_since(f, f->floor) > 0))
		return f->floor;
	return f->floor - 1;
}

static bool
is_quiet(const struct fsm *f, const struct fsm_watch *want, uint64_t oldest)
{
	const uint64_t turn = progress_scans_left(f->progress);
	const uint64_t max = MIN(MAX(turn, SCANS_MIN), QUIET_SCANS_MAX);
	uint64_t left = max;
	const bool quiet =
	    quiet_between(f, &want->keys, want->since, oldest, &left);

	progress_add_scans(f->progress, max - left);
	return quiet;
}

bool
watch_resume(const struct fsm *f, const struct fsm_watch *want, uint64_t *rev)
{
	/* Only the current revision may lack previous records.  Kubernetes
	 * repeats a watch after such an event, until it ends as compacted. */
	uint64_t oldest = watch_oldest(
	    f, want->needs_prev || (want->prev && f->floor < f->rev));
	const struct record *r;
	struct tree_path path;

	/* The changes of the compacted revision itself are still available. */
	if (f->compacted > oldest + 1)
		oldest = f->compacted - 1;
	*rev = want->since;
	if (want->since >= oldest)
		return true;
	*rev = oldest;
	/* Revision 0 is the start of the group, even if it then has jumped. */
	if (want->since == 0 && oldest <= f->first_rev)
		return true;
	/* A key that exists shows by itself that it has not changed. */
	r = want->keys.prefix ? NULL : kvstore_find(f, want->keys.key, &path);
	if (r != NULL && record_mod_rev(r) <= want->since)
		return true;
	/* Clients of etcd expect the error after their own compaction. */
	return want->since + 1 >= f->compacted && is_quiet(f, want, oldest);
}

bool
watch_skip(const struct fsm *f, const struct key_set *keys, uint32_t scans,
    uint64_t *rev)
{
	const struct mp_span first = key_set_first(keys);
	struct tree_pos pos = tree_seek(&f->tree, first.p, first.len);
	uint64_t quiet = f->rev;
	const struct record *r;

	/* A deleted key stays in the tree while the history has its changes. */
	while ((r = tree_next(&pos)) != NULL &&
	       key_set_contains(keys, record_key_span(r)))
		for (; r != NULL; r = record_older(r)) {
			if (scans-- == 0)
				return false;
			if (record_mod_rev(r) <= *rev)
				break;
			if (record_mod_rev(r) <= quiet)
				quiet = record_mod_rev(r) - 1;
		}
	*rev = quiet;
	return true;
}

enum wire_status
watch_query(const struct fsm *f, struct mp_span params, uint64_t *since,
    bool now, struct mp_buf *reply, struct wire_error *err)
{
	struct kv_args a;
	enum wire_status st =
	    kvargs_read(KV_WATCH, &kvargs_watched, params, &a, err);
	struct fsm_watch want = {
	    .keys = {.key = a.key, .prefix = a.prefix}, .needs_prev = a.prev};
	uint64_t from = *since, rev = watch_oldest(f, a.prev);
	bool resumes = from == UINT64_MAX || from < rev;
	struct change_walk walk = {.args = &a};
	bool is_too_long = false;
	uint32_t count = 0;
	size_t i, end;

	if (st != WIRE_OK)
		return st;
	if (a.has.progress)
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'progress' is valid for method 'watch', but not "
		    "for 'watch.next'");
	if (a.has.from || a.has.to)
		return kvargs_fail_for(err, WIRE_USAGE, WIRE_REASON_UNKNOWN,
		    "options 'from' and 'to' are valid for method 'watch', but "
		    "not for 'watch.next'");
	if (a.state || a.stale || a.checkpoints || a.prev_optional)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'state', 'stale', 'checkpoints' and "
		    "'prev_optional' are valid for method 'watch', but not for "
		    "'watch.next'");
	if (from == UINT64_MAX)
		from = a.has.since ? a.since : f->rev;
	now = now || !a.has.since;
	want.since = from;
	/* A watch that has already started ignores compaction, as long as this
	 * server still has the changes that the watch needs. */
	if (resumes && !watch_resume(f, &want, &rev))
		return kvargs_fail(err, WIRE_COMPACTED,
		    "revision %llu is no longer kept, the oldest is %llu",
		    (unsigned long long)from, (unsigned long long)rev);
	if (resumes)
		from = rev;
	i = end = kvstore_since(f, from);
	rev = from;
	walk.may_skip = from >= f->floor;
	if (walk.may_skip &&
	    f->history.changes.count - i >= (a.prefix ? SKIP_CHANGES_MIN : 2)) {
		progress_add_scans(f->progress, a.prefix ? SKIP_SCANS : 1);
		if (watch_skip(f, &want.keys, SKIP_SCANS, &rev))
			i = end = kvstore_since(f, rev);
	}
	if (a.has.offset && rev == a.since)
		i = end = i + MIN(a.offset, kvstore_since(f, rev + 1) - i);
	walk.scans_max =
	    MAX(progress_scans_left(f->progress), now ? SCANS_MIN : 0);
	if (rev < f->rev)
		count = select_changes(f, walk, i, &end, &rev, &is_too_long);
	*since = rev;
	if (count == 0 && !now)
		return rev < f->rev ? WIRE_NOT_APPLIED : WIRE_ABSENT;
	/* Fail instead of sending an empty reply, because the client would
	 * conclude from an empty reply that it has seen all changes up to
	 * `from`. */
	if (from > f->rev)
		return kvargs_fail_for(err, WIRE_BUSY, WIRE_REASON_FUTURE,
		    "revision %llu has not reached this server, its latest is "
		    "%llu",
		    (unsigned long long)from, (unsigned long long)f->rev);
	/* Do not pack a reply that is certain to be refused. */
	if (count > MP_OBJECTS_MAX / 19)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "the answer is too large: a message can have at most %u "
		    "objects",
		    (unsigned)MP_OBJECTS_MAX);
	if (is_too_long)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "the answer is too long: the limit is %zu bytes",
		    WIRE_ANSWER_LEN_MAX);
	mp_put_map(reply, 3 + a.has.offset);
	mp_put_kv_u64(reply, "rev", rev);
	if (a.has.offset)
		mp_put_kv_u64(reply, "offset", end - kvstore_since(f, rev));
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_str(reply, "events");
	mp_put_array(reply, count);
	while (count > 0) {
		const struct record *r = kvstore_change(f, i);
		const bool matches = matches_watch(&a, r);

		if (matches)
			put_watch_event(f, reply, r, a.prev);
		count -= matches;
		i = step_over(f, &walk, i, matches);
	}
	return WIRE_OK;
}
