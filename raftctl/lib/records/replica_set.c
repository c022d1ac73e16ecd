/*
 * replica_set.c - the record of a group's replicas in the store of group 1.
 *
 * The keys of the map are named like the fields of struct replica_set, without
 * "is_" and "has_".  In a move, "old" and "new" are the members, "any" is
 * takes_any, and "present" is has_replica.  A group from below feature level 14
 * can lack the record.
 *
 * A report with other cluster IDs ends all moves.  The group's leader stores a
 * lasting error, deletes a move at its end, and then tries to hand over to the
 * server `lead`.
 */
#include "raftctl/lib/records/replica_set.h"

#include <errno.h>
#include <stdio.h>

#include "raftctl/lib/base/text/units.h"

size_t
replica_set_key(uint32_t group, char key[REPLICA_KEY_MAX])
{
	return (size_t)snprintf(key, REPLICA_KEY_MAX,
	    REGISTRY_PREFIX "%u" REGISTRY_PLACE_SUFFIX, group);
}

uint32_t
replica_set_group(struct mp_span key)
{
	struct mp_span rest = key;
	char text[REPLICA_KEY_MAX];
	uint64_t group = 0;

	if (key.len >= sizeof(text) || !mp_span_skip(&rest, REGISTRY_PREFIX))
		return 0;
	(void)snprintf(text, sizeof(text), "%.*s", (int)rest.len, rest.p);
	text[strcspn(text, "/")] = '\0';
	if (units_u64(text, &group) < 0 || group > UINT32_MAX)
		return 0;
	(void)replica_set_key((uint32_t)group, text);
	return mp_span_eq(key, text) ? (uint32_t)group : 0;
}

/* ---- decoding ------------------------------------------------------------ */

static int
read_text(const struct mp_map *m, const char *key, char *out, size_t size)
{
	struct mp_span s;

	if (mp_get_bytes(m, key, &s, size - 1) < 0)
		return -EBADMSG;
	memcpy(out, s.p, s.len);
	out[s.len] = '\0';
	return 0;
}

static int
read_cluster(const struct mp_map *m, const char *key, uint8_t *out)
{
	struct mp_span s;

	if (mp_get_bytes(m, key, &s, REPLICA_CLUSTER_LEN) < 0 ||
	    s.len != REPLICA_CLUSTER_LEN)
		return -EBADMSG;
	memcpy(out, s.p, s.len);
	return 0;
}

static int
read_replica(struct mp_cur *c, struct replica_place *r)
{
	struct mp_map m;

	if (mp_read_mapping(c, &m) < 0 ||
	    mp_get_u64(&m, "member", &r->member) < 0 || r->member == 0 ||
	    mp_get_u64(&m, "server", &r->server) < 0 ||
	    mp_get_bool(&m, "voter", &r->is_voter) < 0 ||
	    mp_get_bool(&m, "lost", &r->is_lost) < 0 ||
	    mp_opt_bool(&m, "down", &r->is_down) < 0 ||
	    mp_opt_bool(&m, "gone", &r->is_gone) < 0 ||
	    mp_opt_bool(&m, "guest", &r->is_guest) < 0 ||
	    mp_get_bool(&m, "unasked", &r->is_unasked) < 0)
		return -EBADMSG;
	return 0;
}

static int
read_move(struct mp_cur *c, struct replica_move *v)
{
	struct mp_map m;

	if (mp_read_mapping(c, &m) < 0 ||
	    mp_get_u64(&m, "from", &v->from) < 0 ||
	    mp_get_u64(&m, "to", &v->to) < 0 ||
	    mp_get_bool(&m, "unasked", &v->is_unasked) < 0 ||
	    mp_get_bool(&m, "cancelled", &v->is_cancelled) < 0 ||
	    mp_get_bool(&m, "replacing", &v->is_replacing) < 0 ||
	    mp_opt_bool(&m, "any", &v->takes_any) < 0 ||
	    mp_opt_bool(&m, "present", &v->has_replica) < 0 ||
	    mp_opt_bool(&m, "spreads", &v->spreads) < 0 ||
	    mp_opt_bool(&m, "guest", &v->is_guest) < 0 ||
	    mp_get_u64(&m, "old", &v->old_member) < 0 ||
	    mp_get_u64(&m, "new", &v->new_member) < 0 ||
	    mp_get_bool(&m, "learner", &v->is_learner) < 0 ||
	    mp_get_u64(&m, "begun_ms", &v->begun_ms) < 0 ||
	    read_text(&m, "address", v->address, sizeof(v->address)) < 0 ||
	    read_text(&m, "zone", v->zone, sizeof(v->zone)) < 0 ||
	    mp_get_u64(&m, "priority", &v->priority) < 0)
		return -EBADMSG;
	return 0;
}

