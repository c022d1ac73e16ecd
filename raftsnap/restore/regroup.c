/*
 * regroup.c - raftsnap restore: assign the additional groups to the servers of
 * a new cluster.  These are all groups except group 1.  The key-value store of
 * group 1 contains a record for each additional group.
 */
#include "raftsnap/restore/regroup.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftd/fsm/kv/store/kvstore.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/state/state.h"
#include "raftwal/directory/membership.h"

/* An address that no server can have. */
#define NO_ADDRESS "lost"

/* ---- choice of members ------------------------------------------------- */

/*
 * Look up `address` among the servers of the old cluster.  Return the index of
 * the new member with the same server ID, or -1.
 */
static int
find_same_server(const struct regroup *g, const struct tool_member *server,
    unsigned servers, struct mp_span address)
{
	for (unsigned i = 0; i < servers; i++) {
		if (server[i].address.len != address.len ||
		    memcmp(server[i].address.p, address.p, address.len) != 0)
			continue;
		for (unsigned j = 0; j < g->count; j++)
			if (g->member[j].id == server[i].id)
				return (int)j;
	}
	return -1;
}

/*
 * Return the index of the member with the fewest replicas, or -1.  Skip members
 * that already have a replica of this group (has[i] is true).
 */
static int
least_used_member(const struct regroup *g, const bool *has)
{
	int best = -1;

	for (int i = 0; i < (int)g->count; i++)
		if (!has[i] && (best < 0 || g->replicas[i] < g->replicas[best]))
			best = i;
	return best;
}

void
regroup_choose(struct regroup *g, const struct snap_meta *first,
    const struct snap_meta *group, bool has[TOOL_MEMBERS_MAX])
{
	struct tool_member server[TOOL_OLD_MEMBERS_MAX];
	struct tool_member old[TOOL_OLD_MEMBERS_MAX];
	unsigned servers = tool_members(first, server);
	unsigned n = tool_members(group, old), wanted = 0, found = 0;
	int at;

	memset(has, 0, TOOL_MEMBERS_MAX * sizeof(has[0]));
	for (unsigned i = 0; i < n; i++) {
		wanted += old[i].voter;
		at = old[i].voter
			 ? find_same_server(g, server, servers, old[i].address)
			 : -1;
		if (at >= 0 && !has[at]) {
			has[at] = true;
			found++;
		}
	}
	if (wanted == 0)
		wanted = 1;
	for (; found < wanted && (at = least_used_member(g, has)) >= 0; found++)
		has[at] = true;
	for (unsigned i = 0; i < g->count; i++)
		g->replicas[i] += has[i];
}

/* Write a member with the name, the zone and the priority of an old one. */
static void
put_member(
    struct mp_buf *b, const struct new_member *m, const struct tool_member *old)
{
	char name[REGISTRY_ADDRESS_MAX], zone[REGISTRY_ADDRESS_MAX];

	(void)snprintf(name, sizeof(name), "%.*s", (int)old->name.len,
	    (const char *)old->name.p);
	(void)snprintf(zone, sizeof(zone), "%.*s", (int)old->zone.len,
	    (const char *)old->zone.p);
	membership_put(b, &(struct membership_member){.id = m->id,
			      .voter = 1,
			      .address = m->address,
			      .name = name,
			      .zone = zone,
			      .priority = old->priority});
}

void
new_config_release(struct new_config *c)
{
	mp_buf_release(&c->stored);
	mp_buf_release(&c->plain);
}

void
regroup_put_config(const struct regroup *g, const struct snap_meta *first,
    const struct snap_meta *group, const bool *has, struct new_config *c)
{
	const struct tool_member none = {
	    .name = mp_span("", 0), .zone = mp_span("", 0)};
	struct tool_member server[TOOL_OLD_MEMBERS_MAX];
	struct tool_member old[TOOL_OLD_MEMBERS_MAX];
	const unsigned servers = tool_members(first, server);
	const unsigned n = tool_members(group, old);
	struct membership all = {.count = 0};

	for (unsigned i = 0; i < g->count; i++)
		all.count += has == NULL || has[i];
	membership_begin(&c->stored, &all);
	membership_begin(&c->plain, &all);
	for (unsigned i = 0; i < g->count; i++) {
		const struct tool_member *same = &none;

		if (has != NULL && !has[i])
			continue;
		for (unsigned k = 0; k < n; k++)
			if (find_same_server(
				g, server, servers, old[k].address) == (int)i)
				same = &old[k];
		put_member(&c->stored, &g->member[i], same);
		put_member(&c->plain, &g->member[i], &none);
	}
	membership_end(&c->stored, &all);
	membership_end(&c->plain, &all);
	c->stored.failed |= c->plain.failed;
}

