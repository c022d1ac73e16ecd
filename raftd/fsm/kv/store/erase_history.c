/*
 * erase_history.c - remove deleted data from the state itself.
 */
#include "raftd/fsm/kv/store/erase_history.h"

#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/write_result.h"

enum wire_status
erase_history(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	(void)a;
	if (!sessions_drop_records(&f->sessions)) {
		f->broken = true;
		return kvargs_no_memory(err);
	}
	quiet_forget(f, f->rev);
	/* A revision without changes names no key, and has no previous values.
	 * A watch that is up to date can still continue. */
	f->compacted = ++f->rev;
	f->deleting_rev = 0;
	f->last_deleted = f->applied;
	if (reply == NULL)
		return WIRE_OK;
	write_result_begin(reply, f->rev, f->group, 1);
	mp_put_kv_u64(reply, "compacted", f->compacted);
	return WIRE_OK;
}

void
erase_history_tick(struct fsm *f)
{
	if (!f->old.ticks_keep_sessions && !f->rules.unstarted)
		sessions_expire(&f->sessions, f->time);
}

bool
erase_history_has_replies(const struct fsm *f)
{
	return sessions_have_records(&f->sessions);
}
