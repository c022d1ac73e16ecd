/*
 * sick_servers.c - ask the servers of a load whether they are sick.
 */
#include "loadgen/load/sick_servers.h"

#include <assert.h>

#define PERIOD_NS 1000000000u

static_assert(ENDPOINTS_MAX <= 64, "a set of servers is a uint64_t");

void
sick_servers_ask(struct sick_servers *s, struct link *l, uint64_t now_ns)
{
	if (l->state != LINK_UP || now_ns < s->next_ns[l->endpoint])
		return;
	s->next_ns[l->endpoint] = now_ns + PERIOD_NS;
	frame_put_request(&l->out, LINK_MSGID_HELLO, "hello");
	mp_put_array(&l->out, 0);
}

bool
sick_servers_read(
    struct sick_servers *s, const struct link *l, const struct frame *f)
{
	const uint64_t bit = UINT64_C(1) << l->endpoint;
	struct mp_cur c = mp_cur_span(f->result);
	bool is_sick = false;
	struct mp_map m;

	if (f->msgid != LINK_MSGID_HELLO)
		return false;
	if (mp_read_mapping(&c, &m) == 0)
		(void)mp_opt_bool(&m, "sick", &is_sick);
	s->sick = is_sick ? s->sick | bit : s->sick & ~bit;
	return true;
}
