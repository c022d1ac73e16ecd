/*
 * check_listeners.c - find servers that lack a Kafka listener, for `doctor`.
 */
#include "raftctl/command/inspect/check_listeners.h"

static json_t *
get_listeners(const struct member_answer_row *row)
{
	return json_object_get(row->status, "kafka_listeners");
}

/* A server without Kafka is no problem: another replica serves its groups. */
static void
report_missing(
    struct findings *f, const struct member_answer_row *row, const char *name)
{
	const unsigned long long id = member_row_server(row);

	if (!json_is_string(json_object_get(row->status, "kafka")))
		add_finding(f, "listener", true,
		    "server %llu serves no Kafka clients, so the listener '%s' "
		    "leaves it out",
		    id, name);
	else
		add_finding(f, "listener", false,
		    "server %llu lacks the Kafka listener '%s', whose clients "
		    "cannot use the partitions and consumer groups that this "
		    "server leads; set 'kafka-listener' there",
		    id, name);
}

void
check_listeners(struct findings *f, const struct member_answers *s)
{
	json_t *all = json_object(), *address;
	const char *name;

	for (unsigned i = 0; i < s->count; i++)
		(void)json_object_update(all, get_listeners(&s->rows[i]));
	json_object_foreach(all, name, address)
	{
		for (unsigned i = 0; i < s->count; i++)
			if (s->rows[i].status != NULL &&
			    json_object_get(get_listeners(&s->rows[i]), name) ==
				NULL)
				report_missing(f, &s->rows[i], name);
	}
	json_decref(all);
}