uint64_t
regroup_find_zoneless(const struct regroup *g, const struct snap_meta *first)
{
	struct tool_member server[TOOL_OLD_MEMBERS_MAX];
	const unsigned servers = tool_members(first, server);
	bool has_zones = false, is_old[TOOL_MEMBERS_MAX] = {false};

	for (unsigned i = 0; i < servers; i++) {
		const int at =
		    find_same_server(g, server, servers, server[i].address);

		has_zones |= server[i].zone.len > 0;
		if (at >= 0)
			is_old[at] = true;
	}
	for (unsigned i = 0; i < g->count && has_zones; i++)
		if (!is_old[i])
			return g->member[i].id;
	return 0;
}

/* ---- records ----------------------------------------------------------- */

static size_t
key_of(uint32_t group, char key[48])
{
	return (size_t)snprintf(key, 48, REGISTRY_PREFIX "%u", group);
}

int
regroup_find(const struct fsm *f, uint32_t group, struct registry_group *out)
{
	char key[48];
	size_t len = key_of(group, key);
	struct tree_pos at = tree_seek(&f->tree, (const uint8_t *)key, len);
	const struct record *r = tree_next(&at);

	if (r == NULL || record_key_len(r) != len ||
	    memcmp(record_key(r), key, len) != 0 ||
	    registry_read(mp_span(key, len),
		mp_span(record_value(r), record_value_len(r)), out) < 0 ||
	    out->removed)
		return -ENOENT;
	return 0;
}

int
regroup_rewrite(struct fsm *f, const struct registry_group *g)
{
	char key[48], value[REGISTRY_VALUE_MAX];
	size_t len = key_of(g->id, key);

	return kvstore_rewrite(
	    f, mp_span(key, len), mp_span(value, registry_print(g, value)));
}

/*
 * Invalidate the member addresses of a group whose data is not restored.
 * Otherwise, the servers at these addresses would create an empty group with
 * the same name.
 */
static int
mark_group_lost(
    struct fsm *f, struct registry_group *g, regroup_lost_cb *lost_cb)
{
	int error;

	for (unsigned i = 0; i < g->count; i++)
		(void)snprintf(g->member[i].address,
		    sizeof(g->member[i].address), "%s", NO_ADDRESS);
	error = regroup_rewrite(f, g);
	if (error == 0 && lost_cb != NULL)
		lost_cb(g->name);
	return error == -ENOENT ? 0 : error;
}

static bool
contains_group(uint32_t group, const uint32_t *restored, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (restored[i] == group)
			return true;
	return false;
}

/*
 * Remove the history, and return the new position after a live record.  A
 * rewrite would remove it, too, and so invalidate the caller's position.
 */
static struct tree_pos
drop_history_at(struct fsm *f, const struct record *r)
{
	struct tree_pos at;

	kvstore_drop_history(f);
	at = tree_seek(&f->tree, record_key(r), record_key_len(r));
	(void)tree_next(&at);
	return at;
}

int
regroup_mark_lost(struct fsm *f, const uint32_t *restored, unsigned count,
    regroup_lost_cb *lost_cb, unsigned *lost)
{
	const char *prefix = REGISTRY_PREFIX;
	size_t len = strlen(prefix);
	struct tree_pos at = tree_seek(&f->tree, (const uint8_t *)prefix, len);
	struct registry_group g;
	const struct record *r;
	int error = 0;

	while (error == 0 && (r = tree_next(&at)) != NULL &&
	       record_key_len(r) >= len &&
	       memcmp(record_key(r), prefix, len) == 0)
		if (registry_read(mp_span(record_key(r), record_key_len(r)),
			mp_span(record_value(r), record_value_len(r)),
			&g) == 0 &&
		    !g.removed && !contains_group(g.id, restored, count)) {
			at = drop_history_at(f, r);
			error = mark_group_lost(f, &g, lost_cb);
			++*lost;
		}
	return error;
}
