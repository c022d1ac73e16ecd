/*
 * table_report.c - collect the fixed tables of a process, and describe them.
 */
#include "raftd/host/report/table_report.h"

#include <stdio.h>

#include "raftctl/lib/base/shares/share.h"
#include "raftd/fsm/session.h"
#include "raftd/host/report/metrics_text.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/requests/watch/watchers.h"

void
host_tables(const struct host *h, struct fixed_tables *list)
{
	list->count = 0;
	if (h->ops->add_tables != NULL)
		h->ops->add_tables(h->fsm, list);
	if (h->ops->watch != NULL)
		fixed_tables_add(list, "watches", watchers_count(h),
		    share_of_one(SHARE_NEARLY_ALL, WATCHERS_MAX),
		    "restart the client that leaks watches");
	fixed_tables_add(list, "long_polls", host_count_polls(h),
	    share_of_one(SHARE_NEARLY_ALL, HOST_POLLS_MAX),
	    "find the client with the most open requests in 'raftctl "
	    "clients --users', and restart it");
	fixed_tables_add(list, "request_ids",
	    SESSION_COUNT_MAX - h->ops->ids_left(h->fsm, mp_span("", 0)),
	    SESSION_COUNT_MAX - shares_reserved_ids(h),
	    "let clients use fewer request IDs, each of which stays for a day");
	if (h->env.add_tables != NULL)
		h->env.add_tables(h->env.ctx, list);
}

void
table_report_describe(const struct fixed_table *t, char text[TABLE_TEXT_MAX])
{
	const bool is_full = fixed_table_percent(t) >= 100;

	(void)snprintf(text, TABLE_TEXT_MAX,
	    FIXED_TABLE_TEXT "%s' is %s (%llu of %llu)%s; %s", t->name,
	    is_full ? "full" : "nearly full", (unsigned long long)t->used,
	    (unsigned long long)t->limit,
	    is_full ? ", so requests can be refused" : "", t->remedy);
}

void
table_report_put_metric(const struct host *h, struct mp_buf *b)
{
	static const char name[] = "raftd_table_fill_ratio";
	char label[METRIC_LABEL_MAX];
	struct fixed_tables list;

	host_tables(h, &list);
	metric_begin(b, name, "gauge",
	    "Entries of a fixed table, divided by its limit.");
	for (unsigned i = 0; i < list.count; i++)
		mp_put_fmt(b, "%s{%s} %.9g\n", name,
		    metric_label(label, "table", list.row[i].name),
		    (double)list.row[i].used / (double)list.row[i].limit);
}
