/*
 * auth_table.c - the users of both gateways, and the roles of etcd clients.
 */
#include "raftctl/lib/users/auth_table.h"

#include <stdlib.h>

#define ROW_FIELDS 5

/* ---- find rows ----------------------------------------------------------- */

static int
compare_rows(const struct auth_row *a, const struct auth_row *b)
{
	int order = (int)a->kind - (int)b->kind;

	if (order == 0)
		order = mp_span_compare(a->name, b->name);
	if (order == 0)
		order = mp_span_compare(a->key, b->key);
	return order != 0 ? order : mp_span_compare(a->end, b->end);
}

static bool
matches_span(struct mp_span s, struct mp_span pattern)
{
	return pattern.p == NULL || mp_span_compare(s, pattern) == 0;
}

static bool
matches_row(const struct auth_row *r, const struct auth_row *pattern)
{
	return r->kind == pattern->kind &&
	       matches_span(r->name, pattern->name) &&
	       matches_span(r->key, pattern->key) &&
	       matches_span(r->end, pattern->end);
}

static const struct auth_row *
match_at(const struct auth_table *t, size_t i, const struct auth_row *pattern)
{
	return i < t->count && matches_row(&t->row[i], pattern) ? &t->row[i]
								: NULL;
}

const struct auth_row *
auth_first(const struct auth_table *t, struct auth_row pattern)
{
	size_t low = 0, high = t->count, middle;

	while (low < high) {
		middle = low + (high - low) / 2;
		if (compare_rows(&t->row[middle], &pattern) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return match_at(t, low, &pattern);
}

const struct auth_row *
auth_next(const struct auth_table *t, struct auth_row pattern,
    const struct auth_row *last)
{
	return match_at(t, (size_t)(last - t->row) + 1, &pattern);
}

bool
auth_is_login_name(struct mp_span name)
{
	for (size_t i = 0; i < name.len; i++)
		if (name.p[i] <= ' ' || name.p[i] == '\x7f')
			return false;
	return name.len > 0 && name.len <= AUTH_LOGIN_NAME_MAX;
}

const struct auth_row *
auth_user(const struct auth_table *t, struct mp_span name)
{
	const struct auth_row user = {.kind = AUTH_USER, .name = name};

	return name.len == 0 ? NULL : auth_first(t, user);
}

bool
auth_has_role(
    const struct auth_table *t, struct mp_span user, struct mp_span role)
{
	const struct auth_row member = {
	    .kind = AUTH_MEMBER, .name = user, .key = role};

	return user.len > 0 && role.len > 0 && auth_first(t, member) != NULL;
}

bool
auth_is_root(const struct auth_table *t, struct mp_span user)
{
	return auth_has_role(t, user, mp_span(AUTH_ROOT, strlen(AUTH_ROOT)));
}

/* ---- read and write ------------------------------------------------------ */

static bool
read_row(struct mp_cur *c, struct auth_row *r)
{
	uint32_t count;
	uint64_t kind;

	if (mp_read_array(c, &count) < 0 || count != ROW_FIELDS ||
	    mp_read_u64(c, &kind) < 0 || kind >= AUTH_KINDS ||
	    mp_read_bytes(c, &r->name) < 0 || mp_read_bytes(c, &r->key) < 0 ||
	    mp_read_bytes(c, &r->end) < 0 || mp_read_u64(c, &r->number) < 0)
		return false;
	r->kind = (enum auth_kind)kind;
	return true;
}

static bool
read_rows(struct mp_cur c, struct auth_row *row, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (!read_row(&c, &row[i]) ||
		    (i > 0 && compare_rows(&row[i - 1], &row[i]) >= 0))
			return false;
	return mp_done(&c);
}

int
auth_table_read(struct auth_table *out, struct mp_span value)
{
	struct auth_table t = {.data = malloc(value.len + 1)};
	struct mp_cur c;
	uint32_t count;
	bool is_valid;

	if (t.data == NULL)
		return -ENOMEM;
	if (value.len > 0)
		memcpy(t.data, value.p, value.len);
	c = mp_cur(t.data, value.len);
	is_valid = mp_read_array(&c, &count) == 0 && count <= value.len;
	t.row = calloc(is_valid ? count + 1 : 1, sizeof(*t.row));
	if (t.row == NULL) {
		free(t.data);
		return -ENOMEM;
	}
	is_valid = is_valid && read_rows(c, t.row, count);
	t.count = is_valid ? count : 0;
	t.is_enabled =
	    !is_valid || (count > 0 && t.row[0].kind == AUTH_ENABLED);
	*out = t;
	return 0;
}

void
auth_table_release(struct auth_table *t)
{
	free(t->data);
	free(t->row);
	*t = (struct auth_table){.count = 0};
}

bool
auth_read_result(struct mp_span result, uint64_t *store_rev,
    uint64_t *table_rev, struct mp_span *value)
{
	struct mp_cur c = mp_cur_span(result), record;
	struct mp_map m;

	*table_rev = 0;
	*value = mp_span(NULL, 0);
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "rev", store_rev) < 0 ||
	    mp_get(&m, "record", &record) < 0)
		return false;
	return mp_peek(&record) == MP_NIL ||
	       (mp_read_mapping(&record, &m) == 0 &&
		   mp_get_u64(&m, "mod_rev", table_rev) == 0 &&
		   mp_get_bytes(&m, "value", value, SIZE_MAX) == 0);
}

