/*
 * ledger.c - the state of group 1 after each committed entry.
 */
#include "tests/sim/gateways/rights/ledger.h"

#include <crypt.h>
#include <inttypes.h>
#include <stdio.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/kv.h"

/* Kinds of the rows [kind, name, key, end, number] of REGISTRY_AUTH. */
enum { ROW_ENABLED, ROW_USER, ROW_ROLE, ROW_MEMBER, ROW_PERMISSION };

struct ledger *
ledger_new(void)
{
	struct ledger *l = nonnull(calloc(1, sizeof(*l)));

	l->store = nonnull(kv_ops.new(1));
	l->moment = grow_array(NULL, &l->cap, 0, sizeof(*l->moment));
	return l;
}

void
ledger_free(struct ledger *l)
{
	for (uint64_t i = 0; i <= l->last; i++)
		free(l->moment[i].item);
	free(l->moment);
	kv_ops.free(l->store);
	free(l);
}

/* Append the result of a query to `out`, and return its map. */
static bool
query(const struct ledger *l, const char *method, const char *name,
    struct mp_buf *out, struct mp_map *result)
{
	struct wire_error err;
	struct mp_buf b = {0};
	struct mp_cur cur;

	mp_put_array(&b, 1);
	mp_put_str(&b, name);
	if (kv_ops.query(l->store, mp_span(method, strlen(method)),
		mp_span(b.data, b.len), out, &err) != WIRE_OK)
		abort();
	mp_buf_release(&b);
	cur = mp_cur(out->data, out->len);
	return mp_read_mapping(&cur, result) == 0;
}

/* ---- the table of users -------------------------------------------------- */

/* Return the password that has this hash. */
static uint64_t
find_password(const struct ledger *l, struct mp_span hash)
{
	char setting[CRYPT_OUTPUT_SIZE], password[24];

	snprintf(setting, sizeof(setting), "%.*s", (int)hash.len, hash.p);
	for (uint64_t n = l->last_password; n > 0; n--) {
		snprintf(password, sizeof(password), "p%" PRIu64, n);
		if (strcmp(nonnull(crypt(password, setting)), setting) == 0)
			return n;
	}
	abort();
}

static void
read_row(const struct ledger *l, struct mp_cur *cur, struct users *t)
{
	struct mp_span name, key, end;
	uint64_t kind, number;
	struct user *u;
	uint32_t count;

	if (mp_read_array(cur, &count) < 0 || mp_read_u64(cur, &kind) < 0 ||
	    mp_read_bytes(cur, &name) < 0 || mp_read_bytes(cur, &key) < 0 ||
	    mp_read_bytes(cur, &end) < 0 || mp_read_u64(cur, &number) < 0)
		abort();
	for (size_t i = 0; kind == ROW_ENABLED && i < key.len; i++)
		t->secret = prng_mix(t->secret, key.p[i]) | 1;
	t->has_root |= kind == ROW_USER && mp_span_eq(name, "root");
	t->is_root_member |= kind == ROW_MEMBER && mp_span_eq(name, "root");
	if (name.len != 2)
		return;
	u = &t->user[name.p[1] - '0'];
	u->has_role |= kind == ROW_ROLE;
	u->is_member |= kind == ROW_MEMBER;
	if (kind == ROW_USER) {
		const struct user *old =
		    &ledger_now(l)->users.user[u - t->user];

		u->exists = true;
		u->salt = number;
		u->password = old->exists && old->salt == number
				  ? old->password
				  : find_password(l, key);
	}
	if (kind == ROW_PERMISSION) {
		u->role.read |= (number & 1) != 0 ? zone_of(key) : 0;
		u->role.write |= (number & 2) != 0 ? zone_of(key) : 0;
	}
}

static void
read_users(const struct ledger *l, struct users *t)
{
	struct mp_span value;
	struct mp_buf b = {0};
	struct mp_map record;
	struct mp_cur cur;
	uint32_t rows = 0;

	*t = (struct users){0};
	if (query(l, "get", REGISTRY_AUTH, &b, &record) &&
	    mp_get_bytes(&record, "value", &value, SIZE_MAX) == 0) {
		cur = mp_cur_span(value);
		(void)mp_read_array(&cur, &rows);
	}
	while (rows-- > 0)
		read_row(l, &cur, t);
	for (unsigned i = 0; i < USERS; i++)
		if (t->user[i].is_member)
			t->user[i].zones = t->user[i].role;
	mp_buf_release(&b);
}

static void
read_rules(const struct ledger *l, struct moment *m)
{
	struct mp_span text = {};

	m->rules_rev = kv_ops.keys->access(l->store, &text);
	if (m->rules_rev != 0)
		m->rules_number = strtoul((const char *)text.p + 1, NULL, 10);
}

/* ---- keys and locks ------------------------------------------------------ */

