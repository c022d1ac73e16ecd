/*
 * final_state.c - the state of a cluster at the end of its timeline.
 */
#include "faults/view/final_state.h"

#include <stdlib.h>
#include <string.h>

static uint64_t
bit_of(unsigned long server)
{
	return server >= 1 && server <= 64 ? UINT64_C(1) << (server - 1) : 0;
}

/* Parse the first list of IDs in a text such as "voters: 1,2,4 (4 members)". */
static uint64_t
parse_voters(const char *text)
{
	uint64_t voters = 0;
	char *end;

	for (text += strcspn(text, "0123456789");; text = end + 1) {
		voters |= bit_of(strtoul(text, &end, 10));
		if (*end != ',')
			return voters;
	}
}

static void
add_active_fault(struct final_state *f, const struct timeline_moment *m)
{
	if (strncmp(m->text, "fault: ", 7) == 0)
		f->fault = m;
	else if (strncmp(m->text, "raftlab pause ", 14) == 0)
		f->paused |= bit_of(m->server);
}

struct final_state
final_state_of(const struct timeline *s)
{
	struct final_state f = {0};
	uint64_t voters = UINT64_MAX;

	for (size_t i = 0; i < s->count; i++) {
		const struct timeline_moment *m = &s->moment[i];

		if (m->what == TIMELINE_LEADER &&
		    timeline_leader_end(s, m) == TIMELINE_OPEN)
			f.leader = m;
		else if (m->what == TIMELINE_LOST)
			f.lost = m;
		else if (m->what == TIMELINE_CONFIG)
			voters = parse_voters(m->text);
		else if (m->what == TIMELINE_DOWN && m->until == TIMELINE_OPEN)
			f.down |= bit_of(m->server);
		else if (m->what == TIMELINE_FAULT && m->until == TIMELINE_OPEN)
			add_active_fault(&f, m);
	}
	/* `faults heal` restarts the server of its fault. */
	if (f.fault != NULL)
		voters &= ~bit_of(f.fault->server);
	f.down &= voters;
	f.paused &= voters & ~f.down;
	return f;
}
