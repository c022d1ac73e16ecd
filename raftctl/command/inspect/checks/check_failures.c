/*
 * check_failures.c - say which failures the groups survive.
 */
#include "raftctl/command/inspect/checks/check_failures.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/members/groups/placement.h"
#include "raftctl/lib/base/text/jsontext.h"

#define TEXT_MAX 1024
#define NOTE_NAMES_MAX 16 /* groups in one finding */

static const char *
get_name(const struct checked_group *c)
{
	return c->group != NULL ? c->group->record.name : "1";
}

static const struct members *
get_members(const struct checked_group *c)
{
	return c->group != NULL ? &c->group->members : &c->placement->servers;
}

static const char *
find_missing_proof(const struct stop_proof *proof, const struct member *m)
{
	if (proof == NULL || m->leader)
		return NULL;
	if (m->contact_ms >= proof->contact_ms)
		return "does not respond to its leader";
	return m->match < proof->match ? "has not caught up" : NULL;
}

/* Return true if the link of two working members is older than the proof. */
static bool
has_unproven_link(
    const struct stop_proof *proof, const struct tolerance_facts *f)
{
	for (unsigned a = 0; a < f->members; a++)
		for (unsigned b = 0; b < f->members; b++)
			if (f->member[a].works && f->member[b].works &&
			    a != b && f->links.age_ms[a][b] > proof->contact_ms)
				return true;
	return false;
}

bool
failures_await_proof(struct stop_proof *proof, const struct placement *p,
    const struct placed_group *g, uint64_t age_ms)
{
	const struct members *all = g != NULL ? &g->members : &p->servers;
	struct tolerance_facts f;

	proof->contact_ms = age_ms;
	for (unsigned i = 0; i < all->count && proof->match == 0; i++)
		if (all->member[i].leader)
			proof->match = all->member[i].match;
	for (unsigned i = 0; i < all->count; i++)
		if (all->member[i].works &&
		    find_missing_proof(proof, &all->member[i]) != NULL)
			return true;
	placement_get_facts(p, g, &f);
	return has_unproven_link(proof, &f);
}

/* Return why the member at this position does not count, or NULL. */
static const char *
find_fault(const struct checked_group *c, unsigned at)
{
	const struct member *m = &get_members(c)->member[at];
	json_t *status = c->status[at];
	const char *disk = json_string_value(json_object_get(status, "disk"));

	if (json_is_true(json_object_get(status, "damaged")) ||
	    json_is_true(json_object_get(status, "lacks_records")))
		return "is damaged";
	if (disk != NULL && strcmp(disk, "ok") != 0)
		return strcmp(disk, "full") == 0 ? "has a full disk"
						 : "has a faulty disk";
	if (m->quarantined ||
	    json_is_true(json_object_get(status, "quarantined")))
		return "is quarantined";
	if (!m->works)
		return "is not in sync";
	if (status == NULL)
		return "does not respond to this client";
	if (!json_is_true(json_object_get(status, "ready")))
		return "is not ready";
	/* Its links work only until they break. */
	if (json_is_true(json_object_get(status, "peer_cert_invalid")))
		return "has an invalid certificate";
	return find_missing_proof(c->proof, m);
}

/* Any member can become the leader, so the highest min-insync applies. */
static void
get_facts(const struct checked_group *c, struct tolerance_facts *f)
{
	placement_get_facts(c->placement, c->group, f);
	if (c->proof != NULL)
		f->link_ms_max = MAX(c->proof->contact_ms, 1);
	for (unsigned i = 0; i < f->members; i++) {
		f->member[i].works = find_fault(c, i) == NULL;
		if (f->member[i].halves != 0)
			f->min_insync = MAX(f->min_insync,
			    jsontext_u64(c->status[i], "min_insync"));
	}
}

static void __attribute__((format(printf, 2, 3)))
append(char text[TEXT_MAX], const char *fmt, ...)
{
	const size_t len = strlen(text);
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text + len, TEXT_MAX - len, fmt, ap);
	va_end(ap);
}

static void
append_member(char text[TEXT_MAX], const char *before,
    const struct checked_group *c, const struct tolerance_facts *f, unsigned at)
{
	const uint64_t server = f->member[at].server;

	append(text, "%s%s %llu", before, server != 0 ? "server" : "member",
	    (unsigned long long)(server != 0 ? server
					     : get_members(c)->member[at].id));
}