static int
read_lists(const struct mp_map *m, struct replica_set *s)
{
	struct mp_cur c;
	uint32_t count;

	if (mp_get(m, "replicas", &c) < 0 || mp_read_array(&c, &count) < 0 ||
	    count > REGISTRY_MEMBERS_MAX)
		return -EBADMSG;
	while (s->count < count)
		if (read_replica(&c, &s->replica[s->count++]) < 0)
			return -EBADMSG;
	if (mp_get(m, "moves", &c) < 0 || mp_read_array(&c, &count) < 0 ||
	    count > REPLICA_MOVES_MAX)
		return -EBADMSG;
	while (s->moves < count)
		if (read_move(&c, &s->move[s->moves++]) < 0)
			return -EBADMSG;
	return 0;
}

int
replica_set_read(struct mp_span value, struct replica_set *s)
{
	struct mp_cur c = mp_cur_span(value);
	struct mp_span former, error;
	struct mp_map m;

	memset(s, 0, sizeof(*s));
	if (mp_scan(value.p, value.len) < 0 || mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "born", &s->born) < 0 ||
	    mp_get_u64(&m, "wanted", &s->wanted) < 0 ||
	    s->wanted > REGISTRY_MEMBERS_MAX ||
	    read_cluster(&m, "cluster", s->cluster) < 0 ||
	    read_cluster(&m, "history", s->history) < 0 ||
	    mp_get_bytes(&m, "former", &former, sizeof(s->former)) < 0 ||
	    former.len % REPLICA_CLUSTER_LEN != 0 ||
	    mp_get_u64(&m, "index", &s->index) < 0 ||
	    mp_get_u64(&m, "refusers", &s->refusers) < 0 ||
	    mp_opt_bool(&m, "shrunk", &s->has_shrunk) < 0 ||
	    mp_opt_bool(&m, "unnamed", &s->is_unnamed) < 0 ||
	    mp_opt_u64(&m, "bytes", &s->bytes) < 0 ||
	    mp_opt_u64(&m, "withdrawals", &s->withdrawals) < 0 ||
	    mp_opt_u64(&m, "withdrawn_ms", &s->withdrawn_ms) < 0 ||
	    mp_get_u64(&m, "lead", &s->lead) < 0)
		return -EBADMSG;
	memcpy(s->former, former.p, former.len);
	s->formers = (unsigned)(former.len / REPLICA_CLUSTER_LEN);
	if (mp_get(&m, "error", &c) == 0 && mp_read_raw(&c, &error) == 0)
		wire_read_error(error, &s->error);
	return read_lists(&m, s);
}

/* ---- encoding ------------------------------------------------------------ */

static void
put_replica(struct mp_buf *b, const struct replica_place *r)
{
	mp_put_map(b, 5 + r->is_down + r->is_gone + r->is_guest);
	mp_put_kv_u64(b, "member", r->member);
	mp_put_kv_u64(b, "server", r->server);
	mp_put_kv_bool(b, "voter", r->is_voter);
	mp_put_kv_bool(b, "lost", r->is_lost);
	mp_put_kv_bool(b, "unasked", r->is_unasked);
	if (r->is_down)
		mp_put_kv_bool(b, "down", true);
	if (r->is_gone)
		mp_put_kv_bool(b, "gone", true);
	if (r->is_guest)
		mp_put_kv_bool(b, "guest", true);
}

static void
put_move(struct mp_buf *b, const struct replica_move *v)
{
	mp_put_map(
	    b, 12 + v->takes_any + v->has_replica + v->spreads + v->is_guest);
	mp_put_kv_u64(b, "from", v->from);
	mp_put_kv_u64(b, "to", v->to);
	mp_put_kv_bool(b, "unasked", v->is_unasked);
	mp_put_kv_bool(b, "cancelled", v->is_cancelled);
	mp_put_kv_bool(b, "replacing", v->is_replacing);
	mp_put_kv_u64(b, "old", v->old_member);
	mp_put_kv_u64(b, "new", v->new_member);
	mp_put_kv_bool(b, "learner", v->is_learner);
	mp_put_kv_u64(b, "begun_ms", v->begun_ms);
	mp_put_kv_str(b, "address", v->address);
	mp_put_kv_str(b, "zone", v->zone);
	mp_put_kv_u64(b, "priority", v->priority);
	if (v->takes_any)
		mp_put_kv_bool(b, "any", true);
	if (v->has_replica)
		mp_put_kv_bool(b, "present", true);
	if (v->spreads)
		mp_put_kv_bool(b, "spreads", true);
	if (v->is_guest)
		mp_put_kv_bool(b, "guest", true);
}

