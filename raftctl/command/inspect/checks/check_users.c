/*
 * check_users.c - name the user behind slow requests and full tables.
 */
#include "raftctl/command/inspect/checks/check_users.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/command/clients/query_clients.h"
#include "raftctl/command/clients/rank_clients.h"
#include "raftctl/command/inspect/checks/check_links.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/wire/fixed_tables.h"

#define ASK_MS_MAX 2000
#define MORE "'raftctl clients --users' shows more"
/* An average of fewer requests may only show that they waited for a leader. */
#define REQUESTS_MIN 10
#define USER_NAME_MAX 256

bool
requests_are_slow(json_t *status, const char *kind, double slow_ms)
{
	json_t *spent =
	    json_object_get(json_object_get(status, "spent_ms"), kind);

	return json_number_value(json_object_get(spent, "mean")) > slow_ms &&
	       jsontext_integer(spent, "count") >= REQUESTS_MIN;
}

static void
name_user(json_t *user, char name[USER_NAME_MAX])
{
	const char *who = json_string_value(json_object_get(user, "who"));
	const char *from = json_string_value(json_object_get(user, "from"));
	const bool has_name = who != NULL && who[0] != '\0';
	const bool has_address = from != NULL && from[0] != '\0' &&
				 (!has_name || strcmp(from, who) != 0);

	(void)snprintf(name, USER_NAME_MAX, "%s%s%s",
	    has_name ? who : "a client without a name",
	    has_address ? " from " : "", has_address ? from : "");
}

/* ---- slow requests ------------------------------------------------------- */

static void
name_heaviest(struct findings *f, json_t *rows)
{
	json_t *users = rank_users(rows), *first = json_array_get(users, 0);
	const struct load l = load_of_row(first);
	const enum load_figure most = load_find_heaviest(&l);
	char name[USER_NAME_MAX];

	name_user(first, name);
	if (is_server_row(first) || load_get_rank(&l) < LOAD_NOTABLE)
		add_finding(
		    f, "users", true, "no user causes much load; " MORE);
	else if (load_get_weight(&l) < LOAD_NOTABLE)
		add_finding(f, "users", true,
		    "no user causes much load now, but %s has in the last "
		    "minutes; " MORE,
		    name);
	else
		add_finding(f, "users", true,
		    "the largest user is %s, with %.0f %s; " MORE, name,
		    l.figure[most], load_info(most)->unit);
	json_decref(users);
}

/* ---- tables -------------------------------------------------------------- */

/* Return the figure for the table in a warning, or LOAD_FIGURES. */
static enum load_figure
find_figure(const char *text, char name[FIXED_TABLE_NAME_MAX])
{
	enum load_figure f = LOAD_CONNECTIONS;

	if (text == NULL || sscanf(text, FIXED_TABLE_TEXT "%31[^']", name) != 1)
		return LOAD_FIGURES;
	if (strcmp(name, "long_polls") == 0)
		return LOAD_OPEN;
	if (strcmp(name, "kafka_group_bytes") == 0)
		return LOAD_KAFKA_GROUPS;
	while (f < LOAD_FIGURES && strcmp(name, load_info(f)->name) != 0)
		f++;
	return f;
}

/*
 * Add the tables that a replica reports to a map.  All replicas share a
 * replicated table, so its `server` is 0.
 */
static void
find_tables(json_t *tables, json_t *status, json_int_t server)
{
	static const char *const lists[] = {"problems", "warnings"};
	const json_int_t group = jsontext_integer(status, "group");
	char name[FIXED_TABLE_NAME_MAX], text[128];
	json_t *line;
	size_t k;

	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++)
		json_array_foreach(json_object_get(status, lists[i]), k, line)
		{
			const enum load_figure f =
			    find_figure(json_string_value(line), name);
			const json_int_t at = f >= LOAD_LEASES ? 0 : server;
			size_t len;

			if (f == LOAD_FIGURES)
				continue;
			len = (size_t)snprintf(text, sizeof(text),
			    "'%s' in group %lld", name, group);
			if (at != 0)
				(void)snprintf(text + len, sizeof(text) - len,
				    " on server %lld", at);
			(void)json_object_set_new(tables, text,
			    json_pack("{s:I, s:I, s:i}", "group", group,
				"server", at, "figure", (int)f));
		}
}

