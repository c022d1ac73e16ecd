/*
 * paused_entry.c - hide the changes of an entry until its last step.
 */
#include "raftd/fsm/kv/store/paused_entry.h"

#include <stdlib.h>

#include "raftd/fsm/kv/store/kvstore.h"

struct change_marks
paused_get_marks(const struct fsm *f)
{
	return (struct change_marks){.rev = f->rev,
	    .weight = f->history.weight,
	    .last_deleted = f->last_deleted};
}

static void
set_marks(struct fsm *f, struct change_marks m)
{
	f->rev = m.rev;
	f->history.weight = m.weight;
	f->last_deleted = m.last_deleted;
}

void
paused_hide_changes(struct fsm *f)
{
	f->paused->hidden = paused_get_marks(f);
	set_marks(f, f->paused->start.marks);
}

void
paused_show_changes(struct fsm *f)
{
	set_marks(f, f->paused->hidden);
}

bool
paused_is_active(const struct fsm *f)
{
	return f->paused != NULL;
}

void
paused_end(struct fsm *f)
{
	if (f->paused == NULL)
		return;
	mp_buf_release(&f->paused->reply);
	free(f->paused->txn);
	free(f->paused);
	f->paused = NULL;
}
