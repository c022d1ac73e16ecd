/*
 * rank_clients.c - add up the rows of query_clients.h, and rank them.
 */
#include "raftctl/command/clients/rank_clients.h"

#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/json_member.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/wire/wire.h"

struct load
load_of_row(const json_t *row)
{
	struct load l;

	for (enum load_figure f = 0; f < LOAD_FIGURES; f++)
		l.figure[f] =
		    json_number_value(json_object_get(row, load_info(f)->name));
	return l;
}

bool
is_server_row(const json_t *row)
{
	return strcmp(json_member_text(row, "who"), WIRE_SERVER) == 0;
}

static void
set_figures(json_t *row, const struct load *l, enum load_figure end)
{
	for (enum load_figure f = 0; f < end; f++)
		(void)json_object_set_new(row, load_info(f)->name,
		    load_info(f)->has_fraction
			? json_real(load_round(l->figure[f]))
			: json_integer((json_int_t)l->figure[f]));
}

/* ---- the order ----------------------------------------------------------- */

struct ranked_row {
	json_t *row;
	double rank;
	size_t index;
};

static int
compare_ranks(const void *left, const void *right)
{
	const struct ranked_row *a = left, *b = right;
	const int order = (a->rank < b->rank) - (a->rank > b->rank);

	return order != 0 ? order
			  : (a->index > b->index) - (a->index < b->index);
}

/*
 * Add `weight` and `mostly` to each row.  Release the list, and return a sorted
 * copy.  Sort the servers' own rows to the end, because the servers send
 * requests on behalf of other users.
 */
static json_t *
sort_rows(json_t *list)
{
	const size_t count = json_array_size(list);
	struct ranked_row *rank = calloc(count + 1, sizeof(*rank));
	json_t *sorted = json_array();

	if (rank == NULL)
		err(71, "cannot sort the clients");
	for (size_t i = 0; i < count; i++) {
		json_t *row = json_array_get(list, i);
		const struct load l = load_of_row(row);
		const double weight = load_get_weight(&l);

		(void)json_object_set_new(
		    row, "weight", json_real(load_round(weight)));
		(void)json_object_set_new(row, "mostly",
		    weight > 0
			? json_string(load_info(load_find_heaviest(&l))->name)
			: json_null());
		rank[i] = (struct ranked_row){
		    row, is_server_row(row) ? -1 : load_get_rank(&l), i};
	}
	qsort(rank, count, sizeof(*rank), compare_ranks);
	for (size_t i = 0; i < count; i++)
		(void)json_array_append(sorted, rank[i].row);
	free(rank);
	json_decref(list);
	return sorted;
}

/* ---- users --------------------------------------------------------------- */

/* Insert a number into a sorted list without duplicates. */
static void
add_number(json_t *list, json_int_t n)
{
	size_t at = json_array_size(list);

	while (at > 0 && json_integer_value(json_array_get(list, at - 1)) > n)
		at--;
	if (at == 0 || json_integer_value(json_array_get(list, at - 1)) != n)
		(void)json_array_insert_new(list, at, json_integer(n));
}

/* Choose the row that supplies the recent request for a user's total. */
static json_t *
find_telling_part(json_t *parts)
{
	json_t *part, *best = json_array_get(parts, 0);
	double most = -1;
	size_t i;

	json_array_foreach(parts, i, part)
	{
		const struct load l = load_of_row(part);
		/* Prefer a request with a key to a lookup of the servers. */
		const bool has_key = json_object_get(part, "key") == NULL ||
				     json_member_text(part, "key")[0] != '\0';
		const double weight = load_get_weight(&l) + has_key;

		if (json_member_text(part, "method")[0] != '\0' &&
		    weight > most) {
			best = part;
			most = weight;
		}
	}
	return best;
}

static json_t *
merge_parts(json_t *parts)
{
	json_t *sum = json_copy(find_telling_part(parts)), *part;
	json_t *servers = json_array(), *groups = json_array();
	struct load total = {{0}};
	size_t i;

	json_array_foreach(parts, i, part)
	{
		const struct load l = load_of_row(part);

		load_add(&total, &l);
		add_number(servers, jsontext_integer(part, "server"));
		add_number(groups, jsontext_integer(part, "group"));
		if (json_member_text(sum, "program")[0] == '\0')
			(void)json_object_set(
			    sum, "program", json_object_get(part, "program"));
	}
	set_figures(sum, &total, LOAD_FIGURES);
	(void)json_object_del(sum, "server");
	(void)json_object_del(sum, "group");
	(void)json_object_set_new(sum, "servers", servers);
	(void)json_object_set_new(sum, "groups", groups);
	return sum;
}

json_t *
rank_users(json_t *users)
{
	json_t *by_name = json_object(), *list = json_array(), *row, *parts;
	const char *key;
	char name[256];
	size_t i;

	json_array_foreach(users, i, row)
	{
		(void)snprintf(name, sizeof(name), "%s %s",
		    json_member_text(row, "from"),
		    json_member_text(row, "who"));
		if (json_object_get(by_name, name) == NULL)
			(void)json_object_set_new_nocheck(
			    by_name, name, json_array());
		(void)json_array_append(json_object_get(by_name, name), row);
	}
	json_object_foreach(by_name, key, parts)(void)
	    json_array_append_new(list, merge_parts(parts));
	json_decref(by_name);
	return sort_rows(list);
}

/* ---- connections --------------------------------------------------------- */

/* Set the keys that the row of a gateway lacks. */
static void
complete_row(json_t *row)
{
	static const char *const keys[] = {"client", "age_ms", "unread_bytes",
	    "port", "pid", "program", "method"};

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		if (json_object_get(row, keys[i]) == NULL)
			(void)json_object_set_new(row, keys[i], json_null());
	if (json_is_null(json_object_get(row, "method")))
		(void)json_object_set_new(row, "key", json_null());
	for (enum load_figure f = 0; f < LOAD_OF_CONNECTION; f++)
		if (json_object_get(row, load_info(f)->name) == NULL)
			(void)json_object_set_new(
			    row, load_info(f)->name, json_null());
}

static json_t *
make_gateway_row(json_t *user, double connections)
{
	const struct load l = {.figure[LOAD_CONNECTIONS] = connections};
	json_t *row = json_pack("{s:O?, s:O?, s:O?, s:O?, s:O?}", "who",
	    json_object_get(user, "who"), "from", json_object_get(user, "from"),
	    "program", json_object_get(user, "program"), "server",
	    json_object_get(user, "server"), "group",
	    json_object_get(user, "group"));

	set_figures(row, &l, LOAD_OF_CONNECTION);
	return row;
}

json_t *
rank_connections(json_t *connections, json_t *users)
{
	json_t *list = json_copy(connections), *row;
	size_t i;

	json_array_foreach(users, i, row)
	{
		const struct load l = load_of_row(row);
		const double count = l.figure[LOAD_GATEWAY_CONNECTIONS] +
				     l.figure[LOAD_KAFKA_CONNECTIONS];

		if (count > 0)
			(void)json_array_append_new(
			    list, make_gateway_row(row, count));
	}
	json_array_foreach(list, i, row) complete_row(row);
	return sort_rows(list);
}
