/*
 * root_users.c - find the etcd users with the role root.
 */
#include "raftd/server/children/root_users.h"

#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/users/auth_table.h"
#include "raftd/host/stored_rules.h"

static bool
read_table(const struct host *h, struct auth_table *table)
{
	struct mp_buf params = {0}, reply = {0};
	struct mp_span value;
	bool is_read = false;
	struct mp_cur c;
	struct mp_map m;

	mp_put_array(&params, 1);
	mp_put_str(&params, REGISTRY_AUTH);
	if (!params.failed &&
	    host_query(h, "get", mp_span(params.data, params.len), &reply) ==
		WIRE_OK &&
	    !reply.failed) {
		c = mp_cur(reply.data, reply.len);
		is_read = mp_read_mapping(&c, &m) == 0 &&
			  mp_get_bytes(&m, "value", &value, SIZE_MAX) == 0 &&
			  auth_table_read(table, value) == 0;
	}
	mp_buf_release(&params);
	mp_buf_release(&reply);
	return is_read;
}

static void
put_names(const struct auth_table *t, struct mp_buf *names)
{
	mp_put_raw(names, "", 1);
	for (const struct auth_row *r = t->row; r < t->row + t->count; r++) {
		/* No certificate or login has a longer name, or a NUL. */
		if (r->kind != AUTH_USER || r->name.len > AUTH_LOGIN_NAME_MAX ||
		    memchr(r->name.p, '\0', r->name.len) != NULL ||
		    !auth_is_root(t, r->name))
			continue;
		mp_put_raw(names, r->name.p, r->name.len);
		mp_put_raw(names, "", 1);
	}
}

/* After an error, the list admits no user until a later call succeeds. */
struct mp_span
root_users_get(const struct root_users *u)
{
	return u->names.failed ? mp_span("", 1)
			       : mp_span(u->names.data, u->names.len);
}

bool
root_users_update(struct root_users *u, const struct host *h)
{
	struct root_users new = {.table_rev = host_users_rev(h)};
	struct auth_table table = {0};
	bool has_changed;

	if (new.table_rev == u->table_rev && !u->names.failed)
		return false;
	if (new.table_rev != 0 && !read_table(h, &table))
		new.names.failed = true;
	else if (table.is_enabled)
		put_names(&table, &new.names);
	auth_table_release(&table);
	has_changed =
	    mp_span_compare(root_users_get(u), root_users_get(&new)) != 0;
	mp_buf_release(&u->names);
	*u = new;
	return has_changed;
}
