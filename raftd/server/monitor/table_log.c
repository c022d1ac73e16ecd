/*
 * table_log.c - log when a fixed table becomes nearly full, full, or has room
 * again.
 */
#include "raftd/server/monitor/table_log.h"

#include <string.h>

#include "raftd/server/os/log.h"

#define HYSTERESIS_PERCENT 10

static enum table_state
get_table_state(uint64_t percent)
{
	if (percent >= 100)
		return TABLE_FULL;
	return percent >= FIXED_TABLE_WARN_PERCENT ? TABLE_LOW : TABLE_OK;
}

/* Return the entry of a table, or else an unused one, or NULL. */
static struct logged_table *
find_logged(struct table_log *log, const char *name)
{
	for (unsigned i = 0; i < FIXED_TABLES_MAX; i++)
		if (log->table[i].name[0] == '\0' ||
		    strcmp(log->table[i].name, name) == 0)
			return &log->table[i];
	return NULL;
}

static void
update_table(struct logged_table *logged, const struct fixed_table *t)
{
	const unsigned long long used = t->used, limit = t->limit;
	const uint64_t percent = fixed_table_percent(t);
	const enum table_state now = get_table_state(percent);
	const enum table_state lasting =
	    get_table_state(percent + HYSTERESIS_PERCENT);

	memcpy(logged->name, t->name, sizeof(logged->name));
	if (now > logged->state) {
		logged->state = now;
		log_event(HOST_WARN,
		    "event=%s table=%s used=%llu limit=%llu text=\"%s\"",
		    now == TABLE_FULL ? "table_full" : "table_low", t->name,
		    used, limit, t->remedy);
	} else if (lasting < logged->state) {
		logged->state = lasting;
		if (lasting == TABLE_OK)
			log_event(HOST_INFO,
			    "event=table_ok table=%s used=%llu limit=%llu",
			    t->name, used, limit);
	}
}

void
table_log_update(struct table_log *log, const struct fixed_tables *list)
{
	struct logged_table *logged;

	for (unsigned i = 0; i < list->count; i++)
		if ((logged = find_logged(log, list->row[i].name)) != NULL)
			update_table(logged, &list->row[i]);
}