static struct item
read_item(struct mp_cur *list, bool is_lock)
{
	struct item it = {.is_lock = is_lock};
	struct mp_span name, value = {0};
	struct mp_map m;

	if (mp_read_mapping(list, &m) < 0 ||
	    mp_get_bytes(
		&m, is_lock ? "name" : "key", &name, sizeof(it.name) - 1) < 0 ||
	    mp_get_u64(&m, is_lock ? "token" : "mod_rev", &it.rev) < 0 ||
	    mp_get_u64(&m, "lease", &it.lease) < 0 ||
	    mp_opt_bytes(&m, "value", &value, SIZE_MAX) < 0)
		abort();
	memcpy(it.name, name.p, name.len);
	it.zone = zone_of(name) != 0 ? zone_of(name) : EVERY_KEY;
	for (size_t i = ZONE_LEN; i < value.len; i++)
		it.request = it.request * 10 + (uint64_t)(value.p[i] - '0');
	return it;
}

static void
read_items(const struct ledger *l, struct moment *m, bool is_lock)
{
	struct mp_buf b = {0};
	struct mp_map result;
	struct mp_cur list;
	uint32_t count;

	/* A guessed lease can belong to a lock of the gateway. */
	if (!query(l, is_lock ? "lock.list" : "list", is_lock ? "" : "z", &b,
		&result) ||
	    mp_get(&result, is_lock ? "locks" : "records", &list) < 0 ||
	    mp_read_array(&list, &count) < 0)
		abort();
	m->item = nonnull(
	    realloc(m->item, (m->item_count + count + 1) * sizeof(*m->item)));
	while (count-- > 0)
		m->item[m->item_count++] = read_item(&list, is_lock);
	mp_buf_release(&b);
}

const struct item *
moment_find(const struct moment *m, const struct item *like)
{
	for (size_t i = 0; i < m->item_count; i++)
		if (m->item[i].is_lock == like->is_lock &&
		    strcmp(m->item[i].name, like->name) == 0)
			return &m->item[i];
	return NULL;
}

/* Return the zones of the keys that `m` has and `other` lacks in this form. */
static unsigned
find_differences(const struct moment *m, const struct moment *other)
{
	unsigned zones = 0;

	for (size_t i = 0; i < m->item_count; i++) {
		const struct item *same = moment_find(other, &m->item[i]);

		if (!m->item[i].is_lock &&
		    (same == NULL || same->rev != m->item[i].rev))
			zones |= m->item[i].zone;
	}
	return zones;
}

unsigned
moment_lease_zones(const struct moment *m, uint64_t lease)
{
	unsigned zones = 0;

	for (size_t i = 0; i < m->item_count && lease != 0; i++)
		if (m->item[i].lease == lease)
			zones |= m->item[i].zone;
	return zones;
}

/* ---- entries ------------------------------------------------------------- */

static bool
is_duplicate(const struct mp_buf *reply)
{
	struct mp_cur cur = mp_cur(reply->data, reply->len);
	bool is = false;
	struct mp_map m;

	if (reply->len > 0 && mp_read_mapping(&cur, &m) == 0)
		(void)mp_opt_bool(&m, "duplicate", &is);
	return is;
}

bool
ledger_apply(struct ledger *l, struct fsm_command *c, struct mp_span payload,
    uint64_t now)
{
	const struct moment *before = ledger_now(l);
	struct moment m = {.committed_ns = now, .users = before->users};
	struct mp_buf reply = {0};
	struct wire_error err;
	bool is_executed =
	    fsm_run(&kv_ops, l->store, c, payload, &reply, &err) == WIRE_OK &&
	    !is_duplicate(&reply);

	mp_buf_release(&reply);
	m.rev = kv_ops.rev(l->store);
	m.users_rev = kv_ops.guards->auth_rev(l->store);
	if (m.users_rev != before->users_rev)
		read_users(l, &m.users);
	read_rules(l, &m);
	read_items(l, &m, false);
	read_items(l, &m, true);
	m.changed = find_differences(&m, before) | find_differences(before, &m);
	l->moment = grow_array(l->moment, &l->cap, ++l->last, sizeof(m));
	l->moment[l->last] = m;
	return is_executed;
}

uint64_t
ledger_find(const struct ledger *l, uint64_t rev)
{
	uint64_t low = 0, high = l->last + 1;

	while (low < high) {
		const uint64_t middle = (low + high) / 2;

		if (l->moment[middle].rev < rev)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool
stop_visit(void *ctx, struct mp_span name)
{
	(void)ctx, (void)name;
	return false;
}

bool
ledger_has_lease(const struct ledger *l, uint64_t lease)
{
	return kv_ops.keys->visit_client_lease(
		   l->store, lease, stop_visit, NULL) >= 0;
}
