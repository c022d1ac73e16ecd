/*
 * root_rules.c - the rules that apply while etcd's authentication is enabled,
 * and the server has no others.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/users/auth_table.h"
#include "raftd/fsm/args.h"
#include "raftd/server/rules/access_internal.h"

/* Add an administrator.  The array has room.  Return false if out of memory. */
static bool
add_admin(struct access *a, const char *kind, const char *name)
{
	struct rule *l = &a->rule[a->count++];

	*l = (struct rule){
	    .right = RIGHT_ADMIN, .group = strdup("*"), .keys = strdup("")};
	if (asprintf(&l->who, "%s%s", kind, name) < 0)
		l->who = NULL;
	return l->who != NULL && l->group != NULL && l->keys != NULL;
}

struct access *
access_new_roots(struct mp_span names, const char *exempt, unsigned own_uid)
{
	const char *name = (const char *)names.p, *end = name + names.len;
	struct access *a = calloc(1, sizeof(*a));
	size_t count = 2;
	char uid[12];
	bool is_done;

	if (a == NULL)
		return NULL;
	for (size_t i = 0; i < names.len; i++)
		count += names.p[i] == '\0' ? 2 : 0;
	a->is_roots = true;
	a->rule = calloc(count, sizeof(*a->rule));
	(void)snprintf(uid, sizeof(uid), "%u", own_uid);
	is_done = a->rule != NULL && add_admin(a, "uid:", uid) &&
		  (exempt[0] == '\0' || add_admin(a, "", exempt));
	for (; is_done && name < end; name += strlen(name) + 1)
		is_done =
		    name[0] == '\0' || (add_admin(a, "cn:", name) &&
					   add_admin(a, AUTH_LOGIN, name));
	if (is_done)
		return a;
	access_free(a);
	return NULL;
}

const struct access *
access_select(const struct access *a, const char *who, bool is_etcd)
{
	if (a != NULL && a->is_roots &&
	    (is_etcd || strncmp(who, "uid:", 4) == 0))
		return NULL;
	return a;
}

enum wire_status
access_check_roleless(
    const char *who, struct mp_span method, struct wire_error *err)
{
	/* The gateway gives Status and MemberList to every client, too. */
	static const char *const allowed[] = {
	    "status", "members", "members.local", "rpc.discover", "cancel"};

	for (size_t i = 0; i < sizeof(allowed) / sizeof(allowed[0]); i++)
		if (mp_span_eq(method, allowed[i]))
			return WIRE_OK;
	if (who[0] == '\0')
		return kvargs_fail(err, WIRE_DENIED,
		    "etcd's authentication is enabled, so a client without a "
		    "certificate needs access rules: store them through a Unix "
		    "socket, or set 'auth-exempt', see raftkit-etcd-auth(7)");
	return kvargs_fail(err, WIRE_DENIED,
	    "etcd's authentication is enabled, so %s needs access rules or an "
	    "etcd user of that name with the role 'root', see \"The other "
	    "ports\" in raftkit-etcd-auth(7)",
	    who);
}
