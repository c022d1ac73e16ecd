/*
 * check_archives.c - check that archives reproduce earlier states.
 */
#include "tests/sim/check_archives.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "raftd/fsm/kv/kv.h"
#include "raftd/host/records/retain_log.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/state/earlier_state.h"
#include "raftsnap/state/state.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/stream_log.h"
#include "raftwal/file/bytes.h"
#include "tests/sim/check_repairs.h"
#include "tests/sim/check_state.h"

#define STATES_PER_SERVER 3 /* states per server */

static void
compare_digest(struct server *s, uint64_t index, const struct state *state)
{
	const struct checker *c = s->sim->checker;
	struct fsm_digest d = kv_ops.digest(state->fsm);

	if (index >= c->digest_cap || !c->digest[index].known)
		return;
	mark(MARK_PAST_FOUND);
	if (d.hi != c->digest[index].d.hi || d.lo != c->digest[index].d.lo)
		sim_fail(s->sim,
		    "archive: s%u restores a wrong state of index %" PRIu64,
		    s->number + 1, index);
}

static void
check_state_at(struct server *s, uint64_t index)
{
	const struct moment at = {.kind = MOMENT_INDEX, .n = index};
	struct simdisk_stat st;
	struct errtext et = {""};
	struct state state;
	int error = earlier_state_load(
	    simdisk_disk(s->disk), s->sim->group, &at, &state, &et);

	simdisk_stat(s->disk, &st);
	if (error == 0) {
		compare_digest(s, index, &state);
		state_release(&state);
	} else if (error == -ENOENT) {
		mark(MARK_PAST_GONE);
	} else if (!s->damaged && !s->replaced && st.faults == 0) {
		sim_fail(s->sim,
		    "archive: s%u cannot restore the state of index "
		    "%" PRIu64 ": %s",
		    s->number + 1, index, et.text);
	}
}

/* Return true if these are the entries that the checker saw before. */
static bool
entries_match(
    const struct server *s, uint64_t index, const uint8_t *p, size_t len)
{
	struct record r;
	size_t size;

	for (; len > 0; index++, p += size, len -= size) {
		const struct entry *e;

		size = record_read(p, len, &r);
		e = entry_find(s->sim->checker, index, r.term);
		/* Each server creates the first entry itself and does not write
		 * it. */
		if (size == 0 || r.index != index ||
		    (e == NULL ? index != 1 : e->crc != get_le32(p)))
			return false;
	}
	return true;
}

/* Check the log of a server and its archive like `raftwal check`. */
static void
check_segments(struct server *s)
{
	struct archive_view past = {
	    .under = *simdisk_disk(s->disk), .last = UINT64_MAX};
	struct disk all = archive_view_disk(&past);
	struct simdisk_stat before, after;
	struct wal_report report;
	int error;

	simdisk_stat(s->disk, &before);
	error = wal_check(&all, NULL, NULL, &report, NULL);
	simdisk_stat(s->disk, &after);
	if (after.faults == before.faults && (error < 0 || report.damaged > 0))
		sim_fail(s->sim, "archive: s%u has a damaged log: %s",
		    s->number + 1, error < 0 ? strerror(-error) : report.text);
}

void
archives_check_log(struct server *s)
{
	static uint8_t buf[1 << 20];
	const struct raft *core = host_core(s->host, s->sim->group);
	uint64_t index, last, term, end = shadow_of(s)->durable.last;
	struct simdisk_stat before, after;
	struct raft_status st;
	struct stream_log *stored;
	int error = 0;
	size_t len;

	if (!server_status(s, &st) ||
	    stream_log_open(simdisk_disk(s->disk), s->sim->group, &stored) < 0)
		return;
	simdisk_stat(s->disk, &before);
	if (end > st.applied)
		end = st.applied;
	/* Skip entries whose replacements are not on disk yet. */
	while (end >= st.first &&
	       terms_at(&shadow_of(s)->durable, end) != raft_term_at(core, end))
		end--;
	for (index = st.first; index <= end; index = last + 1) {
		term = raft_term_at(core, index);
		for (last = index;
		     last < end && raft_term_at(core, last + 1) == term;)
			last++;
		error = stream_log_read(
		    stored, index, last, term, buf, sizeof(buf), &len, &last);
		if (error < 0)
			break;
		if (!entries_match(s, index, buf, len)) {
			sim_fail(s->sim,
			    "archive: s%u reads a wrong entry %" PRIu64,
			    s->number + 1, index);
			break;
		}
	}
	/* A planned disk fault may have caused the error. */
	simdisk_stat(s->disk, &after);
	if (error < 0 && after.faults == before.faults)
		sim_fail(s->sim,
		    "archive: s%u cannot read entry %" PRIu64 ": %s",
		    s->number + 1, index, strerror(-error));
	stream_log_close(stored);
	if (!s->sim->failed)
		check_segments(s);
}

/* Check that the search for deleted segments accepts an intact disk. */
static void
check_nothing_missing(struct server *s)
{
	struct simdisk_stat before, after;
	bool lacks;

	simdisk_stat(s->disk, &before);
	lacks = retain_lacks_segments(s->host);
	simdisk_stat(s->disk, &after);
	if (lacks && after.faults == before.faults)
		sim_fail(s->sim, "archive: s%u misses segments that it has",
		    s->number + 1);
}

void
archives_check_logs(struct sim *sim)
{
	struct server *intact = NULL;

	for (unsigned i = 0; i < sim->server_count && !sim->failed; i++) {
		struct server *s = sim->server[i];

		if (server_is_up(s) && !s->unchecked && !s->damaged &&
		    !s->replaced) {
			archives_check_log(s);
			check_nothing_missing(s);
			intact = s;
		}
	}
	if (intact != NULL && !sim->failed)
		repairs_check_copies(intact);
}

void
archives_check(struct sim *sim)
{
	struct prng p;

	prng_init(&p, sim->options.seed, PRNG_ARCHIVE);
	for (unsigned i = 0; i < sim->server_count; i++) {
		struct server *s = sim->server[i];

		for (int n = 0; n < STATES_PER_SERVER && !sim->failed; n++) {
			if (!server_is_up(s) || s->unchecked ||
			    host_applied(s->host) == 0)
				break;
			check_state_at(
			    s, prng_range(&p, 1, host_applied(s->host)));
		}
	}
}