void
replica_set_put(struct mp_buf *b, const struct replica_set *s)
{
	const bool has_sizes =
	    (s->bytes | s->withdrawals | s->withdrawn_ms) != 0;

	mp_put_map(b, 10 + 3 * has_sizes + s->has_shrunk + s->is_unnamed +
			  (s->error.status != WIRE_OK));
	mp_put_kv_u64(b, "born", s->born);
	mp_put_kv_u64(b, "wanted", s->wanted);
	mp_put_kv_bin(b, "cluster", s->cluster, sizeof(s->cluster));
	mp_put_kv_bin(b, "history", s->history, sizeof(s->history));
	mp_put_kv_bin(
	    b, "former", s->former, s->formers * sizeof(s->former[0]));
	mp_put_kv_u64(b, "index", s->index);
	mp_put_kv_u64(b, "refusers", s->refusers);
	mp_put_kv_u64(b, "lead", s->lead);
	if (s->has_shrunk)
		mp_put_kv_bool(b, "shrunk", true);
	if (s->is_unnamed)
		mp_put_kv_bool(b, "unnamed", true);
	if (has_sizes) {
		mp_put_kv_u64(b, "bytes", s->bytes);
		mp_put_kv_u64(b, "withdrawals", s->withdrawals);
		mp_put_kv_u64(b, "withdrawn_ms", s->withdrawn_ms);
	}
	mp_put_str(b, "replicas");
	mp_put_array(b, s->count);
	for (unsigned i = 0; i < s->count; i++)
		put_replica(b, &s->replica[i]);
	mp_put_str(b, "moves");
	mp_put_array(b, s->moves);
	for (unsigned i = 0; i < s->moves; i++)
		put_move(b, &s->move[i]);
	if (s->error.status == WIRE_OK)
		return;
	mp_put_str(b, "error");
	wire_put_error(b, &s->error, true);
}

void
replica_set_put_if(struct mp_buf *b, const struct replica_set *s)
{
	char key[REPLICA_KEY_MAX];

	(void)replica_set_key(s->group, key);
	registry_put_if(b, key, s->rev);
}

void
replica_set_put_then(struct mp_buf *b, const struct replica_set *s)
{
	char key[REPLICA_KEY_MAX];
	struct mp_buf value;

	(void)replica_set_key(s->group, key);
	mp_buf_init(&value);
	replica_set_put(&value, s);
	registry_put_then(b, key, mp_span(value.data, value.len));
	b->failed |= value.failed;
	mp_buf_release(&value);
}

/* ---- the content --------------------------------------------------------- */

const struct replica_place *
replica_set_find_member(const struct replica_set *s, uint64_t member)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->replica[i].member == member)
			return &s->replica[i];
	return NULL;
}

const struct replica_place *
replica_set_find_server(const struct replica_set *s, uint64_t server)
{
	for (unsigned i = 0; i < s->count && server != 0; i++)
		if (s->replica[i].server == server)
			return &s->replica[i];
	return NULL;
}

bool
replica_set_had_history(const struct replica_set *s, const uint8_t *cluster)
{
	for (unsigned i = 0; i < s->formers; i++)
		if (memcmp(s->former[i], cluster, REPLICA_CLUSTER_LEN) == 0)
			return true;
	return false;
}

unsigned
replica_set_count_voters(const struct replica_set *s)
{
	unsigned count = 0;

	for (unsigned i = 0; i < s->count; i++)
		count += s->replica[i].is_voter && !s->replica[i].is_lost;
	return count;
}

const struct replica_move *
replica_set_find_leaving(const struct replica_set *s, uint64_t server)
{
	for (unsigned i = 0; i < s->moves && server != 0; i++)
		if (s->move[i].from == server && !s->move[i].is_cancelled)
			return &s->move[i];
	return NULL;
}

void
replica_set_drop_move(struct replica_set *s, unsigned at)
{
	s->moves--;
	memmove(&s->move[at], &s->move[at + 1],
	    (s->moves - at) * sizeof(s->move[0]));
	if (at == 0)
		s->error = (struct wire_error){.status = WIRE_OK};
}