static bool
is_removed(const struct auth_row *r, const struct auth_change *c)
{
	for (unsigned i = 0; i < c->remove_count; i++)
		if (matches_row(r, &c->remove[i]))
			return true;
	return c->has_add && compare_rows(r, &c->add) == 0;
}

static void
put_row(struct mp_buf *b, const struct auth_row *r)
{
	mp_put_array(b, ROW_FIELDS);
	mp_put_u64(b, r->kind);
	mp_put_bin(b, r->name.p, r->name.len);
	mp_put_bin(b, r->key.p, r->key.len);
	mp_put_bin(b, r->end.p, r->end.len);
	mp_put_u64(b, r->number);
}

void
auth_table_write(
    const struct auth_table *t, const struct auth_change *c, struct mp_buf *b)
{
	bool must_add = c->has_add;
	uint32_t count = must_add;

	for (size_t i = 0; i < t->count; i++)
		count += !is_removed(&t->row[i], c);
	mp_put_array(b, count);
	for (size_t i = 0; i < t->count; i++) {
		if (must_add && compare_rows(&c->add, &t->row[i]) < 0) {
			put_row(b, &c->add);
			must_add = false;
		}
		if (!is_removed(&t->row[i], c))
			put_row(b, &t->row[i]);
	}
	if (must_add)
		put_row(b, &c->add);
}

/* ---- limits -------------------------------------------------------------- */

static size_t
measure_secrets(const struct auth_row *r)
{
	return r != NULL && r->kind == AUTH_USER ? r->end.len : 0;
}

struct auth_size
auth_table_measure(const struct auth_table *t, const struct auth_change *c)
{
	struct auth_size s = {0, c->has_add ? measure_secrets(&c->add) : 0};
	struct mp_buf b;

	for (size_t i = 0; i < t->count; i++)
		if (!is_removed(&t->row[i], c))
			s.secrets_len += measure_secrets(&t->row[i]);
	mp_buf_init(&b);
	auth_table_write(t, c, &b);
	s.len = b.failed ? SIZE_MAX : b.len;
	mp_buf_release(&b);
	return s;
}

bool
auth_size_fits(struct auth_size s, size_t value_len_max)
{
	return s.len <= value_len_max &&
	       s.len - s.secrets_len <= AUTH_TABLE_LEN_MAX;
}

bool
auth_has_room_for_secrets(const struct auth_table *t,
    const struct auth_change *c, size_t value_len_max)
{
	const struct auth_size s = auth_table_measure(t, c);

	return auth_size_fits(s, value_len_max) &&
	       (s.len <= AUTH_TABLE_LEN_MAX ||
		   s.secrets_len + AUTH_TABLE_LEN_MAX <= value_len_max ||
		   measure_secrets(auth_user(t, c->add.name)) > 0);
}

/* ---- permissions --------------------------------------------------------- */

/* A position between keys: before `key`, after `key`, or after all keys. */
struct bound {
	struct mp_span key;
	bool is_after, is_last;
};

/* Return the start of a range.  The smallest key is "\0". */
static struct bound
start_of(struct mp_span key)
{
	return (struct bound){.key = key.len > 0 ? key : mp_span("", 1)};
}

static struct bound
end_of(struct mp_span key, struct mp_span end)
{
	if (end.len == 0)
		return (struct bound){start_of(key).key, .is_after = true};
	return (struct bound){end, .is_last = end.len == 1 && end.p[0] == 0};
}