static double
get_share(json_t *user, enum load_figure f)
{
	const struct load l = load_of_row(user);

	return f != LOAD_CONNECTIONS
		   ? l.figure[f]
		   : l.figure[f] - l.figure[LOAD_GATEWAY_CONNECTIONS] -
			 l.figure[LOAD_KAFKA_CONNECTIONS];
}

/* Return the users of the replicas that have a table. */
static json_t *
select_users(json_t *rows, json_t *table)
{
	const json_int_t server = jsontext_integer(table, "server");
	json_t *own = json_array(), *row, *users;
	size_t i;

	json_array_foreach(rows, i, row)
	{
		if (jsontext_integer(row, "group") ==
			jsontext_integer(table, "group") &&
		    (server == 0 || jsontext_integer(row, "server") == server))
			(void)json_array_append(own, row);
	}
	users = rank_users(own);
	json_decref(own);
	return users;
}

static void
name_largest(struct findings *f, json_t *rows, const char *text, json_t *table)
{
	const enum load_figure figure =
	    (enum load_figure)jsontext_integer(table, "figure");
	json_t *users = select_users(rows, table), *user, *largest = NULL;
	char name[USER_NAME_MAX];
	size_t i;

	json_array_foreach(users, i, user)
	{
		if (get_share(user, figure) > get_share(largest, figure))
			largest = user;
	}
	name_user(largest, name);
	if (largest == NULL)
		add_finding(f, "users", true,
		    "no known user has entries in table %s; a server "
		    "counts only since its start",
		    text);
	else
		add_finding(f, "users", true,
		    "the largest user of table %s is %s, with %s%.0f "
		    "%s; " MORE,
		    text, name, figure >= LOAD_LEASES ? "about " : "",
		    get_share(largest, figure), load_info(figure)->unit);
	json_decref(users);
}

/* ---- all replicas -------------------------------------------------------- */

static bool
is_slow(json_t *status, double slow_ms)
{
	return requests_are_slow(status, "write", slow_ms) ||
	       requests_are_slow(status, "read", slow_ms);
}

static void
name_users(struct findings *f, const struct clients_query *q, json_t *tables,
    bool has_slow)
{
	const size_t omitted = json_array_size(q->omissions);
	const char *text;
	json_t *table;

	if (omitted > 0)
		add_finding(f, "users", true, NOT_CHECKED "the users of %s%s",
		    json_string_value(json_array_get(q->omissions, 0)),
		    omitted > 1 ? "; 'raftctl clients --users' names other "
				  "missing parts"
				: "");
	if (!q->has_answer)
		return;
	if (has_slow)
		name_heaviest(f, q->users);
	json_object_foreach(tables, text, table)
	    name_largest(f, q->users, text, table);
}

void
check_users(struct cli *cli, struct findings *f,
    const struct member_answers *servers, json_t *replicas, double slow_ms)
{
	struct clients_query q = {.wants_all_groups = true,
	    .users_max = LOAD_USERS_MAX,
	    .limit_ms = ASK_MS_MAX};
	json_t *tables = json_object(), *status;
	bool has_slow = cluster_is_busy(servers);
	size_t i;

	for (i = 0; i < servers->count; i++) {
		status = servers->rows[i].status;
		has_slow |= is_slow(status, slow_ms);
		find_tables(tables, status,
		    (json_int_t)member_row_server(&servers->rows[i]));
	}
	json_array_foreach(replicas, i, status)
	{
		has_slow |= is_slow(status, slow_ms);
		find_tables(tables, status, jsontext_integer(status, "server"));
	}
	if (has_slow || json_object_size(tables) > 0) {
		query_clients(cli, servers, &q);
		name_users(f, &q, tables, has_slow);
		clients_query_release(&q);
	}
	json_decref(tables);
}
