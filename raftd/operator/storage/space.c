/*
 * space.c - find a group that refuses writes because it has no space.
 */
#include "raftd/operator/storage/space.h"

#include <string.h>
#include <sys/param.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/operator/run_raftctl.h"

#define QUERIES_MAX 8 /* at the same time */
#define QUERY_MS 2000
#define SEARCH_MS 10000 /* the remaining groups are unknown after this time */

static bool
is_full(const struct condition *c)
{
	return strcmp(c->status, "True") == 0;
}

static bool
has_alarm(const json_t *status)
{
	const json_t *alarm;
	size_t i;

	json_array_foreach(doc_get(status, "alarms"), i, alarm)
	{
		if (json_is_string(alarm) &&
		    strcmp(json_string_value(alarm), "NOSPACE") == 0)
			return true;
	}
	return false;
}

/* Judge the status of a group's leader, or NULL.  The first full group wins. */
static void
judge_group(struct condition *out, const char *name, const json_t *status)
{
	char *text = out->message.text;
	const json_t *problem;
	size_t i;

	if (is_full(out) || (status != NULL && !has_alarm(status)))
		return;
	if (status == NULL) {
		*out = (struct condition){
		    .status = "Unknown", .reason = "NoAnswer"};
		(void)errtext(&out->message, 0,
		    "no leader of group %s has responded", name);
		return;
	}
	*out = (struct condition){.status = "True", .reason = "NoSpace"};
	(void)errtext(&out->message, 0, "group %s", name);
	json_array_foreach(doc_get(status, "problems"), i, problem)
	{
		if (json_is_string(problem))
			(void)snprintf(text + strlen(text),
			    sizeof(out->message.text) - strlen(text), "%s %s",
			    i == 0 ? ":" : ";", json_string_value(problem));
	}
}

static void
judge_groups(const struct cluster *c, const struct group_view *g,
    unsigned count, struct condition *out)
{
	struct raftctl query[QUERIES_MAX];
	bool is_asked[QUERIES_MAX];
	char address[ADDRESS_MAX];
	struct errtext et;

	for (unsigned i = 0; i < count; i++) {
		is_asked[i] =
		    g[i].leader != NO_POD &&
		    cluster_address(c, g[i].leader, CLIENT_PORT, address);
		if (is_asked[i])
			raftctl_start(&query[i], NULL,
			    "-s %s -g %s -t %ums status", address, g[i].name,
			    QUERY_MS + 2 * c->link_ms);
	}
	for (unsigned i = 0; i < count; i++) {
		json_t *lines = NULL;

		if (is_asked[i])
			(void)raftctl_finish(&query[i], &lines, &et);
		judge_group(out, g[i].name, json_array_get(lines, 0));
		json_decref(lines);
	}
}

struct condition
space_get_condition(const struct cluster *c)
{
	struct condition out = {.status = "False", .reason = "HasSpace"};
	const uint64_t end_ms = mono_ms() + SEARCH_MS;
	const struct view *v = &c->view;

	judge_group(&out, "1", c->leader);
	for (unsigned i = 1; i < v->groups && !is_full(&out); i += QUERIES_MAX)
		if (mono_ms() < end_ms)
			judge_groups(c, &v->group[i],
			    MIN(QUERIES_MAX, v->groups - i), &out);
		else
			judge_group(&out, v->group[i].name, NULL);
	return out;
}
