/*
 * json.c - convert records to JSON.
 */
#include "raftsnap/state/json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/wire/registry.h"
#include "raftsnap/state/image.h"
#include "raftsnap/state/state.h"

void
json_put_bytes(json_t *o, const char *name, const uint8_t *p, size_t len)
{
	json_t *j = json_stringn((const char *)p, len);
	char other[32];

	if (j != NULL) {
		(void)json_object_set_new(o, name, j);
		return;
	}
	(void)snprintf(other, sizeof(other), "%s_b64", name);
	(void)json_object_set_new(o, other, jsontext_base64(p, len));
}

json_t *
json_record(const struct image_record *r, bool shows_secrets)
{
	json_t *o;

	if (!shows_secrets && registry_is_auth(mp_span(r->key, r->key_len)))
		return json_pack("{s:s,s:s,s:i,s:i,s:i,s:b}", "key",
		    REGISTRY_AUTH, "value", "", "create_rev", 0, "mod_rev", 0,
		    "version", 0, "omitted", true);
	o = json_object();
	json_put_bytes(o, "key", r->key, r->key_len);
	json_put_bytes(o, "value", r->value, r->value_len);
	(void)json_object_set_new(
	    o, "create_rev", json_integer((json_int_t)r->create_rev));
	(void)json_object_set_new(
	    o, "mod_rev", json_integer((json_int_t)r->mod_rev));
	(void)json_object_set_new(
	    o, "version", json_integer((json_int_t)r->version));
	return o;
}

void
json_print(json_t *o)
{
	(void)json_dumpf(o, stdout, JSON_COMPACT | JSON_PRESERVE_ORDER);
	(void)putchar('\n');
	json_decref(o);
}

json_t *
json_members(const struct snap_meta *m)
{
	struct tool_member member[TOOL_OLD_MEMBERS_MAX];
	unsigned n = tool_members(m, member);
	json_t *a = json_array(), *o;

	for (unsigned i = 0; i < n; i++) {
		o = json_pack("{s:I,s:b}", "id", (json_int_t)member[i].id,
		    "voter", member[i].voter);
		json_put_bytes(
		    o, "address", member[i].address.p, member[i].address.len);
		(void)json_array_append_new(a, o);
	}
	return a;
}
