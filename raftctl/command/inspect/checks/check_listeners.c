/*
 * check_listeners.c - find servers that lack a Kafka listener or share its
 * address, for `doctor`.
 */
#include "raftctl/command/inspect/checks/check_listeners.h"

#include <string.h>

#include "raftctl/lib/base/text/address.h"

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

/*
 * Return the address that a server advertises for a listener, or for the main
 * one if `name` is NULL.  Return NULL if the address is missing.  Also return
 * NULL for a wildcard, because each server replaces it with its own host.
 */
static const char *
get_address(const struct member_answer_row *row, const char *name)
{
	const char *address = json_string_value(
	    name != NULL ? json_object_get(get_listeners(row), name)
			 : json_object_get(row->status, "kafka"));

	if (address == NULL || address[0] == '\0' ||
	    address_is_wildcard(address))
		return NULL;
	return address;
}

/* Report each server that has the address of an earlier one. */
static void
check_addresses(
    struct findings *f, const struct member_answers *s, const char *name)
{
	for (unsigned i = 1; i < s->count; i++) {
		const char *address = get_address(&s->rows[i], name);

		for (unsigned n = 0; n < i && address != NULL; n++) {
			const char *other = get_address(&s->rows[n], name);

			if (other == NULL || strcmp(address, other) != 0 ||
			    s->rows[n].id == s->rows[i].id)
				continue;
			add_finding(f, "listener", false,
			    "servers %llu and %llu both advertise the Kafka "
			    "address %s, so clients cannot reach each leader; "
			    "give each server its own address in '%s'",
			    member_row_server(&s->rows[n]),
			    member_row_server(&s->rows[i]), address,
			    name != NULL ? "kafka-listener"
					 : "kafka-advertise");
			break;
		}
	}
}

void
check_listeners(struct findings *f, const struct member_answers *s)
{
	json_t *all = json_object(), *address;
	const char *name;

	check_addresses(f, s, NULL);
	for (unsigned i = 0; i < s->count; i++)
		(void)json_object_update(all, get_listeners(&s->rows[i]));
	json_object_foreach(all, name, address)
	{
		for (unsigned i = 0; i < s->count; i++)
			if (s->rows[i].status != NULL &&
			    json_object_get(get_listeners(&s->rows[i]), name) ==
				NULL)
				report_missing(f, &s->rows[i], name);
		check_addresses(f, s, name);
	}
	json_decref(all);
}
