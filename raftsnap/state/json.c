/*
 * json.c - convert records to JSON.
 */
#include "raftsnap/state/json.h"

#include <stdio.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/registry.h"
#include "raftsnap/state/image.h"
#include "raftsnap/state/state.h"

struct jsonwriter *
json_begin_record(const struct image_record *r, bool shows_secrets)
{
	const struct mp_span key = mp_span(r->key, r->key_len);
	const bool is_omitted = !shows_secrets && registry_is_auth(key);
	struct jsonwriter *w = output_begin_line(OUTPUT_AUTO);
	const struct image_record placeholder = {};

	if (is_omitted) {
		meter_hide();
		fputs("raftsnap: omitting the password hashes and the token "
		      "secret in '" REGISTRY_AUTH "': --secrets prints them\n",
		    stderr);
		r = &placeholder;
	}
	jsonwriter_bytes(w, "key", key, OUTPUT_AUTO);
	jsonwriter_bytes(
	    w, "value", mp_span(r->value, r->value_len), OUTPUT_AUTO);
	jsonwriter_u64(w, "create_rev", r->create_rev);
	jsonwriter_u64(w, "mod_rev", r->mod_rev);
	jsonwriter_u64(w, "version", r->version);
	if (is_omitted)
		jsonwriter_bool(w, "omitted", true);
	return w;
}

bool
json_has_lost_line(void)
{
	return !output_ok() && !ferror(stdout);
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
		(void)output_set_bytes(
		    o, "address", member[i].address, OUTPUT_AUTO);
		(void)json_array_append_new(a, o);
	}
	return a;
}