/* Return true if `next` is the successor of `key`: `key` followed by "\0". */
static bool
is_successor(struct mp_span next, struct mp_span key)
{
	return next.len == key.len + 1 && next.p[key.len] == 0 &&
	       memcmp(next.p, key.p, key.len) == 0;
}

static bool
is_before(struct bound a, struct bound b)
{
	int order;

	if (a.is_last || b.is_last)
		return !a.is_last;
	order = mp_span_compare(a.key, b.key);
	if (order == 0)
		return !a.is_after && b.is_after;
	return order < 0 &&
	       !(a.is_after && !b.is_after && is_successor(b.key, a.key));
}

static bool
is_empty_range(struct mp_span key, struct mp_span end)
{
	return !is_before(start_of(key), end_of(key, end));
}

/*
 * Move *at to the end of each permission of the role that contains *at.  Return
 * true if *at has moved.
 */
static bool
skip_permitted(const struct auth_table *t, struct mp_span role, unsigned right,
    struct bound *at)
{
	const struct auth_row all = {.kind = AUTH_PERMISSION, .name = role};
	const struct auth_row *p = auth_first(t, all);
	bool has_moved = false;

	for (; p != NULL && !is_before(*at, start_of(p->key));
	     p = auth_next(t, all, p))
		if ((p->number & right) != 0 &&
		    is_before(*at, end_of(p->key, p->end))) {
			*at = end_of(p->key, p->end);
			has_moved = true;
		}
	return has_moved;
}

static bool
has_right(const struct auth_table *t, struct mp_span user, unsigned right,
    struct bound at, struct bound end)
{
	const struct auth_row roles = {.kind = AUTH_MEMBER, .name = user};
	const struct auth_row *m;
	bool has_moved = true;

	while (has_moved && is_before(at, end)) {
		has_moved = false;
		for (m = auth_first(t, roles); m != NULL;
		     m = auth_next(t, roles, m))
			has_moved |= skip_permitted(t, m->key, right, &at);
	}
	return !is_before(at, end);
}

bool
auth_permits(const struct auth_table *t, struct mp_span user, unsigned rights,
    struct mp_span key, struct mp_span end)
{
	if (user.len == 0)
		return false;
	if (auth_is_root(t, user))
		return true;
	/* An empty range requires the right for its start. */
	if (is_empty_range(key, end))
		end.len = 0;
	for (unsigned right = AUTH_READ; right <= AUTH_WRITE; right++)
		if ((rights & right) != 0 &&
		    !has_right(t, user, right, start_of(key), end_of(key, end)))
			return false;
	return true;
}

const struct auth_row *
auth_next_grant(struct auth_grants *g)
{
	const struct auth_row roles = {.kind = AUTH_MEMBER, .name = g->user};
	struct auth_row all = {.kind = AUTH_PERMISSION};
	const struct auth_table *t = g->table;
	const struct auth_row *p = g->permission;

	if (g->member == NULL)
		g->member = auth_first(t, roles);
	while (g->member != NULL) {
		all.name = g->member->key;
		p = p == NULL ? auth_first(t, all) : auth_next(t, all, p);
		if (p == NULL)
			g->member = auth_next(t, roles, g->member);
		else if ((p->number & g->right) != 0 &&
			 !is_empty_range(p->key, p->end))
			break;
	}
	return g->permission = p;
}

const struct auth_row *
auth_find_grant(const struct auth_table *t, struct mp_span user, unsigned right,
    struct mp_span key)
{
	struct auth_grants g = {.table = t, .user = user, .right = right};
	const struct bound at = start_of(key);
	const struct auth_row *p;

	while ((p = auth_next_grant(&g)) != NULL)
		if (!is_before(at, start_of(p->key)) &&
		    is_before(at, end_of(p->key, p->end)))
			break;
	return p;
}

bool
auth_keeps_rights(const struct auth_table *before, const struct auth_table *now,
    struct mp_span user)
{
	struct auth_grants g = {
	    .table = before, .user = user, .right = AUTH_READ_WRITE};
	const struct auth_row *p;

	if (!now->is_enabled || auth_is_root(now, user))
		return true;
	if (!before->is_enabled || auth_is_root(before, user))
		return false;
	while ((p = auth_next_grant(&g)) != NULL)
		if (!auth_permits(
			now, user, (unsigned)p->number, p->key, p->end))
			return false;
	return true;
}
