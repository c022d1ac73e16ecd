/*
 * request_id_share.c - limit how many new request IDs each user can take.
 */
#include "raftd/server/clients/request_id_share.h"

#include <stdlib.h>
#include <sys/param.h>

#include "raftctl/lib/base/share.h"

#define HOUR_NS (3600 * UINT64_C(1000000000))
#define HOURS 25 /* 24 complete hours and the current one */

struct taker {
	uint64_t user;
	uint64_t asked_ns; /* when the user has last asked for an ID */
	uint32_t taken[HOURS];
};

/* Only a new ID needs a search, and there are few per day: no index. */
struct shares {
	unsigned count;
	struct taker taker[SHARES_USERS_MAX];
};

struct shares *
shares_new(void)
{
	return calloc(1, sizeof(struct shares));
}

void
shares_free(struct shares *s)
{
	free(s);
}

/* Read the options, which are the last parameter of a request. */
static bool
read_options(struct mp_span params, struct mp_map *m)
{
	struct mp_cur c = mp_cur_span(params);
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || count == 0)
		return false;
	while (--count > 0)
		if (mp_skip(&c) < 0)
			return false;
	return mp_peek(&c) == MP_MAP && mp_read_mapping(&c, m) == 0;
}

bool
shares_get_id(const struct frame *f, struct mp_span *id)
{
	uint64_t since = UINT64_MAX;
	struct mp_map m;

	id->p = NULL;
	return read_options(f->params, &m) &&
	       mp_opt_bytes(&m, "session", id, SIZE_MAX) == 0 &&
	       id->p != NULL && mp_opt_u64(&m, "since", &since) == 0 &&
	       since == UINT64_MAX;
}

/* Count the IDs that a user has taken in the HOURS that end with `hour`. */
static uint64_t
count_taken(const struct taker *t, uint64_t hour)
{
	const uint64_t last = t->asked_ns / HOUR_NS;
	uint64_t taken = 0;

	for (uint64_t age = 0; hour - last + age < HOURS; age++)
		taken += t->taken[(last + HOURS - age) % HOURS];
	return taken;
}

static struct taker *
get_taker(struct shares *s, uint64_t user)
{
	struct taker *t = s->taker;

	for (unsigned i = 0; i < s->count; i++)
		if (t[i].user == user)
			return &t[i];
	if (s->count < SHARES_USERS_MAX)
		t += s->count++;
	else
		for (unsigned i = 1; i < s->count; i++)
			if (s->taker[i].asked_ns < t->asked_ns)
				t = &s->taker[i];
	*t = (struct taker){.user = user};
	return t;
}

uint64_t
shares_reserved(const struct shares *s, uint64_t now_ns)
{
	uint64_t most = 0;

	for (unsigned i = 0; i < s->count; i++)
		most = MAX(most, count_taken(&s->taker[i], now_ns / HOUR_NS));
	return most * SHARE_HALF / SHARE_NEARLY_ALL;
}

bool
shares_take_id(struct shares *s, uint64_t user, uint32_t free, uint64_t now_ns)
{
	const uint64_t hour = now_ns / HOUR_NS;
	struct taker *t;

	if (free == UINT32_MAX)
		return true;
	t = get_taker(s, user);
	for (uint64_t age = 0; age < MIN(hour - t->asked_ns / HOUR_NS, HOURS);
	     age++)
		t->taken[(hour - age) % HOURS] = 0;
	t->asked_ns = now_ns;
	if (!share_fits(SHARE_NEARLY_ALL, count_taken(t, hour), 0, free))
		return false;
	t->taken[hour % HOURS]++;
	return true;
}
