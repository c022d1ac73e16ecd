/*
 * repaired_places.c - find damage in the log that no longer matters, because a
 * leader has resent the lost entries.
 */
#include "raftwal/log/repaired_places.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/file/bytes.h"
#include "raftwal/log/log_groups.h"

void
repaired_release(struct repaired_places *m)
{
	free(m->is_lossy);
	memset(m, 0, sizeof(*m));
}

void
repaired_reset(struct repaired_places *m)
{
	m->count = m->noted = m->outer = m->next = 0;
	m->outer_end = 0;
	m->outer_file[0] = '\0';
}

int
repaired_add_problem(struct repaired_places *m, const struct wal_problem *p)
{
	if (m->count == m->cap) {
		size_t cap = m->cap == 0 ? 16 : m->cap * 2;
		bool *more = reallocarray(m->is_lossy, cap, sizeof(*more));

		if (more == NULL)
			return -ENOMEM;
		m->is_lossy = more;
		m->cap = cap;
	}
	/* The scan reports a damaged batch first, then the damaged records in
	 * it. */
	if (p->offset >= m->outer_end || strcmp(p->file, m->outer_file) != 0) {
		m->outer = m->count;
		m->outer_end = p->offset + p->len;
		memcpy(m->outer_file, p->file, sizeof(m->outer_file));
	}
	m->is_lossy[m->count++] = false;
	return 0;
}

void
repaired_add_loss(struct repaired_places *m)
{
	for (size_t i = m->outer; i < m->count; i++)
		m->is_lossy[i] = true;
}

void
repaired_add_record(struct repaired_places *m, const struct record *r)
{
	if (r->kind == RECORD_DAMAGE && r->len == 8 && get_le64(r->payload) > 0)
		m->noted = m->count;
}

bool
repaired_any(const struct repaired_places *m, const struct groups *gs)
{
	bool any = false;

	for (size_t i = 0; i < m->noted; i++)
		any |= m->is_lossy[i];
	for (size_t i = 0; i < gs->count; i++)
		any &= !gs->pub[i].damaged;
	return any && !groups_state_lost(gs);
}

bool
repaired_next(struct repaired_places *m)
{
	size_t i = m->next++;

	return i < m->noted && m->is_lossy[i];
}
