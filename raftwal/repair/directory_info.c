/*
 * directory_info.c - read the state of a server and its groups from a data
 * directory.
 */
#include "raftwal/repair/directory_info.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/file/bytes.h"

#define MEMBERS_MAX 64 /* limit per configuration; raftd allows fewer */
#define TEXT_MAX 256
#define JSON_INT_MAX (UINT64_C(1) << 53)

/* ---- configurations ---------------------------------------------------- */

static int
set_text(json_t *o, const struct mp_map *m, const char *key)
{
	struct mp_span s = mp_span("", 0);
	json_t *text;

	if (mp_opt_bytes(m, key, &s, TEXT_MAX) < 0)
		return -EPROTO;
	text = json_stringn((const char *)s.p, s.len);
	return text == NULL ? -EPROTO : json_object_set_new(o, key, text);
}

static int
set_number(json_t *o, const struct mp_map *m, const char *key)
{
	uint64_t n = 0;

	if (mp_opt_u64(m, key, &n) < 0 || n > JSON_INT_MAX)
		return -EPROTO;
	return json_object_set_new(o, key, json_integer((json_int_t)n));
}

static int
set_bool(json_t *o, const struct mp_map *m, const char *key)
{
	bool b = false;

	if (mp_opt_bool(m, key, &b) < 0)
		return -EPROTO;
	return json_object_set_new(o, key, json_boolean(b));
}

static int
member_read(struct mp_cur *cur, json_t *list)
{
	json_t *o = json_object();
	struct mp_map m;

	if (mp_read_mapping(cur, &m) < 0 || set_number(o, &m, "id") < 0 ||
	    set_number(o, &m, "voter") < 0 || set_text(o, &m, "address") < 0 ||
	    set_text(o, &m, "name") < 0 || set_text(o, &m, "zone") < 0 ||
	    set_number(o, &m, "priority") < 0 ||
	    set_bool(o, &m, "promote") < 0 || set_bool(o, &m, "leaving") < 0) {
		json_decref(o);
		return -EPROTO;
	}
	return json_array_append_new(list, o);
}

static int
members_read(const struct mp_map *m, json_t *o)
{
	json_t *list = json_array();
	struct mp_cur cur;
	uint32_t count;

	if (json_object_set_new(o, "members", list) < 0 ||
	    mp_get(m, "members", &cur) < 0 || mp_read_array(&cur, &count) < 0 ||
	    count > MEMBERS_MAX)
		return -EPROTO;
	for (uint32_t i = 0; i < count; i++)
		if (member_read(&cur, list) < 0)
			return -EPROTO;
	return 0;
}

static int
removed_read(const struct mp_map *m, json_t *o)
{
	json_t *list = json_array();
	struct mp_cur cur;
	uint32_t count;
	uint64_t id;
	int error;

	if (json_object_set_new(o, "removed", list) < 0)
		return -EPROTO;
	error = mp_get(m, "removed", &cur);
	if (error == -ENOENT)
		return 0;
	if (error < 0 || mp_read_array(&cur, &count) < 0 || count > MEMBERS_MAX)
		return -EPROTO;
	for (uint32_t i = 0; i < count; i++)
		if (mp_read_u64(&cur, &id) < 0 || id > JSON_INT_MAX ||
		    json_array_append_new(list, json_integer((json_int_t)id)))
			return -EPROTO;
	return 0;
}

json_t *
directory_info_config(struct mp_span payload)
{
	struct mp_cur cur = mp_cur_span(payload);
	json_t *o = json_object();
	struct mp_map m;

	if (mp_scan(payload.p, payload.len) == 0 &&
	    mp_read_mapping(&cur, &m) == 0 && set_bool(o, &m, "joint") == 0 &&
	    members_read(&m, o) == 0 && removed_read(&m, o) == 0 &&
	    set_number(o, &m, "removed_floor") == 0)
		return o;
	json_decref(o);
	return NULL;
}

