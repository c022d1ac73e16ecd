/*
 * job_timers.c - the leases that end the claims and the delays of jobs.
 *
 * A client needs the right to write taken/ID to use its timer as a lease, even
 * after the key of a claim was deleted.  A command that deletes the value of a
 * job also deletes attempts/ID and any delay, in the same revision.
 */
#include "raftd/fsm/kv/jobs/job_timers.h"

#include <errno.h>

#include "raftctl/lib/records/job_keys.h"
#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/store/kvform.h"

/* The hashed IDs of claims are from here to FSM_NUMBER_MAX. */
#define HASHED_ID_MIN (FSM_NUMBER_MAX / 2)
/* The name of a stand-in timer (see adopt_lease()) is this prefix and a hashed
 * ID.  No queue has this prefix. */
#define STAND_IN_PREFIX JOBS_PREFIX "/"
#define STAND_IN_KEY_LEN (sizeof(STAND_IN_PREFIX) - 1 + sizeof(uint64_t))
#define STAND_IN_MS_MAX (UINT64_C(24) * 3600 * 1000) /* as raftctl's --ttl */

static uint64_t
get_hashed_id(struct mp_span key)
{
	return HASHED_ID_MIN + digest_of(key.p, key.len).lo % HASHED_ID_MIN;
}

static struct mp_span
write_stand_in_key(uint64_t id, uint8_t key[STAND_IN_KEY_LEN])
{
	memcpy(key, STAND_IN_PREFIX, STAND_IN_KEY_LEN - sizeof(id));
	kvform_put64(key + STAND_IN_KEY_LEN - sizeof(id), id);
	return mp_span(key, STAND_IN_KEY_LEN);
}

bool
job_timers_have_room(const struct fsm *f, uint32_t count)
{
	return !f->old.no_timers ||
	       f->leases.count + count <= leases_limit(f, LEASE_FOR_KEY);
}

struct lease *
job_timers_delay(struct fsm *f, uint64_t ms, bool *full)
{
	*full = false;
	return f->old.no_timers ? lease_grant(f, ms, LEASE_FOR_KEY, full)
				: timer_grant(f, ms, true);
}

struct lease *
job_timers_claim(
    struct fsm *f, struct mp_span key, struct mp_span claim, uint64_t ttl)
{
	struct lease *l;
	bool full;

	if (f->old.no_timers)
		return lease_grant_as(f, get_hashed_id(key), ttl, &full);
	l = timer_grant(f, ttl, false);
	return l != NULL && timer_set_name(&f->leases, l, key, claim) == 0
		   ? l
		   : NULL;
}

struct lease *
job_timers_find(const struct fsm *f, struct mp_span key)
{
	const uint64_t id = get_hashed_id(key);
	uint8_t text[STAND_IN_KEY_LEN];
	struct lease *l;

	if (f->old.no_timers) {
		l = lease_find_kind_above(f, LEASE_OF_CLIENT, id - 1);
		return l != NULL && l->id == id ? l : NULL;
	}
	l = timer_find(f, key);
	return l != NULL ? l : timer_find(f, write_stand_in_key(id, text));
}

/* If the lease is a claim, return its `taken` record; otherwise NULL. */
static const struct record *
find_claim_record(const struct fsm *f, const struct lease *l)
{
	const struct record *r = NULL;

	while ((r = lease_next_key(l, r)) != NULL)
		if (lease_is_timer_key(f, record_key_span(r)) &&
		    get_hashed_id(record_key_span(r)) == l->id &&
		    job_key_is_name(record_value_span(r)))
			break;
	return r;
}

/*
 * Convert a lease with an ID in the range of claims into a timer.
 *
 * A lease without keys is ambiguous: it can be a claim that has lost its key,
 * or an ordinary lease of a client.  Keep such a lease, and create a stand-in
 * timer that blocks the job instead.  Renewing the lease does not extend that
 * timer.
 */
static int
adopt_lease(struct fsm *f, struct lease *l)
{
	const struct record *taken = find_claim_record(f, l);
	uint8_t text[STAND_IN_KEY_LEN];
	uint64_t ms;

	if (taken != NULL) {
		timer_adopt(f, l);
		return timer_set_name(&f->leases, l, record_key_span(taken),
		    record_value_span(taken));
	}
	if (l->key_count > 0 || !lease_is_live(f, l))
		return 0;
	ms = l->due - f->time;
	/* No claim contains a NUL, so no worker can end this timer. */
	return job_timers_claim(f, write_stand_in_key(l->id, text),
		   mp_span("", 1),
		   ms < STAND_IN_MS_MAX ? ms : STAND_IN_MS_MAX) != NULL
		   ? 0
		   : -ENOMEM;
}

int
job_timers_adopt(struct fsm *f)
{
	uint64_t id = HASHED_ID_MIN - 1;
	struct lease *l;

	while ((l = lease_find_kind_above(f, LEASE_OF_CLIENT, id)) != NULL &&
	       l->id < FSM_NUMBER_MAX) {
		id = l->id;
		if (!l->automatic && adopt_lease(f, l) < 0)
			return -ENOMEM;
	}
	return 0;
}
