/*
 * store_memory.c - warn if the stores of all groups outgrow the memory.
 */
#include "raftd/server/store_memory.h"

#include "raftd/server/children/group_process.h"
#include "raftd/server/children/start_groups.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/memory.h"
#include "raftd/server/server.h"

#define CHECK_NS 1000000000ull
#define MB 1000000ull
/* Percentages of the memory.  The first is the default of `store-max`. */
#define SAFE_PERCENT 40
#define WARN_PERCENT 32
#define FORGET_PERCENT 24 /* below this, a later growth warns again */

static void
report_store(struct server *s)
{
	const struct host_store store = host_store(s->host);
	struct host_store *last = &s->store_memory.reported;

	if (store.bytes / MB == last->bytes / MB && store.limit == last->limit)
		return;
	if (fdpass_send(s->group_process->channel, FDPASS_STORE, -1, &store,
		sizeof(store)) == 0)
		*last = store;
}

static void
check_stores(struct server *s)
{
	struct store_memory *m = &s->store_memory;
	struct host_store all = host_store(s->host);
	uint64_t percent;

	if (m->memory == 0)
		m->memory = memory_limit();
	percent = m->memory / 100;
	groups_add_stores(s->groups, &all);
	if (all.bytes < FORGET_PERCENT * percent)
		m->has_warned = false;
	if (m->has_warned || percent == 0 || groups_count(s->groups) == 1 ||
	    all.bytes < WARN_PERCENT * percent ||
	    all.limit / SAFE_PERCENT <= percent)
		return;
	m->has_warned = true;
	log_event(HOST_WARN,
	    "event=store_memory bytes=%llu memory=%llu text=\"the stores of "
	    "all groups can exhaust the memory before they are full: add "
	    "memory, or set store-max so that together they stay below %llu "
	    "MB\"",
	    (unsigned long long)all.bytes, (unsigned long long)m->memory,
	    SAFE_PERCENT * percent / MB);
}

void
store_memory_tick(struct server *s, uint64_t now_ns)
{
	if (now_ns < s->store_memory.next_ns)
		return;
	s->store_memory.next_ns = now_ns + CHECK_NS;
	if (s->group_process != NULL)
		report_store(s);
	else if (s->groups != NULL)
		check_stores(s);
}