static void
append_links(char text[TEXT_MAX], const struct checked_group *c,
    const struct tolerance_facts *f)
{
	for (unsigned a = 0; a < f->members; a++)
		for (unsigned b = a + 1; b < f->members; b++) {
			if (!f->member[a].works || !f->member[b].works ||
			    tolerance_has_link(f, a, b))
				continue;
			append_member(text, ", ", c, f, a);
			append_member(
			    text, " has no working link to ", c, f, b);
		}
}

/* Append what lowers the verdict below that of the voters' number. */
static void
append_causes(char text[TEXT_MAX], const struct checked_group *c,
    const struct tolerance_facts *f)
{
	const struct members *all = get_members(c);
	bool is_changing = all->joint || f->record->moves > 0;

	for (unsigned i = 0; i < f->members; i++) {
		const struct tolerance_member *m = &f->member[i];

		is_changing |= m->will_vote || m->is_leaving;
		if (m->halves == 0 || m->works)
			continue;
		append_member(text, ", ", c, f, i);
		append(text, " %s", find_fault(c, i));
	}
	append_links(text, c, f);
	if (is_changing)
		append(text, ", the members are changing");
	if (f->min_insync > 1)
		append(text, ", min-insync is %llu",
		    (unsigned long long)f->min_insync);
}

/* ---- health --can-stop --------------------------------------------------- */

static bool
has_zone(const struct placement *p, const char *zone)
{
	for (unsigned i = 0; i < p->servers.count; i++)
		if (strcmp(p->servers.member[i].zone, zone) == 0)
			return true;
	return false;
}

bool
failures_check_request(
    struct findings *f, const struct placement *p, const struct stop_request *r)
{
	const size_t before = json_array_size(f->list);

	for (unsigned i = 0; i < r->servers; i++)
		if (placement_find_server(p, r->server[i]) == PLAN_NOWHERE)
			add_finding(f, "servers", false,
			    "the cluster has no server with ID %llu",
			    (unsigned long long)r->server[i]);
	for (unsigned i = 0; i < r->zones; i++)
		if (!has_zone(p, r->zone[i]))
			add_finding(f, "servers", false,
			    "no server is in zone '%s'", r->zone[i]);
	return json_array_size(f->list) == before;
}

static void
append_voters(char text[TEXT_MAX], const struct tolerance_facts *f)
{
	const char *before = "its voters are on servers ";

	for (unsigned i = 0; i < f->members; i++) {
		if (f->member[i].halves == 0)
			continue;
		append(text, "%s%llu", before,
		    (unsigned long long)f->member[i].server);
		before = ",";
	}
}

/* Return true if neither this client nor a leader reaches a server. */
static bool
is_down(const struct checked_group *c, int server)
{
	const struct member *own =
	    c->group != NULL && c->group->members.count > 0
		? placement_find_member(c->group, server)
		: NULL;

	return (c->silent & plan_bit(server)) != 0 &&
	       c->placement->servers.member[server].link_error[0] != '\0' &&
	       (own == NULL || own->link_error[0] != '\0');
}

/* Return true if the group runs on a server, or may do so before it stops. */
static bool
may_use(const struct checked_group *c, int server)
{
	const struct placement *p = c->placement;
	const struct replica_set *record;

	if (is_down(c, server))
		return false;
	if (c->group == NULL || (c->running & plan_bit(server)) != 0)
		return true;
	record = &placement_planned(p, c->group)->set;
	if (c->group->members.count > 0 && record->moves > 0)
		return true;
	if ((c->idle & plan_bit(server)) != 0)
		return false;
	if (c->group->members.count > 0)
		return placement_find_member(c->group, server) != NULL;
	return !placement_is_recorded(p, c->group) || record->moves > 0 ||
	       replica_set_find_server(record, p->servers.member[server].id) !=
		   NULL;
}

/* Return true if the stop takes no running replica from the group. */
static bool
is_unaffected(const struct checked_group *c, const struct tolerance_facts *f,
    uint32_t stopped)
{
	for (unsigned i = 0; i < f->servers; i++)
		if ((stopped & plan_bit((int)i)) != 0 && may_use(c, (int)i))
			return false;
	/* A member on an unknown server can be on any of them. */
	for (unsigned i = 0; i < f->members; i++)
		if (f->member[i].is_in_sync &&
		    placement_find_server(c->placement, f->member[i].server) ==
			PLAN_NOWHERE)
			return false;
	return true;
}

static uint32_t
find_stopped(const struct checked_group *c, const struct tolerance_facts *f,
    const struct stop_request *r)
{
	uint32_t stopped = 0;

	for (unsigned i = 0; i < r->servers; i++)
		stopped |=
		    plan_bit(placement_find_server(c->placement, r->server[i]));
	for (unsigned i = 0; i < r->zones; i++)
		stopped |= tolerance_find_zone(f, r->zone[i]);
	return stopped;
}