/* ---- the log ----------------------------------------------------------- */

static struct group_facts *
group_get(struct facts *f, uint32_t group)
{
	struct group_facts *more;

	for (size_t i = 0; i < f->count; i++)
		if (f->group[i].log.group == group)
			return &f->group[i];
	more = reallocarray(f->group, f->count + 1, sizeof(*more));
	if (more == NULL)
		return NULL;
	f->group = more;
	more = &f->group[f->count++];
	memset(more, 0, sizeof(*more));
	more->log.group = group;
	return more;
}

static void
store_config(struct group_facts *g, uint64_t index, struct mp_span payload)
{
	json_t *config = directory_info_config(payload);

	if (config == NULL || (g->config != NULL && index < g->config_index)) {
		json_decref(config);
		return;
	}
	json_decref(g->config);
	g->config = config;
	g->config_index = index;
	(void)json_object_set_new(
	    config, "index", json_integer((json_int_t)index));
}

/* Store the facts about a peer.  Later records replace earlier ones. */
static void
store_peer(struct facts *f, const uint8_t *p, size_t len)
{
	struct peer_facts peer = {.id = get_le64(p)};
	size_t i = 0;

	peer_record_read(p, len, &peer.known);
	while (i < f->peer_count && f->peer[i].id != peer.id)
		i++;
	if (i == DIRECTORY_INFO_PEERS_MAX)
		return;
	f->peer[i] = peer;
	f->peer_count += i == f->peer_count;
}

static int
store_record(const struct record *r, void *ctx)
{
	struct facts *f = ctx;
	struct group_facts *g = group_get(f, r->group);
	const uint8_t *p = r->payload;

	if (g == NULL)
		return -ENOMEM;
	if (record_is_entry(r->kind))
		g->last_term = r->term;
	if (r->kind == RECORD_CONFIG)
		store_config(g, r->index, mp_span(p, r->len));
	if ((r->kind == RECORD_START || r->kind == RECORD_RESET) && r->len > 16)
		store_config(g, get_le64(p + 8), mp_span(p + 16, r->len - 16));
	if (r->kind == RECORD_COMMIT && r->len >= 8 &&
	    get_le64(p) > g->committed)
		g->committed = get_le64(p);
	if (r->kind == RECORD_PEER && r->len >= 8)
		store_peer(f, p, r->len);
	return 0;
}

int
directory_info_read(struct disk *disk, struct facts *f, struct errtext *et)
{
	const struct wal_options opt = {.read_only = true};
	const struct wal_group *list;
	struct wal *wal;
	size_t n;
	int error;

	memset(f, 0, sizeof(*f));
	f->has_identity =
	    identity_read(disk, &f->identity, &f->identity_error) == 0;
	error = wal_open(disk, &opt, store_record, f, &wal, &f->report, et);
	if (error != 0) {
		directory_info_release(f);
		return error;
	}
	n = wal_groups(wal, &list);
	for (size_t i = 0; i < n && error == 0; i++) {
		struct group_facts *g = group_get(f, list[i].group);

		if (g == NULL) {
			error = -ENOMEM;
			break;
		}
		g->log = list[i];
		if (g->log.last + 1 == g->log.first)
			g->last_term = g->log.prev_term;
		g->commit =
		    g->committed < g->log.last ? g->committed : g->log.last;
	}
	wal_close(wal);
	if (error != 0)
		directory_info_release(f);
	return error;
}

void
directory_info_release(struct facts *f)
{
	for (size_t i = 0; i < f->count; i++)
		json_decref(f->group[i].config);
	free(f->group);
	memset(f, 0, sizeof(*f));
}

const struct group_facts *
directory_info_group(const struct facts *f, uint32_t group)
{
	for (size_t i = 0; i < f->count; i++)
		if (f->group[i].log.group == group)
			return &f->group[i];
	return NULL;
}