/* Refuse to stop a working server that its certificate would then keep out. */
static void
check_return(struct findings *out, const struct checked_group *c,
    const struct tolerance_facts *f, uint32_t stopped)
{
	for (unsigned i = 0; i < f->members; i++) {
		const uint64_t id = f->member[i].server;
		const int at = placement_find_server(c->placement, id);
		json_t *st = c->status[i];
		const bool has_refused =
		    json_is_true(json_object_get(st, "tls_files_refused"));
		char what[32];

		if (at == PLAN_NOWHERE || (stopped & plan_bit(at)) == 0 ||
		    !json_is_true(json_object_get(st, "ready")) ||
		    !(has_refused ||
			json_is_true(json_object_get(st, "peer_cert_invalid"))))
			continue;
		(void)snprintf(
		    what, sizeof(what), "server %llu", (unsigned long long)id);
		add_finding(out, what, false,
		    "might not return, because %s: correct the files, and "
		    "reload it",
		    has_refused ? "it has refused its new certificates"
				: "its certificate is invalid");
	}
}

void
failures_check_stop(struct findings *out, const struct checked_group *c,
    const struct stop_request *r)
{
	char what[64], text[TEXT_MAX] = "";
	struct tolerance_facts f;
	uint32_t stopped;

	(void)snprintf(what, sizeof(what), "group %s", get_name(c));
	get_facts(c, &f);
	stopped = find_stopped(c, &f, r);
	if (c->group == NULL)
		check_return(out, c, &f, stopped);
	if (f.members > 0 && tolerance_survives(&f, stopped)) {
		add_finding(out, what, true, "keeps enough voters");
	} else if (is_unaffected(c, &f, stopped)) {
		add_finding(out, what, true,
		    "loses no running replica, but already %s",
		    f.members > 0 ? "has too few voters" : "does not respond");
	} else if (f.members == 0) {
		add_finding(
		    out, what, false, "its members are unknown: %s", c->error);
	} else {
		append_voters(text, &f);
		append_causes(text, c, &f);
		if (r->zones > 0 && has_zone(c->placement, ""))
			append(text,
			    ", a server without a zone counts as stopped");
		add_finding(
		    out, what, false, "would have too few voters: %s", text);
	}
}

/* ---- doctor -------------------------------------------------------------- */

void
failures_note_group(json_t *notes, const struct checked_group *c)
{
	char text[TEXT_MAX] = "", causes[TEXT_MAX] = "";
	struct tolerance_facts f;
	struct tolerance t;

	get_facts(c, &f);
	t = tolerance_count(&f);
	append(text, "%u server%s", t.servers, t.servers == 1 ? "" : "s");
	if (t.cluster_zones > 0)
		append(text, " or %u zone%s", t.zones, t.zones == 1 ? "" : "s");
	append_causes(causes, c, &f);
	if (causes[0] != '\0')
		append(text, " (%s)", causes + strlen(", "));
	else if (t.cluster_zones > 0 && has_zone(c->placement, ""))
		append(text, "; give each server a zone with 'raftctl tune'");
	else if (c->group != NULL && t.servers > 0 && t.zones == 0 &&
		 t.cluster_zones >= PLAN_REPLICAS)
		append(
		    text, "; spread the replicas with 'raftctl group balance'");
	if (json_object_get(notes, text) == NULL)
		(void)json_object_set_new(notes, text, json_array());
	(void)json_array_append_new(
	    json_object_get(notes, text), json_string(get_name(c)));
}

static void
add_note(struct findings *f, const char *verdict, json_t *names, size_t first)
{
	const size_t end = MIN(json_array_size(names), first + NOTE_NAMES_MAX);
	char list[TEXT_MAX] = "";

	for (size_t i = first; i < end; i++)
		append(list, "%s%s", i > first ? ", " : "",
		    json_string_value(json_array_get(names, i)));
	add_finding(f, "failures", true,
	    "group%s %s can survive the loss of %s", end - first > 1 ? "s" : "",
	    list, verdict);
}

void
failures_add_notes(struct findings *f, json_t *notes)
{
	const char *verdict;
	json_t *names;

	json_object_foreach(notes, verdict, names)
	{
		for (size_t i = 0; i < json_array_size(names);
		     i += NOTE_NAMES_MAX)
			add_note(f, verdict, names, i);
	}
}
